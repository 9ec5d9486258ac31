// Editable scenarios and histories. Converts the user's edits into requests for the WebAssembly module.

import { at, labelOf, type Fault, type Source, type View } from "../data";
import { formatDuration } from "../time";

export type Json = null | boolean | number | string | Json[] | { [name: string]: Json };

/**
 * New values by path, such as `{"faults/1/at": "30ms"}`. `null` removes a fault or an operation. `seed` is a
 * string.
 */
export type Edits = Record<string, Json>;

/** An operation or fault that can be moved along the time axis, between `min` and `max`. */
export interface DragHandle {
  /** The item's path in the source. */
  path: string;
  time: number;
  min: number;
  max: number;
  /** The display name, such as `A: write 10`. */
  name: string;
  moveTo(time: number): Edits;
}

export type OperationPart = "whole" | "call" | "end";

/** A scenario or a recorded history that can be edited. */
export interface EditableSource {
  /** Returns whether an operation has a handle. A generated one does not. */
  canMove(view: View, index: number, edits: Edits): boolean;
  operationHandle(view: View, index: number, edits: Edits, part: OperationPart): DragHandle | undefined;
  faultHandle(view: View, index: number, edits: Edits, edge: "begin" | "end"): DragHandle | undefined;
  /** Returns the edits that remove an item. */
  removalEdits(handle: DragHandle): Edits;
  /** Returns the request fields that describe the edited source. */
  buildRequest(edits: Edits, view: View): object;
  /** The request that returns only the verdict: `glance` for a scenario, `weigh` for a history. */
  summaryCommand: "glance" | "weigh";
  /** The request that returns a complete view: `report` for a scenario, `judge` for a history. */
  viewCommand: "report" | "judge";
  /** Returns a description of each change, with the path that reverts it. */
  describeEdits(edits: Edits, view: View): [path: string, text: string][];
}

const UNITS: Record<string, number> = { ns: 1, us: 1e3, µs: 1e3, ms: 1e6, s: 1e9, min: 6e10, h: 3.6e12 };

/** Parses a duration such as `1.5ms` into nanoseconds. Returns `undefined` if it is not a fixed duration. */
export function parseDuration(text: Json | undefined): number | undefined {
  const [, amount, unit] = (typeof text === "string" ? /^([\d.]+)(\D+)$/.exec(text) : null) ?? [];
  const nanosecondsPerUnit = UNITS[unit ?? ""];
  return amount === undefined || nanosecondsPerUnit === undefined
    ? undefined
    : Math.round(Number(amount) * nanosecondsPerUnit);
}

/** Formats a value for display, without quotes around strings. */
export function formatValue(value: Json | undefined): string {
  return typeof value === "string" ? value : value === undefined ? "" : JSON.stringify(value);
}

const OPERATOR_COMMANDS = ["promote", "transfer", "add_learner", "add_voter", "remove", "voters"];

/** Returns a label such as `add voter n4`, or `undefined` if `item` is not an operator command. */
export function operatorLabel(item: Json): string | undefined {
  if (!isObject(item)) return undefined;
  const command = OPERATOR_COMMANDS.find((name) => (item[name] ?? null) !== null);
  if (command === undefined) return undefined;
  return `${command.replace("_", " ")} ${[item[command]].flat().map(formatValue).join(", ")}`;
}

/** Formats an edited value for display, with durations in the timeline's format. */
function formatEditValue(value: Json): string {
  const time = parseDuration(value);
  return time === undefined ? formatValue(value) : formatDuration(time);
}

/** Formats nanoseconds in the syntax of scenario files, such as `1.5ms`. */
export function toDurationLiteral(time: number): string {
  return `${Number((time / 1e6).toFixed(time < 1e6 ? 6 : 3))}ms`;
}

export const isObject = (json: Json | undefined): json is Record<string, Json> =>
  typeof json === "object" && json !== null && !Array.isArray(json);

/** Returns the items of a list. Any other value has none. */
export const asList = (json: Json | undefined): Json[] => (Array.isArray(json) ? json : []);

const child = (json: Json | undefined, name: string): Json | undefined =>
  Array.isArray(json) ? json[Number(name)] : isObject(json) ? json[name] : undefined;

/** Returns the value at a path such as `clients/0/name`. */
export function getPath(json: Json, path: string): Json | undefined {
  let current: Json | undefined = json;
  for (const name of path.split("/")) current = child(current, name);
  return current;
}

/** Parses JSON. If the browser supports `JSON.rawJSON`, preserves numbers that JavaScript would round. */
export function parseJsonLossless(text: string): Json {
  const raw = (JSON as unknown as { rawJSON?: (text: string) => Json }).rawJSON;
  type Reviver = (key: string, value: Json, context?: { source?: string }) => Json;
  const preserveNumbers: Reviver = (_, value, context) =>
    typeof value === "number" &&
    !Number.isSafeInteger(value) &&
    context?.source !== undefined &&
    raw !== undefined
      ? raw(context.source)
      : value;
  return JSON.parse(text, preserveNumbers as (key: string, value: unknown) => unknown) as Json;
}

const copyJson = <T extends Json>(json: T): T => parseJsonLossless(JSON.stringify(json)) as T;

const removesOperations = (edits: Edits): boolean =>
  Object.entries(edits).some(([path, value]) => value === null && path.startsWith("clients"));

/** A fault or an operator command of a scenario. `start` is absent if the time is random. */
interface Entry {
  index: number;
  item: Record<string, Json>;
  start: number | undefined;
}

/** Returns the entry of a run's fault. A fault plan adds faults that have none. */
function findFault(view: View, fault: Fault, entries: Entry[]): Entry | undefined {
  const written = entries.filter(({ start }) => start === fault.from);
  const simultaneous = view.faults.filter((other) => other.fault !== undefined && other.from === fault.from);
  const indices = [...new Set(simultaneous.map((other) => other.fault))];
  return indices.length === written.length
    ? written[indices.indexOf(fault.fault)]
    : written.find(({ item }) => item.label === fault.label);
}

export class ScenarioSource implements EditableSource {
  readonly summaryCommand = "glance";
  readonly viewCommand = "report";
  private readonly json: Json;
  private readonly edited = new WeakMap<Edits, Json>();

  constructor(text: string) {
    this.json = parseJsonLossless(text);
  }

  /**
   * Returns a copy of the scenario with the edits applied. Removed items remain as `null` to keep indices
   * stable.
   */
  private applyEdits(edits: Edits): Json {
    const known = this.edited.get(edits);
    if (known !== undefined) return known;
    const json = copyJson(this.json);
    this.edited.set(edits, json);
    // A later edit may change a part of an earlier one's value, so the values are copied too.
    for (const [path, value] of Object.entries(copyJson(edits))) {
      if (path === "seed") continue;
      const names = path.split("/");
      const last = names.pop() ?? "";
      let current: Json | undefined = json;
      for (const name of names) {
        if (isObject(current)) current[name] ??= name === "faults" || name === "operator" ? [] : {};
        current = child(current, name);
      }
      if (Array.isArray(current)) current[Number(last)] = value;
      else if (isObject(current)) current[last] = value;
    }
    return json;
  }

  /** Returns the edited scenario as a valid scenario file. */
  toFile(edits: Edits): Json {
    const listName = /^(faults|operator|clients|operations)$/;
    const removeNulls = (json: Json, name = ""): Json => {
      if (Array.isArray(json))
        return json.filter((item) => !listName.test(name) || item !== null).map((item) => removeNulls(item));
      if (!isObject(json) || Object.getPrototypeOf(json) === null) return json;
      return Object.fromEntries(Object.entries(json).map(([key, value]) => [key, removeNulls(value, key)]));
    };
    const file = removeNulls(this.applyEdits(edits));
    if (removesOperations(edits) && isObject(file)) {
      // Placeholders such as `{B#2}` may refer to a removed operation.
      const stripPlaceholders = (object: Record<string, Json>): void => {
        for (const name of ["setup", "result"])
          if (typeof object[name] === "string") object[name] = object[name].replace(/\{[^}]*\}/g, "…");
      };
      stripPlaceholders(file);
      asList(file.variants).filter(isObject).forEach(stripPlaceholders);
    }
    const seed = Number(edits.seed);
    if (Number.isSafeInteger(seed))
      for (const variant of asList(getPath(file, "variants")).filter(isObject)) variant.seed = seed;
    return file;
  }

  valueAt(path: string, edits: Edits): Json | undefined {
    return getPath(this.applyEdits(edits), path);
  }

  buildRequest(edits: Edits, view: View): object {
    return {
      story: JSON.stringify(this.toFile(edits)),
      variant: view.name,
      seed: typeof edits.seed === "string" ? edits.seed : (view.seed ?? "0"),
    };
  }

  variantIndex(view: View): number {
    const variants = asList(getPath(this.json, "variants"));
    return variants.findIndex((variant) => isObject(variant) && variant.name === view.name);
  }

  /** Returns an operation's path in the scenario, or `undefined` if a workload generated it. */
  private operationPath(view: View, index: number, edits: Edits): string | undefined {
    const { operations } = view;
    const client = at(operations.client, index);
    const clients = asList(this.valueAt("clients", edits));
    let firstClient = 0;
    for (const [entry, group] of clients.entries()) {
      if (!isObject(group)) continue;
      const getCount = (name: string): number => (typeof group[name] === "number" ? group[name] : 1);
      const streams = getCount("streams");
      const count = getCount("count") * streams;
      if (client < firstClient + count) {
        if (group.operations === undefined) return undefined;
        const earlierCount = operations.client.slice(0, index).filter((other) => other === client).length;
        const remaining = asList(group.operations)
          .map((item, position) => ({ item, index: position }))
          .filter(({ item }) => item !== null);
        const operation = remaining[earlierCount * streams + (client - firstClient)];
        const verb = labelOf(view, index).verb;
        return operation !== undefined && isObject(operation.item) && operation.item.f === verb
          ? `clients/${entry}/operations/${operation.index}`
          : undefined;
      }
      firstClient += count;
    }
    return undefined;
  }

  canMove(view: View, index: number, edits: Edits): boolean {
    return this.operationPath(view, index, edits) !== undefined;
  }

  operationHandle(view: View, index: number, edits: Edits): DragHandle | undefined {
    const itemPath = this.operationPath(view, index, edits);
    if (itemPath === undefined) return undefined;
    const list = itemPath.replace(/\/\d+$/, "");
    const position = Number(itemPath.slice(list.length + 1));
    const items = asList(this.valueAt(list, edits));
    const times = items.map((item) => (isObject(item) ? parseDuration(item.at) : undefined));
    const label = labelOf(view, index);
    const argument = getPath(this.json, `${itemPath}/arg`);
    const name = `${at(view.clients, at(view.operations.client, index))}: ${label.verb}${argument === undefined ? "" : ` ${formatValue(argument)}`}`;
    const before = times.slice(0, position).filter((time) => time !== undefined);
    const after = times.slice(position + 1).filter((time) => time !== undefined);
    return {
      path: itemPath,
      time: times[position] ?? at(view.operations.call, index),
      min: Math.max(0, ...before),
      max: Math.min(this.duration(edits) - 1, ...after),
      name,
      moveTo: (time) => ({ [`${itemPath}/at`]: toDurationLiteral(time) }),
    };
  }

  /** Returns the duration of the edited scenario in nanoseconds, or `Infinity` if it specifies none. */
  duration(edits: Edits): number {
    return parseDuration(this.valueAt("duration", edits)) ?? Infinity;
  }

  faultHandle(view: View, index: number, edits: Edits, edge: "begin" | "end"): DragHandle | undefined {
    const fault = at(view.faults, index);
    const json = this.applyEdits(edits);
    const name = fault.label;
    const own = `variants/${this.variantIndex(view)}/operator`;
    const list = fault.fault !== undefined ? "faults" : Array.isArray(getPath(json, own)) ? own : "operator";
    const entries = asList(getPath(json, list)).flatMap((item, position) =>
      isObject(item) ? [{ index: position, item, start: parseDuration(item.at) }] : [],
    );
    const entry =
      fault.fault !== undefined
        ? findFault(view, fault, entries)
        : entries.find(
            ({ start, item }) =>
              start === fault.from &&
              fault.nodes.some((node) =>
                JSON.stringify(item).includes(JSON.stringify(view.nodes[node]?.name)),
              ),
          );
    if (entry?.start !== fault.from) return undefined;
    const path = `${list}/${entry.index}`;
    const hasRestart = isObject(entry.item.crash) && entry.item.crash.restart !== undefined;
    const endPath = hasRestart ? `${path}/crash/restart` : `${path}/until`;
    const endTime = parseDuration(getPath(json, endPath));
    const timePath = edge === "end" ? endPath : `${path}/at`;
    const moveTo = (time: number): Edits => ({ [timePath]: toDurationLiteral(time) });
    const duration = this.duration(edits);
    const latestStart = Math.min(endTime ?? Infinity, duration) - 1e3;
    if (edge === "begin") return { path, time: fault.from, min: 0, max: latestStart, name, moveTo };
    if (endTime === undefined) return undefined;
    return { path, time: endTime, min: fault.from + 1, max: duration, name: `${name}, end`, moveTo };
  }

  removalEdits(handle: DragHandle): Edits {
    const [, client] = /^(clients\/\d+)\/operations\/\d+$/.exec(handle.path) ?? [];
    // A client with no operations is invalid, so remove the client along with its only operation.
    const isOnly = client !== undefined && asList(getPath(this.json, `${client}/operations`)).length === 1;
    return { [isOnly ? client : handle.path]: null };
  }

  describeEdits(edits: Edits, view: View): [string, string][] {
    const json = this.applyEdits(edits);
    const faultAt = (path: string): Fault | undefined =>
      view.faults.find((_, index) => this.faultHandle(view, index, {}, "begin")?.path === path);
    const describe = (path: string, value: Edits[string]): string => {
      if (path === "seed") return `Seed ${formatValue(value)}`;
      const itemPath = path.replace(/\/(at|until|crash\/restart)$/, "");
      const item = getPath(value === null ? this.json : json, itemPath) ?? getPath(json, itemPath);
      const client =
        getPath(json, itemPath.replace(/\/operations\/\d+$/, "/name")) ??
        getPath(this.json, `${itemPath}/name`);
      const oldValue = getPath(this.json, path);
      let name = itemPath.replace(`variants/${this.variantIndex(view)}/strategy/options/`, "");
      if (isObject(item)) {
        const label =
          typeof item.label === "string" ? item.label : (operatorLabel(item) ?? faultAt(itemPath)?.label);
        const operation =
          typeof item.f === "string"
            ? `${formatValue(client)}: ${item.f} ${formatValue(item.arg)}`.trimEnd()
            : undefined;
        name = label ?? operation ?? (formatValue(client) || name);
      }
      if (value === null) return `Removed “${name}”`;
      if (isObject(value)) return `Added “${name}”`;
      return oldValue === undefined
        ? `${name}: ${formatEditValue(value)}`
        : `${name}: ${formatEditValue(oldValue)} → ${formatEditValue(value)}`;
    };
    return Object.entries(edits).map(([path, value]) => [path, describe(path, value)]);
  }
}

/** A recorded history whose calls and returns can be moved. */
export class HistorySource implements EditableSource {
  readonly summaryCommand = "weigh";
  readonly viewCommand = "judge";
  private readonly lines: string[];

  constructor(private readonly source: Extract<Source, { kind: "history" }>) {
    this.lines = source.text.trimEnd().split("\n");
  }

  /**
   * Replaces the time in field `name`. Uses the last match, because an argument may contain the same field
   * name.
   */
  private static replaceTime(line: string, name: string, value: string): string {
    const position = line.lastIndexOf(`"${name}":`);
    return position < 0
      ? line
      : line.slice(0, position) + line.slice(position).replace(/:-?\d+/, `:${value}`);
  }

  buildRequest(edits: Edits): object {
    const lines = this.lines.flatMap((line, index) => {
      if (edits[String(index)] === null) return [];
      const [call, end] = [edits[`${index}/call`], edits[`${index}/return`]];
      const moved = typeof call === "string" ? HistorySource.replaceTime(line, "call", call) : line;
      return [typeof end === "string" ? HistorySource.replaceTime(moved, "return", end) : moved];
    });
    return {
      history: lines.join("\n"),
      model: this.source.model,
      initial: this.source.initial,
      any_initial: this.source.any_initial,
    };
  }

  canMove(view: View, _index: number, edits: Edits): boolean {
    const removed = Object.values(edits).filter((value) => value === null).length;
    return view.operations.call.length === this.lines.length - removed;
  }

  operationHandle(view: View, index: number, edits: Edits, part: OperationPart): DragHandle | undefined {
    const { operations } = view;
    const end = operations.end[index] ?? null;
    const call = at(operations.call, index);
    const client = at(operations.client, index);
    const siblings = operations.client.flatMap((other, otherIndex) =>
      other === client && otherIndex !== index ? [otherIndex] : [],
    );
    const before = siblings
      .map((otherIndex) => operations.end[otherIndex] ?? at(operations.call, otherIndex))
      .filter((time) => time <= call);
    const after = siblings
      .map((otherIndex) => at(operations.call, otherIndex))
      .filter((time) => time >= (end ?? call));
    const [low, high] = [
      Math.max(-Number.MAX_SAFE_INTEGER, ...before) + 1,
      Math.min(Number.MAX_SAFE_INTEGER, ...after) - 1,
    ];
    const line = this.lineOf(view, index, edits);
    if (line === undefined) return undefined;
    const label = labelOf(view, index);
    const name = `${at(view.clients, client)}: ${label.verb} ${label.value}`.trimEnd();
    const toAbsolute = (time: number): string => (BigInt(view.origin) + BigInt(Math.round(time))).toString();
    const length = (end ?? call) - call;
    const path = String(line);
    const moveCall = (time: number): Edits => ({ [`${line}/call`]: toAbsolute(time) });
    const moveReturn = (time: number): Edits =>
      end === null ? {} : { [`${line}/return`]: toAbsolute(time) };
    if (part === "end" && end !== null)
      return { path, name: `${name}, return`, time: end, min: call, max: high, moveTo: moveReturn };
    if (part === "call")
      return { path, name: `${name}, call`, time: call, min: low, max: end ?? high, moveTo: moveCall };
    const moveBoth = (time: number): Edits => ({ ...moveCall(time), ...moveReturn(time + length) });
    return { path, name, time: call, min: low, max: high - length, moveTo: moveBoth };
  }

  /**
   * Returns the index of an operation's source line, or `undefined` if lines and operations do not correspond
   * one to one. This relies on the parser preserving the order of the lines.
   */
  private lineOf(view: View, index: number, edits: Edits): number | undefined {
    const remaining = this.lines.flatMap((_, line) => (edits[String(line)] === null ? [] : [line]));
    return view.operations.call.length === remaining.length ? remaining[index] : undefined;
  }

  faultHandle(): undefined {
    return undefined;
  }

  removalEdits(handle: DragHandle): Edits {
    return { [handle.path]: null };
  }

  describeEdits(edits: Edits): [string, string][] {
    const lines = new Set(Object.keys(edits).map((path) => path.replace(/\/.*/, "")));
    return [...lines].map((line) => [
      line,
      `${edits[line] === null ? "Removed" : "Moved"} the operation on line ${Number(line) + 1}`,
    ]);
  }
}

/** Returns a source as one JSON value: the scenario, or an array of the history's operations. */
export function sourceToJson(source: Source): Json {
  return source.kind === "story"
    ? parseJsonLossless(source.text)
    : source.text
        .trimEnd()
        .split("\n")
        .map((line) => parseJsonLossless(line));
}

export function createEditableSource(source: Source): EditableSource {
  return source.kind === "story" ? new ScenarioSource(source.text) : new HistorySource(source);
}
