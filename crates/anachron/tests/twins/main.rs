//! One protocol in Rust and in Python, under every type of fault.
#![cfg(all(feature = "programs", target_os = "linux", target_arch = "x86_64"))]

mod pair;

use std::collections::BTreeSet;
use std::sync::atomic::AtomicBool;

use anachron::check::{Limits, VerdictKind};
use anachron::programs::Program;
use anachron::scenarios::Source;
use anachron::strategy::{Configured, Scenario, StrategyEntry};
use anachron_experiment::{Coverage, Experiment, RunResult};
use anachron_report::Style;
use pair::{Bug, Pair};
use serde_json::{Value as Json, json};
use test_support::runs_all_cases;

const STRATEGIES: [StrategyEntry; 4] = [
    StrategyEntry::new("none", |_| Ok(Box::new(Configured::<Pair>(Bug::None)))),
    StrategyEntry::new("network", |_| Ok(Box::new(Configured::<Pair>(Bug::Network)))),
    StrategyEntry::new("clock", |_| Ok(Box::new(Configured::<Pair>(Bug::Clock)))),
    StrategyEntry::new("disk", |_| Ok(Box::new(Configured::<Pair>(Bug::Disk)))),
];

/// The parameters of each fault. A word after its type only distinguishes the case.
const FAULTS: &str = r#"{
    "bridge": [["n1"], ["n2"]],
    "busy": {"nodes": "n2", "each": "5ms"},
    "client-crash": "A",
    "clock-drift": {"nodes": "n1", "drift_ppm": 100000},
    "clock-freeze": "n1",
    "clock-step": {"nodes": "n1", "by": "-250ms"},
    "crash": "n2",
    "crash keeping": {"nodes": "n2", "unsynced": "keep"},
    "crash wiping": {"nodes": "n2", "wipe": true},
    "crash-all": {},
    "crash-syncing": "n2",
    "crash-writing": "n2",
    "cut": {"from": "n1", "to": "n2"},
    "deaf": "n2",
    "delayed-duplicates": {"from": "n1", "to": "n2", "duplicate": 1},
    "disk-full": "n2",
    "duplicating": {"from": "n1", "to": "n2", "duplicate": 1},
    "failing-write": "n2",
    "flapping": {"from": "n1", "to": "n2", "period": "200ms", "down": "9/10"},
    "isolate": "n2",
    "kill": "n2",
    "lossy": {"from": "n1", "to": "n2", "drop": 1},
    "lying-sync": "n2",
    "narrow-link": {"from": "n1", "to": "n2", "bytes_per_second": 10},
    "partition": [["n1"], ["rest"]],
    "pause": "n2",
    "reordering": {"from": "n1", "to": "n2", "reorder": 1},
    "rot": "n2",
    "rot unnoticed": {"nodes": "n2", "unnoticed": true},
    "session-expiry": "A",
    "slow-disk": {"nodes": "n2", "extra": "30ms"},
    "slow-link": {"from": "n1", "to": "n2", "extra": "200ms"},
    "slow-messages": {"from": "n1", "to": "n2", "messages": "Update", "extra": "200ms"}
}"#;

fn scenario(bug: Bug, faults: &[Json], has_disk: bool) -> Json {
    let nodes = if faults.iter().any(|fault| fault.get("bridge").is_some()) { 3 } else { 2 };
    json!({
        "strategy": format!("{bug:?}").to_lowercase(), "cluster": {"nodes": nodes}, "duration": "1s",
        "simulation": {"program_disk": has_disk}, "recovery": {"heal": false}, "faults": faults,
        "clients": [
            {"name": "A", "node": "n1", "operations": [{"at": "100ms", "f": "write", "arg": 1}, {"at": "300ms", "f": "write", "arg": 2}]},
            {"name": "B", "node": "n2", "operations": [{"at": "400ms", "f": "read"}]},
            {"name": "C", "node": "n2", "operations": [{"at": "900ms", "f": "read"}]},
        ],
    })
}

/// Returns a schedule in which the fault covers the second write and the first read.
fn schedule(case: &str, parameters: &Json) -> Vec<Json> {
    let name = case.split(' ').next().unwrap();
    let mut faults = vec![json!({"at": "250ms", name: parameters})];
    if !anachron_environment::FaultType::find(name).unwrap().is_instantaneous {
        faults[0]["lasting"] = "350ms".into();
    }
    // Only a restart shows these.
    if ["lying-sync", "rot"].contains(&name) {
        faults.push(json!({"at": "500ms", "lasting": "50ms", "crash": "n2"}));
    }
    faults
}

fn run(experiment: &Experiment) -> (RunResult, Coverage) {
    let (result, coverage) = experiment.run_accounted(1, Limits::default(), &AtomicBool::new(false));
    assert_eq!(result.invariant_violations().next().map(|violation| &violation.text), None);
    (result, coverage)
}

fn run_rust(file: &Json) -> RunResult {
    let scenario = Scenario::parse(&file.to_string()).unwrap();
    run(&Experiment::with_strategies(&STRATEGIES, &scenario, &scenario.variants[0]).unwrap()).0
}

fn run_python(bug: Bug, mut file: Json) -> (RunResult, Coverage) {
    file["strategy"] = "program".into();
    let mut source = Source::parse(file.to_string()).unwrap();
    let arguments = ["-S", "-c", include_str!("pair.py"), &format!("{bug:?}")];
    Program::new(&*PYTHON).unwrap().args(arguments).configure(&mut source, Style::default()).unwrap();
    run(&source.experiment(&source.scenario.variants[0]).unwrap())
}

/// The interpreter itself, because a wrapper script takes longer to start than a run takes.
static PYTHON: std::sync::LazyLock<String> = std::sync::LazyLock::new(|| {
    let output =
        std::process::Command::new("python3").args(["-c", "import sys; print(sys.executable)"]).output();
    String::from_utf8(output.unwrap().stdout).unwrap().trim().to_owned()
});

/// Returns the bug that a fault is likeliest to expose.
fn matching_bug(case: &str) -> Bug {
    match case {
        "busy" | "client-crash" | "crash wiping" | "lying-sync" | "pause" | "rot unnoticed"
        | "session-expiry" => Bug::None,
        "disk-full" | "failing-write" | "kill" | "rot" | "slow-disk" => Bug::Disk,
        _ if case.starts_with("crash") => Bug::Disk,
        _ if case.starts_with("clock") => Bug::Clock,
        _ => Bug::Network,
    }
}

/// Compares the languages, and returns the cases that are not linearizable.
///
/// Python is slow to start, so only the release tier runs it with every pair of a bug and a fault. Otherwise it runs each fault
/// with its [`matching_bug`].
fn failing_cases(bug: Bug) -> String {
    let cases: serde_json::Map<String, Json> = serde_json::from_str(FAULTS).unwrap();
    let tested: BTreeSet<_> = cases.keys().filter_map(|case| case.split(' ').next()).collect();
    assert_eq!(tested, anachron_environment::FAULTS.iter().map(|fault| fault.name).collect());
    let mut failing = Vec::new();
    for (case, parameters) in &cases {
        let faults = schedule(case, parameters);
        let expected = run_rust(&scenario(bug, &faults, false)).verdict_kind();
        let fails = expected == VerdictKind::NotLinearizable;
        if fails {
            failing.push(case.as_str());
        }
        if !runs_all_cases() && matching_bug(case) != bug {
            continue;
        }

        assert_eq!(run_python(bug, scenario(bug, &faults, true)).0.verdict_kind(), expected, "{case}");
        // A network fault does not involve the disk, so one of them represents the others.
        if fails && (runs_all_cases() || bug != Bug::Network || case == "cut") {
            let (result, coverage) = run_python(bug, scenario(bug, &faults, false));
            let is_disclosed =
                coverage.warnings().iter().any(|warning| warning.hint.contains("program_disk"));
            assert!(result.verdict_kind() == expected || is_disclosed, "{case}");
        }
    }
    failing.join(", ")
}

#[test]
fn timestamps_fail_if_the_clock_goes_back() {
    assert_eq!(failing_cases(Bug::Clock), "clock-step, crash wiping, lying-sync, rot unnoticed");
}

#[test]
fn a_program_has_a_simulated_disk_by_default() {
    for (bug, fault, expected) in [
        (Bug::Disk, "crash", VerdictKind::NotLinearizable),
        (Bug::Disk, "kill", VerdictKind::Linearizable),
        (Bug::None, "crash", VerdictKind::Linearizable),
    ] {
        let mut file = scenario(bug, &schedule(fault, &json!("n2")), true);
        file.as_object_mut().unwrap().remove("simulation");
        assert_eq!(run_python(bug, file).0.verdict_kind(), expected, "{bug:?} under {fault}");
    }
}

#[test]
fn a_program_pays_for_its_syncs_or_gets_a_warning() {
    for has_disk in [true, false] {
        let mut file = scenario(Bug::None, &[], has_disk);
        file["cluster"]["disk"] = json!({"sync": "20ms"});
        let (result, coverage) = run_python(Bug::None, file);
        let write = &result.run.history.records[0];
        let syncs = (write.end.unwrap().0 - write.call.0) / 20_000_000;
        assert_eq!(syncs, if has_disk { 2 } else { 0 });
        assert_eq!(coverage.warnings().iter().any(|warning| warning.name == "disk-latency"), !has_disk);
    }
}

#[test]
fn convergence_is_unknown_without_reports() {
    let mut file = scenario(Bug::None, &[], false);
    file["recovery"] = json!({});
    file["expect"] = json!({"verdict": "linearizable", "converges": true});
    let (result, coverage) = run_python(Bug::None, file);
    assert_eq!(result.run.rest.unwrap().convergence(), None);
    assert!(coverage.warnings().iter().any(|warning| warning.name == "final-values"));
}

mod slow {
    use super::*;

    #[test]
    fn the_correct_protocol_fails_only_if_synced_data_is_destroyed() {
        assert_eq!(failing_cases(Bug::None), "crash wiping, lying-sync, rot unnoticed");
    }

    #[test]
    fn an_early_acknowledgement_fails_if_the_update_is_lost_or_late() {
        let expected = "bridge, crash, crash keeping, crash wiping, crash-syncing, crash-writing, cut, deaf, disk-full, failing-write, \
                    flapping, isolate, kill, lossy, lying-sync, narrow-link, partition, rot unnoticed, slow-link, slow-messages";
        assert_eq!(failing_cases(Bug::Network), expected);
    }

    #[test]
    fn unsynced_writes_survive_a_kill_but_not_a_power_loss() {
        assert_eq!(
            failing_cases(Bug::Disk),
            "crash, crash wiping, crash-all, crash-writing, lying-sync, rot, rot unnoticed"
        );
    }
}
