// The page as people use it: real pages, written by `anachron` into the folder PAGES, in a real browser.
import assert from "node:assert/strict";
import { readFileSync, readdirSync, statSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { open, start } from "./browser.mjs";
import { clashes, crossed } from "./geometry.mjs";

const folder = process.env.PAGES ?? "";
const file = (name) => join(folder, `${name}.html`);
const axe = readFileSync(createRequire(import.meta.url).resolve("axe-core/axe.min.js"), "utf8");
let browser;
before(async () => (browser = await start()));
after(async () => await browser.close());

test("the first view says what happened", async () => {
  const { page, troubles, close } = await open(browser, file("lost-acked-write-on-failover"));
  assert.match(await page.textContent("h1"), /B read X=5 after X=10 had been written/);
  const held = await page.$$eval(".on", (texts) => texts.map((text) => text.textContent));
  assert.ok(held.some((text) => text.includes("10")) && held.some((text) => text.includes("5")), `servers show ${held}`);
  assert.equal(await page.locator(".held.got").count() > 0, true, "the server that gave the wrong answer is marked");
  assert.equal(await page.locator(".op.got").count(), 1);
  assert.ok((await page.locator(".why li").count()) >= 3);
  assert.deepEqual(troubles, []);
  await close();
});

test("of two answers that clash neither looks like the right one", async () => {
  const { page, troubles, close } = await open(browser, file("version-vector-3-1-siblings"));
  assert.match(await page.textContent("h1"), /At the same time x had two values: Ann read a3, Bob read b2/);
  const marked = await page.$$eval(".held.got", (bars) => bars.map((bar) => bar.getAttribute("data-node")));
  assert.deepEqual(marked, ["0", "1"]);
  assert.equal(await page.locator(".op.want, .held.want").count(), 0);
  assert.deepEqual(troubles, []);
  await close();
});

test("keys step, zoom, switch variants; the address reopens the same spot", async () => {
  const { page, troubles, close } = await open(browser, file("lost-acked-write-on-failover"));
  await page.keyboard.press("ArrowRight");
  await page.keyboard.press("ArrowRight");
  await page.waitForSelector(".state");
  const state = await page.textContent(".state h2");
  await page.keyboard.press("+");
  await page.keyboard.press("m");
  await page.waitForFunction(() => location.hash.includes("all"));
  const hash = await page.evaluate(() => location.hash);
  await page.keyboard.press("]");
  await page.waitForFunction(() => document.querySelector('[aria-selected="true"]')?.getAttribute("data-view") === "1");
  const again = await open(browser, file("lost-acked-write-on-failover"), { hash });
  assert.equal(await again.page.textContent(".state h2"), state);
  assert.deepEqual([...troubles, ...again.troubles], []);
  await again.close();
  await close();
});

test("a click on an operation lights up the way of its value", async () => {
  const { page, close } = await open(browser, file("lost-acked-write-on-failover"));
  await page.locator(".op.got rect").first().click();
  await page.waitForSelector(".msg.lit", { state: "attached" });
  assert.ok((await page.locator(".op.lit").count()) >= 2, "the read and its write");
  await close();
});

test("the cycle of transactions is drawn, and an arrow shows the read that proves it", async () => {
  const { page, troubles, close } = await open(browser, file("two-doctors-on-call"));
  const labels = await page.$$eval(".link text", (texts) => texts.map((text) => text.textContent));
  assert.deepEqual(labels.sort(), ["alice: on, not off", "bob: on, not off"]);
  assert.equal(await page.locator(".op.got, .held.got").count(), 0, "no transaction is more wrong than the other");
  const said = await page.locator(".link").first().getAttribute("aria-label");
  assert.match(said, /\(rw\).*without/);
  await page.locator(".link text").first().click();
  assert.ok(said.endsWith(await page.textContent(".card")), said);
  await page.keyboard.press("+");
  await page.waitForTimeout(100);
  assert.equal(await page.locator(".card").count(), 1, "it stays while the picture is drawn anew");
  await page.locator(".link text").first().click();
  assert.equal(await page.locator(".card").count(), 0);
  await page.keyboard.press("]");
  await page.waitForFunction(() => document.querySelector('[aria-selected="true"]')?.getAttribute("data-view") === "1");
  assert.equal(await page.locator(".link").count(), 0, "a run that one order explains has no cycle");
  assert.deepEqual(troubles, []);
  await close();
});

test("no text stands on another or on a line, on any page, wide and narrow", async () => {
  for (const name of readdirSync(folder).filter((name) => name.endsWith(".html"))) {
    for (const width of [1440, 1100, 390]) {
      const { page, troubles, close } = await open(browser, join(folder, name), { width });
      const views = Math.max(1, await page.locator("[data-view]").count());
      for (let view = 0; view < views; view++) {
        if (view > 0) await page.keyboard.press("]");
        await page.evaluate(() => new Promise((drawn) => requestAnimationFrame(() => requestAnimationFrame(drawn))));
        assert.deepEqual([...(await clashes(page)), ...(await crossed(page))], [], `${name} at ${width}, variant ${view + 1}`);
      }
      const overflow = await page.evaluate(() => document.documentElement.scrollWidth - document.documentElement.clientWidth);
      assert.ok(overflow <= 0, `${name} at ${width} is ${overflow} pixels too wide`);
      assert.deepEqual(troubles, [], name);
      await close();
    }
  }
});

test("axe finds nothing serious, in light and dark", async () => {
  for (const scheme of ["light", "dark"]) {
    const { page, close } = await open(browser, file("lost-acked-write-on-failover"), { scheme });
    await page.keyboard.press("ArrowRight");
    await page.waitForSelector(".state");
    // The page's policy lets no script in, so axe comes through the debugger.
    const found = await page.evaluate(`${axe}; axe.run(document).then((all) => all.violations.filter((one) => one.impact === "serious" || one.impact === "critical").map((one) => one.id + ": " + one.nodes.map((node) => node.html).slice(0, 3).join(" ")))`);
    assert.deepEqual(found, [], scheme);
    await close();
  }
});

test("without a script the proof and a still picture are there", async () => {
  const { page, close } = await open(browser, file("lost-acked-write-on-failover"), { script: false });
  assert.match(await page.textContent("h1"), /read X=5 after X=10/);
  assert.match(await page.textContent("pre"), /n1/);
  await close();
});

test("foreign text stays text", async () => {
  const { page, troubles, close } = await open(browser, file("hostile"));
  assert.equal(await page.locator("img").count(), 0);
  assert.match(await page.textContent("body"), /<img onerror=/);
  assert.deepEqual(troubles, []);
  await close();
});

test("a hundred thousand operations open quickly and zoom", async () => {
  const { page, troubles, close } = await open(browser, file("huge"));
  const drawn = await page.evaluate(() => performance.now());
  console.log(`a hundred thousand operations were drawn ${Math.round(drawn)} ms after the page began to load`);
  const before = await page.textContent("h1");
  for (const key of ["0", "+", "+", "+", "ArrowRight", "p"]) await page.keyboard.press(key);
  assert.equal(await page.textContent("h1"), before);
  assert.deepEqual(troubles, []);
  await close();
});

/** Holds a thing of the picture and moves it sideways. */
async function drag(page, selector, by, meanwhile = async () => {}) {
  const box = await page.$eval(selector, (thing) => thing.getBoundingClientRect().toJSON());
  const [x, y] = [box.x + box.width / 2, box.y + box.height / 2];
  await page.mouse.move(x, y);
  await page.mouse.down();
  for (let step = 1; step <= 8; step++) await page.mouse.move(x + (by * step) / 8, y);
  await meanwhile();
  await page.mouse.up();
}
const says = (page, text) => page.waitForFunction((wanted) => document.querySelector("h1")?.textContent.includes(wanted), text);

test("an operation that is dragged runs at once; undo, reset and the address know the change", async () => {
  const { page, troubles, close } = await open(browser, file("lost-acked-write-on-failover"));
  await drag(page, ".op.want rect", 180, async () => {
    await says(page, "An order explains every answer");
    await page.waitForSelector(".strip .fails", { state: "attached" });
    await page.waitForSelector(".ghost");
  });
  await page.waitForFunction(() => location.hash.includes("changes="));
  await page.waitForSelector(".changes li");
  const again = await open(browser, file("lost-acked-write-on-failover"), { hash: await page.evaluate(() => location.hash) });
  await says(again.page, "An order explains every answer");
  await again.close();
  await page.click("text=Undo");
  await says(page, "B read X=5");
  assert.deepEqual([...troubles, ...again.troubles], []);
  await close();
});

test("each fault says whether it is needed; without a needed one the run is linearizable", async () => {
  const { page, troubles, close } = await open(browser, file("lost-acked-write-on-failover"));
  await page.waitForSelector(".dot.idle");
  await page.locator(".fault .dot.idle").first().click();
  await page.waitForSelector(".changes li");
  await says(page, "B read X=5");
  await page.locator(".fault").first().click();
  await says(page, "An order explains every answer");
  // In one go: the picture is drawn anew whenever the engine has found something out.
  await page.locator(".off").last().press("Enter");
  await page.waitForFunction(() => document.querySelectorAll(".changes li").length === 1);
  assert.deepEqual(troubles, []);
  await close();
});

test("a slow press counts, though the engine finds something out meanwhile", async () => {
  const { page, troubles, close } = await open(browser, file("lost-acked-write-on-failover"));
  const { x, y } = await page.$eval('[data-fault="0"] .dot', (dot) => dot.getBoundingClientRect().toJSON());
  await page.mouse.move(x + 5, y + 5);
  await page.mouse.down();
  await page.waitForTimeout(3000);
  await page.mouse.up();
  await page.waitForSelector(".changes li");
  assert.deepEqual(troubles, []);
  await close();
});

test("keys move what has the focus; a run that is too large is refused by name", async () => {
  const { page, troubles, close } = await open(browser, file("lost-acked-write-on-failover"));
  await page.locator(".op.want").focus();
  await page.keyboard.press("Shift+ArrowRight");
  await page.waitForSelector(".changes li");
  await page.locator(".bench summary").click();
  await page.fill('.fields input[name="seed"]', "7");
  await page.keyboard.press("Enter");
  await page.waitForFunction(() => document.querySelectorAll(".changes li").length === 2);
  await page.keyboard.press("Tab");
  await page.click("text=raft");
  await page.fill('.fields input[name="duration"]', "100min");
  await page.keyboard.press("Enter");
  await page.waitForSelector("text=Too large for a page");
  assert.deepEqual(troubles, []);
  await close();
});

test("a run is shrunk to the smallest that fails in the same way, and back", async () => {
  const { page, troubles, close } = await open(browser, file("lost-acked-write-on-failover"));
  const count = () => page.locator(".op").count();
  const before = await count();
  const address = page.url();
  await page.click("text=Shrink this run");
  await page.waitForSelector("text=The smallest run that fails in the same way");
  await page.waitForFunction((most) => document.querySelectorAll(".op").length < most, before);
  assert.match(await page.textContent(".below code"), /^anachron run lost-acked-write-on-failover-smallest\.json /);
  const saved = page.waitForEvent("download");
  await page.locator(".banner").getByText("Save story").click();
  assert.equal((await saved).suggestedFilename(), "lost-acked-write-on-failover-smallest.json");
  await page.click("text=Back to the whole run");
  await says(page, "B read X=5");
  await page.waitForFunction((all) => document.querySelectorAll(".op").length === all, before);
  assert.equal(page.url().split("#")[0], address.split("#")[0]);
  assert.deepEqual(troubles, []);
  await close();
});

test("a run that went well is asked whether any order of its operations fails", async () => {
  const { page, troubles, close } = await open(browser, file("lock-granted-twice"));
  await page.click("text=raft");
  await page.click("text=Can any order of these operations fail?");
  await page.waitForSelector("text=No. Every order of 4 operations and their messages was tried");
  assert.deepEqual(troubles, []);
  await close();
});

test("an order that fails is shown as a run, with a way back", async () => {
  const { page, troubles, close } = await open(browser, file("lost-acked-write-on-failover"));
  await page.click("text=semi-synchronous");
  await says(page, "An order explains every answer");
  await page.click("text=Can any order of these operations fail?");
  await page.waitForSelector("text=Yes: this order fails after 6 steps");
  await page.waitForSelector(".op.got");
  await page.click("text=Back to the run before");
  await says(page, "An order explains every answer");
  assert.deepEqual(troubles, []);
  await close();
});

test("a search that takes too long can be ended", async () => {
  const { page, troubles, close } = await open(browser, file("lost-acked-write-on-failover"));
  await page.click("text=Shrink this run");
  await page.click("text=Cancel");
  await page.waitForSelector("text=Shrink this run");
  await page.locator(".fault").first().click();
  await says(page, "An order explains every answer");
  assert.deepEqual(troubles, []);
  await close();
});

test("a page without the engine is small, and shows the same", async () => {
  const { page, troubles, close } = await open(browser, file("small"));
  await says(page, "B read X=5");
  assert.equal(await page.locator("text=Shrink this run").count(), 0);
  assert.ok(statSync(file("small")).size < 300_000);
  assert.deepEqual(troubles, []);
  await close();
});

test("a recorded history is judged anew when a return moves", async () => {
  const { page, troubles, close } = await open(browser, file("recorded"));
  await says(page, "read");
  await drag(page, ".op.got rect", -300);
  await says(page, "An order explains every answer");
  assert.deepEqual(troubles, []);
  await close();
});
