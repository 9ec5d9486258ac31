// The one value that describes what the script editor shows. Its link, its entry in the browser's history, its result and its
// saved file are all derived from it.

import { decodeJson, encodeJson } from "../link";
import { isEditOf } from "./text";

export const LINK_PREFIX = "#script=";
/** Chat and mail programs truncate links to much longer scripts. */
const MAX_LINKED_LENGTH = 20_000;

/** What decides a run. An empty `strategy` stands for the script's own. */
export interface Draft {
  text: string;
  strategy: string;
}

export interface ScriptView extends Draft {
  /** The number of the step on the stage, where the start is 0. After a keystroke, it is that of the caret's line. */
  step: number | { line: number };
}

export function isDraft(value: unknown): value is Draft {
  const { text, strategy } = (value ?? {}) as Partial<Record<string, unknown>>;
  return typeof text === "string" && typeof strategy === "string";
}

export const isSameDraft = (a: Draft, b: Draft): boolean => a.text === b.text && a.strategy === b.strategy;

/** Returns the view after a keystroke. A chosen strategy applies to the script for which it was chosen, and not to the next one. */
export function afterTyping(view: ScriptView, text: string, caret: number): ScriptView {
  const line = text.slice(0, caret).split("\n").length - 1;
  return { text, strategy: isEditOf(view.text, text) ? view.strategy : "", step: { line } };
}

/** Reads a view from a link or from the browser's history. Earlier links have no step, and some have no strategy. */
export function readView(value: unknown): ScriptView | undefined {
  const fields = { strategy: "", step: 0, ...(typeof value === "object" ? value : {}) };
  if (!isDraft(fields)) return undefined;
  return {
    text: fields.text.replaceAll(/\r\n?/g, "\n"),
    strategy: fields.strategy,
    step: readStep(fields.step),
  };
}

function readStep(value: unknown): ScriptView["step"] {
  const count = (number: unknown): number => (Number.isSafeInteger(number) ? Math.max(Number(number), 0) : 0);
  return typeof value === "object" && value !== null && "line" in value
    ? { line: count(value.line) }
    : count(value);
}

export const viewOfFragment = (hash: string): ScriptView | undefined =>
  hash.startsWith(LINK_PREFIX) ? readView(decodeJson(hash.slice(LINK_PREFIX.length))) : undefined;

/** Returns the address of a view, unless its script is too long for one. */
export function linkTo(view: ScriptView): string | undefined {
  if (view.text.length > MAX_LINKED_LENGTH) return undefined;
  return new URL(LINK_PREFIX + encodeJson(view), location.href).href;
}
