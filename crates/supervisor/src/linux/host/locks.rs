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
use crate::linux::threads::{State, Threads, to_nix_errno};
use crate::linux::wait::{Condition, Deadline, Wait};

/// Converts the result of an attempt to lock an open file description, which the supervisor shares with the program.
fn wait_if_held(attempt: Result<(), Errno>) -> Outcome {
    match attempt {
        Err(Errno::EAGAIN) => Ok(Decision::Wait(Condition::Lock { holder: None }, Deadline::Never)),
        result => result.map(|()| succeed(0)),
    }
}

/// Returns a process other than `caller` that has a conflicting POSIX lock on a file. `F_GETLK` finds only one lock, which may be
/// the caller's own.
fn other_holder(threads: &Threads, caller: u32, inode: u64, wanted: &libc::flock) -> Option<u32> {
    let end = if wanted.l_len == 0 { i64::MAX } else { wanted.l_start.saturating_add(wanted.l_len) };
    let conflict = |line: &str| {
        let [_, "POSIX", _, kind, pid, file, first, last] = line.split_whitespace().collect::<Vec<_>>()[..]
        else {
            return None;
        };
        let overlaps = first.parse::<i64>().ok()? < end && wanted.l_start <= last.parse().unwrap_or(i64::MAX);
        let excludes = kind == "WRITE" || i32::from(wanted.l_type) == libc::F_WRLCK;
        threads.process(pid.parse().ok()?).filter(|holder| {
            holder.id != caller && overlaps && excludes && file.ends_with(&format!(":{inode}"))
        })
    };
    Some(
        std::fs::read_to_string("/proc/locks")
            .ok()?
            .lines()
            .filter_map(conflict)
            .min_by_key(|holder| holder.virtual_pid)?
            .id,
    )
}

impl Context<'_> {
    /// Returns whether this is a new request, and older ones must be retried first.
    fn must_queue(&mut self) -> bool {
        !matches!(self.thread().state, State::Blocked(_))
            && self.program.threads.waits().any(|wait| matches!(wait.condition, Condition::Lock { .. }))
    }

    /// Handles `flock`.
    pub(crate) fn lock_file(&mut self, fd: Fd, operation: i32) -> Outcome {
        let attempt = match operation {
            libc::LOCK_SH => FlockOperation::NonBlockingLockShared,
            libc::LOCK_EX => FlockOperation::NonBlockingLockExclusive,
            _ => return Ok(PassThrough),
        };
        if self.must_queue() {
            return wait_if_held(Err(Errno::EAGAIN));
        }
        wait_if_held(flock(self.file(fd)?, attempt).map_err(to_nix_errno))
    }

    /// Handles `F_GETLK`, `F_OFD_GETLK`, `F_SETLKW` and `F_OFD_SETLKW`.
    pub(super) fn lock_range(&mut self, fd: Fd, command: i32, argument: Pointer) -> Outcome {
        let (file, [kind, start, length, pid]) = (self.file(fd)?, argument.read_words()?);
        let mut lock = libc::flock {
            l_type: kind as i16,
            l_whence: (kind >> 16) as i16,
            l_start: start.cast_signed(),
            l_len: length.cast_signed(),
            l_pid: pid as i32,
        };
        let wanted = lock;
        if matches!(command, libc::F_GETLK | libc::F_OFD_GETLK) {
            // The supervisor sees every lock, including the caller's own.
            if fcntl(&file, FcntlArg::F_GETLK(&mut lock)).is_err() || i32::from(lock.l_type) == libc::F_UNLCK
            {
                return Ok(PassThrough);
            }
            self.execute(libc::SYS_fcntl, self.call.args)?;
            let [kind, _, _, holder] = argument.read_words()?;
            if i32::from(kind as i16) != libc::F_UNLCK {
                let holder = self.program.threads.virtual_id(holder as u32).unwrap_or(u32::MAX);
                argument.offset(24).write(&holder.to_ne_bytes())?;
            }
            return Ok(succeed(0));
        } else if i32::from(lock.l_type) != libc::F_UNLCK && self.must_queue() {
            return wait_if_held(Err(Errno::EAGAIN));
        } else if command == libc::F_OFD_SETLKW {
            return wait_if_held(fcntl(&file, FcntlArg::F_OFD_SETLK(&lock)).map(drop));
        }
        // Only the process itself can take a POSIX lock, so the supervisor just looks for a conflict.
        let is_free =
            fcntl(&file, FcntlArg::F_GETLK(&mut lock)).is_err() || i32::from(lock.l_type) == libc::F_UNLCK;
        let (caller, mut holder) = (self.thread().process, lock.l_pid.cast_unsigned());
        if !is_free && holder == caller && wanted.l_whence == 0 {
            holder =
                other_holder(&self.program.threads, caller, nix::sys::stat::fstat(&file)?.st_ino, &wanted)
                    .unwrap_or(caller);
        }
        if is_free || holder == caller {
            return Ok(PassThrough);
        }
        let threads = &self.program.threads;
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
