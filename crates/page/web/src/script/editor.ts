// The script editor beside its stage. Every change, whether typed or clicked, is a new version of the text, and runs at once.

import { FONTS } from "../animation/player";
import { at, loadReport, type ScriptSource } from "../data";
import { download, htmlEl } from "../dom";
import { decodeJson, encodeJson } from "../link";
import { button } from "../playground/controls";
import { copyToClipboard } from "../site/share";
import { replaceUrl } from "../url";
import type { WasmChannel } from "../wasm-client";
import { Drafts, isDraft, type Draft } from "./drafts";
import { LineNumbers } from "./line-numbers";
import { renderNotation } from "./notation";
import { ResultPane, type Outcome } from "./result-pane";
import {
  insertLine,
  linePositions,
  outdatedLines,
  replaceStrategy,
  stepAtLine,
  withoutStaleComments,
} from "./text";

export const LINK_PREFIX = "#script=";
/** Chat and mail programs truncate links to much longer scripts. */
const MAX_LINKED_LENGTH = 20_000;
const TAG = "script";

/** The width of a character of the output, and the padding around it, in pixels. */
const CHARACTER_WIDTH = 7.9;
const PADDING = 24;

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

/** The step to show after a change: a given one, one that was just added, or the one at the caret. */
type Destination = { step: number; isAdded?: boolean } | "caret";

/** A run as the simulator returns it. The figure holds its view. */
type ScriptResponse = Omit<Outcome, "view" | "script"> & { figure: string };

const messageOf = (error: unknown): string => (error instanceof Error ? error.message : String(error));

/** Returns the numbers of the lines at which the simulator has located errors. */
const wrongLines = (message: string): number[] =>
  [...message.matchAll(/^line (\d+)/gm)].map(([, line]) => Number(line));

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
  private readonly share = htmlEl("span");
  private readonly save = button("Save script", () => this.saveScript(), "box");
  private readonly problem = htmlEl("pre", { class: "problem", role: "status" });
  private readonly result = new ResultPane();
  private readonly lineNumbers: LineNumbers;
  private readonly drafts: Drafts;
  private readonly listeners = new AbortController();
  /** The lines of the current draft, once it has run. */
  private source: ScriptSource | undefined;
  /** The number of runs that were requested. Only the response to the last is shown. */
  private requests = 0;
  private step = 0;

  constructor(
    private readonly wasm: WasmChannel,
    private readonly options: EditorOptions,
  ) {
    const key = `anachron-script ${location.pathname} ${options.name}`;
    this.drafts = new Drafts(key, { text: options.text, strategy: "" });
    this.element = htmlEl(
      "div",
      { class: "script-editor" },
      htmlEl("div", {}, this.renderPane(), this.result.element),
    );
    this.lineNumbers = new LineNumbers(this.text);
    this.listen();
  }

  /** Shows the script of the page's link, or else the last version. Call this once the editor is in the document. */
  resume(): void {
    // A link can lag behind the last keystrokes, so after a reload the stored version is the newer.
    const [navigation] = performance.getEntriesByType("navigation") as PerformanceNavigationTiming[];
    if (this.drafts.isResumed && navigation?.type === "reload") this.update({ step: 0 });
    else this.followLink();
  }

  /** Shows a script at a step. The earlier versions stay available to Undo. */
  open(text: string, step: number): void {
    this.change({ text, strategy: "" }, { step });
    this.result.element.focus({ preventScroll: true });
  }

  close(): void {
    this.requests++;
    this.listeners.abort();
    this.result.close();
  }

  private renderPane(): HTMLElement {
    const titles = [...this.options.examples.keys()];
    this.example.append(
      new Option("your own script", ""),
      ...titles.map((title, index) => new Option(`${index + 1}. ${title}`, title)),
    );
    const examples = titles.length === 0 ? [] : [htmlEl("label", {}, "Example", this.example)];
    return htmlEl(
      "div",
      { class: "script-pane" },
      ...this.options.header,
      htmlEl("div", { class: "choices" }, ...examples, htmlEl("label", {}, "Strategy", this.strategy)),
      htmlEl("div", { class: "lines" }, this.text),
      htmlEl("p", { class: "outdated-note dim" }, "Struck-out lines do not apply to this run."),
      this.problem,
      htmlEl("p", { class: "buttons" }, this.undo, this.redo, this.share, this.save),
      renderNotation(),
    );
  }

  private listen(): void {
    this.text.addEventListener("input", () => {
      this.drafts.type(this.text.value);
      this.update("caret");
    });
    this.strategy.addEventListener("change", () =>
      this.change({ ...this.drafts.current, strategy: this.strategy.value }, { step: this.step }),
    );
    this.example.addEventListener("change", () => this.openExample(this.example.value));

    // The text area's own history knows nothing of the lines that clicks have added.
    this.element.addEventListener("keydown", (event) => {
      const key = event.key.toLowerCase();
      if (!(event.ctrlKey || event.metaKey) || event.altKey || (key !== "z" && key !== "y")) return;
      event.preventDefault();
      this.move(key === "y" || event.shiftKey ? 1 : -1);
    });
    addEventListener("hashchange", () => this.followLink(), { signal: this.listeners.signal });
  }

  private openExample(title: string): void {
    const text = this.options.examples.get(title);
    if (text !== undefined) this.change({ text, strategy: "" }, { step: 0 });
  }

  private followLink(): void {
    if (!this.options.ownsUrl || !location.hash.startsWith(LINK_PREFIX)) {
      this.update({ step: this.step });
      return;
    }
    const linked = decodeJson(location.hash.slice(LINK_PREFIX.length));
    const draft = { strategy: "", ...(typeof linked === "object" ? linked : {}) };
    if (isDraft(draft)) {
      this.change({ text: draft.text.replaceAll(/\r\n?/g, "\n"), strategy: draft.strategy }, { step: 0 });
      return;
    }
    this.requests++;
    this.showDraft();
    this.showProblem(
      "this link is incomplete\nhint: the editor shows your last script, and runs it when you change it",
    );
    this.result.showError(false);
  }

  private change(draft: Draft, destination: Destination): void {
    this.drafts.add(draft);
    this.update(destination);
  }

  private move(offset: number): void {
    if (!this.drafts.has(offset)) return;
    this.drafts.move(offset);
    this.update({ step: this.step });
  }

  private update(destination: Destination): void {
    this.showDraft();
    this.result.showProgress();
    void this.run(destination);
  }

  /** Makes the controls and the URL show the current draft. */
  private showDraft(): void {
    const { text } = this.drafts.current;
    if (this.text.value !== text) this.text.value = text;
    this.offerStrategies([...this.strategy.options].map(({ value }) => value));
    this.example.value = [...this.options.examples].find(([, example]) => example === text)?.[0] ?? "";
    this.lineNumbers.update();
    this.source = undefined;

    // A disabled button would lose the focus.
    this.undo.ariaDisabled = String(!this.drafts.has(-1));
    this.redo.ariaDisabled = String(!this.drafts.has(1));
    if (this.options.ownsUrl) this.updateLink();
  }

  private updateLink(): void {
    const { text, strategy } = this.drafts.current;
    if (text.length > MAX_LINKED_LENGTH) {
      replaceUrl(location.pathname + location.search);
      this.share.replaceChildren("Too long for a link.");
      return;
    }
    const link = new URL(LINK_PREFIX + encodeJson({ text, strategy }), location.href).href;
    const copy = button("Copy link", () => void copyToClipboard(copy, link), "box");
    replaceUrl(link);
    this.share.replaceChildren(copy);
  }

  /** Fills the menu of strategies, which always has the script's own and the chosen one. */
  private offerStrategies(names: string[]): void {
    const { strategy } = this.drafts.current;
    const options = [...new Set(["", ...names, strategy])].map(
      (name) => new Option(name || "as in the script", name),
    );
    this.strategy.replaceChildren(...options);
    this.strategy.value = strategy;
  }

  private showProblem(message: string): void {
    this.problem.textContent = message && `error: ${message}`;
    this.lineNumbers.update(wrongLines(message));
  }

  private async run(destination: Destination): Promise<void> {
    const request = ++this.requests;
    const { text } = this.drafts.current;
    let problem = "";
    const outcome = await this.simulate(text, request).catch((error: unknown) => {
      problem = messageOf(error);
      return this.simulateBefore(text, problem, request);
    });
    if (request !== this.requests) return;

    this.showProblem(problem);
    if (outcome !== undefined) this.showOutcome(outcome, destination);
    if (problem !== "") this.result.showError(outcome !== undefined);
  }

  /** Runs the lines before the first that `problem` names, so that an unfinished line leaves the stage in place. */
  private async simulateBefore(text: string, problem: string, request: number): Promise<Outcome | undefined> {
    const lines = text.split("\n");
    const wrong = Math.min(...wrongLines(problem));
    if (wrong > lines.length) return undefined;

    const start = lines.slice(0, wrong - 1).join("\n");
    try {
      return await this.simulate(start, request);
    } catch (error) {
      // A line may need a later one. An error of the whole script, such as that it has no step, is in line 1.
      if (!wrongLines(messageOf(error)).includes(1))
        return this.simulateBefore(start, messageOf(error), request);
      return this.simulate(`${start}\nshow`, request).catch(() => undefined);
    }
  }

  /** Runs a text. Resolves to `undefined` if a later request has replaced this one before it started. */
  private async simulate(typed: string, request: number): Promise<Outcome | undefined> {
    if (request !== this.requests) return undefined;
    const width = Math.max(0, Math.floor((this.result.element.clientWidth - PADDING) / CHARACTER_WIDTH));
    const text = withoutStaleComments(typed, [this.options.text, ...this.options.examples.values()]);
    this.wasm.dropQueued(TAG);

    // See `crates/browser/src/script.rs`.
    const params = { do: "script", ...this.drafts.current, text, width };
    const response = await this.wasm.request<ScriptResponse>(TAG, params, true);
    if (response === undefined) return undefined;

    const data = new DOMParser().parseFromString(response.figure, "text/html").querySelector("script");
    const view = data === null ? undefined : at((await loadReport(data)).views, 0);
    if (view?.script?.captions === undefined) throw new Error("the simulator is older than this page");
    await Promise.all(FONTS.map((font) => document.fonts.load(font)));
    return { ...response, view, script: view.script };
  }

  private showOutcome(outcome: Outcome, destination: Destination): void {
    const { source } = outcome.script;
    const { text } = this.drafts.current;
    this.offerStrategies(outcome.strategies);
    // A scenario in JSON may have steps too, but not as lines of this text.
    const hasLines = !/^\s*\{/m.test(text);
    this.source = hasLines ? source : undefined;
    if (hasLines) this.lineNumbers.strikeOut(outdatedLines(text, source));

    const caretLine = text.slice(0, this.text.selectionStart).split("\n").length - 1;
    const { step, isAdded = false } =
      destination === "caret" ? { step: stepAtLine(text, source, caretLine) } : destination;
    const editing = {
      tryLines: (lines: string[]) => this.tryLines(source, lines),
      addLine: (line: string) => this.addLine(source, line),
    };
    this.result.showOutcome(outcome, step, isAdded, {
      onStep: (shown) => this.markStep(shown),
      editing: hasLines ? editing : undefined,
      actions: this.renderActions(outcome),
    });
  }

  /** Renders the ways to go on from a verdict: to its fix, and to the next example. */
  private renderActions({ fix }: Outcome): HTMLElement[] {
    const actions = [];
    if (fix !== null) {
      const label = `Fix it: run the same steps under ${fix}`;
      const fixed = { ...this.drafts.current, strategy: fix };
      actions.push(button(label, () => this.change(fixed, { step: Infinity }), "box fix"));
    }
    const next = this.example.value === "" ? undefined : this.example.options[this.example.selectedIndex + 1];
    if (next !== undefined)
      actions.push(button(`Next example: ${next.value}`, () => this.openExample(next.value), "box"));
    return actions;
  }

  private markStep(step: number): void {
    this.step = step;
    const index = this.source?.steps[step - 1];
    this.lineNumbers.mark(index === undefined ? undefined : linePositions(this.drafts.current.text)[index]);
  }

  /** Returns the draft with a line after the step that is shown, and the number of the new step. */
  private withLine({ insertions }: ScriptSource, line: string): Draft & { step: number } {
    const step = Math.min(this.step, insertions.length - 1);
    const { text, strategy } = this.drafts.current;
    return { text: insertLine(text, at(insertions, step), line), strategy, step: step + 1 };
  }

  private async tryLines(source: ScriptSource, lines: string[]): Promise<string[]> {
    // Only the lines on the stage count, and not an unfinished one below them.
    const end = linePositions(this.drafts.current.text)[source.lines.length];
    const texts = lines.map((line) =>
      this.withLine(source, line)
        .text.split("\n", end === undefined ? undefined : end + 1)
        .join("\n"),
    );
    const request = { do: "offers", ...this.withLine(source, ""), texts };
    const results = await this.wasm.request<boolean[]>("offers", request, true).catch(() => undefined);
    return lines.filter((_, index) => results?.[index] === true);
  }

  private addLine(source: ScriptSource, line: string): void {
    const { step, ...draft } = this.withLine(source, line);
    this.change(draft, { step, isAdded: true });
  }

  /** Downloads the text, with the strategy of the menu as its own, so that the command line gives the same run. */
  private saveScript(): void {
    const { text, strategy } = this.drafts.current;
    let saved = text;
    if (strategy !== "" && this.source !== undefined)
      saved = replaceStrategy(text, this.source, [`strategy ${strategy}`]);
    else if (strategy !== "") saved = `${text.trimEnd()}\n# Run this with --strategy ${strategy}`;
    download("script.steps", new Blob([`${saved.trimEnd()}\n`]));
  }
}
