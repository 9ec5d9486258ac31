//! Final probes, which check liveness and convergence after the run. A history cannot show either.
//!
//! 1. If clients stopped getting results and faults are still active, check whether any node can complete an
//!    operation.
//! 2. End all faults and let the cluster settle. Check that the replicas converge and that an operation
//!    completes.
//! 3. Check that the run's clients can still complete an operation. A new client may succeed while an
//!    existing one is blocked by the session state that nodes keep for it.

use anachron_history::{ResponseStats, Timestamp};
use anachron_sorted::SortedSet;
use anachron_trace::EventKind;
use anachron_vocabulary::{ClientId, Key, NodeId, Operation, OperationId, Outcome, Value, VirtualTime};

use super::Simulation;
use crate::client::Client;
use crate::replicas::{InspectReplica, Replicas};
use crate::run::{Ending, FinalState};
use crate::workload::KeyTable;
use crate::{ClientPlan, FinalProbes, NodeChoice};

impl<'w> Simulation<'w> {
    /// Runs all final probes. Returns `None` if the step limit or an interrupt stopped them.
    pub(super) fn run_final_probes(
        &mut self,
        replicas: &mut dyn Replicas,
        settings: &FinalProbes,
    ) -> Option<FinalState> {
        let plans = self.probe_plans.expect("probe plans exist if final probes are configured");
        let history_length = self.history_records.len();
        for index in 0..self.clients.len() {
            self.clients[index].stop();
            self.cancel_wakeup(index);
        }
        self.now = VirtualTime::ZERO + self.env.duration;
        self.schedule_over = true;
        if self.settings.end_loss {
            self.network.end_loss();
            let faults = self.faults.iter().zip(&self.active_faults);
            self.network.apply_faults(faults.filter_map(|(fault, &is_active)| is_active.then_some(fault)));
        }
        let end = Timestamp(i64::try_from(self.now.0).unwrap_or(i64::MAX));
        let is_stalled = ResponseStats::from_records(&self.history_records, end).none_since.is_some();
        let final_reads = self.plan_final_reads(plans);
        if is_stalled && self.active_faults.contains(&true) {
            let succeeded = self.probe(replicas, &plans.during_faults, settings);
            self.probe_results.progressed_in_trouble = Some(succeeded);
        }
        for index in 0..self.active_faults.len() {
            self.set_fault_active(replicas, index, false);
        }
        let settled_at = self.now + settings.settle;
        self.run_until(replicas, settled_at, None);
        self.now = settled_at;
        self.observer.on_convergence_check(settled_at);
        let outsiders = self.non_members(replicas);
        let contents: Vec<Vec<_>> = (0..self.env.nodes)
            .map(|node| {
                self.active_node = NodeId(node);
                let mut contents =
                    replicas.get(NodeId(node)).map(InspectReplica::contents).unwrap_or_default();
                contents
                    .retain(|(key, _)| *key < plans.first_probe_key && !outsiders.contains(&NodeId(node)));
                self.restore_initial_contents(&mut contents);
                contents
            })
            .collect();
        if let Some(plan) = final_reads {
            self.run_final_reads(replicas, plan);
        }
        let progressed = self.probe(replicas, &plans.after_healing, settings);
        let converged = has_converged(replicas, &contents, &outsiders);
        if progressed {
            self.probe_clients(replicas, &plans.per_client, history_length, settings);
            self.probe_results.locked_out.retain(|client| {
                let plan = plans.per_client.iter().find(|(index, _)| *index == client.index());
                !matches!(plan.map(|(_, plan)| &plan.choice), Some(NodeChoice::Leader(nodes)) if nodes.iter().all(|node| outsiders.contains(node)))
            });
        }
        if self.ending != Ending::TimeUp || self.step >= self.env.step_limit {
            return None;
        }
        Some(FinalState { converged, contents: Some(contents), progressed })
    }

    /// Returns the nodes that have been removed from the cluster, or have never joined it.
    fn non_members(&self, replicas: &mut dyn Replicas) -> Vec<NodeId> {
        let Some(leader) = self.leader(replicas).and_then(|leader| replicas.get(leader)) else {
            return Vec::new();
        };
        (0..self.env.nodes).map(NodeId).filter(|&node| !leader.has_member(node)).collect()
    }

    /// Runs one operation on a dedicated client, and returns whether it succeeded before the deadline.
    fn probe(&mut self, replicas: &mut dyn Replicas, plan: &'w ClientPlan, settings: &FinalProbes) -> bool {
        let index = self.env.clients.len();
        self.start_probe(index, plan);
        let id = OperationId::from_index(self.history_records.len());
        let end = self.now + settings.within;
        self.run_until(replicas, end, Some(&|simulation| simulation.has_succeeded(id)));
        self.has_succeeded(id)
    }

    /// Probes each client that has a plan in `plans` and had a successful operation during the run, and records
    /// those whose probe does not succeed. Skips a client whose last success was acquiring a lock, or whose
    /// lease is still running, because it may still hold the lock and cannot acquire it again.
    fn probe_clients(
        &mut self,
        replicas: &mut dyn Replicas,
        plans: &'w [(usize, ClientPlan)],
        history_length: usize,
        settings: &FinalProbes,
    ) {
        let mut last_success = vec![None; plans.last().map_or(0, |(index, _)| index + 1)];
        for record in &self.history_records[..history_length] {
            if let (Some(last), Outcome::Ok(_)) =
                (last_success.get_mut(record.client.index()), &record.outcome)
            {
                *last = Some(record.operation.clone());
            }
        }
        let is_eligible = |last: &Option<_>| last.as_ref().is_some_and(|last| *last != Operation::Acquire);
        let mut probed = Vec::new();
        for &(index, ref plan) in plans {
            if is_eligible(&last_success[index])
                && !self.leases.holders.contains(&ClientId::from_index(index))
            {
                self.start_probe(index, plan);
                probed.push(index);
            }
        }
        let first = self.history_records.len();
        let successful_clients = |simulation: &Self| {
            let records = &simulation.history_records[first.min(simulation.history_records.len())..];
            let succeeded = records.iter().filter(|record| matches!(record.outcome, Outcome::Ok(_)));
            succeeded.map(|record| record.client.index()).collect::<SortedSet<usize>>()
        };
        let end = self.now + settings.within;
        let all_succeeded = |simulation: &Self| {
            simulation.history_records.len() >= first + probed.len()
                && successful_clients(simulation).len() == probed.len()
        };
        self.run_until(replicas, end, Some(&all_succeeded));
        let succeeded = successful_clients(self);
        let locked_out = probed.into_iter().filter(|index| !succeeded.contains(index));
        self.probe_results.locked_out = locked_out.map(ClientId::from_index).collect();
    }

    /// Starts `plan` immediately on the client at `index`, creating the client if necessary.
    pub(super) fn start_probe(&mut self, index: usize, plan: &'w ClientPlan) {
        let client = match self.clients.get(index) {
            Some(existing) => existing.with_plan(plan, &self.env.keys, &self.network, self.streams),
            None => Client::new(
                ClientId::from_index(index),
                plan,
                self.settings,
                KeyTable::new(&self.env.keys),
                &self.network,
                self.streams,
            ),
        };
        if index < self.clients.len() {
            self.cancel_wakeup(index);
            self.clients[index] = client;
            // Report any pending operation as returned, so that the observer never sees a client with two
            // operations in progress.
            let client_id = ClientId::from_index(index);
            let last = self.history_records.iter().rposition(|record| record.client == client_id);
            if let Some(pending) = last.filter(|&position| self.history_records[position].end.is_none()) {
                let (id, outcome) = (OperationId::from_index(pending), Outcome::Unknown);
                self.observe(|| EventKind::Return { client: client_id, id, outcome });
            }
        } else {
            self.clients.push(client);
        }
        self.schedule_wakeup(index, Some(self.now));
    }

    pub(super) fn has_succeeded(&self, id: OperationId) -> bool {
        self.history_records.get(id.index()).is_some_and(|record| matches!(record.outcome, Outcome::Ok(_)))
    }
}

/// Returns whether, for every key, all nodes that should store it have the same value. A member that is down
/// counts as a replica of every key, with no values.
fn has_converged(replicas: &mut dyn Replicas, contents: &[Vec<(Key, Value)>], outsiders: &[NodeId]) -> bool {
    let value_at = |node: usize, key: Key| {
        contents[node].iter().find(|(stored, _)| *stored == key).map(|(_, value)| value)
    };
    let is_replica = |node: &usize, key| {
        let node = NodeId::from_index(*node);
        !outsiders.contains(&node) && replicas.get(node).is_none_or(|replica| replica.is_replica_for(key))
    };
    let keys: SortedSet<Key> = contents.iter().flatten().map(|&(key, _)| key).collect();
    keys.into_iter().all(|key| {
        let mut values =
            (0..contents.len()).filter(|node| is_replica(node, key)).map(|node| value_at(node, key));
        values.next().is_none_or(|first| values.all(|other| other == first))
    })
}
