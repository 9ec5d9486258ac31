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
//! If those instructions cannot be moved, or are in a library, the function's callers call a trampoline instead.
//!
//! This happens when a process first shares memory with another thread. It covers `libpython` if that is loaded, and
//! otherwise the executable. It does not cover other libraries, inlined functions or code that is generated
//! at run time.

use std::fs::{self, File};
use std::os::unix::fs::FileExt as _;

use anachron_sorted::{SortedMap, SortedSet};
use nix::errno::Errno;

use crate::Supervisor;
use crate::linux::call_sites::{self, Call, JUMP_LENGTH, Prologue, Text};
use crate::linux::cycles::is_go;
use crate::linux::functions;
use crate::linux::kernel::{CLOCK_PAGE, Response, Syscall};
use crate::linux::memory;
use crate::linux::proc::{Mapping, has_fixed_addresses, mappings, open_memory};
use crate::linux::table::SYS_PREEMPT;
use crate::linux::trace::StoppedThread;

const PAGE: u64 = 4_096;

/// Larger executables, unless they are written in Go, may be runtimes with a JIT compiler, such as Node.js. Patching them would cost time and
/// memory without reaching the user's code.
const MAX_CODE_BYTES: u64 = 16 << 20;

/// An upper bound on the size of a trampoline.
const TRAMPOLINE_BYTES: u64 = 40;

/// The function call counter of a process.
#[derive(Clone, Copy, Default)]
pub(crate) struct CallCounter {
    was_attempted: bool,
    /// The start and the end of the area with the counter and the trampolines.
    area: Option<(u64, u64)>,
}

impl CallCounter {
    pub(crate) fn is_installed(&self) -> bool {
        self.area.is_some()
    }

    /// Makes the time slice end after `count` more function calls. Does nothing unless the counter is installed.
    pub(crate) fn set(&self, thread: u32, count: u64) {
        if let Some((address, _)) = self.area {
            // This fails only if the process has been killed.
            let _ = memory::write(thread, address, &count.to_ne_bytes());
        }
    }
}

impl Supervisor {
    /// Completes a [`SYS_PREEMPT`], and stops its thread at the first instruction after the trampoline.
    pub(crate) fn leave_trampoline(&mut self, call: &Syscall) -> Result<StoppedThread, Errno> {
        let (start, end) =
            self.threads.process_of(call.thread)?.patches.call_counter.area.unwrap_or_default();
        let mut thread =
            StoppedThread::new(call, Response::Value(self.scheduler.next_time_slice().cast_signed()))?;
        thread.step_while(|thread| (start..end).contains(&thread.registers.rip)).map(|()| thread)
    }

    /// Patches a process whose only thread is stopped at `call`, which creates a thread or a process, if that is useful and
    /// has not been tried. Returns true if the call was interrupted, in which case the thread repeats it.
    pub(crate) fn install_call_counter(&mut self, call: &Syscall, is_thread: bool) -> bool {
        let Ok(process) = self.threads.process_of(call.thread) else { return false };
        let (id, counter) = (process.id, &mut process.patches.call_counter);
        if counter.was_attempted || !self.policy.preempts {
            return false;
        }
        let mappings = mappings(id);
        let is_shared =
            |mapping: &Mapping| mapping.is_shared && mapping.is_writable && mapping.start != CLOCK_PAGE;
        counter.was_attempted = is_thread || mappings.iter().any(is_shared);
        if !counter.was_attempted {
            return false;
        }
        // With random addresses, the number of calls in an allocator or a hash table differs between runs.
        let is_fixed = has_fixed_addresses(id);
        let Some(image) = Image::find(id, &mappings).filter(|_| is_fixed) else {
            // A node program would get this note for every run under Node.js or in Docker.
            if self.policy.samples_calls {
                let consequence = if is_fixed {
                    "its threads are not preempted at them (it is too large, or is Erlang's runtime)"
                } else {
                    "its threads are not preempted at them (address randomization cannot be disabled)"
                };
                self.check_patch(id, Ok(false), "the function calls", consequence);
            }
            return false;
        };
        let patch = image.plan(id, &mappings, !self.policy.samples_calls);
        let thread = patch.as_ref().and_then(|_| StoppedThread::new(call, Response::Continue).ok());
        counter.area = patch.zip(thread.as_ref()).and_then(|(patch, thread)| patch.apply(thread));
        let result = Ok(counter.is_installed());
        self.check_patch(id, result, "the function calls", "its threads are not preempted at them");
        thread.is_some()
    }
}

/// The executable or library whose calls are counted.
struct Image<'a> {
    memory: File,
    /// The index of its first mapping.
    first: usize,
    headers: Vec<u8>,
    text: &'a Mapping,
}

fn read(memory: &File, address: u64, length: u64) -> Option<Vec<u8>> {
    let mut bytes = vec![0; length as usize];
    memory.read_exact_at(&mut bytes, address).ok().map(|()| bytes)
}

impl<'a> Image<'a> {
    /// Returns `None` if the process is better left alone.
    fn find(process: u32, mappings: &'a [Mapping]) -> Option<Self> {
        let executable = fs::read_link(format!("/proc/{process}/exe")).ok()?;
        let python = mappings.iter().find(|mapping| mapping.path.contains("/libpython"));
        let path = python.map_or(executable.to_str()?, |mapping| &mapping.path);
        let first = mappings.iter().position(|mapping| mapping.path == path)?;
        // The official builds of Node.js have a small executable segment before the main one.
        let segments = mappings.iter().filter(|mapping| mapping.path == path && mapping.is_executable);
        let text = segments.max_by_key(|mapping| mapping.end - mapping.start)?;
        let memory = open_memory(process).ok()?;
        let headers = read(&memory, mappings[first].start, PAGE)?;
        // Erlang processes share no memory, and their runtime relies on spin locks.
        let is_suitable =
            is_go(&headers) || text.end - text.start <= MAX_CODE_BYTES && !path.ends_with("/beam.smp");
        is_suitable.then_some(Self { memory, first, headers, text })
    }

    /// Returns `None` if the code is not recognized.
    fn plan(self, process: u32, mappings: &[Mapping], counts_go_library: bool) -> Option<Patch> {
        let Self { memory, first, headers, text } = self;
        let (code, address) = (read(&memory, text.start, text.end - text.start)?, text.start);
        let start = |prologue: &Prologue| address + prologue.offset as u64;
        let (prologues, mut calls) = if is_go(&headers) {
            let mut prologues = call_sites::find_in_go(&code);
            let known: Vec<u64> = prologues.iter().map(start).collect();
            let data = mappings.iter().filter(|mapping| mapping.path == text.path && !mapping.is_executable);
            let mut segments =
                data.filter_map(|mapping| read(&memory, mapping.start, mapping.end - mapping.start));
            let functions =
                segments.find_map(|bytes| functions::from_go_table(&bytes, &known)).unwrap_or_default();
            let text = Text { code: &code, address, functions: &functions };
            let is_library =
                |prologue: &Prologue| text.function_at(start(prologue)).is_some_and(|it| it.is_library);
            prologues.retain(|prologue| counts_go_library || !is_library(prologue));
            (prologues, text.find_sites().1)
        } else {
            let read = |address, length| read(&memory, address, length);
            let functions =
                functions::from_unwind_index(&headers, mappings[first].start, read).or_else(|| {
                    functions::from_unwind_tables(
                        &fs::read(format!("/proc/{process}/root{}", text.path)).ok()?,
                    )
                })?;
            Text { code: &code, address, functions: &functions }.find_sites()
        };
        calls.retain(|call| prologues.binary_search_by_key(&call.target, start).is_err());
        let targets: SortedSet<u64> = calls.iter().map(|call| call.target).collect();
        let count = (prologues.len() + targets.len()) as u64;
        let area_length = (2 * PAGE + count * TRAMPOLINE_BYTES).next_multiple_of(PAGE);
        let area = find_gap(&mappings[..=first], area_length)?;
        let is_usable = count > 0 && text.end - area < 1 << 30;
        is_usable.then_some(Patch {
            memory,
            code,
            code_address: address,
            prologues,
            calls,
            area,
            area_length,
        })
    }
}

/// The planned changes to a process.
struct Patch {
    memory: File,
    code: Vec<u8>,
    code_address: u64,
    prologues: Vec<Prologue>,
    calls: Vec<Call>,
    /// The start of an unused address range near the code, for the counter and the trampolines. The counter
    /// has the first page to itself, because writes to a page with code are slow.
    area: u64,
    area_length: u64,
}

impl Patch {
    /// Applies the changes, and returns the start and the end of the area.
    fn apply(mut self, thread: &StoppedThread) -> Option<(u64, u64)> {
        let protection = libc::PROT_READ | libc::PROT_WRITE | libc::PROT_EXEC;
        let flags = libc::MAP_PRIVATE | libc::MAP_ANONYMOUS | libc::MAP_FIXED_NOREPLACE;
        let args = [self.area, self.area_length, protection as u64, flags as u64, u64::MAX, 0];
        if thread.execute(libc::SYS_mmap, args) != Ok(self.area) {
            return None;
        }
        let (counter, end_slice) = (self.area, self.area + PAGE);
        let mut out = Assembler { address: end_slice, bytes: Vec::new() };
        out.emit(&[0x50, 0x51, 0x57, 0x41, 0x53]); // push rax; push rcx; push rdi; push r11
        // The argument is the address to which the counted call returns.
        out.emit(&[0x48, 0x8b, 0x7c, 0x24, 40, 0xb8]); // mov rdi, [rsp + 40]; mov eax, …
        out.emit(&(SYS_PREEMPT as u32).to_le_bytes());
        out.emit(&[0x0f, 0x05]); // syscall
        out.emit_relative(&[0x48, 0x89, 0x05], counter); // mov [counter], rax
        out.emit(&[0x41, 0x5b, 0x5f, 0x59, 0x58, 0xc3]); // pop r11; pop rdi; pop rcx; pop rax; ret
        let start_trampoline = |out: &mut Assembler| {
            let start = out.position();
            out.emit_relative(&[0x48, 0xff, 0x0d], counter); // dec [counter]
            out.emit(&[0x79, 5]); // jns past the call
            out.emit_relative(&[0xe8], end_slice); // call
            start
        };
        for &Prologue { offset, length, branch } in &self.prologues {
            let (function, trampoline) = (self.code_address + offset as u64, start_trampoline(&mut out));
            out.emit(&self.code[offset..][..branch.map_or(length, |branch| branch.start)]);
            if let Some(branch) = branch {
                out.emit_relative(&[0x0f, 0x80 | branch.condition], self.code_address + branch.target as u64);
            }
            out.emit_relative(&[0xe9], function + length as u64); // jmp
            redirect(&mut self.code, self.code_address, offset + JUMP_LENGTH, &[0xe9], trampoline); // jmp
        }
        let mut trampolines = SortedMap::new();
        for &Call { end, target, is_indirect } in &self.calls {
            // jmp [target] and nop; call, or else jmp target and call
            let (jump, call): (&[u8], &[u8]) =
                if is_indirect { (&[0xff, 0x25], &[0x90, 0xe8]) } else { (&[0xe9], &[0xe8]) };
            let trampoline = *trampolines.entry(target).or_insert_with(|| {
                let start = start_trampoline(&mut out);
                out.emit_relative(jump, target);
                start
            });
            redirect(&mut self.code, self.code_address, end, call, trampoline);
        }
        self.memory.write_all_at(&out.bytes, end_slice).ok()?;
        self.memory.write_all_at(&self.code, self.code_address).ok()?;
        Some((counter, out.position()))
    }
}

/// Overwrites the bytes before the offset `end` with a jump or call, in code that is loaded at `address`.
fn redirect(code: &mut [u8], address: u64, end: usize, opcode: &[u8], target: u64) {
    let distance = target.wrapping_sub(address + end as u64) as u32;
    code[end - 4..end].copy_from_slice(&distance.to_le_bytes());
    code[end - 4 - opcode.len()..end - 4].copy_from_slice(opcode);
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
