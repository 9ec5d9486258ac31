//! A search reaches or names each situation that its strategy lists.

use anachron::strategy::{StrategyEntry, built_in_strategies};
use anachron_strategies::modes_in;

use super::false_alarms::{set, values};
use crate::harness::{anachron, cases};

/// Returns the exit code of a command, and its output on one line.
fn run(command: &str) -> (i32, String) {
    let output = anachron(command).run();
    let text = output.stdout + &output.stderr;
    (output.code, text.split_whitespace().collect::<Vec<_>>().join(" "))
}

/// Returns the number of situations that a search has reached, and the number that it has named instead.
fn account(entry: &StrategyEntry, command: &str) -> [usize; 2] {
    let output = anachron(&format!("{command} -v --width 1000")).run();
    // Some values need another option, but a mode must always run.
    if output.code == 2 && command.contains("--set") {
        return [0, 0];
    }
    assert!([0, 5].contains(&output.code), "{command}\n{}", output.stdout);

    let mut counts = [0, 0];
    for name in entry.declared().situation_names() {
        let is_reached = output.stdout.contains(&format!("%  {name} ("))
            && !output.stdout.contains(&format!("%  {name} (0 "));
        let mut gaps = output.stderr.lines().filter(|line| line.contains(": not tested, "));
        let is_named = gaps.any(|line| line.split([':', ';', ',']).any(|item| item.trim() == name));
        assert!(is_reached != is_named, "{command}: {name}\n{}{}", output.stdout, output.stderr);
        counts[usize::from(is_named)] += 1;
    }
    counts
}

#[test]
fn a_short_search_passes_strict_and_lists_only_its_gaps() {
    let (code, output) = run("campaign leaderless-majorities --chaos --seed-count 1 --strict");
    assert!(
        code == 0 && output.contains("no run reached it") && !output.contains("States reached"),
        "{output}"
    );
}

#[test]
fn an_unreachable_situation_fails_strict() {
    for (arguments, situation) in [
        ("raft --chaos --set strategy.options.snapshot_after=1000000", "snapshot installed"),
        ("raft --chaos --faults crash --set strategy.options.snapshot_after=1000000", "snapshot installed"),
        ("lamport --chaos --set strategy.options.tombstone_grace=1h", "tombstone purged"),
    ] {
        let command = format!("campaign --strategy {arguments} --seed-count 3 --strict -v");
        let (code, output) = run(&command);
        assert!(code == 5 && output.contains(&format!("{situation}, which needs")), "{command}: {output}");
        assert_eq!(
            run(&format!("{command} --set allow_idle.unreachable-situations=intended")).0,
            0,
            "{command}"
        );
    }
    assert_eq!(run("campaign --strategy lamport --chaos --set strategy.options.tombstone_grace=80ms --seed-count 1 --strict").0, 0);
}

#[test]
fn a_situation_that_the_named_faults_rule_out_is_a_note() {
    let dir = crate::harness::TestDir::new();
    dir.write(
        "s.json",
        r#"{"engine": 4, "strategy": {"name": "single-leader", "options": {"replication": "semi-synchronous"}},
            "clients": [{"name": "c", "count": 3, "workload": {"operations": 20, "think_time": "50ms"}}],
            "fault_plan": {"kinds": {"partition": {"every": "400ms", "lasting": "100ms"}}}}"#,
    );
    let output = dir.anachron("sweep s.json --chaos --seed-count 5 --strict").run().assert_code(0);
    output.assert_stderr_has("your choice of faults rules it out: leader change");
}

#[test]
fn a_check_that_an_option_turns_off_is_named() {
    let search = "campaign --strategy raft --chaos --seed-count 5 -v --set strategy.options.pre_vote";
    let note = "do not promise it: leader stability";
    assert!(run(&format!("{search}=false")).1.contains(note));
    assert!(!run(&format!("{search}=true")).1.contains(note));
}

#[test]
fn the_search_promotes_a_node_under_manual_failover() {
    let manual = "--strategy single-leader --set strategy.options.failover=manual --chaos --seed-count 40";
    assert_eq!(run(&format!("sweep {manual} --strict")).0, 1);

    let synchronous = format!("campaign {manual} --set strategy.options.replication=synchronous");
    assert_eq!(run(&format!("{synchronous} --strict")).0, 0);
    assert_eq!(run(&format!("{synchronous} --inject-bug sl-old-primary-not-fenced")).0, 1);
}

#[test]
fn a_drawn_run_shows_its_options() {
    let (_, output) = run("run chaos-leaderless-majorities-0 --seed 0");
    let (_, options) = output.split_once("Options: ").expect(&output);
    assert!(options.split(' ').take(15).any(|option| option == "r=2"), "{output}");
    assert!(!run("run --strategy raft").1.contains("Options: "));
}

#[test]
fn a_pass_names_the_checks_that_it_has_not_made() {
    let notes = |mode| run(&format!("campaign {mode} --chaos --seed-count 12 -v")).1;
    for output in [notes("chain"), notes("viewstamped")] {
        assert!(output.contains("whether each option has the effect"), "{output}");
        assert!(!output.contains("an answer without a retry"), "{output}");
    }
}

#[test]
fn a_pass_says_if_no_seed_has_tested_the_answers() {
    let note = "the events that it applies to: an answer without a retry";
    let notes = |seed| run(&format!("campaign viewstamped --chaos --seed {seed}")).1;
    assert!(notes(10).contains(note));
    assert!(!notes(11).contains(note));
}

mod slow {
    use super::*;

    #[test]
    fn every_situation_is_reached_or_named() {
        let mut searches: Vec<_> =
            modes_in(built_in_strategies()).map(|(entry, mode)| (entry, mode.name.to_owned())).collect();
        for entry in built_in_strategies() {
            for option in entry.options {
                let values = values(entry, option);
                searches.extend(
                    values.iter().map(|value| (entry, format!("{}{}", entry.name, set(option, value)))),
                );
            }
        }

        let (step, seeds) = cases((13, 3), (1, 20));
        let mut totals = [0, 0];
        for (index, (entry, arguments)) in searches.iter().enumerate().step_by(step) {
            let first = index * seeds;
            let [reached, named] =
                account(entry, &format!("campaign {arguments} --chaos --seeds {first}..{}", first + seeds));
            totals = [totals[0] + reached, totals[1] + named];
        }
        assert!(totals[0] >= 200 / step && totals[1] >= 20 / step, "{totals:?}");
    }

    #[test]
    fn each_situation_is_reachable_in_some_mode() {
        for entry in built_in_strategies() {
            let mode = entry.modes.last().unwrap().name;
            let options = match entry.name {
                "raft" => " --set strategy.options.snapshot_after=3",
                _ => "",
            };
            let is_complete = |seeds: &u64| {
                account(entry, &format!("campaign {mode}{options} --chaos --seed-count {seeds}"))[1] == 0
            };
            assert!(
                !entry.declared().situation_names().is_empty() && [10, 150].iter().any(is_complete),
                "{}",
                entry.name
            );
        }
    }
}
