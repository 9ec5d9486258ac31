//! Counts the results of several files for the last line of the output.
//!
//! ```text
//! 3 files · 2 linearizable · 1 not linearizable · 1 with warnings · checking took 2 ms
//! ```

use std::time::Duration;

use anachron::check::{Guarantee, Report, Verdict, VerdictKind};
use anachron_report::notice::{Account, Level};
use anachron_report::number::{count, format_elapsed, thousands};

/// The results of the files checked so far.
#[derive(Default)]
pub(super) struct Tally {
    linearizable: u64,
    constant_totals: u64,
    violations: u64,
    /// The number of sequentially consistent histories without times.
    sequential: u64,
    undecided: u64,
    vacuous: u64,
    /// The number of files that failed with a usage error, such as a parse error or an unsupported operation.
    pub unreadable: u64,
    /// The number of files with a verdict that counts as a pass.
    passed: u64,
    with_warnings: u64,
    check_time: Duration,
}

impl Tally {
    pub(super) fn add(&mut self, report: &Report, account: &Account) {
        let counter = match report.linearizability() {
            _ if report.verdict() == Verdict::Empty => &mut self.vacuous,
            _ if report.has_constant_total() => &mut self.constant_totals,
            VerdictKind::Linearizable => &mut self.linearizable,
            VerdictKind::NotLinearizable => &mut self.violations,
            VerdictKind::Undecided if report.is_only_sequential() => &mut self.sequential,
            VerdictKind::Undecided => &mut self.undecided,
        };
        *counter += 1;
        self.passed += u64::from(account.failure().is_none());
        self.with_warnings += u64::from(account.all().any(|(_, notice)| notice.level == Level::Warning));
        self.check_time += report.elapsed();
    }

    /// Returns the parts of the line, some of which may be empty.
    pub(super) fn summary(
        &self,
        files: u64,
        has_expectation: bool,
        guarantee: Option<Guarantee>,
    ) -> Vec<String> {
        let unless_zero = |number: u64, label: &str| {
            if number > 0 { format!("{} {label}", thousands(number)) } else { String::new() }
        };
        let judged =
            self.linearizable + self.constant_totals + self.violations + self.sequential + self.undecided;
        vec![
            count(files, "file"),
            guarantee.map_or(String::new(), |guarantee| format!("{} {guarantee}", thousands(self.passed))),
            format!("{} linearizable", thousands(self.linearizable)),
            unless_zero(self.constant_totals, "with a constant total"),
            format!("{} not linearizable", thousands(self.violations)),
            unless_zero(self.sequential, "sequentially consistent"),
            unless_zero(self.undecided, "undecided"),
            unless_zero(self.vacuous, "with no successful operations"),
            unless_zero(self.unreadable, "unreadable"),
            unless_zero(files - judged - self.vacuous - self.unreadable, "skipped"),
            unless_zero(if has_expectation { judged - self.passed } else { 0 }, "not as expected"),
            unless_zero(self.with_warnings, "with warnings"),
            format!("checking took {}", format_elapsed(self.check_time)),
        ]
    }
}
