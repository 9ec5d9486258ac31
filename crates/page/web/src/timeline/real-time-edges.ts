// Draws the arrows that show the real-time order of a counterexample's operations.

import { at } from "../data";
import { centredText, svgEl, textWidth } from "../dom";
import { orient } from "./lanes";
import { formatGap } from "../time";
import { VERTICAL_GUTTER } from "./constants";
import { passesFilter, rowOf } from "./rows";
import { type TimelineCanvas } from "./canvas";

/** Draws an arrow which shows that one operation returned before another was called, if there is space. */
export function drawRealTimeEdge(canvas: TimelineCanvas, before: number, after: number): void {
  const { operations } = canvas.view;
  const [end, call] = [operations.end[before] ?? null, at(operations.call, after)];
  const [first, second] = [before, after].map((index) =>
    canvas.lanes.clients.get(at(operations.client, index)),
  );
  if (
    end === null ||
    first === undefined ||
    second === undefined ||
    end > call ||
    !passesFilter(canvas.view, canvas.viewport, before) ||
    !canvas.axis.overlaps(end, call)
  )
    return;
  const { vertical } = canvas;
  const text = formatGap(canvas.view, end, call);
  const dragHintClearance = (index: number, pixels: number): number =>
    index === canvas.options.suggestedOperation ? pixels : 0;
  const from =
    Math.max(canvas.axis.position(end), canvas.span(canvas.operationBox(before, true))[1]) +
    4 +
    dragHintClearance(before, 10);
  // In a vertical timeline, leave space for the label between the arrow and the operation.
  const to =
    canvas.axis.position(call) -
    (vertical ? 19 + dragHintClearance(after, 9) : 1 + dragHintClearance(after, 10));
  // Move the line off the lane if the client has other operations in between.
  const isBlocked = operations.call.some(
    (other, index) =>
      rowOf(canvas.view, index) === rowOf(canvas.view, before) &&
      other >= end &&
      other < call &&
      index !== after &&
      !canvas.isInBreak(index),
  );
  const [a, b] = [
    isBlocked ? first.start + first.size + 10 : first.start + first.size / 2,
    second.start + second.size / 2,
  ];
  // Cross to the other lane diagonally so that two arrows between the same lanes can be distinguished.
  const bendAt = a === b ? to : to - Math.min(40, (to - from) / 3);
  const labelLength = vertical ? 32 : textWidth(text, 14, 500) + 8;
  if (bendAt - from < labelLength + 12) return;
  const formatPoint = (along: number, across: number): string => orient(vertical, along, across).join(" ");
  const pathStart = isBlocked
    ? `M${formatPoint(from - 8, first.start + first.size)}L${formatPoint(from - 8, a)}`
    : `M${formatPoint(from, a)}`;
  canvas.lineLayer.append(
    svgEl("path", {
      d: `${pathStart}L${formatPoint(bendAt, a)}L${formatPoint(to, b)}`,
      class: "later",
      "marker-end": "url(#ink)",
    }),
  );
  const center = (from + bendAt) / 2;
  // Keep clear of the time labels on the left.
  const x = vertical ? Math.max(a, VERTICAL_GUTTER + 28) : center;
  const box = vertical
    ? { x: x - 28, y: center - 16, width: 58, height: 32 }
    : { x: x - labelLength / 2, y: a - 8, width: labelLength, height: 16 };
  if (!canvas.isSmall && !canvas.placer.isFree(box)) return;
  const rows = vertical ? text.split(/ (?=later$)/) : [text];
  for (const [index, row] of rows.entries()) {
    const y = vertical ? center - 3 + index * 15 : a + 5;
    canvas.foreground.append(centredText(x, y, vertical ? "m s halo" : "m", row));
  }
  canvas.textBounds.push(box);
  canvas.placer.reserve(box);
}
