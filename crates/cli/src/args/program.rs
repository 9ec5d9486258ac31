//! The options that select a node program, shared by every command that takes `--bin`.

use std::ffi::OsString;
use std::path::{Path, PathBuf};

use anachron::scenarios::{Source, built_in};
use clap::Args;
use clap::error::{ContextKind, ContextValue, ErrorKind};

use super::Command;

/// The heading of these options in `--help`.
pub(super) const HEADING: &str = "Node program";

/// A node program.
#[derive(Args, Debug)]
pub(crate) struct ProgramArgs {
    /// Node program to run; its arguments follow `--`
    ///
    /// The program must implement the Maelstrom protocol. In a scenario, it is the strategy `program`.
    #[arg(long, value_name = "PROGRAM", help_heading = HEADING)]
    pub bin: Option<PathBuf>,
    /// Run the program in virtual time without the supervisor, as on macOS, Windows and Arm
    ///
    /// The program must take its time from Anachron's lockstep protocol, as the assignments' runtime does. This is the default
    /// where the supervisor is unavailable.
    #[arg(long, requires = "bin", help_heading = HEADING)]
    pub lockstep: bool,
    /// Use these results of the program's trial runs, instead of repeating them
    ///
    /// Replay commands have this option. Omit it if the program's timeouts or its use of the disk have changed.
    #[arg(long, value_name = "RESULTS", requires = "bin", help_heading = HEADING)]
    pub trial: Option<String>,
    #[command(flatten)]
    pub environment: super::environment::EnvironmentArgs,
    /// One argument for the program, for callers that append further options
    #[arg(id = "arg", long = "arg", value_name = "ARG", requires = "bin", hide = true)]
    pub arguments: Vec<OsString>,
}

/// Rewrites the words after `--` as `--arg` options if there is a program, so that none is taken for a scenario or a mode.
pub(super) fn name_arguments(mut words: Vec<OsString>) -> Vec<OsString> {
    let Some(separator) = words.iter().position(|word| word == "--") else { return words };
    let is_bin = |word: &OsString| word == "--bin" || word.as_encoded_bytes().starts_with(b"--bin=");
    let matches = super::command().ignore_errors(true).try_get_matches_from(&words[..separator]);
    let name = matches.as_ref().ok().and_then(|matches| matches.subcommand_name());
    // These commands have no other positional argument after `--`.
    if !words[..separator].iter().any(is_bin) || matches!(name, None | Some("test" | "grade")) {
        return words;
    }
    words.remove(separator);
    for word in &mut words[separator..] {
        *word = [OsString::from("--arg="), std::mem::take(word)].into_iter().collect();
    }
    words
}

/// Gives the program the arguments that some commands also accept without `--`.
pub(super) fn collect_arguments(command: &mut Command) {
    let (program, positional, scenario) = match command {
        Command::Run(args) => (&mut args.program, &mut args.arguments, Some(&mut args.scenario)),
        Command::Shrink(args) => (&mut args.program, &mut args.arguments, Some(&mut args.scenario)),
        #[cfg(feature = "programs")]
        Command::Test(args) => (&mut args.program, &mut args.arguments, None),
        _ => return,
    };
    program.arguments.splice(0..0, std::mem::take(positional));
    // The scenario itself may follow `--`.
    let is_scenario = |word: &OsString| {
        word.to_str().and_then(built_in).is_some() || Path::new(word).is_file() && Source::load(word).is_ok()
    };
    if let Some(scenario @ None) = scenario
        && program.arguments.first().is_some_and(is_scenario)
    {
        *scenario = Some(program.arguments.remove(0));
    }
}

/// Replaces the error for an unknown command with a hint, if Maelstrom has that command.
pub(super) fn explain_maelstrom_command(error: clap::Error) -> clap::Error {
    let message = match error.get(ContextKind::InvalidSubcommand) {
        Some(ContextValue::String(name)) if name == "analyze" => {
            "Maelstrom's `analyze` command is not supported\n\
             hint: for `lin-kv` and transactions, run the test with `--history FILE`, then run `anachron check FILE`\n"
        }
        Some(ContextValue::String(name)) if name == "demo" => {
            "Maelstrom's `demo` command is not supported\n\
             hint: to create and test a working node, run `anachron new my-node --node python`\n\
             hint: in a copy of Maelstrom, run `anachron test -w echo --bin demo/ruby/echo.rb`\n"
        }
        Some(ContextValue::String(name)) if name == "doc" => {
            "Maelstrom's `doc` command is not supported\n\
             hint: run `anachron help test`, or see docs/node-programs.md\n"
        }
        _ => return error,
    };
    clap::Error::raw(ErrorKind::InvalidSubcommand, crate::with_program_name(message))
}
