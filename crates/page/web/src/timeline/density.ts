// Aggregated shapes for operations that are too numerous to draw individually.

import { at } from "../data";
import type { Lane } from "./lanes";
import { barEnd } from "./rows";
import type { TimelineCanvas } from "./canvas";

/** Returns the SVG path of a histogram of the call times of `operations`. */
export function densityHistogram(canvas: TimelineCanvas, lane: Lane, operations: number[]): string {
  const { view, axis, vertical } = canvas;
  const bins = new Array<number>(Math.max(8, Math.round(axis.length / 6))).fill(0);
  for (const index of operations) {
    const call = at(view.operations.call, index);
    const bin = Math.floor(((axis.position(call) - axis.start) / axis.length) * bins.length);
    bins[Math.min(bin, bins.length - 1)] = (bins[Math.min(bin, bins.length - 1)] ?? 0) + 1;
  }
  const maxCount = Math.max(...bins, 1);
  const step = axis.length / bins.length;
  const path = bins.map((bin, index) => {
    const size = bin === 0 ? 0 : Math.max(2, (bin / maxCount) * lane.size);
    const along = axis.start + index * step;
    return vertical
      ? `M${lane.start} ${along}h${size}v${step - 1}h${-size}z`
      : `M${along} ${lane.start + lane.size}v${-size}h${step - 1}v${size}z`;
  });
  return path.join("");
}

/**
 * Returns one SVG path per client lane. Each path covers the intervals in which at least one of that client's
 * `operations` was in progress.
 */
export function busyIntervalPaths(
  { view, axis, lanes, vertical }: TimelineCanvas,
  operations: number[],
): string[] {
  const busy = new Map<Lane, Uint8Array>();
  const { call, client } = view.operations;
  const { start, length } = axis;
  for (const index of operations) {
    const lane = lanes.clients.get(at(client, index));
    if (lane === undefined) continue;
    const pixels = busy.get(lane) ?? new Uint8Array(Math.ceil(length) + 1);
    busy.set(lane, pixels);
    const from = Math.floor(axis.position(at(call, index)) - start);
    pixels.fill(1, from, Math.max(Math.ceil(axis.position(barEnd(view, index)) - start), from + 1));
  }
  return [...busy].map(([lane, pixels]) => {
    const path: string[] = [];
    for (let from = pixels.indexOf(1); from >= 0;) {
      const next = pixels.indexOf(0, from);
      const to = next < 0 ? pixels.length : next;
      const [along, across, size] = [start + from, lane.start, lane.size];
      path.push(
        vertical
          ? `M${across} ${along}h${size}v${to - from}h${-size}z`
          : `M${along} ${across}h${to - from}v${size}h${from - to}z`,
      );
      from = next < 0 ? -1 : pixels.indexOf(1, to);
    }
    return path.join("");
  });
}
