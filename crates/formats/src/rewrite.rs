//! Rewrites operations that have no model of their own as operations on a register or a set.
//!
//! ```text
//! generate → 7                     add 7 to a set → true
//! put a if version 0 → ok          see `versions`
//! send a → 0, append a → 0         see `offsets`
//! ```
//!
//! Rewriting requires the entire history. The existing models then provide checking, explanations and
//! certificates.

use anachron_history::{History, Record};
use anachron_sorted::SortedMap;
use anachron_syntax::error::{ParseResult, RawError};
use anachron_vocabulary::{Diagnostic, Operation, Outcome, Reply, Value};

use super::naming::Naming;
use super::offsets::Consumer;
use super::verb::Verb;
use super::{Facts, Note, Workload, offsets, versions};

/// The operations to rewrite, which are collected while a history is read.
#[derive(Default)]
pub(super) struct Rewriter {
    /// The record indices of operations that generate an ID.
    id_operations: Vec<usize>,
    /// The record indices of puts with an expected version.
    puts: Vec<usize>,
    /// The record index and returned version of each read that has a separate version field.
    versions: Vec<(usize, i64)>,
    /// The file offset of the first write without an expected version.
    unversioned_write_at: Option<usize>,
    /// The record index and verb of each operation on a log with offsets. Polls without steps are added in
    /// [`Self::finish`], because they are parsed as dequeues.
    log_operations: Vec<(usize, Verb)>,
    /// The state of the consumer for each operation that may poll, if the file records it.
    pub(super) consumers: SortedMap<usize, Consumer>,
    /// Whether there are appends and, once all records are known, whether some update has a result.
    pub(super) may_have_offsets: bool,
}

impl Rewriter {
    /// Records the invocation of the operation with record index `index`, at offset `at`.
    #[inline]
    pub(super) fn record_call(&mut self, index: usize, verb: Verb, operation: &Operation, at: usize) {
        match (verb, operation) {
            (Verb::Read | Verb::CompareAndSet, _) => {}
            (Verb::Append | Verb::AppendAll | Verb::GetAndAppend, _) => self.may_have_offsets = true,
            (Verb::Write | Verb::GetAndSet | Verb::PutIfAbsent, _) => {
                _ = self.unversioned_write_at.get_or_insert(at);
            }
            (Verb::Generate, _) => self.id_operations.push(index),
            (Verb::WriteIfVersion, _) => self.puts.push(index),
            (_, Operation::Append(_)) => self.log_operations.push((index, verb)),
            _ => {}
        }
    }

    /// Records the version that a read returned.
    pub(super) fn record_version(&mut self, index: usize, version: i64) {
        self.versions.push((index, version));
    }

    /// Returns an error if any operation needs rewriting, which is impossible in a history without
    /// timestamps. `missing` describes what the file lacks, for the error message. `record_starts` holds the
    /// offset of each record in the file.
    pub(super) fn require_no_rewrites(&self, record_starts: &[usize], missing: &str) -> ParseResult<()> {
        let logs = self.log_operations.iter().map(|(index, _)| index);
        self.id_operations.iter().chain(&self.puts).chain(logs).min().map_or(Ok(()), |&index| {
            Err(RawError::expected(record_starts[index], missing)
                .found("none in the file")
                .note("IDs, versions and offsets cannot be checked without timestamps"))
        })
    }

    /// Rewrites the collected operations.
    ///
    /// # Errors
    /// If only some puts have an expected version.
    pub(super) fn finish(
        self,
        history: &mut History,
        facts: &mut Facts,
        naming: &Naming,
        result_field: &str,
    ) -> ParseResult<Vec<Note>> {
        let has_ids = !self.id_operations.is_empty();
        let mut notes = self.rewrite(history, facts)?;
        if has_ids {
            facts.workload = Workload::UniqueIds;
            notes.push(Note::UniqueIds);
        }
        for note in notes.iter().filter(|_| !naming.ignores(result_field)) {
            if let Note::LeftOut {
                what: what @ (offsets::UNREADABLE_POLLS | versions::AMBIGUOUS_READS),
                ..
            } = note
            {
                let problem =
                    Diagnostic::new(format!("the field `{result_field}` cannot be checked for {what}"));
                facts.unchecked.get_or_insert(problem.with_hint(format!(
                    "to check only the other operations, which can hide a violation, pass `--names ignore={result_field}`"
                )));
            }
        }
        Ok(notes)
    }

    fn rewrite(mut self, history: &mut History, facts: &mut Facts) -> ParseResult<Vec<Note>> {
        let records = &mut history.records;
        for index in self.id_operations {
            let record = &mut records[index];
            if let Outcome::Ok(Reply::Value(id)) = &record.outcome {
                record.operation = Operation::Add(id.clone());
                record.outcome = Outcome::Ok(Reply::Answer(true));
            }
        }
        if !self.puts.is_empty() {
            if let Some(at) = self.unversioned_write_at {
                return Err(RawError::expected(at, "a put with a version, like the other puts"));
            }
            for (index, version) in self.versions {
                if let Outcome::Ok(Reply::Value(value)) = &mut records[index].outcome {
                    *value = Value::from_iter([std::mem::take(value), version.into()]);
                }
            }
            return Ok(versions::rewrite_versions(history, &self.puts));
        }
        let mut notes = Vec::new();
        if self.log_operations.is_empty() {
            if self.may_have_offsets && records.iter().any(returns_offset) {
                let verb = |record: &Record| {
                    if record.operation == Operation::Read { Verb::Read } else { Verb::Append }
                };
                self.log_operations = records.iter().map(verb).enumerate().collect();
            }
        } else {
            // `poll` was parsed as a dequeue, but in a history with logs it is a log operation.
            let polls =
                records.iter().enumerate().filter(|(_, record)| record.operation == Operation::Dequeue);
            self.log_operations.extend(polls.map(|(index, _)| (index, Verb::Dequeue)));
            anachron_sorted::by_cached_key(&mut self.log_operations, |(index, _)| *index);
        }
        if !self.log_operations.is_empty() {
            facts.workload = Workload::Log;
            notes.extend(offsets::rewrite_logs(history, &self.log_operations, &self.consumers));
        }
        Ok(notes)
    }
}

/// Returns whether a record is an append whose result [`updates`](super::updates) identified as an offset.
fn returns_offset(record: &Record) -> bool {
    matches!((&record.operation, &record.outcome), (Operation::Append(_), Outcome::Ok(Reply::Value(_))))
}
