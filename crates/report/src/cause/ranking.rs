//! Explains why one version of a value prevailed over another, or why both were kept.

use std::cmp::Ordering;

use anachron_node::{Clock, Property, Version};
use anachron_vocabulary::{NodeId, Operation, OperationId, VirtualTime};

use super::Priority;
use super::chain::{Chain, Clause};
use super::statement::ranking::{Contest, Ranking};
use crate::trace_index::{Fate, Observation, Stamp, compare, is_tie, versions};

impl<'a> Chain<'a> {
    pub(super) fn has_greater_clock(&self, update: OperationId, other: OperationId) -> bool {
        let clocks = self.trace.clock_of(update).zip(self.trace.clock_of(other));
        clocks.is_some_and(|(first, second)| compare(first, second) == Some(Ordering::Greater))
    }

    /// Returns the version of an update that lost in a node's step, and the stored version that it lost to.
    pub(super) fn contest(&self, id: OperationId, node: NodeId, step: usize) -> Option<Contest<'a>> {
        let (trace, current) = (self.trace, &self.trace.steps[step]);
        let carried = trace.delivered_in(current).into_iter().flat_map(|message| &message.summary.carries);
        let replaced = current.changes.iter().map(|change| change.1);
        let present: Vec<_> =
            replaced.chain(carried.map(|(_, datum)| Some(datum))).flat_map(versions).collect();
        let own =
            trace.stamps_of(id).rfind(|stamp| stamp.step == step || present.contains(&stamp.version))?;

        let stored = versions(trace.fact(node, Property::Value(trace.history.record(id).key), step));
        let winner = stored.iter().max_by_key(|other| compare(&other.clock, &own.version.clock))?;
        Some(Contest { node, loser: own.version, winner })
    }

    /// Explains why a read returned another version, although an update had reached one of its copies.
    pub(super) fn add_winner(&mut self, id: OperationId, observation: &Observation) {
        let (trace, key) = (self.trace, self.trace.history.record(id).key);
        let own = trace.stamps_of(id).rfind(|stamp| stamp.step <= observation.step);
        let (Some(own), Some(returned)) = (own, trace.returned_version(observation)) else { return };
        if trace.stored(observation).any(|stored| versions(stored).contains(own.version)) {
            self.add_choice(observation, own.version, returned);
        } else if let Some(successor) = trace.stored(observation).flat_map(versions).find(|&other| {
            other != returned && compare(&other.clock, &own.version.clock) == Some(Ordering::Greater)
        }) {
            self.add_choice(observation, successor, returned);
        }
        if compare(&returned.clock, &own.version.clock) == Some(Ordering::Less)
            && !is_tie(&returned.clock, &own.version.clock)
        {
            self.add_return(id, returned, observation.copies[0]);
        } else if let Some(winner) = trace.stamp(key, returned) {
            self.add_stamps(own, winner);
            if winner.step < own.step {
                self.add_late_arrival(winner.update, own.step, observation);
            }
        }
    }

    /// Adds a read's preference for one version over another, unless the cause already has one.
    fn add_choice(&mut self, observation: &Observation, other: &'a Version, returned: &'a Version) {
        if self.choices.contains(&observation.id) {
            return;
        }
        self.choices.push(observation.id);
        let choice = Ranking::Chose(Contest { node: observation.node, loser: other, winner: returned });
        let policy = compare(&returned.clock, &other.clock).is_none().then_some(Ranking::HidSibling);
        self.add(Priority::Replication, observation.step, Clause::from(choice).and(policy));
    }

    /// Adds a sibling that a read found and did not return, if there is one.
    pub(super) fn add_hidden_sibling(&mut self, observation: &Observation) {
        let Some(returned) = self.trace.returned_version(observation) else { return };
        let found = self.trace.stored(observation).flat_map(versions);
        let key = self.trace.history.record(observation.id).key;
        let siblings = found.filter(|other| compare(&other.clock, &returned.clock).is_none());
        let latest = siblings.filter_map(|other| self.trace.stamp(key, other)).max_by_key(|stamp| stamp.step);
        if let Some(sibling) = latest
            .filter(|stamp| matches!(self.trace.history.record(stamp.update).operation, Operation::Write(_)))
        {
            self.add_choice(observation, sibling.version, returned);
        }
    }

    /// Adds the step in which an update first reached a consulted copy, if that came after the step at index `since`.
    fn add_late_arrival(&mut self, id: OperationId, since: usize, observation: &Observation) {
        let (trace, update) = (self.trace, self.trace.update(id));
        let arrivals =
            observation.copies.iter().filter_map(|&(node, last)| Some(update.fates(node, last).first()?.0));
        if let Some(step) = arrivals.min().filter(|&step| step > since)
            && let Some(message) = trace.delivered_in(&trace.steps[step])
            && message.sender().is_some()
        {
            self.add(Priority::Stamp, step, Ranking::LateArrival(id, message));
        }
    }

    /// Adds the step in which a node that stored nothing took an old version from a node that lacked the update.
    fn add_return(&mut self, id: OperationId, old: &'a Version, (node, last): (NodeId, usize)) {
        let (trace, property) = (self.trace, Property::Value(self.trace.history.record(id).key));
        let Fate::Overwritten { step: since } = trace.update(id).fate(node, last) else { return };
        let mut steps = trace.steps_of(node, since + 1..=last);
        let Some((index, step)) =
            steps.find(|(_, step)| versions(step.change(property).flatten()).contains(old))
        else {
            return;
        };
        let Some((message, sender)) =
            trace.delivered_in(step).and_then(|message| Some((message, message.sender()?)))
        else {
            return;
        };
        self.add(Priority::Replication, index, Ranking::StoredOlder(old, message));
        self.add_fate(id, sender, trace.step_index(message.position));
    }

    /// Adds two concurrent versions that a read has combined. Returns whether there are any.
    pub(super) fn add_siblings(&mut self, observation: &Observation) -> bool {
        let (trace, record) = (self.trace, self.trace.history.record(observation.id));
        let is_set = |stamp: Stamp<'_>| {
            matches!(trace.history.record(stamp.update).operation, Operation::Add(_) | Operation::Remove(_))
        };
        if trace
            .returned_version(observation)
            .is_some_and(|version| !trace.stamp(record.key, version).is_some_and(is_set))
        {
            return false;
        }
        let all: Vec<&Version> = trace.stored(observation).flat_map(versions).collect();
        let is_current = |version: &&Version| {
            all.iter().all(|other| compare(&version.clock, &other.clock) != Some(Ordering::Less))
        };
        let mut current: Vec<&Version> = all.iter().copied().filter(is_current).collect();
        anachron_sorted::by_key(&mut current, |version| {
            trace.stamp(record.key, version).map(|stamp| stamp.step)
        });
        current.dedup();
        let [older, .., newer] = current[..] else { return false };
        let contest = Contest { node: observation.node, loser: older, winner: newer };
        self.add(Priority::Replication, observation.step, Ranking::Combined(contest));
        if let (Some(older), Some(newer)) = (trace.stamp(record.key, older), trace.stamp(record.key, newer)) {
            self.add_stamps(newer, older);
        }
        true
    }

    /// Adds how two versions got their clocks, and why `own` does not supersede `other`.
    fn add_stamps(&mut self, own: Stamp<'a>, other: Stamp<'a>) {
        let trace = self.trace;
        let is_repeated = trace.stamps_of(other.update).any(|stamp| stamp.step < other.step);
        let (earlier, later) = if own.step < other.step { (own, other) } else { (other, own) };
        if is_repeated && own.step < other.step {
            self.add(Priority::Stamp, other.step, self.stamped(other));
            return self.add_retry(other.update);
        }
        if compare(&later.version.clock, &earlier.version.clock) == Some(Ordering::Greater)
            && !is_tie(&later.version.clock, &earlier.version.clock)
        {
            return;
        }
        let skews = [self.skew(earlier, Ordering::Greater), self.skew(later, Ordering::Less)];
        let is_skewed = skews.iter().any(Option::is_some);
        let [ahead, behind] = skews;
        self.add(
            if is_skewed { Priority::Stamp } else { Priority::Background },
            earlier.step,
            self.stamped(earlier).and(ahead),
        );
        let knowledge = match trace.update(earlier.update).fate(later.node, later.step.saturating_sub(1)) {
            _ if is_skewed => None,
            Fate::Absent | Fate::Unstored { .. } | Fate::LostInCrash { .. } => {
                self.add_fate(earlier.update, later.node, later.step.saturating_sub(1));
                Some(Ranking::Lacked { earlier, later })
            }
            _ => Some(Ranking::Ignored { earlier, later }),
        };
        self.add(Priority::Stamp, later.step, self.stamped(later).and(behind).and(knowledge));
    }

    fn stamped(&self, stamp: Stamp<'a>) -> Clause<'a> {
        let request = self
            .trace
            .receipts(stamp.update, stamp.node, stamp.step)
            .rfind(|(_, message)| message.sender().is_none());
        let delay =
            request.map(|(_, request)| Clause::new(Ranking::HeldUp(request), self.faults_on(request)));
        Clause::from(Ranking::Stamped(stamp)).and(delay.filter(|delay| !delay.faults.is_empty()))
    }

    /// Says how far the wall clock that issued a timestamp was off, if it was off in this direction.
    fn skew(&self, stamp: Stamp<'a>, direction: Ordering) -> Option<Clause<'a>> {
        let Clock::Wall { nanoseconds, counter: 0, .. } = stamp.version.clock else { return None };
        let (request, _) = self.trace.receipts(stamp.update, stamp.node, stamp.step).next_back()?;
        let at = self.trace.steps[request].at;
        let skew = nanoseconds.saturating_sub_unsigned(at.0);
        let faults = self.clock_faults(stamp.node, &(VirtualTime::ZERO..=at), true);
        (skew.cmp(&0) == direction).then(|| Clause::new(Ranking::Skewed(stamp, skew), faults))
    }
}
