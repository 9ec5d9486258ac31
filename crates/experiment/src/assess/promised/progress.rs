//! Checks the kinds of progress that a new request after healing does not show.

use anachron_sim::{Environment, Fault, Run};
use anachron_vocabulary::{Endpoint, NodeId, OperatorCommand, Outcome, VirtualDuration, VirtualTime};

use super::timeline::{Node, Timeline, are_same_voters};
use super::{Promised, background, drills};
use crate::Experiment;
use crate::assess::{Finding, Kind};
use crate::requirements::home;
use crate::workload::workload_records;

/// The time for which a leader must have been in office, so that no rival's election is still under way.
const TENURE: VirtualDuration = VirtualDuration::millis(300);

/// The lag within which a follower counts as having caught up. It covers a heartbeat interval and a round trip.
const MAX_LAG: VirtualDuration = VirtualDuration::millis(250);

/// The final part of the workload, at some point of which each follower must have caught up.
const CATCH_UP_PERIOD: VirtualDuration = VirtualDuration::secs(2);

impl Promised {
    /// Returns the required kinds of progress that a run lacks. This may repeat the run, to observe its nodes.
    pub(in crate::assess) fn check_progress(
        self,
        experiment: &Experiment,
        environment: &Environment,
        run: &Run,
        faults_end: VirtualTime,
        is_backlog_done: bool,
    ) -> Vec<Finding> {
        let mut findings = Vec::from_iter(failed_final_read(environment, run));
        findings.extend(self.check_deadlines(experiment, environment, run, faults_end));
        if self.forbids(Kind::Liveness) {
            if !is_backlog_done {
                findings.extend(background::unfinished_work(experiment, environment, run));
            }
            findings.extend(drills::check(experiment, environment.seed, run));
        }
        findings
    }

    /// Like [`check_progress`](Self::check_progress), for the checks that a scenario lists.
    pub(super) fn check_deadlines(
        self,
        experiment: &Experiment,
        environment: &Environment,
        run: &Run,
        faults_end: VirtualTime,
    ) -> Vec<Finding> {
        let mut findings = Vec::new();
        if self.completion {
            findings.extend(pending_operation(environment, run, faults_end));
        }
        if self.stable_leader || self.catch_up || self.membership {
            let progress = Progress::observe(experiment, environment, self.time_scale.into());
            if self.stable_leader {
                findings.extend(progress.deposed_leader(faults_end));
            }
            if self.catch_up {
                findings.extend(progress.lagging_follower());
            }
            if self.membership {
                findings.extend(progress.unfinished_change());
            }
        }
        findings
    }
}

pub(super) fn finding(rule: &'static str, at: VirtualTime, text: String) -> Finding {
    Finding { at, detail: rule.to_owned(), ..Finding::new(Kind::Liveness, rule, text) }
}

fn failed_final_read(environment: &Environment, run: &Run) -> Option<Finding> {
    let final_reads = &run.history.records[workload_records(&run.history, environment.duration).len()..];
    let read = final_reads
        .iter()
        .find(|read| read.operation.is_read() && !matches!(read.outcome, Outcome::Ok(_)))?;
    let call = VirtualTime(read.call.0.unsigned_abs());
    Some(finding("completion", call, "a final read does not succeed after healing".to_owned()))
}

fn pending_operation(environment: &Environment, run: &Run, faults_end: VirtualTime) -> Option<Finding> {
    let pending = run.history.records.iter().find(|record| {
        let crash = Fault::ClientCrash { client: record.client };
        record.end.is_none()
            && record.call.0.unsigned_abs() <= faults_end.0
            && !environment.faults.iter().any(|scheduled| scheduled.fault.parts().contains(&crash))
            // A client that stays with one node only waits until its attempts run out.
            && environment.clients.get(record.client.index()).is_some_and(|client| home(client).is_none())
    })?;
    let client = run.history.client_name(pending.client);
    let call = VirtualTime(pending.call.0.unsigned_abs());
    let name = pending.operation.name();
    let text = format!(
        "the {name} that {client} called at {call} never ends, although there is no fault after {faults_end}"
    );
    Some(finding("completion", call, text))
}

struct Progress<'a> {
    environment: &'a Environment,
    names: &'a [String],
    timeline: Timeline,
    time_scale: u64,
}

impl<'a> Progress<'a> {
    /// Repeats a run, to observe its nodes.
    fn observe(experiment: &'a Experiment, environment: &'a Environment, time_scale: u64) -> Self {
        let voters_since = environment.duration.0.saturating_sub(MAX_LAG.saturating_mul(time_scale).0);
        let (_, timeline) = Timeline::record(experiment, environment.clone(), VirtualTime(voters_since));
        Self { environment, names: &experiment.nodes, timeline, time_scale }
    }

    fn end(&self) -> VirtualTime {
        VirtualTime::ZERO + self.environment.duration
    }

    fn finding_about(&self, node: usize, rule: &'static str, at: VirtualTime, problem: &str) -> Finding {
        let text = format!("{} {problem}", self.names[node]);
        Finding { nodes: vec![NodeId::from_index(node)], ..finding(rule, at, text) }
    }

    fn deposed_leader(&self, since: VirtualTime) -> Option<Finding> {
        self.timeline.nodes.iter().enumerate().find_map(|(index, node)| {
            let (before, after) =
                node.leader_terms.split_at(node.leader_terms.partition_point(|&(at, _)| at <= since));
            let &(elected, term) = before.last()?;
            let &(deposed, _) = after.first()?;
            let must_stay = term.is_some()
                && elected + TENURE.saturating_mul(self.time_scale) <= since
                && deposed < self.end()
                && !self.is_disturbed(NodeId::from_index(index), since);
            must_stay.then(|| {
                let problem = format!("stops leading at {deposed}, although it and a majority are healthy");
                self.finding_about(index, "stable-leader", deposed, &problem)
            })
        })
    }

    /// Returns whether a fault or command after `since` is aimed at a leader.
    fn is_disturbed(&self, leader: NodeId, since: VirtualTime) -> bool {
        let mut faults = self.environment.faults.iter().filter(|scheduled| {
            // A clock's offset or steady rate from the start is no disturbance.
            let is_clock = matches!(scheduled.fault, Fault::ClockStep { .. } | Fault::ClockDrift { .. });
            scheduled.until.is_none_or(|until| until > since)
                && !(is_clock && scheduled.at == VirtualTime::ZERO)
        });
        let mut commands = self.environment.operator.iter().filter(|action| action.at >= since);
        faults.any(|scheduled| match scheduled.fault.links() {
            // A fault between one node and all others is aimed at the one.
            Some([from, to]) => {
                (if from.len() < to.len() { from } else { to }).contains(&Endpoint::Node(leader))
            }
            None => scheduled.fault.nodes().contains(&leader),
        }) || commands.any(|action| match &action.command {
            OperatorCommand::SetVoters { voters } => !voters.contains(&leader),
            OperatorCommand::RemoveNode { node } | OperatorCommand::AddLearner { node } => *node == leader,
            OperatorCommand::AddVoter { .. } => false,
            _ => true,
        })
    }

    fn lagging_follower(&self) -> Option<Finding> {
        let end = self.end();
        let start = VirtualTime(end.0.saturating_sub(CATCH_UP_PERIOD.saturating_mul(self.time_scale).0));
        let max_lag = MAX_LAG.saturating_mul(self.time_scale);
        let is_current = |node: &Node, time: VirtualTime| {
            let earlier = VirtualTime(time.0.saturating_sub(max_lag.0));
            self.timeline.nodes.iter().all(|other| other.applied_by(earlier) <= node.applied_by(time))
        };
        let index = self.timeline.nodes.iter().position(|node| {
            let times = node.applied.iter().map(|&(at, _)| at).filter(|at| (start..end).contains(at));
            // A node that never applies an update, such as a master, is not a replica.
            node.applied.iter().any(|&(_, count)| count > 0)
                && !times.chain([start]).any(|time| is_current(node, time))
        })?;
        let problem =
            format!("never catches up: from {start} to {end}, it is always more than {max_lag} behind");
        Some(self.finding_about(index, "catch-up", end, &problem))
    }

    fn unfinished_change(&self) -> Option<Finding> {
        let has_effect = |command: &OperatorCommand, current: &[NodeId]| match command {
            OperatorCommand::SetVoters { voters } => Some(are_same_voters(voters, current)),
            OperatorCommand::AddVoter { node } => Some(current.contains(node)),
            OperatorCommand::RemoveNode { node } => Some(!current.contains(node)),
            _ => None,
        };
        let current = self.timeline.leader_voters.first()?;
        let mut actions = self.environment.operator.iter().rev();
        let (at, is_done) =
            actions.find_map(|action| Some((action.at, has_effect(&action.command, current)?)))?;
        let text = format!("the membership change that was requested at {at} never completes");
        (!is_done || self.timeline.leader_voters.len() > 1).then(|| finding("membership", at, text))
    }
}
