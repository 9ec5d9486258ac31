//! Confines named Unix sockets to their host.
//!
//! A socket whose path is on the host's disk is left to the kernel. Any other name is replaced with an abstract one that is
//! private to the host, so that hosts neither collide nor reach the real machine's services.

use std::ffi::OsStr;
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::os::fd::{AsRawFd as _, OwnedFd};
use std::os::unix::ffi::OsStrExt as _;
use std::path::Path;

use nix::errno::Errno;
use nix::sys::socket::{UnixAddr, bind, connect};

use super::HostState;
use super::paths::{CWD, LastLink, read_path};
use super::system::USER_ID;
use crate::Supervisor;
use crate::linux::kernel::Syscall;
use crate::linux::memory;
use crate::linux::syscalls::{CONTINUE, Decision, succeed};

impl Supervisor {
    /// Handles a socket call on a file that is not a simulated socket.
    pub(super) fn control_unix_socket(
        &mut self,
        host: &mut HostState,
        call: &Syscall,
        file: &OwnedFd,
    ) -> Result<Decision, Errno> {
        let Syscall { thread, number, args, .. } = *call;
        match number {
            libc::SYS_bind | libc::SYS_connect => {
                let Some(name) = private_name(host, thread, args[1], args[2])? else {
                    if number == libc::SYS_connect {
                        return Ok(CONTINUE);
                    }
                    let location = host.locate(thread, CWD, &read_path(thread, args[1] + 2)?, LastLink::Keep);
                    return Ok(if location.is_on_disk { host.create(location.path) } else { CONTINUE });
                };
                if number == libc::SYS_bind {
                    bind(file.as_raw_fd(), &name)?;
                } else {
                    let missing = |error| if error == Errno::ECONNREFUSED { Errno::ENOENT } else { error };
                    connect(file.as_raw_fd(), &name).map_err(missing)?;
                }
                Ok(succeed(0))
            }
            libc::SYS_accept | libc::SYS_accept4 => self.read(call),
            libc::SYS_getsockopt
                if (args[1] as i32, args[2] as i32) == (libc::SOL_SOCKET, libc::SO_PEERCRED) =>
            {
                let credentials = [1, USER_ID, USER_ID].map(u32::to_ne_bytes);
                memory::write_sized(thread, args[3], args[4], credentials.as_flattened())?;
                Ok(succeed(0))
            }
            _ => Ok(CONTINUE),
        }
    }
}

/// Returns the name that replaces the `sockaddr_un` at `address`, or `None` if it names a path on the host's disk.
pub(super) fn private_name(
    host: &HostState,
    thread: u32,
    address: u64,
    length: u64,
) -> Result<Option<UnixAddr>, Errno> {
    let mut bytes = vec![0; (length as u32 as usize).min(size_of::<libc::sockaddr_un>())];
    memory::read_into(thread, address, &mut bytes)?;
    let mut name = bytes.get(2..).ok_or(Errno::EINVAL)?;
    if name.first().is_some_and(|first| *first != 0) {
        name = name.split(|byte| *byte == 0).next().unwrap_or_default();
        if host.locate(thread, CWD, Path::new(OsStr::from_bytes(name)), LastLink::Follow).is_on_disk {
            return Ok(None);
        }
    }
    let mut hasher = DefaultHasher::new();
    (host.disk.root(), name).hash(&mut hasher);
    UnixAddr::new_abstract(format!("anachron-{:016x}", hasher.finish()).as_bytes()).map(Some)
}
