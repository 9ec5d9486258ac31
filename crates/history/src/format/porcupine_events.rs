//! Reads Porcupine's events as Go marshals them, with a separate object for each call and return.
//!
//! ```json
//! {"ClientId":0,"Kind":false,"Value":{"Op":"put","Key":"a","Value":"1"},"Id":0}
//! {"ClientId":0,"Kind":true,"Value":{"Value":""},"Id":0}
//! ```
//!
//! `Kind` is false for a call and true for a return, and `Id` pairs them. Timestamps are event indices. Each
//! event is translated to a line of the native format, with `Value` as its `Input` or `Output`.

use std::fmt::Write as _;

use super::error::{ParseResult, RawError};
use super::ignored::{Ledger, Usage, add_ignored};
use super::json::Json;
use super::json_fields::{find, for_each_member};
use super::json_lines::{self, JsonFile};
use super::json_objects::{Layout, for_each};
use super::naming::translate::Translation;
use super::{Format, ReadOptions};
use crate::TimeUnit;

/// Returns whether this object, the first in a file, is a Porcupine event.
pub(super) fn is_event(json: &Json<'_>) -> bool {
    parse_event(json).is_ok_and(|event| event.is_some())
}

/// Parses an event into a flag that is set for a return, the operation ID and the offset of the value.
/// Returns `None` if the object is not a Porcupine event.
fn parse_event(json: &Json<'_>) -> ParseResult<Option<(bool, i64, usize)>> {
    let locate = |name| find(json.clone(), name);
    let (Some(kind), Some(value), Some(id)) = (locate("Kind")?, locate("Value")?, locate("Id")?) else {
        return Ok(None);
    };
    let is_return = json.moved_to(kind).token("true");
    if !is_return && !json.moved_to(kind).token("false") {
        return Ok(None);
    }
    Ok(json.moved_to(id).integer("an operation ID").ok().map(|id| (is_return, id, value)))
}

/// Reads an entire file. `text` and `layout` come from [`Layout::detect`].
pub(super) fn parse(text: &str, layout: Layout, options: &ReadOptions) -> ParseResult<JsonFile> {
    let mut lines = String::with_capacity(text.len());
    // The offset of each generated line, and of the event that it came from.
    let mut source_map: Vec<(usize, usize)> = Vec::new();
    let mut others = Ledger::default();
    let truncated = for_each(text, layout, |json| {
        let start = json.at;
        let event = parse_event(json)?;
        let (is_return, id, value) =
            event.ok_or_else(|| RawError::expected(start, "an event with `Kind`, `Value` and `Id`"))?;
        for_each_member(json, |_, name, _| {
            if !matches!(&*name, "ClientId" | "Kind" | "Value" | "Id") {
                others.record(&name, Usage::Unread);
            }
            Ok(())
        })?;
        let mut value = json.moved_to(value);
        let value_at = value.at;
        value.skip()?;
        let (event, value_field) = if is_return { ("return", "Output") } else { ("call", "Input") };
        let (now, value) = (source_map.len(), value.text_since(value_at));
        source_map.push((lines.len(), start));
        writeln!(lines, r#"{{"event":"{event}","client":{id},"{event}":{now},"{value_field}":{value}}}"#)
            .expect("writing to a String cannot fail");
        Ok(())
    })?;
    let result = parse_lines(&lines, options);
    let mut file = result.map_err(|error| {
        error.map_offsets(|at| {
            source_map[source_map.partition_point(|(line, _)| *line <= at).saturating_sub(1)].1
        })
    })?;
    add_ignored(&mut file.paired.notes, others.note(std::iter::empty(), &options.names));
    json_lines::reassign_clients(&mut file.paired.history);
    file.paired.history.time_unit = TimeUnit::EventIndex;
    Ok(JsonFile { truncated, ..file })
}

fn parse_lines(lines: &str, options: &ReadOptions) -> ParseResult<JsonFile> {
    let Some(translation) = Translation::of(Format::JsonLines, lines, options)? else {
        return json_lines::parse(lines, Layout::Lines, options);
    };
    let file = json_lines::parse(&translation.text, Layout::Lines, &translation.options);
    let mut file = file.map_err(|error| translation.locate(error))?;
    translation.add_notes(&mut file.paired.notes);
    Ok(file)
}
