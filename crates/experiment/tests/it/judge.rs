//! Tests what passes and what fails. The expected results are those of `docs/output.md` and `docs/ci.md`.

use std::num::NonZeroUsize;
use std::sync::atomic::AtomicBool;

use anachron_checker::VerdictKind::{self, Linearizable, NotLinearizable, Undecided};
use anachron_checker::explain::AnomalyKind;
use anachron_experiment::Experiment;
use anachron_experiment::assess::{Expectation, Findings, Policy, Problem, Requirements, Severity, judge};
use anachron_experiment::catalogue::{Case, Mismatch, Plan, verify};
use anachron_experiment::check::Limits;
use anachron_scenario::Scenario;
use anachron_strategies::built_in_strategies;
use serde_json::{Value as Json, json};

const COMMANDS: [(&str, Policy); 4] = [
    ("run", Policy::RUN),
    ("sweep", Policy::SWEEP),
    ("sweep --chaos", Policy::CHAOS_SWEEP),
    ("campaign", Policy::CAMPAIGN),
];

/// Returns the cells of each row of the manual's table of situations.
fn documented_rows() -> Vec<Vec<String>> {
    let page = std::fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/output.md"));
    let page = page.expect("docs/output.md");
    let heading = "| Situation | `run` | `sweep` | `sweep --chaos` | `campaign` |";
    let rows = page.lines().skip_while(|line| *line != heading).skip(2).take_while(|line| !line.is_empty());
    rows.map(|row| row.trim_matches('|').split('|').map(|cell| cell.trim().to_owned()).collect()).collect()
}

fn findings(verdict: VerdictKind, problems: &[Problem]) -> Findings {
    Findings { verdict: Some(verdict), anomaly: None, problems: problems.to_vec() }
}

/// Returns the findings in a situation of the table, and the verdict that the user expects. If the command `draws` its scenarios,
/// their checks also report the step limit as a run failure.
fn situation(text: &str, draws: bool) -> (Findings, Option<VerdictKind>) {
    let is_about = |words| text.contains(words);
    if is_about("the mode does not promise") {
        (findings(NotLinearizable, &[]), None)
    } else if is_about("weaker guarantee is undecided") {
        (findings(NotLinearizable, &[Problem::Undecided]), Some(NotLinearizable))
    } else if is_about("gets no response") {
        (findings(Linearizable, &[Problem::Unanswered]), None)
    } else if is_about("is false") {
        (findings(Linearizable, &[Problem::FalseStatement]), None)
    } else if is_about("step limit") && draws {
        (findings(Linearizable, &[Problem::CutShort, Problem::Failure]), None)
    } else if is_about("step limit") {
        (findings(Linearizable, &[Problem::CutShort]), None)
    } else if is_about("No operation succeeds") {
        (findings(Linearizable, &[Problem::Empty, Problem::Failure]), None)
    } else if is_about("does not tolerate") {
        (Findings::of([Problem::OutsideFaultModel]), None)
    } else {
        panic!("add the findings of this situation: {text}")
    }
}

/// Returns the most runs of a hundred that may be empty.
fn most_empty_runs(policy: Policy, is_strict: bool) -> u64 {
    (0..=100)
        .take_while(|&empty| policy.tolerates_empty_runs(empty, 100, is_strict))
        .last()
        .expect("none may")
}

#[test]
fn each_command_counts_what_the_manual_says() {
    let rows = documented_rows();
    let (empty_runs, situations) = rows.split_last().expect("the table has rows");
    assert_eq!(situations.len(), 7);

    for (index, (command, policy)) in COMMANDS.into_iter().enumerate() {
        for row in situations {
            let (findings, expected) = situation(&row[0], index >= 2);
            let expectation = expected.map(|verdict| Expectation { verdict, anomaly: None });
            let allowed: &[Severity] = match &*row[index + 1] {
                "Fails" => &[Severity::Failure, Severity::Violation],
                "Undecided" => &[Severity::Undecided],
                "Empty" => &[Severity::Empty],
                "Passes" | "Warns" => &[Severity::Pass],
                "–" => continue,
                cell => panic!("unknown result `{cell}`"),
            };
            let result = judge(&findings, policy.expecting(expectation));
            assert!(allowed.contains(&result), "`{command}` gives {result:?}: {}", row[0]);
        }

        let expected = match &*empty_runs[index + 1] {
            "None" => (0, 0),
            "20%, or none with `--strict`" => (20, 0),
            "20%" => (20, 20),
            "All but one" => (99, 99),
            cell => panic!("unknown number of runs `{cell}`"),
        };
        assert_eq!((most_empty_runs(policy, false), most_empty_runs(policy, true)), expected, "`{command}`");
    }
}

/// Follows the table of exit codes, and their order 1, 6, 3, 5, 0.
#[test]
fn the_most_severe_finding_counts() {
    let table: [(VerdictKind, &[Problem], Severity); 9] = [
        (Linearizable, &[], Severity::Pass),
        (Linearizable, &[Problem::Empty], Severity::Empty),
        (Undecided, &[Problem::NoVerdict], Severity::Undecided),
        (Linearizable, &[Problem::Empty, Problem::CutShort], Severity::Undecided),
        (Linearizable, &[Problem::Failure], Severity::Failure),
        (Linearizable, &[Problem::Panic, Problem::Empty], Severity::Failure),
        (Undecided, &[Problem::NoVerdict, Problem::Failure], Severity::Failure),
        (NotLinearizable, &[Problem::NotLinearizable, Problem::Failure], Severity::Violation),
        (NotLinearizable, &[Problem::Inconsistent, Problem::Panic], Severity::Violation),
    ];
    for (command, policy) in COMMANDS.into_iter().chain([("test", Policy::EVERY_FINDING)]) {
        for (verdict, problems, expected) in table {
            assert_eq!(judge(&findings(verdict, problems), policy), expected, "`{command}`: {problems:?}");
        }
    }
}

#[test]
fn a_result_must_match_the_expected_one() {
    let stale = Some(AnomalyKind::StaleRead);
    let violation = |anomaly, further: &[Problem]| Findings {
        anomaly,
        ..findings(NotLinearizable, &[&[Problem::NotLinearizable], further].concat())
    };
    let table = [
        (violation(stale, &[]), Severity::Pass),
        (violation(stale, &[Problem::CutShort]), Severity::Pass),
        (violation(stale, &[Problem::Panic]), Severity::Failure),
        (violation(stale, &[Problem::FalseStatement]), Severity::Violation),
        (violation(Some(AnomalyKind::FlipFlop), &[]), Severity::Violation),
        (findings(Linearizable, &[]), Severity::Violation),
        (findings(Undecided, &[Problem::NoVerdict]), Severity::Undecided),
    ];
    for policy in [Policy::RUN, Policy::SWEEP] {
        let policy = policy.expecting(Some(Expectation { verdict: NotLinearizable, anomaly: stale }));
        for (findings, expected) in &table {
            assert_eq!(judge(findings, policy), *expected, "{findings:?}");
        }
    }
}

#[test]
fn a_weak_history_passes_everywhere_if_the_scenario_asks_only_for_its_guarantee() {
    let strategies = built_in_strategies();
    let mut modes = strategies.iter().flat_map(|entry| entry.modes);
    let requirements =
        Requirements::of_mode(modes.find(|mode| !mode.is_linearizable()).expect("a weak mode"));
    for (command, policy) in COMMANDS {
        let policy = requirements.apply_to(policy);
        assert_eq!(judge(&findings(NotLinearizable, &[]), policy), Severity::Pass, "`{command}`");
        let stuck = findings(NotLinearizable, &[Problem::Failure]);
        assert_eq!(judge(&stuck, policy), Severity::Failure, "`{command}`");
    }
}

/// Returns what `catalogue` makes of a linearizable run that falls silent when its leader crashes.
fn catalogue_result(known_failures: &Json, expect: &Json) -> Severity {
    let operations = json!([{"at": "10ms", "f": "write", "arg": 1}, {"at": "500ms", "f": "write", "arg": 2}]);
    let text = json!({
        "id": "silent", "engine": 4, "duration": "2s", "cluster": {"nodes": 3},
        "known_failures": known_failures,
        "clients": [{"name": "A", "node": "n1", "operations": operations}],
        "faults": [{"at": "100ms", "crash": "n1"}],
        "variants": [{"name": "v", "strategy": "single-leader", "expect": expect}],
    });
    let scenario = Scenario::parse(&text.to_string()).expect("a valid scenario");
    let variant = &scenario.variants[0];
    let case = Case { variant, experiment: Experiment::new(&scenario, variant).expect("a valid variant") };
    let plan = Plan { threads: NonZeroUsize::MIN, limits: Limits::default(), most_seeds: Some(1) };

    let mut result = None;
    verify(&[case], plan, &AtomicBool::new(false), &|| {}, &mut |_, verification| {
        let failures = verification.warnings.iter().map(|warning| warning.finding.problem());
        let of_failures = judge(&Findings::of(failures), Policy::EVERY_FINDING);
        result = Some(verification.missed.iter().map(Mismatch::severity).fold(of_failures, Ord::max));
    });
    result.expect("the case is reported")
}

#[test]
fn a_known_failure_must_occur_and_excuses_only_itself() {
    let linearizable = json!({"verdict": "linearizable"});
    let too_fast = json!({"verdict": "linearizable", "metrics": {"latency.write.ok.max": {"max": "1ns"}}});
    let table = [
        (json!({}), linearizable.clone(), Severity::Failure),
        (json!({}), json!({"verdict": "linearizable", "stalls": true}), Severity::Pass),
        (json!({"v": "silent"}), linearizable.clone(), Severity::Pass),
        (json!({"v": ["silent", "vanished"]}), linearizable, Severity::Violation),
        (json!({"v": "silent"}), json!({"verdict": "not-linearizable"}), Severity::Violation),
        (json!({"v": "silent"}), too_fast, Severity::Violation),
    ];
    for (known_failures, expect, expected) in table {
        assert_eq!(catalogue_result(&known_failures, &expect), expected, "{known_failures} {expect}");
    }
}
