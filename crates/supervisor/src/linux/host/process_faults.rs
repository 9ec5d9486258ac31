//! The faults that act between two system calls: aimed crashes, stalled threads and short sends.

use std::fs::File;

use rand_core::Rng as _;

use super::dispatch::Context;
use super::network::SocketId;
use super::{Host, HostState};
use crate::linux::kernel::Syscall;
use crate::{CrashPoint, Supervisor};

/// How recent an unsynced change must be for [`CrashPoint::UnsyncedSend`]. Older ones are mostly in log files.
const RECENT_CHANGE_NS: u64 = 100_000_000;

/// The payload of one TCP segment on Ethernet. Even under memory pressure, Linux accepts this much of a send.
const MIN_SHORT_SEND_BYTES: u64 = 1_448;

/// The time constant of the estimate of how often a host makes calls that can be stalled.
const RATE_WINDOW_NS: u64 = 1_000_000_000;

/// The calls before which a thread may be stalled. They can block on Linux, so programs do not hold spin locks across them.
const STALLED_CALLS: [i64; 14] = [
    libc::SYS_read,
    libc::SYS_recvfrom,
    libc::SYS_write,
    libc::SYS_writev,
    libc::SYS_pwrite64,
    libc::SYS_pwritev,
    libc::SYS_sendto,
    libc::SYS_sendmsg,
    libc::SYS_openat,
    libc::SYS_rename,
    libc::SYS_renameat,
    libc::SYS_unlink,
    libc::SYS_fsync,
    libc::SYS_fdatasync,
];

/// A crash that waits for a number of calls.
struct AimedCrash {
    id: usize,
    point: CrashPoint,
    remaining: u32,
}

#[derive(Default)]
pub(super) struct ProcessFaults {
    armed: Vec<AimedCrash>,
    /// The ID of the crash that has been triggered. No program on the host runs until the caller has taken it.
    triggered: Option<usize>,
    max_stall_ns: u64,
    /// Roughly the number of calls that could have been stalled in the last [`RATE_WINDOW_NS`].
    recent_calls: u64,
    /// The monotonic time at which `recent_calls` was last halved.
    last_decay: u64,
    has_short_sends: bool,
    pub(super) keeps_sends_whole: bool,
    /// The number of sends that have been split.
    pub(super) split_sends: u64,
}

impl ProcessFaults {
    /// Counts a call at `point`. Returns whether a crash has been triggered.
    pub(super) fn reach(&mut self, point: CrashPoint) -> bool {
        for crash in self.armed.iter_mut().filter(|crash| crash.point == point) {
            crash.remaining = crash.remaining.saturating_sub(1);
            if crash.remaining == 0 {
                self.triggered.get_or_insert(crash.id);
            }
        }
        self.triggered.is_some()
    }
}

impl Host {
    /// Halts the host's programs at their `nth` call at `point`, counting from 1. [`take_crash`](Self::take_crash) then
    /// returns `id`. Does nothing if a crash with this ID is armed already.
    pub fn arm_crash(&self, id: usize, point: CrashPoint, nth: u32) {
        let armed = &mut self.lock().process_faults.armed;
        if armed.iter().all(|crash| crash.id != id) {
            armed.push(AimedCrash { id, point, remaining: nth });
        }
    }

    /// Disarms the crashes whose IDs do not satisfy `keep`.
    pub fn retain_crashes(&self, keep: impl Fn(usize) -> bool) {
        self.lock().process_faults.armed.retain(|crash| keep(crash.id));
    }

    /// Returns the ID of the crash that has halted the host's programs, if there is one. The caller must then kill them.
    pub fn take_crash(&self) -> Option<usize> {
        let faults = &mut self.lock().process_faults;
        let id = faults.triggered.take()?;
        faults.armed.retain(|crash| crash.id != id);
        Some(id)
    }

    /// Sets the longest time for which a thread may be stalled before an I/O call, in nanoseconds. Zero disables stalls.
    pub fn set_max_stall(&self, nanoseconds: u64) {
        self.lock().process_faults.max_stall_ns = nanoseconds;
    }

    /// Sets whether non-blocking sends may accept only a part of their data although the buffer has room.
    pub fn set_short_sends(&self, is_enabled: bool) {
        self.lock().process_faults.has_short_sends = is_enabled;
    }

    /// Sets whether some TCP sends arrive in two parts. By default, they do.
    pub fn set_split_sends(&self, is_enabled: bool) {
        self.lock().process_faults.keeps_sends_whole = !is_enabled;
    }

    /// Returns the number of TCP sends that have been split in two.
    pub fn split_sends(&self) -> u64 {
        self.lock().process_faults.split_sends
    }
}

impl HostState {
    /// Counts a send on a socket, unless it is connected to this host. No other host could see that data before a crash.
    pub(super) fn count_send(&mut self, id: SocketId) {
        let is_local = self.network.sockets[id].remote.is_some_and(|peer| self.network.is_local(*peer.ip()));
        if !is_local && !self.process_faults.armed.is_empty() {
            self.process_faults.reach(CrashPoint::Send);
            if self.disk.has_unsynced_change_within(RECENT_CHANGE_NS) {
                self.process_faults.reach(CrashPoint::UnsyncedSend);
            }
        }
    }
}

impl Context<'_> {
    /// Returns how many of `length` bytes a send may accept.
    pub(super) fn send_limit(&mut self, socket: &File, length: u64) -> u64 {
        if !self.host.process_faults.has_short_sends
            || length <= MIN_SHORT_SEND_BYTES
            || self.may_block(socket)
        {
            return u64::MAX;
        }
        // Half of the results are at least `length`.
        MIN_SHORT_SEND_BYTES + self.program.random.next_u64() % (2 * (length - MIN_SHORT_SEND_BYTES))
    }
}

impl Supervisor {
    /// Returns whether an aimed crash has been triggered.
    pub(crate) fn is_halted(&self) -> bool {
        self.host.as_ref().is_some_and(|host| host.lock().process_faults.triggered.is_some())
    }

    /// Decides whether to stall a thread on a host before `call`, and for how long. The odds adapt to the rate of calls, so that
    /// the stalls of all threads add up to less than the elapsed time, and even a busy server makes progress.
    pub(crate) fn choose_host_stall(&mut self, call: &Syscall) -> Option<u64> {
        let mut host = self.host.as_ref().filter(|_| STALLED_CALLS.contains(&call.number))?.lock();
        let (faults, now) = (&mut host.process_faults, self.clock.now().monotonic);
        let limit = Some(faults.max_stall_ns).filter(|limit| *limit > 0)?;
        if now >= faults.last_decay + RATE_WINDOW_NS / 2 {
            (faults.recent_calls, faults.last_decay) = (faults.recent_calls / 2, now);
        }
        faults.recent_calls += 1;
        let odds = 2 + faults.recent_calls.saturating_mul(limit) / RATE_WINDOW_NS;
        self.random.next_u64().is_multiple_of(odds).then(|| self.random.next_u64() % limit)
    }
}
