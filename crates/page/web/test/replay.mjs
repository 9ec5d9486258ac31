// Replays a scenario file with the binary in `ANACHRON`.
import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

/** Returns the verdict and fingerprint that `anachron run` prints for a scenario. */
export function replay(text) {
  const directory = mkdtempSync(join(tmpdir(), "anachron-replay-"));
  try {
    writeFileSync(join(directory, "playground.json"), text);
    const { stdout, stderr } = spawnSync(
      process.env.ANACHRON,
      ["run", "playground.json", "--output", "jsonl"],
      {
        cwd: directory,
        encoding: "utf8",
      },
    );
    const lines = stdout
      .split("\n")
      .filter(Boolean)
      .map((line) => JSON.parse(line));
    const run = lines.find(({ kind }) => kind === "run");
    if (run === undefined) throw new Error(`the scenario did not run: ${stdout}${stderr}`);
    return { verdict: run.verdict, fingerprint: run.fingerprint };
  } finally {
    rmSync(directory, { recursive: true });
  }
}
