// A run in the playground. It has a step for every instant at which something happens.

import { isDown, isLeader, nodeIndex, Run, type Message, type Operation } from "../animation/run";
import { at, labelOf, type NodeState, type Verdict, type Walkthrough, type WalkthroughStep } from "../data";
import type { Action } from "./actions";
import type { Outcome } from "./attempt";
import { isMissed, listMoments, type Moment } from "./moments";

/** A message on its way to its receiver. */
export interface Flight extends Message {
  /** Whether it is background traffic, such as a heartbeat. */
  isRoutine: boolean;
  /** Whether the user has dropped it. */
  isDropped: boolean;
}

/** How long a request may make no progress before time stops, in multiples of the latency. */
const MAX_QUIET_LATENCIES = 3.5;
export function operationLabel(
  { requestText, text, end, outcome, hasTimedOut }: Operation,
  time: number,
): string {
  if (end > time) return `${requestText} …`;
  return outcome === "o"
    ? text
    : `${requestText}: ${outcome === "f" ? "failed" : hasTimedOut === true ? "timed out" : "unknown"}`;
}

function toWalkthrough(stage: Walkthrough | null, moments: Moment[]): Walkthrough {
  if (stage === null) throw new Error("The run has no trace.");
  const step = ({ at: time, text }: Moment): WalkthroughStep => ({
    ...at(stage.moments, 0),
    from: time,
    to: time,
    say: [{ text, tone: "" }],
  });
  return { ...stage, moments: moments.map(step) };
}

export class LiveRun extends Run {
  override readonly isLive = true;
  readonly moments: Moment[];
  readonly flights: Flight[];

  constructor(readonly outcome: Outcome) {
    const { view, captions, queued, attempt } = outcome;
    const moments = listMoments(outcome);
    super(view, toWalkthrough(view.stage, moments));
    this.moments = moments;
    // For the checker, an operation of unknown outcome never ends. Its client does stop waiting.
    const timeouts = new Map(outcome.timeouts);
    for (const operation of this.operations) {
      operation.end = timeouts.get(operation.index) ?? operation.end;
      operation.hasTimedOut = captions.some(
        ({ at: time, kind, received }) => time === operation.end && kind === "response" && received === null,
      );
    }
    // The user can act on every client and node, even one that has done nothing.
    this.clients.splice(0, Infinity, ...view.clients.keys());
    const notable = new Set(captions.flatMap(({ routine, received }) => (routine ? [] : [received])));
    const background = new Set(captions.flatMap(({ routine, sent }) => (routine ? sent : [])));
    const reached = new Map(queued);
    const drops = attempt.actions.filter((action) => action.do === "drop");
    this.flights = this.walkthrough.messages.flatMap(([index]): Flight[] => {
      const message = this.message(index);
      if (message === undefined || message.from === message.to) return [];
      const [from, to] = [this.endpointName(message.from), this.endpointName(message.to)];
      const isDropped = drops.some(
        (drop) => drop.arrival === message.ended && drop.from === from && drop.to === to,
      );
      const isRoutine = background.has(index) && !notable.has(index);
      return [{ ...message, reached: reached.get(index), isRoutine, isDropped }];
    });
  }

  endpointName(endpoint: number): string {
    return endpoint < 0 ? at(this.view.nodes, nodeIndex(endpoint)).name : at(this.view.clients, endpoint);
  }

  /** Returns a message's label. A bare value between nodes gets its key, as in `X=10`, if that is short. */
  messageLabel({ from, to, text }: Flight): string {
    const [key = "", ...others] = this.outcome.keys;
    const isValue =
      from < 0 && to < 0 && this.operations.some(({ requestText }) => requestText === `write ${text}`);
    return isValue && others.length === 0 && key.length <= 3 ? `${key}=${text}` : text;
  }

  /** Returns the time for an action that the user takes at `time`: a round number, but before the next event. */
  actionTime(time: number): number {
    const after = (unit: number): number => (Math.floor(time / unit) + 1) * unit;
    const next = this.steps[this.stepAt(time) + 1]?.to ?? Infinity;
    return after([1e5, 1e3].find((unit) => after(unit) < next) ?? 1);
  }

  /** Returns the index of the last step at or before `time`. */
  stepAt(time: number): number {
    return Math.max(
      this.moments.findLastIndex((moment) => moment.at <= time),
      0,
    );
  }

  isRoutine(stepIndex: number): boolean {
    return at(this.moments, stepIndex).isRoutine;
  }

  /** Returns the time of the next event that is not routine or, if there is none, of the next routine one. */
  nextEvent(time: number): number | undefined {
    const later = this.moments.filter((moment) => moment.at > time);
    return (later.find(({ isRoutine }) => !isRoutine) ?? later[0])?.at;
  }

  /** Returns the time of the last event before `time` that is not routine. */
  previousEvent(time: number): number {
    return this.moments.findLast((moment) => moment.at < time && !moment.isRoutine)?.at ?? 0;
  }

  /**
   * Returns the time at which to pause after an action. A request runs until its response, or until it makes no more
   * progress. After any other action, messages stay in flight so that the user can act on them.
   */
  settledTime(action: Action): number {
    const { latency } = this.outcome;
    const client = action.do === "request" ? this.view.clients.indexOf(action.client) : -1;
    const operation = this.operations.find((other) => other.client === client && other.call === action.at);
    if (operation === undefined) return action.at;
    // Messages between a lock's workers and servers count as routine, but they do make progress.
    const arrivals = this.flights
      .filter(({ text }) => text !== "heartbeat" && text !== "ack")
      .map(({ ended }) => ended);
    const events = this.moments.filter(({ isRoutine }) => !isRoutine).map((moment) => moment.at);
    let time = action.at;
    for (const next of [...arrivals, ...events].filter((other) => other > action.at).sort((a, b) => a - b)) {
      if (next > operation.end || next - time > MAX_QUIET_LATENCIES * latency) break;
      time = next;
    }
    return time;
  }

  /** Returns the first time at which every action has been taken and every operation that will end has ended. */
  finalTime(): number {
    const ends = this.operations.map(({ call, end }) => (end === Infinity ? call : end));
    return Math.max(0, ...ends, ...this.outcome.attempt.actions.map((action) => action.at));
  }

  /** Returns the messages in flight. Those that travel together are merged, because an action affects all of them. */
  flightsAt(time: number): Flight[] {
    const merged = new Map<string, Flight>();
    const isDrawn = (endpoint: number): boolean => endpoint >= 0 || this.nodes.includes(nodeIndex(endpoint));
    for (const flight of this.flights) {
      if (flight.sent > time) break;
      if (flight.ended <= time || !isDrawn(flight.from) || !isDrawn(flight.to)) continue;
      const key = `${flight.from} ${flight.to} ${flight.sent}`;
      if (merged.get(key)?.isRoutine !== false) merged.set(key, flight);
    }
    return [...merged.values()];
  }

  /** Returns the actions that do nothing under this strategy. */
  missedActions(): Action[] {
    return this.outcome.attempt.actions.filter((action) => isMissed(action, this.outcome));
  }

  /** Returns the operations that have been called and have not returned. */
  pendingAt(time: number): Operation[] {
    return this.operations.filter(({ call, end }) => call <= time && time < end);
  }

  /** Returns whether clients may send requests to a node. In a lock service, only the workers serve them. */
  servesClients(node: number): boolean {
    const isWorker = (states: NodeState[] | undefined): boolean =>
      states?.some(([, role]) => role === "worker") === true;
    return isWorker(this.walkthrough.servers[node]) || !this.walkthrough.servers.some(isWorker);
  }

  isCut(a: number, b: number, time: number): boolean {
    return this.linkFaultsAt(time).some(({ cuts }) =>
      cuts?.some((link) => link.includes(a) && link.includes(b)),
    );
  }

  /** Returns the fraction of a node's election timeout that remains, if that timer is running. */
  electionTimer(node: number, time: number): number | undefined {
    const state = this.stateAt(node, time);
    const [set, , due] = this.outcome.timers.findLast((timer) => timer[0] <= time && timer[1] === node) ?? [
      0,
      0,
      null,
    ];
    if (due === null || due < time || isLeader(state) || isDown(state)) return undefined;
    return (due - time) / Math.max(due - set, 1);
  }

  /** Returns the violation if it has occurred by `time`. */
  violationAt(time: number): Outcome["violation"] {
    const { violation } = this.outcome;
    return violation !== null && violation.at <= time ? violation : null;
  }

  /** Returns the failure that `anachron run` reports beside the verdict, if it has occurred by `time`. */
  failureAt(time: number): Outcome["failure"] {
    const { failure } = this.outcome;
    return failure !== null && (failure.at ?? this.finalTime()) <= time ? failure : null;
  }

  /** Returns the operations of a linearization of the history at `time`, each with the earliest time at which it fits. */
  linearizationAt(time: number): [Operation, number][] {
    if (this.verdictAt(time) !== "linearizable") return [];
    const points = (this.outcome.violation ?? this.outcome).orders.flatMap((order) => {
      const operations = order.flatMap((index) => this.operations.filter((other) => other.index === index));
      // A pending operation needs a point only if it precedes one that has returned.
      const last = operations.findLastIndex(({ end, outcome }) => outcome === "o" && end <= time);
      let point = 0;
      return operations
        .slice(0, last + 1)
        .map((operation): [Operation, number] => [operation, (point = Math.max(point, operation.call))]);
    });
    return points.sort((a, b) => a[1] - b[1]);
  }

  /** Returns the verdict on the history up to `time`. A violation that the engine could not date leaves it undecided. */
  verdictAt(time: number): Exclude<Verdict, "nothing-observed"> {
    const { violation } = this.outcome;
    if (violation !== null) return violation.at <= time ? "not-linearizable" : "linearizable";
    return ["linearizable", "nothing-observed"].includes(this.view.verdict) ? "linearizable" : "undecided";
  }

  /** The playground draws the messages itself, above its controls. */
  override stepMessages(): Message[] {
    return [];
  }

  override showsAnomaly(stepIndex: number): boolean {
    return this.steps[stepIndex]?.to === this.outcome.violation?.at;
  }

  /** Returns the node whose response made the history non-linearizable. */
  override anomalousNodes(): Set<number> {
    const responses = this.flights.filter(({ to, ended }) => to >= 0 && ended === this.outcome.violation?.at);
    return new Set(responses.map(({ from }) => nodeIndex(from)));
  }

  override missingWrites(stepIndex: number): Set<string> {
    const time = this.steps[stepIndex]?.to ?? 0;
    const latest = new Map<number, string>();
    for (const { index, end, outcome } of this.operations) {
      const { verb, value } = labelOf(this.view, index);
      if (verb === "write" && outcome === "o" && end <= time)
        latest.set(at(this.view.operations.key, index), value);
    }
    const stored = this.nodes.flatMap((node) => this.stateAt(node, time)[4]);
    const missing = [...latest].filter(([key, value]) =>
      stored.some((other) => other[0] === key && other[1] !== value),
    );
    return new Set(missing.map(([key, value]) => `${key} ${value}`));
  }

  /** Adds the number of votes that a candidate has received in its current term, including its own. */
  override annotations(node: number, time: number): string[] {
    const state = this.stateAt(node, time);
    const others = super.annotations(node, time);
    if (state[1] !== "candidate") return others;
    const since =
      this.walkthrough.servers[node]?.find((other) => other[1] === state[1] && other[2] === state[2])?.[0] ??
      0;
    const votes = this.flights.filter(
      ({ to, sent, ended, lost, text }) =>
        nodeIndex(to) === node &&
        sent > since &&
        ended <= time &&
        !lost &&
        (text === "yes" || text === "promise"),
    );
    return [
      `${new Set(votes.map(({ from }) => from)).size + 1} of ${this.view.nodes.length} votes`,
      ...others,
    ];
  }
}
