//! Suspends a thread that spins on memory without system calls, as in `while (!ready) {}`.
//!
//! A thread that has computed for a few milliseconds is [single-stepped](super::loop_trace). If it will loop until another thread
//! changes its memory, it blocks in [`SYS_SPIN`](super::table::SYS_SPIN), like a thread that waits for a futex. Every iteration is
//! the same, so the real time at which the loop is found does not affect the run, unless the program uses a count of them.
//!
//! Other loops, such as those that back off, are indistinguishable from a computation. After much more CPU time, they are *presumed* to
//! spin, and suspended for a while. That is not reproducible, but the alternative is to kill a correct program.
//!
//! There are thus three kinds of loop:
//!
//! - If every iteration takes the same path, as in a spin lock, the thread blocks until the memory changes or a signal arrives. A
//!   loop that counts makes one iteration every 10 ms.
//! - A short loop with a `pause` instruction whose path depends on a counter is suspended after about 0.1 s of CPU time. It
//!   resumes when the memory changes, or after at most 10 ms at first and then later. Such a run usually replays.
//! - Any other short loop in a multithreaded process, or any computation that holds up a runnable thread, is treated likewise
//!   after 2.5 s of CPU time.
//!
//! A spin that no thread, timer or `SIGTERM` could end is killed at once. Any other counts towards a node program's limit. On a
//! host, it may go on, and a note gives its location after one second. If it is killed there, the error names the thread, and
//! shows its stack if `gdb` is installed. No thread is preempted for 100 ms after a spin of the first kind, and for 5 s after the
//! others.

use libc::user_regs_struct;
use nix::errno::Errno;

use crate::Supervisor;
use crate::linux::cycles::find_all;
use crate::linux::kernel::SPIN_STUB;
use crate::linux::loop_trace::Trace;
use crate::linux::memory;
use crate::linux::proc::{self, mappings, open_memory, signal_sets, user_time};
use crate::linux::stack::locate;
use crate::linux::syscalls::{Caller, Decision, Outcome};
use crate::linux::threads::{State, Thread};
use crate::linux::trace::StoppedThread;
use crate::linux::wait::{Condition, Deadline, Wait};

const MS: u64 = 1_000_000;

/// The CPU time that pays for one step of a probe, and the factor by which the time grows between probes.
const STEP_COST_NS: u64 = 250_000;
const PROBE_BACKOFF: u64 = 4;
const MIN_STEPS: usize = 24;

/// The CPU time after which a tight loop with a `pause` instruction is presumed to spin. Bounded spins end much sooner.
const PAUSE_LIMIT_NS: u64 = 50 * MS;

/// The virtual time between checks of whether a spinning thread has exceeded its limit.
const CHECK_INTERVAL_NS: u64 = 100 * MS;
/// The virtual time after a spin in which no thread is preempted, because each spin costs milliseconds of CPU time.
const RESPITE_NS: u64 = 100 * MS;
/// The same for a presumed spin, which may cost seconds.
const PRESUMED_RESPITE_NS: u64 = 5_000 * MS;
/// The virtual time between two iterations of a counting loop, whose count another thread may watch.
const COUNT_INTERVAL_NS: u64 = 10 * MS;
/// The longest suspension of a presumed spin, and the length of any other at which it is reported.
const LONG_SPIN_NS: u64 = 1_000 * MS;

/// A loop that a thread has been taken out of.
pub(crate) struct SpinLoop {
    registers: user_regs_struct,
    /// The address and length of each range of memory that the loop touches.
    ranges: Vec<(u64, usize)>,
    /// The contents of those ranges.
    contents: Result<Vec<u8>, Errno>,
    is_presumed: bool,
    /// The number of instructions in an iteration, if the loop counts.
    counting_period: Option<usize>,
}

/// The time for which a thread has spun since it last made progress.
#[derive(Clone, Copy, Default)]
pub(crate) struct SpinTime {
    virtual_ns: u64,
    cpu_ns: u64,
}

/// Decides when to probe the running thread.
#[derive(Default)]
pub(crate) struct Prober {
    /// The thread, and the user time of its process when it was first seen computing.
    start: Option<(u32, u64)>,
    /// The user time between then and the last probe.
    probed_ns: u64,
    /// Whether the last probe found a tight loop with a `pause` instruction.
    was_pausing: bool,
    /// The number of instructions in the longest cycle so far.
    longest_cycle: usize,
}

impl Prober {
    pub(crate) fn reset(&mut self) {
        (self.start, self.probed_ns, self.was_pausing) = (None, 0, false);
    }
}

/// Returns the address of [`SPIN_STUB`] in a process.
pub(crate) fn find_stub(process: u32) -> Option<u64> {
    let vdso = mappings(process).into_iter().find(|mapping| mapping.path == "[vdso]")?;
    find_all(&open_memory(process).ok()?, &vdso, &SPIN_STUB).next()
}

impl Thread {
    /// Returns whether the memory on which the thread spins has changed.
    pub(crate) fn can_stop_spinning(&self) -> bool {
        self.spin_loop.as_ref().is_none_or(|it| memory::read_ranges(self.id, &it.ranges) != it.contents)
    }

    /// Executes `period` instructions of the thread's loop, after which it repeats its call.
    fn iterate_once(&mut self, period: usize) -> Result<(), Errno> {
        let (mut thread, stub) =
            (StoppedThread::interrupt(self.id)?, find_stub(self.process).ok_or(Errno::ENOSYS)?);
        let (spin_loop, mut steps) = (self.spin_loop.as_mut().ok_or(Errno::ENOSYS)?, 0..period);
        thread.registers = spin_loop.registers;
        // After a signal, the thread continues in its own code.
        if thread.step_while(|_| steps.next().is_some()).is_ok() {
            spin_loop.registers = user_regs_struct { orig_rax: u64::MAX, ..thread.registers };
            spin_loop.contents = memory::read_ranges(self.id, &spin_loop.ranges);
            thread.registers = user_regs_struct { rip: stub, ..spin_loop.registers };
        } else {
            self.spin_loop = None;
        }
        Ok(())
    }

    /// Stops the thread. If it has been taken out of a spin loop, it will resume there.
    pub(crate) fn return_to_spin_loop(&mut self) -> Result<StoppedThread, Errno> {
        let mut thread = StoppedThread::interrupt(self.id)?;
        if let Some(spin_loop) = self.spin_loop.take() {
            thread.registers = spin_loop.registers;
        }
        Ok(thread)
    }
}

impl Supervisor {
    /// Probes the running thread if that is due, and makes it call `SYS_SPIN` if it spins.
    pub(crate) fn look_for_spin_loop(&mut self) -> Option<()> {
        let mut running =
            self.threads.all.iter().enumerate().filter(|(_, thread)| matches!(thread.state, State::Running));
        let (Some((index, &Thread { id, process, .. })), None, 0) =
            (running.next(), running.next(), self.threads.unregistered)
        else {
            self.prober.reset();
            return None;
        };
        let (now, limit) = (user_time(process), self.cpu_limit_secs * 250 * MS);
        if self.prober.start.is_none_or(|(thread, _)| thread != id) {
            self.prober.reset();
        }
        // Time in user mode shows that the thread has left its last call, which an interruption could cut short.
        let (used, probed) =
            (now.saturating_sub(self.prober.start.get_or_insert((id, now)).1), self.prober.probed_ns);
        let is_overdue = used > limit;
        if used <= probed * PROBE_BACKOFF && (!is_overdue || probed > limit) {
            return None;
        }
        self.prober.probed_ns = used;
        let mut thread =
            StoppedThread::interrupt(id).ok().filter(|thread| thread.registers.orig_rax.cast_signed() < 0)?;
        let steps = ((used / STEP_COST_NS) as usize).max(MIN_STEPS).max(self.prober.longest_cycle);
        let mut trace = Trace::record(&mut thread, steps, true).unwrap_or_default();
        let is_cycle = trace.settle_in_cycle(&mut thread).is_some();
        if is_cycle {
            self.prober.longest_cycle = self.prober.longest_cycle.max(trace.len());
        } else if (1..steps).contains(&trace.len()) {
            // The registers have recurred, but a counter in memory has changed.
            trace = Trace::record(&mut thread, steps, false).unwrap_or_default();
        }
        let counting_period = if is_cycle { None } else { trace.counting_period() };
        let is_presumed = !is_cycle && counting_period.is_none();
        if thread.has_signal() {
            return None;
        } else if is_presumed {
            let (is_tight, has_pause) = (trace.is_tight(), trace.has_pause);
            let was_pausing = std::mem::replace(&mut self.prober.was_pausing, is_tight && has_pause);
            let is_pausing = was_pausing && is_tight && has_pause && used > PAUSE_LIMIT_NS;
            if !(is_pausing
                || is_overdue && (is_tight && self.threads.has_siblings(id) || self.holds_up_others()))
            {
                return None;
            }
            trace.ranges.retain(|_| is_tight);
            self.threads.all[index].spin_time.cpu_ns += used;
        }
        let ranges = Vec::from_iter(trace.ranges);
        let (registers, contents) =
            (user_regs_struct { orig_rax: u64::MAX, ..thread.registers }, memory::read_ranges(id, &ranges));
        thread.registers.rip = find_stub(process)?;
        self.threads.all[index].spin_loop =
            Some(Box::new(SpinLoop { registers, ranges, contents, is_presumed, counting_period }));
        let end = self.clock.now().monotonic + if is_presumed { PRESUMED_RESPITE_NS } else { RESPITE_NS };
        self.scheduler.no_preemption_until = self.scheduler.no_preemption_until.max(end);
        if !is_cycle {
            self.limitations.push(format!(
                "a busy loop in `{}` was suspended after a number of iterations that depends on real time, so the run may not replay",
                proc::name(process)
            ));
        }
        Some(())
    }

    /// Returns whether a thread could run, or has been preempted.
    fn holds_up_others(&self) -> bool {
        self.threads.all.iter().any(|thread| {
            matches!(
                thread.state,
                State::InSyscall(_)
                    | State::Ready { .. }
                    | State::Blocked(Wait { condition: Condition::Delay, .. })
            )
        })
    }

    /// Returns whether every thread spins or waits for another, so that neither time nor input can change anything.
    fn is_deadlocked(&self) -> bool {
        let is_stuck = |thread: &Thread| match &thread.state {
            State::Blocked(Wait { condition: Condition::Memory, .. }) => {
                !thread.can_stop_spinning() && thread.spin_loop.as_ref().is_some_and(|it| !it.is_presumed)
            }
            State::Blocked(Wait { condition, deadline: Deadline::Never, .. }) => {
                matches!(condition, Condition::Time | Condition::Child | Condition::Futex { .. })
            }
            _ => false,
        };
        // A server may be asked to stop.
        self.threads
            .all
            .iter()
            .all(|thread| is_stuck(thread) && signal_sets(thread.id).caught >> (libc::SIGTERM - 1) & 1 == 0)
            && self.timers.deadlines().all(|deadline| matches!(deadline, Deadline::Never))
    }
}

impl Caller<'_> {
    /// Handles `SYS_SPIN`, when it is called, when the memory changes and when the wait times out.
    pub(crate) fn wait_for_memory(&mut self) -> Outcome {
        let (max_virtual_ns, max_cpu_ns) =
            (self.program.policy.max_spin_ns, self.program.cpu_limit_secs * 1_000 * MS);
        let thread = self.thread();
        let &SpinLoop { is_presumed, counting_period, registers, .. } =
            thread.spin_loop.as_deref().ok_or(Errno::ENOSYS)?;
        let (has_changed, has_waited) =
            (thread.can_stop_spinning(), matches!(thread.state, State::Blocked(_)));
        let SpinTime { virtual_ns, cpu_ns } = thread.spin_time;
        if has_changed || is_presumed && has_waited {
            if has_changed {
                thread.spin_time = SpinTime::default();
            }
            // The thread resumes when this is dropped.
            let _stopped = thread.return_to_spin_loop()?;
            self.program.prepare_to_resume(self.call.thread);
            return Ok(Decision::Restarted);
        }
        if virtual_ns >= max_virtual_ns || cpu_ns >= max_cpu_ns || self.program.is_deadlocked() {
            return Ok(Decision::Kill);
        }
        let length = match counting_period {
            Some(period) if has_waited => {
                return self.thread().iterate_once(period).map(|()| Decision::Restarted);
            }
            Some(_) => COUNT_INTERVAL_NS,
            // A presumed spin may be a long computation, which must continue.
            None if is_presumed => (9 * virtual_ns).clamp(10 * MS, LONG_SPIN_NS.min(max_virtual_ns / 5)),
            None => CHECK_INTERVAL_NS,
        };
        if virtual_ns == LONG_SPIN_NS
            && let Some(place) = locate(self.call.thread, registers.rip)
        {
            let name = proc::name(self.call.thread);
            self.program
                .limitations
                .push(format!("the thread `{name}` has spun for over a second at {place}"));
        }
        self.thread().spin_time.virtual_ns += length;
        self.program.wake_monitors();
        Ok(Decision::Wait(Condition::Memory, Deadline::after(self.program.clock.now(), length)))
    }
}
