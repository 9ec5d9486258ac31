// Message arrows on the timeline: one straight line from sender to receiver.

import { at, type Tone, type View } from "../data";
import { orient, type Lane, type Lanes } from "./lanes";
import { svgEl, type Box } from "../dom";
import { formatTime, type Axis } from "../time";

type Point = [number, number];

/**
 * The line of one message, or of several undelivered messages that are sent together and stop at the same
 * point.
 */
export interface MessageLine {
  messages: number[];
  /** From the sender to the receiver, or to the point at which the message stops. */
  line: [Point, Point];
  tone: Tone;
  /** `in-flight` means that the message has not arrived by the end of the visible range. */
  status: "delivered" | "lost" | "in-flight";
}

/** The parts of the timeline layout that message lines depend on. */
export interface MessageContext {
  view: View;
  axis: Axis;
  lanes: Lanes;
  vertical: boolean;
  /** The boxes of the operations that may be drawn longer than their duration. */
  boxes: Map<number, Box>;
}

/**
 * The gap in pixels between the end of an undelivered message and the barrier or receiver, in a horizontal and
 * a vertical timeline respectively.
 */
const [STOP_GAP, STOP_GAP_VERTICAL] = [13, 9];
/** The maximum drawn length of a message that is still in flight, in pixels. */
const IN_FLIGHT_STUB_LENGTH = 14;

const laneOf = ({ lanes }: MessageContext, endpoint: number): Lane | undefined =>
  endpoint >= 0 ? lanes.clients.get(endpoint) : lanes.nodes.get(-1 - endpoint);

/** Returns the lines for the given message indices. */
export function layOutMessageLines(context: MessageContext, messages: number[]): MessageLine[] {
  const lines: MessageLine[] = [];
  const undelivered = new Map<string, MessageLine>();
  for (const index of messages) {
    const messageLine = layOutMessage(context, index);
    if (messageLine === undefined) continue;
    const { line, status } = messageLine;
    const key = `${status} ${at(context.view.messages.from, index)} ${at(context.view.messages.sent, index)} ${Math.round(line[1][context.vertical ? 0 : 1])}`;
    const existing = status === "delivered" ? undefined : undelivered.get(key);
    if (existing !== undefined) {
      existing.messages.push(index);
      if (existing.tone === "") existing.tone = messageLine.tone;
      continue;
    }
    undelivered.set(key, messageLine);
    lines.push(messageLine);
  }
  return lines;
}

function layOutMessage(context: MessageContext, index: number): MessageLine | undefined {
  const { view, axis, vertical } = context;
  const { messages } = view;
  const [sender, receiver] = [at(messages.from, index), at(messages.to, index)];
  const [from, to] = [laneOf(context, sender), laneOf(context, receiver)];
  if (from === undefined || to === undefined || from === to) return undefined;
  const forward = from.start < to.start;
  const [near, far] = forward ? [from.start + from.size, to.start] : [from.start, to.start + to.size];
  const [sent, arrived, isLost] = [
    at(messages.sent, index),
    messages.arrived[index] ?? Infinity,
    at(messages.lost, index),
  ];
  const [start, finish] = [
    endpointPosition(context, sender, sent),
    endpointPosition(context, receiver, arrived),
  ];
  const makeLine = (a: Point, b: Point, status: MessageLine["status"]): MessageLine => ({
    messages: [index],
    line: [orient(vertical, ...a), orient(vertical, ...b)],
    tone: messages.tone[index] ?? "",
    status,
  });
  if (!isLost && (arrived <= axis.to || sent < axis.from)) {
    if (arrived === Infinity) return undefined;
    // Clip a message that was sent before the visible range, and may also arrive after it.
    const across = (time: number): number => near + ((far - near) * (time - sent)) / (arrived - sent);
    return makeLine(
      [start, sent < axis.from ? across(axis.from) : near],
      [finish, arrived > axis.to ? across(axis.to) : far],
      arrived > axis.to ? "in-flight" : "delivered",
    );
  }
  const length = Math.abs(far - near);
  const barriers = barriersBetween(context, isLost ? arrived : sent, near, far);
  const reach = Math.max(
    Math.min(length, ...barriers.map(({ middle }) => Math.abs(middle - near))) -
      (vertical ? STOP_GAP_VERTICAL : STOP_GAP),
    7,
  );
  const drawnLength = isLost ? reach : Math.min(reach, IN_FLIGHT_STUB_LENGTH);
  // A lost message keeps the slope that it would have if delivered, and an in-flight one leans towards the end of
  // the axis. Either slants by at most 45 degrees, so that the line leaves its lane.
  const slant = Math.min(
    isLost ? ((finish - start) * drawnLength) / Math.max(length, 1) : finish - start,
    drawnLength,
  );
  // A message must not appear to be dropped before the barrier starts.
  const barrierStart =
    isLost && barriers.length > 0 ? Math.min(...barriers.map(({ from }) => axis.position(from))) : -Infinity;
  return makeLine(
    [start, near],
    [Math.max(start + slant, barrierStart), near + (forward ? drawnLength : -drawnLength)],
    isLost ? "lost" : "in-flight",
  );
}

/**
 * Returns the position of a send or receive along the time axis. Short operations are drawn longer than their
 * duration, so times within them are scaled to their boxes.
 */
function endpointPosition(
  { view, axis, boxes, vertical }: MessageContext,
  endpoint: number,
  time: number,
): number {
  const position = axis.position(time);
  if (endpoint < 0) return position;
  const { client, call, end } = view.operations;
  for (const [index, box] of boxes) {
    const [from, to] = [at(call, index), end[index] ?? Infinity];
    if (at(client, index) !== endpoint || time < from || time > to) continue;
    const [start, size] = vertical ? [box.y, box.height] : [box.x, box.width];
    return size > axis.position(to) - axis.position(from) + 1
      ? start + (size * (time - from)) / Math.max(to - from, 1)
      : position;
  }
  return position;
}

/** Returns the barriers that are active between two lanes at `time`. */
function barriersBetween(
  { view, lanes }: MessageContext,
  time: number,
  near: number,
  far: number,
): { middle: number; from: number }[] {
  return lanes.barriers.flatMap(({ fault, at: middle }) => {
    const { from, to } = view.faults[fault] ?? { from: Infinity, to: null };
    return from <= time && time < (to ?? Infinity) && (middle - near) * (middle - far) < 0
      ? [{ middle, from }]
      : [];
  });
}

/** Draws a message line that ends in an arrowhead if delivered, a cross if dropped, or dots if in flight. */
export function drawMessageLine(
  { messages, line: [[x1, y1], [x, y]], tone, status }: MessageLine,
  view: View,
  vertical: boolean,
): SVGElement[] {
  const first = at(messages, 0);
  const className = `msg ${tone} ${["faint", "", "secondary"][at(view.messages.matters, first)] ?? ""}`;
  const title = svgEl(
    "title",
    {},
    messages.map((index) => view.texts[at(view.messages.label, index)] ?? "").join("; "),
  );
  const formatPoint = (x: number, y: number): string => `${Number(x.toFixed(1))} ${Number(y.toFixed(1))}`;
  const path = svgEl(
    "path",
    {
      d: `M${formatPoint(x1, y1)}L${formatPoint(x, y)}`,
      class: className,
      "data-message": first,
      "marker-end": status === "delivered" ? `url(#${tone === "" ? "plain" : tone})` : undefined,
    },
    title,
  );
  if (status === "delivered") return [path];
  if (status === "lost")
    return [path, svgEl("path", { d: `M${x - 4.5} ${y - 4.5}l9 9m0 -9l-9 9`, class: `cross ${tone}` })];
  const length = Math.max(Math.hypot(x - x1, y - y1), 1);
  const [dx, dy] = [(x - x1) / length, (y - y1) / length];
  const dottedLength = vertical ? 6 : 11;
  return [
    path,
    svgEl("path", {
      d: `M${formatPoint(x + 4 * dx, y + 4 * dy)}L${formatPoint(x + (4 + dottedLength) * dx, y + (4 + dottedLength) * dy)}`,
      class: `${className} onward`,
    }),
  ];
}

/** Describes when in-flight messages will arrive. */
export function describeArrival(view: View, messages: number[]): string {
  const times = new Set(messages.map((index) => view.messages.arrived[index] ?? Infinity));
  const first = Math.min(...times);
  if (first === Infinity) return "in flight";
  const receivers = new Set(messages.map((index) => at(view.messages.to, index)));
  const [receiver = 0] = receivers;
  const verb =
    receivers.size === 1 && receiver < 0 ? `reaches ${at(view.nodes, -1 - receiver).name}` : "arrives";
  return times.size === 1
    ? `${verb} at ${formatTime(view, first)}`
    : `first arrives at ${formatTime(view, first)}`;
}

/** Returns whether a line segment intersects a box. */
export function segmentIntersectsBox(
  [[x1, y1], [x2, y2]]: [Point, Point],
  { x, y, width, height }: Box,
): boolean {
  // Clip the segment's parameter range against each axis in turn (Liang–Barsky).
  let [from, to] = [0, 1];
  for (const [start, delta, low, high] of [
    [x1, x2 - x1, x, x + width],
    [y1, y2 - y1, y, y + height],
  ] as const) {
    if (delta === 0) {
      if (start < low || start > high) return false;
      continue;
    }
    const [a, b] = [(low - start) / delta, (high - start) / delta];
    [from, to] = [Math.max(from, Math.min(a, b)), Math.min(to, Math.max(a, b))];
  }
  return from <= to;
}
