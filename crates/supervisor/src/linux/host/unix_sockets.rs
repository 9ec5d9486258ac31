//! Confines named Unix sockets to their host.
//!
//! A socket whose path is on the host's disk or in its root is left to the kernel. Any other name is replaced with an abstract one that is
//! private to the host, so that hosts neither collide nor reach the real machine's services. A path also gets a
//! [private file](Place::Private), on which calls such as `chmod` and `unlink` act.

use std::ffi::OsStr;
use std::fs::{self, File, Permissions};
use std::hash::{DefaultHasher, Hash, Hasher as _};
use std::os::fd::{AsRawFd as _, RawFd};
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};

use anachron_sorted::SortedMap;
use nix::errno::Errno;
use nix::fcntl::{FcntlArg, OFlag, fcntl};
use nix::sys::socket::{UnixAddr, bind};
use nix::sys::stat::{Mode, SFlag, lstat, mknod};

use super::dispatch::{Context, Outcome};
use super::file_calls::status_flags;
use super::paths::{LastLink, Location, Place};
use super::real_files::to_errno;
use super::transfer_calls::Source;
use crate::linux::arguments::{CWD, Pointer};
use crate::linux::buffers;
use crate::linux::proc::umask;
use crate::linux::syscalls::Decision::{self, PassThrough};
use crate::linux::syscalls::succeed;

/// The names that programs have bound outside the disk since the host booted.
#[derive(Default)]
pub(super) struct UnixNames {
    /// The private file of each path.
    files: SortedMap<PathBuf, PathBuf>,
    /// The `sun_path` that each real abstract name stands for.
    originals: SortedMap<Vec<u8>, Vec<u8>>,
}

impl UnixNames {
    /// Returns the private file for a path, unless it has been removed.
    pub(super) fn file(&self, path: &Path) -> Option<PathBuf> {
        self.files.get(path).filter(|file| file.exists()).cloned()
    }
}

impl Context<'_> {
    /// Reads the `sun_path` of a `sockaddr_un`, and resolves it unless it is abstract.
    fn read_unix_name(
        &self,
        address: Pointer,
        length: u32,
        last: LastLink,
    ) -> Result<(Vec<u8>, Option<Location>), Errno> {
        let bytes = address.read_bytes((length as usize).min(size_of::<libc::sockaddr_un>()))?;
        let name = bytes.get(2..).ok_or(Errno::EINVAL)?;
        Ok(match name.split(|byte| *byte == 0).next().unwrap_or_default() {
            [] => (name.to_vec(), None),
            path => {
                ([path, &[0]].concat(), Some(self.locate(CWD, Path::new(OsStr::from_bytes(path)), last)?))
            }
        })
    }

    fn private_name(&self, key: impl Hash) -> Vec<u8> {
        let mut hasher = DefaultHasher::new();
        (self.host.disk.root(), key).hash(&mut hasher);
        format!("anachron-{:016x}", hasher.finish()).into()
    }

    fn name_of_private_file(&mut self, path: &Path) -> Result<Vec<u8>, Errno> {
        let number = self.host.disk.inode(lstat(path)?.st_ino).number;
        Ok(self.private_name(number))
    }

    /// Returns the real address for a destination, or `None` if it is on the disk.
    fn unix_destination(&mut self, address: Pointer, length: u32) -> Result<Option<UnixAddr>, Errno> {
        let real = match self.read_unix_name(address, length, LastLink::Follow)? {
            (_, Some(Location { place: Place::Disk | Place::Memory, .. })) => return Ok(None),
            (_, Some(Location { place: Place::Private, path, .. })) => self.name_of_private_file(&path)?,
            (_, Some(_)) => return Err(Errno::ENOENT),
            // `recvfrom` returns real names.
            (name, None)
                if name.get(1..).is_some_and(|real| self.host.unix_names.originals.contains_key(real)) =>
            {
                name[1..].to_vec()
            }
            (name, None) => self.private_name(name),
        };
        UnixAddr::new_abstract(&real).map(Some)
    }

    pub(super) fn bind_unix(&mut self, file: &File, address: Pointer, length: u32) -> Outcome {
        let (mut name, location) = self.read_unix_name(address, length, LastLink::Keep)?;
        let count = self.host.unix_names.originals.len();
        if name.is_empty() {
            name = format!("\0{count:05x}").into();
        }
        let real = match location.map(|location| self.host.move_to_disk(location)).transpose()? {
            Some(Location { place: Place::Source | Place::Memory, .. }) => return Ok(PassThrough),
            Some(Location { place: Place::Disk, path, .. }) => {
                return self.host.expect_creation(path).map(|()| PassThrough);
            }
            Some(Location { place, mut path, .. }) => {
                if place != Place::Private {
                    let private =
                        self.host.private_files.join(format!(".socket-{}", self.host.unix_names.files.len()));
                    let stand_in = self.host.unix_names.files.entry(path.clone()).or_insert(private);
                    path.clone_from(stand_in);
                }
                mknod(&path, SFlag::S_IFSOCK, Mode::S_IRWXU, 0).map_err(|_| Errno::EADDRINUSE)?;
                fs::set_permissions(&path, Permissions::from_mode(0o777 & !umask(self.call.thread)))
                    .map_err(to_errno)?;
                self.host.disk.forget_inode(lstat(&path)?.st_ino);
                self.name_of_private_file(&path)?
            }
            None => self.private_name(&name),
        };
        bind(file.as_raw_fd(), &UnixAddr::new_abstract(&real)?)?;
        self.host.unix_names.originals.insert(real, name);
        Ok(succeed(0))
    }

    pub(super) fn connect_unix(&mut self, file: &File, address: Pointer, length: u32) -> Outcome {
        let Some(destination) = self.unix_destination(address, length)? else { return Ok(PassThrough) };
        // The supervisor must not block if the backlog is full.
        let flags = status_flags(file)?;
        fcntl(file, FcntlArg::F_SETFL(flags | OFlag::O_NONBLOCK))?;
        let result = self.connect_as_caller(&destination);
        fcntl(file, FcntlArg::F_SETFL(flags))?;
        self.retry_if_full(file, result)
    }

    pub(super) fn send_unix(&mut self, file: File, source: &Source) -> Outcome {
        let destination = match buffers::peer_address(&self.call)? {
            (0, _) | (_, 0) => None,
            (address, length) => self.unix_destination(self.pointer(address), length as u32)?,
        };
        match self.send_as_caller(destination).transpose() {
            None => self.write_stream(file, source, false),
            Some(Err(Errno::EPIPE)) => self.fail_write(Errno::EPIPE),
            Some(result) => self.retry_if_full(&file, result),
        }
    }

    fn retry_if_full(&self, file: &File, result: Result<usize, Errno>) -> Outcome {
        match result {
            Err(Errno::EAGAIN) if self.may_block(file) => Ok(Decision::Spin),
            result => result.map(|count| succeed(count as i64)),
        }
    }

    /// Handles `getsockname` or `getpeername`, given that function.
    pub(super) fn unix_name(
        &self,
        file: &File,
        get: fn(RawFd) -> Result<UnixAddr, Errno>,
        address: Pointer,
        length: Pointer,
    ) -> Outcome {
        let original = get(file.as_raw_fd())
            .ok()
            .and_then(|real| self.host.unix_names.originals.get(real.as_abstract()?));
        let Some(name) = original else { return Ok(PassThrough) };
        address.write_sized(length, &[&[libc::AF_UNIX as u8, 0], &name[..]].concat()).map(|()| succeed(0))
    }
}
