//! Collects the paired operations of any format, and interprets whatever depends on the entire history.

use anachron_history::{History, Record, TimeUnit, Timestamp};
use anachron_sorted::SortedSet;
use anachron_syntax::error::ParseResult;
use anachron_vocabulary::{ClientId, Key, Operation, Outcome};

use super::bank::{self, Span, Transfers};
use super::disambiguate::{disambiguate_results, has_ambiguous_result};
use super::rewrite::Rewriter;
use super::updates::Updates;
use super::verb::Verb;
use super::{Clock, Note, ReadOptions, Reading, Workload, clockless, values};

/// What a file of operations without a clock lacks.
pub(super) const TIMESTAMPS: &str = "`call` and `return` timestamps";

/// A history under construction.
#[derive(Default)]
#[allow(clippy::struct_excessive_bools)] // the flags are independent
pub(super) struct Interpreter {
    pub(super) history: History,
    /// The offset of each record's call.
    pub(super) starts: Vec<usize>,
    pub(super) rewriter: Rewriter,
    pub(super) updates: Updates,
    pub(super) transfers: Transfers,
    /// The place of each record among the transfers, if there are any.
    pub(super) spans: Vec<Span>,
    /// Whether the file calls the results of its acquires tokens.
    pub(super) has_tokens: bool,
    /// The field of the results of lookups, unless the format says how it spells values.
    pub(super) result_field: Option<values::ResultField>,
    /// Whether the reader itself decides what a result of 0 or `""` means.
    pub(super) settles_zeros: bool,
    /// Whether any result can be interpreted only together with other results.
    has_ambiguous_results: bool,
    has_appends: bool,
}

impl Interpreter {
    /// Adds a read of unknown outcome, for the caller to overwrite and then [`accept`](Self::accept). Moving a record that was
    /// just built stalls the processor.
    #[inline(always)]
    #[allow(clippy::inline_always)] // the caller's stores replace these
    pub(super) fn start(&mut self, client: ClientId, key: Key, call: Timestamp) -> &mut Record {
        let blank =
            Record { client, key, operation: Operation::Read, call, end: None, outcome: Outcome::Unknown };
        self.history.records.push_mut(blank)
    }

    /// Examines the last record, whose operation was called at offset `at`.
    #[inline(always)]
    #[allow(clippy::inline_always)] // runs for each record, and the call costs as much as the work
    pub(super) fn accept(&mut self, verb: Verb, at: usize) {
        let index = self.history.records.len() - 1;
        self.starts.push(at);
        let operation = &self.history.records[index].operation;
        self.has_ambiguous_results |= has_ambiguous_result(operation);
        self.has_appends |= matches!(operation, Operation::Append(_));
        self.rewriter.record_call(index, verb, operation, at);
        self.updates.inspect(operation);
    }

    pub(super) fn finish(
        mut self,
        notes: Vec<Note>,
        is_clockless: bool,
        options: &ReadOptions,
    ) -> ParseResult<Reading> {
        let (missing, result_field) = match self.history.time_unit {
            TimeUnit::EventIndex => ("an `:invoke` before each completion", "value"),
            _ => (TIMESTAMPS, "ret"),
        };
        let mut reading = Reading::new(self.history, notes, None);
        if options.names.changes_values() {
            let records = reading.parsed.history.records.iter_mut();
            let absent: SortedSet<_> =
                records.filter_map(|record| values::apply_rules(&options.names, record)).collect();
            reading.parsed.facts.absent_values.extend(absent);
        }
        reading.may_have_appends = self.has_appends || self.updates.has_entries();
        self.rewriter.may_have_offsets &= self.updates.has_entries();
        self.updates.finish(&mut reading, options)?;
        let super::Parsed { history, notes, initial_hint, facts, .. } = &mut reading.parsed;
        let doubt_results = |history: &History, may_doubt_zeros| {
            let field = self.result_field.as_ref().filter(|_| self.transfers.is_empty());
            field.map_or_else(Vec::new, |field| {
                values::ambiguities(history, field, may_doubt_zeros, &options.names)
            })
        };
        let is_bank = !self.transfers.is_empty();
        // A bank's invariant does not depend on the order of its reads.
        if is_clockless
            && !(is_bank && history.records.iter().all(|record| record.operation == Operation::Read))
        {
            self.rewriter.require_no_rewrites(&self.starts, missing)?;
            reading.ambiguities.open.extend(doubt_results(history, true));
            let rewrite = clockless::make_transactional(history, &self.starts, missing)?;
            facts.clock = if rewrite.is_some() { Clock::SingleSteps } else { Clock::Sessions };
            notes.extend(rewrite.into_iter().chain([Note::NoClock]));
            clockless::erase_times(history);
        } else {
            notes.extend(self.rewriter.finish(history, facts, &options.names, result_field)?);
            if !is_bank && clockless::has_only_zero_times(history) {
                notes.push(Note::NoClock);
                if history.records.iter().all(|record| matches!(record.operation, Operation::Transaction(_)))
                {
                    facts.clock = Clock::Sessions;
                }
            }
        }
        if self.has_ambiguous_results {
            let has_tokens = self.has_tokens || options.has_tokens;
            notes.extend(disambiguate_results(history, facts, &options.names, has_tokens));
        }
        if facts.clock == Clock::RealTime && facts.workload == Workload::Plain {
            reading.ambiguities.open.extend(doubt_results(history, !self.settles_zeros));
        }
        if is_bank {
            *initial_hint =
                bank::reduce_to_totals(history, &self.spans, &self.transfers, options.negative_balances)?;
            facts.workload = Workload::Bank;
            notes.push(Note::Bank);
        }
        Ok(reading)
    }
}
