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
import { insertLine, linePositions, replaceStrategy, stepAtLine } from "./text";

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

export class ScriptEditor {
  readonly element: HTMLElement;
  private readonly text = htmlEl("textarea", {
    "aria-label": "Script",
    wrap: "off",
    spellcheck: "false",
    autocapitalize: "off",
    autocomplete: "off",
  });
  private readonly example = htmlEl("select", { name: "example" });
  private readonly strategy = htmlEl("select", { name: "strategy" }, new Option("as in the script", ""));
  private readonly undo = button("Undo", () => this.move(-1), "box");
  private readonly redo = button("Redo", () => this.move(1), "box");
  private readonly share = htmlEl("span");
  private readonly save = button("Save script", () => this.saveScript(), "box");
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
    this.example.append(new Option("your own script", ""), ...titles.map((title) => new Option(title)));
    const examples = titles.length === 0 ? [] : [htmlEl("label", {}, "Example", this.example)];
    return htmlEl(
      "div",
      { class: "script-pane" },
      ...this.options.header,
      htmlEl("div", { class: "choices" }, ...examples, htmlEl("label", {}, "Strategy", this.strategy)),
      htmlEl("div", { class: "lines" }, this.text),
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
    this.example.addEventListener("change", () => {
      const text = this.options.examples.get(this.example.value);
      if (text !== undefined) this.change({ text, strategy: "" }, { step: 0 });
    });

    // The text area's own history knows nothing of the lines that clicks have added.
    this.element.addEventListener("keydown", (event) => {
      const key = event.key.toLowerCase();
      if (!(event.ctrlKey || event.metaKey) || event.altKey || (key !== "z" && key !== "y")) return;
      event.preventDefault();
      this.move(key === "y" || event.shiftKey ? 1 : -1);
    });
    addEventListener("hashchange", () => this.followLink(), { signal: this.listeners.signal });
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
    this.result.showError(
      "this link is incomplete\nhint: the editor shows your last script, and runs it when you change it",
    );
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
    const { text, strategy } = this.drafts.current;
    if (this.text.value !== text) this.text.value = text;
    this.offerStrategies([strategy]);
    this.strategy.value = strategy;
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

  private offerStrategies(names: string[]): void {
    const offered = [...this.strategy.options].map(({ value }) => value);
    this.strategy.append(...names.filter((name) => !offered.includes(name)).map((name) => new Option(name)));
  }

  private async run(destination: Destination): Promise<void> {
    const request = ++this.requests;
    try {
      const outcome = await this.simulate();
      if (request === this.requests && outcome !== undefined) this.showOutcome(outcome, destination);
    } catch (error) {
      if (request !== this.requests) return;
      const message = error instanceof Error ? error.message : String(error);
      this.lineNumbers.update([...message.matchAll(/^line (\d+)/gm)].map(([, line]) => Number(line)));
      this.result.showError(message);
    }
  }

  /** Runs the current draft. Resolves to `undefined` if a later run has replaced this one before it started. */
  private async simulate(): Promise<Outcome | undefined> {
    const width = Math.max(0, Math.floor((this.result.element.clientWidth - PADDING) / CHARACTER_WIDTH));
    this.wasm.dropQueued(TAG);

    // See `crates/page/src/script/request.rs`.
    const request = { do: "script", ...this.drafts.current, width };
    const response = await this.wasm.request<{ text: string; figure: string }>(TAG, request, true);
    if (response === undefined) return undefined;

    const data = new DOMParser().parseFromString(response.figure, "text/html").querySelector("script");
    const view = data === null ? undefined : at((await loadReport(data)).views, 0);
    if (view?.script?.source === undefined) throw new Error("the simulator is older than this page");
    await Promise.all(FONTS.map((font) => document.fonts.load(font)));
    return { view, script: view.script, text: response.text };
  }

  private showOutcome(outcome: Outcome, destination: Destination): void {
    const { source } = outcome.script;
    const { text } = this.drafts.current;
    this.offerStrategies(source.strategies);
    // A scenario in JSON may have steps too, but not as lines of this text.
    const hasLines = linePositions(text).length === source.lines.length && !/^\s*\{/m.test(text);
    this.source = hasLines ? source : undefined;

    const caretLine = text.slice(0, this.text.selectionStart).split("\n").length - 1;
    const { step, isAdded = false } =
      destination === "caret" ? { step: stepAtLine(text, source, caretLine) } : destination;
    this.result.showOutcome(outcome, step, isAdded, {
      onStep: (shown) => this.markStep(shown),
      addLine: hasLines ? (line) => this.addLine(source, line) : undefined,
    });
  }

  private markStep(step: number): void {
    this.step = step;
    const index = this.source?.steps[step - 1];
    this.lineNumbers.mark(index === undefined ? undefined : linePositions(this.drafts.current.text)[index]);
  }

  private addLine({ insertions }: ScriptSource, line: string): void {
    const step = Math.min(this.step, insertions.length - 1);
    const { text, strategy } = this.drafts.current;
    this.change(
      { text: insertLine(text, at(insertions, step), line), strategy },
      { step: step + 1, isAdded: true },
    );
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
