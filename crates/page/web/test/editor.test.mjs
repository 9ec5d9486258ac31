// Tests the editor's labels, overlay and quiz without a browser.
import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { test } from "node:test";
import { build } from "esbuild";

const createElement = (name) => ({
  name,
  children: [],
  setAttribute() {},
  getContext: () => null,
  append(...children) {
    this.children.push(...children);
  },
});
globalThis.document = { createElement, createElementNS: (_, name) => createElement(name) };

const bundle = await build({
  stdin: {
    contents: ["overlay", "quiz", "source"].map((name) => `export * from "./${name}";`).join(""),
    resolveDir: new URL("../src/editor", import.meta.url).pathname,
  },
  write: false,
  bundle: true,
  format: "esm",
  charset: "utf8",
});
const { drawGhosts, operatorLabel, PredictionQuiz } = await import(
  `data:text/javascript;base64,${Buffer.from(bundle.outputFiles[0].text).toString("base64")}`
);

test("an operator command is labelled with its own name", () => {
  assert.equal(operatorLabel({ at: "1ms", promote: "n2" }), "promote n2");
  assert.equal(operatorLabel({ at: "1ms", tell: "n1", add_voter: "n4" }), "add voter n4");
  assert.equal(operatorLabel({ at: "1ms", voters: ["n1", "n2"] }), "voters n1, n2");
  assert.equal(operatorLabel({ at: "1ms", crash: "n1" }), undefined);
});

test("a moved fault that affects only clients leaves an outline", () => {
  const view = (from) => ({ operations: { client: [] }, faults: [{ label: "A pauses", nodes: [], from }] });
  const svg = createElement("svg");
  const axis = { overlaps: () => true, position: (time) => time };
  drawGhosts({ svg, axis, lanes: { nodes: new Map(), barriers: [] } }, view(20), view(10));
  assert.equal(svg.children[0].children[0].name, "circle");
});

test("a prediction is not graded if the run is undecided or has nothing to check", async () => {
  for (const [verdict, feedback] of [
    ["undecided", /^The checker could not decide/],
    ["nothing-observed", /^No operation would succeed/],
    ["not-linearizable", /^Correct:/],
  ]) {
    const session = { view: {}, summarize: async () => ({ verdict, said: "" }) };
    const quiz = new PredictionQuiz(session, () => {});
    quiz.question = { text: "", edits: {} };
    await quiz.submit(false);
    assert.match(quiz.feedback, feedback);
  }
});
