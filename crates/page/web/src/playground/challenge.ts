// Challenges: goals that the user reaches in the playground. They are checked against the engine's run and verdict.

import { isDown, isLeader } from "../animation/run";
import type { Json } from "../editor/source";
import type { Action } from "./actions";
import type { LiveRun } from "./live-run";
import type { ClusterSetup } from "./presets";

/** A part of a challenge's goal. `says` describes it. */
type Milestone = { says: string } & (
  | {
      /** An operation that must succeed, such as `read 5`, or only its name. */
      returns: string;
      /** Whether the history must be non-linearizable by then, without the value having been written twice. */
      stale?: boolean;
    }
  /** A value that the newest leader must not store. */
  | { leaderLacks: string }
  /** A version vector that some node must store. */
  | { vector: string }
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

/** Returns the first time after `since` at which a milestone is reached. */
function reachedAt(run: LiveRun, milestone: Milestone, since: number): number | undefined {
  if ("returns" in milestone) {
    const { returns, stale = false } = milestone;
    const ends = run.operations.flatMap(({ call, end, outcome, text, value }) => {
      if (call < since || outcome !== "o" || !`${text} `.startsWith(`${returns} `)) return [];
      const writes = run.operations.filter((other) => other.call <= end && other.text === `write ${value}`);
      const isRewritten = text === returns && writes.length > 1;
      return !stale || (run.violationAt(end) !== null && !isRewritten) ? [end] : [];
    });
    return ends.length === 0 ? undefined : Math.min(...ends);
  }
  const holds = (time: number): boolean => {
    const states = run.nodes.map((node) => run.stateAt(node, time)).filter((state) => !isDown(state));
    if ("vector" in milestone) {
      // The vectors of siblings are listed among a node's facts.
      const vectors = states.flatMap((state) => [
        ...state[4].map((stored) => stored[2]),
        ...(state[7]?.facts ?? []),
      ]);
      return vectors.some((text) => text.split(" | ").includes(milestone.vector));
    }
    const [leader] = states.filter(isLeader).sort((a, b) => b[2] - a[2]);
    return leader?.[4].every(([, value]) => value !== milestone.leaderLacks) === true;
  };
  return run.steps.find(({ to }) => to >= since && holds(to))?.to;
}

/** Returns the times at which a run reaches the milestones. It stops at the first that is never reached. */
export function milestoneTimes({ goal, preset }: Challenge, run: LiveRun, start: number): number[] {
  const times: number[] = [];
  if (run.outcome.attempt.preset !== preset) return times;
  for (const milestone of goal) {
    const time = reachedAt(run, milestone, times.at(-1) ?? start);
    if (time === undefined) break;
    times.push(time);
  }
  return times;
}
