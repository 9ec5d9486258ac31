// Assigns operations to the timeline's rows, and says how far each extends in its row.

import { at, cachedByView, type View } from "../data";
import type { Axis } from "../time";
import { SMALL_RUN_LIMIT } from "./constants";
import type { Viewport } from "./types";

export const isSmallRun = (view: View): boolean => view.operations.call.length <= SMALL_RUN_LIMIT;

/** Returns a client's thread if the history has threads, and otherwise the client itself. */
export const rowOfClient = (view: View, client: number): number =>
  view.threads ? Number(at(view.clients, client)) % view.threads : client;

export const rowOf = (view: View, operation: number): number =>
  rowOfClient(view, at(view.operations.client, operation));

const nextCalls = cachedByView((view): Float64Array => {
  const { call } = view.operations;
  const following = new Map<number, number>();
  const times = new Float64Array(call.length);
  for (const index of [...call.keys()].sort((a, b) => at(call, b) - at(call, a) || b - a)) {
    times[index] = following.get(rowOf(view, index)) ?? Infinity;
    following.set(rowOf(view, index), at(call, index));
  }
  return times;
});

/** Returns the call time of the next operation in the same row, or `Infinity`. */
export const nextCall = (view: View, operation: number): number => at(nextCalls(view), operation);

/** Returns the time at which an operation returned or its client stopped waiting, or `Infinity`. */
export function barEnd(view: View, operation: number): number {
  const { end, timeout } = view.operations;
  return end[operation] ?? Math.min(timeout?.[operation] ?? Infinity, nextCall(view, operation));
}

export const passesFilter = (view: View, { key }: Viewport, operation: number): boolean =>
  key === undefined || view.operations.key[operation] === key;

/** Returns the operations whose bars are in the visible range. */
export function visibleOperations(view: View, viewport: Viewport, axis: Axis): number[] {
  const { call } = view.operations;
  return [...call.keys()].filter(
    (index) => passesFilter(view, viewport, index) && axis.overlaps(at(call, index), barEnd(view, index)),
  );
}
