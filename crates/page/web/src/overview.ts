// The overview of an entire run: its anomalies and calls, against its leaders and faults.

import { at, type Overview, type View } from "./data";
import { describeOperation } from "./describe";
import { htmlEl, svgEl, textWidth, truncate } from "./dom";
import { buttonEl, stepper, toolButton } from "./elements";
import { Axis, fileTime, formatTime } from "./time";
import { GUTTER, VERTICAL_BREAKPOINT } from "./timeline/constants";
import { barEnd, passesFilter } from "./timeline/rows";
import { mergeBars } from "./timeline/state-bars";
import type { Viewport } from "./timeline/types";

/** The height of the tallest bar, and the space above it for the violation markers, in pixels. */
const [BAR_HEIGHT, TOP] = [22, 12];
const BAND_HEIGHT = 17;
/** Beyond this many rows, overlapping bands share the last one and have no labels. */
const MAX_BAND_ROWS = 3;
/** The number of operations that are visible after jumping to a time. */
const JUMP_OPERATIONS = 20;

/** A leader's term or a fault. `labels` has its description, followed by shorter ones. */
interface Band {
  from: number;
  to: number | null;
  labels: string[];
}

/** Returns the operations with anomalous results that the filter lets through. */
export const filteredAnomalies = (view: View, viewport: Viewport): number[] =>
  (view.anomalies?.operations ?? []).filter((operation) => passesFilter(view, viewport, operation));

/** Renders the overview with the visible range. `jump` is called with the time that the user selects. */
export function renderOverview(
  view: View,
  viewport: Viewport,
  width: number,
  jump: (time: number) => void,
): Element[] {
  const left = width < VERTICAL_BREAKPOINT ? 48 : GUTTER;
  const axis = new Axis(0, view.end, left, width - left);
  const overview = view.overview ?? countCalls(view, viewport, axis);
  const summary = describeOutcomes(overview);
  const svg = svgEl("svg", { width, role: "img", "aria-label": `Calls over time. ${summary}` });
  let y = TOP + BAR_HEIGHT + 2;
  svg.append(
    svgEl("text", { y: y - 6 }, "calls"),
    ...histogram(overview, axis),
    ...markers(view, viewport, axis),
  );
  if (overview.gaps.length > 0) {
    const edges = [0, ...overview.gaps.flat(), view.end];
    for (let index = 0; index < edges.length; index += 2) {
      const shown = extent(axis, at(edges, index), at(edges, index + 1));
      svg.append(svgEl("rect", { ...shown, y, height: 4, class: "shown" }));
    }
    y += 6;
  }
  y = drawBands(svg, "leaders", leaderBands(view), axis, y);
  const faults = view.faults.map(({ from, to, label }) => ({
    from,
    to,
    labels: [label, label.replace(/^partition /, ""), label.replace(/^partition.*/, "partition")],
  }));
  y = drawBands(svg, "faults", faults, axis, y);
  const label = (time: number, anchor: string): SVGElement =>
    svgEl(
      "text",
      { x: axis.position(time), y: y + 14, "text-anchor": anchor },
      fileTime(view, time, 3) ?? formatTime(view, time),
    );
  svg.append(
    svgEl("rect", { ...extent(axis, viewport.from, viewport.to), y: TOP, height: y - TOP, class: "visible" }),
    label(0, "start"),
    label(view.end, "end"),
  );
  svg.setAttribute("height", String(y + 18));
  svg.addEventListener("click", (event) => jump(axis.time(event.clientX - svg.getBoundingClientRect().left)));
  const threads = view.threads ? ` Client n is thread n mod ${view.threads}.` : "";
  const counts = htmlEl("span", { class: "dim counts" }, summary, threads);
  return [
    htmlEl("p", { class: "totals small" }, counts, ...anomalyStepper(view, viewport)),
    svg,
    ...jumpButtons(view, jump),
  ];
}

function extent(axis: Axis, from: number, to: number): { x: number; width: number } {
  const x = axis.position(from);
  return { x, width: Math.max(axis.position(to) - x, 3) };
}

function leaderBands(view: View): Band[] {
  const bars = mergeBars(view.bars, (a, b) => a.leads === b.leads && a.term === b.term).filter(
    (bar) => bar.leads,
  );
  return bars
    .sort((a, b) => a.from - b.from)
    .map(({ from, to, node, term }) => {
      const { name } = at(view.nodes, node);
      return { from, to, labels: term ? [`${name}, ${term}`, name] : [name] };
    });
}

/** Draws bands, which must be in order of their starts, below `top`. Returns the bottom of their rows. */
function drawBands(svg: SVGElement, name: string, bands: Band[], axis: Axis, top: number): number {
  const ends: number[] = [];
  for (const { from, to, labels } of bands.filter((band) => band.from <= axis.to)) {
    const { x, width } = extent(axis, from, to ?? axis.to);
    const free = [...ends, -Infinity].findIndex((end) => end <= from);
    const row = Math.min(free, MAX_BAND_ROWS - 1);
    ends[row] = Math.max(ends[row] ?? 0, to ?? Infinity);
    const y = top + row * BAND_HEIGHT;
    const title = svgEl("title", {}, at(labels, 0));
    svg.append(svgEl("rect", { x, y, width, height: BAND_HEIGHT - 1, class: `band-${name}` }, title));
    const text =
      labels.find((label) => textWidth(label, 12) <= width - 4) ?? truncate(at(labels, 0), width - 4, 12);
    if (row === free && text !== "") svg.append(svgEl("text", { x: x + 2, y: y + 12, class: "band" }, text));
  }
  if (ends.length > 0) svg.append(svgEl("text", { y: top + 12 }, name));
  return top + ends.length * BAND_HEIGHT;
}

/** Returns a marker for each anomalous result and other failure. Of very many, it keeps one per pixel. */
function markers(view: View, viewport: Viewport, axis: Axis): SVGElement[] {
  const all = filteredAnomalies(view, viewport);
  const byPixel = new Map(
    all.map((operation) => [Math.round(axis.position(barEnd(view, operation))), operation]),
  );
  const anomalies = (all.length > axis.length ? [...byPixel.values()] : all).map((operation) => ({
    at: barEnd(view, operation),
    text: describeOperation(view, operation),
  }));
  const last = view.verdict === "not-linearizable" && !view.anomalies?.total ? view.numbered.slice(-1) : [];
  const others =
    view.failure === undefined
      ? last.map((index) => ({ at: barEnd(view, index), text: "The counterexample" }))
      : [view.failure];
  return [...anomalies, ...others].map(({ at: time, text }) =>
    svgEl(
      "path",
      { d: `M${axis.position(time).toFixed(1)} ${TOP - 1}l-4 -9h8z`, class: "violation" },
      svgEl("title", {}, text),
    ),
  );
}

function anomalyStepper(view: View, viewport: Viewport): HTMLElement[] {
  const anomalies = filteredAnomalies(view, viewport);
  if (view.anomalies === undefined || anomalies.length === 0) return [];
  const total = view.objects?.find(({ key }) => key === viewport.key)?.anomalies ?? view.anomalies.total;
  const position = anomalies.indexOf(viewport.operation ?? -1) + 1;
  const words = [
    position > 0 && total === anomalies.length ? `${position} of ` : "",
    view.anomalies.complete ? "" : "at least ",
    `${total.toLocaleString("en")} anomalous result${total === 1 ? "" : "s"}`,
    total > anomalies.length ? `, ${anomalies.length.toLocaleString("en")} marked` : "",
  ];
  return [
    stepper(
      toolButton("◂", "Previous anomaly (Shift+N)", "previous-anomaly"),
      htmlEl("b", { class: "got anomalies" }, words.join("")),
      toolButton("▸", "Next anomaly (n)", "next-anomaly"),
    ),
  ];
}

/** Returns buttons that go to the windows of a history whose operations are not all in the report. */
function jumpButtons({ overview, end }: View, jump: (time: number) => void): HTMLElement[] {
  if (overview === undefined) return [];
  const targets = [{ at: 0, text: "the start" }, ...overview.violations, { at: end, text: "the end" }];
  const buttons = targets.map(({ at: time, text }, index) => {
    const button = buttonEl({ "data-jump": index }, text);
    button.addEventListener("click", () => jump(time));
    return button;
  });
  return [htmlEl("p", { class: "jumps small" }, htmlEl("span", { class: "dim" }, "Go to"), ...buttons)];
}

/** Summarizes a history whose operations are all in the report. */
function countCalls(view: View, viewport: Viewport, axis: Axis): Overview {
  const { call, outcome } = view.operations;
  const width = Math.ceil((view.end * 6) / axis.length);
  const bins = new Map<number, Overview["bins"][number]>();
  const counted = [...call.keys()].filter((index) => passesFilter(view, viewport, index));
  for (const index of counted) {
    const from = Math.floor(at(call, index) / width) * width;
    const bin = bins.get(from) ?? [from, 0, 0, 0];
    bin[outcome[index] === "o" ? 1 : outcome[index] === "f" ? 2 : 3]++;
    bins.set(from, bin);
  }
  return { operations: counted.length, bins: [...bins.values()], width, gaps: [], violations: [] };
}

/** Returns a sentence such as `1,000 operations: 900 succeeded, 100 failed.` */
function describeOutcomes({ bins, operations }: Overview): string {
  const parts = ["succeeded", "failed", "with an unknown outcome"].flatMap((outcome, index) => {
    const count = bins.reduce((sum, bin) => sum + at(bin, index + 1), 0);
    return count === 0 ? [] : [`${count.toLocaleString("en")} ${outcome}`];
  });
  return `${operations.toLocaleString("en")} operation${operations === 1 ? "" : "s"}: ${parts.join(", ")}.`;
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
export function rangeNear(view: View, viewport: Viewport, time: number): [number, number] {
  const gaps = view.overview?.gaps ?? [];
  const { call, end } = view.operations;
  const isInGap = (instant: number): boolean => gaps.some(([from, to]) => from <= instant && instant <= to);
  const distance = (index: number): number => Math.abs(at(call, index) - time);
  const candidates = [...call.keys()].filter(
    (index) => passesFilter(view, viewport, index) && !isInGap(at(call, index)),
  );
  const [nearest = 0] = candidates.sort((a, b) => distance(a) - distance(b));
  const sharesWindow = (index: number): boolean =>
    gaps.every(([from]) => at(call, index) < from === at(call, nearest) < from);
  const shown = [nearest, ...candidates.filter(sharesWindow).slice(0, JUMP_OPERATIONS)];
  const from = Math.min(...shown.map((index) => at(call, index)));
  const to = Math.max(...shown.map((index) => at(call, index)), end[nearest] ?? 0);
  return [from, Math.max(to, from + 1)];
}
