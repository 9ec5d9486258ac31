// Layout of the animation: the positions of the cards, and the routes of the messages between them. Nodes are
// in a ring, with the clients on the left or, on narrow screens, at the top.

import { at, type Fault } from "../data";
import { segmentIntersectsBox } from "../timeline/message-lines";
import { nodeIndex, type Run } from "./run";
import { byIndex, scriptLayout } from "./script-layout";
import { measureText } from "./shapes";

export type Point = [number, number];

/** A box whose `x` and `y` are its centre. */
export interface CenteredBox {
  x: number;
  y: number;
  width: number;
  height: number;
  /** For a node's card, the size of its text, unless that follows from its height. */
  textSize?: number;
}

export interface Layout {
  narrow: boolean;
  width: number;
  height: number;
  /** The largest y coordinate for messages and their labels. On wide screens, the legend is below it. */
  messageBottom: number;
  /** Whether the stage has no margin at its sides, into which a message could go. */
  isFramed?: boolean;
  nodes: Map<number, CenteredBox>;
  clients: Map<number, CenteredBox>;
  /** The font size of message labels. */
  labelSize: number;
}

/** Below this width, the clients are placed above the nodes. */
export const NARROW_BREAKPOINT = 700;
/** In a window that is lower than this, the wide layout would be too small to read. `player.css` has the same limit. */
const MIN_WIDE_HEIGHT = 440;

export const needsNarrowLayout = (width: number, height = Infinity): boolean =>
  width < NARROW_BREAKPOINT || height < MIN_WIDE_HEIGHT;

/** The largest cluster whose node cards have room for a log. */
export const MAX_NODES_WITH_LOGS = 5;

const EMPTY_BOX: CenteredBox = { x: 0, y: 0, width: 0, height: 0 };

/** The width reserved for a client's operations, next to its name. */
const CLIENT_TEXT_WIDTH = 176;

/** The centres of the node cards, by cluster size. Larger clusters use `ringPositions`. */
const NODE_POSITIONS: Record<number, [number, number][]> = {
  1: [[830, 215]],
  2: [
    [850, 82],
    [850, 352],
  ],
  3: [
    [810, 80],
    [528, 356],
    [1092, 356],
  ],
  4: [
    [600, 80],
    [1092, 80],
    [600, 356],
    [1092, 356],
  ],
  5: [
    [822, 66],
    [1150, 186],
    [1010, 372],
    [634, 372],
    [494, 186],
  ],
};
/** Two nodes in the playground, with a link that is long enough for several messages. */
const SIDE_BY_SIDE: [number, number][] = [
  [520, 290],
  [1100, 290],
];
const NARROW_NODE_POSITIONS: Record<number, [number, number][]> = {
  1: [[195, 300]],
  2: [
    [79, 280],
    [311, 280],
  ],
  3: [
    [79, 204],
    [311, 204],
    [195, 412],
  ],
  4: [
    [79, 204],
    [311, 204],
    [79, 412],
    [311, 412],
  ],
};

/** Returns whether a client's request reaches a node while a fault lasts. */
const receivesRequest = (run: Run, node: number, { from, to }: Fault): boolean =>
  [...run.messages.values()]
    .filter((message) => !message.lost && message.from >= 0 && nodeIndex(message.to) === node)
    .some(({ ended }) => from <= ended && ended < (to ?? Infinity));

/**
 * Orders the nodes so that the nodes on each side of the first partition are adjacent. In a three-node
 * cluster, if the last node is isolated and receives requests while the second does not, the two swap places,
 * so that the clients' messages do not cross the barrier.
 */
function nodeOrder(run: Run): number[] {
  const partition = run.view.faults.find(({ side }) => side.length > 0);
  // In the playground, nodes must not move when the user cuts a link.
  if (partition === undefined || run.isLive) return run.nodes;
  const isolated = partition.side;
  if (run.nodes.length === 3 && isolated.includes(0) === isolated.includes(1))
    return receivesRequest(run, 2, partition) && !receivesRequest(run, 1, partition) ? [0, 2, 1] : run.nodes;
  if (run.nodes.length < 4) return run.nodes;
  return [
    ...run.nodes.filter((node) => !isolated.includes(node)),
    ...run.nodes.filter((node) => isolated.includes(node)),
  ];
}

function ringPositions(count: number, narrow: boolean): [number, number][] {
  const [x, y, radiusX, radiusY] = narrow ? [195, 292, 140, 148] : [838, 218, 330, 176];
  return Array.from({ length: count }, (_, index) => {
    const angle = (2 * Math.PI * index) / count - Math.PI / 2;
    return [x + radiusX * Math.cos(angle), y + radiusY * Math.sin(angle)];
  });
}

function nodeCardSize(count: number, narrow: boolean): [number, number] {
  if (narrow) return count < 5 ? [142, 106] : count === 5 ? [118, 100] : count < 7 ? [104, 74] : [82, 56];
  return count === 2
    ? [330, 156]
    : count < 5
      ? [304, 156]
      : count <= MAX_NODES_WITH_LOGS
        ? [224, 128]
        : [180, 80];
}

/**
 * Returns a narrow layout that leaves room for the playground's controls, if the cluster is small enough. With three
 * nodes, the clients are on either side of the first.
 */
function compactLayout(run: Run): Layout | undefined {
  const count = run.nodes.length;
  if (count < 2 || count > 3 || run.clients.length > 4) return undefined;
  const positions: Point[] =
    count === 2
      ? [
          [70, 230],
          [320, 230],
        ]
      : [
          [195, 62],
          [70, 272],
          [320, 272],
        ];
  const cards = positions.map(([x, y]) => ({ x, y, width: 132, height: 104 }));
  const share = 390 / run.clients.length;
  const clientBox = (index: number): CenteredBox =>
    count === 2
      ? { x: share * (index + 0.5), y: 30, width: share - 8, height: 60 }
      : { x: index % 2 === 0 ? 52 : 338, y: index < 2 ? 24 : 96, width: 100, height: 60 };
  return {
    narrow: true,
    width: 390,
    height: 344,
    messageBottom: 344,
    nodes: byIndex(run.nodes, cards),
    clients: new Map(run.clients.map((client, index) => [client, clientBox(index)])),
    labelSize: 13,
  };
}

export function computeLayout(run: Run, narrow: boolean): Layout {
  if (run.isScript) return scriptLayout(run, narrow);
  const compact = narrow && run.isLive ? compactLayout(run) : undefined;
  if (compact !== undefined) return compact;
  const count = run.nodes.length;
  const [width, height] = nodeCardSize(count, narrow);
  const positions =
    run.isLive && count === 2 && !narrow
      ? SIDE_BY_SIDE
      : ((narrow ? NARROW_NODE_POSITIONS : NODE_POSITIONS)[count] ?? ringPositions(count, narrow));
  const cards = positions.map(([x, y]) => ({ x, y, width, height }));
  const clients = new Map<number, CenteredBox>();
  run.clients.forEach((client, index) => {
    const fraction = (index + 0.5) / run.clients.length;
    const name = run.view.clients[client] ?? "";
    const badgeWidth = Math.min(Math.max(52, measureText(name, 24) + 28), 130);
    if (narrow)
      clients.set(client, { x: 390 * fraction, y: 30, width: 390 / run.clients.length - 8, height: 60 });
    else
      clients.set(client, {
        x: 40 + (badgeWidth + 14 + CLIENT_TEXT_WIDTH) / 2,
        y: run.clients.length < 3 ? 436 * fraction : 50 + 336 * (index / (run.clients.length - 1)),
        width: badgeWidth + 14 + CLIENT_TEXT_WIDTH,
        height: 60,
      });
  });
  return {
    narrow,
    width: narrow ? 390 : 1280,
    // The playground draws a button on the bottom edge of each card.
    height: (narrow ? 476 : 460) + (run.isLive ? 20 : 0),
    messageBottom: narrow ? 480 : 440,
    nodes: byIndex(nodeOrder(run), cards),
    clients,
    labelSize: narrow ? 14 : count > 5 ? 16 : 20,
  };
}

export interface Route {
  x1: number;
  y1: number;
  x2: number;
  y2: number;
  /** The intermediate points of a route that goes around node cards. */
  waypoints?: [number, number][];
}

const segmentLengths = (points: Point[]): number[] =>
  points.slice(1).map(([x, y], index) => Math.hypot(x - at(points, index)[0], y - at(points, index)[1]));

/** Returns the polyline of the first `fraction` of a route. */
export function routePrefix({ x1, y1, x2, y2, waypoints = [] }: Route, fraction: number): [number, number][] {
  const points: [number, number][] = [[x1, y1], ...waypoints, [x2, y2]];
  const lengths = segmentLengths(points);
  let remaining = fraction * lengths.reduce((sum, length) => sum + length, 0);
  const prefix = points.slice(0, 1);
  for (const [index, length] of lengths.entries()) {
    const [[ax, ay], [bx, by]] = [at(points, index), at(points, index + 1)];
    const segmentFraction = Math.min(remaining / (length || 1), 1);
    prefix.push([ax + (bx - ax) * segmentFraction, ay + (by - ay) * segmentFraction]);
    remaining -= length;
    if (remaining <= 0) break;
  }
  return prefix;
}

/**
 * Routes around unrelated boxes with one or two waypoints, all of them on the stage. Returns the straight route if
 * that is impossible.
 */
function avoidBoxes(route: Route, boxes: CenteredBox[], margin: number, layout: Layout): Route {
  const isClear = (a: Point, b: Point): boolean =>
    boxes.every(
      ({ x, y, width, height }) =>
        !segmentIntersectsBox([a, b], {
          x: x - width / 2 - 5,
          y: y - height / 2 - 5,
          width: width + 10,
          height: height + 10,
        }),
    );
  const start: Point = [route.x1, route.y1];
  const end: Point = [route.x2, route.y2];
  if (isClear(start, end)) return route;
  const corners = boxes
    .flatMap(({ x, y, width, height }) =>
      [-1, 1].flatMap((signX) =>
        [-1, 1].map((signY): Point => [x + signX * (width / 2 + margin), y + signY * (height / 2 + margin)]),
      ),
    )
    .filter(
      ([x, y]) => y <= layout.messageBottom && (layout.isFramed !== true || (0 <= x && x <= layout.width)),
    );
  const fromStart = corners.filter((corner) => isClear(start, corner));
  const toEnd = corners.filter((corner) => isClear(corner, end));
  const routes = [
    ...fromStart.filter((corner) => toEnd.includes(corner)).map((corner) => [corner]),
    ...fromStart.flatMap((corner) =>
      toEnd.filter((next) => isClear(corner, next)).map((next) => [corner, next]),
    ),
  ];
  const length = (waypoints: Point[]): number =>
    segmentLengths([start, ...waypoints, end]).reduce((sum, segment) => sum + segment, 0);
  const [waypoints] = routes.sort((a, b) => length(a) - length(b));
  return waypoints === undefined ? route : { ...route, waypoints };
}

/** Returns the point at which the line from a box's centre to (x, y) crosses its edge, padded by `gap`. */
function edgePoint(box: CenteredBox, x: number, y: number, gap: number): [number, number] {
  const [dx, dy] = [x - box.x, y - box.y];
  const fraction = Math.min(
    dx === 0 ? Infinity : (box.width / 2 + gap) / Math.abs(dx),
    dy === 0 ? Infinity : (box.height / 2 + gap) / Math.abs(dy),
  );
  return [box.x + dx * fraction, box.y + dy * fraction];
}

/** Returns a message's route between two cards. The two directions are offset to opposite sides. */
export function routeMessage(layout: Layout, from: number, to: number): Route {
  const { nodes, clients, narrow } = layout;
  // A client's messages attach next to its list of operations.
  const port = (endpoint: number): CenteredBox => {
    const box = (endpoint < 0 ? nodes.get(nodeIndex(endpoint)) : clients.get(endpoint)) ?? EMPTY_BOX;
    if (endpoint < 0) return box;
    return narrow
      ? { x: box.x, y: box.y + 50, width: 0, height: 0 }
      : { x: box.x + box.width / 2 + 6, y: box.y, width: 0, height: 0 };
  };
  const [a, b] = [port(from), port(to)];
  const [x1, y1] = from < 0 ? edgePoint(a, b.x, b.y, 5) : [a.x, a.y];
  const [x2, y2] = to < 0 ? edgePoint(b, a.x, a.y, 5) : [b.x, b.y];
  const length = Math.hypot(x2 - x1, y2 - y1) || 1;
  const offset = narrow ? 12 : from < 0 && to < 0 ? 20 : 15;
  const [nx, ny] = [(-(y2 - y1) / length) * offset, ((x2 - x1) / length) * offset];
  const shifted = { x1: x1 + nx, y1: y1 + ny, x2: x2 + nx, y2: y2 + ny };
  const straight = trimToBoxes(shifted, from < 0 ? a : undefined, to < 0 ? b : undefined);
  const others = [...nodes]
    .filter(([node]) => node !== nodeIndex(from) && node !== nodeIndex(to))
    .map(([, box]) => box);
  return from < 0 && to < 0 ? straight : avoidBoxes(straight, others, from < 0 ? 22 : 11, layout);
}

/** Shortens a route until both ends are outside the node cards that it connects. */
function trimToBoxes(route: Route, from: CenteredBox | undefined, to: CenteredBox | undefined): Route {
  const isInside = (x: number, y: number, box: CenteredBox | undefined): boolean =>
    box !== undefined && Math.abs(x - box.x) < box.width / 2 + 4 && Math.abs(y - box.y) < box.height / 2 + 4;
  const length = Math.hypot(route.x2 - route.x1, route.y2 - route.y1) || 1;
  const [ux, uy] = [(route.x2 - route.x1) / length, (route.y2 - route.y1) / length];
  const result = { ...route };
  for (let step = 0; step < 60 && isInside(result.x1, result.y1, from); step++)
    [result.x1, result.y1] = [result.x1 + 2 * ux, result.y1 + 2 * uy];
  for (let step = 0; step < 60 && isInside(result.x2, result.y2, to); step++)
    [result.x2, result.y2] = [result.x2 - 2 * ux, result.y2 - 2 * uy];
  return result;
}

export const midpoint = (a: CenteredBox, b: CenteredBox): [number, number] => [
  (a.x + b.x) / 2,
  (a.y + b.y) / 2,
];
