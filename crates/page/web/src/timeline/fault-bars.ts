// Draws the timeline's faults: their durations, markers and labels.

import { at } from "../data";
import { faultLabel, drawFaultMarker, type FaultMarker } from "./faults";
import { svgEl, textWidth, type Box } from "../dom";
import { formatTime } from "../time";
import { GUTTER, MAX_AVOIDED_ARROWS } from "./constants";
import { type TimelineCanvas } from "./canvas";

/** Keeps labels away from barriers, fault markers and the ends of undelivered messages. */
export function reserveMarkerSpace(canvas: TimelineCanvas): void {
  if (canvas.vertical) return;
  const reserve = (x: number, y: number, size: number): void =>
    canvas.placer.reserve({ x: x - size, y: y - size, width: 2 * size, height: 2 * size });
  for (const marker of canvas.faultMarkers) {
    reserve(canvas.axis.position(marker.from), marker.across, 5);
    if (marker.lane === undefined) canvas.placer.reserve(barrierBox(canvas, marker));
  }
  if (canvas.messageLines.length <= MAX_AVOIDED_ARROWS)
    for (const { status, line } of canvas.messageLines) if (status !== "delivered") reserve(...line[1], 5);
}

export function drawFaults(canvas: TimelineCanvas): void {
  for (const marker of canvas.faultMarkers) {
    const { index, from, across, lane } = marker;
    const fault = at(canvas.allFaults, index);
    const [cx, cy] = canvas.point(from, across);
    const isDisabled = index >= canvas.view.faults.length;
    const barrier = barrierBox(canvas, marker);
    if (lane === undefined && !isDisabled) drawBarrier(canvas, index, barrier, across);
    canvas.foreground.append(drawFaultMarker(canvas, index, cx, cy));
    if (canvas.vertical) continue;
    const name = isDisabled
      ? `${fault.label}: disabled`
      : `${fault.from < canvas.axis.from ? `${formatTime(canvas.view, fault.from)}: ` : ""}${faultLabel(canvas.view, index, canvas.options.requiredFaults)}`;
    const labelWidth = Math.min(textWidth(name), 400);
    // Among many faults, a label that has moved away from its marker would seem to belong to another.
    const offsets = Array.from({ length: canvas.isSmall ? 12 : 2 }, (_, step) => 24 * step);
    if (lane !== undefined) {
      canvas.placeLabel(
        name,
        "",
        [
          { x: cx + 14, y: cy - 9 },
          ...[cx + 4, cx - 5 - labelWidth, ...offsets.slice(1, 7).map((step) => cx + 4 + step)].flatMap(
            (x) => [
              { x, y: lane.start - 18 },
              { x, y: lane.start + lane.size + 1 },
            ],
          ),
        ],
        canvas.width - cx - 14,
        (box) => canvas.overlapsStateBar(box, from),
        toggleAttributes(canvas, index),
      );
      continue;
    }
    // Prefer a position below the barrier, as close to its start as the messages allow.
    const positions = offsets
      .map((step) => cx - 5 + step)
      .filter((start, step) => step === 0 || start + labelWidth < barrier.x + barrier.width);
    const leftX = cx - 12 - labelWidth;
    canvas.placeLabel(
      name,
      "",
      [
        ...positions.map((x) => ({ x, y: cy + 8 })),
        ...(leftX > GUTTER ? [{ x: leftX, y: cy - 8 }] : []),
        ...positions.map((x) => ({ x, y: cy - 22 })),
        { x: barrier.x + barrier.width + 10, y: cy - 8 },
        { x: Math.min(cx, canvas.width - labelWidth - 1), y: cy + 8 },
      ],
      canvas.width,
      undefined,
      toggleAttributes(canvas, index),
    );
  }
}

/** Draws a fault's duration as a hatched line, with a stroke at its end. */
function drawBarrier(canvas: TimelineCanvas, index: number, box: Box, across: number): void {
  const { to, label } = at(canvas.view.faults, index);
  if (box.width > 0 && box.height > 0)
    canvas.lineLayer.append(svgEl("rect", { ...box, fill: "url(#hatch)" }));
  if (to === null || !canvas.axis.overlaps(to, to) || to <= canvas.axis.from) return;
  const [cx, cy] = canvas.point(to, across);
  const stroke = svgEl("path", {
    d: canvas.vertical ? `M${cx - 7} ${cy}h14` : `M${cx} ${cy - 7}v14`,
    class: "fault-end",
  });
  if (!canvas.options.canMoveFault(index, "end")) canvas.foreground.append(stroke);
  else
    canvas.foreground.append(
      svgEl(
        "g",
        {
          class: "edge",
          "data-end": index,
          tabindex: 0,
          role: "slider",
          "aria-label": `End of fault: ${label}`,
          "aria-valuetext": formatTime(canvas.view, to),
          "aria-valuenow": to,
        },
        svgEl("circle", { cx, cy, r: 13, class: "grip" }),
        stroke,
      ),
    );
}

/** Returns the attributes that make a fault's label toggle the fault, as its marker does. */
function toggleAttributes(canvas: TimelineCanvas, index: number): Record<string, string | number> {
  const disabled = canvas.options.disabledFaults?.[index - canvas.view.faults.length];
  if (disabled !== undefined) return { "data-back": disabled.path, class: "switch dim" };
  return canvas.options.canMoveFault(index, "begin") ? { "data-fault": index, class: "switch" } : {};
}

function barrierBox(canvas: TimelineCanvas, { index, from, across }: FaultMarker): Box {
  const to = at(canvas.allFaults, index).to ?? canvas.axis.to;
  return canvas.intervalBox(from, to, { start: across - 3, size: 6 });
}
