// The menus of actions for a node and for a message.

import { isDown, isLeader, isPaused } from "../animation/run";
import { at } from "../data";
import { htmlEl, present } from "../dom";
import { formatValue, type Json } from "../editor/source";
import { formatDuration, formatTime } from "../time";
import type { Command } from "./actions";
import { button, row, select } from "./controls";
import type { Flight, LiveRun } from "./live-run";
import { obeysPromotions } from "./moments";
import { MAX_NODES_WITH_LINK_BUTTONS } from "./targets";

export interface Menu {
  title: string;
  content: HTMLElement[];
}

export interface MenuContext {
  run: LiveRun;
  time: number;
  /** The values to suggest for writes before any others. */
  values: Json[];
  act: (command: Command) => void;
  /** Says why a request cannot be sent. */
  reject: (reason: string) => void;
}

/** The names for clients that the user adds. */
const CLIENT_NAMES = ["Ann", "Bob", "Cat", "Dan", "Eve", "Fay"];
const WITHOUT_ARGUMENT = ["read", "delete", "acquire", "release", "dequeue"];
/** The size of a delay or a clock shift, in multiples of the latency. */
const JUMP_LATENCIES = 10;

const capitalize = (text: string): string => text.charAt(0).toUpperCase() + text.slice(1);
const note = (text: string): HTMLElement => htmlEl("p", { class: "dim" }, text);
const parseValue = (text: string): Json => (/^-?\d{1,15}$/.test(text) ? Number(text) : text);

/** Parses an operation's argument: `5`, `db1`, `1 2` for a compare-and-set, or `r x, w y 1` for a transaction. */
function parseArgument(f: string, text: string, model: string): Json {
  const words = (part: string): Json[] =>
    part
      .trim()
      .split(/[\s,]+/)
      .map(parseValue);
  if (f === "txn") return text.split(/[,;]/).map(words);
  if (f === "cas") return words(text);
  return f === "append" && model === "key-value" ? text : parseValue(text);
}

/** Says what is wrong with an argument, in the syntax of its field. */
function argumentProblem(f: string, text: string): string | undefined {
  if (f === "cas" && text.split(/[\s,]+/).length !== 2)
    return "Give the expected and the new value, as in “1 2”.";
  const isStep = (step: string): boolean => /^(r\s+\S+|(w|append)\s+\S+\s+\S+)$/.test(step);
  const invalid = f === "txn" ? text.split(/\s*[,;]\s*/).find((step) => !isStep(step)) : undefined;
  return invalid === undefined
    ? undefined
    : `“${invalid}” is not a step. Use “r x” to read x and “w x 1” to write it, with commas between steps.`;
}

/** Suggests an argument with a value that has not been used, so that a read shows which write it saw. */
function suggestArgument(f: string, { run, time, values }: MenuContext): string {
  const used = run.operations
    .filter(({ call }) => call <= time)
    .flatMap(({ text }) => text.match(/[\w-]+/g) ?? []);
  const numbers = used.map(Number).filter(Number.isSafeInteger);
  const highest = Math.max(0, ...numbers);
  const fresh = formatValue(values.find((value) => !used.includes(formatValue(value))) ?? highest + 1);
  if (f === "txn") {
    const [first = "x", second = first] = run.outcome.keys.filter((key) => key !== "database");
    return `r ${first}, w ${second} ${fresh}`;
  }
  if (f === "cas") return `${highest} ${fresh}`;
  return f === "increment" ? "1" : ["remove", "contains", "resign"].includes(f) ? String(highest) : fresh;
}

/** Renders the choice of client and key, and a form for each operation of the model. */
function requestForms(node: string, context: MenuContext): HTMLElement[] {
  const { run, time, act } = context;
  const { clients, nodes } = run.view;
  const { file, keys, operations } = run.outcome;
  const busy = run.pendingAt(time).map(({ client }) => at(clients, client));
  const spare = CLIENT_NAMES.find(
    (name) => !clients.includes(name) && nodes.every((other) => other.name !== name),
  );
  const names = [...clients, ...(spare === undefined ? [] : [spare])];
  const client = select("Client", names, names.find((name) => !busy.includes(name)) ?? at(names, 0));
  const key = select("Key", keys, at(keys, 0));
  const hasKey = !operations.includes("txn");
  const forms = operations
    .toSorted((a, b) => Number(WITHOUT_ARGUMENT.includes(a)) - Number(WITHOUT_ARGUMENT.includes(b)))
    .map((f) => {
      const input = WITHOUT_ARGUMENT.includes(f)
        ? undefined
        : htmlEl("input", {
            value: suggestArgument(f, context),
            "aria-label": f === "txn" ? "Steps: r KEY or w KEY VALUE, separated by commas" : `Value to ${f}`,
            autocomplete: "off",
            autocapitalize: "off",
            required: "required",
          });
      const send = (): void => {
        if (input?.reportValidity() === false) return;
        const problem = argumentProblem(f, input?.value.trim() ?? "");
        if (problem !== undefined) {
          context.reject(problem);
          return;
        }
        const argument = input && { arg: parseArgument(f, input.value.trim(), formatValue(file.model)) };
        act({ do: "request", client: client.value, node, f, ...(hasKey && { key: key.value }), ...argument });
      };
      input?.addEventListener("keydown", (event) => {
        if (event.key !== "Enter") return;
        // The menu closes, and the key must not also activate the element that gets the focus.
        event.preventDefault();
        send();
      });
      const label = f === "txn" ? "Run transaction" : f === "cas" ? "Compare and set" : capitalize(f);
      return htmlEl("div", { class: "request" }, button(label, send, "primary"), input);
    });
  const keyChoice = hasKey && keys.length > 1 ? ["for", key] : [];
  return [htmlEl("p", { class: "row" }, "Send a request from", client, ...keyChoice), row(...forms)];
}

/** Renders the controls that separate a node, and any others that the user ticks, from the rest. */
function partitionControls(node: string, { run, time, act, reject }: MenuContext): HTMLElement[] {
  const others = run.view.nodes.map(({ name }) => name).filter((name) => name !== node);
  if (others.length < 2) return [];
  // Among three nodes, every partition isolates one of them.
  const boxes = (others.length > 2 ? others : []).map((value) =>
    htmlEl("input", { type: "checkbox", value }),
  );
  const isolate = (): void => {
    const companions = boxes.filter(({ checked }) => checked).map(({ value }) => value);
    if (companions.length === others.length) reject("Leave at least one node on the other side.");
    else act({ do: "isolate", nodes: [node, ...companions] });
  };
  return [
    row(
      button("Isolate", isolate),
      boxes.length > 0 && "with",
      ...boxes.map((box) => htmlEl("label", { class: "companion" }, box, box.value)),
      run.linkFaultsAt(time).length > 0 && button("Heal all links", () => act({ do: "heal-all" })),
    ),
  ];
}

export function nodeMenu(index: number, context: MenuContext): Menu {
  const { run, time, act } = context;
  const { name: node } = at(run.view.nodes, index);
  const state = run.stateAt(index, time);
  const command = (label: string, kind: "crash" | "restart" | "pause" | "resume" | "promote"): HTMLElement =>
    button(label, () => act({ do: kind, node }));
  const canPromote = obeysPromotions(run.outcome) && !isLeader(state) && !isDown(state);
  const faults = row(
    isDown(state) ? command("Restart", "restart") : command("Crash", "crash"),
    isPaused(state) ? command("Resume node", "resume") : !isDown(state) && command("Pause node", "pause"),
    canPromote && command("Promote to leader", "promote"),
  );
  const jump = JUMP_LATENCIES * run.outcome.latency;
  const shifts = [-jump, jump].map((by) =>
    button(`${by < 0 ? "−" : "+"}${formatDuration(jump)}`, () => act({ do: "shift-clock", node, by })),
  );
  const others =
    run.nodes.length > MAX_NODES_WITH_LINK_BUTTONS ? run.nodes.filter((other) => other !== index) : [];
  const links = others.map((other) => {
    const kind = run.isCut(index, other, time) ? "heal" : "cut";
    const to = at(run.view.nodes, other).name;
    return button(`${capitalize(kind)} link to ${to}`, () => act({ do: kind, from: node, to }));
  });
  const status = isDown(state) ? "down" : isPaused(state) ? "paused" : state[1];
  const facts = state[7].facts;
  return {
    title: [node, status].filter(Boolean).join(" · "),
    content: present(
      facts.length > 0 && note(facts.join(" · ")),
      ...(run.servesClients(index)
        ? requestForms(node, context)
        : [note("Clients send requests to the workers.")]),
      htmlEl("hr"),
      faults,
      ...partitionControls(node, context),
      row("Shift its wall clock", ...shifts),
      links.length > 0 && row(...links),
    ),
  };
}

/** Removes the wrapper of a message within a lock service, and the identifiers of requests. */
const withoutEnvelope = (text: string): string =>
  text.replace(/^\w+\(([A-Z]\w*\(.*\))\)$/, "$1").replace(/ \(c\d+\W\w+\)/g, "");

export function messageMenu(flight: Flight, { run, time, act }: MenuContext): Menu {
  const message = {
    from: run.endpointName(flight.from),
    to: run.endpointName(flight.to),
    label: run.messageLabel(flight),
  };
  const title = `“${message.label}” from ${message.from} to ${message.to}`;
  const arrival = flight.reached ?? flight.ended;
  const { texts, messages } = run.view;
  const body = withoutEnvelope(texts[at(messages.label, flight.index)] ?? "");
  const fields = htmlEl("code", { class: "fields" }, body);
  if (arrival <= time)
    return { title, content: [fields, note(`It has arrived, and waits for ${message.to} to handle it.`)] };
  if (arrival === Infinity) return { title, content: [fields, note("It is delayed for a long time.")] };
  const by = JUMP_LATENCIES * run.outcome.latency;
  return {
    title,
    content: [
      fields,
      note(`Sent at ${formatTime(run.view, flight.sent)}, due at ${formatTime(run.view, arrival)}.`),
      row(
        button("Drop", () => act({ do: "drop", ...message, arrival }), "primary"),
        button(`Delay by ${formatDuration(by)}`, () =>
          act({ do: "delay", ...message, sent: flight.sent, by }),
        ),
      ),
    ],
  };
}
