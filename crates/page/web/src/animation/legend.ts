// The legend of the walkthrough, which explains the colours and notation that are visible in a step.

import { at, type NodeState } from "../data";
import { svgEl } from "../dom";
import { leaseEnd } from "./annotations";
import { MAX_NODES_WITH_LOGS, type Layout } from "./layout";
import { logLegend } from "./log";
import { isDown, isPaused, type Message, type Run } from "./run";
import { drawText, measureText, type Group } from "./shapes";

/** A legend entry: the CSS class of its colour swatch (empty for no swatch) and its description. */
export type Entry = [tone: string, description: string];

const [LEFT, GAP, SWATCH_WIDTH] = [40, 20, 18];
const [MIN_SIZE, MAX_SIZE] = [12, 14];

/** Explains the timestamps next to the values, using the first one as the example. */
function timestampLegend(states: NodeState[]): string[] {
  const timestamps = states.flatMap((state) => state[4].map(([, , timestamp]) => timestamp));
  const example = timestamps.find((timestamp) => /^[^@]+@[^@]+$/.test(timestamp));
  const [time, node] = example?.split("@") ?? [];
  return example === undefined ? [] : [`${example} = timestamp ${time ?? ""}, assigned by ${node ?? ""}`];
}

/** Explains the ballots that the nodes have promised, using the first one as the example. */
function ballotLegend(states: NodeState[]): string[] {
  const promises = states.flatMap((state) =>
    state[7].facts.map((fact) => /^promised (\d+)\.(.+)$/.exec(fact)),
  );
  const [example, round = "", node = ""] = promises.find((match) => match !== null) ?? [];
  return example === undefined ? [] : [`${example} = rejects ballots below ${node}'s ballot ${round}`];
}

/** Explains the barriers that are drawn at `time`. */
function barrierLegend(run: Run, time: number): string[] {
  const cuts = run.linkFaultsAt(time).flatMap((fault) => fault.cuts ?? []);
  const isOneWay = cuts.every(([from, to]) => !cuts.some(([a, b]) => a === to && b === from));
  return cuts.length === 0 ? [] : [`hatched bar = link down${isOneWay ? " in one direction" : ""}`];
}

/** Names a step's last fault or operator command that the scene does not draw, such as a clock jump. */
function eventLegend(run: Run, stepIndex: number, states: NodeState[]): string[] {
  // A script's caption already names it.
  if (run.isScript) return [];
  const step = at(run.steps, stepIndex);
  const isStopped = (node: number): boolean => {
    const state = states[run.nodes.indexOf(node)];
    return state !== undefined && (isDown(state) || isPaused(state));
  };
  const event = run.view.faults.findLast(
    ({ from, cuts = [], nodes }) =>
      step.from < from && from <= step.to && cuts.length === 0 && !nodes.some(isStopped),
  );
  return event === undefined ? [] : [`${event.fault === undefined ? "command" : "fault"}: ${event.label}`];
}

/** Explains the candidate orders. A counterexample omits operations, so its states may differ from the nodes'. */
export function orderEntries(run: Run): Entry[] {
  const { orders } = run.walkthrough;
  if (orders.length === 0) return [];
  const description = orders.some((order) => order.breaks)
    ? "Each row is a possible order of the counterexample's operations, with the state after each. Other operations are omitted."
    : "Each row is a valid order of one object's operations over the whole run, with the state after each.";
  return [["", description]];
}

/** Returns the entries for a step, most important first. */
export function stepEntries(run: Run, stepIndex: number, messages: Message[]): Entry[] {
  const time = at(run.steps, stepIndex).to;
  const states = run.nodes.map((node) => run.stateAt(node, time));
  const [anomalous, missing] = [run.anomalousNodes(), run.missingWrites(stepIndex)];
  const entries: Entry[] = [];
  const add = (isVisible: boolean, description: string, tone = ""): void => {
    if (isVisible) entries.push([tone, description]);
  };
  const anomaly = anomalous.size > 1 ? "contradictory results" : "anomalous result";
  add(run.showsAnomaly(stepIndex) && anomalous.size > 0, anomaly, "got");
  const hasMissingWrite = states.some((state) =>
    state[4].some(([key, value]) => missing.has(`${key} ${value}`)),
  );
  add(hasMissingWrite, "last acknowledged write", "want");
  for (const text of [...eventLegend(run, stepIndex, states), ...barrierLegend(run, time)]) add(true, text);
  add(
    messages.some(({ ended }) => ended > time),
    "dotted line = still in flight",
  );
  const hasLease = run.walkthrough.servers.flat().some((state) => leaseEnd(run, state) !== undefined);
  add(hasLease, "lease valid by the holder's clock", "lease");
  add(
    states.some((state) => state[4].some(([, value]) => value.includes(" | "))),
    "a | b = siblings: concurrent values, with their vectors below",
  );
  for (const text of timestampLegend(states)) add(true, text);
  const hasLogs =
    (run.isScript || run.nodes.length <= MAX_NODES_WITH_LOGS) && states.some((state) => state[5].length > 0);
  for (const text of logLegend(run)) add(hasLogs, text);
  add(
    run.operations.some(({ text, call }) => call <= time && text.startsWith("cas ")),
    "cas = compare-and-set",
  );
  add(
    states.some((state) => state[1] === "pre-candidate"),
    "pre-candidate = asking whether it could win an election",
  );
  const hasAnnotation = (prefix: string): boolean =>
    states.some((state) => state[7].facts.some((text) => text.startsWith(prefix)));
  add(hasAnnotation("seen ["), "seen = number of writes received from each node");
  for (const text of ballotLegend(states)) add(true, text);
  return entries;
}

/** Draws the legend along the bottom edge. Entries that do not fit are omitted. */
export function drawLegend(entries: Entry[], layout: Layout): Group {
  const indentOf = (tone: string): number => (tone === "" ? 0 : SWATCH_WIDTH);
  const spacing = entries.reduce((sum, [tone]) => sum + indentOf(tone) + GAP, LEFT);
  const widthPerSize = entries.reduce((sum, [, description]) => sum + measureText(description, 1, false), 0);
  const size = Math.min(Math.max((layout.width - spacing) / widthPerSize, MIN_SIZE), MAX_SIZE);
  const [group, y] = [svgEl("g", { class: "legend" }), layout.height - 5];
  let x = LEFT;
  for (const [tone, description] of entries) {
    const width = indentOf(tone) + measureText(description, size, false);
    if (x + width > layout.width) continue;
    if (tone !== "")
      group.append(svgEl("rect", { x, y: y - 11, width: 12, height: 12, rx: 3, class: `held ${tone}` }));
    group.append(drawText(x + indentOf(tone), y, description, { size, class: "dim" }));
    x += width + GAP;
  }
  return group;
}
