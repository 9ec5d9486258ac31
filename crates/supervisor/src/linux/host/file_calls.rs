//! Handles the calls that open, control, resize and close files.

use std::fs::{self, File};
use std::os::unix::fs::FileExt as _;
use std::path::Path;

use nix::errno::Errno;
use nix::fcntl::{FcntlArg, OFlag, fcntl, open};
use nix::sys::stat::{Mode, fstat, lstat};
use rustix::fs::{MemfdFlags, memfd_create};

use super::dispatch::{Context, Outcome};
use super::paths::{LastLink, Location, Place, names_directory};
use super::real_files::{PAGE, entry_metadata, force_open, proc_fd_path, read_data, to_errno};
use super::reports::is_sanitizer_log;
use super::system::SystemEntry;
use super::{DATA_FD, LIFELINE_FD};
use crate::linux::arguments::{CWD, Fd, Pointer};
use crate::linux::file_owners::OWNER_COMMANDS;
use crate::linux::syscalls::Decision::PassThrough;
use crate::linux::syscalls::succeed;

/// The `fcntl` commands that wait for a lock or name its holder.
pub(crate) const LOCK_COMMANDS: &[i32] =
    &[libc::F_GETLK, libc::F_OFD_GETLK, libc::F_SETLKW, libc::F_OFD_SETLKW];
/// The `fcntl` commands that would make the kernel send signals, or choose them. The first is `F_SETSIG`.
pub(crate) const SIGNAL_COMMANDS: &[i32] = &[10, libc::F_NOTIFY, libc::F_SETLEASE];

pub(super) fn is_reserved(fd: Fd) -> bool {
    matches!(fd.0, DATA_FD | LIFELINE_FD)
}

pub(super) fn status_flags(file: &File) -> Result<OFlag, Errno> {
    fcntl(file, FcntlArg::F_GETFL).map(OFlag::from_bits_retain)
}

pub(super) fn is_writable(flags: OFlag) -> bool {
    flags.intersects(OFlag::O_WRONLY | OFlag::O_RDWR)
}

pub(super) fn file_type(stat: &libc::stat) -> u32 {
    stat.st_mode & libc::S_IFMT
}

impl Context<'_> {
    pub(crate) fn open(&mut self, base: Fd, name: Pointer, flags: OFlag, mode: u32) -> Outcome {
        let is_exclusive = flags.contains(OFlag::O_CREAT | OFlag::O_EXCL);
        let last =
            if is_exclusive || flags.contains(OFlag::O_NOFOLLOW) { LastLink::Keep } else { LastLink::Follow };
        let name = name.read_path()?;
        if flags.contains(OFlag::O_CREAT) && is_sanitizer_log(self.process()?, &name) {
            let stderr = self.file(Fd(libc::STDERR_FILENO))?;
            return self.return_file(stderr, flags.contains(OFlag::O_CLOEXEC));
        }
        let may_change = is_writable(flags) || flags.intersects(OFlag::O_CREAT | OFlag::O_TRUNC);
        let Location { path, place, is_redirected } = if may_change {
            self.locate_for_change(base, &name, last)?
        } else {
            self.locate(base, &name, last)?
        };
        if matches!(place, Place::Private | Place::Memory)
            && self.host.virtual_path(path.clone()) == Path::new(super::SDK_OUTPUT)
        {
            let real = self.host.reports.sdk_path()?;
            return self.open_on_behalf(
                &real,
                flags & (OFlag::O_ACCMODE | OFlag::O_CLOEXEC) | OFlag::O_APPEND,
                mode,
            );
        }
        if let Some(inside) = self.host.path_in_root(&path).filter(|_| !may_change && place != Place::Memory)
        {
            self.host.record_outside_access(&inside, false);
        }
        self.host.disk.trace_path("open", &path);
        match place {
            Place::Disk if flags.contains(OFlag::O_TMPFILE) => return Err(Errno::EOPNOTSUPP),
            Place::Disk if flags.contains(OFlag::O_PATH) || names_directory(&name) => {}
            Place::Disk if flags.contains(OFlag::O_CREAT) && entry_metadata(&path).is_none() => {
                self.host.expect_creation(path.clone())?;
            }
            Place::Disk => match lstat(&path) {
                Ok(stat)
                    if file_type(&stat) == libc::S_IFREG
                        && !is_exclusive
                        && !flags.contains(OFlag::O_DIRECTORY) =>
                {
                    // The kernel may skip these checks if the real user is root.
                    let writes = is_writable(flags) || flags.contains(OFlag::O_TRUNC);
                    if writes && stat.st_mode & 0o200 == 0
                        || !flags.contains(OFlag::O_WRONLY) && stat.st_mode & 0o400 == 0
                    {
                        return Err(Errno::EACCES);
                    } else if flags.contains(OFlag::O_TRUNC) {
                        self.host.disk.expect_truncation(&path, &stat);
                    }
                }
                _ => {}
            },
            Place::Private if lstat(&path).is_err() => {
                let outcome = self.open_on_behalf(&path, flags, mode)?;
                self.host.disk.forget_inode(lstat(&path)?.st_ino);
                return Ok(outcome);
            }
            Place::Private | Place::Source | Place::Memory => {}
            Place::System => {
                return match self.system_entry(&path).ok_or(Errno::ENOENT)? {
                    SystemEntry::Text(text) => self.open_text(&text, flags),
                    SystemEntry::Link(_) if !is_redirected => Ok(PassThrough),
                    SystemEntry::Link(real) | SystemEntry::Real(real) => {
                        self.open_on_behalf(&real, flags, mode)
                    }
                    SystemEntry::Directory => {
                        let real = self.host.system_directories.join(path.strip_prefix("/").unwrap_or(&path));
                        fs::create_dir_all(&real).map_err(to_errno)?;
                        self.open_on_behalf(&real, flags, mode)
                    }
                };
            }
            Place::Outside => match self.host.configuration_file(&path) {
                Some(text) => return self.open_text(&text, flags),
                None => self.host.record_outside_access(&path, may_change),
            },
        }
        if is_redirected { self.open_on_behalf(&path, flags, mode) } else { Ok(PassThrough) }
    }

    /// Opens a file that the kernel would not find by the program's name for it.
    fn open_on_behalf(&self, path: &Path, flags: OFlag, mode: u32) -> Outcome {
        // Seccomp cannot install an `O_PATH` descriptor, and opening a pipe must not block the supervisor.
        let own_flags = flags.difference(OFlag::O_PATH) | OFlag::O_CLOEXEC | OFlag::O_NONBLOCK;
        let path = &self.host.view(path);
        let is_new = lstat(path).is_err();
        let file = open(path, own_flags, Mode::S_IRWXU)?;
        fcntl(&file, FcntlArg::F_SETFL(flags))?;
        if is_new {
            let mode = mode & !crate::linux::proc::umask(self.call.thread);
            nix::sys::stat::fchmod(&file, Mode::from_bits_truncate(mode))?;
        }
        self.return_file(file, flags.contains(OFlag::O_CLOEXEC))
    }

    fn open_text(&self, text: &str, flags: OFlag) -> Outcome {
        if flags.contains(OFlag::O_DIRECTORY) {
            return Err(Errno::ENOTDIR);
        }
        let file = File::from(memfd_create("system", MemfdFlags::CLOEXEC).map_err(|_| Errno::EMFILE)?);
        file.write_all_at(text.as_bytes(), 0).map_err(to_errno)?;
        self.return_file(file, flags.contains(OFlag::O_CLOEXEC))
    }

    pub(crate) fn close(&mut self, fd: Fd) -> Outcome {
        if is_reserved(fd) { Err(Errno::EBADF) } else { self.release_fd(fd) }
    }

    /// Handles `dup2` and `dup3`.
    pub(crate) fn replace_fd(&mut self, fd: Fd) -> Outcome {
        if is_reserved(fd) {
            return Err(self.host.unsupported("file descriptors 1000 and 1001", Errno::EBUSY));
        }
        self.release_fd(fd)
    }

    /// Handles `fcntl`.
    pub(crate) fn control_file(&mut self, fd: Fd, command: i32, argument: Pointer) -> Outcome {
        match command {
            _ if is_reserved(fd) => Err(Errno::EBADF),
            _ if LOCK_COMMANDS.contains(&command) => self.lock_range(fd, command, argument),
            _ if OWNER_COMMANDS.contains(&command) => self.control_owner(fd, command, argument),
            _ if SIGNAL_COMMANDS.contains(&command) && argument.address() as i32 != 0
                || command == libc::F_SETLEASE =>
            {
                Err(self.host.unsupported("leases, `F_NOTIFY` and `F_SETSIG`", Errno::EINVAL))
            }
            _ => Ok(PassThrough),
        }
    }

    /// Handles `ioctl`.
    pub(crate) fn control_device(&mut self, fd: Fd, request: u32, argument: Pointer) -> Outcome {
        let (file, socket) = self.socket(fd)?;
        match (request >> 8 & 0xff, socket) {
            (0x89, _) if (0x8901..=0x8904).contains(&request) => {
                self.control_socket_owner(fd, request, argument)
            }
            (0x89, _) => self.describe_interface(request, argument),
            (0x54, Some(id)) => self.count_queued_bytes(id, &file, request, argument),
            // Terminals, and the generic requests such as `FIONREAD`.
            (0x54, None) => Ok(PassThrough),
            // Cloning extents, for example, would change a file without the disk's knowledge. Not every file system can.
            _ if matches!(file_type(&fstat(file)?), libc::S_IFREG | libc::S_IFDIR) => Err(Errno::EOPNOTSUPP),
            _ => Err(self.host.unsupported("device-specific `ioctl` requests", Errno::ENOTTY)),
        }
    }

    pub(crate) fn truncate_path(&mut self, name: Pointer, size: i64) -> Outcome {
        let (size, name) = (u64::try_from(size).map_err(|_| Errno::EINVAL)?, name.read_path()?);
        let Location { path, place, .. } = self.locate_for_change(CWD, &name, LastLink::Follow)?;
        if place == Place::Private {
            self.check_growth(&lstat(&path)?, size)?;
            return nix::unistd::truncate(&path, size.cast_signed()).map(|()| succeed(0));
        } else if place != Place::Disk && self.host.root.is_some() {
            return Ok(PassThrough);
        } else if place != Place::Disk {
            self.host.record_outside_access(&self.host.virtual_path(path), true);
            return Ok(PassThrough);
        }
        let stat = lstat(&path)?;
        if file_type(&stat) != libc::S_IFREG || names_directory(&name) {
            return Ok(PassThrough);
        } else if stat.st_mode & 0o200 == 0 {
            return Err(Errno::EACCES);
        }
        self.check_growth(&stat, size)?;
        force_open(&path, true)
            .and_then(|file| self.host.disk.resize(&file, &stat, size))
            .map_err(to_errno)?;
        Ok(succeed(0))
    }

    /// Fails, and raises `SIGXFSZ`, if a file would grow to a size that exceeds the caller's limit.
    fn check_growth(&mut self, stat: &libc::stat, size: u64) -> Result<(), Errno> {
        if size <= self.process()?.limits.file_size().max(stat.st_size.cast_unsigned()) {
            return Ok(());
        }
        self.raise(libc::SIGXFSZ).and(Err(Errno::EFBIG))
    }

    /// Returns a file and its metadata if it is a regular file on the disk, and open for writing.
    fn writable_disk_file(&mut self, fd: Fd) -> Result<Option<(File, libc::stat)>, Errno> {
        let file = self.file(fd)?;
        let stat = fstat(&file)?;
        let applies = file_type(&stat) == libc::S_IFREG
            && self.host.is_on_disk(&file)
            && is_writable(status_flags(&file)?);
        Ok(applies.then_some((file, stat)))
    }

    pub(crate) fn truncate(&mut self, fd: Fd, size: i64) -> Outcome {
        let size = u64::try_from(size).map_err(|_| Errno::EINVAL)?;
        let Some((file, stat)) = self.writable_disk_file(fd)? else { return Ok(PassThrough) };
        self.check_growth(&stat, size)?;
        self.host.disk.resize(&file, &stat, size).map_err(to_errno)?;
        Ok(succeed(0))
    }

    /// Handles `fallocate`. The file stays sparse, which behaves the same and costs no real space.
    pub(crate) fn allocate(&mut self, fd: Fd, mode: i32, offset: i64, length: i64) -> Outcome {
        let Some((file, stat)) = self.writable_disk_file(fd)? else { return Ok(PassThrough) };
        if offset < 0 || length <= 0 {
            return Err(Errno::EINVAL);
        }
        let end = offset.checked_add(length).ok_or(Errno::EFBIG)?.cast_unsigned();
        let (keeps_size, action) = (mode & libc::FALLOC_FL_KEEP_SIZE != 0, mode & !libc::FALLOC_FL_KEEP_SIZE);
        match action {
            0 | libc::FALLOC_FL_ZERO_RANGE => {
                if !keeps_size {
                    self.check_growth(&stat, end)?;
                }
                self.host.check_space(&stat, end)?;
                let inode = self.host.disk.inode(stat.st_ino);
                inode.reserved = inode.reserved.max(end);
            }
            libc::FALLOC_FL_PUNCH_HOLE if keeps_size => {}
            _ => return Err(self.host.unsupported("`fallocate` modes that move data", Errno::EOPNOTSUPP)),
        }
        if action != 0 {
            self.write_zeros(&file, &stat, offset.cast_unsigned()..end).map_err(to_errno)?;
        }
        if !keeps_size && end > stat.st_size.cast_unsigned() {
            self.host.disk.resize(&file, &stat, end).map_err(to_errno)?;
        }
        Ok(succeed(0))
    }

    /// Clears each page of a range that holds data, so that the writes do not depend on the real file's holes.
    fn write_zeros(
        &mut self,
        file: &File,
        stat: &libc::stat,
        range: std::ops::Range<u64>,
    ) -> std::io::Result<()> {
        let (file, mut pages) = (force_open(&proc_fd_path(file), true)?, Vec::new());
        read_data(&file, range.start / PAGE * PAGE..range.end, |start, bytes| {
            let chunks = bytes.chunks(PAGE as usize).zip((start..).step_by(PAGE as usize));
            let used = chunks.filter(|(page, _)| page.iter().any(|byte| *byte != 0));
            pages.extend(used.map(|(page, offset)| offset.max(range.start)..offset + page.len() as u64));
        })?;
        pages.into_iter().filter(|page| !page.is_empty()).try_for_each(|page| {
            self.host.disk.write(&file, stat, page.start, &vec![0; (page.end - page.start) as usize])
        })
    }
}
