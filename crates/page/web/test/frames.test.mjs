// Tests embedding custom scenarios in iframes, from a site in a subdirectory of another origin.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { fileURLToPath } from "node:url";
import { launchBrowser } from "./browser.mjs";
import { LINEARIZABLE, VIOLATION } from "./report.mjs";
import { first } from "./sample.mjs";
import { serve } from "./server.mjs";

const scenarios = fileURLToPath(new URL("scenarios", import.meta.url));
const names = first(2, readdirSync(scenarios)).map((name) => name.replace(".json", ""));
const directories = [0, 1].map(() => mkdtempSync(join(tmpdir(), "anachron-frames-")));
let browser, servers;
before(async () => {
  browser = await launchBrowser();
  servers = await Promise.all(directories.map(serve));
  execFileSync(
    process.env.ANACHRON ?? "anachron",
    ["site", join(directories[0], "people/smith/week 3"), "--stories", scenarios, "--course", "none"],
    { stdio: "ignore" },
  );
});
after(async () => {
  await browser.close();
  for (const server of servers) server.close();
  for (const directory of directories) rmSync(directory, { recursive: true });
});

test("custom scenarios run in cross-origin frames, including sandboxed ones", async () => {
  const context = await browser.newContext({ viewport: { width: 1000, height: 900 } });
  const site = `${servers[0].address}people/smith/week%203/`;
  await context.grantPermissions(["clipboard-read", "clipboard-write"], { origin: new URL(site).origin });
  const page = await context.newPage();
  page.setDefaultTimeout(Number(process.env.BROWSER_TIMEOUT_MS ?? 20_000));
  const errors = [];
  page.on("pageerror", (error) => errors.push(error.message));
  page.on("console", (message) => message.type() === "error" && errors.push(message.text()));
  page.on(
    "request",
    (request) =>
      servers.some(({ address }) => request.url().startsWith(address)) ||
      /^(blob|data):/.test(request.url()) ||
      errors.push(`unexpected request: ${request.url()}`),
  );
  const frames = [];
  for (const name of names) {
    await page.goto(`${site}stories/${name}.html`);
    await page.getByRole("button", { name: "Copy embed code" }).click();
    await page.getByRole("button", { name: "Copied" }).waitFor();
    frames.push(await page.evaluate(() => navigator.clipboard.readText()));
  }
  assert.ok(frames.length >= 2);
  // Sandbox every other frame. It then has an opaque origin and cannot use storage or `fetch`.
  const embedded = frames.map((frame, index) =>
    index % 2 === 0
      ? frame
      : frame.replace("<iframe", '<iframe sandbox="allow-scripts"').replace(/ allow="[^"]*"/, ""),
  );
  writeFileSync(
    join(directories[1], "lecture.html"),
    `<!doctype html><html lang="en"><link rel="icon" href="data:,"><title>Week 3</title><h1>Week 3</h1>${embedded.join("\n<p>And now:</p>\n")}`,
  );
  await page.goto(`${servers[1].address}lecture.html`);
  for (const [index, name] of names.entries()) {
    await page.locator("iframe").nth(index).scrollIntoViewIfNeeded();
    const frame = page.frameLocator("iframe").nth(index);
    await frame.locator(VIOLATION).waitFor();
    // The tip appears only if the WebAssembly module runs in the frame.
    await frame.locator(".tip", { hasText: "out of the orange interval" }).waitFor();
    const fault = frame.locator(".fault").first();
    if ((await fault.count()) > 0) {
      await fault.press("Enter");
      await frame.locator(LINEARIZABLE).waitFor();
    }
    assert.equal(await frame.locator(".error").count(), 0, name);
    const [contentWidth, frameWidth] = await frame
      .locator("html")
      .evaluate((root) => [root.scrollWidth, root.clientWidth]);
    assert.ok(contentWidth <= frameWidth, `${name} is ${contentWidth} wide in a frame of ${frameWidth}`);
  }
  assert.deepEqual(errors, []);
  const sandboxed = page.frameLocator("iframe").nth(1);
  await sandboxed.getByRole("button", { name: "Copy link" }).click();
  const link = await sandboxed.getByRole("textbox", { name: "Copy link" }).inputValue();
  assert.equal(await sandboxed.getByRole("textbox", { name: "Copy link" }).isEditable(), false);
  assert.ok(link.startsWith(`${site}stories/${names[1]}.html#`) && link.includes("changes="), link);
  await context.close();
});
