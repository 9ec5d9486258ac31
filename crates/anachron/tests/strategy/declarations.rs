//! Every command honours what a custom strategy declares, and explains its runs truthfully.

use std::collections::BTreeMap;
use std::fmt::Debug;

use anachron::runs::{Runner, Severity};
use anachron::scenarios::{Flags, Source};
use anachron::strategy::description::{Description, Promises, Subject};
use anachron::strategy::*;
use anachron::studies::{CampaignOptions, Evaluator, ExploreSettings, Render as _, Status, strategy_table};
use anachron::sweeps::{Options as SweepOptions, Results, Sweep};
use anachron::types::mode::{NodePosition, PaperCost, RequestTargets};
use anachron_report::Style;

use super::{NEVER_INTERRUPTED, starter};

#[derive(Clone, Copy, PartialEq, Debug)]
enum Variant {
    Correct,
    HidesState,
    BreaksPromise,
    StoresMismatch,
    ReadsAnywhere,
}

/// The first node serves the requests. It sends each value to every node once, so nothing repairs a copy that was lost.
#[derive(Debug)]
struct Push {
    variant: Variant,
    values: BTreeMap<Key, Value>,
    replies: BTreeMap<RequestId, Reply>,
}

#[derive(Clone, Hash, Debug)]
enum Message {
    Forward(Request),
    Copy(Key, Value),
}

impl Push {
    fn apply(&mut self, request: &Request) -> Option<Reply> {
        let old = self.values.get(&request.key).cloned().unwrap_or_default();
        let (new, reply) = match &request.operation {
            Operation::Write(value) => (value.clone(), Reply::Done),
            Operation::CompareAndSet { expected, new } => {
                let stores = *expected == old || self.variant == Variant::StoresMismatch;
                (if stores { new.clone() } else { old.clone() }, Reply::Answer(*expected == old))
            }
            _ => return None,
        };
        self.values.insert(request.key, new);
        self.replies.insert(request.id, reply.clone());
        Some(reply)
    }
}

impl Replica for Push {
    type Config = Variant;
    type Message = Message;
    type Timer = ();
    type Record = Request;

    fn boot(&variant: &Variant, disk: Disk<'_, Request>, cx: &mut Context<'_, Self>) -> Self {
        let mut replica = Self { variant, values: BTreeMap::new(), replies: BTreeMap::new() };
        for request in disk.records {
            replica.apply(request);
        }
        cx.sync();
        replica
    }

    fn on_client(&mut self, request: Request, cx: &mut Context<'_, Self>) {
        let is_read = request.operation == Operation::Read;
        if cx.me() != NodeId(0) && !(is_read && self.variant == Variant::ReadsAnywhere) {
            return cx.send(NodeId(0), Message::Forward(request));
        }
        let reply = if is_read {
            Reply::Value(self.values.get(&request.key).cloned().unwrap_or_default())
        } else if let Some(reply) = self.replies.get(&request.id) {
            reply.clone()
        } else {
            let Some(reply) = self.apply(&request) else {
                return cx.refuse(request.id, Refusal::Unsupported);
            };
            cx.append(request.clone());
            cx.sync();
            for node in (0..cx.nodes()).map(NodeId::from_index) {
                cx.send(node, Message::Copy(request.key, self.values[&request.key].clone()));
            }
            reply
        };
        cx.reply_after_sync(cx.appended(), request.id, Answer::Ok(reply));
    }

    fn on_message(&mut self, _: NodeId, message: Message, cx: &mut Context<'_, Self>) {
        match message {
            Message::Forward(request) => self.on_client(request, cx),
            Message::Copy(key, value) if cx.me() != NodeId(0) => _ = self.values.insert(key, value),
            Message::Copy(..) => {}
        }
    }

    fn on_timer(&mut self, (): (), _: &mut Context<'_, Self>) {}

    fn view(&self) -> View {
        View::default()
    }

    fn whole_state(&self) -> Option<&dyn Debug> {
        (self.variant != Variant::HidesState).then_some(self)
    }

    fn contents(&self) -> Vec<(Key, Value)> {
        self.values.clone().into_iter().collect()
    }

    fn upholds(&self, _: &Message, _: NodeId) -> Option<bool> {
        Some(self.variant != Variant::BreaksPromise || self.replies.len() < 3)
    }
}

const MODE: Mode = Mode { name: "push", goes_on: Some(RequiredLinks::All), ..Mode::BASE };
const DIVERGENT: Mode = Mode { at_rest: Convergence::MayDiffer, ..MODE };
/// The second node forwards a read, which takes one delay.
const FORWARDED: Mode =
    Mode { asks: RequestTargets { write: NodePosition::First, read: NodePosition::Second }, ..DIVERGENT };

macro_rules! push {
    ($variant:ident, $mode:expr) => {
        StrategyEntry {
            modes: const { &[$mode] },
            ..StrategyEntry::new("push", |_| Ok(Box::new(Configured::<Push>(Variant::$variant))))
        }
    };
}

/// Defines a description whose mode and promises each may or may not claim convergence.
macro_rules! described {
    ($name:ident, $mode:expr, catches_up: $catches_up:literal) => {
        static $name: Description = Description::new(
            StrategyEntry {
                modes: &[$mode],
                ..StrategyEntry::new("push", |options| {
                    $name.configure(options, |_| Ok(Box::new(Configured::<Push>(Variant::Correct))))
                })
            },
            &[],
            |_: Subject<'_>| {
                let mut promises = Promises::state_machine(true);
                promises.tolerates_minority = false;
                promises.catches_up = $catches_up;
                promises
            },
        );
    };
}

described!(CLAIMS_CONVERGENCE, MODE, catches_up: true);
described!(DISCLAIMS_IN_PROMISES, MODE, catches_up: false);
described!(DISCLAIMS_IN_MODE, DIVERGENT, catches_up: true);
described!(READS_IN_A_ROUND, Mode { read: PaperCost::ROUND, ..FORWARDED }, catches_up: false);
described!(READS_LOCALLY, Mode { read: PaperCost::LOCAL, ..FORWARDED }, catches_up: false);

fn table(entry: StrategyEntry) -> &'static [StrategyEntry] {
    strategy_table(&[entry]).unwrap().leak()
}

fn evaluator(entry: StrategyEntry) -> Evaluator<'static> {
    let mut evaluator = Evaluator::default();
    evaluator.strategies = table(entry);
    evaluator
}

/// Returns the status and the text of `anachron campaign`.
fn search(entry: StrategyEntry, generator: Generator, seeds: u64) -> (Status, String) {
    let evaluator = evaluator(entry);
    let mut options = CampaignOptions::default();
    options.generator = generator;
    let mut search = SweepOptions::default();
    search.seeds = Some(0..seeds);
    let modes = evaluator.modes_named(&[entry.name]).unwrap();
    let mut sweep = evaluator.plan_campaign(&modes, &options, &search).unwrap();
    let results = evaluator.run_campaign(&mut sweep, &options).unwrap();
    (results.status(), results.text(Style::default()))
}

/// Returns the results of `anachron sweep --strategy push --faults partition`.
fn sweep_flags(entry: StrategyEntry) -> Results {
    let mut flags = Flags::default();
    flags.strategies = vec![entry.name.to_owned()];
    flags.faults = vec!["partition".to_owned()];
    let mut options = SweepOptions::default();
    options.seeds = Some(0..20);
    Sweep::new(&flags.to_source(table(entry)).unwrap(), &options).unwrap().run().unwrap()
}

fn load(entry: StrategyEntry, text: &str) -> Source {
    let mut source = Source::parse(text).unwrap();
    source.strategies = table(entry);
    source
}

/// Returns the words of `anachron run`, on one line.
fn explain(source: &Source) -> String {
    let report = Runner::new(source, source.variant(None).unwrap()).unwrap().run(&NEVER_INTERRUPTED).unwrap();
    assert_eq!(report.status(), Severity::Violation);
    report.to_string().split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
fn convergence_is_disclaimed_once_for_every_search() {
    for (description, converges) in
        [(&CLAIMS_CONVERGENCE, true), (&DISCLAIMS_IN_PROMISES, false), (&DISCLAIMS_IN_MODE, false)]
    {
        for generator in [Generator::Chaos, Generator::Full] {
            let (status, text) = search(description.entry, generator, 25);
            assert_eq!(status == Status::Pass, !converges, "{generator:?}: {text}");

            let campaign = campaign::<Push>(Variant::Correct).description(description).generator(generator);
            let findings = campaign.seeds(0..25).run().unwrap();
            assert_eq!(findings.passed(), !converges, "{generator:?}: {findings}");
        }
    }
}

#[test]
fn a_sweep_of_flags_checks_promises() {
    let failed_runs = |entry| sweep_flags(entry).rows().next().unwrap().summary().unsound;
    assert_eq!(failed_runs(push!(Correct, DIVERGENT)), 0);
    assert!(failed_runs(push!(BreaksPromise, DIVERGENT)) > 0);
}

#[test]
fn a_sweep_replays_only_a_divergence_that_the_mode_forbids() {
    assert_eq!(sweep_flags(push!(Correct, DIVERGENT)).replay_commands().len(), 0);
    assert_eq!(sweep_flags(push!(Correct, MODE)).replay_commands().len(), 1);
}

#[test]
fn a_mode_is_held_to_the_costs_that_it_declares() {
    for (entry, passes) in [
        (push!(Correct, FORWARDED), true),
        (push!(Correct, Mode { read: PaperCost::ROUND, ..FORWARDED }), true),
        (push!(Correct, Mode { read: PaperCost::LOCAL, ..FORWARDED }), false),
    ] {
        let (status, text) = search(entry, Generator::Chaos, 3);
        assert_eq!(status == Status::Pass, passes, "{text}");
    }
    for (description, passes) in [(&READS_IN_A_ROUND, true), (&READS_LOCALLY, false)] {
        let findings = campaign::<Push>(Variant::Correct).description(description).seeds(0..3).run().unwrap();
        assert_eq!(findings.failures.is_empty(), passes, "{findings}");
    }
}

#[test]
fn the_starter_passes_without_notes_on_what_it_lacks_by_design() {
    let config =
        starter::replica::Config { poll_interval: VirtualDuration::millis(50), initial: Initial::default() };
    let findings =
        campaign::<starter::replica::Store>(config).description(&starter::description::DESCRIPTION);
    let text = findings.seeds(0..40).run().unwrap().to_string();
    for absent in ["without a retry", "leader", "election", "audited_log"] {
        assert!(!text.contains(absent), "{absent}: {text}");
    }
    assert!(text.contains("`claims`"), "{text}");
}

#[test]
fn a_cause_names_the_failed_swap_that_stored_a_value() {
    let text = r#"{"model": "cas-register", "strategy": "push", "cluster": {"nodes": 1}, "clients": [{"name": "A", "operations": [
        {"at": "10ms", "f": "write", "arg": 1}, {"at": "30ms", "f": "write", "arg": 2},
        {"at": "50ms", "f": "cas", "arg": [3, 1]}, {"at": "70ms", "f": "read"}
    ]}]}"#;
    let text = explain(&load(push!(StoresMismatch, MODE), text));
    let cause = text.split_once("Cause").unwrap().1;
    assert!(
        cause.contains("overwrote") && cause.contains("compare-and-set") || cause.contains("cas"),
        "{text}"
    );
    assert!(!cause.contains("with op1") && !cause.contains("from op1"), "{text}");
}

#[test]
fn a_message_to_its_own_sender_is_never_called_delayed() {
    let text = r#"{"strategy": "push", "cluster": {"nodes": 2}, "clients": [
        {"name": "A", "node": "n1", "operations": [{"at": "10ms", "f": "write", "arg": 1}]},
        {"name": "B", "node": "n2", "operations": [{"at": "50ms", "f": "read"}]}
    ], "faults": [{"at": "0ms", "slow-link": {"from": "nodes", "to": "nodes", "extra": "200ms"}}]}"#;
    let text = explain(&load(push!(ReadsAnywhere, MODE), text));
    assert!(text.contains("from n1 to n2 was delayed"), "{text}");
}

#[test]
fn explore_merges_equal_states_of_a_replica_that_shows_them() {
    let text = r#"{"strategy": "push", "cluster": {"nodes": 3}, "clients": [
        {"name": "A", "node": "n1", "operations": [{"at": "10ms", "f": "write", "arg": 1}, {"at": "30ms", "f": "write", "arg": 1}]},
        {"name": "B", "node": "n2", "operations": [{"at": "50ms", "f": "read"}]}
    ]}"#;
    let states = |entry| {
        let source = load(entry, text);
        let result = evaluator(entry)
            .explore(&source, source.variant(None).unwrap(), ExploreSettings::default())
            .unwrap();
        assert_eq!(result.status(), Status::Pass);
        result.states()
    };
    assert!(states(push!(Correct, MODE)) < states(push!(HidesState, MODE)));
}
