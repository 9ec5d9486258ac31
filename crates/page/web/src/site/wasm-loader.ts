// Loads the WebAssembly module that all runs and exercises on a site page share.

import { WasmClient } from "../wasm-client";
import { htmlEl } from "../dom";

declare global {
  /** The WebAssembly module as base64-encoded gzip, set by the site's `engine.js`. */
  var anachronEngine: string | undefined;
}

/** The time before a failed load may be retried. */
const RETRY_DELAY_MS = 5000;

let loading: Promise<string> | undefined;

const engineTag = (): HTMLMetaElement | null => document.querySelector('meta[name="engine"]');

/** Loads the module with a script tag, which unlike `fetch` also works from disk and in sandboxed frames. */
function loadScript(url: string): Promise<string> {
  return new Promise((resolve, reject) => {
    const script = htmlEl("script", { src: url });
    script.addEventListener("load", () => resolve(globalThis.anachronEngine ?? ""));
    script.addEventListener("error", () => reject(new Error(`failed to load ${url}`)));
    document.head.append(script);
  });
}

/** Fetches the same script, and shows its progress in every `downloadBar`. */
async function download(url: string, bytes: number): Promise<string> {
  const { ok, body } = await fetch(url);
  if (!ok || body === null) throw new Error(`failed to load ${url}`);
  const reader = body.pipeThrough(new TextDecoderStream()).getReader();
  let script = "";
  for (let chunk = await reader.read(); !chunk.done; chunk = await reader.read()) {
    script += chunk.value;
    for (const bar of document.querySelectorAll<HTMLProgressElement>("progress.download"))
      bar.value = script.length / bytes;
  }
  for (const bar of document.querySelectorAll("progress.download")) bar.removeAttribute("value");
  return script.split('"')[1] ?? "";
}

/** Fetches the module itself, as a clone of the repository has it, and encodes it in base64. */
async function downloadBinary(url: string): Promise<string> {
  if (!origin.startsWith("http"))
    throw new Error(
      "this page needs a web server; run `python3 -m http.server --bind 127.0.0.1` in its directory",
    );
  const response = await fetch(url);
  if (!response.ok) throw new Error(`failed to load ${url}`);

  return toBase64(await response.blob());
}

export function toBase64(blob: Blob): Promise<string> {
  return new Promise((resolve, reject) => {
    const reader = new FileReader();
    reader.onload = () => resolve((reader.result as string).split(",")[1] ?? "");
    reader.onerror = () => reject(new Error("the file cannot be read"));
    reader.readAsDataURL(blob);
  });
}

/** Returns a progress bar, which has a value while the module is being downloaded. */
export const downloadBar = (): HTMLElement =>
  htmlEl("progress", { class: "download", "aria-label": "Progress" });

function loadModule({ content: url, dataset }: HTMLMetaElement): Promise<string> {
  if (loading === undefined) {
    if (dataset.format === "gzip") loading = downloadBinary(url);
    else loading = origin.startsWith("http") ? download(url, Number(dataset.bytes)) : loadScript(url);
    // Cache a failure briefly so that the queued requests do not each retry the download.
    loading.catch(() => setTimeout(() => (loading = undefined), RETRY_DELAY_MS));
  }
  return loading;
}

/** Starts the download as soon as the visitor does anything on the page, unless they have asked to save data. */
export function preloadModule(): void {
  const tag = engineTag();
  const { connection } = navigator as { connection?: { saveData: boolean } };
  if (tag === null || connection?.saveData === true) return;
  for (const type of ["scroll", "pointermove", "pointerdown", "keydown"])
    addEventListener(type, () => void loadModule(tag), { once: true, passive: true });
}

let client: WasmClient | undefined;

/** Returns the page's `WasmClient`, or `undefined` if the page does not reference a WebAssembly module. */
export function sharedWasmClient(): WasmClient | undefined {
  const tag = engineTag();
  if (tag !== null) client ??= new WasmClient(() => loadModule(tag));
  return client;
}
