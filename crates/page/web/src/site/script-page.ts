// The page that runs a visitor's script of steps.

import { htmlEl } from "../dom";
import { ScriptEditor } from "../script/editor";
import { withoutOutcomes } from "../script/text";
import type { WasmClient } from "../wasm-client";

/** A JSON object with the text of each script in `scenarios/steps/`, by name. Injected by build.mjs. */
declare const SCRIPTS: string;

const FIRST = "lecture-2-lock";

/** The lecture's examples in its order, and then the others. */
const TITLES = {
  [FIRST]: "Lock",
  "lecture-3-leadership": "Leadership",
  "lecture-4-log": "Replication log",
  "lecture-4-concurrent-writes": "Concurrent writes",
  "lecture-5-clock-skew": "Clock skew",
  "lecture-5-version-vectors": "Version vectors",
  "lecture-5-siblings": "Siblings",
  "lecture-5-lamport-clocks": "Lamport clocks",
  "lecture-6-one-five-one": "Reading 1, 5, 1",
  "lecture-7-failover": "Failover",
  "lecture-8-total-order": "Total order",
  quorums: "Quorums",
  abd: "ABD",
  chain: "Chain replication",
  fencing: "Fencing",
  paxos: "Paxos",
  "raft-figure-7": "Raft, Figure 7",
  "raft-figure-8": "Raft, Figure 8",
};

/** Returns a shipped script without the results that it states, which any What if would contradict. */
function example(name: string): string {
  const scripts = JSON.parse(SCRIPTS) as Record<string, string>;
  return withoutOutcomes(scripts[name] ?? "");
}

export function initScriptPage(root: HTMLElement, wasm: WasmClient): void {
  // A clone has the guides as Markdown, and the site as pages.
  const { grammar = "writing-a-story.html", course = "course/index.html" } = root.dataset;
  const editor = new ScriptEditor(wasm, {
    text: example(FIRST),
    examples: new Map(Object.entries(TITLES).map(([name, title]) => [title, example(name)])),
    name: "",
    ownsUrl: true,
    header: [
      htmlEl("h1", {}, "Run a script"),
      htmlEl(
        "p",
        {},
        "A run is ",
        htmlEl("b", {}, "linearizable"),
        " if the clients could have got the same results from a single copy of the data, with each operation taking effect at one instant between its request and its response.",
      ),
      htmlEl(
        "p",
        { class: "dim" },
        "Step through the lecture's examples, or type your own. See the ",
        htmlEl("a", { href: grammar }, "grammar of scripts"),
        " and the ",
        htmlEl("a", { href: course }, "course"),
        ".",
      ),
    ],
  });
  root.replaceChildren(editor.element);
  editor.resume();
}
