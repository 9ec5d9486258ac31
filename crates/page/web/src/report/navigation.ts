// Moves a report's cursor, selection and visible range.

import { at, cachedByView, plainText, type View, type WalkthroughStep } from "../data";
import { logEntries } from "../log/entries";
import { htmlEl } from "../dom";
import { describeOperation } from "../describe";
import { filteredAnomalies, rangeNear } from "../overview";
import { barEnd, isSmallRun, passesFilter } from "../timeline/rows";
import type { Viewport } from "../timeline/types";

export interface NavigationHost {
  view: () => View;
  viewport: () => Viewport;
  redraw: () => void;
}

/**
 * Returns the viewport for switching to another variant. It keeps the current range for comparison and,
 * unless the user has zoomed in, extends it to cover that variant's initial range.
 */
export function viewportForVariant(viewport: Viewport, previous: View, next: View): Viewport {
  const kept = { ...viewport, operation: null, key: undefined };
  const [first, last] = previous.window;
  const [from, to] = next.window;
  if (viewport.from >= next.end) return { ...kept, from, to };
  const zoomedIn = viewport.from > first || viewport.to < last;
  return zoomedIn ? kept : { ...kept, from: Math.min(viewport.from, from), to: Math.max(viewport.to, to) };
}

export class Navigation {
  /** Tells screen readers what happens at the cursor. */
  readonly liveRegion = htmlEl("p", { class: "unseen", "aria-live": "polite" });

  constructor(private readonly host: NavigationHost) {}

  private get view(): View {
    return this.host.view();
  }

  private get viewport(): Viewport {
    return this.host.viewport();
  }

  /** Centres the visible range on `time`, unless it is already visible. */
  reveal(time: number): void {
    const { from, to } = this.viewport;
    if (time < from || time > to) this.panTo(time - (to - from) / 2);
  }

  toggleOperation(operation: number): void {
    this.viewport.operation = this.viewport.operation === operation ? null : operation;
    const call = at(this.view.operations.call, operation);
    this.viewport.cursor = this.view.operations.end[operation] ?? call;
    if (!passesFilter(this.view, this.viewport, operation)) this.viewport.key = undefined;
    this.reveal(call);
    this.host.redraw();
  }

  /** Selects the next or previous anomalous result, and zooms in on it. */
  stepAnomaly(direction: number): void {
    const { view, viewport } = this;
    const anomalies = filteredAnomalies(view, viewport);
    const current = anomalies.indexOf(viewport.operation ?? -1);
    const next = anomalies.at(
      (current < 0 ? Math.min(direction, 0) : current + direction) % anomalies.length,
    );
    if (next === undefined) return;
    const call = at(view.operations.call, next);
    const end = Math.min(barEnd(view, next), view.end);
    const isIsolated = view.overview?.gaps.some(([from, to]) => from <= call && call <= to) === true;
    const [from, to] = isIsolated ? [call, end] : rangeNear(view, viewport, call);
    this.show(Math.min(from, call), Math.max(to, end));
    viewport.operation = next;
    viewport.cursor = end;
    this.liveRegion.textContent = describeOperation(view, next);
    this.host.redraw();
  }

  /** Shows only one key, at its first anomaly if it has one, or all keys again. */
  toggleKey(key: number): void {
    const { view, viewport } = this;
    viewport.key = viewport.key === key ? undefined : key;
    viewport.operation = null;
    if (viewport.key !== undefined) {
      const { call, end } = view.operations;
      const times = call.flatMap((time, index) =>
        passesFilter(view, viewport, index) ? [time, end[index] ?? time] : [],
      );
      if (!times.some((time) => viewport.from <= time && time <= viewport.to))
        this.show(Math.min(...times), Math.max(...times));
      this.stepAnomaly(1);
    }
    this.host.redraw();
  }

  /** Makes an interval the visible range, with a margin. A small run is shown in full. */
  private show(from: number, to: number): void {
    const margin = Math.max((to - from) / 20, 1);
    [this.viewport.from, this.viewport.to] = isSmallRun(this.view)
      ? this.view.window
      : [Math.max(from - margin, 0), to + margin];
  }

  panTo(from: number): void {
    const { viewport } = this;
    const width = viewport.to - viewport.from;
    const start = Math.min(Math.max(from, 0), Math.max(this.view.end - width, 0));
    [viewport.from, viewport.to] = [start, start + width];
  }

  /** Returns the last walkthrough step that ends at or before `time`. */
  stepAt(time: number): WalkthroughStep | undefined {
    return this.view.stage?.moments.findLast(({ to }) => to <= time);
  }

  /**
   * Moves the cursor to the adjacent walkthrough step, or to the adjacent event if `byEvent` is set or there
   * is no walkthrough.
   */
  stepCursor(direction: number, byEvent = false): void {
    const { viewport } = this;
    const stepTimes = byEvent ? undefined : this.view.stage?.moments.map(({ to }) => to);
    const times = stepTimes ?? eventTimes(this.view);
    const now = viewport.cursor ?? this.view.failure?.at ?? viewport.from;
    const cursor =
      direction > 0
        ? (times.find((time) => time > now) ?? times.at(-1))
        : (times.findLast((time) => time < now) ?? times[0]);
    if (cursor === undefined) return;
    viewport.cursor = cursor;
    this.reveal(cursor);
    this.announce(cursor);
    this.host.redraw();
  }

  private announce(cursor: number): void {
    const step = this.stepAt(cursor);
    const events = logEntries(this.view)
      .filter((event) => event.at === cursor)
      .slice(0, 3);
    this.liveRegion.textContent =
      step?.to === cursor ? plainText(step.say) : events.map((event) => event.text).join(". ");
  }

  /**
   * The return time of the anomalous operation, if it is visible. It anchors zooming if there is no cursor.
   */
  private get anomalyTime(): number | undefined {
    const { numbered, tones, operations, failure } = this.view;
    const anomalous = numbered.findLast((_, index) => tones[index] === "got");
    const end = anomalous === undefined ? failure?.at : (operations.end[anomalous] ?? undefined);
    return end !== undefined && end >= this.viewport.from && end <= this.viewport.to ? end : undefined;
  }

  /** Zooms around a time. A factor below 1 zooms in. */
  zoom(factor: number, around?: number): void {
    const { viewport } = this;
    const anchorTime = around ?? viewport.cursor ?? this.anomalyTime ?? (viewport.from + viewport.to) / 2;
    const minWidth = this.view.unit === "ns" ? 1000 : 2;
    const width = Math.min(
      Math.max((viewport.to - viewport.from) * factor, minWidth),
      Math.max(this.view.end, minWidth),
    );
    const fraction = (anchorTime - viewport.from) / (viewport.to - viewport.from);
    const from = Math.min(Math.max(anchorTime - fraction * width, 0), Math.max(this.view.end - width, 0));
    [viewport.from, viewport.to] = [from, from + width];
    this.host.redraw();
  }
}

/**
 * Returns the sorted times of all calls, returns, fault injections, node state changes and arrivals of
 * relevant messages.
 */
const eventTimes = cachedByView(({ operations, bars, faults, messages, changes }): number[] => {
  const times = new Set<number | null>([
    ...operations.call,
    ...operations.end,
    ...bars.map((bar) => bar.from),
    ...faults.map((fault) => fault.from),
    ...changes.map((change) => change.at),
    ...messages.arrived.filter((_, index) => messages.matters[index] === 1),
  ]);
  return [...times].filter((time) => time !== null).sort((a, b) => a - b);
});
