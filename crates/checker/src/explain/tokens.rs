//! Explains fencing tokens that do not grow from grant to grant.
//!
//! ```text
//! A acquires L (token 7) ├──┤   B acquires L (token 6) ├──┤     token regression
//! ```
//!
//! A resource refuses clients with a smaller token than one that it has seen (Kleppmann 2016). That works only if
//! tokens grow in the order of the grants, and two operations are enough to show that they do not. A release that
//! names a token comes after the grant of this token and before any greater one.

use anachron_vocabulary::{Operation, OperationId, Outcome, Reply, Value};

use super::fact::Fact;
use super::subject::Subject;
use super::words::Voice;
use super::{AnomalyKind, Candidate};
use crate::{CoreOperation, Model};

/// The token that an operation shows, and whether it gives it back.
pub(super) fn token(subject: &Subject<'_>, id: OperationId) -> Option<(i64, bool)> {
    let record = subject.record(id);
    match (&record.operation, &record.outcome) {
        (Operation::Acquire, Outcome::Ok(Reply::Value(Value::Integer(token)))) => Some((*token, false)),
        (Operation::ReleaseToken(token), Outcome::Ok(_)) => Some((*token, true)),
        _ => None,
    }
}

/// The re-check of [`Fact::TokensFall`].
pub(crate) fn fall(subject: &Subject<'_>, first: OperationId, second: OperationId) -> bool {
    let (Some(one), Some(other)) = (token(subject, first), token(subject, second)) else { return false };
    subject.model() == Model::FencingLock
        && first != second
        && (one == other || (one > other && subject.precedes(first, second)))
}

/// Token regression.
pub(crate) fn regression(subject: &Subject<'_>, core: &[CoreOperation]) -> Vec<Candidate> {
    let voice = Voice::new(subject);
    let mut ids: Vec<OperationId> =
        core.iter().map(|kept| kept.id).filter(|&id| token(subject, id).is_some()).collect();
    anachron_sorted::by_key(&mut ids, |&id| (subject.record(id).call, id));
    for &second in &ids {
        let Some(&first) = ids.iter().find(|&&first| fall(subject, first, second)) else { continue };
        let mut later = vec![Fact::Did(second)];
        if subject.precedes(first, second) {
            later.push(Fact::FinishedBefore { earlier: first, later: second });
        }
        let headline = format!(
            "{} and {}, but fencing tokens must be unique and increasing",
            voice.did(first),
            voice.did(second)
        );
        let sentences = vec![vec![Fact::Did(first)], later, vec![Fact::TokensFall { first, second }]];
        return vec![Candidate { kind: AnomalyKind::TokenRegression, headline, sentences }];
    }
    Vec::new()
}

/// True if no operation before the end of the release can have been granted the token that it names.
pub(crate) fn is_never_granted(subject: &Subject<'_>, release: OperationId) -> bool {
    let Operation::ReleaseToken(wanted) = subject.record(release).operation else { return false };
    let grants = |id: OperationId| {
        subject.record(id).operation == Operation::Acquire
            && token(subject, id).is_none_or(|(token, _)| token == wanted)
            && !subject.precedes(release, id)
    };
    subject.owns(release) && subject.is_ok(release) && !subject.possible().any(grants)
}

/// Release without hold, by a token that was never granted.
pub(crate) fn never_granted(subject: &Subject<'_>, core: &[CoreOperation]) -> Vec<Candidate> {
    let release = core.iter().map(|kept| kept.id).find(|&id| is_never_granted(subject, id));
    let story = |release| Candidate {
        kind: AnomalyKind::ReleaseWithoutHold,
        headline: format!("{}, but that token had not been granted", Voice::new(subject).did(release)),
        sentences: vec![vec![Fact::Did(release)], vec![Fact::NeverGranted(release)]],
    };
    release.map(story).into_iter().collect()
}
