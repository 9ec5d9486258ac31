//! Builds the runs in which a node gets its old messages again, several leaders later.
//!
//! ```text
//! the network keeps a copy of each message to n2 ───────────────────────────┐
//! leaders:  n1 ─▶ n2 ─▶ n3 ─▶ n1 ─▶ n2 enters its second term as leader ◀───┘
//! ```
//!
//! A stale message matters only while its receiver waits for one of that kind, which is often for a single round trip. A rehearsal
//! therefore finds the moments at which the node enters a term or boots, and the copies arrive just after one of those. The node also
//! misses the last updates of every leader, so that a decision on stale grounds loses something.

use anachron_sim::Fault;
use anachron_strategies::rng::Stream;
use anachron_trace::{Event, EventKind, Observer, TraceLevel};
use anachron_vocabulary::{Endpoint, NodeId, Ratio, VirtualDuration, VirtualTime};

use super::liveness::peers;
use super::{Chaos, Draft, Theme};
use crate::events::{promote, schedule};
use crate::swarm::Kind;

/// The number of leaders that fail. Three nodes that lead in turn each do so twice.
const ROUNDS: usize = 7;

/// The share of runs in which the operator appoints the next leader, if the strategy lets it.
const PROMOTE_PERCENT: u64 = 40;

/// The share of runs in which a node is cut off for several rounds and returns with its old state, if the cluster can spare it.
const SLEEPER_PERCENT: u64 = 50;

/// The share of runs whose copies arrive in a term that their receiver wins, if there is one.
const WINNER_PERCENT: u64 = 70;

impl Chaos<'_> {
    /// Deposes one leader after another, and holds copies of the messages to one node until the end.
    pub(super) fn add_held_messages(&self, draft: &mut Draft) {
        let limits = self.prepare_situation(draft, Theme::HeldMessages);
        let rng = &mut draft.rng(Stream::Faults);
        let scenario = &mut draft.scenario;
        let promotes = rng.percent(PROMOTE_PERCENT) && limits.kinds.contains(&Kind::Promote);
        let receiver = rng.node(limits.targets);
        let (from, to) = (peers(receiver, scenario), vec![Endpoint::Node(receiver)]);

        let mut starts = Vec::new();
        let mut at = draft.window.start;
        for _ in 0..ROUNDS {
            let lag_start = at + rng.millis(15, 100);
            at = lag_start + rng.millis(30, 100);
            schedule(scenario, Fault::Cut { from: from.clone(), to: to.clone() }, lag_start, Some(at));

            let until = at + if promotes { rng.millis(60, 300) } else { rng.millis(330, 600) };
            self.fail_leader(scenario, &limits, [at, until], rng);
            if promotes {
                promote(scenario, rng.node(limits.targets), at + rng.millis(1, 30));
            }
            starts.push(at);
            at = until;
        }

        if rng.percent(SLEEPER_PERCENT) && limits.targets >= 5 {
            let alone = vec![Endpoint::Node(rng.node(limits.targets))];
            let until = rng.pick(&starts[3..]) + rng.millis(1, 300);
            schedule(scenario, Fault::Isolate { alone }, starts[0], Some(until.min(at)));
        }
        schedule(
            scenario,
            Fault::DelayedDuplicates { from, to, duplicate: Ratio::ONE },
            draft.window.start,
            Some(at),
        );
        self.finish_situation(draft, at, rng);
    }

    /// Makes the held messages arrive just after their receiver has entered a term or booted. Until then, the run is the rehearsal.
    pub(super) fn time_release(&self, draft: &mut Draft, seed: u64) {
        let mut faults = draft.scenario.faults.iter().enumerate();
        let hold = faults.find_map(|(index, scheduled)| match &scheduled.fault {
            Fault::DelayedDuplicates { to, .. } => Some((index, *to.first()?)),
            _ => None,
        });
        let Some((index, Endpoint::Node(node))) = hold else { return };

        let mut renewals = Renewals { node, term: 0, moments: Vec::new() };
        self.rehearse(draft, seed, None, &mut renewals);

        // The later a moment is, the more leaders the copies have outlasted.
        let rng = &mut draft.rng(Stream::Liveness);
        let mut moments = renewals.moments.split_off(renewals.moments.len() / 2);
        if rng.percent(WINNER_PERCENT) && moments.iter().any(|moment| moment.is_won) {
            moments.retain(|moment| moment.is_won);
        }
        if !moments.is_empty() {
            let at = rng.pick(&moments).at + VirtualDuration::micros(1);
            let hold = &mut draft.scenario.faults[index];
            let release = VirtualTime(at.0.next_multiple_of(1_000));
            if hold.at < release && Some(release) < hold.until {
                hold.until = Some(release);
            }
        }
    }
}

/// Collects the moments at which a node enters a term or boots.
struct Renewals {
    node: NodeId,
    term: u64,
    moments: Vec<Moment>,
}

#[derive(Clone, Copy)]
struct Moment {
    at: VirtualTime,
    /// Whether the node leads before the next moment.
    is_won: bool,
}

impl Observer for Renewals {
    fn attention(&self) -> TraceLevel {
        TraceLevel::Invariants
    }

    fn wants_faults(&self) -> bool {
        false
    }

    fn observe(&mut self, event: Event) {
        let moment = Moment { at: event.time, is_won: false };
        match event.what {
            EventKind::Booted { node, .. } if node == self.node => self.moments.push(moment),
            EventKind::Role { node, term, leads, .. } if node == self.node => {
                if term > self.term {
                    self.term = term;
                    self.moments.push(moment);
                }
                if let Some(latest) = self.moments.last_mut() {
                    latest.is_won |= leads;
                }
            }
            _ => {}
        }
    }
}
