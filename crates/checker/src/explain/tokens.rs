//! Detectors for fencing tokens that do not increase from one grant to the next, or that are released without
//! having been granted.
//!
//! ```text
//! A acquires L (token 7) ├──┤   B acquires L (token 6) ├──┤     token regression
//! ```
//!
//! A resource rejects clients whose token is smaller than one that it has already seen (Kleppmann 2016). This
//! works only if tokens increase in grant order, and two operations suffice to show that they do not. A
//! release that specifies a token follows the grant of that token and precedes the grant of any greater one.

use anachron_vocabulary::{Operation, OperationId};

use super::candidate::{Candidate, step_after};
use super::fact::Fact;
use super::kind::AnomalyKind;
use super::render::Renderer;
use super::subject::Subject;
use crate::Model;
use crate::operations::token;

/// Checks [`Fact::TokensFall`]: the same token was granted or released twice, or `first` precedes `second` in
/// real time but follows it in token order.
pub(crate) fn is_regression(subject: &Subject<'_>, first: OperationId, second: OperationId) -> bool {
    let (Some(first_token), Some(second_token)) =
        (token(subject.record(first)), token(subject.record(second)))
    else {
        return false;
    };
    subject.model() == Model::FencingLock
        && first != second
        && (first_token == second_token || (first_token > second_token && subject.precedes(first, second)))
}

/// Finds two operations whose tokens are duplicated or decrease.
pub(crate) fn find_regression(subject: &Subject<'_>, ids: &[OperationId]) -> Vec<Candidate> {
    let renderer = Renderer::new(subject);
    let mut ids: Vec<OperationId> =
        ids.iter().copied().filter(|&id| token(subject.record(id)).is_some()).collect();
    anachron_sorted::by_key(&mut ids, |&id| (subject.record(id).call, id));
    for &second in &ids {
        let Some(&first) = ids.iter().find(|&&first| is_regression(subject, first, second)) else { continue };
        let second_step = step_after(subject, Some(first), second);
        let headline = format!(
            "{} and {}, but fencing tokens must be unique and increasing",
            renderer.operation(first),
            renderer.operation(second)
        );
        let sentences = vec![vec![Fact::Did(first)], second_step, vec![Fact::TokensFall { first, second }]];
        return vec![Candidate { kind: AnomalyKind::TokenRegression, headline, sentences }];
    }
    Vec::new()
}

/// Returns whether `release` successfully released a token that no acquire can have been granted before the
/// release returned.
pub(crate) fn is_never_granted(subject: &Subject<'_>, release: OperationId) -> bool {
    let Operation::ReleaseToken(released) = subject.record(release).operation else { return false };
    let may_grant = |id: OperationId| {
        subject.record(id).operation == Operation::Acquire
            && token(subject.record(id)).is_none_or(|(token, _)| token == released)
            && !subject.precedes(release, id)
    };
    subject.includes(release) && subject.is_ok(release) && !subject.non_failed().any(may_grant)
}

/// Finds a release of a token that was never granted.
pub(crate) fn find_unmatched_release(subject: &Subject<'_>, ids: &[OperationId]) -> Vec<Candidate> {
    let release = ids.iter().copied().find(|&id| is_never_granted(subject, id));
    let to_candidate = |release| Candidate {
        kind: AnomalyKind::ReleaseWithoutHold,
        headline: format!(
            "{}, but that token had not been granted",
            Renderer::new(subject).operation(release)
        ),
        sentences: vec![vec![Fact::Did(release)], vec![Fact::NeverGranted(release)]],
    };
    release.map(to_candidate).into_iter().collect()
}
