// After random edits, changes of tab and steps, a report's saved file, command and link give the run that it shows.
import assert from "node:assert/strict";
import { test } from "node:test";
import {
  copiedLink,
  difference,
  open,
  save,
  setParameter,
  settle,
  shownCommand,
  shownRun,
  writeReport,
} from "./report-user.mjs";
import { cases } from "./sample.mjs";

const SEED = Number(process.env.SEED ?? 1);
const REPORTS = Number(process.env.REPORTS ?? cases(3, 6));
const SEQUENCES = cases(1, 3);

/** A generator of random choices (mulberry32). */
function generator(seed) {
  let state = seed;
  const below = (limit) => {
    state = (state + 0x6d2b79f5) | 0;
    let bits = Math.imul(state ^ (state >>> 15), 1 | state);
    bits = (bits + Math.imul(bits ^ (bits >>> 7), 61 | bits)) ^ bits;
    return Math.floor((((bits ^ (bits >>> 14)) >>> 0) / 2 ** 32) * limit);
  };
  return { below, pick: (items) => items[below(items.length)] };
}

const FAILOVER = "lost-acked-write-on-failover";
const SCENARIOS = [FAILOVER, "lamport-1-5-1", "lock-granted-twice", "cp-minority-unavailable"];
const WEAK = ["single-leader", "lamport", "multi-leader"];

/** Each returns the arguments of a command that writes a report, and the query that opens its run. */
const COMMANDS = [
  ({ pick, below }) => [`run ${pick(SCENARIOS)}${pick(["", ` --seed ${below(99)}`])}`],
  ({ pick, below }) => [`run --strategy ${pick(WEAK)} --nodes ${pick([3, 5])} --seed ${below(99)}`],
  ({ pick, below }) => [
    `run ${FAILOVER} --set faults.0.at=${15 + below(15)}ms --variant ${pick(["asynchronous", "raft"])}`,
  ],
  ({ pick }) => [`run ${pick(SCENARIOS.slice(0, 2))} --strategy ${pick([...WEAK, "abd"])}`],
  ({ pick, below }) => [`run --strategy ${pick(WEAK)} --chaos --seed ${below(99)}`],
  ({ pick, below }) => [
    `sweep --strategy ${pick(WEAK)}${pick(["", " --chaos"])} --seed-count 4`,
    `?run=0-${below(4)}${pick(["", "-full"])}`,
  ],
];

/** Returns a random element that matches a selector, if there is one. */
async function any(page, { pick }, selector) {
  return pick(await page.locator(selector).all());
}

const press = (selector) => async (page, random) =>
  await (await any(page, random, selector))?.dispatchEvent("click");

const ACTIONS = {
  tab: press('[role="tab"]'),
  "disable a fault": press(".timeline [data-fault]"),
  "revert an edit": press("[data-drop]"),
  undo: press('[data-do="undo"]:enabled'),
  step: press('.controls [data-do="next"]'),
  move: async (page, random) => {
    const item = await any(page, random, ".timeline :is(.op[tabindex], .fault, .edge)");
    await item?.dispatchEvent("keydown", { key: random.pick(["ArrowLeft", "ArrowRight"]), shiftKey: true });
  },
  "add a fault": async (page, random) => {
    await press("[data-server]")(page, random);
    await press("[data-inject]")(page, random);
  },
  seed: (page, { below }) => setParameter(page, "seed", String(below(1000))),
  walkthrough: async (page, random) => {
    await press('[data-do="open-walkthrough"]')(page, random);
    await settle(page);
    for (let steps = random.below(4); steps > 0; steps--) await page.keyboard.press("ArrowRight");
    await page.keyboard.press("Escape");
  },
};

/** Returns the differences between the page and what leaves it, and the link. */
async function takeAway(page) {
  if ((await page.locator('[data-do="save"]').count()) === 0) await page.click(".parameters summary");
  const shown = await shownRun(page);
  const file = await difference(`anachron run ${await save(page)}`, shown);
  const command = await difference(await shownCommand(page), shown);
  const link = (await page.locator('[data-do="copy"]').count()) > 0 ? await copiedLink(page) : page.url();
  return { shown, link, differences: { file, command } };
}

test("the saved file, the command and the link give the run that a report shows", async () => {
  const failures = [];
  const fingerprints = new Set();
  for (let index = 0; index < REPORTS; index++) {
    const random = generator(SEED * 1000 + index);
    const [args, query = ""] = COMMANDS[index % COMMANDS.length](random);
    let visit = await open((await writeReport(args)) + query, { ready: ".timeline svg" });

    const done = [];
    for (let sequence = 0; sequence < SEQUENCES; sequence++) {
      for (let count = 2 + random.below(4); count > 0; count--) {
        const name = random.pick(Object.keys(ACTIONS));
        done.push(name);
        await ACTIONS[name](visit.page, random);
        await settle(visit.page);
      }
      const { shown, link, differences } = await takeAway(visit.page);
      fingerprints.add(shown.fingerprint);

      // The next sequence continues in the page that the link has opened.
      await visit.close();
      visit = await open(link, { ready: ".timeline svg" });
      const linked = await shownRun(visit.page);
      if (JSON.stringify(linked) !== JSON.stringify(shown))
        differences.link = JSON.stringify({ linked, shown });

      const found = Object.entries(differences).filter(([, text]) => text !== undefined);
      if (found.length > 0) failures.push({ args: args + query, done: done.join(", "), found });
    }
    await visit.close();
  }
  console.log(`${failures.length} of ${REPORTS * SEQUENCES} sequences differ`);
  assert.deepEqual(failures, []);
  assert.ok(
    fingerprints.size > (REPORTS * SEQUENCES) / 2,
    `only ${fingerprints.size} different runs were shown`,
  );
});
