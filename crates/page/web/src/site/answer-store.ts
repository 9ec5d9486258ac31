// Stores correct answers in `localStorage` and in URL fragments, neither of which is sent to a server.

const STORAGE_KEY = "anachron.answers";

/** Answers by exercise ID: `1.1` → `3@33-37`. */
export type Answers = Map<string, string>;

/** Formats answers as `1.1=3@33-37&1.2=2-3-4-1-5`. */
export function formatAnswers(answers: Answers): string {
  return [...answers].map(([id, answer]) => `${id}=${answer}`).join("&");
}

/** Parses the answers in a link, ignoring malformed parts. */
export function parseAnswers(text: string): Answers {
  let fragment = text.replace(/^[^#]*#/, "");
  try {
    fragment = decodeURIComponent(fragment);
  } catch {
    // The link may have been truncated within an escape sequence.
  }
  return new Map(
    [...fragment.matchAll(/(?:^|&)(\d+\.\d+)=([\w@-]*)/g)].map(([, id = "", answer = ""]) => [id, answer]),
  );
}

/** Returns the saved answers, or none if storage is unavailable, as in some private windows. */
export function loadAnswers(): Answers {
  try {
    return parseAnswers(`#${localStorage.getItem(STORAGE_KEY) ?? ""}`);
  } catch {
    return new Map();
  }
}

/** Saves an exercise's answer, or deletes it if `answer` is `undefined`. */
export function saveAnswer(id: string, answer: string | undefined): void {
  const answers = loadAnswers();
  if (answer === undefined) answers.delete(id);
  else answers.set(id, answer);
  const sorted = new Map([...answers].sort(([a], [b]) => a.localeCompare(b, "en", { numeric: true })));
  try {
    localStorage.setItem(STORAGE_KEY, formatAnswers(sorted));
  } catch {
    // Storage is unavailable. The exercise still appears as solved while the page is open.
  }
}
