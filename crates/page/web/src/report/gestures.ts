// Pointer and wheel gestures on the timeline.

import type { Editor, EditorHost } from "../editor/editor";
import type { Timeline, Viewport } from "../timeline/types";
import type { Navigation } from "./navigation";

export interface GestureHost extends Pick<EditorHost, "figure" | "timeline" | "redraw"> {
  viewport: () => Viewport;
  navigation: Navigation;
  editor: Editor | undefined;
}

/** Returns the time under the pointer. */
export function timeAt({ svg, axis, vertical }: Timeline, event: MouseEvent): number {
  const box = svg.getBoundingClientRect();
  return axis.time(vertical ? event.clientY - box.top : event.clientX - box.left);
}

/** Lets the user set the cursor by pressing or dragging on the timeline's background. Returns a function that says whether they are. */
export function enableScrubbing(host: GestureHost): () => boolean {
  let scrubbing = false;
  const move = (event: PointerEvent): void => {
    const timeline = host.timeline();
    if (timeline === undefined) return;
    host.viewport().cursor = timeAt(timeline, event);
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
  return () => scrubbing;
}

/** Pans on horizontal scrolling, and zooms on scrolling with Ctrl. */
export function enableWheel(host: GestureHost): void {
  host.figure.addEventListener(
    "wheel",
    (event) => {
      if (!event.ctrlKey && Math.abs(event.deltaX) <= Math.abs(event.deltaY)) return;
      event.preventDefault();
      const viewport = host.viewport();
      const timeline = host.timeline();
      if (event.ctrlKey)
        host.navigation.zoom(Math.exp(event.deltaY / 200), timeline && timeAt(timeline, event));
      else
        host.navigation.panTo(
          viewport.from + (event.deltaX / host.figure.clientWidth) * (viewport.to - viewport.from),
        );
      host.redraw();
    },
    { passive: false },
  );
}
