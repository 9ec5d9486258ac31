// The summary of the script language below the editor.

import { htmlEl } from "../dom";

/** Lines of one kind, and what they mean. */
const NOTATION: [string[], string][] = [
  [
    ["strategy lamport r=2 w=2", "nodes A B C", "initially X=0"],
    "The start. By default, the nodes are n1, n2 and n3, and the first one leads.",
  ],
  [
    ["strategy single-leader reads=any"],
    "An option changes the strategy. This one lets followers answer reads, which only the leader does by default.",
  ],
  [
    ["log n2 1 1 4", "term 7"],
    "For Raft, the terms of a node's entries, and the current term. A term is the number of an election.",
  ],
  [
    ["A writes X=5", "B reads X at n2", "A acquires L", "A retries"],
    "A client's operation. It goes to the leader, unless “at” names a node.",
  ],
  [["… reaching n1 n2", "… reaching nobody"], "The step's messages to other nodes stay in flight."],
  [["deliver all", "deliver n1 to n2", "drop all"], "Messages in flight arrive, or are lost."],
  [
    ["crash n1", "restart n1", "pause n1", "resume n1", "partition n1 | n2 n3", "heal"],
    "A fault lasts until a step ends it.",
  ],
  [
    ["promote n2", "timeout n2", "wait 2s"],
    "An operator promotes a node, its election timer fires, or time passes. No timer fires otherwise.",
  ],
  [["clock n2 +5s", "clock n2 -5s"], "The node's wall clock jumps."],
  [
    ["# The leader crashes.", "# under raft: Nobody leads."],
    "A comment is the caption of the next step, under the script's own strategy or under its fix. The first one is the title.",
  ],
  [["show"], "Prints each node's role and its log, timestamps or version vectors."],
  [
    ["B reads X: returns 5", "A writes X=1 reaching n1: stays open", "expect n2 leads"],
    "A step states its outcome, or a line states what holds after it. The result marks any difference.",
  ],
  [
    ["expect stale-read", "expect linearizable under raft"],
    "The anomaly of the whole run, and the strategy that fixes it.",
  ],
];

export function renderNotation(): HTMLElement {
  const entries = NOTATION.flatMap(([lines, meaning]) => [
    htmlEl("dt", {}, ...lines.flatMap((line) => [", ", htmlEl("code", {}, line)]).slice(1)),
    htmlEl("dd", {}, meaning),
  ]);
  return htmlEl("details", {}, htmlEl("summary", {}, "How to write a script"), htmlEl("dl", {}, ...entries));
}
