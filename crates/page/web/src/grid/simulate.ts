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
  if (subject.chaos !== null) {
    const command = { do: "draw", ...request, named: subject.chaos, generator: subject.generator };
    const drawn = await send<{ scenario: string }>(wasm, command);
    if (drawn === undefined) return undefined;
    request.story = drawn.scenario;
  }
  const response = await send<{ view: View }>(wasm, { do: "report", ...request });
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
    source: view.overview === undefined ? { kind: "story", text: request.story, choices } : null,
    open: 0,
    views: [{ ...view, command: replayCommand(grid, run) ?? "" }],
  };
}

/** Returns whether a timed run has an anomaly or violates an invariant. A script cannot state any other failure. */
export function mayBecomeScript({ source, views }: Report): boolean {
  const { verdict, failure, script } = at(views, 0);
  return source !== null && script === undefined && verdict === "not-linearizable" && !failure?.final;
}

/**
 * Returns a script that fails as a run does, with its report. Returns `null` if none is found, and `undefined` if
 * cancelled.
 */
export async function scriptExample(
  full: Report,
  wasm: WasmChannel,
): Promise<{ text: string; report: Report } | null | undefined> {
  try {
    const written = await send<{ script: string }>(wasm, { do: "example", ...firstRun(full) });
    if (written === undefined) return undefined;
    const run = await send<{ view: View }>(wasm, { do: "report", story: written.script });
    return run && { text: written.script, report: { ...full, source: null, views: [run.view] } };
  } catch (error) {
    if (error instanceof WasmError) return null;
    throw error;
  }
}

/** Returns whether a run is long, and shows a violation of linearizability, which is what the module's shrinker keeps. */
export function needsExample({ source, views }: Report): boolean {
  const { verdict, judged, operations, script } = at(views, 0);
  return (
    source !== null &&
    script === undefined &&
    verdict === "not-linearizable" &&
    !judged &&
    operations.call.length > SHORT_RUN_OPERATIONS
  );
}

/** Returns the report of a small run with the same anomaly, `full` if none is found, or `undefined` if cancelled. */
export async function smallExample(full: Report, wasm: WasmChannel): Promise<Report | undefined> {
  try {
    const shrunk = await send<ShrinkResult>(wasm, { do: "shrink", ...firstRun(full) });
    return shrunk && { ...shrunk.report, title: full.title, isExample: true };
  } catch (error) {
    if (error instanceof WasmError) return full;
    throw error;
  }
}
