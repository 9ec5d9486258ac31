// The panels around the timeline: the explanation and the cause.

import { at, labelOf, type Span, type View } from "./data";
import { describeOperation, opLabel } from "./describe";
import { svgEl, htmlEl, type Content } from "./dom";
import { buttonEl, namedSection, smallPrint, tableRow, timeButton } from "./elements";

/** An operation label in an explanation: `op1`, `op2`, and so on. */
const OP_LABEL = /\bop([1-9]\d*)\b/;

function passFailIcon(passed: boolean): SVGSVGElement {
  const path = passed ? "M1.5 6.5l3 3.5L10.5 2" : "M2 2l8 8M10 2l-8 8";
  const attributes = { class: passed ? "v" : "v no", viewBox: "0 0 12 12", "aria-hidden": "true" };
  return svgEl("svg", attributes, svgEl("path", { d: path }));
}

/**
 * Returns ✓ for a linearizable run, ✗ for a violation, and otherwise a question mark. If some clients are
 * missing an expected response, returns ○ instead.
 */
export function verdictIcon(view: View): Element {
  if (view.unanswered?.length) {
    const attributes = { class: "v none", viewBox: "0 0 12 12", role: "img", "aria-label": "no response" };
    return svgEl("svg", attributes, svgEl("circle", { cx: 6, cy: 6, r: 4.2 }));
  }
  if (view.verdict === "linearizable") return passFailIcon(true);
  return view.verdict === "not-linearizable" ? passFailIcon(false) : htmlEl("span", {}, "?");
}

/** Renders an operation's label as a button that selects it on the timeline. */
function operationBadge(view: View, index: number): HTMLButtonElement {
  const operation = at(view.numbered, index);
  const label = labelOf(view, operation);
  const tone = view.tones[index] ?? "";
  const classes = ["n", label.read ? "r" : "", tone].filter(Boolean).join(" ");
  const name = `${opLabel(index)}, ${describeOperation(view, operation)}`;
  return buttonEl({ class: classes, "data-op": operation, "aria-label": name }, opLabel(index));
}

/** Turns the operation labels of a sentence into buttons. Punctuation after a label stays on the label's line. */
export function linkOperations(view: View, text: string): Content[] {
  // The captured numbers are at the odd indices.
  const parts = text.split(OP_LABEL);
  let punctuation = "";
  return parts.map((part, index) => {
    const number = index % 2 === 1 ? Number(part) : undefined;
    if (number === undefined || number > view.numbered.length) {
      const rest = number === undefined ? part.slice(punctuation.length) : opLabel(number - 1);
      punctuation = "";
      return rest;
    }
    punctuation = /^[.,:;]/.exec(parts[index + 1] ?? "")?.[0] ?? "";
    return punctuation === ""
      ? operationBadge(view, number - 1)
      : htmlEl("span", { class: "whole" }, operationBadge(view, number - 1), punctuation);
  });
}

export function renderHeadline(spans: Span[]): HTMLElement[] {
  return spans.map((span) => htmlEl("span", { class: span.tone }, span.text));
}

/** Renders the counterexample or the linearization, or the findings of another checker. */
export function renderExplanation(view: View): HTMLElement {
  const list = htmlEl("ol", { class: "explanation" });
  const customTitle = view.judged ?? undefined;
  if (view.verdict === "linearizable" && customTitle === undefined) {
    view.numbered.forEach((operation, index) => {
      const label = labelOf(view, operation);
      const client = at(view.clients, at(view.operations.client, operation));
      // The timeline at first leaves out the final reads too.
      if (view.seed !== null && client === "final" && at(view.operations.call, operation) > view.window[1])
        return;
      const badge = operationBadge(view, index);
      list.append(htmlEl("li", {}, badge, ` ${client}: ${label.verb} `, htmlEl("b", {}, label.value)));
    });
  } else {
    for (const text of view.proof) list.append(htmlEl("li", {}, ...linkOperations(view, text)));
  }
  const titles = {
    linearizable: "Linearization",
    "not-linearizable": "Counterexample",
    undecided: "Undecided",
    "nothing-observed": "No successful operations",
  };
  const title = customTitle ?? titles[view.verdict];
  return namedSection(title, "", list, view.footnote !== "" && smallPrint(view.footnote));
}

/** Renders the trace events that explain the verdict. Replays and other failures have no time. */
export function renderCause(view: View): HTMLElement | undefined {
  if (view.cause.length === 0) return undefined;
  const rows = view.cause.map((line) => {
    const time = line.at === null ? htmlEl("span") : timeButton(view, line.at);
    // Quoted messages and log lines are at the odd indices.
    const parts = line.text
      .split(/`([^`]*)`/)
      .flatMap((part, index) =>
        index % 2 === 1 ? htmlEl("code", {}, `“${part}”`) : linkOperations(view, part),
      );
    return htmlEl("li", {}, time, htmlEl("span", {}, ...parts));
  });
  const heading = `${view.verdict === "linearizable" ? "Key events" : "Cause"} (from the trace)`;
  return namedSection(heading, "cause", htmlEl("ol", {}, ...rows));
}

/** Renders the labelled operations as a table for screen readers. */
export function renderOperationTable(view: View): HTMLElement {
  const rows = view.numbered.map((operation, index) =>
    tableRow(opLabel(index), describeOperation(view, operation)),
  );
  const caption = htmlEl("caption", {}, "Labelled operations");
  return htmlEl("div", { class: "unseen" }, htmlEl("table", {}, caption, htmlEl("tbody", {}, ...rows)));
}
