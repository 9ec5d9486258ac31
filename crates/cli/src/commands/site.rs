//! `anachron site`: writes the course and the scenario catalogue as a static website.

use std::path::PathBuf;

use anachron::scenarios::{check_extension, quote_path, scenario_files};
use anachron::site::{DIRECTORIES, Error, Site};
use anachron_report::{Style, jsonl};
use serde_json::json;

use crate::args::SiteArgs;
use crate::exit::{CliError, Exit};
use crate::interrupt::INTERRUPTED;
use crate::output::Output;
use crate::output_target::{Outputs, check_directory, display_path};
use crate::progress::Progress;
use crate::source;

/// Builds the site in memory, and then writes it.
pub(crate) fn site(args: &SiteArgs, output: &mut Output) -> Result<Exit, CliError> {
    DIRECTORIES.iter().try_for_each(|directory| check_directory(&args.dir.join(directory)))?;
    let mut site = Site::new()?;
    if let Some(chapters) = &args.course {
        site.retain_chapters(&chapters.0);
    }
    // The commands on a page must not depend on this terminal.
    let loading = Output::silent(Style::default());
    for path in custom_scenarios(args, output)? {
        let source = source::open(path.as_os_str(), &loading)?;
        output.notify_all(source.scenario.variants.iter().filter_map(source::option_notice));
        site.add_scenario(source)?;
    }
    output.notify_all(loading.account().notices.clone());
    let files = Progress::during("building the site", output.style, || site.build(&INTERRUPTED))?;
    let files = Vec::from_iter(files);
    Outputs::new(&[]).write_directory(&args.dir, &files)?;
    let (count, dir) = (files.len(), quote_path(&args.dir, output.style));
    output.text(&format!(
        "Wrote {count} files to {dir}. Upload them to any static web host, or preview them with:\n\n  \
         python3 -m http.server --bind 127.0.0.1 --directory {dir}\n"
    ))?;
    output.json_line(|| {
        jsonl::line("site", json!({ "folder": args.dir.display().to_string(), "files": count }))
    })?;
    Ok(Exit::Success)
}

/// Returns the scenarios that `catalogue` would run in the directory of `--scenarios`, apart from the site's own copies.
fn custom_scenarios(args: &SiteArgs, output: &Output) -> Result<Vec<PathBuf>, CliError> {
    let Some(directory) = &args.scenarios else { return Ok(Vec::new()) };
    if !directory.is_dir() {
        let name = display_path(directory);
        let problem = if directory.exists() {
            format!("`{name}` is not a directory")
        } else {
            format!("directory `{name}` not found")
        };
        return Err(
            CliError::usage(problem).with_hint("pass the directory that contains your scenario files")
        );
    }
    let found = scenario_files(directory, |notice| output.notify(notice));
    let mut files = found.map_err(|error| CliError::usage(error.diagnostic()))?;
    files.iter().try_for_each(|file| check_extension(file))?;
    if let Ok(copies) = args.dir.join("scenarios").canonicalize()
        && !directory.canonicalize().is_ok_and(|directory| directory.starts_with(&copies))
    {
        files.retain(|file| !file.canonicalize().is_ok_and(|file| file.starts_with(&copies)));
    }
    Ok(files)
}

impl From<Error> for CliError {
    fn from(error: Error) -> Self {
        match error {
            Error::Scenario(error) => error.into(),
            Error::Interrupted => {
                Self::Message(Exit::Interrupted, "interrupted: no files were written".into())
            }
            error => Self::usage(error.to_string()),
        }
    }
}
