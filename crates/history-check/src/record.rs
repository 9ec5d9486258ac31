//! Records the operations of threads or async tasks, and checks them for linearizability or isolation.
//!
//! ```
//! # use anachron_history_check as anachron;
//! use std::collections::HashMap;
//! use std::sync::Mutex;
//!
//! use anachron::check::{AnomalyKind, Model};
//! use anachron::record::Recorder;
//!
//! let map = Mutex::new(HashMap::new());
//! let log = Recorder::new(Model::Register);
//! std::thread::scope(|scope| {
//!     scope.spawn(|| log.write("a", 1, || _ = map.lock().unwrap().insert("a", 1)));
//!     scope.spawn(|| log.read("a", || map.lock().unwrap().get("a").copied()));
//! });
//! log.check().assert();
//!
//! // A read that misses the completed write is a violation.
//! log.read("a", || None::<i32>);
//! assert_eq!(log.check().anomaly(), Some(AnomalyKind::StaleRead));
//! ```
//!
//! - Every operation has a key. Operations with different keys act on independent objects, which are checked separately.
//! - [`Recorder::new`] takes a built-in model or an isolation level, and [`Recorder::of`] takes a custom [`Specification`].
//! - Methods that take a closure are for blocking operations that cannot fail. For async or fallible operations, use
//!   [`Recorder::begin`].
//! - An operation that panics, is cancelled or is still running has an unknown outcome: it may take effect at any time
//!   after its call, or never.
//!
//! # Timing
//!
//! Calls and returns are timed with the standard library's monotonic clock, which must be consistent across
//! cores. A recorded interval contains the entire operation, so operations that overlapped are never ordered.
//! Each thread records into its own buffer, because waiting for another thread could hide a race.
//! If more than 64 threads in the process have recorded an operation, some may share a buffer.
//!
//! A race shows only if operations overlap. The recorder [aligns](Recorder::align) the calls of different threads, and
//! [`repeat`] runs a test many times. If several clients pass without any overlap, the report has a note, which
//! [`Report::assert`] prints as a warning.
//!
//! # Methods by model
//!
//! | `Model` | Methods of `Recorder` |
//! |---|---|
//! | `Register`, `CasRegister` | `read`, `write`, `cas` (`CasRegister` only) |
//! | `KeyValue` | `read`, `write`, `cas`, `append`, `delete` |
//! | `MultiRegister` | `multi_read`, `multi_write` |
//! | `Counter` | `read`, `increment` |
//! | `Queue` | `enqueue`, `dequeue`, `peek`, `drain` |
//! | `Stack` | `push`, `pop`, `peek` |
//! | `Deque` | `push_at`, `pop_at`, `peek_at` |
//! | `PriorityQueue` | `insert`, `extract_min`, `peek` |
//! | `Set`, `Multiset` | `add`, `remove`, `contains`, `read` |
//! | `List` | `append`, `read` |
//! | `Mutex` | `acquire`, `release` |
//! | `OwnedLock`, `ReentrantLock` | `acquire_as`, `release_as` |
//! | `FencingLock` | `acquire_token`, `release_token` |
//! | `Semaphore` | `acquire_permits`, `release_permits` |
//! | `LeaderRegister` | `read`, `claim`, `resign` |

pub(crate) mod custom;
mod log;
mod nondeterministic;
mod operations;
mod overlap;
mod transaction;
mod value;

use std::fmt::{self, Display};
use std::sync::Arc;
use std::time::Duration;

pub use anachron_checker::Specification;
pub use anachron_vocabulary::{End, Operation, Reply, Value};
pub use log::Pending;
use log::{Client, Log, Semantics};
pub use nondeterministic::{Nondeterministic, NondeterministicSpecification};
pub(crate) use operations::is_lock_operation;
use overlap::Rendezvous;
pub use overlap::repeat;
pub use transaction::Transaction;
pub use value::{ToReply, ToValue};

use crate::check::{Checker, Error, History, IsolationLevel, Model, Report};

/// Records a history of operations, and checks it against a model or a specification.
///
/// Share a recorder by reference or clone it. All clones record into the same history.
pub struct Recorder<S: Semantics = BuiltIn> {
    semantics: Arc<S>,
    log: Arc<Log<S>>,
    /// Set by [`Recorder::client`].
    client: Option<Client>,
    budget: Option<Duration>,
    rendezvous: Arc<Rendezvous>,
    is_aligned: bool,
}

/// The type parameter of a [`Recorder`] for a built-in model or an isolation level.
#[derive(Debug)]
pub struct BuiltIn(Checker);

impl Semantics for BuiltIn {
    type Operation = Operation;
    type Reply = Reply;
}

impl From<Model> for BuiltIn {
    fn from(model: Model) -> Self {
        Self(Checker::new().model(model))
    }
}

impl From<IsolationLevel> for BuiltIn {
    fn from(level: IsolationLevel) -> Self {
        Self(Checker::new().model(Model::Transactions).level(level))
    }
}

impl From<Checker> for BuiltIn {
    fn from(checker: Checker) -> Self {
        Self(checker)
    }
}

impl Recorder {
    /// Creates a recorder for a [`Model`], for transactions at an [`IsolationLevel`], or for a configured [`Checker`].
    ///
    /// ```
    /// # use anachron_history_check as anachron;
    /// use anachron::check::{Checker, Model};
    /// use anachron::record::Recorder;
    ///
    /// let log = Recorder::new(Checker::new().model(Model::Counter).initial(10));
    /// log.increment("hits", 1, || ());
    /// log.read("hits", || 11);
    /// log.check().assert();
    /// ```
    pub fn new(model: impl Into<BuiltIn>) -> Self {
        Self::with_semantics(model.into())
    }

    /// Checks the operations recorded so far. In a test, call [`Report::assert`] on the result.
    ///
    /// # Panics
    /// Panics if the model does not support an operation or its result, or if one client ran two operations concurrently.
    /// To get an error instead, pass [`history`](Self::history) to [`Checker::check`].
    #[track_caller]
    pub fn check(&self) -> Report {
        expect_report(self.with_budget(self.semantics.0.clone()).check(self.history()))
    }

    /// Returns the operations recorded so far, in order of call. Empty transactions are omitted.
    pub fn history(&self) -> History {
        let mut entries = self.log.entries();
        entries
            .retain(|entry| !matches!(&entry.operation, Operation::Transaction(steps) if steps.is_empty()));
        log::history(&entries, |entry| entry.operation.clone(), Reply::clone)
    }
}

impl<S: Semantics> Recorder<S> {
    fn with_semantics(semantics: S) -> Self {
        Self {
            semantics: Arc::new(semantics),
            log: Arc::new(Log::new()),
            client: None,
            budget: None,
            rendezvous: Arc::new(Rendezvous::new()),
            is_aligned: true,
        }
    }

    /// Returns a handle whose operations, and those of its clones, belong to one new client, whichever thread runs them.
    ///
    /// A client runs one operation at a time and has one row in the timeline. Session guarantees, such as those of causal
    /// consistency, apply to each client. Give every async task or database connection its own handle.
    ///
    /// Without such a handle, each thread is one client for the methods that take a closure, and each call to
    /// [`begin`](Self::begin) creates a new client.
    #[must_use]
    pub fn client(&self) -> Self {
        Self { client: Some(self.log.new_client()), ..self.clone() }
    }

    /// Returns a handle whose `check` has this time limit. The default is that of the [`Checker`], normally one minute.
    #[must_use]
    pub fn budget(&self, time: Duration) -> Self {
        Self { budget: Some(time), ..self.clone() }
    }

    /// Returns a handle that does or does not align the calls of different threads. The default is to align them.
    ///
    /// A method that takes a closure first waits a fraction of a millisecond for another thread to call such a method, so
    /// that both operations start together. This stops after 10,000 operations, or after 500 waits in vain. The thread that
    /// created the recorder never waits, and neither does [`begin`](Self::begin).
    #[must_use]
    pub fn align(&self, is_aligned: bool) -> Self {
        Self { is_aligned, ..self.clone() }
    }

    fn with_budget(&self, checker: Checker) -> Checker {
        match self.budget {
            Some(time) => checker.budget(time),
            None => checker,
        }
    }

    /// Records the call of an operation. Call this before starting the operation, and [`Pending::complete`] after it.
    ///
    /// ```
    /// # use anachron_history_check as anachron;
    /// use anachron::record::{Operation, Recorder};
    /// # struct Database;
    /// # impl Database {
    /// #     async fn get(&self, _key: &str) -> std::io::Result<Option<i64>> { Ok(None) }
    /// # }
    ///
    /// async fn read(client: &Recorder, database: &Database) -> std::io::Result<()> {
    ///     let read = client.begin("x", Operation::Read);
    ///     // An error or a cancellation drops `read`, which leaves its outcome unknown.
    ///     read.complete(database.get("x").await?);
    ///     Ok(())
    /// }
    /// ```
    pub fn begin(&self, key: impl Display, operation: S::Operation) -> Pending<S> {
        let client = self.client.unwrap_or_else(|| self.log.new_client());
        self.log.begin(client, key.to_string(), operation)
    }

    /// Records the call of an operation that occupies the current thread until it returns.
    fn begin_blocking(&self, key: impl Display, operation: S::Operation) -> Pending<S> {
        let (client, key) = (self.client.unwrap_or_else(Client::current_thread), key.to_string());
        if self.is_aligned {
            self.rendezvous.meet();
        }
        self.log.begin(client, key, operation)
    }
}

impl<S: Semantics> Clone for Recorder<S> {
    fn clone(&self) -> Self {
        Self {
            semantics: Arc::clone(&self.semantics),
            log: Arc::clone(&self.log),
            rendezvous: Arc::clone(&self.rendezvous),
            ..*self
        }
    }
}

impl<S: Semantics> fmt::Debug for Recorder<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Recorder").field("client", &self.client).finish_non_exhaustive()
    }
}

#[track_caller]
fn expect_report(result: Result<Report, Error>) -> Report {
    match result {
        Ok(report) => {
            let warning = overlap::warning(&report);
            report.recorded(warning)
        }
        Err(error @ Error::Malformed(_)) => panic!(
            "cannot check the recorded history: {error}\nhint: give each concurrent task its own `Recorder::client()`"
        ),
        Err(error) => panic!("cannot check the recorded history: {error}"),
    }
}
