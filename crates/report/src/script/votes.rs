//! Says how an election went, and why each node voted as it did.

use anachron_node::{Datum, Property, StepFact};
use anachron_sorted::SortedMap;
use anachron_trace::EventKind;
use anachron_vocabulary::NodeId;

use super::{Interval, StepAccount, group, states};
use crate::trace_index::{Message, Step, grants_vote};

/// A node's answer to a candidate.
#[derive(PartialEq)]
enum Vote {
    Granted,
    /// The reason, if the node has stated one.
    Refused(Option<String>),
}

impl Interval<'_> {
    /// Describes a promotion or a timeout. If it succeeds, the change of role says so.
    pub(super) fn describe_election(&self, node: NodeId, account: &mut StepAccount) {
        let name = self.phrases.node(node);
        let [before, after] = [self.before(), self.after()].map(|at| self.trace.status(node, at));
        if after.is_leader && !before.is_leader {
            account.result = format!("makes {name} the leader");
            return;
        }
        account.result = format!("does not make {name} the leader");

        let has_timer = self.has_event(|event| matches!(event, EventKind::Timer { .. }));
        let ignored = self.inputs().iter().flat_map(Step::facts).find_map(|fact| match fact {
            StepFact::CommandIgnored(reason) if !has_timer => Some(reason),
            _ => None,
        });
        let has_started = has_timer || self.has_event(|event| matches!(event, EventKind::Operator { .. }));
        let mut advice = String::new();
        let obstacle = if let Some(outage) = self.outage(node) {
            format!("cannot happen: {outage}")
        } else if before.is_leader && after.is_leader {
            format!("{name} is already a {}", after.role)
        } else if self.trace.leaders.is_empty()
            && self.script.start.is_none()
            && (ignored.is_some() || !has_started)
        {
            "cannot happen: this strategy has no leader".to_owned()
        } else if self.traits.has_manual_failover && !has_started {
            advice = format!("; use `promote {name}`, or the option `failover=automatic`");
            "cannot happen: failover is manual".to_owned()
        } else if ignored.is_some() || !has_started {
            "; timers detect failures during a `wait`".clone_into(&mut advice);
            format!(
                "cannot happen: {}",
                ignored.unwrap_or_else(|| format!("{name} has no election timer running"))
            )
        } else {
            let granted = self
                .ballot()
                .iter()
                .filter(|&(&(candidate, _), vote)| candidate == node && *vote == Vote::Granted)
                .count();
            let total = self.trace.nodes().len();
            if after.role.ends_with("candidate") {
                format!(
                    "{name} is not elected: it has {} of {total} {}",
                    granted + 1,
                    after.role.replace("candidate", "votes")
                )
            } else {
                format!("{name} is not elected")
            }
        };

        account.obstacle = match obstacle.split_once(": ") {
            Some((_, reason)) => Some(reason.to_owned()),
            None => before.is_leader.then(|| obstacle.clone()),
        };
        account.clauses.push(obstacle + &advice);
    }

    /// Returns each node's last answer to each candidate, by candidate and voter. A vote replaces the pre-vote before it.
    fn ballot(&self) -> SortedMap<(NodeId, NodeId), Vote> {
        let mut ballot = SortedMap::new();
        for input in self.inputs() {
            let Some(voter) = input.node() else { continue };
            let request = input.delivered().and_then(|id| self.trace.messages.get(id));
            for fact in input.facts() {
                if let (StepFact::VoteRefused(reason), Some(candidate)) =
                    (fact, request.and_then(Message::sender))
                {
                    ballot.insert((candidate, voter), Vote::Refused(Some(reason)));
                }
            }

            // An answer may wait for a sync, and so be sent after the input in which the node states its reason.
            for answer in input.sent().filter_map(|id| self.trace.messages.get(id)) {
                let Some((candidate, is_granted)) = answer.receiving_peer().zip(grants_vote(answer)) else {
                    continue;
                };
                let vote = ballot.entry((candidate, voter)).or_insert(Vote::Granted);
                if is_granted {
                    *vote = Vote::Granted;
                } else if *vote == Vote::Granted {
                    *vote = Vote::Refused(None);
                }
            }
        }
        ballot
    }

    /// Returns the term and the index of a node's last entry before the step.
    fn log_end(&self, node: NodeId) -> Option<(u64, u64)> {
        states::facts_at(&self.phrases, node, self.before()).into_iter().rev().find_map(|fact| match fact {
            (Property::Entry(index), Datum::Entry(entry)) => Some((entry.term, index)),
            _ => None,
        })
    }

    /// Returns a sentence for each group of nodes that voted alike.
    pub(super) fn votes(&self) -> Vec<String> {
        let answers = self.ballot().into_iter().map(|((candidate, voter), vote)| (voter, (candidate, vote)));
        let mut groups = group(answers);
        anachron_sorted::by_key(&mut groups, |((candidate, vote), _)| (*candidate, *vote != Vote::Granted));

        let sentence = |((candidate, vote), mut voters): ((NodeId, Vote), Vec<NodeId>)| {
            let name = self.phrases.node(candidate);
            match vote {
                Vote::Granted => {
                    // Protocols with ballots or views collect the voters' logs instead of comparing them.
                    let compares_logs = self.trace.has_log && self.trace.terms.noun() == "term";
                    let is_current =
                        voters.iter().all(|&voter| self.log_end(voter) <= self.log_end(candidate));
                    let reason = if compares_logs && is_current {
                        ", whose log is at least as up to date as theirs"
                    } else {
                        ""
                    };
                    voters.insert(0, candidate);
                    if self.trace.terms.noun() == "ballot"
                        && self.trace.status(candidate, self.after()).is_leader
                    {
                        return format!(
                            "{} support {name}, and their promises report what they have accepted",
                            self.phrases.nodes(&voters)
                        );
                    }
                    format!("{} vote for {name}{reason}", self.phrases.nodes(&voters))
                }
                Vote::Refused(reason) => {
                    let (verb, each) = if voters.len() == 1 { ("refuses", "") } else { ("refuse", " each") };
                    let reason =
                        reason.map(|reason| format!(",{each} because {}", self.phrases.text(&reason)));
                    format!("{} {verb}{}", self.phrases.nodes(&voters), reason.unwrap_or_default())
                }
            }
        };
        groups.into_iter().map(sentence).collect()
    }
}
