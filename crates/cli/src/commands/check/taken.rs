//! Says where a verdict hangs on how an answer was taken.

use anachron_checker::{CheckOptions, Decision, Judgement, Model};
use anachron_history::format::observe_failed_cas;
use anachron_history::{History, Note, Parsed};
use anachron_report::number::count;
use anachron_vocabulary::{Operation, Outcome, Reply};

use super::super::deadline::Deadline;

/// What to say if the history is only linearizable because compare-and-sets that failed without a reason count as not done.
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
        "a cas that failed without a reason counts as not done. If it means that the value was another one, the history is not \
         linearizable: `--failed-cas observed` shows why"
            .to_owned()
    })
}

/// How many fencing tokens the acquires of a history were answered.
pub(super) fn tokens(history: &History) -> u64 {
    let has_token = |record: &&anachron_history::Record| {
        record.operation == Operation::Acquire && matches!(record.outcome, Outcome::Ok(Reply::Value(_)))
    };
    history.records.iter().filter(has_token).count() as u64
}

/// What to say of tokens that the model doesn't know.
pub(super) fn unjudged_tokens(tokens: u64, model: Model) -> Option<String> {
    (tokens > 0 && model != Model::FencingLock).then(|| {
        format!("not judged: {} of its acquires; `--model fencing-lock` judges them", count(tokens, "token"))
    })
}
