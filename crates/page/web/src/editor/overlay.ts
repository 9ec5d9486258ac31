// Shows the effect of edits: outlines and values from the original run, and verdict strips, which show the
// verdict for each time to which an operation or fault could be moved.

import { at, labelOf, type View } from "../data";
import { verdictIntervals, type VerdictStrip } from "./session";
import { MIN_LABELLED_WIDTH } from "../timeline/constants";
import type { Timeline } from "../timeline/types";
import { svgEl, textWidth, type Box } from "../dom";
import { orient, type Lane } from "../timeline/lanes";
import { formatTime } from "../time";

/** Maps each operation of an edited run to its original, matching by client, verb, key and occurrence. */
export function matchOperations(view: View, original: View): Map<number, number> {
  const indexBySignature = (source: View): Map<string, number> => {
    const counts = new Map<string, number>();
    const indices = new Map<string, number>();
    source.operations.client.forEach((client, index) => {
      const name = `${source.clients[client] ?? client} ${labelOf(source, index).verb} ${at(source.keys, at(source.operations.key, index))}`;
      const occurrence = counts.get(name) ?? 0;
      counts.set(name, occurrence + 1);
      indices.set(`${name} ${occurrence}`, index);
    });
    return indices;
  };
  const old = indexBySignature(original);
  return new Map(
    [...indexBySignature(view)].flatMap(([name, index]) =>
      old.has(name) ? [[index, old.get(name) ?? 0] as [number, number]] : [],
    ),
  );
}

/** Returns the original value of each operation whose value the edits changed. */
export function changedValues(view: View, original: View): Map<number, string> {
  const changed = new Map<number, string>();
  for (const [index, old] of matchOperations(view, original)) {
    const { value } = labelOf(original, old);
    if (value !== labelOf(view, index).value) changed.set(index, value);
  }
  return changed;
}

function ghostBox({ axis, vertical }: Timeline, from: number, to: number, lane: Lane): Box {
  const [a, b] = [axis.position(from), axis.position(to)];
  return vertical
    ? { x: lane.start, y: a, width: lane.size, height: Math.max(b - a, 6) }
    : { x: a, y: lane.start, width: Math.max(b - a, MIN_LABELLED_WIDTH), height: lane.size };
}

/** Draws outlines at the original positions of the operations and faults that have moved. */
export function drawGhosts(timeline: Timeline, view: View, original: View): void {
  const { lanes, axis, vertical } = timeline;
  const layer = svgEl("g", { class: "ghosts" });
  for (const [index, old] of matchOperations(view, original)) {
    const lane = lanes.clients.get(at(view.operations.client, index));
    const [newCall, oldCall] = [at(view.operations.call, index), at(original.operations.call, old)];
    if (
      lane === undefined ||
      !axis.overlaps(oldCall, oldCall) ||
      Math.abs(axis.position(newCall) - axis.position(oldCall)) < 4
    )
      continue;
    const box = ghostBox(timeline, oldCall, original.operations.end[old] ?? oldCall, lane);
    layer.append(svgEl("rect", { ...box, rx: 4, class: "ghost" }));
  }
  for (const { label, nodes, from } of original.faults) {
    const index = view.faults.findIndex(
      (other) => other.label === label && other.nodes.join() === nodes.join(),
    );
    if (index < 0 || at(view.faults, index).from === from || !axis.overlaps(from, from)) continue;
    // A fault that affects only clients has no nodes.
    const lane = nodes[0] === undefined ? undefined : lanes.nodes.get(nodes[0]);
    const across =
      lanes.barriers.find(({ fault }) => fault === index)?.at ??
      (lane === undefined ? 0 : lane.start + lane.size / 2);
    const [cx, cy] = orient(vertical, axis.position(from), across);
    layer.append(svgEl("circle", { cx, cy, r: 5, class: "ghost" }));
  }
  timeline.svg.append(layer);
}

/**
 * Draws the dragged item's verdict strip: thick where dropping it would cause a violation, and thin
 * elsewhere.
 */
export function drawVerdictStrip(timeline: Timeline, lane: Lane, view: View, strip: VerdictStrip): void {
  const { axis, vertical, svg } = timeline;
  const middle = lane.start + lane.size / 2;
  const layer = svgEl("g", { class: "strip" });
  for (const { from, to, fails, description } of verdictIntervals(strip)) {
    const [a, b] = [axis.position(from), axis.position(to)];
    const line = vertical
      ? { x1: middle, y1: a, x2: middle, y2: b }
      : { x1: a, y1: middle, x2: b, y2: middle };
    layer.append(svgEl("line", { ...line, class: fails ? "fails" : "works" }));
    if (!fails || vertical) continue;
    const text = `✗ ${formatTime(view, from).replace(/ ms$/, "")} to ${formatTime(view, to)}: ${description}`;
    const x = Math.max(0, Math.min(a, axis.start + axis.length - textWidth(text)));
    if (b - a > 24) layer.append(svgEl("text", { x, y: lane.start - 25, class: "got" }, text));
  }
  svg.querySelector(".pale")?.before(layer);
}

/** Renders a small verdict strip for use in text, with a mark at the item's current time. */
export function renderInlineStrip(strip: VerdictStrip): SVGSVGElement {
  const width = 150;
  const [from, to] = [strip.samples[0]?.time ?? 0, strip.samples.at(-1)?.time ?? 1];
  const toX = (time: number): number => ((time - from) / Math.max(to - from, 1)) * width;
  const svg = svgEl("svg", {
    width,
    height: 14,
    viewBox: `0 0 ${width} 14`,
    class: "small-strip",
    "aria-hidden": "true",
  });
  for (const { from: start, to: end, fails } of verdictIntervals(strip))
    svg.append(
      svgEl("line", { x1: toX(start), y1: 7, x2: toX(end), y2: 7, class: fails ? "fails" : "works" }),
    );
  svg.append(svgEl("rect", { x: toX(strip.handle.time) - 2, y: 1, width: 4, height: 12, class: "here" }));
  return svg;
}
