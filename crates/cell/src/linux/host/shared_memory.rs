//! System V shared memory, backed by anonymous files. Real segments would be shared by all hosts, and outlive the run.

use std::fs::File;
use std::os::fd::AsFd as _;

use nix::errno::Errno;
use nix::sys::stat::fstat;
use rustix::fs::{MemfdFlags, memfd_create};

use crate::Supervisor;
use crate::linux::kernel::{FdSlot, Response, Syscall};
use crate::linux::memory;
use crate::linux::proc::mappings;
use crate::linux::syscalls::{Decision, succeed};
use crate::linux::threads::Process;
use crate::linux::trace::StoppedThread;

/// A shared memory segment. It disappears with the program, so a restarted server finds no segments from before the restart.
pub(super) struct Segment {
    id: u64,
    key: i32,
    size: u64,
    file: File,
}

impl Supervisor {
    /// Handles `shmget`, `shmat` and `shmctl`.
    pub(super) fn shared_memory(&mut self, call: &Syscall) -> Result<Decision, Errno> {
        let Syscall { thread, number, args, .. } = *call;
        if number == libc::SYS_shmget {
            return self
                .get_segment(args[0] as i32, args[1], args[2] as i32)
                .map(|id| succeed(id.cast_signed()));
        }
        let segment = self
            .guest
            .segments
            .iter_mut()
            .find(|segment| segment.id == u64::from(args[0] as u32))
            .ok_or(Errno::EINVAL)?;
        if number == libc::SYS_shmctl {
            match args[1] as i32 {
                libc::IPC_RMID => segment.key = libc::IPC_PRIVATE,
                libc::IPC_STAT => {
                    let inode = fstat(&segment.file)?.st_ino;
                    let is_attached = |process: &&Process| {
                        mappings(process.id)
                            .iter()
                            .any(|mapping| mapping.inode == inode && mapping.path.starts_with("/memfd:"))
                    };
                    let attachments = self.threads.processes.iter().filter(is_attached).count() as u64;
                    // A `shmid_ds` holds the permissions, the size, three timestamps, two PIDs and the number of attachments.
                    memory::write_words(
                        thread,
                        args[2],
                        &[0, 0, 0, 0, 0, 0, segment.size, 0, 0, 0, 0, attachments, 0, 0],
                    )?;
                }
                _ => {}
            }
            return Ok(succeed(0));
        }
        let fd = self.listener.add_fd(call, segment.file.as_fd(), FdSlot::CloseOnExec)? as u64;
        let (protection, flags) = ((libc::PROT_READ | libc::PROT_WRITE) as u64, libc::MAP_SHARED as u64);
        let mut stopped = StoppedThread::new(call, Response::Continue)?;
        stopped.start_intercepted(
            &self.listener,
            libc::SYS_mmap,
            [args[1], segment.size, protection, flags, fd, 0],
        )?;
        let address = stopped.finish_intercepted()?;
        stopped.execute(libc::SYS_close, [fd, 0, 0, 0, 0, 0])?;
        stopped.set_result(address);
        Ok(Decision::Restarted)
    }

    fn get_segment(&mut self, key: i32, size: u64, flags: i32) -> Result<u64, Errno> {
        let segments = &mut self.guest.segments;
        match segments.iter().find(|segment| segment.key == key && key != libc::IPC_PRIVATE) {
            Some(_) if flags & libc::IPC_CREAT != 0 && flags & libc::IPC_EXCL != 0 => Err(Errno::EEXIST),
            Some(segment) => Ok(segment.id),
            None if flags & libc::IPC_CREAT == 0 && key != libc::IPC_PRIVATE => Err(Errno::ENOENT),
            None => {
                let file =
                    File::from(memfd_create("segment", MemfdFlags::CLOEXEC).map_err(|_| Errno::ENOMEM)?);
                file.set_len(size).map_err(|_| Errno::EINVAL)?;
                // PostgreSQL looks for the ID that it saved before a restart, so IDs must differ between starts.
                let id = segments.last().map_or(self.next_pid.into(), |last| last.id + 1);
                segments.push(Segment { id, key, size, file });
                Ok(id)
            }
        }
    }
}
