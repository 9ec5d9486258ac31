// Writes reports with the binary in `ANACHRON`, and takes away from them what a reader can: a file, a command and a link.
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before } from "node:test";
import { launchBrowser, openReport } from "./browser.mjs";
import { nextFrame } from "./report.mjs";
import { comparesWording } from "./sample.mjs";

export const directory = mkdtempSync(join(tmpdir(), "anachron-report-"));
let browser;
before(async () => (browser = await launchBrowser()));
after(async () => {
  await browser.close();
  rmSync(directory, { recursive: true });
});

/** Runs a command line that starts with `anachron`, and returns its output and exit code. */
export function shell(command) {
  const script = `anachron() { "$ANACHRON" "$@"; }; ${command}`;
  return new Promise((resolve) =>
    execFile("sh", ["-c", script], { cwd: directory, maxBuffer: 1 << 26 }, (error, stdout, stderr) =>
      resolve({ stdout, stderr, code: error?.code ?? 0 }),
    ),
  );
}

let reportCount = 0;

/** Writes the report of a command, and returns its path. */
export async function writeReport(args) {
  const file = join(directory, `report-${++reportCount}.html`);
  const { stderr, code } = await shell(`anachron ${args} --output jsonl --report ${file}`);
  assert.notEqual(code, 2, `${args}: ${stderr}`);
  return file;
}

/** Opens a report, or a link to one. `close` fails if the page has logged an error. */
export async function open(address, options = {}) {
  const settings = { ready: ".headline, .grid-report", ...options };
  const { page, errors, close } = await openReport(browser, address.replace("file://", ""), settings);
  await settle(page);
  return { page, close: () => close().then(() => assert.deepEqual(errors, [])) };
}

/** Waits until the page shows the result of the last input. */
export async function settle(page) {
  await nextFrame(page);
  await page.waitForFunction(() => document.querySelector('[aria-busy="true"]') === null);
  await nextFrame(page);
}

/** Clicks the first element that matches a selector, and waits for the result. */
export async function click(page, selector) {
  await page.locator(selector).first().click();
  await settle(page);
}

/** Enters a value in the form of parameters. */
export async function setParameter(page, name, value) {
  if ((await page.locator(".parameters[open]").count()) === 0) await click(page, ".parameters summary");
  await page.fill(`.fields input[name="${name}"]`, value);
  await page.locator(`.fields input[name="${name}"]`).blur();
  await settle(page);
}

/** Returns the fingerprint and the verdict's line that a page shows. Unless wording is compared, the line is only its mark. */
export async function shownRun(page) {
  const [fingerprint, line] = await page.evaluate(() => [
    document.querySelector(".headline").dataset.fingerprint,
    document.querySelector(".verdict-line").textContent,
  ]);
  return { fingerprint, verdict: comparesWording ? line : line.slice(0, 1) };
}

export const shownCommand = (page) =>
  page.evaluate(
    () =>
      [...document.querySelectorAll("p")]
        .find((line) => line.textContent.startsWith("Command line: "))
        ?.querySelector("code").textContent,
  );

/** Presses the button that saves the run, and returns the name of the file. */
export async function save(page, button = '[data-do="save"]') {
  const download = page.waitForEvent("download");
  await page.locator(button).first().dispatchEvent("click");
  const file = await download;
  await file.saveAs(join(directory, file.suggestedFilename()));
  return file.suggestedFilename();
}

export async function copiedLink(page) {
  await page.evaluate(() => {
    window.copied = undefined;
    window.navigator.clipboard.writeText = async (text) => void (window.copied = text);
  });
  await page.locator('[data-do="copy"]').dispatchEvent("click");
  return await (await page.waitForFunction(() => window.copied)).jsonValue();
}

/** Returns how the run of a command differs from the `shown` one, or `undefined` if it does not. */
export async function difference(command, { fingerprint, verdict }) {
  const bare = command.replace(/ +# .*/, "");
  const [text, json] = await Promise.all([shell(bare), shell(`${bare} --output jsonl`)]);
  if (text.code === 2) return text.stderr;

  const records = json.stdout.trim().split("\n");
  const run = records.map((line) => JSON.parse(line)).find(({ kind }) => kind === "run");
  if (run.fingerprint !== fingerprint) return `the fingerprint is ${run.fingerprint}, not ${fingerprint}`;

  // A saved file accepts its idle faults, so it may have fewer warnings.
  const line = verdict.replace(/, with \d+ warnings?$/, "");
  const printed = text.stdout.slice(text.stdout.search(/^[✓✗?○] /mu)).replace(/\s+/g, " ");
  if (line === "" || !(comparesWording ? printed.includes(line) : printed.startsWith(line)))
    return `the page says “${verdict}”, but the command prints:\n${text.stdout.slice(0, 400)}`;
  return undefined;
}
