//! Lets other threads run while one polls a variable under a mutex, as MongoDB does when it becomes primary.
//!
//! Such a loop makes no system call. glibc's `pthread_mutex_lock` is therefore patched to count down a word of the clock page,
//! which is reset whenever a thread resumes, and to call the supervisor when it runs out. The function could block there anyway.

use std::io;
use std::os::unix::fs::FileExt as _;

use crate::linux::clock::LOCKS_LEFT;
use crate::linux::cycles::find_all;
use crate::linux::kernel::CLOCK_PAGE;
use crate::linux::proc::{Mapping, mappings, open_memory};
use crate::linux::syscalls::{Context, Decision, succeed};
use crate::linux::table::SYS_MUTEX_LOOP;
use crate::linux::threads::State;

/// `mov eax, [rdi + 16]; mov edx, eax; and edx, 0x17f`, with which the locking functions find the type of a mutex.
const PROLOGUE: &[u8] = &[0x8b, 0x47, 0x10, 0x89, 0xc2, 0x81, 0xe2, 0x7f, 0x01, 0, 0];

pub(crate) fn jump(from: u64, to: u64) -> Vec<u8> {
    [&[0xe9][..], &(to.wrapping_sub(from + 5) as u32).to_le_bytes()].concat()
}

/// Patches the C library of a process. Returns false if that is glibc, but is not recognized or has too little padding.
pub(crate) fn count_locks(process: u32) -> io::Result<bool> {
    let is_libc = |mapping: &Mapping| mapping.is_executable && mapping.path.ends_with("/libc.so.6");
    let Some(code) = mappings(process).into_iter().find(is_libc) else { return Ok(true) };
    let memory = open_memory(process)?;
    let body = [
        &[0x48, 0xb8][..], // mov rax, …
        &(CLOCK_PAGE + 8 * LOCKS_LEFT as u64).to_le_bytes(),
        &[0x48, 0xff, 0x08, 0x79, 13], // dec [rax]; jns past the call
        &[0x48, 0x89, 0xca, 0xb8],     // mov rdx, rcx; mov eax, …
        &(SYS_MUTEX_LOOP as u32).to_le_bytes(),
        &[0x0f, 0x05, 0x48, 0x89, 0xd1], // syscall; mov rcx, rdx
        &PROLOGUE[..5],
    ]
    .concat();
    let mut end = code.end;
    // A function is aligned, and may start with `endbr64`.
    for function in find_all(&memory, &code, PROLOGUE).filter(|address| matches!(address % 16, 0 | 4)) {
        let (start, mut padding) = (end - body.len() as u64 - 5, [0; 64]);
        memory.read_exact_at(&mut padding, end - 64)?;
        if padding != [0; 64] {
            break;
        }
        memory.write_all_at(&[&body[..], &jump(end - 5, function + 5)].concat(), start)?;
        memory.write_all_at(&jump(function, start), function)?;
        end = start;
    }
    Ok(end < code.end)
}

impl Context<'_> {
    /// Handles the call that the patch makes, before and after the delay.
    pub(crate) fn delay_mutex_loop(&mut self) -> Decision {
        if matches!(self.thread().state, State::Blocked(_)) { succeed(0) } else { Decision::Spin }
    }
}
