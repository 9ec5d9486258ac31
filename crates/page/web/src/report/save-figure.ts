// Saves drawings of the page as a self-contained SVG or PNG file.

import { download, htmlEl, svgEl, textWidth } from "../dom";

/** The styles that are copied to attributes where they differ from those of the parent. */
const INHERITED = (
  "fill fill-opacity stroke stroke-opacity stroke-width stroke-dasharray stroke-linecap stroke-linejoin " +
  "font-size font-weight font-style text-anchor dominant-baseline paint-order visibility"
).split(" ");
/** The elements that serve only the editor or the pointer. */
const CONTROLS = ".grip, .grips, .hit-area, .cursor, .ghosts, .strip, foreignObject";
const MARGIN = 20;
const CAPTION_SIZE = 18;
const NOTE_SIZE = 13;
/** The same as for `--report FILE.png`. */
const PNG_ZOOM = 3;

const FALLBACK_FONTS = "'Fira Sans', Helvetica, Arial, sans-serif";
const ruler = document.createElement("canvas").getContext("2d");

/** Returns a font size at which a text also fits in a viewer that ignores embedded fonts, as most do except browsers. */
function portableSize(text: string, size: number): number {
  if (ruler === null || text === "") return size;
  ruler.font = `${size}px ${FALLBACK_FONTS}`;
  return size * Math.min(textWidth(text, size) / Math.max(ruler.measureText(text).width, 1), 1);
}

/** Copies an element with its computed styles as attributes, because many slide editors ignore style sheets. */
function copyStyled(source: Element, parent?: CSSStyleDeclaration): Element {
  const copy = source.cloneNode(false) as Element;
  const style = getComputedStyle(source);
  for (const name of copy.getAttributeNames())
    if (/^(data-|aria-|role$|tabindex$|style$)/.test(name)) copy.removeAttribute(name);
  for (const name of INHERITED) {
    const value = style.getPropertyValue(name);
    if (value === parent?.getPropertyValue(name)) copy.removeAttribute(name);
    else copy.setAttribute(name, value.replace(/url\("[^#]*(#.*)"\)/, "url($1)"));
  }
  if (source.localName === "text")
    copy.setAttribute("font-size", portableSize(source.textContent, parseFloat(style.fontSize)).toFixed(1));
  if (style.opacity !== "1") copy.setAttribute("opacity", style.opacity);
  if (style.display === "none") copy.setAttribute("display", "none");
  if (style.textDecorationLine === "line-through") copy.setAttribute("text-decoration", "line-through");
  for (const child of source.childNodes) {
    if (!(child instanceof Element)) copy.append(child.cloneNode());
    else if (!child.matches(CONTROLS)) copy.append(copyStyled(child, style));
  }
  return copy;
}

/** Returns the rules that embed the page's fonts. */
function fontRules(): string {
  try {
    const rules = [...document.styleSheets].flatMap((sheet) => [...sheet.cssRules]);
    return rules.map((rule) => (rule instanceof CSSFontFaceRule ? rule.cssText : "")).join("");
  } catch {
    // A site that was opened from disk may not read its style sheet, so the figure uses the fallback fonts.
    return "";
  }
}

function wrap(text: string, width: number, size = CAPTION_SIZE): string[] {
  const lines: string[] = [];
  for (const word of text.split(" ")) {
    const longer = `${lines.at(-1) ?? ""} ${word}`;
    if (lines.length > 0 && textWidth(longer, size, 500) <= width) lines[lines.length - 1] = longer;
    else lines.push(word);
  }
  return lines;
}

/** Returns an SVG document with the caption, the drawings and the notes below each other. */
function compose(caption: string, drawings: SVGSVGElement[], notes: string[]): string {
  const { color, backgroundColor } = getComputedStyle(document.body);
  const width = Math.max(...drawings.map(({ viewBox }) => viewBox.baseVal.width));
  const parts: Element[] = [svgEl("rect", { width: "100%", height: "100%", fill: backgroundColor })];
  let y = MARGIN / 2;
  for (const line of wrap(caption, width)) {
    y += 1.4 * CAPTION_SIZE;
    const font = { "font-size": portableSize(line, CAPTION_SIZE), "font-weight": 500 };
    parts.push(svgEl("text", { x: MARGIN, y, fill: color, ...font }, line));
  }
  y += MARGIN / 2;
  for (const drawing of drawings) {
    const box = drawing.viewBox.baseVal;
    const copy = copyStyled(drawing);
    const frame = { x: MARGIN, y, width: box.width, height: box.height, overflow: "visible" };
    for (const [name, value] of Object.entries(frame)) copy.setAttribute(name, String(value));
    parts.push(copy);
    y += box.height;
  }
  for (const line of notes.flatMap((note) => wrap(note, width, NOTE_SIZE))) {
    y += 1.4 * NOTE_SIZE;
    parts.push(
      svgEl("text", { x: MARGIN, y, fill: color, "font-size": portableSize(line, NOTE_SIZE) }, line),
    );
  }
  const size = { width: Math.ceil(width + 2 * MARGIN), height: Math.ceil(y + MARGIN) };
  const fonts = `Fira, ${FALLBACK_FONTS}`;
  const svg = svgEl(
    "svg",
    { ...size, viewBox: `0 0 ${size.width} ${size.height}`, "font-family": fonts },
    ...parts,
  );
  // The page's security policy forbids creating a style element, and XML cannot represent some characters.
  return new XMLSerializer()
    .serializeToString(svg)
    .replace(/<\/svg>$/, () => `<style>${fontRules()}</style></svg>\n`)
    .replaceAll(/[^\t\n\r -\ufffd]/g, "\ufffd");
}

/** Downloads a figure. The extension of `name` selects SVG or PNG. */
export async function saveFigure(
  name: string,
  caption: string,
  drawings: SVGSVGElement[],
  notes: string[] = [],
): Promise<void> {
  await saveSvg(name, compose(caption, drawings, notes));
}

/** Downloads an SVG document. The extension of `name` selects SVG or PNG. */
export async function saveSvg(name: string, svg: string): Promise<void> {
  if (name.endsWith(".svg")) {
    download(name, new Blob([svg], { type: "image/svg+xml" }));
    return;
  }
  const image = htmlEl("img", { src: `data:image/svg+xml,${encodeURIComponent(svg)}` });
  await image.decode();
  const canvas = htmlEl("canvas", { width: image.width * PNG_ZOOM, height: image.height * PNG_ZOOM });
  canvas.getContext("2d")?.drawImage(image, 0, 0, canvas.width, canvas.height);
  canvas.toBlob((png) => png !== null && download(name, png));
}
