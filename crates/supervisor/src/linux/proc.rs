//! Reads the state of threads and processes from `/proc`.

use std::fs::{self, File};
use std::io;
use std::time::Duration;

use nix::time::ClockId;

/// The kernel's view of a thread's state.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Activity {
    /// Running, in uninterruptible sleep, or stopped.
    Busy {
        /// The CPU time of the thread's entire process, in hundredths of a second.
        cpu_ticks: u64,
    },
    /// In interruptible sleep.
    Sleeping,
    /// Exited, or a zombie.
    Exited,
}

pub(crate) fn activity(thread: u32) -> Activity {
    activity_if(thread, || true)
}

/// Like [`activity`], but slower, and never mistakes a runnable thread for a sleeping one.
///
/// The kernel marks a thread as sleeping before it tests whether it must wait, as in `wait4`. A thread that is preempted
/// then keeps the mark until it gets a CPU again. Reading `syscall` waits until it has either blocked or lost the mark.
pub(crate) fn settled_activity(thread: u32) -> Activity {
    activity_if(thread, || {
        !fs::read(format!("/proc/{thread}/syscall")).is_ok_and(|call| call.starts_with(b"running"))
    })
}

/// Reads a thread's activity. It counts as sleeping only if `is_blocked` confirms that.
fn activity_if(thread: u32, is_blocked: impl Fn() -> bool) -> Activity {
    let Ok(stat) = fs::read_to_string(format!("/proc/{thread}/stat")) else { return Activity::Exited };
    // The fields follow the command name, which may contain any character, including parentheses.
    let mut fields = stat.rsplit(") ").next().unwrap_or_default().split(' ');
    match fields.next() {
        Some("S") if is_blocked() => Activity::Sleeping,
        Some("Z" | "X") | None => Activity::Exited,
        Some(_) => {
            let cpu_ticks = fields.skip(10).take(2).filter_map(|ticks| ticks.parse::<u64>().ok()).sum();
            Activity::Busy { cpu_ticks }
        }
    }
}

/// Returns the IDs of a thread's process and of that process's parent.
pub(crate) fn process_and_parent(thread: u32) -> Option<(u32, u32)> {
    let status = fs::read_to_string(format!("/proc/{thread}/status")).ok()?;
    let field = |name: &str| status.lines().find_map(|line| line.strip_prefix(name)?.trim().parse().ok());
    Some((field("Tgid:")?, field("PPid:")?))
}

/// Returns the IDs of a process's threads and child processes.
pub(crate) fn threads_and_children(process: u32) -> Vec<u32> {
    let mut ids = Vec::new();
    let Ok(tasks) = fs::read_dir(format!("/proc/{process}/task")) else { return ids };
    for thread in tasks.flatten().filter_map(|task| task.file_name().to_str()?.parse::<u32>().ok()) {
        ids.push(thread);
        let children = fs::read_to_string(format!("/proc/{process}/task/{thread}/children"));
        ids.extend(children.unwrap_or_default().split(' ').filter_map(|child| child.parse::<u32>().ok()));
    }
    ids
}

/// Returns the CPU time of a process and the children that it has reaped, in hundredths of a second.
pub(crate) fn total_cpu_ticks(process: u32) -> u64 {
    let stat = fs::read_to_string(format!("/proc/{process}/stat")).unwrap_or_default();
    let fields = stat.rsplit(") ").next().unwrap_or_default().split(' ');
    fields.skip(11).take(4).filter_map(|ticks| ticks.parse::<u64>().ok()).sum()
}

/// Returns the time that a process has spent in user mode, in nanoseconds. Most kernels sample it every few milliseconds.
pub(crate) fn user_time(process: u32) -> u64 {
    // The ID of the process's `CPUCLOCK_VIRT`.
    let clock = ClockId::from_raw(!process.cast_signed() << 3 | 1);
    clock.now().map_or(0, |time| Duration::from(time).as_nanos() as u64)
}

/// Returns the name of a thread or process that has not been reaped yet.
pub(crate) fn name(id: u32) -> String {
    fs::read_to_string(format!("/proc/{id}/comm")).unwrap_or_default().trim_end().to_owned()
}

/// The signal state of a thread. In each set, bit `n - 1` represents signal `n`.
pub(crate) struct SignalSets {
    /// Pending for the thread or its process.
    pub(crate) pending: u64,
    pub(crate) blocked: u64,
    /// Signals that have a handler.
    pub(crate) caught: u64,
    pub(crate) ignored: u64,
}

pub(crate) fn signal_sets(thread: u32) -> SignalSets {
    let status = fs::read_to_string(format!("/proc/{thread}/status")).unwrap_or_default();
    let set = |name: &str| {
        let digits = status.lines().find_map(|line| line.strip_prefix(name));
        digits.and_then(|digits| u64::from_str_radix(digits.trim(), 16).ok()).unwrap_or(0)
    };
    SignalSets {
        pending: set("SigPnd:") | set("ShdPnd:"),
        blocked: set("SigBlk:"),
        caught: set("SigCgt:"),
        ignored: set("SigIgn:"),
    }
}

/// A range of a process's address space.
pub(crate) struct Mapping {
    pub(crate) start: u64,
    pub(crate) end: u64,
    pub(crate) is_executable: bool,
    pub(crate) is_writable: bool,
    pub(crate) is_shared: bool,
    /// The offset of `start` in the mapped file.
    pub(crate) offset: u64,
    /// The inode of the mapped file.
    pub(crate) inode: u64,
    /// The path of the mapped file. For anonymous memory, it is empty or a label such as `[heap]`.
    pub(crate) path: String,
}

/// Returns a process's mappings in ascending order.
pub(crate) fn mappings(process: u32) -> Vec<Mapping> {
    // For example, `00400000-00481000 r-xp 00000000 fe:00 1234  /path/to/program`.
    let parse = |line: &str| {
        let mut fields = line.splitn(6, ' ');
        let (start, end) = fields.next()?.split_once('-')?;
        let permissions = fields.next()?;
        Some(Mapping {
            start: u64::from_str_radix(start, 16).ok()?,
            end: u64::from_str_radix(end, 16).ok()?,
            is_executable: permissions.contains('x'),
            is_writable: permissions.contains('w'),
            is_shared: permissions.contains('s'),
            offset: u64::from_str_radix(fields.next()?, 16).ok()?,
            inode: fields.nth(1)?.parse().ok()?,
            path: fields.next().unwrap_or_default().trim().to_owned(),
        })
    };
    let maps = fs::read(format!("/proc/{process}/maps")).unwrap_or_default();
    String::from_utf8_lossy(&maps).lines().filter_map(parse).collect()
}

/// Opens a process's memory. Unlike `process_vm_writev`, this file can write to pages that are read-only for the process.
pub(crate) fn open_memory(process: u32) -> io::Result<File> {
    File::options().read(true).write(true).open(format!("/proc/{process}/mem"))
}

/// Returns whether address space layout randomization is disabled for a process.
pub(crate) fn has_fixed_addresses(process: u32) -> bool {
    let persona = fs::read_to_string(format!("/proc/{process}/personality")).unwrap_or_default();
    i32::from_str_radix(persona.trim(), 16).is_ok_and(|persona| persona & libc::ADDR_NO_RANDOMIZE != 0)
}

pub(crate) fn umask(thread: u32) -> u32 {
    octal_field(&format!("/proc/{thread}/status"), "Umask:").unwrap_or(0o022)
}

pub(crate) fn closes_on_exec(thread: u32, fd: i32) -> bool {
    octal_field(&format!("/proc/{thread}/fdinfo/{fd}"), "flags:")
        .is_some_and(|flags| flags.cast_signed() & libc::O_CLOEXEC != 0)
}

fn octal_field(path: &str, name: &str) -> Option<u32> {
    fs::read_to_string(path)
        .ok()?
        .lines()
        .find_map(|line| u32::from_str_radix(line.strip_prefix(name)?.trim(), 8).ok())
}

/// Returns the prefixes of the files to which a process's environment sends sanitizer reports.
pub(crate) fn sanitizer_log_paths(process: u32) -> Vec<String> {
    let environment = fs::read(format!("/proc/{process}/environ")).unwrap_or_default();
    let prefix = |entry: &str| {
        let (variable, options) = entry.split_once('=')?;
        crate::diagnostics::log_path(variable, options).map(str::to_owned)
    };
    String::from_utf8_lossy(&environment).split('\0').filter_map(prefix).collect()
}
