// Aggregated shapes for operations that are too numerous to draw individually.

import { at, type View } from "../data";
import type { Lane } from "./lanes";
import type { Axis } from "../time";

/**
 * Returns the SVG path of a histogram of the call times of the visible operations of `clients`, and their
 * count.
 */
export function densityHistogram(
  view: View,
  axis: Axis,
  lane: Lane,
  clients: Set<number>,
  vertical: boolean,
): { path: string; count: number } {
  const { operations } = view;
  const bins = new Array<number>(Math.max(8, Math.round(axis.length / 6))).fill(0);
  let count = 0;
  for (let index = 0; index < operations.call.length; index++) {
    const [call, end] = [at(operations.call, index), operations.end[index] ?? at(operations.call, index)];
    if (!clients.has(at(operations.client, index)) || !axis.overlaps(call, end)) continue;
    count++;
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
  return { path: path.join(""), count };
}

/**
 * Returns one SVG path per client lane. Each path covers the intervals in which at least one of that client's
 * `operations` was in progress.
 */
export function busyIntervalPaths(
  view: View,
  axis: Axis,
  lanes: Map<number, Lane>,
  operations: number[],
  vertical: boolean,
): string[] {
  const busy = new Map<Lane, Uint8Array>();
  const { call, end, client } = view.operations;
  const { start, length } = axis;
  for (const index of operations) {
    const lane = lanes.get(at(client, index));
    if (lane === undefined) continue;
    const pixels = busy.get(lane) ?? new Uint8Array(Math.ceil(length) + 1);
    busy.set(lane, pixels);
    const from = Math.floor(axis.position(at(call, index)) - start);
    pixels.fill(1, from, Math.max(Math.ceil(axis.position(end[index] ?? axis.to) - start), from + 1));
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
