// The place in which a report keeps the fragment that describes its view.

import { currentUrl, pushUrl, replaceUrl } from "../url";

export class Address {
  constructor(
    /** The element whose `data-place` has the fragment, for the site's share buttons. */
    private readonly root: HTMLElement,
    /** Whether the fragment is also that of the document's URL. */
    readonly isUrl: boolean,
    /** The start of the fragment that belongs to the run from which this one is derived. */
    private readonly prefix = "",
  ) {}

  private get whole(): string {
    return this.isUrl ? new URL(currentUrl()).hash.slice(1) : (this.root.dataset.place ?? "");
  }

  /** Returns the address of a derived run, whose fragment follows `prefix`. */
  after(prefix: string): Address {
    return new Address(this.root, this.isUrl, this.prefix + prefix);
  }

  /** Returns the fragment, or `undefined` if the user has left this derived run. */
  read(): string | undefined {
    return this.whole.startsWith(this.prefix) ? this.whole.slice(this.prefix.length) : undefined;
  }

  replace(fragment: string): void {
    const whole = this.prefix + fragment;
    if (this.isUrl && whole !== this.whole) replaceUrl(`#${whole}`);
    this.root.dataset.place = whole;
  }

  /** Like `replace`, but the browser's Back button returns to the present fragment. */
  push(fragment: string): void {
    if (this.isUrl) pushUrl();
    this.replace(fragment);
  }
}
