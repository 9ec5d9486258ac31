//! Names the nodes, operations, roles and values that statements mention.

use anachron_vocabulary::{NodeId, OperationId, Value};

use crate::cause::Detail;
use crate::cause::chain::{Chain, MAX_VALUE_WIDTH};
use crate::describe::record_phrase;
use crate::text::{format_value, truncate};
use crate::trace_index::{Message, Status, Step};

impl Chain<'_> {
    pub(in crate::cause) fn name(&self, node: NodeId) -> String {
        self.phrases.node(node)
    }

    /// Names the node that took a step.
    pub(super) fn actor(&self, step: &Step<'_>) -> String {
        step.node().map(|node| self.name(node)).unwrap_or_default()
    }

    pub(super) fn sender(&self, message: &Message<'_>) -> String {
        self.phrases.endpoint(message.from)
    }

    pub(super) fn receiver(&self, message: &Message<'_>) -> String {
        self.phrases.endpoint(message.to)
    }

    /// Returns ` on a message from n2`, or an empty string if a step handles no message from a node.
    pub(super) fn trigger(&self, step: &Step<'_>) -> String {
        let sender = self.trace.delivered_in(step).and_then(Message::sender);
        sender.map(|sender| format!(" on a message from {}", self.name(sender))).unwrap_or_default()
    }

    fn label(&self, id: OperationId) -> Option<String> {
        let position = self.input.marks.numbered.iter().position(|&numbered| numbered == id)?;
        Some(self.input.style.mark(position + 1))
    }

    /// Returns `op2 (write x=2)`, or only `op2` with [`Detail::Brief`]. An operation without a number is
    /// identified by its client and its description instead.
    pub(super) fn operation(&self, id: OperationId) -> String {
        let history = self.input.history;
        let phrase = record_phrase(history, &self.phrases.record(id), self.input.style);
        match self.label(id) {
            Some(label) if self.detail == Detail::Brief => label,
            Some(label) => format!("{label} ({phrase})"),
            None => {
                let client = history.record(id).client;
                let name = self
                    .phrases
                    .namesake(client)
                    .unwrap_or_else(|| self.phrases.shorten(history.client_name(client)));
                format!("{name}'s `{phrase}`")
            }
        }
    }

    /// Returns `op2`. The first mention of an operation in a cause describes it instead, as does any mention of one without a number.
    pub(super) fn mention(&self, id: OperationId) -> String {
        let is_first = self.unmentioned.borrow_mut().remove(&id);
        if is_first { self.operation(id) } else { self.passing_label(id) }
    }

    /// Like [`Self::mention`], but never counts as the first.
    pub(in crate::cause) fn passing_label(&self, id: OperationId) -> String {
        self.label(id).unwrap_or_else(|| self.operation(id))
    }

    /// Formats a node's role: ` as leader in term 2`. Empty with [`Detail::Brief`], and for a node that has
    /// no term and is not the leader.
    pub(super) fn role(&self, status: Status) -> String {
        let has_one_term = self.trace.leaders.iter().all(|leader| leader.term == status.term);
        match status.term {
            _ if self.detail == Detail::Brief || status.role.is_empty() => String::new(),
            0 if status.is_leader || matches!(status.role, "middle" | "tail") => {
                format!(" as {}", role_noun(status.role))
            }
            0 => String::new(),
            _ if has_one_term => format!(" as {}", role_noun(status.role)),
            term => format!(" as {} in {}", role_noun(status.role), self.phrases.term(term)),
        }
    }

    /// Formats a stored value.
    pub(in crate::cause) fn value(&self, value: &Value) -> String {
        truncate(
            &format_value(&self.phrases.worded(value), self.input.style),
            MAX_VALUE_WIDTH,
            self.input.style,
        )
    }

    /// Formats a duration in nanoseconds.
    pub(in crate::cause) fn duration(&self, nanoseconds: u64) -> String {
        self.phrases.duration(nanoseconds)
    }
}

/// Turns a role into a noun.
pub(super) fn role_noun(role: &str) -> String {
    if matches!(role, "middle" | "joining") { format!("{role} node") } else { role.to_owned() }
}
