//! Handles the calls that describe files, so that a host's disk looks the same in every run and on every file system.

use std::fs::{self, FileType};
use std::os::unix::ffi::{OsStrExt as _, OsStringExt as _};
use std::os::unix::fs::DirEntryExt as _;
use std::path::Path;

use nix::errno::Errno;
use nix::sys::stat::{fstat, lstat, stat};
use nix::unistd::{Whence, lseek};

use super::paths::{CWD, LastLink, proc_fd_path, read_path};
use super::system::USER_ID;
use super::{DATA_DIRECTORY, HostState};
use crate::Supervisor;
use crate::linux::kernel::Syscall;
use crate::linux::memory;
use crate::linux::syscalls::{CONTINUE, Decision, fail, succeed};

const BLOCK_BYTES: u64 = 4_096;

/// The number of recent listings that are kept, and the maximum number of entries in each. A directory position encodes the
/// number of a listing and an index into it. These limits keep it below 2^31, so that every file system accepts it.
const MAX_LISTINGS: u64 = 2_047;
const MAX_ENTRIES: u64 = 1 << 20;

/// The name, type and real inode of each entry of a directory.
pub(super) type Listing = Vec<(Vec<u8>, u8, u64)>;

impl Supervisor {
    /// Handles `stat` and its variants.
    pub(super) fn stat(&mut self, host: &mut HostState, call: &Syscall) -> Result<Decision, Errno> {
        let Syscall { thread, number, args: [a, b, c, flags, ..], .. } = *call;
        let (base, path, output, follows) = match number {
            libc::SYS_fstat => (a, None, b, true),
            libc::SYS_newfstatat => (a, Some(b), c, flags as i32 & libc::AT_SYMLINK_NOFOLLOW == 0),
            _ => (CWD, Some(a), b, number == libc::SYS_stat),
        };
        let path = path.map(|address| read_path(thread, address)).transpose()?.unwrap_or_default();
        let stat = if path.as_os_str().is_empty() {
            let file = self.duplicate_fd(thread, base)?;
            if !host.is_on_disk(&file) {
                return Ok(CONTINUE);
            }
            fstat(&file)?
        } else {
            let location =
                host.locate(thread, base, &path, if follows { LastLink::Follow } else { LastLink::Keep });
            if path == Path::new("/proc/self") {
                // Report this link as a directory, to be consistent with `read_link`.
                stat(host.disk.root())?
            } else if location.is_on_disk {
                lstat(&location.path)?
            } else if let Some(private) = host.shared_memory_path(&location.path) {
                lstat(&private)?
            } else {
                return Ok(CONTINUE);
            }
        };
        let inode = *host.disk.inode(stat.st_ino);
        let is_directory = stat.st_mode & libc::S_IFMT == libc::S_IFDIR;
        let (links, size) = if is_directory {
            (1, BLOCK_BYTES)
        } else {
            (host.disk.link_count(&stat), stat.st_size.cast_unsigned())
        };
        let (user, time) =
            (u64::from(USER_ID), [inode.modified / 1_000_000_000, inode.modified % 1_000_000_000]);
        let fields = [
            1,
            inode.number,
            links,
            u64::from(stat.st_mode) | user << 32,
            user,
            0,
            size,
            BLOCK_BYTES,
            size.div_ceil(512),
        ];
        memory::write_words(thread, output, &[&fields[..], &time, &time, &time, &[0; 3]].concat())?;
        Ok(succeed(0))
    }

    /// Handles `getdents64`. Entries are sorted by name.
    ///
    /// A reader sees a snapshot of the directory, taken at the reader's first call. The file offset identifies the snapshot
    /// and an index into it.
    pub(super) fn list_directory(&mut self, host: &mut HostState, call: &Syscall) -> Result<Decision, Errno> {
        let directory = self.duplicate_fd(call.thread, call.args[0])?;
        if !host.is_on_disk(&directory) {
            return Ok(CONTINUE);
        }
        let mut position = lseek(&directory, 0, Whence::SeekCur)?.cast_unsigned();
        if position == 0 {
            let listing =
                list(&proc_fd_path(&directory), fstat(&directory)?.st_ino).map_err(|_| Errno::ENOTDIR)?;
            self.guest.last_listing = self.guest.last_listing % MAX_LISTINGS + 1;
            self.guest.listings.insert(self.guest.last_listing, listing);
            position = self.guest.last_listing * MAX_ENTRIES;
        }
        let (listing, mut bytes) = (self.guest.listings.get(&(position / MAX_ENTRIES)), Vec::new());
        for (name, kind, inode) in listing.into_iter().flatten().skip((position % MAX_ENTRIES) as usize) {
            // A `linux_dirent64` consists of the inode, the next position, its own length, the type and the name.
            let length = (name.len() + 20).next_multiple_of(8);
            let end = bytes.len() + length;
            if end > call.args[2] as u32 as usize {
                // A result of 0 would mean the end of the directory.
                if bytes.is_empty() {
                    return Ok(fail(Errno::EINVAL));
                }
                break;
            }
            position += 1;
            bytes.extend([host.disk.inode(*inode).number, position].map(u64::to_ne_bytes).as_flattened());
            bytes.extend([&(length as u16).to_ne_bytes()[..], &[*kind], name].concat());
            bytes.resize(end, 0);
        }
        memory::write(call.thread, call.args[1], &bytes)?;
        lseek(&directory, position.cast_signed(), Whence::SeekSet)?;
        Ok(succeed(bytes.len() as i64))
    }
}

impl HostState {
    /// Handles `getcwd`.
    pub(super) fn working_directory(&self, call: &Syscall) -> Result<Decision, Errno> {
        let real = self.locate(call.thread, CWD, Path::new("."), LastLink::Keep).path;
        let Some(path) = self.virtual_path(&real) else { return Ok(CONTINUE) };
        let bytes = [path.as_os_str().as_bytes(), &[0]].concat();
        if bytes.len() as u64 > call.args[1] {
            return Ok(fail(Errno::ERANGE));
        }
        memory::write(call.thread, call.args[0], &bytes)?;
        Ok(succeed(bytes.len() as i64))
    }

    /// Handles `readlink` and `readlinkat`, which must not reveal the real path of the disk.
    pub(super) fn read_link(&self, call: &Syscall) -> Result<Decision, Errno> {
        let args = &call.args[usize::from(call.number == libc::SYS_readlinkat)..];
        let path = read_path(call.thread, args[0])?;
        // Pretend that the components of `DATA_DIRECTORY` are not links, so that `realpath` leaves it unchanged.
        if path.is_absolute() && Path::new(DATA_DIRECTORY).starts_with(&path) {
            return Ok(fail(Errno::EINVAL));
        }
        let real = path
            .strip_prefix("/proc/self")
            .map(|link| Path::new("/proc").join(call.thread.to_string()).join(link));
        let Some(target) = real.ok().and_then(|link| self.virtual_path(&fs::read_link(link).ok()?)) else {
            return Ok(CONTINUE);
        };
        let bytes = target.as_os_str().as_bytes();
        let length = bytes.len().min(args[2] as usize);
        memory::write(call.thread, args[1], &bytes[..length])?;
        Ok(succeed(length as i64))
    }
}

/// Returns the entries of a directory, including `.` and `..`, sorted by name.
fn list(directory: &Path, inode: u64) -> std::io::Result<Listing> {
    let dirent_type = |kind: FileType| match () {
        () if kind.is_dir() => libc::DT_DIR,
        () if kind.is_file() => libc::DT_REG,
        () if kind.is_symlink() => libc::DT_LNK,
        () => libc::DT_UNKNOWN,
    };
    let mut entries = vec![(b".".to_vec(), libc::DT_DIR, inode), (b"..".to_vec(), libc::DT_DIR, inode)];
    for entry in fs::read_dir(directory)? {
        let entry = entry?;
        entries.push((entry.file_name().into_vec(), dirent_type(entry.file_type()?), entry.ino()));
    }
    entries.sort();
    Ok(entries)
}
