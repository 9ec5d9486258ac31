//! `--chaos`: what it keeps, what it draws and what it checks.

mod ambush;
mod one_search;

use std::collections::BTreeSet;
use std::sync::atomic::AtomicBool;

use anachron::Scenario;
use anachron::scenarios::{Change, Flags, Source};
use anachron::strategy::{Check, Mode, StrategyEntry, built_in_strategies};
use anachron_environment::{AfterTimeout, ClientPlan};
use anachron_experiment::campaign::{Generator, Runner};
use anachron_experiment::check::Limits;
use anachron_scenario::Checks;
use anachron_strategies::mode::Retries;
use anachron_strategies::modes_in;
use serde_json::{Value as Json, json};

use crate::harness::{TestDir, anachron, cases, runs_all_cases, saved_case};

fn source(strategy: &str, edit: impl FnOnce(&mut Flags)) -> Source {
    let mut flags = Flags::default();
    flags.strategies = vec![strategy.to_owned()];
    edit(&mut flags);
    flags.to_source(built_in_strategies()).unwrap()
}

fn draw(source: &Source, seed: u64) -> Scenario {
    let drawn = source.with_chaos(source.variant(None).unwrap(), seed);
    drawn.unwrap_or_else(|error| panic!("{source:?}: {error}")).scenario
}

#[test]
fn named_fields_are_fixed_and_the_others_vary() {
    let source = source("raft", |flags| {
        flags.nodes = Some(4);
        flags.clients = Some(2);
        flags.latency = Some("3ms".into());
        flags.faults = vec!["none".into()];
    });
    let source = source.with_changes(&[Change::new("strategy.options.snapshot_after", "9")], &[]).unwrap();
    let mut options = BTreeSet::new();
    let mut timeouts = BTreeSet::new();
    for seed in 0..8 {
        let drawn = draw(&source, seed);
        assert_eq!((drawn.cluster.nodes.len(), drawn.clients.len()), (4, 2));
        assert_eq!(
            drawn.cluster.network.between_nodes.latency,
            source.scenario.cluster.network.between_nodes.latency
        );
        assert!(drawn.faults.is_empty() && drawn.fault_plan.is_empty() && drawn.operator.is_empty());
        assert_eq!(drawn.variants[0].strategy.options["snapshot_after"], 9);
        options.insert(json!(drawn.variants[0].strategy.options).to_string());
        timeouts.insert(drawn.clients[1].timeout);
    }
    assert!(options.len() > 4 && timeouts.len() > 1, "{options:?} {timeouts:?}");
}

#[test]
fn a_file_keeps_its_script_and_its_faults() {
    let source = Source::load("lost-acked-write-on-failover").unwrap();
    let drawn = draw(&source, 3);
    assert_eq!(drawn.faults, source.scenario.faults);
    assert_eq!(drawn.clients[0].workload, source.scenario.clients[0].workload);
    assert_ne!(drawn.cluster.disks, source.scenario.cluster.disks);
}

/// The faults of an ambush follow what each variant does, so this skips the ambushes.
#[test]
fn variants_share_their_delays_and_partitions() {
    let sources = ["single-leader", "lamport", "raft"].map(|name| source(name, |_| ()));
    let mut partitions = 0;
    let is_ambush = |seed| {
        sources
            .iter()
            .any(|source| draw(source, seed).faults.iter().any(|fault| fault.label.contains(" after ")))
    };
    for seed in (0..16).filter(|&seed| !is_ambush(seed)) {
        let [first, second, third] = sources.each_ref().map(|source| {
            let mut drawn = draw(source, seed);
            drawn.faults.retain(|scheduled| {
                scheduled.fault.details().is_some_and(|details| details.kind == "partition")
            });
            (drawn.cluster, drawn.faults)
        });
        assert!(first == second && second == third, "seed {seed}");
        partitions += first.1.len();
    }
    assert!(partitions > 0);
}

#[test]
fn every_case_keeps_its_guarantee_and_can_be_saved() {
    for (entry, mode) in modes_in(built_in_strategies()) {
        let source = source(mode.name, |_| ());
        let campaign = Runner::new(entry, mode, None, Generator::Chaos).unwrap();
        let sweep =
            Runner::around(entry, &source.scenario, &source.scenario.variants[0], Vec::new()).unwrap();
        for seed in 0..if runs_all_cases() { 40 } else { 3 } {
            for runner in [&campaign, &sweep] {
                let case = runner.generated_case(seed).unwrap();
                let required = runner.requirements(&case).mode;
                // A sweep starts from the mode of its kind of replication, whoever promotes the leader.
                let base = mode.name.replace("manual-failover", "semi-synchronous");
                assert!([mode.name, &base].contains(&required.name), "{}", case.name());
                // Some seeds make clients repeat requests that the strategy does not deduplicate.
                let repeats = |client: &ClientPlan| client.retry.after_timeout != AfterTimeout::GiveUp;
                let is_excused = mode.retries == Retries::GiveUp && case.scenario.clients.iter().any(repeats);
                let is_kept = required.promise.name() == mode.promise.name() || required.is_linearizable();
                assert!(is_kept || is_excused, "{}", case.name());
                assert_eq!(case.scenario.to_json().err(), None, "{}", case.name());
            }
        }
    }
}

#[test]
fn what_the_user_names_must_act() {
    for (flags, code) in [
        ("raft --faults crash", 0),
        ("raft --faults clock-step", 5),
        ("abd --faults leader-crash", 5),
        ("raft --faults none --inject-bug raft-vote-not-persisted", 5),
    ] {
        anachron(&format!("sweep --strategy {flags} --chaos --strict --seed-count 10"))
            .run()
            .assert_code(code);
    }
}

#[test]
fn a_final_read_must_succeed() {
    let dir = TestDir::new();
    dir.write("n.json", include_str!("../data/cases/round-robin-raft.json"));
    dir.anachron("run n.json --chaos --seed 4").run().assert_code(0);
    let output = dir.anachron("run n.json --chaos --seed 4 --inject-bug raft-no-no-op --output jsonl").run();
    output.assert_code(6).assert_stdout_has("a final read does not succeed");
}

#[test]
fn a_scenario_that_flags_have_saved_passes_under_chaos() {
    for strategy in ["raft", "abd", "chain", "lamport"] {
        let dir = TestDir::new();
        dir.anachron(&format!("new s.json --strategy {strategy} --operations 10")).run().assert_code(0);
        dir.anachron("campaign s.json --chaos --seeds 5").run().assert_code(0);
    }
}

#[test]
fn the_advice_of_a_plain_sweep_exposes_replication_lag() {
    let output = anachron("sweep --strategy lamport --faults none --seed-count 5").run().assert_code(0);
    let command =
        output.stderr.lines().find_map(|line| line.strip_prefix("hint: vary them: anachron ")).unwrap();
    anachron(&format!("{command} --fail-fast")).run().assert_code(1).assert_stdout_has("as expected");
}

#[test]
fn a_saved_sweep_remembers_what_was_drawn() {
    let dir = TestDir::new();
    let sweep = |flags: &str| dir.anachron(&format!("sweep --strategy abd --seed-count 3 {flags}")).run();
    sweep("--chaos --out a.jsonl").assert_code(0);
    sweep("--resume a.jsonl").assert_code(0).assert_stdout_has("passed");
    sweep("--out a.jsonl").assert_code(2).assert_stderr_has("of `--chaos`");
    sweep("--chaos --nodes 3 --resume a.jsonl").assert_code(2);
    sweep("--chaos --metric messages").assert_code(2).assert_stderr_has("remove `--chaos`");
}

#[test]
fn swaps_often_succeed() {
    let mut results = Vec::new();
    for seed in 0..5 {
        let output =
            anachron(&format!("run --strategy raft --model cas --chaos --seed {seed} --output jsonl")).run();
        let swaps = output.json_objects().into_iter().filter(|record| record["f"] == "cas");
        results.extend(swaps.filter_map(|record| record["ret"].as_bool()));
    }
    assert!(results.iter().filter(|&&swapped| swapped).count() * 5 > results.len(), "{results:?}");
}

#[test]
fn a_few_empty_runs_do_not_fail_a_sweep() {
    let output =
        anachron("sweep --strategy raft --nodes 2 --operations 10 --seed-count 200").run().assert_code(0);
    output.assert_stderr_has("had no successful operations to check, starting with seed");
    let strict = anachron("sweep --strategy raft --nodes 2 --operations 10 --seed-count 200 --strict").run();
    strict.assert_code(5).assert_stderr_has("runs had no successful operations");
}

/// Asserts that a Raft scenario passes a check, and fails it with the flags in `defect`.
fn assert_catches(check: &str, mut scenario: Json, defect: &str, message: &str) {
    scenario["strategy"] = json!({"name": "raft", "options": {"initial_leader": "n1"}});
    scenario["checks"] = json!({"mode": "raft-read-index", "faults_end": "800ms", "require": [check]});
    scenario["duration"] = "4s".into();
    scenario["recovery"] = json!({"heal": false});
    scenario["clients"] = json!([{
        "name": "still", "count": 2, "timeout": "200ms", "retry": {"attempts": 1000, "after_timeout": "same-request"},
        "workload": {"operations": if check == "probes" { 30 } else { 200 }, "think_time": "20ms", "mix": {"write": 1}},
    }]);
    let dir = TestDir::new();
    dir.write("a.json", scenario.to_string());
    dir.anachron("run a.json").run().assert_code(0);
    dir.anachron(&format!("run a.json {defect} --output jsonl"))
        .run()
        .assert_code(6)
        .assert_stdout_has(message);
}

#[test]
fn a_returning_follower_must_not_depose_the_leader() {
    let scenario = json!({"faults": [{"at": "1s", "lasting": "1s", "isolate": "n3"}]});
    assert_catches(
        "stable-leader",
        scenario,
        "--inject-bug raft-no-prevote-no-checkquorum",
        "n1 stops leading",
    );
}

#[test]
fn a_follower_must_catch_up_under_load() {
    let slow = json!({"at": "0ms", "slow-link": {"from": "n1", "to": "n3", "extra": "40ms"}});
    assert_catches(
        "catch-up",
        json!({"faults": [slow]}),
        "--set strategy.options.entries_per_message=1",
        "n3 never catches up",
    );
}

#[test]
fn a_quorum_must_replace_a_deaf_leader() {
    let deaf = json!({"at": "400ms", "cut": {"from": ["n2", "n3"], "to": "n1", "both_ways": false}});
    let scenario = json!({"faults": [deaf], "operator": [{"at": "2s", "remove": "n1"}]});
    for (check, message) in [("probes", "do not complete"), ("completion", "never ends")] {
        assert_catches(check, scenario.clone(), "--inject-bug raft-no-prevote-no-checkquorum", message);
    }
}

#[test]
fn a_membership_change_must_complete() {
    let deaf = json!({"at": "400ms", "cut": {"from": ["n2", "n3"], "to": "n1", "both_ways": false}});
    let scenario = json!({"faults": [deaf], "operator": [{"at": "2s", "voters": ["n2", "n3"]}]});
    assert_catches("membership", scenario, "--inject-bug raft-no-prevote-no-checkquorum", "never completes");
}

#[test]
fn a_weak_configuration_is_held_to_its_promises() {
    for (case, bug, message) in [
        ("lamport-majorities-3", "abd-store-without-compare", "Quorum Freshness violated"),
        ("lamport-majorities-161", "abd-store-without-compare", "Write Durability violated"),
        ("raft-local-50", "smr-no-dedup", "the updates and the final reads are not linearizable"),
        ("raft-local-84", "smr-unknown-reported-as-fail", "Read Validity violated"),
    ] {
        anachron("run --output jsonl").arg(&saved_case(case)).run().assert_code(0);
        anachron(&format!("run --inject-bug {bug} --output jsonl"))
            .arg(&saved_case(case))
            .run()
            .assert_code(1)
            .assert_stdout_has(message);
    }
}

#[test]
fn a_shrunk_liveness_failure_keeps_its_checks() {
    let dir = TestDir::new();
    let flags = "--strategy raft --inject-bug raft-no-no-op --chaos";
    let output = dir.anachron(&format!("sweep {flags} --fail-fast --output jsonl")).run().assert_code(6);
    let row = output.json_objects().into_iter().find(|record| record["kind"] == "sweep").unwrap();
    let seed = &row["causes"][0]["first_seed"];
    dir.anachron(&format!("shrink {flags} --seed {seed} --max-runs 30 --out a.json")).run().assert_code(0);
    dir.anachron("run a.json").run().assert_code(6);
    dir.anachron("run a.json --variant sound").run().assert_code(0);
    dir.anachron("catalogue a.json --strict").run().assert_code(0);
}

#[test]
fn a_restarted_master_keeps_a_live_member_of_the_chain() {
    anachron("run").arg(&saved_case("chain-308")).run().assert_code(0);
}

#[test]
fn campaign_holds_flags_and_files_fixed_and_permits_weak_histories() {
    anachron("sweep --strategy lamport --chaos --nodes 3 --seed-count 8").run().assert_code(1);
    anachron("campaign lamport --chaos --nodes 3 --seed-count 8 --fail-fast")
        .run()
        .assert_code(0)
        .assert_stdout_has("in 8 runs");
    let refused = anachron("campaign lamport --nodes 3 --generator full").run();
    refused.assert_code(2).assert_stderr_has("remove `--generator`");
    let dir = TestDir::new();
    dir.write(
        "s.json",
        r#"{"strategy": "abd", "clients": [{"name": "c", "count": 3, "workload": {"operations": 30}}]}"#,
    );
    dir.anachron("campaign s.json --chaos --seed-count 8").run().assert_code(0);
    dir.anachron("campaign s.json --chaos --seed-count 8 --inject-bug abd-writer-skips-query")
        .run()
        .assert_code(1)
        .assert_stdout_has("Replay: anachron run s.json");
}

#[test]
fn linearizable_strategy_must_converge_without_chaos_but_may_be_slow() {
    let case = saved_case("round-robin-raft");
    anachron("sweep --inject-bug raft-no-no-op --seeds 10..11").arg(&case).run().assert_code(6);
    anachron("sweep --seeds 10..11").arg(&case).run().assert_code(0);
    let delay = r#"faults=[{"at":"0ms","until":"200ms","slow-link":{"from":"n1","to":"n3","extra":"90s"}}]"#;
    anachron("run --strategy raft --faults none --set").arg(delay).run().assert_code(0);
    // In this run, a follower needs longer than `recovery.settle`.
    anachron("run --loss 0.3 --seed 53 -v")
        .arg(&case)
        .run()
        .assert_code(0)
        .assert_stdout_has("replicas converge");
}

/// In these runs, a late write supersedes a probe's, gossip misses a replica, and requests compete with a timeout or with retries.
#[test]
fn rare_but_correct_runs_pass() {
    for case in [
        "multi-leader-siblings-706152",
        "leaderless-siblings-708531",
        "leaderless-siblings-708970",
        "leaderless-majorities-709087",
        "raft-log-701998",
        "raft-follower-read-index-706606",
    ] {
        anachron("run --output jsonl").arg(&saved_case(case)).run().assert_code(0);
    }
}

#[test]
fn flags_give_a_strategy_the_same_timeouts_under_another_name() {
    for entry in built_in_strategies() {
        let [original, copy] = [entry.name, "other"].map(|name| {
            let modes = vec![Mode { name: "only-mode", ..entry.modes[0] }].leak();
            let mut flags = Flags::default();
            flags.strategies = vec!["only-mode".to_owned()];
            flags.latency = Some("80ms".into());
            let source = flags.to_source(vec![StrategyEntry { name, modes, ..*entry }].leak()).unwrap();
            (source.scenario.model, source.scenario.variants[0].strategy.options.clone())
        });
        assert_eq!(original, copy, "{}", entry.name);
    }
}

#[test]
fn a_lock_service_must_complete_its_requests() {
    let checks = drawn_checks(&source("lease-lock-raft", |_| ()));
    assert!(checks.iter().any(|checks| checks.require.contains(&Check::Completion)));
}

/// Returns the checks of the first 60 runs that a source draws.
fn drawn_checks(source: &Source) -> Vec<Checks> {
    let variant = &source.scenario.variants[0];
    (0..60).map(|seed| source.with_chaos(variant, seed).unwrap().scenario.checks.unwrap()).collect()
}

#[test]
fn a_harmless_value_keeps_every_check() {
    let required = |source: &Source| -> Vec<_> {
        drawn_checks(source).into_iter().map(|checks| checks.require).collect()
    };
    let usual = required(&source("multi-paxos", |_| ()));
    assert!(usual.iter().any(|checks| checks.contains(&Check::StableLeader)));
    let harmless = source("multi-paxos", |flags| {
        flags.keys = Some(1);
        flags.loss = Some("0".into());
        flags.clock_skew = Some("1ms".into());
        flags.latency = Some("5ms".into());
    });
    assert_eq!(required(&harmless), usual);
}

#[test]
fn a_value_that_breaks_an_assumption_is_named() {
    let command = "sweep --strategy vr --loss 0.4 --chaos --seed-count 30";
    anachron(&format!("{command} --strict")).run().assert_code(0).assert_stderr_has("leader stability");
}

#[test]
fn a_run_outside_the_fault_model_breaks_no_guarantee() {
    let dir = TestDir::new();
    for (nodes, is_outside) in [(json!(["n1", "n2"]), true), (json!(["n1"]), false)] {
        let scenario = json!({
            "engine": 4, "strategy": "vr", "duration": "2s", "cluster": {"nodes": 3},
            "clients": [{"name": "c", "workload": {"operations": 20, "think_time": "50ms"}}],
            "faults": [{"at": "500ms", "lasting": "100ms", "crash": {"nodes": nodes}}],
        });
        dir.write("a.json", scenario.to_string());
        let output = dir.anachron("sweep a.json --chaos --seed-count 4").run().assert_code(0);
        assert_eq!(output.stderr.contains("2 of 3 nodes crash"), is_outside, "{}", output.stderr);
        assert_eq!(
            output.stderr.contains("observed outside the fault model"),
            is_outside,
            "{}",
            output.stderr
        );
    }
}

#[test]
fn an_erased_disk_is_outside_the_fault_model_of_raft() {
    for wipe in [true, false] {
        let scenario = json!({
            "strategy": "raft", "duration": "1s", "clients": [{"name": "c", "workload": {"operations": 5}}],
            "faults": [{"at": "500ms", "lasting": "100ms", "crash": {"nodes": "n1", "wipe": wipe}}],
        });
        let drawn = draw(&Source::parse(scenario.to_string()).unwrap(), 0);
        assert_eq!(drawn.checks.unwrap().outside_fault_model.is_some(), wipe);
    }
}

#[test]
fn recovery_is_not_required_if_a_round_trip_outlasts_the_timeouts() {
    for (flag, is_skipped) in [("--set cluster.network.latency=400ms", true), ("--latency 400ms", false)] {
        let output = anachron(&format!("sweep --strategy raft {flag} --chaos --seed-count 3")).run();
        assert!(!output.stdout.contains("broke its own"), "{}", output.stdout);
        assert_eq!(output.stderr.contains("not checked: recovery"), is_skipped, "{}", output.stderr);
    }
}

#[test]
fn runs_are_stretched_to_the_election_timeout() {
    let slow = [Change::new("strategy.options.election_timeout", r#"["1500ms", "3000ms"]"#)];
    let slow = source("raft", |_| ()).with_changes(&slow, &[]).unwrap();
    for seed in 0..4 {
        let time_scale = draw(&slow, seed).checks.unwrap().time_scale;
        assert!(time_scale.is_some_and(|scale| (8..=15).contains(&scale)), "{time_scale:?}");
    }
    for (_, mode) in modes_in(built_in_strategies()) {
        assert_eq!(draw(&source(mode.name, |_| ()), 0).checks.unwrap().time_scale, None, "{}", mode.name);
    }
}

#[test]
fn a_forgotten_term_is_found_at_the_restart() {
    // The first votes have been sent by then, but no entry has a term yet.
    let scenario = json!({
        "strategy": "raft", "duration": "2s", "clients": [{"name": "c", "workload": {"operations": 5}}],
        "faults": [{"at": "196ms", "lasting": "10ms", "crash": {"nodes": "nodes"}}],
        "checks": {"mode": "raft-read-index", "faults_end": "1100ms", "require": ["promises"]},
    });
    let dir = TestDir::new();
    dir.write("a.json", scenario.to_string());
    dir.anachron("run a.json").run().assert_code(0);
    dir.anachron("run a.json --inject-bug raft-term-not-persisted --output jsonl")
        .run()
        .assert_stdout_has("Promise Durability");
}

#[test]
fn an_unclaimed_check_reports_without_failing() {
    let dir = TestDir::new();
    for (field, code) in [("observe", 0), ("require", 6)] {
        let scenario = json!({
            "strategy": {"name": "raft", "options": {"initial_leader": "n1", "pre_vote": false, "check_quorum": false}},
            "duration": "4s", "clients": [{"name": "c", "workload": {"operations": 40, "think_time": "90ms"}}],
            "faults": [{"at": "1s", "lasting": "1s", "isolate": "n3"}],
            "checks": {"mode": "raft-read-index", "faults_end": "800ms", field: ["stable-leader"]},
        });
        dir.write("a.json", scenario.to_string());
        let output = dir.anachron("sweep a.json --seed-count 2").run().assert_code(code);
        assert_eq!(
            output.stderr.contains("not claimed by the strategy: n1 stops leading"),
            code == 0,
            "{}",
            output.stderr
        );
    }
}

#[test]
fn a_configuration_that_acknowledges_before_syncing_may_lose_commits() {
    let options = ["min_in_sync=2", "sessions=false", "shrink_rule=kafka"]
        .map(|option| format!("--set strategy.options.{option}"));
    let output = anachron(&format!("campaign in-sync {} --chaos --seed 289", options.join(" "))).run();
    output.assert_code(0).assert_stdout_has("not linearizable, as expected");
}

mod slow {
    use super::*;

    #[test]
    fn no_mode_raises_a_false_alarm() {
        let seeds = cases(10, 200);
        anachron(&format!("campaign --chaos --seed-count {seeds}")).run().assert_code(0);
    }

    #[test]
    fn weak_strategies_fail_as_expected_and_replay() {
        let command =
            "sweep --strategy single-leader,lamport,version-vectors,raft --chaos --seed-count 20 -v";
        let output = anachron(command).run().assert_code(1);
        assert_eq!(output.stdout.matches("not linearizable, as expected").count(), 3, "{}", output.stdout);
        assert!(output.find_line("raft ").ends_with("passed"));
        let replays: Vec<_> =
            output.stdout.lines().filter_map(|line| line.strip_prefix("Replay: anachron ")).collect();
        assert_eq!(replays.len(), 3);
        for replay in replays {
            anachron(replay).run().assert_code(1);
            anachron(&replay.replace("--chaos", "--chaos=0")).run().assert_code(2);
        }
    }

    #[test]
    fn the_runs_change_only_with_the_recorded_version() {
        // If this fails, increase `CHAOS_VERSION`. Each line has the starts of some fingerprints, and the command that gives them.
        let lines = include_str!("chaos_runs.txt");
        let commands: Vec<_> = lines.lines().filter_map(|line| line.split_once(' ')).collect();
        assert_eq!(commands.len(), 45);
        for (expected, command) in commands {
            let records = anachron(&format!("{command} --output jsonl")).run().json_objects();
            let runs = records.iter().filter(|record| record["kind"] == "run" || record["kind"] == "seed");
            let fingerprints: Vec<&str> =
                runs.map(|run| &run["fingerprint"].as_str().unwrap()[..6]).collect();
            assert_eq!(fingerprints.join(","), expected, "{command}");
        }
    }

    #[test]
    fn a_mode_gets_the_same_runs_and_findings_under_another_name() {
        let never = AtomicBool::new(false);
        let mut failures = 0;
        for (index, (entry, mode)) in (0..).zip(modes_in(built_in_strategies())) {
            let renamed_mode = Mode { name: "other-mode", ..*mode };
            let renamed = StrategyEntry { name: "other", modes: vec![renamed_mode].leak(), ..*entry };
            let bug = entry.injectable_bugs().first().map(|bug| bug.name);
            let runners = [(entry, mode), (&renamed, &renamed_mode)]
                .map(|(entry, mode)| Runner::new(entry, mode, bug, Generator::Chaos).unwrap());

            let count = cases(2, 40);
            for seed in index * count..(index + 1) * count {
                let [original, copy] = runners.each_ref().map(|runner| {
                    let case = runner.generated_case(seed).unwrap();
                    let checks = case.scenario.checks.clone().unwrap();
                    let result = runner.assess(&case, Limits::default(), &never).unwrap().result;
                    (
                        result.run.fingerprint,
                        anachron::strategy::Cause::of(&result.assessment),
                        checks.require,
                        checks.observe,
                    )
                });
                assert_eq!(original, copy, "{} with seed {seed}", mode.name);
                failures += usize::from(original.1.is_some());
            }
        }
        assert!(failures > 0);
    }
}
