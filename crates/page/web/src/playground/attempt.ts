// An attempt: a starting point, a strategy and the user's actions. The engine runs it as an ordinary scenario.

import type { Report, View } from "../data";
import {
  asList,
  formatValue,
  getPath,
  isObject,
  parseDuration,
  parseJsonLossless,
  type Json,
} from "../editor/source";
import { withDeclaredOutcomes } from "../editor/save";
import { decodeJson, encodeJson } from "../link";
import { applyActions, exactDuration, isAction, type Action } from "./actions";
import {
  CLUSTERS,
  clusterKind,
  findPreset,
  healthyScenario,
  presetStrategy,
  PRESETS,
  startOptions,
  withFiveNodes,
  type ClusterSetup,
  type Options,
} from "./presets";

/** Where attempts start: in a run of a scenario, or in a healthy cluster, which depends on the strategy by default. */
export type Origin = { scenario: Json; seed: string; variant: string } | { cluster?: Partial<ClusterSetup> };

/** What an attempt runs on. */
export interface Setup {
  /** The scenario's variant, if it differs from the origin's. */
  variant?: string | undefined;
  /** The built-in strategy, which replaces the variant's. A healthy cluster needs one. */
  preset?: string | undefined;
  /** The options that replace the preset's. */
  options?: Options | undefined;
  /** Whether a healthy cluster has five nodes instead of three. */
  five?: true | undefined;
}

export const isSameSetup = (a: Setup, b: Setup): boolean => setupKey(a) === setupKey(b);

/** Returns whether a setup has its preset's own options, with or without those that free play adds. */
export const isUnchanged = ({ preset, options }: Setup): boolean =>
  [undefined, startOptions(preset)].some((usual) => isSameSetup({ options }, { options: usual }));

const setupKey = ({ variant, preset, options = {}, five }: Setup): string =>
  JSON.stringify([variant, preset, Object.entries(options).sort(([a], [b]) => a.localeCompare(b)), five]);

export interface Attempt extends Setup {
  /** The attempt that this one repeats under another setup, unless the user has acted since. */
  original?: Attempt | undefined;
  actions: Action[];
  /** The latest time that the user has reached. The scenario lasts somewhat longer. */
  reached: number;
  /** The time on screen, if it is not `reached`. */
  time?: number | undefined;
  /** The fingerprint of the run that the user saw, by which a later version can tell that it runs a link differently. */
  fingerprint?: string | undefined;
}

/** The version of the format. Links and saved answers hold attempts, so presets and actions must keep their meaning. */
const FORMAT_VERSION = 1;

export const encodeAttempt = (attempt: Attempt): string => encodeJson({ v: FORMAT_VERSION, ...attempt });

/** Parses the attempt in a link. Returns `undefined` if it is malformed. */
export function decodeAttempt(encoded: string): Attempt | undefined {
  const json = decodeJson(encoded) as Json;
  if (!isObject(json) || json.v !== FORMAT_VERSION) return undefined;
  const attempt = parseAttempt(json);
  return (
    attempt && { ...attempt, original: isObject(json.original) ? parseAttempt(json.original) : undefined }
  );
}

function parseAttempt(json: Record<string, Json>): Attempt | undefined {
  const options = isObject(json.options) ? json.options : undefined;
  const five = json.five === true || undefined;
  const { variant, preset, reached } = json;
  const fingerprint = typeof json.fingerprint === "string" ? json.fingerprint : undefined;
  const time = typeof json.time === "number" && json.time >= 0 ? json.time : undefined;
  const actions = Array.isArray(json.actions) ? (json.actions as unknown[]) : undefined;
  const isName = (name: Json | undefined): name is string | undefined =>
    name === undefined || typeof name === "string";
  if (!isName(variant) || !isName(preset) || typeof reached !== "number" || actions?.every(isAction) !== true)
    return undefined;
  const isInOrder = actions.every(({ at }, index) => at > (actions[index - 1]?.at ?? 0));
  return isInOrder && reached >= 0
    ? { variant, preset, options, five, actions, reached, time, fingerprint }
    : undefined;
}

/** The description of one input to a node or client, or of a fault. */
export interface Caption {
  at: number;
  kind: string;
  /** Whether it concerns only background traffic, such as heartbeats. */
  routine: boolean;
  /** Whether a node takes on another role. */
  becomes: boolean;
  text: string;
  /** The message that was delivered or lost. */
  received: number | null;
  sent: number[];
}

/** The first moment at which the history is not linearizable. */
export type Violation = Pick<View, "headline" | "deck" | "proof" | "cause" | "numbered" | "tones"> & {
  at: number;
  /** The name of the anomaly, such as `Stale read`. */
  anomaly: string | null;
  /** The linearizations of the history just before. */
  orders: number[][];
};

/** The response to a `play` request. See `crates/browser/src/playground.rs`. */
interface PlayResponse {
  view: View;
  captions: Caption[];
  /** Each change to an election timer: its time, its node, and when the timer is due unless it was cancelled. */
  timers: [number, number, number | null][];
  /** The messages that waited at a paused node, and when they reached it. */
  queued: [number, number][];
  violation: Violation | null;
  /** The time of each decisive event, and a sentence with the rule behind it. */
  decisions: [number, string][];
  /** The operations whose clients gave up, and when they did. */
  timeouts: [number, number][];
  /** The linearization of each object that has one. */
  orders: number[][];
  /** A violated invariant with its time, or a failure of the run as a whole. */
  failure: { at: number | null; title: string; text: string } | null;
}

/** The response to a `fork` request. */
export interface Fork {
  variant: string;
  seed: string;
  scenario: string;
  nodes: string[];
  keys: string[];
  /** The names of the model's operations. */
  operations: string[];
}

/** A simulated attempt. */
export interface Outcome extends PlayResponse, Pick<Fork, "keys" | "operations"> {
  attempt: Attempt;
  /** The scenario file that replays it. */
  file: Record<string, Json>;
  /** The time at which the simulation ends. */
  end: number;
  /** The typical latency between nodes. */
  latency: number;
}

/** How far the simulation runs ahead of the user, in multiples of the latency, and at least. */
const [LOOKAHEAD_LATENCIES, MIN_LOOKAHEAD] = [100, 400e6];
const DEFAULT_LATENCY = 2e6;

export const lookahead = (latency: number): number => Math.max(LOOKAHEAD_LATENCIES * latency, MIN_LOOKAHEAD);

/** A strategy that the user can choose. */
export interface StrategyChoice extends Pick<Attempt, "variant" | "preset"> {
  group: string;
  title: string;
}

/** Simulates the attempts that start from one origin. */
export class Simulator {
  private readonly forks = new Map<string, Fork>();

  constructor(
    readonly origin: Origin,
    private readonly send: <T>(request: object) => Promise<T>,
  ) {}

  private get variants(): Record<string, Json>[] {
    return "scenario" in this.origin
      ? asList(getPath(this.origin.scenario, "variants")).filter(isObject)
      : [];
  }

  /** Whether the cluster depends on the strategy, as opposed to a scenario or a challenge. */
  get isFree(): boolean {
    return !("scenario" in this.origin) && this.origin.cluster === undefined;
  }

  /** Returns the scenario's variants, and the built-in strategies that can run in its cluster. */
  choices(start: Setup): StrategyChoice[] {
    const { variants } = this;
    const strategy = findPreset(start.preset)?.strategy ?? variants[0]?.strategy;
    const kind = clusterKind(formatValue(isObject(strategy) ? strategy.name : strategy));
    // A lock service's options depend on the cluster, so a scenario offers only its own.
    const presets = PRESETS.filter(
      (preset) =>
        this.isFree || ((kind !== "locks" || variants.length === 0) && clusterKind(preset.strategy) === kind),
    );
    return [
      ...variants.map(({ name, title }) => ({
        variant: formatValue(name),
        group: "This scenario",
        title: formatValue(title ?? name),
      })),
      ...presets.map(({ id, group, title }) => ({ preset: id, group, title })),
    ];
  }

  /** Returns the request fields for the run that an attempt edits. */
  private async baseRun({ variant: variantName, preset: presetId, options, five }: Setup): Promise<object> {
    const { origin } = this;
    const preset = findPreset(presetId);
    if (preset === undefined) {
      if (presetId !== undefined || !("scenario" in origin))
        throw new Error(`Unknown strategy “${presetId ?? ""}”.`);
      return {
        story: JSON.stringify(origin.scenario),
        variant: variantName ?? origin.variant,
        seed: origin.seed,
      };
    }
    const withPreset = (file: Record<string, Json>, nodes: string[], seed: string): object => {
      const variant = {
        name: preset.id,
        title: preset.title,
        strategy: presetStrategy(preset, nodes, options),
      };
      return { story: JSON.stringify({ ...file, variants: [variant] }), variant: preset.id, seed };
    };
    if ("scenario" in origin) {
      const { scenario, nodes } = await this.fork({ variant: variantName });
      return withPreset(followRedirects(parseFile(scenario), nodes), nodes, origin.seed);
    }
    const three = { ...CLUSTERS[clusterKind(preset.strategy)], ...origin.cluster };
    const cluster = five === true ? withFiveNodes(three) : three;
    return withPreset(healthyScenario(cluster), cluster.nodes, "1");
  }

  private async fork(setup: Setup): Promise<Fork> {
    const key = setupKey(setup);
    const fork =
      this.forks.get(key) ?? (await this.send<Fork>({ do: "fork", ...(await this.baseRun(setup)) }));
    this.forks.set(key, fork);
    return fork;
  }

  /** Simulates an attempt. Rejects with a message for the user if its scenario is invalid or too large. */
  async run(attempt: Attempt): Promise<Outcome> {
    const { scenario, nodes, keys, operations } = await this.fork(attempt);
    const file = parseFile(scenario);
    const latency = Math.max(parseDuration(getPath(file, "cluster/network/latency")) ?? DEFAULT_LATENCY, 1e5);
    const times = attempt.actions.map((action) => (action.do === "drop" ? action.arrival : action.at));
    const needed = Math.ceil((Math.max(attempt.reached, ...times) + lookahead(latency)) / 1e8) * 1e8;
    const end = Math.max(parseDuration(file.duration) ?? 0, needed);
    // The order of the keys can affect a run, and by default it depends on the operations.
    [file.keys, file.duration] = [keys, exactDuration(end)];
    applyActions(file, nodes, attempt.actions);
    const response = await this.send<PlayResponse>({
      do: "play",
      story: JSON.stringify(file),
      seed: this.seed,
    });
    return { ...response, attempt, file, end, latency, keys, operations };
  }

  /** Returns the report that `anachron run` writes for an attempt. */
  async report({ file }: Outcome): Promise<Report> {
    const request = { do: "run", story: JSON.stringify(file), seed: this.seed };
    const { engine, view } = await this.send<{ engine: number; view: View }>(request);
    return { v: 1, title: view.title, engine, source: null, open: 0, views: [{ ...view, stage: null }] };
  }

  /** Returns the scenario file of an attempt, as it is downloaded. */
  savedFile({ file }: Outcome): Promise<Json> {
    return withDeclaredOutcomes(file, (request) => this.send(request));
  }

  private get seed(): string {
    return "seed" in this.origin ? this.origin.seed : "1";
  }
}

const parseFile = (text: string): Record<string, Json> => parseJsonLossless(text) as Record<string, Json>;

/** Lets the clients that keep to one node follow redirects, as a strategy with a leader requires. They start at that node. */
function followRedirects(file: Record<string, Json>, nodes: string[]): Record<string, Json> {
  for (const client of asList(file.clients).filter(isObject)) {
    const { node, operations } = client;
    if (typeof node !== "string" || !nodes.includes(node) || !Array.isArray(operations)) continue;
    for (const operation of operations.filter(isObject)) operation.node ??= node;
    delete client.node;
  }
  return file;
}
