//! The HTML report of a run.

use std::io::{self, Write};

use anachron_analysis::views;
use anachron_history_check::check::analysis::Wording;
use anachron_loader::built_in;
use anachron_loader::embedded::embedded_text;
use anachron_page::{Coverage, Page};
use anachron_report::Style;
use anachron_report::notice::Account;
use anachron_scenario::Variant;
use anachron_strategies as strategy;

use super::account::plain_account;
use super::failure::{explained_failure, with_evidence};
use super::{Error, Layout, Report, Runner, analysis};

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

/// Implements [`Report::html`].
pub(super) fn html<'a>(report: &'a Report<'a>) -> Result<Html<'a>, Error> {
    let source = report.source();
    let variants = &source.scenario.variants;
    let Runner { limits, full_trace, shared_seed, .. } = report.runner;
    let is_cheap = report.run.trace().len() * (variants.len() - 1) <= MAX_OTHER_EVENTS;
    let is_built_in = built_in(&source.scenario.id).is_some();
    let shows_others = full_trace || report.traced_interval().is_none() && (is_cheap || is_built_in);
    let others = variants.iter().filter(|variant| shows_others && variant.name != report.variant().name);
    let others = others.filter(|other| source.has_injected_bugs(other)).map(|other| {
        Runner::new(source, other)?
            .seed(shared_seed.unwrap_or(other.seed))
            .limits(limits)
            .full_trace(full_trace)
            .trace_labels(true)
            .run(report.interrupt)
    });
    // The report's WebAssembly module has only the built-in strategies.
    let is_editable = source.program.is_none()
        && views::fits_in_browser(&report.scenario_run())
        && variants.iter().all(|variant| strategy::is_built_in(&variant.strategy.name));
    Ok(Html { selected: report, others: others.collect::<Result<_, _>>()?, is_editable, printed: None })
}

/// Implements [`Report::view_data`].
pub(super) fn view_data(report: &Report<'_>) -> serde_json::Value {
    let html = Html { selected: report, others: Vec::new(), is_editable: true, printed: None };
    anachron_page::data::view(&report.view(String::new()), &html.analyse(report, &[], true), None)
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

        let tabs = reports.iter().map(|report| report.view(report.replay_command())).collect();
        let coverage: Vec<Coverage> =
            reports.iter().map(|report| self.analyse(report, &scenario.variants, has_text)).collect();

        let text = embedded_text(source, &scenario);
        let page = Page {
            title: scenario.title.clone(),
            views: tabs,
            open: selected_index,
            source: (self.is_editable && !text.is_empty())
                .then(|| views::scenario_source(&scenario, &text, &source.name)),
        };
        write(&page, &coverage)
    }

    /// Returns the parts of a run's analysis that its tab shows. The report has all of the `variants`.
    fn analyse(&self, report: &Report<'_>, variants: &[Variant], has_text: bool) -> Coverage {
        let (source, run, style) = (report.source(), &report.scenario_run(), Style::default());
        let mut coverage = views::coverage_with_captions(run, source.document.fields());
        coverage.cause = analysis::cause(report, style).cloned();
        coverage.script = report.experiment().simulation_settings().script.as_ref().map(|script| {
            let captions = views::script_captions(run, report.experiment(), script, &report.coverage);
            views::script_figure(run, script, &report.step_accounts(script, style), &captions)
        });
        (coverage.text, coverage.account) = match &self.printed {
            Some(printed) if report.variant().name == self.selected.variant().name => printed.clone(),
            _ if has_text => {
                let text = report.text(Layout::default(), Wording::default());
                let account = plain_account(report);
                (account.qualify(&text, style), account)
            }
            _ => Default::default(),
        };

        // The page takes the warnings from the account, which goes with the text.
        let warnings = if coverage.text.is_empty() { report.warnings() } else { Vec::new() };
        coverage.note = views::coverage_note(run, &report.coverage, &warnings);
        coverage.traced = report.traced_interval();
        coverage.failure =
            explained_failure(report, false).map(|failure| with_evidence(report, failure, false));
        if self.others.is_empty() {
            let others = variants.iter().filter(|variant| variant.name != report.variant().name);
            let pending = others.map(|variant| {
                let seed = report.runner.shared_seed.unwrap_or(variant.seed);
                (variant.name.clone(), seed, source.run_command(variant, seed))
            });
            coverage.pending_variants = pending.collect();
        }
        coverage
    }
}
