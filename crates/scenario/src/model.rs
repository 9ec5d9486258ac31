//! The data types that clients operate on, and the operations that each supports.

use std::fmt;

use anachron_environment::OperationKind;
use anachron_vocabulary::{Operation, Value};
use serde::Deserialize;

/// The data type of a scenario's objects. The names match the checker's models.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Model {
    /// Read and write.
    Register,
    /// Read, write and compare-and-set.
    CasRegister,
    /// Read, write, append and delete, on many keys.
    KeyValue,
    /// A lock: acquire and release.
    Mutex,
    /// An append-only list that is read in full.
    List,
    /// A FIFO queue.
    Queue,
    /// A set: add, remove, contains and read.
    Set,
    /// A counter: increment and read.
    Counter,
    /// The current leader: a candidate can claim it while it is vacant, the leader can resign, and any client
    /// can read it.
    LeaderRegister,
    /// Several registers that a transaction reads and writes atomically.
    Transactions,
    /// A lock whose grants have increasing tokens.
    FencingLock,
}

impl Model {
    /// Returns the model's name in scenario files and on the command line.
    pub fn name(self) -> &'static str {
        match self {
            Self::Register => "register",
            Self::CasRegister => "cas-register",
            Self::KeyValue => "key-value",
            Self::Mutex => "mutex",
            Self::List => "list",
            Self::Queue => "queue",
            Self::Set => "set",
            Self::Counter => "counter",
            Self::LeaderRegister => "leader-register",
            Self::Transactions => "transactions",
            Self::FencingLock => "fencing-lock",
        }
    }

    /// Returns whether clients acquire and release the objects.
    pub fn is_lock(self) -> bool {
        matches!(self, Self::Mutex | Self::FencingLock)
    }

    /// Returns the operations that the model supports.
    pub fn operations(self) -> &'static [OperationKind] {
        use OperationKind::{
            Acquire, Add, Append, Claim, CompareAndSet, Contains, Delete, Dequeue, Enqueue, Increment, Read,
            Release, Remove, Resign, Transaction, Write,
        };
        match self {
            Self::Register => &[Read, Write],
            Self::CasRegister => &[Read, Write, CompareAndSet],
            Self::KeyValue => &[Read, Write, Append, Delete],
            Self::Mutex | Self::FencingLock => &[Acquire, Release],
            Self::List => &[Read, Append],
            Self::Queue => &[Enqueue, Dequeue],
            Self::Set => &[Read, Add, Remove, Contains],
            Self::Counter => &[Read, Increment],
            Self::LeaderRegister => &[Read, Claim, Resign],
            Self::Transactions => &[Transaction],
        }
    }

    /// Returns the key used by operations that do not specify one.
    pub fn default_key(self) -> &'static str {
        match self {
            Self::Mutex | Self::FencingLock => "lock",
            Self::Queue => "queue",
            Self::LeaderRegister => "leader",
            Self::Transactions => "database",
            Self::Register | Self::CasRegister | Self::KeyValue | Self::List | Self::Set | Self::Counter => {
                "x"
            }
        }
    }

    /// Returns whether a scenario may set the initial value. In the other models it is fixed: a lock starts
    /// free, a collection empty, a counter at 0 and a leader register vacant.
    pub fn has_initial(self) -> bool {
        matches!(self, Self::Register | Self::CasRegister | Self::KeyValue | Self::Transactions)
    }

    /// Returns the operation that tests liveness after the run. It is applied to a key that no client uses.
    pub fn probe(self) -> Operation {
        let value = Value::from("probe");
        match self {
            Self::Register | Self::CasRegister | Self::KeyValue | Self::Transactions => {
                Operation::Write(value)
            }
            Self::Mutex | Self::FencingLock => Operation::Acquire,
            Self::List => Operation::Append(value),
            Self::Queue => Operation::Enqueue(value),
            Self::Set => Operation::Add(value),
            Self::Counter => Operation::Increment(1),
            Self::LeaderRegister => Operation::Claim(value),
        }
    }

    /// Returns the initial value used if the scenario does not specify one.
    pub fn default_initial(self) -> Value {
        if self == Self::Counter { Value::Integer(0) } else { Value::Null }
    }
}

impl fmt::Display for Model {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}
