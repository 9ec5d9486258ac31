//! Handles the calls that wait for a file lock.
//!
//! The kernel keeps the locks, but waiters block in the supervisor, so that they get a lock in the order in which they asked.

use nix::errno::Errno;
use nix::fcntl::{FcntlArg, fcntl};
use rustix::fs::{FlockOperation, flock};

use super::dispatch::{Context, Outcome};
use crate::linux::arguments::{Fd, Pointer};
use crate::linux::syscalls::Decision::{self, PassThrough};
use crate::linux::syscalls::succeed;
use crate::linux::threads::{State, to_nix_errno};
use crate::linux::wait::{Condition, Deadline, Wait};

/// Converts the result of an attempt to lock an open file description, which the supervisor shares with the program.
fn wait_if_held(attempt: Result<(), Errno>) -> Outcome {
    match attempt {
        Err(Errno::EAGAIN) => Ok(Decision::Wait(Condition::Lock { holder: None }, Deadline::Never)),
        result => result.map(|()| succeed(0)),
    }
}

impl Context<'_> {
    /// Handles `flock`.
    pub(super) fn lock_file(&mut self, fd: Fd, operation: i32) -> Outcome {
        let attempt = match operation {
            libc::LOCK_SH => FlockOperation::NonBlockingLockShared,
            libc::LOCK_EX => FlockOperation::NonBlockingLockExclusive,
            _ => return Ok(PassThrough),
        };
        wait_if_held(flock(self.file(fd)?, attempt).map_err(to_nix_errno))
    }

    /// Handles `F_GETLK`, `F_SETLKW` and `F_OFD_SETLKW`.
    pub(super) fn lock_range(&mut self, fd: Fd, command: i32, argument: Pointer) -> Outcome {
        let (file, [kind, start, length, pid]) = (self.file(fd)?, argument.read_words()?);
        let mut lock = libc::flock {
            l_type: kind as i16,
            l_whence: (kind >> 16) as i16,
            l_start: start.cast_signed(),
            l_len: length.cast_signed(),
            l_pid: pid as i32,
        };
        if command == libc::F_OFD_SETLKW {
            return wait_if_held(fcntl(&file, FcntlArg::F_OFD_SETLK(&lock)).map(drop));
        }
        // Only the process itself can take a POSIX lock, so the supervisor just looks for a conflict.
        let is_free =
            fcntl(&file, FcntlArg::F_GETLK(&mut lock)).is_err() || i32::from(lock.l_type) == libc::F_UNLCK;
        let (caller, holder) = (self.thread().process, lock.l_pid.cast_unsigned());
        if is_free || holder == caller {
            return Ok(PassThrough);
        }
        let threads = &self.program.threads;
        if command == libc::F_GETLK {
            let pid = threads.process(holder).map_or(u32::MAX, |process| process.virtual_pid);
            argument.write_words(
                &[lock.l_type.into(), lock.l_start, lock.l_len, pid.into()].map(i64::cast_unsigned),
            )?;
            return Ok(succeed(0));
        }
        let awaited_by = |process: &u32| {
            threads.all.iter().filter(|thread| thread.process == *process).find_map(|thread| {
                match thread.state {
                    State::Blocked(Wait { condition: Condition::Lock { holder }, .. }) => holder,
                    _ => None,
                }
            })
        };
        // The recorded holders may have released their locks since, so a cycle counts only once the waits have been retried.
        let mut chain = std::iter::successors(Some(holder), awaited_by).take(threads.processes.len());
        if chain.any(|process| process == caller) {
            return if matches!(self.thread().state, State::Blocked(_)) {
                Err(Errno::EDEADLK)
            } else {
                wait_if_held(Err(Errno::EAGAIN))
            };
        }
        Ok(Decision::Wait(Condition::Lock { holder: Some(holder) }, Deadline::Never))
    }
}
