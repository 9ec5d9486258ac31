// Tests the Script page as a clone of the repository serves it, with nothing built.
import assert from "node:assert/strict";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { misplacedTexts } from "./misplaced-texts.mjs";
import { cases, first, runsAllCases } from "./sample.mjs";
import {
  click,
  fill,
  fingerprintOfSaved,
  fix,
  goToStep,
  openExample,
  openPage,
  randomBelow,
  ROOT,
  settle,
  struckLines,
  text,
} from "./script-user.mjs";

test("a clone plays the failover, lets clicks change its verdict, and saves what it runs", async () => {
  const { page, requests, close } = await openPage();
  const paths = requests.map((url) => url || "index.html");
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
  assert.match(
    await text(page),
    /reaching n1\ndeliver n1 to n2\n# n1 crashes .*\n# under raft: .*\ncrash n1\n/,
  );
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

/** Returns the pairs of cards that overlap, and the labels of messages that lie on a card or on each other. */
function overlappingShapes(scene) {
  const shapes = [...scene.querySelectorAll(".server > .body, .client > rect:first-child, .label > rect")]
    .map((shape) => [shape.parentNode.textContent, shape.getBoundingClientRect()])
    .filter(([, box]) => box.width > 0);
  const overlap = (a, b) =>
    Math.min(a.right, b.right) > Math.max(a.left, b.left) &&
    Math.min(a.bottom, b.bottom) > Math.max(a.top, b.top);
  return shapes.flatMap(([one, a], index) =>
    shapes.slice(index + 1).flatMap(([other, b]) => (overlap(a, b) ? [[one, other]] : [])),
  );
}

/** Plays a run from its start, and checks that it has the given captions, the last of which is its lesson. */
async function play(page, captions) {
  await goToStep(page, 0);
  for (const caption of captions.slice(0, -1)) {
    await page.keyboard.press("ArrowRight");
    assert.equal(await page.textContent(".caption"), caption);
    assert.deepEqual(await misplacedTexts(page.locator(".scene")), [], caption);
    assert.deepEqual(await page.locator(".scene").evaluate(overlappingShapes), [], caption);
  }
  await page.keyboard.press("ArrowRight");
  assert.equal(await page.textContent(".position"), "Verdict");
  assert.equal(await page.textContent(".lesson"), captions.at(-1));
  assert.deepEqual(await misplacedTexts(page.locator(".scene")), [], captions.at(-1));
}

for (const width of first(1, [1366, 390]))
  test(`every shipped script and its fix have captions and a lesson, and nothing overlaps at ${width}`, async () => {
    const { page, close } = await openPage({ width, example: "" });
    assert.match(await page.textContent(".script-pane"), /A run is linearizable if/);
    for (const link of await page.locator(".script-pane a").all()) {
      const target = new URL(await link.getAttribute("href"), page.url());
      assert.ok(existsSync(join(ROOT, target.searchParams.get("read"))), target.href);
    }

    const shipped = readdirSync(join(ROOT, "scenarios/steps")).filter((name) => name.endsWith(".steps"));
    const titles = shipped.map(
      (name) => readFileSync(join(ROOT, "scenarios/steps", name), "utf8").split("\n")[0],
    );
    const offered = [];
    let fixed = 0;
    while (offered.length < shipped.length) {
      if (offered.length > 0) await page.getByRole("button", { name: "Next example" }).click();
      await settle(page);
      const script = await text(page);
      offered.push(script.split("\n")[0]);
      assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= window.innerWidth), script);
      const steps = script.slice(script.indexOf("\nstrategy "));
      await play(page, steps.match(/(?<=\n# )(?!under ).*/g));
      if (!(await page.textContent(".caption")).includes("NOT")) continue;

      assert.ok((await page.locator(".cause-list li").count()) > 0, script);
      const { y, height } = await page.locator(".fix").boundingBox();
      assert.ok(y + height <= 768 || width === 390, script);
      await fix(page);
      assert.equal(await page.textContent(".caption"), "✓ LINEARIZABLE");
      assert.match(await page.textContent(".lesson"), /^The fix: /);
      assert.ok((await page.locator(".step-notes p:not(.buttons)").count()) <= 2, script);
      const struck = (await struckLines(page)).filter((line) => !line.startsWith("expect "));
      assert.deepEqual(struck, script.match(/^(#|strategy) (?!under ).*/gm));
      await play(page, steps.match(/(?<=\n# under [^:]*: ).*/g));
      fixed++;
    }
    assert.deepEqual(offered.toSorted(), titles.toSorted());
    assert.equal(fixed, 8);
    await close();
  });

test("no cards overlap in a cluster of any size", async () => {
  const { page, close } = await openPage();
  for (let nodes = 1; nodes <= 9; nodes++)
    for (const step of ["show", "A writes X=1"]) {
      await fill(page, `nodes ${nodes}\n${step}`);
      assert.equal(await page.locator(".scene [data-server]").count(), nodes);
      assert.deepEqual(await page.locator(".scene").evaluate(overlappingShapes), [], `${nodes} nodes`);
    }
  await close();
});

test("a fix without captions says why the result that went wrong is now correct", async () => {
  const { page, close } = await openPage();
  for (const [example, takeaway] of [
    ["Failover", /no client is told that step 2 has succeeded, .* Step 5 returns 5, which is correct/],
    ["Concurrent writes", /no client is told that step 1 or step 2 has succeeded/],
    ["Clock skew", /step 4, whose result was the violation, now returns 2\.$/],
  ]) {
    await openExample(page, example);
    await fill(page, (await text(page)).replaceAll(/^# under .*\n/gm, ""));
    await fix(page);
    assert.match(await page.textContent(".lesson"), takeaway);
  }

  // Raft passes by refusing the read, which fixes nothing.
  await page.selectOption("select[name=strategy]", "raft");
  await settle(page);
  await goToStep(page, Infinity);
  assert.equal(await page.locator(".lesson").count(), 0);
  await close();
});

test("the fix of Concurrent writes stores both writes, and ABD shows no clock behind its timestamps", async () => {
  const { page, close } = await openPage({ example: "Concurrent writes" });
  await fix(page);
  await goToStep(page, 6);
  assert.deepEqual(
    await page
      .locator(".client text")
      .allTextContents()
      .then((all) => all.filter((line) => /^read \d/.test(line))),
    ["read 1", "read 2"],
  );

  await openExample(page, "Leadership");
  await fix(page);
  await goToStep(page, 2);
  assert.match(await page.textContent(".scene"), /2@n1/);
  assert.doesNotMatch(await page.textContent(".scene"), /logical clock/);
  await openExample(page, "Lamport clocks");
  await goToStep(page, 3);
  assert.match(await page.textContent('[data-server="1"]'), /logical clock 2/);
  await close();
});

/** Returns the name of the node whose card is within `reach` pixels of each label that has a text. */
function nodesBesideLabels(scene, [wanted, reach]) {
  const gap = (a, b) =>
    Math.hypot(
      Math.max(a.left - b.right, b.left - a.right, 0),
      Math.max(a.top - b.bottom, b.top - a.bottom, 0),
    );
  const labels = [...scene.querySelectorAll(".label")].filter((label) => label.textContent.includes(wanted));
  return labels
    .map((label) => label.getBoundingClientRect())
    .filter(({ width }) => width > 0)
    .flatMap((box) =>
      [...scene.querySelectorAll(".server")]
        .filter((card) => gap(box, card.querySelector(".body").getBoundingClientRect()) < reach)
        .map((card) => card.querySelector("text").textContent),
    );
}

test("no refusal is beside a node that voted yes, and a legend names the script's nodes", async () => {
  const { page, close } = await openPage({ example: "Raft, Figure 7" });
  await goToStep(page, 2);
  assert.ok(await page.locator(".label", { hasText: "Vote: no" }).locator("visible=true").count());
  const neighbours = await page.locator(".scene").evaluate(nodesBesideLabels, ["Vote: no", 15]);
  assert.deepEqual(
    neighbours.filter((node) => ["b", "e", "f"].includes(node)),
    [],
  );
  const labels = await page.locator(".scene .message .label").locator("visible=true").count();
  assert.equal(await page.locator(".scene .tether[d^=M]").count(), labels, "each label is tied to its route");

  await openExample(page, "Paxos");
  await goToStep(page, 1);
  assert.match(
    await page.textContent(".step-notes ul"),
    /promised 1\.S1 = rejects ballots below S1's ballot 1/,
  );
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
  const struck = await struckLines(page);
  assert.deepEqual(struck.slice(0, 2), [
    "# The leader fails before it has propagated X=10",
    "# n1 crashes with the only copy of X=10.",
  ]);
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
  test(`the offers of every menu work after step ${step} of ${example}`, async () => {
    const { page, close } = await openPage({ example });
    async function openMenu(target) {
      await goToStep(page, step);
      await page.press(`.script-targets > [aria-label="${target}"]`, "Enter");
      await page.waitForSelector(".popover");
      return page.locator(".popover .box").allTextContents();
    }

    await goToStep(page, step);
    const original = await text(page);
    const offered = [];
    const tried = new Set();
    // By default, one offer stands for all that differ only in their nodes, clients and values.
    const kindOf = (line) => (runsAllCases ? line : line.replaceAll(/\b(n\d|[A-Z]|\d+)\b/g, "_"));
    for (const target of await page
      .locator(".script-targets > g")
      .evaluateAll((all) => all.map((g) => g.ariaLabel))) {
      const lines = await openMenu(target);
      await page.keyboard.press("Escape");
      offered.push(...lines.filter((line) => !offered.includes(line)));
      for (const line of lines) {
        if (tried.has(kindOf(line))) continue;
        await openMenu(target);
        await page.locator(".popover").getByText(line, { exact: true }).press("Enter");
        await settle(page);
        assert.equal(await page.textContent(".problem"), "", line);
        assert.equal(await page.textContent(".caption"), line);
        // A fault shows on the stage, even if no later step notices it.
        if (!/^(crash|pause|isolate|cut|clock)/.test(line))
          assert.ok(
            !(await page.textContent(".script-editor")).includes(`(\`${line}\`) has no effect`),
            line,
          );
        tried.add(kindOf(line));
        await page.keyboard.press("Control+z");
        await settle(page);
        assert.equal(await text(page), original, line);
      }
    }
    assert.ok(offered.length >= 20, `only ${offered.length} offers`);
    assert.ok(tried.size >= cases(8, 20), `only ${tried.size} offers were tried`);
    assert.equal(offered.includes("crash n1"), example === "Failover");
    assert.equal(offered.includes("promote n2"), example === "Failover");
    assert.ok(!offered.includes("promote A"));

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

for (const seed of first(1, [1, 2, 3]))
  test(`no text is lost, and the result belongs to the text beside it (seed ${seed})`, async () => {
    const { page, close } = await openPage();
    await page.evaluate(watchForStaleResults);
    const below = randomBelow(seed);
    const names = Object.keys(ACTIONS);
    const stride = cases(2, 4);
    const texts = new Set();
    let compared = 0;

    for (let round = 0; round < stride * names.length; round++) {
      // Every action occurs, and some start before the last one's result is there.
      await ACTIONS[names[round % stride === 0 ? round / stride : below(names.length)]](page, below);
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
