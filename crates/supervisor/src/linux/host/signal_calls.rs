//! Handles the calls that send signals or read them from a file. No signal reaches a process outside the host.

use std::fs;
use std::io::{self, PipeWriter, Write as _};

use nix::errno::Errno;
use nix::fcntl::{FcntlArg, OFlag, fcntl};

use super::dispatch::{Context, Outcome};
use super::processes::{ChildEvent, is_target};
use crate::Supervisor;
use crate::linux::arguments::{Fd, Pointer};
use crate::linux::kernel::SignalInfo;
use crate::linux::proc::signal_sets;
use crate::linux::signals::{LAST_SIGNAL, Signal};
use crate::linux::syscalls::succeed;
use crate::linux::threads::{Process, State, Thread};

/// The pipe that stands in for a `signalfd`. A real one reports only the signals of the process that polls it, so the
/// supervisor could not poll it on the program's behalf.
pub(super) struct SignalPipe {
    pub(super) process: u32,
    mask: u64,
    pipe: PipeWriter,
}

impl Context<'_> {
    /// Handles `kill` and, given a `siginfo_t`, `sigqueue`.
    pub(crate) fn kill(&mut self, target: i32, signal: i32, queued: Option<Pointer>) -> Outcome {
        let &mut Process { id: sender, group: own_group, virtual_pid, .. } = self.process()?;
        let number =
            u64::try_from(signal).ok().filter(|number| *number <= LAST_SIGNAL).ok_or(Errno::EINVAL)?;
        let info = match queued.map(Pointer::read_words).transpose()? {
            Some([_, _, _, value]) => {
                SignalInfo { value, ..SignalInfo::sent_by(virtual_pid, libc::SI_QUEUE) }
            }
            None => SignalInfo::sent_by(virtual_pid, libc::SI_USER),
        };
        let (guest, mut own_signal, mut parents) = (&mut self.program.guest, None, Vec::new());
        let mut is_found = guest.child_events.iter().any(|event| event.virtual_pid == target.cast_unsigned());
        for process in &mut self.program.threads.processes {
            if !is_target(target, own_group, process.virtual_pid, process.group)
                || target == -1 && process.id == sender
            {
                continue;
            }
            is_found = true;
            if signal == if process.is_stopped { libc::SIGCONT } else { libc::SIGSTOP } {
                process.is_stopped ^= true;
                let code = if process.is_stopped { libc::CLD_STOPPED } else { libc::CLD_CONTINUED };
                guest.child_events.retain(|event| event.virtual_pid != process.virtual_pid);
                guest.child_events.push(ChildEvent::new(process, code, signal));
                // The children of a stopped process may have exited meanwhile.
                parents.extend([process.parent, process.id]);
            }
            process.is_stopped &= signal != libc::SIGKILL;
            let message = Signal::to_process(process.id, number, info);
            match signal {
                0 | libc::SIGSTOP => {}
                _ if process.id == sender => own_signal = Some(message),
                _ => guest.signals.push_back(message),
            }
        }
        for parent in parents {
            self.program.threads.wake_parent(parent);
        }
        self.thread().deferred_signals.extend(own_signal);
        if is_found { Ok(succeed(0)) } else { Err(Errno::ESRCH) }
    }

    /// Sends a signal to the calling thread when its call returns.
    pub(super) fn raise(&mut self, signal: i32) -> Result<(), Errno> {
        let &mut Process { id: process, virtual_pid, .. } = self.process()?;
        let (thread, info) = (Some(self.call.thread), SignalInfo::sent_by(virtual_pid, libc::SI_USER));
        self.thread().deferred_signals.push(Signal { process, thread, number: signal as u64, info });
        Ok(())
    }

    /// Handles `setitimer`. A timer that counts CPU time would never expire.
    pub(crate) fn set_real_timer(
        &mut self,
        which: i32,
        setting: Option<Pointer>,
        old: Option<Pointer>,
    ) -> Outcome {
        let value = setting.map_or(Ok([0; 2]), |setting| setting.offset(16).read_words())?;
        if matches!(which, libc::ITIMER_VIRTUAL | libc::ITIMER_PROF) && value != [0; 2] {
            return Err(self.host.unsupported("profiling timers", Errno::EINVAL));
        }
        self.set_interval_timer(which, setting, old)
    }

    /// Handles `signalfd`.
    pub(crate) fn create_signal_pipe(&mut self, fd: Fd, mask: Pointer, flags: OFlag) -> Outcome {
        let (process, [mask]) = (self.thread().process, mask.read_words()?);
        if fd != Fd(-1) {
            self.program
                .guest
                .signal_pipes
                .iter_mut()
                .rfind(|pipe| pipe.process == process)
                .ok_or(Errno::EINVAL)?
                .mask = mask;
            return self.move_pending_signals(mask).map(|()| succeed(fd.0.into()));
        }
        let (reader, pipe) = io::pipe().map_err(|_| Errno::EMFILE)?;
        fcntl(&reader, FcntlArg::F_SETFL(flags & OFlag::O_NONBLOCK))?;
        fcntl(&pipe, FcntlArg::F_SETFL(OFlag::O_NONBLOCK))?;
        self.program.guest.signal_pipes.push(SignalPipe { process, mask, pipe });
        let result = self.return_file(reader, flags.contains(OFlag::O_CLOEXEC))?;
        self.move_pending_signals(mask).map(|()| result)
    }

    /// Moves the signals in `mask` that are pending in the kernel to the caller's `signalfd`.
    fn move_pending_signals(&mut self, mask: u64) -> Result<(), Errno> {
        let &mut Process { id: process, virtual_pid, .. } = self.process()?;
        while signal_sets(self.call.thread).pending & mask != 0 {
            let [set, details, timeout] = self.store([&mask.to_ne_bytes(), &[0; 128], &[0; 16]])?;
            let number =
                self.execute(libc::SYS_rt_sigtimedwait, [set, details, timeout, 8, 0, 0])?.cast_unsigned();
            let info = SignalInfo::decode(self.pointer(details).read_words()?);
            let info = info.unwrap_or(SignalInfo::sent_by(virtual_pid, libc::SI_USER));
            self.program.write_signal_pipe(Signal::to_process(process, number, info));
        }
        Ok(())
    }
}

impl Supervisor {
    /// Returns the real IDs of the program's main processes. A shell that waits for its children stands for them.
    pub fn main_processes(&self) -> Vec<u32> {
        let shell = self.host.as_ref().and_then(|host| host.lock().shell());
        let is_wrapper = |process: &Process| {
            self.threads.has_children(process.id)
                && fs::read_link(format!("/proc/{}/exe", process.id)).ok() == shell
        };
        let is_main = |process: &&Process| {
            !is_wrapper(process) && self.threads.process(process.parent).is_none_or(is_wrapper)
        };
        self.threads.processes.iter().filter(is_main).map(|process| process.id).collect()
    }

    /// Sends `SIGTERM` to the [main processes](Self::main_processes) of a program on a host, when it next runs.
    pub fn request_stop(&mut self) {
        let (number, info) = (libc::SIGTERM as u64, SignalInfo::sent_by(1, libc::SI_USER));
        let processes = self.main_processes().into_iter();
        self.guest.signals.extend(processes.map(|process| Signal::to_process(process, number, info)));
    }

    /// Delivers one signal from another process. Returns whether there was one.
    ///
    /// A signal waits while its receiver is stopped or between two calls. On Linux, a process that is about to install a
    /// handler or to block would almost always do so first.
    pub(crate) fn deliver_queued_signal(&mut self) -> bool {
        let can_deliver = |signal: &Signal| {
            let is_busy = |thread: &Thread| {
                thread.process == signal.process && matches!(thread.state, State::InSyscall(_))
            };
            signal.number == libc::SIGKILL as u64
                || !self.threads.is_stopped(signal.process) && !self.threads.all.iter().any(is_busy)
        };
        let position = self.guest.signals.iter().position(can_deliver);
        let Some(signal) = position.and_then(|index| self.guest.signals.remove(index)) else { return false };
        if self.threads.process(signal.process).is_some() {
            self.deliver_signal(signal);
        }
        true
    }

    /// Passes a signal to its process's `signalfd`. Returns false if it has none for this signal.
    pub(crate) fn write_signal_pipe(&mut self, Signal { process, number, info, .. }: Signal) -> bool {
        // The fields of a `signalfd_siginfo`.
        let mut record = [0; 32];
        (record[0], record[2]) = (number as u32, info.code.cast_unsigned());
        let [source, detail] = if info.code == libc::SI_TIMER { [6, 8] } else { [3, 4] };
        (record[source], record[detail]) = (info.source, info.detail);
        record[if number == libc::SIGCHLD as u64 { 10..11 } else { 11..13 }].fill(info.value as u32);
        record[13] = (info.value >> 32) as u32;
        let record = record.map(u32::to_ne_bytes);
        let mut pipes = self
            .guest
            .signal_pipes
            .iter_mut()
            .rev()
            .filter(|pipe| pipe.process == process && pipe.mask >> (number - 1) & 1 == 1);
        // A full pipe is readable already.
        pipes.any(|SignalPipe { pipe, .. }| {
            !pipe.write(record.as_flattened()).is_err_and(|error| error.kind() == io::ErrorKind::BrokenPipe)
        })
    }
}
