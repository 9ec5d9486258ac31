//! Runs the simulation of a cluster, and collects its trace.

mod faults;
mod machine;
pub(crate) mod setup;

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::fs;
use std::io;
use std::net::Ipv4Addr;
use std::path::Path;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::Duration;

use anachron_cell::{DiskImage, Host};
use anachron_sim::{Ending, Environment, Stage, simulate_in_stages};
use anachron_trace::{Event, EventKind, Observer, TraceLevel};
use anachron_vocabulary::VirtualTime;

use crate::{HostSpec, Outcome, START_LIMIT, Termination};
use faults::HostFaults;
use machine::Machine;

/// The address of the first host. The other hosts have consecutive addresses after it.
const FIRST_ADDRESS: Ipv4Addr = Ipv4Addr::new(10, 0, 0, 1);

/// The directory, beside the disks, that the hosts use internally. It cannot collide with a disk's directory, because no
/// host name starts with a dot.
const SCRATCH: &str = ".scratch";

/// The number of events after which further log lines are dropped.
const MAX_EVENTS: usize = 500_000;

/// The state that all hosts share during a run. It outlives each [`Machine`].
struct Cluster {
    specs: Vec<HostSpec>,
    hosts: Vec<Host>,
    /// For each host, the result of its cached setup, until the host first starts.
    images: RefCell<Vec<Option<Arc<DiskImage>>>>,
    faults: RefCell<HostFaults>,
    progress: RefCell<Progress>,
}

#[derive(Default)]
struct Progress {
    /// For each host, the number of times that it has started its `run` command.
    starts: Vec<u32>,
    history: String,
    start: Option<VirtualTime>,
    finish: Option<VirtualTime>,
    termination: Option<Termination>,
    error: Option<io::Error>,
}

impl Progress {
    fn stage(&self) -> Stage {
        if self.finish.is_some() || self.termination.is_some() || self.error.is_some() {
            Stage::Finished
        } else if self.start.is_some() {
            Stage::Running
        } else {
            Stage::Starting
        }
    }
}

fn address(index: usize) -> Ipv4Addr {
    Ipv4Addr::from_bits(
        FIRST_ADDRESS.to_bits() + u32::try_from(index).expect("nodes are numbered with 16 bits"),
    )
}

pub(crate) fn simulate(
    specs: &[HostSpec],
    environment: &Environment,
    directory: &Path,
    interrupted: &AtomicBool,
) -> io::Result<Option<Outcome>> {
    let addresses: Vec<_> =
        specs.iter().enumerate().map(|(index, spec)| (spec.name.clone(), address(index))).collect();
    let hosts = create_hosts(specs, &addresses, directory)?;
    let image =
        |(index, spec)| setup::cached_disk(spec, &addresses, index, &directory.join(SCRATCH), interrupted);
    let cluster = Rc::new(Cluster {
        specs: specs.to_vec(),
        hosts,
        images: RefCell::new(specs.iter().enumerate().map(image).collect::<io::Result<_>>()?),
        faults: RefCell::new(HostFaults::new(environment)),
        progress: RefCell::new(Progress { starts: vec![0; specs.len()], ..Progress::default() }),
    });
    let mut recorder = Recorder { cluster: &cluster, events: Vec::new() };
    let stage = || cluster.progress.borrow().stage();
    let simulated = faults::for_simulator(environment);
    let run = with_interrupts(&cluster.hosts, interrupted, || {
        simulate_in_stages::<Machine>(&simulated, &cluster, &mut recorder, interrupted, START_LIMIT, &stage)
    });
    // Apply any pending power loss to the disks of hosts that were still down when the run ended.
    for (index, host) in cluster.hosts.iter().enumerate() {
        cluster.faults.borrow_mut().apply_power_loss(index, host, environment.seed)?;
    }
    fs::remove_dir_all(directory.join(SCRATCH))?;
    let Progress { history, start, finish, termination, error, .. } = cluster.progress.take();
    if let Some(error) = error {
        return Err(error);
    }
    let mut outcome = Outcome {
        fingerprint: run.fingerprint,
        history,
        events: recorder.events,
        start,
        finish,
        termination,
        packets: run.statistics.sent,
        binaries: BTreeSet::new(),
        unsupported: BTreeSet::new(),
        outside_writes: BTreeSet::new(),
    };
    for usage in cluster.hosts.iter().map(Host::usage) {
        outcome.binaries.extend(usage.binaries.into_iter().filter(|path| !path.starts_with(directory)));
        outcome.unsupported.extend(usage.unsupported);
        outcome.outside_writes.extend(usage.outside_writes);
    }
    Ok((run.ending != Ending::Interrupted && !interrupted.load(Ordering::Relaxed)).then_some(outcome))
}

/// Calls `run`, and meanwhile passes an interrupt on to the hosts. The simulator checks for one only between events, and a
/// program that spins never ends its event.
fn with_interrupts<T>(hosts: &[Host], interrupted: &AtomicBool, run: impl FnOnce() -> T) -> T {
    std::thread::scope(|scope| {
        let (_running, finished) = mpsc::channel::<()>();
        scope.spawn(move || {
            while finished.recv_timeout(Duration::from_millis(100)) == Err(RecvTimeoutError::Timeout) {
                if interrupted.load(Ordering::Relaxed) {
                    hosts.iter().for_each(Host::interrupt);
                }
            }
        });
        run()
    })
}

fn create_hosts(
    specs: &[HostSpec],
    addresses: &[(String, Ipv4Addr)],
    directory: &Path,
) -> io::Result<Vec<Host>> {
    fs::create_dir(directory.join(SCRATCH))?;
    let create = |(index, spec): (usize, &HostSpec)| {
        let disk = directory.join(&spec.name);
        let host = Host::new(addresses, index, &disk, &directory.join(SCRATCH).join(&spec.name))?;
        for (name, contents) in spec.files {
            let path = disk.join(name);
            fs::create_dir_all(path.parent().unwrap_or(&disk))?;
            fs::write(path, contents)?;
        }
        Ok(host)
    };
    specs.iter().enumerate().map(create).collect()
}

/// Keeps the events that a report shows, and tracks which faults are active.
struct Recorder<'a> {
    cluster: &'a Cluster,
    events: Vec<Event>,
}

impl Observer for Recorder<'_> {
    fn attention(&self) -> TraceLevel {
        TraceLevel::Nodes
    }

    fn observe(&mut self, mut event: Event) {
        let implied = self.cluster.faults.borrow_mut().observe(&mut event.what);
        let (time, step) = (event.time, event.step);
        match event.what {
            EventKind::Broken { .. } => {
                if let Some(termination) = &mut self.cluster.progress.borrow_mut().termination {
                    termination.time = time;
                }
            }
            EventKind::Note { .. } if self.events.len() >= MAX_EVENTS => {}
            EventKind::FaultBegins { .. }
            | EventKind::FaultEnds { .. }
            | EventKind::Booted { .. }
            | EventKind::Crashed { .. }
            | EventKind::Paused { .. }
            | EventKind::Resumed { .. }
            | EventKind::Note { .. } => self.events.push(event),
            _ => {}
        }
        self.events.extend(implied.into_iter().map(|what| Event { time, step, what }));
    }
}
