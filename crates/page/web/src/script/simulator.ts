// The script editor's requests to the WebAssembly module. `crates/browser/src/script.rs` answers them.

import { FONTS } from "../animation/player";
import { at, loadReport, type ScriptRun, type View } from "../data";
import { errorMessage, type WasmChannel, type WasmClient } from "../wasm-client";
import { changedLines, withoutStaleComments } from "./text";
import type { Draft } from "./view";

const RUN_TAG = "script";
const ORDERS_TAG = "orders";
/** The search stops at its memory limit much earlier, and the user can cancel it. */
const ORDERS_TIMEOUT_MS = 600_000;

/** The data of the stage. */
export interface Stage {
  view: View;
  script: ScriptRun;
}

/** The reason why a script cannot run, with the numbers of the lines at fault. */
export interface Problem {
  message: string;
  lines: number[];
}

interface Finished {
  kind: "finished";
  /** What each step did. */
  text: string;
  /** The file that gives this run, its verdict and its captions on the command line. */
  saved: string;
  /** The indices of the lines that do not apply to this run. */
  unusedLines: number[];
  hasFalseStatement: boolean;
  /** A strategy under which a replay has passed, if this run fails. */
  fix: string | null;
  /** An option under which a refused step has succeeded, and the lines that choose the strategy with that option. */
  permission: { step: number; option: string; setup: string[] } | null;
  /** The strategies that can run the script. */
  strategies: string[];
}

type ScriptResponse =
  | (Finished & { figure: string })
  | { kind: "unfinished"; problem: Problem; start: { figure: string; steps: number } | null };

export type FinishedResult = Finished & { stage: Stage };

/** An unfinished script has no verdict. Its stage has the steps before the problem. */
export type Result = FinishedResult | { kind: "unfinished"; problem: Problem; stage: Stage | undefined };

/** The result of trying every order. */
export interface Orders {
  summary: string;
  remarks: string[];
  /** A script that shows the violation, if there is one. */
  script: string | null;
}

export interface Search {
  /** Resolves to `undefined` if the search is cancelled. */
  result: Promise<Orders | undefined>;
  cancel: () => void;
}

export const failure = (message: string): Result => ({
  kind: "unfinished",
  problem: { message, lines: [] },
  stage: undefined,
});

async function loadStage(figure: string): Promise<Stage> {
  const data = new DOMParser().parseFromString(figure, "text/html").querySelector("script");
  const view = data === null ? undefined : at((await loadReport(data)).views, 0);
  if (view?.script === undefined) throw new Error("the simulator has returned no script");
  await Promise.all(FONTS.map((font) => document.fonts.load(font)));
  return { view, script: view.script };
}

/** Returns a stage that ends after a number of steps, without a verdict. */
function cutAfter({ view, script }: Stage, steps: number): Stage {
  // The lines that choose the strategy may be among the unfinished ones.
  const cut = { ...script, isUnfinished: true, accounts: script.accounts.with(0, []) };
  const stage = view.stage && { ...view.stage, moments: view.stage.moments.slice(0, steps + 1) };
  return { view: { ...view, stage, script: cut }, script: cut };
}

export class ScriptSimulator {
  private readonly channel: WasmChannel;

  constructor(
    private readonly wasm: WasmClient,
    /** The scripts whose comments are captions only as long as their steps are unchanged. */
    private readonly originals: string[],
  ) {
    this.channel = wasm.channel();
  }

  private params({ text, strategy }: Draft): Draft {
    return { text: withoutStaleComments(text, this.originals), strategy };
  }

  /** Runs a draft, with text that is `width` columns wide. Resolves to `undefined` if a later run replaces it before it starts. */
  async run(draft: Draft, width: number): Promise<Result | undefined> {
    this.channel.dropQueued(RUN_TAG);
    const params = this.params(draft);
    try {
      const request = { do: "script", ...params, width };
      const response = await this.channel.request<ScriptResponse>(RUN_TAG, request, true);
      if (response === undefined) return undefined;
      if (!("kind" in response)) return failure("the simulator is older than this page");
      if (response.kind === "unfinished") {
        const { problem, start } = response;
        const stage = start === null ? undefined : cutAfter(await loadStage(start.figure), start.steps);
        return { kind: "unfinished", problem, stage };
      }
      const unusedLines = [...response.unusedLines, ...changedLines(draft.text, params.text)];
      return { ...response, unusedLines, stage: await loadStage(response.figure) };
    } catch (error) {
      return failure(errorMessage(error));
    }
  }

  /** Resolves to whether each of the texts would run, and whether its step with the number `step` would have an effect. */
  async tryOffers(texts: string[], strategy: string, step: number): Promise<boolean[]> {
    const request = { do: "offers", texts, strategy, step };
    return (await this.channel.request<boolean[]>("offers", request, true).catch(() => undefined)) ?? [];
  }

  /** Resolves to the name and the contents of each slide's file: for the start, for each step and for the verdict. */
  async slides(draft: Draft): Promise<[string, string][]> {
    const request = { do: "slides", ...this.params(draft) };
    return (await this.channel.request<[string, string][]>("slides", request)) ?? [];
  }

  /** Tries every order in a worker of its own, so that the editor can go on using the first one. */
  tryEveryOrder(draft: Draft): Search {
    const client = this.wasm.fork();
    const result = client
      .request<Orders>(ORDERS_TAG, { do: "orders", ...this.params(draft) }, true, ORDERS_TIMEOUT_MS)
      .catch((error: unknown) => ({ summary: `? ${errorMessage(error)}`, remarks: [], script: null }))
      .finally(() => client.terminateWorker());
    return { result, cancel: () => client.cancel(ORDERS_TAG) };
  }
}
