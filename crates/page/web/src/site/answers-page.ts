// The answers page, which regrades the user's saved answers, the answers in one link, or those of an entire class.

import { errorMessage, WasmError, type WasmClient } from "../wasm-client";
import { htmlEl } from "../dom";
import { buttonEl, headingRow, rowHeading, scrollRegion, tableEl, tableRow } from "../elements";
import type { Challenge } from "../playground/challenge";
import { gradeAnswer, type Exercise as ShortExercise } from "./exercise";
import { loadAnswers, parseAnswers, formatAnswers, type Answers } from "./answer-store";

export type Exercise = ShortExercise | Challenge;

interface GradedAnswer {
  exercise: Exercise;
  answer: string;
  solved: boolean;
  message: string;
}

/** Grades answers sequentially. Results are cached, because many students give the same answer. */
class Grader {
  private readonly cache = new Map<string, Promise<GradedAnswer>>();

  constructor(
    private readonly wasm: WasmClient,
    private readonly exercises: Exercise[],
  ) {}

  async gradeAll(answers: Answers): Promise<GradedAnswer[]> {
    const rows: GradedAnswer[] = [];
    for (const exercise of this.exercises) {
      const answer = answers.get(exercise.id);
      if (answer === undefined) continue;
      const key = `${exercise.id}=${answer}`;
      const row = this.cache.get(key) ?? this.gradeOne(exercise, answer);
      this.cache.set(key, row);
      rows.push(await row);
    }
    return rows;
  }

  private async gradeOne(exercise: Exercise, answer: string): Promise<GradedAnswer> {
    const send = async <T>(request: object): Promise<T> => {
      const response = await this.wasm.request<T>("answers", request);
      if (response === undefined) throw new WasmError("The check was cancelled.");
      return response;
    };
    try {
      const { solved, message } = await gradeAnswer(exercise, answer, send);
      return { exercise, answer, solved, message };
    } catch (error) {
      return { exercise, answer, solved: false, message: errorMessage(error) };
    }
  }
}

const countSolved = (rows: GradedAnswer[]): number => rows.filter(({ solved }) => solved).length;

function renderAnswerTable(rows: GradedAnswer[]): HTMLElement {
  const renderRow = ({ exercise, answer, solved, message }: GradedAnswer): HTMLElement =>
    htmlEl(
      "tr",
      {},
      rowHeading(exercise.id),
      htmlEl("td", {}, exercise.ask),
      htmlEl(
        "td",
        {},
        exercise.kind === "challenge" ? "an attempt in the playground" : htmlEl("code", {}, answer),
      ),
      htmlEl(
        "td",
        {},
        htmlEl("span", { class: solved ? "want" : "got" }, solved ? "✓ correct" : "✗ "),
        solved ? "" : message,
      ),
    );
  const headings = headingRow(["Exercise", "Question", "Answer", "Result"]);
  return scrollRegion("Answers", tableEl(headings, rows.map(renderRow)));
}

/** One line of a class list: a name followed by a link. */
interface Student {
  name: string;
  answers: Answers;
}

function parseStudents(text: string): Student[] {
  const lines = text
    .split("\n")
    .map((line) => line.trim())
    .filter((line) => line !== "");
  return lines.map((line, index) => {
    // A name or a remark may have a `#` too.
    const candidates = [...line.matchAll(/[^\s,;]*#\S*/g)];
    const link =
      candidates.find(([text]) => parseAnswers(text).size > 0) ??
      candidates.find(([text]) => text.includes("://"));
    const name = line.slice(0, link?.index).replace(/[\s,;:]+$/, "");
    return { name: name === "" ? `line ${index + 1}` : name, answers: parseAnswers(link?.[0] ?? "") };
  });
}

/** Quotes a CSV cell and prevents spreadsheets from interpreting it as a formula. */
function csvCell(text: string): string {
  const safe = /^[=+\-@\t]/.test(text) ? `'${text}` : text;
  return `"${safe.replaceAll('"', '""')}"`;
}

/** Renders a form that grades a list of links, one per line, into a table. */
function renderClassGrader(grader: Grader, exercises: Exercise[]): HTMLElement {
  const input = htmlEl("textarea", {
    rows: 6,
    "aria-label": "Student links, one per line",
    placeholder: "Ann  https://…/answers.html#1.1=3@33-37\nBob  https://…",
  });
  const result = htmlEl("div", { role: "status" });
  const button = buttonEl({ class: "box" }, "Grade all");
  button.addEventListener("click", () => {
    void (async () => {
      const rows: string[][] = [];
      const tableRows: HTMLElement[] = [];
      for (const { name, answers } of parseStudents(input.value)) {
        result.textContent = `Grading ${name}…`;
        const graded = await grader.gradeAll(answers);
        const solvedIds = new Set(graded.filter(({ solved }) => solved).map(({ exercise }) => exercise.id));
        const missing = exercises.filter(({ id }) => !solvedIds.has(id)).map(({ id }) => id);
        rows.push([name, String(solvedIds.size), missing.join(" ")]);
        tableRows.push(tableRow(name, `${solvedIds.size} of ${exercises.length}`, missing.join(" ")));
      }
      const csv = [["name", "solved", "missing"], ...rows]
        .map((row) => row.map(csvCell).join(","))
        .join("\r\n");
      const href = URL.createObjectURL(new Blob([csv], { type: "text/csv" }));
      result.replaceChildren(
        tableEl(headingRow(["Name", "Solved", "Missing"]), tableRows),
        htmlEl("a", { class: "box", download: "answers.csv", href }, "Download CSV"),
      );
    })();
  });
  return htmlEl(
    "section",
    {},
    htmlEl("h2", {}, "Grade a class"),
    htmlEl(
      "p",
      {},
      "Paste one student per line: the name, then the link. Grading runs in your browser, and nothing is uploaded.",
    ),
    input,
    htmlEl("p", {}, button),
    result,
  );
}

/** Renders the contents of `answers.html`. */
export async function renderAnswersPage(
  root: HTMLElement,
  wasm: WasmClient,
  exercises: Exercise[],
): Promise<void> {
  const grader = new Grader(wasm, exercises);
  const linked = parseAnswers(location.hash);
  const isLocal = linked.size === 0;
  const answers = isLocal ? loadAnswers() : linked;
  const title = htmlEl("h1", { tabindex: -1 }, "Checking answers…");
  root.replaceChildren(title);
  const rows = await grader.gradeAll(answers);
  const score = `${countSolved(rows)} of ${exercises.length}`;
  title.textContent = isLocal
    ? `You have solved ${score} exercises`
    : `Correct answers in this link: ${score}`;
  const link = `${location.href.replace(/#.*/, "")}#${formatAnswers(answers)}`;
  const note = isLocal
    ? "Your answers are stored only in this browser. To submit them, send the link below. It contains your answers, which are checked again when it is opened."
    : "These answers were checked in your browser, and nothing was uploaded. The link contains no name and does not prove who solved the exercises.";
  const linkInput = htmlEl("input", { readonly: "readonly", "aria-label": "Link to these answers" });
  linkInput.value = link;
  root.append(
    htmlEl("p", {}, note),
    ...(answers.size === 0 ? [] : [linkInput, renderAnswerTable(rows)]),
    renderClassGrader(grader, exercises),
  );
}
