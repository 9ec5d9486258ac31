//! Handles the calls that create, wait for and signal the processes of a host.
//!
//! Servers store and compare process IDs, so `fork` must return the same virtual ID that the child gets from `getpid`. The
//! kernel returns real IDs, which the supervisor replaces by tracing the call.

use std::io::{self, PipeWriter, Write as _};
use std::os::fd::AsFd as _;

use nix::errno::Errno;
use nix::fcntl::{FcntlArg, OFlag, fcntl};

use crate::Supervisor;
use crate::linux::kernel::{FdSlot, Response, Syscall};
use crate::linux::memory;
use crate::linux::scheduler::Spin;
use crate::linux::signals::{LAST_SIGNAL, Signal};
use crate::linux::syscalls::{CONTINUE, Decision, fail, succeed};
use crate::linux::threads::{Process, State};
use crate::linux::trace::StoppedThread;
use crate::linux::wait::{Condition, Deadline};

/// A child that has exited and has not been waited for.
pub(super) struct Zombie {
    /// The kernel's IDs of the child and its parent.
    id: u32,
    parent: u32,
    virtual_pid: u32,
    group: u32,
}

/// A thread that is suspended in `vfork`, and the virtual PID that the call returns.
pub(super) struct PendingVfork {
    thread: StoppedThread,
    id: u32,
    child: u32,
}

/// The pipe that stands in for a `signalfd`. A real one reports only the signals of the process that polls it, so the
/// supervisor could not poll it on the program's behalf.
pub(super) struct SignalPipe {
    process: u32,
    mask: u64,
    pipe: PipeWriter,
}

impl Supervisor {
    /// Handles a call that creates a process.
    pub(super) fn fork(&mut self, call: &Syscall, is_vfork: bool) -> Result<Decision, Errno> {
        let mut thread = StoppedThread::new(call, Response::Continue)?;
        thread.start_intercepted(&self.listener, call.number, call.args)?;
        if is_vfork {
            self.guest.vforks.push(PendingVfork { thread, id: call.thread, child: self.next_pid });
            self.threads.unregistered += 1;
            return Ok(Decision::Suspended);
        }
        let mut result = thread.finish_intercepted()?;
        if let Ok(child) = u32::try_from(result) {
            result = self.next_pid.into();
            self.register_thread(child, State::Running);
        }
        thread.set_result(result);
        Ok(Decision::Restarted)
    }

    /// Completes the `vfork` calls whose child has executed a program or exited.
    pub(crate) fn finish_vforks(&mut self) {
        let is_suspended = |id| {
            self.threads
                .position(id)
                .is_some_and(|index| matches!(self.threads.all[index].state, State::InVfork))
        };
        for PendingVfork { mut thread, child, .. } in
            self.guest.vforks.extract_if(.., |vfork| !is_suspended(vfork.id))
        {
            if let Ok(result) = thread.finish_intercepted() {
                thread.set_result(if result < 0 { result } else { child.into() });
            }
        }
    }

    /// Records that a process of a host has exited.
    pub(crate) fn record_exit(&mut self, Process { id, parent, virtual_pid, group, .. }: &Process) {
        self.guest.zombies.retain(|zombie| zombie.parent != *id);
        self.guest.signal_pipes.retain(|pipe| pipe.process != *id);
        self.guest.zombies.push(Zombie {
            id: *id,
            parent: *parent,
            virtual_pid: *virtual_pid,
            group: *group,
        });
        self.write_signal_pipe(*parent, libc::SIGCHLD as u64);
    }

    /// Handles `wait4` and `waitid`.
    pub(super) fn wait_for_guest(&mut self, call: &Syscall) -> Result<Decision, Errno> {
        let Syscall { thread, number, args, .. } = *call;
        let &mut Process { id: parent, group: own_group, .. } = self.threads.process_of(thread)?;
        let (target, options) = match (number, args[0] as u32) {
            (libc::SYS_wait4, pid) => (pid.cast_signed(), args[2] as i32),
            (_, libc::P_ALL) => (-1, args[3] as i32),
            (_, libc::P_PID) => (args[1] as i32, args[3] as i32),
            (_, libc::P_PGID) => (-(args[1] as i32), args[3] as i32),
            _ => return Ok(fail(Errno::EINVAL)),
        };
        let matches =
            |child_parent, pid, group| child_parent == parent && is_target(target, own_group, pid, group);
        if let Some(index) =
            self.guest.zombies.iter().position(|child| matches(child.parent, child.virtual_pid, child.group))
        {
            let Zombie { id, virtual_pid, .. } = self.guest.zombies[index];
            // The real resource usage is not passed on.
            let (args, usage) = match number {
                libc::SYS_wait4 => ([id.into(), args[1], args[2], 0, 0, 0], args[3]),
                _ => ([libc::P_PID.into(), id.into(), args[2], args[3], 0, 0], args[4]),
            };
            let mut stopped = StoppedThread::new(call, Response::Continue)?;
            stopped.start_intercepted(&self.listener, number, args)?;
            let result = stopped.finish_intercepted()?;
            if options & libc::WNOWAIT == 0 || result < 0 {
                self.guest.zombies.remove(index);
            }
            // The wait fails if the parent ignores `SIGCHLD`, because the kernel has already reaped the child. No result is set
            // in that case, so the thread repeats its call.
            if result >= 0 {
                let _ = memory::write(thread, usage, &[0; size_of::<libc::rusage>()]);
                if number == libc::SYS_waitid {
                    let _ = memory::write(thread, args[2] + 16, &virtual_pid.to_ne_bytes());
                }
                stopped.set_result(if number == libc::SYS_wait4 { virtual_pid.into() } else { 0 });
            }
            return Ok(Decision::Restarted);
        }
        Ok(
            if !self
                .threads
                .processes
                .iter()
                .any(|child| matches(child.parent, child.virtual_pid, child.group))
            {
                fail(Errno::ECHILD)
            } else if options & libc::WNOHANG == 0 {
                Decision::Wait(Condition::Child, Deadline::Never)
            } else if self.scheduler.count_spin(Spin::Attempt) {
                Decision::Spin
            } else {
                if number == libc::SYS_waitid {
                    let _ = memory::write(thread, args[2], &[0; 24]);
                }
                succeed(0)
            },
        )
    }

    /// Handles `kill`. It never reaches a process outside the host.
    ///
    /// A signal to another process is delivered once no thread is runnable. If the signal killed the receiver any earlier,
    /// the resulting `SIGCHLD` could interrupt a pending call of the receiver's parent.
    pub(super) fn kill_guest(&mut self, call: &Syscall) -> Result<Decision, Errno> {
        let (target, number) = (call.args[0] as i32, u64::from(call.args[1] as u32));
        let &mut Process { id: sender, group: own_group, virtual_pid, .. } =
            self.threads.process_of(call.thread)?;
        if number > LAST_SIGNAL {
            return Ok(fail(Errno::EINVAL));
        } else if target.cast_unsigned() == virtual_pid && number != libc::SIGSTOP as u64 {
            return Ok(self.signal_call(call));
        }
        let mut is_found =
            self.guest.zombies.iter().any(|zombie| zombie.virtual_pid == target.cast_unsigned());
        for process in &mut self.threads.processes {
            if !is_target(target, own_group, process.virtual_pid, process.group)
                || target == -1 && process.id == sender
            {
                continue;
            }
            is_found = true;
            match number as i32 {
                0 => {}
                libc::SIGSTOP => process.is_stopped = true,
                libc::SIGCONT => process.is_stopped = false,
                signal => {
                    process.is_stopped &= signal != libc::SIGKILL;
                    self.guest.signals.push_back(Signal {
                        process: process.id,
                        thread: None,
                        number,
                        timer: None,
                    });
                }
            }
        }
        Ok(if is_found { succeed(0) } else { fail(Errno::ESRCH) })
    }

    /// Delivers one signal that [`kill_guest`](Self::kill_guest) has queued for a process that is not stopped. Returns
    /// whether there was one.
    pub(crate) fn deliver_queued_signal(&mut self) -> bool {
        let position = self.guest.signals.iter().position(|signal| !self.threads.is_stopped(signal.process));
        let Some(signal) = position.and_then(|index| self.guest.signals.remove(index)) else { return false };
        if self.threads.process(signal.process).is_some() {
            self.deliver_signal(signal);
        }
        true
    }

    /// Handles the calls that get or set a process group or session. Sessions are not distinguished from groups.
    ///
    /// The real processes stay in one group, so that they can be killed together.
    pub(super) fn process_group(&mut self, call: &Syscall) -> Decision {
        let Syscall { thread, number, args, .. } = *call;
        let has_target = !matches!(number, libc::SYS_setsid | libc::SYS_getpgrp) && args[0] as u32 != 0;
        let target = if has_target { self.real_id(args[0] as u32) } else { thread };
        let Ok(process) = self.threads.process_of(target) else { return fail(Errno::ESRCH) };
        let old_group = process.group;
        match (number, args[1] as u32) {
            (libc::SYS_setsid, _) | (libc::SYS_setpgid, 0) => process.group = process.virtual_pid,
            (libc::SYS_setpgid, group) => process.group = group,
            _ => {}
        }
        if process.group != old_group {
            self.guest.group_origins.push((process.group, old_group));
        }
        succeed(if number == libc::SYS_setpgid { 0 } else { process.group.into() })
    }

    /// Handles `signalfd` and `signalfd4`.
    pub(super) fn create_signal_pipe(&mut self, call: &Syscall) -> Result<Decision, Errno> {
        let (process, mask) =
            (self.threads.process_of(call.thread)?.id, memory::read_u64(call.thread, call.args[1])?);
        if call.args[0] as u32 != u32::MAX {
            let Some(pipe) = self.guest.signal_pipes.iter_mut().rfind(|pipe| pipe.process == process) else {
                return Ok(CONTINUE);
            };
            pipe.mask = mask;
            return Ok(succeed(call.args[0].cast_signed()));
        }
        let flags =
            OFlag::from_bits_retain(if call.number == libc::SYS_signalfd4 { call.args[3] as i32 } else { 0 });
        let (reader, pipe) = io::pipe().map_err(|_| Errno::EMFILE)?;
        fcntl(&reader, FcntlArg::F_SETFL(flags & OFlag::O_NONBLOCK))?;
        fcntl(&pipe, FcntlArg::F_SETFL(OFlag::O_NONBLOCK))?;
        let slot = if flags.contains(OFlag::O_CLOEXEC) { FdSlot::CloseOnExec } else { FdSlot::Inherited };
        let fd = self.listener.add_fd(call, reader.as_fd(), slot)?;
        self.guest.signal_pipes.push(SignalPipe { process, mask, pipe });
        Ok(succeed(fd.into()))
    }

    /// Passes a signal to a process's `signalfd`. Returns false if it has none for this signal.
    pub(crate) fn write_signal_pipe(&mut self, process: u32, signal: u64) -> bool {
        let mut record = [0; size_of::<libc::signalfd_siginfo>()];
        record[0] = signal as u8;
        let mut pipes = self
            .guest
            .signal_pipes
            .iter_mut()
            .rev()
            .filter(|pipe| pipe.process == process && pipe.mask >> (signal - 1) & 1 == 1);
        // A full pipe is readable already.
        pipes.any(|SignalPipe { pipe, .. }| {
            !pipe.write(&record).is_err_and(|error| error.kind() == io::ErrorKind::BrokenPipe)
        })
    }
}

/// Returns whether the `pid` argument of `kill` or `wait4` selects a process.
fn is_target(argument: i32, own_group: u32, pid: u32, group: u32) -> bool {
    match argument {
        -1 => true,
        0 => group == own_group,
        1.. => pid == argument.cast_unsigned(),
        _ => group == argument.unsigned_abs(),
    }
}
