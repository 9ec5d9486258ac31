//! Phrases for partitions, other link faults and the data that a crash destroys.

use anachron_trace::EventKind;
use anachron_vocabulary::NodeId;

use super::{Phrases, capitalize};
use crate::number::count;
use crate::text::sanitize;
use crate::trace_index::{FaultSpan, Step};

impl Phrases<'_> {
    /// Describes the end of a partition, unless another fault keeps some of its links down.
    pub(crate) fn heal(&self, fault: &FaultSpan<'_>) -> Option<String> {
        let at = fault.until.filter(|_| !fault.isolated.is_empty())?;
        let still_down = self.trace.faults.iter().any(|other| {
            other.at <= at
                && other.until.is_none_or(|until| until > at)
                && other.down_links.iter().any(|link| fault.down_links.contains(link))
        });
        let (isolated, rest) = self.sides(fault);
        let both = self.partitioned_pair(fault).map(|both| format!("{both} can reach each other again"));
        (!still_down).then(|| both.unwrap_or_else(|| format!("{isolated} can reach {rest} again")))
    }

    /// Describes a fault by its label and its end: `fault: partition n1 (until 80 ms)`.
    pub(crate) fn fault_line(&self, fault: &FaultSpan<'_>) -> String {
        let end = fault.until.filter(|&end| end > fault.at).map(|end| format!(" (until {})", self.time(end)));
        format!("fault: {}{}", self.text(fault.label), end.unwrap_or_default())
    }

    /// Returns the names of both nodes if the fault partitions a two-node cluster.
    fn partitioned_pair(&self, fault: &FaultSpan<'_>) -> Option<String> {
        let all: Vec<NodeId> = self.trace.nodes().collect();
        (all.len() == 2 && !fault.isolated.is_empty()).then(|| self.nodes(&all))
    }

    /// Returns the node names on each side of a partition.
    fn sides(&self, fault: &FaultSpan<'_>) -> (String, String) {
        let rest: Vec<NodeId> = self.trace.nodes().filter(|node| !fault.isolated.contains(node)).collect();
        (self.nodes(fault.isolated), self.nodes(&rest))
    }

    /// Describes a fault other than a crash, as a clause.
    pub(crate) fn fault_clause(&self, fault: &FaultSpan<'_>) -> String {
        if let Some(both) = self.partitioned_pair(fault) {
            return format!("{both} are partitioned from each other");
        }
        if !fault.isolated.is_empty() {
            let (isolated, rest) = self.sides(fault);
            return format!("A partition separates {isolated} from {rest}");
        }
        self.link_fault(fault).unwrap_or_else(|| self.fault_label(fault))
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
            anachron_sorted::ascending(&mut endpoints);
            endpoints.dedup();
            endpoints
        };
        let (from, to) = (endpoints(|link| link.0), endpoints(|link| link.1));
        if links.is_empty() {
            return None;
        }
        if from == to && all_down(&from, &to) {
            return Some(format!("{} cannot reach each other", self.nodes(&from)));
        }
        if !from.iter().any(|node| to.contains(node)) && all_down(&from, &to) {
            return Some(format!("{} cannot reach {}", self.nodes(&from), self.nodes(&to)));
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
        (covers_all_links && all_down(&near_side, &far_side) && all_down(&far_side, &near_side))
            .then(|| format!("{} {verb} partitioned from {}", self.nodes(smaller), self.nodes(larger)))
    }

    /// Returns the scenario's label for a fault, or a generic description if a link fault's label has fewer
    /// than three words.
    pub(crate) fn fault_label(&self, fault: &FaultSpan<'_>) -> String {
        let label = sanitize(fault.label, self.style);
        let names = self.trace.nodes().map(|node| self.node(node));
        let starts_with_node_name = names.into_iter().any(|name| label.starts_with(&name));
        if label.split_whitespace().count() < 3 && !fault.down_links.is_empty() {
            return "Some nodes cannot reach each other".to_owned();
        }
        if starts_with_node_name { label } else { capitalize(&label) }
    }

    /// Describes what a crash removed from a node's disk, if anything: `2 unsynced records`.
    pub(crate) fn data_loss(&self, step: &Step<'_>) -> Option<String> {
        let &EventKind::Crashed { node, lost_records: lost @ 1.. } = step.input? else { return None };
        let (mut appended, mut synced, mut lost_before) = (0, 0, 0);
        for event in &self.trace.events[..step.start] {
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
        Some(match lost_synced {
            true if lost + lost_before == appended => format!("its disk ({records})"),
            true => format!("{records}, including synced data"),
            false => count(lost, "unsynced record"),
        })
    }
}
