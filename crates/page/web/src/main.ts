// Entry point of the HTML report. Loads the embedded data and makes each run interactive.

import { loadReport, type Report } from "./data";
import type { GridReport } from "./grid/data";
import { GridPage } from "./grid/grid-page";
import { WasmClient, afterPaint } from "./wasm-client";
import { sharedWasmClient } from "./site/wasm-loader";
import { embedWalkthrough } from "./animation/container";
import { examplePlayground } from "./site/playground";
import { ReportPage } from "./report-page";
import { isScriptReport, ScriptReport } from "./script/script-report";
import { whenVisible } from "./dom";

/** Initializes each run on a site page when it approaches the viewport. */
function initSiteRuns(): void {
  const wasm = sharedWasmClient();
  const runs = [...document.querySelectorAll<HTMLElement>(".run")];
  for (const run of runs) {
    const data = run.querySelector<HTMLElement>("script");
    const show = (report: Report): void => {
      if (isScriptReport(report)) new ScriptReport(report, run, wasm, false);
      else if (run.dataset.stage === undefined) new ReportPage(report, run, wasm, runs.length === 1);
      else void embedWalkthrough(report, run, examplePlayground(report, wasm));
    };
    if (data !== null) whenVisible(run, "600px", () => void loadReport(data).then(show));
  }
}

async function main(): Promise<void> {
  const [data, root] = [document.getElementById("data"), document.getElementById("page")];
  if (data === null || root === null) {
    initSiteRuns();
    return;
  }
  const report = await loadReport<Report | GridReport>(data);
  // The WebAssembly module comes after this script in the document, so that it does not delay the first
  // paint.
  const loadEmbeddedModule = async (): Promise<string> => {
    await afterPaint();
    if (document.readyState === "loading")
      await new Promise((resolve) => document.addEventListener("DOMContentLoaded", resolve));
    return document.getElementById("engine")?.textContent ?? "";
  };
  if ("grid" in report) {
    new GridPage(report, root, new WasmClient(loadEmbeddedModule));
    return;
  }
  const wasm = report.source === null ? undefined : new WasmClient(loadEmbeddedModule);
  if (isScriptReport(report)) new ScriptReport(report, root, wasm, true);
  else if (report.views.length > 0) new ReportPage(report, root, wasm, true);
}

void main();
