// The form for editing a scenario's times, options and seed.

import type { OptionChoices, View } from "../data";
import type { EditSession } from "./session";
import { asList, formatValue, getPath, operatorLabel, ScenarioSource, type Json } from "./source";
import { htmlEl } from "../dom";

interface Field {
  path: string;
  name: string;
}

function editableFields(scenario: ScenarioSource, session: EditSession, view: View): Field[] {
  const json = scenario.toFile({});
  const list = (path: string): Json[] => asList(getPath(json, path));
  const text = (path: string): string => {
    const value = getPath(json, path);
    return typeof value === "string" || typeof value === "number" ? String(value) : "";
  };
  const isEditable = ({ path }: Field): boolean => {
    const value = scenario.valueAt(path, session.edits);
    if (value === undefined || value === null) return false;
    return [value].flat().every((item) => typeof item !== "object");
  };
  const operations = list("clients").flatMap((_, client) =>
    list(`clients/${client}/operations`).map((_, index) => ({
      path: `clients/${client}/operations/${index}/at`,
      name: `${text(`clients/${client}/name`)}: ${text(`clients/${client}/operations/${index}/f`)} ${text(`clients/${client}/operations/${index}/arg`)}`.trimEnd(),
    })),
  );
  const faults = list("faults").flatMap((_, index) => {
    const label = text(`faults/${index}/label`) || `fault ${index + 1}`;
    return [
      { path: `faults/${index}/at`, name: label },
      { path: `faults/${index}/until`, name: `${label}, end` },
      { path: `faults/${index}/crash/restart`, name: `${label}, restart` },
    ];
  });
  const variant = `variants/${scenario.variantIndex(view)}`;
  const operatorActions = [`${variant}/operator`, "operator"].flatMap((path) =>
    list(path).map((item, index) => ({
      path: `${path}/${index}/at`,
      name: operatorLabel(item) ?? `operator command ${index + 1}`,
    })),
  );
  const settings = getPath(json, `${variant}/strategy/options`);
  const options =
    typeof settings === "object" && settings !== null
      ? Object.keys(settings).map((name) => ({
          path: `${variant}/strategy/options/${name}`,
          name: name.replaceAll("_", " "),
        }))
      : [];
  const timingFields = [
    { path: "cluster/network/latency", name: "latency between nodes" },
    { path: "cluster/network/clients/latency", name: "latency to clients" },
    { path: "duration", name: "duration" },
  ];
  return [...operations, ...faults, ...operatorActions, ...options, ...timingFields].filter(isEditable);
}

/** Parses input as JSON (`3`, `true`, `["15ms", "30ms"]`), or returns it as a string (`15ms`). */
function parseFieldValue(text: string): Json {
  try {
    return JSON.parse(text) as Json;
  } catch {
    return text;
  }
}

/** Renders an input for each editable parameter of the scenario. */
export function renderParameterForm(
  session: EditSession,
  scenario: ScenarioSource,
  choices: OptionChoices,
): HTMLElement {
  const { view } = session;
  const strategy = `variants/${scenario.variantIndex(view)}/strategy`;
  const optionChoices = Object.entries(choices[formatValue(scenario.valueAt(`${strategy}/name`, {}))] ?? {});
  const renderField = (path: string, name: string, value: string): HTMLElement => {
    const values = optionChoices
      .find(([option]) => path === `${strategy}/options/${option}`)?.[1]
      .map(String);
    const options = [...new Set([...(values ?? []), value])].map((text) => new Option(text));
    const input =
      values === undefined
        ? htmlEl("input", {
            type: "text",
            value,
            name: path,
            spellcheck: "false",
            autocomplete: "off",
            inputmode: path === "seed" ? "numeric" : "text",
          })
        : htmlEl("select", { name: path }, ...options);
    input.value = value;
    input.addEventListener("change", () => {
      const text = input.value.trim();
      session.commit({ [path]: path === "seed" ? text : parseFieldValue(text) });
    });
    return htmlEl("label", {}, htmlEl("span", {}, name), input);
  };
  const inputs = editableFields(scenario, session, view).map(({ path, name }) =>
    renderField(path, name, formatValue(scenario.valueAt(path, session.edits))),
  );
  return htmlEl("div", { class: "fields" }, renderField("seed", "seed", view.seed ?? ""), ...inputs);
}
