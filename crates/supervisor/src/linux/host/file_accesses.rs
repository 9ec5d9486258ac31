//! Records which files on a host's disk its programs use. This does not change the run.

use std::fs::{self, File};
use std::path::{Path, PathBuf};

use super::Host;
use super::directory_log::EntryChange;
use super::disk::Disk;
use super::real_files::proc_fd_path;

impl Host {
    /// Starts to record the accesses to files on the disk.
    pub fn trace_files(&self) {
        self.lock().disk.accesses.get_or_insert_default();
    }

    /// Returns the accesses since this method was last called, if [tracing](Self::trace_files) is on. Each is a verb, such as
    /// `write`, and a path relative to the disk's root.
    pub fn take_file_accesses(&self) -> Vec<(&'static str, PathBuf)> {
        self.lock().disk.accesses.as_mut().map(std::mem::take).unwrap_or_default()
    }
}

impl Disk {
    /// Records an access to a real path.
    pub(super) fn trace_path(&mut self, verb: &'static str, path: &Path) {
        if self.accesses.is_some()
            && let Ok(relative) = path.strip_prefix(self.root())
        {
            self.accesses.get_or_insert_default().push((verb, relative.to_owned()));
        }
    }

    pub(super) fn trace_file(&mut self, verb: &'static str, file: &File) {
        if self.accesses.is_some()
            && let Ok(path) = fs::read_link(proc_fd_path(file))
        {
            self.trace_path(verb, &path);
        }
    }

    pub(super) fn trace_entry(&mut self, change: &EntryChange) {
        match change {
            EntryChange::Create(path) => self.trace_path("create", path),
            EntryChange::Remove(path) => self.trace_path("remove", path),
            EntryChange::Rename { from, to } => {
                self.trace_path("rename from", from);
                self.trace_path("rename to", to);
            }
        }
    }
}
