// Advances simulated time smoothly. It runs slowly while messages are in flight, and lingers on each caption.

import { reducedMotion } from "../animation/pacing";
import { at } from "../data";
import type { LiveRun } from "./live-run";

/** The real time, in milliseconds, that one latency takes while something happens, and while nothing does. */
const [BUSY_PACE_MS, IDLE_PACE_MS] = [1000, 220];
/** The longest real time between two events. */
const MAX_GAP_MS = 1500;
/** How long a caption stays before time moves on: on the way to a given time, and per character during playback. */
const [BRIEF_DWELL_MS, DWELL_PER_CHARACTER_MS] = [200, 22];

export interface PlaybackHost {
  run: () => LiveRun;
  /** Shows the run at `time`. */
  show: (time: number) => void;
  /** Called when time stops. */
  onStop: () => void;
}

export class Playback {
  time = 0;
  speed = 1;
  /** The time at which to stop, or `undefined` if time stands still. */
  target: number | undefined;
  /** Whether the user asked to watch the run, as opposed to the effect of one action or step. */
  isPlaying = false;
  private frameId = 0;

  constructor(private readonly host: PlaybackHost) {}

  stop(): void {
    cancelAnimationFrame(this.frameId);
    [this.target, this.isPlaying] = [undefined, false];
  }

  jumpTo(time: number): void {
    this.stop();
    this.time = time;
    this.host.show(time);
    this.host.onStop();
  }

  /** Animates the run up to `target`. */
  advanceTo(target: number, isPlaying = false): void {
    if (target <= this.time || (reducedMotion.matches && !isPlaying)) {
      this.jumpTo(target);
      return;
    }
    this.stop();
    [this.target, this.isPlaying] = [target, isPlaying];
    this.host.show(this.time);
    let [previous, dwell] = [performance.now(), 0];
    const onFrame = (now: number): void => {
      // A frame can be very late, for example in a background tab.
      const elapsed = Math.min(Math.max(now - previous, 0), 100) * this.speed;
      previous = now;
      dwell = dwell > 0 ? dwell - elapsed : this.advance(elapsed, target);
      if (this.time >= Math.min(target, this.host.run().outcome.end)) this.jumpTo(this.time);
      else {
        this.host.show(this.time);
        this.frameId = requestAnimationFrame(onFrame);
      }
    };
    this.frameId = requestAnimationFrame(onFrame);
  }

  /** Advances by `elapsed` milliseconds of real time, but not past a caption. Returns how long to linger there. */
  private advance(elapsed: number, target: number): number {
    const run = this.host.run();
    const { latency, end } = run.outcome;
    for (let remaining = elapsed; remaining > 0 && this.time < Math.min(target, end);) {
      const index = run.stepAt(this.time);
      const [from, to] = [at(run.steps, index).to, run.steps[index + 1]?.to ?? end];
      const isBusy = run
        .flightsAt(from)
        .some(({ isRoutine, sent }) => !isRoutine && from - sent < 2 * latency);
      const pace = isBusy ? BUSY_PACE_MS : IDLE_PACE_MS / (this.isPlaying ? 1 : 3);
      const rate = Math.max(latency / pace, (to - from) / MAX_GAP_MS);
      const next = Math.min(this.time + remaining * rate, to, target);
      remaining -= (next - this.time) / rate;
      this.time = next;
      if (next < to || index + 1 === run.steps.length) break;
      if (run.isRoutine(index + 1)) continue;
      const length = at(run.steps, index + 1).say[0]?.text.length ?? 0;
      return this.isPlaying ? length * DWELL_PER_CHARACTER_MS : BRIEF_DWELL_MS;
    }
    return 0;
  }
}
