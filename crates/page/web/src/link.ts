// Encodes the state of a report in the URL fragment, so that a link reopens the same view.

import type { Viewport } from "./timeline/types";
import type { Report, Source } from "./data";
import { toNamedEdits, resolveNamedEdits } from "./link-paths";
import { encodedEdits, readEdits } from "./migrate";
import { sourceToJson, type Edits } from "./editor/source";

/** A search whose result replaces the run. */
export interface Search {
  kind: "shrink" | "explore";
  /** The fragment that describes the view of that result. */
  fragment: string;
}

/** Everything that determines what a report shows. */
export interface ViewState {
  /** The index of the variant. */
  view: number;
  viewport: Viewport;
  /** The changes to the source, including the seed. */
  edits: Edits;
  /** A warning to display if the link does not match this report, or an empty string. */
  warning: string;
  /** The current walkthrough step, starting at 1. Absent if the walkthrough is closed. */
  step?: number | undefined;
  /** The encoded attempt in the playground. Absent if the playground is closed. */
  attempt?: string | undefined;
  search?: Search | undefined;
}

/** Encodes a value as JSON in URL-safe base64. */
export const encodeJson = (value: unknown): string =>
  btoa(String.fromCharCode(...new TextEncoder().encode(JSON.stringify(value))))
    .replaceAll("+", "-")
    .replaceAll("/", "_")
    .replace(/=+$/, "");

/** Reverses `encodeJson`. Returns `undefined` if the text is malformed. */
export function decodeJson(encoded: string): unknown {
  try {
    const bytes = Uint8Array.from(atob(encoded.replaceAll("-", "+").replaceAll("_", "/")), (char) =>
      char.charCodeAt(0),
    );
    return JSON.parse(new TextDecoder().decode(bytes));
  } catch {
    return undefined;
  }
}

/** Caches encoded edits. The fragment is updated on every redraw, but the edits rarely change. */
const encodedEditsCache = new WeakMap<Edits, string>();

function encodeEdits(source: Source, edits: Edits): string {
  const encoded = encodedEditsCache.get(edits) ?? encodeJson(toNamedEdits(sourceToJson(source), edits));
  encodedEditsCache.set(edits, encoded);
  return encoded;
}

/**
 * Formats a fragment such as `raft&moment=4` or `raft&from=0&to=97&at=45&all&engine=2&changes=…`. Times are
 * in the report's unit, and edits use named paths.
 */
export function formatFragment(report: Report, state: ViewState): string {
  const { view, viewport, edits, step, attempt, search } = state;
  const viewData = report.views[view];
  if (viewData === undefined) return "";
  const parts = [encodeURIComponent(viewData.name)];
  if (step !== undefined) parts.push(`moment=${step}`);
  if (viewport.from !== viewData.window[0] || viewport.to !== viewData.window[1])
    parts.push(`from=${Math.round(viewport.from)}`, `to=${Math.round(viewport.to)}`);
  if (viewport.cursor !== null) parts.push(`at=${Math.round(viewport.cursor)}`);
  if (viewport.operation !== null) parts.push(`op=${viewport.operation}`);
  if (viewport.key !== undefined) parts.push(`key=${viewport.key}`);
  if (viewport.showAllMessages) parts.push("all");
  if (viewport.showAllFaults === true) parts.push("faults");
  if (report.source !== null && Object.keys(edits).length > 0)
    parts.push(`engine=${report.engine}`, `changes=${encodeEdits(report.source, edits)}`);
  if (attempt !== undefined) parts.push(`play=${attempt}`);
  if (search !== undefined) parts.push(`search=${search.kind}/${search.fragment}`);
  return parts.join("&");
}

/** Returns the encoded attempt in a URL fragment, if there is one. */
export const linkedAttempt = (hash: string): string | undefined => /&play=([^&]*)/.exec(hash)?.[1];

/** Parses a link's edits. Applies all or none of them, because a subset would show a different run. */
function parseEdits(report: Report, parts: string[]): { edits: Edits; warning: string } {
  const getParam = (name: string): string | undefined =>
    parts.find((part) => part.startsWith(`${name}=`))?.slice(name.length + 1);
  const encoded = encodedEdits(getParam);
  if (encoded === undefined) return { edits: {}, warning: "" };
  const fallbackNote = "Showing the original run.";
  if (report.source === null)
    return { edits: {}, warning: `This link contains edits, but the report is read-only. ${fallbackNote}` };
  const json = sourceToJson(report.source);
  const namedEdits = readEdits(json, decodeJson(encoded));
  if (namedEdits === undefined) return { edits: {}, warning: `This link is malformed. ${fallbackNote}` };
  const { edits, missing } = resolveNamedEdits(json, namedEdits);
  if (missing.length > 0)
    return {
      edits: {},
      warning: `This link edits items that are not in this report (${missing.join(", ")}). ${fallbackNote}`,
    };
  const engineVersion = getParam("engine");
  const versionDiffers = engineVersion !== undefined && engineVersion !== String(report.engine);
  return {
    edits,
    warning: versionDiffers
      ? `This link was created with engine version ${engineVersion}, but this report uses version ${report.engine}. The same edits may produce a different run.`
      : "",
  };
}

/** Returns the name of the variant with which a fragment starts. */
export function linkedVariant(hash: string): string {
  const [name = ""] = hash.replace(/^#/, "").split("&");
  try {
    return decodeURIComponent(name);
  } catch {
    // The escape sequence is malformed, so use the name as it is.
    return name;
  }
}

/** Parses a fragment. Invalid parts are ignored, with a warning if they refer to a variant or to edits. */
export function parseFragment(report: Report, whole: string): ViewState {
  const [hash = "", kind, fragment = ""] = whole.split(/&search=(shrink|explore)\/(.*)/);
  const parts = hash.split("&").slice(1);
  const decoded = linkedVariant(hash);
  const namedViewIndex = report.views.findIndex((view) => view.name === decoded);
  const view =
    namedViewIndex < 0 ? Math.min(Math.max(report.open, 0), report.views.length - 1) : namedViewIndex;
  const params = new Map(parts.map((part) => [part.split("=")[0], Number(part.split("=")[1])]));
  const getNumber = (key: string): number | undefined => {
    const value = params.get(key);
    return value !== undefined && Number.isFinite(value) ? value : undefined;
  };
  const viewData = report.views[view];
  const [start, end] = viewData?.window ?? [0, 1];
  const [from, to] = [getNumber("from") ?? start, getNumber("to") ?? end];
  const operation = getNumber("op");
  const isValidOperation = operation !== undefined && viewData?.operations.call[operation] !== undefined;
  const { edits, warning } = parseEdits(report, parts);
  // A fragment without a variant, such as `#moment=4`, opens the default variant's walkthrough.
  const step = /(?:^#?|&)moment=(\d+)/.exec(hash)?.[1];
  const attempt = linkedAttempt(hash);
  const object = viewData?.objects?.find(({ key }) => key === getNumber("key"));
  return {
    ...(attempt === undefined ? {} : { attempt }),
    ...(step === undefined ? {} : { step: Number(step) }),
    // A search of another run than the linked one would find something else.
    ...(kind !== undefined &&
      namedViewIndex >= 0 &&
      warning === "" && { search: { kind: kind as Search["kind"], fragment } }),
    view,
    edits,
    warning:
      namedViewIndex < 0 && decoded !== "" && !decoded.startsWith("moment=")
        ? `This link refers to the variant “${decoded}”, which is not in this report.`
        : warning,
    viewport: {
      from: from < to ? from : start,
      to: from < to ? to : end,
      cursor: getNumber("at") ?? null,
      ...(object && { key: object.key }),
      showAllMessages: params.has("all"),
      ...(params.has("faults") && { showAllFaults: true }),
      operation: isValidOperation ? operation : null,
    },
  };
}
