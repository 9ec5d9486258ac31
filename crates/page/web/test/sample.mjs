// Limits the tests that visit every scenario, chapter, report, seed or screen size, because each visit takes seconds.

/** Whether tests run all of their cases, as in the release tier. */
export const runsAllCases = process.env.ANACHRON_ALL_CASES !== undefined;

/**
 * Whether the sentences of the WebAssembly module must be those of the command line. Only a release needs that, so
 * that a reworded sentence does not require a rebuild of the module.
 */
export const comparesWording = runsAllCases;

/** Returns the size or the cases that a test uses: `all` in the release tier, and otherwise `few`. */
export const cases = (few, all) => (runsAllCases ? all : few);

/** Returns every `step`-th name, unless tests run all cases. */
export const sample = (names, step = 12) =>
  runsAllCases ? names : names.toSorted().filter((_, index) => index % step === 0);

/** Returns the first `count` items, unless tests run all cases. */
export const first = (count, items) => (runsAllCases ? items : items.slice(0, count));
