// The walkthrough player. Each click animates one step and then shows its caption.

import type { View } from "../data";
import { saveFigure } from "../report/save-figure";
import { clearWidthCache, htmlEl } from "../dom";
import { button } from "../playground/controls";
import { MiniTimeline } from "./mini-timeline";
import { fitCaption, renderCaption } from "./caption";
import { computeLayout, NARROW_BREAKPOINT, needsNarrowLayout, type Layout } from "./layout";
import { computePacing, reducedMotion, type Pacing } from "./pacing";
import { Run } from "./run";
import { hatchPatterns, Scene } from "./scene";
import { positionText, renderNotes } from "./script-notes";

/** The fonts that must be loaded before text can be measured. */
export const FONTS = ["16px Fira", "500 16px Fira"];

export interface PlayerHost {
  /** Called with the zero-based index whenever a step is shown. */
  onStep: (stepIndex: number, stepCount: number) => void;
  /** Closes the player. Absent if the player is embedded in a page. */
  close?: () => void;
  /** The variant to offer at the last step, usually one that fixes the anomaly. */
  nextVariant?: { name: string; open: () => void };
  /** Opens the playground at `time`. Absent if the run cannot be edited. */
  whatIf?: ((time: number) => void) | undefined;
  /** Draws a layer above the scene of a script's step. */
  overlay?: ((run: Run, layout: Layout, stepIndex: number) => SVGSVGElement) | undefined;
  /** Returns the buttons to offer at a script's step. */
  actions?: (stepIndex: number) => HTMLElement[];
  /** The element that fills the screen, if that is more than the player. */
  screen?: HTMLElement;
}

/** Returns a button that shows `symbol`, and has `name` as its accessible name. */
function control(symbol: string, name: string, onClick: () => void, className = ""): HTMLButtonElement {
  return Object.assign(button(symbol, onClick, className), { ariaLabel: name, title: name });
}

export class Player {
  readonly element: HTMLElement;
  private readonly caption = htmlEl("h2", { class: "caption", "aria-live": "polite" });
  private readonly canvas = htmlEl("div", { class: "canvas" });
  private readonly progressDots = htmlEl("div", { class: "dots", role: "img" });
  private readonly position = htmlEl("span", { class: "position dim" });
  private readonly notes = htmlEl("div", { class: "step-notes", "aria-live": "polite" });
  private readonly buttons: Record<"back" | "next" | "play" | "whatIf" | "variant", HTMLButtonElement>;
  private readonly abortController = new AbortController();
  private readonly run: Run;
  private layout: Layout;
  /** Absent for a script, which has no times. */
  private timeline: MiniTimeline | undefined;
  private scene: Scene | undefined;
  private pacing: Pacing | undefined;
  private stepIndex = 0;
  /** The progress of the current step, from 0 to 1. */
  private progress = 1;
  private frameId = 0;
  private autoplayTimer = 0;
  private playing = false;

  constructor(
    view: View,
    private readonly host: PlayerHost,
    stepIndex = 0,
    width = NARROW_BREAKPOINT,
  ) {
    if (view.stage === null) throw new Error("this view has no walkthrough");
    this.run = new Run(view, view.stage);
    const narrow = needsNarrowLayout(width);
    this.layout = computeLayout(this.run, narrow);
    this.timeline = this.createTimeline();
    this.buttons = {
      back: control("◂", "Previous step (←)", () => this.goTo(this.stepIndex - 1)),
      next: control("▸", "Next step (→)", () => this.forward(), "next"),
      play: control("Play", "Play or pause (Space)", () => this.togglePlay()),
      whatIf: control(
        "What if…",
        "What if… Take over from this step in the playground (w)",
        () => this.openPlayground(),
        "box",
      ),
      variant: control(
        "Next variant",
        `Next variant: ${host.nextVariant?.name ?? ""}`,
        () => host.nextVariant?.open(),
        "box next-variant",
      ),
    };
    const fullscreen = control(
      "Full screen",
      "Full screen (f)",
      () => this.toggleFullscreen(),
      "full-screen",
    );
    const saveStep = (): void =>
      void saveFigure(`step-${this.stepIndex + (this.run.isScript ? 0 : 1)}.svg`, this.caption.textContent, [
        ...this.canvas.querySelectorAll<SVGSVGElement>(":scope > svg"),
      ]);
    const save = control("Save SVG", "Save SVG of this step", saveStep, "save-step");
    const close =
      host.close === undefined ? [] : [control("Close", "Close the walkthrough (Esc)", host.close)];
    const toolbar = htmlEl(
      "nav",
      { "aria-label": "Walkthrough controls" },
      this.buttons.back,
      this.buttons.next,
      this.progressDots,
      ...(this.run.isScript ? [this.position] : []),
      this.buttons.play,
      ...(host.whatIf === undefined ? [] : [this.buttons.whatIf]),
      this.buttons.variant,
      htmlEl("span", { class: "push" }),
      ...(host.close === undefined ? [] : [save]),
      ...(document.fullscreenEnabled ? [fullscreen] : []),
      ...close,
    );
    this.element = htmlEl(
      "section",
      { class: narrow ? "player narrow" : "player", "aria-label": "Walkthrough", tabindex: "-1" },
      // The steps of a script differ in height, which must not move the buttons.
      ...(this.run.isScript
        ? [toolbar, this.caption, this.canvas, this.notes]
        : [this.caption, this.canvas, toolbar]),
    );
    this.element.classList.toggle("scripted", this.run.isScript);
    this.canvas.addEventListener("click", () => this.forward());
    this.enableSwipe();
    const observer = new ResizeObserver(() => this.resize());
    observer.observe(this.element);
    this.abortController.signal.addEventListener("abort", () => observer.disconnect());
    // Measure the text again if the fonts were not loaded yet.
    const fontsLoaded = FONTS.every((font) => document.fonts.check(font));
    void document.fonts.ready.then(() => {
      if (fontsLoaded) return;
      clearWidthCache();
      if (!this.abortController.signal.aborted && this.progress >= 1) this.relayout(this.layout.narrow);
    });
    addEventListener("beforeprint", () => this.renderPrintSheet(), { signal: this.abortController.signal });
    addEventListener("afterprint", () => this.element.querySelector(".print-sheet")?.remove(), {
      signal: this.abortController.signal,
    });
    this.goTo(stepIndex);
  }

  /** The index of the step that is shown. */
  get step(): number {
    return this.stepIndex;
  }

  private createTimeline(): MiniTimeline | undefined {
    return this.run.isScript ? undefined : new MiniTimeline(this.run, this.layout.narrow);
  }

  /** Stops playback and removes the player and its event listeners. */
  close(): void {
    this.cancelTimers();
    this.abortController.abort();
    this.element.remove();
  }

  private cancelTimers(): void {
    cancelAnimationFrame(this.frameId);
    clearTimeout(this.autoplayTimer);
  }

  private resize(): void {
    const { clientWidth } = this.element;
    // Only a dialog has to fit in the height of the window.
    const narrow =
      clientWidth > 0 &&
      needsNarrowLayout(clientWidth, this.host.close && document.documentElement.clientHeight);
    if (narrow !== this.layout.narrow) this.relayout(narrow);
    else fitCaption(this.caption);
  }

  /** Recomputes the layout and redraws the current step. */
  private relayout(narrow: boolean): void {
    this.element.classList.toggle("narrow", narrow);
    this.layout = computeLayout(this.run, narrow);
    this.timeline = this.createTimeline();
    this.goTo(this.stepIndex);
  }

  /** Goes to a step. Animates it if `animate` is set, unless the user prefers reduced motion. */
  goTo(stepIndex: number, animate = false): void {
    this.cancelTimers();
    const last = this.run.steps.length - 1;
    this.stepIndex = Math.min(Math.max(stepIndex, 0), last);
    const shouldAnimate = animate && !reducedMotion.matches;
    // Measure the caption before other DOM changes invalidate the layout.
    // A script's line is what causes its step, so it comes first.
    if (!shouldAnimate || this.run.isScript) this.updateCaption();
    this.scene = new Scene(this.run, this.layout, this.stepIndex, this.scene);
    this.pacing = computePacing(this.run, this.stepIndex);
    if (this.timeline === undefined) this.showScriptStep(this.scene);
    else if (this.timeline.svg.parentNode === this.canvas)
      this.canvas.firstElementChild?.replaceWith(this.scene.svg);
    else this.canvas.replaceChildren(this.scene.svg, this.timeline.svg);
    this.scene.svg.prepend(hatchPatterns());
    this.setDisabled(this.buttons.back, this.stepIndex === 0);
    this.setDisabled(this.buttons.next, this.stepIndex === last);
    this.buttons.variant.hidden = this.stepIndex < last || this.host.nextVariant === undefined;
    this.progressDots.replaceChildren(
      ...this.run.steps.map((_, index) => htmlEl("i", { class: index <= this.stepIndex ? "on" : "" })),
    );
    this.progressDots.setAttribute(
      "aria-label",
      this.run.isScript ? this.position.textContent : `Step ${this.stepIndex + 1} of ${last + 1}`,
    );
    this.host.onStep(this.stepIndex, last + 1);
    if (!shouldAnimate) {
      this.finishStep();
      return;
    }
    if (!this.run.isScript) this.caption.classList.add("past");
    const start = performance.now();
    const { durationMs } = this.pacing;
    const onFrame = (now: number): void => {
      const progress = Math.min(Math.max((now - start) / durationMs, 0), 1);
      this.seek(progress);
      // Update the caption one frame after the last animation frame, because doing both in one frame is slow.
      this.frameId = requestAnimationFrame(progress < 1 ? onFrame : () => this.finishStep());
    };
    this.seek(0);
    this.frameId = requestAnimationFrame(onFrame);
  }

  /** A disabled button cannot keep the focus, so the player takes it. */
  private setDisabled(button: HTMLButtonElement, isDisabled: boolean): void {
    if (isDisabled && document.activeElement === button) this.element.focus({ preventScroll: true });
    button.disabled = isDisabled;
  }

  private showScriptStep(scene: Scene): void {
    const { run, stepIndex } = this;
    const overlay = this.host.overlay?.(run, this.layout, stepIndex);
    this.canvas.replaceChildren(scene.svg, ...(overlay === undefined ? [] : [overlay]));
    this.position.textContent = positionText(run, stepIndex);
    if (run.view.script !== undefined)
      this.notes.replaceChildren(
        ...renderNotes(run, run.view.script, stepIndex, scene.legend, this.host.actions?.(stepIndex) ?? []),
      );
  }

  private seek(progress: number): void {
    this.progress = progress;
    const time = this.pacing?.timeAt(progress) ?? 0;
    this.scene?.seek(time, progress);
    this.timeline?.seek(time, this.run.showsAnomaly(this.stepIndex));
  }

  /** Ends the animation, shows the caption and schedules the next step if autoplay is on. */
  private finishStep(): void {
    this.cancelTimers();
    if (this.caption.classList.contains("past")) this.updateCaption();
    this.seek(1);
    if (this.stepIndex === this.run.steps.length - 1) this.playing = false;
    this.buttons.play.textContent = this.playing ? "Pause" : "Play";
    const wordCount = `${this.caption.textContent} ${this.notes.querySelector("p")?.textContent ?? ""}`
      .trim()
      .split(/\s+/).length;
    if (this.playing)
      this.autoplayTimer = setTimeout(() => this.goTo(this.stepIndex + 1, true), 700 + 260 * wordCount);
  }

  private updateCaption(): void {
    this.caption.classList.remove("past");
    const { steps, view, scriptLength } = this.run;
    // The verdict keeps its headline, and has its caption in the notes.
    const own = this.stepIndex <= scriptLength ? (view.script?.captions[this.stepIndex] ?? "") : "";
    this.caption.replaceChildren(...(own === "" ? renderCaption(steps[this.stepIndex]?.say ?? []) : [own]));
    fitCaption(this.caption);
  }

  /** Skips to the end of the current animation, or else starts the next step. */
  forward(): void {
    if (this.progress < 1) this.finishStep();
    else if (this.stepIndex < this.run.steps.length - 1) this.goTo(this.stepIndex + 1, true);
  }

  togglePlay(): void {
    this.playing = !this.playing;
    this.buttons.play.textContent = this.playing ? "Pause" : "Play";
    if (!this.playing) clearTimeout(this.autoplayTimer);
    else if (this.progress >= 1)
      this.goTo(this.stepIndex === this.run.steps.length - 1 ? 0 : this.stepIndex + 1, true);
  }

  /** Pauses at the end of the current step. */
  pause(): void {
    this.playing = false;
    this.finishStep();
  }

  /** Lets the user take over from the end of the current step. */
  private openPlayground(): void {
    this.pause();
    this.host.whatIf?.(this.run.steps[this.stepIndex]?.to ?? 0);
  }

  private toggleFullscreen(): void {
    if (document.fullscreenElement === null) void (this.host.screen ?? this.element).requestFullscreen();
    else void document.exitFullscreen();
  }

  /** Handles a key press. Returns whether the key is one of the player's shortcuts. */
  handleKey(event: KeyboardEvent): boolean {
    if (event.ctrlKey || event.metaKey || event.altKey) return false;
    const isButton = event.target instanceof HTMLButtonElement;
    const pause = (): void => {
      this.playing = false;
    };
    if (event.key === "ArrowRight" || event.key === "PageDown") {
      pause();
      if (this.progress >= 1 && !this.buttons.variant.hidden) this.host.nextVariant?.open();
      else this.forward();
    } else if (event.key === "ArrowLeft" || event.key === "PageUp") {
      pause();
      this.goTo(this.stepIndex - 1);
    } else if (event.key === "Home") this.goTo(0);
    else if (event.key === "End") this.goTo(Infinity);
    else if (event.key === " " && !isButton) this.togglePlay();
    else if (event.key === "f") this.toggleFullscreen();
    else if (event.key === "w") this.openPlayground();
    else if (event.key === "Escape" && this.host.close !== undefined) this.host.close();
    else return false;
    event.preventDefault();
    return true;
  }

  /** Lets the user change steps by swiping horizontally. */
  private enableSwipe(): void {
    let start: number | undefined;
    this.canvas.addEventListener(
      "pointerdown",
      (event) => (start = event.pointerType === "touch" ? event.clientX : undefined),
    );
    this.canvas.addEventListener("pointerup", (event) => {
      const distance = start === undefined ? 0 : event.clientX - start;
      start = undefined;
      if (distance > 40) this.goTo(this.stepIndex - 1);
      else if (distance < -40) this.forward();
    });
  }

  /** Renders every step as a still image for printing. */
  private renderPrintSheet(): void {
    const figures = this.run.steps.map(({ say: spans, to }, stepIndex) => {
      const scene = new Scene(this.run, this.layout, stepIndex);
      scene.seek(to, 1);
      const number = this.run.isScript ? `${positionText(this.run, stepIndex)}:` : stepIndex + 1;
      return htmlEl(
        "figure",
        {},
        htmlEl("figcaption", {}, htmlEl("b", {}, `${number} `), ...renderCaption(spans)),
        scene.svg,
      );
    });
    this.element.querySelector(".print-sheet")?.remove();
    this.element.append(htmlEl("div", { class: "print-sheet" }, ...figures));
  }
}
