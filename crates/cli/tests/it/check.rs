//! `anachron check` on history files.

mod outputs;
mod store;

use std::fmt::Write as _;
use std::fs;
use std::path::{Path, PathBuf};

use anachron::check::{AnomalyKind, Checker, Verdict};
use serde_json::json;

use crate::harness::{TestDir, anachron, assert_golden, corpus};

const STALE: &str = r#"{"client":0,"key":"x","f":"write","arg":1,"ret":null,"call":0,"return":10}
{"client":0,"key":"x","f":"write","arg":2,"ret":null,"call":20,"return":30}
{"client":1,"key":"x","f":"read","arg":null,"ret":1,"call":40,"return":50}
"#;
const LINEARIZABLE: &str = r#"{"client":0,"key":"x","f":"write","arg":1,"call":0,"return":10}
{"client":1,"key":"x","f":"read","ret":1,"call":5,"return":30}
{"client":2,"key":"x","f":"write","arg":2,"call":20,"return":null}
"#;

/// Returns a history of 60 concurrent, successful compare-and-sets that takes hours to check.
///
/// Each operation is an edge of a graph, so a linearization is an Eulerian path. There is none, but the
/// checker can only establish that by exhaustive search.
pub(crate) fn hard_history() -> String {
    let mut edges: Vec<(u32, u32)> =
        (0..8).flat_map(|from| (0..8).map(move |to| (from, to))).filter(|(from, to)| from != to).collect();
    // These edges are unreachable, but counting does not show it: each value is written as often as it is replaced.
    edges.extend([(8, 9), (9, 8), (8, 9), (9, 8)]);
    let mut state = 1_u32;
    edges.sort_by_cached_key(|_| {
        // Shuffle with the linear congruential generator from Numerical Recipes. Any shuffle would do.
        state = state.wrapping_mul(1_664_525).wrapping_add(1_013_904_223);
        state
    });
    let mut out = String::from("{\"client\":99,\"f\":\"write\",\"arg\":0,\"call\":0,\"return\":1}\n");
    for (client, (from, to)) in edges.iter().enumerate() {
        writeln!(
            out,
            "{{\"client\":{client},\"f\":\"cas\",\"arg\":[{from},{to}],\"ret\":true,\"call\":2,\"return\":9}}"
        )
        .expect("writing to a String cannot fail");
    }
    out
}

fn fixture() -> TestDir {
    let dir = TestDir::new();
    dir.write("stale.jsonl", STALE).write("fine.jsonl", LINEARIZABLE).write("hard.jsonl", hard_history());
    dir
}

#[test]
fn single_file_output_matches_golden() {
    let dir = fixture();
    let cases = [
        ("check stale.jsonl --model register", 1),
        ("check fine.jsonl --verify", 0),
        ("check stale.jsonl --expect not-linearizable:stale-read", 0),
        ("check stale.jsonl --expect linearizable", 1),
        ("check fine.jsonl --initial 1 --model cas-register", 0),
    ];
    assert_golden("check", &cases.map(|(args, code)| dir.anachron(args).run().assert_code(code)));
}

/// A history in the format that the Python `Lab` records, with fault events and server names.
const RECORDED: &str = r#"{"event":"call","client":0,"key":"x","f":"write","arg":1,"call":0,"time_unit":"ns"}
{"event":"return","client":0,"ret":null,"return":100,"node":"master"}
{"event":"fault","name":"start-pause replica","at":150}
{"event":"call","client":0,"key":"x","f":"write","arg":2,"call":200}
{"event":"return","client":0,"ret":null,"return":300,"node":"master"}
{"event":"fault","name":"stop-pause replica","at":350}
{"event":"call","client":1,"key":"x","f":"read","arg":null,"call":400}
{"event":"return","client":1,"ret":1,"return":500,"node":"replica"}
"#;

#[test]
fn explanation_names_the_servers() {
    let dir = TestDir::new();
    dir.write("recorded.jsonl", RECORDED);
    let check =
        |options: &str| dir.anachron(&format!("check recorded.jsonl --model register {options}")).run();
    let output = check("").assert_code(1).assert_stdout_has("300 ns  master acknowledged op2 (write x=2)");
    // The timeline shows the fault, but nothing has tested whether it is a cause.
    assert!(!output.stdout.contains("fault: pause"), "{}", output.stdout);
    output.assert_stdout_has("░ pause replica ░").assert_stdout_has("500 ns  replica served op3 (read x=1)");
    let objects = check("--output jsonl").json_objects();
    let nodes: Vec<_> = objects.iter().filter_map(|object| object["node"].as_str()).collect();
    assert_eq!(nodes, ["master", "master", "replica"]);
    check("--report page.html").assert_code(1);
    // The verdict is the same without a server name or a time unit.
    for (from, to) in [(",\"node\":\"replica\"", ""), ("\"time_unit\":\"ns\"", "\"unit\":0")] {
        dir.write("recorded.jsonl", RECORDED.replace(from, to));
        check("").assert_code(1).assert_stdout_has("NOT LINEARIZABLE: stale read");
    }
}

#[test]
fn multi_file_output_matches_golden() {
    let dir = fixture();
    dir.write("broken.jsonl", "{\"client\":0,");
    fs::create_dir(dir.path().join("logs")).expect("the directory can be created");
    fs::create_dir(dir.path().join("a-folder-with-a-name-that-is-long-enough-to-fill-a-line"))
        .expect("the directory can be created");
    let long_path = "a-folder-with-a-name-that-is-long-enough-to-fill-a-line/fine.jsonl";
    dir.write(long_path, LINEARIZABLE);
    let cases = [
        ("check fine.jsonl stale.jsonl".to_owned(), 1),
        (format!("check {long_path} stale.jsonl --explain"), 1),
        ("check stale.jsonl broken.jsonl gone.jsonl logs fine.jsonl".to_owned(), 2),
        ("check fine.jsonl fine.jsonl --expect linearizable".to_owned(), 0),
        ("check fine.jsonl stale.jsonl --expect linearizable".to_owned(), 1),
    ];
    assert_golden(
        "check-many",
        &cases.map(|(args, code)| dir.anachron(&args).arg("--width").arg("100").run().assert_code(code)),
    );
}

#[test]
fn undecided_is_never_a_pass() {
    let dir = fixture();
    for (arguments, code) in [
        ("hard.jsonl", 3),
        ("hard.jsonl --expect linearizable", 3),
        ("hard.jsonl --expect not-linearizable", 3),
        ("hard.jsonl --expect undecided", 0),
        ("hard.jsonl fine.jsonl", 3),
        ("hard.jsonl stale.jsonl", 1),
        ("hard.jsonl stale.jsonl --expect linearizable", 1),
        ("hard.jsonl fine.jsonl --expect linearizable", 3),
    ] {
        dir.anachron(&format!("check {arguments} --budget 50ms")).run().assert_code(code);
    }
    let output = dir.anachron("check hard.jsonl --budget 50ms").run().assert_code(3);
    output
        .assert_stdout_has("? UNDECIDED")
        .assert_stdout_has("stopped by the time limit after")
        .assert_stdout_has("Try a larger `--budget`");
    let out_of_memory = dir.anachron("check hard.jsonl --memory 1MB").run().assert_code(3);
    out_of_memory
        .assert_stdout_has("stopped by the memory limit after")
        .assert_stdout_has("Try a larger `--memory`");
    let two_files = dir.anachron("check hard.jsonl fine.jsonl --budget 50ms").run().assert_code(3);
    two_files.assert_stdout_has("stopped by the time limit; linearized ").assert_stdout_has("1 undecided");
}

/// Only one violating object is explained, but the others are listed.
#[test]
fn all_violating_objects_are_listed() {
    let object = |key: u32| {
        let read = if key.is_multiple_of(3) { 2 } else { 1 };
        format!(
            "{{\"client\":{key},\"key\":\"k{key}\",\"f\":\"write\",\"arg\":1,\"call\":0,\"return\":1}}\n\
             {{\"client\":{key},\"key\":\"k{key}\",\"f\":\"read\",\"ret\":{read},\"call\":2,\"return\":3}}\n"
        )
    };
    let dir = TestDir::new();
    dir.write("keys.jsonl", (0..30).map(object).collect::<String>());
    // Large enough to be checked in parallel.
    dir.write("many.jsonl", (0..3_000).map(object).collect::<String>());
    assert_golden("check-objects", &[dir.anachron("check keys.jsonl --verify").run().assert_code(1)]);
    dir.write("two.jsonl", (0..4).map(object).collect::<String>());
    dir.anachron("check two.jsonl")
        .run()
        .assert_code(1)
        .assert_stdout_has("1 other object is also not linearizable: k3.");
    let output_without_timing = |threads: &str| {
        let output = dir.anachron(&format!("check many.jsonl --threads {threads}")).run().assert_code(1);
        output
            .stdout
            .lines()
            .filter(|line| !line.contains("checking took"))
            .map(str::to_owned)
            .collect::<Vec<_>>()
    };
    assert_eq!(output_without_timing("1"), output_without_timing("2"));
    assert_eq!(output_without_timing("1"), output_without_timing("7"));
}

#[test]
fn initial_value_is_respected() {
    let dir = TestDir::new();
    dir.write("read.jsonl", "{\"client\":0,\"f\":\"read\",\"ret\":5,\"call\":0,\"return\":1}\n");
    dir.anachron("check read.jsonl").run().assert_code(1);
    dir.anachron("check read.jsonl --initial 5").run().assert_code(0);
    dir.anachron("check read.jsonl --initial").arg("\"5\"").run().assert_code(1);
    // In Porcupine's key-value format the default initial value is "", even if the history has no appends.
    let text = "{:process 0, :type :invoke, :f :get, :key \"x\", :value nil}\n\
                {:process 0, :type :ok, :f :get, :key \"x\", :value \"\"}\n";
    dir.write("kv.txt", text);
    dir.anachron("check kv.txt").run().assert_code(0).assert_stdout_has("model key-value (inferred)");
    dir.anachron("check kv.txt --model register").run().assert_code(0);
    dir.anachron("check kv.txt --initial null").run().assert_code(1);
}

#[test]
fn standard_input() {
    anachron("check -").stdin(STALE).run().assert_code(1).assert_stdout_has("NOT LINEARIZABLE: stale read");
    anachron("check - --output jsonl")
        .stdin(LINEARIZABLE)
        .run()
        .assert_code(0)
        .assert_stdout_has("\"file\":\"-\"");
    anachron("check -")
        .run()
        .assert_code(2)
        .assert_stderr_has("expected at least one operation, found an empty file\n --> -:1:1\n");
}

#[test]
fn input_format_can_be_specified() {
    let dir = fixture();
    dir.anachron("check fine.jsonl --input-format jsonl").run().assert_code(0);
    let outputs = ["edn", "jepsen-log"].map(|format| {
        dir.anachron(&format!("check fine.jsonl --input-format {format}")).run().assert_code(2)
    });
    assert_golden("check-other-format", &outputs);
}

#[test]
fn rejects_operations_unsupported_by_model() {
    let dir = fixture();
    let outputs = ["register", "mutex"]
        .map(|model| dir.anachron(&format!("check hard.jsonl --model {model}")).run().assert_code(2));
    assert_golden("check-wrong-model", &outputs);
}

#[test]
fn parse_errors_show_their_location() {
    let dir = TestDir::new();
    let files = [
        (
            "quotes.jsonl",
            "{\"client\":\"a\\\"b\\\\c\",\"key\":\"x\",\"f\":\"wriet\",\"arg\":1,\"call\":0,\"return\":1}\n",
        ),
        ("backwards.jsonl", "{\"client\":0,\"f\":\"read\",\"ret\":1,\"call\":9,\"return\":1}\n"),
        (
            "overlap.jsonl",
            "{\"client\":0,\"f\":\"read\",\"ret\":1,\"call\":0,\"return\":5}\n{\"client\":0,\"f\":\"read\",\"ret\":1,\"call\":3,\"return\":9}\n",
        ),
        ("deep.jsonl", &format!("{{\"client\":0,\"f\":\"write\",\"arg\":{}", "[".repeat(100_000))),
        (
            "orphan.edn",
            "[{:process 0, :type :ok, :f :read, :value 1}\n{:process 1, :type :invoke, :f :read}]",
        ),
        (
            "twice.edn",
            "{:process 0, :type :invoke, :f :read, :value nil}\n{:process 0, :type :invoke, :f :read, :value nil}\n",
        ),
        ("open.edn", "[{:process 0, :type :invoke"),
        ("orphan.log", "INFO  jepsen.util - 0\t:ok\t:read\t1\nINFO  jepsen.util - 1\t:invoke\t:read\tnil\n"),
        ("odd.log", "INFO  jepsen.util - 0\t:invoke\t:frob\tnil\n"),
        ("prose.txt", "Dear judge,\nI saw nothing.\n"),
        ("empty.txt", ""),
        ("utf16.jsonl", "\u{feff}\0\0"),
    ];
    let outputs = files.map(|(name, content)| {
        dir.write(name, content);
        dir.anachron(&format!("check {name}")).run().assert_code(2)
    });
    assert_golden("malformed", &outputs);
    dir.write("latin1.jsonl", b"{\"client\":\"caf\xe9\"}");
    dir.anachron("check latin1.jsonl")
        .run()
        .assert_code(2)
        .assert_stderr_has("expected UTF-8 text, found byte 0xe9\n --> latin1.jsonl:1:15\n");
}

/// Returns the sorted paths of the histories in a corpus directory.
fn corpus_files(dir: &Path) -> Vec<String> {
    let mut files: Vec<String> = fs::read_dir(dir)
        .unwrap_or_else(|error| panic!("{}: {error}", dir.display()))
        .map(|entry| entry.expect("the directory entry is readable").path().display().to_string())
        .filter(|file| !file.ends_with("verdicts.csv"))
        .collect();
    files.sort();
    assert!(!files.is_empty(), "{} is empty", dir.display());
    files
}

/// Checks the files in one command. Returns each file name and whether its history is linearizable.
fn check_files(files: &[String], model: &str) -> Vec<(String, bool)> {
    let command = anachron(&format!("check --verify --output jsonl --model {model}"));
    let output = files.iter().fold(command, |command, file| command.arg(file)).run();
    let objects = output.json_objects();
    let verdicts: Vec<(String, bool)> = objects
        .iter()
        .filter(|object| object["kind"] == "verdict")
        .map(|object| {
            assert_eq!(object["model"], model);
            assert!(object["operations"].as_u64().is_some_and(|operations| operations > 0), "{object}");
            assert!(object["check_ms"].is_f64(), "{object}");
            let is_linearizable = match object["verdict"].as_str() {
                // In one corpus file, every operation fails.
                Some("linearizable" | "nothing-observed") => true,
                Some("not-linearizable") => false,
                other => panic!("{other:?}: {object}"),
            };
            (object["file"].as_str().expect("a name").to_owned(), is_linearizable)
        })
        .collect();
    let names: Vec<&String> = verdicts.iter().map(|(file, _)| file).collect();
    assert_eq!(names, files.iter().collect::<Vec<_>>());
    let any_vacuous = objects.iter().any(|object| object["verdict"] == "nothing-observed");
    let code = if verdicts.iter().any(|(_, is_linearizable)| !is_linearizable) {
        1
    } else {
        5 * i32::from(any_vacuous)
    };
    assert_eq!(output.code, code, "{}", output.stderr);
    verdicts
}

#[test]
fn corpus_jepsen_etcd() {
    let Some(corpus) = corpus() else { return };
    let dir = corpus.join("jepsen-etcd");
    let expected_csv = fs::read_to_string(dir.join("verdicts.csv")).expect("verdicts.csv");
    let verdicts = check_files(&corpus_files(&dir), "cas-register");
    for (file, is_linearizable) in verdicts {
        let name = Path::new(&file).file_name().expect("a name").to_string_lossy().into_owned();
        let stem = name.trim_end_matches(".log");
        let line = expected_csv
            .lines()
            .find(|line| line.contains(stem))
            .unwrap_or_else(|| panic!("{name} is missing from verdicts.csv"));
        let expected = !line.contains("not-linearizable") && !line.contains("false");
        assert_eq!(is_linearizable, expected, "{line}");
    }
}

#[test]
fn corpus_porcupine_kv() {
    let Some(corpus) = corpus() else { return };
    for (file, is_linearizable) in check_files(&corpus_files(&corpus.join("porcupine-kv")), "key-value") {
        assert_eq!(is_linearizable, file.ends_with("-ok.txt"), "{file}");
    }
}

#[test]
fn corpus_knossos() {
    let Some(corpus) = corpus() else { return };
    let knossos = corpus.join("knossos");
    for (model, subdirectory, expected) in
        [("cas-register", "good", true), ("cas-register", "bad", false), ("mutex", "bad", false)]
    {
        for (file, is_linearizable) in
            check_files(&corpus_files(&knossos.join(model).join(subdirectory)), model)
        {
            assert_eq!(is_linearizable, expected, "{file}");
        }
    }
}

#[test]
fn corpus_models_are_inferred() {
    let Some(corpus) = corpus() else { return };
    for (file, model, code) in [
        ("jepsen-etcd/etcd_000.log", "cas-register", 1),
        ("porcupine-kv/c01-ok.txt", "key-value", 0),
        ("knossos/mutex/bad/etcd.edn", "mutex", 1),
    ] {
        let file = corpus.join(file).display().to_string();
        anachron("check")
            .arg(&file)
            .run()
            .assert_code(code)
            .assert_stdout_has(&format!("model {model} (inferred)"));
    }
}

#[test]
fn corpus_output_matches_golden() {
    let Some(corpus) = corpus() else { return };
    let cases = [
        "check jepsen-etcd/etcd_000.log --width 100",
        "check jepsen-etcd/etcd_060.log",
        "check knossos/mutex/bad/etcd.edn",
        "check porcupine-kv/c01-bad.txt",
        "check porcupine-kv/c01-ok.txt",
    ];
    assert_golden("corpus", &cases.map(|args| anachron(args).current_dir(&corpus).run()));
}

#[test]
fn rejects_standard_input_given_twice() {
    anachron("check - -")
        .stdin(STALE)
        .run()
        .assert_code(2)
        .assert_stderr_has("standard input can be read only once");
}

/// Recursively lists the files in a directory that have a history file extension.
fn find_histories(directory: &Path) -> Vec<PathBuf> {
    let paths = fs::read_dir(directory)
        .expect("the directory is readable")
        .map(|entry| entry.expect("the directory entry is readable").path());
    let is_history = |path: &Path| {
        path.extension().is_some_and(|extension| {
            ["jsonl", "edn", "log", "txt", "gz"].iter().any(|known| extension == *known)
        })
    };
    let expand = |path: PathBuf| {
        if path.is_dir() { find_histories(&path) } else { Vec::from_iter(is_history(&path).then_some(path)) }
    };
    paths.flat_map(expand).collect()
}

/// Asserts that the library's defaults give the binary's result for each file. Returns the numbers of passes and violations.
fn compare_with_library(directories: &[PathBuf]) -> (usize, usize) {
    let (mut passes, mut violations) = (0, 0);
    for path in directories.iter().flat_map(|directory| find_histories(directory)) {
        let file = path.display().to_string();
        let output = anachron("check --output jsonl").arg(&file).run();
        let Ok(report) = Checker::new().check_file(&path) else {
            assert_eq!(output.code, 2, "only the library rejects {file}");
            continue;
        };
        let (code, verdict) = match report.verdict() {
            Verdict::Pass => (0, "linearizable"),
            Verdict::Violation => (1, "not-linearizable"),
            Verdict::Empty => (5, "nothing-observed"),
            other => panic!("{file}: {other:?}"),
        };
        passes += usize::from(code == 0);
        violations += usize::from(code == 1);
        let records = output.json_objects();
        let field = |kind: &str, name: &str| {
            records
                .iter()
                .find(|record| record["kind"] == kind)
                .map_or(json!(null), |record| record[name].clone())
        };
        let counterexample = report.counterexample().map(|ids| ids.iter().map(|id| id.0).collect::<Vec<_>>());
        let model = if code == 5 { "" } else { report.model().name() };
        assert_eq!(
            json!([
                output.code,
                field("verdict", "verdict"),
                field("verdict", "model"),
                field("explanation", "anomaly"),
                field("explanation", "core")
            ]),
            json!([code, verdict, model, report.anomaly().map(AnomalyKind::name), counterexample]),
            "{file}"
        );
    }
    (passes, violations)
}

#[test]
fn library_matches_binary_on_corpus() {
    let Some(corpus) = corpus() else { return };
    let (passes, violations) = compare_with_library(&[corpus.join("../transactions"), corpus.clone()]);
    assert!(passes >= 20 && violations >= 40, "{passes} passes, {violations} violations");
    Checker::new().check_file(corpus.join("porcupine-kv/c01-ok.txt")).expect("a history").assert();
}

#[test]
fn library_matches_binary_on_repository_histories() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    let directories = [
        "crates/cli/tests/data/histories",
        "crates/formats/tests/it/golden",
        "crates/report/tests/it/certificates",
        "docs",
        "fuzz/corpus",
    ];
    let (passes, violations) = compare_with_library(&directories.map(|directory| root.join(directory)));
    assert!(passes >= 20 && violations >= 20, "{passes} passes, {violations} violations");
}

/// Returns a history in which each of `keys` registers has one stale read.
fn stale_keys(keys: usize) -> String {
    let mut out = String::new();
    for key in 0..keys {
        // Later keys fail earlier, except for the last few.
        let start = 10 * ((2 * keys - key - 5) % keys);
        for (step, (f, field, value)) in
            [("write", "arg", 1), ("write", "arg", 2), ("read", "ret", 1)].into_iter().enumerate()
        {
            let call = start + 3 * step;
            let line = json!({ "client": key % 3, "key": key, "f": f, field: value, "call": call, "return": call + 1 });
            writeln!(out, "{line}").expect("writing to a String cannot fail");
        }
    }
    out
}

#[test]
fn one_long_failing_key_leaves_no_other_undecided() {
    let writes = (0..5_000).map(|value| ("a", "write", "arg", value));
    let operations = writes.chain([("a", "read", "ret", 0), ("b", "write", "arg", 0)]);
    let mut lines = String::new();
    for (step, (key, f, field, value)) in operations.enumerate() {
        let call = 2 * step;
        let line = json!({ "client": 0, "key": key, "f": f, field: value, "call": call, "return": call + 1 });
        writeln!(lines, "{line}").expect("writing to a String cannot fail");
    }

    let dir = TestDir::new();
    dir.write("h.jsonl", lines);
    let text = dir.anachron("check h.jsonl").run().assert_code(1).stdout;
    assert!(!text.contains("undecided"), "{text}");
}

#[test]
fn only_the_text_limits_the_count_of_anomalies() {
    let dir = TestDir::new();
    dir.write("h.jsonl", stale_keys(1_800));
    let [brief, exhaustive, json] = ["", " --exhaustive", " --output jsonl"]
        .map(|flags| dir.anachron(&format!("check h.jsonl{flags}")).run().assert_code(1).stdout);

    let (counterexample, count) = brief.split_once("  At least ").expect("the count is cut short");
    assert!(
        count.contains("of 1,800 reads were stale") && count.contains("objects are undecided"),
        "{brief}"
    );
    assert!(count.contains("--exhaustive") && !exhaustive.contains("--exhaustive"), "{brief}");
    assert!(exhaustive.contains("  1,799 other objects are also not linearizable"), "{exhaustive}");
    for threads in [1, 7] {
        let other = dir.anachron(&format!("check h.jsonl --threads {threads}")).run().assert_code(1).stdout;
        assert_eq!(other.split("checking took").next(), brief.split("checking took").next());
    }
    assert!(exhaustive.starts_with(&format!("{counterexample}  1,800 of 1,800 reads")), "{exhaustive}");
    assert!(json.contains(r#""wrong":1800"#), "{json}");
}

#[test]
fn exhaustive_decides_every_key_and_counts_every_anomaly() {
    let mut lines = String::new();
    let mut add = |client: i64, key: &str, f: &str, field: &str, value: i64, call: i64| {
        let line =
            json!({ "client": client, "key": key, "f": f, field: value, "call": call, "return": call + 2 });
        writeln!(lines, "{line}").expect("writing to a String cannot fail");
    };
    // Every read of `a` misses one of seven concurrent increments, which makes the count expensive.
    for round in 0..40 {
        (1..=7).for_each(|client| add(client, "a", "increment", "arg", client, 10 * round));
        add(0, "a", "read", "ret", 28 * (round + 1) - 1, 10 * round + 4);
    }
    // `b` is correct, but too long for the first pass.
    for round in 0..5_000 {
        add(8, "b", "increment", "arg", 1, 10 * round);
        add(8, "b", "read", "ret", round + 1, 10 * round + 4);
    }

    let dir = TestDir::new();
    dir.write("h.jsonl", lines);
    let [brief, exhaustive] = ["", " --exhaustive"]
        .map(|flags| dir.anachron(&format!("check h.jsonl{flags}")).run().assert_code(1).stdout);
    assert!(!brief.contains("40 of 5,040") && brief.contains("undecided"), "{brief}");
    assert!(exhaustive.contains("  40 of 5,040 reads") && !exhaustive.contains("undecided"), "{exhaustive}");
}

#[test]
fn levels_that_follow_the_verdict_are_the_same() {
    let dir = TestDir::new();
    dir.write("h.jsonl", stale_keys(80));
    let [staged, exhaustive] = ["", " --exhaustive"]
        .map(|flags| dir.anachron(&format!("check h.jsonl --levels{flags}")).run().assert_code(1).stdout);

    let [staged, exhaustive] =
        [&staged, &exhaustive].map(|text| text.split_once("\n\nConsistency levels:").expect("a table").1);
    assert!(staged.contains("k = 2"), "{staged}");
    assert_eq!(staged, exhaustive);
}

#[test]
fn an_initial_zero_matches_the_zeros_that_are_read_as_no_value() {
    let history = r#"{"client":0,"op":"get","key":"x","value":0,"start":0,"end":5}
{"client":0,"op":"put","key":"x","value":1,"start":10,"end":15}
{"client":0,"op":"delete","key":"x","start":20,"end":25}
{"client":0,"op":"get","key":"x","value":0,"start":30,"end":35}
"#;
    let dir = TestDir::new();
    dir.write("h", history);
    for (initial, code) in [("0", 0), (r#"{"x":0}"#, 0), (r#"{"*":0}"#, 0), ("7", 1), (r#"{"x":7}"#, 1)] {
        dir.anachron("check h --initial").arg(initial).run().assert_code(code);
    }
}
