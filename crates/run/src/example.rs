//! Shows a long failing run as a small example, with the command that saves it.
//!
//! The example is a script. A failure that does not become one quickly is described in sentences.

use std::num::NonZeroUsize;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use anachron_experiment::assess::DRILL;
use anachron_history_check::check::analysis::Wording;
use anachron_history_check::check::{Limits, VerdictKind};
use anachron_loader::{Source, quote};
use anachron_report::Style;
use anachron_report::number::count;
use anachron_report::text::paragraph;
use anachron_run_output::script_listing;
use anachron_vocabulary::VirtualTime;

use super::{Layout, Reduction, Report, Runner, Severity, ShrinkOptions, analysis};

/// The number of simulation steps that shrinking may take for one example.
const TOTAL_STEPS: u64 = 300_000;

/// A run with up to this many operations is its own example.
const SHORT_RUN_OPERATIONS: usize = 16;

/// The maximum number of operations and faults in an example.
const MAX_EXAMPLE_SIZE: usize = 10;

/// The maximum number of steps in an example that is a script.
const MAX_EXAMPLE_STEPS: usize = 12;

/// The time limit for checking one history, which only a pathological one reaches.
const MAX_CHECK_TIME: Duration = Duration::from_secs(1);

/// The text about a shrunk run. Either part may be empty.
#[derive(Default)]
pub struct Example {
    pub description: String,
    /// The line with the command that saves the example, or searches for a smaller one.
    pub command: String,
}

impl Example {
    fn unfinished(command: &str) -> Self {
        Self { description: String::new(), command: format!("Shrink: {command}\n") }
    }
}

/// Implements [`Report::labelled_example`].
pub(super) fn labelled_example(report: &Report<'_>, label: &str, style: Style) -> Example {
    if let Some(example) = drill_example(report, style) {
        return example;
    }
    let is_violation = report.run.verdict() == VerdictKind::NotLinearizable;
    let has_failed =
        is_violation || report.status() == Severity::Failure && !report.run.failures().is_empty();
    if !has_failed
        || report.stopped_after_steps().is_some()
        || report.run.history().records.len() <= SHORT_RUN_OPERATIONS
        || report.source().program.is_some()
        || report.source().scenario.has_steps()
    {
        return Example::default();
    }
    if report.run.trial.run.statistics.steps > TOTAL_STEPS / 10 {
        return Example::unfinished(&report.runner.shrink_command("json", style));
    }
    match shrunk_example(report, label, style) {
        Some(example) => example,
        None if is_violation => Example::unfinished(&report.runner.shrink_command("json", style)),
        None => Example::default(),
    }
}

/// Shows the run of a failed drill, unless this run is that one.
fn drill_example(report: &Report<'_>, style: Style) -> Option<Example> {
    report
        .run
        .trial
        .assessment
        .cause()
        .filter(|cause| cause.rule == DRILL && cause.at == VirtualTime::ZERO)?;
    let shrunk = report.runner.shrink(Some(1), report.interrupt, &|_| {}).ok()?;
    let mut source = Source::of_scenario(shrunk.scenario);
    source.strategies = report.source().strategies;
    let drill = Runner::new(&source, &source.scenario.variants[0]).ok()?.run(report.interrupt).ok()?;
    drill.run.trial.assessment.cause().filter(|cause| cause.at > VirtualTime::ZERO)?;

    let text = drill.text(Layout::default(), Wording { style, ..Wording::default() });
    let command = format!("Save: {}\n", report.runner.shrink_command("json", style));
    Some(Example { description: format!("The drill's own run:\n{text}"), command })
}

fn shrunk_example(report: &Report<'_>, label: &str, style: Style) -> Option<Example> {
    let Runner { source, variant, seed, limits, .. } = report.runner;
    let time = limits.time.map_or(MAX_CHECK_TIME, |time| time.min(MAX_CHECK_TIME));
    let limits = Limits { threads: NonZeroUsize::MIN, time: Some(time), ..limits };
    let runner = Runner::new(source, variant).ok()?.seed(seed).limits(limits);
    let options = ShrinkOptions { total_steps: Some(TOTAL_STEPS), ..ShrinkOptions::default() };
    let reduction = runner.shrink_with(options, report.interrupt, &|_| {}).ok()?;
    let command = runner.shrink_command("json", style);
    let size = reduction.shrunk.after;
    if size.operations + size.faults > MAX_EXAMPLE_SIZE || report.interrupt.load(Ordering::Relaxed) {
        return Some(Example::unfinished(&command));
    }
    // The command takes the same steps, but goes on where this search has stopped.
    let action = if reduction.shrunk.is_cut_short { "Shrink" } else { "Save" };

    let script = runner.write_example(&reduction, report.interrupt);
    if let Some(script) = script.filter(|script| script.steps <= MAX_EXAMPLE_STEPS) {
        let change = reduction.change.map(|change| format!(" {change}")).unwrap_or_default();
        let heading = paragraph("Example: ", &format!("{label}, as a script.{change}"), style);
        return Some(Example {
            description: heading + &script_listing(&script.lines, style),
            command: format!("{action}: {}\n", runner.shrink_command("steps", style)),
        });
    }
    let text = runner.describe(reduction, label, style)?;
    Some(Example {
        description: paragraph("Example: ", &text, style),
        command: format!("{action}: {command}\n"),
    })
}

impl Runner<'_> {
    fn shrink_command(&self, extension: &str, style: Style) -> String {
        let Source { executable, name, options, .. } = self.source;
        let variant = quote(self.variant.name.as_ref(), style);
        let file = quote(format!("small-{}-{}.{extension}", self.variant.name, self.seed).as_ref(), style);
        format!("{executable} shrink {name} --variant {variant}{options} --seed {} --out {file}", self.seed)
    }

    fn describe(
        &self,
        Reduction { shrunk, change, .. }: Reduction,
        label: &str,
        style: Style,
    ) -> Option<String> {
        let mut source = Source::of_scenario(shrunk.scenario);
        source.strategies = self.source.strategies;
        let interrupt = AtomicBool::new(false);
        let runner = Runner::new(&source, &source.scenario.variants[0]).ok()?.full_trace(false);
        let report = runner.run(&interrupt).ok()?;
        let nodes = count(shrunk.after.nodes as u64, "node");
        let mut sentences = vec![format!("{label} on {nodes}."), report.setup(style)];
        if let (Some(explanation), Some(_)) = (report.run.explanation(), shrunk.failure.anomaly) {
            sentences.push(format!("{}.", explanation.headline));
            let mechanism = match source.scenario.variants.len() {
                1 => analysis::cause(&report, style)?.mechanism(),
                _ => "the injected bug".to_owned(),
            };
            sentences.extend(change.or((!mechanism.is_empty()).then(|| format!("Cause: {mechanism}."))));
        } else {
            sentences.push(format!(
                "Result: {}.",
                report.run.trial.assessment.cause()?.text.trim_end_matches('.')
            ));
        }
        Some(sentences.join(" "))
    }
}
