// The charts of a cluster's entire run: latency, traffic between hosts, and the data that power losses discarded.

import { at, type Hosts, type View } from "./data";
import { centredText, htmlEl, svgEl, truncate } from "./dom";
import { eventRow, namedSection, smallPrint, timeButton } from "./elements";
import { Axis, formatDuration, formatTime } from "./time";
import type { Viewport } from "./timeline/types";

/** The sizes of the charts, in pixels. */
const [LABEL_WIDTH, TOTAL_WIDTH, LATENCY_HEIGHT, LINK_HEIGHT] = [150, 170, 130, 18];
const MAX_DISCARDED_ROWS = 30;

const count = (number: number): string => number.toLocaleString("en");

/** Draws the charts once, and afterwards only moves the frame that marks the timeline's range. */
export class HostCharts {
  readonly element = htmlEl("div", { class: "hosts" });
  private axis: Axis | undefined;
  private width = 0;

  constructor(
    private readonly view: View,
    private readonly hosts: Hosts,
  ) {}

  update(viewport: Viewport, width: number): void {
    if (this.axis === undefined || width !== this.width) {
      const [left, right] = width < 560 ? [90, 0] : [LABEL_WIDTH, TOTAL_WIDTH];
      [this.axis, this.width] = [new Axis(0, this.view.end, left, width - left - right), width];
      this.element.replaceChildren(
        ...this.latency(this.axis),
        ...this.traffic(this.axis),
        ...this.discarded(),
      );
    }
    const [from, to] = [this.axis.position(viewport.from), this.axis.position(viewport.to)];
    for (const frame of this.element.querySelectorAll(".visible")) {
      frame.setAttribute("x", String(from));
      frame.setAttribute("width", String(Math.max(to - from, 2)));
    }
  }

  /** Renders a chart over the shaded faults. A click moves the timeline's cursor. */
  private chart(
    title: string,
    legend: string,
    axis: Axis,
    height: number,
    content: SVGElement[],
  ): HTMLElement {
    const { view } = this;
    const faults = view.faults.map(({ from, to, label }) => {
      const [x, end] = [axis.position(from), axis.position(to ?? view.end)];
      const box = { x, y: 0, width: Math.max(end - x, 2), height, class: "shade" };
      return svgEl("rect", box, svgEl("title", {}, `${formatTime(view, from)}: ${label}`));
    });
    const ticks = axis
      .ticks(90, false)
      .map((time) => centredText(axis.position(time), height + 16, "", formatTime(view, time)));
    const frame = svgEl("rect", { y: 0, height, class: "visible" });
    const size = { width: this.width, height: height + 22, role: "img", "aria-label": `${title}. ${legend}` };
    const svg = svgEl("svg", size, ...faults, ...content, frame, ...ticks);
    // The page moves the cursor to the `data-time` of a clicked element.
    svg.addEventListener("click", (event) => {
      svg.dataset.time = String(Math.round(axis.time(event.clientX - svg.getBoundingClientRect().left)));
    });
    return namedSection(title, "", svg, smallPrint(legend));
  }

  private latency(axis: Axis): HTMLElement[] {
    const { call, end, outcome } = this.view.operations;
    const points = call.flatMap((time, index) => {
      const ended = end[index] ?? this.hosts.errors[index]?.at ?? null;
      const power = ended === null ? undefined : Math.log10(Math.max(ended - time, 1000));
      return [{ time, power, isOk: outcome[index] === "o" }];
    });
    const powers = points.flatMap(({ power }) => power ?? []);
    if (powers.length === 0) return [];
    const low = Math.floor(powers.reduce((a, b) => Math.min(a, b)));
    const high = Math.max(Math.ceil(powers.reduce((a, b) => Math.max(a, b))), low + 1);
    const y = (power: number): number =>
      LATENCY_HEIGHT - 8 - ((power - low) / (high - low)) * (LATENCY_HEIGHT - 22);
    const dots = (isOk: boolean): SVGElement => {
      const shown = points.filter((point) => point.isOk === isOk);
      const moves = shown.map(
        ({ time, power }) =>
          `M${axis.position(time).toFixed(1)} ${power === undefined ? 3 : y(power).toFixed(1)}h0`,
      );
      return svgEl("path", { d: moves.join(""), class: isOk ? "dots" : "dots bad" });
    };
    const labels = Array.from({ length: high - low + 1 }, (_, step) =>
      svgEl(
        "text",
        { x: axis.start - 8, y: y(low + step) + 4, "text-anchor": "end" },
        formatDuration(10 ** (low + step)),
      ),
    );
    const legend =
      "Each dot is an operation, orange unless it succeeded. Those that never ended are at the top. Faults are shaded.";
    return [this.chart("Latency", legend, axis, LATENCY_HEIGHT, [...labels, dots(true), dots(false)])];
  }

  private traffic(axis: Axis): HTMLElement[] {
    const { links, width } = this.hosts;
    if (links.length === 0) return [];
    const busiest = links.flatMap(({ bins }) => bins).reduce((most, [, a, b]) => Math.max(most, a + b), 1);
    const rows = links.flatMap(({ from, to, bytes, bins }, row) => {
      const bottom = (row + 1) * LINK_HEIGHT - 2;
      const bars = (column: 1 | 2): SVGElement => {
        const moves = bins.map((bin) => {
          const height = 2 + (Math.log(bin[column]) / Math.log(busiest + 1)) * (LINK_HEIGHT - 6);
          return bin[column] === 0
            ? ""
            : `M${axis.position((bin[0] + 0.5) * width).toFixed(1)} ${bottom}v-${height.toFixed(1)}`;
        });
        return svgEl("path", { d: moves.join(""), class: column === 1 ? "bars" : "bars bad" });
      };
      const [delivered = 0, dropped = 0] = [1, 2].map((column) =>
        bins.reduce((sum, bin) => sum + at(bin, column), 0),
      );
      const route = `${at(this.view.nodes, from).name} → ${at(this.view.nodes, to).name}`;
      const total = `${count(delivered + dropped)}${dropped > 0 ? `, ${count(dropped)} dropped` : ""}`;
      const title = svgEl(
        "title",
        {},
        `${route}: ${count(delivered)} delivered, ${count(dropped)} dropped, ${count(bytes)} bytes`,
      );
      const name = truncate(route, axis.start - 8, 13);
      return [
        svgEl("text", { x: axis.start - 8, y: bottom - 2, "text-anchor": "end" }, name, title),
        bars(1),
        bars(2),
        svgEl("text", { x: axis.start + axis.length + 8, y: bottom - 2 }, total),
      ];
    });
    const legend = "Packets on each link, on a logarithmic scale. Dropped packets are orange.";
    return [this.chart("Traffic", legend, axis, links.length * LINK_HEIGHT, rows)];
  }

  private discarded(): HTMLElement[] {
    const { view, hosts } = this;
    if (hosts.discarded.length === 0) return [];
    const rows = hosts.discarded
      .slice(0, MAX_DISCARDED_ROWS)
      .map(([time, node, text]) => eventRow(timeButton(view, time), at(view.nodes, node).name, text));
    const rest = hosts.discarded.length - rows.length;
    const note = rest > 0 && smallPrint(`The event log has ${count(rest)} more under Disk.`);
    const table = htmlEl("table", { class: "events" }, htmlEl("tbody", {}, ...rows));
    return [namedSection("Power losses", "", table, note)];
  }
}
