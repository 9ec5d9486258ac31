//! Tests that every event has a caption, and that the captions agree with the trace.

use std::collections::{BTreeMap, BTreeSet};

use anachron_node::{Datum, Property};
use anachron_report::walkthrough::Narration;
use anachron_report::{ReportInput, Style};
use anachron_trace::{Endpoint, Event, EventKind, Loss, MessageId};
use anachron_vocabulary::{Operation, Outcome, Reply, Value, VirtualTime};

use crate::for_each_input;
use crate::observer::term_name;

/// Phrases that a caption may contain only if its events justify them.
const CLAIMS: [&str; 21] = [
    " receives ",
    " is lost ",
    " timer fires",
    " crashes",
    " restarts",
    " pauses",
    " resumes",
    " in term ",
    " moves to term ",
    " commits entr",
    " applies entr",
    " from its disk",
    " votes for ",
    " stores ",
    " to its log",
    " in its log",
    " logical clock to ",
    " version vector to ",
    " sends ",
    " asks ",
    "n operator ",
];

/// Follows a trace event by event, and derives what a caption must say from the event and the node's previous state.
struct Reader<'a> {
    input: &'a ReportInput<'a>,
    has_log: bool,
    routes: BTreeMap<MessageId, (Endpoint, Endpoint)>,
    roles: BTreeMap<u16, (&'a str, u64, u64)>,
    leaders: BTreeSet<u16>,
    /// What the current caption can say about a new entry.
    entry_phrase: &'static str,
    facts: BTreeMap<(u16, Property), &'a Datum>,
}

impl<'a> Reader<'a> {
    fn name(&self, endpoint: Endpoint) -> String {
        match endpoint {
            Endpoint::Node(node) => self.input.nodes[node.index()].name.clone(),
            Endpoint::Client(client) if client.index() >= self.input.history.clients.len() => {
                "liveness probe".into()
            }
            Endpoint::Client(client) => self.input.history.client_name(client).to_owned(),
        }
    }

    fn phrases(&mut self, event: &'a EventKind) -> Vec<String> {
        let input = self.input;
        let of = |node: &anachron_vocabulary::NodeId, text: &str| {
            vec![format!("{}{text}", input.nodes[node.index()].name)]
        };
        match event {
            EventKind::Sent { message, from, to, summary, .. } => {
                self.routes.insert(*message, (*from, *to));
                let verb = if matches!(from, Endpoint::Client(_)) { " asks " } else { " sends " };
                let mut phrases = vec![self.name(*from), self.name(*to), verb.to_owned()];
                if summary.kind == "Vote" {
                    let is_granted = summary.carries.contains(&(Property::Own("granted"), Datum::Flag(true)));
                    phrases.push(if is_granted { "sends a vote to" } else { "sends a refusal" }.to_owned());
                }
                phrases
            }
            EventKind::Delivered { message } => {
                let (from, to) = self.routes[message];
                // A client's result implies the response.
                let verb = if matches!(to, Endpoint::Client(_)) { "? receives " } else { " receives " };
                vec![self.name(to), verb.to_owned(), self.name(from)]
            }
            EventKind::Lost { message, why } => {
                let (from, to) = self.routes[message];
                let reason = match why {
                    Loss::Dropped => "drops it",
                    Loss::Cut => "is cut",
                    Loss::ReceiverDown => "is down",
                };
                vec![
                    format!("{} to ", self.name(from)),
                    format!("{} is lost ", self.name(to)),
                    reason.to_owned(),
                ]
            }
            EventKind::Return { id, outcome, client } => {
                let operation = input.history.records.get(id.index()).map(|record| &record.operation);
                let result = match (operation, outcome) {
                    (_, Outcome::Unknown) => "gives up".to_owned(),
                    (_, Outcome::Failed) => "failed".to_owned(),
                    (Some(Operation::Read), Outcome::Ok(Reply::Value(Value::Integer(value)))) => {
                        format!("{value} from ")
                    }
                    (Some(Operation::Write(Value::Integer(value))), _) => format!("{value} is written"),
                    _ => "? receives ".to_owned(),
                };
                vec![self.name(Endpoint::Client(*client)), result]
            }
            &EventKind::Role { node, role, term, commit, leads } => {
                self.leaders.remove(&node.0);
                self.leaders.extend(leads.then_some(node.0));
                let (old_role, old_term, old_commit) =
                    self.roles.insert(node.0, (role, term, commit)).unwrap_or_default();
                let mut phrases = Vec::new();
                if role != old_role {
                    phrases.push(format!(" {role}"));
                    phrases.extend((term > 0).then(|| format!(" in {}", term_name(input, term))));
                } else if term != old_term {
                    phrases.push(format!(" moves to {}", term_name(input, term)));
                }
                if commit > old_commit && self.has_log {
                    let is_early =
                        role == "follower" && self.leaders.iter().all(|leader| self.roles[leader].2 < commit);
                    let verb = if is_early { " applies entr" } else { " commits entr" };
                    phrases.extend([verb.to_owned(), format!(" {commit}")]);
                }
                phrases
            }
            EventKind::Facts { node, changed } => changed
                .iter()
                .flat_map(|(property, datum)| self.change(node.0, *property, datum.as_ref()))
                .collect(),
            EventKind::Crashed { node, .. } => {
                self.roles.entry(node.0).or_default().0 = "";
                self.leaders.remove(&node.0);
                of(node, " crashes")
            }
            EventKind::Booted { node, boot } => of(node, if *boot > 1 { " restarts" } else { " starts" }),
            EventKind::Paused { node } => of(node, " pauses"),
            EventKind::Resumed { node } => of(node, " resumes"),
            EventKind::Timer { node, .. } => [of(node, "'s "), vec![" timer fires".to_owned()]].concat(),
            EventKind::Operator { node, .. } => {
                vec![format!("An operator tells {}", input.nodes[node.index()].name)]
            }
            EventKind::Synced { .. } => vec!["syncing its disk".to_owned()],
            _ => Vec::new(),
        }
    }

    fn change(&mut self, node: u16, property: Property, datum: Option<&'a Datum>) -> Vec<String> {
        let Some(datum) = datum else {
            self.facts.remove(&(node, property));
            return Vec::new();
        };
        if self.facts.insert((node, property), datum) == Some(datum) {
            return Vec::new();
        }
        match (property, datum) {
            (Property::VotedFor, Datum::Node(other)) if other.0 == node => {
                vec![" votes for itself".to_owned()]
            }
            (Property::VotedFor, Datum::Node(other)) => {
                vec![format!(" votes for {}", self.name(Endpoint::Node(*other)))]
            }
            (Property::VotedFor, _) => vec![" votes for ".to_owned()],
            (Property::Clock, Datum::Number(counter)) => vec![format!(" logical clock to {counter}")],
            (Property::Clock, _) => vec![" logical clock to ".to_owned()],
            (Property::Vector, _) => vec![" version vector to [".to_owned()],
            (Property::Entry(_), _) => vec![self.entry_phrase.to_owned()],
            (Property::Value(_), _) => {
                let integers = datum.values().into_iter().filter(|value| matches!(value, Value::Integer(_)));
                integers.map(ToString::to_string).chain([" stores ".to_owned()]).collect()
            }
            _ => Vec::new(),
        }
    }

    /// Returns the phrases of each event of a caption.
    fn read(&mut self, events: &'a [Event]) -> Vec<Vec<String>> {
        let has_written = events.iter().any(|event| matches!(event.what, EventKind::Appended { .. }));
        self.entry_phrase = match events[0].what {
            // The entry may have been reloaded or appended.
            EventKind::Booted { .. } if has_written => " in its log",
            EventKind::Booted { .. } => " from its disk",
            _ => " to its log",
        };
        let phrases = events.iter().map(|event| self.phrases(&event.what)).collect();
        // A restarted node keeps only the facts that it publishes again.
        if let EventKind::Booted { node, .. } = events[0].what {
            let published = |property: Property| {
                events.iter().any(|event| {
                    matches!(&event.what, EventKind::Facts { changed, .. } if changed.iter().any(|(other, _)| *other == property))
                })
            };
            self.facts.retain(|&(other, property), _| other != node.0 || published(property));
        }
        phrases
    }
}

/// Returns what is wrong with a caption, given the phrases that its events require. A phrase after `?` is optional.
fn fault(text: &str, required: &[String], is_fault: bool) -> Option<String> {
    let contains = |phrase: &str| text.contains(phrase);
    let is_abridged = ["more change", "other messages", "…"].into_iter().any(contains);
    let missing =
        required.iter().find(|phrase| !is_abridged && !phrase.starts_with('?') && !contains(phrase));
    // A fault's label is free text.
    let is_unjustified =
        |claim: &&str| !is_fault && contains(claim) && !required.iter().any(|phrase| phrase.contains(claim));
    let is_sentence = text.ends_with('.') && !text.contains("  ") && !text.starts_with(' ');
    (missing.map(|phrase| format!("omits `{phrase}`")))
        .or_else(|| CLAIMS.into_iter().find(is_unjustified).map(|claim| format!("claims `{claim}`")))
        .or_else(|| (!is_sentence).then(|| "is not a sentence".to_owned()))
        .or_else(|| contains("` message").then(|| "has no words for its message".to_owned()))
}

#[test]
fn wrong_captions_are_detected() {
    let required = ["n2 receives ".to_owned(), " votes for n1".to_owned()];
    assert_eq!(fault("n2 receives a vote request from n1. n2 votes for n1.", &required, false), None);
    assert!(fault("n2 receives a vote request from n1. n2 votes for n3.", &required, false).is_some());
    assert!(
        fault("n2 receives a vote request from n1. n2 votes for n1 and crashes.", &required, false).is_some()
    );
}

mod slow {
    use super::*;

    #[test]
    fn every_event_has_a_true_caption() {
        let (mut kinds, mut failures) = (BTreeSet::new(), BTreeSet::new());
        for_each_input(1, |name, input| {
            let narration = Narration::new(input, Style::default());
            let has_log = input.events.iter().any(|event| {
            matches!(&event.what, EventKind::Facts { changed, .. } if changed.iter().any(|(property, _)| matches!(property, Property::Entry(_))))
        });
            let mut reader = Reader {
                input,
                has_log,
                routes: BTreeMap::new(),
                roles: BTreeMap::new(),
                leaders: BTreeSet::new(),
                entry_phrase: "",
                facts: BTreeMap::new(),
            };
            // Most captions are repeated heartbeats, which need only one check.
            let mut checked = BTreeSet::new();
            let mut next = 0;
            for caption in narration.captions(VirtualTime::ZERO) {
                assert_eq!(caption.events.start, next, "{name}: captions must cover the trace");
                next = caption.events.end;
                kinds.insert(caption.kind);
                let events = &input.events[caption.events.clone()];
                let (phrases, is_fault) = (reader.read(events), caption.kind.starts_with("fault"));
                let mut check = |text: &str, required: &[String], is_free: bool| {
                    if !checked.insert((text.to_owned(), required.to_vec(), is_free)) {
                        return;
                    }
                    failures.extend(
                        fault(text, required, is_free).map(|fault| format!("{name}: `{text}` {fault}")),
                    );
                };
                let has_violation = events.iter().any(|event| matches!(event.what, EventKind::Broken { .. }));
                check(&caption.text, &phrases.concat(), is_fault || has_violation);
                for (position, required) in caption.events.clone().zip(&phrases) {
                    let is_free = matches!(
                        input.events[position].what,
                        EventKind::Note { .. } | EventKind::Broken { .. }
                    );
                    check(&narration.event(position), required, is_fault || is_free);
                }
                // The playground counts votes by their label.
                if let (Some(message), true) =
                    (caption.message, caption.text.contains(" receives a vote from "))
                {
                    assert_eq!(narration.label(message), "yes", "{name}");
                }
                let is_notable = [" becomes", " votes for", " stores", " reads", " asks", " crashes"];
                assert!(
                    is_fault
                        || !caption.is_routine
                        || !is_notable.iter().any(|word| caption.text.contains(word)),
                    "{name}: `{}` is not routine",
                    caption.text
                );
            }
            assert_eq!(next, input.events.len(), "{name}: captions must cover the trace");
        });
        let shown: Vec<_> = failures.iter().step_by(1 + failures.len() / 40).collect();
        assert!(failures.is_empty(), "{} wrong captions, including {shown:#?}", failures.len());
        for kind in
        "request response delivery loss timer sync crash start restart pause resume operator fault fault-ends"
            .split(' ')
    {
        assert!(kinds.contains(kind), "the catalogue has no caption of the kind `{kind}`");
    }
    }
}
