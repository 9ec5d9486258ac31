// The panel beside the cluster: the challenge, the explanation of a violation, and the ways to keep an attempt.

import { renderCaption } from "../animation/caption";
import { at } from "../data";
import { opLabel } from "../describe";
import { htmlEl, present, type OptionalContent } from "../dom";
import { savedName } from "../editor/saved-run";
import { formatDuration, formatTime } from "../time";
import { isSameSetup, type Setup } from "./attempt";
import type { Challenge } from "./challenge";
import { button, closeButton, row } from "./controls";
import { operationLabel, type LiveRun } from "./live-run";
import { renderLogTable } from "./log-table";
import { findPreset, type Preset } from "./presets";
import { renderGuide, renderSettings } from "./settings";
import type { Progress } from "./status";

export interface PanelActions {
  dismiss: () => void;
  restart: () => void;
  replay: () => void;
  watchSolution: () => void;
  /** Returns a link to the attempt. Absent if the run has no address. */
  link: (() => string) | undefined;
  /** Repeats the actions under a built-in strategy. */
  usePreset: (id: string) => void;
  /** Repeats the actions with other options, or starts over with another number of nodes. */
  configure: (changes: Setup) => void;
  /** Saves the attempt as a scenario file with this name. */
  download: (name: string) => void;
  showTimeline: () => void;
}

export interface PanelState extends Progress {
  run: LiveRun;
  time: number;
  /** The strategy under which to suggest repeating the actions after a violation. */
  alternative: Preset | undefined;
}

const guide = ({ outcome }: LiveRun): string[] => [
  "Select a node to send it a request or to make it fail, Cut to break a link, or a message to drop or delay it.",
  `Time stands still, except that a request runs until its response. A message between nodes takes about ${formatDuration(outcome.latency)}, so it may still be in flight by then.`,
  "Next event and Play let time pass. Back rewinds it, and Undo takes back your last action.",
  "While the history is linearizable, its numbered points show an order in which the operations could have taken effect.",
  ...(outcome.timers.length > 0 ? ["The bar above a node is its election timer."] : []),
];

const section = (title: string, className: string, ...content: OptionalContent[]): HTMLElement =>
  htmlEl("section", { class: className }, htmlEl("h3", {}, title), ...content);
const list = (tag: "ul" | "ol", items: string[]): HTMLElement =>
  htmlEl(tag, {}, ...items.map((item) => htmlEl("li", {}, item.replace(/`([^`]*)`/g, "“$1”"))));

export class SidePanel {
  readonly element = htmlEl("div", { class: "side", role: "region", "aria-label": "Details", tabindex: 0 });
  /** The part that changes with every step. */
  private readonly current = htmlEl("div", { class: "current" });
  private hintCount = 0;
  private state: PanelState | undefined;

  constructor(
    private readonly challenge: Challenge | undefined,
    /** Whether the cluster is the preset's own. */
    private readonly isFree: boolean,
    private readonly actions: PanelActions,
  ) {}

  update(state: PanelState): void {
    const previous = this.state;
    this.state = state;
    const isSame =
      previous?.run === state.run &&
      previous.progress === state.progress &&
      previous.run.failureAt(previous.time) === state.run.failureAt(state.time) &&
      previous.run.violationAt(previous.time) === state.run.violationAt(state.time);
    if (!isSame) this.render(state);
    const { run, time } = state;
    const { omitted, text } = at(run.moments, run.stepAt(time));
    const events = run.showsAnomaly(run.stepAt(time)) ? [text, ...omitted] : omitted;
    const logs = renderLogTable(run, time);
    this.current.replaceChildren(
      ...(logs === undefined ? [] : [section("Logs", "logs", logs)]),
      ...(events.length === 0 ? [] : [section("More at this moment", "events", list("ul", events))]),
    );
    logs?.scrollTo(logs.scrollWidth, 0);
  }

  /** Reveals the first hint if none is shown. */
  showHint(): void {
    this.hintCount ||= 1;
    if (this.state !== undefined) this.render(this.state);
  }

  private render(state: PanelState): void {
    const hadFocus = this.element.contains(document.activeElement);
    const focusedName = document.activeElement?.ariaLabel;
    const { attempt } = state.run.outcome;
    const preset = findPreset(attempt.preset);
    const failure = state.run.failureAt(state.time);
    const assumption = failure?.at === null ? " This assumes that you do nothing more." : "";
    const settings = preset && renderSettings(preset, attempt, this.isFree, this.actions.configure);
    const sections = present(
      this.challenge &&
        section(this.challenge.ask, "challenge", ...this.renderChallenge(this.challenge, state)),
      this.renderViolation(state),
      failure !== null && section(failure.title, "failure", htmlEl("p", {}, failure.text, assumption)),
      preset && section(preset.title, "strategy", ...renderGuide(preset, attempt, this.isFree)),
      this.current,
      this.challenge === undefined && settings && section("Options", "settings", ...settings),
      section("How to play", "guide", list("ul", guide(state.run))),
      this.renderSharing(state.run),
    );
    this.element.replaceChildren(closeButton("Close the details", this.actions.dismiss), ...sections);
    const menu = [...this.element.querySelectorAll("select")].find(
      ({ ariaLabel }) => ariaLabel === focusedName,
    );
    if (hadFocus) (menu ?? this.element.querySelector<HTMLElement>(".hint") ?? this.element).focus();
  }

  private renderChallenge(
    { note, goal, hints, done, preset }: Challenge,
    state: PanelState,
  ): OptionalContent[] {
    const { progress, isSolution, hasSolved, run } = state;
    const milestones = goal.map(({ says }, index) =>
      htmlEl(
        "li",
        { class: index < progress ? "reached" : "" },
        says,
        index < progress && htmlEl("span", { class: "unseen" }, " (done)"),
      ),
    );
    if (progress === goal.length) {
      const heading = isSolution ? "That is one solution. Start over to try it yourself." : "Solved!";
      return [htmlEl("p", { class: "solved", role: "status" }, htmlEl("b", {}, heading), ` ${done}`)];
    }
    if (!isSameSetup(run.outcome.attempt, { preset })) {
      const title = findPreset(preset)?.title ?? preset;
      const reminder = hasSolved ? "" : ` The challenge uses “${title}”.`;
      return [
        hasSolved &&
          htmlEl("p", { class: "solved" }, htmlEl("b", {}, "Solved!"), ` You did it under “${title}”.`),
        htmlEl("p", {}, `This is another strategy, for comparison.${reminder}`),
        row(
          button("Watch what happens", this.actions.replay, "primary"),
          button("Switch back", () => this.actions.usePreset(preset)),
        ),
      ];
    }
    const nextHint = (): void => {
      this.hintCount++;
      this.render(this.state ?? state);
    };
    const hintButton = button(this.hintCount === 0 ? "Hint" : "Another hint", nextHint, "hint");
    return [
      htmlEl("p", {}, note ?? ""),
      htmlEl("ol", { class: "milestones" }, ...milestones),
      ...hints.slice(0, this.hintCount).map((hint) => htmlEl("p", { class: "hint-text" }, hint)),
      row(
        this.hintCount < hints.length && hintButton,
        button("Watch a solution", this.actions.watchSolution),
      ),
    ];
  }

  private renderViolation({ run, time, alternative }: PanelState): HTMLElement | undefined {
    const violation = run.violationAt(time);
    if (violation === null) return undefined;
    const causes = violation.cause.map(({ at, text }) =>
      at === null ? text : `${formatTime(run.view, at)}: ${text}`,
    );
    const operations = violation.numbered.map((index, rank) => {
      const operation = run.operations.find((other) => other.index === index);
      return `${opLabel(rank)} = ${operation === undefined ? "" : operationLabel(operation, violation.at)}`;
    });
    const retry =
      alternative &&
      button(
        `Same actions under ${alternative.title}`,
        () => this.actions.usePreset(alternative.id),
        "primary",
      );
    return section(
      violation.anomaly === null
        ? "Not linearizable"
        : `Not linearizable: ${violation.anomaly.charAt(0).toLowerCase()}${violation.anomaly.slice(1)}`,
      "why",
      htmlEl("p", {}, htmlEl("b", {}, ...renderCaption(violation.headline), ".")),
      retry && row(retry),
      htmlEl("p", { class: "dim" }, operations.join(" · ")),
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
    const fileName = savedName("playground", run.view, "json");
    const command = htmlEl(
      "p",
      { class: "dim", role: "status", hidden: "hidden" },
      htmlEl("code", {}, `anachron run ${fileName}`),
      " replays this attempt, with the fingerprint ",
      htmlEl("code", { class: "fingerprint" }, run.view.fingerprint ?? ""),
      ".",
    );
    const save = button("Download", () => {
      this.actions.download(fileName);
      command.hidden = false;
      command.scrollIntoView({ block: "nearest" });
    });
    const buttons = row(
      button("Replay", replay),
      button("Start over", restart),
      link && copy,
      save,
      button("Timeline", this.actions.showTimeline),
    );
    return section("This attempt", "sharing", buttons, command);
  }
}
