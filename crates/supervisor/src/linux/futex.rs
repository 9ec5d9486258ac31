//! Futex emulation. See `futex(2)`.

use nix::errno::Errno;

use crate::Supervisor;
use crate::linux::arguments::Pointer;
use crate::linux::kernel::{Response, Syscall};
use crate::linux::memory;
use crate::linux::proc::mappings;
use crate::linux::syscalls::{Decision, Outcome, succeed};
use crate::linux::threads::{State, Thread};
use crate::linux::wait::{Condition, Deadline, Wait};

/// `FUTEX_BITSET_MATCH_ANY`
const MATCH_ANY: u32 = u32::MAX;

/// Returns whether a `futex` call acquires a priority-inheritance lock.
pub(crate) fn is_lock_call(call: &Syscall) -> bool {
    matches!(call.args[1] as i32 & 127, libc::FUTEX_LOCK_PI | libc::FUTEX_LOCK_PI2)
}

/// Returns the inode and offset that identify a futex in shared memory.
fn shared_key(thread: u32, address: u64) -> Option<(u64, u64)> {
    let mapping =
        mappings(thread).into_iter().find(|mapping| (mapping.start..mapping.end).contains(&address))?;
    mapping.is_shared.then_some((mapping.inode, address - mapping.start + mapping.offset))
}

/// Applies the operation of `FUTEX_WAKE_OP` to the word at `address`, and returns the result of its comparison.
fn apply_operation(thread: u32, address: u64, encoded: i32) -> Result<bool, Errno> {
    let (old, operand, compared) =
        (memory::read_u32(thread, address)?.cast_signed(), encoded << 8 >> 20, encoded << 20 >> 20);
    let operand = if encoded < 0 { 1 << (operand & 31) } else { operand };
    let values = [operand, old.wrapping_add(operand), old | operand, old & !operand, old ^ operand];
    memory::write(
        thread,
        address,
        &values.get((encoded >> 28 & 7) as usize).ok_or(Errno::ENOSYS)?.to_ne_bytes(),
    )?;
    let results =
        [old == compared, old != compared, old < compared, old <= compared, old > compared, old >= compared];
    results.get((encoded >> 24 & 15) as usize).copied().ok_or(Errno::ENOSYS)
}

impl Supervisor {
    /// Handles `futex`. Some operations take a count in place of `timeout`.
    pub(crate) fn futex(
        &mut self,
        word: Pointer,
        operation: i32,
        value: u32,
        timeout: Option<Pointer>,
        second_address: u64,
        val3: u32,
    ) -> Outcome {
        let (thread, address, command) = (word.thread(), word.address(), operation & 127);
        let count = timeout.map_or(0, Pointer::address) as u32 as usize;
        let is_shared = operation & libc::FUTEX_PRIVATE_FLAG == 0;
        let is_wall = operation & libc::FUTEX_CLOCK_REALTIME != 0 || command == libc::FUTEX_LOCK_PI;
        let deadline = |now| -> Result<_, Errno> {
            Ok(match timeout.map(Pointer::read_timespec).transpose()? {
                None => Deadline::Never,
                Some(time) if command == libc::FUTEX_WAIT => Deadline::after(now, time),
                Some(time) => Deadline::at((!is_wall).into(), time),
            })
        };
        match command {
            libc::FUTEX_WAIT | libc::FUTEX_WAIT_BITSET => {
                if word.read_u32()? != value {
                    return Err(Errno::EAGAIN);
                }
                let deadline = deadline(self.clock.now())?;
                let bits = if command == libc::FUTEX_WAIT_BITSET { val3 } else { MATCH_ANY };
                Ok(Decision::Wait(Condition::Futex { address, expected: value, bits, is_shared }, deadline))
            }
            libc::FUTEX_WAKE | libc::FUTEX_WAKE_BITSET => {
                let bits = if command == libc::FUTEX_WAKE_BITSET { val3 } else { MATCH_ANY };
                let woken = self.wake(thread, address, bits, value as usize);
                Ok(Decision::Respond(Response::Value(woken as i64)))
            }
            libc::FUTEX_REQUEUE | libc::FUTEX_CMP_REQUEUE => {
                if command == libc::FUTEX_CMP_REQUEUE && word.read_u32()? != val3 {
                    return Err(Errno::EAGAIN);
                }
                let woken = self.wake(thread, address, MATCH_ANY, value as usize);
                let moved = self.requeue(thread, address, second_address, count);
                Ok(Decision::Respond(Response::Value((woken + moved) as i64)))
            }
            libc::FUTEX_WAKE_OP => {
                let wakes_second = apply_operation(thread, second_address, val3 as i32)?;
                let second_count = if wakes_second { count } else { 0 };
                let woken = self.wake(thread, address, MATCH_ANY, value as usize)
                    + self.wake(thread, second_address, MATCH_ANY, second_count);
                Ok(succeed(woken as i64))
            }
            libc::FUTEX_LOCK_PI | libc::FUTEX_LOCK_PI2 => {
                self.lock(thread, address, is_shared, Some(deadline(self.clock.now())?))
            }
            libc::FUTEX_TRYLOCK_PI => self.lock(thread, address, is_shared, None),
            libc::FUTEX_UNLOCK_PI => self.unlock(thread, address),
            _ => Err(Errno::ENOSYS),
        }
    }

    /// Acquires a priority-inheritance lock, whose word holds the ID of its owner. Does not block without a deadline.
    fn lock(&self, thread: u32, address: u64, is_shared: bool, deadline: Option<Deadline>) -> Outcome {
        let word = memory::read_u32(thread, address)?;
        match self.real_id(word & libc::FUTEX_TID_MASK) {
            0 => memory::write(thread, address, &(word | thread).to_ne_bytes()).map(|()| succeed(0)),
            owner if owner == thread => Err(Errno::EDEADLK),
            _ => {
                let (deadline, expected) = (deadline.ok_or(Errno::EAGAIN)?, word | libc::FUTEX_WAITERS);
                memory::write(thread, address, &expected.to_ne_bytes())?;
                Ok(Decision::Wait(
                    Condition::Futex { address, expected, bits: MATCH_ANY, is_shared },
                    deadline,
                ))
            }
        }
    }

    /// Hands a priority-inheritance lock to its first waiter.
    fn unlock(&mut self, thread: u32, address: u64) -> Outcome {
        if self.real_id(memory::read_u32(thread, address)? & libc::FUTEX_TID_MASK) != thread {
            return Err(Errno::EPERM);
        }
        let waiters = self.futex_waiters(thread, address, MATCH_ANY);
        let word = waiters.first().map_or(0, |&index| self.threads.all[index].id | libc::FUTEX_WAITERS);
        memory::write(thread, address, &word.to_ne_bytes())?;
        self.wake(thread, address, MATCH_ANY, 1);
        Ok(succeed(0))
    }

    /// Wakes the waiters of shared futexes whose value has changed.
    ///
    /// This covers the kernel's own wake-ups when a thread exits.
    pub(crate) fn wake_changed_futexes(&mut self) {
        for index in 0..self.threads.all.len() {
            let State::Blocked(wait) = &self.threads.all[index].state else { continue };
            if let Condition::Futex { address, expected, is_shared: true, .. } = wait.condition
                && memory::read_u32(wait.call.thread, address).is_ok_and(|current| current != expected)
            {
                if is_lock_call(&wait.call) {
                    self.threads.all[index].state = State::InSyscall(wait.call);
                } else {
                    self.make_ready(index, Response::Error(Errno::EAGAIN));
                }
            }
        }
    }

    /// Returns the indexes of the threads that wait on the futex at `target` in the memory of `thread`, with
    /// a bitset that overlaps `mask`, in FIFO order.
    fn futex_waiters(&self, thread: u32, target: u64, mask: u32) -> Vec<usize> {
        let process = self.threads.position(thread).map(|index| self.threads.all[index].process);
        let key = std::cell::LazyCell::new(|| shared_key(thread, target));
        let matching = |(index, thread): (usize, &Thread)| {
            let State::Blocked(Wait {
                sequence,
                condition: Condition::Futex { address, bits, is_shared, .. },
                ..
            }) = thread.state
            else {
                return None;
            };
            let is_same = if process.is_some_and(|process| self.threads.share_memory(process, thread.process))
            {
                address == target
            } else {
                is_shared
                    && address % 4_096 == target % 4_096
                    && key.is_some()
                    && shared_key(thread.id, address) == *key
            };
            (is_same && bits & mask != 0).then_some((sequence, index))
        };
        let mut waiters: Vec<_> = self.threads.all.iter().enumerate().filter_map(matching).collect();
        anachron_sorted::ascending(&mut waiters);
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
