//! Puts the statements about a step into words, with the script's names.

mod elections;
mod operations;

use anachron_node::Datum;
use anachron_sorted::SortedSet;
use anachron_vocabulary::NodeId;

use super::statement::{Act, Action, Statement};
use super::{Interval, group, states};
use crate::number::count;
use crate::phrases::list;
use crate::trace_index::{FaultSpan, Message, Step};

/// A verb phrase for one node, and for several.
#[derive(PartialEq)]
pub(super) struct Predicate {
    pub(super) singular: String,
    plural: String,
}

impl Predicate {
    /// Conjugates a regular verb, which is given in the plural.
    fn regular(verb: &str, rest: &str) -> Self {
        Self { singular: format!("{verb}s {rest}"), plural: format!("{verb} {rest}") }
    }

    fn being(state: &str) -> Self {
        Self { singular: format!("is {state}"), plural: format!("are {state}") }
    }

    /// Adds a reason, which is in the singular.
    fn because(&self, reason: &str) -> Self {
        Self {
            singular: format!("{}, because {reason}", self.singular),
            plural: format!("{}, each because {reason}", self.plural),
        }
    }

    fn agreeing_with(&self, nodes: &[NodeId]) -> &str {
        if nodes.len() == 1 { &self.singular } else { &self.plural }
    }
}

impl<'a> Interval<'a> {
    pub(super) fn say(&self, statement: &Statement<'a>) -> String {
        match statement {
            Statement::Ended(record) => self.say_ended(record),
            Statement::Released(messages) => count_released(messages),
            Statement::Copied(messages) if messages.is_empty() => count_released(messages),
            Statement::Copied(messages) => format!("{} copied", count(messages.len() as u64, "message")),
            Statement::Synced(input) => format!("{} completes its sync", self.nodes(input.node().as_slice())),
            Statement::Unsynced(inputs) => {
                let nodes: Vec<NodeId> = inputs.iter().filter_map(|input| input.node()).collect();
                format!("not yet synced on {}", self.nodes(&nodes))
            }
            Statement::InFlight(messages) => format!("in flight to {}", self.receivers(messages)),
            Statement::CutOff(messages) => format!("cut off from {}", self.receivers(messages)),
            Statement::Missing(messages) => self.say_missing(messages),
            Statement::FaultBegins(fault) => self.say_fault(fault),
            Statement::FaultEnds(input) => {
                let step = &self.script.steps[self.number_at(input.at) - 1];
                if self.script.heal_lines.contains(&step.line) {
                    "all links work".to_owned()
                } else if self.script.freeze_lines.contains(&step.line) {
                    "the node's clocks run again".to_owned()
                } else {
                    "the client runs again".to_owned()
                }
            }
            Statement::Members(members) => format!("the members are now {}", self.phrases.datum(members)),
            Statement::Votes { answers, candidacy, reports } => {
                let mut clauses = vec![self.say_votes(answers, *candidacy)];
                clauses.extend(self.say_acts(reports));
                clauses.join("; ")
            }
        }
    }

    /// Returns a clause for each group of nodes that have done the same.
    pub(super) fn say_acts(&self, acts: &[Act<'a>]) -> Vec<String> {
        let predicates =
            acts.iter().filter_map(|act| Some((act.input.node()?, self.predicate(act.input, &act.action))));
        group(predicates)
            .iter()
            .map(|(predicate, nodes)| format!("{} {}", self.nodes(nodes), predicate.agreeing_with(nodes)))
            .collect()
    }

    pub(super) fn predicate(&self, input: &Step<'_>, action: &Action<'_>) -> Predicate {
        let phrases = &self.phrases;
        let status = input.after;
        match action {
            Action::Crashes => Predicate::being("down"),
            Action::Restarts => Predicate::being("up"),
            Action::Pauses => Predicate::being("paused"),
            Action::Resumes => Predicate::regular("run", "again"),
            Action::Leads if status.term == 0 => Predicate::regular("become", status.role),
            Action::Leads => {
                Predicate::regular("become", &format!("{} in {}", status.role, phrases.term(status.term)))
            }
            Action::StepsDown => Predicate::regular("step", "down"),
            Action::Both(actions) => {
                let [first, second] = actions.each_ref().map(|action| self.predicate(input, action));
                Predicate {
                    singular: format!("{} and {}", first.singular, second.singular),
                    plural: format!("{} and {}", first.plural, second.plural),
                }
            }
            Action::Stores(property, datum) => {
                Predicate::regular("store", &states::object(phrases, *property, datum).unwrap_or_default())
            }
            Action::Discards(entries) => Predicate::regular("discard", &self.list_updates(entries)),
            Action::Logs(entries) => Predicate::regular("log", &self.list_updates(entries)),
            Action::Accepts(entries) => Predicate::regular("accept", &self.list_updates(entries)),
            Action::Commits => Predicate::regular("commit", &format!("up to index {}", status.commit_index)),
            Action::Reports(entries) => {
                let cells: Vec<_> =
                    entries.iter().map(|entry| states::accepted_cell(phrases, entry)).collect();
                Predicate::regular("report", &list(&cells))
            }
            Action::JoinsViewChange(view) => {
                Predicate::regular("join", &format!("the view change to {}", self.term(view)))
            }
            Action::SendsLog(message) => {
                Predicate::regular("send", &format!("a log to {}", phrases.endpoint(message.to)))
            }
            Action::FindsLeaseExpired => Predicate::regular("find", "that the last lease has expired"),
            Action::GrantsLease => Predicate::regular("grant", "the lease"),
            Action::GetsLease(holder) => {
                let token = holder.token.map(|token| format!(" with token {token}"));
                Predicate::regular("get", &format!("the lease{}", token.unwrap_or_default()))
            }
            Action::Notes(note) => {
                Predicate { singular: phrases.text(note), plural: format!("note {}", phrases.quoted(note)) }
            }
        }
    }

    /// Names some nodes, as `n1 and n2` or `all nodes`.
    fn nodes(&self, nodes: &[NodeId]) -> String {
        if nodes.len() == self.trace.nodes().len() && nodes.len() > 2 {
            return "all nodes".to_owned();
        }
        self.phrases.nodes(nodes)
    }

    fn receivers(&self, messages: &[&Message<'_>]) -> String {
        let receivers: SortedSet<_> = messages.iter().map(|message| message.to).collect();
        list(&receivers.into_iter().map(|receiver| self.phrases.endpoint(receiver)).collect::<Vec<_>>())
    }

    /// Names the senders whose messages each receiver lacks: `n1 lacks messages from n2 and n3`.
    fn say_missing(&self, messages: &[&Message<'_>]) -> String {
        let senders = group(messages.iter().filter_map(|message| Some((message.sender()?, message.to))));
        let clauses = senders.iter().map(|(receiver, senders)| {
            let noun = if senders.len() == 1 { "a message" } else { "messages" };
            format!("{} lacks {noun} from {}", self.phrases.endpoint(*receiver), self.phrases.nodes(senders))
        });
        clauses.collect::<Vec<_>>().join("; ")
    }

    fn list_updates(&self, entries: &[&Datum]) -> String {
        list(&entries.iter().filter_map(|entry| self.update_in(entry)).collect::<Vec<_>>())
    }

    fn say_outage(&self, input: &Step<'_>) -> String {
        let state = if input.after.down { "down" } else { "paused" };
        format!("{} is {state}", self.phrases.actor(input))
    }

    fn say_fault(&self, fault: &FaultSpan<'_>) -> String {
        let links = fault.down_links;
        let bridges: Vec<NodeId> =
            self.trace.nodes().filter(|&node| links.iter().all(|&(from, _)| from != node)).collect();

        if fault.until == Some(fault.at) {
            self.phrases.text(fault.label)
        } else if self.script.freeze_lines.contains(&self.step.line) {
            "the node's clocks stand still".to_owned()
        } else if links.is_empty() {
            "the nodes are not affected".to_owned()
        } else if links.iter().any(|&(from, to)| !links.contains(&(to, from))) {
            "messages in that direction are lost".to_owned()
        } else if bridges.is_empty() {
            "the sides cannot talk".to_owned()
        } else {
            format!("the sides cannot talk; this step cuts no link of {}", self.nodes(&bridges))
        }
    }
}

fn count_released(messages: &[&Message<'_>]) -> String {
    let arrived = messages.iter().filter(|message| message.arrived().is_some()).count() as u64;
    match (arrived, messages.len() as u64 - arrived) {
        (0, 0) => "no such message is in flight".to_owned(),
        (_, 0) => format!("{} delivered", count(arrived, "message")),
        (0, lost) => format!("{} lost", count(lost, "message")),
        (_, lost) => format!("{} delivered, {lost} lost", count(arrived, "message")),
    }
}
