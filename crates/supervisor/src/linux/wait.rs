//! Wake-up conditions and deadlines of blocked threads.

use std::os::fd::{AsFd, OwnedFd};

use nix::errno::Errno;
use nix::fcntl::{FcntlArg, fcntl};
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};

use crate::Clocks;
use crate::linux::clock::is_wall_clock;
use crate::linux::host::PendingSync;
use crate::linux::kernel::{Response, Syscall, socket_option};
use crate::linux::memory::{self, Resolution};

/// Timers fire slightly late, as the kernel's do. Ruby relies on this: it waits until the clock is strictly
/// past the deadline.
const TIMER_SLACK_NS: u64 = 50_000;

/// A blocked system call.
pub(crate) struct Wait {
    pub(crate) call: Syscall,
    /// Orders the waiters of a futex: the first to block is the first to wake.
    pub(crate) sequence: u64,
    pub(crate) condition: Condition,
    pub(crate) deadline: Deadline,
}

/// The event that a blocked thread is waiting for.
pub(crate) enum Condition {
    /// The deadline, if there is one, or a signal.
    Time,
    /// The end of a stall or of a delay charged for busy-waiting. The call is then handled.
    Delay,
    /// A change to the memory on which the thread [spins](super::spin_loops).
    Memory,
    /// The end of a disk sync, which signals do not interrupt.
    Disk(PendingSync),
    /// The completion of asynchronous I/O.
    Aio,
    /// The release of a file lock. A POSIX lock is held by a process.
    Lock { holder: Option<u32> },
    /// Data on the program's standard input.
    Input,
    /// The exit of a child process.
    Child,
    /// One of these files becoming ready.
    Files(Vec<WatchedFile>),
    /// A wake-up on this futex.
    Futex { address: u64, expected: u32, bits: u32, is_shared: bool },
}

/// One of the program's files, and the events to wait for.
pub(crate) struct WatchedFile {
    pub(crate) file: OwnedFd,
    pub(crate) events: PollFlags,
}

/// Returns whether any of `files` is ready.
pub(crate) fn any_ready(files: &[WatchedFile]) -> bool {
    !ready_groups([(0, files)].into_iter()).is_empty()
}

/// Returns the key of each group that contains a ready file, using a single system call.
pub(crate) fn ready_groups<'a>(groups: impl Iterator<Item = (usize, &'a [WatchedFile])>) -> Vec<usize> {
    let files = groups.flat_map(|(key, files)| {
        files.iter().map(move |watched| (key, PollFd::new(watched.file.as_fd(), watched.events)))
    });
    let (keys, mut files): (Vec<usize>, Vec<PollFd<'_>>) = files.unzip();
    if files.is_empty() || !matches!(poll(&mut files, PollTimeout::ZERO), Ok(1..)) {
        return Vec::new();
    }
    let mut ready: Vec<usize> = keys
        .into_iter()
        .zip(files)
        .filter(|(_, file)| file.any() != Some(false))
        .map(|(key, _)| key)
        .collect();
    ready.dedup();
    ready
}

/// Returns whether `file` has one of `events`, an error or a hang-up.
pub(crate) fn is_ready(file: impl AsFd, events: PollFlags) -> bool {
    poll(&mut [PollFd::new(file.as_fd(), events)], PollTimeout::ZERO) == Ok(1)
}

pub(crate) fn is_nonblocking(file: impl AsFd) -> bool {
    fcntl(file, FcntlArg::F_GETFL).is_ok_and(|flags| flags & libc::O_NONBLOCK != 0)
}

/// Returns the deadline for a blocking call on a socket. `option` is `SO_RCVTIMEO` or `SO_SNDTIMEO`.
pub(crate) fn socket_deadline(socket: &OwnedFd, option: i32, now: Clocks) -> Result<Deadline, Errno> {
    Ok(match socket_option(socket.as_fd(), option)? {
        [0, 0] => Deadline::Never,
        [seconds, micros] => {
            Deadline::after(now, seconds.saturating_mul(1_000_000_000).saturating_add(micros * 1_000))
        }
    })
}

/// The time at which a wait times out.
#[derive(Clone, Copy)]
pub(crate) enum Deadline {
    Never,
    /// A time on the monotonic clock.
    Monotonic(u64),
    /// A time on the wall clock.
    Wall(u64),
}

impl Deadline {
    /// Returns the deadline `nanoseconds` after `now`.
    pub(crate) fn after(now: Clocks, nanoseconds: u64) -> Self {
        Self::Monotonic(now.monotonic.saturating_add(nanoseconds))
    }

    /// Returns the deadline at `time` on the clock with the given ID.
    pub(crate) fn at(clock: u64, time: u64) -> Self {
        if is_wall_clock(clock) { Self::Wall(time) } else { Self::Monotonic(time) }
    }

    /// Returns the time left at `now`, excluding timer slack.
    pub(crate) fn remaining(self, now: Clocks) -> Option<u64> {
        match self {
            Self::Never => None,
            Self::Monotonic(time) => Some(time.saturating_sub(now.monotonic)),
            Self::Wall(time) => Some(time.saturating_sub(now.wall)),
        }
    }

    pub(crate) fn has_expired(self, now: Clocks) -> bool {
        self.expiry(now).is_some_and(|expiry| expiry <= now.monotonic)
    }

    /// Returns the monotonic time at which the deadline expires, including timer slack.
    pub(crate) fn expiry(self, now: Clocks) -> Option<u64> {
        match self {
            Self::Never => None,
            Self::Monotonic(time) => time.checked_add(TIMER_SLACK_NS),
            Self::Wall(time) => {
                now.monotonic.checked_add(time.checked_add(TIMER_SLACK_NS)?.saturating_sub(now.wall))
            }
        }
    }
}

impl Wait {
    /// Returns whether the call is one of the `poll`, `select` and `epoll_wait` families.
    pub(crate) fn is_poll(&self) -> bool {
        use libc::{
            SYS_epoll_pwait, SYS_epoll_pwait2, SYS_epoll_wait, SYS_poll, SYS_ppoll, SYS_pselect6, SYS_select,
        };
        [SYS_epoll_wait, SYS_epoll_pwait, SYS_epoll_pwait2, SYS_poll, SYS_ppoll, SYS_select, SYS_pselect6]
            .contains(&self.call.number)
    }

    /// Stores the time that is left in the timeout argument of `select` or `ppoll`.
    pub(crate) fn update_timeout(&self, now: Clocks) {
        let Syscall { thread, number, args, .. } = self.call;
        let (address, resolution) = match number {
            libc::SYS_select => (args[4], Resolution::Microseconds),
            libc::SYS_pselect6 => (args[4], Resolution::Nanoseconds),
            libc::SYS_ppoll => (args[2], Resolution::Nanoseconds),
            _ => return,
        };
        // A call with a zero timeout also waits if it is repeated in a loop. As on Linux, read-only memory is not an error.
        if let (Some(left), Ok(timeout)) =
            (self.deadline.remaining(now), memory::read_time(thread, address, resolution))
        {
            let _ = memory::write_time(thread, address, left.min(timeout), resolution);
        }
    }

    /// Returns the response to a call whose deadline has passed. For `poll` and `select`, also clears the
    /// results in the program's memory.
    pub(crate) fn time_out(&self) -> Response {
        match self.condition {
            Condition::Futex { .. } => Response::Error(Errno::ETIMEDOUT),
            Condition::Time if self.call.number != libc::SYS_rt_sigtimedwait => Response::Value(0),
            _ if self.is_poll() => {
                self.clear_ready_events();
                Response::Value(0)
            }
            _ if self.call.number == libc::SYS_connect => Response::Error(Errno::EINPROGRESS),
            _ => Response::Error(Errno::EAGAIN),
        }
    }

    /// Clears the `revents` fields or file descriptor sets of a `poll` or `select` that timed out.
    fn clear_ready_events(&self) {
        let Syscall { thread, number, args, .. } = self.call;
        // Ignore write errors: they mean that the program has unmapped the memory.
        match number {
            libc::SYS_select | libc::SYS_pselect6 => {
                let zeros = vec![0; usize::try_from(args[0].div_ceil(64) * 8).unwrap_or(0)];
                for set in args[1..4].iter().filter(|set| **set != 0) {
                    let _ = memory::write(thread, *set, &zeros);
                }
            }
            libc::SYS_poll | libc::SYS_ppoll => {
                for index in 0..args[1] {
                    let _ = memory::write(thread, args[0] + index * 8 + 6, &[0, 0]);
                }
            }
            _ => {}
        }
    }
}
