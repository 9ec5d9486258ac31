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
  const summary = `${at(view.clients, at(operations.client, index))}: ${`${operationName(view, index)} ${label.value}`.trim()}`;
  const from = `from ${formatTime(view, at(operations.call, index))}`;
  const until = end === null ? "" : ` to ${formatTime(view, end)}`;
  const server = view.nodes[view.hosts?.servers[index] ?? -1];
  const place = server === undefined ? "" : ` on ${server.name}`;
  return [summary + place, from + until, operationResult(view, index)].filter(Boolean).join(", ");
}

/** Describes how an operation ended, with the text of any error. Returns an empty string if it succeeded. */
export function operationResult(view: View, index: number): string {
  const [outcome, error] = [view.operations.outcome[index], view.hosts?.errors[index]?.text];
  if (outcome === "u") return `${error ?? "no response"}: may have taken effect`;
  return outcome === "f" ? `failed${error === undefined ? "" : `: ${error}`}` : "";
}
