//! Chooses the failing runs of a sweep that are shown as small examples.

use std::sync::atomic::AtomicBool;

use anachron_report::Style;
use anachron_report::text::paragraph;
use anachron_sorted::SortedSet;

use super::{Limits, Results, Row};
use crate::runs::{Report, Runner};
use crate::scenarios::Source;

/// The maximum number of variants that get an example.
const MAX_EXAMPLES: usize = 4;

impl Results {
    /// Describes a shrunk failure of each of the first variants that had one. `source` is the scenario that was swept.
    #[doc(hidden)]
    pub fn small_examples(
        &self,
        source: &Source,
        limits: Limits,
        interrupt: &AtomicBool,
        style: Style,
    ) -> String {
        self.describe_failures(source, limits, interrupt, MAX_EXAMPLES, &|report| report.small_example(style))
    }

    /// Describes a shrunk version of the most important failure, followed by the command that replays the original run. Empty if there is none.
    #[doc(hidden)]
    pub fn first_example(
        &self,
        source: &Source,
        limits: Limits,
        interrupt: &AtomicBool,
        style: Style,
    ) -> String {
        let describe = |report: &Report<'_>| {
            let mut description = report.example(style).description;
            if let Some(explanation) = report.run().explanation().filter(|_| description.is_empty()) {
                let text = format!(
                    "{}, seed {}. {}.",
                    report.variant().name,
                    report.run().trial.seed,
                    explanation.headline
                );
                description = paragraph("Example: ", &text, style);
            }
            format!("{description}Replay: {}\n", report.replay_command())
        };
        self.describe_failures(source, limits, interrupt, 1, &describe)
    }

    /// Repeats a failing run of each of the first `variants` that had one, and joins their descriptions.
    fn describe_failures(
        &self,
        source: &Source,
        limits: Limits,
        interrupt: &AtomicBool,
        variants: usize,
        describe: &dyn Fn(&Report<'_>) -> String,
    ) -> String {
        // A program is too slow to shrink unasked.
        if source.program.is_some() {
            return String::new();
        }
        let mut failures: Vec<_> = self.rows().filter_map(|row| Some((row, example_seed(row)?))).collect();
        // A broken guarantee matters more than an expected anomaly.
        anachron_sorted::by_key(&mut failures, |(row, _)| row.causes().is_empty());
        let mut seen = SortedSet::new();
        failures.retain(|(row, _)| seen.insert(row.variant()));
        let examples = failures.into_iter().take(variants).filter_map(|(row, seed)| {
            let mut source = row.case().source(source, self.injected_bugs()).ok()?;
            if self.header.chaos.is_some() {
                source = source
                    .with_chaos_version(self.header.chaos)
                    .with_chaos(source.scenario.variant(row.variant())?, seed)
                    .ok()?;
            }
            let runner = Runner::new(&source, source.scenario.variant(row.variant())?).ok()?;
            Some(describe(&runner.seed(seed).limits(limits).full_trace(false).run(interrupt).ok()?))
        });
        examples.collect()
    }
}

/// Returns the seed of a failing row's replay command.
fn example_seed(row: Row<'_>) -> Option<u64> {
    if row.severity() < anachron_experiment::assess::Severity::Failure {
        return None;
    }
    let broken = row.causes().first().map(|&(.., seed)| seed);
    broken.or_else(|| row.tally().examples.into_iter().flatten().next().map(|(seed, _)| seed))
}
