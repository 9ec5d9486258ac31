//! Says how an election went, phase by phase, and why each node answered as it did.

use anachron_node::{Datum, Property, StepFact};
use anachron_trace::{Endpoint, EventKind};
use anachron_vocabulary::NodeId;
use anachron_world::script::StepAction;

use super::rejections::term_of;
use super::{Interval, StepAccount, group, states};
use crate::phrases::list;
use crate::trace_index::{Message, Step, grants_vote};

/// The reason that a replica states if it leads, follows a leader, or has only just stopped doing so.
const HAS_LEADER: &str = "it still has a leader";

/// The result of an election that does not start.
const IMPOSSIBLE: &str = "cannot happen";

/// What a candidate asks for.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Phase {
    PreVote,
    Vote,
    Promise,
}

impl Phase {
    /// Returns the phase of a request for a vote or a pre-vote, or of the answer to one.
    fn of(message: &Message<'_>) -> Self {
        if message.summary.kind.contains("PreVote") { Self::PreVote } else { Self::Vote }
    }

    fn plural(self) -> &'static str {
        match self {
            Self::PreVote => "pre-votes",
            Self::Vote => "votes",
            Self::Promise => "promises",
        }
    }
}

#[derive(Clone, PartialEq)]
enum Decision<'a> {
    /// The term or ballot that the answer is for.
    Granted(Option<&'a Datum>),
    /// The reason, if the node has stated one or its state shows one.
    Refused(Option<String>),
}

/// A node's answer to a candidate.
struct Answer<'a> {
    candidate: NodeId,
    voter: NodeId,
    phase: Phase,
    decision: Decision<'a>,
    /// The response or, if the node has stated a reason, the request.
    message: &'a Message<'a>,
}

impl Answer<'_> {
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
    /// Describes a promotion or a timeout. If it succeeds, the change of role says so.
    pub(super) fn describe_election(&self, node: NodeId, account: &mut StepAccount) {
        let name = self.phrases.node(node);
        let [before, after] = [self.before(), self.after()].map(|at| self.trace.status(node, at));
        if after.is_leader && (!before.is_leader || after.term > before.term) {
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
        let (result, reason) = if let Some(outage) = self.outage(node) {
            (IMPOSSIBLE.to_owned(), Some(outage))
        } else if before.is_leader && after.is_leader {
            (format!("{name} is already a {}", after.role), None)
        } else if self.trace.leaders.is_empty()
            && self.script.start.is_none()
            && (ignored.is_some() || !has_started)
        {
            (IMPOSSIBLE.to_owned(), Some("this strategy has no leader".to_owned()))
        } else if self.traits.has_manual_failover && !has_started {
            advice = format!("; use `promote {name}`, or the option `failover=automatic`");
            (IMPOSSIBLE.to_owned(), Some("failover is manual".to_owned()))
        } else if ignored.is_some() || !has_started {
            "; timers detect failures during a `wait`".clone_into(&mut advice);
            (IMPOSSIBLE.to_owned(), ignored.or_else(|| Some(format!("{name} has no election timer running"))))
        } else {
            (format!("{name} is not elected"), self.reason_for_defeat(node))
        };

        let explanation = reason.as_ref().map(|reason| format!(": {reason}")).unwrap_or_default();
        account.clauses.push(format!("{result}{explanation}{advice}"));
        account.obstacle = reason.or(before.is_leader.then_some(result));
    }

    /// Says how far a candidate has come, or whose turn it is.
    fn reason_for_defeat(&self, node: NodeId) -> Option<String> {
        let turn = self.logs_for_view_change().find_map(|log| Some((log.receiving_peer()?, term_of(log)?)));
        if let Some((primary, view)) = turn.filter(|&(primary, _)| primary != node) {
            return Some(format!("the primary of {} is {}", self.term(view), self.phrases.node(primary)));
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
        Some(format!("it has {} of {} {}", supporters.len() + 1, asked.count() + 1, phase.plural()))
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
                let reason = reason.map(|reason| {
                    if reason == HAS_LEADER { self.leader_reason(voter, input).to_owned() } else { reason }
                });
                let decision = Decision::Refused(reason);
                answers.push(Answer { candidate, voter, phase: Phase::of(message), decision, message });
            }

            for message in input.sent().filter_map(|id| self.trace.messages.get(id)) {
                let Some(candidate) = message.receiving_peer() else { continue };
                let (phase, decision) = match grants_vote(message) {
                    Some(true) => (Phase::of(message), Decision::Granted(term_of(message))),
                    Some(false) => {
                        (Phase::of(message), Decision::Refused(self.evident_reason(input, message)))
                    }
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

    /// Says in which way a node that refuses a candidate has a leader.
    fn leader_reason(&self, voter: NodeId, input: &Step<'_>) -> &'static str {
        if input.before.is_leader {
            "it is the leader"
        } else if self.trace.fact(voter, Property::Follows, self.trace.step_index(input.start)).is_some() {
            HAS_LEADER
        } else {
            "a leader may have contacted it recently"
        }
    }

    /// Returns the reason for which a node's state rules out a pre-vote that it denies in `input` without stating why.
    fn evident_reason(&self, input: &Step<'_>, denial: &Message<'_>) -> Option<String> {
        let request = &self.trace.messages.all[self.trace.trigger(denial)?];
        let voter = input.node().filter(|_| Phase::of(denial) == Phase::PreVote)?;
        let compares_logs =
            request.summary.carries.iter().any(|(property, _)| *property == Property::Own("last entry"));
        let candidate_end = states::log_end(&self.phrases, request.sender()?, request.sent);

        let reason = if input.before.is_leader {
            self.leader_reason(voter, input)
        } else if matches!(term_of(request), Some(&Datum::Number(term)) if term <= input.before.term) {
            "the request is outdated"
        } else if compares_logs && states::log_end(&self.phrases, voter, input.at) > candidate_end {
            "its log is newer"
        } else {
            self.trace.fact(voter, Property::Follows, self.trace.step_index(input.start))?;
            HAS_LEADER
        };
        Some(reason.to_owned())
    }

    /// Returns a sentence for each group of nodes that answered alike, and for each rejected message.
    pub(super) fn votes(&self) -> Vec<String> {
        // Any number of elections may take place during a wait, and the changes of role give their result.
        if matches!(self.step.action, StepAction::Wait(_)) {
            return self.rejections_text();
        }

        let answers = self.answers();
        let shown =
            answers.iter().filter(|answer| !answers.iter().any(|later| answer.is_superseded_by(later)));
        let mut groups =
            group(shown.map(|answer| (answer.voter, (answer.candidate, answer.phase, &answer.decision))));
        anachron_sorted::by_key(&mut groups, |&((candidate, phase, decision), _)| {
            (candidate, phase, matches!(decision, Decision::Refused(_)))
        });

        let mut sentences = Vec::new();
        for ((candidate, phase, decision), voters) in groups {
            let name = self.phrases.node(candidate);
            sentences.push(match (decision, phase) {
                (Decision::Granted(_), Phase::PreVote) => {
                    format!("{} a pre-vote to {name}", self.subject(&voters, ["grants", "grant"]))
                }
                (Decision::Granted(term), Phase::Vote) => self.granted_votes(candidate, *term, voters),
                (Decision::Granted(term), Phase::Promise) => self.promises(candidate, *term, voters),
                (Decision::Refused(reason), _) => {
                    let action = if phase == Phase::PreVote { "a pre-vote to" } else { "to vote for" };
                    let reason = reason.as_ref().map(|reason| because(&voters, &self.phrases.text(reason)));
                    let subject = self.subject(&voters, ["refuses", "refuse"]);
                    format!("{subject} {action} {name}{}", reason.unwrap_or_default())
                }
            });
        }
        [sentences, self.view_changes(), self.rejections_text()].concat()
    }

    /// Names some nodes, followed by the singular or the plural of a verb.
    pub(super) fn subject(&self, nodes: &[NodeId], [singular, plural]: [&str; 2]) -> String {
        format!("{} {}", self.phrases.nodes(nodes), if nodes.len() == 1 { singular } else { plural })
    }

    /// Returns whether a node has become a candidate in this step, and so has answered itself.
    fn stands(&self, node: NodeId) -> bool {
        let mut own = self.inputs().iter().filter(|input| input.node() == Some(node));
        own.any(|input| input.changes_role() && input.after.role == "candidate")
    }

    fn granted_votes(&self, candidate: NodeId, term: Option<&Datum>, mut voters: Vec<NodeId>) -> String {
        // An injected bug may grant a vote to a node that is behind. Logs may also have changed since an earlier request.
        let end = |node| states::log_end(&self.phrases, node, self.before());
        let stands = self.stands(candidate);
        let is_current =
            self.trace.has_log && stands && voters.iter().all(|&voter| end(voter) <= end(candidate));
        let reason = if is_current { ", as none has a newer log" } else { "" };

        if stands {
            voters.insert(0, candidate);
        }
        let term = term.map(|term| format!(" in {}", self.term(term))).unwrap_or_default();
        format!(
            "{} for {}{term}{reason}",
            self.subject(&voters, ["votes", "vote"]),
            self.phrases.node(candidate)
        )
    }

    /// Says who has promised a ballot, and which accepted updates the promises report.
    fn promises(&self, candidate: NodeId, ballot: Option<&Datum>, mut voters: Vec<NodeId>) -> String {
        let mut reports = Vec::new();
        for promise in self.sent().iter().filter(|message| message.summary.kind == "Promise") {
            let is_selected = promise.to == Endpoint::Node(candidate) && term_of(promise) == ballot;
            let accepted = promise.summary.carries.iter().filter(|(property, entry)| {
                matches!(property, Property::Accepted(_)) && self.update_in(entry).is_some()
            });
            let accepted: Vec<String> =
                accepted.map(|(_, entry)| states::accepted_cell(&self.phrases, entry)).collect();
            if is_selected && !accepted.is_empty() {
                reports.extend(promise.sender().map(|voter| (voter, format!("reports {}", list(&accepted)))));
            }
        }

        if self.stands(candidate) {
            voters.insert(0, candidate);
        }
        let ballot = ballot.map_or_else(|| "their support".to_owned(), |ballot| self.term(ballot));
        let promise = format!("{} {ballot}", self.subject(&voters, ["promises", "promise"]));
        [vec![promise], self.sentences(reports)].concat().join("; ")
    }

    /// Returns the messages in which nodes send their logs to the primary of a new view.
    fn logs_for_view_change(&self) -> impl Iterator<Item = &'a Message<'a>> {
        self.sent().iter().filter(|message| message.summary.kind == "DoViewChange")
    }

    /// Says who has joined a view change, and who has sent its log to the new primary.
    fn view_changes(&self) -> Vec<String> {
        let announcements = self.sent().iter().filter(|message| message.summary.kind == "StartViewChange");
        let joined = announcements.filter_map(|message| {
            // A node also announces its view in answer to an outdated message.
            let (node, view) = (message.sender()?, term_of(message)?);
            let is_new =
                matches!(view, &Datum::Number(view) if view > self.trace.status(node, self.before()).term);
            is_new.then(|| (node, format!("joins the view change to {}", self.term(view))))
        });
        let logs = self.logs_for_view_change().filter_map(|message| {
            Some((message.sender()?, format!("sends a log to {}", self.phrases.endpoint(message.to))))
        });
        let clauses = self.sentences(joined.chain(logs));
        if clauses.is_empty() { clauses } else { vec![clauses.join("; ")] }
    }
}

/// Formats a reason that is in the singular, for one node or several.
pub(super) fn because(nodes: &[NodeId], reason: &str) -> String {
    format!(",{} because {reason}", if nodes.len() == 1 { "" } else { " each" })
}
