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
