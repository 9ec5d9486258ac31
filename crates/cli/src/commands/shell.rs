//! `anachron completions` and `anachron man`: made from the same description of the command line as `--help`.

use std::io::{self, Write};

use anachron_report::jsonl;
use clap::{Command, CommandFactory};
use clap_mangen::Man;
use clap_mangen::roff::{Roff, roman};
use serde_json::json;

use crate::args::{Cli, CompletionsArgs, ManArgs};
use crate::exit::{self, Exit, Failure};
use crate::output::{Output, note};
use crate::target::{Outputs, shown};

/// Prints a completion script.
pub(crate) fn completions(args: &CompletionsArgs, output: &mut Output) -> Result<Exit, Failure> {
    let mut script = Vec::new();
    clap_complete::generate(args.shell, &mut Cli::command(), "anachron", &mut script);
    tell("completions", &args.shell.to_string(), &script, output)?;
    Ok(Exit::Fine)
}

/// Prints the main manual page, or writes one page per command.
pub(crate) fn man(args: &ManArgs, output: &mut Output) -> Result<Exit, Failure> {
    // `help` has no page of its own.
    let program = Cli::command().disable_help_subcommand(true);
    let examples = program.get_after_help().map(ToString::to_string).unwrap_or_default();
    let mut program = program.after_help(format!("{examples}\n\n{}", exit::TABLE));
    program.build();
    let Some(folder) = &args.folder else {
        let mut page = Vec::new();
        write_page(&program, &mut page)?;
        tell("man", "anachron", &page, output)?;
        return Ok(Exit::Fine);
    };
    std::fs::create_dir_all(folder)
        .map_err(|error| Failure::usage(format!("cannot create directory `{}`: {error}", shown(folder))))?;
    let mut outputs = Outputs::apart_from(&[]);
    let pages = program.get_subcommands().chain([&program]).map(|command| {
        let target = outputs.open(&folder.join(Man::new(command.clone()).get_filename()))?;
        Ok((command, target))
    });
    for (command, target) in pages.collect::<Result<Vec<_>, Failure>>()? {
        target.write(|file| write_page(command, file))?;
    }
    note(&format!("wrote the manual pages to {}", shown(folder)));
    Ok(Exit::Fine)
}

/// Writes a command's manual page. `clap_mangen` would reflow the examples and tables into one section named EXTRA.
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

/// A text that is the same for everybody, or an object that holds it.
fn tell(kind: &str, name: &str, made: &[u8], output: &mut Output) -> Result<(), Failure> {
    let made = std::str::from_utf8(made).expect("help texts are UTF-8, and so is what is made of them");
    output.as_it_is(made)?;
    output.object(|| jsonl::line(kind, json!({ "name": name, "text": made })))?;
    Ok(())
}
