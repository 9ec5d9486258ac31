//! Verifies counterexamples of a key whose appends return the new length.
//!
//! ```text
//! append "c" → 4 ├──┤
//! read → "abcd"        ├──┤    "c" is not the fourth byte, and no write can come in between
//! ```
//!
//! The counterexample consists of reads, writes, and appends with their lengths. It is valid if it has no linearization
//! from any state, although omitted updates may take effect in each *gap* between two of its operations. An omitted
//! update is available in every gap that real-time order allows, and its result is ignored.
//!
//! The counterexample may also list updates as being of unknown outcome. Such an update is *spent* if the earlier
//! operations, which all precede the later ones, have no linearization without it. The counterexample is then valid if the
//! later operations have none without the spent updates.
//!
//! # Proof
//!
//! A linearization of the object orders the included operations, and has only available updates in each gap. The search
//! follows that order. It knows the string after an operation if that is a read or a write, or if the string is a prefix
//! of an included read. Otherwise it knows only the length, which suffices: no append can turn such a string into a
//! prefix of an included read. In a gap, the string grows from its previous value or from the last write, by a sequence
//! of available suffixes, none of whose appends takes effect twice. Treating `null` as the empty string, and a
//! compare-and-set as a write, only allows more. A spent update takes effect before one of the earlier operations, and so
//! in no gap between the later ones.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use anachron_history::Record;
use anachron_vocabulary::command::{Command, Guard, Returns};
use anachron_vocabulary::{Operation, OperationId, Outcome, Reply, Value};

use super::records::ObjectRecords;
use super::unobserved::may_mutate;
use super::{CounterexampleOperation, OperationForm};

/// The largest number of operations in a counterexample.
const MAX_OPERATIONS: usize = u128::BITS as usize;
/// The number of configurations at which the search gives up.
const MAX_CONFIGURATIONS: usize = 50_000;
/// If the bytes by which a string must grow in one gap, times the number of suffixes, exceed this, it is assumed to be able to,
/// provided that the suffixes are long enough in total.
const MAX_SUBSET_SUM_STEPS: usize = 1 << 20;

enum Access {
    Read(Arc<str>),
    Write(Arc<str>),
    /// The suffix, and the length that the append returned.
    Append(Arc<str>, Option<i64>),
}

fn text(value: &Value) -> Option<Arc<str>> {
    match value {
        Value::Text(text) => Some(Arc::clone(text)),
        Value::Null => Some("".into()),
        _ => None,
    }
}

/// Returns an operation's access to a string, or `None` if it has another effect or may have none.
fn access(record: &Record) -> Option<Access> {
    let result = if let Outcome::Ok(Reply::Value(result)) = &record.outcome { Some(result) } else { None };
    match (&record.operation, record.operation.as_command()) {
        (Operation::Read, _) => text(result?).map(Access::Read),
        (Operation::Write(value), _) => text(value).map(Access::Write),
        (Operation::Delete, _) => text(&Value::Null).map(Access::Write),
        (Operation::Append(suffix), _) => Some(Access::Append(text(suffix)?, None)),
        (
            _,
            Some(Command {
                base: Operation::Append(suffix),
                guard: Guard::Always,
                returns: Returns::Size,
                ..
            }),
        ) => {
            let length = if let Some(&Value::Integer(length)) = result { Some(length) } else { None };
            Some(Access::Append(text(suffix)?, length))
        }
        _ => None,
    }
}

/// A string's length, and its bytes if they are known.
type State<'a> = (usize, Option<&'a [u8]>);

/// The omitted updates that are available between two operations.
#[derive(Default)]
struct Gap<'a> {
    /// The values that the string may grow from, or none if it may have any value.
    starts: Vec<State<'a>>,
    suffixes: Vec<&'a [u8]>,
}

impl Gap<'_> {
    fn reaches_length(&self, length: usize) -> bool {
        let total: usize = self.suffixes.iter().map(|suffix| suffix.len()).sum();
        let growths = self.starts.iter().filter_map(|(start, _)| length.checked_sub(*start));
        let growths: Vec<usize> = growths.filter(|&growth| growth <= total).collect();
        let Some(&most) = growths.iter().max() else { return self.starts.is_empty() };
        if growths.contains(&0) || most.saturating_mul(self.suffixes.len()) > MAX_SUBSET_SUM_STEPS {
            return true;
        }
        let mut is_sum = vec![false; most + 1];
        is_sum[0] = true;
        for suffix in &self.suffixes {
            for sum in (suffix.len()..=most).rev() {
                is_sum[sum] |= is_sum[sum - suffix.len()];
            }
        }
        growths.iter().any(|&growth| is_sum[growth])
    }

    fn reaches_text(&self, text: &[u8]) -> bool {
        let starts =
            self.starts.iter().filter(|(_, start)| start.is_some_and(|start| text.starts_with(start)));
        let mut positions: BTreeSet<usize> = anachron_sorted::insert_all(starts.map(|(length, _)| *length));
        while let Some(position) = positions.pop_first() {
            if position == text.len() {
                return true;
            }
            let next = self
                .suffixes
                .iter()
                .filter(|suffix| !suffix.is_empty() && text[position..].starts_with(suffix));
            positions.extend(next.map(|suffix| position + suffix.len()));
        }
        self.starts.is_empty()
    }
}

/// Returns whether the rule allows a counterexample to include this operation.
pub(crate) fn is_length_evidence(record: &Record) -> bool {
    matches!(record.outcome, Outcome::Ok(_))
        && !matches!(access(record), None | Some(Access::Append(_, None)))
}

/// Returns whether these distinct operations of a key have no linearization, unless one of the updates `without` takes effect
/// between two of them.
pub(crate) fn is_length_violation(
    object: &ObjectRecords<'_>,
    ids: &[OperationId],
    without: &[OperationId],
) -> bool {
    Operations::new(object, ids, without).is_some_and(|operations| operations.has_no_linearization())
}

/// Returns whether these distinct operations are a valid counterexample.
pub(crate) fn is_length_counterexample(
    object: &ObjectRecords<'_>,
    entries: &[CounterexampleOperation],
) -> bool {
    let with_form =
        |form| entries.iter().filter(|entry| entry.kept == form).map(|entry| entry.id).collect::<Vec<_>>();
    let (mut ids, updates) = (with_form(OperationForm::AsItWas), with_form(OperationForm::AsUnknown));
    if entries.len() > MAX_OPERATIONS || ids.len() + updates.len() < entries.len() {
        return false;
    }
    if updates.is_empty() {
        return is_length_violation(object, &ids, &[]);
    }
    anachron_sorted::by_key(&mut ids, |&id| object.record(id).call);
    (1..ids.len()).rev().map(|split| ids.split_at(split)).any(|(earlier, later)| {
        earlier.iter().all(|&id| object.record(id).precedes(object.record(later[0])))
            && is_length_violation(object, later, &updates)
            && updates.iter().all(|&update| is_length_violation(object, earlier, &[update]))
    })
}

struct Operations<'h> {
    included: Vec<(&'h Record, Access)>,
    /// The omitted updates that may take effect between two included operations.
    omitted: Vec<(&'h Record, Access)>,
}

impl<'h> Operations<'h> {
    /// Returns `None` if the rule does not apply.
    fn new(object: &ObjectRecords<'h>, ids: &[OperationId], without: &[OperationId]) -> Option<Self> {
        let records = || ids.iter().map(|&id| object.record(id));
        if ids.len() > MAX_OPERATIONS || !records().all(is_length_evidence) {
            return None;
        }
        let first = records().min_by_key(|record| record.call)?;
        let last = records().max_by_key(|record| record.returned())?;
        let mut omitted = Vec::new();
        for (id, record) in object.iter() {
            let is_outside = record.precedes(first) || last.precedes(record);
            if is_outside
                || record.outcome == Outcome::Failed
                || !may_mutate(record)
                || ids.contains(&id)
                || without.contains(&id)
            {
                continue;
            }
            let access = match &record.operation {
                Operation::CompareAndSet { new, .. } => Access::Write(text(new)?),
                _ => access(record)?,
            };
            omitted.push((record, access));
        }
        Some(Self {
            included: records().filter_map(|record| Some((record, access(record)?))).collect(),
            omitted,
        })
    }

    /// Returns the states after operation `next`, given the previous operation and the state after it.
    fn successors<'a>(&'a self, previous: Option<(usize, State<'a>)>, next: usize) -> Vec<State<'a>> {
        let known = |text: &'a [u8]| (text.len(), Some(text));
        let (record, access) = &self.included[next];
        let mut gap = Gap::default();
        if let Some((previous, state)) = previous {
            gap.starts.push(state);
            for (other, access) in &self.omitted {
                match access {
                    _ if other.precedes(self.included[previous].0) || record.precedes(other) => {}
                    Access::Write(text) => gap.starts.push(known(text.as_bytes())),
                    Access::Append(suffix, _) => gap.suffixes.push(suffix.as_bytes()),
                    Access::Read(_) => {}
                }
            }
        }
        let (suffix, length) = match access {
            Access::Read(text) if !gap.reaches_text(text.as_bytes()) => return Vec::new(),
            Access::Read(text) | Access::Write(text) => return vec![known(text.as_bytes())],
            Access::Append(suffix, length) => {
                (suffix.as_bytes(), length.and_then(|length| usize::try_from(length).ok()))
            }
        };
        let Some(length) = length.filter(|&length| length >= suffix.len()) else { return Vec::new() };
        let reads = self.included.iter().filter_map(|(_, access)| match access {
            Access::Read(text) => text.as_bytes().get(..length),
            _ => None,
        });
        let is_reached =
            |prefix: &&[u8]| prefix.strip_suffix(suffix).is_some_and(|before| gap.reaches_text(before));
        let mut states: Vec<State<'a>> = reads.filter(is_reached).map(known).collect();
        states.dedup();
        // A known string allows everything that its length alone does.
        if states.is_empty() && gap.reaches_length(length - suffix.len()) {
            states.push((length, None));
        }
        states
    }

    fn has_no_linearization(&self) -> bool {
        let (mut visited, mut successors) = (BTreeSet::new(), BTreeMap::new());
        let mut stack = vec![(0_u128, None)];
        while let Some((placed, previous)) = stack.pop() {
            let remaining = || (0..self.included.len()).filter(move |index| placed >> index & 1 == 0);
            let Some(first) =
                remaining().map(|index| self.included[index].0).min_by_key(|record| record.returned())
            else {
                return false;
            };
            if visited.len() > MAX_CONFIGURATIONS {
                return false;
            }
            for next in remaining().rev().filter(|&next| !first.precedes(self.included[next].0)) {
                let states =
                    successors.entry((previous, next)).or_insert_with(|| self.successors(previous, next));
                let configurations = states.iter().map(|&state| (placed | 1 << next, Some((next, state))));
                stack.extend(configurations.filter(|&configuration| visited.insert(configuration)));
            }
        }
        true
    }
}
