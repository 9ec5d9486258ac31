// Long-running searches: shrinking a failing run, and model-checking a passing one.

import type { ExploreResult, ShrinkResult, View } from "../data";
import { WasmError } from "../wasm-client";
import type { EditSession } from "./session";
import type { EditorHost } from "./editor";
import { ScenarioSource } from "./source";
import { htmlEl, type Content } from "../dom";
import { actionButton } from "../elements";

const SEARCH_TIMEOUT_MS = 60_000;

/**
 * The initial and maximum numbers of states to explore. The initial budget takes about one second, and the
 * maximum takes several.
 */
const [INITIAL_STATES, MAX_STATES] = [20_000, 1_300_000];
const SHRINK_HELP = "Reduce the run to the operations and faults that the violation needs";
const EXPLORE_HELP = "Model-check these operations: search every interleaving for a violation";

export class SearchPanel {
  /** The progress message of the running search, or an empty string. */
  private status = "";
  /** The result of the last model check that found no violation. */
  private lastResult: { view: View; summary: string } | undefined;

  constructor(
    private readonly session: EditSession,
    private readonly host: EditorHost,
  ) {}

  /** Renders the available search, its progress or its result. */
  render(view: View): HTMLElement[] {
    if (this.host.openDerivedRun === undefined || !(this.session.source instanceof ScenarioSource)) return [];
    const status = (...content: Content[]): HTMLElement[] => [
      htmlEl("p", { class: "shrinking", role: "status" }, ...content),
    ];
    if (this.status !== "") return status(`${this.status}… `, actionButton("Cancel", "cancel"));
    if (view.verdict === "not-linearizable") return [actionButton("Shrink this run", "shrink", SHRINK_HELP)];
    if (view.verdict !== "linearizable") return [];
    if (this.lastResult?.view === view) return status(this.lastResult.summary);
    return [actionButton("Explore all interleavings", "explore", EXPLORE_HELP)];
  }

  /** Searches for a smaller run with the same anomaly. */
  async shrink(original: View): Promise<void> {
    await this.runSearch("Shrinking the run", async () => {
      const result = await this.request<ShrinkResult>(original, { do: "shrink" });
      if (result === undefined) return;
      const { report, before, after, runs, cut_short: cutShort } = result;
      const caveat = cutShort
        ? ` A smaller run may exist: the search stopped after ${runs.toLocaleString("en")} runs.`
        : "";
      this.host.openDerivedRun?.({
        report,
        description: `Shrunk to ${after} (originally ${before}), with the same anomaly.${caveat}`,
        backLabel: "Back to the original run",
      });
    });
  }

  /** Model-checks the run's operations, increasing the state budget in rounds to report progress. */
  async explore(view: View, original: View): Promise<void> {
    await this.runSearch("Exploring interleavings", async () => {
      for (let states = INITIAL_STATES; ; states *= 4) {
        const result = await this.request<ExploreResult>(original, { do: "explore", states });
        if (result === undefined) return;
        const { report, said: summary } = result;
        if (report !== null) {
          this.host.openDerivedRun?.({ report, description: summary, backLabel: "Back to the original run" });
          return;
        }
        if (result.over || states * 4 > MAX_STATES) {
          this.lastResult = { view, summary };
          return;
        }
        this.status = `Exploring interleavings: ${result.states.toLocaleString("en")} states so far, no violation within ${result.depth} steps`;
        this.host.redraw();
      }
    });
  }

  private request<T>(original: View, command: object): Promise<T | undefined> {
    const { wasm, source, edits } = this.session;
    const request = { ...source.buildRequest(edits, original), ...command };
    return wasm.request<T>("search", request, true, SEARCH_TIMEOUT_MS);
  }

  private async runSearch(status: string, search: () => Promise<void>): Promise<void> {
    this.status = status;
    this.host.redraw();
    try {
      await search();
    } catch (error) {
      if (!(error instanceof WasmError)) throw error;
      this.session.error = error.message;
    }
    this.status = "";
    this.host.redraw();
  }
}
