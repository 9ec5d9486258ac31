//! `anachron artefact`: packages a paper's experiments so that others can rerun them.

use anachron::artefact::{Artefact, Bundle, Error, Executable, Options, ParsedCommand, Progress};
use anachron_report::notice::Notice;
use anachron_report::number::count;
use anachron_report::{jsonl, text};
use clap::parser::ValueSource;
use clap::{Arg, CommandFactory as _};
use serde_json::json;

use crate::args::{ArtefactArgs, COMMIT, Cli, describe_error};
use crate::exit::{CliError, Exit};
use crate::interrupt::INTERRUPTED;
use crate::output::{Output, status};
use crate::output_target::display_path;

pub(crate) fn artefact(args: &ArtefactArgs, output: &mut Output) -> Result<Exit, CliError> {
    let mut options = Options::default();
    options.license.clone_from(&args.license);
    options.bundle = bundle(args);
    options.commit = COMMIT.map(str::to_owned);
    let mut printed = Ok(());
    let observer = |progress: Progress<'_>| match progress {
        Progress::Started { number, total, command } => status(&format!("{number} of {total}: {command}")),
        Progress::Finished(figure) if printed.is_ok() => {
            let files = figure.files.keys().cloned().collect::<Vec<_>>().join(", ");
            printed = output.line(&text::sanitize(&format!("{}: {files}", figure.name()), output.style));
        }
        _ => {}
    };
    let created =
        Artefact::create(&args.dir, &args.command_file, &executable()?, &options, &INTERRUPTED, observer);
    if let Err(error @ Error::CommandFailed { command, stderr, .. }) = &created {
        status(stderr);
        let hint = format!("fix this command in {}: {command}", display_path(&args.command_file));
        return Err(CliError::usage(error.to_string()).with_hint(hint));
    }
    let (figures, directory) =
        (created?.figures().len() as u64, crate::source::quote_path(&args.dir, output.style));
    printed?;
    if options.bundle == Bundle::Source {
        let text = "the artefact omits the binary, which has the paths of the machine that built it; its Containerfile builds Anachron instead";
        output.notify(Notice::note("no-binary", text));
    } else if options.bundle == Bundle::Binary && !cfg!(target_os = "linux") {
        let text =
            "the artefact has no Containerfile, because a container cannot run this platform's executable";
        output.notify(
            Notice::note("no-container", text).with_hint("to include one, create the artefact on Linux"),
        );
    }
    output.line(&format!(
        "Wrote {} to {directory}. Rerun with `anachron reproduce {directory}`.",
        count(figures, "figure")
    ))?;
    output.line(&match &args.license {
        Some(id) => format!("The data is licensed under {}.", text::sanitize(id, output.style)),
        None => "The data has no licence. To grant one, pass `--license`, such as `--license CC-BY-4.0`."
            .to_owned(),
    })?;
    output.json_result(None, || jsonl::line("artefact", json!({ "folder": directory, "figures": figures })));
    output.finish(None)
}

/// Returns what the artefact gets in order to run its commands. It may go to blind review, so it must not name a user.
fn bundle(args: &ArtefactArgs) -> Bundle {
    // `build.rs` sets this unless the build remaps its paths, as that of a published binary does.
    let has_local_paths = option_env!("ANACHRON_SOURCE").is_some();
    match (args.without_binary, has_local_paths) {
        (true, _) => Bundle::Nothing,
        (false, true) => Bundle::Source,
        (false, false) => Bundle::Binary,
    }
}

impl From<Error> for CliError {
    fn from(error: Error) -> Self {
        match error {
            Error::Read { path, error } => Self::unreadable(&path, &error),
            Error::Output(error) => error.into(),
            Error::Spawn(_) => Self::internal(error),
            Error::Interrupted => Self::Message(Exit::Interrupted, error.to_string().into()),
            _ => Self::usage(error.to_string()),
        }
    }
}

/// Returns this executable, which runs the commands of an artefact.
pub(super) fn executable() -> Result<Executable, CliError> {
    let path = std::env::current_exe()
        .map_err(|error| CliError::internal(format!("cannot locate the `anachron` executable: {error}")))?;
    Ok(Executable::new(path, |words| parse(Cli::command(), words)))
}

fn parse(cli: clap::Command, words: &[String]) -> Result<ParsedCommand, String> {
    // The usual parser of `--mapping` reads the file, whose path has not been approved yet.
    let keep_path = |argument: Arg| match argument.get_long() {
        Some("mapping") => argument.value_parser(clap::builder::ValueParser::path_buf()),
        _ => argument,
    };
    let mut cli = cli.mut_subcommands(|command| command.mut_args(keep_path));
    let matches = cli.try_get_matches_from_mut(words).map_err(|error| {
        if error.use_stderr() {
            describe_error(&error)
        } else {
            "`--help` and `--version` are not allowed in an artefact".to_owned()
        }
    })?;
    let (subcommand, matches) = matches.subcommand().ok_or("missing command")?;
    let arguments = cli.find_subcommand(subcommand).expect("the parser matched this command").get_arguments();
    let provided = arguments.filter_map(|argument| {
        let id = argument.get_id().as_str();
        matches.value_source(id).filter(|&source| source != ValueSource::DefaultValue)?;
        let values =
            matches.get_raw(id).into_iter().flatten().map(|value| value.to_string_lossy().into_owned());
        Some((canonical_name(argument), values.collect()))
    });
    Ok(ParsedCommand::new(subcommand, provided.collect()))
}

/// Returns `--long` for an option, and the placeholder for a positional argument.
fn canonical_name(argument: &Arg) -> String {
    match (argument.get_long(), argument.get_value_names()) {
        (Some(long), _) => format!("--{long}"),
        (None, Some([name, ..])) if argument.is_positional() => name.to_string(),
        _ => argument.get_id().to_string(),
    }
}

#[cfg(test)]
mod tests {
    use anachron::artefact::{Role, role};
    use clap::builder::ValueParser;

    use super::*;

    fn validate(cli: clap::Command, line: &str) -> Result<(), String> {
        let words: Vec<String> = format!("anachron {line}").split_whitespace().map(str::to_owned).collect();
        parse(cli, &words)?.validate()
    }

    #[track_caller]
    fn assert_rejected(line: &str, reason: &str) {
        let message = validate(Cli::command(), line).expect_err(line);
        assert!(message.contains(reason), "{line}: {message}");
    }

    #[test]
    fn rejects_commands_that_start_a_program() {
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
        assert!(validate(Cli::command(), "run a.json -- node.sh").is_err());
    }

    #[test]
    fn rejects_unlisted_options() {
        let hook = Arg::new("hook").long("hook").short('k').alias("after");
        let cli = Cli::command().mut_subcommand("sweep", |sweep| sweep.arg(hook));
        for line in ["sweep a.json --hook x", "sweep a.json -kx", "sweep a.json --after=x"] {
            let message = validate(cli.clone(), line).expect_err(line);
            assert!(message.contains("`--hook` is not allowed"), "{message}");
        }
        let cli = Cli::command().arg(Arg::new("pager").long("pager").global(true));
        assert!(validate(cli, "--pager less sweep a.json").is_err());
    }

    #[test]
    fn rejects_paths_outside_the_artefact() {
        for line in [
            "run /a.json",
            "run a.json --report=../x.html",
            "run a.json --trace ../x=y",
            "check a.jsonl b/../../c.jsonl",
            "check a.jsonl --certificate /tmp/a=b",
            "check a.jsonl --mapping ../a.mapping",
            "mutants --cases ..",
            r"explore a.json --out ..\x.json",
            "sweep a.json -o ../a.jsonl",
            "shrink a.json -o/a.json",
            "merge a -o=../b",
        ] {
            assert_rejected(line, "outside the artefact");
        }
        for line in [
            "sweep ./a.json --plot out/a.svg --title /a/.. --width=90",
            "run a.json -v --full",
            "run a.json --whole",
            "check a.jsonl --mapping missing.mapping --strict",
            "sweep a.json --seed 1 -o a.jsonl",
        ] {
            validate(Cli::command(), line).expect(line);
        }
    }

    #[test]
    fn allowed_arguments_have_correct_roles() {
        let path_types = [ValueParser::path_buf().type_id(), ValueParser::os_string().type_id()];
        let mut cli = Cli::command();
        cli.build();
        let allowed: Vec<_> =
            cli.get_subcommands().filter(|command| role(command.get_name(), "--ascii").is_some()).collect();
        assert_eq!(allowed.len(), 11);
        for command in allowed {
            for argument in command.get_arguments() {
                let (command, name) = (command.get_name(), canonical_name(argument));
                let role = role(command, &name);
                // These options access scenarios whose paths are in the sweep file or the baseline.
                let reads_other_files = command == "merge" && name == "--report"
                    || ["--baseline", "--update-baseline"].contains(&&*name);
                // `--time` is not allowed because the results of a time-limited search are not reproducible.
                assert_eq!(
                    role.is_none(),
                    reads_other_files
                        || [
                            "--bin",
                            "--arg",
                            "--lockstep",
                            "--trial",
                            "--summaries",
                            "--clean-env",
                            "--env",
                            "--model-file",
                            "ARGS",
                            "--help",
                            "--slides",
                            "--time"
                        ]
                        .contains(&&*name),
                    "{command}: {name}"
                );
                // A mode is an `OsString` that is only looked up in the table of strategies.
                let is_path = path_types.contains(&argument.get_value_parser().type_id()) && name != "MODE";
                assert!(!is_path || role != Some(Role::Value), "{command}: {name}");
            }
        }
    }
}
