// Draws the nodes' state on the timeline, and the marks for failures and log lines.

import type { StateBar } from "../data";
import { svgEl, truncate, textWidth, type Box } from "../dom";
import { drawColumnLabels } from "./column-labels";
import { type TimelineCanvas } from "./canvas";

/** Joins the successive bars of a node that are alike. A joined bar shows the node's status instead of a value. */
export function mergeBars(bars: StateBar[], areAlike: (a: StateBar, b: StateBar) => boolean): StateBar[] {
  const merged: StateBar[] = [];
  for (const bar of bars) {
    const last = merged.at(-1);
    if (last?.node === bar.node && areAlike(last, bar))
      merged[merged.length - 1] = { ...last, to: bar.to, value: "", note: "", role: bar.status ?? "" };
    else merged.push(bar);
  }
  return merged;
}

/** Returns the descriptions of a bar's role, from the longest to the shortest. */
function roleLabels({ kind, role, status = "", term = "" }: StateBar, isSmall: boolean): string[] {
  if (kind === "down") return [kind];
  if (isSmall) return [role].filter(Boolean);
  // `role` may be a timestamp, which says more.
  return (kind === "paused" || status.startsWith(role) ? [status, term, role] : [role]).filter(Boolean);
}

/** Labels a bar at the first place that no marker or other label has taken. */
function drawLabelWhereFree(canvas: TimelineCanvas, bar: StateBar, box: Box, classes: string): void {
  const [from, to] = canvas.span(box);
  const drawn = canvas.textBounds.length;
  for (
    let skip = canvas.vertical && bar.kind === "down" ? 6 : 0;
    from + skip < to && canvas.textBounds.length === drawn;
    skip += 24
  ) {
    const rest = canvas.vertical
      ? { ...box, y: from + skip, height: box.height - skip }
      : { ...box, x: from + skip, width: box.width - skip };
    drawStateLabel(canvas, bar, rest, classes);
  }
}

/** Marks the start of a candidacy, which is usually too short to see. */
function drawElection(canvas: TimelineCanvas, { x, y }: Box): void {
  const title = svgEl("title", {}, "starts an election");
  canvas.foreground.append(svgEl("path", { d: `M${x} ${y - 4}l4 4l-4 4l-4 -4z`, class: "election" }, title));
}

export function drawStateBars(canvas: TimelineCanvas): void {
  const areAlike = (a: StateBar, b: StateBar): boolean =>
    canvas.isFar &&
    a.status === b.status &&
    a.kind === b.kind &&
    a.leads === b.leads &&
    a.tone === "" &&
    b.tone === "";
  for (const bar of mergeBars(canvas.view.bars, areAlike)) {
    const lane = canvas.lanes.nodes.get(bar.node);
    const to = bar.to ?? canvas.axis.to;
    if (lane === undefined || !canvas.axis.overlaps(bar.from, to)) continue;
    const box = canvas.intervalBox(bar.from, to, lane);
    if (bar.kind === "down") {
      canvas.lineLayer.append(svgEl("rect", { ...box, class: "outage" }, svgEl("title", {}, "down")));
      drawLabelWhereFree(canvas, bar, box, "copy");
      continue;
    }
    if (!canvas.isSmall && bar.status === "candidate" && bar.from >= canvas.axis.from)
      drawElection(canvas, box);
    const classes = [bar.leads ? "lead" : "copy", bar.tone, bar.kind === "paused" ? "paused" : ""]
      .filter(Boolean)
      .join(" ");
    const size = { width: Math.max(box.width, 1), height: Math.max(box.height, 1) };
    canvas.background.append(
      svgEl("rect", { ...box, ...size, class: `held ${classes}`, "data-node": bar.node }),
    );
    drawLabelWhereFree(canvas, bar, box, classes);
  }
}

/** Draws a node's value on its state bar, followed by its role if there is space. */
function drawStateLabel(canvas: TimelineCanvas, bar: StateBar, box: Box, classes: string): void {
  const [from, to] = canvas.span(box);
  // The text must avoid the fault markers on this lane.
  const markerPositions = canvas.faultMarkers.flatMap((marker) =>
    marker.lane === canvas.lanes.nodes.get(bar.node) ? [canvas.axis.position(marker.from)] : [],
  );
  const textLimit = Math.min(
    to,
    ...markerPositions
      .filter((position) => position > from + 6 && position < to + 6)
      .map((position) => position - 4),
  );
  const roles = roleLabels(bar, canvas.isSmall);
  const claim = (bounds: Box): boolean => {
    if (!canvas.isClear(bounds)) return false;
    canvas.textBounds.push(bounds);
    return true;
  };
  if (canvas.vertical) {
    canvas.foreground.append(
      ...drawColumnLabels(bar, roles, { ...box, height: textLimit - from }, classes, claim),
    );
    return;
  }
  const start = box.x + (markerPositions.some((position) => Math.abs(position - from) <= 6) ? 13 : 8);
  const available = textLimit - 5 - start;
  const value = truncate(bar.value, available, 14, 500);
  const text = svgEl("text", { x: start, y: box.y + 19, class: `on ${classes}` });
  if (value !== "") text.append(svgEl("tspan", { class: "m" }, value));
  const remaining = available - textWidth(value, 14, 500) - (value === "" ? 0 : 5);
  // Separate a timestamp from the preceding value so that the two are not read as a single number.
  const withSeparator = (text: string): string => (value !== "" && /^[\d[]/.test(text) ? `· ${text}` : text);
  const role = [...roles.map((name) => [name, bar.note]), [bar.note], ...roles.map((name) => [name])]
    .map((parts) => withSeparator(parts.filter(Boolean).join(" · ")))
    .find((text) => text !== "" && textWidth(text) <= remaining);
  if (role !== undefined) text.append(svgEl("tspan", { dx: value === "" ? 0 : 5 }, role));
  if (text.childNodes.length === 0) return;
  const bounds = {
    x: start - 3,
    y: box.y + 4,
    width: textWidth(value, 14, 500) + (role === undefined ? 0 : textWidth(role) + 5) + 6,
    height: 20,
  };
  if (claim(bounds)) canvas.foreground.append(text);
}

/** Marks the time of an invariant violation on the nodes that it concerns, and a cluster's log lines on their hosts. */
export function drawMarkers(canvas: TimelineCanvas): void {
  const { failure, hosts, events } = canvas.view;
  const tick = (time: number, node: number, from: number, to: number): string => {
    const lane = canvas.lanes.nodes.get(node);
    if (lane === undefined || !canvas.axis.overlaps(time, time)) return "";
    const ends = [from, to].map((part) => canvas.point(time, lane.start + part * lane.size).map(Math.round));
    return `M${ends.join("L")}`;
  };
  const add = (ticks: string[], name: string): void => {
    const d = [...new Set(ticks)].join("");
    if (d !== "") canvas.background.append(svgEl("path", { d, class: name }));
  };
  if (hosts !== undefined) {
    const lines = events.flatMap(({ at, where, kind }) =>
      kind === "log" ? tick(at, -1 - (where ?? 0), 0.75, 1) : [],
    );
    add(lines, "log-marks");
    add(
      hosts.discarded.map(([time, node]) => tick(time, node, 0, 1)),
      "failure-marks",
    );
  }
  if (failure?.final === null)
    add(
      failure.nodes.map((node) => tick(failure.at, node, -0.2, 1.2)),
      "failure-marks",
    );
}
