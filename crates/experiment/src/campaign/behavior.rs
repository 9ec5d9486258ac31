//! Runs a strategy briefly to learn whether it has a leader, which operator commands it ignores and which types of
//! message it sends. The swarm generator uses this to avoid faults that cannot affect the strategy.

use std::sync::atomic::AtomicBool;

use anachron_sim::{Environment, OperatorAction, Run, catch_panic};
use anachron_sorted::SortedSet;
use anachron_trace::{Event, EventKind, Observer, TraceLevel};
use anachron_vocabulary::{Endpoint, NodeId, OperatorCommand, VirtualDuration, VirtualTime};

use crate::Experiment;
use crate::events::{crash, scheduled};
use crate::run::with_storm_limit;
use crate::swarm::Kind;

/// The time that a strategy gets to elect its first leader.
const STARTUP: VirtualDuration = VirtualDuration::secs(1);

/// The time that a strategy gets to react to an operator's command.
const REACTION: VirtualDuration = VirtualDuration::millis(100);

/// The length of the run in which message types are collected.
const SAMPLE_DURATION: VirtualDuration = VirtualDuration::secs(3);

/// A function that builds an operator command for a target node.
type CommandFor = fn(NodeId) -> OperatorCommand;

/// How a strategy behaves without faults.
#[derive(Default)]
pub(super) struct Behavior {
    /// Whether any node becomes leader.
    pub(super) has_leader: bool,
    /// The kinds of operator command that have no effect.
    pub(super) ignored: Vec<Kind>,
}

impl Behavior {
    /// Returns the behaviour of nodes that no operator's command can reach.
    pub(super) fn without_commands(has_leader: bool) -> Self {
        Self {
            has_leader,
            ignored: vec![Kind::Promote, Kind::PromoteRepeatedly, Kind::Transfer, Kind::Membership],
        }
    }

    /// Runs the experiment that `prepare` returns, without clients or faults: once idle, and once each with
    /// promotions, leadership transfers and node removals. A command counts as ignored if it changes neither
    /// the number of messages nor the number of syncs.
    pub(super) fn observe(prepare: &dyn Fn() -> Option<Experiment>, time_scale: u64) -> Self {
        let Some(experiment) = prepare() else { return Self::default() };
        let startup = STARTUP.saturating_mul(time_scale);
        let mut idle = Environment {
            duration: startup + REACTION.saturating_mul(time_scale),
            recovery: None,
            ..experiment.world.clone()
        };
        (idle.faults, idle.clients, idle.operator) = Default::default();
        let nodes = || (0..idle.nodes).map(NodeId);
        // A command may have no effect on a target that is already the leader or is not a member, so every node
        // is tried as the target.
        let run_with = |command: CommandFor| {
            let at = VirtualTime::ZERO + startup;
            let actions = nodes().flat_map(|target| {
                nodes().map(move |node| OperatorAction { at, node, command: command(target) })
            });
            let environment = Environment { operator: actions.collect(), ..idle.clone() };
            run_observed(&experiment, &environment, TraceLevel::Nothing).1
        };
        let (observer, baseline) = run_observed(&experiment, &idle, TraceLevel::Invariants);
        let commands: [(&[Kind], CommandFor); 3] = [
            (&[Kind::Promote, Kind::PromoteRepeatedly], |_| OperatorCommand::Promote),
            (&[Kind::Transfer], |to| OperatorCommand::TransferLeadership { to }),
            (&[Kind::Membership], |node| OperatorCommand::RemoveNode { node }),
        ];
        let activity = |run: Option<Run>| run.map(|run| (run.statistics.sent, run.statistics.syncs));
        let baseline = activity(baseline);
        let is_ignored =
            |&(_, command): &(&[Kind], _)| baseline.is_some() && activity(run_with(command)) == baseline;
        Self {
            has_leader: observer.leader.is_some(),
            ignored: commands.into_iter().filter(is_ignored).flat_map(|(kinds, _)| kinds).copied().collect(),
        }
    }
}

/// Returns the types of the messages that nodes send each other in a run with faults.
pub(super) fn message_types(prepare: &dyn Fn() -> Option<Experiment>, time_scale: u64) -> Vec<String> {
    let Some(experiment) = prepare() else { return Vec::new() };
    let environment = Environment {
        duration: SAMPLE_DURATION.saturating_mul(time_scale),
        recovery: None,
        ..experiment.environment(0)
    };
    run_observed(&experiment, &environment, TraceLevel::Everything).0.message_types.into_iter().collect()
}

/// Returns the types of the messages that nodes send only because a follower has been down.
pub(super) fn recovery_messages(prepare: &dyn Fn() -> Option<Experiment>, time_scale: u64) -> Vec<String> {
    let Some(experiment) = prepare() else { return Vec::new() };
    let mut environment = Environment {
        duration: SAMPLE_DURATION.saturating_mul(time_scale),
        recovery: None,
        faults: Vec::new(),
        operator: Vec::new(),
        ..experiment.world.clone()
    };
    let usual = run_observed(&experiment, &environment, TraceLevel::Everything).0.message_types;
    let at = VirtualTime::ZERO + REACTION;
    let until = at + STARTUP.saturating_mul(2 * time_scale);
    environment.faults.push(scheduled(crash(NodeId(1)), at, Some(until)));
    let all = run_observed(&experiment, &environment, TraceLevel::Everything).0.message_types;
    all.into_iter().filter(|name| !usual.contains(name)).collect()
}

/// Runs the strategy, and returns the observer and the run, unless a panic aborts it. The campaign's own runs
/// will report that panic.
pub(super) fn run_observed(
    experiment: &Experiment,
    environment: &Environment,
    level: TraceLevel,
) -> (BehaviorObserver, Option<Run>) {
    let mut observer = BehaviorObserver { level, leader: None, message_types: SortedSet::new() };
    let environment = &with_storm_limit(environment);
    let run =
        catch_panic(|| experiment.strategy.simulate(environment, &mut observer, &AtomicBool::new(false)));
    (observer, run.ok())
}

pub(super) struct BehaviorObserver {
    level: TraceLevel,
    /// The node that was the last to report a leading role.
    pub(super) leader: Option<NodeId>,
    message_types: SortedSet<String>,
}

impl Observer for BehaviorObserver {
    fn attention(&self) -> TraceLevel {
        self.level
    }

    fn reads(&self) -> bool {
        false
    }

    fn observe(&mut self, event: Event) {
        match event.what {
            EventKind::Role { node, leads: true, .. } => self.leader = Some(node),
            EventKind::Sent { from: Endpoint::Node(_), to: Endpoint::Node(_), summary, .. }
                if !summary.kind.trim().is_empty() =>
            {
                self.message_types.insert(summary.kind.into_owned());
            }
            _ => {}
        }
    }
}
