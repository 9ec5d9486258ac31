// Browser tests of the walkthrough. Layout is checked on a sample of the catalogue, and interaction on
// reports in `PAGES`.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { openReport, launchBrowser } from "./browser.mjs";
import { sample } from "./sample.mjs";

const directory = mkdtempSync(join(tmpdir(), "anachron-walkthrough-"));
let browser;
before(async () => (browser = await launchBrowser()));
after(async () => {
  await browser.close();
  rmSync(directory, { recursive: true });
});

/** Runs in the page. Visits every step of every variant and returns the labels that overlap or overflow. */
async function findOverlaps() {
  const problems = [];
  // Exclude the padding above and below the glyphs.
  const glyphBox = (text) => {
    const { left, right, top, bottom } = text.getBoundingClientRect();
    const padding = (bottom - top) * 0.24;
    return { left, right, top: top + padding, bottom: bottom - padding };
  };
  const overlaps = (a, b) =>
    a.left < b.right - 1 && b.left < a.right - 1 && a.top < b.bottom - 1 && b.top < a.bottom - 1;
  const isVisible = (element) =>
    element.checkVisibility({ opacityProperty: true, visibilityProperty: true }) &&
    // `checkVisibility` ignores a hidden SVG group, whose children have no size.
    element.getBoundingClientRect().width > 0 &&
    element.textContent !== "";
  const views = [...document.querySelectorAll("[data-view]")].map((tab) => Number(tab.dataset.view));
  await document.fonts.ready;
  for (const view of views.length === 0 ? [undefined] : views) {
    if (view !== undefined) document.querySelector(`[data-view="${view}"]`).click();
    await new Promise((resolve) => requestAnimationFrame(() => requestAnimationFrame(resolve)));
    const variant = document.querySelector('[aria-selected="true"]')?.textContent ?? "";
    document.querySelector('[data-do="open-walkthrough"]').click();
    const player = document.querySelector(".player");
    for (let step = 1; ; step++) {
      const texts = [...player.querySelectorAll("svg text")].filter(isVisible).map((text) => ({
        text: text.textContent,
        box: glyphBox(text),
        card: text.closest("[data-server]"),
        svg: text.closest("svg"),
      }));
      const cards = [...player.querySelectorAll("[data-server]")]
        .filter(isVisible)
        .map((card) => ({ card, box: card.querySelector(".body").getBoundingClientRect() }));
      const report = (problem) => problems.push(`${variant} ${step}: ${problem}`);
      if (player.querySelector('[d*="NaN"], [transform*="NaN"]') !== null) report("a coordinate is NaN");
      const caption = player.querySelector(".caption");
      if (caption.scrollWidth > caption.clientWidth + 1 || caption.scrollHeight > caption.clientHeight + 1)
        report(`the caption overflows: ${caption.textContent}`);
      texts.forEach((label, index) => {
        for (const other of texts.slice(index + 1))
          if (overlaps(label.box, other.box)) report(`“${label.text}” overlaps “${other.text}”`);
        for (const { card, box } of cards)
          if (card !== label.card && overlaps(label.box, box))
            report(`“${label.text}” overlaps node ${card.dataset.server}`);
        if (label.card !== null) {
          const body = label.card.querySelector(".body").getBoundingClientRect();
          if (
            label.box.left < body.left ||
            label.box.right > body.right ||
            label.box.top < body.top ||
            label.box.bottom > body.bottom
          )
            report(`“${label.text}” overflows its node`);
        }
        const bounds = label.svg.getBoundingClientRect();
        if (label.box.left < bounds.left - 1 || label.box.right > bounds.right + 1)
          report(`“${label.text}” overflows the image`);
      });
      const next = player.querySelector(".next");
      if (next.disabled) break;
      next.click();
    }
    player.querySelector('[aria-label^="Close"]').click();
  }
  return problems;
}

test("labels do not overlap other labels or nodes in the catalogue's variants", async () => {
  const scenarios = readdirSync(new URL("../../../../scenarios", import.meta.url))
    .filter((name) => /(?<!schema)\.json$/.test(name))
    .map((name) => name.replace(".json", ""));
  assert.ok(scenarios.length > 60, `${scenarios.length} scenarios`);
  const context = await browser.newContext({ reducedMotion: "reduce" });
  const page = await context.newPage();
  const problems = [];
  for (const scenario of sample(scenarios, 24)) {
    const report = join(directory, `${scenario}.html`);
    const { status, stderr } = spawnSync(process.env.ANACHRON, [
      "run",
      scenario,
      "--small",
      "--report",
      report,
    ]);
    assert.ok([0, 1].includes(status), `${scenario}: ${stderr}`);
    await page.goto(`file://${report}`);
    await page.waitForSelector(".timeline svg");
    for (const [width, height] of [
      [1280, 720],
      [900, 600],
      [390, 780],
    ]) {
      await page.setViewportSize({ width, height });
      for (const problem of await page.evaluate(findOverlaps))
        problems.push(`${scenario} ${width} ${problem}`);
    }
  }
  await context.close();
  assert.equal(problems.length, 0, `${problems.length} overlaps:\n${problems.slice(0, 200).join("\n")}`);
});

test("the last step continues with the next variant", async () => {
  const { page, errors, close } = await openReport(browser, join(process.env.PAGES ?? "", "small.html"), {
    hash: "#asynchronous&moment=1",
  });
  assert.equal(await page.isVisible(".next-variant"), false);
  await page.keyboard.press("End");
  await page.click(".next-variant");
  await page.waitForFunction(() => location.hash.startsWith("#semi-synchronous&moment=1"));
  assert.deepEqual(errors, []);
  await close();
});

test("the URL opens a step, and keys navigate and close the walkthrough", async () => {
  const { page, errors, close } = await openReport(browser, join(process.env.PAGES ?? "", "small.html"), {
    hash: "#asynchronous&moment=6",
  });
  assert.match(await page.textContent(".caption"), /crashes with the only copy of 10/);
  await page.keyboard.press("ArrowLeft");
  await page.waitForFunction(() => location.hash.includes("moment=5"));
  await page.keyboard.press("End");
  await page.locator(".caption", { hasText: "not linearizable" }).waitFor();
  await page.pdf();
  assert.equal(await page.locator(".print-sheet").count(), 0, "the print sheet is removed after printing");
  await page.keyboard.press("Escape");
  await page.waitForSelector(".player", { state: "detached" });
  await page.waitForFunction(() => !location.hash.includes("moment"));
  assert.deepEqual(errors, []);
  await close();
});
