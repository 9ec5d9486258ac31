// The caption above the scene.

import type { Span } from "../data";
import { htmlEl } from "../dom";

export const renderCaption = (spans: Span[]): (HTMLElement | string)[] =>
  spans.map(({ text, tone }) => (tone === "" ? text : htmlEl("span", { class: tone }, text)));

/** Reduces a caption's font size until it fits. */
export function fitCaption(caption: HTMLElement): void {
  caption.style.fontSize = "";
  const size = parseFloat(getComputedStyle(caption).fontSize);
  const isTooLong = (): boolean =>
    caption.scrollWidth > caption.clientWidth || caption.scrollHeight > caption.clientHeight;
  for (let scale = 0.95; scale > 0.5 && isTooLong(); scale -= 0.05)
    caption.style.fontSize = `${size * scale}px`;
}
