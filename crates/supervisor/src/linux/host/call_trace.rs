//! Describes the system calls of a host's programs, in the style of `strace`.
//!
//! Describing a call only reads the program's memory and `/proc`, so it does not change the run. A description is one line, and
//! has no real ID or path.

use std::ffi::OsStr;
use std::fs;
use std::os::unix::ffi::OsStrExt as _;
use std::path::Path;

use super::{DATA_DIRECTORY, Host, HostState};
use crate::Supervisor;
use crate::linux::kernel::{Response, Syscall};
use crate::linux::memory;
use crate::linux::table::{SYS_MUTEX_LOOP, SYS_PREEMPT};
use crate::linux::threads::Threads;

/// The number of bytes of a buffer that are shown.
const MAX_SHOWN_BYTES: u64 = 64;

/// How an argument is shown.
#[derive(Clone, Copy)]
enum Shown {
    Fd,
    Text,
    /// A buffer whose length is the next argument.
    Input,
    /// A buffer whose length is the result.
    Output,
    Int,
    /// A process or thread. glibc knows its threads by their real IDs.
    Id,
    Clock,
    Size,
    Hex,
}

macro_rules! signatures {
    ($($($call:ident)|+ => $arguments:tt)+) => {
        /// Returns the name of a call, with the prefix `SYS_`, and how to show its leading arguments.
        fn signature(number: i64) -> Option<(&'static str, &'static [Shown])> {
            use Shown::{Clock, Fd, Hex, Id, Input, Int, Output, Size, Text};
            match number {
                $($(libc::$call => Some((stringify!($call), &$arguments)),)+)+
                _ => None,
            }
        }
    };
}

signatures! {
    SYS_read | SYS_recvfrom => [Fd, Output, Size]
    SYS_pread64 => [Fd, Output, Size, Size]
    SYS_write | SYS_sendto => [Fd, Input, Size]
    SYS_pwrite64 => [Fd, Input, Size, Size]
    SYS_pwritev | SYS_pwritev2 => [Fd, Hex, Int, Size]
    SYS_sendfile => [Fd, Fd, Hex, Size]
    SYS_readv | SYS_writev | SYS_recvmsg | SYS_sendmsg | SYS_close | SYS_fsync | SYS_fdatasync | SYS_syncfs | SYS_fstat
        | SYS_fstatfs | SYS_fchmod | SYS_fchown | SYS_getdents | SYS_getdents64 | SYS_bind | SYS_listen | SYS_connect | SYS_accept | SYS_accept4
        | SYS_getsockname | SYS_getpeername | SYS_sync_file_range | SYS_timerfd_settime => [Fd]
    SYS_fcntl | SYS_flock | SYS_shutdown | SYS_dup2 | SYS_dup3 => [Fd, Int]
    SYS_ioctl => [Fd, Hex]
    SYS_getsockopt | SYS_setsockopt => [Fd, Int, Int]
    SYS_ftruncate => [Fd, Size]
    SYS_fallocate => [Fd, Hex, Size, Size]
    SYS_open => [Text, Hex]
    SYS_openat | SYS_unlinkat => [Fd, Text, Hex]
    SYS_truncate => [Text, Size]
    SYS_creat | SYS_stat | SYS_lstat | SYS_statfs | SYS_access | SYS_readlink | SYS_mkdir | SYS_rmdir | SYS_unlink | SYS_chmod
        | SYS_chown | SYS_execve => [Text]
    SYS_newfstatat | SYS_statx | SYS_faccessat | SYS_faccessat2 | SYS_readlinkat | SYS_mkdirat | SYS_fchmodat | SYS_fchownat
        | SYS_utimensat => [Fd, Text]
    SYS_rename | SYS_link | SYS_symlink => [Text, Text]
    SYS_renameat | SYS_renameat2 | SYS_linkat => [Fd, Text, Fd, Text]
    SYS_symlinkat => [Text, Fd, Text]
    SYS_mmap => [Hex, Size, Hex, Hex, Fd, Size]
    SYS_mprotect | SYS_msync => [Hex, Size, Hex]
    // The value of a futex may be a real thread ID.
    SYS_futex => [Hex, Hex]
    SYS_epoll_wait | SYS_epoll_pwait => [Int, Hex, Int, Int]
    SYS_poll => [Hex, Int, Int]
    SYS_socket => [Int, Int, Int]
    SYS_tgkill => [Id, Id, Int]
    SYS_kill | SYS_tkill => [Id, Int]
    SYS_clock_gettime | SYS_clock_getres | SYS_clock_nanosleep => [Clock]
    SYS_clone => [Hex]
    SYS_exit | SYS_exit_group | SYS_wait4 | SYS_waitid | SYS_prctl | SYS_prlimit64 => [Int]
    SYS_sync | SYS_ppoll | SYS_select | SYS_pselect6 | SYS_epoll_pwait2 | SYS_nanosleep | SYS_pause | SYS_sched_yield | SYS_fork
        | SYS_vfork | SYS_clone3 | SYS_getpid | SYS_getppid | SYS_gettid | SYS_getuid | SYS_geteuid | SYS_getgid | SYS_getegid
        | SYS_getrandom | SYS_getrusage | SYS_getrlimit | SYS_setrlimit | SYS_getcwd | SYS_uname | SYS_sysinfo | SYS_setitimer
        | SYS_sched_getaffinity | SYS_set_robust_list | SYS_rseq | SYS_rt_sigsuspend | SYS_rt_sigtimedwait | SYS_io_setup
        | SYS_io_submit | SYS_io_getevents => []
}

impl Host {
    /// Starts to keep a description of each system call that the supervisor handles.
    pub fn trace_calls(&self) {
        self.lock().traced_calls.get_or_insert_default();
    }

    /// Returns the calls that have completed since this method was last called, if [tracing](Self::trace_calls) is on.
    pub fn take_traced_calls(&self) -> Vec<String> {
        self.lock().traced_calls.as_mut().map(std::mem::take).unwrap_or_default()
    }
}

impl Supervisor {
    /// Adds the call of the thread at `index` to the host's trace, if it has one.
    pub(crate) fn trace_call(&self, index: usize, call: &Syscall, response: Response) {
        let host = self.host.as_ref().filter(|_| ![SYS_PREEMPT, SYS_MUTEX_LOOP].contains(&call.number));
        let Some(mut host) = host.map(Host::lock).filter(|host| host.traced_calls.is_some()) else {
            return;
        };
        let line = format!(
            "[{}] {}",
            self.threads.all[index].virtual_id,
            host.describe_call(&self.threads, call, response)
        );
        host.traced_calls.get_or_insert_default().push(line);
    }
}

impl HostState {
    fn describe_call(&self, threads: &Threads, call: &Syscall, response: Response) -> String {
        let (result, count) = match response {
            Response::Continue => ("?".to_owned(), None),
            Response::Value(value) => (value.to_string(), u64::try_from(value).ok()),
            Response::Error(error) => (format!("-1 {error:?}"), None),
        };
        let Some((name, arguments)) = signature(call.number) else {
            return format!("syscall_{}() = {result}", call.number);
        };
        let show = |(index, shown): (usize, &Shown)| {
            let value = call.args[index];
            let text = match shown {
                Shown::Fd => Some(self.describe_fd(threads, call.thread, value as i32)),
                Shown::Text => memory::read_c_string(call.thread, value)
                    .ok()
                    .map(|text| format!("\"{}\"", describe_path(threads, OsStr::from_bytes(&text).as_ref()))),
                Shown::Input => describe_buffer(call.thread, value, call.args[index + 1]),
                Shown::Output => count.and_then(|count| describe_buffer(call.thread, value, count)),
                Shown::Clock if (value as u32).cast_signed() < 0 => Some("CPU_CLOCK".to_owned()),
                Shown::Id if let Some(id) = threads.virtual_id(value as u32) => Some(id.to_string()),
                Shown::Int | Shown::Id | Shown::Clock => Some((value as i32).to_string()),
                Shown::Size => Some(value.to_string()),
                Shown::Hex => None,
            };
            text.unwrap_or_else(|| format!("{value:#x}"))
        };
        let arguments: Vec<String> = arguments.iter().enumerate().map(show).collect();
        format!("{}({}) = {result}", name.trim_start_matches("SYS_"), arguments.join(", "))
    }

    /// Returns a file descriptor with its path or its socket's addresses.
    fn describe_fd(&self, threads: &Threads, thread: u32, fd: i32) -> String {
        let Ok(path) = fs::read_link(format!("/proc/{thread}/fd/{fd}")) else {
            return if fd == libc::AT_FDCWD { "AT_FDCWD".to_owned() } else { fd.to_string() };
        };
        let text = path.to_string_lossy();
        let inode = text.strip_prefix("socket:[").and_then(|rest| rest.trim_end_matches(']').parse().ok());
        let socket = inode.and_then(|inode| self.network.find(inode)).map(|id| &self.network.sockets[id]);
        match socket.map(|socket| (socket.local, socket.remote)) {
            Some((local, Some(remote))) => format!("{fd}<{local}->{remote}>"),
            Some((local, None)) => format!("{fd}<{local}>"),
            None if path.is_absolute() => {
                format!("{fd}<{}>", describe_path(threads, &self.virtual_path(path)))
            }
            // The real inode of a pipe or a Unix socket differs between runs.
            None => format!("{fd}<{}>", text.split(":[").next().unwrap_or_default()),
        }
    }
}

fn describe_path(threads: &Threads, path: &Path) -> String {
    threads.hide_ids(path).as_os_str().as_bytes().escape_ascii().to_string().replace(DATA_DIRECTORY, "$DATA")
}

fn describe_buffer(thread: u32, address: u64, length: u64) -> Option<String> {
    let mut bytes = vec![0; length.min(MAX_SHOWN_BYTES) as usize];
    memory::read_into(thread, address, &mut bytes).ok()?;
    Some(format!("\"{}\"{}", bytes.escape_ascii(), if length > MAX_SHOWN_BYTES { "..." } else { "" }))
}
