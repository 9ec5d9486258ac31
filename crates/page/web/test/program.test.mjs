// The pages that `anachron test --report` writes for nodes of one's own.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { fileURLToPath } from "node:url";
import { open, start } from "./browser.mjs";
import { openingHeadline, openingView, VIOLATION } from "./report.mjs";

const folder = mkdtempSync(join(tmpdir(), "anachron-"));
// `python3` may be a script that looks for the interpreter.
const python = spawnSync("python3", ["-c", "import sys; print(sys.executable)"], { encoding: "utf8" }).stdout?.trim();
let browser;
before(async () => (browser = await start()));
after(async () => {
  await browser.close();
  rmSync(folder, { recursive: true });
});

/** Tests a node with a mistake, and opens the page of it; `undefined` where no program can run in virtual time. */
async function tested(context, workload, node, mistake) {
  const file = join(folder, `${workload}.html`);
  const program = fileURLToPath(new URL(`../../../cli/tests/data/programs/${node}`, import.meta.url));
  const faults = ["--nemesis", "partition,kill", "--nemesis-interval", "1"];
  const flags = ["test", "-w", workload, "--time-limit", "4", "--rate", "50", "--node-count", "2", ...faults, "--report", file];
  const ran = spawnSync(process.env.ANACHRON ?? "anachron", [...flags, "--bin", python, "--", program, mistake], { encoding: "utf8" });
  if (/(can't|cannot) run .*virtual time/.test(ran.stderr)) return context.skip(ran.stderr);
  assert.equal(ran.status, 1, ran.stdout + ran.stderr);
  return { ...(await open(browser, file)), file };
}

test("the page of a store of one's own names the wrong answer, and the command that repeats it", async (context) => {
  const opened = await tested(context, "lin-kv", "primary.py", "stale");
  if (!opened) return;
  const { page, troubles, close, file } = opened;
  assert.match(await page.textContent(VIOLATION), /read/);
  // The trace does not show what these nodes store.
  const { deck, stage } = openingView(file);
  assert.doesNotMatch([deck, ...stage.moments.flatMap(({ say }) => say.map(({ text }) => text))].join(" "), /never received/);
  assert.ok((await page.locator(".why li").count()) >= 2);
  assert.match(await page.textContent("body"), /anachron test -w lin-kv/);
  assert.deepEqual(troubles, []);
  await close();
});

test("the page of another workload has its judge's words, and every message at hand", async (context) => {
  const opened = await tested(context, "kafka", "logs.py", "loses");
  if (!opened) return;
  const { page, troubles, close, file } = opened;
  assert.equal(await page.textContent(VIOLATION), openingHeadline(file));
  const violations = await page.getByRole("region", { name: "Violations" }).locator("li").allTextContents();
  assert.deepEqual(violations, openingView(file).proof);
  assert.match(violations.join(" "), /has two messages/);
  await page.keyboard.press("ArrowRight");
  await page.waitForSelector(".state");
  assert.deepEqual(troubles, []);
  await close();
});
