//! Renders the facts of an explanation as sentences.
//!
//! ```text
//! FinishedBefore { op1, op2 }     op1 returned (10 ms) before op2 started (20 ms).
//! ```
//!
//! The numbered sentences are defined here and in the submodules, apart from one in `omitted`. Headlines are
//! built by the detectors (`registers`, `elements` and others), the titles of anomalies are in `kind`, and
//! names are formatted in `render`. `mod.rs` describes how to change the wording. This module formats
//! facts without checking them.

mod counting;
mod elements;
pub(super) mod polls;
pub(super) mod siblings;
mod succession;
mod tokens;
pub(super) mod transactions;

use std::fmt::Write as _;

use anachron_vocabulary::{Operation, OperationId, Outcome, Reply, Value};

use super::checks::{missing_prerequisites, required_value};
use super::fact::{Exclusion, Fact, Observation, Point};
use super::omitted;
use super::render::{
    MAX_ITEMS, Renderer, SHOWN_ITEMS, alternatives, count_of, cycle, format_occurrences, format_value, list,
    sequence, these_operations,
};
use super::subject::{Observed, is_acquire};
use super::{no_order, projection};
use crate::Model;
use crate::object::ObjectState;

impl Renderer<'_> {
    /// Formats the facts of one step. A step with many facts shows only the first [`SHOWN_ITEMS`].
    pub(crate) fn describe_step(&self, facts: &[Fact]) -> String {
        let shown = if facts.len() > MAX_ITEMS { SHOWN_ITEMS } else { facts.len() };
        let mut sentences: Vec<String> = facts[..shown].iter().map(|fact| self.describe_fact(fact)).collect();
        if shown < facts.len() {
            sentences.push(format!("({} omitted.)", count_of(facts.len() - shown, "similar statement")));
        }
        sentences.join(" ")
    }

    /// Formats a fact as one or more sentences.
    #[allow(clippy::too_many_lines)] // one match arm per fact
    pub(crate) fn describe_fact(&self, fact: &Fact) -> String {
        let object = self.object();
        match fact {
            Fact::Did(id) => self.describe_operation(*id),
            Fact::AllDid(ids) => self.describe_group(ids),
            Fact::StillHeld { holder, taker: acquirer } => format!(
                "When {} returned, no release of {} matching {} had started.",
                self.label(*acquirer),
                self.object(),
                self.label(*holder)
            ),
            Fact::FinishedBefore { earlier, later } => {
                let (end, call) = (self.end_time(*earlier), self.subject.record(*later).call);
                let (earlier, later) = (self.label(*earlier), self.label(*later));
                format!(
                    "{earlier} returned ({}) before {later} started ({}).",
                    self.time(end),
                    self.time(call)
                )
            }
            Fact::InTurn(observations) => self.describe_observations(observations),
            Fact::OnlyMakers { value, starts: is_initial, makers: writers, until } => {
                self.describe_writers(value, *is_initial, writers, *until)
            }
            Fact::NoMakerBetween { value, from, until } => self.describe_no_writer(value, *from, *until),
            Fact::Refused { value, attempts } => {
                // Distinguish an operation that returned false because it observed another value from a
                // failed operation, which never took effect.
                let returned_false = |id: &OperationId| {
                    matches!(self.subject.record(*id).outcome, Outcome::Ok(Reply::Answer(false)))
                };
                let (rejected, failed): (Vec<_>, Vec<_>) = attempts.iter().copied().partition(returned_false);
                let sentence = |ids: &[OperationId], singular: &str, plural: &str| {
                    let reason = if ids.len() == 1 { singular } else { plural };
                    (!ids.is_empty()).then(|| {
                        format!(
                            "{} would have set {object} to {}, but {reason}.",
                            self.labels(ids),
                            format_value(value)
                        )
                    })
                };
                let rejection = if self.subject.model() == Model::LeaderRegister {
                    ["was rejected", "were rejected"]
                } else {
                    ["returned false", "returned false"]
                };
                let failure = "failed and had no effect";
                let sentences =
                    [sentence(&rejected, rejection[0], rejection[1]), sentence(&failed, failure, failure)];
                sentences.into_iter().flatten().collect::<Vec<_>>().join(" ")
            }
            Fact::NeverMade { values, makers: writers } => {
                let items: Vec<String> = values.iter().map(format_value).collect();
                let (produced, required) =
                    if values.len() == 1 { ("that value", "it") } else { ("these values", "one of them") };
                format!(
                    "No operation wrote {}. Only {} could produce {produced}, but a CAS would first have to \
                     find {required} in {object}.",
                    alternatives(&items),
                    self.labels(writers)
                )
            }
            Fact::MustBeThere { at, since } => self.describe_required_value(*at, *since),
            Fact::CannotSee { at, value, still } => {
                let (label, client) = (self.label(*at), self.client(*at));
                let expected = still.and_then(|since| match self.subject.state_after(since) {
                    Observed::Is(expected) => Some(expected),
                    _ => None,
                });
                let verb = if self.subject.record(*at).operation.is_read() { "read" } else { "observed" };
                let (observed, value) = (self.state_value(value), format_value(value));
                match expected {
                    Some(expected) => format!(
                        "So {object} must be {} at {label}, but {client} {verb} {value}.",
                        self.state_value(expected)
                    ),
                    None => {
                        format!("So {object} cannot be {observed} at {label}, but {client} {verb} {value}.")
                    }
                }
            }
            Fact::BackAndForth { value, middle, once } => {
                let middle = middle.as_ref().map_or_else(|| format!("not {value}"), Value::to_string);
                let writers = self.subject.writers(value);
                let is_write =
                    |id: &OperationId| matches!(self.subject.record(*id).operation, Operation::Write(_));
                let reason = match writers.as_slice() {
                    _ if !once => format!("but no operation can restore {value} at that point"),
                    [writer] if is_write(writer) && self.subject.initial() != value => {
                        format!("but {value} was written only once")
                    }
                    _ => format!("but it was set to {value} only once"),
                };
                format!("So {object} would have to change {value} → {middle} → {value}, {reason}.")
            }
            Fact::TwoWays { first, second } => {
                format!("So {first} must come both before and after {second}, which is impossible.")
            }
            Fact::TooManyWinners { value, winners } => format!(
                "{} each changed {object} from {value}, so it must have had that value {}, which is \
                 impossible.",
                self.labels(winners),
                format_occurrences(winners.len())
            ),
            Fact::NothingReplaced { append, read } => format!(
                "No operation overwrote {object} between {} and {}, and appends only extend it.",
                self.label(*append),
                self.label(*read)
            ),
            Fact::LacksPiece { append, read } => {
                let suffix = match &self.subject.record(*append).operation {
                    Operation::Append(suffix) => suffix.to_string(),
                    _ => String::new(),
                };
                format!(
                    "So at {}, {object} must contain {suffix}, but the value that {} read does not.",
                    self.label(*read),
                    self.client(*read)
                )
            }
            Fact::OnlyGrows => format!("No operation overwrites {object}, and appends only extend it."),
            Fact::NotBeginning { first, second } => {
                let (first_label, second_label) = (self.label(*first), self.label(*second));
                if self.subject.precedes(*first, *second) {
                    format!(
                        "So the result of {first_label} must be a prefix of the result of \
                         {second_label}, but it is not."
                    )
                } else {
                    format!(
                        "So one of the results of {first_label} and {second_label} must be a prefix of \
                         the other, but neither is."
                    )
                }
            }
            Fact::NoCut { .. } => {
                format!(
                    "No initial or written value of {object}, followed by any sequence of the appended \
                     strings, produces this result."
                )
            }
            Fact::OneCut { read, pieces: segments } => {
                let items: Vec<String> = segments
                    .iter()
                    .skip_while(|segment| segment.is_empty())
                    .map(|segment| self.quoted(segment))
                    .collect();
                format!(
                    "The result of {} can only have been built as {}.",
                    self.label(*read),
                    sequence(&items, " + ")
                )
            }
            Fact::TooManyPieces { read, piece: suffix, times: count, appends } => {
                let (suffix, label) = (self.quoted(suffix), self.label(*read));
                if appends.is_empty() {
                    format!("But no append of {suffix} had started when {label} returned.")
                } else {
                    format!(
                        "So {suffix} was appended {} before {label}, but only {} could have appended it.",
                        format_occurrences(*count),
                        self.labels(appends)
                    )
                }
            }
            Fact::Source { read, source, excluded } => self.describe_source(*read, *source, excluded),
            Fact::BeforeSource { path, source } => {
                let (writer, read) = (self.point(path[0]), self.point(path[path.len() - 1]));
                format!(
                    "{} No write can come between {} and {read}, so {writer} precedes {}.",
                    self.describe_path(path),
                    self.point(*source),
                    self.point(*source)
                )
            }
            Fact::AfterRead { path, read } => {
                let (source, writer) = (self.point(path[0]), self.point(path[path.len() - 1]));
                let read = self.label(*read);
                format!(
                    "{} No write can come between {source} and {read}, so {writer} follows {read}.",
                    self.describe_path(path)
                )
            }
            Fact::Succession(fact) => fact.describe(self),
            Fact::Of { register, fact } => projection::describe(self, register, fact),
            Fact::Count(fact) => fact.describe(self),
            Fact::NeverGranted(release) => tokens::describe_never_granted(self, *release),
            Fact::Depends(_) | Fact::Misread(_) => {
                unreachable!("`explain::transactions` renders these facts itself")
            }
            Fact::Element(fact) => fact.describe(self),
            Fact::Verified(counterexample) => omitted::describe(self.subject, counterexample),
            Fact::TokensFall { first, second } => tokens::describe_regression(self, *first, *second),
            Fact::Ring(points) => {
                let labels: Vec<String> = points.iter().map(|&point| self.point(point)).collect();

                format!(
                    "These constraints form the cycle {}, so no order satisfies them all.",
                    cycle(&labels)
                )
            }
            Fact::NotNeeded(ids) => {
                let each = if ids.len() == 1 { "it" } else { "each" };
                format!(
                    "The argument does not require {}: {each} may take effect, with its recorded result, at \
                     any time after it started, or never.",
                    self.labels(ids)
                )
            }
            Fact::TakenForWrites(ids) => {
                let writes = if ids.len() == 1 { "is treated as a write" } else { "are treated as writes" };
                format!(
                    "{} {writes}: only the resulting value matters, not the value observed.",
                    self.labels(ids)
                )
            }
            Fact::LongestOrder { order, required, only: filter } => {
                let ids: Vec<OperationId> = order.iter().map(|op| op.id).collect();
                let when = if ids.is_empty() { "Initially," } else { "After that," };
                let state = no_order::replay(self.subject, order, filter).map_or_else(String::new, |state| {
                    format!(" {when} {}.", self.describe_state(&state, order))
                });
                let restriction = match filter.as_slice() {
                    [] => String::new(),
                    filter => {
                        let items: Vec<String> = filter.iter().map(Value::to_string).collect();
                        format!("Consider only {}, ignoring the other elements of {object}. ", list(&items))
                    }
                };
                if ids.is_empty() {
                    let opening = match required {
                        1 => "The only required operation cannot".to_owned(),
                        _ => format!("None of the {required} required operations can"),
                    };
                    return format!("{restriction}{opening} be linearized first.{state}");
                }
                let labels: Vec<String> = ids.iter().map(|&id| self.label(id)).collect();
                format!(
                    "{restriction}The longest partial linearization found is {}.{state}",
                    sequence(&labels, ", ")
                )
            }
            Fact::Blocked { order, next, only: filter } => self.describe_blocked(order, *next, filter),
            Fact::Tried { configurations, all: true, core: counterexample, .. } => format!(
                "An exhaustive search of {} ({}) found no linearization.",
                these_operations(counterexample.len()),
                count_of(*configurations, "state")
            ),
            Fact::Tried { configurations, core: counterexample, .. } => format!(
                "The search for an explanation of {} stopped after {}. The checker's verdict does not \
                 depend on this search.",
                these_operations(counterexample.len()),
                count_of(*configurations, "state")
            ),
        }
    }

    fn describe_required_value(&self, at: OperationId, since: Point) -> String {
        let Some(value) = required_value(self.subject, at, since) else { return String::new() };
        let (label, client) = (self.label(at), self.client(at));
        let when = match since {
            None => "Initially".to_owned(),
            Some(since) => format!("After {}", self.label(since)),
        };
        if let Observed::OtherLeader(_) = self.subject.state_before(at) {
            let leader = if *value == Value::Null {
                "there is no leader".to_owned()
            } else {
                format!("{value} is leader")
            };
            return format!(
                "{when}, {leader}, and no operation can change that before {label}. But {client}'s claim was \
                 rejected as if another candidate were leader."
            );
        }
        format!(
            "{when}, {} is {value}, and no operation can change it before {label}. But the result of {label} \
             implies that it is not {value}.",
            self.object()
        )
    }

    fn describe_operation(&self, id: OperationId) -> String {
        let record = self.subject.record(id);
        let text = format!("{}: {}", self.label(id), self.operation(id));
        if record.outcome == Outcome::Unknown {
            format!(
                "{text} started at {}. Its outcome is unknown, so it may or may not have taken effect.",
                self.time(record.call)
            )
        } else {
            format!("{text}.")
        }
    }

    /// Summarizes a group of acquires or releases: `op1, op2 and op3 acquired L 3 times between event 246 and
    /// event 1122.`
    fn describe_group(&self, ids: &[OperationId]) -> String {
        let records = || ids.iter().map(|&id| self.subject.record(id));
        let (Some(call), Some(end)) =
            (records().map(|record| record.call).min(), ids.iter().map(|&id| self.end_time(id)).max())
        else {
            return String::new();
        };
        let acquires = records().all(|record| is_acquire(&record.operation));
        format!(
            "{} {} {} {} between {} and {}.",
            self.labels(ids),
            if acquires { "acquired" } else { "released" },
            self.object(),
            format_occurrences(ids.len()),
            self.time(call),
            self.time(end)
        )
    }

    /// Formats one observation of a sequence: `c1 read 2`, `c1 wrote 2`, `c2 observed a value other than 2`.
    fn describe_observation(&self, id: OperationId, observation: &Observation, again: bool) -> String {
        let (client, again) = (self.client(id), if again { " again" } else { "" });
        let record = self.subject.record(id);
        match (&record.operation, observation) {
            (Operation::Write(_), Observation::Is(value)) => format!("{client} wrote {value}{again}"),
            (Operation::Delete, Observation::Is(value)) => {
                format!("{client} deleted it (leaving {value}{again})")
            }
            (Operation::Read, Observation::Is(value)) => format!("{client} read {value}{again}"),
            (Operation::Claim(_), Observation::Is(value)) => {
                format!("{client} made {value} leader{again}")
            }
            (Operation::Resign(_), Observation::Is(value)) if *value == Value::Null => {
                format!("{client} vacated the leadership{again}")
            }
            (Operation::Resign(_), Observation::Is(value)) => {
                format!("{client} ended {value}'s leadership{again}")
            }
            (Operation::CompareAndSet { expected, new }, Observation::Is(value)) => {
                format!("{client} changed it from {expected} to {new} (so it was {value}{again})")
            }
            (_, Observation::Is(value)) => format!("{client} observed {value}{again}"),
            (_, Observation::IsNot(value)) => format!("{client} observed a value other than {value}"),
        }
    }

    fn describe_observations(&self, observations: &[(OperationId, Observation)]) -> String {
        let describe = |index: usize| {
            let (id, observation) = &observations[index];
            // Add "again" only if the same client made this observation before.
            let client = self.subject.record(*id).client;
            let again = observations[..index].iter().any(|(earlier, before)| {
                before == observation && self.subject.record(*earlier).client == client
            });
            let (step, time) =
                (self.describe_observation(*id, observation, again), self.time(self.end_time(*id)));
            format!("{step} ({}, {time})", self.label(*id))
        };
        let steps: Vec<String> = (0..observations.len()).map(describe).collect();
        if let [first, second] = steps.as_slice() {
            return format!("{first}, and then {second}.");
        }
        format!("{}. Each returned before the next started.", steps.join(", then "))
    }

    fn describe_no_writer(&self, value: &Value, from: OperationId, until: OperationId) -> String {
        let missing = missing_prerequisites(self.subject, value, from, until).unwrap_or_default();
        let (object, value) = (self.object(), super::render::abbreviate(value));
        let (from, until) = (self.label(from), self.label(until));
        let claim = format!("No operation can set {object} to {value} between {from} and {until}");
        if missing.is_empty() {
            return format!(
                "{claim}: each one either returned before {from} started or started after {until} returned."
            );
        }
        let missing: Vec<String> = missing.iter().map(format_value).collect();
        format!(
            "{claim}: only a CAS could, and it would first need {object} to be {}, which is impossible during that time.",
            alternatives(&missing)
        )
    }

    fn describe_writers(
        &self,
        value: &Value,
        is_initial: bool,
        writers: &[OperationId],
        until: Option<OperationId>,
    ) -> String {
        let object = self.object();
        let by_then = until.map_or_else(String::new, |id| format!(" before {} returned", self.label(id)));
        let is_write = |id: &OperationId| matches!(self.subject.record(*id).operation, Operation::Write(_));
        let labels: Vec<String> = writers
            .iter()
            .map(|&id| {
                let unknown = self.subject.record(id).outcome == Outcome::Unknown;
                format!("{}{}", self.label(id), if unknown { " (outcome unknown)" } else { "" })
            })
            .collect();
        let is_leader_register = self.subject.model() == Model::LeaderRegister;
        match (is_initial, writers) {
            (false, []) if is_leader_register => format!(
                "No claim for {value} {}{by_then}.",
                if until.is_some() { "could have succeeded" } else { "succeeded" },
            ),
            (true, []) if is_leader_register => {
                format!("Initially there is no leader, and no leader resigned{by_then}.")
            }
            (false, []) => format!(
                "No operation {} {}{by_then}.",
                if until.is_some() { "had started to write" } else { "wrote" },
                self.assignment(value)
            ),
            // A literal may be a word such as `nothing`, which would read as a double negative.
            (true, []) if matches!(value, Value::Literal(_)) => {
                format!("Initially {object} is {value}, and no operation restored that value{by_then}.")
            }
            (true, []) => format!("Initially {object} is {value}, and no operation wrote {value}{by_then}."),
            (false, [writer]) if is_write(writer) && until.is_none() => {
                let wrote = if self.subject.is_ok(*writer) { "wrote" } else { "could have written" };
                format!("Only {} {wrote} {value}.", labels[0])
            }
            (false, _) => format!("Only {} could have set {object} to {value}{by_then}.", list(&labels)),
            (true, _) => {
                format!(
                    "Initially {object} is {value}, and only {} could have restored that value{by_then}.",
                    list(&labels)
                )
            }
        }
    }

    fn describe_path(&self, path: &[Point]) -> String {
        let (first, last) = (self.point(path[0]), self.point(path[path.len() - 1]));
        let mut text = format!("{first} precedes {last}");
        if let [_, inner @ .., _] = path
            && !inner.is_empty()
        {
            let via: Vec<String> = inner.iter().map(|&point| self.point(point)).collect();
            let _ = write!(text, " (via {})", list(&via));
        }
        text.push('.');
        text
    }

    fn describe_source(&self, read: OperationId, source: Point, excluded: &[(Point, Exclusion)]) -> String {
        let object = self.object();
        let value = self.subject.observed_value(read).map(Value::to_string).unwrap_or_default();
        let label = self.label(read);
        let mut text = match source {
            None => format!("{label} observed the initial value of {object}, {value}"),
            Some(source) => {
                format!("{label} observed {value}, which can only have come from {}", self.label(source))
            }
        };
        let reasons: Vec<String> = excluded
            .iter()
            .map(|(point, reason)| match reason {
                Exclusion::BeganAfter => format!("{} started after {label} returned", self.point(*point)),
                Exclusion::Replaced(overwriter) => {
                    let origin = match point {
                        None => format!("the initial {value}"),
                        Some(id) => format!("the {value} from {}", self.label(*id)),
                    };
                    format!("{origin} had been overwritten as of {}", self.label(*overwriter))
                }
            })
            .collect();
        if !reasons.is_empty() {
            let _ = write!(text, " ({})", list(&reasons));
        }
        text.push('.');
        text
    }

    /// Returns the latest fencing token that an operation in `order` returned or specified.
    fn latest_known_token(&self, order: &[crate::CounterexampleOperation]) -> Option<i64> {
        order.iter().rev().find_map(|op| {
            let record = self.subject.record(op.id);
            match (&record.operation, &record.outcome) {
                (Operation::Acquire, Outcome::Ok(Reply::Value(Value::Integer(token))))
                | (Operation::ReleaseToken(token), _) => Some(*token),
                _ => None,
            }
        })
    }

    /// Formats the state after `order` as a clause: `x is 2`, `L is held`.
    fn describe_state(&self, state: &ObjectState, order: &[crate::CounterexampleOperation]) -> String {
        let object = self.object();
        match state {
            ObjectState::Holds(Value::Null) if self.subject.model() == Model::OwnedLock => {
                format!("{object} is free")
            }
            ObjectState::Holds(owner) if self.subject.model() == Model::OwnedLock => {
                format!("{object} is held by {owner}")
            }
            ObjectState::Holds(value) => format!("{object} is {}", self.state_value(value)),
            ObjectState::HeldBy(owner, 1) => format!("{object} is held by {owner}"),
            ObjectState::HeldBy(owner, count) => {
                format!("{object} is held by {owner} with a hold count of {count}")
            }
            ObjectState::Free => format!("{object} is free"),
            ObjectState::Held => format!("{object} is held"),
            ObjectState::Fenced(grant) => {
                let status = if grant.held { "held" } else { "free" };
                // A grant with an unknown token leaves only a lower bound, which starts at `i64::MIN`.
                match grant.token.zip(self.latest_known_token(order)) {
                    Some((token, known)) => {
                        let bound = if token == known { "" } else { "at least " };
                        format!("{object} is {status} and its latest token is {bound}{token}")
                    }
                    None => format!("{object} is {status}"),
                }
            }
            ObjectState::Registers(values) => {
                let values: Vec<String> =
                    values.iter().map(|(name, value)| format!("{name}={value}")).collect();
                if values.is_empty() {
                    format!("{object} have their initial values")
                } else {
                    format!("{object} are {}", list(&values))
                }
            }
            ObjectState::Sequence(elements) if elements.is_empty() => format!("{object} is empty"),
            ObjectState::Sequence(elements) => {
                let elements: Vec<String> = elements.iter().map(ToString::to_string).collect();
                format!("{object} contains {}", sequence(&elements, ", "))
            }
            ObjectState::Bag(elements) if elements.is_empty() => format!("{object} is empty"),
            ObjectState::Bag(elements) => {
                let elements: Vec<String> =
                    elements
                        .iter()
                        .map(|(element, &count)| {
                            if count == 1 {
                                element.to_string()
                            } else {
                                format!("{element} ({count} copies)")
                            }
                        })
                        .collect();
                format!("{object} contains {}", sequence(&elements, ", "))
            }
            ObjectState::Count(free) if self.subject.model() == Model::Semaphore => match free {
                0 => format!("{object} has no permits available"),
                1 => format!("{object} has 1 permit available"),
                free => format!("{object} has {free} permits available"),
            },
            ObjectState::Count(count) => format!("{object} is {count}"),
        }
    }

    fn describe_blocked(
        &self,
        order: &[crate::CounterexampleOperation],
        next: OperationId,
        filter: &[Value],
    ) -> String {
        let label = self.label(next);
        let state = no_order::replay(self.subject, order, filter)
            .map_or_else(String::new, |state| self.describe_state(&state, order));
        let action = match (&self.subject.record(next).operation, self.subject.state_before(next)) {
            (Operation::Read, Observed::Is(value)) => format!("read {value}"),
            (Operation::CompareAndSet { .. }, Observed::Is(value)) => {
                format!("changed it from {value}")
            }
            (Operation::CompareAndSet { .. }, Observed::IsNot(value)) => {
                format!("observed a value other than {value}")
            }
            (Operation::Append(suffix), _) => format!("appended {suffix}"),
            (Operation::Resign(leader), Observed::Is(_)) => format!("ended {leader}'s leadership"),
            (Operation::Claim(_) | Operation::Resign(_), _) => {
                "received a result that contradicts this".to_owned()
            }
            (Operation::Acquire, _) => "acquired it".to_owned(),
            (Operation::Release, _) => "released it".to_owned(),
            _ => return format!("{label} cannot come next: {state}, but {}.", self.operation(next)),
        };
        format!("{label} cannot come next: {state}, but {} {action}.", self.client(next))
    }
}
