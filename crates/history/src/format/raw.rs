//! Raw operations, which keep their argument and result as they were recorded.
//!
//! The built-in operations cannot describe etcd's requests, watches or the operations of a user's
//! model. A raw operation is therefore packed into the argument of a built-in one, with a reply of a type that
//! no built-in model accepts for it. A [`History`] thus holds every field wherever it is passed, and checking
//! it against a built-in model is an error.

pub(super) mod object;
pub(super) mod reader;
mod translate;

use anachron_vocabulary::{Operation, OperationId, Outcome, Reply, Value};

pub use object::{declaration_hint, is_metadata, null_means_absent};
pub use translate::to_json;
pub(super) use translate::{name_of, object_json};

use crate::History;

/// The specification that gives raw operations their meaning.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum RawModel {
    /// etcd's key-value, lease and watch APIs.
    Etcd,
    /// A key-value store with watches.
    Watch,
    /// A model that the user supplies.
    Custom,
}

impl RawModel {
    /// Returns the model of a history's first operation, if that is a raw operation.
    pub fn of(history: &History) -> Option<Self> {
        RawOperation::unpack(&history.records.first()?.operation).map(|raw| raw.model)
    }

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
#[derive(Clone, Copy, Debug)]
#[allow(missing_docs)] // the names document the fields
pub struct RawOperation<'a> {
    pub model: RawModel,
    pub f: &'a str,
    /// The client and the key, which unlike their names in a history may be numbers.
    pub client: &'a Value,
    pub key: &'a Value,
    pub arg: &'a Value,
    pub ret: &'a Value,
    /// The other fields of the operation, as alternating names and values.
    pub fields: &'a [Value],
}

/// An operation that its model cannot interpret.
#[derive(Clone, Debug, thiserror::Error)]
#[error("operation {}: {message}", .id.0)]
#[allow(missing_docs)] // the names document the fields
pub struct InvalidRaw {
    pub id: OperationId,
    pub message: String,
}

impl<'a> RawOperation<'a> {
    /// Returns an operation that holds this one, and is displayed as `label`.
    pub(super) fn pack(self, label: &str, is_read: bool) -> Operation {
        let head = [Value::Literal("".into()), Value::Literal(label.into()), self.model.name().into()];
        let body = [self.f.into(), self.client.clone(), self.key.clone(), self.arg.clone(), self.ret.clone()];
        let packed = head.into_iter().chain(body).chain(self.fields.iter().cloned()).collect();
        if is_read { Operation::Contains(packed) } else { Operation::Resign(packed) }
    }

    /// Returns the label of the raw operation that `operation` holds, if any.
    pub fn label(operation: &Operation) -> Option<&Value> {
        let (Operation::Contains(Value::List(packed)) | Operation::Resign(Value::List(packed))) = operation
        else {
            return None;
        };
        match &**packed {
            [Value::Literal(tag), label, ..] if tag.is_empty() => Some(label),
            _ => None,
        }
    }

    /// Returns the raw operation that `operation` holds, if any.
    pub fn unpack(operation: &'a Operation) -> Option<Self> {
        let (Operation::Contains(Value::List(packed)) | Operation::Resign(Value::List(packed))) = operation
        else {
            return None;
        };
        let [Value::Literal(tag), _, Value::Text(model), Value::Text(f), client, key, arg, ret, fields @ ..] =
            &**packed
        else {
            return None;
        };
        let mut models = [RawModel::Etcd, RawModel::Watch, RawModel::Custom].into_iter();
        let model = models.find(|known| tag.is_empty() && known.name() == &**model)?;
        Some(Self { model, f, client, key, arg, ret, fields })
    }

    /// Returns an operation of a history.
    ///
    /// # Errors
    /// Fails unless it is a raw operation of `model`.
    pub fn get(history: &'a History, id: OperationId, model: RawModel) -> Result<Self, InvalidRaw> {
        let raw = Self::unpack(&history.record(id).operation).filter(|raw| raw.model == model);
        raw.ok_or_else(|| InvalidRaw {
            id,
            message: format!("it was not read for the `{}` model", model.name()),
        })
    }

    /// Iterates over the names and values of the other fields.
    pub fn named_fields(self) -> impl Iterator<Item = (&'a str, &'a Value)> {
        self.fields.chunks(2).filter_map(|pair| match pair {
            [Value::Text(name), value] => Some((&**name, value)),
            _ => None,
        })
    }

    /// Returns the other fields as a JSON object.
    pub fn fields_json(self) -> String {
        translate::object_json(self.named_fields())
    }
}

/// Returns the outcome of a successful raw operation whose result is displayed as `label`.
pub(super) fn succeeded(label: &str) -> Outcome {
    Outcome::Ok(Reply::Value(Value::Literal(label.into())))
}

/// Returns whether a text may have a watch. In a crate that is optimized for size, this search would be many times slower.
#[inline(never)]
pub fn mentions_watch(text: &str) -> bool {
    text.contains("watch")
}
