// The panel beside the cluster: the challenge, the explanation of a violation, and the ways to keep an attempt.

import { renderCaption } from "../animation/caption";
import { htmlEl, type Content } from "../dom";
import { formatTime } from "../time";
import type { Challenge } from "./challenge";
import { button, closeButton } from "./controls";
import type { LiveRun } from "./live-run";

export interface PanelActions {
  dismiss: () => void;
  restart: () => void;
  replay: () => void;
  watchSolution: () => void;
  /** Returns a link to the attempt. Absent if the run has no address. */
  link: (() => string) | undefined;
  /** Repeats the actions under a built-in strategy. */
  usePreset: (id: string) => void;
}

export interface PanelState {
  run: LiveRun;
  time: number;
  /** The number of the challenge's milestones that have been reached. */
  progress: number;
  isSolution: boolean;
  /** Whether to suggest repeating the actions under Raft after a violation. */
  offersRaft: boolean;
}

const FILE_NAME = "playground.json";

const GUIDE = [
  "Select a node to send it a request, crash it or promote it.",
  "Select Cut to break a link.",
  "Select a message in flight to drop or delay it.",
  "Time stands still between your actions. Next event and Play let messages arrive and timers fire.",
];

const section = (title: string, className: string, ...content: Content[]): HTMLElement =>
  htmlEl("section", { class: className }, htmlEl("h3", {}, title), ...content);
const list = (tag: "ul" | "ol", items: string[]): HTMLElement =>
  htmlEl(tag, {}, ...items.map((item) => htmlEl("li", {}, item)));
const row = (...content: Content[]): HTMLElement => htmlEl("div", { class: "row" }, ...content);

function download(run: LiveRun): void {
  const text = `${JSON.stringify(run.outcome.file, null, 2)}\n`;
  const url = URL.createObjectURL(new Blob([text], { type: "application/json" }));
  htmlEl("a", { href: url, download: FILE_NAME }).click();
  setTimeout(() => URL.revokeObjectURL(url), 1000);
}

export class SidePanel {
  readonly element = htmlEl("div", { class: "side", role: "region", "aria-label": "Details", tabindex: 0 });
  private hintCount = 0;
  private state: PanelState | undefined;

  constructor(
    private readonly challenge: Challenge | undefined,
    private readonly actions: PanelActions,
  ) {}

  update(state: PanelState): void {
    const previous = this.state;
    this.state = state;
    const isSame =
      previous?.run === state.run &&
      previous.progress === state.progress &&
      previous.run.violationAt(previous.time) === state.run.violationAt(state.time);
    if (!isSame) this.render(state);
  }

  /** Reveals the first hint if none is shown. */
  showHint(): void {
    this.hintCount ||= 1;
    if (this.state !== undefined) this.render(this.state);
  }

  private render(state: PanelState): void {
    const hadFocus = this.element.contains(document.activeElement);
    const why = this.renderViolation(state);
    const guide = section("How to play", "guide", list("ul", GUIDE));
    const hasTimers = state.run.outcome.timers.length > 0;
    if (hasTimers) guide.append(htmlEl("p", { class: "dim" }, "The bar above a node is its election timer."));
    this.element.replaceChildren(
      closeButton("Close the details", this.actions.dismiss),
      ...(this.challenge === undefined ? [] : [this.renderChallenge(this.challenge, state)]),
      why ?? guide,
      this.renderSharing(state.run),
    );
    if (hadFocus) (this.element.querySelector<HTMLElement>(".hint") ?? this.element).focus();
  }

  private renderChallenge(
    { ask, note, goal, hints, done, preset }: Challenge,
    state: PanelState,
  ): HTMLElement {
    const { progress, isSolution, run } = state;
    const milestones = goal.map(({ says }, index) =>
      htmlEl(
        "li",
        { class: index < progress ? "reached" : "" },
        says,
        ...(index < progress ? [htmlEl("span", { class: "unseen" }, " (done)")] : []),
      ),
    );
    const element = section(ask, "challenge");
    if (progress === goal.length) {
      const heading = isSolution ? "That is one solution. Start over to try it yourself." : "Solved!";
      element.append(htmlEl("p", { class: "solved", role: "status" }, htmlEl("b", {}, heading), ` ${done}`));
      return element;
    }
    element.append(htmlEl("p", {}, note ?? ""), htmlEl("ol", { class: "milestones" }, ...milestones));
    if (run.outcome.attempt.preset !== preset) {
      element.append(
        htmlEl("p", { class: "dim" }, "The challenge counts only under its own strategy."),
        row(button("Switch back", () => this.actions.usePreset(preset))),
      );
      return element;
    }
    const nextHint = (): void => {
      this.hintCount++;
      this.render(this.state ?? state);
    };
    element.append(
      ...hints.slice(0, this.hintCount).map((hint) => htmlEl("p", { class: "hint-text" }, hint)),
      row(
        ...(this.hintCount < hints.length
          ? [button(this.hintCount === 0 ? "Hint" : "Another hint", nextHint, "hint")]
          : []),
        button("Watch a solution", this.actions.watchSolution),
      ),
    );
    return element;
  }

  private renderViolation({ run, time, offersRaft }: PanelState): HTMLElement | undefined {
    const violation = run.violationAt(time);
    if (violation === null) return undefined;
    const causes = violation.cause.map(({ at, text }) =>
      at === null ? text : `${formatTime(run.view, at)}: ${text}`,
    );
    const retry = offersRaft
      ? [row(button("Same actions under Raft", () => this.actions.usePreset("raft"), "primary"))]
      : [];
    return section(
      "Why this is not linearizable",
      "why",
      htmlEl("p", {}, htmlEl("b", {}, ...renderCaption(violation.headline), ".")),
      ...retry,
      list("ol", violation.proof),
      ...(causes.length === 0 ? [] : [htmlEl("h4", {}, "What the nodes did"), list("ul", causes)]),
    );
  }

  private renderSharing(run: LiveRun): HTMLElement {
    const { link, replay, restart } = this.actions;
    const copy = button("Copy link", () => {
      const url = link?.() ?? "";
      const write = async (): Promise<void> => navigator.clipboard.writeText(url);
      write().then(
        () => (copy.textContent = "Copied"),
        () => {
          // Clipboard access was denied, so let the user copy the link.
          const field = htmlEl("input", { readonly: "readonly", "aria-label": "Link", value: url });
          copy.replaceWith(field);
          field.select();
        },
      );
    });
    return section(
      "This attempt",
      "sharing",
      row(
        button("Replay", replay),
        button("Start over", restart),
        ...(link === undefined ? [] : [copy]),
        button("Download", () => download(run)),
      ),
      htmlEl(
        "p",
        { class: "dim" },
        htmlEl("code", {}, `anachron run ${FILE_NAME}`),
        " replays the download. Its fingerprint is ",
        htmlEl("code", { class: "fingerprint" }, run.view.fingerprint ?? ""),
        ".",
      ),
    );
  }
}
