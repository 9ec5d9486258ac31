//! Formats the most common counterexample, a stale read, as a table with one line per operation.
//!
//! ```text
//! Counterexample (3 of 5 operations):
//!   op1  A writes X=5    8.0–10.1 ms  the only write of 5
//!   op2  A writes X=10  20.0–22.1 ms  starts after op1 returns, so overwrites it
//!   op3  B reads X=5    60.0–62.0 ms  starts after op2 returns, so cannot read 5
//! ```

use anachron_checker::VerdictKind;
use anachron_checker::explain::AnomalyKind;
use anachron_history::Record;
use anachron_vocabulary::{Operation, Outcome, Reply};

use crate::describe::interval;
use crate::text::{escape, format_value, pad, paragraph, truncate, width, wrap};
use crate::verdict::counterexample_heading;
use crate::{ReportInput, Style};

/// Names and values are truncated to this many columns.
const MAX_COLUMNS: usize = 20;

impl ReportInput<'_> {
    /// Returns the counterexample as a table if it is a simple stale read: two sequential writes, followed by
    /// a read of the first value. All other objects must be linearizable.
    ///
    /// Any other counterexample needs the full explanation; see [`verdict::violation`](crate::verdict::violation).
    pub fn counterexample_table(&self, style: Style) -> Option<String> {
        let explanation =
            self.explanation.filter(|explanation| explanation.kind == AnomalyKind::StaleRead)?;
        let failures = self
            .judgement
            .parts
            .iter()
            .filter(|subhistory| subhistory.verdict.kind() != VerdictKind::Linearizable);
        let (subhistory, counterexample) = self.violation().filter(|_| failures.count() == 1)?;
        let ids: [_; 3] = explanation.numbered.as_slice().try_into().ok()?;
        let [first, second, read] = ids.map(|id| self.history.record(id));
        let (
            Operation::Write(old),
            Operation::Write(new),
            Operation::Read,
            Outcome::Ok(Reply::Value(observed)),
        ) = (&first.operation, &second.operation, &read.operation, &read.outcome)
        else {
            return None;
        };
        let may_write_old = |record: &&Record| {
            record.key == read.key
                && !record.operation.is_read()
                && record.operation.arguments().contains(old)
        };
        let is_only_write = self.history.records.iter().filter(may_write_old).count() == 1;
        if observed != old || !is_only_write || !first.precedes(second) || !second.precedes(read) {
            return None;
        }

        let name = |text: &str| truncate(&escape(text, style), MAX_COLUMNS, style);
        let [old, new] =
            [old, new].map(|written| truncate(&format_value(written, style), MAX_COLUMNS, style));
        let key = name(self.history.key_name(read.key));
        let key = if key.is_empty() { key } else { key + "=" };
        let origin = self.origin().0;
        let row = |record: &Record, verb: &str, value_text: &str| {
            let [from, to] = [record.call, record.returned()?].map(|time| time.0.saturating_sub(origin));
            let action =
                format!("{} {verb} {key}{value_text}", name(self.history.client_name(record.client)));
            Some([action, interval(self.history, from, to, style)])
        };
        let rows = [row(first, "writes", &old)?, row(second, "writes", &new)?, row(read, "reads", &old)?];
        let reasons = [
            [format!("the only write of {old}"), "only write of this value".to_owned()],
            ["starts after op1 returns, so overwrites it", "follows op1, so overwrites it"]
                .map(str::to_owned),
            [
                format!("starts after op2 returns, so cannot read {old}"),
                "follows op2, but misses it".to_owned(),
            ],
        ];
        let mut lines = counterexample_heading(
            rows.len(),
            subhistory.operations,
            &self.counted_object(),
            counterexample.minimal,
            0,
            style,
        );
        lines.extend(layout(&rows, &reasons, style));
        let back_in_time = self.back_in_time(style).map(|sentence| paragraph("  ", &sentence, style));
        Some(lines.join("\n") + "\n" + &back_in_time.unwrap_or_default())
    }
}

/// Lays out the table with aligned actions and times. Each reason has a long and a short form, and the long
/// forms are used if they fit. If the short forms do not fit either, each long form goes on its own lines.
fn layout(rows: &[[String; 2]], reasons: &[[String; 2]], style: Style) -> Vec<String> {
    let widest =
        |table: &[[String; 2]], column: usize| table.iter().map(|row| width(&row[column])).max().unwrap_or(0);
    let (action_width, time_width) = (widest(rows, 0), widest(rows, 1));
    let mut lines = Vec::new();
    for (([action, time], reason), number) in rows.iter().zip(reasons).zip(1..) {
        let start = format!("  {}  {}  {time:>time_width$}", style.mark(number), pad(action, action_width));
        if let Some(form) = (0..2).find(|&form| width(&start) + 2 + widest(reasons, form) <= style.columns())
        {
            lines.push(format!("{start}  {}", reason[form]));
        } else {
            lines.push(start);
            lines.extend(wrap(&reason[0], style.columns() - 7).iter().map(|line| format!("       {line}")));
        }
    }
    lines
}
