//! Executes client actions, and records calls and returns in the history.

use anachron_history::{Record, Timestamp};
use anachron_node::Request;
use anachron_trace::{Endpoint, EventKind};
use anachron_vocabulary::{ClientId, Operation, Outcome, VirtualTime};
use std::hash::Hash;

use super::{SimEvent, Simulation};
use crate::Environment;
use crate::client::{Action, Contexts, Wakeup};

impl Simulation<'_> {
    pub(super) fn on_client_wakeup(&mut self, client: ClientId) {
        let index = client.index();
        self.clients[index].wakeup = None;
        if self.is_held_back(client) {
            self.clients[index].pause.is_wakeup_due = true;
            return;
        }
        self.record_step(6, u64::from(client.0), 0);
        match self.clients[index].wake(self.now, &self.history_records) {
            Wakeup::Continue(action) => self.apply_client_action(index, action),
            Wakeup::Call(key, operation) => {
                let id = self.record_call(Record {
                    client,
                    key,
                    operation: operation.clone(),
                    call: timestamp(self.now),
                    end: None,
                    outcome: Outcome::Unknown,
                });
                (key, &operation).hash(&mut self.hasher);
                self.observe(|| EventKind::Call { client, id, key, operation: operation.clone() });
                let action = self.clients[index].call(self.now, id, key, operation);
                self.apply_client_action(index, action);
                if let Some(pool) = self.clients[index].pool {
                    self.on_stream_busy(pool);
                }
            }
        }
    }

    pub(super) fn apply_client_action(&mut self, index: usize, action: Action) {
        if !matches!(action, Action::Nothing) {
            self.cancel_wakeup(index);
        }
        match action {
            Action::Nothing => {}
            Action::WakeAt(time) => self.schedule_wakeup(index, Some(time)),
            Action::Send { node, request, timeout } => {
                self.schedule_wakeup(index, Some(timeout));
                let (operation_id, key, operation) =
                    self.clients[index].current_operation().expect("an attempt has an operation");
                let request =
                    self.spare_requests.fill(Request { id: request, key, operation: operation.clone() });
                if let Operation::Interactive(interactive) = operation {
                    self.history_records[operation_id.index()].operation = interactive.in_history();
                }
                let client = Endpoint::Client(ClientId::from_index(index));
                let (id, transit) = self.send_client_message(client, Endpoint::Node(node), &*request);
                self.trace_request(id, node, &request);
                self.queue_arrival(
                    (client, Endpoint::Node(node)),
                    transit.arrival,
                    SimEvent::Request {
                        to: node,
                        drop_sample: transit.drop_sample,
                        deferred: false,
                        id,
                        request,
                    },
                );
            }
            Action::Complete { id, outcome, next } => {
                let client = ClientId::from_index(index);
                self.observe(|| EventKind::Return { client, id, outcome: outcome.clone() });
                let record = &mut self.history_records[id.index()];
                record.end = Some(timestamp(self.now));
                record.outcome = outcome;
                let call = record.call;
                self.expire_abandoned(index, call);
                self.schedule_wakeup(index, next);
                if let Some(pool) = self.clients[index].pool {
                    self.on_stream_idle(pool, client);
                }
                if self.reports_sizes {
                    self.observer.on_return(self.now);
                }
            }
        }
    }

    /// Returns the client that owns `session`. A client's session IDs are its own ID plus a multiple of the
    /// number of clients.
    #[inline]
    pub(super) fn client_of(&self, session: ClientId) -> ClientId {
        let client_count = self.client_count();
        if session.0 < client_count { session } else { ClientId(session.0 % client_count) }
    }

    /// Returns the contexts of the client that owns `session`.
    pub(crate) fn contexts_of(&mut self, session: ClientId) -> &mut Contexts {
        let index = self.client_of(session).index();
        &mut self.clients[index].contexts
    }

    /// Returns the number of clients, including the probe client.
    #[inline]
    fn client_count(&self) -> u32 {
        u32::try_from(self.env.clients.len() + 1).expect("fewer than 2^32 clients")
    }

    /// Replaces a client's session with a new one.
    pub(super) fn begin_session(&mut self, client: ClientId) {
        let index = client.index();
        let old = self.clients[index].session;
        // If session IDs overflow 32 bits, keep the current session ID.
        let new = old.0.checked_add(self.client_count()).map_or(old, ClientId);
        self.trace_state.new_session(client, new);
        let action = self.clients[index].begin_session(self.now, new);
        self.expire_abandoned(index, timestamp(self.now));
        self.apply_client_action(index, action);
    }

    /// Starts or ends a fault that keeps a client down.
    pub(super) fn set_client_crashed(&mut self, client: ClientId, begins: bool) {
        let index = client.index();
        if begins {
            self.clients[index].crash_faults += 1;
            self.begin_session(client);
            self.cancel_wakeup(index);
            return;
        }
        self.clients[index].crash_faults -= 1;
        if !self.schedule_over {
            let next_call = self.clients[index].next_call_at;
            self.schedule_wakeup(index, next_call.map(|time| time.max(self.now)));
        }
    }

    /// Schedules a client's wakeup. Does nothing if `time` is `None` or the client is down.
    pub(super) fn schedule_wakeup(&mut self, index: usize, time: Option<VirtualTime>) {
        if let Some(time) = time
            && self.clients[index].crash_faults == 0
        {
            let event = SimEvent::Client(ClientId::from_index(index));
            self.clients[index].wakeup = Some(self.queue.push(time, event));
        }
    }

    /// Cancels a client's pending wakeup, if any.
    pub(super) fn cancel_wakeup(&mut self, index: usize) {
        self.clients[index].pause.is_wakeup_due = false;
        if let Some(handle) = self.clients[index].wakeup.take() {
            self.queue.cancel(handle);
        }
    }
}

/// Returns a name for an additional client that starts with `stem`.
pub(super) fn unused_name(env: &Environment, stem: &str) -> String {
    let mut name = stem.to_owned();
    while env.clients.iter().any(|client| client.name == name) {
        name.push('_');
    }
    name
}

pub(super) fn timestamp(time: VirtualTime) -> Timestamp {
    Timestamp(i64::try_from(time.0).expect("a run ends within 292 years"))
}
