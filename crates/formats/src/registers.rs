//! Interns register names, so that all transaction steps on one register share one allocation.

use std::sync::Arc;

use anachron_history::Names;

/// The register names that a file has used so far.
#[derive(Default, Debug)]
pub(super) struct Registers {
    ids: Names,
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
        let id = self.ids.intern(name);
        self.shared(id)
    }

    /// Returns the shared copy of `number` in decimal.
    #[inline]
    pub(super) fn intern_integer(&mut self, number: i64) -> Arc<str> {
        Arc::clone(self.integer_name(number))
    }

    /// Like [`Self::intern_integer`], but borrows the shared copy.
    #[inline]
    pub(super) fn integer_name(&mut self, number: i64) -> &Arc<str> {
        let id = self.ids.intern_integer(number);
        self.shared(id)
    }

    /// Returns the number of distinct names.
    pub(super) fn len(&self) -> usize {
        self.names.len()
    }

    #[inline]
    fn shared(&mut self, id: u32) -> &Arc<str> {
        if id as usize == self.names.len() {
            self.names.push(self.ids.name(id).into());
        }
        &self.names[id as usize]
    }
}
