// Performs each preset's suggestion in the browser, and looks for what it promises.
import assert from "node:assert/strict";
import { test } from "node:test";
import { EXPERIMENTS } from "./experiments.mjs";
import { sample } from "./sample.mjs";
import { visit } from "./visit.mjs";
import { importSources } from "./wasm.mjs";

const { PRESETS } = await importSources("playground/presets");

test("every suggestion has the result that it promises", async (context) => {
  assert.deepEqual(
    Object.keys(EXPERIMENTS),
    PRESETS.map(({ id }) => id),
  );
  const { page, user, close } = await visit("index.html#playground&play");
  await user.settle();
  const sampled = sample(PRESETS.map(({ id }) => id));
  for (const { id, title } of PRESETS.filter(({ id }) => sampled.includes(id)))
    await context.test(id, async () => {
      await user.pressInPanel("Start over");
      await user.playground.getByLabel("Strategy").selectOption({ label: title });
      await user.settle();
      assert.match(await page.textContent(".suggestion"), /^Try this\. .+: .+\.$/);
      await user.perform(EXPERIMENTS[id]);
      if (id !== "snapshot-isolation") return;
      assert.match(await page.textContent(".why h3"), /write skew/);
      await user.perform("under Serializable transactions; see are linearizable");
    });
  await close();
});
