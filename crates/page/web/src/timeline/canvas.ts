// The layout of a timeline, and the layers and label space that its parts draw into.

import { type Dependency } from "./cycle";
import { at, type Fault, type View } from "../data";
import { opLabel } from "../describe";
import { layOutFaultMarkers, uncitedFaults, type FaultMarker } from "./faults";
import { layOutLanes, orient, type Lane, type Lanes } from "./lanes";
import { placeLinearizationPoints } from "./linearization-points";
import { barEnd, isSmallRun, nextCall, visibleOperations } from "./rows";
import { intersects, svgEl, truncate, LabelPlacer, textWidth, type Box } from "../dom";
import { Axis } from "../time";
import { segmentIntersectsBox, layOutMessageLines, type MessageLine } from "./message-lines";
import {
  CLIENT_COLUMN_WIDTH,
  HORIZONTAL,
  HORIZONTAL_COMPACT,
  HORIZONTAL_DENSE,
  HORIZONTAL_WITH_CYCLE,
  MAX_ARROWS,
  MAX_AVOIDED_ARROWS,
  MAX_DETAILED,
  MIN_LABELLED_HEIGHT,
  MIN_LABELLED_WIDTH,
  MIN_LENGTH,
  MIN_UNLABELLED_LENGTH,
  NODE_COLUMN_WIDTH,
  OP_LABEL_SIZE,
  POINT_RADIUS,
  THREAD_COLUMN_WIDTH,
  VERTICAL,
  VERTICAL_GUTTER,
  VERTICAL_WITH_CYCLE,
} from "./constants";
import type { TimelineOptions, Viewport } from "./types";

/** Returns the width of a box that fits the label of the operation at an index of `view.numbered`. */
export const labelledWidth = (index: number): number =>
  Math.max(MIN_LABELLED_WIDTH, textWidth(opLabel(index), OP_LABEL_SIZE, 500) + 5);

export class TimelineCanvas {
  readonly lanes: Lanes;
  readonly background = svgEl("g");
  /** Lines that are masked out wherever they would cross a label. */
  readonly lineLayer = svgEl("g");
  readonly textBounds: Box[] = [];
  /** The operations without an `opN` label, which are drawn behind the numbered ones. */
  readonly unlabelledLayer = svgEl("g", { class: "pale" });
  readonly foreground = svgEl("g");
  readonly placer: LabelPlacer;
  readonly height: number;
  readonly messageLines: MessageLine[];
  omittedMessages = 0;
  /** The run's faults, followed by the disabled ones. */
  readonly allFaults: Fault[];
  readonly hiddenFaults: Set<number>;
  readonly faultMarkers: FaultMarker[];
  /** The position of each linearization point along the time axis, by operation index. */
  readonly linearizationPoints: Map<number, number>;
  /** Whether the run has at most `SMALL_RUN_LIMIT` operations. */
  readonly isSmall: boolean;
  /** The operations in the visible range, outside the axis breaks. */
  readonly visible: number[];
  /** Whether too many operations are visible to label each. */
  readonly isFar: boolean;
  /** The boxes of the unnumbered operations, which the counterexample's labels may cover if they must. */
  minorBoxes: Box[] = [];

  constructor(
    readonly view: View,
    readonly viewport: Viewport,
    readonly width: number,
    readonly axis: Axis,
    readonly vertical: boolean,
    readonly options: TimelineOptions,
  ) {
    this.allFaults = [...view.faults, ...(options.disabledFaults ?? []).map(({ fault }) => fault)];
    this.hiddenFaults = viewport.showAllFaults === true ? new Set() : uncitedFaults(view);
    this.isSmall = isSmallRun(view);
    this.visible = visibleOperations(view, viewport, axis).filter((index) => !this.isInBreak(index));
    this.isFar = this.visible.length > MAX_DETAILED;
    const shown = { visible: this.visible, selected: viewport.operation, hiddenFaults: this.hiddenFaults };
    const hasCycle = this.cycleEdges.length > 0;
    const plainSizes = vertical ? VERTICAL : HORIZONTAL;
    const cycleSizes = vertical ? VERTICAL_WITH_CYCLE : HORIZONTAL_WITH_CYCLE;
    const sizes = hasCycle ? cycleSizes : plainSizes;
    const clientsWidth = width - VERTICAL_GUTTER - view.nodes.length * NODE_COLUMN_WIDTH;
    const columns = Math.floor(clientsWidth / (view.threads ? THREAD_COLUMN_WIDTH : CLIENT_COLUMN_WIDTH));
    const maxLanes = vertical ? (options.maxClientColumns ?? Math.max(3, columns)) : undefined;
    const defaultLanes = layOutLanes(view, this.allFaults, axis, sizes, shown, maxLanes);
    this.lanes =
      vertical || defaultLanes.rows.size <= (hasCycle ? 8 : 5)
        ? defaultLanes
        : layOutLanes(view, this.allFaults, axis, this.isFar ? HORIZONTAL_DENSE : HORIZONTAL_COMPACT, shown);
    if (vertical) this.fitColumnsToWidth();
    this.height = vertical ? axis.start + axis.length + 8 : this.lanes.end + 54;
    this.placer = new LabelPlacer({ x: 0, y: 0, width, height: this.height });
    // Keep labels off the axis.
    if (vertical) this.placer.reserve({ x: 0, y: 0, width: VERTICAL_GUTTER - 4, height: this.height });
    else this.placer.reserve({ x: 0, y: this.lanes.end + 12, width, height: 42 });
    this.faultMarkers = layOutFaultMarkers(this).filter(({ index }) => !this.hiddenFaults.has(index));
    this.messageLines = this.layOutMessages();
    const ordered = view.numbered.slice(0, view.points.length);
    const visible = ordered.map((index) => this.span(this.operationBox(index, true)));
    // An operation that never returned may take effect on its tail. If possible, put its point in its box.
    const spans = visible.map(([from, to], rank): [number, number] => [
      from,
      view.operations.end[at(ordered, rank)] === null ? axis.start + axis.length : to,
    ]);
    const margin = (vertical ? POINT_RADIUS : labelledWidth(ordered.length - 1) / 2) + 1;
    const preferred = placeLinearizationPoints(visible, margin);
    const positions = preferred.every(
      (position, index) => index === 0 || position >= at(preferred, index - 1),
    )
      ? preferred
      : placeLinearizationPoints(spans, margin);
    this.linearizationPoints = new Map(ordered.map((index, rank) => [index, at(positions, rank)]));
  }

  /** Returns the extent of a box along the time axis. */
  span({ x, y, width, height }: Box): [number, number] {
    return this.vertical ? [y, y + height] : [x, x + width];
  }

  get cycleEdges(): Dependency[] {
    return this.view.cycle;
  }

  /** Scales the columns of a vertical timeline to the available width. */
  private fitColumnsToWidth(): void {
    const { lanes } = this;
    const columns = [...lanes.rows.values(), ...lanes.nodes.values()];
    if (lanes.overflow !== null) columns.push(lanes.overflow.lane);
    const last = Math.max(
      ...columns.map(({ start, size }) => start + size),
      ...lanes.barriers.map(({ at }) => at + 6),
    );
    const factor = Math.min(lanes.nodes.size > 0 ? 1.25 : 1, (this.width - 32) / (last - 20));
    const rescale = (position: number): number => 30 + (position - 20) * factor;
    for (const lane of columns) [lane.start, lane.size] = [rescale(lane.start), lane.size * factor];
    for (const barrier of lanes.barriers) barrier.at = rescale(barrier.at);
    lanes.nodesStart = rescale(lanes.nodesStart);
  }

  intervalBox(from: number, to: number, lane: Lane): Box {
    const [a, b] = [this.axis.position(from), this.axis.position(to)];
    return this.vertical
      ? { x: lane.start, y: a, width: lane.size, height: b - a }
      : { x: a, y: lane.start, width: b - a, height: lane.size };
  }

  point(time: number, across: number): [number, number] {
    return orient(this.vertical, this.axis.position(time), across);
  }

  /**
   * Returns whether a label would cover a state bar that ends later than `after`. The bars of crashed nodes
   * and the empty part of a follower's unhighlighted bar do not count.
   */
  overlapsStateBar(box: Box, after: number): boolean {
    return this.view.bars.some((bar) => {
      const lane = this.lanes.nodes.get(bar.node);
      if (lane === undefined || bar.kind === "down" || (bar.to ?? Infinity) <= after) return false;
      const bounds = this.intervalBox(bar.from, bar.to ?? this.axis.to, lane);
      const textEnd = bounds.x + 22 + textWidth(`${bar.value} ${bar.role} ${bar.note}`, 14, 500);
      const isAfterText = box.x > textEnd && box.x + box.width < bounds.x + bounds.width;
      return (bar.leads || bar.tone !== "" || !isAfterText) && intersects(box, bounds);
    });
  }

  /** Returns an operation's box, lengthened if necessary so that it is visible. */
  operationBox(index: number, isLabelled: boolean): Box {
    const { operations } = this.view;
    const lane = this.lanes.clients.get(at(operations.client, index)) ?? { start: 0, size: 0 };
    const box = this.intervalBox(at(operations.call, index), barEnd(this.view, index), lane);
    const [start, end] = this.span(box);
    const size = Math.max(
      end - start,
      MIN_LENGTH,
      Math.min(
        isLabelled ? this.minLabelledLength(index) : this.isSmall ? MIN_UNLABELLED_LENGTH : MIN_LENGTH,
        this.axis.start + this.axis.length - start,
        this.nextCallPosition(index) - start - 2,
      ),
    );
    return this.vertical ? { ...box, height: size } : { ...box, width: size };
  }

  /** Returns the length along the axis that an operation needs for its `opN` label. */
  minLabelledLength(index: number): number {
    return this.vertical ? MIN_LABELLED_HEIGHT : labelledWidth(this.view.numbered.indexOf(index));
  }

  /** Returns the position at which the next operation of the same lane starts, or `Infinity`. */
  private nextCallPosition(index: number): number {
    const next = nextCall(this.view, index);
    return next > this.axis.to ? Infinity : this.axis.position(next);
  }

  /** Returns whether a box covers none of the text that has been drawn. */
  isClear(box: Box): boolean {
    return !this.textBounds.some((text) => intersects(box, text));
  }

  /** Returns the lines of the visible messages. */
  private layOutMessages(): MessageLine[] {
    const { view, axis, lanes, vertical } = this;
    const { messages } = view;
    const visible: number[] = [];
    // A cycle follows from the history alone, so messages are hidden by default.
    if (this.cycleEdges.length > 0 && !this.viewport.showAllMessages) return [];
    for (let index = 0; index < messages.from.length; index++) {
      const relevance = at(messages.matters, index);
      const isShown = this.viewport.showAllMessages || relevance === 1 || (relevance > 0 && !this.isFar);
      if (
        isShown &&
        axis.overlaps(at(messages.sent, index), messages.arrived[index] ?? at(messages.sent, index))
      )
        visible.push(index);
    }
    this.omittedMessages = Math.max(visible.length - MAX_ARROWS, 0);
    const widened = this.isSmall ? [...view.operations.call.keys()] : view.numbered;
    const boxes = new Map(
      widened
        .filter((index) => lanes.clients.has(at(view.operations.client, index)))
        .map((index) => [index, this.operationBox(index, view.numbered.includes(index))]),
    );
    return layOutMessageLines({ view, axis, lanes, vertical, boxes }, visible.slice(0, MAX_ARROWS));
  }

  /**
   * Sorts boxes so that those that cover the fewest message lines come first. Covering an endpoint costs more than
   * crossing a line.
   */
  sortByOverlap<T extends Box>(boxes: T[]): T[] {
    if (this.messageLines.length > MAX_AVOIDED_ARROWS) return boxes;
    const overlapCost = (box: Box): number => {
      const padded = { x: box.x - 4, y: box.y - 3, width: box.width + 8, height: box.height + 6 };
      return this.messageLines.reduce(
        (sum, { line }) =>
          sum +
          (line.some((end) => segmentIntersectsBox([end, end], padded))
            ? 20
            : segmentIntersectsBox(line, box)
              ? 1
              : 0),
        0,
      );
    };
    return boxes
      .map((box) => ({ box, cost: overlapCost(box) }))
      .sort((a, b) => a.cost - b.cost)
      .map(({ box }) => box);
  }

  isInBreak(index: number): boolean {
    return isInAxisBreak(this.view, this.axis, index);
  }

  /** Draws a label at the best free candidate position, or omits it if there is none. */
  placeLabel(
    text: string,
    tone: string,
    candidates: { x: number; y: number }[],
    maxWidth: number,
    isRejected: (box: Box) => boolean = () => false,
    attributes: Record<string, string | number> = {},
  ): void {
    const truncated = truncate(text, Math.min(maxWidth, 400));
    if (truncated === "") return;
    const width = textWidth(truncated);
    const bounds = this.placer.place(
      this.sortByOverlap(
        candidates.map((position) => ({ ...position, width, height: 16 })).filter((box) => !isRejected(box)),
      ),
    );
    if (bounds === undefined) return;
    this.foreground.append(
      svgEl("text", { x: bounds.x, y: bounds.y + 13, class: tone, ...attributes }, truncated),
    );
    this.textBounds.push({ x: bounds.x - 2, y: bounds.y, width: width + 4, height: 16 });
  }
}

/** Returns whether an operation lies entirely within an axis break. */
export function isInAxisBreak(view: View, axis: Axis, index: number): boolean {
  const [call, end] = [at(view.operations.call, index), barEnd(view, index)];
  return axis.breaks.some((gap) => call > gap.from && end < gap.to);
}
