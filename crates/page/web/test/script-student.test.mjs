// Tests that a student needs nothing but the Script page, and that it never shows or saves a result of another script.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { readdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { comparesWording, first } from "./sample.mjs";
import {
  anachron,
  click,
  directory,
  fill,
  fix,
  goToStep,
  openExample,
  openPage,
  save,
  settle,
  struckLines,
  text,
} from "./script-user.mjs";

const PARTITION = "A writes X=1\npartition n1 n2 | n3\nA writes X=2\nB reads X at n3";
const verdict = (page) => page.textContent(".verdict");

/** Returns the words of each slide in a directory, by the name of its file. */
function readSlides(deck) {
  const words = (name) =>
    readFileSync(join(deck, name), "utf8")
      .replaceAll(/<[^>]*>/g, " ")
      .replaceAll(/\s+/g, " ");
  return new Map(
    readdirSync(deck)
      .filter((name) => name.endsWith(".svg"))
      .map((name) => [name, words(name)]),
  );
}

/** Saves the script, and returns the slides that the command line draws for it. */
async function slidesOfSaved(page) {
  const deck = join(directory, "deck");
  rmSync(deck, { recursive: true, force: true });
  anachron("run", await save(page, "Save script"), "--slides", deck);
  return readSlides(deck);
}

test("the slides of a saved script have no caption that the page has struck out", async () => {
  const { page, close } = await openPage();
  const original = await text(page);
  for (const [change, caption] of [
    [() => fix(page), "Only n1 has X=10"],
    [() => fill(page, original.replace(" reaching n1", "")), "A writes X=10"],
  ]) {
    await openExample(page, "Failover");
    await change();
    const slides = await slidesOfSaved(page);
    const comments = (await struckLines(page)).filter((line) => line.startsWith("# "));
    assert.ok(comments.length >= 6);
    for (const comment of comments)
      assert.ok(![...slides.values()].join().includes(comment.slice(2)), comment);
    assert.ok(slides.get("step-02.svg").includes(caption), caption);
  }
  await close();
});

test("the page saves the slide of its step, and an archive of all slides", async () => {
  const { page, close } = await openPage();
  await fix(page);
  const deck = join(directory, "unpacked");
  // Python checks each file's checksum.
  assert.equal(
    spawnSync("python3", ["-m", "zipfile", "-e", await save(page, "Save all slides"), deck]).status,
    0,
  );
  const [slides, expected] = [readSlides(deck), await slidesOfSaved(page)];
  assert.deepEqual([...slides.keys()], ["diagram.svg", ...expected.keys()]);
  assert.ok(slides.get("step-02.svg").includes("Only n1 has X=10"));
  if (comparesWording) for (const [name, words] of expected) assert.equal(slides.get(name), words, name);

  for (const [step, name] of [
    [2, "step-02.svg"],
    [Infinity, "verdict.svg"],
  ]) {
    await goToStep(page, step);
    assert.equal(
      readFileSync(await save(page, "Save slide"), "utf8"),
      readFileSync(join(deck, name), "utf8"),
    );
  }
  await close();
});

test("a reload, a link and Back keep the step, and Back returns to the previous view", async () => {
  const { page, close } = await openPage();
  const place = async () => {
    await settle(page);
    return `${await page.inputValue("[name=example]")}, ${await page.textContent(".position")}, ${await verdict(page)}`;
  };
  await goToStep(page, 3);
  const third = await place();
  assert.match(third, /^Failover, Step 3 of 5/);

  await page.reload();
  assert.equal(await place(), third);
  await page.goto("about:blank");
  await page.goBack();
  assert.equal(await place(), third);
  await openExample(page, "Paxos");
  await page.goBack();
  assert.equal(await place(), third);

  await fix(page);
  await page.goBack();
  assert.match(await place(), /^Failover, Verdict, ✗ NOT LINEARIZABLE/);
  await page.goForward();
  assert.match(await place(), /^Failover, Verdict, ✓ LINEARIZABLE under raft/);
  await close();
});

test("a fix applies to its script and to edits of it, but not to the next script", async () => {
  const { page, close } = await openPage();
  const own = `# My stale read\nstrategy single-leader reads=any\n${PARTITION}`;
  await fix(page);
  await fill(page, `${await text(page)}C reads X\n`);
  assert.equal(await verdict(page), "✓ LINEARIZABLE under raft");

  await fill(page, "");
  await page.keyboard.insertText(own);
  await settle(page);
  assert.equal(await verdict(page), "✗ NOT LINEARIZABLE: stale read under single-leader reads=any");

  // A pasted script may have the same strategy as the one that it replaces.
  await openExample(page, "Failover");
  await fix(page);
  await fill(page, "strategy single-leader\nA writes X=5\nB reads X");
  assert.equal(await verdict(page), "✓ LINEARIZABLE under single-leader");

  await openExample(page, "Lock");
  await openExample(page, "");
  assert.equal(await text(page), "strategy single-leader\nA writes X=5\nB reads X");
  await close();
});

test("without an earlier script of the user's own, the menu starts one", async () => {
  const { page, close } = await openPage();
  await openExample(page, "");
  assert.match(await text(page), /^# My script\n/);
  assert.equal(await verdict(page), "✓ LINEARIZABLE under single-leader");
  await close();
});

test("an unfinished script has no verdict, no slides and no step that nobody typed", async () => {
  const { page, close } = await openPage();
  for (const [script, line, position] of [
    ["A writes X=1\nB raeds X at n3", 2, "Step 1 of 1"],
    ["strategy ra\nA writes X=1", 1, "Start"],
  ]) {
    await fill(page, script);
    await goToStep(page, Infinity);
    assert.equal(await verdict(page), `No verdict: see line ${line}`);
    assert.equal(await page.textContent(".position"), position);
    assert.doesNotMatch(await page.textContent(".result"), /LINEARIZABLE|✓|show/);
    assert.equal(await page.textContent(".result-details"), "");
    assert.equal(await page.locator(".tools button:enabled, .command code").count(), 0);
  }
  await close();
});

test("while a new text runs, nothing of the earlier result is readable", async () => {
  const { page, close } = await openPage();
  await goToStep(page, Infinity);
  const visible = await page.evaluate(() => {
    const area = document.querySelector("textarea");
    area.value = "A writes X=1";
    area.dispatchEvent(new window.Event("input"));
    return document.querySelector(".script-editor").innerText;
  });
  assert.doesNotMatch(visible, /NOT LINEARIZABLE|stale read|--expect-run|Fix it/);
  await close();
});

test("a false expectation is marked", async () => {
  const { page, close } = await openPage();
  await fill(page, "A writes X=1\nB reads X\nexpect stale-read");
  await goToStep(page, Infinity);
  assert.equal(await page.textContent(".headline"), "✗ LINEARIZABLE, BUT AN EXPECTATION IS FALSE");
  assert.match(
    await page.textContent(".step-notes"),
    /the script expects stale-read, but the result is linearizable/,
  );
  await close();
});

test("a refusal offers the option that allows it, and the violation then offers a fix", async () => {
  const { page, close } = await openPage();
  for (const script of [
    PARTITION,
    "A writes X=1\nisolate n3\nA writes X=2\nB reads X at n3",
    "A writes X=1\ncut n1 n2\nA writes X=2\nB reads X at n2",
    "A writes X=1 reaching n1\nB reads X at n2",
    "strategy raft\nA writes X=1\nwait 1s\npartition n1 n2 | n3\nA writes X=2\nB reads X at n3",
  ]) {
    await fill(page, script);
    await page.click(".allow");
    await settle(page);
    assert.match(await text(page), /^strategy (single-leader reads=any|raft reads=\S+)\nA writes/);
    assert.match(await verdict(page), /^✗ NOT LINEARIZABLE/, script);
    await fix(page);
    assert.match(await verdict(page), /^✓ LINEARIZABLE under/, script);
    assert.match(await page.textContent(".lesson"), /^The fix: /, script);
  }
  assert.match(await page.textContent(".script-pane details"), /reads=any/);
  await close();
});

test("Try every order passes a fix, plays a violation in another order, and can be cancelled", async () => {
  const { page, close } = await openPage();
  async function search() {
    await click(page, "Try every order");
    await page.waitForSelector(".orders b", { timeout: 120_000 });
    await settle(page);
    return page.textContent(".orders");
  }
  await fix(page);
  assert.match(await search(), /^✓ no violation in any order of 3 operations, 1 promotion/);

  const written = "strategy raft reads=leader-memory\nA writes X=5\npromote n2\nB reads X at n2";
  await fill(page, written);
  assert.equal(await page.textContent(".orders"), "");
  assert.match(await verdict(page), /^✓/);
  assert.match(await search(), /^✗ stale read in another order/);
  assert.match(await verdict(page), /^✗ NOT LINEARIZABLE: stale read/);
  assert.equal(await page.textContent("nav [title^=Play]"), "Pause");
  await page.goBack();
  assert.equal(await text(page), written);

  // The page and its menus go on working during a search that would take minutes.
  await fill(
    page,
    `strategy raft\nnodes 5\n${[..."ABCDE"].map((name, value) => `${name} writes X=${value}\n`).join("")}timeout n2\nF reads X`,
  );
  await click(page, "Try every order");
  await goToStep(page, 1);
  await click(page, "Node n2");
  await page.waitForSelector(".popover .box");
  await page.keyboard.press("Escape");
  const searching = page.workers().length;
  await click(page, "Cancel the search");
  assert.equal(await page.textContent(".orders"), "");
  if (page.workers().length === searching) await page.workers().at(-1).waitForEvent("close");
  assert.deepEqual([searching, page.workers().length], [2, 1]);
  await close();
});

/** Returns the parts of the stage that are not wholly on the screen. */
const partsOutOfView = (page) =>
  page.evaluate(() =>
    [".player nav", ".caption", ".scene"].filter((part) => {
      const { top, bottom } = document.querySelector(part).getBoundingClientRect();
      return top < -1 || bottom > window.innerHeight + 1;
    }),
  );

for (const [width, height] of first(1, [
  [1366, 650],
  [390, 844],
  [390, 664],
]))
  test(`the stage is in view after every button at ${width} by ${height}`, async () => {
    const { page, close } = await openPage({ width, height, example: "" });
    await page.context().grantPermissions(["clipboard-write"]);
    assert.deepEqual(await partsOutOfView(page), height === 664 ? [".scene"] : [], "at the start");

    const pressed = new Set();
    async function press(name) {
      await page.evaluate(() => window.scrollTo(0, document.body.scrollHeight));
      const button = page.getByRole("button", { name }).first();
      pressed.add(await button.textContent());
      await button.click();
      await settle(page);
      assert.deepEqual(await partsOutOfView(page), [], String(name));
    }
    const toVerdict = /^[✓✗] /;
    for (const name of [
      "Next step",
      "Previous step",
      "Play or pause",
      "Play or pause",
      toVerdict,
      "Fix it",
      "Next example",
      "Undo",
      "Redo",
    ])
      await press(name);
    for (const name of ["Copy link", "Save script", "Save slide", "Save all slides"]) await press(name);
    const all = await page.locator(".script-editor button:visible").allTextContents();
    const others = all.filter((name) => !pressed.has(name) && !toVerdict.test(name) && name !== "Copied");
    assert.deepEqual(others, ["Try every order", ...(width === 390 ? [] : ["Full screen"])]);

    await press("Try every order");
    await page.waitForSelector(".orders b");
    await settle(page);
    assert.deepEqual(await partsOutOfView(page), [], "after the search");
    await fill(page, PARTITION);
    await press("Allow step 4");
    await openExample(page, "Paxos");
    await press(toVerdict);
    await press("Next example");
    await close();
  });

test("on a phone, the text stays under the caret while the stage above it changes", async () => {
  const { page, close } = await openPage({ width: 390, height: 664 });
  await page.focus("textarea");
  const { y } = await page.locator("textarea").boundingBox();
  for (const script of ["nodes 7\nA writes X=1", "A raeds"]) {
    await fill(page, script);
    assert.ok(Math.abs((await page.locator("textarea").boundingBox()).y - y) <= 2, script);
  }
  await close();
});

test("a long caption is whole, the focus stays on the stage, and the words agree", async () => {
  const { page, close } = await openPage({ width: 1280 });
  const caption =
    "When the leader crashes before any follower has the write, the acknowledged value is gone, and no later read will ever see that value again.";
  assert.equal(caption.length, 140);
  await fill(page, `# Title\n# ${caption}\nB reads X\nA writes X=1`);
  await goToStep(page, 1);
  const overflow = await page.locator(".caption").evaluate((element) => {
    const range = document.createRange();
    range.selectNodeContents(element);
    const [text, box] = [range.getBoundingClientRect(), element.getBoundingClientRect()];
    return Math.max(text.bottom - box.bottom, text.right - box.right);
  });
  assert.ok(overflow <= 1, `${overflow} pixels are cut off`);
  assert.match(await page.textContent(".scene"), /read nothing/);
  assert.doesNotMatch(await page.textContent(".player"), /null/);
  assert.ok(await page.isVisible(".hint"));

  await page.focus("nav .next");
  for (let presses = 0; presses < 4; presses++) await page.keyboard.press("Enter");
  assert.equal(await page.textContent(".position"), "Verdict");
  assert.ok(await page.evaluate(() => document.activeElement.matches(".player")));
  assert.equal(await page.isVisible(".hint"), false);

  await page.evaluate(() => window.dispatchEvent(new window.Event("beforeprint")));
  assert.deepEqual(await page.locator(".print-sheet figcaption > b").allTextContents(), [
    "Start: ",
    "Step 1 of 2: ",
    "Step 2 of 2: ",
    "Verdict: ",
  ]);
  await close();
});
