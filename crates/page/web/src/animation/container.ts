// Containers for the walkthrough player: a modal dialog, or a figure embedded in a page.

import type { Report, View } from "../data";
import { htmlEl } from "../dom";
import { FONTS, Player, type PlayerHost } from "./player";

/** Shows a player in a dialog that fills the window. Returns the function that closes the dialog. */
export function openDialog(name: string, player: HTMLElement): () => void {
  const focused = document.activeElement;
  const background = [...document.body.children].filter(
    (element): element is HTMLElement => element instanceof HTMLElement && !element.inert,
  );
  const dialog = htmlEl(
    "div",
    { class: "walkthrough-dialog", role: "dialog", "aria-modal": "true", "aria-label": name },
    htmlEl("div", { class: "player-frame" }, player),
  );
  for (const element of background) element.inert = true;
  document.body.append(dialog);
  player.querySelector<HTMLElement>(".next")?.focus();
  return () => {
    for (const element of background) element.inert = false;
    dialog.remove();
    if (focused instanceof HTMLElement) focused.focus();
  };
}

/** Opens the walkthrough in a dialog that fills the window. */
export function openWalkthroughDialog(
  view: View,
  step: number,
  host: PlayerHost,
): { player: Player; close: () => void } {
  const player = new Player(view, host, step);
  const closeDialog = openDialog("Walkthrough", player.element);
  const close = (): void => {
    player.close();
    closeDialog();
  };
  return { player, close };
}

/**
 * Replaces the contents of `target` with a walkthrough. `data-variant` selects the run and `data-moment` the
 * initial step, starting at 1. The element emits a `moment` event whenever a step is shown. A `play` event
 * toggles playback, and a `go` event jumps to the step in its `detail`.
 */
export async function embedWalkthrough(
  report: Report,
  target: HTMLElement,
  whatIf?: PlayerHost["whatIf"],
): Promise<void> {
  const view = report.views.find(({ name }) => name === target.dataset.variant) ?? report.views[report.open];
  if (view === undefined || view.stage === null) return;
  const onStep = (step: number, stepCount: number): void =>
    void target.dispatchEvent(
      new CustomEvent("moment", { bubbles: true, detail: { moment: step + 1, of: stepCount } }),
    );
  // Wait for the fonts so that text is measured correctly on the first render.
  await Promise.all(FONTS.map((font) => document.fonts.load(font)));
  const player = new Player(
    view,
    { onStep, whatIf },
    Number(target.dataset.moment ?? 1) - 1,
    target.clientWidth || undefined,
  );
  target.replaceChildren(htmlEl("div", { class: "player-frame" }, player.element));
  target.addEventListener("play", () => player.togglePlay());
  target.addEventListener(
    "go",
    (event) => event instanceof CustomEvent && player.goTo(Number(event.detail) - 1),
  );
  target.addEventListener("keydown", (event) => void player.handleKey(event));
}
