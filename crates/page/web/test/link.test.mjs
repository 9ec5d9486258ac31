// Links name what they change: they still fit when the story around it has grown, and say so when it is gone.
import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { build } from "esbuild";

const absWorkingDir = new URL("..", import.meta.url).pathname;
const bundle = await build({ absWorkingDir, entryPoints: ["src/link.ts"], write: false, bundle: true, format: "esm", charset: "utf8" });
const { read, write } = await import(`data:text/javascript;base64,${Buffer.from(bundle.outputFiles[0].text).toString("base64")}`);

const story = JSON.parse(readFileSync(new URL("../../../../scenarios/lost-acked-write-on-failover.json", import.meta.url), "utf8"));
const spot = { from: 0, to: 100, cursor: null, messages: false, operation: null };
const views = ["asynchronous", "raft"].map((name) => ({ name, window: [0, 100], operations: { call: [0, 10] } }));
const page = (json, engine = 2) => ({ engine, open: 0, views, source: { kind: "story", text: JSON.stringify(json), name: "x" } });
const changed = (change) => {
  const copy = JSON.parse(JSON.stringify(story));
  change(copy);
  return copy;
};

const [client, fault] = [story.clients.length - 1, story.faults.length - 1];
const edits = { [`clients/${client}/operations/0/at`]: "30ms", [`faults/${fault}`]: null, [`faults/${story.faults.length}`]: { at: "1ms", crash: "n1" }, [`faults/${story.faults.length}/at`]: "2ms", seed: "7" };

test("a link opens where it was made, with all that was changed", () => {
  const hash = write(page(story), { view: 1, spot, edits, doubt: "" });
  assert.match(hash, /^raft&engine=2&changes=[\w-]+$/);
  assert.deepEqual(read(page(story), `#${hash}`), { view: 1, spot, edits, doubt: "" });
});

test("what is added before moves no change to something else", () => {
  const hash = write(page(story), { view: 0, spot, edits, doubt: "" });
  const grown = changed((json) => {
    json.clients.unshift({ name: "first", node: "n1", operations: [{ at: "1ms", f: "read" }] });
    json.faults.unshift({ at: "1ms", crash: "n3" });
  });
  const found = read(page(grown), hash);
  assert.equal(found.doubt, "");
  assert.equal(found.edits[`clients/${client + 1}/operations/0/at`], "30ms");
  assert.equal(found.edits[`faults/${fault + 1}`], null);
});

test("a link that fits no more says so, and changes nothing", () => {
  const hash = write(page(story), { view: 0, spot, edits, doubt: "" });
  const less = changed((json) => json.clients.pop());
  const found = read(page(less), hash);
  assert.deepEqual(found.edits, {});
  assert.match(found.doubt, /edits items that are not in this report/);
  assert.match(read(page(story, 3), hash).doubt, /created with engine version 2, but this report uses version 3/);
  assert.match(read(page(story), "#paxos").doubt, /“paxos”, which is not in this report/);
  assert.match(read(page(story), hash.slice(0, -20)).doubt, /truncated/);
});

test("links of version 0.1.0 have places in place of names", () => {
  const old = (changes) => `#raft&at=12&edits=${Buffer.from(JSON.stringify(changes)).toString("base64url")}`;
  assert.deepEqual(read(page(story), old(edits)), { view: 1, spot: { ...spot, cursor: 12 }, edits, doubt: "" });
  const found = read(page(story), old({ "clients/99/operations/0/at": "1ms" }));
  assert.deepEqual(found.edits, {});
  assert.match(found.doubt, /not in this report/);
});

test("a published link finds a fault whose label was reworded", () => {
  const hash = `#raft&engine=2&changes=${Buffer.from(JSON.stringify([[["faults", "n1 dies", "at"], "30ms"]])).toString("base64url")}`;
  const reworded = changed((json) => json.faults.forEach((one, index) => (one.label = `fault ${index}`)));
  const crash = story.faults.findIndex((one) => one.crash !== undefined);
  assert.deepEqual(read(page(reworded), hash), { view: 1, spot, edits: { [`faults/${crash}/at`]: "30ms" }, doubt: "" });
  assert.match(read(page({ ...reworded, id: "another" }), hash).doubt, /not in this report/);
});

test("each scenario with fault aliases has one alias per fault", () => {
  const json = (path) => JSON.parse(readFileSync(new URL(path, import.meta.url), "utf8"));
  for (const [id, aliases] of Object.entries(json("../src/fault-aliases.json"))) {
    assert.equal(aliases.length, json(`../../../../scenarios/${id}.json`).faults.length, `${id}: keep fault-aliases.json aligned with its faults`);
  }
});

test("operations of a recorded history go by what they say", () => {
  const lines = ["A", "B", "B"].map((name, index) => JSON.stringify({ client: name, f: "read", arg: null, ret: 1, call: index * 10, return: index * 10 + 5 }));
  const recorded = (text) => ({ ...page(story), source: { kind: "history", text: text.join("\n"), model: "register", initial: 0, any_initial: false } });
  const moved = { "2/call": "21", "2/return": "26", 0: null };
  const hash = write(recorded(lines), { view: 0, spot, edits: moved, doubt: "" });
  assert.deepEqual(read(recorded(lines), hash).edits, moved);
  const found = read(recorded([JSON.stringify({ client: "C", f: "read", ret: 1, call: 1, return: 2 }), ...lines]), hash);
  assert.deepEqual(found.edits, { "3/call": "21", "3/return": "26", 1: null });
});
