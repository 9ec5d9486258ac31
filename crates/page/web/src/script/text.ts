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

export const isComment = (line: string): boolean => /^\s*(#|\/\/)/.test(line);
const isCode = (line: string): boolean => line.trim() !== "" && !isComment(line);

/** Returns the number of the step that a line belongs to, or 0 if it precedes the steps. A comment belongs to the next step. */
export function stepAtLine(text: string, source: ScriptSource, position: number): number {
  const index = linePositions(text).findLastIndex((other) => other <= position);
  const isCaption = index > 0 && isComment(source.lines[index] ?? "");
  return source.steps.findLastIndex((line) => line <= index) + (isCaption ? 2 : 1);
}

/** Returns whether a text is a scenario in JSON, which may have steps too. */
export const isJson = (text: string): boolean => /^\s*\{/m.test(text);

/** Returns whether `after` is still the script `before`: it has the same strategy and bugs, and at least half of its steps. */
export function isEditOf(before: string, after: string): boolean {
  const [earlier, later] = [before.split("\n").filter(isCode), after.split("\n").filter(isCode)];
  const isSetup = (line: string): boolean => /\b(strategy|inject)\b/i.test(line);
  const setup = (lines: string[]): string => lines.filter(isSetup).join("\n");
  const steps = earlier.filter((line) => !isSetup(line));
  const kept = steps.filter((line) => later.includes(line));
  return setup(earlier) === setup(later) && kept.length > 0 && 2 * kept.length >= steps.length;
}

/** Returns the indices of the lines that differ between two texts with the same blank lines. */
export function changedLines(one: string, other: string): number[] {
  const [lines, others] = [one.split("\n"), other.split("\n")];
  return linePositions(one).flatMap((position, index) =>
    lines[position] === others[position] ? [] : [index],
  );
}

/** Returns a script without the results that it states for its own strategy. */
export const withoutOutcomes = (text: string): string =>
  text.replaceAll(/^expect (?!.* under ).*\n?|: (returns .*|is (acknowledged|granted|elected))$/gm, "");

/** Returns the lines that decide what happens up to the end of the step that follows a comment. The title is about all of them. */
function linesUpToStep(lines: string[], position: number): string {
  const next = lines.findIndex((line, other) => other > position && isCode(line));
  const code = lines.slice(0, next < 0 || position === 0 ? undefined : next + 1).filter(isCode);
  const steps = code.map((line) => line.trim()).filter((line) => !line.startsWith("expect "));
  return withoutOutcomes(steps.join("\n"));
}

/**
 * Empties each comment that comes from one of the `originals`, if its step or an earlier line has been changed since.
 * It may then be false, so the simulator's account takes over. The user's own comments stay.
 */
export function withoutStaleComments(text: string, originals: string[]): string {
  const sources = originals.map((original) => original.split("\n"));
  const lines = text.split("\n");
  function isStale(line: string, position: number): boolean {
    const matches = sources.flatMap((source) =>
      source.flatMap((other, index) => (other === line ? [linesUpToStep(source, index)] : [])),
    );
    return matches.length > 0 && !matches.includes(linesUpToStep(lines, position));
  }
  return lines.map((line, position) => (isComment(line) && isStale(line, position) ? "#" : line)).join("\n");
}
