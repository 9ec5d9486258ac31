//! Deprecated aliases of released names.

#![allow(deprecated, missing_docs, clippy::pedantic)]

use anachron_vocabulary::{OperationId, Value};

use crate::explain::Point;

/// Incremental checking of streams.
#[deprecated(since = "0.1.0", note = "renamed to `stream`")]
#[doc(hidden)]
pub mod online {
    pub use crate::stream::*;
}

/// Certificate verification.
#[deprecated(since = "0.1.0", note = "renamed to `proof`")]
#[doc(hidden)]
pub mod verify {
    pub use crate::proof::*;
}

/// The algorithm that reached a verdict.
#[deprecated(since = "0.1.0", note = "renamed to `Algorithm`")]
#[doc(hidden)]
pub type Road = crate::Algorithm;

impl crate::Start {
    /// Checked together with all operations that the counterexample omits.
    #[deprecated(since = "0.1.0", note = "renamed to `WithOthers`")]
    #[doc(hidden)]
    #[allow(non_upper_case_globals)] // formerly an enum variant
    pub const Amid: Self = Self::WithOthers;
}

/// A fact about the number of copies of an element in a collection.
#[deprecated(since = "0.1.0", note = "replaced by `CountFact`")]
#[doc(hidden)]
pub type CopyFact = crate::explain::CountFact;

/// A fact about the grants and releases of a lock with fencing tokens.
#[deprecated(since = "0.1.0", note = "replaced by `CountFact`")]
#[doc(hidden)]
pub type GrantFact = crate::explain::CountFact;

/// A fact about the sum of a counter's increments.
#[deprecated(since = "0.1.0", note = "replaced by `CountFact`")]
#[doc(hidden)]
pub type SumFact = crate::explain::CountFact;

/// A fact about the operations that changed a register from a given value.
#[deprecated(since = "0.1.0", note = "replaced by `CountFact`")]
#[doc(hidden)]
pub type TakerFact = crate::explain::CountFact;

#[deprecated(since = "0.1.0", note = "explanations no longer contain this type")]
#[allow(missing_docs)]
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum GrowthFact {
    NotFrom { read: OperationId, bases: Vec<Point>, flaw: BaseFlaw },
    NeitherFrom { one: OperationId, other: OperationId },
    NoBase { read: OperationId, since: Point },
}

#[deprecated(since = "0.1.0", note = "explanations no longer contain this type")]
#[allow(missing_docs)]
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum BaseFlaw {
    OtherBeginning,
    Replaced(OperationId),
    NoCut,
    TooMany { piece: Value, part: Part, times: usize, appends: Vec<OperationId> },
    TooFew { piece: Value, part: Part, times: usize, appends: Vec<OperationId> },
}

#[deprecated(since = "0.1.0", note = "explanations no longer contain this type")]
#[allow(missing_docs)]
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Part {
    Whole,
    Before(OperationId),
    After(OperationId),
}

#[deprecated(since = "0.1.0", note = "explanations no longer contain this type")]
#[allow(missing_docs)]
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Ahead {
    pub taken: Value,
    pub at: OperationId,
    pub gone: Vec<OperationId>,
    pub inside: Value,
    pub inserts: Vec<OperationId>,
}

pub(crate) mod root {
    #[deprecated(since = "0.1.0", note = "renamed to `OperationForm`")]
    #[doc(hidden)]
    pub use crate::OperationForm as Kept;

    #[deprecated(since = "0.1.0", note = "renamed to `Counterexample`")]
    #[doc(hidden)]
    pub type Core = crate::Counterexample;

    #[deprecated(since = "0.1.0", note = "renamed to `CounterexampleOperation`")]
    #[doc(hidden)]
    pub type CoreOperation = crate::CounterexampleOperation;

    #[deprecated(since = "0.1.0", note = "renamed to `VerdictKind`")]
    #[doc(hidden)]
    pub use crate::VerdictKind as Decision;

    #[deprecated(since = "0.1.0", note = "renamed to `HistoryVerdict`")]
    #[doc(hidden)]
    pub type Judgement = crate::HistoryVerdict;

    #[deprecated(since = "0.1.0", note = "renamed to `Algorithm`")]
    #[doc(hidden)]
    pub use crate::Algorithm as Method;

    #[deprecated(since = "0.1.0", note = "renamed to `Linearization`")]
    #[doc(hidden)]
    pub use crate::Linearization as Order;

    #[deprecated(since = "0.1.0", note = "renamed to `Subhistory`")]
    #[doc(hidden)]
    pub type Part<'h> = crate::Subhistory<'h>;

    #[deprecated(since = "0.1.0", note = "renamed to `SubhistoryVerdict`")]
    #[doc(hidden)]
    pub type PartVerdict = crate::SubhistoryVerdict;

    #[deprecated(since = "0.1.0", note = "renamed to `InvalidOperation`")]
    #[doc(hidden)]
    pub type WrongOperation = crate::InvalidOperation;

    #[deprecated(since = "0.1.0", note = "renamed to `normalize`")]
    #[doc(hidden)]
    pub fn fit(history: &mut anachron_history::History, model: crate::Model) -> bool {
        crate::normalize(history, model)
    }

    #[deprecated(since = "0.1.0", note = "renamed to `naive`")]
    #[doc(hidden)]
    pub mod plain {
        pub use crate::naive::*;
    }
}

pub(crate) mod bulk {
    #[deprecated(since = "0.1.0", note = "renamed to `BulkChecker`")]
    #[doc(hidden)]
    pub type Bulk = crate::bulk::BulkChecker;

    #[deprecated(since = "0.1.0", note = "renamed to `BulkVerdict`")]
    #[doc(hidden)]
    pub use crate::bulk::BulkVerdict as Conclusion;

    #[deprecated(since = "0.1.0", note = "renamed to `Checkpoint`")]
    #[doc(hidden)]
    pub type Look = crate::bulk::Checkpoint;

    #[deprecated(since = "0.1.0", note = "renamed to `Prefilter`")]
    #[doc(hidden)]
    pub type Skim = crate::bulk::Prefilter;
}

pub(crate) mod collections {
    #[deprecated(since = "0.1.0", note = "renamed to `Completed`")]
    #[doc(hidden)]
    pub type Answered = crate::collections::Completed;

    #[deprecated(since = "0.1.0", note = "renamed to `Contradiction`")]
    #[doc(hidden)]
    pub type Clash = crate::collections::Contradiction;

    #[deprecated(since = "0.1.0", note = "renamed to `CollectionVerdict`")]
    #[doc(hidden)]
    pub use crate::collections::CollectionVerdict as Decided;

    #[deprecated(since = "0.1.0", note = "renamed to `BuildError`")]
    #[doc(hidden)]
    pub use crate::collections::BuildError as Unfit;
}

pub(crate) mod collections_testing {
    #[deprecated(since = "0.1.0", note = "renamed to `Workload`")]
    #[doc(hidden)]
    pub type Load = crate::collections::testing::Workload;

    #[deprecated(since = "0.1.0", note = "renamed to `Corruption`")]
    #[doc(hidden)]
    pub use crate::collections::testing::Corruption as Wrong;

    #[deprecated(since = "0.1.0", note = "renamed to `corrupt`")]
    #[doc(hidden)]
    #[inline]
    pub fn plant(
        events: &mut Vec<crate::collections::Event>,
        corruption: crate::collections::testing::Corruption,
        seed: u64,
    ) -> bool {
        crate::collections::testing::corrupt(events, corruption, seed)
    }

    #[deprecated(since = "0.1.0", note = "renamed to `random_events`")]
    #[doc(hidden)]
    #[inline]
    pub fn scrambled(rng: &mut crate::testing::TestRng, max_events: usize) -> Vec<crate::collections::Event> {
        crate::collections::testing::random_events(rng, max_events)
    }

    #[deprecated(since = "0.1.0", note = "renamed to `generate`")]
    #[doc(hidden)]
    #[inline]
    pub fn served(workload: &crate::collections::testing::Workload) -> Vec<crate::collections::Event> {
        crate::collections::testing::generate(workload)
    }
}

pub(crate) mod explain {
    #[deprecated(since = "0.1.0", note = "renamed to `IntervalStart`")]
    #[doc(hidden)]
    pub use crate::explain::IntervalStart as From;

    #[deprecated(since = "0.1.0", note = "renamed to `Observation`")]
    #[doc(hidden)]
    pub use crate::explain::Observation as Glimpse;

    #[deprecated(since = "0.1.0", note = "renamed to `Transition`")]
    #[doc(hidden)]
    pub use crate::explain::Transition as Lack;

    #[deprecated(since = "0.1.0", note = "renamed to `Interval`")]
    #[doc(hidden)]
    pub type Stretch = crate::explain::Interval;

    #[deprecated(since = "0.1.0", note = "renamed to `IntervalEnd`")]
    #[doc(hidden)]
    pub use crate::explain::IntervalEnd as Until;

    #[deprecated(since = "0.1.0", note = "renamed to `explain_weakest_violation`")]
    #[doc(hidden)]
    pub fn explain_graded(
        history: &anachron_history::History,
        options: &crate::CheckOptions,
        verdict: &crate::HistoryVerdict,
        results: &crate::transactions::IsolationResults,
    ) -> Option<crate::explain::Explanation> {
        crate::explain::explain_weakest_violation(history, options, verdict, results)
    }
}

pub(crate) mod levels {
    #[deprecated(since = "0.1.0", note = "renamed to `LevelResult`")]
    #[doc(hidden)]
    pub use crate::levels::LevelResult as Grade;

    #[deprecated(since = "0.1.0", note = "renamed to `LevelResults`")]
    #[doc(hidden)]
    pub type Grades = crate::levels::LevelResults;

    #[deprecated(since = "0.1.0", note = "renamed to `StalenessBound`")]
    #[doc(hidden)]
    pub use crate::levels::StalenessBound as Measure;

    #[deprecated(since = "0.1.0", note = "renamed to `Endpoint`")]
    #[doc(hidden)]
    pub use crate::levels::Endpoint as Point;

    #[deprecated(since = "0.1.0", note = "renamed to `LinkReason`")]
    #[doc(hidden)]
    pub use crate::levels::LinkReason as Why;

    #[deprecated(since = "0.1.0", note = "renamed to `classify`")]
    #[doc(hidden)]
    pub fn grade(
        history: &anachron_history::History,
        options: &crate::CheckOptions,
        budget: &mut crate::Budget<'_>,
    ) -> Result<crate::levels::LevelResults, crate::InvalidOperation> {
        crate::levels::classify(history, options, budget)
    }

    #[deprecated(since = "0.1.0", note = "renamed to `classify_with_verdict`")]
    #[doc(hidden)]
    pub fn grade_judged(
        history: &anachron_history::History,
        options: &crate::CheckOptions,
        verdict: crate::HistoryVerdict,
        budget: &mut crate::Budget<'_>,
        on_start: &mut dyn FnMut(crate::levels::Level),
    ) -> Result<crate::levels::LevelResults, crate::InvalidOperation> {
        crate::levels::classify_with_verdict(history, options, verdict, budget, on_start)
    }
}

pub(crate) mod proof {
    #[deprecated(since = "0.1.0", note = "renamed to `OperationForm`")]
    #[doc(hidden)]
    pub use crate::proof::OperationForm as Kept;

    #[deprecated(since = "0.1.0", note = "renamed to `Counterexample`")]
    #[doc(hidden)]
    pub type Core = crate::proof::Counterexample;

    #[deprecated(since = "0.1.0", note = "renamed to `CounterexampleOperation`")]
    #[doc(hidden)]
    pub type CoreOperation = crate::proof::CounterexampleOperation;

    #[deprecated(since = "0.1.0", note = "renamed to `Linearization`")]
    #[doc(hidden)]
    pub use crate::proof::Linearization as Order;

    #[deprecated(since = "0.1.0", note = "renamed to `verify_counterexample`")]
    #[doc(hidden)]
    pub fn verify_core(
        history: &anachron_history::History,
        options: &crate::CheckOptions,
        key: anachron_vocabulary::Key,
        counterexample: &crate::Counterexample,
    ) -> Result<(), crate::proof::Flaw> {
        crate::proof::verify_counterexample(history, options, key, counterexample)
    }

    #[deprecated(since = "0.1.0", note = "renamed to `verify_linearization`")]
    #[doc(hidden)]
    pub fn verify_order(
        history: &anachron_history::History,
        options: &crate::CheckOptions,
        key: anachron_vocabulary::Key,
        linearization: &crate::Linearization,
    ) -> Result<(), crate::proof::Flaw> {
        crate::proof::verify_linearization(history, options, key, linearization)
    }
}

pub(crate) mod stream {
    #[deprecated(since = "0.1.0", note = "renamed to `OnlineChecker`")]
    #[doc(hidden)]
    pub type Online = crate::stream::OnlineChecker;

    #[deprecated(since = "0.1.0", note = "renamed to `UndecidedReason`")]
    #[doc(hidden)]
    pub use crate::stream::UndecidedReason as Open;

    #[deprecated(since = "0.1.0", note = "renamed to `InputError`")]
    #[doc(hidden)]
    pub use crate::stream::InputError as Refused;

    #[deprecated(since = "0.1.0", note = "renamed to `StreamOperation`")]
    #[doc(hidden)]
    pub type Told = crate::stream::StreamOperation;

    #[deprecated(since = "0.1.0", note = "renamed to `ViolationKind`")]
    #[doc(hidden)]
    pub use crate::stream::ViolationKind as Why;
}

pub(crate) mod testing {
    #[deprecated(since = "0.1.0", note = "renamed to `TestRng`")]
    #[doc(hidden)]
    pub use crate::testing::TestRng as Dice;

    #[deprecated(since = "0.1.0", note = "renamed to `arbitrary_operation`")]
    #[doc(hidden)]
    #[inline]
    pub fn any_operation(
        model: crate::Model,
        rng: &mut crate::testing::TestRng,
        value: &mut impl FnMut(&mut crate::testing::TestRng) -> anachron_vocabulary::Value,
    ) -> anachron_vocabulary::Operation {
        crate::testing::arbitrary_operation(model, rng, value)
    }

    #[deprecated(since = "0.1.0", note = "renamed to `arbitrary_reply`")]
    #[doc(hidden)]
    #[inline]
    pub fn any_reply(
        model: crate::Model,
        operation: &anachron_vocabulary::Operation,
        rng: &mut crate::testing::TestRng,
        value: &mut impl FnMut(&mut crate::testing::TestRng) -> anachron_vocabulary::Value,
    ) -> anachron_vocabulary::Reply {
        crate::testing::arbitrary_reply(model, operation, rng, value)
    }

    #[deprecated(since = "0.1.0", note = "renamed to `inject_duplicate`")]
    #[doc(hidden)]
    #[inline]
    pub fn do_a_change_twice(
        history: &mut anachron_history::History,
        seed: u64,
    ) -> Option<anachron_vocabulary::OperationId> {
        crate::testing::inject_duplicate(history, seed)
    }

    #[deprecated(since = "0.1.0", note = "renamed to `has_small_counterexamples`")]
    #[doc(hidden)]
    pub fn has_small_cores(model: crate::Model) -> bool {
        crate::testing::has_small_counterexamples(model)
    }

    #[deprecated(since = "0.1.0", note = "renamed to `inject_false_failure`")]
    #[doc(hidden)]
    #[inline]
    pub fn lose_a_change(
        history: &mut anachron_history::History,
        seed: u64,
    ) -> Option<anachron_vocabulary::OperationId> {
        crate::testing::inject_false_failure(history, seed)
    }

    #[deprecated(since = "0.1.0", note = "renamed to `inject_violation`")]
    #[doc(hidden)]
    #[inline]
    pub fn plant_violation(
        history: &mut anachron_history::History,
        seed: u64,
    ) -> Option<anachron_vocabulary::OperationId> {
        crate::testing::inject_violation(history, seed)
    }

    #[deprecated(since = "0.1.0", note = "renamed to `random_history`")]
    #[doc(hidden)]
    #[inline]
    pub fn scramble(model: crate::Model, rng: &mut crate::testing::TestRng) -> anachron_history::History {
        crate::testing::random_history(model, rng)
    }

    #[deprecated(since = "0.1.0", note = "renamed to `random_text`")]
    #[doc(hidden)]
    pub fn some_text(rng: &mut crate::testing::TestRng) -> anachron_vocabulary::Value {
        crate::testing::random_text(rng)
    }

    #[deprecated(since = "0.1.0", note = "renamed to `format_history`")]
    #[doc(hidden)]
    #[inline]
    pub fn table(history: &anachron_history::History) -> String {
        crate::testing::format_history(history)
    }

    #[deprecated(since = "0.1.0", note = "renamed to `execute`")]
    #[doc(hidden)]
    #[inline]
    pub fn take_effect(
        object: &crate::Object,
        state: &crate::ObjectState,
        operation: &anachron_vocabulary::Operation,
    ) -> Option<(crate::ObjectState, anachron_vocabulary::Reply)> {
        crate::testing::execute(object, state, operation)
    }
}

pub(crate) mod transactions {
    #[deprecated(since = "0.1.0", note = "renamed to `IsolationResults`")]
    #[doc(hidden)]
    pub type Grades = crate::transactions::IsolationResults;

    #[deprecated(since = "0.1.0", note = "renamed to `DependencyKind`")]
    #[doc(hidden)]
    pub use crate::transactions::DependencyKind as Shown;

    #[deprecated(since = "0.1.0", note = "renamed to `UnsupportedHistory`")]
    #[doc(hidden)]
    pub use crate::transactions::UnsupportedHistory as Unfit;

    #[deprecated(since = "0.1.0", note = "renamed to `MisreadKind`")]
    #[doc(hidden)]
    pub use crate::transactions::MisreadKind as Wrong;

    #[deprecated(since = "0.1.0", note = "renamed to `classify`")]
    #[doc(hidden)]
    pub fn grade(
        history: &anachron_history::History,
        options: &crate::CheckOptions,
        budget: &mut crate::Budget<'_>,
    ) -> Result<crate::transactions::IsolationResults, crate::transactions::UnsupportedHistory> {
        crate::transactions::classify(history, options, budget)
    }

    #[deprecated(since = "0.1.0", note = "renamed to `check_and_classify`")]
    #[doc(hidden)]
    pub fn judge_and_grade(
        history: &anachron_history::History,
        options: &crate::CheckOptions,
        budget: &mut crate::Budget<'_>,
    ) -> Result<
        Option<(crate::SubhistoryVerdict, crate::transactions::IsolationResults)>,
        crate::InvalidOperation,
    > {
        crate::transactions::check_and_classify(history, options, budget)
    }
}

impl crate::HistoryVerdict {
    #[deprecated(since = "0.1.0", note = "renamed to `kind`")]
    #[doc(hidden)]
    pub fn decision(&self) -> crate::VerdictKind {
        self.kind()
    }
}

impl crate::Model {
    #[deprecated(since = "0.1.0", note = "renamed to `supports`")]
    #[doc(hidden)]
    pub fn knows(self, operation: &anachron_vocabulary::Operation) -> bool {
        self.supports(operation)
    }
}

impl crate::Verdict {
    #[deprecated(since = "0.1.0", note = "renamed to `kind`")]
    #[doc(hidden)]
    pub fn decision(&self) -> crate::VerdictKind {
        self.kind()
    }
}

impl crate::bulk::BulkChecker {
    #[deprecated(since = "0.1.0", note = "renamed to `finish`")]
    #[doc(hidden)]
    pub fn conclude(self) -> crate::bulk::BulkVerdict {
        self.finish()
    }
}

impl crate::bulk::Prefilter {
    #[deprecated(since = "0.1.0", note = "renamed to `feed`")]
    #[doc(hidden)]
    pub fn take(&mut self, text: &[u8]) -> bool {
        self.feed(text)
    }

    #[deprecated(since = "0.1.0", note = "renamed to `passes_so_far`")]
    #[doc(hidden)]
    pub fn look(&mut self) -> bool {
        self.passes_so_far()
    }

    #[deprecated(since = "0.1.0", note = "renamed to `passes_at_end`")]
    #[doc(hidden)]
    pub fn ends_well(&mut self) -> bool {
        self.passes_at_end()
    }

    #[deprecated(since = "0.1.0", note = "renamed to `last_checked`")]
    #[doc(hidden)]
    pub fn sound(&self) -> (u64, i64) {
        self.last_checked()
    }

    #[deprecated(since = "0.1.0", note = "renamed to `into_checkpoint`")]
    #[doc(hidden)]
    pub fn into_rest(self) -> crate::bulk::Checkpoint {
        self.into_checkpoint()
    }
}

impl crate::collections::Collection {
    #[deprecated(since = "0.1.0", note = "renamed to `from_events`")]
    #[doc(hidden)]
    pub fn gather(events: &[crate::collections::Event]) -> Result<Self, crate::collections::BuildError> {
        Self::from_events(events)
    }

    #[deprecated(since = "0.1.0", note = "renamed to `project`")]
    #[doc(hidden)]
    pub fn part(&self, contradiction: &crate::collections::Contradiction) -> Self {
        self.project(contradiction)
    }
}

impl crate::explain::AnomalyKind {
    #[deprecated(since = "0.1.0", note = "renamed to `literature_name`")]
    #[doc(hidden)]
    pub fn literature(self) -> Option<&'static str> {
        self.literature_name()
    }
}

impl<'a> crate::explain::Subject<'a> {
    #[deprecated(since = "0.1.0", note = "renamed to `with_origin`")]
    #[doc(hidden)]
    pub fn counting_from(self, origin: anachron_history::Timestamp) -> Self {
        self.with_origin(origin)
    }
}

impl crate::levels::LevelResults {
    #[deprecated(since = "0.1.0", note = "renamed to `result`")]
    #[doc(hidden)]
    pub fn grade(&self, level: crate::levels::Level) -> Option<&crate::levels::LevelResult> {
        self.result(level)
    }
}

impl<'h> crate::proof::Verifier<'h> {
    #[deprecated(since = "0.1.0", note = "renamed to `verify_counterexamples`")]
    #[doc(hidden)]
    pub fn verify_cores(
        &self,
        options: &crate::CheckOptions,
        key: anachron_vocabulary::Key,
        counterexamples: &[(&anachron_vocabulary::Value, &crate::Counterexample)],
    ) -> Result<(), crate::proof::Flaw> {
        self.verify_counterexamples(options, key, counterexamples)
    }

    #[deprecated(since = "0.1.0", note = "renamed to `verify_linearization`")]
    #[doc(hidden)]
    pub fn verify_order(
        &self,
        options: &crate::CheckOptions,
        key: anachron_vocabulary::Key,
        linearization: &crate::Linearization,
    ) -> Result<(), crate::proof::Flaw> {
        self.verify_linearization(options, key, linearization)
    }

    #[deprecated(since = "0.1.0", note = "renamed to `verify_counterexample`")]
    #[doc(hidden)]
    pub fn verify_core(
        &self,
        options: &crate::CheckOptions,
        key: anachron_vocabulary::Key,
        counterexample: &crate::Counterexample,
    ) -> Result<(), crate::proof::Flaw> {
        self.verify_counterexample(options, key, counterexample)
    }
}

impl crate::stream::OnlineChecker {
    #[deprecated(since = "0.1.0", note = "renamed to `record_call`")]
    #[doc(hidden)]
    pub fn called(
        &mut self,
        key: anachron_vocabulary::Key,
        op: crate::stream::StreamOperation,
    ) -> Result<(), crate::stream::InputError> {
        self.record_call(key, op)
    }

    #[deprecated(since = "0.1.0", note = "renamed to `record_end`")]
    #[doc(hidden)]
    pub fn ended(
        &mut self,
        key: anachron_vocabulary::Key,
        id: u64,
        end: i64,
        outcome: anachron_vocabulary::Outcome,
    ) -> Result<(), crate::stream::InputError> {
        self.record_end(key, id, end, outcome)
    }

    #[deprecated(since = "0.1.0", note = "renamed to `record_operation`")]
    #[doc(hidden)]
    pub fn completed(
        &mut self,
        key: anachron_vocabulary::Key,
        op: crate::stream::StreamOperation,
    ) -> Result<(), crate::stream::InputError> {
        self.record_operation(key, op)
    }

    #[deprecated(since = "0.1.0", note = "renamed to `validate`")]
    #[doc(hidden)]
    pub fn fits(
        &self,
        operation: &anachron_vocabulary::Operation,
        outcome: &anachron_vocabulary::Outcome,
    ) -> Result<(), crate::stream::InputError> {
        self.validate(operation, outcome)
    }

    #[deprecated(since = "0.1.0", note = "renamed to `advance`")]
    #[doc(hidden)]
    pub fn settle(&mut self, watermark: i64, budget: &mut crate::Budget<'_>) -> Vec<crate::stream::Finding> {
        self.advance(watermark, budget)
    }

    #[deprecated(since = "0.1.0", note = "renamed to `advance_now`")]
    #[doc(hidden)]
    pub fn settle_now(
        &mut self,
        watermark: i64,
        budget: &mut crate::Budget<'_>,
    ) -> Vec<crate::stream::Finding> {
        self.advance_now(watermark, budget)
    }

    #[deprecated(since = "0.1.0", note = "renamed to `abandoned_keys`")]
    #[doc(hidden)]
    pub fn given_up(&self) -> impl Iterator<Item = anachron_vocabulary::Key> {
        self.abandoned_keys()
    }

    #[deprecated(since = "0.1.0", note = "renamed to `zone_checked_count`")]
    #[doc(hidden)]
    pub fn by_zones(&self) -> usize {
        self.zone_checked_count()
    }
}

impl crate::testing::TestRng {
    #[deprecated(since = "0.1.0", note = "renamed to `next_u64`")]
    #[doc(hidden)]
    pub fn bits(&mut self) -> u64 {
        self.next_u64()
    }

    #[deprecated(since = "0.1.0", note = "renamed to `below_i64`")]
    #[doc(hidden)]
    pub fn number(&mut self, bound: u64) -> i64 {
        self.below_i64(bound)
    }

    #[deprecated(since = "0.1.0", note = "renamed to `choose`")]
    #[doc(hidden)]
    pub fn one_of<T: Copy>(&mut self, choices: &[T]) -> T {
        self.choose(choices)
    }
}

impl crate::transactions::IsolationResults {
    #[deprecated(since = "0.1.0", note = "renamed to `weakest_violation`")]
    #[doc(hidden)]
    pub fn broken(&self) -> Option<(crate::transactions::Level, &crate::transactions::Anomaly)> {
        self.weakest_violation()
    }
}
