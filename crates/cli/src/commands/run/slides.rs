//! `anachron run --slides`: writes a slide for each step of a script.

use std::fs;
use std::path::Path;

use anachron::runs::Report;
use anachron::scenarios::Source;
use anachron_report::notice::{Account, Notice};
use anachron_report::number::count;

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

    // The names have one length, so that they sort in the order of the steps.
    let digits = slides.len().saturating_sub(2).to_string().len().max(2);
    let mut files = Vec::new();
    for (number, slide) in slides.iter().enumerate() {
        let is_verdict = number + 1 == slides.len();
        let name = if is_verdict { "verdict.svg".to_owned() } else { format!("step-{number:0digits$}.svg") };
        files.push((name, slide.clone().into_bytes()));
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
