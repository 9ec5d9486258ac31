// Shows the drawings of a script's run, which `crates/page/src/figure/script.rs` has made.

import type { Drawing, ScriptRun } from "../data";
import { htmlEl } from "../dom";
import { button } from "../playground/controls";
import { saveSvg } from "../report/save-figure";

export function parseSvg(source: string): SVGSVGElement {
  const parsed = new DOMParser().parseFromString(source, "image/svg+xml");
  return document.importNode(parsed.documentElement, true) as Element as SVGSVGElement;
}

/** Returns both sizes of a drawing. The style sheet shows the one that suits the available width. */
export function renderDrawing({ wide, narrow }: Drawing): HTMLElement {
  return htmlEl(
    "div",
    { class: "drawing" },
    htmlEl("div", { class: "large" }, parseSvg(wide)),
    htmlEl("div", { class: "compact" }, parseSvg(narrow)),
  );
}

export function saveButtons({ slide }: ScriptRun): HTMLElement[] {
  return [
    button("Save SVG", () => void saveSvg("steps.svg", slide), "box"),
    button("Save PNG", () => void saveSvg("steps.png", slide), "box"),
  ];
}
