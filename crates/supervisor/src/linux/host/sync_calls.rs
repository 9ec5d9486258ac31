//! Handles the calls that sync files, and those that let a program change a file through memory.
//!
//! Syncs of the disk never reach the kernel. As on Linux, signals do not interrupt them.

use std::collections::btree_map::Entry;

use nix::errno::Errno;
use nix::fcntl::OFlag;
use nix::sys::stat::fstat;
use rand_core::Rng as _;

use super::HostState;
use super::disk::{StartedSync, SyncScope};
use super::dispatch::{Context, Outcome};
use super::file_calls::{file_type, status_flags};
use super::paths::Place;
use super::real_files::{PAGE, force_open, proc_fd_path, to_errno};
use super::unsynced::{Descriptor, WHOLE_FILE};
use crate::CrashPoint;
use crate::linux::arguments::Fd;
use crate::linux::proc::{Mapping, mappings};
use crate::linux::syscalls::Decision::{self, PassThrough};
use crate::linux::syscalls::succeed;
use crate::linux::wait::{Condition, Deadline};

/// The range of the time that a sync takes, as on an SSD.
const SYNC_NS: std::ops::Range<u64> = 100_000..1_000_000;

/// The number of files with read-only mappings at which those that are not mapped any more are dropped.
const PROTECTED_FILE_BATCH: usize = 256;

/// A sync that the disk is working on.
pub(crate) struct PendingSync {
    sync: StartedSync,
    /// Its position among the program's syncs, from 1.
    pub(super) number: u64,
    /// The result of the call if the sync succeeds.
    result: i64,
    can_fail: bool,
    caller: Descriptor,
}

impl PendingSync {
    pub(crate) fn finish(&self, host: &mut HostState) -> Result<i64, Errno> {
        host.disk.confirm();
        if self.can_fail && host.disk.faults.fails_syncs {
            host.disk.fail_sync(&self.sync, self.caller);
            return Err(host.inject_error(Errno::EIO));
        }
        host.disk.finish_sync(&self.sync);
        Ok(self.result)
    }
}

impl Context<'_> {
    /// Handles an `mmap` that is shared.
    pub(crate) fn map_file(&mut self, protection: i32, fd: Fd) -> Outcome {
        let file = self.file(fd)?;
        let stat = fstat(&file)?;
        if file_type(&stat) != libc::S_IFREG
            || !self.host.is_on_disk(&file)
            || !status_flags(&file)?.contains(OFlag::O_RDWR)
        {
            return Ok(PassThrough);
        }
        let files = &mut self.program.guest.protected_files;
        if protection & libc::PROT_WRITE != 0 {
            self.host.disk.record_mapping(&file, stat.st_ino);
        } else if let Entry::Vacant(entry) = files.entry(stat.st_ino) {
            entry.insert(force_open(&proc_fd_path(&file), false).map_err(to_errno)?);
            if files.len().is_multiple_of(PROTECTED_FILE_BATCH) {
                let all = self.program.threads.processes.iter().flat_map(|process| mappings(process.id));
                let mapped: Vec<u64> = all.map(|mapping| mapping.inode).chain([stat.st_ino]).collect();
                files.retain(|inode, _| mapped.contains(inode));
            }
        }
        Ok(PassThrough)
    }

    /// Handles an `mprotect` that allows writing.
    pub(crate) fn make_writable(&mut self, address: u64, length: u64) -> Decision {
        if !self.program.guest.protected_files.is_empty() {
            for mapping in self.mappings_between(address, address.saturating_add(length)) {
                if self.maps_disk(&mapping)
                    && let Some(file) = self.program.guest.protected_files.remove(&mapping.inode)
                {
                    self.host.disk.record_mapping(&file, mapping.inode);
                }
            }
        }
        PassThrough
    }

    fn mappings_between(&self, start: u64, end: u64) -> Vec<Mapping> {
        mappings(self.call.thread)
            .into_iter()
            .filter(|mapping| mapping.start < end && start < mapping.end)
            .collect()
    }

    fn maps_disk(&self, mapping: &Mapping) -> bool {
        mapping.is_shared && self.host.locate_open(mapping.path.clone().into()).place == Place::Disk
    }

    /// Handles `fsync` and `fdatasync`.
    pub(crate) fn sync_file(&mut self, fd: Fd) -> Outcome {
        let file = self.file(fd)?;
        let (location, stat) = self.host.describe_file(&file)?;
        if !matches!(file_type(&stat), libc::S_IFREG | libc::S_IFDIR)
            || status_flags(&file)?.contains(OFlag::O_PATH)
            || location.place != Place::Disk
        {
            return Ok(PassThrough);
        }
        Ok(self.wait_for_sync(SyncScope::Ranges(vec![(stat.st_ino, WHOLE_FILE)]), 0))
    }

    /// Handles `sync` and `syncfs`.
    pub(crate) fn sync_all(&mut self, fd: Option<Fd>) -> Outcome {
        // On a real server, a file outside the data directory may well be on the same file system.
        fd.map(|fd| self.file(fd)).transpose()?;
        Ok(self.wait_for_sync(SyncScope::Everything, 0))
    }

    /// Handles `msync`.
    pub(crate) fn sync_memory(&mut self, address: u64, length: u64, flags: i32) -> Outcome {
        if flags & !libc::MS_INVALIDATE != libc::MS_SYNC || !address.is_multiple_of(PAGE) || length == 0 {
            return Ok(PassThrough);
        }
        let end = address.checked_add(length).ok_or(Errno::ENOMEM)?;
        let (mut ranges, mut mapped) = (Vec::new(), 0);
        for mapping in self.mappings_between(address, end) {
            let [from, to] = [address.max(mapping.start), end.min(mapping.end)]
                .map(|at| at - mapping.start + mapping.offset);
            mapped += to - from;
            ranges.extend(self.maps_disk(&mapping).then_some((mapping.inode, from..to)));
        }
        // Linux syncs the mapped parts even if it reports a gap.
        let result = if mapped == length { 0 } else { -i64::from(libc::ENOMEM) };
        Ok(if ranges.is_empty() {
            PassThrough
        } else {
            self.wait_for_sync(SyncScope::Ranges(ranges), result)
        })
    }

    /// Identifies the file descriptor of a write or a sync, which is the call's first argument.
    pub(super) fn descriptor(&mut self) -> Descriptor {
        (self.thread().process, self.call.args[0] as i32)
    }

    /// Starts a sync, and returns it with the time at which it completes. Returns `None` if the disk is write-through.
    pub(super) fn start_sync(&mut self, scope: SyncScope, result: i64) -> Option<(PendingSync, Deadline)> {
        (!self.host.disk.is_write_through).then(|| {
            self.host.process_faults.reach(CrashPoint::Sync);
            let latency = SYNC_NS.start + self.program.random.next_u64() % (SYNC_NS.end - SYNC_NS.start);
            let deadline = if self.program.policy.delegates_syncs {
                Deadline::Never
            } else {
                Deadline::after(self.program.clock.now(), latency + self.host.disk.faults.extra_sync_ns)
            };
            let number = self.program.count_sync();
            let can_fail = self.call.number != libc::SYS_sync;
            let caller = self.descriptor();
            (
                PendingSync { sync: self.host.disk.start_sync(scope), number, result, can_fail, caller },
                deadline,
            )
        })
    }

    /// Suspends the caller for the time that a sync takes, after which its call returns `result`.
    pub(super) fn wait_for_sync(&mut self, scope: SyncScope, result: i64) -> Decision {
        self.start_sync(scope, result)
            .map_or(succeed(result), |(sync, deadline)| Decision::Wait(Condition::Disk(sync), deadline))
    }
}
