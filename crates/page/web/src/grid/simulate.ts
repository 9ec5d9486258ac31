// Reproduces the run of a cell, and checks that it is the one that the sweep or the catalogue saw.

import { at, type Report, type ShrinkResult, type View } from "../data";
import { WasmError, type WasmChannel } from "../wasm-client";
import { replayCommand, type GridReport, type Run } from "./data";

export const TAG = "cell";
/** Unlike an edit, opening a run is worth a long wait on a slow device. */
const TIMEOUT_MS = 60_000;
/** A run with up to this many operations is its own example, as in the terminal. */
const SHORT_RUN_OPERATIONS = 16;

const send = <T>(wasm: WasmChannel, request: object): Promise<T | undefined> =>
  wasm.request<T>(TAG, request, true, TIMEOUT_MS);

/** Returns the fields of a request that identify the run of a report's first view. */
function firstRun({ source, views }: Report): object {
  const { name: variant, seed } = at(views, 0);
  return { story: source?.text, variant, seed };
}

/** Returns the report of a run, or `undefined` if it was cancelled. Throws a `WasmError` if it cannot be reproduced. */
export async function simulate(
  { grid, engine, choices }: GridReport,
  run: Run,
  wasm: WasmChannel,
): Promise<Report | undefined> {
  const subject = at(grid.subjects, run.subject);
  if (subject.scenario === null) throw new WasmError(`This run needs the command line. ${subject.hint}`);
  const request = { story: at(grid.scenarios, subject.scenario), variant: subject.variant, seed: run.seed };
  let name = subject.arguments;
  if (subject.chaos !== null) {
    const command = { do: "draw", ...request, named: subject.chaos, generator: subject.generator };
    const drawn = await send<{ id: string; scenario: string }>(wasm, command);
    if (drawn === undefined) return undefined;
    request.story = drawn.scenario;
    // Edits apply to the drawn scenario, which “Save scenario” downloads under this name.
    name = `${drawn.id}.json`;
  }
  const response = await send<{ view: View }>(wasm, { do: "run", ...request, assess: true });
  if (response === undefined) return undefined;
  const { view } = response;
  if (run.fingerprint !== null && view.fingerprint !== run.fingerprint)
    throw new WasmError(
      `The browser produced a different run, so it is not shown: its fingerprint is ${view.fingerprint ?? "missing"}, but ${run.fingerprint} was recorded.`,
    );
  return {
    v: 1,
    title: grid.title,
    engine,
    // The editor cannot identify the operations of a view that omits some.
    source: view.overview === undefined ? { kind: "story", text: request.story, name, choices } : null,
    open: 0,
    views: [{ ...view, command: replayCommand(grid, run) ?? "" }],
  };
}

/** Returns whether a run is long, and shows a violation of linearizability, which is what the module's shrinker keeps. */
export function needsExample({ source, views }: Report): boolean {
  const { verdict, judged, operations } = at(views, 0);
  return (
    source !== null &&
    verdict === "not-linearizable" &&
    !judged &&
    operations.call.length > SHORT_RUN_OPERATIONS
  );
}

/** Returns the report of a small run with the same anomaly, `full` if none is found, or `undefined` if cancelled. */
export async function smallExample(full: Report, wasm: WasmChannel): Promise<Report | undefined> {
  try {
    const shrunk = await send<ShrinkResult>(wasm, { do: "shrink", ...firstRun(full) });
    if (shrunk === undefined) return undefined;

    // Only this request tests the cause by replay.
    const rerun = await send<{ view: View }>(wasm, { do: "run", ...firstRun(shrunk.report) });
    if (rerun === undefined) return undefined;

    const { views } = shrunk.report;
    const view = { ...rerun.view, command: at(views, 0).command };
    return { ...shrunk.report, title: full.title, isExample: true, views: [view, ...views.slice(1)] };
  } catch (error) {
    if (error instanceof WasmError) return full;
    throw error;
  }
}
