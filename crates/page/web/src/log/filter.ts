// The filters of the event log, and the summaries of messages.

import type { Entry } from "./entries";

export interface Filter {
  /** Search terms: words, "quoted phrases", and either of those after `-` to exclude it. */
  query: string;
  /** The node or client. Empty for all. */
  source: string;
  category: string;
  from: number | undefined;
  to: number | undefined;
  /** Whether to hide timers and the messages that do not explain the verdict. */
  onlyRelevant: boolean;
}

/** Returns a predicate for a filter. `searchText` returns the lowercase text of the entry at an index. */
export function compileFilter(
  filter: Filter,
  searchText: (index: number) => string,
): (entry: Entry, index: number) => boolean {
  const terms = [...filter.query.toLowerCase().matchAll(/(-?)(?:"([^"]+)"(?!\S)|(\S+))/g)].map(
    ([, sign, phrase, word]) => ({ text: phrase ?? word ?? "", isExcluded: sign === "-" }),
  );
  const { source, category, from = -Infinity, to = Infinity, onlyRelevant } = filter;
  return (entry, index) =>
    entry.at >= from &&
    entry.at <= to &&
    (source === "" || entry.source === source || (entry.category === "operation" && entry.peer === source)) &&
    (category === "" || entry.category === category) &&
    !(onlyRelevant && entry.isRelevant !== true && ["message", "timer"].includes(entry.category)) &&
    terms.every(({ text, isExcluded }) => searchText(index).includes(text) !== isExcluded);
}

const NANOSECONDS: Record<string, number> = { s: 1e9, ms: 1e6, us: 1e3, µs: 1e3, ns: 1 };

/**
 * Parses a time such as `20.4 s` or `501`, which is in milliseconds. Returns `undefined` for a blank text and
 * `NaN` for an invalid one.
 */
export function parseTime(text: string): number | undefined {
  if (text.trim() === "") return undefined;
  const [, number, unit = "ms"] = /^\s*(-?\d*\.?\d+)\s*(s|ms|us|µs|ns)?\s*$/.exec(text) ?? [];
  return Math.round(Number(number) * (NANOSECONDS[unit] ?? NaN));
}

/** Matches a JSON string or a structural character. `JSON.parse` would round large integers and reject truncated text. */
const TOKEN = /"(?:[^"\\]|\\.)*"|[{}[\],]/g;
const PROTOCOL_FIELD = /^"(?:type|msg_id|in_reply_to)":/;

/** Returns the fields of a compact JSON body, except the top-level ones that belong to Maelstrom's protocol. */
export function messageFields(body: string): string {
  const fields: string[] = [];
  let [depth, start] = [0, 1];
  for (const { 0: token, index } of body.matchAll(TOKEN)) {
    if (token === "{" || token === "[") depth++;
    else if (token === "}" || token === "]") depth--;
    if ((depth === 1 && token === ",") || depth === 0) {
      fields.push(body.slice(start, index));
      start = index + 1;
    }
  }
  fields.push(body.slice(start));
  return fields.filter((field) => field !== "" && !PROTOCOL_FIELD.test(field)).join(",");
}
