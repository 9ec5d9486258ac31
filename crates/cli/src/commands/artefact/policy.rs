//! The commands and options that an artefact may use.
//!
//! An artefact is untrusted input, so anything that is not listed here is rejected. The decision is based on the parsed
//! arguments, which makes it independent of spelling: `--bin sh`, `--bin=sh` and any alias are the same option.
//!
//! Before listing an option, make sure that it cannot start a program, and give it the right [`Role`] if it names a file.

use std::ffi::OsStr;

use clap::parser::ValueSource;
use clap::{Arg, CommandFactory as _};

use super::sandbox::check_path;
use crate::args::Cli;
use crate::target::shown;
use Role::{Input, Output, Scenario, Value};

/// How a command uses an argument.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Role {
    /// A switch, or a value that is never used as a path.
    Value,
    /// A built-in scenario, or a scenario file, which may refer to further files.
    Scenario,
    /// A file to read.
    Input,
    /// A file or directory to write.
    Output,
}

/// Argument IDs (the field names in [`crate::args`]), grouped by role.
type Arguments = &'static [(Role, &'static [&'static str])];

/// Output and resource options, which mean the same in every command that has them.
const COMMON: Arguments =
    &[(Value, &["output", "color", "ascii", "width", "verbose", "time", "memory", "threads"])];

const COMMANDS: [(&str, Arguments); 11] = [
    (
        "run",
        &[
            (Scenario, &["story"]),
            (Output, &["report", "history", "trace"]),
            (Value, &["variant", "seed", "expect", "expect_run", "engine", "set", "weaken", "measure"]),
            (Value, &["define", "self_check", "verify", "levels", "whole", "steps", "small"]),
        ],
    ),
    (
        "sweep",
        &[
            (Scenario, &["story"]),
            (Output, &["plot", "out", "resume"]),
            (Value, &["seeds", "variant", "vary", "set", "against", "weaken", "measure", "define", "expect"]),
            (Value, &["until_violation", "fail_fast", "replace", "every_run", "shard"]),
            (Value, &["label", "axis", "title"]),
        ],
    ),
    ("compare", &[(Scenario, &["story"]), (Output, &["plot"]), (Value, &["mode", "seeds"])]),
    (
        "merge",
        &[(Input, &["files"]), (Output, &["out", "plot"]), (Value, &["replace", "label", "axis", "title"])],
    ),
    (
        "check",
        &[
            (Input, &["files"]),
            (Output, &["certificate", "report"]),
            (Value, &["model", "initial", "lag", "expect", "levels", "small", "explain", "verify"]),
            (Value, &["input_format", "keys", "names", "failed_cas", "negative_balances"]),
        ],
    ),
    ("campaign", &[(Output, &["report"]), (Value, &["mode", "all", "weakening", "seeds"])]),
    ("matrix", &[(Output, &["report"]), (Value, &["mode", "seeds"])]),
    (
        "explore",
        &[
            (Scenario, &["story"]),
            (Output, &["out"]),
            (
                Value,
                &["variant", "timeouts", "crashes", "clocks", "in_order", "only_clients", "set", "weaken"],
            ),
        ],
    ),
    (
        "mutants",
        &[(Output, &["cases", "report"]), (Value, &["weakening", "seeds", "most_seeds", "most_runs"])],
    ),
    ("shrink", &[(Scenario, &["story"]), (Output, &["out"]), (Value, &["seed", "variant", "most_runs"])]),
    ("catalogue", &[(Scenario, &["filter"]), (Output, &["junit"]), (Value, &["most_seeds"])]),
];

/// A command line that an artefact may run.
#[derive(Default, Debug)]
pub(super) struct Approved {
    /// Scenario arguments. Those that name a built-in scenario are not files.
    pub scenarios: Vec<String>,
    /// The other files that the command reads.
    pub inputs: Vec<String>,
    /// Whether the command line has `--width`.
    pub has_width: bool,
}

/// Checks a command line, including the program name, against the allow-list.
pub(super) fn approve(words: &[String]) -> Result<Approved, String> {
    approve_with(Cli::command(), words)
}

fn approve_with(mut cli: clap::Command, words: &[String]) -> Result<Approved, String> {
    let matches = cli.try_get_matches_from_mut(words).map_err(|error| describe(&error))?;
    let hint = format!("hint: the allowed commands are {}", COMMANDS.map(|(name, _)| name).join(", "));
    let (name, matches) = matches.subcommand().ok_or_else(|| format!("missing command\n{hint}"))?;
    let Some((_, allowed)) = COMMANDS.iter().find(|(allowed, _)| *allowed == name) else {
        return Err(format!("`anachron {name}` is not allowed in an artefact\n{hint}"));
    };
    let command = cli.find_subcommand(name).expect("the parser matched this command");
    let mut approved = Approved::default();
    for argument in command.get_arguments() {
        let id = argument.get_id().as_str();
        if matches.value_source(id).is_none_or(|source| source == ValueSource::DefaultValue) {
            continue;
        }
        let role = role(allowed, id).ok_or_else(|| {
            format!(
                "`{}` is not allowed in an artefact\n\
                 hint: an artefact can run simulations and check histories, but cannot start programs",
                display_name(argument)
            )
        })?;
        approved.has_width |= id == "width";
        if role == Value {
            continue;
        }
        for path in matches.get_raw(id).into_iter().flatten().map(OsStr::to_string_lossy) {
            check_path(&path)?;
            match role {
                Scenario => approved.scenarios.push(path.into_owned()),
                Input => approved.inputs.push(path.into_owned()),
                Value | Output => {}
            }
        }
    }
    Ok(approved)
}

fn role(allowed: Arguments, id: &str) -> Option<Role> {
    allowed.iter().chain(COMMON).find(|(_, ids)| ids.contains(&id)).map(|(role, _)| *role)
}

fn display_name(argument: &Arg) -> String {
    argument.get_long().map_or_else(|| argument.to_string(), |long| format!("--{long}"))
}

/// Returns the parser's complaint on one line, without its usage text.
fn describe(error: &clap::Error) -> String {
    if !error.use_stderr() {
        return "`--help` and `--version` are not allowed in an artefact".to_owned();
    }
    let text = error.to_string();
    let problem = text.trim_start_matches("error: ").split("\n\n").next().unwrap_or_default();
    shown(problem.split_whitespace().collect::<Vec<_>>().join(" ").as_ref())
}

#[cfg(test)]
mod tests {
    use clap::builder::ValueParser;

    use super::*;

    fn words(line: &str) -> Vec<String> {
        format!("anachron {line}").split_whitespace().map(str::to_owned).collect()
    }

    #[track_caller]
    fn assert_rejected(line: &str, reason: &str) {
        let message = approve(&words(line)).expect_err(line);
        assert!(message.contains(reason), "{line}: {message}");
    }

    #[test]
    fn every_spelling_of_a_program_is_rejected() {
        for line in [
            "run a.json --bin sh",
            "run a.json --bin=sh",
            "run --bin sh a.json node.sh",
            "--ascii run a.json --bin sh -- node.sh",
            "shrink a.json --bin=./node",
        ] {
            assert_rejected(line, "`--bin` is not allowed");
        }
        assert_rejected("test -w echo --bin sh", "`anachron test` is not allowed");
        assert_rejected("--output jsonl reproduce .", "`anachron reproduce` is not allowed");
        assert_rejected("run --help", "not allowed");
        assert_rejected("--ascii", "missing command");
        assert!(approve(&words("run a.json -- node.sh")).is_err());
    }

    #[test]
    fn a_new_option_is_rejected_until_it_is_listed() {
        let hook = Arg::new("hook").long("hook").short('k').alias("after");
        let cli = Cli::command().mut_subcommand("sweep", |sweep| sweep.arg(hook));
        for line in ["sweep a.json --hook x", "sweep a.json -kx", "sweep a.json --after=x"] {
            let message = approve_with(cli.clone(), &words(line)).expect_err(line);
            assert!(message.contains("`--hook` is not allowed"), "{message}");
        }
        let cli = Cli::command().arg(Arg::new("pager").long("pager").global(true));
        assert!(approve_with(cli, &words("--pager less sweep a.json")).is_err());
    }

    #[test]
    fn paths_must_stay_inside_but_other_values_are_free() {
        for line in [
            "run /a.json",
            "run a.json --report=../x.html",
            "run a.json --trace ../x=y",
            "check a.jsonl b/../../c.jsonl",
            "check a.jsonl --certificate /tmp/a=b",
            "mutants --cases ..",
            r"explore a.json --out ..\x.json",
        ] {
            assert_rejected(line, "outside the artefact");
        }
        let approved =
            approve(&words("sweep ./a.json --plot out/a.svg --title /a/.. --width=90")).expect("valid");
        assert_eq!((approved.scenarios, approved.has_width), (vec!["./a.json".to_owned()], true));
    }

    #[test]
    fn every_option_is_listed_unless_it_starts_a_program() {
        let cli = Cli::command();
        for (name, allowed) in COMMANDS {
            for argument in cli.find_subcommand(name).expect(name).get_arguments().chain(cli.get_arguments())
            {
                let id = argument.get_id().as_str();
                assert_eq!(role(allowed, id).is_none(), ["bin", "arguments"].contains(&id), "{name}: {id}");
            }
        }
    }

    #[test]
    fn aliases_and_short_options_follow_the_same_rules() {
        for line in ["run a.json -v --full", "run a.json --whole", "sweep a.json --seed 1 -o a.jsonl"] {
            approve(&words(line)).expect(line);
        }
        for line in ["sweep a.json -o ../a.jsonl", "shrink a.json -o/a.json", "merge a -o=../b"] {
            assert_rejected(line, "outside the artefact");
        }
    }

    #[test]
    fn no_path_is_listed_as_a_plain_value() {
        let path_types = [ValueParser::path_buf().type_id(), ValueParser::os_string().type_id()];
        let mut cli = Cli::command();
        cli.build();
        for (name, allowed) in COMMANDS {
            let command = cli.find_subcommand(name).expect(name);
            for id in allowed.iter().flat_map(|(_, ids)| *ids) {
                assert!(command.get_arguments().any(|argument| argument.get_id() == id), "{name}: {id}");
            }
            for argument in command.get_arguments() {
                let id = argument.get_id().as_str();
                // A mode is an `OsString` that is only looked up in the table of strategies.
                let is_path = path_types.contains(&argument.get_value_parser().type_id()) && id != "mode";
                assert!(!is_path || role(allowed, id) != Some(Value), "{name}: {id}");
            }
        }
    }
}
