// The ticks, time labels and break marks of the timeline's axis.

import type { TimelineCanvas } from "./canvas";
import { centredText, LabelPlacer, svgEl, textWidth } from "../dom";
import { fileTime, timedEvent, formatDuration, formatTime, roundToUnit, SECONDS_THRESHOLD } from "../time";

/** The right edge of the time labels in a vertical timeline. */
const VERTICAL_LABEL_X = 24;
/** A wider label would leave the screen, so it is rotated. */
const MAX_SIDE_LABEL_WIDTH = 39;

/** Draws the ticks, labels and break marks of an axis. */
export function drawAxisLabels({ view, axis, vertical, width, lanes }: TimelineCanvas): SVGElement[] {
  // The y coordinate of a horizontal axis.
  const edge = vertical ? 0 : lanes.end + 4;
  const elements: SVGElement[] = [];
  const addSideLabel = (y: number, text: string): number =>
    elements.push(svgEl("text", { x: VERTICAL_LABEL_X, y, "text-anchor": "end", class: "dim s" }, text));
  const placer = new LabelPlacer({ x: 0, y: 0, width: width + 60, height: edge + 60 });
  const place = (text: string, x: number, y: number): boolean =>
    placer.place([{ x, y, width: textWidth(text), height: 16 }]) !== undefined;
  for (const gap of axis.breaks) {
    const along = (axis.position(gap.from) + axis.position(gap.to)) / 2;
    if (vertical) {
      addSideLabel(along + 4, "…");
      continue;
    }
    // Draw two slashes through the axis, with the omitted duration below them.
    elements.push(svgEl("path", { d: `M${along - 5} ${edge + 8}l4 -12m2 12l4 -12`, class: "tick" }));
    const omitted = formatDuration(gap.to - gap.from, 2);
    if (view.unit !== "ns") continue;
    const text = [`${omitted} omitted`, omitted].find((candidate) =>
      place(candidate, along - textWidth(candidate) / 2, edge + 27),
    );
    if (text !== undefined) elements.push(centredText(along, edge + 40, "dim", text));
  }
  const ticks = axis.ticks(vertical ? 56 : 90, view.unit !== "ns");
  const step = Math.min(
    axis.to - axis.from,
    ...ticks.slice(1).map((tick, index) => tick - (ticks[index] ?? 0)),
  );
  const unit = (tick: number | undefined): string => / \S+$/.exec(formatTime(view, tick ?? 0))?.[0] ?? "";
  const hasMixedUnits = ticks.some((tick) => unit(tick) !== unit(ticks.at(-1)));
  const digits = [3, 6].find(
    (count) => new Set(ticks.map((tick) => fileTime(view, tick, count))).size === ticks.length,
  );
  // An event that the report lacks has no time.
  const ownTime = (tick: number): string =>
    view.unit === "ns" || timedEvent(view, tick)?.[0] === tick ? (fileTime(view, tick, digits) ?? "") : "";
  if (vertical) {
    const inSeconds = axis.to >= SECONDS_THRESHOLD;
    if (view.unit === "ns") addSideLabel(34, inSeconds ? "s" : "ms");
    const column = new LabelPlacer({ x: 0, y: 40, width: 1, height: axis.start + axis.length - 32 });
    for (const gap of axis.breaks)
      column.reserve({ x: 0, y: axis.position((gap.from + gap.to) / 2) - 8, width: 1, height: 16 });
    for (const tick of ticks) {
      const number =
        view.unit === "ns"
          ? String(roundToUnit(tick, inSeconds ? 1e9 : 1e6, 2, step))
          : formatTime(view, tick).replace(/^event /, "");
      const text = [number, ownTime(tick)].filter(Boolean).join(" · ");
      const y = axis.position(tick);
      const isTurned = textWidth(text, 13) > MAX_SIDE_LABEL_WIDTH;
      const height = isTurned ? textWidth(text, 13) + 12 : 14;
      if (column.place([{ x: 0, y: y - height / 2, width: 1, height }]) === undefined) continue;
      if (!isTurned) addSideLabel(y + 5, text);
      else
        elements.push(
          svgEl("path", { d: `M${VERTICAL_LABEL_X} ${y}h-5`, class: "tick" }),
          svgEl(
            "text",
            { transform: `translate(5 ${y}) rotate(90)`, "text-anchor": "middle", class: "dim s" },
            text,
          ),
        );
    }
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
    if (place(text, x - labelWidth / 2, edge + 9)) elements.push(centredText(x, edge + 22, "dim", text));
    const own = ownTime(tick);
    const left = Math.min(along - textWidth(own) / 2, width - textWidth(own));
    if (own !== "" && place(own, left, edge + 27))
      elements.push(svgEl("text", { x: left, y: edge + 40, class: "file-time" }, own));
  });
  if (view.unit === "events" && placer.isFree({ x: 0, y: edge + 9, width: textWidth("event"), height: 16 }))
    elements.push(svgEl("text", { y: edge + 22, class: "dim" }, "event"));
  return elements;
}
