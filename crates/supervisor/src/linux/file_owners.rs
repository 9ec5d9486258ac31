//! The owners of open files, which get `SIGIO` when input arrives. See `F_SETOWN` in `fcntl(2)`.
//!
//! They are not passed to the kernel. It knows only real IDs, and its signal would interrupt whichever call was pending.

use std::fs::File;

use nix::errno::Errno;
use nix::fcntl::{FcntlArg, fcntl};
use nix::sys::epoll::{Epoll, EpollCreateFlags, EpollEvent, EpollFlags};
use nix::sys::stat::fstat;

use crate::Supervisor;
use crate::linux::arguments::{Fd, Pointer};
use crate::linux::kernel::SignalInfo;
use crate::linux::signals::Signal;
use crate::linux::syscalls::{Context, Outcome, succeed};

const F_SETOWN_EX: i32 = 15;
const F_GETOWN_EX: i32 = 16;

/// The `fcntl` commands that set or get an owner.
pub(crate) const OWNER_COMMANDS: &[i32] = &[libc::F_SETOWN, libc::F_GETOWN, F_SETOWN_EX, F_GETOWN_EX];

/// The types of owner.
const THREAD: i32 = 0;
const PROCESS: i32 = 1;
const GROUP: i32 = 2;

/// The device, inode and access mode of an open file. The ends of a pipe differ only in their mode.
type FileKey = (u64, u64, i32);

struct OwnedFile {
    key: FileKey,
    /// The real ID of the process that set the owner, and its descriptor.
    descriptor: (u32, Fd),
    /// The type of the owner, and its virtual ID or 0.
    owner: (i32, u32),
}

#[derive(Default)]
pub(crate) struct FileOwners {
    files: Vec<OwnedFile>,
    /// Reports new input, by index. It keeps no file open.
    input: Option<Epoll>,
}

/// Returns the key of a file and its status flags.
fn identify(file: &File) -> Result<(FileKey, i32), Errno> {
    let (stat, flags) = (fstat(file)?, fcntl(file, FcntlArg::F_GETFL)?);
    Ok(((stat.st_dev, stat.st_ino, flags & libc::O_ACCMODE), flags))
}

/// Converts the argument of `F_SETOWN` to an owner.
fn parse_owner(id: i32) -> (i32, u32) {
    (if id < 0 { GROUP } else { PROCESS }, id.unsigned_abs())
}

impl<H> Context<'_, H> {
    /// Handles the [`OWNER_COMMANDS`].
    pub(crate) fn control_owner(&mut self, fd: Fd, command: i32, argument: Pointer) -> Outcome {
        match command {
            libc::F_SETOWN => self.set_owner(fd, parse_owner(argument.address() as i32)),
            libc::F_GETOWN => self.signed_owner(fd).map(|id| succeed(id.into())),
            F_SETOWN_EX => {
                let [word] = argument.read_words()?;
                self.set_owner(fd, (word as i32, (word >> 32) as u32))
            }
            _ => {
                let (kind, id) = self.owner(fd)?;
                argument.write(&[kind.to_ne_bytes(), id.to_ne_bytes()].concat()).map(|()| succeed(0))
            }
        }
    }

    /// Handles `FIOSETOWN`, `SIOCSPGRP`, `FIOGETOWN` and `SIOCGPGRP`, whose numbers are consecutive.
    pub(crate) fn control_socket_owner(&mut self, fd: Fd, request: u32, argument: Pointer) -> Outcome {
        if request <= 0x8902 {
            self.set_owner(fd, parse_owner(argument.read_u32()?.cast_signed()))
        } else {
            argument.write(&self.signed_owner(fd)?.to_ne_bytes()).map(|()| succeed(0))
        }
    }

    fn owner(&mut self, fd: Fd) -> Result<(i32, u32), Errno> {
        let (key, _) = identify(&self.file(fd)?)?;
        Ok(self
            .program
            .file_owners
            .files
            .iter()
            .find(|file| file.key == key)
            .map_or((THREAD, 0), |file| file.owner))
    }

    fn signed_owner(&mut self, fd: Fd) -> Result<i32, Errno> {
        self.owner(fd).map(|(kind, id)| if kind == GROUP { -id.cast_signed() } else { id.cast_signed() })
    }

    fn set_owner(&mut self, fd: Fd, (kind, id): (i32, u32)) -> Outcome {
        let (file, descriptor) = (self.file(fd)?, (self.thread().process, fd));
        let id = self.program.threads.virtual_id(id).unwrap_or(id);
        if !(THREAD..=GROUP).contains(&kind) {
            return Err(Errno::EINVAL);
        } else if !self.program.threads.processes.iter().any(|process| process.group == id) {
            self.find_process(id)?;
        }
        let (FileOwners { files, input }, (key, _)) = (&mut self.program.file_owners, identify(&file)?);
        let owned = OwnedFile { key, descriptor, owner: (kind, id) };
        if let Some(old) = files.iter_mut().find(|file| file.key == key) {
            *old = owned;
            return Ok(succeed(0));
        }
        let input = match input {
            Some(input) => input,
            None => input.insert(Epoll::new(EpollCreateFlags::EPOLL_CLOEXEC)?),
        };
        // This fails for a regular file, which causes no signals.
        let _ =
            input.add(&file, EpollEvent::new(EpollFlags::EPOLLIN | EpollFlags::EPOLLET, files.len() as u64));
        files.push(owned);
        Ok(succeed(0))
    }
}

impl Supervisor {
    /// Queues `SIGIO` for the owner of each file that has `O_ASYNC` and new input. Returns whether any file had input.
    pub(crate) fn signal_file_owners(&mut self) -> bool {
        let FileOwners { files, input: Some(input) } = &self.file_owners else { return false };
        let mut events = vec![EpollEvent::empty(); files.len()];
        let count = input.wait(&mut events, 0_u8).unwrap_or(0);
        events[..count].sort_unstable_by_key(EpollEvent::data);
        for event in &events[..count] {
            let OwnedFile { key, descriptor: (setter, fd), owner: (kind, id) } = files[event.data() as usize];
            let file = self.threads.process(setter).and_then(|process| process.duplicate_fd(fd.0).ok());
            if !file.is_some_and(|file| {
                identify(&file.into()).is_ok_and(|it| it.0 == key && it.1 & libc::O_ASYNC != 0)
            }) {
                continue;
            }
            for thread in &self.threads.all {
                let leads = || self.threads.process(thread.id).is_some_and(|process| process.group == id);
                if if kind == GROUP { leads() } else { thread.virtual_id == id } {
                    let mut signal =
                        Signal::to_process(thread.process, libc::SIGIO as u64, SignalInfo::FROM_KERNEL);
                    signal.thread = (kind == THREAD).then_some(thread.id);
                    self.guest.signals.push_back(signal);
                }
            }
        }
        count > 0
    }
}
