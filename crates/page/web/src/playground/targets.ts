// The layer above the scene: the nodes, links and messages that the user can act on, and the election timers.

import { midpoint, routeMessage, type CenteredBox, type Layout } from "../animation/layout";
import { AnimatedMessage } from "../animation/messages";
import { drawPath, drawText, measureLabel, type Group } from "../animation/shapes";
import { at } from "../data";
import { svgEl } from "../dom";
import type { Flight, LiveRun } from "./live-run";

/** The largest cluster that has a button on every link. A node's menu lists its links otherwise. */
export const MAX_NODES_WITH_LINK_BUTTONS = 4;

/** The space around a message's label. */
const GAP = 5;
/** The distances from its route at which a label may be drawn, in order of preference: outwards first. */
const SHIFTS = [1, -1].flatMap((sign) => Array.from({ length: 80 }, (_, index) => sign * 2 * index));

export interface TargetHandlers {
  onNode: (node: number, element: Element) => void;
  onLink: (a: number, b: number) => void;
  onMessage: (flight: Flight, element: Element) => void;
}

function makeButton(element: SVGElement, name: string, onClick: () => void): void {
  for (const [attribute, value] of Object.entries({ role: "button", tabindex: "0", "aria-label": name }))
    element.setAttribute(attribute, value);
  element.addEventListener("click", onClick);
}

const rectangle = ({ x, y, width, height }: CenteredBox, rx: number, className: string): SVGRectElement =>
  svgEl("rect", { x: x - width / 2, y: y - height / 2, width, height, rx, class: className });

/** The buttons of nodes and links last as long as the layout, so they keep the focus while the run changes. */
export class Targets {
  readonly svg: SVGSVGElement;
  private readonly routeLayer = svgEl("g");
  private readonly messageLayer = svgEl("g");
  private readonly timers = new Map<number, { group: Group; bar: SVGPathElement }>();
  private readonly links: { a: number; b: number; box: CenteredBox; group: Group; label: SVGTextElement }[] =
    [];
  private messages: AnimatedMessage[] = [];

  constructor(
    run: LiveRun,
    /** The layout. It may be replaced by one in which only the clients differ. */
    public layout: Layout,
    private readonly handlers: TargetHandlers,
  ) {
    const boxes = [...layout.nodes].sort(([a], [b]) => a - b);
    const pairs =
      boxes.length > MAX_NODES_WITH_LINK_BUTTONS
        ? []
        : boxes.flatMap((a, index) => boxes.slice(index + 1).map((b) => [a, b] as const));
    this.svg = svgEl(
      "svg",
      {
        viewBox: `0 0 ${layout.width} ${layout.height}`,
        class: "targets",
        role: "group",
        "aria-label": "Cluster",
      },
      this.routeLayer,
      ...boxes.map(([node, box]) => this.drawNode(node, at(run.view.nodes, node).name, box)),
      ...pairs.map(([a, b]) => this.drawLink(a, b)),
      this.messageLayer,
    );
  }

  private drawNode(node: number, name: string, box: CenteredBox): Group {
    const { narrow } = this.layout;
    const [left, right] = [box.x - box.width / 2, box.x + box.width / 2];
    const [top, bottom] = [box.y - box.height / 2, box.y + box.height / 2];
    const track = `M${left + 10} ${top - (narrow ? 4 : 7)}H${right - 10}`;
    const bar = svgEl("path", { d: track, class: "remaining", pathLength: 1 });
    const timer = svgEl("g", { class: "timer" }, drawPath(track, "track"), bar);
    this.timers.set(node, { group: timer, bar });
    const size = narrow || box.height < 100 ? 12 : 18;
    const chip = { x: right - size * 2.7, y: bottom + size * 0.55, width: size * 4.8, height: size * 1.6 };
    const group = svgEl(
      "g",
      { class: "node-target" },
      rectangle(box, narrow ? 8 : 12, "outline"),
      rectangle(chip, chip.height / 4, "chip"),
      drawText(chip.x, chip.y + size * 0.35, "Actions", { size, anchor: "middle", bold: true }),
    );
    makeButton(group, `Actions for ${name}`, () => this.handlers.onNode(node, group));
    return svgEl("g", {}, timer, group);
  }

  private drawLink([a, first]: [number, CenteredBox], [b, second]: [number, CenteredBox]): Group {
    const size = this.layout.narrow ? 13 : 18;
    let [x, y] = midpoint(first, second);
    // The diagonals of four nodes cross at their midpoints.
    if (this.layout.nodes.size === 4 && first.x !== second.x && first.y !== second.y)
      [x, y] = [x + (first.x - x) * 0.3, y + (first.y - y) * 0.3];
    const box = { x, y, width: size * 3.2, height: size * 1.7 };
    const label = drawText(x, y + size * 0.35, "", { size, anchor: "middle", bold: true });
    const group = svgEl(
      "g",
      { class: "link-target" },
      rectangle({ x, y, width: size * 3.8, height: size * 3.2 }, 0, "touch-area"),
      rectangle(box, size * 0.4, "chip"),
      label,
    );
    makeButton(group, "", () => this.handlers.onLink(a, b));
    this.links.push({ a, b, box, group, label });
    return group;
  }

  /** Draws the links and the messages of the step at `time`. */
  showStep(run: LiveRun, time: number): void {
    for (const { a, b, group, label } of this.links) {
      label.textContent = run.isCut(a, b, time) ? "Heal" : "Cut";
      const names = [a, b].map((node) => at(run.view.nodes, node).name);
      group.setAttribute("aria-label", `${label.textContent} the link between ${names.join(" and ")}`);
    }
    const flights = run.flightsAt(time);
    this.messages = flights.map((flight) => {
      // A message waits before a cut link's barrier. It is lost only if the link is still cut when it is due.
      const isBlocked = (flight.droppedBy?.from ?? Infinity) <= time;
      const message = {
        ...flight,
        text: flight.isRoutine ? "" : run.messageLabel(flight),
        lost: flight.isDropped,
      };
      const route = routeMessage(this.layout, flight.from, flight.to);
      return new AnimatedMessage(message, route, isBlocked ? 0.45 : 1, Infinity, this.layout.labelSize, "");
    });
    this.messages.forEach(({ group, labelGroup, message }, index) => {
      const flight = at(flights, index);
      for (const element of [group, labelGroup]) {
        element.classList.toggle("routine", flight.isRoutine);
        element.classList.toggle("doomed", message.lost);
      }
      if (message.lost) return;
      const name = `Message “${run.messageLabel(flight)}” from ${run.endpointName(flight.from)} to ${run.endpointName(flight.to)}`;
      labelGroup.firstElementChild?.prepend(
        svgEl("circle", { r: this.layout.labelSize * 1.2, class: "touch-area" }),
      );
      makeButton(labelGroup, name, () => this.handlers.onMessage(flight, labelGroup));
    });
    this.routeLayer.replaceChildren(...this.messages.map(({ group }) => group));
    this.messageLayer.replaceChildren(...this.messages.map(({ labelGroup }) => labelGroup));
  }

  /** Moves a message away from its link until its label is clear of the `occupied` boxes. Returns the label's box. */
  private moveAside(animated: AnimatedMessage, time: number, occupied: CenteredBox[]): CenteredBox {
    const { route, message, group, labelGroup } = animated;
    const [x, y] = animated.pointAt(animated.progressAt(time));
    const [width, height] = measureLabel(message.text, this.layout.labelSize, message.lost);
    const length = Math.hypot(route.x2 - route.x1, route.y2 - route.y1) || 1;
    const [nx, ny] = [(route.y1 - route.y2) / length, (route.x2 - route.x1) / length];
    const boxAt = (shift: number): CenteredBox => ({ x: x + nx * shift, y: y + ny * shift, width, height });
    const isFree = (box: CenteredBox): boolean =>
      Math.abs(box.x - this.layout.width / 2) <= (this.layout.width - width) / 2 &&
      Math.abs(box.y - this.layout.height / 2) <= (this.layout.height - height) / 2 &&
      occupied.every(
        (other) =>
          Math.abs(box.x - other.x) > (width + other.width) / 2 + GAP ||
          Math.abs(box.y - other.y) > (height + other.height) / 2 + GAP,
      );
    const shift = SHIFTS.find((candidate) => isFree(boxAt(candidate))) ?? 0;
    for (const element of [group, labelGroup])
      element.setAttribute("transform", `translate(${(nx * shift).toFixed(1)},${(ny * shift).toFixed(1)})`);
    return boxAt(shift);
  }

  /** Moves the messages and timers to `time`. */
  seek(run: LiveRun, time: number): void {
    const occupied = this.links.map(({ box }) => box);
    for (const message of this.messages) {
      message.seek(time, undefined, false);
      occupied.push(this.moveAside(message, time, occupied));
    }
    for (const [node, { group, bar }] of this.timers) {
      const remaining = run.electionTimer(node, time);
      group.style.display = remaining === undefined ? "none" : "";
      bar.setAttribute("stroke-dasharray", `${(remaining ?? 0).toFixed(3)} 2`);
    }
  }
}
