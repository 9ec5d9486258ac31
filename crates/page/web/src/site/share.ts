// Buttons below a run that copy a link to the run, or the HTML code for embedding it.

import { htmlEl } from "../dom";
import { buttonEl } from "../elements";

export async function copyToClipboard(button: HTMLElement, text: string): Promise<void> {
  // After a double click, the button already says that it has copied.
  const label = (button.dataset.label ??= button.textContent);
  try {
    await navigator.clipboard.writeText(text);
    button.textContent = "Copied";
    setTimeout(() => (button.textContent = label), 2000);
  } catch {
    // Clipboard access was denied, so let the user copy the text manually. It may be outdated once they do anything else.
    const field = htmlEl("input", { readonly: "readonly", "aria-label": label });
    field.value = text;
    field.addEventListener("blur", () => field.replaceWith(button), { once: true });
    button.replaceWith(field);
    field.focus();
    field.select();
  }
}

/** Returns the URL of a scenario's page or embeddable frame, including the run's current state. */
export function shareUrl(run: HTMLElement, directory: "stories" | "frames"): string {
  const { story: scenario = "" } = run.parentElement?.dataset ?? {};
  const { place: fragment = "" } = run.dataset;
  const siteRoot = document.querySelector<HTMLMetaElement>('meta[name="top"]')?.content ?? "";
  return new URL(
    `${siteRoot}${directory}/${scenario}.html${fragment === "" ? "" : `#${fragment}`}`,
    location.href,
  ).href;
}

const escapeAttribute = (text: string): string =>
  text.replaceAll("&", "&amp;").replaceAll('"', "&quot;").replaceAll("<", "&lt;");

export function addShareButtons(run: HTMLElement): void {
  const { title = "" } = run.parentElement?.dataset ?? {};
  const linkButton = buttonEl({}, "Copy link");
  const embedButton = buttonEl({}, "Copy embed code");
  linkButton.addEventListener("click", () => void copyToClipboard(linkButton, shareUrl(run, "stories")));
  embedButton.addEventListener("click", () => {
    const source = escapeAttribute(shareUrl(run, "frames"));
    void copyToClipboard(
      embedButton,
      `<iframe src="${source}" title="${escapeAttribute(title)}" width="100%" height="560" style="border:0" loading="lazy" allow="fullscreen; clipboard-write"></iframe>`,
    );
  });
  run.after(htmlEl("p", { class: "share" }, "Share or embed this run: ", linkButton, " ", embedButton));
}
