// Tests the site that `anachron site` wrote to the directory in `SITE`, served over HTTP.
import assert from "node:assert/strict";
import { existsSync, readFileSync, readdirSync, statSync } from "node:fs";
import { dirname, join, normalize } from "node:path";
import { after, before, test } from "node:test";
import { launchBrowser } from "./browser.mjs";
import { overlappingLabels, crossedLabels } from "./geometry.mjs";
import { LINEARIZABLE, nextFrame, waitForVariant } from "./report.mjs";
import { sample } from "./sample.mjs";
import { serve } from "./server.mjs";

const site = process.env.SITE ?? "";
const files = readdirSync(site, { recursive: true })
  .map(String)
  .filter((name) => statSync(join(site, name)).isFile());
const pages = files.filter((name) => name.endsWith(".html"));
const readPage = (name) =>
  readFileSync(join(site, name), "utf8").replace(/<script type="[^"]*">[^<]*<\/script>/g, "");

test("every internal link points to an existing file and anchor", () => {
  const anchors = new Map(
    pages.map((name) => [
      name,
      new Set([...readPage(name).matchAll(/ id="([^"]+)"/g)].map((match) => match[1])),
    ]),
  );
  // The fragment of a scenario's page can also name a variant.
  for (const name of pages.filter((page) => /^stories.(?!index)/.test(page))) {
    const { variants } = JSON.parse(readPage(name.replace(/^stories/, "scenarios").replace(/html$/, "json")));
    for (const variant of variants) anchors.get(name).add(variant.name);
  }
  const broken = [];
  let checked = 0;
  for (const page of pages) {
    for (const [, link] of readPage(page).matchAll(/ (?:href|src)="([^"]*)"/g)) {
      if (/^(https:\/\/|data:)/.test(link)) continue;
      checked++;
      const [path, anchor] = link.replace(/&amp;play$/, "").split("#");
      const to = path === "" ? page : normalize(join(dirname(page), path));
      // A link that leaves the site's directory breaks under a path prefix.
      if (path.startsWith("/") || to.startsWith("..")) broken.push(`${page}: ${link}`);
      if (!existsSync(join(site, to)) || (anchor !== undefined && anchors.get(to)?.has(anchor) !== true))
        broken.push(`${page}: ${link}`);
    }
  }
  assert.deepEqual(broken, []);
  assert.ok(checked > 300, `${checked} links`);
});

test("each question has a collapsed answer", () => {
  const scenarioPages = pages.filter((name) => /^stories.(?!index)/.test(name));
  const withQuestion = scenarioPages.filter(
    (name) =>
      JSON.parse(readPage(name.replace(/^stories/, "scenarios").replace(/html$/, "json"))).question !==
      undefined,
  );
  const missingAnswer = withQuestion.filter(
    (name) => !/<details>\s*<summary>[^<]*(question|answer)/i.test(readPage(name)),
  );
  assert.ok(withQuestion.length > 0);
  assert.deepEqual(missingAnswer, []);
  assert.ok(scenarioPages.length > 50);
});

/** Returns the text of a page without the elements that match `omitted`. */
const pageText = (name, omitted) =>
  readPage(name)
    .replace(omitted, " ")
    .replace(/<[^>]*>/g, " ");
const builtInScenarios = files
  .filter((name) => /^scenarios.(?!schema)/.test(name))
  .map((name) => JSON.parse(readPage(name)));

test("no page shows raw identifiers", () => {
  const levels = builtInScenarios.flatMap(({ variants }) =>
    variants.flatMap(({ expect }) => expect.holds ?? []),
  );
  const levelNames = new Set(levels.filter((level) => typeof level === "string" && level.includes("_")));
  const ids = new Set(builtInScenarios.map(({ id }) => id));
  assert.ok(levelNames.has("four_session_guarantees_one_order_each"));
  const problems = pages.flatMap((name) => {
    const words = (omitted) => pageText(name, omitted).match(/[\w-]+/g) ?? [];
    const prose = words(/<(pre|code)>[^]*?<\/\1>/g);
    // Inline code may name a setting, but only the reference pages document the names of levels.
    const withCode = name.includes("/") || name === "index.html" ? words(/<pre>[^]*?<\/pre>/g) : [];
    const raw = [
      ...prose.filter((word) => /[a-z]{2}_[a-z]{2}/i.test(word) || ids.has(word)),
      ...withCode.filter((word) => levelNames.has(word)),
    ];
    return raw.map((word) => `${name}: ${word}`);
  });
  assert.deepEqual(problems, []);
});

test("no page shows the remains of a link, an image or other markup", () => {
  const problems = pages.flatMap((name) => {
    const prose = pageText(name, /<(pre|code)>[^]*?<\/\1>|<div class="still">[^]*?<\/div>/g);
    const inText = prose.match(/\]\(\S*|`\S*|\*\*\S*|\{[\w-]+[#.]\w+\}|[\w-]+\/[\w/-]+\.md\b/g) ?? [];
    const empty = readPage(name).match(/<(a|li|em|strong)\b[^>]*>\s*<\/\1>|<p>\s*<\/p>\n/g) ?? [];
    return [...inText, ...empty].map((text) => `${name}: ${text}`);
  });
  assert.deepEqual(problems, []);
});

test("every diagram of the course is published and shown", () => {
  const directory = new URL("../../../../docs/course/figures/", import.meta.url);
  const diagrams = existsSync(directory)
    ? readdirSync(directory).filter((name) => name.endsWith(".svg"))
    : [];
  const images = pages.flatMap((name) => [
    ...readPage(name).matchAll(/<img src="[^"]*\/([^"]+)" alt="[^"]+"/g),
  ]);
  assert.deepEqual([...new Set(images.map(([, file]) => file))].sort(), diagrams.sort());
});

let browser, server, address;
before(async () => {
  browser = await launchBrowser();
  server = await serve(site);
  address = server.address;
});
after(async () => {
  await browser.close();
  server.close();
});

/** Opens a page of the site. `errors` collects page errors, console errors and requests to other origins. */
async function openPage(name, width = 1440) {
  const page = await browser.newPage({ viewport: { width, height: 900 } });
  page.setDefaultTimeout(20_000);
  const errors = [];
  page.on("pageerror", (error) => errors.push(error.message));
  page.on("console", (message) => message.type() === "error" && errors.push(message.text()));
  page.on(
    "request",
    (request) =>
      request.url().startsWith(address) ||
      /^(blob|data):/.test(request.url()) ||
      errors.push(`unexpected request: ${request.url()}`),
  );
  await page.goto(address + name);
  return { page, errors };
}

test("runs embedded in a chapter are editable", async () => {
  const { page, errors } = await openPage("course/2-single-leader.html");
  const run = page.locator(".run").nth(1);
  await run.scrollIntoViewIfNeeded();
  await run.locator(".dot.idle").waitFor();
  await run.locator(".fault").first().press("Enter");
  await run.locator(LINEARIZABLE).waitFor();
  assert.deepEqual(errors, []);
  await page.close();
});

test("required faults are marked when several runs load concurrently", async () => {
  const faultLabels = async (height) => {
    const { page } = await openPage("course/2-single-leader.html");
    await page.setViewportSize({ width: 1440, height });
    const run = page.locator(".run").nth(1);
    await run.scrollIntoViewIfNeeded();
    await run.locator(".dot.idle").waitFor();
    const names = await run
      .locator(".fault")
      .evaluateAll((faults) => faults.map((fault) => fault.getAttribute("aria-label")));
    await page.close();
    return names;
  };
  const baseline = await faultLabels(500);
  assert.equal(baseline.filter((name) => /required for the violation/.test(name)).length, 3);
  assert.deepEqual(await faultLabels(12_000), baseline);
});

test("an embedded run asks for a prediction before showing the counterexample", async () => {
  const { page, errors } = await openPage("course/4-version-vectors-and-lamport-clocks.html");
  const run = page.locator(".run").first();
  await page.getByRole("button", { name: "Explain and explore" }).first().click();
  const question = run.locator(".learn");
  const operationLabel = /“(.*)”/.exec(await question.textContent())?.[1] ?? "nothing";
  const labels = await run
    .locator(".timeline .lab")
    .evaluateAll((texts) =>
      texts.map((text) => [...text.childNodes].map((part) => part.textContent).join(" ")),
    );
  assert.ok(
    labels.includes(operationLabel),
    `the question names ${operationLabel}, the timeline has ${labels}`,
  );
  assert.equal(await run.locator(".explanation").isVisible(), false);
  await question.getByRole("button", { name: "No", exact: true }).click();
  await run.locator(".explanation").waitFor();
  await question.getByText(/^(Correct|Not quite):/).waitFor();
  assert.deepEqual(errors, []);
  await page.close();
});

test("a scenario page stores edits in its URL", async () => {
  const { page, errors } = await openPage("stories/lost-acked-write-on-failover.html");
  await page.locator(".op.want").press("Shift+ArrowRight");
  await page.waitForFunction(() => location.hash.includes("changes="));
  assert.deepEqual(errors, []);
  await page.close();
});

/** Drags the operation that the tip suggests to a time that the strip marks as linearizable. */
async function dragUntilLinearizable(page, linearizable) {
  await page.locator(".timeline").evaluate((timeline) => timeline.scrollIntoView({ block: "center" }));
  const operation = await page.getAttribute(".tip [data-suggested]", "data-suggested");
  const box = await page.evaluate(
    (index) => document.querySelector(`.op[data-op="${index}"] rect`).getBoundingClientRect().toJSON(),
    operation,
  );
  const [x, y] = [box.x + 6, box.y + box.height / 2];
  await page.mouse.move(x, y);
  await page.mouse.down();
  await page.mouse.move(x + 8, y);
  // The strip is refined as results arrive, so its longest linearizable interval may move.
  for (let attempt = 0; attempt < 20; attempt++) {
    const target = await page.waitForFunction(() => {
      const [longest] = [...document.querySelectorAll(".strip .works")]
        .map((line) => line.getBoundingClientRect())
        .sort((a, b) => b.width - a.width);
      return longest === undefined ? false : longest.x + longest.width / 2;
    });
    await page.mouse.move((await target.jsonValue()) + 6, y);
    if (
      await linearizable.waitFor({ timeout: 2000 }).then(
        () => true,
        () => false,
      )
    )
      break;
  }
  await page.mouse.up();
}

test("following the tip removes the violation in the course's scenarios", async () => {
  const courseScenarios = builtInScenarios.filter((scenario) => scenario.course);
  assert.ok(courseScenarios.length >= 10);
  for (const id of sample(courseScenarios.map(({ id }) => id))) {
    const { page, errors } = await openPage(`stories/${id}.html`);
    const linearizable = page.locator(LINEARIZABLE);
    await page.locator(".run .tip", { hasText: "out of the orange interval" }).waitFor();
    if ((await page.textContent(".run .tip")).includes("to disable it"))
      await page.locator('.fault[aria-label*=": required for the violation"]').first().press("Enter");
    else await dragUntilLinearizable(page, linearizable);
    await linearizable.waitFor();
    assert.deepEqual(errors, [], id);
    await page.close();
  }
});

test("labels do not overlap other labels or lines in the scenarios", async () => {
  const scenarioPages = sample(
    files.filter((name) => /^stories.(?!index)/.test(name)),
    24,
  );
  for (const width of [1280, 390]) {
    const { page, errors } = await openPage("index.html", width);
    for (const name of scenarioPages) {
      await page.goto(address + name);
      await page.locator(".timeline > svg").first().waitFor();
      await page.evaluate(() => document.fonts.ready);
      const views = Math.max(1, await page.locator("[data-view]").count());
      for (let view = 0; view < views; view++) {
        if (view > 0) {
          await page.keyboard.press("]");
          await waitForVariant(page, view);
        }
        await nextFrame(page);
        assert.deepEqual(
          [...(await overlappingLabels(page)), ...(await crossedLabels(page))],
          [],
          `${name} at ${width}, variant ${view + 1}`,
        );
      }
    }
    assert.deepEqual(errors, []);
    await page.close();
  }
});

test("every page has one h1, one main element and uniquely named landmarks", () => {
  for (const name of pages) {
    const html = readPage(name);
    assert.equal((html.match(/<h1/g) ?? []).length, 1, `${name}: headings`);
    assert.equal((html.match(/<main/g) ?? []).length, 1, `${name}: main elements`);
    const names = [...html.matchAll(/<nav[^>]*aria-label="([^"]+)"/g)].map((match) => match[1]);
    assert.equal(names.length, (html.match(/<nav/g) ?? []).length, `${name}: every nav element has a label`);
    assert.equal(new Set(names).size, names.length, `${name}: ${names}`);
  }
});

test("chapter prose does not refer to terminal output", () => {
  const chapters = pages.filter((name) => /^course.\d/.test(name));
  assert.ok(chapters.length >= 9);
  for (const name of chapters) {
    const prose = readPage(name)
      .replace(/<details>[^]*?<\/details>/g, "")
      .replace(/<div class="still">[^]*?<\/div>/g, "")
      .replace(/<pre>[^]*?<\/pre>/g, "");
    assert.doesNotMatch(prose, /[├┤┼░╌]|[①-⑳]|\brows? of\b|<code>(?:log|clocks|lock)<\/code>/i, name);
  }
});

test("linearization points of adjacent operations are drawn in order", async () => {
  const { page, errors } = await openPage("course/1-linearizability.html");
  const exercise = page.locator('[id="exercise-1.4"]');
  await exercise.scrollIntoViewIfNeeded();
  await exercise.getByRole("slider").fill("22");
  await exercise.getByText("✓ solved").waitFor();
  const points = await exercise
    .locator(".op .pill + .num")
    .evaluateAll((labels) =>
      labels
        .map((label) => [Number(label.textContent.replace("op", "")), Number(label.getAttribute("x"))])
        .sort(([a], [b]) => a - b),
    );
  assert.equal(points.length, 4);
  assert.deepEqual(
    points.map(([, x]) => x),
    points.map(([, x]) => x).toSorted((a, b) => a - b),
  );
  assert.deepEqual(errors, []);
  await page.close();
});

test("an exercise explains a wrong answer and saves a correct one in a gradable link", async () => {
  const { page, errors } = await openPage("course/1-linearizability.html");
  const exercise = page.locator('[id="exercise-1.1"]');
  await exercise.scrollIntoViewIfNeeded();
  await exercise.getByRole("button", { name: "Q reads db1" }).click();
  const slider = exercise.getByRole("slider");
  await slider.fill("42");
  await exercise.getByText("starts at 42 ms").waitFor();
  assert.match(await exercise.locator(".verdict").textContent(), /Not yet\. .*db1/);
  assert.ok((await exercise.locator(".explanation li").count()) >= 2);
  await slider.fill("33");
  await exercise.getByText("✓ solved").waitFor();
  await page.getByRole("link", { name: "this link" }).click();
  await page.getByRole("heading", { name: /^Correct answers in this link: 1 of \d+$/ }).waitFor();
  const link = await page.evaluate(() => location.href);
  assert.match(link, /answers\.html#1\.1=3@33-37$/);
  const list = page.getByRole("textbox", { name: "Student links, one per line" });
  await list.fill(`Ann ${link}\nBob x#1.1=3@42-46&1.2=2-3-4-1-5\nC #4 ${link}`);
  await page.getByRole("button", { name: "Grade all" }).click();
  await page.getByRole("link", { name: "Download CSV" }).waitFor();
  assert.deepEqual(
    await page
      .locator("section table tbody tr")
      .evaluateAll((rows) => rows.map((row) => row.textContent.slice(0, 5))),
    ["Ann1 ", "Bob1 ", "C #41"],
  );
  assert.deepEqual(errors, []);
  await page.close();
});

test("an exercise shows its number, and no linearization point before it is solved", async () => {
  for (const [chapter, id] of [
    ["1-linearizability", "1.2"],
    ["1-linearizability", "1.3"],
    ["5-why-clocks-are-not-enough", "5.3"],
  ]) {
    const { page, errors } = await openPage(`course/${chapter}.html`);
    const exercise = page.locator(`[id="exercise-${id}"]`);
    await exercise.scrollIntoViewIfNeeded();
    await exercise.locator(".op").first().waitFor();
    assert.equal(await exercise.locator(".number").textContent(), `Exercise ${id}`);
    assert.equal(await exercise.locator(".order-point, .ordered, .anomalous").count(), 0, id);
    assert.deepEqual(errors, []);
    await page.close();
  }
});

test("a correct answer is saved only if the slider rests on it", async () => {
  const { page, errors } = await openPage("course/1-linearizability.html");
  // Freeze the page's clock so that the test controls the elapsed time.
  const setClock = (milliseconds) => page.evaluate((now) => void (performance.now = () => now), milliseconds);
  const stored = () => page.evaluate(() => Object.values(globalThis.localStorage).join());
  const exercise = page.locator('[id="exercise-1.1"]');
  await exercise.scrollIntoViewIfNeeded();
  await exercise.getByRole("button", { name: "Q reads db1" }).click();
  const solveAndLeave = async (dwellMs) => {
    await setClock(0);
    await exercise.getByRole("slider").fill("33");
    await exercise.getByText("✓ solved").waitFor();
    await setClock(dwellMs);
    await exercise.getByRole("slider").fill("42");
    await exercise.getByText("starts at 42 ms").waitFor();
  };
  await solveAndLeave(100);
  assert.doesNotMatch(await stored(), /1\.1=/);
  await solveAndLeave(1000);
  assert.match(await stored(), /1\.1=3@33-37/);
  assert.deepEqual(errors, []);
  await page.close();
});

test("arrow keys move an operation past another operation of the same client", async () => {
  const { page, errors } = await openPage("course/5-why-clocks-are-not-enough.html");
  const exercise = page.locator('[id="exercise-5.2"]');
  await exercise.scrollIntoViewIfNeeded();
  await exercise.getByRole("button", { name: "reader reads 5" }).click();
  await exercise.getByRole("slider").fill("54");
  await exercise.getByText("starts at 54 ms").waitFor();
  await exercise.getByRole("slider").press("ArrowRight");
  await exercise.getByText("starts at 66 ms").waitFor();
  await exercise.getByText("✓ solved").waitFor();
  assert.deepEqual(errors, []);
  await page.close();
});

test("Copy embed code produces an iframe that shows only the run", async () => {
  const { page, errors } = await openPage("course/5-why-clocks-are-not-enough.html");
  await page
    .context()
    .grantPermissions(["clipboard-read", "clipboard-write"], { origin: new URL(address).origin });
  await page.getByRole("button", { name: "Explain and explore" }).first().click();
  await page.getByRole("button", { name: "Copy embed code" }).first().click();
  await page.getByRole("button", { name: "Copied" }).waitFor();
  const frame = await page.evaluate(() => navigator.clipboard.readText());
  const source = /src="([^"]+)"/.exec(frame)?.[1] ?? "";
  assert.match(source, /\/frames\/lamport-1-5-1\.html/);
  await page.goto(source.replaceAll("&amp;", "&"));
  await page.locator(".run svg").first().waitFor();
  assert.equal(await page.locator("header").count(), 0);
  assert.deepEqual(errors, []);
  await page.close();
});

test("a chapter figure starts with few controls, and labels its variants with titles", async () => {
  const { page, errors } = await openPage("course/2-single-leader.html");
  const figure = page.locator(".figure").first();
  await figure.scrollIntoViewIfNeeded();
  await figure.locator(".timeline > svg").waitFor();
  const controls = await figure.locator(":is(button, summary, input):visible").allTextContents();
  assert.equal(controls.length, 3, `two players and the button that reveals the rest: ${controls}`);
  await figure.getByRole("button", { name: "Explain and explore" }).press("Enter");
  const id = await figure.locator("[data-story]").first().getAttribute("data-story");
  const titles = builtInScenarios.find((scenario) => scenario.id === id).variants.map(({ title }) => title);
  await figure.getByRole("tab", { name: titles[1] }).click();
  await waitForVariant(figure, 1);
  assert.deepEqual(await figure.getByRole("tab").allTextContents(), titles);
  assert.deepEqual(errors, []);
  await page.close();
});

test("the home page shows its name and play button without scrolling, and asks before the read", async () => {
  const { page, errors } = await openPage("index.html");
  await page.emulateMedia({ reducedMotion: "reduce" });
  const play = page.getByRole("button", { name: "Play a failover" });
  for (const [width, height] of [
    [1280, 800],
    [360, 640],
  ]) {
    await page.setViewportSize({ width, height });
    for (const element of [page.getByRole("link", { name: "Anachron" }), page.locator("h1"), play]) {
      const box = await element.boundingBox();
      assert.ok(box.x + box.width <= width && box.y + box.height <= height, `${element} at ${width}`);
    }
  }
  await play.click();
  await page.getByRole("button", { name: "Play or pause" }).filter({ hasText: "Pause" }).waitFor();
  const guess = page.getByRole("button", { name: "10", exact: true });
  while (!(await guess.isVisible())) await page.locator(".player .next").click();
  await page.getByRole("button", { name: "Play or pause" }).filter({ hasText: "Play" }).waitFor();
  assert.doesNotMatch(await page.locator(".caption").textContent(), /\bC reads/);
  await guess.click();
  await page.getByText("No. C reads 5").waitFor();
  assert.deepEqual(errors, []);
  await page.close();
});

test("the catalogue can be searched with the keyboard, and keeps the query in its URL", async () => {
  const { page, errors } = await openPage("stories/index.html");
  const [search, cards] = [page.getByRole("searchbox"), page.locator(".gallery li:visible")];
  await search.fill("no-such-scenario");
  assert.equal(await cards.count(), 0);
  await page.getByText("No scenarios match this search").waitFor();
  await search.fill("Redis");
  const matches = await cards.count();
  assert.ok(matches > 1 && matches < builtInScenarios.length, `${matches} matches`);
  await page.reload();
  await page.getByText(`${matches} scenarios match`).waitFor();
  const title = await cards.first().getByRole("link").textContent();
  await search.press("Enter");
  await page.keyboard.press("Enter");
  await page.getByRole("heading", { level: 1, name: title }).waitFor();
  assert.deepEqual(errors, []);
  await page.close();
});

test("without JavaScript, the catalogue lists every scenario with a small thumbnail", async () => {
  const page = await browser.newPage({ javaScriptEnabled: false });
  await page.goto(`${address}stories/index.html`);
  assert.equal(await page.getByRole("searchbox").count(), 0);
  assert.equal(
    await page.locator(".gallery li:visible:has(.thumbnail rect):has(a)").count(),
    builtInScenarios.length,
  );
  assert.ok(readPage("stories/index.html").length < 3000 * builtInScenarios.length);
  await page.close();
});
