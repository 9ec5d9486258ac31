//! Maps a key and a value to the last write of that value to the key.
//!
//! Matching reads to writes is limited by cache misses. Workloads usually write consecutive integers to a key, so those are
//! stored in the entries instead of behind a reference, and in adjacent slots of the table.

use anachron_vocabulary::Value;

use crate::table::{IndexTable, hash_of, mix, to_u32};

/// The number of consecutive integers that get adjacent slots.
const RUN_LENGTH: u64 = 8;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Written<'h> {
    Integer(i64),
    Other(&'h Value),
}

impl<'h> Written<'h> {
    fn new(value: &'h Value) -> Self {
        if let Value::Integer(number) = *value { Self::Integer(number) } else { Self::Other(value) }
    }

    fn hash(self, key: u32) -> u64 {
        match self {
            Self::Integer(number) => {
                let number = number.cast_unsigned();
                // The table takes the slot from the upper half of the hash.
                mix(mix(key.into(), number / RUN_LENGTH), 1).wrapping_add((number % RUN_LENGTH) << 32)
            }
            Self::Other(value) => hash_of(&(key, value)),
        }
    }
}

struct Entry<'h> {
    key: u32,
    value: Written<'h>,
    write: u32,
}

#[derive(Default)]
pub(super) struct LastWrites<'h> {
    entries: Vec<Entry<'h>>,
    table: IndexTable,
}

impl<'h> LastWrites<'h> {
    /// Records a write, and returns the previous write of the same value to the same key.
    pub(super) fn replace(&mut self, key: u32, value: &'h Value, write: u32) -> Option<u32> {
        let (entries, value) = (&mut self.entries, Written::new(value));
        let is_same =
            |index: u32| (entries[index as usize].key, entries[index as usize].value) == (key, value);
        let (index, existed) = self.table.find_or_insert(value.hash(key), to_u32(entries.len()), is_same);
        if existed {
            return Some(std::mem::replace(&mut entries[index as usize].write, write));
        }
        entries.push(Entry { key, value, write });
        None
    }

    #[inline]
    pub(super) fn get(&self, key: u32, value: &Value) -> Option<u32> {
        let (entries, value) = (&self.entries, Written::new(value));
        let is_same =
            |index: u32| (entries[index as usize].key, entries[index as usize].value) == (key, value);
        self.table.find(value.hash(key), is_same).map(|index| entries[index as usize].write)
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
}
