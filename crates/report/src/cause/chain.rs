//! Collects the lines that explain what caused a verdict, and keeps the most important ones.

use std::collections::BTreeMap;

use anachron_node::Property;
use anachron_trace::EventKind;
use anachron_vocabulary::{Key, NodeId, OperationId, VirtualTime};

use super::{BRIEF_LINES, CauseLine, Detail, MAX_CAUSE_LINES, Priority};
use crate::describe::{format_virtual_time, phrase};
use crate::phrases::Phrases;
use crate::timeline::TimelineInput;
use crate::trace_index::{RoleChange, TraceIndex};

/// A builder for the lines that explain a verdict's cause. Each line has a priority.
pub(super) struct Chain<'a> {
    pub(super) input: &'a TimelineInput<'a>,
    pub(super) trace: &'a TraceIndex<'a>,
    pub(super) phrases: Phrases<'a>,
    pub(super) detail: Detail,
    pub(super) lines: Vec<(Priority, CauseLine)>,
}

impl<'a> Chain<'a> {
    pub(super) fn new(input: &'a TimelineInput<'a>, trace: &'a TraceIndex<'a>, detail: Detail) -> Self {
        Self { input, trace, phrases: Phrases::new(trace, input.style), detail, lines: Vec::new() }
    }

    pub(super) fn push(&mut self, priority: Priority, at: VirtualTime, text: String) {
        // One event may trigger several identical faults.
        let line = (priority, CauseLine { at, text });
        if !self.lines.contains(&line) {
            self.lines.push(line);
        }
    }

    /// Keeps the most important lines, up to the limit for the level of detail, and sorts them by time.
    pub(super) fn finish(mut self) -> Vec<CauseLine> {
        self.lines.retain(|(priority, _)| self.detail == Detail::Full || *priority != Priority::Background);
        anachron_sorted::by_key(&mut self.lines, |(priority, line)| (*priority, line.at));
        self.lines.truncate(if self.detail == Detail::Brief { BRIEF_LINES } else { MAX_CAUSE_LINES });
        anachron_sorted::by_key(&mut self.lines, |(priority, line)| {
            (line.at, *priority == Priority::Response)
        });
        self.lines.into_iter().map(|(_, line)| line).collect()
    }

    pub(super) fn name(&self, node: NodeId) -> String {
        self.phrases.node(node)
    }

    fn label(&self, id: OperationId) -> Option<String> {
        let position = self.input.marks.numbered.iter().position(|&numbered| numbered == id)?;
        Some(self.input.style.mark(position + 1))
    }

    /// Returns `op2 (write x=2)`, or only `op2` with [`Detail::Brief`]. An operation without a number is
    /// identified by its client and its description instead.
    pub(super) fn operation(&self, id: OperationId) -> String {
        let history = self.input.history;
        let phrase = phrase(history, id, self.input.style);
        match self.label(id) {
            Some(label) if self.detail == Detail::Brief => label,
            Some(label) => format!("{label} ({phrase})"),
            None => {
                format!(
                    "{}'s `{phrase}`",
                    self.phrases.shorten(history.client_name(history.record(id).client))
                )
            }
        }
    }

    /// Returns `op2`, or describes an operation that has no number.
    pub(super) fn short_label(&self, id: OperationId) -> String {
        self.label(id).unwrap_or_else(|| self.operation(id))
    }

    /// Formats a node's role: ` as leader in term 2`. Empty with [`Detail::Brief`], and for a node that has
    /// no term and is not the leader.
    pub(super) fn role(&self, node: NodeId, at: VirtualTime) -> String {
        let status = self.trace.status(node, at);
        match status.term {
            _ if self.detail == Detail::Brief || status.role.is_empty() => String::new(),
            0 if status.is_leader => format!(" as {}", status.role),
            0 => String::new(),
            term => format!(" as {} in term {term}", status.role),
        }
    }

    /// Adds a line for each of the first `limit` lost results of an operation, which is called `label`.
    pub(super) fn add_lost_results(
        &mut self,
        priority: Priority,
        id: OperationId,
        label: &str,
        limit: usize,
    ) {
        for (node, at) in self.trace.messages.lost_results(id).take(limit) {
            self.push(priority, at, format!("{}'s response to {label} was lost", self.name(node)));
        }
    }

    /// Adds a line for the last time that each of these nodes became leader. The initial election or
    /// appointment of a leader is omitted.
    pub(super) fn add_leader_changes(&mut self, nodes: &[NodeId]) {
        let leaders = &self.trace.leaders;
        for &node in nodes {
            let latest = leaders.iter().rfind(|leader| leader.node == node && leader.at > leaders[0].at);
            let Some(&RoleChange { at, role, term, .. }) = latest else { continue };
            let in_term = if term > 0 && self.detail == Detail::Full {
                format!(" in term {term}")
            } else {
                String::new()
            };
            let text = if self.trace.operator_commands.contains(&(at, node)) {
                format!("an operator promoted {} to {role}{in_term}", self.name(node))
            } else {
                format!("{} became {role}{in_term}", self.name(node))
            };
            // If a leader with a higher term already existed, this change matters less to the report.
            let is_stale = leaders.iter().any(|other| other.at < at && other.term > term);
            self.push(if is_stale { Priority::Background } else { Priority::Leadership }, at, text);
        }
    }

    /// Adds the crashes and restarts of these nodes from `since` on.
    pub(super) fn add_crashes(&mut self, nodes: &[NodeId], since: VirtualTime) {
        let steps = self.trace.early_steps();
        for (index, step) in steps.iter().enumerate().filter(|(_, step)| step.at >= since) {
            let Some(&EventKind::Crashed { node, .. }) = step.input else { continue };
            if !nodes.contains(&node) {
                continue;
            }
            let restart = steps[index..].iter().find(|later| later.actor == step.actor && later.is_boot());
            let restart = restart.map_or_else(String::new, |restart| {
                format!("; it restarted at {}", format_virtual_time(restart.at, self.input.style))
            });
            let lost =
                self.phrases.data_loss(step).map_or_else(String::new, |data| format!(" and lost {data}"));
            self.push(Priority::Crash, step.at, format!("{} crashed{lost}{restart}", self.name(node)));
        }
    }

    /// Adds the faults, other than crashes, that had not ended before `since` and that targeted one of these
    /// nodes, isolated any node or had no specific target.
    pub(super) fn add_faults(&mut self, nodes: &[NodeId], since: VirtualTime) {
        for fault in &self.trace.faults {
            let affects = fault.nodes.is_empty()
                || !fault.isolated.is_empty()
                || fault.nodes.iter().any(|node| nodes.contains(node));
            let mut simultaneous = self.trace.faults.iter().filter(|other| other.at == fault.at);
            let is_crash = !fault.crashed.is_empty()
                || simultaneous.any(|other| other.crashed.iter().any(|node| fault.nodes.contains(node)));
            if !affects || is_crash || fault.until.is_some_and(|end| end < since) {
                continue;
            }
            let endless = if fault.until.is_none() { " (until the end of the run)" } else { "" };
            self.push(Priority::Fault, fault.at, self.phrases.fault_line(fault) + endless);
        }
    }

    /// Adds the writes that reached a lock-protected resource late and overwrote a newer value.
    pub(super) fn add_late_writes(&mut self) {
        let trace = self.trace;
        let history = trace.history;
        let mut latest: BTreeMap<(NodeId, Key), OperationId> = BTreeMap::new();
        for step in trace.early_steps().iter().filter(|step| step.after.role == "resource") {
            let (Some(node), Some(message)) = (step.node(), trace.delivered_in(step)) else { continue };
            for (property, ..) in &step.changes {
                let Property::Value(key) = *property else { continue };
                let writes_key = |id: &&OperationId| {
                    history.records.get(id.index()).is_some_and(|record| record.key == key)
                };
                let Some(&id) = message.operations.iter().find(writes_key) else { continue };
                let newer = latest
                    .insert((node, key), id)
                    .filter(|&other| history.record(id).call < history.record(other).call);
                if let (Some(newer), Some(worker)) = (newer, message.sender()) {
                    let text = format!(
                        "{} applied {}, which arrived late from {}, and overwrote {}",
                        self.name(node),
                        self.operation(id),
                        self.name(worker),
                        self.short_label(newer)
                    );
                    self.push(Priority::Replication, step.at, text);
                }
            }
        }
    }
}
