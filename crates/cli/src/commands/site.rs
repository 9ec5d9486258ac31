//! `anachron site`: writes the course and the scenario catalogue as a static website.

use std::collections::BTreeMap;
use std::io::Write as _;
use std::path::Path;

use anachron::scenarios::quote_path;
use anachron::site::{DIRECTORIES, Error, Site, scenario_files};
use anachron_report::{Style, jsonl};
use serde_json::json;

use crate::args::SiteArgs;
use crate::exit::{CliError, Exit};
use crate::interrupt::{INTERRUPTED, interrupted};
use crate::output::Output;
use crate::output_target::{Outputs, check_directory, create_directory};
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
    for path in args.scenarios.as_deref().map(scenario_files).transpose()?.unwrap_or_default() {
        let source = source::open(path.as_os_str(), &loading)?;
        output.notify_all(source.scenario.variants.iter().filter_map(source::option_notice));
        site.add_scenario(source)?;
    }
    output.notify_all(loading.account().notices.clone());
    let files = Progress::during("building the site", output.style, || site.build(&INTERRUPTED))?;
    write(&args.dir, &files)?;
    let (count, dir) = (files.len(), quote_path(&args.dir, output.style));
    output.text(&format!(
        "Wrote {count} files to {dir}. Upload them to any static web host, or preview them with:\n\n  \
         python3 -m http.server --directory {dir}\n"
    ))?;
    output.json_line(|| {
        jsonl::line("site", json!({ "folder": args.dir.display().to_string(), "files": count }))
    })?;
    Ok(Exit::Success)
}

fn write(root: &Path, files: &BTreeMap<String, Vec<u8>>) -> Result<(), CliError> {
    // Open every file first, so that an invalid path is reported before any file is replaced.
    let (mut outputs, mut targets) = (Outputs::new(&[]), Vec::new());
    for path in files.keys().map(|path| root.join(path)) {
        create_directory(path.parent().unwrap_or(root))?;
        targets.push(outputs.open(&path)?);
    }
    for (written, (target, bytes)) in targets.into_iter().zip(files.values()).enumerate() {
        if interrupted() {
            return Err(CliError::Message(
                Exit::Interrupted,
                format!("interrupted: {written} of {} files were written", files.len()),
            ));
        }
        target.write_uninterruptible(|file| file.write_all(bytes))?;
    }
    Ok(())
}

impl From<Error> for CliError {
    fn from(error: Error) -> Self {
        match error {
            Error::Scenario(error) => error.into(),
            Error::Interrupted => {
                Self::Message(Exit::Interrupted, "interrupted: no files were written".to_owned())
            }
            error => Self::usage(error.to_string()),
        }
    }
}
