//! The state machine to which log entries are applied.

use anachron_node::{Answer, Request};
use anachron_vocabulary::{Initial, Key, Operation, Reply, Value};

use super::{Command, Entry, Index, Log};
use crate::common::{RequestStatus, Sessions, Store, execute};

/// The objects that result from applying a prefix of the log and any merged writes.
#[derive(Clone, Debug)]
pub(super) struct StateMachine {
    store: Store,
    sessions: Sessions,
    dedup: bool,
    initial_value: Initial,
    /// The last entry applied.
    applied: Index,
    /// The writes merged on top of the log, oldest first, each with the index after which it was applied.
    merged: Vec<(Index, Request)>,
}

impl StateMachine {
    /// Creates the state before the first entry. With `dedup`, retries with the same request ID execute once.
    pub(super) fn new(initial: impl Into<Initial>, dedup: bool) -> Self {
        let initial_value = initial.into();
        Self {
            store: Store::new(initial_value.clone()),
            sessions: Sessions::default(),
            dedup,
            initial_value,
            applied: Index::ZERO,
            merged: Vec::new(),
        }
    }

    pub(super) fn applied(&self) -> Index {
        self.applied
    }

    /// Executes a read-only request.
    pub(super) fn read(&self, request: &Request) -> Answer {
        self.store.observe(request.key, &request.operation)
    }

    /// Adds the lock holders to `state`, for display.
    pub(super) fn show(&self, state: &mut anachron_node::State) {
        self.store.show(state);
    }

    pub(super) fn contents(&self) -> Vec<(Key, Value)> {
        self.store.contents()
    }

    /// Applies the next entry and returns its response, or `None` for a no-op or an outdated request.
    pub(super) fn apply_next(&mut self, log: &Log) -> Option<Answer> {
        self.applied = self.applied.next();
        let entry = log.get(self.applied).expect("only entries of the log are applied");
        let Command::Client(request) = &entry.command else { return None };
        execute(&mut self.store, &mut self.sessions, request, self.dedup)
    }

    /// Applies all unapplied entries up to `upto`, discarding their responses.
    pub(super) fn apply_up_to(&mut self, upto: Index, log: &Log) {
        while self.applied < upto {
            self.apply_next(log);
        }
    }

    /// Reapplies a truncated write on top of the current state, and returns whether it did so. With `dedup`,
    /// the write is skipped if the client's session shows that the request is not new.
    pub(super) fn merge(&mut self, request: Request) -> bool {
        let is_duplicate = self.dedup && self.sessions.status(request.id) != RequestStatus::New;
        if !is_duplicate {
            self.store.apply(request.id.client, request.key, &request.operation);
            self.merged.push((self.applied, request));
        }
        !is_duplicate
    }

    /// Rebuilds the state after a log truncation. There is no undo, so this replays the log from the start.
    pub(super) fn rebuild(&mut self, log: &Log) {
        let upto = self.applied.min(log.end());
        let merged = std::mem::take(&mut self.merged);
        self.store = Store::new(self.initial_value.clone());
        self.sessions = Sessions::default();
        self.applied = Index::ZERO;
        for (index, request) in merged {
            self.apply_up_to(index.min(upto), log);
            self.merge(request);
        }
        self.apply_up_to(upto, log);
    }

    /// Returns the writes among the truncated entries (`removed`) that took effect and so need to be merged.
    /// Rejected requests, duplicates and failed compare-and-sets are omitted, and a successful
    /// compare-and-set becomes an unconditional write.
    ///
    /// `log` is the remaining log, and this state must not have applied anything beyond it.
    pub(super) fn effective_writes(&self, log: &Log, removed: &[Entry]) -> Vec<Request> {
        let mut state = self.clone();
        let mut log = log.clone();
        state.apply_up_to(log.end(), &log);
        let mut writes = Vec::new();
        for entry in removed {
            log.push(entry.clone());
            let Command::Client(request) = &entry.command else {
                state.apply_next(&log);
                continue;
            };
            let is_duplicate = self.dedup && state.sessions.status(request.id) != RequestStatus::New;
            let mut request = request.clone();
            match (&request.operation, state.apply_next(&log)) {
                (_, None | Some(Answer::Refused(_) | Answer::Unknown | Answer::Ok(Reply::Answer(false)))) => {
                    continue;
                }
                _ if is_duplicate => continue,
                (Operation::CompareAndSet { new, .. }, _) => {
                    request.operation = Operation::Write(new.clone());
                }
                _ => {}
            }
            writes.push(request);
        }
        writes
    }
}
