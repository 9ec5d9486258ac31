//! The assignments: correct solutions get full marks, starters get none, and each mutant of a solution loses points.
//!
//! `tests/data/assignments` has the solutions and `mutate.py`, which generates the mutants. For each mutant, a `.mutants`
//! file names a case that it fails, or gives the reason why it is still correct.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::LazyLock;

use serde_json::Value as Json;

use super::{PYTHON, run_or_skip, toolchain};
use crate::harness::{TestCommand, TestDir, TestOutput, cases};

/// The flags that select the supervisor, where it is available, and lockstep.
const MODES: [&str; 2] = ["", "--lockstep"];

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..")
}

/// A directory with the runtime in compiled form, which shortens each of the many starts of a node.
static RUNTIME: LazyLock<PathBuf> = LazyLock::new(|| {
    let source = root().join("assignments/runtime.py");
    let key = (&*PYTHON, fs::read(&source).expect("the runtime"));
    let compiled = toolchain::cached("runtime.pyc", key, |file| {
        let script = "import py_compile, sys; py_compile.compile(*sys.argv[1:], doraise=True)";
        let status = Command::new(&*PYTHON).args(["-Sc", script]).arg(&source).arg(file).status();
        status.ok()?.success().then_some(())
    });
    compiled.expect("the runtime compiles").with_file_name("")
});

/// Runs a command on a Python program, whose path is relative to the repository.
fn run(command: &str, program: &Path, arguments: &str) -> Option<TestOutput> {
    let command = TestCommand::in_dir(&root(), &format!("{command} --no-store --bin"))
        .env("PYTHONPATH", &RUNTIME.to_string_lossy())
        .arg(&PYTHON)
        .arg("--")
        .arg("-S")
        .arg(&program.to_string_lossy());
    run_or_skip(arguments.split_whitespace().fold(command, TestCommand::arg))
}

/// A selection of the cases of a suite.
#[derive(Clone, Copy)]
enum Cases<'a> {
    All,
    /// Every twelfth case, or all of them in the release tier.
    Sample,
    Named(&'a [&'a str]),
}

/// Writes a suite with only the selected cases to `dir`. Loading all scenarios would take as long as running one.
fn write_suite(assignment: &str, selection: Cases<'_>, dir: &TestDir) {
    let original = root().join("assignments").join(assignment);
    let text = fs::read_to_string(original.join("suite.json")).expect("the suite");
    let mut suite: Json = serde_json::from_str(&text).expect("a suite without comments");
    let all = suite["cases"].as_array().expect("a list of cases").iter();
    let selected: Vec<Json> = match selection {
        Cases::All => all.cloned().collect(),
        Cases::Sample => all.step_by(cases(12, 1)).cloned().collect(),
        Cases::Named(names) => names
            .iter()
            .map(|name| all.clone().find(|case| case["name"] == *name).expect(name).clone())
            .collect(),
    };

    fs::create_dir(dir.path().join("scenarios")).expect("a temporary directory");
    for scenario in selected.iter().filter_map(|case| case["scenario"].as_str()) {
        dir.write(scenario, fs::read(original.join(scenario)).expect("a scenario"));
    }
    suite["cases"] = selected.into();
    dir.write("suite.json", suite.to_string());
}

/// Grades a program, and returns the records of the cases.
fn grade(
    assignment: &str,
    selection: Cases<'_>,
    flags: &str,
    program: &Path,
    arguments: &str,
) -> Option<Vec<Json>> {
    let dir = TestDir::new();
    write_suite(assignment, selection, &dir);
    let suite = dir.path().join("suite.json");
    let command = format!("grade {} --output jsonl --timeout 1h --threads 1 {flags}", suite.display());
    let output = run(&command, program, arguments)?;
    let mut cases = output.json_objects();
    assert!(cases.pop().is_some_and(|total| total["kind"] == "grade"), "{}", output.stderr);
    assert!(!cases.is_empty());
    Some(cases)
}

fn data(name: &str) -> PathBuf {
    root().join("crates/cli/tests/data/assignments").join(name.replace('-', "_"))
}

fn solution(assignment: &str) -> PathBuf {
    data(&format!("{assignment}_solution.py"))
}

/// Asserts that a solution gets all 100 points. The release tier tries ten ranges of seeds, in alternating modes.
fn assert_full_marks(assignment: &str) {
    for range in 0..cases(1, 10) {
        let flags = format!("--first-seed {} {}", range * 100, MODES[range % 2]);
        let Some(cases) = grade(assignment, Cases::All, &flags, &solution(assignment), "") else { return };
        assert!(cases.iter().all(|case| case["passed"] == true), "{flags}: {cases:#?}");
        assert_eq!(cases.iter().filter_map(|case| case["score"].as_u64()).sum::<u64>(), 100);
    }
}

/// A mutant, and its line of the `.mutants` file without the name.
struct Mutant {
    name: String,
    file: PathBuf,
    expectation: String,
}

/// Writes the mutants of a solution to `dir`. Panics unless the `.mutants` file lists exactly those.
fn mutants(assignment: &str, dir: &TestDir) -> Vec<Mutant> {
    let table = fs::read_to_string(data(&format!("{assignment}.mutants"))).expect("a list of mutants");
    let mut lines = table.lines().filter(|line| !line.starts_with('#'));
    let pattern = lines.next().and_then(|line| line.strip_prefix("pattern\t")).expect("a pattern");
    let mut command = Command::new(&*PYTHON);
    command.arg("-S").arg(data("mutate.py")).arg(solution(assignment)).arg(pattern).arg(dir.path());
    let generated = String::from_utf8(command.output().expect("Python runs").stdout).expect("text");
    let split = |line| str::split_once(line, '\t').expect("two columns");
    let (files, names): (Vec<&str>, Vec<&str>) = generated.lines().map(split).unzip();
    let (listed, expectations): (Vec<&str>, Vec<&str>) = lines.map(split).unzip();
    assert_eq!(listed, names, "the list is out of date");
    let mutant = |index: usize| Mutant {
        name: names[index].to_owned(),
        file: files[index].into(),
        expectation: expectations[index].to_owned(),
    };
    (0..names.len()).map(mutant).collect()
}

/// Asserts that each selected mutant fails its case. The mutants alternate between the modes, and the release tier uses both.
///
/// Students need not report their state, so neither does a mutant, unless the list says so.
fn assert_mutants_lose_points(assignment: &str, is_selected: impl Fn(&str) -> bool) {
    let (dir, mut survivors) = (TestDir::new(), Vec::new());
    let mut selected = mutants(assignment, &dir);
    selected.retain(|mutant| is_selected(&mutant.name) && !mutant.expectation.starts_with("harmless: "));
    assert!(!selected.is_empty());
    for (index, Mutant { name, file, expectation }) in selected.into_iter().enumerate() {
        let (case, arguments) =
            expectation.strip_suffix(", with state").map_or((&*expectation, "quiet"), |case| (case, ""));
        for mode in MODES.iter().cycle().skip(index).take(cases(1, 2)) {
            let Some(cases) = grade(assignment, Cases::Named(&[case]), mode, &file, arguments) else {
                return;
            };
            // A failure without a seed is not the result of a run.
            if cases[0]["seed"].is_null() {
                survivors.push(format!("{name} {mode}"));
            }
        }
    }
    assert!(survivors.is_empty(), "these mutants pass their cases: {survivors:#?}");
}

/// Writes a solution with one passage replaced.
fn edited(assignment: &str, dir: &TestDir, old: &str, new: &str) -> PathBuf {
    let source = fs::read_to_string(solution(assignment)).expect("the solution");
    assert_eq!(source.matches(old).count(), 1, "{old}");
    dir.write("node.py", source.replace(old, new)).path().join("node.py")
}

#[test]
fn each_assignment_has_a_copy_of_the_runtime() {
    let original = fs::read(root().join("assignments/runtime.py")).expect("the runtime");
    for assignment in ["primary-backup", "abd", "raft"] {
        let copy = root().join("assignments").join(assignment).join("runtime.py");
        // Git for Windows checks out a symbolic link as a file that holds the link's target.
        assert!(!copy.is_symlink(), "{assignment}");
        assert!(fs::read(copy).expect("a copy") == original, "copy assignments/runtime.py to {assignment}");
    }
}

/// The parts of Raft's solution that have tests of their own, as prefixes of the names of functions.
const RAFT_PARTS: [&str; 3] = ["on_append", "is_up_to_date", "on_vote"];

#[test]
fn raft_mutants_of_vote_counting_lose_points() {
    assert_mutants_lose_points("raft", |name| name.starts_with(RAFT_PARTS[2]));
}

#[test]
fn follower_that_saves_only_a_longer_log_loses_points() {
    let dir = TestDir::new();
    let old = "self.log[position:] = entries[offset:]\n                self.persist()";
    let new = "self.log[position:] = entries[offset:]\n                \
               len(self.log) > len(self.load()['log']) and self.persist()";
    let program = edited("raft", &dir, old, new);
    let Some(cases) = grade("raft", Cases::Named(&["repaired-follower"]), "", &program, "quiet") else {
        return;
    };
    assert!(cases[0]["message"].as_str().is_some_and(|text| text.contains("Stale read")), "{cases:#?}");
}

#[test]
fn backup_that_acknowledges_a_buffered_update_loses_points() {
    let dir = TestDir::new();
    let broken =
        edited("primary-backup", &dir, r#""number": self.applied}"#, r#""number": update.body["number"]}"#);
    for (program, passes) in [(broken, false), (solution("primary-backup"), true)] {
        let Some(cases) = grade("primary-backup", Cases::Named(&["missing-update"]), "", &program, "") else {
            return;
        };
        assert_eq!((cases[0]["passed"] == true, cases[0]["seed"].is_null()), (passes, passes), "{cases:#?}");
    }
}

#[test]
fn broken_invariant_replaces_the_hint_and_names_the_step() {
    let dir = TestDir::new();
    let old = "        if index >= len(self.log) or";
    let new = format!("        self.commit(min(append.body['commit'], len(self.log) - 1))\n{old}");
    let command = "grade assignments/raft/suite.json --threads 1 --case conflicting-logs";
    let Some(output) = run(command, &edited("raft", &dir, old, &new), "") else { return };
    let text = output.assert_code(1).stdout.split_whitespace().collect::<Vec<_>>().join(" ");
    let parts = [
        "violates State Machine Safety. Step: n3 handles a message from n2: {\"type\":\"append\"",
        "Before: role=follower",
        "commit=2",
        "After: role=follower",
        "commit=3",
        "hint: State Machine Safety",
    ];
    assert!(parts.iter().all(|part| text.contains(part)) && !text.contains("This case"), "{text}");
}

const NEXT_COUNTER: &str = r#"latest["timestamp"][0] + 1"#;
const FAST_READ: &str = r#""fast-reads" in SWITCHES and is_unanimous"#;
const IS_NEWER: &str = r#"if register["timestamp"] >"#;

/// Mistakes of design: an assignment, a passage of its solution, the replacement, and a case that it fails.
const WRONG_DESIGNS: [(&str, &str, &str, &str); 18] = [
    ("abd", NEXT_COUNTER, "__import__('time').time()", "clocks"),
    ("abd", NEXT_COUNTER, "__import__('time').monotonic()", "clocks"),
    ("abd", NEXT_COUNTER, "(latest['timestamp'][0] + 1) % 100", "many-writes"),
    ("abd", "self.id, next(self.ids)]", "request.src]", "abandoned-write"),
    ("abd", FAST_READ, "registers.count(latest) >= 2", "minority-of-five"),
    ("abd", FAST_READ, "len({register['value'] for register in registers}) == 1", "minority-of-three"),
    ("abd", FAST_READ, "self.registers.get(request.body['key']) == latest", "minority-of-three"),
    ("abd", r#"register["value"]})"#, "self.registers[request.body['key']]['value']})", "minority-of-three"),
    ("abd", IS_NEWER, "if update.src != self.id and register['timestamp'] >", "own-copy"),
    (
        "abd",
        IS_NEWER,
        "if register['value'] != self.registers.get(key, UNWRITTEN)['value'] and register['timestamp'] >",
        "repeated-values",
    ),
    ("primary-backup", "FAILURE_TIMEOUT = 0.5", "FAILURE_TIMEOUT = 0.09", "slow-network"),
    (
        "primary-backup",
        "        response = execute(self.store, request.body)\n",
        "        if self.store.get(str(request.body['key']), ()) == request.body.get('value'):\n            \
         return self.reply(request, {'type': 'write_ok'})\n        response = execute(self.store, request.body)\n",
        "three-at-once",
    ),
    ("primary-backup", r#"update.get("snapshot", self.store) |"#, "self.store |", "backup-behind"),
    ("primary-backup", "FAILURE_TIMEOUT = 0.5", "FAILURE_TIMEOUT = 0.12", "late-backups"),
    ("primary-backup", "dict.fromkeys(self.peers, -1)", "dict.fromkeys(self.peers, 0)", "early-read"),
    (
        "abd",
        "        self.start_phase(request, {\"type\": \"query\"}, self.majority)\n\n    def start_phase",
        "        own = self.registers.get(request.body['key'], UNWRITTEN)\n        \
         self.write_after(request, own) if self.id in own['timestamp'] else self.on_read(request)\n\n    def start_phase",
        "quorums-of-three",
    ),
    ("raft", "(None, request.src)", "(None, request.src, self.role == 'candidate' and self.id)", "rivals"),
    (
        "raft",
        "self.last_request[client] = request",
        "self.last_request[client] = (self.role == 'leader') * request",
        "catch-up",
    ),
];

#[test]
fn timestamps_that_cannot_be_compared_cause_one_warning_and_no_failure() {
    let dir = TestDir::new();
    let packed = format!("({NEXT_COUNTER}) + (1 << 70)");
    let program = edited("abd", &dir, NEXT_COUNTER, &packed);
    let command = "grade assignments/abd/suite.json --case own-copy,concurrent-writes";
    let Some(output) = run(command, &program, "") else { return };
    assert_eq!(output.assert_code(0).stderr.matches("were not checked").count(), 1);
}

#[test]
fn counterexample_shows_the_messages_that_formed_each_quorum() {
    let dir = TestDir::new();
    let program = edited("abd", &dir, IS_NEWER, "if update.src != self.id and register['timestamp'] >");
    let Some(output) =
        run("grade assignments/abd/suite.json --case own-copy -v", &program, "messages-to-self")
    else {
        return;
    };
    let text = output.assert_code(1).stdout.split_whitespace().collect::<Vec<_>>().join(" ");
    let (verdict, messages) = text.split_once("Messages that each response waited for").expect("messages");
    assert!(
        verdict.contains("violates Majority Before Response") && verdict.contains("n1 has no value"),
        "{text}"
    );
    let (write, read) = messages.split_once("op2:").expect("two operations");
    let count = |text: &str, sender| text.matches(&format!("{sender} response, delivered")).count();
    assert_eq!(["n1 → n1", "n2 → n1", "n3 → n1"].map(|link| count(write, link)), [2, 2, 0], "{text}");
    assert_eq!(["n1 → n3", "n2 → n3", "n3 → n3"].map(|link| count(read, link)), [2, 0, 2], "{text}");
    assert!(write.contains("n1 → n3 update, dropped: link cut"), "{text}");
}

#[test]
fn traceback_is_printed_once() {
    let dir = TestDir::new();
    let program = edited("abd", &dir, r#""timestamp": [0]"#, r#""timestamp": (0,)"#);
    let Some(output) = run("grade assignments/abd/suite.json --case own-copy,clocks", &program, "") else {
        return;
    };
    let stdout = output.assert_code(1).assert_stdout_has("`own-copy` also occurs in: clocks").stdout;
    assert_eq!(stdout.matches("TypeError").count(), 1, "{stdout}");
}

#[test]
fn slow_handler_breaks_no_invariant() {
    let dir = TestDir::new();
    let program =
        edited("abd", &dir, "self.answer(update)", "self.answer(update); __import__('time').sleep(0.02)");
    let Some(cases) = grade("abd", Cases::Named(&["clocks"]), "--lockstep", &program, "") else { return };
    assert_eq!(cases[0]["passed"], true, "{cases:#?}");
}

#[test]
fn backup_that_keeps_a_state_with_more_updates_loses_points() {
    let dir = TestDir::new();
    let old = "PrimaryBackup().run()";
    let new = "class Counting(PrimaryBackup):
    total = 0
    def replicate(self, update):
        self.total += 1
        super().replicate({**update, 'total': self.total})
    def apply(self, update):
        if update['total'] <= self.total:
            update.pop('snapshot', None)
        self.total = update['total']
        super().apply(update)
Counting().run()";
    for (program, passes) in
        [(edited("primary-backup", &dir, old, new), false), (solution("primary-backup"), true)]
    {
        let Some(cases) = grade(
            "primary-backup",
            Cases::Named(&["repeated-orphans", "lasting-orphans"]),
            "",
            &program,
            "quiet",
        ) else {
            return;
        };
        assert!(cases.len() == 2 && cases.iter().all(|case| case["passed"] == true) == passes, "{cases:#?}");
    }
}

#[test]
fn read_that_joins_an_earlier_query_breaks_freshness() {
    let dir = TestDir::new();
    let new = "class Joining(Abd):
    joined = []
    def on_read(self, request):
        for phase in self.phases.values():
            if (phase.request.body['type'], phase.body['type'], phase.body['key']) == ('read', 'query', request.body['key']):
                return self.joined.append((phase.request, request))
        super().on_read(request)
    def respond(self, request, register):
        for each in [request, *(later for first, later in self.joined if first is request)]:
            super().respond(each, register)
Joining().run()";
    let program = edited("abd", &dir, "Abd().run()", new);
    let Some(cases) = grade("abd", Cases::Named(&["old-news"]), "--lockstep", &program, "") else { return };
    assert!(cases[0]["hint"].as_str().is_some_and(|text| text.contains("Freshness")), "{cases:#?}");
}

mod slow {
    use super::*;

    #[test]
    fn generated_scenarios_are_up_to_date() {
        let mut checked = 0;
        let dir = TestDir::new();
        let generator = root().join("assignments/generate_scenarios.py");
        let status = Command::new(&*PYTHON).arg("-B").arg(generator).arg(dir.path()).status();
        assert!(status.expect("Python runs").success());
        for scenarios in ["abd/scenarios", "primary-backup/scenarios", "raft/scenarios"] {
            for file in fs::read_dir(dir.path().join(scenarios)).expect("a directory") {
                checked += 1;
                let file = file.expect("a file");
                let committed = root().join("assignments").join(scenarios).join(file.file_name());
                let [expected, actual] =
                    [file.path(), committed].map(|path| fs::read_to_string(path).expect("a scenario"));
                assert!(expected.lines().eq(actual.lines()), "run assignments/generate_scenarios.py");
            }
        }
        assert!(checked >= 3, "only {checked} cases were checked");
    }

    #[test]
    fn starters_run_but_score_nothing() {
        for assignment in ["primary-backup", "abd", "raft"] {
            let starter = format!("assignments/{assignment}/{}.py", assignment.replace('-', "_"));
            let Some(cases) = grade(assignment, Cases::Sample, "", Path::new(&starter), "") else { return };
            // A node that crashes gets no hint.
            assert!(cases.iter().all(|case| case["score"] == 0 && case["hint"].is_string()), "{cases:#?}");
        }
    }

    #[test]
    fn primary_backup_mutants_lose_points() {
        assert_mutants_lose_points("primary-backup", |_| true);
    }

    #[test]
    fn abd_mutants_lose_points() {
        assert_mutants_lose_points("abd", |_| true);
    }

    #[test]
    fn wrong_designs_lose_points_without_reporting_their_state() {
        for (assignment, old, new, case) in WRONG_DESIGNS {
            let dir = TestDir::new();
            let program = edited(assignment, &dir, old, new);
            let Some(cases) = grade(assignment, Cases::Named(&[case]), "", &program, "quiet") else { return };
            assert!(
                cases[0]["message"].as_str().is_some_and(|text| text.contains("NOT LINEARIZABLE")),
                "{new}: {cases:#?}"
            );
        }
    }

    #[test]
    fn a_read_during_a_takeover_is_caught_with_any_failure_timeout() {
        let early = ["dict.fromkeys(self.peers, -1)", "dict.fromkeys(self.peers, 0)"];
        for (timeout, case, arguments) in [("1.0", 1000, "quiet"), ("0.75", 800, "quiet"), ("1.17", 1500, "")]
        {
            let dir = TestDir::new();
            let correct = edited(
                "primary-backup",
                &dir,
                "FAILURE_TIMEOUT = 0.5",
                &format!("FAILURE_TIMEOUT = {timeout}"),
            );
            let broken = dir
                .write("early.py", dir.read("node.py").replace(early[0], early[1]))
                .path()
                .join("early.py");
            for (program, passes) in [(broken, false), (correct, true)] {
                let case = format!("read-after-{case}");
                let Some(cases) = grade("primary-backup", Cases::Named(&[&case]), "", &program, arguments)
                else {
                    return;
                };
                assert_eq!(cases[0]["passed"], passes, "{timeout}: {cases:#?}");
            }
        }
    }

    #[test]
    fn primary_backup_solution_gets_full_marks() {
        assert_full_marks("primary-backup");
    }

    #[test]
    fn abd_solution_gets_full_marks() {
        assert_full_marks("abd");
    }

    #[test]
    fn raft_solution_gets_full_marks() {
        assert_full_marks("raft");
    }

    #[test]
    fn other_correct_designs_pass() {
        for (assignment, program, arguments) in [
            ("primary-backup", solution("primary-backup"), "one-at-a-time"),
            ("abd", solution("abd"), "messages-to-self fast-reads"),
            ("raft", "examples/nodes/raft.py".into(), ""),
        ] {
            for mode in cases(&MODES[1..], &MODES) {
                let Some(cases) = grade(assignment, Cases::Sample, mode, &program, arguments) else { return };
                assert!(cases.iter().all(|case| case["passed"] == true), "{assignment} {mode}: {cases:#?}");
            }
        }
    }

    #[test]
    fn raft_mutants_of_replication_lose_points() {
        assert_mutants_lose_points("raft", |name| name.starts_with(RAFT_PARTS[0]));
    }

    #[test]
    fn raft_mutants_of_the_election_restriction_lose_points() {
        assert_mutants_lose_points("raft", |name| name.starts_with(RAFT_PARTS[1]));
    }

    #[test]
    fn other_raft_mutants_lose_points() {
        assert_mutants_lose_points("raft", |name| !RAFT_PARTS.iter().any(|part| name.starts_with(part)));
    }
}
