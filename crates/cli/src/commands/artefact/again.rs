//! `anachron reproduce DIR`: reruns the commands of an artefact and reports what differs.

use std::path::Path;

use anachron_experiment::ENGINE;
use anachron_report::number::count;
use anachron_report::{jsonl, text};
use serde_json::json;

use super::compare::Comparison;
use super::figure::{Command, checksum, stdout_file};
use super::sandbox::{Sandbox, check_path, read_inside};
use super::{Artefact, Figure, MANIFEST, TEXT_FORMAT};
use crate::exit::{Exit, Failure};
use crate::output::{Output, note};
use crate::target::shown;

/// Returns whether a directory is an artefact.
pub(in super::super) fn is_artefact(directory: &Path) -> bool {
    directory.join(MANIFEST).is_file()
}

/// Reruns the figures whose title or command contains one of `filters`, or all if there are no filters.
///
/// The entire artefact is validated before the first command runs.
pub(in super::super) fn reproduce(
    directory: &Path,
    filters: &[String],
    output: &mut Output,
) -> Result<Exit, Failure> {
    let (artefact, commands) = load(directory)?;
    let sandbox = Sandbox::new(Some(directory))?;
    for (name, sum) in &artefact.inputs {
        let bytes = read_inside(directory, name)?;
        if checksum(&bytes) != *sum {
            note(&format!("warning: `{}` has changed since the artefact was created", shown(name.as_ref())));
        }
        sandbox.write(name, &bytes)?;
    }
    commands.iter().try_for_each(|command| command.check_scenarios(&sandbox))?;
    if artefact.engine != ENGINE {
        note(&format!(
            "warning: results may differ: the artefact has engine version {}, and this build has {ENGINE}",
            artefact.engine
        ));
    }
    let is_same_release =
        artefact.anachron == env!("CARGO_PKG_VERSION") && artefact.text_format == TEXT_FORMAT;
    let (mut total, mut differing) = (0, 0);
    for ((figure, command), number) in artefact.figures.iter().zip(&commands).zip(1..) {
        if !is_selected(figure, filters) {
            continue;
        }
        let (code, files) = command.run(&sandbox, number)?;
        let comparison = Comparison {
            artefact: directory,
            recorded: &figure.files,
            sandbox: sandbox.path(),
            reproduced: &files,
            stdout: &stdout_file(number),
            subcommand: command.subcommand(),
            is_same_release,
        };
        let mut found = comparison.differences();
        if code != figure.code {
            found.results.insert(0, format!("the exit code is {code}, but was {}", figure.code));
        }
        print_figure(figure, &found.results, &found.presentation, output)?;
        total += 1;
        differing += u64::from(!found.results.is_empty());
    }
    if total == 0 {
        return Err(Failure::Told(Exit::Nothing, "no figure matches the filter".to_owned())
            .with_hint("the artefact's README.md lists the title and command of each figure"));
    }
    output.line(&format!("{} of {} reproduced", total - differing, count(total, "figure")))?;
    if differing > 0 && !is_same_release {
        output.line(
            "hint: another release of Anachron created this artefact; use it for an exact comparison",
        )?;
    }
    Ok(if differing > 0 { Exit::Diverged } else { Exit::Fine })
}

/// Reads the manifest and validates its commands and paths.
fn load(directory: &Path) -> Result<(Artefact, Vec<Command>), Failure> {
    let path = shown(&directory.join(MANIFEST));
    let artefact: Artefact = serde_json::from_slice(&read_inside(directory, MANIFEST)?)
        .map_err(|error| Failure::usage(format!("{path}: invalid artefact manifest: {error}")))?;
    let mut commands = Vec::new();
    for (figure, number) in artefact.figures.iter().zip(1..) {
        let invalid = |why| Failure::usage(format!("{path}: figure {number}: {why}"));
        commands.push(Command::parse(&figure.command).map_err(invalid)?);
        figure.files.keys().try_for_each(|name| check_path(name)).map_err(invalid)?;
    }
    Ok((artefact, commands))
}

fn is_selected(figure: &Figure, filters: &[String]) -> bool {
    let text = format!("{} {}", figure.title.as_deref().unwrap_or_default(), figure.command).to_lowercase();
    filters.is_empty() || filters.iter().any(|filter| text.contains(&filter.to_lowercase()))
}

fn print_figure(
    figure: &Figure,
    differences: &[String],
    reformatted: &[String],
    output: &mut Output,
) -> Result<(), Failure> {
    let style = output.style;
    let title = text::sentence(figure.title.as_ref().unwrap_or(&figure.command), style);
    output.line(&format!("{title}: {}", if differences.is_empty() { "reproduced" } else { "differs" }))?;
    for difference in differences {
        let lines: Vec<String> = difference.lines().map(|line| text::sentence(line, style)).collect();
        output.line(&format!("    {}", lines.join("\n")))?;
    }
    if differences.is_empty() && !reformatted.is_empty() {
        let names = text::sentence(&reformatted.join(", "), style);
        output.line(&format!("    the results match, but this release formats {names} differently"))?;
    }
    output.object(|| {
        let fields = json!({
            "title": figure.title, "command": figure.command, "differs": differences, "reformatted": reformatted,
        });
        jsonl::line("figure", fields)
    })?;
    Ok(output.finish()?)
}
