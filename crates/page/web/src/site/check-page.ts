// The page that checks a visitor's own history, or opens their scenario in the playground.

import { loadReport } from "../data";
import { download, htmlEl, type Content } from "../dom";
import { isObject, parseJsonLossless, type Json } from "../editor/source";
import type { Fork } from "../playground/attempt";
import { button } from "../playground/controls";
import { openPlayground } from "../playground/open";
import { ReportPage } from "../report-page";
import { replaceUrl } from "../url";
import { errorMessage, type WasmClient } from "../wasm-client";
import { formField, isFormLink, linkToForm, restoreForm } from "./check-link";
import { copyToClipboard } from "./share";
import { downloadBar, preloadModule, toBase64 } from "./wasm-loader";

/**
 * The size of the largest file. Checking one takes about ten times as much memory. `wasm/src/check.rs` applies the
 * same limit after decompression, because a browser decompresses only the first member of a gzip file.
 */
const MAX_MEGABYTES = 20;
const MAX_BYTES = MAX_MEGABYTES * 1e6;
/** The size of the largest file whose text is offered for editing. */
const MAX_EDITABLE_BYTES = 200_000;
const TIMEOUT_MS = 600_000;
const TAG = "check";

/** The response to a `check` request. See `wasm/src/check.rs`. */
interface Checked {
  verdict: "pass" | "violation" | "empty" | "undecided";
  /** The verdict's line, which `text` may wrap. */
  heading: string;
  /** What the command line prints. */
  text: string;
  notes: string[];
  /** The report as HTML, unless the history has no verdict. */
  figure: string | null;
}

/** Returns whether a file is small, and was neither compressed nor in another encoding than UTF-8. */
const isEditable = (file: File, text: string): boolean =>
  file.size <= MAX_EDITABLE_BYTES && !text.includes("\ufffd") && !text.includes("\0");

/** Returns the fields of a text that may be a scenario. A history of one line can look the same. */
function parseScenario(text: string): Record<string, Json> | undefined {
  try {
    const json = parseJsonLossless(text);
    return isObject(json) && ("strategy" in json || "variants" in json) ? json : undefined;
  } catch {
    return undefined;
  }
}

export class CheckPage {
  private readonly result = htmlEl("section", { class: "result", "aria-label": "Result", tabindex: -1 });
  /** The file that was dropped or chosen last, unless text has been typed since. */
  private file: File | undefined;
  /** Counts the checks, so that one that was cancelled or superseded shows nothing. */
  private generation = 0;
  private report: ReportPage | undefined;

  constructor(
    private readonly form: HTMLFormElement,
    private readonly wasm: WasmClient,
  ) {
    preloadModule();
    form.after(this.result);
    form.querySelector("[data-limit]")?.append(` of up to ${MAX_MEGABYTES} MB`);
    form.addEventListener("submit", (event) => {
      event.preventDefault();
      void this.start();
    });
    const picker = this.field("file");
    picker.addEventListener("change", () => {
      this.choose([...(picker.files ?? [])]);
      // Choosing the same file again, after editing it, must be a change too.
      picker.value = "";
    });
    this.field("text").addEventListener("input", () => (this.file = undefined));
    addEventListener("dragover", (event) => event.preventDefault());
    addEventListener("drop", (event) => {
      const files = [...(event.dataTransfer?.files ?? [])];
      if (files.length > 0) event.preventDefault();
      this.choose(files);
    });
    form.addEventListener("keydown", (event) => {
      if (event.key === "Enter" && (event.ctrlKey || event.metaKey)) form.requestSubmit();
    });
    for (const example of form.querySelectorAll<HTMLElement>("[data-example]"))
      example.addEventListener("click", () => {
        form.reset();
        this.field("text").value = example.dataset.example ?? "";
        this.file = undefined;
        void this.start();
      });
    addEventListener("hashchange", () => this.followLink());
    this.followLink();
  }

  private followLink(): void {
    if (location.hash === "#formats") this.form.querySelector("details")?.setAttribute("open", "");
    if (!isFormLink(location.hash)) return;
    this.file = undefined;
    if (restoreForm(this.form, location.hash)) void this.start();
    else this.cancel("This link is incomplete, or has a setting that this page does not offer.");
  }

  /** Returns the buttons for the result of checking what the form holds now. */
  private actions(): HTMLElement[] {
    const field = this.field("text");
    if (field.value === "") return [];
    const file = this.file ?? new File([field.value], "history.txt");
    const link = linkToForm(this.form);
    const copy = button("Copy link", () => void copyToClipboard(copy, link ?? ""), "button");
    return [
      button("Edit", () => field.focus(), "button"),
      button("Save history", () => download(file.name, file), "button"),
      link === undefined ? htmlEl("span", {}, "This history is too long for a link.") : copy,
    ];
  }

  private field(name: string): HTMLInputElement {
    return formField(this.form, name);
  }

  private choose([file, ...others]: File[]): void {
    if (file === undefined) return;
    if (others.length > 0) {
      this.cancel("Drop one file at a time. To check several as one history, use anachron check --merge.");
      return;
    }
    this.file = file;
    this.field("text").value = "";
    void this.start();
  }

  private show(state: string, ...content: Content[]): void {
    this.report?.close();
    this.result.dataset.state = state;
    this.result.replaceChildren(...content);
    this.result.focus();
  }

  private cancel(message: string): void {
    this.generation++;
    this.wasm.cancel(TAG);
    this.show("cancelled", htmlEl("p", {}, message));
  }

  private async start(): Promise<void> {
    this.cancel("");
    const { generation } = this;
    const isCurrent = (): boolean => generation === this.generation;
    const file = this.file ?? new File([this.field("text").value], "history.txt");
    const cancel = button("Cancel", () => this.cancel("The check was cancelled."), "button");
    this.show("busy", htmlEl("p", { class: "actions" }, `Checking ${file.name}…`, downloadBar(), cancel));
    try {
      if (file.size > MAX_BYTES)
        throw new Error(
          `the history is larger than ${MAX_MEGABYTES} MB. Use anachron check on the command line instead.`,
        );
      const [text, contents] = await Promise.all([file.text(), toBase64(file)]);
      const scenario = parseScenario(text);
      if (!isCurrent()) return;
      if (file === this.file && isEditable(file, text)) this.field("text").value = text;
      const check = (): Promise<void> => {
        // A file's contents enter a link, and with it the browser's history, only on request.
        const link = this.file === undefined ? linkToForm(this.form) : undefined;
        if (link !== undefined) replaceUrl(link);
        return this.check(file.name, contents);
      };
      replaceUrl(location.pathname + location.search);
      if (scenario === undefined) await check();
      else
        await this.play(file.name, scenario).catch(async (error: unknown) => {
          // If it is no history either, the error in the scenario is the useful one.
          if (isCurrent()) await check().catch(() => Promise.reject(error as Error));
        });
    } catch (error) {
      const message = errorMessage(error);
      if (isCurrent())
        this.show("error", htmlEl("pre", { role: "alert" }, `error: ${file.name}: ${message}`));
    }
  }

  private async check(name: string, contents: string): Promise<void> {
    const value = (field: string): string => this.field(field).value.trim();
    const request = {
      do: "check",
      name,
      contents,
      model: value("model"),
      expect: value("expect"),
      initial_text: value("initial"),
      mapping: value("mapping"),
      observes_failed_cas: value("cas") !== "",
    };
    const actions = this.actions();
    const checked = await this.wasm.request<Checked>(TAG, request, true, TIMEOUT_MS);
    if (checked === undefined) return;
    const data = new DOMParser().parseFromString(checked.figure ?? "", "text/html").querySelector("script");
    const root = htmlEl("div", { class: "run" });
    this.show(
      checked.verdict,
      htmlEl("h2", {}, checked.heading),
      htmlEl("p", { class: "actions" }, ...actions),
      // The report has the notes too.
      ...(data === null
        ? checked.notes.map((note) => htmlEl("p", { class: "note" }, `Note: ${note}`))
        : [root]),
      // The module has no real clock.
      htmlEl("pre", { class: "output", tabindex: 0 }, checked.text.replace(/( · |\n)checking took .*/, "")),
    );
    if (data !== null) this.report = new ReportPage(await loadReport(data), root, undefined, false);
    this.result.scrollIntoView();
  }

  private async play(name: string, file: Record<string, Json>): Promise<void> {
    const fork = await this.wasm.request<Fork>(TAG, { do: "fork", story: JSON.stringify(file) });
    if (fork === undefined) return;
    // The playground lists a scenario's variants, and a fork always has one.
    const scenario = "variants" in file ? file : parseJsonLossless(fork.scenario);
    const origin = { scenario, variant: fork.variant, seed: fork.seed };
    const open = (): void => openPlayground(this.wasm, { origin, start: { actions: [], reached: 0 } });
    const reopen = button("Open it in the playground", open, "button");
    this.show("scenario", htmlEl("p", { class: "actions" }, `${name} is a scenario.`, reopen));
    open();
  }
}
