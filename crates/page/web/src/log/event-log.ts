// The searchable event log. Only the rows around one position are in the document, so its size does not matter.

import { at, type MessageLog, type View } from "../data";
import { htmlEl } from "../dom";
import { buttonEl, eventRow, smallPrint, timeButton } from "../elements";
import { formatTime } from "../time";
import { logEntries, type Entry } from "./entries";
import { compileFilter, messageFields, parseTime } from "./filter";

/** The number of rows on each side of the position, and the number that each request for more adds. */
const PAGE_ROWS = 100;
/** The number of characters of a message's fields that its row shows. */
const MAX_FIELD_CHARS = 220;
const CATEGORIES = {
  message: "Messages",
  log: "Log lines",
  state: "State changes",
  fault: "Faults",
  operation: "Operations",
  disk: "Disk",
  timer: "Timers",
};

export class EventLog {
  readonly element: HTMLDetailsElement;
  private readonly query = htmlEl("input", {
    type: "search",
    placeholder: 'dropped "term 3" -heartbeat',
    "aria-label": "Filter events",
  });
  private readonly source = htmlEl("select", { "aria-label": "Node or client" });
  private readonly category = htmlEl("select", { "aria-label": "Kind of event" });
  private readonly from = htmlEl("input", { type: "text", placeholder: "from", "aria-label": "From time" });
  private readonly to = htmlEl("input", { type: "text", placeholder: "to", "aria-label": "To time" });
  private readonly onlyRelevant = htmlEl("input", { type: "checkbox" });
  private readonly relevantLabel = htmlEl("label", {}, this.onlyRelevant, " Only relevant messages");
  private readonly status = htmlEl("p", { class: "dim small", role: "status" });
  private readonly rows = htmlEl("tbody");
  private readonly earlier = buttonEl({ class: "more" }, "Show earlier events");
  private readonly later = buttonEl({ class: "more" }, "Show later events");
  private readonly scroller: HTMLElement;

  private view: View | undefined;
  private position: number | null = null;
  /** The view for which the controls and `searchTexts` were prepared. */
  private preparedView: View | undefined;
  private searchTexts: string[] = [];
  private matching: Entry[] = [];
  /** The range of `matching` that is in the document. */
  private shown: [number, number] = [0, 0];

  constructor(initial: View) {
    const table = htmlEl("table", { class: "events" }, this.rows);
    const region = { class: "rows", tabindex: 0, role: "region", "aria-label": "Events" };
    this.scroller = htmlEl("div", region, this.earlier, table, this.later);
    const { query, source, category, from, to, relevantLabel } = this;
    const filters = htmlEl("p", { class: "filters" }, query, source, category, from, to, relevantLabel);
    const summary = htmlEl("summary", {}, "Event log");
    this.element = htmlEl("details", { class: "log" }, summary, filters, this.status, this.scroller);
    this.element.open = isForDebugging(initial);
    this.onlyRelevant.checked =
      initial.failure === undefined && initial.log?.relevant.includes(true) === true;
    this.element.addEventListener("toggle", () => this.refresh());
    filters.addEventListener("input", () => this.refresh());
    this.earlier.addEventListener("click", () => this.extend(-PAGE_ROWS));
    this.later.addEventListener("click", () => this.extend(PAGE_ROWS));
  }

  /** Shows a view's events around the cursor. */
  update(view: View, cursor: number | null): void {
    const position = cursor ?? focusTime(view);
    const [isSameView, hasMoved] = [view === this.view, position !== this.position];
    [this.view, this.position] = [view, position];
    if (!isSameView) this.refresh();
    else if (!hasMoved || !this.element.open) return;
    // A click on a row must not move that row.
    else if (this.rows.querySelector(":focus")?.getAttribute("data-time") === String(position))
      this.highlight();
    else this.showPosition();
  }

  private prepare(view: View, entries: Entry[]): void {
    [this.preparedView, this.searchTexts] = [view, []];
    const fill = (select: HTMLSelectElement, all: string, options: [string, string][]): void => {
      const selected = select.value;
      select.replaceChildren(new Option(all, ""), ...options.map(([value, text]) => new Option(text, value)));
      select.value = options.some(([value]) => value === selected) ? selected : "";
    };
    const sources = new Set([...view.nodes.map(({ name }) => name), ...entries.map(({ source }) => source)]);
    const names = [...sources].filter(Boolean).map((name): [string, string] => [name, name]);
    fill(this.source, view.nodes.length > 0 ? "All nodes" : "All clients", names);
    const present = new Set<string>(entries.map(({ category }) => category));
    const categories = Object.entries(CATEGORIES).filter(([category]) => present.has(category));
    fill(this.category, "All events", categories);
    this.relevantLabel.hidden = !entries.some((entry) => entry.category === "message" && entry.isRelevant);
  }

  private readTime(view: View, input: HTMLInputElement): number | undefined {
    const text = input.value.trim();
    const asCount = /^-?\d+$/.test(text) ? Number(BigInt(text) - BigInt(view.origin)) : NaN;
    const time = view.unit === "ns" || text === "" ? parseTime(text) : asCount;
    input.setAttribute("aria-invalid", String(Number.isNaN(time)));
    return Number.isNaN(time) ? undefined : time;
  }

  /** Applies the filters. */
  private refresh(): void {
    const { view } = this;
    if (view === undefined || !this.element.open) return;
    const entries = logEntries(view);
    if (this.preparedView !== view) this.prepare(view, entries);
    const searchText = (index: number): string => {
      const { source, text, message } = at(entries, index);
      return (this.searchTexts[index] ??=
        `${source} ${text}${view.log?.body[message ?? -1] ?? ""}`.toLowerCase());
    };
    const filter = {
      query: this.query.value,
      source: this.source.value,
      category: this.category.value,
      from: this.readTime(view, this.from),
      to: this.readTime(view, this.to),
      onlyRelevant: this.onlyRelevant.checked && this.relevantLabel.hidden === false,
    };
    this.matching = entries.filter(compileFilter(filter, searchText));
    const [count, total, omitted] = [this.matching.length, entries.length, view.log?.omitted ?? 0].map(
      (number) => number.toLocaleString("en"),
    );
    const isInvalid = this.element.querySelector('[aria-invalid="true"]') !== null;
    this.status.textContent = [
      `${count} of ${total} events.`,
      omitted === "0" ? "" : ` The report omits ${omitted} messages.`,
      isInvalid ? ` Write a time such as ${formatTime(view, view.window[1]).replace("event ", "")}.` : "",
    ].join("");
    this.showPosition();
  }

  private showPosition(): void {
    const { matching, position } = this;
    const next = position === null ? 0 : matching.findIndex((entry) => entry.at >= position);
    const index = next < 0 ? matching.length - 1 : next;
    this.shown = [Math.max(index - PAGE_ROWS, 0), Math.min(index + PAGE_ROWS, matching.length)];
    this.rows.replaceChildren(...this.renderRows(...this.shown));
    this.highlight();
    const row = this.rows.children[index - this.shown[0]];
    if (row === undefined) return;
    const offset = row.getBoundingClientRect().top - this.scroller.getBoundingClientRect().top;
    this.scroller.scrollTop += offset - this.scroller.clientHeight / 3;
  }

  /** Adds rows before the shown ones if `count` is negative, and otherwise after them. */
  private extend(count: number): void {
    const [first, last] = this.shown;
    this.shown = [
      Math.max(first + Math.min(count, 0), 0),
      Math.min(last + Math.max(count, 0), this.matching.length),
    ];
    const fromBottom = this.scroller.scrollHeight - this.scroller.scrollTop;
    this.rows.prepend(...this.renderRows(this.shown[0], first));
    if (count < 0) this.scroller.scrollTop = this.scroller.scrollHeight - fromBottom;
    this.rows.append(...this.renderRows(last, this.shown[1]));
    this.highlight();
  }

  private highlight(): void {
    const [first, last] = this.shown;
    [this.earlier.hidden, this.later.hidden] = [first === 0, last === this.matching.length];
    for (const [index, row] of [...this.rows.children].entries())
      row.classList.toggle("now", this.matching[first + index]?.at === this.position);
  }

  private renderRows(first: number, last: number): HTMLElement[] {
    const { view } = this;
    return view === undefined ? [] : this.matching.slice(first, last).map((entry) => renderRow(view, entry));
  }
}

/** Returns whether a view is about a user's code or a failure, so that its log and node states are shown at once. */
export const isForDebugging = (view: View): boolean =>
  view.failure !== undefined || view.log !== undefined || view.hosts !== undefined;

/** Returns the time of the failure, of the counterexample's last return, or of the end of a failed cluster's run. */
export function focusTime(view: View): number | null {
  if (view.failure !== undefined) return view.failure.at;
  if (view.verdict !== "not-linearizable") return null;
  const { call, end } = view.operations;
  if (view.numbered.length > 0)
    return Math.max(...view.numbered.map((index) => end[index] ?? at(call, index)));
  return view.events.at(-1)?.at ?? null;
}

function renderRow(view: View, entry: Entry): HTMLElement {
  const content =
    entry.message === undefined || view.log === undefined
      ? entry.text
      : renderMessage(view, view.log, entry.message, entry.text);
  const classes = [`is-${entry.category}`, entry.isRelevant && "relevant", entry.isLoss && "is-loss"];
  return eventRow(timeButton(view, entry.at, 1000), entry.source, content, classes.filter(Boolean).join(" "));
}

/** Renders a message's type and fields. Opening it shows its body, and its causes and effects in the same form. */
function renderMessage(view: View, log: MessageLog, index: number, prefix: string): HTMLElement {
  const body = at(log.body, index);
  const fields = messageFields(body);
  const shortened = fields.length > MAX_FIELD_CHARS ? `${fields.slice(0, MAX_FIELD_CHARS)}…` : fields;
  const title = [prefix, htmlEl("b", {}, at(log.kind, index)), " ", htmlEl("code", {}, shortened)];
  const details = htmlEl("details", {}, htmlEl("summary", {}, ...title));
  const related = (other: number | null): HTMLElement => {
    if (other === null) return htmlEl("p", {}, "a message that the report omits");
    const route = `${at(log.from, other)} → ${at(log.to, other)}`;
    return renderMessage(view, log, other, `${formatTime(view, at(log.sent, other))} ${route} `);
  };
  const expand = (): void => {
    const causes = at(log.causes, index);
    const effects = [...log.causes.keys()].filter((other) => at(log.causes, other).includes(index));
    details.append(
      htmlEl("code", { class: "body" }, body),
      smallPrint(causes.length === 0 ? "Sent by a client or after a timeout" : "Sent after receiving"),
      ...causes.map(related),
      ...(effects.length === 0 ? [] : [smallPrint("Its receiver then sent")]),
      ...effects.map(related),
    );
  };
  details.addEventListener("toggle", expand, { once: true });
  return details;
}
