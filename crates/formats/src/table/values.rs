//! Reads the values of a table, whose cells do not say whether they are numbers or text.
//!
//! ```text
//! 9fc1, 0e41, 0e87     three values, because the table writes a word
//! 1, 1.0               one value, if one is written and the other is read
//! 1, 1.0               an ambiguity, which the rule `digits` settles, if both are written
//! ```
//!
//! Arguments and results are compared with each other, so all their columns have one [`ValueType`]. Most cells mean the same
//! in both types. The table is therefore examined only when a cell needs it, and such a cell fits no template before that.

use std::collections::BTreeSet;

use anachron_history::History;
use anachron_sorted::SortedSet;
use anachron_syntax::error::ParseResult;
use anachron_syntax::names::hash;
use anachron_syntax::node::{Data, Node};
use anachron_vocabulary::{Operation, Outcome, Reply, Value};

use super::column::{Column, Content};
use super::numbers::DecimalMark;
use super::rows::Cell;
use super::{Table, partial_table_error};
use crate::aliases::{means_not_found, parse_outcome_word};
use crate::ambiguity::{Ambiguity, Effect, Interpretation};
use crate::details::as_bool;
use crate::events::is_nemesis;
use crate::naming::{Convention, Naming};
use crate::verb::{ArgumentShape, Verb};

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum ValueType {
    /// A cell is read as JSON if it can be, so `1.0` equals `1`.
    Json,
    /// Two cells are equal only if they are spelled alike, or if both are `null`.
    Text,
}

impl ValueType {
    pub(super) fn declared(naming: &Naming) -> Option<Self> {
        if naming.declares(Convention::DigitsAreText) {
            Some(Self::Text)
        } else {
            naming.declares(Convention::DigitsAreNumbers).then_some(Self::Json)
        }
    }
}

/// Returns whether a cell is one of the words that programs write for a missing value.
pub(crate) fn is_null_word(text: &str) -> bool {
    matches!(text, "null" | "nil" | "None" | "NULL" | "NaN" | "nan" | "NA" | "\\N")
}

/// Reads a text as JSON, or else as a string.
pub(super) fn read_json(at: usize, text: &str) -> Node<'_> {
    if text.is_empty() || is_null_word(text) {
        return Node::new(at, Data::Null);
    }
    // A hexadecimal word such as `78e51061` is beyond the range of numbers.
    let node = Node::from_json(at, text).filter(|node| !node.is_number() || node.value().is_ok());
    node.unwrap_or_else(|| Node::string(at, text))
}

/// Reads a text as a value of [`ValueType::Text`].
fn read_text(at: usize, text: &str) -> Node<'_> {
    let node = read_json(at, text);
    if is_respelled(&node, text) { Node::string(at, text) } else { node }
}

/// Returns whether a scalar is not spelled in the usual way, so that another spelling has the same value.
fn is_respelled(node: &Node<'_>, spelling: &str) -> bool {
    match &node.data {
        Data::Text(text) => text != spelling,
        Data::Integer(_) | Data::Bool(_) => node.source != spelling || spelling.trim().len() < spelling.len(),
        // A decimal comma is as usual as a point.
        Data::Number(_) => !node.value().is_ok_and(|value| value.to_string() == spelling.replace(',', ".")),
        Data::Null => !spelling.is_empty() && !is_null_word(spelling),
        _ => false,
    }
}

/// Returns an element of a list as it would be spelled in a cell of its own.
fn element_spelling<'n>(element: &'n Node<'_>) -> &'n str {
    element.text().unwrap_or(element.source)
}

/// Returns whether an element of a list would have another value in a cell of [`ValueType::Text`].
fn differs_as_text(element: &Node<'_>) -> bool {
    let spelling = element_spelling(element);
    !spelling.is_empty() && read_text(0, spelling).value().ok() != element.value().ok()
}

impl Table<'_> {
    /// Reads an argument or a result. `row` has all cells of its row.
    pub(super) fn read_value<'c>(
        &self,
        column: &Column,
        cell: &'c Cell<'_>,
        row: &[Cell<'_>],
    ) -> ParseResult<Node<'c>> {
        let node = self.read_typed(cell, row)?;
        // pandas adds `.0` to every integer of a column that has a gap.
        if node.is_number()
            && is_respelled(&node, cell.spelling())
            && (integer_digits(cell).is_none() || self.mixes_integers()?)
        {
            self.doubtful_column.get_or_init(|| column.name.clone());
            if self.is_block {
                return Err(partial_table_error());
            }
        }
        Ok(node)
    }

    /// Returns an ambiguity if a cell has been read as a number that other text would give too.
    pub(crate) fn value_ambiguity(&self) -> Option<Ambiguity> {
        let field =
            self.doubtful_column.get().filter(|_| ValueType::declared(&self.header.naming).is_none())?;
        let [assumed, other] =
            [("equal", Convention::DigitsAreNumbers), ("different", Convention::DigitsAreText)].map(
                |(word, rule)| {
                    Interpretation::new(format!("values such as `1` and `1.0` are {word}"), rule.to_string())
                },
            );
        Some(Ambiguity { field: field.clone(), assumed, other, effect: Effect::Either })
    }

    /// Returns whether one kind of operation has integers both with and without `.0` in one column.
    fn mixes_integers(&self) -> ParseResult<bool> {
        if let Some(&known) = self.mixes_integers.get() {
            return Ok(known);
        } else if self.is_block {
            return Err(partial_table_error());
        }
        let mut spellings = SortedSet::new();
        self.header.for_each_row(self.text, |_, row, _| {
            let operation = hash(self.operation_name(row).as_bytes());
            for (index, (column, cell)) in self.header.columns.iter().zip(row).enumerate() {
                if column.holds_values() && integer_digits(cell).is_some() {
                    spellings.insert((operation, index, cell.text.ends_with(".0")));
                }
            }
            Ok(())
        })?;
        let is_mixed =
            |&(operation, index, has_point): &_| has_point && spellings.contains(&(operation, index, false));
        Ok(*self.mixes_integers.get_or_init(|| spellings.iter().any(is_mixed)))
    }

    fn read_typed<'c>(&self, cell: &'c Cell<'_>, row: &[Cell<'_>]) -> ParseResult<Node<'c>> {
        let mut node = self.read_untyped(cell)?;
        if is_respelled(&node, cell.spelling()) && self.value_type()? == ValueType::Text {
            return Ok(Node::string(cell.at, cell.spelling()));
        }

        // The elements of these lists are values that other rows have in cells of their own.
        let may_differ = node.is_list() && cell.text.contains(['"', '.', 'e', 'E', '-']);
        if !may_differ || !matches!(self.verb(row), Some(Verb::CompareAndSet | Verb::Read | Verb::Drain)) {
            return Ok(node);
        }
        node.open(1)?;
        if let Data::List(elements) = &mut node.data
            && elements.iter().any(differs_as_text)
            && self.value_type()? == ValueType::Text
        {
            for element in elements.iter_mut().filter(|element| differs_as_text(element)) {
                let value = read_text(element.at, element_spelling(element)).value()?;
                *element = Node::from_value(element.at, &value);
            }
        }
        Ok(node)
    }

    /// Reads a cell as a value of [`ValueType::Json`].
    fn read_untyped<'c>(&self, cell: &'c Cell<'_>) -> ParseResult<Node<'c>> {
        // R quotes every string, so that `"NA"` differs from its null.
        if cell.quoted.is_some() && cell.text == "NA" {
            return Ok(Node::string(cell.at, "NA"));
        }
        if cell.text.contains(',')
            && let Some(number) = DecimalMark::Comma.normalize(&cell.text)
            && Node::from_json(cell.at, &number).is_some()
            && self.decimal_mark()? == DecimalMark::Comma
        {
            return Ok(Node::new(cell.at, Data::Number(number.into())));
        }
        Ok(read_json(cell.at, &cell.text))
    }

    fn operation_name<'c>(&self, row: &'c [Cell<'_>]) -> &'c str {
        self.header.operation.and_then(|index| row.get(index)).map_or("", |cell| &cell.text)
    }

    fn verb(&self, row: &[Cell<'_>]) -> Option<Verb> {
        Verb::from_alias(self.header.naming.operation(self.operation_name(row)))
    }

    fn value_type(&self) -> ParseResult<ValueType> {
        match self.value_type.get() {
            Some(&known) => Ok(known),
            None if self.is_block => Err(partial_table_error()),
            None => {
                let found = self.find_value_type(usize::MAX)?;
                Ok(*self.value_type.get_or_init(|| found))
            }
        }
    }

    /// Examines the arguments in the first `limit` rows. Results do not count, because they may be words for an outcome.
    pub(super) fn find_value_type(&self, mut limit: usize) -> ParseResult<ValueType> {
        let (mut has_words, mut has_json_strings, mut has_listed_strings) = (false, false, false);
        self.header.for_each_row(self.text, |_, row, next| {
            let arguments = self.header.columns.iter().zip(row);
            for (column, cell) in arguments.filter(|(column, _)| column.content == Content::Argument) {
                if cell.text.is_empty() || integer_digits(cell).is_some() {
                    continue;
                }
                has_json_strings |= cell.text.starts_with('"');
                has_listed_strings |= cell.text.starts_with('[')
                    && cell.text.contains('"')
                    && self.verb(row) == Some(Verb::CompareAndSet);
                has_words |= is_word(cell, row) && self.has_argument_in(column, row);
            }
            limit -= 1;
            if has_words || limit == 0 {
                *next = self.text.len();
            }
            Ok(())
        })?;
        // If the limit was reached, a later row may still have a string in JSON's quotes.
        match (has_words, has_listed_strings && limit > 0, has_json_strings) {
            (true, ..) | (false, true, false) => Ok(ValueType::Text),
            (false, true, true) => self.type_of_quoted_cells(),
            (false, false, _) => Ok(ValueType::Json),
        }
    }

    /// Returns whether a row's cell is an argument. It may instead be a fault's name, an error message or other data.
    fn has_argument_in(&self, column: &Column, row: &[Cell<'_>]) -> bool {
        let is_against = |(other, cell): (&Column, &Cell<'_>)| match other.content {
            Content::Caller => is_nemesis(&cell.text),
            Content::Argument => column.is_weak && !other.is_weak && !cell.text.is_empty(),
            Content::Operation | Content::Other => ["fail", "info"]
                .iter()
                .any(|kind| cell.text.trim_start_matches(':').eq_ignore_ascii_case(kind)),
            _ => false,
        };
        self.verb(row).is_none_or(|verb| verb.argument_shape() != ArgumentShape::Ignored)
            && !self.header.columns.iter().zip(row).any(is_against)
    }

    /// Decides whether quotes belong to the values, as in an `ETag`. They do if a compare-and-set lists a cell as it is spelled.
    /// If it also lists what a quoted cell contains, the type is in doubt.
    fn type_of_quoted_cells(&self) -> ParseResult<ValueType> {
        let (mut listed, mut spellings, mut contents) = (BTreeSet::new(), Vec::new(), Vec::new());
        self.header.for_each_row(self.text, |_, row, _| {
            let values = self.header.columns.iter().zip(row).filter(|(column, _)| column.holds_values());
            for (column, cell) in values.filter(|(_, cell)| !cell.text.is_empty()) {
                let mut node = read_json(cell.at, &cell.text);
                if self.verb(row) == Some(Verb::CompareAndSet) {
                    node.open(1)?;
                    listed.extend(
                        node.children().iter().filter_map(Node::text).map(|text| hash(text.as_bytes())),
                    );
                    continue;
                }
                spellings.push(hash(cell.spelling().as_bytes()));
                if let Some(text) = node.text().filter(|_| cell.text.starts_with('"')) {
                    contents.push((hash(text.as_bytes()), column));
                }
            }
            Ok(())
        })?;
        if !spellings.iter().any(|spelling| listed.contains(spelling)) {
            return Ok(ValueType::Json);
        }
        let Some((_, column)) = contents.iter().find(|(text, _)| listed.contains(text)) else {
            return Ok(ValueType::Text);
        };
        self.doubtful_column.get_or_init(|| column.name.clone());
        Ok(ValueType::Json)
    }
}

/// Returns the digits of an unquoted cell such as `5` or `5.0`, which needs no parsing.
fn integer_digits<'c>(cell: &'c Cell<'_>) -> Option<&'c str> {
    const MAX_DIGITS: usize = 18;
    let digits = cell.text.strip_suffix(".0").unwrap_or(&cell.text);
    let is_usual = matches!(digits.as_bytes(), [b'0'] | [b'1'..=b'9', ..]) && digits.len() <= MAX_DIGITS;
    (is_usual && cell.quoted.is_none() && digits.bytes().all(|byte| byte.is_ascii_digit())).then_some(digits)
}

/// Returns whether a cell shows that values are text: it is no number, or it is quoted although other numbers are not.
fn is_word(cell: &Cell<'_>, row: &[Cell<'_>]) -> bool {
    let node = read_json(cell.at, &cell.text);
    if node.is_number() {
        let is_bare_number =
            |other: &Cell<'_>| other.quoted.is_none() && read_json(0, &other.text).is_number();
        return cell.quoted.is_some()
            && is_respelled(&node, cell.spelling())
            && row.iter().any(is_bare_number);
    }
    node.text().is_some_and(|text| {
        text == cell.text
            && text.contains(char::is_alphanumeric)
            && DecimalMark::Comma.normalize(text).is_none_or(|_| !text.contains(','))
            && parse_outcome_word(text).is_none()
            && !means_not_found(text)
            && as_bool(&text.into()).is_none()
    })
}

/// Turns integers into their digits if the history appends to strings. In a table, `12` and `ab` can only make `12ab`.
pub(crate) fn read_digits_as_strings(history: &mut History) {
    let records = &mut history.records;
    if !records.iter().any(|record| matches!(record.operation, Operation::Append(Value::Text(_))))
        || records.iter().any(|record| {
            record.operation.is_command()
                || matches!(&record.outcome, Outcome::Ok(Reply::Value(Value::List(_))))
        })
    {
        return;
    }
    let convert = |value: &mut Value| {
        if let Value::Integer(number) = value {
            *value = number.to_string().as_str().into();
        }
    };
    for record in records {
        match (&mut record.operation, &mut record.outcome) {
            (Operation::Write(value) | Operation::Append(value), _)
            | (Operation::Read, Outcome::Ok(Reply::Value(value))) => convert(value),
            (Operation::CompareAndSet { expected, new }, _) => [expected, new].into_iter().for_each(convert),
            _ => {}
        }
    }
}
