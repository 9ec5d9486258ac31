// What a user does on the Script page, as a clone of the repository serves it.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { copyFileSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before } from "node:test";
import { fileURLToPath } from "node:url";
import { launchBrowser } from "./browser.mjs";
import { serve } from "./server.mjs";

export const ROOT = fileURLToPath(new URL("../../../..", import.meta.url));
/** The directory into which files are saved. */
export const directory = mkdtempSync(join(tmpdir(), "anachron-"));
let browser, server;
before(async () => {
  browser = await launchBrowser();
  server = await serve(ROOT);
});
after(async () => {
  await browser.close();
  server.close();
  rmSync(directory, { recursive: true });
});

/** Opens the page at an example. `requests` collects the paths that it loads, and `close` fails if it has logged an error. */
export async function openPage({
  width = 1366,
  height = 768,
  hash = "",
  example = hash === "" ? "Failover" : "",
} = {}) {
  const context = await browser.newContext({ viewport: { width, height }, reducedMotion: "reduce" });
  const page = await context.newPage();
  page.setDefaultTimeout(Number(process.env.BROWSER_TIMEOUT_MS ?? 15_000));
  const [errors, requests] = [[], []];
  page.on("pageerror", (error) => errors.push(error.message));
  page.on("console", (message) => message.type() === "error" && errors.push(message.text()));
  page.on(
    "request",
    (request) =>
      /^(blob|data):/.test(request.url()) || requests.push(request.url().slice(server.address.length)),
  );
  await page.goto(server.address + hash);
  await settle(page);
  if (example !== "") await openExample(page, example);

  async function close() {
    await context.close();
    assert.deepEqual(errors, []);
  }
  return { page, requests, close };
}

export const settle = (page) => page.waitForSelector('.result:is([data-state="done"], [data-state="error"])');
export const click = (page, name) => page.getByRole("button", { name, exact: true }).click();
export const text = (page) => page.inputValue("textarea");
export const struckLines = (page) => page.locator(".line-numbers .outdated span").allTextContents();

export async function openExample(page, example) {
  await page.selectOption("select[name=example]", example);
  await settle(page);
}

export async function fill(page, script) {
  await page.fill("textarea", script);
  await settle(page);
}

export async function goToStep(page, number) {
  await page.focus(".player");
  await page.keyboard.press(number === Infinity ? "End" : "Home");
  for (let step = 0; step < number && number < Infinity; step++) await page.keyboard.press("ArrowRight");
}

/** Chooses *Fix it* at the verdict. */
export async function fix(page) {
  await goToStep(page, Infinity);
  await page.click(".fix");
  await settle(page);
}

/** Presses a button that downloads a file, and returns the file's path. */
export async function save(page, button) {
  const [download] = await Promise.all([page.waitForEvent("download"), click(page, button)]);
  const file = join(directory, download.suggestedFilename());
  copyFileSync(await download.path(), file);
  return file;
}

/** Runs the command line in the directory of the saved files. */
export const anachron = (...words) =>
  spawnSync(process.env.ANACHRON ?? "anachron", words, { encoding: "utf8", cwd: directory });

/** Downloads the script, and returns the fingerprint of its run on the command line. */
export async function fingerprintOfSaved(page) {
  return /--expect-run (\w+)/.exec(anachron("run", await save(page, "Save script")).stdout)[1];
}

/** Returns a function that draws a seeded integer below a bound. */
export function randomBelow(seed) {
  let state = seed;
  return (bound) => {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
    return (state >>> 8) % bound;
  };
}
