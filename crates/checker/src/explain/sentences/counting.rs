//! Sentences for counting arguments.

use anachron_vocabulary::{OperationId, Value};

use crate::Model;
use crate::explain::counting::detectors::excess_operations;
use crate::explain::counting::{counter_change, end_bound, permit_count, total_delta};
use crate::explain::fact::{CountFact, Quantity};
use crate::explain::interval::{Interval, IntervalEnd, IntervalStart};
use crate::explain::render::{Renderer, count_of, format_occurrences, list};
use crate::explain::subject::is_acquire;

impl Interval {
    /// Formats the interval: `between op1 and op2`.
    fn describe(self, renderer: &Renderer<'_>) -> String {
        let label = |id| renderer.label(id);
        match (self.from, self.until) {
            (IntervalStart::Start, IntervalEnd::Before(last)) => format!("before {}", label(last)),
            (IntervalStart::Start, IntervalEnd::End(last)) => format!("before {} returned", label(last)),
            (IntervalStart::After(first), IntervalEnd::Before(last)) => {
                format!("between {} and {}", label(first), label(last))
            }
            (IntervalStart::After(first), IntervalEnd::End(last)) => {
                format!("between {} and the return of {}", label(first), label(last))
            }
            (IntervalStart::Call(first), IntervalEnd::Before(last)) => {
                format!("between {}'s start and {}", label(first), label(last))
            }
            (IntervalStart::Call(first), IntervalEnd::End(last)) if first == last => {
                format!("during {}", label(first))
            }
            (IntervalStart::Call(first), IntervalEnd::End(last)) => {
                format!("between the start of {} and the return of {}", label(first), label(last))
            }
        }
    }
}

impl CountFact {
    /// Formats the fact as text.
    pub(crate) fn describe(&self, renderer: &Renderer<'_>) -> String {
        match self {
            Self::Possible { quantity, stretch: interval, raises, operations } => match quantity {
                Quantity::Held(owner) => {
                    describe_possible_lock_ops(renderer, owner.as_ref(), *interval, *raises, operations)
                }
                _ => describe_possible_changes(renderer, quantity, *interval, *raises, operations),
            },
            Self::Impossible { quantity, stretch: interval, raises, certain: definite } => match quantity {
                Quantity::Held(_) => describe_lock_violation(renderer, *interval, definite),
                Quantity::Holds(value) => describe_register_violation(renderer, value, *interval, definite),
                _ => describe_out_of_range(renderer, quantity, *interval, *raises, definite),
            },
            Self::Increments { stretch: interval, certain: definite, others: optional } => {
                let (object, when) = (renderer.object(), interval.describe(renderer));
                let with_amounts = |ids: &[OperationId]| {
                    let amount = |id| Quantity::Count.delta(renderer.subject, id)[0];
                    list(
                        &ids.iter()
                            .map(|&id| format!("{} ({:+})", renderer.label(id), amount(id)))
                            .collect::<Vec<_>>(),
                    )
                };
                let premise = match definite.as_slice() {
                    [] => String::new(),
                    ids => format!("{} must have changed {object} {when}. ", with_amounts(ids)),
                };
                match optional.as_slice() {
                    [] => format!("{premise}No other operation could have changed {object} {when}."),
                    ids if premise.is_empty() => {
                        format!("Only {} could have changed {object} {when}.", with_amounts(ids))
                    }
                    ids => format!("{premise}In addition, only {} could have changed it.", with_amounts(ids)),
                }
            }
            Self::NoChoice { stretch: interval } => format!(
                "{} changed by {:+} {}, but no combination of these increments has that sum.",
                renderer.object(),
                counter_change(renderer.subject, *interval).unwrap_or(0),
                interval.describe(renderer)
            ),
        }
    }
}

/// Lists the possible acquires or releases: `No release of L can take effect between op1 and op2: every
/// release is outside that interval.`
fn describe_possible_lock_ops(
    renderer: &Renderer<'_>,
    owner: Option<&Value>,
    interval: Interval,
    raises: bool,
    possible: &[OperationId],
) -> String {
    let subject = renderer.subject;
    let object =
        owner.map_or_else(|| renderer.object(), |owner| format!("{} for {owner}", renderer.object()));
    let (singular, plural) = if raises { ("acquire", "acquires") } else { ("release", "releases") };
    let when = interval.describe(renderer);
    match possible {
        [] => {
            let quantity = Quantity::Held(owner.cloned());
            let is_relevant = |id| {
                let [delta, _] = quantity.delta(subject, id);
                delta != 0 && is_acquire(&subject.record(id).operation) == raises
            };
            let reason = match (subject.non_failed().any(is_relevant), interval.from) {
                (false, _) => format!("the history has no {singular} of {object}"),
                (true, IntervalStart::Start) => format!("every {singular} started too late"),
                (true, _) if subject.model() == Model::FencingLock => {
                    format!("real-time order or token order puts every {singular} outside that interval")
                }
                (true, _) => format!("every {singular} is outside that interval"),
            };
            format!("No {singular} of {object} can take effect {when}: {reason}.")
        }
        [only] => {
            format!("Only one {singular} of {object} can take effect {when}: {}.", renderer.label(*only))
        }
        _ => format!(
            "Only {} {plural} of {object} can take effect {when}: {}.",
            possible.len(),
            renderer.labels(possible)
        ),
    }
}

fn describe_lock_violation(renderer: &Renderer<'_>, interval: Interval, definite: &[OperationId]) -> String {
    let subject = renderer.subject;
    let group = excess_operations(subject, interval, definite);
    let acquires = group.first().is_some_and(|&id| is_acquire(&subject.record(id).operation));
    // Counting from the start of the history, every release needs an earlier acquire. Otherwise, the first
    // operation of the group needs no counterpart within the interval.
    let since_start = interval.from == IntervalStart::Start && !acquires;
    if subject.model() == Model::Semaphore {
        let (object, capacity) = (renderer.object(), permit_count(subject));
        let total = total_delta(subject, &Quantity::Held(None), &group, true).abs();
        let missing = if since_start { total } else { total - capacity };
        let [verb, opposite] = if acquires { ["acquired", "released"] } else { ["released", "acquired"] };
        let when = if since_start { "earlier" } else { "in between" };
        let permits = if capacity == 1 { "permit" } else { "permits" };
        let were = if total == 1 { "was" } else { "were" };
        return format!(
            "{object} has {capacity} {permits} and {total} {were} {verb}, so at least {missing} must have been \
             {opposite} {when}, which is impossible."
        );
    }
    let needed = group.len() - usize::from(!since_start);
    let (singular, plural) = if acquires { ("a release", "releases") } else { ("an acquire", "acquires") };
    let count = if needed == 1 { singular.to_owned() } else { format!("{needed} {plural}") };
    if subject.model() == Model::ReentrantLock {
        return format!(
            "Every release needs its own earlier acquire, so that interval would have to contain {count}."
        );
    }
    let opening = if since_start { "The lock is initially free, and acquires" } else { "Acquires" };
    format!("{opening} and releases must alternate, so that interval would have to contain {count}.")
}

/// Lists the possible changes: `Only op2 could have increased n between op1 and op3, by 3 in total.`
fn describe_possible_changes(
    renderer: &Renderer<'_>,
    quantity: &Quantity,
    interval: Interval,
    raises: bool,
    operations: &[OperationId],
) -> String {
    let object = renderer.object();
    let item =
        |element: &Option<Value>| element.as_ref().map_or_else(|| "an element".to_owned(), Value::to_string);
    let action = match (quantity, raises) {
        (Quantity::Count | Quantity::Held(_), true) => format!("increased {object}"),
        (Quantity::Count | Quantity::Held(_), false) => format!("decreased {object}"),
        (Quantity::Copies(element), true) => format!("inserted {}", item(element)),
        (Quantity::Copies(element), false) => format!("removed {}", item(element)),
        (Quantity::Holds(value), true) if renderer.subject.model() == Model::LeaderRegister => {
            format!("made {value} leader")
        }
        (Quantity::Holds(value), true) => format!("set {object} to {value}"),
        (Quantity::Holds(value), false) => format!("changed {object} from {value}"),
    };
    let (when, total) =
        (interval.describe(renderer), total_delta(renderer.subject, quantity, operations, raises).abs());
    match (operations, quantity) {
        ([], _) => format!("No operation could have {action} {when}."),
        (ids, Quantity::Count) => {
            format!("Only {} could have {action} {when}, by {total} in total.", renderer.labels(ids))
        }
        (ids, _) => format!("Only {} could have {action} {when}.", renderer.labels(ids)),
    }
}

fn describe_register_violation(
    renderer: &Renderer<'_>,
    value: &Value,
    interval: Interval,
    definite: &[OperationId],
) -> String {
    let mut updates: Vec<OperationId> = interval.operations().chain(definite.iter().copied()).collect();
    anachron_sorted::ascending(&mut updates);
    updates.dedup();
    let (action, restored) = if renderer.subject.model() == Model::LeaderRegister {
        (format!("ended {value}'s leadership"), "become leader again")
    } else {
        (format!("changed {} from {value}", renderer.object()), "been restored")
    };
    let count = format_occurrences(updates.len().saturating_sub(1));
    format!(
        "{} each {action}, so {value} must have {restored} {count} in between, which is impossible.",
        renderer.labels(&updates)
    )
}

/// States the definite changes during the interval and the contradiction at its end. For a collection, first
/// states the bound at the start of the interval.
fn describe_out_of_range(
    renderer: &Renderer<'_>,
    quantity: &Quantity,
    interval: Interval,
    raises: bool,
    definite: &[OperationId],
) -> String {
    let subject = renderer.subject;
    let possible = quantity.possible_changes(subject, interval, raises);
    let net_change =
        total_delta(subject, quantity, &possible, raises) + total_delta(subject, quantity, definite, raises);
    let bound = end_bound(subject, quantity, interval, raises, net_change);
    let limit = if raises { "at most" } else { "at least" };
    let (IntervalEnd::Before(last) | IntervalEnd::End(last)) = interval.until;
    let Quantity::Copies(element) = quantity else {
        let premise = match definite {
            [] => String::new(),
            ids => format!("{} must have taken effect by then. ", renderer.labels(ids)),
        };
        let observed = quantity.min_after(subject, last);
        // The result of an increment includes its own amount.
        let bound = bound + quantity.delta(subject, last)[0];
        return format!(
            "{premise}So at {}, {} must be {limit} {bound}, but {} observed {observed}.",
            renderer.label(last),
            renderer.object(),
            renderer.client(last)
        );
    };
    let item = if element.is_some() { "it" } else { "an element" };
    let changes = match (definite, raises) {
        ([], _) => String::new(),
        (ids, true) => format!("{} must have removed {item} by then. ", renderer.labels(ids)),
        (ids, false) => format!("{} must have inserted {item} by then. ", renderer.labels(ids)),
    };
    let start = describe_copies_at_start(renderer, element.as_ref(), interval, raises);
    let Ok(count) = usize::try_from(bound) else {
        return format!("{start}{changes}So more elements were removed than could have been present.");
    };
    let contents = |verbs| describe_copies(renderer, verbs, element.as_ref(), count, limit);
    let end = match interval.until {
        IntervalEnd::Before(last) => {
            let verbs =
                if raises { ("can contain", "cannot contain") } else { ("must contain", "must contain") };
            format!("So at {}, {}, but {}.", renderer.label(last), contents(verbs), renderer.operation(last))
        }
        IntervalEnd::End(_) => format!(
            "So {}, but a set cannot contain duplicates.",
            describe_copies(
                renderer,
                ("would contain", "would contain"),
                element.as_ref(),
                count,
                "at least"
            )
        ),
    };
    format!("{start}{changes}{end}")
}

/// States the bound on the number of copies at the start of the interval. Returns an empty string if the
/// bound is trivial.
fn describe_copies_at_start(
    renderer: &Renderer<'_>,
    element: Option<&Value>,
    interval: Interval,
    raises: bool,
) -> String {
    let quantity = Quantity::Copies(element.cloned());
    let count = usize::try_from(end_bound(renderer.subject, &quantity, interval, raises, 0)).unwrap_or(0);
    let limit = if raises { "at most" } else { "at least" };
    let contents = |verbs| describe_copies(renderer, verbs, element, count, limit);
    match interval.from {
        IntervalStart::Start if count == 0 => String::new(),
        IntervalStart::Start => format!("Initially, {}. ", contents(("contains", "does not contain"))),
        IntervalStart::After(_) if !raises && count == 0 => String::new(),
        IntervalStart::After(first) => {
            let verbs =
                if raises { ("can contain", "cannot contain") } else { ("must contain", "cannot contain") };
            format!("Immediately after {}, {}. ", renderer.label(first), contents(verbs))
        }
        IntervalStart::Call(_) if raises => "A set cannot contain duplicates. ".to_owned(),
        IntervalStart::Call(_) => String::new(),
    }
}

/// States how many copies of an element, or how many elements, a collection has:
/// `s must contain x at least twice`, `s cannot contain x`, `s must contain at least 2 elements`.
fn describe_copies(
    renderer: &Renderer<'_>,
    (contains, lacks): (&str, &str),
    element: Option<&Value>,
    count: usize,
    limit: &str,
) -> String {
    let object = renderer.object();
    match (count, element) {
        (0, None) => format!("{object} {lacks} any elements"),
        (0, Some(element)) => format!("{object} {lacks} {element}"),
        (1, Some(element)) if limit == "at least" => format!("{object} {contains} {element}"),
        (_, Some(element)) => format!("{object} {contains} {element} {limit} {}", format_occurrences(count)),
        (_, None) => format!("{object} {contains} {limit} {}", count_of(count, "element")),
    }
}
