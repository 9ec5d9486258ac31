//! Delivers signals so that the receiver and the effect on its system call are the same in every run.
//!
//! The kernel treats every intercepted call like a slow `read`: a signal restarts it if the handler has
//! `SA_RESTART`, and otherwise makes it fail. That is wrong for `poll`, which always fails, and for `getpid`,
//! which never does. The supervisor therefore sets the outcome itself.

use std::time::{Duration, Instant};

use nix::errno::Errno;

use crate::Supervisor;
use crate::linux::buffers::message_flags;
use crate::linux::futex::is_lock_call;
use crate::linux::kernel::{Response, SignalInfo, Syscall, send_signal};
use crate::linux::memory::{self, Resolution};
use crate::linux::proc::signal_sets;
use crate::linux::syscalls::Decision::PassThrough;
use crate::linux::syscalls::{Caller, Decision, fail, succeed};
use crate::linux::table::{SYS_PREEMPT, SYS_SPIN};
use crate::linux::threads::State;
use crate::linux::trace::StoppedThread;
use crate::linux::wait::{Condition, Wait, any_ready, is_nonblocking};

/// `SIGRTMAX`
pub(crate) const LAST_SIGNAL: u64 = 64;

/// The signals whose default action is to ignore them.
const IGNORED_BY_DEFAULT: u64 =
    1 << (libc::SIGCHLD - 1) | 1 << (libc::SIGCONT - 1) | 1 << (libc::SIGURG - 1) | 1 << (libc::SIGWINCH - 1);

/// A signal and its destination, by the kernel's IDs.
#[derive(Clone, Copy)]
pub(crate) struct Signal {
    pub(crate) process: u32,
    /// `None` if any thread may receive the signal.
    pub(crate) thread: Option<u32>,
    pub(crate) number: u64,
    pub(crate) info: SignalInfo,
}

impl Signal {
    /// Creates a signal that any thread of `process` may handle.
    pub(crate) fn to_process(process: u32, number: u64, info: SignalInfo) -> Self {
        Self { process, thread: None, number, info }
    }
}

impl Caller<'_> {
    /// Handles `tkill`, `tgkill` and a node program's `kill`.
    pub(crate) fn send_signal(&mut self, process: Option<u32>, thread: Option<u32>, number: i32) -> Decision {
        let (sender, program) = (self.process().map_or(0, |process| process.virtual_pid), &mut *self.program);
        let [process, thread] = [process, thread].map(|id| id.map(|id| program.real_id(id)));
        let process = process.or_else(|| Some(program.threads.process_of(thread?).ok()?.id)).unwrap_or(0);
        if program.threads.process(process).is_none() {
            // A node program may also signal its process group or a zombie.
            program.signal_sent |= !program.policy.owns_processes;
            return if program.policy.owns_processes { fail(Errno::ESRCH) } else { PassThrough };
        }
        // Signal 0 only checks that the target exists.
        match (send_signal(process, thread, 0, None), u64::from(number.cast_unsigned())) {
            (Err(error), _) => fail(error),
            (Ok(()), 0) => succeed(0),
            (Ok(()), number @ ..=LAST_SIGNAL) => {
                let code = if thread.is_some() { libc::SI_TKILL } else { libc::SI_USER };
                Decision::Signal(Signal { process, thread, number, info: SignalInfo::sent_by(sender, code) })
            }
            (Ok(()), _) => fail(Errno::EINVAL),
        }
    }
}

impl Supervisor {
    /// Translates a virtual process or thread ID to the kernel's. Other IDs are returned unchanged.
    pub(crate) fn real_id(&self, id: u32) -> u32 {
        let process = self.threads.processes.iter().find(|process| process.virtual_pid == id);
        let thread = || self.threads.all.iter().find(|thread| thread.virtual_id == id);
        process.map(|process| process.id).or_else(|| Some(thread()?.id)).unwrap_or(id)
    }

    /// Sends a signal while no thread is running. Unless the signal is addressed to one thread, its receiver is
    /// the oldest thread that does not block it. On a host, a blocked signal goes to the process's `signalfd`, if
    /// it has one for that signal.
    pub(crate) fn deliver_signal(&mut self, signal: Signal) {
        let Signal { process, thread, number, info } = signal;
        let bit = 1 << (number - 1);
        let receiver = (self.threads.all.iter().enumerate())
            .filter(|(_, candidate)| {
                candidate.process == process && thread.is_none_or(|id| id == candidate.id)
            })
            .map(|(index, candidate)| (index, candidate.id, signal_sets(candidate.id)))
            .find(|(.., sets)| sets.blocked & bit == 0);
        if receiver.is_none() && self.write_signal_pipe(signal) {
            return;
        }
        if receiver
            .as_ref()
            .is_some_and(|(.., sets)| (sets.ignored | IGNORED_BY_DEFAULT) & !sets.caught & bit != 0)
            && self.policy.owns_processes
        {
            return;
        }
        // Errors mean that the receiver has exited.
        let Some((index, id, _)) = receiver.filter(|(.., sets)| sets.caught & bit != 0) else {
            // The signal stays pending, is ignored, or kills the process.
            let _ = send_signal(process, thread, number, Some(info));
            self.signal_sent = true;
            return;
        };
        let partial_count = self.threads.all[index].take_partial_count();
        let outcome = match &self.threads.all[index].state {
            state if state.call().is_some_and(|call| call.number == SYS_SPIN) => None,
            State::InSyscall(call) => Some((*call, Response::Continue)),
            State::Ready { call, response } => Some((*call, *response)),
            State::Blocked(Wait { condition: Condition::Disk(_), .. }) => {
                let deferred = &mut self.threads.all[index].deferred_signals;
                // Only real-time signals are queued more than once.
                if number >= 32 || deferred.iter().all(|other| other.number != number) {
                    deferred.push(signal);
                }
                return;
            }
            State::Blocked(wait) => {
                partial_count.or_else(|| self.interrupt_wait(wait)).map(|response| (wait.call, response))
            }
            State::Running | State::Sleeping => None,
            State::InVfork => {
                let _ = send_signal(process, Some(id), number, Some(info));
                return;
            }
        };
        self.threads.all[index].state = State::Running;
        self.prepare_to_resume(id);
        // A handler must find the thread in the program's own code. Go, for example, preempts a goroutine only there.
        let stopped = match outcome {
            Some((call, _)) if call.number == SYS_PREEMPT => self.leave_trampoline(&call),
            Some((call, response)) => StoppedThread::new(&call, response),
            None => self.threads.all[index].return_to_spin_loop(),
        };
        let _ = send_signal(process, Some(id), number, None)
            .and(stopped)
            .and_then(|thread| thread.deliver(number, info));
    }

    /// Returns the outcome of a blocked call that a signal handler interrupts, or `None` if it depends on
    /// `SA_RESTART`. See `signal(7)`.
    fn interrupt_wait(&self, wait: &Wait) -> Option<Response> {
        let Syscall { thread, number, args, .. } = wait.call;
        let remaining = wait.deadline.remaining(self.clock.now());
        let address = match number {
            libc::SYS_nanosleep => args[1],
            libc::SYS_clock_nanosleep if args[1] & 1 == 0 => args[3],
            _ => 0,
        };
        wait.update_timeout(self.clock.now());
        match &wait.condition {
            Condition::Delay => return Some(Response::Continue),
            Condition::Futex { .. } if is_lock_call(&wait.call) => return Some(Response::Continue),
            // On Linux, these calls would have returned already.
            Condition::Files(files)
                if !wait.is_poll()
                    && (any_ready(files)
                        || message_flags(&wait.call) & libc::MSG_DONTWAIT != 0
                        || files.iter().all(|watched| is_nonblocking(&watched.file))) =>
            {
                return Some(Response::Continue);
            }
            Condition::Time | Condition::Aio => {}
            Condition::Futex { .. } | Condition::Files(_) if remaining.is_some() => {}
            _ if wait.is_poll() => {}
            _ => return None,
        }
        if let (1.., Some(remaining)) = (address, remaining) {
            let _ = memory::write_time(thread, address, remaining, Resolution::Nanoseconds);
        }
        Some(Response::Error(Errno::EINTR))
    }

    /// Updates the threads' states after a signal whose receiver the kernel has chosen.
    pub(crate) fn detect_interrupted_threads(&mut self) {
        // A thread leaves its call before it takes the signal. The time limit covers a signal that is pending
        // for a thread that cannot take it yet.
        let start = Instant::now();
        for call in self.threads.all.iter().filter_map(|thread| thread.state.call()) {
            let has_signal = || {
                let sets = signal_sets(call.thread);
                sets.pending & !sets.blocked != 0
            };
            while self.listener.is_pending(&call) && has_signal() && start.elapsed() < Duration::from_secs(1)
            {
                std::thread::sleep(Duration::from_micros(10));
            }
        }
        for index in 0..self.threads.all.len() {
            let Some(call) = self.threads.all[index].state.call() else { continue };
            if !self.listener.is_pending(&call) {
                self.threads.all[index].state = State::Running;
            } else if has_awaited_signal(&call) {
                if let State::Blocked(wait) = &self.threads.all[index].state {
                    wait.update_timeout(self.clock.now());
                }
                self.make_ready(index, Response::Continue);
            }
        }
    }
}

/// Returns whether `call` waits for or unblocks a signal that is pending. If so, the kernel can execute it
/// without blocking.
pub(crate) fn has_awaited_signal(call: &Syscall) -> bool {
    let Syscall { thread, number, args, .. } = *call;
    let read = |address: u64| if address == 0 { None } else { memory::read_u64(thread, address).ok() };
    let unblocked = |address: u64| read(address).map(|mask| !mask);
    let awaited = match number {
        libc::SYS_rt_sigtimedwait => read(args[0]),
        libc::SYS_rt_sigsuspend => unblocked(args[0]),
        libc::SYS_ppoll => unblocked(args[3]),
        libc::SYS_epoll_pwait | libc::SYS_epoll_pwait2 => unblocked(args[4]),
        libc::SYS_pselect6 => read(args[5]).and_then(unblocked),
        _ => None,
    };
    awaited.is_some_and(|awaited| signal_sets(thread).pending & awaited != 0)
}
