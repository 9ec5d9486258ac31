//! The stored form of random faults whose durations and intervals are exponentially distributed.
//!
//! `random_faults` generates their schedules.

use anachron_vocabulary::{ClientId, Endpoint, VirtualDuration, VirtualTime};

use crate::{FaultKind, PlanSupplement, ScheduledFault, Topology};

/// The kinds of fault to inject at random, with their rates and limits.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct FaultPlan {
    /// The kinds of fault, each with its mean interval and duration.
    pub kinds: Vec<PlannedFault>,
    /// The earliest time at which a fault may start.
    pub from: VirtualTime,
    /// The time by which every fault ends.
    pub until: VirtualTime,
    /// The maximum number of nodes that are down or paused at the same time. A crash or pause that would
    /// exceed this limit is omitted.
    pub max_nodes_down: u16,
    /// The maximum number of distinct nodes that crash. Once it is reached, only those nodes crash again.
    pub max_nodes_crashed: u16,
}

/// One kind of fault, with its mean interval and duration.
#[derive(Clone, PartialEq, Debug)]
pub struct PlannedFault {
    /// The kind of fault.
    pub kind: FaultKind,
    /// The mean of the sampled time between the starts of consecutive faults. The actual mean is longer,
    /// because a fault is postponed until the previous one of its kind has ended.
    pub mean_interval: VirtualDuration,
    /// The mean duration.
    pub mean_duration: VirtualDuration,
}

impl FaultPlan {
    /// Generates the schedule for a seed and cluster size, sorted by start time.
    ///
    /// # Panics
    /// Panics if `nodes` is zero.
    pub fn generate(&self, seed: u64, nodes: u16) -> Vec<ScheduledFault> {
        self.generate_with_names(seed, nodes, &|node| node.to_string())
    }

    /// Generates a schedule like [`generate`](Self::generate), using `name` for the endpoints in labels.
    ///
    /// # Panics
    /// Panics if `nodes` is zero.
    pub fn generate_with_names(
        &self,
        seed: u64,
        nodes: u16,
        name: &dyn Fn(Endpoint) -> String,
    ) -> Vec<ScheduledFault> {
        self.generate_with_clients(seed, nodes, 0, name)
    }

    /// Generates a schedule like [`generate_with_names`](Self::generate_with_names) that may also target the
    /// given number of clients.
    ///
    /// # Panics
    /// Panics if `nodes` is zero.
    pub fn generate_with_clients(
        &self,
        seed: u64,
        nodes: u16,
        clients: usize,
        name: &dyn Fn(Endpoint) -> String,
    ) -> Vec<ScheduledFault> {
        let processes: Vec<_> = (0..clients).map(|client| vec![ClientId::from_index(client)]).collect();
        self.generate_with_processes(seed, nodes, &processes, name)
    }

    /// Generates a schedule like [`generate_with_clients`](Self::generate_with_clients) for clients with
    /// concurrent streams. A fault on a client affects all of its streams. See
    /// [`ClientPlan::group_by_process`](crate::ClientPlan::group_by_process).
    ///
    /// # Panics
    /// Panics if `nodes` is zero.
    pub fn generate_with_processes(
        &self,
        seed: u64,
        nodes: u16,
        clients: &[Vec<ClientId>],
        name: &dyn Fn(Endpoint) -> String,
    ) -> Vec<ScheduledFault> {
        let topology = Topology { nodes, clients, regions: Vec::new(), name };
        self.view(&PlanSupplement::default()).generate(seed, &topology).faults
    }
}

#[cfg(test)]
mod tests {
    use anachron_vocabulary::{NodeId, Ratio};

    use super::*;
    use crate::Fault;

    fn plan(kinds: Vec<FaultKind>) -> FaultPlan {
        let planned = |kind| PlannedFault {
            kind,
            mean_interval: VirtualDuration::millis(50),
            mean_duration: VirtualDuration::millis(100),
        };
        FaultPlan {
            kinds: kinds.into_iter().map(planned).collect(),
            from: VirtualTime(1_000_000_000),
            until: VirtualTime(9_000_000_000),
            max_nodes_down: 2,
            max_nodes_crashed: u16::MAX,
        }
    }

    #[test]
    fn schedule_is_deterministic_and_within_bounds() {
        let plan = plan(vec![FaultKind::Split, FaultKind::Crash(None), FaultKind::Pause]);
        let schedule = plan.generate(11, 5);
        assert_eq!(schedule, plan.generate(11, 5));
        assert_ne!(schedule, plan.generate(12, 5));
        assert!(schedule.len() > 50);
        for fault in &schedule {
            assert!(
                fault.at > plan.from
                    && fault.until.is_some_and(|until| fault.at < until && until <= plan.until)
            );
        }
    }

    #[test]
    fn clock_skew_is_uniform_and_leaves_other_faults_unchanged() {
        let without = plan(vec![FaultKind::Split]);
        let mut with = without.clone();
        with.kinds.push(PlannedFault::clock_skew(VirtualDuration::millis(10)));
        let mut quarters = [0; 4];
        for seed in 0..200 {
            let schedule = with.generate(seed, 5);
            assert_eq!(schedule[5..], without.generate(seed, 5));
            for (index, scheduled) in (0..).zip(&schedule[..5]) {
                let Fault::ClockStep { node, by } = scheduled.fault else { panic!("{scheduled:?}") };
                assert_eq!((node, scheduled.at), (NodeId(index), VirtualTime::ZERO));
                quarters[usize::try_from((by + 10_000_000) / 5_000_001).expect("at least -10 ms")] += 1;
            }
        }
        assert!(quarters.iter().all(|count| (200..300).contains(count)), "{quarters:?}");
    }

    #[test]
    fn respects_max_nodes_down() {
        let plan = plan(vec![FaultKind::Crash(None), FaultKind::Pause, FaultKind::Pause, FaultKind::Pause]);
        let mut max_down = 0;
        for seed in 0..50 {
            let schedule = plan.generate(seed, 5);
            for fault in &schedule {
                let overlaps = |other: &&ScheduledFault| other.at <= fault.at && other.until > Some(fault.at);
                max_down = max_down.max(schedule.iter().filter(overlaps).count());
            }
        }
        assert_eq!(max_down, 2);
    }

    #[test]
    fn respects_max_nodes_crashed() {
        let kinds = vec![FaultKind::Crash(None), FaultKind::CrashWriting(None)];
        let plan = FaultPlan { max_nodes_crashed: 2, ..plan(kinds) };
        for seed in 0..50 {
            let schedule = plan.generate(seed, 5);
            let crashed: std::collections::BTreeSet<_> =
                schedule.iter().flat_map(|fault| fault.fault.nodes()).collect();
            assert_eq!(crashed.len(), 2, "seed {seed}");
            assert!(schedule.len() > 10, "the same two nodes should crash repeatedly");
        }
    }

    #[test]
    fn omits_kinds_and_families() {
        let kinds = [FaultKind::Isolate, FaultKind::OneWay, FaultKind::Pause, FaultKind::ClockFreeze];
        let sometimes = |kind: &FaultKind| {
            FaultKind::Sometimes(Ratio::new(1, 3).expect("the ratio is valid"), Box::new(kind.clone()))
        };
        let (always, sometimes) = (plan(kinds.to_vec()), plan(kinds.iter().map(sometimes).collect()));
        let (mut with_links, mut without_links, mut complete) = (0, 0, 0);
        for seed in 0..300 {
            let (full, partial) = (always.generate(seed, 3), sometimes.generate(seed, 3));
            assert!(
                partial.iter().all(|fault| full.contains(fault)),
                "the remaining faults must be unchanged"
            );
            let is_link =
                |fault: &&ScheduledFault| matches!(fault.fault, Fault::Partition { .. } | Fault::Cut { .. });
            *(if partial.iter().any(|fault| is_link(&fault)) {
                &mut with_links
            } else {
                &mut without_links
            }) += 1;
            complete += usize::from(partial.len() == full.len());
        }
        // Both link faults are omitted with probability 1/3 + 2/3 * 1/9. Nothing is omitted with probability
        // (2/3)^7.
        assert!((90..150).contains(&without_links) && with_links + without_links == 300, "{without_links}");
        assert!((5..35).contains(&complete), "{complete}");
    }

    #[test]
    fn omitting_one_kind_does_not_affect_others() {
        let both = plan(vec![FaultKind::Isolate, FaultKind::Lossy(Ratio::ONE)]).generate(3, 3);
        let first = plan(vec![FaultKind::Isolate]).generate(3, 3);
        let partitions: Vec<_> =
            both.into_iter().filter(|fault| matches!(fault.fault, Fault::Partition { .. })).collect();
        assert_eq!(partitions, first);
    }
}
