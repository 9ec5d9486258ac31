// The layer above a script's stage, with a button on each node, link and client.

import type { CenteredBox, Layout } from "../animation/layout";
import type { Run } from "../animation/run";
import { at } from "../data";
import { svgEl } from "../dom";
import { clientLines, linkLines, nodeLines } from "./suggestions";

/** Opens a menu of lines for the target with the name `title`. */
export type Offer = (title: string, lines: string[], target: Element) => void;

const outline = ({ x, y, width, height }: CenteredBox): SVGRectElement =>
  svgEl("rect", { x: x - width / 2, y: y - height / 2, width, height, rx: 12 });

function drawTarget(
  title: string,
  lines: () => string[],
  offer: Offer,
  ...shapes: SVGElement[]
): SVGGElement {
  const attributes = { role: "button", tabindex: "0", "aria-label": title, "aria-haspopup": "dialog" };
  const target = svgEl("g", attributes, ...shapes);

  // The player would take these events for requests to go on.
  function open(event: Event): void {
    event.stopPropagation();
    event.preventDefault();
    offer(title, lines(), target);
  }
  target.addEventListener("click", open);
  target.addEventListener("keydown", (event) => {
    if (event.key === "Enter" || event.key === " ") open(event);
  });
  return target;
}

export function drawTargets(run: Run, layout: Layout, stepIndex: number, offer: Offer): SVGSVGElement {
  const { to: time, kind } = at(run.steps, stepIndex);
  const { nodes: names, clients: clientNames } = run.view;
  // The candidate orders take the place of the cards.
  const boxes = kind === "orders" ? [] : [...layout.nodes].sort(([a], [b]) => a - b);

  const links = boxes.flatMap(([one, a], index) =>
    boxes.slice(index + 1).map(([other, b]) => {
      const title = `Link between ${at(names, one).name} and ${at(names, other).name}`;
      const line = svgEl("path", { d: `M${a.x} ${a.y}L${b.x} ${b.y}` });
      const middle = svgEl("circle", { cx: (a.x + b.x) / 2, cy: (a.y + b.y) / 2, r: 16 });
      return drawTarget(title, () => linkLines(run, one, other, time), offer, line, middle);
    }),
  );
  const nodes = boxes.map(([node, box]) =>
    drawTarget(`Node ${at(names, node).name}`, () => nodeLines(run, node, time), offer, outline(box)),
  );
  const clients = (kind === "orders" ? [] : [...layout.clients]).map(([client, box]) => {
    const area = layout.narrow ? { ...box, y: box.y + 12 } : { ...box, width: box.width + 16, height: 84 };
    return drawTarget(
      `Client ${at(clientNames, client)}`,
      () => clientLines(run, client, time),
      offer,
      outline(area),
    );
  });

  const attributes = {
    viewBox: `0 0 ${layout.width} ${layout.height}`,
    role: "group",
    "aria-label": "Add a step",
  };
  return svgEl("svg", { ...attributes, class: "script-targets" }, ...links, ...nodes, ...clients);
}
