//! The words, values and punctuation of the textbook notations.

use anachron_syntax::error::{RawError, quoted};
use anachron_syntax::node::{Data, Node};

pub(super) const LINE_ENDS: [char; 7] = ['\n', '\r', '\u{b}', '\u{c}', '\u{85}', '\u{2028}', '\u{2029}'];

/// A name and its offset.
#[derive(Clone, Copy)]
pub(super) struct Word<'a> {
    pub(super) at: usize,
    pub(super) text: &'a str,
}

impl<'a> Word<'a> {
    /// Returns whether this is one of `keywords`, in any case.
    pub(super) fn is(self, keywords: &[&str]) -> bool {
        keywords.iter().any(|keyword| keyword.eq_ignore_ascii_case(self.text))
    }

    pub(super) fn to_node(self) -> Node<'a> {
        Node::string(self.at, self.text)
    }

    /// Returns a form that `p1`, `P_1` and `P₁` share.
    pub(super) fn folded(self) -> String {
        let plain = |c: char| {
            let styles = ["₀₁₂₃₄₅₆₇₈₉", "⁰¹²³⁴⁵⁶⁷⁸⁹", "０１２３４５６７８９"];
            let mut digits = styles.into_iter().flat_map(|style| style.chars().zip('0'..='9'));
            digits.find(|&(styled, _)| styled == c).map_or(c, |(_, digit)| digit)
        };
        self.text.to_lowercase().replace('′', "'").chars().filter(|&c| c != '_').map(plain).collect()
    }

    /// Returns the error for a second spelling of the name of a process, an object or a value.
    pub(super) fn differs_in_case(self, kind: &str, first: Word<'_>) -> RawError {
        RawError::expected(self.at, format!("one spelling of each {kind}"))
            .found(format!(
                "{} and {}, which differ only in case or style",
                quoted(first.text),
                quoted(self.text)
            ))
            .note_line("spell them alike if they are the same, or else rename one; the other is", first.at)
    }
}

/// A position in a text. Only [`skip_to_content`](Self::skip_to_content) moves to another line.
#[derive(Clone, Copy)]
pub(super) struct Cursor<'a> {
    text: &'a str,
    /// The offset of the next token.
    pub(super) at: usize,
}

impl<'a> Cursor<'a> {
    pub(super) fn new(text: &'a str) -> Self {
        let mut cursor = Self { text, at: 0 };
        cursor.take(0);
        cursor
    }

    pub(super) fn rest(self) -> &'a str {
        &self.text[self.at..]
    }

    /// Iterates over the characters up to the end of the line or the start of a comment, with their distances from here.
    pub(super) fn line_characters(self) -> impl Iterator<Item = (usize, char)> {
        self.rest().char_indices().take_while(move |&(at, _)| !self.moved_to(self.at + at).is_at_line_end())
    }

    /// Returns a cursor for which the text ends after `length` more bytes.
    pub(super) fn truncated(self, length: usize) -> Self {
        Self { text: &self.text[..self.at + length], ..self }
    }

    /// Consumes `length` bytes and the spaces after them.
    fn take(&mut self, length: usize) -> Word<'a> {
        let (text, rest) = self.rest().split_at(length);
        let word = Word { at: self.at, text };
        let is_space = |c: char| (c.is_whitespace() || c == '\u{200b}') && !LINE_ENDS.contains(&c);
        self.at = self.text.len() - rest.trim_start_matches(is_space).len();
        word
    }

    pub(super) fn skip_character(&mut self) {
        self.take(self.rest().chars().next().map_or(0, char::len_utf8));
    }

    pub(super) fn skip_line(&mut self) {
        self.take(self.rest().find(LINE_ENDS).unwrap_or(self.rest().len()));
    }

    pub(super) fn is_at_line_end(self) -> bool {
        self.rest().is_empty()
            || self.rest().starts_with(LINE_ENDS)
            || ["#", "//", "```"].iter().any(|end| self.rest().starts_with(end))
    }

    /// Skips line ends, comments and `separators`. Returns whether anything is left.
    pub(super) fn skip_to_content(&mut self, separators: &[&str]) -> bool {
        while !self.rest().is_empty() {
            if self.is_at_line_end() {
                self.skip_line();
                self.skip_character();
            } else if !self.eat(separators) {
                return true;
            }
        }
        false
    }

    /// Runs a parser, and consumes nothing if it fails.
    pub(super) fn attempt<T>(&mut self, parse: impl FnOnce(&mut Self) -> Option<T>) -> Option<T> {
        let mut ahead = *self;
        let parsed = parse(&mut ahead)?;
        *self = ahead;
        Some(parsed)
    }

    /// Consumes the first of `symbols` that comes next, and returns whether there was one.
    pub(super) fn eat(&mut self, symbols: &[&str]) -> bool {
        let Some(symbol) = symbols.iter().find(|symbol| self.rest().starts_with(**symbol)) else {
            return false;
        };
        self.take(symbol.len());
        true
    }

    pub(super) fn word(&mut self) -> Option<Word<'a>> {
        let rest = self.rest();
        let length = rest.find(|c: char| !c.is_alphanumeric() && !"_'′".contains(c)).unwrap_or(rest.len());
        // Several underscores draw a timeline.
        let length = rest[..length].find("___").unwrap_or(length);
        rest.starts_with(char::is_alphanumeric).then(|| self.take(length))
    }

    /// Consumes a word and one of `symbols`, or nothing.
    pub(super) fn word_before(&mut self, symbols: &[&str]) -> Option<Word<'a>> {
        self.attempt(|ahead| {
            let word = ahead.word()?;
            ahead.eat(symbols).then_some(word)
        })
    }

    pub(super) fn number(&mut self) -> Option<Node<'a>> {
        let digits = |text: &str| text.bytes().take_while(u8::is_ascii_digit).count();
        let unsigned = self.rest().strip_prefix(['-', '−']).unwrap_or(self.rest());
        let whole = Some(digits(unsigned)).filter(|&count| count > 0)?;
        let decimals = unsigned[whole..].strip_prefix('.').map_or(0, digits);
        let word =
            self.take(self.rest().len() - unsigned.len() + whole + usize::from(decimals > 0) + decimals);
        let text = word.text.replace('−', "-");
        Some(Node::new(word.at, text.parse().map_or_else(|_| Data::Number(text.into()), Data::Integer)))
    }

    /// Consumes a number, a word, a quoted string, or a collection such as `{a, b}`.
    pub(super) fn value(&mut self) -> Option<Node<'a>> {
        self.attempt(|ahead| {
            let at = ahead.at;
            if !ahead.eat(&["{"]) {
                return ahead.scalar();
            }
            let mut elements = Vec::new();
            while !ahead.eat(&["}"]) {
                elements.push(ahead.scalar()?);
                ahead.eat(&[","]);
            }
            Some(Node::new(at, Data::List(elements)))
        })
    }

    fn scalar(&mut self) -> Option<Node<'a>> {
        let at = self.at;
        if self.eat(&["⊥"]) {
            return Some(Node::new(at, Data::Null));
        }
        for (open, close) in [('"', '"'), ('\'', '\''), ('“', '”'), ('‘', '’')] {
            if let Some(rest) = self.rest().strip_prefix(open) {
                let (text, _) = rest.split_once(close).filter(|(text, _)| !text.contains(LINE_ENDS))?;
                self.take(open.len_utf8() + text.len() + close.len_utf8());
                return Some(Node::string(at, text));
            }
        }
        self.number().or_else(|| {
            Some(match self.word()? {
                word if word.is(&["nil", "null", "EmptyException"]) => Node::new(at, Data::Null),
                word if word.is(&["true", "false"]) => Node::new(at, Data::Bool(word.is(&["true"]))),
                word => word.to_node(),
            })
        })
    }

    /// Returns a cursor at the offset of an earlier token.
    pub(super) fn moved_to(self, at: usize) -> Self {
        Self { at, ..self }
    }

    pub(super) fn expected(self, expected: &str) -> RawError {
        RawError::expected(self.at, expected)
    }
}
