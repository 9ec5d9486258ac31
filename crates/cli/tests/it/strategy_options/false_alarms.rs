//! No configuration of a correct strategy breaks a guarantee under `--chaos`.

use anachron::strategy::{OptionDoc, StrategyEntry, built_in_strategies};
use anachron_scenario::{Change, parse_duration};
use anachron_strategies::{OptionType, modes_in};
use serde_json::{Value as Json, json};

use crate::harness::{anachron, cases, saved_case};

/// A seeded SplitMix64 generator.
struct Random(u64);

impl Random {
    fn below(&mut self, bound: usize) -> usize {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut bits = (self.0 ^ (self.0 >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        bits = (bits ^ (bits >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        usize::try_from((bits ^ (bits >> 31)) % bound as u64).unwrap()
    }

    fn pick<'a, T>(&mut self, items: &'a [T]) -> &'a T {
        &items[self.below(items.len())]
    }
}

/// Returns every value of an option that has few, and a spread of values for any other, written as for `--set`.
pub(super) fn values(entry: &StrategyEntry, option: &OptionDoc) -> Vec<String> {
    let default = Change::new("", option.default).value;
    let millis = |value: &Json| {
        value.as_str().and_then(|text| parse_duration(text).ok()).map(|time| time.0 / 1_000_000)
    };
    let scaled = |value: &Json, percent: u64| format!("{}ms", millis(value).unwrap_or(100) * percent / 100);
    let percents = [10, 50, 200, 400, 2_000].into_iter();

    let words: &[&str] = match entry.option_type(option.name).expect(option.name) {
        OptionType::Choice(names) => return names.clone(),
        OptionType::Duration => return percents.map(|percent| scaled(&default, percent)).collect(),
        OptionType::DurationRange => {
            let range =
                |percent| json!([scaled(&default[0], percent), scaled(&default[1], percent)]).to_string();
            return percents.map(range).chain([json!([default[0], default[0]]).to_string()]).collect();
        }
        OptionType::Number(range) => {
            let numbers = [0, 1, 2, 3, 4, *range.end()].into_iter().filter(|number| range.contains(number));
            return numbers.map(|number| number.to_string()).collect();
        }
        OptionType::Flag => &["true", "false"],
        OptionType::Quorum => &["1", "2", "quorum", "all"],
        OptionType::Node => &["n1", "n2", "n3"],
        OptionType::Nodes => &[r#"["n1"]"#, r#"["n3"]"#, r#"["n1","n2"]"#],
    };
    words.iter().map(|&word| word.to_owned()).collect()
}

pub(super) fn set(option: &OptionDoc, value: &str) -> String {
    format!(" --set strategy.options.{}={value}", option.name)
}

/// Searches up to `limit` valid configurations, each with its own seeds, and fails if any breaks a guarantee. Returns their number.
fn assert_no_false_alarm(configurations: &[String], limit: usize, seeds: usize) -> usize {
    let mut valid = 0;
    let mut alarms = Vec::new();
    for (index, configuration) in configurations.iter().enumerate() {
        if valid == limit {
            break;
        }
        let first = index * seeds;
        let command = format!("campaign {configuration} --chaos --seeds {first}..{}", first + seeds);
        let output = anachron(&format!("{command} --output jsonl")).run();
        let records = output.json_objects();
        let Some(summary) = records.iter().find(|record| record["kind"] == "sweep") else {
            // The strategy may reject the options, but the generator must not draw an invalid scenario from valid ones.
            assert!(output.code == 2 && !output.stderr.contains("`--chaos`"), "{command}\n{}", output.stderr);
            continue;
        };
        valid += 1;
        if summary["broken_guarantees"] != 0 {
            alarms.push(format!("anachron {command}: {}", summary["causes"]));
        }
    }
    println!("{} of {valid} valid configurations have a false alarm", alarms.len());
    assert!(alarms.is_empty(), "{}", alarms.join("\n"));
    valid
}

#[test]
fn a_retried_read_does_not_count_the_hint_of_its_earlier_attempt() {
    anachron("run --output jsonl").arg(&saved_case("leaderless-majorities-32247")).run().assert_code(0);
}

#[test]
fn a_read_that_outlasts_a_purge_does_not_repair_with_the_deleted_value() {
    for case in ["lamport-one-31", "lamport-one-484"] {
        anachron("run --output jsonl").arg(&saved_case(case)).run().assert_code(0);
    }
}

#[test]
fn what_the_options_do_not_promise_is_reported() {
    let campaign = |arguments: &str| {
        let output = anachron(&format!("campaign {arguments} --chaos --seed-count 20")).run().assert_code(0);
        (output.stdout + &output.stderr).split_whitespace().collect::<Vec<_>>().join(" ")
    };
    let stall = "observed, but not promised by these options";
    let synchronous = "single-leader --set strategy.options.replication=synchronous";
    assert!(campaign(&format!("{synchronous} --set strategy.options.fencing=false")).contains(stall));
    assert!(!campaign(&format!("{synchronous} --set strategy.options.fencing=true")).contains(stall));

    // Naming the keys keeps the registers, whose reads then return sets.
    let sets = campaign("leaderless-majorities --set strategy.options.siblings=union --keys 2");
    assert!(sets.contains("these options make each key a set"), "{sets}");
}

/// A configuration that avoids a false alarm must still catch a bug.
#[test]
fn a_bug_is_found_with_other_roles_and_data_types() {
    for arguments in [
        "in-sync-replicas --set strategy.options.controller=n1 --inject-bug isr-unclean-election",
        "leaderless --set strategy.options.versions=dotted --inject-bug vv-actor-reuse",
        "raft-read-index --nodes 1 --set strategy.options.election_timeout=200ms --inject-bug raft-no-no-op",
        "leaderless --set strategy.options.siblings=union --inject-bug siblings-concurrent-dropped",
    ] {
        anachron(&format!("campaign {arguments} --chaos --seed-count 300 --fail-fast")).run().assert_code(1);
    }
}

mod slow {
    use super::*;

    #[test]
    fn no_single_option_value_gives_a_false_alarm() {
        let mut configurations = Vec::new();
        for entry in built_in_strategies() {
            for option in entry.options {
                let values = values(entry, option);
                configurations
                    .extend(values.iter().map(|value| format!("{}{}", entry.name, set(option, value))));
            }
        }
        let (step, seeds) = cases((7, 3), (1, 100));
        let sample: Vec<String> = configurations.into_iter().step_by(step).collect();
        assert!(assert_no_false_alarm(&sample, sample.len(), seeds) >= 280 / step);
    }

    #[test]
    fn no_combination_of_options_gives_a_false_alarm() {
        let (count, seeds) = cases((30, 5), (2_000, 40));
        let modes: Vec<_> = modes_in(built_in_strategies()).collect();
        let random = &mut Random(0);
        let draw = || {
            let &(entry, mode) = random.pick(&modes);
            let mut configuration = format!("{} --nodes {}", mode.name, random.pick(&[3, 3, 4, 5]));
            for _ in 0..2 + random.below(4) {
                let option = random.pick(entry.options);
                let values = values(entry, option);
                configuration += &set(option, &values[random.below(values.len())]);
            }
            configuration
        };

        // A strategy rejects some combinations, which do not count.
        let configurations: Vec<String> = std::iter::repeat_with(draw).take(3 * count).collect();
        assert_eq!(assert_no_false_alarm(&configurations, count, seeds), count);
    }

    /// Fallback replicas and purges each need several options at once, which independent draws rarely give them.
    #[test]
    fn no_combination_with_fallbacks_or_purges_gives_a_false_alarm() {
        let (count, seeds) = cases((16, 5), (400, 40));
        let random = &mut Random(1);
        let mut configurations = Vec::new();
        for _ in 0..count {
            let mode = random.pick(&["lamport-one", "leaderless-siblings", "leaderless-majorities"]);
            let nodes = 3 + random.below(3);
            let replicas = 1 + random.below(nodes - 1);
            let mut options = vec![
                format!("n={replicas}"),
                format!("r={}", 1 + random.below(replicas)),
                format!("w={}", 1 + random.below(replicas)),
                format!("quorums={}", random.pick(&["strict", "sloppy"])),
                format!("hint_after={}ms", random.pick(&[10, 40, 100])),
            ];
            if *mode != "lamport-one" && random.below(2) == 0 {
                let schemes = [
                    "lamport",
                    "wall-clock",
                    "hybrid",
                    "version-vector",
                    "server-vector",
                    "client-vector",
                    "dotted",
                ];
                options.push(format!("versions={}", random.pick(&schemes)));
            }
            if random.below(2) == 0 {
                options.push(format!("tombstone_grace={}ms --model key-value", random.pick(&[20, 60, 200])));
            }
            let set = " --set strategy.options.";
            configurations.push(format!("{mode} --nodes {nodes}{set}{}", options.join(set)));
        }
        assert_eq!(assert_no_false_alarm(&configurations, count, seeds), count);
    }

    #[test]
    fn the_data_type_the_roles_and_the_fault_model_follow_the_options() {
        let searches = [
            ("leaderless --seeds 0..40", "siblings=union r=quorum w=quorum"),
            ("multi-leader --seeds 0..20", "siblings=union delivery=causal"),
            ("in-sync-replicas --seeds 0..100", "controller=n1"),
            ("chain --seeds 0..100", "master=n1"),
            ("leaderless --seeds 0..40", "versions=lamport"),
            ("single-leader --seeds 0..20", "replication=synchronous fencing=false"),
            ("single-leader --seeds 68..69", "fencing=false"),
            // In these runs, a bare quorum would be one lock server of two, or depend on fallbacks that are tried too late.
            ("lease-lock --seeds 5311..5312", "lock_nodes=2"),
            ("lamport-majorities --nodes 5 --seeds 3705..3706", "hint_after=400ms n=2 w=all"),
            // In these runs, a follower leaves the in-sync set only after a write has timed out.
            (
                "in-sync-leader-reads --nodes 4 --seeds 1015..1020",
                "sessions=false shrink_rule=connectivity heartbeat_interval=200ms",
            ),
            // These timeouts leave no time for the messages of an operation.
            ("leaderless --seeds 125..150", "request_timeout=2ms w=2"),
            ("lease-lock --seeds 375..385", "ttl=40ms"),
            ("total-order-raft --seeds 5..10", "suspicion_timeout=4ms resend_interval=2ms"),
            ("redlock-empty --seeds 5547..5550", "resend_interval=5ms"),
            ("leaderless --nodes 1 --seeds 0..10", "siblings=all"),
            // The final reads reach a node that has never joined.
            ("raft-local --nodes 3 --seeds 2080..2090", r#"voters=["n3"]"#),
            // Each leader is deposed before it ships a write.
            (
                "single-leader-synchronous --seeds 80600..80605",
                "heartbeat_interval=200ms replication_delay=400ms",
            ),
            // A follower learns of the last commit only with the next heartbeat.
            ("raft-log --nodes 3 --seeds 360..365", r#"heartbeat_interval=5s learners=["n1","n3"]"#),
            // The candidates split the vote for good.
            ("raft --nodes 5 --seeds 0..5", r#"election_timeout=["200ms","200ms"] pre_vote=false"#),
            // A fallback answers a final read before the replicas do.
            (
                "lamport-one --nodes 5 --latency 20ms --seeds 0..10",
                "n=2 quorums=sloppy hint_after=100ms resend_interval=10ms",
            ),
            // That fallback also keeps its old copy, and precedes the replicas in the list of nodes.
            (
                "lamport-one --nodes 3 --latency 20ms --seeds 16..17",
                "n=2 quorums=sloppy hint_after=100ms resend_interval=10ms",
            ),
            // Two quorums share only a fallback, which hands its hint to a replica that has already answered the read.
            (
                "lamport-one --nodes 3 --latency 2ms --seeds 66443..66444",
                "n=2 r=2 w=2 quorums=sloppy hint_after=10ms resend_interval=50ms",
            ),
            // One step answers two reads, and a purge then cancels the late repair of the first.
            (
                "lamport-one --nodes 3 --latency 20ms --seeds 55887..55888",
                "n=1 r=1 w=1 quorums=sloppy hint_after=40ms resend_interval=5ms read_repair=all-replicas",
            ),
            // The only lock server keeps its state in memory, so it must not crash.
            ("lease-lock-viewstamped --nodes 3 --seeds 12333..12334", "lock_nodes=1 resource=checks-token"),
            // A follower loses the last entries, and no heartbeat reveals that.
            (
                "single-leader-manual-failover --nodes 5 --seeds 61986..61987",
                "heartbeat_interval=5ms replication_delay=50ms sessions=false",
            ),
            // No clock may drift.
            ("raft-lease --seeds 0..20", "clock_drift_bound_ppm=0"),
        ];
        for (arguments, options) in searches {
            let options = options.replace(' ', " --set strategy.options.");
            anachron(&format!("campaign {arguments} --chaos --set strategy.options.{options}"))
                .run()
                .assert_code(0);
        }
    }
}
