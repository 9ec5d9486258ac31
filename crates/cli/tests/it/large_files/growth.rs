//! Tests that ten times the operations, keys and clients take at most fifteen times the work, whether a history passes or
//! fails on most keys. Valgrind counts the instructions, which do not depend on the machine's load.

use std::fmt::Write as _;
use std::process::Command;

use anachron_checker::testing::{Shape, inject_duplicate, inject_violation, linearizable};
use anachron_checker::{CheckOptions, Guarantee, Model, VerdictKind, check, testing};
use anachron_formats::write_json_lines;
use anachron_history::{History, Record, Timestamp};
use anachron_vocabulary::{ClientId, Key};

use crate::harness::{TestDir, cases, report_skip, runs_all_cases};

const MAX_GROWTH: u64 = 15;
/// With few operations on each key, a scan of the history for each key outweighs everything else.
const OPERATIONS_PER_KEY: usize = 8;
const SMALL_KEYS: usize = 60;
/// The number of keys that one pair of clients uses, one after another.
const KEYS_PER_CLIENT: usize = 30;

/// Generates the history of one key. If it is to fail, the first fault that is observable is injected.
fn object(model: Model, seed: u64, fails: bool) -> History {
    let options = CheckOptions::new(model).initial(testing::initial(model));
    let candidate = |seed: u64| {
        let shape = Shape {
            model,
            operations: OPERATIONS_PER_KEY,
            concurrency: 2,
            values: 0,
            keys: 1,
            unknown_permille: 0,
            seed,
        };
        let mut history = linearizable(&shape);
        if fails && inject_violation(&mut history, seed).is_none() && !matches!(model, Model::Register) {
            inject_duplicate(&mut history, seed);
        }
        let verdict = check(&history, &options).expect("operations of the model").kind();
        ((verdict == VerdictKind::NotLinearizable) == fails).then_some(history)
    };
    (1_000 * seed..1_000 * (seed + 1))
        .find_map(candidate)
        .unwrap_or_else(|| panic!("no fault shows in a {model}"))
}

/// Returns a history in JSON Lines. Its keys repeat the same few objects, so that its work per key does not depend on chance.
fn history(model: Model, keys: usize, fails: bool) -> Vec<u8> {
    let objects: Vec<History> = (0..10).map(|seed| object(model, seed, fails && seed > 0)).collect();
    let mut history = History::default();
    for (index, object) in objects.iter().cycle().take(keys).enumerate() {
        let key = Key(history.keys.intern(&format!("k{index}")));
        let start = 10_000 * i64::try_from(index % KEYS_PER_CLIENT).expect("a small number");
        let shift = |time: Timestamp| Timestamp(start + time.0);
        for record in &object.records {
            let name = format!("{}-{}", index / KEYS_PER_CLIENT, object.client_name(record.client));
            let client = ClientId(history.clients.intern(&name));
            let (call, end) = (shift(record.call), record.end.map(shift));
            history.records.push(Record { client, key, call, end, ..record.clone() });
        }
    }
    history.records.sort_by_key(|record| record.call);
    let mut text = Vec::new();
    write_json_lines(&history, &mut text).expect("writing to a vector cannot fail");
    text
}

/// Returns the instructions that a command takes, and its exit code, or `None` if Valgrind is not installed.
fn count(dir: &TestDir, arguments: &str) -> Option<(u64, i32)> {
    let program = dir.anachron(arguments).into_command();
    let mut valgrind = Command::new("valgrind");
    valgrind.args(["--tool=cachegrind", "--cache-sim=no", "--cachegrind-out-file=counts"]);
    let output =
        valgrind.arg(program.get_program()).args(program.get_args()).current_dir(dir.path()).output().ok()?;
    let counts = dir.read("counts");
    let total = counts.lines().find_map(|line| line.strip_prefix("summary: ")).expect("a total");
    Some((total.trim().parse().expect("a number"), output.status.code().expect("no signal")))
}

/// Measures the growth of commands, beyond what starting the program takes.
struct Meter {
    dir: TestDir,
    startup: u64,
    too_steep: String,
}

impl Meter {
    fn new() -> Option<Self> {
        let dir = TestDir::new();
        let Some((startup, _)) = count(&dir, "check missing") else {
            report_skip("valgrind not found");
            return None;
        };
        Some(Self { dir, startup, too_steep: String::new() })
    }

    /// Checks the `file` of each scale, and requires one of these exit codes.
    fn measure(&mut self, label: &str, flags: &str, codes: &[i32], file: impl Fn(usize) -> Vec<u8>) {
        let [small, large] = [1, 10].map(|scale| {
            self.dir.write("history", file(scale));
            let arguments = format!("check history --threads 1 --budget 10min {flags}");
            let (instructions, code) = count(&self.dir, &arguments).expect("Valgrind has run before");
            assert!(codes.contains(&code), "{label} {flags}: exit code {code}");
            instructions - self.startup
        });
        let row = format!("{label} {flags}: {small} and {large} instructions");
        println!("{row}");
        if large > MAX_GROWTH * small {
            writeln!(self.too_steep, "{row}").expect("writing to a String cannot fail");
        }
    }

    fn measure_model(&mut self, model: Model, fails: bool, flags: &str, codes: &[i32]) {
        let initial = if model.has_initial() && !flags.contains("--initial") {
            format!("--initial {}", testing::initial(model))
        } else {
            String::new()
        };
        let flags = format!("--model {model} {initial} {flags}");
        let label = if fails { "failing" } else { "passing" };
        self.measure(label, &flags, codes, |scale| history(model, SMALL_KEYS * scale, fails));
    }

    fn finish(self) {
        assert!(self.too_steep.is_empty(), "the work grows too fast:\n{}", self.too_steep);
    }
}

/// The flags that explain, count, certify and draw every object.
const EVERYTHING: &str = "--verify --certificate certificate.json --report report.html --output jsonl";

mod slow {
    use super::*;

    #[test]
    fn work_is_linear_for_every_model() {
        let Some(mut meter) = Meter::new() else { return };
        for model in Model::ALL.into_iter().filter(|&model| runs_all_cases() || model == Model::Register) {
            for fails in [false, true] {
                meter.measure_model(model, fails, EVERYTHING, &[fails.into()]);
            }
        }
        meter.finish();
    }

    /// The levels that depend on each client's order, and therefore `--levels`, are left out unless the history is
    /// linearizable. `docs/models.md` says how they grow.
    #[test]
    fn work_is_linear_for_every_flag() {
        let Some(mut meter) = Meter::new() else { return };
        // A failing history also has passing keys.
        for &fails in cases(&[true][..], &[false, true]) {
            meter.measure_model(Model::Register, fails, "--initial any", &[0, fails.into()]);
        }
        let levels = Guarantee::standard().filter(|level| level.applies_to(Model::Register));
        for level in levels.filter(|level| runs_all_cases() || level.name() == "regular") {
            let flags = format!("--expect {level}");
            if runs_all_cases() {
                meter.measure_model(Model::Register, false, &flags, &[0]);
            }
            if matches!(level.name(), "linearizable" | "regular" | "safe" | "k-atomic") {
                meter.measure_model(Model::Register, true, &flags, &[0, 1]);
            }
        }
        meter.finish();
    }

    #[test]
    fn work_is_linear_for_a_drawing() {
        let Some(mut meter) = Meter::new() else { return };
        let endings = [("|-Rx1-|", 1), ("|-Wx0-|", 0)];
        for &(last, code) in cases(&endings[..1], &endings) {
            meter.measure("drawing", "", &[code], |scale| {
                let spans =
                    (1..200 * scale).fold(String::new(), |line, value| line + &format!("|-Wx{value}-"));
                format!("C1: {spans}| {last}\n").into_bytes()
            });
        }
        meter.finish();
    }
}
