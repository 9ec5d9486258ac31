// Draws the dependency cycle of a transactional counterexample. Clicking an arrow shows its explanation.

import { at, type View } from "../data";
import type { TimelineCanvas } from "./canvas";
import { centredText, htmlEl, svgEl, textWidth, truncate, type Box } from "../dom";
import { orient } from "./lanes";

/** An edge of the cycle: transaction `earlier` must precede transaction `later`. */
export interface Dependency {
  earlier: number;
  later: number;
  /** A short description of the evidence, such as `alice: on, not off`. */
  label: string;
  /** The index of this edge's explanation in `View.proof`. */
  said: number;
}

/** The distance from the ends of a box to the endpoints of an arrow, in pixels. */
const INSET = 10;
/** The minimum overlap of two boxes along the time axis for a straight arrow between them, in pixels. */
const MIN_OVERLAP = 24;
/** Scales how far curved arrows between the same two boxes bend away from each other. */
const CURVE_SPREAD = 100;
/** The width of the selected arrow's tooltip and its distance below the arrow. */
const [TOOLTIP_WIDTH, TOOLTIP_OFFSET] = [300, 34];

/** The index of the selected edge in each view. */
const selectedEdges = new WeakMap<View, number>();

/** Transposes a box if necessary, so that `x` runs along the time axis. */
const toAxisCoordinates = ({ x, y, width, height }: Box, vertical: boolean): Box =>
  vertical ? { x: y, y: x, width: height, height: width } : { x, y, width, height };

/** Returns a fraction between 0 and 1 that spaces out the edges that join the same two transactions. */
function parallelOffset(edges: Dependency[], index: number): number {
  const { earlier, later } = at(edges, index);
  const parallel = edges.flatMap((other, otherIndex) =>
    Math.min(other.earlier, other.later) === Math.min(earlier, later) &&
    Math.max(other.earlier, other.later) === Math.max(earlier, later)
      ? [otherIndex]
      : [],
  );
  return (parallel.indexOf(index) + 1) / (parallel.length + 1);
}

/** Returns the points of an arrow from `a` to `b`, with `x` along the time axis. */
function routeArrow(a: Box, b: Box, fraction: number): [number, number][] {
  if (a.y === b.y) {
    // Both transactions belong to one client, so route the arrow below the lane.
    const [from, to, below] = [a.x + a.width / 2, b.x + b.width / 2, a.y + a.height + 20];
    return [
      [from, a.y + a.height + 2],
      [from, below],
      [to, below],
      [to, a.y + a.height + 3],
    ];
  }
  const down = a.y < b.y;
  const [low, high] = [Math.max(a.x, b.x) + INSET, Math.min(a.x + a.width, b.x + b.width) - INSET];
  const [startY, endY] = down ? [a.y + a.height + 2, b.y - 3] : [a.y - 2, b.y + b.height + 3];
  if (high - low >= MIN_OVERLAP) {
    const along = low + (high - low) * fraction;
    return [
      [along, startY],
      [along, endY],
    ];
  }
  const forward = b.x + b.width / 2 > a.x + a.width / 2;
  const anchor = (box: Box, end: boolean): number =>
    end ? box.x + box.width - Math.min(INSET, box.width / 2) : box.x + Math.min(INSET, box.width / 2);
  const [from, to] = [anchor(a, forward), anchor(b, !forward)];
  return [
    [from, startY],
    [(from + to) / 2, (startY + endY) / 2 + (fraction - 0.5) * CURVE_SPREAD],
    [to, endY],
  ];
}

/** Returns SVG path data through the points: a curve for exactly three points, otherwise a polyline. */
function pathData(points: [number, number][]): string {
  const formatPoint = ([x, y]: [number, number]): string => `${x.toFixed(1)} ${y.toFixed(1)}`;
  const [first, middle, last] = points;
  if (points.length !== 3 || first === undefined || middle === undefined || last === undefined)
    return `M${points.map(formatPoint).join("L")}`;
  const controlPoint = (axis: 0 | 1): number => 2 * middle[axis] - (first[axis] + last[axis]) / 2;
  return `M${formatPoint(first)}Q${formatPoint([controlPoint(0), controlPoint(1)])} ${formatPoint(last)}`;
}

/** Returns small boxes that cover a polyline, for collision detection. */
function boxesAlong(points: [number, number][]): Box[] {
  return points.slice(1).flatMap(([x2, y2], index) => {
    const [x1, y1] = at(points, index);
    const count = Math.ceil(Math.max(Math.abs(x2 - x1), Math.abs(y2 - y1)) / 8);
    return Array.from({ length: count }, (_, step) => ({
      x: x1 + ((x2 - x1) * step) / count - 1,
      y: y1 + ((y2 - y1) * step) / count - 1,
      width: 2,
      height: 2,
    }));
  });
}

/** Returns the points of each arrow, and reserves their space so that no label covers an arrow. */
export function layOutCycleArrows(canvas: TimelineCanvas): [number, number][][] {
  const { cycleEdges: edges, vertical, placer } = canvas;
  const boxOf = (operation: number): Box => toAxisCoordinates(canvas.operationBox(operation, true), vertical);
  const lines = edges.map(({ earlier, later }, index) => {
    const points = routeArrow(boxOf(earlier), boxOf(later), parallelOffset(edges, index));
    return points.map(([along, across]) => orient(vertical, along, across));
  });
  for (const points of lines) for (const box of boxesAlong(points)) placer.reserve(box);
  return lines;
}

/** Draws the arrows and the tooltip of the selected one. */
export function drawCycle(canvas: TimelineCanvas, lines: [number, number][][]): SVGGElement {
  const { cycleEdges: edges, view, vertical, width, placer } = canvas;
  const layer = svgEl("g", { class: "cycle" });
  edges.forEach((edge, index) => {
    const points = at(lines, index);
    const d = pathData(points);
    const explanation = view.proof[edge.said] ?? edge.label;
    const tooltipAnchor = `${Math.min(...points.map(([x]) => x))} ${Math.max(...points.map(([, y]) => y))}`;
    const [[x1, y1], [x2, y2]] = [at(points, 0), at(points, points.length - 1)];
    // Columns are narrow, so put the key on a line above the values.
    const label = (vertical ? edge.label.split(/(?<=: )/) : [edge.label]).map((part) =>
      truncate(part, vertical ? Math.max(Math.abs(x2 - x1) - 8, 40) : 260, 13, 500),
    );
    // The accessible name starts with the visible label so that voice control can find it.
    const name = `${label.join("")}: ${explanation}`;
    const group = svgEl(
      "g",
      {
        class: "link",
        "data-link": index,
        "data-foot": tooltipAnchor,
        tabindex: 0,
        role: "button",
        "aria-label": name,
        "aria-expanded": String(selectedEdges.get(view) === index),
      },
      svgEl("path", { d, class: "hit-area" }),
      svgEl("path", { d, class: "order", "marker-end": "url(#got)" }),
    );
    const [labelWidth, labelHeight] = [
      Math.max(...label.map((part) => textWidth(part, 13, 500))),
      16 * label.length,
    ];
    const bend = points.length === 3 ? at(points, 1) : undefined;
    const candidates = [0.5, 0.3, 0.7].flatMap((fraction) => {
      const [x, y] =
        fraction === 0.5 && bend !== undefined
          ? bend
          : [x1 + (x2 - x1) * fraction, y1 + (y2 - y1) * fraction];
      // Move the label far enough up or down to clear a slanted line.
      const rise = x1 === x2 ? 0 : Math.abs(((y2 - y1) / (x2 - x1)) * (labelWidth / 2));
      const aboveOrBelow = [
        { x: x - labelWidth / 2, y: y - labelHeight - 4 - rise },
        { x: x - labelWidth / 2, y: y + 4 + rise },
      ];
      const leftOrRight = [
        { x: x - 9 - labelWidth, y: y - 8 },
        { x: x + 9, y: y - 8 },
      ];
      const sides = vertical || Math.abs(x2 - x1) > 40 ? aboveOrBelow : leftOrRight;
      return index % 2 === 0 ? sides : sides.reverse();
    });
    const labelBox = placer.place(
      candidates.map((position) => ({ ...position, width: labelWidth, height: labelHeight })),
    );
    if (labelBox !== undefined) {
      canvas.textBounds.push(labelBox);
      const x = labelBox.x + labelWidth / 2;
      group.append(...label.map((part, row) => centredText(x, labelBox.y + 13 + 16 * row, "m s got", part)));
    }
    const toggle = (event: Event): void => {
      event.preventDefault();
      event.stopPropagation();
      if (selectedEdges.get(view) === index) selectedEdges.delete(view);
      else selectedEdges.set(view, index);
      updateTooltip(layer, view, width);
    };
    // Prevent the timeline from moving its cursor or starting a drag.
    group.addEventListener("pointerdown", (event) => event.stopPropagation());
    group.addEventListener("click", toggle);
    group.addEventListener("keydown", (event) => {
      if (event.key === "Enter" || event.key === " ") toggle(event);
    });
    layer.append(group);
  });
  updateTooltip(layer, view, width);
  return layer;
}

/** Highlights the selected arrow and shows its explanation. */
function updateTooltip(layer: SVGGElement, view: View, width: number): void {
  layer.querySelector("foreignObject")?.remove();
  const selected = selectedEdges.get(view);
  for (const group of layer.querySelectorAll(".link")) {
    const isSelected = group.getAttribute("data-link") === String(selected);
    group.classList.toggle("lit", isSelected);
    group.setAttribute("aria-expanded", String(isSelected));
  }
  const edges = view.cycle;
  const edge = selected === undefined ? undefined : edges[selected];
  const [x, y] = (layer.querySelector(".link.lit")?.getAttribute("data-foot") ?? "").split(" ").map(Number);
  if (edge === undefined || x === undefined || y === undefined) return;
  const tooltipWidth = Math.min(TOOLTIP_WIDTH, width - 8);
  const tooltip = htmlEl("p", { class: "card", role: "status" }, view.proof[edge.said] ?? edge.label);
  const position = { x: Math.max(0, Math.min(x, width - tooltipWidth)), y: y + TOOLTIP_OFFSET };
  layer.append(svgEl("foreignObject", { ...position, width: tooltipWidth, height: 10 }, tooltip));
}
