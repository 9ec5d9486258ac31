// Edits a report's current view, with an undo history, and tries out further edits in the background.

import { hasCounterexample, type Report, type Verdict, type View } from "../data";
import type { CurrentView } from "../report/current-view";
import { WasmError, type WasmChannel } from "../wasm-client";
import type { Reruns } from "./reruns";
import type { Edits, DragHandle, EditableSource } from "./source";

export interface RunSummary {
  verdict: Verdict;
  /** A description of the operation that cannot be linearized, such as `C: read 5`. */
  said: string;
  fingerprint?: string;
}

/** The verdicts that result from moving a handle to each of several times. */
export interface VerdictStrip {
  handle: DragHandle;
  samples: { time: number; summary: RunSummary }[];
}

const STRIP_SAMPLES = 48;

/** A run with more faults than this is not rerun without each of them. */
const MAX_TESTED_FAULTS = 12;

export class EditSession {
  readonly wasm: WasmChannel;
  readonly source: EditableSource;
  strip: VerdictStrip | undefined;
  /** Whether the embedded simulator has failed to reproduce one of the report's runs. */
  hasOtherSimulator = false;
  private readonly undoStack: Edits[] = [];
  private readonly requiredByView = new WeakMap<View, Map<number, boolean>>();
  private readonly fingerprintChecked = new Set<View>();
  /** The view that the work in the background is about. */
  private analysed: View | undefined;

  constructor(
    private readonly report: Report,
    readonly current: CurrentView,
    private readonly reruns: Reruns,
    private readonly redraw: () => void,
  ) {
    ({ wasm: this.wasm, source: this.source } = reruns);
  }

  get view(): View {
    return this.current.view;
  }

  get variant(): number {
    return this.current.state.view;
  }

  get edits(): Edits {
    return this.current.state.edits;
  }

  get hasEdits(): boolean {
    return Object.keys(this.edits).length > 0;
  }

  get canUndo(): boolean {
    return this.undoStack.length > 0;
  }

  /** Maps the index of each fault to whether the violation requires it. Empty until the reruns have finished. */
  get requiredFaults(): Map<number, boolean> {
    return this.requiredByView.get(this.view) ?? new Map<number, boolean>();
  }

  /** Returns the request fields that describe the current run, with `more` edits. */
  describeRun(more: Edits = {}): object {
    return this.source.buildRequest({ ...this.edits, ...more }, this.current.original);
  }

  /** Summarizes the current run with `more` edits. Returns `undefined` if the request is cancelled or fails. */
  summarize(more: Edits, tag: string): Promise<RunSummary | undefined> {
    return this.requestSummary(this.describeRun(more), tag);
  }

  private async requestSummary(run: object, tag: string): Promise<RunSummary | undefined> {
    try {
      return await this.wasm.request<RunSummary>(tag, { do: this.source.summaryCommand, ...run });
    } catch (error) {
      // Callers skip edits that cannot be run.
      if (error instanceof WasmError) return undefined;
      throw error;
    }
  }

  /** Adds edits, unless the run is invalid with them. */
  commit(more: Edits): void {
    void this.setEdits({ ...this.current.latest.edits, ...more });
  }

  undo(): void {
    void this.current.change({ edits: this.undoStack.pop() ?? {} });
  }

  reset(): void {
    if (this.hasEdits) void this.setEdits({});
  }

  /** Reverts the edit at `path`, and those of its parts, such as the times of an added fault. */
  revert(path: string): void {
    const kept = Object.entries(this.current.latest.edits).filter(
      ([name]) => name !== path && !name.startsWith(`${path}/`),
    );
    void this.setEdits(Object.fromEntries(kept));
  }

  private async setEdits(edits: Edits): Promise<void> {
    this.undoStack.push(this.current.latest.edits);
    if (!(await this.current.change({ edits }))) this.undoStack.pop();
  }

  /** Replaces the work in the background if the run has changed: it reruns the other tabs, and tests each fault. */
  async analyse(): Promise<void> {
    const { view, edits, current, reruns } = this;
    if (this.analysed === view) return;
    this.analysed = view;
    for (const tag of ["tab", "strip", "hint", "required-faults"]) this.wasm.dropQueued(tag);
    reruns.keepOnly(edits);
    void this.checkFingerprint(current.original);

    for (const variant of this.report.views.keys()) {
      if (current.known(variant, edits) !== undefined) continue;
      // The error is shown if the user opens that tab.
      await reruns.run(variant, edits, "tab").catch((error: unknown) => {
        if (!(error instanceof WasmError)) throw error;
      });
      this.redraw();
      if (this.analysed !== view) return;
    }
    await this.findRequiredFaults(view);
  }

  private async checkFingerprint(original: View): Promise<void> {
    if (original.fingerprint === null || this.fingerprintChecked.has(original)) return;
    this.fingerprintChecked.add(original);
    const summary = await this.requestSummary(this.source.buildRequest({}, original), "compare");
    if (summary === undefined || summary.fingerprint === original.fingerprint) return;
    this.hasOtherSimulator = true;
    this.redraw();
  }

  /** Reruns the current view without each fault in turn, to find the faults that its violation requires. */
  private async findRequiredFaults(view: View): Promise<void> {
    if (this.requiredByView.has(view) || !hasCounterexample(view) || view.faults.length > MAX_TESTED_FAULTS)
      return;
    const required = new Map<number, boolean>();
    for (const index of view.faults.keys()) {
      const handle = this.source.faultHandle(view, index, this.edits, "begin");
      if (handle === undefined) continue;
      const summary = await this.summarize(this.source.removalEdits(handle), "required-faults");
      if (this.analysed !== view) return;
      if (summary !== undefined) required.set(index, summary.verdict !== "not-linearizable");
    }
    this.requiredByView.set(view, required);
    this.redraw();
  }

  /**
   * Moves a handle to `count` evenly spaced times between `from` and `to`, and returns the verdict at each.
   * The times are tried in a scattered order so that a coarse result is available early.
   */
  async sampleVerdicts(
    handle: DragHandle,
    from: number,
    to: number,
    tag = "strip",
    count = STRIP_SAMPLES,
  ): Promise<VerdictStrip> {
    const strip: VerdictStrip = { handle, samples: [] };
    if (tag === "strip") {
      this.wasm.dropQueued(tag);
      this.strip = strip;
    }
    const [low, high] = [Math.max(from, handle.min), Math.min(to, handle.max)];
    if (!(high > low)) return strip;
    const order = Array.from({ length: count }, (_, index) => index).sort(
      (a, b) => ((a * 29) % count) - ((b * 29) % count),
    );
    await Promise.all(
      order.map(async (index) => {
        const time = low + ((high - low) * index) / (count - 1);
        const summary = await this.summarize(handle.moveTo(time), tag);
        if (summary === undefined) return;
        strip.samples.push({ time, summary });
        if (tag === "strip" && strip.samples.length % 12 === 0) this.redraw();
      }),
    );
    strip.samples.sort((a, b) => a.time - b.time);
    if (tag === "strip") this.redraw();
    return strip;
  }
}

/** Merges adjacent samples into intervals that alternate between having a violation and having none. */
export function verdictIntervals(
  strip: VerdictStrip,
): { from: number; to: number; fails: boolean; description: string }[] {
  const samples = [...strip.samples].sort((a, b) => a.time - b.time);
  const intervals: { from: number; to: number; fails: boolean; description: string }[] = [];
  samples.forEach(({ time, summary }, index) => {
    const fails = summary.verdict === "not-linearizable";
    const previousTime = samples[index - 1]?.time ?? time;
    const last = intervals.at(-1);
    const boundary = (previousTime + time) / 2;
    if (last?.fails === fails) last.to = time;
    else {
      if (last !== undefined) last.to = boundary;
      intervals.push({ from: boundary, to: time, fails, description: summary.said });
    }
  });
  return intervals;
}
