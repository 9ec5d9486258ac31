//! Saves runs in Maelstrom's directory layout.
//!
//! ```text
//! store/latest -> lin-kv/20260101T120000.000Z
//! store/current -> lin-kv/20260101T120000.000Z
//! store/lin-kv/latest -> 20260101T120000.000Z
//! store/lin-kv/20260101T120000.000Z/{results.edn, history.edn, report.html, node-logs/n0.log, …}
//! ```
//!
//! Each file is written atomically, and `results.edn` comes last, so a directory that has it is complete. The
//! links are updated after that.
//!
//! The time is in UTC. The links are omitted on systems without symbolic links, and a failure to save is only a warning.
//!
//! - `results.edn`: The overall `:valid?`, and Maelstrom's `:stats`, `:availability`, `:net` and `:workload`. `:anachron` adds
//!   the seed, the fingerprint, and any node errors and liveness failures.
//! - `history.edn`: The invocation and completion of each operation, in Jepsen's format. The `:final?` flag appears only on the
//!   final reads of counters. In `kafka`, an `:assign` operation lists its logs only if it succeeds. To check a history again,
//!   save it with `--history FILE`, because `history.edn` does not record that a failed `cas` found a different value.
//! - `report.html`: The HTML report. For a run that passes, it shows all operations but only the first 10,000 trace events;
//!   `--report FILE` records the whole run.
//! - `node-logs/NODE.log`: Each node's standard error.
//!
//! # Differences from Maelstrom
//!
//! - Store
//!   - Maelstrom: Has every test, with plots, `timeline.html`, `messages.svg`, `history.txt`, `jepsen.log` and binary files.
//!   - Anachron: Has the reported run, with `report.html` instead. `store/current` equals `store/latest`.
//! - `history.edn`
//!   - Maelstrom: Includes nemesis operations and `:error` fields. Reading a missing key is a `:fail`.
//!   - Anachron: Includes only client operations. Reading a missing key is an `:ok` with `nil`. A client gets a new `:process`
//!     when it seeks in `kafka`.

mod edn;
mod history;
mod results;

use std::io::{self, Write as _};
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};
use std::{fs, iter};

use anachron_files::{Error, Outputs, Rejection, Writer};

use super::TestRun;

pub(super) const RESULTS_FILE: &str = "results.edn";
pub(super) const REPORT_FILE: &str = "report.html";

impl TestRun<'_> {
    /// Saves the results, the history, the HTML report and the nodes' logs in a new directory under `store`,
    /// and points `store/latest` to it. Returns the directory. The report shows `command` as the way to
    /// replay the run.
    ///
    /// This does not [repeat](Self::repeat) the run, so unless it has been repeated already, the report may
    /// contain only the first messages.
    ///
    /// # Errors
    /// Fails on an I/O error or an interrupt. The new directory is then removed.
    pub fn save(&self, store: &Path, command: String) -> Result<PathBuf, Error> {
        let workload = Path::new(self.test.workload.name());
        let parent = store.join(workload);
        let name = create_run_directory(&parent).map_err(|error| inaccessible_error(store, error))?;
        let directory = parent.join(&name);
        if let Err(error) = self.write_files(&directory, command) {
            // Ignore a failure to clean up, so that the write error is reported.
            let _ = fs::remove_dir_all(&directory);
            return Err(error);
        }
        let target = workload.join(&name);
        for (link, target) in [
            (parent.join("latest"), Path::new(&name)),
            (store.join("current"), &target),
            (store.join("latest"), &target),
        ] {
            // Some file systems have no symbolic links, and Windows needs a privilege to create them. The
            // results are complete without the links.
            let _ = replace_link(&link, target);
        }
        Ok(directory)
    }

    /// Writes each node's standard error to `NODE.log` in `directory`, which is created if necessary.
    ///
    /// # Errors
    /// Fails on an I/O error or an interrupt.
    pub fn write_logs(&self, directory: &Path) -> Result<(), Error> {
        Outputs::new(&[]).write_directory(directory, &self.log_files(), Some(self.interrupt))
    }

    /// Returns the name and the content of each node's log.
    fn log_files(&self) -> Vec<(String, Vec<u8>)> {
        let logs = if self.test.has_log_times { self.timed_logs() } else { self.logs() };
        let files = self.scenario().cluster.nodes.iter().map(|name| {
            let lines = logs.iter().filter(|(node, _)| node == name);
            // Replace path separators, so that a node name from a scenario file cannot escape the directory.
            let file = format!("{}.log", name.replace(['/', '\\', ':'], "_"));
            (file, lines.flat_map(|(_, line)| line.bytes().chain([b'\n'])).collect())
        });
        files.collect()
    }

    fn write_files(&self, directory: &Path, command: String) -> Result<(), Error> {
        let logs = directory.join("node-logs");
        fs::create_dir(&logs).map_err(|error| inaccessible_error(&logs, error))?;
        for (name, log) in self.log_files() {
            self.write_file(&logs.join(name), |file| file.write_all(&log))?;
        }
        self.write_file(&directory.join("history.edn"), |file| history::write(self, file))?;
        self.write_file(&directory.join(REPORT_FILE), |file| {
            self.write_recorded_html(command, &self.own_account(), file)
        })?;
        self.write_file(&directory.join(RESULTS_FILE), |file| writeln!(file, "{:#}", results::to_edn(self)))
    }

    fn write_file(
        &self,
        path: &Path,
        content: impl FnOnce(&mut Writer<'_>) -> io::Result<()>,
    ) -> Result<(), Error> {
        Outputs::new(&[]).open_new(path)?.stage(Some(self.interrupt), content)?.commit()
    }
}

fn inaccessible_error(path: &Path, error: io::Error) -> Error {
    Error::Rejected { path: path.to_owned(), reason: Rejection::Inaccessible(error) }
}

/// Creates a directory in `parent` that is named after the current time, and returns its name.
fn create_run_directory(parent: &Path) -> io::Result<String> {
    fs::create_dir_all(parent)?;
    let mut time = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default();
    loop {
        let name = format_timestamp(time);
        match fs::create_dir(parent.join(&name)) {
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => time += Duration::from_millis(1),
            result => return result.map(|()| name),
        }
    }
}

/// Formats a time since the Unix epoch in ISO 8601's basic format, such as `20260101T120000.000Z`.
fn format_timestamp(time: Duration) -> String {
    let (mut days, seconds) = (time.as_secs() / 86_400, time.as_secs() % 86_400);
    let months = (1970_u64..).flat_map(|year| {
        let is_leap = year.is_multiple_of(4) && (!year.is_multiple_of(100) || year.is_multiple_of(400));
        let lengths = [31, 28 + u64::from(is_leap), 31, 30, 31, 30, 31, 31, 30, 31, 30, 31];
        iter::repeat(year).zip(1..).zip(lengths)
    });
    let mut date = String::new();
    for ((year, month), length) in months {
        if days < length {
            date = format!("{year}{month:02}{:02}", days + 1);
            break;
        }
        days -= length;
    }
    let (hour, minute, second) = (seconds / 3_600, seconds / 60 % 60, seconds % 60);
    format!("{date}T{hour:02}{minute:02}{second:02}.{:03}Z", time.subsec_millis())
}

/// Points `link` to `target`, atomically on Unix. Leaves anything other than a symbolic link in place.
fn replace_link(link: &Path, target: &Path) -> io::Result<()> {
    #[cfg(unix)]
    use std::os::unix::fs::symlink;
    #[cfg(windows)]
    use std::os::windows::fs::symlink_dir as symlink;

    if link.exists() && !link.is_symlink() {
        return Err(io::ErrorKind::AlreadyExists.into());
    }
    if cfg!(windows) {
        // Renaming cannot replace a link to a directory on Windows.
        let _ = fs::remove_dir(link);
        return symlink(target, link);
    }
    let parent = link.parent().unwrap_or(link);
    let temp = tempfile::Builder::new().prefix(".anachron-").make_in(parent, |path| symlink(target, path))?;
    Ok(temp.persist(link)?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn timestamps_follow_the_gregorian_calendar() {
        for (millis, expected) in [
            (0, "19700101T000000.000Z"),
            (951_868_799_999, "20000229T235959.999Z"),
            (1_767_225_600_000, "20260101T000000.000Z"),
            (4_107_542_400_000, "21000301T000000.000Z"),
        ] {
            assert_eq!(format_timestamp(Duration::from_millis(millis)), expected);
        }
    }
}
