// Form controls that the parts of the playground share.

import { htmlEl, type OptionalContent } from "../dom";
import { buttonEl } from "../elements";

export function button(label: string, onClick: () => void, className = ""): HTMLButtonElement {
  const element = buttonEl({ class: className }, label);
  element.addEventListener("click", onClick);
  return element;
}

/** Returns a button that shows `×`, and has `name` as its accessible name. */
export function closeButton(name: string, onClick: () => void): HTMLButtonElement {
  const element = button("×", onClick, "dismiss");
  element.ariaLabel = element.title = name;
  return element;
}

export const row = (...content: OptionalContent[]): HTMLElement =>
  htmlEl("div", { class: "row" }, ...content);

export function select(name: string, options: string[], selected: string): HTMLSelectElement {
  const element = htmlEl("select", { "aria-label": name }, ...options.map((option) => new Option(option)));
  element.value = selected;
  return element;
}
