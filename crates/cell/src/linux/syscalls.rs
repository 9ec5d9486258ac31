//! Decides how to handle each intercepted system call.
//!
//! ```text
//! epoll_wait(…, 100 ms)    blocks until a file is ready or 100 ms of virtual time have passed
//! getpid()                 returns the same ID in every run
//! connect(AF_INET, …)      fails, and is recorded as a policy violation
//! ```

use std::os::fd::OwnedFd;

use nix::errno::Errno;
use rand_core::Rng as _;

use crate::linux::filter::{POLL_CALLS, READ_CALLS, SOCKET_CALLS, SYS_PREEMPT, TIMER_CALLS};
use crate::linux::kernel::{Response, Syscall};
use crate::linux::memory::{self, Resolution};
use crate::linux::proc::{Activity, activity, threads_and_children};
use crate::linux::scheduler::Spin;
use crate::linux::signals::Signal;
use crate::linux::threads::State;
use crate::linux::trace::StoppedThread;
use crate::linux::wait::{Condition, Deadline};
use crate::{MAX_THREADS, PolicyViolation, Supervisor};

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
    /// Execute a new program in the calling process.
    Exec,
}

use Decision::{Exec, ExitProcess, ExitThread, PassThrough, Spawn, Wait, Yield};

pub(crate) fn succeed(value: i64) -> Decision {
    Decision::Respond(Response::Value(value))
}

pub(crate) fn fail(error: Errno) -> Decision {
    Decision::Respond(Response::Error(error))
}

impl Supervisor {
    /// Decides how to handle `call`.
    ///
    /// An error goes to the program. Only [`PassThrough`] lets the kernel execute the call.
    pub(crate) fn decide(&mut self, call: &Syscall) -> Result<Decision, Errno> {
        let Syscall { thread, number, args, .. } = *call;
        Ok(match number {
            libc::SYS_clock_gettime | libc::SYS_gettimeofday | libc::SYS_time => self.read_clock(call)?,
            libc::SYS_nanosleep => {
                let duration = memory::read_time(thread, args[0], Resolution::Nanoseconds)?;
                Wait(Condition::Time, Deadline::after(self.clock.now(), duration))
            }
            libc::SYS_clock_nanosleep => {
                let time = memory::read_time(thread, args[2], Resolution::Nanoseconds)?;
                let is_absolute = args[1] & 1 != 0; // TIMER_ABSTIME
                Wait(
                    Condition::Time,
                    if is_absolute {
                        Deadline::at(args[0], time)
                    } else {
                        Deadline::after(self.clock.now(), time)
                    },
                )
            }
            libc::SYS_futex => self.futex(call)?,
            _ if READ_CALLS.contains(&number) => self.read(call)?,
            _ if POLL_CALLS.contains(&number) => self.poll(call)?,
            _ if TIMER_CALLS.contains(&number) => succeed(self.timer_call(call)?),
            _ if SOCKET_CALLS.contains(&number) => self.socket_call(call)?,
            libc::SYS_close | libc::SYS_close_range | libc::SYS_dup2 | libc::SYS_dup3 => {
                self.threads.process_of(thread)?.reads_input_pipe = false;
                PassThrough
            }
            libc::SYS_rt_sigtimedwait if args[2] != 0 => {
                match memory::read_time(thread, args[2], Resolution::Nanoseconds)? {
                    0 => PassThrough,
                    duration => Wait(Condition::Time, Deadline::after(self.clock.now(), duration)),
                }
            }
            libc::SYS_pause | libc::SYS_rt_sigsuspend | libc::SYS_rt_sigtimedwait => {
                Wait(Condition::Time, Deadline::Never)
            }
            libc::SYS_wait4 | libc::SYS_waitid => self.wait_for_child(call)?,
            libc::SYS_sched_yield if self.scheduler.count_spin(Spin::Yield) => Decision::Spin,
            libc::SYS_sched_yield => Yield,
            SYS_PREEMPT if self.scheduler.count_spin(Spin::TimeSlice) => Decision::Spin,
            SYS_PREEMPT => succeed(self.scheduler.next_time_slice().cast_signed()),
            // Computation takes no virtual time, so `getrusage` and `times` report no usage.
            libc::SYS_getrusage => {
                memory::write(thread, args[1], &[0; size_of::<libc::rusage>()])?;
                succeed(0)
            }
            libc::SYS_times => {
                if args[0] != 0 {
                    memory::write(thread, args[0], &[0; size_of::<libc::tms>()])?;
                }
                succeed((self.clock.now().monotonic / 10_000_000).cast_signed())
            }
            libc::SYS_getrandom => {
                let mut bytes = vec![0; usize::try_from(args[1]).map_or(0, |length| length.min(1 << 16))];
                self.random.fill_bytes(&mut bytes);
                memory::write(thread, args[0], &bytes)?;
                succeed(bytes.len() as i64)
            }
            // `setsid` is not executed. All processes must stay in one group so that they can be killed
            // together.
            libc::SYS_getpid | libc::SYS_setsid => succeed(self.virtual_pid(thread)?),
            libc::SYS_getppid => {
                let parent = self.threads.process_of(thread)?.parent;
                // A process whose parent is not supervised appears to be a child of `init`.
                succeed(self.threads.process(parent).map_or(1, |parent| i64::from(parent.virtual_pid)))
            }
            libc::SYS_gettid => {
                let is_main_thread = self.threads.process(thread).is_some();
                if is_main_thread { succeed(self.virtual_pid(thread)?) } else { PassThrough }
            }
            libc::SYS_sched_getaffinity => {
                // Only one thread runs at a time, so report a single CPU.
                memory::write(thread, args[2], &1_u64.to_ne_bytes())?;
                succeed(8)
            }
            libc::SYS_clone | libc::SYS_fork | libc::SYS_vfork => self.spawn(call),
            libc::SYS_execve | libc::SYS_execveat => Exec,
            libc::SYS_exit => self.exit_thread(call)?,
            libc::SYS_exit_group => ExitProcess,
            libc::SYS_rseq => fail(Errno::ENOSYS),
            libc::SYS_kill | libc::SYS_tkill | libc::SYS_tgkill => self.signal_call(call),
            libc::SYS_setpgid => succeed(0),
            _ => PassThrough,
        })
    }

    /// Handles `exit`. A main thread [exits last](crate::linux::threads::Thread::has_exited).
    fn exit_thread(&mut self, call: &Syscall) -> Result<Decision, Errno> {
        let index = self.threads.position(call.thread).ok_or(Errno::ESRCH)?;
        if !self.threads.all.iter().any(|other| other.process == call.thread && other.id != call.thread) {
            Ok(ExitThread)
        } else if std::mem::replace(&mut self.threads.all[index].has_exited, true) {
            self.wake_changed_futexes();
            Ok(Wait(Condition::Time, Deadline::Never))
        } else {
            // This fails if no thread can join this one.
            let _ = StoppedThread::new(call, Response::Continue)?.feign_exit();
            Ok(Decision::Restarted)
        }
    }

    fn virtual_pid(&mut self, thread: u32) -> Result<i64, Errno> {
        Ok(self.threads.process_of(thread)?.virtual_pid.into())
    }

    /// Duplicates a file descriptor of the thread's process. `fd` is the raw system call argument.
    pub(crate) fn duplicate_fd(&mut self, thread: u32, fd: u64) -> Result<OwnedFd, Errno> {
        self.threads.process_of(thread)?.duplicate_fd(fd as i32)
    }

    fn read_clock(&mut self, call: &Syscall) -> Result<Decision, Errno> {
        let Syscall { thread, number, args, .. } = *call;
        let clock = if number == libc::SYS_clock_gettime { args[0] } else { libc::CLOCK_REALTIME as u64 };
        let Some(time) = self.clock.read(clock) else { return Ok(Decision::Spin) };
        match number {
            libc::SYS_time => {
                let seconds = time / 1_000_000_000;
                if args[0] != 0 {
                    memory::write(thread, args[0], &seconds.to_ne_bytes())?;
                }
                return Ok(succeed(seconds.cast_signed()));
            }
            libc::SYS_gettimeofday if args[0] == 0 => {}
            libc::SYS_gettimeofday => {
                memory::write_time(thread, args[0], time, Resolution::Microseconds)?;
            }
            _ => {
                memory::write_time(thread, args[1], time, Resolution::Nanoseconds)?;
            }
        }
        Ok(succeed(0))
    }

    fn spawn(&mut self, call: &Syscall) -> Decision {
        if self.threads.len() >= MAX_THREADS {
            self.violations.insert(PolicyViolation::Threads);
            return fail(Errno::EAGAIN);
        }
        let is_vfork = match call.number {
            libc::SYS_clone => call.args[0] & libc::CLONE_VFORK as u64 != 0,
            number => number == libc::SYS_vfork,
        };
        let vfork_pending = self.threads.all.iter().any(|thread| matches!(thread.state, State::InVfork));
        if is_vfork && vfork_pending {
            return Decision::Spin;
        }
        if call.number == libc::SYS_clone
            && self.host.is_none()
            && call.args[0] & libc::CLONE_THREAD as u64 != 0
            && let Ok(process) = self.threads.process_of(call.thread)
            && process.call_counter.install(process.id, call)
        {
            return Decision::Restarted;
        }
        Spawn { is_vfork }
    }

    /// Handles `wait4` and `waitid`.
    fn wait_for_child(&mut self, call: &Syscall) -> Result<Decision, Errno> {
        let options = call.args[if call.number == libc::SYS_wait4 { 2 } else { 3 }] as i32;
        let process = self.threads.process_of(call.thread)?.id;
        let has_zombie =
            || threads_and_children(process).into_iter().any(|id| activity(id) == Activity::Exited);
        Ok(if !self.threads.has_children(process) || has_zombie() {
            PassThrough
        } else if options & libc::WNOHANG == 0 {
            Wait(Condition::Child, Deadline::Never)
        } else if self.scheduler.count_spin(Spin::Attempt) {
            Decision::Spin
        } else {
            PassThrough
        })
    }
}
