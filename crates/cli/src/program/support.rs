//! Starts node programs and places them in scenarios. A build without the feature `programs` has `no_support.rs` instead.

use std::sync::OnceLock;

use anachron::programs::{self, Workload};
pub(crate) use anachron::programs::{Error, Program};
use anachron::scenarios::{self, Change, Flags, Source, built_in};
use anachron::studies::Evaluator;
use anachron::sweeps::Criterion;
use anachron_report::Style;
use anachron_report::notice::{Failure, Notice};

use super::{Loaded, NAME, Placement, Request};
use crate::args::{Command, ProgramArgs};
use crate::exit::{CliError, Context, Exit};
use crate::interrupt::INTERRUPTED;
use crate::output::Output;
use crate::progress::Progress;
use crate::{source, study};

/// The progress of this process's program, which every progress line includes.
static PROGRESS: OnceLock<programs::Progress> = OnceLock::new();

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
fn run_trial(
    program: Program,
    workload: Workload,
    nodes: Option<&[String]>,
    is_search: bool,
    style: Style,
) -> Result<Program, Error> {
    let progress = Progress::start("trying the program", style);
    program.run_trial(workload, nodes, is_search, &INTERRUPTED, &|phase| progress.set_message(phase))
}

/// Runs the trials for a campaign, and returns an evaluator that also has the program's mode.
pub(crate) fn campaign_evaluator<'a>(
    program: Program,
    base: &Evaluator<'a>,
    style: Style,
) -> Result<Evaluator<'a>, Error> {
    run_trial(program, Workload::LinKv, None, true, style)?.evaluator(base, style)
}

/// Describes the progress of this process's program, if it has one.
pub(crate) fn progress() -> Option<String> {
    PROGRESS.get().map(ToString::to_string)
}

/// Fails if the trial has shown that the program's nodes do not start, so that every run of a search would fail alike.
pub(crate) fn ensure_start_succeeded(criterion: Criterion, style: Style) -> Result<(), CliError> {
    let Some(failure) = PROGRESS.get().and_then(|progress| progress.failed_start(style)) else {
        return Ok(());
    };
    let message = format!("the program's nodes do not start, so no seed was run\n{}", failure.trim_end());
    let context = (criterion == Criterion::Guarantees).then_some(Context::Campaign);
    Err(CliError::Message(Exit::of(Some(Failure::Run), &[context]), message.into()))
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

/// Opens the scenario of a request, and makes the program one of its strategies.
pub(super) fn load(request: Request<'_>, program: Program, output: &Output) -> Result<Loaded, CliError> {
    let style = output.style;
    let Request { scenario, mut flags, chaos, placement, changes, .. } = request;
    let lists_strategies = !flags.strategies.is_empty();
    let open = |flags: &Flags, table| source::open_or_build(scenario, flags, chaos, table, output);
    let mut program = program.trust(changes);
    output.notify_all(program.lockstep_notice());
    if scenario.is_none() && !flags.strategies.iter().any(|name| name == NAME) {
        flags.strategies.push(NAME.to_owned());
    }
    let selects_variants = !flags.strategies.is_empty();
    let table =
        if scenario.is_some() { crate::strategies() } else { program.provisional_table(crate::strategies()) };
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
        program = run_trial(program, workload, Some(&source.scenario.cluster.nodes), chaos.is_set(), style)?;
    }
    if source.program_variants().next().is_none() {
        output.notify_all(inapplicability(&source));
        if placement == Placement::BesideVariants && !selects_variants {
            // As a flag, the list also gives `run` these variants in a replay.
            flags.strategies.extend(source.scenario.variants.iter().map(|variant| variant.name.clone()));
        }
    }
    let mut replaced_paths = Vec::new();
    if flags.strategies.is_empty() {
        let original = source.clone();
        program.configure(&mut source, style)?;
        for change in changes.iter().filter(|change| change.path.contains("strategy.")) {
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

impl From<Error> for CliError {
    fn from(error: Error) -> Self {
        match error {
            Error::Directory(_) => {
                Self::usage(error.diagnostic()).with_hint("pass the path of an executable to `--bin`")
            }
            Error::NeedsVirtualTime => Self::usage("`--live` cannot be used with clock or pause faults")
                .with_hint("these faults require virtual time; remove them, or omit `--live`"),
            Error::NoSeeds => Self::Message(Exit::Empty, error.diagnostic()),
            Error::Interrupted => Self::Message(Exit::Interrupted, error.diagnostic()),
            _ => Self::usage(error.diagnostic()),
        }
    }
}
