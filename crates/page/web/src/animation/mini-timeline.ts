// The small timeline below the animation. It is revealed as the walkthrough advances.

import { at, type Fault } from "../data";
import { opLabel } from "../describe";
import { svgEl } from "../dom";
import { Axis, computeBreaks, formatTime } from "../time";
import { leaseEnd } from "./annotations";
import { drawCross, drawPath, truncateText, drawText, measureText } from "./shapes";
import { isDown, isLeader, nodeIndex, type Run } from "./run";

const HEIGHT = 190;
const MIN_OPERATION_WIDTH = 14;
let clipCount = 0;

export class MiniTimeline {
  readonly svg: SVGSVGElement;
  private readonly axis: Axis;
  private readonly rows = new Map<number, number>();
  private readonly clipRect = svgEl("rect", { x: 0, y: -8, height: HEIGHT + 8 });
  private readonly playhead = svgEl("path", { class: "now" });
  private readonly timeLabel = drawText(0, 0, "", { bold: true });
  /** Elements that appear once the playhead reaches the x coordinate `from`. */
  private readonly deferred: { element: SVGElement; from: number }[] = [];
  private readonly fontSize: number;
  private readonly clientRowHeight: number;
  private readonly nodeRowHeight: number;
  private readonly bottom: number;
  /** The nodes that have a row. */
  private readonly nodes: number[];

  constructor(
    private readonly run: Run,
    private readonly narrow: boolean,
  ) {
    const { clients } = run;
    const nodes = (this.nodes = run.busiestNodes(
      Math.max(Math.floor((162 - 16 * run.clients.length) / 21), 3),
    ));
    const width = narrow ? 390 : 1280;
    this.clientRowHeight = Math.min(26, 162 / (clients.length + 1.4 * nodes.length));
    this.nodeRowHeight = this.clientRowHeight * 1.4;
    this.fontSize = Math.min(narrow ? 12 : 15.5, this.nodeRowHeight * 0.5);
    clients.forEach((client, row) => this.rows.set(client, this.clientRowHeight * (row + 0.5)));
    nodes.forEach((node, row) =>
      this.rows.set(-1 - node, this.clientRowHeight * clients.length + this.nodeRowHeight * (row + 0.5)),
    );
    this.bottom = this.clientRowHeight * clients.length + this.nodeRowHeight * nodes.length;
    const [start, end] = narrow ? [58, 376] : [146, 1210];
    const spans = run.operations.map(({ call, end: returnTime }): [number, number] => [
      call,
      Math.min(returnTime, run.end),
    ]);
    const last = Math.max(run.end, 1);
    this.axis = new Axis(
      0,
      last,
      start,
      end - start,
      computeBreaks(spans, 0, last, end - start, MIN_OPERATION_WIDTH),
    );
    const clip = `until${clipCount++}`;
    const clipped = svgEl(
      "g",
      { "clip-path": `url(#${clip})` },
      ...this.drawTracks(),
      ...this.drawMessages(),
      ...this.drawStateBars(),
      ...this.drawLeases(),
      ...this.drawFaults(),
      ...this.drawOperations(),
    );
    const overlays = this.deferred.map(({ element }) => element);
    this.svg = svgEl(
      "svg",
      {
        viewBox: `0 -8 ${width} ${HEIGHT + 8}`,
        class: "mini-timeline",
        role: "img",
        "aria-label": "Timeline of the run",
      },
      svgEl("defs", {}, svgEl("clipPath", { id: clip }, this.clipRect)),
      svgEl("path", { d: `M${start - (narrow ? 50 : 82)} -7H${end}`, class: "rule" }),
      ...this.drawNames(start),
      clipped,
      this.playhead,
      ...overlays,
      ...this.drawTicks(),
      this.timeLabel,
    );
  }

  /** Reveals the timeline up to `time`. */
  seek(time: number, showsAnomaly: boolean): void {
    const x = this.axis.position(time);
    this.svg.classList.toggle("shows-verdict", showsAnomaly);
    this.clipRect.setAttribute("width", String(x));
    this.playhead.setAttribute("d", `M${x.toFixed(1)} -7V${this.bottom + 2}`);
    for (const { element, from } of this.deferred) element.style.display = from <= x + 0.5 ? "" : "none";
    const label = formatTime(this.run.view, time);
    const half = measureText(label, this.fontSize) / 2;
    const [left, right] = this.narrow ? [0, 390] : [0, 1280];
    this.timeLabel.textContent = label;
    this.timeLabel.setAttribute("x", String(Math.min(Math.max(x - half, left), right - 2 * half)));
    this.timeLabel.setAttribute("y", String(this.bottom + 17));
    this.timeLabel.setAttribute("font-size", String(this.fontSize));
    for (const tick of this.svg.querySelectorAll<SVGTextElement>(".mark")) {
      const tickX = Number(tick.getAttribute("x"));
      tick.style.display =
        tickX <= x && Math.abs(tickX - x) > half + measureText(tick.textContent, this.fontSize, false) / 2 + 8
          ? ""
          : "none";
    }
  }

  private rowY(endpoint: number): number {
    return this.rows.get(endpoint) ?? 0;
  }

  /** Adds a label that is centred on `y`, and appears once the playhead reaches `from`. */
  private deferLabel(text: string, x: number, y: number, className: string, from: number): void {
    const style = { size: this.fontSize, bold: true, class: className };
    this.deferred.push({ element: drawText(x, y + this.fontSize * 0.36, text, style), from });
  }

  private drawNames(start: number): SVGTextElement[] {
    const { view, clients } = this.run;
    const drawName = (label: string, endpoint: number): SVGTextElement =>
      drawText(
        start - 10,
        this.rowY(endpoint) + this.fontSize * 0.36,
        truncateText(label, start - 14, this.fontSize) || "…",
        { size: this.fontSize, anchor: "end", bold: true },
      );
    return [
      ...clients.map((client) => drawName(view.clients[client] ?? "", client)),
      ...this.nodes.map((node) => drawName(at(view.nodes, node).name, -1 - node)),
    ];
  }

  private drawTracks(): SVGElement[] {
    return this.run.clients.map((client) =>
      drawPath(`M${this.axis.start} ${this.rowY(client)}H${this.axis.start + this.axis.length}`, "track"),
    );
  }

  /** Draws each node's state as a bar that is split wherever its first value or its status changes. */
  private drawStateBars(): SVGElement[] {
    const elements: SVGElement[] = [];
    const height = this.nodeRowHeight * 0.62;
    for (const node of this.nodes) {
      const states = this.run.walkthrough.servers[node] ?? [];
      const valueAt = (index: number): string => states[index]?.[4].map(([, value]) => value)[0] ?? "";
      const keyValueAt = (index: number): string => {
        const [key, value] = states[index]?.[4][0] ?? [null, ""];
        const name = key === null ? "" : (this.run.view.keys[key] ?? "");
        return name === "" || value === "" ? value : `${name}=${value}`;
      };
      const looksSame = (a: number, b: number): boolean =>
        valueAt(a) === valueAt(b) && states[a]?.[3] === states[b]?.[3];
      const starts = states
        .map((_, index) => index)
        .filter((index) => index === 0 || !looksSame(index, index - 1));
      starts.forEach((index, position) => {
        const state = at(states, index);
        const [from, to] = [
          this.axis.position(state[0]),
          this.axis.position(states[starts[position + 1] ?? -1]?.[0] ?? this.run.end),
        ];
        const y = this.rowY(-1 - node);
        if (isDown(state)) {
          this.deferred.push({ element: drawCross(from + 9, y, 5, ""), from: from + 14 });
          return;
        }
        if (to - from < 0.5) return;
        elements.push(
          svgEl("rect", {
            x: from + 1,
            y: y - height / 2,
            width: Math.max(to - from - 1, 0),
            height,
            class: isLeader(state) ? "bar lead" : "bar",
          }),
        );
        const candidates = [this.narrow ? "" : keyValueAt(index), valueAt(index)].filter(Boolean);
        const label =
          candidates.find((candidate) => from + 9 + measureText(candidate, this.fontSize) < to) ??
          (isLeader(state) ? state[1] : "");
        const end = from + 6 + measureText(label, this.fontSize);
        const className = isLeader(state) ? "inside lead" : "inside";
        if (label !== "" && end < to - 3) this.deferLabel(label, from + 6, y, className, end);
      });
    }
    return elements;
  }

  /** Underlines each node's bar while its lease is valid by its own clock. */
  private drawLeases(): SVGElement[] {
    return this.nodes.flatMap((node) => {
      const states = this.run.walkthrough.servers[node] ?? [];
      const y = this.rowY(-1 - node) + this.nodeRowHeight * 0.31 + 2;
      return states.flatMap((state, index) => {
        const to = Math.min(leaseEnd(this.run, state) ?? 0, states[index + 1]?.[0] ?? this.run.end);
        return isDown(state) || to <= state[0]
          ? []
          : [drawPath(`M${this.axis.position(state[0])} ${y}H${this.axis.position(to)}`, "lease")];
      });
    });
  }

  /** Returns the y coordinate of a partition's barrier, if it separates nodes that have a row. */
  private barrierY({ side }: Fault): number | undefined {
    const { nodes } = this;
    const isolatedRows = nodes.filter((node) => side.includes(node)).map((node) => this.rowY(-1 - node));
    if (isolatedRows.length === 0 || isolatedRows.length === nodes.length) return undefined;
    return Math.min(...isolatedRows) > this.rowY(-1 - at(nodes, 0))
      ? Math.min(...isolatedRows) - this.nodeRowHeight / 2
      : Math.max(...isolatedRows) + this.nodeRowHeight / 2;
  }

  /** Draws each partition as a hatched line between the nodes that it separates. */
  private drawFaults(): SVGElement[] {
    return this.run.view.faults.flatMap((fault) => {
      const { from, to } = fault;
      const y = this.barrierY(fault);
      if (y === undefined || from > this.run.end) return [];
      const [x, end] = [this.axis.position(from), this.axis.position(to ?? this.run.end)];
      return [svgEl("rect", { x, y: y - 3, width: Math.max(end - x, 0), height: 6, fill: "url(#thin)" })];
    });
  }

  private drawMessages(): SVGElement[] {
    return [...this.run.messages.values()].flatMap(({ from, to, sent, ended, lost, droppedBy }) => {
      if (!this.rows.has(from) || !this.rows.has(to)) return [];
      const direction = Math.sign(this.rowY(to) - this.rowY(from));
      const inset = (endpoint: number): number =>
        nodeIndex(endpoint) < 0 ? Math.min(8, this.clientRowHeight / 2) : this.nodeRowHeight * 0.31;
      const [y1, y2] = [this.rowY(from) + direction * inset(from), this.rowY(to) - direction * inset(to)];
      const arrived = isFinite(ended) ? ended : this.run.end;
      const barrier = droppedBy === undefined ? undefined : this.barrierY(droppedBy);
      const isBetween = barrier !== undefined && (barrier - y1) * (barrier - y2) < 0;
      const fraction = !lost ? 1 : isBetween ? (barrier - y1) / (y2 - y1) : 0.8;
      const [x1, x2] = [this.axis.position(sent), this.axis.position(arrived)];
      const [x, y] = [x1 + (x2 - x1) * fraction, y1 + (y2 - y1) * fraction];
      if (lost && arrived <= this.run.end)
        this.deferred.push({ element: drawCross(x, y, 3.8, "small"), from: x });
      return [drawPath(`M${x1.toFixed(1)} ${y1.toFixed(1)}L${x.toFixed(1)} ${y.toFixed(1)}`, "thin")];
    });
  }

  private drawOperations(): SVGElement[] {
    const { operations, view } = this.run;
    const height = Math.min(17, this.clientRowHeight - 4);
    return operations.map((operation) => {
      const { client, call, end, read, tone, index } = operation;
      const y = this.rowY(client);
      const [x, to] = [this.axis.position(call), this.axis.position(Math.min(end, this.run.end))];
      const rank = view.numbered.indexOf(index);
      const laterCallPositions = operations
        .filter((other) => other.client === client && other.call > call)
        .map((other) => this.axis.position(other.call));
      // The bar grows to fit its label, unless there is no room.
      const labelWidth = measureText(opLabel(rank), 12) + 5;
      const hasLabel =
        rank >= 0 &&
        height > 11 &&
        x + labelWidth <= Math.min(...laterCallPositions) &&
        (!this.narrow || to - x >= labelWidth);
      const width = Math.max(to - x, hasLabel ? labelWidth : MIN_OPERATION_WIDTH);
      const available = Math.min(...laterCallPositions, this.narrow ? 390 : 1280) - x - width - 10;
      const label =
        measureText(operation.text, this.fontSize) <= available
          ? operation.text
          : measureText(operation.value, this.fontSize) <= available
            ? operation.value
            : "";
      const className = `done ${read ? "read" : ""} ${rank < 0 ? "pale" : tone}`;
      if (label !== "" && end <= this.run.end)
        this.deferLabel(label, x + width + 5, y, rank < 0 ? "pale" : tone, to);
      if (hasLabel)
        this.deferred.push({
          element: drawText(x + width / 2, y + 3.5, opLabel(rank), {
            size: 12,
            anchor: "middle",
            bold: true,
            class: `number ${className}`,
          }),
          from: to,
        });
      return svgEl("rect", { x, y: y - height / 2, width, height, rx: 4, class: className });
    });
  }

  private drawTicks(): SVGTextElement[] {
    const { view } = this.run;
    const size = this.fontSize;
    const ticks = this.axis
      .ticks(this.narrow ? 56 : 100, view.unit !== "ns")
      .map((time): [number, string] => [
        this.axis.position(time),
        formatTime(view, time).replace(/^event | \S+$/g, ""),
      ]);
    const gaps = this.axis.breaks.map(({ from, to }): [number, string] => [
      (this.axis.position(from) + this.axis.position(to)) / 2,
      "//",
    ]);
    const visible = ticks.filter(([x]) => gaps.every(([gap]) => Math.abs(gap - x) > 44));
    return [...visible, ...gaps].map(([x, label]) =>
      drawText(x, this.bottom + 17, label, { size, anchor: "middle", class: "mark dim" }),
    );
  }
}
