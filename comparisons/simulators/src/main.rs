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
//! The workloads are light enough that all three deliver the same number of messages. At 100 requests per millisecond,
//! turmoil delivers a third as many as Anachron, and madsim almost none.

mod anachron;
mod madsim_engine;
mod turmoil_engine;

use std::process::Command;
use std::time::{Duration, Instant};

/// How much the nodes talk, and for how long.
#[derive(Clone, Copy, Debug)]
struct Load {
    nodes: u16,
    /// The pause between a node's turns, in whole milliseconds: turmoil knows no shorter time.
    interval: Duration,
    /// How many questions a node asks a turn.
    questions: u32,
    /// How long, in virtual time.
    duration: Duration,
}

/// An engine by name, and what runs a load in it and returns how many messages reached a node.
type Engine = (&'static str, fn(Load) -> u64);

const ENGINES: [Engine; 3] = [
    ("anachron", anachron::run),
    ("turmoil 0.7.2", turmoil_engine::run),
    ("madsim 0.2.34", madsim_engine::run),
];

const PAYLOAD: usize = 32;

/// Runs are repeated until they have taken so many seconds in all: the system counts processor time in steps of milliseconds.
const ENOUGH: f64 = 0.3;

/// The peer that node `me` asks after `last`.
fn peer_after(last: u16, me: u16, nodes: u16) -> u16 {
    let next = (last + 1) % nodes;
    if next == me { (next + 1) % nodes } else { next }
}

/// How long this thread has run on a processor; wall time where the system does not tell.
fn cpu_time(since: Instant) -> Duration {
    let told = std::fs::read_to_string("/proc/thread-self/schedstat").ok();
    let nanos = told.and_then(|text| text.split_whitespace().next().and_then(|first| first.parse().ok()));
    nanos.map_or_else(|| since.elapsed(), Duration::from_nanos)
}

#[allow(clippy::cast_precision_loss)] // figures for people
fn main() {
    let load = |nodes, interval, questions, seconds| Load {
        nodes,
        interval: Duration::from_millis(interval),
        questions,
        duration: Duration::from_secs(seconds),
    };
    let loads = [
        ("5 busy nodes", load(5, 10, 2, 100)),
        ("5 lightly loaded nodes", load(5, 100, 1, 200)),
        ("100 lightly loaded nodes", load(100, 100, 1, 5)),
        ("100 nearly idle nodes", load(100, 1_000, 1, 2)),
    ];
    println!("{:<26}{:<16}{:>12}{:>10}{:>14}", "load", "simulator", "messages", "CPU s", "messages/s");
    let start = Instant::now();
    for (name, load) in loads {
        for (engine, run) in ENGINES {
            let before = cpu_time(start);
            let (mut messages, mut runs, mut took) = (0, 0_u32, 0.0);
            while took < ENOUGH {
                messages += run(load);
                runs += 1;
                took = (cpu_time(start) - before).as_secs_f64();
            }
            let (speed, took) = (messages as f64 / took, took / f64::from(runs));
            println!("{name:<26}{engine:<16}{:>12}{took:>10.4}{speed:>14.0}", messages / u64::from(runs));
        }
    }
    println!("\nRaft, 5 nodes, 200 operations, 10 s:");
    // A benchmark of the root, which knows the judge: it is built there already.
    let mut bench = Command::new("cargo");
    bench.args(["bench", "--quiet", "-p", "anachron-experiment", "--bench", "raft_runs"]);
    let status = bench.current_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/../..")).status();
    assert!(
        status.is_ok_and(|status| status.success()),
        "the `raft_runs` benchmark in the main workspace failed"
    );
}
