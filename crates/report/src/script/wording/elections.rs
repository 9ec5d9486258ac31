//! Puts elections, votes and rejected messages into words.

use anachron_node::Datum;
use anachron_vocabulary::NodeId;

use super::Predicate;
use crate::phrases::list;
use crate::script::statement::{Answer, Decision, ElectionFailure, Phase, Rejection, RejectionReason};
use crate::script::{Interval, StepAccount, group, states};
use crate::trace_index::{Message, Step};

impl<'a> Interval<'a> {
    /// Describes a promotion or a timeout. If it succeeds, the change of role says so.
    pub(in crate::script) fn say_election(
        &self,
        node: NodeId,
        failure: Option<&ElectionFailure<'_>>,
        account: &mut StepAccount,
    ) {
        let name = self.phrases.node(node);
        let Some(failure) = failure else {
            account.result = format!("makes {name} the leader");
            return;
        };
        account.result = format!("does not make {name} the leader");

        let outcome = match failure {
            ElectionFailure::AlreadyLeads(input) => format!("{name} is already a {}", input.after.role),
            ElectionFailure::OtherPrimary { .. }
            | ElectionFailure::FewVotes { .. }
            | ElectionFailure::Unknown => {
                format!("{name} is not elected")
            }
            _ => "cannot happen".to_owned(),
        };
        let reason = self.say_reason(&name, failure);
        let explanation = reason.as_ref().map(|reason| format!(": {reason}")).unwrap_or_default();
        let advice = matches!(failure, ElectionFailure::ManualFailover)
            .then(|| format!("; use `promote {name}`, or the option `failover=automatic`"));
        account.clauses.push(format!("{outcome}{explanation}{}", advice.unwrap_or_default()));

        let was_leader = self.trace.status(node, self.before()).is_leader;
        account.obstacle = reason.or(was_leader.then_some(outcome));
    }

    fn say_reason(&self, name: &str, failure: &ElectionFailure<'_>) -> Option<String> {
        Some(match failure {
            ElectionFailure::AlreadyLeads(_) | ElectionFailure::Unknown => return None,
            ElectionFailure::Outage(input) => self.say_outage(input),
            ElectionFailure::ManualFailover => "failover is manual".to_owned(),
            ElectionFailure::Ignored(reason) => reason.clone(),
            ElectionFailure::NoTimer => format!("{name} has no election timer running"),
            ElectionFailure::OtherPrimary { log, view } => {
                format!("the primary of {} is {}", self.term(view), self.phrases.endpoint(log.to))
            }
            ElectionFailure::FewVotes { phase, requests, grants } => {
                let noun = match phase {
                    Phase::PreVote => "pre-votes",
                    Phase::Vote => "votes",
                    Phase::Promise => "promises",
                };
                // A candidate supports itself without a message.
                format!("it has {} of {} {noun}", grants.len() + 1, requests.len() + 1)
            }
        })
    }

    pub(super) fn say_votes(&self, answers: &[Answer<'_>], candidacy: Option<&Step<'_>>) -> String {
        let Answer { candidate, phase, decision, .. } = &answers[0];
        let name = self.phrases.node(*candidate);
        let mut voters = Vec::from_iter(candidacy.and_then(Step::node));
        voters.extend(answers.iter().map(|answer| answer.voter));

        let predicate = match (decision, phase) {
            (Decision::Granted(_), Phase::PreVote) => {
                Predicate::regular("grant", &format!("a pre-vote to {name}"))
            }
            (Decision::Granted(term), Phase::Vote) => {
                let term = term.map(|term| format!(" in {}", self.term(term))).unwrap_or_default();
                Predicate::regular("vote", &format!("for {name}{term}"))
            }
            (Decision::Granted(Some(ballot)), Phase::Promise) => {
                Predicate::regular("promise", &self.term(ballot))
            }
            (Decision::Granted(None), Phase::Promise) => {
                Predicate::regular("promise", &format!("to support {name}"))
            }
            (Decision::Refused(reason), _) => {
                let action = if *phase == Phase::PreVote { "a pre-vote to" } else { "to vote for" };
                let refusal = Predicate::regular("refuse", &format!("{action} {name}"));
                match reason {
                    Some(reason) => refusal.because(&self.phrases.text(reason)),
                    None => refusal,
                }
            }
        };
        self.sentence(&voters, &predicate)
    }

    /// Returns a sentence for each group of nodes that rejected alike.
    pub(in crate::script) fn say_rejections(&self, rejections: &[Rejection<'a>]) -> Vec<String> {
        let groups = group(
            rejections.iter().map(|rejection| (rejection.receiver, self.describe_rejection(rejection))),
        );
        groups.iter().map(|(predicate, nodes)| self.sentence(nodes, predicate)).collect()
    }

    fn describe_rejection(&self, rejection: &Rejection<'a>) -> Predicate {
        let message = self.name_message(rejection.message);
        match &rejection.reason {
            RejectionReason::Outdated { term, own } => {
                let state = if matches!(own, Datum::Number(_)) { "reached" } else { "promised" };
                Predicate::regular("reject", &format!("{message} from {}", self.term(term)))
                    .because(&format!("it has {state} {}", self.term(own)))
            }
            RejectionReason::Mismatched { previous, terms, response } => {
                let reason = match terms {
                    Some([own, theirs]) => {
                        format!("its entry {previous} is from {}, not {theirs}", self.phrases.term(*own))
                    }
                    None => format!("its log has no entry {previous}"),
                };
                if response.is_some() {
                    return Predicate::regular("reject", &message).because(&reason);
                }

                // A node that does not answer may keep the entries until it has the earlier ones.
                let phrase = format!("cannot use {message}");
                Predicate { singular: phrase.clone(), plural: phrase }.because(&reason)
            }
            RejectionReason::Superseded { property, offered, stored } => {
                let [offered, stored] = [offered, stored]
                    .map(|datum| states::object(&self.phrases, *property, datum).unwrap_or_default());
                Predicate::regular("ignore", &offered).because(&format!("it has the newer {stored}"))
            }
        }
    }

    /// Names a message by its sender, its type and the clients' updates in it: `n1's Accept with X=5`.
    fn name_message(&self, message: &'a Message<'a>) -> String {
        let name = format!("{}'s {}", self.phrases.endpoint(message.from), self.kind(message));
        match self.updates_in(message) {
            updates if updates.is_empty() => name,
            updates => format!("{name} with {}", list(&updates)),
        }
    }

    fn sentence(&self, nodes: &[NodeId], predicate: &Predicate) -> String {
        format!("{} {}", self.phrases.nodes(nodes), predicate.agreeing_with(nodes))
    }
}
