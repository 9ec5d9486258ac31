// The name and track of each of the timeline's lanes.

import { at } from "../data";
import { densityHistogram } from "./density";
import { type Lane, type Lanes } from "./lanes";
import { centredText, svgEl, textWidth, truncate } from "../dom";
import { GUTTER } from "./constants";
import { type TimelineCanvas } from "./canvas";

export function drawLanes(canvas: TimelineCanvas): void {
  const { lanes, view, axis } = canvas;
  const [first, second] = [...lanes.rows.values()];
  const rowName = (row: number): string => (view.threads ? String(row) : at(view.clients, row));
  const spacing = first === undefined || second === undefined ? Infinity : second.start - first.start;
  // Stagger the client names over two rows if they are too long to fit side by side.
  const staggerNames =
    canvas.vertical && [...lanes.rows.keys()].some((row) => textWidth(rowName(row), 14, 500) > spacing - 6);
  const drawName = (text: string, lane: Lane, heading: string, node = -1, line = 0): void => {
    const middle = lane.start + lane.size / 2;
    const attributes =
      canvas.options.editable && node >= 0
        ? {
            "data-server": node,
            tabindex: 0,
            role: "button",
            "aria-label": `${text}: crash, pause or isolate this node`,
          }
        : {};
    const addName = (name: string, x: number, y: number, anchor: string): void =>
      canvas.background.append(
        svgEl("text", { x, y, "text-anchor": anchor, class: "m", ...attributes }, name),
      );
    if (canvas.vertical) {
      const truncated = truncate(text, staggerNames && node < 0 ? 2 * spacing - 8 : lane.size + 20, 14, 500);
      const width = textWidth(truncated, 14, 500);
      const lines = [line, 1 - line].map((row) => ({
        x: middle - width / 2,
        y: 21 - 16 * row,
        width,
        height: 16,
      }));
      const box = lines.find((candidate) => canvas.isClear(candidate));
      if (box === undefined) return;
      canvas.textBounds.push(box);
      canvas.placer.reserve(box);
      addName(truncated, middle, box.y + 13, "middle");
      return;
    }
    const available = GUTTER - 18;
    canvas.placer.reserve({ x: 0, y: middle - 8, width: available, height: 16 });
    const fits = textWidth(text, 14, 500) <= available - textWidth(heading) - 8;
    addName(truncate(text, available, 14, 500) || "…", available, middle + 5, "end");
    if (heading !== "" && fits)
      canvas.background.append(svgEl("text", { x: 0, y: middle + 5, class: "dim" }, heading));
  };
  let heading = view.threads ? "thread" : "client";
  for (const [position, [row, lane]] of [...lanes.rows].entries()) {
    drawName(rowName(row), lane, heading, -1, staggerNames ? (lanes.rows.size - position) % 2 : 0);
    heading = "";
    const middle = lane.start + lane.size / 2;
    const [x1, y1] = canvas.point(axis.from, middle);
    const [x2, y2] = canvas.point(axis.to, middle);
    canvas.lineLayer.append(svgEl("line", { x1, y1, x2, y2, class: "track" }));
  }
  heading = "node";
  for (const [node, lane] of lanes.nodes) {
    drawName(at(view.nodes, node).name, lane, heading, node);
    heading = "";
  }
  if (lanes.overflow !== null) drawOverflowLane(canvas, lanes.overflow);
}

/** Draws a histogram of the operations of the clients that do not have their own lane. */
function drawOverflowLane(
  canvas: TimelineCanvas,
  { lane, rows, operations }: NonNullable<Lanes["overflow"]>,
): void {
  const count = operations.length;
  const path = densityHistogram(canvas, lane, operations);
  canvas.background.append(svgEl("path", { d: path, class: "density" }));
  const text = `${count.toLocaleString("en")} more operation${count === 1 ? "" : "s"} by ${rows} ${canvas.view.threads ? "thread" : "client"}${rows === 1 ? "" : "s"}`;
  if (canvas.vertical) {
    canvas.placer.reserve({ x: lane.start - 6, y: 37, width: lane.size + 12, height: 16 });
    canvas.background.append(
      centredText(lane.start + lane.size / 2, 49, "dim s", `+${rows}`, svgEl("title", {}, text)),
    );
    return;
  }
  canvas.background.append(svgEl("text", { x: GUTTER, y: lane.start - 6, class: "dim" }, text));
  canvas.placer.reserve({ x: GUTTER, y: lane.start - 18, width: textWidth(text), height: 16 });
}
