//! Converts the random loss of messages into faults, which shrinking can remove one by one.
//!
//! A link draws one sample per message, so removing an operation changes which later messages are lost. A failure that needs a
//! series of lost heartbeats then keeps all earlier operations. A fault loses the messages of an interval, however many came before.

use anachron_scenario::Scenario;
use anachron_sim::Fault;
use anachron_sorted::SortedMap;
use anachron_trace::{EventKind, Loss};
use anachron_vocabulary::{Endpoint, Ratio, VirtualTime};

use crate::Experiment;
use crate::events::{default_label, scheduled};

/// When a message was due, and whether it was lost at random.
type Arrival = (VirtualTime, bool);

/// Returns a scenario without random loss, in which a fault covers each series of messages that a link has lost in the run of its
/// first variant. Returns `None` if no link has lost any.
pub(super) fn with_explicit_losses(scenario: &Scenario, experiment: &Experiment) -> Option<Scenario> {
    let mut explicit = scenario.clone();
    let network = &mut explicit.cluster.network;
    for link in network.exceptions.values_mut().chain([&mut network.between_nodes, &mut network.with_clients])
    {
        link.drop = Ratio::ZERO;
    }
    if explicit.cluster == scenario.cluster {
        return None;
    }

    let end = VirtualTime(scenario.duration.0);
    for ((from, to), arrivals) in &arrivals_by_link(scenario, experiment) {
        let series: Vec<&[Arrival]> = arrivals.chunk_by(|first, second| first.1 == second.1).collect();
        for (index, lost) in series.iter().enumerate().filter(|(_, series)| series[0].1) {
            // The fault reaches halfway to the delivered messages, so that it tolerates a change of the timing.
            let before = index.checked_sub(1).and_then(|previous| series[previous].last());
            let at = before.map_or(VirtualTime::ZERO, |delivered| midpoint(delivered.0, lost[0].0));
            let until = series.get(index + 1).map(|next| midpoint(lost[lost.len() - 1].0, next[0].0));
            if at >= end || until.is_some_and(|until| until <= at) {
                continue;
            }
            let fault = Fault::Lossy { from: vec![*from], to: vec![*to], drop: Ratio::ONE };
            let mut fault = scheduled(fault, at, until.filter(|&until| until <= end));
            fault.label = default_label(&fault.fault, scenario);
            explicit.faults.push(fault);
        }
    }
    anachron_sorted::by_key(&mut explicit.faults, |fault| fault.at);
    (explicit.faults.len() > scenario.faults.len()).then_some(explicit)
}

/// Returns the messages that each link between the scenario's nodes and clients has delivered or lost at random, in order.
fn arrivals_by_link(
    scenario: &Scenario,
    experiment: &Experiment,
) -> SortedMap<(Endpoint, Endpoint), Vec<Arrival>> {
    let (_, events) = experiment.strategy.run_observed(&experiment.environment(scenario.variants[0].seed));
    let is_declared =
        |endpoint| !matches!(endpoint, Endpoint::Client(client) if client.index() >= scenario.clients.len());

    let mut links = SortedMap::new();
    let mut arrivals: SortedMap<_, Vec<Arrival>> = SortedMap::new();
    for event in events {
        let (message, is_lost) = match event.what {
            EventKind::Sent { message, from, to, .. } if is_declared(from) && is_declared(to) => {
                links.insert(message, (from, to));
                continue;
            }
            EventKind::Delivered { message } => (message, false),
            EventKind::Lost { message, why: Loss::Dropped } => (message, true),
            _ => continue,
        };
        if let Some(&link) = links.get(&message) {
            arrivals.entry(link).or_default().push((event.time, is_lost));
        }
    }
    arrivals
}

fn midpoint(first: VirtualTime, second: VirtualTime) -> VirtualTime {
    VirtualTime(first.0.midpoint(second.0))
}
