// Entry point of the site's pages.

import "../main";
import { htmlEl, whenVisible } from "../dom";
import { CheckPage } from "./check-page";
import { ExerciseWidget } from "./exercise-widget";
import { sharedWasmClient } from "./wasm-loader";
import { collapseFigure, showVariantTitles } from "./figure";
import { requestedGuide, showGuide } from "./guide-page";
import { initExample, updateProgress } from "./home";
import { initScriptPage } from "./script-page";
import { initScenarioSearch } from "./search";
import { initChallenge, initFreePlay } from "./playground";
import { renderAnswersPage, type Exercise } from "./answers-page";
import { loadAnswers, formatAnswers } from "./answer-store";
import { addShareButtons } from "./share";

const queryAll = (selector: string): HTMLElement[] => [...document.querySelectorAll<HTMLElement>(selector)];

function embeddedJson(element: HTMLElement): unknown {
  return JSON.parse(element.querySelector('script[type="application/json"]')?.textContent ?? "null");
}

/**
 * Initializes each exercise when it approaches the viewport, because the WebAssembly module is a large
 * download.
 */
function initExercises(): void {
  const wasm = sharedWasmClient();
  if (wasm === undefined) return;
  for (const element of queryAll(".exercise")) {
    const exercise = embeddedJson(element) as Exercise;
    // A challenge loads the module only when it is opened.
    if (exercise.kind === "challenge") initChallenge(element, exercise, wasm);
    else whenVisible(element, "300px", () => new ExerciseWidget(element, exercise, wasm));
  }
}

/** Renders the link with which the user can submit their answers. */
function updateSubmissionLinks(): void {
  for (const container of queryAll("[data-report]")) {
    const answers = loadAnswers();
    if (answers.size === 0) continue;
    const link = `${container.dataset.report ?? ""}#${formatAnswers(answers)}`;
    container.replaceChildren(
      htmlEl(
        "p",
        {},
        htmlEl("b", {}, "Your answers are stored only in this browser."),
        " To submit them, send ",
        htmlEl("a", { href: link }, "this link"),
        ". They are checked again when it is opened.",
      ),
    );
  }
}

/** Makes overflowing blocks focusable so that they can be scrolled with the keyboard. */
function updateScrollFocus(): void {
  for (const block of queryAll("main > pre, main > table, details > pre")) {
    if (block.scrollWidth > block.clientWidth) block.tabIndex = 0;
    else block.removeAttribute("tabindex");
  }
}

for (const hero of queryAll(".hero")) void initExample(hero);
for (const input of queryAll("[data-filter]"))
  if (input instanceof HTMLInputElement) initScenarioSearch(input);
for (const figure of queryAll(".chapter .figure")) collapseFigure(figure);
for (const run of queryAll(".told > .run")) showVariantTitles(run);
for (const run of queryAll("[data-story] > .run")) addShareButtons(run);
initExercises();
const [answersRoot] = queryAll("[data-answers]");
const wasm = sharedWasmClient();
if (answersRoot !== undefined && wasm !== undefined) {
  const exercises = embeddedJson(answersRoot) as Exercise[];
  void renderAnswersPage(answersRoot, wasm, exercises);
  addEventListener("hashchange", () => void renderAnswersPage(answersRoot, wasm, exercises));
}
if (wasm !== undefined) initFreePlay(queryAll("[data-preset]"), wasm);
const checkForm = document.querySelector<HTMLFormElement>("form.check");
if (checkForm !== null && wasm !== undefined) new CheckPage(checkForm, wasm);
const [scriptRoot] = queryAll("[data-script]");
if (scriptRoot !== undefined && wasm !== undefined) {
  const [guide, main] = [requestedGuide(), scriptRoot.closest("main")];
  if (guide === null || main === null) initScriptPage(scriptRoot, wasm);
  else void showGuide(main, guide, wasm).then(updateScrollFocus);
}
const refreshProgress = (): void => {
  updateProgress();
  updateSubmissionLinks();
};
refreshProgress();
updateScrollFocus();
addEventListener("resize", updateScrollFocus);
// Blocks inside a closed `details` element have no width until it opens.
document.addEventListener("toggle", updateScrollFocus, { capture: true });
document.addEventListener("solved", refreshProgress);
