//! Sweeps through the library: resuming, merging, scenario identity and custom strategies.

use std::fs;
use std::ops::{ControlFlow, Range};
use std::path::Path;
use std::sync::atomic::AtomicBool;

use anachron::runs::Severity;
use anachron::scenarios::{Change, Source};
use anachron::sweeps::{
    Error, Limits, Merge, MergeProblem, Mismatch, Options, Parameter, Results, ResultsError, Storage, Sweep,
};
use anachron_strategies::{StrategyEntry, built_in_strategies};

fn scenario() -> Source {
    Source::load("lost-acked-write-on-failover").expect("a built-in scenario")
}

fn with_field(path: &str, value: &str) -> Source {
    scenario().with_changes(&[Change::new(path, value)], &[]).expect("a valid change")
}

fn options(seeds: Range<u64>, path: &Path) -> Options {
    let mut options = Options::default();
    options.seeds = Some(seeds);
    options.storage = Storage::Resume(path.to_owned());
    options
}

fn sweep(source: &Source, options: &Options) -> Result<Results, Error> {
    Sweep::new(source, options)?.run()
}

#[test]
fn a_stopped_sweep_resumes_with_its_stored_options() {
    let directory = tempfile::tempdir().expect("a directory");
    for extension in ["jsonl", "csv"] {
        let [uninterrupted, resumed] =
            ["whole", "resumed"].map(|name| directory.path().join(name).with_extension(extension));
        let mut options = options(0..6, &uninterrupted);
        options.parameters = vec![Parameter::new("cluster.network.latency", ["1ms", "2ms"])];
        options.metrics = vec!["stale-reads".to_owned()];
        options.every_run = true;
        assert_eq!(sweep(&scenario(), &options).expect("a sweep").runs(), 36);

        options.storage = Storage::Create(resumed.clone());
        let partial =
            Sweep::new(&scenario(), &options).expect("a plan").run_with(&AtomicBool::new(false), |runs| {
                if runs[0].seed() == 1 { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
            });
        assert!(!partial.expect("partial results").is_complete());
        assert_eq!(Results::open(&resumed).expect("a partial file").runs(), 12);
        assert!(matches!(sweep(&scenario(), &options), Err(Error::Occupied(_))));

        let mut options = Options::default();
        options.storage = Storage::Resume(resumed.clone());
        let resumed_sweep = Sweep::new(&scenario(), &options).expect("a plan");
        assert_eq!(resumed_sweep.remaining_seeds(), 2..6);
        assert!(resumed_sweep.run().expect("a sweep").is_complete());
        assert_eq!(fs::read(&resumed).expect("a file"), fs::read(&uninterrupted).expect("a file"));
    }
}

/// Only simulating a seed again can reveal that a stored fingerprint is wrong.
#[test]
fn a_finished_sweep_is_simulated_again_only_by_another_build() {
    let directory = tempfile::tempdir().expect("a directory");
    let path = directory.path().join("all.jsonl");
    let mut options = options(0..2, &path);
    options.commit = Some("0123456789ab");
    let results = sweep(&scenario(), &options).expect("a sweep");
    let examples = results.rows().flat_map(|row| row.tally().examples.into_iter().flatten());
    let mut text = fs::read_to_string(&path).expect("a file");
    for (_, fingerprint) in examples {
        text = text.replace(&fingerprint.to_string(), &"0".repeat(fingerprint.to_string().len()));
    }
    let (without_checksum, _) = text.rsplit_once(",\"checksum\"").expect("a checksum");
    let reopen = |commit, is_older_than_executable: bool| {
        fs::write(&path, format!("{without_checksum}}}\n")).expect("a file");
        if is_older_than_executable {
            let file = fs::File::options().write(true).open(&path).expect("a file");
            file.set_modified(std::time::UNIX_EPOCH).expect("a time");
        }
        let mut options = options.clone();
        options.commit = commit;
        sweep(&scenario(), &options).is_ok()
    };
    assert!(reopen(options.commit, false));
    assert!(!reopen(options.commit, true));
    assert!(!reopen(Some("ba9876543210"), false));
    assert!(!reopen(None, false));
}

#[test]
fn only_a_complete_sweep_can_pass() {
    let status = |variant: &str, expect: Option<&str>, is_interrupted: bool| {
        let mut options = Options::default();
        options.seeds = Some(0..2);
        options.variants = vec![variant.to_owned()];
        options.expect = expect.map(str::to_owned);
        let sweep = Sweep::new(&scenario(), &options).expect("a plan");
        sweep
            .run_with(&AtomicBool::new(is_interrupted), |_| ControlFlow::Continue(()))
            .expect("results")
            .status()
    };
    assert_eq!(status("raft", None, false), Severity::Pass);
    assert_eq!(status("raft", None, true), Severity::Undecided);
    assert_eq!(status("asynchronous", None, false), Severity::Violation);
    assert_eq!(status("asynchronous", Some("not-linearizable:stale-read"), false), Severity::Pass);
    assert_eq!(status("raft", Some("not-linearizable"), false), Severity::Violation);
}

#[test]
fn a_scenario_is_identified_by_what_affects_its_runs() {
    let directory = tempfile::tempdir().expect("a directory");
    let [first, second, all] = ["1.jsonl", "2.jsonl", "all.jsonl"].map(|name| directory.path().join(name));
    sweep(&scenario(), &options(0..2, &first)).expect("a sweep");
    for (path, value, is_same) in [
        ("title", "Another title", true),
        ("setup", "Another setup.", true),
        ("faults.0.label", "another label", true),
        ("variants.raft.title", "Another title", true),
        ("cluster.network.latency", "7ms", false),
        ("faults.0.at", "1ms", false),
        ("variants.raft.expect.verdict", "not-linearizable", false),
    ] {
        let changed = with_field(path, value);
        let resumed = sweep(&changed, &options(0..2, &first));
        let mut options = options(2..4, &second);
        options.storage = Storage::Replace(second.clone());
        sweep(&changed, &options).expect(path);
        match (resumed, Merge::new(&[&first, &second], &all, false)) {
            (Ok(_), Ok(_)) => assert!(is_same, "{path}"),
            (
                Err(Error::ResumeMismatch { mismatch: Mismatch::Scenario { .. }, .. }),
                Err(Error::Merge { problem: MergeProblem::Mismatch(Mismatch::Scenario { .. }), .. }),
            ) => assert!(!is_same, "{path}"),
            (resumed, merged) => panic!("{path}: {:?}, {:?}", resumed.err(), merged.err()),
        }
    }
}

#[test]
fn an_inconsistent_header_is_an_error() {
    let directory = tempfile::tempdir().expect("a directory");
    let path = directory.path().join("all.jsonl");
    sweep(&scenario(), &options(3..4, &path)).expect("a sweep");
    let text = fs::read_to_string(&path).expect("a file");
    let header: serde_json::Value = serde_json::from_str(text.lines().next().expect("a line")).expect("JSON");
    for (field, value) in [
        ("arms", "[]"),
        ("arms", r#"[{"variant":"a","point":{"x":1}},{"variant":"b"}]"#),
        ("end_seed", "2"),
        ("shard", r#"{"number":0,"of":0,"first_seed":0,"end_seed":9}"#),
    ] {
        let mut header = header.clone();
        header[field] = serde_json::from_str(value).expect("JSON");
        fs::write(&path, format!("{header}\n")).expect("a file");
        assert!(matches!(Results::open(&path), Err(ResultsError::Invalid { .. })), "{field}: {value}");
    }
}

#[test]
fn sweeps_and_comparisons_use_the_strategies_of_the_source() {
    let raft = built_in_strategies().iter().find(|entry| entry.name == "raft").expect("a strategy");
    let custom = StrategyEntry { name: "custom", modes: &[], ..*raft };
    let mut source = with_field("variants.raft.strategy.name", "custom");
    let mut options = Options::default();
    options.seeds = Some(0..3);
    options.variants = vec!["raft".to_owned()];
    assert!(matches!(sweep(&source, &options), Err(Error::Scenario(_))));

    source.strategies = vec![custom].leak();
    let summary = |results: Results| results.rows().next().expect("a row").summary().clone();
    let built_in = summary(sweep(&scenario(), &options).expect("a sweep"));
    assert_eq!(summary(sweep(&source, &options).expect("a sweep")), built_in);

    let (comparison, sweep) = Sweep::comparing(&source, &[], 0..3, Limits::default()).expect("a plan");
    let results = sweep.run().expect("a sweep");
    assert_eq!((results.variants(), results.runs()), (vec!["custom"], 3));
    assert!(comparison.to_svg(&results).contains("custom"));
}
