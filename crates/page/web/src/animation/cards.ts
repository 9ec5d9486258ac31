// Cards for the walkthrough: a node with its role, values and log, and a client with its recent operations.

import { at, type NodeState, type WalkthroughStep } from "../data";
import { svgEl } from "../dom";
import type { CenteredBox } from "./layout";
import { drawLog, logHeight } from "./log";
import { drawCross, drawPath, truncateText, drawText, measureText, type Group } from "./shapes";
import { isDown, isLeader, isPaused, type Operation, type Run } from "./run";

/** The highlights that a step applies to the node cards. */
export interface Highlights {
  /** The acknowledged writes that some node is missing, as `"<key index> <value>"`. */
  missing: Set<string>;
  /** The nodes that returned an anomalous result. */
  anomalousNodes: Set<number>;
  /** The current step, if it shows an election. */
  election: WalkthroughStep | undefined;
}

/** Draws a node's values in a row, highlighting anomalous ones and writes that some node is missing. */
function drawValues(
  state: NodeState,
  box: CenteredBox,
  maxSize: number,
  node: number,
  run: Run,
  highlights: Highlights,
): Group {
  const group = svgEl("g");
  const [left, right] = [box.x - box.width / 2 + maxSize * 0.5, box.x + box.width / 2 - maxSize * 0.2];
  const anomalousKeys = run.anomalousKeys();
  const hasSeveralKeys = state[4].length > 1;
  // A transaction's result is not tied to one key, so highlight all of them.
  const hasTransactions = run.walkthrough.operations.some(
    (index) => at(run.view.labels, at(run.view.operations.label, index)).verb === "txn",
  );
  const format = (key: number | null, value: string): string => {
    const name = key === null ? "" : (run.view.keys[key] ?? "");
    return name === "" ? value : hasSeveralKeys ? `${name}=${value}` : `${name} = ${value}`;
  };
  // Shrink the text, within limits, until every value and timestamp fits.
  const widthPerSize = state[4].reduce(
    (sum, [key, value, timestamp]) =>
      sum +
      measureText(format(key, value), 1) +
      0.8 +
      (timestamp === "" ? 0 : measureText(timestamp, 0.8, false) + 0.6),
    0,
  );
  const size = Math.min(maxSize, Math.max((right - left) / widthPerSize, maxSize * 0.55, 11));
  let x = left;
  for (const [key, value, timestamp] of state[4]) {
    const fullText = format(key, value);
    const label =
      truncateText(fullText, right - x - size * 0.6, size) ||
      truncateText(value, right - x - size * 0.6, size);
    if (label === "") break;
    const tone =
      highlights.anomalousNodes.has(node) &&
      (!hasSeveralKeys || hasTransactions || anomalousKeys.has(key ?? -1))
        ? "got"
        : highlights.missing.has(`${key} ${value}`)
          ? "want"
          : "";
    const width = measureText(label, size);
    if (tone !== "")
      group.append(
        svgEl("rect", {
          x: x - size * 0.2,
          y: box.y - size * 0.66,
          width: width + size * 0.6,
          height: size * 1.32,
          rx: 6,
          class: `held ${tone}`,
        }),
      );
    group.append(
      drawText(x + (tone === "" ? 0 : size * 0.11), box.y + size * 0.36, label, {
        size,
        bold: true,
        class: tone === "" ? "" : "on",
      }),
    );
    x += width + size * (tone === "" ? 0.45 : 0.75);
    const timestampText = truncateText(timestamp, right - x, size * 0.8, false);
    if (timestampText !== timestamp || timestamp === "") continue;
    group.append(drawText(x, box.y + size * 0.36, timestampText, { size: size * 0.8, class: "dim" }));
    x += measureText(timestampText, size * 0.8, false) + size * 0.6;
  }
  return group;
}

/** Draws as many annotations as fit on one line. Returns nothing if not even the first fits. */
function drawAnnotations(
  annotations: string[],
  x: number,
  y: number,
  maxWidth: number,
  size: number,
): SVGElement[] {
  const lines = annotations.map((_, index) => annotations.slice(0, index + 1).join(" · "));
  const line = lines.findLast((candidate) => measureText(candidate, size, false) <= maxWidth);
  return line === undefined ? [] : [drawText(x, y, line, { size, class: "dim facts" })];
}

export function drawNodeCard(
  index: number,
  state: NodeState,
  annotations: string[],
  box: CenteredBox,
  run: Run,
  highlights: Highlights,
  narrow: boolean,
): Group {
  const { x, y, width, height } = box;
  const size = box.textSize ?? (narrow ? (height > 80 ? 14 : 11) : height > 140 ? 21 : height > 90 ? 17 : 15);
  const [down, leader] = [isDown(state), isLeader(state)];
  const className = down ? "down" : leader ? "lead" : state[1].endsWith("candidate") ? "candidate" : "";
  const group = svgEl(
    "g",
    { class: `server ${className}`, "data-server": index },
    svgEl("rect", { x: x - width / 2, y: y - height / 2, width, height, rx: narrow ? 8 : 12, class: "body" }),
  );
  const top = y - height / 2 + size * 1.35;
  const right = x + width / 2 - size * 0.7;
  const name = truncateText(at(run.view.nodes, index).name, width * 0.6, size * 1.25);
  group.append(drawText(x - width / 2 + size * 0.7, top, name, { size: size * 1.25, bold: true }));
  const maxWidth = width - measureText(name, size * 1.25) - size * 2.2;
  const term = state[2] > 0 ? state[2] : undefined;
  const role = state[1] === "replica" || state[1] === "" ? "" : state[1].replace("instance", "lock server");
  const termName = term === undefined ? "" : (run.view.terms?.[term] ?? `term ${term}`);
  const statusTexts = down
    ? ["down"]
    : isPaused(state)
      ? ["paused"]
      : term === undefined
        ? [role]
        : [`${role} · ${termName}`, role];
  const label =
    statusTexts.find((text) => measureText(text, size * 0.9, false) <= maxWidth - (down ? size : 0)) ?? "";
  group.append(drawText(right, top, label, { size: size * 0.9, anchor: "end", class: "dim" }));
  if (down && label !== "")
    group.append(
      drawCross(
        right - measureText(label, size * 0.9, false) - size * 0.75,
        top - size * 0.3,
        size * 0.3,
        "",
      ),
    );
  const left = x - width / 2 + size * 0.7;
  const innerWidth = width - size * 1.4;
  // Rows from the bottom up: annotations, the log, and the values in the space that remains.
  let bottom = y + height / 2 - size * 0.3;
  const { election } = highlights;
  const votes =
    election?.nodes[0] === index && election.votes.length > 1
      ? [`${election.votes.length} of ${run.view.nodes.length} votes`]
      : [];
  const isDetailed = run.isLive || run.isScript;
  // In the playground and in a script, a term that does not fit in the header moves to the annotations.
  const movedTerm = isDetailed && !down && !label.includes(termName) ? [termName] : [];
  const annotationSize = Math.max(
    size * (run.isLive && state[5].length === 0 ? 0.95 : 0.78),
    narrow ? (isDetailed ? 12 : 10) : 13,
  );
  const facts = run.isScript ? [...annotations, ...movedTerm] : [...movedTerm, ...votes, ...annotations];
  const annotationLine = drawAnnotations(
    run.hasState ? facts : ["state not reported"],
    left,
    bottom - annotationSize * 0.3,
    innerWidth,
    annotationSize,
  );
  if (height > 70) {
    group.append(...annotationLine);
    bottom -= annotationSize * 1.3;
  }
  const logSize = narrow ? (isDetailed ? 12 : 10) : size * (run.showsTerms && run.showsDisks ? 0.72 : 0.8);
  if (state[5].length > 0 && height > 90) {
    bottom -= logHeight(run, logSize);
    group.append(drawLog(state, run, { left, top: bottom, maxWidth: innerWidth }, logSize));
  }
  const valueTop = top + size * 0.3;
  const valueSize = Math.min(narrow ? 18 : height > 140 ? 30 : 22, (bottom - valueTop) / 1.4);
  group.append(drawValues(state, { ...box, y: (valueTop + bottom) / 2 }, valueSize, index, run, highlights));
  return group;
}

/** Draws a clock on the top edge of a node's card, with a label that says how far it is off. */
export function drawSkew(text: string, { x, y, width, height }: CenteredBox, size: number): Group {
  const radius = size * 0.6;
  const labelWidth = measureText(text, size) + size * 2.4;
  const left = x + width / 2 - labelWidth - 4;
  const middle = y - height / 2 - size * 0.25;
  const centre = left + size * 0.9;
  return svgEl(
    "g",
    { class: "skew" },
    svgEl("rect", { x: left, y: middle - size * 0.8, width: labelWidth, height: size * 1.6, rx: size * 0.8 }),
    svgEl("circle", { cx: centre, cy: middle, r: radius }),
    drawPath(`M${centre} ${middle - radius * 0.7}V${middle}h${radius * 0.6}`, ""),
    drawText(left + size * 1.8, middle + size * 0.36, text, { size, bold: true }),
  );
}

/**
 * Returns an operation's text at `time`, which includes the result once the operation has returned. An
 * operation that never returns is shown as pending while it is the client's latest (`isLast`), and as unknown
 * after that.
 */
function operationStatus(
  { requestText, text, end, outcome, hasTimedOut }: Operation,
  time: number,
  isLast: boolean,
): string {
  if (end > time && (isLast || end !== Infinity)) return `${requestText} …`;
  if (end <= time && outcome === "o") return text;
  return `${requestText}: ${end <= time && outcome === "f" ? "failed" : hasTimedOut === true ? "timed out" : "unknown"}`;
}

export function drawClientCard(
  index: number,
  time: number,
  box: CenteredBox,
  run: Run,
  showsAnomaly: boolean,
  narrow: boolean,
): Group {
  const size = narrow ? 15 : run.clients.length > 5 ? 19 : 24;
  const started = run.operations.filter((operation) => operation.client === index && operation.call <= time);
  const isAnomalous = (operation: Operation): boolean => showsAnomaly && operation.tone === "got";
  const name = truncateText(run.view.clients[index] ?? "", narrow ? box.width - 16 : 100, size) || "…";
  const [width, height] = [Math.max(size * 2.1, measureText(name, size) + size), size * 2];
  // In a script, the name is to the right of the operations, where the client's messages end.
  const isMirrored = run.isScript && !narrow;
  const left = narrow
    ? box.x - width / 2
    : isMirrored
      ? box.x + box.width / 2 - width
      : box.x - box.width / 2;
  const group = svgEl(
    "g",
    { class: `client ${started.some(isAnomalous) ? "got" : ""}` },
    svgEl("rect", { x: left, y: box.y - height / 2, width, height, rx: height / 2 }),
    drawText(left + width / 2, box.y + size * 0.36, name, { size, anchor: "middle", bold: true }),
  );
  const maxLines = narrow ? 1 : run.clients.length < 4 ? 3 : run.clients.length < 6 ? 2 : 1;
  // A transaction gets one line per step, so that every value that it read is visible.
  const last = started.at(-1);
  const steps =
    last?.requestText === "txn" && !narrow && last.end <= time && last.outcome === "o"
      ? last.value.split(", ")
      : [];
  const shown =
    last !== undefined && steps.length > 0 && steps.length <= maxLines + 1
      ? steps.map((fullText) => ({ operation: last, fullText }))
      : started.slice(-maxLines).map((operation) => ({
          operation,
          fullText: operationStatus(operation, time, operation === last),
        }));
  shown.forEach(({ operation, fullText }, line) => {
    const isLast = operation === last;
    const maxWidth = narrow ? box.width - 6 : box.width - width - 14;
    const maxSize = narrow ? 13 : size * 0.9;
    const fontSize = Math.max(Math.min(maxSize, (maxWidth - 1) / measureText(fullText, 1)), maxSize * 0.7);
    const y = narrow ? box.y + 36 : box.y + fontSize * 0.36 + (line - (shown.length - 1) / 2) * maxSize * 1.3;
    const label = truncateText(fullText, maxWidth, fontSize) || "…";
    const labelWidth = measureText(label, fontSize);
    const x = narrow ? box.x : isMirrored ? left - 14 - labelWidth : left + width + 14;
    // A script also marks the other reads that the explanation names.
    const isMarked = isAnomalous(operation) || (showsAnomaly && run.isScript && operation.tone !== "");
    if (isMarked) {
      group.append(
        svgEl("rect", {
          x: (narrow ? x - labelWidth / 2 : x) - 6,
          y: y - fontSize,
          width: labelWidth + 12,
          height: fontSize * 1.34,
          rx: 5,
          class: `held ${operation.tone}`,
        }),
      );
    }
    group.append(
      drawText(x, y, label, {
        size: fontSize,
        anchor: narrow ? "middle" : "start",
        bold: isLast || isMarked,
        class: isMarked ? "on" : isLast ? "" : "faint",
      }),
    );
  });
  return group;
}
