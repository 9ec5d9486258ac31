//! Lists the functions of a loaded program, from tables that stripped programs have too.

use std::collections::BTreeSet;

use anachron_sorted::SortedSet;
use memchr::memmem;

/// The top-level directories of Go's standard library, except `go`, with which domain names also start.
const GO_LIBRARY: &str = "archive bufio bytes cmp compress container context crypto database debug embed encoding errors \
    expvar flag fmt hash html image index internal io iter log maps math mime net os path plugin reflect regexp runtime \
    slices sort strconv strings sync syscall testing text time type unicode unique vendor weak";

/// A function, which extends to the next one.
#[derive(Clone, Copy)]
pub(crate) struct Function {
    pub(crate) address: u64,
    /// Whether it belongs to Go's runtime or standard library.
    pub(crate) is_library: bool,
}

pub(crate) fn u64_at(bytes: &[u8], offset: usize) -> Option<u64> {
    Some(u64::from_le_bytes(*bytes.get(offset..)?.first_chunk()?))
}

fn u32_at(bytes: &[u8], offset: usize) -> Option<u32> {
    Some(u32::from_le_bytes(*bytes.get(offset..)?.first_chunk()?))
}

/// Reads the index of the unwind tables of an ELF image that is loaded at `base`.
pub(crate) fn from_unwind_index(
    headers: &[u8],
    base: u64,
    read: impl Fn(u64, u64) -> Option<Vec<u8>>,
) -> Option<Vec<Function>> {
    let (table, count) = (u64_at(headers, 32)? as usize, u64_at(headers, 56)? as u16);
    // Returns the address and size of the first segment of a type.
    let segment = |kind: u32| {
        let mut segments = (0..usize::from(count)).map(|index| table + 56 * index);
        let header = segments.find(|header| u32_at(headers, *header) == Some(kind))?;
        Some((u64_at(headers, header + 16)?, u64_at(headers, header + 40)?))
    };
    let (address, size) = segment(libc::PT_GNU_EH_FRAME)?;
    let address = base + address.checked_sub(segment(libc::PT_LOAD)?.0 & !0xfff)?;
    let index = read(address, size.min(1 << 24))?;
    // All common linkers use this version and these encodings. A pointer and a count follow, and then pairs
    // of offsets from the start of the index: to a function and to its unwind entry.
    let (pairs, _) = index.strip_prefix(&[1, 0x1b, 0x03, 0x3b])?.get(8..)?.as_chunks::<8>();
    let to_function = |pair: &[u8; 8]| Function {
        address: address.wrapping_add_signed((u64::from_le_bytes(*pair) as i32).into()),
        is_library: false,
    };
    Some(pairs.iter().map(to_function).collect())
}

/// Reads the unwind tables of an ELF file that is not position-independent. GCC gives a static one no index.
pub(crate) fn from_unwind_tables(file: &[u8]) -> Option<Vec<Function>> {
    let (table, counts) = (u64_at(file, 40)? as usize, u32_at(file, 60)? as usize);
    let names = file.get(u64_at(file, table + 64 * (counts >> 16) + 24)? as usize..)?;
    let is_wanted =
        |header: &usize| Some(names.get(u32_at(file, *header)? as usize..)?.starts_with(b".eh_frame\0"));
    let header = (0..counts & 0xffff)
        .map(|index| table + 64 * index)
        .find(|header| is_wanted(header) == Some(true))?;
    let [address, start, size] = [16, 24, 32].map(|field| u64_at(file, header + field));
    let (entries, mut offset, mut addresses) =
        (file.get(start? as usize..)?.get(..size? as usize)?, 0, BTreeSet::new());
    // An entry has its length, a field that is zero unless it describes a function, and the distance to that function.
    while let Some(length @ 1..) = u32_at(entries, offset) {
        if u32_at(entries, offset + 4)? != 0 {
            let distance = u32_at(entries, offset + 8)?.cast_signed();
            addresses.insert((address? + offset as u64 + 8).wrapping_add_signed(distance.into()));
        }
        offset += 4 + length as usize;
    }
    Some(addresses.into_iter().map(|address| Function { address, is_library: false }).collect())
}

/// Searches a segment for the function table of Go 1.18 or later (`pcHeader` in `runtime/symtab.go`).
///
/// The table's addresses are relative to a base that not every version records. It is derived from `known`, the addresses of
/// some of the functions.
pub(crate) fn from_go_table(segment: &[u8], known: &[u64]) -> Option<Vec<Function>> {
    let library: SortedSet<&[u8]> = GO_LIBRARY.split(' ').map(str::as_bytes).collect();
    let parse = |table: &[u8]| {
        let field = |index: usize| u64_at(table, 8 * index).map(|value| value as usize);
        let (count, names, entries) = (field(1)?, table.get(field(4)?..)?, table.get(field(8)?..)?);
        let function = |index: usize| {
            let name =
                names.get(u32_at(entries, u32_at(entries, 8 * index + 4)? as usize + 4)? as usize..)?;
            let end = name.iter().position(|byte| b"./:\0".contains(byte))?;
            // The runtime's assembly has names without a package.
            let is_library = name[end] == 0 || library.contains(&name[..end]);
            Some(Function { address: u32_at(entries, 8 * index)?.into(), is_library })
        };
        let mut functions: Vec<Function> = (0..count).map(function).collect::<Option<_>>()?;
        let has = |offset: u64| functions.binary_search_by_key(&offset, |function| function.address).is_ok();
        let fits = |base: &u64| known.iter().take(64).all(|address| has(address.wrapping_sub(*base)));
        let base =
            functions.iter().filter_map(|first| known.first()?.checked_sub(first.address)).find(fits)?;
        for function in &mut functions {
            function.address += base;
        }
        Some(functions)
    };
    // The header starts with the version's magic number, two zeros, and the sizes of an instruction and a pointer.
    memmem::find_iter(segment, b"\xff\xff\xff\0\0\x01\x08")
        .filter_map(|offset| segment.get(offset.checked_sub(1)?..))
        .filter(|table| (0xf0..0xfa).contains(&table[0]))
        .find_map(parse)
}
