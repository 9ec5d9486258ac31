// The part of the side panel that describes a preset, and has the size of its cluster and its main options.

import { htmlEl, present } from "../dom";
import { formatValue, type Json } from "../editor/source";
import { isSameSetup, isUnchanged, type Setup } from "./attempt";
import { select } from "./controls";
import { GUIDES } from "./guides";
import { MAIN_OPTIONS } from "./options";
import { clusterKind, startOptions, type Preset } from "./presets";

/** Renders the preset's rule and, if `withSuggestion` is set, an experiment. Each is omitted where it may not hold. */
export function renderGuide({ id }: Preset, setup: Setup, withSuggestion: boolean): HTMLElement[] {
  const [rule, suggestion] = GUIDES[id] ?? ["", ""];
  if (!isUnchanged(setup)) return [htmlEl("p", {}, "You have changed this strategy’s options.")];
  const isAsStarted = isSameSetup(setup, { preset: id, options: startOptions(id) });
  const experiment = htmlEl("p", { class: "suggestion" }, htmlEl("b", {}, "Try this."), ` ${suggestion}`);
  return present(htmlEl("p", {}, rule), withSuggestion && isAsStarted && experiment);
}

function renderChoice(
  name: string,
  values: Json[],
  current: Json,
  choose: (value: Json) => void,
): HTMLElement {
  const label = (value: Json): string => (value === null ? "never" : formatValue(value));
  const menu = select(name, values.map(label), label(current));
  menu.addEventListener("change", () => choose(values[menu.selectedIndex] ?? null));
  return htmlEl("label", {}, name, menu);
}

/** Renders a menu for each main option and, if the cluster `canResize`, for its size. */
export function renderSettings(
  preset: Preset,
  setup: Setup,
  canResize: boolean,
  change: (changes: Setup) => void,
): HTMLElement[] {
  const noun = clusterKind(preset.strategy) === "locks" ? "lock servers" : "nodes";
  const size = renderChoice(noun, [3, 5], setup.five === true ? 5 : 3, (count) =>
    change({ five: count === 5 || undefined }),
  );
  const menus = Object.entries(MAIN_OPTIONS[preset.strategy] ?? {}).map(([name, values]) => {
    const usual = preset.options[name] ?? values[0] ?? null;
    const { [name]: current = usual, ...others } = setup.options ?? {};
    return renderChoice(name, values, current, (value) =>
      change({ options: value === usual ? others : { ...others, [name]: value } }),
    );
  });
  return canResize ? [size, ...menus] : menus;
}
