// The recent versions of the script in the editor. An edit never replaces one, and the list survives a reload.

import { isDraft, isSameDraft, type Draft } from "./view";

interface Stored {
  versions: Draft[];
  index: number;
}

/** The kinds of keystroke of which a sequence is one version. */
type Typing = "insertion" | "deletion";

const MAX_VERSIONS = 500;

/** Returns whether `longer` is `shorter` with some text inserted in one place. */
function isExtension(shorter: string, longer: string): boolean {
  let common = 0;
  while (common < shorter.length && shorter[common] === longer[common]) common++;
  return longer.length > shorter.length && longer.endsWith(shorter.slice(common));
}

function typingKind(before: string, after: string): Typing | undefined {
  if (isExtension(before, after)) return "insertion";
  return isExtension(after, before) ? "deletion" : undefined;
}

/** Reads a storage area, which a browser may refuse to provide. */
function read(area: "sessionStorage" | "localStorage", key: string): Stored | undefined {
  try {
    const stored = JSON.parse(window[area].getItem(key) ?? "") as Stored;
    return stored.versions.every(isDraft) && isDraft(stored.versions[stored.index]) ? stored : undefined;
  } catch {
    return undefined;
  }
}

export class Drafts {
  /** Whether this tab has had the editor open before. */
  readonly isResumed: boolean;
  private versions: Draft[];
  private index: number;
  private typing: Typing | undefined;

  /** Continues with this tab's versions, or else with those of the last tab, or else starts with `first`. */
  constructor(
    private readonly key: string,
    private readonly first: Draft,
  ) {
    const own = read("sessionStorage", key);
    const stored = own ?? read("localStorage", key) ?? { versions: [first], index: 0 };
    this.isResumed = own !== undefined;
    this.versions = stored.versions;
    this.index = stored.index;
  }

  get current(): Draft {
    return this.versions[this.index] ?? this.first;
  }

  /** Returns whether there is an earlier version, for an offset of -1, or a later one, for 1. */
  has(offset: number): boolean {
    return this.index + offset in this.versions;
  }

  move(offset: number): void {
    if (this.has(offset)) this.index += offset;
    this.typing = undefined;
    this.store();
  }

  /** Returns the newest version that matches. */
  findLast(matches: (draft: Draft) => boolean): Draft | undefined {
    return this.versions.findLast(matches);
  }

  add({ text, strategy }: Draft): void {
    const draft = { text, strategy };
    const { current } = this;
    this.typing = undefined;
    if (isSameDraft(draft, current)) return;

    // The versions that were undone stay, further back.
    if (this.has(1)) this.versions.push(current);
    this.versions = [...this.versions, draft].slice(-MAX_VERSIONS);
    this.index = this.versions.length - 1;
    this.store();
  }

  /** Records a keystroke. It extends the current version only if that version or the one before has all typed text. */
  type({ text, strategy }: Draft): void {
    const draft = { text, strategy };
    const kind = typingKind(this.current.text, text);
    if (kind !== undefined && kind === this.typing && strategy === this.current.strategy) {
      this.versions[this.index] = draft;
      this.store();
    } else {
      this.add(draft);
    }
    this.typing = kind;
  }

  private store(): void {
    const stored = JSON.stringify({ versions: this.versions, index: this.index });
    try {
      sessionStorage.setItem(this.key, stored);
      localStorage.setItem(this.key, stored);
    } catch {
      // The storage is full or forbidden. An older copy must not hide the current version, which the URL has.
      this.forget();
    }
  }

  private forget(): void {
    try {
      sessionStorage.removeItem(this.key);
    } catch {
      // There is no storage, and so no older copy.
    }
  }
}
