//! `anachron campaign`: a sweep in which only a broken guarantee is a failure.

use std::ffi::{OsStr, OsString};
use std::path::Path;

use anachron::scenarios::{Flags, MissingGenerator, built_in};
use anachron::studies::CampaignOptions;
use anachron::sweeps::{Criterion, Error, Mismatch, Recorded, StopAt};

use super::sweep::report::Requested;
use super::sweep::search::{Examples, Search, Target, View};
use super::sweep::{Subject, saved};
use crate::args::{CampaignArgs, ChaosArg, DEFAULT_SEEDS, VariedParameter};
use crate::exit::{CliError, Exit};
use crate::output::Output;
use crate::output_target::Kind;
use crate::program::{self, Placement};
use crate::study;

/// The directory for shrunk failures if `--time` is given without `--cases`.
const DEFAULT_CASES: &str = "failures";

/// Runs a campaign, prints its results, and writes any shrunk failures and reports.
pub(crate) fn campaign(args: &CampaignArgs, output: &mut Output) -> Result<Exit, CliError> {
    let html = args.report.as_deref().filter(|path| report_kind(path) == Kind::Html);
    let markdown = args.report.as_deref().filter(|_| html.is_none());
    super::sweep::set_detail(args.verbose, output);
    let requested = Requested {
        command: "campaign",
        html,
        markdown,
        junit: args.junit.as_deref(),
        plot: args.plot.as_deref(),
        style: &args.style,
        summaries: args.tables.summaries.as_deref(),
        is_strict: args.strict,
    };
    let is_named = !args.mode.is_empty() || !args.flags.to_flags().strategies.is_empty();
    let default_seeds =
        if is_named && args.program.bin.is_none() { CampaignOptions::default().seeds } else { DEFAULT_SEEDS };
    let mut options = args.search.options(args.seeds.selected(), default_seeds)?;
    options.limits = args.budget.limits();
    let cases = args.cases.as_deref().or(options.time.map(|_| Path::new(DEFAULT_CASES)));

    let subject = subject(args);
    options.accepted_warnings = subject.accepted_warnings();
    let mut target = target(args, subject, output)?;
    let mut view = View::default();
    if let Target::Modes { settings, .. } = &mut target {
        settings.shrinks = cases.is_some();
    } else {
        options.criterion = Criterion::Guarantees;
        options.chaos = true;
        options.stop_at = options.stop_at.map(|_| StopAt::BrokenGuarantee);
        options.injected_bugs.extend(args.bug.clone());
        options.variants.clone_from(&args.variant);
        options.parameters = args.vary.iter().map(VariedParameter::to_parameter).collect();
        if args.mode.is_empty() && args.flags.to_flags() == Flags::default() && args.program.bin.is_none() {
            view = View::take_from(&mut options);
        }
    }
    output.layout.omits_exercised = !args.verbose && args.program.bin.is_none();
    Search { target, options, view, requested, cases, examples: Examples::None }.run(output)
}

/// Returns the kind of report that the extension of `path` asks for.
pub(crate) fn report_kind(path: &Path) -> Kind {
    let extension = path.extension().unwrap_or_default();
    if Kind::Html.extensions().iter().any(|html| extension.eq_ignore_ascii_case(html)) {
        Kind::Html
    } else {
        Kind::Markdown
    }
}

/// Returns the arguments that describe a scenario, apart from the names, which may be modes.
fn subject(args: &CampaignArgs) -> Subject<'_> {
    Subject {
        scenario: None,
        flags: args.flags.to_flags(),
        lists: args.flags.lists(),
        set: &args.set,
        vary: &args.vary,
        chaos: &ChaosArg::SET,
        program: &args.program,
        placement: Placement::Alone,
    }
}

/// Interprets the names and flags, or else the file that is resumed.
fn target<'a>(args: &'a CampaignArgs, mut subject: Subject<'a>, output: &Output) -> Result<Target, CliError> {
    let names: Vec<&OsString> =
        args.mode.iter().filter(|name| args.program.bin.is_none() || *name != program::NAME).collect();
    let are_modes = study::evaluator().modes_named(&names).is_ok();
    if let [name] = &args.mode[..]
        && !are_modes
        && is_scenario(name)
    {
        subject.scenario = Some(name);
    }
    let mut settings = CampaignOptions::default();
    let generator = args.chaos.generator().or(args.generator);
    settings.generator = generator.unwrap_or_default();
    settings.bug.clone_from(&args.bug);

    if subject.is_unspecified()
        && args.mode.is_empty()
        && !args.all
        && let Some((path, results)) = args.search.saved()?
    {
        if let Recorded::Modes(recorded) = results.recorded() {
            settings.generator =
                generator.unwrap_or(MissingGenerator::find_stored(&recorded.generator).map_err(Error::from)?);
            settings.bug = settings.bug.or(recorded.bug.clone());
            let names: Vec<OsString> = results.variants().into_iter().map(OsString::from).collect();
            return select_modes(args, &names, settings, output);
        }
        if args.generator.is_some() || results.rows().all(|row| row.broken_guarantees().is_none()) {
            let mismatch = Mismatch::Command { is_campaign: false };
            return Err(Error::ResumeMismatch { path: path.to_owned(), mismatch }.into());
        }
        let source = saved::require(path, &results, "resume", (&args.program, subject.placement), output)?;
        return Ok(Target::Scenario(Box::new(source)));
    }

    let is_strategy = |name: &&OsString| Flags::is_strategy(&name.to_string_lossy(), crate::strategies());
    let are_strategies = !are_modes && settings.generator.is_chaos() && names.iter().all(is_strategy);
    if subject.is_unspecified() && !are_strategies {
        return select_modes(args, &args.mode, settings, output);
    }
    if !settings.generator.is_chaos() {
        return Err(CliError::usage("only the generator `chaos` takes a scenario or its flags")
            .with_hint("remove `--generator`"));
    }
    if subject.scenario.is_none() {
        subject.flags.strategies.extend(args.mode.iter().map(|mode| mode.to_string_lossy().into_owned()));
    }
    if args.all
        || subject.scenario.is_none() && subject.flags.strategies.is_empty() && args.program.bin.is_none()
    {
        return Err(CliError::usage(
            "these flags need a mode or a scenario, and cannot be used with `--all`",
        )
        .with_hint("for example, `anachron campaign raft --nodes 5`"));
    }
    Ok(Target::Scenario(Box::new(subject.load(output)?)))
}

fn is_scenario(name: &OsStr) -> bool {
    let path = Path::new(name);
    path.extension().is_some() || path.exists() || name.to_str().and_then(built_in).is_some()
}

/// Returns the named modes and the program's. An empty list stands for the default ones.
fn select_modes(
    args: &CampaignArgs,
    names: &[OsString],
    settings: CampaignOptions,
    output: &Output,
) -> Result<Target, CliError> {
    if !args.variant.is_empty() {
        return Err(CliError::usage("`--variant` needs a scenario").with_hint(
            "name the modes to test, or select from a saved campaign with `anachron merge --variant`",
        ));
    }
    let mut evaluator = study::evaluator();
    evaluator.limits = args.budget.limits();
    let program = args.program.to_program()?;
    let others: Vec<&OsString> =
        names.iter().filter(|name| program.is_none() || *name != program::NAME).collect();
    let mut modes = evaluator.modes_named(&others)?;
    if modes.is_empty() && (program.is_none() || args.all) {
        modes = evaluator.modes();
        // Some bugs show only in a mode whose histories cannot be checked.
        modes.retain(|(_, mode)| {
            args.all || settings.generator.is_chaos() || args.bug.is_some() || mode.promise.is_checkable()
        });
    }
    if let Some(program) = program {
        output.notify_all(program.lockstep_notice());
        evaluator = program::campaign_evaluator(program, &evaluator, output.style)?;
        modes.extend(evaluator.modes_named(&[program::NAME])?);
    }
    Ok(Target::Modes { evaluator: Box::new(evaluator), modes, settings })
}
