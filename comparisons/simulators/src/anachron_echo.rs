//! The echo protocol as an Anachron replica.

use anachron_node::{Context, Disk, Replica, Request, View};
use anachron_sim::{Control, Distribution, Environment, Link, SimulationSettings, simulate};
use anachron_trace::NoopObserver;
use anachron_vocabulary::{Key, NodeId, Ratio, Value, VirtualDuration};

use crate::{PAYLOAD_SIZE, Workload};

struct Echo {
    workload: Workload,
    last_peer: u16,
}

#[derive(Clone, Hash, Debug)]
enum Message {
    Request([u8; PAYLOAD_SIZE]),
    Response([u8; PAYLOAD_SIZE]),
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
struct Tick;

fn virtual_duration(duration: std::time::Duration) -> VirtualDuration {
    VirtualDuration(u64::try_from(duration.as_nanos()).expect("the duration fits in `u64` nanoseconds"))
}

impl Replica for Echo {
    type Config = Workload;
    type Message = Message;
    type Timer = Tick;
    type Record = ();

    fn boot(workload: &Workload, _: Disk<'_, ()>, cx: &mut Context<'_, Self>) -> Self {
        cx.set_timer(Tick, virtual_duration(workload.interval));
        Self { workload: *workload, last_peer: cx.me().0 }
    }

    fn on_client(&mut self, _: Request, _: &mut Context<'_, Self>) {}

    fn on_message(&mut self, from: NodeId, message: Message, cx: &mut Context<'_, Self>) {
        if let Message::Request(payload) = message {
            cx.send(from, Message::Response(payload));
        }
    }

    fn on_timer(&mut self, _: Tick, cx: &mut Context<'_, Self>) {
        cx.set_timer(Tick, virtual_duration(self.workload.interval));
        for _ in 0..self.workload.batch_size {
            self.last_peer = crate::next_peer(self.last_peer, cx.me().0, self.workload.nodes);
            cx.send(NodeId(self.last_peer), Message::Request([7; PAYLOAD_SIZE]));
        }
    }

    fn view(&self) -> View {
        View::default()
    }

    fn contents(&self) -> Vec<(Key, Value)> {
        Vec::new()
    }
}

pub(crate) fn run(workload: Workload) -> u64 {
    let latency =
        Distribution::Uniform { low: VirtualDuration::millis(1), high: VirtualDuration::millis(10) };
    let drop = Ratio::new(1, 100).expect("the ratio is valid");
    let environment = Environment {
        seed: 1,
        nodes: workload.nodes,
        network: Link { drop, ..Link::reliable(latency.clone()) },
        client_network: Link::reliable(latency),
        link_overrides: Vec::new(),
        clocks: Vec::new(),
        disks: Vec::new(),
        clients: Vec::new(),
        keys: Vec::new(),
        faults: Vec::new(),
        operator: Vec::new(),
        duration: virtual_duration(workload.duration),
        step_limit: u64::MAX,
        recovery: None,
        settings: SimulationSettings::default(),
    };
    simulate::<Echo>(&environment, &workload, &mut NoopObserver, Control::default()).statistics.delivered
}
