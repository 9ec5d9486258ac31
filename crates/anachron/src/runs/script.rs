//! Accounts for each operation of a script, and lists the messages behind them.

use std::ops::RangeInclusive;

use anachron_experiment::CoverageWarning;
use anachron_report::Style;
use anachron_report::text::paragraph;
use anachron_vocabulary::{Outcome, VirtualTime};
use anachron_world::Workload;

use super::Report;

/// The number of lines that the account may take, unless the output is verbose.
const MAX_LINES: usize = 2;

impl Report<'_> {
    pub(super) fn is_scripted(&self) -> bool {
        self.source().scenario.clients.iter().all(|client| matches!(client.workload, Workload::Script(_)))
    }

    /// Returns a clause for each scripted operation that did not succeed, and whose name `is_selected`.
    fn unsuccessful(&self, is_selected: &dyn Fn(&str) -> bool, style: Style) -> Vec<String> {
        let history = self.run.history();
        let mut called = Vec::new();
        let mut uncalled = Vec::new();
        for (index, client) in self.source().scenario.clients.iter().enumerate() {
            let Workload::Script(script) = &client.workload else { continue };
            let mut records = history.iter().filter(|(_, record)| record.client.index() == index);
            for scripted in script {
                let name = scripted.operation.name();
                match records.next() {
                    _ if !is_selected(name) => {}
                    Some((_, record)) if matches!(record.outcome, Outcome::Ok(_)) => {}
                    Some((id, _)) => called.push(id),
                    None => {
                        uncalled
                            .push(format!("{}'s {name} at {} was never called", client.name, scripted.at));
                    }
                }
            }
        }
        if called.is_empty() {
            return uncalled;
        }
        anachron_sorted::ascending(&mut called);
        [self.report_input().describe_unsuccessful(&called, style), uncalled].concat()
    }

    /// Says what became of the scripted operations that a warning is about.
    pub(super) fn account_of(&self, warning: &CoverageWarning, style: Style) -> Option<String> {
        let clauses = self.unsuccessful(&|name| warning.is_about_operations() && name == warning.name, style);
        (!clauses.is_empty()).then(|| list(&clauses, 1))
    }

    /// Renders the promotions and scripted operations that did not succeed. A warning about operations takes the place of this.
    pub(super) fn unsuccessful_text(&self, is_verbose: bool, style: Style) -> String {
        const LABEL: &str = "  Unsuccessful: ";
        let scenario = &self.source().scenario;
        if scenario.option_checks().is_some()
            || !is_verbose && self.warnings().iter().any(CoverageWarning::is_about_operations)
        {
            return String::new();
        }
        let mut clauses = Vec::new();
        if self.is_scripted() && !scenario.operator_for(self.variant()).is_empty() {
            clauses = self.report_input().describe_lost_elections(style);
        }
        clauses.extend(self.unsuccessful(&|_| true, style));
        if clauses.is_empty() {
            return String::new();
        }
        if is_verbose {
            let lines = clauses.iter().map(|clause| paragraph("    ", clause, style));
            return format!("{}\n{}", LABEL.trim_end(), lines.collect::<String>());
        }
        let two = paragraph(LABEL, &list(&clauses, 2), style);
        if two.lines().count() <= MAX_LINES { two } else { paragraph(LABEL, &list(&clauses, 1), style) }
    }

    /// Renders every message of an interval, and each node's log at its end. Without an interval, gives an overview of a script.
    pub fn messages_text(
        &self,
        interval: Option<&RangeInclusive<VirtualTime>>,
        style: Style,
    ) -> Option<String> {
        if let Some(interval) = interval {
            return Some(self.report_input().messages_and_logs(interval, false, style));
        }
        if !self.is_scripted() || self.traced_interval().is_some() {
            return None;
        }
        let clients = self.source().scenario.clients.len();
        let records = self.run.history().records.iter().filter(|record| record.client.index() < clients);
        let start = records.clone().map(|record| record.call).min()?;
        let end = records.map(|record| record.end.unwrap_or(record.call)).max()?;
        let interval = VirtualTime(start.0.unsigned_abs())..=VirtualTime(end.0.unsigned_abs());
        Some(self.report_input().messages_and_logs(&interval, true, style))
    }
}

/// Joins the first `shown` clauses, and counts the others.
fn list(clauses: &[String], shown: usize) -> String {
    let (first, rest) = clauses.split_at(shown.min(clauses.len()));
    let more = if rest.is_empty() { String::new() } else { format!("; {} more with `-v`", rest.len()) };
    first.join("; ") + &more
}
