// Adapts the report's interactive view to a figure on a page of the site.

import { buttonEl } from "../elements";

/** Hides a chapter figure's controls, except for the walkthrough button, until the user asks for them. */
export function collapseFigure(figure: HTMLElement): void {
  const button = buttonEl({ class: "explore" });
  const setExpanded = (isExpanded: boolean): void => {
    figure.classList.toggle("collapsed", !isExpanded);
    button.setAttribute("aria-expanded", String(isExpanded));
    button.textContent = isExpanded ? "Show less" : "Explain and explore";
    // Reset the header's minimum height, which may have been measured while the tabs were visible.
    for (const header of figure.querySelectorAll<HTMLElement>("div.head")) header.style.minHeight = "";
  };
  button.addEventListener("click", () => {
    const isExpanding = figure.classList.contains("collapsed");
    setExpanded(isExpanding);
    if (!isExpanding) button.scrollIntoView({ block: "nearest" });
  });
  setExpanded(false);
  // The controls that the button reveals follow it in the tab order.
  figure.prepend(button);
}

/**
 * Labels each variant's tab with its title, and stores the selected title in `data-variant-title` for display
 * while the tabs are hidden. This is repeated after every redraw, because a redraw replaces the tabs.
 */
export function showVariantTitles(run: HTMLElement): void {
  new MutationObserver(() => {
    for (const tab of run.querySelectorAll<HTMLElement>('[role="tab"]:not([data-titled])')) {
      tab.dataset.titled = "";
      const label = [...tab.childNodes].find((node) => node instanceof Text);
      if (label === undefined) continue;
      const name = label.data;
      if (tab.title !== "" && tab.title !== name) [label.data, tab.title] = [tab.title, `--variant ${name}`];
      if (tab.getAttribute("aria-selected") === "true") run.dataset.variantTitle = label.data;
    }
  }).observe(run, { childList: true, subtree: true });
}
