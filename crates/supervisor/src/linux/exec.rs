//! Handles `exec`, so that the new program has virtual clocks and seeded randomness from its first
//! instruction.
//!
//! Programs read the clocks without a system call through the vDSO, which the kernel maps into every process.
//! The new program is stopped before it starts, its vDSO functions are replaced with [`kernel::vdso_code`],
//! and its `AT_RANDOM` bytes are overwritten.

use std::ffi::OsStr;
use std::fs;
use std::os::fd::AsFd as _;
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::fs::FileExt as _;
use std::path::Path;

use nix::errno::Errno;
use nix::poll::PollTimeout;
use nix::sys::ptrace::{self, Options};
use nix::sys::signal::Signal;
use nix::sys::wait::{Id, WaitPidFlag, WaitStatus, waitid};
use nix::unistd::Pid;
use rand_chacha::ChaCha8Rng;
use rand_core::Rng as _;

use crate::linux::clock::Clock;
use crate::linux::functions::u64_at;
use crate::linux::kernel::{self, FdSlot, Listener, ListenerEvent, Response, Syscall};
use crate::linux::memory;
use crate::linux::mutex_loops::jump;
use crate::linux::proc::{Activity, activity, open_memory};
use crate::linux::trace::detach;

/// The result of an `exec`.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum ExecResult {
    /// The process is running the new program.
    Succeeded,
    /// The program was not found or could not be executed. The process is unchanged.
    Failed,
}

/// Executes the `exec` call at which a thread of `process` has stopped.
///
/// Calls that other threads make in the meantime are added to `other_calls`. For example, the `exec` resumes a parent that is
/// suspended in `vfork`.
pub(crate) fn exec(
    listener: &Listener,
    clock: &Clock,
    random: &mut ChaCha8Rng,
    process: u32,
    call: &Syscall,
    other_calls: &mut Vec<Syscall>,
) -> Result<ExecResult, Errno> {
    // Fail early for a missing file, because a shell tries each directory of `PATH` in turn.
    if call.number == libc::SYS_execve && !executable_exists(call) {
        listener.respond(call, Response::Error(Errno::ENOENT));
        return Ok(ExecResult::Failed);
    }
    let thread = Pid::from_raw(call.thread.cast_signed());
    // A thread that calls `exec` takes over the ID of its process.
    let pid = Pid::from_raw(process.cast_signed());
    let page_fd = listener.add_fd(call, clock.as_fd(), FdSlot::Inherited)?;
    ptrace::seize(thread, Options::PTRACE_O_TRACEEXEC)?;
    listener.respond(call, Response::Continue);
    loop {
        match poll_ptrace_event(pid) {
            Some((_, libc::PTRACE_EVENT_EXEC)) => break,
            Some((signal, _)) => ptrace::cont(pid, signal)?,
            None => match listener.receive(PollTimeout::from(1_u8)) {
                ListenerEvent::Syscall(other) if other.thread != call.thread => other_calls.push(other),
                // The `exec` failed and the thread has reached its next call. Detaching interrupts that call,
                // and the thread repeats it.
                ListenerEvent::Syscall(_) => {
                    detach(thread);
                    return Ok(ExecResult::Failed);
                }
                ListenerEvent::Timeout if activity(process) != Activity::Exited => {}
                ListenerEvent::Timeout | ListenerEvent::Closed => return Ok(ExecResult::Failed),
            },
        }
    }
    if let Err(error) = patch_program(pid, page_fd, random) {
        // The program must not run with real clocks, and its old image is gone.
        let _ = nix::sys::signal::kill(pid, Signal::SIGKILL);
        return Err(error);
    }
    ptrace::detach(pid, None)?;
    Ok(ExecResult::Succeeded)
}

/// Returns whether the path passed to `execve` exists. Also returns true if the argument cannot be read from the program's
/// memory, so that the kernel reports the error.
fn executable_exists(call: &Syscall) -> bool {
    let Ok(path) = memory::read_c_string(call.thread, call.args[0]) else { return true };
    let (proc_directory, path) =
        (Path::new("/proc").join(call.thread.to_string()), Path::new(OsStr::from_bytes(&path)));
    path.strip_prefix("/proc/self")
        .map_or_else(|_| proc_directory.join("cwd").join(path), |rest| proc_directory.join(rest))
        .exists()
        || has_own_root(&proc_directory)
}

/// Returns whether a process has another root than the supervisor, in which case its host has checked the path.
fn has_own_root(proc_directory: &Path) -> bool {
    fs::read_link(proc_directory.join("ns/mnt")).ok() != fs::read_link("/proc/self/ns/mnt").ok()
}

/// Returns the signal and ptrace event at which a traced process has stopped, without blocking.
fn poll_ptrace_event(pid: Pid) -> Option<(Signal, i32)> {
    let flags = WaitPidFlag::WSTOPPED | WaitPidFlag::__WALL | WaitPidFlag::WNOHANG;
    match waitid(Id::Pid(pid), flags) {
        Ok(WaitStatus::PtraceEvent(_, signal, event)) => Some((signal, event)),
        _ => None,
    }
}

/// Installs the replacement vDSO functions and seeded random bytes in a program that has not started yet.
///
/// Fails with `ENOEXEC` if the layout of the vDSO is not recognized.
fn patch_program(pid: Pid, page_fd: i32, random: &mut ChaCha8Rng) -> Result<(), Errno> {
    let to_errno = |error: std::io::Error| Errno::from_raw(error.raw_os_error().unwrap_or(libc::EIO));
    let memory = open_memory(pid.as_raw().cast_unsigned()).map_err(to_errno)?;
    let auxv = fs::read(format!("/proc/{pid}/auxv")).map_err(to_errno)?;
    let aux_value = |wanted: u64| {
        let entry = auxv.chunks(16).find(|entry| entry.starts_with(&wanted.to_ne_bytes()))?;
        u64_at(entry, 8)
    };
    if let Some(address) = aux_value(libc::AT_RANDOM) {
        let mut bytes = [0; 16];
        random.fill_bytes(&mut bytes);
        memory.write_all_at(&bytes, address).map_err(to_errno)?;
    }
    let Some(vdso) = aux_value(libc::AT_SYSINFO_EHDR) else { return Ok(()) };
    let mut image = vec![0; 4_096];
    memory.read_exact_at(&mut image, vdso).map_err(to_errno)?;
    let functions = parse_functions(&image).ok_or(Errno::ENOEXEC)?;
    let code = kernel::vdso_code();
    // Store the replacement code in the body of the longest replaced function, after that function's own
    // jump.
    let is_replaced =
        |name: &str| code.functions.iter().any(|(replacement_name, _)| *replacement_name == name);
    let replaced = functions.iter().filter(|function| is_replaced(&function.name));
    let longest = replaced.max_by_key(|function| function.length).ok_or(Errno::ENOEXEC)?;
    if longest.length < JUMP_SIZE + code.bytes.len() as u64 {
        return Err(Errno::ENOEXEC);
    }
    let base = vdso + longest.offset + JUMP_SIZE;
    let mut registers = ptrace::getregs(pid)?;
    let mut bytes = code.bytes.to_vec();
    let params = [u64::try_from(page_fd).expect("file descriptors are non-negative"), registers.rip];
    bytes[code.params..][..16].copy_from_slice(params.map(u64::to_ne_bytes).as_flattened());
    memory.write_all_at(&bytes, base).map_err(to_errno)?;
    for function in &functions {
        let Some((_, code_offset)) = code.functions.iter().find(|(name, _)| *name == function.name) else {
            continue;
        };
        let (from, to) = (vdso + function.offset, base + *code_offset as u64);
        memory.write_all_at(&jump(from, to), from).map_err(to_errno)?;
    }
    registers.rip = base + code.start as u64;
    ptrace::setregs(pid, registers)
}

/// The number of bytes reserved for a jump at the start of a function.
const JUMP_SIZE: u64 = 16;

/// A function of the vDSO.
struct Function {
    name: String,
    offset: u64,
    length: u64,
}

/// Parses the functions of a vDSO, an ELF image whose tables are on its first page.
fn parse_functions(image: &[u8]) -> Option<Vec<Function>> {
    let read_u64 = |offset: u64| u64_at(image, offset as usize);
    // `e_phnum` has 16 bits.
    let (headers, count) = (read_u64(32)?, read_u64(56)? & 0xffff);
    let is_dynamic = |header: &u64| read_u64(*header).is_some_and(|kind| kind & 0xffff_ffff == 2);
    let dynamic = read_u64((0..count).map(|index| headers + 56 * index).find(is_dynamic)? + 8)?;
    let entry = |tag: u64| {
        let entries = (0..).map(|index| dynamic + 16 * index);
        let mut entries =
            entries.map_while(|offset| read_u64(offset).filter(|&tag| tag != 0).map(|tag| (tag, offset)));
        read_u64(entries.find(|(entry_tag, _)| *entry_tag == tag)?.1 + 8)
    };
    // The string table directly follows the symbol table.
    let (string_table, symbol_table) = (entry(5)?, entry(6)?);
    (symbol_table..string_table)
        .step_by(24)
        .map(|symbol| {
            let name =
                image.get(usize::try_from(string_table + (read_u64(symbol)? & 0xffff_ffff)).ok()?..)?;
            let name = name.split(|byte| *byte == 0).next()?;
            Some(Function {
                name: String::from_utf8_lossy(name).into_owned(),
                offset: read_u64(symbol + 8)?,
                length: read_u64(symbol + 16)?,
            })
        })
        .collect()
}
