// The lines that a click on a node, a link or a client offers to add to a script.

import { isDown, isPaused, nodeIndex, type Run } from "../animation/run";
import { at } from "../data";

/** The operations to offer on a key, by the verb of an operation that the script already has. */
const OPERATIONS: Record<string, (key: string, value: number) => string[]> = {
  write: (key, value) => [`writes ${key}=${value}`, `writes ${key}=${value} reaching nobody`],
  append: (key, value) => [`appends ${value} to ${key}`],
  increment: (key) => [`increments ${key}`],
  enqueue: (key, value) => [`enqueues ${value} to ${key}`, `dequeues from ${key}`],
  acquire: (key) => [`acquires ${key}`, `releases ${key}`],
};
const READABLE = ["read", "write", "append", "increment", "add"];
const MAX_KEYS = 3;

const nodeName = (run: Run, node: number): string => at(run.view.nodes, node).name;

/** Quotes a key unless it is certain to be read as one. */
const quoteKey = (key: string): string => (/^(\p{Lu}|\p{L}\d*$)[\p{L}\d]*$/u.test(key) ? key : `"${key}"`);

/** Returns the sender and the receiver of each message that is in flight at `time`. */
function inFlight({ view: { messages } }: Run, time: number): [number, number][] {
  return messages.sent.flatMap((sent, index): [number, number][] =>
    sent <= time && time < (messages.arrived[index] ?? Infinity)
      ? [[at(messages.from, index), at(messages.to, index)]]
      : [],
  );
}

export function nodeLines(run: Run, node: number, time: number): string[] {
  const name = nodeName(run, node);
  const state = run.stateAt(node, time);
  if (isDown(state)) return [`restart ${name}`, `restart ${name} without disk`];
  if (isPaused(state)) return [`resume ${name}`, `crash ${name}`];

  const verbs = ["crash", "pause", ...(run.nodes.length > 1 ? ["isolate"] : []), "promote", "timeout"];
  const hasMessages = inFlight(run, time).some(([, to]) => nodeIndex(to) === node);
  const deliveries = hasMessages ? [`deliver to ${name}`, `drop to ${name}`] : [];
  return [...deliveries, ...verbs.map((verb) => `${verb} ${name}`), `clock ${name} +5s`, "wait 1s"];
}

export function linkLines(run: Run, one: number, other: number, time: number): string[] {
  const waiting = inFlight(run, time).map(([from, to]) => [nodeIndex(from), nodeIndex(to)]);
  const lines: string[] = [];
  const oneWayCuts: string[] = [];

  for (const [from, to] of [
    [one, other],
    [other, one],
  ] as const) {
    const link = `${nodeName(run, from)} to ${nodeName(run, to)}`;
    if (waiting.some(([a, b]) => a === from && b === to)) lines.push(`deliver ${link}`, `drop ${link}`);
    if (run.cutAt(from, to, time) === undefined) oneWayCuts.push(`cut ${link}`);
  }

  const bothWays = oneWayCuts.length === 2 ? `cut ${nodeName(run, one)} ${nodeName(run, other)}` : "heal";
  return [...lines, bothWays, ...oneWayCuts];
}

export function clientLines(run: Run, client: number, time: number): string[] {
  const { labels, keys, operations, script } = run.view;
  const name = script?.source.clients[client] ?? "";
  const verbs = new Set(labels.map(({ verb }) => verb));
  const numbers = labels.map(({ value }) => Number(value)).filter(Number.isSafeInteger);
  const unusedValue = Math.max(0, ...numbers) + 1;

  const own = run.operations.filter((operation) => operation.client === client);
  const latest = own.findLast(({ call }) => call <= time);
  const isOpen = latest !== undefined && latest.end > time;
  const predicates = isOpen ? ["retries"] : [];

  const usedKeys = verbs.has("txn") ? [] : [...new Set(operations.key)].slice(0, MAX_KEYS);
  for (const key of usedKeys.map((index) => quoteKey(at(keys, index)))) {
    predicates.push(...[...verbs].flatMap((verb) => OPERATIONS[verb]?.(key, unusedValue) ?? []));
    if (!READABLE.some((verb) => verbs.has(verb))) continue;
    predicates.push(`reads ${key}`, ...run.nodes.map((node) => `reads ${key} at ${nodeName(run, node)}`));
  }

  // Whatever the data type, the client can do again what it does elsewhere in the script.
  const steps = run.steps.filter(({ from, to }) => own.some(({ call }) => from < call && call <= to));
  const repeated = steps.map(({ say }) => say.map(({ text }) => text).join(""));
  return [...new Set([...predicates.map((predicate) => `${name} ${predicate}`), ...repeated])];
}
