//! Futex emulation. See `futex(2)`.

use nix::errno::Errno;

use crate::Supervisor;
use crate::linux::kernel::{Response, Syscall};
use crate::linux::memory::{self, Resolution};
use crate::linux::syscalls::Decision;
use crate::linux::threads::{State, Thread};
use crate::linux::wait::{Condition, Deadline, Wait};

const PRIVATE_FLAG: u64 = 128;
const CLOCK_REALTIME_FLAG: u64 = 256;

/// `FUTEX_BITSET_MATCH_ANY`
const MATCH_ANY: u32 = u32::MAX;

impl Supervisor {
    pub(crate) fn futex(&mut self, call: &Syscall) -> Result<Decision, Errno> {
        let Syscall { thread, args, .. } = *call;
        let [address, operation, value, timeout_or_count, second_address, val3] = args;
        let value = value as u32;
        let is_shared = operation & PRIVATE_FLAG == 0;
        let has_value = |expected: u32| Ok(memory::read_u32(thread, address)? == expected);
        let mismatch = Ok(Decision::Respond(Response::Error(Errno::EAGAIN)));
        let command = i32::try_from(operation & 127).expect("a 7-bit command fits in an i32");
        match command {
            libc::FUTEX_WAIT | libc::FUTEX_WAIT_BITSET => {
                if !has_value(value)? {
                    return mismatch;
                }
                let deadline = if timeout_or_count == 0 {
                    Deadline::Never
                } else {
                    let time = memory::read_time(thread, timeout_or_count, Resolution::Nanoseconds)?;
                    match (command, operation & CLOCK_REALTIME_FLAG) {
                        (libc::FUTEX_WAIT, _) => Deadline::after(self.clock.now(), time),
                        (_, 0) => Deadline::Monotonic(time),
                        _ => Deadline::Wall(time),
                    }
                };
                let bits = if command == libc::FUTEX_WAIT_BITSET { val3 as u32 } else { MATCH_ANY };
                Ok(Decision::Wait(Condition::Futex { address, expected: value, bits, is_shared }, deadline))
            }
            libc::FUTEX_WAKE | libc::FUTEX_WAKE_BITSET => {
                let bits = if command == libc::FUTEX_WAKE_BITSET { val3 as u32 } else { MATCH_ANY };
                let woken = self.wake(thread, address, bits, value as usize);
                if is_shared && self.threads.processes.len() > 1 {
                    self.wake_changed_futexes();
                }
                Ok(Decision::Respond(Response::Value(woken as i64)))
            }
            libc::FUTEX_REQUEUE | libc::FUTEX_CMP_REQUEUE => {
                if command == libc::FUTEX_CMP_REQUEUE && !has_value(val3 as u32)? {
                    return mismatch;
                }
                let woken = self.wake(thread, address, MATCH_ANY, value as usize);
                let moved = self.requeue(thread, address, second_address, timeout_or_count as u32 as usize);
                Ok(Decision::Respond(Response::Value((woken + moved) as i64)))
            }
            // Programs fall back to two separate calls.
            libc::FUTEX_WAKE_OP => Ok(Decision::Respond(Response::Error(Errno::ENOSYS))),
            _ => Ok(Decision::Respond(Response::Continue)),
        }
    }

    /// Wakes the waiters of shared futexes whose value has changed.
    ///
    /// This covers wake-ups that cannot be matched by address: those from another process, and the kernel's
    /// own when a thread exits.
    pub(crate) fn wake_changed_futexes(&mut self) {
        for index in 0..self.threads.all.len() {
            let State::Blocked(wait) = &self.threads.all[index].state else { continue };
            if let Condition::Futex { address, expected, is_shared: true, .. } = wait.condition
                && memory::read_u32(wait.call.thread, address).is_ok_and(|current| current != expected)
            {
                self.make_ready(index, Response::Error(Errno::EAGAIN));
            }
        }
    }

    /// Returns the indexes of the threads that are in the same process as `thread` and wait on `target` with
    /// a bitset that overlaps `mask`, in FIFO order.
    fn futex_waiters(&self, thread: u32, target: u64, mask: u32) -> Vec<usize> {
        let process = self.threads.position(thread).map(|index| self.threads.all[index].process);
        let matching = |(index, thread): (usize, &Thread)| {
            let State::Blocked(Wait { sequence, condition: Condition::Futex { address, bits, .. }, .. }) =
                thread.state
            else {
                return None;
            };
            (Some(thread.process) == process && address == target && bits & mask != 0)
                .then_some((sequence, index))
        };
        let mut waiters: Vec<_> = self.threads.all.iter().enumerate().filter_map(matching).collect();
        waiters.sort_unstable();
        waiters.into_iter().map(|(_, index)| index).collect()
    }

    /// Wakes up to `count` waiters of a futex. Returns the number woken.
    fn wake(&mut self, thread: u32, address: u64, bits: u32, count: usize) -> usize {
        let woken: Vec<usize> = self.futex_waiters(thread, address, bits).into_iter().take(count).collect();
        for &index in &woken {
            self.make_ready(index, Response::Value(0));
        }
        woken.len()
    }

    /// Moves up to `count` waiters to another futex. Returns the number moved.
    fn requeue(&mut self, thread: u32, from: u64, to: u64, count: usize) -> usize {
        let moved: Vec<usize> = self.futex_waiters(thread, from, MATCH_ANY).into_iter().take(count).collect();
        for &index in &moved {
            if let State::Blocked(Wait { condition: Condition::Futex { address, expected, .. }, .. }) =
                &mut self.threads.all[index].state
            {
                *address = to;
                *expected = memory::read_u32(thread, to).unwrap_or(*expected);
            }
        }
        moved.len()
    }
}
