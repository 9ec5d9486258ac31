// A node's log in the walkthrough, with each entry's term, and whether it is committed and synced.

import type { NodeState } from "../data";
import { svgEl } from "../dom";
import type { Run } from "./run";
import { drawText, measureText, truncateText, type Group } from "./shapes";

/** The number of colours that distinguish terms. */
const TERM_COLOURS = 4;
const GAP = 3;
/** The number of terms that always fit in a row. The longest log in Figure 7 of the Raft paper has 12. */
const MIN_TERMS = 12;

/** Returns whether a script's logs have only the terms of their entries, as in the figures of the Raft paper. */
const hasOnlyTerms = (run: Run): boolean => run.isScript && run.showsTerms && run.operations.length === 0;

/** Draws a log as a row of terms, with the last ones that fit. */
function drawTerms(terms: number[], left: number, top: number, maxWidth: number, maxSize: number): Group {
  const capacity = Math.max(Math.floor(maxWidth / (maxSize * 1.15)), MIN_TERMS);
  const width = maxWidth / capacity;
  const size = width / 1.15;
  const shown = terms.length > capacity ? [0, ...terms.slice(1 - capacity)] : terms;
  const cells = shown.flatMap((term, position) => {
    const x = left + position * width;
    return [
      svgEl("path", {
        d: `M${x} ${top}h${width - 1}v${size * 1.6}H${x}Z`,
        class: `term t${term % TERM_COLOURS}`,
      }),
      drawText(x + width / 2, top + size * 1.15, term === 0 ? "…" : String(term), {
        size,
        anchor: "middle",
        bold: true,
        class: "term",
      }),
    ];
  });
  return svgEl("g", { class: "log" }, ...cells);
}

/** Returns the height of a log whose labels have the font size `size`. */
export const logHeight = (run: Run, size: number): number =>
  size * (1.4 + (run.showsTerms ? 0.95 : 0) + (run.showsDisks ? 0.45 : 0));

/** Draws the last entries of a log, from the top left corner (`left`, `top`). Committed entries are filled. */
export function drawLog(
  [, , , , , entries, commitIndex, details]: NodeState,
  run: Run,
  { left, top, maxWidth }: { left: number; top: number; maxWidth: number },
  size: number,
): Group {
  if (hasOnlyTerms(run)) return drawTerms(details.terms, left, top, maxWidth, size * 1.2);
  const group = svgEl("g", { class: "log" });
  const [termHeight, height] = [run.showsTerms ? size * 0.95 : 0, size * 1.4];
  const cells = entries.map(([index, text], position) => {
    const label = truncateText(text, Math.min(maxWidth - size, size * 7), size) || "…";
    return {
      label,
      width: Math.max(size * 1.75, measureText(label, size) + size * 0.6),
      term: details.terms[position] ?? 0,
      className: index <= commitIndex ? "done" : "",
      isSynced: !details.unsynced.includes(index),
    };
  });
  while (cells.length > 1 && cells.reduce((sum, { width }) => sum + width + GAP, -GAP) > maxWidth)
    cells.shift();
  const [first] = cells;
  // The playground's panel, and a script's `show`, have the whole log.
  if (
    (run.isLive || run.isScript) &&
    first !== undefined &&
    cells.length > 1 &&
    (entries.at(-cells.length)?.[0] ?? 1) > 1
  )
    [first.label, first.term] = ["…", 0];
  let x = left;
  const y = top + termHeight;
  for (const { label, width, term, className, isSynced } of cells) {
    const centre = x + width / 2;
    if (run.showsTerms && term > 0)
      group.append(
        svgEl("path", { d: `M${x} ${top}h${width}V${y}H${x}Z`, class: `term t${term % TERM_COLOURS}` }),
        drawText(centre, y - size * 0.14, `t${term}`, {
          size: size * (run.isLive || run.isScript ? 1 : 0.82),
          anchor: "middle",
          bold: true,
          class: "term",
        }),
      );
    group.append(
      svgEl("rect", { x, y, width, height, rx: 2, class: className }),
      drawText(centre, y + height / 2 + size * 0.36, label, {
        size,
        anchor: "middle",
        bold: true,
        class: className,
      }),
    );
    if (run.showsDisks && isSynced)
      group.append(svgEl("path", { d: `M${x} ${y + height + size * 0.3}h${width}`, class: "synced" }));
    x += width + GAP;
  }
  return group;
}

/** Returns the legend entries for the symbols that the logs of a run use. */
export function logLegend(run: Run): string[] {
  const logs = run.walkthrough.servers.flat().flatMap((state) => state[5]);
  if (logs.length === 0) return [];
  if (hasOnlyTerms(run)) return ["log: each number is the term of an entry"];
  const term =
    run.walkthrough.servers
      .flat()
      .flatMap((state) => state[7].terms)
      .find((other) => other > 1) ?? 2;
  return [
    "log: solid = committed",
    "dashed = not known to be committed",
    ...(logs.some(([, label]) => label === "·") ? ["dot = internal entry"] : []),
    ...(run.showsTerms ? [`t${term} = ${run.view.terms?.[term] ?? `term ${term}`}`] : []),
    ...(run.showsDisks ? ["underlined = on disk"] : []),
  ];
}
