// The HTML elements that the report and the site have in common.

import type { View } from "./data";
import { htmlEl, type Attributes, type Content, type OptionalContent } from "./dom";
import { formatTime } from "./time";

/** Creates a button that does not submit a form. */
export const buttonEl = (attributes: Attributes, ...content: OptionalContent[]): HTMLButtonElement =>
  htmlEl("button", { type: "button", ...attributes }, ...content);

/** Creates a framed button. The page runs the `data-do` action of a clicked element. */
export const actionButton = (text: string, action: string, title = ""): HTMLElement =>
  buttonEl({ class: "box", "data-do": action, title }, text);

/** Creates a button for a `data-do` action, with `label` as its tooltip and accessible name. */
export const toolButton = (text: string, label: string, action: string, disabled = false): HTMLElement =>
  buttonEl({ "data-do": action, "aria-label": label, title: label, disabled }, text);

/** Creates a label between the buttons that step backwards and forwards. */
export const stepper = (back: Content, label: Content, forward: Content): HTMLElement =>
  htmlEl("span", { class: "step" }, back, label, forward);

/** Creates a button that shows a time and moves the cursor to it. `step` is as for `formatTime`. */
export const timeButton = (view: View, time: number, step?: number): HTMLElement =>
  buttonEl({ class: "time", "data-time": time }, formatTime(view, time, step));

export const smallPrint = (...content: Content[]): HTMLElement =>
  htmlEl("p", { class: "dim small" }, ...content);

/** Creates a section whose heading is also its accessible name. */
export const namedSection = (title: string, className: string, ...content: OptionalContent[]): HTMLElement =>
  htmlEl("section", { class: className, "aria-label": title }, htmlEl("h2", {}, title), ...content);

/** Creates a container that can be scrolled with the keyboard. */
export const scrollRegion = (name: string, content: Content): HTMLElement =>
  htmlEl("div", { class: "scroll", tabindex: 0, role: "region", "aria-label": name }, content);

export const rowHeading = (text: string): HTMLElement => htmlEl("th", { scope: "row" }, text);

export const tableRow = (heading: string, ...cells: Content[]): HTMLElement =>
  htmlEl("tr", {}, rowHeading(heading), ...cells.map((cell) => htmlEl("td", {}, cell)));

/** Creates a row of a table of events. */
export const eventRow = (time: HTMLElement, source: string, content: Content, className = ""): HTMLElement =>
  htmlEl("tr", { class: className }, htmlEl("td", {}, time), rowHeading(source), htmlEl("td", {}, content));

export const headingRow = (headings: string[]): HTMLElement =>
  htmlEl("tr", {}, ...headings.map((heading) => htmlEl("th", { scope: "col" }, heading)));

export const tableEl = (headings: HTMLElement, rows: HTMLElement[]): HTMLElement =>
  htmlEl("table", {}, htmlEl("thead", {}, headings), htmlEl("tbody", {}, ...rows));
