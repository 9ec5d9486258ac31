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

use anachron_vocabulary::Value;

use super::details::is_zero_value;
use super::node::{Data, Node, Notation, Row};

/// The limit on the size of the trie.
const MAX_EDGES: usize = 512;

/// The number of records from which a template may be drafted, apart from one in [`RECORDS_PER_ATTEMPT`].
const FREE_ATTEMPTS: usize = 64;
const RECORDS_PER_ATTEMPT: usize = 64;

/// The longest record that becomes a template, in bytes.
const MAX_RECORD_BYTES: usize = 4_096;

/// What a hole holds. It is also an index into [`Captures`].
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Slot {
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

/// The texts that fit a hole.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
enum Class {
    /// An integer without a sign.
    #[default]
    Natural,
    NonZero,
    /// Digits with a decimal point between them.
    Decimal,
    /// The inside of a string that is not empty and has no escapes.
    Text,
    /// A cell of a table that can only be a string.
    Word,
}

/// The content of a hole.
#[derive(Clone, Copy, Default)]
pub(super) struct Capture {
    at: usize,
    end: usize,
    /// The value of an integer.
    pub(super) number: i64,
    class: Class,
}

/// The contents of a record's holes.
pub(super) struct Captures<'a> {
    text: &'a str,
    base: usize,
    /// The end of the previous record.
    start: usize,
    slots: [Capture; Slot::Values as usize + MAX_VALUES],
}

impl<'a> Captures<'a> {
    #[inline]
    pub(super) fn get(&self, slot: Slot) -> &Capture {
        &self.slots[slot as usize]
    }

    /// Returns the content of a hole as it is written.
    #[inline]
    pub(super) fn word(&self, slot: Slot) -> &'a str {
        &self.text[self.get(slot).at..self.get(slot).end]
    }

    /// Returns the offset of a position in the record.
    #[inline]
    pub(super) fn offset(&self, anchor: Anchor) -> usize {
        self.base
            + match anchor {
                Anchor::Start(distance) => self.start + distance,
                Anchor::Before(hole, distance) => self.slots[hole].at - distance,
                Anchor::After(hole, distance) => self.slots[hole].end + distance,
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
            Class::Natural | Class::NonZero => Data::Integer(number),
            Class::Decimal => Data::Number(self.word(slot).into()),
            Class::Text | Class::Word => Data::Text(self.word(slot).into()),
        };
        Node::new(at, data)
    }

    #[inline]
    pub(super) fn value(&self, operand: &Operand) -> Value {
        match *operand {
            Operand::Integer(index) => Value::Integer(self.slots[index].number),
            Operand::Constant(Value::Null) => Value::Null,
            _ => self.other_value(operand),
        }
    }

    fn other_value(&self, operand: &Operand) -> Value {
        match *operand {
            Operand::Constant(ref value) => value.clone(),
            Operand::Integer(_) => self.value(operand),
            Operand::Text(index) => Value::from(&self.text[self.slots[index].at..self.slots[index].end]),
            Operand::List(ref elements) => elements.iter().map(|element| self.value(element)).collect(),
        }
    }
}

/// A position in a template for error messages, as a distance from its start or from the hole with an index.
#[derive(Clone, Copy)]
pub(super) enum Anchor {
    Start(usize),
    Before(usize, usize),
    After(usize, usize),
}

/// An argument or a result in a template.
pub(super) enum Operand {
    Constant(Value),
    /// The hole with this index.
    Integer(usize),
    Text(usize),
    List(Vec<Operand>),
}

impl Class {
    /// Reads the content of a hole that starts at offset `at`.
    #[inline(always)]
    #[allow(clippy::inline_always)] // the call costs as much as a short number
    fn read(self, bytes: &[u8], at: usize) -> Option<Capture> {
        let rest = bytes.get(at..)?;
        let (length, number) = match self {
            Self::Natural => natural(rest)?,
            Self::NonZero => match rest {
                [b'-', digits @ ..] => natural(digits).map(|(length, number)| (length + 1, -number)),
                _ => natural(rest),
            }
            .filter(|&(_, number)| number != 0)?,
            Self::Text => (rest.iter().position(|&byte| matches!(byte, b'"' | b'\\' | ..b' '))?, 0),
            Self::Decimal => (decimal_length(rest)?, 0),
            Self::Word => (word_length(rest)?, 0),
        };
        (length > 0).then_some(Capture { at, end: at + length, number, class: self })
    }
}

/// Returns the length and the value of an integer without a sign, a leading zero or a fraction.
#[inline(always)]
#[allow(clippy::inline_always)] // see `Class::read`
fn natural(bytes: &[u8]) -> Option<(usize, i64)> {
    const MAX_DIGITS: usize = 19;
    let mut number = 0_u64;
    let mut length = 0;
    while let Some(digit) = bytes.get(length).map(|byte| byte.wrapping_sub(b'0')).filter(|&digit| digit < 10)
    {
        number = number.wrapping_mul(10).wrapping_add(digit.into());
        length += 1;
    }
    if length > MAX_DIGITS
        || length > 1 && bytes[0] == b'0'
        || matches!(bytes.get(length), Some(b'.' | b'a'..=b'z'))
    {
        return None;
    }
    Some((length, i64::try_from(number).ok()?))
}

fn decimal_length(bytes: &[u8]) -> Option<usize> {
    let digits = |bytes: &[u8]| bytes.iter().take_while(|byte| byte.is_ascii_digit()).count();
    let whole = digits(bytes);
    let fraction = digits(bytes[whole..].strip_prefix(b".")?);
    (fraction > 0 && (whole == 1 || whole > 1 && bytes[0] != b'0')).then_some(whole + 1 + fraction)
}

#[inline]
fn word_length(bytes: &[u8]) -> Option<usize> {
    let length = bytes.iter().position(|&byte| {
        !byte.is_ascii_alphanumeric() && !matches!(byte, b'_' | b'-' | b'.' | b'/' | b':')
    })?;
    let is_string = match &bytes[..length] {
        b"true" | b"false" | b"null" | b"nil" | b"None" | b"NULL" | b"NaN" | b"nan" => false,
        word @ [b'0'..=b'9', ..] => {
            word.iter().any(|byte| byte.is_ascii_alphabetic() && !matches!(byte, b'e' | b'E'))
        }
        word => word.first().is_some_and(u8::is_ascii_alphabetic),
    };
    is_string.then_some(length)
}

/// The holes of a record that is becoming a template. A method returns `None` if the record cannot become one.
pub(super) struct Draft<'a> {
    text: &'a str,
    /// The offset of the text, which those of nodes include.
    base: usize,
    notation: Notation,
    /// The end of the previous record. A template includes the separator that precedes its record.
    start: usize,
    holes: Vec<(Capture, usize)>,
    values: usize,
}

impl Draft<'_> {
    /// Makes a hole of a number or a string.
    pub(super) fn scalar(&mut self, node: &Node<'_>, slot: Slot) -> Option<()> {
        let class = match node.data {
            Data::Integer(_) => Class::Natural,
            Data::Number(_) if matches!(slot, Slot::Time | Slot::Return | Slot::Ignored) => Class::Decimal,
            // A table's times are normalized before they are parsed.
            Data::Text(_)
                if self.notation != Notation::Table || !matches!(slot, Slot::Time | Slot::Return) =>
            {
                self.string_class()
            }
            _ => return None,
        };
        self.add(node.at - self.base, &node.word(), class, slot as usize).map(drop)
    }

    /// Makes holes of the scalars in an argument or a result.
    pub(super) fn operand(&mut self, node: &Node<'_>) -> Option<Operand> {
        self.element(&node.value().ok()?, &mut (node.at - self.base), false)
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
                *at = self.add(*at, &number.to_string(), Class::NonZero, index)?;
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
    pub(super) fn anchor(&self, at: usize) -> Option<Anchor> {
        let at = at - self.base;
        // Several holes may share the slot for metadata, so its capture may belong to another one.
        let is_known = |index: usize| index != Slot::Ignored as usize;
        let next =
            self.holes.iter().filter(|(capture, _)| capture.at >= at).min_by_key(|(capture, _)| capture.at);
        let previous =
            self.holes.iter().filter(|(capture, _)| capture.end <= at).max_by_key(|(capture, _)| capture.end);
        match (previous, next) {
            (None, _) => Some(Anchor::Start(at - self.start)),
            (_, Some(&(capture, index))) if is_known(index) => Some(Anchor::Before(index, capture.at - at)),
            (Some(&(capture, index)), _) => is_known(index).then_some(Anchor::After(index, at - capture.end)),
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
        let capture = class.read(self.text.as_bytes(), at + usize::from(is_quoted))?;
        // More digits or letters would belong to the value, as in `1E0`.
        let is_whole = !self.text[capture.end..].starts_with(|c: char| c.is_alphanumeric() || c == '/');
        self.holes.push((capture, index));
        (is_whole && self.text[capture.at..capture.end] == *word).then_some(capture.end)
    }
}

/// A literal text and what follows it.
struct Edge {
    literal: Box<[u8]>,
    /// The first bytes of the literal, and the mask that selects them.
    head: u128,
    mask: u128,
    /// The hole and its index, or `None` at the end of a record.
    hole: Option<(Class, usize)>,
    /// The index of the next node, or of the plan at the end of a record.
    next: usize,
}

impl Edge {
    const HEAD_BYTES: usize = size_of::<u128>();

    fn new(literal: &[u8], hole: Option<(Class, usize)>, next: usize) -> Self {
        let length = literal.len().min(Self::HEAD_BYTES);
        let [mut head, mut mask] = [[0; Self::HEAD_BYTES]; 2];
        head[..length].copy_from_slice(&literal[..length]);
        mask[..length].fill(u8::MAX);
        Self {
            literal: literal.into(),
            head: u128::from_le_bytes(head),
            mask: u128::from_le_bytes(mask),
            hole,
            next,
        }
    }

    #[inline]
    fn starts(&self, bytes: &[u8]) -> bool {
        match bytes.first_chunk() {
            Some(&head) if u128::from_le_bytes(head) & self.mask != self.head => false,
            Some(_) if self.literal.len() <= Self::HEAD_BYTES => true,
            _ => bytes.starts_with(&self.literal),
        }
    }
}

/// The templates of one text, each with a plan of type `P`.
pub(super) struct Templates<P> {
    /// The edges that leave each node. The first node is the root.
    nodes: Vec<Vec<Edge>>,
    plans: Vec<P>,
    /// The offset of the current block of the text, and the end of the last record in it, or 0 before the first.
    base: usize,
    end: usize,
    records: usize,
    attempts: usize,
}

impl<P> Templates<P> {
    pub(super) fn new() -> Self {
        Self { nodes: vec![Vec::new()], plans: Vec::new(), base: 0, end: 0, records: 0, attempts: 0 }
    }

    /// Forgets all templates, because the reader would now interpret their records differently.
    pub(super) fn clear(&mut self) {
        self.nodes = vec![Vec::new()];
        self.plans.clear();
    }

    /// Makes a template of a record that the general reader has read, if `plan` can describe it.
    pub(super) fn learn(&mut self, row: &Row<'_>, plan: impl FnOnce(&mut Draft<'_>) -> Option<P>) {
        let &Row { text, base, notation, .. } = row;
        if text.is_empty() {
            return;
        }
        let start = if base == self.base { self.end } else { 0 };
        (self.base, self.end) = (base, row.resume_at);
        self.records += 1;
        let is_worthwhile = self.attempts < FREE_ATTEMPTS + self.records / RECORDS_PER_ATTEMPT
            && self.nodes.len() + self.plans.len() < MAX_EDGES;
        if !is_worthwhile
            || start == 0
            || !(start + 1..start + MAX_RECORD_BYTES).contains(&self.end)
            || row.owner.is_some()
        {
            return;
        }

        self.attempts += 1;
        let mut draft = Draft { text, base, notation, start, holes: Vec::new(), values: 0 };
        let Some(plan) = plan(&mut draft) else { return };
        anachron_sorted::by_key(&mut draft.holes, |(capture, _)| capture.at);
        if draft.holes.windows(2).any(|pair| pair[0].0.end >= pair[1].0.at) {
            return;
        }

        let mut node = 0;
        let mut at = start;
        for (capture, index) in draft.holes {
            node = self.follow(node, &text[at..capture.at], Some((capture.class, index)), self.nodes.len());
            self.nodes.resize_with(self.nodes.len().max(node + 1), Vec::new);
            at = capture.end;
        }
        if self.follow(node, &text[at..self.end], None, self.plans.len()) == self.plans.len() {
            self.plans.push(plan);
        }
    }

    /// Returns where an edge leads. If it is new, it leads to `next`.
    fn follow(&mut self, node: usize, literal: &str, hole: Option<(Class, usize)>, next: usize) -> usize {
        let literal = literal.as_bytes();
        let edges = &mut self.nodes[node];
        if let Some(edge) = edges.iter().find(|edge| *edge.literal == *literal && edge.hole == hole) {
            return edge.next;
        }
        edges.push(Edge::new(literal, hole, next));
        next
    }

    /// Passes the records after `row` to `read`, until one fits no template or `read` returns `false`.
    /// The syntax then resumes with that one.
    #[inline]
    pub(super) fn read_following<E>(
        &mut self,
        row: &mut Row<'_>,
        mut read: impl FnMut(&P, &Captures<'_>) -> Result<bool, E>,
    ) -> Result<(), E> {
        if self.plans.is_empty() || self.end == 0 {
            return Ok(());
        }
        let mut captures =
            Captures { text: row.text, base: row.base, start: self.end, slots: Default::default() };
        while let Some((plan, end)) = self.recognize(&mut captures)
            && read(plan, &captures)?
        {
            captures.start = end;
            self.records += 1;
        }
        self.end = captures.start;
        row.resume_at = self.end;
        Ok(())
    }

    /// Returns the plan and the end of the next record, if it fits a template.
    #[inline]
    fn recognize(&self, captures: &mut Captures<'_>) -> Option<(&P, usize)> {
        let bytes = captures.text.as_bytes();
        let mut at = captures.start;
        let mut edges = self.nodes[0].iter();
        loop {
            let edge = edges.next()?;
            if !edge.starts(&bytes[at..]) {
                continue;
            }
            let after = at + edge.literal.len();
            let Some((class, index)) = edge.hole else { return Some((&self.plans[edge.next], after)) };
            if let Some(capture) = class.read(bytes, after) {
                captures.slots[index] = capture;
                at = capture.end;
                edges = self.nodes[edge.next].iter();
            }
        }
    }
}
