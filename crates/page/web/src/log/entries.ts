// The entries of the event log: messages, log lines, state changes and faults in order of time.

import { at, cachedByView, labelOf, type Category, type MessageLog, type View } from "../data";
import { operationResult } from "../describe";

export interface Entry {
  at: number;
  /** The node or client, or an empty string for the environment. */
  source: string;
  category: Category;
  text: string;
  /** The other end of a message. */
  peer?: string;
  /** For a node program's message, its index in `View.log`. `text` then omits the body. */
  message?: number;
  /** Whether the entry is a message that explains the verdict. */
  isRelevant?: boolean;
  isLoss?: boolean;
}

/** The fields that a role event already shows, unless a node program reports them itself. */
const ROLE_FIELDS = new Set(["role", "term", "view", "epoch", "ballot", "commit index"]);

/** Returns all entries. At equal times, the order is: calls, arrivals, what the nodes did, sends and returns. */
export const logEntries = cachedByView((view): Entry[] => {
  const [arrivals, sends] = view.log === undefined ? tracedMessages(view) : loggedMessages(view.log);
  const traced = events(view);
  const hasOperations = view.events.some(({ kind }) => kind === "operation");
  const all = hasOperations && view.hosts === undefined ? traced : [traced, callsAndReturns(view)].flat();
  const { call, client } = view.operations;
  const calls = new Set(call.map((time, index) => `${time} ${endpointName(view, at(client, index))}`));
  const isOperation = ({ category }: Entry): boolean => category === "operation";
  const isCall = (entry: Entry): boolean => calls.has(`${entry.at} ${entry.source}`);
  const operations = all.filter(isOperation);
  const entries = [
    operations.filter(isCall),
    arrivals,
    all.filter((entry) => !isOperation(entry)),
    stateChanges(view),
    markers(view),
    sends,
    operations.filter((entry) => !isCall(entry)),
  ].flat();
  return entries.sort((a, b) => a.at - b.at);
});

function endpointName(view: View, endpoint: number | null): string {
  if (endpoint === null) return "";
  return endpoint >= 0 ? (view.clients[endpoint] ?? "probe") : (view.nodes[-1 - endpoint]?.name ?? "");
}

function events(view: View): Entry[] {
  // A node program's own reports replace the role events that are derived from them.
  const isShown = (kind: Category): boolean =>
    kind === "state" ? view.log === undefined : kind !== "operation" || view.hosts === undefined;
  return view.events
    .filter(({ kind }) => isShown(kind))
    .map(({ at, where, kind, text }) => ({
      at,
      source: endpointName(view, where),
      category: kind,
      text,
    }));
}

/** Returns the failure and the events that only clusters have. */
function markers(view: View): Entry[] {
  const { failure, hosts } = view;
  const hostEntries = (list: [number, number, string][], category: Category): Entry[] =>
    list.map(([time, node, text]) => ({ at: time, source: at(view.nodes, node).name, category, text }));
  const isListed = view.events.some(({ at: time, kind }) => kind === "failure" && time === failure?.at);
  const violation: Entry[] =
    failure?.final === null && !isListed
      ? [{ at: failure.at, source: "", category: "failure", text: failure.text }]
      : [];
  return [
    hostEntries(hosts?.boot ?? [], "log"),
    hostEntries(hosts?.discarded ?? [], "disk"),
    violation,
  ].flat();
}

/** Returns one entry for the changes of each node at each time, with the previous values. */
function stateChanges(view: View): Entry[] {
  const states = view.nodes.map(() => new Map<string, string>());
  const entries: Entry[] = [];
  for (const { at: time, node, name, value } of view.changes) {
    const state = at(states, node);
    const before = state.get(name);
    if (value === null) state.delete(name);
    else state.set(name, value);
    if ((before ?? null) === value || (view.log === undefined && ROLE_FIELDS.has(name))) continue;
    const text =
      value === null
        ? `drops ${name} (${before ?? ""})`
        : `${name} = ${before === undefined ? "" : `${before} → `}${value}`;
    const [source, last] = [at(view.nodes, node).name, entries.at(-1)];
    if (last?.at === time && last.source === source) last.text += `; ${text}`;
    else entries.push({ at: time, source, category: "state", text });
  }
  return entries;
}

function tracedMessages(view: View): [Entry[], Entry[]] {
  const { messages, texts } = view;
  const [arrivals, sends]: [Entry[], Entry[]] = [[], []];
  // A cluster's messages only repeat its operations.
  if (view.hosts !== undefined) return [arrivals, sends];
  for (const [index, reason] of messages.why.entries()) {
    const [from, to] = [messages.from, messages.to].map((ends) => endpointName(view, at(ends, index)));
    const label = texts[at(messages.label, index)] ?? "";
    const [sent, arrived] = [at(messages.sent, index), messages.arrived[index] ?? null];
    const [source, peer, isRelevant] = [from ?? "", to ?? "", messages.matters[index] === 1];
    const category = "message";
    sends.push({ at: sent, source, peer, category, isRelevant, text: `sends to ${peer}: ${label}` });
    if (arrived === null) continue;
    const loss = texts[reason];
    const action =
      loss === undefined ? `receives from ${source}` : `message from ${source} dropped (${loss})`;
    const [text, isLoss] = [`${action}: ${label}`, loss !== undefined];
    arrivals.push({ at: arrived, source: peer, peer: source, category, isRelevant, isLoss, text });
  }
  return [arrivals, sends];
}

function loggedMessages(log: MessageLog): [Entry[], Entry[]] {
  const [arrivals, sends]: [Entry[], Entry[]] = [[], []];
  for (const [message, sent] of log.sent.entries()) {
    const [from, to] = [at(log.from, message), at(log.to, message)];
    const [received, loss] = [at(log.received, message), at(log.loss, message)];
    const [category, isRelevant, isLoss] = ["message" as const, at(log.relevant, message), loss !== null];
    const text = `sends to ${to}${isLoss ? `, dropped (${loss})` : ""}: `;
    // A message without latency has one entry, which precedes the effects of a setup request.
    const isSetup = received === sent && at(log.causes, message).length === 0;
    if (!isSetup)
      sends.push({ at: sent, source: from, peer: to, category, isRelevant, isLoss, message, text });
    if (received === null || (received === sent && !isSetup)) continue;
    const receipt = `receives from ${from}: `;
    arrivals.push({ at: received, source: to, peer: from, category, isRelevant, message, text: receipt });
  }
  return [arrivals, sends];
}

/** Returns the calls and returns of a history whose trace does not have them. */
function callsAndReturns(view: View): Entry[] {
  const { operations, hosts } = view;
  return operations.call.flatMap((call, index) => {
    const label = labelOf(view, index);
    const source = endpointName(view, at(operations.client, index));
    const end = operations.end[index] ?? hosts?.errors[index]?.at ?? null;
    const key = view.keys.length > 1 ? ` ${view.keys[at(operations.key, index)] ?? ""}` : "";
    const text = `${label.verb}${key} ${label.value}`.trimEnd();
    const peer = view.nodes[hosts?.servers[index] ?? -1]?.name ?? "";
    const common = {
      source,
      peer,
      category: "operation" as const,
      isRelevant: view.numbered.includes(index),
    };
    const result = operationResult(view, index) || "returns";
    return [
      {
        ...common,
        at: call,
        text: `calls ${label.read && label.verb !== "txn" ? label.verb + key : text}${peer === "" ? "" : ` on ${peer}`}`,
      },
      ...(end === null ? [] : [{ ...common, at: end, text: `${text}: ${result}` }]),
    ];
  });
}
