// Labels for the narrow node columns of a vertical timeline.

import type { StateBar } from "../data";
import { centredText, svgEl, textWidth, truncate, type Box } from "../dom";

/**
 * Draws a node's value and role, rotated if the column is too narrow. `claim` reserves the bounds of a label,
 * and returns false if they are taken.
 */
export function drawColumnLabels(
  bar: StateBar,
  roles: string[],
  box: Box,
  classes: string,
  claim: (box: Box) => boolean,
): SVGTextElement[] {
  const texts: SVGTextElement[] = [];
  const [middle, maxWidth, end] = [box.x + box.width / 2, box.width - 3, box.y + box.height - 5];
  let nextY = box.y + 7;
  /** Draws the first alternative that fits, in a smaller font if necessary. Returns whether one did. */
  const drawFirstFitting = (weight: number, ...alternatives: string[]): boolean => {
    const candidates = [13, 12].flatMap((size) =>
      alternatives.map((text) => ({ text, size, width: textWidth(text, size, weight) })),
    );
    const className = (size: number): string =>
      `${weight === 500 ? "m " : ""}${size === 13 ? "s" : "xs"} on ${classes}`;
    const horizontal = nextY + 13 <= end + 5 ? candidates.find(({ width }) => width <= maxWidth) : undefined;
    const rotated = candidates.find(({ width }) => width <= end - nextY);
    if (horizontal !== undefined) {
      const { text, size, width } = horizontal;
      if (!claim({ x: middle - width / 2 - 1, y: nextY - 3, width: width + 2, height: 16 })) return false;
      texts.push(centredText(middle, nextY + 9, className(size), text));
      nextY += 17;
    } else if (rotated !== undefined) {
      const { text, size, width } = rotated;
      if (!claim({ x: middle - 9, y: nextY - 3, width: 17, height: width + 5 })) return false;
      const transform = `translate(${middle - 4.5} ${nextY}) rotate(90)`;
      texts.push(svgEl("text", { transform, class: className(size) }, text));
      nextY += width + 6;
    } else return false;
    return true;
  };
  // For a lock, show only the holder. Omit the key if the value does not fit with it.
  const fullValue = bar.value.replace(/^held by (.*?)(?: until .*)?$/, "$1");
  const value = fullValue.replace(/^[^,=]*=/, "");
  if (fullValue !== "" && !drawFirstFitting(500, fullValue, value))
    drawFirstFitting(500, truncate(value, maxWidth, 13, 500));
  roles.some((role) => drawFirstFitting(400, role));
  return texts;
}
