//! Runs the sweep of a scenario under either criterion, prints its results and writes its files.

use std::collections::BTreeSet;
use std::path::Path;
use std::time::Instant;

use anachron::runs::{ShrinkError, Status};
use anachron::scenarios::Source;
use anachron::studies::Severity;
use anachron::sweeps::{Options, Results, SmallCase, Storage, Sweep};

use super::render;
use super::report::{Reports, Requested};
use crate::args::Format;
use crate::commands::format_throughput;
use crate::exit::{CliError, Exit};
use crate::interrupt::{INTERRUPTED, exit_on_signal};
use crate::output::{Output, note, status};
use crate::output_target::{check_directory, display_path};
use crate::progress::Progress;
use crate::study;

/// The part of a saved sweep that is shown. An empty list selects what the sweep has.
#[derive(Default)]
pub(crate) struct View {
    pub variants: Vec<String>,
    pub baseline: Vec<String>,
    pub metrics: Vec<String>,
}

impl View {
    /// Takes from `options` what would otherwise have to match the file.
    pub(crate) fn take_from(options: &mut Options) -> Self {
        Self {
            variants: std::mem::take(&mut options.variants),
            baseline: std::mem::take(&mut options.baseline),
            metrics: std::mem::take(&mut options.metrics),
        }
    }

    fn of(&self, results: &Results) -> Result<Results, CliError> {
        Ok(results.select(&self.variants, &self.baseline)?.with_metrics(&self.metrics)?)
    }
}

/// The failures of which a search prints small examples.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Examples {
    None,
    /// The most important one, in place of the details of each row.
    First,
    All,
}

/// A sweep or a campaign of a scenario.
pub(crate) struct Search<'a> {
    pub source: Source,
    pub options: Options,
    pub view: View,
    pub requested: Requested<'a>,
    /// The file for a summary in Markdown.
    pub markdown: Option<&'a Path>,
    /// The directory for a shrunk run of each kind of failure.
    pub cases: Option<&'a Path>,
    pub examples: Examples,
    /// What to print after a pass.
    pub advice: Option<String>,
}

impl Search<'_> {
    pub(crate) fn run(self, output: &mut Output) -> Result<Exit, CliError> {
        let Self { source, options, view, requested, .. } = &self;
        self.cases.map_or(Ok(()), check_directory)?;
        // An output may be a named pipe, and opening one can block, so let a signal exit immediately.
        let mut sweep = exit_on_signal(|| Sweep::new(source, options))?;
        let planned = view.of(sweep.results())?;
        let mut reports = Reports::open(requested, &planned, sweep.outputs())?;
        reports.markdown = super::report::open_text(self.markdown, sweep.outputs())?;
        if reports.needs_seeds() {
            sweep.map_seeds()?;
        }
        sweep.warnings().iter().for_each(|warning| note(warning));

        let start = Instant::now();
        let all = super::run(&mut sweep, output)?;
        let elapsed = start.elapsed();
        if let Storage::Create(path) = &options.storage
            && planned.is_complete()
        {
            let path = display_path(path);
            note(&format!(
                "`{path}` already contains this sweep, so no seed was added\nhint: pass `--replace` to run it again"
            ));
        }

        let results = view.of(&all)?;
        let remarks = self.print(&results, output)?;
        if let Some(directory) = self.cases {
            self.save_cases(&sweep, &all, directory, output)?;
        }
        status(&format_throughput(results.runs().saturating_sub(planned.runs()), elapsed));
        reports.write(&results, Some(source), &remarks, self.exit(&results, output.format), output.style)
    }

    /// Prints the results, and returns what the report must repeat.
    fn print(&self, results: &Results, output: &mut Output) -> Result<Vec<String>, CliError> {
        let Self { source, options, .. } = self;
        let is_whole_text =
            output.format == Format::Human && !results.is_interrupted() && !results.is_shard();
        let examples = if is_whole_text { self.examples } else { Examples::None };
        let is_brief = examples == Examples::First && results.severity() >= Severity::Failure;
        render::print_totals(results, is_brief, output)?;
        output.flush()?;

        let mut remarks = vec![match examples {
            Examples::None => String::new(),
            Examples::First => results.first_example(source, options.limits, &INTERRUPTED, output.style),
            Examples::All => results.small_examples(source, options.limits, &INTERRUPTED, output.style),
        }];
        output.verbatim(&remarks[0])?;
        if examples != Examples::First || remarks[0].is_empty() {
            for command in results.replay_commands() {
                output.line(&format!("Replay: {command}"))?;
            }
        } else if results.replay_commands().len() > 1 {
            output.line("Add `-v` for the other failures.")?;
        }
        let is_plain = results.rows().all(|row| row.broken_guarantees().is_none());
        if let Some(advice) = self.advice.as_ref().filter(|_| is_plain && results.status() == Status::Pass) {
            output.verbatim(advice)?;
            remarks.push(advice.clone());
        }
        output.flush()?;

        let assumptions = self.source.named_assumptions();
        if !assumptions.is_empty() && results.rows().any(|row| row.broken_guarantees() > Some(0)) {
            note(&format!(
                "note: the guarantees assume tolerable faults, delays and clocks, so your settings may be the cause: {}\n\
                 hint: to distinguish that from a bug, sweep without them",
                assumptions.join(", ")
            ));
        }
        render::note_harmless_replays(results, output.style);
        Ok(remarks)
    }

    /// Shrinks and saves the first run of each kind of failure.
    fn save_cases(
        &self,
        sweep: &Sweep,
        results: &Results,
        directory: &Path,
        output: &Output,
    ) -> Result<(), CliError> {
        let rows: Vec<_> = results.rows().collect();
        let mut names = BTreeSet::new();
        for (index, seed) in results.first_failures() {
            let row = rows[index];
            if !self.view.variants.is_empty() && !self.view.variants.iter().any(|name| name == row.variant())
            {
                continue;
            }
            let progress =
                Progress::start(&format!("shrinking seed {seed} of {}", row.label()), output.style);
            let result =
                sweep.shrink(index, seed, &INTERRUPTED, &|size| progress.set_message(&size.to_string()));
            drop(progress);

            match result {
                Ok(SmallCase { mut file_name, shrunk }) => {
                    // The rows of one variant can fail with the same seed.
                    if !names.insert(file_name.clone()) {
                        file_name = format!("{}-row-{}.json", file_name.trim_end_matches(".json"), index + 1);
                    }
                    study::save_case(&directory.join(file_name), &shrunk.scenario)?;
                }
                Err(ShrinkError::Interrupted) => break,
                Err(error) => {
                    note(&format!("warning: seed {seed} of {} was not saved: {error}", row.label()));
                }
            }
        }
        Ok(())
    }

    fn exit(&self, results: &Results, format: Format) -> Exit {
        // A shard leaves its verdict to `merge`, which never sees one that is neither saved nor printed as JSON.
        let is_lost =
            results.is_shard() && matches!(self.options.storage, Storage::None) && format == Format::Human;
        if is_lost && !results.is_interrupted() && results.severity() > Severity::Empty {
            note(
                "note: this shard saves nothing for `anachron merge`, so its exit code is that of its own runs",
            );
            return Exit::of(results.severity(), &[]);
        }
        Exit::of_search(results)
    }
}
