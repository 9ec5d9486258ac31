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

/** Returns the number of the last step that starts at or before a line, or 0 if the line precedes the steps. */
export function stepAtLine(text: string, source: ScriptSource, position: number): number {
  const index = linePositions(text).findLastIndex((other) => other <= position);
  return source.steps.findLastIndex((line) => line <= index) + 1;
}
