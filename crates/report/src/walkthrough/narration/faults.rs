//! Sentences about crashes, partitions, other faults and recovery.

use anachron_vocabulary::{NodeId, VirtualTime};

use super::{all_nodes, first_that_fits, word_count};
use crate::text::sanitize;
use crate::trace_index::FaultSpan;
use crate::walkthrough::phrases::capitalize;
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
                .map(|fault| self.fault_clause(fault))
                .next();
            let both = link_fault.map(|more| format!("{}; {more}.", crash.trim_end_matches('.')));
            return first_that_fits([both.unwrap_or_default(), crash]);
        }
        // The scenario's labels may be shorter than the generated descriptions.
        let generated = clauses(&|fault| self.fault_clause(fault));
        let labels = clauses(&|fault| self.label(fault));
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
            return format!("{subject} {verb} with the only copy of {value}.");
        }
        let before = VirtualTime(at.0.saturating_sub(1));
        let leader_crashed = nodes.iter().any(|&node| trace.status(node, before).is_leader);
        let has_leader = trace.nodes().any(|node| trace.status(node, at).is_leader);
        let leader_clause =
            if leader_crashed && !has_leader && !is_entire_cluster { ", leaving no leader" } else { "" };
        format!("{subject} {verb}{leader_clause}.")
    }

    /// Describes the end of a partition. If another fault keeps some of its links down, the sentence does not
    /// claim that the nodes can reach each other.
    pub(super) fn heal(&self, index: usize, at: VirtualTime) -> String {
        let fault = &self.trace.faults[index];
        let still_down = self.trace.faults.iter().enumerate().any(|(other, other_fault)| {
            other != index
                && other_fault.at <= at
                && other_fault.until.is_none_or(|until| until > at)
                && other_fault.down_links.iter().any(|link| fault.down_links.contains(link))
        });
        let (isolated, rest) = self.sides(fault);
        let both = self.partitioned_pair(fault).map(|both| format!("{both} can reach each other again."));
        first_that_fits([
            both.filter(|_| !still_down).unwrap_or_default(),
            if still_down { String::new() } else { format!("{isolated} can reach {rest} again.") },
            "One of the partitions heals.".to_owned(),
        ])
    }

    /// Returns the names of both nodes if the fault partitions a two-node cluster.
    fn partitioned_pair(&self, fault: &FaultSpan<'_>) -> Option<String> {
        let all: Vec<NodeId> = self.trace.nodes().collect();
        (all.len() == 2 && !fault.isolated.is_empty()).then(|| self.phrases.nodes(&all))
    }

    /// Returns the node names on each side of a partition.
    fn sides(&self, fault: &FaultSpan<'_>) -> (String, String) {
        let rest: Vec<NodeId> = self.trace.nodes().filter(|node| !fault.isolated.contains(node)).collect();
        (self.phrases.nodes(fault.isolated), self.phrases.nodes(&rest))
    }

    /// Describes a fault other than a crash, as a clause.
    fn fault_clause(&self, fault: &FaultSpan<'_>) -> String {
        if let Some(both) = self.partitioned_pair(fault) {
            return format!("{both} are partitioned from each other");
        }
        if !fault.isolated.is_empty() {
            let (isolated, rest) = self.sides(fault);
            return format!("A partition separates {isolated} from {rest}");
        }
        self.link_fault(fault).unwrap_or_else(|| self.label(fault))
    }

    /// Describes a fault that takes down all links within a set of nodes, from one set to another, or
    /// between two sets in both directions. Returns `None` for any other pattern.
    fn link_fault(&self, fault: &FaultSpan<'_>) -> Option<String> {
        let links: Vec<(NodeId, NodeId)> =
            fault.down_links.iter().copied().filter(|(from, to)| from != to).collect();
        let all_down = |from: &[NodeId], to: &[NodeId]| {
            let mut pairs = from.iter().flat_map(|&from| to.iter().map(move |&to| (from, to)));
            pairs.all(|link| link.0 == link.1 || links.contains(&link))
        };
        let endpoints = |select: fn(&(NodeId, NodeId)) -> NodeId| {
            let mut endpoints: Vec<NodeId> = links.iter().map(select).collect();
            endpoints.sort_unstable();
            endpoints.dedup();
            endpoints
        };
        let (from, to) = (endpoints(|link| link.0), endpoints(|link| link.1));
        if links.is_empty() {
            return None;
        }
        if from == to && all_down(&from, &to) {
            return Some(format!("{} cannot reach each other", self.phrases.nodes(&from)));
        }
        if !from.iter().any(|node| to.contains(node)) && all_down(&from, &to) {
            return Some(format!("{} cannot reach {}", self.phrases.nodes(&from), self.phrases.nodes(&to)));
        }
        // If the links are down in both directions, describe the smaller side as partitioned from the larger.
        let unreachable_from = |node: NodeId| -> Vec<NodeId> {
            to.iter().copied().filter(|&to| links.contains(&(node, to))).collect()
        };
        let far_side = unreachable_from(from[0]);
        let near_side = unreachable_from(*far_side.first()?);
        let covers_all_links = 2 * near_side.len() * far_side.len() == links.len();
        let (smaller, larger) =
            if near_side.len() <= far_side.len() { (&near_side, &far_side) } else { (&far_side, &near_side) };
        let verb = if smaller.len() == 1 { "is" } else { "are" };
        (covers_all_links && all_down(&near_side, &far_side) && all_down(&far_side, &near_side)).then(|| {
            format!("{} {verb} partitioned from {}", self.phrases.nodes(smaller), self.phrases.nodes(larger))
        })
    }

    /// Returns the scenario's label for a fault, or a generic description if a link fault's label has fewer
    /// than three words.
    fn label(&self, fault: &FaultSpan<'_>) -> String {
        let label = sanitize(fault.label, self.phrases.style);
        let names = self.trace.nodes().map(|node| self.phrases.node(node));
        let starts_with_node_name = names.into_iter().any(|name| label.starts_with(&name));
        if word_count(&label) < 3 && !fault.down_links.is_empty() {
            return "Some nodes cannot reach each other".to_owned();
        }
        if starts_with_node_name { label } else { capitalize(&label) }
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
