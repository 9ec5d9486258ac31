//! Determines which operations and optional faults a strategy supports.
//!
//! Those of a built-in strategy are declared, so that a bug cannot remove an operation from its campaign.
//! Any other strategy is tried with each set of operations, with one client and no faults, whatever its description says.

use std::num::NonZeroUsize;
use std::sync::atomic::AtomicBool;

use anachron_checker::VerdictKind;
use anachron_scenario::{Model, Scenario, Variant};
use anachron_sim::{Distribution, NodeChoice, ScriptedOperation, Workload, catch_panic};
use anachron_strategies::prerequisites::Subject;
use anachron_strategies::rng::{Rng, Stream};
use anachron_strategies::{Declared, Mode};
use anachron_vocabulary::{Key, Operation, Outcome, VirtualDuration, VirtualTime};

use super::workload::Operations::{self, ListTransactions, Of, Strings};
use super::{CampaignScenario, restarts};
use crate::check::Limits;
use crate::run::{REPLY_INVARIANT, with_storm_limit};
use crate::shrink::without_bug;
use crate::swarm::Swarm;
use crate::{Experiment, ExperimentError};

/// Builds the experiment for a scenario.
pub(super) type Prepare<'a> = &'a dyn Fn(&Scenario, &Variant) -> Result<Experiment, ExperimentError>;

/// The operations on an object that is stored as one value.
const SINGLE_VALUE: [Operations; 8] = [
    Of(Model::Register),
    Of(Model::CasRegister),
    Of(Model::KeyValue),
    Strings,
    Of(Model::List),
    Of(Model::Queue),
    Of(Model::Counter),
    Of(Model::LeaderRegister),
];

const TRANSACTIONS: [Operations; 2] = [Of(Model::Transactions), ListTransactions];

/// The time at which a trial's client starts, once the strategy has had time to elect a leader.
const TRIAL_START: VirtualTime = VirtualTime(1_000_000_000);

/// What the full generator may ask of a strategy.
pub(super) struct Support {
    /// The sets of operations that it supports in addition to those of its mode, or `None` if it rejects
    /// scenarios with several keys.
    pub(super) operations: Option<Vec<Operations>>,
    /// The models whose operations it accepts, but with results that are not linearizable even without faults. That is either a
    /// bug or a different meaning of the operations, and only the strategy's author knows which.
    pub(super) untested: Vec<Model>,
    declared: Declared,
    /// Whether the replicas say that they tolerate the loss of a disk, whatever their options.
    pub(super) tolerates_disk_loss: bool,
}

impl Support {
    pub(super) fn of(
        mode: &Mode,
        declared: Declared,
        time_scale: u64,
        template: &CampaignScenario,
        prepare: Prepare<'_>,
    ) -> Self {
        let mut untested = Vec::new();
        let described = declared.subject(&template.scenario, template.variant()).map(described_operations);
        let mut operations = if declared.built_in_name().is_some() {
            described
        } else {
            // A description that the trial confirms gives the cases of a built-in strategy. Any other is ignored.
            let confirmed = described.and_then(|sets| {
                let discovered = discover(&template.scenario, Candidates::All, time_scale, prepare)?;
                (discovered.supported == sets).then_some(discovered)
            });
            let discovered =
                confirmed.or_else(|| discover(&template.scenario, Candidates::Related, time_scale, prepare));
            discovered.map(|discovered| {
                untested = discovered.untested_models();
                discovered.supported
            })
        };
        // The weaker levels are checked for reads and writes of unique values.
        if let (Some(operations), Some(_)) = (&mut operations, mode.promise.checker_level()) {
            operations.clear();
            untested.clear();
        }
        let tolerates_disk_loss = template.experiment.strategy.tolerates_disk_loss();
        Self { operations, untested, declared, tolerates_disk_loss }
    }

    /// Returns the support of a node program, which gets only the operations of Maelstrom's `lin-kv` workload.
    pub(super) fn of_program(declared: Declared) -> Self {
        let operations = Some(vec![Of(Model::CasRegister)]);
        Self { operations, untested: Vec::new(), declared, tolerates_disk_loss: false }
    }

    pub(super) fn includes_lists(&self) -> bool {
        self.operations.as_ref().is_some_and(|sets| sets.contains(&Of(Model::List)))
    }

    /// Sometimes adds process kills and, if the strategy tolerates it, the loss of a disk.
    pub(super) fn add_restarts(&self, scenario: &mut Scenario, swarm: &Swarm, seed: u64) {
        let rng = &mut Rng::unscaled(seed, Stream::Restarts);
        if rng.percent(20) {
            restarts::add_kills(scenario, swarm, rng);
        }

        let promises = self.declared.promises(scenario, &scenario.variants[0]);
        let tolerates_disk_loss =
            self.tolerates_disk_loss || promises.is_some_and(|promises| promises.tolerates_disk_loss);
        if tolerates_disk_loss && rng.percent(30) {
            restarts::add_disk_loss(scenario, swarm, rng);
        }
    }
}

/// Returns every set of operations. Changing their order changes the case of each seed.
fn all_operations() -> Vec<Operations> {
    [&SINGLE_VALUE[..], &[Of(Model::Set), Of(Model::Mutex)], &TRANSACTIONS].concat()
}

/// Returns the sets of operations that a description lists. Changing them changes the case of each seed.
fn described_operations(subject: Subject<'_>) -> Vec<Operations> {
    let omitted = subject.description.omitted_models;
    let data_type = (subject.description.data_type)(&subject.variant.strategy);
    let mut sets = all_operations();
    sets.retain(|set| {
        !omitted.contains(&set.model()) && set.kinds().all(|kind| data_type.supports(kind.name()))
    });
    sets
}

/// The sets of operations that are tried.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Candidates {
    All,
    /// Those that a store of the template's model may have in addition.
    Related,
}

/// The results of a custom strategy's trials.
#[derive(Default)]
struct Discovered {
    supported: Vec<Operations>,
    /// The sets that it accepts, unlike unknown operations, but whose trials are not linearizable.
    inconsistent: Vec<Operations>,
}

impl Discovered {
    fn untested_models(&self) -> Vec<Model> {
        // An `append` that suits one of these sets has a meaning that does not suit the other.
        let appends = [Strings, Of(Model::List)];
        let has_append = appends.iter().any(|operations| self.supported.contains(operations));
        let untested =
            self.inconsistent.iter().filter(|operations| !(has_append && appends.contains(operations)));
        untested.map(|operations| operations.model()).collect()
    }
}

/// Tries a custom strategy with each set of operations.
///
/// Stores differ in what an operation such as `append` means, and some acknowledge operations that they do not
/// know. A set therefore counts only if its trial is linearizable, or if its operations have only one meaning
/// and the strategy does reject unknown ones.
fn discover(
    template: &Scenario,
    candidates: Candidates,
    time_scale: u64,
    prepare: Prepare<'_>,
) -> Option<Discovered> {
    let start = VirtualTime(TRIAL_START.0 * time_scale);
    let trial = |operations| {
        let scenario = trial_scenario(template, operations, time_scale);
        prepare(&scenario, &scenario.variants[0]).ok()
    };
    let mut control = trial(Of(template.model))?;
    let candidates = match template.model {
        _ if candidates == Candidates::All => all_operations(),
        Model::Register | Model::CasRegister | Model::KeyValue => {
            [&SINGLE_VALUE[1..], &[Of(Model::Set)], &TRANSACTIONS].concat()
        }
        Model::Transactions => vec![ListTransactions],
        _ => return Some(Discovered::default()),
    };
    let operation = Operation::AcquirePermits(1);
    control.world.clients[0].workload =
        Workload::Script(vec![ScriptedOperation { at: start, key: Key(0), operation, node: None }]);
    let unknown = run_trial(&control);
    let mut discovered = Discovered::default();
    for operations in candidates {
        // One client alone cannot tell a lock from a store that acknowledges anything.
        if operations == Of(Model::Mutex) && unknown == Trial::Accepted {
            continue;
        }
        let Some(experiment) = trial(operations) else { continue };
        let is_unambiguous =
            matches!(operations, Of(Model::CasRegister | Model::KeyValue | Model::Transactions))
                || operations.model() == template.model;
        let is_linearizable = || {
            let limits = Limits { threads: NonZeroUsize::MIN, ..Limits::default() };
            catch_panic(|| experiment.run(0, limits, &AtomicBool::new(false))).is_ok_and(|result| {
                result.verdict_kind() == VerdictKind::Linearizable
                    && result.invariant_violations().all(|violation| violation.invariant != REPLY_INVARIANT)
            })
        };
        let result = run_trial(&experiment);
        let is_supported = match result {
            Trial::Accepted => is_unambiguous && unknown != Trial::Accepted || is_linearizable(),
            Trial::Rejected => false,
            Trial::Broken => is_unambiguous && unknown == Trial::Rejected,
        };
        if is_supported {
            discovered.supported.push(operations);
        } else if result == Trial::Accepted && unknown != Trial::Accepted {
            discovered.inconsistent.push(operations);
        }
    }
    Some(discovered)
}

/// Returns a scenario without faults in which one client performs `operations` on two keys.
fn trial_scenario(template: &Scenario, operations: Operations, time_scale: u64) -> Scenario {
    let mut scenario = template.clone();
    (scenario.faults, scenario.fault_plan, scenario.operator) = Default::default();
    scenario.variants = vec![without_bug(&template.variants[0])];
    (scenario.duration, scenario.recovery.heal) = (VirtualDuration::secs(4 * time_scale), false);
    scenario.clients.truncate(1);
    scenario.clients[0].timeout = scenario.clients[0].timeout.saturating_mul(time_scale);
    scenario.clients[0].choice = NodeChoice::Leader(template.node_ids().collect());
    if let Workload::Generated(workload) = &mut scenario.clients[0].workload {
        (workload.start, workload.operations) = (VirtualTime(TRIAL_START.0 * time_scale), 60);
        workload.think_time = Distribution::Constant(VirtualDuration::millis(1));
    }
    operations.assign(&mut scenario, 2, &mut Rng::unscaled(0, Stream::Workload));
    scenario
}

/// A strategy's response to the operations of a trial.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Trial {
    /// All succeed, except for one that the end of the run interrupts.
    Accepted,
    /// At least one is rejected.
    Rejected,
    /// A replica panics or does not respond.
    Broken,
}

fn run_trial(experiment: &Experiment) -> Trial {
    let Ok(run) = catch_panic(|| experiment.strategy.run(&with_storm_limit(&experiment.environment(0))))
    else {
        return Trial::Broken;
    };
    let completed = || run.history.records.iter().filter(|record| record.end.is_some());
    if completed().any(|record| record.outcome == Outcome::Failed) {
        Trial::Rejected
    } else if completed().next().is_some()
        && completed().all(|record| matches!(record.outcome, Outcome::Ok(_)))
    {
        Trial::Accepted
    } else {
        Trial::Broken
    }
}
