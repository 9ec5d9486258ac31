//! Decides whether records are events or whole operations.

use anachron_syntax::node::{Node, Row};
use anachron_vocabulary::Value;

use super::{EventField, EventParser, Fields, NAMES, is_nemesis, parse_event_type, type_rank};
use crate::aliases::{is_call_or_return, normalize_name, ranks};
use crate::json_fields::Field;
use crate::naming::Naming;
use crate::pairing::EventType;
use crate::source::Source;
use crate::steps::is_transaction;

/// Returns whether the records are events rather than operations. Leading records that are neither are skipped.
///
/// An update with a status looks like a completion, so a later record may show that they are whole operations. Of a file that is read
/// in blocks, only the first block is examined.
pub(crate) fn are_events(source: Source<'_>, naming: &Naming) -> bool {
    let any = |test: fn(&Row<'_>, &Naming) -> bool| {
        source.find_map(|row| test(row, naming).then_some(())).is_some()
    };
    if source.is_edn() {
        return true;
    }
    source.find_map(|row| is_event(row, naming)) == Some(true)
        && (any(has_event_type) || !any(is_operation_with_status))
}

fn is_status(node: &Node<'_>) -> bool {
    normalize_name(&node.name) == "status"
}

/// Returns whether a member can only be the type of an event, and not the status of a whole operation.
fn has_event_type(row: &Row<'_>, naming: &Naming) -> bool {
    row.members.iter().filter(|node| type_rank(&node.name).is_some()).any(|node| {
        parse_event_type(node, naming).is_some_and(|kind| kind == EventType::Invoke || !is_status(node))
    })
}

fn is_operation_with_status(row: &Row<'_>, naming: &Naming) -> bool {
    row.members.iter().any(is_status)
        && is_completed_operation(row, naming)
        && !row.members.iter().filter_map(Node::text).any(is_nemesis)
}

/// Returns whether a record is an event rather than an operation. Returns `None` if it is invalid or may
/// be an annotation, which can appear in either kind of file.
pub(crate) fn is_event(row: &Row<'_>, naming: &Naming) -> Option<bool> {
    if is_completed_operation(row, naming) || row.members.iter().any(|member| is_call_or_return(&member.name))
    {
        return Some(false);
    }
    let mut fields = Fields::default();
    EventParser::new(naming, false).locate_fields(row, &mut fields).ok()?;
    let [kind, process, f, value, ..] = fields;
    // A status without an operation may also be that of a whole operation, whose request or times are in other fields.
    let has_steps =
        value.is_some_and(|node| matches!(node.value(), Ok(Value::List(steps)) if is_transaction(&steps)));
    let is_bare_transaction = has_steps && row.members.len() == fields.iter().flatten().count();
    let may_be_whole = kind.is_some_and(is_status) && !is_bare_transaction && !has_event_type(row, naming);
    if f.is_none() && (process.is_none() || may_be_whole) {
        return None;
    }
    Some(kind.is_some())
}

/// Returns whether this object is a complete operation rather than an event: it has an operation name and an
/// argument or result field such as `arg` or `ret` (an event uses `value`), and is neither marked as an
/// invocation nor has `info` in a field named `type`.
fn is_completed_operation(row: &Row<'_>, naming: &Naming) -> bool {
    // A first event without a value would be an invocation, so beside a status the argument has an unfamiliar name.
    let is_argument =
        |node: &Node<'_>| ranks(&node.name).is_some_and(|ranks| ranks[Field::Arg as usize].is_some());
    let declared_f = naming.field("f");
    let mut has_operand =
        row.members.iter().any(is_status) && (declared_f.is_some() || !row.members.iter().any(is_argument));
    let (mut has_operation, mut is_event) = (false, false);
    for node in &row.members {
        let name = normalize_name(&node.name);
        let is = |field: EventField| NAMES[field as usize].2.contains(&&*name);
        let kind = is(EventField::Type).then(|| parse_event_type(node, naming)).flatten();
        is_event |= kind == Some(EventType::Invoke) || kind == Some(EventType::Info) && name == "type";
        has_operation |= is(EventField::F) && kind.is_none() || declared_f == Some(&node.name);
        has_operand |= is(EventField::Value) && !matches!(&*name, "value" | "val" | "v");
    }
    has_operation && (has_operand || naming.is_partial("ret")) && !is_event
}
