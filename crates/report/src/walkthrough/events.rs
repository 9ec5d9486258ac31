//! Names the events of a trace, so that a scenario can refer to them.
//!
//! ```text
//! B returns 5                            n1 commits entry 3
//! S5 becomes leader in term 2            n3 misses AppendEntries from n1
//! ```
//!
//! `docs/html-report.md` lists all names.

use anachron_node::Property;
use anachron_trace::{Endpoint, EventKind};
use anachron_vocabulary::{NodeId, Outcome, Reply};

use crate::phrases::Phrases;
use crate::trace_index::Status;

/// Returns every name of the event at `position` in the trace, such as `B returns` and `B returns 5`.
pub(super) fn event_names(phrases: &Phrases<'_>, position: usize) -> Vec<String> {
    let Some((subject, predicates)) = describe(phrases, position) else { return Vec::new() };
    predicates.iter().map(|predicate| format!("{subject} {predicate}")).collect()
}

/// Returns the subject of an event's names, such as `B`, and the verb phrases that can follow it.
fn describe(phrases: &Phrases<'_>, position: usize) -> Option<(String, Vec<String>)> {
    let (trace, event) = (phrases.trace, &phrases.trace.events[position].what);
    // A liveness probe is not a client of the history, so it has no name.
    let name = |endpoint: Endpoint| match endpoint {
        Endpoint::Node(node) => Some(phrases.node(node)),
        Endpoint::Client(client) => (client.index() < trace.history.clients.len())
            .then(|| trace.history.client_name(client).to_owned()),
    };
    let of_node = |node: NodeId, predicate: &str| (phrases.node(node), vec![predicate.to_owned()]);
    Some(match event {
        EventKind::Call { client, .. } => (name(Endpoint::Client(*client))?, vec!["calls".to_owned()]),
        EventKind::Return { client, outcome, .. } => {
            let predicates = match outcome {
                Outcome::Ok(Reply::Value(value)) => {
                    vec!["returns".to_owned(), format!("returns {}", phrases.value(value))]
                }
                Outcome::Ok(_) => vec!["returns".to_owned()],
                Outcome::Failed => vec!["fails".to_owned()],
                Outcome::Unknown => vec!["gives up".to_owned()],
            };
            (name(Endpoint::Client(*client))?, predicates)
        }
        EventKind::Delivered { message } | EventKind::Lost { message, .. } => {
            let verb = if matches!(event, EventKind::Lost { .. }) { "misses" } else { "receives" };
            let message = trace.messages.get(*message)?;
            (name(message.to)?, vec![format!("{verb} {} from {}", message.summary.kind, name(message.from)?)])
        }
        &EventKind::Role { node, role, term, commit, .. } => {
            // A crash resets the commit index and the term that a node has published.
            let step = trace.step_of(position);
            let before = if step.is_boot() { Status::default() } else { step.before };
            let mut predicates = Vec::new();
            if (role, term) != (before.role, before.term) {
                predicates.extend([format!("becomes {role}"), format!("becomes {role} in term {term}")]);
            }
            if commit > before.commit_index {
                predicates.extend(["commits".to_owned(), format!("commits entry {commit}")]);
            }
            (phrases.node(node), predicates)
        }
        EventKind::Facts { node, changed } => {
            let predicates = changed.iter().filter_map(|(property, datum)| match property {
                Property::Value(_) | Property::Holder(_) | Property::Grant(_) | Property::Fence(_) => {
                    Some("stores".to_owned())
                }
                Property::Entry(_) if datum.is_some() => Some("appends".to_owned()),
                _ => None,
            });
            (phrases.node(*node), predicates.collect())
        }
        EventKind::StepFact { node, .. } => (phrases.node(*node), Vec::new()),
        EventKind::Crashed { node, .. } => of_node(*node, "crashes"),
        EventKind::Booted { node, boot: 2.. } => of_node(*node, "restarts"),
        EventKind::Paused { node } => of_node(*node, "pauses"),
        EventKind::Resumed { node } => of_node(*node, "resumes"),
        EventKind::Synced { node, .. } => of_node(*node, "syncs"),
        EventKind::Operator { node, .. } => of_node(*node, "receives a command"),
        EventKind::FaultBegins { .. } => ("fault".to_owned(), vec!["begins".to_owned()]),
        EventKind::FaultEnds { .. } => ("fault".to_owned(), vec!["ends".to_owned()]),
        _ => return None,
    })
}
