// Arrows between clients for communication outside the simulation, such as a job in a queue.

import { svgEl } from "../dom";
import type { Layout } from "./layout";
import type { Run } from "./run";
import { drawArrowhead, drawPath, drawText, truncateText, type Group } from "./shapes";

/** Draws the signals of every walkthrough step up to and including `stepIndex`. */
export function drawSignals(run: Run, { clients, narrow }: Layout, stepIndex: number): Group {
  const group = svgEl("g", { class: "signal" });
  for (const { step, from, to, label } of run.walkthrough.signals ?? []) {
    const [a, b] = [clients.get(from), clients.get(to)];
    if (step > stepIndex || a === undefined || b === undefined) continue;
    if (narrow) {
      // The clients are in a row, so the arrow arches above them. There is no room for a label there.
      group.append(drawPath(`M${a.x} 13V3H${b.x}V7`, "route"), drawArrowhead(b.x, 15, 0, 1, ""));
      continue;
    }
    const [edge, outside] = [a.x - a.width / 2 - 3, a.x - a.width / 2 - 26];
    // Other clients may lie between the sender and the receiver, so the label goes halfway between the
    // receiver and its nearest neighbour on the sender's side.
    const neighbours = [...clients.values()].filter(({ y }) => (y - b.y) * (a.y - b.y) > 0);
    const gap = Math.min(...neighbours.map(({ y }) => Math.abs(y - b.y)));
    const y = b.y + (Math.sign(a.y - b.y) * gap) / 2;
    group.append(
      drawPath(`M${edge} ${a.y}H${outside}V${b.y}H${edge - 8}`, "route"),
      drawArrowhead(edge, b.y, 1, 0, ""),
      drawText(outside + 9, y + 6, truncateText(label, 250, 19), { size: 19, bold: true, class: "dim" }),
    );
  }
  return group;
}
