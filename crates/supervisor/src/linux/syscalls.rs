//! Passes each intercepted system call to its [handler](super::table), and has the handlers for time and processes.
//!
//! ```text
//! epoll_wait(…, 100 ms)    blocks until a file is ready or 100 ms of virtual time have passed
//! getpid()                 returns the same ID in every run
//! connect(AF_INET, …)      fails, and is recorded as a policy violation
//! ```

use std::fs::File;
use std::os::fd::AsFd;

use nix::errno::Errno;
use rand_core::Rng as _;

use crate::linux::arguments::{Argument as _, Fd, Pointer};
use crate::linux::host::{Host, HostState};
use crate::linux::kernel::{FdSlot, Response, Syscall};
use crate::linux::memory::Resolution;
use crate::linux::proc::{Activity, activity, threads_and_children};
use crate::linux::scheduler::Spin;
use crate::linux::signals::Signal;
use crate::linux::table::{Class, Handler, classify};
use crate::linux::threads::{Process, State, Thread};
use crate::linux::trace::StoppedThread;
use crate::linux::wait::{Condition, Deadline};
use crate::{MAX_THREADS, PolicyViolation, Supervisor};

/// The result of a handler. An error goes to the program. Only [`Decision::PassThrough`] lets the kernel execute the call.
pub(crate) type Outcome = Result<Decision, Errno>;

/// A system call, and the state that its handler may change.
pub(crate) struct Context<'a, H = HostState> {
    pub(crate) program: &'a mut Supervisor,
    pub(crate) host: &'a mut H,
    pub(crate) call: Syscall,
    /// The index of the calling thread.
    index: usize,
}

/// The context of a handler that needs no host.
pub(crate) type Caller<'a> = Context<'a, ()>;

/// How to handle an intercepted system call.
pub(crate) enum Decision {
    /// Complete the call immediately.
    Respond(Response),
    /// Let the kernel execute the call.
    PassThrough,
    /// Complete the call when the thread is next scheduled, after any signal that is queued for it.
    Complete(Response),
    /// Block the thread until the condition holds or the deadline passes.
    Wait(Condition, Deadline),
    /// Charge virtual time for busy-waiting, and then handle the call again.
    Spin,
    /// Complete the call and send a signal.
    Signal(Signal),
    /// Send no response: the supervisor has already interrupted the call with `ptrace` and resumed the thread.
    Restarted,
    /// Send no response: the supervisor has already started the thread's `vfork`, which suspends it until the
    /// child execs or exits.
    Suspended,
    /// Let other threads run first.
    Yield,
    /// Create a thread or process. After a `vfork`, the caller is suspended until the child execs or exits.
    Spawn { is_vfork: bool },
    /// Exit the calling thread.
    ExitThread,
    /// Exit the calling process.
    ExitProcess,
    /// Kill the program, because the thread keeps spinning.
    Kill,
    /// Execute a new program in the calling process.
    Exec,
}

use Decision::{ExitThread, PassThrough, Spawn, Wait, Yield};

pub(crate) fn succeed(value: i64) -> Decision {
    Decision::Respond(Response::Value(value))
}

pub(crate) fn fail(error: Errno) -> Decision {
    Decision::Respond(Response::Error(error))
}

impl Supervisor {
    /// Decides how to handle the call of the thread at `index`.
    pub(crate) fn decide(&mut self, index: usize, call: Syscall) -> Outcome {
        let host = self.host.clone();
        let mut host = host.as_ref().map(Host::lock);
        if let Some(host) = &mut host {
            self.enter_host(host, &call)?;
            if host.holds(self.threads.all[index].process) {
                return Ok(Wait(Condition::Time, Deadline::Never));
            }
        }
        self.patch_before_call(call.thread);
        match (classify(self.policy.mode, call.number), host.as_deref_mut()) {
            (Class::Simulated(_, Handler::Program(handler)), _) => {
                handler(&mut Context { program: self, host: &mut (), call, index })
            }
            (Class::Simulated(_, Handler::Host(handler)), Some(host)) => {
                handler(&mut Context { program: self, host, call, index })
            }
            (Class::Privileged(feature), Some(host)) => Err(host.unsupported(feature, Errno::EPERM)),
            (Class::Unsupported(feature), Some(host)) => Err(host.unsupported(feature, Errno::ENOSYS)),
            _ => unreachable!("the filter does not intercept this call"),
        }
    }
}

impl<H> Context<'_, H> {
    pub(crate) fn thread(&mut self) -> &mut Thread {
        &mut self.program.threads.all[self.index]
    }

    pub(crate) fn process(&mut self) -> Result<&mut Process, Errno> {
        self.program.threads.process_of(self.call.thread)
    }

    /// Finds a process by the virtual ID of one of its threads. Zero selects the caller.
    pub(crate) fn find_process(&mut self, pid: u32) -> Result<&mut Process, Errno> {
        let thread = if pid == 0 { self.call.thread } else { self.program.real_id(pid) };
        self.program.threads.process_of(thread)
    }

    pub(crate) fn pointer(&self, address: u64) -> Pointer {
        Pointer::decode(self.call.thread, address)
    }

    /// Duplicates one of the caller's file descriptors.
    pub(crate) fn file(&mut self, fd: Fd) -> Result<File, Errno> {
        Ok(self.process()?.duplicate_fd(fd.0)?.into())
    }

    /// Installs a file in the calling process, and makes the call return its file descriptor.
    pub(crate) fn return_file(&self, file: impl AsFd, closes_on_exec: bool) -> Outcome {
        let slot = if closes_on_exec { FdSlot::CloseOnExec } else { FdSlot::Inherited };
        Ok(succeed(self.program.listener.add_fd(&self.call, file.as_fd(), slot)?.into()))
    }

    /// Handles a call that creates a thread or process with these `clone` flags.
    pub(crate) fn spawn(&mut self, flags: i32) -> Decision {
        let (program, is_vfork) = (&mut *self.program, flags & libc::CLONE_VFORK != 0);
        if program.threads.len() >= MAX_THREADS {
            program.violations.insert(PolicyViolation::Threads);
            return fail(Errno::EAGAIN);
        }
        if is_vfork && program.threads.all.iter().any(|thread| matches!(thread.state, State::InVfork)) {
            return Decision::Spin;
        }
        if flags & libc::CLONE_THREAD != 0 {
            program.patch_before_thread(self.call.thread);
        }
        if !is_vfork && program.install_call_counter(&self.call, flags & libc::CLONE_THREAD != 0) {
            return Decision::Restarted;
        }
        Spawn { is_vfork }
    }
}

impl Caller<'_> {
    pub(crate) fn read_clock(&self, clock: u64, output: Option<Pointer>, resolution: Resolution) -> Outcome {
        let Some(time) = self.program.clock.read(clock) else { return Ok(Decision::Spin) };
        output.map(|output| output.write_time(time, resolution)).transpose().map(|_| succeed(0))
    }

    /// Handles `time`.
    pub(crate) fn read_seconds(&self, output: Option<Pointer>) -> Outcome {
        let Some(time) = self.program.clock.read(libc::CLOCK_REALTIME as u64) else {
            return Ok(Decision::Spin);
        };
        let seconds = time / 1_000_000_000;
        output
            .map(|output| output.write_words(&[seconds]))
            .transpose()
            .map(|_| succeed(seconds.cast_signed()))
    }

    /// Handles `clock_getres`, with which glibc checks that a process exists.
    pub(crate) fn describe_cpu_clock(&mut self, clock: i32, output: Option<Pointer>) -> Outcome {
        self.find_process(!(clock >> 3).cast_unsigned()).map_err(|_| Errno::EINVAL)?;
        output.map(|output| output.write_words(&[0, 1])).transpose().map(|_| succeed(0))
    }

    /// Handles `times`.
    pub(crate) fn read_ticks(&self, output: Option<Pointer>) -> Outcome {
        output.map(|output| output.write(&[0; size_of::<libc::tms>()])).transpose()?;
        Ok(succeed((self.program.clock.now().monotonic / 10_000_000).cast_signed()))
    }

    pub(crate) fn sleep(&self, clock: u64, flags: i32, time: Pointer) -> Outcome {
        let (time, now) = (time.read_timespec()?, self.program.clock.now());
        let is_relative = flags & libc::TIMER_ABSTIME == 0;
        Ok(Wait(
            Condition::Time,
            if is_relative { Deadline::after(now, time) } else { Deadline::at(clock, time) },
        ))
    }

    pub(crate) fn wait_for_signal(&self, timeout: Option<Pointer>) -> Outcome {
        Ok(match timeout.map(Pointer::read_timespec).transpose()? {
            None => Wait(Condition::Time, Deadline::Never),
            Some(0) => PassThrough,
            Some(duration) => Wait(Condition::Time, Deadline::after(self.program.clock.now(), duration)),
        })
    }

    pub(crate) fn yield_cpu(&mut self) -> Decision {
        if self.program.scheduler.count_spin(Spin::Yield) { Decision::Spin } else { Yield }
    }

    /// Handles the call with which the [call counter](super::call_counter) asks for the next time slice.
    pub(crate) fn end_time_slice(&mut self) -> Decision {
        let scheduler = &mut self.program.scheduler;
        if scheduler.count_spin(Spin::TimeSlice) {
            Decision::Spin
        } else {
            succeed(scheduler.next_time_slice().cast_signed())
        }
    }

    /// Handles `getrandom`.
    pub(crate) fn fill_randomly(&mut self, output: Pointer, length: u64) -> Outcome {
        let mut bytes = vec![0; length.min(1 << 16) as usize];
        self.program.random.fill_bytes(&mut bytes);
        output.write(&bytes).map(|()| succeed(bytes.len() as i64))
    }

    /// Handles `getppid`. A process whose parent is not supervised appears to be a child of `init`.
    pub(crate) fn parent(&mut self) -> Outcome {
        let parent = self.process()?.parent;
        Ok(succeed(self.program.threads.process(parent).map_or(1, |parent| parent.virtual_pid.into())))
    }

    /// Makes a call return 0 if it names a thread by an ID that the kernel does not know.
    pub(crate) fn ignore_if_virtual(&self, id: u32) -> Decision {
        if self.program.real_id(id) == id { PassThrough } else { succeed(0) }
    }

    /// Handles `exit`. A main thread [exits last](Thread::has_exited).
    pub(crate) fn exit_thread(&mut self) -> Outcome {
        let id = self.call.thread;
        if !self.program.threads.all.iter().any(|other| other.process == id && other.id != id) {
            Ok(ExitThread)
        } else if std::mem::replace(&mut self.thread().has_exited, true) {
            self.program.wake_changed_futexes();
            Ok(Wait(Condition::Time, Deadline::Never))
        } else {
            // This fails if no thread can join this one.
            let _ = StoppedThread::new(&self.call, Response::Continue)?.feign_exit();
            Ok(Decision::Restarted)
        }
    }

    /// Handles a node program's `wait4` and `waitid`.
    pub(crate) fn wait_for_child(&mut self, options: i32) -> Outcome {
        let process = self.process()?.id;
        let has_zombie =
            || threads_and_children(process).into_iter().any(|id| activity(id) == Activity::Exited);
        Ok(if !self.program.threads.has_children(process) || has_zombie() {
            PassThrough
        } else if options & libc::WNOHANG == 0 {
            Wait(Condition::Child, Deadline::Never)
        } else if self.program.scheduler.count_spin(Spin::Attempt) {
            Decision::Spin
        } else {
            PassThrough
        })
    }
}
