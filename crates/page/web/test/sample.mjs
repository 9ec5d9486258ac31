// Limits the tests that visit every scenario of the catalogue, because each visit takes seconds.

/** Returns every fifth scenario, or all of them if `ANACHRON_ALL_CASES=1`, as in the release tier. */
export const sample = (scenarios) =>
  process.env.ANACHRON_ALL_CASES !== undefined
    ? scenarios
    : scenarios.toSorted().filter((_, index) => index % 5 === 0);
