//! Determines the type of a column from its name and the mapping.

use crate::Naming;
use crate::aliases::{is_call_or_return, ranks, timestamp_rank};
use crate::details::{Role, Side};
use crate::json_fields::Field;
use crate::naming::AS_NUMBER;

/// What the cells of a column hold.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Content {
    Time,
    Key,
    /// The name of a client, or the ID of an operation.
    Caller,
    Operation,
    /// Values that may be written.
    Argument,
    /// Values that are only compared with those that were written.
    Result,
    Other,
}

#[derive(Clone)]
pub(super) struct Column {
    /// The column's name, which is empty if it has none.
    pub(super) name: String,
    pub(super) content: Content,
    /// Whether only a name with other common meanings, such as `queue` or `token`, suggests the content.
    pub(super) is_weak: bool,
    /// Whether the mapping declares that the keys in the column are numbers.
    pub(super) is_numeric: bool,
}

impl Column {
    pub(super) fn new(name: &str, naming: &Naming) -> Self {
        let declared = naming.targets_of(name).find_map(declared_content);
        let is_weak = declared.is_none()
            && ranks(name).is_some_and(|ranks| ranks.iter().flatten().all(|rank| rank.is_weak));
        Self {
            name: name.to_owned(),
            content: declared.unwrap_or_else(|| inferred_content(name, naming)),
            is_weak,
            is_numeric: naming.field(AS_NUMBER) == Some(name),
        }
    }

    pub(super) fn holds_values(&self) -> bool {
        matches!(self.content, Content::Argument | Content::Result)
    }
}

/// Returns the content of a column that a rule of the mapping reads for `target`.
fn declared_content(target: &str) -> Option<Content> {
    Some(match target {
        "call" | "return" | "time" => Content::Time,
        "key" => Content::Key,
        "client" | "process" | "id" => Content::Caller,
        "f" => Content::Operation,
        "arg" | "value" | "expected" | "new" => Content::Argument,
        "ret" | "previous" | "current" | "if-value" | "if-match" | "etag" => Content::Result,
        _ => return None,
    })
}

fn inferred_content(name: &str, naming: &Naming) -> Content {
    let ranks = ranks(name).unwrap_or_default();
    let matches = |fields: &[Field]| fields.iter().any(|&field| ranks[field as usize].is_some());
    let is_compared = matches!(
        Role::classify(name, Side::Completion, naming),
        Some(Role::Result | Role::Previous | Role::IfValue | Role::IfMatch | Role::Tag)
    );
    match () {
        () if naming.ignores(name) => Content::Other,
        () if is_call_or_return(name) || timestamp_rank(name).is_some() => Content::Time,
        () if matches(&[Field::Key]) => Content::Key,
        () if matches(&[Field::Client]) => Content::Caller,
        () if matches(&[Field::F]) => Content::Operation,
        () if matches(&[Field::Arg, Field::Expected, Field::New]) => Content::Argument,
        () if matches(&[Field::Ret]) || is_compared => Content::Result,
        () => Content::Other,
    }
}
