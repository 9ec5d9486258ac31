// Helpers for opening reports from disk in headless Chromium.
import { execFileSync } from "node:child_process";
import { chromium } from "playwright-core";

/** The names of Chromium. The headless shell opens a page in a third of the whole browser's CPU time. */
const PROGRAMS = ["chromium-headless-shell", "chromium", "chromium-browser", "google-chrome"];

/** Returns the path of Chromium, from `CHROMIUM` or `PATH`. */
export function chromiumPath() {
  for (const name of [process.env.CHROMIUM, ...PROGRAMS]) {
    if (!name) continue;
    try {
      return execFileSync("sh", ["-c", 'command -v "$1"', "sh", name], { encoding: "utf8" }).trim();
    } catch {
      // Not found, so try the next name.
    }
  }
  return undefined;
}

const LAUNCH_ARGS = [
  "--disable-gpu",
  "--disable-quic",
  "--no-first-run",
  "--disable-background-networking",
  "--disable-component-update",
  "--disable-sync",
  // The headless shell otherwise rounds the widths of glyphs, and so lays out text unlike the whole browser.
  "--font-render-hinting=none",
  // Most pages close before optimizing the WebAssembly module pays off, so only its hottest functions are optimized.
  "--js-flags=--wasm-tiering-budget=200000000",
];

export async function launchBrowser() {
  return await chromium.launch({ executablePath: chromiumPath(), args: LAUNCH_ARGS });
}

/** Opens a report. `errors` collects page errors, console errors and any network requests. */
export async function openReport(
  browser,
  file,
  { width = 1440, height = 900, scheme = "light", script = true, hash = "", ready = ".timeline svg" } = {},
) {
  const context = await browser.newContext({
    viewport: { width, height },
    colorScheme: scheme,
    javaScriptEnabled: script,
  });
  const page = await context.newPage();
  page.setDefaultTimeout(Number(process.env.BROWSER_TIMEOUT_MS ?? 15_000));
  const errors = [];
  page.on("pageerror", (error) => errors.push(error.message));
  page.on("console", (message) => message.type() === "error" && errors.push(message.text()));
  page.on(
    "request",
    (request) =>
      /^(file|data|blob):/.test(request.url()) || errors.push(`unexpected request: ${request.url()}`),
  );
  await page.goto(`file://${file}${hash}`);
  if (script) await page.waitForSelector(ready);
  return { page, errors, close: () => context.close() };
}
