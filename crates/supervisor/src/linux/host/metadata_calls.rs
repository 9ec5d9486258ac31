//! Handles the calls that get or set the metadata of files, which is the same in every run and on every file system.

use std::fs::{self, Permissions};
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};

use nix::errno::Errno;
use nix::sys::stat::{lstat, stat};

use super::HostState;
use super::dispatch::{Context, Outcome};
use super::file_calls::file_type;
use super::identity::USER_ID;
use super::listing::hash_name;
use super::paths::{LastLink, Location, Place, names_directory};
use super::real_files::{PAGE, to_errno};
use super::root::{source_inode, under};
use super::system::SystemEntry;
use crate::linux::arguments::{CWD, Fd, Pointer};
use crate::linux::syscalls::Decision::PassThrough;
use crate::linux::syscalls::succeed;
use crate::linux::threads::Process;

/// The structure in which a call passes the access and modification times.
#[derive(Clone, Copy)]
pub(crate) enum TimeFormat {
    Utimbuf,
    Timeval,
    Timespec,
}

/// The file that a call refers to.
enum Subject {
    /// A file on the disk or a private file.
    Simulated(Location, libc::stat),
    /// A file of the root that the host has not changed.
    Source(Location, libc::stat),
    /// A pipe, a socket or another file without a name.
    Anonymous(libc::stat),
    /// A simulated entry of `/proc` or `/sys`, and its mode.
    System(PathBuf, u32),
    Outside(Location),
}

impl HostState {
    fn subject(&self, location: Location, mut stat: libc::stat) -> Subject {
        match (&self.root, location.place) {
            (_, Place::Source) => return Subject::Source(location, stat),
            (Some(root), Place::Memory) => stat.st_ino = root.memory_inode(stat.st_ino, stat.st_rdev != 0),
            (Some(root), _) => {
                let original = root.original_of(&location.path, stat.st_mode, stat.st_size.cast_unsigned());
                if let Some(Ok(original)) = original.map(|path| lstat(&path)) {
                    (stat.st_mode, stat.st_size) = (original.st_mode, original.st_size);
                }
            }
            _ => {}
        }
        Subject::Simulated(location, stat)
    }
}

impl Context<'_> {
    /// Like [`find_subject`](Self::find_subject), for a file that is about to change. The caller must change a file of the root
    /// itself, because an open file still refers to the original.
    fn find_changed_subject(
        &mut self,
        base: Fd,
        name: Option<Pointer>,
        flags: i32,
    ) -> Result<Subject, Errno> {
        match self.find_subject(base, name, flags)? {
            Subject::Source(location, _) => match self.host.move_to_disk(location)? {
                Location { path, place: place @ Place::Disk, .. } => {
                    let stat = lstat(&path)?;
                    Ok(Subject::Simulated(Location { path, place, is_redirected: true }, stat))
                }
                _ => Err(Errno::EPERM),
            },
            Subject::Simulated(location, stat) => {
                self.host.fill(&location).map(|()| Subject::Simulated(location, stat))
            }
            subject => Ok(subject),
        }
    }

    /// Finds the file at a path or, without a path, the open file `base`. `flags` holds `AT_*` flags.
    fn find_subject(&mut self, base: Fd, name: Option<Pointer>, flags: i32) -> Result<Subject, Errno> {
        let name = match name.map(Pointer::read_path).transpose()? {
            Some(name) if name.as_os_str().is_empty() && flags & libc::AT_EMPTY_PATH != 0 => {
                (base == CWD).then(|| ".".into())
            }
            name => name,
        };
        let Some(name) = name else {
            let file = self.file(base)?;
            let (location, stat) = self.host.describe_file(&file)?;
            return Ok(match location.place {
                Place::Disk | Place::Private | Place::Source | Place::Memory => {
                    self.host.subject(location, stat)
                }
                Place::System if file_type(&stat) == libc::S_IFDIR => {
                    Subject::System(location.path, SystemEntry::Directory.mode())
                }
                Place::System => Subject::System(location.path, stat.st_mode),
                Place::Outside
                    if location.path.is_relative()
                        || location.path.as_os_str().as_bytes().starts_with(b"/memfd:") =>
                {
                    Subject::Anonymous(stat)
                }
                Place::Outside => Subject::Outside(location),
            });
        };
        let follows = flags & libc::AT_SYMLINK_NOFOLLOW == 0 || names_directory(&name);
        let location =
            self.locate_metadata(base, &name, if follows { LastLink::Follow } else { LastLink::Keep })?;
        Ok(match location.place {
            Place::Disk | Place::Private | Place::Source | Place::Memory => match lstat(&location.path) {
                Ok(stat) if names_directory(&name) && file_type(&stat) != libc::S_IFDIR => {
                    return Err(Errno::ENOTDIR);
                }
                Ok(stat) => self.host.subject(location, stat),
                // The subdirectories of `/dev/shm` are real.
                Err(_) if location.place == Place::Private && name.is_absolute() && name.is_dir() => {
                    Subject::Outside(Location { path: name, place: Place::Outside, is_redirected: false })
                }
                Err(error) => return Err(error),
            },
            Place::System if !follows && self.own_link(&location.path).is_some() => {
                Subject::System(location.path, libc::S_IFLNK | 0o777)
            }
            Place::System => match self.system_entry(&location.path).ok_or(Errno::ENOENT)? {
                SystemEntry::Link(real) if follows => Subject::Anonymous(stat(&real)?),
                entry => Subject::System(location.path, entry.mode()),
            },
            Place::Outside => Subject::Outside(location),
        })
    }

    pub(crate) fn stat(&mut self, base: Fd, name: Option<Pointer>, output: Pointer, flags: i32) -> Outcome {
        let subject = self.find_subject(base, name, flags)?;
        let device = if let Subject::Simulated(_, stat) = &subject { stat.st_rdev } else { 0 };
        let (identity, mode, size, times) = match subject {
            Subject::Source(Location { path, .. }, stat) => {
                let path = self.host.path_in_root(&path).unwrap_or(path);
                let inode = self
                    .host
                    .root
                    .as_ref()
                    .map_or(source_inode(&path), |root| root.inode(&path, stat.st_mtime));
                let size =
                    if file_type(&stat) == libc::S_IFDIR { PAGE } else { stat.st_size.cast_unsigned() };
                ([1, inode.number, 1], stat.st_mode, size, inode.times)
            }
            Subject::Simulated(_, stat) => {
                let inode = *self.host.disk.inode(stat.st_ino);
                let (links, size) = match file_type(&stat) {
                    libc::S_IFDIR => (stat.st_nlink.min(1), PAGE),
                    _ => (self.host.disk.link_count(&stat), stat.st_size.cast_unsigned()),
                };
                ([1, inode.number, links], stat.st_mode, size, inode.times)
            }
            Subject::Anonymous(stat) => (
                [2, self.host.anonymous_inode(&stat), stat.st_nlink],
                stat.st_mode,
                stat.st_size.cast_unsigned(),
                [[0; 2]; 3],
            ),
            Subject::System(path, mode) => {
                ([3, hash_name(0, path.as_os_str().as_bytes()) >> 33, 1], mode, 0, [[0; 2]; 3])
            }
            Subject::Outside(Location { path, is_redirected, .. }) => {
                // A file that the program has created must appear to belong to it.
                let is_known = is_redirected || self.host.usage.outside_writes.contains(&path);
                let Some(Ok(stat)) = is_known.then(|| lstat(&path)) else { return Ok(PassThrough) };
                if file_type(&stat) == libc::S_IFLNK {
                    return Ok(PassThrough);
                }
                let times = [
                    [stat.st_atime, stat.st_atime_nsec],
                    [stat.st_mtime, stat.st_mtime_nsec],
                    [stat.st_ctime, stat.st_ctime_nsec],
                ];
                let times = times.map(|time| time.map(i64::cast_unsigned));
                ([stat.st_dev, stat.st_ino, stat.st_nlink], stat.st_mode, stat.st_size.cast_unsigned(), times)
            }
        };
        let user = u64::from(USER_ID);
        let fields = [u64::from(mode) | user << 32, user, device, size, PAGE, size.div_ceil(512)];
        output.write_words(&[&identity[..], &fields, times.as_flattened(), &[0; 3]].concat())?;
        Ok(succeed(0))
    }

    /// Fails unless a file exists.
    fn require(&mut self, base: Fd, name: Option<Pointer>, flags: i32) -> Result<Subject, Errno> {
        let subject = self.find_subject(base, name, flags)?;
        if let Subject::Outside(location) = &subject
            && name.is_some()
        {
            lstat(&location.path)?;
        }
        Ok(subject)
    }

    /// Handles `statfs` and `fstatfs`.
    pub(crate) fn describe_file_system(
        &mut self,
        base: Fd,
        name: Option<Pointer>,
        output: Pointer,
    ) -> Outcome {
        let kind = match self.require(base, name, 0)? {
            Subject::System(..) => libc::PROC_SUPER_MAGIC,
            _ => libc::EXT4_SUPER_MAGIC,
        };
        let (blocks, files) = (1 << 24, 1 << 20);
        let free = if self.host.disk.faults.is_full { 0 } else { blocks / 2 };
        output.write_words(&[
            kind as u64,
            PAGE,
            blocks,
            free,
            free,
            files,
            files / 2,
            0,
            255,
            PAGE,
            0,
            0,
            0,
            0,
            0,
        ])?;
        Ok(succeed(0))
    }

    pub(crate) fn access(&mut self, base: Fd, name: Pointer, wanted: u32, flags: i32) -> Outcome {
        let mode = match self.find_subject(base, Some(name), flags)? {
            _ if wanted > 7 => return Err(Errno::EINVAL),
            Subject::Simulated(_, stat) | Subject::Source(_, stat) | Subject::Anonymous(stat) => stat.st_mode,
            Subject::System(_, mode) => mode,
            Subject::Outside(location) if location.is_redirected => stat(&location.path)?.st_mode,
            Subject::Outside(_) => return Ok(PassThrough),
        };
        if mode >> 6 & wanted == wanted { Ok(succeed(0)) } else { Err(Errno::EACCES) }
    }

    pub(crate) fn change_mode(&mut self, base: Fd, name: Option<Pointer>, mode: u32) -> Outcome {
        match self.find_changed_subject(base, name, 0)? {
            // The devices of a root are those of the machine.
            Subject::Simulated(_, stat) if stat.st_rdev != 0 => return Err(Errno::EPERM),
            Subject::Simulated(location, stat) => {
                self.host.disk.inode(stat.st_ino).times[2] = self.host.disk.file_time();
                if location.is_redirected && (name.is_some() || location.place == Place::Disk) {
                    fs::set_permissions(self.host.view(&location.path), Permissions::from_mode(mode))
                        .map_err(to_errno)?;
                    return Ok(succeed(0));
                }
            }
            Subject::Anonymous(_) => {}
            Subject::System(..) | Subject::Source(..) => return Err(Errno::EPERM),
            Subject::Outside(Location { path, .. }) => self.host.record_outside_access(&path, path.exists()),
        }
        Ok(PassThrough)
    }

    /// Handles `chown` and its variants, which have no effect because a host has one user.
    pub(crate) fn change_owner(&mut self, base: Fd, name: Option<Pointer>, flags: i32) -> Outcome {
        self.require(base, name, flags).map(|_| succeed(0))
    }

    pub(crate) fn set_times(
        &mut self,
        base: Fd,
        name: Option<Pointer>,
        times: Option<Pointer>,
        format: TimeFormat,
        flags: i32,
    ) -> Outcome {
        const NOW: u64 = libc::UTIME_NOW.cast_unsigned();
        const OMIT: u64 = libc::UTIME_OMIT.cast_unsigned();
        let stat = match self.find_changed_subject(base, name, flags)? {
            Subject::Simulated(_, stat) => stat,
            Subject::Outside(Location { path, .. }) => {
                self.host.record_outside_access(&path, path.exists());
                return Ok(PassThrough);
            }
            _ => return Ok(PassThrough),
        };
        let requested = match (times, format) {
            (None, _) => [[0, NOW]; 2],
            (Some(times), TimeFormat::Utimbuf) => times.read_words()?.map(|seconds| [seconds, 0]),
            (Some(times), TimeFormat::Timespec) => [times.read_words()?, times.offset(16).read_words()?],
            (Some(times), TimeFormat::Timeval) => [times.read_words()?, times.offset(16).read_words()?]
                .map(|[seconds, micros]| [seconds, micros.saturating_mul(1_000)]),
        };
        let (now, inode) = (self.host.disk.file_time(), self.host.disk.inode(stat.st_ino));
        let resolve = |index: usize| match requested[index] {
            [_, NOW] => Ok(now),
            [_, OMIT] => Ok(inode.times[index]),
            time @ [_, 0..1_000_000_000] => Ok(time),
            _ => Err(Errno::EINVAL),
        };
        inode.times = [resolve(0)?, resolve(1)?, now];
        Ok(succeed(0))
    }

    /// Handles `getcwd`.
    pub(crate) fn working_directory(&self, output: Pointer, capacity: u64) -> Outcome {
        let Location { path, place, .. } = self.locate(CWD, Path::new("."), LastLink::Keep)?;
        if place == Place::Outside || path.as_os_str().as_bytes().ends_with(b" (deleted)") && !path.exists() {
            return Ok(PassThrough);
        }
        let in_process = |process: &Process| {
            let rest = path.strip_prefix(format!("/proc/{}", process.id)).ok()?;
            Some(under(format!("/proc/{}", process.virtual_pid).as_ref(), rest))
        };
        let path = self.program.threads.processes.iter().find_map(in_process).unwrap_or(path);
        let bytes = [self.host.virtual_path(path).as_os_str().as_bytes(), &[0]].concat();
        if bytes.len() as u64 > capacity {
            return Err(Errno::ERANGE);
        }
        output.write(&bytes)?;
        Ok(succeed(bytes.len() as i64))
    }

    /// Handles `readlink` and `readlinkat`, which must not reveal real paths or inodes.
    pub(crate) fn read_link(&mut self, base: Fd, name: Pointer, output: Pointer, capacity: i32) -> Outcome {
        let name = name.read_path()?;
        if name.as_os_str().is_empty() || capacity <= 0 {
            return Ok(PassThrough);
        }
        let Location { path, place, is_redirected } = self.locate_metadata(base, &name, LastLink::Keep)?;
        let target = if let Some(target) = self.own_link(&path) {
            target
        } else if place == Place::System {
            let SystemEntry::Link(link) = self.system_entry(&path).ok_or(Errno::ENOENT)? else {
                return Err(Errno::EINVAL);
            };
            let target = fs::read_link(&link).map_err(to_errno)?;
            match target.to_str().and_then(|text| text.split_once(":[")) {
                Some((kind @ ("pipe" | "socket"), _)) => {
                    format!("{kind}:[{}]", self.host.anonymous_inode(&stat(&link)?)).into()
                }
                _ => self.program.threads.hide_ids(&self.host.virtual_path(target)),
            }
        } else if is_redirected && path.exists() {
            fs::read_link(path).map_err(to_errno)?
        } else {
            return Ok(PassThrough);
        };
        let bytes = target.as_os_str().as_bytes();
        let length = bytes.len().min(capacity as usize);
        output.write(&bytes[..length])?;
        Ok(succeed(length as i64))
    }
}
