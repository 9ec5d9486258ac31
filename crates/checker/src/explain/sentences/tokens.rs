//! Says that fencing tokens are in the wrong order.

use anachron_vocabulary::OperationId;

use crate::explain::tokens::token;
use crate::explain::words::Voice;

/// `Fact::TokensFall` in words.
pub(crate) fn say(voice: &Voice<'_>, first: OperationId, second: OperationId) -> String {
    let (one, other) = (token(voice.subject, first), token(voice.subject, second));
    let (Some((greater, gives_back)), Some((smaller, _))) = (one, other) else { return String::new() };
    let (a, b) = (voice.mark(first), voice.mark(second));
    let rule = match (one == other, gives_back) {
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

/// [`Fact::NeverGranted`](crate::explain::Fact::NeverGranted) in words.
pub(crate) fn say_never_granted(voice: &Voice<'_>, release: OperationId) -> String {
    format!(
        "No acquire of {} could have been granted the token that {} released.",
        voice.object(),
        voice.mark(release)
    )
}
