// The site as a web host serves it: `anachron site` wrote it into the folder SITE.
import assert from "node:assert/strict";
import { existsSync, readFileSync, readdirSync, statSync } from "node:fs";
import { dirname, join, normalize } from "node:path";
import { after, before, test } from "node:test";
import { start } from "./browser.mjs";
import { clashes, crossed } from "./geometry.mjs";
import { LINEARIZABLE, nextFrame, variantShown } from "./report.mjs";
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
  const asking = stories.filter((name) => JSON.parse(text(name.replace(/^stories/, "scenarios").replace(/html$/, "json"))).question !== undefined);
  const without = asking.filter((name) => !/<details>\s*<summary>[^<]*(question|answer)/i.test(text(name)));
  assert.ok(asking.length > 0);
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
  await run.locator(LINEARIZABLE).waitFor();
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
  assert.equal(alone.filter((name) => /required for the violation/.test(name)).length, 3);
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
  await question.getByText(/^(Correct|Not quite):/).waitFor();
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

/** Drags the operation that the tip suggests to a time that the strip marks as linearizable. */
async function dragUntilItWorks(page, works) {
  const operation = await page.getAttribute(".tip [data-suggested]", "data-suggested");
  const box = await page.evaluate((index) => document.querySelector(`.op[data-op="${index}"] rect`).getBoundingClientRect().toJSON(), operation);
  const [x, y] = [box.x + 6, box.y + box.height / 2];
  await page.mouse.move(x, y);
  await page.mouse.down();
  await page.mouse.move(x + 8, y);
  // The strip is refined as results arrive, so its longest linearizable interval may move.
  for (let attempt = 0; attempt < 20; attempt++) {
    const target = await page.waitForFunction(() => {
      const [longest] = [...document.querySelectorAll(".strip .works")].map((line) => line.getBoundingClientRect()).sort((one, other) => other.width - one.width);
      return longest === undefined ? false : longest.x + longest.width / 2;
    });
    await page.mouse.move((await target.jsonValue()) + 6, y);
    if (await works.waitFor({ timeout: 2000 }).then(() => true, () => false)) break;
  }
  await page.mouse.up();
}

test("in each story of the course one gesture makes the violation vanish", async () => {
  const course = files.filter((name) => /^scenarios.(?!schema)/.test(name)).map((name) => JSON.parse(text(name))).filter((story) => story.course);
  assert.ok(course.length >= 10);
  for (const { id } of course) {
    const { page, troubles } = await open(`stories/${id}.html`);
    const works = page.locator(LINEARIZABLE);
    await page.locator(".run .tip", { hasText: "out of the orange interval" }).waitFor();
    if ((await page.textContent(".run .tip")).includes("to disable it")) await page.locator('.fault[aria-label*=": required for the violation"]').first().press("Enter");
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
        if (view > 0) {
          await page.keyboard.press("]");
          await variantShown(page, view);
        }
        await nextFrame(page);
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
  const points = await exercise.locator(".op .pill + .num").evaluateAll((labels) =>
    labels.map((label) => [Number(label.textContent.replace("op", "")), Number(label.getAttribute("x"))]).sort(([one], [other]) => one - other));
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
  await exercise.getByText("starts at 42 ms").waitFor();
  assert.match(await exercise.locator(".verdict").textContent(), /Not yet\. .*db1/);
  assert.ok((await exercise.locator(".why li").count()) >= 2);
  await slider.fill("33");
  await exercise.getByText("✓ solved").waitFor();
  await page.getByRole("link", { name: "this link" }).click();
  await page.getByRole("heading", { name: /^Correct answers in this link: 1 of \d+$/ }).waitFor();
  const link = await page.evaluate(() => location.href);
  assert.match(link, /answers\.html#1\.1=3@33-37$/);
  const list = page.getByRole("textbox", { name: "Student links, one per line" });
  await list.fill(`Ann ${link}\nBob x#1.1=3@42-46&1.2=2-3-4-1-5`);
  await page.getByRole("button", { name: "Grade all" }).click();
  await page.getByRole("link", { name: "Download CSV" }).waitFor();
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
    await exercise.getByText("starts at 42 ms").waitFor();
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
  await exercise.getByText("starts at 54 ms").waitFor();
  await exercise.getByRole("slider").press("ArrowRight");
  await exercise.getByText("starts at 66 ms").waitFor();
  await exercise.getByText("✓ solved").waitFor();
  assert.deepEqual(troubles, []);
  await page.close();
});

test("a run is copied as a frame that shows it alone", async () => {
  const { page, troubles } = await open("course/5-why-clocks-are-not-enough.html");
  await page.context().grantPermissions(["clipboard-read", "clipboard-write"], { origin: new URL(address).origin });
  await page.getByRole("button", { name: "Copy frame" }).first().click();
  await page.getByRole("button", { name: "Copied" }).waitFor();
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
  assert.equal(await shown("no-such-scenario"), 0);
  await page.getByText("No scenarios match this filter").waitFor();
  await page.close();
});
