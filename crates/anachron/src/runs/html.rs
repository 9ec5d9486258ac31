//! The HTML report of a run.

use std::io::{self, Write};

use anachron_experiment::strategy;
use anachron_page::{Coverage, Page, PropertyVerdict, View};
use anachron_report::notice::Account;

use super::{Error, Layout, Report, Runner};
use crate::check::analysis::Wording;
use crate::scenarios::built_in;
use crate::scenarios::embedded::embedded_text;

/// The maximum total number of events in a report's other variants, assuming that each has as many as the selected run.
/// Above it, the report omits them, unless the scenario is built in or a full trace was requested.
const MAX_OTHER_EVENTS: usize = 10_000;

/// An HTML report that shows a run next to the other variants of its scenario.
#[must_use]
pub struct Html<'a> {
    selected: &'a Report<'a>,
    others: Vec<Report<'a>>,
    is_editable: bool,
    /// What a command has printed about the selected run, and its account.
    printed: Option<(String, Account)>,
}

impl Report<'_> {
    /// Prepares the HTML report. This runs each of the other variants with the [chosen seed](Runner::seed) or its own, except for those whose
    /// strategy lacks an injected bug.
    ///
    /// If the run is long and has no [full trace](Runner::full_trace), the other variants are skipped to save time, and the
    /// browser runs them on request. For a built-in scenario, they are skipped only if the trace is truncated.
    ///
    /// # Errors
    /// Fails if another variant is invalid, or on an interrupt.
    pub fn html(&self) -> Result<Html<'_>, Error> {
        let source = self.source();
        let variants = &source.scenario.variants;
        let Runner { limits, full_trace, shared_seed, .. } = self.runner;
        let is_cheap = self.run.trace().len() * (variants.len() - 1) <= MAX_OTHER_EVENTS;
        let is_built_in = built_in(&source.scenario.id).is_some();
        let shows_others = full_trace || self.traced_interval().is_none() && (is_cheap || is_built_in);
        let others = variants.iter().filter(|variant| shows_others && variant.name != self.variant().name);
        let others = others.filter(|other| source.has_injected_bugs(other)).map(|other| {
            Runner::new(source, other)?
                .seed(shared_seed.unwrap_or(other.seed))
                .limits(limits)
                .full_trace(full_trace)
                .trace_labels(true)
                .run(self.interrupt)
        });
        // The report's WebAssembly module has only the built-in strategies.
        let is_editable = source.program.is_none()
            && self.scenario_run().fits_in_browser()
            && variants.iter().all(|variant| strategy::is_built_in(&variant.strategy.name));
        Ok(Html { selected: self, others: others.collect::<Result<_, _>>()?, is_editable, printed: None })
    }

    /// Returns this run as one tab of a report.
    pub(crate) fn view(&self, command: String) -> View<'_> {
        let mut view = self.scenario_run().view(&self.nodes, command);
        view.unanswered.clone_from(&self.unanswered.clients);
        if let Some(failure) = self.leading_failure() {
            (view.ruling, view.telling.explanation) = (Some(PropertyVerdict::from(&failure)), None);
        }
        view
    }
}

impl Html<'_> {
    /// Sets whether to embed the simulator, which adds 3 MB and lets readers edit the scenario.
    ///
    /// It is embedded by default, unless the scenario uses a custom strategy or a node program, or is too large to run in a
    /// browser.
    pub fn editable(self, editable: bool) -> Self {
        Self { is_editable: self.is_editable && editable, ..self }
    }

    /// Replaces the default text of the selected run with what a command has printed about it, and its account with the command's.
    pub fn printed(self, printed: (String, Account)) -> Self {
        Self { printed: Some(printed), ..self }
    }

    /// Writes a self-contained HTML file.
    ///
    /// # Errors
    /// Fails if writing fails.
    pub fn write(&self, out: &mut impl Write) -> io::Result<()> {
        self.with_page(true, |page, coverage| page.write(coverage, out))
    }

    /// Writes a fragment for a page of the site, which provides the scripts and styles.
    ///
    /// # Errors
    /// Fails if writing fails.
    pub fn write_figure(&self, out: &mut impl Write) -> io::Result<()> {
        self.with_page(false, |page, coverage| page.write_figure(coverage, out))
    }

    /// Draws a slide for the start of a script, for each step and for the verdict. Empty for a timed scenario.
    pub fn slides(&self) -> Vec<String> {
        #[allow(clippy::redundant_closure_for_method_calls)] // The method's path has a fixed lifetime.
        self.with_page(true, |page, coverage| page.slides(coverage))
    }

    fn with_page<T>(&self, has_text: bool, write: impl FnOnce(&Page<'_>, &[Coverage]) -> T) -> T {
        let source = self.selected.source();
        let mut scenario = source.scenario.clone();
        scenario.variants.retain(|variant| source.has_injected_bugs(variant));
        let earlier =
            scenario.variants.iter().take_while(|variant| variant.name != self.selected.variant().name);
        let selected_index = earlier.count().min(self.others.len());
        let mut reports: Vec<&Report<'_>> = self.others.iter().collect();
        reports.insert(selected_index, self.selected);
        let views = reports.iter().map(|report| report.view(report.replay_command())).collect();
        let coverage = reports.iter().map(|report| {
            let mut coverage = report.scenario_run().coverage(source.document.fields());
            coverage.cause = report.tested_cause(anachron_report::Style::default());
            coverage.script = report.experiment().simulation_settings().script.as_ref().map(|script| {
                let accounts = report.step_accounts(script, anachron_report::Style::default());
                let mut figure = report.scenario_run().script_figure(script, &accounts);
                figure.withdraw_captions(report.coverage.step_findings());
                figure
            });
            (coverage.text, coverage.account) = match &self.printed {
                Some(printed) if report.variant().name == self.selected.variant().name => printed.clone(),
                _ if has_text => {
                    let text =
                        report.text_with_cause(coverage.cause.clone(), Layout::default(), Wording::default());
                    let account = report.plain_account();
                    (account.qualify(&text, anachron_report::Style::default()), account)
                }
                _ => Default::default(),
            };
            // The page takes the warnings from the account, which goes with the text.
            let warnings = if coverage.text.is_empty() { report.warnings() } else { Vec::new() };
            coverage.note = report.scenario_run().note_with_warnings(&report.coverage, &warnings);
            coverage.traced = report.traced_interval();
            coverage.failure =
                report.explained_failure(false).map(|failure| report.with_evidence(failure, false));
            if self.others.is_empty() {
                let others = scenario.variants.iter().filter(|variant| variant.name != report.variant().name);
                let pending = others.map(|variant| {
                    let seed = report.runner.shared_seed.unwrap_or(variant.seed);
                    (variant.name.clone(), seed, source.run_command(variant, seed))
                });
                coverage.pending_variants = pending.collect();
            }
            coverage
        });
        let text = embedded_text(source, &scenario);
        let editable_source = anachron_page::Source::Story { text: &text, name: &source.name };
        let page = Page {
            title: scenario.title.clone(),
            views,
            open: selected_index,
            source: self.is_editable.then_some(editable_source),
        };
        write(&page, &coverage.collect::<Vec<_>>())
    }
}
