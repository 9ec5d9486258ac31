//! Handles `poll`, `select`, `epoll_wait` and their variants.
//!
//! The supervisor watches its own copies of the files, and passes the call to the kernel once it will not
//! block. If the timeout expires first, in virtual time, the supervisor completes the call itself.

use nix::errno::Errno;
use nix::poll::PollFlags;

use crate::linux::arguments::{Fd, Pointer};
use crate::linux::memory::Resolution;
use crate::linux::scheduler::{MIN_SPIN_DELAY_NS, Spin};
use crate::linux::syscalls::Decision::{self, PassThrough};
use crate::linux::syscalls::{Caller, Outcome};
use crate::linux::wait::{Condition, Deadline, WatchedFile, any_ready};

/// The kernel's default ceiling on the number of open files.
const MAX_FDS: u32 = 1 << 20;

/// File descriptors, and the events to wait for.
type Interests = Vec<(Fd, PollFlags)>;

impl Caller<'_> {
    pub(crate) fn poll(&mut self, fds: Interests, timeout: Option<u64>) -> Outcome {
        let watch = |(fd, events)| Ok(WatchedFile { file: self.file(fd)?.into(), events });
        let files = match fds.into_iter().map(watch).collect::<Result<Vec<_>, Errno>>() {
            // `poll` reports a closed descriptor as an event.
            Err(Errno::EBADF) => return Ok(PassThrough),
            files => files?,
        };
        let (now, scheduler) = (self.program.clock.now(), &mut self.program.scheduler);
        Ok(match (any_ready(&files), timeout) {
            // V8 collects garbage until a deadline, and meanwhile polls periodically for other work.
            (true, Some(0)) if scheduler.count_spin(Spin::ReadyPoll) => Decision::Spin,
            (false, Some(0)) if scheduler.count_spin(Spin::IdlePoll) => {
                Decision::Wait(Condition::Files(files), Deadline::after(now, MIN_SPIN_DELAY_NS))
            }
            (true, _) | (false, Some(0)) => PassThrough,
            (false, Some(timeout)) => Decision::Wait(Condition::Files(files), Deadline::after(now, timeout)),
            (false, None) => Decision::Wait(Condition::Files(files), Deadline::Never),
        })
    }
}

/// Converts a timeout to nanoseconds. A negative one is infinite.
pub(crate) fn from_millis(millis: i32) -> Option<u64> {
    u64::try_from(millis).ok().map(|millis| millis * 1_000_000)
}

pub(crate) fn read_timeout(timeout: Option<Pointer>, resolution: Resolution) -> Result<Option<u64>, Errno> {
    timeout.map(|timeout| timeout.read_time(resolution)).transpose()
}

pub(crate) fn epoll_fd(fd: Fd) -> Interests {
    vec![(fd, PollFlags::POLLIN)]
}

pub(crate) fn poll_fds(list: Pointer, count: u32) -> Result<Interests, Errno> {
    let bytes = list.read_bytes(count.min(MAX_FDS) as usize * 8)?;
    // A `pollfd` consists of `fd`, `events` and `revents`. A negative `fd` is ignored.
    let parse = |pollfd: &[u8; 8]| {
        let pollfd = u64::from_ne_bytes(*pollfd);
        ((pollfd as u32).cast_signed() >= 0)
            .then_some((Fd(pollfd as i32), PollFlags::from_bits_retain((pollfd >> 32) as i16)))
    };
    Ok(bytes.as_chunks().0.iter().filter_map(parse).collect())
}

/// Reads the three bit sets of `select`.
pub(crate) fn select_fds(count: u32, sets: [Option<Pointer>; 3]) -> Result<Interests, Errno> {
    let (count, mut fds) = (count.min(MAX_FDS) as usize, Vec::new());
    for (set, events) in sets.into_iter().zip([PollFlags::POLLIN, PollFlags::POLLOUT, PollFlags::POLLPRI]) {
        let Some(set) = set.map(|set| set.read_bytes(count.div_ceil(8))).transpose()? else { continue };
        fds.extend(
            (0..count).filter(|fd| set[fd / 8] >> (fd % 8) & 1 == 1).map(|fd| (Fd(fd as i32), events)),
        );
    }
    Ok(fds)
}
