//! Says what the operations that a core leaves out can have done.

use anachron_vocabulary::{Operation, OperationId, Outcome, Reply};

use crate::explain::others::{OthersFact, left_out};
use crate::explain::words::{Voice, alternatives, count_of, sequence, these_operations};
use crate::proof::Held;
use crate::{CoreOperation, Kept, Start};

/// So many values are named.
const NAMED_VALUES: usize = 8;

impl OthersFact {
    /// Says the fact.
    pub(crate) fn say(&self, voice: &Voice<'_>) -> String {
        match self {
            Self::OthersAct { core, others } => {
                let (once, placed): (Vec<_>, Vec<_>) =
                    core.iter().partition(|kept| kept.kept == Kept::AsUnknown);
                let marks = |some: &[&CoreOperation]| {
                    voice.marks(&some.iter().map(|kept| kept.id).collect::<Vec<_>>())
                };
                let once = match once.as_slice() {
                    [] => String::new(),
                    some => format!(" (but {} at most once)", marks(some)),
                };
                format!(
                    "Allow the other {others} to take effect any number of times while in progress{once}. \
                     Even then, {} cannot be linearized.",
                    marks(&placed),
                    others = count_of(*others, "operation")
                )
            }
            Self::CanHold(moment) => {
                let cases: Vec<String> = moment
                    .with
                    .iter()
                    .map(|(as_well, held)| match as_well.as_slice() {
                        [] => said(voice, held),
                        ids => format!("{} if {} had also taken effect", said(voice, held), voice.marks(ids)),
                    })
                    .collect();
                format!(
                    "When {} returned, {} could only be {}.",
                    voice.mark(moment.returned),
                    voice.object(),
                    sequence(&cases, "; or ")
                )
            }
            Self::CannotBePlaced { moment, met } => {
                let since = if *met == 0 { "Until" } else { "From then until" };
                format!(
                    "{since} {} returned, {} could only be {}, {}. This holds regardless of the other \
                     operations.",
                    voice.mark(moment.returned),
                    voice.object(),
                    said(voice, &moment.without),
                    found(voice, moment.returned),
                )
            }
            Self::Verified(core) => {
                let (count, others) = (core.operations.len(), left_out(voice.subject, &core.operations));
                let (these, total) = (these_operations(count), count + others);
                let others = count_of(others, "operation");
                match core.start {
                    Start::Initial => format!(
                        "The other {others} cannot change this: a linearization of all {total} would imply \
                         a linearization of {these}."
                    ),
                    Start::WithOthers | Start::Any => {
                        format!(
                            "Regardless of the other {others}, {these} cannot be linearized. `anachron \
                             verify` can confirm this."
                        )
                    }
                }
            }
        }
    }
}

/// Values, as a choice.
fn said(voice: &Voice<'_>, held: &[Held]) -> String {
    if held.len() > NAMED_VALUES {
        return format!("one of {} values", held.len());
    }
    let one = |held: &Held| match held {
        Held::This(value) => voice.held(value),
        Held::OtherText => "a string that none of these operations observed".to_owned(),
        Held::Other => "a value that none of these operations observed".to_owned(),
    };
    alternatives(&held.iter().map(one).collect::<Vec<_>>())
}

/// What an operation found instead.
fn found(voice: &Voice<'_>, id: OperationId) -> String {
    let record = voice.subject.record(id);
    let client = voice.client(id);
    match (&record.operation, &record.outcome) {
        (Operation::Read, Outcome::Ok(Reply::Value(value))) => {
            format!("but {client} read {}", voice.held(value))
        }
        (Operation::CompareAndSet { expected, .. }, Outcome::Ok(Reply::Answer(false))) => {
            format!("but {client} observed that it was not {}", voice.held(expected))
        }
        (Operation::CompareAndSet { expected, .. }, _) => {
            format!("but {client} observed {}", voice.held(expected))
        }
        (Operation::Claim(_), Outcome::Ok(Reply::Answer(false))) => {
            format!("but {client}'s claim was rejected as if another candidate were leader")
        }
        (Operation::Claim(_), _) => format!("but {client}'s claim succeeded"),
        (Operation::Resign(_), Outcome::Ok(Reply::Answer(false))) => {
            format!("but {client}'s resignation was rejected")
        }
        (Operation::Resign(_), _) => format!("but {client}'s resignation succeeded"),
        (Operation::Append(_), _) => format!("but {client}'s append succeeded"),
        _ => format!("which contradicts the result of {client}'s operation"),
    }
}
