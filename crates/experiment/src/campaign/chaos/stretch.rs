//! Stretches a drawn run to the time scale of a slow strategy.
//!
//! Links and disks are slowed down only while faults are injected. Races then have the same odds at every scale, but a strategy
//! whose other timeouts are short can still recover afterwards.

use anachron_scenario::Scenario;
use anachron_sim::plan::{Interval, RandomEntry, TimeMut};
use anachron_sim::{ClientPlan, Distribution, Fault, Workload};
use anachron_vocabulary::{Endpoint, VirtualDuration, VirtualTime};

use super::{Chaos, Draft};
use crate::events::schedule;
use crate::requirements::is_probe_client;

/// A factor by which times are multiplied.
#[derive(Clone, Copy)]
struct Scale(u64);

impl Chaos<'_> {
    /// Multiplies every time that the user has not named.
    pub(super) fn stretch(&self, draft: &mut Draft, factor: u64) {
        if factor == 1 {
            return;
        }
        let scale = Scale(factor);
        scale.time(&mut draft.window.start);
        scale.time(&mut draft.window.end);

        let scenario = &mut draft.scenario;
        scale.duration(&mut scenario.duration);
        if !self.names("recovery.settle") {
            scale.duration(&mut scenario.recovery.settle);
        }
        for action in &mut scenario.operator {
            scale.time(&mut action.at);
        }
        for client in &mut scenario.clients {
            self.stretch_client(client, scale);
        }
        scale.faults(scenario);

        if !draft.window.is_empty() {
            self.slow_down(draft, Scale(factor - 1));
        }
    }

    fn stretch_client(&self, client: &mut ClientPlan, scale: Scale) {
        let is_probe = matches!(client.workload, Workload::Script(_)) && is_probe_client(&client.name);
        if is_probe || !self.names("clients.timeout") {
            scale.duration(&mut client.timeout);
        }
        if is_probe || !self.names("clients.retry") {
            scale.distribution(&mut client.retry.backoff);
        }

        match &mut client.workload {
            Workload::Script(script) => script.iter_mut().for_each(|scripted| scale.time(&mut scripted.at)),
            Workload::Generated(workload) => {
                scale.time(&mut workload.start);
                if !self.names("clients.workload.think_time") {
                    scale.distribution(&mut workload.think_time);
                }
            }
        }
    }

    /// Adds a multiple of the healthy delays of links and disks for the time of the faults.
    fn slow_down(&self, draft: &mut Draft, scale: Scale) {
        let scenario = &mut draft.scenario;
        if self.given.is_some_and(super::Given::fixes_faults) {
            return;
        }
        let mut faults = Vec::new();

        if !self.given.is_some_and(super::Given::fixes_latency) && scenario.cluster.nodes.len() > 1 {
            let nodes: Vec<Endpoint> = scenario.node_ids().map(Endpoint::Node).collect();
            let mut extra = scenario.cluster.network.between_nodes.latency.clone();
            scale.distribution(&mut extra);
            faults.push(Fault::Slow { from: nodes.clone(), to: nodes, extra });
        }
        if !self.names("cluster.disk") && !self.names("cluster.disks") {
            let mut extra = scenario.cluster.disks[0].sync.clone();
            scale.distribution(&mut extra);
            let disks = scenario.node_ids().map(|node| Fault::SlowDisk { node, extra: extra.clone() });
            faults.push(Fault::together(disks));
        }

        // A lock's timing assumptions bound the delays.
        if !draft.checks.contains(&anachron_scenario::Check::Timing) {
            for fault in faults {
                schedule(scenario, fault, draft.window.start, Some(draft.window.end));
            }
            anachron_sorted::by_key(&mut scenario.faults, |fault| fault.at);
        }
    }
}

impl Scale {
    fn duration(self, duration: &mut VirtualDuration) {
        *duration = duration.saturating_mul(self.0);
    }

    fn time(self, time: &mut VirtualTime) {
        time.0 = time.0.saturating_mul(self.0);
    }

    /// Scales the kinds of distribution that the generator draws.
    fn distribution(self, distribution: &mut Distribution) {
        match distribution {
            Distribution::Constant(duration) | Distribution::Exponential { mean: duration } => {
                self.duration(duration);
            }
            Distribution::Uniform { low, high } => {
                self.duration(low);
                self.duration(high);
            }
            Distribution::Mixture(parts) => parts.iter_mut().for_each(|(_, part)| self.distribution(part)),
            _ => {}
        }
    }

    fn faults(self, scenario: &mut Scenario) {
        // The faults at time zero delay the boot, or are the user's clock offsets.
        for scheduled in scenario.faults.iter_mut().filter(|scheduled| scheduled.at > VirtualTime::ZERO) {
            self.time(&mut scheduled.at);
            scheduled.until.iter_mut().for_each(|until| self.time(until));
            self.fault(&mut scheduled.fault);
        }

        let plan = &mut scenario.fault_plan;
        if !plan.has_recurring() {
            return;
        }
        self.time(&mut plan.from);
        self.time(&mut plan.until);
        for entry in &mut plan.entries {
            if let RandomEntry::Recurring(fault) = entry {
                let (Interval::Every(interval) | Interval::Uptime(interval)) = &mut fault.interval;
                self.distribution(interval);
                self.distribution(&mut fault.lasting);
            }
        }
    }

    fn fault(self, fault: &mut Fault) {
        if let Fault::Together(parts) | Fault::AtLeader(parts) = fault {
            for part in parts {
                self.fault(part);
            }
        }
        match fault.time_mut() {
            Some(TimeMut::Delay(delay)) => self.distribution(delay),
            Some(TimeMut::Period(period)) => self.duration(period),
            Some(TimeMut::Step(by)) => *by = by.saturating_mul(self.0.cast_signed()),
            None => {}
        }
    }
}
