// A static file server on the loopback interface.
import { createReadStream, statSync } from "node:fs";
import { createServer } from "node:http";
import { extname, join, normalize } from "node:path";

const TYPES = {
  ".html": "text/html",
  ".js": "text/javascript",
  ".css": "text/css",
  ".json": "application/json",
  ".svg": "image/svg+xml",
};

/** The site is served under a path, as on GitHub Pages, so a link that starts from the host's root fails. */
const PREFIX = "/some-course/";

/** Serves a directory. The returned `address` ends with `/`. */
export async function serve(directory) {
  const server = createServer((request, response) => {
    const path = decodeURIComponent(new URL(request.url, "http://host").pathname);
    if (!path.startsWith(PREFIX)) return response.writeHead(404).end();
    const name = normalize(path.slice(PREFIX.length - 1).replace(/\/$/, "/index.html"));
    const file = join(directory, name);
    if (statSync(file, { throwIfNoEntry: false })?.isFile() !== true) return response.writeHead(404).end();
    response.writeHead(200, { "content-type": TYPES[extname(name)] ?? "application/octet-stream" });
    createReadStream(file).pipe(response);
  });
  await new Promise((resolve) => server.listen(0, "127.0.0.1", resolve));
  const close = () => {
    server.closeAllConnections();
    server.close();
  };
  return { address: `http://127.0.0.1:${server.address().port}${PREFIX}`, close };
}
