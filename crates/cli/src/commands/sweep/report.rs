//! Writes the plot, the JUnit file and the HTML report of a sweep, with the same verdict, metrics and caveats as the terminal.

use std::path::Path;

use anachron::output::Outputs;
use anachron::scenarios::Source;
use anachron::sweeps::grid::{Grid, Section};
use anachron::sweeps::{PlotFiles, PlotStyle, Results, text};
use anachron_report::{Style, junit};

use crate::args::PlotArgs;
use crate::exit::{CliError, Exit};
use crate::interrupt::exit_on_signal;
use crate::output::note;
use crate::output_target::{OutputTarget, display_path};
use crate::{caveats, ci, source, study};

/// The files and checks that `sweep`, `campaign` and `merge` have in common.
pub(crate) struct Requested<'a> {
    /// The name of the command.
    pub command: &'static str,
    pub html: Option<&'a Path>,
    pub markdown: Option<&'a Path>,
    pub junit: Option<&'a Path>,
    pub plot: Option<&'a Path>,
    pub style: &'a PlotArgs,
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
}

impl<'a> Reports<'a> {
    /// Opens the files, and warns about options that will have no effect on the `planned` results.
    pub(crate) fn open(
        requested: &'a Requested<'a>,
        planned: &Results,
        outputs: &mut Outputs,
    ) -> Result<Self, CliError> {
        requested.style.to_style().validate(planned)?;

        // A path may be a named pipe, and opening one can block, so let a signal exit immediately.
        let plot = exit_on_signal(|| requested.plot.map(|path| PlotFiles::open(path, outputs)).transpose())?;
        let html = open(requested.html, outputs)?;
        let junit = open_text(requested.junit, outputs)?;
        let markdown = open_text(requested.markdown, outputs)?;

        requested.style.to_style().warnings(planned).iter().for_each(|warning| note(warning));
        if !planned.baseline().is_empty() && planned.statistic_names().is_empty() {
            note(
                "warning: `--against` has no effect, because the sweep has no metrics\nhint: add `--metric`, such as `--metric violations`",
            );
        }
        if requested.is_strict && planned.is_shard() {
            note("warning: `--strict` has no effect on a shard\nhint: pass it to `anachron merge`");
        }
        Ok(Self { requested, html, junit, plot, markdown })
    }

    /// Returns whether the results must keep each seed, for the cells of the report.
    pub(crate) fn needs_seeds(&self) -> bool {
        self.html.is_some()
    }

    /// Applies `--strict` to `exit`, and writes the files. `advice` is what the command has printed after a pass.
    pub(crate) fn write(
        self,
        results: &Results,
        source: Option<&Source>,
        advice: Option<&str>,
        exit: Exit,
        shell: Style,
    ) -> Result<Exit, CliError> {
        let Requested { command, is_strict, .. } = *self.requested;
        if results.is_interrupted() {
            let paths =
                [self.requested.plot, self.requested.html, self.requested.markdown, self.requested.junit];
            for path in paths.into_iter().flatten() {
                note(&format!("interrupted: `{}` was not written", display_path(path)));
            }
            return Ok(exit);
        }
        let style = self.requested.style.to_style();
        let has_plot = self.plot.is_some();
        self.plot.map_or(Ok(()), |plot| plot.write(results, &style))?;
        if has_plot {
            style.drawing_warnings(results).iter().for_each(|warning| note(warning));
        }

        // Only the merged results show whether something was idle too often.
        let is_strict = is_strict && !results.is_shard();
        let exit = exit.strict_sweep(is_strict, results);
        let is_for_ci = self.junit.is_some() || command == "merge";
        if !is_for_ci && self.html.is_none() && self.markdown.is_none() {
            return Ok(exit);
        }
        let mut grid = build(results, source, advice, shell)?;
        mark_strict_failure(&mut grid, results, exit);

        let mut cases = results.test_cases(&grid, is_strict);
        // CI systems annotate this path, but a scenario may be built in, come from flags or have moved.
        if let Some(source) = source.filter(|source| Path::new(&source.file).is_file()) {
            for case in &mut cases {
                case.file.clone_from(&source.file);
            }
        }
        if is_for_ci && ci::is_github() {
            ci::append_step_summary(&results.markdown(&grid))?;
        }
        let suite = junit::Suite { name: results.scenario().to_owned(), cases };
        study::save(self.junit, || junit::document(&format!("anachron {command}"), &[suite]))?;
        study::save(self.markdown, || results.markdown(&grid))?;
        self.html.map_or(Ok(()), |target| write(target, grid, results, has_plot.then_some(style)))?;
        Ok(exit)
    }
}

/// Opens a file whose extension does not matter.
fn open_text(path: Option<&Path>, outputs: &mut Outputs) -> Result<Option<OutputTarget>, CliError> {
    Ok(exit_on_signal(|| path.map(|path| outputs.open(path)).transpose())?.map(OutputTarget))
}

/// Opens the file for the report of a sweep or a catalogue.
pub(crate) fn open(path: Option<&Path>, outputs: &mut Outputs) -> Result<Option<OutputTarget>, CliError> {
    let Some(path) = path else { return Ok(None) };
    let extension = path.extension().unwrap_or_default().to_ascii_lowercase();
    if crate::report_target::IMAGE_EXTENSIONS.iter().chain(&["md"]).any(|other| extension == *other) {
        return Err(CliError::usage(format!(
            "cannot write `{}`: the report of many runs is HTML",
            display_path(path)
        ))
        .with_hint("name an .html file; for an image, use `sweep --plot`, or `run --report` for one run"));
    }
    Ok(Some(OutputTarget(exit_on_signal(|| outputs.open(path))?)))
}

/// Returns the report of a sweep. `advice` is what the command has printed after a pass, and `shell` is the style of its replay commands.
pub(crate) fn build(
    results: &Results,
    source: Option<&Source>,
    advice: Option<&str>,
    shell: Style,
) -> Result<Grid, CliError> {
    let style = Style::default();
    let mut grid = results.grid(source, &source::executable(shell), shell)?;
    let (mark, summary) = text::headline(results, style);
    grid.headline = format!("{mark} {summary}");
    grid.deck.extend([" ", &text::injected_bugs(results, style)]);
    let metrics = text::metrics_table(results, style);
    let caveats = text::all_caveats(results).into_iter();
    let caveats: Vec<String> = caveats.chain(advice.map(str::to_owned)).collect();
    grid.sections = vec![
        Section { title: "Metrics".to_owned(), table: metrics.cells, paragraphs: metrics.notes },
        Section::from_text(
            "What the runs exercised",
            &(text::exercised(results, style) + &caveats.join("\n")),
        ),
    ];
    Ok(grid)
}

/// Corrects the headline of a sweep that passes, but whose command fails because of `--strict`.
fn mark_strict_failure(grid: &mut Grid, results: &Results, exit: Exit) {
    if exit != Exit::Success && Exit::of_search(results) == Exit::Success {
        let (_, summary) = text::headline(results, Style::default());
        grid.headline = format!("? {summary}, but --strict requires evidence that they exercised everything");
    }
}

/// Writes the report. It has a plot if the sweep measures or varies something, or if `style` is that of a requested plot.
fn write(
    target: OutputTarget,
    mut grid: Grid,
    results: &Results,
    style: Option<PlotStyle>,
) -> Result<(), CliError> {
    let is_varied = results.rows().any(|row| !row.parameters().is_empty());
    if results.runs() > 0 && (style.is_some() || is_varied || !results.statistic_names().is_empty()) {
        grid.plot = Some(results.plot(&style.unwrap_or_default()));
    }
    write_with_caveats(target, grid)
}

/// Writes the report of a sweep or a catalogue, with the caveats that the command has printed.
pub(crate) fn write_with_caveats(target: OutputTarget, mut grid: Grid) -> Result<(), CliError> {
    // The page shows the first section beside the results.
    grid.sections.insert(0, Section::from_text("Warnings", &caveats::finish()));
    target.write(|file| grid.write(file))
}
