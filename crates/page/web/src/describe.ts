// Text descriptions of operations.

import { at, type View } from "./data";
import { formatTime } from "./time";

/**
 * Returns an operation's verb, followed by its key if the history has several keys. Returns an empty string
 * for a transaction, whose steps name their own keys.
 */
export function operationName(view: View, index: number): string {
  const { verb } = at(view.labels, at(view.operations.label, index));
  if (verb === "txn") return "";
  return view.keys.length > 1 ? `${verb} ${view.keys[at(view.operations.key, index)] ?? ""}` : verb;
}

/** Returns the label of the operation at an index of `view.numbered`: `op1` for the first. */
export const opLabel = (index: number): string => `op${index + 1}`;

/** Returns a description such as `A: write 10, from 20 ms to 22.1 ms`. */
export function describeOperation(view: View, index: number): string {
  const { operations } = view;
  const label = at(view.labels, at(operations.label, index));
  const end = operations.end[index] ?? null;
  const outcome = operations.outcome[index];
  const summary = `${at(view.clients, at(operations.client, index))}: ${`${operationName(view, index)} ${label.value}`.trim()}`;
  const from = `from ${formatTime(view, at(operations.call, index))}`;
  if (outcome === "u") return `${summary}, ${from}, no response: may have taken effect`;
  const until = end === null ? "" : ` to ${formatTime(view, end)}`;
  return `${summary}, ${from}${until}${outcome === "f" ? ", failed" : ""}`;
}
