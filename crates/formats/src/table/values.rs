//! Reads the values of a table, whose cells do not say whether they are numbers or text.
//!
//! ```text
//! 9fc1, 0e41, 0e87     three values, because the table writes a word
//! 1, 1.0               one value, with a note, if one is written and the other is read
//! 1, 1.0               an error if both are written
//! ```
//!
//! Arguments and results are compared with each other, so all their columns have one [`ValueType`]. Most cells mean the same
//! in both types. The table is therefore examined only when a cell needs it, and such a cell fits no template before that.

use anachron_history::History;
use anachron_sorted::SortedMap;
use anachron_syntax::error::{ParseResult, RawError};
use anachron_syntax::names::hash;
use anachron_syntax::node::{Data, Node};
use anachron_vocabulary::{Operation, Outcome, Reply, Value};

use super::column::{Column, Content};
use super::numbers::DecimalMark;
use super::rows::Cell;
use super::{Table, partial_table_error};
use crate::Note;
use crate::aliases::{means_not_found, parse_outcome_word};
use crate::details::as_bool;
use crate::events::is_nemesis;
use crate::verb::{ArgumentShape, Verb};

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum ValueType {
    /// A cell is read as JSON if it can be, so `1.0` equals `1`.
    Json,
    /// Two cells are equal only if they are spelled alike, or if both are `null`.
    Text,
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

/// One spelling of a value. The first three fields are hashes.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Occurrence {
    value: u64,
    /// The column, and whether the operation takes an argument. One program writes all their cells, so it has one spelling for each value.
    origin: u64,
    spelling: u64,
    at: usize,
    may_be_hexadecimal: bool,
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
        let is_written_null = is_null_word(&cell.text) && self.writes(column, row);
        let has_respelled_number =
            node.children().iter().any(|child| child.is_number() && is_respelled(child, child.source));
        if is_respelled(&node, cell.spelling()) || is_written_null || has_respelled_number && node.is_list() {
            self.compare_spellings()?;
        }
        Ok(node)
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

    fn writes(&self, column: &Column, row: &[Cell<'_>]) -> bool {
        column.content == Content::Argument && self.verb(row) == Some(Verb::Write)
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

    /// Tells whether quotes belong to the values, as in an `ETag`, from how a compare-and-set lists the same values.
    fn type_of_quoted_cells(&self) -> ParseResult<ValueType> {
        let (mut listed, mut cells) = (Vec::new(), Vec::new());
        self.header.for_each_row(self.text, |_, row, _| {
            let values = self.header.columns.iter().zip(row).filter(|(column, _)| column.holds_values());
            for (_, cell) in values.filter(|(_, cell)| !cell.text.is_empty()) {
                let mut node = read_json(cell.at, &cell.text);
                if self.verb(row) == Some(Verb::CompareAndSet) {
                    node.open(1)?;
                    listed.extend(
                        node.children().iter().filter_map(Node::text).map(|text| hash(text.as_bytes())),
                    );
                } else {
                    let unquoted = node.text().filter(|_| cell.text.starts_with('"'));
                    cells.push((
                        cell.at,
                        hash(cell.spelling().as_bytes()),
                        unquoted.map(|text| hash(text.as_bytes())),
                    ));
                }
            }
            Ok(())
        })?;
        listed.sort_unstable();
        let is_listed = |text: u64| listed.binary_search(&text).is_ok();
        let as_text = cells.iter().find(|&&(_, spelling, _)| is_listed(spelling));
        match (as_text, cells.iter().find(|(.., unquoted)| unquoted.is_some_and(is_listed))) {
            (None, _) => Ok(ValueType::Json),
            (Some(_), None) => Ok(ValueType::Text),
            (Some(&(text, ..)), Some(&(json, ..))) => {
                Err(RawError::expected(text, "one spelling of each value")
                    .found(format!("{}, which a compare-and-set lists as a string", self.describe(text)))
                    .note_line(
                        "put all strings in JSON's quotes, or use JSON Lines; a string has such quotes",
                        json,
                    ))
            }
        }
    }

    /// Looks for cells that have the same value although they are spelled differently, and keeps a note on the first two.
    ///
    /// # Errors
    /// If the difference cannot be explained by how two programs format a number.
    fn compare_spellings(&self) -> ParseResult<()> {
        if self.equal_cells.get().is_some() {
            return Ok(());
        } else if self.is_block {
            return Err(partial_table_error());
        }
        let mut occurrences = self.occurrences()?;
        occurrences.sort_unstable();

        let differing =
            |pair: &&[Occurrence]| pair[0].value == pair[1].value && pair[0].spelling != pair[1].spelling;
        let is_ambiguous = |pair: &&[Occurrence]| {
            pair[0].origin == pair[1].origin || pair.iter().any(|cell| cell.may_be_hexadecimal)
        };
        let offsets = |pair: &[Occurrence]| (pair[0].at.max(pair[1].at), pair[0].at.min(pair[1].at));
        let pairs = occurrences.windows(2).filter(differing);
        if let Some((later, earlier)) = pairs.clone().filter(is_ambiguous).map(offsets).min() {
            return Err(RawError::expected(later, "one spelling of each value")
                .found(format!("{}, which would equal {}", self.describe(later), self.describe(earlier)))
                .note_line(
                    "spell them alike if they are the same; if they are different text, quote the values but not the \
                     times, or put a letter before every value; the other cell is",
                    earlier,
                ));
        }
        let first = pairs.map(offsets).min();
        let note =
            first.map(|(later, earlier)| Note::EqualCells(self.describe(earlier), self.describe(later)));
        self.equal_cells.get_or_init(|| note);
        Ok(())
    }

    fn occurrences(&self) -> ParseResult<Vec<Occurrence>> {
        let is_json = self.value_type()? == ValueType::Json;
        let mut occurrences = Vec::new();
        // Most tables have few kinds of operation, and looking one up costs more than the rest of a row.
        let mut verbs: SortedMap<String, Option<Verb>> = SortedMap::new();
        self.header.for_each_row(self.text, |_, row, _| {
            let name = self.operation_name(row);
            let verb = verbs.get(name).copied().unwrap_or_else(|| self.verb(row));
            if verb.is_some() && !verbs.contains_key(name) {
                verbs.insert(name.to_owned(), verb);
            }
            let writer = match verb {
                Some(verb) => u64::from(verb.argument_shape() == ArgumentShape::Ignored),
                None => hash(name.as_bytes()),
            };

            for (column, cell) in
                self.header.columns.iter().zip(row).filter(|(column, _)| column.holds_values())
            {
                let mut origin = hash(column.name.as_bytes()).rotate_left(1) ^ writer;
                if is_json && let Some(digits) = integer_digits(cell) {
                    let [value, spelling] = [digits, cell.spelling()].map(|text| hash(text.as_bytes()));
                    occurrences.push(Occurrence {
                        value,
                        origin,
                        spelling,
                        at: cell.at,
                        may_be_hexadecimal: false,
                    });
                    continue;
                }

                let node = self.read_typed(cell, row)?;
                // Unless it is written, `null` has several meanings, such as no value and no response.
                if node.is_null() && (cell.text.is_empty() || !self.writes(column, row)) {
                    if !verb.is_some_and(Verb::is_lookup) {
                        continue;
                    }
                    origin = cell.at as u64;
                }
                let numbers =
                    node.children().iter().filter(|child| child.is_number() && !child.source.is_empty());
                let scalar = (!node.is_container()).then_some((&node, cell.spelling()));
                for (node, spelling) in numbers.map(|number| (number, number.source)).chain(scalar) {
                    let value = node.value()?;
                    occurrences.push(Occurrence {
                        value: hash(value.to_string().as_bytes()),
                        origin,
                        spelling: hash(spelling.as_bytes()),
                        at: cell.at,
                        may_be_hexadecimal: node.is_number()
                            && spelling.contains(['e', 'E'])
                            && spelling.bytes().all(|byte| byte.is_ascii_hexdigit()),
                    });
                }
            }
            Ok(())
        })?;
        Ok(occurrences)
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
