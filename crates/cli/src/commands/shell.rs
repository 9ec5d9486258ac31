//! `anachron completions` and `anachron man`: both are generated from the argument parser.

use std::io::{self, Write};

use anachron_report::jsonl;
use clap::Command;
use clap_mangen::Man;
use clap_mangen::roff::{Roff, roman};
use serde_json::json;

use crate::args::{self, CompletionsArgs, ManArgs};
use crate::exit::{self, CliError, Exit};
use crate::output::{Output, status};
use crate::output_target::{Outputs, display_path};
use crate::program_name;

/// Prints a completion script.
pub(crate) fn completions(args: &CompletionsArgs, output: &mut Output) -> Result<Exit, CliError> {
    let mut script = Vec::new();
    clap_complete::generate(args.shell, &mut args::command(), program_name(), &mut script);
    print("completions", &args.shell.to_string(), &script, output)?;
    Ok(Exit::Success)
}

/// Prints the main manual page, or writes one page per command.
pub(crate) fn man(args: &ManArgs, output: &mut Output) -> Result<Exit, CliError> {
    // `help` has no page of its own.
    let program = args::command().disable_help_subcommand(true);
    let examples = program.get_after_help().map(ToString::to_string).unwrap_or_default();
    let mut program = program.after_help(format!("{examples}\n\n{}", exit::EXIT_CODES_HELP));
    program.build();
    let Some(dir) = &args.dir else {
        let mut page = Vec::new();
        write_page(&program, &mut page)?;
        print("man", program_name(), &page, output)?;
        return Ok(Exit::Success);
    };
    let mut files = Vec::new();
    for command in program.get_subcommands().chain([&program]) {
        let mut page = Vec::new();
        write_page(command, &mut page)?;
        files.push((Man::new(command.clone()).get_filename(), page));
    }
    Outputs::new(&[]).write_directory(dir, &files)?;
    status(&format!("wrote the manual pages to {}", display_path(dir)));
    Ok(Exit::Success)
}

/// Writes a command's manual page. The trailing help text is rendered separately, because `clap_mangen` would
/// reflow its examples and tables into one section named EXTRA.
fn write_page(command: &Command, out: &mut dyn Write) -> io::Result<()> {
    let extra = command.get_after_long_help().or(command.get_after_help()).map(ToString::to_string);
    Man::new(command.clone().after_help(None::<&str>).after_long_help(None::<&str>)).render(out)?;
    sections(&extra.unwrap_or_default()).to_writer(out)
}

/// Converts help text to roff. A paragraph that starts with a label, such as `Examples:`, starts a section.
fn sections(help: &str) -> Roff {
    let is_label = |text: &str| {
        text.starts_with(|c: char| c.is_ascii_uppercase())
            && text.split(' ').count() <= 2
            && text.chars().all(|c| c.is_ascii_alphabetic() || c == ' ')
    };
    let mut roff = Roff::new();
    for (index, paragraph) in help.split("\n\n").enumerate() {
        let body = if let Some((label, body)) = paragraph.split_once(':').filter(|(label, _)| is_label(label))
        {
            roff.control("SH", [label.to_uppercase().as_str()]);
            body.strip_prefix([' ', '\n']).unwrap_or(body)
        } else {
            if index == 0 {
                roff.control("SH", ["NOTES"]);
            }
            roff.control("PP", []);
            paragraph
        };
        // roff starts a new line for each indented line, so examples and tables keep their layout.
        for line in body.lines() {
            roff.text([roman(line)]);
        }
    }
    roff
}

/// Prints generated text verbatim, or as a JSON record.
fn print(kind: &str, name: &str, bytes: &[u8], output: &mut Output) -> Result<(), CliError> {
    let text = str::from_utf8(bytes).expect("clap generates UTF-8");
    output.verbatim(text)?;
    output.json_line(|| jsonl::line(kind, json!({ "name": name, "text": text })))?;
    Ok(())
}
