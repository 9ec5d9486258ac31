//! Keeps the results of an earlier command from passing for those of one that has failed.
//!
//! A CI system reads whichever JUnit file it finds, and a pipeline publishes whichever report there is. So after an error, the
//! JUnit file reports that error, and a report that this command has not written is removed. Only Anachron's own files are
//! touched.

use std::ffi::{OsStr, OsString};
use std::fs;
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use anachron_report::notice::{Account, Notice, Subject};

use crate::output::status;
use crate::output_target::{Kind, OutputTarget, display_path};
use crate::report_target::ReportTarget;
use crate::{args, ci, commands};

/// The options that name a file of results.
const RESULT_OPTIONS: [&str; 4] = ["junit", "report", "certificate", "gradescope"];

/// The files that this command has written, as the user has named them.
static CURRENT: Mutex<Vec<PathBuf>> = Mutex::new(Vec::new());

/// Records that a file holds the results of this command.
pub(crate) fn mark_current(path: &Path) {
    CURRENT.lock().unwrap_or_else(PoisonError::into_inner).push(path.to_owned());
}

/// The subcommand of this process, and the files of results that it names.
pub(crate) struct Requested {
    subcommand: String,
    files: Vec<ResultFile>,
}

struct ResultFile {
    path: PathBuf,
    kind: Kind,
    /// The other words of the command line, any of which may be an input.
    others: Vec<PathBuf>,
}

impl ResultFile {
    /// Opens the file, if the command would have been allowed to write it.
    fn open(&self) -> Option<OutputTarget> {
        // Opening a pipe would block.
        if self.path.exists() && !self.path.is_file() {
            return None;
        }
        let inputs: Vec<&Path> = self.others.iter().map(PathBuf::as_path).collect();
        OutputTarget::open(&self.path, self.kind, &inputs).ok().filter(|target| target.0.is_regular())
    }

    fn remove_if_stale(&self) {
        let is_current = CURRENT.lock().unwrap_or_else(PoisonError::into_inner).contains(&self.path);
        let has_results = self.path.metadata().is_ok_and(|metadata| metadata.len() > 0);
        if is_current || !has_results || self.open().is_none() {
            return;
        }
        // A symbolic link stays, so that the next command writes to the same place.
        if self.path.canonicalize().and_then(fs::remove_file).is_ok() {
            status(&format!(
                "Removed {}, which had the results of an earlier command",
                display_path(&self.path)
            ));
        }
    }
}

impl Requested {
    /// Finds them in the command line, without the argument parser, because the error may be that it has failed.
    pub(crate) fn of_process() -> Self {
        let words: Vec<OsString> = std::env::args_os().skip(1).take_while(|word| word != "--").collect();
        let nothing = Self { subcommand: String::new(), files: Vec::new() };
        // Building the definitions takes longer than checking a small history.
        let names_file =
            RESULT_OPTIONS.iter().any(|option| value_of(&format!("--{option}"), &words).is_some());
        if !names_file && !ci::is_github() {
            return nothing;
        }
        let definitions = args::command();
        let Some(subcommand) = words.iter().find_map(|word| definitions.find_subcommand(word)) else {
            return nothing;
        };

        let mut files = Vec::new();
        for option in RESULT_OPTIONS {
            // Whoever passes an option that the subcommand lacks may mean an input, as in `verify --certificate`.
            if subcommand.get_arguments().any(|argument| argument.get_long() == Some(option))
                && let Some(path) = value_of(&format!("--{option}"), &words).map(Path::new)
            {
                let mut others: Vec<PathBuf> = words.iter().map(PathBuf::from).collect();
                // The value is a word of its own, unless `=` joins it to its flag.
                if let Some(flag) = words.iter().position(|word| *word == *format!("--{option}")) {
                    others.drain(flag..words.len().min(flag + 2));
                }
                let kind = kind_of(subcommand.get_name(), option, path);
                files.push(ResultFile { path: path.to_owned(), kind, others });
            }
        }
        Self { subcommand: subcommand.get_name().to_owned(), files }
    }

    /// Reports the error that has ended the command to CI, if its results would have gone there.
    pub(crate) fn report_error(&self, error: Notice) {
        let subcommand = &*self.subcommand;
        let junit = self.files.iter().find(|file| file.kind == Kind::Junit);
        if junit.is_none() && !["catalogue", "merge"].contains(&subcommand) {
            return;
        }
        let name = format!("anachron {subcommand}");
        let account = Account::of(&name, Subject::new(&name, "no result", [error]));
        // The terminal has the error, which a further one about these outputs would only hide.
        let _ = ci::publish_to_github(&account);

        let Some((file, target)) = junit.and_then(|file| Some((file, file.open()?))) else { return };
        CURRENT.lock().unwrap_or_else(PoisonError::into_inner).retain(|current| *current != file.path);
        let _ = target.write_uninterruptible(|out| out.write_all(account.junit(&name).as_bytes()));
    }

    /// Removes each file of results that is from an earlier command.
    pub(crate) fn remove_stale_results(&self) {
        self.files.iter().for_each(ResultFile::remove_if_stale);
    }

    /// Removes only the JUnit file. A CI system reads it after it has ended a job, whereas a person who interrupts a command
    /// expects to keep the earlier report.
    pub(crate) fn remove_stale_junit(&self) {
        self.files.iter().filter(|file| file.kind == Kind::Junit).for_each(ResultFile::remove_if_stale);
    }
}

/// Returns the kind of file that an option of a subcommand writes to `path`.
fn kind_of(subcommand: &str, option: &str, path: &Path) -> Kind {
    match (option, subcommand) {
        ("junit", _) => Kind::Junit,
        ("certificate", _) => Kind::Certificate,
        ("gradescope", _) => Kind::Gradescope,
        (_, "run" | "check" | "test" | "cluster") => ReportTarget::kind(path),
        (_, "campaign") => commands::campaign::report_kind(path),
        (_, "mutants" | "reproduce") => Kind::Markdown,
        _ => Kind::Html,
    }
}

/// Returns the value of a flag, which follows it after a space or `=`.
fn value_of<'a>(flag: &str, words: &'a [OsString]) -> Option<&'a OsStr> {
    let separate = words.windows(2).find(|pair| pair[0] == flag).map(|pair| &*pair[1]);
    let joined = words.iter().find_map(|word| word.to_str()?.strip_prefix(flag)?.strip_prefix('='));
    // The value is missing if another flag follows.
    separate.filter(|value| !value.as_encoded_bytes().starts_with(b"-")).or(joined.map(OsStr::new))
}
