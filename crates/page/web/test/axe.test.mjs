// axe-core reads every page of the site, in light and dark.
import assert from "node:assert/strict";
import { readFileSync, readdirSync } from "node:fs";
import { createRequire } from "node:module";
import { after, before, test } from "node:test";
import { start } from "./browser.mjs";
import { serve } from "./server.mjs";

const site = process.env.SITE ?? "";
const only = new RegExp(process.env.ONLY ?? "");
const pages = readdirSync(site, { recursive: true }).map(String).filter((name) => name.endsWith(".html")).sort();
const axe = readFileSync(createRequire(import.meta.url).resolve("axe-core/axe.min.js"), "utf8");
const WIDTHS = [1280, 390];
const ATTEMPTS = 4;
let browser, server;
before(async () => {
  browser = await start();
  server = await serve(site);
});
after(async () => {
  await browser.close();
  server.close();
});

/** The folder of a page that has one run and nothing else to wake up. */
const alone = (name) => /^(stories|frames).(?!index)/.exec(name)?.[1];

/**
 * How a page is read. A story's run stands on two pages, its own and its frame: one is read in light and the other in dark, one wide and
 * the other on a phone's screen. Over the stories, each of the two pages is read in all four ways.
 */
function ways(name, place) {
  const kind = alone(name);
  if (kind === undefined) return WIDTHS.map((width) => ({ width, schemes: ["light", "dark"] }));
  const turn = kind === "frames" ? 1 : 0;
  return [{ width: WIDTHS[(place + turn) % 2], schemes: [["light", "dark"][((place >> 1) + turn) % 2]] }];
}

/** What axe calls serious or critical. The page's policy lets no script in, so axe comes through the debugger. */
async function serious(page, options) {
  return await page.evaluate(`(async () => {
    if (window.axe === undefined) { ${axe} }
    const { violations } = await axe.run(document, ${JSON.stringify(options)});
    return violations.filter(({ impact }) => impact === "serious" || impact === "critical").map(({ id, nodes }) => id + ": " + nodes.slice(0, 3).map(({ html }) => html.slice(0, 200)).join(" "));
  })()`);
}

/** Scrolls through the page so that every figure is drawn. Returns false if the browser stops producing frames. */
async function wake(page) {
  const isRendering = await page.evaluate(async () => {
    for (let place = 0; place < document.documentElement.scrollHeight; place += 800) {
      window.scrollTo(0, place);
      const isDrawn = await new Promise((resolve) => {
        requestAnimationFrame(() => requestAnimationFrame(() => resolve(true)));
        window.setTimeout(() => resolve(false), 15_000);
      });
      if (!isDrawn) return false;
    }
    return true;
  });
  const runs = await page.locator(".run").count();
  if (isRendering && runs > 0) await page.waitForFunction(() => document.querySelectorAll(".run .still").length === 0);
  return isRendering;
}

test("axe finds nothing serious on any page, and no page is wider than its screen", async () => {
  const found = [];
  const places = new Map();
  const left = [...pages, "answers.html#1.1=3@33-37"].filter((name) => only.test(name)).flatMap((name) => {
    const story = name.replace(/^\w+./, "");
    if (!places.has(story)) places.set(story, places.size);
    return ways(name, places.get(story)).map((way) => ({ name, ...way }));
  });
  const read = async ({ name, width, schemes }, attempt = 1) => {
    const page = await browser.newPage({ viewport: { width, height: 900 }, colorScheme: schemes[0] });
    page.setDefaultTimeout(Number(process.env.PATIENCE ?? 20_000));
    page.on("pageerror", (error) => found.push(`${name}: ${error.message}`));
    // Where nothing is asked of it, the engine would only take time.
    if (alone(name) !== undefined) await page.route("**/engine.js", (route) => route.abort());
    await page.goto(server.address + name);
    if (!(await wake(page))) {
      // Headless Chromium sometimes stops drawing a tab on a busy machine. A page that always stalls is still reported.
      console.log(`no frames from ${name} at ${width}, attempt ${attempt}`);
      await page.close();
      if (attempt < ATTEMPTS) await read({ name, width, schemes }, attempt + 1);
      else found.push(`${name} stops rendering at ${width}`);
      return;
    }
    for (const [at, scheme] of schemes.entries()) {
      if (at > 0) await page.emulateMedia({ colorScheme: scheme });
      // Only colours depend on the scheme.
      const all = await serious(page, at > 0 ? { runOnly: ["color-contrast"] } : {});
      found.push(...all.map((one) => `${name} at ${width}, ${scheme}: ${one}`));
    }
    const [wide, room] = await page.evaluate(() => [document.documentElement.scrollWidth, document.documentElement.clientWidth]);
    if (wide > room) found.push(`${name} is ${wide} wide at ${width}`);
    await page.close();
  };
  const reader = async () => {
    for (let next = left.pop(); next !== undefined; next = left.pop()) await read(next);
  };
  await Promise.all([reader(), reader()]);
  assert.deepEqual(found, []);
  assert.ok(pages.length > 150, `${pages.length} pages`);
});
