// Lane layout of the timeline: clients first, then nodes, with barriers for faults between the nodes.

import { at, type Fault, type View } from "../data";
import { surroundings } from "../context";
import { textWidth } from "../dom";
import type { Axis } from "../time";
import { isSmallRun, rowOf, rowOfClient } from "./rows";

export interface Lane {
  start: number;
  size: number;
}

/** Converts a position along the time axis and one across the lanes to `x` and `y`. */
export const orient = (vertical: boolean, along: number, across: number): [number, number] =>
  vertical ? [across, along] : [along, across];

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
  /** The lane of each thread or, if the history has no threads, of each client. */
  rows: Map<number, Lane>;
  clients: Map<number, Lane>;
  nodes: Map<number, Lane>;
  barriers: Barrier[];
  /** The number of visible faults for whose barriers there is no room. */
  omittedFaults: number;
  /** The shared lane of the clients that do not have their own. */
  overflow: { lane: Lane; rows: number; operations: number[] } | null;
  /** The position at which the node section starts. */
  nodesStart: number;
  end: number;
}

/** The maximum numbers of lanes for clients and for threads, unless more have a numbered operation. */
const [MAX_CLIENT_LANES, MAX_THREAD_LANES] = [20, 50];
const MAX_BARRIER_ROWS = 6;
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

interface ShownOperations {
  visible: number[];
  selected: number | null;
}

/** Returns the rows that get a lane, in order. If there are too many, it prefers those that bear on the verdict. */
function chooseRows(view: View, axis: Axis, { visible, selected }: ShownOperations, limit: number): number[] {
  const { call, end } = view.operations;
  const inRange = (index: number): boolean => axis.overlaps(call[index] ?? Infinity, end[index] ?? Infinity);
  const required = [...view.numbered, ...(selected === null ? [] : [selected])].filter(inRange);
  const rows = new Set(required.map((operation) => rowOf(view, operation)));
  const { concurrent, unknown } = surroundings(view);
  const isVisible = new Set(visible);
  const relevant = [...(view.anomalies?.operations ?? []), ...concurrent, ...unknown].filter((index) =>
    isVisible.has(index),
  );
  // If all threads fit, idle ones stay, so that the others do not move while the user pans.
  const keepsIdle = (view.threads ?? Infinity) <= limit;
  const idle = [...call.keys()].filter((index) => keepsIdle || (isSmallRun(view) && inRange(index)));
  for (const operation of [...relevant, ...visible, ...idle])
    if (rows.size < limit) rows.add(rowOf(view, operation));
  const isNumbered = !view.threads && view.clients.every((name) => /^\d*$/.test(name));
  return [...rows].sort((a, b) => (isNumbered ? Number(view.clients[a]) - Number(view.clients[b]) : a - b));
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
  { visible, selected, hiddenFaults }: ShownOperations & { hiddenFaults: Set<number> },
  maxRows = view.threads ? MAX_THREAD_LANES : MAX_CLIENT_LANES,
): Lanes {
  const rows = new Map<number, Lane>();
  // Dense lanes have no room for a label above them.
  const labelRoom = Math.max(24 - sizes.clientGap, 0);
  let offset = sizes.top;
  for (const row of chooseRows(view, axis, { visible, selected }, maxRows)) {
    if (view.numbered.some((operation) => rowOf(view, operation) === row)) offset += labelRoom;
    rows.set(row, { start: offset, size: sizes.client });
    offset += sizes.client + sizes.clientGap;
  }
  const clients = new Map<number, Lane>();
  for (const client of view.clients.keys()) {
    const lane = rows.get(rowOfClient(view, client));
    if (lane !== undefined) clients.set(client, lane);
  }
  const rest = visible.filter((operation) => !rows.has(rowOf(view, operation)));
  let overflow: Lanes["overflow"] = null;
  if (rest.length > 0) {
    const count = new Set(rest.map((operation) => rowOf(view, operation))).size;
    offset += labelRoom;
    overflow = { lane: { start: offset, size: sizes.overflow }, rows: count, operations: rest };
    offset += sizes.overflow + sizes.clientGap;
  }
  offset += sizes.sectionGap;
  const nodesStart = offset;
  const barrierFaults = faults
    .map((fault, index) => ({ fault, index }))
    .filter(({ fault, index }) => needsBarrier(fault, axis) && !hiddenFaults.has(index));
  const order = nodeOrder(
    view,
    barrierFaults.map(({ fault }) => fault),
  );
  const barriers: Barrier[] = [];
  const unplaced = new Map(barrierFaults.map((entry) => [entry.index, entry.fault]));
  // The rows since the last node's lane, each with the position up to which it is occupied.
  let openRows: { at: number; reach: number }[] = [];
  let rowCount = 0;
  // The row includes space for the fault's label below the line. In a long run, successive faults share a row.
  const addBarrier = (index: number): void => {
    unplaced.delete(index);
    const { from, to, label } = at(faults, index);
    const labelWidth = Math.min(textWidth(label), 400);
    const start = Math.min(axis.position(from), axis.start + axis.length - labelWidth);
    let row = isSmallRun(view) ? undefined : openRows.find(({ reach }) => reach + 8 <= start);
    if (row === undefined && rowCount < MAX_BARRIER_ROWS) {
      row = { at: offset + sizes.barrierOffset, reach: 0 };
      openRows.push(row);
      rowCount++;
      offset += sizes.barrier;
    }
    if (row === undefined) return;
    row.reach = Math.max(axis.position(to ?? axis.to), start + labelWidth);
    barriers.push({ fault: index, at: row.at });
  };
  const sides = new Map([...unplaced].map(([index, fault]) => [index, upperSide(fault, order.length)]));
  for (const [index, side] of sides) if (!isProperPrefix(side, order)) addBarrier(index);
  const nodes = new Map<number, Lane>();
  const gap = order.length > MAX_SPACED_NODES ? sizes.nodeGap : sizes.wideNodeGap;
  order.forEach((node, position) => {
    nodes.set(node, { start: offset, size: sizes.node });
    offset += sizes.node + gap;
    openRows = [];
    for (const [index, side] of sides)
      if (unplaced.has(index) && side.length === position + 1) addBarrier(index);
  });
  return {
    rows,
    clients,
    nodes,
    barriers,
    omittedFaults: barrierFaults.length - barriers.length,
    overflow,
    nodesStart,
    end: offset,
  };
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
