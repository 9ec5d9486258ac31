//! Handles `poll`, `select`, `epoll_wait` and their variants.
//!
//! The supervisor watches its own copies of the files, and passes the call to the kernel once it will not
//! block. If the timeout expires first, in virtual time, the supervisor completes the call itself.

use nix::errno::Errno;
use nix::poll::PollFlags;

use crate::Supervisor;
use crate::linux::kernel::Syscall;
use crate::linux::memory::{self, Resolution};
use crate::linux::scheduler::{MIN_SPIN_DELAY_NS, Spin};
use crate::linux::syscalls::Decision;
use crate::linux::syscalls::Decision::PassThrough;
use crate::linux::wait::{Condition, Deadline, WatchedFile, any_ready};

/// The kernel's default ceiling on the number of open files.
const MAX_FDS: u32 = 1 << 20;

impl Supervisor {
    pub(crate) fn poll(&mut self, call: &Syscall) -> Result<Decision, Errno> {
        let Syscall { thread, number, args, .. } = *call;
        let from_millis =
            |argument: u64| u64::try_from(argument as i32).ok().map(|millis| millis * 1_000_000);
        let read_timeout = |address: u64, resolution| {
            (address != 0).then(|| memory::read_time(thread, address, resolution)).transpose()
        };
        let timeout = match number {
            libc::SYS_epoll_wait | libc::SYS_epoll_pwait => from_millis(args[3]),
            libc::SYS_epoll_pwait2 => read_timeout(args[3], Resolution::Nanoseconds)?,
            libc::SYS_poll => from_millis(args[2]),
            libc::SYS_ppoll => read_timeout(args[2], Resolution::Nanoseconds)?,
            libc::SYS_select => read_timeout(args[4], Resolution::Microseconds)?,
            _ => read_timeout(args[4], Resolution::Nanoseconds)?,
        };
        let fds = match number {
            libc::SYS_poll | libc::SYS_ppoll => poll_fds(call)?,
            libc::SYS_select | libc::SYS_pselect6 => select_fds(call)?,
            _ => vec![(args[0], PollFlags::POLLIN)],
        };
        let watch = |(fd, events)| Ok(WatchedFile { file: self.duplicate_fd(thread, fd)?, events });
        let files = match fds.into_iter().map(watch).collect::<Result<Vec<_>, Errno>>() {
            // `poll` reports a closed descriptor as an event.
            Err(Errno::EBADF) => return Ok(PassThrough),
            files => files?,
        };
        let now = self.clock.now();
        Ok(match (any_ready(&files), timeout) {
            // V8 collects garbage until a deadline, and meanwhile polls periodically for other work.
            (true, Some(0)) if self.scheduler.count_spin(Spin::ReadyPoll) => Decision::Spin,
            (false, Some(0)) if self.scheduler.count_spin(Spin::IdlePoll) => {
                Decision::Wait(Condition::Files(files), Deadline::after(now, MIN_SPIN_DELAY_NS))
            }
            (true, _) | (false, Some(0)) => PassThrough,
            (false, Some(timeout)) => Decision::Wait(Condition::Files(files), Deadline::after(now, timeout)),
            (false, None) => Decision::Wait(Condition::Files(files), Deadline::Never),
        })
    }
}

/// Returns the file descriptors and events of a `poll` call.
fn poll_fds(call: &Syscall) -> Result<Vec<(u64, PollFlags)>, Errno> {
    let mut bytes = vec![0; (call.args[1] as u32).min(MAX_FDS) as usize * 8];
    memory::read_into(call.thread, call.args[0], &mut bytes)?;
    // A `pollfd` consists of `fd`, `events` and `revents`. A negative `fd` is ignored.
    let parse = |pollfd: &[u8; 8]| {
        let pollfd = u64::from_ne_bytes(*pollfd);
        Some((u64::try_from(pollfd as i32).ok()?, PollFlags::from_bits_retain((pollfd >> 32) as i16)))
    };
    Ok(bytes.as_chunks().0.iter().filter_map(parse).collect())
}

/// Returns the file descriptors and events of a `select` call, which passes them as three bit sets.
fn select_fds(call: &Syscall) -> Result<Vec<(u64, PollFlags)>, Errno> {
    let count = (call.args[0] as u32).min(MAX_FDS) as usize;
    let events = [PollFlags::POLLIN, PollFlags::POLLOUT, PollFlags::POLLPRI];
    let mut fds = Vec::new();
    for (&address, events) in call.args[1..4].iter().zip(events).filter(|(address, _)| **address != 0) {
        let mut set = vec![0; count.div_ceil(8)];
        memory::read_into(call.thread, address, &mut set)?;
        fds.extend((0..count).filter(|fd| set[fd / 8] >> (fd % 8) & 1 == 1).map(|fd| (fd as u64, events)));
    }
    Ok(fds)
}
