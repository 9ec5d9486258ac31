//! Writes the plot, the JUnit file and the HTML report of a sweep, with the same verdict, metrics and notices as the terminal.

use std::path::Path;

use anachron::output::Outputs;
use anachron::scenarios::Source;
use anachron::sweeps::grid::{Grid, Section};
use anachron::sweeps::{self, PlotFiles, PlotStyle, Results, text};
use anachron_report::Style;
use anachron_report::notice::{Account, Notice, Shown};

use crate::args::PlotArgs;
use crate::exit::{CliError, Context, Exit};
use crate::interrupt::exit_on_signal;
use crate::output::{Ci, Output, status};
use crate::output_target::{Kind, OutputTarget, display_path};
use crate::report_target::ReportTarget;
use crate::{source, study};

/// The files and checks that `sweep`, `campaign` and `merge` have in common.
pub(crate) struct Requested<'a> {
    /// The name of the command.
    pub command: &'static str,
    pub html: Option<&'a Path>,
    pub markdown: Option<&'a Path>,
    pub junit: Option<&'a Path>,
    pub plot: Option<&'a Path>,
    pub style: &'a PlotArgs,
    pub summaries: Option<&'a Path>,
    pub is_strict: bool,
}

/// The [`Requested`] files, once they are known to be writable.
pub(crate) struct Reports<'a> {
    requested: &'a Requested<'a>,
    html: Option<OutputTarget>,
    junit: Option<OutputTarget>,
    plot: Option<PlotFiles>,
    /// The summary in Markdown, unless the caller takes it to write another.
    pub markdown: Option<OutputTarget>,
    /// The failures and their replay commands, once the results are known and if a file needs them. A merge always has them.
    pub grid: Option<Grid>,
}

impl<'a> Reports<'a> {
    /// Opens the files, and notes the options that will have no effect on the `planned` results.
    pub(crate) fn open(
        requested: &'a Requested<'a>,
        planned: &Results,
        outputs: &mut Outputs,
        output: &Output,
    ) -> Result<Self, CliError> {
        requested.style.to_style().validate(planned)?;

        // A path may be a named pipe, and opening one can block, so let a signal exit immediately.
        let plot = exit_on_signal(|| requested.plot.map(|path| PlotFiles::open(path, outputs)).transpose())?;
        let html = open(requested.html, outputs)?;
        let junit =
            requested.junit.map(|path| OutputTarget::open_in(outputs, path, Kind::Junit)).transpose()?;
        let markdown = requested
            .markdown
            .map(|path| OutputTarget::open_in(outputs, path, Kind::Markdown))
            .transpose()?;

        output.notify_all(requested.style.to_style().notices(planned));
        if !planned.baseline().is_empty() && planned.statistic_names().is_empty() {
            let note =
                Notice::note("ignored-flag", "`--against` has no effect, because the sweep has no metrics");
            output.notify(note.with_hint("add `--metric`, such as `--metric violations`"));
        }
        if requested.is_strict && planned.is_shard() {
            let note = Notice::note("ignored-flag", "`--strict` has no effect on a shard");
            output.notify(note.with_hint("pass it to `anachron merge`"));
        }
        Ok(Self { requested, html, junit, plot, markdown, grid: None })
    }

    /// Returns whether the results must keep each seed, for the cells of the report.
    pub(crate) fn needs_seeds(&self) -> bool {
        self.html.is_some()
    }

    fn is_for_ci(&self) -> bool {
        self.junit.is_some() || self.requested.command == "merge"
    }

    /// Adds the results to the command's account.
    pub(crate) fn add_results(
        &mut self,
        results: &Results,
        source: Option<&Source>,
        output: &mut Output,
    ) -> Result<(), CliError> {
        let is_strict = self.requested.is_strict;
        if self.is_for_ci() || self.html.is_some() || self.markdown.is_some() {
            self.grid =
                Some(sweeps::report_grid(results, source, &source::executable(output.style), output.style)?);
        }
        let mut account = match &self.grid {
            Some(grid) => results.detailed_account(is_strict, grid),
            None => results.account(is_strict),
        };

        // CI systems annotate this path, but a scenario may be built in, come from flags or have moved.
        if let Some(source) = source.filter(|source| Path::new(&source.file).is_file()) {
            for subject in &mut account.subjects {
                subject.file.clone_from(&source.file);
            }
        }
        output.add(account);
        Ok(())
    }

    /// Writes the files, and returns the exit code of the command's account in these `contexts`.
    pub(crate) fn finish(
        self,
        results: &Results,
        contexts: &[Option<Context>],
        output: &mut Output,
    ) -> Result<Exit, CliError> {
        let Requested { command, plot, html, markdown, junit, .. } = *self.requested;
        if results.is_interrupted() {
            output.release()?;
            for path in [plot, html, markdown, junit].into_iter().flatten() {
                status(&format!("interrupted: `{}` was not written", display_path(path)));
            }
            return Ok(Exit::Interrupted);
        }

        super::save_summaries(results, self.requested.summaries)?;
        let is_for_ci = self.is_for_ci();
        let style = self.requested.style.to_style();
        if let Some(files) = self.plot {
            output.continue_after(files.write(results, &style).map_err(CliError::from))?;
            output.notify_all(style.drawing_notices(results));
        }
        output.continue_after(study::save(self.markdown, || output.account().markdown()))?;
        if let Some((target, grid)) = self.html.zip(self.grid) {
            let account = output.account().clone();
            output.continue_after(write(target, grid, results, &account, plot.map(|_| style)))?;
        }
        output.finish_in(contexts, is_for_ci.then_some(Ci { command, junit: self.junit }))
    }
}

/// Opens the file for the report of a sweep or a catalogue.
pub(crate) fn open(path: Option<&Path>, outputs: &mut Outputs) -> Result<Option<OutputTarget>, CliError> {
    let Some(path) = path else { return Ok(None) };
    if ReportTarget::kind(path) == Kind::Timeline {
        return Err(CliError::usage(format!(
            "cannot write `{}`: the report of many runs is HTML",
            display_path(path)
        ))
        .with_hint("name an .html file; for an image, use `sweep --plot`, or `run --report` for one run"));
    }
    OutputTarget::open_in(outputs, path, Kind::Html).map(Some)
}

/// Writes the report. It has a plot if the sweep measures or varies something, or if `style` is that of a requested plot.
fn write(
    target: OutputTarget,
    mut grid: Grid,
    results: &Results,
    account: &Account,
    style: Option<PlotStyle>,
) -> Result<(), CliError> {
    let plain = Style::default();
    grid.headline = account.headline(plain);
    grid.deck.extend([" ", &text::injected_bugs(results, plain)]);

    let advice = account.notices.iter().filter(|notice| notice.shown == Shown::InResult);
    let advice: Vec<String> = advice.map(Notice::lines).collect();
    let exercised = text::exercised(results, plain) + &text::notes(results, plain) + &advice.join("\n");
    // The page shows the first section beside the results.
    grid.sections = vec![
        Section::from_text("Warnings", &account.all_remarks()),
        text::metrics_section(results, plain),
        Section::from_text("What the runs exercised", &exercised),
    ];

    let is_varied = results.rows().any(|row| !row.parameters().is_empty());
    if results.runs() > 0 && (style.is_some() || is_varied || !results.statistic_names().is_empty()) {
        grid.plot = Some(results.plot(&style.unwrap_or_default()));
    }
    target.write(|file| grid.write(file))
}
