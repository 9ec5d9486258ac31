// The playground: the walkthrough's scene, with controls that let the user decide what happens next.
//
// An action is appended to the attempt, the engine runs the edited scenario from the start, and the scene continues from
// the same time in the new run.

import { renderCaption } from "../animation/caption";
import { computeLayout, needsNarrowLayout, type Layout } from "../animation/layout";
import { hatchPatterns, Scene } from "../animation/scene";
import { at, plainText, type Span } from "../data";
import { downloadJson, htmlEl } from "../dom";
import { errorMessage } from "../wasm-client";
import { downloadBar } from "../site/wasm-loader";
import { formatDuration } from "../time";
import type { Action, Command } from "./actions";
import {
  encodeAttempt,
  isSameSetup,
  isUnchanged,
  lookahead,
  type Attempt,
  type Setup,
  type Simulator,
  type StrategyChoice,
} from "./attempt";
import { captionAt, plain } from "./caption";
import { fixOf, milestoneTimes, type Challenge } from "./challenge";
import { describeComparison, repeatUnder } from "./comparison";
import { button, closeButton, select } from "./controls";
import { renderHistory } from "./history";
import { LiveRun } from "./live-run";
import { messageMenu, nodeMenu, type Menu, type MenuContext } from "./menus";
import { strategyName } from "./moments";
import { Playback } from "./playback";
import { Popover } from "./popover";
import { clusterKind, findPreset, safePreset, startOptions } from "./presets";
import { SidePanel } from "./side-panel";
import { clockText, count, renderLegend, showGoal, showVerdict, type Progress } from "./status";
import { Targets } from "./targets";
import { openTimeline } from "./timeline";

export interface PlaygroundHost {
  simulator: Simulator;
  /** The attempt without actions. The user takes over at the time that it has reached. */
  start: Attempt;
  challenge?: Challenge | undefined;
  /** Returns the URL of an encoded attempt. Absent if the run has no address. */
  link?: ((attempt: string) => string) | undefined;
  /** Called with the encoded attempt whenever time stops. */
  onChange?: (attempt: string) => void;
  /** Called with the encoded attempt when the user has solved the challenge. */
  onSolved?: (attempt: string) => void;
  close: () => void;
}

/** The length above which a caption has smaller text. */
const LONG_CAPTION = 110;
const SPEEDS = ["0.5×", "1×", "2×", "4×", "8×"];
const INVITATION = "Select a node to send it a request, crash it or cut its links.";
const PANEL_NOTE = " More describes this strategy.";
const SCRIPT_NOTE = " The rest of the scenario happens when you press Play.";

export class Playground {
  readonly element: HTMLElement;
  private readonly caption = htmlEl(
    "h2",
    { class: "caption", "aria-live": "polite" },
    "Starting the simulator…",
  );
  private readonly canvas = htmlEl("div", { class: "canvas" }, downloadBar());
  private readonly clock = htmlEl("p", { class: "clock" });
  private readonly legend = htmlEl("p", { class: "key" });
  private readonly verdict = htmlEl("div", { class: "live-verdict", role: "status" });
  private readonly history = htmlEl("div", { class: "history", role: "group", "aria-label": "History" });
  private readonly goal = htmlEl("div", { class: "goal" });
  private readonly strategy = htmlEl("select", { "aria-label": "Strategy" });
  private readonly buttons: Record<"back" | "play" | "next" | "undo", HTMLButtonElement>;
  private readonly popover = new Popover();
  private readonly panel: SidePanel;
  private readonly playback: Playback;
  private readonly choices: StrategyChoice[];
  private readonly resizeObserver = new ResizeObserver(() => this.relayout());
  private readonly undoStack: Attempt[] = [];
  private shown: { run: LiveRun; layout: Layout; targets: Targets; milestones: number[] } | undefined;
  /** The run that the current one repeats under another setup. */
  private original: LiveRun | undefined;
  private scene: Scene | undefined;
  private stepIndex = -1;
  private hasSolved = false;
  /** A caption that replaces the step's while the time is unchanged. */
  private notice: { time: number; spans: Span[] } | undefined;
  /** The changes to the attempt, which are applied one at a time. */
  private queue = Promise.resolve();
  private queueLength = 0;
  /** The time to which an animation was heading when the user pressed on the scene. */
  private interrupted: number | undefined;

  constructor(
    private readonly host: PlaygroundHost,
    attempt: Attempt,
    warning = "",
  ) {
    this.choices = host.simulator.choices(host.start);
    this.playback = new Playback({
      run: () => this.run,
      show: (time) => this.show(time),
      onStop: () => this.onStop(),
    });
    this.panel = new SidePanel(host.challenge, host.simulator.isFree, {
      dismiss: () => this.showDetails(false),
      restart: () =>
        this.change(async () =>
          this.load({
            ...(host.challenge === undefined ? this.attempt : host.start),
            original: undefined,
            actions: [],
            reached: host.start.reached,
            time: undefined,
          }),
        ),
      replay: () => this.replay(),
      watchSolution: () => this.watchSolution(),
      link: host.link && (() => host.link?.(encodeAttempt(this.attempt)) ?? ""),
      usePreset: (preset) => this.switchStrategy({ preset }),
      configure: (changes) => this.configure(changes),
      download: (name) =>
        this.change(async () => downloadJson(name, await host.simulator.savedFile(this.run.outcome))),
      showTimeline: () =>
        this.change(async () =>
          openTimeline(
            await host.simulator.report(this.run.outcome),
            this.element.parentElement ?? document.body,
          ),
        ),
    });
    this.buttons = {
      back: button("◂ Back", () => this.step(-1)),
      play: button("Play", () => this.togglePlay(), "play"),
      next: button("Next event ▸", () => this.step(1), "next"),
      undo: button("Undo", () => this.undo()),
    };
    this.element = this.build();
    this.element.classList.toggle("narrow", this.isNarrow);
    this.selectStrategy(attempt);
    this.resizeObserver.observe(this.element);
    this.change(async () => {
      try {
        await this.load(attempt, warning);
        if (attempt.fingerprint !== undefined && attempt.fingerprint !== this.attempt.fingerprint)
          this.setCaption(
            plain("This link was made with another version or scenario, so its run may differ."),
          );
      } catch (error) {
        if (attempt === host.start) throw error;
        await this.load(host.start, `This link cannot be opened. ${errorText(error)}`);
      }
    });
  }

  private build(): HTMLElement {
    const { back, play, next, undo } = this.buttons;
    const speed = select("Speed", SPEEDS, "1×");
    speed.addEventListener("change", () => (this.playback.speed = parseFloat(speed.value)));
    for (const group of new Set(this.choices.map((choice) => choice.group))) {
      const options = this.choices.flatMap((choice, index) =>
        choice.group === group ? [new Option(choice.title, String(index))] : [],
      );
      this.strategy.append(htmlEl("optgroup", { label: group }, ...options));
    }
    this.strategy.addEventListener("change", () =>
      this.switchStrategy(at(this.choices, Number(this.strategy.value))),
    );
    // Stop the animation at once, because it replaces the element under the pointer.
    this.canvas.addEventListener("pointerdown", () => {
      const { target, isPlaying, time } = this.playback;
      this.showDetails(false);
      if (target === undefined) return;
      this.playback.jumpTo(time);
      if (!isPlaying) this.interrupted = target;
    });
    return htmlEl(
      "section",
      { class: "player playground", "aria-label": "Playground" },
      htmlEl(
        "div",
        { class: "top" },
        htmlEl("b", { class: "title" }, "Playground"),
        this.strategy,
        button("More", () => this.showDetails(true), "more"),
        closeButton("Close the playground", this.host.close),
      ),
      this.goal,
      this.caption,
      this.canvas,
      this.popover.element,
      this.legend,
      htmlEl(
        "div",
        { class: "record" },
        htmlEl(
          "div",
          { class: "status" },
          htmlEl("span", { class: "title dim" }, "History"),
          this.verdict,
          this.clock,
        ),
        this.history,
      ),
      htmlEl("nav", { "aria-label": "Playback" }, back, play, next, speed, undo),
      this.panel.element,
    );
  }

  close(): void {
    this.playback.stop();
    this.resizeObserver.disconnect();
    this.element.remove();
  }

  private get run(): LiveRun {
    if (this.shown === undefined) throw new Error("The simulator has not started.");
    return this.shown.run;
  }

  /** Whether the window is small. On a phone, `innerWidth` would also depend on the zoom of the page behind. */
  private get isNarrow(): boolean {
    return needsNarrowLayout(document.documentElement.clientWidth, document.documentElement.clientHeight);
  }

  /** The attempt on screen, at the current time. */
  private get attempt(): Attempt {
    const { outcome, view } = this.run;
    return { ...outcome.attempt, time: this.playback.time, fingerprint: view.fingerprint ?? undefined };
  }

  /** Runs `task` after the earlier changes. If it fails, the attempt stays as it was and the caption says why. */
  private change(task: () => Promise<void>): void {
    this.queueLength++;
    this.element.ariaBusy = "true";
    this.queue = this.queue
      .then(task)
      .catch((error: unknown) => {
        if (this.shown !== undefined) {
          this.playback.jumpTo(this.playback.time);
          this.selectStrategy();
        } else this.canvas.replaceChildren();
        this.setCaption([{ text: errorText(error), tone: "got" }]);
      })
      .finally(() => (this.element.ariaBusy = String(--this.queueLength > 0)));
  }

  /** Simulates an attempt and makes it the current one, without drawing it. */
  private async simulate(attempt: Attempt, isUndoable: boolean): Promise<LiveRun> {
    const run = new LiveRun(await this.host.simulator.run(attempt));
    this.original = attempt.original && new LiveRun(await this.host.simulator.run(attempt.original));
    if (this.shown !== undefined && isUndoable) this.undoStack.push(this.attempt);
    this.setRun(run);
    this.selectStrategy();
    return run;
  }

  /** Shows an attempt at its saved time. */
  private async load(attempt: Attempt, notice = "", isUndoable = true): Promise<void> {
    this.finishAnimation();
    const { outcome } = await this.simulate(attempt, isUndoable);
    const time = Math.min(attempt.time ?? attempt.reached, outcome.end);
    const { origin, isFree } = this.host.simulator;
    const invitation =
      INVITATION + ("scenario" in origin ? SCRIPT_NOTE : isFree && this.isNarrow ? PANEL_NOTE : "");
    const text = notice || (attempt.actions.length === 0 ? invitation : "");
    this.notice = text === "" ? undefined : { time, spans: plain(text) };
    this.showDetails(false);
    this.playback.jumpTo(time);
  }

  private act(command: Command): void {
    this.popover.close();
    this.change(async () => {
      this.finishAnimation();
      const action: Action = { ...command, at: this.run.actionTime(this.playback.time) };
      const { actions } = this.attempt;
      const kept = actions.filter((other) => other.at < action.at);
      const run = await this.simulate(
        { ...this.attempt, original: undefined, actions: [...kept, action], reached: action.at },
        true,
      );
      const discarded = actions.length - kept.length;
      const note = plain(` This replaces ${count(discarded, "later action")}; Undo goes back.`);
      const { say } = at(run.steps, run.stepAt(action.at));
      this.notice = discarded === 0 ? undefined : { time: action.at, spans: [...say, ...note] };
      this.playback.time = action.at;
      this.playback.advanceTo(run.settledTime(action));
    });
  }

  private undo(): void {
    this.change(async () => {
      const previous = this.undoStack.pop();
      if (previous !== undefined) await this.load(previous, "", false);
    });
  }

  private switchStrategy({ variant, preset }: Setup): void {
    this.panel.element.scrollTop = 0;
    const options = this.host.simulator.isFree ? startOptions(preset) : undefined;
    this.configure({ preset, options, ...(variant === undefined ? {} : { variant }) });
  }

  /** Repeats the actions under another setup, and shows the result. Starts over if they do not fit its cluster. */
  private configure(changes: Setup): void {
    this.change(async () => {
      this.finishAnimation();
      const { variant, preset, options, five, actions } = this.attempt;
      const setup = { variant, preset, options, five, ...changes };
      const kinds = [preset, setup.preset]
        .map(findPreset)
        .map((found) => found && clusterKind(found.strategy));
      const isSameCluster = five === setup.five && (kinds.includes(undefined) || kinds[0] === kinds[1]);
      if (!isSameCluster || actions.length === 0) {
        const notice =
          actions.length === 0
            ? ""
            : "This cluster has other nodes or operations, so it starts over. Undo goes back.";
        await this.load({ ...setup, actions: [], reached: this.host.start.reached }, notice);
        return;
      }
      const before = this.run;
      const run = await this.simulate(
        await repeatUnder(setup, this.original ?? before, this.host.simulator),
        true,
      );
      const time = run.finalTime();
      const title = isUnchanged(setup) ? (this.strategy.selectedOptions[0]?.text ?? "") : "these options";
      this.notice = { time, spans: plain(describeComparison(before, run, title)) };
      this.showDetails(false);
      this.playback.jumpTo(time);
    });
  }

  private watchSolution(): void {
    const { challenge, start } = this.host;
    this.change(async () => {
      this.finishAnimation();
      await this.simulate({ ...start, actions: challenge?.solution ?? [] }, true);
      this.replay();
    });
  }

  /** Plays the attempt from the time at which the user took over. */
  private replay(): void {
    this.notice = undefined;
    this.showDetails(false);
    this.playback.time = Math.min(this.host.start.reached, (this.attempt.actions[0]?.at ?? Infinity) - 1);
    this.playback.advanceTo(Math.max(this.run.finalTime(), this.shown?.milestones.at(-1) ?? 0), true);
  }

  /** Skips to the end of the current action or step, or pauses playback. */
  private finishAnimation(): void {
    const { target, isPlaying, time } = this.playback;
    const end = this.interrupted ?? (isPlaying && target !== undefined ? time : target);
    if (end !== undefined) this.playback.jumpTo(end);
  }

  private step(direction: number): void {
    if (this.shown === undefined) return;
    this.popover.close();
    this.finishAnimation();
    const { run, playback } = this;
    if (direction < 0) playback.jumpTo(run.previousEvent(playback.time));
    else {
      const next = run.nextEvent(playback.time);
      if (next !== undefined) playback.advanceTo(next);
      else
        this.setCaption(
          plain(`Nothing happens in the next ${formatDuration(run.outcome.end - playback.time)}.`),
        );
    }
  }

  private togglePlay(): void {
    if (this.shown === undefined) return;
    this.popover.close();
    this.interrupted = undefined;
    if (this.playback.isPlaying) this.playback.jumpTo(this.playback.time);
    else this.playback.advanceTo(Infinity, true);
  }

  private openMenu(anchor: Element, build: (context: MenuContext) => Menu): void {
    const values = this.host.challenge?.values ?? [];
    const context = {
      run: this.run,
      time: this.playback.time,
      values,
      act: (command: Command) => this.act(command),
      reject: (text: string) => this.setCaption([{ text, tone: "got" }]),
    };
    this.popover.open(build(context), anchor, this.buttons.next);
  }

  private showDetails(isOpen: boolean): void {
    const wasOpen = this.element.classList.contains("shows-details");
    this.element.classList.toggle("shows-details", isOpen);
    if (isOpen) this.panel.element.focus();
    else if (wasOpen) this.buttons.next.focus();
  }

  private selectStrategy(setup: Setup = this.run.outcome.attempt): void {
    const { origin } = this.host.simulator;
    const { preset, variant = "variant" in origin ? origin.variant : undefined } = setup;
    const isCurrent = (choice: StrategyChoice): boolean =>
      preset === undefined ? choice.variant === variant : choice.preset === preset;
    this.strategy.value = String(this.choices.findIndex(isCurrent));
    for (const option of this.strategy.options)
      option.text =
        (option.selected && !isUnchanged(setup) ? "Modified: " : "") +
        at(this.choices, Number(option.value)).title;
  }

  /** Switches to another run. The layout and its buttons are kept if the nodes and clients are in the same places. */
  private setRun(run: LiveRun): void {
    const narrow = this.isNarrow;
    const layout = computeLayout(run, narrow);
    const signature = (of: LiveRun, { nodes }: Layout): string => JSON.stringify([of.view.nodes, [...nodes]]);
    const previous = this.shown;
    const targets =
      previous !== undefined && signature(previous.run, previous.layout) === signature(run, layout)
        ? previous.targets
        : new Targets(run, layout, {
            onNode: (node, element) => {
              this.finishAnimation();
              this.openMenu(element, (context) => nodeMenu(node, context));
            },
            onLink: (a, b) => {
              this.finishAnimation();
              const [from, to] = [at(this.run.view.nodes, a).name, at(this.run.view.nodes, b).name];
              this.act({ do: this.run.isCut(a, b, this.playback.time) ? "heal" : "cut", from, to });
            },
            onMessage: (flight, element) => {
              this.playback.jumpTo(this.playback.time);
              this.openMenu(element, (context) => messageMenu(flight, context));
            },
          });
    targets.layout = layout;
    if (targets !== previous?.targets) this.canvas.replaceChildren(targets.svg);
    const { challenge, start } = this.host;
    this.shown = {
      run,
      layout,
      targets,
      milestones: challenge ? milestoneTimes(challenge, run, start.reached, this.original) : [],
    };
    this.stepIndex = -1;
  }

  private relayout(): void {
    this.element.classList.toggle("narrow", this.isNarrow);
    if (this.shown !== undefined && this.isNarrow !== this.shown.layout.narrow) {
      this.popover.close();
      this.setRun(this.run);
      this.show(this.playback.time);
    }
  }

  private setCaption(spans: Span[]): void {
    if (this.caption.textContent === plainText(spans)) return;
    this.caption.replaceChildren(...renderCaption(spans));
    this.caption.classList.toggle("long", this.caption.textContent.length > LONG_CAPTION);
  }

  /** Draws the run at `time`. */
  private show(time: number): void {
    if (this.shown === undefined) return;
    const { run, layout, targets } = this.shown;
    const index = run.stepAt(time);
    if (index !== this.stepIndex) {
      this.stepIndex = index;
      this.scene?.svg.remove();
      this.scene = new Scene(run, layout, index, this.scene);
      this.scene.svg.prepend(hatchPatterns());
      this.canvas.prepend(this.scene.svg);
      targets.showStep(run, time);
      this.showRecord(time);
    }
    this.scene?.seek(time, 1);
    targets.seek(run, time);
    const { target, isPlaying } = this.playback;
    const caption =
      this.notice?.time === time ? this.notice.spans : captionAt(run, time, target === undefined);
    if (caption !== undefined) this.setCaption(caption);
    this.clock.textContent = clockText(run, time, target === undefined, layout.narrow);
    this.buttons.play.textContent = isPlaying ? "Pause" : "Play";
    this.buttons.undo.disabled = this.undoStack.length === 0;
    const { end, latency } = run.outcome;
    if (end - time < lookahead(latency) / 2 && this.queueLength === 0)
      this.change(async () => {
        await this.simulate({ ...this.attempt, reached: this.playback.time }, false);
        this.show(this.playback.time);
      });
  }

  /** Draws the history, the verdict and the progress of the challenge. */
  private showRecord(time: number): void {
    const { run } = this;
    const hadFocus = this.history.contains(document.activeElement);
    this.history.replaceChildren(...renderHistory(run, time, (other) => this.playback.jumpTo(other)));
    this.history.scrollLeft = this.history.scrollWidth;
    if (hadFocus) this.buttons.next.focus();
    this.legend.replaceChildren(...renderLegend(run, this.stepIndex));
    showVerdict(this.verdict, run, time, () => this.showDetails(true));
    const progress = this.progressAt(time);
    const { challenge } = this.host;
    const safe = (challenge && fixOf(challenge)) ?? safePreset(strategyName(run.outcome));
    const isOffered =
      !isSameSetup(run.outcome.attempt, { preset: safe }) &&
      this.choices.some(({ preset }) => preset === safe);
    this.panel.update({ run, time, ...progress, alternative: isOffered ? findPreset(safe) : undefined });
    if (challenge === undefined) return;
    showGoal(this.goal, challenge, run, progress, (withHint) => {
      if (withHint) this.panel.showHint();
      this.showDetails(true);
    });
  }

  private progressAt(time: number): Progress {
    const [first] = this.host.challenge?.solution ?? [];
    return {
      progress: this.shown?.milestones.filter((reached) => reached <= time).length ?? 0,
      // Actions are compared by value, because the attempt may come from a link.
      isSolution:
        first !== undefined &&
        JSON.stringify((this.attempt.original ?? this.attempt).actions[0]) === JSON.stringify(first),
      hasSolved: this.hasSolved,
    };
  }

  private onStop(): void {
    // A simulation may finish after the playground has been closed.
    if (!this.element.isConnected) return;
    this.interrupted = undefined;
    this.show(this.playback.time);
    const { challenge, onChange, onSolved } = this.host;
    const encoded = encodeAttempt(this.attempt);
    onChange?.(encoded);
    const { progress, isSolution } = this.progressAt(this.playback.time);
    if (progress !== challenge?.goal.length || isSolution) return;
    this.hasSolved = true;
    onSolved?.(encoded);
  }

  /** Handles a key press anywhere in the window. */
  handleKey(event: KeyboardEvent): void {
    const { key, target } = event;
    const isField = target instanceof HTMLInputElement || target instanceof HTMLSelectElement;
    const isModified = event.ctrlKey || event.metaKey;
    if (key === "Escape") {
      if (this.popover.isOpen) this.popover.close();
      else if (this.element.classList.contains("shows-details")) this.showDetails(false);
      else this.host.close();
    } else if (isField || event.altKey) return;
    else if (key === (isModified ? "z" : "u")) this.undo();
    else if (isModified) return;
    else if ((key === "Enter" || key === " ") && target instanceof SVGElement)
      target.dispatchEvent(new MouseEvent("click"));
    else if (this.popover.isOpen) return;
    else if (key === "ArrowRight" || key === "ArrowLeft") this.step(key === "ArrowRight" ? 1 : -1);
    else if (key === " " && !(target instanceof HTMLButtonElement)) this.togglePlay();
    else return;
    event.preventDefault();
  }
}

/** Returns an error's message without the path in the scenario file, which the user has not seen. */
const errorText = (error: unknown): string =>
  errorMessage(error)
    .replace(/^[\w.[\]/-]+: /, "")
    .replaceAll("\nhint:", ". Hint:");
