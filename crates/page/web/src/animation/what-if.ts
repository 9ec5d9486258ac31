// What-if actions: scenario edits that inject a fault, heal a link or add a read at a walkthrough step.

import { at } from "../data";
import {
  getPath,
  isObject,
  parseDuration,
  toDurationLiteral,
  type Edits,
  type Json,
  type ScenarioSource,
} from "../editor/source";
import { isDown, type Run } from "./run";

/** An event that the user can inject. */
export interface WhatIfAction {
  /** The button's label. */
  name: string;
  description: string;
  edits: Edits;
}

/** The available actions, grouped by the element on which their button appears. */
export interface WhatIfActions {
  nodes: Map<number, WhatIfAction>;
  /** One action per pair of nodes. */
  links: { between: [number, number]; action: WhatIfAction }[];
  clients: Map<number, WhatIfAction>;
}

/** Returns a time just after `time`, so that the run is unchanged up to that point. */
const justAfter = (time: number): string => toDurationLiteral(time + 1000);

/**
 * Returns the edits that add a read to a client at `when`, after its operations that start by `time`. The
 * read is a copy of the first one that the scenario lists. Returns `undefined` if there is no read to copy or
 * the client has no list of operations.
 */
function insertRead(clients: Json[], clientIndex: number, when: string, time: number): Edits | undefined {
  const operations = clients.flatMap((client) =>
    isObject(client) && Array.isArray(client.operations) ? client.operations : [],
  );
  const read = operations.find((operation) => isObject(operation) && operation.f === "read");
  const client = clients[clientIndex];
  if (!isObject(read) || !isObject(client) || !Array.isArray(client.operations)) return undefined;
  const before = client.operations.filter(
    (operation) => isObject(operation) && (parseDuration(operation.at) ?? 0) <= time,
  );
  return {
    [`clients/${clientIndex}/operations`]: [
      ...before,
      { ...read, at: when },
      ...client.operations.slice(before.length),
    ],
  };
}

/** Returns the edits that remove the later faults that crash `node`, which cannot crash again while down. */
function removeLaterCrashes(faults: Json | undefined, node: string, time: number): Edits {
  const entries = Array.isArray(faults) ? [...faults.entries()] : [];
  const later = entries.filter(
    ([, fault]) =>
      isObject(fault) &&
      fault.crash !== undefined &&
      (parseDuration(fault.at) ?? 0) > time &&
      JSON.stringify(fault.crash).includes(JSON.stringify(node)),
  );
  return Object.fromEntries(later.map(([index]) => [`faults/${index}`, null]));
}

/** Returns the actions that are possible at `time`. */
export function listWhatIfActions(
  run: Run,
  scenario: ScenarioSource,
  edits: Edits,
  time: number,
): WhatIfActions {
  const { view } = run;
  const name = (node: number): string => at(view.nodes, node).name;
  const faults = scenario.valueAt("faults", edits);
  const newFaultPath = `faults/${Array.isArray(faults) ? faults.length : 0}`;
  const when = justAfter(time);
  const nodes = new Map<number, WhatIfAction>();
  for (const node of run.nodes) {
    if (isDown(run.stateAt(node, time))) continue;
    const description = `${name(node)} crashes`;
    nodes.set(node, {
      name: "crash",
      description,
      edits: {
        [newFaultPath]: { at: when, crash: name(node), label: description },
        ...removeLaterCrashes(faults, name(node), time),
      },
    });
  }
  const links = run.nodes.flatMap((from, index) =>
    run.nodes.slice(index + 1).map((to): WhatIfActions["links"][number] => {
      const between: [number, number] = [from, to];
      const activeFault = run
        .linkFaultsAt(time)
        .find(({ cuts }) => cuts?.some(([a, b]) => (a === from && b === to) || (a === to && b === from)));
      const faultPath =
        activeFault === undefined
          ? undefined
          : scenario.faultHandle(view, view.faults.indexOf(activeFault), edits, "begin")?.path;
      if (faultPath !== undefined)
        return {
          between,
          action: {
            name: "heal",
            description: `the fault that separates ${name(from)} and ${name(to)} ends`,
            edits: { [`${faultPath}/until`]: when },
          },
        };
      const description = `the link between ${name(from)} and ${name(to)} fails`;
      return {
        between,
        action: {
          name: "cut",
          description,
          edits: {
            [newFaultPath]: {
              at: when,
              cut: { from: name(from), to: name(to), both_ways: true },
              label: description,
            },
          },
        },
      };
    }),
  );
  const clients = new Map<number, WhatIfAction>();
  const clientList = scenario.valueAt("clients", edits);
  for (const client of run.clients) {
    const clientName = view.clients[client] ?? "";
    const entries = Array.isArray(clientList) ? clientList : [];
    const index = entries.findIndex((entry) => getPath(entry, "name") === clientName);
    const readEdits = index < 0 ? undefined : insertRead(entries, index, when, time);
    if (readEdits !== undefined)
      clients.set(client, { name: "read", description: `${clientName} reads`, edits: readEdits });
  }
  return { nodes, links, clients };
}
