// The report of a script. Its figure has steps on the axis, so it has no timeline or event log.

import { openWalkthroughDialog } from "../animation/container";
import { at, type Report, type ScriptRun, type View } from "../data";
import { htmlEl } from "../dom";
import { parseFragment } from "../link";
import { button } from "../playground/controls";
import { renderBanner, renderTabs } from "../report/header";
import { renderRemarks, ResultText } from "../report/result";
import { pushUrl, replaceUrl } from "../url";
import type { WasmClient } from "../wasm-client";
import { renderDrawing, saveButtons } from "./drawing";
import { ScriptEditor } from "./editor";
import { replaceStrategy } from "./text";
import { LINK_PREFIX, type Draft } from "./view";

export const isScriptReport = ({ views }: Report): boolean =>
  views.length > 0 && views.every(({ script }) => script !== undefined);

export class ScriptReport {
  private viewIndex: number;
  private walkthrough: ReturnType<typeof openWalkthroughDialog> | undefined;
  private editor: ScriptEditor | undefined;

  constructor(
    private readonly report: Report,
    private readonly root: HTMLElement,
    private readonly wasm: WasmClient | undefined,
    /** Whether this is a report file, which has its own URL, title and copy of the terminal's text. */
    private readonly standalone: boolean,
  ) {
    this.viewIndex = report.open;
    root.classList.add("live", "script-report");
    if (standalone) addEventListener("hashchange", () => this.restore(location.hash));
    document.addEventListener("keydown", (event) => this.walkthrough?.player.handleKey(event));
    this.restore(standalone ? location.hash : "");
  }

  private close(): void {
    this.walkthrough?.close();
    this.editor?.close();
    [this.walkthrough, this.editor] = [undefined, undefined];
  }

  private get view(): View {
    return at(this.report.views, this.viewIndex);
  }

  private get isEditable(): boolean {
    return this.wasm !== undefined && this.report.source !== null;
  }

  private restore(hash: string): void {
    if (hash.startsWith(LINK_PREFIX) && this.isEditable) {
      // An open editor follows the link itself.
      if (this.editor === undefined) this.openEditor()?.resume();
      return;
    }
    const { view, step, warning } = parseFragment(this.report, hash);
    this.close();
    this.viewIndex = view;
    this.render(warning);
    if (step !== undefined) this.openWalkthrough(step);
  }

  private updateUrl(step?: number): void {
    const moment = step === undefined ? "" : `&moment=${step}`;
    if (this.standalone) replaceUrl(`#${encodeURIComponent(this.view.name)}${moment}`);
  }

  /** Opens the stage at the step with a number. The start is 0. */
  private openWalkthrough(number: number): void {
    let shown = number;
    this.walkthrough = openWalkthroughDialog(this.view, number, {
      onStep: (step) => {
        shown = step;
        this.updateUrl(step);
      },
      close: () => {
        this.close();
        this.updateUrl();
      },
      whatIf: this.isEditable ? () => this.editAt(shown) : undefined,
    });
  }

  /** Returns the script, with any strategy and bugs that the command line has set. */
  private get draft(): Draft {
    const { script } = this.view;
    if (script === undefined) return { text: "", strategy: "" };
    const { lines, replacement } = script.source;
    const text = `${lines.join("\n")}\n`;
    // The editor's menu can choose a strategy, but only a line can inject a bug.
    if (replacement.length === 1) return { text, strategy: script.strategy };
    return { text: replaceStrategy(text, script.source, replacement), strategy: "" };
  }

  private editAt(step: number): void {
    this.openEditor()?.open({ ...this.draft, step });
  }

  /** Replaces the report with the editor. */
  private openEditor(): ScriptEditor | undefined {
    if (this.wasm === undefined) return undefined;
    this.close();
    const back = button("◂ Back to the report", () => this.openTab(this.viewIndex), "box back");
    const note =
      "The stage runs these lines. Of the command line's options, they have the strategy and its bugs.";
    this.editor = new ScriptEditor(this.wasm, {
      text: this.draft.text,
      examples: new Map(),
      name: this.standalone ? "" : (this.view.fingerprint ?? ""),
      ownsUrl: this.standalone,
      header: [htmlEl("p", {}, back), htmlEl("p", { class: "dim" }, note)],
    });
    this.root.replaceChildren(this.editor.element);
    return this.editor;
  }

  private render(warning: string): void {
    const { view, report, standalone } = this;
    const { script, status = "" } = view;
    if (script === undefined) return;
    const heading = { class: "headline", "data-verdict": view.verdict };
    this.root.replaceChildren(
      ...renderBanner(undefined, warning),
      ...this.renderTabs(),
      htmlEl(standalone ? "h1" : "h2", heading, status),
      ...(script.explanation === "" ? [] : [htmlEl("p", { class: "deck" }, script.explanation)]),
      // The explanation already has the caveats.
      ...renderRemarks({ ...view, caveats: [] }),
      this.renderButtons(script),
      htmlEl("figure", {}, renderDrawing(script)),
    );
    if (!standalone) return;

    const result = new ResultText(true);
    result.update(view);
    const command = htmlEl("p", { class: "dim small" }, "Command line: ", htmlEl("code", {}, view.command));
    this.root.append(result.element, command);
    document.title = `${report.title} · Anachron`;
    document.getElementById("story")?.replaceChildren(`${report.title} · ${script.strategy}`);
  }

  private renderTabs(): HTMLElement[] {
    const lists = renderTabs(this.report, this.viewIndex, () => undefined);
    const tabs = lists.flatMap((list) => [...list.querySelectorAll<HTMLElement>('[role="tab"]')]);
    for (const [index, tab] of tabs.entries()) {
      tab.addEventListener("click", () => this.openTab(index));
      tab.addEventListener("keydown", ({ key }) => {
        const offset = key === "ArrowLeft" ? -1 : key === "ArrowRight" ? 1 : 0;
        if (offset !== 0) this.openTab((index + offset + tabs.length) % tabs.length);
      });
    }
    return lists;
  }

  private openTab(index: number): void {
    this.close();
    this.viewIndex = index;
    this.render("");
    this.updateUrl();
    this.root.querySelector<HTMLElement>('[aria-selected="true"], .open-walkthrough')?.focus();
  }

  private renderButtons(script: ScriptRun): HTMLElement {
    const { steps } = script.source;
    const label = `▸ Walkthrough (${steps.length} ${steps.length === 1 ? "step" : "steps"})`;
    const open = (): void => {
      // Back then returns to the report.
      if (this.standalone) pushUrl();
      this.openWalkthrough(0);
    };
    return htmlEl(
      "p",
      { class: "buttons" },
      button(label, open, "box open-walkthrough"),
      ...(this.isEditable ? [button("What if…", () => this.editAt(0), "box")] : []),
      ...saveButtons(script),
    );
  }
}
