//! Maps a key and a value to the last write of that value to the key.
//!
//! Matching reads to writes is limited by cache misses. Workloads usually write nearly consecutive integers to a key, so those
//! are stored in one array per key. A hash table holds all other values.

use anachron_vocabulary::Value;

use super::index::NONE;
use crate::table::{IndexTable, hash_of, to_u32};

/// The largest number of unused slots that one write may add to a [`Run`].
const MAX_GAP: usize = 8;

/// The last writes of consecutive integers to one key.
#[derive(Default)]
struct Run {
    first: i64,
    /// The write of each integer from `first` on, or `NONE` if it was not written or is in the hash table.
    writes: Vec<u32>,
}

impl Run {
    #[inline]
    fn position(&self, value: &Value) -> Option<usize> {
        let Value::Integer(number) = *value else { return None };
        usize::try_from(number.checked_sub(self.first)?).ok()
    }

    /// Returns the slot for `value`, if the run has one or can be extended to it.
    fn slot(&mut self, value: &Value) -> Option<&mut u32> {
        if let (Value::Integer(number), true) = (value, self.writes.is_empty()) {
            self.first = *number;
        }
        let position = self.position(value).filter(|&position| position <= self.writes.len() + MAX_GAP)?;
        self.writes.resize(self.writes.len().max(position + 1), NONE);
        Some(&mut self.writes[position])
    }
}

/// An integer is copied, so that comparing it causes no cache miss.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Written<'h> {
    Integer(i64),
    Other(&'h Value),
}

impl<'h> Written<'h> {
    fn new(value: &'h Value) -> Self {
        if let Value::Integer(number) = *value { Self::Integer(number) } else { Self::Other(value) }
    }
}

struct Entry<'h> {
    key: u32,
    value: Written<'h>,
    write: u32,
}

#[derive(Default)]
pub(super) struct LastWrites<'h> {
    /// The run of each key.
    runs: Vec<Run>,
    entries: Vec<Entry<'h>>,
    table: IndexTable,
}

impl<'h> LastWrites<'h> {
    /// Records a write, and returns the previous write of the same value to the same key.
    pub(super) fn replace(&mut self, key: u32, value: &'h Value, write: u32) -> Option<u32> {
        self.runs.resize_with(self.runs.len().max(key as usize + 1), Run::default);
        if let Some(slot) = self.runs[key as usize].slot(value) {
            // The value is in the table if it was written before the run reached it.
            return match std::mem::replace(slot, write) {
                NONE => self.get_from_table(key, value),
                previous => Some(previous),
            };
        }
        let (entries, value) = (&mut self.entries, Written::new(value));
        let is_same =
            |index: u32| (entries[index as usize].key, entries[index as usize].value) == (key, value);
        let (index, existed) =
            self.table.find_or_insert(hash_of(&(key, value)), to_u32(entries.len()), is_same);
        if existed {
            return Some(std::mem::replace(&mut entries[index as usize].write, write));
        }
        entries.push(Entry { key, value, write });
        None
    }

    #[inline]
    pub(super) fn get(&self, key: u32, value: &Value) -> Option<u32> {
        let in_run = self.runs.get(key as usize).and_then(|run| run.writes.get(run.position(value)?));
        in_run.copied().filter(|&write| write != NONE).or_else(|| self.get_from_table(key, value))
    }

    fn get_from_table(&self, key: u32, value: &Value) -> Option<u32> {
        let (entries, value) = (&self.entries, Written::new(value));
        let is_same =
            |index: u32| (entries[index as usize].key, entries[index as usize].value) == (key, value);
        self.table.find(hash_of(&(key, value)), is_same).map(|index| entries[index as usize].write)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    #[test]
    fn agrees_with_an_ordered_map() {
        let integers = (-20..20).chain([i64::MIN, i64::MAX]).chain((0..20).map(|step| step << 32));
        let others = [Value::Null, Value::from("1"), Value::from_iter([Value::Integer(1)])];
        let values: Vec<Value> = integers.map(Value::Integer).chain(others).collect();
        let (mut writes, mut expected) = (LastWrites::default(), BTreeMap::new());
        for (write, value) in (0..1_000).zip(values.iter().cycle()) {
            let key = write % 7;
            assert_eq!(writes.get(key, value), expected.get(&(key, value)).copied());
            assert_eq!(writes.replace(key, value, write), expected.insert((key, value), write));
        }
    }

    #[test]
    fn finds_a_value_that_was_written_before_its_run_reached_it() {
        let values: Vec<Value> = (0..=30).map(Value::Integer).collect();
        let mut writes = LastWrites::default();
        for (write, number) in (0..).zip([0, 20].into_iter().chain(1..20).chain([21])) {
            assert_eq!(writes.replace(0, &values[number], write), None);
        }
        assert_eq!(writes.get(0, &values[20]), Some(1));
        assert_eq!(writes.replace(0, &values[20], 50), Some(1));
        assert_eq!(writes.get(0, &values[20]), Some(50));
    }
}
