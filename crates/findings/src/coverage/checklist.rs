//! Lists what a scenario asks a run to exercise, and checks a run against that list.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use anachron_checker::VerdictKind;
use anachron_environment::{Fault, OperationKind, RandomEntry, RandomSchedule, Workload};
use anachron_history::{History, Record};
use anachron_scenario::{
    Check, Checks, Claim, Completes, Endpoint, OperatorAction, Scenario, ScheduledFault, Script, Variant,
};
use anachron_sorted::SortedMap;
use anachron_trace::{Activity, Idle, Limitation};
use anachron_vocabulary::{Operation, OperatorCommand, Outcome};
use serde::{Deserialize, Serialize};

use super::shortfall::{self, Shortfalls};
use super::steps::StepChecklist;
use super::vacuity::WorkloadShape;
use super::warnings::{self, reason_name};
use super::{Counts, Coverage};

/// The number of unsuccessful acquires at the end of a history from which a lock counts as abandoned. Fewer may be a deliberate
/// test of mutual exclusion.
const ABANDONED_AFTER_ACQUIRES: usize = 10;

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Kind {
    #[default]
    Fault,
    /// An entry of the fault plan.
    RandomFault,
    Command,
    Option,
    Bug,
    Operation,
    /// The handover of locks between clients.
    Lock,
    FinalReads,
}

/// One thing that a scenario asks for. It has all that a warning needs, because a sweep file does not have the scenario.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(super) struct Subject {
    pub(super) kind: Kind,
    /// The name by which `allow_idle` refers to it.
    pub(super) name: String,
    /// The time for which it is scheduled, if that is fixed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) at_ns: Option<u64>,
    /// Whether the seed decides if and when it occurs.
    pub(super) is_random: bool,
    /// The engine that runs the scenario. The format of a sweep file requires this field and the next.
    pub(super) engine: u32,
    /// Whether the scenario has a recovery phase and a model that can be read.
    pub(super) can_read_keys: bool,
    /// A problem that the file alone shows, and its remedy.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) defect: Option<(String, String)>,
    /// The scenario's reason why it may be idle.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) allowed: Option<String>,
}

/// Where a run shows whether a subject has acted.
enum Evidence {
    /// The fault at this index of the environment.
    Fault(usize),
    /// The faults that the plan's entry at this index has generated.
    Plan {
        entry: usize,
        is_unbounded: bool,
    },
    /// These operator actions, which send one command to several nodes.
    Actions(Range<usize>),
    Operation(&'static str),
    Locks,
    FinalReads,
    /// A second run without the subject.
    Control,
}

/// What one variant of a scenario asks its runs to exercise.
pub struct Checklist {
    pub(super) subjects: Arc<[Subject]>,
    /// One entry per subject.
    evidence: Vec<Evidence>,
    /// Whether the scenario is about the state of the nodes, on which a fault can act after the last operation.
    is_about_nodes: bool,
    /// The number of clients in the scenario.
    clients: usize,
    workload: WorkloadShape,
    /// Whether the variant has expectations of the values that the nodes store in the end.
    needs_contents: bool,
    allowed: BTreeMap<String, String>,
    steps: Option<StepChecklist>,
}

/// The reason why a setting cannot act, and its remedy.
type Defect = (String, String);

/// What a [`Checklist`] needs to know of a variant's strategy.
pub struct StrategyFacts<'a> {
    /// Whether the locks are held by workers, as opposed to the clients themselves.
    pub has_workers: bool,
    /// Returns the problem and its remedy if a setting cannot act. It takes the name, and whether that is of an injected bug.
    pub defect_of: &'a dyn Fn(&str, bool) -> Option<Defect>,
}

/// What a [`Checklist`] needs to know of a finished run.
#[allow(missing_docs, clippy::struct_excessive_bools)] // the names document the fields, which are independent
pub struct RunFacts<'a> {
    pub history: &'a History,
    pub verdict: VerdictKind,
    /// The number of messages that the network lost at random.
    pub dropped_messages: u64,
    /// Whether there is a failure apart from the verdict.
    pub has_failures: bool,
    pub has_panicked: bool,
    /// Whether an invariant was violated, even if the scenario expects that.
    pub has_violated_invariant: bool,
    /// Whether the run healed, but its nodes did not report their final values.
    pub is_convergence_unknown: bool,
}

impl RunFacts<'_> {
    /// Returns whether the result depends on which operations have succeeded. A violation needs no further operations, and an empty
    /// history is a result of its own.
    pub(super) fn needs_operations(&self) -> bool {
        self.verdict == VerdictKind::Linearizable
            && !self.has_violated_invariant
            && !self.history.is_vacuous()
    }
}

/// Returns why a subject of a drawn scenario may be idle, unless the user has chosen it.
fn excuse_of_drawn(checks: &Checks, kind: Kind) -> Option<String> {
    let is_named = checks.require.contains(&Check::FaultsAct)
        && matches!(kind, Kind::Fault | Kind::RandomFault | Kind::Command | Kind::Bug);
    (!is_named).then(|| "A seed has drawn it.".to_owned())
}

impl Checklist {
    /// Lists what a variant asks for.
    pub fn new(strategy: &StrategyFacts<'_>, scenario: &Scenario, variant: &Variant) -> Self {
        let allowed = scenario.allow_idle.clone();
        let checks = scenario.option_checks();
        let subject = |kind, name: &str| Subject {
            kind,
            name: name.to_owned(),
            engine: scenario.engine_version(),
            can_read_keys: scenario.recovery.heal && !scenario.model.is_lock(),
            allowed: allowed.get(name).cloned().or_else(|| excuse_of_drawn(checks.as_ref()?, kind)),
            ..Subject::default()
        };
        let mut entries = Vec::new();
        for (index, ScheduledFault { at, fault, label, .. }) in scenario.faults.iter().enumerate() {
            let is_random = matches!(fault, Fault::AtRandom { .. });
            let at_ns = (!is_random && !matches!(fault, Fault::Acknowledged { .. })).then_some(at.0);
            let defect = bridged_partition(fault, scenario);
            let fault = Subject { at_ns, is_random, defect, ..subject(Kind::Fault, label) };
            entries.push((fault, Evidence::Fault(index)));
        }
        for (index, entry) in scenario.fault_plan.entries.iter().enumerate() {
            let defect = shortfall::unreachable_rate(entry);
            let is_random = matches!(entry, RandomEntry::Recurring(_));
            let fault = Subject { is_random, defect, ..subject(Kind::RandomFault, &entry.name()) };
            entries
                .push((fault, Evidence::Plan { entry: index, is_unbounded: shortfall::is_unbounded(entry) }));
        }
        let mut first = 0;
        for actions in scenario.operator_for(variant).chunk_by(is_same_command) {
            let command = subject(Kind::Command, &command_name(&actions[0], scenario));
            entries.push((
                Subject { at_ns: Some(actions[0].at.0), ..command },
                Evidence::Actions(first..first + actions.len()),
            ));
            first += actions.len();
        }
        let options = variant.strategy.options.keys().map(|name| (Kind::Option, name));
        for (kind, name) in options.chain(variant.strategy.weakenings.iter().map(|name| (Kind::Bug, name))) {
            let defect = (strategy.defect_of)(name, kind == Kind::Bug);
            entries.push((Subject { defect, ..subject(kind, name) }, Evidence::Control));
        }
        let expects_outage = variant.expect.stalls == Some(true)
            || variant.expect.available.iter().any(|interval| interval.completes == Completes::None);
        for (name, is_random) in operation_names(scenario) {
            let mut operation = Subject { is_random, ..subject(Kind::Operation, name) };
            if expects_outage {
                operation.allowed.get_or_insert_with(|| "The variant expects an outage.".to_owned());
            }
            entries.push((operation, Evidence::Operation(name)));
        }
        if scenario.model.is_lock() {
            entries.push((subject(Kind::Lock, "lock"), Evidence::Locks));
        } else if scenario.simulation_settings().final_reads && scenario.recovery.heal {
            entries.push((subject(Kind::FinalReads, "final_reads"), Evidence::FinalReads));
        }
        if scenario.has_steps() {
            super::steps::adapt_subjects(&mut entries);
        }
        let (subjects, evidence): (Vec<_>, _) = entries.into_iter().unzip();
        let is_about_nodes = scenario.variants.iter().any(|Variant { expect, .. }| {
            !expect.violates.is_empty()
                || !expect.retains.is_empty()
                || [expect.converges, expect.progresses].contains(&Some(false))
        });
        Self {
            subjects: subjects.into(),
            evidence,
            is_about_nodes: is_about_nodes || scenario.has_steps(),
            steps: StepChecklist::new(scenario),
            clients: scenario.clients.len(),
            workload: WorkloadShape::new(scenario, strategy.has_workers),
            needs_contents: checks.is_none()
                && (variant.expect.converges.is_some() || !variant.expect.retains.is_empty()),
            allowed,
        }
    }

    /// Returns the account of a run. Its random faults follow the scheduled ones.
    pub fn account(&self, run: &RunFacts<'_>, mut activity: Activity, random: &RandomSchedule) -> Coverage {
        let origins = &random.origins;
        if self.is_about_nodes || run.has_failures {
            for idle in activity.faults.iter_mut().chain(&mut activity.commands) {
                idle.take_if(|idle| *idle == Idle::TooLate);
            }
        }
        let history = run.history;
        let mut coverage = Coverage { subjects: Arc::clone(&self.subjects), ..Coverage::of_one_run() };
        coverage.record_operations(history, self.clients);
        coverage.dropped_messages = run.dropped_messages;
        coverage.is_convergence_unknown = run.is_convergence_unknown;
        if self.needs_contents && coverage.is_convergence_unknown {
            activity.limitations.push(Limitation::UnknownContents);
        }
        coverage.merge_idle_hooks(activity.idle_hooks.as_deref());
        coverage.record_limitations(&activity.limitations, &self.allowed);
        let has_activity = !run.has_panicked && activity.faults.len() >= origins.len();
        let (scheduled, planned) =
            activity.faults.split_at(activity.faults.len().saturating_sub(origins.len()));
        let needs_operations = run.needs_operations();
        let examine = |evidence: &Evidence| match *evidence {
            Evidence::Fault(index) => {
                scheduled.get(index).map(|&idle| Counts::of_instances([idle].into_iter()))
            }
            Evidence::Plan { entry, is_unbounded } => has_activity.then(|| {
                let instances = planned.iter().zip(origins).filter(|&(_, &origin)| origin == entry);
                let mut shortfall = random.shortfalls.get(entry).copied().unwrap_or_default();
                // Whether `max_crashed` protects the leader is known only during the run.
                shortfall.limited +=
                    instances.clone().filter(|(idle, _)| **idle == Some(Idle::Excluded)).count() as u64;
                Counts {
                    shortfalls: Shortfalls::of_run(shortfall, is_unbounded),
                    ..Counts::of_instances(instances.map(|(&idle, _)| idle))
                }
            }),
            Evidence::Actions(ref range) => activity
                .commands
                .get(range.clone())
                .map(|actions| Counts::of_instances(actions.iter().copied())),
            Evidence::Operation(name) => needs_operations.then(|| {
                let is_unknown = |record: &Record| {
                    record.outcome == Outcome::Unknown
                        && record.operation.name() == name
                        && record.client.index() < self.clients
                };
                Counts::of_run(match coverage.operations.get(name) {
                    None => Some(warnings::NEVER_CALLED),
                    Some([_, 0]) if history.records.iter().any(is_unknown) => Some(warnings::TIMED_OUT),
                    // Rejecting the release of an expired lease is correct.
                    Some([_, 0]) if name != OperationKind::Release.name() => Some(warnings::REJECTED),
                    Some([called, succeeded])
                        if succeeded < called
                            && name == OperationKind::Read.name()
                            && self.has_lost_reads(&history.records) =>
                    {
                        Some(warnings::NONE_AFTER_FAULT)
                    }
                    Some(_) => self.workload.vacuity(name, &history.records),
                })
            }),
            Evidence::Locks => needs_operations
                .then(|| Counts::of_run(has_abandoned_lock(&history.records).then_some(warnings::ABANDONED))),
            Evidence::FinalReads => {
                let reads =
                    history.records.iter().rev().take_while(|record| record.client.index() >= self.clients);
                let succeeded = reads.clone().filter(|record| matches!(record.outcome, Outcome::Ok(_)));
                let instances = [reads.count() as u64, succeeded.count() as u64];
                let is_incomplete = needs_operations && instances[1] < instances[0];
                Some(Counts { instances, ..Counts::of_run(is_incomplete.then_some(warnings::UNREAD)) })
            }
            Evidence::Control => None,
        };
        let counts = self.evidence.iter().map(|evidence| examine(evidence).unwrap_or_default()).collect();
        if activity.faults.contains(&Some(Idle::NoSuchMessage)) {
            coverage.message_types.extend(activity.message_types);
        }
        if let Some(steps) = &self.steps {
            coverage.steps = steps.account(activity.steps, run);
            activity.late_faults = 0;
        }
        Coverage { counts, late_faults: activity.late_faults, ..coverage }
    }

    /// Returns whether reads were called after some scheduled fault or command, and all of them ended without a result.
    fn has_lost_reads(&self, records: &[Record]) -> bool {
        let mut reads =
            records.iter().rev().filter(|record| record.operation == Operation::Read && record.end.is_some());
        let is_ok = |record: &&Record| matches!(record.outcome, Outcome::Ok(_));
        let Some(last) = reads.next().filter(|last| !is_ok(last)) else { return false };
        let since =
            reads.filter(is_ok).filter_map(|record| record.end).max().map_or(0, |end| end.0.unsigned_abs());
        self.subjects
            .iter()
            .filter_map(|subject| subject.at_ns)
            .any(|at| (since..=last.call.0.unsigned_abs()).contains(&at))
    }

    /// Stops comparing the steps of a script with the outcomes that it states, which are those of another strategy.
    pub fn waive_stated_outcomes(&mut self) {
        if let Some(steps) = &mut self.steps {
            steps.has_own_strategy = false;
        }
    }

    /// Compares the steps with the statements of this script, which include those about the strategy that runs.
    pub fn adopt_statements(&mut self, script: Script) {
        if let Some(steps) = &mut self.steps {
            steps.script = script;
        }
    }

    /// Returns the claims of a script that must hold.
    pub fn binding_claims(&self) -> impl Iterator<Item = &Claim> {
        self.steps.iter().flat_map(|steps| {
            let binding = steps.script.expectations.iter().filter(|stated| steps.is_binding(stated));
            binding.map(|stated| &stated.claim)
        })
    }

    /// Gives a saved account the current labels and `allow_idle` of its scenario.
    pub fn update(&self, coverage: &mut Coverage) {
        if coverage.subjects.len() == self.subjects.len() {
            coverage.subjects = Arc::clone(&self.subjects);
        }
    }
}

impl Counts {
    pub(super) fn of_run(idle: Option<&'static str>) -> Self {
        let mut counts = Self::default();
        match idle {
            Some(reason) => _ = counts.idle.insert(reason, 1),
            None => counts.acted = 1,
        }
        counts
    }

    /// Counts a run as idle if all instances were, for the reason of the one that came closest to acting.
    fn of_instances(all: impl Iterator<Item = Option<Idle>>) -> Self {
        let mut instances = [0, 0];
        let mut closest = Idle::NotStarted;
        let mut has_late = false;
        for idle in all {
            super::add_pair(&mut instances, [1, idle.is_none().into()]);
            match idle {
                Some(Idle::StartedLate) => has_late = true,
                Some(idle) => closest = closest.max(idle),
                None => {}
            }
        }
        // A late instance says nothing about why the timely ones were idle.
        if has_late && closest == Idle::NotStarted {
            closest = Idle::StartedLate;
        }
        Self { instances, ..Self::of_run((instances[1] == 0).then(|| reason_name(closest))) }
    }
}

impl Coverage {
    /// Records whether each injected bug of a single run has changed it, and likewise each option if `includes_options` is set.
    /// `differs` runs the same seed with a variant that lacks one of them, and compares the runs.
    pub fn run_controls(
        &mut self,
        variant: &Variant,
        includes_options: bool,
        differs: &dyn Fn(&Variant) -> Option<bool>,
    ) {
        for (subject, counts) in self.subjects.iter().zip(&mut self.counts) {
            if subject.defect.is_none()
                && (subject.kind == Kind::Bug || subject.kind == Kind::Option && includes_options)
            {
                let mut control = variant.clone();
                control.strategy.weakenings.retain(|bug| *bug != subject.name);
                control.strategy.options.remove(&subject.name);
                if let Some(differs) = differs(&control) {
                    *counts = Counts::of_run((!differs).then_some(warnings::UNCHANGED));
                }
            }
        }
    }
}

/// Describes a partition between nodes that omits other nodes, regardless of which node leads.
fn bridged_partition(fault: &Fault, scenario: &Scenario) -> Option<(String, String)> {
    match fault {
        Fault::AtRandom { fault, .. } | Fault::Acknowledged { fault, .. } => {
            bridged_partition(fault, scenario)
        }
        Fault::AtLeader(by_leader) => {
            let defects: Option<Vec<_>> =
                by_leader.iter().map(|fault| bridged_partition(fault, scenario)).collect();
            defects.map(|_| warnings::bridge("some nodes"))
        }
        Fault::Partition { groups } => {
            let has_node =
                |group: &&Vec<Endpoint>| group.iter().any(|endpoint| matches!(endpoint, Endpoint::Node(_)));
            let listed = fault.nodes();
            let omitted = scenario.node_ids().filter(|node| !listed.contains(node));
            let omitted: Vec<&str> = omitted.map(|node| scenario.node_name(node)).collect();
            (groups.iter().filter(has_node).count() > 1 && !omitted.is_empty())
                .then(|| warnings::bridge(&omitted.join(", ")))
        }
        _ => None,
    }
}

/// Returns whether two consecutive actions come from one command that is sent to every node.
fn is_same_command(first: &OperatorAction, second: &OperatorAction) -> bool {
    (first.at, &first.command) == (second.at, &second.command)
        && first.node < second.node
        && first.command != OperatorCommand::Promote
}

/// Returns a name such as `transfer n2`.
fn command_name(action: &OperatorAction, scenario: &Scenario) -> String {
    let field = match action.command {
        OperatorCommand::Promote => return format!("promote {}", scenario.node_name(action.node)),
        OperatorCommand::TransferLeadership { .. } => "transfer",
        OperatorCommand::AddLearner { .. } => "add_learner",
        OperatorCommand::AddVoter { .. } => "add_voter",
        OperatorCommand::RemoveNode { .. } => "remove",
        OperatorCommand::SetVoters { .. } => "voters",
    };
    action.command.nodes().iter().fold(field.to_owned(), |name, &node| name + " " + scenario.node_name(node))
}

/// Returns the name of each kind of operation in the workload, and whether only generated clients have it.
fn operation_names(scenario: &Scenario) -> SortedMap<&'static str, bool> {
    let mut names = SortedMap::new();
    for client in &scenario.clients {
        match &client.workload {
            Workload::Script(script) => {
                for scripted in script {
                    names.insert(scripted.operation.name(), false);
                }
            }
            Workload::Generated(generated) => {
                for &(_, kind) in generated.mix.iter().filter(|(weight, _)| *weight > 0) {
                    let kind = if kind == OperationKind::Lock { OperationKind::Acquire } else { kind };
                    names.entry(kind.name()).or_insert(true);
                }
            }
        }
    }
    names
}

/// Returns whether the history of some lock ends with many rejected acquires.
fn has_abandoned_lock(records: &[Record]) -> bool {
    let mut rejections: SortedMap<_, usize> = SortedMap::new();
    for record in records {
        let count = rejections.entry(record.key).or_default();
        match (&record.operation, &record.outcome) {
            (_, Outcome::Ok(_)) => *count = 0,
            (Operation::Acquire, Outcome::Failed) => *count += 1,
            _ => {}
        }
    }
    rejections.values().any(|&count| count >= ABANDONED_AFTER_ACQUIRES)
}
