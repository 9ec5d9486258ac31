//! Lists directories in an order that depends on the seed, and not on the real file system.

use std::ffi::OsStr;
use std::fs::{self, File, FileType};
use std::os::unix::ffi::{OsStrExt as _, OsStringExt as _};
use std::os::unix::fs::{DirEntryExt as _, MetadataExt as _};
use std::path::Path;

use nix::errno::Errno;
use nix::unistd::{Whence, lseek};

use super::dispatch::{Context, Outcome};
use super::paths::{Location, Place};
use super::real_files::{proc_fd_path, to_errno};
use crate::linux::arguments::{Fd, Pointer};
use crate::linux::syscalls::Decision::PassThrough;
use crate::linux::syscalls::succeed;

/// The number of recent listings that are kept, and the maximum number of entries in each. A directory position encodes the
/// number of a listing and an index into it. These limits keep it below 2^31, so that every file system accepts it.
const MAX_LISTINGS: u64 = 2_047;
const MAX_ENTRIES: u64 = 1 << 20;

/// The name, type and virtual inode of each entry of a directory.
pub(super) type Listing = Vec<(Vec<u8>, u8, u64)>;

/// Returns a hash of a name that is the same in every build.
pub(super) fn hash_name(salt: u64, name: &[u8]) -> u64 {
    name.iter().fold(salt, |hash, byte| {
        (hash.rotate_left(29) ^ u64::from(*byte)).wrapping_mul(0x9e37_79b9_7f4a_7c15)
    })
}

impl Context<'_> {
    /// Handles `getdents64` and `getdents`.
    ///
    /// A reader sees a snapshot of the directory, taken at the reader's first call. The file offset identifies the snapshot
    /// and an index into it.
    pub(crate) fn list_directory(&mut self, fd: Fd, output: Pointer, capacity: u32) -> Outcome {
        let directory = self.file(fd)?;
        let Location { path, place, .. } = self.host.locate_file(&directory);
        if place == Place::Outside {
            return Ok(PassThrough);
        }
        let mut position = lseek(&directory, 0, Whence::SeekCur)?.cast_unsigned();
        if position == 0 {
            let listing = if place == Place::System {
                let names =
                    [".", ".."].map(str::to_owned).into_iter().chain(self.list_system_directory(&path));
                let describe = |name: String| {
                    let kind = self
                        .system_entry(&path.join(&name))
                        .map_or(libc::DT_DIR, |entry| (entry.mode() >> 12) as u8);
                    (name.into_bytes(), kind, 1)
                };
                names.map(describe).collect()
            } else {
                self.list(&directory, &path).map_err(to_errno)?
            };
            let guest = &mut self.program.guest;
            let next = guest.last_listing % MAX_LISTINGS + 1;
            guest.last_listing = (next..=MAX_LISTINGS)
                .chain(1..next)
                .find(|number| !guest.unfinished_listings.contains(number))
                .unwrap_or(next);
            guest.unfinished_listings.insert(guest.last_listing);
            guest.listings.insert(guest.last_listing, listing);
            position = guest.last_listing * MAX_ENTRIES;
        }
        let (listing, mut bytes) = (self.program.guest.listings.get(&(position / MAX_ENTRIES)), Vec::new());
        for (name, kind, inode) in listing.into_iter().flatten().skip((position % MAX_ENTRIES) as usize) {
            // A `linux_dirent64` consists of the inode, the next position, its own length, the type and the name. A
            // `linux_dirent` has the type in its last byte instead.
            let length = (name.len() + 20).next_multiple_of(8);
            let end = bytes.len() + length;
            if end > capacity as usize {
                // A result of 0 would mean the end of the directory.
                if bytes.is_empty() {
                    return Err(Errno::EINVAL);
                }
                break;
            }
            position += 1;
            bytes.extend([*inode, position].map(u64::to_ne_bytes).as_flattened());
            bytes.extend((length as u16).to_ne_bytes());
            let kind_offset = if self.call.number == libc::SYS_getdents { end - 1 } else { bytes.len() };
            bytes.extend(name);
            bytes.resize(end - 1, 0);
            bytes.insert(kind_offset, *kind);
        }
        if bytes.is_empty() {
            self.program.guest.unfinished_listings.remove(&(position / MAX_ENTRIES));
        }
        output.write(&bytes)?;
        lseek(&directory, position.cast_signed(), Whence::SeekSet)?;
        Ok(succeed(bytes.len() as i64))
    }

    /// Returns `.`, `..` and the other entries of a directory, which are in hash order, as on ext4.
    fn list(&mut self, directory: &File, path: &Path) -> std::io::Result<Listing> {
        let dirent_type = |kind: FileType| match () {
            () if kind.is_dir() => libc::DT_DIR,
            () if kind.is_file() => libc::DT_REG,
            () if kind.is_symlink() => libc::DT_LNK,
            () => libc::DT_UNKNOWN,
        };
        let inode = directory.metadata()?.ino();
        let mut entries = vec![(b".".to_vec(), libc::DT_DIR, inode), (b"..".to_vec(), libc::DT_DIR, inode)];
        for entry in fs::read_dir(proc_fd_path(directory))? {
            let entry = entry?;
            entries.push((entry.file_name().into_vec(), dirent_type(entry.file_type()?), entry.ino()));
        }
        anachron_sorted::by_cached_key(&mut entries[2..], |(name, ..)| {
            hash_name(self.host.listing_salt.unwrap_or(0), name)
        });
        let (disk, root) = (&mut self.host.disk, self.host.root.as_ref());
        let inside = root.and_then(|root| Some((root, root.path_of(path)?)));
        entries.retain_mut(|(name, _, inode)| {
            let number = match &inside {
                Some((root, directory)) => root.listed_inode(directory, OsStr::from_bytes(name), disk),
                None => Some(disk.inode(*inode).number),
            };
            number.map(|number| *inode = number).is_some()
        });
        Ok(entries)
    }
}
