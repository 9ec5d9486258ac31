// The parts of a report's header, other than its headline.

import { type DerivedRun, type PendingVariant, type Report, type View } from "../data";
import { verdictIcon } from "../panel";
import { htmlEl } from "../dom";
import { actionButton, buttonEl } from "../elements";

/** Renders the banner that describes a derived run or shows a warning, such as for a mismatched link. */
export function renderBanner(derived: DerivedRun | undefined, warning: string): HTMLElement[] {
  if (derived === undefined)
    return warning === ""
      ? []
      : [htmlEl("div", { class: "banner", role: "alert" }, htmlEl("p", {}, warning))];
  const back = actionButton("Back to the original run", "close-derived");
  return [htmlEl("div", { class: "banner", role: "status" }, htmlEl("p", {}, derived.description), back)];
}

/** Renders a tab for each variant. `edited` returns the view of a variant with the edits applied, or `null` until that is known. */
export function renderTabs(
  { views }: Report,
  current: number,
  edited: (index: number) => View | null | undefined,
): HTMLElement[] {
  if (views.length < 2) return [];
  const tabs = views.map((original, index) => {
    const view = edited(index);
    const selected = index === current;
    const state = { "aria-selected": String(selected), tabindex: selected ? 0 : -1 };
    return buttonEl(
      { role: "tab", ...state, "data-view": index, title: original.title },
      view === null ? htmlEl("span", { class: "dim" }, "…") : verdictIcon(view ?? original),
      original.name,
      view !== undefined && view !== original && htmlEl("span", { class: "dim small" }, "edited"),
    );
  });
  return [htmlEl("div", { class: "tabs", role: "tablist", "aria-label": "Variants" }, ...tabs)];
}

export function renderPendingVariants(
  pending: PendingVariant[],
  running: Set<PendingVariant>,
  run: (variant: PendingVariant) => void,
): HTMLElement[] {
  const buttons = pending.map((variant) => {
    const isRunning = running.has(variant);
    const button = buttonEl({ disabled: isRunning }, `${isRunning ? "Running" : "Run"} ${variant.name}`);
    button.addEventListener("click", () => run(variant));
    return button;
  });
  const label = htmlEl("span", { class: "dim" }, "Other variants");
  return buttons.length === 0 ? [] : [htmlEl("p", { class: "jumps small" }, label, ...buttons)];
}

/** Renders the buttons that open the walkthrough and, if the run is `playable`, the playground. */
export function renderPlayerButtons({ stage: walkthrough }: View, playable: boolean): HTMLElement[] {
  if (walkthrough === null) return [];
  const button = (name: string, action: string): HTMLElement =>
    buttonEl({ class: `box ${action}`, "data-do": action }, name);
  return [
    button(`▸ Walkthrough (${walkthrough.moments.length} steps)`, "open-walkthrough"),
    ...(playable ? [button("Playground", "open-playground")] : []),
  ];
}
