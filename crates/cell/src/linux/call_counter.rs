//! Measures time slices in function calls, so that threads are preempted at the same points in every run.
//!
//! rr and Hermit count branches with the CPU's performance counters, which most virtual machines lack. Here,
//! the first instructions of each function are replaced in memory with a jump to a trampoline:
//!
//! ```text
//! function:    jmp trampoline
//! trampoline:  dec [counter]
//!              jns 1f
//!              call end_slice      ; makes the system call SYS_PREEMPT, which returns the next count
//!          1:  (the replaced instructions)
//!              jmp function + (the length of those instructions)
//! ```
//!
//! This happens when a process creates its first thread. It covers `libpython` if that is loaded, and
//! otherwise the executable. It does not cover other libraries, inlined functions or code that is generated
//! at run time.

use std::fs::{self, File};
use std::os::unix::fs::FileExt as _;

use crate::linux::cycles::is_go;
use crate::linux::kernel::{Response, Syscall};
use crate::linux::memory;
use crate::linux::proc::{Mapping, has_fixed_addresses, mappings};
use crate::linux::prologue::{self, JUMP_LENGTH, Prologue};
use crate::linux::table::SYS_PREEMPT;
use crate::linux::trace::StoppedThread;

const PAGE: u64 = 4_096;

/// Larger executables are runtimes with a JIT compiler, such as Node.js. Patching them would cost time and
/// memory without reaching the user's code.
const MAX_CODE_BYTES: u64 = 16 << 20;

/// An upper bound on the size of a trampoline.
const TRAMPOLINE_BYTES: u64 = 40;

/// The function call counter of a process.
#[derive(Clone, Copy, Default)]
pub(crate) struct CallCounter {
    was_attempted: bool,
    address: Option<u64>,
}

impl CallCounter {
    pub(crate) fn is_installed(&self) -> bool {
        self.address.is_some()
    }

    /// Makes the time slice end after `count` more function calls. Does nothing unless the counter is installed.
    pub(crate) fn set(&self, thread: u32, count: u64) {
        if let Some(address) = self.address {
            // This fails only if the process has been killed.
            let _ = memory::write(thread, address, &count.to_ne_bytes());
        }
    }

    /// Patches a process whose only thread is stopped at `call`, if that is possible and has not been tried.
    /// Returns true if the call was interrupted, in which case the thread repeats it.
    pub(crate) fn install(&mut self, process: u32, call: &Syscall) -> bool {
        // With random addresses, the number of calls in an allocator or a hash table differs between runs.
        if std::mem::replace(&mut self.was_attempted, true) || !has_fixed_addresses(process) {
            return false;
        }
        let Some(patch) = Patch::plan(process) else { return false };
        let Ok(thread) = StoppedThread::new(call, Response::Continue) else { return false };
        self.address = patch.apply(&thread);
        true
    }
}

/// The planned changes to a process.
struct Patch {
    memory: File,
    code: Vec<u8>,
    code_address: u64,
    prologues: Vec<Prologue>,
    /// The start of an unused address range near the code, for the counter and the trampolines. The counter
    /// has the first page to itself, because writes to a page with code are slow.
    area: u64,
    area_length: u64,
}

impl Patch {
    fn plan(process: u32) -> Option<Self> {
        let mappings = mappings(process);
        let executable = fs::read_link(format!("/proc/{process}/exe")).ok()?;
        let python = mappings.iter().find(|mapping| mapping.path.contains("/libpython"));
        let path = python.map_or(executable.to_str()?, |mapping| &mapping.path);
        let first = mappings.iter().position(|mapping| mapping.path == path)?;
        let text = mappings.iter().find(|mapping| mapping.path == path && mapping.is_executable)?;
        // Erlang processes share no memory, and their runtime relies on spin locks.
        if text.end - text.start > MAX_CODE_BYTES || path.ends_with("/beam.smp") {
            return None;
        }
        let memory = File::options().read(true).write(true).open(format!("/proc/{process}/mem")).ok()?;
        let read = |address: u64, length: u64| {
            let mut bytes = vec![0; length as usize];
            memory.read_exact_at(&mut bytes, address).ok().map(|()| bytes)
        };
        let (base, code) = (mappings[first].start, read(text.start, text.end - text.start)?);
        let headers = read(base, PAGE)?;
        let prologues = if is_go(&headers) {
            prologue::find_in_go(&code)
        } else {
            let entries = function_addresses(&headers, base, read)?.into_iter();
            let offsets = entries.filter_map(|address| Some(address.checked_sub(text.start)? as usize));
            prologue::find_at(&code, offsets)
        };
        let area_length = (2 * PAGE + prologues.len() as u64 * TRAMPOLINE_BYTES).next_multiple_of(PAGE);
        let area = find_gap(&mappings[..=first], area_length)?;
        let is_reachable = i32::try_from(text.end - area).is_ok();
        is_reachable.then_some(Self { memory, code, code_address: text.start, prologues, area, area_length })
    }

    /// Applies the changes, and returns the address of the counter.
    fn apply(mut self, thread: &StoppedThread) -> Option<u64> {
        let protection = libc::PROT_READ | libc::PROT_WRITE | libc::PROT_EXEC;
        let flags = libc::MAP_PRIVATE | libc::MAP_ANONYMOUS | libc::MAP_FIXED_NOREPLACE;
        let args = [self.area, self.area_length, protection as u64, flags as u64, u64::MAX, 0];
        if thread.execute(libc::SYS_mmap, args) != Ok(self.area) {
            return None;
        }
        let (counter, end_slice) = (self.area, self.area + PAGE);
        let mut out = Assembler { address: end_slice, bytes: Vec::new() };
        out.emit(&[0x50, 0x51, 0x41, 0x53, 0xb8]); // push rax; push rcx; push r11; mov eax, …
        out.emit(&(SYS_PREEMPT as u32).to_le_bytes());
        out.emit(&[0x0f, 0x05]); // syscall
        out.emit_relative(&[0x48, 0x89, 0x05], counter); // mov [counter], rax
        out.emit(&[0x41, 0x5b, 0x59, 0x58, 0xc3]); // pop r11; pop rcx; pop rax; ret
        for &Prologue { offset, length, branch } in &self.prologues {
            let (function, trampoline) = (self.code_address + offset as u64, out.position());
            out.emit_relative(&[0x48, 0xff, 0x0d], counter); // dec [counter]
            out.emit(&[0x79, 5]); // jns past the call
            out.emit_relative(&[0xe8], end_slice); // call
            out.emit(&self.code[offset..][..branch.map_or(length, |branch| branch.start)]);
            if let Some(branch) = branch {
                out.emit_relative(&[0x0f, 0x80 | branch.condition], self.code_address + branch.target as u64);
            }
            out.emit_relative(&[0xe9], function + length as u64); // jmp
            let mut jump = Assembler { address: function, bytes: Vec::new() };
            jump.emit_relative(&[0xe9], trampoline);
            self.code[offset..][..JUMP_LENGTH].copy_from_slice(&jump.bytes);
        }
        self.memory.write_all_at(&out.bytes, end_slice).ok()?;
        self.memory.write_all_at(&self.code, self.code_address).ok()?;
        Some(counter)
    }
}

/// Machine code that will be loaded at `address`.
struct Assembler {
    address: u64,
    bytes: Vec<u8>,
}

impl Assembler {
    fn position(&self) -> u64 {
        self.address + self.bytes.len() as u64
    }

    fn emit(&mut self, bytes: &[u8]) {
        self.bytes.extend_from_slice(bytes);
    }

    /// Emits an instruction that ends with the 32-bit distance to `target`.
    fn emit_relative(&mut self, opcode: &[u8], target: u64) {
        self.emit(opcode);
        self.emit(&(target.wrapping_sub(self.position() + 4) as u32).to_le_bytes());
    }
}

/// Returns the start of the highest unused range of `length` bytes below the last of `mappings`.
fn find_gap(mappings: &[Mapping], length: u64) -> Option<u64> {
    (0..mappings.len()).rev().find_map(|index| {
        let floor = index.checked_sub(1).map_or(16 * PAGE, |below| mappings[below].end);
        mappings[index].start.checked_sub(length).filter(|start| *start >= floor)
    })
}

/// Returns the addresses of the functions in an ELF image that is loaded at `base`. They come from the index
/// of the unwind tables, which stripped programs have too.
fn function_addresses(
    headers: &[u8],
    base: u64,
    read: impl Fn(u64, u64) -> Option<Vec<u8>>,
) -> Option<Vec<u64>> {
    let word = |offset: usize| Some(u64::from_le_bytes(*headers.get(offset..)?.first_chunk()?));
    let (table, count) = (word(32)? as usize, word(56)? as u16);
    // Returns the address and size of the first segment of a type.
    let segment = |kind: u32| {
        let mut segments = (0..usize::from(count)).map(|index| table + 56 * index);
        let header = segments.find(|header| word(*header).is_some_and(|word| word as u32 == kind))?;
        Some((word(header + 16)?, word(header + 40)?))
    };
    let (address, size) = segment(libc::PT_GNU_EH_FRAME)?;
    let address = base + address.checked_sub(segment(libc::PT_LOAD)?.0 / PAGE * PAGE)?;
    let index = read(address, size.min(MAX_CODE_BYTES))?;
    // All common linkers use this version and these encodings. A pointer and a count follow, and then pairs
    // of offsets from the start of the index: to a function and to its unwind entry.
    let (pairs, _) = index.strip_prefix(&[1, 0x1b, 0x03, 0x3b])?.get(8..)?.as_chunks::<8>();
    let to_address = |pair: &[u8; 8]| address.wrapping_add_signed((u64::from_le_bytes(*pair) as i32).into());
    Some(pairs.iter().map(to_address).collect())
}
