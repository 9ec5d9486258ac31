//! Yields the records of one or more files in any syntax, after applying the mapping.

use anachron_syntax::error::{ParseResult, RawError};
use anachron_syntax::node::{Data, Node, Row};
use anachron_syntax::template::Lookahead;

use super::json_objects::JsonFile;
use super::naming::Naming;
use super::naming::translate::Translator;
use super::porcupine_events::Adapter;
use super::table::Table;
use super::textbook::Textbook;
use super::{Note, edn_history};

/// The number of records within which a mapped file of Jepsen's events must have an invocation.
const SAMPLED_RECORDS: usize = 1_024;

/// A function that receives each record.
pub(super) type Visit<'v> = &'v mut dyn FnMut(&mut Row<'_>) -> ParseResult<()>;

/// A file whose syntax has records with named fields.
#[allow(clippy::large_enum_variant)] // There is one for each file or block.
pub(super) enum Syntax<'a> {
    Json(JsonFile<'a>),
    Edn(&'a str),
    Table(Table<'a>),
    Textbook(Textbook<'a>),
}

impl Syntax<'_> {
    /// Returns the syntax of a block of the file that begins with this one, or `None` unless its lines are read alike.
    pub(super) fn continued<'b>(&self, block: &'b str, is_first: bool) -> Option<Syntax<'b>> {
        match self {
            Self::Json(file) => file.continued(block).map(Syntax::Json),
            Self::Edn(_) => block.trim_start().starts_with(['{', '#']).then_some(Syntax::Edn(block)),
            Self::Table(table) => table.continued(block, is_first).map(Syntax::Table),
            Self::Textbook(_) => None,
        }
    }
}

/// A function that receives each block with its offset.
type VisitBlock<'v> = &'v mut dyn FnMut(usize, &Syntax<'_>) -> ParseResult<Vec<Note>>;

/// The blocks of a file after the first.
#[derive(Clone, Copy)]
pub(super) struct Rest<'a> {
    /// Visits them, given the first block.
    pub(super) for_each: &'a dyn Fn(&Syntax<'_>, VisitBlock<'_>) -> ParseResult<()>,
    pub(super) lookahead: &'a Lookahead<'a>,
}

/// The records of a history.
#[derive(Clone, Copy, Default)]
pub(super) struct Source<'a> {
    /// The files, each with the offset at which its positions start.
    pub(super) files: &'a [(usize, Syntax<'a>)],
    /// Whether EDN is converted to the types of JSON, which mappings and custom models work with.
    pub(super) is_plain: bool,
    pub(super) has_porcupine_events: bool,
    pub(super) mapping: Option<&'a Naming>,
    /// Whether records reach the reader as they are written, so that it can make templates of them.
    pub(super) has_templates: bool,
    /// The further blocks of the only file, if `files` has just its first.
    pub(super) rest: Option<Rest<'a>>,
}

impl Source<'_> {
    /// Returns whether the records are stored by client, so that their order says nothing about real time.
    pub(super) fn is_split(self) -> bool {
        self.files.len() > 1 || matches!(self.files, [(_, Syntax::Json(file))] if file.arrays.len() > 1)
    }

    /// Returns whether the records are Jepsen's events with the types of EDN.
    pub(super) fn is_edn(self) -> bool {
        !self.is_plain && matches!(self.files[0].1, Syntax::Edn(_))
    }

    /// Visits every record, and returns notes on what was left out.
    pub(super) fn for_each(self, visit: Visit<'_>) -> ParseResult<Vec<Note>> {
        let Some(mapping) = self.mapping else { return self.for_each_unmapped(visit) };
        let mut translator = Translator::new(mapping);
        let mut notes = self.for_each_unmapped(&mut |row| translator.translate(row, visit))?;
        translator.add_notes(&mut notes);
        Ok(notes)
    }

    /// Returns the first answer of `inspect`. An error ends the search, and is left for the reader to report.
    pub(super) fn find_map<T>(self, mut inspect: impl FnMut(&mut Row<'_>) -> Option<T>) -> Option<T> {
        let mut found = None;
        let _ = Self { rest: None, ..self }.for_each(&mut |row| {
            found = inspect(row);
            if found.is_some() { Err(RawError::expected(row.at, "nothing more")) } else { Ok(()) }
        });
        found
    }

    pub(super) fn starts_with(self, test: fn(&Row<'_>) -> bool) -> bool {
        self.find_map(|row| Some(test(row))) == Some(true)
    }

    /// Returns a translator that has seen enough records to know what they describe.
    pub(super) fn sample(self, mapping: &Naming) -> Translator {
        let mut translator = Translator::new(mapping);
        let mut count = 0;
        self.find_map(|row| {
            let result = translator.translate(row, &mut |_| {
                count += 1;
                Ok(())
            });
            (result.is_err() || count == SAMPLED_RECORDS || translator.has_events()).then_some(())
        });
        translator
    }

    fn for_each_unmapped(self, visit: Visit<'_>) -> ParseResult<Vec<Note>> {
        let mut notes = Vec::new();
        let mut adapter = Adapter::default();
        let mut visit_text = |start: usize, syntax: &Syntax<'_>, owner: Option<String>| {
            let mut is_reader_error = false;
            let prepare = &mut |row: &mut Row<'_>| {
                if self.is_plain && matches!(syntax, Syntax::Edn(_)) {
                    for member in row
                        .members
                        .iter_mut()
                        .filter(|member| matches!(member.data, Data::Keyword | Data::Edn(_)))
                    {
                        member.data = Node::from_value(member.at, &member.value()?).data;
                        member.source = "";
                    }
                }
                if self.has_porcupine_events {
                    adapter.adapt(row)?;
                }
                row.base = start;
                if !self.has_templates {
                    row.text = "";
                }
                if start > 0 {
                    row.members.iter_mut().for_each(|member| member.shift(start));
                    row.at += start;
                    row.end += start;
                }
                visit(row).inspect_err(|_| is_reader_error = true)
            };
            let result = match syntax {
                Syntax::Json(file) => file.for_each(owner.as_deref(), prepare),
                Syntax::Edn(text) => edn_history::for_each(text, owner.as_deref(), prepare),
                Syntax::Textbook(textbook) => textbook.for_each(prepare),
                Syntax::Table(table) => table.for_each(owner.as_deref(), prepare),
            };
            let shift = if is_reader_error { 0 } else { start };
            result.map_err(|error| error.map_offsets(|at| at + shift))
        };
        for (number, (start, syntax)) in (1..).zip(self.files) {
            notes.extend(visit_text(
                *start,
                syntax,
                (self.files.len() > 1).then(|| format!("file {number}")),
            )?);
        }
        if let Some(rest) = self.rest {
            (rest.for_each)(&self.files[0].1, &mut |start, syntax| visit_text(start, syntax, None))?;
        }
        notes.dedup();
        notes.extend(adapter.note());
        Ok(notes)
    }
}
