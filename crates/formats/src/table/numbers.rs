//! Reads timestamps as spreadsheets format them: `0,5`, `1,234.5`, `1.234,5` or `1 234,5`.
//!
//! `1,234` and `1.234` each have two interpretations, so the decimal mark is inferred once from all
//! timestamps of the table.

use anachron_syntax::error::{ParseResult, RawError};

use super::rows::Cell;
use crate::ambiguity::{Ambiguity, Effect, Interpretation};
use crate::naming::{Convention, Naming};

/// The decimal separator. Whichever of `.` and `,` is not the decimal separator may separate thousands.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum DecimalMark {
    Point,
    Comma,
}

impl DecimalMark {
    pub(super) fn declared(naming: &Naming) -> Option<Self> {
        if naming.declares(Convention::DecimalPoint) {
            Some(Self::Point)
        } else {
            naming.declares(Convention::DecimalComma).then_some(Self::Comma)
        }
    }

    /// Returns the ambiguity of the times in `column`, if this mark is assumed.
    pub(super) fn ambiguity(self, column: &str) -> Ambiguity {
        let [point, comma] =
            [("point", Convention::DecimalPoint), ("comma", Convention::DecimalComma)].map(|(name, rule)| {
                Interpretation::new(format!("the decimal mark of times is a {name}"), rule.to_string())
            });
        let (assumed, other) = if self == Self::Point { (point, comma) } else { (comma, point) };
        Ambiguity { field: column.to_owned(), assumed, other, effect: Effect::Either }
    }

    /// Rewrites a number in JSON notation, or returns `None` if it is not a number with this decimal mark.
    pub(super) fn normalize(self, text: &str) -> Option<String> {
        let (mark, thousands) = if self == Self::Point { ('.', ',') } else { (',', '.') };
        let is_digits = |text: &str| !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
        let (mantissa, exponent) = text.split_at(text.find(['e', 'E']).unwrap_or(text.len()));
        let (sign, mantissa) = mantissa.split_at(usize::from(mantissa.starts_with('-')));
        let (integer_part, fraction) =
            mantissa.split_once(mark).map_or((mantissa, None), |(a, b)| (a, Some(b)));
        let groups: Vec<&str> =
            integer_part.split([thousands, ' ', '\u{a0}', '\u{202f}', '\'', '’']).collect();
        let is_grouped_correctly = groups.len() == 1
            || groups[0].len() <= 3
                && !groups[0].starts_with('0')
                && groups[1..].iter().all(|group| group.len() == 3);
        let is_number = is_grouped_correctly
            && groups.iter().copied().chain(fraction).all(is_digits)
            && (exponent.is_empty() || exponent[1..].parse::<i32>().is_ok());
        let point = if fraction.is_some() { "." } else { "" };
        is_number
            .then(|| format!("{sign}{}{point}{}{exponent}", groups.concat(), fraction.unwrap_or_default()))
    }
}

/// What the timestamps of a table reveal about its decimal mark.
#[derive(Default)]
pub(super) struct Evidence {
    /// The mark of the first timestamp that has only one interpretation.
    certain: Option<DecimalMark>,
    /// The mark in the first timestamp that has two interpretations.
    ambiguous: Option<DecimalMark>,
    /// Whether some timestamp has neither a point nor a comma.
    has_integers: bool,
}

impl Evidence {
    /// Records one timestamp.
    pub(super) fn add(&mut self, cell: &Cell<'_>) {
        let text = &*cell.text;
        if !text.contains(['.', ',']) {
            self.has_integers |= !text.is_empty();
        } else if self.certain.is_none() {
            match [DecimalMark::Point, DecimalMark::Comma].map(|mark| mark.normalize(text).is_some()) {
                [true, false] => self.certain = Some(DecimalMark::Point),
                [false, true] => self.certain = Some(DecimalMark::Comma),
                [true, true] => {
                    let mark = if text.contains('.') { DecimalMark::Point } else { DecimalMark::Comma };
                    self.ambiguous.get_or_insert(mark);
                }
                [false, false] => {}
            }
        }
    }

    /// Returns the decimal mark, if further timestamps cannot change it.
    pub(super) fn certain(&self) -> Option<DecimalMark> {
        self.certain
    }

    /// Returns whether no timestamp has had a decimal mark.
    pub(super) fn is_empty(&self) -> bool {
        self.certain.is_none() && self.ambiguous.is_none()
    }

    /// Returns the decimal mark, or `None` if both are plausible and may order the operations differently. `default_mark` is
    /// the mark that normally accompanies the table's separator.
    pub(super) fn decimal_mark(&self, default_mark: DecimalMark) -> Option<DecimalMark> {
        match (self.certain, self.ambiguous) {
            (Some(mark), _) => Some(mark),
            (None, None) => Some(default_mark),
            // If no timestamp is a plain integer, reading the mark as a thousands separator would scale all
            // timestamps by the same factor, so their order is the same either way.
            (None, Some(mark)) => (!self.has_integers).then_some(mark),
        }
    }
}

/// Rejects a timestamp that a spreadsheet has rounded, which would make distinct operations look concurrent.
pub(super) fn require_full_precision(cell: &Cell<'_>) -> ParseResult<()> {
    if is_rounded(&cell.text) {
        return Err(RawError::expected(cell.at, "a timestamp with full precision")
            .found(format!("`{}`, which a spreadsheet has rounded", cell.text))
            .note("export the original data again with this column formatted as text"));
    }
    Ok(())
}

/// Returns whether a large number is in a spreadsheet's scientific notation with at most six significant
/// digits, such as `1,71457E+18`.
fn is_rounded(text: &str) -> bool {
    text.split_once("E+").is_some_and(|(mantissa, exponent)| {
        mantissa.len() <= "1.23456".len()
            && DecimalMark::Point.normalize(&mantissa.replace(',', ".")).is_some()
            && exponent.parse::<u32>().is_ok_and(|exponent| exponent > 8)
    })
}
