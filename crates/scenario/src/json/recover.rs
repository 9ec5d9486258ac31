//! Decoding that continues after an error, so that all errors in a file are reported together.
//!
//! Serde stops at the first error. After each one, the offending part of the tree is repaired or rejected and decoding restarts.

use anachron_vocabulary::Diagnostic;
use serde::de::DeserializeOwned;

use super::decode::DecodeErrorKind;
use super::{Kind, Node, Origin, decode};
use crate::path::{Path, Segment};

/// The maximum number of decoding attempts, which bounds the work spent on a file with very many errors.
const MAX_ATTEMPTS: usize = 200;

/// An error's byte offset, its path as the file spells it, and its message.
pub(crate) type LocatedError = (usize, Path, Diagnostic);

/// Decodes the valid parts of `tree` and marks the invalid parts as rejected. Returns the value and the errors
/// found. The value is `None` if nothing usable remains or the attempts run out.
///
/// `prepare` runs before the first attempt, and again whenever an unknown field has been renamed or removed.
pub(crate) fn decode_all<T: DeserializeOwned>(
    tree: &mut Node,
    prepare: impl Fn(&mut Node),
) -> (Option<T>, Vec<LocatedError>) {
    let mut errors = Vec::new();
    prepare(tree);
    for _ in 0..MAX_ATTEMPTS {
        let error = match decode(tree) {
            Ok(value) => return (Some(value), errors),
            Err(error) => error,
        };
        let kind = error.kind;
        let (offset, path, message) = error.into_parts();
        let is_cascading = match kind {
            DecodeErrorKind::UnknownField { .. } => false,
            DecodeErrorKind::MissingField(field) => tree.is_rejected(&path.field(field)),
            DecodeErrorKind::InvalidValue => tree.get(&path).is_some_and(Node::has_rejected_child),
        };
        if !is_cascading {
            errors.push((offset, tree.locate(&path).1, message));
        }
        let Some((last, parents)) = path.segments().split_last() else { break };
        let Some(parent) = parents.iter().try_fold(&mut *tree, |node, segment| node.child_mut(segment))
        else {
            break;
        };
        if let (DecodeErrorKind::UnknownField { intended }, Segment::Field(name)) = (kind, last) {
            correct_field(parent, name, intended);
            prepare(tree);
        } else if let Some(node) = parent.child_mut(last) {
            node.rejected = true;
        }
    }
    (None, errors)
}

/// Renames the unknown field `name` to `intended`, so that its value is validated too. Removes the field instead
/// if there is no intended name or the object already has a field with that name.
fn correct_field(object: &mut Node, name: &str, intended: Option<&str>) {
    let intended = intended.filter(|intended| object.field(intended).is_none());
    let Kind::Object(members) = &mut object.kind else { return };
    let Some(position) = members.iter().position(|member| member.key == name) else { return };
    if let Some(intended) = intended {
        members[position].origin = Origin::Renamed(name.to_owned());
        intended.clone_into(&mut members[position].key);
    } else {
        members.remove(position);
    }
}
