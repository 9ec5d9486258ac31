//! Sentences about dependencies between transactions and about invalid reads.

use anachron_vocabulary::{OperationId, Outcome, Step, Value};

use crate::explain::words::{Voice, name};
use crate::transactions::counterexample::{InvalidRead, Link, Relation};
use crate::transactions::{
    Axioms, IsolationLevel, ReadAnomaly, answered, contradiction, elements, steps, writes,
};

/// The number of trailing elements by which a long list is shown.
const LIST_TAIL: usize = 4;

/// The most edges that a one-line summary mentions. For a longer cycle it mentions the anti-dependencies.
const MAX_SUMMARIZED: usize = 5;

/// Formats the result of a read, abbreviating a long list.
pub(crate) fn brief(value: &Value) -> String {
    match value {
        Value::List(elements) if elements.len() > LIST_TAIL + 1 => {
            let last: Vec<String> =
                elements[elements.len() - LIST_TAIL..].iter().map(Value::to_string).collect();
            format!("[…, {}]", last.join(", "))
        }
        other => other.to_string(),
    }
}

/// Returns the guarantee of a level that rules out its forbidden cycles.
pub(crate) fn rule(level: IsolationLevel) -> &'static str {
    match level.necessary.axioms {
        Axioms::ReadUncommitted => "writes must follow one commit order",
        Axioms::ReadCommitted => "a transaction must commit after those whose writes it reads or overwrites",
        Axioms::MonotonicAtomicView => {
            "after a transaction observes one write of another, it must observe the rest"
        }
        Axioms::ReadAtomic if level == IsolationLevel::SESSION_READ_ATOMIC => {
            "a transaction must observe all writes of the client's earlier transactions"
        }
        Axioms::ReadAtomic => "a transaction must observe all writes of another or none",
        Axioms::Causal => "a transaction must observe every write that causally precedes it",
        Axioms::Prefix => "each snapshot must be a prefix of one commit order",
        Axioms::ParallelSnapshot => "every cycle must have at least two rw edges",
        Axioms::Snapshot => "every cycle must have two consecutive rw edges",
        Axioms::Serializable => "no serial order contains a cycle",
    }
}

/// How a sentence refers to transactions.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Names {
    /// By their numbers in the explanation.
    Marks,
    /// By their clients, for a headline that stands alone.
    Clients,
}

impl Voice<'_> {
    pub(crate) fn key(key: &str) -> String {
        name(key, "key")
    }

    fn actor(&self, id: OperationId, names: Names) -> String {
        if names == Names::Marks { self.mark(id) } else { self.client(id) }
    }

    fn is_same_client(&self, one: OperationId, other: OperationId) -> bool {
        self.subject.record(one).client == self.subject.record(other).client
    }

    fn appends(&self, writer: OperationId, key: &str) -> bool {
        steps(self.subject.record(writer))
            .any(|(step, _)| matches!(step, Step::Append(name, _) if **name == *key))
    }

    /// Describes a transaction with its number: `op1: c1 read x=1 and wrote y=2.`
    pub(crate) fn say_transaction(&self, id: OperationId) -> String {
        match self.subject.record(id).outcome {
            Outcome::Failed => {
                let written = steps(self.subject.record(id)).filter(|(step, _)| step.value().is_some());
                let written: Vec<String> = written.map(|(step, _)| action(step, None)).collect();
                format!(
                    "{}: {} {}, but aborted.",
                    self.mark(id),
                    self.client(id),
                    crate::explain::words::list(&written)
                )
            }
            Outcome::Ok(_) | Outcome::Unknown => self.say_did(id),
        }
    }

    /// Describes what `writer` wrote to a link's key, as seen by `observer`: `c1's append of 1 to x`.
    fn change(&self, link: &Link, writer: OperationId, observer: OperationId, names: Names) -> String {
        let owner = if names == Names::Clients && self.is_same_client(writer, observer) {
            let is_later =
                (self.subject.record(writer).call, writer) > (self.subject.record(observer).call, observer);
            if is_later { "its own later" } else { "its own earlier" }.to_owned()
        } else {
            format!("{}'s", self.actor(writer, names))
        };
        let (key, value) = (Self::key(&link.key), link.written_by(self.subject.history(), writer));
        if self.appends(writer, &link.key) {
            format!("{owner} append of {value} to {key}")
        } else {
            format!("{owner} write of {key}={value}")
        }
    }

    /// States the evidence for an edge, without a full stop.
    pub(crate) fn say_link(&self, link: &Link, names: Names) -> String {
        let (from, to, key) =
            (self.actor(link.from, names), self.actor(link.to, names), Self::key(&link.key));
        let written = |writer| link.written_by(self.subject.history(), writer);
        match link.relation {
            Relation::WriteRead => format!("{to} saw {}", self.change(link, link.from, link.to, names)),
            Relation::WriteWrite { reader: Some(reader) } => {
                let (first, second) = (written(link.from), written(link.to));
                let saw_both = answered(self.subject.record(reader), &link.key)
                    .any(|read| elements(read).contains(&second));
                let order = if saw_both { "before" } else { "but without" };
                format!(
                    "{} read {key} with {from}'s {first} {order} {to}'s {second}",
                    self.actor(reader, names)
                )
            }
            Relation::WriteWrite { reader: None } => format!("{to} wrote {key} after {from}"),
            Relation::ReadWrite { .. } if names == Names::Clients => {
                format!("{from} did not see {}", self.change(link, link.to, link.from, names))
            }
            Relation::ReadWrite { step, source, .. } => {
                let read = self.result(link.from, step);
                match source {
                    Some(source) => {
                        let (source, value) = (self.mark(source), written(link.to));
                        format!("{from} read {key}={read} from {source}, which {to} overwrote with {value}")
                    }
                    None => format!(
                        "{from} read {key}={read}, without {}",
                        self.change(link, link.to, link.from, names)
                    ),
                }
            }
            Relation::Session => format!("{} ran {from} before {to}", self.client(link.from)),
            Relation::RealTime => format!("{from} returned before {to} started"),
        }
    }

    fn result(&self, id: OperationId, step: usize) -> String {
        steps(self.subject.record(id)).nth(step).and_then(|(_, result)| result).map(brief).unwrap_or_default()
    }

    /// Summarizes a cycle in one sentence that needs no numbers.
    pub(crate) fn summarize_cycle(&self, cycle: &[Link]) -> String {
        let history = self.subject.history();
        let did = |id: OperationId, link: &Link| {
            let step = if self.appends(id, &link.key) { Step::Append } else { Step::Write };
            format!(
                "{} {}",
                self.client(id),
                action(&step(link.key.as_str().into(), link.written_by(history, id)), None)
            )
        };
        if let [one, other] = cycle {
            if one.relation.is_antidependency() && other.relation.is_antidependency() {
                return format!(
                    "{} and {}, and neither saw what the other wrote",
                    did(one.from, other),
                    did(one.to, one)
                );
            }
            for (update, conflict) in [(one, other), (other, one)] {
                if let (Relation::ReadWrite { step, is_update: true, .. }, Relation::WriteWrite { .. }) =
                    (update.relation, conflict.relation)
                {
                    let (read, key) = (self.result(update.from, step), Self::key(&update.key));
                    let missed = self.change(update, update.to, update.from, Names::Clients);
                    return format!(
                        "{} after reading {key}={read}, but did not see {missed}",
                        did(update.from, update)
                    );
                }
            }
        }
        let has_antidependency = cycle.iter().any(|link| link.relation.is_antidependency());
        let is_mentioned = |link: &&Link| match link.relation {
            Relation::Session => false,
            Relation::ReadWrite { .. } => true,
            _ => cycle.len() <= MAX_SUMMARIZED || !has_antidependency,
        };
        let (times, dependencies): (Vec<&Link>, Vec<&Link>) =
            cycle.iter().filter(is_mentioned).partition(|link| link.relation == Relation::RealTime);
        let clauses = |links: Vec<&Link>| {
            let mut text = String::new();
            for (position, link) in links.iter().enumerate().take(MAX_SUMMARIZED) {
                let saw_before = links[..position]
                    .last()
                    .is_some_and(|seen| (seen.relation, seen.to) == (Relation::WriteRead, link.from));
                let (separator, clause) = if saw_before && link.relation.is_antidependency() {
                    (" but not ", self.change(link, link.to, link.from, Names::Clients))
                } else {
                    (if position == 0 { "" } else { ", and " }, self.say_link(link, Names::Clients))
                };
                text.extend([separator, &clause]);
            }
            text
        };
        if times.is_empty() {
            clauses(dependencies)
        } else {
            format!("{}, although {}", clauses(dependencies), clauses(times))
        }
    }

    /// States what is wrong with a read, without a full stop.
    pub(crate) fn say_invalid_read(&self, read: &InvalidRead, names: Names) -> String {
        let InvalidRead { anomaly, reader, step, key, value, other, interrupted } = read;
        let (record, place, result) =
            (self.subject.record(*reader), Self::key(key), self.result(*reader, *step));
        let is_entire = answered(record, key)
            .any(|read| read == value || (*value == Value::Null && elements(read).is_empty()));
        let shown =
            if is_entire { format!("{place}={result}") } else { format!("{} in {place}", brief(value)) };
        let actor = |id: &Option<OperationId>| {
            id.map_or_else(|| "another transaction".to_owned(), |id| self.actor(id, names))
        };
        let (reader, writer) = (self.actor(*reader, names), actor(other));
        match anomaly {
            ReadAnomaly::Absent => {
                format!(
                    "{reader} read {shown}, although another read shows that the key had an initial value"
                )
            }
            ReadAnomaly::Garbage if *value == Value::Null => {
                format!(
                    "{reader} read {shown}, which no transaction wrote and which is not the initial value"
                )
            }
            ReadAnomaly::Garbage => format!("{reader} read {shown}, which no transaction wrote"),
            ReadAnomaly::Aborted => {
                format!("{reader} read {shown}, which {writer} wrote in a transaction that aborted")
            }
            ReadAnomaly::Intermediate if other.is_some_and(|other| self.appends(other, key)) => {
                format!(
                    "{reader} read {shown}, without what {writer} appended after it in the same transaction"
                )
            }
            ReadAnomaly::Intermediate => {
                format!("{reader} read {shown}, which {writer} overwrote before it committed")
            }
            ReadAnomaly::Future => format!("{reader} read {shown} before the same transaction wrote it"),
            ReadAnomaly::Duplicate => format!("{reader} read {shown} more often than it was appended"),
            ReadAnomaly::Reordered => {
                let written = other.iter().flat_map(|&other| writes(self.subject.record(other), key));
                let before =
                    written.take_while(|written| *written != value).last().map(brief).unwrap_or_default();
                format!(
                    "{reader} read {shown} without {before} before it, although {writer} appended {before} first"
                )
            }
            ReadAnomaly::Interleaved => format!(
                "{reader} read {place}={result}, so {writer} appended {value} between two appends of a \
                 single transaction by {}",
                interrupted.map(|id| self.client(id)).unwrap_or_default()
            ),
            ReadAnomaly::Incompatible => {
                let differs = |read: &'_ Value| {
                    let pairs = elements(value).iter().zip(elements(read)).zip(1..);
                    pairs
                        .filter(|((one, other), _)| one != other)
                        .map(|((one, other), at)| (at, one.clone(), other.clone()))
                        .next()
                };
                match other
                    .iter()
                    .flat_map(|&other| answered(self.subject.record(other), key))
                    .find_map(differs)
                {
                    Some((at, one, there)) => {
                        format!("{reader} read {one} as element {at} of {place}, but {writer} read {there}")
                    }
                    None => format!("{reader} read {shown}, which contradicts what {writer} read"),
                }
            }
            ReadAnomaly::MissedOwnWrite | ReadAnomaly::NonRepeatable => match contradiction(record, key) {
                Some((step, earlier, later)) => {
                    format!(
                        "{reader} {} and then read {place}={} in the same transaction",
                        action(step, earlier),
                        brief(later)
                    )
                }
                None => format!(
                    "{reader} read {shown}, which contradicts an earlier step of the same transaction"
                ),
            },
        }
    }
}

/// Describes a step: `wrote x=1`.
fn action(step: &Step, result: Option<&Value>) -> String {
    let key = Voice::key(step.register());
    match step {
        Step::Read(_) => format!("read {key}={}", result.map(brief).unwrap_or_default()),
        Step::Write(_, value) => format!("wrote {key}={value}"),
        Step::Append(_, value) => format!("appended {value} to {key}"),
    }
}
