// Renders the timeline: the clients' operations, the nodes' state, messages and faults.

import { layOutCycleArrows, drawCycle, type CycleContext, type Dependency } from "./cycle";
import { at, type StateBar, type Fault, type View } from "../data";
import { densityHistogram, busyIntervalPaths } from "./density";
import { operationName, describeOperation, opLabel } from "../describe";
import { faultLabel, drawFaultMarker, layOutFaultMarkers, type FaultMarker } from "./faults";
import { layOutLanes, type Lane, type Lanes } from "./lanes";
import { placeLinearizationPoints } from "./linearization-points";
import { drawAxisLabels } from "./axis-labels";
import { svgEl, truncate, LabelPlacer, textWidth, type Box } from "../dom";
import { Axis, formatGap, computeBreaks, formatTime } from "../time";
import { drawOmissions } from "./omissions";
import { drawColumnLabels } from "./column-labels";
import {
  describeArrival,
  segmentIntersectsBox,
  drawMessageLine,
  layOutMessageLines,
  type MessageLine,
} from "./message-lines";
import {
  CLIENT_COLUMN_WIDTH,
  GUTTER,
  HORIZONTAL,
  HORIZONTAL_COMPACT,
  HORIZONTAL_WITH_CYCLE,
  MAX_ARROWS,
  MAX_AVOIDED_ARROWS,
  MAX_BOXES,
  MIN_HEIGHT_FOR_INNER_LABEL,
  MIN_LABELLED_HEIGHT,
  MIN_LABELLED_WIDTH,
  MIN_LENGTH,
  MIN_UNBROKEN_LENGTH,
  MIN_UNBROKEN_LENGTH_VERTICAL,
  MIN_UNLABELLED_LENGTH,
  NODE_COLUMN_WIDTH,
  OP_LABEL_SIZE,
  POINT_RADIUS,
  SMALL_RUN_LIMIT,
  VERTICAL,
  VERTICAL_GUTTER,
  VERTICAL_WITH_CYCLE,
} from "./constants";
import type { Timeline, TimelineOptions, Viewport } from "./types";

/** Returns the width of a box that fits the label of the operation at an index of `view.numbered`. */
const labelledWidth = (index: number): number =>
  Math.max(MIN_LABELLED_WIDTH, textWidth(opLabel(index), OP_LABEL_SIZE, 500) + 5);

/** Renders a view at the given width. Below 560 pixels, time runs downwards. */
export function renderTimeline(
  view: View,
  viewport: Viewport,
  width: number,
  options: TimelineOptions,
): Timeline {
  const vertical = width < 560;
  const labelledSpans = view.numbered.map((index): [number, number] => [
    at(view.operations.call, index),
    view.operations.end[index] ?? viewport.to,
  ]);
  const [start, length] = vertical
    ? [54, Math.max(460, Math.min(900, labelledSpans.length * 90))]
    : [GUTTER, width - GUTTER];
  const isInitialRange = viewport.from === view.window[0] && viewport.to === view.window[1];
  const breaks =
    isInitialRange && view.failure === undefined
      ? computeBreaks(
          labelledSpans,
          viewport.from,
          viewport.to,
          length,
          vertical ? MIN_UNBROKEN_LENGTH_VERTICAL : MIN_UNBROKEN_LENGTH,
          protectedTimes(view, viewport),
        )
      : [];
  const axis = options.axis ?? new Axis(viewport.from, viewport.to, start, length, breaks);
  return new TimelineRenderer(view, viewport, width, axis, vertical, options).render();
}

/**
 * Returns the times that axis breaks must not hide. If few operations are visible, these are their calls and
 * returns, and also the state changes if the run has few of those.
 */
function protectedTimes({ operations, bars }: View, { from, to }: Viewport): number[] {
  const visible = operations.call.flatMap((call, index) =>
    call <= to && (operations.end[index] ?? call) >= from ? [index] : [],
  );
  if (visible.length > SMALL_RUN_LIMIT) return [];
  const changes =
    bars.length > SMALL_RUN_LIMIT
      ? []
      : bars.map((bar) => bar.from).filter((time) => time > from && time < to);
  return [
    ...visible.flatMap((index) => [
      at(operations.call, index),
      operations.end[index] ?? at(operations.call, index),
    ]),
    ...changes,
  ];
}

/** Used to give each timeline in a document a unique mask ID. */
let maskCount = 0;

class TimelineRenderer {
  private readonly lanes: Lanes;
  private readonly background = svgEl("g");
  /** Lines that are masked out wherever they would cross a label. */
  private readonly lineLayer = svgEl("g");
  private readonly textBounds: Box[] = [];
  /** The operations without an `opN` label, which are drawn behind the numbered ones. */
  private readonly unlabelledLayer = svgEl("g", { class: "pale" });
  private readonly foreground = svgEl("g");
  private readonly placer: LabelPlacer;
  private readonly height: number;
  private readonly messageLines: MessageLine[];
  private omittedMessages = 0;
  /** The run's faults, followed by the disabled ones. */
  private readonly allFaults: Fault[];
  private readonly faultMarkers: FaultMarker[];
  /** The position of each linearization point along the time axis, by operation index. */
  private readonly linearizationPoints: Map<number, number>;
  /** Whether the run has at most `SMALL_RUN_LIMIT` operations. */
  private readonly isSmall: boolean;

  constructor(
    private readonly view: View,
    private readonly viewport: Viewport,
    private readonly width: number,
    private readonly axis: Axis,
    private readonly vertical: boolean,
    private readonly options: TimelineOptions,
  ) {
    this.allFaults = [...view.faults, ...(options.disabledFaults ?? []).map(({ fault }) => fault)];
    this.isSmall = view.operations.call.length <= SMALL_RUN_LIMIT;
    const hasCycle = this.cycleEdges.length > 0;
    const sizes = vertical
      ? hasCycle
        ? VERTICAL_WITH_CYCLE
        : VERTICAL
      : hasCycle
        ? HORIZONTAL_WITH_CYCLE
        : HORIZONTAL;
    const maxColumns = Math.max(
      3,
      Math.floor((width - VERTICAL_GUTTER - view.nodes.length * NODE_COLUMN_WIDTH) / CLIENT_COLUMN_WIDTH),
    );
    const defaultLanes = layOutLanes(
      view,
      this.allFaults,
      axis,
      sizes,
      vertical ? (options.maxClientColumns ?? maxColumns) : undefined,
    );
    this.lanes =
      vertical || hasCycle || defaultLanes.clients.size <= 5
        ? defaultLanes
        : layOutLanes(view, this.allFaults, axis, HORIZONTAL_COMPACT);
    if (vertical) this.fitColumnsToWidth();
    this.height = vertical
      ? axis.start + axis.length + 8
      : this.lanes.end + (axis.breaks.length > 0 ? 54 : 40);
    this.placer = new LabelPlacer({ x: 0, y: 0, width, height: this.height });
    this.faultMarkers = layOutFaultMarkers(this.allFaults, this.lanes, axis, options.requiredFaults);
    this.messageLines = this.layOutMessages();
    const ordered = view.numbered.slice(0, view.points.length);
    const spans = ordered.map((index) => this.span(this.operationBox(index, true)));
    // An operation that never returned extends under its client's next operation. If possible, put its point
    // before the next operation starts, where the point is not covered.
    const visible = spans.map(([from, to], rank): [number, number] => [
      from,
      (view.operations.end[at(ordered, rank)] ?? null) === null
        ? Math.max(from, Math.min(to, this.nextCallPosition(at(ordered, rank)) - 2))
        : to,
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
  private span({ x, y, width, height }: Box): [number, number] {
    return this.vertical ? [y, y + height] : [x, x + width];
  }

  private get cycleEdges(): Dependency[] {
    return this.view.cycle ?? [];
  }

  render(): Timeline {
    this.background.append(
      ...drawOmissions(this.view, this.axis, this.lanes, (from, to, lane) =>
        this.intervalBox(from, to, lane),
      ),
    );
    this.drawLanes();
    this.reserveMarkerSpace();
    const context: CycleContext = {
      view: this.view,
      vertical: this.vertical,
      width: this.width,
      placer: this.placer,
      onLabelPlaced: (box) => this.textBounds.push(box),
      operationBox: (operation) => this.operationBox(operation, true),
    };
    const arrows = layOutCycleArrows(this.cycleEdges, context);
    this.drawOperations();
    const cycleLayer = drawCycle(this.cycleEdges, arrows, context);
    this.drawMessages();
    this.drawFaults();
    this.drawStateBars();
    this.background.append(
      ...drawAxisLabels(
        this.view,
        this.axis,
        this.vertical,
        this.width,
        this.vertical ? 0 : this.lanes.end + 4,
      ),
    );
    this.drawMarkers();
    this.drawCursor();
    const summary = this.view.headline.map((span) => span.text).join("");
    const svg = svgEl("svg", {
      width: this.width,
      height: this.height,
      viewBox: `0 0 ${this.width} ${this.height}`,
      role: this.options.editable || this.cycleEdges.length > 0 ? "group" : "img",
      "aria-label": summary,
      class: this.vertical ? "vertical" : "horizontal",
    });
    svg.append(svgDefinitions(), ...this.maskedLayers(), this.unlabelledLayer, this.foreground, cycleLayer);
    return { svg, axis: this.axis, lanes: this.lanes, vertical: this.vertical, summary };
  }

  /** Returns the background and line layers, with a mask that hides lines wherever they cross a label. */
  private maskedLayers(): SVGElement[] {
    if (this.textBounds.length === 0) return [this.background, this.lineLayer];
    const area = { x: -60, y: -60, width: this.width + 120, height: this.height + 120 };
    const id = `clear-${++maskCount}`;
    const holes = this.textBounds
      .map(
        ({ x, y, width, height }) =>
          `M${x.toFixed(1)} ${y.toFixed(1)}h${width.toFixed(1)}v${height.toFixed(1)}h${(-width).toFixed(1)}z`,
      )
      .join("");
    this.lineLayer.setAttribute("mask", `url(#${id})`);
    return [
      svgEl(
        "mask",
        { id, maskUnits: "userSpaceOnUse", ...area },
        svgEl("rect", { ...area, fill: "#fff" }),
        svgEl("path", { d: holes, class: "texts" }),
      ),
      this.background,
      this.lineLayer,
    ];
  }

  /** Scales the columns of a vertical timeline to the available width. */
  private fitColumnsToWidth(): void {
    const { lanes } = this;
    const columns = [...lanes.clients.values(), ...lanes.nodes.values()];
    if (lanes.overflow !== null) columns.push(lanes.overflow.lane);
    const last = Math.max(...columns.map(({ start, size }) => start + size));
    const factor = Math.min(lanes.nodes.size > 0 ? 1.25 : 1, (this.width - 32) / (last - 20));
    const rescale = (position: number): number => 30 + (position - 20) * factor;
    for (const lane of columns) [lane.start, lane.size] = [rescale(lane.start), lane.size * factor];
    for (const barrier of lanes.barriers) barrier.at = rescale(barrier.at);
    lanes.nodesStart = rescale(lanes.nodesStart);
  }

  private intervalBox(from: number, to: number, lane: Lane): Box {
    const [a, b] = [this.axis.position(from), this.axis.position(to)];
    return this.vertical
      ? { x: lane.start, y: a, width: lane.size, height: b - a }
      : { x: a, y: lane.start, width: b - a, height: lane.size };
  }

  private point(time: number, across: number): [number, number] {
    const along = this.axis.position(time);
    return this.vertical ? [across, along] : [along, across];
  }

  private drawLanes(): void {
    const { lanes, view, axis } = this;
    const [first, second] = [...lanes.clients.values()];
    const spacing = first === undefined || second === undefined ? Infinity : second.start - first.start;
    // Stagger the client names over two rows if they are too long to fit side by side.
    const staggerNames =
      this.vertical &&
      [...lanes.clients.keys()].some((client) => textWidth(at(view.clients, client), 14, 500) > spacing - 6);
    const drawName = (text: string, lane: Lane, heading: string, node = -1, line = 0): void => {
      const middle = lane.start + lane.size / 2;
      const attributes =
        this.options.editable && node >= 0
          ? {
              "data-server": node,
              tabindex: 0,
              role: "button",
              "aria-label": `${text}: crash, pause or isolate this node`,
            }
          : {};
      if (this.vertical) {
        const truncated = truncate(
          text,
          staggerNames && node < 0 ? 2 * spacing - 8 : lane.size + 20,
          14,
          500,
        );
        this.background.append(
          svgEl(
            "text",
            { x: middle, y: 34 - 16 * line, "text-anchor": "middle", class: "m", ...attributes },
            truncated,
          ),
        );
        return;
      }
      const available = GUTTER - 18;
      const fits = textWidth(text, 14, 500) <= available - textWidth(heading) - 8;
      this.background.append(
        svgEl(
          "text",
          { x: available, y: middle + 5, "text-anchor": "end", class: "m", ...attributes },
          truncate(text, available, 14, 500) || "…",
        ),
      );
      if (heading !== "" && fits)
        this.background.append(svgEl("text", { x: 0, y: middle + 5, class: "dim" }, heading));
    };
    let heading = "client";
    for (const [row, [client, lane]] of [...lanes.clients].entries()) {
      drawName(at(view.clients, client), lane, heading, -1, staggerNames ? (row + 1) % 2 : 0);
      heading = "";
      const middle = lane.start + lane.size / 2;
      const [x1, y1] = this.point(axis.from, middle);
      const [x2, y2] = this.point(axis.to, middle);
      this.lineLayer.append(svgEl("line", { x1, y1, x2, y2, class: "track" }));
    }
    heading = "node";
    for (const [node, lane] of lanes.nodes) {
      drawName(at(view.nodes, node).name, lane, heading, node);
      heading = "";
    }
    if (lanes.overflow !== null) this.drawOverflowLane(lanes.overflow);
  }

  /** Draws a histogram of the operations of the clients that do not have their own lane. */
  private drawOverflowLane({ lane, clients }: NonNullable<Lanes["overflow"]>): void {
    const { path, count } = densityHistogram(this.view, this.axis, lane, clients, this.vertical);
    this.background.append(svgEl("path", { d: path, class: "density" }));
    const text = `${count.toLocaleString("en")} more operations by ${clients.size} client${clients.size === 1 ? "" : "s"}`;
    if (this.vertical) {
      this.background.append(
        svgEl(
          "text",
          { x: lane.start + lane.size / 2, y: 34, "text-anchor": "middle", class: "dim s" },
          `+${clients.size}`,
          svgEl("title", {}, text),
        ),
      );
      return;
    }
    this.background.append(svgEl("text", { x: GUTTER, y: lane.start - 6, class: "dim" }, text));
    this.placer.reserve({ x: GUTTER, y: lane.start - 18, width: textWidth(text), height: 16 });
  }

  /** Keeps labels away from barriers, fault markers and the ends of undelivered messages. */
  private reserveMarkerSpace(): void {
    if (this.vertical) return;
    const reserve = (x: number, y: number, size: number): void =>
      this.placer.reserve({ x: x - size, y: y - size, width: 2 * size, height: 2 * size });
    for (const { index, from, across, lane } of this.faultMarkers) {
      reserve(this.axis.position(from), across, 5);
      if (lane === undefined)
        this.placer.reserve(
          this.intervalBox(from, at(this.allFaults, index).to ?? this.axis.to, {
            start: across - 3,
            size: 6,
          }),
        );
    }
    if (this.messageLines.length <= MAX_AVOIDED_ARROWS)
      for (const { status, line } of this.messageLines) if (status !== "delivered") reserve(...line[1], 5);
  }

  private drawFaults(): void {
    for (const { index, from, across, lane } of this.faultMarkers) {
      const fault = at(this.allFaults, index);
      const [cx, cy] = this.point(from, across);
      const isDisabled = index >= this.view.faults.length;
      const barrier = this.intervalBox(from, fault.to ?? this.axis.to, { start: across - 3, size: 6 });
      if (lane === undefined && !isDisabled) this.drawBarrier(index, barrier, across);
      this.foreground.append(
        drawFaultMarker(this.view, this.axis, this.options, this.vertical, index, [cx, cy]),
      );
      if (this.vertical) continue;
      const name = isDisabled
        ? `${fault.label}: disabled`
        : `${fault.from < this.axis.from ? `${formatTime(this.view, fault.from)}: ` : ""}${faultLabel(this.view, index, this.options.requiredFaults)}`;
      const labelWidth = textWidth(name);
      const offsets = Array.from({ length: 12 }, (_, step) => 24 * step);
      if (lane !== undefined) {
        this.placeLabel(
          name,
          "",
          [
            { x: cx + 14, y: cy - 9 },
            ...[cx + 4, cx - 5 - labelWidth, ...offsets.slice(1, 7).map((step) => cx + 4 + step)].flatMap(
              (x) => [
                { x, y: lane.start - 18 },
                { x, y: lane.start + lane.size + 1 },
              ],
            ),
          ],
          this.width - cx - 14,
          (box) => this.overlapsStateBar(box, from),
          this.toggleAttributes(index),
        );
        continue;
      }
      // Prefer a position below the barrier, as close to its start as the messages allow.
      const positions = offsets
        .map((step) => cx - 5 + step)
        .filter((start, step) => step === 0 || start + labelWidth < barrier.x + barrier.width);
      const leftX = cx - 12 - labelWidth;
      this.placeLabel(
        name,
        "",
        [
          ...positions.map((x) => ({ x, y: cy + 8 })),
          ...(leftX > GUTTER ? [{ x: leftX, y: cy - 8 }] : []),
          ...positions.map((x) => ({ x, y: cy - 22 })),
          { x: barrier.x + barrier.width + 10, y: cy - 8 },
        ],
        this.width,
        undefined,
        this.toggleAttributes(index),
      );
    }
  }

  /** Draws a fault's duration as a hatched line, with a stroke at its end. */
  private drawBarrier(index: number, { x, y, width, height }: Box, across: number): void {
    const { to, label } = at(this.view.faults, index);
    if (width > 0 && height > 0)
      this.lineLayer.append(svgEl("rect", { x, y, width, height, fill: "url(#hatch)" }));
    if (to === null || !this.axis.overlaps(to, to) || to <= this.axis.from) return;
    const [cx, cy] = this.point(to, across);
    const stroke = svgEl("path", {
      d: this.vertical ? `M${cx - 7} ${cy}h14` : `M${cx} ${cy - 7}v14`,
      class: "fault-end",
    });
    if (!this.options.editable) this.foreground.append(stroke);
    else
      this.foreground.append(
        svgEl(
          "g",
          {
            class: "edge",
            "data-end": index,
            tabindex: 0,
            role: "slider",
            "aria-label": `End of fault: ${label}`,
            "aria-valuetext": formatTime(this.view, to),
            "aria-valuenow": to,
          },
          svgEl("circle", { cx, cy, r: 13, class: "grip" }),
          stroke,
        ),
      );
  }

  /** Returns the attributes that make a fault's label toggle the fault, as its marker does. */
  private toggleAttributes(index: number): Record<string, string | number> {
    const disabled = this.options.disabledFaults?.[index - this.view.faults.length];
    if (disabled !== undefined) return { "data-back": disabled.path, class: "switch dim" };
    return this.options.editable ? { "data-fault": index, class: "switch" } : {};
  }

  /**
   * Returns whether a label would cover a state bar that ends later than `after`. The bars of crashed nodes
   * and the empty part of a follower's unhighlighted bar do not count.
   */
  private overlapsStateBar(box: Box, after: number): boolean {
    return this.view.bars.some((bar) => {
      const lane = this.lanes.nodes.get(bar.node);
      if (lane === undefined || bar.kind === "down" || (bar.to ?? Infinity) <= after) return false;
      const { x, y, width, height } = this.intervalBox(bar.from, bar.to ?? this.axis.to, lane);
      const textEnd = x + 22 + textWidth(`${bar.value} ${bar.role} ${bar.note}`, 14, 500);
      const isFree = !bar.leads && bar.tone === "" && box.x > textEnd && box.x + box.width < x + width;
      return (
        !isFree && box.x < x + width && x < box.x + box.width && box.y < y + height && y < box.y + box.height
      );
    });
  }

  private drawStateBars(): void {
    for (const bar of this.view.bars) {
      const lane = this.lanes.nodes.get(bar.node);
      const to = bar.to ?? this.axis.to;
      if (lane === undefined || bar.kind === "down" || !this.axis.overlaps(bar.from, to)) continue;
      const box = this.intervalBox(bar.from, to, lane);
      const classes = [bar.leads ? "lead" : "copy", bar.tone, bar.kind === "paused" ? "paused" : ""]
        .filter(Boolean)
        .join(" ");
      this.background.append(
        svgEl("rect", {
          x: box.x,
          y: box.y,
          width: Math.max(box.width, 1),
          height: Math.max(box.height, 1),
          class: `held ${classes}`,
          "data-node": bar.node,
        }),
      );
      this.drawStateLabel(bar, box, classes);
    }
  }

  /** Draws a node's value on its state bar, followed by its role if there is space. */
  private drawStateLabel(bar: StateBar, box: Box, classes: string): void {
    const [from, to] = this.span(box);
    // The text must avoid the fault markers on this lane.
    const markerPositions = this.faultMarkers.flatMap((marker) =>
      marker.lane === this.lanes.nodes.get(bar.node) ? [this.axis.position(marker.from)] : [],
    );
    const textLimit = Math.min(
      to,
      ...markerPositions
        .filter((position) => position > from + 6 && position < to + 6)
        .map((position) => position - 4),
    );
    if (this.vertical) {
      this.foreground.append(
        ...drawColumnLabels(bar, { ...box, height: textLimit - from }, classes, (text) =>
          this.textBounds.push(text),
        ),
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
    const withSeparator = (text: string): string =>
      value !== "" && /^[\d[]/.test(text) ? `· ${text}` : text;
    const role = [[bar.role, bar.note], [bar.note], [bar.role]]
      .map((parts) => withSeparator(parts.filter(Boolean).join(" · ")))
      .find((text) => text !== "" && textWidth(text) <= remaining);
    if (role !== undefined) text.append(svgEl("tspan", { dx: value === "" ? 0 : 5 }, role));
    if (text.childNodes.length === 0) return;
    this.foreground.append(text);
    this.textBounds.push({
      x: start - 3,
      y: box.y + 4,
      width: textWidth(value, 14, 500) + (role === undefined ? 0 : textWidth(role) + 5) + 6,
      height: 20,
    });
  }

  private drawOperations(): void {
    const { operations, numbered } = this.view;
    const ranks = new Map(numbered.map((operation, rank) => [operation, rank]));
    const visible: number[] = [];
    for (let index = 0; index < operations.call.length; index++) {
      const lane = this.lanes.clients.get(at(operations.client, index));
      if (
        lane !== undefined &&
        !this.isInBreak(index) &&
        this.axis.overlaps(at(operations.call, index), operations.end[index] ?? Infinity)
      )
        visible.push(index);
    }
    // Draw numbered operations first so that their labels get the best positions.
    visible.sort((a, b) => Number(ranks.has(b)) - Number(ranks.has(a)) || a - b);
    if (visible.length > MAX_BOXES) {
      const rest = visible.splice(visible.filter((index) => ranks.has(index)).length);
      for (const d of busyIntervalPaths(this.view, this.axis, this.lanes.clients, rest, this.vertical))
        this.foreground.append(svgEl("path", { d, class: "density" }));
    }
    const isDense = visible.length > 400;
    const boxes = visible.map((index) => this.operationBox(index, ranks.has(index)));
    for (const box of boxes) if (!isDense) this.placer.reserve(box);
    for (const [before, after] of this.view.later) this.drawRealTimeEdge(before, after);
    visible.forEach((index, order) => this.drawOperation(index, ranks.get(index), at(boxes, order), isDense));
  }

  /** Returns an operation's box, lengthened if necessary so that it is visible. */
  private operationBox(index: number, isLabelled: boolean): Box {
    const { operations } = this.view;
    const lane = this.lanes.clients.get(at(operations.client, index)) ?? { start: 0, size: 0 };
    const box = this.intervalBox(at(operations.call, index), operations.end[index] ?? this.axis.to, lane);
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
  private minLabelledLength(index: number): number {
    return this.vertical ? MIN_LABELLED_HEIGHT : labelledWidth(this.view.numbered.indexOf(index));
  }

  /** Returns half the length, along the axis, of the marker for an operation's linearization point. */
  private pointRadius(index: number): number {
    return this.vertical ? POINT_RADIUS : this.minLabelledLength(index) / 2;
  }

  /** Returns whether a box is long enough to show where in it the operation takes effect. */
  private fitsPoint(index: number, box: Box): boolean {
    const [from, to] = this.span(box);
    return to - from > this.minLabelledLength(index) + 10;
  }

  /**
   * Returns the position at which the same client's next operation starts. Returns `Infinity` if there is
   * none, or if the run has more than 200 operations.
   */
  private nextCallPosition(index: number): number {
    const { client, call } = this.view.operations;
    const later =
      call.length > 200
        ? []
        : call.filter((time, other) => client[other] === client[index] && time > at(call, index));
    return later.length === 0 ? Infinity : this.axis.position(Math.min(...later));
  }

  private drawOperation(index: number, rank: number | undefined, box: Box, isDense: boolean): void {
    const { view } = this;
    const outcome = view.operations.outcome[index];
    const label = at(view.labels, at(view.operations.label, index));
    const tone = rank === undefined ? "pale" : (view.tones[rank] ?? "");
    const point = this.linearizationPoints.get(index);
    const fitsPoint = point !== undefined && this.fitsPoint(index, box);
    const classes = [
      "op",
      label.read ? "read" : "write",
      tone,
      outcome === "u" ? "unknown" : outcome === "f" ? "failed" : "",
      fitsPoint ? "long" : "",
      point === undefined ? "" : "ordered",
    ];
    const group = svgEl("g", {
      class: classes.filter(Boolean).join(" "),
      "data-op": index,
      tabindex: rank === undefined ? undefined : 0,
    });
    group.append(
      svgEl("rect", {
        x: box.x,
        y: box.y,
        width: box.width,
        height: box.height,
        rx: Math.min(4, box.width / 2, box.height / 2),
      }),
    );
    group.append(svgEl("title", {}, this.describe(index)));
    const showsPoint = point !== undefined && fitsPoint;
    // If `opN` does not fit in the box, it is prefixed to the operation's description.
    const showsOpLabel =
      rank !== undefined &&
      (showsPoint ||
        (box.height >= MIN_HEIGHT_FOR_INNER_LABEL &&
          box.width >= textWidth(opLabel(rank), OP_LABEL_SIZE, 500) + 1));
    // If the full label does not fit, show only the value.
    const tryLabel = (valueOnly: boolean): boolean =>
      this.drawOperationLabel(
        index,
        box,
        group,
        showsPoint ? point : undefined,
        rank === undefined || showsOpLabel ? "" : opLabel(rank),
        valueOnly,
      );
    if ((!isDense || rank !== undefined) && !tryLabel(false) && this.isSmall && label.value !== "")
      tryLabel(true);
    if (showsOpLabel) {
      const [x, y] = [
        showsPoint && !this.vertical
          ? point
          : box.x + Math.min(box.width, this.vertical ? Infinity : labelledWidth(rank)) / 2,
        showsPoint && this.vertical ? point : box.y + box.height / 2,
      ];
      const half = labelledWidth(rank) / 2 - POINT_RADIUS;
      if (showsPoint)
        group.append(svgEl("line", { x1: x - half, y1: y, x2: x + half, y2: y, class: "pill" }));
      group.append(
        svgEl("text", { x, y: y + 3.5, "text-anchor": "middle", class: "num m xs" }, opLabel(rank)),
      );
    }
    if (index === this.options.suggestedOperation)
      group.append(svgEl("path", { d: this.dragHintPath(index, box), class: "grips" }));
    (rank === undefined ? this.unlabelledLayer : this.foreground).append(group);
  }

  /** Returns how far an operation's linearization point extends beyond the start and the end of its box. */
  private pointOverhang(index: number, box: Box): [number, number] {
    const [[from, to], point] = [this.span(box), this.linearizationPoints.get(index)];
    if (point === undefined || !this.fitsPoint(index, box)) return [0, 0];
    const radius = this.pointRadius(index);
    return [Math.max(from + radius - point, 0), Math.max(point + radius - to, 0)];
  }

  /** Returns the path of two arrowheads which indicate that an operation can be dragged. */
  private dragHintPath(index: number, box: Box): string {
    const { x, y, width, height } = box;
    const [middle, across, gap] = [
      y + height / 2,
      x + width / 2,
      4 + Math.max(...this.pointOverhang(index, box)),
    ];
    if (this.vertical) return `M${across - 4} ${y - gap}l4 -4l4 4M${across - 4} ${y + height + gap}l4 4l4 -4`;
    return `M${x - gap} ${middle - 4}l-4 4l4 4M${x + width + gap} ${middle - 4}l4 4l-4 4`;
  }

  /**
   * Draws a label such as `write 10` inside the box, or else next to it. Returns false if there is no space.
   */
  private drawOperationLabel(
    index: number,
    box: Box,
    group: SVGGElement,
    point: number | undefined,
    prefix: string,
    valueOnly: boolean,
  ): boolean {
    const label = at(this.view.labels, at(this.view.operations.label, index));
    const size = this.vertical ? 13 : 14;
    const verb = valueOnly ? "" : truncate(operationName(this.view, index), 150, size);
    // Transactions have long labels, which must not extend into the node columns.
    const isTransaction = label.verb === "txn";
    const edge = this.vertical
      ? Math.min(this.width, ...[...this.lanes.nodes.values()].map((lane) => lane.start - 4))
      : this.width;
    const prefixWidth = prefix === "" ? 0 : textWidth(prefix, size, 500) + 5;
    const value = truncate(
      [label.value, this.view.hosts?.errors[index]?.text].filter(Boolean).join(": "),
      isTransaction ? Math.min(340, edge - VERTICAL_GUTTER - prefixWidth) : 120,
      size,
      500,
    );
    const gap = value === "" || valueOnly ? 0 : 4;
    const oldValue = this.options.oldValues.get(index) ?? "";
    const width =
      prefixWidth +
      textWidth(verb, size) +
      gap +
      textWidth(value, size, 500) +
      (oldValue === "" ? 0 : textWidth(oldValue, size) + 5);
    const inside = { x: box.x + 7, y: box.y + (box.height - 16) / 2, width, height: 16 };
    const centeredX = Math.max(VERTICAL_GUTTER, Math.min(box.x + (box.width - width) / 2, edge - width));
    const clearance =
      (index === this.options.suggestedOperation ? 9 : 0) +
      (this.vertical ? Math.max(...this.pointOverhang(index, box)) : 0);
    const candidates = this.vertical
      ? [
          { x: centeredX, y: box.y - 17 - clearance },
          { x: centeredX, y: box.y + box.height + 2 + clearance },
          ...(valueOnly ? [box.x + box.width + 5, box.x - 5 - width].map((x) => ({ x, y: inside.y })) : []),
        ]
      : [
          { x: Math.min(box.x, this.width - width), y: box.y - 21 },
          { x: box.x + box.width - width, y: box.y - 21 },
          { x: box.x + box.width + 5, y: inside.y },
          { x: box.x, y: box.y + box.height + 3 },
        ];
    // The box may also contain the operation's `opN` label or linearization point, so the text goes before or
    // after them.
    const afterX =
      point === undefined
        ? inside.x + (this.view.numbered.includes(index) ? this.minLabelledLength(index) - 4 : 0)
        : point + this.pointRadius(index) + 5;
    const fitsBeforePoint = point !== undefined && inside.x + width + this.pointRadius(index) + 5 <= point;
    const fits = !this.vertical && (fitsBeforePoint || afterX + width + 7 <= box.x + box.width);
    const bounds = fits
      ? { ...inside, x: fitsBeforePoint ? inside.x : afterX }
      : this.placer.place(
          this.sortByOverlap(candidates.map((position) => ({ ...position, width, height: 16 }))),
        );
    if (bounds === undefined) return false;
    const text = svgEl("text", {
      x: bounds.x,
      y: bounds.y + 13,
      class: `lab${size === 13 ? " s" : ""}${fits ? " inside" : ""}`,
    });
    if (prefix !== "") text.append(svgEl("tspan", { class: "m" }, prefix));
    text.append(prefix === "" ? verb : svgEl("tspan", { dx: 5 }, verb));
    if (!fits) this.textBounds.push({ x: bounds.x - 2, y: bounds.y, width: width + 4, height: 16 });
    if (value !== "") text.append(svgEl("tspan", { class: "m", dx: gap }, value));
    if (oldValue !== "") text.append(svgEl("tspan", { class: "old", dx: 5 }, oldValue));
    group.append(text);
    return true;
  }

  /** Returns the lines of the visible messages. */
  private layOutMessages(): MessageLine[] {
    const { view, axis, lanes, vertical } = this;
    const { messages } = view;
    const visible: number[] = [];
    // A cycle follows from the history alone, so messages are hidden by default.
    if (this.cycleEdges.length > 0 && !this.viewport.showAllMessages) return [];
    for (let index = 0; index < messages.from.length; index++) {
      const isShown = this.viewport.showAllMessages || at(messages.matters, index) > 0;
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

  private drawMessages(): void {
    for (const messageLine of this.messageLines) this.drawMessage(messageLine);
    if (this.omittedMessages > 0 && !this.vertical) {
      this.placeLabel(
        `${this.omittedMessages.toLocaleString("en")} more messages: zoom in to see them`,
        "dim",
        [{ x: GUTTER, y: this.height - 18 }],
        this.width,
      );
    }
  }

  private drawMessage(messageLine: MessageLine): void {
    const {
      messages,
      line: [[x1, y1], [x, y]],
      tone,
      status,
    } = messageLine;
    this.lineLayer.append(...drawMessageLine(messageLine, this.view, this.vertical));
    const first = at(messages, 0);
    if (this.vertical || at(this.view.messages.matters, first) === 0) return;
    const kind = this.view.texts[this.view.messages.kind?.[first] ?? -1];
    if (status === "delivered") {
      if (kind === undefined) return;
      // Put the message type next to the arrowhead, where it cannot be mistaken for the response's label.
      const top = y - 13 * Math.sign(y - y1) - 8;
      const candidates = [x + 7, x - 7 - textWidth(kind)].map((left) => ({ x: left, y: top }));
      this.placeLabel(kind, "dim", candidates, 140);
      return;
    }
    const statusText = status === "lost" ? "dropped" : describeArrival(this.view, messages);
    const text = kind === undefined ? statusText : `${kind} ${statusText}`;
    const right = x + (status === "lost" ? 9 : 18);
    this.placeLabel(
      text,
      tone,
      [
        { x: right, y: y - 8 },
        { x: right, y: y - 2 },
        { x: Math.min(x, x1) - 9 - textWidth(text), y: y - 8 },
      ],
      200,
      (box) => this.overlapsStateBar(box, this.axis.from),
    );
  }

  /**
   * Sorts boxes so that those that cover the fewest message lines come first. Covering an endpoint costs more than
   * crossing a line.
   */
  private sortByOverlap<T extends Box>(boxes: T[]): T[] {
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

  /** Draws an arrow which shows that one operation returned before another was called, if there is space. */
  private drawRealTimeEdge(before: number, after: number): void {
    const { operations } = this.view;
    const [end, call] = [operations.end[before] ?? null, at(operations.call, after)];
    const lanes = [before, after].map((index) => this.lanes.clients.get(at(operations.client, index)));
    const [first, second] = [lanes[0], lanes[1]];
    if (
      end === null ||
      first === undefined ||
      second === undefined ||
      end > call ||
      !this.axis.overlaps(end, call)
    )
      return;
    const { vertical } = this;
    const text = formatGap(this.view, end, call);
    const dragHintClearance = (index: number, pixels: number): number =>
      index === this.options.suggestedOperation ? pixels : 0;
    const from =
      Math.max(this.axis.position(end), this.span(this.operationBox(before, true))[1]) +
      4 +
      dragHintClearance(before, 10);
    // In a vertical timeline, leave space for the label between the arrow and the operation.
    const to =
      this.axis.position(call) -
      (vertical ? 19 + dragHintClearance(after, 9) : 1 + dragHintClearance(after, 10));
    // Move the line off the lane if the client has other operations in between.
    const isBlocked = operations.call.some(
      (other, index) =>
        at(operations.client, index) === at(operations.client, before) &&
        other >= end &&
        other < call &&
        index !== after &&
        !this.isInBreak(index),
    );
    const [a, b] = [
      isBlocked ? first.start + first.size + 10 : first.start + first.size / 2,
      second.start + second.size / 2,
    ];
    // Cross to the other lane diagonally so that two arrows between the same lanes can be distinguished.
    const bendAt = a === b ? to : to - Math.min(40, (to - from) / 3);
    const labelLength = vertical ? 32 : textWidth(text, 14, 500) + 8;
    if (bendAt - from < labelLength + 12) return;
    const formatPoint = (along: number, across: number): string =>
      vertical ? `${across} ${along}` : `${along} ${across}`;
    const pathStart = isBlocked
      ? `M${formatPoint(from - 8, first.start + first.size)}L${formatPoint(from - 8, a)}`
      : `M${formatPoint(from, a)}`;
    this.lineLayer.append(
      svgEl("path", {
        d: `${pathStart}L${formatPoint(bendAt, a)}L${formatPoint(to, b)}`,
        class: "later",
        "marker-end": "url(#ink)",
      }),
    );
    const center = (from + bendAt) / 2;
    // Keep clear of the time labels on the left.
    const x = vertical ? Math.max(a, VERTICAL_GUTTER + 28) : center;
    const box = vertical
      ? { x: x - 28, y: center - 16, width: 58, height: 32 }
      : { x: x - labelLength / 2, y: a - 8, width: labelLength, height: 16 };
    const rows = vertical ? text.split(/ (?=later$)/) : [text];
    this.foreground.append(
      ...rows.map((row, index) =>
        svgEl(
          "text",
          {
            x,
            y: vertical ? center - 3 + index * 15 : a + 5,
            "text-anchor": "middle",
            class: vertical ? "m s" : "m",
          },
          row,
        ),
      ),
    );
    this.textBounds.push(box);
    this.placer.reserve(box);
  }

  private isInBreak(index: number): boolean {
    return isInAxisBreak(this.view, this.axis, index);
  }

  /** Marks the time of an invariant violation on the nodes that it concerns, and a cluster's log lines on their hosts. */
  private drawMarkers(): void {
    const { failure, hosts, events } = this.view;
    const tick = (time: number, node: number, from: number, to: number): string => {
      const lane = this.lanes.nodes.get(node);
      if (lane === undefined || !this.axis.overlaps(time, time)) return "";
      const ends = [from, to].map((part) => this.point(time, lane.start + part * lane.size).map(Math.round));
      return `M${ends.join("L")}`;
    };
    const add = (ticks: string[], name: string): void => {
      const d = [...new Set(ticks)].join("");
      if (d !== "") this.background.append(svgEl("path", { d, class: name }));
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

  private drawCursor(): void {
    const { cursor } = this.viewport;
    if (cursor === null || !this.axis.overlaps(cursor, cursor)) return;
    const [x1, y1] = this.point(cursor, this.vertical ? 28 : 4);
    const [x2, y2] = this.point(cursor, this.vertical ? this.width : this.lanes.end + 4);
    this.foreground.append(svgEl("line", { x1, y1, x2, y2, class: "cursor" }));
  }

  /** Draws a label at the best free candidate position, or omits it if there is none. */
  private placeLabel(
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

  private describe(index: number): string {
    return describeOperation(this.view, index);
  }
}

/** Returns whether an operation lies entirely within an axis break. */
export function isInAxisBreak(view: View, axis: Axis, index: number): boolean {
  const [call, end] = [at(view.operations.call, index), view.operations.end[index] ?? Infinity];
  return axis.breaks.some((gap) => call > gap.from && end < gap.to);
}

function svgDefinitions(): SVGDefsElement {
  const markers = ["plain", "want", "got", "ink"].map((name) =>
    svgEl(
      "marker",
      {
        id: name,
        viewBox: "0 0 8 8",
        refX: 7,
        refY: 4,
        markerWidth: 8,
        markerHeight: 8,
        markerUnits: "userSpaceOnUse",
        orient: "auto-start-reverse",
      },
      svgEl("path", { d: "M0 .8L7.4 4L0 7.2z", class: `head ${name}` }),
    ),
  );
  const hatch = svgEl(
    "pattern",
    { id: "hatch", width: 4.5, height: 6, patternUnits: "userSpaceOnUse", patternTransform: "rotate(45)" },
    svgEl("path", { d: "M2 0V6", class: "hatch" }),
  );
  return svgEl("defs", {}, ...markers, hatch);
}
