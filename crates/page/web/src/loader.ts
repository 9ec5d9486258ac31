// Decompresses and runs the report's script, which is embedded as base64-encoded gzip to halve its size. The
// Content Security Policy allows both this loader and that script by hash.

import { decodeBase64, gunzip } from "./decompress";

void (async () => {
  const script = document.createElement("script");
  script.textContent = await gunzip(
    new Response(decodeBase64(document.getElementById("script")?.textContent ?? "")),
  ).text();
  document.head.append(script);
})();
