// The only way to redraw a report: at most once per frame, and never under a pressed button.

export class Redraw {
  private frame = 0;
  private isPressed = false;
  private isWaitingForRelease = false;

  constructor(
    private readonly render: () => void,
    /** Returns whether the pressed pointer is dragging something, which needs to be drawn as it moves. */
    private readonly isDragging: () => boolean,
    areas: HTMLElement[],
    private readonly signal: AbortSignal,
  ) {
    const press = ({ button }: PointerEvent): void => {
      if (button === 0) this.isPressed = true;
    };
    for (const area of areas) area.addEventListener("pointerdown", press, { signal, capture: true });
    // A context menu can swallow the release of the pointer.
    for (const type of ["pointerup", "pointercancel", "contextmenu"] as const)
      window.addEventListener(type, () => this.release(), { signal });
  }

  readonly request = (): void => {
    this.frame ||= requestAnimationFrame(() => {
      this.frame = 0;
      // Replacing the pressed element would lose the click.
      this.isWaitingForRelease = this.isPressed && !this.isDragging();
      if (!this.isWaitingForRelease && !this.signal.aborted) this.render();
    });
  };

  private release(): void {
    this.isPressed = false;
    // Let the click event fire first.
    if (this.isWaitingForRelease) setTimeout(this.request);
  }
}
