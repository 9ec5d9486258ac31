//! Decides isolation levels on demand, sharing the work between them.

use std::cell::OnceCell;
use std::fmt;

use anachron_history::History;
use anachron_vocabulary::OperationId;

use super::attribution::{self, Decided, Violation};
use super::counterexample::{Counterexample, Evidence, InvalidRead};
use super::effort::Effort;
use super::grades::Grades;
use super::index::{Index, Unfit};
use super::level::{Axioms, Definition, IsolationLevel, Respects};
use super::minimize::{minimize, violates};
use super::observed::{Observed, sorted};
use super::prove::prove;
use super::reads::{BadRead, Reads};
use super::sources::{DirtyReads, Sources};
use crate::levels::State;
use crate::part::problem;
use crate::{Budget, CheckOptions, Limit, Model, Order, Part, Verdict};

/// The search effort that [`IsolationChecker::survey`] spends on a level: a constant, and a multiple of the steps.
const SURVEY_EFFORT: (u64, u64) = (10_000_000, 100);

/// The number of sessions from which causal consistency is first attempted through a stronger level.
const MANY_SESSIONS: u32 = 200;

/// The effort of deriving a readable proof.
const PROOF_EFFORT: u64 = 20_000_000;

/// The sources of all reads, and the history under their most plausible attribution.
type Resolved<'h> = Result<(Sources<'h>, Result<Observed<'h>, BadRead<'h>>), BadRead<'h>>;

/// Checks one history of transactions against isolation levels.
///
/// Results accumulate in [`grades`](Self::grades): a level that holds settles all weaker ones, and a counterexample
/// settles all levels that it violates.
pub struct IsolationChecker<'h> {
    index: Index<'h>,
    reads: Reads<'h>,
    /// Without and with dirty reads.
    resolved: [OnceCell<Resolved<'h>>; 2],
    grades: Grades,
    /// The order that shows strict serializability.
    serial_order: Option<Vec<u32>>,
}

impl fmt::Debug for IsolationChecker<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("IsolationChecker").field("grades", &self.grades).finish_non_exhaustive()
    }
}

impl<'h> IsolationChecker<'h> {
    /// Indexes a history, in linear time.
    ///
    /// If the history is empty or not well formed, contains an operation that is not a transaction, or has a reply
    /// without one result per step, every level is [`State::NotDefined`].
    ///
    /// # Errors
    /// If a key is used both as a register and as a list.
    pub fn new(history: &'h History, options: &'h CheckOptions) -> Result<Self, Unfit> {
        let is_invalid = |one: &anachron_history::Record| {
            problem(Model::Transactions, &one.operation, &one.outcome).is_some()
        };
        let is_malformed = history.records.is_empty()
            || history.validate().is_err()
            || history.records.iter().any(is_invalid);
        let ids = if is_malformed { Vec::new() } else { history.iter().map(|(id, _)| id).collect() };
        let mut checker = Self::of(history, ids, options)?;
        checker.grades.is_malformed = is_malformed;
        Ok(checker)
    }

    pub(super) fn of(
        history: &'h History,
        ids: Vec<OperationId>,
        options: &'h CheckOptions,
    ) -> Result<Self, Unfit> {
        let index = Index::new(history, ids, options)?;
        let reads = Reads::new(&index);
        Ok(Self { index, reads, resolved: Default::default(), grades: Grades::default(), serial_order: None })
    }

    /// Returns what is known so far.
    pub fn grades(&self) -> &Grades {
        &self.grades
    }

    /// Decides one level, searching until the budget stops the check.
    pub fn decide(&mut self, level: IsolationLevel, budget: &mut Budget<'_>) -> State {
        self.decide_all(&[level], budget);
        self.grades.state_of(level)
    }

    /// Decides several levels, searching until the budget stops the check. The levels take turns with growing
    /// effort, so a hard level does not starve the others.
    pub fn decide_all(&mut self, levels: &[IsolationLevel], budget: &mut Budget<'_>) {
        let effort = &mut Effort::new(budget);
        let mut units = self.survey_effort();
        // The bound also ends searches that stop at a limit other than the effort.
        for _ in 0..12 {
            for definition in levels.iter().flat_map(|level| [level.sufficient, level.necessary]) {
                self.attempt_with_help(definition, units, effort);
            }
            if !levels.iter().any(|&level| self.grades.limit(level) == Some(Limit::Configurations)) {
                break;
            }
            units = units.saturating_mul(4);
        }
    }

    /// Tries the standard levels that `strongest` implies, with a search effort proportional to the history.
    ///
    /// The result is deterministic unless the budget stops the check.
    pub fn survey(&mut self, strongest: IsolationLevel, budget: &mut Budget<'_>) {
        let effort = &mut Effort::new(budget);
        for level in IsolationLevel::STANDARD.iter().filter(|&&level| strongest.implies(level)) {
            if self.grades.limit(*level).is_none() {
                self.attempt(level.sufficient, self.survey_effort(), effort);
            }
        }
    }

    /// Returns the verdict on strict serializability with its certificate, or `None` if there is none yet.
    pub(super) fn verdict(&self, part: &Part<'_>, budget: &mut Budget<'_>) -> Option<Verdict> {
        if let Some(order) = &self.serial_order {
            let ids = order.iter().map(|&number| self.index.transactions[number as usize].id);
            return Some(Verdict::Linearizable(Order(ids.collect())));
        }
        let mut cores =
            self.grades.counterexamples().map(|one| super::core::core(part, &self.index, one, budget));
        cores.find_map(|core| core).map(Verdict::NotLinearizable)
    }

    /// Returns whether some read has several possible writers.
    pub(super) fn is_ambiguous(&self) -> bool {
        self.resolved(DirtyReads::Forbidden).as_ref().is_ok_and(|(sources, _)| sources.choices() > 0)
    }

    /// Records that another algorithm found a strictly serializable order.
    pub(super) fn set_strictly_serializable(&mut self) {
        self.grades =
            Grades { satisfied: vec![IsolationLevel::STRICT_SERIALIZABLE.sufficient], ..Grades::default() };
    }

    /// Records that another algorithm refuted strict serializability.
    pub(super) fn set_refuted(&mut self, transactions: Vec<OperationId>) {
        let level = IsolationLevel::STRICT_SERIALIZABLE;
        if self.grades.state_of(level) == State::Undecided {
            self.add(Counterexample { level, transactions, evidence: Evidence::Search, is_ambiguous: false });
        }
    }

    fn survey_effort(&self) -> u64 {
        SURVEY_EFFORT.0 + SURVEY_EFFORT.1 * self.index.step_keys.len() as u64
    }

    fn is_open(&self, definition: Definition) -> bool {
        self.grades.state_of(definition.level()) == State::Undecided
    }

    fn resolved(&self, dirty_reads: DirtyReads) -> &Resolved<'h> {
        self.resolved[dirty_reads as usize].get_or_init(|| {
            let sources = Sources::new(&self.index, &self.reads, dirty_reads)?;
            let guess = sources.resolve(&self.index, Some(&vec![0; sources.choices()]));
            Ok((sources, guess))
        })
    }

    /// Attempts a level, and then related ones if that is not enough. A stronger level constrains the search more,
    /// and a weaker one may be refuted in polynomial time.
    fn attempt_with_help(&mut self, definition: Definition, units: u64, effort: &mut Effort<'_, '_>) {
        let has_clock = self.index.transactions.iter().any(|one| one.call != one.returned);
        let with_sessions =
            Definition { respects: definition.respects.max(Respects::Sessions), ..definition };
        let has_variant = matches!(definition.axioms, Axioms::Snapshot | Axioms::Serializable);
        if !has_clock && has_variant && with_sessions != definition && self.is_open(definition) {
            self.attempt(with_sessions, units, effort);
        }
        // Vector clocks grow with the number of sessions, but the replay that decides prefix consistency does not.
        let has_many_sessions = || self.index.transactions.iter().any(|one| one.session >= MANY_SESSIONS);
        if definition.axioms == Axioms::Causal && has_clock && has_many_sessions() && self.is_open(definition)
        {
            self.attempt(IsolationLevel::PREFIX.sufficient, units / 10, effort);
            self.grades.limits.retain(|(level, _)| level.axioms != Axioms::Prefix);
        }
        self.attempt(definition, units, effort);
        for other in IsolationLevel::STANDARD.iter().rev().map(|level| level.sufficient) {
            let is_related = other.implies(definition) || definition.implies(other);
            if is_related && other != definition && self.is_open(definition) {
                self.attempt(other, units, effort);
            }
        }
    }

    fn attempt(&mut self, definition: Definition, units: u64, effort: &mut Effort<'_, '_>) {
        if !self.is_open(definition) {
            return;
        }
        match effort.within(units, |effort| self.check(definition, effort)) {
            Err(limit) => self.grades.limits.push((definition, limit)),
            Ok(Decided::Holds(order)) => {
                self.grades.satisfied.push(definition);
                if definition == IsolationLevel::STRICT_SERIALIZABLE.sufficient {
                    self.serial_order = Some(order);
                }
            }
            Ok(Decided::AlwaysViolated(violation, others)) => {
                self.record(definition, &violation, Some(others), effort);
            }
            Ok(Decided::Violated(violation)) => self.record_weakest(definition, &violation, effort),
        }
    }

    fn check(&self, definition: Definition, effort: &mut Effort<'_, '_>) -> Result<Decided<'h>, Limit> {
        effort.poll(self.index.step_keys.len())?;
        let is_dirty = definition.axioms == Axioms::ReadUncommitted;
        let resolved = self.resolved(if is_dirty { DirtyReads::Allowed } else { DirtyReads::Forbidden });
        let absent = resolved.as_ref().ok().and_then(|(sources, _)| sources.absent);
        let internal_anomaly =
            self.reads.internal_anomaly.or(absent).filter(|_| definition.axioms >= Axioms::ReadAtomic);
        match (resolved, internal_anomaly) {
            (&Err(read), _) | (_, Some(read)) => Ok(Decided::Violated(Violation::Read(read))),
            (Ok((sources, guess)), None) => {
                attribution::decide(&self.index, sources, guess, definition, effort)
            }
        }
    }

    /// Records a violation for the weakest levels that it violates, which saves checking them on the entire history.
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
                self.record(weakest, violation, None, effort);
            }
            Violation::Subhistory(observed) => {
                // Read uncommitted attributes reads differently, so its subhistories are not comparable.
                let is_dirty = |one: Definition| one.axioms == Axioms::ReadUncommitted;
                for weaker in IsolationLevel::STANDARD.iter().rev().map(|level| level.sufficient) {
                    if definition.implies(weaker)
                        && weaker != definition
                        && is_dirty(weaker) == is_dirty(definition)
                        && self.is_open(weaker)
                        && violates(observed, weaker, effort) == Ok(true)
                    {
                        let smaller = minimize(observed, (0..observed.len()).collect(), weaker, effort);
                        self.record(weaker, &Violation::Subhistory(smaller), None, effort);
                    }
                }
                if self.is_open(definition) {
                    self.record(definition, violation, None, effort);
                }
            }
        }
    }

    /// Records a counterexample. `others` are the transactions that refute the other attributions, if there are any.
    fn record(
        &mut self,
        definition: Definition,
        violation: &Violation<'h>,
        others: Option<Vec<u32>>,
        effort: &mut Effort<'_, '_>,
    ) {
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
        let members = sorted(violation.members().into_iter().chain(others.into_iter().flatten()));
        let transactions = members.into_iter().map(id).collect();
        self.add(Counterexample { level: definition.level(), transactions, evidence, is_ambiguous });
    }

    fn add(&mut self, counterexample: Counterexample) {
        let anomaly = counterexample.anomaly(self.index.history);
        self.grades.add_counterexample(counterexample, anomaly);
    }
}
