//! The top-level help, which groups the commands by task.

use std::fmt::Write as _;

use anachron::studies::is_custom;
use clap::builder::{Resettable, StyledStr};
use clap::{Command, CommandFactory as _};

use super::Cli;
use crate::{DEFAULT_NAME, program_name, with_program_name};

/// Each heading, with its commands in display order. The first three are for students, researchers and maintainers of CI.
const GROUPS: [(&str, &[&str]); 4] = [
    ("Learn and teach", &["run", "list", "explain", "new", "site"]),
    ("Run experiments", &["sweep", "compare", "merge", "shrink"]),
    ("Verify in CI", &["catalogue", "check"]),
    ("Test a protocol or a program", &["campaign", "explore", "test", "cluster", "grade"]),
];

/// The commands that few users need, which share one line.
const OTHERS: [&str; 9] =
    ["artefact", "reproduce", "matrix", "mutants", "verify", "serve", "completions", "man", "help"];

#[derive(Clone, Copy, PartialEq, Eq)]
enum Length {
    /// Without blank lines between the groups.
    Short,
    Full,
}

/// Returns the parser, with a help template that groups the commands. clap has no built-in support for such groups.
pub(crate) fn command() -> Command {
    let cli = Cli::command();
    let cli =
        if program_name() == DEFAULT_NAME { cli } else { substitute_program_name(cli).name(program_name()) };
    let template = template(&cli, Length::Full);
    cli.help_template(template)
}

/// Like [`command`], but for a command line that has `-h`, whose output must fit on one screen.
pub(super) fn with_short_help() -> Command {
    let cli = command();
    let template = template(&cli, Length::Short);
    super::short_help::shorten(cli.help_template(template))
}

/// Substitutes this executable's name in the help texts of a command, its arguments and its subcommands.
fn substitute_program_name(command: Command) -> Command {
    let renamed = |text: Option<&StyledStr>| {
        Resettable::from(text.map(|text| StyledStr::from(with_program_name(&text.to_string()))))
    };
    let [about, after, after_long] =
        [command.get_long_about(), command.get_after_help(), command.get_after_long_help()].map(renamed);
    let command = command.long_about(about).after_help(after).after_long_help(after_long);
    command.mut_subcommands(substitute_program_name).mut_args(|arg| {
        let [help, long_help] = [arg.get_help(), arg.get_long_help()].map(renamed);
        arg.help(help).long_help(long_help)
    })
}

fn template(cli: &Command, length: Length) -> String {
    let gap = if length == Length::Full { "\n" } else { "" };
    let (header, literal) = (cli.get_styles().get_header(), cli.get_styles().get_literal());
    let names = GROUPS.iter().flat_map(|(_, names)| *names);
    let width = names.map(|name| name.len()).max().unwrap_or(0);
    let mut groups = String::new();
    for (heading, names) in GROUPS {
        writeln!(groups, "{gap}{header}{heading}:{header:#}").expect("writing to a String cannot fail");
        for name in names {
            let about = cli.find_subcommand(name).and_then(Command::get_about).expect("a documented command");
            writeln!(groups, "  {literal}{name:<width$}{literal:#}  {about}")
                .expect("writing to a String cannot fail");
        }
    }
    let options = cli.get_arguments().filter(|option| !option.is_hide_set()).filter_map(|option| {
        let value = option.get_value_names().filter(|_| option.get_action().takes_values());
        let value = value.map_or(String::new(), |names| format!(" <{}>", names[0]));
        Some(format!("--{}{value}", option.get_long()?))
    });
    let custom: Vec<&str> =
        crate::strategies().iter().filter(|entry| is_custom(entry)).map(|entry| entry.name).collect();
    if !custom.is_empty() {
        writeln!(groups, "{gap}{header}Custom strategies:{header:#} {}", custom.join(", "))
            .expect("writing to a String cannot fail");
    }
    let name = program_name();
    let (others, options) = (OTHERS.join(", "), options.collect::<Vec<_>>().join(", "));
    format!(
        "{{about}}\n\n{{usage-heading}} {name} [OPTIONS] <COMMAND>{{after-help}}\n{groups}{gap}\
         {header}Other commands:{header:#}\n  {others}\n{gap}\
         {header}Options:{header:#} {options}, -h, -V\n{gap}\
         For the course, run `{name} list course` or `{name} site <DIR>`.\n\
         See `{name} help <COMMAND>` for a command's options and exit codes."
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_command_is_in_exactly_one_group() {
        let mut cli = Cli::command();
        cli.build();
        let mut defined: Vec<&str> = cli.get_subcommands().map(Command::get_name).collect();
        let mut listed: Vec<&str> =
            GROUPS.iter().flat_map(|(_, names)| *names).chain(&OTHERS).copied().collect();
        defined.sort_unstable();
        listed.sort_unstable();
        assert_eq!(listed, defined);
    }

    #[test]
    fn overview_fits_in_80_columns() {
        let help = command().render_long_help().to_string();
        assert!(help.contains("\nLearn and teach:\n  run        Run a scenario once"), "{help}");
        assert!(help.lines().all(|line| line.len() <= 80), "{help}");
    }
}
