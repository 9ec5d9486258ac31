// The panels around the timeline: the explanation, the cause, the node state and the event log.

import { at, type TraceEvent, type Span, type View } from "./data";
import { describeOperation, opLabel } from "./describe";
import { svgEl, htmlEl, type Content } from "./dom";
import { formatTime } from "./time";

/** An operation label in an explanation: `op1`, `op2`, and so on. */
const OP_LABEL = /\bop([1-9]\d*)\b/;

function passFailIcon(passed: boolean): SVGSVGElement {
  const path = passed ? "M1.5 6.5l3 3.5L10.5 2" : "M2 2l8 8M10 2l-8 8";
  return svgEl(
    "svg",
    { class: passed ? "v" : "v no", viewBox: "0 0 12 12", "aria-hidden": "true" },
    svgEl("path", { d: path }),
  );
}

/**
 * Returns ✓ for a linearizable run, ✗ for a violation, and otherwise a question mark. If some clients are
 * missing an expected response, returns ○ instead.
 */
export function verdictIcon(view: View): Element {
  if (view.unanswered?.length) {
    const circle = svgEl("circle", { cx: 6, cy: 6, r: 4.2 });
    return svgEl(
      "svg",
      { class: "v none", viewBox: "0 0 12 12", role: "img", "aria-label": "no response" },
      circle,
    );
  }
  if (view.verdict === "linearizable") return passFailIcon(true);
  return view.verdict === "not-linearizable" ? passFailIcon(false) : htmlEl("span", {}, "?");
}

/** Renders an operation's label as a button that selects it on the timeline. */
function operationBadge(view: View, index: number): HTMLButtonElement {
  const operation = at(view.numbered, index);
  const label = at(view.labels, at(view.operations.label, operation));
  const tone = view.tones[index] ?? "";
  const classes = ["n", label.read ? "r" : "", tone].filter(Boolean).join(" ");
  return htmlEl(
    "button",
    {
      type: "button",
      class: classes,
      "data-op": operation,
      "aria-label": `${opLabel(index)}, ${describeOperation(view, operation)}`,
    },
    opLabel(index),
  );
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
      const label = at(view.labels, at(view.operations.label, operation));
      const client = at(view.clients, at(view.operations.client, operation));
      list.append(
        htmlEl(
          "li",
          {},
          operationBadge(view, index),
          ` ${client}: ${label.verb} `,
          htmlEl("b", {}, label.value),
        ),
      );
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
  const section = htmlEl("section", { "aria-label": title }, htmlEl("h2", {}, title), list);
  if (view.footnote !== "") section.append(htmlEl("p", { class: "dim small" }, view.footnote));
  return section;
}

/** Renders the trace events that explain the verdict. Unlike the counterexample, they are not verified. */
export function renderCause(view: View): HTMLElement | undefined {
  if (view.cause.length === 0) return undefined;
  const rows = view.cause.map((line) =>
    htmlEl(
      "li",
      {},
      line.at === null
        ? htmlEl("span")
        : htmlEl(
            "button",
            { type: "button", class: "time", "data-time": line.at },
            formatTime(view, line.at),
          ),
      htmlEl("span", {}, ...linkOperations(view, line.text)),
    ),
  );
  return htmlEl(
    "section",
    { class: "cause", "aria-label": "Cause (from the trace)" },
    htmlEl("h2", {}, "Cause (from the trace)"),
    htmlEl("ol", {}, ...rows),
  );
}

/**
 * Renders a table of each node's state at the cursor and highlights the latest changes. Returns `undefined` if
 * the report has no node state for that time.
 */
export function renderNodeState(view: View, cursor: number): HTMLElement | undefined {
  if (view.nodes.length === 0 || view.changes.length === 0) return undefined;
  if (view.traced !== undefined && (cursor < view.traced[0] || cursor > view.traced[1])) return undefined;
  const nodeFields = view.nodes.map(() => new Map<string, { value: string; since: number }>());
  let latest = 0;
  for (const change of view.changes) {
    if (change.at > cursor) break;
    const fields = at(nodeFields, change.node);
    if (change.value === null) fields.delete(change.name);
    else fields.set(change.name, { value: change.value, since: change.at });
    latest = change.at;
  }
  const names = [...new Set(nodeFields.flatMap((fields) => [...fields.keys()]))];
  const head = htmlEl(
    "tr",
    {},
    htmlEl("td"),
    ...view.nodes.map((node) =>
      htmlEl(
        "th",
        { scope: "col" },
        node.name,
        ...(node.note === "" ? [] : [" ", htmlEl("span", { class: "dim" }, node.note)]),
      ),
    ),
  );
  const rows = names.map((name) =>
    htmlEl(
      "tr",
      {},
      htmlEl("th", { scope: "row" }, name),
      ...nodeFields.map((fields) => {
        const field = fields.get(name);
        const changed = latest > 0 && field?.since === latest;
        return htmlEl("td", { class: changed ? "changed" : "" }, field?.value ?? "");
      }),
    ),
  );
  const table = htmlEl("table", {}, htmlEl("thead", {}, head), htmlEl("tbody", {}, ...rows));
  return htmlEl(
    "section",
    { class: "state" },
    htmlEl("h2", {}, `Node state at ${formatTime(view, cursor)}`),
    htmlEl("div", { class: "scroll", tabindex: 0, role: "region", "aria-label": "Node state" }, table),
  );
}

const MAX_EVENT_ROWS = 300;

const eventCache = new WeakMap<View, TraceEvent[]>();

/** Returns all events in time order. For a history without a trace, these are its calls and returns. */
export function allEvents(view: View): TraceEvent[] {
  const events =
    eventCache.get(view) ?? (view.events.length > 0 ? eventsWithMessages(view) : callsAndReturns(view));
  eventCache.set(view, events);
  return events;
}

/** Merges messages into the events. At equal times, arrivals come first, then other events, then sends. */
function eventsWithMessages(view: View): TraceEvent[] {
  const { messages, texts } = view;
  const { why: dropReasons } = messages;
  if (dropReasons === undefined) return view.events;
  const name = (endpoint: number): string =>
    endpoint >= 0 ? (view.clients[endpoint] ?? "") : (view.nodes[-1 - endpoint]?.name ?? "");
  const [arrivals, sends]: [TraceEvent[], TraceEvent[]] = [[], []];
  for (let index = 0; index < messages.from.length; index++) {
    const [from, to, arrived] = [
      at(messages.from, index),
      at(messages.to, index),
      messages.arrived[index] ?? null,
    ];
    const label = texts[at(messages.label, index)] ?? "";
    const dropReason = texts[at(dropReasons, index)];
    sends.push({ at: at(messages.sent, index), where: from, text: `sends to ${name(to)}: ${label}` });
    if (arrived !== null)
      arrivals.push({
        at: arrived,
        where: to,
        text:
          dropReason === undefined
            ? `receives from ${name(from)}: ${label}`
            : `message from ${name(from)} dropped (${dropReason}): ${label}`,
      });
  }
  return [...arrivals, ...view.events, ...sends].sort((a, b) => a.at - b.at);
}

function callsAndReturns(view: View): TraceEvent[] {
  const { operations } = view;
  const events = operations.call.flatMap((call, index) => {
    const label = at(view.labels, at(operations.label, index));
    const where = at(operations.client, index);
    const end = operations.end[index] ?? null;
    const outcome = operations.outcome[index] === "f" ? "fails" : "returns";
    const text = `${label.verb} ${label.value}`.trimEnd();
    return [
      { at: call, where, text: `calls ${text}` },
      ...(end === null ? [] : [{ at: end, where, text: `${text}: ${outcome}` }]),
    ];
  });
  return events.sort((a, b) => a.at - b.at);
}

/** Renders the events that match `filter`, limited to `MAX_EVENT_ROWS` rows around the cursor. */
export function renderEventLog(view: View, filter: string, cursor: number | null): HTMLElement {
  const query = filter.trim().toLowerCase();
  const name = (where: number | null): string =>
    where === null ? "" : where >= 0 ? (view.clients[where] ?? "") : (view.nodes[-1 - where]?.name ?? "");
  const matching = allEvents(view).filter(
    (event) => query === "" || `${name(event.where)} ${event.text}`.toLowerCase().includes(query),
  );
  const next = cursor === null ? 0 : matching.findIndex((event) => event.at >= cursor);
  const first = Math.max(0, next < 0 ? matching.length - MAX_EVENT_ROWS : next - MAX_EVENT_ROWS / 2);
  const shown = matching.slice(first, first + MAX_EVENT_ROWS);
  const rows = shown.map((event) =>
    htmlEl(
      "tr",
      { class: event.at === cursor ? "now" : "" },
      htmlEl(
        "td",
        {},
        htmlEl(
          "button",
          { type: "button", class: "time", "data-time": event.at },
          formatTime(view, event.at),
        ),
      ),
      htmlEl("th", { scope: "row" }, name(event.where)),
      htmlEl("td", {}, event.text),
    ),
  );
  const status =
    matching.length === shown.length
      ? `${matching.length.toLocaleString("en")} events`
      : `${shown.length} of ${matching.length.toLocaleString("en")} events, around the cursor`;
  return htmlEl(
    "div",
    {},
    htmlEl("p", { class: "dim small", role: "status" }, status),
    htmlEl("table", { class: "events" }, htmlEl("tbody", {}, ...rows)),
  );
}

/** Renders the labelled operations as a table for screen readers. */
export function renderOperationTable(view: View): HTMLElement {
  const rows = view.numbered.map((operation, index) =>
    htmlEl(
      "tr",
      {},
      htmlEl("th", { scope: "row" }, opLabel(index)),
      htmlEl("td", {}, describeOperation(view, operation)),
    ),
  );
  return htmlEl(
    "div",
    { class: "unseen" },
    htmlEl("table", {}, htmlEl("caption", {}, "Labelled operations"), htmlEl("tbody", {}, ...rows)),
  );
}
