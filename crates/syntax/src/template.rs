//! Recognizes records that differ from an earlier one only in their values, in any syntax.
//!
//! ```text
//! {"process":7,"op":"put","key":"a","value":12,"start":5,"end":9}       a record that the general reader has read
//! {"process":_,"op":"put","key":"_","value":_,"start":_,"end":_}        its template
//! ```
//!
//! A file has few templates, so nearly every record can skip tokenizing and the inference of fields. A reader gives each
//! template a *plan*, which says how the values in its *holes* make an operation or an event. A record that fits no template
//! goes to the general reader, which alone infers layouts and reports syntax errors.
//!
//! Whatever inference looks at stays in a template's text: names, operations, outcomes, `null`, booleans, and arguments and
//! results that are 0 or empty. The templates form a trie, so a record is scanned once.

mod class;
mod trie;

use std::cell::RefCell;
use std::sync::Arc;

use crate::names::Names;
use anachron_vocabulary::Value;
use class::{Class, DATE_BYTES};
pub use trie::Matches;
pub use trie::SharedTrie;
use trie::{Match, Trie};

use super::literals::is_zero_value;
use super::node::{Data, Node, Notation, Row};

/// The limit on the size of the trie.
const MAX_EDGES: usize = 1_024;

/// The number of records from which a template may be drafted, apart from one in [`RECORDS_PER_ATTEMPT`].
const FREE_ATTEMPTS: usize = 64;
const RECORDS_PER_ATTEMPT: usize = 64;

/// The longest record that becomes a template, in bytes.
const MAX_RECORD_BYTES: usize = 4_096;

/// What a hole holds. It is also an index into [`Captures`].
#[derive(Clone, Copy, PartialEq, Eq)]
#[allow(missing_docs)] // the names document the variants
pub enum Slot {
    Client,
    Key,
    /// The time of a call or of an event.
    Time,
    Return,
    Index,
    Server,
    /// Metadata that is not examined.
    Ignored,
    /// The first of the scalars in arguments and results.
    Values,
}

/// The most scalars in the arguments and the result of one record.
const MAX_VALUES: usize = 5;

/// The content of a hole.
#[derive(Clone, Copy, Default)]
pub struct Capture {
    /// The offsets from the end of the previous record.
    at: u16,
    end: u16,
    /// The value of an integer.
    pub number: i64,
    class: Class,
}

type Slots = [Capture; Slot::Values as usize + MAX_VALUES];

/// The contents of a record's holes.
pub struct Captures<'a> {
    /// The text from the end of the previous record, and its offset in the file.
    text: &'a str,
    base: usize,
    slots: &'a Slots,
}

impl<'a> Captures<'a> {
    /// Returns what the record has in a slot.
    #[inline]
    pub fn get(&self, slot: Slot) -> &Capture {
        &self.slots[slot as usize]
    }

    /// Returns the content of a hole as it is written.
    #[inline]
    pub fn word(&self, slot: Slot) -> &'a str {
        self.content(self.get(slot))
    }

    #[inline]
    fn content(&self, capture: &Capture) -> &'a str {
        &self.text[capture.at.into()..capture.end.into()]
    }

    /// Returns the number of the name in a hole.
    #[inline(always)]
    #[allow(clippy::inline_always)] // runs for each record, and the call costs as much as the work
    pub fn intern(&self, slot: Slot, names: &mut Names) -> u32 {
        match self.natural(slot) {
            Some(number) => names.intern_integer(number),
            None => names.intern(self.word(slot)),
        }
    }

    /// Returns the offset of a position in the record.
    #[inline]
    pub fn offset(&self, anchor: Anchor) -> usize {
        self.base
            + match anchor {
                Anchor::Start(distance) => distance,
                Anchor::Before(hole, distance) => usize::from(self.slots[hole].at) - distance,
                Anchor::After(hole, distance) => usize::from(self.slots[hole].end) + distance,
            }
    }

    #[inline]
    pub(super) fn natural(&self, slot: Slot) -> Option<i64> {
        (self.get(slot).class == Class::Natural).then_some(self.get(slot).number)
    }

    /// Returns the node that the general reader would have made.
    pub(super) fn node(&self, slot: Slot) -> Node<'a> {
        let &Capture { at, number, class, .. } = self.get(slot);
        let data = match class {
            Class::Natural | Class::NonZero | Class::WholeDecimal => Data::Integer(number),
            Class::Decimal => Data::Number(self.word(slot).into()),
            _ => Data::Text(self.word(slot).into()),
        };
        Node::new(self.base + usize::from(at), data)
    }

    /// Returns an operand's value in the record.
    #[inline(always)]
    #[allow(clippy::inline_always)] // runs for each record, and the call costs as much as the work
    pub fn value(&self, operand: &Operand) -> Value {
        match *operand {
            Operand::Integer(index) => Value::Integer(self.slots[index].number),
            Operand::Constant(Value::Null) => Value::Null,
            _ => self.other_value(operand),
        }
    }

    /// Returns an operand's value in the record, if it is an integer.
    #[inline]
    pub fn integer(&self, operand: &Operand) -> Option<i64> {
        match *operand {
            Operand::Integer(index) => Some(self.slots[index].number),
            Operand::Constant(Value::Integer(number)) => Some(number),
            _ => None,
        }
    }

    /// Returns an operand's text in the record, if it is a hole with a string.
    #[inline]
    pub fn text(&self, operand: &Operand) -> Option<&'a str> {
        if let Operand::Text(index) = *operand { Some(self.content(&self.slots[index])) } else { None }
    }

    /// Like [`Self::value`], but builds the value in its final place. Copying one that was just built stalls the processor.
    #[inline]
    pub fn store(&self, operand: &Operand, place: &mut Value) {
        match *operand {
            Operand::Integer(index) => *place = Value::Integer(self.slots[index].number),
            Operand::Constant(Value::Null) => *place = Value::Null,
            _ => *place = self.other_value(operand),
        }
    }

    fn other_value(&self, operand: &Operand) -> Value {
        match *operand {
            Operand::Constant(ref value) => value.clone(),
            Operand::Integer(_) => self.value(operand),
            Operand::Text(index) => Value::from(self.content(&self.slots[index])),
            Operand::List(ref elements) => elements.iter().map(|element| self.value(element)).collect(),
        }
    }
}

/// A position in a template for error messages, as a distance from its start or from the hole with an index.
#[derive(Clone, Copy)]
#[allow(missing_docs)] // the names document the variants
pub enum Anchor {
    Start(usize),
    Before(usize, usize),
    After(usize, usize),
}

/// An argument or a result in a template.
#[allow(missing_docs)] // the names document the variants
pub enum Operand {
    Constant(Value),
    /// The hole with this index.
    Integer(usize),
    Text(usize),
    List(Vec<Operand>),
}

/// A hole in the record of a [`Draft`].
struct Hole {
    at: usize,
    end: usize,
    class: Class,
    slot: usize,
}

/// The holes of a record that is becoming a template. A method returns `None` if the record cannot become one.
pub struct Draft<'a> {
    text: &'a str,
    /// The offset of the text, which those of nodes include.
    base: usize,
    notation: Notation,
    /// The end of the previous record. A template includes the separator that precedes its record.
    start: usize,
    holes: Vec<Hole>,
    values: usize,
}

impl Draft<'_> {
    /// Makes a hole of a number or a string.
    pub fn scalar(&mut self, node: &Node<'_>, slot: Slot) -> Option<()> {
        let class = match node.data {
            Data::Integer(_) => Class::Natural,
            Data::Number(_) if matches!(slot, Slot::Time | Slot::Return | Slot::Ignored) => Class::Decimal,
            Data::Text(ref text)
                if self.notation == Notation::Table && matches!(slot, Slot::Time | Slot::Return) =>
            {
                Class::Date(*text.as_bytes().get(DATE_BYTES)?)
            }
            // A table's keys and clients are text, even if they are written like `1.0`.
            Data::Text(ref text)
                if self.notation == Notation::Table
                    && Class::Decimal
                        .read(text.as_bytes())
                        .is_some_and(|(length, _)| length == text.len()) =>
            {
                Class::Decimal
            }
            Data::Text(_) => self.string_class(),
            _ => return None,
        };
        self.add(node.at - self.base, &node.word(), class, slot as usize).map(drop)
    }

    /// Makes holes of the digits between the previous record and offset `end`, which must have no meaning.
    #[inline]
    pub fn ignore_digits_before(&mut self, end: usize) {
        let mut at = self.start;
        for run in self.text.as_bytes()[at..end - self.base]
            .chunk_by(|a, b| a.is_ascii_digit() == b.is_ascii_digit())
        {
            if run[0].is_ascii_digit() {
                self.holes.push(Hole {
                    at,
                    end: at + run.len(),
                    class: Class::Digits,
                    slot: Slot::Ignored as usize,
                });
            }
            at += run.len();
        }
    }

    /// Makes holes of the scalars in an argument or a result.
    #[inline]
    pub fn operand(&mut self, node: &Node<'_>) -> Option<Operand> {
        self.element(&node.value().ok()?, &mut (node.at - self.base), false)
    }

    /// Makes one hole of an EDN vector, which the plan must parse. The record may have no operands besides.
    #[inline]
    pub fn vector(&mut self, node: &Node<'_>) -> Option<()> {
        self.add(node.at - self.base, node.source, Class::Vector, Slot::Values as usize).map(drop)
    }

    /// Drafts a value that starts at or after offset `at`, and moves that to its end.
    fn element(&mut self, value: &Value, at: &mut usize, is_nested: bool) -> Option<Operand> {
        let skip = |at: usize, test: fn(char) -> bool| {
            self.text.len() - self.text[at..].trim_start_matches(test).len()
        };
        if is_nested {
            *at = skip(*at, |c| matches!(c, '[' | ']' | ',' | ' '));
        }
        let index = Slot::Values as usize + self.values;
        match value {
            Value::List(elements) if (1..=MAX_VALUES).contains(&elements.len()) => {
                // A cell of a table may be quoted.
                *at += usize::from(!is_nested && self.text[*at..].starts_with('"'));
                elements
                    .iter()
                    .map(|element| self.element(element, at, true))
                    .collect::<Option<_>>()
                    .map(Operand::List)
            }
            _ if is_zero_value(value) || matches!(value, Value::Literal(text) if &**text == "true") => {
                *at = skip(*at, |c| c.is_ascii_alphanumeric() || c == '"');
                Some(Operand::Constant(value.clone()))
            }
            _ if self.values == MAX_VALUES => None,
            Value::Integer(number) => {
                *at = match format!("{number}.0") {
                    decimal if self.text[*at..].starts_with(&decimal) => {
                        self.add(*at, &decimal, Class::WholeDecimal, index)?
                    }
                    _ => self.add(*at, &number.to_string(), Class::NonZero, index)?,
                };
                self.values += 1;
                Some(Operand::Integer(index))
            }
            Value::Text(text) if !is_nested || self.notation != Notation::Table => {
                *at = self.add(*at, text, self.string_class(), index)? + 1;
                self.values += 1;
                Some(Operand::Text(index))
            }
            _ => None,
        }
    }

    /// Describes an offset of the record. All holes must have been made.
    #[inline]
    pub fn anchor(&self, at: usize) -> Option<Anchor> {
        let at = at - self.base;
        // Several holes may share the slot for metadata, so its capture may belong to another one.
        let is_known = |index: usize| index != Slot::Ignored as usize;
        let next = self.holes.iter().filter(|hole| hole.at >= at).min_by_key(|hole| hole.at);
        let previous = self.holes.iter().filter(|hole| hole.end <= at).max_by_key(|hole| hole.end);
        match (previous, next) {
            (None, _) => Some(Anchor::Start(at - self.start)),
            (_, Some(hole)) if is_known(hole.slot) => Some(Anchor::Before(hole.slot, hole.at - at)),
            (Some(hole), _) => is_known(hole.slot).then_some(Anchor::After(hole.slot, at - hole.end)),
        }
    }

    fn string_class(&self) -> Class {
        if self.notation == Notation::Table { Class::Word } else { Class::Text }
    }

    /// Adds a hole if `word` is written as such at offset `at`, possibly after a quote. Returns its end.
    fn add(&mut self, at: usize, word: &str, class: Class, index: usize) -> Option<usize> {
        let is_quoted = self.text[at..].starts_with('"');
        if self.notation != Notation::Table && is_quoted != (class == Class::Text) {
            return None;
        }
        let at = at + usize::from(is_quoted);
        let end = at + class.read(&self.text.as_bytes()[at..])?.0;
        // More digits or letters would belong to the value, as in `1E0`.
        let is_whole = !self.text[end..].starts_with(|c: char| c.is_alphanumeric() || c == '/');
        self.holes.push(Hole { at, end, class, slot: index });
        (is_whole && self.text[at..end] == *word).then_some(end)
    }
}

/// The templates of one text, each with a plan of type `P`.
pub struct Templates<'a, P> {
    trie: Arc<Trie>,
    plans: Vec<P>,
    lookahead: Option<&'a Lookahead<'a>>,
    /// The offset of the current block of the text, and the end of the last record in it, or 0 before the first.
    base: usize,
    end: usize,
    records: usize,
    attempts: usize,
}

impl<'a, P> Templates<'a, P> {
    /// Starts without any templates.
    #[inline]
    pub fn new(lookahead: Option<&'a Lookahead<'a>>) -> Self {
        Self { trie: Arc::default(), plans: Vec::new(), lookahead, base: 0, end: 0, records: 0, attempts: 0 }
    }

    /// Forgets all templates, because the reader would now interpret their records differently.
    #[inline]
    pub fn clear(&mut self) {
        self.trie = Arc::default();
        self.plans.clear();
    }

    /// Moves on to offset `end` of the only block, past a text that is not a record.
    #[inline]
    pub fn skip_to(&mut self, end: usize) {
        self.end = end;
    }

    /// Makes a template of a record that the general reader has read, if `plan` can describe it. If the template is already
    /// known, returns its plan and the new one.
    pub fn learn(
        &mut self,
        row: &Row<'_>,
        plan: impl FnOnce(&mut Draft<'_>) -> Option<P>,
    ) -> Option<(&mut P, P)> {
        let &Row { text, base, notation, .. } = row;
        if text.is_empty() {
            return None;
        }
        let start = if base == self.base { self.end } else { 0 };
        (self.base, self.end) = (base, row.resume_at);
        self.records += 1;
        let is_worthwhile =
            self.attempts < FREE_ATTEMPTS + self.records / RECORDS_PER_ATTEMPT && self.trie.len() < MAX_EDGES;
        if !is_worthwhile
            || start == 0
            || !(start + 1..start + MAX_RECORD_BYTES).contains(&self.end)
            || row.owner.is_some()
        {
            return None;
        }

        self.attempts += 1;
        let mut draft = Draft { text, base, notation, start, holes: Vec::new(), values: 0 };
        let plan = plan(&mut draft)?;
        anachron_sorted::by_key(&mut draft.holes, |hole| hole.at);
        if draft.holes.windows(2).any(|pair| pair[0].end >= pair[1].at) {
            return None;
        }

        let mut trie = Trie::clone(&self.trie);
        let index = trie.insert(&text.as_bytes()[..self.end], start, &draft.holes, self.plans.len());
        if index < self.plans.len() {
            return Some((&mut self.plans[index], plan));
        }
        self.plans.push(plan);
        self.trie = Arc::new(trie);
        if let Some(lookahead) = self.lookahead {
            lookahead.trie.publish(&self.trie);
        }
        None
    }

    /// Passes the records after `row` to `read`, until one fits no template or `read` returns `false`.
    /// The syntax then resumes with that one.
    #[inline]
    pub fn read_following<E>(
        &mut self,
        row: &mut Row<'_>,
        mut read: impl FnMut(&P, &Captures<'_>) -> Result<bool, E>,
    ) -> Result<(), E> {
        if self.plans.is_empty() || self.end == 0 {
            return Ok(());
        }
        let matches = self.lookahead.map(|lookahead| lookahead.matches.borrow());
        let known = matches.as_ref().map_or(&[][..], |matches| matches.starting_at(self.end, &self.trie));
        let mut known = known.iter();

        let mut scanned = Match::default();
        loop {
            let found = match known.next() {
                Some(found) if found.start == self.end => found,
                _ if self.trie.recognize(row.text.as_bytes(), self.end, &mut scanned) => &scanned,
                _ => break,
            };
            let captures =
                Captures { text: &row.text[self.end..], base: row.base + self.end, slots: &found.slots };
            if !read(&self.plans[found.plan], &captures)? {
                break;
            }
            self.end = found.end;
            self.records += 1;
        }
        row.resume_at = self.end;
        Ok(())
    }
}

/// What a reader shares with the thread that scans its blocks.
#[allow(missing_docs)] // the names document the fields
pub struct Lookahead<'a> {
    pub trie: &'a SharedTrie,
    /// The result for the current block.
    pub matches: RefCell<Matches>,
}
