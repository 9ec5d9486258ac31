// Tests that the links which release 2eaee26b wrote still open the same view of a built-in scenario, with the same edits.
import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { build } from "esbuild";

const bundle = await build({
  stdin: {
    contents: 'export { parseFragment } from "./link"; export { getPath } from "./editor/source";',
    resolveDir: new URL("../src", import.meta.url).pathname,
  },
  write: false,
  bundle: true,
  format: "esm",
  charset: "utf8",
});
const { parseFragment, getPath } = await import(
  `data:text/javascript;base64,${Buffer.from(bundle.outputFiles[0].text).toString("base64")}`
);

const read = (path) => readFileSync(new URL(`../../../../${path}`, import.meta.url), "utf8");
const links = read("crates/cli/tests/data/release-2eaee26b/links.jsonl").trimEnd().split("\n");

for (const link of links.map((line) => JSON.parse(line))) {
  test(`a released link to ${link.scenario} keeps its view and edits`, () => {
    const text = read(`scenarios/${link.scenario}.json`);
    const scenario = JSON.parse(text);
    const views = scenario.variants.map(({ name }) => ({
      name,
      window: [0, 100],
      operations: { call: [0, 10] },
    }));
    const report = { engine: 3, open: 0, views, source: { kind: "story", text, name: link.scenario } };

    const state = parseFragment(report, link.fragment);
    assert.equal(state.warning, "");
    assert.equal(views[state.view].name, link.variant);
    assert.deepEqual(state.viewport, link.viewport);
    assert.equal(state.step, link.step);
    // A field may be renamed, so an edit is identified by the value that it replaces.
    const edits = Object.entries(state.edits).map(([path, to]) => ({ from: getPath(scenario, path), to }));
    assert.deepEqual(edits, link.edits);
  });
}
