//! Virtual clocks, stored in a page that all of a program's processes share and read without system calls.
//!
//! Each read advances the clock that it reads by just over a microsecond, because programs use timestamps as unique
//! IDs. A clock can therefore be slightly ahead of the time that the caller has set, until that time catches
//! up.
//!
//! # Short sleeps and busy-waiting
//!
//! After three consecutive sleeps of less than 1 ms, each further sleep lasts at least 0.25 ms, and after five, at least 1 ms.
//! Go's `sysmon` thread usually sleeps for 5 ms instead of 20 µs. `getrusage` and `times` report zero usage.
//!
//! A loop that reads the clock, polls or yields advances virtual time in steps of 1 to 16 ms. A poll that finds a ready
//! descriptor takes no virtual time, unless the program is already busy-waiting or has made 50,000 system calls without blocking.
//! `ERL_AFLAGS` is set to disable Erlang's busy-waiting.

use std::fs::File;
use std::io;
use std::os::fd::{AsFd, BorrowedFd};
use std::sync::atomic::Ordering::Relaxed;

use rustix::fs::{MemfdFlags, memfd_create};

use crate::Clocks;
use crate::linux::kernel::{CLOCK_TICK_NS, SharedPage, WALL_CLOCKS};

/// How far reads may advance a clock beyond the time that the caller has set. A further read waits for
/// virtual time to pass, because the program may be spinning until the time changes.
pub(crate) const MAX_LEAD_NS: u64 = 1_000_000;

/// Indexes of the words in the page, which the code in `kernel.rs` also updates.
const MONOTONIC: usize = 0;
const WALL: usize = 1;
const READS_LEFT: usize = 2;
const CPU_TIME: usize = 3;
/// Holds the index of the word that the CPU-time clocks read.
pub(crate) const CPU_CLOCK: usize = 4;
/// The number of calls that Go's stub may still make directly at this instant.
pub(crate) const DIRECT_CALLS_LEFT: usize = 5;
/// The number of mutexes that a thread on a host may still lock before it is assumed to be busy-waiting.
pub(crate) const LOCKS_LEFT: usize = 6;

const LOCKS_BETWEEN_CALLS: u64 = 50_000;
const DIRECT_CALLS_PER_INSTANT: u64 = 64;

/// Returns whether a clock ID names a wall clock.
pub(crate) fn is_wall_clock(clock: u64) -> bool {
    WALL_CLOCKS.checked_shr(clock as u32).is_some_and(|bits| bits & 1 == 1)
}

pub(crate) fn is_cpu_clock(clock: u64) -> bool {
    matches!(clock as i32, ..0 | libc::CLOCK_PROCESS_CPUTIME_ID | libc::CLOCK_THREAD_CPUTIME_ID)
}

pub(crate) struct Clock {
    file: File,
    page: SharedPage,
    /// The time that the caller has set.
    base: Clocks,
}

impl Clock {
    pub(crate) fn new(now: Clocks) -> io::Result<Self> {
        let file = File::from(memfd_create("clocks", MemfdFlags::CLOEXEC)?);
        file.set_len(4_096)?;
        let mut clock = Self { page: SharedPage::map(file.as_fd())?, file, base: now };
        clock.set(now);
        Ok(clock)
    }

    /// Makes the CPU-time clocks advance only when they are read. By default, they follow the monotonic clock.
    pub(crate) fn separate_cpu_time(&self) {
        self.page.words()[CPU_CLOCK].store(CPU_TIME as u64, Relaxed);
    }

    /// Returns the values that the program would read next.
    pub(crate) fn now(&self) -> Clocks {
        let words = self.page.words();
        Clocks { monotonic: words[MONOTONIC].load(Relaxed), wall: words[WALL].load(Relaxed) }
    }

    /// Sets the clocks. A clock that reads have advanced past the new time stays where it is, unless the new time is earlier
    /// than the last one that was set.
    pub(crate) fn set(&mut self, now: Clocks) {
        let (old, words) = (self.now(), self.page.words());
        // A clock goes back only if the caller has set it back.
        let merge = |new: u64, base: u64, old: u64| if new < base { new } else { new.max(old) };
        words[MONOTONIC].store(merge(now.monotonic, self.base.monotonic, old.monotonic), Relaxed);
        words[WALL].store(merge(now.wall, self.base.wall, old.wall), Relaxed);
        words[DIRECT_CALLS_LEFT].store(DIRECT_CALLS_PER_INSTANT, Relaxed);
        self.base = now;
    }

    /// Reads a clock on behalf of the program. Returns `None` if no reads are left at this instant.
    pub(crate) fn read(&self, clock: u64) -> Option<u64> {
        let words = self.page.words();
        let is_cpu_time = is_cpu_clock(clock) && words[CPU_CLOCK].load(Relaxed) != 0;
        let word = &words[if is_cpu_time {
            CPU_TIME
        } else if is_wall_clock(clock) {
            WALL
        } else {
            MONOTONIC
        }];
        (self.reads_left() > 0).then(|| word.fetch_add(CLOCK_TICK_NS, Relaxed))
    }

    /// Lets the program read the clocks at most `count` times before it has to make a system call. Also resets [`LOCKS_LEFT`].
    pub(crate) fn allow_reads(&self, count: u64) {
        self.page.words()[LOCKS_LEFT].store(LOCKS_BETWEEN_CALLS, Relaxed);
        self.page.words()[READS_LEFT].store(count.min(self.reads_left()), Relaxed);
    }

    fn reads_left(&self) -> u64 {
        let (now, base) = (self.now(), self.base);
        let lead = now.monotonic.saturating_sub(base.monotonic).max(now.wall.saturating_sub(base.wall));
        MAX_LEAD_NS.saturating_sub(lead) / CLOCK_TICK_NS
    }
}

/// The clock page, for the program to map.
impl AsFd for Clock {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.file.as_fd()
    }
}
