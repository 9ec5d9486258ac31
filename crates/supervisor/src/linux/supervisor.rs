//! Runs the threads of a program one at a time, until all of them are blocked.

use std::collections::BTreeSet;
use std::fs;
use std::io;
use std::os::fd::AsFd as _;
use std::os::unix::process::CommandExt as _;
use std::process::{Child, Command};
use std::thread;
use std::time::{Duration, Instant};

use nix::poll::PollTimeout;
use nix::sys::resource::{Resource, getrlimit, setrlimit};
use nix::sys::signal::{Signal, killpg};
use nix::sys::wait::{Id, WaitPidFlag, waitid};
use nix::unistd::Pid;
use rand_chacha::ChaCha8Rng;
use rand_core::{Rng as _, SeedableRng as _};

use crate::linux::clock::Clock;
use crate::linux::exec::{ExecResult, exec};
use crate::linux::file_owners::FileOwners;
use crate::linux::host::{Guest, Host, MAX_OPEN_FILES};
use crate::linux::kernel::{Listener, ListenerEvent, Response, Syscall, reset_inherited_state, send_signal};
use crate::linux::launcher::Launcher;
use crate::linux::patches::Patches;
use crate::linux::pipes::{Input, Output, enlarge};
use crate::linux::policy::Policy;
use crate::linux::proc::{Activity, activity, process_and_parent, settled_activity, threads_and_children};
use crate::linux::scheduler::Scheduler;
use crate::linux::signals::has_awaited_signal;
use crate::linux::sockets::Sockets;
use crate::linux::spin_loops::{Prober, SpinTime};
use crate::linux::stack;
use crate::linux::startup::spawn;
use crate::linux::syscalls::{Decision, fail};
use crate::linux::table::SYS_SPIN;
use crate::linux::threads::{Process, State, Thread, Threads};
use crate::linux::timers::Timers;
use crate::linux::trace::is_stopped_by_trace;
use crate::linux::wait::{Condition, Deadline, Wait};
use crate::linux::watchdog::Watchdog;
use crate::{
    CPU_LIMIT_SECS, Clocks, KillReason, MAX_OUTPUT_BYTES, PolicyViolation, RunStatus, STALL_LIMIT_SECS,
    StartError,
};

/// How long to wait for a system call before checking the threads' states in `/proc`.
const POLL_INTERVAL_MS: u8 = 2;

/// The lowest virtual PID. Real PIDs are at most 2^22, so the two never collide.
const MIN_VIRTUAL_PID: u32 = 5_000_000;

/// Runs a program in virtual time.
///
/// The program is killed when the supervisor is dropped, or when this process exits.
pub struct Supervisor {
    child: Child,
    _launcher: Launcher,
    pub(crate) listener: Listener,
    pub(crate) clock: Clock,
    pub(crate) random: ChaCha8Rng,
    pub(crate) threads: Threads,
    /// The virtual PID to assign to the next process.
    pub(crate) next_pid: u32,
    /// The virtual ID to assign to the next thread that is not a main thread.
    next_thread_id: u32,
    pub(crate) policy: Policy,
    /// The simulated machine, or `None` for a node program.
    pub(crate) host: Option<Host>,
    pub(crate) guest: Guest,
    pub(crate) scheduler: Scheduler,
    pub(crate) timers: Timers,
    pub(crate) sockets: Sockets,
    pub(crate) file_owners: FileOwners,
    watchdog: Watchdog,
    pub(crate) stdin: Input,
    pub(crate) stdout: Output,
    stderr: Output,
    /// Whether a signal may have interrupted blocked threads.
    pub(crate) signal_sent: bool,
    pub(crate) violations: BTreeSet<PolicyViolation>,
    pub(crate) limitations: Vec<String>,
    /// The number of system calls intercepted so far.
    syscall_count: u64,
    /// The real time and CPU ticks at the first check since the last intercepted call.
    stall_baseline: Option<(Instant, u64)>,
    pub(crate) prober: Prober,
    pub(crate) cpu_limit_secs: u64,
    /// The thread that made the last intercepted call.
    last_caller: u32,
    stack: Option<String>,
    final_status: Option<RunStatus>,
}

impl Supervisor {
    /// Starts a program with its standard streams connected to the supervisor.
    ///
    /// # Errors
    /// Fails if the program cannot be executed, or if this machine does not support supervision.
    pub fn start(command: Command, seed: u64, now: Clocks) -> Result<Self, StartError> {
        Self::launch(None, Policy::NODE, command, seed, now)
    }

    /// Starts a program on a host, with the root of the host's disk as its working directory. Several programs can share a
    /// host, but cannot see each other's processes, and all of them must be [run](Self::run) when one may have woken another.
    ///
    /// # Errors
    /// The same as [`start`](Self::start). If the host's [root](Host::set_root) cannot be mounted, the [`StartError::Program`] has an
    /// error of kind [`io::ErrorKind::Unsupported`], with a hint.
    pub fn start_on(host: &Host, mut command: Command, seed: u64, now: Clocks) -> Result<Self, StartError> {
        host.lock().enter(&mut command).map_err(StartError::Program)?;
        Self::launch_on(host, Policy::HOST, command, seed, now)
    }

    pub(crate) fn launch_on(
        host: &Host,
        policy: Policy,
        mut command: Command,
        seed: u64,
        now: Clocks,
    ) -> Result<Self, StartError> {
        // The supervisor holds a file for each socket and each unsynced file, and servers derive settings from this limit.
        if let Ok((_, hard)) = getrlimit(Resource::RLIMIT_NOFILE) {
            let _ = setrlimit(Resource::RLIMIT_NOFILE, hard.min(MAX_OPEN_FILES), hard);
        }
        reset_inherited_state(&mut command);
        Self::launch(Some(host.clone()), policy, command, seed, now)
    }

    fn launch(
        host: Option<Host>,
        policy: Policy,
        mut command: Command,
        seed: u64,
        now: Clocks,
    ) -> Result<Self, StartError> {
        let unavailable = |error: io::Error| StartError::NoCell(error.to_string().into());
        let mut clock = Clock::new(now).map_err(unavailable)?;
        let mut random = ChaCha8Rng::seed_from_u64(seed);
        let next_pid = MIN_VIRTUAL_PID + random.next_u32() % MIN_VIRTUAL_PID;
        let (child_stdin, stdin) = io::pipe().map_err(unavailable)?;
        let (stdout, child_stdout) = io::pipe().map_err(unavailable)?;
        let (stderr, child_stderr) = io::pipe().map_err(unavailable)?;
        // A node program sends its messages through these pipes, even on a host.
        if !policy.intercepts_writes || policy.delegates_syncs {
            [stdin.as_fd(), stdout.as_fd(), stderr.as_fd()].into_iter().for_each(enlarge);
        }
        if policy.separates_cpu_time {
            clock.separate_cpu_time();
        }
        let stdin = Input::new(stdin, child_stdin.try_clone().map_err(unavailable)?);
        let streams = [child_stdin.into(), child_stdout.into(), child_stderr.into()];
        command.process_group(0);
        let (child, listener, launcher) = spawn(command, streams, policy.mode, &mut clock, &mut random)?;
        let mut supervisor = Self {
            listener,
            clock,
            random,
            threads: Threads::default(),
            next_pid,
            next_thread_id: 2 * MIN_VIRTUAL_PID + next_pid,
            scheduler: Scheduler::new(seed, policy),
            policy,
            host,
            guest: Guest::default(),
            timers: Timers::default(),
            sockets: Sockets::default(),
            file_owners: FileOwners::default(),
            watchdog: Watchdog::new(now),
            stdin,
            stdout: Output::new(stdout),
            stderr: Output::new(stderr),
            signal_sent: false,
            violations: BTreeSet::new(),
            limitations: Vec::new(),
            syscall_count: 0,
            stall_baseline: None,
            prober: Prober::default(),
            last_caller: 0,
            stack: None,
            cpu_limit_secs: CPU_LIMIT_SECS,
            final_status: None,
            child,
            _launcher: launcher,
        };
        let id = supervisor.child.id();
        supervisor.register_thread(id, State::Running);
        Ok(supervisor)
    }

    /// Sets the limit on CPU time between intercepted system calls. The default is [`CPU_LIMIT_SECS`].
    pub fn set_cpu_limit(&mut self, seconds: u64) {
        self.cpu_limit_secs = seconds;
    }

    /// Writes to the program's standard input.
    pub fn write(&mut self, bytes: &[u8]) {
        self.scheduler.record_input(memchr::memchr_iter(b'\n', bytes).count());
        self.stdin.write(bytes);
    }

    /// Sets the clocks to `now` and runs the program until every thread is blocked or it terminates.
    pub fn run(&mut self, now: Clocks) -> RunStatus {
        if let Some(status) = self.final_status {
            return status;
        }
        self.clock.set(now);
        self.stdin.flush();
        if self.host.as_ref().is_some_and(|host| host.lock().before_run(now)) {
            self.scheduler.record_input(0);
        }
        self.scheduler.start_instant(now.monotonic);
        if !self.scheduler.is_spinning() {
            self.watchdog.reset(now);
            self.stderr.bytes_read = 0;
        }
        let max_count = self.syscall_count + self.policy.max_syscalls;
        // A correct node that busy-waits may send any number of messages, so only its log adds up.
        self.stdout.bytes_read = 0;
        self.stall_baseline = None;
        while self.final_status.is_none() {
            if self.threads.any_running() {
                self.await_syscall();
            } else if self.is_halted() || !self.advance() {
                break;
            }
            if self.final_status.is_some() {
                break;
            } else if self.host.as_ref().is_some_and(Host::is_interrupted) {
                self.terminate(KillReason::Computes);
            } else if self.syscall_count > max_count {
                self.terminate_busy(None, KillReason::Calls);
            } else if self.watchdog.has_expired(&self.threads.processes, now) {
                self.terminate_busy(None, KillReason::Computes);
            }
        }
        if self.final_status.is_none()
            && (std::mem::take(&mut self.guest.has_output) || !self.policy.intercepts_writes)
        {
            self.read_output();
        }
        if self.stdout.bytes_read > 0 && self.policy.has_startup_phase {
            self.watchdog.end_startup();
        }
        self.final_status.unwrap_or(RunStatus::Quiet)
    }

    /// Returns the monotonic time at which the program's next timeout or timer expires, if there is one.
    pub fn wakes_at(&self, now: Clocks) -> Option<u64> {
        if self.final_status.is_some() {
            return None;
        }
        let deadlines = self.threads.waits().map(|wait| wait.deadline).chain(self.timers.deadlines());
        deadlines.chain(self.guest.aio.deadlines()).filter_map(|deadline| deadline.expiry(now)).min()
    }

    /// Returns the lines written to standard output since the last call.
    pub fn take_stdout(&mut self) -> Vec<String> {
        self.stdout.take()
    }

    /// Returns the lines written to standard error since the last call.
    pub fn take_stderr(&mut self) -> Vec<String> {
        self.stderr.take()
    }

    /// Returns the text after the last newline of standard output and of standard error, if there is any. Call this before
    /// dropping a program that is still running.
    pub fn take_unfinished_lines(&mut self) -> [Option<String>; 2] {
        [self.stdout.take_unfinished(), self.stderr.take_unfinished()]
    }

    /// Returns the policy violations so far.
    pub fn violations(&self) -> impl Iterator<Item = PolicyViolation> {
        self.violations.iter().copied()
    }

    /// Returns the number of system calls intercepted so far.
    pub fn syscall_count(&self) -> u64 {
        self.syscall_count
    }

    /// Describes the thread, and its stack, if a program on a host was killed because it never blocked.
    pub fn stack(&self) -> Option<&str> {
        self.stack.as_deref()
    }

    /// Waits briefly for a running thread to stop at a system call.
    fn await_syscall(&mut self) {
        // A thread that has been running for long, or waiting for a core, is checked less often.
        let waited = self.stall_baseline.map_or(0, |(since, _)| since.elapsed().as_millis().min(30) as u8);
        match self.listener.receive(PollTimeout::from(POLL_INTERVAL_MS + waited)) {
            ListenerEvent::Syscall(call) => self.on_syscall(call),
            ListenerEvent::Timeout => self.inspect_threads(),
            ListenerEvent::Closed => self.on_all_exited(),
        }
    }

    fn on_syscall(&mut self, call: Syscall) {
        self.syscall_count += 1;
        self.scheduler.count_call(&call);
        (self.stall_baseline, self.last_caller) = (None, call.thread);
        self.prober.reset();
        if let Some(index) = self.threads.position(call.thread) {
            // If the thread was blocked, a signal interrupted its call and this is the restart.
            self.threads.all[index].state = State::InSyscall(call);
            if call.number != SYS_SPIN {
                self.threads.all[index].spin_time = SpinTime::default();
            }
        } else {
            self.threads.unregistered = self.threads.unregistered.saturating_sub(1);
            self.register_thread(call.thread, State::InSyscall(call));
        }
    }

    /// Registers a new thread, and its process if that is new too.
    pub(crate) fn register_thread(&mut self, id: u32, state: State) {
        // The thread may have exited already, in which case its call needs no response.
        let Some((process, parent)) = process_and_parent(id) else { return };
        let mut virtual_id = self.next_thread_id;
        self.next_thread_id += 1;
        if self.threads.process(process).is_none() {
            let Ok(mut new_process) = Process::new(process, parent, self.next_pid) else { return };
            if let Some(parent) = self.threads.process(parent) {
                (new_process.group, new_process.patches) = (parent.group, parent.patches);
            }
            virtual_id = self.next_pid;
            self.next_pid += 1;
            self.threads.processes.push(new_process);
            self.threads.awaits_vfork_child = false;
        }
        self.threads.virtual_ids.insert(id, virtual_id);
        self.threads.all.push(Thread { id, process, virtual_id, state, ..Thread::default() });
    }

    /// Returns whether a pipe is the program's standard output or standard error.
    pub(crate) fn is_output(&self, inode: u64) -> bool {
        self.stdout.inode == inode || self.stderr.inode == inode
    }

    /// Performs one scheduling step. Returns false if no thread can make progress at the current time.
    fn advance(&mut self) -> bool {
        self.stall_baseline = None;
        self.prober.reset();
        if std::mem::take(&mut self.signal_sent) {
            self.detect_interrupted_threads();
            if self.threads.any_running() || self.try_receive_syscall() {
                return true;
            }
        }
        self.fire_timer()
            || self.complete_aio()
            || self.deliver_queued_signal()
            || self.schedule()
            || self.retry_blocked_calls(|condition| matches!(condition, Condition::Lock { .. }))
            || self.detect_woken_threads()
            || self.signal_file_owners()
            || self.host.as_ref().is_some_and(|host| host.lock().after_run())
    }

    /// Handles the system call at which a thread has stopped.
    pub(crate) fn handle_syscall(&mut self, index: usize, call: Syscall) {
        let decision = self.decide(index, call).unwrap_or_else(fail);
        // The handler may have made the thread repeat the call, under a new ID.
        let call = self.threads.all[index].state.call().unwrap_or(call);
        match decision {
            Decision::PassThrough => self.respond(index, &call, Response::Continue),
            Decision::Complete(response) => self.threads.all[index].state = State::Ready { call, response },
            Decision::Respond(response) => self.respond(index, &call, response),
            Decision::Yield => {
                self.threads.all[index].state = State::Ready { call, response: Response::Value(0) };
                self.scheduler.pass_over(call.thread);
            }
            Decision::Wait(..) if has_awaited_signal(&call) => self.respond(index, &call, Response::Continue),
            Decision::Wait(condition, deadline) => {
                self.threads.all[index].busy_calls = 0;
                let deadline = self.coalesce_short_sleeps(index, &call, &condition, deadline);
                self.block(index, call, condition, deadline);
            }
            Decision::Spin => self.delay_spinning_thread(index, call),
            Decision::Signal(signal) => {
                // The sender waits, or it would run concurrently with the receiver.
                self.threads.all[index].state = State::Ready { call, response: Response::Value(0) };
                self.deliver_signal(signal);
            }
            Decision::Restarted => self.threads.all[index].state = State::Running,
            Decision::Suspended => self.threads.all[index].state = State::InVfork,
            Decision::Spawn { is_vfork } => {
                self.trace_call(index, &call, Response::Continue);
                self.resume_spawning_thread(index, &call);
                self.threads.unregistered += 1;
                if is_vfork {
                    self.threads.start_vfork(index);
                }
            }
            Decision::ExitThread => {
                self.respond(index, &call, Response::Continue);
                let process = self.threads.all.remove(index).process;
                wait_for_exit(process, call.thread);
                self.wake_changed_futexes();
                for main in
                    self.threads.all.iter_mut().filter(|thread| thread.id == process && thread.has_exited)
                {
                    if let Some(exit) = main.state.call() {
                        main.state = State::InSyscall(exit);
                    }
                }
                if !self.threads.all.iter().any(|thread| thread.process == process) {
                    self.on_process_exit(process);
                }
            }
            Decision::ExitProcess => {
                self.respond(index, &call, Response::Continue);
                let process = self.threads.all[index].process;
                self.threads.process(process).into_iter().for_each(Process::wait_for_exit);
                self.on_process_exit(process);
            }
            Decision::Kill => self.terminate_busy(Some(index), KillReason::Computes),
            Decision::Exec => self.exec(index, &call),
        }
    }

    /// Resumes a thread.
    pub(crate) fn respond(&mut self, index: usize, call: &Syscall, response: Response) {
        let thread = &mut self.threads.all[index];
        thread.transferred = 0;
        if !thread.deferred_signals.is_empty() {
            thread.state = State::Ready { call: *call, response };
            let signal = thread.deferred_signals.remove(0);
            self.guest.signals.extend(thread.deferred_signals.drain(..));
            return self.deliver_signal(signal);
        }
        self.trace_call(index, call, response);
        // This closes the supervisor's copies of any watched files, which the thread may be about to close.
        self.threads.all[index].state = State::Running;
        self.prepare_to_resume(call.thread);
        // The thread is running even if this fails: a signal has interrupted the call, and the thread will
        // repeat it.
        self.listener.respond(call, response);
    }

    pub(crate) fn block(&mut self, index: usize, call: Syscall, condition: Condition, deadline: Deadline) {
        let sequence = self.threads.next_sequence();
        self.threads.all[index].state = State::Blocked(Wait { call, sequence, condition, deadline });
    }

    /// Makes a blocked thread runnable. Its call returns `response` when it is scheduled.
    pub(crate) fn make_ready(&mut self, index: usize, response: Response) {
        if let State::Blocked(Wait { call, .. }) = self.threads.all[index].state {
            self.threads.all[index].state = State::Ready { call, response };
        }
    }

    fn exec(&mut self, index: usize, call: &Syscall) {
        let process = self.threads.all[index].process;
        let mut other_calls = Vec::new();
        self.trace_call(index, call, Response::Continue);
        match exec(&self.listener, &self.clock, &mut self.random, process, call, &mut other_calls) {
            Ok(ExecResult::Succeeded) => {
                self.threads.all.retain(|thread| thread.process != process || thread.id == call.thread);
                self.threads.resume_vfork_parent(process);
                self.finish_vforks();
                self.timers.on_exec(process);
                if let Some(host) = &self.host {
                    host.lock().usage.binaries.extend(fs::read_link(format!("/proc/{process}/exe")));
                }
                if let Ok(process) = self.threads.process_of(call.thread) {
                    (process.reads_input_pipe, process.patches, process.go_monitor) =
                        (false, Patches::default(), None);
                }
                if let Some(survivor) = self.threads.position(call.thread) {
                    let pid = self.threads.process(process).map_or(0, |process| process.virtual_pid);
                    let thread = &mut self.threads.all[survivor];
                    (thread.state, thread.id, thread.virtual_id) = (State::Running, process, pid);
                }
            }
            Ok(ExecResult::Failed) => self.threads.all[index].state = State::Running,
            Err(error) => self.respond(index, call, Response::Error(error)),
        }
        for call in other_calls {
            self.on_syscall(call);
        }
    }

    /// Marks the threads that have woken from a system call that is not intercepted as running. Returns whether any thread
    /// has woken.
    fn detect_woken_threads(&mut self) -> bool {
        if !self.threads.all.iter().any(|thread| matches!(thread.state, State::Sleeping)) {
            return false;
        }
        // A thread may be blocked on a full output pipe.
        let drained_output = self.read_output();
        if self.final_status.is_some() {
            return false;
        }
        let mut any_woken = false;
        for thread in &mut self.threads.all {
            let is_sleeping = matches!(thread.state, State::Sleeping);
            if is_sleeping && (drained_output || activity(thread.id) != Activity::Sleeping) {
                thread.state = State::Running;
                any_woken = true;
            }
        }
        any_woken || self.try_receive_syscall()
    }

    /// Receives a pending system call without blocking. Returns whether there was one.
    ///
    /// Call this after reading thread states from `/proc`: a thread that woke and is already asleep again has
    /// stopped at an intercepted call.
    fn try_receive_syscall(&mut self) -> bool {
        let ListenerEvent::Syscall(call) = self.listener.receive(PollTimeout::ZERO) else { return false };
        self.on_syscall(call);
        true
    }

    /// Checks the running threads in `/proc` when no system call has arrived for a while, and enforces the
    /// CPU and stall limits.
    fn inspect_threads(&mut self) {
        // A thread may be blocked on a full output pipe.
        self.read_output();
        if self.final_status.is_some() {
            // The program was killed for exceeding the output limit. Do not report that as an exit.
            return;
        }
        let mut cpu_ticks = 0;
        let mut exited = Vec::new();
        for index in 0..self.threads.all.len() {
            let Thread { id, process, state: State::Running, .. } = self.threads.all[index] else { continue };
            match settled_activity(id) {
                Activity::Busy { cpu_ticks: ticks } => cpu_ticks += ticks,
                // The thread may have filled an output pipe again. The pipe's size must not affect which thread runs next.
                Activity::Sleeping if self.read_output() => return,
                Activity::Exited => exited.push((id, process)),
                Activity::Sleeping => match self.listener.receive(PollTimeout::ZERO) {
                    // A thread also appears to sleep when it has stopped at an intercepted call.
                    ListenerEvent::Syscall(call) => return self.on_syscall(call),
                    ListenerEvent::Timeout => self.threads.all[index].state = State::Sleeping,
                    ListenerEvent::Closed => return self.on_all_exited(),
                },
            }
        }
        for (id, process) in exited {
            self.threads.all.retain(|thread| thread.id != id);
            if activity(process) == Activity::Exited {
                self.on_process_exit(process);
            }
        }
        if self.final_status.is_some() {
            return;
        }
        let is_running = |thread: &Thread| matches!(thread.state, State::Running);
        if !self.threads.all.iter().any(is_running) && self.threads.unregistered > 0 {
            self.register_sleeping_threads();
            // `cpu_ticks` does not cover a thread that `register_sleeping_threads` has resumed.
            if self.threads.all.iter().any(is_running) {
                return;
            }
        }
        let (since, initial_ticks) = *self.stall_baseline.get_or_insert_with(|| (Instant::now(), cpu_ticks));
        let (used_ticks, limit_ticks) = (cpu_ticks.saturating_sub(initial_ticks), self.cpu_limit_secs * 100);
        if used_ticks > limit_ticks {
            self.terminate_busy(None, KillReason::Computes);
        } else if since.elapsed() > Duration::from_secs(STALL_LIMIT_SECS) && cpu_ticks == initial_ticks {
            self.terminate(KillReason::Stuck);
        } else {
            self.look_for_spin_loop();
        }
    }

    /// Registers new threads that went to sleep before their first intercepted call. There are none if the
    /// `clone` failed.
    fn register_sleeping_threads(&mut self) {
        let ids = self.threads.processes.iter().flat_map(|process| threads_and_children(process.id));
        let unknown: Vec<u32> = ids.filter(|id| self.threads.position(*id).is_none()).collect();
        let live = unknown
            .into_iter()
            .map(|id| (id, settled_activity(id)))
            .filter(|(_, state)| *state != Activity::Exited);
        let live: Vec<(u32, Activity)> = live.collect();
        if live.is_empty() && !self.is_vfork_starting() {
            self.threads.unregistered = 0;
        }
        for (id, state) in live {
            if state == Activity::Sleeping && self.threads.unregistered > 0 {
                if let ListenerEvent::Syscall(call) = self.listener.receive(PollTimeout::ZERO) {
                    return self.on_syscall(call);
                }
                self.threads.unregistered -= 1;
                self.register_thread(id, State::Sleeping);
            }
        }
    }

    /// Returns whether a thread has been resumed to call `vfork`, and may not have created its child yet. On a busy machine,
    /// that can take arbitrarily long. Resumes the thread if the call has failed.
    fn is_vfork_starting(&mut self) -> bool {
        let caller = self.threads.all.iter_mut().find(|thread| matches!(thread.state, State::InVfork));
        let Some(caller) = caller.filter(|_| self.threads.awaits_vfork_child) else { return false };
        if matches!(activity(caller.id), Activity::Busy { .. }) && !is_stopped_by_trace(caller.id) {
            return true;
        }
        (caller.state, self.stall_baseline) = (State::Running, None);
        self.finish_vforks();
        false
    }

    fn on_process_exit(&mut self, id: u32) {
        let process = self.threads.remove_process(id);
        let parent = process.as_ref().map(|process| process.parent);
        if let Some(process) = process.filter(|_| self.policy.owns_processes && id != self.child.id()) {
            self.record_exit(&process);
            self.finish_vforks();
        }
        self.timers.on_exit(id);
        self.wake_changed_futexes();
        if let Some(parent) = parent.filter(|_| !self.policy.owns_processes) {
            self.threads.wake_parent(parent);
        }
        // The kernel marks a process as exited and then wakes its waiters, both under one lock. `waitid`
        // takes that lock too, so it returns only after both steps.
        let root = Id::Pid(Pid::from_raw(self.child.id().cast_signed()));
        let _ = waitid(root, WaitPidFlag::WEXITED | WaitPidFlag::WNOHANG | WaitPidFlag::WNOWAIT);
        // A real parent receives `SIGCHLD` from the kernel.
        self.signal_sent |= !self.policy.owns_processes;
        if id == self.child.id() {
            self.finish();
        }
    }

    /// Finishes the run after all processes have exited.
    fn on_all_exited(&mut self) {
        self.wait_for_processes();
        self.threads = Threads::default();
        self.finish();
    }

    /// Finishes the run after the root process has exited, killing any other processes.
    fn finish(&mut self) {
        if !self.threads.processes.iter().all(|process| process.id == self.child.id()) {
            self.violations.insert(PolicyViolation::LeftBehind);
        }
        self.kill();
        self.stdout.finish();
        self.stderr.finish();
        let status = self.child.wait().expect("the child has not been reaped");
        self.final_status = Some(RunStatus::Ended(status));
    }

    /// Like [`terminate`](Self::terminate), but first records the stack of the thread at `index`, or else of the active one.
    fn terminate_busy(&mut self, index: Option<usize>, reason: KillReason) {
        let running = || self.threads.all.iter().position(|thread| matches!(thread.state, State::Running));
        let index = index.or_else(running).or_else(|| self.threads.position(self.last_caller));
        self.stack = index
            .filter(|_| self.policy.records_stack)
            .map(|index| stack::describe(&mut self.threads.all[index]));
        self.terminate(reason);
    }

    /// Kills a program that has exceeded a limit.
    fn terminate(&mut self, reason: KillReason) {
        self.kill();
        self.stdout.finish();
        self.stderr.finish();
        self.final_status = Some(RunStatus::Restless(reason));
    }

    /// Empties the output pipes, and kills the program if it has exceeded the output limit. Returns whether they had any data.
    pub(crate) fn read_output(&mut self) -> bool {
        let before = self.stdout.bytes_read + self.stderr.bytes_read;
        self.stdout.read();
        self.stderr.read();
        let total = self.stdout.bytes_read + self.stderr.bytes_read;
        if total > MAX_OUTPUT_BYTES {
            self.terminate(KillReason::Writes);
        }
        total > before
    }

    /// Waits until all processes, which must be exiting, have terminated.
    fn wait_for_processes(&self) {
        for process in &self.threads.processes {
            if self.policy.owns_processes && process.id != self.child.id() {
                process.reap();
            } else {
                process.wait_for_exit();
            }
        }
    }

    /// Kills the process group. Call this before reaping the root process, after which its PID may be reused.
    fn kill(&self) {
        let _ = killpg(Pid::from_raw(self.child.id().cast_signed()), Signal::SIGKILL);
    }
}

impl Drop for Supervisor {
    fn drop(&mut self) {
        if !matches!(self.final_status, Some(RunStatus::Ended(_))) {
            self.kill();
            let _ = self.child.wait();
        }
        self.wait_for_processes();
    }
}

/// Waits for an exiting thread or process to terminate. Until then, it may still wake other threads.
fn wait_for_exit(process: u32, id: u32) {
    // Probing with signal 0 is faster than `/proc`, but a main thread remains as a zombie.
    let exists = || {
        if id == process {
            activity(id) != Activity::Exited
        } else {
            send_signal(process, Some(id), 0, None).is_ok()
        }
    };
    let start = Instant::now();
    while exists() && start.elapsed() < Duration::from_secs(STALL_LIMIT_SECS) {
        thread::yield_now();
    }
}
