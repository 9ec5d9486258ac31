//! Follows the elements of a grow-only set through its reads, as Jepsen's `set-full` checker does.
//!
//! ```text
//! add 7 returns at 10; reads called at 20 and 30 return [] and [7]   →   known at 10, last absent at 20, last present at 30
//! ```
//!
//! A read concerns only the elements whose `add` was called before it returned. Apart from sorting and lookups, the time is
//! linear in the size of the history.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use anachron_vocabulary::{Operation, OperationId, Outcome, Reply, Value};

use crate::{History, Timestamp};

/// The observations of one value that a client tried to add.
#[derive(Debug)]
#[allow(missing_docs)] // the names document the fields
pub struct Element<'h> {
    pub value: &'h Value,
    /// The first attempt to add the value.
    pub add: OperationId,
    /// The return time and ID of the first operation that acknowledged or returned the value.
    pub known: Option<(Timestamp, OperationId)>,
    /// The call time and ID of the latest read that contains the value.
    pub last_present: Option<(Timestamp, OperationId)>,
    /// The call time and ID of the latest read that lacks the value.
    pub last_absent: Option<(Timestamp, OperationId)>,
    added_at: Timestamp,
}

/// The observations of one set.
#[derive(Debug)]
pub struct Elements<'h> {
    /// Sorted by value.
    pub added: Vec<Element<'h>>,
    /// The values that were read although no client had tried to add them, each with its first such read.
    pub invented: BTreeMap<&'h Value, OperationId>,
}

struct Read<'h> {
    id: OperationId,
    call: Timestamp,
    end: Timestamp,
    values: &'h [Value],
}

impl Element<'_> {
    fn confirm(&mut self, time: Timestamp, id: OperationId) {
        self.known = Some(self.known.map_or((time, id), |known| known.min((time, id))));
    }
}

impl<'h> Elements<'h> {
    /// Follows the elements through the operations `ids`. Ignores all but adds, and reads of a list or `null`.
    pub fn track(history: &'h History, ids: &[OperationId]) -> Self {
        let mut added = BTreeMap::new();
        let mut reads = Vec::new();
        for &id in ids {
            let record = history.record(id);
            let call = record.call;
            match (&record.operation, &record.outcome, record.end) {
                (Operation::Add(value), outcome, end) => {
                    let first = Element {
                        value,
                        add: id,
                        known: None,
                        last_present: None,
                        last_absent: None,
                        added_at: call,
                    };
                    let element = added.entry(value).or_insert(first);
                    if call < element.added_at {
                        element.add = id;
                        element.added_at = call;
                    }
                    if let (Outcome::Ok(_), Some(end)) = (outcome, end) {
                        element.confirm(end, id);
                    }
                }
                (Operation::Read, Outcome::Ok(Reply::Value(Value::List(values))), Some(end)) => {
                    reads.push(Read { id, call, end, values });
                }
                (Operation::Read, Outcome::Ok(Reply::Value(Value::Null)), Some(end)) => {
                    reads.push(Read { id, call, end, values: &[] });
                }
                _ => {}
            }
        }
        let mut elements = Self { added: added.into_values().collect(), invented: BTreeMap::new() };
        anachron_sorted::by_key(&mut reads, |read| Reverse((read.call, read.id)));
        elements.observe(&reads);
        elements
    }

    /// Applies the reads, of which the latest comes first.
    fn observe(&mut self, reads: &[Read<'h>]) {
        let Self { added, invented } = self;
        let mut never_absent: Vec<usize> = (0..added.len()).collect();
        anachron_sorted::by_key(&mut never_absent, |&index| Reverse(added[index].added_at));
        let mut seen_by = vec![None; added.len()];
        // Reads mostly list elements in the same order, so remembering each one's successor saves most searches.
        let mut successors = vec![0; added.len() + 1];
        for read in reads {
            let mut previous = added.len();
            for value in read.values {
                let found = Some(successors[previous])
                    .filter(|&guess| added.get(guess).is_some_and(|element| element.value == value))
                    .or_else(|| added.binary_search_by(|element| element.value.cmp(value)).ok());
                let Some(index) = found.filter(|&index| added[index].added_at <= read.end) else {
                    invented.insert(value, read.id);
                    continue;
                };
                added[index].confirm(read.end, read.id);
                added[index].last_present.get_or_insert((read.call, read.id));
                seen_by[index] = Some(read.id);
                successors[previous] = index;
                previous = index;
            }
            let too_new = never_absent.partition_point(|&index| added[index].added_at > read.end);
            for index in never_absent.extract_if(too_new.., |index| seen_by[*index] != Some(read.id)) {
                added[index].last_absent = Some((read.call, read.id));
            }
        }
    }
}
