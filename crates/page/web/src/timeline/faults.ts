// Markers and labels for faults on the timeline.

import { at, type View } from "../data";
import type { TimelineCanvas } from "./canvas";
import type { Lane } from "./lanes";
import type { Timeline, TimelineOptions } from "./types";
import { svgEl, htmlEl } from "../dom";
import { buttonEl } from "../elements";
import { formatTime } from "../time";

/** A run with up to this many faults always draws them all. */
const FEW_FAULTS = 6;

/** Returns the indices of the faults that a long run at first leaves out, because its cause does not cite them. */
export function uncitedFaults({ faults, cited }: View): Set<number> {
  if (cited === undefined || faults.length <= FEW_FAULTS) return new Set();
  return new Set(
    faults.flatMap(({ fault }, index) => (fault === undefined || cited.includes(fault) ? [] : [index])),
  );
}

/** The position at which a fault starts: on its barrier, or on the lane of the affected node. */
export interface FaultMarker {
  index: number;
  from: number;
  across: number;
  lane: Lane | undefined;
}

/** Returns the markers of the visible faults. */
export function layOutFaultMarkers(canvas: TimelineCanvas): FaultMarker[] {
  const { allFaults: faults, lanes, axis, options } = canvas;
  const barriers = lanes.barriers.map(({ fault: index, at: across }) => ({
    index,
    from: Math.max(at(faults, index).from, axis.from),
    across,
    lane: undefined,
  }));
  const nodeMarkers = faults.flatMap((fault, index) => {
    const lane =
      fault.nodes.length === 1 && fault.side.length === 0 ? lanes.nodes.get(at(fault.nodes, 0)) : undefined;
    // If the violation requires a fault that started before the visible range, pin its marker to the start of
    // the axis, because its effect, such as clock skew, may persist.
    const from = options.requiredFaults.get(index) === true ? Math.max(fault.from, axis.from) : fault.from;
    return lane === undefined || !axis.overlaps(from, from)
      ? []
      : [{ index, from, across: lane.start + lane.size / 2, lane }];
  });
  return [...barriers, ...nodeMarkers];
}

/**
 * Draws the marker at the start of a fault. It is hollow if the violation does not require the fault, and a
 * triangle if the fault started before the visible range. An `index` past the end of `view.faults` refers to a
 * disabled fault, which is drawn as an outline.
 */
export function drawFaultMarker(canvas: TimelineCanvas, index: number, cx: number, cy: number): SVGElement {
  const { view, axis, vertical } = canvas;
  const { requiredFaults, disabledFaults = [], canMoveFault } = canvas.options;
  const hitArea = svgEl("circle", { cx, cy, r: 13, class: "grip" });
  const disabled = disabledFaults[index - view.faults.length];
  if (disabled !== undefined) {
    const label = `${disabled.fault.label}: disabled. Click to enable it`;
    return svgEl(
      "g",
      { class: "off", "data-back": disabled.path, tabindex: 0, role: "button", "aria-label": label },
      hitArea,
      svgEl("circle", { cx, cy, r: 5, class: "ghost" }),
      svgEl("title", {}, label),
    );
  }
  const { from, label } = at(view.faults, index);
  const required = requiredFaults.get(index);
  const attributes = { class: required === false ? "dot idle" : "dot" };
  const triangle = vertical ? `M${cx - 6} ${cy + 5}l6 -10l6 10z` : `M${cx + 5} ${cy - 6}l-10 6l10 6z`;
  const shape =
    from < axis.from
      ? svgEl("path", { d: triangle, ...attributes })
      : svgEl("circle", { cx, cy, r: 5, ...attributes });
  if (!canMoveFault(index, "begin")) return svgEl("g", {}, shape, svgEl("title", {}, label));
  const name = `${label}${required === undefined ? "" : required ? ": required for the violation" : ": not required for the violation"}`;
  return svgEl(
    "g",
    {
      class: "fault",
      "data-fault": index,
      tabindex: 0,
      role: "slider",
      "aria-label": `${name}. Press Enter to disable it, or the arrow keys to move it`,
      "aria-valuetext": formatTime(view, from),
      "aria-valuenow": from,
    },
    hitArea,
    shape,
    svgEl("title", {}, `${name}. Drag to move it, or click to disable it`),
  );
}

/** Returns a label such as `n1 is isolated · part of the cause` or `n1 crashes · not the cause`. */
export function faultLabel(view: View, fault: number, required: Map<number, boolean>): string {
  const { label } = at(view.faults, fault);
  const isRequired = required.get(fault);
  return isRequired === undefined
    ? label
    : `${label} · ${isRequired ? "part of the cause" : "not the cause"}`;
}

/** Says which faults the timeline lacks, or returns an empty string. */
export function describeMissingFaults({ lanes, hiddenFaults }: Timeline): string {
  if (lanes.omittedFaults > 0)
    return `Faults not drawn: ${lanes.omittedFaults + hiddenFaults.size}. Zoom in to see more.`;
  return hiddenFaults.size > 0 ? "Only the faults that the cause cites are drawn." : "";
}

/**
 * Lists the visible faults and their times below a vertical timeline, which has no space for their labels.
 */
export function renderFaultList(
  view: View,
  { axis, lanes, vertical, hiddenFaults }: Timeline,
  { requiredFaults: required, canMoveFault }: TimelineOptions,
): HTMLElement[] {
  const isDrawn = (from: number, index: number): boolean =>
    axis.overlaps(from, from) ||
    (from < axis.from && required.get(index) === true) ||
    lanes.barriers.some(({ fault }) => fault === index);
  const visible = vertical
    ? view.faults.flatMap(({ from }, index) =>
        isDrawn(from, index) && !hiddenFaults.has(index) ? [index] : [],
      )
    : [];
  if (visible.length === 0) return [];
  const renderItem = (index: number): HTMLElement => {
    // Use the same symbols as `drawFaultMarker`.
    const { from } = at(view.faults, index);
    const symbol = from < axis.from ? "▴" : required.get(index) === false ? "○" : "●";
    const startTime = htmlEl("span", {}, `${symbol} ${formatTime(view, from)}`);
    const label = faultLabel(view, index, required);
    return htmlEl(
      "li",
      {},
      startTime,
      canMoveFault(index, "begin") ? buttonEl({ "data-fault": index }, label) : label,
    );
  };
  return [htmlEl("ul", { class: "faults", "aria-label": "Faults" }, ...visible.map(renderItem))];
}
