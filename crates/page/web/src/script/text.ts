// Edits the text of a script. The simulator counts only the lines that are not blank, and so do the indices here.

import type { ScriptSource } from "../data";

/** Returns the position of each line that is not blank among all lines. */
export function linePositions(text: string): number[] {
  return text.split("\n").flatMap((line, position) => (line.trim() === "" ? [] : [position]));
}

/** Returns the text with `line` before the line at `index`, but above any blank lines that precede that one. */
export function insertLine(text: string, index: number, line: string): string {
  const lines = text.split("\n");
  lines.splice((linePositions(text)[index - 1] ?? -1) + 1, 0, line);
  return lines.join("\n");
}

/** Returns the text with `setup` in place of the lines that choose its strategy or inject its bugs. */
export function replaceStrategy(text: string, source: ScriptSource, setup: string[]): string {
  if (setup.length === 0) return text;
  const [first, ...others] = source.strategyLines;
  if (first === undefined) return insertLine(text, source.insertions[0] ?? 0, setup.join("\n"));

  const positions = linePositions(text);
  const removed = others.map((index) => positions[index]);
  const lines = text.split("\n").flatMap((line, position) => {
    if (position === positions[first]) return setup;
    return removed.includes(position) ? [] : [line];
  });
  return lines.join("\n");
}

const isComment = (line: string): boolean => /^\s*(#|\/\/)/.test(line);
const isCode = (line: string): boolean => line.trim() !== "" && !isComment(line);

/** Returns the number of the step that a line belongs to, or 0 if it precedes the steps. A comment belongs to the next step. */
export function stepAtLine(text: string, source: ScriptSource, position: number): number {
  const index = linePositions(text).findLastIndex((other) => other <= position);
  const isCaption = index > 0 && isComment(source.lines[index] ?? "");
  return source.steps.findLastIndex((line) => line <= index) + (isCaption ? 2 : 1);
}

/** Returns the positions of the comments and settings that do not apply to the run that `source` describes. */
export function outdatedLines(text: string, { lines, replacement, strategyLines }: ScriptSource): number[] {
  const typed = text.split("\n");
  return linePositions(text).filter((position, index) => {
    const line = typed[position] ?? "";
    if (replacement.length > 0) return isComment(line) || strategyLines.includes(index);
    // `withoutStaleComments` has emptied it.
    return lines[index] === "#" && line.trim() !== "#";
  });
}

/** Returns a script without the results that it states. */
export const withoutOutcomes = (text: string): string =>
  text.replaceAll(/^expect .*\n?|: (returns .*|is (acknowledged|granted|elected))$/gm, "");

/** Returns the lines that decide what happens up to the end of the step that follows a comment. */
function linesUpToStep(lines: string[], position: number): string {
  const next = lines.findIndex((line, other) => other > position && isCode(line));
  const code = lines.slice(0, next < 0 ? undefined : next + 1).filter(isCode);
  return withoutOutcomes(code.map((line) => `${line.trim()}\n`).join(""));
}

/**
 * Empties each comment that comes from one of the `originals`, if its step or an earlier line has been changed since.
 * It may then be false, so the simulator's account takes over. The user's own comments and the title stay.
 */
export function withoutStaleComments(text: string, originals: string[]): string {
  const sources = originals.map((original) => original.split("\n"));
  const lines = text.split("\n");
  function isStale(line: string, position: number): boolean {
    const matches = sources.flatMap((source) =>
      source.flatMap((other, index) => (index > 0 && other === line ? [linesUpToStep(source, index)] : [])),
    );
    return matches.length > 0 && !matches.includes(linesUpToStep(lines, position));
  }
  return lines.map((line, position) => (isComment(line) && isStale(line, position) ? "#" : line)).join("\n");
}
