//! Makes C++'s `std::random_device` ask the kernel, instead of using the `rdseed` or `rdrand` instruction.
//!
//! libstdc++ uses those only if `cpuid` names Intel or AMD as the vendor. The function that checks this is found by its
//! reference to `/dev/urandom`, and the vendor names that it compares with are overwritten in memory.

use std::fs::{self, File};
use std::ops::RangeInclusive;
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::fs::{FileExt as _, MetadataExt as _};
use std::path::Path;
use std::sync::{Mutex, PoisonError};

use anachron_sorted::SortedMap;

use crate::linux::cycles::find_all;
use crate::linux::proc::{Mapping, mappings, open_memory};

/// The first four bytes of `GenuineIntel` and `AuthenticAMD`.
const VENDORS: [&[u8]; 2] = [b"Genu", b"Auth"];

const DEVICE: [u8; 13] = *b"/dev/urandom\0";

/// An upper bound on the size of the function.
const FUNCTION_BYTES: u64 = 2_048;

const LIBRARY: &str = "libstdc++.so";

/// The lengths of the read with which a dynamic loader gets the headers of a library.
pub(crate) const HEADER_READ_BYTES: RangeInclusive<u64> = 800..=1_000;

/// The length, inode, change time and offset of a file's code. The device would differ in every host's root.
type CodeKey = (u64, u64, [i64; 2], u64);

/// The offsets of the vendor names in the code that has been searched.
static SITES: Mutex<SortedMap<CodeKey, Vec<u64>>> = Mutex::new(SortedMap::new());

/// Patches a segment of code, if it contains `std::random_device`.
pub(crate) fn patch(process: u32, memory: &File, code: &Mapping) -> std::io::Result<()> {
    let search = || -> Vec<u64> {
        let names = VENDORS.into_iter().flat_map(|vendor| find_all(memory, code, vendor));
        names
            .filter(|address| is_vendor_check(memory, code, *address))
            .map(|address| address - code.start)
            .collect()
    };
    let offsets = fs::metadata(format!("/proc/{process}/root{}", code.path)).map_or_else(
        |_| search(),
        |file| {
            let key = (file.len(), file.ino(), [file.ctime(), file.ctime_nsec()], code.offset);
            SITES.lock().unwrap_or_else(PoisonError::into_inner).entry(key).or_insert_with(search).clone()
        },
    );
    offsets.into_iter().try_for_each(|offset| memory.write_all_at(b"None", code.start + offset))
}

/// Returns whether `address` holds the operand of a comparison, near both a `cpuid` and a reference to the device.
fn is_vendor_check(memory: &File, code: &Mapping, address: u64) -> bool {
    let start = address.saturating_sub(FUNCTION_BYTES).max(code.start);
    let mut bytes = vec![0; ((address + FUNCTION_BYTES).min(code.end) - start) as usize];
    let loads_device = |(instruction, end): (&[u8], u64)| {
        // lea register, [rip + distance]
        let [0x48 | 0x4c, 0x8d, modrm, a, b, c, d] = *instruction else { return false };
        let (mut text, target) =
            ([0; DEVICE.len()], end.wrapping_add_signed(i32::from_le_bytes([a, b, c, d]).into()));
        modrm & 0xc7 == 5 && memory.read_exact_at(&mut text, target).is_ok() && text == DEVICE
    };
    memory.read_exact_at(&mut bytes, start).is_ok()
        && matches!(bytes[..(address - start) as usize], [.., 0x81, 0xf8..=0xff] | [.., 0x3d])
        && bytes.windows(2).any(|instruction| instruction == [0x0f, 0xa2])
        && bytes.windows(7).zip(start + 7..).any(loads_device)
}

/// Patches the shared library once a process has mapped it, which is a few intercepted calls after it has read its headers.
#[derive(Clone, Copy, Default)]
pub(crate) struct LibraryPatch {
    attempts_left: u8,
}

impl LibraryPatch {
    pub(crate) fn on_read(&mut self, path: &Path) {
        if path.file_name().is_some_and(|name| name.as_bytes().starts_with(LIBRARY.as_bytes())) {
            self.attempts_left = 16;
        }
    }

    pub(crate) fn retry(&mut self, process: u32) {
        let Some(left) = self.attempts_left.checked_sub(1) else { return };
        self.attempts_left = left;
        for code in
            mappings(process).iter().filter(|mapping| mapping.is_executable && mapping.path.contains(LIBRARY))
        {
            self.attempts_left = 0;
            // This fails only if the process has been killed.
            let _ = open_memory(process).and_then(|memory| patch(process, &memory, code));
        }
    }
}
