// The data of a report, with one view per variant. Property names are those of the JSON that
// `crates/page/src/data.rs` writes.

import type { Dependency } from "./timeline/cycle";
import { decodeBase64, gunzip } from "./decompress";

export type Verdict = "linearizable" | "not-linearizable" | "undecided" | "nothing-observed";

/** An item's highlight: `want` for the expected value, `got` for the anomalous result, or none. */
export type Tone = "" | "want" | "got";

export interface Span {
  text: string;
  tone: Tone;
}

/** The label of an operation, such as `write` and `10`. */
export interface Label {
  verb: string;
  value: string;
  /** Whether the operation is read-only. */
  read: boolean;
}

/**
 * Operations in columnar form: each array has one entry per operation. Times are relative to `View.origin`.
 */
export interface Operations {
  client: number[];
  key: number[];
  call: number[];
  /** The return time, or `null` if the operation never returned. */
  end: (number | null)[];
  /** The time at which the client stopped waiting, if the outcome is unknown. */
  timeout?: (number | null)[];
  /** One letter per operation: `o` for ok, `f` for failed, `u` for unknown. */
  outcome: string;
  label: number[];
}

export interface Node {
  name: string;
  /** A note on the node's clock, if it is unusual. */
  note: string;
}

/** A node's value and role during an interval. */
export interface StateBar {
  node: number;
  from: number;
  to: number | null;
  kind: "up" | "down" | "paused";
  /** Whether the node is a leader. */
  leads: boolean;
  value: string;
  /** The value's timestamp or version vector if it has one, and otherwise the node's role. */
  role: string;
  /** The node without its value, such as `leader, term 3` or `down`. */
  status?: string;
  /** The term of a leader, such as `term 3`. */
  term?: string;
  tone: Tone;
  /** Explains a result that the node returned: it was missing a write, or the value was uncommitted. */
  note: string;
}

export interface Fault {
  /** The index among the run's faults, ordered by time. Absent for operator commands. */
  fault?: number;
  from: number;
  to: number | null;
  label: string;
  /** The affected nodes. */
  nodes: number[];
  /** The nodes on one side of a partition. Empty if the fault is not a partition. */
  side: number[];
  /** The directed links that are down. Absent for operator commands. */
  cuts?: [number, number][];
}

/**
 * Messages in columnar form: each array has one entry per message. Endpoints number clients from 0 upwards
 * and nodes from -1 downwards.
 */
export interface Messages {
  from: number[];
  to: number[];
  sent: number[];
  /** The time at which the message was delivered or dropped, or `null` if the trace records neither. */
  arrived: (number | null)[];
  lost: boolean[];
  /** The reason for the drop, as an index into `View.texts`, or -1. */
  why: number[];
  label: number[];
  /** The value that the message carries, formatted as in state bars: an index into `View.texts`, or -1. */
  value: number[];
  /**
   * Relevance: 1 if the message explains the verdict, 2 if it belongs to an operation outside the
   * counterexample, otherwise 0.
   */
  matters: number[];
  /** For a node program, the type to label the message with: an index into `View.texts`, or -1. */
  kind?: number[];
  tone: Tone[];
}

/** The messages of a node program in columnar form, including those of clients and services. */
export interface MessageLog {
  /** The number of recorded messages that the report omits. */
  omitted: number;
  from: string[];
  to: string[];
  kind: string[];
  /** The body as JSON. A long body is truncated. */
  body: string[];
  sent: number[];
  received: (number | null)[];
  /** The reason for the drop, if the message was dropped. */
  loss: (string | null)[];
  /** The indices of the messages that the sender had just received, with `null` for an omitted one. */
  causes: (number | null)[][];
  /** Whether the message leads to the counterexample. */
  relevant: boolean[];
}

/** A change to one field of a node's displayed state. A `null` value removes the field. */
export interface StateChange {
  at: number;
  node: number;
  name: string;
  value: string | null;
}

export type Category = "message" | "log" | "state" | "fault" | "operation" | "disk" | "timer" | "failure";

export interface TraceEvent {
  at: number;
  kind: Category;
  /** The endpoint (clients from 0 upwards, nodes from -1 downwards), or `null` for the environment. */
  where: number | null;
  text: string;
}

/** One step of the walkthrough. `say` is its caption, and `messages` holds indices into `View.messages`. */
export interface WalkthroughStep {
  /**
   * `answer` is a successful response, `lost-answer` a dropped response, and `no-answer` an operation that
   * fails, times out or remains pending. `wrong-answer` is the anomalous result, `reversal` a client's
   * non-monotonic reads, and `orders` the candidate linearizations.
   */
  kind:
    | "start"
    | "leader"
    | "candidacy"
    | "request"
    | "answer"
    | "lost-answer"
    | "no-answer"
    | "fault"
    | "fault-ends"
    | "restart"
    | "wrong-answer"
    | "reversal"
    | "event"
    | "orders";
  from: number;
  to: number;
  say: Span[];
  operations: number[];
  /** The nodes involved in this step. */
  nodes: number[];
  /** The nodes that have voted for `nodes[0]`. */
  votes: number[];
  messages: number[];
  /** The latest acknowledged writes that some node is missing. */
  missing: number[];
}

/**
 * A snapshot of a node, valid until the next one. The elements are:
 *
 * 0. The start time.
 * 1. The role.
 * 2. The term.
 * 3. Flags: 1 for leader, 2 for down, 4 for paused.
 * 4. The key, value and timestamp of each object. The key is `null` for a lock.
 * 5. The index and text of each log entry.
 * 6. The commit index.
 * 7. Further details.
 */
export type NodeState = [
  number,
  string,
  number,
  number,
  [number | null, string, string][],
  [number, string][],
  number,
  NodeDetails,
];

export interface NodeDetails {
  /** The term of each log entry, or 0 if the log has no terms. */
  terms: number[];
  /** The indices of the log entries whose sync has not completed. */
  unsynced: number[];
  /** Short descriptions of other state, most important first. */
  facts: string[];
  /**
   * The node's lease: its expiry time on the node's local clock, in nanoseconds, and that clock's drift in
   * parts per million, if known.
   */
  lease: { expiry: number; drift: number | null } | null;
}

/** A candidate linearization. Each step holds an operation, its description and the object's state. */
export interface CandidateOrder {
  steps: [number, string, string][];
  /** Whether the result of the last operation is invalid in this order. */
  breaks: boolean;
  /** The steps after which that result would be valid. 0 means before the first step. */
  fits: number[];
}

/** The data of the animated walkthrough. `moments` holds its steps, and `servers` the states of each node. */
export interface Walkthrough {
  moments: WalkthroughStep[];
  /** The index and label of each message to draw. */
  messages: [number, string][];
  operations: number[];
  servers: NodeState[][];
  orders: CandidateOrder[];
  /** Communication between clients outside the simulation, and the step in which it arrives. */
  signals?: { step: number; from: number; to: number; label: string }[];
}

/** A summary of a history that is too large for the report to hold all of its operations. */
export interface Overview {
  /** The number of operations in the entire history. */
  operations: number;
  /** The start time of each bin, and its numbers of successful, failed and unknown operations. */
  bins: [number, number, number, number][];
  /** The duration of a bin. */
  width: number;
  /** The intervals whose operations are omitted, in chronological order. */
  gaps: [number, number][];
  /** The violations for which the report includes the surrounding operations. */
  violations: { at: number; text: string }[];
}

/** An invariant, liveness or convergence failure. */
export interface Failure {
  at: number;
  text: string;
  /** The nodes that it concerns. */
  nodes: number[];
  /** Each node's name and state at the end of the run, or `null` for an invariant violation. */
  final: [string, string][] | null;
  /** Names the instant of `final`. */
  heading: string;
}

/** What the hosts of a cluster did. */
export interface Hosts {
  /** The duration of a bin. */
  width: number;
  /** Each bin has its index and its numbers of delivered and dropped packets. */
  links: { from: number; to: number; bytes: number; bins: [number, number, number][] }[];
  /** The node that handled each operation, if it is known. */
  servers: (number | null)[];
  /** The errors, by operation. */
  errors: Record<number, { at: number | null; text: string }>;
  /** The time, node and text of each line that was logged before the history began. */
  boot: [number, number, string][];
  /** The time, node and description of each change that a power loss undid. */
  discarded: [number, number, string][];
}

/** An operation in a legal order. The states are `null` if they are unknown. */
export interface OrderStep {
  operation: number;
  /** The index in the entire order, of which a large report has only parts. */
  position: number;
  /** The time of the linearization point. */
  point: number;
  before: string | null;
  after: string | null;
}

/** The verdict on one key, with a legal order of its operations up to any violation. */
export interface ObjectResult {
  key: number;
  verdict: Exclude<Verdict, "nothing-observed">;
  operations: number;
  anomalies: number;
  steps: OrderStep[];
  /** The number of steps in the entire order. */
  length: number;
  /** The first anomalous result, and the state in which the order ends. */
  blocked: { operation: number; state: string | null } | null;
}

export interface View {
  name: string;
  title: string;
  verdict: Verdict;
  /** The heading of the explanation, if the run was checked for a property other than linearizability. */
  judged?: string | null;
  /**
   * The clients that should have received a response but did not, in a run with no violation. Absent in data from older
   * versions.
   */
  unanswered?: string[];
  /** The terminal's text, its line with the verdict, and its hints, notes and warnings. */
  text?: string;
  status?: string;
  remarks?: string[];
  /** The sentences that qualify a pass, such as the nearest edit that fails. */
  caveats?: string[];
  /** The objects that have an operation in the report, failing ones first, and the number of all objects. */
  objects?: ObjectResult[];
  objectCount?: number;
  /** The marked anomalous results in order of return, the number found, and whether there are no others. */
  anomalies?: { operations: number[]; total: number; complete: boolean };
  /** The number of threads, if each client is a process whose number modulo this is its thread. */
  threads?: number | null;
  /** The events in order, each with the time that the file gives it. */
  clock?: [number, string][];
  /** The number of a timestamp's digits that follow the decimal point in the file. */
  decimals?: number;
  headline: Span[];
  /** The subheading below the headline. */
  deck: string;
  unit: "ns" | "events" | "units";
  /** The offset that is added to each time for display. */
  origin: string;
  /** The time range that the timeline initially shows. */
  window: [number, number];
  end: number;
  clients: string[];
  keys: string[];
  nodes: Node[];
  /** The name of each term, such as `view 2`, if the protocol has its own word. */
  terms?: Record<number, string>;
  labels: Label[];
  operations: Operations;
  /** The operations of the counterexample or linearization. The first is labelled `op1`. */
  numbered: number[];
  tones: Tone[];
  /** For a linearization, the linearization point of each operation in `numbered`. */
  points: number[];
  /** Pairs of counterexample operations in real-time order: the first returns before the second is called. */
  later: [number, number][];
  /** The dependency cycle of a transactional counterexample. Empty for any other. */
  cycle: Dependency[];
  /** The sentences of the explanation. */
  proof: string[];
  footnote: string;
  bars: StateBar[];
  /** Explains the timestamps that are shown after values. */
  legend: string;
  faults: Fault[];
  /** The `Fault.fault` of each fault that the cause cites. Absent unless a violation has a cause. */
  cited?: number[];
  messages: Messages;
  texts: string[];
  changes: StateChange[];
  events: TraceEvent[];
  /** The trace events that explain the violation. `at` is `null` for a cause that has no single time. */
  cause: { at: number | null; text: string }[];
  /** The command line that reproduces this view. */
  command: string;
  /** The seed, as a string because it has 64 bits. `null` for a recorded history. */
  seed: string | null;
  fingerprint: string | null;
  /** Describes what was omitted to keep the file small. */
  omitted: string;
  /** The title of each isolation or consistency level, and whether it holds. */
  isolation?: [string, boolean][];
  /** Present for a node program. */
  log?: MessageLog;
  failure?: Failure;
  /** Present for a cluster. */
  hosts?: Hosts;
  /** Present if operations are omitted. */
  overview?: Overview;
  /** The interval in which messages and node state are complete. Absent if that is the entire run. */
  traced?: [number, number];
  /** The walkthrough. `null` if there is no trace. */
  stage: Walkthrough | null;
  /** Present if the run has followed a script. It replaces the timeline. */
  script?: ScriptRun;
}

/** An SVG document for a wide screen, and one with the same contents for a phone. */
export interface Drawing {
  wide: string;
  narrow: string;
}

/** The lines of a script. Indices count only the lines that are not blank. */
export interface ScriptSource {
  lines: string[];
  /** The index of each step's line. */
  steps: number[];
  /** The index at which to add a step at the start, and after each step. */
  insertions: number[];
  /** The indices of the lines that choose the strategy or inject bugs. */
  strategyLines: number[];
  /** The lines that give this run's strategy, unless `lines` already does. */
  replacement: string[];
  /** The name by which a line refers to each client. */
  clients: string[];
}

/** The run of a script, with a drawing of all its steps. */
export interface ScriptRun extends Drawing {
  strategy: string;
  /** The sentences that follow the verdict. */
  explanation: string;
  /** The drawing with its title and verdict, as `--report FILE.svg` writes it. */
  slide: string;
  /** The sentences below each step of `View.stage`: the start, the steps of the script, and the verdict. */
  accounts: string[][];
  /** The script's own words for those steps, as far as they describe this run. */
  captions: string[];
  /** The description and the highlight of each operation. */
  history: [string, Tone][];
  /** The events that led to a violation, each with its step. */
  cause: string[];
  /** How far each node's clock is off, such as `clock 5 s ahead`, at the start and after each step. */
  skews: string[][];
  /** What each node has accepted but does not know to be chosen, at the start and after each step. */
  proposals: string[][][];
  source: ScriptSource;
  /** Whether the stage ends at an unfinished line of the editor, and so has no verdict. */
  isUnfinished?: boolean;
}

/** The values of each option that has a fixed set of them, by strategy and option. */
export type OptionChoices = Record<string, Record<string, (string | boolean)[]>>;

/** The editable input of a report: a scenario file (`story`) or a recorded history. */
export type Source =
  | { kind: "story"; text: string; choices?: OptionChoices }
  | { kind: "history"; text: string; model: string; initial: unknown; any_initial: boolean };

export interface Report {
  v: 1;
  title: string;
  /** The engine version that produced the runs. */
  engine: number;
  source: Source | null;
  /** The index of the view that is shown initially. */
  open: number;
  views: View[];
  /** The variants that have no view yet, because they are slow to run. Present only if there is a `source`. */
  pending?: PendingVariant[];
  /** Whether the browser has shrunk this run from that of a cell. */
  isExample?: boolean;
}

export interface PendingVariant {
  name: string;
  seed: string;
  /** The shell command that runs it. */
  command: string;
}

/** The result of shrinking a failing run. */
export interface ShrinkResult {
  report: Report;
  /** The size before and after shrinking, such as `2 operations, 1 fault, 3 nodes, 2 clients`. */
  before: string;
  after: string;
  /** The number of runs that were simulated. */
  runs: number;
  /** Whether shrinking stopped early, so that a smaller run may exist. */
  cut_short: boolean;
}

/** The result of model checking. `said` is a summary for the user. */
export interface ExploreResult {
  /** The failing run, if a violation was found. */
  report: Report | null;
  states: number;
  /** No violation exists within this number of steps. */
  depth: number;
  /** Whether the search has finished: it found a violation or explored every state. */
  over: boolean;
  said: string;
}

/** A run found by shrinking or model checking, which temporarily replaces the original run. */
export interface DerivedRun {
  report: Report;
  /** The text of the banner above the run. */
  description: string;
}

/** Decodes the report that is embedded in an element as base64-encoded gzip. */
export async function loadReport<Data = Report>(element: HTMLElement): Promise<Data> {
  return (await gunzip(new Response(decodeBase64(element.textContent))).json()) as Data;
}

/** Returns whether a view fails because of its history, which is all that the editor's quick reruns check. */
export const hasCounterexample = (view: View): boolean =>
  view.verdict === "not-linearizable" && (view.judged ?? null) === null;

export const labelOf = (view: View, operation: number): Label =>
  at(view.labels, at(view.operations.label, operation));

export const plainText = (spans: Span[]): string => spans.map(({ text }) => text).join("");

/** Returns a function that calls `compute` only once for each view. */
export function cachedByView<T>(compute: (view: View) => T): (view: View) => T {
  const cache = new WeakMap<View, T>();
  return (view) => {
    const cached = cache.get(view);
    if (cached !== undefined) return cached;
    const value = compute(view);
    cache.set(view, value);
    return value;
  };
}

/** Returns `list[index]`, or throws if there is no such element. */
export function at<T>(list: ArrayLike<T>, index: number): T {
  const item = list[index];
  if (item === undefined) throw new RangeError(`index ${index} is out of range (length ${list.length})`);
  return item;
}
