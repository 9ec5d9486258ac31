//! Reads and writes a program's memory at the addresses passed to its system calls.
//!
//! An invalid address gives `EFAULT`, as it does in the kernel.

use std::io::{IoSlice, IoSliceMut};

use nix::errno::Errno;
use nix::sys::uio::{RemoteIoVec, process_vm_readv, process_vm_writev};
use nix::unistd::Pid;

const SECOND: u64 = 1_000_000_000;

fn pid(thread: u32) -> Pid {
    Pid::from_raw(thread.cast_signed())
}

fn remote_range(address: u64, length: usize) -> [RemoteIoVec; 1] {
    [RemoteIoVec { base: usize::try_from(address).expect("64-bit addresses"), len: length }]
}

/// Fills `bytes` from the memory at `address`.
pub(crate) fn read_into(thread: u32, address: u64, bytes: &mut [u8]) -> Result<(), Errno> {
    let length = bytes.len();
    let read = process_vm_readv(pid(thread), &mut [IoSliceMut::new(bytes)], &remote_range(address, length))?;
    if read == length { Ok(()) } else { Err(Errno::EFAULT) }
}

/// Returns the contents of several ranges, each of which has an address and a length.
pub(crate) fn read_ranges(thread: u32, ranges: &[(u64, usize)]) -> Result<Vec<u8>, Errno> {
    let mut all = Vec::new();
    for ranges in ranges.chunks(libc::UIO_MAXIOV as usize) {
        let remote: Vec<_> =
            ranges.iter().flat_map(|&(address, length)| remote_range(address, length)).collect();
        let mut bytes = vec![0; remote.iter().map(|range| range.len).sum()];
        let length = process_vm_readv(pid(thread), &mut [IoSliceMut::new(&mut bytes)], &remote)?;
        all.extend(&bytes[..length]);
    }
    Ok(all)
}

pub(crate) fn read<const N: usize>(thread: u32, address: u64) -> Result<[u8; N], Errno> {
    let mut bytes = [0; N];
    read_into(thread, address, &mut bytes)?;
    Ok(bytes)
}

/// Reads a NUL-terminated path.
pub(crate) fn read_c_string(thread: u32, address: u64) -> Result<Vec<u8>, Errno> {
    const PAGE: u64 = 4_096;
    let mut text = Vec::new();
    while text.len() < 2 * PAGE as usize {
        // Most paths are short. No read crosses a page boundary, because the next page may be unmapped.
        let from = address + text.len() as u64;
        let mut chunk = vec![0; (PAGE - from % PAGE).min(256) as usize];
        read_into(thread, from, &mut chunk)?;
        if let Some(end) = chunk.iter().position(|byte| *byte == 0) {
            text.extend(&chunk[..end]);
            return Ok(text);
        }
        text.extend(chunk);
    }
    Err(Errno::ENAMETOOLONG)
}

pub(crate) fn write(thread: u32, address: u64, bytes: &[u8]) -> Result<(), Errno> {
    let written =
        process_vm_writev(pid(thread), &[IoSlice::new(bytes)], &remote_range(address, bytes.len()))?;
    if written == bytes.len() { Ok(()) } else { Err(Errno::EFAULT) }
}

pub(crate) fn read_u32(thread: u32, address: u64) -> Result<u32, Errno> {
    read(thread, address).map(u32::from_ne_bytes)
}

pub(crate) fn read_u64(thread: u32, address: u64) -> Result<u64, Errno> {
    read(thread, address).map(u64::from_ne_bytes)
}

/// The unit of the second field of a `timespec` or `timeval`, in nanoseconds.
#[derive(Clone, Copy)]
pub(crate) enum Resolution {
    Nanoseconds = 1,
    Microseconds = 1_000,
}

/// Reads a `timespec` or `timeval` and converts it to nanoseconds.
pub(crate) fn read_time(thread: u32, address: u64, resolution: Resolution) -> Result<u64, Errno> {
    let bytes: [u8; 16] = read(thread, address)?;
    let [seconds, rest] = [0, 1].map(|field| u64::from_ne_bytes(bytes.as_chunks().0[field]));
    // Linux accepts more than a million microseconds in some calls.
    let is_too_large = matches!(resolution, Resolution::Nanoseconds) && rest >= SECOND;
    if seconds.cast_signed() < 0 || rest.cast_signed() < 0 || is_too_large {
        return Err(Errno::EINVAL);
    }
    Ok(seconds.saturating_mul(SECOND).saturating_add(rest.saturating_mul(resolution as u64)))
}

pub(crate) fn write_time(thread: u32, address: u64, time: u64, resolution: Resolution) -> Result<(), Errno> {
    write_words(thread, address, &[time / SECOND, time % SECOND / resolution as u64])
}

/// Writes a structure whose fields are 64-bit words.
pub(crate) fn write_words(thread: u32, address: u64, words: &[u64]) -> Result<(), Errno> {
    write(thread, address, &words.iter().flat_map(|word| word.to_ne_bytes()).collect::<Vec<_>>())
}

/// Copies `bytes` to a buffer, as `getsockname` does: `length` points to the buffer's capacity, which is overwritten with the
/// full length of `bytes`. Does nothing if `address` is null.
pub(crate) fn write_sized(thread: u32, address: u64, length: u64, bytes: &[u8]) -> Result<(), Errno> {
    if address == 0 {
        return Ok(());
    }
    let capacity = read_u32(thread, length)? as usize;
    write(thread, address, &bytes[..bytes.len().min(capacity)])?;
    write(thread, length, &(bytes.len() as u32).to_ne_bytes())
}
