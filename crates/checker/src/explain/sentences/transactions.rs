//! Sentences about dependencies between transactions and about invalid reads.

use anachron_vocabulary::{OperationId, Outcome, Step, Value};

use crate::explain::render::{Renderer, abbreviate, format_assignment, format_name};
use crate::transactions::counterexample::{DependencyEdge, EarlyRead, InvalidRead, Relation};
use crate::transactions::{
    Axioms, IsolationLevel, ReadAnomaly, elements, find_internal_contradiction, read_values, steps, writes,
};

/// The maximum number of dependencies, and separately of real-time edges, in a one-line summary. If a cycle
/// is longer than this and has anti-dependencies, the summary mentions only those.
const MAX_SUMMARIZED: usize = 5;

/// Returns the guarantee of `level` that a forbidden cycle violates.
pub(crate) fn level_guarantee(level: IsolationLevel) -> &'static str {
    match level.necessary.axioms {
        _ if level.forbids_lost_updates() => "two transactions cannot both update the version that they read",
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
        Axioms::ParallelSnapshot => "this level allows a cycle only if it has at least two rw edges",
        Axioms::Snapshot => "this level allows a cycle only if it has two consecutive rw edges",
        Axioms::Serializable => "no serial order can satisfy all of these dependencies",
    }
}

/// How a sentence refers to transactions.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum NameStyle {
    /// By their labels, such as `op1`.
    Labels,
    /// By their clients, for a headline that stands alone.
    Clients,
}

impl Renderer<'_> {
    pub(crate) fn format_key(key: &str) -> String {
        format_name(key, "key")
    }

    fn actor(&self, id: OperationId, style: NameStyle) -> String {
        if style == NameStyle::Labels { self.label(id) } else { self.client(id) }
    }

    fn is_same_client(&self, first: OperationId, second: OperationId) -> bool {
        self.subject.record(first).client == self.subject.record(second).client
    }

    fn appends_to(&self, writer: OperationId, key: &str) -> bool {
        steps(self.subject.record(writer))
            .any(|(step, _)| matches!(step, Step::Append(name, _) if **name == *key))
    }

    /// Describes a transaction with its label: `op1: c1 read x=1 and wrote y=2.`
    pub(crate) fn describe_transaction(&self, id: OperationId) -> String {
        match self.subject.record(id).outcome {
            Outcome::Failed => {
                let written = steps(self.subject.record(id)).filter(|(step, _)| step.value().is_some());
                let written: Vec<String> = written.map(|(step, _)| describe_action(step, None)).collect();
                format!(
                    "{}: {} {}, but aborted.",
                    self.label(id),
                    self.client(id),
                    crate::explain::render::list(&written)
                )
            }
            Outcome::Ok(_) | Outcome::Unknown => self.describe_operation(id),
        }
    }

    /// Describes what `writer` wrote to the key of a dependency edge, in a sentence about `observer`:
    /// `c1's append of 1 to x`.
    fn describe_write(
        &self,
        edge: &DependencyEdge,
        writer: OperationId,
        observer: OperationId,
        style: NameStyle,
    ) -> String {
        let possessive = if style == NameStyle::Clients && self.is_same_client(writer, observer) {
            let is_later =
                (self.subject.record(writer).call, writer) > (self.subject.record(observer).call, observer);
            if is_later { "its own later" } else { "its own earlier" }.to_owned()
        } else {
            format!("{}'s", self.actor(writer, style))
        };
        let (key, value) = (Self::format_key(&edge.key), edge.written_by(self.subject.history(), writer));
        if self.appends_to(writer, &edge.key) {
            format!("{possessive} append of {value} to {key}")
        } else {
            format!("{possessive} write of {}", format_assignment(&key, value))
        }
    }

    /// States the evidence for an edge, without a full stop.
    pub(crate) fn describe_edge(&self, edge: &DependencyEdge, style: NameStyle) -> String {
        let (from, to, key) =
            (self.actor(edge.from, style), self.actor(edge.to, style), Self::format_key(&edge.key));
        let written = |writer| edge.written_by(self.subject.history(), writer);
        match edge.relation {
            Relation::WriteRead => {
                format!("{to} saw {}", self.describe_write(edge, edge.from, edge.to, style))
            }
            Relation::WriteWrite { reader: Some(reader) } => {
                let (first, second) = (written(edge.from), written(edge.to));
                let saw_both = read_values(self.subject.record(reader), &edge.key)
                    .any(|read| elements(read).contains(&second));
                let order = if saw_both { "before" } else { "but without" };
                format!(
                    "{} read {key} with {from}'s {first} {order} {to}'s {second}",
                    self.actor(reader, style)
                )
            }
            Relation::WriteWrite { reader: None } => format!("{to} wrote {key} after {from}"),
            Relation::ReadWrite { .. } if style == NameStyle::Clients => {
                format!("{from} did not see {}", self.describe_write(edge, edge.to, edge.from, style))
            }
            Relation::ReadWrite { step, source, .. } => {
                let read = self.read_result(edge.from, step);
                match source {
                    Some(source) => {
                        let (source, value) = (self.label(source), written(edge.to));
                        format!(
                            "{from} read {} from {source}, which {to} overwrote with {value}",
                            format_assignment(&key, &read)
                        )
                    }
                    None => format!(
                        "{from} read {} and did not see {}",
                        format_assignment(&key, &read),
                        self.describe_write(edge, edge.to, edge.from, style)
                    ),
                }
            }
            Relation::Session => format!("{} ran {from} before {to}", self.client(edge.from)),
            Relation::RealTime => format!("{from} returned before {to} started"),
        }
    }

    fn read_result(&self, id: OperationId, step: usize) -> String {
        steps(self.subject.record(id))
            .nth(step)
            .and_then(|(_, result)| result)
            .map(abbreviate)
            .unwrap_or_default()
    }

    /// Summarizes a cycle in one sentence without operation labels.
    pub(crate) fn summarize_cycle(&self, cycle: &[DependencyEdge]) -> String {
        let history = self.subject.history();
        let write_clause = |id: OperationId, edge: &DependencyEdge| {
            let step = if self.appends_to(id, &edge.key) { Step::Append } else { Step::Write };
            format!(
                "{} {}",
                self.client(id),
                describe_action(&step(edge.key.as_str().into(), edge.written_by(history, id)), None)
            )
        };
        if let [first, second] = cycle {
            if first.relation.is_antidependency() && second.relation.is_antidependency() {
                return format!(
                    "{} and {}, and neither saw what the other wrote",
                    write_clause(first.from, second),
                    write_clause(first.to, first)
                );
            }
            for (update, conflict) in [(first, second), (second, first)] {
                if let (Relation::ReadWrite { step, is_update: true, .. }, Relation::WriteWrite { .. }) =
                    (update.relation, conflict.relation)
                {
                    let (read, key) = (self.read_result(update.from, step), Self::format_key(&update.key));
                    let missed = self.describe_write(update, update.to, update.from, NameStyle::Clients);
                    // The sentence names the transaction's last write of the key.
                    let writes_later = (steps(self.subject.record(update.from)).skip(step))
                        .any(|(later, _)| later.value().is_some() && **later.register() == *update.key);
                    let reading = if writes_later { "after reading" } else { "and then read" };
                    return format!(
                        "{} {reading} {}, but did not see {missed}",
                        write_clause(update.from, update),
                        format_assignment(&key, read)
                    );
                }
            }
        }
        let has_antidependency = cycle.iter().any(|edge| edge.relation.is_antidependency());
        let is_mentioned = |edge: &&DependencyEdge| match edge.relation {
            Relation::Session => false,
            Relation::ReadWrite { .. } => true,
            _ => cycle.len() <= MAX_SUMMARIZED || !has_antidependency,
        };
        let (real_time, dependencies): (Vec<&DependencyEdge>, Vec<&DependencyEdge>) =
            cycle.iter().filter(is_mentioned).partition(|edge| edge.relation == Relation::RealTime);
        let clauses = |edges: Vec<&DependencyEdge>| {
            let mut text = String::new();
            for (position, edge) in edges.iter().enumerate().take(MAX_SUMMARIZED) {
                let follows_read_edge = edges[..position].last().is_some_and(|previous| {
                    (previous.relation, previous.to) == (Relation::WriteRead, edge.from)
                });
                let (separator, clause) = if follows_read_edge && edge.relation.is_antidependency() {
                    (" but not ", self.describe_write(edge, edge.to, edge.from, NameStyle::Clients))
                } else {
                    (if position == 0 { "" } else { ", and " }, self.describe_edge(edge, NameStyle::Clients))
                };
                text.extend([separator, &clause]);
            }
            text
        };
        if real_time.is_empty() {
            clauses(dependencies)
        } else {
            format!("{}, although {}", clauses(dependencies), clauses(real_time))
        }
    }

    /// States that a read came too early, without a full stop.
    pub(crate) fn describe_early_read(&self, read: &EarlyRead, style: NameStyle) -> String {
        let (reader, key, value) =
            (self.actor(read.reader, style), Self::format_key(&read.key), abbreviate(&read.value));
        if read.is_element {
            format!("{reader} read {value} in {key} before any append of it began")
        } else {
            format!("{reader} read {} before any write of it began", format_assignment(&key, value))
        }
    }

    /// States what is wrong with a read, without a full stop.
    pub(crate) fn describe_invalid_read(&self, read: &InvalidRead, style: NameStyle) -> String {
        let InvalidRead { anomaly, reader, step, key, value, other, interrupted } = read;
        let (record, key_name, result) =
            (self.subject.record(*reader), Self::format_key(key), self.read_result(*reader, *step));
        let is_entire_result = read_values(record, key)
            .any(|read| read == value || (*value == Value::Null && elements(read).is_empty()));
        let observed = if is_entire_result {
            format_assignment(&key_name, &result)
        } else {
            format!("{} in {key_name}", abbreviate(value))
        };
        let actor = |id: &Option<OperationId>| {
            id.map_or_else(|| "another transaction".to_owned(), |id| self.actor(id, style))
        };
        let (reader, other_actor) = (self.actor(*reader, style), actor(other));
        match anomaly {
            ReadAnomaly::Absent => {
                format!(
                    "{reader} read {observed}, although another read shows that the key had an initial value"
                )
            }
            ReadAnomaly::Garbage if *value == Value::Null => {
                format!(
                    "{reader} read {observed}, which no transaction wrote and which is not the initial value"
                )
            }
            ReadAnomaly::Garbage => format!("{reader} read {observed}, which no transaction wrote"),
            ReadAnomaly::Aborted => {
                format!("{reader} read {observed}, which {other_actor} wrote before it aborted")
            }
            ReadAnomaly::Intermediate if other.is_some_and(|other| self.appends_to(other, key)) => {
                format!(
                    "{reader} read {observed}, without what {other_actor} appended after it in the same transaction"
                )
            }
            ReadAnomaly::Intermediate => {
                format!("{reader} read {observed}, which {other_actor} overwrote before it committed")
            }
            ReadAnomaly::Future => format!("{reader} read {observed} before the same transaction wrote it"),
            ReadAnomaly::Duplicate => format!("{reader} read {observed} more often than it was appended"),
            ReadAnomaly::Reordered => {
                let written = other.iter().flat_map(|&other| writes(self.subject.record(other), key));
                let before = written
                    .take_while(|written| *written != value)
                    .last()
                    .map(abbreviate)
                    .unwrap_or_default();
                format!(
                    "{reader} read {observed} without {before} before it, although {other_actor} appended {before} first"
                )
            }
            ReadAnomaly::Interleaved => format!(
                "{reader} read {}, so {other_actor} appended {value} between two appends of a \
                 single transaction by {}",
                format_assignment(&key_name, &result),
                interrupted.map(|id| self.client(id)).unwrap_or_default()
            ),
            ReadAnomaly::Incompatible => {
                let first_difference = |read: &'_ Value| {
                    let pairs = elements(value).iter().zip(elements(read)).zip(1..);
                    pairs
                        .filter(|((first, second), _)| first != second)
                        .map(|((first, second), position)| (position, first.clone(), second.clone()))
                        .next()
                };
                match other
                    .iter()
                    .flat_map(|&other| read_values(self.subject.record(other), key))
                    .find_map(first_difference)
                {
                    Some((position, first, second)) => {
                        format!(
                            "{reader} read {first} as element {position} of {key_name}, but {other_actor} read {second}"
                        )
                    }
                    None => format!("{reader} read {observed}, which contradicts what {other_actor} read"),
                }
            }
            ReadAnomaly::MissedOwnWrite | ReadAnomaly::NonRepeatable => {
                match find_internal_contradiction(record, key) {
                    Some((step, earlier, later)) => {
                        format!(
                            "{reader} {} and then read {} in the same transaction",
                            describe_action(step, earlier),
                            format_assignment(&key_name, abbreviate(later))
                        )
                    }
                    None => format!(
                        "{reader} read {observed}, which contradicts an earlier step of the same transaction"
                    ),
                }
            }
        }
    }
}

/// Describes one step of a transaction: `wrote x=1`.
fn describe_action(step: &Step, result: Option<&Value>) -> String {
    let key = Renderer::format_key(step.register());
    match step {
        Step::Read(_) => {
            format!("read {}", format_assignment(&key, result.map(abbreviate).unwrap_or_default()))
        }
        Step::Write(_, value) => format!("wrote {}", format_assignment(&key, value)),
        Step::Append(_, value) => format!("appended {value} to {key}"),
    }
}
