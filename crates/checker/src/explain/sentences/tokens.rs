//! Sentences about fencing tokens.

use anachron_vocabulary::OperationId;

use crate::explain::render::Renderer;
use crate::operations::token;

/// Returns the sentence for a token that decreased or was used twice (`Fact::TokensFall`).
pub(crate) fn describe_regression(
    renderer: &Renderer<'_>,
    first: OperationId,
    second: OperationId,
) -> String {
    let (first_token, second_token) =
        (token(renderer.subject.record(first)), token(renderer.subject.record(second)));
    let (Some((greater, is_release)), Some((smaller, _))) = (first_token, second_token) else {
        return String::new();
    };
    let (a, b) = (renderer.label(first), renderer.label(second));
    let rule = match (first_token == second_token, is_release) {
        (true, false) => {
            format!("{a} and {b} both received token {greater}, but every grant must have a unique token")
        }
        (true, true) => format!("{a} and {b} both released token {greater}, which can be granted only once"),
        _ => format!(
            "Tokens must increase, and each is released before the next is granted. But {a} had token \
             {greater} and the later {b} had token {smaller}"
        ),
    };
    format!("{rule}.")
}

/// Returns the sentence for [`Fact::NeverGranted`](crate::explain::Fact::NeverGranted).
pub(crate) fn describe_never_granted(renderer: &Renderer<'_>, release: OperationId) -> String {
    format!(
        "No acquire of {} could have been granted the token that {} released.",
        renderer.object(),
        renderer.label(release)
    )
}
