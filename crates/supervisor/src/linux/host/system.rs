//! The simulated `/proc` and `/sys`, and the files in `/etc` that describe a host. They report no resource usage.

use std::fmt::Write as _;
use std::fs;
use std::path::{Path, PathBuf};

use anachron_sorted::SortedSet;

use super::dispatch::Context;
use super::file_calls::is_reserved;
use super::identity::{KERNEL_RELEASE, MEMORY_BYTES, USER_ID};
use super::{DATA_DIRECTORY, HostState};
use crate::linux::arguments::Fd;
use crate::linux::threads::Process;

const MOUNTS: &str = "/dev/vda / ext4 rw 0 0\nproc /proc proc rw 0 0\n";

const PROCESS_ENTRIES: [&str; 14] = [
    "auxv", "cmdline", "comm", "cwd", "environ", "exe", "fd", "maps", "mounts", "root", "stat", "statm",
    "status", "task",
];

/// The paths for which [`HostState::configuration_file`] has a text.
pub(super) const CONFIGURATION_FILES: [&str; 7] = [
    "/etc/group",
    "/etc/hostname",
    "/etc/hosts",
    "/etc/mtab",
    "/etc/nsswitch.conf",
    "/etc/passwd",
    "/etc/resolv.conf",
];

type Generator = fn(&Context<'_>) -> String;

/// The files that do not belong to a process.
const KERNEL_FILES: &[(&str, Generator)] = &[
    ("/proc/cpuinfo", |_| [0, 1].map(describe_cpu).concat()),
    ("/proc/loadavg", |_| "0.00 0.00 0.00 1/1 1\n".to_owned()),
    ("/proc/meminfo", |_| {
        let (total, free) = (MEMORY_BYTES >> 10, MEMORY_BYTES >> 11);
        format!("MemTotal: {total} kB\nMemFree: {free} kB\nMemAvailable: {free} kB\n")
    }),
    ("/proc/mounts", |_| MOUNTS.to_owned()),
    // The local port, remote port and process group of each connection, which `anachron.Lab` needs.
    ("/proc/net/anachron", |cx| {
        cx.host.network.open_sockets().fold(String::new(), |mut text, socket| {
            if let Some(remote) = socket.remote {
                let _ = writeln!(text, "{} {} {}", socket.local.port(), remote.port(), socket.owner);
            }
            text
        })
    }),
    // `anachron.Lab` needs this to find a server's descendants.
    ("/proc/net/anachron-groups", |cx| {
        cx.program
            .guest
            .group_origins
            .iter()
            .fold(String::new(), |text, (new, old)| format!("{text}{new} {old}\n"))
    }),
    ("/proc/net/tcp", |cx| cx.host.socket_table(false)),
    ("/proc/net/udp", |cx| cx.host.socket_table(true)),
    ("/proc/stat", |_| {
        "cpu  0 0 0 0 0 0 0 0 0 0\ncpu0 0 0 0 0 0 0 0 0 0 0\ncpu1 0 0 0 0 0 0 0 0 0 0\nbtime 0\n".to_owned()
    }),
    ("/proc/sys/kernel/hostname", |cx| format!("{}\n", cx.host.name)),
    // `cycles.rs` relies on this file.
    ("/proc/sys/kernel/ngroups_max", |_| "65536\n".to_owned()),
    ("/proc/sys/kernel/osrelease", |_| format!("{KERNEL_RELEASE}\n")),
    ("/proc/sys/net/core/somaxconn", |_| "4096\n".to_owned()),
    ("/proc/sys/vm/overcommit_memory", |_| "1\n".to_owned()),
    ("/proc/uptime", |cx| format!("{}.00 0.00\n", cx.program.clock.now().monotonic / 1_000_000_000)),
    ("/sys/devices/system/cpu/cpu0/online", |_| "1\n".to_owned()),
    ("/sys/devices/system/cpu/cpu1/online", |_| "1\n".to_owned()),
    ("/sys/devices/system/cpu/online", |_| "0-1\n".to_owned()),
    ("/sys/devices/system/cpu/possible", |_| "0-1\n".to_owned()),
    ("/sys/devices/system/cpu/present", |_| "0-1\n".to_owned()),
];

/// Returns the entry of `/proc/cpuinfo` for one of the two cores.
fn describe_cpu(number: u8) -> String {
    format!(
        "processor\t: {number}\nmodel name\t: Simulated CPU\nphysical id\t: 0\nsiblings\t: 2\ncore id\t\t: {number}\ncpu cores\t: 2\n\n"
    )
}

pub(super) enum SystemEntry {
    Text(String),
    Directory,
    /// A file of the real `/proc` that does not reveal timing.
    Real(PathBuf),
    /// A symbolic link of the real `/proc`.
    Link(PathBuf),
}

impl SystemEntry {
    pub(super) fn mode(&self) -> u32 {
        match self {
            Self::Text(_) | Self::Real(_) => libc::S_IFREG | 0o444,
            Self::Directory => libc::S_IFDIR | 0o555,
            Self::Link(_) => libc::S_IFLNK | 0o777,
        }
    }
}

impl Context<'_> {
    /// Splits a path in the directory of a process or thread into the process, the thread's real ID and the other components.
    fn split_process_path<'p>(&self, path: &'p Path) -> Option<(&Process, u32, Vec<&'p str>)> {
        let threads = &self.program.threads;
        let find = |name: &str| {
            // glibc knows its threads by their real IDs.
            let id = if matches!(name, "self" | "thread-self") {
                self.call.thread
            } else {
                self.program.real_id(name.parse().ok()?)
            };
            Some(&threads.all[threads.position(id)?])
        };
        let names: Vec<&str> = path.to_str()?.strip_prefix("/proc/")?.split('/').collect();
        let process = threads.process(find(names[0])?.process)?;
        Some(match &names[1..] {
            ["task", id, rest @ ..] => {
                (process, find(id).filter(|thread| thread.process == process.id)?.id, rest.to_vec())
            }
            rest => (process, process.id, rest.to_vec()),
        })
    }

    /// Returns the target of `/proc/self` or `/proc/thread-self`, or `None` for any other path.
    pub(super) fn own_link(&self, path: &Path) -> Option<PathBuf> {
        let threads = &self.program.threads;
        let thread = || Some(&threads.all[threads.position(self.call.thread)?]);
        let process = || threads.virtual_id(thread()?.process);
        Some(PathBuf::from(match path.to_str()? {
            "/proc/self" => process()?.to_string(),
            "/proc/thread-self" => format!("{}/task/{}", process()?, thread()?.virtual_id),
            _ => return None,
        }))
    }

    /// Returns the entry at an absolute path in `/proc` or `/sys`, or `None` if it does not exist.
    pub(super) fn system_entry(&self, path: &Path) -> Option<SystemEntry> {
        let Some((process, thread, names)) = self.split_process_path(path) else {
            if path == Path::new("/proc/sys/kernel/random/uuid") {
                return Some(SystemEntry::Real(path.to_owned()));
            }
            let (name, generate) = KERNEL_FILES.iter().find(|(name, _)| Path::new(name).starts_with(path))?;
            return Some(if Path::new(name) == path {
                SystemEntry::Text(generate(self))
            } else {
                SystemEntry::Directory
            });
        };
        let real = PathBuf::from(format!("/proc/{}/task/{thread}/{}", process.id, names.join("/")));
        Some(match names[..] {
            [] | ["fd" | "task"] => SystemEntry::Directory,
            ["cwd" | "exe" | "root"] | ["fd", _] if real.is_symlink() => SystemEntry::Link(real),
            ["auxv" | "cmdline" | "comm" | "environ" | "maps"] => SystemEntry::Real(real),
            [name] => SystemEntry::Text(self.process_file(process, name)?),
            _ => return None,
        })
    }

    pub(super) fn list_system_directory(&self, path: &Path) -> Vec<String> {
        let threads = &self.program.threads;
        match self.split_process_path(path) {
            Some((process, _, names)) if names == ["fd"] => {
                let entries =
                    fs::read_dir(format!("/proc/{}/fd", process.id)).into_iter().flatten().flatten();
                let names = entries.filter_map(|entry| entry.file_name().into_string().ok());
                names.filter(|name| !name.parse().is_ok_and(|fd| is_reserved(Fd(fd)))).collect()
            }
            Some((process, _, names)) if names == ["task"] => {
                let own = threads.all.iter().filter(|thread| thread.process == process.id);
                own.map(|thread| thread.virtual_id.to_string()).collect()
            }
            Some(_) => PROCESS_ENTRIES.map(str::to_owned).into(),
            None => {
                let child =
                    |name| Some(Path::new(name).strip_prefix(path).ok()?.iter().next()?.to_str()?.to_owned());
                let mut names: SortedSet<String> =
                    KERNEL_FILES.iter().filter_map(|(name, _)| child(name)).collect();
                if path == Path::new("/proc") {
                    names.extend(threads.processes.iter().map(|process| process.virtual_pid.to_string()));
                    names.insert("self".to_owned());
                }
                names.into_iter().collect()
            }
        }
    }

    fn process_file(&self, process: &Process, file: &str) -> Option<String> {
        let (threads, Process { id, virtual_pid: pid, group, .. }) = (&self.program.threads, process);
        let (name, parent) = (
            crate::linux::proc::name(*id),
            threads.process(process.parent).map_or(1, |parent| parent.virtual_pid),
        );
        let own = || threads.all.iter().filter(|thread| thread.process == *id);
        let state = match () {
            () if process.is_stopped => "T (stopped)",
            () if own().any(|thread| thread.id == self.call.thread) => "R (running)",
            () => "S (sleeping)",
        };
        let (count, users) = (own().count(), format!("\t{USER_ID}").repeat(4));
        Some(match file {
            "mounts" => MOUNTS.to_owned(),
            "stat" => format!(
                "{pid} ({name}) {state:.1} {parent} {group} {group}{} 20 0 {count}{}\n",
                " 0".repeat(11),
                " 0".repeat(32)
            ),
            "statm" => "0 0 0 0 0 0 0\n".to_owned(),
            "status" => format!(
                "Name:\t{name}\nState:\t{state}\nTgid:\t{pid}\nPid:\t{pid}\nPPid:\t{parent}\nTracerPid:\t0\n\
                 Uid:{users}\nGid:{users}\nVmSize:\t0 kB\nVmRSS:\t0 kB\nThreads:\t{count}\n\
                 Cpus_allowed:\t3\nCpus_allowed_list:\t0-1\n"
            ),
            _ => return None,
        })
    }
}

impl HostState {
    /// Returns the simulated contents of a file in `/etc`, or `None` if the real one is used.
    pub(super) fn configuration_file(&self, path: &Path) -> Option<String> {
        Some(match path.to_str()? {
            "/etc/mtab" => MOUNTS.to_owned(),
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

    /// Returns the contents of `/proc/net/tcp` or `/proc/net/udp`, from which `ss` and `lsof` learn who listens on a port.
    fn socket_table(&self, is_udp: bool) -> String {
        let mut text = "  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode\n".to_owned();
        for (id, socket) in self.network.sockets.iter().enumerate() {
            if socket.channel.is_some() && socket.is_udp() == is_udp && socket.local.port() != 0 {
                let [local, remote] =
                    [socket.local, socket.remote.unwrap_or(super::addresses::UNBOUND)].map(|address| {
                        format!("{:08X}:{:04X}", address.ip().to_bits().swap_bytes(), address.port())
                    });
                let (state, inode) = (socket.tcp_state(), super::FIRST_SOCKET_INODE + id as u64);
                let _ = writeln!(
                    text,
                    "{id:4}: {local} {remote} {state:02X} 00000000:00000000 00:00000000 00000000 {USER_ID} 0 {inode} 1 0"
                );
            }
        }
        text
    }
}
