//! Puts elections, votes and rejected messages into words.

use anachron_node::Datum;
use anachron_vocabulary::NodeId;

use super::Predicate;
use crate::phrases::list;
use crate::script::statement::{Answer, Decision, Defeat, Ground, Phase, Rejection};
use crate::script::{Interval, StepAccount, group, states};
use crate::trace_index::{Message, Step};

impl<'a> Interval<'a> {
    /// Describes a promotion or a timeout. If it succeeds, the change of role says so.
    pub(in crate::script) fn say_election(
        &self,
        node: NodeId,
        defeat: Option<&Defeat<'_>>,
        account: &mut StepAccount,
    ) {
        let name = self.phrases.node(node);
        let Some(defeat) = defeat else {
            account.result = format!("makes {name} the leader");
            return;
        };
        account.result = format!("does not make {name} the leader");

        let result = match defeat {
            Defeat::AlreadyLeads(input) => format!("{name} is already a {}", input.after.role),
            Defeat::OtherPrimary { .. } | Defeat::FewVotes { .. } | Defeat::Unknown => {
                format!("{name} is not elected")
            }
            _ => "cannot happen".to_owned(),
        };
        let advice = match defeat {
            Defeat::ManualFailover => format!("; use `promote {name}`, or the option `failover=automatic`"),
            Defeat::Ignored(_) | Defeat::NoTimer => "; timers detect failures during a `wait`".to_owned(),
            _ => String::new(),
        };
        let reason = self.say_reason(&name, defeat);
        let explanation = reason.as_ref().map(|reason| format!(": {reason}")).unwrap_or_default();
        account.clauses.push(format!("{result}{explanation}{advice}"));

        let was_leader = self.trace.status(node, self.before()).is_leader;
        account.obstacle = reason.or(was_leader.then_some(result));
    }

    fn say_reason(&self, name: &str, defeat: &Defeat<'_>) -> Option<String> {
        Some(match defeat {
            Defeat::AlreadyLeads(_) | Defeat::Unknown => return None,
            Defeat::Outage(input) => self.say_outage(input),
            Defeat::Leaderless => "this strategy has no leader".to_owned(),
            Defeat::ManualFailover => "failover is manual".to_owned(),
            Defeat::Ignored(reason) => reason.clone(),
            Defeat::NoTimer => format!("{name} has no election timer running"),
            Defeat::OtherPrimary { log, view } => {
                format!("the primary of {} is {}", self.term(view), self.phrases.endpoint(log.to))
            }
            Defeat::FewVotes { phase, requests, grants } => {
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

    pub(super) fn say_votes(
        &self,
        answers: &[Answer<'_>],
        candidacy: Option<&Step<'_>>,
        is_up_to_date: bool,
    ) -> String {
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
                let reason = if is_up_to_date { ", as none has a newer log" } else { "" };
                Predicate::regular("vote", &format!("for {name}{term}{reason}"))
            }
            (Decision::Granted(Some(ballot)), Phase::Promise) => {
                Predicate::regular("promise", &self.term(ballot))
            }
            (Decision::Granted(None), Phase::Promise) => Predicate::regular("promise", "their support"),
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
        let groups = group(rejections.iter().map(|rejection| (rejection.receiver, self.rejects(rejection))));
        groups.iter().map(|(predicate, nodes)| self.sentence(nodes, predicate)).collect()
    }

    fn rejects(&self, rejection: &Rejection<'a>) -> Predicate {
        let message = self.named(rejection.message);
        match &rejection.ground {
            Ground::Outdated { term, own } => {
                let state = if matches!(own, Datum::Number(_)) { "reached" } else { "promised" };
                Predicate::regular("reject", &format!("{message} from {}", self.term(term)))
                    .because(&format!("it has {state} {}", self.term(own)))
            }
            Ground::Mismatched { previous, terms, response } => {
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
            Ground::Superseded { property, offered, stored } => {
                let [offered, stored] = [offered, stored]
                    .map(|datum| states::object(&self.phrases, *property, datum).unwrap_or_default());
                Predicate::regular("ignore", &offered).because(&format!("it has the newer {stored}"))
            }
        }
    }

    /// Names a message by its sender, its type and the clients' updates in it: `n1's Accept with X=5`.
    fn named(&self, message: &'a Message<'a>) -> String {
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
