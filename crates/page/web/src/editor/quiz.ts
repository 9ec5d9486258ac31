// Interactive exercises in a report: linearizing a history by hand, and predicting the effect of an edit.

import { at, labelOf, type Label, type View } from "../data";
import { opLabel } from "../describe";
import type { EditSession } from "./session";
import { MIN_LABELLED_WIDTH } from "../timeline/constants";
import { isInAxisBreak } from "../timeline/canvas";
import type { Timeline } from "../timeline/types";
import { centredText, htmlEl, svgEl } from "../dom";
import { orient } from "../timeline/lanes";
import { actionButton } from "../elements";
import { formatTime, type Axis } from "../time";

/**
 * The response to an `order` request: the length of the valid prefix, the object's state after it, and a
 * description of the first invalid operation (`said`).
 */
interface OrderResult {
  placed: number;
  state: string;
  said: string;
}

/** Lets the user drag a linearization point within each operation of the counterexample. */
export class LinearizationPuzzle {
  readonly points = new Map<number, number>();
  private feedback = "";
  private invalidOperation: number | undefined;

  constructor(
    private readonly session: EditSession,
    private readonly redraw: () => void,
  ) {
    const { view } = session;
    for (const operation of view.numbered) {
      const [call, end] = this.bounds(view, operation);
      this.points.set(operation, (call + end) / 2);
    }
    void this.checkOrder();
  }

  private bounds(view: View, operation: number): [number, number] {
    return [at(view.operations.call, operation), view.operations.end[operation] ?? view.end];
  }

  /** The operations, sorted by linearization point. */
  private get order(): number[] {
    return [...this.points].sort((a, b) => a[1] - b[1]).map(([operation]) => operation);
  }

  private async checkOrder(): Promise<void> {
    const { view } = this.session;
    const { order } = this;
    this.session.wasm.dropQueued("order");
    const request = { ...this.session.describeRun(), do: "order", order };
    const result = await this.session.wasm.request<OrderResult>("order", request, true);
    if (result === undefined) return;
    this.invalidOperation = order[result.placed];
    const key =
      this.invalidOperation === undefined
        ? ""
        : (view.keys[at(view.operations.key, this.invalidOperation)] ?? "");
    this.feedback =
      this.invalidOperation === undefined
        ? "This order is a valid linearization."
        : `At this point, ${key === "" ? "the object" : key} is ${result.state}, which contradicts “${result.said}”.`;
    this.redraw();
  }

  move(operation: number, time: number): void {
    const [call, end] = this.bounds(this.session.view, operation);
    this.points.set(operation, Math.min(Math.max(time, call), end));
    void this.checkOrder();
  }

  /** Draws the linearization points, numbered by their position in the order. */
  draw({ axis, vertical, lanes, svg }: Timeline): void {
    const { view } = this.session;
    const layer = svgEl("g", { class: "order" });
    this.order.forEach((operation, position) => {
      const lane = lanes.clients.get(at(view.operations.client, operation));
      if (lane === undefined) return;
      const [call, end] = this.bounds(view, operation);
      const time = this.points.get(operation) ?? call;
      // Short operations are drawn wider than their duration.
      const [from, to] = [
        axis.position(call),
        Math.max(axis.position(end), axis.position(call) + MIN_LABELLED_WIDTH),
      ];
      const along = from + ((time - call) / Math.max(end - call, 1)) * (to - from);
      const across = lane.start + lane.size + 12;
      const [x, y] = orient(vertical, along, across);
      const className = operation === this.invalidOperation ? "point wrong" : "point";
      const label = `Linearization point of ${opLabel(view.numbered.indexOf(operation))}: position ${position + 1} in the order`;
      layer.append(
        svgEl(
          "g",
          {
            class: className,
            "data-point": operation,
            tabindex: 0,
            role: "slider",
            "aria-label": label,
            "aria-valuenow": Math.round(time),
            "aria-valuetext": `position ${position + 1}`,
          },
          svgEl("circle", { cx: x, cy: y, r: 10 }),
          centredText(x, y + 4, "m num xs", `#${position + 1}`),
        ),
      );
    });
    svg.append(layer);
  }

  renderPanel(): HTMLElement {
    const prefix = this.invalidOperation === undefined && this.feedback !== "" ? "✓ " : "";
    return htmlEl(
      "section",
      { class: "learn" },
      htmlEl("h2", {}, "Try to linearize it"),
      htmlEl(
        "p",
        {},
        "Each operation must take effect at a single instant between its call and its return. Drag the points to look for an order in which every result is valid.",
      ),
      htmlEl(
        "p",
        { class: this.invalidOperation === undefined ? "want" : "got", role: "status" },
        `${prefix}${this.feedback}`,
      ),
      actionButton("Done", "order"),
    );
  }
}

interface Question {
  text: string;
  edits: Record<string, null>;
}

/**
 * Asks the user to predict the verdict without one operation, then simulates that run. The counterexample is
 * hidden until then because it would reveal the answer.
 */
export class PredictionQuiz {
  private feedback = "";
  private isSkipped = false;
  private readonly question: Question | undefined;

  constructor(
    private readonly session: EditSession,
    private readonly redraw: () => void,
    axis: Axis,
  ) {
    this.question = this.chooseQuestion(axis);
  }

  /**
   * Chooses a visible operation to ask about. It prefers a read that seems relevant because it returned the
   * expected value, but is not part of the counterexample.
   */
  private chooseQuestion(axis: Axis): Question | undefined {
    const { view } = this.session;
    if (view.verdict !== "not-linearizable") return undefined;
    const { operations, numbered, tones } = view;
    const expected = numbered[tones.indexOf("want")];
    const value = expected === undefined ? undefined : labelOf(view, expected).value;
    const label = (index: number): Label => labelOf(view, index);
    const score = (index: number): number =>
      (label(index).read ? 2 : 0) +
      (label(index).value === value ? 1 : 0) -
      (numbered.includes(index) ? 1.5 : 0);
    const candidates = operations.call
      .map((_, index) => index)
      .filter(
        (index) =>
          operations.outcome[index] === "o" &&
          index !== numbered.at(-1) &&
          !isInAxisBreak(view, axis, index) &&
          axis.overlaps(at(operations.call, index), operations.end[index] ?? Infinity),
      );
    const best = candidates.sort((a, b) => score(b) - score(a))[0];
    if (best === undefined) return undefined;
    const handle = this.session.source.operationHandle(view, best, this.session.edits, "whole");
    if (handle === undefined) return undefined;
    const client = at(view.clients, at(operations.client, best));
    const description = `${label(best).verb} ${label(best).value}`.trimEnd();
    // Add the time if another operation of the same client has the same label.
    const lookalikes = operations.call.filter(
      (_, index) =>
        operations.client[index] === operations.client[best] &&
        operations.label[index] === operations.label[best],
    );
    const when = lookalikes.length > 1 ? ` at ${formatTime(view, at(operations.call, best))}` : "";
    return {
      text: `Suppose ${client}’s “${description}”${when} had never happened. Would the history be linearizable?`,
      edits: this.session.source.removalEdits(handle) as Record<string, null>,
    };
  }

  /** Whether the question is awaiting an answer. */
  get isOpen(): boolean {
    return this.question !== undefined && this.feedback === "" && !this.isSkipped;
  }

  /** Reveals the counterexample without a prediction. */
  skip(): void {
    this.isSkipped = true;
    this.redraw();
  }

  async submit(guess: boolean): Promise<void> {
    if (this.question === undefined) return;
    const summary = await this.session.summarize(this.question.edits, "guess");
    if (summary === undefined) this.feedback = "That run could not be simulated.";
    else if (summary.verdict === "undecided")
      this.feedback = "The checker could not decide whether that history is linearizable.";
    else if (summary.verdict === "nothing-observed")
      this.feedback = "No operation would succeed, so there would be nothing to check.";
    else {
      const isLinearizable = summary.verdict === "linearizable";
      const outcome = isLinearizable
        ? "the history would be linearizable."
        : `there would still be a violation (${summary.said}).`;
      this.feedback = `${isLinearizable === guess ? "Correct:" : "Not quite:"} ${outcome}`;
    }
    this.redraw();
  }

  /** Shows the run that the question is about. */
  showRun(): void {
    if (this.question !== undefined) this.session.commit(this.question.edits);
  }

  renderPanel(): HTMLElement | undefined {
    if (this.question === undefined || this.isSkipped) return undefined;
    const answers = [
      actionButton("Yes", "yes"),
      actionButton("No", "no"),
      actionButton("Show the counterexample", "skip"),
    ];
    const controls =
      this.feedback === ""
        ? [htmlEl("p", { class: "buttons" }, ...answers)]
        : [htmlEl("p", { role: "status" }, this.feedback), actionButton("Show that run", "show")];
    return htmlEl(
      "section",
      { class: "learn" },
      htmlEl("h2", {}, "Make a prediction"),
      htmlEl("p", {}, this.question.text),
      ...controls,
    );
  }
}
