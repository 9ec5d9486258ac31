// Converts between index-based edit paths and the named paths that links use:
//
//     ["clients", "A", "operations", "{\"f\":\"write\",\"arg\":10}", "at"]
//
// Named paths remain valid when items are inserted into a scenario, and make it possible to detect that an
// item has been removed.

import { isObject, type Edits, type Json } from "./editor/source";

/**
 * A path of field and item names. An item that the user added is identified by its index among the added
 * items.
 */
export type NamedPath = (string | number)[];

/** An edit as it is stored in a link. */
export type NamedEdit = [NamedPath, Json];

/** Returns whether a value that was decoded from a link has the shape of a named edit. */
export function isNamedEdit(value: unknown): value is NamedEdit {
  if (!Array.isArray(value) || value.length !== 2) return false;
  const path: unknown = value[0];
  const isPart = (part: unknown): boolean =>
    typeof part === "string" || (typeof part === "number" && Number.isInteger(part) && part >= 0);
  return Array.isArray(path) && path.length > 0 && path.every(isPart);
}

/** The fields that are not part of an item's identity. */
const TIME_FIELDS = new Set(["at", "until", "restart", "call", "return"]);

/** Returns an item's name or label, or else its JSON without the time fields. */
function itemName(item: Json): string {
  const name = isObject(item) ? (item.name ?? item.label) : undefined;
  return typeof name === "string"
    ? name
    : JSON.stringify(item, (key, value: Json) => (TIME_FIELDS.has(key) ? undefined : value));
}

/** Returns the names of a list's items, with ` #2`, ` #3` and so on appended to repeated names. */
export function uniqueNames(list: Json[]): string[] {
  const seen = new Map<string, number>();
  return list.map((item) => {
    const name = itemName(item);
    const count = (seen.get(name) ?? 0) + 1;
    seen.set(name, count);
    return count === 1 ? name : `${name} #${count}`;
  });
}

/** Converts index-based edits to named edits. */
export function toNamedEdits(json: Json, edits: Edits): NamedEdit[] {
  return Object.entries(edits).map(([path, value]) => {
    let current: Json | undefined = json;
    const namedPath = path.split("/").map((part): string | number => {
      if (!Array.isArray(current)) {
        current = isObject(current) ? current[part] : undefined;
        return part;
      }
      const [list, index]: [Json[], number] = [current, Number(part)];
      current = list[index];
      return uniqueNames(list)[index] ?? index - list.length;
    });
    return [namedPath, value];
  });
}

/** Converts named edits to index-based edits, and lists the items that `json` does not contain. */
export function resolveNamedEdits(json: Json, namedEdits: NamedEdit[]): { edits: Edits; missing: string[] } {
  const missing: string[] = [];
  const editedPaths = new Set(namedEdits.map(([namedPath]) => JSON.stringify(namedPath)));
  const edits = namedEdits.map(([namedPath, value]): [string, Json] => {
    let current: Json | undefined = json;
    const path = namedPath.map((part, depth) => {
      if (!Array.isArray(current)) {
        current = isObject(current) ? current[part] : undefined;
        return part;
      }
      const list: Json[] = current;
      // A number refers to an added item, which exists only if the same link adds it.
      const isAdded =
        typeof part === "number" && editedPaths.has(JSON.stringify(namedPath.slice(0, depth + 1)));
      const index = isAdded
        ? list.length + part
        : typeof part === "string"
          ? uniqueNames(list).indexOf(part)
          : -1;
      if (!isAdded && list[index] === undefined)
        missing.push(typeof part === "string" ? part : namedPath.join("/"));
      current = list[index];
      return index;
    });
    return [path.join("/"), value];
  });
  return { edits: Object.fromEntries(edits), missing };
}
