//! Runs a cached setup command, and keeps the disk and the log that it leaves.
//!
//! The command runs alone, with a fixed seed, before the simulation starts. A run is therefore the same whether it fills the cache
//! or finds it filled.
//!
//! The command runs before the other hosts start, with fixed random numbers. Its output is copied to the log of every run, but
//! extended attributes are not copied. A host whose disk is wiped runs it again.

use std::ffi::OsString;
use std::io;
use std::net::Ipv4Addr;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

use anachron_supervisor::{Clocks, DiskImage, Host, RunStatus, Supervisor};

use super::machine::{shell_command, start_error, tidy};
use super::{create_host, with_interrupts};
use crate::hosts::{HostSpec, Root, SDK_PREFIX, START_LIMIT, UNFINISHED_SDK_PREFIX, UPTIME};

/// The contents of a [`SetupCache`](crate::hosts::SetupCache).
pub(crate) type Slot = Mutex<Option<(Inputs, Arc<SetupResult>)>>;

/// What a setup command leaves.
pub(crate) struct SetupResult {
    pub(super) disk: DiskImage,
    /// Every run repeats these lines, because they may report a failure.
    pub(super) log: Vec<String>,
}

/// What a setup command receives.
#[derive(PartialEq, Eq)]
pub(crate) struct Inputs {
    script: String,
    environment: Vec<(OsString, OsString)>,
    hosts: Vec<(String, Ipv4Addr)>,
    index: usize,
    epoch: u64,
    root: Option<Root>,
}

/// Returns what the setup of the host at `index` leaves, if it is to be cached.
///
/// Also returns `None` if the command fails or does not finish alone. It then runs in the simulation, which reports a failure
/// together with its log.
pub(super) fn cached_disk(
    spec: &HostSpec,
    hosts: &[(String, Ipv4Addr)],
    index: usize,
    epoch: u64,
    scratch: &Path,
    interrupted: &AtomicBool,
) -> io::Result<Option<Arc<SetupResult>>> {
    let (Some(script), Some(cache)) = (&spec.setup, &spec.setup_cache) else { return Ok(None) };
    let inputs = Inputs {
        script: script.clone(),
        environment: spec.environment.clone(),
        hosts: hosts.to_vec(),
        index,
        epoch,
        root: spec.root.clone(),
    };
    // Concurrent runs wait here for the first one.
    let mut slot = cache.0.lock().unwrap_or_else(PoisonError::into_inner);
    if slot.as_ref().is_none_or(|(cached, _)| *cached != inputs) {
        let [disk, scratch] =
            ["setup", "setup-scratch"].map(|suffix| scratch.join(format!("{}.{suffix}", spec.name)));
        let host = create_host(spec, hosts, index, &disk, &scratch)?;
        let mut log = Vec::new();
        let has_succeeded = with_interrupts(std::slice::from_ref(&host), interrupted, || {
            run_alone(&host, spec, &inputs, &mut log, interrupted)
        })?;
        *slot = if has_succeeded {
            Some((inputs, Arc::new(SetupResult { disk: host.save_disk()?, log })))
        } else {
            None
        };
        host.erase_disk()?;
    }
    Ok(slot.as_ref().map(|(_, image)| Arc::clone(image)))
}

/// Runs a setup command during the [`START_LIMIT`] that precedes a simulation. Returns whether it has succeeded.
fn run_alone(
    host: &Host,
    spec: &HostSpec,
    inputs: &Inputs,
    log: &mut Vec<String>,
    interrupted: &AtomicBool,
) -> io::Result<bool> {
    let clocks = |monotonic: u64| Clocks { monotonic, wall: inputs.epoch - (UPTIME - monotonic) };
    // Hosts that generate an ID must get different ones.
    let (seed, mut now) = (inputs.index as u64, clocks(UPTIME - START_LIMIT.0));
    host.boot(seed)?;
    host.set_write_through(true);
    let command = shell_command(spec, inputs.index, &inputs.script);
    let mut supervisor =
        Supervisor::start_on(host, command, seed, now).map_err(|error| start_error(spec, error))?;
    while !interrupted.load(Ordering::Relaxed) {
        let status = supervisor.run(now);
        log.extend(supervisor.take_stdout().iter().chain(&supervisor.take_stderr()).map(|line| tidy(line)));
        log.extend(host.take_sdk_output()?.iter().map(|line| format!("{SDK_PREFIX}{line}")));
        if !host.take_packets().is_empty() {
            return Err(io::Error::new(
                io::ErrorKind::InvalidInput,
                format!(
                    "the setup of {} contacts another host, so it cannot be cached\nhint: remove `cache_setup`",
                    spec.name
                ),
            ));
        } else if !matches!(status, RunStatus::Quiet) {
            log.extend(
                host.take_unfinished_sdk_output().map(|line| format!("{UNFINISHED_SDK_PREFIX}{line}")),
            );
            return Ok(matches!(status, RunStatus::Ended(status) if status.success()));
        }
        let next = supervisor.wakes_at(now).into_iter().chain(host.wakes_at()).min();
        let Some(next) = next.filter(|next| *next < UPTIME) else { break };
        now = clocks(next.max(now.monotonic));
        host.advance(now);
    }
    Ok(false)
}
