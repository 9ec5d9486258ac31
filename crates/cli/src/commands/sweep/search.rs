//! Runs a sweep or a campaign, prints its results and writes its files.

use std::collections::BTreeSet;
use std::io;
use std::path::Path;
use std::time::Instant;

use anachron::scenarios::Source;
use anachron::studies::{self, CampaignOptions, CampaignResults, Evaluator, Severity, StrategyMode};
use anachron::sweeps::{self, Options, Results, Row, SmallCase, Storage, Sweep, text};
use anachron_report::notice::Notice;

use super::render;
use super::report::{Reports, Requested};
use crate::args::Format;
use crate::commands::format_throughput;
use crate::exit::{CliError, Context, Exit};
use crate::interrupt::{INTERRUPTED, exit_on_signal};
use crate::output::{Output, status};
use crate::output_target::{check_directory, display_path};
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
    /// None, and only the replay command of the first failure, because the figures are what was asked for.
    Command,
    /// The most important one, in place of the details of each row and the throughput.
    First,
    All,
}

/// What a search tests.
pub(crate) enum Target {
    Scenario(Box<Source>),
    /// Modes, for which a generator draws whole scenarios.
    Modes {
        evaluator: Box<Evaluator<'static>>,
        modes: Vec<StrategyMode>,
        settings: CampaignOptions,
    },
}

/// A sweep or a campaign.
pub(crate) struct Search<'a> {
    pub target: Target,
    pub options: Options,
    pub view: View,
    pub requested: Requested<'a>,
    /// The directory for a shrunk run of each kind of failure.
    pub cases: Option<&'a Path>,
    pub examples: Examples,
}

impl Search<'_> {
    /// Plans the search, opens its outputs, runs the seeds, prints the account, and saves the cases and the reports.
    pub(crate) fn run(mut self, output: &mut Output) -> Result<Exit, CliError> {
        let mut sweep = self.plan(output)?;
        let planned = self.view.of(sweep.results())?;
        // Reopening a finished sweep simulates nothing, unless `-v` asks for the examples.
        if planned.is_complete() && self.examples == Examples::First {
            self.examples = Examples::Command;
        }
        crate::program::ensure_start_succeeded(planned.criterion(), output.style)?;
        let mut reports = Reports::open(&self.requested, &planned, sweep.outputs(), output)?;
        if reports.needs_seeds() {
            sweep.map_seeds()?;
        }
        output.notify_all(sweep.notices().to_vec());

        let start = Instant::now();
        let (all, campaign) = self.run_seeds(&mut sweep, output)?;
        let elapsed = start.elapsed();
        output.notify_all(self.finished_file_note(&planned));

        let results = self.view.of(&all)?;
        reports.add_results(&results, self.source(), output)?;
        self.print(&results, campaign.as_ref(), output)?;

        self.save_cases(&sweep, &all, campaign.as_ref(), output)?;
        if matches!(self.examples, Examples::None | Examples::All) {
            status(&format_throughput(results.runs().saturating_sub(planned.runs()), elapsed));
        }
        if let Some(campaign) = campaign {
            if campaign.status() == studies::Status::Interrupted {
                return Err(study::interrupted_error());
            }
            study::save(reports.markdown.take(), || campaign.markdown())?;
        }
        reports.finish(&results, &self.contexts(&results, output), output)
    }

    /// Validates the options and prepares the rows. No file changes yet.
    fn plan(&mut self, output: &Output) -> Result<Sweep, CliError> {
        self.cases.map_or(Ok(()), check_directory)?;
        if let (Some(source), Some(_)) = (self.source(), self.cases) {
            source.refuse_steps("`--cases`", "shrinking edits times and faults")?;
        }
        self.options.notes.clone_from(&output.account().notices);

        // An output may be a named pipe, and opening one can block, so let a signal exit immediately.
        exit_on_signal(|| match &self.target {
            Target::Scenario(source) => Ok(Sweep::new(source, &self.options)?),
            Target::Modes { evaluator, modes, settings } => {
                Ok(evaluator.plan_campaign(modes, settings, &self.options)?)
            }
        })
    }

    /// Returns a note if the output file already held the whole sweep.
    fn finished_file_note(&self, planned: &Results) -> Option<Notice> {
        let Storage::Create(path) = &self.options.storage else { return None };
        let text = format!("`{}` already contains this sweep, so no seed was added", display_path(path));
        let note = Notice::note("already-complete", text).with_hint("pass `--replace` to run it again");
        planned.is_complete().then_some(note)
    }

    fn source(&self) -> Option<&Source> {
        if let Target::Scenario(source) = &self.target { Some(source) } else { None }
    }

    /// Runs the sweep and prints the JSON records of its runs, whose form depends on the target.
    fn run_seeds(
        &self,
        sweep: &mut Sweep,
        output: &mut Output,
    ) -> Result<(Results, Option<CampaignResults>), CliError> {
        let Target::Modes { evaluator, settings, .. } = &self.target else {
            return Ok((super::run(sweep, output)?, None));
        };
        let campaign = study::run_with(evaluator, self.options.limits, output, |evaluator| {
            evaluator.run_campaign(sweep, settings)
        })?;
        Ok((campaign.totals().expect("a planned campaign has totals").clone(), Some(campaign)))
    }

    /// Prints the totals, the notices, and examples of the failures.
    fn print(
        &self,
        results: &Results,
        campaign: Option<&CampaignResults>,
        output: &mut Output,
    ) -> Result<(), CliError> {
        // A campaign of modes has printed records of its own kind.
        if campaign.is_none() {
            render::print_summaries(results, output);
        }
        let is_whole_text =
            output.format == Format::Human && !results.is_interrupted() && !results.is_shard();
        let examples = if is_whole_text { self.examples } else { Examples::None };
        self.print_totals(results, examples, output)?;
        output.print_notices()?;

        self.print_examples(results, examples, output)?;
        output.flush()?;
        if examples != Examples::Command {
            render::note_harmless_replays(results, output);
        }
        output.text(&campaign.map(|campaign| campaign.details(output.style)).unwrap_or_default())?;
        Ok(output.flush()?)
    }

    fn print_totals(&self, results: &Results, examples: Examples, output: &mut Output) -> io::Result<()> {
        let is_brief = examples == Examples::First && results.status() >= Severity::Failure;
        let Options { metrics, custom_metrics, default_metrics, baseline, .. } = &self.options;
        let is_unrequested =
            [metrics, custom_metrics, baseline, &self.view.metrics].iter().all(|it| it.is_empty());
        let omits_metrics = is_unrequested && results.statistic_names() == default_metrics;
        let layout = text::Layout { is_brief, omits_metrics, ..output.layout };
        let totals = text::totals(results, &output.account(), layout, output.style);

        // The example needs a gap after the table of the metrics.
        let needs_gap = is_brief && !omits_metrics && !results.statistic_names().is_empty();
        output.text(&(totals + if needs_gap { "\n" } else { "" }))
    }

    fn print_examples(&self, results: &Results, examples: Examples, output: &mut Output) -> io::Result<()> {
        let (limits, style) = (self.options.limits, output.style);
        let example = match (examples, self.source()) {
            (Examples::First, Some(source)) => {
                sweeps::first_example(results, source, limits, &INTERRUPTED, style)
            }
            (Examples::All, Some(source)) => {
                sweeps::small_examples(results, source, limits, &INTERRUPTED, style)
            }
            _ => String::new(),
        };
        output.verbatim(&example)?;

        let commands = results.replay_commands();
        let mut print_replay = |command: &str| output.line(&format!("Replay: {command}"));
        match examples {
            Examples::Command => results.first_failing_command().map_or(Ok(()), print_replay),
            // The example has its own command.
            Examples::First if !example.is_empty() && commands.len() <= 1 => Ok(()),
            Examples::First if !example.is_empty() => output.line("Add `-v` for the other failures."),
            _ => commands.iter().try_for_each(|command| print_replay(command)),
        }
    }

    /// Saves a shrunk run of each kind of failure. A `campaign` has already shrunk them for its records.
    fn save_cases(
        &self,
        sweep: &Sweep,
        results: &Results,
        campaign: Option<&CampaignResults>,
        output: &mut Output,
    ) -> Result<(), CliError> {
        let Some(directory) = self.cases else { return Ok(()) };
        if let Some(campaign) = campaign {
            return campaign
                .shrunk_scenarios()
                .try_for_each(|(name, scenario)| study::save_case(&directory.join(name), scenario, output));
        }
        let selected: BTreeSet<String> = self.view.of(results)?.rows().map(Row::label).collect();
        let mut names = BTreeSet::new();
        for (index, row) in results.rows().enumerate() {
            if !selected.contains(&row.label()) {
                continue;
            }
            let cases = study::run(self.options.limits, output, |evaluator| {
                Ok(evaluator.shrink_failures(sweep, row))
            })?;
            for SmallCase { mut file_name, shrunk } in cases.into_values() {
                // The rows of one variant can fail with the same seed.
                if !names.insert(file_name.clone()) {
                    file_name = format!("{}-row-{}.json", file_name.trim_end_matches(".json"), index + 1);
                }
                study::save_case(&directory.join(file_name), &shrunk.scenario, output)?;
            }
        }
        Ok(())
    }

    /// Returns the situations that change the exit code.
    fn contexts(&self, results: &Results, output: &Output) -> Vec<Option<Context>> {
        // A shard leaves its verdict to `merge`, which never sees one that is neither saved nor printed as JSON.
        let is_lost = results.is_shard()
            && matches!(self.options.storage, Storage::None)
            && output.format == Format::Human;
        if is_lost && !results.is_interrupted() && results.status() > Severity::Empty {
            let text =
                "this shard saves nothing for `anachron merge`, so its exit code is that of its own runs";
            output.notify(Notice::note("unsaved-shard", text));
            return Vec::new();
        }
        Context::of_search(results).into()
    }
}
