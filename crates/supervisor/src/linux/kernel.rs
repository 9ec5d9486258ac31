//! System calls that have no safe wrapper. This is the only module in the workspace with `unsafe` code.
//!
//! | Item | Reason for `unsafe` |
//! |---|---|
//! | `Command::pre_exec` | Few operations are allowed between `fork` and `exec` |
//! | `seccomp` and the listener's `ioctl`s | `nix`, `rustix` and `seccompiler` lack user notification, and `libseccomp` needs a C library |
//! | [`send_signal`] | `nix` and `rustix` cannot send real-time or timer signals, or signal a single thread |
//! | [`detach_with_signal`] | `nix` cannot pass a real-time signal or build a `siginfo_t` |
//! | [`vector_registers`], [`swap_signal_mask`] | `nix` lacks these `ptrace` requests |
//! | [`reset_inherited_state`], [`set_soft_limit`] | `nix` lacks the capability bounding set and `prlimit` |
//! | [`socket_option`] | `nix` and `rustix` cannot read an option that is given by its number |
//! | [`drop_incoming_packets`] | `nix` and `rustix` cannot bind a socket to an interface by its index |
//! | [`kill_group_on_hangup`] | `nix` and `rustix` lack `F_SETOWN` and `F_SETSIG` |
//! | [`unshare_files`] | It invalidates the process's open file descriptors in the calling thread |
//! | [`SharedPage`] | Memory that other processes modify |
//! | [`vdso_code`], [`go_stub`] | Machine code that runs in the program |
#![allow(unsafe_code)]

use std::arch::global_asm;
use std::io::{self, PipeWriter};
use std::os::fd::{AsFd, AsRawFd as _, BorrowedFd, OwnedFd, RawFd};
use std::os::unix::process::CommandExt as _;
use std::process::Command;
use std::sync::atomic::{AtomicPtr, AtomicU64, Ordering};

use nix::errno::Errno;
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use nix::sys::personality::{self, Persona};
use nix::sys::prctl;
use nix::sys::signal::{SigSet, Signal};

use crate::linux::host::{Limits, Step, USER_ID};
use crate::linux::proc::signal_sets;
use crate::linux::table::SYS_SPIN;

/// The message that a child sends after installing its filter: its PID, and the listener's file descriptor or
/// an error.
pub(crate) struct InstallReport {
    pub(crate) process: i32,
    pub(crate) listener: Result<RawFd, Errno>,
}

impl InstallReport {
    /// The encoded size in bytes.
    pub(crate) const SIZE: usize = 8;

    pub(crate) fn from_bytes(bytes: [u8; Self::SIZE]) -> Self {
        let [process, listener] = [0, 4].map(|offset| {
            i32::from_ne_bytes([bytes[offset], bytes[offset + 1], bytes[offset + 2], bytes[offset + 3]])
        });
        let listener = if listener < 0 { Err(Errno::from_raw(-listener)) } else { Ok(listener) };
        Self { process, listener }
    }
}

/// The unused fourth argument of the `write` that sends an [`InstallReport`]. The filter must not intercept that call, because
/// nothing is listening yet.
pub(crate) const STARTUP_WRITE_MARK: u32 = 0x616e_6163;

/// Makes the child install `filter` before its `exec`, and write an [`InstallReport`] to `report`.
pub(crate) fn install_filter(command: &mut Command, filter: Vec<libc::sock_filter>, report: PipeWriter) {
    let install = move || {
        // `STICKY_TIMEOUTS` keeps the kernel from deducting real time from the timeout of `select`.
        // Docker's default seccomp profile denies this, in which case addresses vary between runs.
        let _ = personality::get().and_then(|persona| {
            personality::set(persona | Persona::ADDR_NO_RANDOMIZE | Persona::STICKY_TIMEOUTS)
        });
        // Clear the signal mask that `unshare_files` has set, which the child inherits.
        SigSet::empty().thread_set_mask()?;
        prctl::set_pdeathsig(Signal::SIGKILL)?;
        prctl::set_no_new_privs()?;
        // Call `getpid` before the filter starts to intercept it.
        let process = std::process::id();
        let length = u16::try_from(filter.len()).map_err(|_| Errno::EINVAL)?;
        let program = libc::sock_fprog { len: length, filter: filter.as_ptr().cast_mut() };
        // SAFETY: `program` and the filter that it points to live until the call returns; the kernel copies them.
        let listener = unsafe {
            libc::syscall(
                libc::SYS_seccomp,
                libc::SECCOMP_SET_MODE_FILTER,
                // Before Linux 5.16, a filter enables costly speculation mitigations unless it opts out.
                libc::SECCOMP_FILTER_FLAG_NEW_LISTENER | libc::SECCOMP_FILTER_FLAG_SPEC_ALLOW,
                &raw const program,
            )
        };
        let listener = Errno::result(listener).map_or_else(|error| -(error as i32), |fd| fd as i32);
        let mut bytes = [0; InstallReport::SIZE];
        bytes[..4].copy_from_slice(&process.to_ne_bytes());
        bytes[4..].copy_from_slice(&listener.to_ne_bytes());
        // SAFETY: the call reads the bytes of `bytes`, and ignores its fourth argument.
        let written = unsafe {
            libc::syscall(
                libc::SYS_write,
                report.as_raw_fd(),
                bytes.as_ptr(),
                bytes.len(),
                u64::from(STARTUP_WRITE_MARK),
            )
        };
        Errno::result(written)?;
        if listener < 0 { Err(io::Error::from_raw_os_error(-listener)) } else { Ok(()) }
    };
    // SAFETY: the closure only makes system calls. It does not allocate or lock, so it cannot block on a lock
    // that another thread held at the `fork`.
    unsafe { command.pre_exec(install) };
}

/// Makes the child start with the default action for every signal.
pub(crate) fn reset_signals(command: &mut Command) {
    let reset = || {
        for number in 1..=64 {
            // SAFETY: the call takes integers. It fails for a signal whose action is fixed.
            unsafe { libc::signal(number, libc::SIG_DFL) };
        }
        Ok(())
    };
    // SAFETY: the closure only makes system calls.
    unsafe { command.pre_exec(reset) };
}

/// Makes the child start with the same umask and limits for every caller.
pub(crate) fn reset_limits(command: &mut Command) {
    let reset = || {
        for (resource, [soft, _]) in (0..).zip(Limits::default().0) {
            set_soft_limit(0, resource, soft)?;
        }
        // SAFETY: the call takes an integer.
        unsafe { libc::umask(0o022) };
        Ok(())
    };
    // SAFETY: the closure only makes system calls.
    unsafe { command.pre_exec(reset) };
}

/// Makes the child start with the same umask, limits and signal dispositions for every caller. If the caller is root, the child
/// keeps only the capability that it needs to read other users' files.
pub(crate) fn reset_inherited_state(command: &mut Command) {
    const CAP_DAC_OVERRIDE: u64 = 1;
    const CAP_DAC_READ_SEARCH: u64 = 2;
    reset_limits(command);
    reset_signals(command);
    let reset = || {
        // SAFETY: the calls take integers. They fail for invalid numbers, and for a user without capabilities.
        unsafe {
            // Under Yama, this lets a debugger that the supervisor starts attach to the program.
            libc::prctl(libc::PR_SET_PTRACER, libc::c_long::from(libc::getppid()));
            let can_read = libc::prctl(libc::PR_CAPBSET_READ, CAP_DAC_READ_SEARCH) == 1;
            for number in 0..64_u64 {
                if number != if can_read { CAP_DAC_READ_SEARCH } else { CAP_DAC_OVERRIDE } {
                    libc::prctl(libc::PR_CAPBSET_DROP, number);
                }
            }
        }
        Ok(())
    };
    // SAFETY: the closure only makes system calls.
    unsafe { command.pre_exec(reset) };
}

/// Makes the child perform `steps` before its `exec`.
pub(crate) fn run_before_exec(command: &mut Command, steps: Vec<Step>) {
    // SAFETY: the steps only make system calls. They do not lock, and allocate only for a path of over 1,000 bytes, which the C
    // library allows after its `fork`.
    unsafe { command.pre_exec(move || Step::run_all(&steps)) };
}

/// Sets a soft limit of a process, as far as its hard limit allows. Process 0 is the caller.
pub(crate) fn set_soft_limit(process: u32, resource: u32, soft: u64) -> Result<(), Errno> {
    let mut limit = [0_u64; 2];
    // SAFETY: the call writes one `rlimit64`.
    Errno::result(unsafe { libc::syscall(libc::SYS_prlimit64, process, resource, 0_usize, &raw mut limit) })?;
    limit[0] = soft.min(limit[1]);
    // SAFETY: the call reads one `rlimit64`.
    Errno::result(unsafe { libc::syscall(libc::SYS_prlimit64, process, resource, &raw const limit, 0_usize) })
        .map(drop)
}

/// Gives the calling thread its own file descriptor table, which has only the standard streams.
///
/// The thread must not own any file, and must afterwards use only those that it opens itself.
pub(crate) fn unshare_files() -> Result<(), Errno> {
    // A signal handler may use a file of the shared table.
    let mut signals = SigSet::all();
    // If `SIGCHLD` has no handler, leave it unblocked so that the kernel discards it. If the child's parent thread blocked it,
    // the signal would interrupt another thread.
    if signal_sets(std::process::id()).caught >> (libc::SIGCHLD - 1) & 1 == 0 {
        signals.remove(Signal::SIGCHLD);
    }
    signals.thread_block()?;
    // SAFETY: the call takes integers, and leaves the table of the other threads unchanged. Unlike `unshare`, it does not copy
    // the descriptors in the range, even briefly.
    let result = unsafe { libc::syscall(libc::SYS_close_range, 3, u32::MAX, libc::CLOSE_RANGE_UNSHARE) };
    Errno::result(result).map(drop)
}

/// A seccomp listener, which receives a program's intercepted system calls.
pub(crate) struct Listener(OwnedFd);

/// An intercepted system call. The calling thread is stopped until it receives a response.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Syscall {
    /// The notification ID.
    id: u64,
    /// The kernel's ID of the calling thread.
    pub(crate) thread: u32,
    /// The system call number.
    pub(crate) number: i64,
    pub(crate) args: [u64; 6],
}

/// The response to an intercepted system call.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Response {
    /// Let the kernel execute the call.
    Continue,
    /// Return this value.
    Value(i64),
    /// Fail with this error.
    Error(Errno),
}

/// The result of waiting on a [`Listener`].
pub(crate) enum ListenerEvent {
    Syscall(Syscall),
    /// No call was received, because the timeout expired or a signal interrupted the wait or the call.
    Timeout,
    /// All processes that use the filter have exited.
    Closed,
}

impl Listener {
    pub(crate) fn new(file: OwnedFd) -> Self {
        // Wake the other side on the same CPU, which cuts the time per call by a third. Available since Linux
        // 6.6.
        let sync_wake_up: u64 = 1;
        // SAFETY: this request takes an integer, not a pointer.
        unsafe { libc::ioctl(file.as_raw_fd(), libc::SECCOMP_IOCTL_NOTIF_SET_FLAGS, sync_wake_up) };
        Self(file)
    }

    /// Waits for the next system call.
    pub(crate) fn receive(&self, timeout: PollTimeout) -> ListenerEvent {
        let mut poll_fds = [PollFd::new(self.0.as_fd(), PollFlags::POLLIN)];
        if !matches!(poll(&mut poll_fds, timeout), Ok(1)) {
            return ListenerEvent::Timeout;
        }
        let events = poll_fds[0].revents().unwrap_or(PollFlags::empty());
        if !events.contains(PollFlags::POLLIN) {
            // `POLLERR` only means that a signal has interrupted this thread.
            return if events.contains(PollFlags::POLLHUP) {
                ListenerEvent::Closed
            } else {
                ListenerEvent::Timeout
            };
        }
        // SAFETY: all zeros is a valid `seccomp_notif`, and the kernel requires a zeroed buffer.
        let mut notification: libc::seccomp_notif = unsafe { std::mem::zeroed() };
        // SAFETY: the request writes one `seccomp_notif`.
        let result =
            unsafe { libc::ioctl(self.0.as_raw_fd(), libc::SECCOMP_IOCTL_NOTIF_RECV, &raw mut notification) };
        if result != 0 {
            // A signal interrupted the call before it could be received.
            return ListenerEvent::Timeout;
        }
        ListenerEvent::Syscall(Syscall {
            id: notification.id,
            thread: notification.pid,
            number: i64::from(notification.data.nr),
            args: notification.data.args,
        })
    }

    /// Responds to `call`, which resumes its thread. Returns false if a signal has already interrupted the
    /// call or killed the thread.
    pub(crate) fn respond(&self, call: &Syscall, response: Response) -> bool {
        let (val, error, flags) = match response {
            Response::Continue => (0, 0, 1), // SECCOMP_USER_NOTIF_FLAG_CONTINUE
            Response::Value(value) => (value, 0, 0),
            Response::Error(error) => (0, -(error as i32), 0),
        };
        let reply = libc::seccomp_notif_resp { id: call.id, val, error, flags };
        // SAFETY: the request reads one `seccomp_notif_resp`.
        retry(|| unsafe { libc::ioctl(self.0.as_raw_fd(), libc::SECCOMP_IOCTL_NOTIF_SEND, &raw const reply) })
            .is_ok()
    }

    /// Returns whether the thread is still stopped at `call`.
    pub(crate) fn is_pending(&self, call: &Syscall) -> bool {
        // SAFETY: the request reads one `u64`.
        retry(|| unsafe {
            libc::ioctl(self.0.as_raw_fd(), libc::SECCOMP_IOCTL_NOTIF_ID_VALID, &raw const call.id)
        })
        .is_ok()
    }

    /// Installs `file` in the process that made `call`, and returns its file descriptor there.
    pub(crate) fn add_fd(&self, call: &Syscall, file: BorrowedFd<'_>, slot: FdSlot) -> Result<RawFd, Errno> {
        let srcfd = file.as_raw_fd().cast_unsigned();
        let (flags, newfd, newfd_flags) = match slot {
            FdSlot::Inherited => (0, 0, 0),
            FdSlot::CloseOnExec => (0, 0, libc::O_CLOEXEC.cast_unsigned()),
            FdSlot::Replace(fd) => (1, fd.cast_unsigned(), 0), // SECCOMP_ADDFD_FLAG_SETFD
            FdSlot::ReplaceUntilExec(fd) => (1, fd.cast_unsigned(), libc::O_CLOEXEC.cast_unsigned()),
        };
        let request = libc::seccomp_notif_addfd { id: call.id, flags, srcfd, newfd, newfd_flags };
        // SAFETY: the request reads one `seccomp_notif_addfd`.
        retry(|| unsafe {
            libc::ioctl(self.0.as_raw_fd(), libc::SECCOMP_IOCTL_NOTIF_ADDFD, &raw const request)
        })
    }
}

/// Repeats a system call for as long as a signal to this process interrupts it.
fn retry(call: impl Fn() -> i32) -> Result<i32, Errno> {
    loop {
        match Errno::result(call()) {
            Err(Errno::EINTR) => {}
            result => return result,
        }
    }
}

/// The file descriptor that [`Listener::add_fd`] assigns.
#[derive(Clone, Copy)]
pub(crate) enum FdSlot {
    /// A new one that stays open across `exec`.
    Inherited,
    /// A new one that `exec` closes.
    CloseOnExec,
    /// The given one. As with `dup2`, any file that it refers to is closed first.
    Replace(RawFd),
    /// Like `Replace`, but `exec` closes it.
    ReplaceUntilExec(RawFd),
}

/// The `siginfo_t` fields of a signal.
#[derive(Clone, Copy)]
pub(crate) struct SignalInfo {
    pub(crate) code: i32,
    /// The ID of the sender, the child or the timer.
    pub(crate) source: u32,
    /// The user ID, or a timer's overrun count.
    pub(crate) detail: u32,
    /// The attached value, or a child's status.
    pub(crate) value: u64,
}

/// A word of a `siginfo_t` that is unused in a queued signal.
const ORIGINAL_CODE: usize = 4;

impl SignalInfo {
    pub(crate) const FROM_KERNEL: Self = Self { code: libc::SI_KERNEL, source: 0, detail: 0, value: 0 };

    pub(crate) fn sent_by(virtual_pid: u32, code: i32) -> Self {
        Self { code, source: virtual_pid, detail: USER_ID, value: 0 }
    }

    /// Reads the start of a `siginfo_t`. Returns `None` unless it comes from [`send_signal`].
    pub(crate) fn decode(words: [u64; ORIGINAL_CODE + 1]) -> Option<Self> {
        let [_, _, ids, value, code] = words;
        (code >> 32 == 1).then_some(Self {
            code: code as i32,
            source: ids as u32,
            detail: (ids >> 32) as u32,
            value,
        })
    }

    /// Returns the `siginfo_t`.
    pub(crate) fn encode(self, signal: u64) -> [u64; 16] {
        let (mut words, ids) = ([0; 16], u64::from(self.source) | u64::from(self.detail) << 32);
        words[..4].copy_from_slice(&[signal, self.code.cast_unsigned().into(), ids, self.value]);
        words
    }
}

/// Detaches from a thread that has stopped to receive `signal`, and replaces the signal's details if `info` is given.
pub(crate) fn detach_with_signal(thread: u32, signal: u64, info: Option<SignalInfo>) {
    let request = |request: u64, data: u64| {
        // SAFETY: the requests below take an integer or read one `siginfo_t`. They fail only if the thread has been killed.
        unsafe { libc::syscall(libc::SYS_ptrace, request, u64::from(thread), 0_usize, data) };
    };
    if let Some(words) = info.map(|info| info.encode(signal)) {
        request(0x4203, words.as_ptr().expose_provenance() as u64); // PTRACE_SETSIGINFO
    }
    request(17, signal); // PTRACE_DETACH
}

/// Returns the x87 and SSE registers of a traced thread.
pub(crate) fn vector_registers(thread: u32) -> Result<[u8; 512], Errno> {
    let mut bytes = [0; 512];
    // SAFETY: `PTRACE_GETFPREGS` writes one `user_fpregs_struct` of 512 bytes.
    let result =
        unsafe { libc::syscall(libc::SYS_ptrace, 14_u64, u64::from(thread), 0_usize, &raw mut bytes) };
    Errno::result(result).map(|_| bytes)
}

/// Applies `change` to the signal mask of a traced thread, and returns the old mask.
pub(crate) fn swap_signal_mask(thread: u32, change: impl Fn(u64) -> u64) -> Result<u64, Errno> {
    let request = |request: u64, mut mask: u64| {
        // SAFETY: the requests below write or read one mask of 8 bytes.
        let result =
            unsafe { libc::syscall(libc::SYS_ptrace, request, u64::from(thread), 8_usize, &raw mut mask) };
        Errno::result(result).map(|_| mask)
    };
    let old = request(0x420a, 0)?; // PTRACE_GETSIGMASK
    request(0x420b, change(old)).map(|_| old) // PTRACE_SETSIGMASK
}

/// Sends a signal to a process, or to one of its threads. A code that only the kernel may use becomes `SI_QUEUE`, but
/// [`SignalInfo::decode`] recovers it.
pub(crate) fn send_signal(
    process: u32,
    thread: Option<u32>,
    signal: u64,
    info: Option<SignalInfo>,
) -> Result<(), Errno> {
    let info = info.map(|info| {
        let code = if info.code == libc::SI_TIMER { info.code } else { libc::SI_QUEUE };
        let mut words = SignalInfo { code, ..info }.encode(signal);
        words[ORIGINAL_CODE] = 1 << 32 | u64::from(info.code.cast_unsigned());
        words
    });
    // SAFETY: the calls take integers, and read one `siginfo_t` of 128 bytes.
    let result = unsafe {
        match (thread, &info) {
            (None, None) => libc::syscall(libc::SYS_kill, process, signal),
            (Some(thread), None) => libc::syscall(libc::SYS_tgkill, process, thread, signal),
            (None, Some(info)) => libc::syscall(libc::SYS_rt_sigqueueinfo, process, signal, info.as_ptr()),
            (Some(thread), Some(info)) => {
                libc::syscall(libc::SYS_rt_tgsigqueueinfo, process, thread, signal, info.as_ptr())
            }
        }
    };
    Errno::result(result).map(drop)
}

/// Reads a `SOL_SOCKET` option that is an integer or a `timeval`.
pub(crate) fn socket_option(socket: BorrowedFd<'_>, option: i32) -> Result<[u64; 2], Errno> {
    let mut value = [0_u64; 2];
    let mut length: libc::socklen_t = 16;
    // SAFETY: the call writes at most `length` bytes.
    let result = unsafe {
        libc::getsockopt(
            socket.as_raw_fd(),
            libc::SOL_SOCKET,
            option,
            value.as_mut_ptr().cast(),
            &raw mut length,
        )
    };
    Errno::result(result).map(|_| value)
}

/// Binds `socket` to a network interface that does not exist, so that no packet reaches it.
///
/// A packet filter would do the same, but some kernels, such as Linux 7.3, require privileges to attach one to a TCP socket.
pub(crate) fn drop_incoming_packets(socket: BorrowedFd<'_>) -> Result<(), Errno> {
    let interface = i32::MAX;
    // Binding a socket for the second time requires privileges too.
    if socket_option(socket, libc::SO_BINDTOIFINDEX)?[0] == interface as u64 {
        return Ok(());
    }
    let (value, length) = ((&raw const interface).cast(), size_of_val(&interface) as libc::socklen_t);
    // SAFETY: `interface` lives until the call returns; the kernel copies it.
    let result = unsafe {
        libc::setsockopt(socket.as_raw_fd(), libc::SOL_SOCKET, libc::SO_BINDTOIFINDEX, value, length)
    };
    Errno::result(result).map(drop)
}

/// Makes the kernel kill a process group when the write end of `reader`'s pipe is closed. Nothing may be written to the pipe.
pub(crate) fn kill_group_on_hangup(reader: BorrowedFd<'_>, group: u32) -> Result<(), Errno> {
    const F_SETSIG: i32 = 10;
    for (command, value) in
        [(libc::F_SETOWN, -group.cast_signed()), (F_SETSIG, libc::SIGKILL), (libc::F_SETFL, libc::O_ASYNC)]
    {
        // SAFETY: these commands take an integer.
        Errno::result(unsafe { libc::fcntl(reader.as_raw_fd(), command, value) })?;
    }
    Ok(())
}

/// The first page of a file, mapped into this process.
pub(crate) struct SharedPage(AtomicPtr<AtomicU64>);

impl SharedPage {
    /// Maps `file`, which must be at least one page long.
    pub(crate) fn map(file: BorrowedFd<'_>) -> io::Result<Self> {
        let (protection, fd) = (libc::PROT_READ | libc::PROT_WRITE, file.as_raw_fd());
        // SAFETY: the kernel chooses an unused address.
        let address = unsafe { libc::mmap(std::ptr::null_mut(), 4_096, protection, libc::MAP_SHARED, fd, 0) };
        if address == libc::MAP_FAILED {
            return Err(io::Error::last_os_error());
        }
        Ok(Self(AtomicPtr::new(address.cast())))
    }

    pub(crate) fn words(&self) -> &[AtomicU64] {
        // SAFETY: the page is aligned, and stays mapped until `drop`.
        unsafe { std::slice::from_raw_parts(self.0.load(Ordering::Relaxed), 512) }
    }
}

impl Drop for SharedPage {
    fn drop(&mut self) {
        // SAFETY: `map` created this mapping, and no borrow of it remains.
        unsafe { libc::munmap(self.0.get_mut().cast(), 4_096) };
    }
}

/// The address of the clock page in every program: in the unused gap between the `mmap` area and the stack.
pub(crate) const CLOCK_PAGE: u64 = 0x7fff_f810_0000;

/// The time by which each read advances a clock, in nanoseconds. It must exceed a microsecond, because .NET
/// calibrates a loop at startup until two consecutive reads are further apart than that.
pub(crate) const CLOCK_TICK_NS: u64 = 1_001;

/// The IDs of the wall clocks, as a bit set.
pub(crate) const WALL_CLOCKS: u32 = 1 << libc::CLOCK_REALTIME
    | 1 << libc::CLOCK_REALTIME_COARSE
    | 1 << libc::CLOCK_REALTIME_ALARM
    | 1 << libc::CLOCK_TAI;

// `clock.rs` lists the words of the page.
global_asm!(
    ".pushsection .rodata",
    ".globl anachron_cell_code, anachron_cell_gettimeofday, anachron_cell_time, anachron_cell_getcpu",
    ".globl anachron_cell_getrandom, anachron_cell_start, anachron_cell_params, anachron_cell_end",
    ".balign 16",
    // int clock_gettime(edi: clock, rsi: timespec)
    "anachron_cell_code:",
    "xor ecx, ecx",
    "cmp edi, 31",
    "ja 7f",
    "mov eax, {wall_clocks}",
    "bt eax, edi",
    "setc cl",
    "lea eax, [rdi - 2]",
    "cmp eax, 1",
    "ja 3f",
    // A CPU-time clock.
    "7: movabs rax, {page}",
    "mov ecx, [rax + {cpu_clock}]",
    "3: mov r8d, 228",
    "call 6f",
    "mov [rsi], rax",
    "mov [rsi + 8], rdx",
    "xor eax, eax",
    "ret",
    // int gettimeofday(rdi: timeval, rsi: timezone)
    "anachron_cell_gettimeofday:",
    "mov ecx, 1",
    "mov r8d, 96",
    "call 6f",
    "test rdi, rdi",
    "je 4f",
    "mov [rdi], rax",
    "mov eax, edx",
    "xor edx, edx",
    "mov ecx, 1000",
    "div ecx",
    "mov [rdi + 8], rax",
    "4: xor eax, eax",
    "ret",
    // time_t time(rdi: time_t)
    "anachron_cell_time:",
    "mov ecx, 1",
    "mov r8d, 201",
    "call 6f",
    "test rdi, rdi",
    "je 4f",
    "mov [rdi], rax",
    "4: ret",
    // Reads and advances the clock in word `rcx`, and returns seconds in `rax` and nanoseconds in `rdx`. If no
    // reads are left, makes system call `r8d` instead and returns from the calling function.
    "6: movabs r9, {page}",
    "dec qword ptr [r9 + 16]",
    "js 5f",
    "mov eax, {tick}",
    "xadd [r9 + 8 * rcx], rax",
    "xor edx, edx",
    "mov ecx, 1000000000",
    "div rcx",
    "ret",
    "5: pop rax",
    "mov eax, r8d",
    "syscall",
    "ret",
    // int getcpu(rdi: cpu, rsi: node): always CPU 0.
    "anachron_cell_getcpu:",
    "xor eax, eax",
    "test rdi, rdi",
    "je 3f",
    "mov [rdi], eax",
    "3: test rsi, rsi",
    "je 4f",
    "mov [rsi], eax",
    "4: ret",
    // getrandom: returns ENOSYS, so that the caller makes the system call.
    "anachron_cell_getrandom:",
    "mov rax, -38",
    "ret",
    // `SPIN_STUB`
    "8: mov eax, {spin}",
    "syscall",
    "jmp 8b",
    // The entry point of a new program. It maps the clock page, clears the registers as the kernel would, and
    // jumps to the original entry point.
    "anachron_cell_start:",
    "mov eax, 9",
    "movabs rdi, {page}",
    "mov esi, 4096",
    "mov edx, 3",     // PROT_READ | PROT_WRITE
    "mov r10d, 0x11", // MAP_SHARED | MAP_FIXED
    "mov r8, [rip + anachron_cell_params]",
    "xor r9d, r9d",
    "syscall",
    "mov eax, 3",
    "mov rdi, [rip + anachron_cell_params]",
    "syscall",
    "xor eax, eax",
    "xor ecx, ecx",
    "xor edx, edx",
    "xor esi, esi",
    "xor edi, edi",
    "xor r8d, r8d",
    "xor r10d, r10d",
    "xor r11d, r11d",
    "jmp [rip + anachron_cell_params + 8]",
    // Parameters: the clock page's file descriptor and the original entry point.
    ".balign 8",
    "anachron_cell_params:",
    ".quad 0, 0",
    "anachron_cell_end:",
    ".popsection",
    page = const CLOCK_PAGE,
    cpu_clock = const 8 * super::clock::CPU_CLOCK,
    spin = const SYS_SPIN,
    tick = const CLOCK_TICK_NS,
    wall_clocks = const WALL_CLOCKS,
);

/// The part of [`vdso_code`] that makes the call [`SYS_SPIN`] in a loop.
pub(crate) const SPIN_STUB: [u8; 9] = [0xb8, SYS_SPIN as u8, 0, 0, 0, 0x0f, 0x05, 0xeb, 0xf7];

/// The machine code that replaces the vDSO's functions.
pub(crate) struct VdsoCode {
    pub(crate) bytes: &'static [u8],
    /// The vDSO symbol name and offset of each function.
    pub(crate) functions: [(&'static str, usize); 5],
    /// The offset of the entry point.
    pub(crate) start: usize,
    /// The offset of the parameters for [`start`](Self::start): the clock page's file descriptor and the
    /// original entry point.
    pub(crate) params: usize,
}

pub(crate) fn vdso_code() -> VdsoCode {
    // SAFETY: these symbols are defined by the assembly above and nowhere else.
    unsafe extern "C" {
        static anachron_cell_code: u8;
        static anachron_cell_gettimeofday: u8;
        static anachron_cell_time: u8;
        static anachron_cell_getcpu: u8;
        static anachron_cell_getrandom: u8;
        static anachron_cell_start: u8;
        static anachron_cell_params: u8;
        static anachron_cell_end: u8;
    }
    let base = &raw const anachron_cell_code;
    let offset = |label: *const u8| label.addr() - base.addr();
    // SAFETY: the bytes between the first and last labels are read-only data.
    let bytes = unsafe { std::slice::from_raw_parts(base, offset(&raw const anachron_cell_end)) };
    VdsoCode {
        bytes,
        functions: [
            ("__vdso_clock_gettime", 0),
            ("__vdso_gettimeofday", offset(&raw const anachron_cell_gettimeofday)),
            ("__vdso_time", offset(&raw const anachron_cell_time)),
            ("__vdso_getcpu", offset(&raw const anachron_cell_getcpu)),
            ("__vdso_getrandom", offset(&raw const anachron_cell_getrandom)),
        ],
        start: offset(&raw const anachron_cell_start),
        params: offset(&raw const anachron_cell_params),
    }
}

/// The unused sixth argument of the calls that [`go_stub`] makes, which the filter allows.
pub(crate) const DIRECT_CALL_MARK: i32 = 0x7b5d_91c3;

/// The status flag, otherwise meaningless for a socket, that lets [`go_stub`] read from a channel.
pub(crate) const DIRECT_READ_FLAG: i32 = libc::O_NOATIME;

// Go calls this just before a `syscall` instruction. If it completes the call, it returns past that instruction.
global_asm!(
    ".pushsection .rodata",
    ".globl anachron_cell_stub, anachron_cell_stub_end",
    "anachron_cell_stub:",
    // The instructions that the two call sites have lost.
    "mov rsi, rcx",
    "mov rdi, rbx",
    "jmp 2f",
    "mov eax, 281",
    "2: movabs r12, {page}",
    "cmp rax, 281",
    "je 4f",
    // read, unless from standard input
    "test rax, rax",
    "jnz 6f",
    "test edi, edi",
    "jz 6f",
    "mov r9, rsi",
    "mov esi, 3", // F_GETFL
    "mov eax, 72",
    "syscall",
    "mov rsi, r9",
    "cmp eax, {flags}",
    "jne 3f",
    "dec qword ptr [r12 + {calls_left}]",
    "js 3f",
    "xor eax, eax",
    "mov r9d, {mark}",
    "syscall",
    "cmp rax, -11", // EAGAIN
    "je 5f",
    "test rax, rax",
    "jg 5f",
    // The supervisor handles errors and the end of the stream.
    "3: xor r9d, r9d",
    "xor eax, eax",
    "ret",
    // epoll_pwait, without a timeout or a signal mask
    "4: mov ecx, r10d",
    "or rcx, r8",
    "jnz 6f",
    "dec qword ptr [r12 + {calls_left}]",
    "js 6f",
    "mov r9d, {mark}",
    "syscall",
    // A mark that stayed in the register would exempt a later call.
    "5: xor r9d, r9d",
    "add qword ptr [rsp], 2",
    "6: ret",
    "anachron_cell_stub_end:",
    ".popsection",
    page = const CLOCK_PAGE,
    flags = const libc::O_RDWR | libc::O_NONBLOCK | DIRECT_READ_FLAG,
    calls_left = const 8 * super::clock::DIRECT_CALLS_LEFT,
    mark = const DIRECT_CALL_MARK,
);

/// Returns the machine code that makes some of a Go program's calls without the supervisor.
pub(crate) fn go_stub() -> &'static [u8] {
    // SAFETY: these symbols are defined by the assembly above and nowhere else.
    unsafe extern "C" {
        static anachron_cell_stub: u8;
        static anachron_cell_stub_end: u8;
    }
    let (start, end) = (&raw const anachron_cell_stub, &raw const anachron_cell_stub_end);
    // SAFETY: the bytes between the labels are read-only data.
    unsafe { std::slice::from_raw_parts(start, end.addr() - start.addr()) }
}

#[cfg(target_env = "gnu")]
pub(crate) fn share_heaps() {
    // SAFETY: this sets one number, under the allocator's own lock.
    unsafe { libc::mallopt(libc::M_ARENA_MAX, 1) };
}
