//! Says which nodes have an update after a step, and how far each has come with it.
//!
//! ```text
//! logged on all nodes; stored on n1
//! ```
//!
//! A node *stores* an update once it has applied it, which is what `expect X=1 at n1` tests. An entry that is only in its log is *logged*.

use anachron_history::Record;
use anachron_node::{Datum, Property};
use anachron_vocabulary::{NodeId, Operation, OperationId};

use super::Interval;
use super::statement::{Holders, Stage};
use crate::trace_index::Fate;

impl<'a> Interval<'a> {
    /// Returns each stage at which some nodes have an update, with the last input of each.
    pub(super) fn holders(&self, id: OperationId, record: &Record) -> Vec<Holders<'a>> {
        let mut groups = Vec::new();
        for stage in [Stage::Accepted, Stage::Logged, Stage::Stored, Stage::Sibling] {
            let mut nodes: Vec<NodeId> =
                self.trace.nodes().filter(|&node| self.stage(node, id, record) == Some(stage)).collect();
            if nodes.is_empty() {
                continue;
            }

            // That a node has logged an update goes without saying, unless some node has come no further.
            if stage == Stage::Logged {
                nodes = self.trace.nodes().filter(|&node| self.has_logged(node, id)).collect();
            }
            let inputs = nodes.into_iter().filter_map(|node| self.latest_input(node)).collect();
            groups.push(Holders { stage, inputs });
        }
        groups
    }

    fn stage(&self, node: NodeId, id: OperationId, record: &Record) -> Option<Stage> {
        if self.has_applied(node, id, record) {
            let stored = self.trace.value(node, record.key, self.after());
            let has_siblings = matches!(stored, Some(Datum::Versions(versions)) if versions.len() > 1);
            Some(if has_siblings { Stage::Sibling } else { Stage::Stored })
        } else if self.has_logged(node, id) {
            Some(Stage::Logged)
        } else {
            self.trace.log_index(node, id, self.after()).map(|_| Stage::Accepted)
        }
    }

    fn has_logged(&self, node: NodeId, id: OperationId) -> bool {
        let changes = self.trace.logs().nth(node.index()).into_iter().flat_map(|(_, log)| log.changes(id));
        let last = changes.take_while(|&(at, _)| at < self.step.end).last();
        last.is_some_and(|(_, indices)| !indices.is_empty())
    }

    fn has_applied(&self, node: NodeId, id: OperationId, record: &Record) -> bool {
        let is_object = |property| property == Property::Value(record.key);
        let has_changed =
            self.inputs().iter().any(|input| input.node() == Some(node) && input.changes(is_object));
        let is_logged = self.has_logged(node, id);

        // A node may apply an update and forget its entry in one step.
        match record.operation {
            Operation::Write(_) => {
                (has_changed || is_logged) && self.trace.has_applied(node, id, self.after())
            }
            _ if is_logged => {
                matches!(self.trace.update(id).fate(node, self.last_input()), Fate::Held | Fate::Unknown)
            }
            _ => has_changed,
        }
    }
}
