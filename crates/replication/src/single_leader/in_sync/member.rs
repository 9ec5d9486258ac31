//! A replica's state, recovery and role changes.

use std::sync::Arc;

use anachron_node::{Context, Position};
use anachron_vocabulary::NodeId;

use super::super::durable::DurablePrefix;
use super::super::state::StateMachine;
use super::super::{Entry, Index, Log};
use super::leader::LeaderState;
use super::{Config, Configuration, InSync, InjectedBug, Message, Record, Timer};
use crate::common::FailureDetector;

/// A replica. It follows the leader in `configuration` unless it has a `leader_state`.
#[derive(Debug)]
pub(super) struct Member {
    pub(super) config: Config,
    pub(super) controller: NodeId,
    /// The number of times that this node has booted.
    pub(super) incarnation: u32,
    /// The newest configuration that this node has received. Its version never decreases.
    pub(super) configuration: Configuration,
    /// The journal position at which `configuration` and `incarnation` are durable. Messages wait for it,
    /// because a node that forgot its epoch could help an old leader commit an entry that the new leader is
    /// missing.
    pub(super) configuration_position: Position,
    pub(super) leader_state: Option<Box<LeaderState>>,
    pub(super) log: Log,
    pub(super) durable: DurablePrefix,
    /// The index up to which this node knows that the log is committed. It never exceeds the end of the log,
    /// and decreases only if committed entries are lost.
    pub(super) high_watermark: Index,
    /// Set from the moment at which this node becomes leader until its epoch is durable.
    pub(super) takeover: Option<Takeover>,
    pub(super) state: StateMachine,
    pub(super) detector: FailureDetector,
    /// The journal position after the last record that needs a sync. High watermark records need no sync.
    pub(super) sync_target: Position,
    /// The position up to which a sync has been requested.
    sync_requested: Position,
}

/// A new leader's epoch that is not durable yet. After a crash, the node would follow the old leader again, which may
/// truncate the entries by which the high watermark has risen since. They are therefore not committed yet.
#[derive(Clone, Copy, Debug)]
pub(super) struct Takeover {
    /// The journal position at which the epoch is durable.
    pub(super) position: Position,
    /// The high watermark before the takeover.
    pub(super) committed: Index,
}

impl Member {
    pub(super) fn boot(
        config: &Config,
        controller: NodeId,
        initial: Configuration,
        records: &[Record],
        cx: &mut Context<'_, InSync>,
    ) -> Self {
        let mut member = Self {
            config: config.clone(),
            controller,
            incarnation: 1,
            configuration: initial,
            configuration_position: Position::default(),
            leader_state: None,
            log: Log::default(),
            durable: DurablePrefix::default(),
            high_watermark: Index::ZERO,
            takeover: None,
            state: StateMachine::new((&config.initial_value, &config.own_initial), config.sessions),
            detector: FailureDetector::new(config.session_timeout, cx),
            sync_target: cx.appended(),
            sync_requested: cx.appended(),
        };
        for record in records {
            member.replay(record);
        }
        member.durable = DurablePrefix::recovered(member.log.end(), cx.appended());
        member.state.apply_up_to(member.high_watermark, &member.log);
        member.configuration_position = member.persist(Record::Started, cx);
        if !records.is_empty() {
            let (epoch, incarnation) = (member.configuration.epoch, member.incarnation);
            cx.note(|| format!("restarts as incarnation {incarnation}; its last known epoch is {epoch}"));
        }
        cx.set_timer(Timer::Heartbeat, config.heartbeat_interval);
        member.step(cx, |member, cx| {
            if !records.is_empty() {
                member.send_heartbeats(cx);
            }
            member.assume_role(cx);
        });
        member
    }

    fn replay(&mut self, record: &Record) {
        match record {
            Record::Started => self.incarnation += 1,
            Record::Configured(configuration) => self.configuration = configuration.clone(),
            Record::Entry(entry) => {
                self.log.push(entry.clone());
            }
            Record::Truncate(index) => {
                self.log.truncate(*index);
                self.high_watermark = self.high_watermark.min(*index);
            }
            Record::HighWatermark(index) => self.high_watermark = *index,
        }
    }

    pub(super) fn is_leader(&self) -> bool {
        self.leader_state.is_some()
    }

    /// Returns the index up to which no crash can undo the log.
    pub(super) fn committed(&self) -> Index {
        self.takeover.map_or(self.high_watermark, |takeover| takeover.committed.min(self.high_watermark))
    }

    pub(super) fn has_bug(&self, bug: InjectedBug) -> bool {
        self.config.has_bug(bug)
    }

    /// Runs one step, then requests a sync if the step appended a record that needs one.
    pub(super) fn step(
        &mut self,
        cx: &mut Context<'_, InSync>,
        step: impl FnOnce(&mut Self, &mut Context<'_, InSync>),
    ) {
        step(self, cx);
        if self.sync_target > self.sync_requested {
            self.sync_requested = self.sync_target;
            cx.sync();
        }
        cx.reasons(|cx| self.waits(cx));
    }

    /// Appends a record to the journal. It is synced at the end of the step.
    fn persist(&mut self, record: Record, cx: &mut Context<'_, InSync>) -> Position {
        self.sync_target = cx.append(record);
        self.sync_target
    }

    pub(super) fn on_message(&mut self, from: NodeId, message: Message, cx: &mut Context<'_, InSync>) {
        match message {
            Message::Configure(configuration) => self.on_configure(configuration, cx),
            Message::Fetch { epoch, end, high_watermark } => {
                self.on_fetch(from, epoch, end, high_watermark, cx);
            }
            Message::Fetched { epoch, previous, entries, high_watermark } => {
                self.on_fetched(epoch, previous, &entries, high_watermark, cx);
            }
            Message::Diverging { epoch, previous, ends: leader_end } => {
                self.on_diverging(epoch, previous, leader_end, cx);
            }
            Message::Confirmed { epoch, ticket } => self.on_confirmed(epoch, ticket, cx),
            Message::Alive { hears: live_peers } => {
                self.detector.record_heartbeat(from, &live_peers, cx.now());
            }
            Message::Heartbeat { .. } | Message::Propose { .. } | Message::Confirm { .. } => {
                unreachable!("only the controller receives these messages")
            }
        }
    }

    pub(super) fn on_timer(&mut self, timer: Timer, cx: &mut Context<'_, InSync>) {
        match timer {
            Timer::Heartbeat => {
                cx.set_timer(Timer::Heartbeat, self.config.heartbeat_interval);
                self.send_heartbeats(cx);
            }
            Timer::Fetch => self.fetch(cx),
            Timer::Ask => self.resend_to_controller(cx),
            Timer::Lag(follower) => self.on_lag_timeout(follower, cx),
            Timer::Session(_) => unreachable!("only the controller sets session timers"),
        }
    }

    pub(super) fn on_synced(&mut self, synced: Position, cx: &mut Context<'_, InSync>) {
        self.durable.on_synced(synced);
        self.takeover.take_if(|takeover| takeover.position <= synced);
        self.advance_high_watermark(cx);
    }

    fn send_heartbeats(&self, cx: &mut Context<'_, InSync>) {
        let (incarnation, version) = (self.incarnation, self.configuration.version);
        let live_peers = self.detector.live_peers(cx.now());
        for peer in cx.peers().filter(|&peer| peer != self.controller) {
            cx.send_after_sync(
                self.configuration_position,
                peer,
                Message::Alive { hears: Arc::clone(&live_peers) },
            );
        }
        cx.send_after_sync(
            self.configuration_position,
            self.controller,
            Message::Heartbeat { incarnation, version, hears: live_peers },
        );
    }

    /// Returns whether the failure detector considers this node connected to `node`.
    pub(super) fn can_reach(&self, node: NodeId, cx: &Context<'_, InSync>) -> bool {
        self.detector.are_connected(cx.me(), node, cx.now())
    }

    /// Handles a configuration from the controller.
    fn on_configure(&mut self, configuration: Configuration, cx: &mut Context<'_, InSync>) {
        if configuration.version <= self.configuration.version {
            return;
        }
        self.configuration_position = self.persist(Record::Configured(configuration.clone()), cx);
        let leadership = |configuration: &Configuration| (configuration.epoch, configuration.led);
        let leadership_changed = leadership(&configuration) != leadership(&self.configuration);
        self.configuration = configuration;
        if leadership_changed {
            self.step_down(cx);
            self.assume_role(cx);
        } else {
            self.on_in_sync_changed(cx);
        }
    }

    /// Becomes leader, follows the leader or waits for one, according to the configuration.
    fn assume_role(&mut self, cx: &mut Context<'_, InSync>) {
        let epoch = self.configuration.epoch;
        match self.configuration.leader() {
            Some(leader) if leader != cx.me() => {
                cx.note(|| format!("follows {leader} in epoch {epoch}"));
                if self.has_bug(InjectedBug::TruncateToHighWatermark) {
                    self.truncate(self.high_watermark, cx);
                }
                self.fetch(cx);
            }
            // A leader that has restarted must wait to be re-elected.
            Some(_) if epoch.incarnation == self.incarnation => self.become_leader(cx),
            _ => cx.cancel_timer(Timer::Fetch),
        }
    }

    /// Adds an entry to the log and the journal.
    pub(super) fn append(&mut self, entry: Entry, cx: &mut Context<'_, InSync>) -> Index {
        let position = self.persist(Record::Entry(entry.clone()), cx);
        let index = self.log.push(entry);
        self.durable.on_appended(position, index);
        index
    }

    /// Removes all entries after `index`.
    pub(super) fn truncate(&mut self, index: Index, cx: &mut Context<'_, InSync>) {
        if index >= self.log.end() {
            return;
        }
        let may_lose_writes = !self.config.syncs_before_ack() || !self.config.weakenings.is_empty();
        if index < self.high_watermark && !may_lose_writes {
            let text = format!(
                "discards the committed entries {} to {}, which its leader lacks",
                index.next().0,
                self.high_watermark.0
            );
            cx.report_violation("Leader Completeness", text);
        }
        self.persist(Record::Truncate(index), cx);
        let removed = self.log.truncate(index);
        cx.note(|| format!("truncates {} log entries after index {}", removed.len(), index.0));
        self.durable.truncate(index);
        self.high_watermark = self.high_watermark.min(index);
        if self.state.applied() > index {
            self.state.rebuild(&self.log);
        }
    }

    /// Raises the high watermark. Nothing waits for the journal record, which is therefore synced only
    /// together with later records.
    pub(super) fn raise_high_watermark(&mut self, index: Index, cx: &mut Context<'_, InSync>) {
        assert!(
            self.high_watermark < index && index <= self.log.end(),
            "the high watermark must increase and stay within the log"
        );
        self.high_watermark = index;
        cx.append(Record::HighWatermark(index));
    }
}
