//! The `--bin` option: a node program as one of a scenario's strategies.

use std::ffi::OsStr;
use std::sync::OnceLock;

use anachron::Scenario;
use anachron::programs::{self, Error, Program, Workload};
use anachron::runs::Size;
use anachron::scenarios::{self, Change, Flags, Source, built_in, closest, overridden_flags};
use anachron::sweeps::Criterion;
use anachron_report::Style;
use anachron_report::notice::{Failure, Notice};

use crate::args::{ChaosArg, Command, OverrideArgs, ProgramArgs};
use crate::exit::{CliError, Context, Exit};
use crate::interrupt::INTERRUPTED;
use crate::output::Output;
use crate::progress::Progress;
use crate::source::{self, backticked};
use crate::study;

/// The name of a program's strategy and mode, and of the variant that is added for it.
pub(crate) const NAME: &str = "program";

/// The number of operations above which a shrunk scenario comes with a reason.
const READABLE_OPERATIONS: usize = 20;

/// The progress of this process's program, which every progress line includes.
pub(crate) static PROGRESS: OnceLock<programs::Progress> = OnceLock::new();

impl ProgramArgs {
    /// Returns the program, if there is one. [`Program::command_line`] is the inverse.
    pub(crate) fn to_program(&self) -> Result<Option<Program>, Error> {
        let Some(bin) = &self.bin else { return Ok(None) };
        let program =
            self.environment.apply(Program::new(bin)?).args(&self.arguments).lockstep(self.lockstep);
        PROGRESS.get_or_init(|| program.progress());
        Ok(Some(match &self.trial {
            Some(results) => program.with_trial(results)?,
            None => program,
        }))
    }
}

/// Runs the trials that have no results yet, and shows their progress. `is_search` is set if seeds will draw the faults.
pub(crate) fn run_trial(
    program: Program,
    workload: Workload,
    nodes: Option<&[String]>,
    is_search: bool,
    style: Style,
) -> Result<Program, Error> {
    let progress = Progress::start("trying the program", style);
    program.run_trial(workload, nodes, is_search, &INTERRUPTED, &|phase| progress.set_message(phase))
}

/// Fails if the trial has shown that the program's nodes do not start, so that every run of a search would fail alike.
pub(crate) fn ensure_start_succeeded(criterion: Criterion, style: Style) -> Result<(), CliError> {
    let Some(failure) = PROGRESS.get().and_then(|progress| progress.failed_start(style)) else {
        return Ok(());
    };
    let message = format!("the program's nodes do not start, so no seed was run\n{}", failure.trim_end());
    let context = (criterion == Criterion::Guarantees).then_some(Context::Campaign);
    Err(CliError::Message(Exit::of(Some(Failure::Run), &[context]), message))
}

/// Prints the output of a node that exited during a search, which the search's own results lack.
pub(crate) fn print_first_exit(
    command: Option<&Command>,
    exit: Option<Exit>,
    output: &mut Output,
) -> std::io::Result<()> {
    let is_search = matches!(command, Some(Command::Sweep(_) | Command::Campaign(_)));
    let progress = PROGRESS.get().filter(|_| is_search && exit != Some(Exit::Success));
    progress.and_then(|progress| progress.first_exit(output.style)).map_or(Ok(()), |text| output.text(&text))
}

/// Returns a note if any run of the program so far has had a loop of messages.
pub(crate) fn observations() -> Option<Notice> {
    Some(Notice::note("message-loop", PROGRESS.get()?.loop_warning()?))
}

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
        let style = output.style;
        let Self { scenario, mut flags, chaos, .. } = self;
        let lists_strategies = !flags.strategies.is_empty();
        let open = |flags: &Flags, table| source::open_or_build(scenario, flags, chaos, table, output);
        let Some(program) = self.program.to_program()? else {
            let (source, flags) = open(&flags, crate::strategies())?;
            return match self.program.arguments.first() {
                Some(argument) => Err(unexpected_argument(argument, &source)),
                None => Ok(Loaded {
                    source,
                    flags,
                    program: None,
                    variant: None,
                    replaced_paths: Vec::new(),
                    lists_strategies,
                }),
            };
        };
        let mut program = program.trust(self.changes);
        output.notify_all(program.lockstep_notice());
        if scenario.is_none() && !flags.strategies.iter().any(|name| name == NAME) {
            flags.strategies.push(NAME.to_owned());
        }
        let selects_variants = !flags.strategies.is_empty();
        let table = if scenario.is_some() {
            crate::strategies()
        } else {
            program.provisional_table(crate::strategies())
        };
        let (mut source, mut flags) = match open(&flags, table) {
            // The name may be that of a case of the program's campaign.
            Err(scenarios::Error::NotFound { name, .. }) if name.contains(NAME) => {
                program = run_trial(program, Workload::LinKv, None, true, style)?;
                open(&flags, program.evaluator(&study::evaluator(), style)?.strategies)?
            }
            opened => opened?,
        };
        if let Some(workload) = Workload::for_model(source.scenario.model)
            && (chaos.is_set() || program.needs_trial(&source))
            && !source.scenario.has_steps()
        {
            program =
                run_trial(program, workload, Some(&source.scenario.cluster.nodes), chaos.is_set(), style)?;
        }
        if source.program_variants().next().is_none() {
            output.notify_all(inapplicability(&source));
            if self.placement == Placement::BesideVariants && !selects_variants {
                // As a flag, the list also gives `run` these variants in a replay.
                flags.strategies.extend(source.scenario.variants.iter().map(|variant| variant.name.clone()));
            }
        }
        let mut replaced_paths = Vec::new();
        if flags.strategies.is_empty() {
            let original = source.clone();
            program.configure(&mut source, style)?;
            for change in self.changes.iter().filter(|change| change.path.contains("strategy.")) {
                if accepts(&original, change) && !accepts(&source, change) {
                    replaced_paths.push(change.path.clone());
                }
            }
        } else {
            program.add_to(&mut source, style)?;
        }
        let own: Vec<String> = source.program_variants().map(|variant| variant.name.clone()).collect();
        let listed = flags.strategies.iter().find(|name| *name == NAME || own.contains(name)).cloned();
        if listed.is_none() && !flags.strategies.is_empty() {
            flags.strategies.extend_from_slice(&own);
        }
        let variant = listed.or(own.into_iter().next());
        Ok(Loaded { source, flags, program: Some(program), variant, replaced_paths, lists_strategies })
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

fn accepts(source: &Source, change: &Change) -> bool {
    source.with_changes(std::slice::from_ref(change), &[]).is_ok_and(|changed| {
        changed.scenario.variants.iter().any(|variant| changed.experiment(variant).is_ok())
    })
}

/// Returns a note about a built-in scenario that a program can run, but that says little about it.
fn inapplicability(Source { scenario, .. }: &Source) -> Option<Notice> {
    let can_run =
        Workload::for_model(scenario.model) == Some(Workload::LinKv) && scenario.initial_by_key.is_empty();
    if built_in(&scenario.id).is_none() || !can_run {
        return None;
    }
    let reason = Program::inapplicability(scenario)?;
    Some(Notice::note(
        "inapplicable-scenario",
        format!("even a correct program may not pass this scenario: {reason}"),
    ))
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

impl From<Error> for CliError {
    fn from(error: Error) -> Self {
        match error {
            Error::Directory(_) => {
                Self::usage(error.to_string()).with_hint("pass the path of an executable to `--bin`")
            }
            Error::NeedsVirtualTime => Self::usage("`--live` cannot be used with clock or pause faults")
                .with_hint("these faults require virtual time; remove them, or omit `--live`"),
            Error::NoSeeds => Self::Message(Exit::Empty, error.to_string()),
            Error::Interrupted => Self::Message(Exit::Interrupted, error.to_string()),
            _ => Self::usage(error.to_string()),
        }
    }
}
