// Exercise definitions and grading. Answers are graded by the checker, not compared with a stored solution.
// Property names are those of `docs/course/exercises/exercises.json`.
//
// An answer is a short string that fits in a URL: `3@33-37` (operation 3, from 33 to 37 ms), `2-3-4-1-5` (an
// order) or `62` (a setting). Operations and choices are numbered from 1. The answer to a challenge is an
// encoded attempt.

import { at, plainText, type View } from "../data";
import {
  asList,
  formatValue,
  getPath,
  isObject,
  ScenarioSource,
  type Edits,
  type Json,
} from "../editor/source";
import { decodeAttempt, Simulator } from "../playground/attempt";
import { milestoneTimes, type Challenge } from "../playground/challenge";
import { LiveRun } from "../playground/live-run";
import { HEALTHY_START } from "../playground/presets";

/** An operation in the history file format, but with times in milliseconds. */
export interface RecordedOperation {
  client: string;
  key?: string;
  f: string;
  arg?: Json;
  ret?: Json;
  outcome?: "ok" | "fail" | "unknown";
  call: number;
  return: number | null;
}

interface BaseExercise {
  id: string;
  /** The question. */
  ask: string;
  /** Background information, shown below the question. */
  note?: string;
  /** The text that is shown once the exercise is solved. */
  done: string;
}

interface HistoryExercise extends BaseExercise {
  model?: string;
  initial?: Json;
  operations: RecordedOperation[];
}

/** An exercise in which the user moves one operation, or one of its ends. */
export interface MoveExercise extends HistoryExercise {
  kind: "move";
  /** If set, the only operation that can be moved. */
  only?: number;
  /** If set, only this end of the operation can be moved. */
  edge?: "call" | "return";
  /** Whether the move must be as small as possible. */
  least?: boolean;
}

/** An exercise in which the user orders the operations. */
export interface OrderExercise extends HistoryExercise {
  kind: "order";
  /** If false, the order must respect only each client's own order, not real time. */
  clock?: boolean;
}

/** An exercise in which the user selects every value that operation `of` could have returned. */
export interface ValuesExercise extends HistoryExercise {
  kind: "which";
  of: number;
  values: Json[];
}

/** An exercise in which the user chooses a correction to one operation of the history. */
export interface CorrectionExercise extends HistoryExercise {
  kind: "answer";
  /** Each choice has the label `says`, and overwrites the fields in `sets` on operation number `of`. */
  choices: { of: number; says: string; sets: Partial<RecordedOperation> }[];
}

/**
 * An adjustable setting: a number, a choice between several sets of edits, or a subset of names. `says` is its
 * label.
 */
export type SettingsField = { says: string } & (
  | { path: string; unit?: string; from: number; to: number; step?: number; start: number }
  | { options: { says: string; edits: Edits }[] }
  | { path: string; set: string[]; start: string[] }
);

/** An exercise in which the user adjusts a scenario's settings to reach a goal. */
export interface SettingsExercise extends BaseExercise {
  kind: "settings";
  /** The contents of the scenario file. */
  scenario: string;
  variant?: string;
  edits?: Edits;
  fields: SettingsField[];
  /**
   * The required result: a linearizable history (`fits`), a violation (`breaks`) or no successful operations
   * (`silent`).
   */
  goal: "fits" | "breaks" | "silent";
  /** If set, only the smallest or largest setting that reaches the goal is correct. */
  best?: "least" | "most";
  /** Whether the answer must differ from the initial settings, which already reach the goal. */
  changed?: boolean;
}

export type Exercise = MoveExercise | OrderExercise | ValuesExercise | CorrectionExercise | SettingsExercise;

/** The result of grading an answer. */
export interface Grade {
  solved: boolean;
  /** The feedback for the user. */
  message: string;
  /** Whether the answer reaches the goal but a better one exists. */
  isSuboptimal?: boolean;
  /** The sentences that explain the result. */
  explanation: string[];
  /** The run or history to show on the timeline. */
  view?: View;
  /** For an order, the length of its valid prefix. */
  validCount?: number;
  /** The object's state after each operation of that prefix. */
  states?: string[];
}

/** Sends a request to the WebAssembly module. Rejects if the request is superseded. */
export type SendRequest = <T>(request: object) => Promise<T>;

const LINEARIZABLE_MESSAGE = "The history is linearizable.";

/** Returns the answer that represents an exercise's initial state. */
export function initialAnswer(exercise: Exercise): string {
  switch (exercise.kind) {
    case "order":
      return exercise.operations.map((_, index) => index + 1).join("-");
    case "move":
    case "which":
    case "answer":
      return "0";
    case "settings":
      return exercise.fields
        .map((field) =>
          "options" in field
            ? "1"
            : "set" in field
              ? field.start.map((name) => field.set.indexOf(name) + 1).join("-")
              : String(field.start),
        )
        .join("_");
  }
}

/** Validates and grades an answer. Validation is needed because the answer may come from a link. */
export async function gradeAnswer(
  exercise: Exercise | Challenge,
  answer: string,
  send: SendRequest,
): Promise<Grade> {
  switch (exercise.kind) {
    case "move":
      return gradeMove(exercise, answer, send);
    case "order":
      return gradeOrder(exercise, answer, send);
    case "which":
      return gradeValues(exercise, answer, send);
    case "answer":
      return gradeCorrection(exercise, answer, send);
    case "settings":
      return gradeSettings(exercise, answer, send);
    case "challenge":
      return gradeChallenge(exercise, answer, send);
  }
}

const incorrect = (message: string): Grade => ({ solved: false, message, explanation: [] });
const INVALID_ANSWER = incorrect("This is not a valid answer to this exercise.");

/** Parses a list such as `2-3-4`. Returns `undefined` unless every number is between 1 and `length`. */
function parsePositions(text: string, length: number): number[] | undefined {
  const numbers = text.split("-").map(Number);
  return numbers.every((number) => Number.isInteger(number) && number >= 1 && number <= length)
    ? numbers
    : undefined;
}

/** Serializes a history as JSON Lines. The first line declares that times are in nanoseconds. */
function toJsonLines(operations: RecordedOperation[]): string {
  const nanoseconds = (time: number | null): number | null => (time === null ? null : Math.round(time * 1e6));
  return operations
    .map((operation, index) =>
      JSON.stringify({
        key: "x",
        ...operation,
        call: nanoseconds(operation.call),
        return: nanoseconds(operation.return),
        ...(index === 0 ? { time_unit: "ns" } : {}),
      }),
    )
    .join("\n");
}

function historyRequest(exercise: HistoryExercise, operations: RecordedOperation[]): object {
  return {
    history: toJsonLines(operations),
    model: exercise.model ?? "register",
    initial: exercise.initial ?? null,
    origin: "0",
  };
}

export async function gradeHistory(
  exercise: HistoryExercise,
  operations: RecordedOperation[],
  send: SendRequest,
): Promise<Grade> {
  const { view } = await send<{ view: View }>({ do: "judge", ...historyRequest(exercise, operations) });
  return gradeFromView(view, view.verdict === "linearizable");
}

/** Builds a grade from a view's headline and explanation. */
function gradeFromView(view: View, solved: boolean): Grade {
  const headline = plainText(view.headline);
  return {
    solved,
    message: view.verdict === "linearizable" ? LINEARIZABLE_MESSAGE : `${headline}.`,
    explanation: view.verdict === "linearizable" ? [] : view.proof,
    view,
  };
}

/** A parsed answer such as `3@33-37`. */
export interface Move {
  operation: number;
  call: number;
  end: number;
}

export function parseMove(exercise: MoveExercise, answer: string): Move | undefined {
  const numbers = /^(\d+)@(\d{1,4})-(\d{1,4})$/.exec(answer)?.slice(1).map(Number);
  if (numbers === undefined) return undefined;
  const [operation, call, end] = [at(numbers, 0), at(numbers, 1), at(numbers, 2)];
  return operation >= 1 && operation <= exercise.operations.length && call <= end
    ? { operation, call, end }
    : undefined;
}

export function applyMove(exercise: MoveExercise, move: Move | undefined): RecordedOperation[] {
  return exercise.operations.map((operation, index) =>
    index + 1 === move?.operation ? { ...operation, call: move.call, return: move.end } : operation,
  );
}

/** Returns whether the exercise permits a move. */
function isMoveAllowed(exercise: MoveExercise, move: Move): boolean {
  const original = at(exercise.operations, move.operation - 1);
  if (exercise.only !== undefined && exercise.only !== move.operation) return false;
  if (exercise.edge === "call") return move.end === original.return;
  if (exercise.edge === "return") return move.call === original.call;
  return original.return !== null && move.end - move.call === original.return - original.call;
}

async function gradeMove(exercise: MoveExercise, answer: string, send: SendRequest): Promise<Grade> {
  const move = answer === "0" ? undefined : parseMove(exercise, answer);
  if (answer !== "0" && (move === undefined || !isMoveAllowed(exercise, move))) return INVALID_ANSWER;
  const operations = applyMove(exercise, move);
  const overlapping = operations.find((operation) =>
    operations.some(
      (other) =>
        other !== operation &&
        other.client === operation.client &&
        other.call <= operation.call &&
        (other.return ?? Infinity) >= operation.call,
    ),
  );
  if (overlapping !== undefined)
    return incorrect(`${overlapping.client} can run only one operation at a time.`);
  const grade = await gradeHistory(exercise, operations, send);
  if (!grade.solved || move === undefined || exercise.least !== true) return grade;
  // The move is minimal only if a move that is 1 ms smaller fails.
  const original = at(exercise.operations, move.operation - 1);
  const stepBack = (time: number, originalTime: number | null): number =>
    time - Math.sign(time - (originalTime ?? time));
  const smallerMove = {
    ...move,
    call: stepBack(move.call, original.call),
    end: stepBack(move.end, original.return),
  };
  const smallerGrade = await gradeHistory(exercise, applyMove(exercise, smallerMove), send);
  return smallerGrade.solved
    ? { ...grade, solved: false, message: "That works, but a smaller change is enough.", isSuboptimal: true }
    : grade;
}

const VERBS: Record<string, string> = {
  write: "writes",
  read: "reads",
  acquire: "acquires",
  release: "releases",
};

/** Returns a description such as `A writes 1`. */
export function describeRecordedOperation({ client, f, arg, ret }: RecordedOperation): string {
  const value = arg ?? ret;
  return `${client} ${VERBS[f] ?? f}${value === undefined ? "" : ` ${formatValue(value)}`}`;
}

async function gradeOrder(exercise: OrderExercise, answer: string, send: SendRequest): Promise<Grade> {
  const { operations } = exercise;
  const order = parsePositions(answer, operations.length);
  if (order?.length !== operations.length || new Set(order).size !== order.length) return INVALID_ANSWER;
  const ordered = order.map((number) => at(operations, number - 1));
  // An operation is too early if one that follows it in the order returned before it was called.
  const missedPredecessor = (operation: RecordedOperation, position: number): RecordedOperation | undefined =>
    ordered
      .slice(position + 1)
      .find(
        (other) =>
          other.return !== null &&
          other.return < operation.call &&
          (exercise.clock !== false || other.client === operation.client),
      );
  const earlyIndex = ordered.findIndex(
    (operation, position) => missedPredecessor(operation, position) !== undefined,
  );
  const states: string[] = [];
  let [validCount, message] = [0, ""];
  for (let count = 1; count <= ordered.length && message === ""; count++) {
    const result = await send<{ placed: number; state: string; said: string }>({
      do: "order",
      ...historyRequest(exercise, operations),
      order: order.slice(0, count).map((number) => number - 1),
    });
    [validCount, message] = [result.placed, result.said];
    if (message === "" || states.length === 0) states.push(result.state);
  }
  const earlyOperation = ordered[earlyIndex];
  const predecessor =
    earlyOperation === undefined ? undefined : missedPredecessor(earlyOperation, earlyIndex);
  if (earlyOperation !== undefined && predecessor !== undefined && earlyIndex <= validCount) {
    const returnTime = predecessor.return ?? 0;
    return {
      solved: false,
      message: `“${describeRecordedOperation(earlyOperation)}” is too early in the order.`,
      explanation: [
        `“${describeRecordedOperation(predecessor)}” returned at ${returnTime} ms, ${earlyOperation.call - returnTime} ms before “${describeRecordedOperation(earlyOperation)}” was called, so it must come first.`,
      ],
      validCount: earlyIndex,
      states: states.slice(0, earlyIndex),
    };
  }
  if (message !== "") {
    const operation = at(ordered, validCount);
    const state = validCount === 0 ? JSON.stringify(exercise.initial ?? null) : at(states, validCount - 1);
    return {
      solved: false,
      message: `${operation.client}’s operation cannot go here.`,
      explanation: [
        `${describeRecordedOperation(operation)}, but ${operation.key ?? "x"} is ${state} at this point.`,
      ],
      validCount,
      states: states.slice(0, validCount),
    };
  }
  return {
    solved: true,
    message: "Every result is valid in this order.",
    explanation: [],
    validCount: ordered.length,
    states,
  };
}

async function gradeValues(exercise: ValuesExercise, answer: string, send: SendRequest): Promise<Grade> {
  const { operations, of: target, values } = exercise;
  const chosen = answer === "0" ? [] : parsePositions(answer, values.length);
  if (chosen === undefined) return INVALID_ANSWER;
  let missing = 0;
  for (const [index, value] of values.entries()) {
    const operationsWithValue = operations.map((operation, position) =>
      position + 1 === target ? { ...operation, ret: value } : operation,
    );
    const grade = await gradeHistory(exercise, operationsWithValue, send);
    const isChosen = chosen.includes(index + 1);
    if (isChosen && !grade.solved) return grade;
    if (!isChosen && grade.solved) missing++;
  }
  if (chosen.length === 0) return incorrect("");
  if (missing > 0)
    return incorrect(
      `Correct so far, but ${missing === 1 ? "one more value is" : `${missing} more values are`} possible.`,
    );
  return { solved: true, message: "These are all the possible values.", explanation: [] };
}

async function gradeCorrection(
  exercise: CorrectionExercise,
  answer: string,
  send: SendRequest,
): Promise<Grade> {
  if (answer === "0") return { ...(await gradeHistory(exercise, exercise.operations, send)), solved: false };
  const [position] = parsePositions(answer, exercise.choices.length) ?? [];
  if (position === undefined || answer !== String(position)) return INVALID_ANSWER;
  const choice = at(exercise.choices, position - 1);
  return gradeHistory(
    exercise,
    exercise.operations.map((operation, index) =>
      index + 1 === choice.of ? { ...operation, ...choice.sets } : operation,
    ),
    send,
  );
}

/** Returns the edits for a field's value, or `undefined` if the value is invalid. */
function fieldEdits(field: SettingsField, value: string): Edits | undefined {
  if ("options" in field) return field.options[Number(value) - 1]?.edits;
  if ("set" in field) {
    const names = parsePositions(value, field.set.length)?.map((position) => at(field.set, position - 1));
    return names === undefined || new Set(names).size < names.length ? undefined : { [field.path]: names };
  }
  const number = Number(value);
  if (!/^\d+$/.test(value) || number < field.from || number > field.to) return undefined;
  return { [field.path]: field.unit === undefined ? number : `${number}${field.unit}` };
}

/**
 * Returns the candidate settings that are one step better in a single field: a number moved by the field's
 * `step`, or a set with one member removed.
 */
function betterSettings({ fields, best }: SettingsExercise, values: string[]): string[][] {
  const withValue = (index: number, value: string): string[] =>
    values.map((old, position) => (position === index ? value : old));
  return fields.flatMap((field, index) => {
    const value = at(values, index);
    if ("set" in field) {
      const members = value.split("-");
      return members.length < 2
        ? []
        : members.map((member) => withValue(index, members.filter((other) => other !== member).join("-")));
    }
    const step = "step" in field ? (field.step ?? 1) : 1;
    const next = Number(value) + (best === "least" ? -step : step);
    return fieldEdits(field, String(next)) === undefined ? [] : [withValue(index, String(next))];
  });
}

/**
 * Runs the scenario with the given settings and grades the result. Returns `undefined` if they are invalid.
 */
async function runSettings(
  exercise: SettingsExercise,
  values: string[],
  send: SendRequest,
): Promise<Grade | undefined> {
  const changes = exercise.fields.map((field, index) => fieldEdits(field, values[index] ?? ""));
  if (values.length !== changes.length || changes.includes(undefined)) return undefined;
  const scenario = new ScenarioSource(exercise.scenario);
  const file = scenario.toFile(Object.assign({}, exercise.edits, ...changes) as Edits);
  const variants = asList(getPath(file, "variants")).filter(isObject);
  const variant = variants.find((candidate) => candidate.name === exercise.variant) ?? variants[0];
  const request = { story: JSON.stringify(file), variant: variant?.name };
  const seed = JSON.stringify(variant?.seed ?? 1);
  const expectedVerdict = exercise.goal === "breaks" ? "not-linearizable" : "linearizable";
  const { view } = await send<{ view: View }>({ do: "run", ...request, seed });
  const noneSucceeded = !view.operations.outcome.includes("o");
  const grade = gradeFromView(
    view,
    exercise.goal === "silent" ? noneSucceeded : view.verdict === expectedVerdict,
  );
  return noneSucceeded ? { ...grade, message: "No operation succeeded.", explanation: [] } : grade;
}

async function gradeSettings(exercise: SettingsExercise, answer: string, send: SendRequest): Promise<Grade> {
  const values = answer.split("_");
  const grade = await runSettings(exercise, values, send);
  if (grade === undefined) return INVALID_ANSWER;
  if (exercise.changed === true && answer === initialAnswer(exercise)) return { ...grade, solved: false };
  if (!grade.solved || exercise.best === undefined) return grade;
  for (const other of betterSettings(exercise, values)) {
    if ((await runSettings(exercise, other, send))?.solved === true)
      return {
        ...grade,
        solved: false,
        message: `That works, but so does a ${exercise.best === "least" ? "smaller" : "larger"} value.`,
        isSuboptimal: true,
        explanation: [],
      };
  }
  return grade;
}

async function gradeChallenge(challenge: Challenge, answer: string, send: SendRequest): Promise<Grade> {
  const attempt = decodeAttempt(answer);
  if (attempt === undefined) return INVALID_ANSWER;
  const simulator = new Simulator({ cluster: challenge.cluster }, send);
  const run = new LiveRun(await simulator.run(attempt));
  const original = attempt.original && new LiveRun(await simulator.run(attempt.original));
  const missed = challenge.goal[milestoneTimes(challenge, run, HEALTHY_START, original).length];
  return missed === undefined
    ? { solved: true, message: "Every goal is reached.", explanation: [] }
    : incorrect(`This goal is not reached: ${missed.says}`);
}
