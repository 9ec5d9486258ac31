// Queries on a run for the walkthrough: its participants, node states and the messages of each step.

import { at, type Fault, type NodeState, type WalkthroughStep, type Walkthrough, type View } from "../data";
import { nodeAnnotations } from "./annotations";

/** The maximum number of nodes that fit in the animation. */
const MAX_NODES = 9;

export interface Message {
  index: number;
  /** An endpoint: clients are numbered from 0 upwards and nodes from -1 downwards. */
  from: number;
  to: number;
  sent: number;
  /** The time of delivery or loss, or `Infinity` if the message is still in flight when the run ends. */
  ended: number;
  /** The time at which the message reached a paused node, where it waited until `ended`. */
  reached?: number | undefined;
  /** In a script, the time at which the next message on its link takes its place. */
  replacedAt?: number | undefined;
  lost: boolean;
  text: string;
  /** The link fault that dropped the message, if any. */
  droppedBy: Fault | undefined;
}

export interface Operation {
  index: number;
  client: number;
  call: number;
  /** The return time, or `Infinity` if the operation never returned. */
  end: number;
  /** `o` for ok, `f` for failed, `u` for unknown. */
  outcome: string;
  /** In the playground, whether the client gave up without a response, as opposed to after an inconclusive one. */
  hasTimedOut?: boolean;
  read: boolean;
  /** The description without the result. */
  requestText: string;
  /** The description including the result. */
  text: string;
  value: string;
  tone: string;
}

/** Matches the operations whose label shows a result rather than an argument. */
const RETURNS_VALUE = /^(read|multi-read|txn|acquire|dequeue|pop|peek|extract|drain)/;
const EMPTY_STATE: NodeState = [0, "", 0, 0, [], [], 0, { terms: [], unsynced: [], facts: [], lease: null }];
export const isDown = (state: NodeState): boolean => (state[3] & 2) !== 0;
export const isPaused = (state: NodeState): boolean => (state[3] & 4) !== 0;
export const isLeader = (state: NodeState): boolean => (state[3] & 1) !== 0;

/** Converts a message endpoint to a node index. The result is negative for a client. */
export const nodeIndex = (endpoint: number): number => -1 - endpoint;

/** Returns whether a fault takes down the link from one node to another. */
export const cutsLink = ({ cuts = [] }: Fault, from: number, to: number): boolean =>
  cuts.some(([a, b]) => a === from && b === to);

/** Times a script's messages within their step, so that each link shows one after the other. A label lists those that it replaces. */
function inTurn(messages: Message[], { from, to }: WalkthroughStep): Message[] {
  const timed = messages.map((message) => ({
    ...message,
    sent: Math.max(message.sent, from),
    ended: message.ended > to ? Infinity : message.ended,
  }));
  return timed.map((message, index) => {
    const isAlike = ({ from, to, lost, ended }: Message): boolean =>
      from === message.from &&
      to === message.to &&
      lost === message.lost &&
      isFinite(ended) === isFinite(message.ended);
    const texts = timed
      .slice(0, index + 1)
      .filter(isAlike)
      .map(({ text }) => text);
    return { ...message, text: texts.join("\n"), replacedAt: timed.slice(index + 1).find(isAlike)?.sent };
  });
}

export class Run {
  /** Whether the user acts on the run in the playground. */
  readonly isLive: boolean = false;
  /** Whether the run has followed a script, whose steps are those of the walkthrough. */
  readonly isScript: boolean;
  readonly steps: WalkthroughStep[];
  /** The number of a script's steps. They lie between the start and any verdict. */
  readonly scriptLength: number;
  readonly operations: Operation[];
  readonly clients: number[];
  readonly nodes: number[];
  readonly end: number;
  /** Whether log entries show their terms. True if any entry has a term above 1. */
  readonly showsTerms: boolean;
  /** Whether logs show which entries are on disk. True if a node crashes with an unsynced entry. */
  readonly showsDisks: boolean;
  /** The messages that the walkthrough draws, by their index in the view. */
  readonly messages = new Map<number, Message>();

  constructor(
    readonly view: View,
    readonly walkthrough: Walkthrough,
  ) {
    this.isScript = view.script !== undefined;
    this.steps = walkthrough.moments;
    this.scriptLength = this.steps.length - (view.script?.isUnfinished === true ? 1 : 2);
    this.end = walkthrough.moments.at(-1)?.to ?? 0;
    const states = walkthrough.servers.flat();
    this.showsTerms = states.some((state) => state[7].terms.some((term) => term > 1));
    this.showsDisks = states.some((state) => isDown(state) && state[7].unsynced.length > 0);
    const { operations, messages, numbered, tones } = view;
    for (const [index, text] of walkthrough.messages) {
      const from = at(messages.from, index);
      const to = at(messages.to, index);
      const ended = messages.arrived[index] ?? Infinity;
      const lost = messages.lost[index] === true;
      this.messages.set(index, {
        index,
        from,
        to,
        sent: at(messages.sent, index),
        ended,
        lost,
        text,
        droppedBy: lost ? this.cutAt(nodeIndex(from), nodeIndex(to), ended) : undefined,
      });
    }
    const hasSeveralKeys = new Set(walkthrough.operations.map((index) => at(operations.key, index))).size > 1;
    this.operations = walkthrough.operations.map((index) => {
      const { verb: baseVerb, value: label, read } = at(view.labels, at(operations.label, index));
      // A script has its own word for the absence of a value.
      const baseValue = this.isScript && label === "null" ? "nothing" : label;
      const key = hasSeveralKeys && baseVerb !== "txn" ? (view.keys[at(operations.key, index)] ?? "") : "";
      const isReadOrWrite = baseVerb === "read" || baseVerb === "write";
      const verb = key === "" || isReadOrWrite ? baseVerb : `${baseVerb} ${key}`;
      const value = key !== "" && isReadOrWrite ? `${key}=${baseValue}` : baseValue;
      const requestText = RETURNS_VALUE.test(baseVerb)
        ? `${baseVerb} ${key}`.trim()
        : `${verb} ${value.replace(/: [^:]*$/, "")}`.trim();
      return {
        index,
        client: at(operations.client, index),
        call: at(operations.call, index),
        end: operations.end[index] ?? Infinity,
        outcome: operations.outcome[index] ?? "u",
        read,
        requestText,
        text: `${verb} ${value}`.trim(),
        value,
        tone: view.script?.history[index]?.[1] ?? tones[numbered.indexOf(index)] ?? "",
      };
    });
    this.clients = [...new Set(this.operations.map(({ client }) => client))].sort((a, b) => a - b);
    const allNodes = view.nodes.map((_, index) => index);
    const active = new Set(
      [...this.messages.values()].flatMap(({ from, to }) => [nodeIndex(from), nodeIndex(to)]),
    );
    this.nodes =
      allNodes.length <= MAX_NODES
        ? allNodes
        : allNodes.filter((index) => active.has(index)).slice(0, MAX_NODES);
  }

  /**
   * Returns at most `limit` nodes, preferring those that send and receive the most messages. A message to or
   * from a client counts 100 times as much as one between nodes.
   */
  busiestNodes(limit: number): number[] {
    if (this.nodes.length <= limit) return this.nodes;
    const score = (node: number): number =>
      [...this.messages.values()].reduce(
        (sum, { from, to }) =>
          sum + (nodeIndex(from) === node || nodeIndex(to) === node ? (from >= 0 || to >= 0 ? 100 : 1) : 0),
        0,
      );
    const best = [...this.nodes].sort((a, b) => score(b) - score(a)).slice(0, limit);
    return this.nodes.filter((node) => best.includes(node));
  }

  message(index: number): Message | undefined {
    return this.messages.get(index);
  }

  stateAt(node: number, time: number): NodeState {
    return (
      this.walkthrough.servers[node]?.findLast((state) => state[0] <= time) ??
      this.walkthrough.servers[node]?.[0] ??
      EMPTY_STATE
    );
  }

  /** Returns the number of a script's last step that has ended by `time`. The start is 0. */
  scriptStepAt(time: number): number {
    return this.steps.slice(0, this.scriptLength + 1).findLastIndex(({ to }) => to <= time);
  }

  /** Returns the annotations on a node's card, most important first. */
  annotations(node: number, time: number): string[] {
    return nodeAnnotations(this, node, this.stateAt(node, time), time);
  }

  /** Returns whether a step highlights the anomaly: it shows a failing run's anomalous result or candidate orders. */
  showsAnomaly(stepIndex: number): boolean {
    const kind = this.steps[stepIndex]?.kind;
    return this.view.verdict === "not-linearizable" && (kind === "wrong-answer" || kind === "orders");
  }

  /**
   * Returns a step's messages, keeping only one on each directed link unless the run is a script's. The step that
   * shows the anomalous result repeats the messages of the preceding response, unless it has its own.
   */
  stepMessages(stepIndex: number): Message[] {
    const step = at(this.steps, stepIndex);
    const source =
      step.kind === "wrong-answer" && step.messages.length === 0
        ? this.steps.slice(0, stepIndex).findLast(({ kind }) => kind === "answer")
        : step;
    const messages = (source?.messages ?? [])
      .map((index) => this.messages.get(index))
      .filter((message) => message !== undefined)
      // A message that is dropped in a later step is still in flight.
      .map((message) =>
        message.ended > step.to ? { ...message, lost: false, droppedBy: undefined } : message,
      );
    const isDrawn = (endpoint: number): boolean =>
      endpoint >= 0 ? this.clients.includes(endpoint) : this.nodes.includes(nodeIndex(endpoint));
    // A message from a node to itself has no route.
    const drawn = messages.filter(({ from, to }) => from !== to && isDrawn(from) && isDrawn(to));
    if (this.isScript) return inTurn(drawn, step);
    // Prefer a message that has arrived to one that is still in flight.
    const rank = ({ sent, ended }: Message): number => (ended <= step.to ? sent : -1 - sent);
    const outranks = (a: Message, b: Message): boolean => (rank(a) - rank(b) || a.index - b.index) > 0;
    return drawn.filter(
      (message) =>
        !drawn.some(
          (other) => other.from === message.from && other.to === message.to && outranks(other, message),
        ),
    );
  }

  /** Whether node state is available. False only for a node program whose nodes report no values or logs. */
  get hasState(): boolean {
    return (
      this.walkthrough.servers.flat().some((state) => state[4].length + state[5].length > 0) ||
      this.view.log === undefined
    );
  }

  /** Returns the link faults that are active at `time`. */
  linkFaultsAt(time: number): Fault[] {
    return this.view.faults.filter(
      ({ from, to, cuts }) => (cuts?.length ?? 0) > 0 && from <= time && time < (to ?? Infinity),
    );
  }

  /** Returns the fault that has taken down the link from one node to another at `time`, if any. */
  cutAt(from: number, to: number, time: number): Fault | undefined {
    return this.linkFaultsAt(time).find((fault) => cutsLink(fault, from, to));
  }

  /** Returns the acknowledged writes that some node is missing at a step, as `"<key index> <value>"`. */
  missingWrites(stepIndex: number): Set<string> {
    const { labels, operations } = this.view;
    const value = (index: number): string =>
      at(labels, at(operations.label, index)).value.split(" → ").at(-1) ?? "";
    return new Set(
      this.steps[stepIndex]?.missing.map((index) => `${at(operations.key, index)} ${value(index)}`),
    );
  }

  /** Returns the nodes that returned an anomalous result. */
  anomalousNodes(): Set<number> {
    return new Set(this.view.bars.filter(({ tone }) => tone === "got").map((bar) => bar.node));
  }

  /** Returns the keys of the operations with anomalous results. */
  anomalousKeys(): Set<number> {
    return new Set(
      this.operations
        .filter(({ tone }) => tone === "got")
        .map(({ index }) => at(this.view.operations.key, index)),
    );
  }
}
