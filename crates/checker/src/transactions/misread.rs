//! Invalid reads, which no order of the transactions can explain.
//!
//! ```text
//! op2 read x=9, but op1, which wrote 9, aborted.
//! ```
//!
//! A [`Misread`] is a claim about the history alone, and [`Misread::holds`] checks it against the history.

use anachron_history::{History, Record};
use anachron_sorted::SortedSet;
use anachron_vocabulary::{Key, OperationId, Outcome, Step, Value};

use super::dependency::{as_elements, read_values, writes};

/// The reason that a read is invalid.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum MisreadKind {
    /// No transaction wrote the value, and it is not the initial value.
    Unwritten,
    /// The value was written by an aborted transaction (G1a).
    Aborted,
    /// The writer overwrote or extended the value before it committed (G1b).
    Intermediate,
    /// The reader itself wrote the value, but only after the read.
    Future,
    /// The list contains an element more often than it was appended.
    Repeated,
    /// The list contains two appends of one transaction in the wrong order, only the later one, or both with
    /// another transaction's element between them.
    Disordered,
    /// This read and another read returned two lists, neither of which is a prefix of the other.
    Incompatible,
    /// The read contradicts an earlier read or write in the same transaction.
    Internal,
}

/// A read that no order of the transactions can explain.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Misread {
    /// The reason that the read is invalid.
    pub wrong: MisreadKind,
    /// The transaction that performed the read.
    pub reader: OperationId,
    /// The writer of the value, or the other reader of an incompatible list.
    pub other: Option<OperationId>,
    /// The key that was read.
    pub register: String,
    /// The offending value. For [`MisreadKind::Incompatible`], the entire list that was read.
    pub value: Value,
}

impl Misread {
    /// Checks the claim against `history`, in which keys start with the value `initial`.
    ///
    /// If `initial` is null, a read of null counts as unwritten only if another read shows that the key
    /// started with a different value.
    pub fn holds(&self, history: &History, initial: &Value) -> bool {
        let reader = history.record(self.reader);
        let other = self.other.map(|other| history.record(other));
        let (register, value) = (&*self.register, &self.value);
        let mut reads = read_values(reader, register);
        let writers = || writers(history, reader.key, register, value);
        match self.wrong {
            MisreadKind::Unwritten
                if *value == Value::Null && read_values(reader, register).any(|read| read == value) =>
            {
                writers().next().is_none()
                    && (initial != value || reveals_initial_value(history, reader.key, register))
            }
            MisreadKind::Unwritten => {
                reads.any(|read| as_elements(read).contains(value))
                    && !as_elements(initial).contains(value)
                    && writers().next().is_none()
            }
            MisreadKind::Aborted => {
                reads.any(|read| as_elements(read).contains(value))
                    && other.is_some_and(|other| writes(other, register).any(|written| written == value))
                    && writers().all(|writer| writer.outcome == Outcome::Failed)
            }
            MisreadKind::Intermediate => {
                let Some(other) = other else { return false };
                let mut after = writes(other, register).skip_while(|written| *written != value).skip(1);
                let next = after.next();
                next.is_some_and(|next| {
                    reads.any(|read| {
                        as_elements(read).last() == Some(value) && !as_elements(read).contains(next)
                    })
                })
            }
            MisreadKind::Future => reads_before_writing(reader, register, value),
            MisreadKind::Repeated => {
                let appended: usize = writers()
                    .map(|writer| writes(writer, register).filter(|written| *written == value).count())
                    .sum();
                appended > 0
                    && reads.any(|read| {
                        as_elements(read).iter().filter(|element| *element == value).count() > appended
                    })
            }
            MisreadKind::Disordered => {
                let Some(other) = other else { return false };
                let before = writes(other, register).take_while(|written| *written != value).last();
                reads.any(|read| {
                    let list = as_elements(read);
                    let position = |target: &Value| list.iter().position(|element| element == target);
                    let is_reordered = before
                        .zip(position(value))
                        .is_some_and(|(before, index)| position(before).is_none_or(|before| before > index));
                    is_reordered || interrupts_appends(history, other, register, list, value)
                })
            }
            MisreadKind::Incompatible => other.is_some_and(|other| {
                read_values(other, register).any(|read| {
                    !as_elements(read).starts_with(as_elements(value))
                        && !as_elements(value).starts_with(as_elements(read))
                }) && reads.any(|read| read == value)
            }),
            MisreadKind::Internal => find_internal_contradiction(reader, register).is_some(),
        }
    }

    /// Returns the transactions that the claim mentions.
    pub fn operations(&self) -> Vec<OperationId> {
        std::iter::once(self.reader).chain(self.other).collect()
    }
}

/// Returns every transaction on the object `key` that wrote `value` to `register`, whatever its outcome.
fn writers<'h>(
    history: &'h History,
    key: Key,
    register: &'h str,
    value: &'h Value,
) -> impl Iterator<Item = &'h Record> {
    let is_writer = move |record: &&'h Record| {
        record.key == key && writes(record, register).any(|written| written == value)
    };
    history.records.iter().filter(is_writer)
}

/// Returns whether a read of `register` returned a value that no transaction wrote.
fn reveals_initial_value(history: &History, key: Key, register: &str) -> bool {
    let records = || history.records.iter().filter(|record| record.key == key);
    let written: SortedSet<&Value> =
        records().flat_map(|record| writes(record, register)).flat_map(as_elements).collect();
    records()
        .flat_map(|record| read_values(record, register))
        .flat_map(as_elements)
        .any(|element| !written.contains(element))
}

/// Returns whether `writer` appended `value`, and `list` has it where another transaction's next append
/// belongs.
fn interrupts_appends(
    history: &History,
    writer: &Record,
    register: &str,
    list: &[Value],
    value: &Value,
) -> bool {
    let is_interrupted_after = |previous: &Value| {
        writers(history, writer.key, register, previous).any(|record| {
            let appends = || writes(record, register);
            !std::ptr::eq(record, writer)
                && appends().zip(appends().skip(1)).any(|(first, next)| first == previous && next != value)
        })
    };
    writes(writer, register).any(|written| written == value)
        && list.windows(2).any(|pair| pair[1] == *value && is_interrupted_after(&pair[0]))
}

/// Returns the steps that access `register`, each with its result if known.
fn steps_on<'h>(
    record: &'h Record,
    register: &'h str,
) -> impl Iterator<Item = (&'h Step, Option<&'h Value>)> {
    super::dependency::steps(record).filter(move |(step, _)| **step.register() == *register)
}

/// Returns whether the transaction read `value` before writing it.
fn reads_before_writing(record: &Record, register: &str, value: &Value) -> bool {
    let mut was_read = false;
    steps_on(record, register).any(|(step, result)| {
        was_read |=
            result.is_some_and(|result| as_elements(result).contains(value)) && matches!(step, Step::Read(_));
        was_read && step.value() == Some(value)
    })
}

/// Finds a read of `register` that contradicts an earlier step of the same transaction.
///
/// Returns the earlier step, its result, and the value that was read.
pub(crate) fn find_internal_contradiction<'h>(
    record: &'h Record,
    register: &'h str,
) -> Option<(&'h Step, Option<&'h Value>, &'h Value)> {
    // The known contents of the register: the complete value, or only a suffix.
    let (mut known, mut is_complete) = (Vec::new(), false);
    // The last append, and the last step that determined the complete value.
    let (mut last_append, mut last_full) = (None, None);
    steps_on(record, register).find_map(|(step, result)| {
        match (step, result) {
            (Step::Read(_), Some(result)) => {
                let read = as_elements(result);
                let is_consistent = if is_complete { *read == *known } else { read.ends_with(&known) };
                if !is_consistent {
                    let misses_append =
                        last_append.is_some_and(|(own_step, _): (&Step, _)| read.last() != own_step.value());
                    let (earlier, earlier_result) =
                        last_append.filter(|_| misses_append).or(last_full).or(last_append)?;
                    return Some((earlier, earlier_result, result));
                }
                (known, is_complete, last_append, last_full) =
                    (read.to_vec(), true, None, Some((step, Some(result))));
            }
            (Step::Write(_, value), _) => {
                (known, is_complete, last_append, last_full) =
                    (as_elements(value).to_vec(), true, None, Some((step, None)));
            }
            (Step::Append(_, value), _) => {
                known.push(value.clone());
                last_append = Some((step, None));
            }
            (Step::Read(_), None) => {}
        }
        None
    })
}
