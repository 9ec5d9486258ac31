// The text below a script's stage: what the step did and the logs, or the history and the cause.

import { at, type ScriptRun } from "../data";
import { htmlEl, type Content } from "../dom";
import { renderLogTable } from "../playground/log-table";
import type { Entry } from "./legend";
import type { Run } from "./run";

/** Names a step of the stage, whose first is the start and whose last is any verdict. */
export function positionText({ scriptLength }: Run, index: number): string {
  if (index === 0) return "Start";
  return index > scriptLength ? "Verdict" : `Step ${index} of ${scriptLength}`;
}

/** Sets the parts of a sentence that are between backticks as code. */
export const withCode = (sentence: string): Content[] =>
  sentence.split("`").map((part, index) => (index % 2 === 0 ? part : htmlEl("code", {}, part)));

function renderList(title: string, items: HTMLElement[]): HTMLElement[] {
  const list = htmlEl("ol", { class: `${title.toLowerCase()}-list`, "aria-label": title }, ...items);
  return items.length === 0 ? [] : [htmlEl("h3", {}, title), list];
}

function renderEvidence({ history, cause }: ScriptRun): HTMLElement[] {
  return [
    ...renderList(
      "History",
      history.map(([text, tone]) => htmlEl("li", { class: tone }, text)),
    ),
    ...renderList(
      "Cause",
      cause.map((line) => htmlEl("li", {}, ...withCode(line))),
    ),
  ];
}

/** Renders the notes of a step. `actions` are its buttons. */
export function renderNotes(
  run: Run,
  script: ScriptRun,
  index: number,
  legend: Entry[],
  actions: HTMLElement[],
): HTMLElement[] {
  const { say, to } = at(run.steps, index);
  const caption = script.captions[index] ?? "";
  const account = at(script.accounts, index)
    .flatMap((paragraph) => paragraph.split(/(?<=\.) (?=[A-Z])/))
    .filter((sentence) => sentence !== "")
    .map((sentence) => htmlEl("p", {}, ...withCode(sentence)));
  const entries = legend.map(([tone, description]) =>
    htmlEl("li", {}, ...(tone === "" ? [] : [htmlEl("i", { class: `swatch ${tone}` })]), description),
  );
  const key = entries.length === 0 ? [] : [htmlEl("ul", { "aria-label": "Legend" }, ...entries)];
  const buttons = actions.length === 0 ? [] : [htmlEl("p", { class: "buttons" }, ...actions)];

  if (index > run.scriptLength) {
    const lesson = caption === "" ? [] : [htmlEl("p", { class: "lesson" }, caption)];
    return [htmlEl("div", {}, ...key, ...lesson, ...account, ...buttons, ...renderEvidence(script))];
  }
  // A caption takes the place of the step's line above the stage.
  const line = caption === "" ? [] : [htmlEl("p", {}, htmlEl("code", {}, ...say.map(({ text }) => text)))];
  const logs = renderLogTable(run, to);
  return [htmlEl("div", {}, ...line, ...account, ...buttons, ...key), ...(logs === undefined ? [] : [logs])];
}
