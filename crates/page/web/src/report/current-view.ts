// The one value that describes what a report shows, together with its result.
//
//     ViewState ─▶ View (the verdict and the timeline) ─▶ the saved file and the command
//         └──────▶ the fragment ─▶ the link and the browser's history
//
// A change that needs a simulation takes effect only when its result arrives, so the two always belong together.

import { at, type PendingVariant, type Report, type View } from "../data";
import type { Reruns } from "../editor/reruns";
import type { Edits } from "../editor/source";
import { formatFragment, linkedVariant, parseFragment, type ViewState } from "../link";
import { WasmError } from "../wasm-client";
import type { Address } from "./address";
import { viewportForVariant } from "./navigation";

/** Edits of the same fields in quick succession, as from a held key, share one entry of the browser's history. */
const REPEAT_MS = 300;

export interface CurrentViewHost {
  report: Report;
  address: Address;
  /** Absent if the report is read-only. */
  reruns: Reruns | undefined;
  /** Called when another value has taken effect. */
  onChange: () => void;
  redraw: () => void;
}

/** Returns what distinguishes one entry of the browser's history from the next. */
const entryOf = ({ view, edits, step, search }: ViewState): string =>
  JSON.stringify([view, edits, step === undefined, search?.kind]);

export class CurrentView {
  state: ViewState;
  private result: View;
  /** Why the last change has not taken effect, or an empty string. */
  error = "";
  /** The edits under the pointer during a drag, and their result. They are shown, but are not in the link. */
  draft: { edits: Edits; view: View } | undefined;
  /** Identifies the drag in progress. */
  private drag: object | undefined;
  /** The value whose result is being computed. */
  private wanted: { state: ViewState; isLink: boolean } | undefined;
  private arrival: Promise<unknown> = Promise.resolve();
  /** The variants that are being run for the first time. */
  readonly starting = new Set<PendingVariant>();
  private changedAt = -Infinity;

  constructor(private readonly host: CurrentViewHost) {
    this.state = parseFragment(host.report, "");
    this.result = this.original;
  }

  get view(): View {
    return this.draft?.view ?? this.result;
  }

  /** The run of the current variant without any edit. */
  get original(): View {
    return at(this.host.report.views, this.state.view);
  }

  /** The value to which a further change applies. */
  get latest(): ViewState {
    return this.wanted?.state ?? this.state;
  }

  get isBusy(): boolean {
    return this.wanted !== undefined || this.starting.size > 0;
  }

  /** Whether the address already describes another run, so that this one must not be shown. */
  get isLoading(): boolean {
    return this.wanted?.isLink === true;
  }

  /** Resolves once the last change has taken effect or failed. */
  async settled(): Promise<void> {
    await this.arrival;
  }

  /** Returns the result of a variant with some edits, unless it needs a simulation. */
  known(variant: number, edits: Edits): View | undefined {
    const { report, reruns } = this.host;
    return Object.keys(edits).length === 0 ? report.views[variant] : reruns?.cached(variant, edits);
  }

  /** Changes the value. Resolves to `false` if the new one cannot be run. */
  change(changes: Partial<ViewState>): Promise<boolean> {
    // A search is about one run.
    const search = "view" in changes || "edits" in changes ? undefined : this.latest.search;
    const arrival = this.show({ ...this.latest, search, ...changes }, false);
    this.arrival = arrival;
    return arrival;
  }

  /** Records a position within an open player, which changes nothing behind it. */
  record(position: Pick<ViewState, "step" | "attempt">): void {
    Object.assign(this.state, position);
    this.save();
  }

  /** Shows what a fragment describes. */
  async follow(fragment: string): Promise<void> {
    const { report } = this.host;
    const pending = report.pending?.find(({ name }) => name === linkedVariant(fragment));
    if (pending !== undefined) {
      const wanted = { state: this.state, isLink: true };
      this.wanted = wanted;
      await this.start(pending);
      if (this.wanted !== wanted) return;
    }

    const state = parseFragment(report, fragment);
    if (await this.show(state, true)) return;
    const warning = `The edits in this link cannot be run. Showing the original run. ${this.error}`;
    await this.show({ ...state, edits: {}, search: undefined, warning }, true);
  }

  /** Runs a pending variant, which gives it a tab. Resolves to its index, unless it fails. */
  async start(variant: PendingVariant): Promise<number | undefined> {
    this.starting.add(variant);
    this.host.redraw();
    try {
      return await this.host.reruns?.addVariant(variant);
    } catch (error) {
      this.fail(error);
      return undefined;
    } finally {
      this.starting.delete(variant);
      this.host.redraw();
    }
  }

  /** Shows the result of further edits until the next change. */
  async preview(more: Edits): Promise<void> {
    const drag = (this.drag ??= {});
    const edits = { ...this.state.edits, ...more };
    try {
      const view = await this.host.reruns?.run(this.state.view, edits, "shown");
      if (view === undefined || drag !== this.drag) return;
      [this.draft, this.error] = [{ edits, view }, ""];
      this.host.redraw();
    } catch (error) {
      if (drag === this.drag) this.fail(error);
    }
  }

  cancelPreview(): void {
    [this.drag, this.draft, this.error] = [undefined, undefined, ""];
    this.host.redraw();
  }

  /** Displays an error of the simulator, and throws any other. */
  fail(error: unknown): void {
    if (!(error instanceof WasmError)) throw error;
    this.error = error.message;
    this.host.redraw();
  }

  /** Writes the value to the address. The viewport changes in place, so every redraw does this. */
  save(): void {
    if (!this.isLoading) this.host.address.replace(formatFragment(this.host.report, this.state));
  }

  /** Drops any result that is still being computed. */
  close(): void {
    [this.wanted, this.drag] = [undefined, undefined];
  }

  private async show(state: ViewState, isLink: boolean): Promise<boolean> {
    const wanted = { state, isLink };
    [this.wanted, this.drag] = [wanted, undefined];
    this.host.redraw();
    try {
      const view =
        this.known(state.view, state.edits) ??
        (await this.host.reruns?.run(state.view, state.edits, "shown"));
      if (this.wanted !== wanted) return true;
      [this.wanted, this.draft] = [undefined, undefined];
      if (view !== undefined) this.commit(state, view, isLink);
      return view !== undefined;
    } catch (error) {
      if (!(error instanceof WasmError)) throw error;
      if (this.wanted !== wanted) return true;
      [this.wanted, this.draft] = [undefined, undefined];
      this.fail(error);
      return false;
    }
  }

  private commit(next: ViewState, view: View, isLink: boolean): void {
    const { report, address } = this.host;
    const isNewEntry = !isLink && entryOf(next) !== entryOf(this.state) && !this.isRepetition(next);
    if (isNewEntry) this.save();

    const switchesTab = !isLink && next.view !== this.state.view;
    const viewport = switchesTab ? viewportForVariant(next.viewport, this.result, view) : next.viewport;
    if ((viewport.operation ?? 0) >= view.operations.call.length) viewport.operation = null;
    [this.state, this.result, this.error] = [{ ...next, viewport }, view, ""];
    this.changedAt = performance.now();

    if (isNewEntry) address.push(formatFragment(report, this.state));
    else this.save();
    this.host.onChange();
    this.host.redraw();
  }

  private isRepetition(next: ViewState): boolean {
    const paths = ({ edits }: ViewState): string => Object.keys(edits).join();
    const differsOnlyInValues =
      paths(next) === paths(this.state) &&
      entryOf({ ...next, edits: this.state.edits }) === entryOf(this.state);
    return differsOnlyInValues && performance.now() - this.changedAt < REPEAT_MS;
  }
}
