// Challenges: goals that the user reaches in the playground. They are checked against the engine's run and verdict.

import { isDown, isLeader, type Operation } from "../animation/run";
import type { NodeState } from "../data";
import type { Json } from "../editor/source";
import type { Action } from "./actions";
import { isSameSetup } from "./attempt";
import type { LiveRun } from "./live-run";
import type { ClusterSetup } from "./presets";

/** A part of a challenge's goal. `says` describes it. */
type Milestone = { says: string } & (
  | {
      /** An operation that must succeed, such as `read 5`, or only its name. */
      returns: string;
      /**
       * An earlier operation that makes this one stale: it has another value, this one's value is not written again after
       * it, and the checker has found a violation.
       */
      staleAfter?: string;
    }
  /** A value that a leader must not have, after a failover to it. */
  | { leaderLacks: string }
  /** A value that must be neither on a running node nor on its way to one. */
  | { lost: string }
  /** A version vector that some node must store. */
  | { vector: string }
  /** The number of workers that must consider themselves holders of the lock at once. */
  | { holders: number }
  /** The number of nodes that must consider themselves leaders at once. */
  | { leaders: number }
  /** The history must stop being linearizable. */
  | { violation: true }
  /** The preset under which the user must repeat the actions. This milestone comes last. */
  | { fix: string }
);

/** Property names are those of `docs/course/exercises/exercises.json`. */
export interface Challenge {
  id: string;
  kind: "challenge";
  ask: string;
  note?: string;
  done: string;
  preset: string;
  cluster: Partial<ClusterSetup>;
  /** The values to suggest for writes, in order. */
  values: Json[];
  /** The milestones, which must be reached in order. */
  goal: Milestone[];
  hints: string[];
  solution: Action[];
}

const matches = ({ outcome, text }: Operation, pattern: string): boolean =>
  outcome === "o" && `${text} `.startsWith(`${pattern} `);

function isStale(run: LiveRun, read: Operation, after: string): boolean {
  const writes = run.operations.filter(
    ({ requestText, call }) => requestText === `write ${read.value}` && call <= read.end,
  );
  const supersedes = (other: Operation): boolean =>
    matches(other, after) &&
    other.end < read.call &&
    other.value !== read.value &&
    writes.every(({ call }) => call < other.call);
  return run.violationAt(read.end) !== null && run.operations.some(supersedes);
}

/** Returns whether a node stores a value or has it in its log. A value that was overwritten is still in the log. */
const has = (state: NodeState, value: string): boolean =>
  [...state[4], ...state[5]].some((item) => item[1] === value);

/** Returns whether the nodes' state at `time` reaches a milestone. */
function isReached(run: LiveRun, milestone: Exclude<Milestone, { returns: string }>, time: number): boolean {
  const states = run.nodes.map((node) => run.stateAt(node, time)).filter((state) => !isDown(state));
  if ("vector" in milestone) {
    // The vectors of siblings are listed among a node's facts.
    const vectors = states.flatMap((state) => [...state[4].map((stored) => stored[2]), ...state[7].facts]);
    return vectors.some((text) => text.split(" | ").includes(milestone.vector));
  }
  if ("fix" in milestone) return false;
  if ("violation" in milestone) return run.violationAt(time) !== null;
  if ("leaders" in milestone) return states.filter(isLeader).length >= milestone.leaders;
  if ("holders" in milestone)
    return (
      states.filter((state) => state[1] === "worker" && state[4].some(([key]) => key === null)).length >=
      milestone.holders
    );
  if ("lost" in milestone) {
    const isInFlight = run.flightsAt(time).some(({ text, lost }) => text === milestone.lost && !lost);
    return !isInFlight && !states.some((state) => has(state, milestone.lost));
  }
  const [leader] = states.filter(isLeader).sort((a, b) => b[2] - a[2]);
  return leader !== undefined && leader[2] > 1 && !has(leader, milestone.leaderLacks);
}

/** Returns the first time after `since` at which a milestone is reached. */
function reachedAt(run: LiveRun, milestone: Milestone, since: number): number | undefined {
  if (!("returns" in milestone))
    return run.steps.find(({ to }) => to >= since && isReached(run, milestone, to))?.to;
  const { returns, staleAfter } = milestone;
  const operations = run.operations.filter(
    (operation) =>
      operation.call >= since &&
      matches(operation, returns) &&
      (staleAfter === undefined || isStale(run, operation, staleAfter)),
  );
  return operations.length === 0 ? undefined : Math.min(...operations.map(({ end }) => end));
}

/** Returns the times at which a run reaches the milestones. It stops at the first that is never reached. */
function timesInRun({ goal, preset }: Challenge, run: LiveRun, start: number): number[] {
  const times: number[] = [];
  if (!isSameSetup(run.outcome.attempt, { preset })) return times;
  for (const milestone of goal) {
    const time = reachedAt(run, milestone, times.at(-1) ?? start);
    if (time === undefined) break;
    times.push(time);
  }
  return times;
}

/** Returns the preset with which a challenge ends, if it has one. */
export const fixOf = ({ goal }: Challenge): string | undefined =>
  goal.find((milestone) => "fix" in milestone)?.fix;

/** Returns the times of the milestones that an attempt has reached. `original` is the run that it repeats, if any. */
export function milestoneTimes(
  challenge: Challenge,
  run: LiveRun,
  start: number,
  original?: LiveRun,
): number[] {
  const isFixed =
    original !== undefined &&
    timesInRun(challenge, original, start).length === challenge.goal.length - 1 &&
    isSameSetup(run.outcome.attempt, { preset: fixOf(challenge) }) &&
    run.verdictAt(Infinity) === "linearizable";
  return isFixed ? challenge.goal.map(() => 0) : timesInRun(challenge, run, start);
}
