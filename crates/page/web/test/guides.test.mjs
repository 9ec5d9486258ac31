// Tests that a clone of the repository, with nothing built, shows the grammar and the course as pages.
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { launchBrowser } from "./browser.mjs";
import { serve } from "./server.mjs";

test("the Script page's links lead to readable pages, whose links and images work", async (context) => {
  const [browser, server] = [await launchBrowser(), await serve(join(import.meta.dirname, "../../../.."))];
  context.after(() => browser.close().then(server.close));
  const page = await browser.newPage({ viewport: { width: 390, height: 844 } });
  const errors = [];
  page.on("pageerror", (error) => errors.push(error.message));
  page.on("console", (message) => message.type() === "error" && errors.push(message.text()));

  const follow = async (selector) => {
    const url = await page.$eval(selector, (link) => link.href);
    await page.goto("about:blank");
    await page.goto(url);
    await page.locator("main h2").first().waitFor();
    assert.doesNotMatch(await page.textContent("main"), /\]\(|```|â€|<!--/, url);
    assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), 390, url);
  };
  const openScriptPage = async () => {
    await page.goto(server.address);
    await page.locator('a[href$="scripts.md"]').first().waitFor({ state: "attached" });
  };

  await openScriptPage();
  await follow('a[href$="scripts.md"]');
  assert.ok((await page.locator("main table").count()) > 0);
  await follow('main a[href*=".md#"]');
  assert.ok(await page.evaluate(() => document.getElementById(location.hash.slice(1)) !== null));

  await openScriptPage();
  await follow('a[href$="course/README.md"]');
  await follow('main a[href$="1-linearizability.md"]');
  await page
    .locator("main img")
    .first()
    .evaluate((image) => image.decode());
  assert.deepEqual(errors, []);

  await page.goto(`${server.address}?read=Cargo.toml`);
  assert.match(await page.getByRole("alert").textContent(), /not a page of the manual/);
});
