// Tests that what leaves the Script page is what it showed, after random sequences of edits, choices and steps.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { cases, comparesWording, first } from "./sample.mjs";
import { anachron, goToStep, openPage, randomBelow, save, settle, text } from "./script-user.mjs";

const SEEDS = process.env.SCRIPT_SEEDS?.split(" ").map(Number) ?? first(1, [1, 2]);
const SEQUENCES = cases(6, 10);
const MAX_ACTIONS = 4;

const LINES = [
  "C reads X",
  "C reads X at 2",
  "D writes X=7 reaching nobody",
  "crash 1",
  "promote 2",
  "deliver all",
  "wait 1s",
  "# A comment of my own.",
  "expect stale-read",
  "expect C returns 7",
  "C raeds X",
];
const SCRIPTS = [
  "A writes X=1\npartition n1 n2 | n3\nA writes X=2\nB reads X at n3",
  "strategy multi-leader\nA writes X=1 at n1 reaching n1\n\nB reads X at n2: returns nothing",
  "# Mine\nstrategy lamport r=2 w=2\nA writes X=1 reaching n1\nB reads X at n1\nC reads X at n3 reaching n2",
];

const pick = (items, below) => items[below(items.length)];

async function editLines(page, edit) {
  const lines = (await text(page)).trimEnd().split("\n");
  edit(lines);
  await page.fill("textarea", lines.join("\n"));
}

/** Presses one of the buttons that lead on from the verdict, if there is one. */
async function leaveVerdict(page, selector) {
  await settle(page);
  if ((await page.locator(".player").count()) === 0) return;
  await goToStep(page, Infinity);
  await (await page.locator(selector).all())[0]?.click();
}

/** Each action changes the page as a user would. Most do not wait for the result of the one before. */
const ACTIONS = {
  append: (page, below) => editLines(page, (lines) => lines.push(pick(LINES, below))),
  remove: (page, below) => editLines(page, (lines) => lines.splice(below(lines.length), 1)),
  release: async (page) => page.fill("textarea", (await text(page)).replace(/ reaching [^:\n]*/, "")),
  replace: (page, below) => page.fill("textarea", pick(SCRIPTS, below)),
  example: (page, below) => page.selectOption("select[name=example]", { index: below(19) }),
  async strategy(page, below) {
    await settle(page);
    const index = below(await page.locator("[name=strategy] option").count());
    await page.selectOption("select[name=strategy]", { index });
  },
  fix: (page) => leaveVerdict(page, ".fix, .allow"),
  async fixExample(page, below) {
    await page.selectOption("select[name=example]", { index: pick([1, 2, 4, 5, 7, 9, 10, 12], below) });
    await leaveVerdict(page, ".fix");
  },
  async step(page, below) {
    await settle(page);
    if ((await page.locator(".player").count()) > 0) await goToStep(page, below(7));
  },
  undo: (page) => page.getByRole("button", { name: "Undo" }).click({ force: true }),
  async back(page) {
    if (await page.evaluate(() => window.navigation.canGoBack)) await page.goBack();
  },
};

/** Returns what the page says about its view. */
const shown = (page) =>
  page.evaluate(() => ({
    fingerprint: document.querySelector(".result").dataset.fingerprint,
    verdict: document.querySelector(".verdict").textContent,
    position: document.querySelector(".position")?.textContent,
    caption: document.querySelector(".caption")?.textContent,
    text: document.querySelector("textarea").value,
  }));

/** Checks the saved file, under the command that the page shows. */
async function checkCommand(page, { fingerprint }) {
  const file = await save(page, "Save script");
  const saved = readFileSync(file, "utf8");
  const commands = await page.locator(".command code").allTextContents();
  const [[program, ...words], check] = commands.map((command) => command.split(" "));
  const { stdout, stderr, status } = anachron(...words);
  const headline = await page.textContent(".headline");
  const output = `${headline}\n${saved}\n${stdout}${stderr}`;

  assert.ok(file.endsWith(`script-${fingerprint.slice(0, 8)}.steps`), file);
  assert.deepEqual([program, words.at(-1)], ["anachron", fingerprint]);
  assert.equal(/--expect-run (\w+)/.exec(stdout)?.[1], fingerprint, output);
  if (headline.includes("AN EXPECTATION IS FALSE")) {
    assert.equal(anachron(...check.slice(1)).status, 1, output);
    if (comparesWording) assert.ok(stdout.includes(`✓ ${headline.slice(2, headline.indexOf(","))}`), output);
  } else if (headline.startsWith("?")) assert.match(stdout, /^. NO SUCCESSFUL OPERATIONS/m, output);
  else {
    if (comparesWording) assert.ok(stdout.split("\n").includes(headline), output);
    assert.equal(status, headline.startsWith("✓") ? 0 : 1, output);
  }
}

for (const seed of SEEDS)
  test(`the saved file, the command and the link give the page's run (seed ${seed})`, async (context) => {
    const { page, close } = await openPage();
    const other = await openPage({ example: "" });
    await page.context().grantPermissions(["clipboard-read", "clipboard-write"]);
    const below = randomBelow(seed);
    const failures = [];
    let finished = 0;

    for (let sequence = 0; sequence < SEQUENCES; sequence++) {
      const names = Array.from({ length: 1 + below(MAX_ACTIONS) }, () => pick(Object.keys(ACTIONS), below));
      for (const name of names) await ACTIONS[name](page, below);
      await settle(page);
      const view = await shown(page);
      try {
        await page.locator(".script-pane .buttons span > button").click();
        await other.page.goto(await page.evaluate(() => navigator.clipboard.readText()));
        await other.page.waitForFunction(
          (script) => document.querySelector("textarea").value === script,
          view.text,
        );
        await settle(other.page);
        assert.deepEqual(await shown(other.page), view);

        if (view.fingerprint === undefined) assert.match(view.verdict, /^No verdict/);
        else await checkCommand(page, view);
      } catch (error) {
        failures.push(`after ${names.join(", ")}: ${error.message}`);
      }
      finished += Number(view.fingerprint !== undefined);
    }

    context.diagnostic(`${failures.length} of ${SEQUENCES} sequences differ, and ${finished} have a verdict`);
    assert.deepEqual(failures, []);
    assert.ok(finished >= SEQUENCES / 2, `only ${finished} sequences have a verdict`);
    await other.close();
    await close();
  });
