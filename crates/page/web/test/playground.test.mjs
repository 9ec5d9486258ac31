// Browser tests of the playground, on the site in `SITE`.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { test } from "node:test";
import { EXPERIMENTS } from "./experiments.mjs";
import { DEVICES } from "./playground-user.mjs";
import { replay } from "./replay.mjs";
import { nextFrame } from "./report.mjs";
import { visit } from "./visit.mjs";
import { runsAllCases } from "./sample.mjs";

async function loseTheWrite(user) {
  await user.command("n1", "Write");
  for (const node of ["n2", "n3"]) {
    await user.activate(user.playground.getByRole("button", { name: new RegExp(`X=.* from n1 to ${node}`) }));
    await user.press("Drop");
  }
  await user.command("n1", "Crash");
  await user.command("n2", "Promote to leader");
  await user.command("n2", "Read");
}

/** Each challenge's chapter, ID and final verdict, and a way to solve it. */
const CHALLENGES = [
  ["2-single-leader", "2.4", "not-linearizable", loseTheWrite],
  [
    "5-why-clocks-are-not-enough",
    "5.4",
    "not-linearizable",
    async (user) => {
      await user.press("Cut the link between A and B");
      for (const node of "AB") await user.command(node, "Write");
      for (const node of "ABA") await user.command(node, "Read");
    },
  ],
  [
    "4-version-vectors-and-lamport-clocks",
    "4.3",
    "linearizable",
    async (user) => {
      await user.command("B", "Write");
      await user.press("Next event ▸");
      for (const node of "AAA") await user.command(node, "Write");
    },
  ],
  [
    "1-linearizability",
    "1.6",
    "not-linearizable",
    async (user) => {
      await user.command("n1", "Write");
      await user.command("n3", "Read");
    },
  ],
  [
    "6-total-order-broadcast",
    "6.3",
    "not-linearizable",
    async (user) => {
      await user.press("Cut the link between n1 and n3");
      await user.command("n1", "Write");
      await user.command("n3", "Read");
    },
  ],
  ...[
    [
      "5-why-clocks-are-not-enough",
      "5.5",
      "cut n1 n2; cut n1 n3; write n1; heal n1 n2; read n1; read n3; under ABD",
    ],
    [
      "7-consensus",
      "7.4",
      "cut n1 n2; cut n1 n3; promote n2; until n2 becomes leader; write n2; read n1; under Raft",
    ],
    ["7-consensus", "7.5", `${EXPERIMENTS.lease}; under Lease with fencing tokens`],
  ].map(([chapter, id, steps]) => [chapter, id, "linearizable", (user) => user.perform(steps)]),
];

for (const [column, device] of Object.keys(DEVICES).entries()) {
  for (const [row, [chapter, id, verdict, solve]] of CHALLENGES.entries()) {
    // By default, the first challenge is solved with every device, and each of the others with one.
    if (!runsAllCases && row > 0 && (row + 1) % 3 !== column) continue;
    test(`challenge ${id} is solved by ${device}, and its download replays`, async () => {
      const { page, user, close } = await visit(`course/${chapter}.html#exercise-${id}&play`, device);
      await user.settle();
      const solved = user.playground.getByText("Solved!").locator("visible=true");
      assert.equal(await solved.count(), 0);
      await solve(user);
      await solved.waitFor();
      assert.equal(await user.verdict(), verdict);
      const [download] = await Promise.all([page.waitForEvent("download"), user.pressInPanel("Download")]);
      const fingerprint = await page.textContent(".fingerprint");
      assert.deepEqual(replay(readFileSync(await download.path(), "utf8")), { verdict, fingerprint });
      assert.equal(await page.textContent(`[id="exercise-${id}"] .state`), "✓ solved");
      await close();
    });
  }
}

test("a failover by hand is explained, survives under Raft, and can be undone and linked to", async () => {
  const { page, user, close } = await visit("index.html");
  await page.getByRole("button", { name: "Open the playground" }).click();
  await user.settle();
  await loseTheWrite(user);
  assert.match(await user.caption(), /^Not linearizable! Ann read X=0 after the write of X=1/);
  assert.ok((await page.locator(".why ol li").count()) >= 2);
  await user.press("◂ Back");
  assert.equal(await user.verdict(), "linearizable", "the response has not arrived yet");
  await user.press("Next event ▸");
  const fingerprint = await page.textContent(".fingerprint");
  await user.press("Same actions under Raft");
  assert.match(await user.caption(), /under Raft are linearizable/);
  await user.press("Undo");
  await page.reload();
  await user.settle();
  assert.deepEqual(
    [await user.verdict(), await page.textContent(".fingerprint")],
    ["not-linearizable", fingerprint],
  );
  const axe = readFileSync(createRequire(import.meta.url).resolve("axe-core/axe.min.js"), "utf8");
  await user.press("Actions for n2");
  const { violations } = await page.evaluate(
    `${axe}; axe.run(".playground", { resultTypes: ["violations"] })`,
  );
  assert.deepEqual(
    violations
      .filter(({ impact }) => impact === "serious" || impact === "critical")
      .map(({ id, nodes }) => `${id} ${nodes[0].html}`),
    [],
  );
  await close();
});

test("an election shows its timers and votes", async () => {
  const { page, user, close } = await visit("index.html");
  await page.locator('[data-preset="raft"]').click();
  await user.settle();
  assert.equal(await page.locator('.timer:not([style*="none"])').count(), 2, "each follower has a timer");
  await user.command("n1", "Crash");
  await user.press("Next event ▸");
  assert.match(await user.caption(), /election timer fires/);
  assert.match(await page.textContent(".playground .candidate"), /1 of 3 votes/);
  await user.press("Next event ▸");
  await user.activate(user.playground.getByRole("button", { name: /^Message “vote/ }).first());
  assert.match(await page.textContent(".fields"), /term 2, last entry 1 of term 1/);
  await page.keyboard.press("Escape");
  await user.playground.getByLabel("Speed").selectOption("8×");
  await user.press("Play");
  await page.locator(".playground .server.lead", { hasText: "term 2" }).waitFor();
  await close();
});

test("watching the solution does not solve a challenge", async () => {
  const { page, user, close } = await visit("course/1-linearizability.html");
  await page.getByRole("button", { name: "Start the challenge" }).click();
  await user.settle();
  await user.press("Hint");
  assert.equal(await page.locator(".hint-text").count(), 1);
  await user.playground.getByLabel("Speed").selectOption("8×");
  await user.press("Watch a solution");
  await page.locator("p.solved", { hasText: "That is one solution" }).waitFor();
  await user.playground.getByRole("button", { name: "Play", exact: true }).waitFor();
  await page.reload();
  await user.settle();
  assert.equal(await page.textContent('[id="exercise-1.6"] .state'), "");
  await close();
});

test("What if continues from the walkthrough's step, and says what each action did", async () => {
  const { page, user, close } = await visit("stories/lamport-1-5-1.html#lamport-r1-w1&moment=5");
  const step = await page.textContent(".caption");
  const time = await page.textContent(".mini-timeline > text:last-child");
  await page.keyboard.press("w");
  await user.settle();
  await user.command("B", "Crash");
  assert.match(await user.caption(), /^B crashes/);
  assert.ok(Math.abs(parseFloat(await page.textContent(".clock")) - parseFloat(time)) < 0.2);
  await page.keyboard.press("Escape");
  await user.playground.waitFor({ state: "detached" });
  assert.equal(await page.textContent(".caption"), step);
  await close();
});

test("an invalid request is explained and changes nothing", async () => {
  const { page, user, close } = await visit("stories/two-doctors-on-call.html");
  await page.getByRole("button", { name: "Playground" }).click();
  await user.settle();
  const fingerprint = await page.textContent(".fingerprint");
  await user.press("Actions for n1");
  await user.playground.getByRole("textbox").fill("swap alice");
  await user.press("Run transaction");
  assert.match(await page.textContent(".playground .caption .got"), /“swap alice” is not a step. Use “r x”/);
  assert.equal(await page.textContent(".fingerprint"), fingerprint);
  await close();
});

test("on a phone, the walkthrough and the playground fit the screen", async () => {
  const { page, user, close } = await visit(
    "stories/lost-acked-write-on-failover.html#asynchronous&moment=4",
    "touch",
  );
  const offScreen = (player) =>
    page.locator(`${player} :is(nav > button, .top > *, .server, .caption):visible`).evaluateAll((elements) =>
      elements.flatMap((element) => {
        const { left, top, right, bottom } = element.getBoundingClientRect();
        const isInside = left >= 0 && top >= 0 && right <= window.innerWidth && bottom <= window.innerHeight;
        return isInside ? [] : [`${element.textContent}: ${[left, top, right, bottom].join()}`];
      }),
    );
  for (const player of [".player", ".playground"]) {
    await page.locator(`${player}.narrow .server`).first().waitFor();
    for (const [width, height] of [
      [412, 839],
      [750, 342],
      [390, 664],
    ]) {
      await page.setViewportSize({ width, height });
      await nextFrame(page);
      assert.deepEqual(await offScreen(player), [], `${player} at ${width}×${height}`);
    }
    if (player === ".player") await user.activate(page.getByRole("button", { name: "What if" }));
  }
  await close();
});

test("an option with a fixed set of values is edited with a menu", async () => {
  const { page, close } = await visit("stories/lost-acked-write-on-failover.html");
  await page.getByText("Edit parameters").click();
  const menu = page.locator('select[name$="/replication"]');
  await menu.waitFor();
  assert.deepEqual(await menu.locator("option").allTextContents(), [
    "asynchronous",
    "semi-synchronous",
    "synchronous",
  ]);
  await menu.selectOption("semi-synchronous");
  await page.locator('.headline[data-verdict="linearizable"]').waitFor();
  await close();
});

test("options, five nodes, logs, points and the timeline are shown, and Back closes the playground", async () => {
  const { page, user, close } = await visit("index.html");
  await page.locator('[data-preset="raft"]').click();
  await user.settle();
  await user.perform("cut n1 n3; write n1; read n3");
  const row = (node) => page.locator(".log-table tr", { hasText: node }).locator("td").allTextContents();
  assert.deepEqual([(await row("n1"))[1], (await row("n3"))[1]], ["1term 1", ""]);
  assert.deepEqual(await page.locator(".points .point").allTextContents(), ["1", "2", "3"]);
  await user.playground.getByRole("combobox", { name: "reads" }).selectOption("local");
  await user.settle();
  assert.equal(await user.verdict(), "not-linearizable");
  await user.pressInPanel("Timeline");
  await page.locator('.attempt-timeline .headline[data-verdict="not-linearizable"]').waitFor();
  await page.keyboard.press("Escape");
  await user.playground.getByRole("combobox", { name: "nodes" }).selectOption("5");
  await user.settle();
  assert.equal(await user.playground.locator(".node-target").count(), 5);
  await page.goBack();
  await user.playground.waitFor({ state: "detached" });
  assert.match(page.url(), /index.html$/);
  await close();
});

test("a phone has its layout and a progress bar before the module arrives, and then shows terms", async () => {
  const { page, user, close } = await visit("index.html", "touch");
  let release;
  const gate = new Promise((resolve) => (release = resolve));
  await page.route("**/engine.js", (route) => gate.then(() => route.continue()));
  await page.locator('[data-preset="raft"]').tap();
  await page.locator(".playground.narrow progress").waitFor();
  release();
  await user.settle();
  await user.perform("crash n1; until becomes leader");
  assert.equal(await user.playground.locator(".server:not(.down)", { hasText: "term 2" }).count(), 2);
  await close();
});

test("one action partitions five nodes along one line, and one heals them", async () => {
  const { page, user, close } = await visit("index.html");
  await page.locator('[data-preset="raft"]').click();
  await user.settle();
  await user.playground.getByRole("combobox", { name: "nodes" }).selectOption("5");
  await user.settle();
  await user.press("Actions for n1");
  await user.playground.getByRole("checkbox", { name: "n2" }).check();
  await user.press("Isolate");
  const count = (selector) => user.playground.locator(`.scene ${selector}`).count();
  // The line has one bend, and so two segments.
  assert.deepEqual([await count(".link.cut"), await count(".wall")], [6, 2]);
  await user.perform(
    "see separates n1 and n2; until n[345] becomes leader; reconnect n4; see All cut links work again",
  );
  assert.deepEqual([await count(".link.cut"), await count(".wall")], [0, 0]);
  await close();
});
