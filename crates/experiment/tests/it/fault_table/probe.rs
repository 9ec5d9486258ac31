//! A replica that uses its links, disk and clocks every millisecond, so that any fault leaves a mark in the trace.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::AtomicBool;

use anachron_experiment::Experiment;
use anachron_node::{Answer, Context, Disk, Replica, Request, View};
use anachron_scenario::Scenario;
use anachron_strategies::Configured;
use anachron_trace::{Event, EventKind, Loss};
use anachron_vocabulary::{Endpoint, Key, NodeId, Outcome, Reply, Value, VirtualDuration, VirtualTime};
use serde_json::Value as Json;

#[derive(Clone, Hash, Debug)]
enum Message {
    Ping,
    Pong,
}

struct Probe {
    is_leader: bool,
}

impl Replica for Probe {
    type Config = ();
    type Message = Message;
    type Timer = ();
    type Record = ();

    const RECORDS_STAND_ALONE: bool = true;

    fn boot((): &(), _: Disk<'_, ()>, cx: &mut Context<'_, Self>) -> Self {
        cx.set_timer((), VirtualDuration::micros(300));
        Self { is_leader: cx.me() == NodeId(0) }
    }

    fn on_client(&mut self, request: Request, cx: &mut Context<'_, Self>) {
        cx.reply(request.id, Answer::Ok(Reply::Value(Value::Null)));
    }

    fn on_message(&mut self, _: NodeId, _: Message, _: &mut Context<'_, Self>) {}

    fn on_timer(&mut self, (): (), cx: &mut Context<'_, Self>) {
        let clocks = format!("{} {}", cx.now().0, cx.wall_clock());
        cx.note(|| clocks);
        cx.multicast(Message::Ping);
        cx.multicast(Message::Pong);
        cx.append(());
        cx.sync();
        cx.set_timer((), VirtualDuration::millis(1));
    }

    fn view(&self) -> View {
        View { role: if self.is_leader { "leader" } else { "follower" }, ..View::default() }
    }

    fn contents(&self) -> Vec<(Key, Value)> {
        Vec::new()
    }
}

/// A message that was delivered or lost. All times in this module are in microseconds.
pub(super) struct Transit {
    pub(super) kind: String,
    pub(super) sent: u64,
    pub(super) ended: u64,
    pub(super) loss: Option<Loss>,
}

/// What happened at one node or client.
#[derive(Default)]
pub(super) struct Process {
    /// The time of its crash, and the number of records that it lost.
    pub(super) crash: Option<(u64, u64)>,
    pub(super) last_boot: u64,
    /// The times of its timers or calls.
    pub(super) ticks: Vec<u64>,
    pub(super) deliveries: Vec<u64>,
    pub(super) syncs: Vec<u64>,
    /// The last errors of its clocks.
    pub(super) monotonic_error: i64,
    pub(super) wall_error: i64,
    pub(super) unknown_outcomes: usize,
}

/// A trace, grouped by link (such as `n1>n2`) and by process.
#[derive(Default)]
pub(super) struct Observation {
    pub(super) links: BTreeMap<String, Vec<Transit>>,
    pub(super) processes: BTreeMap<String, Process>,
    /// The names of the faults that the account reports as idle.
    pub(super) idle: BTreeSet<String>,
}

fn micros(time: VirtualTime) -> u64 {
    (time.0 + 500) / 1_000
}

impl Observation {
    pub(super) fn of(file: &Json) -> Self {
        let scenario = Scenario::parse(&file.to_string()).unwrap_or_else(|errors| panic!("{file}: {errors}"));
        scenario.to_json().unwrap_or_else(|error| panic!("{file}: {error}"));
        let strategy = Box::new(Configured::<Probe>(()));
        let experiment = Experiment::with_strategy(strategy, &scenario, &scenario.variants[0]).unwrap();
        let (_, coverage) = experiment.run_accounted(1, crate::single_threaded(), &AtomicBool::new(false));
        let idle = coverage.warnings().into_iter().map(|warning| warning.name).collect();
        let mut observation = Self { idle, ..Self::default() };
        let (_, events) = experiment.strategy.run_observed(&experiment.environment(1));
        observation.add_messages(&scenario, &events);
        for event in &events {
            observation.add_event(&scenario, event);
        }
        observation
    }

    fn add_messages(&mut self, scenario: &Scenario, events: &[Event]) {
        let mut in_flight = BTreeMap::new();
        for Event { time, what, .. } in events {
            let (message, loss) = match what {
                EventKind::Sent { message, from, to, summary, .. } => {
                    in_flight.insert(message, (*from, *to, summary.kind.to_string(), micros(*time)));
                    continue;
                }
                EventKind::Delivered { message } => (message, None),
                EventKind::Lost { message, why } => (message, Some(*why)),
                _ => continue,
            };
            let (from, to, kind, sent) = in_flight.remove(message).unwrap();
            let link = format!("{}>{}", scenario.endpoint_name(from), scenario.endpoint_name(to));
            self.links.entry(link).or_default().push(Transit { kind, sent, ended: micros(*time), loss });
            if loss.is_none() {
                self.process(scenario, to).deliveries.push(micros(*time));
            }
        }
    }

    fn add_event(&mut self, scenario: &Scenario, event: &Event) {
        let time = micros(event.time);
        match event.what {
            EventKind::Crashed { node, lost_records } => {
                self.process(scenario, Endpoint::Node(node)).crash = Some((time, lost_records));
            }
            EventKind::Booted { node, .. } => self.process(scenario, Endpoint::Node(node)).last_boot = time,
            EventKind::Synced { node, .. } => self.process(scenario, Endpoint::Node(node)).syncs.push(time),
            EventKind::Note { node, ref text } => {
                let error = |reading: &str| {
                    (reading.parse::<i64>().unwrap() + 500).div_euclid(1_000) - time.cast_signed()
                };
                let (monotonic, wall) = text.split_once(' ').unwrap();
                let process = self.process(scenario, Endpoint::Node(node));
                process.ticks.push(time);
                process.monotonic_error = error(monotonic);
                process.wall_error = error(wall);
            }
            EventKind::Call { client, .. } => {
                self.process(scenario, Endpoint::Client(client)).ticks.push(time);
            }
            EventKind::Return { client, outcome: Outcome::Unknown, .. } => {
                self.process(scenario, Endpoint::Client(client)).unknown_outcomes += 1;
            }
            _ => {}
        }
    }

    fn process(&mut self, scenario: &Scenario, endpoint: Endpoint) -> &mut Process {
        self.processes.entry(scenario.endpoint_name(endpoint).to_owned()).or_default()
    }
}
