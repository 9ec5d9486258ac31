//! Sentences about crashes, partitions, other faults and recovery.

use anachron_vocabulary::{NodeId, VirtualTime};

use super::{all_nodes, first_that_fits};
use crate::trace_index::FaultSpan;
use crate::walkthrough::{MissingReason, Narrator};

impl Narrator<'_> {
    pub(super) fn faults_begin(&self, faults: &[usize], at: VirtualTime) -> String {
        let trace = self.trace;
        let faults = || faults.iter().map(|&fault| &trace.faults[fault]);
        let crashed: Vec<NodeId> = faults().flat_map(|fault| fault.crashed.iter().copied()).collect();
        let clauses = |describe: &dyn Fn(&FaultSpan<'_>) -> String| -> Vec<String> {
            faults().map(describe).filter(|clause| !clause.is_empty()).collect()
        };
        if !crashed.is_empty() {
            let crash = self.crash(&crashed, at);
            // Mention a link fault that begins at the same time.
            let link_fault = faults()
                .filter(|fault| !fault.down_links.is_empty())
                .map(|fault| self.phrases.fault_clause(fault))
                .next();
            let both = link_fault.map(|more| format!("{crash}; {more}."));
            return first_that_fits([both.unwrap_or_default(), crash + "."]);
        }
        // The scenario's labels may be shorter than the generated descriptions.
        let generated = clauses(&|fault| self.phrases.fault_clause(fault));
        let labels = clauses(&|fault| self.phrases.fault_label(fault));
        let join = |items: &[String]| match items {
            [] => String::new(),
            items => format!("{}.", items.join(", and ")),
        };
        // Only a full partition gets its own step when it heals, so state the end time of any other link
        // fault here.
        let until = match faults().collect::<Vec<_>>().as_slice() {
            [fault] if fault.isolated.is_empty() && !fault.down_links.is_empty() => {
                let until = fault.until.filter(|&until| until <= trace.until);
                until.map(|until| format!("{} until {until}.", generated.join("")))
            }
            _ => None,
        };
        first_that_fits([
            until.unwrap_or_default(),
            join(&generated),
            join(&labels),
            join(&generated[..generated.len().min(1)]),
            "A fault is injected.".to_owned(),
        ])
    }

    fn crash(&self, nodes: &[NodeId], at: VirtualTime) -> String {
        let trace = self.trace;
        let is_entire_cluster = nodes.len() == trace.nodes().len() && nodes.len() > 1;
        let subject = if is_entire_cluster { all_nodes(nodes.len()) } else { self.phrases.nodes(nodes) };
        let verb = if nodes.len() == 1 { "crashes" } else { "crash" };
        if let Some(id) = trace.write_stored_only_on(nodes, at)
            && let Some(value) = trace.written(id)
        {
            let value = self.phrases.keyed_value(trace.history.record(id).key, value);
            return format!("{subject} {verb} with the only copy of {value}");
        }
        let before = VirtualTime(at.0.saturating_sub(1));
        let leader_crashed = nodes.iter().any(|&node| trace.status(node, before).is_leader);
        let has_leader = trace.nodes().any(|node| trace.status(node, at).is_leader);
        let leader_clause =
            if leader_crashed && !has_leader && !is_entire_cluster { ", leaving no leader" } else { "" };
        format!("{subject} {verb}{leader_clause}")
    }

    pub(super) fn restart(&self, nodes: &[NodeId], at: VirtualTime) -> String {
        let trace = self.trace;
        let is_entire_cluster = nodes.len() == trace.nodes().len() && nodes.len() > 1;
        let subject = if is_entire_cluster { all_nodes(nodes.len()) } else { self.phrases.nodes(nodes) };
        let simultaneous = nodes.iter().all(|&node| trace.restarts.contains(&(at, node)));
        let verb = match (simultaneous, nodes.len()) {
            (true, 1) => "restarts",
            (true, _) => "restart",
            (false, 1) => "has restarted",
            (false, _) => "have restarted",
        };
        if let Some(value) = trace.lost_everywhere(nodes, at).and_then(|id| trace.written(id)) {
            return format!("{subject} {verb}, and {} is lost.", self.phrases.value(value));
        }
        let lost = |&node: &NodeId| trace.write_lost_in_crash(node, at);
        let lost = nodes.iter().find_map(lost).filter(|_| nodes.len() == 1);
        let loss_clause = lost.map(|id| {
            format!(", but it {}", self.phrases.missing_write_present_tense(id, MissingReason::Lost))
        });
        format!("{subject} {verb}{}.", loss_clause.unwrap_or_default())
    }
}
