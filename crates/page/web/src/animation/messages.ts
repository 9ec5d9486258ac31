// Animated messages and the partition barriers that stop them. A label is omitted if it has no free position.

import { dividingLine } from "./dividing-line";
import type { Fault } from "../data";
import { svgEl } from "../dom";
import { routePrefix, midpoint, routeMessage, type Layout, type CenteredBox, type Route } from "./layout";
import { drawArrowhead, drawLabel, measureLabel, drawPath, type Group } from "./shapes";
import { cutsLink, nodeIndex, type Message, type Run } from "./run";

/** A bar across one link, or across several links that one fault takes down. */
export interface Barrier {
  x: number;
  y: number;
  /** The unit vector along the bar. */
  dx: number;
  dy: number;
  halfLength: number;
}

/**
 * Returns a fault's barriers: a single one if it partitions up to three nodes or splits four nodes evenly,
 * and otherwise one per link. In the playground, a larger cluster has a dividing line if possible.
 */
export function layOutBarriers(fault: Fault, run: Run, layout: Layout): Barrier[] {
  const { nodes, narrow } = layout;
  const line =
    (run.isLive || (run.isScript && fault.side.length > 0)) && nodes.size > 3
      ? dividingLine(fault.side, layout)
      : undefined;
  if (line !== undefined) return line;
  const downLinks = (fault.cuts ?? []).filter(([a, b]) => nodes.has(a) && nodes.has(b));
  const links = downLinks.filter(([a, b]) => a < b || !cutsLink(fault, b, a));
  // In the playground, a barrier must extend beyond the link's button.
  const halfLength = (narrow ? 20 : 30) * (run.isLive ? 1.9 : 1);
  const linkBarrier = ([from, to]: [number, number]): Barrier => {
    const [a, b] = [nodes.get(from), nodes.get(to)] as [CenteredBox, CenteredBox];
    const [x, y] = midpoint(a, b);
    const length = Math.hypot(b.x - a.x, b.y - a.y) || 1;
    return { x, y, dx: -(b.y - a.y) / length, dy: (b.x - a.x) / length, halfLength };
  };
  const barriers = links.map(linkBarrier);
  const { side } = fault;
  const canMerge =
    side.length > 0 && (run.nodes.length < 4 || (!run.isLive && run.nodes.length === 4 && side.length === 2));
  if (!canMerge || barriers.length === 0) return barriers;
  const x = barriers.reduce((sum, barrier) => sum + barrier.x, 0) / barriers.length;
  const y = barriers.reduce((sum, barrier) => sum + barrier.y, 0) / barriers.length;
  const farthest = barriers.reduce((best, barrier) =>
    Math.hypot(barrier.x - x, barrier.y - y) > Math.hypot(best.x - x, best.y - y) ? barrier : best,
  );
  const reach = Math.hypot(farthest.x - x, farthest.y - y);
  if (reach < 1)
    return barriers.slice(0, 1).map((barrier) => ({ ...barrier, halfLength: narrow ? 90 : 190 }));
  return [
    {
      x,
      y,
      dx: (farthest.x - x) / reach,
      dy: (farthest.y - y) / reach,
      halfLength: reach + (narrow ? 40 : 120),
    },
  ];
}

/** Draws a barrier at `fraction` of its length, so that it can grow as the fault starts. */
export function drawBarrier({ x, y, dx, dy, halfLength }: Barrier, fraction: number, narrow: boolean): Group {
  const [extent, thickness] = [halfLength * fraction, narrow ? 10 : 14];
  const angle = (Math.atan2(dy, dx) * 180) / Math.PI;
  const box = { x: -extent, y: -thickness / 2, width: 2 * extent, height: thickness };
  return svgEl(
    "g",
    { class: "wall", transform: `translate(${x.toFixed(1)},${y.toFixed(1)}) rotate(${angle.toFixed(1)})` },
    svgEl("rect", { ...box, class: "ground" }),
    svgEl("rect", { ...box, fill: "url(#bars)" }),
  );
}

/** Returns the fraction of its route that a dropped message travels before it stops. */
function dropFraction(route: Route, barriers: Barrier[], thickness: number): number {
  const fractions = barriers.map((barrier) => {
    const signedDistance = (x: number, y: number): number =>
      (x - barrier.x) * -barrier.dy + (y - barrier.y) * barrier.dx;
    const [from, to] = [signedDistance(route.x1, route.y1), signedDistance(route.x2, route.y2)];
    return from * to < 0 ? (Math.abs(from) - thickness) / Math.abs(from - to) : 0.5;
  });
  return fractions.length === 0 ? 0.6 : Math.min(Math.max(Math.min(...fractions), 0.1), 0.9);
}

/** The final place of a label, and the point of its route to which a thin line ties it. */
export interface LabelPlace extends CenteredBox {
  anchor: [number, number];
}

/** A message and its SVG elements. */
export class AnimatedMessage {
  readonly group: Group;
  /** The label has its own group, so that it can be drawn above every route. */
  readonly labelGroup: Group;
  private readonly path = drawPath("", "route");
  private readonly tether = drawPath("", "tether");
  private readonly arrowhead: Group = svgEl("g");
  private readonly label: Group;

  constructor(
    readonly message: Message,
    readonly route: Route,
    /** The fraction of the route that the message travels. */
    readonly reach: number,
    /**
     * The time at which a later fault takes the link down, or `Infinity`. The message is hidden from then on,
     * so that it does not appear to cross the barrier.
     */
    private readonly hiddenFrom: number,
    size: number,
    tone: string,
  ) {
    this.label = drawLabel(message.text, size, message.lost, "");
    this.group = svgEl(
      "g",
      { class: `message ${tone}`, "data-message": message.index },
      this.path,
      this.tether,
      this.arrowhead,
    );
    this.labelGroup = svgEl("g", { class: `message ${tone}` }, this.label);
  }

  /** Returns the fraction of the route that the message has travelled by `time`. */
  progressAt(time: number): number {
    const { sent, ended, reached = ended } = this.message;
    if (time >= ended) return this.reach;
    // Start a quarter of the way along, clear of the sender. A message that never arrives stays halfway.
    return (
      this.reach * (reached === Infinity ? 0.5 : 0.25 + 0.65 * Math.min((time - sent) / (reached - sent), 1))
    );
  }

  pointAt(fraction: number): [number, number] {
    return routePrefix(this.route, fraction).at(-1) ?? [0, 0];
  }

  /**
   * Shows the message at `time`. The label moves to `place` once the message arrives or the step
   * ends.
   */
  seek(time: number, place: LabelPlace | undefined, stepEnded: boolean): void {
    const { sent, ended, lost } = this.message;
    const [isHidden, inFlight] = [time < sent || time >= this.hiddenFrom, time < ended];
    for (const group of [this.group, this.labelGroup]) {
      group.style.display = isHidden ? "none" : "";
      group.classList.toggle("in-flight", inFlight && !stepEnded);
      group.classList.toggle("pending", inFlight && stepEnded);
    }
    if (isHidden) return;
    const points = routePrefix(this.route, this.progressAt(time));
    const [x, y] = points.at(-1) ?? [0, 0];
    const [fromX, fromY] = points.at(-2) ?? [0, 0];
    this.path.setAttribute(
      "d",
      `M${points.map((point) => point.map((coordinate) => coordinate.toFixed(1)).join(" ")).join("L")}`,
    );
    this.arrowhead.replaceChildren(
      ...(inFlight || lost ? [] : [drawArrowhead(x, y, x - fromX, y - fromY, "")]),
    );
    const isMoving = inFlight && !stepEnded;
    const [lx, ly] = isMoving ? [x, y] : [place?.x ?? 0, place?.y ?? 0];
    const center = `${lx.toFixed(1)},${ly.toFixed(1)}`;
    this.label.setAttribute("transform", `translate(${center})`);
    this.label.style.display = isMoving || place !== undefined ? "" : "none";
    this.tether.setAttribute("d", isMoving || place === undefined ? "" : `M${center}L${place.anchor.join()}`);
  }
}

/** Returns the first time after a message's delivery at which a fault takes its link down, or `Infinity`. */
function nextCut({ from, to, ended, lost }: Message, run: Run): number {
  const cuts = run.view.faults.filter((fault) => cutsLink(fault, nodeIndex(from), nodeIndex(to)));
  return lost ? Infinity : Math.min(...cuts.map((fault) => fault.from).filter((time) => time > ended));
}

/** Creates the animations for a step's messages. */
export function animateMessages(
  messages: Message[],
  run: Run,
  layout: Layout,
  tone: (message: Message) => string,
): AnimatedMessage[] {
  return messages.map((message) => {
    const route = routeMessage(layout, message.from, message.to);
    const barriers = message.droppedBy === undefined ? [] : layOutBarriers(message.droppedBy, run, layout);
    return new AnimatedMessage(
      message,
      route,
      message.lost ? dropFraction(route, barriers, layout.narrow ? 7 : 10) : 1,
      Math.min(nextCut(message, run), message.replacedAt ?? Infinity),
      layout.labelSize,
      tone(message),
    );
  });
}

/** Returns the distance between two boxes, which is 0 if they overlap. */
const gapBetween = (a: CenteredBox, b: CenteredBox): number =>
  Math.hypot(
    Math.max(Math.abs(a.x - b.x) - (a.width + b.width) / 2, 0),
    Math.max(Math.abs(a.y - b.y) - (a.height + b.height) / 2, 0),
  );

/** Returns whether the label of a message between nodes would seem to come from a third node, or from a client. */
function isBesideOtherNode(label: CenteredBox, { from, to }: Message, layout: Layout): boolean {
  if (from >= 0 || to >= 0) return false;
  const sender = layout.nodes.get(nodeIndex(from));
  // A label may be near a third node if it is clearly nearer to its sender.
  const senderGap = sender === undefined ? 0 : gapBetween(label, sender);
  const reach = Math.min(1.5 * layout.labelSize, senderGap + layout.labelSize / 2);
  const others = [...layout.nodes].filter(([node]) => node !== nodeIndex(to)).map(([, box]) => box);
  return [...others, ...layout.clients.values()].some((box) => gapBetween(label, box) < reach);
}

/** Returns whether a card hides a part of the line from a label to its route. */
function isTetherHidden({ x, y, anchor: [toX, toY] }: LabelPlace, layout: Layout): boolean {
  const cards = [...layout.nodes.values()];
  return [0.25, 0.5, 0.75, 1].some((fraction) => {
    const point = { x: x + (toX - x) * fraction, y: y + (toY - y) * fraction, width: 0, height: 0 };
    return cards.some((card) => gapBetween(point, card) === 0);
  });
}

/**
 * Returns the final position of each message's label: near its route and clear of cards, barriers and other
 * labels. A label with no free position has no entry.
 */
export function placeMessageLabels(
  messages: AnimatedMessage[],
  barriers: Barrier[],
  layout: Layout,
  endTime: number,
  /** Whether to keep labels away from other nodes. A script draws so many messages that a label's route is hard to tell. */
  avoidsOtherNodes: boolean,
): Map<number, LabelPlace> {
  const boxes: CenteredBox[] = [...layout.nodes.values(), ...layout.clients.values()];
  for (const { x, y, dx, dy, halfLength } of barriers) {
    for (let along = -halfLength; along <= halfLength; along += 8)
      boxes.push({ x: x + dx * along, y: y + dy * along, width: 16, height: 16 });
  }
  const overlaps = (a: CenteredBox, b: CenteredBox): boolean =>
    Math.abs(a.x - b.x) < (a.width + b.width) / 2 + 2 && Math.abs(a.y - b.y) < (a.height + b.height) / 2 + 2;
  const positions = new Map<number, LabelPlace>();
  // Place responses to clients first, because they matter most.
  const order = messages
    .filter(({ message }) => message.replacedAt === undefined)
    .sort((a, b) => Number(b.message.to >= 0) - Number(a.message.to >= 0) || a.message.sent - b.message.sent);
  for (const animated of order) {
    const [width, height] = measureLabel(animated.message.text, layout.labelSize, animated.message.lost);
    const { x1, y1, x2, y2 } = animated.route;
    const length = Math.hypot(x2 - x1, y2 - y1) || 1;
    // A response, or the list of a link's messages, is worth a place further from its route.
    const isImportant = animated.message.to >= 0 || animated.message.text.includes("\n");
    const offsets = [0, 0.6, -0.6, 1.2, -1.2, ...(isImportant ? [2, -2, 3, -3, 4, -4] : [])];
    const candidates = offsets.flatMap((offset) =>
      (animated.message.ended > endTime ? [1, 1.2, 0.8, 1.5] : [0.6, 0.5, 0.7, 0.4, 0.8, 0.3, 0.2, 0.9]).map(
        (fraction): LabelPlace => {
          const [x, y] = animated.pointAt(fraction * animated.progressAt(endTime));
          return {
            x: x - ((y2 - y1) / length) * height * offset,
            y: y + ((x2 - x1) / length) * height * offset,
            width,
            height,
            anchor: [x, y],
          };
        },
      ),
    );
    const isInBounds = ({ x, y }: CenteredBox): boolean =>
      x - width / 2 >= 0 &&
      x + width / 2 <= layout.width &&
      y - height / 2 >= -4 &&
      y + height / 2 <= layout.messageBottom;
    const isMisleading = (place: LabelPlace): boolean =>
      isBesideOtherNode(place, animated.message, layout) ||
      (animated.message.to < 0 && isTetherHidden(place, layout));
    const position = candidates.find(
      (candidate) =>
        isInBounds(candidate) &&
        !boxes.some((box) => overlaps(candidate, box)) &&
        !(avoidsOtherNodes && isMisleading(candidate)),
    );
    if (position === undefined) continue;
    boxes.push(position);
    positions.set(animated.message.index, position);
  }
  return positions;
}
