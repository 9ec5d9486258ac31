// Draws the timeline's operations, with their labels and linearization points.

import { at, labelOf } from "../data";
import { busyIntervalPaths } from "./density";
import { operationName, describeOperation, opLabel } from "../describe";
import { placeCallout } from "./callouts";
import { barEnd, passesFilter } from "./rows";
import { centredText, intersects, svgEl, textWidth, truncate, type Box } from "../dom";
import {
  GUTTER,
  MAX_BOXES,
  MAX_POINTS,
  MIN_HEIGHT_FOR_INNER_LABEL,
  OP_LABEL_SIZE,
  POINT_RADIUS,
  TAIL_OFFSET,
  VERTICAL_GUTTER,
} from "./constants";
import { labelledWidth, type TimelineCanvas } from "./canvas";
import { drawRealTimeEdge } from "./real-time-edges";

export function drawOperations(canvas: TimelineCanvas): void {
  const { view, lanes } = canvas;
  const visible = canvas.visible.filter((index) => lanes.clients.has(at(view.operations.client, index)));
  const anomalous = new Set(view.anomalies?.operations);
  const major = visible.filter((index) => needsLabel(canvas, index));
  let minor = visible.filter((index) => !needsLabel(canvas, index));
  if (minor.length > MAX_BOXES) {
    for (const d of busyIntervalPaths(canvas, minor))
      canvas.unlabelledLayer.append(svgEl("path", { d, class: "density" }));
    const notable = minor.filter((index) => anomalous.has(index) || view.operations.outcome[index] === "u");
    minor = notable.filter((_, position) => position % Math.ceil(notable.length / MAX_BOXES) === 0);
  }
  const boxOf = (index: number): Box => canvas.operationBox(index, view.numbered.includes(index));
  if (visible.length <= MAX_POINTS) canvas.minorBoxes = minor.map(boxOf);
  drawTails(canvas);
  for (const index of major) canvas.placer.reserve(boxOf(index));
  for (const [before, after] of view.later) drawRealTimeEdge(canvas, before, after);
  for (const index of major) drawOperation(canvas, index, boxOf(index), anomalous.has(index));
  for (const box of canvas.minorBoxes) canvas.placer.reserve(box);
  // From afar, later boxes cover earlier ones. Close up, earlier labels get the better places.
  minor.sort((a, b) => (Number(anomalous.has(a)) - Number(anomalous.has(b))) * (canvas.isFar ? 1 : -1));
  for (const index of minor) drawOperation(canvas, index, boxOf(index), anomalous.has(index));
}

/** Returns whether an operation is labelled even where there is no room beside it. */
const needsLabel = ({ view, viewport }: TimelineCanvas, index: number): boolean =>
  index === viewport.operation || view.numbered.includes(index);

/** Draws a thin line after each update of unknown outcome, which may take effect at any later time. */
function drawTails(canvas: TimelineCanvas): void {
  const { view, viewport, axis } = canvas;
  const { outcome, client } = view.operations;
  const drawn = new Set<string>();
  for (const index of [...canvas.visible, ...view.numbered]) {
    const lane = canvas.lanes.clients.get(at(client, index));
    if (outcome[index] !== "u" || lane === undefined || labelOf(view, index).read) continue;
    const tone = view.tones[view.numbered.indexOf(index)] ?? "";
    // A lane's first tail covers its later ones.
    if (
      drawn.has(`${lane.start} ${tone}`) ||
      barEnd(view, index) >= axis.to ||
      !passesFilter(view, viewport, index)
    )
      continue;
    drawn.add(`${lane.start} ${tone}`);
    const ends = [barEnd(view, index), axis.to].map((time) =>
      canvas.point(time, lane.start + lane.size + TAIL_OFFSET),
    );
    canvas.lineLayer.append(svgEl("path", { d: `M${ends.join("L")}`, class: `tail ${tone}` }));
  }
}

/** Returns half the length, along the axis, of the marker for an operation's linearization point. */
function pointRadius(canvas: TimelineCanvas, index: number): number {
  return canvas.vertical ? POINT_RADIUS : canvas.minLabelledLength(index) / 2;
}

/** Returns whether a box is long enough to show where in it the operation takes effect. */
function fitsPoint(canvas: TimelineCanvas, index: number, box: Box): boolean {
  const [from, to] = canvas.span(box);
  return (
    to - from > canvas.minLabelledLength(index) + 10 && (canvas.linearizationPoints.get(index) ?? 0) <= to + 1
  );
}

function drawOperation(canvas: TimelineCanvas, index: number, box: Box, isAnomalous: boolean): void {
  const { view } = canvas;
  const rank = view.numbered.includes(index) ? view.numbered.indexOf(index) : undefined;
  const outcome = view.operations.outcome[index];
  const label = labelOf(view, index);
  const tone = rank === undefined ? "pale" : (view.tones[rank] ?? "");
  const point = canvas.linearizationPoints.get(index);
  const hasRoom = point !== undefined && fitsPoint(canvas, index, box);
  const classes = [
    "op",
    label.read ? "read" : "write",
    tone,
    outcome === "u" ? "unknown" : outcome === "f" ? "failed" : "",
    isAnomalous && rank === undefined ? "anomalous" : "",
    hasRoom ? "long" : "",
    canvas.options.canMove(index) ? "movable" : "",
    point === undefined ? "" : "ordered",
  ];
  const group = svgEl("g", {
    class: classes.filter(Boolean).join(" "),
    "data-op": index,
    tabindex: rank === undefined ? undefined : 0,
  });
  group.append(svgEl("rect", { ...box, rx: Math.min(4, box.width / 2, box.height / 2) }));
  group.append(svgEl("title", {}, describeOperation(view, index)));
  const showsPoint = point !== undefined && hasRoom;
  // If `opN` does not fit in the box, it is prefixed to the operation's description.
  const showsOpLabel =
    rank !== undefined &&
    (showsPoint ||
      (box.height >= MIN_HEIGHT_FOR_INNER_LABEL &&
        box.width >= textWidth(opLabel(rank), OP_LABEL_SIZE, 500) + 1));
  // If the full label does not fit, show only the value.
  const tryLabel = (valueOnly: boolean): boolean =>
    drawOperationLabel(
      canvas,
      index,
      box,
      group,
      showsPoint ? point : undefined,
      rank === undefined || showsOpLabel ? "" : opLabel(rank),
      valueOnly,
    );
  const mayLabel = canvas.visible.length <= MAX_POINTS || needsLabel(canvas, index);
  if (mayLabel && !tryLabel(false)) {
    if (canvas.isSmall && label.value !== "") tryLabel(true);
    else if (outcome === "u" && !canvas.vertical)
      canvas.placeLabel("no result", "dim", [{ x: box.x, y: box.y - 19 }], 80);
  }
  if (point !== undefined && point > canvas.span(box)[1] + 1) {
    const [cx, cy] = canvas.vertical
      ? [box.x + box.width + TAIL_OFFSET, point]
      : [point, box.y + box.height + TAIL_OFFSET];
    group.append(svgEl("circle", { cx, cy, r: 3, class: "order-point" }));
  }
  if (showsOpLabel) {
    const [x, y] = [
      showsPoint && !canvas.vertical
        ? point
        : box.x + Math.min(box.width, canvas.vertical ? Infinity : labelledWidth(rank)) / 2,
      showsPoint && canvas.vertical ? point : box.y + box.height / 2,
    ];
    const half = labelledWidth(rank) / 2 - POINT_RADIUS;
    if (showsPoint) group.append(svgEl("line", { x1: x - half, y1: y, x2: x + half, y2: y, class: "pill" }));
    group.append(centredText(x, y + 3.5, "num m xs", opLabel(rank)));
  }
  if (index === canvas.options.suggestedOperation)
    group.append(svgEl("path", { d: dragHintPath(canvas, index, box), class: "grips" }));
  (needsLabel(canvas, index) ? canvas.foreground : canvas.unlabelledLayer).append(group);
}

/** Returns how far an operation's linearization point extends beyond the start and the end of its box. */
function pointOverhang(canvas: TimelineCanvas, index: number, box: Box): [number, number] {
  const [[from, to], point] = [canvas.span(box), canvas.linearizationPoints.get(index)];
  if (point === undefined || !fitsPoint(canvas, index, box)) return [0, 0];
  const radius = pointRadius(canvas, index);
  return [Math.max(from + radius - point, 0), Math.max(point + radius - to, 0)];
}

/** Returns the path of two arrowheads which indicate that an operation can be dragged. */
function dragHintPath(canvas: TimelineCanvas, index: number, box: Box): string {
  const { x, y, width, height } = box;
  const [middle, across, gap] = [
    y + height / 2,
    x + width / 2,
    4 + Math.max(...pointOverhang(canvas, index, box)),
  ];
  if (canvas.vertical) return `M${across - 4} ${y - gap}l4 -4l4 4M${across - 4} ${y + height + gap}l4 4l4 -4`;
  return `M${x - gap} ${middle - 4}l-4 4l4 4M${x + width + gap} ${middle - 4}l4 4l-4 4`;
}

/**
 * Draws a label such as `write 10` inside the box, or else next to it. Returns false if there is no space.
 */
function drawOperationLabel(
  canvas: TimelineCanvas,
  index: number,
  box: Box,
  group: SVGGElement,
  point: number | undefined,
  prefix: string,
  valueOnly: boolean,
): boolean {
  const label = labelOf(canvas.view, index);
  const size = canvas.vertical ? 13 : 14;
  const isRequired = needsLabel(canvas, index);
  const verb = valueOnly
    ? ""
    : truncate(operationName(canvas.view, index), isRequired && !canvas.vertical ? 300 : 150, size);
  // Transactions have long labels, which must not extend into the node columns.
  const isTransaction = label.verb === "txn";
  const edge = canvas.vertical
    ? Math.min(canvas.width, ...[...canvas.lanes.nodes.values()].map((lane) => lane.start - 4))
    : canvas.width;
  const prefixWidth = prefix === "" ? 0 : textWidth(prefix, size, 500) + 5;
  const room =
    Math.min(600, canvas.width - (canvas.vertical ? VERTICAL_GUTTER : GUTTER) - 12) -
    prefixWidth -
    textWidth(verb, size);
  const value = truncate(
    [label.value, canvas.view.hosts?.errors[index]?.text].filter(Boolean).join(": "),
    isRequired ? room : isTransaction ? Math.min(340, edge - VERTICAL_GUTTER - prefixWidth) : 120,
    size,
    500,
  );
  const gap = value === "" || valueOnly ? 0 : 4;
  const oldValue = canvas.options.oldValues.get(index) ?? "";
  const width =
    prefixWidth +
    textWidth(verb, size) +
    gap +
    textWidth(value, size, 500) +
    (oldValue === "" ? 0 : textWidth(oldValue, size) + 5);
  const inside = { x: box.x + 7, y: box.y + (box.height - 16) / 2, width, height: 16 };
  const centeredX = Math.max(VERTICAL_GUTTER, Math.min(box.x + (box.width - width) / 2, edge - width));
  const clearance =
    (index === canvas.options.suggestedOperation ? 9 : 0) +
    (canvas.vertical ? Math.max(...pointOverhang(canvas, index, box)) : 0);
  const candidates = canvas.vertical
    ? [
        { x: centeredX, y: box.y - 17 - clearance },
        { x: centeredX, y: box.y + box.height + 2 + clearance },
        ...(valueOnly ? [box.x + box.width + 5, box.x - 5 - width].map((x) => ({ x, y: inside.y })) : []),
      ]
    : [
        { x: Math.min(box.x, canvas.width - width), y: box.y - 21 },
        { x: box.x + box.width - width, y: box.y - 21 },
        { x: box.x + box.width + 5, y: inside.y },
        { x: box.x, y: box.y + box.height + 3 },
      ];
  // The box may also contain the operation's `opN` label or linearization point, so the text goes before or
  // after them.
  const afterX =
    point === undefined
      ? inside.x + (canvas.view.numbered.includes(index) ? canvas.minLabelledLength(index) - 4 : 0)
      : point + pointRadius(canvas, index) + 5;
  const fitsBeforePoint = point !== undefined && inside.x + width + pointRadius(canvas, index) + 5 <= point;
  const inner = { ...inside, x: fitsBeforePoint ? inside.x : afterX };
  const fits =
    !canvas.vertical && (fitsBeforePoint || afterX + width + 7 <= box.x + box.width) && canvas.isClear(inner);
  const turned = { x: box.x + box.width / 2 - 8, y: box.y + 6, width: 16, height: width };
  const isTall = canvas.vertical && box.width >= 14 && width + 12 <= box.height;
  if (isTall && !canvas.isSmall && !isRequired && canvas.isClear(turned)) {
    const transform = `translate(${turned.x + 3.5} ${turned.y}) rotate(90)`;
    group.append(svgEl("text", { transform, class: "lab s inside" }, `${verb} ${value}`));
    canvas.textBounds.push(turned);
    return true;
  }
  const isCrowded = canvas.isFar || (canvas.vertical && !canvas.isSmall && canvas.lanes.rows.size > 5);
  if (!fits && !isRequired && isCrowded) return false;
  // In a long run, a label that is not above its box would seem to belong to a neighbour.
  const outer = (canvas.isSmall || isRequired ? candidates : candidates.slice(0, 1))
    .map((position) => ({ ...position, width, height: 16 }))
    .filter((candidate) => !canvas.minorBoxes.some((other) => intersects(candidate, other)));
  let bounds = fits ? inner : canvas.placer.place(canvas.sortByOverlap(outer));
  if (isRequired)
    bounds ??= placeCallout(canvas, box, width, canvas.view.tones[canvas.view.numbered.indexOf(index)] ?? "");
  if (bounds === undefined) return false;
  const text = svgEl("text", {
    x: bounds.x,
    y: bounds.y + 13,
    class: `lab${size === 13 ? " s" : ""}${fits ? " inside" : isRequired ? " halo" : ""}`,
  });
  if (prefix !== "") text.append(svgEl("tspan", { class: "m" }, prefix));
  text.append(prefix === "" ? verb : svgEl("tspan", { dx: 5 }, verb));
  canvas.textBounds.push({ x: bounds.x - 2, y: bounds.y, width: width + 4, height: 16 });
  if (value !== "") text.append(svgEl("tspan", { class: "m", dx: gap }, value));
  if (oldValue !== "") text.append(svgEl("tspan", { class: "old", dx: 5 }, oldValue));
  group.append(text);
  return true;
}
