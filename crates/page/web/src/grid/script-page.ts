// The page of a cell whose run is a script: its verdict, the stage, its lines and the command that replays it.

import { Player } from "../animation/player";
import { at, type Report } from "../data";
import { download, htmlEl, present } from "../dom";
import { savedCommand, savedName } from "../editor/saved-run";
import { buttonEl, smallPrint } from "../elements";
import { parseFragment } from "../link";
import { Address } from "../report/address";
import { renderRemarks } from "../report/result";
import { revealStage } from "../report/reveal";

const SAVE_LABEL = "Save script";

export class ScriptCellPage {
  private readonly player: Player;
  private readonly abortController = new AbortController();

  /** `text` is the script if the browser has written it, so that no file has it yet. */
  constructor(report: Report, root: HTMLElement, text?: string) {
    const view = at(report.views, 0);
    const { script, status = "" } = view;
    const address = new Address(root, true);
    const linkedStep = (): number => parseFragment(report, address.read() ?? "").step ?? 0;
    const onStep = (step: number): void => address.replace(`moment=${step}`);
    this.player = new Player(view, { onStep }, linkedStep(), root.clientWidth);

    const name = savedName("example", view, "steps");
    const save = buttonEl({ class: "box", "data-do": "save" }, SAVE_LABEL);
    save.addEventListener("click", () => download(name, new Blob([text ?? ""], { type: "text/plain" })));
    const command = text === undefined ? view.command : savedCommand(name, view, SAVE_LABEL);

    const heading = {
      class: "headline verdict-line",
      "data-verdict": view.verdict,
      "data-fingerprint": view.fingerprint ?? "",
    };
    const verdict = htmlEl(
      "div",
      { class: "verdict-row" },
      htmlEl("h1", heading, status),
      text !== undefined && save,
    );
    const parts = present(
      verdict,
      htmlEl("div", { class: "player-frame" }, this.player.element),
      htmlEl("p", { class: "deck" }, script?.explanation ?? ""),
      // The explanation already has the caveats.
      ...renderRemarks({ ...view, caveats: [] }),
      htmlEl("pre", { class: "small" }, text ?? script?.source.lines.join("\n") ?? ""),
      smallPrint("Command line: ", htmlEl("code", {}, command)),
    );
    const page = htmlEl("div", { class: "grid-script" }, ...parts);
    root.replaceChildren(page);

    const { signal } = this.abortController;
    page.addEventListener("click", () => revealStage(this.player.element, verdict));
    addEventListener("popstate", () => this.player.goTo(linkedStep()), { signal });
    addEventListener("keydown", (event) => this.player.handleKey(event), { signal });
  }

  close(): void {
    this.abortController.abort();
    this.player.close();
  }
}
