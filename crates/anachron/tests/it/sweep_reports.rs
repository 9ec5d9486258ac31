//! The reports of sweeps and catalogues: their cells, and the requests with which the browser opens them.

#![cfg(feature = "simulation")]

use std::ops::ControlFlow;
use std::sync::atomic::AtomicBool;

use anachron::check::Style;
use anachron::scenarios::{Flags, Source};
use anachron::strategy::built_in_strategies;
use anachron::studies::{Evaluator, OwnRuns};
use anachron::sweeps::grid::{Grid, Run, Status};
use anachron::sweeps::{Merge, Options, Parameter, Shard, Storage, Sweep, is_sweep_of, report_grid};
use serde_json::{Value as Json, json};

/// A read that races with the replication of a write, so that only some seeds fail.
const RACE: &str = r#"{
    "id": "race", "model": "register", "initial": 0, "duration": "20ms", "afterwards": {"heal": false},
    "cluster": {"nodes": 2, "network": {"latency": {"exponential": {"mean": "2ms"}}, "clients": {"latency": "1ms"}}},
    "clients": [{"name": "A", "operations": [{"at": "1ms", "f": "write", "arg": 1, "node": "n1"}, {"at": "6ms", "f": "read", "node": "n2"}]}],
    "strategy": {"name": "single-leader", "options": {"reads": "any"}}, "expect": {"verdict": "linearizable"}
}"#;

fn seeds(count: u64) -> Options {
    let mut options = Options::default();
    options.seeds = Some(0..count);
    options
}

fn from_flags(strategies: &str, nodes: Option<u16>) -> Source {
    let mut flags = Flags::default();
    flags.strategies = strategies.split(',').map(Into::into).collect();
    flags.nodes = nodes;
    flags.to_source(built_in_strategies()).unwrap()
}

/// Returns the report of a sweep, and the seeds of its violations.
fn sweep(source: &Source, options: &Options) -> (Grid, Vec<u64>) {
    let mut sweep = Sweep::new(source, options).unwrap();
    sweep.map_seeds().unwrap();
    let mut violations = Vec::new();
    let results = sweep.run_with(&AtomicBool::new(false), |runs| {
        violations.extend(runs.iter().filter(|run| run.is_violation()).map(|run| run.seed()));
        ControlFlow::Continue(())
    });
    (report_grid(&results.unwrap(), Some(source), "anachron", Style::default()).unwrap(), violations)
}

/// Sends the requests of `web/src/grid/simulate.ts`, checks the fingerprint, and returns the view.
fn open(grid: &Grid, run: &Run) -> Json {
    let subject = &grid.subjects[run.subject];
    let send = |action: &str, scenario: &str| -> Json {
        let request = json!({
            "do": action, "story": scenario, "variant": subject.variant, "seed": run.seed.to_string(),
            "named": subject.chaos,
        });
        serde_json::from_slice(&anachron_browser::handle_request(request.to_string().as_bytes()).unwrap())
            .unwrap()
    };
    let mut scenario = grid.scenarios[subject.scenario.unwrap()].clone();
    if subject.chaos.is_some() {
        scenario = serde_json::from_value(send("draw", &scenario)["scenario"].take()).unwrap();
    }
    let view = send("report", &scenario)["view"].take();
    assert_eq!(view["fingerprint"].as_str(), run.fingerprint.as_deref(), "{} {run:?}", subject.label);
    view
}

/// Checks that every cell of a variant opens a run with its result, and returns their statuses. That of a claim has no run.
fn open_all(grid: &Grid) -> Vec<Status> {
    let cells = grid.rows.iter().flat_map(|row| &row.cells).filter(|cell| cell.run.is_some()).map(|cell| {
        let view = open(grid, cell.run.as_ref().unwrap());
        let has_problem = matches!(cell.status, Status::Failed | Status::Expected);
        assert_eq!(view["verdict"] == "not-linearizable", has_problem, "{cell:?}: {}", view["headline"]);
        cell.status
    });
    cells.collect()
}

#[test]
fn chaos_cells_open_the_runs_of_the_sweep() {
    let count = if test_support::runs_all_cases() { 20 } else { 2 };
    let mut options = seeds(count);
    options.chaos = true;
    let mut statuses =
        open_all(&sweep(&from_flags("single-leader,lamport,version-vectors,raft", None), &options).0);
    options.parameters = vec![Parameter::new("cluster.network.latency", [json!("2ms")])];
    options.injected_bugs = vec!["abd-writer-skips-query".to_owned()];
    statuses.extend(open_all(&sweep(&from_flags("abd", Some(3)), &options).0));
    assert_eq!(statuses.len() as u64, 5 * count);
    assert!(
        [Status::Passed, Status::Expected, Status::Failed].iter().all(|status| statuses.contains(status))
    );
}

#[test]
fn a_linearizable_run_opens_at_its_failure() {
    let text = RACE
        .replace(r#""heal": false"#, r#""heal": true"#)
        .replace(r#""reads": "any""#, r#""reads": "leader""#)
        .replace(r#""verdict": "linearizable""#, r#""verdict": "linearizable", "retains": [7]"#);
    let (grid, violations) = sweep(&Source::parse(text).unwrap(), &seeds(1));
    assert!(violations.is_empty());
    assert_eq!(open_all(&grid), [Status::Failed]);
}

#[test]
fn a_summarizing_cell_opens_its_first_failure() {
    let (grid, violations) = sweep(&Source::parse(RACE).unwrap(), &seeds(1_005));
    let cells = &grid.rows[0].cells;
    assert_eq!((cells.len(), &*cells[50].label), (51, "seeds 1000 to 1004"));
    for (cell, first) in cells.iter().zip((0..).step_by(20)) {
        let failed: Vec<u64> =
            violations.iter().copied().filter(|seed| (first..first + 20).contains(seed)).collect();
        assert_eq!(cell.run.as_ref().unwrap().seed, failed.first().copied().unwrap_or(first));
        assert_eq!(cell.text.starts_with(&format!("{} of ", failed.len())), !failed.is_empty(), "{cell:?}");
    }
    let statuses = open_all(&grid);
    assert!(statuses.contains(&Status::Passed) && statuses.contains(&Status::Failed));
    assert_eq!(grid.findings[0].text, format!("{} of 1,005 runs", violations.len()));
}

#[test]
fn merged_and_resumed_files_give_the_cells_of_one_sweep() {
    let source = Source::parse(RACE).unwrap();
    let mut options = seeds(40);
    options.parameters =
        vec![Parameter::new("cluster.network.latency.exponential.mean", [json!("2ms"), json!("9ms")])];
    let describe = |grid: &Grid| -> Vec<(Status, String)> {
        grid.rows
            .iter()
            .flat_map(|row| &row.cells)
            .map(|cell| (cell.status, format!("{} {}", cell.label, cell.text)))
            .collect()
    };
    let (whole, _) = sweep(&source, &options);
    assert_eq!(open_all(&whole).len(), 80);
    for (extension, every_run) in [("jsonl", false), ("jsonl", true), ("csv", true), ("csv", false)] {
        let directory = tempfile::tempdir().unwrap();
        let [first, second, all] =
            ["1", "2", "all"].map(|name| directory.path().join(name).with_extension(extension));
        options.every_run = every_run;
        for (number, path) in [(1, &first), (2, &second)] {
            options.shard = Shard::new(number, 2);
            options.storage = Storage::Create(path.clone());
            sweep(&source, &options);
        }
        let mut merge = Merge::new(&[second, first], &all, false).unwrap();
        merge.map_seeds().unwrap();
        let results = merge.write(None).unwrap();
        assert!(
            is_sweep_of(&results, &source)
                && !is_sweep_of(&results, &Source::parse(RACE.replace("6ms", "7ms")).unwrap())
        );
        options.shard = None;
        options.storage = Storage::Resume(all);
        for grid in [
            report_grid(&results, Some(&source), "anachron", Style::default()).unwrap(),
            sweep(&source, &options).0,
        ] {
            if extension == "csv" && !every_run {
                assert!(describe(&grid).iter().all(|(status, _)| *status == Status::Unrecorded));
            } else {
                assert_eq!(describe(&grid), describe(&whole));
            }
            assert_eq!(grid.findings[0].command, whole.findings[0].command);
        }
    }
}

#[test]
fn a_catalogue_cell_opens_the_seed_that_missed_its_expectation() {
    let evaluator = Evaluator::default();
    let mut selection = evaluator.select(&["lost-acked-write-on-failover/"]).unwrap();
    let text = RACE.replace(
        r#""verdict": "linearizable""#,
        r#""verdict": "linearizable", "seeds": {"from": 0, "to": 50}"#,
    );
    selection.push(Source::parse(text).unwrap());
    let results = evaluator.verify(&selection, Some(50)).unwrap();
    let grid = results.grid(&results.account(), &OwnRuns::simulate(&results));
    assert_eq!(open_all(&grid), [Status::Expected, Status::Passed, Status::Passed, Status::Failed]);
    assert_eq!(grid.findings.len(), 1);
}
