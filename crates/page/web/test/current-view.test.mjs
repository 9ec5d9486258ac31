// Tests that a report's verdict, file, command, link and history all belong to the view that it shows.
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import {
  click,
  copiedLink,
  difference,
  directory,
  open,
  save,
  setParameter,
  settle,
  shell,
  shownCommand,
  shownRun,
  writeReport,
} from "./report-user.mjs";
import { comparesWording, first } from "./sample.mjs";

const FAILOVER = "lost-acked-write-on-failover";
const ready = ".timeline svg";
const tab = (name) => `[role="tab"]:has-text("${name}")`;

let failover;
const openFailover = async (options) => open(await (failover ??= writeReport(`run ${FAILOVER}`)), options);

/** Asserts that the saved file and the command give the run that the page shows. Returns the file's name. */
async function assertReplays(page) {
  const [shown, name] = [await shownRun(page), await save(page)];
  assert.equal(await difference(`anachron run ${name}`, shown), undefined);
  assert.equal(await difference(await shownCommand(page), shown), undefined);
  return name;
}

test("a saved file has the seed of the run, and its button is beside the verdict", async () => {
  const { page, close } = await open(await writeReport("run --strategy single-leader --seed 3"), { ready });
  assert.ok(await page.locator('.verdict-line + [data-do="save"]').isVisible());
  await assertReplays(page);
  await setParameter(page, "seed", "18446744073709551615");
  await assertReplays(page);
  await close();
});

test("a saved file runs the open tab, and passes as a catalogue", async () => {
  const { page, close } = await openFailover({ ready });
  await click(page, tab("raft"));
  const { code, stdout, stderr } = await shell(`anachron catalogue ${await assertReplays(page)}`);
  assert.equal(code, 0, stdout + stderr);
  await close();
});

test("the command of an edited run includes the report's flags", async () => {
  for (const flags of ["--set faults.0.at=25ms", "--strategy lamport"]) {
    const { page, close } = await open(await writeReport(`run ${FAILOVER} ${flags}`), { ready });
    await setParameter(page, "faults/1/at", "31ms");
    assert.equal(await page.locator(".changes li").count(), 1);
    await assertReplays(page);
    await close();
  }
});

test("an edited history has no command", async () => {
  const lines = ["client,f,arg,ret,call,return", "A,write,1,,0,10", "A,write,2,,20,30", "B,read,,1,40,50"];
  writeFileSync(join(directory, "stale.csv"), `${lines.join("\n")}\n`);
  const { page, close } = await open(await writeReport("check stale.csv"), { ready });
  assert.match(await shownCommand(page), /^anachron check stale\.csv/);
  await page.locator(".op.got").press("Delete");
  await settle(page);
  assert.equal(await shownCommand(page), undefined);
  await close();
});

test("a history in which no operation succeeded replaces an older report", async () => {
  writeFileSync(join(directory, "none.csv"), "client,f,arg,outcome,call,return\nA,write,1,fail,0,10\n");
  const file = await writeReport(`run ${FAILOVER} --small`);
  assert.equal((await shell(`anachron check none.csv --report ${file}`)).code, 5);
  const { page, close } = await open(file);
  assert.match(await page.textContent(".verdict-line"), /no successful operations/i);
  await close();
});

test("each example of a sweep has its own file and command, also once it is edited", async () => {
  const file = await writeReport("sweep --strategy single-leader --chaos --seed-count 3");
  const grid = await open(file);
  const ids = await grid.page.$$eval('.grid-seeds a:not([data-status="passed"])', (cells) =>
    cells.slice(0, 2).map((cell) => cell.dataset.run),
  );
  assert.equal(ids.length, 2);
  // Each reload and each edit searches for the example again.
  const edited = first(1, ids);
  const names = new Set();
  for (const id of ids) {
    await click(grid.page, `.grid-seeds [data-run="${id}"]`);
    await grid.page.locator(".grid-script .canvas svg").first().waitFor({ timeout: 90_000 });
    names.add(await assertReplays(grid.page));
    if (edited.includes(id)) {
      await click(grid.page, ".player .next");
      await grid.page.reload();
      await grid.page.getByText(/^Step 1 of/i).waitFor({ timeout: 90_000 });
    }
    await grid.page.goBack();
  }
  await grid.close();

  for (const id of edited) {
    const { page, close } = await open(`${file}?run=${id.replace("-script", "")}`, { ready });
    names.add(await assertReplays(page));
    if ((await page.locator(".timeline .fault").count()) > 0) {
      await page.locator(".timeline .fault").first().press("Enter");
      await settle(page);
      assert.doesNotMatch(await page.textContent(".changes"), /faults\/\d/);
      assert.ok(await page.getByText("Fingerprint matches").isHidden());
      await assertReplays(page);
    }
    await close();
  }
  assert.equal(names.size, ids.length + edited.length);
});

test("reload, the link and Back keep the view and the step", async () => {
  const { page, close } = await openFailover({ ready });
  const original = await shownRun(page);
  await click(page, '.timeline [data-fault="0"] .dot');
  const edited = await shownRun(page);
  await click(page, tab("raft"));
  const raft = await shownRun(page);
  assert.equal(new Set([original, edited, raft].map(({ fingerprint }) => fingerprint)).size, 3);

  await click(page, ".open-walkthrough");
  await page.keyboard.press("End");
  await page.waitForFunction(() => !location.hash.includes("moment=1&"));
  const caption = await page.textContent(".player .caption");
  const assertStep = async () => {
    await page.locator(".player .caption", { hasText: caption }).waitFor();
    await settle(page);
    assert.deepEqual(await shownRun(page), raft);
  };
  await page.reload();
  await assertStep();
  await page.goto("about:blank");
  await page.goBack();
  await assertStep();

  for (const run of [raft, edited, original]) {
    await page.goBack();
    await settle(page);
    assert.equal(await page.locator(".player").count(), 0);
    assert.deepEqual(await shownRun(page), run);
  }
  await close();
});

test("a shrunk run has a link, and Back returns to the original", async () => {
  const { page, close } = await openFailover({ ready });
  const original = await shownRun(page);
  await click(page, '[data-do="shrink"]');
  await page.getByText("Shrunk to").waitFor();
  await setParameter(page, "duration", "77ms");
  const shrunk = await shownRun(page);
  await assertReplays(page);

  const linked = await open(await copiedLink(page), { ready: "text=Shrunk to" });
  assert.deepEqual(await shownRun(linked.page), shrunk);
  assert.equal(await linked.page.locator(".changes li").count(), 1);
  await linked.close();

  await page.goBack();
  await page.goBack();
  await settle(page);
  assert.deepEqual(await shownRun(page), original);
  await close();
});

test("the verdict of the original run is never shown for a link with edits", async () => {
  const { page, close } = await openFailover({ ready });
  await click(page, '.timeline [data-fault="0"] .dot');
  const { fingerprint } = await shownRun(page);
  await page.addInitScript(() => {
    window.seen = new Set();
    const record = () => window.seen.add(document.querySelector("[data-fingerprint]")?.dataset.fingerprint);
    new window.MutationObserver(record).observe(document, { childList: true, subtree: true });
  });
  await page.reload();
  await page.locator(ready).first().waitFor();
  assert.deepEqual(await page.evaluate(() => [...window.seen].filter(Boolean)), [fingerprint]);
  await close();
});

test("the cells of many seeds stay only while the variant and the other edits do", async () => {
  const { page, close } = await openFailover({ ready });
  const cells = page.locator(".seeds button");
  await click(page, ".parameters summary");
  for (const change of ['.timeline [data-fault="0"] .dot', tab("raft")]) {
    await click(page, '[data-do="seeds"]');
    await click(page, '[data-seed="7"]');
    assert.equal(await cells.count(), 200);
    await click(page, change);
    assert.equal(await cells.count(), 0);
  }
  await close();
});

test("an edited run has the command's verdict and notices", async () => {
  const { page, close } = await open(await writeReport("run bridge-node-deadlock"), { ready });
  await setParameter(page, "duration", "301ms");
  assert.match(await page.textContent(".verdict-line"), /liveness failure/i);
  await assertReplays(page);

  const written = await open(await writeReport("run bridge-node-deadlock --set duration=301ms"), { ready });
  const remarks = (shown) => shown.locator(".remarks li").allTextContents();
  assert.deepEqual(await shownRun(page), await shownRun(written.page));
  const [edited, native] = [await remarks(page), await remarks(written.page)];
  assert.equal(edited.length, native.length);
  if (comparesWording) assert.deepEqual(edited, native);
  await written.close();
  await close();
});

test("a random run offers only the edits that work", async () => {
  const { page, close } = await open(await writeReport("run --strategy single-leader --seed 3"), { ready });
  assert.doesNotMatch(await page.textContent(".tip"), /drag/);
  assert.equal(await page.locator(".movable, [data-fault], [data-end]").count(), 0);

  await click(page, "[data-server]");
  await click(page, "[data-inject]");
  await page.locator(".timeline .fault").press("Enter");
  await page.getByText(/^Removed/).waitFor();
  await close();
});

test("a catalogue's cell names a changed verdict first, and opens a script", async () => {
  const scenario = JSON.parse(
    readFileSync(new URL(`../../../../scenarios/${FAILOVER}.json`, import.meta.url)),
  );
  const flipped = { ...scenario, id: "flipped", faults: [], claims: undefined, number: undefined };
  writeFileSync(join(directory, "flipped.json"), JSON.stringify(flipped));
  const { page, close } = await open(
    await writeReport("catalogue flipped.json lecture-7-failover --max-seeds 1"),
  );
  const cells = page.locator('[aria-label*="flipped"] a');
  assert.match(await cells.first().textContent(), /verdict: expected not-linearizable, found linearizable/);

  const scripts = page.locator('[aria-label*="lecture-7-failover"] a');
  assert.ok((await scripts.count()) > 0);
  for (const cell of await scripts.all()) {
    await cell.click();
    await page.locator(".grid-script .canvas svg").first().waitFor();
    assert.match(await page.textContent(".grid-bar"), /Fingerprint matches/);
    assert.equal(await difference(await shownCommand(page), await shownRun(page)), undefined);
    await page.goBack();
  }
  await close();
});

test("a double click on Copy link restores its label", async () => {
  const { page, close } = await openFailover({ ready });
  const button = page.locator('[data-do="copy"]');
  await copiedLink(page);
  await button.getByText("Copied").waitFor();
  await copiedLink(page);
  await page.waitForTimeout(2500);
  assert.equal(await button.textContent(), "Copy link");
  await close();
});

test("a shortcut key does not lose a click that is in progress", async () => {
  const { page, close } = await openFailover({ ready });
  await page.hover(tab("raft"));
  await page.mouse.down();
  await page.keyboard.press("m");
  await settle(page);
  await page.mouse.up();
  await page.waitForFunction(() => /^#raft&.*all/.test(location.hash));
  await close();
});

/** The buttons of a report, in an order in which each is offered. */
const BUTTONS = [
  tab("raft"),
  '[data-do="explore"]',
  tab("asynchronous"),
  ...["next", "back", "in", "zoom-all", "in", "out", "in", "zoom-reset", "messages"].map(
    (name) => `.controls [data-do="${name}"]`,
  ),
  ".explanation button",
  ".cause button",
  ".controls button[data-fault]",
  "[data-drop]",
  ...["undo", "reset", "save", "copy", "order", "order", "seeds"].map((name) => `[data-do="${name}"]`),
  '[data-seed="3"]',
  '[data-do="shrink"]',
  '[data-do="close-derived"]',
  ".open-walkthrough",
  ".player .next",
  '.player [aria-label^="Close"]',
];

for (const [width, height] of first(1, [
  [390, 844],
  [1366, 650],
]))
  test(`at ${width} by ${height}, the stage is in view after every button`, async () => {
    const { page, close } = await openFailover({ ready, width, height });
    await click(page, ".parameters summary");
    for (const [index, selector] of BUTTONS.entries()) {
      await page.locator(selector).first().click();
      // The search of a correct variant takes long, and its progress is what the user looks at.
      if (selector.includes("explore")) await click(page, '[data-do="cancel"]');
      await settle(page);
      const { visible, whole } = await page.evaluate(() => {
        const stage = document.querySelector(".player .canvas") ?? document.querySelector(".timeline");
        const { top, bottom, height: whole } = stage.getBoundingClientRect();
        return { visible: Math.min(bottom, window.innerHeight) - Math.max(top, 0), whole };
      });
      if (process.env.SCREENSHOTS)
        await page.screenshot({ path: join(process.env.SCREENSHOTS, `button-${width}-${index}.png`) });
      assert.ok(visible >= Math.min(whole, 200) - 1, `${visible} pixels are visible after ${selector}`);
    }
    await close();
  });
