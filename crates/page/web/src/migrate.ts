// Reads the edits in links from earlier releases, which may use indices, former field names and former labels.

import FAULT_ALIASES from "./fault-aliases.json";
import { isObject, type Edits, type Json } from "./editor/source";
import { isNamedEdit, toNamedEdits, uniqueNames, type NamedEdit, type NamedPath } from "./link-paths";

/**
 * Returns the index of a built-in scenario's fault by its former label, or -1. Links identify a fault by its label, so
 * `fault-aliases.json` lists the former labels that published links use, in the order of each scenario's faults.
 */
function faultByAlias(scenario: Json, alias: string): number {
  const id = isObject(scenario) ? scenario.id : undefined;
  const aliases: Json[] = Object.entries(FAULT_ALIASES).find(([name]) => name === id)?.[1] ?? [];
  return uniqueNames(aliases.map((label) => ({ label }))).indexOf(alias);
}

/** The fields that published links name differently from today's scenarios. */
const RENAMED_FIELDS = new Map([
  ["afterwards", "recovery"],
  ["ask_again_for_lock", "lock_retry_interval"],
  ["tell", "send_to"],
  ["weakenings", "injected_bugs"],
]);

/** Returns today's name of an item of `list`. A name that matches no item is unchanged. */
function renameItem(json: Json, list: Json[], name: string, isFault: boolean): string {
  const names = uniqueNames(list);
  if (names.includes(name)) return name;

  const fault = isFault ? names[faultByAlias(json, name)] : undefined;
  if (fault !== undefined) return fault;

  // An operator's command is named by its JSON, which includes the name of its recipient's field.
  const command = name.replace('"tell":', '"send_to":');
  return names.includes(command) ? command : name;
}

/** Gives the fields and items of a path the names that they have in `json`. */
function renamePath(json: Json, path: NamedPath): NamedPath {
  let current: Json | undefined = json;
  return path.map((part, depth) => {
    if (typeof part === "number") {
      current = undefined;
      return part;
    }
    if (!Array.isArray(current)) {
      const field = RENAMED_FIELDS.get(part) ?? part;
      current = isObject(current) ? current[field] : undefined;
      return field;
    }
    const list: Json[] = current;
    const name = renameItem(json, list, part, depth === 1 && path[0] === "faults");
    current = list[uniqueNames(list).indexOf(name)];
    return name;
  });
}

/** Converts the decoded edits of a link to named edits of `json`. Returns `undefined` if they are malformed. */
export function readEdits(json: Json, decoded: unknown): NamedEdit[] | undefined {
  if (typeof decoded !== "object" || decoded === null) return undefined;
  const rename = ([path, value]: NamedEdit): NamedEdit => [renamePath(json, path), value];

  // Links from version 0.1.0 use indices instead of names.
  if (!Array.isArray(decoded)) return toNamedEdits(json, decoded as Edits).map(rename);
  return decoded.every(isNamedEdit) ? decoded.map(rename) : undefined;
}

/** Returns the encoded edits of a link, whose parameter `changes` was once called `edits`. */
export const encodedEdits = (getParam: (name: string) => string | undefined): string | undefined =>
  getParam("changes") ?? getParam("edits");
