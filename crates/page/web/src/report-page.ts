// The interactive view of one report: its layout, navigation, zooming and URL state.

import {
  at,
  type DerivedRun,
  type PendingVariant,
  type WalkthroughStep,
  type Report,
  type View,
} from "./data";
import { WasmError, type WasmClient } from "./wasm-client";
import { renderFaultList } from "./timeline/faults";
import { parseFragment, formatFragment, type ViewState } from "./link";
import { HostCharts } from "./hosts";
import { logEntries } from "./log/entries";
import { EventLog, focusTime, isForDebugging } from "./log/event-log";
import { renderFinalState, renderStateList, renderStateTable } from "./node-state";
import { rangeNear, renderOverview } from "./overview";
import { traceValue } from "./timeline/value-path";
import { renderCause, renderHeadline, renderExplanation, renderOperationTable, verdictIcon } from "./panel";
import { renderTimeline } from "./timeline/renderer";
import type { Timeline } from "./timeline/types";
import { Editor } from "./editor/editor";
import { renderContext } from "./context";
import { openWalkthroughDialog } from "./animation/container";
import { renderCaption } from "./animation/player";
import { clearWidthCache, htmlEl } from "./dom";

/** A derived run that temporarily replaces the original, and a callback that restores the original. */
interface DerivedRunContext {
  run: DerivedRun;
  goBack: () => void;
}

export class ReportPage {
  private state: ViewState;
  /** Removes this page's event listeners when another page replaces it. */
  private readonly abortController = new AbortController();
  private timeline: Timeline | undefined;
  /** The list of faults that accompanies a vertical timeline. */
  private faultList: HTMLElement[] = [];
  private readonly eventTimesCache = new WeakMap<View, number[]>();
  /** The pending variants that are being run. */
  private readonly running = new Set<PendingVariant>();
  private pendingFrame = 0;
  private pointerDown = false;
  /** Whether a redraw is waiting for the pointer to be released. */
  private redrawDeferred = false;
  private readonly editor: Editor | undefined;
  /** The view that the headline, tabs and explanation currently describe. */
  private renderedView: View | undefined;
  /** Identifies the width, variant and text for which the header's height was last measured. */
  private headerKey = "";
  /** The walkthrough dialog, if it is open. */
  private walkthrough: ReturnType<typeof openWalkthroughDialog> | undefined;

  private readonly header = htmlEl("div", { class: "head" });
  private readonly overview = htmlEl("div", { class: "overview" });
  private readonly figure = htmlEl("div", { class: "timeline" });
  private readonly controls = htmlEl("div", { class: "controls" });
  private readonly aside = htmlEl("aside");
  private readonly below = htmlEl("div", { class: "below" });
  private readonly eventLog: EventLog;
  private readonly hostCharts: HostCharts | undefined;
  /** Whether the nodes' state is shown beside the timeline instead of below it. */
  private readonly isForDebugging: boolean;
  private readonly sideState = htmlEl("div", { class: "side-state" });
  private readonly toolbar = htmlEl("nav", { class: "tools", "aria-label": "Editor" });
  private readonly liveRegion = htmlEl("p", { class: "unseen", "aria-live": "polite" });

  constructor(
    private readonly report: Report,
    private readonly root: HTMLElement,
    private readonly wasm: WasmClient | undefined,
    /** Whether this is the document's only run, and so controls its URL, title and keyboard shortcuts. */
    private readonly standalone: boolean,
    private readonly derived?: DerivedRunContext,
  ) {
    this.state = parseFragment(report, this.ownsUrl ? location.hash : "");
    const initial = at(report.views, this.state.view);
    this.eventLog = new EventLog(initial);
    this.isForDebugging = standalone && isForDebugging(initial);
    // The report of a cluster has a single view.
    this.hostCharts = initial.hosts === undefined ? undefined : new HostCharts(initial, initial.hosts);
    if (wasm !== undefined && report.source !== null) {
      const host = {
        figure: this.figure,
        variant: () => this.state.view,
        viewport: () => this.state.viewport,
        timeline: () => this.timeline,
        redraw: () => this.redrawUnlessPressed(),
        openDerivedRun: derived === undefined ? (run: DerivedRun) => this.openDerivedRun(run) : undefined,
      };
      this.editor = new Editor(host, report, wasm, report.source);
      if (root.id === "page") document.querySelector("header")?.append(this.toolbar);
    }
    const parameterPanel = this.editor === undefined ? [] : [this.editor.parameterPanel];
    // While debugging, the events share a column with the timeline, so that the nodes' state stays beside them.
    const charts = this.hostCharts === undefined ? [] : [this.hostCharts.element];
    const details = [this.below, ...parameterPanel, this.eventLog.element, ...charts];
    const [inside, after] = this.isForDebugging ? [details, []] : [[], details];
    root.replaceChildren(
      ...(root.id === "page" ? [] : [this.toolbar]),
      this.header,
      htmlEl(
        "div",
        { class: "cols" },
        htmlEl("figure", {}, this.overview, this.figure, this.controls, ...inside),
        this.aside,
      ),
      ...after,
      this.liveRegion,
    );
    root.classList.add("live");
    this.addListeners();
    this.openView(this.state.view, this.state);
    void this.editor?.session.setEdits(this.state.view, this.state.edits);
    this.runLinkedVariant();
  }

  /** Runs the pending variant that the URL fragment names, if there is one. */
  private runLinkedVariant(): void {
    const [encodedName = ""] = this.ownsUrl ? location.hash.slice(1).split("&") : [];
    const linked = this.report.pending?.find(({ name }) => encodeURIComponent(name) === encodedName);
    if (linked !== undefined) void this.runPending(linked, location.hash);
  }

  /**
   * Runs a pending variant and opens it. If the URL fragment `hash` is given, restores the state it
   * describes.
   */
  private async runPending(variant: PendingVariant, hash?: string): Promise<void> {
    const { report, wasm, editor } = this;
    if (report.source?.kind !== "story" || wasm === undefined || editor === undefined) return;
    const { name, seed, command } = variant;
    this.running.add(variant);
    this.state.warning = "";
    this.scheduleRedraw();
    try {
      const request = { do: "run", story: report.source.text, variant: name, seed };
      const response = await wasm.request<{ view: View }>("pending-variant", request, true);
      if (response === undefined || this.abortController.signal.aborted) return;
      report.pending = (report.pending ?? []).filter((other) => other !== variant);
      const index = report.views.push({ ...response.view, command }) - 1;
      const state = hash === undefined ? undefined : parseFragment(report, hash);
      this.openView(index, state);
      await editor.session.setEdits(index, state?.edits ?? editor.session.edits);
    } catch (error) {
      if (!(error instanceof WasmError)) throw error;
      this.state.warning = error.message;
    } finally {
      this.running.delete(variant);
      this.scheduleRedraw();
    }
  }

  private renderPendingVariants(): HTMLElement[] {
    const buttons = (this.report.pending ?? []).map((variant) => {
      const isRunning = this.running.has(variant);
      const button = htmlEl("button", { type: "button" }, `${isRunning ? "Running" : "Run"} ${variant.name}`);
      button.disabled = isRunning;
      button.addEventListener("click", () => void this.runPending(variant));
      return button;
    });
    const label = htmlEl("span", { class: "dim" }, "Other variants");
    return buttons.length === 0 ? [] : [htmlEl("p", { class: "jumps small" }, label, ...buttons)];
  }

  /** Whether this page stores its state in the URL fragment. */
  private get ownsUrl(): boolean {
    return this.standalone && this.derived === undefined;
  }

  /** Replaces this page with one that shows a derived run and has a button to go back. */
  private openDerivedRun(run: DerivedRun): void {
    const { report, root, wasm, standalone, derived } = this;
    this.close();
    const page: ReportPage = new ReportPage(run.report, root, wasm, standalone, {
      run,
      goBack: () => {
        page.close();
        new ReportPage(report, root, wasm, standalone, derived);
      },
    });
  }

  private close(): void {
    this.closeWalkthrough();
    this.abortController.abort();
    this.toolbar.remove();
  }

  /** Renders the banner that describes a derived run or shows a warning, such as for a mismatched link. */
  private renderBanner(): HTMLElement[] {
    const { warning } = this.state;
    if (this.derived === undefined)
      return warning === ""
        ? []
        : [htmlEl("div", { class: "banner", role: "alert" }, htmlEl("p", {}, warning))];
    const { description, backLabel } = this.derived.run;
    const button = (name: string, action: string): HTMLElement =>
      htmlEl("button", { type: "button", class: "box", "data-do": action }, name);
    return [
      htmlEl(
        "div",
        { class: "banner", role: "status" },
        htmlEl("p", {}, description),
        button("Save scenario", "save"),
        button(backLabel, "close-derived"),
      ),
    ];
  }

  private get view(): View {
    return this.editor?.session.view(this.state.view) ?? at(this.report.views, this.state.view);
  }

  /**
   * Returns the sorted times of all calls, returns, fault injections, node state changes and arrivals of
   * relevant messages.
   */
  private eventTimes(): number[] {
    let sorted = this.eventTimesCache.get(this.view);
    if (sorted === undefined) {
      const { operations, bars, faults, messages, changes } = this.view;
      const times = new Set<number>([
        ...operations.call,
        ...operations.end.filter((end) => end !== null),
        ...bars.map((bar) => bar.from),
        ...faults.map((fault) => fault.from),
        ...changes.map((change) => change.at),
      ]);
      messages.matters.forEach((relevance, index) => {
        const arrived = messages.arrived[index] ?? null;
        if (relevance === 1 && arrived !== null) times.add(arrived);
      });
      sorted = [...times].sort((a, b) => a - b);
      this.eventTimesCache.set(this.view, sorted);
    }
    return sorted;
  }

  private openView(view: number, state?: ViewState): void {
    const next = this.editor?.session.view(view) ?? at(this.report.views, view);
    this.state = state ?? {
      ...this.state,
      view,
      viewport: { ...this.state.viewport, ...this.rangeForVariant(next), operation: null },
    };
    this.renderedView = undefined;
    this.editor?.onVariantChange();
    this.closeWalkthrough();
    if (this.state.step !== undefined) this.openWalkthrough(this.state.step - 1);
    this.scheduleRedraw();
  }

  /** Opens the walkthrough at a zero-based step. */
  private openWalkthrough(step: number): void {
    const { view } = this;
    if (view.stage === undefined || view.stage === null) return;
    const close = (): void => {
      this.closeWalkthrough();
      delete this.state.step;
      this.scheduleRedraw();
    };
    const onStep = (index: number): void => {
      this.state.step = index + 1;
      // Updating the URL is slow, so do not delay the animation for it.
      setTimeout(() => this.updateUrl());
    };
    const nextIndex = this.state.view + 1;
    const next = this.report.views[nextIndex];
    const open = (): void => {
      this.state.step = 1;
      this.openView(nextIndex);
    };
    this.walkthrough = openWalkthroughDialog(view, step, {
      onStep,
      close,
      ...(next === undefined ? {} : { nextVariant: { name: next.name, open } }),
      ...this.editor?.whatIfHooks(),
    });
  }

  private closeWalkthrough(): void {
    this.walkthrough?.close();
    this.walkthrough = undefined;
  }

  /** Writes the current state to the URL fragment, and to `data-place` for the site's share buttons. */
  private updateUrl(): void {
    if (this.editor?.isDragging === true) return;
    const hash = formatFragment(this.report, { ...this.state, edits: this.editor?.session.edits ?? {} });
    this.root.dataset.place = hash;
    if (this.ownsUrl) history.replaceState(null, "", `#${hash}`);
  }

  /**
   * Prevents the header from shrinking, so that the timeline does not jump when the text above it gets
   * shorter.
   */
  private stabilizeHeaderHeight(view: View): void {
    const width = this.header.clientWidth;
    const key = `${width} ${this.state.view} ${view.headline.map((span) => span.text).join("")} ${view.deck}`;
    if (this.headerKey === key) return;
    const sameLayout = this.headerKey.startsWith(`${width} ${this.state.view} `);
    this.headerKey = key;
    if (!sameLayout) this.header.style.minHeight = "";
    this.header.style.minHeight = `${this.header.offsetHeight}px`;
  }

  /** Renders the headline, tabs, toolbar and side panel. */
  private renderText(view: View): void {
    if (this.standalone) document.title = `${view.headline.map((span) => span.text).join("")} · Anachron`;
    const focused =
      this.header.contains(document.activeElement) && document.activeElement?.getAttribute("role") === "tab";
    this.header.replaceChildren(
      ...this.renderBanner(),
      ...this.renderTabs(),
      ...this.renderPendingVariants(),
      htmlEl(
        this.root.id === "page" ? "h1" : "h3",
        { class: "headline", "data-verdict": view.verdict },
        ...renderHeadline(view.headline),
      ),
      ...(view.deck === "" ? [] : [htmlEl("p", { class: "deck" }, view.deck)]),
      ...(view.omitted === "" ? [] : [htmlEl("p", { class: "omitted small", role: "note" }, view.omitted)]),
      ...this.renderWalkthroughButton(view),
    );
    this.stabilizeHeaderHeight(view);
    if (focused) this.header.querySelector<HTMLElement>('[aria-selected="true"]')?.focus();
    const subtitle = document.getElementById("story");
    if (subtitle !== null)
      subtitle.textContent = [this.report.title, this.report.views.length > 1 ? view.title : ""]
        .filter(Boolean)
        .join(" · ");
    this.toolbar.replaceChildren(...(this.editor?.renderToolbar() ?? []));
    // A standalone report shows its counterexample immediately. The user is asked for a prediction only on a page
    // with several runs, such as a chapter.
    const question = this.standalone ? [] : (this.editor?.renderQuiz() ?? []);
    const explanation = renderExplanation(view);
    explanation.classList.toggle("spoiler", question.length > 0 && this.editor?.isQuizOpen === true);
    this.aside.replaceChildren(
      ...question,
      explanation,
      ...(explanation.classList.contains("spoiler") ? [] : renderContext(view)),
      ...(this.editor?.renderPanel() ?? []),
      renderOperationTable(view),
      ...(this.isForDebugging ? [this.sideState] : []),
    );
    this.editor?.updateParameterPanel();
  }

  private renderWalkthroughButton({ stage: walkthrough }: View): HTMLElement[] {
    if (walkthrough === undefined || walkthrough === null) return [];
    return [
      htmlEl(
        "button",
        { type: "button", class: "box open-walkthrough", "data-do": "open-walkthrough" },
        `▸ Walkthrough (${walkthrough.moments.length} steps)`,
      ),
    ];
  }

  /**
   * Returns the time range for switching to another variant. It keeps the current range for comparison and,
   * unless the user has zoomed in, extends it to cover that variant's initial range.
   */
  private rangeForVariant(next: View): { from: number; to: number } {
    const { viewport } = this.state;
    const [first, last] = this.view.window;
    const [from, to] = next.window;
    if (viewport.from >= next.end) return { from, to };
    const zoomedIn = viewport.from > first || viewport.to < last;
    return zoomedIn ? viewport : { from: Math.min(viewport.from, from), to: Math.max(viewport.to, to) };
  }

  private renderTabs(): HTMLElement[] {
    const { views } = this.report;
    if (views.length < 2) return [];
    const tabs = views.map((original, index) => {
      const view = this.editor?.session.view(index) ?? original;
      const selected = index === this.state.view;
      const icon = verdictIcon(view);
      return htmlEl(
        "button",
        {
          type: "button",
          role: "tab",
          "aria-selected": String(selected),
          tabindex: selected ? 0 : -1,
          "data-view": index,
          title: view.title,
        },
        icon,
        view.name,
        ...(view === original ? [] : [htmlEl("span", { class: "dim small" }, "edited")]),
      );
    });
    return [htmlEl("div", { class: "tabs", role: "tablist", "aria-label": "Variants" }, ...tabs)];
  }

  /**
   * Schedules a redraw. Unless a drag is in progress, defers it while the pointer is down, because replacing
   * the pressed element would lose the click.
   */
  private redrawUnlessPressed(): void {
    if (this.pointerDown && this.editor?.isDragging !== true) this.redrawDeferred = true;
    else this.scheduleRedraw();
  }

  /** Schedules a redraw for the next frame. Several calls in one frame cause a single redraw. */
  private scheduleRedraw(): void {
    if (this.abortController.signal.aborted) return;
    cancelAnimationFrame(this.pendingFrame);
    this.pendingFrame = requestAnimationFrame(() => this.render());
  }

  render(): void {
    const { view, state } = this;
    const width = Math.floor(this.figure.clientWidth) || 976;
    const focusSelector = this.focusedElementSelector();
    const options = this.editor?.timelineOptions() ?? {
      oldValues: new Map(),
      requiredFaults: new Map(),
      editable: false,
    };
    this.timeline = renderTimeline(view, state.viewport, width, options);
    this.faultList = renderFaultList(view, this.timeline, options.requiredFaults, options.editable);
    this.editor?.drawOverlays(this.timeline);
    this.figure.querySelector("svg")?.remove();
    this.figure.prepend(this.timeline.svg);
    if (this.renderedView !== view || this.editor !== undefined) this.renderText(view);
    this.renderedView = view;
    if (focusSelector !== undefined) this.figure.querySelector<SVGElement>(focusSelector)?.focus();
    this.highlightValuePath();
    this.updateOverview(width);
    this.updateControls();
    const cursor = state.viewport.cursor;
    const parts = [
      view.legend === "" ? undefined : htmlEl("p", { class: "dim small" }, view.legend),
      renderCause(view),
      renderFinalState(view),
      cursor === null || this.isForDebugging ? undefined : renderStateTable(view, cursor),
    ].filter((part) => part !== undefined);
    if (this.isForDebugging)
      this.sideState.replaceChildren(
        renderStateList(view, cursor ?? focusTime(view) ?? view.window[1]) ?? "",
      );
    this.hostCharts?.update(state.viewport, width);
    const command = this.editor?.commandLine() ?? view.command;
    const footer = [
      command === ""
        ? undefined
        : htmlEl("p", { class: "dim small" }, "Command line: ", htmlEl("code", {}, command)),
    ];
    const focusedTime = this.below.contains(document.activeElement)
      ? document.activeElement?.getAttribute("data-time")
      : null;
    this.below.replaceChildren(...parts, ...footer.filter((part) => part !== undefined));
    if (focusedTime !== null && focusedTime !== undefined)
      this.below.querySelector<HTMLElement>(`[data-time="${CSS.escape(focusedTime)}"]`)?.focus();
    this.eventLog.update(view, cursor);
    this.updateUrl();
  }

  /** Returns a selector for the focused timeline element, so that focus can be restored after a redraw. */
  private focusedElementSelector(): string | undefined {
    const focused = document.activeElement;
    if (focused?.matches(":focus-visible") !== true || !this.figure.contains(focused)) return undefined;
    const name = ["op", "fault", "end", "point", "server", "back"].find((attribute) =>
      focused.hasAttribute(`data-${attribute}`),
    );
    return name === undefined
      ? undefined
      : `[data-${name}="${CSS.escape(focused.getAttribute(`data-${name}`) ?? "")}"]`;
  }

  private updateOverview(width: number): void {
    const { view, state } = this;
    const { overview } = view;
    if (overview === undefined) {
      this.overview.replaceChildren();
      return;
    }
    const jump = (time: number): void => {
      [state.viewport.from, state.viewport.to] = rangeNear(view, overview, time);
      this.scheduleRedraw();
    };
    const focused = document.activeElement?.getAttribute("data-jump");
    this.overview.replaceChildren(...renderOverview(view, overview, state.viewport, width, jump));
    if (typeof focused === "string")
      this.overview.querySelector<HTMLElement>(`[data-jump="${focused}"]`)?.focus();
  }

  private updateControls(): void {
    const { view, state } = this;
    const button = (name: string, label: string, action: string, disabled = false): HTMLButtonElement => {
      const element = htmlEl(
        "button",
        { type: "button", "data-do": action, "aria-label": label, title: label },
        name,
      );
      element.disabled = disabled;
      return element;
    };
    const zoomed = state.viewport.from !== view.window[0] || state.viewport.to !== view.window[1];
    const focused = document.activeElement?.getAttribute("data-do");
    const step = state.viewport.cursor === null ? undefined : this.stepAt(state.viewport.cursor);
    const items: HTMLElement[] = [
      htmlEl(
        "span",
        { class: "step" },
        button("◂", "Previous step (←)", "back"),
        "step",
        button("▸", "Next step (→)", "next"),
      ),
      ...(step === undefined ? [] : [htmlEl("b", { class: "told" }, ...renderCaption(step.say))]),
      htmlEl(
        "span",
        { class: "step" },
        button("−", "Zoom out (-)", "out"),
        "zoom",
        button("+", "Zoom in (+)", "in"),
      ),
      button(
        "entire run",
        "Show the entire run (0)",
        "zoom-all",
        state.viewport.from <= 0 && state.viewport.to >= view.end,
      ),
    ];
    if (zoomed) items.push(button("reset zoom", "Reset zoom to the initial view (p)", "zoom-reset"));
    const count = view.messages.from.length;
    if (count > 0) {
      const label = state.viewport.showAllMessages
        ? "Show only relevant messages"
        : `Show all ${count.toLocaleString("en")} messages${view.traced === undefined ? "" : " in the report"}`;
      items.push(htmlEl("span", { class: "push" }, button(label, `${label} (m)`, "messages")));
    }
    this.controls.replaceChildren(
      ...this.faultList,
      ...(this.editor === undefined ? [] : [...this.editor.renderEdits(), this.editor.renderTip()]),
      ...items,
    );
    if (focused !== null && focused !== undefined)
      this.controls.querySelector<HTMLElement>(`[data-do="${focused}"]`)?.focus();
  }

  /** Highlights the path of the selected operation's value, from the response back to its write. */
  private highlightValuePath(): void {
    const { operation } = this.state.viewport;
    const svg = this.timeline?.svg;
    if (svg === undefined) return;
    svg.classList.toggle("following", operation !== null);
    if (operation === null) return;
    const path = traceValue(this.view, operation);
    for (const index of path.operations) svg.querySelector(`[data-op="${index}"]`)?.classList.add("lit");
    for (const index of path.messages) svg.querySelector(`[data-message="${index}"]`)?.classList.add("lit");
  }

  private toggleOperation(operation: number | null): void {
    this.state.viewport.operation = this.state.viewport.operation === operation ? null : operation;
    if (operation !== null) {
      const [call, end] = [
        at(this.view.operations.call, operation),
        this.view.operations.end[operation] ?? null,
      ];
      this.state.viewport.cursor = end ?? call;
      if (call < this.state.viewport.from || call > this.state.viewport.to)
        this.panTo(call - (this.state.viewport.to - this.state.viewport.from) / 2);
    }
    this.scheduleRedraw();
  }

  private panTo(from: number): void {
    const { viewport } = this.state;
    const width = viewport.to - viewport.from;
    const start = Math.min(Math.max(from, 0), Math.max(this.view.end - width, 0));
    [viewport.from, viewport.to] = [start, start + width];
  }

  /** Returns the last walkthrough step that ends at or before `time`. */
  private stepAt(time: number): WalkthroughStep | undefined {
    return this.view.stage?.moments.findLast(({ to }) => to <= time);
  }

  /**
   * Moves the cursor to the adjacent walkthrough step, or to the adjacent event if `byEvent` is set or there
   * is no walkthrough.
   */
  private stepCursor(direction: number, byEvent = false): void {
    const { viewport } = this.state;
    const stepTimes = byEvent ? undefined : this.view.stage?.moments.map(({ to }) => to);
    const times = stepTimes ?? this.eventTimes();
    const now = viewport.cursor ?? this.view.failure?.at ?? viewport.from;
    const next =
      direction > 0 ? times.findIndex((time) => time > now) : times.findLastIndex((time) => time < now);
    const index =
      next < 0
        ? direction > 0
          ? times.length - 1
          : 0
        : next + (direction > 0 ? direction - 1 : direction + 1);
    const cursor = times[Math.min(Math.max(index, 0), times.length - 1)];
    if (cursor === undefined) return;
    viewport.cursor = cursor;
    if (cursor < viewport.from || cursor > viewport.to)
      this.panTo(cursor - (viewport.to - viewport.from) / 2);
    this.announce(cursor);
    this.scheduleRedraw();
  }

  private announce(cursor: number): void {
    const step = this.stepAt(cursor);
    const events = logEntries(this.view)
      .filter((event) => event.at === cursor)
      .slice(0, 3);
    this.liveRegion.textContent =
      step?.to === cursor
        ? step.say.map(({ text }) => text).join("")
        : events.map((event) => event.text).join(". ");
  }

  /**
   * The return time of the anomalous operation, if it is visible. It anchors zooming if there is no cursor.
   */
  private get anomalyTime(): number | undefined {
    const { numbered, tones, operations, failure } = this.view;
    const anomalous = numbered.findLast((_, index) => tones[index] === "got");
    const end = anomalous === undefined ? failure?.at : (operations.end[anomalous] ?? undefined);
    return end !== undefined && end >= this.state.viewport.from && end <= this.state.viewport.to
      ? end
      : undefined;
  }

  /** Zooms around a time. A factor below 1 zooms in. */
  private zoom(factor: number, around?: number): void {
    const { viewport } = this.state;
    const anchorTime = around ?? viewport.cursor ?? this.anomalyTime ?? (viewport.from + viewport.to) / 2;
    const minWidth = this.view.unit === "ns" ? 1000 : 2;
    const width = Math.min(
      Math.max((viewport.to - viewport.from) * factor, minWidth),
      Math.max(this.view.end, minWidth),
    );
    const fraction = (anchorTime - viewport.from) / (viewport.to - viewport.from);
    const from = Math.min(Math.max(anchorTime - fraction * width, 0), Math.max(this.view.end - width, 0));
    [viewport.from, viewport.to] = [from, from + width];
    this.scheduleRedraw();
  }

  private runAction(action: string): void {
    const { viewport } = this.state;
    if (action === "back") this.stepCursor(-1);
    else if (action === "next") this.stepCursor(1);
    else if (action === "in") this.zoom(0.5);
    else if (action === "out") this.zoom(2);
    else if (action === "open-walkthrough") this.openWalkthrough(0);
    else if (action === "close-derived") this.derived?.goBack();
    else {
      if (action === "messages") viewport.showAllMessages = !viewport.showAllMessages;
      if (action === "zoom-all") [viewport.from, viewport.to] = [0, this.view.end];
      if (action === "zoom-reset") [viewport.from, viewport.to] = this.view.window;
      this.scheduleRedraw();
    }
  }

  private handleKey(event: KeyboardEvent): void {
    if (this.walkthrough !== undefined) {
      this.walkthrough.player.handleKey(event);
      return;
    }
    if (event.target instanceof HTMLSelectElement && this.eventLog.element.contains(event.target)) return;
    if (!(event.target instanceof HTMLInputElement) && this.editor?.handleKey(event) === true) {
      event.preventDefault();
      return;
    }
    if (event.ctrlKey || event.metaKey || event.altKey || event.target instanceof HTMLInputElement) return;
    const isTab = event.target instanceof HTMLElement && event.target.role === "tab";
    const arrow = event.key === "ArrowLeft" ? -1 : event.key === "ArrowRight" ? 1 : 0;
    const actions: Record<string, string> = {
      "+": "in",
      "=": "in",
      "-": "out",
      "0": "zoom-all",
      p: "zoom-reset",
      m: "messages",
    };
    if (arrow !== 0 && isTab) {
      this.openTab((this.state.view + arrow + this.report.views.length) % this.report.views.length);
    } else if (arrow !== 0) {
      this.stepCursor(arrow, event.shiftKey);
    } else if (event.key === "[" || event.key === "]") {
      const next = this.state.view + (event.key === "]" ? 1 : -1);
      if (next >= 0 && next < this.report.views.length) this.openTab(next);
    } else if (event.key === "Escape") {
      [this.state.viewport.operation, this.state.viewport.cursor] = [null, null];
      this.scheduleRedraw();
    } else if (/^[1-9]$/.test(event.key)) {
      const operation = this.view.numbered[Number(event.key) - 1];
      if (operation !== undefined) this.toggleOperation(operation);
    } else if (event.key === "Enter" && event.target instanceof SVGElement) {
      this.activate(event.target);
    } else {
      const action = actions[event.key];
      if (action === undefined) return;
      this.runAction(action);
    }
    event.preventDefault();
  }

  private openTab(view: number): void {
    this.openView(view);
    this.header.querySelector<HTMLElement>('[aria-selected="true"]')?.focus();
  }

  /** Handles a click or Enter on an element. Returns whether it was handled. */
  private activate(target: Element, event?: MouseEvent): boolean {
    if (this.editor?.activate(target, event) === true) return true;
    const element = target.closest("[data-op],[data-do],[data-view],[data-time]");
    if (element === null) return false;
    const getData = (name: string): string | null => element.getAttribute(`data-${name}`);
    const [operation, action, view, time] = [getData("op"), getData("do"), getData("view"), getData("time")];
    if (operation !== null) this.toggleOperation(Number(operation));
    else if (action !== null) this.runAction(action);
    else if (view !== null) this.openTab(Number(view));
    else if (time !== null) {
      this.state.viewport.cursor = Number(time);
      if (Number(time) < this.state.viewport.from || Number(time) > this.state.viewport.to)
        this.panTo(Number(time) - (this.state.viewport.to - this.state.viewport.from) / 2);
      this.scheduleRedraw();
    }
    return true;
  }

  private addListeners(): void {
    const { signal } = this.abortController;
    this.root.addEventListener("pointerdown", () => (this.pointerDown = true), { signal, capture: true });
    for (const type of ["pointerup", "pointercancel"] as const) {
      const release = (): void => {
        this.pointerDown = false;
        // Let the click event fire first.
        if (this.redrawDeferred) setTimeout(() => this.scheduleRedraw());
        this.redrawDeferred = false;
      };
      window.addEventListener(type, release, { signal });
    }
    (this.standalone ? document : this.root).addEventListener(
      "keydown",
      (event) => event instanceof KeyboardEvent && this.handleKey(event),
      { signal },
    );
    this.root.addEventListener(
      "click",
      (event) => event.target instanceof Element && this.activate(event.target, event),
      { signal },
    );
    if (this.root.id === "page")
      this.toolbar.addEventListener("click", (event) => {
        if (event.target instanceof Element) this.activate(event.target, event);
      });
    this.enableScrubbing();
    this.figure.addEventListener(
      "wheel",
      (event) => {
        if (!event.ctrlKey && Math.abs(event.deltaX) <= Math.abs(event.deltaY)) return;
        event.preventDefault();
        const { viewport } = this.state;
        if (event.ctrlKey) this.zoom(Math.exp(event.deltaY / 200), this.timeAt(event));
        else
          this.panTo(
            viewport.from + (event.deltaX / this.figure.clientWidth) * (viewport.to - viewport.from),
          );
        this.scheduleRedraw();
      },
      { passive: false },
    );
    const onHashChange = (): void => {
      if (!this.ownsUrl) return;
      const state = parseFragment(this.report, location.hash);
      this.openView(state.view, state);
      void this.editor?.session.setEdits(state.view, state.edits);
      this.runLinkedVariant();
    };
    window.addEventListener("hashchange", onHashChange, { signal });
    let width = this.figure.clientWidth;
    const observer = new ResizeObserver(() => {
      if (this.figure.clientWidth === width) return;
      width = this.figure.clientWidth;
      this.scheduleRedraw();
    });
    observer.observe(this.figure);
    signal.addEventListener("abort", () => observer.disconnect());
    void document.fonts.ready.then(() => {
      clearWidthCache();
      this.scheduleRedraw();
    });
  }

  private timeAt(event: MouseEvent): number | undefined {
    if (this.timeline === undefined) return undefined;
    const box = this.timeline.svg.getBoundingClientRect();
    return this.timeline.axis.time(
      this.timeline.vertical ? event.clientY - box.top : event.clientX - box.left,
    );
  }

  /** Lets the user set the cursor by pressing or dragging on the timeline's background. */
  private enableScrubbing(): void {
    let scrubbing = false;
    const move = (event: PointerEvent): void => {
      const time = this.timeAt(event);
      if (time === undefined) return;
      this.state.viewport.cursor = time;
      this.scheduleRedraw();
    };
    this.figure.addEventListener("pointerdown", (event) => {
      if (
        event.button !== 0 ||
        !(event.target instanceof Element) ||
        event.target.closest("[data-op]") !== null ||
        this.editor?.claimPointer(event.target) === true
      )
        return;
      // On a vertical timeline, dragging with a finger scrolls the page instead.
      if (event.pointerType === "touch" && this.timeline?.vertical === true) {
        move(event);
        return;
      }
      scrubbing = true;
      this.figure.setPointerCapture(event.pointerId);
      move(event);
    });
    this.figure.addEventListener("pointermove", (event) => {
      if (scrubbing) move(event);
    });
    for (const type of ["pointerup", "pointercancel"] as const)
      this.figure.addEventListener(type, () => (scrubbing = false));
  }
}
