//! Collects the one account of a command, and derives its remarks, its CI outputs and its exit code from it.
//!
//! A command calls these methods in this order:
//!
//! | Method | When | Effect |
//! |-|-|-|
//! | `notify` | Before or during the work | Adds one notice, and prints it at once. |
//! | `add` | Once the result is known | Adds its subjects and notices. They are not printed yet, because the result's text comes first. |
//! | `json_result` | With the result's text | Holds back a JSON object, because writing a file may still add a notice. |
//! | `print_notices` | After that text | Prints what `add` has left. |
//! | `release` | After each of several results | Does the same, and writes the held objects with their `notices`. |
//! | `finish` | At the end | Releases, writes the outputs for CI, and returns the exit code. |
//!
//! `finish_in` and `finish_search` are forms of `finish` for the results whose exit code depends on a [`Context`].
//! Only this module prints a notice, so a terminal cannot show one that the other outputs lack.

use std::io;
use std::sync::{MutexGuard, PoisonError};

use anachron::Diagnostic;
use anachron::studies::Render;
use anachron::sweeps::Results;
use anachron_report::jsonl;
use anachron_report::notice::{Account, Failure, Level, Notice, Shown};
use anachron_report::number::count;

use super::{Output, diagnose, write_stderr};
use crate::args::Format;
use crate::exit::{CliError, Context, Exit};
use crate::output_target::OutputTarget;
use crate::{ci, program, study};

/// The outputs of a command for a CI system. Under GitHub Actions, they include annotations and a step summary.
pub(crate) struct Ci {
    /// The name of the command.
    pub command: &'static str,
    pub junit: Option<OutputTarget>,
}

/// A JSON line that waits for the remaining notices.
pub(super) enum Held {
    Plain(String),
    /// A line that gets the notices of the subject with this index, or of all subjects.
    Result(String, Option<usize>),
}

impl Output {
    /// Returns the account so far.
    pub(crate) fn account(&self) -> MutexGuard<'_, Account> {
        self.account.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Adds a notice about the whole command and prints it, unless the account already says the same.
    pub(crate) fn notify(&self, notice: Notice) {
        let mut account = self.account();
        if account.notices.iter().any(|other| other.code == notice.code && other.text == notice.text) {
            return;
        }
        if self.shown().contains(&notice.shown) {
            let mut printed = notice.clone();
            printed.hint = crate::with_program_name(&notice.hint);
            write_stderr(&printed.in_full());
        }
        account.notices.push(notice);
    }

    /// Like [`notify`](Self::notify), for any number of notices.
    pub(crate) fn notify_all(&self, notices: impl IntoIterator<Item = Notice>) {
        notices.into_iter().for_each(|notice| self.notify(notice));
    }

    /// Adds the account of a result, and returns the index of its first subject. Its title, summary and strictness replace
    /// the earlier ones. Its notices wait for [`print_notices`](Self::print_notices).
    pub(crate) fn add(&mut self, mut result: Account) -> usize {
        self.notify_all(program::observations());
        // A sweep saves the notes that were printed before its runs.
        result.notices.retain(|notice| !self.account().notices.contains(notice));
        let remarks = result.diagnostics(self.shown());
        self.unprinted.extend(remarks);
        let is_left_out =
            |notice: &Notice| notice.level == Level::Warning && notice.shown == Shown::IfVerbose;
        let left_out = result.all().filter(|(_, notice)| is_left_out(notice)).count() as u64;
        if left_out > 0 && self.shown() == [Shown::Always] {
            self.unprinted.push(
                Diagnostic::default().with_hint(format!(
                    "`-v` or `--output jsonl` shows {}",
                    count(left_out, "further warning")
                )),
            );
        }

        let mut account = self.account();
        let first = account.subjects.len();
        account.subjects.extend(result.subjects);
        account.notices.extend(result.notices);
        (account.title, account.summary, account.strict) = (result.title, result.summary, result.strict);
        first
    }

    /// Turns an error from writing a file into a failure, so that the remaining outputs are still written and report it.
    pub(crate) fn continue_after(&self, written: Result<(), CliError>) -> Result<(), CliError> {
        let Err(error) = written else { return Ok(()) };
        self.notify(error.notice("not-written").ok_or(error)?);
        Ok(())
    }

    /// Flushes stdout, and then prints the notices that [`add`](Self::add) has left.
    pub(crate) fn print_notices(&mut self) -> io::Result<()> {
        let flushed = self.flush();
        self.unprinted.drain(..).for_each(|remark| diagnose(&remark));
        flushed
    }

    /// Writes the final JSON object of one subject or of all, with the field `notices`. This line and all later ones
    /// wait for [`release`](Self::release), so that the field also has the notices that are added until then.
    pub(crate) fn json_result(&mut self, subject: Option<usize>, render: impl FnOnce() -> String) {
        if let Format::Jsonl = self.format {
            self.held.push(Held::Result(render(), subject));
        }
    }

    /// Like [`print`](Self::print), for a result whose last JSON object gets the notices of one subject or of all.
    pub(crate) fn print_result(&mut self, subject: Option<usize>, result: &dyn Render) -> io::Result<()> {
        if let Format::Human = self.format {
            return self.print(result);
        }
        let mut lines = result.json_lines();
        let last = lines.pop().map(|line| Held::Result(line, subject));
        self.held.extend(lines.into_iter().map(Held::Plain).chain(last));
        Ok(())
    }

    /// Prints the remaining notices, and writes the JSON lines that were held back.
    pub(crate) fn release(&mut self) -> io::Result<()> {
        self.print_notices()?;
        std::mem::take(&mut self.held).into_iter().try_for_each(|held| {
            let line = match held {
                Held::Plain(line) => line,
                Held::Result(line, subject) => {
                    jsonl::with_field(&line, "notices", &self.account().to_json(subject))
                }
            };
            self.json_line(|| line)
        })
    }

    /// Ends a command: writes everything that depends on the whole account, and returns the exit code.
    pub(crate) fn finish(&mut self, ci: Option<Ci>) -> Result<Exit, CliError> {
        self.finish_in(&[], ci)
    }

    /// Like [`finish`](Self::finish), for a result whose exit code may not be the usual one.
    pub(crate) fn finish_in(
        &mut self,
        contexts: &[Option<Context>],
        ci: Option<Ci>,
    ) -> Result<Exit, CliError> {
        self.release()?;
        if let Some(Ci { command, junit }) = ci {
            let published = ci::publish_to_github(&self.account());
            if let Err(error) = published {
                let text = format!("cannot write the GitHub step summary: {error}");
                self.notify(Notice::failure(Failure::Internal, "not-written", text));
            }
            study::save(junit, || self.account().junit(&format!("anachron {command}")))?;
        }

        let account = self.account();
        if account.fails_only_by_warnings() {
            write_stderr("error: `--strict` requires a result without warnings");
        }
        Ok(Exit::of(account.failure(), contexts))
    }

    /// Like [`finish`](Self::finish), for a search whose totals are in the account and that has no outputs for CI.
    pub(crate) fn finish_search(&mut self, totals: &Results) -> Result<Exit, CliError> {
        if totals.is_interrupted() {
            Ok(Exit::Interrupted)
        } else {
            self.finish_in(&Context::of_search(totals), None)
        }
    }

    /// Returns the kinds of notice that go to stderr.
    fn shown(&self) -> &'static [Shown] {
        match (self.is_silent, self.is_verbose) {
            (true, _) => &[],
            (false, true) => &[Shown::Always, Shown::IfVerbose],
            (false, false) => &[Shown::Always],
        }
    }
}
