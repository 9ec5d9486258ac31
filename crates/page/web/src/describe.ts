// What an operation is called.

import { at, type View } from "./data";
import { moment } from "./time";

/** `write`, with the object's name if there are several. The steps of a transaction name what they are about. */
export function asked(view: View, index: number): string {
  const { verb } = at(view.labels, at(view.operations.label, index));
  if (verb === "txn") return "";
  return view.keys.length > 1 ? `${verb} ${view.keys[at(view.operations.key, index)] ?? ""}` : verb;
}

/** The label of the operation at an index of `view.numbered`: `op1` for the first. */
export const opLabel = (index: number): string => `op${index + 1}`;

/** `A: write 10, from 20 ms to 22.1 ms`. */
export function describe(view: View, index: number): string {
  const { operations } = view;
  const label = at(view.labels, at(operations.label, index));
  const end = operations.end[index] ?? null;
  const letter = operations.outcome[index];
  const what = `${at(view.clients, at(operations.client, index))}: ${`${asked(view, index)} ${label.value}`.trim()}`;
  const from = `from ${moment(view, at(operations.call, index))}`;
  if (letter === "u") return `${what}, ${from}, no response: may have taken effect`;
  const until = end === null ? "" : ` to ${moment(view, end)}`;
  return `${what}, ${from}${until}${letter === "f" ? ", failed" : ""}`;
}
