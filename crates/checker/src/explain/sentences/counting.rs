//! Says that something was counted, and that the count is off.

use anachron_vocabulary::{OperationId, Value};

use crate::Model;
use crate::explain::counting::attempts::crowd;
use crate::explain::counting::{CountFact, Quantity, bound, counted, permits, sum};
use crate::explain::stretch::{From, Stretch, Until};
use crate::explain::words::{Voice, count_of, is_acquire, list, times};

impl Stretch {
    /// In words: `between op1 and op2`.
    fn say(self, voice: &Voice<'_>) -> String {
        let mark = |id| voice.mark(id);
        match (self.from, self.until) {
            (From::Start, Until::Before(last)) => format!("before {}", mark(last)),
            (From::Start, Until::End(last)) => format!("before {} returned", mark(last)),
            (From::After(first), Until::Before(last)) => {
                format!("between {} and {}", mark(first), mark(last))
            }
            (From::After(first), Until::End(last)) => {
                format!("between {} and the return of {}", mark(first), mark(last))
            }
            (From::Call(first), Until::Before(last)) => {
                format!("between the start of {} and {}", mark(first), mark(last))
            }
            (From::Call(first), Until::End(last)) if first == last => format!("during {}", mark(first)),
            (From::Call(first), Until::End(last)) => {
                format!("between the start of {} and the return of {}", mark(first), mark(last))
            }
        }
    }
}

impl CountFact {
    /// The fact in words.
    pub(crate) fn say(&self, voice: &Voice<'_>) -> String {
        match self {
            Self::Possible { quantity, stretch, raises, operations } => match quantity {
                Quantity::Held(owner) => {
                    say_turns_between(voice, owner.as_ref(), *stretch, *raises, operations)
                }
                _ => say_possible(voice, quantity, *stretch, *raises, operations),
            },
            Self::Impossible { quantity, stretch, raises, certain } => match quantity {
                Quantity::Held(_) => say_too_many_turns(voice, *stretch, certain),
                Quantity::Holds(value) => say_no_return(voice, value, *stretch, certain),
                _ => say_out_of_range(voice, quantity, *stretch, *raises, certain),
            },
            Self::Increments { stretch, certain, others } => {
                let (object, place) = (voice.object(), stretch.say(voice));
                let adds = |ids: &[OperationId]| {
                    let amount = |id| Quantity::Count.change(voice.subject, id)[0];
                    list(
                        &ids.iter()
                            .map(|&id| format!("{} ({:+})", voice.mark(id), amount(id)))
                            .collect::<Vec<_>>(),
                    )
                };
                let sure = match certain.as_slice() {
                    [] => String::new(),
                    ids => format!("{} must have changed {object} {place}. ", adds(ids)),
                };
                match others.as_slice() {
                    [] => format!("{sure}No other operation could have changed {object} {place}."),
                    ids if sure.is_empty() => {
                        format!("Only {} could have changed {object} {place}.", adds(ids))
                    }
                    ids => format!("{sure}In addition, only {} could have changed it.", adds(ids)),
                }
            }
            Self::NoChoice { stretch } => format!(
                "{} changed by {:+} {}, but no combination of these increments has that sum.",
                voice.object(),
                counted(voice.subject, *stretch).unwrap_or(0),
                stretch.say(voice)
            ),
        }
    }
}

/// `No release of L can take effect between op1 and op2: every release is outside that interval.`
fn say_turns_between(
    voice: &Voice<'_>,
    owner: Option<&Value>,
    stretch: Stretch,
    raises: bool,
    possible: &[OperationId],
) -> String {
    let subject = voice.subject;
    let object = owner.map_or_else(|| voice.object(), |owner| format!("{} for {owner}", voice.object()));
    let (one, several) = if raises { ("acquire", "acquires") } else { ("release", "releases") };
    let place = stretch.say(voice);
    match possible {
        [] => {
            let quantity = Quantity::Held(owner.cloned());
            let counts = |id| {
                let [change, _] = quantity.change(subject, id);
                change != 0 && is_acquire(&subject.record(id).operation) == raises
            };
            let why = match (subject.possible().any(counts), stretch.from) {
                (false, _) => format!("the history has no {one} of {object}"),
                (true, From::Start) => format!("every {one} started too late"),
                (true, _) if subject.model() == Model::FencingLock => {
                    format!("real-time order or token order puts every {one} outside that interval")
                }
                (true, _) => format!("every {one} is outside that interval"),
            };
            format!("No {one} of {object} can take effect {place}: {why}.")
        }
        [only] => format!("Only one {one} of {object} can take effect {place}: {}.", voice.mark(*only)),
        _ => format!(
            "Only {} {several} of {object} can take effect {place}: {}.",
            possible.len(),
            voice.marks(possible)
        ),
    }
}

fn say_too_many_turns(voice: &Voice<'_>, stretch: Stretch, certain: &[OperationId]) -> String {
    let subject = voice.subject;
    let crowd = crowd(subject, stretch, certain);
    let acquires = crowd.first().is_some_and(|&id| is_acquire(&subject.record(id).operation));
    // Before a release since the start lies an acquire; between two acquires lies a release.
    let since_start = stretch.from == From::Start && !acquires;
    if subject.model() == Model::Semaphore {
        let (object, all) = (voice.object(), permits(subject));
        let moved = sum(subject, &Quantity::Held(None), &crowd, true).abs();
        let missing = if since_start { moved } else { moved - all };
        let [did, other] = if acquires { ["acquired", "released"] } else { ["released", "acquired"] };
        let place = if since_start { "earlier" } else { "in between" };
        let permits = if all == 1 { "permit" } else { "permits" };
        let were = if moved == 1 { "was" } else { "were" };
        return format!(
            "{object} has {all} {permits} and {moved} {were} {did}, so at least {missing} must have been \
             {other} {place}, which is impossible."
        );
    }
    let needed = crowd.len() - usize::from(!since_start);
    let (one, several) = if acquires { ("a release", "releases") } else { ("an acquire", "acquires") };
    let count = if needed == 1 { one.to_owned() } else { format!("{needed} {several}") };
    let place = if since_start { "The lock is initially free, and acquires" } else { "Acquires" };
    format!("{place} and releases must alternate, so that interval would have to contain {count}.")
}

/// `Only op2 could have increased n between op1 and op3, by 3 in total.`
fn say_possible(
    voice: &Voice<'_>,
    quantity: &Quantity,
    stretch: Stretch,
    raises: bool,
    operations: &[OperationId],
) -> String {
    let object = voice.object();
    let it =
        |element: &Option<Value>| element.as_ref().map_or_else(|| "an element".to_owned(), Value::to_string);
    let did = match (quantity, raises) {
        (Quantity::Count | Quantity::Held(_), true) => format!("increased {object}"),
        (Quantity::Count | Quantity::Held(_), false) => format!("decreased {object}"),
        (Quantity::Copies(element), true) => format!("inserted {}", it(element)),
        (Quantity::Copies(element), false) => format!("removed {}", it(element)),
        (Quantity::Holds(value), true) if voice.subject.model() == Model::LeaderRegister => {
            format!("made {value} leader")
        }
        (Quantity::Holds(value), true) => format!("set {object} to {value}"),
        (Quantity::Holds(value), false) => format!("changed {object} from {value}"),
    };
    let (place, by) = (stretch.say(voice), sum(voice.subject, quantity, operations, raises).abs());
    match (operations, quantity) {
        ([], _) => format!("No operation could have {did} {place}."),
        (ids, Quantity::Count) => {
            format!("Only {} could have {did} {place}, by {by} in total.", voice.marks(ids))
        }
        (ids, _) => format!("Only {} could have {did} {place}.", voice.marks(ids)),
    }
}

fn say_no_return(voice: &Voice<'_>, value: &Value, stretch: Stretch, certain: &[OperationId]) -> String {
    let mut takers: Vec<OperationId> = stretch.operations().chain(certain.iter().copied()).collect();
    takers.sort_unstable();
    takers.dedup();
    let (took, back) = if voice.subject.model() == Model::LeaderRegister {
        (format!("ended {value}'s leadership"), "become leader again")
    } else {
        (format!("changed {} from {value}", voice.object()), "been restored")
    };
    let often = times(takers.len().saturating_sub(1));
    format!(
        "{} each {took}, so {value} must have {back} {often} in between, which is impossible.",
        voice.marks(&takers)
    )
}

/// What is known of the beginning, what certainly happened since, and how that contradicts the end.
fn say_out_of_range(
    voice: &Voice<'_>,
    quantity: &Quantity,
    stretch: Stretch,
    raises: bool,
    certain: &[OperationId],
) -> String {
    let subject = voice.subject;
    let possible = quantity.possible(subject, stretch, raises);
    let changed = sum(subject, quantity, &possible, raises) + sum(subject, quantity, certain, raises);
    let bound = bound(subject, quantity, stretch, raises, changed);
    let limit = if raises { "at most" } else { "at least" };
    let (Until::Before(last) | Until::End(last)) = stretch.until;
    let Quantity::Copies(element) = quantity else {
        let sure = match certain {
            [] => String::new(),
            ids => format!("{} must have taken effect by then. ", voice.marks(ids)),
        };
        let shown = quantity.after(subject, last);
        // What an increment answers holds its own amount.
        let bound = bound + quantity.change(subject, last)[0];
        return format!(
            "{sure}So at {}, {} must be {limit} {bound}, but {} observed {shown}.",
            voice.mark(last),
            voice.object(),
            voice.client(last)
        );
    };
    let it = if element.is_some() { "it" } else { "an element" };
    let moved = match (certain, raises) {
        ([], _) => String::new(),
        (ids, true) => format!("{} must have removed {it} by then. ", voice.marks(ids)),
        (ids, false) => format!("{} must have inserted {it} by then. ", voice.marks(ids)),
    };
    let first = say_first_copies(voice, element.as_ref(), stretch, raises);
    let Ok(count) = usize::try_from(bound) else {
        return format!("{first}{moved}So more elements were removed than could have been present.");
    };
    let said = |verbs| copies(voice, verbs, element.as_ref(), count, limit);
    let end = match stretch.until {
        Until::Before(last) => {
            let verbs =
                if raises { ("can contain", "cannot contain") } else { ("must contain", "must contain") };
            format!("So at {}, {}, but {}.", voice.mark(last), said(verbs), voice.did(last))
        }
        Until::End(_) => format!(
            "So {}, but a set cannot contain duplicates.",
            copies(voice, ("would contain", "would contain"), element.as_ref(), count, "at least")
        ),
    };
    format!("{first}{moved}{end}")
}

/// What is known of the beginning, where that is not the obvious.
fn say_first_copies(voice: &Voice<'_>, element: Option<&Value>, stretch: Stretch, raises: bool) -> String {
    let quantity = Quantity::Copies(element.cloned());
    let count = usize::try_from(bound(voice.subject, &quantity, stretch, raises, 0)).unwrap_or(0);
    let limit = if raises { "at most" } else { "at least" };
    let said = |verbs| copies(voice, verbs, element, count, limit);
    match stretch.from {
        From::Start if count == 0 => String::new(),
        From::Start => format!("Initially, {}. ", said(("contains", "does not contain"))),
        From::After(_) if !raises && count == 0 => String::new(),
        From::After(first) => {
            let verbs =
                if raises { ("can contain", "cannot contain") } else { ("must contain", "cannot contain") };
            format!("Immediately after {}, {}. ", voice.mark(first), said(verbs))
        }
        From::Call(_) if raises => "A set cannot contain duplicates. ".to_owned(),
        From::Call(_) => String::new(),
    }
}

/// States how many copies of an element, or how many elements, a collection has: `s must contain x at least twice`, `s
/// cannot contain x`, `s must contain at least 2 elements`.
fn copies(
    voice: &Voice<'_>,
    (contains, lacks): (&str, &str),
    element: Option<&Value>,
    count: usize,
    limit: &str,
) -> String {
    let object = voice.object();
    match (count, element) {
        (0, None) => format!("{object} {lacks} any elements"),
        (0, Some(element)) => format!("{object} {lacks} {element}"),
        (1, Some(element)) if limit == "at least" => format!("{object} {contains} {element}"),
        (_, Some(element)) => format!("{object} {contains} {element} {limit} {}", times(count)),
        (_, None) => format!("{object} {contains} {limit} {}", count_of(count, "element")),
    }
}
