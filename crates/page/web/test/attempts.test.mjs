// Tests the playground's actions and challenges with the committed WebAssembly module, without a browser.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import { test } from "node:test";
import { checkCaptions } from "./caption-oracle.mjs";
import { replayInFull } from "./replay.mjs";
import { cases, sample } from "./sample.mjs";
import { importSources, send } from "./wasm.mjs";

const {
  Simulator,
  LiveRun,
  PRESETS,
  HEALTHY_START,
  encodeAttempt,
  decodeAttempt,
  gradeAnswer,
  captionAt,
  describeComparison,
  repeatUnder,
  fixOf,
  startOptions,
  MAIN_OPTIONS,
} = await importSources(
  "playground/attempt",
  "playground/live-run",
  "playground/presets",
  "playground/caption",
  "playground/challenge",
  "playground/comparison",
  "playground/options",
  "site/exercise",
);
const root = new URL("../../../../", import.meta.url);
const readJson = (path) => JSON.parse(readFileSync(new URL(path, root), "utf8"));
const CHALLENGES = readJson("docs/course/exercises/challenges.json");
const SEEDS = cases(1, 10);
const MS = 1e6;

/** Returns actions such as `write 1 A`, `read B`, `promote n2` and `cut A B`, 30 ms apart. */
const script = (text) =>
  text.split(", ").map((step, index) => {
    const [verb, first, second] = step.split(" ");
    const at = (130 + 30 * index) * MS;
    if (verb === "cut") return { at, do: verb, from: first, to: second };
    if (verb === "promote" || verb === "crash") return { at, do: verb, node: first };
    const request = { at, do: "request", client: "Ann", f: verb, key: "X" };
    return verb === "read" ? { ...request, node: first } : { ...request, arg: Number(first), node: second };
  });

/** Returns a function that picks a pseudo-random item of a list. */
function picker(seed) {
  let state = seed;
  return (list) => {
    state = (Math.imul(state, 1664525) + 1013904223) >>> 0;
    return list[Math.floor((state / 2 ** 32) * list.length)];
  };
}

/** Returns a random command among those that the playground offers at `time`. */
function randomCommand(run, time, pick, value) {
  const { nodes, clients } = run.view;
  const { keys, operations, latency } = run.outcome;
  const index = pick(run.nodes);
  const [node, flags] = [nodes[index].name, run.stateAt(index, time)[3]];
  const flight = pick(
    run.flightsAt(time).filter(({ ended, reached = ended }) => reached > time && reached < Infinity),
  );
  const other = pick(run.nodes.filter((candidate) => candidate !== index));
  const kind = pick(["request", "request", "request", "request", "link", "message", "message", "node"]);
  if (kind === "node") {
    if (flags & 2) return { do: "restart", node };
    if (flags & 4) return { do: pick(["resume", "crash"]), node };
    return pick([
      ...["crash", "pause", "promote"].map((name) => ({ do: name, node })),
      { do: "shift-clock", node, by: pick([-1, 1]) * 100 * MS },
    ]);
  }
  if (kind === "link" && other !== undefined)
    return { do: run.isCut(index, other, time) ? "heal" : "cut", from: node, to: nodes[other].name };
  if (kind === "message" && flight !== undefined) {
    const message = {
      from: run.endpointName(flight.from),
      to: run.endpointName(flight.to),
      label: flight.text,
    };
    return pick([
      { do: "drop", ...message, arrival: flight.reached ?? flight.ended },
      { do: "delay", ...message, sent: flight.sent, by: 10 * latency },
    ]);
  }
  const [f, key] = [pick(operations), pick(keys.filter((name) => name !== "database"))];
  const server = nodes[pick(run.nodes.filter((candidate) => run.servesClients(candidate)))].name;
  const request = { do: "request", client: pick([...clients, "Eve"]), node: server, f };
  if (f === "txn")
    return {
      ...request,
      arg: [
        ["r", key],
        ["w", key, value],
      ],
    };
  if (["read", "delete", "acquire", "release", "dequeue"].includes(f)) return { ...request, key };
  return { ...request, key, arg: f === "cas" ? [value - 1, value] : f === "append" ? `v${value}` : value };
}

/** Returns what has happened in a run by `time`. */
const past = (run, time) => ({
  states: run.nodes.map((node) => run.stateAt(node, time).slice(1, 4)),
  operations: run.operations
    .filter(({ end }) => end <= time)
    .map(({ call, end, outcome }) => [call, end, outcome]),
  deliveries: run.view.messages.arrived.filter((arrived) => arrived !== null && arrived <= time),
});

const captionOf = (run) => (time) =>
  captionAt(run, time, true)
    .map(({ text }) => text)
    .join("");

/** Takes random actions, and compares the result with the command line's. Returns the verdict. With `counts`, checks the captions. */
async function playAtRandom(simulator, start, seed, actionCount, counts) {
  const pick = picker(seed);
  let run = new LiveRun(await simulator.run(start));
  let time = start.reached;
  for (let count = 0; count < actionCount; count++) {
    time += pick([0, 0, 0.3, 1, 1, 8]) * run.outcome.latency;
    // Like the playground, simulate further before the user reaches the end.
    if (time >= run.outcome.end)
      run = new LiveRun(await simulator.run({ ...run.outcome.attempt, reached: time }));
    const action = {
      ...randomCommand(run, time, pick, 100 + count),
      at: run.actionTime(time),
    };
    const attempt = { ...start, actions: [...run.outcome.attempt.actions, action], reached: action.at };
    const context = `seed ${seed}: ${JSON.stringify(attempt)}`;
    const next = new LiveRun(
      await simulator.run(attempt).catch((error) => assert.fail(`${error.message}\n${context}`)),
    );
    assert.deepEqual(past(next, time), past(run, time), `the past changed with ${context}`);
    assert.ok(
      next.steps.every(({ say }) => say[0].text !== ""),
      `a step has no caption with ${context}`,
    );
    if (action.do === "drop") assert.ok(!next.missedActions().includes(action), context);
    [run, time] = [next, next.settledTime(action)];
  }
  const { verdict, fingerprint, status, events } = replayInFull(JSON.stringify(run.outcome.file));
  if (counts !== undefined) {
    checkCaptions(run, captionOf(run), events, counts);
    const isFailure = run.violationAt(Infinity) !== null || run.failureAt(Infinity) !== null;
    assert.equal(status !== 0, isFailure, `${start.preset}, seed ${seed}: exit code ${status}`);
  }
  assert.equal(fingerprint, run.view.fingerprint);
  assert.equal(
    run.violationAt(Infinity) !== null,
    verdict === "not-linearizable",
    `seed ${seed}: ${verdict}`,
  );
  return verdict;
}

test("the playground offers every built-in strategy", () => {
  const lines = execFileSync(process.env.ANACHRON, ["list", "--strategies", "--output", "jsonl"], {
    encoding: "utf8",
  });
  const names = lines
    .trim()
    .split("\n")
    .flatMap((line) => JSON.parse(line).strategy ?? []);
  assert.deepEqual(new Set(PRESETS.map(({ strategy }) => strategy)), new Set(names));
});

test("random actions on every strategy leave the past unchanged and give the command line's verdict", async () => {
  const verdicts = new Set();
  const counts = {};
  for (const [index, { id }] of PRESETS.entries()) {
    const [simulator, start] = [
      new Simulator({}, send),
      { preset: id, options: startOptions(id), actions: [], reached: HEALTHY_START },
    ];
    const [first] = new LiveRun(await simulator.run(start)).operations;
    assert.ok(first.outcome === "o" && first.end < HEALTHY_START, `${id} is not healthy at the start`);
    for (let seed = 0; seed < SEEDS; seed++)
      verdicts.add(await playAtRandom(simulator, start, 1000 * seed + index, cases(12, 20), counts));
  }
  assert.ok(verdicts.has("linearizable") && verdicts.has("not-linearizable"));
  assert.ok(counts.timeout >= 10 && counts.election >= 10 && counts.discard >= 1, JSON.stringify(counts));
});

test("the last copy of a write is captioned first, and the oracle notices a missing caption", async () => {
  const actions = script("cut n1 n2, write 10 n1, crash n1, promote n2, read n1");
  const run = new LiveRun(await new Simulator({}, send).run({ preset: "asynchronous", actions, reached: 0 }));
  const { events } = replayInFull(JSON.stringify(run.outcome.file));
  assert.ok(
    run.moments.some(({ text }) =>
      /^n3 discards the acknowledged “write 10”.* No running node has it/.test(text),
    ),
  );
  checkCaptions(run, captionOf(run), events, {});
  for (const word of ["discards", "becomes", "gives up"])
    assert.throws(
      () => checkCaptions(run, (time) => captionOf(run)(time).replaceAll(word, ""), events, {}),
      word,
    );
});

test("the caption after a request has its redirects and elections, and the syntax that was typed", async () => {
  const play = async (preset, actions) =>
    new LiveRun(await new Simulator({}, send).run({ preset, actions, reached: 0 }));
  const settled = (run) => captionOf(run)(run.settledTime(run.outcome.attempt.actions.at(-1)));
  assert.match(
    settled(await play("raft", script("crash n1, write 1 n2"))),
    /^n2 redirected Ann to n1\. .* n1 is down\./,
  );
  assert.doesNotMatch(settled(await play("raft", script("write 1 n1"))), /redirected|became/);
  const failover = await play("raft", script("crash n1, write 1 n2"));
  assert.match(captionOf(failover)(failover.finalTime()), /n[23] became leader\./);
  const request = {
    at: 130 * MS,
    do: "request",
    client: "Ann",
    node: "n1",
    f: "txn",
    arg: [
      ["r", "x"],
      ["w", "y", 1],
    ],
  };
  assert.match(captionOf(await play("snapshot-isolation", [request]))(request.at), /Ann sends “r x, w y 1”/);
});

test("healing everything ends cuts and partitions, and both actions survive in a link", async () => {
  const actions = [
    ...script("cut n2 n3"),
    { at: 140 * MS, do: "isolate", nodes: ["n1"] },
    { at: 150 * MS, do: "heal-all" },
  ];
  const attempt = decodeAttempt(encodeAttempt({ preset: "raft", actions, reached: 0 }));
  const run = new LiveRun(await new Simulator({}, send).run(attempt));
  const cuts = actions.map(
    ({ at }) => run.nodes.filter((node) => run.isCut(node, (node + 1) % 3, at)).length,
  );
  assert.deepEqual(cuts, [1, 3, 0]);
  assert.equal(replayInFull(JSON.stringify(run.outcome.file)).fingerprint, run.view.fingerprint);
});

test("every preset runs with five nodes and with each value of its options, of which the first is the default", async () => {
  const simulator = new Simulator({}, send);
  const actions = script("crash n1");
  for (const { id, strategy, options: fixed } of PRESETS) {
    const run = async (setup) =>
      new LiveRun(
        await simulator.run({ preset: id, actions: "ttl" in fixed ? [] : actions, reached: 0, ...setup }),
      );
    const usual = await run({});
    assert.equal((await run({ five: true })).nodes.length, usual.nodes.length + 2, id);
    for (const [name, values] of Object.entries(MAIN_OPTIONS[strategy]))
      for (const value of values.filter((other) => other !== null)) {
        const settings = { ...fixed, [name]: value };
        if (settings.reads === "lease" && settings.check_quorum === false) {
          await assert.rejects(run({ options: { [name]: value } }), /lease reads require/);
          continue;
        }
        const { view, operations } = await run({ options: { [name]: value } });
        assert.equal(operations[0].outcome, "o", `${id} ${name} ${value}`);
        if (value === (fixed[name] ?? values[0]))
          assert.equal(view.fingerprint, usual.view.fingerprint, `${id} ${name}`);
      }
  }
});

test("repeated actions still follow their responses, and the difference is explained", async () => {
  const simulator = new Simulator({}, send);
  for (const [from, steps, to, expected] of [
    ["follower-reads", "write 1 n1, read n2", "broadcast-local-reads", /are not linearizable.*takes 22/],
    [
      "asynchronous",
      "cut n1 n2, cut n1 n3, write 10 n1, crash n1, promote n2, read n2",
      "raft",
      /are linearizable. “write 10” is never acknowledged.*“read 0” is now allowed/,
    ],
  ]) {
    const actions = script(steps).map((action, index) => ({
      ...action,
      at: (130 + 3 * index) * MS,
      client: `c${index}`,
    }));
    const before = new LiveRun(await simulator.run({ preset: from, actions, reached: 0 }));
    const after = new LiveRun(await simulator.run(await repeatUnder({ preset: to }, before, simulator)));
    assert.ok(after.operations[1].end < after.operations[2].call);
    assert.match(describeComparison(before, after, to), expected);
    assert.deepEqual((await repeatUnder({ preset: from }, before, simulator)).actions, actions);
  }
});

test("a worker is paused at the same point of its work under every lock", async () => {
  const simulator = new Simulator({}, send);
  const { preset, solution } = CHALLENGES.find(({ id }) => id === "7.5");
  const before = new LiveRun(await simulator.run({ preset, actions: solution, reached: 0 }));
  const under = async (other) => await simulator.run(await repeatUnder({ preset: other }, before, simulator));
  assert.notEqual((await under("redlock")).violation, null);
  assert.match((await under("fencing-tokens")).decisions.join(), /rejects the write from w1/);
});

test("random actions continue a scenario from the middle of its run", async () => {
  const files = readdirSync(new URL("scenarios", root)).filter((name) => /(?<!schema)\.json$/.test(name));
  for (const [seed, file] of sample(files).entries()) {
    const scenario = readJson(`scenarios/${file}`);
    const { name, seed: runSeed = 1 } = scenario.variants[seed % scenario.variants.length];
    const simulator = new Simulator({ scenario, variant: name, seed: String(runSeed) }, send);
    const { view } = await send({
      do: "run",
      story: JSON.stringify(scenario),
      variant: name,
      seed: String(runSeed),
    });
    const forked = await simulator.run({ actions: [], reached: 0 });
    assert.deepEqual(forked.view.operations.call, view.operations.call, file);
    await playAtRandom(simulator, { actions: [], reached: Math.round(view.end / 2) }, seed, cases(5, 10));
  }
});

test("healing one link of a partition leaves its other links down until the partition ends", async () => {
  const scenario = readJson("scenarios/lost-acked-write-on-failover.json");
  const simulator = new Simulator({ scenario, variant: "asynchronous", seed: "1" }, send);
  const actions = [{ at: 19 * MS, do: "heal", from: "n1", to: "n2" }];
  const run = new LiveRun(await simulator.run({ actions, reached: 19 * MS }));
  const cuts = (time) => [run.isCut(0, 1, time * MS), run.isCut(0, 2, time * MS)];
  assert.deepEqual(
    [cuts(18.5), cuts(20), cuts(99), cuts(101)],
    [
      [true, true],
      [false, true],
      [false, true],
      [false, false],
    ],
  );
  assert.equal(run.violationAt(Infinity), null, "n2 has the write of 10 when it is promoted");
});

test("dropping or delaying a message affects no other", async () => {
  const simulator = new Simulator({}, send);
  const write = { at: 126 * MS, do: "request", client: "Ann", node: "n1", f: "write", key: "X", arg: 7 };
  const play = async (...actions) =>
    new LiveRun(await simulator.run({ preset: "lamport", actions, reached: 130 * MS }));
  const values = (run, time) => run.nodes.map((node) => run.stateAt(node, time * MS)[4][0][1]);
  const { sent, ended } = (await play(write)).flightsAt(130 * MS).find(({ to }) => to === -2);
  const message = { at: 130 * MS, from: "n1", to: "n2", label: "" };
  assert.deepEqual(values(await play(write), 150), ["7", "7", "7"]);
  assert.deepEqual(values(await play(write, { ...message, do: "drop", arrival: ended }), 150), [
    "7",
    "0",
    "7",
  ]);
  const delayed = await play(write, { ...message, do: "delay", sent, by: 50 * MS });
  assert.deepEqual(
    [values(delayed, 180), values(delayed, 190)],
    [
      ["7", "0", "7"],
      ["7", "7", "7"],
    ],
  );
});

for (const challenge of CHALLENGES) {
  test(`${challenge.id} is solved by its solution, and not without the last action or under another strategy`, async () => {
    const { preset, solution } = challenge;
    const isSolved = async (attempt) =>
      (await gradeAnswer(challenge, encodeAttempt({ preset, reached: HEALTHY_START, ...attempt }), send))
        .solved;
    const simulator = new Simulator({ cluster: challenge.cluster }, send);
    const fix = fixOf(challenge);
    const withFix = async (actions) =>
      await repeatUnder(
        { preset: fix ?? preset },
        new LiveRun(await simulator.run({ preset, actions, reached: 0 })),
        simulator,
      );
    assert.equal(await isSolved(await withFix(solution)), true);
    assert.equal(await isSolved(await withFix(solution.slice(0, -1))), false);
    assert.equal(await isSolved({ actions: solution }), fix === undefined);
    assert.equal(await isSolved({ actions: solution, preset: fix ?? "raft" }), false);
    assert.equal(
      (await simulator.run({ preset: fix ?? "raft", actions: solution, reached: 0 })).violation,
      null,
    );
  });
}

test("a goal is reached only by what it describes", async () => {
  for (const [id, steps, feedback] of [
    ["5.4", "write 1 A, write 1 B, cut A B, write 5 B, read A, read B, read A", /Every goal/],
    ["5.4", "cut A B, write 5 B, write 1 A, read A, read B, read A", /Every goal/],
    ["5.4", "write 1 A, read A, cut A B, write 5 B, read A, read B, write 1 A, read A", /1 again/],
    ["2.4", "write 10 n1, write 11 n1", /Promote/],
    ["2.4", "write 10 n1, write 11 n1, promote n2", /Promote/],
    ["2.4", "cut n1 n2, cut n1 n3, write 10 n1, promote n2, read n2", /no copy of 10/],
    ["6.3", "write 2 n1, write 3 n1, read n1", /older value/],
  ]) {
    const challenge = CHALLENGES.find((other) => other.id === id);
    const answer = encodeAttempt({ preset: challenge.preset, actions: script(steps), reached: 0 });
    assert.match((await gradeAnswer(challenge, answer, send)).message, feedback, steps);
  }
});

test("a candidate counts its votes, and a promotion that the strategy ignores is reported", async () => {
  const simulator = new Simulator({ cluster: { nodes: ["n1", "n2", "n3", "n4", "n5"] } }, send);
  const actions = script("crash n1, crash n4, crash n5, promote n2");
  const play = async (preset) => new LiveRun(await simulator.run({ preset, actions, reached: 0 }));
  const raft = await play("raft");
  assert.deepEqual(
    [225, 245].map((time) => raft.annotations(1, time * MS)[0]),
    ["1 of 5 votes", "2 of 5 votes"],
  );
  assert.deepEqual([raft.missedActions(), (await play("abd")).missedActions()], [[], [actions[3]]]);
});

test("a request runs until its response, unless it makes no progress", async () => {
  const settle = async (preset, actions) => {
    const run = new LiveRun(await new Simulator({}, send).run({ preset, actions, reached: 0 }));
    return run.pendingAt(run.settledTime(actions.at(-1))).length;
  };
  const append = {
    at: 130 * MS,
    do: "request",
    client: "Ann",
    node: "w1",
    f: "append",
    key: "file",
    arg: "a",
  };
  assert.equal(await settle("lease", [append]), 0);
  assert.equal(await settle("raft", script("cut n1 n2, cut n1 n3, write 1 n1")), 1);
});

test("a verdict that the checker did not reach is never shown as a pass", async () => {
  const outcome = await new Simulator({}, send).run({ preset: "abd", actions: [], reached: 0 });
  for (const verdict of ["undecided", "not-linearizable"])
    assert.equal(
      new LiveRun({ ...outcome, view: { ...outcome.view, verdict } }).verdictAt(Infinity),
      "undecided",
    );
});

test("a saved link replays the same run", async () => {
  const attempt = decodeAttempt(readFileSync(new URL("saved-attempt.txt", import.meta.url), "utf8").trim());
  assert.equal((await new Simulator({}, send).run(attempt)).view.fingerprint, attempt.fingerprint);
});

test("a malformed link is rejected", () => {
  const crash = { at: 5, do: "crash", node: "n1" };
  assert.deepEqual(decodeAttempt(encodeAttempt({ actions: [crash], reached: 5 })).actions, [crash]);
  for (const actions of [
    undefined,
    [null],
    [{ ...crash, do: "toString" }],
    [{ ...crash, node: 1 }],
    [crash, crash],
  ])
    assert.equal(decodeAttempt(encodeAttempt({ actions, reached: 5 })), undefined, JSON.stringify(actions));
  assert.equal(decodeAttempt("%"), undefined);
});
