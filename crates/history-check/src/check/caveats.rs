//! Caveats for verdicts that depend on how a result was interpreted.

use anachron_checker::{CheckOptions, HistoryVerdict, Model, Subhistory, VerdictKind, partition};
use anachron_formats::{Note, Parsed};
use anachron_history::{History, Record};
use anachron_report::notice::Notice;
use anachron_report::number::count;
use anachron_vocabulary::{Diagnostic, Operation, Outcome, Reply, Step, Value};

use super::analysis::Deadline;
use super::dependence::OtherReading;
use super::hints::is_blind_update;
use super::{Checker, Error, Setting, Syntax};
use crate::stream::memory::can_copy;

/// Tests whether the history is linearizable only because unexplained CAS failures count as not executed. Returns `None` if
/// the verdict does not depend on that.
pub(super) fn failed_cas(
    parsed: &Parsed,
    options: &CheckOptions,
    verdict: &HistoryVerdict,
    deadline: &Deadline<'_>,
) -> Option<OtherReading> {
    let failed = parsed
        .notes
        .iter()
        .find_map(|note| if let Note::FailedCas(ids) = note { Some(ids) } else { None })?;
    if verdict.kind() != VerdictKind::Linearizable {
        return None;
    }
    let checks = deadline.optional_checks("checking the failed compare-and-sets");
    checks.remaining()?;
    if !can_copy(&parsed.history, deadline.memory()) {
        return Some(OtherReading::Undecided);
    }
    let objects = partition(&parsed.history, options).ok()?;
    let mut is_observed = vec![false; parsed.history.records.len()];
    for id in failed {
        is_observed[id.index()] = true;
    }
    let is_violated = |(object, known): (&Subhistory<'_>, _)| {
        checks.remaining().is_some()
            && checks.run(|budget| object.check_with_rejections(known, &|id| is_observed[id.index()], budget))
                == VerdictKind::NotLinearizable
    };
    objects.iter().zip(&verdict.parts).any(is_violated).then_some(OtherReading::Violates)
}

/// Counts the acquires that returned a fencing token.
pub(super) fn count_fencing_tokens(history: &History) -> u64 {
    let has_token = |record: &&Record| {
        matches!(
            (&record.operation, &record.outcome),
            (Operation::Acquire, Outcome::Ok(Reply::Value(_)))
                | (Operation::AcquireAs(_), Outcome::Ok(Reply::Value(Value::Integer(_))))
        )
    };
    history.records.iter().filter(has_token).count() as u64
}

/// Returns a caveat if the model ignores fencing tokens that the history contains.
pub(super) fn ignored_fencing_tokens(tokens: u64, model: Model, syntax: Syntax) -> Option<Notice> {
    (tokens > 0 && model != Model::FencingLock).then(|| {
        let (tokens, setting) =
            (count(tokens, "token"), syntax.quote(Setting::Model, Model::FencingLock.name()));
        Notice::note("ignored-tokens", format!("ignored {tokens} returned by `acquire`"))
            .with_hint(format!("pass {setting} to check fencing tokens"))
    })
}

/// Returns a caveat if the initial value is one that the file's conventions suggest, and no other note states it.
pub(super) fn assumed_initial(parsed: &Parsed, options: &CheckOptions, syntax: Syntax) -> Option<Notice> {
    let is_stated = parsed.notes.iter().any(|note| matches!(note, Note::Bank | Note::Plume | Note::Log));
    (options.initial != options.model.default_initial() && !is_stated).then(|| {
        Notice::note("assumed-initial", format!("assumed the initial value {}", options.initial))
            .with_hint(format!("set another with {}", syntax.quote(Setting::Initial, "")))
    })
}

/// Returns a caveat if no successful operation depends on the state, so that any system would pass.
pub(super) fn never_observed(history: &History) -> Option<Notice> {
    let observes = |record: &Record| match (&record.operation, &record.outcome) {
        (_, Outcome::Failed | Outcome::Unknown) => false,
        (Operation::Transaction(steps), _) => steps.iter().any(|step| matches!(step, Step::Read(_))),
        _ => !is_blind_update(record),
    };
    (!history.records.iter().any(observes)).then(|| {
        Notice::note("never-observed", "no operation observed the state, so lost updates cannot be detected")
            .with_hint("add reads to the test")
    })
}

/// Rejects a history whose results were read in a way that contradicts the chosen model.
pub(super) fn require_compatible_reading(parsed: &Parsed, checker: &Checker) -> Result<(), Error> {
    if let (Some(initial), None, "textbook") = (&parsed.initial_hint, &checker.initial, parsed.format_name())
    {
        let model = checker.resolve_model(parsed)?;
        if checker.clone().initial(initial.clone()).validate_initial(model).is_err() {
            return Err(Error::InvalidInitial(
                Diagnostic::new(format!("the `{model}` model cannot start with {initial}")).with_hint(
                    "instead of `initially`, write the operations that lead to \
                 that state",
                ),
            ));
        }
    }
    match checker.model {
        Some(Model::FencingLock)
            if parsed.notes.contains(&Note::OneAndZero) && count_fencing_tokens(&parsed.history) == 0 =>
        {
            Err(Error::Model(
                Diagnostic::new(
                    "the results 1 and 0 were read as booleans, so there are no fencing tokens to check",
                )
                .with_hint("read the history with `Checker::input_options`"),
            ))
        }
        Some(model @ Model::KeyValue) if parsed.notes.contains(&Note::Log) => Err(Error::Model(
            Diagnostic::new(format!(
                "the history was read as a log with offsets, which the `{model}` model does not describe"
            ))
            .with_hint(format!("omit {}", checker.syntax.quote(Setting::Model, ""))),
        )),
        _ => Ok(()),
    }
}
