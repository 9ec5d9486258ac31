//! A node's registers, generic over the versioning scheme.

use anachron_node::{Property, State};
use anachron_sorted::SortedMap;
use anachron_vocabulary::{Initial, Key, Value};

use super::{ReadPolicy, Timestamped, VersionOrder, Versions, read_policy::reads_as_unwritten};

/// The condition under which a replica stores an incoming version.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum StorePolicy {
    /// Only if it is newer than the stored version or, in a scheme with siblings, concurrent with it.
    IfNewer(VersionOrder),
    /// Unconditionally, so the last version to arrive wins.
    Always,
}

/// The registers of one node.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Registers<V = Timestamped> {
    initial: Initial,
    /// The state of an unwritten register that has the default initial value.
    default_initial: V,
    initial_overrides: SortedMap<Key, V>,
    written: SortedMap<Key, V>,
}

impl<V: Versions> Registers<V> {
    /// Creates registers whose `initial` values are older than every write.
    pub fn new(initial: impl Into<Initial>) -> Self {
        let initial = initial.into();
        let initial_overrides = initial.own.iter().map(|(&key, value)| (key, V::absent(value))).collect();
        Self {
            default_initial: V::absent(&initial.usual),
            initial_overrides,
            initial,
            written: SortedMap::new(),
        }
    }

    /// Returns the versions stored in a register.
    pub fn get(&self, key: Key) -> &V {
        self.written.get(&key).unwrap_or_else(|| self.unwritten(key))
    }

    /// Returns the versions that a register has before its first write.
    pub fn unwritten(&self, key: Key) -> &V {
        self.initial_overrides.get(&key).unwrap_or(&self.default_initial)
    }

    /// Returns the initial value of a register.
    pub fn initial(&self, key: Key) -> &Value {
        self.initial.get(key)
    }

    /// Merges `new` into a register, or overwrites the register if `policy` is `Always`. Returns whether
    /// anything was stored.
    pub fn store(&mut self, key: Key, new: &V, policy: StorePolicy) -> bool {
        match policy {
            StorePolicy::IfNewer(order) => {
                if let Some(stored) = self.written.get_mut(&key) {
                    return stored.merge(new, order);
                }
                let mut stored = self.unwritten(key).clone();
                let changed = stored.merge(new, order);
                if changed {
                    self.written.insert(key, stored);
                }
                changed
            }
            StorePolicy::Always => {
                self.written.insert(key, new.clone());
                true
            }
        }
    }

    /// Resets a register to its unwritten state, without leaving a tombstone.
    pub fn forget(&mut self, key: Key) {
        self.written.remove(&key);
    }

    /// Iterates over the registers that have been written and not forgotten.
    pub fn written(&self) -> impl Iterator<Item = (Key, &V)> {
        self.written.iter().map(|(&key, versions)| (key, versions))
    }

    /// Adds the versions of every written register to `state`, for display.
    pub fn show(&self, state: &mut State) {
        for (key, versions) in self.written() {
            state.set(Property::Value(key), versions.shown());
        }
    }

    /// Returns the value of every written register, omitting deleted ones that read as if they had never been
    /// written.
    pub fn contents(&self) -> Vec<(Key, Value)> {
        self.written()
            .filter(|&(key, versions)| !reads_as_unwritten(versions, self.initial(key)))
            .map(|(key, versions)| (key, ReadPolicy::All.read(versions, self.initial(key))))
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::common::{Content, LamportTimestamp};
    use anachron_vocabulary::NodeId;

    const KEY: Key = Key(0);

    fn timestamped(counter: u64, node: u16, content: Content) -> Timestamped {
        Timestamped { stamp: LamportTimestamp { counter, node: NodeId(node) }, content }
    }

    #[test]
    fn unconditional_store_keeps_last_arrival() {
        let writes =
            [timestamped(2, 0, Content::Value(5.into())), timestamped(1, 1, Content::Value(1.into()))];
        for (policy, expected) in [(StorePolicy::IfNewer(VersionOrder::Total), 5), (StorePolicy::Always, 1)] {
            let mut registers = Registers::new(Value::Null);
            for write in &writes {
                registers.store(KEY, write, policy);
            }
            assert_eq!(registers.contents(), vec![(KEY, Value::Integer(expected))]);
        }
    }

    #[test]
    fn register_starts_at_initial_value_and_is_null_after_delete() {
        let mut registers = Registers::<Timestamped>::new(7);
        assert_eq!(*registers.get(KEY), Timestamped::new(LamportTimestamp::ZERO, 7.into()));
        assert!(registers.contents().is_empty());
        let policy = StorePolicy::IfNewer(VersionOrder::Total);
        assert!(registers.store(KEY, &timestamped(1, 0, Content::Deleted), policy));
        assert_eq!(registers.contents(), vec![(KEY, Value::Null)]);
        registers.forget(KEY);
        assert!(registers.contents().is_empty());
        let mut registers = Registers::<Timestamped>::new(Value::Null);
        registers.store(KEY, &timestamped(1, 0, Content::Deleted), policy);
        assert!(registers.contents().is_empty(), "a tombstone reads like a null initial value");
    }
}
