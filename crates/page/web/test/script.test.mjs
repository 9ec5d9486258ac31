// Tests the reports and the slides that `anachron run` writes for scripts.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { fileURLToPath } from "node:url";
import { launchBrowser, openReport } from "./browser.mjs";
import { misplacedTexts } from "./misplaced-texts.mjs";
import { initialView } from "./report.mjs";

const SCRIPTS = fileURLToPath(new URL("../../../../scenarios/steps", import.meta.url));
const FIGURE = "figure svg:visible";
const directory = mkdtempSync(join(tmpdir(), "anachron-"));
let browser;
before(async () => (browser = await launchBrowser()));
after(async () => {
  await browser.close();
  rmSync(directory, { recursive: true });
});

function writeReport(script, name, ...options) {
  const file = join(directory, name);
  spawnSync(process.env.ANACHRON ?? "anachron", ["run", script, "--report", file, ...options]);
  return file;
}

const shippedScripts = () => readdirSync(SCRIPTS).filter((name) => name.endsWith(".steps"));

test("every shipped script has a legible figure", async () => {
  assert.ok(shippedScripts().length >= 18);
  const files = shippedScripts().map((name) => writeReport(join(SCRIPTS, name), `${name}.html`, "--small"));
  const { page, errors, close } = await openReport(browser, files[0], { ready: FIGURE });
  for (const file of files) {
    await page.goto(`file://${file}`);
    await page.waitForSelector(FIGURE);
    for (const width of [390, 1366]) {
      await page.setViewportSize({ width, height: 768 });
      assert.deepEqual(await misplacedTexts(page.locator(FIGURE)), [], `${file} at ${width}`);
      assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= window.innerWidth), file);
    }
  }
  assert.deepEqual(errors, []);
  await close();
});

/** Returns a slide's aspect ratio, and the size in points of its smallest text if it is 960 points wide. */
function measureSlide(svg) {
  const { width, height } = svg.viewBox.baseVal;
  const sizes = [...svg.querySelectorAll("text")].map((text) => parseFloat(getComputedStyle(text).fontSize));
  return { ratio: width / height, points: (Math.min(...sizes) * 960) / width };
}

test("every shipped script has a slide for each step, with no label under 14 points or over another", async () => {
  const page = await browser.newPage();
  await page.setContent(
    '<svg viewBox="0 0 960 540"><text y="20" font-size="9">a</text><text y="21">b</text></svg>',
  );
  assert.equal((await page.locator("svg").evaluate(measureSlide)).points, 9);
  assert.deepEqual(await misplacedTexts(page.locator("svg")), ["a", "b"]);

  for (const name of shippedScripts()) {
    const deck = join(directory, name);
    const report = writeReport(join(SCRIPTS, name), "deck.html", "--small", "--slides", deck);
    const files = readdirSync(deck).filter((file) => file.endsWith(".svg"));
    const slides = files.map((file) => readFileSync(join(deck, file), "utf8"));
    assert.equal(slides.length, initialView(report).script.source.steps.length + 2, name);
    assert.equal(new Set(slides.map((svg) => /viewBox="[^"]*"/.exec(svg)[0])).size, 1, name);

    await page.setContent(slides.join(""));
    for (const [number, slide] of (await page.locator("svg").all()).entries()) {
      const { ratio, points } = await slide.evaluate(measureSlide);
      assert.equal(ratio, 16 / 9);
      assert.ok(points >= 14, `${name}, slide ${number}: ${points} points`);
      assert.deepEqual(await misplacedTexts(slide), [], `${name}, slide ${number}`);
    }
  }
  await page.close();
});

test("a link opens a step with the state after it, and the page saves the figure of the command line", async () => {
  const script = join(directory, "siblings.steps");
  const steps = ["A writes X=1 at n2 reaching n2", "B writes X=2 at n3 reaching n3", "deliver all"];
  writeFileSync(script, ["strategy leaderless versions=version-vector", ...steps].join("\n"));
  const file = writeReport(script, "siblings.html", "--small");
  const { page, errors, close } = await openReport(browser, file, {
    hash: "#default&moment=2",
    ready: ".player",
  });
  await page.emulateMedia({ reducedMotion: "reduce" });
  const hasSiblings = async () => /[12] \| [12]/.test(await page.textContent('[data-server="0"]'));

  assert.equal(await hasSiblings(), false);
  await page.getByRole("button", { name: "Next step" }).click();
  assert.equal(await page.textContent(".caption"), "deliver all");
  assert.equal(await hasSiblings(), true);
  assert.match(page.url(), /#default&moment=3$/);

  await page.keyboard.press("Escape");
  await page.click(".open-walkthrough");
  await page.goBack();
  await page.waitForSelector(".player", { state: "detached" });
  assert.match(page.url(), /siblings\.html#default$/);

  const [download] = await Promise.all([page.waitForEvent("download"), page.getByText("Save SVG").click()]);
  const figure = readFileSync(writeReport(script, "siblings.svg"), "utf8");
  assert.equal(readFileSync(await download.path(), "utf8"), figure);
  assert.deepEqual(errors, []);
  await close();
});

test("What if opens the report's run in the editor, which keeps its text over a reload", async () => {
  const options = ["--strategy", "raft", "--inject-bug", "raft-commit-old-term"];
  const file = writeReport("lecture-7-failover", "what-if.html", ...options);
  const { page, errors, close } = await openReport(browser, file, { hash: "#moment=3", ready: ".player" });
  const done = '.result[data-state="done"]';

  await page.locator(".player").getByRole("button", { name: "What if" }).click();
  assert.equal(await page.getAttribute(done, "data-fingerprint"), initialView(file).fingerprint);
  assert.equal(await page.textContent(".caption"), "crash n1");

  await page.getByRole("button", { name: "Node n1" }).click();
  await page.getByRole("button", { name: "restart n1", exact: true }).click();
  await page.reload();
  await page.waitForSelector(done);
  assert.match(await page.inputValue("textarea"), /crash n1\nexpect nobody leads\nrestart n1\n/);

  await page.getByRole("button", { name: "Back to the report" }).click();
  await page.waitForSelector(".open-walkthrough");
  assert.deepEqual(errors, []);
  await close();
});
