//! The resource: an object store that optionally checks fencing tokens.
//!
//! It remembers the highest token that it has seen and rejects requests with a lower one (Kleppmann 2016).
//! Two details are easy to miss, and each has an injected bug:
//! - *Reads must raise the highest token.* Otherwise worker W1 reads with token 33, worker W2 reads with 34,
//!   W1 writes with 33 (still the highest token of any write), and W2 overwrites that with a result computed
//!   from the old value.
//! - *The highest token must be durable before the response is sent.* Otherwise old tokens are accepted again
//!   after a restart.
//!
//! The resource stores each response together with the value, so a client's request executes only once, even
//! if it is retried several times or through different workers.

use anachron_node::{Context, Disk, Property, Replica, State};
use anachron_sorted::SortedMap;
use anachron_vocabulary::{Initial, Key, NodeId, Value};

use super::{InjectedBug, LockSystem, Message, Record, ResourceRequest, Settings};
use crate::common::{RequestStatus, Sessions};

/// The storage service that the locks protect.
#[derive(Debug)]
pub struct Resource {
    checks_token: bool,
    reads_raise_fence: bool,
    persists_fence: bool,
    initial: Initial,
    objects: SortedMap<Key, Value>,
    /// The highest token seen for each object.
    fences: SortedMap<Key, i64>,
    sessions: Sessions,
}

impl Resource {
    pub(super) fn boot<L: Replica>(
        settings: &Settings,
        disk: &Disk<'_, Record<L::Record>>,
        cx: &mut Context<'_, LockSystem<L>>,
    ) -> Self {
        let mut resource = Self {
            checks_token: settings.checks_token,
            reads_raise_fence: !settings.has_bug(InjectedBug::ReadUnfenced),
            persists_fence: !settings.has_bug(InjectedBug::FenceInMemory),
            initial: (&settings.initial_value, &settings.own_initial).into(),
            objects: SortedMap::new(),
            fences: SortedMap::new(),
            sessions: Sessions::default(),
        };
        for record in disk.records {
            match record {
                Record::Lock(_) => unreachable!("only lock nodes write these records"),
                Record::Fence { key, token } => {
                    resource.fences.insert(*key, *token);
                }
                Record::Written { request, key, value, answer } => {
                    resource.objects.insert(*key, value.clone());
                    resource.sessions.record(*request, answer.clone());
                }
            }
        }
        if !disk.records.is_empty() {
            // Recovered records may have come from the page cache, so sync them before responding.
            cx.sync();
        }
        resource
    }

    /// Returns the stored objects.
    pub fn objects(&self) -> impl Iterator<Item = (Key, Value)> {
        self.objects.iter().map(|(&key, value)| (key, value.clone()))
    }

    /// Adds the highest token of each object to `state`, for display.
    pub(super) fn show(&self, state: &mut State) {
        for (&key, &token) in &self.fences {
            state.set(Property::Fence(key), Value::Integer(token));
        }
    }

    /// Returns whether the resource rejects stale fencing tokens.
    pub(super) fn checks_token(&self) -> bool {
        self.checks_token
    }

    /// Returns the highest token seen for an object.
    pub fn fence(&self, key: Key) -> Option<i64> {
        self.fences.get(&key).copied()
    }

    pub(super) fn read<L: Replica>(
        &mut self,
        from: NodeId,
        access: ResourceRequest,
        key: Key,
        cx: &mut Context<'_, LockSystem<L>>,
    ) {
        let message = match self.admit(access, key, self.reads_raise_fence, cx) {
            Ok(()) => {
                let value = self.objects.get(&key).unwrap_or(self.initial.get(key)).clone();
                Message::Holds { visit: access, key, value }
            }
            Err(message) => message,
        };
        respond(from, message, cx);
    }

    pub(super) fn write<L: Replica>(
        &mut self,
        from: NodeId,
        access: ResourceRequest,
        (key, value, answer): (Key, Value, anachron_node::Answer),
        cx: &mut Context<'_, LockSystem<L>>,
    ) {
        let message = match self.admit(access, key, true, cx) {
            Ok(()) => {
                self.objects.insert(key, value.clone());
                self.sessions.record(access.request, answer.clone());
                cx.append(Record::Written { request: access.request, key, value, answer: answer.clone() });
                cx.sync();
                Message::Done { visit: access, answer }
            }
            Err(message) => message,
        };
        respond(from, message, cx);
    }

    /// Deduplicates a request and checks its fencing token. With `raise_fence`, also records an accepted
    /// token as the object's highest. If the request must not execute, returns `Err` with the response to
    /// send.
    fn admit<L: Replica>(
        &mut self,
        access: ResourceRequest,
        key: Key,
        raise_fence: bool,
        cx: &mut Context<'_, LockSystem<L>>,
    ) -> Result<(), Message<L::Message>> {
        match self.sessions.status(access.request) {
            RequestStatus::New => {}
            RequestStatus::Before(answer) => return Err(Message::Done { visit: access, answer }),
            RequestStatus::Outdated => return Err(Message::Outdated { visit: access }),
        }
        let Some(token) = access.token.filter(|_| self.checks_token) else { return Ok(()) };
        let fence = self.fences.get(&key).copied();
        if fence.is_some_and(|fence| token < fence) {
            cx.note(|| {
                format!("rejects token {token}: it has already seen token {}", fence.unwrap_or(token))
            });
            return Err(Message::Rejected { visit: access });
        }
        if raise_fence && fence != Some(token) {
            self.fences.insert(key, token);
            if self.persists_fence {
                cx.append(Record::Fence { key, token });
                cx.sync();
            }
        }
        Ok(())
    }
}

/// Sends a response once the state that it depends on is durable.
fn respond<L: Replica>(to: NodeId, message: Message<L::Message>, cx: &mut Context<'_, LockSystem<L>>) {
    cx.send_after_sync(cx.appended(), to, message);
}
