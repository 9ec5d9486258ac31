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

/** Loads the module with a script tag, which unlike `fetch` also works from disk and in sandboxed frames. */
function loadModule(url: string): Promise<string> {
  loading ??= new Promise((resolve, reject) => {
    const script = htmlEl("script", { src: url });
    script.addEventListener("load", () => resolve(globalThis.anachronEngine ?? ""));
    script.addEventListener("error", () => {
      reject(new Error(`failed to load ${url}`));
      // Cache the failure briefly so that the queued requests do not each retry the download.
      setTimeout(() => (loading = undefined), RETRY_DELAY_MS);
    });
    document.head.append(script);
  });
  return loading;
}

let client: WasmClient | undefined;

/** Returns the page's `WasmClient`, or `undefined` if the page does not reference a WebAssembly module. */
export function sharedWasmClient(): WasmClient | undefined {
  const url = document.querySelector<HTMLMetaElement>('meta[name="engine"]')?.content;
  if (url !== undefined) client ??= new WasmClient(() => loadModule(url));
  return client;
}
