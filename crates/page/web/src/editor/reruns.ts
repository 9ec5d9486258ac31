// Runs or checks the variants of a report with edits. A result is stored under its variant and its edits.

import { at, type PendingVariant, type Report, type View } from "../data";
import type { WasmChannel } from "../wasm-client";
import type { EditableSource, Edits } from "./source";

export class Reruns {
  /** The results by edits, and then by variant. */
  private readonly results = new Map<string, Map<number, View>>();

  constructor(
    private readonly report: Report,
    readonly wasm: WasmChannel,
    readonly source: EditableSource,
  ) {}

  cached(variant: number, edits: Edits): View | undefined {
    return this.results.get(JSON.stringify(edits))?.get(variant);
  }

  /** Frees the results of all other edits. */
  keepOnly(edits: Edits): void {
    const kept = JSON.stringify(edits);
    for (const key of this.results.keys()) if (key !== kept) this.results.delete(key);
  }

  /**
   * Resolves to the view of a variant with edits, or to `undefined` if a later request with the same `tag` has
   * replaced this one. Rejects with a `WasmError` if it cannot be run.
   */
  async run(variant: number, edits: Edits, tag: "shown" | "tab"): Promise<View | undefined> {
    const { source, wasm } = this;
    const original = at(this.report.views, variant);
    const request = {
      do: source.viewCommand,
      origin: original.origin,
      ...source.buildRequest(edits, original),
    };
    wasm.dropQueued(tag);
    const response = await wasm.request<{ view: View }>(tag, request, true);
    if (response === undefined) return undefined;

    const descriptions = (): string[] => source.describeEdits(edits, original).map(([, text]) => text);
    const deck = response.view.deck.trim() || `${descriptions().join(". ")}.`;
    const { name, title, threads = null } = original;
    const view = { ...response.view, name, title, threads, deck };

    const key = JSON.stringify(edits);
    this.results.set(key, (this.results.get(key) ?? new Map<number, View>()).set(variant, view));
    return view;
  }

  /** Runs a pending variant without edits, adds it to the report, and resolves to its index. */
  async addVariant(variant: PendingVariant): Promise<number | undefined> {
    const { report } = this;
    const request = { do: "report", story: report.source?.text, variant: variant.name, seed: variant.seed };
    const response = await this.wasm.request<{ view: View }>("pending-variant", request, true);
    if (response === undefined) return undefined;

    // A link and a button may both have asked for it.
    if (report.pending?.includes(variant) === true)
      report.views.push({ ...response.view, command: variant.command });
    report.pending = (report.pending ?? []).filter((other) => other !== variant);
    return report.views.findIndex(({ name }) => name === variant.name);
  }
}
