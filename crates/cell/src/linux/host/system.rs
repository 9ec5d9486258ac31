//! Describes a host to its programs: its name, its peers, its user and its hardware.
//!
//! Every host has one CPU, 4 GiB of memory and an unprivileged user, and reports no resource usage. The real values differ
//! between runs, and servers put them into messages or size their buffers by them.

use std::fmt::Write as _;
use std::fs::File;
use std::os::fd::OwnedFd;
use std::os::unix::fs::FileExt as _;
use std::path::Path;

use nix::errno::Errno;
use rustix::fs::{MemfdFlags, memfd_create};

use super::{DATA_DIRECTORY, HostState};
use crate::Supervisor;
use crate::linux::kernel::Syscall;
use crate::linux::memory;
use crate::linux::syscalls::{Decision, succeed};

/// The ID of the user and of their group. Some servers refuse to run as root.
pub(super) const USER_ID: u32 = 1_000;

const MEMORY_BYTES: u64 = 4 << 30;

/// The entries of `/proc/self` that programs need, and that do not reveal timing.
const REAL_PROCESS_FILES: [&str; 6] = ["fd", "exe", "maps", "auxv", "cmdline", "cwd"];

impl Supervisor {
    /// Opens the file that stands in for a system file. Returns `None` if the program may use the real one.
    pub(super) fn open_system_file(
        &mut self,
        host: &HostState,
        thread: u32,
        path: &Path,
    ) -> Option<Result<OwnedFd, Errno>> {
        let path = path
            .to_str()
            .filter(|path| ["/proc/", "/sys/", "/etc/"].iter().any(|top| path.starts_with(top)))?;
        let pid = self.threads.process_of(thread).ok()?.virtual_pid;
        let own_file = path.strip_prefix("/proc/self/");
        if own_file
            .is_some_and(|name| REAL_PROCESS_FILES.iter().any(|real| Path::new(name).starts_with(real)))
        {
            return None;
        }
        let text = match own_file.or_else(|| path.strip_prefix(&format!("/proc/{pid}/"))) {
            Some(name) => process_file(name, pid),
            None if path == "/proc/sys/kernel/random/uuid" => return None,
            // `anachron.Lab` needs this to find a server's descendants.
            None if path == "/proc/net/anachron-groups" => Some(
                self.guest
                    .group_origins
                    .iter()
                    .fold(String::new(), |text, (new, old)| format!("{text}{new} {old}\n")),
            ),
            None if path.starts_with("/etc/") => Some(host.configuration_file(path)?),
            None => host.kernel_file(path),
        };
        Some(text.ok_or(Errno::ENOENT).and_then(|text| {
            let file = File::from(memfd_create("system", MemfdFlags::CLOEXEC).map_err(|_| Errno::EMFILE)?);
            file.write_all_at(text.as_bytes(), 0).map_err(|_| Errno::EIO)?;
            Ok(file.into())
        }))
    }

    /// Handles a call that describes the host or its user.
    pub(super) fn describe_system(&self, host: &HostState, call: &Syscall) -> Result<Decision, Errno> {
        let Syscall { thread, number, args, .. } = *call;
        match number {
            libc::SYS_uname => {
                let fields = ["Linux", &host.name, "6.1.0", "#1", "x86_64", "(none)"];
                let padded = fields.map(|field| format!("{field:\0<65.64}"));
                memory::write(thread, args[0], padded.concat().as_bytes())?;
            }
            libc::SYS_sysinfo => {
                let uptime = self.clock.now().monotonic / 1_000_000_000;
                memory::write_words(
                    thread,
                    args[0],
                    &[uptime, 0, 0, 0, MEMORY_BYTES, MEMORY_BYTES / 2, 0, 0, 0, 0, 1, 0, 0, 1],
                )?;
            }
            libc::SYS_statfs | libc::SYS_fstatfs => {
                let (blocks, files) = (1 << 24, 1 << 20);
                let free = if host.disk.faults.is_full { 0 } else { blocks / 2 };
                let kind = libc::EXT4_SUPER_MAGIC as u64;
                let fields =
                    [kind, 4_096, blocks, free, free, files, files / 2, 0, 255, 4_096, 0, 0, 0, 0, 0];
                memory::write_words(thread, args[1], &fields)?;
            }
            libc::SYS_getcpu | libc::SYS_getresuid | libc::SYS_getresgid => {
                let (value, count) = if number == libc::SYS_getcpu { (0, 2) } else { (USER_ID, 3) };
                for &address in args[..count].iter().filter(|address| **address != 0) {
                    memory::write(thread, address, &value.to_ne_bytes())?;
                }
            }
            _ => return Ok(succeed(USER_ID.into())),
        }
        Ok(succeed(0))
    }
}

impl HostState {
    /// Returns the simulated contents of a file in `/etc`, or `None` if the real one is used.
    fn configuration_file(&self, path: &str) -> Option<String> {
        Some(match path {
            "/etc/hosts" => {
                self.hosts.iter().fold("127.0.0.1 localhost\n".to_owned(), |text, (name, address)| {
                    format!("{text}{address} {name}\n")
                })
            }
            "/etc/hostname" => format!("{}\n", self.name),
            "/etc/nsswitch.conf" => {
                "passwd: files\ngroup: files\nhosts: files\nservices: files\nprotocols: files\n".to_owned()
            }
            // A resolver that ignores `nsswitch.conf` fails immediately, because this address is unreachable.
            "/etc/resolv.conf" => "nameserver 192.0.2.1\n".to_owned(),
            "/etc/passwd" => format!(
                "root:x:0:0::/root:/bin/sh\nanachron:x:{USER_ID}:{USER_ID}::{DATA_DIRECTORY}:/bin/sh\n"
            ),
            "/etc/group" => format!("root:x:0:\nanachron:x:{USER_ID}:\n"),
            _ => return None,
        })
    }

    /// Returns the contents of a file in `/proc` or `/sys`, or `None` if it does not exist.
    fn kernel_file(&self, path: &str) -> Option<String> {
        let (total, free) = (MEMORY_BYTES >> 10, MEMORY_BYTES >> 11);
        Some(match path {
            "/proc/meminfo" => format!("MemTotal: {total} kB\nMemFree: {free} kB\nMemAvailable: {free} kB\n"),
            "/proc/cpuinfo" => "processor\t: 0\nmodel name\t: Simulated CPU\ncpu cores\t: 1\n\n".to_owned(),
            "/proc/stat" => "cpu  0 0 0 0 0 0 0 0 0 0\ncpu0 0 0 0 0 0 0 0 0 0 0\nbtime 0\n".to_owned(),
            "/proc/loadavg" => "0.00 0.00 0.00 1/1 1\n".to_owned(),
            "/proc/sys/kernel/hostname" => format!("{}\n", self.name),
            "/proc/sys/net/core/somaxconn" => "4096\n".to_owned(),
            "/proc/sys/vm/overcommit_memory" => "1\n".to_owned(),
            "/sys/devices/system/cpu/online" | "/sys/devices/system/cpu/possible" => "0\n".to_owned(),
            // The local port, remote port and process group of each connection, which `anachron.Lab` needs.
            "/proc/net/anachron" => self.network.open_sockets().fold(String::new(), |mut text, socket| {
                if let Some(remote) = socket.remote {
                    let _ = writeln!(text, "{} {} {}", socket.local.port(), remote.port(), socket.owner);
                }
                text
            }),
            _ => return None,
        })
    }
}

/// Returns the contents of a file in `/proc/self`, or `None` if it does not exist.
fn process_file(name: &str, pid: u32) -> Option<String> {
    Some(match name {
        "stat" => format!("{pid} (program) R 1 {pid} {pid}{}\n", " 0".repeat(46)),
        "statm" => "0 0 0 0 0 0 0\n".to_owned(),
        "status" => format!("Name:\tprogram\nPid:\t{pid}\nTracerPid:\t0\n"),
        _ => return None,
    })
}
