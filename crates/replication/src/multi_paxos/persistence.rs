//! Persistent state, and when it must be synced (Lamport 2001, section 2.5).
//!
//! - A node's own ballot is synced before it is sent, so that it is never reused.
//! - A promise or an acceptance is synced before the response is sent.
//! - A decision needs no sync, because its value is already durable on a majority. It is appended anyway, so
//!   that a restarted node knows most of the log.
//!
//! The entire journal is replayed at every boot. The promised ballot is the highest ballot in it.

use anachron_node::{Context, Disk, Position};
use anachron_vocabulary::NodeId;

use super::acceptor::{Accepted, Acceptor};
use super::injected_bugs::InjectedBugs;
use super::log::Log;
use super::messages::{Chosen, Message, Vote};
use super::{Ballot, MultiPaxos};

/// A journal record.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Record {
    /// A promise to reject all lower ballots.
    Promise(Ballot),
    /// A value was accepted.
    Accept(Vote),
    /// A value is known to be chosen.
    Decision(Chosen),
}

/// Rebuilds the acceptor and the log from the journal. Recovered records might not survive another crash, so
/// they count as durable only once the sync requested at boot reaches `position`.
pub(super) fn replay(disk: &Disk<'_, Record>, position: Position, bugs: InjectedBugs) -> (Acceptor, Log) {
    let (mut acceptor, mut log) = (Acceptor::new(position), Log::default());
    for record in disk.records {
        match record {
            Record::Promise(ballot) => acceptor.promise((*ballot).max(acceptor.promised()), position),
            Record::Accept(Vote { slot, ballot, command }) => {
                // Only an injected bug can leave an acceptance in the journal after a higher promise.
                if *ballot >= acceptor.promised() {
                    let accepted = Accepted { ballot: *ballot, command: command.clone(), position };
                    acceptor.accept(*slot, accepted, bugs);
                }
            }
            Record::Decision(Chosen { slot, command }) => {
                log.learn(*slot, command);
                acceptor.discard_accepted(*slot);
            }
        }
    }
    (acceptor, log)
}

impl MultiPaxos {
    /// Appends a record that must be synced, and returns the journal position after it.
    pub(super) fn persist(&mut self, record: Record, cx: &mut Context<'_, Self>) -> Position {
        self.sync_target = cx.append(record);
        self.sync_target
    }

    /// Sends `message` once the journal is durable up to `position`.
    pub(super) fn send_when_durable(
        &self,
        to: NodeId,
        position: Position,
        message: Message,
        cx: &mut Context<'_, Self>,
    ) {
        if position <= self.synced {
            cx.send(to, message);
        } else {
            cx.send_after_sync(position, to, message);
        }
    }

    /// Requests a sync if any record that must be durable is not covered by an earlier request.
    pub(super) fn sync_journal(&mut self, cx: &mut Context<'_, Self>) {
        if self.sync_target > self.sync_requested {
            cx.sync();
            self.sync_requested = cx.appended();
        }
    }
}
