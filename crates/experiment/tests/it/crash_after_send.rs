//! Tests that nodes persist state before they send a message that depends on it.
//!
//! A node must honour every vote, timestamp, token and response that it has sent. Each strategy therefore
//! runs in a small scenario, which is repeated for each message that a node sends: the sender crashes
//! immediately afterwards, loses its unsynced writes and restarts.
//!
//! Only one node receives the message, so that no other can remind the sender of it. Either the receiver gets
//! it immediately and is then isolated for 500 ms, or the message is delayed by 300 ms. Meanwhile, the sender
//! and the remaining nodes keep serving clients. The invariant monitor, the checker and the convergence check
//! detect whether it votes twice, reuses a timestamp or has lost an acknowledged write.
//!
//! The scenarios differ in one link that is down most of the time. Two candidates, leaders or coordinators
//! then cannot reach each other, and both depend on the third node.
//!
//! The release tier tries the first and last message of each kind on each link, and CI tries a seventh of those.
//! `ALL_SENDS=1 cargo test --release -p anachron-experiment --test it crash_after_send` tries all of them.

use std::collections::BTreeMap;
use std::ops::ControlFlow;
use std::sync::atomic::AtomicBool;

use anachron_checker::VerdictKind;
use anachron_experiment::check::{check_history, cores};
use anachron_experiment::sweep::in_order;
use anachron_experiment::watch::InvariantMonitor;
use anachron_experiment::{Experiment, campaign};
use anachron_scenario::Scenario;
use anachron_sim::{Distribution, Environment, Fault, ScheduledFault, UnsyncedTail};
use anachron_strategies::mode::{Cluster, Convergence, Crashes, Mode, Object};
use anachron_strategies::{StrategyEntry, modes};
use anachron_trace::{EventKind, Recorder};
use anachron_vocabulary::{Endpoint, NodeId, VirtualDuration, VirtualTime};
use serde_json::{Value as Json, json};

use crate::single_threaded;

/// The number of replicas.
const NODES: u16 = 3;

/// The latency between nodes.
const LATENCY: VirtualDuration = VirtualDuration::millis(1);

/// The interval in which sends are followed by a crash.
const CRASH_WINDOW: (VirtualTime, VirtualTime) = (VirtualTime(150_000_000), VirtualTime(800_000_000));

/// How long the receiver is isolated after it receives the message.
const ISOLATION: VirtualDuration = VirtualDuration::millis(500);

/// The additional latency of a delayed message.
const DELAY: VirtualDuration = VirtualDuration::millis(300);

/// Additional options for some modes, covering replication paths that no mode uses.
const EXTRA_OPTIONS: [(&str, &str); 8] = [
    ("leaderless-majorities", r#"{"siblings": "all", "read_repair": "background"}"#),
    ("leaderless-majorities", r#"{"versions": "version-vector", "hint_after": "20ms", "quorums": "sloppy"}"#),
    ("lamport-majorities", r#"{"read_repair": "background", "anti_entropy": "merkle-trees"}"#),
    ("multi-leader-causal", r#"{"topology": "circle"}"#),
    ("multi-leader-lamport", r#"{"topology": "star"}"#),
    ("multi-leader-siblings", r#"{"delivery": "fifo"}"#),
    ("raft-log", BASIC_RAFT),
    ("viewstamped", r#"{"check_quorum": false}"#),
];

const BASIC_RAFT: &str = r#"{"pre_vote": false, "check_quorum": false}"#;

/// A configured strategy in one scenario.
struct Case {
    mode: &'static Mode,
    experiment: Experiment,
}

/// A message that a node sent.
#[derive(Clone, Copy, Debug)]
struct SentMessage {
    at: VirtualTime,
    from: NodeId,
    to: Endpoint,
}

/// Returns a strategy's cases: one with all links up, and one for each choice of flapping link.
fn cases(entry: &StrategyEntry, mode: &'static Mode, extra: &str, injected_bug: Option<&str>) -> Vec<Case> {
    let choices = [None, Some([0, 1]), Some([1, 2]), Some([0, 2])];
    let case = |flapping_link| {
        let text = scenario_text(entry, mode, extra, injected_bug, flapping_link);
        let scenario =
            Scenario::parse(&text).unwrap_or_else(|errors| panic!("{}: {errors}\n{text}", mode.name));
        let experiment = Experiment::new(&scenario, &scenario.variants[0])
            .unwrap_or_else(|error| panic!("{}: {error}", mode.name));
        Case { mode, experiment }
    };
    choices.into_iter().map(case).collect()
}

fn scenario_text(
    entry: &StrategyEntry,
    mode: &Mode,
    extra: &str,
    injected_bug: Option<&str>,
    flapping_link: Option<[usize; 2]>,
) -> String {
    let names = mode.cluster.names(NODES);
    let mut options = campaign::mode_options(mode, NODES);
    // Short timeouts produce more elections.
    for (name, value) in [
        ("election_timeout", json!(["50ms", "100ms"])),
        ("view_change_timeout", json!(["50ms", "100ms"])),
        ("heartbeat_interval", json!("15ms")),
    ] {
        if entry.options.iter().any(|option| option.name == name) {
            options[name] = value;
        }
    }
    let Json::Object(extra) = serde_json::from_str(extra).expect("options") else {
        panic!("expected a JSON object: {extra}")
    };
    extra.into_iter().for_each(|(name, value)| options[name] = value);
    // Crash all nodes early, so that the crashes under test hit nodes that have restarted before and have
    // already been assigned a disk ID. The crash at 42 ms also loses the writes just before it.
    let mut faults = vec![json!({"at": "0ms", "crash": {"nodes": "nodes", "restart": "1ms"}})];
    if mode.crashes == Crashes::Restart {
        faults.push(json!({"at": "42ms", "crash": {"nodes": "nodes", "restart": "44ms"}}));
    }
    if let Some([from, to]) = flapping_link {
        // The link is down long enough for a follower to time out, and up long enough for it to catch up.
        faults.push(json!({
            "at": "60ms", "until": "1300ms",
            "flapping": {"from": names[from], "to": names[to], "both_ways": true, "period": "130ms", "down": "3/5"},
        }));
    }
    // Either make all nodes start an election simultaneously, or isolate the leader first briefly and then
    // for longer.
    if flapping_link.is_some() && mode.crashes == Crashes::Restart {
        faults.push(json!({"at": "350ms", "crash": {"nodes": "nodes", "restart": "352ms"}}));
    } else {
        faults.push(json!({"at": "350ms", "until": "420ms", "isolate": "leader"}));
        faults.push(json!({"at": "550ms", "until": "750ms", "isolate": "leader"}));
    }
    if mode.cluster == Cluster::Locks {
        // A worker acquires a lock and loses it, and its writes reach the resource late.
        let [locks, resource, worker] = [&names[..3], &names[3..4], &names[4..5]];
        faults.push(json!({"at": "100ms", "slow-link": {"from": worker, "to": resource, "extra": "300ms"}}));
        faults.push(json!({
            "at": "200ms", "flapping": {"from": worker, "to": locks, "both_ways": true, "period": "400ms", "down": "3/5"},
        }));
    }
    json!({
        "id": "crash-after-send", "title": mode.name, "story": "A node crashes after a send.", "notice": "No violation occurs.",
        "source": mode.source, "model": mode.object.model(),
        "duration": "2000ms", "afterwards": {"heal": true, "settle": "1s"},
        "cluster": {
            "nodes": names,
            "network": {"latency": "1ms", "clients": {"latency": "100us"}},
            "disk": {"sync": "6ms"},
        },
        "clients": clients(mode),
        "faults": faults,
        "variants": [{
            "name": mode.name, "title": entry.summary, "expect": {"verdict": "linearizable"},
            "strategy": {"name": entry.name, "options": options, "weakenings": injected_bug.into_iter().collect::<Vec<_>>()},
        }],
    })
    .to_string()
}

/// Returns clients that repeat this round: a write at one node, reads at all nodes before the write is
/// synced, and a second write at the same node, which may have crashed in between.
fn clients(mode: &Mode) -> Vec<Json> {
    let [update, query] = mode.object.operations();
    // A lock service serves one client at a time.
    let (round_ms, timeout) = if mode.cluster == Cluster::Locks { (160, "500ms") } else { (40, "60ms") };
    let entry_nodes = mode.cluster.entry_nodes(NODES);
    let mut clients = Vec::new();
    for (number, node) in entry_nodes.iter().enumerate() {
        let is_turn = |round: &usize| round % entry_nodes.len() == number;
        let rounds = || 0..1300 / round_ms;
        // Each node accepts a write just before the crash at 42 ms.
        let early = std::iter::once(39);
        let first: Vec<usize> =
            early.chain(rounds().filter(is_turn).map(|round| 60 + round_ms * round)).collect();
        let second = rounds().filter(is_turn).map(|round| 60 + round_ms * round + 15).collect();
        let reads = rounds().map(|round| 60 + round_ms * round + 1 + number).collect();
        for (name, f, times) in
            [("first", update, first), ("second", update, second), ("reads", query, reads)]
        {
            let operation = |(index, at): (usize, &usize)| {
                let mut operation = json!({"at": format!("{at}ms"), "f": f, "key": "x"});
                if f == update && mode.object != Object::Lock {
                    // Use decreasing values, because the greater value wins if two writes have the same
                    // timestamp.
                    operation["arg"] = json!(100 * (999 - index) + 10 * number + name.len());
                }
                operation
            };
            let times: Vec<usize> = times;
            clients.push(json!({
                "name": format!("{name}{number}"), "node": node, "timeout": timeout,
                "retry": {"attempts": 1, "after_timeout": "give-up"},
                "operations": times.iter().enumerate().map(operation).collect::<Vec<_>>(),
            }));
        }
    }
    clients
}

/// Returns the messages that nodes send in the crash window: all of them, or the first and last of each kind
/// on each link.
fn sent_messages(case: &Case, environment: &Environment, all_sends: bool) -> Vec<SentMessage> {
    let mut recorder = Recorder::default();
    case.experiment.strategy.simulate(environment, &mut recorder, &AtomicBool::new(false));
    let mut kinds: BTreeMap<(NodeId, Endpoint, String), Vec<SentMessage>> = BTreeMap::new();
    for event in recorder.events {
        let EventKind::Sent { from: Endpoint::Node(from), to, summary, .. } = event.what else { continue };
        if (CRASH_WINDOW.0..CRASH_WINDOW.1).contains(&event.time) {
            let send = SentMessage { at: event.time, from, to };
            kinds.entry((from, to, summary.kind.to_string())).or_default().push(send);
        }
    }
    let chosen = |sends: Vec<SentMessage>| {
        let last = sends.len() - 1;
        let is_chosen = move |index: usize| all_sends || [0, last].contains(&index);
        sends.into_iter().enumerate().filter(move |(index, _)| is_chosen(*index)).map(|(_, send)| send)
    };
    kinds.into_values().flat_map(chosen).collect()
}

/// Returns a copy of the environment in which the sender crashes right after `send`, and the message is
/// delayed if `is_delayed`.
fn with_crash_after(environment: &Environment, send: SentMessage, is_delayed: bool) -> Environment {
    let tick = VirtualDuration::nanos(1);
    let after_send = send.at + tick;
    let arrived = after_send + LATENCY;
    let nodes = |except: &[NodeId]| -> Vec<Endpoint> {
        (0..environment.nodes).map(NodeId).filter(|node| !except.contains(node)).map(Endpoint::Node).collect()
    };
    let fault =
        |at, until, fault| ScheduledFault { at, until: Some(until), fault, label: "after a send".into() };
    let mut environment = environment.clone();
    let tail = UnsyncedTail::Lose;
    environment.faults.push(fault(
        after_send,
        after_send + LATENCY,
        Fault::Crash { node: send.from, tail, wipe: false },
    ));
    let others = match send.to {
        Endpoint::Node(to) => nodes(&[send.from, to]),
        Endpoint::Client(_) => nodes(&[send.from]),
    };
    environment.faults.push(fault(
        after_send,
        arrived + tick,
        Fault::Cut { from: vec![Endpoint::Node(send.from)], to: others },
    ));
    match send.to {
        Endpoint::Node(to) if is_delayed => {
            let extra = Distribution::Constant(DELAY);
            let (from, to) = (vec![Endpoint::Node(send.from)], vec![Endpoint::Node(to)]);
            environment.faults.push(fault(send.at, after_send, Fault::Slow { from, to, extra }));
        }
        Endpoint::Node(to) => {
            let groups = vec![vec![Endpoint::Node(to)], nodes(&[to])];
            environment.faults.push(fault(arrived, arrived + ISOLATION, Fault::Partition { groups }));
        }
        Endpoint::Client(_) => {}
    }
    environment
}

/// Runs a case and describes the first violation, if there is one.
fn find_violation(case: &Case, environment: &Environment) -> Option<String> {
    let never_interrupted = AtomicBool::new(false);
    let mut monitor = InvariantMonitor::default();
    let run = case.experiment.strategy.simulate(environment, &mut monitor, &never_interrupted);
    if let Some(violation) = monitor.into_violations(case.mode.keeps_commits).first() {
        return Some(violation.to_string());
    }
    if case.mode.is_linearizable() {
        let verdict =
            check_history(&run.history, &case.experiment.options, single_threaded(), &never_interrupted)
                .expect("the history matches its model");
        if verdict.kind() != VerdictKind::Linearizable {
            return Some(verdict.kind().to_string());
        }
    }
    let final_state = run.rest.as_ref()?;
    let agrees = final_state.converged || case.mode.convergence() != Convergence::AllAgree;
    (!agrees).then(|| format!("replicas diverge after healing: {:?}", final_state.contents))
}

/// Returns the first violation that a crash after a send causes, and the number of crashes tried. Tries every `step`th
/// message, from another offset in each case.
fn try_crashes(cases: &[Case], all_sends: bool, step: usize) -> (Option<String>, usize) {
    let mut crashes = 0;
    for (number, case) in cases.iter().enumerate() {
        let environment = case.experiment.environment(1);
        if let Some(violation) = find_violation(case, &environment) {
            return (Some(format!("case {number}, without another crash: {violation}")), crashes);
        }
        let sends: Vec<SentMessage> = sent_messages(case, &environment, all_sends)
            .into_iter()
            .skip(number % step)
            .step_by(step)
            .collect();
        crashes += sends.len();
        let mut first_violation = None;
        let work = |index: u64| {
            let send = sends[usize::try_from(index).expect("an index")];
            let delays = if matches!(send.to, Endpoint::Node(_)) { &[false, true][..] } else { &[false] };
            Some(delays.iter().find_map(|&is_delayed| {
                let violation = find_violation(case, &with_crash_after(&environment, send, is_delayed))?;
                let delay_note = if is_delayed { ", which arrives late" } else { "" };
                Some(format!("case {number}, {send:?}{delay_note}: {violation}"))
            }))
        };
        let never_interrupted = AtomicBool::new(false);
        in_order(0..sends.len() as u64, cores(), &never_interrupted, &work, &mut |violation: Option<
            String,
        >| {
            first_violation = violation;
            if first_violation.is_some() { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        });
        if first_violation.is_some() {
            return (first_violation, crashes);
        }
    }
    (None, crashes)
}

mod slow {
    use super::*;

    #[test]
    fn correct_strategies_tolerate_crash_after_send() {
        let standard = modes().map(|(entry, mode)| (entry, mode, "{}"));
        let extra = EXTRA_OPTIONS.iter().map(|(name, extra)| {
            let (entry, mode) = campaign::find(name).expect("the mode is built in");
            (entry, mode, *extra)
        });
        let all_sends = std::env::var_os("ALL_SENDS").is_some();
        let step = if all_sends { 1 } else { test_support::cases(7, 1) };
        let mut total_crashes = 0;
        let mut failures = Vec::new();
        for (entry, mode, extra) in standard.chain(extra) {
            let (violation, crashes) = try_crashes(&cases(entry, mode, extra, None), all_sends, step);
            println!("{} {extra}: {crashes} crashes {violation:?}", mode.name);
            assert!(crashes > 20 / step, "{}: only {crashes} sends were tested", mode.name);
            total_crashes += crashes;
            failures.extend(violation.map(|violation| format!("{} {extra}: {violation}", mode.name)));
        }
        println!("{total_crashes} crashes, each after another send");
        assert!(failures.is_empty(), "{}", failures.join("\n"));
    }

    /// Shows that the test above can detect missing persistence.
    #[test]
    fn detects_injected_persistence_bugs() {
        let mut missed = Vec::new();
        for (mode, extra, injected_bug) in [
            ("abd", "{}", "abd-found-before-sync"),
            (
                "leaderless-majorities",
                r#"{"siblings": "all", "read_repair": "background"}"#,
                "leaderless-repair-before-sync",
            ),
            ("chain", "{}", "chain-forward-before-sync"),
            ("raft-log", BASIC_RAFT, "raft-vote-not-persisted"),
            ("raft-log", BASIC_RAFT, "raft-vote-written-apart"),
            ("raft-log", BASIC_RAFT, "raft-own-vote-not-persisted"),
            ("raft-log", "{}", "raft-term-not-persisted"),
            ("raft-log", "{}", "raft-ack-before-fsync"),
            ("raft-lease", "{}", "raft-restarted-voter-ignores-lease"),
            ("multi-paxos", "{}", "paxos-promise-not-persisted"),
            ("multi-paxos", "{}", "paxos-ballot-reuse"),
            ("viewstamped", r#"{"check_quorum": false}"#, "vr-amnesiac-replica-counts"),
            ("lease-lock-raft", "{}", "resource-fence-in-memory"),
        ] {
            let (entry, mode) = campaign::find(mode).expect("the mode is built in");
            let (violation, crashes) = try_crashes(&cases(entry, mode, extra, Some(injected_bug)), true, 1);
            println!("{injected_bug}: {crashes} crashes, {violation:?}");
            if violation.is_none() {
                missed.push(injected_bug);
            }
        }
        assert!(missed.is_empty(), "undetected bugs: {}", missed.join(", "));
    }
}
