// The button *Try every order*, and the result of its search. Both belong to one draft, and end with it.

import { htmlEl } from "../dom";
import { button } from "../playground/controls";
import { withCode } from "../animation/script-notes";
import type { Orders, ScriptSimulator, Search } from "./simulator";
import { isSameDraft, type Draft } from "./view";

export class OrderSearch {
  readonly button = button("", () => this.toggle(), "box");
  readonly status = htmlEl("p", { class: "orders", role: "status" });
  private draft: Draft = { text: "", strategy: "" };
  private search: Search | undefined;
  private found: Orders | undefined;

  constructor(
    private readonly simulator: ScriptSimulator,
    /** Plays a script that the search has found. */
    private readonly play: (draft: Draft) => void,
  ) {}

  /** Follows the editor. Another draft cancels the search, and discards its result. */
  follow(draft: Draft): void {
    if (!isSameDraft(draft, this.draft)) this.cancel();
    this.draft = draft;
    this.render();
  }

  cancel(): void {
    this.search?.cancel();
    this.search = undefined;
    this.found = undefined;
  }

  private toggle(): void {
    if (this.search === undefined) void this.start();
    else this.cancel();
    this.render();
  }

  private async start(): Promise<void> {
    const search = this.simulator.tryEveryOrder(this.draft);
    this.search = search;
    const found = await search.result;
    if (this.search !== search || found === undefined) return;

    this.search = undefined;
    if (found.script !== null) this.play({ text: found.script, strategy: "" });
    this.found = found;
    this.render();
  }

  private render(): void {
    const { search, found } = this;
    this.button.textContent = search === undefined ? "Try every order" : "Cancel the search";
    if (search !== undefined) {
      if (this.status.querySelector("progress") === null)
        this.status.replaceChildren("Trying every order… ", htmlEl("progress", { "aria-label": "Search" }));
    } else if (found === undefined) this.status.replaceChildren();
    else {
      const note = found.script === null ? [] : ["The stage plays it, and Undo returns to your script."];
      const remarks = withCode([...found.remarks, ...note].join(" "));
      this.status.replaceChildren(htmlEl("b", {}, ...withCode(`${found.summary}.`)), " ", ...remarks);
    }
  }
}
