//! Operation names in history files, and the shapes of their arguments and results.

use std::fmt;

use anachron_syntax::error::RawError;
use anachron_vocabulary::{End, Operation, Value};

use super::aliases::normalize_name;
use super::json_fields::Fields;
use super::naming::names_option;

/// The kind of an operation, without its argument.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Verb {
    Read,
    Write,
    CompareAndSet,
    Append,
    Delete,
    MultiRead,
    MultiWrite,
    Acquire,
    Release,
    Claim,
    Resign,
    Enqueue,
    Dequeue,
    Push,
    Pop,
    Add,
    Remove,
    Contains,
    Increment,
    Decrement,
    Insert,
    ExtractMin,
    Drain,
    Transaction,
    AcquireAs,
    ReleaseAs,
    AcquirePermits,
    ReleasePermits,
    Peek,
    PushFront,
    PushBack,
    PopFront,
    PopBack,
    PeekFront,
    PeekBack,
    /// Increments a counter and returns the new count.
    AddAndGet,
    /// Decrements a counter and returns the new count.
    SubtractAndGet,
    /// Increments a counter and returns the previous count.
    GetAndAdd,
    /// Decrements a counter and returns the previous count.
    GetAndSubtract,
    /// Generates a unique ID.
    Generate,
    /// A put that succeeds only if the key has the given version.
    WriteIfVersion,
    /// Appends a message to a log with offsets.
    Send,
    /// Commits a consumer's offsets.
    CommitOffsets,
    /// Reads the committed offsets.
    ListCommittedOffsets,
    GetAndSet,
    GetAndDelete,
    GetAndAppend,
    PutIfAbsent,
    /// Appends several elements atomically.
    AppendAll,
    /// Returns the number of elements of a collection, or of keys in a store.
    Size,
    /// Returns whether a key has a value.
    Exists,
    /// Moves money between a bank's accounts.
    Transfer,
}

/// The shapes and the standard names of each verb, in the order of their declaration. The first name is the canonical one.
const VERBS: [(Verb, ArgumentShape, ResultShape, &[&str]); 52] = [
    (Verb::Read, ArgumentShape::Ignored, ResultShape::Value, &["read", "get"]),
    (Verb::Write, ArgumentShape::Value, ResultShape::Ack, &["write", "put"]),
    (Verb::CompareAndSet, ArgumentShape::Pair, ResultShape::Bool, &["cas", "compare-and-set"]),
    (Verb::Append, ArgumentShape::Value, ResultShape::Ack, &["append"]),
    (Verb::Delete, ArgumentShape::Ignored, ResultShape::Ack, &["delete"]),
    (Verb::MultiRead, ArgumentShape::Names, ResultShape::Values, &["multi-read"]),
    (Verb::MultiWrite, ArgumentShape::Assignments, ResultShape::Ack, &["multi-write"]),
    (Verb::Acquire, ArgumentShape::Ignored, ResultShape::Lock, &["acquire", "lock"]),
    (Verb::Release, ArgumentShape::Token, ResultShape::Lock, &["release", "unlock"]),
    (Verb::Claim, ArgumentShape::Value, ResultShape::Bool, &["claim"]),
    (Verb::Resign, ArgumentShape::Value, ResultShape::Bool, &["resign"]),
    (Verb::Enqueue, ArgumentShape::Value, ResultShape::Ack, &["enqueue", "offer"]),
    (Verb::Dequeue, ArgumentShape::Ignored, ResultShape::Value, &["dequeue", "poll"]),
    (Verb::Push, ArgumentShape::Value, ResultShape::Ack, &["push"]),
    (Verb::Pop, ArgumentShape::Ignored, ResultShape::Value, &["pop"]),
    (Verb::Add, ArgumentShape::Value, ResultShape::OptionalBool, &["add"]),
    (Verb::Remove, ArgumentShape::Value, ResultShape::OptionalBool, &["remove"]),
    (Verb::Contains, ArgumentShape::Value, ResultShape::Bool, &["contains"]),
    (Verb::Increment, ArgumentShape::Amount, ResultShape::OptionalInteger, &["increment", "inc"]),
    (Verb::Decrement, ArgumentShape::Amount, ResultShape::OptionalInteger, &["decrement", "dec"]),
    (Verb::Insert, ArgumentShape::Value, ResultShape::Ack, &["insert"]),
    (Verb::ExtractMin, ArgumentShape::Ignored, ResultShape::Value, &["extract-min"]),
    (Verb::Drain, ArgumentShape::Ignored, ResultShape::Value, &["drain"]),
    (Verb::Transaction, ArgumentShape::Steps, ResultShape::Values, &["txn", "transaction"]),
    (Verb::AcquireAs, ArgumentShape::Value, ResultShape::Lock, &["acquire-as"]),
    (Verb::ReleaseAs, ArgumentShape::Value, ResultShape::Lock, &["release-as"]),
    (Verb::AcquirePermits, ArgumentShape::Amount, ResultShape::Lock, &["acquire-permits"]),
    (Verb::ReleasePermits, ArgumentShape::Amount, ResultShape::Lock, &["release-permits"]),
    (Verb::Peek, ArgumentShape::Ignored, ResultShape::Value, &["peek"]),
    (Verb::PushFront, ArgumentShape::Value, ResultShape::Ack, &["push-front", "push-left"]),
    (Verb::PushBack, ArgumentShape::Value, ResultShape::Ack, &["push-back", "push-right"]),
    (Verb::PopFront, ArgumentShape::Ignored, ResultShape::Value, &["pop-front", "pop-left"]),
    (Verb::PopBack, ArgumentShape::Ignored, ResultShape::Value, &["pop-back", "pop-right"]),
    (Verb::PeekFront, ArgumentShape::Ignored, ResultShape::Value, &["peek-front", "peek-left"]),
    (Verb::PeekBack, ArgumentShape::Ignored, ResultShape::Value, &["peek-back", "peek-right"]),
    (
        Verb::AddAndGet,
        ArgumentShape::Amount,
        ResultShape::OptionalInteger,
        &["add-and-get", "increment-and-get"],
    ),
    (
        Verb::SubtractAndGet,
        ArgumentShape::Amount,
        ResultShape::OptionalInteger,
        &["subtract-and-get", "decrement-and-get"],
    ),
    (
        Verb::GetAndAdd,
        ArgumentShape::Amount,
        ResultShape::OptionalInteger,
        &["get-and-add", "get-and-increment"],
    ),
    (
        Verb::GetAndSubtract,
        ArgumentShape::Amount,
        ResultShape::OptionalInteger,
        &["get-and-subtract", "get-and-decrement"],
    ),
    (Verb::Generate, ArgumentShape::Ignored, ResultShape::Value, &["generate"]),
    (Verb::WriteIfVersion, ArgumentShape::Pair, ResultShape::Bool, &["write-if-version", "put-if-version"]),
    (Verb::Send, ArgumentShape::Value, ResultShape::Value, &["send"]),
    (Verb::CommitOffsets, ArgumentShape::Value, ResultShape::Ack, &["commit-offsets"]),
    (Verb::ListCommittedOffsets, ArgumentShape::Ignored, ResultShape::Value, &["list-committed-offsets"]),
    (Verb::GetAndSet, ArgumentShape::Value, ResultShape::Ack, &["get-and-set"]),
    (Verb::GetAndDelete, ArgumentShape::Ignored, ResultShape::Ack, &["get-and-delete"]),
    (Verb::GetAndAppend, ArgumentShape::Value, ResultShape::Ack, &["get-and-append"]),
    (Verb::PutIfAbsent, ArgumentShape::Value, ResultShape::Ack, &["put-if-absent"]),
    (Verb::AppendAll, ArgumentShape::Value, ResultShape::Ack, &["append-all"]),
    (Verb::Size, ArgumentShape::Ignored, ResultShape::Value, &["size"]),
    (Verb::Exists, ArgumentShape::Ignored, ResultShape::Value, &["exists"]),
    (Verb::Transfer, ArgumentShape::Ignored, ResultShape::Ack, &["transfer"]),
];

/// Abbreviations and other aliases, which only [`Verb::from_alias`] accepts.
const ALIASES: [(Verb, &[&str]); 31] = [
    (Verb::Read, &["r", "rd", "load", "smembers"]),
    (Verb::Write, &["w", "wr", "set", "store"]),
    (Verb::CompareAndSet, &["compareandswap", "compareexchange"]),
    (Verb::Append, &["app"]),
    (Verb::Delete, &["del"]),
    (Verb::Acquire, &["acq"]),
    (Verb::Release, &["rel"]),
    (Verb::Enqueue, &["enq"]),
    (Verb::Dequeue, &["deq"]),
    (Verb::Insert, &["ins"]),
    (Verb::Peek, &["peek-min", "find-min", "peek-head", "top"]),
    (Verb::PushFront, &["lpush", "push-first", "add-first", "offer-first", "append-left"]),
    (Verb::PushBack, &["rpush", "push-last", "add-last", "offer-last"]),
    (Verb::PopFront, &["lpop", "pop-first", "poll-first", "remove-first", "take-first"]),
    (Verb::PopBack, &["rpop", "pop-last", "poll-last", "remove-last", "take-last"]),
    (Verb::PeekFront, &["peek-first", "get-first"]),
    (Verb::PeekBack, &["peek-last", "get-last"]),
    (Verb::Add, &["broadcast", "sadd"]),
    (Verb::Increment, &["incr", "incr-by"]),
    (Verb::Decrement, &["decr", "decr-by"]),
    (Verb::AddAndGet, &["add-and-fetch", "inc-and-get", "incr-and-get", "add-get"]),
    (
        Verb::SubtractAndGet,
        &["sub-and-get", "sub-and-fetch", "subtract-and-fetch", "dec-and-get", "decr-and-get"],
    ),
    (Verb::GetAndAdd, &["fetch-and-add", "fetch-add", "fetch-and-increment", "get-and-inc", "get-and-incr"]),
    (
        Verb::GetAndSubtract,
        &["fetch-and-sub", "fetch-sub", "fetch-and-subtract", "fetch-and-decrement", "get-and-dec"],
    ),
    (Verb::Generate, &["generate-id", "next-id", "new-id", "unique-id"]),
    (Verb::GetAndSet, &["getset", "get-and-put", "swap", "xchg"]),
    (Verb::GetAndDelete, &["getdel", "get-and-remove", "load-and-delete"]),
    (
        Verb::PutIfAbsent,
        &[
            "setnx",
            "set-if-absent",
            "write-if-absent",
            "insert-if-absent",
            "create-if-absent",
            "put-if-not-exists",
            "set-if-not-exists",
            "load-or-store",
            "setdefault",
        ],
    ),
    (Verb::AppendAll, &["append-batch", "batch-append", "append-many"]),
    (Verb::Size, &["len", "length", "count", "llen", "scard", "dbsize"]),
    (Verb::Exists, &["contains-key", "has-key"]),
];

/// The shape of a verb's argument.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum ArgumentShape {
    /// No argument. Any value in the file is ignored.
    Ignored,
    /// One value.
    Value,
    /// `[expected,new]`.
    Pair,
    /// Register names.
    Names,
    /// Registers and their new values.
    Assignments,
    /// An integer, which defaults to 1.
    Amount,
    /// An optional fencing token.
    Token,
    /// Transaction steps, each with a name, a register and a value.
    Steps,
}

/// The shape of a verb's result.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum ResultShape {
    /// An acknowledgement without a value.
    Ack,
    /// A value.
    Value,
    /// A boolean.
    Bool,
    /// A boolean, or no result.
    OptionalBool,
    /// An integer, or no result.
    OptionalInteger,
    /// The result of a lock operation: a boolean, a fencing token or no result.
    Lock,
    /// One value per register or step in the argument.
    Values,
}

/// Returns whether `name` is a client action that neither reads nor writes data, such as subscribing to a
/// topic.
pub(super) fn is_auxiliary(name: &str) -> bool {
    matches!(name, "assign" | "subscribe" | "crash" | "topology" | "init" | "debug-topic-partitions")
}

impl Verb {
    /// Looks up a verb by its `Operation::name` or a standard synonym. Ignores case, and treats `_` as `-`.
    pub(super) fn from_name(name: &str) -> Option<Self> {
        // Fast path for the most common names.
        match name {
            "read" | "get" => return Some(Self::Read),
            "write" | "put" => return Some(Self::Write),
            "cas" => return Some(Self::CompareAndSet),
            "txn" => return Some(Self::Transaction),
            _ => {}
        }
        let name = name.to_ascii_lowercase().replace('_', "-");
        VERBS.iter().find(|(.., names)| names.contains(&name.as_str())).map(|(verb, ..)| *verb)
    }

    /// Like [`Self::from_name`], but also accepts aliases such as `ENQ` and any word separator, as in
    /// `extractMin`.
    pub(super) fn from_alias(name: &str) -> Option<Self> {
        Self::from_name(name).or_else(|| {
            let name = normalize_name(name);
            let is_name = |known: &&str| known.bytes().filter(|byte| !b"_- ".contains(byte)).eq(name.bytes());
            let mut all = VERBS.iter().map(|&(verb, .., names)| (verb, names)).chain(ALIASES);
            all.find(|(_, names)| names.iter().any(is_name)).map(|(verb, _)| verb)
        })
    }

    /// Returns the standard names of all verbs.
    pub(super) fn names<'a>() -> impl Iterator<Item = &'a str> {
        VERBS.iter().flat_map(|(.., names)| names.iter().copied())
    }

    /// Returns whether the operation returns a stored value, so that "not found" is a result and not an error.
    pub(super) fn is_lookup(self) -> bool {
        self.result_shape() == ResultShape::Value
            && !matches!(self, Self::Send | Self::Generate | Self::ListCommittedOffsets)
    }

    /// Returns the error for an unknown operation name at offset `at`. A rule selects its records with the `condition`.
    #[cold]
    pub(super) fn unknown_name_error(at: usize, condition: &str) -> RawError {
        RawError::expected(at, "an operation name such as `read`, `write` or `cas`")
            .note(format!("if it behaves exactly like a supported operation, map it with `--names`, as in `--names write=upsert`; \
                   a conditional write is a `cas`, `put-if-absent` or `put-if-version`, not a `write`; to leave it out, pass \
                   {}", names_option(&format!("skip if {condition}"))))
    }

    /// Returns the error for an operation that is identified by a number.
    #[cold]
    pub(super) fn unknown_code_error(at: usize) -> RawError {
        RawError::expected(at, "an operation name as a string")
            .note("map each number to the operation that it stands for, as in `--names read=0,write=1`")
    }

    /// Returns whether [`updates`](super::updates) must interpret the operation, even without additional fields.
    pub(super) fn is_command(self) -> bool {
        self.returns_previous_value()
            || matches!(self, Self::PutIfAbsent | Self::AppendAll | Self::Size | Self::Exists)
    }

    pub(super) fn returns_previous_value(self) -> bool {
        matches!(self, Self::GetAndSet | Self::GetAndDelete | Self::GetAndAppend)
    }

    /// Returns whether the operation updates one key, and can therefore depend on its value.
    pub(super) fn takes_conditions(self) -> bool {
        self.returns_previous_value()
            || matches!(self, Self::Write | Self::Delete | Self::Append | Self::AppendAll | Self::PutIfAbsent)
    }

    /// Returns whether the operation makes a string or a sequence longer.
    pub(super) fn adds_elements(self) -> bool {
        matches!(
            self,
            Self::Append
                | Self::AppendAll
                | Self::Enqueue
                | Self::Push
                | Self::Insert
                | Self::PushFront
                | Self::PushBack
        )
    }

    /// Turns a write into a conditional write if `fields` has an expected version.
    pub(super) fn refine(self, fields: &Fields<'_>) -> Self {
        if self == Self::Write && fields.versions[0].is_some() { Self::WriteIfVersion } else { self }
    }

    /// Returns 1 for an increment, -1 for a decrement and `None` for any other verb.
    pub(super) fn sign(self) -> Option<i64> {
        match self {
            Self::Increment | Self::AddAndGet | Self::GetAndAdd => Some(1),
            Self::Decrement | Self::SubtractAndGet | Self::GetAndSubtract => Some(-1),
            _ => None,
        }
    }

    /// Returns whether this is an increment or decrement whose name specifies which count it returns, such
    /// as `add-and-get`.
    pub(super) fn always_returns_count(self) -> bool {
        self.sign().is_some() && !matches!(self, Self::Increment | Self::Decrement)
    }

    /// Returns whether this is an increment or decrement that returns the count before the update.
    pub(super) fn returns_previous_count(self) -> bool {
        matches!(self, Self::GetAndAdd | Self::GetAndSubtract)
    }

    /// Returns whether the operation must be rewritten, which is possible only after the entire history has
    /// been read.
    pub(super) fn needs_full_history(self) -> bool {
        self.is_command()
            || matches!(
                self,
                Self::WriteIfVersion
                    | Self::Send
                    | Self::CommitOffsets
                    | Self::ListCommittedOffsets
                    | Self::Generate
                    | Self::Transfer
            )
    }

    /// Builds the operation for a verb that takes one value. Log operations become a placeholder append,
    /// which `offsets` rewrites later.
    pub(super) fn unary_operation(self, value: Value) -> Operation {
        match self {
            Self::Write | Self::GetAndSet | Self::PutIfAbsent => Operation::Write(value),
            Self::Append | Self::GetAndAppend | Self::AppendAll | Self::Send | Self::CommitOffsets => {
                Operation::Append(value)
            }
            Self::Claim => Operation::Claim(value),
            Self::Resign => Operation::Resign(value),
            Self::Enqueue => Operation::Enqueue(value),
            Self::Push => Operation::Push(value),
            Self::Add => Operation::Add(value),
            Self::Remove => Operation::Remove(value),
            Self::Contains => Operation::Contains(value),
            Self::Insert => Operation::Insert(value),
            Self::PushFront => Operation::PushAt(End::Front, value),
            Self::PushBack => Operation::PushAt(End::Back, value),
            Self::AcquireAs => Operation::AcquireAs(value),
            Self::ReleaseAs => Operation::ReleaseAs(value),
            _ => unreachable!("{self} does not take a single value"),
        }
    }

    /// Builds the operation for a verb that takes no argument. `Generate` and `ListCommittedOffsets` become
    /// placeholders, which `rewrite` replaces later.
    pub(super) fn nullary_operation(self) -> Operation {
        match self {
            Self::Read | Self::Generate | Self::Size | Self::Exists | Self::Transfer => Operation::Read,
            Self::Delete | Self::GetAndDelete => Operation::Delete,
            Self::Acquire => Operation::Acquire,
            Self::Dequeue => Operation::Dequeue,
            Self::Pop => Operation::Pop,
            Self::ExtractMin => Operation::ExtractMin,
            Self::Drain => Operation::Drain,
            Self::Peek => Operation::Peek,
            Self::PopFront => Operation::PopAt(End::Front),
            Self::PopBack => Operation::PopAt(End::Back),
            Self::PeekFront => Operation::PeekAt(End::Front),
            Self::PeekBack => Operation::PeekAt(End::Back),
            Self::ListCommittedOffsets => Operation::Append(Value::Null),
            _ => unreachable!("{self} takes a value"),
        }
    }

    pub(super) fn name(self) -> &'static str {
        VERBS[self as usize].3[0]
    }

    pub(super) fn argument_shape(self) -> ArgumentShape {
        VERBS[self as usize].1
    }

    pub(super) fn result_shape(self) -> ResultShape {
        VERBS[self as usize].2
    }
}

impl fmt::Display for Verb {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn table_is_indexed_by_verb() {
        assert!(super::VERBS.iter().enumerate().all(|(index, row)| row.0 as usize == index));
    }
}
