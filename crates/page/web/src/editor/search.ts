// Long-running searches: shrinking a failing run, and model-checking a passing one.

import type { ExploreResult, DerivedRun, ShrinkResult, View } from "../data";
import { WasmError } from "../wasm-client";
import type { EditSession } from "./session";
import { ScenarioSource } from "./source";
import { htmlEl } from "../dom";

const SEARCH_TIMEOUT_MS = 60_000;

/**
 * The initial and maximum numbers of states to explore. The initial budget takes about one second, and the
 * maximum takes several.
 */
const [INITIAL_STATES, MAX_STATES] = [20_000, 1_300_000];

interface SearchHost {
  redraw: () => void;
  openDerivedRun?: ((run: DerivedRun) => void) | undefined;
}

export class SearchPanel {
  /** The progress message of the running search, or an empty string. */
  private status = "";
  /** The result of the last model check that found no violation. */
  private lastResult: { view: View; summary: string } | undefined;

  constructor(
    private readonly session: EditSession,
    private readonly host: SearchHost,
  ) {}

  /** Renders the available search, its progress or its result. */
  render(view: View): HTMLElement[] {
    if (this.host.openDerivedRun === undefined || !(this.session.source instanceof ScenarioSource)) return [];
    const button = (name: string, action: string, title = ""): HTMLElement =>
      htmlEl("button", { type: "button", class: "box", "data-do": action, title }, name);
    if (this.status !== "")
      return [
        htmlEl("p", { class: "shrinking", role: "status" }, `${this.status}… `, button("Cancel", "cancel")),
      ];
    if (view.verdict === "not-linearizable")
      return [
        button(
          "Shrink this run",
          "shrink",
          "Reduce the run to the operations and faults that the violation needs",
        ),
      ];
    if (view.verdict !== "linearizable") return [];
    if (this.lastResult?.view === view)
      return [htmlEl("p", { class: "shrinking", role: "status" }, this.lastResult.summary)];
    return [
      button(
        "Explore all interleavings",
        "explore",
        "Model-check these operations: search every interleaving for a violation",
      ),
    ];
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
    return wasm.request<T>(
      "search",
      { ...source.buildRequest(edits, original), ...command },
      true,
      SEARCH_TIMEOUT_MS,
    );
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
