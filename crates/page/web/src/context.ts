// The context of a counterexample in a recorded history: the operations around it, and the isolation levels.

import { at, cachedByView, labelOf, type View } from "./data";
import { describeOperation } from "./describe";
import { htmlEl } from "./dom";
import { buttonEl, namedSection, smallPrint } from "./elements";

/** The maximum number of operations per list. */
const MAX_LISTED = 8;

export interface Surroundings {
  /** The successful or failed operations that overlap the counterexample's time span, writes first. */
  concurrent: number[];
  /** The writes with an unknown outcome that were called before the counterexample ends, latest first. */
  unknown: number[];
}

/**
 * Returns the operations near the counterexample that access the same objects but are not part of it. Both
 * lists are empty unless the view is a recorded history with a violation.
 */
export const surroundings = cachedByView((view): Surroundings => {
  const result: Surroundings = { concurrent: [], unknown: [] };
  if (view.verdict !== "not-linearizable" || view.nodes.length > 0 || view.numbered.length === 0)
    return result;
  const { call, end, key, outcome } = view.operations;
  const keys = new Set(view.numbered.map((index) => key[index]));
  const from = Math.min(...view.numbered.map((index) => at(call, index)));
  const to = Math.max(...view.numbered.map((index) => end[index] ?? at(call, index)));
  const isRead = (index: number): boolean => labelOf(view, index).read;
  call.forEach((called, index) => {
    if (called > to || !keys.has(key[index]) || view.numbered.includes(index)) return;
    if (outcome[index] === "u") {
      if (!isRead(index)) result.unknown.push(index);
    } else if ((end[index] ?? Infinity) >= from) result.concurrent.push(index);
  });
  result.unknown.sort((a, b) => at(call, b) - at(call, a));
  result.concurrent.sort((a, b) => Number(isRead(a)) - Number(isRead(b)) || at(call, a) - at(call, b));
  return result;
});

function renderList(view: View, title: string, operations: number[]): HTMLElement[] {
  if (operations.length === 0) return [];
  const items = operations
    .slice(0, MAX_LISTED)
    .map((index) => htmlEl("li", {}, buttonEl({ "data-op": index }, describeOperation(view, index))));
  const rest = operations.length - items.length;
  return [
    smallPrint(`${title} (${operations.length.toLocaleString("en")})`),
    htmlEl(
      "ul",
      { class: "small" },
      ...items,
      rest > 0 && htmlEl("li", { class: "dim" }, `and ${rest} more`),
    ),
  ];
}

/** Renders the isolation levels and the operations around the counterexample, if there are any. */
export function renderContext(view: View): HTMLElement[] {
  const section = (title: string, content: HTMLElement[]): HTMLElement[] =>
    content.length === 0 ? [] : [namedSection(title, "context", ...content)];
  const levels = (view.isolation ?? []).map(([title, holds]) =>
    htmlEl("li", {}, `${holds ? "✓" : "✗"} ${title}: ${holds ? "holds" : "violated"}`),
  );
  const { concurrent, unknown } = surroundings(view);
  const scope = view.overview === undefined ? "" : ", among those in this report";
  return [
    ...section(
      view.labels.some(({ verb }) => verb === "txn") ? "Isolation levels" : "Consistency levels",
      levels.length === 0 ? [] : [htmlEl("ul", {}, ...levels)],
    ),
    ...section("Around the counterexample", [
      ...renderList(view, `Other operations during the counterexample${scope}`, concurrent),
      ...renderList(view, `Earlier or concurrent writes with an unknown outcome${scope}`, unknown),
    ]),
  ];
}
