//! Reads the operations that the HTML report shows from a file that was not held in memory.

use std::fs::File;
use std::io;

use anachron_budget::large_file::LineIndex;
use anachron_checker::HistoryVerdict;
use anachron_checker::explain::{Explanation, explain_first_within};
use anachron_formats::parse_with;
use anachron_history::{CompactEffect, History, Record, Timestamp};
use anachron_page::{OutcomeKind, Overview, Sampler};
use anachron_report::ReportInput;
use anachron_sorted::SortedSet;
use anachron_vocabulary::{ClientId, Key};

use super::Report;
use crate::check::analysis::Deadline;
use crate::stream::{FileLocation, json_lines_options};

/// A sample of the operations in a large file, with the verdict on the entire file.
pub(super) struct FileSample {
    /// The excerpt with the violation, if there is one, followed by the sampled operations.
    history: History,
    verdict: HistoryVerdict,
    explanation: Option<Explanation>,
}

impl FileSample {
    /// Reads the file that `report` is about, and returns the sample with a summary of the file.
    pub(super) fn read(report: &Report, file: &FileLocation) -> io::Result<(Self, Overview)> {
        let (checker, options) = (&report.task.checker, &report.task.options);
        let mut sample = Self {
            history: report.history().clone(),
            verdict: report
                .findings
                .verdict
                .as_deref()
                .cloned()
                .unwrap_or(HistoryVerdict { parts: Vec::new() }),
            explanation: report.findings.explanation.clone(),
        };
        let mut sampler = Sampler::new(&sample.input(report));
        // A failure without a return time looks like an unknown outcome here. The overview distinguishes the two
        // only in its totals, so count such operations as unknown until the file's total is reached, and then as failed.
        let mut unknown_left = file.size.unknown;
        let index = LineIndex::scan(File::open(&file.path)?, checker.interrupt, |operation| {
            let outcome = match (operation.returned, operation.effect) {
                (None, _) if unknown_left > 0 => {
                    unknown_left -= 1;
                    OutcomeKind::Unknown
                }
                (None, _) | (Some(_), CompactEffect::Nothing) => OutcomeKind::Failed,
                (Some(_), _) => OutcomeKind::Ok,
            };
            sampler.add(Timestamp(operation.call), outcome);
        })?;
        let (positions, overview) = sampler.finish();
        let index = index.filter(|_| overview.operations() == file.size.operations).ok_or_else(|| {
            io::Error::other(format!("`{}` has changed, or reading it was interrupted", file.path.display()))
        })?;
        let lines = index.read_lines(File::open(&file.path)?, &positions)?;
        sample.append(parse_with(&lines, &json_lines_options(checker)).map_err(io::Error::other)?.history);
        // Explain again: times are relative to the start of the history, which the appended operations may have changed.
        if report.findings.is_classified {
            let (explanation, ran_out) = Deadline::start(checker.limits, checker.interrupt)
                .explain(|budget| explain_first_within(&sample.history, options, &sample.verdict, budget));
            if !ran_out {
                sample.explanation = explanation;
            }
        }
        for subhistory in &mut sample.verdict.parts {
            subhistory.operations = usize::try_from(file.size.operations).unwrap_or(usize::MAX);
        }
        Ok((sample, overview))
    }

    /// Adds the operations of `other` that are not already in the excerpt. They go at the end, so that the
    /// counterexample's operation IDs stay valid.
    fn append(&mut self, other: History) {
        let history = &mut self.history;
        let identity = |record: &Record| (record.client, record.key, record.call, record.end);
        let present: SortedSet<_> = history.records.iter().map(identity).collect();
        let excerpt_len = history.records.len();
        history.time_unit = other.time_unit;
        for record in other.records {
            let client = ClientId(history.clients.intern(other.clients.name(record.client.0)));
            let key = Key(history.keys.intern(other.keys.name(record.key.0)));
            let record = Record { client, key, ..record };
            if !(present.contains(&identity(&record)) && history.records[..excerpt_len].contains(&record)) {
                history.records.push(record);
            }
        }
    }

    pub(super) fn input<'a>(&'a self, report: &'a Report) -> ReportInput<'a> {
        ReportInput {
            history: &self.history,
            judgement: &self.verdict,
            explanation: self.explanation.as_ref(),
            ..report.report_input(&self.verdict)
        }
    }
}
