// The line between the two sides of a partition, in a ring of nodes.

import { at } from "../data";
import { midpoint, type CenteredBox, type Layout, type Point } from "./layout";
import type { Barrier } from "./messages";

const mean = (points: Point[]): Point => [
  points.reduce((sum, [x]) => sum + x, 0) / points.length,
  points.reduce((sum, [, y]) => sum + y, 0) / points.length,
];

/**
 * Returns a line with one bend, which enters and leaves the ring between two cards. Returns `undefined` unless the nodes
 * of `side` are adjacent, because a line would then cross links that work.
 */
export function dividingLine(side: number[], { nodes, narrow }: Layout): Barrier[] | undefined {
  const [centreX, centreY] = mean([...nodes.values()].map(({ x, y }) => [x, y]));
  const angle = ({ x, y }: CenteredBox): number => Math.atan2(y - centreY, x - centreX);
  const ring = [...nodes]
    .map(([node, box]) => ({ box, isInside: side.includes(node) }))
    .sort((a, b) => angle(a.box) - angle(b.box));
  const gaps = ring.flatMap(({ box, isInside }, index) => {
    const next = at(ring, (index + 1) % ring.length);
    return isInside === next.isInside ? [] : [midpoint(box, next.box)];
  });
  if (gaps.length !== 2) return undefined;
  const [bendX, bendY] = mean(
    ring.flatMap((a) => ring.filter((b) => a.isInside && !b.isInside).map((b) => midpoint(a.box, b.box))),
  );
  return gaps.map(([x, y]) => {
    const distance = Math.hypot(x - bendX, y - bendY);
    const dx = (x - bendX) / distance;
    const dy = (y - bendY) / distance;
    const halfLength = (distance + (narrow ? 30 : 60)) / 2;
    return { x: bendX + dx * halfLength, y: bendY + dy * halfLength, dx, dy, halfLength };
  });
}
