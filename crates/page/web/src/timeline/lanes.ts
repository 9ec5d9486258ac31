// Lane layout of the timeline: clients first, then nodes, with barriers for faults between the nodes.

import { at, type Fault, type View } from "../data";
import { surroundings } from "../context";
import type { Axis } from "../time";

export interface Lane {
  start: number;
  size: number;
}

/**
 * A fault drawn as a hatched line. A partition or link fault lies between the lanes that it separates, if
 * one line can separate them. Otherwise the line is drawn above all node lanes.
 */
export interface Barrier {
  /** An index into the `faults` argument of `layOutLanes`. */
  fault: number;
  /** The position of the line's centre, across the time axis. */
  at: number;
}

export interface Lanes {
  clients: Map<number, Lane>;
  nodes: Map<number, Lane>;
  barriers: Barrier[];
  /** The shared lane of the clients that do not have their own. */
  overflow: { lane: Lane; clients: Set<number> } | null;
  /** The position at which the node section starts. */
  nodesStart: number;
  end: number;
}

/**
 * With more visible clients than this, only those with a numbered operation, or with an operation around the
 * counterexample, get their own lane. If no operation is numbered, the first few clients get one.
 */
const MAX_CLIENT_LANES = 8;
const MAX_BARRIERS = 6;
/** Up to this number of nodes, lanes are spaced widely to leave room for messages. */
const MAX_SPACED_NODES = 5;

export interface LaneSizes {
  client: number;
  clientGap: number;
  node: number;
  nodeGap: number;
  wideNodeGap: number;
  barrier: number;
  /** The distance from the start of a barrier's row to the centre of its line. */
  barrierOffset: number;
  overflow: number;
  /** The space before the first lane. */
  top: number;
  /** The extra space between the client lanes and the node lanes. */
  sectionGap: number;
}

/**
 * Lays out the lanes: rows in a horizontal timeline, columns in a vertical one. Sizes are measured across the
 * time axis. `faults` holds the view's faults followed by the disabled ones, which keep their space.
 */
export function layOutLanes(
  view: View,
  faults: Fault[],
  axis: Axis,
  sizes: LaneSizes,
  maxClients = MAX_CLIENT_LANES,
): Lanes {
  const { operations, numbered } = view;
  const active = new Set<number>();
  for (let index = 0; index < operations.call.length; index++) {
    if (axis.overlaps(at(operations.call, index), operations.end[index] ?? Infinity))
      active.add(at(operations.client, index));
  }
  const relevantClients = new Set(numbered.map((operation) => at(operations.client, operation)));
  // Fill the remaining lanes with the clients whose operations could have explained the counterexample.
  const { concurrent, unknown } = surroundings(view);
  for (const operation of [...concurrent, ...unknown]) {
    const client = at(operations.client, operation);
    if (relevantClients.size < maxClients && active.has(client)) relevantClients.add(client);
  }
  const withOwnLane =
    active.size <= maxClients
      ? active
      : relevantClients.size > 0
        ? relevantClients
        : new Set([...active].slice(0, maxClients));
  const clients = new Map<number, Lane>();
  let offset = sizes.top;
  for (const client of [...withOwnLane].sort((a, b) => a - b)) {
    clients.set(client, { start: offset, size: sizes.client });
    offset += sizes.client + sizes.clientGap;
  }
  const rest = new Set([...active].filter((client) => !withOwnLane.has(client)));
  let overflow: Lanes["overflow"] = null;
  if (rest.size > 0) {
    overflow = { lane: { start: offset, size: sizes.overflow }, clients: rest };
    offset += sizes.overflow + sizes.clientGap;
  }
  offset += sizes.sectionGap;
  const nodesStart = offset;
  const barrierFaults = faults
    .map((fault, index) => ({ fault, index }))
    .filter(({ fault }) => needsBarrier(fault, axis));
  const order = nodeOrder(
    view,
    barrierFaults.map(({ fault }) => fault),
  );
  const barriers: Barrier[] = [];
  const unplaced = new Map(barrierFaults.slice(0, MAX_BARRIERS).map((entry) => [entry.index, entry.fault]));
  // The row includes space for the fault's label below the line.
  const addBarrier = (index: number): void => {
    barriers.push({ fault: index, at: offset + sizes.barrierOffset });
    offset += sizes.barrier;
    unplaced.delete(index);
  };
  const sides = new Map([...unplaced].map(([index, fault]) => [index, upperSide(fault, order.length)]));
  for (const [index, side] of sides) if (!isProperPrefix(side, order)) addBarrier(index);
  const nodes = new Map<number, Lane>();
  const gap = order.length > MAX_SPACED_NODES ? sizes.nodeGap : sizes.wideNodeGap;
  order.forEach((node, position) => {
    nodes.set(node, { start: offset, size: sizes.node });
    offset += sizes.node + gap;
    for (const [index, side] of sides)
      if (unplaced.has(index) && side.length === position + 1) addBarrier(index);
  });
  return { clients, nodes, barriers, overflow, nodesStart, end: offset };
}

/**
 * Returns whether a fault is visible and drawn between lanes. A fault on a single node, other than a partition,
 * is drawn on that node's lane instead.
 */
function needsBarrier(fault: Fault, axis: Axis): boolean {
  return (
    axis.overlaps(fault.from, fault.to ?? Infinity) && (fault.side.length > 0 || fault.nodes.length !== 1)
  );
}

/** Returns the nodes above a fault's barrier: the side that contains node 0. Empty if the fault has no sides. */
function upperSide(fault: Fault, count: number): number[] {
  const nodes = Array.from({ length: count }, (_, index) => index);
  // For link faults, put the barrier next to the only sender, or between the two affected nodes.
  const [first, second] = fault.nodes;
  const { cuts = [] } = fault;
  const from = cuts[0]?.[0];
  const linkSide =
    from !== undefined && cuts.every(([sender]) => sender === from)
      ? [from]
      : fault.nodes.length === 2 && first !== undefined && second !== undefined
        ? nodes.slice(0, Math.min(first, second) + 1)
        : [];
  const side = fault.side.length > 0 ? fault.side : linkSide;
  return side.length === 0 || side.includes(0) ? side : nodes.filter((node) => !side.includes(node));
}

/** Returns whether `side` occupies the first lanes, so that one line separates it from the other nodes. */
function isProperPrefix(side: number[], order: number[]): boolean {
  return (
    side.length > 0 && side.length < order.length && side.every((node) => order.indexOf(node) < side.length)
  );
}

/** Orders the nodes by index, keeping each side of the first partition contiguous. */
function nodeOrder(view: View, faults: Fault[]): number[] {
  const nodes = view.nodes.map((_, index) => index);
  const side =
    faults
      .map((fault) => upperSide(fault, nodes.length))
      .find((group) => group.length > 0 && group.length < nodes.length) ?? [];
  return [...side, ...nodes.filter((node) => !side.includes(node))];
}
