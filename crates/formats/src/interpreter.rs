//! Collects the paired operations of any format, and interprets whatever depends on the entire history.

use anachron_history::{History, Record, TimeUnit};
use anachron_syntax::error::ParseResult;
use anachron_vocabulary::Operation;

use super::bank::{self, Span, Transfers};
use super::details::Details;
use super::disambiguate::{disambiguate_results, has_ambiguous_result};
use super::rewrite::Rewriter;
use super::updates::Updates;
use super::verb::Verb;
use super::{Note, ReadOptions, Reading, clockless};

/// What a file of operations without a clock lacks.
pub(super) const TIMESTAMPS: &str = "`call` and `return` timestamps";

/// A history under construction.
#[derive(Default)]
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
    /// Whether any result can be interpreted only together with other results.
    has_ambiguous_results: bool,
}

impl Interpreter {
    /// Adds the operation that was called at offset `at`, and takes its conditions and additional results.
    #[inline(always)]
    #[allow(clippy::inline_always)] // a record is expensive to move
    pub(super) fn push(&mut self, record: Record, verb: Verb, at: usize, details: &mut Details) {
        let index = self.history.records.len();
        self.has_ambiguous_results |= has_ambiguous_result(&record.operation);
        self.rewriter.record_call(index, verb, &record.operation, at);
        self.updates.inspect(&record.operation);
        self.updates.record(index, verb, at, details);
        self.starts.push(at);
        self.history.records.push(record);
    }

    pub(super) fn finish(
        self,
        notes: Vec<Note>,
        is_clockless: bool,
        options: &ReadOptions,
    ) -> ParseResult<Reading> {
        let (missing, result_field) = match self.history.time_unit {
            TimeUnit::EventIndex => ("an `:invoke` before each completion", "value"),
            _ => (TIMESTAMPS, "ret"),
        };
        let mut reading = Reading::new(self.history, notes, None);
        self.updates.finish(&mut reading, options)?;
        let super::Parsed { history, notes, initial_hint, .. } = &mut reading.parsed;
        let is_bank = !self.transfers.is_empty();
        // A bank's invariant does not depend on the order of its reads.
        if is_clockless
            && !(is_bank && history.records.iter().all(|record| record.operation == Operation::Read))
        {
            self.rewriter.require_no_rewrites(&self.starts, missing)?;
            notes.extend(clockless::make_transactional(history, &self.starts, missing)?);
            notes.push(Note::NoClock);
            clockless::erase_times(history);
        } else {
            notes.extend(self.rewriter.finish(history, &options.names, result_field)?);
            notes.extend((!is_bank && clockless::has_only_zero_times(history)).then_some(Note::NoClock));
        }
        if self.has_ambiguous_results {
            notes.extend(disambiguate_results(
                history,
                &options.names,
                self.has_tokens || options.has_tokens,
            ));
        }
        if is_bank {
            *initial_hint =
                bank::reduce_to_totals(history, &self.spans, &self.transfers, options.negative_balances)?;
            notes.push(Note::Bank);
        }
        Ok(reading)
    }
}
