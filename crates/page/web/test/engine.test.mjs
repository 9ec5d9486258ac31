// Checks that the committed WebAssembly module reproduces the fingerprints in reports/stories.md, in Node.js
// and in each installed browser.
import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync } from "node:fs";
import { rm } from "node:fs/promises";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { gunzipSync } from "node:zlib";
import { LAUNCH_ARGS, chromiumPath } from "./browser.mjs";

const root = new URL("../../../../", import.meta.url);
const readText = (path) => readFileSync(new URL(path, root), "utf8");
const compressed = readFileSync(new URL("crates/page/engine/engine.bin", root));

/** The scenario, variant, seed and fingerprint in each row of the table. */
const rows = readText("reports/stories.md")
  .split("\n")
  .filter((line) => line.endsWith("` |"))
  .map((line) => {
    const cells = line.split("|").map((cell) => cell.trim());
    return {
      scenario: cells[1],
      variant: cells[2],
      seed: cells[4],
      fingerprint: cells.at(-2).replaceAll("`", ""),
    };
  });
const requests = rows.map(({ scenario, variant, seed }) =>
  JSON.stringify({ do: "glance", story: readText(`scenarios/${scenario}.json`), variant, seed }),
);

/**
 * Returns the fingerprint or error for each request. Its source is sent to browsers, so it must be
 * self-contained.
 */
async function runRequests(module, requests) {
  const { exports } = (await WebAssembly.instantiate(module)).instance;
  return requests.map((request) => {
    const bytes = new TextEncoder().encode(request);
    const pointer = exports.input(bytes.length); // May grow the memory, so call it before reading `buffer`.
    new Uint8Array(exports.memory.buffer, pointer, bytes.length).set(bytes);
    const length = exports.run();
    const output = new TextDecoder().decode(
      new Uint8Array(exports.memory.buffer, exports.answer(), Math.abs(length)),
    );
    return length < 0 ? output : JSON.parse(output).fingerprint;
  });
}

function assertFingerprints(fingerprints) {
  const mismatches = rows
    .filter((row, index) => row.fingerprint !== fingerprints[index])
    .map(({ scenario, variant }) => `${scenario} ${variant}`);
  assert.deepEqual(
    mismatches,
    [],
    `run \`cargo xtask engine\` to rebuild the module; first result: ${fingerprints[0]}`,
  );
  assert.ok(rows.length > 100);
}

test("WebAssembly fingerprints match the native ones in Node.js", async () =>
  assertFingerprints(await runRequests(gunzipSync(compressed), requests)));

/** Kills a browser's process group, because its children write to the profile after the parent has exited. */
async function killBrowser(browser) {
  const isRunning = browser.exitCode === null && browser.signalCode === null;
  try {
    process.kill(-browser.pid, "SIGKILL");
  } catch (error) {
    if (error.code !== "ESRCH") throw error;
  }
  if (isRunning) await once(browser, "exit");
}

/** Runs the requests in a browser, on a local page that posts the results back. */
async function runInBrowser(command, args) {
  const page = `<!doctype html><meta charset="utf-8"><script type="module">${runRequests}
    const module = await (await fetch("/engine")).arrayBuffer();
    const results = await runRequests(module, await (await fetch("/requests")).json()).catch((error) => [String(error)]);
    await fetch("/results", { method: "POST", body: JSON.stringify(results) });</script>`;
  const directory = mkdtempSync(join(tmpdir(), "anachron-"));
  let browser;
  const server = createServer();
  try {
    return await new Promise((resolve, reject) => {
      server.on("request", (request, response) => {
        if (request.url === "/engine") response.end(gunzipSync(compressed));
        else if (request.url === "/requests") response.end(JSON.stringify(requests));
        else if (request.url !== "/results") response.setHeader("content-type", "text/html").end(page);
        else {
          let body = "";
          request.on("data", (chunk) => (body += chunk)).on("end", () => resolve(JSON.parse(body)));
          response.end();
        }
      });
      server.listen(0, "127.0.0.1", () => {
        browser = spawn(command, [...args(directory), `http://127.0.0.1:${server.address().port}/`], {
          stdio: "ignore",
          detached: true,
        });
        browser
          .on("error", reject)
          .on("exit", (code) => reject(new Error(`${command} exited with code ${code}`)));
      });
    });
  } finally {
    if (browser?.pid !== undefined) await killBrowser(browser);
    server.closeAllConnections();
    server.close();
    // Unlike `rmSync`, this lists the directory again before each retry.
    await rm(directory, { recursive: true, force: true, maxRetries: 20 });
  }
}

function firefoxPath() {
  try {
    return execFileSync("sh", ["-c", "command -v firefox-esr || command -v firefox"], {
      encoding: "utf8",
    }).trim();
  } catch {
    return undefined;
  }
}

const browsers = [
  [
    "Chromium",
    chromiumPath(),
    (directory) => [
      "--headless=new",
      ...LAUNCH_ARGS,
      // Chromium's sandbox does not support the root user.
      ...(process.getuid?.() === 0 ? ["--no-sandbox"] : []),
      `--user-data-dir=${directory}`,
    ],
  ],
  ["Firefox", firefoxPath(), (directory) => ["--headless", "--no-remote", "--profile", directory]],
];
for (const [name, path, args] of browsers) {
  test(
    `WebAssembly fingerprints match the native ones in ${name}`,
    { skip: path === undefined ? `${name} is not installed` : false, timeout: 120_000 },
    async () => assertFingerprints(await runInBrowser(path, args)),
  );
}
