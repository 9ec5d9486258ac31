// Pointer and wheel gestures on the timeline.

import type { Editor } from "../editor/editor";
import type { Timeline, Viewport } from "../timeline/types";
import type { Navigation } from "./navigation";

export interface GestureHost {
  figure: HTMLElement;
  navigation: Navigation;
  editor: Editor | undefined;
  timeline: () => Timeline | undefined;
  viewport: () => Viewport;
  redraw: () => void;
}

function timeAt(timeline: Timeline | undefined, event: MouseEvent): number | undefined {
  if (timeline === undefined) return undefined;
  const box = timeline.svg.getBoundingClientRect();
  return timeline.axis.time(timeline.vertical ? event.clientY - box.top : event.clientX - box.left);
}

/** Lets the user set the cursor by pressing or dragging on the timeline's background. */
export function enableScrubbing(host: GestureHost): void {
  let scrubbing = false;
  const move = (event: PointerEvent): void => {
    const time = timeAt(host.timeline(), event);
    if (time === undefined) return;
    host.viewport().cursor = time;
    host.redraw();
  };
  host.figure.addEventListener("pointerdown", (event) => {
    if (
      event.button !== 0 ||
      !(event.target instanceof Element) ||
      event.target.closest("[data-op]") !== null ||
      host.editor?.claimPointer(event.target) === true
    )
      return;
    // On a vertical timeline, dragging with a finger scrolls the page instead.
    if (event.pointerType === "touch" && host.timeline()?.vertical === true) {
      move(event);
      return;
    }
    scrubbing = true;
    host.figure.setPointerCapture(event.pointerId);
    move(event);
  });
  host.figure.addEventListener("pointermove", (event) => {
    if (scrubbing) move(event);
  });
  for (const type of ["pointerup", "pointercancel"] as const)
    host.figure.addEventListener(type, () => (scrubbing = false));
}

/** Pans on horizontal scrolling, and zooms on scrolling with Ctrl. */
export function enableWheel(host: GestureHost): void {
  host.figure.addEventListener(
    "wheel",
    (event) => {
      if (!event.ctrlKey && Math.abs(event.deltaX) <= Math.abs(event.deltaY)) return;
      event.preventDefault();
      const viewport = host.viewport();
      if (event.ctrlKey) host.navigation.zoom(Math.exp(event.deltaY / 200), timeAt(host.timeline(), event));
      else
        host.navigation.panTo(
          viewport.from + (event.deltaX / host.figure.clientWidth) * (viewport.to - viewport.from),
        );
      host.redraw();
    },
    { passive: false },
  );
}
