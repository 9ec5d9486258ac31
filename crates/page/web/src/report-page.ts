// The interactive view of one report: its layout, input handling and URL state.

import { at, plainText, type DerivedRun, type PendingVariant, type Report, type View } from "./data";
import { WasmError, type WasmClient } from "./wasm-client";
import { describeMissingFaults, renderFaultList } from "./timeline/faults";
import { parseFragment, formatFragment, type ViewState } from "./link";
import { HostCharts } from "./hosts";
import { EventLog, focusTime, isForDebugging } from "./log/event-log";
import { renderFinalState, renderStateList, renderStateTable } from "./node-state";
import { rangeNear, renderOverview } from "./overview";
import { traceValue } from "./timeline/value-path";
import { renderCause, renderHeadline, renderExplanation, renderOperationTable } from "./panel";
import { renderTimeline } from "./timeline/renderer";
import { READ_ONLY, type Timeline } from "./timeline/types";
import { Editor } from "./editor/editor";
import { renderContext } from "./context";
import { clearWidthCache, htmlEl, present } from "./dom";
import { actionButton, smallPrint } from "./elements";
import { renderControls } from "./report/controls";
import { enableScrubbing, enableWheel } from "./report/gestures";
import { renderBanner, renderPendingVariants, renderPlayerButtons, renderTabs } from "./report/header";
import { KeyList } from "./report/keys";
import { renderOrder, renderSelection } from "./report/order";
import { renderRemarks, ResultText } from "./report/result";
import { saveFigure } from "./report/save-figure";
import { isSmallRun } from "./timeline/rows";
import { Navigation } from "./report/navigation";
import { Players } from "./report/players";
import { shareUrl } from "./site/share";
import { currentUrl, replaceUrl } from "./url";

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
  /** The pending variants that are being run. */
  private readonly running = new Set<PendingVariant>();
  /** The page that has replaced this one, and closes with it. */
  private successor: ReportPage | undefined;
  /** The frame of the scheduled redraw, or 0 if there is none. */
  private pendingFrame = 0;
  private pointerDown = false;
  /** Whether a redraw is waiting for the pointer to be released. */
  private redrawDeferred = false;
  private readonly editor: Editor | undefined;
  /** The view that the headline, tabs and explanation currently describe. */
  private renderedView: View | undefined;
  /** Identifies the width, variant and text for which the header's height was last measured. */
  private headerKey = "";
  private readonly players: Players;
  private readonly navigation = new Navigation({
    view: () => this.view,
    viewport: () => this.state.viewport,
    redraw: () => this.scheduleRedraw(),
  });

  private readonly header = htmlEl("div", { class: "head" });
  private readonly overview = htmlEl("div", { class: "overview" });
  private readonly figure = htmlEl("div", { class: "timeline" });
  private readonly controls = htmlEl("div", { class: "controls" });
  private readonly aside = htmlEl("aside");
  private readonly below = htmlEl("div", { class: "below" });
  private readonly keyList = new KeyList(() => this.scheduleRedraw());
  private readonly order = htmlEl("div", { class: "legal-order" });
  private readonly resultText: ResultText;
  private readonly eventLog: EventLog;
  private readonly hostCharts: HostCharts | undefined;
  /** Whether the nodes' state is shown beside the timeline instead of below it. */
  private readonly isForDebugging: boolean;
  private readonly sideState = htmlEl("div", { class: "side-state" });
  private readonly toolbar = htmlEl("nav", { class: "tools", "aria-label": "Editor" });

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
    // Beside a violation and its cause, or a run's remarks, the terminal's text would repeat the page.
    const hasRemarks = initial.seed !== null && renderRemarks(initial).length > 0;
    this.resultText = new ResultText(root.id === "page" && initial.cited === undefined && !hasRemarks);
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
        openDerivedRun:
          derived === undefined && report.isExample !== true
            ? (run: DerivedRun) => this.openDerivedRun(run)
            : undefined,
      };
      this.editor = new Editor(host, report, wasm, report.source);
      if (root.id === "page") document.querySelector("header")?.append(this.toolbar);
    }
    // A figure in a chapter links to its scenario's page.
    const isShared = derived === undefined && root.parentElement?.dataset.story !== undefined;
    this.players = new Players({
      report,
      wasm,
      editor: this.editor,
      state: () => this.state,
      view: () => this.view,
      openView: (index) => this.openView(index),
      updateUrl: () => this.updateUrl(),
      url: this.ownsUrl ? currentUrl : isShared ? () => shareUrl(root, "stories") : undefined,
    });
    // While debugging, the events share a column with the timeline, so that the nodes' state stays beside them.
    const details = present(
      this.below,
      this.editor?.parameterPanel,
      this.eventLog.element,
      this.hostCharts?.element,
      this.resultText.element,
    );
    const [inside, after] = this.isForDebugging ? [details, []] : [[], details];
    root.replaceChildren(
      ...(root.id === "page" ? [] : [this.toolbar]),
      this.header,
      htmlEl(
        "div",
        { class: "cols" },
        htmlEl("figure", {}, this.overview, this.keyList.element, this.figure, this.controls, ...inside),
        this.aside,
      ),
      ...after,
      this.navigation.liveRegion,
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
      this.redrawUnlessPressed();
    }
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
        this.successor = new ReportPage(report, root, wasm, standalone, derived);
      },
    });
    this.successor = page;
  }

  close(): void {
    this.successor?.close();
    this.cancelRedraw();
    this.players.close();
    this.abortController.abort();
    this.toolbar.remove();
  }

  private get view(): View {
    return this.editor?.session.view(this.state.view) ?? at(this.report.views, this.state.view);
  }

  private openView(view: number, state?: ViewState): void {
    const next = this.editor?.session.view(view) ?? at(this.report.views, view);
    this.state = state ?? {
      ...this.state,
      view,
      viewport: {
        ...this.state.viewport,
        ...this.navigation.rangeForVariant(next),
        operation: null,
        key: undefined,
      },
    };
    this.renderedView = undefined;
    this.editor?.onVariantChange();
    this.players.restore();
    this.redrawUnlessPressed();
  }

  /** Writes the current state to the URL fragment, and to `data-place` for the site's share buttons. */
  private updateUrl(): void {
    if (this.editor?.isDragging === true) return;
    const hash = formatFragment(this.report, { ...this.state, edits: this.editor?.session.edits ?? {} });
    this.root.dataset.place = hash;
    if (this.ownsUrl) replaceUrl(`#${hash}`);
  }

  /**
   * Prevents the header from shrinking, so that the timeline does not jump when the text above it gets
   * shorter.
   */
  private stabilizeHeaderHeight(view: View): void {
    const width = this.header.clientWidth;
    const key = `${width} ${this.state.view} ${plainText(view.headline)} ${view.deck}`;
    if (this.headerKey === key) return;
    const sameLayout = this.headerKey.startsWith(`${width} ${this.state.view} `);
    this.headerKey = key;
    if (!sameLayout) this.header.style.minHeight = "";
    this.header.style.minHeight = `${this.header.offsetHeight}px`;
  }

  /** Names the scenario and, for a simulated run, its variant and seed. */
  private describeRun(view: View): string {
    // An example has its own seed, which would seem to contradict that of its cell.
    if (this.report.isExample === true) return this.report.title;
    const edited = this.editor?.session.edits.seed;
    const seed = typeof edited === "string" || typeof edited === "number" ? edited : view.seed;
    const variant = seed !== null || this.report.views.length > 1 ? view.title : "";
    const parts = new Set([this.report.title, variant, seed === null ? "" : `seed ${seed}`]);
    return [...parts].filter(Boolean).join(" · ");
  }

  /** Renders the headline, tabs, toolbar and side panel. */
  private renderText(view: View): void {
    if (this.standalone) document.title = `${plainText(view.headline)} · Anachron`;
    const focused =
      this.header.contains(document.activeElement) && document.activeElement?.getAttribute("role") === "tab";
    const verdictLine = { class: "verdict-line", "data-run": view.seed === null ? "" : view.name };
    const header = present(
      ...renderBanner(this.derived?.run, this.state.warning),
      ...renderTabs(this.report, this.state.view, (index) => this.editor?.session.view(index)),
      ...renderPendingVariants(
        this.report.pending ?? [],
        this.running,
        (variant) => void this.runPending(variant),
      ),
      // The line stays if it is empty, so that an edit which changes the verdict does not move the timeline.
      this.standalone && htmlEl("p", verdictLine, view.status ?? ""),
      htmlEl(
        this.root.id === "page" ? "h1" : "h3",
        { class: "headline", "data-verdict": view.verdict },
        ...renderHeadline(view.headline),
      ),
      view.deck !== "" && htmlEl("p", { class: "deck" }, view.deck),
      view.omitted !== "" && htmlEl("p", { class: "omitted small", role: "note" }, view.omitted),
      ...renderRemarks(view),
      ...renderPlayerButtons(view, this.players.isPlayable),
    );
    this.header.replaceChildren(...header);
    this.stabilizeHeaderHeight(view);
    if (focused) this.header.querySelector<HTMLElement>('[aria-selected="true"]')?.focus();
    const subtitle = document.getElementById("story");
    if (subtitle !== null) subtitle.textContent = this.describeRun(view);
    this.toolbar.replaceChildren(...(this.editor?.renderToolbar() ?? []));
    // A standalone report shows its counterexample immediately. The user is asked for a prediction only on a page
    // with several runs, such as a chapter.
    const question = this.standalone ? [] : (this.editor?.renderQuiz() ?? []);
    const explanation = renderExplanation(view);
    explanation.classList.toggle("spoiler", question.length > 0 && this.editor?.isQuizOpen === true);
    this.aside.replaceChildren(
      ...question,
      explanation,
      ...(explanation.classList.contains("spoiler") ? [] : [this.order, ...renderContext(view)]),
      ...(this.editor?.renderPanel() ?? []),
      renderOperationTable(view),
      ...(this.isForDebugging ? [this.sideState] : []),
    );
    this.editor?.updateParameterPanel();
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
    this.cancelRedraw();
    this.pendingFrame = requestAnimationFrame(() => {
      this.pendingFrame = 0;
      this.render();
    });
  }

  private cancelRedraw(): void {
    cancelAnimationFrame(this.pendingFrame);
    this.pendingFrame = 0;
  }

  render(): void {
    const { view, state } = this;
    const width = Math.floor(this.figure.clientWidth) || 976;
    // Rendering replaces the focused element. On the timeline, only focus from the keyboard is restored.
    const isKeyboardFocus = document.activeElement?.matches(":focus-visible") === true;
    const focusSelector = focusedSelector([this.figure], ["op", "fault", "end", "point", "server", "back"]);
    const panels = [this.overview, this.keyList.element, this.order, this.controls];
    const focusedButton = focusedSelector(panels, ["do", "jump", "key", "select"]);
    const options = this.editor?.timelineOptions() ?? READ_ONLY;
    this.timeline = renderTimeline(view, state.viewport, width, options);
    this.faultList = renderFaultList(view, this.timeline, options.requiredFaults, options.editable);
    const missing = describeMissingFaults(this.timeline);
    if (missing !== "") this.faultList.push(htmlEl("p", { class: "missing-faults" }, missing));
    this.editor?.drawOverlays(this.timeline);
    this.figure.querySelector("svg")?.remove();
    this.figure.prepend(this.timeline.svg);
    if (this.renderedView !== view || this.editor !== undefined) this.renderText(view);
    this.renderedView = view;
    if (isKeyboardFocus && focusSelector !== undefined)
      this.figure.querySelector<SVGElement>(focusSelector)?.focus();
    this.keyList.update(view, state.viewport.key);
    // A chapter's figure has its own text.
    const showsOrder = this.root.closest(".chapter") === null || state.viewport.operation !== null;
    this.order.replaceChildren(...(showsOrder ? renderOrder(view, state.viewport) : []));
    this.resultText.update(view);
    this.highlightValuePath();
    this.updateOverview(width);
    this.updateControls();
    if (focusedButton !== undefined)
      this.root.querySelector<HTMLElement>(focusedButton)?.focus({ preventScroll: true });
    const cursor = state.viewport.cursor;
    const command = this.editor?.commandLine() ?? view.command;
    const parts = present(
      view.legend !== "" && smallPrint(view.legend),
      renderCause(view),
      renderFinalState(view),
      cursor !== null && !this.isForDebugging && renderStateTable(view, cursor),
      command !== "" && smallPrint("Command line: ", htmlEl("code", {}, command)),
      this.report.isExample === true && actionButton("Save scenario", "save"),
    );
    if (this.isForDebugging)
      this.sideState.replaceChildren(
        renderStateList(view, cursor ?? focusTime(view) ?? view.window[1]) ?? "",
      );
    this.hostCharts?.update(state.viewport, width);
    const focusedTime = focusedSelector([this.below], ["time"]);
    this.below.replaceChildren(...parts);
    if (focusedTime !== undefined) this.below.querySelector<HTMLElement>(focusedTime)?.focus();
    this.eventLog.update(view, cursor);
    this.updateUrl();
  }

  private updateOverview(width: number): void {
    const { view } = this;
    const { viewport } = this.state;
    const jump = (time: number): void => {
      [viewport.from, viewport.to] = rangeNear(view, viewport, time);
      this.scheduleRedraw();
    };
    this.overview.replaceChildren(...(isSmallRun(view) ? [] : renderOverview(view, viewport, width, jump)));
  }

  private updateControls(): void {
    const { viewport } = this.state;
    const step = viewport.cursor === null ? undefined : this.navigation.stepAt(viewport.cursor);
    this.controls.replaceChildren(
      ...renderSelection(this.view, viewport),
      ...this.faultList,
      ...(this.editor === undefined ? [] : [...this.editor.renderEdits(), this.editor.renderTip()]),
      ...renderControls(this.view, viewport, step),
    );
  }

  /** Highlights the path of the selected operation's value, from the response back to its write. */
  private highlightValuePath(): void {
    const { operation } = this.state.viewport;
    const svg = this.timeline?.svg;
    if (svg === undefined || operation === null) return;
    const path = traceValue(this.view, operation);
    svg.classList.toggle("following", path.messages.length > 0);
    for (const index of path.operations) svg.querySelector(`[data-op="${index}"]`)?.classList.add("lit");
    for (const index of path.messages) svg.querySelector(`[data-message="${index}"]`)?.classList.add("lit");
  }

  /** Returns the verdict and everything that qualifies it or the timeline, for a saved figure. */
  private figureNotes(): string[] {
    const { view } = this;
    const { key } = this.state.viewport;
    const filter = key === undefined ? "" : `Filtered to key ${at(view.keys, key) || "(no key)"}.`;
    const faults = this.timeline === undefined ? "" : describeMissingFaults(this.timeline);
    return [view.status ?? "", filter, faults, view.omitted, ...(view.remarks ?? [])].filter(Boolean);
  }

  private runAction(action: string): void {
    const { viewport } = this.state;
    if (action === "back") this.navigation.stepCursor(-1);
    else if (action === "next") this.navigation.stepCursor(1);
    else if (action === "in") this.navigation.zoom(0.5);
    else if (action === "out") this.navigation.zoom(2);
    else if (action === "next-anomaly") this.navigation.stepAnomaly(1);
    else if (action === "previous-anomaly") this.navigation.stepAnomaly(-1);
    else if (this.timeline !== undefined && (action === "save-svg" || action === "save-png"))
      void saveFigure(
        action.replace("save-", "timeline."),
        this.timeline.summary,
        [this.timeline.svg],
        this.figureNotes(),
      );
    else if (action === "open-walkthrough") this.players.openWalkthrough(0);
    else if (action === "open-playground") this.players.openPlayground(viewport.cursor ?? 0);
    else if (action === "close-derived") this.derived?.goBack();
    else {
      if (action === "messages") viewport.showAllMessages = !viewport.showAllMessages;
      if (action === "faults") viewport.showAllFaults = viewport.showAllFaults !== true;
      if (action === "zoom-all") [viewport.from, viewport.to] = [0, this.view.end];
      if (action === "zoom-reset") [viewport.from, viewport.to] = this.view.window;
      this.scheduleRedraw();
    }
  }

  private handleKey(event: KeyboardEvent): void {
    if (this.players.handleKey(event)) return;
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
      n: "next-anomaly",
      N: "previous-anomaly",
    };
    if (arrow !== 0 && isTab) {
      this.openTab((this.state.view + arrow + this.report.views.length) % this.report.views.length);
    } else if (arrow !== 0) {
      this.navigation.stepCursor(arrow, event.shiftKey);
    } else if (event.key === "[" || event.key === "]") {
      const next = this.state.view + (event.key === "]" ? 1 : -1);
      if (next >= 0 && next < this.report.views.length) this.openTab(next);
    } else if (event.key === "Escape") {
      [this.state.viewport.operation, this.state.viewport.cursor] = [null, null];
      this.scheduleRedraw();
    } else if (/^[1-9]$/.test(event.key)) {
      const operation = this.view.numbered[Number(event.key) - 1];
      if (operation !== undefined) this.navigation.toggleOperation(operation);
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
    const element = target.closest<SVGElement | HTMLElement>(
      "[data-op],[data-do],[data-view],[data-time],[data-select],.keys [data-key]",
    );
    if (element === null) return false;
    const { op, select, key, do: action, view, time } = element.dataset;
    const operation = op ?? select;
    if (operation !== undefined) this.navigation.toggleOperation(Number(operation));
    else if (key !== undefined) this.navigation.toggleKey(Number(key));
    else if (action !== undefined) this.runAction(action);
    else if (view !== undefined) this.openTab(Number(view));
    else if (time !== undefined) {
      this.state.viewport.cursor = Number(time);
      this.navigation.reveal(Number(time));
      this.scheduleRedraw();
    }
    return true;
  }

  /**
   * Records a press of the primary button. Defers a redraw that is already scheduled, because it would replace the
   * pressed element and lose the click.
   */
  private onPress(event: PointerEvent): void {
    if (event.button !== 0) return;
    this.pointerDown = true;
    if (this.pendingFrame === 0) return;
    this.cancelRedraw();
    this.redrawDeferred = true;
    // The click may copy the URL, which the redraw would have updated.
    this.updateUrl();
  }

  private onRelease(): void {
    this.pointerDown = false;
    // Let the click event fire first.
    if (this.redrawDeferred) setTimeout(() => this.redrawUnlessPressed());
    this.redrawDeferred = false;
  }

  private addListeners(): void {
    const { signal } = this.abortController;
    for (const area of [this.root, this.toolbar])
      area.addEventListener("pointerdown", (event) => this.onPress(event), { signal, capture: true });
    // A context menu can swallow the release of the pointer.
    for (const type of ["pointerup", "pointercancel", "contextmenu"] as const)
      window.addEventListener(type, () => this.onRelease(), { signal });
    (this.standalone ? document : this.root).addEventListener(
      "keydown",
      (event) => event instanceof KeyboardEvent && this.handleKey(event),
      { signal },
    );
    const onClick = (event: MouseEvent): void => {
      if (event.target instanceof Element) this.activate(event.target, event);
    };
    this.root.addEventListener("click", onClick, { signal });
    if (this.root.id === "page") this.toolbar.addEventListener("click", onClick);
    const gestures = {
      figure: this.figure,
      navigation: this.navigation,
      editor: this.editor,
      timeline: () => this.timeline,
      viewport: () => this.state.viewport,
      redraw: () => this.scheduleRedraw(),
    };
    enableScrubbing(gestures);
    enableWheel(gestures);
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
      this.redrawUnlessPressed();
    });
    observer.observe(this.figure);
    signal.addEventListener("abort", () => observer.disconnect());
    void document.fonts.ready.then(() => {
      clearWidthCache();
      this.redrawUnlessPressed();
    });
  }
}

/**
 * If the focus is within one of the containers, returns a selector for the focused element: the first of the
 * named `data-` attributes that it has.
 */
function focusedSelector(containers: Element[], names: string[]): string | undefined {
  const focused = document.activeElement;
  if (focused === null || !containers.some((container) => container.contains(focused))) return undefined;
  const attribute = names.map((name) => `data-${name}`).find((name) => focused.hasAttribute(name));
  return attribute && `[${attribute}="${CSS.escape(focused.getAttribute(attribute) ?? "")}"]`;
}
