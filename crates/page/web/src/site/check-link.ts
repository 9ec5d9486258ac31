// Encodes the fields of the Check or Script page in the URL fragment, which a browser does not send to the server.

import { decodeJson, encodeJson } from "../link";

/** The start of a page's fragments, and the fields that follow it. */
interface LinkFormat {
  prefix: string;
  fields: string[];
}

const HISTORY_LINK: LinkFormat = {
  prefix: "#history=",
  fields: ["text", "model", "expect", "initial", "cas", "mapping"],
};
export const SCRIPT_LINK: LinkFormat = { prefix: "#script=", fields: ["text", "strategy"] };
/** The greatest total length of the fields. Chat and mail programs truncate much longer links. */
const MAX_LENGTH = 20_000;

export const formField = (form: HTMLFormElement, name: string): HTMLInputElement =>
  form.elements.namedItem(name) as HTMLInputElement;

/** Returns a link to what the form holds, unless it has no text or too much. */
export function linkToForm(form: HTMLFormElement, { prefix, fields } = HISTORY_LINK): string | undefined {
  const entries = fields.map((name): [string, string] => [name, formField(form, name).value]);
  const values = Object.fromEntries(entries.filter(([, value]) => value !== ""));
  if (!("text" in values) || Object.values(values).join("").length > MAX_LENGTH) return undefined;
  return new URL(prefix + encodeJson(values), location.href).href;
}

export const isFormLink = (hash: string, { prefix } = HISTORY_LINK): boolean => hash.startsWith(prefix);

/** Fills in the form from a link's fragment. Returns whether every field could be restored. */
export function restoreForm(form: HTMLFormElement, hash: string, { prefix, fields } = HISTORY_LINK): boolean {
  const values = decodeJson(hash.slice(prefix.length));
  if (typeof values !== "object" || values === null) return false;
  form.reset();
  return Object.entries(values).every(([name, value]) => {
    if (!fields.includes(name) || typeof value !== "string") return false;
    formField(form, name).value = value;
    // A list ignores a value that it does not offer, which would silently check something else.
    return formField(form, name).value === value;
  });
}
