//! Splits a line of a script into words, and reads them from left to right.

use serde_json::Value as Json;

use crate::json::excerpt;

/// A problem in a line, at a byte offset.
pub(super) struct LineError {
    pub(super) offset: usize,
    pub(super) message: String,
}

/// A name, a number, a quoted string or one of [`SYMBOLS`].
#[derive(Clone, Copy)]
pub(super) struct Word<'a> {
    /// The text, with any quotes.
    pub(super) text: &'a str,
    pub(super) offset: usize,
}

const SYMBOLS: [char; 4] = ['=', '|', '[', ']'];

/// Word processors replace straight quotes with curly ones.
const QUOTES: [char; 3] = ['"', '“', '”'];

impl<'a> Word<'a> {
    /// Returns whether this is a keyword, in any letter case.
    pub(super) fn is(self, keyword: &str) -> bool {
        self.text.eq_ignore_ascii_case(keyword)
    }

    pub(super) fn error(self, message: impl Into<String>) -> LineError {
        LineError { offset: self.offset, message: message.into() }
    }

    /// Returns the text for an error message.
    pub(super) fn excerpt(self) -> String {
        excerpt(self.text)
    }

    /// Returns the text between the quotes, if there are any.
    pub(super) fn quoted(self) -> Option<&'a str> {
        self.text.strip_prefix(QUOTES)?.strip_suffix(QUOTES)
    }

    /// Returns the word as a client's value: an integer, null or a string.
    pub(super) fn value(self) -> Json {
        match (self.quoted(), self.text.parse::<i64>()) {
            (Some(text), _) => text.into(),
            (None, Ok(number)) => number.into(),
            _ if self.is("null") => Json::Null,
            _ => self.text.into(),
        }
    }
}

/// The unread words of a line.
#[derive(Clone)]
pub(super) struct Words<'a> {
    words: Vec<Word<'a>>,
    position: usize,
}

impl<'a> Words<'a> {
    /// Splits a line at spaces and commas, up to a comment.
    pub(super) fn new(line: &'a str) -> Result<Self, LineError> {
        let is_separator = |c: char| c.is_whitespace() || c == ',';
        let mut words = Vec::new();
        let mut rest = line.trim_start_matches(is_separator);

        while let Some(first) = rest.chars().next().filter(|&first| first != '#' && !rest.starts_with("//")) {
            let offset = line.len() - rest.len();
            let tail = &rest[first.len_utf8()..];
            let after = if QUOTES.contains(&first) {
                let unclosed = || LineError { offset, message: "the quote is not closed".to_owned() };
                tail.split_once(QUOTES).ok_or_else(unclosed)?.1
            } else if SYMBOLS.contains(&first) {
                tail
            } else {
                tail.trim_start_matches(|c| !is_separator(c) && !SYMBOLS.contains(&c) && c != '#')
            };

            words.push(Word { text: &rest[..rest.len() - after.len()], offset });
            rest = after.trim_start_matches(is_separator);
        }

        // A list that is copied from a slide has numbers.
        let is_number = |word: &Word<'_>| {
            word.text.strip_suffix(['.', ')']).is_some_and(|digits| digits.parse::<u32>().is_ok())
        };
        if words.first().is_some_and(is_number) {
            words.remove(0);
        }
        Ok(Self { words, position: 0 })
    }

    /// Returns the unread word at an index.
    pub(super) fn peek(&self, ahead: usize) -> Option<Word<'a>> {
        self.words.get(self.position + ahead).copied()
    }

    /// Reads the next word, if there is one.
    pub(super) fn take(&mut self) -> Option<Word<'a>> {
        self.peek(0).inspect(|_| self.position += 1)
    }

    /// Reads the next word if it is this keyword.
    pub(super) fn accept(&mut self, keyword: &str) -> bool {
        let is_next = self.peek(0).is_some_and(|word| word.is(keyword));
        self.position += usize::from(is_next);
        is_next
    }

    /// Reads a keyword that must come next.
    pub(super) fn require(&mut self, keyword: &str) -> Result<(), LineError> {
        if self.accept(keyword) { Ok(()) } else { Err(self.expected(&format!("`{keyword}`"))) }
    }

    /// Reads the next word, unless it is a symbol or one of `keywords`.
    pub(super) fn take_unless(&mut self, keywords: &[&str]) -> Option<Word<'a>> {
        let word = self.peek(0)?;
        let is_excluded = word.text.starts_with(SYMBOLS) || keywords.iter().any(|keyword| word.is(keyword));
        if is_excluded { None } else { self.take() }
    }

    /// Reads a word that must come next. `what` describes it, as in `a node`.
    pub(super) fn argument(&mut self, what: &str) -> Result<Word<'a>, LineError> {
        self.take_unless(&[]).ok_or_else(|| self.expected(what))
    }

    /// Returns an error at the next word, or at the end of the line.
    pub(super) fn expected(&self, what: &str) -> LineError {
        if let Some(word) = self.peek(0) {
            return word.error(format!("expected {what}, found `{}`", word.excerpt()));
        }
        let offset = self.words.last().map_or(0, |last| last.offset + last.text.len());
        LineError { offset, message: format!("expected {what}") }
    }

    /// Checks that every word has been read.
    pub(super) fn finish(&self) -> Result<(), LineError> {
        if self.peek(0).is_some() { Err(self.expected("the end of the line")) } else { Ok(()) }
    }

    /// Returns all words with uniform spacing.
    pub(super) fn text(&self) -> String {
        let mut text = String::new();
        for word in &self.words {
            if !text.is_empty() && !text.ends_with('=') && word.text != "=" {
                text.push(' ');
            }
            text += word.text;
        }
        text
    }
}

impl LineError {
    /// Adds an example of the line's form, unless the error has a hint.
    pub(super) fn with_example(mut self, example: &str) -> Self {
        if !self.message.contains("\nhint: ") {
            self.message = format!("{}\nhint: for example, `{example}`", self.message);
        }
        self
    }
}
