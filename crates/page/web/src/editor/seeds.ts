// The verdicts of many seeds of the current variant and edits, with a cell for each seed.

import { htmlEl } from "../dom";
import { buttonEl } from "../elements";
import type { EditSession } from "./session";

export const SEED_COUNT = 200;
const TAG = "seeds";

export class SeedStrip {
  readonly element = htmlEl("div", { class: "seed-strip" });
  /** The `subject` of the cells. */
  private shownFor = "";

  constructor(private readonly session: EditSession) {}

  /** Identifies everything but the seed, so that the cells stay while the user opens their runs. */
  private get subject(): string {
    const { variant, edits } = this.session;
    return JSON.stringify([variant, { ...edits, seed: undefined }]);
  }

  /** Removes the cells if they belong to another variant or to other edits. */
  clearIfStale(): void {
    if (this.shownFor === this.subject) return;
    this.session.wasm.dropQueued(TAG);
    this.element.replaceChildren();
  }

  /** Runs the seeds. Clicking a cell opens its run. */
  async run(): Promise<void> {
    const { session } = this;
    const { name } = session.view;
    const row = htmlEl("div", { class: "seeds", role: "group", "aria-label": "Seeds" });
    const status = htmlEl("p", { class: "dim small", role: "status" }, "Running…");
    this.shownFor = this.subject;
    this.element.replaceChildren(row, status);
    session.wasm.dropQueued(TAG);

    const fingerprints = new Set<string>();
    let [done, failed] = [0, 0];
    await Promise.all(
      Array.from({ length: SEED_COUNT }, async (_, seed) => {
        const cell = buttonEl({ "data-seed": seed, title: `seed ${seed}` });
        row.append(cell);
        const summary = await session.summarize({ seed: String(seed) }, TAG);
        if (summary === undefined) return;
        const fails = summary.verdict === "not-linearizable";
        cell.className = fails ? "fails" : summary.verdict === "linearizable" ? "works" : "";
        cell.title = `seed ${seed}: ${fails ? summary.said : summary.verdict}`;
        cell.setAttribute("aria-label", cell.title);
        fingerprints.add(summary.fingerprint ?? "");
        done++;
        if (fails) failed++;
        status.textContent =
          fingerprints.size === 1 && done > 20
            ? `All ${done} seeds produce the same run: ${name} does not depend on the seed.`
            : `${failed} of ${done} seeds violate linearizability. Click a seed to open its run.`;
      }),
    );
  }
}
