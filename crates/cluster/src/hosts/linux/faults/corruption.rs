//! The file corruption that is due on each host, and what it has done.

use std::io;

use anachron_supervisor::{Damage, Host};
use anachron_vocabulary::{NodeId, VirtualTime};

use super::{Entry, HostFaults};
use crate::hosts::Effect;

impl HostFaults {
    /// Returns the hosts on which a block may become stale.
    pub(in crate::hosts::linux) fn stale_hosts(&self) -> impl Iterator<Item = NodeId> {
        let is_stale =
            |entry: &&Entry| matches!(entry.effect, Some(Effect::Corrupt { damage: Damage::StaleBlock, .. }));
        self.schedule.iter().filter(is_stale).flat_map(|entry| entry.fault.nodes())
    }

    /// Damages the files of a host whose server has been killed for that. Returns the descriptions of the damage.
    pub(in crate::hosts::linux) fn corrupt_files(
        &mut self,
        node: NodeId,
        host: &Host,
    ) -> io::Result<Vec<String>> {
        let mut descriptions = Vec::new();
        for (index, time) in std::mem::take(&mut self.hosts[node.index()].corruptions) {
            if let Some(Effect::Corrupt { damage, file, choice }) = &self.schedule[index].effect {
                let description = host.corrupt_file(*damage, file, *choice)?;
                descriptions.extend(description.clone());
                self.damages.push((time, node, description));
            }
        }
        Ok(descriptions)
    }

    pub(in crate::hosts::linux) fn is_damaged(&self, node: NodeId) -> bool {
        self.damages.iter().any(|(_, host, description)| *host == node && description.is_some())
    }

    pub(in crate::hosts::linux) fn take_damages(&mut self) -> Vec<(VirtualTime, NodeId, Option<String>)> {
        std::mem::take(&mut self.damages)
    }
}
