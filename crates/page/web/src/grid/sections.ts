// The parts around the grid: the findings by cause, the plot, and the terminal's tables and remarks.

import { htmlEl } from "../dom";
import { buttonEl, smallPrint } from "../elements";
import { copyToClipboard } from "../site/share";
import { runLink, swatch } from "./cells";
import { runId, SCRIPT_SUFFIX, STATUSES, type Finding, type Grid, type Section } from "./data";

/** The number of table rows or findings above which a list starts collapsed. */
const MAX_OPEN_ITEMS = 24;

const foldIfLong = (list: HTMLElement, length: number, summary: string): HTMLElement =>
  length > MAX_OPEN_ITEMS ? htmlEl("details", {}, htmlEl("summary", {}, summary), list) : list;

export function renderCommand(command: string): HTMLElement {
  const code = htmlEl("code", {}, command);
  const button = buttonEl({ class: "box" }, "Copy");
  button.addEventListener("click", () => void copyToClipboard(button, command));
  return htmlEl("div", { class: "grid-command small" }, code, button);
}

function renderFinding({ label, text, runs, command }: Finding, suffix: string): HTMLElement {
  const links = runs.map((run) => runLink(run, suffix, run.seed));
  const caption = htmlEl("span", { class: "dim" }, links.length === 1 ? "Seed" : "First seeds");
  const summary = htmlEl("summary", { class: "dim" }, "Replay command");
  const replay = command !== null && htmlEl("details", {}, summary, renderCommand(command));
  return htmlEl(
    "li",
    { class: "small" },
    htmlEl("p", {}, htmlEl("b", {}, label), ` ${text}`),
    htmlEl("div", { class: "grid-links" }, links.length > 0 && caption, ...links, replay),
  );
}

export function renderFindings({ findings, subjects, has_seeds: hasSeeds }: Grid): HTMLElement[] {
  const groups = STATUSES.flatMap((status) => {
    const own = findings.filter((finding) => finding.status === status);
    return [...new Set(own.map(({ cause }) => cause))].map((cause) => {
      const items = own
        .filter((finding) => finding.cause === cause)
        .map((finding) => renderFinding(finding, hasSeeds ? SCRIPT_SUFFIX : ""));
      const list = htmlEl("ul", {}, ...items);
      return htmlEl(
        "div",
        { class: "grid-row grid-cause" },
        htmlEl("h3", {}, swatch(status), cause),
        foldIfLong(list, items.length, `In ${items.length} rows`),
      );
    });
  });
  if (groups.length === 0) return [];
  const hints = [...new Set(subjects.map(({ hint }) => hint))]
    .filter(Boolean)
    .map((hint) => smallPrint(hint));
  return [htmlEl("section", {}, htmlEl("h2", {}, "Findings"), ...groups, ...hints)];
}

export function renderPlot({ plot }: Grid): HTMLElement[] {
  if (plot === null) return [];
  // As an image, the SVG cannot affect the page.
  const src = `data:image/svg+xml,${encodeURIComponent(plot)}`;
  const image = htmlEl("img", { src, alt: "A plot of the values in the tables below" });
  return [
    htmlEl(
      "section",
      {},
      htmlEl("h2", {}, "Plot"),
      htmlEl("div", { class: "scroll", tabindex: 0 }, image),
      htmlEl("a", { href: src, download: "plot.svg", class: "small" }, "Save as SVG"),
    ),
  ];
}

export function renderSection({ title, table, paragraphs }: Section): HTMLElement[] {
  const [heading = [], ...body] = table;
  const content: HTMLElement[] = paragraphs.map((text) => htmlEl("p", { class: "small grid-note" }, text));
  if (body.length > 0) {
    const rows = [
      htmlEl("tr", {}, ...heading.map((text) => htmlEl(text === "" ? "td" : "th", {}, text))),
      ...body.map((cells) => htmlEl("tr", {}, ...cells.map((text) => htmlEl("td", {}, text)))),
    ];
    const element = htmlEl("div", { class: "scroll", tabindex: 0 }, htmlEl("table", {}, ...rows));
    content.unshift(foldIfLong(element, body.length, `${body.length} rows`));
  }
  return content.length === 0 ? [] : [htmlEl("section", {}, htmlEl("h2", {}, title), ...content)];
}

/** Renders the form that opens any seed, including one that has no cell of its own. */
export function renderSeedForm({ subjects }: Grid, open: (id: string) => void): HTMLElement {
  const options = subjects.map(({ label }) => new Option(label));
  const subject = htmlEl("select", { "aria-label": "Row" }, ...options);
  const seed = htmlEl("input", {
    "aria-label": "Seed",
    placeholder: "seed",
    inputmode: "numeric",
    pattern: "\\d{1,20}",
    required: "required",
    size: 8,
  });
  const submit = htmlEl("button", { class: "box" }, "Open");
  const form = htmlEl("form", { class: "grid-form small" }, subject, seed, submit);
  form.addEventListener("submit", (event) => {
    event.preventDefault();
    open(runId({ subject: subject.selectedIndex, seed: seed.value }) + SCRIPT_SUFFIX);
  });
  return form;
}
