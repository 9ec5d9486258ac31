// The list of keys with their verdicts, which filters the timeline.

import { at, type ObjectResult, type View } from "../data";
import { htmlEl } from "../dom";
import { buttonEl } from "../elements";

/** With more keys than this, the rest are found by searching. */
const MAX_LISTED = 30;
const BY_NAME = new Intl.Collator("en", { numeric: true });
const SIGNS = { linearizable: "✓", "not-linearizable": "✗", undecided: "?" };

export class KeyList {
  readonly element = htmlEl("div", { class: "keys small", role: "group", "aria-label": "Keys" });
  private readonly search = htmlEl("input", {
    type: "search",
    placeholder: "Find a key",
    "aria-label": "Find a key",
  });
  private readonly list = htmlEl("span");

  constructor(redraw: () => void) {
    this.element.append(htmlEl("span", { class: "dim" }, "Keys"), this.search, this.list);
    this.search.addEventListener("input", redraw);
  }

  update(view: View, selected: number | undefined): void {
    const objects = (view.objects ?? []).toSorted(
      (a, b) =>
        Number(a.verdict === "linearizable") - Number(b.verdict === "linearizable") ||
        BY_NAME.compare(at(view.keys, a.key), at(view.keys, b.key)),
    );
    const total = view.objectCount ?? 0;
    this.element.hidden = total < 2;
    this.search.hidden = objects.length <= MAX_LISTED;
    const query = this.search.value.toLowerCase();
    const listed = objects
      .filter(({ key }) => key === selected || at(view.keys, key).toLowerCase().includes(query))
      .filter(
        ({ key }, index) =>
          index < MAX_LISTED || key === selected || at(view.keys, key).toLowerCase() === query,
      );
    const button = ({ key, verdict, operations, anomalies }: ObjectResult): HTMLElement => {
      const atLeast = view.anomalies?.complete === true ? "" : "at least ";
      const anomalous = anomalies === 0 ? "" : `, ${atLeast}${anomalies} anomalous`;
      return buttonEl(
        {
          class: verdict === "not-linearizable" ? "got" : "",
          "data-key": key,
          "aria-pressed": String(key === selected),
          title: `${verdict.replace("-", " ")}; operations: ${operations}${anomalous}`,
        },
        `${SIGNS[verdict]} ${at(view.keys, key) || "(no key)"}`,
      );
    };
    const rest = total - listed.length;
    this.list.replaceChildren(
      ...(total < 2 ? [] : listed.map(button)),
      ...(rest > 0 ? [htmlEl("span", { class: "dim" }, `and ${rest.toLocaleString("en")} more`)] : []),
    );
  }
}
