// Numbers the lines of a text area. Each number has a hidden copy of its line on top of the text, and so wraps to the same height.

import { htmlEl } from "../dom";
import { isComment } from "./text";

export class LineNumbers {
  private readonly gutter = htmlEl("div", { class: "line-numbers", "aria-hidden": "true" });

  constructor(private readonly text: HTMLTextAreaElement) {
    text.before(this.gutter);
    text.addEventListener("scroll", () => (this.gutter.scrollTop = text.scrollTop));
    this.update();
  }

  /** Shows a number for each line, and highlights those in `wrong`. */
  update(wrong: number[] = []): void {
    const rows = this.text.value.split("\n").map((line, index) => {
      const number = htmlEl("b", { class: wrong.includes(index + 1) ? "wrong" : "" }, String(index + 1));
      return htmlEl("div", { class: isComment(line) ? "comment" : "" }, number, htmlEl("span", {}, line));
    });
    this.gutter.replaceChildren(...rows);
    this.gutter.scrollTop = this.text.scrollTop;
  }

  /** Strikes out the lines at zero-based positions, until the next update. */
  strikeOut(positions: number[]): void {
    for (const position of positions) this.gutter.children[position]?.classList.add("outdated");
  }

  /** Marks the line at a zero-based position as the current one, and scrolls to it unless the user is typing. */
  mark(position: number | undefined): void {
    const numbers = [...this.gutter.children];
    numbers.forEach((number, index) => number.classList.toggle("current", index === position));

    const line = numbers[position ?? -1]?.getBoundingClientRect();
    if (line === undefined || document.activeElement === this.text) return;
    const { top, bottom } = this.text.getBoundingClientRect();
    if (line.top < top || line.bottom > bottom - line.height)
      this.text.scrollTop += line.top - (top + bottom) / 2;
  }
}
