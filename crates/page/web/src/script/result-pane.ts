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
  /** A strategy under which a replay has passed, if this run fails. */
  fix: string | null;
  /** The strategies that can run the script. */
  strategies: string[];
}

interface Editing {
  /** Resolves to those of the lines that would run, and have an effect, after the step that is shown. */
  tryLines: (lines: string[]) => Promise<string[]>;
  /** Adds a line after that step. */
  addLine: (line: string) => void;
}

interface ResultHost {
  /** Called with the number of each step that is shown. The start is 0. */
  onStep: (step: number) => void;
  /** Absent if the text is not a list of lines. */
  editing: Editing | undefined;
  /** The buttons of the verdict. */
  actions: HTMLElement[];
}

export class ResultPane {
  readonly element = htmlEl("section", { class: "result", "aria-label": "Result", tabindex: "-1" });
  private readonly menu = new Popover();
  private player: Player | undefined;

  constructor() {
    this.menu.element.addEventListener("keydown", ({ key }) => key === "Escape" && this.menu.close());
  }

  /** Marks the result as outdated. A stage stays in view until the next one is ready. */
  showProgress(): void {
    if (this.player === undefined)
      this.show("busy", htmlEl("p", { class: "progress" }, "Running… ", downloadBar()));
    this.menu.close();
    this.element.dataset.state = "busy";
    delete this.element.dataset.fingerprint;
  }

  /** Marks the script as faulty. Unless the pane shows the lines before the fault, it is emptied. */
  showError(hasOutcome: boolean): void {
    if (!hasOutcome) this.show("error", htmlEl("p", { class: "dim" }, "No step can run yet."));
    this.element.dataset.state = "error";
    delete this.element.dataset.fingerprint;
  }

  /** Shows a run at a step, which is played if `animate` is set. */
  showOutcome({ view, script, text }: Outcome, step: number, animate: boolean, host: ResultHost): void {
    const { onStep, editing, actions } = host;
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
      ...(editing === undefined ? [] : [htmlEl("p", { class: "dim small" }, hint), this.menu.element]),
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
        actions,
        // Unlike the player, the pane has the menu and outlasts a change to the script.
        screen: this.element,
        overlay:
          editing &&
          ((run, layout, index) => {
            this.menu.close();
            return drawTargets(run, layout, index, (...offer) => void this.openMenu(editing, ...offer));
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

  private async openMenu(
    { tryLines, addLine }: Editing,
    title: string,
    lines: string[],
    target: Element,
  ): Promise<void> {
    this.player?.pause();
    const working = await tryLines(lines);
    // The user may have gone on in the meantime.
    if (!target.isConnected || this.element.dataset.state === "busy") return;
    const content: HTMLElement[] = working.map((line) => button(line, () => addLine(line), "box"));
    if (content.length === 0) content.push(htmlEl("p", {}, "No step fits here."));
    this.menu.open({ title, content }, target, this.element);
  }

  private show(state: string, ...content: Content[]): void {
    const hadFocus = this.element.contains(document.activeElement);
    this.close();
    this.element.dataset.state = state;
    this.element.replaceChildren(...content);
    if (hadFocus) this.element.focus({ preventScroll: true });
  }
}
