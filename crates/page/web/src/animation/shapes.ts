// Drawing primitives for the animation: text, message labels and symbols.

import { svgEl, truncate, textWidth } from "../dom";

export type Group = SVGGElement;

export interface TextStyle {
  size?: number | undefined;
  /** `start`, `middle` or `end`. */
  anchor?: string;
  bold?: boolean;
  class?: string;
}

/** Draws a single line of text. */
export function drawText(
  x: number,
  y: number,
  text: string,
  { size = 20, anchor = "start", bold = false, class: className = "" }: TextStyle = {},
): SVGTextElement {
  return svgEl(
    "text",
    { x, y, "text-anchor": anchor, "font-size": size, class: `${bold ? "m " : ""}${className}`.trim() },
    text,
  );
}

/** Returns the width of `text`. It is measured at size 100 and scaled, so all sizes share one cache entry. */
export const measureText = (text: string, size: number, bold = true): number =>
  textWidth(text, 100, bold ? 500 : 400) * (size / 100);

/** Truncates `text` to `maxWidth`. */
export const truncateText = (text: string, maxWidth: number, size: number, bold = true): string =>
  truncate(text, (maxWidth * 100) / size, 100, bold ? 500 : 400);

export const drawPath = (d: string, className: string): SVGPathElement =>
  svgEl("path", { d, class: className });

export function drawCross(x: number, y: number, r: number, className: string): SVGPathElement {
  return drawPath(
    `M${x - r} ${y - r}L${x + r} ${y + r}M${x + r} ${y - r}L${x - r} ${y + r}`,
    `sign ${className}`,
  );
}

export function drawCheckMark(x: number, y: number, r: number, className: string): SVGPathElement {
  return drawPath(`M${x - r} ${y}l${r * 0.7} ${r * 0.7}L${x + r} ${y - r * 0.75}`, `sign ${className}`);
}

/** Draws an arrowhead that points in the direction (dx, dy). */
export function drawArrowhead(
  x: number,
  y: number,
  dx: number,
  dy: number,
  className: string,
): SVGPathElement {
  const length = Math.hypot(dx, dy) || 1;
  const [ux, uy] = [dx / length, dy / length];
  return drawPath(
    `M${x} ${y}L${x - 11 * ux + 5 * uy} ${y - 11 * uy - 5 * ux}L${x - 11 * ux - 5 * uy} ${y - 11 * uy + 5 * ux}Z`,
    `tip ${className}`,
  );
}

/** Returns the width and height of a message label. */
export const measureLabel = (text: string, size: number, lost: boolean): [number, number] => [
  Math.max(...text.split("\n").map((line) => measureText(line, size))) + size * (lost ? 2.05 : 0.9),
  size * (0.2 + 1.2 * text.split("\n").length),
];

/** Draws a message label centred on the origin, with a cross if the message is dropped. */
export function drawLabel(text: string, size: number, lost: boolean, className: string): Group {
  const [width, height] = measureLabel(text, size, lost);
  const shift = lost ? -size * 0.58 : 0;
  const group = svgEl(
    "g",
    { class: `label ${className}` },
    svgEl("rect", { x: -width / 2, y: -height / 2, width, height, rx: size * 0.7 }),
    ...text.split("\n").map((line, index) =>
      drawText(shift, size * (1.06 + 1.2 * index) - height / 2, line, {
        size,
        anchor: "middle",
        bold: true,
      }),
    ),
  );
  if (lost) group.append(drawCross(width / 2 - size * 0.75, 0, size * 0.25, ""));
  return group;
}
