// The grid itself: a row of seeds for each configuration, or a row of expectations for each scenario.

import { htmlEl, type Content } from "../dom";
import {
  runId,
  runUrl,
  SCRIPT_SUFFIX,
  STATUSES,
  type Cell,
  type Grid,
  type Row,
  type Run,
  type Status,
} from "./data";

const SEED_LEGEND: Record<Status, string> = {
  failed: "failed",
  inconclusive: "inconclusive",
  expected: "not linearizable, as the strategy permits",
  unrecorded: "not recorded",
  passed: "passed",
};
const EXPECTATION_LEGEND: Record<Status, string> = {
  ...SEED_LEGEND,
  expected: "passed, with the expected anomaly",
};

/** The number of cells on a line of a wide screen. */
const MAX_COLUMNS = 100;
/** The height of a bar, in percent, below which a rare failure could be overlooked. */
const MIN_BAR = 20;

export const swatch = (status: Status): HTMLElement =>
  htmlEl("i", { class: "swatch", "data-status": status });

export function runLink(run: Run, suffix: string, ...content: Content[]): HTMLElement {
  const id = runId(run) + suffix;
  return htmlEl("a", { href: runUrl(id), "data-run": id }, ...content);
}

function renderSeed({ label, text, status, percent, run }: Cell, row: Row, index: number): HTMLElement {
  const cell = run === null ? htmlEl("span") : runLink(run, status === "passed" ? "" : SCRIPT_SUFFIX);
  cell.className = "swatch";
  cell.dataset.status = status;
  cell.title = `${row.label}, ${label}: ${text}`;
  cell.ariaLabel = cell.title;
  // The arrow keys reach the other cells.
  cell.tabIndex = index === 0 ? 0 : -1;
  if (percent < 100) {
    cell.classList.add("partial");
    cell.style.setProperty("--share", `${Math.max(percent, MIN_BAR)}%`);
  }
  return cell;
}

function renderExpectation({ label, text, status, run }: Cell): HTMLElement {
  const content = [
    swatch(status),
    htmlEl("span", {}, label, " ", htmlEl("span", { class: "dim" }, text)),
    htmlEl("span", { class: "unseen" }, EXPECTATION_LEGEND[status]),
  ];
  return run === null ? htmlEl("span", {}, ...content) : runLink(run, "", ...content);
}

/** Moves the focus to the neighbouring cell, which may be in another row. */
function moveFocus(event: KeyboardEvent, container: HTMLElement): void {
  const cells = [...container.querySelectorAll<HTMLElement>("a")];
  const index = cells.findIndex((cell) => cell === event.target);
  if (index < 0 || !event.key.startsWith("Arrow") || event.altKey || event.metaKey) return;
  const isBackward = event.key === "ArrowLeft" || event.key === "ArrowUp";
  const isVertical = event.key === "ArrowUp" || event.key === "ArrowDown";
  const candidates = isBackward ? cells.slice(0, index).reverse() : cells.slice(index + 1);
  candidates.find((cell) => !isVertical || cell.offsetLeft === cells[index]?.offsetLeft)?.focus();
  event.preventDefault();
}

/** Labels some columns with their first seed, if a row fits on one line. */
function renderAxis(cells: Cell[]): HTMLElement[] {
  if (cells.length > MAX_COLUMNS) return [];
  const seeds = cells.map(({ label }) => /\d+/.exec(label)?.[0] ?? "");
  const digits = seeds.at(-1)?.length ?? 0;
  const interval = (cells.length > 25 ? 10 : digits > 3 ? 5 : 1) * (digits > 8 ? 3 : 1);
  const hasTick = (index: number): boolean =>
    index % interval === 0 && (index === 0 || index + interval <= cells.length);
  const ticks = seeds.map((seed, index) => htmlEl("span", {}, hasTick(index) ? seed : ""));
  return [
    htmlEl(
      "div",
      { class: "grid-row grid-axis dim", "aria-hidden": "true" },
      htmlEl("span", {}, "seed"),
      htmlEl("div", { class: "grid-seeds" }, ...ticks),
    ),
  ];
}

export function renderCells({ rows, has_seeds: hasSeeds }: Grid): HTMLElement {
  const used = new Set(rows.flatMap(({ cells }) => cells.map(({ status }) => status)));
  const legend = STATUSES.filter((status) => used.has(status)).map((status) =>
    htmlEl("li", {}, swatch(status), (hasSeeds ? SEED_LEGEND : EXPECTATION_LEGEND)[status]),
  );
  if (rows.some(({ cells }) => cells.some(({ percent }) => percent < 100)))
    legend.push(htmlEl("li", {}, `height: share of the cell’s runs, drawn as at least ${MIN_BAR}%`));
  const renderRow = (row: Row): HTMLElement =>
    htmlEl(
      "div",
      { class: "grid-row", role: "group", "aria-label": row.label },
      htmlEl("p", {}, htmlEl("b", {}, row.label), " ", htmlEl("span", { class: "dim small" }, row.summary)),
      htmlEl(
        "div",
        { class: hasSeeds ? "grid-seeds" : "expectations" },
        ...row.cells.map((cell, index) =>
          hasSeeds ? renderSeed(cell, row, index) : renderExpectation(cell),
        ),
      ),
    );
  const first = rows[0]?.cells ?? [];
  const element = htmlEl(
    "section",
    { class: "grid-cells", "aria-label": "Results" },
    htmlEl("ul", { class: "grid-legend dim small" }, ...legend),
    ...(hasSeeds ? renderAxis(first) : []),
    ...rows.map(renderRow),
  );
  if (hasSeeds) {
    element.style.setProperty("--columns", String(Math.min(first.length, MAX_COLUMNS)));
    element.classList.toggle("dense", first.length > MAX_COLUMNS);
    element.addEventListener("keydown", (event) => moveFocus(event, element));
  }
  return element;
}
