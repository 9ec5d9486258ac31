//! Finds the steps that decide how a run turns out, with the rule behind each if the node has stated it.
//!
//! ```text
//! n3 refuses to vote for n2, because its log is newer.
//! n3 discards the acknowledged “write 10” on a message from n2. No running node has it now.
//! ```

use anachron_node::{Property, StepFact};
use anachron_vocabulary::{NodeId, OperationId, VirtualTime};

use super::chain::Chain;
use super::statement::Wording;
use super::statement::decisions::{Decision, Discard};

use super::{CauseLine, Detail};
use crate::timeline::TimelineInput;
use crate::trace_index::{Fate, Step, TraceIndex, versions, virtual_time};

/// Returns a sentence for each decisive step of a run, whatever its verdict. None depends on what happens later.
pub fn decisions(input: &TimelineInput<'_>) -> Vec<CauseLine> {
    let operations = input.history.iter().map(|(id, _)| id).collect();
    let trace = TraceIndex::new(input.history, input.events, input.nodes, operations, VirtualTime::MAX);
    let chain = Chain::new(input, &trace, Detail::Full);
    let Some(last) = trace.steps.len().checked_sub(1) else { return Vec::new() };
    let mut found: Vec<(usize, Decision<'_>)> = Vec::new();
    for (id, _) in input.history.iter().filter(|(_, record)| !record.operation.is_read()) {
        let update = trace.update(id);
        for node in trace.nodes() {
            let fates = update.fates(node, last).into_iter();
            found.extend(fates.filter_map(|(step, fate)| Some((step, chain.discard(id, node, step, fate)?))));
        }
    }
    for (index, step) in trace.steps.iter().enumerate() {
        if step.node().is_none() {
            continue;
        }
        let facts = step.facts().filter_map(|fact| chain.stated_rule(step, fact));
        let decisions = facts.chain(new_siblings(step)).chain(chain.late_write(index));
        found.extend(decisions.map(|decision| (index, decision)));
    }
    anachron_sorted::by_key(&mut found, |(step, _)| *step);
    found
        .into_iter()
        .map(|(step, decision)| CauseLine { at: trace.steps[step].at, text: decision.say(&chain) })
        .collect()
}

impl<'a> Chain<'a> {
    /// Describes the step in which a node gave up an update, unless a later update simply replaced it.
    fn discard(&self, id: OperationId, node: NodeId, step: usize, fate: Fate) -> Option<Decision<'a>> {
        let (trace, record) = (self.trace, self.trace.history.record(id));
        let reason = match fate {
            Fate::Truncated { .. } => Discard::Truncated,
            Fate::LostInCrash { .. } if self.about(id, node).is_lost_from_disk(step) => Discard::NotOnDisk,
            Fate::LostInCrash { .. } => Discard::Restarted,
            Fate::Outranked { .. } | Fate::Overwritten { .. } => {
                let contest = self.contest(id, node, step)?;
                let winner = trace.stamp(record.key, contest.winner)?.update;
                if winner == id || record.precedes(trace.history.record(winner)) {
                    return None;
                }
                Discard::Outranked(contest)
            }
            _ => return None,
        };
        let is_acknowledged =
            self.took_effect(id) && record.end.is_some_and(|end| virtual_time(end.0) <= trace.steps[step].at);
        let update = trace.update(id);
        let has_copy = |other| {
            !trace.status_after(other, step).down
                && match update.fate(other, step) {
                    Fate::Absent
                    | Fate::Truncated { .. }
                    | Fate::LostInCrash { .. }
                    | Fate::Outranked { .. } => false,
                    // A log keeps the writes that later ones have replaced.
                    Fate::Overwritten { .. } => trace.has_log,
                    // Without a log, the node may be holding it back.
                    Fate::Unstored { .. } => !trace.has_log,
                    _ => true,
                }
        };
        let was_last = !matches!(fate, Fate::Outranked { .. }) && !trace.nodes().any(has_copy);
        Some(Decision::Discards { step: &trace.steps[step], record, reason, is_acknowledged, was_last })
    }

    fn stated_rule(&self, step: &'a Step<'a>, fact: StepFact) -> Option<Decision<'a>> {
        Some(match fact {
            StepFact::VoteRefused(reason) => {
                let candidate = self.trace.delivered_in(step)?.sender()?;
                Decision::RefusesVote { step, candidate, reason }
            }
            StepFact::LeaseRead(_) => Decision::ReadsUnderLease(step),
            StepFact::LockExpired(_, ttl) => Decision::ExpiresLease(step, ttl.0),
            _ => return None,
        })
    }
}

/// Describes a step after which a node stores more concurrent versions of a value than before.
fn new_siblings<'a>(step: &'a Step<'a>) -> Option<Decision<'a>> {
    step.changes.iter().find_map(|&(property, before, after)| {
        let siblings = versions(after);
        (matches!(property, Property::Value(_)) && siblings.len() > versions(before).len().max(1))
            .then_some(Decision::KeepsSiblings(step, siblings))
    })
}
