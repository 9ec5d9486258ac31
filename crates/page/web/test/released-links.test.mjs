// Tests that the links which releases wrote still open what they showed. `crates/cli/tests/data/release-*/README.md` describes them.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { importSources, send } from "./wasm.mjs";

const RELEASES = ["2eaee26b", "302b72062"];

const {
  Simulator,
  decodeAttempt,
  getPath,
  linkedAttempt,
  linkedVariant,
  parseAnswers,
  parseFragment,
  restoreForm,
  viewOfFragment,
} = await importSources(
  "link",
  "editor/source",
  "playground/attempt",
  "script/view",
  "site/answer-store",
  "site/check-link",
);

const read = (path) => readFileSync(new URL(`../../../../${path}`, import.meta.url), "utf8");

/** Checks a link, by the page that it opens. */
const CHECKS = {
  report(link) {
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
    assert.deepEqual(state.search, link.search);
    // A field may be renamed, so an edit is identified by the value that it replaces.
    const edits = Object.entries(state.edits).map(([path, to]) => ({ from: getPath(scenario, path), to }));
    assert.deepEqual(edits, link.edits);
  },

  async playground({ scenario, fragment, fingerprint, verdict }) {
    const origin = scenario && {
      scenario: JSON.parse(read(`scenarios/${scenario}.json`)),
      seed: "1",
      variant: linkedVariant(fragment),
    };
    const attempt = decodeAttempt(linkedAttempt(fragment));
    const { view } = await new Simulator(origin ?? {}, send).run(attempt);
    assert.deepEqual(
      [attempt.fingerprint, view.fingerprint, view.verdict],
      [fingerprint, fingerprint, verdict],
    );
  },

  script({ fragment, view }) {
    assert.deepEqual(viewOfFragment(fragment), view);
  },

  check({ fragment, fields }) {
    const inputs = {};
    const form = { reset() {}, elements: { namedItem: (name) => (inputs[name] ??= {}) } };
    assert.ok(restoreForm(form, fragment));
    for (const [name, value] of Object.entries(fields)) assert.equal(inputs[name].value, value);
  },

  answers({ fragment, answers }) {
    assert.deepEqual(Object.fromEntries(parseAnswers(fragment)), answers);
  },
};

for (const release of RELEASES) {
  const lines = read(`crates/cli/tests/data/release-${release}/links.jsonl`).trimEnd().split("\n");
  for (const [index, line] of lines.entries()) {
    const { page = "report", ...link } = JSON.parse(line);
    test(`link ${index + 1} of ${release} opens the same ${page} page`, () => CHECKS[page](link));
  }
}
