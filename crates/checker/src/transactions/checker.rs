//! Decides isolation levels on demand, sharing the work between them.

use std::cell::OnceCell;
use std::fmt;

use anachron_history::History;
use anachron_vocabulary::OperationId;

use super::attribution::{self, AttributionResult, Violation};
use super::counterexample::{EarlyRead, Evidence, InvalidRead, IsolationCounterexample};
use super::effort::Effort;
use super::index::{Index, UnsupportedHistory, normalized};
use super::level::{Axioms, Definition, IsolationLevel, Respects};
use super::minimize::{minimize, violates};
use super::observed::{Observed, sorted_unique};
use super::prove::prove;
use super::reads::{BadRead, Reads};
use super::results::IsolationResults;
use super::sources::{DirtyReads, Sources};
use super::verdict::StateSearch;
use super::{CheckResult, elements, lost_update};
use crate::explain::AnomalyKind;
use crate::levels::State;
use crate::schedule::{Turn, share};
use crate::subhistory::find_problem;
use crate::{Budget, CheckOptions, Limit, Linearization, Model, Start, Subhistory, Verdict};

/// The search effort that [`IsolationChecker::survey`] spends on a level: a base amount, and an amount per
/// transaction step in the history.
const SURVEY_EFFORT: (u64, u64) = (10_000_000, 100);

/// The divisor of that effort if values repeat often. The search over reads-from relations then rarely ends.
const REPEATED_VALUES_DIVISOR: u64 = 50;

/// The number of turns of the search over dependencies. It can also stop at a limit that more effort does not raise.
const MAX_TURNS: u32 = 24;

/// The two ways to decide a level.
#[derive(Clone, Copy)]
enum Approach {
    Dependencies,
    /// The linearizability search. A linearization satisfies every level.
    States,
}

/// With more than this many sessions, prefix consistency is attempted before causal consistency, which it
/// implies.
const MANY_SESSIONS: u32 = 200;

/// The effort allowed for deriving a readable proof.
const PROOF_EFFORT: u64 = 20_000_000;

/// The sources of all reads, and the history under their most plausible attribution.
type Resolved<'h> = Result<(Sources<'h>, Result<Observed<'h>, BadRead<'h>>), BadRead<'h>>;

/// Checks one history of transactions against isolation levels.
///
/// Results accumulate in [`results`](Self::results): a level that holds settles all weaker ones, and a
/// counterexample settles all levels that it violates.
pub struct IsolationChecker<'h> {
    index: Index<'h>,
    reads: Reads<'h>,
    /// The resolved reads for each [`DirtyReads`] mode, computed on first use.
    resolved: [OnceCell<Resolved<'h>>; 2],
    results: IsolationResults,
    /// The serial order that proves strict serializability.
    serial_order: Option<Vec<u32>>,
    pub(super) states: StateSearch<'h>,
}

impl fmt::Debug for IsolationChecker<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("IsolationChecker").field("results", &self.results).finish_non_exhaustive()
    }
}

impl<'h> IsolationChecker<'h> {
    /// Indexes a history, in near-linear time.
    ///
    /// If the history is empty or not well formed, contains an operation that is not a transaction, or has a
    /// reply without one result per step, every level is [`State::NotDefined`].
    ///
    /// # Errors
    /// Returns an error if a key is used both as a register and as a list.
    pub fn new(history: &'h History, options: &'h CheckOptions) -> Result<Self, UnsupportedHistory> {
        let is_invalid = |record: &anachron_history::Record| {
            find_problem(Model::Transactions, &record.operation, &record.outcome).is_some()
        };
        let is_malformed = history.records.is_empty()
            || history.validate().is_err()
            || history.records.iter().any(is_invalid);
        let ids = if is_malformed { Vec::new() } else { history.iter().map(|(id, _)| id).collect() };
        let mut checker = Self::with_ids(history, ids, options)?;
        checker.results.is_malformed = is_malformed;
        Ok(checker)
    }

    pub(super) fn with_ids(
        history: &'h History,
        ids: Vec<OperationId>,
        options: &'h CheckOptions,
    ) -> Result<Self, UnsupportedHistory> {
        let states = StateSearch::new(history, &ids, options);
        let index = Index::new(history, ids, options)?;
        let reads = Reads::new(&index);
        Ok(Self {
            index,
            reads,
            resolved: Default::default(),
            results: IsolationResults::default(),
            serial_order: None,
            states,
        })
    }

    /// Returns the results so far.
    pub fn results(&self) -> &IsolationResults {
        &self.results
    }

    /// Tries to decide one level. The result is undecided if the budget or a search limit stops the check.
    pub fn decide(&mut self, level: IsolationLevel, budget: &mut Budget<'_>) -> State {
        self.decide_all(&[level], budget);
        self.results.state_of(level)
    }

    /// Tries to decide several levels, until the budget or a search limit stops the check. The levels take
    /// turns with growing effort, so a hard level does not starve the others.
    pub fn decide_all(&mut self, levels: &[IsolationLevel], budget: &mut Budget<'_>) {
        let mut approaches = [(Approach::Dependencies, 1), (Approach::States, self.states.first_slice())];
        if self.states.is_preferred && levels.iter().any(|level| level.sufficient.axioms > Axioms::Causal) {
            approaches.reverse();
        }
        let max_configurations = budget.configurations;
        let mut turns = 0;
        let take_turn = |approach, slice: u64, budget: &mut Budget<'_>| {
            let is_open = |checker: &Self| {
                levels.iter().any(|&level| checker.results.state_of(level) == State::Undecided)
            };
            let is_finished = match approach {
                _ if !is_open(self) => true,
                Approach::States => {
                    self.search_states(slice, max_configurations, budget);
                    !is_open(self)
                }
                Approach::Dependencies => {
                    let effort = &mut Effort::new(budget);
                    let units = self.survey_effort().saturating_mul(1 << turns);
                    for definition in levels.iter().flat_map(|level| [level.sufficient, level.necessary]) {
                        self.attempt_with_related(definition, units, effort);
                    }
                    // Each turn starts again, so larger steps waste less if nothing else needs the time.
                    turns += if self.states.is_preferred { 1 } else { 2 };
                    turns >= MAX_TURNS
                        || !levels
                            .iter()
                            .any(|&level| self.results.limit(level) == Some(Limit::Configurations))
                }
            };
            (if is_finished { Turn::Decided(()) } else { Turn::Paused(Limit::Configurations) }, 0)
        };
        // The limit on configurations applies only to the search over states.
        let _ = budget.limited(u64::MAX, |budget| share(&approaches, budget, take_turn));
        if levels.iter().any(|&level| self.results.limit(level) == Some(Limit::Memory)) {
            // The search over states may need less memory.
            self.search_states(u64::MAX, max_configurations, budget);
        }
        for &level in levels.iter().filter(|level| level.forbids_lost_updates()) {
            if self.results.state_of(level) == State::Undecided {
                self.record_lost_update(level, budget);
            }
        }
    }

    /// Refutes a level with a lost update among the reads that have only one possible writer, if there is one.
    fn record_lost_update(&mut self, level: IsolationLevel, budget: &mut Budget<'_>) {
        let Ok((sources, _)) = self.resolved(DirtyReads::Forbidden) else { return };
        let Ok(observed) = sources.resolve(&self.index, None) else { return };
        let Some(members) = lost_update::find(&observed) else { return };

        let violation = Violation::Subhistory(observed.restrict(&members));
        let found = self.counterexample(level.sufficient, &violation, None, &mut Effort::new(budget));
        // The transactions may form another cycle too, which the level allows.
        let evidence =
            if found.kind() == AnomalyKind::LostUpdate { found.evidence } else { Evidence::Search };
        self.add(IsolationCounterexample { level, evidence, ..found });
    }

    /// Gives the search over states a turn, unless it cannot help.
    fn search_states(&mut self, slice: u64, max_configurations: u64, budget: &mut Budget<'_>) {
        let strict = IsolationLevel::STRICT_SERIALIZABLE.sufficient;
        if !self.is_undecided(strict) || !(self.states.is_preferred || self.is_ambiguous()) {
            return;
        }
        budget.limited(slice.min(max_configurations), |budget| self.states.run(budget));
        self.record_states(budget);
    }

    /// Records the verdict of the search over states, if it has one.
    pub(super) fn record_states(&mut self, budget: &mut Budget<'_>) {
        let strict = IsolationLevel::STRICT_SERIALIZABLE.sufficient;
        match self.states.result.as_ref().map(|result| &result.verdict) {
            Some(Verdict::Linearizable(_)) => self.set_strictly_serializable(),
            Some(Verdict::NotLinearizable(counterexample)) => {
                let transactions = counterexample.operations.iter().map(|operation| operation.id).collect();
                // A cycle explains more than an exhaustive search does.
                if counterexample.start == Start::Initial && self.states.is_preferred {
                    self.attempt(strict, self.survey_effort(), &mut Effort::new(budget));
                }
                self.set_refuted(transactions);
            }
            _ => {}
        }
    }

    /// Tries the standard levels that `strongest` implies, with a search effort proportional to the history.
    ///
    /// The result is deterministic unless the budget stops the check.
    pub fn survey(&mut self, strongest: IsolationLevel, budget: &mut Budget<'_>) {
        if strongest == IsolationLevel::STRICT_SERIALIZABLE && self.results.limit(strongest).is_none() {
            if !self.states.is_preferred {
                self.attempt(strongest.sufficient, self.survey_effort(), &mut Effort::new(budget));
            }
            self.search_states(self.states.first_slice(), budget.configurations, budget);
        }
        let effort = &mut Effort::new(budget);
        for level in IsolationLevel::STANDARD.iter().filter(|&&level| strongest.implies(level)) {
            if self.results.limit(*level).is_none() {
                self.attempt(level.sufficient, self.survey_effort(), effort);
            }
        }
    }

    /// Returns the verdict on strict serializability with its certificate, or `None` if there is none yet.
    pub(super) fn verdict(&self, subhistory: &Subhistory<'_>, budget: &mut Budget<'_>) -> Option<Verdict> {
        if let Some(order) = &self.serial_order {
            let ids = order.iter().map(|&number| self.index.transactions[number as usize].id);
            return Some(Verdict::Linearizable(Linearization(ids.collect())));
        }
        let mut certificates = self
            .results
            .counterexamples()
            .filter(|counterexample| counterexample.evidence != Evidence::Search || !self.states.is_decided())
            .map(|counterexample| super::certificate::build(subhistory, &self.index, counterexample, budget));
        certificates.find_map(|certificate| certificate).map(Verdict::NotLinearizable)
    }

    /// Tries strict serializability by dependencies alone, with the effort of this many surveys.
    pub(super) fn check_strict(&self, surveys: u64, budget: &mut Budget<'_>) -> Option<CheckResult> {
        let strict = IsolationLevel::STRICT_SERIALIZABLE.sufficient;
        let units = self.survey_effort().saturating_mul(surveys);
        Some(match Effort::new(budget).within(units, |effort| self.check(strict, effort)).ok()? {
            AttributionResult::Holds(order) => CheckResult::Holds(order),
            AttributionResult::Violated(violation) => CheckResult::Violated(violation.members()),
            AttributionResult::AlwaysViolated(_, implicated) => CheckResult::Violated(implicated),
        })
    }

    pub(super) fn id(&self, number: u32) -> OperationId {
        self.index.transactions[number as usize].id
    }

    /// Returns whether some read has several possible writers.
    pub(super) fn is_ambiguous(&self) -> bool {
        self.resolved(DirtyReads::Forbidden).as_ref().is_ok_and(|(sources, _)| sources.choice_count() > 0)
    }

    /// Records that another algorithm found a strictly serializable order.
    fn set_strictly_serializable(&mut self) {
        self.results = IsolationResults {
            satisfied: vec![IsolationLevel::STRICT_SERIALIZABLE.sufficient],
            ..IsolationResults::default()
        };
    }

    /// Records that another algorithm refuted strict serializability.
    fn set_refuted(&mut self, transactions: Vec<OperationId>) {
        let level = IsolationLevel::STRICT_SERIALIZABLE;
        if self.results.state_of(level) == State::Undecided {
            self.add(IsolationCounterexample {
                level,
                transactions,
                evidence: Evidence::Search,
                is_ambiguous: false,
                early_read: None,
            });
        }
    }

    fn survey_effort(&self) -> u64 {
        let divisor = if self.states.is_preferred { REPEATED_VALUES_DIVISOR } else { 1 };
        (SURVEY_EFFORT.0 + SURVEY_EFFORT.1 * self.index.step_keys.len() as u64) / divisor
    }

    fn is_undecided(&self, definition: Definition) -> bool {
        self.results.state_of(definition.level()) == State::Undecided
    }

    fn resolved(&self, dirty_reads: DirtyReads) -> &Resolved<'h> {
        self.resolved[dirty_reads as usize].get_or_init(|| {
            let sources = Sources::new(&self.index, &self.reads, dirty_reads)?;
            let most_plausible = sources.resolve(&self.index, Some(&vec![0; sources.choice_count()]));
            Ok((sources, most_plausible))
        })
    }

    /// Attempts a level and then, while it is undecided, the stronger and weaker standard levels. In some
    /// cases a stronger level is attempted first. A stronger level constrains the search more, and a weaker
    /// one may be refuted in polynomial time.
    fn attempt_with_related(&mut self, definition: Definition, units: u64, effort: &mut Effort<'_, '_>) {
        let has_real_time_intervals = self.index.transactions.iter().any(|txn| txn.call != txn.returned);
        let with_sessions =
            Definition { respects: definition.respects.max(Respects::Sessions), ..definition };
        let has_session_variant = matches!(definition.axioms, Axioms::Snapshot | Axioms::Serializable);
        if !has_real_time_intervals
            && has_session_variant
            && with_sessions != definition
            && self.is_undecided(definition)
        {
            self.attempt(with_sessions, units, effort);
        }
        // Vector clocks grow with the number of sessions, but the replay that decides prefix consistency does
        // not.
        let has_many_sessions = || self.index.transactions.iter().any(|txn| txn.session >= MANY_SESSIONS);
        if definition.axioms == Axioms::Causal
            && has_real_time_intervals
            && has_many_sessions()
            && self.is_undecided(definition)
        {
            self.attempt(IsolationLevel::PREFIX.sufficient, units / 10, effort);
            self.results.limits.retain(|(level, _)| level.axioms != Axioms::Prefix);
        }
        self.attempt(definition, units, effort);
        for other in IsolationLevel::STANDARD.iter().rev().map(|level| level.sufficient) {
            let is_related = other.implies(definition) || definition.implies(other);
            if is_related && other != definition && self.is_undecided(definition) {
                self.attempt(other, units, effort);
            }
        }
    }

    fn attempt(&mut self, definition: Definition, units: u64, effort: &mut Effort<'_, '_>) {
        if !self.is_undecided(definition) {
            return;
        }
        match effort.within(units, |effort| self.check(definition, effort)) {
            Err(limit) => self.results.limits.push((definition, limit)),
            Ok(AttributionResult::Holds(order)) => {
                self.results.satisfied.push(definition);
                if definition == IsolationLevel::STRICT_SERIALIZABLE.sufficient {
                    self.serial_order = Some(order);
                }
            }
            Ok(AttributionResult::AlwaysViolated(violation, others)) => {
                self.add(self.counterexample(definition, &violation, Some(others), effort));
            }
            Ok(AttributionResult::Violated(violation)) => self.record_weakest(definition, &violation, effort),
        }
    }

    fn check(
        &self,
        definition: Definition,
        effort: &mut Effort<'_, '_>,
    ) -> Result<AttributionResult<'h>, Limit> {
        effort.poll(self.index.step_keys.len())?;
        let is_dirty = definition.axioms == Axioms::ReadUncommitted;
        let resolved = self.resolved(if is_dirty { DirtyReads::Allowed } else { DirtyReads::Forbidden });
        let absent = resolved.as_ref().ok().and_then(|(sources, _)| sources.absent);
        let internal_anomaly =
            self.reads.internal_anomaly.or(absent).filter(|_| definition.axioms >= Axioms::ReadAtomic);
        match (resolved, internal_anomaly) {
            (&Err(read), _) | (_, Some(read)) => Ok(AttributionResult::Violated(Violation::Read(read))),
            (Ok((sources, most_plausible)), None) => {
                attribution::decide(&self.index, sources, most_plausible, definition, effort)
            }
        }
    }

    /// Records a violation against the weakest levels to which it applies, which saves checking them on the
    /// entire history.
    fn record_weakest(
        &mut self,
        definition: Definition,
        violation: &Violation<'h>,
        effort: &mut Effort<'_, '_>,
    ) {
        match violation {
            Violation::Read(read) => {
                let axioms = if read.anomaly.is_allowed_by_read_committed() {
                    Axioms::ReadAtomic
                } else {
                    Axioms::ReadCommitted
                };
                let weakest =
                    Definition { axioms: axioms.min(definition.axioms), respects: Respects::Nothing };
                self.add(self.counterexample(weakest, violation, None, effort));
            }
            Violation::Subhistory(observed) => {
                // Read uncommitted attributes reads differently, so its subhistories are not comparable.
                let is_dirty = |level: Definition| level.axioms == Axioms::ReadUncommitted;
                for weaker in IsolationLevel::STANDARD.iter().rev().map(|level| level.sufficient) {
                    if definition.implies(weaker)
                        && weaker != definition
                        && is_dirty(weaker) == is_dirty(definition)
                        && self.is_undecided(weaker)
                        && violates(observed, weaker, effort) == Ok(true)
                    {
                        let smaller = minimize(observed, (0..observed.len()).collect(), weaker, effort);
                        self.add(self.counterexample(weaker, &Violation::Subhistory(smaller), None, effort));
                    }
                }
                if self.is_undecided(definition) {
                    self.add(self.counterexample(definition, violation, None, effort));
                }
            }
        }
    }

    /// Builds a counterexample. If the violation depends on the attribution of reads to writes, `others`
    /// holds the transactions that refute the alternative attributions.
    fn counterexample(
        &self,
        definition: Definition,
        violation: &Violation<'h>,
        others: Option<Vec<u32>>,
        effort: &mut Effort<'_, '_>,
    ) -> IsolationCounterexample {
        let id = |number: u32| self.index.transactions[number as usize].id;
        let evidence = match violation {
            Violation::Read(read) => Evidence::Read(InvalidRead {
                anomaly: read.anomaly,
                reader: id(read.reader),
                step: read.step as usize,
                key: self.index.keys[read.key as usize].name.to_owned(),
                value: read.value.clone(),
                other: read.other.map(id),
                interrupted: read.interrupted.map(id),
            }),
            Violation::Subhistory(observed) => effort
                .separately(PROOF_EFFORT, |effort| prove(observed, definition, effort))
                .map_or(Evidence::Search, Evidence::Cycle),
        };
        let is_ambiguous = others.is_some();
        let members = sorted_unique(violation.members().into_iter().chain(others.into_iter().flatten()));
        let forbids_early_reads =
            definition.respects == Respects::RealTime && definition.axioms >= Axioms::ReadCommitted;
        let early_read = if is_ambiguous && forbids_early_reads { self.early_read(&members) } else { None };
        let transactions = members.into_iter().map(id).collect();
        IsolationCounterexample {
            level: definition.level(),
            transactions,
            evidence,
            is_ambiguous,
            early_read,
        }
    }

    /// Returns a read by one of the sorted `members` that returned before any write of what it observed began.
    fn early_read(&self, members: &[u32]) -> Option<EarlyRead> {
        let index = &self.index;
        let mut reads =
            self.reads.external.iter().filter(|read| members.binary_search(&read.transaction).is_ok());
        reads.find_map(|read| {
            let key = &index.keys[read.key as usize];
            let reader = &index.transactions[read.transaction as usize];
            let initial = key.initial?;
            let (values, initial_values) = if key.is_list {
                (elements(read.value), elements(initial))
            } else {
                (std::slice::from_ref(read.value), std::slice::from_ref(normalized(initial)))
            };
            let value = values.iter().filter(|value| !initial_values.contains(value)).find(|value| {
                let first_call = index.writes_of(read.key, value).map(|write| index.writer(write).call).min();
                first_call > Some(reader.returned)
            })?;
            Some(EarlyRead {
                reader: reader.id,
                key: key.name.to_owned(),
                value: value.clone(),
                is_element: key.is_list,
            })
        })
    }

    fn add(&mut self, counterexample: IsolationCounterexample) {
        let anomaly = counterexample.anomaly(self.index.history);
        self.results.add_counterexample(counterexample, anomaly);
    }
}
