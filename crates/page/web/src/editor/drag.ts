// Dragging of operations and faults on the timeline. Each new position is simulated immediately.

import type { EditSession } from "./session";
import type { EditorHost } from "./editor";
import type { OperationPart, Edits, DragHandle } from "./source";

export interface DragHost extends Pick<EditorHost, "figure" | "timeline"> {
  session: EditSession;
  /** Freezes or unfreezes the time axis, which must not rescale during a drag. */
  freezeAxis: (frozen: boolean) => void;
}

/** The distance in pixels that the pointer must move to start a drag. */
const DRAG_THRESHOLD = 4;

export class DragController {
  private handle: DragHandle | undefined;
  private pointerId = 0;
  private startPosition = 0;
  private time = 0;
  private dragging = false;
  /** Set after a drag, so that the click that follows it is ignored. */
  suppressClick = false;

  constructor(private readonly host: DragHost) {
    const { figure } = host;
    figure.addEventListener("pointerdown", (event) => this.onPointerDown(event));
    figure.addEventListener("pointermove", (event) => this.onPointerMove(event));
    figure.addEventListener("pointerup", () => this.onPointerUp());
    figure.addEventListener("pointercancel", () => this.cancel());
  }

  get isDragging(): boolean {
    return this.dragging;
  }

  /** Returns the drag handle of a timeline element, if it has one. */
  findHandle(target: Element, event?: PointerEvent): DragHandle | undefined {
    const element = target.closest<SVGElement | HTMLElement>("[data-op],[data-fault],[data-end]");
    const { op, fault, end } = element?.dataset ?? {};
    const { session, timeline } = this.host;
    const { view } = session;
    if (op !== undefined) {
      const part = grabbedPart(element, event, timeline()?.vertical === true);
      return session.source.operationHandle(view, Number(op), session.edits, part);
    }
    if (fault !== undefined) return session.source.faultHandle(view, Number(fault), session.edits, "begin");
    if (end !== undefined) return session.source.faultHandle(view, Number(end), session.edits, "end");
    return undefined;
  }

  /** Rounds a time to the timeline's resolution and clamps it to the handle's range. */
  private snapTime(handle: DragHandle, time: number): number {
    const axis = this.host.timeline()?.axis;
    const timePerPixel = axis === undefined ? 1 : (axis.to - axis.from) / axis.length;
    const step = Math.max(1, 10 ** Math.round(Math.log10(Math.max(timePerPixel, 1))));
    return Math.min(Math.max(Math.round(time / step) * step, Math.ceil(handle.min)), Math.floor(handle.max));
  }

  /**
   * Returns the pointer's position along the time axis in page coordinates. Coordinates relative to the
   * timeline would be unstable, because the timeline may shift when the text above it changes.
   */
  private pointerPosition(event: PointerEvent): number {
    return this.host.timeline()?.vertical === true ? event.pageY : event.pageX;
  }

  private onPointerDown(event: PointerEvent): void {
    this.suppressClick = false;
    if (event.button !== 0 || !(event.target instanceof Element)) return;
    this.handle = this.findHandle(event.target, event);
    if (this.handle === undefined) return;
    [this.startPosition, this.pointerId] = [this.pointerPosition(event), event.pointerId];
  }

  private onPointerMove(event: PointerEvent): void {
    const { handle, host } = this;
    const timeline = host.timeline();
    if (handle === undefined || timeline === undefined || event.pointerId !== this.pointerId) return;
    const position = this.pointerPosition(event);
    if (!this.dragging) {
      if (Math.abs(position - this.startPosition) < DRAG_THRESHOLD) return;
      this.dragging = true;
      this.host.figure.setPointerCapture(event.pointerId);
      this.host.figure.classList.add("dragging");
      host.freezeAxis(true);
      void host.session.sampleVerdicts(handle, timeline.axis.from, timeline.axis.to);
    }
    const time = this.snapTime(
      handle,
      timeline.axis.time(timeline.axis.position(handle.time) + position - this.startPosition),
    );
    if (time === this.time) return;
    this.time = time;
    void host.session.current.preview(handle.moveTo(time));
  }

  private onPointerUp(): void {
    const { handle, dragging, time } = this;
    this.reset();
    if (handle === undefined || !dragging) return;
    this.suppressNextClick();
    if (time === handle.time) this.host.session.current.cancelPreview();
    else this.host.session.commit(handle.moveTo(time));
  }

  /** Cancels the drag and restores the original position. */
  cancel(): void {
    const { dragging } = this;
    this.reset();
    if (!dragging) return;
    this.suppressNextClick();
    this.host.session.current.cancelPreview();
  }

  /** Ignores a click that fires before the next task, as it does when the pointer is released. */
  private suppressNextClick(): void {
    this.suppressClick = true;
    setTimeout(() => (this.suppressClick = false));
  }

  private reset(): void {
    [this.handle, this.dragging, this.time] = [undefined, false, NaN];
    this.host.figure.classList.remove("dragging");
    this.host.freezeAxis(false);
  }

  /**
   * Returns the edits that move an element by `steps` steps, or `undefined` if it is not draggable. A step is
   * about 2% of the visible range, rounded down to a power of ten.
   */
  nudge(target: Element, steps: number): Edits | undefined {
    const axis = this.host.timeline()?.axis;
    const handle = this.findHandle(target);
    if (handle === undefined || axis === undefined) return undefined;
    const step = 10 ** Math.floor(Math.log10(Math.max((axis.to - axis.from) / 50, 1)));
    const time = this.snapTime(handle, Math.round(handle.time / step + steps) * step);
    return time === handle.time ? {} : handle.moveTo(time);
  }
}

/**
 * Returns which part of an operation is under the pointer. In a recorded history, the ends of a long
 * operation can be dragged separately.
 */
function grabbedPart(
  element: Element | null,
  event: PointerEvent | undefined,
  vertical: boolean,
): OperationPart {
  const box = element?.querySelector("rect")?.getBoundingClientRect();
  if (box === undefined || event === undefined) return "whole";
  const [size, offset] = vertical
    ? [box.height, event.clientY - box.top]
    : [box.width, event.clientX - box.left];
  if (size < 24) return "whole";
  return offset < 7 ? "call" : offset > size - 7 ? "end" : "whole";
}
