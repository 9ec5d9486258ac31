// The panel with a legal order of the operations, and the state before and after the selected one.

import { at, type ObjectResult, type OrderStep, type View } from "../data";
import { describeOperation, opLabel, summarizeOperation } from "../describe";
import { htmlEl } from "../dom";
import { buttonEl, headingRow, smallPrint, tableEl } from "../elements";
import type { Viewport } from "../timeline/types";

/** The number of steps that the panel lists at a time. */
const LISTED_STEPS = 8;

export const objectOf = (view: View, operation: number): ObjectResult | undefined =>
  view.objects?.find(({ key }) => key === view.operations.key[operation]);

/** Says where an operation is in the order, or why it is not there. */
function describePlace(view: View, object: ObjectResult, operation: number): string[] {
  const step = object.steps.find((other) => other.operation === operation);
  if (object.blocked?.operation === operation) return ["No legal order explains this result."];
  if (view.anomalies?.operations.includes(operation)) return ["This result is anomalous."];
  if (step !== undefined)
    return step.before === null || step.after === null
      ? ["The report does not have the state at this step."]
      : [`State before: ${step.before}`, `State after: ${step.after}`];
  if (view.operations.outcome[operation] === "f") return ["It had no effect."];
  if (object.verdict === "linearizable") return ["In this linearization, it never takes effect."];
  return ["It has not taken effect when the legal order ends."];
}

export function renderSelection(view: View, { operation }: Viewport): HTMLElement[] {
  if (operation === null || operation >= view.operations.call.length) return [];
  const object = objectOf(view, operation);
  const place = object === undefined ? [] : describePlace(view, object, operation);
  const description = htmlEl("span", {}, describeOperation(view, operation));
  return [
    htmlEl("p", { class: "selection small" }, description, ...place.map((text) => htmlEl("b", {}, text))),
  ];
}

/** Returns the steps around the selection, or else those before the violation or at the start of the visible range. */
function listedSteps({ steps, verdict }: ObjectResult, viewport: Viewport): OrderStep[] {
  const selected = steps.findIndex(({ operation }) => operation === viewport.operation);
  let first =
    verdict === "linearizable" ? steps.findLastIndex(({ point }) => point < viewport.from) + 1 : Infinity;
  if (selected >= 0) first = selected - LISTED_STEPS / 2;
  first = Math.max(Math.min(first, steps.length - LISTED_STEPS), 0);
  return steps.slice(first, first + LISTED_STEPS);
}

/** Returns the object that the user has chosen, or else the failing one or the first in the visible range. */
function currentObject(view: View, { operation, key, from, to }: Viewport): ObjectResult | undefined {
  if (operation !== null) return objectOf(view, operation);
  if (key !== undefined) return view.objects?.find((object) => object.key === key);
  const isOfInterest = ({ verdict, steps }: ObjectResult): boolean =>
    verdict !== "linearizable" || steps.some(({ point }) => from <= point && point <= to);
  return view.objects?.find(isOfInterest) ?? view.objects?.[0];
}

export function renderOrder(view: View, viewport: Viewport): HTMLElement[] {
  const object = currentObject(view, viewport);
  // The explanation lists all of a short linearization.
  if (object === undefined || view.points.length > 0) return [];
  const { blocked, length } = object;
  const repeatsCounterexample =
    blocked !== null && object.steps.every(({ operation }) => view.numbered.includes(operation));
  if (repeatsCounterexample && viewport.operation === null) return [];
  const row = (mark: string, operation: number, state: string, tone = ""): HTMLElement => {
    const rank = view.numbered.indexOf(operation);
    const text = summarizeOperation(view, operation) + (rank < 0 ? "" : ` (${opLabel(rank)})`);
    return htmlEl(
      "tr",
      { class: tone, "aria-current": operation === viewport.operation ? "true" : undefined },
      htmlEl("td", {}, mark),
      htmlEl("td", {}, buttonEl({ "data-select": operation }, text)),
      htmlEl("td", {}, state),
    );
  };
  const steps = listedSteps(object, viewport);
  const rows = steps.map(({ position, operation, after }) =>
    row(String(position + 1), operation, after ?? ""),
  );
  if (blocked !== null && steps.at(-1) === object.steps.at(-1))
    rows.push(row("✗", blocked.operation, blocked.state ?? "", "got"));
  if (rows.length === 0) return [];
  const partial = blocked === null ? "Longest legal order found" : "A legal order up to the violation";
  const title = object.verdict === "linearizable" ? "Linearization" : partial;
  const scope = view.keys.length > 1 ? ` on key ${at(view.keys, object.key)}` : "";
  const advice = length > steps.length ? " Select one to see its neighbours." : "";
  return [
    // The explanation of a linearizable history is the heading of its order.
    ...(view.verdict === "linearizable" ? [] : [htmlEl("h2", {}, title)]),
    tableEl(headingRow(["#", "Operation", "State"]), rows),
    smallPrint(`${length.toLocaleString("en")} step${length === 1 ? "" : "s"}${scope}.${advice}`),
  ];
}
