//! Describes operations on one or several registers by the values that they need and write.
//!
//! ```text
//! cas 1→2               needs x=1, writes x=2
//! r x→1, w y 2, r y→2   needs x=1, writes y=2
//! ```
//!
//! An *assignment*, such as `x=1`, is a register together with a value. Assignments are numbered consecutively.

use anachron_history::Record;
use anachron_vocabulary::{Operation, Outcome, Reply, Step, Value};

use super::{Class, RegisterMachine};
use crate::search::instance::{Instance, TimedOperation};
use crate::table::{Interner, to_u32};
use crate::{Model, Subhistory};

/// What an operation class does. Each list has at most one assignment per register.
#[derive(Clone, Default)]
pub(crate) struct Access {
    pub(crate) needs: Vec<u32>,
    pub(crate) writes: Vec<u32>,
    /// The assignment that a rejected compare-and-set did not find.
    pub(crate) excludes: Option<u32>,
}

/// The registers of an object and its operation classes.
pub(crate) struct Cells {
    /// The register of each assignment.
    pub(crate) registers: Vec<u32>,
    /// The initial assignment of each register.
    pub(crate) initial: Vec<u32>,
    pub(crate) classes: Vec<Access>,
}

/// An assignment that a required operation needs. Operations are identified by their index in an [`Instance`].
#[derive(Clone, Copy)]
pub(crate) struct Need {
    pub(crate) reader: u32,
    pub(crate) assignment: u32,
    /// The last-called operation that precedes the reader and after which the register has another value.
    pub(crate) separator: Option<u32>,
    /// The separator's `enabled_at`, or 0. A write with a lower index cannot meet the need.
    pub(crate) since: u32,
}

impl Cells {
    pub(crate) fn from_register(machine: &RegisterMachine) -> Self {
        let mut highest = machine.initial;
        let mut null = None;
        let access = |class: &Class| {
            let (needs, writes, excludes) = match *class {
                Class::Read(value) => (Some(value), None, None),
                Class::Write(value) => (None, Some(value), None),
                Class::Swap(expected, new) => (Some(expected), Some(new), None),
                Class::FailedSwap(value) => (None, None, Some(value)),
                Class::Replace(absent, new) => {
                    null = Some(absent);
                    (None, Some(new), None)
                }
            };
            highest = highest.max(needs.max(writes).max(excludes).unwrap_or(0));
            Access { needs: Vec::from_iter(needs), writes: Vec::from_iter(writes), excludes }
        };
        let classes = machine.classes.iter().map(access).collect();
        let values = highest.max(null.unwrap_or(0)) as usize + 1;
        let mut cells = Self { registers: vec![0; values], initial: vec![machine.initial], classes };
        if let Some(null) = null {
            cells.add_presence(machine, null);
        }
        cells
    }

    /// Adds a second register that says whether the first has a value, so that a [`Class::Replace`] needs one assignment.
    fn add_presence(&mut self, machine: &RegisterMachine, null: u32) {
        let absent = to_u32(self.registers.len());
        let present = absent + 1;
        let presence = |value: u32| if value == null { absent } else { present };
        self.registers.extend([1, 1]);
        self.initial.push(presence(machine.initial));
        for (access, class) in self.classes.iter_mut().zip(&machine.classes) {
            access.writes.extend(access.writes.first().copied().map(presence));
            access.needs.extend(matches!(class, Class::Replace(..)).then_some(present));
        }
    }

    /// Describes a multi-register or transactions. Returns `None` for other models, and if an operation appends or
    /// contradicts itself.
    pub(crate) fn from_object(subhistory: &Subhistory<'_>, operations: &[TimedOperation]) -> Option<Self> {
        if !matches!(subhistory.model, Model::MultiRegister | Model::Transactions) {
            return None;
        }
        let mut names = Interner::default();
        let mut assignments = Interner::default();
        let mut intern = |register: u32, value| {
            // A transaction does not distinguish null from the empty list.
            let is_null = subhistory.model == Model::Transactions && is_empty_list(value);
            assignments.intern((register, if is_null { &Value::Null } else { value }))
        };
        let mut classes: Vec<Access> = Vec::new();
        // For each register, the last class to access it and the assignment that this class left.
        let mut latest: Vec<Option<(u32, u32)>> = Vec::new();
        for operation in operations {
            if (operation.class as usize) < classes.len() {
                continue;
            }
            assert_eq!(operation.class as usize, classes.len(), "classes are numbered in order of first use");
            let mut access = Access::default();
            for (name, value, is_write) in steps(subhistory.history.record(operation.id))? {
                let register = names.intern(name);
                let assignment = intern(register, value);
                latest.resize(names.len(), None);
                let previous = latest[register as usize].replace((operation.class, assignment));
                match previous.filter(|&(class, _)| class == operation.class) {
                    Some((_, own)) if is_write => access.writes.retain(|&other| other != own),
                    Some((_, own)) if own != assignment => return None,
                    None if !is_write => access.needs.push(assignment),
                    _ => {}
                }
                access.writes.extend(is_write.then_some(assignment));
            }
            classes.push(access);
        }
        let initial =
            (0..to_u32(names.len())).map(|register| intern(register, &subhistory.initial)).collect();
        let registers = (0..to_u32(assignments.len())).map(|id| assignments.get(id).0).collect();
        Some(Self { registers, initial, classes })
    }

    pub(crate) fn register(&self, assignment: u32) -> usize {
        self.registers[assignment as usize] as usize
    }

    /// Returns the assignment that replaces a needed one, or the same one if the access does not write its register.
    pub(crate) fn after(&self, access: &Access, needed: u32) -> u32 {
        let mut writes = access.writes.iter().copied();
        writes.find(|&written| self.register(written) == self.register(needed)).unwrap_or(needed)
    }

    /// Returns the needs of all required operations, in return order.
    pub(crate) fn needs(&self, instance: &Instance) -> Vec<Need> {
        let access = |index: u32| &self.classes[instance.required[index as usize].class as usize];
        // For each register, the two last-called operations that have returned and that left different assignments.
        let mut latest = vec![[(None, u32::MAX); 2]; self.initial.len()];
        let mut rejected = vec![None; self.registers.len()];
        let mut needs = Vec::new();
        let mut returned = 0;
        for &reader in &instance.by_enabled_at {
            while returned < instance.required[reader as usize].enabled_at {
                let entry = Some((instance.required[returned as usize].enabled_at, returned));
                let access = access(returned);
                let kept = access.needs.iter().filter(|&&needed| self.after(access, needed) == needed);
                for &left in kept.chain(&access.writes) {
                    let [first, second] = &mut latest[self.register(left)];
                    if left == first.1 {
                        first.0 = first.0.max(entry);
                    } else if entry > first.0 {
                        *second = std::mem::replace(first, (entry, left));
                    } else if entry > second.0 {
                        *second = (entry, left);
                    }
                }
                if let Some(excluded) = access.excludes {
                    rejected[excluded as usize] = entry.max(rejected[excluded as usize]);
                }
                returned += 1;
            }
            for &assignment in &access(reader).needs {
                let [first, second] = latest[self.register(assignment)];
                let other = if first.1 == assignment { second.0 } else { first.0 };
                let (since, separator) = other.max(rejected[assignment as usize]).unzip();
                needs.push(Need { reader, assignment, separator, since: since.unwrap_or(0) });
            }
        }
        anachron_sorted::by_cached_key(&mut needs, |need| need.reader);
        needs
    }
}

/// Returns the register and value of each write and each read with a result, and whether it is a write.
fn steps(record: &Record) -> Option<Vec<(&str, &Value, bool)>> {
    let results: &[Value] =
        if let Outcome::Ok(Reply::Value(Value::List(results))) = &record.outcome { results } else { &[] };
    Some(match &record.operation {
        Operation::MultiRead(names) => {
            names.iter().zip(results).map(|(name, value)| (&**name, value, false)).collect()
        }
        Operation::MultiWrite(pairs) => pairs.iter().map(|(name, value)| (&**name, value, true)).collect(),
        Operation::Transaction(steps) => {
            let mut known = Vec::new();
            for (index, step) in steps.iter().enumerate() {
                match step {
                    Step::Read(name) => known.extend(results.get(index).map(|value| (&**name, value, false))),
                    Step::Write(name, value) => known.push((name, value, true)),
                    Step::Append(..) => return None,
                }
            }
            known
        }
        _ => return None,
    })
}

fn is_empty_list(value: &Value) -> bool {
    matches!(value, Value::List(list) if list.is_empty())
}
