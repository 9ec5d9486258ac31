// The editor of a run: handles dragging, clicks and keys, and renders the editing controls.

import { currentUrl } from "../url";
import { at, hasCounterexample, type DerivedRun, type Report, type View } from "../data";
import { opLabel } from "../describe";
import type { CurrentView } from "../report/current-view";
import { copyToClipboard } from "../site/share";
import { renderParameterForm } from "./form";
import type { Reruns } from "./reruns";
import { savedCommand, savedScenario, scenarioName } from "./saved-run";
import { SEED_COUNT, SeedStrip } from "./seeds";
import { DragController } from "./drag";
import { PredictionQuiz, LinearizationPuzzle } from "./quiz";
import { EditSession, type VerdictStrip } from "./session";
import { drawGhosts, changedValues, renderInlineStrip, drawVerdictStrip } from "./overlay";
import { withDeclaredOutcomes } from "./save";
import { SearchPanel } from "./search";
import type { TimelineOptions, Timeline } from "../timeline/types";
import { ScenarioSource, toDurationLiteral, type Edits, type Json } from "./source";
import type { Origin } from "../playground/attempt";
import { downloadJson, htmlEl, present, type Content } from "../dom";
import { timeAt } from "../report/gestures";
import { actionButton, buttonEl, smallPrint } from "../elements";
import { formatTime, type Axis } from "../time";

/** The interface through which the editor accesses its page. */
export interface EditorHost {
  figure: HTMLElement;
  timeline: () => Timeline | undefined;
  redraw: () => void;
  /** Temporarily replaces this run with a derived one. Absent if this run is itself derived. */
  openDerivedRun?: ((run: DerivedRun) => void) | undefined;
}

/** The text before the tip's verdict strip, in which orange marks the times that cause a violation. */
const DRAG_HINT = " out of the orange interval: ";
const SAVE_LABEL = "Save scenario";
const OTHER_SIMULATOR =
  "The simulator in this report differs from the one that produced the run, so results may change for reasons other than your edits.";

export class Editor {
  readonly session: EditSession;
  private readonly drag: DragController;
  private frozenAxis: Axis | undefined;
  private puzzle: LinearizationPuzzle | undefined;
  /** The view that the puzzle and the menu belong to. */
  private followed: View | undefined;
  private prediction: { view: View; quiz: PredictionQuiz } | undefined;
  private hint: { view: View; strips: VerdictStrip[] } | undefined;
  private menu: HTMLElement | undefined;
  private draggedPoint: number | undefined;
  readonly search: SearchPanel;
  readonly seeds: SeedStrip;
  private readonly undoButton = buttonEl({ "data-do": "undo" }, "Undo");
  private readonly resetButton = buttonEl({ "data-do": "reset" }, "Reset");
  private readonly copyButton = buttonEl({ "data-do": "copy" }, "Copy link");
  readonly tools = [this.undoButton, this.resetButton, this.copyButton];
  readonly parameterPanel = htmlEl("details", { class: "parameters" });

  constructor(
    private readonly host: EditorHost,
    private readonly report: Report,
    private readonly current: CurrentView,
    reruns: Reruns,
  ) {
    this.session = new EditSession(report, current, reruns, host.redraw);
    this.search = new SearchPanel(this.session, host);
    this.seeds = new SeedStrip(this.session);
    const freezeAxis = (frozen: boolean): void => {
      this.frozenAxis = frozen ? host.timeline()?.axis : undefined;
      if (!frozen) this.session.strip = undefined;
    };
    this.drag = new DragController({ ...host, session: this.session, freezeAxis });
    this.parameterPanel.addEventListener("toggle", host.redraw);
    host.figure.addEventListener("pointermove", (event) => this.movePoint(event));
    for (const type of ["pointerup", "pointercancel"] as const)
      host.figure.addEventListener(type, () => (this.draggedPoint = undefined));
  }

  private get view(): View {
    return this.current.view;
  }

  private get original(): View {
    return this.current.original;
  }

  /** The edits whose result is `view`. */
  get shownEdits(): Edits {
    return this.current.draft?.edits ?? this.session.edits;
  }

  get isDragging(): boolean {
    return this.drag.isDragging || this.draggedPoint !== undefined;
  }

  /**
   * Handles a press on a linearization point, and returns whether the target is an editor control. If so, the
   * press must not move the cursor.
   */
  claimPointer(target: Element): boolean {
    const point = target.closest("[data-point]");
    if (point !== null) this.draggedPoint = Number(point.getAttribute("data-point"));
    return target.closest("[data-point],[data-fault],[data-end],[data-server],[data-back],.menu") !== null;
  }

  timelineOptions(): TimelineOptions {
    const { session, view, original } = this;
    const isEdited = view !== original;
    const edits = this.shownEdits;
    const disabledFaults = !isEdited
      ? []
      : original.faults.flatMap((fault, index) => {
          const path = session.source.faultHandle(original, index, {}, "begin")?.path;
          return path !== undefined && session.edits[path] === null ? [{ fault, path }] : [];
        });
    return {
      disabledFaults,
      oldValues: isEdited ? changedValues(view, original) : new Map<number, string>(),
      requiredFaults: session.requiredFaults,
      axis: this.frozenAxis,
      editable: true,
      canMove: (operation) => session.source.canMove(view, operation, edits),
      canMoveFault: (fault, edge) =>
        fault < view.faults.length && session.source.faultHandle(view, fault, edits, edge) !== undefined,
      suggestedOperation: this.suggestedOperation(),
    };
  }

  /**
   * Draws the outlines of the original run, the dragged item's verdict strip and the user's linearization
   * points.
   */
  drawOverlays(timeline: Timeline): void {
    const { session, view, original } = this;
    if (view !== original) drawGhosts(timeline, view, original);
    if (session.strip !== undefined) {
      const { path } = session.strip.handle;
      const operation = view.operations.call.findIndex((_, index) => this.operationPath(index) === path);
      const clientLane =
        operation < 0 ? undefined : timeline.lanes.clients.get(at(view.operations.client, operation));
      const lane = clientLane ?? { start: timeline.lanes.nodesStart - 14, size: 6 };
      drawVerdictStrip(timeline, lane, view, session.strip);
    }
    this.puzzle?.draw(timeline);
  }

  updateTools(): void {
    this.undoButton.disabled = !this.session.canUndo;
    this.resetButton.disabled = !this.session.hasEdits;
  }

  /** Renders the button that saves the run, unless it is a recorded history. */
  renderSaveButton(): HTMLElement | false {
    return this.session.source instanceof ScenarioSource && actionButton(SAVE_LABEL, "save");
  }

  /** Renders the last error and the list of edits, each with a button that reverts it. */
  renderEdits(): HTMLElement[] {
    const { session, shownEdits: edits } = this;
    const error = this.current.error || (session.hasOtherSimulator ? OTHER_SIMULATOR : "");
    const elements = present(error !== "" && htmlEl("p", { class: "error got", role: "alert" }, error));
    if (Object.keys(edits).length > 0) {
      const descriptions = session.source.describeEdits(edits, this.original);
      const chips = descriptions.map(([path, text]) =>
        htmlEl("li", {}, text, buttonEl({ "data-drop": path, "aria-label": `Revert: ${text}` }, "×")),
      );
      elements.push(htmlEl("ul", { class: "changes", "aria-label": "Edits" }, ...chips));
    }
    return elements;
  }

  /** Returns the operation that the tip suggests dragging. */
  private suggestedOperation(): number | undefined {
    const best = this.hint?.view === this.view ? this.hint.strips[0] : undefined;
    return best && this.view.numbered.find((operation) => this.operationPath(operation) === best.handle.path);
  }

  private operationPath(operation: number): string | undefined {
    return this.session.source.operationHandle(this.view, operation, this.session.edits, "whole")?.path;
  }

  /** Renders a suggestion of what to try, shown below the timeline. */
  renderTip(): HTMLElement {
    const { view, session } = this;
    const paragraph = (...content: Content[]): HTMLElement => htmlEl("p", { class: "tip" }, ...content);
    if (this.current.draft !== undefined)
      return paragraph("Release to keep this edit, or press Esc to cancel.");
    if (this.hint?.view !== view) void this.findHint(view);
    const best = this.hint?.strips[0];
    const requiredFault = [...session.requiredFaults].find(([, isRequired]) => isRequired)?.[0];
    const fault = requiredFault === undefined ? undefined : view.faults[requiredFault];
    const clickHint =
      requiredFault === undefined || fault === undefined
        ? []
        : [
            "click ",
            buttonEl({ class: "m", "data-fault": requiredFault }, `● ${fault.label}`),
            " to disable it",
          ];
    const operation = this.suggestedOperation();
    if (best !== undefined && operation !== undefined) {
      const index = view.numbered.indexOf(operation);
      return paragraph(
        "Try it: drag ",
        htmlEl("b", { class: `n ${view.tones[index] ?? ""}`, "data-suggested": operation }, opLabel(index)),
        DRAG_HINT,
        renderInlineStrip(best),
        ...(clickHint.length === 0 ? [] : ["or ", ...clickHint]),
      );
    }
    if (clickHint.length > 0)
      return paragraph(
        "Try it: ",
        ...clickHint,
        ...(best === undefined ? [] : [`, or drag it${DRAG_HINT}`, renderInlineStrip(best)]),
      );
    if (best !== undefined) {
      const name = htmlEl("b", {}, `● ${best.handle.name}`);
      return paragraph("Try it: drag ", name, DRAG_HINT, renderInlineStrip(best));
    }
    const options = [
      view.operations.call.some((_, index) => session.source.canMove(view, index, session.edits)) &&
        "drag an operation",
      view.nodes.length > 0 && "click a node’s name to inject a fault",
    ].filter(Boolean);
    return paragraph(
      options.length === 0 ? "" : `Try it: ${options.join(", or ")}. Does the verdict change?`,
    );
  }

  /** Searches for an operation or fault that can be moved to remove the violation. */
  private async findHint(view: View): Promise<void> {
    const hint = { view, strips: [] as VerdictStrip[] };
    this.hint = hint;
    if (!hasCounterexample(view)) return;
    const { session, host } = this;
    const operations = view.numbered
      .slice(0, 6)
      .map((index) => session.source.operationHandle(view, index, session.edits, "whole"));
    const faults = view.faults
      .slice(0, 4)
      .map((_, index) => session.source.faultHandle(view, index, session.edits, "begin"));
    for (const handle of [...operations, ...faults]) {
      if (handle === undefined || this.hint !== hint || this.view !== view) continue;
      const strip = await session.sampleVerdicts(handle, view.window[0], view.window[1], "hint", 24);
      const passing = strip.samples.filter(({ summary }) => summary.verdict === "linearizable").length;
      if (passing < 2 || passing === strip.samples.length) continue;
      hint.strips.push(strip);
      host.redraw();
      return;
    }
  }

  /** Returns the run as a starting point for the playground, unless it is a recorded history. */
  playgroundOrigin(): Origin | undefined {
    const { source, edits } = this.session;
    if (!(source instanceof ScenarioSource)) return undefined;
    return { scenario: source.toFile(edits), variant: this.view.name, seed: this.view.seed ?? "1" };
  }

  private get canQuiz(): boolean {
    return this.puzzle === undefined && hasCounterexample(this.view) && this.view.numbered.length > 0;
  }

  /** Renders the prediction quiz. It is asked only once, and disappears when the run changes. */
  renderQuiz(): HTMLElement[] {
    const { view, host } = this;
    if (!this.canQuiz || (this.prediction !== undefined && this.prediction.view !== view)) return [];
    const axis = host.timeline()?.axis;
    if (this.prediction === undefined && axis !== undefined)
      this.prediction = { view, quiz: new PredictionQuiz(this.session, host.redraw, axis) };
    return present(this.prediction?.quiz.renderPanel());
  }

  /** Whether the counterexample must be hidden because it would reveal the quiz's answer. */
  get isQuizOpen(): boolean {
    return this.canQuiz && this.prediction?.view === this.view && this.prediction.quiz.isOpen;
  }

  /**
   * Renders the panel below the explanation: the linearization puzzle if it is active, and otherwise the
   * button that starts it (if there is a counterexample) and the one that starts a search.
   */
  renderPanel(): HTMLElement[] {
    if (this.puzzle !== undefined) return [this.puzzle.renderPanel()];
    const search = this.search.renderButton();
    return present(this.canQuiz && actionButton("Try to linearize it", "order"), ...search);
  }

  /** Renders the parameter form and its buttons. */
  updateParameterPanel(): void {
    const { session } = this;
    if (!(session.source instanceof ScenarioSource)) return;
    const summary = htmlEl("summary", {}, "Edit parameters");
    if (!this.parameterPanel.open) {
      this.parameterPanel.replaceChildren(summary);
      return;
    }
    // Do not replace an input while the user is typing in it.
    if (
      document.activeElement instanceof HTMLInputElement &&
      this.parameterPanel.contains(document.activeElement)
    )
      return;
    const focusedMenu = this.parameterPanel.querySelector("select:focus")?.getAttribute("name");
    const choices = this.report.source?.kind === "story" ? this.report.source.choices : undefined;
    this.parameterPanel.replaceChildren(
      summary,
      renderParameterForm(session, session.source, choices ?? {}),
      htmlEl("p", { class: "buttons" }, actionButton(`Try ${SEED_COUNT} seeds`, "seeds")),
    );
    [...this.parameterPanel.querySelectorAll("select")].find(({ name }) => name === focusedMenu)?.focus();
  }

  /** Returns the command that replays the run, or an empty string for an edited history, which no file has. */
  commandLine(): string {
    const { view } = this;
    const { source } = this.session;
    // Only a run that the command has written into the report has a command of its own.
    if (view.command !== "" || !(source instanceof ScenarioSource)) return view.command;
    return savedCommand(scenarioName(source, view), view, SAVE_LABEL);
  }

  /** Handles a click or Enter on an element. Returns whether it was handled. */
  activate(target: Element, event?: MouseEvent): boolean {
    const { session } = this;
    if (this.drag.suppressClick) {
      this.drag.suppressClick = false;
      return true;
    }
    const element = target.closest<SVGElement | HTMLElement>(
      "[data-fault],[data-server],[data-back],[data-drop],[data-inject],[data-seed],[data-do]",
    );
    const { fault, server, back, drop, inject, seed, do: action } = element?.dataset ?? {};
    const revertPath = back ?? drop;
    this.closeMenu();
    if (fault !== undefined) {
      const handle = session.source.faultHandle(this.view, Number(fault), session.edits, "begin");
      if (handle !== undefined) session.commit(session.source.removalEdits(handle));
    } else if (revertPath !== undefined) session.revert(revertPath);
    else if (server !== undefined) this.openFaultMenu(Number(server), event);
    else if (inject !== undefined) session.commit(JSON.parse(inject) as Edits);
    else if (seed !== undefined) session.commit({ seed });
    else return action !== undefined && this.runAction(action);
    return true;
  }

  private runAction(action: string): boolean {
    const { session, host, current } = this;
    const quiz = this.prediction?.quiz;
    const actions: Record<string, () => void> = {
      undo: () => session.undo(),
      reset: () => session.reset(),
      copy: () => void this.copyLink(),
      order: () => {
        this.puzzle = this.puzzle === undefined ? new LinearizationPuzzle(session, host.redraw) : undefined;
        host.redraw();
        // The points are on the timeline, which may be scrolled out of view.
        host.figure.scrollIntoView({ block: "nearest" });
      },
      yes: () => void quiz?.submit(true),
      no: () => void quiz?.submit(false),
      skip: () => quiz?.skip(),
      show: () => quiz?.showRun(),
      save: () => void this.saveScenario(),
      shrink: () => void current.change({ search: { kind: "shrink", fragment: "" } }),
      explore: () => void current.change({ search: { kind: "explore", fragment: "" } }),
      cancel: () => void current.change({ search: undefined }),
      seeds: () => void this.runSeeds(),
    };
    actions[action]?.();
    return action in actions;
  }

  /** Drops whatever belongs to an earlier view, and starts the work that the current one needs. */
  follow(): void {
    if (this.followed !== this.view) {
      [this.followed, this.puzzle] = [this.view, undefined];
      this.closeMenu();
    }
    this.seeds.clearIfStale();
    this.search.follow();
    void this.session.analyse();
  }

  // Leaving a field for a button changes the view just before the click, so these three wait for that change.

  private async runSeeds(): Promise<void> {
    await this.current.settled();
    await this.seeds.run();
  }

  private async copyLink(): Promise<void> {
    await this.current.settled();
    this.current.save();
    await copyToClipboard(this.copyButton, currentUrl());
  }

  private async saveScenario(): Promise<void> {
    await this.current.settled();
    const { source, edits, wasm, view } = this.session;
    if (!(source instanceof ScenarioSource)) return;
    const file = savedScenario(this.report, source, edits, view);
    const declared = await withDeclaredOutcomes(file, (request) => wasm.request("save", request, true));
    downloadJson(scenarioName(source, view), declared);
  }

  /**
   * Opens a menu of faults to inject on a node. The fault starts at the cursor or, if there is no cursor, a
   * third of the way into the visible range.
   */
  private openFaultMenu(node: number, event?: MouseEvent): void {
    const { session, host, view } = this;
    const { axis } = host.timeline() ?? {};
    if (!(session.source instanceof ScenarioSource) || axis === undefined) return;
    const name = at(view.nodes, node).name;
    const viewport = this.current.state.viewport;
    const time =
      Math.round((viewport.cursor ?? viewport.from + (viewport.to - viewport.from) / 3) / 1e5) * 1e5;
    const until = Math.min(
      time + Math.round((viewport.to - viewport.from) / 3e5) * 1e5,
      session.source.duration(session.edits),
    );
    const faults = session.source.valueAt("faults", session.edits);
    const path = `faults/${Array.isArray(faults) ? faults.length : 0}`;
    const when = { at: toDurationLiteral(time), until: toDurationLiteral(until) };
    const choices: [string, Json][] = [
      [
        `Crash ${name}`,
        { at: when.at, crash: { nodes: name, restart: when.until }, label: `${name} crashes` },
      ],
      [`Pause ${name}`, { ...when, pause: name, label: `${name} is paused` }],
      [`Isolate ${name}`, { ...when, isolate: name, label: `${name} is isolated` }],
    ];
    const items = choices.map(([text, fault]) =>
      buttonEl({ role: "menuitem", "data-inject": JSON.stringify({ [path]: fault }) }, text),
    );
    const box = host.figure.getBoundingClientRect();
    this.menu = htmlEl(
      "div",
      { class: "menu", role: "menu", "aria-label": `${name} at ${formatTime(view, time)}` },
      smallPrint(`from ${formatTime(view, time)} to ${formatTime(view, until)}`),
      ...items,
    );
    this.menu.style.left = `${event === undefined ? 0 : Math.max(0, Math.min(event.clientX - box.left, box.width - 190))}px`;
    this.menu.style.top = `${event === undefined ? 0 : event.clientY - box.top + 8}px`;
    host.figure.append(this.menu);
    items[0]?.focus();
  }

  closeMenu(): void {
    this.menu?.remove();
    this.menu = undefined;
  }

  private movePoint(event: PointerEvent): void {
    const timeline = this.host.timeline();
    if (this.draggedPoint === undefined || timeline === undefined) return;
    this.puzzle?.move(this.draggedPoint, timeAt(timeline, event));
  }

  /** Handles a key press on the focused element. Returns whether it was handled. */
  handleKey(event: KeyboardEvent): boolean {
    const { session } = this;
    const target = event.target instanceof Element ? event.target : undefined;
    if (event.key === "Escape" && (this.drag.isDragging || this.menu !== undefined)) {
      this.drag.cancel();
      this.closeMenu();
      return true;
    }
    if (event.key === "u" || (event.key === "z" && (event.ctrlKey || event.metaKey))) {
      session.undo();
      return true;
    }
    if (event.ctrlKey || event.metaKey || event.altKey || target === undefined) return false;
    const arrow = event.key === "ArrowLeft" ? -1 : event.key === "ArrowRight" ? 1 : 0;
    const point = target.closest("[data-point]")?.getAttribute("data-point") ?? null;
    const handle = this.drag.findHandle(target);
    if (arrow !== 0 && point !== null) {
      const { from, to } = this.current.state.viewport;
      this.puzzle?.move(
        Number(point),
        (this.puzzle.points.get(Number(point)) ?? 0) + (arrow * (to - from)) / 500,
      );
    } else if (arrow !== 0 && handle !== undefined) {
      const edits = this.drag.nudge(target, arrow * (event.shiftKey ? 10 : 1));
      if (edits !== undefined && Object.keys(edits).length > 0) session.commit(edits);
    } else if ((event.key === "Delete" || event.key === "Backspace") && handle !== undefined) {
      session.commit(session.source.removalEdits(handle));
    } else if (
      event.key === "Enter" &&
      target instanceof SVGElement &&
      target.closest("[data-op]") === null
    ) {
      return this.activate(target);
    } else return false;
    return true;
  }
}
