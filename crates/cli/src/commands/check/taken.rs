//! Caveats for verdicts that depend on how a result was interpreted.

use anachron_checker::{CheckOptions, Decision, Judgement, Model};
use anachron_history::format::observe_failed_cas;
use anachron_history::{History, Note, Parsed};
use anachron_report::number::count;
use anachron_vocabulary::{Operation, Outcome, Reply};

use super::super::deadline::Deadline;

/// Returns a caveat if the history is linearizable only because unexplained CAS failures count as not executed.
pub(super) fn failed_cas(
    parsed: &Parsed,
    options: &CheckOptions,
    judgement: &Judgement,
    deadline: &Deadline,
) -> Option<String> {
    let has_failed = parsed.notes.iter().any(|note| matches!(note, Note::FailedCas(_)));
    if !has_failed || judgement.decision() != Decision::Linearizable {
        return None;
    }
    let checks = deadline.optional_checks("checking the failed compare-and-sets");
    checks.remaining()?;
    let mut observed = parsed.history.clone();
    if !observe_failed_cas(&mut observed, &parsed.notes) {
        return None;
    }
    let judged = checks.check(&observed, options)?;
    (judged.decision() == Decision::NotLinearizable).then(|| {
        "a compare-and-set that failed without a reason is treated as not executed. If such a failure means that the value did \
         not match, the history is not linearizable; use `--failed-cas observed` to see the counterexample"
            .to_owned()
    })
}

/// Counts the acquires that returned a fencing token.
pub(super) fn tokens(history: &History) -> u64 {
    let has_token = |record: &&anachron_history::Record| {
        record.operation == Operation::Acquire && matches!(record.outcome, Outcome::Ok(Reply::Value(_)))
    };
    history.records.iter().filter(has_token).count() as u64
}

/// Returns a caveat if the model ignores fencing tokens that the history contains.
pub(super) fn unjudged_tokens(tokens: u64, model: Model) -> Option<String> {
    (tokens > 0 && model != Model::FencingLock).then(|| {
        format!(
            "ignored {} returned by `acquire`; pass `--model fencing-lock` to check fencing tokens",
            count(tokens, "token")
        )
    })
}
