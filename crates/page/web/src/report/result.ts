// The parts of a report that repeat the terminal's output.

import type { View } from "../data";
import { htmlEl } from "../dom";

/** Renders the hints, notes and warnings. */
export function renderRemarks({ caveats = [], remarks = [], omitted }: View): HTMLElement[] {
  // The note of a check may already have its warning about ignored records.
  const items = [...caveats, ...remarks]
    .filter((remark) => !omitted.includes(remark.replace(/^warning: /, "")))
    .map((remark) =>
      remark.split(/`([^`]*)`/).map((part, index) => (index % 2 === 1 ? htmlEl("code", {}, part) : part)),
    )
    .map((parts) => htmlEl("li", {}, ...parts));
  return items.length === 0 ? [] : [htmlEl("ul", { class: "remarks small" }, ...items)];
}

export class ResultText {
  private readonly text = htmlEl("pre", { tabindex: 0 });
  readonly element = htmlEl(
    "details",
    { class: "full-result" },
    htmlEl("summary", {}, "Full result"),
    this.text,
  );

  constructor(isOpen: boolean) {
    this.element.open = isOpen;
  }

  update({ text = "" }: View): void {
    this.element.hidden = text === "";
    if (this.text.textContent !== text) this.text.textContent = text;
  }
}
