// Bundles the scripts and styles into dist/. The output is committed so that building Anachron does not
// require Node.js.
import { createHash } from "node:crypto";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { resolve } from "node:path";
import { build } from "esbuild";

// The first versions with `light-dark()`, the newest feature that the pages use. The manual lists them.
const BROWSERS = ["chrome123", "firefox121", "safari17.5"];

const target = process.argv[2] ?? "dist";
const absWorkingDir = new URL(".", import.meta.url).pathname;
// The worker's source is embedded as a string, so that a report is a single file.
const worker = await build({
  absWorkingDir,
  entryPoints: ["src/worker.ts"],
  write: false,
  bundle: true,
  minify: true,
  format: "iife",
  target: BROWSERS,
  charset: "utf8",
});
// The Script page offers the shipped scripts.
const steps = resolve(absWorkingDir, "../../../scenarios/steps");
const scripts = readdirSync(steps)
  .filter((name) => name.endsWith(".steps"))
  .sort()
  .map((name) => [name.replace(".steps", ""), readFileSync(resolve(steps, name), "utf8")]);
await build({
  absWorkingDir,
  define: {
    WORKER: JSON.stringify(worker.outputFiles[0].text),
    SCRIPTS: JSON.stringify(JSON.stringify(Object.fromEntries(scripts))),
  },
  entryPoints: [
    { in: "src/main.ts", out: "page" },
    { in: "src/loader.ts", out: "loader" },
    { in: "src/style.css", out: "style" },
    { in: "src/site/main.ts", out: "site" },
    { in: "src/site/site.css", out: "site" },
  ],
  outdir: target,
  bundle: true,
  minify: true,
  format: "iife",
  target: BROWSERS,
  charset: "utf8",
  loader: { ".woff2": "dataurl" },
  legalComments: "none",
});
// The report's Content Security Policy allows these files by hash.
for (const name of ["page.js", "loader.js", "style.css"]) {
  const file = resolve(new URL(".", import.meta.url).pathname, target, name);
  const text = readFileSync(file, "utf8").trimEnd();
  writeFileSync(file, text);
  writeFileSync(`${file}.sha256`, `${createHash("sha256").update(text).digest("base64")}\n`);
}
