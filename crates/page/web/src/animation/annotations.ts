// The annotations on a node's card: its lease, disk and clock, and any other state that its strategy reports.

import { at, type NodeState } from "../data";
import { formatTime } from "../time";
import type { Run } from "./run";

const MILLION = 1_000_000;

/** Returns the rate of a node's clock relative to true time, if it is known and the node has a lease. */
function clockRate(state: NodeState): number | undefined {
  const drift = state[7].lease?.drift ?? null;
  return drift === null ? undefined : Math.max(MILLION + drift, 1) / MILLION;
}

/** Returns the time on the view's axis at which a node's clock reaches the expiry of its lease, if that is known. */
export function leaseEnd(run: Run, state: NodeState): number | undefined {
  const [expiry, rate] = [state[7].lease?.expiry, clockRate(state)];
  return expiry === undefined || rate === undefined ? undefined : expiry / rate - Number(run.view.origin);
}

/** Formats a reading of a local clock. Readings above 1 ms are rounded down to whole milliseconds to avoid flicker. */
const formatReading = (run: Run, reading: number): string =>
  formatTime(
    run.view,
    (reading < MILLION ? reading : Math.floor(reading / MILLION) * MILLION) - Number(run.view.origin),
  );

function leaseAnnotations(run: Run, state: NodeState, time: number): string[] {
  const [expiry, rate] = [state[7].lease?.expiry, clockRate(state)];
  if (expiry === undefined) return [];
  const until = `lease until ${formatReading(run, expiry)}`;
  if (rate === undefined) return [until];
  const reading = (time + Number(run.view.origin)) * rate;
  return [reading < expiry ? until : "no valid lease", `its clock: ${formatReading(run, reading)}`];
}

/** Returns a node's annotations at `time`, most important first. */
export function nodeAnnotations(run: Run, node: number, state: NodeState, time: number): string[] {
  const unsynced = state[7].unsynced.length;
  const { note } = at(run.view.nodes, node);
  return [
    ...(run.view.script?.proposals[run.scriptStepAt(time)]?.[node] ?? []),
    ...leaseAnnotations(run, state, time),
    ...(run.showsDisks && unsynced > 0
      ? [`${unsynced} ${unsynced === 1 ? "entry" : "entries"} not on disk`]
      : []),
    ...(note === "" ? [] : [`clock ${note}`]),
    ...state[7].facts,
  ];
}
