// The site as a web host serves it: `anachron site` wrote it into the folder SITE.
import assert from "node:assert/strict";
import { existsSync, readFileSync, readdirSync, statSync } from "node:fs";
import { dirname, join, normalize } from "node:path";
import { after, before, test } from "node:test";
import { start } from "./browser.mjs";
import { clashes, crossed } from "./geometry.mjs";
import { serve } from "./server.mjs";

const site = process.env.SITE ?? "";
const files = readdirSync(site, { recursive: true }).map(String).filter((name) => statSync(join(site, name)).isFile());
const pages = files.filter((name) => name.endsWith(".html"));
const text = (name) => readFileSync(join(site, name), "utf8").replace(/<script type="[^"]*">[^<]*<\/script>/g, "");

test("every link leads to a file that is there, and to a heading in it", () => {
  const anchors = new Map(pages.map((name) => [name, new Set([...text(name).matchAll(/ id="([^"]+)"/g)].map((found) => found[1]))]));
  const broken = [];
  let checked = 0;
  for (const page of pages) {
    for (const [, link] of text(page).matchAll(/ (?:href|src)="([^"]*)"/g)) {
      if (/^(https:\/\/|data:)/.test(link)) continue;
      checked++;
      const [path, anchor] = link.split("#");
      const to = path === "" ? page : normalize(join(dirname(page), path));
      if (!existsSync(join(site, to)) || (anchor !== undefined && anchors.get(to)?.has(anchor) !== true)) broken.push(`${page}: ${link}`);
    }
  }
  assert.deepEqual(broken, []);
  assert.ok(checked > 300, `${checked} links`);
});

test("each question has a folded answer", () => {
  const stories = pages.filter((name) => /^stories.(?!index)/.test(name));
  const without = stories.filter((name) => text(name).includes("Ask yourself") && !/<details>[^]*To the question above/.test(text(name)));
  assert.deepEqual(without, []);
  assert.ok(stories.length > 50);
});

let browser, server, address;
before(async () => {
  browser = await start();
  server = await serve(site);
  address = server.address;
});
after(async () => {
  await browser.close();
  server.close();
});

/** Opens a page of the site; what it asks for elsewhere is a trouble. */
async function open(name, width = 1440) {
  const page = await browser.newPage({ viewport: { width, height: 900 } });
  page.setDefaultTimeout(20_000);
  const troubles = [];
  page.on("pageerror", (error) => troubles.push(error.message));
  page.on("console", (message) => message.type() === "error" && troubles.push(message.text()));
  page.on("request", (request) => request.url().startsWith(address) || /^(blob|data):/.test(request.url()) || troubles.push(`asked for ${request.url()}`));
  await page.goto(address + name);
  return { page, troubles };
}

test("the runs of a chapter are live", async () => {
  const { page, troubles } = await open("course/2-single-leader.html");
  const run = page.locator(".run").nth(1);
  await run.scrollIntoViewIfNeeded();
  await run.locator(".dot.idle").waitFor();
  await run.locator(".fault").first().press("Enter");
  await run.getByText(/An order explains every answer/).waitFor();
  assert.deepEqual(troubles, []);
  await page.close();
});

test("runs that come into sight together each get the marks of their faults", async () => {
  const marks = async (height) => {
    const { page } = await open("course/2-single-leader.html");
    await page.setViewportSize({ width: 1440, height });
    const run = page.locator(".run").nth(1);
    await run.scrollIntoViewIfNeeded();
    await run.locator(".dot.idle").waitFor();
    const names = await run.locator(".fault").evaluateAll((faults) => faults.map((fault) => fault.getAttribute("aria-label")));
    await page.close();
    return names;
  };
  const alone = await marks(500);
  assert.equal(alone.filter((name) => /without it|no difference/.test(name)).length, 3);
  assert.deepEqual(await marks(12_000), alone);
});

test("a run within a text asks for a guess before it says why", async () => {
  const { page, troubles } = await open("course/4-version-vectors-and-lamport-clocks.html");
  const run = page.locator(".run").first();
  await run.scrollIntoViewIfNeeded();
  const question = run.locator(".learn");
  const asked = /“(.*)”/.exec(await question.textContent())?.[1] ?? "nothing";
  const labels = await run.locator(".picture .lab").evaluateAll((texts) => texts.map((text) => [...text.childNodes].map((part) => part.textContent).join(" ")));
  assert.ok(labels.includes(asked), `the question names ${asked}, the picture has ${labels}`);
  assert.equal(await run.locator(".why").isVisible(), false);
  await question.getByRole("button", { name: "No", exact: true }).click();
  await run.locator(".why").waitFor();
  assert.match(await question.textContent(), /You were right|Not so/);
  assert.deepEqual(troubles, []);
  await page.close();
});

test("a story has its page, and its address keeps what was changed", async () => {
  const { page, troubles } = await open("stories/lost-acked-write-on-failover.html");
  await page.locator(".op.want").press("Shift+ArrowRight");
  await page.waitForFunction(() => location.hash.includes("changes="));
  assert.deepEqual(troubles, []);
  await page.close();
});

/** Holds the operation that the tip names, and moves it along its row until the run works. */
async function dragUntilItWorks(page, works) {
  const place = (await page.textContent(".tip")).match(/drag (\d+)/)?.[1];
  const box = await page.$$eval(".op", (all, number) => all.find((one) => one.querySelector(".num")?.textContent === number).querySelector("rect").getBoundingClientRect().toJSON(), place);
  const [x, y] = [box.x + 6, box.y + box.height / 2];
  const figure = await page.locator(".picture").boundingBox();
  await page.mouse.move(x, y);
  await page.mouse.down();
  for (let to = figure.x + 100; to < figure.x + figure.width; to += 40) {
    await page.mouse.move(to, y);
    await page.waitForTimeout(150);
    if (await works.isVisible()) break;
  }
  await page.mouse.up();
}

test("in each story of the course one gesture makes the violation vanish", async () => {
  const course = files.filter((name) => /^scenarios.(?!schema)/.test(name)).map((name) => JSON.parse(text(name))).filter((story) => story.course);
  assert.ok(course.length >= 10);
  for (const { id } of course) {
    const { page, troubles } = await open(`stories/${id}.html`);
    const works = page.locator(".headline", { hasText: "An order explains every answer" });
    await page.locator(".run .tip", { hasText: "out of the orange part" }).waitFor();
    if ((await page.textContent(".run .tip")).includes("press")) await page.locator('.fault[aria-label*="without it, an order"]').first().press("Enter");
    else await dragUntilItWorks(page, works);
    await works.waitFor();
    assert.deepEqual(troubles, [], id);
    await page.close();
  }
});

test("in no picture of any story a text stands on another or on a line, wide and narrow", async () => {
  const stories = files.filter((name) => /^stories.(?!index)/.test(name));
  for (const width of [1280, 390]) {
    const { page, troubles } = await open("index.html", width);
    for (const name of stories) {
      await page.goto(address + name);
      await page.locator(".picture > svg").first().waitFor();
      await page.evaluate(() => document.fonts.ready);
      const views = Math.max(1, await page.locator("[data-view]").count());
      for (let view = 0; view < views; view++) {
        if (view > 0) await page.keyboard.press("]");
        await page.evaluate(() => new Promise((drawn) => requestAnimationFrame(() => requestAnimationFrame(drawn))));
        assert.deepEqual([...(await clashes(page)), ...(await crossed(page))], [], `${name} at ${width}, variant ${view + 1}`);
      }
    }
    assert.deepEqual(troubles, []);
    await page.close();
  }
});

test("every page has one heading of the first level, a main part, and names for its landmarks", () => {
  for (const name of pages) {
    const html = text(name);
    assert.equal((html.match(/<h1/g) ?? []).length, 1, `${name}: headings`);
    assert.equal((html.match(/<main/g) ?? []).length, 1, `${name}: main parts`);
    const names = [...html.matchAll(/<nav[^>]*aria-label="([^"]+)"/g)].map((found) => found[1]);
    assert.equal(names.length, (html.match(/<nav/g) ?? []).length, `${name}: each way has a name`);
    assert.equal(new Set(names).size, names.length, `${name}: ${names}`);
  }
});

test("no page speaks of a terminal's drawing outside of what is folded away", () => {
  const chapters = pages.filter((name) => /^course.\d/.test(name));
  assert.ok(chapters.length >= 9);
  for (const name of chapters) {
    const prose = text(name).replace(/<details>[^]*?<\/details>/g, "").replace(/<div class="still">[^]*?<\/div>/g, "").replace(/<pre>[^]*?<\/pre>/g, "");
    assert.doesNotMatch(prose, /[├┤┼░╌]|[①-⑳]|\brows? of\b|<code>(?:log|clocks|lock)<\/code>/i, name);
  }
});

test("where operations meet, their points stand in the order that explains them", async () => {
  const { page, troubles } = await open("course/1-linearizability.html");
  const exercise = page.locator('[id="exercise-1.4"]');
  await exercise.scrollIntoViewIfNeeded();
  await exercise.getByRole("slider").fill("22");
  await exercise.getByText("✓ solved").waitFor();
  const points = await exercise.locator(".op circle").evaluateAll((circles) =>
    circles.map((circle) => [Number(circle.parentNode.querySelector(".num").textContent), Number(circle.getAttribute("cx"))]).sort(([one], [other]) => one - other));
  assert.equal(points.length, 4);
  assert.deepEqual(points.map(([, along]) => along), points.map(([, along]) => along).toSorted((one, other) => one - other));
  assert.deepEqual(troubles, []);
  await page.close();
});

test("an exercise says why a try is wrong, keeps what solves it, and its link is judged again", async () => {
  const { page, troubles } = await open("course/1-linearizability.html");
  const exercise = page.locator('[id="exercise-1.1"]');
  await exercise.scrollIntoViewIfNeeded();
  await exercise.getByRole("button", { name: "Q reads db1" }).click();
  const slider = exercise.getByRole("slider");
  await slider.fill("42");
  await exercise.getByText("8 ms later").waitFor();
  await slider.fill("33");
  await exercise.getByText("✓ solved").waitFor();
  await page.getByRole("link", { name: "this link" }).click();
  await page.getByRole("heading", { name: /^Right answers in this link: 1 of \d+$/ }).waitFor();
  const link = await page.evaluate(() => location.href);
  assert.match(link, /answers\.html#1\.1=3@33-37$/);
  const list = page.getByRole("textbox", { name: "Links of a class, one a line" });
  await list.fill(`Ann ${link}\nBob x#1.1=3@42-46&1.2=2-3-4-1-5`);
  await page.getByRole("button", { name: "Judge all" }).click();
  await page.getByRole("link", { name: "Save as a table" }).waitFor();
  assert.deepEqual(await page.locator("section table tbody tr").evaluateAll((rows) => rows.map((row) => row.textContent.slice(0, 5))), ["Ann1 ", "Bob1 "]);
  assert.deepEqual(troubles, []);
  await page.close();
});

test("a right answer that a slider only passes is not kept; one at which it rests is", async () => {
  const { page, troubles } = await open("course/1-linearizability.html");
  // The page's clock stands still, but for what this test adds.
  const setClock = (milliseconds) => page.evaluate((now) => void (performance.now = () => now), milliseconds);
  const stored = () => page.evaluate(() => Object.values(globalThis.localStorage).join());
  const exercise = page.locator('[id="exercise-1.1"]');
  await exercise.scrollIntoViewIfNeeded();
  await exercise.getByRole("button", { name: "Q reads db1" }).click();
  const solveAndLeave = async (rest) => {
    await setClock(0);
    await exercise.getByRole("slider").fill("33");
    await exercise.getByText("✓ solved").waitFor();
    await setClock(rest);
    await exercise.getByRole("slider").fill("42");
    await exercise.getByText("8 ms later").waitFor();
  };
  await solveAndLeave(100);
  assert.doesNotMatch(await stored(), /1\.1=/);
  await solveAndLeave(1000);
  assert.match(await stored(), /1\.1=3@33-37/);
  assert.deepEqual(troubles, []);
  await page.close();
});

test("arrow keys move an operation past another one of its client", async () => {
  const { page, troubles } = await open("course/5-why-clocks-are-not-enough.html");
  const exercise = page.locator('[id="exercise-5.2"]');
  await exercise.scrollIntoViewIfNeeded();
  await exercise.getByRole("button", { name: "reader reads 5" }).click();
  await exercise.getByRole("slider").fill("54");
  await exercise.getByText("begins at 54 ms").waitFor();
  await exercise.getByRole("slider").press("ArrowRight");
  await exercise.getByText("begins at 66 ms").waitFor();
  await exercise.getByText("✓ solved").waitFor();
  assert.deepEqual(troubles, []);
  await page.close();
});

test("a run is copied as a frame that shows it alone", async () => {
  const { page, troubles } = await open("course/5-why-clocks-are-not-enough.html");
  await page.context().grantPermissions(["clipboard-read", "clipboard-write"], { origin: new URL(address).origin });
  await page.getByRole("button", { name: "Copy frame" }).first().click();
  const frame = await page.evaluate(() => navigator.clipboard.readText());
  const source = /src="([^"]+)"/.exec(frame)?.[1] ?? "";
  assert.match(source, /\/frames\/lamport-1-5-1\.html/);
  await page.goto(source.replaceAll("&amp;", "&"));
  await page.locator(".run svg").first().waitFor();
  assert.equal(await page.locator("header").count(), 0);
  assert.deepEqual(troubles, []);
  await page.close();
});

test("the filter knows cures, strategies and systems", async () => {
  const { page } = await open("stories/index.html");
  const shown = async (words) => {
    await page.getByRole("searchbox").fill(words);
    return page.locator(".theme li:visible").count();
  };
  const all = await shown("");
  const redis = await shown("redis");
  assert.ok(all > 60 && redis > 0 && redis < all, `${redis} of ${all}`);
  assert.equal(await shown("no such story"), 0);
  assert.ok(await page.getByText("No story has all of these words").isVisible());
  await page.close();
});
