// Tests the reports that `anachron test --report` writes for node programs.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { fileURLToPath } from "node:url";
import { openReport, launchBrowser } from "./browser.mjs";
import { initialHeadline, initialView, nextFrame, VIOLATION } from "./report.mjs";

const directory = mkdtempSync(join(tmpdir(), "anachron-"));
// Resolve the real interpreter, because `python3` may be a wrapper script.
const python = spawnSync("python3", ["-c", "import sys; print(sys.executable)"], {
  encoding: "utf8",
}).stdout?.trim();
let browser;
before(async () => (browser = await launchBrowser()));
after(async () => {
  await browser.close();
  rmSync(directory, { recursive: true });
});

/**
 * Tests a node program with an injected bug and opens the report. Skips the test if virtual time is
 * unsupported.
 */
async function openFailureReport(context, workload, programName, bug) {
  const file = join(directory, `${workload}.html`);
  const program = fileURLToPath(new URL(`../../../cli/tests/data/programs/${programName}`, import.meta.url));
  const faults = ["--nemesis", "partition,kill", "--nemesis-interval", "1"];
  const flags = [
    "test",
    "--no-store",
    "-w",
    workload,
    "--time-limit",
    "4",
    "--rate",
    "50",
    "--node-count",
    "2",
    ...faults,
    "--report",
    file,
  ];
  const result = spawnSync(
    process.env.ANACHRON ?? "anachron",
    [...flags, "--bin", python, "--", program, bug],
    { encoding: "utf8" },
  );
  if (/(can't|cannot) run .*virtual time/.test(result.stderr)) return context.skip(result.stderr);
  assert.equal(result.status, 1, result.stdout + result.stderr);
  return { ...(await openReport(browser, file)), file };
}

test("a lin-kv report shows the anomalous read and the command that reproduces it", async (context) => {
  const opened = await openFailureReport(context, "lin-kv", "primary.py", "stale");
  if (!opened) return;
  const { page, errors, close, file } = opened;
  assert.match(await page.textContent(VIOLATION), /read/);
  // The trace does not show what these nodes store.
  const { deck, stage: walkthrough } = initialView(file);
  assert.doesNotMatch(
    [deck, ...walkthrough.moments.flatMap(({ say: spans }) => spans.map(({ text }) => text))].join(" "),
    /never received/,
  );
  assert.ok((await page.locator(".explanation li").count()) >= 2);
  assert.match(await page.textContent("body"), /anachron test --no-store -w lin-kv/);

  const log = page.locator("details.log");
  const rows = log.locator("tbody tr");
  await log.getByLabel("Kind of event").selectOption("message");
  const relevant = await rows.count();
  assert.ok(relevant >= 4 && relevant < 80, `${relevant} sends and deliveries lead to the counterexample`);
  const response = rows.filter({ hasText: /sends to c\d+: (read_ok|.*"code":20)/ }).last();
  await response.locator("summary").click();
  await response
    .locator("details details", { hasText: /c\d+ → n\d+ read/ })
    .first()
    .waitFor();
  await log.getByRole("checkbox").uncheck();
  assert.ok((await rows.count()) > relevant);
  await log.getByRole("searchbox").fill("c0 init_ok");
  const filtered = await rows.allTextContents();
  assert.ok(filtered.length >= 2 && filtered.every((text) => text.includes("init_ok")));
  assert.deepEqual(errors, []);
  await close();
});

test("a kafka report lists its checker's violations, and no state that its nodes never reported", async (context) => {
  const opened = await openFailureReport(context, "kafka", "logs.py", "loses");
  if (!opened) return;
  const { page, errors, close, file } = opened;
  assert.equal(await page.textContent(VIOLATION), initialHeadline(file));
  const violations = await page.getByRole("region", { name: "Violations" }).locator("li").allTextContents();
  assert.deepEqual(violations, initialView(file).proof);
  assert.match(violations.join(" "), /has two messages/);
  await page.keyboard.press("ArrowRight");
  await nextFrame(page);
  assert.equal(await page.locator(".state").count(), 0);
  assert.deepEqual(errors, []);
  await close();
});

/** An echo node that reports a growing log, and never answers its third request. */
const FORGETFUL = `
import json, sys
log = []
for line in sys.stdin:
    message = json.loads(line)
    body = message["body"]
    if body["type"] == "echo":
        log.append({"type": "entry", "number": len(log)})
        print("@state", json.dumps({"log": log, "voted_for": "n1"}), file=sys.stderr, flush=True)
        if len(log) == 3:
            print("ignoring a request", file=sys.stderr, flush=True)
            continue
    reply = {**body, "type": body["type"] + "_ok", "in_reply_to": body["msg_id"]}
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": reply}), flush=True)
`;

test("a liveness report opens at the request, and one log has messages, log lines and state", async (context) => {
  const [file, program] = [join(directory, "liveness.html"), join(directory, "forgetful.py")];
  writeFileSync(program, FORGETFUL);
  const flags = "test --no-store -w echo --node-count 1 --time-limit 8 --rate 40 --report".split(" ");
  const command = [...flags, file, "--bin", python, "--", program];
  const result = spawnSync(process.env.ANACHRON ?? "anachron", command, { encoding: "utf8" });
  if (/(can't|cannot) run .*virtual time/.test(result.stderr)) return context.skip(result.stderr);
  assert.equal(result.status, 6, result.stdout + result.stderr);
  const { page, errors, close } = await openReport(browser, file);
  assert.equal(await page.textContent(VIOLATION), "Liveness failure");
  assert.match(await page.textContent(".cause"), /calls .*ignoring a request/);
  const log = page.locator("details.log");
  const texts = () => log.locator("tbody tr td:last-child").allTextContents();
  assert.match(await log.locator("tr.now").first().textContent(), /calls|sends/);

  await log.getByRole("searchbox").fill("IGNORING");
  assert.deepEqual(await texts(), ["ignoring a request"]);
  await log.locator("tbody .time").click();
  await page.locator("aside .state .changed", { hasText: '"number":2' }).waitFor();
  assert.match(await page.textContent("aside .state"), /log\[0\].*log\[2\].*voted_for "n1"/);

  await log.getByRole("searchbox").fill("-echo");
  await log.getByLabel("Node or client").selectOption(initialView(file).nodes[0].name);
  const time = initialView(file).events.find(({ text }) => text === "ignoring a request").at;
  for (const name of ["From time", "To time"]) await log.getByLabel(name).fill(`${time} ns`);
  assert.deepEqual(await texts(), ["ignoring a request", 'log[2] = {"type":"entry","number":2}']);
  assert.deepEqual(errors, []);
  await close();
});
