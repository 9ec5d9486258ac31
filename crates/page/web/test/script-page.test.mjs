// Tests the Script page as a clone of the repository serves it, with nothing built.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { copyFileSync, existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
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

/** Opens the page at an example. `requests` collects the paths that it loads, and `close` fails if it has logged an error. */
async function openPage({ width = 1366, hash = "", example = hash === "" ? "Failover" : "" } = {}) {
  const context = await browser.newContext({ viewport: { width, height: 768 }, reducedMotion: "reduce" });
  const page = await context.newPage();
  page.setDefaultTimeout(Number(process.env.BROWSER_TIMEOUT_MS ?? 15_000));
  const [errors, requests] = [[], []];
  page.on("pageerror", (error) => errors.push(error.message));
  page.on("console", (message) => message.type() === "error" && errors.push(message.text()));
  page.on("request", (request) => /^(blob|data):/.test(request.url()) || requests.push(request.url()));
  await page.goto(server.address + hash);
  await settle(page);
  if (example !== "") await page.selectOption("select[name=example]", example);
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

async function goToStep(page, number) {
  await page.focus(".player");
  await page.keyboard.press(number === Infinity ? "End" : "Home");
  for (let step = 0; step < number && number < Infinity; step++) await page.keyboard.press("ArrowRight");
}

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
    "n1 crashes with the only copy of X=10.",
    "An operator promotes n2, which has only X=5.",
    "B reads 5, although A was told that X is 10.",
    "✗ NOT LINEARIZABLE: stale read",
  ]);
  assert.match(await page.textContent(".step-notes"), /Client B read X=5 after the write of X=10/);

  for (let step = 0; step < 4; step++) await click(page, "Previous step (←)");
  await click(page, "Link between n1 and n2");
  await click(page, "deliver n1 to n2");
  await settle(page);
  assert.match(await text(page), /reaching n1\ndeliver n1 to n2\n# n1 crashes .*\ncrash n1\n/);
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
  await page.waitForSelector(".popover .box");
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

test("the verdicts lead through the lecture, and each violation has a cause and a fix in view", async () => {
  const { page, close } = await openPage({ example: "" });
  assert.match(await page.textContent(".script-pane"), /A run is linearizable if/);
  for (const link of await page.locator(".script-pane a").all())
    assert.ok(existsSync(join(ROOT, await link.getAttribute("href"))));

  const lecture = readdirSync(join(ROOT, "scenarios/steps")).filter((name) => name.startsWith("lecture-"));
  let fixed = 0;
  for (let example = 0; example < lecture.length; example++) {
    const script = await text(page);
    for (const comment of script.match(/(?<=\n# ).*/g).slice(0, -1)) {
      await click(page, "Next step (→)");
      assert.equal(await page.textContent(".caption"), comment);
    }
    await click(page, "Next step (→)");
    assert.equal(await page.textContent(".position"), "Verdict", script);

    if ((await page.textContent(".caption")).includes("NOT")) {
      assert.ok((await page.locator(".cause-list li").count()) > 0, script);
      const { y, height } = await page.locator(".fix").boundingBox();
      assert.ok(y + height <= 768, script);
      await page.click(".fix");
      await settle(page);
      assert.equal(await page.textContent(".caption"), "✓ LINEARIZABLE");
      assert.match(await page.textContent(".lesson"), /^The fix: /);
      const struck = await page.locator(".line-numbers .outdated span").allTextContents();
      assert.deepEqual(struck, script.match(/^(#|strategy) .*/gm));
      fixed++;
    }
    await page.getByRole("button", { name: "Next example" }).click();
    await settle(page);
  }
  assert.equal(await page.inputValue("select[name=example]"), "Quorums");
  assert.equal(fixed, 7);
  await close();
});

test("a fix says why the result that went wrong is now correct", async () => {
  const { page, close } = await openPage();
  for (const [example, takeaway] of [
    ["Failover", /no client is told that step 2 has succeeded, .* Step 5 returns 5, which is correct/],
    ["Concurrent writes", /no client is told that step 1 or step 2 has succeeded/],
    ["Clock skew", /step 4, whose result was the violation, now returns 2\.$/],
  ]) {
    await page.selectOption("select[name=example]", example);
    await settle(page);
    await goToStep(page, Infinity);
    await page.click(".fix");
    await settle(page);
    assert.match(await page.textContent(".lesson"), takeaway);
  }

  // Raft passes by refusing the read, which fixes nothing.
  await page.selectOption("select[name=strategy]", "raft");
  await settle(page);
  await goToStep(page, Infinity);
  assert.equal(await page.locator(".lesson").count(), 0);
  await close();
});

test("the stage marks the named reads, and draws skew, votes and the writes before a sibling read", async () => {
  const { page, close } = await openPage({ example: "Reading 1, 5, 1" });
  async function show(example, step) {
    await page.selectOption("select[name=example]", example);
    await settle(page);
    await goToStep(page, step);
  }

  await goToStep(page, 5);
  assert.equal(await page.locator(".client .held").count(), 3);
  await goToStep(page, Infinity);
  assert.deepEqual(await page.locator(".history-list :is(.got, .want)").allTextContents(), [
    "Step 3: reader reads 1 (op3) ✗",
    "Step 4: reader reads 5",
    "Step 5: reader reads 1 ✗",
  ]);

  await show("Clock skew", 0);
  assert.equal(await page.locator(".skew").count(), 0);
  await goToStep(page, 1);
  assert.match(await page.textContent(".skew"), /ahead/);
  await show("Siblings", Infinity);
  assert.deepEqual(await page.locator(".card.got .on").allTextContents(), ["X = 3"]);
  await page.selectOption("select[name=example]", "Failover");
  await page.selectOption("select[name=strategy]", "raft");
  await settle(page);
  await goToStep(page, 4);
  assert.ok(await page.getByText("Vote: yes", { exact: true }).locator("visible=true").count());
  assert.deepEqual(await page.locator(".log-table [scope=col]").allTextContents(), ["Index", "1", "2", "3"]);
  await close();
});

test("an edit withdraws the example's captions from its line on, but not the user's own", async () => {
  const { page, close } = await openPage();
  await page.fill("textarea", (await text(page)).replace("\ncrash n1", "\ncrash n3\n# Mine.\nshow"));
  await settle(page);
  const captions = [];
  for (const step of [2, 3, 4, 5]) {
    await goToStep(page, step);
    captions.push(await page.textContent(".caption"));
  }
  assert.deepEqual(captions, [
    "n1 acknowledges X=10 before any follower has it.",
    "crash n3",
    "Mine.",
    "promote n2",
  ]);
  const struck = await page.locator(".line-numbers .outdated span").allTextContents();
  assert.equal(struck[0], "# n1 crashes with the only copy of X=10.");
  assert.ok(!struck.includes("# Mine."));
  await close();
});

test("the stage survives every keystroke, with the error beside the editor", async () => {
  const { page, close } = await openPage();
  await page.focus("textarea");
  await page.keyboard.press("Control+End");
  let errors = 0;
  for (const key of "restart n1\nC writes X=7\nC reads X at n2") {
    await page.keyboard.type(key);
    assert.equal(await page.locator(".player").count(), 1);
    await settle(page);
    assert.equal(await page.locator(".scene [data-server]").count(), 3);
    errors += await page.locator(".script-pane .problem:visible").count();
  }
  assert.ok(errors >= 20, `only ${errors} lines were unfinished`);
  assert.equal(await page.textContent(".position"), "Step 8 of 8");
  assert.equal(await page.textContent(".problem"), "");

  for (const [script, problem] of [
    ["", /the script has no steps/],
    ["# Title\nstrategy ra\nA writes X=1", /line 2/],
    ["# Title\nA appends first to topic\nB reads topic", /line 2.*\n.*`model key-value`/],
  ]) {
    await page.fill("textarea", script);
    await settle(page);
    assert.match(await page.textContent(".problem"), problem);
    assert.equal(await page.locator(".player").count(), 1, script);
  }
  await close();
});

for (const [example, step] of [
  ["Failover", 2],
  ["Reading 1, 5, 1", 2],
])
  test(`every offer of every menu works after step ${step} of ${example}`, async () => {
    const { page, close } = await openPage({ example });
    async function openMenu(target) {
      await goToStep(page, step);
      await page.getByRole("button", { name: target, exact: true }).press("Enter");
      await page.waitForSelector(".popover");
      return page.locator(".popover .box").allTextContents();
    }

    await goToStep(page, step);
    const tried = [];
    for (const target of await page
      .locator(".script-targets > g")
      .evaluateAll((all) => all.map((g) => g.ariaLabel))) {
      const lines = await openMenu(target);
      await page.keyboard.press("Escape");
      for (const line of lines.filter((other) => !tried.includes(other))) {
        await openMenu(target);
        await click(page, line);
        await settle(page);
        assert.equal(await page.textContent(".problem"), "", line);
        assert.equal(await page.textContent(".caption"), line);
        // A fault shows on the stage, even if no later step notices it.
        if (!/^(crash|pause|isolate|cut|clock)/.test(line))
          assert.ok(!(await page.textContent(".result")).includes(`(\`${line}\`) has no effect`), line);
        tried.push(line);
        await click(page, "Undo");
        await settle(page);
      }
    }
    assert.ok(tried.length >= 20, `only ${tried.length} offers`);
    assert.equal(tried.includes("crash n1"), example === "Failover");
    assert.equal(tried.includes("promote n2"), example === "Failover");
    assert.ok(!tried.includes("promote A"));

    const strategies = await page
      .locator("[name=strategy] option")
      .evaluateAll((all) => all.map(({ value }) => value));
    assert.ok(strategies.length >= 10);
    for (const strategy of strategies) {
      await page.selectOption("select[name=strategy]", strategy);
      await settle(page);
      assert.equal(await page.textContent(".problem"), "", strategy);
    }
    await close();
  });

test("a menu adds a step in full screen, which goes on afterwards", async () => {
  const { page, close } = await openPage();
  await goToStep(page, 2);
  await click(page, "Full screen (f)");
  await page.waitForSelector(":fullscreen");
  await click(page, "Node n1");
  await page.locator(":fullscreen .popover").getByRole("button", { name: "crash n1" }).click();
  await settle(page);
  assert.equal(await page.textContent(":fullscreen .caption"), "crash n1");
  await close();
});

/** Returns a function that draws a seeded integer below a bound. */
function randomBelow(seed) {
  let state = seed;
  return (bound) => {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
    return (state >>> 8) % bound;
  };
}

/** Records each moment at which a stage that is not marked as busy is beside a text or a strategy that it was not computed from. */
function watchForStaleResults() {
  const inputs = () =>
    JSON.stringify([...document.querySelectorAll("textarea, [name=strategy]")].map(({ value }) => value));
  let shown;
  function check() {
    const stage = document.querySelector('.result:not([data-state="busy"]) .player');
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
    await page.waitForSelector(".popover");
    const lines = await page.locator(".popover .box").all();
    await lines[below(lines.length)]?.click();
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
