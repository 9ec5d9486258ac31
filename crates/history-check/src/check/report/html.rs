//! Writes a report as an HTML file.

use std::io::{self, Write};
use std::path::Path;

use anachron_checker::HistoryVerdict;
use anachron_checker::transactions::IsolationLevel;
use anachron_page::{Coverage, Page, Source, View, shown_operations};
use anachron_report::number::count;
use anachron_report::text::fold;
use anachron_report::{ReportInput, Style};

use super::sample::FileSample;
use super::{ConsistencyLevel, Report, Verdict};

/// The maximum number of operations in a history that the user can edit in the report.
const MAX_EDITABLE: usize = 2_000;

/// The isolation levels that a report lists, in addition to a requested one.
const LISTED_LEVELS: [IsolationLevel; 6] = [
    IsolationLevel::STRICT_SERIALIZABLE,
    IsolationLevel::SERIALIZABLE,
    IsolationLevel::SNAPSHOT_ISOLATION,
    IsolationLevel::READ_ATOMIC,
    IsolationLevel::READ_COMMITTED,
    IsolationLevel::READ_UNCOMMITTED,
];

type EmitPage<'a> = dyn FnMut(&Page<'_>, &[Coverage]) -> io::Result<()> + 'a;

impl Report {
    /// Returns the terminal's text, and the levels that the check decided. A requested isolation level comes first if it is not one
    /// of [`LISTED_LEVELS`].
    fn coverage(&self) -> Coverage {
        let requested = self.task.isolation_level().filter(|level| !LISTED_LEVELS.contains(level));
        let isolation = requested
            .into_iter()
            .chain(LISTED_LEVELS)
            .map(|level| (level.title(), self.isolation_level(level)));
        let consistency = ConsistencyLevel::ALL.map(|level| (level.title(), self.consistency_level(level)));
        let settled = isolation
            .chain(consistency)
            .filter(|(_, verdict)| matches!(verdict, Verdict::Pass | Verdict::Violation));
        let mut coverage = Coverage::default();
        coverage.isolation_levels =
            settled.map(|(title, verdict)| (title.to_owned(), verdict == Verdict::Pass)).collect();
        // The page shows the first line by itself, and the text of a conclusion is one sentence.
        let style = if self.has_evidence() {
            Style::default()
        } else {
            Style { width: usize::MAX, ..Style::default() }
        };
        coverage.text = fold(&self.text(style), style.width).into_owned();
        coverage.account = self.account("");
        coverage.event_times = self.event_times.clone();
        coverage
    }

    /// Writes a self-contained HTML report with an interactive timeline.
    ///
    /// For a large history, the report shows a summary and a window around each violation. A file that was not held in memory
    /// is read again for this.
    ///
    /// # Errors
    /// Fails if writing fails, or if a file that must be read again has changed since the check. Also fails if the
    /// history has no verdict on linearizability. That happens if a large history was checked against an isolation level
    /// without [`Checker::certify`](crate::check::Checker::certify).
    pub fn write_html(&self, out: impl Write) -> io::Result<()> {
        self.write_html_with(Path::new(&self.name), "", false, out)
    }

    /// Writes the HTML report for the file `source`, with a `command` that repeats the check in a terminal.
    ///
    /// If `editable` is set and the history is small, the report embeds the checker so that the user can edit
    /// the history. This adds about 3 MB.
    ///
    /// # Errors
    /// The same as [`write_html`](Self::write_html).
    pub fn write_html_with(
        &self,
        source: &Path,
        command: &str,
        editable: bool,
        mut out: impl Write,
    ) -> io::Result<()> {
        self.write_page(source, command, editable, &mut |page, coverage| page.write(coverage, &mut out))
    }

    /// Writes the report as a fragment for a page of the site.
    #[doc(hidden)] // internal, but `anachron` re-exports the type
    pub fn write_figure(&self, mut out: impl Write) -> io::Result<()> {
        self.write_page(Path::new(&self.name), "", false, &mut |page, coverage| {
            page.write_figure(coverage, &mut out)
        })
    }

    fn write_page(
        &self,
        source: &Path,
        command: &str,
        editable: bool,
        emit: &mut EmitPage<'_>,
    ) -> io::Result<()> {
        let name = match source.file_name() {
            Some(name) => name.to_string_lossy().into_owned(),
            None => "history".to_owned(),
        };
        let mut write = |input: ReportInput<'_>, (operations, clients), coverage, source| {
            let (operations, clients) = (count(operations, "operation"), count(clients as u64, "client"));
            let view = View {
                name: name.clone(),
                title: name.clone(),
                summary: format!("Recorded history: {operations} from {clients}."),
                // A counterexample to linearizability does not explain a verdict on another guarantee.
                telling: ReportInput {
                    explanation: input.explanation.filter(|_| self.guarantee().is_none()),
                    ..input
                },
                unanswered: Vec::new(),
                command: command.to_owned(),
                run: None,
                ruling: self.guarantee_ruling(),
                invariant_titles: &[],
            };
            emit(&Page { title: name.clone(), views: vec![view], open: 0, source }, &[coverage])
        };
        let (history, options) = (self.history(), &self.task.options);
        if let Some(file) = &self.large_file {
            let (sample, overview) = FileSample::read(self, file)?;
            let mut coverage = self.coverage();
            coverage.overview = Some(overview);
            return write(sample.input(self), (file.size.operations, file.size.clients), coverage, None);
        }
        // A conclusion has no verdict on any object, and the page says so.
        let unchecked = HistoryVerdict::default();
        let verdict = if self.has_evidence() { self.findings.verdict.as_deref() } else { Some(&unchecked) };
        let verdict = verdict.ok_or_else(|| io::Error::other("the history has no verdict to show"))?;
        // Checking an edited excerpt would say nothing about the entire input.
        let is_editable = editable && !self.task.is_excerpt && history.records.len() <= MAX_EDITABLE;
        // The embedded checker decides only linearizability.
        let source = (is_editable && self.guarantee_ruling().is_none())
            .then_some(Source::History { history, options });
        let size = self.recorded_size();
        self.with_report_input(verdict, shown_operations, |input| write(input, size, self.coverage(), source))
    }
}
