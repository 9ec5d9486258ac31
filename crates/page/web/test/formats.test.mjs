// Checks that the committed WebAssembly module gives the verdicts of `anachron check` on the repository's
// histories, which cover every format.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { send } from "./wasm.mjs";

const ROOT = join(import.meta.dirname, "../../../..");

const RELEASES = readdirSync(join(ROOT, "crates/cli/tests/data"))
  .filter((name) => name.startsWith("release-"))
  .map((name) => `crates/cli/tests/data/${name}`);

/** The directories with histories. Any other data file in them must be refused by both checkers. */
const DIRECTORIES = [
  "crates/cli/tests/data/histories",
  ...RELEASES.flatMap((release) => [`${release}/stored/histories`, `${release}/stored/inputs`]),
  "crates/formats/tests",
  "crates/page/web/test/histories",
  "crates/report/tests/it/certificates",
  "docs",
  "fuzz/corpus/any_format",
  "fuzz/corpus/edn",
  "fuzz/corpus/jepsen_log",
  "fuzz/corpus/json_lines",
];

/** The module's name for each exit code. */
const VERDICTS = { 0: "pass", 1: "violation", 2: "refused", 3: "undecided", 5: "empty" };

const anachron = (...words) => spawnSync(process.env.ANACHRON, words, { cwd: ROOT, encoding: "utf8" });

/** Returns a file with its native verdict, and the format that the output names. */
function checkNatively(path) {
  const { status, stdout, stderr } = anachron("check", path, "--width", "1000");
  assert.ok(status in VERDICTS, `${path}: ${stderr}`);
  return {
    path,
    contents: readFileSync(join(ROOT, path)),
    verdict: VERDICTS[status],
    format: /· format ([\w-]+)/.exec(stdout)?.[1],
  };
}

async function checkInModule(contents) {
  try {
    return (await send({ do: "check", name: "history", contents: contents.toString("base64") })).verdict;
  } catch (error) {
    // Only a trap has a cause.
    return error.cause === undefined ? "refused" : `a crash (${error.message})`;
  }
}

/** Describes each file to which the module gives another verdict. */
async function differences(files) {
  const found = [];
  for (const { path, contents, verdict } of files) {
    const other = await checkInModule(contents);
    if (other !== verdict) found.push(`${path}: ${verdict} natively, but ${other} in the module`);
  }
  return found;
}

/**
 * Returns the names of all formats. The binary lists only those that `--input-format` can select, so those
 * that are always detected come from the function that names them.
 */
function knownFormats() {
  const [, list] = /--input-format <FORMAT>\s[^:]*: (.*)/.exec(anachron("check", "--help").stdout);
  const selectable = list.split(/, | or /).filter((name) => name !== "auto");
  const source = readFileSync(join(ROOT, "crates/formats/src/lib.rs"), "utf8");
  const [body] = /fn format_name\b[^}]*/.exec(source);
  return [...selectable, ...body.match(/(?<==> ")[\w-]+/g)];
}

const FILES = DIRECTORIES.flatMap((directory) =>
  readdirSync(join(ROOT, directory), { recursive: true })
    .filter((name) => /\.(csv|edn|gz|json|jsonl|log|tsv|txt)$/.test(name))
    .map((name) => checkNatively(join(directory, name))),
);

const findFile = (format, verdict) =>
  FILES.find((file) => file.format === format && file.verdict === verdict);

test("the module gives the native verdict on every history, and refuses the same files", async () => {
  assert.deepEqual(await differences(FILES), [], "run `cargo xtask engine` to rebuild the module");
  assert.ok(FILES.filter(({ verdict }) => verdict === "refused").length >= 20);
});

test("every format has a history that passes, and one with a violation", () => {
  const formats = knownFormats();
  assert.deepEqual(new Set(FILES.flatMap(({ format }) => format ?? [])), new Set(formats));
  for (const format of formats)
    for (const verdict of ["pass", "violation"])
      assert.ok(findFile(format, verdict), `add a ${verdict} in the format ${format} to test/histories`);
});

test("a module that misreads or refuses a history of any format is noticed", async () => {
  const refused = FILES.find(({ verdict }) => verdict === "refused");
  for (const format of knownFormats()) {
    const [pass, violation] = [findFile(format, "pass"), findFile(format, "violation")];
    const misread = [
      { ...pass, contents: violation.contents },
      { ...violation, contents: pass.contents },
      { ...pass, contents: refused.contents },
      { ...refused, contents: pass.contents },
    ];
    assert.equal((await differences(misread)).length, misread.length, format);
  }
});
