//! Benchmarks Anachron's model checker against stateright, in states per CPU second.
//!
//! ```text
//! cargo run --release --manifest-path comparisons/checkers/Cargo.toml --bin model-checkers > reports/exploration.md
//! ```
//!
//! The shared benchmark is a three-node ABD register (Attiya, Bar-Noy and Dolev, 1995) with two clients, each of which
//! writes and then reads. Both checkers are configured with FIFO links. stateright explores the model in this file,
//! while Anachron explores the implementation that its simulator runs. Anachron is also measured on Raft, for which
//! there is no stateright model here.

use std::borrow::Cow;
use std::collections::BTreeMap;

use anachron_experiment::explore::{Outcome, Settings, explore};
use anachron_scenario::Scenario;
use anachron_strategies::built_in_strategies;
use stateright::actor::register::{RegisterActor, RegisterMsg};
use stateright::actor::{Actor, ActorModel, Id, Network, Out};
use stateright::semantics::LinearizabilityTester;
use stateright::semantics::register::Register;
use stateright::{Checker, Expectation, Model};

const SERVERS: usize = 3;

// --- ABD as a stateright model ---

/// The logical time of a write: a counter, and the ID of the server that assigned it.
type Timestamp = (u64, u64);

/// A message between servers. The first field is the request ID.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Message {
    Query(u64),
    QueryReply(u64, Timestamp, char),
    Update(u64, Timestamp, char),
    UpdateAck(u64),
}

/// A client request that a server is coordinating.
#[derive(Clone, PartialEq, Hash, Debug)]
struct PendingRequest {
    request: u64,
    client: Id,
    /// The value to write, or `None` for a read.
    write_value: Option<char>,
    /// The responses to the query phase, including this server's, until a majority has responded.
    responses: BTreeMap<Id, (Timestamp, char)>,
    /// The servers that have acknowledged the update phase, or `None` during the query phase.
    acks: Option<Vec<Id>>,
}

#[derive(Clone, PartialEq, Hash, Debug)]
struct ServerState {
    timestamp: Timestamp,
    value: char,
    pending: Option<PendingRequest>,
}

#[derive(Clone, Debug)]
struct Server;

impl Server {
    fn peers(id: Id) -> impl Iterator<Item = Id> {
        (0..SERVERS).map(Id::from).filter(move |peer| *peer != id)
    }

    /// Starts the update phase if a majority has responded to the query.
    fn try_start_update(id: Id, server: &mut ServerState, out: &mut Out<Self>) {
        let Some(pending) = &mut server.pending else { return };
        if pending.acks.is_some() || pending.responses.len() <= SERVERS / 2 {
            return;
        }
        let newest = *pending.responses.values().max().expect("a majority is not empty");
        let (timestamp, value) = match pending.write_value {
            Some(value) => ((newest.0.0 + 1, usize::from(id) as u64), value),
            None => newest,
        };
        pending.acks = Some(vec![id]);
        if timestamp > server.timestamp {
            (server.timestamp, server.value) = (timestamp, value);
        }
        for peer in Self::peers(id) {
            out.send(peer, RegisterMsg::Internal(Message::Update(pending.request, timestamp, value)));
        }
    }
}

impl Actor for Server {
    type Msg = RegisterMsg<u64, char, Message>;
    type State = ServerState;
    type Timer = ();
    type Random = ();
    type Storage = ();

    fn on_start(&self, _: Id, _: &Option<()>, _: &mut Out<Self>) -> ServerState {
        ServerState { timestamp: (0, 0), value: '?', pending: None }
    }

    fn on_msg(
        &self,
        id: Id,
        state: &mut Cow<'_, ServerState>,
        from: Id,
        message: Self::Msg,
        out: &mut Out<Self>,
    ) {
        let is_pending = |pending: &Option<PendingRequest>, request| {
            pending.as_ref().is_some_and(|pending| pending.request == request)
        };
        match message {
            RegisterMsg::Put(request, _) | RegisterMsg::Get(request) if state.pending.is_none() => {
                let write_value = if let RegisterMsg::Put(_, value) = message { Some(value) } else { None };
                let responses = BTreeMap::from([(id, (state.timestamp, state.value))]);
                state.to_mut().pending =
                    Some(PendingRequest { request, client: from, write_value, responses, acks: None });
                for peer in Self::peers(id) {
                    out.send(peer, RegisterMsg::Internal(Message::Query(request)));
                }
            }
            RegisterMsg::Internal(Message::Query(request)) => {
                out.send(
                    from,
                    RegisterMsg::Internal(Message::QueryReply(request, state.timestamp, state.value)),
                );
            }
            RegisterMsg::Internal(Message::QueryReply(request, timestamp, value))
                if is_pending(&state.pending, request)
                    && state.pending.as_ref().is_some_and(|pending| pending.acks.is_none()) =>
            {
                let server = state.to_mut();
                server
                    .pending
                    .as_mut()
                    .expect("the request is pending")
                    .responses
                    .insert(from, (timestamp, value));
                Self::try_start_update(id, server, out);
            }
            RegisterMsg::Internal(Message::Update(request, timestamp, value)) => {
                if timestamp > state.timestamp {
                    let server = state.to_mut();
                    (server.timestamp, server.value) = (timestamp, value);
                }
                out.send(from, RegisterMsg::Internal(Message::UpdateAck(request)));
            }
            RegisterMsg::Internal(Message::UpdateAck(request)) if is_pending(&state.pending, request) => {
                let server = state.to_mut();
                let pending = server.pending.as_mut().expect("the request is pending");
                let acks = pending.acks.get_or_insert_default();
                acks.push(from);
                if acks.len() > SERVERS / 2 {
                    let newest = pending.responses.values().max().expect("a majority is not empty").1;
                    out.send(
                        pending.client,
                        match pending.write_value {
                            Some(_) => RegisterMsg::PutOk(request),
                            None => RegisterMsg::GetOk(request, newest),
                        },
                    );
                    server.pending = None;
                }
            }
            _ => {}
        }
    }
}

/// Explores the stateright model. Returns the number of states, and whether all of them are linearizable.
fn run_stateright() -> (usize, bool) {
    let tester = LinearizabilityTester::new(Register('?'));
    let client = || RegisterActor::Client { put_count: 1, server_count: SERVERS };
    let checker = ActorModel::new((), tester)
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

// --- Scenarios for Anachron's replicas ---

/// Two clients that each write and then read, contacting the same servers as stateright's clients.
const ABD: &str = r#"{
  "id": "benchmark-abd", "title": "ABD", "setup": "Two clients write and read.", "result": "-", "source": "-", "model": "register",
  "cluster": { "nodes": 3 },
  "clients": [
    { "name": "A", "operations": [{ "at": "0ms", "f": "write", "arg": 1, "node": "n1" }, { "at": "0ms", "f": "read", "node": "n2" }] },
    { "name": "B", "operations": [{ "at": "0ms", "f": "write", "arg": 2, "node": "n2" }, { "at": "0ms", "f": "read", "node": "n3" }] }
  ],
  "duration": "1s",
  "variants": [{ "name": "abd", "title": "ABD", "strategy": { "name": "abd" }, "expect": { "verdict": "linearizable" } }]
}"#;

/// One write and one read under Raft, sent to any node.
const RAFT: &str = r#"{
  "id": "benchmark-raft", "title": "Raft", "setup": "A writes, B reads.", "result": "-", "source": "-", "model": "register",
  "cluster": { "nodes": 3 },
  "clients": [
    { "name": "A", "operations": [{ "at": "0ms", "f": "write", "arg": 1 }] },
    { "name": "B", "operations": [{ "at": "0ms", "f": "read" }] }
  ],
  "duration": "1s",
  "variants": [{ "name": "raft", "title": "Raft", "strategy": { "name": "raft" }, "expect": { "verdict": "linearizable" } }]
}"#;

/// Explores a scenario until the search is complete or has visited `max_states` states. Returns the number of states,
/// and `true` if no violation was found.
fn run_anachron(json: &str, settings: Settings, max_states: usize) -> (usize, bool) {
    let scenario = Scenario::parse(json).expect("the built-in scenario is valid");
    let result =
        explore(built_in_strategies(), &scenario, &scenario.variants[0], settings, &mut |progress| {
            progress.states < max_states
        });
    let report = result.expect("the scenario can be model-checked").report;
    (report.progress.states, !matches!(report.outcome, Outcome::Wrong(..)))
}

/// Returns the CPU time of this process in seconds, with a resolution of 10 ms.
fn cpu_time() -> f64 {
    let stat = std::fs::read_to_string("/proc/self/stat")
        .expect("this benchmark requires `/proc/self/stat` (Linux)");
    let after_name = stat.rsplit(')').next().expect("`rsplit` yields at least one item");
    let ticks =
        after_name.split_whitespace().skip(11).take(2).map(|ticks| ticks.parse::<u32>().expect("a number"));
    f64::from(ticks.sum::<u32>()) / 100.0
}

/// Returns the number of states and the CPU seconds per run. Short runs are repeated until they are measurable.
fn measure(run: &dyn Fn() -> (usize, bool)) -> (usize, f64) {
    let before = cpu_time();
    for runs in 1_u32.. {
        let (states, passed) = run();
        assert!(passed, "the model checker found an unexpected violation");
        let seconds = cpu_time() - before;
        if seconds >= 0.5 {
            return (states, seconds / f64::from(runs));
        }
    }
    unreachable!("the loop returns once enough CPU time has elapsed")
}

/// Describes the machine, as in `AMD EPYC, 2 cores`.
fn describe_machine() -> String {
    let processors = std::fs::read_to_string("/proc/cpuinfo").unwrap_or_default();
    let model = processors.lines().find_map(|line| line.strip_prefix("model name")?.split(": ").nth(1));
    let cores = std::thread::available_parallelism().map_or(1, std::num::NonZero::get);
    format!("{}, {cores} cores", model.unwrap_or("unknown processor"))
}

const HEADER: &str = "# Model checker performance

Generated by `cargo run --release --manifest-path comparisons/checkers/Cargo.toml --bin model-checkers > reports/exploration.md`; don't edit.";

const NOTES: &str = "
- **ABD**: three nodes and two clients, each of which writes and then reads. Links deliver messages in order, as they do in stateright.
- **Raft**: three nodes, one writer, one reader and two timeouts. The search stops at two million states.
- *All messages kept* disables the pruning of messages whose delivery would have no effect. There are then more states, but each is cheaper.
- stateright explores its own model of the protocol, while Anachron explores the implementation that its simulator runs. Their steps differ in
  granularity, so the state counts differ too.
- Each figure is the best of three interleaved runs, on one core of a shared machine.";

/// A function that runs one model checker, and returns the number of states and `true` if it found no violation.
type Search<'a> = &'a dyn Fn() -> (usize, bool);

#[allow(clippy::cast_precision_loss)] // The results are rounded for display.
fn main() {
    const MAX_STATES: usize = 2_000_000;
    let in_order = Settings { links_keep_order: true, ..Settings::default() };
    let elections = Settings { timeouts: Some(2), ..Settings::default() };
    let keep_all_messages = |settings: Settings| Settings { keeps_spent: true, ..settings };
    let rows: [(&str, &str, Search<'_>); 5] = [
        ("ABD", "stateright 0.31.0", &run_stateright),
        ("ABD", "Anachron, all messages kept", &|| {
            run_anachron(ABD, keep_all_messages(in_order), usize::MAX)
        }),
        ("ABD", "Anachron", &|| run_anachron(ABD, in_order, usize::MAX)),
        ("Raft", "Anachron, all messages kept", &|| {
            run_anachron(RAFT, keep_all_messages(elections), MAX_STATES)
        }),
        ("Raft", "Anachron", &|| run_anachron(RAFT, elections, MAX_STATES)),
    ];
    let mut best = [(0, f64::INFINITY); 5];
    for _ in 0..3 {
        for ((_, _, run), best) in rows.iter().zip(&mut best) {
            let (states, seconds) = measure(run);
            *best = (states, seconds.min(best.1));
        }
    }
    println!("{HEADER} {}.\n", describe_machine());
    println!("| Model | Checker | States | CPU s | Thousand states per CPU second |\n|-|-|-|-|-|");
    for ((model, checker, _), (states, seconds)) in rows.iter().zip(best) {
        let speed = states as f64 / seconds;
        println!("| {model} | {checker} | {states} | {seconds:.3} | {:.0} |", speed / 1e3);
    }
    println!("{NOTES}");
}
