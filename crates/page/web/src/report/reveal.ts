// Keeps the timeline in the window after a button has changed it.

/** The height of the timeline that must be visible, in pixels. */
const MIN_VISIBLE = 200;
const MARGIN = 8;

/** Scrolls to `stage` unless enough of it is visible. `verdict` is above it, and stays in view if there is room. */
export function revealStage(stage: Element, verdict: Element): void {
  const { top, bottom, height } = stage.getBoundingClientRect();
  const needed = Math.min(height, MIN_VISIBLE);
  if (Math.min(bottom, innerHeight) - Math.max(top, 0) >= needed) return;

  const least = top + needed + MARGIN - innerHeight;
  scrollBy(0, Math.max(least, Math.min(verdict.getBoundingClientRect().top - MARGIN, 0)));
}
