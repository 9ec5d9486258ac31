//! Reads Porcupine's events as Go marshals them, with a separate object for each call and return.
//!
//! ```json
//! {"ClientId":0,"Kind":false,"Value":{"Op":"put","Key":"a","Value":"1"},"Id":0}
//! {"ClientId":0,"Kind":true,"Value":{"Value":""},"Id":0}
//! ```
//!
//! `Kind` is false for a call and true for a return, and `Id` pairs them. Timestamps are event indices. Each
//! event becomes a record of the native format, with `Value` as its `Input` or `Output`.

use anachron_syntax::error::{ParseResult, RawError};
use anachron_syntax::node::{Data, Node, Row};

use super::Note;
use super::ignored::note_ignored;

/// Returns whether a record is a return, or `None` if it is not one of Porcupine's events.
pub(super) fn is_return(row: &Row<'_>) -> Option<bool> {
    row.get("Value").and(row.get("Id"))?.integer()?;
    row.get("Kind")?.flag()
}

/// Gives the members of each event their standard names.
#[derive(Default)]
pub(super) struct Adapter {
    count: i64,
    ignored: Vec<String>,
}

impl Adapter {
    pub(super) fn adapt(&mut self, row: &mut Row<'_>) -> ParseResult<()> {
        let is_return = is_return(row)
            .ok_or_else(|| RawError::expected(row.at, "an event with `Kind`, `Value` and `Id`"))?;
        let (event, value) = if is_return { ("return", "Output") } else { ("call", "Input") };
        for member in std::mem::take(&mut row.members) {
            match &*member.name {
                "Id" => row.members.push(member.named("client")),
                "Value" => row.members.push(member.named(value)),
                "Kind" => row.members.push(Node::string(member.at, event).named("event")),
                "ClientId" => {}
                _ => note_ignored(&mut self.ignored, member.name.into_owned()),
            }
        }
        row.members.push(Node::new(row.at, Data::Integer(self.count)).named(event));
        self.count += 1;
        Ok(())
    }

    pub(super) fn note(self) -> Option<Note> {
        (!self.ignored.is_empty()).then_some(Note::NotRead(self.ignored))
    }
}
