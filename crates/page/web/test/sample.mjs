// Limits the tests that visit every scenario, chapter, report, seed or screen size, because each visit takes seconds.
import { test } from "node:test";

/** Whether tests run all of their cases, as in the release tier. */
export const runsAllCases = process.env.ANACHRON_ALL_CASES !== undefined;

/** Returns every twelfth name, unless tests run all cases. */
export const sample = (names) =>
  runsAllCases ? names : names.toSorted().filter((_, index) => index % 12 === 0);

/** Returns the first `count` cases, unless tests run all of them. */
export const first = (count, cases) => (runsAllCases ? cases : cases.slice(0, count));

/** Defines a test that only the release tier runs. Its file needs another test, which lets the `after` hooks run. */
export function longTest(name, body) {
  if (runsAllCases) test(name, body);
}
