// Opens and closes a report's walkthrough and playground as its current view says, and records their positions there.

import { openWalkthroughDialog } from "../animation/container";
import type { Report, View } from "../data";
import type { Editor } from "../editor/editor";
import { closePlayground, openPlayground } from "../playground/open";
import type { WasmClient } from "../wasm-client";
import type { CurrentView } from "./current-view";

export interface PlayersHost {
  report: Report;
  root: HTMLElement;
  wasm: WasmClient | undefined;
  editor: Editor | undefined;
  current: CurrentView;
  /** Returns the URL of the saved view. Absent if the run has no address. */
  url: (() => string) | undefined;
}

export class Players {
  private walkthrough: ReturnType<typeof openWalkthroughDialog> | undefined;
  private isPlaygroundOpen = false;
  /** What the players show. */
  private shown: { view?: View; step?: number | undefined; attempt?: string | undefined } = {};

  constructor(private readonly host: PlayersHost) {}

  get isPlayable(): boolean {
    return this.host.editor !== undefined && this.host.report.source?.kind === "story";
  }

  /** Opens the players that the current view refers to, and closes the others. */
  follow(): void {
    const { view, state } = this.host.current;
    const { step, attempt } = state;
    if (this.shown.view === view && this.shown.step === step && this.shown.attempt === attempt) return;

    const closesWalkthrough = this.walkthrough !== undefined && step === undefined;
    this.close();
    this.shown = { view, step, attempt };
    if (step !== undefined) this.openWalkthrough(view, step - 1);
    if (attempt !== undefined) this.openPlayground(0, attempt);
    // A redraw has replaced the button that opened it.
    if (closesWalkthrough)
      this.host.root.querySelector<HTMLElement>(".open-walkthrough")?.focus({ preventScroll: true });
  }

  close(): void {
    if (this.isPlaygroundOpen) closePlayground();
    this.walkthrough?.close();
    [this.walkthrough, this.isPlaygroundOpen] = [undefined, false];
  }

  /** Passes a key press to the walkthrough. Returns whether it was open. */
  handleKey(event: KeyboardEvent): boolean {
    const { walkthrough } = this;
    walkthrough?.player.handleKey(event);
    return walkthrough !== undefined;
  }

  private record(position: { step: number } | { attempt: string | undefined }): void {
    Object.assign(this.shown, position);
    this.host.current.record(position);
  }

  /** Opens the walkthrough at a zero-based step. */
  private openWalkthrough(view: View, step: number): void {
    const { current, report } = this.host;
    if (view.stage === null) return;
    const nextIndex = current.state.view + 1;
    const next = report.views[nextIndex];
    const open = (): void => void current.change({ view: nextIndex, step: 1 });
    this.walkthrough = openWalkthroughDialog(view, step, {
      onStep: (index) => this.record({ step: index + 1 }),
      close: () => void current.change({ step: undefined }),
      ...(next === undefined ? {} : { nextVariant: { name: next.name, open } }),
      whatIf: this.isPlayable ? (time) => this.openPlayground(time) : undefined,
    });
  }

  /** Opens the playground at `time`, or with the attempt that is encoded in `linked`. */
  openPlayground(time: number, linked?: string): void {
    const { wasm, editor, url } = this.host;
    const origin = editor?.playgroundOrigin();
    if (wasm === undefined || origin === undefined) return;
    const onChange = (attempt: string | undefined): void => this.record({ attempt });
    const link = (attempt: string): string => {
      onChange(attempt);
      return url?.() ?? "";
    };
    const onClose = (): void => {
      this.isPlaygroundOpen = false;
      onChange(undefined);
    };
    const start = { actions: [], reached: Math.round(time) };
    openPlayground(wasm, { origin, start, linked, link: url && link, onChange, onClose });
    this.isPlaygroundOpen = true;
  }
}
