// The interactive view of one report: its layout and its input handling. `CurrentView` holds what it shows.

import { at, plainText, type DerivedRun, type PendingVariant, type Report, type View } from "./data";
import type { WasmClient } from "./wasm-client";
import { describeMissingFaults, renderFaultList } from "./timeline/faults";
import { formatFragment, type ViewState } from "./link";
import { HostCharts } from "./hosts";
import { EventLog, focusTime, isForDebugging } from "./log/event-log";
import { renderFinalState, renderStateList, renderStateTable } from "./node-state";
import { rangeNear, renderOverview } from "./overview";
import { traceValue } from "./timeline/value-path";
import { renderCause, renderHeadline, renderExplanation, renderOperationTable } from "./panel";
import { renderTimeline } from "./timeline/renderer";
import { READ_ONLY, type Timeline } from "./timeline/types";
import { Editor } from "./editor/editor";
import { Reruns } from "./editor/reruns";
import { createEditableSource } from "./editor/source";
import { renderContext } from "./context";
import { clearWidthCache, htmlEl, present } from "./dom";
import { smallPrint } from "./elements";
import { Address } from "./report/address";
import { CurrentView } from "./report/current-view";
import { Redraw } from "./report/redraw";
import { revealStage } from "./report/reveal";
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
import { currentUrl } from "./url";

/** A run that replaces the one from which it is derived. */
interface DerivedRunContext {
  run: DerivedRun;
  address: Address;
  /** Shows the original run again. If `isNewEntry` is false, the address already describes it. */
  leave: (isNewEntry: boolean) => void;
}

export class ReportPage {
  private readonly address: Address;
  private readonly current: CurrentView;
  private readonly redraw: () => void;
  /** Removes this page's event listeners when another page replaces it. */
  private readonly abortController = new AbortController();
  private timeline: Timeline | undefined;
  /** The list of faults that accompanies a vertical timeline. */
  private faultList: HTMLElement[] = [];
  /** The page that has replaced this one, and closes with it. */
  private successor: ReportPage | undefined;
  /** Whether a button has been pressed whose effect on the timeline is still to be shown. */
  private mustReveal = false;
  private readonly editor: Editor | undefined;
  /** The view that the headline, tabs and explanation currently describe. */
  private renderedView: View | undefined;
  /** Identifies the width, variant and text for which the header's height was last measured. */
  private headerKey = "";
  private readonly players: Players;
  private readonly navigation = new Navigation({
    view: () => this.view,
    viewport: () => this.state.viewport,
    redraw: () => this.redraw(),
  });

  private readonly header = htmlEl("div", { class: "head" });
  private readonly searchStatus = htmlEl("div");
  private readonly overview = htmlEl("div", { class: "overview" });
  private readonly figure = htmlEl("div", { class: "timeline" });
  private readonly controls = htmlEl("div", { class: "controls" });
  private readonly aside = htmlEl("aside");
  private readonly below = htmlEl("div", { class: "below" });
  private readonly keyList = new KeyList(() => this.redraw());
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
    const { signal } = this.abortController;
    this.address = derived?.address ?? new Address(root, standalone);
    const isDragging = (): boolean => isScrubbing() || this.editor?.isDragging === true;
    this.redraw = new Redraw(() => this.render(), isDragging, [root, this.toolbar], signal).request;
    const { address, redraw } = this;
    const reruns =
      wasm === undefined || report.source === null
        ? undefined
        : new Reruns(report, wasm.channel(), createEditableSource(report.source));
    const onChange = (): void => {
      this.renderedView = undefined;
      this.editor?.follow();
      this.players.follow();
    };
    this.current = new CurrentView({ report, address, reruns, onChange, redraw });

    const initial = this.current.view;
    this.eventLog = new EventLog(initial);
    // Beside a violation and its cause, or a run's remarks, the terminal's text would repeat the page.
    const hasRemarks = initial.seed !== null && renderRemarks(initial).length > 0;
    this.resultText = new ResultText(root.id === "page" && initial.cited === undefined && !hasRemarks);
    this.isForDebugging = standalone && isForDebugging(initial);
    // The report of a cluster has a single view.
    this.hostCharts = initial.hosts === undefined ? undefined : new HostCharts(initial, initial.hosts);
    const host = { figure: this.figure, timeline: () => this.timeline, redraw };
    if (reruns !== undefined) {
      const canSearch = derived === undefined && report.isExample !== true;
      const openDerivedRun = canSearch ? (run: DerivedRun) => this.openDerivedRun(run) : undefined;
      this.editor = new Editor({ ...host, openDerivedRun }, report, this.current, reruns);
      this.toolbar.append(...this.editor.tools);
      if (root.id === "page") document.querySelector("header")?.append(this.toolbar);
    }
    const { editor, current, navigation } = this;
    const gestures = { ...host, navigation, editor, viewport: () => this.state.viewport };
    const isScrubbing = enableScrubbing(gestures);
    enableWheel(gestures);
    // A figure in a chapter links to its scenario's page.
    const isShared = root.parentElement?.dataset.story !== undefined;
    const url = standalone ? currentUrl : isShared ? () => shareUrl(root, "stories") : undefined;
    this.players = new Players({ report, root, wasm, editor, current, url });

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
      ...present(this.searchStatus, editor?.seeds.element),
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
    this.followAddress();
  }

  private followAddress(): void {
    const fragment = this.address.read();
    if (fragment === undefined) this.derived?.leave(false);
    else void this.current.follow(fragment);
  }

  private async openPending(variant: PendingVariant): Promise<void> {
    const view = await this.current.start(variant);
    if (view !== undefined && !this.abortController.signal.aborted) await this.current.change({ view });
  }

  /** Replaces this page with one that shows the result of its search, and has a button to go back. */
  private openDerivedRun(run: DerivedRun): void {
    const { report, root, wasm, standalone, address, state } = this;
    if (state.search === undefined) return;
    this.current.save();
    this.close();

    const replaceSuccessor = (create: () => ReportPage): void => {
      this.successor?.close();
      this.successor = create();
      this.successor.mustReveal = true;
    };
    const leave = (isNewEntry: boolean): void => {
      if (isNewEntry) address.push(formatFragment(report, { ...state, search: undefined }));
      replaceSuccessor(() => new ReportPage(report, root, wasm, standalone));
    };
    const prefix = formatFragment(report, { ...state, search: { ...state.search, fragment: "" } });
    const derived = { run, address: address.after(prefix), leave };
    replaceSuccessor(() => new ReportPage(run.report, root, wasm, standalone, derived));
  }

  close(): void {
    this.successor?.close();
    this.current.close();
    this.editor?.search.close();
    this.players.close();
    this.abortController.abort();
    this.toolbar.remove();
    this.root.classList.remove("loading", "shows-other-run");
    this.root.ariaBusy = null;
  }

  private get state(): ViewState {
    return this.current.state;
  }

  private get view(): View {
    return this.current.view;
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
    const { seed } = view;
    const variant = seed !== null || this.report.views.length > 1 ? view.title : "";
    const parts = new Set([this.report.title, variant, seed === null ? "" : `seed ${seed}`]);
    return [...parts].filter(Boolean).join(" · ");
  }

  /** Renders the headline, tabs, toolbar and side panel. */
  private renderText(view: View): void {
    if (this.standalone) document.title = `${plainText(view.headline)} · Anachron`;
    const focused =
      this.header.contains(document.activeElement) && document.activeElement?.getAttribute("role") === "tab";
    const { current, editor } = this;
    const edits = editor?.shownEdits ?? {};
    const verdictLine = { class: "verdict-line", "data-run": view.seed === null ? "" : view.name };
    const header = present(
      ...renderBanner(this.derived?.run, this.state.warning),
      ...renderTabs(this.report, this.state.view, (index) => current.known(index, edits) ?? null),
      ...renderPendingVariants(
        this.report.pending ?? [],
        current.starting,
        (variant) => void this.openPending(variant),
      ),
      this.standalone &&
        htmlEl(
          "div",
          { class: "verdict-row" },
          htmlEl("p", verdictLine, view.status ?? ""),
          editor?.renderSaveButton(),
        ),
      htmlEl(
        this.root.id === "page" ? "h1" : "h3",
        { class: "headline", "data-verdict": view.verdict, "data-fingerprint": view.fingerprint ?? "" },
        ...renderHeadline(view.headline),
      ),
      view.deck !== "" && htmlEl("p", { class: "deck" }, view.deck),
      view.omitted !== "" && htmlEl("p", { class: "omitted small", role: "note" }, view.omitted),
      ...renderRemarks(view),
      ...renderPlayerButtons(view, this.players.isPlayable),
      !this.standalone && editor?.renderSaveButton(),
    );
    this.header.replaceChildren(...header);
    this.stabilizeHeaderHeight(view);
    if (focused)
      this.header.querySelector<HTMLElement>('[aria-selected="true"]')?.focus({ preventScroll: true });
    const subtitle = document.getElementById("story");
    if (subtitle !== null) subtitle.textContent = this.describeRun(view);
    editor?.updateTools();
    this.searchStatus.replaceChildren(...(editor?.search.renderStatus() ?? []));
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

  private render(): void {
    const { view, state, current } = this;
    const isBusy = current.isBusy || this.editor?.search.isRunning === true;
    this.root.ariaBusy = String(isBusy);
    this.root.classList.toggle("loading", current.isLoading);
    this.root.classList.toggle("shows-other-run", view !== current.original || this.derived !== undefined);
    if (current.isLoading) return;

    const width = Math.floor(this.figure.clientWidth) || 976;
    // Rendering replaces the focused element. On the timeline, only focus from the keyboard is restored.
    const isKeyboardFocus = document.activeElement?.matches(":focus-visible") === true;
    const focusSelector = focusedSelector([this.figure], ["op", "fault", "end", "point", "server", "back"]);
    const panels = [
      this.header,
      this.searchStatus,
      this.overview,
      this.keyList.element,
      this.order,
      this.controls,
    ];
    const focusedButton = focusedSelector(panels, ["do", "jump", "key", "select"]);
    const options = this.editor?.timelineOptions() ?? READ_ONLY;
    this.timeline = renderTimeline(view, state.viewport, width, options);
    this.faultList = renderFaultList(view, this.timeline, options);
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
    current.save();

    if (this.mustReveal && this.standalone)
      revealStage(this.figure, this.header.querySelector(".verdict-row") ?? this.header);
    this.mustReveal &&= current.isBusy;
  }

  private updateOverview(width: number): void {
    const { view } = this;
    const { viewport } = this.state;
    const jump = (time: number): void => {
      [viewport.from, viewport.to] = rangeNear(view, viewport, time);
      this.redraw();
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
    else if (action === "open-walkthrough") void this.current.change({ step: 1 });
    else if (action === "open-playground") this.players.openPlayground(viewport.cursor ?? 0);
    else if (action === "close-derived") this.derived?.leave(true);
    else {
      if (action === "messages") viewport.showAllMessages = !viewport.showAllMessages;
      if (action === "faults") viewport.showAllFaults = viewport.showAllFaults !== true;
      if (action === "zoom-all") [viewport.from, viewport.to] = [0, this.view.end];
      if (action === "zoom-reset") [viewport.from, viewport.to] = this.view.window;
      this.redraw();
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
      this.openTab((this.current.latest.view + arrow + this.report.views.length) % this.report.views.length);
    } else if (arrow !== 0) {
      this.navigation.stepCursor(arrow, event.shiftKey);
    } else if (event.key === "[" || event.key === "]") {
      const next = this.current.latest.view + (event.key === "]" ? 1 : -1);
      if (next >= 0 && next < this.report.views.length) this.openTab(next);
    } else if (event.key === "Escape") {
      [this.state.viewport.operation, this.state.viewport.cursor] = [null, null];
      this.redraw();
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
    void this.current.change({ view });
    this.header.querySelector<HTMLElement>('[aria-selected="true"]')?.focus({ preventScroll: true });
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
      this.redraw();
    }
    return true;
  }

  private addListeners(): void {
    const { signal } = this.abortController;
    (this.standalone ? document : this.root).addEventListener(
      "keydown",
      (event) => event instanceof KeyboardEvent && this.handleKey(event),
      { signal },
    );
    const onClick = (event: MouseEvent): void => {
      if (!(event.target instanceof Element)) return;
      // A reader of the event log keeps their place in it.
      if (event.target.closest("button") !== null && !this.eventLog.element.contains(event.target)) {
        this.mustReveal = true;
        this.redraw();
      }
      this.activate(event.target, event);
    };
    this.root.addEventListener("click", onClick, { signal });
    if (this.root.id === "page") this.toolbar.addEventListener("click", onClick);
    // Unlike `hashchange`, this event comes before any redraw, which would overwrite the new fragment.
    if (this.address.isUrl) window.addEventListener("popstate", () => this.followAddress(), { signal });
    let width = this.figure.clientWidth;
    const observer = new ResizeObserver(() => {
      if (this.figure.clientWidth === width) return;
      width = this.figure.clientWidth;
      this.redraw();
    });
    observer.observe(this.figure);
    signal.addEventListener("abort", () => observer.disconnect());
    void document.fonts.ready.then(() => {
      clearWidthCache();
      this.redraw();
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
