// Encodes the fields of the Check page in the URL fragment, which a browser does not send to the server.

import { decodeJson, encodeJson } from "../link";

const PREFIX = "#history=";
const FIELDS = ["text", "model", "expect", "initial", "cas", "mapping"];
/** The greatest total length of the fields. Chat and mail programs truncate much longer links. */
const MAX_LENGTH = 20_000;

export const formField = (form: HTMLFormElement, name: string): HTMLInputElement =>
  form.elements.namedItem(name) as HTMLInputElement;

/** Returns a link to what the form holds, unless it has no text or too much. */
export function linkToForm(form: HTMLFormElement): string | undefined {
  const entries = FIELDS.map((name): [string, string] => [name, formField(form, name).value]);
  const values = Object.fromEntries(entries.filter(([, value]) => value !== ""));
  if (!("text" in values) || Object.values(values).join("").length > MAX_LENGTH) return undefined;
  return new URL(PREFIX + encodeJson(values), location.href).href;
}

export const isFormLink = (hash: string): boolean => hash.startsWith(PREFIX);

/** Fills in the form from a link's fragment. Returns whether every field could be restored. */
export function restoreForm(form: HTMLFormElement, hash: string): boolean {
  const values = decodeJson(hash.slice(PREFIX.length));
  if (typeof values !== "object" || values === null) return false;
  form.reset();
  return Object.entries(values).every(([name, value]) => {
    if (!FIELDS.includes(name) || typeof value !== "string") return false;
    formField(form, name).value = value;
    // A list ignores a value that it does not offer, which would silently check something else.
    return formField(form, name).value === value;
  });
}
