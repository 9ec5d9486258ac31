//! Reconstructs what the hosts did as a trace: traffic, servers, errors, boot logs and lost data.

mod operations;

use anachron_page::HostActivity;
use anachron_report::Style;
use anachron_report::text::sanitize;
use anachron_trace::{Event, EventKind};
use anachron_vocabulary::{VirtualDuration, VirtualTime};
use operations::Servers;

use super::ClusterRun;
use crate::hosts::PacketRecord;

/// How long before the end of a run an undelivered packet is taken to be still in flight, rather than dropped.
const IN_FLIGHT: VirtualDuration = VirtualDuration::millis(50);

impl ClusterRun {
    /// Returns the events of the run, and the details for which a trace has no events. Times are relative to the start of the workload.
    pub(super) fn trace(&self) -> (Vec<Event>, HostActivity) {
        let history = self.report.history();
        let relative = |time: VirtualTime| time.0.cast_signed() - self.start.0.cast_signed();
        let clamped = |time: VirtualTime| VirtualTime(time.0.saturating_sub(self.start.0));
        let mut hosts = HostActivity::new(clamped(self.end()));
        let mut events = Vec::new();
        for event in &self.outcome.events {
            let what = match &event.what {
                EventKind::Note { node, text } if event.time < self.start => {
                    hosts.add_boot_line(relative(event.time), *node, &text.replace('\t', "  "));
                    continue;
                }
                EventKind::Note { node, text } => EventKind::Note {
                    node: *node,
                    text: sanitize(&text.replace('\t', "  "), Style::default()),
                },
                other => other.clone(),
            };
            events.push(Event { time: clamped(event.time), step: event.step, what });
        }
        let end = self.end();
        let is_settled = |packet: &&PacketRecord| packet.is_delivered || packet.sent + IN_FLIGHT < end;
        for packet in
            self.outcome.traffic.iter().filter(|packet| packet.sent >= self.start).filter(is_settled)
        {
            hosts.add_packet(
                clamped(packet.sent),
                packet.hosts.into(),
                packet.length as u64,
                !packet.is_delivered,
            );
        }
        for (time, host, changes) in &self.outcome.power_losses {
            if changes.is_empty() {
                hosts.add_discarded(relative(*time), *host, "power loss discards nothing");
            }
            for change in changes {
                hosts.add_discarded(relative(*time), *host, &format!("power loss discards {change}"));
            }
        }
        let names = &self.scenario.cluster.nodes;
        let servers =
            Servers::new(&self.outcome.traffic, self.start, names.len(), operations::resolution(history));
        let annotations = operations::annotations(&self.outcome.history, history);
        for ((id, record), annotation) in history.iter().zip(annotations) {
            if let Some(error) = &annotation.error {
                hosts.set_error(id, error);
            }
            let recorded = annotation.node.and_then(|node| names.iter().position(|name| *name == node));
            if let Some(exchange) = servers.exchange(record, recorded) {
                hosts.set_server(id, exchange.server);
                events.extend(exchange.events(id, record));
            }
        }
        // The report relates events by their steps, which the added ones lack.
        anachron_sorted::by_key(&mut events, |event| event.time);
        (0..).zip(&mut events).for_each(|(step, event)| event.step = step);
        operations::join_steps(&mut events);
        (events, hosts)
    }
}
