// Maps simulated time to animation time. Idle intervals are almost skipped, and an interval with messages in
// flight is weighted by the square root of its length.

import { at } from "../data";
import type { Run } from "./run";

export const reducedMotion = matchMedia("(prefers-reduced-motion:reduce)");

export interface Pacing {
  durationMs: number;
  /** Maps the animation's progress, from 0 to 1, to a simulated time. */
  timeAt: (progress: number) => number;
}

export function computePacing(run: Run, stepIndex: number): Pacing {
  const { from, to, kind } = at(run.steps, stepIndex);
  if (kind === "orders") return { durationMs: 1500, timeAt: () => to };
  const messages = run.stepMessages(stepIndex).filter(({ sent, ended }) => ended > from && sent <= to);
  const times = [...new Set([from, to, ...messages.flatMap(({ sent, ended }) => [sent, ended])])]
    .filter((time) => time >= from && time <= to)
    .sort((a, b) => a - b);
  let totalWeight = 0;
  const segments = times.slice(1).map((end, index) => {
    const start = at(times, index);
    const inFlight = messages.some(({ sent, ended }) => sent < end && ended > start);
    const segment = { start, end, from: totalWeight, to: 0 };
    totalWeight += inFlight ? Math.sqrt((end - start) / (run.view.unit === "ns" ? 1e6 : 1)) + 0.05 : 0.02;
    segment.to = totalWeight;
    return segment;
  });
  const timeAt = (progress: number): number => {
    const position = progress * totalWeight;
    const segment = segments.find((candidate) => position <= candidate.to);
    if (segment === undefined || progress >= 1) return to;
    return (
      segment.start +
      (segment.end - segment.start) * ((position - segment.from) / (segment.to - segment.from))
    );
  };
  return {
    durationMs: messages.length === 0 ? 600 : Math.min(Math.max(450 + 190 * totalWeight, 700), 1500),
    timeAt,
  };
}
