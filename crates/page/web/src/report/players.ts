// Opens a report's walkthrough and playground, and keeps their positions in the report's state.

import { openWalkthroughDialog } from "../animation/container";
import type { Report, View } from "../data";
import type { Editor } from "../editor/editor";
import type { ViewState } from "../link";
import { closePlayground, openPlayground } from "../playground/open";
import type { WasmClient } from "../wasm-client";

export interface PlayersHost {
  report: Report;
  wasm: WasmClient | undefined;
  editor: Editor | undefined;
  state: () => ViewState;
  view: () => View;
  openView: (index: number) => void;
  /** Writes the state to the URL fragment. */
  updateUrl: () => void;
  /** Returns a URL that opens the current state. Absent if the run has no address. */
  url: (() => string) | undefined;
}

export class Players {
  private walkthrough: ReturnType<typeof openWalkthroughDialog> | undefined;
  private isPlaygroundOpen = false;

  constructor(private readonly host: PlayersHost) {}

  get isPlayable(): boolean {
    return this.host.editor !== undefined && this.host.report.source?.kind === "story";
  }

  /** Opens the players that the state refers to, and closes the others. */
  restore(): void {
    const { step, attempt } = this.host.state();
    this.close();
    if (step !== undefined) this.openWalkthrough(step - 1);
    if (attempt !== undefined) this.openPlayground(0, attempt);
  }

  close(): void {
    if (this.isPlaygroundOpen) closePlayground();
    this.walkthrough?.close();
    [this.walkthrough, this.isPlaygroundOpen] = [undefined, false];
  }

  /** Passes a key press to the walkthrough. Returns whether it is open. */
  handleKey(event: KeyboardEvent): boolean {
    this.walkthrough?.player.handleKey(event);
    return this.walkthrough !== undefined;
  }

  /** Opens the walkthrough at a zero-based step. */
  openWalkthrough(step: number): void {
    const { host } = this;
    const view = host.view();
    if (view.stage === null) return;
    const close = (): void => {
      this.close();
      delete host.state().step;
      host.updateUrl();
    };
    const onStep = (index: number): void => {
      host.state().step = index + 1;
      // Updating the URL is slow, so do not delay the animation for it.
      setTimeout(host.updateUrl);
    };
    const nextIndex = host.state().view + 1;
    const next = host.report.views[nextIndex];
    const open = (): void => {
      host.state().step = 1;
      host.openView(nextIndex);
    };
    this.walkthrough = openWalkthroughDialog(view, step, {
      onStep,
      close,
      ...(next === undefined ? {} : { nextVariant: { name: next.name, open } }),
      whatIf: this.isPlayable ? (time) => this.openPlayground(time) : undefined,
    });
  }

  /** Opens the playground at `time`, or with the attempt that is encoded in `linked`. */
  openPlayground(time: number, linked?: string): void {
    const { host } = this;
    const { wasm, editor, url } = host;
    // The edits in a link have not been applied to the editor yet.
    const origin = editor?.playgroundOrigin(linked === undefined ? editor.session.edits : host.state().edits);
    if (wasm === undefined || origin === undefined) return;
    const save = (attempt: string | undefined): void => {
      host.state().attempt = attempt;
      host.updateUrl();
    };
    const link = (attempt: string): string => {
      save(attempt);
      return url?.() ?? "";
    };
    const onClose = (): void => {
      this.isPlaygroundOpen = false;
      save(undefined);
    };
    const start = { actions: [], reached: Math.round(time) };
    openPlayground(wasm, { origin, start, linked, link: url && link, onChange: save, onClose });
    this.isPlaygroundOpen = true;
  }
}
