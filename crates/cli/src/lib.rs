//! The `anachron` command line: parses arguments, calls the [`anachron`] library and prints the results.
//!
//! [`main_with`] builds the same command line with additional strategies:
//!
//! ```no_run
//! # static STRATEGIES: [anachron::strategy::StrategyEntry; 0] = [];
//! fn main() -> std::process::ExitCode {
//!     anachron_cli::main_with(&STRATEGIES)
//! }
//! ```
//!
//! Results go to stdout. Progress, warnings and errors go to stderr.
//!
//! # Source files
//!
//! | Topic | Location |
//! |---|---|
//! | Arguments | `args.rs` |
//! | Commands | `commands/` |
//! | Exit codes | `exit.rs` |

// Some helpers serve only optional commands. The build with all features finds the code that is really unused.
#![cfg_attr(
    not(all(
        feature = "artefacts",
        feature = "clusters",
        feature = "programs",
        feature = "shell",
        feature = "site"
    )),
    allow(dead_code, unused_imports)
)]

#[cfg(unix)]
mod allocator;
mod args;
mod ci;
mod commands;
mod diagnostic;
mod exit;
mod features;
mod interrupt;
mod memory_guard;
mod output;
mod output_target;
mod program;
mod progress;
mod report_target;
mod single_run;
mod source;
mod stale_results;
mod study;

use std::io::Write as _;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;
use std::process::ExitCode;
use std::sync::OnceLock;

use anachron::Diagnostic;
use anachron::memory::memory_allowance;
use anachron::strategy::StrategyEntry;
use anachron::studies::strategy_table;
use args::{Cli, Command};
use clap::error::ContextKind;
use exit::{CliError, Exit};
use output::Output;
use stale_results::Requested;

/// The name of the standard executable.
const DEFAULT_NAME: &str = "anachron";

/// The strategies available to commands. Set once, by [`main_with`].
static STRATEGIES: OnceLock<Vec<StrategyEntry>> = OnceLock::new();

/// The executable's file name. Set only if the executable has custom strategies.
static CUSTOM_NAME: OnceLock<String> = OnceLock::new();

/// Returns the built-in strategies, followed by those passed to [`main_with`].
fn strategies() -> &'static [StrategyEntry] {
    STRATEGIES.get_or_init(|| strategy_table(&[]).expect("built-in names are unique"))
}

/// Returns the name to use for this program in help texts and hints.
fn program_name() -> &'static str {
    CUSTOM_NAME.get().map_or(DEFAULT_NAME, String::as_str)
}

/// Substitutes this executable's name for `anachron` in the commands that `text` suggests, because `anachron`
/// lacks the custom strategies.
fn with_program_name(text: &str) -> String {
    ["`", "  ", "| ", "&& "].iter().fold(text.to_owned(), |text, prefix| {
        text.replace(&format!("{prefix}{DEFAULT_NAME} "), &format!("{prefix}{} ", program_name()))
    })
}

/// Returns the definitions of all commands and options.
#[doc(hidden)] // for the tests and the generated manual
pub fn definitions() -> clap::Command {
    args::command()
}

/// Runs the command line with the built-in strategies.
pub fn main() -> ExitCode {
    main_with(&[])
}

/// Runs the command line with `custom` strategies in addition to the built-in ones.
///
/// Scenario files can name these strategies, and `campaign`, `matrix`, `mutants` and `compare` can name their modes and bugs. Help
/// texts and replay commands use the name of the running executable. If two strategies or two modes have the same name, every
/// command fails with exit code 70.
///
/// Call this once, from `main`: it handles signals, and may re-execute or terminate the process.
pub fn main_with(custom: &[StrategyEntry]) -> ExitCode {
    #[cfg(unix)]
    allocator::configure(!custom.is_empty());
    anachron::strategy::watchdog::on_give_up(|step| {
        output::diagnose(
            &Diagnostic::new(format!("error: {step}"))
                .with_hint("replay that seed with `run` in a debugger, and interrupt it to see the loop"),
        );
        std::process::exit(Exit::Undecided as i32);
    });
    let exit = register_strategies(custom).and_then(|()| parse_and_run()).unwrap_or_else(report_failure);
    if std::env::var_os("ANACHRON_TEST_COUNT_PARSES").is_some() {
        use anachron::scenarios::counts::{PARSED, RESOLVED};
        output::status(&format!("scenarios parsed and resolved: {} {}", PARSED.get(), RESOLVED.get()));
    }
    match exit {
        Exit::Interrupted => interrupt::terminate(),
        Exit::Success => {}
        _ => Requested::of_process().remove_stale_results(),
    }
    exit.into()
}

fn register_strategies(custom: &[StrategyEntry]) -> Result<(), CliError> {
    let table = strategy_table(custom)?;
    STRATEGIES.get_or_init(|| table);
    let invoked_as = std::env::args_os().next().filter(|_| !custom.is_empty());
    if let Some(name) = invoked_as.as_ref().and_then(|path| Path::new(path).file_name()?.to_str()) {
        CUSTOM_NAME.get_or_init(|| name.to_owned());
    }
    Ok(())
}

fn parse_and_run() -> Result<Exit, CliError> {
    let cli = match args::parse(std::env::args_os()) {
        Ok(cli) => cli,
        Err(mut error) if error.use_stderr() => {
            let suggestion = suggested_command();
            if suggestion.is_some() {
                // A similar spelling, such as `--trace` for `--crash`, would only distract.
                for kind in [
                    ContextKind::SuggestedArg,
                    ContextKind::SuggestedSubcommand,
                    ContextKind::Suggested,
                    ContextKind::Usage,
                ] {
                    error.remove(kind);
                }
            }
            // A failure to write to stderr cannot be reported.
            let _ = error.print();
            suggestion.iter().flatten().for_each(|hint| output::hint(hint));
            let notice = CliError::usage(args::describe_error(&error)).notice("no-result");
            Requested::of_process().report_error(notice.expect("a usage error is a failure"));
            return Ok(Exit::Usage);
        }
        Err(help) => {
            help.print()?;
            std::io::stdout().flush()?;
            return Ok(Exit::Success);
        }
    };
    interrupt::install_handler();
    let mut output = Output::new(&cli.output);
    if cli.command.as_ref().is_some_and(Command::writes_files) {
        output.outlive_stdout();
    }
    let result = catch_unwind(AssertUnwindSafe(|| dispatch(&cli, &mut output))).map_err(|_| {
        CliError::internal("internal error")
            .with_hint("this is a bug; please report it and include the output above")
    })?;
    // Flush partial results even if the command failed. The command's error takes precedence over a flush error.
    let flushed = program::print_first_exit(cli.command.as_ref(), result.as_ref().ok().copied(), &mut output)
        .and_then(|()| output.release());
    output.notify_all(program::observations());
    let exit = result.map_err(|error| {
        let suggestion = error.is_usage().then(suggested_command).flatten();
        suggestion.into_iter().flatten().fold(error, CliError::with_hint)
    })?;
    flushed?;
    // An error matters more than a closed pipe, which a pipeline may treat as harmless.
    let is_result = !matches!(exit, Exit::Usage | Exit::Internal | Exit::Interrupted);
    Ok(if is_result && output.is_stdout_closed() { Exit::BrokenPipe } else { exit })
}

/// Reports the error that ends the command, also to CI, and returns its exit code.
fn report_failure(error: CliError) -> Exit {
    let notice = error.notice("no-result");
    let exit = error.report();
    if let Some(notice) = notice {
        Requested::of_process().report_error(notice);
    }
    exit
}

/// Returns a hint with the command that this process's invalid arguments probably mean.
fn suggested_command() -> Option<Vec<String>> {
    let arguments: Option<Vec<String>> =
        std::env::args_os().skip(1).map(|word| word.into_string().ok()).collect();
    args::suggest(&arguments?)
}

/// Returns the free memory that a command needs in order to start.
fn required_memory_mib(command: &Command) -> usize {
    match command {
        Command::Site(_) => 112,
        Command::Shrink(_) | Command::Mutants(_) => 64,
        Command::Campaign(_) | Command::Matrix(_) => 24,
        Command::List(_)
        | Command::Explain(_)
        | Command::New(_)
        | Command::Completions(_)
        | Command::Man(_) => 0,
        _ => 8,
    }
}

fn dispatch(cli: &Cli, output: &mut Output) -> Result<Exit, CliError> {
    let needed = cli.command.as_ref().map_or(0, required_memory_mib);
    if needed > memory_allowance() >> 20 {
        let message = format!("not enough memory: this command needs {needed} MiB of free memory");
        return Err(
            CliError::internal(message).with_hint("free some memory, or raise the process's memory limit")
        );
    }
    // The checker keeps to its own limit.
    if needed > 0
        && !matches!(
            cli.command,
            Some(Command::Check(_) | Command::Verify(_) | Command::Cluster(_) | Command::Test(_))
        )
    {
        memory_guard::start();
    }
    match &cli.command {
        None => commands::welcome(output),
        Some(Command::Run(args)) => commands::run::run(args, output),
        #[cfg(feature = "programs")]
        Some(Command::Test(args)) => commands::test::test(args, output),
        #[cfg(feature = "programs")]
        Some(Command::Serve(args)) => commands::serve::serve(args, output),
        Some(Command::Check(args)) => commands::check::check(args, output),
        #[cfg(feature = "clusters")]
        Some(Command::Cluster(args)) => commands::cluster::cluster(args, output),
        #[cfg(feature = "programs")]
        Some(Command::Grade(args)) => commands::grade::grade(args, output),
        Some(Command::Verify(args)) => commands::verify::verify(args, output),
        Some(Command::List(args)) => commands::list::list(args, output),
        Some(Command::Explain(args)) => commands::explain::explain(args, output),
        Some(Command::Catalogue(args)) => commands::catalogue::catalogue(args, output),
        Some(Command::New(args)) => commands::new::new(args, output),
        #[cfg(feature = "site")]
        Some(Command::Site(args)) => commands::site::site(args, output),
        Some(Command::Explore(args)) => commands::explore::explore(args, output),
        Some(Command::Sweep(args)) => commands::sweep::sweep(args, output),
        Some(Command::Compare(args)) => commands::compare::compare(args, output),
        #[cfg(feature = "artefacts")]
        Some(Command::Artefact(args)) => commands::artefact::artefact(args, output),
        Some(Command::Merge(args)) => commands::merge::merge(args, output),
        Some(Command::Mutants(args)) => commands::mutants::mutants(args, output),
        #[cfg(feature = "artefacts")]
        Some(Command::Reproduce(args)) => commands::reproduce::reproduce(args, output),
        Some(Command::Shrink(args)) => commands::shrink::shrink(args, output),
        Some(Command::Campaign(args)) => commands::campaign::campaign(args, output),
        Some(Command::Matrix(args)) => commands::matrix::matrix(args, output),
        #[cfg(feature = "shell")]
        Some(Command::Completions(args)) => commands::shell::completions(args, output),
        #[cfg(feature = "shell")]
        Some(Command::Man(args)) => commands::shell::man(args, output),
        #[cfg(not(all(
            feature = "artefacts",
            feature = "clusters",
            feature = "programs",
            feature = "shell",
            feature = "site"
        )))]
        Some(_) => unreachable!("the parser refuses the commands that this build lacks"),
    }
}
