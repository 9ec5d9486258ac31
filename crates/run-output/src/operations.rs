//! Accounts for each scripted operation, and lists the messages behind them.

use std::ops::RangeInclusive;

use anachron_environment::Workload;
use anachron_report::Style;
use anachron_report::text::paragraph;
use anachron_vocabulary::{Outcome, VirtualTime};

use crate::Run;

/// The number of lines that the account may take, unless the output is verbose.
const MAX_LINES: usize = 2;

/// Returns a clause for each scripted operation that did not succeed, and whose name `is_selected`.
pub fn unsuccessful_operations(
    run: &Run<'_>,
    is_selected: &dyn Fn(&str) -> bool,
    style: Style,
) -> Vec<String> {
    let history = run.input.history;
    let mut called = Vec::new();
    let mut uncalled = Vec::new();
    for (index, client) in run.clients.iter().enumerate() {
        let Workload::Script(script) = &client.workload else { continue };
        let mut records = history.iter().filter(|(_, record)| record.client.index() == index);
        for scripted in script {
            let name = scripted.operation.name();
            match records.next() {
                _ if !is_selected(name) => {}
                Some((_, record)) if matches!(record.outcome, Outcome::Ok(_)) => {}
                Some((id, _)) => called.push(id),
                None => {
                    uncalled.push(format!("{}'s {name} at {} was never called", client.name, scripted.at));
                }
            }
        }
    }
    if called.is_empty() {
        return uncalled;
    }
    anachron_sorted::ascending(&mut called);
    [run.input.describe_unsuccessful(&called, style), uncalled].concat()
}

/// Says what became of the first of the [`unsuccessful_operations`], and counts the others. Returns `None` if there is none.
pub fn unsuccessful_summary(
    run: &Run<'_>,
    is_selected: &dyn Fn(&str) -> bool,
    style: Style,
) -> Option<String> {
    let clauses = unsuccessful_operations(run, is_selected, style);
    (!clauses.is_empty()).then(|| list(&clauses, 1))
}

/// Renders the clauses about promotions and scripted operations that did not succeed.
pub(crate) fn unsuccessful_text(clauses: &[String], is_verbose: bool, style: Style) -> String {
    const LABEL: &str = "  Unsuccessful: ";
    if clauses.is_empty() {
        return String::new();
    }
    if is_verbose {
        let lines = clauses.iter().map(|clause| paragraph("    ", clause, style));
        return format!("{}\n{}", LABEL.trim_end(), lines.collect::<String>());
    }
    let two = paragraph(LABEL, &list(clauses, 2), style);
    if two.lines().count() <= MAX_LINES { two } else { paragraph(LABEL, &list(clauses, 1), style) }
}

/// Renders every message of an interval, and each node's log at its end. Without an interval, gives an overview of a script.
pub fn messages_text(
    run: &Run<'_>,
    interval: Option<&RangeInclusive<VirtualTime>>,
    style: Style,
) -> Option<String> {
    if let Some(interval) = interval {
        return Some(run.input.messages_and_logs(interval, false, style));
    }
    if !run.is_scripted() || run.is_truncated {
        return None;
    }
    let clients = run.clients.len();
    let records = run.input.history.records.iter().filter(|record| record.client.index() < clients);
    let start = records.clone().map(|record| record.call).min()?;
    let end = records.map(|record| record.end.unwrap_or(record.call)).max()?;
    let interval = VirtualTime(start.0.unsigned_abs())..=VirtualTime(end.0.unsigned_abs());
    Some(run.input.messages_and_logs(&interval, true, style))
}

/// Joins the first `shown` clauses, and counts the others.
fn list(clauses: &[String], shown: usize) -> String {
    let (first, rest) = clauses.split_at(shown.min(clauses.len()));
    let more = if rest.is_empty() { String::new() } else { format!("; {} more with `-v`", rest.len()) };
    first.join("; ") + &more
}
