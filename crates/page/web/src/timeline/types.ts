// The inputs and the result of rendering a timeline.

import type { Fault } from "../data";
import type { Axis } from "../time";
import type { Lanes } from "./lanes";

/** The visible time range and the user's selection. */
export interface Viewport {
  from: number;
  to: number;
  /** The time at the cursor. */
  cursor: number | null;
  /** Whether to draw every message rather than only the relevant ones. */
  showAllMessages: boolean;
  /** Whether a long run also draws the faults that its cause does not cite. */
  showAllFaults?: boolean;
  /** The selected operation, whose value is traced back to its write. */
  operation: number | null;
  /** The only key whose operations are drawn. */
  key?: number | undefined;
}

/** Annotations and settings that are not part of the view. */
export interface TimelineOptions {
  /** The values before editing, by operation index. */
  oldValues: Map<number, string>;
  /** Whether the violation requires each fault, by fault index. */
  requiredFaults: Map<number, boolean>;
  /** A fixed axis to use instead of computing one. */
  axis?: Axis | undefined;
  /** Whether a click on a node's name adds a fault. */
  editable: boolean;
  /** Returns whether an operation can be dragged. */
  canMove: (operation: number) => boolean;
  /** Returns whether an end of a fault can be dragged. If its beginning can, a click disables it. */
  canMoveFault: (fault: number, edge: "begin" | "end") => boolean;
  /** The operation to mark as draggable. */
  suggestedOperation?: number | undefined;
  /** The maximum number of clients with their own column in a vertical timeline. */
  maxClientColumns?: number;
  /** The disabled faults, each with the path of the edit that disabled it. */
  disabledFaults?: { fault: Fault; path: string }[];
}

/** The options of a timeline that cannot be edited. */
export const READ_ONLY: TimelineOptions = {
  oldValues: new Map(),
  requiredFaults: new Map(),
  editable: false,
  canMove: () => false,
  canMoveFault: () => false,
};

export interface Timeline {
  svg: SVGSVGElement;
  axis: Axis;
  lanes: Lanes;
  /** The indices of the faults that are left out. */
  hiddenFaults: Set<number>;
  /** Whether time runs downwards. */
  vertical: boolean;
  /** The description for screen readers. */
  summary: string;
}
