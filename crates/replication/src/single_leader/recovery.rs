//! Recovery after a restart, by replaying the journal from the start.

use anachron_node::{Context, Position};

use super::durable::DurablePrefix;
use super::state::StateMachine;
use super::{Config, Epoch, Log, Record, Role, SingleLeader};
use crate::common::Settings;

impl SingleLeader {
    /// Recovers the node's state from the journal, in the follower role. With an empty journal, the node
    /// starts in the initial epoch.
    pub(super) fn recover(config: &Config, records: &[Record], cx: &mut Context<'_, Self>) -> Self {
        let epoch = Epoch::first(config.initial_leader);
        let mut node = Self {
            config: Settings(config.clone()),
            required_acks: config.replication.followers(cx.nodes()),
            replication_delay: None,
            role: Role::Follower,
            epoch,
            latest_epoch: epoch.number,
            voted_for: Some(config.initial_leader),
            leader: None,
            last_leader_contact: None,
            log: Log::default(),
            state: StateMachine::new((&config.initial_value, &config.own_initial), config.sessions),
            to_merge: Vec::new(),
            durable: DurablePrefix::default(),
            step_start_position: Position(0),
        };
        for record in records {
            node.replay(record);
        }
        node.state.apply_up_to(node.log.end(), &node.log);
        node.durable = DurablePrefix::recovered(node.log.end(), cx.appended());
        let deposed = node.latest_epoch > node.epoch.number;
        node.leader = Some(node.epoch.leader).filter(|&leader| leader != cx.me() && !deposed);
        node
    }

    fn replay(&mut self, record: &Record) {
        match record {
            Record::Entry(entry) => {
                self.log.push(entry.clone());
            }
            Record::Truncate(index) => {
                self.truncate_log(*index);
            }
            Record::Merge => {
                self.merge();
            }
            Record::Follow(epoch) => self.enter_epoch(*epoch),
            Record::Vote { number, candidate } => {
                self.latest_epoch = *number;
                self.voted_for = *candidate;
            }
        }
    }
}
