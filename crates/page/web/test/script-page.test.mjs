// Tests the Script page as a clone of the repository serves it, with nothing built.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { copyFileSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { fileURLToPath } from "node:url";
import { launchBrowser } from "./browser.mjs";
import { misplacedTexts } from "./misplaced-texts.mjs";
import { serve } from "./server.mjs";

const ROOT = fileURLToPath(new URL("../../../..", import.meta.url));
const directory = mkdtempSync(join(tmpdir(), "anachron-"));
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

/** Opens the page. `requests` collects the paths that it loads, and `close` fails if it has logged an error. */
async function openPage({ width = 1366, hash = "" } = {}) {
  const context = await browser.newContext({ viewport: { width, height: 768 }, reducedMotion: "reduce" });
  const page = await context.newPage();
  page.setDefaultTimeout(Number(process.env.BROWSER_TIMEOUT_MS ?? 15_000));
  const [errors, requests] = [[], []];
  page.on("pageerror", (error) => errors.push(error.message));
  page.on("console", (message) => message.type() === "error" && errors.push(message.text()));
  page.on("request", (request) => /^(blob|data):/.test(request.url()) || requests.push(request.url()));
  await page.goto(server.address + hash);
  await settle(page);

  async function close() {
    await context.close();
    assert.deepEqual(errors, []);
  }
  return { page, requests, close };
}

const settle = (page) => page.waitForSelector('.result:is([data-state="done"], [data-state="error"])');
const click = (page, name) => page.getByRole("button", { name, exact: true }).click();
const text = (page) => page.inputValue("textarea");

/** Downloads the script, and returns the fingerprint of its run on the command line. */
async function fingerprintOfSaved(page) {
  const [download] = await Promise.all([page.waitForEvent("download"), click(page, "Save script")]);
  const file = join(directory, "script.steps");
  copyFileSync(await download.path(), file);
  const { stdout } = spawnSync(process.env.ANACHRON ?? "anachron", ["run", file], { encoding: "utf8" });
  return /--expect-run (\w+)/.exec(stdout)[1];
}

test("a clone plays the failover, lets clicks change its verdict, and saves what it runs", async () => {
  const { page, requests, close } = await openPage();
  const paths = requests.map((url) => url.slice(server.address.length) || "index.html");
  const committed = ["index.html", "crates/page/engine/engine.bin"];
  committed.push("crates/page/web/dist/site.css", "crates/page/web/dist/site.js");
  assert.deepEqual(paths.toSorted(), committed.toSorted());

  const captions = [];
  for (let step = 0; step < 6; step++) {
    await click(page, "Next step (→)");
    captions.push(await page.textContent(".caption"));
  }
  assert.deepEqual(captions.slice(2), [
    "crash n1",
    "promote n2",
    "B reads X at n2",
    "✗ NOT LINEARIZABLE: stale read",
  ]);
  assert.match(await page.textContent(".step-notes"), /Client B read X=5 after the write of X=10/);

  for (let step = 0; step < 4; step++) await click(page, "Previous step (←)");
  await click(page, "Link between n1 and n2");
  await click(page, "deliver n1 to n2");
  await settle(page);
  assert.match(await text(page), /reaching n1\ndeliver n1 to n2\ncrash n1\n/);
  assert.equal(await page.textContent(".caption"), "deliver n1 to n2");
  assert.equal(await page.textContent(".verdict"), "✓ LINEARIZABLE under single-leader");
  assert.equal(await fingerprintOfSaved(page), await page.getAttribute(".result", "data-fingerprint"));

  await click(page, "Undo");
  await page.selectOption("select[name=strategy]", "raft");
  await settle(page);
  assert.equal(await page.textContent(".verdict"), "✓ LINEARIZABLE under raft");
  assert.match(await page.textContent(".output"), /Step 2 stays open/);
  assert.equal(await fingerprintOfSaved(page), await page.getAttribute(".result", "data-fingerprint"));

  const linked = await openPage({ hash: new URL(page.url()).hash });
  assert.equal(await text(linked.page), await text(page));
  assert.equal(await linked.page.textContent(".verdict"), "✓ LINEARIZABLE under raft");
  await linked.close();
  await close();
});

test("the keyboard alone adds a step, plays it and undoes it", async () => {
  const { page, close } = await openPage();
  async function tabTo(name) {
    for (let presses = 0; presses < 40; presses++) {
      await page.keyboard.press("Tab");
      if ((await page.evaluate(() => document.activeElement.ariaLabel)) === name) return;
    }
    assert.fail(`Tab does not reach ${name}`);
  }
  const original = await text(page);

  await tabTo("Walkthrough");
  await page.keyboard.press("ArrowRight");
  await page.keyboard.press("ArrowRight");
  await tabTo("Node n2");
  await page.keyboard.press("Enter");
  await page.keyboard.press("Enter");
  await settle(page);
  assert.equal(await page.textContent(".caption"), "deliver to n2");

  await page.keyboard.press("End");
  assert.equal(await page.textContent(".caption"), "✓ LINEARIZABLE");
  await page.keyboard.press("Control+z");
  assert.equal(await text(page), original);
  await close();
});

test("every shipped script is offered, and no text on its stage overlaps another", async () => {
  const shipped = readdirSync(join(ROOT, "scenarios/steps")).filter((name) => name.endsWith(".steps"));
  const titles = shipped.map(
    (name) => readFileSync(join(ROOT, "scenarios/steps", name), "utf8").split("\n")[0],
  );

  for (const width of [390, 1366]) {
    const { page, close } = await openPage({ width });
    const offered = [];
    for (let index = 1; index <= shipped.length; index++) {
      await page.selectOption("select[name=example]", { index });
      await page.waitForSelector('.result[data-state="done"]');
      const [title] = (await text(page)).split("\n");
      offered.push(title);
      assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= window.innerWidth), title);

      await page.focus(".player");
      while ((await page.textContent(".position")) !== "Verdict") {
        await page.keyboard.press("ArrowRight");
        const place = `${title} at ${width}: ${await page.textContent(".caption")}`;
        assert.deepEqual(await misplacedTexts(page.locator(".scene")), [], place);
      }
    }
    assert.deepEqual(offered.toSorted(), titles.toSorted());
    await close();
  }
});

/** Returns a function that draws a seeded integer below a bound. */
function randomBelow(seed) {
  let state = seed;
  return (bound) => {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
    return (state >>> 8) % bound;
  };
}

/** Records each moment at which a stage is beside a text or a strategy that it was not computed from. */
function watchForStaleResults() {
  const inputs = () =>
    JSON.stringify([...document.querySelectorAll("textarea, [name=strategy]")].map(({ value }) => value));
  let shown;
  function check() {
    const stage = document.querySelector(".player");
    if (stage !== null && stage !== shown?.stage) shown = { stage, inputs: inputs() };
    if (stage !== null && shown.inputs !== inputs()) console.error("the result is stale");
  }
  for (const type of ["input", "change", "click", "keydown"])
    window.addEventListener(type, () => window.setTimeout(check));
  new window.MutationObserver(check).observe(document, { childList: true, subtree: true });
}

/** Each action changes the page as a user would. */
const ACTIONS = {
  async type(page, below) {
    await page.focus("textarea");
    await page.keyboard.press("Control+End");
    await page.keyboard.type(["\nC reads X", `\nA writes X=${below(90)}`, "\nshow", "\nA raeds"][below(4)]);
  },
  async overwrite(page, below) {
    await page.fill("textarea", `A writes X=${below(90)}\nB reads X`);
  },
  async click(page, below) {
    await settle(page);
    const targets = await page.locator(".script-targets > g").all();
    if (targets.length === 0) return;
    await targets[below(targets.length)].press("Enter");
    const lines = await page.locator(".popover .box").all();
    await lines[below(lines.length)].click();
  },
  example: (page, below) => page.selectOption("select[name=example]", { index: 1 + below(8) }),
  async strategy(page, below) {
    const strategy = ["", "raft", "multi-paxos"][below(3)];
    if ((await page.locator("select[name=strategy] option").count()) > 3)
      await page.selectOption("select[name=strategy]", strategy);
  },
  undo: (page) => page.getByRole("button", { name: "Undo" }).click({ force: true }),
  async reload(page) {
    const before = await text(page);
    await page.reload();
    await page.evaluate(watchForStaleResults);
    assert.equal(await text(page), before);
  },
};

/** Returns whether one text has all characters of another, in their order. */
function contains(whole, part) {
  let matched = 0;
  for (const character of whole) if (character === part[matched]) matched++;
  return matched === part.length;
}

for (const seed of [1, 2, 3])
  test(`no text is lost, and the result belongs to the text beside it (seed ${seed})`, async () => {
    const { page, close } = await openPage();
    await page.evaluate(watchForStaleResults);
    const below = randomBelow(seed);
    const names = Object.keys(ACTIONS);
    const texts = new Set();
    let compared = 0;

    for (let round = 0; round < 28; round++) {
      // Every action occurs, and some start before the last one's result is there.
      await ACTIONS[names[round % 4 === 0 ? round / 4 : below(names.length)]](page, below);
      texts.add(await text(page));
      if (below(2) === 0) continue;

      await settle(page);
      const fingerprint = await page.getAttribute(".result", "data-fingerprint");
      if (fingerprint === null) continue;
      assert.equal(await fingerprintOfSaved(page), fingerprint, await text(page));
      compared++;
    }
    assert.ok(compared >= 3, `only ${compared} results were compared`);

    const versions = await page.evaluate(() => {
      const [undo, redo] = document.querySelectorAll(".script-pane .buttons > button");
      const all = [];
      while (redo.ariaDisabled === "false") redo.click();
      for (; undo.ariaDisabled === "false"; undo.click()) all.push(document.querySelector("textarea").value);
      return [...all, document.querySelector("textarea").value];
    });
    for (const lost of texts)
      assert.ok(
        versions.some((version) => contains(version, lost)),
        lost,
      );
    await close();
  });
