//! Explains reads of a counter or a string whose counterexample omits the updates that built the value.
//!
//! ```text
//! Impossible value: c1 read 2703, which is 1 more than the highest possible value
//! ```
//!
//! The verifier checks these arguments (`proof/sums.rs`, `proof/splits.rs` and `proof/characters.rs`).

use anachron_sorted::SortedMap;
use anachron_vocabulary::{Operation, OperationId, Outcome, Reply, Value};

use super::appends::{Split, appends_by_suffix, split_read};
use super::explanation::{Explanation, Sentence, all_hold};
use super::fact::{Fact, Quantity};
use super::kind::AnomalyKind;
use super::omitted::{MAX_LISTED, is_verified};
use super::render::{Renderer, count_of, format_occurrences, list};
use super::subject::{Subject, value_text};
use crate::proof::{
    MAX_EFFORT, SumWindow, find_miscount, is_append_violation, miscounted_characters, verify_sums,
};
use crate::{CheckOptions, Counterexample, CounterexampleOperation, Model, OperationForm, Start};

/// Returns `None` unless `operations`, in call order, are a counterexample by one of those arguments.
pub(super) fn explain(subject: &Subject<'_>, operations: &[CounterexampleOperation]) -> Option<Explanation> {
    let counterexample = Counterexample {
        operations: operations.to_vec(),
        start: Start::WithOthers,
        ..Counterexample::default()
    };
    let mut numbered: Vec<OperationId> = operations.iter().map(|entry| entry.id).collect();
    let mut window = None;
    if subject.model() == Model::Counter {
        let options = CheckOptions::new(Model::Counter).initial(subject.initial().clone());
        let records = subject.records();
        let SumWindow { in_flight, .. } =
            window.insert(verify_sums(&records, &options, operations, MAX_EFFORT).ok()?);
        if in_flight.len() <= MAX_LISTED {
            numbered.extend(in_flight.iter().map(|&(id, _)| id));
        }
    }
    anachron_sorted::by_key(&mut numbered, |&id| subject.call_order(id));
    numbered.dedup();
    // Reports mark the last operation as the anomaly, which must be the read.
    let has_result = |id: &OperationId| matches!(subject.record(*id).outcome, Outcome::Ok(Reply::Value(_)));
    let reads = operations.iter().map(|entry| entry.id).filter(has_result);
    let anomalous = reads.max_by_key(|&id| subject.record(id).returned())?;
    numbered.retain(|&id| id != anomalous);
    numbered.push(anomalous);
    let renderer = Renderer::numbered(subject, &numbered);
    let argument = match window {
        Some(window) => describe_sums(&renderer, window)?,
        None => describe_appends(&renderer, &numbered)
            .or_else(|| describe_miscount(&renderer, operations, &numbered))
            .filter(|_| is_verified(subject, &counterexample))?,
    };
    Some(argument.conclude(counterexample, numbered))
}

/// Explains two reads of a string, in call order, that only an overwrite between them could reconcile.
pub(super) fn explain_diverging_reads(
    subject: &Subject<'_>,
    operations: &[CounterexampleOperation],
) -> Option<Explanation> {
    let &[CounterexampleOperation { id: first, .. }, CounterexampleOperation { id: second, .. }] = operations
    else {
        return None;
    };
    let earlier = value_text(subject.observed_value(first)?);
    let later = value_text(subject.observed_value(second)?);
    let records = subject.records();
    let are_reads = [first, second].iter().all(|&id| subject.record(id).operation == Operation::Read);
    if !are_reads || !is_append_violation(&records, &CheckOptions::new(subject.model()), operations) {
        return None;
    }
    let renderer = Renderer::numbered(subject, &[first, second]);
    let mut facts = vec![Fact::Did(second)];
    let (kind, problem) = if earlier.starts_with(&later) {
        facts.push(Fact::FinishedBefore { earlier: first, later: second });
        (AnomalyKind::StaleRead, "the later result is shorter")
    } else {
        (AnomalyKind::AppendFork, "neither is a prefix of the other")
    };
    let argument = Argument {
        kind,
        headline: format!("{} and {}, but {problem}", renderer.operation(first), renderer.operation(second)),
        sentences: vec![step(&renderer, vec![Fact::Did(first)]), step(&renderer, facts)],
        conclusion: format!(
            "Only appends can have changed {} between these reads, so the later result must extend the earlier one.",
            renderer.object()
        ),
    };
    let counterexample =
        Counterexample { operations: operations.to_vec(), start: Start::Any, ..Counterexample::default() };
    Some(argument.conclude(counterexample, vec![first, second]))
}

struct Argument {
    kind: AnomalyKind,
    headline: String,
    sentences: Vec<Sentence>,
    conclusion: String,
}

impl Argument {
    fn conclude(self, counterexample: Counterexample, numbered: Vec<OperationId>) -> Explanation {
        let Self { kind, headline, mut sentences, conclusion } = self;
        sentences.push(Sentence { facts: vec![Fact::Verified(counterexample)], text: conclusion });
        Explanation::new(kind, headline, sentences, numbered)
    }
}

fn step(renderer: &Renderer<'_>, facts: Vec<Fact>) -> Sentence {
    Sentence { text: renderer.describe_step(&facts), facts }
}

/// Lists the increments in flight until `last` returned, or counts them by amount if there are many.
fn describe_in_flight(
    renderer: &Renderer<'_>,
    mut in_flight: Vec<(OperationId, i128)>,
    last: OperationId,
) -> Sentence {
    let subject = renderer.subject;
    anachron_sorted::by_key(&mut in_flight, |&(id, _)| subject.call_order(id));
    let mut facts = vec![Fact::Did(last)];
    let items: Vec<String> = if in_flight.len() <= MAX_LISTED {
        facts.extend(in_flight.iter().map(|&(id, _)| Fact::Did(id)));
        in_flight.iter().map(|&(id, amount)| format!("{} ({amount:+})", renderer.label(id))).collect()
    } else {
        let by_amount = SortedMap::grouped(in_flight.iter().map(|&(id, amount)| (amount, id)));
        by_amount
            .iter()
            .map(|(amount, ids)| format!("{amount:+} ({})", format_occurrences(ids.len())))
            .collect()
    };
    let others = match in_flight.len() {
        0 => "no other increment was in flight".to_owned(),
        1 => format!("the only other increment in flight was {}", items[0]),
        _ => format!("the only other increments in flight were {}", list(&items)),
    };
    Sentence { facts, text: format!("From then until {} returned, {others}.", renderer.label(last)) }
}

/// Names the faults that would put a counter above or below its possible values.
fn describe_gap(subject: &Subject<'_>, is_surplus: bool) -> String {
    let extra: &str = "duplicated or invented";
    let missing: &str = "lost or late";
    let increment: &str = if is_surplus { extra } else { missing };
    let decrement: &str = if is_surplus { missing } else { extra };
    let has_sign =
        |sign: i128| subject.non_failed().any(|id| Quantity::Count.delta(subject, id)[0].signum() == sign);
    let updates: String = match (has_sign(1), has_sign(-1)) {
        (true, true) => format!("{increment} increments, or {decrement} decrements"),
        (true, false) => format!("{increment} increments"),
        (false, true) => format!("{decrement} decrements"),
        (false, false) => "an invented update".to_owned(),
    };
    format!("The gap suggests {updates}")
}

fn describe_sums(renderer: &Renderer<'_>, window: SumWindow) -> Option<Argument> {
    let subject = renderer.subject;
    let SumWindow { earlier, base, observations, in_flight } = window;
    let last = *observations.iter().max_by_key(|&&id| subject.record(id).returned())?;
    let object = renderer.object();
    let first = renderer.label(observations[0]);
    let mut sentences: Vec<Sentence> =
        observations.iter().map(|&id| step(renderer, vec![Fact::Did(id)])).collect();
    let before = match earlier {
        0 => format!("No increment returned before {first} started, and {object} was initially {base}."),
        _ => format!(
            "Before {first} started, {} had returned, which alone would bring {object} to {base}.",
            count_of(earlier, "increment")
        ),
    };
    sentences.push(Sentence { facts: vec![Fact::Did(observations[0])], text: before });
    let need = |id: OperationId| {
        Quantity::Count.min_after(subject, id) - Quantity::Count.delta(subject, id)[0] - base
    };
    let needs: Vec<String> =
        observations.iter().map(|&id| format!("{:+} before {}", need(id), renderer.label(id))).collect();
    let sums = in_flight
        .iter()
        .fold([0, 0], |[low, high], &(_, amount)| [low + amount.min(0), high + amount.max(0)]);
    sentences.push(describe_in_flight(renderer, in_flight, last));
    let (comparison, reason) = match observations[..] {
        [only] if need(only) > sums[1] => (
            format!("is {} more than the highest possible value", need(only) - sums[1]),
            format!("at most {:+} is possible. {}", sums[1], describe_gap(subject, true)),
        ),
        [only] if need(only) < sums[0] => (
            format!("is {} less than the lowest possible value", sums[0] - need(only)),
            format!("the least possible is {:+}. {}", sums[0], describe_gap(subject, false)),
        ),
        _ => (
            "the increments in flight cannot explain".to_owned(),
            "no order of these operations that respects real time gives that".to_owned(),
        ),
    };
    Some(Argument {
        kind: AnomalyKind::ImpossibleValue,
        headline: format!("{}, which {comparison}", renderer.operation(last)),
        sentences,
        conclusion: format!("So {object} needs a further change of {}, but {reason}.", list(&needs)),
    })
}

/// Describes a read that lacks an append, or has two in the opposite of their real-time order.
fn describe_appends(renderer: &Renderer<'_>, ids: &[OperationId]) -> Option<Argument> {
    let subject = renderer.subject;
    let read = *ids.iter().find(|&&id| matches!(subject.record(id).outcome, Outcome::Ok(Reply::Value(_))))?;
    let appends = ids.iter().filter_map(|&id| match &subject.record(id).operation {
        Operation::Append(Value::Text(suffix)) => Some((id, &**suffix)),
        _ => None,
    });
    let Split::Unique(pieces) = split_read(subject, read) else { return None };
    let position = |suffix: &str| pieces[1..].iter().position(|piece| piece == suffix);
    let is_unique =
        |suffix: &str| appends_by_suffix(subject, read).get(suffix).is_some_and(|ids| ids.len() == 1);
    let (kind, problem, mut facts, conclusion) = match appends.collect::<Vec<_>>()[..] {
        [(append, suffix)] if !suffix.is_empty() && position(suffix).is_none() => {
            let extends = |other| match split_read(subject, other) {
                Split::Unique(later) => {
                    later.starts_with(&pieces) && later.iter().any(|piece| piece == suffix)
                }
                Split::Impossible | Split::Ambiguous => false,
            };
            let quoted = renderer.quoted(suffix);
            let facts = vec![
                vec![Fact::Did(append)],
                vec![Fact::Did(read), Fact::FinishedBefore { earlier: append, later: read }],
                vec![Fact::NothingReplaced { append, read }],
            ];
            let problem = format!("is missing the acknowledged append of {quoted}");
            (
                subject.missed_append(read, extends),
                problem,
                facts,
                format!("But {quoted} is not one of those appends."),
            )
        }
        [(earlier, late), (later, early)]
            if position(early)? < position(late)? && is_unique(early) && is_unique(late) =>
        {
            let order = format!("has {} before {}", renderer.quoted(early), renderer.quoted(late));
            let facts = vec![
                vec![Fact::Did(earlier)],
                vec![Fact::Did(later), Fact::FinishedBefore { earlier, later }],
                vec![Fact::Did(read)],
            ];
            let problem = format!("{order}, against the real-time order of the appends");
            (
                AnomalyKind::OutOfOrder,
                problem,
                facts,
                format!("That {order}, and no other operation could have appended either."),
            )
        }
        _ => return None,
    };
    if !all_hold(subject, facts.iter()) {
        return None;
    }
    facts.push(vec![Fact::OneCut { read, pieces }]);
    Some(Argument {
        kind,
        headline: format!("{}, which {problem}", renderer.operation(read)),
        sentences: facts.into_iter().map(|facts| step(renderer, facts)).collect(),
        conclusion,
    })
}

/// Describes a read with too many or too few copies of a character. A weakened append is known to be the duplicate, and is left to
/// the detectors, which name it.
fn describe_miscount(
    renderer: &Renderer<'_>,
    operations: &[CounterexampleOperation],
    ids: &[OperationId],
) -> Option<Argument> {
    let subject = renderer.subject;
    let &[append, read] = ids else { return None };
    if subject.model() != Model::KeyValue
        || operations.iter().any(|entry| entry.kept != OperationForm::AsItWas)
    {
        return None;
    }
    let options = CheckOptions::new(Model::KeyValue).initial(subject.initial().clone());
    let records = subject.records();
    let (character, copies) = find_miscount(&records, &options, operations)?;
    let label = renderer.label(read);
    let quoted = renderer.quoted(&character.to_string());
    let (kind, problem, bound) = if copies.read > copies.max {
        (
            AnomalyKind::DuplicateAppend,
            format!("{} too many", copies.read - copies.max),
            format!(
                "had started when {label} returned, it contains {quoted} at most {}",
                format_occurrences(copies.max)
            ),
        )
    } else {
        let catches_up = last_read_before_overwrite(subject)
            .filter(|&last| subject.precedes(read, last))
            .and_then(|last| miscounted_characters(&records, subject.initial(), subject.record(last)))
            .is_some_and(|wrong| wrong.is_empty());
        (
            if catches_up { AnomalyKind::StaleRead } else { AnomalyKind::LostAppend },
            format!("{} too few", copies.min - copies.read),
            format!(
                "had returned before {label} started, it contains {quoted} at least {}",
                format_occurrences(copies.min)
            ),
        )
    };
    let found = format_occurrences(copies.read);
    Some(Argument {
        kind,
        headline: format!("{}, which contains {quoted} {found}: {problem}", renderer.operation(read)),
        sentences: vec![step(renderer, vec![Fact::Did(append)]), step(renderer, vec![Fact::Did(read)])],
        conclusion: format!(
            "Nothing had overwritten {}. After {} and the other appends that {bound}. But the result contains it {found}.",
            renderer.object(),
            renderer.label(append)
        ),
    })
}

fn last_read_before_overwrite(subject: &Subject<'_>) -> Option<OperationId> {
    let overwrites = subject
        .non_failed()
        .filter(|&id| !matches!(subject.record(id).operation, Operation::Read | Operation::Append(_)));
    let first = overwrites.min_by_key(|&id| subject.record(id).call);
    let reads = subject
        .non_failed()
        .filter(|&id| subject.record(id).operation == Operation::Read && subject.is_ok(id));
    reads
        .filter(|&id| first.is_none_or(|first| subject.precedes(id, first)))
        .max_by_key(|&id| subject.record(id).call)
}
