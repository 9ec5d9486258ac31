// The state of the nodes at the cursor.

import { at, type View } from "./data";
import { htmlEl } from "./dom";
import { namedSection, rowHeading, scrollRegion, tableEl, tableRow, timeButton } from "./elements";
import { formatTime } from "./time";

/** The number of elements of an array or object that are shown before the others are folded away. */
const MAX_ELEMENTS = 6;

interface Field {
  /** The value, or `null` if the field was removed. */
  value: string | null;
  since: number;
  /** The value before `since`. */
  previous: string | null;
}

/** Returns each node's fields at a time, or `undefined` if the report has no node state for that time. */
function statesAt(view: View, time: number): Map<string, Field>[] | undefined {
  if (view.nodes.length === 0 || view.changes.length === 0) return undefined;
  const [from, to] = view.traced ?? [-Infinity, Infinity];
  if (view.log === undefined && (time < from || time > to)) return undefined;
  const states = view.nodes.map(() => new Map<string, Field>());
  for (const { at: since, node, name, value } of view.changes) {
    if (since > time) break;
    const fields = at(states, node);
    const field = fields.get(name);
    const previous = (field?.since === since ? field.previous : field?.value) ?? null;
    if (field?.value !== value) fields.set(name, { value, since, previous });
  }
  return states;
}

const lastChange = (fields: Iterable<Field>): number =>
  [...fields].reduce((latest, { since }) => Math.max(latest, since), 0);

function section(view: View, cursor: number, content: HTMLElement): HTMLElement {
  const heading = htmlEl("h2", {}, `Node state at ${formatTime(view, cursor, 1000)}`);
  return htmlEl("section", { class: "state" }, heading, scrollRegion("Node state", content));
}

/** Renders a table with a column for each node, and highlights the latest changes. */
export function renderStateTable(view: View, cursor: number): HTMLElement | undefined {
  const states = statesAt(view, cursor);
  if (states === undefined) return undefined;
  const latest = lastChange(states.flatMap((fields) => [...fields.values()]));
  const present = states.flatMap((fields) => [...fields].filter(([, { value }]) => value !== null));
  const heads = view.nodes.map(({ name, note }) =>
    htmlEl(
      "th",
      { scope: "col" },
      name,
      ...(note === "" ? [] : [" ", htmlEl("span", { class: "dim" }, note)]),
    ),
  );
  const cell = (field: Field | undefined): HTMLElement =>
    htmlEl("td", { class: latest > 0 && field?.since === latest ? "changed" : "" }, field?.value ?? "");
  const rows = [...new Set(present.map(([name]) => name))].map((name) =>
    htmlEl("tr", {}, rowHeading(name), ...states.map((fields) => cell(fields.get(name)))),
  );
  return section(view, cursor, tableEl(htmlEl("tr", {}, htmlEl("td"), ...heads), rows));
}

/**
 * Renders the nodes one below the other, to fit beside the timeline. The fields that each node changed last show
 * their previous values, and the nodes that a failure concerns come first.
 */
export function renderStateList(view: View, cursor: number): HTMLElement | undefined {
  const states = statesAt(view, cursor);
  if (states === undefined) return undefined;
  const order = new Set([...(view.failure?.nodes ?? []), ...states.keys()]);
  const blocks = [...order].flatMap((node) => {
    const fields = at(states, node);
    if (fields.size === 0) return [];
    const latest = lastChange(fields.values());
    const groups = new Map<string, [string, Field][]>();
    for (const [name, field] of fields) {
      if (field.value === null && field.since !== latest) continue;
      const group = name.replace(/[.[].*/, "");
      const members = groups.get(group) ?? [];
      members.push([name, field]);
      groups.set(group, members);
    }
    const when = timeButton(view, latest, 1000);
    const heading = htmlEl("p", {}, htmlEl("b", {}, at(view.nodes, node).name), " last changed at ", when);
    const lists = [...groups].flatMap(([name, group]) => renderGroup(name, group, latest));
    return [htmlEl("div", { class: "node-fields", "data-fields": node }, heading, ...lists)];
  });
  return section(view, cursor, htmlEl("div", {}, ...blocks));
}

/** Renders a field, or the elements of one. Only the last and the changed elements are unfolded. */
function renderGroup(name: string, group: [string, Field][], latest: number): HTMLElement[] {
  const line = ([label, { value, since, previous }]: [string, Field]): HTMLElement => {
    const isChanged = since === latest && previous !== value;
    return htmlEl(
      "div",
      {},
      htmlEl("span", { class: "dim" }, label),
      " ",
      ...(isChanged && previous !== null ? [htmlEl("del", {}, previous), " "] : []),
      htmlEl("span", { class: isChanged ? "changed" : "" }, value ?? ""),
    );
  };
  const isFolded = ([, { since }]: [string, Field], index: number): boolean =>
    index < group.length - MAX_ELEMENTS && since !== latest;
  const folded = group.filter(isFolded);
  const summary = htmlEl("summary", { class: "dim" }, `${folded.length} more in ${name}`);
  const details = htmlEl("details", {}, summary);
  details.addEventListener("toggle", () => details.append(...folded.map(line)), { once: true });
  const shown = group.filter((field, index) => !isFolded(field, index)).map(line);
  return folded.length > 0 ? [details, ...shown] : shown;
}

/** Renders each node's state when a liveness or convergence failure is evident. */
export function renderFinalState({ failure }: View): HTMLElement | undefined {
  if (!failure?.final?.length) return undefined;
  const rows = failure.final.map(([name, state]) => tableRow(name, state));
  return namedSection(failure.heading, "final", htmlEl("table", {}, htmlEl("tbody", {}, ...rows)));
}
