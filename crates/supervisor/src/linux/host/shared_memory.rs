//! System V shared memory, backed by anonymous files. Real segments would be shared by all hosts, and outlive the run.

use std::fs::File;
use std::os::fd::AsFd as _;

use nix::errno::Errno;
use nix::sys::stat::fstat;
use rustix::fs::{MemfdFlags, memfd_create};

use super::dispatch::{Context, Outcome};
use crate::linux::arguments::Pointer;
use crate::linux::kernel::{FdSlot, Response};
use crate::linux::proc::mappings;
use crate::linux::syscalls::{Decision, succeed};
use crate::linux::threads::Process;
use crate::linux::trace::StoppedThread;

/// A shared memory segment. It disappears with the program, so a restarted server finds no segments from before the restart.
pub(super) struct Segment {
    id: u32,
    key: i32,
    size: u64,
    file: File,
}

impl Context<'_> {
    /// Handles `shmctl`.
    pub(crate) fn control_segment(&mut self, id: u32, command: i32, output: Pointer) -> Outcome {
        let segment =
            self.program.guest.segments.iter_mut().find(|segment| segment.id == id).ok_or(Errno::EINVAL)?;
        match command {
            libc::IPC_RMID => segment.key = libc::IPC_PRIVATE,
            libc::IPC_STAT => {
                let inode = fstat(&segment.file)?.st_ino;
                let is_attached = |process: &&Process| {
                    mappings(process.id)
                        .iter()
                        .any(|mapping| mapping.inode == inode && mapping.path.starts_with("/memfd:"))
                };
                let attachments = self.program.threads.processes.iter().filter(is_attached).count() as u64;
                // A `shmid_ds` holds the permissions, the size, three timestamps, two PIDs and the number of attachments.
                output.write_words(&[0, 0, 0, 0, 0, 0, segment.size, 0, 0, 0, 0, attachments, 0, 0])?;
            }
            _ => {}
        }
        Ok(succeed(0))
    }

    /// Handles `shmat`.
    pub(crate) fn attach_segment(&self, id: u32, address: u64) -> Outcome {
        let segment =
            self.program.guest.segments.iter().find(|segment| segment.id == id).ok_or(Errno::EINVAL)?;
        let fd = self.program.listener.add_fd(&self.call, segment.file.as_fd(), FdSlot::CloseOnExec)? as u64;
        let (protection, flags) = ((libc::PROT_READ | libc::PROT_WRITE) as u64, libc::MAP_SHARED as u64);
        let mut stopped = StoppedThread::new(&self.call, Response::Continue)?;
        stopped.start_intercepted(
            &self.program.listener,
            libc::SYS_mmap,
            [address, segment.size, protection, flags, fd, 0],
        )?;
        let address = stopped.finish_intercepted()?;
        stopped.execute(libc::SYS_close, [fd, 0, 0, 0, 0, 0])?;
        stopped.set_result(address);
        Ok(Decision::Restarted)
    }

    /// Handles `shmget`.
    pub(crate) fn get_segment(&mut self, key: i32, size: u64, flags: i32) -> Result<u32, Errno> {
        let segments = &mut self.program.guest.segments;
        match segments.iter().find(|segment| segment.key == key && key != libc::IPC_PRIVATE) {
            Some(_) if flags & libc::IPC_CREAT != 0 && flags & libc::IPC_EXCL != 0 => Err(Errno::EEXIST),
            Some(segment) => Ok(segment.id),
            None if flags & libc::IPC_CREAT == 0 && key != libc::IPC_PRIVATE => Err(Errno::ENOENT),
            None => {
                let file =
                    File::from(memfd_create("segment", MemfdFlags::CLOEXEC).map_err(|_| Errno::ENOMEM)?);
                file.set_len(size).map_err(|_| Errno::EINVAL)?;
                // PostgreSQL looks for the ID that it saved before a restart, so IDs must differ between starts.
                let id = segments.last().map_or(self.program.next_pid, |last| last.id + 1);
                segments.push(Segment { id, key, size, file });
                Ok(id)
            }
        }
    }
}
