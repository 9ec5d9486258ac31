//! Reads [raw operations](RawOperation), and finds them in a history.

pub(super) mod object;
pub(super) mod reader;

use anachron_history::History;
pub use anachron_syntax::to_json::to_json;
pub(super) use anachron_syntax::to_json::{name_of, object_json};
use anachron_vocabulary::{OperationId, Outcome, Reply, Value};
pub use anachron_vocabulary::{RawModel, RawOperation};
pub use object::{declaration_hint, is_metadata, null_means_absent};

/// Returns the model of a history's first operation, if that is a raw operation.
pub fn raw_model(history: &History) -> Option<RawModel> {
    history.records.first()?.operation.as_raw().map(|raw| raw.model)
}

/// An operation that its model cannot interpret.
#[derive(Clone, Debug, thiserror::Error)]
#[error("operation {}: {message}", .id.0)]
#[allow(missing_docs)] // the names document the fields
pub struct InvalidRaw {
    pub id: OperationId,
    pub message: String,
}

/// Returns an operation of a history.
///
/// # Errors
/// Fails unless it is a raw operation of `model`.
pub fn raw_operation(
    history: &History,
    id: OperationId,
    model: RawModel,
) -> Result<&RawOperation, InvalidRaw> {
    let raw = history.record(id).operation.as_raw().filter(|raw| raw.model == model);
    raw.ok_or_else(|| InvalidRaw { id, message: format!("it was not read for the `{}` model", model.name()) })
}

/// Returns the other fields of an operation as a JSON object.
pub fn fields_json(raw: &RawOperation) -> String {
    object_json(raw.named_fields())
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
