// Helpers for creating DOM elements and for measuring and placing text. Strings are never parsed as markup.

const SVG_NAMESPACE = "http://www.w3.org/2000/svg";

/** `true` sets an attribute that has no value, such as `disabled`. `false`, `undefined` and `""` omit it. */
export type Attributes = Record<string, string | number | boolean | undefined>;
export type Content = Element | string;
/** Content that is left out if it is `false` or `undefined`, as in `isEdited && element`. */
export type OptionalContent = Content | false | undefined;

/** Returns the elements that are not `false` or `undefined`. */
export const present = (...items: (HTMLElement | false | undefined)[]): HTMLElement[] =>
  items.filter((item) => item !== false && item !== undefined);

function populate<E extends Element>(element: E, attributes: Attributes, content: OptionalContent[]): E {
  for (const [name, value] of Object.entries(attributes)) {
    if (typeof value === "boolean") element.toggleAttribute(name, value);
    else if (value !== undefined && value !== "")
      element.setAttribute(name, typeof value === "number" ? String(Number(value.toFixed(2))) : value);
  }
  element.append(...content.filter((item) => item !== false && item !== undefined));
  return element;
}

/** Creates an SVG element. */
export function svgEl<K extends keyof SVGElementTagNameMap>(
  name: K,
  attributes: Attributes = {},
  ...content: OptionalContent[]
): SVGElementTagNameMap[K] {
  return populate(document.createElementNS(SVG_NAMESPACE, name), attributes, content);
}

/** Creates an HTML element. */
export function htmlEl<K extends keyof HTMLElementTagNameMap>(
  name: K,
  attributes: Attributes = {},
  ...content: OptionalContent[]
): HTMLElementTagNameMap[K] {
  return populate(document.createElement(name), attributes, content);
}

/** Creates SVG text whose baseline is centred on a point. */
export const centredText = (x: number, y: number, className: string, ...content: Content[]): SVGTextElement =>
  svgEl("text", { x, y, "text-anchor": "middle", class: className }, ...content);

/** Calls `show` once, when an element comes within `rootMargin` of the window. */
export function whenVisible(element: Element, rootMargin: string, show: () => void): void {
  const onChange = (entries: IntersectionObserverEntry[], observer: IntersectionObserver): void => {
    if (!entries.some(({ isIntersecting }) => isIntersecting)) return;
    observer.disconnect();
    show();
  };
  new IntersectionObserver(onChange, { rootMargin }).observe(element);
}

const measuringContext = document.createElement("canvas").getContext("2d");
const widthCache = new Map<string, number>();

/** Returns the width of `text` in the report's font, in pixels. */
export function textWidth(text: string, size = 14, weight = 400): number {
  const key = `${weight} ${size} ${text}`;
  let width = widthCache.get(key);
  if (width === undefined) {
    if (measuringContext === null) return text.length * size * 0.55;
    measuringContext.font = `${weight} ${size}px Fira, system-ui, sans-serif`;
    width = measuringContext.measureText(text).width;
    if (widthCache.size > 20_000) widthCache.clear();
    widthCache.set(key, width);
  }
  return width;
}

/** Discards the cached widths. Call this once the fonts have loaded. */
export function clearWidthCache(): void {
  widthCache.clear();
}

/**
 * Truncates `text` to `maxWidth` with an ellipsis. Returns an empty string if it must be truncated and fewer
 * than three characters fit.
 */
export function truncate(text: string, maxWidth: number, size = 14, weight = 400): string {
  if (textWidth(text, size, weight) <= maxWidth) return text;
  const chars = Array.from(text);
  let [low, high] = [0, chars.length];
  while (low < high) {
    const middle = (low + high + 1) >> 1;
    if (textWidth(`${chars.slice(0, middle).join("")}…`, size, weight) <= maxWidth) low = middle;
    else high = middle - 1;
  }
  return low < 3 ? "" : `${chars.slice(0, low).join("").trimEnd()}…`;
}

export interface Box {
  x: number;
  y: number;
  width: number;
  height: number;
}

export const intersects = (a: Box, b: Box): boolean =>
  a.x < b.x + b.width && b.x < a.x + a.width && a.y < b.y + b.height && b.y < a.y + a.height;

/** Tracks occupied space so that labels do not overlap. */
export class LabelPlacer {
  private readonly occupied: Box[] = [];

  constructor(private readonly bounds: Box) {}

  reserve(box: Box): void {
    this.occupied.push(box);
  }

  isFree({ x, y, width, height }: Box): boolean {
    const { bounds } = this;
    if (x < bounds.x || x + width > bounds.x + bounds.width) return false;
    if (y < bounds.y || y + height > bounds.y + bounds.height) return false;
    return this.occupied.every(
      (box) =>
        x >= box.x + box.width + 4 ||
        box.x >= x + width + 4 ||
        y >= box.y + box.height ||
        box.y >= y + height,
    );
  }

  /** Reserves and returns the first of `boxes` that is free, if any. */
  place(boxes: Box[]): Box | undefined {
    const free = boxes.find((box) => this.isFree(box));
    if (free !== undefined) this.reserve(free);
    return free;
  }
}

/** Downloads a value as an indented JSON file. */
export function downloadJson(name: string, value: unknown): void {
  const text = `${JSON.stringify(value, null, 2)}\n`;
  download(name, new Blob([text], { type: "application/json" }));
}

export function download(name: string, content: Blob): void {
  const url = URL.createObjectURL(content);
  htmlEl("a", { href: url, download: name }).click();
  // The browser reads the URL later, and a busy one much later.
  setTimeout(() => URL.revokeObjectURL(url), 60_000);
}
