// The text below a script's stage: what the step did, and the legend.

import { htmlEl } from "../dom";
import type { Entry } from "./legend";

/** Names a step of the stage, whose first is the start and whose last is the verdict. */
export function positionText(index: number, count: number): string {
  if (index === 0) return "Start";
  return index === count - 1 ? "Verdict" : `Step ${index} of ${count - 2}`;
}

export function renderNotes(account: string[], legend: Entry[]): HTMLElement[] {
  const sentences = account.filter((sentence) => sentence !== "");
  const entries = legend.map(([tone, description]) =>
    htmlEl("li", {}, ...(tone === "" ? [] : [htmlEl("i", { class: `swatch ${tone}` })]), description),
  );
  return [
    ...sentences.map((sentence) => htmlEl("p", {}, sentence)),
    ...(entries.length === 0 ? [] : [htmlEl("ul", { "aria-label": "Legend" }, ...entries)]),
  ];
}
