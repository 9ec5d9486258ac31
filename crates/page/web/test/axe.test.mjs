// Audits the pages of the site with axe-core, in light and dark mode.
import assert from "node:assert/strict";
import { readFileSync, readdirSync } from "node:fs";
import { createRequire } from "node:module";
import { after, before, test } from "node:test";
import { launchBrowser } from "./browser.mjs";
import { runsAllCases, sample } from "./sample.mjs";
import { serve } from "./server.mjs";

const site = process.env.SITE ?? "";
const pageFilter = new RegExp(process.env.ONLY ?? "");
const pages = readdirSync(site, { recursive: true })
  .map(String)
  .filter((name) => name.endsWith(".html"))
  .sort();
const axe = readFileSync(createRequire(import.meta.url).resolve("axe-core/axe.min.js"), "utf8");
const WIDTHS = [1280, 390];
const ATTEMPTS = 4;
let browser, server;
before(async () => {
  browser = await launchBrowser();
  server = await serve(site);
});
after(async () => {
  await browser.close();
  server.close();
});

/** Returns the directory of a page that contains only one run, or `undefined` for other pages. */
const singleRunKind = (name) => /^(stories|frames).(?!index)/.exec(name)?.[1];

/**
 * Returns the widths and colour schemes in which to audit a page. Each scenario appears on its own page and
 * in a frame, so the two use opposite widths and schemes. Across scenarios, both cover all four combinations.
 */
function configurations(name, index) {
  const kind = singleRunKind(name);
  // A page overflows on a phone first.
  const widths = runsAllCases ? WIDTHS : WIDTHS.slice(1);
  if (kind === undefined) return widths.map((width) => ({ width, schemes: ["light", "dark"] }));
  const offset = kind === "frames" ? 1 : 0;
  return [{ width: WIDTHS[(index + offset) % 2], schemes: [["light", "dark"][((index >> 1) + offset) % 2]] }];
}

/**
 * Returns the serious and critical violations. axe is injected through the debugger because the page's
 * Content Security Policy blocks other scripts.
 */
async function seriousViolations(page, options) {
  return await page.evaluate(`(async () => {
    if (window.axe === undefined) { ${axe} }
    const { violations } = await axe.run(document, ${JSON.stringify({ resultTypes: ["violations"], ...options })});
    return violations.filter(({ impact }) => impact === "serious" || impact === "critical").map(({ id, nodes }) => id + ": " + nodes.slice(0, 3).map(({ html }) => html.slice(0, 200)).join(" "));
  })()`);
}

/** Scrolls through the page so that every figure is drawn. Returns false if the browser stops producing frames. */
async function renderAllFigures(page) {
  const isRendering = await page.evaluate(async () => {
    for (let y = 0; y < document.documentElement.scrollHeight; y += 800) {
      window.scrollTo(0, y);
      const isDrawn = await new Promise((resolve) => {
        requestAnimationFrame(() => requestAnimationFrame(() => resolve(true)));
        window.setTimeout(() => resolve(false), 15_000);
      });
      if (!isDrawn) return false;
    }
    return true;
  });
  const runs = await page.locator(".run").count();
  if (isRendering && runs > 0)
    await page.waitForFunction(() => document.querySelectorAll(".run .still").length === 0);
  return isRendering;
}

test("pages have no serious accessibility violations and do not overflow horizontally", async () => {
  const problems = [];
  const scenarioIndices = new Map();
  const scenarioOf = (name) => name.replace(/^\w+./, "");
  const selected = [...pages, "answers.html#1.1=3@33-37"].filter((name) => pageFilter.test(name));
  // The chapters and the pages of the manual share a template.
  const isText = (name) => /^(course.(?!index)|models|scenario-format|teaching|writing-a-story)/.test(name);
  const scenarios = sample([...new Set(selected.filter(singleRunKind).map(scenarioOf))], 36);
  const texts = sample(selected.filter(isText));
  const queue = selected
    .filter((name) => singleRunKind(name) === undefined || scenarios.includes(scenarioOf(name)))
    .filter((name) => !isText(name) || texts.includes(name))
    .flatMap((name) => {
      const scenario = scenarioOf(name);
      if (!scenarioIndices.has(scenario)) scenarioIndices.set(scenario, scenarioIndices.size);
      return configurations(name, scenarioIndices.get(scenario)).map((configuration) => ({
        name,
        ...configuration,
      }));
    });
  const auditPage = async ({ name, width, schemes }, attempt = 1) => {
    const page = await browser.newPage({ viewport: { width, height: 900 }, colorScheme: schemes[0] });
    page.setDefaultTimeout(Number(process.env.BROWSER_TIMEOUT_MS ?? 20_000));
    page.on("pageerror", (error) => problems.push(`${name}: ${error.message}`));
    // These pages do not need the WebAssembly module here, and loading it is slow.
    if (singleRunKind(name) !== undefined) await page.route("**/engine.js", (route) => route.abort());
    await page.goto(server.address + name);
    // Chapter figures start collapsed. Expand every other one, so that both states are audited.
    await page.evaluate(() => {
      for (const [index, button] of document.querySelectorAll(".explore").entries())
        if (index % 2 === 0) button.click();
    });
    if (!(await renderAllFigures(page))) {
      // Headless Chromium sometimes stops drawing a tab on a busy machine. A page that always stalls is still reported.
      console.log(`no frames from ${name} at ${width}, attempt ${attempt}`);
      await page.close();
      if (attempt < ATTEMPTS) await auditPage({ name, width, schemes }, attempt + 1);
      else problems.push(`${name} stops rendering at ${width}`);
      return;
    }
    for (const [index, scheme] of schemes.entries()) {
      if (index > 0) await page.emulateMedia({ colorScheme: scheme });
      // Only colours depend on the scheme.
      const violations = await seriousViolations(page, index > 0 ? { runOnly: ["color-contrast"] } : {});
      problems.push(...violations.map((violation) => `${name} at ${width}, ${scheme}: ${violation}`));
    }
    const [contentWidth, viewportWidth] = await page.evaluate(() => [
      document.documentElement.scrollWidth,
      document.documentElement.clientWidth,
    ]);
    if (contentWidth > viewportWidth) problems.push(`${name} is ${contentWidth} wide at ${width}`);
    await page.close();
  };
  const worker = async () => {
    for (let next = queue.pop(); next !== undefined; next = queue.pop()) await auditPage(next);
  };
  await Promise.all([worker(), worker()]);
  assert.deepEqual(problems, []);
  assert.ok(pages.length > 150, `${pages.length} pages`);
});
