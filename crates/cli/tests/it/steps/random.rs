//! Runs seeded random scripts under every kind of strategy.

mod agreement;

use std::fmt::Write as _;
use std::sync::atomic::AtomicBool;

use anachron::runs::{Runner, Severity};
use anachron::scenarios::Source;

use crate::harness::runs_all_cases;

/// Protocols whose papers prove linearizability, whatever the order of messages, timers and crashes.
pub(super) const LINEARIZABLE: [&str; 15] = [
    "raft",
    "raft pre_vote=false check_quorum=false entries_per_message=1",
    "raft reads=lease",
    "raft reads=follower-read-index snapshot_after=2",
    "raft pipelining=true",
    "multi-paxos",
    "viewstamped",
    "abd",
    "total-order",
    "total-order protocol=lamport-1978",
    "total-order protocol=raft",
    "total-order protocol=multi-paxos",
    "chain",
    "craq",
    "raft reads=log",
];

pub(super) const WEAKER: [&str; 8] = [
    "single-leader reads=any",
    "single-leader failover=automatic replication_delay=5ms",
    "in-sync-replicas",
    "multi-leader",
    "multi-leader conflicts=version-vector delivery=causal",
    "lamport r=2 w=2",
    "version-vectors read_repair=background",
    "raft reads=local",
];

/// A linear congruential generator.
pub(super) struct Random(pub(super) u64);

impl Random {
    pub(super) fn below(&mut self, bound: usize) -> usize {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        usize::try_from(self.0 >> 40).expect("24 bits fit") % bound
    }

    pub(super) fn choose<'a>(&mut self, choices: &[&'a str]) -> &'a str {
        choices[self.below(choices.len())]
    }
}

#[derive(Clone, Copy, PartialEq)]
enum NodeState {
    Running,
    Down,
    Paused,
}

/// Returns `log` lines that obey Log Matching: each log is a prefix of one history, and may end in a term of its own.
fn logs(random: &mut Random, nodes: usize) -> String {
    let mut text = String::new();
    for node in 1..=nodes {
        let common = " 1 1 2 2 3"[..2 * random.below(6)].to_owned();
        let own = format!(" {}", 3 + node).repeat(random.below(3));
        writeln!(text, "log n{node}{common}{own}").expect("a string grows");
    }
    text
}

pub(super) fn script(strategy: &str, random: &mut Random) -> String {
    let nodes = 3 + random.below(3);
    let mut text =
        format!("strategy {strategy}\nnodes {nodes}\n{}", random.choose(&["", "", "links fifo\n"]));
    if strategy.starts_with("raft") && random.below(3) == 0 {
        text += &(logs(random, nodes) + "timeout n1\ntimeout n2\ntimeout n3\n");
    }

    let mut states = vec![NodeState::Running; nodes];
    let mut clients = vec!["A"];
    text += "A writes X=0\n";
    for value in 1..=5 + random.below(35) {
        let index = random.below(nodes);
        let (node, other) = (format!("n{}", index + 1), format!("n{}", random.below(nodes) + 1));
        let reach = random
            .choose(&["", "", &format!(" reaching {other}"), &format!(" reaching {other} n1")])
            .to_owned();
        let route = random.choose(&["", &format!(" at {node}")]).to_owned() + &reach;
        let route = route + random.choose(&["", "", "", " without reply"]);
        let (client, key) = (random.choose(&["A", "B", "C"]), random.choose(&["X", "X", "\"Y\""]));

        let step = match (random.below(20), states[index]) {
            (kind @ 0..=8, _) => {
                clients.push(client);
                if kind < 4 {
                    format!("{client} writes {key}={value}{route}")
                } else {
                    format!("{client} reads {key}{route}")
                }
            }
            (9, _) => format!("{} retries{route}", random.choose(&clients)),
            (10 | 11, _) => format!(
                "{} {node}{reach}{}",
                random.choose(&["timeout", "promote"]),
                random.choose(&["", " until elected"])
            ),
            (12 | 13, _) => format!("deliver {node} to {other}{}", random.choose(&["", " once"])),
            (14, _) => random.choose(&["deliver all", "deliver all", "drop all", "show"]).to_owned(),
            (15, _) => random
                .choose(&[
                    "heal",
                    "heal",
                    &format!("partition {node}"),
                    &format!("clock {node} -1s"),
                    &format!("isolate {node}"),
                    &format!("cut {node} to n{}", (index + 1) % nodes + 1),
                    "pause A\ndeliver all\nresume A",
                    "crash A\nrestart A",
                ])
                .to_owned(),
            (16, _) => format!("wait {}{reach}", random.choose(&["3ms", "120ms", "700ms"])),
            (_, NodeState::Down) => {
                states[index] = NodeState::Running;
                format!("restart {node}")
            }
            (17, NodeState::Running) => {
                states[index] = NodeState::Paused;
                format!("pause {node}")
            }
            (17 | 18, NodeState::Paused) => {
                states[index] = NodeState::Running;
                format!("resume {node}")
            }
            _ => {
                states[index] = NodeState::Down;
                format!("crash {node}")
            }
        };
        writeln!(text, "{step}").expect("a string grows");
    }
    text
}

/// Inserts steps about pending syncs, single messages, copies, single timers and frozen clocks after the first operation.
fn with_fine_steps(script: &str, random: &mut Random) -> String {
    let (start, steps) = script.split_once("A writes X=0\n").expect("a first operation");
    let mut text = format!("{start}A writes X=0\n");
    for (step, value) in steps.lines().zip(100..) {
        let (node, other) = (random.below(3) + 1, random.below(3) + 1);
        let added = match random.below(16) {
            0 => format!("D writes X={value} at n{node} without sync\n"),
            1 | 2 => format!("sync n{node}\n"),
            3 => "duplicate all\n".to_owned(),
            4 => format!("deliver message 2 from n{node} to n{other}\n"),
            5 => format!("fire Heartbeat at n{node}\n"),
            // No time passes, so a lease remains safe.
            6 => format!("clock n{node} freeze\nclock n{node} resume\n"),
            _ => String::new(),
        };
        writeln!(text, "{added}{step}").expect("a string grows");
    }
    text
}

/// Runs random scripts, checks that each ends and replays exactly, and returns each script with its status and its output.
fn run_scripts(strategy: &str) -> Vec<(String, Severity, String)> {
    let count = std::env::var("ANACHRON_SCRIPTS")
        .map_or(if runs_all_cases() { 100 } else { 10 }, |count| count.parse().expect("a number"));
    let interrupt = AtomicBool::new(false);
    let run = |seed| {
        let random = &mut Random(seed + strategy.bytes().map(u64::from).sum::<u64>() * 1_000);
        let text = script(strategy, random);
        let text = if seed % 2 == 0 { text } else { with_fine_steps(&text, random) };
        let source = Source::parse(&*text).and_then(|source| source.with_changes(&[], &[]));
        let source = source.unwrap_or_else(|error| panic!("{error}\n{text}"));
        let runner = Runner::new(&source, &source.scenario.variants[0])
            .unwrap_or_else(|error| panic!("{error}\n{text}"));
        let report = runner.run(&interrupt).expect("nothing interrupts the run");

        assert_eq!(report.stopped_after_steps(), None, "{text}");
        assert!(report.run().trial.panic().is_none(), "{text}\n{report}");
        report.self_check().unwrap_or_else(|error| panic!("{error}\n{text}"));
        (text, report.status(), report.to_string())
    };
    (0..count).map(run).collect()
}

#[test]
fn random_scripts_expose_weaker_strategies() {
    let options = [
        "single-leader replication=synchronous after_promotion=serve-alone reads=any",
        "lamport lamport_rule=max-plus-one",
    ];
    let runs: Vec<_> = WEAKER.into_iter().chain(options).flat_map(run_scripts).collect();
    let violations = runs.iter().filter(|(_, status, _)| *status == Severity::Violation).count();
    assert!(10 * violations > runs.len(), "only {violations} of {} scripts had a violation", runs.len());
}

mod slow {
    use super::*;

    #[test]
    fn random_scripts_never_accuse_a_linearizable_strategy() {
        for strategy in LINEARIZABLE {
            let runs = run_scripts(strategy);
            for (script, status, output) in &runs {
                assert!(matches!(status, Severity::Pass | Severity::Empty), "{script}\n{output}");
            }

            let passes = runs.iter().filter(|(_, status, _)| *status == Severity::Pass).count();
            assert!(2 * passes > runs.len(), "{strategy}: only {passes} scripts had a successful operation");
        }
    }
}
