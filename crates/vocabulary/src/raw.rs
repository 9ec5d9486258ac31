//! Raw operations, which keep their argument and result as they were recorded.
//!
//! The other operations cannot describe etcd's requests, watches or the operations of a user's model. No built-in model of an
//! object can check a raw operation.

use std::sync::Arc;

use crate::Value;

/// The specification that gives raw operations their meaning.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub enum RawModel {
    /// etcd's key-value, lease and watch APIs.
    Etcd,
    /// A key-value store with watches.
    Watch,
    /// A model that the user supplies.
    Custom,
}

impl RawModel {
    /// Returns the model's name in reports.
    pub fn name(self) -> &'static str {
        match self {
            Self::Etcd => "etcd",
            Self::Watch => "watch",
            Self::Custom => "custom",
        }
    }
}

/// An operation as it was recorded.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct RawOperation {
    /// The model that it was read for.
    pub model: RawModel,
    /// The name of the operation.
    pub f: Arc<str>,
    /// The client, which unlike its name in a history may be a number.
    pub client: Value,
    /// The key, which may be a number too.
    pub key: Value,
    /// The argument.
    pub arg: Value,
    /// The result.
    pub ret: Value,
    /// The names and values of the other fields.
    pub fields: Arc<[(Arc<str>, Value)]>,
    /// The text that reports show.
    pub label: Arc<str>,
    /// Whether the operation is read-only.
    pub is_read: bool,
}

impl RawOperation {
    /// Iterates over the names and values of the other fields.
    pub fn named_fields(&self) -> impl Iterator<Item = (&str, &Value)> {
        self.fields.iter().map(|(name, value)| (&**name, value))
    }
}
