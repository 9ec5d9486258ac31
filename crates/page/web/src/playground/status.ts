// The playground's lines of status: the caption, the legend, the verdict, the clock and the next goal.

import { stepEntries } from "../animation/legend";
import type { Operation } from "../animation/run";
import { at, type Span } from "../data";
import { htmlEl } from "../dom";
import { formatTime } from "../time";
import { describeAction } from "./actions";
import type { Challenge } from "./challenge";
import { button } from "./controls";
import { operationLabel } from "./history";
import type { LiveRun } from "./live-run";

/** The number of changed results that a comparison of two strategies mentions. */
const MAX_DIFFERENCES = 2;

export const plain = (text: string): Span[] => [{ text, tone: "" }];
export const count = (number: number, noun: string): string => `${number} ${noun}${number === 1 ? "" : "s"}`;

/** Returns the caption at `time`, or `undefined` if the previous one should stay. */
export function captionAt(run: LiveRun, time: number, isStopped: boolean): Span[] | undefined {
  const index = run.stepAt(time);
  const { say } = at(run.steps, index);
  const violation = run.violationAt(time);
  if (violation !== null && run.showsAnomaly(index))
    return [{ text: "Not linearizable! ", tone: "got" }, ...violation.headline, ...plain(".")];
  // While time passes, heartbeats would replace a caption before it could be read.
  if (!isStopped) return run.isRoutine(index) ? undefined : say;
  const [waiting] = run.pendingAt(time);
  if (waiting === undefined || run.flightsAt(time).some(({ isRoutine, lost }) => !isRoutine && !lost))
    return say;
  return [...say, ...plain(` ${at(run.view.clients, waiting.client)} is still waiting for a response.`)];
}

/** Describes how the same actions end differently in `after`, whose strategy is `title`. */
export function describeComparison(before: LiveRun, after: LiveRun, title: string): string {
  const time = after.finalTime();
  const ofClient = (run: LiveRun, client: number): Operation[] =>
    run.operations.filter((other) => other.client === client);
  const differences = after.operations.flatMap((operation) => {
    const old = ofClient(before, operation.client)[ofClient(after, operation.client).indexOf(operation)];
    const [was, is] = [old && operationLabel(old, before.finalTime()), operationLabel(operation, time)];
    return was === undefined || was === is ? [] : [`“${was}” becomes “${is}”`];
  });
  const missed = after.missedActions().map((action) => `“${describeAction(action)[0]}”`);
  return [
    `The same actions under ${title} are ${after.verdictAt(time).replace("-", " ")}`,
    differences.length === 0 ? "." : `: ${differences.slice(0, MAX_DIFFERENCES).join(", and ")}.`,
    missed.length === 0 ? "" : ` No effect under this strategy: ${[...new Set(missed)].join(", ")}.`,
  ].join("");
}

export function renderLegend(run: LiveRun, stepIndex: number): HTMLElement[] {
  const hasDots = run.flightsAt(at(run.steps, stepIndex).to).some(({ isRoutine }) => isRoutine);
  const entries = stepEntries(run, stepIndex, []).concat(
    hasDots ? [["", "grey dot = background message, such as a heartbeat"]] : [],
  );
  return entries.map(([tone, text]) => htmlEl("span", { "data-tone": tone }, text));
}

export function clockText(run: LiveRun, time: number, isStopped: boolean, isShort: boolean): string {
  const flights = run.flightsAt(time).filter(({ isRoutine, isDropped }) => !isRoutine && !isDropped).length;
  const inFlight = `${isShort ? flights : count(flights, "message")} in flight`;
  const status = flights === 0 ? "stopped" : isShort ? inFlight : `stopped with ${inFlight}`;
  return formatTime(run.view, time) + (isStopped ? ` · ${status}` : "");
}

const VERDICTS = {
  "not-linearizable": "✗ Not linearizable",
  undecided: "? Undecided",
  linearizable: "✓ Linearizable so far",
};

/** Shows the verdict at `time`. The element changes only with the verdict, because screen readers announce it. */
export function showVerdict(element: HTMLElement, run: LiveRun, time: number, explain: () => void): void {
  const verdict = run.verdictAt(time);
  if (element.dataset.verdict === verdict) return;
  element.dataset.verdict = verdict;
  element.replaceChildren(
    htmlEl("b", {}, VERDICTS[verdict]),
    ...(verdict === "not-linearizable" ? [button("Why?", explain, "more")] : []),
  );
}

export interface Progress {
  /** The number of the challenge's milestones that have been reached. */
  progress: number;
  /** Whether the attempt is the challenge's own solution, or continues it. */
  isSolution: boolean;
  /** Whether the user has solved the challenge since opening the playground. */
  hasSolved: boolean;
}

/** Shows the next milestone, for screens without room for the side panel. */
export function showGoal(
  element: HTMLElement,
  { goal, preset }: Challenge,
  run: LiveRun,
  { progress, isSolution, hasSolved }: Progress,
  open: (withHint: boolean) => void,
): void {
  const isComparison = run.outcome.attempt.preset !== preset;
  const next = isComparison ? undefined : goal[progress];
  const label = isComparison
    ? `${hasSolved ? "Solved! " : ""}This is another strategy, for comparison.`
    : next === undefined
      ? isSolution
        ? "That is one solution."
        : "Solved!"
      : goal.length > 1
        ? `Goal ${progress + 1} of ${goal.length}:`
        : "Goal:";
  if (element.dataset.label === label) return;
  element.dataset.label = label;
  element.classList.toggle("solved", isComparison ? hasSolved : next === undefined);
  element.replaceChildren(
    htmlEl("p", { role: "status" }, htmlEl("b", {}, label), ` ${next?.says ?? ""}`),
    button(next === undefined ? "Details" : "Hint", () => open(next !== undefined)),
  );
}
