// Grades the course exercises with the committed WebAssembly module. Each must be solvable, and not by its
// initial answer.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { importSources, send } from "./wasm.mjs";

const root = new URL("../../../../", import.meta.url).pathname;
const directory = `${root}docs/course/exercises/`;

/** Correct answers and near misses for each exercise. */
const ANSWERS = {
  1.1: { right: ["3@33-37", "3@34-38", "2@62-66"], wrong: ["3@42-46", "1@0-4"] },
  1.2: { right: ["2-3-4-1-5"], wrong: ["1-2-3-4-5", "2-1-4-3-5", "5-2-3-4-1"] },
  1.3: { right: ["2-3"], wrong: ["0", "1", "3", "1-2-3"] },
  1.4: { right: ["3@12-22"], wrong: ["3@12-21", "3@12-23"] },
  1.5: { right: ["4@20-24", "1@51-55"], wrong: ["1@5-9", "2@67-71"] },
  2.1: { right: ["25"], wrong: ["15", "20", "30"] },
  2.2: { right: ["65"], wrong: ["50", "60", "70"] },
  2.3: { right: ["2"], wrong: ["1"] },
  3.1: {
    right: ["3_3", "2_4", "4_2", "1_5", "5_1"],
    wrong: ["1_1", "2_3", "3_2", "4_1", "1_4", "5_5", "4_3"],
  },
  3.2: { right: ["20"], wrong: ["40", "25", "15"] },
  4.1: { right: ["55"], wrong: ["20", "50", "60"] },
  4.2: { right: ["30"], wrong: ["10", "20", "40"] },
  5.1: { right: ["10"], wrong: ["150", "20", "0"] },
  5.2: { right: ["4@70-75", "5@30-35"], wrong: ["3@30-35", "1@6-11"] },
  5.3: { right: ["3-5-2-6-1-4"], wrong: ["1-2-3-4-5-6"] },
  6.1: { right: ["1-4-2-3-5", "1-4-2-5-3"], wrong: ["1-2-3-4-5", "2-1-3-4-5"] },
  6.2: { right: ["4"], wrong: ["1", "2", "3"] },
  7.1: { right: ["22", "25"], wrong: ["40", "15"] },
  7.2: { right: ["1-2-3", "3-4-5"], wrong: ["1", "1-2", "1-2-3-4"] },
  7.3: { right: ["85"], wrong: ["120", "90", "60"] },
  8.1: { right: ["2"], wrong: ["1", "3", "4"] },
  8.2: { right: ["2"], wrong: ["1", "3", "4"] },
  8.3: { right: ["1@12-22"], wrong: ["1@13-22", "1@5-22"] },
  9.1: { right: ["35"], wrong: ["20", "30", "40"] },
  9.2: { right: ["2"], wrong: ["1", "3"] },
};

const exercises = JSON.parse(readFileSync(`${directory}exercises.json`, "utf8"));

/** Replaces a scenario's name with its contents, as `anachron site` does. */
function withScenario(exercise) {
  if (exercise.kind !== "settings") return exercise;
  for (const searchDirectory of [directory, `${root}scenarios/`]) {
    try {
      return { ...exercise, scenario: readFileSync(`${searchDirectory}${exercise.scenario}.json`, "utf8") };
    } catch {
      // Try the next directory.
    }
  }
  throw new Error(`scenario ${exercise.scenario} not found`);
}

const { gradeAnswer, initialAnswer } = await importSources("site/exercise");

test("there are at least 20 exercises, with unique IDs, covering every chapter", () => {
  assert.ok(exercises.length >= 20);
  assert.equal(new Set(exercises.map(({ id }) => id)).size, exercises.length);
  assert.deepEqual(
    [...new Set(exercises.map(({ id }) => id.split(".")[0]))],
    ["1", "2", "3", "4", "5", "6", "7", "8", "9"],
  );
});

for (const exercise of exercises.map(withScenario)) {
  test(`${exercise.id} ${exercise.ask}`, async () => {
    const { right, wrong } = ANSWERS[exercise.id];
    assert.ok(right.length > 0, "no correct answer is listed");
    for (const answer of right) {
      const grade = await gradeAnswer(exercise, answer, send);
      assert.ok(grade.solved, `${answer}: ${grade.message} ${grade.explanation.join(" ")}`);
    }
    for (const answer of [initialAnswer(exercise), ...wrong]) {
      const grade = await gradeAnswer(exercise, answer, send);
      assert.ok(!grade.solved, `${answer} should be incorrect`);
      if (answer !== "0") assert.notEqual(grade.message, "", answer);
    }
    for (const answer of ["", "x", "999999", "1@2", "-1", "0_0_0", "1-1-1"]) {
      assert.ok(!(await gradeAnswer(exercise, answer, send)).solved, `“${answer}” should be rejected`);
    }
  });
}
