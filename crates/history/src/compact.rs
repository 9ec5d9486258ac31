//! Parses common JSON Lines records into a compact numeric form, for histories that are too large to hold in
//! memory.
//!
//! ```
//! use anachron_history::{CompactEffect, CompactReader};
//!
//! let mut reader = CompactReader::default();
//! let line = br#"{"client":0,"key":"x","f":"write","arg":1,"ret":null,"call":120,"return":180}"#;
//! let batch = reader.read(line).expect("a supported line");
//! assert_eq!((batch[0].call, batch[0].returned), (120, Some(180)));
//! assert!(matches!(batch[0].effect, CompactEffect::Write(_)));
//! ```
//!
//! A line is supported only if it is a read, write, enqueue or dequeue with the native field names of
//! `anachron-formats`, and its values are integers, strings or `null`. This reader interprets such
//! a line exactly as that crate's `parse` does, and shares its JSON tokenizer. All other lines, and all
//! error messages, are left to `parse`.
//!
//! A line is unsupported if its client calls it at the timestamp at which its previous operation on the key returned, because the
//! times then lose their order. [`CompactReader::separating_calls`] accepts most such lines.

mod flat;

use anachron_vocabulary::Value;
use memchr::{memchr, memmem, memrchr};

use crate::{Names, Successes};

/// The supported operations, and whether each observes the state.
const KINDS: [(&str, bool); 4] = [("write", false), ("read", true), ("enqueue", false), ("dequeue", true)];

/// The effect of an operation, given its result. Values are encoded as numbers that are equal only for equal
/// values.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum CompactEffect {
    /// A `write` of this value.
    Write(u64),
    /// A `read` that returned this value.
    Read(u64),
    /// An `enqueue` of this value.
    Enqueue(u64),
    /// A `dequeue` that returned this value.
    Dequeue(u64),
    /// A `dequeue` whose `ret` is `null`. If its outcome is unknown, it may still have removed an element.
    FoundEmpty,
    /// No effect: a failed operation, or a read whose outcome is unknown.
    Nothing,
}

impl CompactEffect {
    fn value(self) -> Option<u64> {
        match self {
            Self::Write(value) | Self::Read(value) | Self::Enqueue(value) | Self::Dequeue(value) => {
                Some(value)
            }
            Self::FoundEmpty | Self::Nothing => None,
        }
    }
}

/// The compact form of an operation.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct CompactOperation {
    /// The object. Objects are numbered in order of first appearance.
    pub key: u32,
    /// The effect.
    pub effect: CompactEffect,
    /// The time of the call.
    pub call: i64,
    /// The time of the return, or `None` if the outcome is unknown or a failed operation has no return time.
    pub returned: Option<i64>,
}

/// A reader that converts lines to [`CompactOperation`]s and counts them.
#[derive(Debug, Default)]
pub struct CompactReader {
    keys: Names,
    clients: Names,
    texts: Names,
    /// For each client's latest operation: its `call` field, its `return` field, and the earliest time at
    /// which the client may call again. That time is the return time, or `i64::MIN` if the outcome is
    /// unknown.
    latest: Vec<(i64, Option<i64>, i64)>,
    /// For each client, the latest time at which one of its operations succeeded, and the key, unless several did then.
    last_success: Vec<(i64, Option<u32>)>,
    separates_calls: bool,
    /// Whether the lines have been read before, so that the order of their clients needs no check.
    is_rereading: bool,
    operations: u64,
    unknown: u64,
    /// For each of [`KINDS`] that has occurred, whether one has succeeded.
    successes: [Option<bool>; KINDS.len()],
    batch: Vec<CompactOperation>,
    /// The failed writes and enqueues in `batch`, as pairs of an index and the attempted value.
    failed: Vec<(usize, u64)>,
}

/// A JSON value that needs no allocation.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Scalar<'a> {
    Null,
    Integer(i64),
    Text(&'a str),
}

/// The fields of a line.
#[derive(Default)]
pub(crate) struct Fields<'a> {
    pub(crate) client: Option<Scalar<'a>>,
    pub(crate) key: Option<Scalar<'a>>,
    pub(crate) f: Option<Scalar<'a>>,
    pub(crate) arg: Option<Scalar<'a>>,
    pub(crate) ret: Option<Scalar<'a>>,
    pub(crate) call: Option<Scalar<'a>>,
    pub(crate) returned: Option<Scalar<'a>>,
    pub(crate) outcome: Option<Scalar<'a>>,
    pub(crate) time_unit: Option<Scalar<'a>>,
    /// Whether the line starts with the format version.
    pub(crate) is_versioned: bool,
}

impl CompactReader {
    /// Creates a reader that keeps a client's order by moving a call to the next timestamp. That also puts it after the operations
    /// of other clients that returned at the same time, so a pass is conclusive, but a violation must be confirmed from the lines.
    pub fn separating_calls() -> Self {
        Self { separates_calls: true, ..Self::default() }
    }

    /// Reads complete lines. Returns `None` if any of them is unsupported or may be invalid.
    pub fn read(&mut self, lines: &[u8]) -> Option<&[CompactOperation]> {
        let mut rest = std::str::from_utf8(lines).ok()?;
        self.batch.clear();
        self.failed.clear();
        loop {
            rest = rest.trim_ascii_start();
            if rest.is_empty() {
                return Some(&self.batch);
            }
            let (fields, after) = Fields::parse(rest)?;
            let operation = self.convert(&fields)?;
            self.batch.push(operation);
            rest = after;
        }
    }

    /// Reads complete lines and appends to `found` each line whose operation on `key` involves one of
    /// `values`. This includes failed writes and enqueues.
    ///
    /// Returns `None` if a line is unsupported or may be invalid.
    pub fn find(&mut self, lines: &[u8], key: u32, values: &[u64], found: &mut Vec<u8>) -> Option<()> {
        self.read(lines)?;
        let lines = lines.split(|&byte| byte == b'\n').filter(|line| !line.trim_ascii().is_empty());
        let mut failed = self.failed.iter().peekable();
        for (index, (line, operation)) in lines.zip(&self.batch).enumerate() {
            let attempted = failed.next_if(|(at, _)| *at == index).map(|&(_, value)| value);
            if operation.key == key
                && operation.effect.value().or(attempted).is_some_and(|value| values.contains(&value))
            {
                found.extend_from_slice(line);
                found.push(b'\n');
            }
        }
        Some(())
    }

    /// Like [`find`](Self::find), for lines that this reader has read before. It parses only those that contain the key's name.
    pub fn find_again(&mut self, lines: &[u8], key: u32, values: &[u64], found: &mut Vec<u8>) -> Option<()> {
        let name = memmem::Finder::new(self.keys.name(key));
        let (mut candidates, mut rest) = (Vec::new(), lines);
        while let Some(at) = name.find(rest).filter(|_| !rest.is_empty()) {
            let start = memrchr(b'\n', &rest[..at]).map_or(0, |newline| newline + 1);
            let end = memchr(b'\n', &rest[at..]).map_or(rest.len(), |length| at + length + 1);
            candidates.extend_from_slice(&rest[start..end]);
            rest = &rest[end..];
        }

        self.is_rereading = true;
        self.find(&candidates, key, values, found)
    }

    /// Returns whether any operation succeeded.
    pub fn has_success(&self) -> bool {
        self.successes.contains(&Some(true))
    }

    /// Returns which kinds of operation have succeeded.
    pub fn successes(&self) -> Successes {
        let mut successes = Successes::default();
        for ((name, observes), is_ok) in KINDS.into_iter().zip(self.successes) {
            if let Some(is_ok) = is_ok {
                successes.add_kind(name, || observes, is_ok);
            }
        }
        successes
    }

    /// Returns the number of operations read so far.
    pub fn operations(&self) -> u64 {
        self.operations
    }

    /// Returns the number of operations of unknown outcome.
    pub fn unknown(&self) -> u64 {
        self.unknown
    }

    /// Returns the names of the clients.
    pub fn clients(&self) -> &Names {
        &self.clients
    }

    /// Returns the names of the objects.
    pub fn keys(&self) -> &Names {
        &self.keys
    }

    /// Returns the number of interned clients, objects and strings.
    pub fn interned_count(&self) -> usize {
        self.clients.len() + self.keys.len() + self.texts.len()
    }

    /// Returns the approximate memory of the interned clients, objects and strings, in bytes.
    pub fn interned_bytes(&self) -> usize {
        self.clients.bytes()
            + self.keys.bytes()
            + self.texts.bytes()
            + size_of_val(&self.latest[..])
            + size_of_val(&self.last_success[..])
    }

    /// Returns the number that represents `value`, or `None` if no supported line can contain it.
    pub fn encode_value(&mut self, value: &Value) -> Option<u64> {
        self.encode(match value {
            Value::Null => Scalar::Null,
            Value::Integer(number) => Scalar::Integer(*number),
            Value::Text(text) => Scalar::Text(text),
            Value::Literal(_) | Value::List(_) => return None,
        })
    }

    fn convert(&mut self, fields: &Fields<'_>) -> Option<CompactOperation> {
        let client = intern(&mut self.clients, fields.client?)?;
        let key = fields.key.filter(|key| *key != Scalar::Null).unwrap_or(Scalar::Text(""));
        let key = intern(&mut self.keys, key)?;
        let Scalar::Integer(call) = fields.call? else { return None };
        let end = match fields.returned? {
            Scalar::Integer(end) if end >= call => Some(end),
            Scalar::Null => None,
            _ => return None,
        };
        let (has_failed, returned) = match fields.outcome {
            None => (false, end),
            Some(Scalar::Text("unknown")) => (false, None),
            Some(Scalar::Text("fail")) => (true, end),
            _ => return None,
        };
        if fields.is_versioned && fields.arg.is_none() && fields.ret.is_none() {
            // `v` may be the value instead of the version.
            return None;
        }
        let (arg, ret) = (fields.arg.unwrap_or(Scalar::Null), fields.ret.unwrap_or(Scalar::Null));
        let Scalar::Text(f) = fields.f? else { return None };
        let effect = match f {
            "write" if ret == Scalar::Null => CompactEffect::Write(self.encode(fields.arg?)?),
            "enqueue" if ret == Scalar::Null && arg != Scalar::Null => {
                CompactEffect::Enqueue(self.encode(arg)?)
            }
            "read" if arg == Scalar::Null && fields.ret.is_some() => match returned {
                Some(_) => CompactEffect::Read(self.encode(ret)?),
                None => CompactEffect::Nothing,
            },
            "dequeue" if arg == Scalar::Null && fields.ret.is_some() => match ret {
                Scalar::Null => CompactEffect::FoundEmpty,
                element => CompactEffect::Dequeue(self.encode(element)?),
            },
            _ => return None,
        };
        self.advance_client(client, call, end, returned)?;
        let call = if has_failed || self.is_rereading {
            call
        } else {
            self.order_call(client, key, call, returned)?
        };
        self.operations += 1;
        self.unknown += u64::from(returned.is_none() && !has_failed);
        if has_failed && let CompactEffect::Write(value) | CompactEffect::Enqueue(value) = effect {
            self.failed.push((self.batch.len(), value));
        }
        let effect = if has_failed { CompactEffect::Nothing } else { effect };
        let kind = KINDS.iter().position(|(name, _)| *name == f)?;
        self.successes[kind] = self.successes[kind].max(Some(returned.is_some() && !has_failed));
        Some(CompactOperation { key, effect, call, returned })
    }

    /// Records a client's latest operation. Returns `None` if it overlaps or precedes the previous one.
    fn advance_client(
        &mut self,
        client: u32,
        call: i64,
        end: Option<i64>,
        returned: Option<i64>,
    ) -> Option<()> {
        let client = client as usize;
        if client == self.latest.len() {
            self.latest.push((i64::MIN, None, i64::MIN));
            self.last_success.push((i64::MIN, None));
        }
        let latest = &mut self.latest[client];
        let is_in_order = (latest.0, latest.1) <= (call, end) && latest.2 <= call;
        *latest = (call, end, returned.unwrap_or(i64::MIN));
        (is_in_order || self.is_rereading).then_some(())
    }

    /// Returns a call time that follows the client's earlier operations on `key`, or `None` if the line is unsupported.
    fn order_call(&mut self, client: u32, key: u32, call: i64, returned: Option<i64>) -> Option<i64> {
        let last = &mut self.last_success[client as usize];
        let is_tied = last.0 == call && last.1.is_none_or(|other| other == key);
        if let Some(returned) = returned {
            *last = (returned, (returned != last.0).then_some(key));
        }
        if is_tied {
            call.checked_add(1)
                .filter(|&later| self.separates_calls && returned.is_none_or(|end| later <= end))
        } else {
            Some(call)
        }
    }

    /// Maps each value to a distinct number, with its type in the two lowest bits. Returns `None` for an
    /// integer that is too large.
    fn encode(&mut self, value: Scalar<'_>) -> Option<u64> {
        match value {
            Scalar::Null => Some(0),
            Scalar::Integer(number) => {
                let zigzag = (number << 1) ^ (number >> 63);
                (number.unsigned_abs() < 1 << 60).then(|| zigzag.cast_unsigned() << 2 | 1)
            }
            Scalar::Text(text) => Some(u64::from(self.texts.intern(text)) << 2 | 2),
        }
    }
}

/// Returns the ID of a client or key, or `None` for `null` or a negative number. `7` and `"7"` are the same
/// name.
fn intern(names: &mut Names, name: Scalar<'_>) -> Option<u32> {
    match name {
        Scalar::Text(text) => Some(names.intern(text)),
        Scalar::Null => None,
        Scalar::Integer(number) => (number >= 0).then(|| names.intern_integer(number)),
    }
}
