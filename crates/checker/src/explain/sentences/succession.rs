//! Sentences about pairs of operations that cannot be ordered.

use anachron_vocabulary::{OperationId, Value};

use crate::Model;
use crate::explain::fact::{SuccessionFact, Transition};
use crate::explain::render::Renderer;
use crate::explain::subject::Observed;
use crate::explain::succession::{claimed_leader, precedes};

impl SuccessionFact {
    /// Formats the fact as text.
    pub(crate) fn describe(&self, renderer: &Renderer<'_>) -> String {
        match self {
            Self::CannotFollow { first, second, lack: transition } => {
                let (first_label, second_label) = (renderer.point(*first), renderer.label(*second));
                let is_ordered = precedes(renderer.subject, *first, *second);
                let at = first.map_or_else(|| "initially".to_owned(), |_| format!("after {first_label}"));
                let between = first.map_or_else(
                    || format!("before {second_label}"),
                    |_| format!("between {first_label} and {second_label}"),
                );
                let premise =
                    describe_transition(renderer, transition, [&between, &second_label, &at], is_ordered);
                let suppose = if is_ordered {
                    String::new()
                } else {
                    format!("Suppose that {first_label} precedes {second_label}. ")
                };
                format!("{suppose}{premise}. But {}.", describe_observation(renderer, *second))
            }
            Self::NeitherFirst { one: first, other: second } => {
                let (first_label, second_label) = (renderer.point(*first), renderer.label(*second));
                if precedes(renderer.subject, *first, *second) {
                    format!("So {second_label} cannot be linearized.")
                } else {
                    format!("So {first_label} and {second_label} cannot be linearized in either order.")
                }
            }
        }
    }
}

/// States what must hold at the second operation, given that the transition cannot occur.
fn describe_transition(
    renderer: &Renderer<'_>,
    transition: &Transition,
    [between, second, at]: [&str; 3],
    is_ordered: bool,
) -> String {
    let object = renderer.object();
    let is_leader_register = renderer.subject.model() == Model::LeaderRegister;
    let verb = |indicative: &'static str, conditional: &'static str| {
        if is_ordered { indicative } else { conditional }
    };
    match transition {
        Transition::TakeAway(Value::Null) if is_leader_register => format!(
            "There is no leader {at}, and no claim can succeed {between}, so there {} no leader at {second}",
            verb("is", "would be")
        ),
        Transition::TakeAway(leader) if is_leader_register => format!(
            "{leader} cannot have resigned {between}, so it {} leader at {second}",
            verb("is still", "would still be")
        ),
        Transition::TakeAway(value) => format!(
            "{object} is {value} {at}, and no operation can overwrite it {between}, so it {} {value} at {second}",
            verb("is still", "would still be")
        ),
        Transition::Make(Value::Null) if is_leader_register => format!(
            "There is a leader {at}, and it cannot have resigned {between}, so there {} a leader at {second}",
            verb("is", "would be")
        ),
        Transition::Make(leader) if is_leader_register => format!(
            "{leader} is not leader {at} and cannot become leader {between}, so it {} leader at {second}",
            verb("is not", "would not be")
        ),
        Transition::Make(value) => format!(
            "{object} is not {value} {at}, and no operation can set it to {value} {between}, so it {} \
             {value} at {second}",
            verb("is not", "would not be")
        ),
        Transition::MakeAnother(candidate) => format!(
            "No candidate other than {candidate} is leader {at}, and none can become leader {between}, so \
             none {} leader at {second}",
            verb("is", "would be")
        ),
        Transition::Vacate(candidate) => format!(
            "A candidate other than {candidate} is leader {at} and cannot have resigned {between}, so it {} \
             leader at {second}",
            verb("is still", "would still be")
        ),
    }
}

/// Formats what an operation observed, as a clause.
fn describe_observation(renderer: &Renderer<'_>, id: OperationId) -> String {
    let label = renderer.label(id);
    if let Some(candidate) = claimed_leader(renderer.subject, id) {
        return format!(
            "{label} made {candidate} leader, and a claim succeeds only if no other candidate is leader"
        );
    }
    let is_leader_register = renderer.subject.model() == Model::LeaderRegister;
    match renderer.subject.state_before(id) {
        Observed::Is(Value::Null) if is_leader_register => format!("{label} observed no leader"),
        Observed::Is(leader) if is_leader_register => format!("{label} observed {leader} as leader"),
        Observed::Is(value) => format!("{label} observed {value}"),
        Observed::IsNot(leader) if is_leader_register => {
            format!("the result of {label} implies that {leader} is not leader")
        }
        Observed::IsNot(value) => format!("the result of {label} implies that it is not {value}"),
        Observed::OtherLeader(candidate) => {
            format!("the result of {label} implies that a candidate other than {candidate} is leader")
        }
        Observed::Unknown => format!("{label} observed a different value"),
    }
}
