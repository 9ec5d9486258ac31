// The controls below the timeline.

import { type WalkthroughStep, type View } from "../data";
import { renderCaption } from "../animation/caption";
import { htmlEl, present } from "../dom";
import { stepper, toolButton } from "../elements";
import { uncitedFaults } from "../timeline/faults";
import type { Viewport } from "../timeline/types";

/** Renders the buttons that step, zoom and show messages, and the caption of the step at the cursor. */
export function renderControls(
  view: View,
  viewport: Viewport,
  step: WalkthroughStep | undefined,
): HTMLElement[] {
  const zoomed = viewport.from !== view.window[0] || viewport.to !== view.window[1];
  const isEntire = viewport.from <= 0 && viewport.to >= view.end;
  const faults =
    viewport.showAllFaults === true ? "Show only cited faults" : `Show all ${view.faults.length} faults`;
  const count = view.messages.from.length;
  const messages = viewport.showAllMessages
    ? "Show only relevant messages"
    : `Show all ${count.toLocaleString("en")} messages${view.traced === undefined ? "" : " in the report"}`;
  return present(
    stepper(toolButton("◂", "Previous step (←)", "back"), "step", toolButton("▸", "Next step (→)", "next")),
    step && htmlEl("b", { class: "told" }, ...renderCaption(step.say)),
    stepper(toolButton("−", "Zoom out (-)", "out"), "zoom", toolButton("+", "Zoom in (+)", "in")),
    toolButton("entire run", "Show the entire run (0)", "zoom-all", isEntire),
    zoomed && toolButton("reset zoom", "Reset zoom to the initial view (p)", "zoom-reset"),
    toolButton("save SVG", "Save SVG of the visible range", "save-svg"),
    toolButton("save PNG", "Save PNG of the visible range", "save-png"),
    uncitedFaults(view).size > 0 && toolButton(faults, faults, "faults"),
    count > 0 && htmlEl("span", { class: "push" }, toolButton(messages, `${messages} (m)`, "messages")),
  );
}
