// The messages of a node program's run: a filterable table whose rows expand to show a message's body, causes and
// effects.

import { at, type MessageLog, type View } from "./data";
import { htmlEl } from "./dom";
import { formatTime } from "./time";

const INITIAL_ROWS = 100;
/** The number of characters of a message's fields that its row shows. */
const MAX_FIELD_CHARS = 100;
/**
 * Matches the Maelstrom protocol's fields in a body. A regex is used because `JSON.parse` would round large integers.
 */
const PROTOCOL_FIELD = /"(?:type|msg_id|in_reply_to)":(?:"[^"\\]*"|\d+),?/g;

/**
 * Renders the message table. If there is a counterexample, it initially lists only the messages that lead to
 * it.
 */
export function renderMessageLog(view: View, log: MessageLog): HTMLElement {
  const filter = htmlEl("input", {
    type: "search",
    placeholder: "n1 gossip dropped",
    "aria-label": "Filter messages",
  });
  const onlyRelevant = htmlEl("input", { type: "checkbox" });
  onlyRelevant.checked = log.relevant.includes(true);
  const status = htmlEl("p", { class: "dim small", role: "status" });
  const rows = htmlEl("tbody");
  const more = htmlEl("button", { type: "button", class: "box" }, "Show more");
  let limit = INITIAL_ROWS;
  const update = (): void => {
    const words = filter.value.toLowerCase().split(/\s+/).filter(Boolean);
    const matching = [...log.sent.keys()].filter((index) => {
      if (onlyRelevant.checked && !at(log.relevant, index)) return false;
      const text =
        `${route(log, index)} ${at(log.body, index)} ${describeDelivery(view, log, index)}`.toLowerCase();
      return words.every((word) => text.includes(word));
    });
    const [count, total] = [matching.length, log.sent.length].map((number) => number.toLocaleString("en"));
    const omitted = log.omitted === 0 ? "" : ` The report omits ${log.omitted.toLocaleString("en")} more.`;
    status.textContent = `${count} of ${total} messages.${omitted}`;
    rows.replaceChildren(...matching.slice(0, limit).map((index) => renderRow(view, log, index)));
    more.hidden = matching.length <= limit;
  };
  for (const input of [filter, onlyRelevant])
    input.addEventListener("input", () => {
      limit = INITIAL_ROWS;
      update();
    });
  more.addEventListener("click", () => {
    limit *= 2;
    update();
  });
  update();
  const relevantToggle = htmlEl("label", {}, onlyRelevant, " Only those that lead to the counterexample");
  return htmlEl(
    "section",
    { class: "messages", "aria-label": "Messages" },
    htmlEl("h2", {}, "Messages"),
    htmlEl("p", { class: "filters" }, filter, ...(onlyRelevant.checked ? [relevantToggle] : [])),
    status,
    htmlEl("table", {}, rows),
    more,
  );
}

const route = (log: MessageLog, index: number): string => `${at(log.from, index)} → ${at(log.to, index)}`;

function describeDelivery(view: View, log: MessageLog, index: number): string {
  const [received, loss] = [at(log.received, index), at(log.loss, index)];
  if (received !== null) return `delivered at ${formatTime(view, received)}`;
  return loss === null ? "in flight" : `dropped: ${loss}`;
}

function renderRow(view: View, log: MessageLog, index: number): HTMLElement {
  const sent = at(log.sent, index);
  const time = htmlEl("button", { type: "button", class: "time", "data-time": sent }, formatTime(view, sent));
  return htmlEl(
    "tr",
    {},
    htmlEl("td", {}, time),
    htmlEl("th", { scope: "row" }, route(log, index)),
    htmlEl("td", {}, renderMessage(view, log, index, "")),
    htmlEl("td", { class: at(log.loss, index) === null ? "dim" : "got" }, describeDelivery(view, log, index)),
  );
}

/** Renders a message's type and fields. Opening it shows its body, and its causes and effects in the same form. */
function renderMessage(view: View, log: MessageLog, index: number, prefix: string): HTMLElement {
  const body = at(log.body, index);
  const fields = body.replace(PROTOCOL_FIELD, "").replace(/^\{|,?\}$/g, "");
  const shortened = fields.length > MAX_FIELD_CHARS ? `${fields.slice(0, MAX_FIELD_CHARS)}…` : fields;
  const title = [prefix, htmlEl("b", {}, at(log.kind, index)), " ", htmlEl("code", {}, shortened)];
  const details = htmlEl("details", {}, htmlEl("summary", {}, ...title));
  const related = (other: number | null): HTMLElement =>
    other === null
      ? htmlEl("p", {}, "a message that the report omits")
      : renderMessage(view, log, other, `${formatTime(view, at(log.sent, other))} ${route(log, other)} `);
  const expand = (): void => {
    const causes = at(log.causes, index);
    const effects = [...log.causes.keys()].filter((other) => at(log.causes, other).includes(index));
    const heading = (text: string): HTMLElement => htmlEl("p", { class: "dim small" }, text);
    details.append(
      htmlEl("code", { class: "body" }, body),
      heading(causes.length === 0 ? "Sent by a client or after a timeout" : "Sent after receiving"),
      ...causes.map(related),
      ...(effects.length === 0 ? [] : [heading("Its receiver then sent")]),
      ...effects.map(related),
    );
  };
  details.addEventListener("toggle", expand, { once: true });
  return details;
}
