//! The keys of a stream that are checked, and a count of the operations on those for which there was no memory.

use anachron_checker::stream::OnlineChecker;
use anachron_history::Names;
use anachron_vocabulary::Key;

/// The memory for a key, apart from its name and its object: its entries in the table of names and among the findings.
const KEY_BYTES: usize = 96;

/// The operations on keys that are not checked.
pub(super) struct Skipped {
    pub(super) first_key: String,
    pub(super) first_line: u64,
    pub(super) operations: u64,
    pub(super) is_reported: bool,
}

pub(super) struct Keys {
    names: Names,
    bytes: usize,
    max_bytes: usize,
    /// If this is set, the stream cannot pass.
    pub(super) skipped: Option<Skipped>,
}

impl Keys {
    pub(super) fn new(max_bytes: usize) -> Self {
        Self { names: Names::default(), bytes: 0, max_bytes, skipped: None }
    }

    pub(super) fn name(&self, key: u32) -> &str {
        self.names.name(key)
    }

    pub(super) fn find(&self, name: &str) -> Option<Key> {
        self.names.find(name).map(Key)
    }

    /// Ensures that a key is checked, unless some of its operations may have been skipped already.
    pub(super) fn reserve(&mut self, name: &str) {
        if self.skipped.is_none() {
            self.names.intern(name);
        }
    }

    /// Returns the key of an operation that is called in `line`, or counts the operation as skipped.
    pub(super) fn admit(&mut self, name: &str, line: u64, online: &OnlineChecker) -> Option<Key> {
        if let Some(key) = self.find(name) {
            return Some(key);
        }
        // If a few large objects fill the checker, it makes room by abandoning them.
        let is_full =
            self.bytes > self.max_bytes || online.is_nearly_full() && self.bytes > self.max_bytes / 64;
        // Skipped names are not stored. Any unknown key may thus have earlier operations, without which it could
        // appear to have a violation.
        if is_full || self.skipped.is_some() {
            let first = || Skipped {
                first_key: name.to_owned(),
                first_line: line,
                operations: 0,
                is_reported: false,
            };
            self.skipped.get_or_insert_with(first).operations += 1;
            return None;
        }
        self.bytes += KEY_BYTES + name.len();
        Some(Key(self.names.intern(name)))
    }
}
