// The data of the report of a sweep or a catalogue. `crates/page/src/grid.rs` documents the fields.

import type { OptionChoices } from "../data";

/** The statuses, in decreasing order of interest. */
export const STATUSES = ["failed", "inconclusive", "expected", "unrecorded", "passed"] as const;
export type Status = (typeof STATUSES)[number];

export interface Subject {
  label: string;
  variant: string;
  scenario: number | null;
  chaos: string[] | null;
  generator: string | null;
  replay: { start: string; options: string; end: string; checks_run: boolean } | null;
  hint: string;
}

export interface Run {
  subject: number;
  seed: string;
  fingerprint: string | null;
  result: string;
}

export interface Cell {
  label: string;
  text: string;
  status: Status;
  percent: number;
  run: Run | null;
}

export interface Row {
  label: string;
  summary: string;
  cells: Cell[];
}

export interface Finding {
  cause: string;
  status: Status;
  label: string;
  text: string;
  runs: Run[];
  command: string | null;
}

export interface Section {
  title: string;
  table: string[][];
  paragraphs: string[];
}

export interface Grid {
  title: string;
  headline: string;
  deck: string;
  has_seeds: boolean;
  scenarios: string[];
  subjects: Subject[];
  rows: Row[];
  findings: Finding[];
  plot: string | null;
  sections: Section[];
}

export interface GridReport {
  engine: number;
  choices: OptionChoices;
  grid: Grid;
}

/** The query parameter that names the open run. The fragment belongs to the page of that run. */
export const RUN_PARAMETER = "run";

/** The end of an ID that asks for the run itself, instead of its small example. */
export const FULL_SUFFIX = "-full";

/** The end of an ID that asks for the example as a script. Without a suffix, it is a timed scenario. */
export const SCRIPT_SUFFIX = "-script";

export const runId = ({ subject, seed }: Pick<Run, "subject" | "seed">): string => `${subject}-${seed}`;

/** Returns the URL of a run, or of the grid. Other parameters are kept, because a CI server may need them. */
export function runUrl(id?: string): string {
  const others = location.search
    .slice(1)
    .split("&")
    .filter((part) => part !== "" && !part.startsWith(`${RUN_PARAMETER}=`));
  const url = new URL(location.href);
  url.search = [...others, ...(id === undefined ? [] : [`${RUN_PARAMETER}=${id}`])].join("&");
  url.hash = "";
  return url.href;
}

/** Returns the run with an ID. A seed that the report does not list has no fingerprint and no result. */
export function findRun({ findings, rows, subjects }: Grid, id: string): Run | undefined {
  const [, subject, seed] = /^(\d+)-0*(\d{1,20})(?:-full|-script)?$/.exec(id) ?? [];
  if (seed === undefined || Number(subject) >= subjects.length) return undefined;
  const unlisted: Run = { subject: Number(subject), seed, fingerprint: null, result: "" };
  const listed = [
    ...findings.flatMap(({ runs }) => runs),
    ...rows.flatMap(({ cells }) => cells.flatMap(({ run }) => run ?? [])),
  ];
  const matches = listed.filter((run) => runId(run) === runId(unlisted));
  return matches.find(({ fingerprint }) => fingerprint !== null) ?? matches[0] ?? unlisted;
}

export function replayCommand({ subjects, findings }: Grid, run: Run): string | null {
  const replay = subjects[run.subject]?.replay ?? null;
  if (replay === null) return findings.find(({ runs }) => runs[0] === run)?.command ?? null;
  const expected = replay.checks_run && run.fingerprint !== null ? ` --expect-run ${run.fingerprint}` : "";
  return `${replay.start} --seed ${run.seed}${replay.options}${expected}${replay.end}`;
}
