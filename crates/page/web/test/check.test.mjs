// Drops files on the site, and compares the results with those of `anachron check`.
import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { gzipSync } from "node:zlib";
import { comparesWording } from "./sample.mjs";
import { visit } from "./visit.mjs";
import { send } from "./wasm.mjs";

const timed = (operations) =>
  operations.map((fields, index) => ({
    client: index % 2,
    ...fields,
    call: 10 * index,
    return: 10 * index + 5,
  }));
const lines = (objects) => objects.map((object) => `${JSON.stringify(object)}\n`).join("");
const register = (ret, first = 1) =>
  timed([
    { f: "write", arg: first },
    { f: "write", arg: 2 },
    { f: "read", ret },
  ]);
const events = (ret) => [
  ["invoke", "write", 1],
  ["ok", "write", 1],
  ["invoke", "read", null],
  ["ok", "read", ret],
];
const edn = (list) =>
  list.map(([type, f, value]) => `{:process 0 :type :${type} :f :${f} :value ${value ?? "nil"}}\n`).join("");
const csv = (ret) => `client,f,arg,ret,call,return\n0,write,1,,0,5\n1,read,,${ret},10,15\n`;
const MARKUP = '</script><img src=x onerror="document.title=1">';
const SKEW = lines(
  ["xy", "yx"].map(([a, b], client) => ({
    client,
    f: "txn",
    arg: [
      ["r", a, null],
      ["w", b, 1],
    ],
    ret: [null, null],
    call: 0,
    return: 9,
  })),
);
const CUSTOM = lines(register(1).map(({ f, ...rest }) => ({ zq: f, ...rest })));
const etcd = (revision) =>
  lines(
    [2, revision].map((Revision, index) => ({
      ClientId: 0,
      Call: 10 * index + 1,
      Return: 10 * index + 5,
      Input: {
        Type: "txn",
        Txn: {
          OperationsOnSuccess: [{ Type: "put-operation", Put: { Key: "a", Value: { Value: `v${index}` } } }],
        },
      },
      Output: { Txn: { Results: [{}] }, Revision },
    })),
  );

/** Each file's name, contents and result, and the fields to set. */
const FILES = [
  ["pass.jsonl", lines(register(2)), "pass"],
  ["stale.jsonl", lines(register(1)), "violation"],
  ["array.json", JSON.stringify(register(1), null, 2), "violation"],
  ["events.json", lines(events(1).map(([type, f, value]) => ({ process: 0, type, f, value }))), "pass"],
  ["pass.edn", edn(events(1)), "pass"],
  ["stale.edn.gz", gzipSync(edn(events(null))), "violation"],
  [
    "jepsen.log",
    events(3)
      .map(([type, f, value]) => `INFO  jepsen.util - 0\t:${type}\t:${f}\t${value ?? "nil"}\n`)
      .join(""),
    "violation",
  ],
  ["table.csv", csv(1), "pass"],
  [
    "windows.tsv",
    Buffer.from(`\ufeff${csv(7).replaceAll(",", "\t").replaceAll("\n", "\r\n")}`, "utf16le"),
    "violation",
  ],
  [
    "porcupine.json",
    JSON.stringify([
      { ClientId: 0, Input: { op: "put", key: "x", value: "a" }, Output: {}, Call: 0, Return: 5 },
      { ClientId: 1, Input: { op: "get", key: "x" }, Output: { value: "a" }, Call: 6, Return: 9 },
    ]),
    "pass",
  ],
  ["processes.txt", "P1: W(x)1\nP2: R(x)1 R(x)0\n", "violation"],
  ["events.txt", "A q.enq(x)\nB q.deq()\nB q:x\n", "pass"],
  ["gossip.txt", "A: add(1) @0-1 read():{} @2-3 read():{1} @4-5", "pass", { expect: "eventual" }],
  ["plume.txt", "w(1,1,0,0)\nw(1,2,0,1)\nr(1,1,0,2)\n", "violation"],
  ["etcd.json", etcd(2), "violation"],
  [
    "queue.jsonl",
    lines(
      timed([
        { f: "enqueue", arg: 1 },
        { f: "enqueue", arg: 2 },
        { f: "dequeue", ret: 2 },
      ]),
    ),
    "violation",
  ],
  [
    "bank.jsonl",
    lines(timed([{ f: "read", ret: [9, 9] }, { f: "transfer" }, { f: "read", ret: [4, 14] }])),
    "pass",
  ],
  ["skew.jsonl", SKEW, "violation"],
  ["skew.jsonl", SKEW, "pass", { expect: "snapshot-isolation" }],
  [
    "markup.jsonl",
    lines(register(MARKUP, MARKUP).map((operation) => ({ ...operation, client: MARKUP, [MARKUP]: "a" }))),
    "violation",
  ],
  ["initial.jsonl", lines(timed([{ f: "read", ret: 7 }])), "violation"],
  ["initial.jsonl", lines(timed([{ f: "read", ret: 7 }])), "pass", { initial: "7" }],
  ["custom.jsonl", CUSTOM, "error"],
  ["custom.jsonl", CUSTOM, "violation", { mapping: "f = zq" }],
  ["model.jsonl", lines(register(2)), "error", { model: "queue" }],
  ["unknown.jsonl", lines(timed([{ f: "write", arg: 1, outcome: "unknown" }])), "empty"],
  ["one.jsonl", lines(timed([{ f: "write", arg: 1, strategy: "raft" }])), "pass"],
  ["broken.jsonl", `{"client":0,"f":}\n${lines(register(2))}`, "error"],
  ["binary.png", Buffer.from([0x89, 0x50, 0x4e, 0x47, 0, 0, 0xff]), "error"],
  ["nothing.jsonl", "", "error"],
];

function checkInTerminal(name, contents, fields, width = 80) {
  const cwd = mkdtempSync(join(tmpdir(), "anachron-check-"));
  writeFileSync(join(cwd, name), contents);
  const options = Object.entries(fields).flatMap(([field, value]) => [
    `--${field.replace("mapping", "names")}`,
    value,
  ]);
  const result = spawnSync(process.env.ANACHRON, ["check", name, "--width", String(width), ...options], {
    cwd,
    encoding: "utf8",
  });
  rmSync(cwd, { recursive: true });
  return result;
}

const choose = (page, name, contents) =>
  page.setInputFiles('[name="file"]', {
    name,
    mimeType: "application/octet-stream",
    buffer: Buffer.from(contents),
  });
const finalState = (page) => page.getAttribute('.result[data-state]:not([data-state="busy"])', "data-state");

/** Returns the response of the WebAssembly module, which the page must show. */
const checkInModule = (name, contents, { initial, ...fields }) =>
  send({
    do: "check",
    name,
    contents: Buffer.from(contents).toString("base64"),
    initial_text: initial,
    ...fields,
  });

/** Returns that response without the hints of its notes, which the page shows apart from them. */
async function moduleResponse(name, contents, fields) {
  const response = await checkInModule(name, contents, fields);
  return { ...response, notes: response.notes.map((note) => note.split("; ")[0]) };
}

const notesIn = (stderr) => stderr.match(/(?<=^note: [\w.]+: ).*/gm) ?? [];

/** Returns the text, heading and notes of the command line, in the form of the module's response. */
function terminalResponse(name, contents, fields) {
  const wide = checkInTerminal(name, contents, fields, 1000);
  return {
    text: checkInTerminal(name, contents, fields).stdout,
    heading: wide.stdout.split("\n")[0],
    notes: notesIn(wide.stderr),
  };
}

/** Asserts that the page shows a response's text and heading, and at least `noteCount` of its notes, each once. */
async function assertShows(page, { text, heading, notes }, noteCount) {
  const withoutTime = text.replace(/( · |\n)checking took .*/, "");
  assert.equal((await page.textContent(".result > pre")).trim(), withoutTime.trim());
  assert.equal(await page.textContent(".result > h2"), heading);
  await page.locator(".result .run:not(:has(.timeline svg))").waitFor({ state: "detached" });
  const shown = await page.locator(".result :is(p.note, .remarks li, .omitted)").allTextContents();
  const plain = (words) => words.replaceAll("`", "");
  const counts = notes.map((note) => shown.filter((other) => plain(other).includes(plain(note))).length);
  assert.ok(Math.max(...counts) <= 1 && counts.filter(Boolean).length >= noteCount, `${counts}: ${notes}`);
}

test("a file gets the command line's result, and stays in the browser", async (context) => {
  const { page, close } = await visit("check.html");
  const requests = new Set();
  page.on(
    "request",
    (request) => request.url().startsWith("http") && requests.add(request.url().split("/").at(-1)),
  );
  for (const [name, contents, expected, fields = {}] of FILES)
    await context.test(`${name}: ${expected}`, async () => {
      await page.$eval(
        "form",
        (form, values) => {
          form.reset();
          for (const [field, value] of Object.entries(values)) form.elements[field].value = value;
        },
        fields,
      );
      await choose(page, name, contents);
      const { status, stderr } = checkInTerminal(name, contents, fields);
      assert.deepEqual(
        [await finalState(page), status],
        [expected, { pass: 0, violation: 1, error: 2, empty: 5 }[expected]],
        stderr,
      );
      if (status < 2) await page.locator(".result .timeline svg").first().waitFor();
      if (expected === "error") {
        const text = await page.textContent(".result > pre");
        const source = comparesWording ? stderr : await checkInModule(name, contents, fields).catch(String);
        // The terminal shows the advice in parentheses as a hint.
        const message = text.split("\n")[0].split(": ").at(-1);
        for (const part of message.replace(/\)$/, "").split(" ("))
          assert.ok(source.includes(part), `${text}\n${source}`);
      } else {
        const respond = comparesWording ? terminalResponse : moduleResponse;
        await assertShows(page, await respond(name, contents, fields), notesIn(stderr).length);
      }
      assert.equal(await page.locator(".result :is(img, script)").count(), 0);
    });
  assert.deepEqual(
    [...requests].filter((name) => name !== "engine.js"),
    [],
  );
  await close();
});

test("a large file is refused, a long check can be cancelled, and pasted text is checked afterwards", async () => {
  const { page, close } = await visit("check.html", "touch");
  await choose(page, "large.gz", gzipSync(Buffer.alloc(21e6, "\n")));
  assert.equal(await finalState(page), "error");
  assert.match(await page.textContent(".result"), /larger than 20 MB/);
  const member = gzipSync(Buffer.alloc(13e6, "\n"));
  await choose(page, "members.gz", Buffer.concat([member, member]));
  assert.equal(await finalState(page), "error");
  assert.match(await page.textContent(".result"), /larger than 20 MB/);
  // Cancelling from within the page does not race with the check.
  await page.evaluate(() => {
    const { prototype } = globalThis.Worker;
    const post = prototype.postMessage;
    prototype.postMessage = function (message) {
      post.call(this, message);
      if (String(message).includes('"long.jsonl"')) document.querySelector(".result button").click();
    };
  });
  await choose(
    page,
    "long.jsonl",
    lines(timed(Array.from({ length: 20_000 }, (_, arg) => ({ f: "write", arg })))),
  );
  assert.equal(await finalState(page), "cancelled");
  await page.getByLabel("Type or paste a history").fill(csv(7));
  await page.getByRole("button", { name: "Check" }).tap();
  assert.equal(await finalState(page), "violation");
  await close();
});

test("every example loads with one click", async () => {
  const { page, close } = await visit("check.html");
  const states = [];
  for (const example of await page.locator("[data-example]").all()) {
    await example.click();
    states.push(await finalState(page));
  }
  assert.deepEqual(states, ["pass", "violation", "violation", "violation", "pass", "violation", "pass"]);
  await close();
});

test("a history can be edited, saved and linked to", async () => {
  const permissions = ["clipboard-read", "clipboard-write"];
  const { page, close } = await visit("check.html", "mouse", { permissions });
  const press = (name) => page.getByRole("button", { name, exact: true }).click();
  const text = page.getByLabel("Type or paste a history");
  await page.getByRole("link", { name: "these formats" }).click();
  await page.getByText("One process per line").waitFor();
  await press("JSON Lines");
  assert.equal(await finalState(page), "pass");
  await choose(page, "table.csv", csv(""));
  assert.equal(await finalState(page), "violation");
  assert.ok(!page.url().includes("#"));

  await page.selectOption('[name="expect"]', "2-atomic");
  await press("Edit");
  await page.keyboard.type("é,read,,1,20,25");
  await page.keyboard.press("Control+Enter");
  assert.equal(await finalState(page), "pass");
  const edited = `${csv("")}é,read,,1,20,25`;
  const [download] = await Promise.all([page.waitForEvent("download"), press("Save history")]);
  assert.equal(readFileSync(await download.path(), "utf8"), edited);

  await press("Copy link");
  const link = await page.evaluate(() => globalThis.navigator.clipboard.readText());
  await page.goto("about:blank");
  await page.goto(link);
  assert.deepEqual([await finalState(page), await text.inputValue()], ["pass", edited]);
  await page.goto(link.slice(0, -9));
  await page.getByText("This link is incomplete").waitFor();
  await close();
});

test("a dropped scenario opens in the playground, as does its download", async () => {
  const { page, user, close } = await visit("check.html");
  const drop = async (text) => {
    const dataTransfer = await page.evaluateHandle((contents) => {
      const transfer = new globalThis.DataTransfer();
      transfer.items.add(new globalThis.File([contents], "own.json"));
      return transfer;
    }, text);
    await page.dispatchEvent("main", "drop", { dataTransfer });
  };
  const clients = [{ name: "A", operations: [{ at: "5ms", f: "write", arg: 1 }] }];
  await drop(JSON.stringify({ strategy: "rafft", clients }));
  assert.equal(await finalState(page), "error");
  await drop(JSON.stringify({ cluster: { nodes: 3 }, strategy: "lamport", clients }));
  await user.settle();
  await user.perform("cut n1 n2; cut n2 n3; until 1 is written; read n2; until Not linearizable");
  const [download] = await Promise.all([page.waitForEvent("download"), user.pressInPanel("Download")]);
  await Promise.all([
    page.evaluate(() => new Promise((resolve) => window.addEventListener("popstate", () => resolve()))),
    page.keyboard.press("Escape"),
  ]);
  await drop(readFileSync(await download.path(), "utf8"));
  await user.settle();
  await user.perform("until Not linearizable");
  await close();
});

for (const device of ["mouse", "touch"])
  test(`the site's Script page runs what is typed (${device})`, async () => {
    const { page, close } = await visit("script.html", device);
    await page.locator('.headline[data-verdict="not-linearizable"]').waitFor();
    assert.match(await page.locator(".result-details figure svg:visible").textContent(), /promote n2/);
    assert.ok(
      await page.evaluate(() => document.documentElement.scrollWidth <= document.documentElement.clientWidth),
    );

    await page.locator("textarea").fill("A writes X=1\nA raeds X");
    await page.waitForSelector('.result[data-state="error"]');
    const error = await page.textContent(".problem");
    assert.match(error, /line 2, column 3: .*\s+hint: did you mean `A reads X`/);
    assert.equal(await page.textContent(".line-numbers .wrong"), "2");
    await close();
  });

test("on a laptop, the script's editor stays beside the stage and the figure", async () => {
  const { page, close } = await visit("script.html", "mouse", { viewport: { width: 1366, height: 768 } });
  async function isOnScreen(selector) {
    const { y, height } = await page.locator(selector).boundingBox();
    return y >= 0 && y + height <= 768;
  }

  await page.selectOption("select[name=example]", "Raft, Figure 8");
  assert.ok((await isOnScreen(".player")) && (await isOnScreen("textarea")));
  await page.evaluate(() => window.scrollTo(0, 900));
  const editor = await page.locator("textarea").boundingBox();
  assert.ok(editor.x + editor.width <= (await page.locator(".result-details figure").boundingBox()).x);
  assert.ok(await isOnScreen("textarea"));
  await close();
});
