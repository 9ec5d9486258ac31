//! A family of faulty protocols that record where each value really was, out of sight of the trace.
//!
//! n1 orders the writes, and the node that got a request passes n1's result on to the client.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};

use anachron::strategy::*;

const PRIMARY: NodeId = NodeId(0);

/// The time that a node takes to apply its log after a restart, or with [`Design::applies_late`].
const APPLY_DELAY: VirtualDuration = VirtualDuration::millis(45);

/// How a protocol works.
#[derive(Clone, Copy, Debug, Default)]
#[allow(clippy::struct_excessive_bools)] // every combination is tested
pub(super) struct Design {
    /// Whether n1 computes the result of a read, instead of the node that got it.
    pub(super) forwards_reads: bool,
    /// Whether n1 serves reads from a cache that it never updates.
    pub(super) has_stale_cache: bool,
    /// Whether all other nodes sync a request before its node responds. n1's updates then lag by one write.
    pub(super) confirms: bool,
    /// Whether the other nodes apply an update some time after they log it.
    pub(super) applies_late: bool,
    /// Whether a node leaves each second entry of its log unsynced.
    pub(super) syncs_rarely: bool,
}

/// What a protocol reports through its optional methods.
#[derive(Clone, Copy, Debug, Default)]
#[allow(clippy::struct_excessive_bools)] // every combination is tested
pub(super) struct Reports {
    pub(super) log: bool,
    pub(super) commit_index: bool,
    pub(super) about: bool,
    pub(super) entries: bool,
    pub(super) term: bool,
}

/// Something that a node has done with a written value, or for a read.
#[derive(Clone, PartialEq, Debug)]
pub(super) enum Deed {
    Received(Value),
    Logged(Value),
    Applied(Value),
    /// The node has restarted with these values on its disk, and with an empty copy.
    Recovered(Vec<Value>),
    /// The node has answered a read with the value of this node's copy, or else with one from a cache.
    Served(Option<NodeId>),
}

thread_local! {
    pub(super) static PROTOCOL: Cell<(Design, Reports)> = Cell::default();
    /// The deeds of the latest run, each with its time in nanoseconds.
    pub(super) static DEEDS: RefCell<Vec<(i64, NodeId, Deed)>> = RefCell::default();
}

#[derive(Clone, Hash, Debug)]
pub(super) enum Message {
    Forward(Request),
    /// The flag says whether the result agrees with the sender's copy.
    Result(RequestId, Reply, bool),
    Update(u64, Request),
    Confirm(Request),
    Confirmed(RequestId),
}

#[derive(Clone, Hash, Debug)]
pub(super) enum Record {
    Entry(Request),
    Confirmation(Request),
}

/// A request that waits for its result and its confirmations.
struct Open {
    result: Option<(Reply, Option<NodeId>)>,
    unconfirmed: BTreeSet<NodeId>,
}

#[derive(Default)]
pub(super) struct Relay {
    design: Design,
    is_primary: bool,
    log: Vec<Request>,
    applied: usize,
    copy: BTreeMap<Key, Value>,
    cache: BTreeMap<Key, Value>,
    open: BTreeMap<RequestId, Open>,
}

fn written(request: &Request) -> Option<Value> {
    if let Operation::Write(value) = &request.operation { Some(value.clone()) } else { None }
}

fn record(deed: Option<Deed>, cx: &Context<'_, Relay>) {
    DEEDS.with_borrow_mut(|deeds| deeds.extend(deed.map(|deed| (cx.wall_clock(), cx.me(), deed))));
}

impl Relay {
    fn append(&mut self, write: Request, cx: &mut Context<'_, Self>) {
        record(written(&write).map(Deed::Logged), cx);
        cx.append(Record::Entry(write.clone()));
        if !self.design.syncs_rarely || self.log.len().is_multiple_of(2) {
            cx.sync();
        }
        self.log.push(write);
    }

    fn apply_log(&mut self, cx: &Context<'_, Self>) {
        for write in &self.log[self.applied..] {
            record(written(write).map(Deed::Applied), cx);
            self.copy.extend(written(write).map(|value| (write.key, value)));
        }
        self.applied = self.log.len();
    }

    fn read(&self, key: Key) -> Value {
        self.copy.get(&key).cloned().unwrap_or_default()
    }

    fn execute(&mut self, from: NodeId, request: Request, cx: &mut Context<'_, Self>) {
        if request.operation == Operation::Read {
            let current = self.read(request.key);
            let cached = self.cache.entry(request.key).or_insert(current.clone());
            let value = if self.design.has_stale_cache { cached.clone() } else { current.clone() };
            return cx.send(from, Message::Result(request.id, Reply::Value(value.clone()), value == current));
        }

        if !self.design.confirms {
            cx.multicast(Message::Update(self.log.len() as u64 + 1, request.clone()));
        } else if let Some(previous) = self.log.last() {
            cx.multicast(Message::Update(self.log.len() as u64, previous.clone()));
        }
        cx.send(from, Message::Result(request.id, Reply::Done, true));
        self.append(request, cx);
        self.apply_log(cx);
    }

    fn respond(&mut self, id: RequestId, cx: &mut Context<'_, Self>) {
        let Some(Open { result: Some((reply, source)), unconfirmed }) = self.open.get(&id) else { return };
        if unconfirmed.is_empty() {
            record((*reply != Reply::Done).then_some(Deed::Served(*source)), cx);
            cx.reply(id, Answer::Ok(reply.clone()));
            self.open.remove(&id);
        }
    }
}

impl Replica for Relay {
    type Config = ();
    type Message = Message;
    type Timer = ();
    type Record = Record;

    fn boot((): &(), disk: Disk<'_, Record>, cx: &mut Context<'_, Self>) -> Self {
        let (mut log, mut values) = (Vec::new(), Vec::new());
        for stored in disk.records {
            let (Record::Entry(request) | Record::Confirmation(request)) = stored;
            values.extend(written(request));
            if let Record::Entry(write) = stored {
                log.push(write.clone());
            }
        }

        record(Some(Deed::Recovered(values)), cx);
        cx.set_timer((), APPLY_DELAY);
        Self { design: PROTOCOL.get().0, is_primary: cx.me() == PRIMARY, log, ..Self::default() }
    }

    fn on_client(&mut self, request: Request, cx: &mut Context<'_, Self>) {
        record(written(&request).map(Deed::Received), cx);
        let is_local = request.operation == Operation::Read && !self.design.forwards_reads;
        let result = is_local.then(|| (Reply::Value(self.read(request.key)), Some(cx.me())));
        let unconfirmed = if self.design.confirms { cx.peers().collect() } else { BTreeSet::new() };
        self.open.insert(request.id, Open { result, unconfirmed });

        if !is_local {
            cx.send(PRIMARY, Message::Forward(request.clone()));
        }
        if self.design.confirms {
            cx.multicast(Message::Confirm(request.clone()));
        }
        self.respond(request.id, cx);
    }

    fn on_message(&mut self, from: NodeId, message: Message, cx: &mut Context<'_, Self>) {
        if let Message::Forward(request) | Message::Update(_, request) | Message::Confirm(request) = &message
        {
            record(written(request).map(Deed::Received), cx);
        }

        match message {
            Message::Forward(request) => self.execute(from, request, cx),
            Message::Update(_, write) if self.design.applies_late => {
                self.append(write, cx);
                cx.set_timer((), APPLY_DELAY);
            }
            Message::Update(_, write) => {
                self.append(write, cx);
                self.apply_log(cx);
            }
            Message::Confirm(request) => {
                let position = cx.append(Record::Confirmation(request.clone()));
                cx.sync();
                cx.send_after_sync(position, from, Message::Confirmed(request.id));
            }
            Message::Result(id, reply, is_from_copy) => {
                self.open
                    .entry(id)
                    .and_modify(|open| open.result = Some((reply, is_from_copy.then_some(from))));
                self.respond(id, cx);
            }
            Message::Confirmed(id) => {
                self.open.entry(id).and_modify(|open| _ = open.unconfirmed.remove(&from));
                self.respond(id, cx);
            }
        }
    }

    fn on_timer(&mut self, (): (), cx: &mut Context<'_, Self>) {
        self.apply_log(cx);
    }

    fn view(&self) -> View {
        let commit = if PROTOCOL.get().1.commit_index { self.log.len() as u64 } else { 0 };
        View { role: if self.is_primary { "primary" } else { "backup" }, commit, ..View::default() }
    }

    fn contents(&self) -> Vec<(Key, Value)> {
        self.copy.clone().into_iter().collect()
    }

    fn state(&self, state: &mut State) {
        if PROTOCOL.get().1.log {
            let entries = self.log.iter().enumerate();
            state.log(0, entries.map(|(offset, write)| (offset as u64 + 1, Datum::request(0, write))));
        }
    }

    fn summary(message: &Message) -> Summary {
        let reports = PROTOCOL.get().1;
        let mut summary = Summary::from_debug(message);
        if reports.term {
            summary = summary.term(0);
        }

        match message {
            Message::Update(index, write) if reports.entries => {
                summary.entries([(*index, Datum::request(0, write))])
            }
            _ if !reports.about => summary,
            Message::Forward(request) | Message::Update(_, request) | Message::Confirm(request) => {
                summary.about(request.id)
            }
            Message::Result(id, ..) | Message::Confirmed(id) => summary.about(*id),
        }
    }
}
