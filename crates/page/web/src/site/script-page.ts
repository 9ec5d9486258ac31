// The page that runs a visitor's script of steps.

import { htmlEl } from "../dom";
import { ScriptEditor } from "../script/editor";
import type { WasmClient } from "../wasm-client";

/** A JSON object with the text of each script in `scenarios/steps/`, by name. Injected by build.mjs. */
declare const SCRIPTS: string;

const FIRST = "lecture-7-failover";

/** The lecture's examples in its order, and then the others. */
const TITLES = {
  "lecture-2-lock": "Lock",
  "lecture-3-leadership": "Leadership",
  "lecture-4-log": "Replication log",
  "lecture-4-concurrent-writes": "Concurrent writes",
  "lecture-5-version-vectors": "Version vectors",
  "lecture-5-lamport-clocks": "Lamport clocks",
  "lecture-6-one-five-one": "Reading 1, 5, 1",
  [FIRST]: "Failover",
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
  return (scripts[name] ?? "").replaceAll(
    /^expect .*\n|: (returns .*|is (acknowledged|granted|elected))$/gm,
    "",
  );
}

export function initScriptPage(root: HTMLElement, wasm: WasmClient): void {
  const editor = new ScriptEditor(wasm, {
    text: example(FIRST),
    examples: new Map(Object.entries(TITLES).map(([name, title]) => [title, example(name)])),
    name: "",
    ownsUrl: true,
    header: [
      htmlEl("h1", {}, "Run a script"),
      htmlEl(
        "p",
        { class: "dim" },
        "Write one step per line. The script runs as you type, and nothing leaves your browser.",
      ),
    ],
  });
  root.replaceChildren(editor.element);
  editor.resume();
}
