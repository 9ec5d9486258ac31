// Draws the candidate linearizations (the orders that respect real time), each up to its first invalid
// result. If that result would have been valid at exactly one earlier position, an arrow points back to it.

import { at, type CandidateOrder } from "../data";
import { opLabel } from "../describe";
import { svgEl } from "../dom";
import {
  drawCross,
  drawArrowhead,
  drawPath,
  truncateText,
  drawText,
  drawCheckMark,
  measureText,
  type Group,
} from "./shapes";
import type { Run } from "./run";

const MAX_ORDERS = 3;
const ANOMALY_CLASS = "got";

/** The font size below which a label is split into two lines instead. */
const MIN_LINE_SIZE = 16;

/** An operation's drawing, with the operation's position in its order as `step`. */
export interface OrderElement {
  element: Group;
  step: number;
}

/** Returns the number of steps in the longest order. */
const longest = (orders: CandidateOrder[]): number => Math.max(...orders.map(({ steps }) => steps.length), 1);

/** Splits a text at the space that is closest to its middle. */
function splitEvenly(text: string): string[] {
  const distance = (index: number): number => Math.abs(index - text.length / 2);
  const [space] = [...text.matchAll(/ /g)]
    .map(({ index }) => index)
    .sort((a, b) => distance(a) - distance(b));
  return space === undefined ? [text] : [text.slice(0, space), text.slice(space + 1)];
}

/** Draws one step of an order: the operation, with the object's state below it. */
function drawStepCard(
  [operation, label, state]: [number, string, string],
  box: { x: number; y: number; width: number; height: number },
  run: Run,
  isInvalid: boolean,
  size: number,
): Group {
  const { x, y, width, height } = box;
  const { view } = run;
  const read = view.labels[at(view.operations.label, operation)]?.read === true;
  const rank = view.numbered.indexOf(operation);
  const labelHeight = height * 0.6;
  const fitFontSize = (content: string, maxWidth: number, maxSize: number): number =>
    Math.max(Math.min(maxSize, (maxSize * maxWidth) / Math.max(measureText(content, maxSize), 1)), 11);
  const lines =
    measureText(label, MIN_LINE_SIZE) > width - 20 && labelHeight > 44 ? splitEvenly(label) : [label];
  const maxLabelSize = lines.length > 1 ? Math.min(size, 18) : size;
  const labelSize = Math.min(...lines.map((line) => fitFontSize(line, width - 14, maxLabelSize)));
  const stateSize = fitFontSize(state, width - 12, size * 0.82);
  const group = svgEl(
    "g",
    { class: `card ${isInvalid ? ANOMALY_CLASS : read ? "read" : ""}` },
    svgEl("rect", { x, y, width, height: labelHeight, rx: 8 }),
    ...lines.map((line, index) =>
      drawText(
        x + width / 2,
        y + labelHeight / 2 + labelSize * (0.36 + 1.2 * (index - (lines.length - 1) / 2)),
        truncateText(line, width - 12, labelSize),
        { size: labelSize, anchor: "middle", bold: true },
      ),
    ),
    svgEl("rect", {
      x,
      y: y + labelHeight + 5,
      width,
      height: height - labelHeight - 5,
      rx: 4,
      class: isInvalid ? "state want" : "state",
    }),
    drawText(
      x + width / 2,
      y + labelHeight + 5 + (height - labelHeight - 5) / 2 + stateSize * 0.36,
      truncateText(state, width - 8, stateSize),
      { size: stateSize, anchor: "middle", bold: true, class: isInvalid ? "on" : "held-text" },
    ),
  );
  if (rank >= 0 && labelHeight > 50 && width > 120)
    group.append(drawText(x + 9, y + 17, opLabel(rank), { size: 14, class: "number" }));
  return group;
}

/** Draws the first few orders as rows, or as columns on narrow screens. */
export function drawCandidateOrders(run: Run, narrow: boolean): OrderElement[] {
  const orders = run.walkthrough.orders.slice(0, narrow ? 2 : MAX_ORDERS);
  const drawOrder = narrow ? drawOrderColumn : drawOrderRow;
  return orders.flatMap((_, index) => drawOrder(orders, index, run));
}

/** Returns the part of a scene that `drawCandidateOrders` uses. */
export function ordersViewBox({ walkthrough: { orders } }: Run, narrow: boolean): string {
  if (narrow) return `0 70 390 ${Math.min(104 * longest(orders), 392)}`;
  return orders.length === 1 ? "290 112 1280 192" : "290 0 1280 410";
}

function drawOrderRow(orders: CandidateOrder[], index: number, run: Run): OrderElement[] {
  const order = at(orders, index);
  const maxSteps = longest(orders);
  const [left, right] = [330, 1196];
  const gap = maxSteps > 4 ? 26 : maxSteps > 3 ? 40 : 84;
  const width = Math.min((right - left - gap * (maxSteps - 1)) / maxSteps, 280);
  const height = orders.length === 1 ? 132 : orders.length === 2 ? 108 : 84;
  const y = (404 / orders.length) * (index + 0.5) - height / 2 - 16;
  const size = maxSteps > 5 ? 17 : maxSteps > 3 ? 21 : 27;
  const x = (step: number): number => left + step * (width + gap);
  return order.steps.map((step, position) => {
    const isLast = position === order.steps.length - 1;
    const isInvalid = order.breaks && isLast;
    const card = drawStepCard(step, { x: x(position), y, width, height }, run, isInvalid, size);
    const element = svgEl("g", {}, card);
    const centerY = y + height * 0.3;
    if (position > 0)
      element.append(
        drawPath(
          `M${x(position) - gap + 4} ${centerY}H${x(position) - 12}`,
          `route ${isInvalid ? ANOMALY_CLASS : ""}`,
        ),
        drawArrowhead(x(position) - 3, centerY, 1, 0, isInvalid ? ANOMALY_CLASS : ""),
      );
    if (isLast)
      element.append(
        isInvalid
          ? drawCross(x(position) + width + 22, centerY, 11, ANOMALY_CLASS)
          : drawCheckMark(x(position) + width + 24, centerY, 12, "want"),
      );
    const validAfter = order.fits.at(-1);
    const bottom = y + height + 6;
    const from = x(position) + width / 2;
    if (!isInvalid) return { element, step: position };
    if (validAfter === undefined || order.fits.length > 1) {
      const label = validAfter === undefined ? "never valid" : "valid only earlier";
      element.append(
        drawText(from, bottom + 20, label, { anchor: "middle", bold: true, class: ANOMALY_CLASS }),
      );
      return { element, step: position };
    }
    const to = validAfter === 0 ? left - 24 : x(validAfter - 1) + width / 2;
    const label = validAfter === 0 ? "valid only at the start" : "valid only here";
    const labelWidth = measureText(label, 19) + 16;
    const centre = Math.min(Math.max((from + to) / 2, to + labelWidth / 2 + 14), from - labelWidth / 2 - 14);
    element.append(
      drawPath(
        `M${from} ${bottom}v16q0 10 -10 10H${to + 10}q-10 0 -10 -10V${bottom + 6}`,
        `route ${ANOMALY_CLASS}`,
      ),
      drawArrowhead(to, bottom, 0, -1, ANOMALY_CLASS),
      svgEl("rect", {
        x: centre - labelWidth / 2,
        y: bottom + 14,
        width: labelWidth,
        height: 24,
        class: "ground",
      }),
      drawText(centre, bottom + 33, label, { size: 19, anchor: "middle", bold: true, class: ANOMALY_CLASS }),
    );
    return { element, step: position };
  });
}

function drawOrderColumn(orders: CandidateOrder[], index: number, run: Run): OrderElement[] {
  const order = at(orders, index);
  const maxSteps = longest(orders);
  const columnWidth = 366 / orders.length;
  const width = orders.length === 1 ? 250 : columnWidth - 26;
  const rowHeight = Math.min(104, 392 / maxSteps);
  const [x, height] = [12 + index * columnWidth, rowHeight * 0.8];
  const size = Math.min(18, rowHeight * 0.22);
  const y = (position: number): number => 80 + position * rowHeight;
  return order.steps.map((step, position) => {
    const isLast = position === order.steps.length - 1;
    const isInvalid = order.breaks && isLast;
    const card = drawStepCard(step, { x, y: y(position), width, height }, run, isInvalid, size);
    const element = svgEl("g", {}, card);
    if (position > 0)
      element.append(drawArrowhead(x + width / 2, y(position) - 1, 0, 1, isInvalid ? ANOMALY_CLASS : ""));
    const centerY = y(position) + height * 0.3;
    if (isLast)
      element.append(
        isInvalid
          ? drawCross(x + width + 13, centerY, 7, ANOMALY_CLASS)
          : drawCheckMark(x + width + 14, centerY, 9, "want"),
      );
    const validAfter = order.fits.at(-1);
    if (isInvalid && validAfter !== undefined && validAfter > 0 && order.fits.length === 1) {
      const [from, to] = [y(position) + height * 0.82, y(validAfter - 1) + height * 0.82];
      element.append(
        drawPath(`M${x + width + 3} ${from}h7q8 0 8 -8V${to + 8}q0 -8 -8 -8h-3`, `route ${ANOMALY_CLASS}`),
        drawArrowhead(x + width + 3, to, -1, 0, ANOMALY_CLASS),
      );
      const style = { size: 14, bold: true, class: ANOMALY_CLASS };
      if (orders.length === 1)
        element.append(
          drawText(x + width + 26, (from + to) / 2, "valid only", style),
          drawText(x + width + 26, (from + to) / 2 + 17, "here", style),
        );
    }
    return { element, step: position };
  });
}

/** Draws the explanation as wrapped text. Used when there are no orders to draw. */
export function drawExplanation(run: Run, narrow: boolean): Group {
  const [size, left, maxWidth] = narrow ? [15, 14, 362] : [22, 330, 900];
  const group = svgEl("g");
  let y = narrow ? 96 : 40;
  for (const sentence of run.view.proof) {
    let line = "";
    const flushLine = (): void => {
      group.append(drawText(left, y, line, { size }));
      y += size * 1.35;
    };
    for (const word of sentence.split(" ")) {
      if (line !== "" && measureText(`${line} ${word}`, size, false) > maxWidth) {
        flushLine();
        line = "";
      }
      line = line === "" ? word : `${line} ${word}`;
    }
    flushLine();
    y += size * 0.5;
    if (y > (narrow ? 460 : 390)) break;
  }
  return group;
}
