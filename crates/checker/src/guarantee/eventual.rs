//! Checks that grow-only sets neither lose nor invent elements. An element may be missing from any read but the last.
//!
//! The rules are those of Jepsen's `set-full` checker, which Maelstrom uses for `broadcast` and `g-set`. An element is *known* once
//! an `add` has acknowledged it or a read has returned it, and reads are ordered by their calls.
//!
//! | Element | Definition |
//! |---|---|
//! | Stable | The last read contains it |
//! | Late | It is stable, but a read that was called after it was known lacks it |
//! | Lost | The last read was called after it was known, and lacks it |
//! | Invented | A read returned it before any client tried to add it |
//!
//! A lost or invented element is a violation. Otherwise, a set without a stable element is undecided. `set-full` ignores invented
//! elements; that rule extends the one that Jepsen's `set` checker applies to the last read. If several reads are the last
//! because their calls have the same timestamp, and they disagree on a known element, the set is undecided: `set-full` would
//! accept one order of these calls and reject another.

use anachron_history::History;
use anachron_history::elements::{Element, Elements};
use anachron_sorted::SortedMap;
use anachron_vocabulary::{Key, Operation, OperationId, Outcome, Reply, Value};

use super::GuaranteeResult;
use crate::explain::AnomalyKind;
use crate::levels::State;

/// The maximum number of elements that a line of evidence lists.
const MAX_LISTED: usize = 10;

/// An element, and a read that lacks it although `witness` had confirmed it.
struct Absence<'h> {
    value: &'h Value,
    witness: OperationId,
    read: OperationId,
}

/// The elements of all sets that were not simply present.
#[derive(Default)]
struct Findings<'h> {
    lost: Vec<Absence<'h>>,
    late: Vec<Absence<'h>>,
    /// Each value with its read.
    invented: Vec<(&'h Value, OperationId)>,
    /// The elements on which simultaneous last reads disagree, each with a read that lacks it.
    disputed: Vec<(&'h Value, OperationId)>,
    /// The known elements that no later read confirms or refutes, each with its `add`.
    unread: Vec<(&'h Value, OperationId)>,
    /// The reason that some set is undecided.
    doubt: Option<String>,
}

pub(super) fn check(history: &History) -> GuaranteeResult {
    let mut sets = SortedMap::<Key, Vec<OperationId>>::new();
    for (id, record) in history.iter() {
        sets.entry(record.key).or_default().push(id);
    }
    let mut findings = Findings::default();
    for (&key, ids) in &sets {
        findings.add_set(history, key, ids);
    }
    findings.conclude(history)
}

impl<'h> Findings<'h> {
    fn add_set(&mut self, history: &'h History, key: Key, ids: &[OperationId]) {
        let is_supported =
            |id: &OperationId| match (&history.record(*id).operation, &history.record(*id).outcome) {
                (Operation::Read, Outcome::Ok(reply)) => {
                    matches!(reply, Reply::Value(Value::List(_) | Value::Null))
                }
                (Operation::Read | Operation::Add(_), _) | (_, Outcome::Failed) => true,
                _ => false,
            };
        if let Some(&other) = ids.iter().find(|id| !is_supported(id)) {
            let name = history.record(other).operation.name();
            self.doubt = Some(format!(
                "Operation {} (`{name}`) is neither an add nor a read of all elements.",
                other.0
            ));
            return;
        }
        let Elements { added, invented } = Elements::track(history, ids);
        self.invented.extend(invented);
        let mut has_stable = false;
        for Element { value, add, known, last_present, last_absent, .. } in added {
            let Some((known_at, witness)) = known else { continue };
            let is_stable = last_present.map(|(call, _)| call) > last_absent.map(|(call, _)| call);
            has_stable |= is_stable;
            match last_absent.filter(|&(call, _)| known_at < call) {
                Some((_, read)) if is_stable => self.late.push(Absence { value, witness, read }),
                Some((call, read)) if last_present.is_some_and(|(other, _)| other == call) => {
                    self.disputed.push((value, read));
                }
                Some((_, read)) => self.lost.push(Absence { value, witness, read }),
                None if is_stable => {}
                None => self.unread.push((value, add)),
            }
        }
        if !has_stable {
            let name = history.key_name(key);
            let set = if name.is_empty() { "the set".to_owned() } else { format!("set {name}") };
            self.doubt =
                Some(format!("No final read returned an element of {set}. Read it after the last add."));
        }
    }

    fn conclude(self, history: &History) -> GuaranteeResult {
        let client = |id| history.client_name(history.record(id).client);
        let mut result = if let Some(&Absence { value, witness, read }) = self.lost.first() {
            let verb = if history.record(witness).operation == Operation::Read { "read" } else { "added" };
            let text = format!(
                "Client {} had {verb} {value}, but the last read, by client {}, lacks it.",
                client(witness),
                client(read)
            );
            GuaranteeResult::violation(AnomalyKind::Vanished, vec![witness, read], &text)
        } else if let Some(&(value, read)) = self.invented.first() {
            let text = format!("Client {} read {value}, which no client had tried to add.", client(read));
            GuaranteeResult::violation(AnomalyKind::Phantom, vec![read], &text)
        } else if !self.disputed.is_empty() {
            let text = "The last reads start at the same time and disagree. Read the set again after them.";
            GuaranteeResult::new(State::Undecided, text)
        } else if let Some(doubt) = &self.doubt {
            GuaranteeResult::new(State::Undecided, doubt)
        } else {
            GuaranteeResult::new(State::Holds, "No element is lost or invented.")
        };
        let with_reads =
            |absences: &[Absence<'h>]| absences.iter().map(|absence| (absence.value, absence.read)).collect();
        let groups = [
            ("lost", with_reads(&self.lost)),
            ("invented", self.invented),
            ("in only some of the last reads", self.disputed),
            ("late, but present in the end", with_reads(&self.late)),
            ("too recent for the last read", self.unread),
        ];
        let groups = groups.iter().filter(|(_, elements)| !elements.is_empty());
        result.evidence.extend(groups.map(|(label, elements)| describe(history, label, elements)));
        result
    }
}

/// Counts and lists elements, each of which comes with an operation on its set.
fn describe(history: &History, label: &str, elements: &[(&Value, OperationId)]) -> String {
    let name = |&(value, id): &(&Value, OperationId)| match history.keys.len() {
        0 | 1 => value.to_string(),
        _ => format!("{value} in {}", history.key_name(history.record(id).key)),
    };
    let listed: Vec<String> = elements.iter().take(MAX_LISTED).map(name).collect();
    let subject = if elements.len() == 1 { "element is" } else { "elements are" };
    let end = if elements.len() > MAX_LISTED { ", ..." } else { "." };
    format!("{} {subject} {label}: {}{end}", elements.len(), listed.join(", "))
}
