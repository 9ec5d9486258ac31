//! Measures labels, and wraps them so that none has to be shortened.

use unicode_width::UnicodeWidthChar as _;

/// The distance between the lines of a label.
pub(super) const LINE_HEIGHT: f64 = 13.0;

/// The characters after which a word that is too long for its line is broken.
const SEPARATORS: [char; 5] = ['-', '.', ',', '/', ':'];

/// The size of a font in pixels. A bold one counts as larger, because its letters are wider.
#[derive(Clone, Copy)]
pub(super) struct Font(f64);

impl Font {
    pub(super) const LABEL: Self = Self(11.5);
    pub(super) const TICK: Self = Self(10.5);
    pub(super) const HEADING: Self = Self(15.0);
    pub(super) const TITLE: Self = Self(19.5);

    /// Estimates the width of a text in pixels.
    pub(super) fn width(self, text: &str) -> f64 {
        self.0 * text.chars().map(advance).sum::<f64>()
    }

    /// Returns the width of the widest of some texts.
    pub(super) fn widest<'a>(self, texts: impl Iterator<Item = &'a String>) -> f64 {
        texts.map(|text| self.width(text)).fold(0.0, f64::max)
    }

    /// Returns the width that a label needs if it is broken only after spaces and separators.
    pub(super) fn narrowest(self, text: &str) -> f64 {
        let pieces = text.split(' ').flat_map(|word| self.pieces(word, 0.0));
        pieces.map(|piece| self.width(piece)).fold(0.0, f64::max)
    }

    /// Breaks a label into lines of at most a width: between words if possible, then after separators, and then anywhere.
    pub(super) fn wrap(self, text: &str, width: f64) -> Vec<String> {
        let mut lines = Vec::new();
        let mut line = String::new();
        for word in text.split_inclusive(' ') {
            for piece in self.pieces(word, width) {
                let fits_alone = self.width(piece.trim_end()) <= width;
                let parts = if fits_alone { vec![piece] } else { piece.split_inclusive(|_| true).collect() };
                for part in parts {
                    if !line.is_empty() && self.width(&line) + self.width(part.trim_end()) > width + 1e-6 {
                        lines.push(std::mem::take(&mut line).trim_end().to_owned());
                    }
                    line.push_str(part);
                }
            }
        }
        lines.push(line.trim_end().to_owned());
        lines.retain(|line| !line.is_empty());
        lines
    }

    /// Splits a word after its separators, unless it fits into a width or is a number.
    fn pieces(self, word: &str, width: f64) -> Vec<&str> {
        if self.width(word.trim_end()) <= width || word.starts_with(|first: char| first.is_ascii_digit()) {
            return vec![word];
        }
        word.split_inclusive(SEPARATORS).collect()
    }
}

/// Returns about the width of a character, relative to the font's size, in the widest font of the style sheet.
fn advance(character: char) -> f64 {
    match character {
        ' ' | 'i' | 'j' | 'l' | 'I' | '.' | ',' | ':' | ';' | '\'' => 0.33,
        'f' | 'r' | 't' | '(' | ')' | '[' | ']' | '-' | '/' => 0.41,
        'm' | 'M' | 'W' | '%' | '@' => 0.98,
        'w' | '=' | '+' | '<' | '>' => 0.84,
        _ if character.width() == Some(2) => 1.0,
        _ if character.is_uppercase() => 0.77,
        _ => 0.64,
    }
}
