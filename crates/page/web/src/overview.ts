// The overview of a large history, for which the timeline shows only a few windows of operations.

import { at, type Overview, type View } from "./data";
import { htmlEl, svgEl } from "./dom";
import { Axis, formatTime } from "./time";
import type { Viewport } from "./timeline/types";

/** The height of the tallest bar, and the space above it for the violation markers, in pixels. */
const [BAR_HEIGHT, TOP] = [36, 14];
/** Half the number of operations that are visible after jumping to a time. */
const JUMP_OPERATIONS = 15;

/**
 * Renders a histogram of all calls, with the windows, the violations and the visible range. `jump` is called
 * with the time that the user selects.
 */
export function renderOverview(
  view: View,
  overview: Overview,
  viewport: Viewport,
  width: number,
  jump: (time: number) => void,
): Element[] {
  const axis = new Axis(0, view.end, 0, width);
  const bottom = TOP + BAR_HEIGHT;
  const band = (from: number, to: number, y: number, height: number, name: string): SVGElement => {
    const x = axis.position(from);
    return svgEl("rect", { x, y, width: Math.max(axis.position(to) - x, 3), height, class: name });
  };
  const edges = [0, ...overview.gaps.flat(), view.end];
  const windows = edges.flatMap((from, index) =>
    index % 2 === 0 ? [band(from, at(edges, index + 1), bottom + 2, 4, "shown")] : [],
  );
  const markers = overview.violations.map(({ at: time, text }) =>
    svgEl(
      "path",
      { d: `M${axis.position(time).toFixed(1)} ${TOP - 2}l-5 -9h10z`, class: "violation" },
      svgEl("title", {}, `${formatTime(view, time)}: ${text}`),
    ),
  );
  const label = (time: number, anchor: string): SVGElement =>
    svgEl(
      "text",
      { x: axis.position(time), y: bottom + 22, "text-anchor": anchor, class: "dim" },
      formatTime(view, time),
    );
  const summary = describeOutcomes(overview);
  const svg = svgEl(
    "svg",
    { width, height: bottom + 26, role: "img", "aria-label": `Calls over time. ${summary}` },
    ...histogram(overview, axis),
    ...windows,
    band(viewport.from, viewport.to, TOP, BAR_HEIGHT, "visible"),
    ...markers,
    label(0, "start"),
    label(view.end, "end"),
  );
  svg.addEventListener("click", (event) => jump(axis.time(event.clientX - svg.getBoundingClientRect().left)));
  const targets = [{ at: 0, text: "the start" }, ...overview.violations, { at: view.end, text: "the end" }];
  const buttons = targets.map(({ at: time, text }, index) => {
    const button = htmlEl("button", { type: "button", "data-jump": index }, text);
    button.addEventListener("click", () => jump(time));
    return button;
  });
  return [
    htmlEl("p", { class: "dim small" }, summary),
    svg,
    htmlEl("p", { class: "jumps small" }, htmlEl("span", { class: "dim" }, "Go to"), ...buttons),
  ];
}

/** Returns a sentence such as `Operations in the entire history: 900 succeeded, 100 failed.` */
function describeOutcomes({ bins }: Overview): string {
  const parts = ["succeeded", "failed", "have an unknown outcome"].flatMap((outcome, index) => {
    const count = bins.reduce((sum, bin) => sum + at(bin, index + 1), 0);
    return count === 0 ? [] : [`${count.toLocaleString("en")} ${outcome}`];
  });
  return `Operations in the entire history: ${parts.join(", ")}.`;
}

/** Returns the bars of all calls, and in front of them the bars of those that did not succeed. */
function histogram({ bins, width }: Overview, axis: Axis): SVGElement[] {
  const tallest = Math.max(...bins.map(([, ok, failed, unknown]) => ok + failed + unknown));
  const bar = (from: number, count: number): string => {
    if (count === 0) return "";
    const [x, height] = [axis.position(from), Math.max((count / tallest) * BAR_HEIGHT, 1)];
    const size = Math.max(axis.position(from + width) - x - 1, 1);
    return `M${x} ${TOP + BAR_HEIGHT}v${-height}h${size}v${height}z`;
  };
  const all = bins.map(([from, ok, failed, unknown]) => bar(from, ok + failed + unknown));
  const unsuccessful = bins.map(([from, , failed, unknown]) => bar(from, failed + unknown));
  return [
    svgEl("path", { d: all.join(""), class: "density" }),
    svgEl("path", { d: unsuccessful.join(""), class: "unsuccessful" }),
  ];
}

/**
 * Returns a time range that covers the calls nearest to `time` and does not extend to another window's calls.
 */
export function rangeNear(view: View, { gaps }: Overview, time: number): [number, number] {
  const { call, end } = view.operations;
  const isInGap = (instant: number): boolean => gaps.some(([from, to]) => from <= instant && instant <= to);
  const distance = (index: number): number => Math.abs(at(call, index) - time);
  const candidates = [...call.keys()].filter((index) => !isInGap(at(call, index)));
  const [nearest = 0] = candidates.sort((a, b) => distance(a) - distance(b));
  const sharesWindow = (index: number): boolean =>
    gaps.every(([from]) => at(call, index) < from === at(call, nearest) < from);
  const shown = [nearest, ...candidates.filter(sharesWindow).slice(0, 2 * JUMP_OPERATIONS)];
  const from = Math.min(...shown.map((index) => at(call, index)));
  const to = Math.max(...shown.map((index) => at(call, index)), end[nearest] ?? 0);
  return [from, Math.max(to, from + 1)];
}
