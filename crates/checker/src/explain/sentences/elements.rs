//! Sentences about the elements of a collection.

use anachron_vocabulary::{OperationId, Value};

use crate::Model;
use crate::explain::elements::inserted_element;
use crate::explain::fact::ElementFact;
use crate::explain::render::{Renderer, format_occurrences};

impl ElementFact {
    /// Formats the fact as text.
    #[allow(clippy::too_many_lines)] // one match arm per fact
    pub(crate) fn describe(&self, renderer: &Renderer<'_>) -> String {
        let object = renderer.object();
        let label = |id: &OperationId| renderer.label(*id);
        match self {
            Self::Inserts { element, inserts, until } => {
                let by_then =
                    until.map_or_else(String::new, |id| format!(" before {} returned", renderer.label(id)));
                match inserts.as_slice() {
                    [] if until.is_some() => format!("No insertion of {element} had started{by_then}."),
                    [] if let [failed, others @ ..] = &*renderer.subject.failed_insertions(element) => {
                        format!(
                            "At {}, {} tried to insert {element}, but that operation failed and had no effect. {}",
                            renderer.time(renderer.subject.record(*failed).call),
                            renderer.client(*failed),
                            if others.is_empty() {
                                "No other operation tried."
                            } else {
                                "Every other attempt failed too."
                            }
                        )
                    }
                    [] => format!("No operation inserted {element}."),
                    ids => format!("Only {} could have inserted {element}{by_then}.", renderer.labels(ids)),
                }
            }
            Self::AllTaken { element, inserts, takers: removals } => format!(
                "Only {} could have inserted {element}, and {} removed it, so no operation with an unknown \
                 outcome did.",
                renderer.labels(inserts),
                renderer.labels(removals)
            ),
            Self::TooOften { element, takers: observers, times: count, inserts } => {
                match (observers.as_slice(), inserts) {
                    ([observer], 0) => {
                        format!(
                            "So {object} cannot contain {element} at {}, yet that operation found {element} there.",
                            label(observer)
                        )
                    }
                    ([observer], _) => format!(
                        "So {element} can appear at most {}, but the result of {} contains it {}.",
                        format_occurrences(*inserts),
                        label(observer),
                        format_occurrences(*count)
                    ),
                    _ => format!(
                        "So {element} can be removed at most {}, but {} each removed it.",
                        format_occurrences(*inserts),
                        renderer.labels(observers)
                    ),
                }
            }
            Self::NoneBetween { element, removes, since, at } => {
                let verb = if *removes { "removed" } else { "inserted" };
                format!(
                    "No operation could have {verb} {element} between {} and {}.",
                    label(since),
                    label(at)
                )
            }
            Self::MustBeInside { element, inside: present, at, .. } => {
                let (requirement, observation) = if *present {
                    ("must contain", "did not observe it")
                } else {
                    ("cannot contain", "observed it")
                };
                format!(
                    "So {object} {requirement} {element} at {}, but that operation {observation}.",
                    label(at)
                )
            }
            Self::Overtook { taken: removed, inside: present, at, .. } => {
                let relation = match renderer.subject.model() {
                    Model::Queue => "was enqueued before",
                    Model::Stack => "is above",
                    Model::Deque => "is nearer to that end than",
                    _ => "is smaller than",
                };
                format!(
                    "So at {}, {object} still contains {present}, which {relation} {removed}. But {} received \
                     {removed}.",
                    label(at),
                    renderer.client(*at)
                )
            }
            Self::Refused(add) => format!(
                "{object} is a multiset and accepts duplicates, so {} must succeed even if its element is \
                 already present.",
                label(add)
            ),
            Self::Lacks { append, read } => {
                let element =
                    inserted_element(renderer.subject, *append).map(Value::to_string).unwrap_or_default();
                format!(
                    "Elements are never removed from {object}, so at {} it must contain {element}, but the \
                     list that {} read does not.",
                    label(read),
                    renderer.client(*read)
                )
            }
            Self::Disagree { first, second } => {
                let (a, b) = (label(first), label(second));
                if renderer.subject.precedes(*first, *second) {
                    format!(
                        "{object} is append-only, so the result of {a} must be a prefix of the result of \
                         {b}, but it is not."
                    )
                } else {
                    format!(
                        "{object} is append-only, so one of the results of {a} and {b} must be a prefix of \
                         the other, but neither is."
                    )
                }
            }
            Self::WrongOrder { read, first, second } => format!(
                "{} returned before {} started, so its element must come first, but {} read them in the \
                 opposite order.",
                label(first),
                label(second),
                label(read)
            ),
        }
    }
}
