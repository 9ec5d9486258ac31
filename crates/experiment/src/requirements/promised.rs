//! Derives the checks of a scenario that is checked against its options.
//!
//! Such a scenario resembles a mode, but `--chaos` has drawn its options and clients. If it resembles `leaderless-majorities`
//! and has `r=1`, for example, it must still converge, but its reads need not be fresh.

use anachron_checker::explain::AnomalyKind;
use anachron_scenario::{Check, Checks, Model, Scenario, Variant};
use anachron_sim::{AfterTimeout, ClientPlan, NodeChoice, Values, Workload};
use anachron_strategies::mode::{Consistency, Convergence, Level, Retries};
use anachron_strategies::{Declared, Mode, Promises, Purpose};
use anachron_vocabulary::Operation;

use super::{Requirements, is_probe_client};

/// What a configuration promises beyond the guarantee of its mode.
#[derive(Clone, Copy, Debug)]
#[allow(clippy::struct_excessive_bools)] // the checks are independent
pub struct Promised {
    /// The promises about operations. A custom strategy declares none, and a client that repeats its updates voids them.
    pub(crate) operations: Option<Promises>,
    pub(crate) has_log: bool,
    /// Whether replicas are repaired by random peers, which may miss each other for any given time.
    pub(crate) gossips: bool,
    pub(crate) completion: bool,
    pub(crate) stable_leader: bool,
    pub(crate) catch_up: bool,
    pub(crate) membership: bool,
    /// The factor by which deadlines are longer than usual.
    pub(crate) time_scale: u8,
    pub(crate) is_outside_fault_model: bool,
    /// Whether operations must finish again after the faults.
    pub(crate) recovers: bool,
    /// Whether the timeouts leave the replicas a chance to converge.
    pub(crate) has_workable_timing: bool,
}

impl Promised {
    /// Returns the promise to pass the checks of progress in `required`, and nothing else.
    pub(crate) fn only(required: &[Check], checks: &Checks) -> Self {
        Self {
            operations: None,
            has_log: false,
            gossips: false,
            completion: required.contains(&Check::Completion),
            stable_leader: required.contains(&Check::StableLeader),
            catch_up: required.contains(&Check::CatchUp),
            membership: required.contains(&Check::Membership),
            time_scale: u8::try_from(checks.time_scale.unwrap_or(1)).unwrap_or(u8::MAX).max(1),
            is_outside_fault_model: false,
            recovers: true,
            has_workable_timing: true,
        }
    }

    /// Returns whether only the mode says what is promised, because the strategy does not derive that from its options.
    pub(crate) fn is_derived_from_mode(self) -> bool {
        self.operations.is_none()
    }
}

impl Requirements {
    /// Returns the requirements of a variant that resembles `mode`, but may have other options and clients.
    pub(super) fn of_checks(
        mode: &Mode,
        declared: Declared,
        checks: &Checks,
        scenario: &Scenario,
        variant: &Variant,
    ) -> Self {
        let requires = |check| checks.require.contains(&check);
        let has_probes = requires(Check::Probes);
        let promises = declared.promises(scenario, variant);
        let clients = scenario.clients_for(variant);
        // A probe retries only after a failure of liveness.
        let workers = clients.iter().filter(|client| !(has_probes && is_probe_client(&client.name)));
        let repeats_updates = workers.clone().any(|client| match client.retry.after_timeout {
            AfterTimeout::GiveUp => false,
            AfterTimeout::SameRequest => promises.is_some_and(|promises| !promises.deduplicates),
            AfterTimeout::NewRequest => true,
        });
        let has_sessions = workers.clone().all(|client| home(client).is_some())
            && scenario.model == Model::Register
            && has_unique_values(&clients);

        // Weaken what the mode says about the final state, and then its consistency, to what these options promise.
        let mut mode = *mode;
        mode.at_rest = match mode.at_rest {
            Convergence::MajorityAgrees if !has_probes => Convergence::MayDiffer,
            Convergence::AllAgree if promises.is_some_and(|promises| !promises.converges_when_idle()) => {
                Convergence::MayDiffer
            }
            convergence => convergence,
        };
        let is_kept = match mode.promise {
            Consistency::Linearizable => promises.is_none_or(|promises| promises.linearizable),
            Consistency::Less { level: Level::Sequential, .. } => {
                has_sessions && promises.is_none_or(|promises| promises.causal && promises.ordered_updates)
            }
            Consistency::Less { level: Level::Causal, .. } => {
                has_sessions && promises.is_none_or(|promises| promises.causal)
            }
            Consistency::Less { .. } => true,
        };
        if repeats_updates || !is_kept || checks.outside_fault_model.is_some() {
            let level = if mode.at_rest == Convergence::AllAgree { Level::Eventual } else { Level::Nothing };
            mode.promise = Consistency::weaker(level, variant.seed, AnomalyKind::StaleRead);
        } else if promises.is_some_and(|promises| promises.linearizable) {
            mode.promise = Consistency::Linearizable;
        }

        Self {
            mode,
            meets_timing_assumptions: requires(Check::Timing),
            faults_end: Some(checks.faults_end()),
            has_probes,
            serves_every_client: true,
            rejects_weak_histories: requires(Check::Linearizable),
            promised: Some(Promised {
                operations: if repeats_updates { None } else { promises },
                has_log: has_log(&mode, declared),
                gossips: declared
                    .option_for(Purpose::GossipInterval)
                    .is_some_and(|name| variant.strategy.options.contains_key(name)),

                is_outside_fault_model: checks.outside_fault_model.is_some(),
                recovers: promises.is_none_or(|promises| promises.recovers),
                has_workable_timing: promises.is_none_or(|promises| promises.has_workable_timing),
                ..Promised::only(&checks.require, checks)
            }),
        }
    }
}

/// Returns whether a strategy has a replicated log, which is where its modes deduplicate requests, even if an option turns that off.
fn has_log(mode: &Mode, declared: Declared) -> bool {
    let modes = declared.protocol.map_or(&[][..], |description| description.entry.modes);
    modes.iter().chain([mode]).any(|mode| mode.retries == Retries::SameRequest)
}

/// Returns the node that receives all of a client's requests, if there is one.
pub(crate) fn home(client: &ClientPlan) -> Option<anachron_vocabulary::NodeId> {
    let NodeChoice::Fixed(node) = client.choice else { return None };
    let Workload::Script(script) = &client.workload else { return Some(node) };
    script.iter().all(|scripted| scripted.node.is_none_or(|first| first == node)).then_some(node)
}

fn has_unique_values(clients: &[ClientPlan]) -> bool {
    let mut written = Vec::new();
    clients.iter().all(|client| match &client.workload {
        Workload::Generated(workload) => workload.values == Values::Unique,
        Workload::Script(script) => script.iter().all(|scripted| {
            let Operation::Write(value) = &scripted.operation else { return true };
            let is_new = !written.contains(&(scripted.key, value));
            written.push((scripted.key, value));
            is_new
        }),
    })
}
