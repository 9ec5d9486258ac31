//! Says which of two operations can't come after the other.

use anachron_vocabulary::{OperationId, Value};

use crate::Model;
use crate::explain::subject::Seen;
use crate::explain::succession::{Lack, SuccessionFact, comes_before, granted};
use crate::explain::words::Voice;

impl SuccessionFact {
    /// The fact in words.
    pub(crate) fn say(&self, voice: &Voice<'_>) -> String {
        match self {
            Self::CannotFollow { first, second, lack } => {
                let (a, b) = (voice.point(*first), voice.mark(*second));
                let is_certain = comes_before(voice.subject, *first, *second);
                let at = first.map_or_else(|| "initially".to_owned(), |_| format!("after {a}"));
                let between = first.map_or_else(|| format!("before {b}"), |_| format!("between {a} and {b}"));
                let premise = say_lack(voice, lack, [&between, &b, &at], is_certain);
                let suppose =
                    if is_certain { String::new() } else { format!("Suppose that {a} precedes {b}. ") };
                format!("{suppose}{premise}. But {}.", found(voice, *second))
            }
            Self::NeitherFirst { one, other } => {
                let (a, b) = (voice.point(*one), voice.mark(*other));
                if comes_before(voice.subject, *one, *other) {
                    format!("So {b} cannot be linearized.")
                } else {
                    format!("So {a} and {b} cannot be linearized in either order.")
                }
            }
        }
    }
}

/// What is so at the second because nothing changed it.
fn say_lack(voice: &Voice<'_>, lack: &Lack, [between, b, at]: [&str; 3], is_certain: bool) -> String {
    let object = voice.object();
    let is_led = voice.subject.model() == Model::LeaderRegister;
    let verb = |certain: &'static str, supposed: &'static str| if is_certain { certain } else { supposed };
    match lack {
        Lack::TakeAway(Value::Null) if is_led => format!(
            "There is no leader {at}, and no claim can succeed {between}, so there {} no leader at {b}",
            verb("is", "would be")
        ),
        Lack::TakeAway(leader) if is_led => format!(
            "{leader} cannot have resigned {between}, so it {} leader at {b}",
            verb("is still", "would still be")
        ),
        Lack::TakeAway(value) => format!(
            "{object} is {value} {at}, and no operation can overwrite it {between}, so it {} {value} at {b}",
            verb("is still", "would still be")
        ),
        Lack::Make(Value::Null) if is_led => format!(
            "There is a leader {at}, and it cannot have resigned {between}, so there {} a leader at {b}",
            verb("is", "would be")
        ),
        Lack::Make(leader) if is_led => format!(
            "{leader} is not leader {at} and cannot become leader {between}, so it {} leader at {b}",
            verb("is not", "would not be")
        ),
        Lack::Make(value) => format!(
            "{object} is not {value} {at}, and no operation can set it to {value} {between}, so it {} \
             {value} at {b}",
            verb("is not", "would not be")
        ),
        Lack::MakeAnother(candidate) => format!(
            "No candidate other than {candidate} is leader {at}, and none can become leader {between}, so \
             none {} leader at {b}",
            verb("is", "would be")
        ),
        Lack::Vacate(candidate) => format!(
            "A candidate other than {candidate} is leader {at} and cannot have resigned {between}, so it {} \
             leader at {b}",
            verb("is still", "would still be")
        ),
    }
}

/// What an operation found, in a clause.
fn found(voice: &Voice<'_>, id: OperationId) -> String {
    let mark = voice.mark(id);
    if let Some(candidate) = granted(voice.subject, id) {
        return format!(
            "{mark} made {candidate} leader, and a claim succeeds only if no other candidate is leader"
        );
    }
    let is_led = voice.subject.model() == Model::LeaderRegister;
    match voice.subject.before(id) {
        Seen::Is(Value::Null) if is_led => format!("{mark} observed no leader"),
        Seen::Is(leader) if is_led => format!("{mark} observed {leader} as leader"),
        Seen::Is(value) => format!("{mark} observed {value}"),
        Seen::IsNot(leader) if is_led => format!("the result of {mark} implies that {leader} is not leader"),
        Seen::IsNot(value) => format!("the result of {mark} implies that it is not {value}"),
        Seen::AnotherLeads(candidate) => {
            format!("the result of {mark} implies that a candidate other than {candidate} is leader")
        }
        Seen::Nothing => format!("{mark} observed a different value"),
    }
}
