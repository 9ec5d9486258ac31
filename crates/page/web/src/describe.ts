// Text descriptions of operations.

import { at, labelOf, type View } from "./data";
import { fileTime, formatTime } from "./time";

/**
 * Returns an operation's verb, followed by its key if the history has several keys. Returns an empty string
 * for a transaction, whose steps name their own keys.
 */
export function operationName(view: View, index: number): string {
  const { verb } = labelOf(view, index);
  if (verb === "txn") return "";
  const key = view.keys[at(view.operations.key, index)] ?? "";
  return view.keys.length > 1 && key !== "" ? `${verb} [${key}]` : verb;
}

/** Returns the label of the operation at an index of `view.numbered`: `op1` for the first. */
export const opLabel = (index: number): string => `op${index + 1}`;

/** Returns a description such as `A: write 10`. */
export function summarizeOperation(view: View, index: number): string {
  const { value } = labelOf(view, index);
  return `${at(view.clients, at(view.operations.client, index))}: ${`${operationName(view, index)} ${value}`.trim()}`;
}

function describeTime(view: View, time: number): string {
  const own = fileTime(view, time);
  return formatTime(view, time) + (own === undefined ? "" : ` (${own})`);
}

/** Returns a description such as `A: write 10, from 20 ms to 22.1 ms`. */
export function describeOperation(view: View, index: number): string {
  const { operations } = view;
  const end = operations.end[index] ?? operations.timeout?.[index] ?? null;
  const summary = summarizeOperation(view, index);
  const from = `from ${describeTime(view, at(operations.call, index))}`;
  const until = end === null ? "" : ` to ${describeTime(view, end)}`;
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
