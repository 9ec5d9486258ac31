//! Collects the paired operations of any format, and interprets whatever depends on the entire history.

use anachron_history::{History, Record, TimeUnit};
use anachron_sorted::SortedSet;
use anachron_syntax::error::ParseResult;
use anachron_vocabulary::Operation;

use super::bank::{self, Span, Transfers};
use super::details::Details;
use super::disambiguate::{disambiguate_results, has_ambiguous_result};
use super::rewrite::Rewriter;
use super::updates::Updates;
use super::verb::Verb;
use super::{Clock, Note, ReadOptions, Reading, Workload, clockless, values};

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
    /// The field of the results of lookups, unless the format says how it spells values.
    pub(super) result_field: Option<values::ResultField>,
    /// Whether the reader itself decides what a result of 0 or `""` means.
    pub(super) settles_zeros: bool,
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
