//! Timestamps operations and stores them in per-thread buffers.

use std::fmt;
use std::sync::atomic::{AtomicUsize, Ordering, fence};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Instant;

use anachron_history::{History, Record, TimeUnit, Timestamp};
use anachron_sorted::SortedMap;
use anachron_vocabulary::{ClientId, Key, Operation, Outcome, Reply};

use super::{BuiltIn, Specification};

/// The number of buffers. Threads are assigned to them round-robin.
const BUFFERS: usize = 64;

/// The maximum number of clock reads while waiting for the next tick after an operation returns. A mocked
/// clock may never advance.
const MAX_CLOCK_READS: usize = 100;

/// The operation and reply types of [`BuiltIn`] or a [`Specification`].
pub trait Semantics {
    type Operation: Clone;
    type Reply: Clone;
}

impl<S: Specification> Semantics for S {
    type Operation = S::Operation;
    type Reply = S::Reply;
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Client {
    Thread(usize),
    Handle(usize),
}

impl Client {
    pub(super) fn current_thread() -> Self {
        Self::Thread(thread_number())
    }
}

fn thread_number() -> usize {
    static NEXT: AtomicUsize = AtomicUsize::new(0);
    thread_local!(static NUMBER: usize = NEXT.fetch_add(1, Ordering::Relaxed));
    NUMBER.with(|number| *number)
}

/// One recorded operation.
#[derive(Clone)]
pub(super) struct Entry<O, R> {
    client: Client,
    key: String,
    pub(super) operation: O,
    call: Timestamp,
    end: Option<Timestamp>,
    pub(super) status: Status<R>,
}

/// An [`Outcome`] with any type of reply.
#[derive(Clone)]
pub(super) enum Status<R> {
    Ok(R),
    Failed,
    Unknown,
}

type Entries<S> = Vec<Entry<<S as Semantics>::Operation, <S as Semantics>::Reply>>;

/// The entries of the threads assigned to this buffer. The alignment keeps buffers on separate cache lines.
#[repr(align(128))]
struct Buffer<S: Semantics> {
    start: Instant,
    entries: Mutex<Entries<S>>,
}

impl<S: Semantics> Buffer<S> {
    fn lock(&self) -> MutexGuard<'_, Entries<S>> {
        self.entries.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn now(&self) -> Timestamp {
        Timestamp(i64::try_from(self.start.elapsed().as_nanos()).unwrap_or(i64::MAX))
    }
}

pub(super) struct Log<S: Semantics> {
    buffers: [Arc<Buffer<S>>; BUFFERS],
    next_handle: AtomicUsize,
}

impl<S: Semantics> Log<S> {
    pub(super) fn new() -> Self {
        let start = Instant::now();
        let buffers = std::array::from_fn(|_| Arc::new(Buffer { start, entries: Mutex::default() }));
        Self { buffers, next_handle: AtomicUsize::new(0) }
    }

    pub(super) fn new_client(&self) -> Client {
        Client::Handle(self.next_handle.fetch_add(1, Ordering::Relaxed))
    }

    /// Stores an operation before it starts, so that a snapshot that shows its effects also contains the operation.
    pub(super) fn begin(&self, client: Client, key: String, operation: S::Operation) -> Pending<S> {
        let buffer = Arc::clone(&self.buffers[thread_number() % BUFFERS]);
        let mut entries = buffer.lock();
        let index = entries.len();
        entries.reserve(1);
        entries.push(Entry {
            client,
            key,
            operation,
            call: buffer.now(),
            end: None,
            status: Status::Unknown,
        });
        drop(entries);
        // Keeps the operation's memory accesses after the call's timestamp.
        fence(Ordering::SeqCst);
        Pending { buffer, index, has_ended: false }
    }

    /// Returns a consistent snapshot, in order of call.
    pub(super) fn entries(&self) -> Entries<S> {
        // Copying one buffer at a time could include a read but miss the write that it observed.
        let buffers: Vec<_> = self.buffers.iter().map(|buffer| buffer.lock()).collect();
        let mut entries: Entries<S> = buffers.iter().flat_map(|entries| entries.iter().cloned()).collect();
        drop(buffers);
        anachron_sorted::by_key(&mut entries, |entry| entry.call);
        entries
    }
}

/// Converts entries to a history. Threads are named `t1`, `t2` and so on, and other clients `c1`, `c2` and so on.
pub(super) fn history<O, R>(
    entries: &[Entry<O, R>],
    operation: impl Fn(&Entry<O, R>) -> Operation,
    reply: impl Fn(&R) -> Reply,
) -> History {
    let mut history = History { time_unit: TimeUnit::Nanoseconds, ..History::default() };
    let mut threads = SortedMap::new();
    for entry in entries {
        let client = match entry.client {
            Client::Thread(number) => {
                let next = threads.len() + 1;
                format!("t{}", threads.entry(number).or_insert(next))
            }
            Client::Handle(number) => format!("c{}", number + 1),
        };
        history.records.push(Record {
            client: ClientId(history.clients.intern(&client)),
            key: Key(history.keys.intern(&entry.key)),
            operation: operation(entry),
            call: entry.call,
            end: entry.end,
            outcome: match &entry.status {
                Status::Ok(result) => Outcome::Ok(reply(result)),
                Status::Failed => Outcome::Failed,
                Status::Unknown => Outcome::Unknown,
            },
        });
    }
    history
}

/// An operation that has been called but has not returned. Dropping it leaves the outcome unknown.
#[must_use = "dropping a pending operation leaves its outcome unknown"]
pub struct Pending<S: Semantics = BuiltIn> {
    buffer: Arc<Buffer<S>>,
    index: usize,
    has_ended: bool,
}

impl<S: Semantics> Pending<S> {
    /// Records that the operation had no effect and never will, for example because it was rejected.
    ///
    /// A timeout or a lost connection does not guarantee this. Use [`unknown`](Self::unknown) for those.
    pub fn fail(self) {
        self.finish(|_| Status::Failed);
    }

    /// Records that the operation may take effect at any time after its call, or never. This is the same as dropping it.
    pub fn unknown(self) {}

    /// Records the return. `status` runs afterwards, so converting a result does not lengthen the interval.
    pub(super) fn finish(mut self, status: impl FnOnce(&S::Operation) -> Status<S::Reply>) {
        let end = self.mark_ended();
        let entry = &mut self.buffer.lock()[self.index];
        entry.status = status(&entry.operation);
        entry.end = Some(end);
    }

    /// Replaces the recorded operation. Used for transactions, whose steps are not known at the time of the call.
    pub(super) fn amend(&self, operation: S::Operation) {
        self.buffer.lock()[self.index].operation = operation;
    }

    fn mark_ended(&mut self) -> Timestamp {
        self.has_ended = true;
        // A write that is still in this core's store buffer has not taken effect for the other threads.
        fence(Ordering::SeqCst);
        let end = self.buffer.now();
        // Operations that share a timestamp count as concurrent. Waiting for the next tick orders this operation
        // before whatever follows it.
        let _ = (0..MAX_CLOCK_READS).any(|_| self.buffer.now() > end);
        end
    }
}

impl<S: Semantics> Drop for Pending<S> {
    fn drop(&mut self) {
        if !self.has_ended {
            let end = self.mark_ended();
            self.buffer.lock()[self.index].end = Some(end);
        }
    }
}

impl<S: Semantics> fmt::Debug for Pending<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Pending").finish_non_exhaustive()
    }
}
