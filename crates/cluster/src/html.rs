//! Writes the HTML report of a cluster.

use std::io::{self, Write};

use anachron_page::{Coverage, Page, View};
use anachron_report::notice::Account;
use anachron_report::{ReportInput, Style};

use super::ClusterRun;

const NONDETERMINISTIC: &str = "This cluster is not deterministic: a second run of the seed differed, so a replay may not show the same events.";

impl ClusterRun {
    /// Writes the HTML report, with the faults, the operations and the logs on one timeline. `command` replays the run.
    ///
    /// # Errors
    /// Fails if writing to `out` fails.
    pub fn write_html(&self, command: &str, out: &mut impl Write) -> io::Result<()> {
        self.write_html_with(command, None, out)
    }

    /// Writes the report of a view whose trace is still empty.
    pub(super) fn write_page(
        &self,
        view: View<'_>,
        is_deterministic: Option<bool>,
        account: &Account,
        out: &mut impl Write,
    ) -> io::Result<()> {
        let (events, hosts) = self.trace();
        let mut coverage = Coverage::default();
        coverage.text = account.qualify(&self.text(Style::default()), Style::default());
        coverage.account = account.clone();
        coverage.hosts = Some(hosts);
        if is_deterministic == Some(false) {
            NONDETERMINISTIC.clone_into(&mut coverage.note);
        }
        // A counterexample to linearizability does not explain a verdict on another property.
        let explanation = view.telling.explanation.filter(|_| view.ruling.is_none());
        let view = View { telling: ReportInput { events: &events, explanation, ..view.telling }, ..view };
        Page { title: view.title.clone(), views: vec![view], open: 0, source: None }.write(&[coverage], out)
    }
}
