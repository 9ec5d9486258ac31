//! What may go wrong by chance: a schedule of faults drawn from the seed.
//!
//! Each kind of fault is a renewal process on a stream of its own: exponential times between beginnings, exponential
//! lengths, victims drawn uniformly. Leaving one kind out leaves the others where they were.

use anachron_vocabulary::{ClientId, Endpoint, NodeId, VirtualDuration, VirtualTime};

use crate::victims::{Clients, Draws, Victims};
use crate::{Distribution, Fault, FaultKind, ScheduledFault};

/// What may go wrong in a run, and how often.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct FaultPlan {
    /// The kinds of fault, each with its rates.
    pub kinds: Vec<PlannedFault>,
    /// No fault begins before this.
    pub from: VirtualTime,
    /// Every fault ends by this.
    pub until: VirtualTime,
    /// How many nodes may be down or paused at once; a crash or pause that would exceed it is left out.
    pub max_nodes_down: u16,
    /// How many different nodes may crash in all: the first that do, again and again, and no other.
    pub max_nodes_crashed: u16,
}

/// One kind of fault and its rates.
#[derive(Clone, PartialEq, Debug)]
pub struct PlannedFault {
    /// What it does.
    pub kind: FaultKind,
    /// The mean time from one such fault's beginning to the next one's. One begins at the earliest when the last of
    /// its kind has ended.
    pub mean_interval: VirtualDuration,
    /// How long one lasts on average.
    pub mean_duration: VirtualDuration,
}

impl FaultPlan {
    /// Draws the schedule of one seed for a cluster of this size, in the order of beginnings.
    ///
    /// # Panics
    /// When there is no node.
    pub fn draw(&self, seed: u64, nodes: u16) -> Vec<ScheduledFault> {
        self.draw_named(seed, nodes, &|node| node.to_string())
    }

    /// As [`draw`](Self::draw), with labels that call the nodes by these names.
    ///
    /// # Panics
    /// When there is no node.
    pub fn draw_named(
        &self,
        seed: u64,
        nodes: u16,
        name: &dyn Fn(Endpoint) -> String,
    ) -> Vec<ScheduledFault> {
        self.draw_for(seed, nodes, 0, name)
    }

    /// As [`draw_named`](Self::draw_named), with so many clients, whose links can be struck too.
    ///
    /// # Panics
    /// When there is no node.
    pub fn draw_for(
        &self,
        seed: u64,
        nodes: u16,
        clients: usize,
        name: &dyn Fn(Endpoint) -> String,
    ) -> Vec<ScheduledFault> {
        let alone: Vec<_> = (0..clients).map(|client| vec![ClientId::from_index(client)]).collect();
        self.draw_among(seed, nodes, &alone, name)
    }

    /// As [`draw_for`](Self::draw_for), with clients that have several operations open at once: what strikes one of a client's
    /// streams strikes all of them. See [`ClientPlan::with_streams`](crate::ClientPlan::with_streams).
    ///
    /// # Panics
    /// When there is no node.
    pub fn draw_among(
        &self,
        seed: u64,
        nodes: u16,
        clients: &[Vec<ClientId>],
        name: &dyn Fn(Endpoint) -> String,
    ) -> Vec<ScheduledFault> {
        assert!(nodes > 0, "the cluster must have at least one node");
        let mut schedule = Vec::new();
        for (number, planned) in self.kinds.iter().enumerate() {
            let Some(kind) = drawn(&planned.kind, seed, number) else { continue };
            let mut random = Draws::new(seed, number);
            let mut of_clients =
                matches!(kind, FaultKind::AtClients(_)).then(|| Draws::of_clients(seed, number));
            let pause = Distribution::Exponential { mean: planned.mean_interval };
            let length = Distribution::Exponential { mean: planned.mean_duration };
            let (mut time, mut free) = (self.from, self.from);
            loop {
                // At least a nanosecond each, so that a mean of zero can't loop for ever.
                let at = free.max(time + pause.sample([random.bits(), 0])) + VirtualDuration::nanos(1);
                let until =
                    (at + length.sample([random.bits(), 0]) + VirtualDuration::nanos(1)).min(self.until);
                let mut victims = Victims::draw(nodes, &mut random);
                victims.clients = of_clients.as_mut().and_then(|random| Clients::draw(clients, random));
                if at >= self.until || schedule.len() >= MOST_FAULTS {
                    break;
                }
                (time, free) = (at, until);
                let fault = kind.strike(&victims);
                if fault.parts().is_empty() {
                    break; // without clients there are no links with them
                }
                let until = (!fault.is_momentary()).then_some(until);
                schedule.push(ScheduledFault { at, until, fault, label: String::new() });
            }
        }
        schedule.sort_by_key(|scheduled| scheduled.at);
        limit_nodes_crashed(self, nodes, &mut schedule);
        limit_nodes_down(self, &mut schedule);
        for scheduled in &mut schedule {
            scheduled.label = scheduled.fault.label(name);
        }
        schedule
    }
}

/// What a kind of fault is in one run; nothing, if the run is spared it.
fn drawn(kind: &FaultKind, seed: u64, number: usize) -> Option<&FaultKind> {
    /// Families are numbered behind all kinds that a plan can have.
    const FAMILIES: usize = 1 << 23;
    let FaultKind::Sometimes(omit, kind) = kind else { return Some(kind) };
    let family = FAMILIES + kind.family() as usize;
    let is_spared =
        [number, family].iter().any(|&which| omit.happens(Draws::of_omission(seed, which).bits()));
    (!is_spared).then_some(&**kind)
}

/// Leaves out the parts of faults that are not to be kept, and faults without any part left.
fn retain_parts(
    schedule: &mut Vec<ScheduledFault>,
    mut keep: impl FnMut(&Fault, VirtualTime, Option<VirtualTime>) -> bool,
) {
    schedule.retain_mut(|ScheduledFault { at, until, fault, .. }| {
        let kept: Vec<Fault> = fault.parts().iter().filter(|part| keep(part, *at, *until)).cloned().collect();
        if kept.len() < fault.parts().len() {
            *fault = Fault::together(kept);
        }
        !fault.parts().is_empty()
    });
}

/// Leaves out the crashes of nodes beyond the first few that crash.
fn limit_nodes_crashed(plan: &FaultPlan, nodes: u16, schedule: &mut Vec<ScheduledFault>) {
    let most = usize::from(plan.max_nodes_crashed);
    let mut crashed: Vec<NodeId> = Vec::new();
    retain_parts(schedule, |fault, _, _| {
        let Some(node) = fault.crashes() else { return true };
        if !crashed.contains(&node) && crashed.len() < most {
            crashed.push(node);
        }
        crashed.contains(&node)
    });
    // A leader crashes if it is one of these, or of as many others as may crash.
    let others: Vec<NodeId> = (0..nodes).map(NodeId).filter(|node| !crashed.contains(node)).collect();
    crashed.extend(others.into_iter().take(most.saturating_sub(crashed.len())));
    for scheduled in schedule {
        let Fault::AtLeader(each) = &mut scheduled.fault else { continue };
        for fault in
            each.iter_mut().filter(|fault| fault.crashes().is_some_and(|node| !crashed.contains(&node)))
        {
            *fault = Fault::Together(Vec::new());
        }
    }
}

/// Leaves out crashes and pauses that would take too many nodes at once. Earlier ones have precedence.
fn limit_nodes_down(plan: &FaultPlan, schedule: &mut Vec<ScheduledFault>) {
    // A node that finds a rotten record when it boots stays down until that is repaired.
    let rots: Vec<(Fault, VirtualTime, VirtualTime)> = schedule
        .iter()
        .filter(|scheduled| matches!(scheduled.fault, Fault::Rot { .. }))
        .map(|rot| (rot.fault.clone(), rot.at, rot.until.unwrap_or(VirtualTime::MAX)))
        .collect();
    let boots = |node: Option<NodeId>, restart: VirtualTime| {
        let rotten = |(rot, at, until): &&(Fault, VirtualTime, VirtualTime)| {
            (*at..*until).contains(&restart) && node.is_none_or(|node| rot.nodes().contains(&node))
        };
        rots.iter().filter(rotten).map(|&(.., until)| until).max().unwrap_or(restart)
    };
    // `None` is the leader, whichever node that will be.
    let mut down: Vec<(Option<NodeId>, VirtualTime)> = Vec::new();
    retain_parts(schedule, |fault, at, until| {
        let stops = |fault: &Fault| {
            let paused = if let Fault::Pause { node } = fault { Some(*node) } else { None };
            fault.crashes().or(paused)
        };
        let node = match fault {
            Fault::AtLeader(each) if each.iter().any(|fault| stops(fault).is_some()) => None,
            other => match stops(other) {
                None => return true,
                node => node,
            },
        };
        down.retain(|&(_, until)| until > at);
        let is_same = |other: &Option<NodeId>| other.is_some() && *other == node;
        let others = down.iter().filter(|(other, _)| !is_same(other)).count();
        let kept = others < usize::from(plan.max_nodes_down) && down.len() == others;
        if kept {
            down.push((node, boots(node, until.unwrap_or(VirtualTime::MAX))));
        }
        kept
    });
}

/// A schedule longer than this says nothing more about a protocol.
const MOST_FAULTS: usize = 100_000;

#[cfg(test)]
mod tests {
    use anachron_vocabulary::Ratio;

    use super::*;

    fn plan(kinds: Vec<FaultKind>) -> FaultPlan {
        let of = |kind| PlannedFault {
            kind,
            mean_interval: VirtualDuration::millis(50),
            mean_duration: VirtualDuration::millis(100),
        };
        FaultPlan {
            kinds: kinds.into_iter().map(of).collect(),
            from: VirtualTime(1_000_000_000),
            until: VirtualTime(9_000_000_000),
            max_nodes_down: 2,
            max_nodes_crashed: u16::MAX,
        }
    }

    #[test]
    fn a_plan_repeats_and_stays_within_its_time() {
        let plan = plan(vec![FaultKind::Split, FaultKind::Crash(None), FaultKind::Pause]);
        let schedule = plan.draw(11, 5);
        assert_eq!(schedule, plan.draw(11, 5));
        assert_ne!(schedule, plan.draw(12, 5));
        assert!(schedule.len() > 50);
        for fault in &schedule {
            assert!(
                fault.at > plan.from
                    && fault.until.is_some_and(|until| fault.at < until && until <= plan.until)
            );
        }
    }

    #[test]
    fn no_more_nodes_are_down_than_allowed() {
        let plan = plan(vec![FaultKind::Crash(None), FaultKind::Pause, FaultKind::Pause, FaultKind::Pause]);
        let mut most = 0;
        for seed in 0..50 {
            let schedule = plan.draw(seed, 5);
            for fault in &schedule {
                let at_once = |other: &&ScheduledFault| other.at <= fault.at && other.until > Some(fault.at);
                most = most.max(schedule.iter().filter(at_once).count());
            }
        }
        assert_eq!(most, 2);
    }

    #[test]
    fn no_more_nodes_crash_than_allowed() {
        let kinds = vec![FaultKind::Crash(None), FaultKind::CrashWriting(None)];
        let plan = FaultPlan { max_nodes_crashed: 2, ..plan(kinds) };
        for seed in 0..50 {
            let schedule = plan.draw(seed, 5);
            let struck: std::collections::BTreeSet<_> =
                schedule.iter().flat_map(|fault| fault.fault.nodes()).collect();
            assert_eq!(struck.len(), 2, "seed {seed}");
            assert!(schedule.len() > 10, "the same two, again and again");
        }
    }

    #[test]
    fn runs_are_spared_kinds_and_whole_families() {
        let kinds = [FaultKind::Isolate, FaultKind::OneWay, FaultKind::Pause, FaultKind::ClockFreeze];
        let sometimes = |kind: &FaultKind| {
            FaultKind::Sometimes(Ratio::new(1, 3).expect("a ratio"), Box::new(kind.clone()))
        };
        let (always, sometimes) = (plan(kinds.to_vec()), plan(kinds.iter().map(sometimes).collect()));
        let (mut with_links, mut without, mut all) = (0, 0, 0);
        for seed in 0..300 {
            let (full, drawn) = (always.draw(seed, 3), sometimes.draw(seed, 3));
            assert!(drawn.iter().all(|fault| full.contains(fault)), "what is left stands where it stood");
            let is_link =
                |fault: &&ScheduledFault| matches!(fault.fault, Fault::Partition { .. } | Fault::Cut { .. });
            *(if drawn.iter().any(|fault| is_link(&fault)) { &mut with_links } else { &mut without }) += 1;
            all += usize::from(drawn.len() == full.len());
        }
        // Both kinds of links are out with 1/3 + 2/3 * 1/9, nothing is with (2/3)^7.
        assert!((90..150).contains(&without) && with_links + without == 300, "{without}");
        assert!((5..35).contains(&all), "{all}");
    }

    #[test]
    fn leaving_one_kind_out_leaves_the_others_where_they_were() {
        let both = plan(vec![FaultKind::Isolate, FaultKind::Lossy(Ratio::ONE)]).draw(3, 3);
        let first = plan(vec![FaultKind::Isolate]).draw(3, 3);
        let kept: Vec<_> =
            both.into_iter().filter(|fault| matches!(fault.fault, Fault::Partition { .. })).collect();
        assert_eq!(kept, first);
    }
}
