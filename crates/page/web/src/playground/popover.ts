// A menu that opens beside the node or message that it belongs to, or at the bottom of a small screen.

import { htmlEl } from "../dom";
import { closeButton } from "./controls";
import type { Menu } from "./menus";

const MARGIN = 12;

export class Popover {
  readonly element = htmlEl("div", { class: "popover", role: "dialog", hidden: "hidden" });
  /** The elements to focus on closing, in order of preference. */
  private returnTo: Element[] = [];
  private listeners: AbortController | undefined;

  get isOpen(): boolean {
    return this.listeners !== undefined;
  }

  /** Opens a menu. When it closes, `fallback` gets the focus if `anchor` no longer exists. */
  open({ title, content }: Menu, anchor: Element, fallback: HTMLElement): void {
    this.close();
    const { element } = this;
    element.ariaLabel = title;
    element.replaceChildren(
      htmlEl("h3", {}, title),
      ...content,
      closeButton("Close the menu", () => this.close()),
    );
    element.hidden = false;
    const [target, { width, height }] = [anchor.getBoundingClientRect(), element.getBoundingClientRect()];
    const clamp = (value: number, limit: number): number => Math.max(Math.min(value, limit - MARGIN), MARGIN);
    const fitsLeft = target.left - width - 2 * MARGIN >= 0;
    const left = fitsLeft ? target.left - width - MARGIN : target.right + MARGIN;
    element.style.setProperty("--left", `${clamp(left, innerWidth - width)}px`);
    element.style.setProperty("--top", `${clamp(target.top, innerHeight - height)}px`);
    (element.querySelector<HTMLElement>(".primary") ?? element.querySelector("button"))?.focus({
      preventScroll: true,
    });
    anchor.classList.add("selected");
    // A message is redrawn by the next action, and would take the focus with it.
    this.returnTo = anchor.matches(".message") ? [anchor, fallback] : [anchor];
    this.listeners = new AbortController();
    const closeIfOutside = ({ target: pressed }: Event): void => {
      if (pressed instanceof Node && !element.contains(pressed)) this.close();
    };
    addEventListener("pointerdown", closeIfOutside, { capture: true, signal: this.listeners.signal });
  }

  close(): void {
    if (this.listeners === undefined) return;
    this.listeners.abort();
    this.listeners = undefined;
    this.element.hidden = true;
    this.returnTo[0]?.classList.remove("selected");
    const next = this.returnTo.at(-1);
    if (next instanceof HTMLElement || next instanceof SVGElement) next.focus({ preventScroll: true });
  }
}
