// The script editor beside its stage. Every control passes a new `ScriptView` to `show`, which derives the whole page from it.

import { at, type ScriptSource } from "../data";
import { download, htmlEl } from "../dom";
import { savedName } from "../editor/saved-run";
import { button } from "../playground/controls";
import { saveSvg } from "../report/save-figure";
import { copyToClipboard } from "../site/share";
import { pushUrl, replaceUrl } from "../url";
import { errorMessage, type WasmClient } from "../wasm-client";
import { Drafts } from "./drafts";
import { LineNumbers } from "./line-numbers";
import { renderNotation } from "./notation";
import { OrderSearch } from "./order-search";
import { ResultPane, type Editing, type Motion } from "./result-pane";
import { failure, ScriptSimulator, type FinishedResult, type Result } from "./simulator";
import { insertLine, isJson, linePositions, replaceStrategy, stepAtLine } from "./text";
import {
  afterTyping,
  isSameDraft,
  LINK_PREFIX,
  linkTo,
  readView,
  viewOfFragment,
  type Draft,
  type ScriptView,
} from "./view";
import { zip } from "./zip";

const NEW_SCRIPT = "# My script\nstrategy single-leader\nA writes X=1\nB reads X\n";
const BROKEN_LINK =
  "this link is incomplete\nhint: the editor shows your last script, and runs it when you change it";

/** The width of a character of the output, and the padding around it, in pixels. */
const CHARACTER_WIDTH = 7.9;
const PADDING = 24;

const fileName = ({ stage }: FinishedResult): string => savedName("script", stage.view, "steps");

export interface EditorOptions {
  /** The text for a first visit. */
  text: string;
  /** The scripts to offer, by title. */
  examples: Map<string, string>;
  /** Tells this editor's versions from those of others on the page. */
  name: string;
  /** Whether the page's URL holds the script. */
  ownsUrl: boolean;
  /** The heading, and any controls of the page, above the editor. */
  header: HTMLElement[];
}

/**
 * What has changed the view. A `choice`, such as another example, gets its own entry in the browser's history. A `button` changes
 * the current entry. Both bring the stage into view, unlike `typing`, `stepping`, and `loading` an entry or a link.
 */
type Cause = "choice" | "button" | "typing" | "stepping" | "loading";

/** The run of one draft. */
interface Simulation {
  draft: Draft;
  /** Absent until `finished` resolves. */
  result?: Result;
  finished?: Promise<void>;
}

export class ScriptEditor {
  readonly element: HTMLElement;
  private readonly text = htmlEl("textarea", {
    "aria-label": "Script",
    spellcheck: "false",
    autocapitalize: "off",
    autocomplete: "off",
  });
  private readonly example = htmlEl("select", { name: "example" });
  private readonly strategy = htmlEl("select", { name: "strategy" });
  private readonly undo = button("Undo", () => this.move(-1), "box");
  private readonly redo = button("Redo", () => this.move(1), "box");
  private readonly copy: HTMLButtonElement = button(
    "Copy link",
    () => void copyToClipboard(this.copy, linkTo(this.view) ?? ""),
    "box",
  );
  private readonly share = htmlEl("span");
  private readonly problem = htmlEl("pre", { class: "problem", role: "status" });
  private readonly command = htmlEl("p", { class: "command dim small" });
  private readonly tools: HTMLButtonElement[];
  private readonly simulator: ScriptSimulator;
  private readonly orders: OrderSearch;
  private readonly pane: ResultPane;
  private readonly lineNumbers: LineNumbers;
  private readonly drafts: Drafts;
  private readonly listeners = new AbortController();
  private view: ScriptView;
  /** The run of the view's draft. That of any earlier draft is discarded. */
  private simulation: Simulation | undefined;

  constructor(
    wasm: WasmClient,
    private readonly options: EditorOptions,
  ) {
    const key = `anachron-script ${location.pathname} ${options.name}`;
    this.drafts = new Drafts(key, { text: options.text, strategy: "" });
    this.view = { ...this.drafts.current, step: 0 };
    this.simulator = new ScriptSimulator(wasm, [options.text, ...options.examples.values()]);
    this.orders = new OrderSearch(this.simulator, (found) =>
      this.show({ ...found, step: 0 }, "choice", "play"),
    );
    this.tools = [
      this.orders.button,
      button("Save slide", () => void this.saveSlides("current"), "box"),
      button("Save all slides", () => void this.saveSlides("all"), "box"),
    ];
    this.pane = new ResultPane(this.tools, this.orders.status);
    const parts = [this.renderPane(), this.pane.element, this.pane.details];
    this.element = htmlEl("div", { class: "script-editor" }, htmlEl("div", {}, ...parts));
    this.lineNumbers = new LineNumbers(this.text);
    this.listen();
  }

  /** Shows the view of the page's address, or else the last version. Call this once the editor is in the document. */
  resume(): void {
    // The address can lag behind the last keystrokes, so after a reload the stored version is the newer.
    const [navigation] = performance.getEntriesByType("navigation") as PerformanceNavigationTiming[];
    if (this.drafts.isResumed && navigation?.type === "reload")
      this.show({ ...this.view, step: this.viewOfAddress()?.step ?? 0 }, "loading");
    else if (!this.followAddress()) this.show(this.view, "loading");
  }

  /** Shows a view. The earlier versions stay available to Undo. */
  open(view: ScriptView): void {
    this.show(view, "choice");
    this.pane.element.focus({ preventScroll: true });
  }

  close(): void {
    this.simulation = undefined;
    this.listeners.abort();
    this.orders.cancel();
    this.pane.close();
  }

  /** Makes a view the current one. This is the only way to change the page. */
  private show(view: ScriptView, cause: Cause, motion: Motion = "none"): void {
    this.view = view;
    if (cause === "typing") this.drafts.type(view);
    else if (cause !== "stepping") this.drafts.add(view);

    if (this.options.ownsUrl) this.drawLink(cause === "choice");
    this.orders.follow(view);

    const reveals = cause === "choice" || cause === "button";
    if (this.simulation === undefined || !isSameDraft(this.simulation.draft, view)) {
      const simulation: Simulation = { draft: view };
      this.simulation = simulation;
      this.keepingCaret(() => this.drawDraft());
      simulation.finished = this.simulate(simulation, motion, reveals);
    } else if (this.simulation.result !== undefined) this.drawStep(this.simulation.result);
    if (reveals) this.pane.reveal();
  }

  private async simulate(simulation: Simulation, motion: Motion, reveals: boolean): Promise<void> {
    const width = Math.max(0, Math.floor((this.pane.element.clientWidth - PADDING) / CHARACTER_WIDTH));
    const result = await this.simulator.run(simulation.draft, width);
    if (simulation !== this.simulation || result === undefined) return;
    simulation.result = result;
    this.keepingCaret(() => this.drawResult(result, motion));
    if (reveals) this.pane.reveal();
  }

  private drawLink(isNewEntry: boolean): void {
    const link = linkTo(this.view);
    if (isNewEntry) pushUrl();
    replaceUrl(link ?? location.pathname + location.search, this.view);
    if (link === undefined) this.share.replaceChildren("Too long for a link.");
    else if (!this.copy.isConnected) this.share.replaceChildren(this.copy);
  }

  /** Draws without moving the text under the user's caret. In one column, the stage is above it and changes its height. */
  private keepingCaret(draw: () => void): void {
    const { top } = this.text.getBoundingClientRect();
    draw();
    if (document.activeElement !== this.text) return;
    scrollBy({ top: this.text.getBoundingClientRect().top - top, behavior: "instant" });
  }

  /** Draws the controls of a draft that has not run yet. */
  private drawDraft(): void {
    const { text } = this.view;
    if (this.text.value !== text) this.text.value = text;
    this.drawStrategies([...this.strategy.options].map(({ value }) => value));
    this.example.value = [...this.options.examples].find(([, example]) => example === text)?.[0] ?? "";
    this.lineNumbers.update();
    this.problem.textContent = "";
    this.command.replaceChildren();
    this.pane.showProgress();

    // A disabled button would lose the focus.
    this.undo.ariaDisabled = String(!this.drafts.has(-1));
    this.redo.ariaDisabled = String(!this.drafts.has(1));
  }

  /** Fills the menu of strategies, which always has the script's own and the chosen one. */
  private drawStrategies(names: string[]): void {
    const { strategy } = this.view;
    const options = [...new Set(["", ...names, strategy])].map(
      (name) => new Option(name || "as in the script", name),
    );
    this.strategy.replaceChildren(...options);
    this.strategy.value = strategy;
  }

  private drawResult(result: Result, motion: Motion): void {
    const { text } = this.view;
    const isFinished = result.kind === "finished";
    // A scenario in JSON may have steps too, but not as lines of this text.
    const isEditable = isFinished && !isJson(text);
    for (const tool of this.tools) tool.disabled = !isFinished;
    if (isFinished) {
      this.drawStrategies(isEditable ? result.strategies : []);
      const positions = linePositions(text);
      this.lineNumbers.strikeOut(result.unusedLines.map((index) => at(positions, index)));
      const command = `anachron run ${fileName(result)} --expect-run ${result.stage.view.fingerprint ?? ""}`;
      this.command.replaceChildren("Run the saved script with ", htmlEl("code", {}, command));
      // `run` leaves a stated verdict to `catalogue`.
      if (result.hasFalseStatement) {
        const check = htmlEl("code", {}, `anachron catalogue ${fileName(result)}`);
        this.command.append(", and check its expectations with ", check);
      }
    } else {
      this.problem.textContent = `error: ${result.problem.message}`;
      this.lineNumbers.update(result.problem.lines);
    }

    this.pane.showResult(result, this.stepIn(result), motion, {
      onStep: (step) => this.show({ ...this.view, step }, "stepping"),
      editing: isEditable ? this.editing(result) : undefined,
      actions: (step) => (isFinished ? this.renderActions(result, step) : []),
    });
  }

  private drawStep(result: Result): void {
    const step = this.stepIn(result);
    const index = isJson(this.view.text) ? undefined : result.stage?.script.source.steps[step - 1];
    this.lineNumbers.mark(index === undefined ? undefined : linePositions(this.view.text)[index]);
    this.pane.showStep(step);
  }

  /** Returns the number of the view's step among those of its result. */
  private stepIn({ stage }: Result): number {
    const { text, step } = this.view;
    if (stage === undefined) return 0;
    const number = typeof step === "number" ? step : stepAtLine(text, stage.script.source, step.line);
    return Math.min(number, (stage.view.stage?.moments.length ?? 1) - 1);
  }

  private renderPane(): HTMLElement {
    const titles = [...this.options.examples.keys()];
    this.example.append(
      new Option("your own script", ""),
      ...titles.map((title, index) => new Option(`${index + 1}. ${title}`, title)),
    );
    const examples = titles.length === 0 ? [] : [htmlEl("label", {}, "Example", this.example)];
    const save = button("Save script", () => void this.saveScript(), "box");
    return htmlEl(
      "div",
      { class: "script-pane" },
      ...this.options.header,
      htmlEl("div", { class: "choices" }, ...examples, htmlEl("label", {}, "Strategy", this.strategy)),
      htmlEl("div", { class: "lines" }, this.text),
      htmlEl("p", { class: "outdated-note dim" }, "Struck-out lines do not apply to this run."),
      this.problem,
      htmlEl("p", { class: "buttons" }, this.undo, this.redo, this.share, save),
      this.command,
      renderNotation(),
    );
  }

  /** Renders the ways to go on from a step: to the option that allows it and, from the verdict, to the fix and the next example. */
  private renderActions({ stage, fix, permission }: FinishedResult, step: number): HTMLElement[] {
    const { source } = stage.script;
    const verdict = source.steps.length + 1;
    const actions = [];
    if (permission !== null && [permission.step, verdict].includes(step) && !isJson(this.view.text)) {
      const allowed = {
        text: replaceStrategy(this.view.text, source, permission.setup),
        strategy: "",
        step: verdict,
      };
      const label = `Allow step ${permission.step} with ${permission.option}`;
      actions.push(button(label, () => this.show(allowed, "choice"), "box allow"));
    }
    if (step !== verdict) return actions;

    if (fix !== null && !isJson(this.view.text)) {
      const label = `Fix it: run the same steps under ${fix}`;
      actions.push(button(label, () => this.show({ ...this.view, strategy: fix }, "choice"), "box fix"));
    }
    const next = this.example.value === "" ? undefined : this.example.options[this.example.selectedIndex + 1];
    if (next !== undefined)
      actions.push(button(`Next example: ${next.value}`, () => this.openExample(next.value), "box"));
    return actions;
  }

  private listen(): void {
    const { text, strategy, example } = this;
    text.addEventListener("input", () =>
      this.show(afterTyping(this.view, text.value, text.selectionStart), "typing"),
    );
    strategy.addEventListener("change", () =>
      this.show({ ...this.view, strategy: strategy.value }, "choice"),
    );
    example.addEventListener("change", () => this.openExample(example.value));

    // The text area's own history knows nothing of the lines that clicks have added.
    this.element.addEventListener("keydown", (event) => {
      const key = event.key.toLowerCase();
      if (!(event.ctrlKey || event.metaKey) || event.altKey || (key !== "z" && key !== "y")) return;
      event.preventDefault();
      this.move(key === "y" || event.shiftKey ? 1 : -1, event.target === text ? "loading" : "button");
    });
    this.element.addEventListener("click", ({ target }) => {
      if (target instanceof HTMLButtonElement && this.element.isConnected) this.pane.reveal();
    });
    addEventListener("popstate", () => this.followAddress(), { signal: this.listeners.signal });
  }

  /** Opens an example or, for an empty title, the last script that is none. */
  private openExample(title: string): void {
    const examples = [...this.options.examples.values()];
    const own = this.drafts.findLast(({ text }) => !examples.includes(text))?.text ?? NEW_SCRIPT;
    this.show({ text: this.options.examples.get(title) ?? own, strategy: "", step: 0 }, "choice");
  }

  private viewOfAddress(): ScriptView | undefined {
    // The entry also holds a script that is too long for a link.
    return this.options.ownsUrl ? (viewOfFragment(location.hash) ?? readView(history.state)) : undefined;
  }

  /** Shows the view of the current entry in the browser's history. Returns whether that entry is about a script. */
  private followAddress(): boolean {
    const view = this.viewOfAddress();
    if (view !== undefined) this.show(view, "loading");
    else if (this.options.ownsUrl && location.hash.startsWith(LINK_PREFIX)) {
      this.simulation = undefined;
      this.drawDraft();
      this.drawResult(failure(BROKEN_LINK), "none");
    } else return false;
    return true;
  }

  private move(offset: number, cause: Cause = "button"): void {
    if (!this.drafts.has(offset)) return;
    this.drafts.move(offset);
    this.show({ ...this.view, ...this.drafts.current }, cause);
  }

  /** Returns the functions with which the stage's menus add a line after the step that is shown. */
  private editing(result: FinishedResult): Editing {
    const { text, strategy } = this.view;
    const { source } = result.stage.script;
    const withLine = (line: string): Draft & { step: number } => ({
      strategy,
      ...addStep(text, source, this.stepIn(result), line),
    });
    return {
      tryLines: async (lines) => {
        const texts = lines.map((line) => withLine(line).text);
        const works = await this.simulator.tryOffers(texts, strategy, withLine("").step);
        return lines.filter((_, index) => works[index] === true);
      },
      addLine: (line) => this.show(withLine(line), "button", "step"),
    };
  }

  /** Resolves to the result of the current view, once that has run. */
  private async currentResult(): Promise<Result | undefined> {
    let awaited;
    while (awaited !== this.simulation) {
      awaited = this.simulation;
      await awaited?.finished;
    }
    return awaited?.result;
  }

  /** Downloads the script that gives this run on the command line, or else the unfinished text. */
  private async saveScript(): Promise<void> {
    const result = await this.currentResult();
    if (result?.kind === "finished") download(fileName(result), new Blob([result.saved]));
    else download("script.steps", new Blob([this.view.text]));
  }

  /** Downloads the slide of the step that is shown, or an archive of all slides and the diagram. */
  private async saveSlides(which: "current" | "all"): Promise<void> {
    const result = await this.currentResult();
    if (result?.kind !== "finished") return;
    const step = this.stepIn(result);
    try {
      const slides = await this.simulator.slides(this.view);
      if (which === "current") await saveSvg(...at(slides, step));
      else download("slides.zip", zip([...slides, ["diagram.svg", result.stage.script.slide]]));
    } catch (error) {
      this.problem.textContent = `error: ${errorMessage(error)}`;
    }
  }
}

/** Returns a text with a line after a step, and the number of the new step. */
function addStep(
  text: string,
  { insertions }: ScriptSource,
  after: number,
  line: string,
): { text: string; step: number } {
  const last = Math.min(after, insertions.length - 1);
  return { text: insertLine(text, at(insertions, last), line), step: last + 1 };
}
