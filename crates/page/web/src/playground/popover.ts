// A menu that opens beside the node or message that it belongs to, or at the bottom of a small screen.

import { htmlEl } from "../dom";
import { closeButton } from "./controls";
import type { Menu } from "./menus";

const MARGIN = 12;

/** The parts of the playground that a menu should not cover. */
const OBSTACLES =
  ".top > *, .server, .link-target, .targets .label, nav > *, .history > *, .live-verdict > b, .side, .verdict, .scripted .caption";
/** The area that a menu may cover in order to be one pixel closer to its anchor. */
const AREA_PER_PIXEL = 50;

/** Returns the position, near `anchor`, at which a menu covers the least. */
function choosePosition(menu: HTMLElement, anchor: Element): [number, number] {
  const [{ width, height }, target] = [menu.getBoundingClientRect(), anchor.getBoundingClientRect()];
  const obstacles = [...(menu.parentElement?.querySelectorAll(OBSTACLES) ?? [])].map((part) =>
    part.getBoundingClientRect(),
  );
  let best = { left: MARGIN, top: MARGIN, cost: Infinity };
  for (let left = MARGIN; left + width + MARGIN <= innerWidth; left += MARGIN) {
    for (let top = MARGIN; top + height + MARGIN <= innerHeight; top += MARGIN) {
      // Each value is the length of the overlap or, if it is negative, of the gap.
      const overlap = (box: DOMRect): [number, number] => [
        Math.min(left + width, box.right) - Math.max(left, box.left),
        Math.min(top + height, box.bottom) - Math.max(top, box.top),
      ];
      const area = (box: DOMRect): number =>
        overlap(box).reduce((product, length) => product * Math.max(length + MARGIN / 2, 0), 1);
      const distance = Math.hypot(...overlap(target).map((length) => Math.min(length, 0)));
      const cost =
        obstacles.reduce((sum, box) => sum + area(box), 10 * area(target)) + AREA_PER_PIXEL * distance;
      if (cost < best.cost) best = { left, top, cost };
    }
  }
  return [best.left, best.top];
}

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
    const [left, top] = choosePosition(element, anchor);
    element.style.setProperty("--left", `${left}px`);
    element.style.setProperty("--top", `${top}px`);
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
