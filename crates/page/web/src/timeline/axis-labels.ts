// The ticks, time labels and break marks of the timeline's axis.

import type { View } from "../data";
import { svgEl, LabelPlacer, textWidth } from "../dom";
import { formatDuration, formatTime, roundToUnit, SECONDS_THRESHOLD, type Axis } from "../time";

/** The right edge of the time labels in a vertical timeline. */
const VERTICAL_LABEL_X = 24;

/** Draws the ticks, labels and break marks of an axis. `edge` is the y coordinate of a horizontal axis. */
export function drawAxisLabels(
  view: View,
  axis: Axis,
  vertical: boolean,
  width: number,
  edge: number,
): SVGElement[] {
  const elements: SVGElement[] = [];
  const addSideLabel = (y: number, text: string): number =>
    elements.push(svgEl("text", { x: VERTICAL_LABEL_X, y, "text-anchor": "end", class: "dim s" }, text));
  const placer = new LabelPlacer({ x: 0, y: 0, width: width + 60, height: edge + 60 });
  for (const gap of axis.breaks) {
    const along = (axis.position(gap.from) + axis.position(gap.to)) / 2;
    if (vertical) {
      addSideLabel(along + 4, "…");
      continue;
    }
    // Draw two slashes through the axis, with the omitted duration below them.
    elements.push(svgEl("path", { d: `M${along - 5} ${edge + 8}l4 -12m2 12l4 -12`, class: "tick" }));
    const omitted = formatDuration(gap.to - gap.from, 2);
    const text = [`${omitted} omitted`, omitted].find(
      (candidate) =>
        placer.place([
          { x: along - textWidth(candidate) / 2, y: edge + 27, width: textWidth(candidate), height: 16 },
        ]) !== undefined,
    );
    if (view.unit === "ns" && text !== undefined)
      elements.push(svgEl("text", { x: along, y: edge + 40, "text-anchor": "middle", class: "dim" }, text));
  }
  const ticks = axis.ticks(vertical ? 56 : 90, view.unit !== "ns");
  const step = Math.min(
    axis.to - axis.from,
    ...ticks.slice(1).map((tick, index) => tick - (ticks[index] ?? 0)),
  );
  const unit = (tick: number | undefined): string => / \S+$/.exec(formatTime(view, tick ?? 0))?.[0] ?? "";
  const hasMixedUnits = ticks.some((tick) => unit(tick) !== unit(ticks.at(-1)));
  if (vertical) {
    const inSeconds = axis.to >= SECONDS_THRESHOLD;
    if (view.unit === "ns") addSideLabel(34, inSeconds ? "s" : "ms");
    for (const tick of ticks)
      addSideLabel(
        axis.position(tick) + 5,
        view.unit === "ns"
          ? String(roundToUnit(tick, inSeconds ? 1e9 : 1e6, 2, step))
          : formatTime(view, tick).replace(/^event /, ""),
      );
    return elements;
  }
  ticks.forEach((tick, index) => {
    const along = axis.position(tick);
    const fullText = formatTime(view, tick, step);
    const text =
      view.unit === "ns" && index < ticks.length - 1 && !hasMixedUnits
        ? fullText.replace(unit(tick), "")
        : fullText.replace(/^event /, "");
    const labelWidth = textWidth(text);
    const x = Math.min(along, width - labelWidth / 2);
    elements.push(svgEl("line", { x1: along, y1: edge, x2: along, y2: edge + 5, class: "tick" }));
    if (placer.place([{ x: x - labelWidth / 2, y: edge + 9, width: labelWidth, height: 16 }]) !== undefined)
      elements.push(svgEl("text", { x, y: edge + 22, "text-anchor": "middle", class: "dim" }, text));
  });
  return elements;
}
