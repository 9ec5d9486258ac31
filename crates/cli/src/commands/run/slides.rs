//! `anachron run --slides`: writes a slide for each step of a script.

use std::fs;
use std::path::Path;

use anachron::runs::Report;
use anachron::scenarios::Source;
use anachron_report::notice::{Account, Notice};
use anachron_report::number::count;
use anachron_report::script::slide_name;

use crate::exit::CliError;
use crate::output::Output;
use crate::output_target::{Outputs, check_directory, display_path};

/// Checks before the run that it will have slides, and that they can be written.
pub(super) fn check(directory: &Path, source: &Source) -> Result<(), CliError> {
    if !source.scenario.has_steps() {
        return Err(CliError::usage(format!(
            "`--slides` needs a script, but {} is a timed scenario",
            source.name
        ))
        .with_hint(
            "use `--report FILE.svg` for its timeline, or run `anachron list course` to see scripts",
        ));
    }
    check_directory(directory)
}

/// Writes `step-00.svg` for the start, a file for each step, and `verdict.svg`. `printed` is the command's output and its account.
pub(super) fn write(
    directory: &Path,
    report: &Report<'_>,
    printed: (String, Account),
    outputs: &mut Outputs,
    output: &Output,
) -> Result<(), CliError> {
    let slides = report.html()?.printed(printed).slides();

    let mut files = Vec::new();
    for (index, slide) in slides.iter().enumerate() {
        files.push((slide_name(index, slides.len()), slide.clone().into_bytes()));
    }
    outputs.write_directory(directory, &files)?;

    let written: Vec<String> = files.into_iter().map(|(name, _)| name).collect();
    output.notify_all(other_slides(directory, &written));
    Ok(())
}

/// Names the slides that a longer script has left in the directory. They are not deleted, because the user may have edited them.
fn other_slides(directory: &Path, written: &[String]) -> Option<Notice> {
    let entries = fs::read_dir(directory).into_iter().flatten().flatten();
    let mut others: Vec<String> = entries.filter_map(|entry| entry.file_name().into_string().ok()).collect();
    others.retain(|name| name.starts_with("step-") && !written.contains(name));
    let first = others.iter().min()?;
    let text = format!(
        "`{}` also has {} from another run, starting with `{}`",
        display_path(directory),
        count(others.len() as u64, "slide"),
        display_path(first.as_ref())
    );
    Some(Notice::note("leftover-slides", text).with_hint("delete them, or choose an empty directory"))
}
