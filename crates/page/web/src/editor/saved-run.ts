// The scenario file of the run that a report shows, and the command that replays that run.

import type { Report, View } from "../data";
import {
  asList,
  formatValue,
  isObject,
  parseJsonLossless,
  type Edits,
  type Json,
  type ScenarioSource,
} from "./source";

/** Returns a name that no other run has, because a browser renames a second download of the same name. */
export function savedName(stem: string, { fingerprint }: View, extension: string): string {
  const safe = stem.replace(/[^\w-]/g, "-").replace(/^-+/, "") || "scenario";
  return `${safe}-${(fingerprint ?? "").slice(0, 8)}.${extension}`;
}

export const scenarioName = (source: ScenarioSource, view: View): string =>
  savedName(formatValue(source.valueAt("id", {})), view, "json");

/** Returns the command that replays a run from the file that `button` downloads. */
export const savedCommand = (name: string, { fingerprint }: View, button: string): string =>
  `anachron run ${name} --expect-run ${fingerprint ?? ""}  # download the file with “${button}”`;

/** Returns the edited scenario, in which the variant of `view` is the default, and each variant has the seed of its tab. */
export function savedScenario(report: Report, source: ScenarioSource, edits: Edits, view: View): Json {
  const file = source.toFile(edits);
  if (!isObject(file)) return file;

  const variants = asList(file.variants).filter(isObject);
  const tabs = [...report.views, ...(report.pending ?? [])];
  for (const variant of variants) {
    const seed = "seed" in edits ? view.seed : tabs.find(({ name }) => name === variant.name)?.seed;
    if (typeof seed === "string" && seed !== formatValue(variant.seed ?? 1))
      variant.seed = parseJsonLossless(seed);
  }
  file.variants = variants.toSorted((a, b) => Number(b.name === view.name) - Number(a.name === view.name));

  // The claims are about the scenario as it was written.
  if (JSON.stringify(file) !== JSON.stringify(source.toFile({}))) delete file.claims;
  return file;
}
