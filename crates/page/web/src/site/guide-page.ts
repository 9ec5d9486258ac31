// Shows a Markdown page of the manual in a clone of the repository, in which the site has not been built.
//
//     index.html?read=docs/course/README.md

import { htmlEl } from "../dom";
import { errorMessage, type WasmClient } from "../wasm-client";

const PARAMETER = "read";

/** The directory of the clone. */
const CLONE = new URL(".", location.href).href;

/** Returns the path of the page that the URL asks for, if it asks for one. */
export const requestedGuide = (): string | null => new URLSearchParams(location.search).get(PARAMETER);

const isGuide = ({ href, pathname }: URL): boolean => href.startsWith(CLONE) && pathname.endsWith(".md");

/** Returns a heading's anchor as GitHub computes it. */
const anchorOf = (heading: string): string =>
  heading
    .replace(/[^\p{L}\p{N} _-]/gu, "")
    .toLowerCase()
    .replaceAll(" ", "-");

/** Makes the links and images of the page at `base` work from here. */
function resolveLinks(page: HTMLElement, base: URL): void {
  for (const image of page.querySelectorAll("img")) {
    image.src = new URL(image.getAttribute("src") ?? "", base).href;
    image.classList.add("guide-image");
  }
  for (const link of page.querySelectorAll<HTMLAnchorElement>("a[href]")) {
    const target = new URL(link.getAttribute("href") ?? "", base);
    const path = (target.origin + target.pathname).slice(CLONE.length);
    link.href = isGuide(target) ? `?${PARAMETER}=${path}${target.hash}` : target.href;
  }
  for (const heading of page.querySelectorAll("h1, h2, h3, h4")) heading.id = anchorOf(heading.textContent);
}

async function load(path: string, wasm: WasmClient): Promise<HTMLElement> {
  const url = new URL(path, CLONE);
  const response = isGuide(url) ? await fetch(url) : undefined;
  if (response?.ok !== true) throw new Error(`${path} is not a page of the manual.`);

  const converted = await wasm.request<{ html: string }>("guide", {
    do: "markdown",
    text: await response.text(),
  });
  const { body } = new DOMParser().parseFromString(converted?.html ?? "", "text/html");
  resolveLinks(body, url);
  return body;
}

/** Replaces the contents of `main` with the page at `path`. */
export async function showGuide(main: HTMLElement, path: string, wasm: WasmClient): Promise<void> {
  document.querySelector("header")?.append(htmlEl("a", { href: location.pathname }, "Run a script"));
  main.replaceChildren(htmlEl("p", { role: "status" }, "Loading…"));
  try {
    main.replaceChildren(...(await load(path, wasm)).childNodes);
  } catch (error) {
    main.replaceChildren(htmlEl("p", { role: "alert" }, errorMessage(error)));
    return;
  }
  document.title = `${main.querySelector("h1")?.textContent ?? path} · Anachron`;
  document.getElementById(location.hash.slice(1))?.scrollIntoView();
}
