//! Shrinks the failing run of a node program, without turning it into one that a correct program would fail too.

use std::sync::atomic::Ordering;

use anachron_experiment::assess::{Finding, Kind, LINEARIZABILITY};
use anachron_experiment::shrink::{Scope, Shrinker};
use anachron_experiment::{Experiment, ExperimentError};
use anachron_history_check::check::History;
use anachron_run::{Runner, ShrinkError, Shrunk, Size};
use anachron_scenario::{Available, ClientPlan, Completes, Scenario, ScriptedOperation, Variant};
use anachron_sim::Workload as ClientWorkload;
use anachron_vocabulary::{ClientId, Operation, Ratio, Value, VirtualDuration, VirtualTime};

use super::recording::Detail;
use super::{TestRun, Workload};
use crate::runtime::{LIVENESS, final_reads_start, from_file_form, to_file_form, variant};

/// The interval at which a failed operation is repeated, to show that the failure outlasts any election.
const REPEAT_INTERVAL: VirtualDuration = VirtualDuration::secs(6);

impl TestRun<'_> {
    /// Returns whether the run has a failure for [`shrink`](Self::shrink) to preserve. Always returns `false` for a live run.
    pub fn can_shrink(&self) -> bool {
        !self.test.is_live && self.assessment.has_failed()
    }

    /// Returns whether the run's main failure is one that [`Runner`] finds too, without the checks of a workload.
    pub fn fails_as_plain_scenario(&self) -> bool {
        self.test.workload == Workload::LinKv
            && self.assessment.findings().first().is_some_and(|finding| finding.rule == LINEARIZABILITY)
    }

    /// Reduces the run to a small scenario that fails in the same way, calling `progress` with the best size so far. After an
    /// interrupt, returns the smallest scenario that was found.
    ///
    /// Pass the scenario to [`Test::scenario`](super::Test::scenario) to run it again.
    ///
    /// # Errors
    /// Fails unless [`can_shrink`](Self::can_shrink), or if the failure does not recur.
    pub fn shrink(&self, progress: &(dyn Fn(Size) + Sync)) -> Result<Shrunk, ShrinkError> {
        let (test, interrupt, original) = (self.test, self.interrupt, &self.assessment);
        if test.is_live {
            return Err(ShrinkError::Experiment(ExperimentError::World(
                "a live run cannot be shrunk".into(),
            )));
        }
        let failure = original.findings().first().ok_or(ShrinkError::Sound)?;
        let start = self.with_repeated_operation(failure).unwrap_or_else(|| self.scenario().clone());
        let run = |scenario: &Scenario, seed| {
            Some(Self::of_scenario(test, scenario, seed, Detail::Nothing, interrupt).ok()?.assessment)
        };
        let assess = |candidate: &Scenario, seed| {
            self.is_fair(failure, candidate)
                .then(|| run(&self.with_intervals(failure, candidate.clone()), seed))?
        };
        // The other checks allow the nodes a certain time.
        let is_timeless = failure.kind.is_safety() && !test.workload.has_dedicated_checker();
        let scope = if is_timeless { Scope::Everything } else { Scope::Elements };
        let prepare = |scenario: &Scenario, variant: &Variant| {
            let strategy = test.program.strategy(scenario, variant, test.workload, test.topology, None);
            let strategy = strategy.map_err(|error| ExperimentError::World(error.diagnostic()))?;
            Experiment::with_strategy(Box::new(strategy), scenario, variant)
        };
        let source = self.source();
        let experiment = prepare(&start, &start.variants[0]).map_err(ShrinkError::Experiment)?;
        let runner = Runner::with_experiment(&source, &start.variants[0], experiment).limits(test.limits);
        let shrunk = runner.with_shrinker(None, interrupt, progress, |shrinker| {
            Shrinker { prepare: &prepare, ..shrinker }
                .shrink_assessed(&start, &self.run, original, &assess, scope)
        })?;
        let scenario = to_file_form(test.workload, self.with_intervals(failure, shrunk.scenario));
        let reloaded = from_file_form(test.workload, scenario.clone()).ok();
        let confirmation = reloaded.and_then(|reloaded| run(&reloaded, reloaded.variants[0].seed));
        let may_differ = self.is_deterministic() == Some(false) || interrupt.load(Ordering::Relaxed);
        if may_differ || confirmation.is_some_and(|assessment| assessment.reproduces(original)) {
            Ok(Shrunk { scenario, ..shrunk })
        } else {
            Err(ShrinkError::not_reproduced())
        }
    }

    /// Returns whether a program that passes the original scenario can be expected to pass `candidate`.
    fn is_fair(&self, failure: &Finding, candidate: &Scenario) -> bool {
        // Without a final read, even a correct program is undecided.
        let has_final_read = |scenario: &Scenario| {
            let start = final_reads_start(scenario, &History::default());
            scenario.clients.iter().flat_map(script).any(|scripted| {
                matches!(scripted.operation, Operation::Read | Operation::Drain)
                    && start.is_some_and(|start| scripted.at >= start)
            })
        };
        if self.test.workload.has_final_reads()
            && has_final_read(self.scenario())
            && !has_final_read(candidate)
        {
            return false;
        }
        let (before, after) = (Size::of(self.scenario()), Size::of(candidate));
        // Under faults, fewer nodes may lack a quorum, and fewer operations may all fall within an outage.
        let is_fraction = failure.kind == Kind::Availability && self.test.availability < 1.0;
        failure.kind.is_safety()
            || after.faults == 0
            || after.nodes == before.nodes && (!is_fraction || after.operations >= before.operations)
    }

    /// If a kind of operation never succeeded in a generated test, returns its scenario with two more such operations after all
    /// faults. A saved scenario needs those to show the failure, because it may be too short to prove anything otherwise.
    fn with_repeated_operation(&self, failure: &Finding) -> Option<Scenario> {
        if self.test.scenario.is_some() || failure.rule != LIVENESS || failure.detail.is_empty() {
            return None;
        }
        let (mut scenario, &(client, index)) = (self.scenario().clone(), failure.operations.first()?);
        let failed = script(&scenario.clients[client]).get(index)?.clone();
        let (end, final_reads) =
            (VirtualTime::ZERO + scenario.duration, usize::from(self.test.workload.has_final_reads()));
        let after = |intervals| end + REPEAT_INTERVAL.saturating_mul(intervals);
        for (number, plan) in scenario.clients.iter_mut().enumerate() {
            let ClientWorkload::Script(script) = &mut plan.workload else { continue };
            let last = script.split_off(script.len().saturating_sub(final_reads));
            script.truncate(
                self.history().records.iter().filter(|record| record.client.index() == number).count(),
            );
            if number == client {
                script.extend([1, 2].map(|copy| ScriptedOperation {
                    at: after(copy.into()),
                    operation: with_unused_value(&failed.operation, copy),
                    ..failed.clone()
                }));
            }
            script.extend(last.into_iter().map(|read| ScriptedOperation { at: after(4), ..read }));
        }
        let last = after(if final_reads == 0 { 2 } else { 4 });
        scenario.duration =
            (last + scenario.clients[client].timeout + VirtualDuration::secs(1)).since(VirtualTime::ZERO);
        scenario.cluster.network.between_nodes.drop = Ratio::ZERO;
        Some(scenario)
    }

    /// Gives `candidate` those `available` expectations of the test's scenario that still apply to it.
    fn with_intervals(&self, failure: &Finding, mut candidate: Scenario) -> Scenario {
        let Some(given) = self
            .test
            .scenario
            .as_ref()
            .filter(|_| failure.kind == Kind::Liveness && failure.rule != LIVENESS)
        else {
            return candidate;
        };
        let operations = |scenario: &Scenario, interval: &Available| {
            let scripts =
                interval.clients.iter().flat_map(|client| script(&scenario.clients[client.index()]));
            scripts.filter(|scripted| (interval.from..interval.by).contains(&scripted.at)).count()
        };
        let adapt = |interval: &Available| {
            let find = |client: &ClientId| {
                candidate.clients.iter().position(|plan| plan.name == given.clients[client.index()].name)
            };
            let clients = interval.clients.iter().filter_map(find).map(ClientId::from_index).collect();
            let adapted = Available { clients, ..interval.clone() };
            let remaining = operations(&candidate, &adapted);
            let applies = match interval.completes {
                Completes::All => true,
                Completes::Some => remaining >= operations(given, interval),
                // The faults are the reason why nothing may succeed.
                Completes::None => {
                    candidate.faults.len() >= given.faults.len()
                        && candidate.cluster.nodes == given.cluster.nodes
                }
            };
            (applies && remaining > 0).then_some(adapted)
        };
        let mut only = variant(candidate.variants[0].seed);
        only.strategy.clone_from(&candidate.variants[0].strategy);
        only.expect.available = given.variants[0].expect.available.iter().filter_map(adapt).collect();
        candidate.variants = vec![only];
        candidate
    }
}

pub(super) fn script(client: &ClientPlan) -> &[ScriptedOperation] {
    if let ClientWorkload::Script(script) = &client.workload { script } else { &[] }
}

/// Returns a copy of a generated operation. The checkers of sets and logs identify an update by its value, so that is replaced.
fn with_unused_value(operation: &Operation, copy: u8) -> Operation {
    let unused = Value::from(1_000_000_000 + i64::from(copy));
    match operation {
        Operation::Add(_) => Operation::Add(unused),
        Operation::Enqueue(Value::List(arguments)) => {
            Operation::Enqueue(Value::from_iter([arguments[0].clone(), unused]))
        }
        other => other.clone(),
    }
}
