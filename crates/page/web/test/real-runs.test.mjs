// Browser tests of the reports and figures of random runs and recorded histories, against the terminal's output.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { launchBrowser, openReport } from "./browser.mjs";
import { overlappingLabels } from "./geometry.mjs";
import { jepsenEvents, toEdn } from "./jepsen-history.mjs";
import { initialView, nextFrame } from "./report.mjs";
import { runsAllCases } from "./sample.mjs";

const directory = mkdtempSync(join(tmpdir(), "anachron-real-runs-"));
let browser;
before(async () => (browser = await launchBrowser()));
after(async () => {
  await browser.close();
  rmSync(directory, { recursive: true });
});

/** Runs a command with `--report`. The file `history` holds `input`. */
function report(command, input = "", name = "report.html") {
  writeFileSync(join(directory, "history"), input);
  const file = join(directory, name);
  rmSync(file, { force: true });
  const options = { cwd: directory, encoding: "utf8", env: { ...process.env, LC_ALL: "C.UTF-8" } };
  return {
    file,
    ...spawnSync(process.env.ANACHRON, [...command.split(" "), "--small", "--report", file], options),
  };
}

const squeeze = (text) => text.replaceAll(/[\s`]/g, "");
const number = (pattern, text) => Number(pattern.exec(text)?.[1].replaceAll(",", ""));
const jsonLines = (...records) => records.map((record) => JSON.stringify(record)).join("\n");

const STRATEGIES = ["lamport", "raft", "single-leader", "version-vectors", "quorum"];
const CASES = Array.from({ length: 50 }, (_, seed) => {
  if (seed < 30)
    return {
      seed,
      // About half of these seeds of `--chaos` have a violation.
      command: `run --strategy ${STRATEGIES[seed % 5]} --seed ${seed < 15 ? seed : `${seed + 200} --chaos`}`,
    };
  const shape = {
    seed,
    threads: [3, 5, 10, 24][seed % 4],
    keys: [1, 4, 12][seed % 3],
    operations: 60 * (seed - 28),
    isFaulty: seed % 5 !== 1,
  };
  return { seed, command: "check history", input: toEdn(jepsenEvents(shape)) };
}).filter(({ seed }) => runsAllCases || seed % 6 === 0);

/** Asserts that the drawing has the number, verb and value of each numbered operation, and no overlapping labels. */
async function assertLegible(page, view, where) {
  assert.deepEqual(await overlappingLabels(page, ".timeline text, .overview text"), [], where);
  for (const [rank, operation] of view.numbered.entries()) {
    const { verb, value } = view.labels[view.operations.label[operation]];
    const drawn = (await page.locator(`.timeline [data-op="${operation}"] text`).allTextContents()).join(" ");
    // A long list does not fit on a phone.
    for (const part of [`op${rank + 1}`, verb === "txn" ? "" : verb, value.slice(0, 20)])
      assert.ok(drawn.includes(part), `${where}: "${drawn}" lacks "${part}"`);
  }
  const excess = await page.evaluate(
    () => document.documentElement.scrollWidth - document.documentElement.clientWidth,
  );
  assert.ok(excess <= 0, `${where}: ${excess} pixels too wide`);
}

/** Asserts the definition of a linearization: points in order and within their operations, and each result up to the violation. */
function assertLegalOrders({ objects = [], operations, labels }) {
  for (const { key, steps, verdict, blocked } of objects) {
    assert.equal(blocked !== null, verdict === "not-linearizable");
    steps.forEach(({ operation, point, before, after }, index) => {
      const { verb, value } = labels[operations.label[operation]];
      assert.ok(operations.call[operation] <= point && point <= (operations.end[operation] ?? Infinity));
      if (index > 0) assert.ok(steps[index - 1].point <= point);
      if (index > 0 && verb !== "txn") assert.equal(before, steps[index - 1].after);
      if (verb === "read") assert.equal(before, after);
      if (/^(read|write)$/.test(verb) && /^(\d+|null)$/.test(value)) assert.equal(after, value);
    });
    const ordered = new Set(steps.map(({ operation }) => operation));
    const limit = blocked === null ? Infinity : operations.end[blocked.operation];
    for (const [index, end] of operations.end.entries())
      if (operations.key[index] === key && operations.outcome[index] === "o" && end < limit)
        assert.ok(ordered.has(index));
  }
}

test("random runs and recorded histories are legible, and agree with the terminal", async (context) => {
  const verdicts = [];
  for (const { seed, command, input } of CASES)
    await context.test(`case ${seed}: ${command}`, async () => {
      const { file, stdout, stderr } = report(
        input === undefined ? `${command} -v --history history` : command,
        input,
      );
      assert.ok(existsSync(file), stderr);
      const view = initialView(file);
      verdicts.push(view.verdict);
      assertLegalOrders(view);
      const { page, errors, close } = await openReport(browser, file, { width: 1366 });
      assert.ok((await page.textContent(".verdict-line")).startsWith(/^[✓✗?○] .*/mu.exec(stdout)[0]));
      const total =
        input === undefined
          ? readFileSync(join(directory, "history"), "utf8").match(/"client"/g).length
          : number(/· ([\d,]+) operations/, stdout);
      assert.equal(
        number(/([\d,]+) operations[,:]/, await page.textContent(total > 30 ? ".counts" : "aside .dim")),
        total,
      );
      const anomalies = number(/([\d,]+) of [\d,]+ (reads|results) were/, stdout);
      if (anomalies > 0 && total > 30 && !stdout.includes("At least")) {
        assert.equal(number(/([\d,]+) anomalous/, await page.textContent(".anomalies")), anomalies);
        assert.equal(await page.locator(".overview .violation").count(), anomalies + (view.failure ? 1 : 0));
      }
      const others = number(/(\d+) other objects? \w+ also not/, stdout);
      if (others > 0) assert.equal(await page.locator(".keys .got").count(), others + 1);
      for (const width of [1366, 390]) {
        await page.setViewportSize({ width, height: 900 });
        for (const [key, zoom] of Object.entries({ p: "initial", 0: "entire" })) {
          await page.keyboard.press(key);
          await nextFrame(page);
          if (process.env.SCREENSHOTS !== undefined)
            await page
              .locator(".cols")
              .screenshot({ path: join(process.env.SCREENSHOTS, `${seed}-${width}-${zoom}.png`) });
          await assertLegible(page, view, `${zoom} range at ${width}`);
        }
      }
      assert.deepEqual(errors, []);
      await close();
    });
  assert.equal(verdicts.length, runsAllCases ? 50 : 9);
  assert.ok(verdicts.filter((verdict) => verdict === "not-linearizable").length >= verdicts.length / 2);
  assert.ok(verdicts.includes("linearizable"));
});

const EVENTS = jepsenEvents({ seed: 1, threads: 10, keys: 3, operations: 400, isFaulty: true });

test("a Jepsen history has threads, its own times, keys that filter, and states", async () => {
  const { file } = report("check history", toEdn(EVENTS));
  const { operations, anomalies, objects, threads } = initialView(file);
  const { page, errors, close } = await openReport(browser, file);
  assert.deepEqual([threads, await page.locator(".track").count()], [10, 10]);
  assert.match(await page.textContent(".overview"), /partition n1 \| n2 n3/);
  assert.ok((await page.locator(".order-point").count()) > 0);
  for (const operation of anomalies.operations.slice(0, 3)) {
    await page.keyboard.press("n");
    await page.waitForSelector(`.op.lit[data-op="${operation}"]`);
    const { index, time } = EVENTS[operations.call[operation]];
    assert.ok((await page.textContent(".selection")).includes(`event ${index} (${time / 1e9} s)`));
  }
  const { key, steps } = objects[1];
  await page.click(`[data-key="${key}"]`);
  await page.click(`[data-select="${steps.at(-1).operation}"]`);
  await page.getByText(`State before: ${steps.at(-2).after}`).waitFor();
  await page.keyboard.press("0");
  await nextFrame(page);
  const drawn = await page.$$eval(".op", (groups) => groups.map((group) => group.dataset.op));
  assert.deepEqual(
    drawn.map((index) => operations.key[index]),
    operations.key.filter((other) => other === key),
  );
  assert.ok(page.url().includes(`key=${key}`));
  assert.deepEqual(errors, []);
  await close();
});

test("independent clients are not threads, and a bridge has no two sides", () => {
  const events = EVENTS.map((event) =>
    event.f === "write" && event.type === "info" ? { ...event, type: "ok" } : event,
  );
  const view = initialView(
    report("check history", toEdn(events, "[:isolated {:a #{:c}, :b #{}, :c #{:a}}]")).file,
  );
  assert.equal(view.threads, null);
  assert.equal(view.faults[0].label, "partition: a cannot hear c; c cannot hear a");
});

test("an operation ends at its timeout, and nodes show their outages and terms", async () => {
  const scenario = new URL("../../../cli/tests/data/cases/round-robin-raft.json", import.meta.url);
  const { file } = report("run history --seed 3", readFileSync(scenario));
  const { operations } = initialView(file);
  const { page, close } = await openReport(browser, file);
  const labels = await page.locator(".timeline text").allTextContents();
  for (const pattern of [/\bdown$/, /leader, term \d/, /^no result$/])
    assert.ok(
      labels.some((label) => pattern.test(label)),
      pattern,
    );
  const unknown = operations.outcome.indexOf("u");
  const next = operations.client.indexOf(operations.client[unknown], unknown + 1);
  const [first, second] = await Promise.all(
    [unknown, next].map((index) =>
      page.$eval(`[data-op="${index}"] rect`, (rect) => rect.getBoundingClientRect().toJSON()),
    ),
  );
  assert.ok(first.right <= second.left + 2);
  await close();
});

test("the page has every hint, note and level of the terminal", async () => {
  const unwritten = jsonLines({ client: 0, f: "read", ret: 0, call: 0, return: 5 });
  for (const [command, input, remark] of [
    ["check history --levels", unwritten, "--initial 0"],
    ["check history", `${toEdn(EVENTS.slice(0, 80))}{:type :ok, :f`, "truncated last line"],
    ["run lamport-1-5-1 --levels --verify", "", ""],
  ]) {
    const { file, stdout, stderr } = report(command, input);
    const { page, close } = await openReport(browser, file);
    assert.ok((await page.innerText(".head")).includes(remark), remark);
    if (command.startsWith("run ")) await page.getByText("Full result").click();
    const shown = squeeze(await page.innerText("main"));
    const [result] = stdout.slice(stdout.search(/^[✓✗?]/mu)).split(/^Try /m);
    // The page is about one history, so its remarks do not name the file.
    const remarks = stderr.replaceAll(/^(\w+: )history: /gm, "$1");
    const lines = (result + remarks).replaceAll(/^history: |· checking took.*/gm, "").split("\n");
    assert.ok(lines.length > 4);
    for (const line of lines) assert.ok(shown.includes(squeeze(line)), line);
    await close();
  }
});

test("a passing run shows its warning, hint and caveats once", async () => {
  const scenario = `{
    "engine": 4, "strategy": {"name": "raft", "options": {"initial_leader": "n1", "reads": "leader-memory"}},
    "clients": [{"name": "A", "operations": [{"at": "50ms", "f": "write", "arg": 1}, {"at": "800ms", "f": "write", "arg": 2}]},
                {"name": "B", "node": "n1", "operations": [{"at": "1200ms", "f": "read"}]}],
    "faults": [{"at": "100ms", "partition": [["n1", "B"], ["n2", "n3", "A"]]}]}`;
  const { page, close } = await openReport(browser, report("run ./history", scenario).file);
  const shown = await page.innerText("main");
  for (const part of ["every call was rejected", "hint:", "does not promise it", "Nearby:", "Key events"])
    assert.equal(shown.split(part).length, 2, part);
  await close();
});

/** Opens an SVG file, asserts that it is well-formed, inert and legible, and returns its text. */
async function figureText(file) {
  const page = await browser.newPage();
  await page.goto(`file://${file}`);
  await page.evaluate(() => document.fonts.ready);
  assert.equal(await page.locator("parsererror, script, img, b, foreignObject").count(), 0);
  assert.deepEqual(await overlappingLabels(page, "text"), []);
  const text = (await page.locator("text").allTextContents()).join("\n");
  await page.close();
  return text;
}

async function saveFrom(page, selector) {
  const [download] = await Promise.all([page.waitForEvent("download"), page.click(selector)]);
  const file = join(directory, download.suggestedFilename());
  await download.saveAs(file);
  return file;
}

test("markup stays text in the page and in both figures", async () => {
  const input = jsonLines(
    { client: "<b>&amp;", key: "<img>", f: "write", arg: "</text><script>\u0001\uffff", call: 1, return: 2 },
    { client: "]]>", key: "<img>", f: "read", ret: null, call: 3, return: 4 },
    { client: "]]>", key: "<script>", f: "read", ret: null, call: 5, return: 6 },
  );
  const { page, errors, close } = await openReport(browser, report("check history", input).file);
  await page.keyboard.press("1");
  await page.waitForSelector(".selection");
  for (const part of [".keys", ".legal-order", ".selection", ".full-result"])
    assert.match(await page.textContent(part), /<script>/);
  assert.equal(await page.locator("main :is(img, script)").count(), 0);
  for (const file of [
    await saveFrom(page, '[data-do="save-svg"]'),
    report("check history", input, "figure.svg").file,
  ]) {
    const text = await figureText(file);
    for (const part of ["<b>&amp;", "[<img>]", "</text><script>"]) assert.ok(text.includes(part), text);
  }
  assert.deepEqual(errors, []);
  await close();
});

test("the page saves its timeline and a walkthrough step", async () => {
  const { page, errors, close } = await openReport(browser, report("run lamport-1-5-1").file);
  assert.equal(readFileSync(await saveFrom(page, '[data-do="save-png"]')).toString("latin1", 1, 4), "PNG");
  await page.click(".open-walkthrough");
  const text = await figureText(await saveFrom(page, ".save-step"));
  assert.ok(squeeze(text).includes(squeeze(await page.textContent(".player .caption"))));
  assert.deepEqual(errors, []);
  await close();
});

test("--report draws a labelled figure, and never writes HTML under an image's name", async () => {
  for (const { command, input } of CASES.filter((_, index) => index % 3 === 0)) {
    const { file, stdout } = report(command, input, "figure.SVG");
    const text = await figureText(file);
    assert.ok(text.startsWith(/^[✓✗?○] .*/mu.exec(stdout)[0]), command);
    const [, counterexample = ""] = stdout.split("Counterexample");
    for (const label of counterexample.match(/\bop\d+/g) ?? [])
      assert.match(text, new RegExp(`^${label} `, "m"));
  }
  const hasConverter = spawnSync("rsvg-convert", ["--version"]).status === 0;
  for (const format of ["PDF", "PNG", "JPG"]) {
    const { file, status } = report("check history", toEdn(EVENTS), `figure.${format.toLowerCase()}`);
    if (hasConverter && format !== "JPG") assert.equal(readFileSync(file).toString("latin1", 1, 4), format);
    else assert.deepEqual([status, existsSync(file)], [2, false]);
  }
});
