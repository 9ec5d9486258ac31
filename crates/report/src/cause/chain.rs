//! Collects the lines that explain what caused a verdict, and keeps the most important ones.

use std::collections::BTreeMap;

use anachron_node::Property;
use anachron_trace::EventKind;
use anachron_vocabulary::{Key, NodeId, OperationId, VirtualTime};

use super::{BRIEF_LINES, CauseLine, Detail, MAX_CAUSE_LINES, Priority};
use crate::describe::{format_virtual_time, phrase, round_time};
use crate::number::count;
use crate::text::{escape, truncate};
use crate::timeline::TimelineInput;
use crate::trace_index::{RoleChange, TraceIndex};

/// A builder for the lines that explain a verdict's cause. Each line has a priority.
pub(super) struct Chain<'a> {
    pub(super) input: &'a TimelineInput<'a>,
    pub(super) trace: &'a TraceIndex<'a>,
    pub(super) detail: Detail,
    pub(super) lines: Vec<(Priority, CauseLine)>,
}

impl Chain<'_> {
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
        self.lines.sort_by_key(|(priority, line)| (*priority, line.at));
        self.lines.truncate(if self.detail == Detail::Brief { BRIEF_LINES } else { MAX_CAUSE_LINES });
        self.lines.sort_by_key(|(priority, line)| (line.at, *priority == Priority::Response));
        self.lines.into_iter().map(|(_, line)| line).collect()
    }

    fn shorten(&self, text: &str, columns: usize) -> String {
        truncate(&escape(text, self.input.style), columns, self.input.style)
    }

    pub(super) fn name(&self, node: NodeId) -> String {
        self.input
            .nodes
            .get(node.index())
            .map_or_else(|| node.to_string(), |node| self.shorten(&node.name, 20))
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
                format!("{}'s `{phrase}`", self.shorten(history.client_name(history.record(id).client), 20))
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
        let trace = self.trace;
        for (index, event) in trace.events.iter().enumerate() {
            let EventKind::Crashed { node, lost_records } = event.what else { continue };
            if !nodes.contains(&node) || !(since..=trace.until).contains(&event.time) {
                continue;
            }
            // The restart after an earlier crash may be at the same instant, so search by position.
            let mut later = trace.events[index..].iter().take_while(|later| later.time <= trace.until);
            let restart = later
                .find(|later| matches!(later.what, EventKind::Booted { node: other, .. } if other == node));
            let restart = restart.map_or_else(String::new, |restart| {
                format!("; it restarted at {}", format_virtual_time(restart.time, self.input.style))
            });
            let lost = self.data_loss(index, node, lost_records);
            self.push(Priority::Crash, event.time, format!("{} crashed{lost}{restart}", self.name(node)));
        }
    }

    /// Describes what a crash removed from a node's disk: ` and lost 2 unsynced records`.
    fn data_loss(&self, crash_index: usize, node: NodeId, lost: u64) -> String {
        let (mut appended, mut synced, mut lost_before) = (0, 0, 0);
        for event in &self.trace.events[..crash_index] {
            match event.what {
                EventKind::Appended { node: other, .. } if other == node => appended += 1,
                // The trace may begin after some records were appended.
                EventKind::Synced { node: other, records } if other == node => {
                    (appended, synced) = (records.max(appended), records);
                }
                EventKind::Crashed { node: other, lost_records } if other == node => {
                    lost_before += lost_records;
                }
                _ => {}
            }
        }
        let records = count(lost, "record");
        // Only a destroyed or faulty disk loses synced records.
        let lost_synced = synced > 0 && lost > appended.max(synced) - synced;
        match lost {
            0 => String::new(),
            _ if lost_synced && lost + lost_before == appended => format!(" and lost its disk ({records})"),
            _ if lost_synced => format!(" and lost {records}, including synced data"),
            _ => format!(" and lost {}", count(lost, "unsynced record")),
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
            let duration = match fault.until {
                Some(end) if end == fault.at => String::new(),
                Some(end) => {
                    format!(
                        " (until {})",
                        format_virtual_time(VirtualTime(round_time(end.0)), self.input.style)
                    )
                }
                None => " (until the end of the run)".to_owned(),
            };
            self.push(
                Priority::Fault,
                fault.at,
                format!("fault: {}{duration}", self.shorten(fault.label, 60)),
            );
        }
    }

    /// Adds the writes that reached a lock-protected resource late and overwrote a newer value.
    pub(super) fn add_late_writes(&mut self) {
        let trace = self.trace;
        let history = trace.history;
        let mut latest: BTreeMap<(NodeId, Key), OperationId> = BTreeMap::new();
        for event in trace.events.iter().take_while(|event| event.time <= trace.until) {
            let EventKind::Facts { node, changed } = &event.what else { continue };
            let is_resource = trace.status(*node, trace.until).role == "resource";
            let Some(message) = trace.delivered_in(event.step).filter(|_| is_resource) else { continue };
            for (property, _) in changed {
                let Property::Value(key) = *property else { continue };
                let writes_key = |id: &&OperationId| {
                    history.records.get(id.index()).is_some_and(|record| record.key == key)
                };
                let Some(&id) = message.operations.iter().find(writes_key) else { continue };
                let newer = latest
                    .insert((*node, key), id)
                    .filter(|&other| history.record(id).call < history.record(other).call);
                if let (Some(newer), Some(worker)) = (newer, message.sender()) {
                    let text = format!(
                        "{} applied {}, which arrived late from {}, and overwrote {}",
                        self.name(*node),
                        self.operation(id),
                        self.name(worker),
                        self.short_label(newer)
                    );
                    self.push(Priority::Replication, event.time, text);
                }
            }
        }
    }
}
