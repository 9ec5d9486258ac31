// Measures how long an action takes to appear in the playground after 50 earlier actions.
//
//     anachron site public
//     node bench/playground-latency.mjs ../../../public
//
// The latency runs from the click to the first painted frame of the new run. Other processes inflate it, but not the
// CPU time of the page's process, which includes the simulator. The benchmark fails if that exceeds 100 ms.
import { launchBrowser } from "../test/browser.mjs";
import { DEVICES, User } from "../test/playground-user.mjs";
import { serve } from "../test/server.mjs";

const [ACTIONS, SAMPLES, LIMIT_MS] = [50, 10, 100];
const STRATEGIES = [
  "Asynchronous replication",
  "Version vectors",
  "Total order broadcast, ordered reads",
  "Raft",
  "Multi-Paxos",
];

/** Runs in the page. Clicks an element and returns the time until its effect has been painted. */
async function timeClick(element) {
  const playground = document.querySelector(".playground");
  const start = performance.now();
  element.dispatchEvent(new window.MouseEvent("click"));
  await new Promise((resolve) => {
    const observer = new window.MutationObserver(() => playground.ariaBusy === "false" && resolve());
    observer.observe(playground, { attributeFilter: ["aria-busy"] });
  });
  await new Promise((resolve) => requestAnimationFrame(() => window.setTimeout(resolve)));
  return performance.now() - start;
}

const median = (values) => Math.round(values.toSorted((a, b) => a - b)[values.length >> 1]);
const [browser, server] = [await launchBrowser(), await serve(process.argv[2])];
const devtools = await browser.newBrowserCDPSession();
const cpuTime = async () => {
  const { processInfo } = await devtools.send("SystemInfo.getProcessInfo");
  return processInfo.reduce((sum, { type, cpuTime }) => sum + (type === "renderer" ? cpuTime * 1000 : 0), 0);
};
console.log("| strategy | simulated time | latency | CPU time |\n|---|--:|--:|--:|");
for (const strategy of STRATEGIES) {
  const context = await browser.newContext({ ...DEVICES.mouse, reducedMotion: "reduce" });
  const page = await context.newPage();
  const user = new User(page, "mouse");
  await page.goto(`${server.address}index.html#playground&play`);
  await user.settle();
  await user.playground.getByLabel("Strategy").selectOption({ label: strategy });
  await user.settle();
  const samples = [];
  for (let count = 0; count < ACTIONS + SAMPLES; count++) {
    // Every fifth action cuts or heals a link. The others alternate between writes and reads.
    if (count % 5 !== 4) await user.press(`Actions for n${(count % 3) + 1}`);
    const name = count % 5 === 4 ? /the link between n1 and n3/ : count % 2 === 0 ? /^Write$/ : /^Read$/;
    const control = await user.playground.getByRole("button", { name }).elementHandle();
    const before = await cpuTime();
    const latency = await control.evaluate(timeClick);
    if (count >= ACTIONS) samples.push({ latency, cpu: (await cpuTime()) - before });
  }
  const [latency, cpu] = ["latency", "cpu"].map((name) => median(samples.map((sample) => sample[name])));
  const [time] = (await page.textContent(".clock")).split(" ·");
  console.log(`| ${strategy} | ${time} | ${latency} ms | ${cpu} ms |`);
  if (cpu > LIMIT_MS) process.exitCode = 1;
  await context.close();
}
await browser.close();
server.close();
