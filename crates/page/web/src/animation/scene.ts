// One step of the animation. It can be shown at any time within the step, and the result does not depend on
// what was shown before.

import { at, type Fault } from "../data";
import { svgEl } from "../dom";
import { drawClientCard, drawNodeCard, drawSkew, type Highlights } from "./cards";
import {
  animateMessages,
  placeMessageLabels,
  type LabelPlace,
  drawBarrier,
  layOutBarriers,
  type AnimatedMessage,
  type Barrier,
} from "./messages";
import { drawLegend, orderEntries, stepEntries, type Entry } from "./legend";
import { drawSignals } from "./signals";
import { drawCandidateOrders, drawExplanation, ordersViewBox, type OrderElement } from "./orders";
import { drawPath, type Group } from "./shapes";
import { type Layout } from "./layout";
import { cutsLink, isLeader, type Message, type Run } from "./run";

/** Returns the hatch patterns for barriers. A document needs only one copy. */
export function hatchPatterns(): SVGDefsElement {
  const hatch = (id: string, size: number, thickness: number): SVGPatternElement =>
    svgEl(
      "pattern",
      { id, width: size, height: size, patternUnits: "userSpaceOnUse", patternTransform: "rotate(45)" },
      svgEl("path", { d: `M0 0V${size}`, "stroke-width": thickness, class: "hatching" }),
    );
  return svgEl("defs", {}, hatch("bars", 8, 6), hatch("thin", 5, 3.4));
}

/** If there are more links than this, only the links that are down are drawn. */
const MAX_LINKS = 15;

const ease = (progress: number): number =>
  progress < 0.5 ? 2 * progress * progress : 1 - (2 - 2 * progress) ** 2 / 2;

/** Returns the highlight of a message that carries an anomalous result, or a write that some node is missing. */
function messageTone(run: Run, stepIndex: number, { index, to, ended, text }: Message): string {
  const operation = run.operations.findLast(({ client, end }) => client === to && end <= ended);
  if (operation !== undefined && at(run.steps, stepIndex).kind === "wrong-answer")
    return run.showsAnomaly(stepIndex) && operation.tone === "got" ? "got" : "";

  const value = at(run.view.messages.value, index);
  if (value < 0 || text === "rejected") return "";
  const suffix = ` ${(run.view.texts[value] ?? "").split("=").at(-1) ?? ""}`;
  return [...run.missingWrites(stepIndex)].some((write) => write.endsWith(suffix)) ? "want" : "";
}

export class Scene {
  readonly svg: SVGSVGElement;
  readonly legend: Entry[];
  private readonly clusterLayer = svgEl("g");
  private readonly nodeCards: Group;
  private readonly clientCards: Group;
  private readonly messages: AnimatedMessage[];
  private readonly labelPositions: Map<number, LabelPlace>;
  private readonly barriers: { fault: Fault; segments: Barrier[]; group: Group; startsInStep: boolean }[] =
    [];
  private readonly orderElements: OrderElement[];
  private readonly cacheKeys: Map<string, string>;
  private readonly showsOrders: boolean;

  constructor(
    private readonly run: Run,
    private readonly layout: Layout,
    private readonly stepIndex: number,
    /** The previous scene, whose unchanged node and client cards are reused. */
    previous?: Scene,
  ) {
    const reusable = previous?.run === run && previous.layout === layout ? previous : undefined;
    this.nodeCards = reusable?.nodeCards ?? svgEl("g");
    this.clientCards = reusable?.clientCards ?? svgEl("g");
    this.cacheKeys = reusable?.cacheKeys ?? new Map<string, string>();
    const step = at(run.steps, stepIndex);
    // Hide the orders if some client received no response: a valid order would distract from that failure.
    this.showsOrders = step.kind === "orders" && (run.view.unanswered ?? []).length === 0;
    const { width, height, nodes, narrow } = layout;
    const showsAnomaly = run.showsAnomaly(stepIndex);
    const messages = this.showsOrders ? [] : run.stepMessages(stepIndex);
    this.messages = animateMessages(messages, run, layout, (message) => messageTone(run, stepIndex, message));
    const activeFaults = this.showsOrders ? [] : run.linkFaultsAt(step.to);
    for (const fault of activeFaults)
      this.barriers.push({
        fault,
        segments: layOutBarriers(fault, run, layout),
        group: svgEl("g"),
        startsInStep: fault.from > step.from && fault.from <= step.to,
      });
    const skews = [...nodes].flatMap(([node, box]) => {
      const text = run.view.script?.skews[run.scriptStepAt(step.to)]?.[node] ?? "";
      return text === "" ? [] : [{ text, box }];
    });
    // Labels keep clear of a skewed clock as they do of a barrier.
    const clocks = skews.map(({ box }) => ({
      x: box.x,
      y: box.y - box.height / 2 - 10,
      dx: 1,
      dy: 0,
      halfLength: box.width / 2,
    }));
    this.labelPositions = placeMessageLabels(
      this.messages,
      [...this.barriers.flatMap(({ segments }) => segments), ...clocks],
      layout,
      step.to,
      run.isScript,
    );
    const linkLines = run.nodes.flatMap((node, index) =>
      run.nodes.slice(index + 1).flatMap((other) => {
        const [a, b] = [nodes.get(node), nodes.get(other)];
        if (a === undefined || b === undefined) return [];
        // During a partial partition, the links that still work matter as much as those that do not.
        const isCut = activeFaults.some(
          (fault) => cutsLink(fault, node, other) || cutsLink(fault, other, node),
        );
        const status = isCut ? "cut" : activeFaults.length > 0 ? "intact" : "";
        return [drawPath(`M${a.x} ${a.y}L${b.x} ${b.y}`, `link ${status}`)];
      }),
    );
    const involvesClient = ({ message: { from, to } }: AnimatedMessage): boolean => from >= 0 || to >= 0;
    const groups = (items: AnimatedMessage[]): Group[] => items.map(({ group }) => group);
    this.clusterLayer.append(
      ...(narrow && !run.isLive && !run.isScript
        ? []
        : linkLines.filter((line) => linkLines.length <= MAX_LINKS || line.classList.contains("cut"))),
      ...groups(this.messages.filter((message) => !involvesClient(message))),
      ...this.barriers.map(({ group }) => group),
      ...groups(this.messages.filter(involvesClient)),
      ...this.messages.map(({ labelGroup }) => labelGroup),
      this.nodeCards,
      ...skews.map(({ text, box }) => drawSkew(text, box, layout.labelSize * 0.85)),
    );
    this.orderElements = this.showsOrders ? drawCandidateOrders(run, narrow) : [];
    // A script's verdict has the history below it, and needs the room of the cards for that and for the cause.
    const isCropped = run.isScript && this.orderElements.length > 0;
    if (this.showsOrders && this.orderElements.length === 0 && showsAnomaly)
      this.orderElements.push({ element: drawExplanation(run, narrow), step: 0 });
    this.legend = this.showsOrders ? orderEntries(run) : stepEntries(run, stepIndex, messages);
    this.svg = svgEl(
      "svg",
      {
        viewBox: isCropped ? ordersViewBox(run, narrow) : `0 0 ${width} ${height}`,
        class: "scene",
        role: "img",
        "aria-label": step.say.map((span) => span.text).join(""),
      },
      ...(isCropped ? [] : [this.clusterLayer, this.clientCards]),
      drawSignals(run, layout, stepIndex),
      ...this.orderElements.map(({ element }) => element),
      drawLegend(narrow || run.isLive || run.isScript ? [] : this.legend, layout),
    );
  }

  /** Shows the scene at `time`. `progress` runs from 0 at the start of the step to 1 at its end. */
  seek(time: number, progress: number): void {
    const { run, layout, stepIndex } = this;
    const step = at(run.steps, stepIndex);
    const ended = progress >= 1;
    if (this.showsOrders) {
      const stepCount = Math.max(...this.orderElements.map(({ step }) => step), 0) + 1;
      for (const { element, step } of this.orderElements)
        element.style.opacity = String(
          Math.min(Math.max((progress - 0.25) * (stepCount + 1) * 1.4 - step, 0), 1),
        );
    }
    const opacity = this.showsOrders ? Math.max(1 - progress * 3, 0) : 1;
    this.clusterLayer.style.opacity = String(opacity);
    this.clusterLayer.style.display = opacity === 0 ? "none" : "";
    for (const message of this.messages)
      message.seek(time, this.labelPositions.get(message.message.index), ended);
    for (const { fault, segments, group, startsInStep } of this.barriers) {
      const extent = startsInStep ? (step.kind === "fault" ? ease(progress) : Number(time >= fault.from)) : 1;
      group.replaceChildren(...segments.map((segment) => drawBarrier(segment, extent, layout.narrow)));
    }
    const showsAnomaly = run.showsAnomaly(stepIndex);
    const highlights: Highlights = {
      missing: run.missingWrites(ended ? stepIndex : stepIndex - 1),
      anomalousNodes: showsAnomaly ? run.anomalousNodes() : new Set(),
      election:
        step.votes.length > 0 ? { ...step, votes: ended ? step.votes : this.votesAt(time) } : undefined,
    };
    if (opacity > 0) {
      const missing = [...highlights.missing].join();
      for (const index of run.nodes) {
        const box = layout.nodes.get(index);
        const state = run.stateAt(index, time);
        // At the end of a `leader` step, show the votes only if the node is the leader.
        const shownElection =
          isLeader(state) || step.kind !== "leader" || !ended ? highlights.election : undefined;
        const election = shownElection?.nodes[0] === index ? shownElection : undefined;
        const annotations = run.annotations(index, time);
        const key = `${state[0]} ${annotations.join()} ${missing} ${highlights.anomalousNodes.has(index)} ${election?.votes.join() ?? ""}`;
        if (box !== undefined)
          this.updateCard(this.nodeCards, `server ${index}`, key, () =>
            drawNodeCard(index, state, annotations, box, run, { ...highlights, election }, layout.narrow),
          );
      }
    }
    for (const [index, box] of layout.clients) {
      const operations = run.operations.filter((operation) => operation.client === index);
      const key = `${operations.filter(({ call }) => call <= time).length} ${operations.filter(({ end }) => end <= time).length} ${showsAnomaly}`;
      this.updateCard(this.clientCards, `client ${index}`, key, () =>
        drawClientCard(index, time, box, run, showsAnomaly, layout.narrow),
      );
    }
  }

  /** Returns the voters whose votes have arrived by `time`. */
  private votesAt(time: number): number[] {
    const { messages, votes, nodes } = at(this.run.steps, this.stepIndex);
    const { view } = this.run;
    const delivered = messages.filter(
      (index) =>
        at(view.messages.to, index) === -1 - at(nodes, 0) &&
        (view.messages.arrived[index] ?? Infinity) <= time,
    );
    const senders = new Set(delivered.map((index) => -1 - at(view.messages.from, index)));
    return votes.filter((voter) => voter === nodes[0] || senders.has(voter));
  }

  /** Renders a card, unless its cache key is unchanged. */
  private updateCard(parent: Group, name: string, key: string, render: () => Group): void {
    if (this.cacheKeys.get(name) === key) return;
    this.cacheKeys.set(name, key);
    const card = render();
    card.dataset.part = name;
    const previous = [...parent.children].find(
      (child) => child instanceof SVGElement && child.dataset.part === name,
    );
    if (previous === undefined) parent.append(card);
    else previous.replaceWith(card);
  }
}
