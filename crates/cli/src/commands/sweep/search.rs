//! Runs a sweep or a campaign, prints its results and writes its files.

use std::collections::BTreeSet;
use std::path::Path;
use std::time::Instant;

use anachron::scenarios::Source;
use anachron::studies::{self, CampaignOptions, CampaignResults, Evaluator, Severity, StrategyMode};
use anachron::sweeps::{Options, Results, Row, SmallCase, Storage, Sweep, text};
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
    pub(crate) fn run(mut self, output: &mut Output) -> Result<Exit, CliError> {
        self.options.notes.clone_from(&output.account().notices);
        let Self { target, options, view, requested, .. } = &self;
        self.cases.map_or(Ok(()), check_directory)?;
        if let (Some(source), Some(_)) = (self.source(), self.cases) {
            source.refuse_steps("`--cases`", "shrinking edits times and faults")?;
        }
        // An output may be a named pipe, and opening one can block, so let a signal exit immediately.
        let mut sweep = exit_on_signal(|| match target {
            Target::Scenario(source) => Sweep::new(source, options).map_err(CliError::from),
            Target::Modes { evaluator, modes, settings } => {
                Ok(evaluator.plan_campaign(modes, settings, options)?)
            }
        })?;
        let planned = view.of(sweep.results())?;
        crate::program::ensure_start_succeeded(planned.criterion(), output.style)?;
        let mut reports = Reports::open(requested, &planned, sweep.outputs(), output)?;
        if reports.needs_seeds() {
            sweep.map_seeds()?;
        }
        output.notify_all(sweep.notices().to_vec());

        let start = Instant::now();
        let (all, campaign) = self.run_seeds(&mut sweep, output)?;
        let elapsed = start.elapsed();
        if let Storage::Create(path) = &options.storage
            && planned.is_complete()
        {
            let text = format!("`{}` already contains this sweep, so no seed was added", display_path(path));
            output
                .notify(Notice::note("already-complete", text).with_hint("pass `--replace` to run it again"));
        }

        let results = view.of(&all)?;
        reports.add_results(&results, self.source(), output)?;
        // A campaign of modes has printed records of its own kind.
        if campaign.is_none() {
            render::print_summaries(&results, output);
        }
        self.print(&results, output)?;
        if let Some(campaign) = &campaign {
            output.text(&campaign.details(output.style))?;
            output.flush()?;
        }
        if let Some(directory) = self.cases {
            self.save_cases(&sweep, &all, campaign.as_ref(), directory, output)?;
        }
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

    fn source(&self) -> Option<&Source> {
        if let Target::Scenario(source) = &self.target { Some(source) } else { None }
    }

    /// Runs the sweep and prints the JSON records of its runs, whose released form depends on the target.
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

    fn print(&self, results: &Results, output: &mut Output) -> Result<(), CliError> {
        let is_whole_text =
            output.format == Format::Human && !results.is_interrupted() && !results.is_shard();
        let examples = if is_whole_text { self.examples } else { Examples::None };
        let is_brief = examples == Examples::First && results.severity() >= Severity::Failure;
        let Options { metrics, custom_metrics, default_metrics, baseline, .. } = &self.options;
        let is_unrequested =
            [metrics, custom_metrics, baseline, &self.view.metrics].iter().all(|it| it.is_empty());
        let omits_metrics = is_unrequested && results.statistic_names() == default_metrics;
        let layout = text::Layout { is_brief, omits_metrics, ..output.layout };
        let totals = text::totals(results, &output.account(), layout, output.style);
        output.text(&totals)?;
        // The example needs a gap after the table of the metrics.
        if is_brief && !omits_metrics && !results.statistic_names().is_empty() {
            output.text("\n")?;
        }
        output.print_notices()?;

        let limits = self.options.limits;
        let example = match (examples, self.source()) {
            (Examples::First, Some(source)) => {
                results.first_example(source, limits, &INTERRUPTED, output.style)
            }
            (Examples::All, Some(source)) => {
                results.small_examples(source, limits, &INTERRUPTED, output.style)
            }
            _ => String::new(),
        };
        output.verbatim(&example)?;
        let commands = results.replay_commands();
        if examples == Examples::Command {
            results
                .first_failing_command()
                .map_or(Ok(()), |command| output.line(&format!("Replay: {command}")))?;
        } else if examples != Examples::First || example.is_empty() {
            for command in commands {
                output.line(&format!("Replay: {command}"))?;
            }
        } else if commands.len() > 1 {
            output.line("Add `-v` for the other failures.")?;
        }
        output.flush()?;

        if examples != Examples::Command {
            render::note_harmless_replays(results, output);
        }
        Ok(())
    }

    /// Saves a shrunk run of each kind of failure. A `campaign` has already shrunk them for its records.
    fn save_cases(
        &self,
        sweep: &Sweep,
        results: &Results,
        campaign: Option<&CampaignResults>,
        directory: &Path,
        output: &mut Output,
    ) -> Result<(), CliError> {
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
        if is_lost && !results.is_interrupted() && results.severity() > Severity::Empty {
            let text =
                "this shard saves nothing for `anachron merge`, so its exit code is that of its own runs";
            output.notify(Notice::note("unsaved-shard", text));
            return Vec::new();
        }
        Context::of_search(results).into()
    }
}
