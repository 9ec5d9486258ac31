//! The `Ready` loop, which performs the I/O that `raft` requests and applies committed entries.

use anachron::strategy::{Answer, Context, NodeId, Position, Reply, Request};
use protobuf::Message as _;
use raft::prelude::{ConfChangeV2, Entry, EntryType, Message, MessageType, Snapshot};
use raft::{ReadState, SnapshotStatus};

use crate::proto::Proto;
use crate::storage::{Record, new_snapshot};
use crate::store::Store;
use crate::{Bug, Kv, membership, raft_id};

/// The number of applied entries after which a node compacts its log.
const SNAPSHOT_INTERVAL: u64 = 10;

impl Kv {
    pub(crate) fn process_ready(&mut self, cx: &mut Context<'_, Self>) {
        while self.node.has_ready() {
            let (mut ready, start) = (self.node.ready(), cx.appended());
            // A leader may replicate entries while it writes them to its own disk.
            let messages = ready.take_messages();
            let is_snapshot = |message: &&Message| message.msg_type == MessageType::MsgSnapshot;
            let snapshot_receivers: Vec<u64> =
                messages.iter().filter(is_snapshot).map(|message| message.to).collect();
            send_after_sync(Position(0), messages, cx);

            if !ready.snapshot().is_empty() {
                self.install(ready.snapshot(), cx);
            }
            // Entries come first, so that a crash cannot leave a commit index beyond the end of the log.
            let entries = ready.entries().iter().cloned().map(Proto).map(Record::Entry);
            for record in entries.chain(ready.hs().cloned().map(Proto).map(Record::HardState)) {
                self.append(record, cx);
            }
            if cx.appended() > start {
                cx.sync();
                self.unsynced.push_back((ready.number(), cx.appended()));
            }
            let durable =
                if self.config.bug == Some(Bug::SendBeforeSync) { Position(0) } else { cx.appended() };
            send_after_sync(durable, ready.take_persisted_messages(), cx);

            let (committed, confirmed) = (ready.take_committed_entries(), ready.take_read_states());
            self.node.advance_append_async(ready);
            for entry in &committed {
                self.apply(entry, cx);
            }
            self.report_applied();
            self.serve_reads(confirmed, cx);
            // Report success immediately. The leader then resumes probing the follower, which detects a lost snapshot.
            for receiver in snapshot_receivers {
                self.node.report_snapshot(receiver, SnapshotStatus::Finish);
            }
        }
    }

    /// Reports the applied index to `raft` once the log is durable up to it. `raft` rejects a higher index, which occurs
    /// while an installed snapshot is being synced.
    pub(crate) fn report_applied(&mut self) {
        if self.applied <= self.node.raft.raft_log.persisted {
            self.node.advance_apply_to(self.applied);
        }
    }

    fn append(&mut self, record: Record, cx: &mut Context<'_, Self>) {
        self.node.mut_store().add(&record);
        cx.append(record);
    }

    fn install(&mut self, snapshot: &Snapshot, cx: &mut Context<'_, Self>) {
        cx.sometimes("snapshot installed", true);
        self.store = Store::from_bytes(&snapshot.data);
        self.applied = snapshot.get_metadata().index;
        self.members = snapshot.get_metadata().get_conf_state().clone();
        self.append(Record::Snapshot(Proto(snapshot.clone())), cx);
    }

    fn apply(&mut self, entry: &Entry, cx: &mut Context<'_, Self>) {
        self.applied = entry.index;
        let is_conf_change = entry.entry_type == EntryType::EntryConfChangeV2;
        if is_conf_change {
            self.apply_conf_change(entry, cx);
        } else if !entry.data.is_empty() {
            let write = Request::from_bytes(&entry.data).expect("only writes are proposed");
            let id = write.id;
            if self.store.apply(write) && self.pending_writes.remove(&id) {
                cx.reply(id, Answer::Ok(Reply::Done));
            }
        }
        // Take a snapshot after every configuration change, because a new member rejects a snapshot that does not list it.
        if is_conf_change || entry.index >= self.node.store().snapshot_index() + SNAPSHOT_INTERVAL {
            let snapshot = new_snapshot(entry.index, entry.term, self.members.clone(), self.store.to_bytes());
            self.append(Record::Compaction(Proto(snapshot)), cx);
            cx.sync();
        }
    }

    fn apply_conf_change(&mut self, entry: &Entry, cx: &mut Context<'_, Self>) {
        let change =
            ConfChangeV2::parse_from_bytes(&entry.data).expect("the entry is a configuration change");
        // Every node rejects the same changes, such as one that removes the last voter.
        let Ok(members) = self.node.apply_conf_change(&change) else { return };
        self.members = membership::sorted(members);
        cx.sometimes("joint consensus", !self.members.voters_outgoing.is_empty());
        let me = raft_id(cx.me());
        // `raft` leaves it to the application to depose a leader that is no longer a voter.
        if self.is_leader()
            && !self.members.voters.contains(&me)
            && !self.members.voters_outgoing.contains(&me)
        {
            cx.sometimes("leader removed", true);
            let term = self.node.raft.term;
            self.node.raft.become_follower(term, raft::INVALID_ID);
        }
    }

    fn serve_reads(&mut self, confirmed: Vec<ReadState>, cx: &mut Context<'_, Self>) {
        for ReadState { index, request_ctx } in confirmed {
            self.confirmed_reads
                .extend(self.unconfirmed_reads.remove(&request_ctx).map(|read| (index, read)));
        }
        let (applied, is_leader) = (self.applied, self.is_leader());
        for (_, read) in self.confirmed_reads.extract_if(.., |(index, _)| *index <= applied) {
            cx.sometimes("follower read", !is_leader);
            cx.reply(read.id, Answer::Ok(Reply::Value(self.store.get(read.key))));
        }
    }
}

fn send_after_sync(position: Position, messages: Vec<Message>, cx: &mut Context<'_, Kv>) {
    for message in messages {
        cx.send_after_sync(position, NodeId::from_index(message.to as usize - 1), Proto(message));
    }
}
