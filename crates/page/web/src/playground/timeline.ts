// Shows the report of an attempt over the playground.

import type { Report } from "../data";
import { htmlEl } from "../dom";
import { ReportPage } from "../report-page";
import { button } from "./controls";

/** Opens a dialog in `parent`. */
export function openTimeline(report: Report, parent: Element): void {
  const root = htmlEl("div", { class: "run" });
  const note = htmlEl("p", {}, "This is the whole run, including what happens if you do nothing more.");
  const dialog = htmlEl("dialog", { class: "attempt-timeline", "aria-label": "Timeline" });
  const back = button("◂ Back to the playground", () => dialog.close());
  dialog.append(htmlEl("div", { class: "bar" }, back, note), root);
  // The playground's shortcuts do not apply here.
  dialog.addEventListener("keydown", (event) => event.stopPropagation());
  parent.append(dialog);
  dialog.showModal();
  const page = new ReportPage(report, root, undefined, false);
  dialog.addEventListener("close", () => {
    page.close();
    dialog.remove();
  });
}
