// Long-running searches: shrinking a failing run, and model-checking a passing one.

import type { DerivedRun, ExploreResult, ShrinkResult, View } from "../data";
import { htmlEl, type Content } from "../dom";
import { actionButton } from "../elements";
import type { Search } from "../link";
import type { EditorHost } from "./editor";
import type { EditSession } from "./session";
import { ScenarioSource } from "./source";

const SEARCH_TIMEOUT_MS = 60_000;

/**
 * The initial and maximum numbers of states to explore. The initial budget takes about one second, and the
 * maximum takes several.
 */
const [INITIAL_STATES, MAX_STATES] = [20_000, 1_300_000];
const SHRINK_HELP = "Reduce the run to the operations and faults that the violation needs";
const EXPLORE_HELP = "Model-check these operations: search every interleaving for a violation";

/** The search of one run. */
interface Job {
  view: View;
  kind: Search["kind"];
  /** The progress or, once the search has ended without another run, its result. */
  message: string;
  isRunning: boolean;
}

export class SearchPanel {
  private job: Job | undefined;

  constructor(
    private readonly session: EditSession,
    private readonly host: EditorHost,
  ) {}

  get isRunning(): boolean {
    return this.job?.isRunning === true;
  }

  private get isAvailable(): boolean {
    return this.host.openDerivedRun !== undefined && this.session.source instanceof ScenarioSource;
  }

  /** Renders the button that starts the search which suits the verdict. */
  renderButton(): HTMLElement[] {
    const { verdict } = this.session.view;
    if (!this.isAvailable || this.job !== undefined) return [];
    if (verdict === "not-linearizable") return [actionButton("Shrink this run", "shrink", SHRINK_HELP)];
    return verdict === "linearizable"
      ? [actionButton("Explore all interleavings", "explore", EXPLORE_HELP)]
      : [];
  }

  /** Renders the progress or the result. */
  renderStatus(): HTMLElement[] {
    const { job } = this;
    if (job?.view !== this.session.view) return [];
    const content: Content[] = job.isRunning
      ? [`${job.message}… `, actionButton("Cancel", "cancel")]
      : [job.message];
    return [htmlEl("p", { class: "shrinking", role: "status" }, ...content)];
  }

  /** Starts the search that the current view names, and cancels any other. */
  follow(): void {
    const { view, current, wasm } = this.session;
    const kind = this.isAvailable ? current.state.search?.kind : undefined;
    if (this.job?.view === view && this.job.kind === kind) return;
    wasm.cancel("search");
    const message = kind === "shrink" ? "Shrinking the run" : "Exploring interleavings";
    this.job = kind && { view, kind, message, isRunning: true };
    if (this.job !== undefined) void this.run(this.job);
  }

  close(): void {
    this.job = undefined;
    this.session.wasm.cancel("search");
  }

  private async run(job: Job): Promise<void> {
    const { current } = this.session;
    try {
      const found = await (job.kind === "shrink" ? this.shrink() : this.explore(job));
      job.isRunning = false;
      if (found !== undefined && this.job === job) this.host.openDerivedRun?.(found);
      this.host.redraw();
    } catch (error) {
      if (this.job !== job) return;
      await current.change({ search: undefined });
      current.fail(error);
    }
  }

  /** Searches for a smaller run with the same anomaly. */
  private async shrink(): Promise<DerivedRun | undefined> {
    const result = await this.request<ShrinkResult>({ do: "shrink" });
    if (result === undefined) return undefined;
    const { report, before, after, runs, cut_short: cutShort } = result;
    const caveat = cutShort
      ? ` A smaller run may exist: the search stopped after ${runs.toLocaleString("en")} runs.`
      : "";
    return {
      report,
      description: `Shrunk to ${after} (originally ${before}), with the same anomaly.${caveat}`,
    };
  }

  /** Model-checks the run's operations, increasing the state budget in rounds to report progress. */
  private async explore(job: Job): Promise<DerivedRun | undefined> {
    for (let states = INITIAL_STATES; this.job === job; states *= 4) {
      const result = await this.request<ExploreResult>({ do: "explore", states });
      if (result === undefined) break;
      job.message = result.said;
      if (result.report !== null) return { report: result.report, description: result.said };
      if (result.over || states * 4 > MAX_STATES) break;
      job.message = `Exploring interleavings: ${result.states.toLocaleString("en")} states so far, no violation within ${result.depth} steps`;
      this.host.redraw();
    }
    return undefined;
  }

  private request<T>(command: object): Promise<T | undefined> {
    const request = { ...this.session.describeRun(), ...command };
    return this.session.wasm.request<T>("search", request, true, SEARCH_TIMEOUT_MS);
  }
}
