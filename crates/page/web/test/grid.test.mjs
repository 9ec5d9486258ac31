// Browser tests of the reports of sweeps and catalogues, which the binary in `ANACHRON` writes.
import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { gunzipSync, gzipSync } from "node:zlib";
import { launchBrowser, openReport } from "./browser.mjs";
import { overlappingText } from "./geometry.mjs";
import { LINEARIZABLE, VIOLATION } from "./report.mjs";
import { cases, sample } from "./sample.mjs";
import { importSources, send } from "./wasm.mjs";

const DATA = /(?<=id="data" type="text\/plain">)[^<]*/;
const decode = (encoded) => JSON.parse(gunzipSync(Buffer.from(encoded, "base64")).toString());

const directory = mkdtempSync(join(tmpdir(), "anachron-grid-"));
const file = join(directory, "report.html");
let browser;
before(async () => {
  browser = await launchBrowser();
});
after(async () => {
  await browser.close();
  rmSync(directory, { recursive: true });
});

/** Runs a command that writes the report, and returns its output. */
function anachron(command, ...more) {
  const words = [...command.split(" "), ...more, "--report", file];
  const { status, stdout, stderr } = spawnSync(process.env.ANACHRON, words, {
    cwd: directory,
    encoding: "utf8",
    env: {},
  });
  assert.ok(status <= 1, stderr);
  return stdout;
}

async function visit(width, check) {
  const { page, errors, close } = await openReport(browser, file, { width, ready: ".grid-report" });
  assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), width);
  await check(page);
  assert.deepEqual(errors, []);
  await close();
}

async function openCell(page, selector, verdict) {
  await page.locator(selector).first().click();
  await page.locator(verdict).waitFor();
  assert.match(await page.locator(".grid-bar").textContent(), /Fingerprint matches/);
}

test("a sweep has the terminal's results, and its cells open their runs", async () => {
  const printed = anachron("sweep lost-acked-write-on-failover --seed-count 4 --metric violations");
  await visit(1366, async (page) => {
    assert.ok(printed.includes(await page.locator("h1").textContent()));
    assert.equal(
      await page.locator('a[data-status="failed"]').count(),
      Number(/ in (\d+) of 12 runs/.exec(printed)[1]),
    );
    assert.ok(
      await page.locator("img").evaluate((image) => image.decode().then(() => image.naturalWidth > 0)),
    );
    await page.evaluate(readFileSync(createRequire(import.meta.url).resolve("axe-core/axe.min.js"), "utf8"));
    assert.deepEqual(
      await page.evaluate(
        "axe.run({ preload: false, resultTypes: ['violations'] }).then((result) => result.violations.map(({ id }) => id))",
      ),
      [],
    );
    await openCell(page, 'a[data-status="failed"]', VIOLATION);
    await openCell(page, ".grid-bar [data-run]", ".timeline svg");
    assert.ok(
      printed.includes(
        `Replay: ${await page.locator("code", { hasText: "--expect-run" }).first().textContent()}\n`,
      ),
    );
    await page.goBack();
    await page.goBack();
    await page.locator(".grid-report").waitFor();
    for (const key of ["ArrowDown", "ArrowDown", "ArrowRight", "Enter"]) await page.keyboard.press(key);
    await page.locator(LINEARIZABLE).waitFor();
    await page.reload();
    await page.locator(LINEARIZABLE).waitFor();
    assert.match(await page.locator(".grid-bar").textContent(), /raft, seed 1: passed/);
    await page.getByRole("link", { name: "All runs" }).click();
    await page.getByRole("textbox", { name: "Seed" }).fill("9007199254740993");
    await page.keyboard.press("Enter");
    await page.locator(VIOLATION).waitFor();
    assert.match(
      await page.locator(".grid-bar").textContent(),
      /seed 9007199254740993, shrunk to a scriptNo fingerprint/,
    );
  });
});

/** Returns the problems with the layout of the open run on a phone and on a laptop. `SCREENSHOTS` names a directory for pictures. */
async function layoutProblems(page, name) {
  const problems = [];
  for (const width of [390, 1366]) {
    await page.setViewportSize({ width, height: 900 });
    await page.waitForFunction(() => {
      const svg = document.querySelector(".timeline > svg");
      return Math.abs(svg.viewBox.baseVal.width - svg.parentElement.clientWidth) <= 1;
    });
    if (process.env.SCREENSHOTS)
      await page.screenshot({ path: join(process.env.SCREENSHOTS, `${name}-${width}.png`), fullPage: true });

    const found = await overlappingText(page);
    if ((await page.evaluate(() => document.documentElement.scrollWidth)) > width) found.push("too wide");
    problems.push(...found.map((problem) => `${name} at ${width}: ${problem}`));
  }
  return problems;
}

test("the cells of a chaos sweep open small examples and full runs, without overlapping text", async () => {
  const strategies = cases(
    ["single-leader"],
    ["single-leader", "lamport", "version-vectors", "multi-leader", "raft"],
  );
  const seeds = cases(2, 6);
  anachron(`sweep --strategy ${strategies.join()} --chaos --seed-count ${seeds} --output jsonl`);
  await visit(1366, async (page) => {
    page.setDefaultTimeout(90_000);
    const ids = await page.$$eval(".grid-seeds a", (cells) => cells.map((cell) => cell.dataset.run));
    assert.equal(ids.length, strategies.length * seeds);

    const problems = [];
    let [examples, scripts] = [0, 0];
    for (const id of ids) {
      await openCell(page, `.grid-seeds [data-run="${id}"]`, ".headline");
      const isScript = await page.locator(".grid-script").isVisible();
      if (isScript) scripts++;
      else problems.push(...(await layoutProblems(page, id)));

      if (await page.getByRole("link", { name: "Full run" }).isVisible()) {
        examples++;
        await Promise.all([page.waitForEvent("download"), page.click('[data-do="save"]')]);
        const verdict = await page.locator(".verdict-line").textContent();
        assert.ok((await page.locator(".timeline .op").count()) <= 16, id);
        await openCell(page, ".grid-bar [data-run]", VIOLATION);
        assert.equal(await page.locator(".verdict-line").textContent(), verdict, id);
        problems.push(...(await layoutProblems(page, `${id}-full`)));
      }
      await page.getByRole("link", { name: "All runs" }).click();
    }
    assert.deepEqual(problems, []);
    assert.ok(examples >= cases(1, 10), `only ${examples} cells have a small example`);
    assert.ok(scripts >= cases(1, 10), `only ${scripts} cells open as a script`);
  });
});

test("a long run first draws only the faults that its cause cites", async () => {
  anachron("run --output jsonl", join(import.meta.dirname, "../../../cli/tests/data/cases/many-faults.json"));
  const { page, close } = await openReport(browser, file, { width: 390 });
  const listed = page.locator(".faults li");
  const cause = await page.locator(".cause").textContent();
  assert.equal(await listed.count(), cause.split("[fault ").length - 1);
  assert.deepEqual(await layoutProblems(page, "cited"), []);

  await page.setViewportSize({ width: 390, height: 900 });
  await page.getByRole("button", { name: /Show all \d+ faults/ }).click();
  await listed.nth(10).waitFor();
  await close();
});

test("the module draws the chaos run of every strategy", async () => {
  const { PRESETS, simulate } = await importSources("playground/presets", "grid/simulate");
  const strategies = sample([...new Set(PRESETS.map(({ strategy }) => strategy))]);
  assert.ok(strategies.length > 0);
  for (const strategy of strategies) {
    anachron(`sweep --strategy ${strategy} --chaos --seed-count 1 --output jsonl`);
    const data = decode(DATA.exec(readFileSync(file, "utf8"))[0]);
    const { run } = data.grid.rows[0].cells[0];
    const { views } = await simulate(data, run, { request: (_, request) => send(request) });
    assert.equal(views[0].fingerprint, run.fingerprint, strategy);
  }
});

test("a run that differs, or that the module lacks, is replaced by its replay command", async () => {
  anachron("catalogue lost-acked-write-on-failover/ --max-seeds 1");
  const edited = readFileSync(file, "utf8").replace(DATA, (encoded) => {
    const data = decode(encoded);
    data.grid.rows[0].cells[0].run.fingerprint = "0".repeat(32);
    data.grid.subjects[1].scenario = null;
    return gzipSync(JSON.stringify(data)).toString("base64");
  });
  writeFileSync(file, edited);
  await visit(390, async (page) => {
    for (const [index, reason] of [/different run/, /needs the command line/].entries()) {
      await page.locator(".expectations a").nth(index).click();
      assert.match(await page.getByRole("alert").textContent(), reason);
      assert.match(await page.locator("code").textContent(), /^anachron run .* --expect-run \w{32}$/);
      assert.equal(await page.locator(".timeline").count(), 0);
      await page.goBack();
    }
    await openCell(page, ".expectations a:last-of-type", LINEARIZABLE);
  });
});

test("markup in names and values stays text", async () => {
  const markup = "</script></title><u>x</u>";
  const printed = anachron(
    "sweep lost-acked-write-on-failover --variant asynchronous --seed-count 1 --vary",
    `initial=${markup},y`,
    "--plot",
    "plot.svg",
    "--title",
    markup,
  );
  assert.ok(printed.includes(markup) && !readFileSync(file, "utf8").includes("<u>"));
  await visit(390, async (page) => {
    assert.ok((await page.locator(".grid-cells b").first().textContent()).includes(markup));
    assert.ok(!decodeURIComponent(await page.locator("img").getAttribute("src")).includes("<u>"));
    assert.equal(await page.locator("u").count(), 0);
    await openCell(page, ".grid-seeds a", VIOLATION);
    assert.ok((await page.locator(".grid-bar").textContent()).includes(markup));
    assert.equal(await page.locator("u").count(), 0);
  });
});
