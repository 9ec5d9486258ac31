//! The operator actions that are due on each host. They outlive a crash, after which an interrupted one runs again.
//!
//! A host runs its actions one at a time, and the command cannot see the server's processes.

use anachron_trace::EventKind;
use anachron_vocabulary::NodeId;

use super::HostFaults;
use crate::hosts::{Effect, ServerState};

impl HostFaults {
    pub(in crate::hosts::linux) fn has_actions(&self, node: NodeId) -> bool {
        !self.hosts[node.index()].actions.is_empty()
    }

    /// Returns the index, name, command and server state of the first action that is due on a node.
    fn first_action(&self, node: NodeId) -> Option<(usize, &str, &str, ServerState)> {
        let index = *self.hosts[node.index()].actions.front()?;
        let Some(Effect::Action { name, command, server }) = &self.schedule[index].effect else {
            return None;
        };
        Some((index, name, command, *server))
    }

    /// Returns the command and server state of a node's next action, unless that must wait for another host's.
    pub(in crate::hosts::linux) fn next_action(&mut self, node: NodeId) -> Option<(String, ServerState)> {
        let (command, server) =
            self.first_action(node).map(|(.., command, server)| (command.to_owned(), server))?;
        (server != ServerState::Stopped || *self.in_maintenance.get_or_insert(node) == node)
            .then_some((command, server))
    }

    /// Records that the command of a node's next action starts, possibly again.
    pub(in crate::hosts::linux) fn start_action(&mut self, node: NodeId) {
        let (index, .., server) = self.first_action(node).expect("an action is due");
        let host = &mut self.hosts[node.index()];
        host.has_left |= server == ServerState::Removed;
        if !std::mem::replace(&mut host.has_started_action, true) {
            self.announce(index, node);
        }
    }

    /// Removes a node's current action, and returns its name.
    pub(in crate::hosts::linux) fn finish_action(&mut self, node: NodeId) -> String {
        let (fault, name) = self
            .first_action(node)
            .map(|(index, name, ..)| (index, name.to_owned()))
            .expect("an action has started");
        let host = &mut self.hosts[node.index()];
        host.actions.pop_front();
        host.has_started_action = false;
        self.in_maintenance.take_if(|other| *other == node);
        self.events.push(EventKind::FaultEnds { fault });
        name
    }
}
