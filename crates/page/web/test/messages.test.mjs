// Tests the selection and layout of messages, without a browser.
import assert from "node:assert/strict";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";

// dom.ts creates a canvas when it is imported.
globalThis.document = { createElement: () => ({ getContext: () => null }) };

/** Compiles and imports a TypeScript module from `src`. */
async function load(path) {
  const entryPoints = [fileURLToPath(new URL(`../src/${path}`, import.meta.url))];
  const { outputFiles } = await build({ entryPoints, bundle: true, format: "esm", write: false });
  return import(`data:text/javascript,${encodeURIComponent(outputFiles[0].text)}`);
}

test("a step shows one of two messages that are sent together on a link", async () => {
  const { Run } = await load("animation/run.ts");
  const message = (index) => [index, { index, from: -1, to: -2, sent: 1, ended: 2 }];
  const run = Object.assign(Object.create(Run.prototype), {
    steps: [{ to: 5, messages: [0, 1] }],
    messages: new Map([0, 1].map(message)),
    nodes: [0, 1],
  });
  assert.equal(run.stepMessages(0).length, 1);
});

test("a message that spans the visible range is in flight", async () => {
  const { layOutMessageLines } = await load("timeline/message-lines.ts");
  const { Axis } = await load("time.ts");
  const lanes = { nodes: new Map([0, 1].map((node) => [node, { start: 100 * node, size: 20 }])) };
  const statusOf = (arrived) => {
    const messages = { from: [-1], to: [-2], sent: [0], arrived: [arrived], lost: [false], tone: [] };
    const context = { view: { messages }, axis: new Axis(10, 20, 0, 500), lanes, vertical: false };
    return layOutMessageLines(context, [0])[0].status;
  };
  assert.deepEqual([15, 20, 30].map(statusOf), ["delivered", "delivered", "in-flight"]);
});

test("a summary omits only the top-level protocol fields", async () => {
  const { messageFields } = await load("log/filter.ts");
  const nested =
    '"entries":[{"type":"write","value":9007199254740993,"msg_id":2}],"text":"}\\",\\"type\\":1"';
  assert.equal(messageFields(`{"type":"append",${nested},"msg_id":7}`), nested);
  assert.equal(messageFields('{"type":"init_ok","in_reply_to":1}'), "");
  assert.equal(messageFields('{"type":"gossip","values":[1,2,… (900 bytes)'), '"values":[1,2,… (900 bytes)');
});

test("the event log filters by words, phrases, exclusions and time", async () => {
  const { compileFilter, parseTime } = await load("log/filter.ts");
  const texts = ["vote in term 3", "heartbeat in term 3", 'term 13, 3 votes {"ok":true}'];
  const entries = texts.map((text, at) => ({ at, source: "n1", category: "log", text }));
  const matching = (filter) => {
    const matches = compileFilter(
      { query: "", source: "", category: "", ...filter },
      (index) => texts[index],
    );
    return entries.filter(matches).map(({ at }) => at);
  };
  assert.deepEqual(matching({ query: "Term 3" }), [0, 1, 2]);
  assert.deepEqual(matching({ query: '"term 3" -heartbeat' }), [0]);
  assert.deepEqual(matching({ query: '-"term 3"' }), [2]);
  assert.deepEqual(matching({ query: '"ok":true' }), [2]);
  assert.deepEqual(matching({ from: 1, to: 1 }), [1]);
  assert.deepEqual(matching({ source: "n2" }), []);
  assert.deepEqual(["20.4 s", "501", "-2ms", " ", "soon"].map(parseTime), [
    20.4e9,
    501e6,
    -2e6,
    undefined,
    NaN,
  ]);
});
