//! Says how an election went, phase by phase, with the reasons that the nodes have stated for their refusals.

use anachron_node::{Datum, Property, StepFact};
use anachron_trace::{Endpoint, EventKind};
use anachron_vocabulary::NodeId;

use super::rejections::term_of;
use super::statement::{Act, Action, Answer, Decision, ElectionFailure, Phase, Statement};
use super::{Interval, group};
use crate::trace_index::{Message, Step, grants_vote};

impl Phase {
    /// Returns the phase of a request for a vote or a pre-vote, or of the answer to one.
    fn of(message: &Message<'_>) -> Self {
        if message.summary.kind.contains("PreVote") { Self::PreVote } else { Self::Vote }
    }
}

impl<'a> Answer<'a> {
    /// Returns what nodes that answer alike have in common.
    fn content(&self) -> (NodeId, Phase, &Decision<'a>) {
        (self.candidate, self.phase, &self.decision)
    }

    fn is_granted(&self) -> bool {
        matches!(self.decision, Decision::Granted(_))
    }

    /// Returns whether this is a pre-vote that a later answer makes uninteresting.
    fn is_superseded_by(&self, later: &Self) -> bool {
        let is_repeated = later.voter == self.voter && !later.is_granted();
        self.phase == Phase::PreVote
            && later.phase != Phase::PreVote
            && later.candidate == self.candidate
            && (self.is_granted() || is_repeated)
    }
}

impl<'a> Interval<'a> {
    /// Returns why a promotion or a timeout has failed, if it has.
    pub(super) fn election_failure(&self, node: NodeId) -> Option<ElectionFailure<'a>> {
        let [before, after] = [self.before(), self.after()].map(|at| self.trace.status(node, at));
        if after.is_leader && (!before.is_leader || after.term > before.term) {
            return None;
        }

        let has_timer = self.has_event(|event| matches!(event, EventKind::Timer { .. }));
        let ignored = self.inputs().iter().flat_map(Step::facts).find_map(|fact| match fact {
            StepFact::CommandIgnored(reason) if !has_timer => Some(reason),
            _ => None,
        });
        let has_started = has_timer || self.has_event(|event| matches!(event, EventKind::Operator { .. }));
        Some(if let Some(input) = self.outage(node) {
            ElectionFailure::Outage(input)
        } else if before.is_leader && after.is_leader {
            self.latest_input(node).map_or(ElectionFailure::Unknown, ElectionFailure::AlreadyLeads)
        } else if self.traits.has_manual_failover && !has_started {
            ElectionFailure::ManualFailover
        } else if ignored.is_some() || !has_started {
            ignored.map_or(ElectionFailure::NoTimer, ElectionFailure::Ignored)
        } else {
            self.reason_for_failure(node).unwrap_or(ElectionFailure::Unknown)
        })
    }

    /// Says how far a candidate has come, or whose turn it is.
    fn reason_for_failure(&self, node: NodeId) -> Option<ElectionFailure<'a>> {
        let turn = self.logs_for_view_change().find_map(|log| Some((log, term_of(log)?)));
        if let Some((log, view)) = turn.filter(|(log, _)| log.to != Endpoint::Node(node)) {
            return Some(ElectionFailure::OtherPrimary { log, view });
        }

        let [before, after] = [self.before(), self.after()].map(|at| self.trace.status(node, at));
        let own = || self.sent().iter().filter(|message| message.sender() == Some(node));
        let last = own().rfind(|message| message.receiving_peer().is_some())?;
        let phase = match Phase::of(last) {
            Phase::PreVote if before.term == after.term => Phase::PreVote,
            _ if !after.role.ends_with("candidate") => return None,
            _ if matches!(term_of(last), Some(Datum::Clock(_))) => Phase::Promise,
            phase => phase,
        };

        let mut supporters = self.answers();
        supporters.retain(|answer| {
            let has_arrived = answer.message.arrived().is_some_and(|at| self.contains(at));
            answer.candidate == node && answer.phase == phase && answer.is_granted() && has_arrived
        });
        let asked = own().filter(|message| message.step == last.step && message.summary == last.summary);
        Some(ElectionFailure::FewVotes { phase, requests: asked.collect(), grants: supporters })
    }

    /// Returns the answers that nodes have given to candidates, in order.
    fn answers(&self) -> Vec<Answer<'a>> {
        let mut answers: Vec<Answer<'a>> = Vec::new();
        for input in self.inputs() {
            let Some(voter) = input.node() else { continue };
            let reason = input.facts().find_map(|fact| match fact {
                StepFact::VoteRefused(reason) => Some(reason),
                _ => None,
            });
            if let Some(message) = self.trace.delivered_in(input).filter(|_| reason.is_some())
                && let Some(candidate) = message.sender()
            {
                let decision = Decision::Refused(reason);
                answers.push(Answer { candidate, voter, phase: Phase::of(message), decision, message });
            }

            for message in input.sent().filter_map(|id| self.trace.messages.get(id)) {
                let Some(candidate) = message.receiving_peer() else { continue };
                let (phase, decision) = match grants_vote(message) {
                    Some(true) => (Phase::of(message), Decision::Granted(term_of(message))),
                    Some(false) => (Phase::of(message), Decision::Refused(None)),
                    None if message.summary.kind == "Promise" => {
                        (Phase::Promise, Decision::Granted(term_of(message)))
                    }
                    None => continue,
                };
                // A response may wait for a sync, and so be sent after the input in which the node states its reason.
                let is_explained = answers.iter().any(|other| {
                    (other.candidate, other.voter, other.phase) == (candidate, voter, phase)
                        && !other.is_granted()
                });
                if matches!(decision, Decision::Granted(_)) || !is_explained {
                    answers.push(Answer { candidate, voter, phase, decision, message });
                }
            }
        }
        answers
    }

    /// Returns a statement for each group of nodes that answered alike.
    pub(super) fn votes(&self) -> Vec<Statement<'a>> {
        let answers = self.answers();
        let shown =
            answers.iter().filter(|answer| !answers.iter().any(|later| answer.is_superseded_by(later)));
        let mut groups = group(shown.map(|answer| (answer.voter, answer.content())));
        anachron_sorted::by_key(&mut groups, |&((candidate, phase, decision), _)| {
            (candidate, phase, matches!(decision, Decision::Refused(_)))
        });

        let mut statements = Vec::new();
        for (content, voters) in groups {
            let alike = voters.into_iter().filter_map(|voter| {
                answers.iter().find(|answer| answer.voter == voter && answer.content() == content)
            });
            statements.push(self.state_votes(alike.cloned().collect()));
        }
        statements
    }

    fn state_votes(&self, answers: Vec<Answer<'a>>) -> Statement<'a> {
        let (candidate, phase, decision) = answers[0].content();
        let is_support = answers[0].is_granted() && phase != Phase::PreVote;
        let candidacy = if is_support { self.candidacy(candidate) } else { None };

        let reports = match (phase, decision) {
            (Phase::Promise, Decision::Granted(ballot)) => self.reports(candidate, *ballot),
            _ => Vec::new(),
        };
        Statement::Votes { answers, candidacy, reports }
    }

    /// Returns the input in which a node has become a candidate, if it has in this step.
    fn candidacy(&self, node: NodeId) -> Option<&'a Step<'a>> {
        let mut own = self.inputs().iter().filter(|input| input.node() == Some(node));
        own.find(|input| input.changes_role() && input.after.role == "candidate")
    }

    /// Returns the accepted updates that the promises for a ballot report.
    fn reports(&self, candidate: NodeId, ballot: Option<&Datum>) -> Vec<Act<'a>> {
        let mut reports = Vec::new();
        for promise in self.sent().iter().filter(|message| message.summary.kind == "Promise") {
            let is_selected = promise.to == Endpoint::Node(candidate) && term_of(promise) == ballot;
            let accepted = promise.summary.carries.iter().filter(|(property, entry)| {
                matches!(property, Property::Accepted(_)) && self.update_in(entry).is_some()
            });
            let accepted: Vec<&Datum> = accepted.map(|(_, entry)| entry).collect();
            if is_selected && !accepted.is_empty() {
                reports.push(self.act_of_sender(promise, Action::Reports(accepted)));
            }
        }
        reports
    }

    fn act_of_sender(&self, message: &Message<'_>, action: Action<'a>) -> Act<'a> {
        Act { input: self.trace.step_of(message.position), action }
    }

    /// Returns the messages in which nodes send their logs to the primary of a new view.
    fn logs_for_view_change(&self) -> impl Iterator<Item = &'a Message<'a>> {
        self.sent().iter().filter(|message| message.summary.kind == "DoViewChange")
    }

    /// Says who has joined a view change, and who has sent its log to the new primary.
    pub(super) fn view_changes(&self) -> Vec<Act<'a>> {
        let announcements = self.sent().iter().filter(|message| message.summary.kind == "StartViewChange");
        let joined = announcements.filter_map(|message| {
            // A node also announces its view in answer to an outdated message.
            let (node, view) = (message.sender()?, term_of(message)?);
            let is_new =
                matches!(view, &Datum::Number(view) if view > self.trace.status(node, self.before()).term);
            is_new.then(|| self.act_of_sender(message, Action::JoinsViewChange(view)))
        });
        let logs = self.logs_for_view_change().map(|log| self.act_of_sender(log, Action::SendsLog(log)));
        joined.chain(logs).collect()
    }
}
