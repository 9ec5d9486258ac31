// Limits the tests that visit every scenario, chapter or report, because each visit takes seconds.

/** Returns every twelfth name, or all of them if `ANACHRON_ALL_CASES` is set, as in the release tier. */
export const sample = (names) =>
  process.env.ANACHRON_ALL_CASES !== undefined
    ? names
    : names.toSorted().filter((_, index) => index % 12 === 0);
