//! The `--bin` option: a node program as one of a scenario's strategies.
//!
//! The other modules reach node programs through this one, except for the commands that need the feature `programs`.

#[cfg_attr(not(feature = "programs"), path = "program/no_support.rs")]
mod support;

use std::ffi::OsStr;

use anachron::Scenario;
use anachron::runs::Size;
use anachron::scenarios::{Change, Flags, Source, closest, overridden_flags};
use anachron_report::notice::Notice;
pub(crate) use support::{
    Error, Program, campaign_evaluator, ensure_start_succeeded, observations, print_first_exit, progress,
};

use crate::args::{ChaosArg, OverrideArgs, ProgramArgs};
use crate::exit::CliError;
use crate::output::Output;
use crate::source::{self, backticked};

/// The name of a program's strategy and mode, and of the variant that is added for it.
pub(crate) const NAME: &str = "program";

/// The number of operations above which a shrunk scenario comes with a reason.
const READABLE_OPERATIONS: usize = 20;

/// Where a program goes in a scenario that has no variant for it, unless `--strategy` selects the variants.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Placement {
    Alone,
    BesideVariants,
}

/// The arguments that select a scenario and its strategies.
pub(crate) struct Request<'a> {
    pub scenario: Option<&'a OsStr>,
    pub flags: Flags,
    pub chaos: &'a ChaosArg,
    pub program: &'a ProgramArgs,
    pub placement: Placement,
    /// The values of `--set` and `--vary`, which the caller applies.
    pub changes: &'a [Change],
}

pub(crate) struct Loaded {
    pub source: Source,
    /// The flags that are still to be applied.
    pub flags: Flags,
    pub program: Option<Program>,
    /// The variant for a single run, if that is not the first.
    pub variant: Option<String>,
    /// The paths in `--set` that only the strategies replaced by the program have.
    replaced_paths: Vec<String>,
    /// Whether `--strategy` has selected the variants, so that a single run must not ignore any of them.
    lists_strategies: bool,
}

impl Request<'_> {
    pub(crate) fn load(self, output: &Output) -> Result<Loaded, CliError> {
        let (flags, changes) = (self.flags.clone(), self.changes);
        let loaded = self.open(output)?;
        output.notify_all(overridden_flags(&loaded.source, &flags, changes));
        Ok(loaded)
    }

    fn open(self, output: &Output) -> Result<Loaded, CliError> {
        if let Some(program) = self.program.to_program()? {
            return support::load(self, program, output);
        }
        let (source, flags) =
            source::open_or_build(self.scenario, &self.flags, self.chaos, crate::strategies(), output)?;
        if let Some(argument) = self.program.arguments.first() {
            return Err(unexpected_argument(argument, &source));
        }
        let lists_strategies = !self.flags.strategies.is_empty();
        Ok(Loaded {
            source,
            flags,
            program: None,
            variant: None,
            replaced_paths: Vec::new(),
            lists_strategies,
        })
    }
}

impl Loaded {
    /// Wraps the scenario of a saved sweep's row. `flags` are still to be applied.
    pub(crate) fn of_row(source: Source, variant: &str, program: Option<Program>) -> Self {
        let variant = Some(variant.to_owned());
        Self {
            source,
            flags: Flags::default(),
            program,
            variant,
            replaced_paths: Vec::new(),
            lists_strategies: false,
        }
    }

    /// Applies the remaining arguments of a single run.
    pub(crate) fn select(
        self,
        overrides: &OverrideArgs,
        chaos: &ChaosArg,
        variant: Option<&str>,
        seed: Option<u64>,
        output: &Output,
    ) -> Result<Self, CliError> {
        let mut changes = overrides.set.clone();
        for path in &self.replaced_paths {
            let text = format!("`--set {path}` has no effect, because the program replaces that strategy");
            output.notify(Notice::note("ignored-flag", text));
            changes.retain(|change| change.path != *path);
        }
        let source = self.source.with_flags(&self.flags, &changes)?.with_changes(&[], &overrides.bugs)?;
        if self.lists_strategies && variant.is_none() {
            let names: Vec<&str> = source.scenario.variants.iter().map(|variant| &*variant.name).collect();
            ensure_one_strategy(&names)?;
        }
        let variant = variant.map(str::to_owned).or(self.variant);
        let source = chaos.apply(source, variant.as_deref(), seed)?;
        if self.program.is_some() {
            output.notify_all(Program::clock_notes(&source));
        }
        Ok(Self { source, flags: Flags::default(), variant, ..self })
    }
}

/// Fails if `--strategy` has selected several variants for a single run.
pub(crate) fn ensure_one_strategy(variants: &[&str]) -> Result<(), CliError> {
    let [first, _, ..] = variants else { return Ok(()) };
    let selection = source::option("variant", first);
    Err(CliError::usage(format!(
        "a run has one strategy, but {} were given: {}",
        variants.len(),
        variants.join(", ")
    ))
    .with_hint(format_args!("select one, as in {selection}, or run them all with `anachron sweep`")))
}

/// Says why a program's shrunk scenario is still long, if it is.
pub(crate) fn explain_size(shrunk: &Scenario) -> Option<Notice> {
    let operations = Size::of(shrunk).operations;
    if shrunk.variants[0].strategy.name != NAME || operations <= READABLE_OPERATIONS {
        return None;
    }
    let text = format!(
        "{operations} operations are left, because every larger cut that was tried made the failure disappear; it needs \
         that many, or their timing"
    );
    let hint = "to try smaller cuts, pass `--max-runs 10000` to `anachron shrink`, or else shrink another failing seed";
    Some(Notice::note("long-example", text).with_hint(hint))
}

/// Returns the error of a command that cannot run a program.
pub(crate) fn refuse(command: &str, reason: &str) -> CliError {
    CliError::usage(format!("`{command}` cannot run a node program: {reason}"))
        .with_hint("test it under random faults with `anachron campaign --bin PROGRAM`")
}

/// Returns the error for a positional argument given without `--bin`.
fn unexpected_argument(argument: &OsStr, source: &Source) -> CliError {
    let error = CliError::usage(format!("unexpected argument {}", backticked(argument)));
    let names: Vec<&str> = source.scenario.variants.iter().map(|variant| variant.name.as_str()).collect();
    match closest(&argument.to_string_lossy(), &names) {
        Some(name) => error
            .with_hint(format_args!("to select a variant, use {}", crate::source::option("variant", name))),
        None => error
            .with_hint(format_args!("to select a variant, use `--variant` with one of: {}", names.join(", ")))
            .with_hint("to pass arguments to a node program, specify the program with `--bin`"),
    }
}
