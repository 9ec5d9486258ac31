// Browser tests of the HTML reports that `anachron` wrote to the directory in `PAGES`.
import assert from "node:assert/strict";
import { readFileSync, readdirSync, statSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { openReport, launchBrowser } from "./browser.mjs";
import { overlappingLabels, crossedLabels } from "./geometry.mjs";
import {
  LINEARIZABLE,
  nextFrame,
  initialHeadline,
  initialView,
  waitForVariant,
  VIOLATION,
} from "./report.mjs";
import { comparesWording, sample } from "./sample.mjs";

const directory = process.env.PAGES ?? "";
const file = (name) => join(directory, `${name}.html`);
const axe = readFileSync(createRequire(import.meta.url).resolve("axe-core/axe.min.js"), "utf8");
let browser;
before(async () => (browser = await launchBrowser()));
after(async () => await browser.close());

test("the initial view shows the headline, counterexample and node values", async () => {
  const { page, errors, close } = await openReport(browser, file("lost-acked-write-on-failover"));
  assert.equal(await page.textContent(VIOLATION), initialHeadline(file("lost-acked-write-on-failover")));
  assert.equal(await page.textContent("h1 .got"), "5");
  assert.equal(await page.textContent("h1 .want"), "10");
  assert.deepEqual((await page.locator(".op .num").allTextContents()).sort(), ["op1", "op2", "op3"]);
  assert.deepEqual([...new Set(await page.locator(".explanation button.n").allTextContents())].sort(), [
    "op1",
    "op2",
    "op3",
  ]);
  const nodeLabels = await page.$$eval(".on", (texts) => texts.map((text) => text.textContent));
  assert.ok(
    nodeLabels.some((text) => text.includes("10")) && nodeLabels.some((text) => text.includes("5")),
    `nodes show ${nodeLabels}`,
  );
  assert.equal(
    (await page.locator(".held.got").count()) > 0,
    true,
    "the node that returned the anomalous result is highlighted",
  );
  assert.equal(await page.locator(".op.got").count(), 1);
  assert.ok((await page.locator(".explanation li").count()) >= 3);
  assert.deepEqual(errors, []);
  await close();
});

test("neither of two contradictory results is marked as expected", async () => {
  const { page, errors, close } = await openReport(browser, file("version-vector-3-1-siblings"));
  assert.equal(await page.textContent(VIOLATION), initialHeadline(file("version-vector-3-1-siblings")));
  assert.deepEqual([...new Set(await page.locator("h1 .got").allTextContents())].sort(), ["a3", "b2"]);
  const marked = await page.$$eval(".held.got", (bars) => bars.map((bar) => bar.getAttribute("data-node")));
  assert.deepEqual(marked, ["0", "1"]);
  assert.equal(await page.locator(".op.want, .held.want").count(), 0);
  assert.deepEqual(errors, []);
  await close();
});

test("keyboard shortcuts step, zoom and switch variants, and the URL restores the view", async () => {
  const { page, errors, close } = await openReport(browser, file("lost-acked-write-on-failover"));
  const {
    window: [from],
    stage: walkthrough,
  } = initialView(file("lost-acked-write-on-failover"));
  const [, second] = new Set(walkthrough.moments.map(({ to }) => to).filter((time) => time > from));
  await page.keyboard.press("ArrowRight");
  await page.keyboard.press("ArrowRight");
  // The URL is updated at the end of a redraw.
  await page.waitForFunction((time) => location.hash.split("&").includes(`at=${time}`), second);
  const state = await page.textContent(".state h2");
  await page.keyboard.press("+");
  await page.keyboard.press("m");
  await page.waitForFunction(() => location.hash.split("&").includes("all"));
  const hash = await page.evaluate(() => location.hash);
  await page.keyboard.press("]");
  await waitForVariant(page, 1);
  const reopened = await openReport(browser, file("lost-acked-write-on-failover"), { hash });
  assert.equal(await reopened.page.textContent(".state h2"), state);
  assert.deepEqual([...errors, ...reopened.errors], []);
  await reopened.close();
  await close();
});

test("clicking an operation highlights the path of its value", async () => {
  const { page, close } = await openReport(browser, file("lost-acked-write-on-failover"));
  await page.locator(".op.got rect").first().click();
  await page.waitForSelector(".msg.lit", { state: "attached" });
  assert.ok((await page.locator(".op.lit").count()) >= 2, "the read and its write");
  await close();
});

test("a dependency cycle is drawn, and clicking an edge shows its explanation", async () => {
  const { page, errors, close } = await openReport(browser, file("two-doctors-on-call"));
  const labels = await page.$$eval(".link text", (texts) => texts.map((text) => text.textContent));
  assert.deepEqual(labels.sort(), ["alice: on, not off", "bob: on, not off"]);
  assert.equal(await page.locator(".op.got, .held.got").count(), 0, "neither transaction is singled out");
  const label = await page.locator(".link").first().getAttribute("aria-label");
  const { cycle, proof } = initialView(file("two-doctors-on-call"));
  assert.equal(label, `${cycle[0].label}: ${proof[cycle[0].said]}`);
  assert.match(label, /\brw\b/);
  await page.locator(".link text").first().click();
  assert.ok(label.endsWith(await page.textContent(".card")), label);
  await page.keyboard.press("+");
  await page.waitForFunction(() => location.hash.includes("from="));
  assert.equal(await page.locator(".card").count(), 1, "the tooltip survives a redraw");
  await page.locator(".link text").first().click();
  await page.waitForSelector(".card", { state: "detached" });
  await page.keyboard.press("]");
  await waitForVariant(page, 1);
  assert.equal(await page.locator(".link").count(), 0, "a serializable run has no cycle");
  assert.deepEqual(errors, []);
  await close();
});

test("labels do not overlap other labels or lines at any width", async () => {
  const names = sample(readdirSync(directory).filter((name) => name.endsWith(".html")));
  assert.ok(names.length > 0);
  for (const name of names) {
    for (const width of [1440, 1100, 390]) {
      const { page, errors, close } = await openReport(browser, join(directory, name), { width });
      const views = Math.max(1, await page.locator("[data-view]").count());
      for (let view = 0; view < views; view++) {
        if (view > 0) {
          await page.keyboard.press("]");
          await waitForVariant(page, view);
        }
        await nextFrame(page);
        assert.deepEqual(
          [...(await overlappingLabels(page)), ...(await crossedLabels(page))],
          [],
          `${name} at ${width}, variant ${view + 1}`,
        );
      }
      const overflow = await page.evaluate(
        () => document.documentElement.scrollWidth - document.documentElement.clientWidth,
      );
      assert.ok(overflow <= 0, `${name} at ${width} is ${overflow} pixels too wide`);
      assert.deepEqual(errors, [], name);
      await close();
    }
  }
});

test("there are no serious accessibility violations in light or dark mode", async () => {
  for (const scheme of ["light", "dark"]) {
    const { page, close } = await openReport(browser, file("lost-acked-write-on-failover"), { scheme });
    await page.keyboard.press("ArrowRight");
    await page.waitForSelector(".state");
    // Inject axe through the debugger, because the Content Security Policy blocks other scripts.
    const violations = await page.evaluate(
      `${axe}; axe.run(document, { resultTypes: ["violations"] }).then((results) => results.violations.filter(({ impact }) => impact === "serious" || impact === "critical").map(({ id, nodes }) => id + ": " + nodes.map((node) => node.html).slice(0, 3).join(" ")))`,
    );
    assert.deepEqual(violations, [], scheme);
    await close();
  }
});

test("the headline and a text timeline are shown without JavaScript", async () => {
  const { page, close } = await openReport(browser, file("lost-acked-write-on-failover"), { script: false });
  const [shown, expected] = [
    await page.textContent("h1"),
    initialHeadline(file("lost-acked-write-on-failover")),
  ];
  assert.ok(shown.toLowerCase().endsWith(expected.toLowerCase()), shown);
  assert.match(await page.textContent("pre"), /n1/);
  await close();
});

test("untrusted text is escaped", async () => {
  const { page, errors, close } = await openReport(browser, file("hostile"));
  assert.equal(await page.locator("img").count(), 0);
  assert.match(await page.textContent("body"), /<img onerror=/);
  assert.deepEqual(errors, []);
  await close();
});

test("a history of 100,000 operations loads and zooms", async () => {
  const { page, errors, close } = await openReport(browser, file("huge"));
  const elapsedMs = await page.evaluate(() => performance.now());
  console.log(
    `a hundred thousand operations were drawn ${Math.round(elapsedMs)} ms after the page began to load`,
  );
  const before = await page.textContent("h1");
  for (const key of ["0", "+", "+", "+", "ArrowRight", "p"]) await page.keyboard.press(key);
  await page.waitForFunction(() => location.hash.includes("at=") && !location.hash.includes("from="));
  assert.equal(await page.textContent("h1"), before);
  assert.deepEqual(errors, []);
  await close();
});

test("a large report says what it omits, cannot be edited, and jumps between its windows", async () => {
  const { page, errors, close } = await openReport(browser, file("huge"));
  assert.match(await page.getByRole("note").textContent(), /shows [\d,]+ of 100,000 operations/);
  assert.match(await page.textContent(".overview"), /100,000 succeeded/);
  assert.equal(await page.locator(".overview .violation").count(), 1);
  assert.equal(await page.locator("#engine, .tools button, .parameters").count(), 0);
  assert.match(await page.getAttribute(".explanation .n.got", "aria-label"), /read 46001, from 500010/);
  await page.keyboard.press("0");
  await page.getByText("operations omitted").last().waitFor();
  await page.getByRole("button", { name: "the end" }).click();
  await page.locator(".timeline .op", { hasText: "read 99981" }).waitFor();
  assert.equal(await page.locator(".omission").count(), 0);
  assert.deepEqual(errors, []);
  await close();
});

test("the report of a long run runs the other variants on request", async () => {
  const { page, errors, close } = await openReport(browser, file("long"));
  await page.getByRole("button", { name: "Run local" }).click();
  await page.locator(VIOLATION).waitFor();
  assert.deepEqual(await page.getByRole("tab").allTextContents(), ["read-index", "local"]);
  await page.waitForFunction(() => location.hash.startsWith("#local"));
  await page.reload();
  await page.locator(VIOLATION).waitFor();
  assert.deepEqual(errors, []);
  await close();
});

/** Drags a timeline element horizontally. */
async function drag(page, selector, distance, beforeRelease = async () => {}) {
  const box = await page.$eval(selector, (element) => element.getBoundingClientRect().toJSON());
  const [x, y] = [box.x + box.width / 2, box.y + box.height / 2];
  await page.mouse.move(x, y);
  await page.mouse.down();
  for (let step = 1; step <= 8; step++) await page.mouse.move(x + (distance * step) / 8, y);
  await beforeRelease();
  await page.mouse.up();
}

/** Waits until the page shows the violation that a report opens with. */
const waitForViolation = (page, name = "lost-acked-write-on-failover") =>
  page.locator(VIOLATION, { hasText: initialHeadline(file(name)) }).waitFor();
const waitForLinearizable = (page) => page.locator(LINEARIZABLE).waitFor();

/** Switches to a variant by its name. */
async function openVariant(page, name) {
  const tab = page.getByRole("tab").filter({ hasText: new RegExp(`^${name}(edited)?$`) });
  await tab.click();
  await waitForVariant(page, await tab.getAttribute("data-view"));
}

test("dragging an operation reruns the scenario, updates the URL and can be undone", async () => {
  const { page, errors, close } = await openReport(browser, file("lost-acked-write-on-failover"));
  await drag(page, ".op.want rect", 180, async () => {
    await waitForLinearizable(page);
    await page.waitForSelector(".strip .fails", { state: "attached" });
    await page.waitForSelector(".ghost");
  });
  await page.waitForFunction(() => location.hash.includes("changes="));
  await page.waitForSelector(".changes li");
  const reopened = await openReport(browser, file("lost-acked-write-on-failover"), {
    hash: await page.evaluate(() => location.hash),
  });
  await waitForLinearizable(reopened.page);
  await reopened.close();
  await page.click('[data-do="undo"]');
  await waitForViolation(page);
  assert.deepEqual([...errors, ...reopened.errors], []);
  await close();
});

test("disabling a fault removes the violation only if the fault is required", async () => {
  const { page, errors, close } = await openReport(browser, file("lost-acked-write-on-failover"));
  await page.waitForSelector(".dot.idle");
  await page.locator(".fault .dot.idle").first().click();
  await page.waitForSelector(".changes li");
  if (comparesWording) await waitForViolation(page);
  await page.locator(VIOLATION).waitFor();
  assert.deepEqual(await page.locator("h1 :is(.got, .want)").allTextContents(), ["5", "10"]);
  await page.locator(".fault").first().click();
  await waitForLinearizable(page);
  // Each background result redraws the timeline. The focus survives only if the last input came from the keyboard.
  await page.keyboard.press("Shift");
  await page.locator(".off").last().press("Enter");
  await page.waitForFunction(() => document.querySelectorAll(".changes li").length === 1);
  assert.deepEqual(errors, []);
  await close();
});

test("a slow click is not lost when background results arrive", async () => {
  const { page, errors, close } = await openReport(browser, file("lost-acked-write-on-failover"));
  const { x, y } = await page.$eval('[data-fault="0"] .dot', (dot) => dot.getBoundingClientRect().toJSON());
  await page.mouse.move(x + 5, y + 5);
  await page.mouse.down();
  await page.waitForTimeout(3000);
  await page.mouse.up();
  await page.waitForSelector(".changes li");
  assert.deepEqual(errors, []);
  await close();
});

/** Clicks an element slowly, just after the key that shows all messages has scheduled a redraw. */
async function clickBeforeRedraw(page, selector) {
  await page.hover(selector);
  // The window sees the press before the report does.
  await page.evaluate(() => {
    const pressKey = () => document.dispatchEvent(new window.KeyboardEvent("keydown", { key: "m" }));
    window.addEventListener("pointerdown", pressKey, { capture: true, once: true });
  });
  await page.mouse.down();
  await nextFrame(page);
  await page.mouse.up();
}

test("a click on a tab is not lost to a redraw that was scheduled before the press", async () => {
  const { page, errors, close } = await openReport(browser, file("lost-acked-write-on-failover"));
  await clickBeforeRedraw(page, '[data-view="1"]');
  await waitForVariant(page, 1);
  assert.deepEqual(errors, []);
  await close();
});

test("the toolbar copies the current link although a redraw was scheduled before the press", async () => {
  const { page, errors, close } = await openReport(browser, file("lost-acked-write-on-failover"));
  await page.evaluate(() => {
    window.navigator.clipboard.writeText = async (text) => void (window.copied = text);
  });
  await clickBeforeRedraw(page, '[data-do="copy"]');
  const copied = await page.waitForFunction(() => window.copied);
  assert.match(await copied.jsonValue(), /#asynchronous&all$/);
  assert.deepEqual(errors, []);
  await close();
});

test("a press of the right button, whose release a menu may swallow, holds back no redraw", async () => {
  const { page, errors, close } = await openReport(browser, file("lost-acked-write-on-failover"));
  await page.hover(".headline");
  await page.mouse.down({ button: "right" });
  await page.setViewportSize({ width: 700, height: 900 });
  await page.waitForFunction(() => document.querySelector(".timeline > svg").viewBox.baseVal.width < 700);
  assert.deepEqual(errors, []);
  await close();
});

test("keys move the focused operation, and an oversized run reports an error", async () => {
  const { page, errors, close } = await openReport(browser, file("lost-acked-write-on-failover"));
  await page.locator(".op.want").press("Shift+ArrowRight");
  await page.waitForSelector(".changes li");
  await page.locator(".parameters summary").click();
  await page.fill('.fields input[name="seed"]', "7");
  await page.keyboard.press("Enter");
  await page.waitForFunction(() => document.querySelectorAll(".changes li").length === 2);
  await page.keyboard.press("Tab");
  await openVariant(page, "raft");
  await page.fill('.fields input[name="duration"]', "100min");
  await page.keyboard.press("Enter");
  await page.waitForSelector("text=Too large for the browser");
  assert.deepEqual(errors, []);
  await close();
});

test("a failing run can be shrunk, saved and restored", async () => {
  const { page, errors, close } = await openReport(browser, file("lost-acked-write-on-failover"));
  const count = () => page.locator(".op").count();
  const before = await count();
  const url = page.url();
  await page.click("text=Shrink this run");
  await page.waitForSelector("text=Shrunk to");
  await page.waitForFunction((limit) => document.querySelectorAll(".op").length < limit, before);
  assert.match(
    await page.textContent(".below code"),
    /^anachron run lost-acked-write-on-failover-smallest-\w{8}\.json /,
  );
  const download = page.waitForEvent("download");
  await page.getByText("Save scenario", { exact: true }).click();
  assert.ok((await page.textContent(".below code")).includes(` ${(await download).suggestedFilename()} `));
  await page.click("text=Back to the original run");
  await waitForViolation(page);
  await page.waitForFunction((expected) => document.querySelectorAll(".op").length === expected, before);
  assert.equal(page.url().split("#")[0], url.split("#")[0]);
  assert.deepEqual(errors, []);
  await close();
});

test("model checking a correct variant finds no violation", async () => {
  const { page, errors, close } = await openReport(browser, file("lock-granted-twice"));
  await openVariant(page, "raft");
  await page.click("text=Explore all interleavings");
  await page.waitForSelector("text=No violation: explored every interleaving of 4 operations");
  assert.deepEqual(errors, []);
  await close();
});

test("a violation found by model checking opens as a run", async () => {
  const { page, errors, close } = await openReport(browser, file("lost-acked-write-on-failover"));
  await openVariant(page, "semi-synchronous");
  await waitForLinearizable(page);
  await page.click("text=Explore all interleavings");
  await page.waitForSelector("text=Found a violation after 6 steps");
  await page.waitForSelector(".op.got");
  await page.click("text=Back to the original run");
  await waitForLinearizable(page);
  assert.deepEqual(errors, []);
  await close();
});

test("a search can be cancelled", async () => {
  const { page, errors, close } = await openReport(browser, file("lost-acked-write-on-failover"));
  await page.click("text=Shrink this run");
  await page.click('[data-do="cancel"]');
  await page.waitForSelector("text=Shrink this run");
  await page.locator(".fault").first().click();
  await waitForLinearizable(page);
  assert.deepEqual(errors, []);
  await close();
});

test("a report without the WebAssembly module is small and shows the same violation", async () => {
  const { page, errors, close } = await openReport(browser, file("small"));
  await waitForViolation(page, "small");
  assert.equal(await page.locator("text=Shrink this run").count(), 0);
  assert.ok(statSync(file("small")).size < 300_000);
  assert.deepEqual(errors, []);
  await close();
});

test("a recorded history is rechecked when an operation is dragged", async () => {
  const { page, errors, close } = await openReport(browser, file("recorded"));
  await waitForViolation(page, "recorded");
  await drag(page, ".op.got rect", -300);
  await waitForLinearizable(page);
  assert.deepEqual(errors, []);
  await close();
});
