// The result beside the script editor: the stage with its menus, the verdict, the steps' text and the figure.

import { Player } from "../animation/player";
import type { ScriptRun, View } from "../data";
import { htmlEl, type Content } from "../dom";
import { button } from "../playground/controls";
import { Popover } from "../playground/popover";
import { renderRemarks } from "../report/result";
import { downloadBar } from "../site/wasm-loader";
import { renderDrawing, saveButtons } from "./drawing";
import { drawTargets } from "./targets";

/** A finished run. `text` says what each step did. */
export interface Outcome {
  view: View;
  script: ScriptRun;
  text: string;
}

interface ResultHost {
  /** Called with the number of each step that is shown. The start is 0. */
  onStep: (step: number) => void;
  /** Adds a line after the step that is shown. Absent if the text is not a list of lines. */
  addLine: ((line: string) => void) | undefined;
}

export class ResultPane {
  readonly element = htmlEl("section", { class: "result", "aria-label": "Result", tabindex: "-1" });
  private readonly menu = new Popover();
  private player: Player | undefined;

  constructor() {
    this.menu.element.addEventListener("keydown", ({ key }) => key === "Escape" && this.menu.close());
  }

  showProgress(): void {
    // The page keeps its height, and with it its scroll position, until the next result.
    const height = this.element.offsetHeight;
    this.show("busy", htmlEl("p", { class: "progress" }, "Running… ", downloadBar()));
    this.element.style.minHeight = `${height}px`;
  }

  showError(message: string): void {
    this.show("error", htmlEl("pre", { role: "status" }, `error: ${message}`));
  }

  /** Shows a run at a step, which is played if `animate` is set. */
  showOutcome({ view, script, text }: Outcome, step: number, animate: boolean, host: ResultHost): void {
    const { onStep, addLine } = host;
    const verdict = button(view.status ?? "", () => this.player?.goTo(Infinity), "headline");
    verdict.dataset.verdict = view.verdict;
    const frame = htmlEl("div", { class: "player-frame" });
    const hint = "Click a node, a link or a client to add a step after this one.";
    this.show(
      "done",
      htmlEl(
        "p",
        { class: "verdict", role: "status" },
        verdict,
        htmlEl("span", {}, ` under ${script.strategy}`),
      ),
      frame,
      ...(addLine === undefined ? [] : [htmlEl("p", { class: "dim small" }, hint), this.menu.element]),
      ...renderRemarks({ ...view, caveats: [] }),
      htmlEl("pre", { class: "output", tabindex: "0" }, text),
      htmlEl("figure", {}, renderDrawing(script)),
      htmlEl("p", { class: "buttons" }, ...saveButtons(script)),
    );
    this.element.dataset.fingerprint = view.fingerprint ?? "";

    const player = new Player(
      view,
      {
        onStep,
        overlay:
          addLine &&
          ((run, layout, index) => {
            this.menu.close();
            return drawTargets(run, layout, index, (...offer) => this.openMenu(addLine, ...offer));
          }),
      },
      step,
      frame.clientWidth || undefined,
    );
    this.player = player;
    frame.append(player.element);
    player.goTo(step, animate);

    player.element.tabIndex = 0;
    player.element.addEventListener("keydown", (event) => {
      // The next step may remove or disable the element that has the focus.
      if (player.handleKey(event)) player.element.focus({ preventScroll: true });
    });
    if (document.activeElement === this.element) player.element.focus({ preventScroll: true });
  }

  close(): void {
    this.menu.close();
    this.player?.close();
    this.player = undefined;
  }

  private openMenu(addLine: (line: string) => void, title: string, lines: string[], target: Element): void {
    this.player?.pause();
    const content = lines.map((line) => button(line, () => addLine(line), "box"));
    this.menu.open({ title, content }, target, this.element);
  }

  private show(state: string, ...content: Content[]): void {
    const hadFocus = this.element.contains(document.activeElement);
    this.close();
    this.element.dataset.state = state;
    delete this.element.dataset.fingerprint;
    this.element.style.minHeight = "";
    this.element.replaceChildren(...content);
    if (hadFocus) this.element.focus({ preventScroll: true });
  }
}
