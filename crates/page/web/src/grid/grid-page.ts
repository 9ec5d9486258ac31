// The report of a sweep or a catalogue. It alternates between the grid and the ordinary page of one run.

import { at } from "../data";
import { htmlEl } from "../dom";
import { ReportPage } from "../report-page";
import { pushUrl } from "../url";
import { WasmError, type WasmClient } from "../wasm-client";
import { renderCells } from "./cells";
import {
  findRun,
  FULL_SUFFIX,
  replayCommand,
  RUN_PARAMETER,
  runId,
  runUrl,
  SCRIPT_SUFFIX,
  type GridReport,
  type Run,
} from "./data";
import { renderCommand, renderFindings, renderPlot, renderSection, renderSeedForm } from "./sections";
import { ScriptCellPage } from "./script-page";
import { mayBecomeScript, needsExample, scriptExample, simulate, smallExample, TAG } from "./simulate";

export class GridPage {
  private readonly element = htmlEl("div", { class: "grid-report" });
  /** The bar above an open run. It is outside `root`, which the run's page fills. */
  private readonly bar = htmlEl("nav", { class: "banner grid-bar", "aria-label": "Open run" });
  private page: ReportPage | ScriptCellPage | undefined;
  /** The ID of the open run, or `null` while the grid is shown. */
  private openId: string | null | undefined;
  /** The place in the grid from which the user opened a run. */
  private origin: { focused: Element | null; scroll: number } | undefined;

  constructor(
    private readonly report: GridReport,
    private readonly root: HTMLElement,
    private readonly wasm: WasmClient,
  ) {
    const { grid } = report;
    const [warnings = [], ...others] = grid.sections.map(renderSection);
    const cells = renderCells(grid);
    const form = renderSeedForm(grid, (id) => this.navigate(id));
    const findings = renderFindings(grid);
    // A catalogue has many rows and few problems, so those come first.
    const results = grid.has_seeds
      ? [cells, form, ...warnings, ...renderPlot(grid), ...findings]
      : [...findings, ...warnings, cells];
    this.element.append(
      htmlEl("h1", {}, grid.headline),
      htmlEl("p", { class: "deck" }, grid.deck),
      ...results,
      ...others.flat(),
    );
    for (const element of [this.element, this.bar])
      element.addEventListener("click", (event) => this.followLink(event));
    addEventListener("popstate", () => this.showUrl());
    this.showUrl();
    // Browsers compile each function of the module when it is first called, which would delay the first cell. Opening a
    // cell cancels this run, and reports any error.
    const runs = [
      ...grid.findings.map((finding) => finding.runs[0]),
      ...grid.rows.map((row) => row.cells[0]?.run ?? undefined),
    ];
    const first = runs.find((run) => run !== undefined && at(grid.subjects, run.subject).scenario !== null);
    if (first !== undefined && this.element.isConnected) simulate(report, first, wasm).catch(() => undefined);
  }

  private followLink(event: MouseEvent): void {
    const link =
      event.target instanceof Element ? event.target.closest<HTMLElement>("[data-run], .grid-back") : null;
    if (link === null || event.ctrlKey || event.metaKey || event.shiftKey) return;
    event.preventDefault();
    this.navigate(link.dataset.run);
  }

  private navigate(id: string | undefined): void {
    pushUrl();
    history.replaceState(null, "", runUrl(id));
    this.showUrl();
  }

  /** Shows the run that the URL names, or else the grid. */
  private showUrl(): void {
    const id = new URLSearchParams(location.search).get(RUN_PARAMETER);
    if (id === this.openId) return;
    if (this.element.isConnected) this.origin = { focused: document.activeElement, scroll: scrollY };
    this.openId = id;
    this.wasm.cancel(TAG);
    this.page?.close();
    this.page = undefined;
    const { grid } = this.report;
    document.title = `${grid.title} · Anachron`;
    document.getElementById("story")?.replaceChildren(grid.title);
    const run = id === null ? undefined : findRun(grid, id);
    if (id !== null && run !== undefined) {
      void this.open(run, id);
      return;
    }
    this.bar.remove();
    this.root.replaceChildren(this.element);
    if (id !== null)
      this.root.prepend(
        htmlEl("p", { class: "banner", role: "alert" }, "This link names a run that is not in this report."),
      );
    if (this.origin === undefined) return;
    if (this.origin.focused instanceof HTMLElement) this.origin.focused.focus({ preventScroll: true });
    scrollTo(0, this.origin.scroll);
  }

  private async open(run: Run, id: string): Promise<void> {
    const { grid } = this.report;
    const name = `${at(grid.subjects, run.subject).label}, seed ${run.seed}`;
    const back = htmlEl("a", { href: runUrl(), class: "box grid-back" }, "← All runs");
    const status = htmlEl("span", { class: "small cell-result", role: "status" }, "Simulating…");
    const result = htmlEl("span", { class: "cell-result" }, run.result === "" ? "" : `: ${run.result}`);
    this.bar.replaceChildren(back, htmlEl("p", {}, htmlEl("b", {}, name), result), status);
    this.root.before(this.bar);
    this.root.replaceChildren();
    back.focus();
    scrollTo(0, 0);
    try {
      const full = await simulate(this.report, run, this.wasm);
      if (full === undefined) return;

      const isFull = id.endsWith(FULL_SUFFIX);
      const hasExample = needsExample(full) || (grid.has_seeds && mayBecomeScript(full));
      const otherId = runId(run) + (!isFull ? FULL_SUFFIX : grid.has_seeds ? SCRIPT_SUFFIX : "");
      const other = htmlEl(
        "a",
        { href: runUrl(otherId), "data-run": otherId, class: "box" },
        isFull ? "Small example" : `Full run (${at(full.views, 0).operations.call.length} operations)`,
      );
      if (hasExample) this.bar.append(other);

      status.textContent = "Shrinking…";
      const wantsScript = id.endsWith(SCRIPT_SUFFIX) && mayBecomeScript(full);
      const script = wantsScript ? await scriptExample(full, this.wasm) : null;
      if (script === undefined) return;
      const report =
        script?.report ?? (needsExample(full) && !isFull ? await smallExample(full, this.wasm) : full);
      if (report === undefined) return;
      if (report !== full)
        result.textContent = `, shrunk to a ${script === null ? "small example" : "script"}`;
      else if (!isFull) other.remove();

      status.textContent =
        run.fingerprint === null ? "No fingerprint was recorded for this seed" : "✓ Fingerprint matches";
      this.page =
        at(report.views, 0).script === undefined
          ? new ReportPage(report, this.root, this.wasm, true)
          : new ScriptCellPage(report, this.root, script?.text);
    } catch (error) {
      if (!(error instanceof WasmError)) throw error;
      status.remove();
      const command = replayCommand(grid, run);
      this.root.replaceChildren(
        htmlEl("h1", {}, `Replay ${name}`),
        htmlEl("p", { class: "deck", role: "alert" }, error.message),
        command === null ? "" : renderCommand(command),
      );
    }
  }
}
