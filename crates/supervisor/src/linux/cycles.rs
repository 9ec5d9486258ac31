//! Keeps the CPU's cycle counter from affecting a run. Reading it is not a system call, so seccomp cannot
//! intercept it.
//!
//! Up to version 1.21, Go uses the counter to seed map iteration order, `select` and `math/rand`. The only
//! function that reads it is patched to return zero, so the seeds depend only on the `AT_RANDOM` bytes.
//!
//! Abseil, which V8 uses, needs the counter's frequency the first time that a mutex is contended. Unless it can
//! read the frequency from a file, it sleeps up to eight times, until two measurements agree. In virtual time
//! they agree only by chance, so the file's path is replaced with one that exists.

use std::fs::File;
use std::os::unix::fs::FileExt as _;

use memchr::memmem;

use crate::linux::proc::{Mapping, mappings, open_memory};
use crate::linux::random_device;

/// The type and name of the ELF note on the first page of every Go executable.
const GO_NOTE: &[u8] = b"\x04\0\0\0Go\0\0";

/// The end of `runtime.cputicks`, in all versions: `shl rdx, 32; add rax, rdx; mov [rsp + 8], rax; ret`.
const CPUTICKS_TAIL: &[u8] = &[0x48, 0xc1, 0xe2, 0x20, 0x48, 0x01, 0xd0, 0x48, 0x89, 0x44, 0x24, 0x08, 0xc3];

/// `xor eax, eax` and a five-byte NOP, which replace the first two of those instructions.
const RETURN_ZERO: &[u8] = &[0x31, 0xc0, 0x0f, 0x1f, 0x44, 0, 0];

/// The file from which Abseil reads the counter's frequency. Mainline Linux does not have it.
const FREQUENCY_PATH: &[u8] = b"/sys/devices/system/cpu/cpu0/tsc_freq_khz\0";

/// A file that contains a constant. Any positive number will do, because cycles are unrelated to virtual time.
const CONSTANT_PATH: &[u8] = b"/proc/sys/kernel/ngroups_max\0";

/// The number of bytes that are searched at a time.
const CHUNK_BYTES: u64 = 1 << 18;

/// Applies the patches for Go, Abseil and [`random_device`], as needed, to a new program. Returns false if the program is written
/// in Go and its code is not recognized.
pub(crate) fn hide_counter(process: u32) -> std::io::Result<bool> {
    let (mappings, memory) = (mappings(process), &open_memory(process)?);
    // The executable is mapped below the dynamic loader, and starts with its ELF headers. If it is a static PIE, the vDSO
    // is lower still.
    let Some(headers) = mappings.iter().find(|mapping| mapping.path.starts_with('/')) else {
        return Ok(true);
    };
    let mut page = [0; 4_096];
    memory.read_exact_at(&mut page, headers.start)?;
    let (in_code, pattern, replacement) = if is_go(&page) {
        (true, CPUTICKS_TAIL, RETURN_ZERO)
    } else {
        for code in mappings.iter().filter(|mapping| mapping.path == headers.path && mapping.is_executable) {
            random_device::patch(process, memory, code)?;
        }
        (false, FREQUENCY_PATH, CONSTANT_PATH)
    };
    let mut segments =
        mappings.iter().filter(|mapping| mapping.path == headers.path && mapping.is_executable == in_code);
    match segments.find_map(|segment| find_all(memory, segment, pattern).next()) {
        Some(address) => memory.write_all_at(replacement, address).map(|()| true),
        None => Ok(!in_code),
    }
}

/// Returns the addresses at which `pattern` occurs in `mapping`. The search stops at the first unreadable chunk.
pub(crate) fn find_all(memory: &File, mapping: &Mapping, pattern: &[u8]) -> impl Iterator<Item = u64> {
    let mut chunk = Vec::new();
    let search = move |start: u64| {
        // Chunks overlap, because the pattern may cross a boundary.
        chunk.resize((mapping.end - start).min(CHUNK_BYTES + pattern.len() as u64 - 1) as usize, 0);
        memory.read_exact_at(&mut chunk, start).ok()?;
        Some(memmem::find_iter(&chunk, pattern).map(|offset| start + offset as u64).collect::<Vec<_>>())
    };
    (mapping.start..mapping.end).step_by(CHUNK_BYTES as usize).map_while(search).flatten()
}

/// Returns whether `page`, the first page of an executable, belongs to a Go program.
pub(crate) fn is_go(page: &[u8]) -> bool {
    memmem::find(page, GO_NOTE).is_some()
}
