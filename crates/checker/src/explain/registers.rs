//! Detectors for registers: garbage, future and stale reads, flip-flops, spurious failures and conflicting
//! updates.
//!
//! ```text
//! w(1) ├──┤   w(2) ├──┤   r→1 ├──┤     stale read: 1 had been overwritten
//! ```
//!
//! Most violations of a register have a proof with two or three operations, based on one lemma. If only one
//! operation can have written *v*, the register has the value *v* during a single contiguous interval (the
//! clusters and zones of Gibbons and Korach 1997). So no operation that implies another value can lie between
//! two that imply *v*.
//!
//! Whether a value has a unique writer is determined from the entire history, counting writes with unknown
//! outcomes, compare-and-sets and the initial value. Arguments that do not need a unique writer also apply to
//! values that were written repeatedly. Longer chains of inference are left to `cycle`.

use anachron_history::Timestamp;
use anachron_sorted::SortedMap;
use anachron_vocabulary::{Operation, OperationId, Value};

use super::candidate::Candidate;
use super::checks::{no_writer_between, required_value, unchanged_value};
use super::fact::{Fact, Observation, Point};
use super::kind::AnomalyKind;
use super::render::{Renderer, format_occurrences, format_value};
use super::subject::{Observed, Subject};
use crate::Model;

/// The maximum number of writers of a value that are listed individually.
const MAX_LISTED_WRITERS: usize = 3;

/// The kind of operation that observed the anomalous value.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum ObserverKind {
    /// A read.
    Read,
    /// A compare-and-set or resignation that succeeded.
    CompareAndSet,
}

/// Returns the counterexample's operations of this kind that observed a value, sorted by return time.
fn observers(subject: &Subject<'_>, ids: &[OperationId], kind: ObserverKind) -> Vec<OperationId> {
    let is_match = |&id: &OperationId| subject.record(id).operation.is_read() == (kind == ObserverKind::Read);
    subject.observers(ids).into_iter().filter(is_match).collect()
}

/// Returns the value that `read` observed. Panics if it observed none.
fn observed_value(subject: &Subject<'_>, read: OperationId) -> Value {
    subject.observed_value(read).expect("an observer has an observed value").clone()
}

/// Returns the writers of `value`, except those that started after `until` returned.
fn writers_until(subject: &Subject<'_>, value: &Value, until: OperationId) -> Vec<OperationId> {
    subject.writers(value).into_iter().filter(|&writer| !subject.precedes(until, writer)).collect()
}

/// Returns whether all `writers` returned before `from` started and none of them is `from` or `until`.
fn all_precede(
    subject: &Subject<'_>,
    writers: &[OperationId],
    from: OperationId,
    until: OperationId,
) -> bool {
    writers.iter().all(|&writer| writer != from && writer != until && subject.precedes(writer, from))
}

/// Caches the writers of each value for the detectors. Fact checks do not use the cache.
struct WriterCache<'a> {
    subject: &'a Subject<'a>,
    writers: SortedMap<Value, Vec<OperationId>>,
}

impl<'a> WriterCache<'a> {
    fn new(subject: &'a Subject<'a>) -> Self {
        Self { subject, writers: SortedMap::new() }
    }

    fn writers(&mut self, value: &Value) -> &[OperationId] {
        let subject = self.subject;
        self.writers.entry(value.clone()).or_insert_with(|| subject.writers(value))
    }

    fn writers_until(&mut self, value: &Value, until: OperationId) -> Vec<OperationId> {
        let subject = self.subject;
        self.writers(value).iter().copied().filter(|&writer| !subject.precedes(until, writer)).collect()
    }
}

/// Returns the fact that lists all writers of `value`, except those that started after `until` returned.
fn writers_fact(subject: &Subject<'_>, value: &Value, until: Option<OperationId>) -> Fact {
    let all = subject.writers(value);
    let writers = match until {
        Some(until) => writers_until(subject, value, until),
        None => all.clone(),
    };
    Fact::OnlyMakers {
        value: value.clone(),
        starts: subject.initial() == value,
        until: until.filter(|_| writers.len() < all.len()),
        makers: writers,
    }
}

/// Finds reads of values that were never written.
pub(crate) fn find_garbage_read(subject: &Subject<'_>, ids: &[OperationId]) -> Vec<Candidate> {
    let renderer = Renderer::new(subject);
    let mut candidates = Vec::new();
    for kind in [ObserverKind::Read, ObserverKind::CompareAndSet] {
        for read in observers(subject, ids, kind) {
            let value = observed_value(subject, read);
            let Some((values, writers)) = unreachable_values(subject, &value) else { continue };
            let mut premises = if writers.is_empty() {
                vec![writers_fact(subject, &value, None)]
            } else {
                vec![Fact::NeverMade { values, makers: writers }]
            };
            let attempts = subject.failed_writers(&value);
            let has_failed_writes = !attempts.is_empty();
            if has_failed_writes && attempts.len() <= MAX_LISTED_WRITERS {
                premises.push(Fact::Refused { value: value.clone(), attempts });
            }
            candidates.push(Candidate {
                kind: AnomalyKind::Phantom,
                headline: match subject.model() {
                    Model::LeaderRegister => {
                        format!(
                            "{}, but no claim for {value} on {} succeeded",
                            renderer.operation(read),
                            renderer.object()
                        )
                    }
                    _ if has_failed_writes => {
                        format!("{}, but no attempt to write {value} succeeded", renderer.operation(read))
                    }
                    _ if subject.record(read).operation.is_read() => {
                        format!("{}, a value that was never written", renderer.operation(read))
                    }
                    _ => format!("{}, but {value} was never written", renderer.operation(read)),
                },
                sentences: vec![
                    vec![Fact::Did(read)],
                    premises,
                    vec![Fact::CannotSee { at: read, value, still: None }],
                ],
            });
        }
    }
    candidates
}

/// If only compare-and-sets write `value`, follows their expected values transitively and returns all of
/// those values and compare-and-sets. If no operation writes `value`, returns just `value` and no writers.
///
/// Returns `None` if one of the values is the initial value or has another kind of writer, or if there are
/// too many to list.
fn unreachable_values(subject: &Subject<'_>, value: &Value) -> Option<(Vec<Value>, Vec<OperationId>)> {
    let (mut values, mut writers) = (vec![value.clone()], Vec::new());
    let mut next = 0;
    while next < values.len() {
        if *subject.initial() == values[next] || values.len() > MAX_LISTED_WRITERS {
            return None;
        }
        for writer in subject.writers(&values[next]) {
            let Operation::CompareAndSet { expected, .. } = &subject.record(writer).operation else {
                return None;
            };
            writers.push(writer);
            if !values.contains(expected) {
                values.push(expected.clone());
            }
        }
        next += 1;
    }
    Some((values, writers))
}

/// Finds a spurious failure: an operation whose result implies that the object did not have a value that it
/// must have had.
pub(crate) fn find_spurious_failure(subject: &Subject<'_>, ids: &[OperationId]) -> Vec<Candidate> {
    let renderer = Renderer::new(subject);
    let excludes_a_value =
        |at: &OperationId| matches!(subject.state_before(*at), Observed::IsNot(_) | Observed::OtherLeader(_));
    for at in ids.iter().copied().filter(excludes_a_value) {
        let contradicts = |since: &Point| {
            required_value(subject, at, *since).is_some_and(|value| subject.state_before(at).is_not(value))
        };
        let mut witnesses: Vec<Point> = ids.iter().copied().map(Some).filter(contradicts).collect();
        anachron_sorted::by_key(&mut witnesses, |&id| {
            id.map(|id| (std::cmp::Reverse(subject.record(id).call), id))
        });
        let Some(since) = witnesses.into_iter().chain([None]).find(contradicts) else { continue };
        let value = required_value(subject, at, since).expect("`contradicts` checked this");
        let mut sentences: Vec<Vec<Fact>> = since.iter().map(|&since| vec![Fact::Did(since)]).collect();
        let mut rejection = vec![Fact::Did(at)];
        rejection.extend(since.map(|since| Fact::FinishedBefore { earlier: since, later: at }));
        sentences.push(rejection);
        sentences.push(vec![Fact::MustBeThere { at, since }]);
        let headline = format!("{}, although {}", renderer.operation(at), renderer.state_clause(value));
        return vec![Candidate { kind: AnomalyKind::FalseRefusal, headline, sentences }];
    }
    Vec::new()
}

/// Finds reads that returned before any write of their value started.
pub(crate) fn find_future_read(subject: &Subject<'_>, ids: &[OperationId]) -> Vec<Candidate> {
    let renderer = Renderer::new(subject);
    let mut candidates = Vec::new();
    for kind in [ObserverKind::Read, ObserverKind::CompareAndSet] {
        for read in observers(subject, ids, kind) {
            let value = observed_value(subject, read);
            let writers = subject.writers(&value);
            let all_later = writers.iter().all(|&writer| subject.precedes(read, writer));
            if *subject.initial() == value || writers.is_empty() || !all_later {
                continue;
            }
            let mut sentences = vec![vec![Fact::Did(read)]];
            if writers.len() <= MAX_LISTED_WRITERS {
                let mut step = vec![writers_fact(subject, &value, None)];
                step.extend(
                    writers.iter().map(|&writer| Fact::FinishedBefore { earlier: read, later: writer }),
                );
                sentences.push(step);
            } else {
                sentences.push(vec![writers_fact(subject, &value, Some(read))]);
            }
            let headline = format!(
                "{} before any write of {} had started",
                renderer.operation(read),
                format_value(&value)
            );
            sentences.push(vec![Fact::CannotSee { at: read, value, still: None }]);
            candidates.push(Candidate { kind: AnomalyKind::FromTheFuture, headline, sentences });
        }
    }
    candidates
}

/// Finds a read of an overwritten value. The overwriting write must have started after the value's own write
/// returned, and must have returned or been observed before the read started.
pub(crate) fn find_stale_read(
    subject: &Subject<'_>,
    ids: &[OperationId],
    kind: ObserverKind,
) -> Vec<Candidate> {
    let mut cache = WriterCache::new(subject);
    for read in observers(subject, ids, kind) {
        let value = observed_value(subject, read);
        let writers = cache.writers_until(&value, read);
        let mut witnesses: Vec<OperationId> = ids
            .iter()
            .copied()
            .filter(|&id| subject.precedes(id, read) && subject.implies_other_value(id, &value))
            .collect();
        // Prefer writes to reads, and then the latest, because that is what the read should have observed.
        anachron_sorted::by_key(&mut witnesses, |&id| {
            let is_write = subject.may_change(id);
            (!is_write, std::cmp::Reverse(subject.record(id).call), id)
        });
        for witness in witnesses {
            // The direct argument requires every writer of the stale value to precede the witness. If the
            // witness is a read, the `else` branch argues from the write that it observed instead. A read is
            // used directly in two cases: the stale value has no writers, or the counterexample has only two
            // operations and so omits that write.
            if subject.may_change(witness) || writers.is_empty() || ids.len() == 2 {
                if all_precede(subject, &writers, witness, read)
                    && subject.state_after(witness).is_not(&value)
                {
                    let are_included = writers.iter().all(|writer| ids.contains(writer));
                    let listed = (&writers[..], if are_included { MAX_LISTED_WRITERS } else { 0 });
                    return vec![stale_read_candidate(subject, read, &value, listed, witness, None)];
                }
            } else if let Observed::Is(newer) = subject.state_after(witness)
                && subject.initial() != newer
                && let [overwriter] = cache.writers(newer)
                && writers.iter().all(|&writer| subject.precedes(writer, *overwriter))
            {
                let listed = (&writers[..], MAX_LISTED_WRITERS);
                return vec![stale_read_candidate(subject, read, &value, listed, witness, Some(*overwriter))];
            }
        }
    }
    Vec::new()
}

/// Finds a read of an overwritten value that only a compare-and-set could have restored, although that cannot have found
/// its expected value. The overwriting operation is one of `recent`.
pub(crate) fn find_stale_read_despite_cas(
    subject: &Subject<'_>,
    ids: &[OperationId],
    recent: &[OperationId],
) -> Option<Candidate> {
    for read in observers(subject, ids, ObserverKind::Read) {
        let value = observed_value(subject, read);
        let writers = writers_until(subject, &value, read);
        let is_witness =
            |&id: &OperationId| subject.precedes(id, read) && subject.state_after(id).is_not(&value);
        let mut witnesses: Vec<OperationId> = recent.iter().copied().filter(is_witness).collect();
        anachron_sorted::by_key(&mut witnesses, |&id| {
            (!subject.may_change(id), std::cmp::Reverse(subject.record(id).call), id)
        });

        for witness in witnesses {
            let earlier = writers.iter().copied().filter(|&writer| subject.precedes(writer, witness));
            let source = earlier.max_by_key(|&writer| (subject.record(writer).call, writer));
            if source.is_none() && *subject.initial() != value
                || !no_writer_between(subject, &value, witness, read)
            {
                continue;
            }
            let mut candidate = stale_read_candidate(subject, read, &value, (&writers, 0), witness, None);
            if let Some(source) = source {
                candidate.sentences[0].push(Fact::FinishedBefore { earlier: source, later: witness });
                candidate.sentences.insert(0, vec![Fact::Did(source)]);
            }
            return Some(candidate);
        }
    }
    None
}

/// Builds the candidate for a stale read, listing the `writers` if there are at most `max_listed`. If
/// `overwriter` is set, `witness` is a read and `overwriter` is the only writer of the value that it
/// observed.
fn stale_read_candidate(
    subject: &Subject<'_>,
    read: OperationId,
    value: &Value,
    (writers, max_listed): (&[OperationId], usize),
    witness: OperationId,
    overwriter: Option<OperationId>,
) -> Candidate {
    let renderer = Renderer::new(subject);
    let event = match subject.state_after(witness) {
        Observed::Is(_) if subject.record(witness).operation == Operation::Delete => {
            format!("{} had been deleted", renderer.object())
        }
        Observed::Is(Value::Null) if matches!(subject.record(witness).operation, Operation::Resign(_)) => {
            "the leader had resigned".to_owned()
        }
        Observed::Is(newer) if subject.may_change(witness) => {
            format!("the write of {} had completed", renderer.assignment(newer))
        }
        Observed::Is(newer) => format!("an earlier read had returned {}", renderer.assignment(newer)),
        _ => format!("{} had been overwritten", renderer.assignment(value)),
    };
    let headline = match subject.record(read).operation {
        Operation::Read => {
            format!("{} read {} after {event}", renderer.prefixed_client(read), renderer.assignment(value))
        }
        _ => format!("{} after {event}", renderer.operation(read)),
    };
    let are_listed = writers.len() <= max_listed;
    let mut premises = Vec::new();
    if are_listed {
        premises.push(writers_fact(subject, value, Some(read)));
    }
    if overwriter.is_some() {
        premises.push(writers_fact(subject, &observed_value(subject, witness), None));
    }
    let later = overwriter.unwrap_or(witness);
    if are_listed {
        premises.extend(writers.iter().map(|&earlier| Fact::FinishedBefore { earlier, later }));
    } else {
        premises.push(Fact::NoMakerBetween { value: value.clone(), from: later, until: read });
    }
    let still = unchanged_value(subject, witness, read).map(|_| witness);
    Candidate {
        kind: AnomalyKind::StaleRead,
        headline,
        sentences: vec![
            vec![Fact::Did(witness)],
            vec![Fact::Did(read), Fact::FinishedBefore { earlier: witness, later: read }],
            premises,
            vec![Fact::CannotSee { at: read, value: value.clone(), still }],
        ],
    }
}

/// Returns what the operation implies about the state just before or after it, if that rules out `value`.
fn other_observation(subject: &Subject<'_>, id: OperationId, value: &Value) -> Option<Observation> {
    for state in [subject.state_before(id), subject.state_after(id)] {
        if state.is_not(value) {
            return Some(match state {
                Observed::Is(other) => Observation::Is(other.clone()),
                _ => Observation::IsNot(value.clone()),
            });
        }
    }
    None
}

/// Finds a flip-flop: one value, then another, then the first again.
pub(crate) fn find_flip_flop(
    subject: &Subject<'_>,
    ids: &[OperationId],
    kind: ObserverKind,
) -> Vec<Candidate> {
    let mut cache = WriterCache::new(subject);
    for third in observers(subject, ids, kind) {
        let value = observed_value(subject, third);
        let writers = cache.writers_until(&value, third);
        let once = writers.len() + usize::from(*subject.initial() == value) == 1;
        let mut first_ops: Vec<OperationId> = ids
            .iter()
            .copied()
            .filter(|&id| subject.implies_value(id, &value) && subject.precedes(id, third))
            .collect();
        // Prefer a read to the write itself, and then the latest, which is closest to the change.
        anachron_sorted::by_key(&mut first_ops, |&id| {
            (subject.may_change(id), std::cmp::Reverse(subject.record(id).call), id)
        });
        let mut middle_ops: Vec<OperationId> = ids
            .iter()
            .copied()
            .filter(|&id| subject.implies_other_value(id, &value) && subject.precedes(id, third))
            .collect();
        anachron_sorted::by_key(&mut middle_ops, |&id| (subject.may_change(id), subject.record(id).call, id));
        for second in middle_ops {
            let Some(middle) = other_observation(subject, second, &value) else { continue };
            let first = first_ops.iter().copied().find(|&first| subject.precedes(first, second));
            let no_later_writer = all_precede(subject, &writers, second, third);
            let (first, once) = match first {
                Some(first) if once => (Some(first), true),
                first if no_later_writer => (first, false),
                _ => continue,
            };
            return vec![flip_flop_candidate(subject, &value, first, second, middle, third, once)];
        }
    }
    Vec::new()
}

fn flip_flop_candidate(
    subject: &Subject<'_>,
    value: &Value,
    first: Option<OperationId>,
    second: OperationId,
    middle: Observation,
    third: OperationId,
    once: bool,
) -> Candidate {
    let renderer = Renderer::new(subject);
    let original = Observation::Is(value.clone());
    let middle_value = match &middle {
        Observation::Is(middle) => Some(middle.clone()),
        Observation::IsNot(_) => None,
    };
    let mut observations: Vec<(OperationId, Observation)> =
        first.map(|first| (first, original.clone())).into_iter().collect();
    observations.extend([(second, middle), (third, original)]);
    let premise = if once {
        writers_fact(subject, value, Some(third))
    } else {
        Fact::NoMakerBetween { value: value.clone(), from: second, until: third }
    };
    let between = middle_value.as_ref().map_or_else(|| format!("not {value}"), Value::to_string);
    let reason = if once {
        format!("it was set to {value} only once")
    } else {
        format!("no operation could have restored {value}")
    };
    let headline =
        format!("{} was {value}, then {between}, then {value} again, but {reason}", renderer.object());
    Candidate {
        kind: AnomalyKind::FlipFlop,
        headline,
        sentences: vec![
            vec![Fact::InTurn(observations)],
            vec![premise],
            vec![Fact::BackAndForth { value: value.clone(), middle: middle_value, once }],
        ],
    }
}

/// The zone of a value: the earliest return and the latest call among the operations that imply it.
struct Zone {
    /// The earliest return time, and its operation.
    earliest: (Timestamp, OperationId),
    /// The latest call time, and its operation.
    latest: (Timestamp, OperationId),
}

/// Finds two values that were each set only once and would each have to precede the other.
pub(crate) fn find_zone_conflict(subject: &Subject<'_>, ids: &[OperationId]) -> Vec<Candidate> {
    let renderer = Renderer::new(subject);
    let mut zones: SortedMap<&Value, Zone> = SortedMap::new();
    for &id in ids {
        let record = subject.record(id);
        let Some(returned) = record.returned() else { continue };
        for state in [subject.state_before(id), subject.state_after(id)] {
            let Observed::Is(value) = state else { continue };
            let (end, call) = ((returned, id), (record.call, id));
            let zone = zones.entry(value).or_insert(Zone { earliest: end, latest: call });
            zone.earliest = zone.earliest.min(end);
            zone.latest = zone.latest.max(call);
        }
    }
    zones.retain(|value, _| subject.writers(value).len() + usize::from(subject.initial() == *value) == 1);
    let zones: Vec<(&Value, Zone)> = zones.into_iter().collect();
    for (index, (first, first_zone)) in zones.iter().enumerate() {
        for (second, second_zone) in &zones[..index] {
            if first_zone.earliest.0 < second_zone.latest.0 && second_zone.earliest.0 < first_zone.latest.0 {
                let (first_state, second_state) =
                    (Observation::Is((*first).clone()), Observation::Is((*second).clone()));
                let mut sequences = [
                    (
                        *first,
                        vec![
                            (first_zone.earliest.1, first_state.clone()),
                            (second_zone.latest.1, second_state.clone()),
                        ],
                    ),
                    (
                        *second,
                        vec![(second_zone.earliest.1, second_state), (first_zone.latest.1, first_state)],
                    ),
                ];
                anachron_sorted::by_key(&mut sequences, |(_, sequence)| {
                    (subject.record(sequence[0].0).call, sequence[0].0)
                });
                let [(earlier, forward), (later, backward)] = sequences;
                return vec![Candidate {
                    kind: AnomalyKind::FlipFlop,
                    headline: zone_conflict_headline(
                        &renderer,
                        [(second, second_zone.latest.1), (first, first_zone.latest.1)],
                    ),
                    sentences: vec![
                        vec![Fact::InTurn(forward)],
                        vec![Fact::InTurn(backward)],
                        vec![writers_fact(subject, earlier, None), writers_fact(subject, later, None)],
                        vec![Fact::TwoWays { first: earlier.clone(), second: later.clone() }],
                    ],
                }];
            }
        }
    }
    Vec::new()
}

/// Returns the headline for a zone conflict, given the last operation that implies each value.
///
/// If those are reads by different clients that started after both writes, the headline states that the reads
/// disagree. Otherwise it states the impossible order of the values.
fn zone_conflict_headline(renderer: &Renderer<'_>, mut last: [(&Value, OperationId); 2]) -> String {
    let subject = renderer.subject;
    anachron_sorted::by_key(&mut last, |&(_, id)| (subject.record(id).call, id));
    let [(first_value, first_op), (second_value, second_op)] = last;
    let writers = [first_value, second_value].map(|value| subject.writers(value));
    let is_read_after_both_writes = |id: OperationId| {
        subject.record(id).operation.is_read()
            && writers
                .iter()
                .all(|writers| matches!(writers.as_slice(), [write] if subject.precedes(*write, id)))
    };
    if is_read_after_both_writes(first_op)
        && is_read_after_both_writes(second_op)
        && subject.record(first_op).client != subject.record(second_op).client
    {
        let [first, second] = [first_op, second_op].map(|id| renderer.client(id));
        let is_before_or_after_both_reads = |write: OperationId| {
            [first_op, second_op].iter().all(|&read| subject.precedes(write, read))
                || [first_op, second_op].iter().all(|&read| subject.precedes(read, write))
        };
        let is_quiescent =
            subject.non_failed().filter(|&id| subject.may_change(id)).all(is_before_or_after_both_reads);
        return if !is_quiescent {
            format!(
                "after both writes had completed, {first} read {first_value} but {second} read {second_value}"
            )
        } else if subject.precedes(first_op, second_op) {
            format!(
                "{first} read {first_value} and then {second} read {second_value}, with no write in between"
            )
        } else {
            format!(
                "concurrent reads of {} differ although no write was in progress: {first} read {first_value} \
                 and {second} read {second_value}",
                renderer.object()
            )
        };
    }
    format!(
        "{} would have to be {first_value} both before and after it was {second_value}",
        renderer.object()
    )
}

/// Finds conflicting updates: the number of compare-and-sets that replaced a value exceeds the number of
/// times that the value can have been set.
pub(crate) fn find_conflicting_updates(subject: &Subject<'_>, ids: &[OperationId]) -> Vec<Candidate> {
    let renderer = Renderer::new(subject);
    let mut by_value: SortedMap<&Value, Vec<OperationId>> = SortedMap::new();
    for id in observers(subject, ids, ObserverKind::CompareAndSet) {
        if let Some(value) = subject.observed_value(id)
            && subject.state_after(id).is_not(value)
        {
            by_value.entry(value).or_default().push(id);
        }
    }
    for (value, mut winners) in by_value {
        let occurrences = subject.writers(value).len() + usize::from(subject.initial() == value);
        if occurrences == 0 || winners.len() <= occurrences || occurrences > MAX_LISTED_WRITERS {
            continue;
        }
        winners.truncate(occurrences + 1);
        let headline = if let [a, b] = winners.as_slice() {
            format!(
                "{} and {}, but {} had the value {value} only once",
                renderer.operation(*a),
                renderer.operation(*b),
                renderer.object()
            )
        } else {
            let (successes, occurrences_text) = (winners.len(), format_occurrences(occurrences));
            match subject.model() {
                Model::LeaderRegister => {
                    format!(
                        "{value} resigned {} but became leader only {occurrences_text}",
                        format_occurrences(successes)
                    )
                }
                _ => format!(
                    "{successes} CAS operations from {value} succeeded, but {} had that value only {occurrences_text}",
                    renderer.object()
                ),
            }
        };
        let mut sentences: Vec<Vec<Fact>> = winners.iter().map(|&id| vec![Fact::Did(id)]).collect();
        sentences.push(vec![writers_fact(subject, value, None)]);
        sentences.push(vec![Fact::TooManyWinners { value: value.clone(), winners }]);
        return vec![Candidate { kind: AnomalyKind::DoubleWinner, headline, sentences }];
    }
    Vec::new()
}
