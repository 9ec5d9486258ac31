//! The built-in models: the data types that a history can be checked against.
//!
//! ```
//! use anachron_checker::Model;
//!
//! assert_eq!(Model::from_name("cas-register"), Some(Model::CasRegister));
//! ```
//!
//! This module lists each model's name, initial value and supported operations. [`Object`](crate::Object)
//! defines their semantics.
//!
//! # Add a model
//!
//! First check whether the data type can be translated to an existing model. For example, `crates/formats/src/rewrite.rs`
//! translates versioned keys and logs with offsets to registers.
//!
//! Otherwise, implement `Specification` and `Diagnose` in `crates/checker/src/stores/`, as `watched.rs` does. Such a model uses
//! the generic search, and has no certificates.
//!
//! | File | Change |
//! |-|-|
//! | `crates/vocabulary/src/raw.rs` | A variant of `RawModel`, and its name |
//! | `crates/vocabulary/src/bytes.rs` | Its tag in the byte encoding |
//! | `crates/formats/src/watch.rs` | An example of a reader that recognizes a model's histories |
//! | `crates/formats/src/raw/reader.rs` | Any rule for pairing its events |
//! | `crates/history-check/src/check/raw.rs` | The call of its checker, and the options that it accepts |
//! | `crates/cluster/src/history.rs` | Its treatment in a cluster's history |
//! | `docs/models.md` | Its description |
//!
//! Test it with a history that it must reject and a twin that it must accept.

use std::fmt;

use anachron_vocabulary::command::{Command, Guard, Returns};
use anachron_vocabulary::{Operation, Value};

/// The data type of the objects in a history.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Model {
    /// A register with read and write.
    Register,
    /// A register with read, write and compare-and-set.
    CasRegister,
    /// A key-value store with get (read), put (write), append, delete and compare-and-set. Each key is one
    /// object.
    KeyValue,
    /// A group of registers, several of which can be read or written atomically.
    MultiRegister,
    /// A lock with acquire and release. It tracks only whether it is held, so any client may release it.
    Mutex,
    /// A lock that returns a strictly increasing fencing token with each grant (Kleppmann 2016; Gray and
    /// Cheriton 1989 on leases).
    FencingLock,
    /// A register that stores the current leader. It can be claimed while vacant, resigned by the leader and
    /// read by any client.
    LeaderRegister,
    /// A first-in, first-out queue.
    Queue,
    /// A last-in, first-out stack.
    Stack,
    /// A set of distinct elements.
    Set,
    /// A set that may contain several copies of an element.
    Multiset,
    /// An integer with read and increment.
    Counter,
    /// An append-only list. A read returns the entire list.
    List,
    /// A priority queue that removes its smallest element first.
    PriorityQueue,
    /// A lock that only its holder can release.
    OwnedLock,
    /// An owned lock that its holder can acquire again. It is free once every acquire has a matching release.
    ReentrantLock,
    /// A counting semaphore. With one permit it is a mutex.
    Semaphore,
    /// Registers and lists that are accessed by transactions of reads, writes and appends.
    Transactions,
    /// A double-ended queue.
    Deque,
}

impl Model {
    /// Every model, in the order used by help texts.
    pub const ALL: [Self; 19] = [
        Self::Register,
        Self::CasRegister,
        Self::KeyValue,
        Self::MultiRegister,
        Self::Mutex,
        Self::FencingLock,
        Self::LeaderRegister,
        Self::Queue,
        Self::Stack,
        Self::Set,
        Self::Multiset,
        Self::Counter,
        Self::List,
        Self::PriorityQueue,
        Self::OwnedLock,
        Self::ReentrantLock,
        Self::Semaphore,
        Self::Transactions,
        Self::Deque,
    ];

    /// Returns the model's static properties.
    fn info(self) -> ModelInfo {
        use InitialValue::{EmptyList, Fixed, Null, Number};
        match self {
            Self::Register => info("register", Null, &["read", "write"]),
            Self::CasRegister => info("cas-register", Null, &["read", "write", "cas"]),
            Self::KeyValue => info("key-value", Null, &["read", "write", "append", "delete", "cas"]),
            Self::MultiRegister => info("multi-register", Null, &["multi-read", "multi-write"]),
            Self::Mutex => info("mutex", Fixed, &["acquire", "release"]),
            Self::FencingLock => info("fencing-lock", Fixed, &["acquire", "release"]),
            Self::LeaderRegister => info("leader-register", Fixed, &["read", "claim", "resign"]),
            Self::Queue => info("queue", Fixed, &["enqueue", "dequeue", "peek", "drain"]),
            Self::Stack => info("stack", Fixed, &["push", "pop", "peek"]),
            Self::Set => info("set", Fixed, &["add", "remove", "contains", "read"]),
            Self::Multiset => info("multiset", Fixed, &["add", "remove", "contains", "read"]),
            Self::Counter => info("counter", Number(0), &["read", "increment"]),
            Self::List => info("list", EmptyList, &["read", "append"]),
            Self::PriorityQueue => info("priority-queue", Fixed, &["insert", "extract-min", "peek"]),
            Self::OwnedLock => info("owned-lock", Fixed, &["acquire-as", "release-as"]),
            Self::ReentrantLock => info("reentrant-lock", Fixed, &["acquire-as", "release-as"]),
            Self::Semaphore => info("semaphore", Number(1), &["acquire-permits", "release-permits"]),
            Self::Transactions => info("transactions", Null, &["txn"]),
            Self::Deque => info(
                "deque",
                Fixed,
                &["push-front", "push-back", "pop-front", "pop-back", "peek-front", "peek-back"],
            ),
        }
    }

    /// Returns the model's name, as used on the command line and in files.
    pub fn name(self) -> &'static str {
        self.info().name
    }

    /// Looks up a model by name.
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|model| model.name() == name)
    }

    /// Returns the names of the operations that the model supports.
    pub fn operations(self) -> &'static [&'static str] {
        self.info().operations
    }

    /// Returns whether the model supports `operation`.
    pub fn supports(self, operation: &Operation) -> bool {
        match operation.as_command() {
            Some(command) => self.supports_command(command),
            None => self.operations().contains(&operation.name()),
        }
    }

    fn supports_command(self, command: &Command) -> bool {
        let Command { base, is_batch, guard, returns, entry } = command;
        let is_size = *base == Operation::Read && *returns == Returns::Size;
        let is_on_key = !is_size
            && !is_batch
            && !matches!(returns, Returns::FirstIndex | Returns::LastIndex)
            && matches!(
                base,
                Operation::Read
                    | Operation::Write(_)
                    | Operation::Delete
                    | Operation::Append(Value::Text(_))
                    | Operation::Increment(_)
            );
        match self {
            Self::MultiRegister => {
                if entry.is_some() {
                    is_on_key
                } else {
                    is_size
                }
            }
            _ if entry.is_some() => false,
            Self::Register | Self::CasRegister => is_on_key && self.supports(base),
            Self::KeyValue => is_on_key,
            Self::Counter => *base == Operation::Read && *returns == Returns::Plain,
            Self::List
            | Self::Queue
            | Self::Stack
            | Self::Deque
            | Self::PriorityQueue
            | Self::Set
            | Self::Multiset => {
                is_size
                    || self.supports(base)
                        && *guard == Guard::Always
                        && !matches!(returns, Returns::Existed | Returns::Tag)
            }
            _ => false,
        }
    }

    /// Returns the default initial value: zero for a counter, one permit for a semaphore, the empty list for
    /// a list, and otherwise `null`.
    pub fn default_initial(self) -> Value {
        match self.info().initial {
            InitialValue::Null | InitialValue::Fixed => Value::Null,
            InitialValue::Number(number) => Value::Integer(number),
            InitialValue::EmptyList => Value::from_iter([]),
        }
    }

    /// Returns whether the initial value is configurable. Locks always start free, leader registers vacant,
    /// and collections other than lists empty.
    pub fn has_initial(self) -> bool {
        self.info().initial != InitialValue::Fixed
    }
}

/// The static properties of a model.
struct ModelInfo {
    name: &'static str,
    initial: InitialValue,
    operations: &'static [&'static str],
}

/// The default initial value of a model's objects.
#[derive(PartialEq)]
enum InitialValue {
    /// Not configurable: the object always starts free, vacant or empty.
    Fixed,
    /// Defaults to `null`.
    Null,
    /// Defaults to this number.
    Number(i64),
    /// Defaults to the empty list.
    EmptyList,
}

fn info(name: &'static str, initial: InitialValue, operations: &'static [&'static str]) -> ModelInfo {
    ModelInfo { name, initial, operations }
}

impl fmt::Display for Model {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}
