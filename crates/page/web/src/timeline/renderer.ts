// Renders the timeline: the clients' operations, the nodes' state, messages and faults.

import { layOutCycleArrows, drawCycle } from "./cycle";
import { at, plainText, type View } from "../data";
import { drawAxisLabels } from "./axis-labels";
import { svgEl } from "../dom";
import { Axis, computeBreaks } from "../time";
import { drawOmissions } from "./omissions";
import {
  GUTTER,
  MIN_UNBROKEN_LENGTH,
  MIN_UNBROKEN_LENGTH_VERTICAL,
  SMALL_RUN_LIMIT,
  VERTICAL_BREAKPOINT,
} from "./constants";
import type { Timeline, TimelineOptions, Viewport } from "./types";
import { TimelineCanvas } from "./canvas";
import { drawLanes } from "./lane-names";
import { reserveMarkerSpace, drawFaults } from "./fault-bars";
import { drawStateBars, drawMarkers } from "./state-bars";
import { drawOperations } from "./operations";
import { drawOrderPoints } from "./order-points";
import { barEnd } from "./rows";
import { drawMessages } from "./messages";

/** Renders a view at the given width. Below 560 pixels, time runs downwards. */
export function renderTimeline(
  view: View,
  viewport: Viewport,
  width: number,
  options: TimelineOptions,
): Timeline {
  const vertical = width < VERTICAL_BREAKPOINT;
  const labelledSpans = view.numbered.map((index): [number, number] => [
    at(view.operations.call, index),
    Math.min(barEnd(view, index), viewport.to),
  ]);
  const [start, length] = vertical
    ? [54, Math.max(460, Math.min(900, labelledSpans.length * 90), labelledSpans.length * 36)]
    : [GUTTER, width - GUTTER];
  const isInitialRange = viewport.from === view.window[0] && viewport.to === view.window[1];
  const breaks =
    isInitialRange && view.failure === undefined
      ? computeBreaks(
          labelledSpans,
          viewport.from,
          viewport.to,
          length,
          vertical ? MIN_UNBROKEN_LENGTH_VERTICAL : MIN_UNBROKEN_LENGTH,
          protectedTimes(view, viewport),
        )
      : [];
  const axis = options.axis ?? new Axis(viewport.from, viewport.to, start, length, breaks);
  return render(new TimelineCanvas(view, viewport, width, axis, vertical, options));
}

/**
 * Returns the times that axis breaks must not hide. If few operations are visible, these are their calls and
 * returns, and also the state changes if the run has few of those.
 */
function protectedTimes({ operations, bars }: View, { from, to }: Viewport): number[] {
  const visible = operations.call.flatMap((call, index) =>
    call <= to && (operations.end[index] ?? call) >= from ? [index] : [],
  );
  if (visible.length > SMALL_RUN_LIMIT) return [];
  const changes =
    bars.length > SMALL_RUN_LIMIT
      ? []
      : bars.map((bar) => bar.from).filter((time) => time > from && time < to);
  return [
    ...visible.flatMap((index) => [
      at(operations.call, index),
      operations.end[index] ?? at(operations.call, index),
    ]),
    ...changes,
  ];
}

/** Used to give each timeline in a document a unique mask ID. */
let maskCount = 0;

function render(canvas: TimelineCanvas): Timeline {
  drawLanes(canvas);
  reserveMarkerSpace(canvas);
  const arrows = layOutCycleArrows(canvas);
  drawOperations(canvas);
  drawOrderPoints(canvas);
  const cycleLayer = drawCycle(canvas, arrows);
  drawMessages(canvas);
  drawFaults(canvas);
  drawStateBars(canvas);
  canvas.background.append(...drawAxisLabels(canvas));
  canvas.background.prepend(...drawOmissions(canvas));
  drawMarkers(canvas);
  drawCursor(canvas);
  const summary = plainText(canvas.view.headline);
  const svg = svgEl("svg", {
    width: canvas.width,
    height: canvas.height,
    viewBox: `0 0 ${canvas.width} ${canvas.height}`,
    role: canvas.options.editable || canvas.cycleEdges.length > 0 ? "group" : "img",
    "aria-label": summary,
    class: canvas.vertical ? "vertical" : "horizontal",
  });
  svg.append(
    svgDefinitions(),
    ...maskedLayers(canvas),
    canvas.unlabelledLayer,
    canvas.foreground,
    cycleLayer,
  );
  const { axis, lanes, hiddenFaults, vertical } = canvas;
  return { svg, axis, lanes, hiddenFaults, vertical, summary };
}

/** Returns the background and line layers, with a mask that hides lines wherever they cross a label. */
function maskedLayers(canvas: TimelineCanvas): SVGElement[] {
  if (canvas.textBounds.length === 0) return [canvas.background, canvas.lineLayer];
  const area = { x: -60, y: -60, width: canvas.width + 120, height: canvas.height + 120 };
  const id = `clear-${++maskCount}`;
  const holes = canvas.textBounds
    .map(
      ({ x, y, width, height }) =>
        `M${x.toFixed(1)} ${y.toFixed(1)}h${width.toFixed(1)}v${height.toFixed(1)}h${(-width).toFixed(1)}z`,
    )
    .join("");
  canvas.lineLayer.setAttribute("mask", `url(#${id})`);
  return [
    svgEl(
      "mask",
      { id, maskUnits: "userSpaceOnUse", ...area },
      svgEl("rect", { ...area, fill: "#fff" }),
      svgEl("path", { d: holes, class: "texts" }),
    ),
    canvas.background,
    canvas.lineLayer,
  ];
}

function drawCursor(canvas: TimelineCanvas): void {
  const { cursor } = canvas.viewport;
  if (cursor === null || !canvas.axis.overlaps(cursor, cursor)) return;
  const [x1, y1] = canvas.point(cursor, canvas.vertical ? 28 : 4);
  const [x2, y2] = canvas.point(cursor, canvas.vertical ? canvas.width : canvas.lanes.end + 4);
  canvas.foreground.append(svgEl("line", { x1, y1, x2, y2, class: "cursor" }));
}

function svgDefinitions(): SVGDefsElement {
  const markers = ["plain", "want", "got", "ink"].map((name) =>
    svgEl(
      "marker",
      {
        id: name,
        viewBox: "0 0 8 8",
        refX: 7,
        refY: 4,
        markerWidth: 8,
        markerHeight: 8,
        markerUnits: "userSpaceOnUse",
        orient: "auto-start-reverse",
      },
      svgEl("path", { d: "M0 .8L7.4 4L0 7.2z", class: `head ${name}` }),
    ),
  );
  const hatch = svgEl(
    "pattern",
    { id: "hatch", width: 4.5, height: 6, patternUnits: "userSpaceOnUse", patternTransform: "rotate(45)" },
    svgEl("path", { d: "M2 0V6", class: "hatch" }),
  );
  return svgEl("defs", {}, ...markers, hatch);
}
