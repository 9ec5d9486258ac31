//! Names the events of a trace, so that a scenario can refer to them.
//!
//! ```text
//! B returns 5                            n1 commits entry 3
//! S5 becomes leader in term 2            n3 misses AppendEntries from n1
//! ```
//!
//! `docs/reference/html-report.md` lists all names.

use anachron_node::Property;
use anachron_trace::{Endpoint, EventKind};
use anachron_vocabulary::{NodeId, Outcome, Reply};

use super::phrases::Phrases;
use crate::trace_index::{Message, Messages, Status};

/// Names events one by one, in the order of the trace.
pub(super) struct EventNamer<'a> {
    phrases: &'a Phrases<'a>,
    messages: &'a Messages<'a>,
    /// The status of each node before the next event.
    statuses: Vec<Status>,
}

impl<'a> EventNamer<'a> {
    pub(super) fn new(phrases: &'a Phrases<'a>, messages: &'a Messages<'a>, node_count: usize) -> Self {
        Self { phrases, messages, statuses: vec![Status::default(); node_count] }
    }

    /// Returns every name of `event`, such as `B returns` and `B returns 5`. Events must be passed in trace
    /// order, because this also updates the nodes' statuses.
    pub(super) fn names(&mut self, event: &EventKind) -> Vec<String> {
        let Some((subject, predicates)) = self.describe(event) else { return Vec::new() };
        predicates.iter().map(|predicate| format!("{subject} {predicate}")).collect()
    }

    /// Returns the subject of an event's names, such as `B`, and the verb phrases that can follow it.
    fn describe(&mut self, event: &EventKind) -> Option<(String, Vec<String>)> {
        let phrases = self.phrases;
        let of_node = |node: NodeId, predicate: &str| (phrases.node(node), vec![predicate.to_owned()]);
        Some(match event {
            EventKind::Call { client, .. } => {
                (self.endpoint(Endpoint::Client(*client))?, vec!["calls".to_owned()])
            }
            EventKind::Return { client, outcome, .. } => {
                let predicates = match outcome {
                    Outcome::Ok(Reply::Value(value)) => {
                        vec!["returns".to_owned(), format!("returns {}", phrases.value(value))]
                    }
                    Outcome::Ok(_) => vec!["returns".to_owned()],
                    Outcome::Failed => vec!["fails".to_owned()],
                    Outcome::Unknown => vec!["gives up".to_owned()],
                };
                (self.endpoint(Endpoint::Client(*client))?, predicates)
            }
            EventKind::Delivered { message } | EventKind::Lost { message, .. } => {
                let verb = if matches!(event, EventKind::Lost { .. }) { "misses" } else { "receives" };
                let Message { from, to, summary, .. } =
                    self.messages.all[self.messages.index_of(*message)?];
                (self.endpoint(to)?, vec![format!("{verb} {} from {}", summary.kind, self.endpoint(from)?)])
            }
            &EventKind::Role { node, role, term, commit, .. } => {
                let before = self.advance(node, event)?;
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
            EventKind::Crashed { node, .. } => {
                *self.statuses.get_mut(node.index())? = Status::default();
                of_node(*node, "crashes")
            }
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

    /// Applies an event to a node's status, and returns the status before it.
    fn advance(&mut self, node: NodeId, event: &EventKind) -> Option<Status> {
        let status = self.statuses.get_mut(node.index())?;
        Some(std::mem::replace(status, status.after(event)))
    }

    /// Returns an endpoint's name, or `None` for a liveness probe, which is not a client of the history.
    fn endpoint(&self, endpoint: Endpoint) -> Option<String> {
        let history = self.phrases.history;
        match endpoint {
            Endpoint::Node(node) => Some(self.phrases.node(node)),
            Endpoint::Client(client) => {
                (client.index() < history.clients.len()).then(|| history.client_name(client).to_owned())
            }
        }
    }
}
