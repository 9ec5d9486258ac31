//! Handles the calls that create and wait for the processes of a host.
//!
//! Servers store and compare process IDs, so `fork` must return the same virtual ID that the child gets from `getpid`. The
//! kernel returns real IDs, which the supervisor replaces by tracing the call.
//!
//! The real parent of every process is the supervisor. The kernel therefore sends the program no `SIGCHLD`, which would
//! interrupt whichever intercepted call was pending, even an `fsync`.

use nix::errno::Errno;

use super::dispatch::{Context, Outcome};
use super::identity::USER_ID;
use super::leak_check::HELPER_FLAGS;
use crate::Supervisor;
use crate::linux::arguments::Pointer;
use crate::linux::kernel::{Response, SignalInfo};
use crate::linux::proc::{self, signal_sets};
use crate::linux::scheduler::Spin;
use crate::linux::signals::{LAST_SIGNAL, Signal};
use crate::linux::syscalls::{Decision, succeed};
use crate::linux::threads::{Process, State};
use crate::linux::trace::StoppedThread;
use crate::linux::wait::{Condition, Deadline};

/// A change in a child's state that its parent has not waited for.
#[derive(Clone, Copy)]
pub(super) struct ChildEvent {
    /// The kernel's ID of the parent.
    parent: u32,
    pub(super) virtual_pid: u32,
    group: u32,
    /// A `CLD_*` code, and the exit code or signal.
    code: i32,
    value: i32,
}

impl ChildEvent {
    pub(super) fn new(child: &Process, code: i32, value: i32) -> Self {
        Self { parent: child.parent, virtual_pid: child.virtual_pid, group: child.group, code, value }
    }

    /// Returns the event that tells a tracer that a thread has stopped.
    pub(super) fn attached(tracer: u32, virtual_id: u32) -> Self {
        Self {
            parent: tracer,
            virtual_pid: virtual_id,
            group: 0,
            code: libc::CLD_TRAPPED,
            value: libc::SIGSTOP,
        }
    }

    fn info(self) -> SignalInfo {
        SignalInfo { code: self.code, source: self.virtual_pid, detail: USER_ID, value: self.value as u64 }
    }

    /// Returns the option with which a wait reports this event, and the status that `wait4` gives.
    fn option_and_status(self) -> (i32, i32) {
        match self.code {
            libc::CLD_EXITED => (libc::WEXITED, self.value << 8),
            libc::CLD_STOPPED => (libc::WSTOPPED, self.value << 8 | 0x7f),
            // Every wait reports the stop of a traced thread.
            libc::CLD_TRAPPED => (-1, self.value << 8 | 0x7f),
            libc::CLD_CONTINUED => (libc::WCONTINUED, 0xffff),
            _ => (libc::WEXITED, self.value),
        }
    }
}

/// A thread that is suspended in `vfork`, and the virtual PID that the call returns.
pub(super) struct PendingVfork {
    thread: StoppedThread,
    id: u32,
    child: u32,
}

impl Supervisor {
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
            if thread.finish_intercepted().is_ok() {
                thread.set_result(child.into());
            }
        }
    }

    /// Reaps a process of a host that has exited, other than the first, and notifies its relatives.
    pub(crate) fn record_exit(&mut self, process: &Process) {
        let name = proc::name(process.id);
        let (guest, status) = (&mut self.guest, process.reap());
        if let Some(host) = &self.host {
            host.lock().record_child_status(name, status);
        }
        guest
            .child_events
            .retain(|event| event.parent != process.id && event.virtual_pid != process.virtual_pid);
        guest.signal_pipes.retain(|pipe| pipe.process != process.id);
        guest.aio.on_exit(process.id);
        for child in self.threads.processes.iter_mut().filter(|child| child.parent == process.id) {
            child.parent = 0;
            if child.parent_death_signal != 0 {
                let info = SignalInfo::sent_by(process.virtual_pid, libc::SI_USER);
                guest.signals.push_back(Signal::to_process(child.id, child.parent_death_signal, info));
            }
        }
        let Some(parent) = self.threads.processes.iter_mut().find(|parent| parent.id == process.parent)
        else {
            return;
        };
        parent.is_stopped &= !process.is_leak_checker;
        let event = match status & 0x7f {
            0 => ChildEvent::new(process, libc::CLD_EXITED, status >> 8),
            signal => ChildEvent::new(process, libc::CLD_KILLED, signal),
        };
        if signal_sets(process.parent).ignored >> (libc::SIGCHLD - 1) & 1 == 0 {
            guest.child_events.push(event);
            guest.signals.push_back(Signal::to_process(process.parent, libc::SIGCHLD as u64, event.info()));
        }
        // A wait returns before the handler runs.
        self.retry_blocked_calls(|condition| matches!(condition, Condition::Child));
    }
}

impl Context<'_> {
    /// Handles `clone`, `fork` and `vfork`.
    pub(crate) fn clone_process(&mut self, flags: i32, stack: u64) -> Outcome {
        const NAMESPACES: i32 = libc::CLONE_NEWNS | 0x7e00_0000;
        if flags & NAMESPACES != 0 {
            return Err(self.host.unsupported("mounts and namespaces", Errno::EPERM));
        }
        let is_vfork = match self.spawn(flags) {
            Decision::Spawn { is_vfork } if flags & libc::CLONE_THREAD == 0 => is_vfork,
            other => return Ok(other),
        };
        let &mut Process { id: parent, group, limits, patches, .. } = self.process()?;
        let mut args = self.call.args;
        // `CLONE_UNTRACED` would hide the child from the supervisor, and has no other effect.
        let real_flags = flags & !libc::CLONE_UNTRACED | libc::CLONE_PARENT;
        (args[0], args[1]) = (real_flags.cast_unsigned().into(), stack);
        let mut thread = StoppedThread::new(&self.call, Response::Continue)?;
        let child = match thread.start_clone(&self.program.listener, args) {
            Ok(child) => child,
            Err(error) => {
                thread.set_result(-(error as i64));
                return Ok(Decision::Restarted);
            }
        };
        let virtual_pid = self.program.next_pid;
        self.program.register_thread(child.id(), State::Running);
        if let Ok(process) = self.program.threads.process_of(child.id()) {
            (process.parent, process.group, process.limits, process.patches) =
                (parent, group, limits, patches);
            process.is_leak_checker = flags & HELPER_FLAGS == HELPER_FLAGS;
        }
        if is_vfork {
            self.program.threads.vfork_child = Some(child.id());
            self.program.guest.vforks.push(PendingVfork { thread, id: self.call.thread, child: virtual_pid });
            return Ok(Decision::Suspended);
        }
        thread.finish_intercepted()?;
        thread.set_result(virtual_pid.into());
        Ok(Decision::Restarted)
    }

    /// Handles `wait4`.
    pub(crate) fn wait_for_status(
        &mut self,
        target: i32,
        status: Option<Pointer>,
        options: i32,
        usage: Option<Pointer>,
    ) -> Outcome {
        self.wait(target, options | libc::WEXITED, usage, |event| {
            let Some(event) = event else { return Ok(0) };
            status.map(|status| status.write(&event.option_and_status().1.to_ne_bytes())).transpose()?;
            Ok(event.virtual_pid)
        })
    }

    /// Handles `waitid`.
    pub(crate) fn wait_for_info(
        &mut self,
        kind: u32,
        id: i32,
        info: Option<Pointer>,
        options: i32,
        usage: Option<Pointer>,
    ) -> Outcome {
        let target = match (kind, id) {
            _ if options & (libc::WEXITED | libc::WSTOPPED | libc::WCONTINUED) == 0 => {
                return Err(Errno::EINVAL);
            }
            (libc::P_ALL, _) => -1,
            (libc::P_PID, 1..) => id,
            (libc::P_PGID, 0..) => -id,
            _ => return Err(Errno::EINVAL),
        };
        self.wait(target, options, usage, |event| {
            let words = event.map_or([0; 16], |event| event.info().encode(libc::SIGCHLD as u64));
            info.map(|info| info.write_words(&words[..4])).transpose().map(|_| 0)
        })
    }

    /// Waits for an event. `report` stores it, or its absence, in the program's memory and returns the call's result.
    fn wait(
        &mut self,
        target: i32,
        options: i32,
        usage: Option<Pointer>,
        report: impl Fn(Option<ChildEvent>) -> Result<u32, Errno>,
    ) -> Outcome {
        let &mut Process { id: caller, group: own_group, .. } = self.process()?;
        let matches = |parent, pid, group| parent == caller && is_target(target, own_group, pid, group);
        let events = &mut self.program.guest.child_events;
        let is_wanted = |event: &ChildEvent| {
            matches(event.parent, event.virtual_pid, event.group)
                && options & event.option_and_status().0 != 0
        };
        if let Some(index) = events.iter().position(is_wanted) {
            let event = if options & libc::WNOWAIT == 0 { events.remove(index) } else { events[index] };
            usage.map(|usage| usage.write(&[0; size_of::<libc::rusage>()])).transpose()?;
            Ok(Decision::Complete(Response::Value(report(Some(event))?.into())))
        } else if !self
            .program
            .threads
            .processes
            .iter()
            .any(|child| matches(child.parent, child.virtual_pid, child.group))
        {
            Err(Errno::ECHILD)
        } else if options & libc::WNOHANG == 0 {
            Ok(Decision::Wait(Condition::Child, Deadline::Never))
        } else if self.program.scheduler.count_spin(Spin::Attempt) {
            Ok(Decision::Spin)
        } else {
            Ok(succeed(report(None)?.into()))
        }
    }

    /// Handles `get_robust_list`.
    pub(crate) fn find_robust_list(&mut self, id: u32, head: u64, length: u64) -> Outcome {
        self.find_process(id)?;
        self.execute(libc::SYS_get_robust_list, [self.program.real_id(id).into(), head, length, 0, 0, 0])
            .map(succeed)
    }

    /// Returns a process's group. Sessions are not distinguished from groups.
    pub(crate) fn group(&mut self, pid: u32) -> Outcome {
        Ok(succeed(self.find_process(pid)?.group.into()))
    }

    /// Handles `setpgid`. The real processes stay in one group, so that they can be killed together.
    pub(crate) fn set_group(&mut self, pid: u32, group: u32) -> Outcome {
        let process = self.find_process(pid)?;
        let new = if group == 0 { process.virtual_pid } else { group };
        let old = std::mem::replace(&mut process.group, new);
        if new != old {
            self.program.guest.group_origins.push((new, old));
        }
        Ok(succeed(0))
    }

    /// Handles the `prctl` options that the filter intercepts.
    pub(crate) fn control_process(&mut self, option: i32, argument: u64) -> Outcome {
        match option {
            libc::PR_SET_PDEATHSIG if argument > LAST_SIGNAL => return Err(Errno::EINVAL),
            libc::PR_SET_PDEATHSIG => self.process()?.parent_death_signal = argument,
            libc::PR_GET_PDEATHSIG => {
                self.pointer(argument).write(&(self.process()?.parent_death_signal as u32).to_ne_bytes())?;
            }
            libc::PR_SET_CHILD_SUBREAPER => return Err(self.host.unsupported("subreapers", Errno::EINVAL)),
            // Only root could supervise a process that is not dumpable.
            _ => {}
        }
        Ok(succeed(0))
    }
}

/// Returns whether the `pid` argument of `kill` or `wait4` selects a process.
pub(super) fn is_target(argument: i32, own_group: u32, pid: u32, group: u32) -> bool {
    match argument {
        -1 => true,
        0 => group == own_group,
        1.. => pid == argument.cast_unsigned(),
        _ => group == argument.unsigned_abs(),
    }
}
