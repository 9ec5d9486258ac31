//! Interns register names, so that all transaction steps on one register share one allocation.

use std::sync::Arc;

use crate::Names;

/// A direct lookup table from small non-negative integers to IDs, which avoids hashing numeric names.
#[derive(Default, Debug)]
pub(super) struct IntegerIds(Vec<Option<u32>>);

impl IntegerIds {
    /// The exclusive upper bound on stored integers, which limits the table's size.
    const LIMIT: usize = 1 << 20;

    #[inline]
    pub(super) fn get(&self, name: i64) -> Option<u32> {
        *self.0.get(usize::try_from(name).ok()?)?
    }

    /// Stores the ID of `name`. Does nothing if `name` is negative or not below [`Self::LIMIT`].
    pub(super) fn insert(&mut self, name: i64, id: u32) {
        let Some(name) = usize::try_from(name).ok().filter(|name| *name < Self::LIMIT) else { return };
        if name >= self.0.len() {
            self.0.resize(name + 1, None);
        }
        self.0[name] = Some(id);
    }
}

/// The register names that a file has used so far.
#[derive(Default, Debug)]
pub(super) struct Registers {
    ids: Names,
    integer_ids: IntegerIds,
    names: Vec<Arc<str>>,
}

impl Registers {
    /// Returns the shared copy of `name`.
    #[inline]
    pub(super) fn intern(&mut self, name: &str) -> Arc<str> {
        Arc::clone(self.name(name))
    }

    /// Like [`Self::intern`], but borrows the shared copy.
    #[inline]
    pub(super) fn name(&mut self, name: &str) -> &Arc<str> {
        let id = self.id(name);
        &self.names[id as usize]
    }

    /// Returns the shared copy of `number` in decimal.
    #[inline]
    pub(super) fn intern_integer(&mut self, number: i64) -> Arc<str> {
        Arc::clone(self.integer_name(number))
    }

    /// Like [`Self::intern_integer`], but borrows the shared copy.
    #[inline]
    pub(super) fn integer_name(&mut self, number: i64) -> &Arc<str> {
        let id = self.integer_ids.get(number).unwrap_or_else(|| {
            let id = self.id(&number.to_string());
            self.integer_ids.insert(number, id);
            id
        });
        &self.names[id as usize]
    }

    /// Returns the number of distinct names.
    pub(super) fn len(&self) -> usize {
        self.names.len()
    }

    #[inline]
    fn id(&mut self, name: &str) -> u32 {
        let id = self.ids.intern(name);
        if id as usize == self.names.len() {
            self.names.push(name.into());
        }
        id
    }
}
