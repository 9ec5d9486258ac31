//! Benchmarks the event loop. Nodes exchange pings and echoes over links with latency and loss, with
//! fingerprinting enabled.
//!
//! `cargo bench -p anachron-sim` prints messages and simulated seconds per second of CPU time, and peak
//! memory use.

// The library may use only virtual time, but a benchmark measures real time.
#![allow(clippy::disallowed_types, clippy::disallowed_methods)]

use std::time::Instant;

use anachron_node::{Context, Disk, Replica, Request, View};
use anachron_sim::{Control, Distribution, Environment, Link, SimulationSettings, simulate};
use anachron_trace::NoopObserver;
use anachron_vocabulary::{Key, NodeId, Ratio, Value, VirtualDuration};

/// A replica that pings its peers in turn and echoes each 32-byte ping.
struct Echo {
    interval: VirtualDuration,
    next: u16,
    echoes: u64,
}

#[derive(Clone, Hash, Debug)]
enum Message {
    Ping([u64; 4]),
    Echo([u64; 4]),
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
struct Tick;

impl Replica for Echo {
    type Config = VirtualDuration;
    type Message = Message;
    type Timer = Tick;
    type Record = ();

    fn boot(interval: &VirtualDuration, _: Disk<'_, ()>, cx: &mut Context<'_, Self>) -> Self {
        cx.set_timer(Tick, *interval);
        Self { interval: *interval, next: 0, echoes: 0 }
    }

    fn on_client(&mut self, _: Request, _: &mut Context<'_, Self>) {}

    fn on_message(&mut self, from: NodeId, message: Message, cx: &mut Context<'_, Self>) {
        match message {
            Message::Ping(payload) => cx.send(from, Message::Echo(payload)),
            Message::Echo(payload) => self.echoes += payload[0],
        }
    }

    fn on_timer(&mut self, _: Tick, cx: &mut Context<'_, Self>) {
        cx.set_timer(Tick, self.interval);
        let me = cx.me();
        self.next = (self.next + 1) % u16::try_from(cx.nodes()).expect("the node count fits in u16");
        if self.next != me.0 {
            cx.send(NodeId(self.next), Message::Ping([1, 2, 3, self.echoes]));
        }
    }

    fn view(&self) -> View {
        View { role: "echo", ..View::default() }
    }

    fn contents(&self) -> Vec<(Key, Value)> {
        Vec::new()
    }
}

fn environment(nodes: u16, duration: VirtualDuration) -> Environment {
    let latency =
        Distribution::Uniform { low: VirtualDuration::millis(1), high: VirtualDuration::millis(10) };
    let drop = Ratio::new(1, 100).expect("the ratio is valid");
    Environment {
        seed: 1,
        nodes,
        network: Link { drop, ..Link::reliable(latency.clone()) },
        client_network: Link::reliable(latency),
        link_overrides: Vec::new(),
        clocks: Vec::new(),
        disks: Vec::new(),
        clients: Vec::new(),
        keys: Vec::new(),
        faults: Vec::new(),
        operator: Vec::new(),
        duration,
        step_limit: u64::MAX,
        recovery: None,
        settings: SimulationSettings::default(),
    }
}

/// Returns the peak resident memory of this process in MB, or zero if it is unavailable.
fn peak_megabytes() -> u64 {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let line = status.lines().find(|line| line.starts_with("VmHWM:")).unwrap_or_default();
    line.split_whitespace().nth(1).and_then(|kilobytes| kilobytes.parse::<u64>().ok()).unwrap_or(0) / 1024
}

#[allow(clippy::cast_precision_loss)] // The result is only printed.
/// Returns this thread's CPU time in seconds, or the wall time elapsed since `since` if CPU time is
/// unavailable.
fn cpu_seconds(since: Instant) -> f64 {
    let schedstat = std::fs::read_to_string("/proc/thread-self/schedstat").ok();
    let nanos = schedstat.and_then(|text| text.split_whitespace().next()?.parse::<u64>().ok());
    nanos.map_or_else(|| since.elapsed().as_secs_f64(), |nanos| nanos as f64 / 1e9)
}

#[allow(clippy::cast_precision_loss)] // The results are only printed.
fn main() {
    let start = Instant::now();
    println!("nodes  interval   simulated s   messages     CPU s   M messages/s   simulated s/s   peak MB");
    for (nodes, interval, seconds) in [
        (5, VirtualDuration::micros(5), 1),
        (5, VirtualDuration::micros(5), 2),
        (5, VirtualDuration::micros(5), 4),
        (5, VirtualDuration::millis(10), 2_000),
        (100, VirtualDuration::millis(100), 200),
    ] {
        let env = environment(nodes, VirtualDuration::secs(seconds));
        let before = cpu_seconds(start);
        let run = simulate::<Echo>(&env, &interval, &mut NoopObserver, Control::default());
        let elapsed = cpu_seconds(start) - before;
        println!(
            "{nodes:>5}  {:>8}  {seconds:>12}  {:>9}  {elapsed:>8.3}  {:>13.2}  {:>14.0}  {:>8}",
            interval.to_string(),
            run.statistics.sent,
            run.statistics.sent as f64 / elapsed / 1e6,
            seconds as f64 / elapsed,
            peak_megabytes(),
        );
    }
}
