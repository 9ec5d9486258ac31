//! Loads the scenario named on the command line, reports its notices, and adds hints to its errors.

use std::ffi::OsStr;
use std::path::{Path, PathBuf};

use anachron::Variant;
use anachron::scenarios::{self, Error, Flags, Source, Suggestion, replaced_options};
pub(crate) use anachron::scenarios::{quote, quote_path};
use anachron::strategy::StrategyEntry;
use anachron::sweeps::{self};
use anachron_report::notice::Notice;
use anachron_report::{Style, text};

use crate::args::ChaosArg;
use crate::diagnostic::scenario_errors;
use crate::exit::{CliError, Exit};
use crate::interrupt::exit_on_signal;
use crate::output::Output;

/// The maximum number of related scenarios to list for an unknown name.
const MAX_RELATED: usize = 3;

/// What follows the path of a sweep file to name its copy of the scenario.
const COPY_SUFFIX: &str = ":scenario";

/// Loads a scenario that may use any strategy of this executable.
pub(crate) fn open(name: &OsStr, output: &Output) -> Result<Source, Error> {
    open_with(name, crate::strategies(), output)
}

fn open_with(name: &OsStr, table: &'static [StrategyEntry], output: &Output) -> Result<Source, Error> {
    let style = output.style;
    if let Some(file) = sweep_file_of_copy(name.as_ref()) {
        let mut source =
            sweeps::open_scenario_copy(file, table).map_err(|error| Error::Flag(error.diagnostic()))?;
        source.executable = executable(style);
        source.name = quote(name, style);
        return Ok(source);
    }

    // The file may be a pipe, and reading one can block, so let a signal exit immediately.
    let mut source = exit_on_signal(|| Source::load_with(name, table))?;
    source.executable = executable(style);
    if source.name == quote_path(Path::new(name), Style::default()) {
        source.name = quote_path(Path::new(name), style);
        // A replay command cannot read a pipe again.
        if Path::new(name).exists()
            && source.file == name.to_string_lossy()
            && !is_readable_again(name.as_ref())
        {
            source.name = quote(on_one_line(&source.canonical_text()).as_ref(), style);
        }
    }
    let is_built_in_script = source.scenario.has_steps() && !Path::new(name).exists();
    if let Some(entry) = table.iter().find(|entry| is_built_in_script && name == entry.name) {
        let name = entry.name;
        output.notify(
            Notice::note("built-in-script", format!("`{name}` is a built-in script"))
                .with_hint(format!("to test the strategy, pass `--strategy {name}` instead")),
        );
    }
    output.notify_all(source.engine_warning().map(|text| Notice::note("older-engine", text)));
    Ok(source)
}

/// Returns the name by which commands load the copy of a scenario that a sweep file holds.
pub(crate) fn copy_name(sweep_file: &Path) -> PathBuf {
    let mut name = sweep_file.as_os_str().to_owned();
    name.push(COPY_SUFFIX);
    name.into()
}

/// The inverse of [`copy_name`]. A file that has the whole name takes precedence.
pub(crate) fn sweep_file_of_copy(name: &Path) -> Option<&Path> {
    let file = name.to_str()?.strip_suffix(COPY_SUFFIX)?;
    if name.exists() { None } else { Some(Path::new(file)) }
}

/// Returns whether another process finds the same contents at a path. A standard stream is a regular file if it is redirected.
pub(crate) fn is_readable_again(path: &Path) -> bool {
    path.is_file() && !["/dev/stdin", "/dev/stdout", "/dev/fd"].iter().any(|stream| path.starts_with(stream))
}

/// Returns JSON without its layout, because a replay command may have it in place of a path. Invalid text becomes empty.
pub(crate) fn on_one_line(text: &str) -> String {
    let parsed = serde_json::from_str(text.trim_start_matches('\u{feff}'));
    parsed.as_ref().map(serde_json::Value::to_string).unwrap_or_default()
}

/// Loads the named scenario, or builds one from the flags. Also returns the flags that are still to be applied.
pub(crate) fn open_or_build(
    name: Option<&OsStr>,
    flags: &Flags,
    chaos: &ChaosArg,
    table: &'static [StrategyEntry],
    output: &Output,
) -> Result<(Source, Flags), Error> {
    if let Some(name) = name {
        let mut source = open_with(name, table, output)?;
        source.use_saved_delays(flags);
        output.notify_all(replaced_options(&source, &flags.strategies));
        return Ok((source, flags.clone()));
    }
    let mut source = flags.to_source(table)?;
    source.executable = executable(output.style);
    let faults = &source.scenario.fault_plan;
    if faults.clock_drift_ppm().is_none() && flags.has_typical_drift() {
        output.notify(
            Notice::note("slight-drift", "the fault `clock-drift` is brief and at most 1%").with_hint(
                "for drift that can break a lease, use `--clock-drift 80% --faults leader-isolate`",
            ),
        );
    }
    if !chaos.is_set()
        && source.scenario.variants.len() > 1
        && faults.has_recurring()
        && usize::from(faults.max_crashed) < source.scenario.cluster.nodes.len()
    {
        let text = "in every variant, only a minority of the nodes ever crashes, because one strategy keeps its log in memory";
        output
            .notify(Notice::note("minority-crashes", text).with_hint(
                "to crash any node of the others, run them without that strategy (`viewstamped`)",
            ));
    }
    Ok((source, Flags::default()))
}

/// Formats an option that a hint suggests, so that it can be pasted into a shell.
pub(crate) fn option(name: &str, value: &str) -> String {
    format!("`--{name} {}`", quote(value.as_ref(), Style::default()))
}

/// Returns the shell-quoted executable name for suggested commands. This is the running executable's name if it has
/// custom strategies, which `anachron` itself cannot run.
pub(crate) fn executable(style: Style) -> String {
    quote(crate::program_name().as_ref(), style)
}

/// Returns a note if a variant's options probably do not have the intended effect.
pub(crate) fn option_notice(variant: &Variant) -> Option<Notice> {
    let entry = crate::strategies().iter().find(|entry| entry.name == variant.strategy.name)?;
    Some(Notice::note("doubtful-options", entry.option_warning(&variant.strategy)?))
}

impl From<Error> for CliError {
    fn from(error: Error) -> Self {
        let usage = Self::usage(error.diagnostic());
        match error {
            Error::NotFound { name, suggestion } => {
                let advice = match suggestion {
                    Some(Suggestion::Anomaly(name)) => format!("; try `anachron explain {name}`"),
                    Some(Suggestion::Strategy(name)) => format!("; try `anachron list --strategies {name}`"),
                    _ => String::new(),
                };
                let Self::Message(_, message) = usage else { return usage };
                let mut related = scenarios::related(&name);
                related.retain(|&id| suggestion != Some(Suggestion::Scenario(id)));
                related.truncate(MAX_RELATED);
                let mut error = Self::usage(message.followed_by(advice));
                if !related.is_empty() {
                    error = error.with_hint(format_args!("related scenarios: `{}`", related.join("`, `")));
                }
                error.with_hint("run `anachron list` to see all scenarios, or `anachron list course` for the course's")
            }
            Error::NoDirectory { .. } | Error::NoScenarios { .. } => Self::Message(Exit::Empty, error.diagnostic()),
            Error::Read { path, source } => Self::unreadable(&path, &source),
            Error::Invalid { name, .. }
                if std::path::Path::new(&name).extension().is_some_and(|extension| extension == "toml") =>
            {
                Self::usage(format!("`{name}` is not a scenario: scenario files are JSON")).with_hint(
                    format_args!(
                        "to run a cluster file, use `anachron cluster {name}`; add `--shrink FILE` to minimize a failure"
                    ),
                )
            }
            // There is no file whose lines could be shown.
            Error::Invalid { name, errors } if name.starts_with("--") || name.get(1..3) == Some("{\"") => {
                let describe = |error: &scenarios::ScenarioError| error.diagnostic.clone().within(&error.path);
                Self::usage(Error::Flag(errors.first().map(describe).unwrap_or_default()).diagnostic())
            }
            Error::Invalid { name, errors } => Self::usage(scenario_errors(&name, &errors)),
            Error::UnknownBug { strategy, available, .. } if !available.is_empty() => usage.with_hint(
                format_args!("run `anachron list --strategies {strategy}` to see its injectable bugs"),
            ),
            Error::ProgramRequired { .. } => {
                usage.with_hint("specify it with `--bin`, for example `--bin ./node`")
            }
            Error::OutOfMemory { runs: 1, .. } => {
                Self::internal(error).with_hint("reduce the number of operations")
            }
            Error::OutOfMemory { .. } => {
                Self::internal(error).with_hint("use `--threads 1` to run one at a time")
            }
            _ => usage,
        }
    }
}

/// Formats user input for an error message: in backticks, with control characters escaped.
pub(crate) fn backticked(input: &OsStr) -> String {
    format!("`{}`", text::sanitize(&input.to_string_lossy(), Style::default()))
}
