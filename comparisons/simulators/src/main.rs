//! Benchmarks Anachron's simulator against turmoil and madsim on a small protocol, then measures the throughput and
//! instruction profile of complete Raft runs, including the check.
//!
//! ```text
//! cd comparisons/simulators && cargo run --release
//! ```
//!
//! Each node sends batches of requests to its peers in turn and echoes the 32-byte payload of every request that it
//! receives. Links have a latency of 1 to 10 ms and drop 1% of messages. The result is the number of messages delivered
//! per CPU second, on one core.
//!
//! The simulators differ in these ways:
//! - Anachron hashes every event into the run's fingerprint. The others do not compute one.
//! - turmoil advances time in ticks (1 ms, its default) and samples latencies from its default exponential distribution.
//! - madsim adds a short delay to every socket call and schedules tasks in random order.
//!
//! The workloads are light enough that all three deliver about the same number of messages. At 100 requests per
//! millisecond, turmoil delivers a third as many as Anachron, and madsim almost none.

mod anachron_echo;
mod madsim_echo;
mod turmoil_echo;

use std::process::Command;
use std::time::{Duration, Instant};

/// The cluster size, message rate and duration of a simulation.
#[derive(Clone, Copy, Debug)]
struct Workload {
    nodes: u16,
    /// The time between a node's batches. It must be a whole number of milliseconds, which is turmoil's tick.
    interval: Duration,
    /// The number of requests per batch.
    batch_size: u32,
    /// The duration of the run, in virtual time.
    duration: Duration,
}

/// A simulator's name, and a function that runs a workload and returns the number of delivered messages.
type Simulator = (&'static str, fn(Workload) -> u64);

const SIMULATORS: [Simulator; 3] = [
    ("anachron", anachron_echo::run),
    ("turmoil 0.7.2", turmoil_echo::run),
    ("madsim 0.2.34", madsim_echo::run),
];

const PAYLOAD_SIZE: usize = 32;

/// Runs are repeated until they have used this much CPU time, because the kernel updates its CPU time counter only
/// every few milliseconds.
const MIN_CPU_SECONDS: f64 = 0.3;

/// Returns the peer after `last` in round-robin order, skipping `me`.
fn next_peer(last: u16, me: u16, nodes: u16) -> u16 {
    let next = (last + 1) % nodes;
    if next == me { (next + 1) % nodes } else { next }
}

/// Returns this thread's CPU time. If the kernel does not report it, returns the wall-clock time elapsed since `since`.
fn cpu_time(since: Instant) -> Duration {
    let schedstat = std::fs::read_to_string("/proc/thread-self/schedstat").ok();
    let nanos =
        schedstat.and_then(|text| text.split_whitespace().next().and_then(|first| first.parse().ok()));
    nanos.map_or_else(|| since.elapsed(), Duration::from_nanos)
}

#[allow(clippy::cast_precision_loss)] // The results are rounded for display.
fn main() {
    let workload = |nodes, interval, batch_size, seconds| Workload {
        nodes,
        interval: Duration::from_millis(interval),
        batch_size,
        duration: Duration::from_secs(seconds),
    };
    let workloads = [
        ("5 busy nodes", workload(5, 10, 2, 100)),
        ("5 lightly loaded nodes", workload(5, 100, 1, 200)),
        ("100 lightly loaded nodes", workload(100, 100, 1, 5)),
        ("100 nearly idle nodes", workload(100, 1_000, 1, 2)),
    ];
    println!("{:<26}{:<16}{:>12}{:>10}{:>14}", "load", "simulator", "messages", "CPU s", "messages/s");
    let start = Instant::now();
    for (name, workload) in workloads {
        for (simulator, run) in SIMULATORS {
            let before = cpu_time(start);
            let (mut messages, mut runs, mut seconds) = (0, 0_u32, 0.0);
            while seconds < MIN_CPU_SECONDS {
                messages += run(workload);
                runs += 1;
                seconds = cpu_time(start).saturating_sub(before).as_secs_f64();
            }
            let (speed, seconds) = (messages as f64 / seconds, seconds / f64::from(runs));
            println!(
                "{name:<26}{simulator:<16}{:>12}{seconds:>10.4}{speed:>14.0}",
                messages / u64::from(runs)
            );
        }
    }
    println!("\nRaft, 5 nodes, 200 operations, 10 s:");
    // This benchmark needs the checker, so it runs in the main workspace, where the checker is already built.
    let mut bench = Command::new("cargo");
    bench.args(["bench", "--quiet", "-p", "anachron-experiment", "--bench", "raft_runs"]);
    let status = bench.current_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/../..")).status();
    assert!(
        status.is_ok_and(|status| status.success()),
        "the `raft_runs` benchmark in the main workspace failed"
    );
}
