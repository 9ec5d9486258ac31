// The result beside the script editor: the verdict, the stage with its menus, the steps' text and the figure.

import { Player } from "../animation/player";
import { htmlEl, type Content } from "../dom";
import { button } from "../playground/controls";
import { Popover } from "../playground/popover";
import { renderRemarks } from "../report/result";
import { downloadBar } from "../site/wasm-loader";
import { renderDrawing } from "./drawing";
import type { FinishedResult, Result, Stage } from "./simulator";
import { drawTargets } from "./targets";

export interface Editing {
  /** Resolves to those of the lines that would run, and have an effect, after the step that is shown. */
  tryLines: (lines: string[]) => Promise<string[]>;
  /** Adds a line after that step. */
  addLine: (line: string) => void;
}

interface ResultHost {
  /** Called with the number of each step that is shown. The start is 0. */
  onStep: (step: number) => void;
  /** Absent if the text is not a finished list of lines. */
  editing: Editing | undefined;
  /** Returns the buttons of a step. */
  actions: (step: number) => HTMLElement[];
}

/** How to arrive at a step: at once, with its animation, or by playing on from it. */
export type Motion = "none" | "step" | "play";

export class ResultPane {
  readonly element = htmlEl("section", { class: "result", "aria-label": "Result", tabindex: "-1" });
  /** The parts that are too long to go with the stage. */
  readonly details = htmlEl("section", { class: "result-details", "aria-label": "Details" });
  private readonly verdict = htmlEl("p", { class: "verdict", role: "status" });
  private readonly frame = htmlEl("div", { class: "player-frame" });
  private readonly hint = htmlEl(
    "p",
    { class: "hint dim small", hidden: "" },
    "Click a node, a link or a client to add a step after this one.",
  );
  private readonly menu = new Popover();
  private player: Player | undefined;

  /** `tools` are the buttons beside the verdict, and `status` is their line below it. */
  constructor(tools: HTMLElement[], status: HTMLElement) {
    this.menu.element.addEventListener("keydown", ({ key }) => key === "Escape" && this.menu.close());
    const top = htmlEl(
      "div",
      { class: "top" },
      this.verdict,
      htmlEl("p", { class: "buttons tools" }, ...tools),
    );
    this.element.append(top, status, this.frame, this.hint, this.menu.element);
  }

  /** Withdraws the result. Its parts keep their room, so that the page does not jump. */
  showProgress(): void {
    this.player?.pause();
    this.menu.close();
    if (this.element.contains(document.activeElement)) this.element.focus({ preventScroll: true });
    this.verdict.replaceChildren("Running… ", ...(this.player === undefined ? [downloadBar()] : []));
    this.setState("busy");
  }

  showResult(result: Result, step: number, motion: Motion, host: ResultHost): void {
    const hadFocus = this.element.contains(document.activeElement);
    this.close();
    this.hint.hidden = true;
    if (result.kind === "finished") {
      this.verdict.replaceChildren(...this.renderVerdict(result));
      this.details.replaceChildren(...renderDetails(result));
      this.setState("done");
      this.element.dataset.fingerprint = result.stage.view.fingerprint ?? "";
    } else {
      const [line] = result.problem.lines;
      this.verdict.replaceChildren(line === undefined ? "No verdict" : `No verdict: see line ${line}`);
      this.details.replaceChildren();
      this.setState("error");
    }
    if (result.stage !== undefined) this.openPlayer(result.stage, step, motion, host);
    if (hadFocus) (this.player?.element ?? this.element).focus({ preventScroll: true });
  }

  showStep(step: number): void {
    if (this.player !== undefined && this.player.step !== step) this.player.goTo(step);
  }

  /** Scrolls as little as possible to bring the stage into view, and its verdict too if there is room. */
  reveal(): void {
    const { top } = this.element.getBoundingClientRect();
    const player = this.frame.getBoundingClientRect();
    const { bottom } = (this.frame.querySelector(".canvas") ?? this.frame).getBoundingClientRect();
    const least = Math.min(bottom - document.documentElement.clientHeight, player.top);
    scrollBy({ top: Math.max(least, Math.min(top, 0)), behavior: "instant" });
  }

  close(): void {
    this.menu.close();
    this.player?.close();
    this.player = undefined;
  }

  private setState(state: "busy" | "done" | "error"): void {
    this.element.dataset.state = state;
    delete this.element.dataset.fingerprint;
  }

  private renderVerdict({ stage: { view, script }, hasFalseStatement }: FinishedResult): Content[] {
    const headline = button(view.status ?? "", () => this.player?.goTo(Infinity), "headline");
    headline.dataset.verdict = hasFalseStatement ? "false-statement" : view.verdict;
    return [headline, " ", htmlEl("span", {}, `under ${script.strategy}`)];
  }

  private openPlayer({ view }: Stage, step: number, motion: Motion, host: ResultHost): void {
    const { onStep, editing, actions } = host;
    const player = new Player(
      view,
      {
        onStep: (shown) => {
          // The player reports its first step before it exists.
          if (this.player !== undefined) onStep(shown);
        },
        actions,
        // Unlike the player, the pane has the menu and outlasts a change to the script.
        screen: this.element,
        overlay:
          editing &&
          ((run, layout, index) => {
            this.menu.close();
            const targets = drawTargets(
              run,
              layout,
              index,
              (...offer) => void this.openMenu(editing, ...offer),
            );
            this.hint.hidden = targets.childElementCount === 0;
            return targets;
          }),
      },
      step,
      this.frame.clientWidth || undefined,
    );
    this.player = player;
    this.frame.append(player.element);
    player.goTo(step, motion === "step");
    if (motion === "play") player.togglePlay();

    player.element.tabIndex = 0;
    player.element.addEventListener("keydown", (event) => {
      // The next step may remove the element that has the focus.
      if (player.handleKey(event)) player.element.focus({ preventScroll: true });
    });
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
}

const renderDetails = ({ stage: { view, script }, text }: FinishedResult): HTMLElement[] => [
  ...renderRemarks({ ...view, caveats: [] }),
  htmlEl("pre", { class: "output", tabindex: "0" }, text),
  htmlEl("figure", {}, renderDrawing(script)),
];
