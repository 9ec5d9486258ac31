//! A replica that broadcasts sequence numbers at a fixed interval and ignores all messages.

use anachron_node::{Context, Disk, Replica, Request, View};
use anachron_sim::{Control, Environment, Run, simulate};
use anachron_trace::{NoopObserver, Recorder};
use anachron_vocabulary::{Key, NodeId, Value, VirtualDuration};

use super::trace::Trace;

#[derive(Clone)]
pub(crate) struct Traffic {
    pub(crate) interval: VirtualDuration,
    /// The number of broadcasts per node.
    pub(crate) count: u64,
    /// The payload of node 0's fifth broadcast, so that a test can change a single broadcast.
    pub(crate) fifth_payload: u64,
}

impl Default for Traffic {
    fn default() -> Self {
        Self { interval: VirtualDuration::millis(1), count: 100, fifth_payload: 5 }
    }
}

pub(crate) struct Broadcaster {
    traffic: Traffic,
    sent: u64,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Tick;

impl Replica for Broadcaster {
    type Config = Traffic;
    type Message = u64;
    type Timer = Tick;
    type Record = ();

    fn boot(traffic: &Traffic, _: Disk<'_, ()>, cx: &mut Context<'_, Self>) -> Self {
        cx.set_timer(Tick, traffic.interval);
        Self { traffic: traffic.clone(), sent: 0 }
    }

    fn on_client(&mut self, _: Request, _: &mut Context<'_, Self>) {}

    fn on_message(&mut self, _: NodeId, _: u64, _: &mut Context<'_, Self>) {}

    fn on_timer(&mut self, _: Tick, cx: &mut Context<'_, Self>) {
        if self.sent < self.traffic.count {
            self.sent += 1;
            let is_fifth = self.sent == 5 && cx.me() == NodeId(0);
            cx.multicast(if is_fifth { self.traffic.fifth_payload } else { self.sent });
            cx.set_timer(Tick, self.traffic.interval);
        }
    }

    fn view(&self) -> View {
        View { role: "chatter", ..View::default() }
    }

    fn contents(&self) -> Vec<(Key, Value)> {
        Vec::new()
    }
}

/// Runs a cluster of [`Broadcaster`]s and records the trace.
pub(crate) fn broadcast(env: &Environment, traffic: &Traffic) -> (Run, Trace) {
    let mut recorder = Recorder::default();
    let run = simulate::<Broadcaster>(env, traffic, &mut recorder, Control::default());
    (run, Trace::new(recorder.events))
}

/// Runs a cluster of [`Broadcaster`]s without recording a trace.
pub(crate) fn broadcast_untraced(env: &Environment, traffic: &Traffic) -> Run {
    simulate::<Broadcaster>(env, traffic, &mut NoopObserver, Control::default())
}
