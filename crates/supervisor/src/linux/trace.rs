//! Uses `ptrace` to take control of a thread.

use libc::user_regs_struct;
use nix::errno::Errno;
use nix::poll::PollTimeout;
use nix::sys::ptrace::{self, Options};
use nix::sys::signal::Signal;
use nix::sys::wait::{Id, WaitPidFlag, waitid};
use nix::unistd::Pid;

use crate::linux::kernel::{
    Listener, ListenerEvent, Response, SignalInfo, Syscall, detach_with_signal, swap_signal_mask,
};
use crate::linux::memory;
use crate::linux::proc::{Activity, activity};

/// The length of the `syscall` instruction.
const SYSCALL_LENGTH: u64 = 2;

/// A thread that has been taken out of its system call. It resumes when this value is dropped.
pub(crate) struct StoppedThread {
    id: Pid,
    /// The signal that the thread was about to receive.
    signal: Option<Signal>,
    /// The registers with which the thread resumes.
    pub(crate) registers: user_regs_struct,
}

impl StoppedThread {
    /// Stops the thread that made `call`. When it resumes, it runs the handlers of any pending signals. The
    /// call then returns `response`, or is repeated if that is [`Response::Continue`].
    pub(crate) fn new(call: &Syscall, response: Response) -> Result<Self, Errno> {
        let mut thread = Self::interrupt(call.thread)?;
        let registers = &mut thread.registers;
        // Prevent the kernel from restarting the call.
        registers.orig_rax = u64::MAX;
        registers.rax = match response {
            Response::Value(value) => value.cast_unsigned(),
            Response::Error(error) => (-(error as i64)).cast_unsigned(),
            Response::Continue => {
                registers.rip -= SYSCALL_LENGTH;
                call.number.cast_unsigned()
            }
        };
        Ok(thread)
    }

    /// Stops a thread, and leaves it to the kernel to restart its call or make it fail.
    pub(crate) fn interrupt(thread: u32) -> Result<Self, Errno> {
        let id = Pid::from_raw(thread.cast_signed());
        let clones =
            Options::PTRACE_O_TRACEFORK | Options::PTRACE_O_TRACEVFORK | Options::PTRACE_O_TRACECLONE;
        ptrace::seize(id, Options::PTRACE_O_TRACESYSGOOD | clones)?;
        ptrace::interrupt(id)?;
        Ok(Self { id, signal: wait_for_stop(id)?, registers: ptrace::getregs(id)? })
    }

    pub(crate) fn id(&self) -> u32 {
        self.id.as_raw().cast_unsigned()
    }

    /// Returns whether the thread will receive a signal when it resumes.
    pub(crate) fn has_signal(&self) -> bool {
        self.signal.is_some()
    }

    /// Returns the registers in the layout of `user_regs_struct`.
    #[rustfmt::skip]
    pub(crate) fn register_words(&self) -> [u64; 27] {
        let r = &self.registers;
        [
            r.r15, r.r14, r.r13, r.r12, r.rbp, r.rbx, r.r11, r.r10, r.r9, r.r8, r.rax, r.rcx, r.rdx, r.rsi, r.rdi, r.orig_rax,
            r.rip, r.cs, r.eflags, r.rsp, r.ss, r.fs_base, r.gs_base, r.ds, r.es, r.fs, r.gs,
        ]
    }

    /// Executes single instructions for as long as `proceeds` returns true. Fails with `EINTR` if a signal arrives, which the
    /// thread receives when it resumes. No instruction may make a system call, raise `SIGTRAP` or save the flags.
    pub(crate) fn step_while(&mut self, mut proceeds: impl FnMut(&Self) -> bool) -> Result<(), Errno> {
        // If a step finds `SIGTRAP` blocked, the kernel unblocks it and removes its handler.
        let mask = swap_signal_mask(self.id(), |mask| mask & !(1 << (libc::SIGTRAP - 1)))?;
        ptrace::setregs(self.id, self.registers)?;
        while self.signal.is_none() && proceeds(self) {
            ptrace::step(self.id, None)?;
            self.signal = wait_for_stop(self.id)?.filter(|signal| *signal != Signal::SIGTRAP);
            self.registers = ptrace::getregs(self.id)?;
        }
        swap_signal_mask(self.id(), |_| mask)?;
        self.signal.map_or(Ok(()), |_| Err(Errno::EINTR))
    }

    /// Resumes a thread for which a signal is pending and unblocked, and gives that signal these details. glibc, for example,
    /// ignores a request to cancel a thread unless it comes from the same process.
    pub(crate) fn deliver(self, signal: u64, info: SignalInfo) -> Result<(), Errno> {
        if self.signal.is_some() {
            return Ok(());
        }
        ptrace::setregs(self.id, self.registers)?;
        ptrace::cont(self.id, None)?;
        wait_for_stop(self.id)?;
        let next = ptrace::getsiginfo(self.id)?.si_signo as u64;
        detach_with_signal(self.id(), next, (next == signal).then_some(info));
        Ok(())
    }

    /// Like [`start_intercepted`](Self::start_intercepted) for `clone`. Returns the child, which has not run yet.
    pub(crate) fn start_clone(&self, listener: &Listener, args: [u64; 6]) -> Result<Self, Errno> {
        self.start_intercepted(listener, libc::SYS_clone, args)?;
        let result = self.finish_intercepted()?;
        if ptrace::getsiginfo(self.id)?.si_code >> 8 == 0 {
            return Err(Errno::from_raw(-result as i32));
        }
        let id = Pid::from_raw(ptrace::getevent(self.id)? as i32);
        ptrace::syscall(self.id, None)?;
        wait_for_stop(id)?;
        // glibc's `vfork` keeps its return address in a register that has been overwritten with an argument.
        let user_regs_struct { rdi, rsi, .. } = self.registers;
        Ok(Self { id, signal: None, registers: user_regs_struct { rdi, rsi, ..ptrace::getregs(id)? } })
    }

    /// Makes the thread appear to have exited: it takes no more signals, and `pthread_join` returns.
    pub(crate) fn feign_exit(&self) -> Result<(), Errno> {
        let scratch = self.registers.rsp - 256;
        memory::write_words(self.id(), scratch, &[u64::MAX])?;
        self.execute(libc::SYS_rt_sigprocmask, [libc::SIG_BLOCK as u64, scratch, 0, 8, 0, 0])?;
        self.execute(libc::SYS_prctl, [libc::PR_GET_TID_ADDRESS as u64, scratch, 0, 0, 0, 0])?;
        memory::write(self.id(), memory::read_u64(self.id(), scratch)?, &[0; 4])
    }

    /// Executes a system call that is not intercepted, and returns its raw result. The thread must have been
    /// stopped with [`Response::Continue`].
    pub(crate) fn execute(&self, number: i64, args: [u64; 6]) -> Result<u64, Errno> {
        self.enter(number, args)?;
        wait_for_stop(self.id)?;
        Ok(ptrace::getregs(self.id)?.rax)
    }

    /// Like [`execute`](Self::execute) for a call that is intercepted, but returns while the kernel is executing it. No other
    /// thread may be running.
    pub(crate) fn start_intercepted(
        &self,
        listener: &Listener,
        number: i64,
        args: [u64; 6],
    ) -> Result<(), Errno> {
        self.enter(number, args)?;
        loop {
            match listener.receive(PollTimeout::from(100_u8)) {
                ListenerEvent::Syscall(call) if listener.respond(&call, Response::Continue) => return Ok(()),
                ListenerEvent::Timeout if activity(self.id.as_raw().cast_unsigned()) != Activity::Exited => {}
                _ => return Err(Errno::ESRCH),
            }
        }
    }

    /// Waits for the call that [`start_intercepted`](Self::start_intercepted) has started, and returns its result or its
    /// negated error number.
    pub(crate) fn finish_intercepted(&self) -> Result<i64, Errno> {
        wait_for_stop(self.id)?;
        Ok(ptrace::getregs(self.id)?.rax.cast_signed())
    }

    /// Makes the original call return `result` instead of being repeated. The thread must have been stopped with
    /// [`Response::Continue`].
    pub(crate) fn set_result(&mut self, result: i64) {
        self.registers.rip += SYSCALL_LENGTH;
        self.registers.rax = result.cast_unsigned();
    }

    /// Makes the thread enter a system call. It stops again when the call returns.
    fn enter(&self, number: i64, args: [u64; 6]) -> Result<(), Errno> {
        let [rdi, rsi, rdx, r10, r8, r9] = args;
        let rax = number.cast_unsigned();
        ptrace::setregs(self.id, user_regs_struct { rax, rdi, rsi, rdx, r10, r8, r9, ..self.registers })?;
        ptrace::syscall(self.id, None)?;
        wait_for_stop(self.id)?;
        ptrace::syscall(self.id, None)
    }
}

impl Drop for StoppedThread {
    fn drop(&mut self) {
        // These fail if a signal has killed the thread.
        let _ = ptrace::setregs(self.id, self.registers);
        let _ = ptrace::detach(self.id, self.signal);
    }
}

/// Returns whether `thread` is traced by the calling thread and has stopped.
pub(crate) fn is_stopped_by_trace(thread: u32) -> bool {
    ptrace::getsiginfo(Pid::from_raw(thread.cast_signed())).is_ok()
}

/// Detaches from a running thread, which requires stopping it first.
pub(crate) fn detach(id: Pid) {
    // Avoid `waitid`: the launcher may be waiting for the thread to exit, and would consume the stop event first.
    if let Ok(signal) = ptrace::interrupt(id).and_then(|()| poll_for_stop(id)) {
        let _ = ptrace::detach(id, signal);
    }
}

/// Waits until a traced thread stops. Returns the signal that it was about to receive, if any.
fn wait_for_stop(id: Pid) -> Result<Option<Signal>, Errno> {
    // After an error, polling takes over.
    let _ = waitid(
        Id::Pid(id),
        WaitPidFlag::WSTOPPED | WaitPidFlag::WEXITED | WaitPidFlag::WNOWAIT | WaitPidFlag::__WALL,
    );
    poll_for_stop(id)
}

fn poll_for_stop(id: Pid) -> Result<Option<Signal>, Errno> {
    let mut micros = 10;
    loop {
        match ptrace::getsiginfo(id) {
            Err(Errno::ESRCH)
                if micros > 100 && activity(id.as_raw().cast_unsigned()) == Activity::Exited =>
            {
                return Err(Errno::ESRCH);
            }
            Err(Errno::ESRCH) => {
                std::thread::sleep(std::time::Duration::from_micros(micros));
                micros = (2 * micros).min(1_000);
            }
            Ok(stop) if stop.si_code >> 8 != libc::PTRACE_EVENT_STOP => {
                return Ok(Signal::try_from(stop.si_signo).ok());
            }
            _ => return Ok(None),
        }
    }
}
