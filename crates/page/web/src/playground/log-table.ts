// The nodes' logs side by side, aligned by index.

import type { Run } from "../animation/run";
import { at, type NodeState } from "../data";
import { htmlEl } from "../dom";
import { headingRow, rowHeading } from "../elements";

function renderEntry(
  run: Run,
  [, , , , , entries, commitIndex, details]: NodeState,
  index: number,
): HTMLElement {
  const position = entries.findIndex(([other]) => other === index);
  // A state has only the end of a long log.
  if (position < 0) return htmlEl("td", {}, index < (entries[0]?.[0] ?? 0) ? "…" : "");
  const term = details.terms[position] ?? 0;
  return htmlEl(
    "td",
    { class: `entry t${term % 4}${index <= commitIndex ? " committed" : ""}` },
    at(entries, position)[1],
    term > 0 && htmlEl("small", {}, run.view.terms?.[term] ?? `term ${term}`),
  );
}

/** Renders the logs at `time`. Returns `undefined` if no node has an entry. */
export function renderLogTable(run: Run, time: number): HTMLElement | undefined {
  const nodes = run.nodes.filter(
    (node) => !["worker", "resource", "master", "controller"].includes(run.stateAt(node, time)[1]),
  );
  const indices = [
    ...new Set(nodes.flatMap((node) => run.stateAt(node, time)[5].map(([index]) => index))),
  ].sort((a, b) => a - b);
  if (indices.length === 0) return undefined;
  const header = headingRow(["Index", ...indices.map(String)]);
  const rows = nodes.map((node) =>
    htmlEl(
      "tr",
      {},
      rowHeading(at(run.view.nodes, node).name),
      ...indices.map((index) => renderEntry(run, run.stateAt(node, time), index)),
    ),
  );
  return htmlEl(
    "div",
    { class: "log-table", role: "group", "aria-label": "Logs", tabindex: 0 },
    htmlEl("table", {}, header, ...rows),
  );
}
