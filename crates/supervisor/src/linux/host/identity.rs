//! Handles the calls that describe a host's hardware, its user and the limits of its processes.
//!
//! Every host has two CPUs, 4 GiB of memory and an unprivileged user. The real values differ between machines, and servers put
//! them into messages or size their buffers by them.

use std::fs;
use std::os::unix::fs::FileExt as _;

use nix::errno::Errno;

use super::dispatch::{Context, Outcome};
use crate::linux::arguments::Pointer;
use crate::linux::cycles::find_all;
use crate::linux::kernel::set_soft_limit;
use crate::linux::policy::CPU_MASK;
use crate::linux::proc::{mappings, open_memory};
use crate::linux::syscalls::succeed;

/// The ID of the user and of their group. Some servers refuse to run as root.
pub(crate) const USER_ID: u32 = 1_000;

pub(super) const MEMORY_BYTES: u64 = 4 << 30;
pub(super) const KERNEL_RELEASE: &str = "6.1.0";

/// The limit on open files of a process that supervises hosts, and of its programs.
pub(crate) const MAX_OPEN_FILES: u64 = 1 << 16;

/// The soft and hard limit that a process sees for each resource.
#[derive(Clone, Copy)]
pub(crate) struct Limits(pub(crate) [[u64; 2]; 16]);

impl Default for Limits {
    fn default() -> Self {
        let mut limits = [[u64::MAX; 2]; 16];
        limits[libc::RLIMIT_STACK as usize][0] = 8 << 20;
        limits[libc::RLIMIT_CORE as usize][0] = 0;
        limits[libc::RLIMIT_NOFILE as usize] = [MAX_OPEN_FILES; 2];
        limits[libc::RLIMIT_NICE as usize] = [0; 2];
        limits[libc::RLIMIT_RTPRIO as usize] = [0; 2];
        Self(limits)
    }
}

impl Limits {
    pub(super) fn file_size(&self) -> u64 {
        self.0[libc::RLIMIT_FSIZE as usize][0]
    }
}

/// Replaces the real user and group in the auxiliary vector of a program that has not started yet. See `getauxval(3)`.
pub(crate) fn hide_user(process: u32) -> Option<()> {
    let (vector, memory) = (fs::read(format!("/proc/{process}/auxv")).ok()?, open_memory(process).ok()?);
    let (entries, _) = vector.as_chunks::<16>();
    let first = entries.iter().position(|entry| entry[..8] == libc::AT_UID.to_ne_bytes())?;
    let stack = mappings(process).into_iter().find(|mapping| mapping.path == "[stack]")?;
    let address = find_all(&memory, &stack, entries.get(first..first + 4)?.as_flattened()).next()?;
    let replacement = [libc::AT_UID, libc::AT_EUID, libc::AT_GID, libc::AT_EGID]
        .map(|key| [key, USER_ID.into()].map(u64::to_ne_bytes));
    memory.write_all_at(replacement.as_flattened().as_flattened(), address).ok()
}

/// Stores `value` at each pointer that is not null.
pub(crate) fn fill(outputs: &[Option<Pointer>], value: u32) -> Outcome {
    outputs.iter().flatten().try_for_each(|output| output.write(&value.to_ne_bytes()))?;
    Ok(succeed(0))
}

/// Handles `capget`. A process has no capabilities.
pub(crate) fn describe_capabilities(header: Pointer, sets: Option<Pointer>) -> Outcome {
    const LATEST_VERSION: u32 = 0x2008_0522;
    match (header.read_u32()?, sets) {
        (0x1998_0330, Some(sets)) => sets.write(&[0; 12])?,
        (_, Some(sets)) => sets.write(&[0; 24])?,
        (_, None) => header.write(&LATEST_VERSION.to_ne_bytes())?,
    }
    Ok(succeed(0))
}

impl Context<'_> {
    /// Handles `uname`.
    pub(crate) fn describe_kernel(&self, output: Pointer) -> Outcome {
        let fields = ["Linux", &self.host.name, KERNEL_RELEASE, "#1", "x86_64", "(none)"];
        output.write(fields.map(|field| format!("{field:\0<65.64}")).concat().as_bytes())?;
        Ok(succeed(0))
    }

    /// Handles `sysinfo`.
    pub(crate) fn describe_memory(&self, output: Pointer) -> Outcome {
        let uptime = self.program.clock.now().monotonic / 1_000_000_000;
        output.write_words(&[uptime, 0, 0, 0, MEMORY_BYTES, MEMORY_BYTES / 2, 0, 0, 0, 0, 1, 0, 0, 1])?;
        Ok(succeed(0))
    }

    /// Handles `sched_setaffinity`, whose mask must include one of the CPUs.
    pub(crate) fn set_affinity(&mut self, pid: u32, length: u32, mask: Pointer) -> Outcome {
        self.find_process(pid)?;
        if length == 0 || u64::from(mask.read_bytes(1)?[0]) & CPU_MASK == 0 {
            Err(Errno::EINVAL)
        } else {
            Ok(succeed(0))
        }
    }

    /// Handles `adjtimex`, which reports a synchronized clock.
    pub(crate) fn describe_clock(&mut self, state: Pointer) -> Outcome {
        if !matches!(state.read_u32()?, 0 | libc::ADJ_OFFSET_SS_READ) {
            return Err(self.host.unsupported("setting the clock", Errno::EPERM));
        }
        let (micros, mut timex) = (self.program.clock.now().wall / 1_000, [0; 26]);
        // The time constant, precision, tolerance, time and tick length.
        timex[6..12].copy_from_slice(&[2, 1, 500 << 16, micros / 1_000_000, micros % 1_000_000, 10_000]);
        state.write_words(&timex)?;
        Ok(succeed(0))
    }

    /// Handles `prlimit` and its predecessors.
    pub(crate) fn limit(
        &mut self,
        pid: u32,
        resource: u32,
        new: Option<Pointer>,
        old: Option<Pointer>,
    ) -> Outcome {
        let process = self.find_process(pid)?;
        let limit = process.limits.0.get_mut(resource as usize).ok_or(Errno::EINVAL)?;
        let previous = *limit;
        match new.map(Pointer::read_words).transpose()? {
            Some([soft, hard]) if soft > hard => return Err(Errno::EINVAL),
            Some([_, hard]) if hard > previous[1] => return Err(Errno::EPERM),
            Some(new) => {
                // Real CPU time and the real user's other processes must not affect a run.
                if ![libc::RLIMIT_CPU as usize, libc::RLIMIT_NPROC as usize].contains(&(resource as usize)) {
                    set_soft_limit(process.id, resource, new[0])?;
                }
                *limit = new;
            }
            None => {}
        }
        old.map(|old| old.write_words(&previous)).transpose()?;
        Ok(succeed(0))
    }
}
