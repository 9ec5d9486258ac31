// The interactive part of a course exercise: a timeline, controls and feedback.

import { at, type View } from "../data";
import { WasmError, type WasmClient } from "../wasm-client";
import { renderFaultList } from "../timeline/faults";
import { linkOperations } from "../panel";
import { renderTimeline } from "../timeline/renderer";
import { READ_ONLY, type Timeline } from "../timeline/types";
import { htmlEl, present } from "../dom";
import { formatValue } from "../editor/source";
import { buttonEl } from "../elements";
import {
  describeRecordedOperation,
  gradeAnswer,
  gradeHistory,
  initialAnswer,
  parseMove,
  type Exercise,
  type Grade,
  type MoveExercise,
  type OrderExercise,
  type SettingsField,
} from "./exercise";
import { saveAnswer, loadAnswers } from "./answer-store";

/** Thrown to abandon grading when the user has submitted a newer answer. */
class SupersededError extends Error {}

/**
 * How long a correct answer must remain unchanged to stay saved. If it changes sooner, the slider probably just
 * passed over it, so it is deleted from storage.
 */
const MIN_DWELL_MS = 600;

const labelText = ({ says }: { says: string }): string => says;

/** Returns the end of an exercise's timeline in milliseconds. */
function timelineEnd(exercise: Exclude<Exercise, { kind: "settings" }>): number {
  return Math.ceil(Math.max(...exercise.operations.map(({ call, return: end }) => end ?? call)) * 1.12);
}

/** Returns a view without the annotations that would reveal the verdict. */
function withoutVerdict(view: View): View {
  const labels = view.labels.map((label) => (label.value === '"?"' ? { ...label, value: "?" } : label));
  return {
    ...view,
    labels,
    numbered: [],
    tones: [],
    points: [],
    objects: [],
    anomalies: { operations: [], total: 0, complete: false },
    later: [],
    cycle: [],
    headline: [{ text: "Call and return times of the operations", tone: "" }],
  };
}

export class ExerciseWidget {
  private answer: string;
  private grade: Grade | undefined;
  private timeline: Timeline | undefined;
  private generation = 0;
  /** The time at which the exercise was first solved. Cleared when the answer changes. */
  private solvedAt: number | undefined;
  /** The one-based index of the operation that the slider moves, or 0 for none. */
  private selected: number;

  private readonly badge = htmlEl("span", { class: "state" });
  private readonly figure = htmlEl("div", { class: "timeline" });
  private readonly controls = htmlEl("div", { class: "answer-controls" });
  private readonly feedback = htmlEl("div", { class: "feedback", role: "status" });

  constructor(
    private readonly root: HTMLElement,
    private readonly exercise: Exercise,
    private readonly wasm: WasmClient,
  ) {
    this.answer = loadAnswers().get(exercise.id) ?? initialAnswer(exercise);
    this.selected =
      exercise.kind === "move" ? (parseMove(exercise, this.answer)?.operation ?? exercise.only ?? 0) : 0;
    root.querySelector("h3")?.after(this.badge);
    root.querySelector(".needs")?.remove();
    root.append(this.figure, this.controls, this.feedback);
    root.classList.add("open");
    this.renderControls();
    this.updateControls();
    this.addListeners();
    void this.submit(this.answer);
  }

  /** Grades an answer and displays the result. */
  private async submit(answer: string): Promise<void> {
    const wasTransient =
      answer !== this.answer &&
      this.solvedAt !== undefined &&
      performance.now() - this.solvedAt < MIN_DWELL_MS;
    if (answer !== this.answer) this.solvedAt = undefined;
    if (wasTransient) this.save(undefined);
    this.answer = answer;
    const generation = ++this.generation;
    const tag = `exercise ${this.exercise.id}`;
    const send = async <T>(request: object): Promise<T> => {
      const response =
        generation === this.generation ? await this.wasm.request<T>(tag, request, true) : undefined;
      if (response === undefined || generation !== this.generation) throw new SupersededError();
      return response;
    };
    this.wasm.dropQueued(tag);
    try {
      this.grade = await gradeAnswer(this.exercise, answer, send);
      if (
        this.grade.view === undefined &&
        (this.exercise.kind === "which" || this.exercise.kind === "order")
      ) {
        // This request is only for a view of the operations, so its verdict is ignored.
        const preview = await gradeHistory(this.exercise, this.exercise.operations, send);
        if (preview.view !== undefined) this.grade.view = withoutVerdict(preview.view);
      }
    } catch (error) {
      if (error instanceof SupersededError) return;
      if (!(error instanceof WasmError)) throw error;
      this.grade = { solved: false, message: error.message, explanation: [] };
    }
    if (this.grade.solved) {
      if (!loadAnswers().has(this.exercise.id)) this.solvedAt = performance.now();
      this.save(answer);
    }
    this.renderTimeline();
    this.renderFeedback();
    this.updateControls();
  }

  private save(answer: string | undefined): void {
    saveAnswer(this.exercise.id, answer);
    document.dispatchEvent(new Event("solved"));
  }

  private renderTimeline(): void {
    const { view } = this.grade ?? {};
    if (view === undefined) return;
    const { exercise } = this;
    const [from, to] = exercise.kind === "settings" ? view.window : [0, timelineEnd(exercise) * 1e6];
    const width = Math.floor(this.figure.clientWidth) || 680;
    const suggestedOperation = exercise.kind === "move" && this.selected > 0 ? this.selected - 1 : undefined;
    const viewport = { from, to, cursor: null, showAllMessages: false, operation: null };
    const columns = exercise.kind !== "settings" && { maxClientColumns: 8 };
    this.timeline = renderTimeline(view, viewport, width, { ...READ_ONLY, suggestedOperation, ...columns });
    this.figure.replaceChildren(this.timeline.svg, ...renderFaultList(view, this.timeline, READ_ONLY));
  }

  private renderFeedback(): void {
    const { grade, exercise } = this;
    if (grade === undefined) return;
    const { solved, isSuboptimal = false, message, explanation, view } = grade;
    const untouched = this.answer === initialAnswer(exercise);
    // Unless the goal is a linearizable history, show no ✗ before the user has changed a setting.
    const hideSign = untouched && exercise.kind === "settings" && exercise.goal !== "fits";
    const sign = htmlEl(
      "span",
      { class: solved ? "want" : "got", "aria-hidden": "true" },
      solved ? "✓ " : "✗ ",
    );
    const verdict = solved || untouched ? message : `${isSuboptimal ? "Almost." : "Not yet."} ${message}`;
    const steps = explanation.map((text) =>
      htmlEl("li", {}, ...(view === undefined ? [text] : linkOperations(view, text))),
    );
    const parts = present(
      message !== "" && htmlEl("p", { class: "verdict" }, !hideSign && sign, verdict),
      steps.length > 0 && htmlEl("ol", { class: "explanation" }, ...steps),
      solved && htmlEl("p", {}, exercise.done),
    );
    this.feedback.replaceChildren(...parts);
    const isSaved = loadAnswers().has(exercise.id);
    this.badge.textContent = solved ? "✓ solved" : isSaved ? "✓ solved earlier" : "";
    this.root.classList.toggle("solved", solved);
  }

  /** Updates the controls to reflect the current answer. */
  private updateControls(): void {
    const { exercise, controls } = this;
    if (exercise.kind === "order") this.renderCards(exercise);
    if (exercise.kind !== "move") return;
    for (const button of controls.querySelectorAll<HTMLElement>("[data-hold]"))
      button.setAttribute("aria-pressed", String(button.dataset.hold === String(this.selected)));
    const slider = controls.querySelector<HTMLInputElement>("input");
    const label = controls.querySelector<HTMLElement>(".slider");
    const operation = exercise.operations[this.selected - 1];
    if (slider === null || label === null) return;
    label.hidden = operation === undefined;
    if (operation === undefined) return;
    const { call, end } = this.selectedSpan(exercise);
    const movesReturn = exercise.edge === "return";
    slider.max = String(timelineEnd(exercise) - (exercise.edge === undefined ? end - call : 0));
    slider.value = String(movesReturn ? end : call);
    slider.setAttribute("aria-valuetext", `${slider.value} ms`);
    const text = label.querySelector("span");
    if (text !== null)
      text.textContent = `“${describeRecordedOperation(operation)}” ${movesReturn ? "returns" : "starts"} at ${slider.value} ms`;
  }

  /** Returns the current call and return times of the selected operation. */
  private selectedSpan(exercise: MoveExercise): { call: number; end: number } {
    const move = parseMove(exercise, this.answer);
    const operation = at(exercise.operations, this.selected - 1);
    return move?.operation === this.selected
      ? move
      : { call: operation.call, end: operation.return ?? operation.call };
  }

  /**
   * Moves the selected operation, or one of its ends, to a time in milliseconds. With `skipAhead`, it jumps
   * over other operations of the same client.
   */
  private moveSelected(exercise: MoveExercise, time: number, skipAhead = false): void {
    const operation = at(exercise.operations, this.selected - 1);
    const [call, end] = [operation.call, operation.return ?? operation.call];
    const maxTime = timelineEnd(exercise);
    const clamp = (min: number, max: number): number => Math.max(min, Math.min(max, Math.round(time)));
    const length = end - call;
    const start = this.nearestFreeTime(exercise, clamp(0, maxTime - length), length, skipAhead);
    const next =
      exercise.edge === "return"
        ? { call, end: clamp(call, maxTime) }
        : exercise.edge === "call"
          ? { call: clamp(0, end), end }
          : { call: start, end: start + length };
    const isUnchanged = next.call === call && next.end === end;
    void this.submit(isUnchanged ? "0" : `${this.selected}@${next.call}-${next.end}`);
  }

  /**
   * Returns the nearest start time at which the selected operation overlaps no other operation of its client.
   * With `skipAhead`, prefers times in the direction of movement.
   */
  private nearestFreeTime(exercise: MoveExercise, time: number, length: number, skipAhead: boolean): number {
    const { client } = at(exercise.operations, this.selected - 1);
    const others = exercise.operations.filter(
      (other, index) => other.client === client && index + 1 !== this.selected,
    );
    const isFree = (start: number): boolean =>
      start >= 0 &&
      start + length <= timelineEnd(exercise) &&
      others.every((other) => start + length < other.call || start > (other.return ?? Infinity));
    const edges = others.flatMap((other) => [other.call - length - 1, (other.return ?? Infinity) + 1]);
    const distance = (start: number): number => Math.abs(start - time);
    const candidates = [time, ...edges].filter(isFree).sort((a, b) => distance(a) - distance(b));
    const from = this.selectedSpan(exercise).call;
    return (
      candidates.find((start) => !skipAhead || (start - from) * (time - from) > 0) ?? candidates[0] ?? time
    );
  }

  private select(operation: number): void {
    const { exercise } = this;
    if (exercise.kind !== "move" || (exercise.only !== undefined && exercise.only !== operation)) return;
    this.selected = operation;
    this.renderTimeline();
    this.updateControls();
  }

  private renderControls(): void {
    const { exercise, controls } = this;
    switch (exercise.kind) {
      case "move": {
        const operationButtons = exercise.operations.map((operation, index, all) => {
          const text = describeRecordedOperation(operation);
          const isRepeat = all.some(
            (other, position) => position < index && describeRecordedOperation(other) === text,
          );
          return buttonEl({ class: "chip", "data-hold": index + 1 }, isRepeat ? `${text} again` : text);
        });
        if (exercise.only === undefined)
          controls.append(
            htmlEl("p", { class: "dim" }, "Drag an operation along the timeline, or select it here:"),
            htmlEl("div", { class: "chips" }, ...operationButtons),
          );
        const slider = htmlEl("input", { type: "range", min: 0, step: 1 });
        controls.append(htmlEl("label", { class: "slider" }, htmlEl("span"), slider));
        break;
      }
      case "order":
        controls.append(
          htmlEl("p", { class: "dim" }, "Drag the cards, or use the arrows to reorder them."),
          htmlEl("ol", { class: "cards" }),
        );
        break;
      case "which":
        controls.append(...this.renderChoices("checkbox", exercise.values.map(formatValue), this.answer));
        break;
      case "answer":
        controls.append(...this.renderChoices("radio", exercise.choices.map(labelText), this.answer));
        break;
      case "settings":
        exercise.fields.forEach((field, index) =>
          controls.append(this.renderField(field, index, this.answer.split("_")[index] ?? "")),
        );
    }
  }

  private renderChoices(
    type: "checkbox" | "radio",
    labels: string[],
    answer: string,
    group = 0,
  ): HTMLElement[] {
    const chosen = type === "radio" ? [answer] : answer.split("-");
    return labels.map((label, index) => {
      const input = htmlEl("input", { type, name: `${this.exercise.id}-${group}`, value: index + 1 });
      input.checked = chosen.includes(input.value);
      return htmlEl("label", { class: "choice" }, input, label);
    });
  }

  private renderField(field: SettingsField, index: number, value: string): HTMLElement {
    const group = (...content: HTMLElement[]): HTMLElement =>
      htmlEl("fieldset", { "data-field": index }, ...content);
    const legend = htmlEl("legend", {}, field.says);
    if ("options" in field)
      return group(legend, ...this.renderChoices("radio", field.options.map(labelText), value, index));
    if ("set" in field) return group(legend, ...this.renderChoices("checkbox", field.set, value, index));

    const { from, to, step = 1 } = field;
    const unit = field.unit === undefined ? "" : ` ${field.unit}`;
    const slider = htmlEl("input", { type: "range", min: from, max: to, step, "data-unit": unit });
    slider.value = value;
    const stepNote = step > 1 && htmlEl("small", { class: "dim" }, ` (in steps of ${step})`);
    const text = htmlEl("span", {}, `${field.says} `, htmlEl("b", {}, `${value}${unit}`), stepNote);
    return group(htmlEl("label", { class: "slider" }, text, slider));
  }

  /** Returns the answer that is entered in the controls. */
  private readControls(): string {
    const selectedValues = (container: Element): string =>
      [...container.querySelectorAll<HTMLInputElement>("input")]
        .filter((input) => input.type === "range" || input.checked)
        .map((input) => input.value)
        .join("-");
    if (this.exercise.kind !== "settings") return selectedValues(this.controls) || "0";
    return [...this.controls.querySelectorAll("[data-field]")].map(selectedValues).join("_");
  }

  private addListeners(): void {
    const { controls, exercise, figure } = this;
    controls.addEventListener("click", ({ target }) => {
      const button =
        target instanceof Element ? target.closest<HTMLElement>("[data-hold],[data-card]") : null;
      if (button?.dataset.hold !== undefined) this.select(Number(button.dataset.hold));
      if (button?.dataset.card !== undefined)
        this.moveCard(Number(button.dataset.card), Number(button.dataset.by));
    });
    // A key press moves the slider by one step, which is never enough to pass another operation of the same
    // client. Keyboard input therefore jumps over such operations.
    let usingKeyboard = false;
    for (const type of ["keydown", "pointerdown"] as const)
      controls.addEventListener(type, () => (usingKeyboard = type === "keydown"));
    controls.addEventListener("input", ({ target }) => {
      if (!(target instanceof HTMLInputElement)) return;
      if (exercise.kind === "move") this.moveSelected(exercise, Number(target.value), usingKeyboard);
      else {
        const valueLabel = target.closest(".slider")?.querySelector("b");
        if (valueLabel !== null && valueLabel !== undefined)
          valueLabel.textContent = `${target.value}${target.dataset.unit ?? ""}`;
        void this.submit(this.readControls());
      }
    });
    if (exercise.kind === "move") this.enableOperationDrag(exercise);
    if (exercise.kind === "order") this.enableCardDrag();
    let width = 0;
    new ResizeObserver(() => {
      if (Math.abs(figure.clientWidth - width) > 1) this.renderTimeline();
      width = figure.clientWidth;
    }).observe(figure);
  }

  private enableOperationDrag(exercise: MoveExercise): void {
    const { figure } = this;
    figure.classList.add("movable");
    let dragStart: { position: number; time: number } | undefined;
    // Use page coordinates, because the timeline may shift when the text above it changes.
    const pointerPosition = (event: PointerEvent): number =>
      this.timeline?.vertical === true ? event.pageY : event.pageX;
    figure.addEventListener("pointerdown", (event) => {
      const operation =
        event.target instanceof Element
          ? event.target.closest<SVGElement>("[data-op]")?.dataset.op
          : undefined;
      if (operation === undefined || event.button !== 0) return;
      this.select(Number(operation) + 1);
      if (this.selected !== Number(operation) + 1) return;
      const { call, end } = this.selectedSpan(exercise);
      dragStart = { position: pointerPosition(event), time: exercise.edge === "return" ? end : call };
      figure.setPointerCapture(event.pointerId);
      event.preventDefault();
    });
    figure.addEventListener("pointermove", (event) => {
      const axis = this.timeline?.axis;
      if (dragStart === undefined || axis === undefined) return;
      this.moveSelected(
        exercise,
        axis.time(axis.position(dragStart.time * 1e6) + pointerPosition(event) - dragStart.position) / 1e6,
      );
    });
    for (const type of ["pointerup", "pointercancel"] as const)
      figure.addEventListener(type, () => (dragStart = undefined));
  }

  private renderCards(exercise: OrderExercise): void {
    const list = this.controls.querySelector(".cards");
    if (list === null) return;
    const { validCount = 0, states = [], solved = false } = this.grade ?? {};
    const focused =
      document.activeElement instanceof HTMLElement && list.contains(document.activeElement)
        ? document.activeElement.dataset
        : undefined;
    const cards = this.answer.split("-").map((number, position, order) => {
      const operation = at(exercise.operations, Number(number) - 1);
      const text = describeRecordedOperation(operation);
      const arrow = (sign: string, offset: number, direction: string): HTMLButtonElement => {
        const disabled = order[position + offset] === undefined;
        const name = `${text}: move ${direction}`;
        return buttonEl({ "data-card": number, "data-by": offset, "aria-label": name, disabled }, sign);
      };
      const tone = solved || position < validCount ? "" : position === validCount ? "bad" : "later";
      const value =
        position < states.length && (solved || position < validCount)
          ? `${operation.key ?? "x"} = ${at(states, position)}`
          : " ";
      const tile = [arrow("‹", -1, "earlier"), htmlEl("b", {}, text), arrow("›", 1, "later")];
      return htmlEl(
        "li",
        { class: `${operation.f === "read" ? "read" : "write"} ${tone}`, "data-place": position },
        htmlEl("div", { class: "tile" }, ...tile),
        htmlEl("span", { class: "value" }, value),
      );
    });
    list.replaceChildren(...cards);
    if (focused !== undefined)
      list
        .querySelector<HTMLElement>(`[data-card="${focused.card ?? ""}"][data-by="${focused.by ?? ""}"]`)
        ?.focus();
  }

  /** Moves a card by `offset` positions. */
  private moveCard(card: number, offset: number): void {
    const order = this.answer.split("-").map(Number);
    const position = order.indexOf(card);
    const to = Math.max(0, Math.min(order.length - 1, position + offset));
    if (position < 0 || to === position) return;
    order.splice(to, 0, ...order.splice(position, 1));
    void this.submit(order.join("-"));
  }

  /** Lets the user reorder the cards by dragging. */
  private enableCardDrag(): void {
    const { controls } = this;
    let card: number | undefined;
    const positionAtPointer = ({ clientX, clientY }: PointerEvent): number | undefined => {
      const position = [...controls.querySelectorAll<HTMLElement>(".cards li")].findIndex((item) => {
        const box = item.getBoundingClientRect();
        return clientX >= box.left && clientX <= box.right && clientY >= box.top && clientY <= box.bottom;
      });
      return position < 0 ? undefined : position;
    };
    controls.addEventListener("pointerdown", (event) => {
      if (event.button !== 0 || !(event.target instanceof Element) || event.target.closest("b") === null)
        return;
      const position = positionAtPointer(event);
      if (position === undefined) return;
      card = Number(this.answer.split("-")[position]);
      controls.setPointerCapture(event.pointerId);
      event.preventDefault();
    });
    controls.addEventListener("pointermove", (event) => {
      const position = card === undefined ? undefined : positionAtPointer(event);
      if (card !== undefined && position !== undefined)
        this.moveCard(card, position - this.answer.split("-").map(Number).indexOf(card));
    });
    for (const type of ["pointerup", "pointercancel"] as const)
      controls.addEventListener(type, () => (card = undefined));
  }
}
