// The user's actions, and the edit that each makes to a scenario file.
//
// The file comes from the engine's `fork` request, so its operations and faults are scripted and have fixed times.
// No action changes anything that has happened before its time.

import { asList, formatValue, isObject, parseDuration, type Json } from "../editor/source";
import { formatDuration } from "../time";

type JsonObject = Record<string, Json>;

/** An operation as a scenario file lists it. */
export interface Request {
  f: string;
  key?: string;
  arg?: Json;
}

/** An action without its time. Times and durations are in nanoseconds. */
export type Command =
  | ({ do: "request"; client: string; node: string } & Request)
  | { do: "crash" | "restart" | "pause" | "resume" | "promote"; node: string }
  | { do: "shift-clock"; node: string; by: number }
  | { do: "cut" | "heal"; from: string; to: string }
  | { do: "isolate"; nodes: string[] }
  | { do: "heal-all" }
  | { do: "drop"; from: string; to: string; label: string; arrival: number }
  | { do: "delay"; from: string; to: string; label: string; sent: number; by: number };

export type Action = Command & { at: number };

/** The type of each field of each action. An operation's `key` and `arg` are validated with the scenario. */
const FIELDS: Record<Action["do"], Record<string, "string" | "number" | "names">> = {
  request: { client: "string", node: "string", f: "string" },
  crash: { node: "string" },
  restart: { node: "string" },
  pause: { node: "string" },
  resume: { node: "string" },
  promote: { node: "string" },
  "shift-clock": { node: "string", by: "number" },
  cut: { from: "string", to: "string" },
  heal: { from: "string", to: "string" },
  isolate: { nodes: "names" },
  "heal-all": {},
  drop: { from: "string", to: "string", label: "string", arrival: "number" },
  delay: { from: "string", to: "string", label: "string", sent: "number", by: "number" },
};

/** Returns whether a value from a link has the shape of an action. */
export function isAction(value: unknown): value is Action {
  const json = value as Json;
  if (!isObject(json) || typeof json.at !== "number") return false;
  const fields = Object.entries(FIELDS).find(([name]) => name === json.do)?.[1];
  const typeOf = (field: Json | undefined): string =>
    Array.isArray(field) && field.every((item) => typeof item === "string") ? "names" : typeof field;
  return fields !== undefined && Object.entries(fields).every(([name, type]) => typeOf(json[name]) === type);
}

export const listNames = (names: string[]): string => new Intl.ListFormat("en-GB").format(names);

/** Formats an operation as the user types it: `write 10`, `cas 1 2`, or `r x, w y 1` for a transaction. */
export function describeRequest({ f, arg }: Request): string {
  const words = (value: Json | undefined): string => [value].flat().map(formatValue).join(" ");
  if (f === "txn" && Array.isArray(arg)) return arg.map(words).join(", ");
  return `${f} ${f === "cas" ? words(arg) : formatValue(arg)}`.trim();
}

/** Returns a short name for an action, and a sentence that says what it does. */
export function describeAction(action: Action): [name: string, sentence: string] {
  switch (action.do) {
    case "request": {
      const request = describeRequest(action);
      return [`${request} at ${action.node}`, `${action.client} sends “${request}” to ${action.node}.`];
    }
    case "crash":
      return [`crash ${action.node}`, `${action.node} crashes. It keeps only what is on its disk.`];
    case "restart":
      return [`restart ${action.node}`, `${action.node} restarts from its disk.`];
    case "pause":
      return [`pause ${action.node}`, `${action.node} is paused. Messages wait until it resumes.`];
    case "resume":
      return [`resume ${action.node}`, `${action.node} resumes.`];
    case "promote":
      return [`promote ${action.node}`, `${action.node} is told to become the leader.`];
    case "shift-clock": {
      const jump = `${formatDuration(Math.abs(action.by))} ${action.by < 0 ? "back" : "ahead"}`;
      return [`clock ${action.node}`, `${action.node}’s wall clock jumps ${jump}.`];
    }
    case "cut":
      return [
        `cut ${action.from}–${action.to}`,
        `The link between ${action.from} and ${action.to} is cut. Messages that are due before it heals are lost.`,
      ];
    case "heal":
      return [
        `heal ${action.from}–${action.to}`,
        `The link between ${action.from} and ${action.to} works again.`,
      ];
    case "isolate":
      return [
        `isolate ${action.nodes.join(" ")}`,
        `A partition separates ${listNames(action.nodes)} from the other nodes. It does not affect clients.`,
      ];
    case "heal-all":
      return ["heal all", "All cut links work again."];
    case "drop":
      return [`drop to ${action.to}`, `“${action.label}” from ${action.from} will never reach ${action.to}.`];
    case "delay":
      return [
        `delay to ${action.to}`,
        `“${action.label}” from ${action.from} will reach ${action.to} ${formatDuration(action.by)} later.`,
      ];
  }
}

/** Formats nanoseconds exactly, in the syntax of scenario files. */
export const exactDuration = (time: number): string => `${Number((time / 1e6).toFixed(6))}ms`;

/** The faults whose end time is their `restart` field instead of `until`. */
const RESTARTING_FAULTS = ["crash", "kill", "crash-writing", "crash-syncing"];
/** The faults that keep a node down. */
const DOWN_FAULTS = [...RESTARTING_FAULTS, "disk-full", "failing-write", "rot"];

const startOf = (item: JsonObject): number => parseDuration(item.at) ?? Infinity;

/** Edits a scenario file in place. */
class ScenarioEditor {
  constructor(
    private readonly file: JsonObject,
    private readonly nodes: string[],
  ) {}

  apply(action: Action): void {
    const at = exactDuration(action.at);
    const link = "from" in action ? { from: action.from, to: action.to } : {};
    switch (action.do) {
      case "request":
        this.addRequest(action);
        break;
      case "crash":
        this.crash(action.node, action.at);
        break;
      case "restart":
        this.endNodeFaults(DOWN_FAULTS, action.node, action.at);
        break;
      case "pause":
        this.addFault({ at, pause: action.node, label: `${action.node} is paused` });
        break;
      case "resume":
        this.endNodeFaults(["pause"], action.node, action.at);
        break;
      case "promote":
        this.insert(this.file, "operator", { at, promote: action.node });
        break;
      case "shift-clock": {
        const label = describeAction(action)[1].slice(0, -1);
        this.addFault({ at, "clock-step": { nodes: action.node, by: exactDuration(action.by) }, label });
        break;
      }
      case "cut":
        this.addCut(action.from, action.to, true, { at });
        break;
      case "heal":
        this.heal(action.from, action.to, action.at);
        break;
      case "isolate": {
        const rest = this.nodes.filter((node) => !action.nodes.includes(node));
        const label = `a partition separates ${listNames(action.nodes)} from ${listNames(rest)}`;
        this.addFault({ at, partition: [action.nodes, rest], label });
        break;
      }
      case "heal-all":
        for (const fault of this.activeFaults(action.at))
          if (this.cutLinks(fault).length > 0) fault.until = at;
        break;
      // The simulator decides whether a message is lost when it arrives, and how long it takes when it is sent.
      case "drop":
        this.addBriefFault(action.arrival, { lossy: { ...link, drop: "1" } }, action, "dropped");
        break;
      case "delay":
        this.addBriefFault(
          action.sent,
          { "slow-link": { ...link, extra: exactDuration(action.by) } },
          action,
          "delayed",
        );
        break;
    }
  }

  private list(name: string, parent = this.file): JsonObject[] {
    return asList(parent[name]).filter(isObject);
  }

  /** Inserts an item into a list that is in chronological order. An item without a time follows its predecessor. */
  private insert(parent: JsonObject, name: string, item: JsonObject): void {
    const list = this.list(name, parent);
    const later = list.findIndex((other) => (parseDuration(other.at) ?? 0) > startOf(item));
    parent[name] = list.toSpliced(later < 0 ? list.length : later, 0, item);
  }

  private addFault(fault: JsonObject): void {
    this.insert(this.file, "faults", fault);
  }

  private removeFault(fault: JsonObject): void {
    this.file.faults = this.list("faults").filter((other) => other !== fault);
  }

  /** Adds a fault that is active only at the instant `time`. */
  private addBriefFault(
    time: number,
    fault: JsonObject,
    link: { from: string; to: string },
    verb: string,
  ): void {
    const [at, until] = [exactDuration(Math.max(time - 1, 0)), exactDuration(time + 1)];
    this.addFault({ at, until, ...fault, label: `a message from ${link.from} to ${link.to} is ${verb}` });
  }

  private addCut(from: string, to: string, bothWays: boolean, times: JsonObject): void {
    const label = bothWays
      ? `the link between ${from} and ${to} is cut`
      : `messages from ${from} to ${to} are lost`;
    this.addFault({ ...times, cut: { from, to, ...(bothWays ? { both_ways: true } : {}) }, label });
  }

  /** Returns the names of the nodes and clients that a fault's target stands for. */
  private expand(target: Json | undefined): string[] {
    if (Array.isArray(target)) return target.flatMap((item) => this.expand(item));
    if (isObject(target)) return this.expand(target.nodes);
    if (target === "nodes") return this.nodes;
    if (target === "clients") return this.list("clients").map(({ name }) => formatValue(name));
    return typeof target === "string" ? [target] : [];
  }

  private addRequest({ at, client: name, node, f, key, arg }: Extract<Action, { do: "request" }>): void {
    const client = this.list("clients").find((other) => other.name === name) ?? this.addClient(name, node);
    const fields = { ...(key === undefined ? {} : { key }), ...(arg === undefined ? {} : { arg }) };
    this.insert(client, "operations", { at: exactDuration(at), f, ...fields, node });
  }

  /** Adds a client with the first client's timeout and retry policy, in the region of `node`. */
  private addClient(name: string, node: string): JsonObject {
    const clients = this.list("clients");
    const policy = Object.entries(clients[0] ?? {}).filter(
      ([field]) => field === "timeout" || field === "retry",
    );
    // If clients keep to one node, others may be unable to serve them, such as the servers of a lock service.
    const isFixed = this.nodes.includes(formatValue(clients[0]?.node));
    const client = { name, ...(isFixed ? { node } : {}), ...Object.fromEntries(policy) };
    const regions =
      isObject(this.file.cluster) && isObject(this.file.cluster.regions) ? this.file.cluster.regions : {};
    for (const [region, target] of Object.entries(regions)) {
      const members = this.expand(target);
      regions[region] = members.includes(node) ? [...members, name] : members;
    }
    this.file.clients = [...clients, client];
    return client;
  }

  private endOf(fault: JsonObject): Json | undefined {
    const fields = RESTARTING_FAULTS.map((kind) => fault[kind]).find(isObject);
    return fields?.restart ?? fault.until;
  }

  private activeFaults(time: number): JsonObject[] {
    return this.list("faults").filter(
      (fault) => startOf(fault) < time && time < (parseDuration(this.endOf(fault)) ?? Infinity),
    );
  }

  private crash(node: string, time: number): void {
    const crashes = (fault: JsonObject): boolean => this.expand(fault.crash).includes(node);
    if (this.activeFaults(time).some(crashes)) return;
    // A node cannot crash while it is down, and it stays down until the user restarts it.
    for (const fault of this.list("faults"))
      if (crashes(fault) && startOf(fault) >= time) this.removeFault(fault);
    this.addFault({ at: exactDuration(time), crash: node, label: `${node} crashes` });
  }

  /** Ends the active faults of these kinds for one node. They continue for their other nodes. */
  private endNodeFaults(kinds: string[], node: string, time: number): void {
    for (const fault of this.activeFaults(time)) {
      const kind = kinds.find((name) => this.expand(fault[name]).includes(node));
      if (kind === undefined) continue;
      const [target, end] = [fault[kind], exactDuration(time)];
      const withNodes = (nodes: Json, fields: JsonObject = {}): Json =>
        isObject(target) || RESTARTING_FAULTS.includes(kind)
          ? { ...(isObject(target) ? target : {}), nodes, ...fields }
          : nodes;
      const others = this.expand(target).filter((other) => other !== node);
      if (others.length > 0) this.addFault({ ...fault, [kind]: withNodes(others) });
      if (RESTARTING_FAULTS.includes(kind)) fault[kind] = withNodes(node, { restart: end });
      else [fault[kind], fault.until] = [withNodes(node), end];
    }
  }

  /** Returns the directed links that a fault takes down, including those of clients. */
  private cutLinks({ partition, isolate, cut }: JsonObject): [string, string][] {
    const between = (senders: string[], receivers: string[]): [string, string][] =>
      senders.flatMap((from) => receivers.map((to): [string, string] => [from, to]));
    const separate = (groups: string[][]): [string, string][] =>
      groups.flatMap((group) => between(group, groups.filter((other) => other !== group).flat()));
    let links: [string, string][] = [];
    if (Array.isArray(partition)) links = separate(partition.map((group) => this.expand(group)));
    else if (isolate !== undefined) {
      const alone = this.expand(isolate);
      links = separate([alone, this.expand(["nodes", "clients"]).filter((name) => !alone.includes(name))]);
    } else if (isObject(cut)) {
      const [from, to] = [this.expand(cut.from), this.expand(cut.to)];
      links = [...between(from, to), ...(cut.both_ways === true ? between(to, from) : [])];
    }
    return links.filter((link) => link[0] !== link[1] && link.some((name) => this.nodes.includes(name)));
  }

  /** Heals one link. A fault that cuts it ends, and a separate cut replaces it on each of its other links. */
  private heal(a: string, b: string, time: number): void {
    for (const fault of this.activeFaults(time)) {
      const links = this.cutLinks(fault);
      const others = links.filter((link) => !(link.includes(a) && link.includes(b)));
      if (others.length === links.length) continue;
      const times = { at: exactDuration(time), ...(fault.until === undefined ? {} : { until: fault.until }) };
      fault.until = exactDuration(time);
      for (const [from, to] of others) {
        const bothWays = others.some((link) => link[0] === to && link[1] === from);
        if (!bothWays || from < to) this.addCut(from, to, bothWays, times);
      }
    }
  }
}

/** Applies actions, which are in chronological order, to a scenario file whose nodes have the given names. */
export function applyActions(file: JsonObject, nodes: string[], actions: Action[]): void {
  const editor = new ScenarioEditor(file, nodes);
  for (const action of actions) editor.apply(action);
}
