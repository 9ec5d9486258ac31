//! Runs the simulation of a cluster, and collects its trace.

mod capture;
mod faults;
mod machine;
pub(crate) mod setup;

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::Duration;
use std::{fs, io};

use anachron_sim::{Ending, Environment, Stage, simulate_in_stages};
use anachron_supervisor::diagnostics::find_reports;
use anachron_supervisor::{Host, Packet};
use anachron_trace::{Event, EventKind, Observer, TraceLevel};
use anachron_vocabulary::{NodeId, VirtualDuration, VirtualTime};
use capture::Capture;
use faults::HostFaults;
use machine::Machine;

use crate::hosts::{
    ACTION_PREFIX, EPOCH, HostSpec, Inspector, Options, Outcome, PacketRecord, Root, SDK_PREFIX, START_LIMIT,
    Termination, UNFINISHED_SDK_PREFIX,
};

/// The address of the first host. The other hosts have consecutive addresses after it.
const FIRST_ADDRESS: Ipv4Addr = Ipv4Addr::new(10, 0, 0, 1);

/// The directory, beside the disks, that the hosts use internally. It cannot collide with a disk's directory, because no
/// host name starts with a dot.
const SCRATCH: &str = ".scratch";

/// The number of events after which further log lines are dropped, unless they report a failure.
const MAX_EVENTS: usize = 500_000;

/// The number of lines that are kept after the first line of a sanitizer's report, despite [`MAX_EVENTS`].
const REPORT_LINES: usize = 200;

/// The note with which a machine makes the [`Recorder`] collect its reports. A machine has only its local clock, so it cannot
/// add the times itself.
const TICK: &str = "\0tick";

/// The state that all hosts share during a run. It outlives each [`Machine`].
struct Cluster {
    specs: Vec<HostSpec>,
    hosts: Vec<Host>,
    /// For each host, the result of its cached setup, until the host first starts.
    images: RefCell<Vec<Option<Arc<setup::SetupResult>>>>,
    faults: RefCell<HostFaults>,
    progress: RefCell<Progress>,
    inspector: Option<Inspector>,
    /// The wall-clock time at the start of the run.
    epoch: u64,
    settle: Option<VirtualDuration>,
    is_test: bool,
}

impl Cluster {
    /// Starts the workload and the faults, unless they have started.
    fn start_workload(&self, now: VirtualTime) {
        let progress = &mut *self.progress.borrow_mut();
        if progress.start.is_some() {
            return;
        }
        progress.start = Some(now);
        if self.settle.is_some() {
            self.hosts.iter().for_each(Host::sync_disk);
        }
        let result =
            self.faults.borrow().stale_hosts().try_for_each(|node| self.hosts[node.index()].remember_disk());
        progress.error = progress.error.take().or(result.err());
    }
}

#[derive(Default)]
struct Progress {
    /// For each host, the number of times that it has started its `run` command.
    starts: Vec<u32>,
    history: String,
    start: Option<VirtualTime>,
    finish: Option<VirtualTime>,
    recovery: Option<VirtualTime>,
    termination: Option<Termination>,
    error: Option<io::Error>,
    actions: Vec<(String, bool)>,
    limitations: BTreeSet<String>,
    traffic: Vec<PacketRecord>,
    /// The packets that have been sent since the last [`TICK`]. They are the last entries of `traffic`.
    new_packets: Vec<Packet>,
    /// The system calls that have been traced since then.
    new_calls: Vec<String>,
    new_accesses: Vec<(&'static str, PathBuf)>,
    /// The unfinished log lines of the machines that have been dropped since the last event.
    last_words: Vec<EventKind>,
    /// The allowed exits since the last event. A machine has only its local clock, so the [`Recorder`] adds their time.
    new_exits: Vec<(NodeId, bool)>,
}

impl Progress {
    fn stage(&self) -> Stage {
        if self.recovery.is_some() || self.termination.is_some() || self.error.is_some() {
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
    options: Options,
    directory: &Path,
    interrupted: &AtomicBool,
) -> io::Result<Option<Outcome>> {
    let addresses: Vec<_> =
        specs.iter().enumerate().map(|(index, spec)| (spec.name.clone(), address(index))).collect();
    let hosts = create_hosts(specs, &addresses, directory)?;
    let (epoch, start_limit) = (options.epoch.unwrap_or(EPOCH), options.start_limit.unwrap_or(START_LIMIT));
    let image = |(index, spec)| {
        setup::cached_disk(spec, &addresses, index, epoch, &directory.join(SCRATCH), interrupted)
    };
    let cluster = Rc::new(Cluster {
        specs: specs.to_vec(),
        hosts,
        images: RefCell::new(specs.iter().enumerate().map(image).collect::<io::Result<_>>()?),
        faults: RefCell::new(HostFaults::new(environment, &options.effects)),
        inspector: options.inspector,
        epoch,
        settle: options.settle,
        is_test: options.is_test,
        progress: RefCell::new(Progress { starts: vec![0; specs.len()], ..Progress::default() }),
    });
    cluster.hosts.iter().for_each(|host| host.set_split_sends(!options.keeps_sends_whole));
    if options.traces_calls {
        cluster.hosts.iter().for_each(Host::trace_calls);
    }
    if options.traces_files {
        cluster.hosts.iter().rev().skip(1).for_each(Host::trace_files);
    }
    if let Some((node, call)) = options.breakpoint {
        cluster.hosts[node.index()].set_breakpoint(call);
    }
    let capture = options.captures_packets.then(|| Capture::new(epoch));
    let mut recorder = Recorder {
        cluster: &cluster,
        events: Vec::new(),
        calls: Vec::new(),
        file_accesses: Vec::new(),
        capture,
        now: (VirtualTime::ZERO, 0),
        report_end: 0,
        allowed_exits: Vec::new(),
    };
    let stage = || cluster.progress.borrow().stage();
    let simulated = cluster.faults.borrow().for_simulator(environment);
    let run = with_interrupts(&cluster.hosts, interrupted, || {
        simulate_in_stages::<Machine>(&simulated, &cluster, &mut recorder, interrupted, start_limit, &stage)
    });
    recorder.now.0 = recorder.now.0.max(cluster.progress.borrow().recovery.unwrap_or_default());
    recorder.collect_last_words();
    // Apply any pending power loss to the disks of hosts that were still down when the run ended.
    for (index, host) in cluster.hosts.iter().enumerate() {
        cluster.faults.borrow_mut().apply_power_loss(index, host, environment.seed)?;
        host.close_root();
    }
    fs::remove_dir_all(directory.join(SCRATCH))?;
    let Progress {
        history, start, finish, recovery, termination, error, actions, limitations, traffic, ..
    } = cluster.progress.take();
    if let Some(error) = error {
        return Err(error);
    }
    let (faults, power_losses) = cluster.faults.borrow_mut().finish(&mut recorder.events);
    let mut outcome = Outcome {
        fingerprint: run.fingerprint,
        damages: cluster.faults.borrow_mut().take_damages(),
        history,
        events: recorder.events,
        faults,
        power_losses,
        actions,
        traffic,
        capture: recorder.capture.map(Capture::into_bytes).unwrap_or_default(),
        allowed_exits: recorder.allowed_exits,
        calls: recorder.calls,
        file_accesses: recorder.file_accesses,
        start,
        finish,
        recovery,
        split_sends: cluster.hosts.iter().map(Host::split_sends).sum(),
        termination,
        last_call: cluster.hosts.iter().find_map(Host::last_call),
        packets: run.statistics.sent,
        binaries: BTreeSet::new(),
        outside_reads: BTreeSet::new(),
        unsupported: BTreeSet::new(),
        limitations,
        outside_writes: BTreeSet::new(),
    };
    for usage in cluster.hosts.iter().map(Host::usage) {
        outcome.binaries.extend(usage.binaries.into_iter().filter(|path| !path.starts_with(directory)));
        outcome
            .outside_reads
            .extend(usage.outside_reads.into_iter().filter(|path| !path.starts_with(directory)));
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

/// Creates a host with an empty disk. The changes to its root are beside the disk.
fn create_host(
    spec: &HostSpec,
    addresses: &[(String, Ipv4Addr)],
    index: usize,
    disk: &Path,
    scratch: &Path,
) -> io::Result<Host> {
    let host = Host::new(addresses, index, disk, scratch)?;
    if let Some(Root { source, test_directory, test_mount }) = &spec.root {
        host.set_root(source, [test_directory, test_mount], &disk.with_added_extension("root"))?;
    }
    Ok(host)
}

fn create_hosts(
    specs: &[HostSpec],
    addresses: &[(String, Ipv4Addr)],
    directory: &Path,
) -> io::Result<Vec<Host>> {
    fs::create_dir(directory.join(SCRATCH))?;
    let create = |(index, spec): (usize, &HostSpec)| {
        let disk = directory.join(&spec.name);
        let host = create_host(spec, addresses, index, &disk, &directory.join(SCRATCH).join(&spec.name))?;
        host.set_writeback_journal(spec.has_writeback_journal);
        for (name, contents) in spec.files {
            let path = disk.join(name);
            fs::create_dir_all(path.parent().unwrap_or(&disk))?;
            fs::write(path, contents)?;
        }
        Ok(host)
    };
    specs.iter().enumerate().map(create).collect()
}

/// Returns whether a log line is addressed to the simulator, as a failed assertion is.
fn is_report(line: &str) -> bool {
    line.contains("anachron: ")
        || line.contains("\"antithesis_assert\"")
        || line.starts_with(SDK_PREFIX)
        || line.starts_with(UNFINISHED_SDK_PREFIX)
}

/// Returns whether a log line is the first of a sanitizer's report.
fn starts_sanitizer_report(line: &str) -> bool {
    find_reports(&[line.strip_prefix(ACTION_PREFIX).unwrap_or(line)])
        .iter()
        .any(|report| report.kind.is_bug())
}

/// Keeps the events that a report shows, and tracks which faults are active.
struct Recorder<'a> {
    cluster: &'a Cluster,
    events: Vec<Event>,
    calls: Vec<(VirtualTime, NodeId, String)>,
    file_accesses: Vec<(VirtualTime, NodeId, &'static str, PathBuf)>,
    capture: Option<Capture>,
    /// The time and the step of the latest event.
    now: (VirtualTime, u64),
    /// The number of events up to which log lines may belong to a sanitizer's report.
    report_end: usize,
    allowed_exits: Vec<(VirtualTime, NodeId, bool)>,
}

impl Recorder<'_> {
    fn collect_last_words(&mut self) {
        let ((time, step), progress) = (self.now, &mut *self.cluster.progress.borrow_mut());
        self.events.extend(progress.last_words.drain(..).map(|what| Event { time, step, what }));
    }

    fn collect_exits(&mut self, time: VirtualTime) {
        let exits = &mut self.cluster.progress.borrow_mut().new_exits;
        self.allowed_exits.extend(exits.drain(..).map(|(node, restarts)| (time, node, restarts)));
    }

    /// Decides whether to keep a log line.
    fn keeps(&mut self, line: &str) -> bool {
        let count = self.events.len();
        if count + REPORT_LINES >= MAX_EVENTS && starts_sanitizer_report(line) {
            self.report_end = count + REPORT_LINES;
        }
        count < MAX_EVENTS.max(self.report_end) || is_report(line)
    }

    /// Records the packets and system calls that a machine has reported at `time`.
    fn collect(&mut self, time: VirtualTime, node: NodeId) {
        let progress = &mut *self.cluster.progress.borrow_mut();
        let first = progress.traffic.len() - progress.new_packets.len();
        for (record, packet) in progress.traffic[first..].iter_mut().zip(progress.new_packets.drain(..)) {
            record.sent = time;
            if let Some(capture) = &mut self.capture {
                capture.add(time, &packet);
            }
        }
        self.calls.extend(progress.new_calls.drain(..).map(|call| (time, node, call)));
        self.file_accesses
            .extend(progress.new_accesses.drain(..).map(|(verb, path)| (time, node, verb, path)));
    }
}

impl Observer for Recorder<'_> {
    fn attention(&self) -> TraceLevel {
        TraceLevel::Nodes
    }

    fn observe(&mut self, mut event: Event) {
        let (time, step) = (event.time, event.step);
        self.now = (time, step);
        self.collect_last_words();
        self.collect_exits(time);
        self.cluster.faults.borrow_mut().now = time;
        let is_real = self.cluster.faults.borrow_mut().observe(&mut event.what);
        match event.what {
            _ if !is_real => {}
            EventKind::Note { node, text } if text == TICK => self.collect(time, node),
            EventKind::Broken { .. } => {
                if let Some(termination) = &mut self.cluster.progress.borrow_mut().termination {
                    termination.time = time;
                }
            }
            EventKind::Note { ref text, .. } if !self.keeps(text) => {}
            EventKind::FaultBegins { .. }
            | EventKind::FaultEnds { .. }
            | EventKind::Booted { .. }
            | EventKind::Crashed { .. }
            | EventKind::Paused { .. }
            | EventKind::Resumed { .. }
            | EventKind::Note { .. } => self.events.push(event),
            _ => {}
        }
        let implied = self.cluster.faults.borrow_mut().take_events(time);
        self.events.extend(implied.into_iter().map(|what| Event { time, step, what }));
    }
}
