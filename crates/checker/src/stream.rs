//! Checks a stream of operations incrementally.
//!
//! ```text
//! call w(1), call r, return r→2     not linearizable, as soon as the read returns: 2 was never written
//! ```
//!
//! A violation is reported once it is certain, or with the next batch if the object is checked in batches.
//! The algorithm is chosen per object, and determines the memory use:
//!
//! ```text
//! Object                         Algorithm (module)                      Memory grows with
//! register with unique values    zone test (clusters)                    values that can still be read
//! queue, stack or priority       specialized checks (elements)           elements in the collection
//!   queue with unique elements
//! transactions                   dependency graph, rechecked whenever    all transactions
//!                                  their number doubles (transactions)
//! any other                      windowed search (frontier)              configurations at one return
//! ```
//!
//! The search is just-in-time linearization (Lowe 2017, section 5). An object falls back to it when a value
//! that is still tracked is written again, or an operation such as compare-and-set occurs. Each element of a
//! set is checked as a separate object until the entire set is read.
//!
//! Results are certain up to the *watermark*: the caller guarantees that every operation that it has not
//! recorded yet was called at that time or later. If calls are recorded as they happen
//! ([`OnlineChecker::record_call`]), the watermark is the current time, and [`OnlineChecker::look_ahead`]
//! immediately detects a return that no outcome of the open operations can explain. If only complete
//! operations are recorded, the caller must know how late they can arrive.
//!
//! An operation is *late* if it is recorded after the watermark has passed its call. A late operation of
//! unknown outcome can be omitted, so the stream may still be linearizable. However, the windowed search
//! cannot try a late mutation at every position, so if it finds no linearization, it reports the object as
//! undecided. Any other late operation is rejected. A violation that was reported before a late operation
//! arrived does not take that operation into account. A caller that allows late operations must therefore
//! treat violations as provisional, and replay the operations on a clone of an earlier state when one
//! arrives.
//!
//! There are no certificates, because the linearization of an unbounded stream is unbounded too. A
//! [`Violation`] lists the operations that prove it, from which the batch checker can usually derive a
//! counterexample.
//!
//! A register with compare-and-sets uses the search even if all values are unique. The zone test could handle
//! successful compare-and-sets incrementally. But a failed one must be linearized while the register differs
//! from the expected value, and the positions of several failed ones can depend on each other.

mod clusters;
mod discarded;
mod elements;
mod frontier;
mod limit;
mod object;
mod pruning;
pub(crate) mod retention;
pub mod size;
#[cfg(test)]
mod tests;
mod transactions;
mod window;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, BinaryHeap};
use std::fmt;
use std::sync::Arc;

use anachron_vocabulary::{Key, Operation, Outcome, Reply, Value};

use crate::decide::locality;
use crate::subhistory::find_problem;
use crate::{Budget, CheckOptions, Limit, Model, ObjectState, Problem, Specification};
use discarded::DiscardedClusters;
use frontier::Frontier;
use limit::{OBJECT_OVERHEAD, OPERATION_OVERHEAD};
use object::ObjectChecker;

/// The minimum number of operations between two passes over all objects, unless the caller forces a pass.
const CHECK_INTERVAL: usize = 512;

/// An operation of a stream.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct StreamOperation {
    /// A unique ID chosen by the caller, such as the line number. Operations that are recorded later have
    /// larger IDs.
    pub mark: u64,
    /// The name of the client.
    pub client: Arc<str>,
    /// The operation and its arguments.
    pub operation: Operation,
    /// The call time.
    pub call: i64,
    /// The return time and reply, or `None` if the operation is still open or its outcome is unknown.
    pub answer: Option<(i64, Reply)>,
}

impl StreamOperation {
    /// Returns the approximate memory use in bytes.
    pub fn bytes(&self) -> usize {
        size_of::<Self>() + self.heap_bytes()
    }

    fn heap_bytes(&self) -> usize {
        let reply = self.answer.as_ref().map_or(0, |(_, reply)| size::reply(reply));
        size::text(&self.client) + size::operation(&self.operation) + reply
    }

    fn returned(&self) -> Option<i64> {
        self.answer.as_ref().map(|&(end, _)| end)
    }

    fn returned_before(&self, watermark: i64) -> bool {
        self.returned().is_some_and(|end| is_before(end, watermark))
    }

    /// Applies the outcome of an open operation. Returns `None` if it failed.
    fn with_outcome(self, end: i64, outcome: Outcome) -> Option<Self> {
        match outcome {
            Outcome::Ok(reply) => Some(Self { answer: Some((end, reply)), ..self }),
            Outcome::Unknown => Some(self),
            Outcome::Failed => None,
        }
    }
}

/// A linearizability violation that no later operation can resolve.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Violation {
    /// The object.
    pub key: Key,
    /// The ID of the operation whose return or failure made the violation certain. No operation that returned
    /// later contributes to it.
    pub at: u64,
    /// The operations that prove the violation, in return order, followed by those that did not return. For
    /// transactions, this holds every recorded transaction that did not fail, in call order.
    pub window: Vec<StreamOperation>,
    /// How the operations prove the violation.
    pub why: ViolationKind,
}

/// How the operations of a [`Violation`] prove it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ViolationKind {
    /// The operations have no linearization, regardless of the rest of the stream. If one of them reads the
    /// initial value, that value may have been overwritten by a much earlier operation that is not listed.
    Alone,
    /// The last operation read a value that cannot be current. Every value that is no longer tracked had been
    /// overwritten by operations that returned before `since`, and the read was called later. The other
    /// operations show the last such overwrite.
    Forgotten {
        /// The time by which the untracked values had been overwritten.
        since: i64,
    },
    /// The operations make up the current window, and have no linearization from any state that is possible
    /// at its start. Operations that span the start may already have taken effect in those states.
    NoOrder {
        /// The possible states at the start of the window.
        from: Vec<ObjectState>,
        /// The start of the window. Every operation that returned earlier has been linearized.
        since: i64,
    },
}

/// The reason an object is undecided and no longer checked.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum UndecidedReason {
    /// A resource limit was reached.
    Spent(Limit),
    /// No linearization was found, but the operation with this ID was recorded after the watermark had passed
    /// its call, so it could not be tried at every position.
    ToldLate(u64),
}

/// A final result for one object.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Finding {
    /// The object is not linearizable.
    Violation(Violation),
    /// The object is undecided and is no longer checked.
    Undecided(Key, UndecidedReason),
}

/// The reason an operation was rejected.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum InputError {
    /// The operation is not valid for the model.
    Wrong(Problem),
    /// The operation was called before the watermark, whose value is given.
    Late(i64),
}

impl fmt::Display for InputError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Wrong(Problem::Unknown) => f.write_str("the model does not support this operation"),
            Self::Wrong(Problem::Reply) => f.write_str("invalid result for this operation"),
            Self::Wrong(Problem::Argument) => f.write_str("invalid argument for this operation"),
            Self::Late(watermark) => {
                write!(
                    f,
                    "the operation was called before time {watermark}, up to which the history has already \
                     been checked"
                )
            }
        }
    }
}

impl std::error::Error for InputError {}

/// Returns whether `time` is before the watermark. Once the stream has ended, every time is.
#[inline]
pub(crate) fn is_before(time: i64, watermark: i64) -> bool {
    time < watermark || watermark == END
}

/// The watermark of a stream that has ended.
pub(crate) const END: i64 = i64::MAX;

/// The call or end of an operation. At equal times, calls sort first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
struct Event {
    time: i64,
    is_end: bool,
    id: u64,
    key: Key,
}

/// Identifies an independently checked object: a key and, for a set, one of its elements.
type ObjectId = (Key, Option<Value>);

/// An incremental linearizability checker.
#[derive(Clone, Debug)]
pub struct OnlineChecker {
    options: CheckOptions,
    /// The memory limit in bytes, for the objects and their queued events.
    memory_limit: usize,
    /// The size of the state when it was last measured, adjusted for the searches since then.
    measured: usize,
    /// The most that the operations since that measurement have added.
    unmeasured: usize,
    objects: BTreeMap<ObjectId, ObjectChecker>,
    /// The sets that are checked as one object, because the entire set was read.
    merged_sets: BTreeSet<Key>,
    /// For each set, the last watermark at which an element in its initial state was discarded.
    discarded_at: BTreeMap<Key, i64>,
    /// The set element of each open operation, by operation ID.
    open_elements: BTreeMap<u64, Value>,
    /// Findings that have not been returned to the caller yet.
    findings: Vec<Finding>,
    /// The queued events of the objects that use the zone test. Each is delivered once the watermark passes
    /// it.
    events: BinaryHeap<Reverse<Event>>,
    discarded: DiscardedClusters,
    /// The latest watermark.
    watermark: i64,
    /// The number of operations that ended since the last pass over all objects.
    unchecked: usize,
}

impl OnlineChecker {
    /// Creates a checker with a limit of `memory` bytes. When the state approaches the limit, the largest
    /// objects are reported as undecided. A few hundred bytes remain of each, as do its open operations.
    ///
    /// [`CheckOptions::any_initial`] applies only to transactions. Other objects start with their initial value
    /// in `options`, because finding the candidate values takes the entire history.
    pub fn new(options: &CheckOptions, memory: usize) -> Self {
        Self {
            options: options.clone(),
            memory_limit: memory,
            measured: 0,
            unmeasured: 0,
            objects: BTreeMap::new(),
            merged_sets: BTreeSet::new(),
            discarded_at: BTreeMap::new(),
            open_elements: BTreeMap::new(),
            findings: Vec::new(),
            events: BinaryHeap::new(),
            discarded: DiscardedClusters::new(memory / 16),
            watermark: i64::MIN,
            unchecked: 0,
        }
    }

    /// Creates a checker whose violations identify the final operation, but may omit other witnesses. It is
    /// cheaper to clone.
    pub(crate) fn without_witnesses(options: &CheckOptions, memory: usize) -> Self {
        Self { discarded: DiscardedClusters::new(0), ..Self::new(options, memory) }
    }

    /// Returns the object to which an operation belongs. The first operation on an entire set merges the
    /// set's elements into one object.
    fn resolve_object(&mut self, key: Key, operation: &Operation) -> ObjectId {
        let is_set = matches!(self.options.model, Model::Set | Model::Multiset);
        if !is_set || self.merged_sets.contains(&key) {
            return (key, None);
        }
        if let Some(element) = locality::element(operation) {
            return (key, Some(element.clone()));
        }
        let empty =
            Frontier::starting_at(self.options.object().initial(), self.discarded_at.get(&key).copied());
        if let Some(limit) = self.merge_elements(key, empty) {
            self.findings.push(Finding::Undecided(key, UndecidedReason::Spent(limit)));
        }
        (key, None)
    }

    /// Replaces the elements of a set with one object that starts as `merged`. If that object is abandoned,
    /// returns the reason.
    fn merge_elements(&mut self, key: Key, mut merged: Frontier) -> Option<Limit> {
        self.merged_sets.insert(key);
        let mut limit = None;
        let elements: Vec<ObjectId> = self
            .objects
            .range((key, None)..)
            .map(|(object_id, _)| object_id.clone())
            .take_while(|object_id| object_id.0 == key)
            .collect();
        for object_id in elements {
            let Some(ObjectChecker::Frontier(frontier)) = self.objects.remove(&object_id) else {
                unreachable!("set elements always use the search");
            };
            limit = limit.or(merged.merge(frontier, self.free_bytes()).err());
        }
        self.unmeasured = self.unmeasured.saturating_add(OBJECT_OVERHEAD + merged.entries_bytes());
        self.objects.insert((key, None), ObjectChecker::Frontier(merged));
        limit
    }

    /// Returns the checker of an object, creating it if necessary.
    fn object(&mut self, object_id: ObjectId) -> &mut ObjectChecker {
        let (options, discarded_at) = (&self.options, &self.discarded_at);
        let since = object_id.1.as_ref().and_then(|_| discarded_at.get(&object_id.0).copied());
        let key = object_id.0;
        self.objects.entry(object_id).or_insert_with(|| {
            self.unmeasured = self.unmeasured.saturating_add(OBJECT_OVERHEAD);
            ObjectChecker::new(&options.for_key(key), since)
        })
    }

    /// Queues a call or end event if the object uses the zone test.
    fn schedule_event(&mut self, object_id: &ObjectId, id: u64, time: i64, is_end: bool) {
        if self.object(object_id.clone()).uses_zones() {
            self.events.push(Reverse(Event { time, is_end, id, key: object_id.0 }));
        }
    }

    /// Records the call of an operation. Its ID (`mark`) must be unique.
    ///
    /// # Errors
    /// Returns an error if the model does not support the operation, or if it was called before the
    /// watermark.
    ///
    /// # Panics
    /// Panics if the operation already has a result.
    pub fn record_call(&mut self, key: Key, op: StreamOperation) -> Result<(), InputError> {
        assert!(op.answer.is_none(), "an open operation must not have a result");
        self.validate(&op.operation, &Outcome::Unknown)?;
        if op.call < self.watermark {
            return Err(InputError::Late(self.watermark));
        }
        let object_id = self.resolve_object(key, &op.operation);
        self.schedule_event(&object_id, op.mark, op.call, false);
        if let Some(element) = &object_id.1 {
            self.open_elements.insert(op.mark, element.clone());
        }
        self.unmeasured = self.unmeasured.saturating_add(OPERATION_OVERHEAD + op.bytes());
        self.object(object_id).open(op);
        Ok(())
    }

    /// Records the outcome of the open operation with this ID.
    ///
    /// # Errors
    /// Returns an error if the outcome is invalid for the operation.
    ///
    /// # Panics
    /// Panics if `key` has no open operation with this ID, or if `end` is before its call or the watermark.
    pub fn record_end(&mut self, key: Key, id: u64, end: i64, outcome: Outcome) -> Result<(), InputError> {
        let object_id =
            (key, self.open_elements.get(&id).filter(|_| !self.merged_sets.contains(&key)).cloned());
        let open = self.object(object_id.clone()).get_open(id);
        let (operation, call) = (open.operation.clone(), open.call);
        self.validate(&operation, &outcome)?;
        assert!(
            end >= call && end >= self.watermark,
            "an operation must not end before its call or the watermark"
        );
        self.open_elements.remove(&id);
        self.schedule_event(&object_id, id, end, true);
        if let Outcome::Ok(reply) = &outcome {
            self.unmeasured = self.unmeasured.saturating_add(size::reply(reply));
        }
        self.object(object_id).close(id, end, outcome);
        self.unchecked += 1;
        Ok(())
    }

    /// Records an operation that has already ended. If it has no result, its outcome is unknown. Failed
    /// operations must be omitted.
    ///
    /// # Errors
    /// Returns an error if the operation is not valid for the model, or if it is late and has a result.
    ///
    /// # Panics
    /// Panics if the operation returns before its call.
    pub fn record_operation(&mut self, key: Key, op: StreamOperation) -> Result<(), InputError> {
        let outcome = op.answer.as_ref().map_or(Outcome::Unknown, |(_, reply)| Outcome::Ok(reply.clone()));
        self.validate(&op.operation, &outcome)?;
        let is_late = op.call < self.watermark;
        if is_late && op.answer.is_some() {
            return Err(InputError::Late(self.watermark));
        }
        let object_id = self.resolve_object(key, &op.operation);
        if let Some((end, _)) = op.answer {
            assert!(end >= op.call, "an operation must not return before its call");
            self.schedule_event(&object_id, op.mark, end, true);
        }
        self.schedule_event(&object_id, op.mark, op.call, false);
        self.unmeasured = self.unmeasured.saturating_add(OPERATION_OVERHEAD + op.bytes());
        self.object(object_id).add(op, is_late);
        self.unchecked += 1;
        Ok(())
    }

    /// Declares that the stream omits earlier values of the registers recorded so far, and that those values
    /// were overwritten by operations that returned before `time`.
    pub fn forget_before(&mut self, time: i64) {
        self.objects.values_mut().for_each(|object| object.forget_before(time));
    }

    /// Validates an operation and its outcome against the model.
    ///
    /// # Errors
    /// Returns an error if the model does not support them.
    pub fn validate(&self, operation: &Operation, outcome: &Outcome) -> Result<(), InputError> {
        find_problem(self.options.model, operation, outcome)
            .map_or(Ok(()), |problem| Err(InputError::Wrong(problem)))
    }

    /// Advances the watermark and returns the findings that have become certain.
    ///
    /// Every operation that is recorded from now on must have been called at `watermark` or later. Objects
    /// that do not use the zone test are checked in batches, so their findings may be delayed.
    pub fn advance(&mut self, watermark: i64, budget: &mut Budget<'_>) -> Vec<Finding> {
        self.advance_to(watermark.min(END - 1), false, budget)
    }

    /// Like [`advance`](Self::advance), but checks every object without waiting for a full batch.
    pub fn advance_now(&mut self, watermark: i64, budget: &mut Budget<'_>) -> Vec<Finding> {
        self.advance_to(watermark.min(END - 1), true, budget)
    }

    fn advance_to(&mut self, watermark: i64, eager: bool, budget: &mut Budget<'_>) -> Vec<Finding> {
        self.watermark = self.watermark.max(watermark);
        let mut findings = std::mem::take(&mut self.findings);
        findings.extend(self.deliver_events());
        // Waiting for at least one operation per object keeps the amortized cost of a pass constant.
        if eager || self.unchecked >= CHECK_INTERVAL.max(self.objects.len()) {
            self.check_objects(eager, budget, &mut findings);
        }
        if self.watermark != END {
            self.enforce_limit(budget, &mut findings);
        }
        findings
    }

    /// Delivers the events before the watermark to the objects that use the zone test.
    fn deliver_events(&mut self) -> Vec<Finding> {
        let mut findings = Vec::new();
        while let Some(&Reverse(Event { time, is_end, id, key })) = self.events.peek()
            && is_before(time, self.watermark)
        {
            self.events.pop();
            let object = self.objects.get_mut(&(key, None)).expect("an event belongs to a known object");
            if is_end {
                findings.extend(object.on_end(key, id, time, &mut self.discarded).map(Finding::Violation));
            } else {
                object.on_call(id);
            }
        }
        findings
    }

    /// Advances every object and discards idle set elements.
    fn check_objects(&mut self, eager: bool, budget: &mut Budget<'_>, findings: &mut Vec<Finding>) {
        self.unchecked = 0;
        let (original_limit, earlier_findings) = (budget.memory, findings.len());
        let unclaimed = self.memory_limit.saturating_sub(self.unmeasured);
        let (options, watermark) = (&self.options, self.watermark);
        for ((key, element), object) in &mut self.objects {
            // A set element has too few operations to fill a batch.
            let eager = eager || element.is_some();
            // A check may use only the memory that the retained state leaves free.
            budget.memory = original_limit.min(unclaimed.saturating_sub(self.measured));
            let before = object.frontier_bytes();
            findings.extend(object.advance(*key, &options.for_key(*key), watermark, eager, budget));
            self.measured = (self.measured + object.frontier_bytes()).saturating_sub(before);
        }
        budget.memory = original_limit;
        let discarded_at = &mut self.discarded_at;
        self.objects.retain(|(key, element), object| {
            let is_discarded = element.is_some() && object.is_discardable(options);
            if is_discarded {
                let since = discarded_at.entry(*key).or_insert(watermark);
                *since = watermark.max(*since);
            }
            !is_discarded
        });
        if findings.len() > earlier_findings {
            self.measure();
        }
    }

    /// Returns a violation that is certain regardless of the open operations, each of which may return any
    /// result or never take effect. Does not check transactions, and does not change the checker's state.
    pub fn look_ahead(&self, budget: &mut Budget<'_>) -> Option<Violation> {
        let original_limit = budget.memory;
        budget.memory = original_limit.min(self.free_bytes());
        let violation = self.objects.iter().find_map(|(&(key, _), object)| {
            object.look_ahead(key, &self.options.for_key(key), self.watermark, budget)
        });
        budget.memory = original_limit;
        violation
    }

    /// Ends the stream and returns the remaining findings. Operations that are still open have an unknown
    /// outcome.
    pub fn finish(&mut self, budget: &mut Budget<'_>) -> Vec<Finding> {
        for object in self.objects.values_mut() {
            object.mark_open_unknown();
        }
        self.advance_to(END, true, budget)
    }

    /// Returns the watermark. Every operation that returned before it has been checked, or is waiting for the
    /// next batch or for an open operation to end.
    pub fn watermark(&self) -> i64 {
        self.watermark
    }

    /// Returns the keys of the objects that are no longer checked.
    pub fn abandoned_keys(&self) -> impl Iterator<Item = Key> {
        self.objects.iter().filter(|(_, object)| object.is_abandoned()).map(|(&(key, _), _)| key)
    }

    /// Returns the number of live configurations across all objects. An object that does not use the windowed
    /// search counts as one.
    pub fn configurations(&self) -> usize {
        self.objects.values().map(ObjectChecker::configurations).sum()
    }

    /// Returns the number of objects that are checked with the zone test.
    #[cfg(test)]
    pub(crate) fn zone_checked_count(&self) -> usize {
        self.objects.values().filter(|object| object.uses_zones()).count()
    }
}
