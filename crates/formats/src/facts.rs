//! The facts about a file that decide how its history is checked. A [`Note`](super::Note) only informs the user.

use anachron_vocabulary::{Diagnostic, OperationId, Value};

/// What a check must know about a history besides its operations.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
#[allow(missing_docs)] // the types document the fields
pub struct Facts {
    pub notation: Notation,
    pub clock: Clock,
    pub workload: Workload,
    /// Whether the end of the file is missing.
    pub is_truncated: bool,
    /// Whether the reader chose the clients, because the file gives one name to concurrent operations.
    pub has_invented_clients: bool,
    /// Whether the results 1 and 0 of locks were read as booleans.
    pub has_lock_booleans: bool,
    /// The compare-and-sets that failed without a reason. They count as not executed.
    pub failed_cas: Vec<OperationId>,
    /// The values that were replaced with `null`, because they stand for "no value".
    pub absent_values: Vec<Value>,
    /// A result that the history does not represent and that may be wrong, so that the history must not pass.
    pub unchecked: Option<Diagnostic>,
}

/// The kinds of file that [`Format`](super::Format) does not distinguish.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
#[allow(missing_docs)] // the names document the variants
pub enum Notation {
    #[default]
    Records,
    Table,
    Textbook,
    Plume,
    Dbcop,
}

/// What orders the operations. Without real time, all timestamps are 0, and each client's records are in order.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Clock {
    /// Their timestamps.
    #[default]
    RealTime,
    /// The sessions of transactions.
    Sessions,
    /// The sessions of reads, writes and appends, which were rewritten as transactions of one step.
    SingleSteps,
    /// The order of each process. The operations are not transactions, so they must not be checked for linearizability.
    ProgramOrder,
}

/// The tests whose operations the reader rewrites for a general model.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
#[allow(missing_docs)] // the names document the variants
pub enum Workload {
    #[default]
    Plain,
    Bank,
    Log,
    UniqueIds,
}
