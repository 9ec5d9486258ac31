//! Benchmarks Anachron's model checker against stateright, in states per CPU second.
//!
//! ```text
//! cargo run --release --manifest-path comparisons/checkers/Cargo.toml --bin orders > reports/exploration.md
//! ```
//!
//! The shared benchmark is a three-node ABD register (Attiya, Bar-Noy and Dolev, 1995) with two clients, each of which writes and then
//! reads. Links deliver messages in order, as they do in stateright. stateright explores the model in this file, while Anachron explores
//! the implementation that its simulator runs.

use std::borrow::Cow;
use std::collections::BTreeMap;

use anachron_experiment::explore::{Outcome, Settings, explore};
use anachron_experiment::strategy::STRATEGIES;
use anachron_scenario::Scenario;
use stateright::actor::register::{RegisterActor, RegisterMsg};
use stateright::actor::{Actor, ActorModel, Id, Network, Out};
use stateright::semantics::LinearizabilityTester;
use stateright::semantics::register::Register;
use stateright::{Checker, Expectation, Model};

const SERVERS: usize = 3;

// --- the protocol as a model for stateright ---

/// When a value was written: a counter, and the server that gave it.
type Stamp = (u64, u64);

/// What servers say to each other, each about one request.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Said {
    Ask(u64),
    Have(u64, Stamp, char),
    Keep(u64, Stamp, char),
    Kept(u64),
}

/// What a server does for a client.
#[derive(Clone, PartialEq, Hash, Debug)]
struct Job {
    request: u64,
    client: Id,
    /// `None` for a read.
    writes: Option<char>,
    /// What other servers have, until a majority has answered.
    found: BTreeMap<Id, (Stamp, char)>,
    /// Who keeps the value, once it is chosen.
    kept: Option<Vec<Id>>,
}

#[derive(Clone, PartialEq, Hash, Debug)]
struct Holds {
    stamp: Stamp,
    value: char,
    job: Option<Job>,
}

#[derive(Clone, Debug)]
struct Server;

impl Server {
    fn others(id: Id) -> impl Iterator<Item = Id> {
        (0..SERVERS).map(Id::from).filter(move |other| *other != id)
    }

    /// The second round, once a majority has told what it has.
    fn choose(id: Id, holds: &mut Holds, out: &mut Out<Self>) {
        let Some(job) = &mut holds.job else { return };
        if job.kept.is_some() || job.found.len() <= SERVERS / 2 {
            return;
        }
        let newest = *job.found.values().max().expect("a majority is somebody");
        let (stamp, value) = match job.writes {
            Some(value) => ((newest.0.0 + 1, usize::from(id) as u64), value),
            None => newest,
        };
        job.kept = Some(vec![id]);
        if stamp > holds.stamp {
            (holds.stamp, holds.value) = (stamp, value);
        }
        for other in Self::others(id) {
            out.send(other, RegisterMsg::Internal(Said::Keep(job.request, stamp, value)));
        }
    }
}

impl Actor for Server {
    type Msg = RegisterMsg<u64, char, Said>;
    type State = Holds;
    type Timer = ();
    type Random = ();
    type Storage = ();

    fn on_start(&self, _: Id, _: &Option<()>, _: &mut Out<Self>) -> Holds {
        Holds { stamp: (0, 0), value: '?', job: None }
    }

    fn on_msg(&self, id: Id, state: &mut Cow<'_, Holds>, from: Id, message: Self::Msg, out: &mut Out<Self>) {
        let about = |job: &Option<Job>, request| job.as_ref().is_some_and(|job| job.request == request);
        match message {
            RegisterMsg::Put(request, _) | RegisterMsg::Get(request) if state.job.is_none() => {
                let writes = if let RegisterMsg::Put(_, value) = message { Some(value) } else { None };
                let found = BTreeMap::from([(id, (state.stamp, state.value))]);
                state.to_mut().job = Some(Job { request, client: from, writes, found, kept: None });
                for other in Self::others(id) {
                    out.send(other, RegisterMsg::Internal(Said::Ask(request)));
                }
            }
            RegisterMsg::Internal(Said::Ask(request)) => {
                out.send(from, RegisterMsg::Internal(Said::Have(request, state.stamp, state.value)));
            }
            RegisterMsg::Internal(Said::Have(request, stamp, value))
                if about(&state.job, request) && state.job.as_ref().is_some_and(|job| job.kept.is_none()) =>
            {
                let holds = state.to_mut();
                holds.job.as_mut().expect("it is about this job").found.insert(from, (stamp, value));
                Self::choose(id, holds, out);
            }
            RegisterMsg::Internal(Said::Keep(request, stamp, value)) => {
                if stamp > state.stamp {
                    let holds = state.to_mut();
                    (holds.stamp, holds.value) = (stamp, value);
                }
                out.send(from, RegisterMsg::Internal(Said::Kept(request)));
            }
            RegisterMsg::Internal(Said::Kept(request)) if about(&state.job, request) => {
                let holds = state.to_mut();
                let job = holds.job.as_mut().expect("it is about this job");
                let kept = job.kept.get_or_insert_default();
                kept.push(from);
                if kept.len() > SERVERS / 2 {
                    let newest = job.found.values().max().expect("a majority is somebody").1;
                    out.send(
                        job.client,
                        match job.writes {
                            Some(_) => RegisterMsg::PutOk(request),
                            None => RegisterMsg::GetOk(request, newest),
                        },
                    );
                    holds.job = None;
                }
            }
            _ => {}
        }
    }
}

/// States, and whether all of them are linearizable.
fn stateright() -> (usize, bool) {
    let first = LinearizabilityTester::new(Register('?'));
    let client = || RegisterActor::Client { put_count: 1, server_count: SERVERS };
    let checker = ActorModel::new((), first)
        .actors((0..SERVERS).map(|_| RegisterActor::Server(Server)))
        .actors([client(), client()])
        .init_network(Network::new_ordered([]))
        .property(Expectation::Always, "linearizable", |_, state| {
            stateright::semantics::ConsistencyTester::<Id, Register<char>>::is_consistent(&state.history)
        })
        .record_msg_in(RegisterMsg::record_returns)
        .record_msg_out(RegisterMsg::record_invocations)
        .checker()
        .threads(1)
        .spawn_bfs()
        .join();
    (checker.unique_state_count(), checker.discoveries().is_empty())
}

// --- the same with Anachron's replicas ---

/// Each of two clients writes and then reads, at the servers that stateright's clients ask.
const ABD: &str = r#"{
  "id": "orders-abd", "title": "ABD", "story": "Two clients write and read.", "notice": "-", "source": "-", "model": "register",
  "cluster": { "nodes": 3 },
  "clients": [
    { "name": "A", "operations": [{ "at": "0ms", "f": "write", "arg": 1, "node": "n1" }, { "at": "0ms", "f": "read", "node": "n2" }] },
    { "name": "B", "operations": [{ "at": "0ms", "f": "write", "arg": 2, "node": "n2" }, { "at": "0ms", "f": "read", "node": "n3" }] }
  ],
  "duration": "1s",
  "variants": [{ "name": "abd", "title": "ABD", "strategy": { "name": "abd" }, "expect": { "verdict": "linearizable" } }]
}"#;

/// A write and a read under Raft, with whichever node they find.
const RAFT: &str = r#"{
  "id": "orders-raft", "title": "Raft", "story": "A writes, B reads.", "notice": "-", "source": "-", "model": "register",
  "cluster": { "nodes": 3 },
  "clients": [
    { "name": "A", "operations": [{ "at": "0ms", "f": "write", "arg": 1 }] },
    { "name": "B", "operations": [{ "at": "0ms", "f": "read" }] }
  ],
  "duration": "1s",
  "variants": [{ "name": "raft", "title": "Raft", "strategy": { "name": "raft" }, "expect": { "verdict": "linearizable" } }]
}"#;

/// States, and whether nothing is wrong in any of them.
fn anachron(story: &str, settings: Settings, most: usize) -> (usize, bool) {
    let scenario = Scenario::parse(story).expect("the built-in scenario is valid");
    let found = explore(&STRATEGIES, &scenario, &scenario.variants[0], settings, &mut |far| far.states < most);
    let report = found.expect("the scenario can be model-checked").report;
    (report.progress.states, !matches!(report.outcome, Outcome::Wrong(..)))
}

/// How long this process and its threads have had a processor: the kernel counts hundredths of a second.
fn cpu_time() -> f64 {
    let told = std::fs::read_to_string("/proc/self/stat").expect("this benchmark requires `/proc/self/stat` (Linux)");
    let after_name = told.rsplit(')').next().expect("it is there");
    let ticks = after_name.split_whitespace().skip(11).take(2).map(|ticks| ticks.parse::<u32>().expect("a number"));
    f64::from(ticks.sum::<u32>()) / 100.0
}

/// What one run sees, and the processor time that it takes. A short one is repeated until it can be measured.
fn measured(run: &dyn Fn() -> (usize, bool)) -> (usize, f64) {
    let before = cpu_time();
    for runs in 1_u32.. {
        let (states, is_sound) = run();
        assert!(is_sound, "the model checker found an unexpected violation");
        let took = cpu_time() - before;
        if took >= 0.5 {
            return (states, took / f64::from(runs));
        }
    }
    unreachable!("time passes")
}

/// `AMD EPYC, 2 cores`
fn machine() -> String {
    let processors = std::fs::read_to_string("/proc/cpuinfo").unwrap_or_default();
    let model = processors.lines().find_map(|line| line.strip_prefix("model name")?.split(": ").nth(1));
    let cores = std::thread::available_parallelism().map_or(1, std::num::NonZero::get);
    format!("{}, {cores} cores", model.unwrap_or("unknown processor"))
}

const HEAD: &str = "# Model checker performance

Generated by `cargo run --release --manifest-path comparisons/checkers/Cargo.toml --bin orders > reports/exploration.md`; don't edit.";

const NOTES: &str = "
- **ABD**: three nodes and two clients, each of which writes and then reads. Links deliver messages in order, as they do in stateright.
- **Raft**: three nodes, one writer, one reader and two timeouts. The search stops at two million states.
- *All messages kept* disables the pruning of messages whose delivery would have no effect. There are then more states, but each is cheaper.
- stateright explores its own model of the protocol, while Anachron explores the implementation that its simulator runs. Their steps differ in
  granularity, so the state counts differ too.
- Each figure is the best of three interleaved runs, on one core of a shared machine.";

#[allow(clippy::cast_precision_loss)] // figures for people
fn main() {
    const MOST: usize = 2_000_000;
    let in_order = Settings { links_keep_order: true, ..Settings::default() };
    let elections = Settings { timeouts: Some(2), ..Settings::default() };
    let all = |settings: Settings| Settings { keeps_spent: true, ..settings };
    let rows: [(&str, &str, &dyn Fn() -> (usize, bool)); 5] = [
        ("ABD", "stateright 0.31.0", &stateright),
        ("ABD", "Anachron, all messages kept", &|| anachron(ABD, all(in_order), usize::MAX)),
        ("ABD", "Anachron", &|| anachron(ABD, in_order, usize::MAX)),
        ("Raft", "Anachron, all messages kept", &|| anachron(RAFT, all(elections), MOST)),
        ("Raft", "Anachron", &|| anachron(RAFT, elections, MOST)),
    ];
    let mut best = [(0, f64::INFINITY); 5];
    for _ in 0..3 {
        for ((_, _, run), best) in rows.iter().zip(&mut best) {
            let (states, took) = measured(run);
            *best = (states, took.min(best.1));
        }
    }
    println!("{HEAD} {}.\n", machine());
    println!("| Model | Checker | States | CPU s | Thousand states per CPU second |\n|-|-|-|-|-|");
    for ((world, explorer, _), (states, took)) in rows.iter().zip(best) {
        let speed = states as f64 / took;
        println!("| {world} | {explorer} | {states} | {took:.3} | {:.0} |", speed / 1e3);
    }
    println!("{NOTES}");
}
