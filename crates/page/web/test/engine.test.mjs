// Checks that the committed WebAssembly module reproduces the fingerprints of the pinned runs, in Node.js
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
import { setTimeout as delay } from "node:timers/promises";
import { gunzipSync } from "node:zlib";
import { chromiumPath, launchBrowser } from "./browser.mjs";

const root = new URL("../../../../", import.meta.url);
const readText = (path) => readFileSync(new URL(path, root), "utf8");
const compressed = readFileSync(new URL("crates/page/engine/engine.bin", root));

/** The scenario, variant, seed and fingerprint in each row of the table. */
const rows = readText("crates/experiment/tests/pinned-runs.md")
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

/**
 * Runs the requests in a browser, on a local page that posts the results back. `open` shows a URL until a
 * promise is settled, and returns its value.
 */
async function runInBrowser(open) {
  const page = `<!doctype html><meta charset="utf-8"><script type="module">${runRequests}
    const module = await (await fetch("/engine")).arrayBuffer();
    const results = await runRequests(module, await (await fetch("/requests")).json()).catch((error) => [String(error)]);
    await fetch("/results", { method: "POST", body: JSON.stringify(results) });</script>`;
  const server = createServer();
  const results = new Promise((resolve) => {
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
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  try {
    const timeout = delay(240_000, undefined, { ref: false }).then(() => assert.fail("no results arrived"));
    return await open(`http://127.0.0.1:${server.address().port}/`, Promise.race([results, timeout]));
  } finally {
    server.closeAllConnections();
    server.close();
  }
}

async function openInChromium(url, results) {
  const browser = await launchBrowser();
  try {
    await (await browser.newPage()).goto(url, { waitUntil: "commit" });
    return await results;
  } finally {
    await browser.close();
  }
}

/** Playwright controls only its own build of Firefox, so this starts the installed one directly. */
async function openInFirefox(url, results) {
  const profile = mkdtempSync(join(tmpdir(), "anachron-"));
  const browser = spawn(firefoxPath(), ["--headless", "--no-remote", "--profile", profile, url], {
    stdio: "ignore",
  });
  const exited = once(browser, "exit");
  try {
    return await Promise.race([
      results,
      exited.then(([code]) => assert.fail(`Firefox exited with code ${code}`)),
    ]);
  } finally {
    browser.kill();
    await exited;
    // Child processes may still write to the profile. Unlike `rmSync`, this lists it again before each retry.
    await rm(profile, { recursive: true, force: true, maxRetries: 20 });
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

for (const [name, path, open] of [
  ["Chromium", chromiumPath(), openInChromium],
  ["Firefox", firefoxPath(), openInFirefox],
]) {
  test(
    `WebAssembly fingerprints match the native ones in ${name}`,
    { skip: path === undefined ? `${name} is not installed` : false },
    async () => assertFingerprints(await runInBrowser(open)),
  );
}
