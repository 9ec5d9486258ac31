//! Caveats for verdicts that depend on how a result was interpreted.

use anachron_checker::{CheckOptions, HistoryVerdict, Model, Subhistory, VerdictKind, partition};
use anachron_formats::{Notation, Parsed, Workload};
use anachron_history::{History, Record, is_observer};
use anachron_report::notice::Notice;
use anachron_report::number::count;
use anachron_vocabulary::{Diagnostic, Operation, Outcome, Reply, Step, Value};

use super::analysis::Deadline;
use super::hints::is_blind_update;
use super::{Checker, Error, Setting, Syntax};
use crate::stream::memory::can_copy;

/// Returns a caveat if the history is linearizable only because compare-and-sets that failed without a reason count as not executed.
pub(super) fn failed_cas(
    parsed: &Parsed,
    options: &CheckOptions,
    verdict: &HistoryVerdict,
    deadline: &Deadline<'_>,
    syntax: Syntax,
) -> Option<Notice> {
    let failed = &parsed.facts.failed_cas;
    if failed.is_empty() || verdict.kind() != VerdictKind::Linearizable {
        return None;
    }
    let caveat = |consequence: &str, purpose: &str| {
        let text = format!(
            "a compare-and-set that failed without a reason is treated as not executed. If such a failure means that the \
             value did not match, {consequence}"
        );
        Notice::note("failed-cas", text)
            .with_hint(format!("use {} to {purpose}", syntax.quote(Setting::FailedCas, "observed")))
    };
    let checks = deadline.optional_checks("checking the failed compare-and-sets");
    checks.remaining()?;
    if !can_copy(&parsed.history, deadline.memory()) {
        return Some(caveat("there is too little memory to decide the history", "check only that case"));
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
    objects
        .iter()
        .zip(&verdict.parts)
        .any(is_violated)
        .then(|| caveat("the history is not linearizable", "see the counterexample"))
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
    let is_stated = matches!(parsed.facts.workload, Workload::Bank | Workload::Log)
        || parsed.facts.notation == Notation::Plume;
    (options.initial != options.model.default_initial() && !is_stated).then(|| {
        Notice::note("assumed-initial", format!("assumed the initial value {}", options.initial))
            .with_hint(format!("set another with {}", syntax.quote(Setting::Initial, "")))
    })
}

/// Returns whether an operation has a result that depends on the state.
pub(crate) fn observes(operation: &Operation, outcome: &Outcome) -> bool {
    match (operation, outcome) {
        (_, Outcome::Failed | Outcome::Unknown) => false,
        (Operation::Transaction(_), _) => tries_to_read(operation),
        _ => !is_blind_update(operation, outcome),
    }
}

fn tries_to_read(operation: &Operation) -> bool {
    match operation {
        Operation::Transaction(steps) => steps.iter().any(|step| matches!(step, Step::Read(_))),
        _ => is_observer(operation),
    }
}

fn has_observation(history: &History) -> bool {
    history.records.iter().any(|record| observes(&record.operation, &record.outcome))
}

/// Returns whether clients tried to read and observed nothing, so that any system would pass.
pub(super) fn lacks_successful_read(history: &History) -> bool {
    !has_observation(history) && history.records.iter().any(|record| tries_to_read(&record.operation))
}

/// Returns a caveat if no successful operation depends on the state.
pub(super) fn never_observed(history: &History) -> Option<Notice> {
    (!has_observation(history)).then(|| {
        Notice::note("never-observed", "no operation observed the state, so lost updates cannot be detected")
            .with_hint("add reads to the test")
    })
}

/// Rejects a history whose results were read in a way that contradicts the chosen model.
pub(super) fn require_compatible_reading(parsed: &Parsed, checker: &Checker) -> Result<(), Error> {
    if let (Some(initial), None, Notation::Textbook) =
        (&parsed.initial_hint, &checker.initial, parsed.facts.notation)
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
            if parsed.facts.has_lock_booleans && count_fencing_tokens(&parsed.history) == 0 =>
        {
            Err(Error::Model(
                Diagnostic::new(
                    "the results 1 and 0 were read as booleans, so there are no fencing tokens to check",
                )
                .with_hint("read the history with `Checker::input_options`"),
            ))
        }
        Some(model @ Model::KeyValue) if parsed.facts.workload == Workload::Log => Err(Error::Model(
            Diagnostic::new(format!(
                "the history was read as a log with offsets, which the `{model}` model does not describe"
            ))
            .with_hint(format!("omit {}", checker.syntax.quote(Setting::Model, ""))),
        )),
        _ => Ok(()),
    }
}
