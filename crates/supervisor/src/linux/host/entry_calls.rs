//! Handles the calls that create, remove or rename a directory entry.

use std::fs;
use std::path::{Path, PathBuf};

use nix::errno::Errno;

use super::HostState;
use super::directory_log::EntryChange;
use super::dispatch::{Context, Outcome};
use super::paths::{LastLink, Location, Place};
use super::real_files::to_errno;
use crate::CrashPoint;
use crate::linux::arguments::{Fd, Pointer};
use crate::linux::syscalls::Decision::PassThrough;
use crate::linux::syscalls::succeed;

impl Context<'_> {
    fn locate_entry(&mut self, base: Fd, path: Pointer) -> Result<Location, Errno> {
        let location = self.locate_through_links(base, &path.read_path()?, LastLink::Keep)?;
        self.host.move_name_to_disk(location)
    }

    pub(crate) fn create_entry(&mut self, base: Fd, name: Pointer) -> Outcome {
        let Location { path, place, .. } = self.locate_entry(base, name)?;
        match place {
            Place::System if self.system_entry(&path).is_none() => return Err(Errno::ENOENT),
            _ if place == Place::System || self.host.exists(&path) => return Err(Errno::EEXIST),
            Place::Memory => {}
            Place::Disk => self.host.expect_creation(path)?,
            // Only the regular files in `/dev/shm` are private.
            _ => self.host.record_outside_access(&self.host.virtual_path(path), true),
        }
        Ok(PassThrough)
    }

    pub(crate) fn create_symlink(&mut self, base: Fd, name: Pointer) -> Outcome {
        self.host.has_symlinks = true;
        self.create_entry(base, name)
    }

    pub(crate) fn remove_entry(&mut self, base: Fd, name: Pointer) -> Outcome {
        // A power loss can restore only a file that has been on the disk.
        let Location { path, place, .. } = if self.host.disk.is_write_through {
            self.locate_entry(base, name)?
        } else {
            self.locate_for_change(base, &name.read_path()?, LastLink::Keep)?
        };
        match place {
            Place::Disk => self.host.expect(EntryChange::Remove(path)),
            Place::Private
                if !path.exists()
                    && self.host.usage.outside_writes.contains(&self.host.virtual_path(path.clone())) => {}
            Place::Private => return fs::remove_file(path).map(|()| succeed(0)).map_err(to_errno),
            Place::System => return Err(Errno::EACCES),
            Place::Source | Place::Memory => {}
            Place::Outside => self.host.record_outside_access(&path, fs::symlink_metadata(&path).is_ok()),
        }
        Ok(PassThrough)
    }

    pub(crate) fn link(&mut self, from: (Fd, Pointer), to: (Fd, Pointer), flags: i32) -> Outcome {
        let last = if flags & libc::AT_SYMLINK_FOLLOW == 0 { LastLink::Keep } else { LastLink::Follow };
        let (source, target) =
            (self.locate_for_change(from.0, &from.1.read_path()?, last)?, self.locate_entry(to.0, to.1)?);
        self.host.note_crossing([&source, &target]);
        match target.place {
            place if place != source.place => Err(Errno::EXDEV),
            Place::Private => fs::hard_link(source.path, target.path).map(|()| succeed(0)).map_err(to_errno),
            _ if self.host.exists(&target.path) => Ok(PassThrough),
            _ => self.create_entry(to.0, to.1),
        }
    }

    pub(crate) fn rename(&mut self, from: (Fd, Pointer), to: (Fd, Pointer), flags: u32) -> Outcome {
        let from = self.locate_for_change(from.0, &from.1.read_path()?, LastLink::Keep)?;
        let to = self.locate_entry(to.0, to.1)?;
        self.host.note_crossing([&from, &to]);
        match to.place {
            // The disk is a file system of its own, so that a power loss cannot affect files outside it.
            place if place != from.place => return Err(Errno::EXDEV),
            _ if self.host.root.as_ref().is_some_and(|root| root.is_fixed(&from.path)) => {
                return Err(Errno::EXDEV);
            }
            Place::System => return Err(Errno::EACCES),
            Place::Outside => self.host.record_outside_access(&to.path, true),
            _ if flags & !libc::RENAME_NOREPLACE != 0 => {
                return Err(self
                    .host
                    .unsupported("`renameat2` flags other than `RENAME_NOREPLACE`", Errno::EINVAL));
            }
            Place::Private if flags != 0 && to.path.exists() => return Err(Errno::EEXIST),
            Place::Private => return fs::rename(from.path, to.path).map(|()| succeed(0)).map_err(to_errno),
            Place::Source | Place::Memory => {}
            Place::Disk => self.host.expect(EntryChange::Rename { from: from.path, to: to.path }),
        }
        Ok(PassThrough)
    }
}

impl HostState {
    /// Prepares for a change to a directory of the disk that the kernel is about to attempt.
    fn expect(&mut self, change: EntryChange) {
        self.process_faults.reach(CrashPoint::Rename);
        self.disk.expects_commit = self.root.as_ref().is_some_and(|root| root.is_irreversible(&change));
        self.disk.expect(change);
    }

    /// Records a rename or link that the kernel will refuse although a container's root, which is one mount, allows it.
    fn note_crossing(&mut self, ends: [&Location; 2]) {
        if ends.iter().all(|end| end.place == Place::Disk)
            && self.root.as_ref().is_some_and(|root| root.separates(ends.map(|end| &*end.path)))
        {
            self.usage
                .unsupported
                .insert("renames and hard links between the top-level directories of a root");
        }
    }

    /// Returns whether programs see an entry at a real path.
    fn exists(&self, path: &Path) -> bool {
        fs::symlink_metadata(self.view(path)).is_ok()
    }

    /// Prepares for the kernel to create the entry at a real path.
    pub(super) fn expect_creation(&mut self, path: PathBuf) -> Result<(), Errno> {
        if self.disk.faults.is_full {
            return Err(self.inject_error(Errno::ENOSPC));
        }
        self.expect(EntryChange::Create(path));
        Ok(())
    }

    /// Records that a call fails because of a disk fault, and returns `error`.
    pub(super) fn inject_error(&mut self, error: Errno) -> Errno {
        self.disk.last_error = Some(self.disk.now.monotonic);
        error
    }
}
