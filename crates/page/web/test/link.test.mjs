// Tests that links survive additions to a scenario, and warn when an edited item no longer exists.
import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { build } from "esbuild";

const absWorkingDir = new URL("..", import.meta.url).pathname;
const bundle = await build({
  absWorkingDir,
  entryPoints: ["src/link.ts"],
  write: false,
  bundle: true,
  format: "esm",
  charset: "utf8",
});
const { parseFragment, formatFragment } = await import(
  `data:text/javascript;base64,${Buffer.from(bundle.outputFiles[0].text).toString("base64")}`
);

const scenario = JSON.parse(
  readFileSync(new URL("../../../../scenarios/lost-acked-write-on-failover.json", import.meta.url), "utf8"),
);
const viewport = { from: 0, to: 100, cursor: null, showAllMessages: false, operation: null };
const views = ["asynchronous", "raft"].map((name) => ({
  name,
  window: [0, 100],
  operations: { call: [0, 10] },
}));
const makeReport = (json, engineVersion = 2) => ({
  engine: engineVersion,
  open: 0,
  views,
  source: { kind: "story", text: JSON.stringify(json), name: "x" },
});
const modifiedScenario = (change) => {
  const copy = JSON.parse(JSON.stringify(scenario));
  change(copy);
  return copy;
};

const [client, fault] = [scenario.clients.length - 1, scenario.faults.length - 1];
const edits = {
  [`clients/${client}/operations/0/at`]: "30ms",
  [`faults/${fault}`]: null,
  [`faults/${scenario.faults.length}`]: { at: "1ms", crash: "n1" },
  [`faults/${scenario.faults.length}/at`]: "2ms",
  seed: "7",
};

test("a link round-trips the view and its edits", () => {
  const hash = formatFragment(makeReport(scenario), { view: 1, viewport, edits, warning: "" });
  assert.match(hash, /^raft&engine=2&changes=[\w-]+$/);
  assert.deepEqual(parseFragment(makeReport(scenario), `#${hash}`), {
    view: 1,
    viewport,
    edits,
    warning: "",
  });
});

test("edits keep their targets when items are inserted before them", () => {
  const hash = formatFragment(makeReport(scenario), { view: 0, viewport, edits, warning: "" });
  const extended = modifiedScenario((json) => {
    json.clients.unshift({ name: "first", node: "n1", operations: [{ at: "1ms", f: "read" }] });
    json.faults.unshift({ at: "1ms", crash: "n3" });
  });
  const parsed = parseFragment(makeReport(extended), hash);
  assert.equal(parsed.warning, "");
  assert.equal(parsed.edits[`clients/${client + 1}/operations/0/at`], "30ms");
  assert.equal(parsed.edits[`faults/${fault + 1}`], null);
});

test("a mismatched link produces a warning and applies no edits", () => {
  const hash = formatFragment(makeReport(scenario), { view: 0, viewport, edits, warning: "" });
  const reduced = modifiedScenario((json) => json.clients.pop());
  const parsed = parseFragment(makeReport(reduced), hash);
  assert.deepEqual(parsed.edits, {});
  assert.match(parsed.warning, /edits items that are not in this report/);
  assert.match(
    parseFragment(makeReport(scenario, 3), hash).warning,
    /created with engine version 2, but this report uses version 3/,
  );
  assert.match(parseFragment(makeReport(scenario), "#paxos").warning, /“paxos”, which is not in this report/);
  assert.match(parseFragment(makeReport(scenario), hash.slice(0, -20)).warning, /malformed/);
});

test("malformed edits produce a warning", () => {
  const valid = [["seed"], "7"];
  const paths = [[], "seed", [null], ["faults", -1], ["faults", 0.5]];
  for (const edit of [1, null, [], [["seed"]], ...paths.map((path) => [path, 1])]) {
    const hash = `#raft&changes=${Buffer.from(JSON.stringify([valid, edit])).toString("base64url")}`;
    const parsed = parseFragment(makeReport(scenario), hash);
    assert.deepEqual(parsed.edits, {});
    assert.match(parsed.warning, /malformed/);
  }
});

test("index-based links from version 0.1.0 still work", () => {
  const legacyFragment = (changes) =>
    `#raft&at=12&edits=${Buffer.from(JSON.stringify(changes)).toString("base64url")}`;
  assert.deepEqual(parseFragment(makeReport(scenario), legacyFragment(edits)), {
    view: 1,
    viewport: { ...viewport, cursor: 12 },
    edits,
    warning: "",
  });
  const parsed = parseFragment(makeReport(scenario), legacyFragment({ "clients/99/operations/0/at": "1ms" }));
  assert.deepEqual(parsed.edits, {});
  assert.match(parsed.warning, /not in this report/);
});

test("a published link finds a fault whose label was reworded", () => {
  const hash = `#raft&engine=2&changes=${Buffer.from(JSON.stringify([[["faults", "n1 dies", "at"], "30ms"]])).toString("base64url")}`;
  const reworded = modifiedScenario((json) =>
    json.faults.forEach((entry, index) => (entry.label = `fault ${index}`)),
  );
  const crash = scenario.faults.findIndex((entry) => entry.crash !== undefined);
  assert.deepEqual(parseFragment(makeReport(reworded), hash), {
    view: 1,
    viewport,
    edits: { [`faults/${crash}/at`]: "30ms" },
    warning: "",
  });
  assert.match(parseFragment(makeReport({ ...reworded, id: "another" }), hash).warning, /not in this report/);
});

test("each scenario with fault aliases has one alias per fault", () => {
  const readJson = (path) => JSON.parse(readFileSync(new URL(path, import.meta.url), "utf8"));
  for (const [id, aliases] of Object.entries(readJson("../src/fault-aliases.json"))) {
    assert.equal(
      aliases.length,
      readJson(`../../../../scenarios/${id}.json`).faults.length,
      `${id}: keep fault-aliases.json aligned with its faults`,
    );
  }
});

test("operations of a recorded history are identified by content", () => {
  const lines = ["A", "B", "B"].map((name, index) =>
    JSON.stringify({ client: name, f: "read", arg: null, ret: 1, call: index * 10, return: index * 10 + 5 }),
  );
  const recorded = (records) => ({
    ...makeReport(scenario),
    source: { kind: "history", text: records.join("\n"), model: "register", initial: 0, any_initial: false },
  });
  const moved = { "2/call": "21", "2/return": "26", 0: null };
  const hash = formatFragment(recorded(lines), { view: 0, viewport, edits: moved, warning: "" });
  assert.deepEqual(parseFragment(recorded(lines), hash).edits, moved);
  const parsed = parseFragment(
    recorded([JSON.stringify({ client: "C", f: "read", ret: 1, call: 1, return: 2 }), ...lines]),
    hash,
  );
  assert.deepEqual(parsed.edits, { "3/call": "21", "3/return": "26", 1: null });
});
