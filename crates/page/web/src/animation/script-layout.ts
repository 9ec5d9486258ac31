// Layout of a script's stage. It has no timeline below it, so the cards are large enough for whole logs.

import type { CenteredBox, Layout, Point } from "./layout";
import type { Run } from "./run";

const WIDE = { width: 1280, height: 540 };
const NARROW_WIDTH = 390;
/** The room for the clients: on the left, or at the top of a narrow screen. */
const CLIENTS_WIDTH = 440;
const CLIENTS_HEIGHT = 130;
/** The margin to the left of the clients, and between them and the nodes. */
const MARGIN = 40;
const CLIENT_WIDTH = 280;
/** The gap between the rows of cards on a narrow screen. Messages need a wide one, for which only a small cluster has room. */
const NARROW_ROW_GAP = { smallCluster: 110, largeCluster: 44 };
/** The height that the candidate orders of the verdict need on a narrow screen. */
const MIN_NARROW_HEIGHT = 476;
/** The number of log entries that fit on the smaller card of a narrow screen. */
const SHORT_LOG = 6;

/** The centres of the cards for each number of nodes, as fractions of the area in which a centre may be. */
// prettier-ignore
const POSITIONS: Record<number, Point[]> = {
  1: [[0.5, 0.5]],
  2: [[0.1, 0], [1, 1]],
  3: [[0.5, 0], [0, 1], [1, 1]],
  4: [[0.1, 0], [1, 0], [1, 1], [0.1, 1]],
  5: [[0.5, 0], [1, 0.46], [0.86, 1], [0.14, 1], [0, 0.46]],
  6: [[0.14, 0], [0.86, 0], [1, 0.5], [0.86, 1], [0.14, 1], [0, 0.5]],
  7: [[0.5, 0], [1, 0.08], [1, 0.55], [0.78, 1], [0.22, 1], [0, 0.55], [0, 0.08]],
  8: [[0.5, 0], [1, 0.05], [1, 0.5], [1, 0.95], [0.5, 1], [0, 0.95], [0, 0.5], [0, 0.05]],
  9: [[0.5, 0], [1, 0.05], [1, 0.37], [1, 0.68], [0.72, 1], [0.28, 1], [0, 0.68], [0, 0.37], [0, 0.05]],
};

/** The size of a node's card and of its text. */
interface Card {
  width: number;
  height: number;
  textSize: number;
}

function wideCard(count: number, hasClients: boolean): Card {
  if (count <= 4) return { width: 290, height: 180, textSize: 24 };
  if (count === 5) return { width: 250, height: 156, textSize: 21 };
  if (count <= 7) return { width: hasClients ? 240 : 310, height: 128, textSize: 21 };
  return { width: 200, height: 100, textSize: 17 };
}

function wideLayout(run: Run): Layout {
  const count = run.clients.length;
  const card = wideCard(run.nodes.length, count > 0);
  const left = (count > 0 ? CLIENTS_WIDTH + MARGIN : MARGIN) + card.width / 2;
  const right = WIDE.width - 16 - card.width / 2;
  const top = 6 + card.height / 2;
  const bottom = WIDE.height - top;

  const boxes = (POSITIONS[run.nodes.length] ?? []).map(([x, y]) => ({
    ...card,
    x: left + x * (right - left),
    y: top + y * (bottom - top),
  }));
  const clients = run.clients.map((_, index) => ({
    x: MARGIN + CLIENT_WIDTH / 2,
    y: (WIDE.height * (index + 0.5)) / count,
    width: CLIENT_WIDTH,
    height: 60,
  }));
  return {
    ...WIDE,
    narrow: false,
    messageBottom: WIDE.height,
    nodes: byIndex(run.nodes, boxes),
    clients: byIndex(run.clients, clients),
    labelSize: run.nodes.length > 4 ? 18 : 21,
  };
}

/** Returns a node's column, from -1 to 1, and its row. The nodes go down one side and up the other. */
function narrowPlace(index: number, count: number): Point {
  if (count === 1) return [0, 0];
  if (count === 2) return [2 * index - 1, index];
  // With an odd number of nodes, the first has the top row to itself.
  if (count % 2 === 1 && index === 0) return [0, 0];
  return index < count / 2 ? [-1, index] : [1, count - index - 1 + (count % 2)];
}

function narrowLayout(run: Run): Layout {
  const count = run.nodes.length;
  const hasLongLogs = run.walkthrough.servers.flat().some(([, , , , , log]) => log.length > SHORT_LOG);
  const card = { width: hasLongLogs ? 180 : 160, height: 112, textSize: 14 };
  const top = (run.clients.length > 0 ? CLIENTS_HEIGHT : 4) + card.height / 2;
  const rowHeight = card.height + (count > 4 ? NARROW_ROW_GAP.largeCluster : NARROW_ROW_GAP.smallCluster);

  const boxes = run.nodes.map((_, index) => {
    const [column, row] = narrowPlace(index, count);
    return {
      ...card,
      x: (NARROW_WIDTH + column * (NARROW_WIDTH - 8 - card.width)) / 2,
      y: top + row * rowHeight,
    };
  });
  const share = NARROW_WIDTH / run.clients.length;
  const clients = run.clients.map((_, index) => ({
    x: share * (index + 0.5),
    y: 22,
    width: share - 8,
    height: 60,
  }));

  const height = Math.max(...boxes.map(({ y }) => y + card.height / 2 + 4), MIN_NARROW_HEIGHT);
  return {
    narrow: true,
    isFramed: true,
    width: NARROW_WIDTH,
    height,
    messageBottom: height,
    nodes: byIndex(run.nodes, boxes),
    clients: byIndex(run.clients, clients),
    labelSize: 13,
  };
}

/** Gives each node or client the box at its position in the list. */
export function byIndex(indices: number[], boxes: CenteredBox[]): Map<number, CenteredBox> {
  return new Map(boxes.map((box, position) => [indices[position] ?? position, box]));
}

/** Lays out a script's run. The nodes form a ring, and keep their places when the script is edited. */
export function scriptLayout(run: Run, narrow: boolean): Layout {
  return narrow ? narrowLayout(run) : wideLayout(run);
}
