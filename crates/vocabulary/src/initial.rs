//! The initial values of objects.

use std::collections::BTreeMap;
use std::hash::{Hash, Hasher};

use crate::{Key, Value};

/// The values of objects before their first write: a default, with per-key overrides.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Initial {
    /// The default: the value of every object that has no override.
    pub usual: Value,
    /// The per-key overrides.
    pub own: BTreeMap<Key, Value>,
}

impl Initial {
    /// Returns an object's initial value.
    pub fn get(&self, key: Key) -> &Value {
        self.own.get(&key).unwrap_or(&self.usual)
    }
}

/// This hash becomes part of the run's fingerprint when a message contains an `Initial`. Without overrides,
/// it equals the hash of the default value alone.
impl Hash for Initial {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.usual.hash(state);
        if !self.own.is_empty() {
            self.own.hash(state);
        }
    }
}

impl From<Value> for Initial {
    fn from(default: Value) -> Self {
        Self { usual: default, own: BTreeMap::new() }
    }
}

impl From<(&Value, &BTreeMap<Key, Value>)> for Initial {
    fn from((default, overrides): (&Value, &BTreeMap<Key, Value>)) -> Self {
        Self { usual: default.clone(), own: overrides.clone() }
    }
}

impl From<i64> for Initial {
    fn from(number: i64) -> Self {
        Value::from(number).into()
    }
}
