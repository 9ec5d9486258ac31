// Traces a value from the response that a client received back to the write that produced it.

import { at, type View } from "../data";

/** The messages that carried a value, latest first, and the operations at both ends. */
export interface ValuePath {
  messages: number[];
  operations: number[];
}

/** Follows a read's response back through the nodes, as far as the trace allows. */
export function traceValue(view: View, operation: number): ValuePath {
  const { messages, operations } = view;
  const client = at(operations.client, operation);
  const [call, end] = [at(operations.call, operation), operations.end[operation] ?? Infinity];
  const path: ValuePath = { messages: [], operations: [operation] };
  let next = lastDelivered(
    view,
    (index) => at(messages.to, index) === client && at(messages.value, index) >= 0,
    end,
  );
  if (next === undefined || at(messages.sent, next) < call) return path;
  const value = at(messages.value, next);
  while (next !== undefined && !path.messages.includes(next)) {
    path.messages.push(next);
    const sender = at(messages.from, next);
    if (sender >= 0) {
      const write = operationInProgress(view, sender, at(messages.sent, next));
      if (write !== undefined) path.operations.push(write);
      return path;
    }
    const since = storedSince(view, -1 - sender, at(view.texts, value), at(messages.sent, next));
    next = lastDelivered(
      view,
      (index) => at(messages.to, index) === sender && at(messages.value, index) === value,
      since,
    );
  }
  return path;
}

/** Returns the last matching message that was delivered by `deadline`. */
function lastDelivered(
  view: View,
  matches: (index: number) => boolean,
  deadline: number,
): number | undefined {
  const { messages } = view;
  let latest: number | undefined;
  for (let index = 0; index < messages.from.length; index++) {
    const arrived = messages.arrived[index] ?? null;
    if (arrived === null || at(messages.lost, index) || arrived > deadline || !matches(index)) continue;
    if (latest === undefined || arrived > (messages.arrived[latest] ?? 0)) latest = index;
  }
  return latest;
}

/**
 * Returns the time since which a node has stored `value` without interruption, as of `time`. Returns `time`
 * itself if the node does not store `value` then.
 */
function storedSince(view: View, node: number, value: string, time: number): number {
  let since = time;
  for (const bar of view.bars
    .filter((candidate) => candidate.node === node && candidate.from <= time)
    .reverse()) {
    if (bar.value !== value) break;
    since = bar.from;
  }
  return since;
}

function operationInProgress(view: View, client: number, sent: number): number | undefined {
  const { operations } = view;
  const operation = operations.call.findIndex(
    (call, index) =>
      at(operations.client, index) === client && call <= sent && (operations.end[index] ?? Infinity) >= sent,
  );
  return operation < 0 ? undefined : operation;
}
