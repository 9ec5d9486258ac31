// The site's home page: the animated example and course progress.

import { at, loadReport } from "../data";
import { loadAnswers } from "./answer-store";

/** Connects the play button to the example, which pauses before the anomalous read to ask for a prediction. */
export async function initExample(hero: HTMLElement): Promise<void> {
  const [run, data, playButton, ask] = [".run", ".run script", "[data-play]", ".ask"].map((selector) =>
    hero.querySelector<HTMLElement>(selector),
  );
  if (!run || !data || !playButton || !ask) return;
  const playback = controlPlayback(run);
  const question = new Question(ask, playback.play);
  playButton.addEventListener("click", () => {
    run.scrollIntoView({ block: "nearest" });
    playback.restart();
  });
  const { views, open } = await loadReport(data);
  const view = at(views, open);
  const read = view.numbered.at(-1) ?? -1;
  // The question is asked one step before the read. `moment` events number the steps from 1, so that step's
  // number equals the zero-based index of the read's step.
  const questionStep = view.stage?.moments.findIndex(({ operations }) => operations.includes(read)) ?? -1;
  run.addEventListener("moment", (event) => {
    const { moment: step } = (event as CustomEvent<{ moment: number }>).detail;
    if (step < questionStep) question.reset();
    else if (step > questionStep) question.reveal();
    else {
      playback.pause();
      question.ask();
    }
  });
}

/** Controls the player that is embedded in `run`, which may not have loaded yet. */
function controlPlayback(run: HTMLElement): Record<"play" | "pause" | "restart", () => void> {
  const setPlaying = (shouldPlay: boolean): void => {
    const isPlaying = [...run.querySelectorAll("button")].some(({ textContent }) => textContent === "Pause");
    if (isPlaying !== shouldPlay) run.dispatchEvent(new CustomEvent("play"));
  };
  const tryRestart = (): boolean => {
    if (run.querySelector(".player-frame") === null) return false;
    run.dispatchEvent(new CustomEvent("go", { detail: 1 }));
    setPlaying(true);
    return true;
  };
  const onLoad = new MutationObserver(() => {
    if (tryRestart()) onLoad.disconnect();
  });
  return {
    play: () => setPlaying(true),
    pause: () => setPlaying(false),
    restart: () => {
      if (!tryRestart()) onLoad.observe(run, { childList: true });
    },
  };
}

/** The bar that asks what the client will read, and then gives the answer. */
class Question {
  private readonly message: HTMLElement | null;
  private readonly text: string;
  private guess: string | undefined;

  constructor(
    private readonly root: HTMLElement,
    onGuess: () => void,
  ) {
    this.message = root.querySelector("p");
    this.text = this.message?.textContent ?? "";
    for (const button of root.querySelectorAll("button"))
      button.addEventListener("click", () => {
        this.guess = button.value;
        onGuess();
      });
  }

  reset(): void {
    this.root.hidden = true;
    this.guess = undefined;
  }

  ask(): void {
    this.guess = undefined;
    this.show(this.text, "button");
  }

  reveal(): void {
    const { answer, reveal = "" } = this.root.dataset;
    const feedback = this.guess === undefined ? "" : this.guess === answer ? "Yes. " : "No. ";
    const hadFocus = this.root.contains(document.activeElement);
    this.show(feedback + reveal, "a");
    if (hadFocus) this.root.querySelector("a")?.focus({ preventScroll: true });
  }

  private show(message: string, controls: "button" | "a"): void {
    this.root.hidden = false;
    if (this.message !== null && this.message.textContent !== message) this.message.textContent = message;
    for (const control of this.root.querySelectorAll<HTMLElement>("button, a"))
      control.hidden = !control.matches(controls);
  }
}

/** Shows the number of solved exercises in each chapter and in total. */
export function updateProgress(): void {
  const solved = loadAnswers();
  let total = 0;
  for (const item of document.querySelectorAll<HTMLElement>("[data-exercises]")) {
    const ids = (item.dataset.exercises ?? "").split(" ").filter(Boolean);
    const solvedCount = ids.filter((id) => solved.has(id)).length;
    total += solvedCount;
    if (solvedCount === 0) continue;
    item.textContent = `${solvedCount} of ${ids.length} solved`;
    item.closest("li")?.classList.toggle("whole", solvedCount === ids.length);
  }
  const summary = document.querySelector<HTMLElement>("[data-solved]");
  const count = total > 0 ? total : solved.size;
  if (summary !== null && count > 0)
    summary.textContent = `${count} of ${summary.dataset.solved ?? ""} solved`;
}
