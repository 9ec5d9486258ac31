//! Chooses from the seed which thread runs next, and when it is preempted.
//!
//! A thread can lose the CPU at an intercepted system call, at a clock read, and at the end of a time slice,
//! which is [measured in function calls](super::call_counter). It is preempted in one of two ways:
//!
//! - A *switch* runs another runnable thread, and takes no virtual time.
//! - A *stall* suspends the thread for some virtual time. Runtimes with their own scheduler need this: CPython
//!   takes the GIL from a thread after 5 ms, and Go preempts a goroutine after 10 ms. Stalls add latency, so
//!   they are rationed, and happen only while inputs arrive close enough together to race.
//!
//! A server makes many more calls than a node program, so on a [host](super::host), a [sampler](super::sampler) chooses the
//! time slices and stalls. Without preemption, the seed still determines which thread runs when another blocks.
//!
//! The threads of a node program run in a fixed order until it first writes to standard output. During
//! startup, a runtime reads caches and temporary directories, so its number of system calls differs between runs.
//!
//! # The ration of stalls
//!
//! A stall lasts 5 to 25 ms, or 0.3 ms before a `write` system call. A node program is stalled only if it is multithreaded and is
//! receiving messages less than 25 ms apart. Its stalls stop for 50 ms after any message beyond the 32nd in a chain, and the
//! longer ones total at most 200 ms plus 5% of the elapsed virtual time.
//!
//! The stalls of a server total at most 200 ms plus a quarter of the virtual time. On a host, preemption applies to the threads
//! of the `run` command, and to processes that fork with shared memory.

use rand_chacha::ChaCha8Rng;
use rand_core::{Rng as _, SeedableRng as _};

use crate::Supervisor;
use crate::linux::clock::MAX_LEAD_NS;
use crate::linux::kernel::{Response, Syscall};
use crate::linux::policy::Policy;
use crate::linux::reads::READ_CALLS;
use crate::linux::sampler::Sampler;
use crate::linux::table::SYS_PREEMPT;
use crate::linux::threads::State;
use crate::linux::wait::{Condition, Deadline, Wait, any_ready, ready_groups};

const MS: u64 = 1_000_000;

/// The range of the virtual time charged for busy-waiting. It grows with the length of the wait.
pub(crate) const MIN_SPIN_DELAY_NS: u64 = MS;
const MAX_SPIN_DELAY_NS: u64 = 16 * MS;
/// The total weight of the [spins](Spin) after which a thread is delayed.
const SPIN_LIMIT: u64 = 1_000;

/// The length of a busy-wait after which each time slice adds eight times as much spin weight. Virtual time then
/// advances faster, which saves CPU time.
const LONG_SPIN_NS: u64 = 100 * MS;

/// A busy-wait is considered over once no thread has been delayed for spinning for this long. Shorter gaps are
/// tolerated, because the loop may pause for a garbage collection or a stall.
const SPIN_GAP_NS: u64 = MAX_SPIN_DELAY_NS + MAX_STALL_NS;

/// The range of a long stall.
const MIN_STALL_NS: u64 = 5 * MS;
const MAX_STALL_NS: u64 = 25 * MS;
/// Long stalls take up at most `1 / STALL_SHARE` of the virtual time, plus `STALL_BURST_NS`.
const STALL_SHARE: u64 = 20;
pub(crate) const STALL_BURST_NS: u64 = 200 * MS;
/// The length of a short stall, in which Go notices a system call and runs another goroutine.
const SHORT_STALL_NS: u64 = 300_000;

/// The sleep between two checks of Go's monitor thread, which preempts goroutines and replaces threads that are
/// blocked in system calls.
pub(crate) const MONITOR_SLEEP_NS: u64 = 20_000;
/// The length to which the monitor thread's sleep is extended while no thread is delayed. Go's own backoff reaches
/// twice this value.
const IDLE_MONITOR_SLEEP_NS: u64 = 5 * MS;

/// A time slice of at least this many function calls indicates a long computation.
const LONG_TIME_SLICE: u64 = 1 << 16;

/// The number of calls that a thread on a host may make without blocking before it is delayed, and between further delays. The
/// first exceeds the calls of a runtime's startup, whose number depends on the machine.
const FIRST_SLICE_CALLS: u64 = 50_000;
const LATER_SLICE_CALLS: u64 = 1_000;

/// The number of calls at one instant after which a program is assumed to busy-wait even if its polls find ready files.
const BUSY_CALLS: u64 = crate::MAX_SYSCALLS / 4;

/// An action that a busy-wait loop may repeat.
#[derive(Clone, Copy)]
pub(crate) enum Spin {
    Yield,
    /// A non-blocking call that is also common outside busy-wait loops, such as a read that finds no data.
    Attempt,
    /// A non-blocking poll that finds no ready file.
    IdlePoll,
    /// A non-blocking poll that finds a ready file. Some runtimes make one before every read and write, so it counts only in a
    /// program that shows another sign of busy-waiting.
    ReadyPoll,
    /// Using up a time slice.
    TimeSlice,
}

/// The random choices of the scheduler, and the state on which they depend.
pub(crate) struct Scheduler {
    seed: u64,
    random: ChaCha8Rng,
    /// The monotonic time of the current instant.
    now: u64,
    /// The number of earlier calls to `Supervisor::run` at this instant.
    round: u64,
    /// On average, one in this many preemption points causes a switch. The value depends on the seed, because
    /// different bugs need different rates.
    switch_odds: u64,
    /// The thread that was resumed last, until its next call is considered for preemption.
    current: Option<u32>,
    /// The thread that has just yielded or been preempted. It is chosen next only if no other thread is runnable.
    passed_over: Option<u32>,
    /// The number of input lines since the last instant.
    new_inputs: usize,
    /// The arrival times of the last two input lines, oldest first.
    input_times: [Option<u64>; 2],
    stall_budget_ns: u64,
    /// The monotonic time before which no stall starts.
    no_stalls_until: u64,
    spin_weight: u64,
    /// The monotonic time by which the latest wait that was imposed on a possible busy-wait loop ends.
    throttled_until: u64,
    /// See [`Supervisor::hurry`].
    is_hurried: bool,
    /// The number of intercepted calls at this instant.
    calls: u64,
    /// Whether a thread has been delayed for the current busy-wait since the last input.
    has_spun_since_input: bool,
    /// The monotonic time at which the current busy-wait started.
    spinning_since: Option<u64>,
    /// The monotonic time at which a thread was last delayed for busy-waiting.
    last_spin: u64,
    /// Whether the program is past any [startup phase](Policy::has_startup_phase).
    has_started: bool,
    /// The length of the current time slice. `None` if a new one must start.
    time_slice: Option<u64>,
    /// The monotonic time before which no thread is preempted, because another would spin on the lock that it holds.
    pub(crate) no_preemption_until: u64,
    sampler: Option<Sampler>,
}

impl Scheduler {
    pub(crate) fn new(seed: u64, policy: Policy) -> Self {
        let mut random = ChaCha8Rng::seed_from_u64(!seed);
        Self {
            seed: random.next_u64(),
            switch_odds: 2 << (random.next_u32() % 4),
            random,
            now: 0,
            round: 0,
            current: None,
            passed_over: None,
            new_inputs: 0,
            input_times: [None; 2],
            stall_budget_ns: STALL_BURST_NS,
            no_stalls_until: 0,
            spin_weight: 0,
            throttled_until: 0,
            is_hurried: false,
            calls: 0,
            has_spun_since_input: false,
            spinning_since: None,
            last_spin: 0,
            has_started: !policy.has_startup_phase,
            time_slice: None,
            no_preemption_until: 0,
            sampler: policy.samples_calls.then(Sampler::default),
        }
    }

    pub(crate) fn record_input(&mut self, lines: usize) {
        self.new_inputs += lines;
        (self.spin_weight, self.time_slice, self.has_spun_since_input) = (0, None, false);
    }

    fn record_output(&mut self) {
        self.has_started = true;
        // Output without new input comes from a backlog. A program that works it off is not busy-waiting, so its delays stay short.
        if self.is_hurried && self.input_times[1] != Some(self.now) {
            self.spinning_since = self.spinning_since.and(Some(self.now));
        }
    }

    pub(crate) fn count_call(&mut self, call: &Syscall) {
        self.calls += 1;
        self.sampler.iter_mut().for_each(|sampler| sampler.count_call(call));
    }

    pub(crate) fn start_instant(&mut self, now: u64) {
        let elapsed = now.saturating_sub(self.now);
        self.sampler.iter_mut().for_each(|sampler| sampler.pass_time(elapsed));
        let earned = elapsed / self.sampler.as_ref().map_or(STALL_SHARE, |_| Sampler::STALL_SHARE);
        self.stall_budget_ns = (self.stall_budget_ns + earned).min(STALL_BURST_NS);
        self.round = if now == self.now { self.round + 1 } else { 0 };
        (self.now, self.calls) = (now, 0);
        if now > self.last_spin + SPIN_GAP_NS {
            (self.spinning_since, self.has_spun_since_input) = (None, false);
        }
        for _ in 0..std::mem::take(&mut self.new_inputs).min(2) {
            self.input_times = [self.input_times[1], Some(now)];
        }
        // Each instant has its own random stream, so that one extra system call, caused by something outside
        // the supervisor's control, does not change all later choices.
        self.random = ChaCha8Rng::seed_from_u64(self.seed ^ now);
        self.random.set_stream(self.round);
    }

    pub(crate) fn is_spinning(&self) -> bool {
        self.spinning_since.is_some()
    }

    pub(crate) fn pass_over(&mut self, thread: u32) {
        self.passed_over = Some(thread);
    }

    /// Counts an action of a possible busy-wait loop. Returns true if this action must take virtual time.
    /// If none ever did, a loop that waits for time to pass would never end.
    pub(crate) fn count_spin(&mut self, spin: Spin) -> bool {
        self.spin_weight += match spin {
            Spin::Yield => 1,
            Spin::ReadyPoll if !self.has_spun_since_input && self.calls < BUSY_CALLS => 0,
            Spin::Attempt | Spin::ReadyPoll => SPIN_LIMIT / 62,
            Spin::IdlePoll if self.is_hurried => SPIN_LIMIT / 250,
            Spin::IdlePoll => SPIN_LIMIT / 4,
            Spin::TimeSlice => {
                // A server's long computation must not take so much virtual time that its peers give up.
                let is_long = self.sampler.is_none()
                    && self.spinning_since.is_some_and(|since| self.now > since + LONG_SPIN_NS);
                self.time_slice.take().unwrap_or(0) / if is_long { 125 } else { 1_000 }
            }
        };
        let is_due = self.spin_weight >= SPIN_LIMIT;
        if is_due {
            self.spin_weight = 0;
            // The wait starts on the program's clock, which may be ahead of this instant.
            self.throttled_until = self.now.saturating_add(MAX_LEAD_NS + MIN_SPIN_DELAY_NS);
        }
        is_due
    }

    /// Chooses the number of function calls in the next time slice. The distribution is roughly
    /// log-uniform, so that both short handlers and long computations are preempted.
    pub(crate) fn next_time_slice(&mut self) -> u64 {
        let length = if let Some(bound) = self.sampler.as_ref().map(Sampler::slice_bound) {
            self.random_below(bound)
        } else {
            let magnitude = 1 << (7 + self.random_below(12));
            magnitude + self.random_below(magnitude)
        };
        *self.time_slice.insert(length)
    }

    fn random_below(&mut self, bound: u64) -> u64 {
        if bound > 1 { self.random.next_u64() % bound } else { 0 }
    }

    fn one_in(&mut self, odds: u64) -> bool {
        self.random_below(odds) == 0
    }

    /// Returns whether two inputs have arrived in the last `window` nanoseconds.
    fn is_contended(&self, window: u64) -> bool {
        self.input_times[0].is_some_and(|time| self.now.saturating_sub(time) <= window)
    }

    /// Decides whether to stall a thread before `call`, and for how long.
    fn choose_stall(&mut self, call: &Syscall) -> Option<u64> {
        let odds = match call.number {
            _ if self.now < self.no_stalls_until => return None,
            libc::SYS_write | libc::SYS_writev if self.is_contended(SHORT_STALL_NS) && self.one_in(4) => {
                return Some(SHORT_STALL_NS);
            }
            SYS_PREEMPT if self.time_slice >= Some(LONG_TIME_SLICE) => 1,
            SYS_PREEMPT => 8,
            libc::SYS_clock_gettime | libc::SYS_gettimeofday | libc::SYS_time => 16,
            libc::SYS_write | libc::SYS_writev | libc::SYS_getrandom | libc::SYS_getpid => 64,
            _ => return None,
        };
        let odds = match &mut self.sampler {
            Some(sampler) => Some(sampler.stall_odds(call, self.stall_budget_ns)),
            None => self.is_contended(MAX_STALL_NS).then_some(odds),
        };
        if self.stall_budget_ns < MAX_STALL_NS || !self.one_in(odds?) {
            return None;
        }
        let length = MIN_STALL_NS + self.random_below(MAX_STALL_NS - MIN_STALL_NS);
        self.stall_budget_ns -= length;
        Some(length)
    }
}

impl Supervisor {
    /// Lets the seed preempt the threads of a program on a host, as it always does those of a node program. Call this before
    /// the program first runs.
    pub fn enable_preemption(&mut self) {
        self.policy.preempts = true;
    }

    /// Starts no stall before the monotonic time `until`.
    pub fn suppress_stalls(&mut self, until: u64) {
        self.scheduler.no_stalls_until = until;
    }

    /// Sets whether the program may make many more polls before virtual time must pass, so that it can work off a backlog.
    pub fn hurry(&mut self, is_hurried: bool) {
        self.scheduler.is_hurried = is_hurried;
    }

    /// Returns whether the program has unread input, or has a thread that was made to wait as if it were busy-waiting. An event
    /// loop polls between its tasks, so the program may have more work although all of its threads are blocked.
    pub fn may_have_work(&mut self) -> bool {
        let until = self.scheduler.throttled_until;
        let is_throttled = |wait: &Wait| matches!(wait.deadline, Deadline::Monotonic(end) if end <= until);
        self.stdin.is_readable() || self.is_delayed() || self.threads.waits().any(is_throttled)
    }

    /// Returns whether the scheduler has stalled a thread, so that the program's work on its input is not finished.
    pub fn is_stalled(&self) -> bool {
        !self.scheduler.is_spinning() && self.is_delayed()
    }

    /// Returns whether a thread is stalled, or must let virtual time pass because it has been busy.
    pub fn is_delayed(&self) -> bool {
        self.threads.waits().any(|wait| matches!(wait.condition, Condition::Delay))
    }

    /// Handles or completes the system call of one runnable thread. Returns false if none is runnable.
    pub(crate) fn schedule(&mut self) -> bool {
        if let Some(index) = self.scheduler.current.take().and_then(|id| self.threads.position(id))
            && let State::InSyscall(call) = self.threads.all[index].state
            && !self.threads.is_stopped(self.threads.all[index].process)
            && !self.preempt(index, call)
        {
            self.handle_syscall(index, call);
            return true;
        }
        let Some((index, is_file_ready)) = self.choose_thread() else { return false };
        match &self.threads.all[index].state {
            &State::Ready { call, response } => self.respond(index, &call, response),
            &(State::InSyscall(call) | State::Blocked(Wait { call, condition: Condition::Delay, .. })) => {
                self.handle_syscall(index, call);
            }
            State::Blocked(wait) => {
                let call = wait.call;
                wait.update_timeout(self.clock.now());
                let is_ready =
                    is_file_ready || matches!(&wait.condition, Condition::Files(files) if any_ready(files));
                match &wait.condition {
                    Condition::Files(_) if is_ready && wait.is_poll() => {
                        self.respond(index, &call, Response::Continue);
                    }
                    Condition::Files(_) | Condition::Input if is_ready => self.handle_syscall(index, call),
                    Condition::Aio | Condition::Memory => self.handle_syscall(index, call),
                    Condition::Disk(sync) if let Some(host) = &self.host => {
                        let result = sync.finish(&mut host.lock());
                        self.respond(index, &call, result.map_or_else(Response::Error, Response::Value));
                    }
                    _ => {
                        let timed_out = wait.time_out();
                        let response = self.threads.all[index].take_partial_count().unwrap_or(timed_out);
                        self.respond(index, &call, response);
                    }
                }
            }
            State::Running | State::Sleeping | State::InVfork => unreachable!("the thread is runnable"),
        }
        true
    }

    /// Decides whether the running thread loses the CPU before its call is handled, and if so, stalls the thread or
    /// lets the others run first. Returns whether it was preempted.
    fn preempt(&mut self, index: usize, call: Syscall) -> bool {
        if matches!(call.number, libc::SYS_write | libc::SYS_writev) && call.args[0] == 1 {
            self.scheduler.record_output();
        }
        if self.policy.delays_busy_threads && self.has_used_time_slice(index) {
            self.delay_spinning_thread(index, call);
            return true;
        }
        if self.threads.all.len() == 1 {
            return false;
        }
        if call.number == libc::SYS_exit_group {
            return true;
        }
        if let Some(length) = self.choose_host_stall(&call) {
            self.delay(index, call, length);
            return true;
        }
        // The number of reads from files depends on their contents, which may differ between runs.
        if !self.scheduler.has_started || READ_CALLS.contains(&call.number) && call.args[0] != 0 {
            return false;
        }
        if !self.may_preempt(call.thread) || self.scheduler.now < self.scheduler.no_preemption_until {
            return false;
        }
        // The kernel's `SIGCHLD` could make the call of a stalled thread fail.
        if (self.policy.owns_processes
            || self.threads.has_siblings(call.thread)
                && !self.threads.has_children(self.threads.all[index].process))
            && let Some(length) = self.scheduler.choose_stall(&call)
        {
            self.delay(index, call, length);
            return true;
        }
        let switches = self.scheduler.one_in(self.scheduler.switch_odds);
        if switches {
            self.scheduler.pass_over(call.thread);
        }
        switches
    }

    /// Returns whether a thread is subject to preemption. The sampler spends nothing on a process that shares no memory.
    fn may_preempt(&mut self, thread: u32) -> bool {
        self.policy.preempts
            && self.threads.all.len() > 1
            && (!self.policy.samples_calls
                || self
                    .threads
                    .process_of(thread)
                    .is_ok_and(|process| process.patches.call_counter.is_installed())
                || self.threads.has_siblings(thread))
    }

    /// Counts a call of a thread on a host. Returns whether the thread must let others run and time pass, because it may be
    /// polling with a call such as `stat`.
    fn has_used_time_slice(&mut self, index: usize) -> bool {
        let calls = &mut self.threads.all[index].busy_calls;
        *calls += 1;
        *calls >= FIRST_SLICE_CALLS && calls.is_multiple_of(LATER_SLICE_CALLS)
    }

    /// Chooses a runnable thread. Also returns whether it is waiting for a file that is known to be ready.
    fn choose_thread(&mut self) -> Option<(usize, bool)> {
        let now = self.clock.now();
        let passed_over = self.scheduler.passed_over.take();
        self.stdin.flush();
        let (mut runnable, mut last_resort, mut exiting) = (Vec::new(), None, None);
        for (index, thread) in self.threads.schedulable() {
            match &thread.state {
                // A process exits last, because `SIGCHLD` could make the pending call of its parent fail.
                State::InSyscall(call) if call.number == libc::SYS_exit_group => {
                    exiting = Some((index, false));
                }
                State::InSyscall(_) | State::Ready { .. } if Some(thread.id) == passed_over => {
                    last_resort = Some((index, false));
                }
                State::InSyscall(_) | State::Ready { .. } => runnable.push((index, false)),
                State::Blocked(Wait { condition: Condition::Input, .. }) if self.stdin.is_readable() => {
                    runnable.push((index, true));
                }
                State::Blocked(Wait { condition: Condition::Memory, .. }) if thread.can_stop_spinning() => {
                    runnable.push((index, false));
                }
                State::Blocked(wait) if wait.deadline.has_expired(now) => runnable.push((index, false)),
                _ => {}
            }
        }
        // Checking a file costs a system call, so usually run the other threads first.
        if runnable.is_empty() || self.scheduler.has_started && self.scheduler.one_in(4) {
            let waits = self.threads.schedulable().filter_map(|(index, thread)| match &thread.state {
                State::Blocked(Wait { condition: Condition::Files(files), .. }) => Some((index, &files[..])),
                _ => None,
            });
            runnable.extend(ready_groups(waits).into_iter().map(|index| (index, true)));
        }
        let choice = if self.scheduler.has_started {
            self.scheduler.random_below(runnable.len() as u64) as usize
        } else {
            0
        };
        runnable.get(choice).copied().or(last_resort).or(exiting)
    }

    /// Sets the points at which a thread that is about to run will next stop.
    pub(crate) fn prepare_to_resume(&mut self, thread: u32) {
        self.scheduler.current = Some(thread);
        let stops_at_clock = self.may_preempt(thread) && self.scheduler.one_in(8);
        self.clock.allow_reads(if stops_at_clock { self.scheduler.random_below(4) } else { u64::MAX });
        if self.scheduler.time_slice.is_none()
            && let Ok(process) = self.threads.process_of(thread)
            && process.patches.call_counter.is_installed()
        {
            process.patches.call_counter.set(thread, self.scheduler.next_time_slice());
        }
    }

    /// Resumes a thread that is creating another. Both run until their next calls, so neither may be stopped
    /// by a counter that they share.
    pub(crate) fn resume_spawning_thread(&mut self, index: usize, call: &Syscall) {
        self.threads.all[index].state = State::Running;
        (self.scheduler.current, self.scheduler.time_slice) = (Some(call.thread), None);
        self.clock.allow_reads(u64::MAX);
        if let Ok(process) = self.threads.process_of(call.thread) {
            process.patches.call_counter.set(call.thread, 1 << 24);
        }
        self.listener.respond(call, Response::Continue);
    }

    /// Charges virtual time to a thread that is busy-waiting. Its call is handled again afterwards.
    pub(crate) fn delay_spinning_thread(&mut self, index: usize, call: Syscall) {
        let now = self.clock.now();
        (self.scheduler.last_spin, self.scheduler.has_spun_since_input) = (now.monotonic, true);
        let since = *self.scheduler.spinning_since.get_or_insert(now.monotonic);
        let delay = (now.monotonic.saturating_sub(since) / 16).clamp(MIN_SPIN_DELAY_NS, MAX_SPIN_DELAY_NS);
        self.delay(index, call, delay);
    }

    /// Suspends a thread before its call, and wakes Go's monitor thread early so that it notices the delay.
    fn delay(&mut self, index: usize, call: Syscall, length: u64) {
        let now = self.clock.now();
        self.block(index, call, Condition::Delay, Deadline::after(now, length));
        self.wake_monitors();
    }

    /// Ends the extended sleeps of Go's monitor threads.
    pub(crate) fn wake_monitors(&mut self) {
        let now = self.clock.now();
        for thread in &mut self.threads.all {
            if std::mem::take(&mut thread.is_idle_monitor)
                && let State::Blocked(wait @ Wait { condition: Condition::Time, .. }) = &mut thread.state
                && wait.deadline.remaining(now) > Some(MONITOR_SLEEP_NS)
            {
                wait.deadline = Deadline::after(now, MONITOR_SLEEP_NS);
            }
        }
    }

    /// Returns the deadline of a thread's wait, which is extended if the thread keeps sleeping briefly.
    ///
    /// Such a thread is polling. Go's monitor thread, for example, sleeps for 20 µs at a time, and would
    /// otherwise make most of a program's system calls. Computation takes no virtual time, so the monitor has
    /// little to do unless a thread is [delayed](Self::delay).
    pub(crate) fn coalesce_short_sleeps(
        &mut self,
        index: usize,
        call: &Syscall,
        condition: &Condition,
        deadline: Deadline,
    ) -> Deadline {
        if let Some(adjusted) = self.adjust_go_wait(index, call, condition, deadline) {
            return adjusted;
        }
        let is_any_delayed = self
            .threads
            .waits()
            .any(|wait| matches!(wait.condition, Condition::Delay | Condition::Disk(_) | Condition::Memory));
        let (now, thread) = (self.clock.now(), &mut self.threads.all[index]);
        thread.is_idle_monitor = false;
        let count = &mut thread.short_sleeps;
        let Some(length @ ..MIN_SPIN_DELAY_NS) =
            deadline.remaining(now).filter(|_| matches!(condition, Condition::Time))
        else {
            *count = 0;
            return deadline;
        };
        *count = count.saturating_add(1);
        // The call identifies Go, which uses `nanosleep` where glibc uses `clock_nanosleep`.
        thread.is_idle_monitor =
            *count > 2 && call.number == libc::SYS_nanosleep && length == MONITOR_SLEEP_NS && !is_any_delayed;
        let floor = match *count {
            _ if thread.is_idle_monitor => IDLE_MONITOR_SLEEP_NS,
            ..=3 => 0,
            4..=5 => MIN_SPIN_DELAY_NS / 4,
            _ => MIN_SPIN_DELAY_NS,
        };
        if length < floor { Deadline::after(now, floor) } else { deadline }
    }
}
