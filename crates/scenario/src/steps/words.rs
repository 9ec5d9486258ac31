//! Splits a line of a script into words, and reads them from left to right.

use anachron_vocabulary::Diagnostic;
use serde_json::Value as Json;

use crate::json::excerpt;

/// A problem in a line, at a byte offset.
pub(super) struct LineError {
    pub(super) offset: usize,
    message: String,
    pub(super) hints: Vec<String>,
    /// Lines that the author may have meant. They have not been tested.
    pub(super) repairs: Vec<String>,
    /// A line of the same kind.
    pub(super) example: Option<&'static str>,
}

/// A name, a number, a quoted string or one of [`SYMBOLS`].
#[derive(Clone, Copy)]
pub(super) struct Word<'a> {
    /// The text, with any quotes. For one of [`SIGNS`], the word that it stands for.
    pub(super) text: &'a str,
    /// The text in the line.
    pub(super) typed: &'a str,
    pub(super) offset: usize,
    pub(super) mark: Mark,
    /// Whether the word directly follows an opening parenthesis.
    pub(super) is_in_parentheses: bool,
}

/// What separates a word from the next.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Mark {
    None,
    Comma,
    Colon,
    /// The word ends the subject of a sentence, whose predicate has been read.
    Predicate,
}

/// The words with which an outcome starts.
const OUTCOME_WORDS: [&str; 10] =
    ["returns", "stays", "is", "not", "has", "cannot", "acknowledged", "granted", "refused", "elected"];

/// The other words that are a name or a value only in quotes or next to `=`.
const RESERVED: [&str; 47] = [
    "the",
    "then",
    "only",
    "and",
    "or",
    "but",
    "to",
    "from",
    "in",
    "into",
    "at",
    "on",
    "via",
    "by",
    "of",
    "for",
    "as",
    "with",
    "without",
    "reaching",
    "except",
    "until",
    "once",
    "twice",
    "again",
    "also",
    "too",
    "back",
    "now",
    "all",
    "both",
    "everyone",
    "everything",
    "nobody",
    "none",
    "are",
    "it",
    "its",
    "them",
    "this",
    "that",
    "something",
    "anything",
    "before",
    "after",
    "while",
    "leads",
];

const MAX_WORDS: usize = 2_000;

const SYMBOLS: [&str; 5] = ["=", "|", "[", "]", "<->"];

/// The signs that end a word, each with the word that it stands for.
const SIGNS: [(&str, &str); 14] = [
    ("<->", "<->"),
    ("↔", "<->"),
    ("=", "="),
    ("<-", "="),
    ("←", "="),
    ("->", "to"),
    ("→", "to"),
    ("|", "|"),
    ("[", "["),
    ("{", "["),
    ("]", "]"),
    ("}", "]"),
    ("(", "["),
    (")", "]"),
];

/// Word processors replace straight quotes with curly ones.
const QUOTES: [[char; 3]; 2] = [['"', '“', '”'], ['\'', '‘', '’']];

/// Puts a text in quotes that it does not contain.
pub(super) fn quote(text: &str) -> String {
    if text.contains(QUOTES[0]) { format!("'{text}'") } else { format!("\"{text}\"") }
}

impl<'a> Word<'a> {
    /// Creates a word that is not part of a line.
    pub(super) fn new(text: &'a str) -> Self {
        Self { text, typed: text, offset: 0, mark: Mark::None, is_in_parentheses: false }
    }

    pub(super) fn is_symbol(self) -> bool {
        SYMBOLS.contains(&self.text)
    }

    /// Returns whether this is a word of the grammar, or an adverb such as `locally`.
    pub(super) fn is_reserved(self) -> bool {
        self.may_be_adverb() || self.is_any(&RESERVED) || self.is_any(&OUTCOME_WORDS)
    }

    /// Returns whether the word is spelled like an adverb, as `locally` and `anomaly` both are.
    pub(super) fn may_be_adverb(self) -> bool {
        self.text.len() > "family".len()
            && self.text.ends_with("ly")
            && self.text.bytes().all(|byte| byte.is_ascii_lowercase())
    }

    /// Returns whether the text is read as one name in any place, without quotes.
    pub(super) fn is_plain(self) -> bool {
        self.text.starts_with(char::is_alphabetic)
            && self.text.chars().all(|c| c.is_alphanumeric() || "_-".contains(c))
            && !self.is_reserved()
    }

    fn end(self) -> usize {
        self.offset + self.typed.len()
    }

    /// Returns whether this is a keyword, in any letter case.
    pub(super) fn is(self, keyword: &str) -> bool {
        self.text.eq_ignore_ascii_case(keyword)
    }

    pub(super) fn is_any(self, keywords: &[&str]) -> bool {
        keywords.iter().any(|keyword| self.is(keyword))
    }

    pub(super) fn error(self, message: impl Into<String>) -> LineError {
        LineError::new(self.offset, message)
    }

    /// Returns the text for an error message.
    pub(super) fn excerpt(self) -> String {
        excerpt(self.typed)
    }

    /// Returns the text between the quotes, if there are any.
    pub(super) fn quoted(self) -> Option<&'a str> {
        QUOTES.into_iter().find_map(|quotes| self.text.strip_prefix(quotes)?.strip_suffix(quotes))
    }

    /// Returns the word as a client's value: an integer, null or a string.
    pub(super) fn value(self) -> Json {
        match (self.quoted(), self.text.parse::<i64>()) {
            (Some(text), _) => text.into(),
            (None, Ok(number)) => number.into(),
            _ if self.is_any(&["nothing", "null", "nil"]) => Json::Null,
            _ => self.text.into(),
        }
    }
}

/// The unread words of a line.
#[derive(Clone)]
pub(super) struct Words<'a> {
    line: &'a str,
    all: Vec<Word<'a>>,
    position: usize,
    /// The offset of the first word.
    start: usize,
    /// The offset after the last word.
    end: usize,
}

impl<'a> Words<'a> {
    /// Splits a line at spaces and punctuation, up to a comment.
    pub(super) fn new(line: &'a str) -> Result<Self, LineError> {
        // Parentheses group only the sides of a partition.
        let code = without_bullet(line).split('#').next().unwrap_or_default();
        let has_groups = code.to_lowercase().contains("partition") && code.matches('(').count() > 1;
        let is_separator = |c: char| c.is_whitespace() || c == ',' || !has_groups && "()".contains(c);
        let sign_at = |text: &str| SIGNS.into_iter().find(|(sign, _)| text.starts_with(sign));
        let mut rest = without_bullet(line).trim_start_matches(is_separator);
        let start = line.len() - rest.len();
        let mut words = Self { line, all: Vec::new(), position: 0, start, end: start };

        while let Some(first) = rest.chars().next().filter(|&first| first != '#' && !rest.starts_with("//")) {
            let offset = line.len() - rest.len();
            let (text, after) =
                if let Some(quotes) = QUOTES.into_iter().find(|quotes| quotes.contains(&first)) {
                    let unclosed = || LineError::new(offset, "the quote is not closed");
                    let (_, after) = rest[first.len_utf8()..].split_once(quotes).ok_or_else(unclosed)?;
                    rest.split_at(rest.len() - after.len())
                } else if let Some((sign, meaning)) = sign_at(rest) {
                    (meaning, &rest[sign.len()..])
                } else {
                    let ends_word = |&(index, c): &(usize, char)| {
                        let (before, after) = rest.split_at(index);
                        // Neither an outcome nor a comment needs a space, but `http://a` is one word.
                        let starts_part = if before.ends_with(':') {
                            let word = after.split(|c: char| !c.is_alphanumeric()).next().unwrap_or_default();
                            Word::new(word).is_any(&OUTCOME_WORDS)
                        } else {
                            after.starts_with("//")
                        };
                        is_separator(c) || c == '#' || starts_part || sign_at(after).is_some()
                    };
                    let length = rest.char_indices().find(ends_word).map_or(rest.len(), |(index, _)| index);
                    (rest[..length].trim_end_matches(['.', ':', ';']), &rest[length..])
                };

            words.push(text, offset, line.len() - after.len())?;
            rest = after.trim_start_matches(is_separator);
        }
        Ok(words)
    }

    /// Adds the word that stands for a span of the line. It is empty if the span has only punctuation.
    fn push(&mut self, text: &'a str, offset: usize, end: usize) -> Result<(), LineError> {
        let span = &self.line[offset..end];
        if self.all.len() == MAX_WORDS {
            return Err(LineError::new(offset, format!("a line can have at most {MAX_WORDS} words")));
        }
        let is_last = self.line[end..].trim_start().is_empty();
        if (span.ends_with('…') || span.ends_with("..")) && !is_last {
            return Err(
                LineError::new(offset, "an ellipsis stands for nothing").with_hint("write out each name")
            );
        }

        if !text.is_empty() {
            let typed = if span.starts_with(text) { text } else { span };
            let is_in_parentheses = self.line[..offset].ends_with('(');
            self.all.push(Word { text, typed, offset, mark: Mark::None, is_in_parentheses });
            self.end = offset + typed.len();
        }
        if let Some(last) = self.all.last_mut() {
            if span.ends_with(':') {
                last.mark = Mark::Colon;
            } else if self.line[end..].trim_start().starts_with(',') {
                last.mark = Mark::Comma;
            }
        }
        Ok(())
    }

    /// Returns the unread words.
    pub(super) fn rest(&self) -> &[Word<'a>] {
        &self.all[self.position..]
    }

    /// Ends the line before the unread word at an index, and returns the words from there on.
    pub(super) fn split_off(&mut self, ahead: usize) -> Self {
        let tail = Self { position: self.position + ahead, ..self.clone() };
        self.all.truncate(tail.position);
        self.end = self.all.last().map_or(self.start, |word| word.end());
        tail
    }

    pub(super) fn is_next(&self, keyword: &str) -> bool {
        self.peek(0).is_some_and(|word| word.is(keyword))
    }

    pub(super) fn last_mark(&self) -> Mark {
        self.all[..self.position].last().map_or(Mark::None, |word| word.mark)
    }

    /// Returns whether a colon or a predicate separates the next word from a list of names.
    pub(super) fn has_list_ended(&self) -> bool {
        matches!(self.last_mark(), Mark::Colon | Mark::Predicate)
    }

    /// Returns whether a colon and an outcome come next.
    pub(super) fn is_at_outcome(&self) -> bool {
        self.last_mark() == Mark::Colon && self.peek(0).is_some_and(|word| word.is_any(&OUTCOME_WORDS))
    }

    /// Returns the number of words of a phrase, if it starts at an unread word. `the` may precede any word but its first.
    pub(super) fn phrase_at(&self, ahead: usize, phrase: &str) -> Option<usize> {
        let mut length = 0;
        for part in phrase.split(' ') {
            if length > 0 && self.peek(ahead + length)?.is("the") {
                length += 1;
            }
            if !self.peek(ahead + length)?.is(part) {
                return None;
            }
            length += 1;
        }
        Some(length)
    }

    /// Reads a phrase if it comes next.
    pub(super) fn accept_phrase(&mut self, phrase: &str) -> bool {
        self.phrase_at(0, phrase).inspect(|length| self.position += length).is_some()
    }

    /// Reads `length` words that follow a subject of `ahead` words, and any `then` between the two. The subject stays unread.
    pub(super) fn remove_predicate(&mut self, ahead: usize, length: usize) {
        if ahead == 0 {
            self.position += length;
            return;
        }
        let end = self.position + ahead + length;
        let has_then = ahead > 1 && self.rest()[ahead - 1].is("then");
        let last_of_subject = self.position + ahead - 1 - usize::from(has_then);

        let has_colon = self.all[end - 1].mark == Mark::Colon;
        self.all[last_of_subject].mark = if has_colon { Mark::Colon } else { Mark::Predicate };
        self.all.drain(last_of_subject + 1..end);
    }

    /// Returns the unread word at an index.
    pub(super) fn peek(&self, ahead: usize) -> Option<Word<'a>> {
        self.all.get(self.position + ahead).copied()
    }

    /// Reads the next word, if there is one.
    pub(super) fn take(&mut self) -> Option<Word<'a>> {
        self.peek(0).inspect(|_| self.position += 1)
    }

    /// Reads the next word if it is this keyword.
    pub(super) fn accept(&mut self, keyword: &str) -> bool {
        let is_next = self.is_next(keyword);
        self.position += usize::from(is_next);
        is_next
    }

    /// Reads the next word if it is one of these keywords.
    pub(super) fn accept_any(&mut self, keywords: &[&str]) -> bool {
        keywords.iter().any(|keyword| self.accept(keyword))
    }

    /// Reads a client's value. Words in brackets are one string, because a list would look like siblings.
    pub(super) fn value(&mut self) -> Result<Json, LineError> {
        if !self.accept("[") {
            return Ok(self.argument("a value")?.value());
        }
        let items = std::iter::from_fn(|| self.take_unless(&[]));
        let items: Vec<&str> = items.map(|item| item.quoted().unwrap_or(item.text)).collect();
        self.require("]")?;
        Ok(items.join(", ").into())
    }

    /// Reads the next word if it is a number of this type.
    pub(super) fn number<T: std::str::FromStr>(&mut self) -> Option<T> {
        self.peek(0)?.text.parse().ok().inspect(|_| self.position += 1)
    }

    /// Reads a keyword that must come next.
    pub(super) fn require(&mut self, keyword: &str) -> Result<(), LineError> {
        if self.accept(keyword) { Ok(()) } else { Err(self.expected(&format!("`{keyword}`"))) }
    }

    /// Reads the next word, unless it is a symbol or one of `keywords`.
    pub(super) fn take_unless(&mut self, keywords: &[&str]) -> Option<Word<'a>> {
        let word = self.peek(0)?;
        let is_excluded = word.is_symbol() || word.is_any(keywords);
        if is_excluded { None } else { self.take() }
    }

    /// Reads a word that must come next. `what` describes it, as in `a node`.
    pub(super) fn argument(&mut self, what: &str) -> Result<Word<'a>, LineError> {
        self.take_unless(&[]).ok_or_else(|| self.expected(what))
    }

    /// Like [`argument`](Self::argument), but refuses a word of the grammar.
    pub(super) fn name(&mut self, what: &str) -> Result<Word<'a>, LineError> {
        let Some(word) = self.peek(0).filter(|word| word.is_reserved()) else { return self.argument(what) };
        let text = word.excerpt();
        Err(word
            .error(format!("expected {what}, found `{text}`"))
            .with_hint(format!("to use that word as a key or a value, write it in quotes: `\"{text}\"`")))
    }

    /// Like [`name`](Self::name), but accepts what may be an adverb, because only the other lines show whether it is a key.
    pub(super) fn key(&mut self, what: &str) -> Result<Word<'a>, LineError> {
        let may_be_key = self.peek(0).is_some_and(|word| word.may_be_adverb() && !word.is_any(&RESERVED));
        if may_be_key { self.argument(what) } else { self.name(what) }
    }

    /// Returns an error at the next word, or at the end of the line.
    pub(super) fn expected(&self, what: &str) -> LineError {
        if let Some(word) = self.peek(0) {
            return word.error(format!("expected {what}, found `{}`", word.excerpt()));
        }
        LineError::new(self.end, format!("expected {what}"))
    }

    /// Checks that every word has been read.
    pub(super) fn finish(&self) -> Result<(), LineError> {
        if self.peek(0).is_some() { Err(self.expected("the end of the line")) } else { Ok(()) }
    }

    /// Returns the line up to a word, without any bullet.
    pub(super) fn before(&self, word: Word<'_>) -> &'a str {
        self.line[self.start..word.offset].trim_end_matches([' ', ',', ':'])
    }

    /// Returns the line after a word, without any comment.
    pub(super) fn after(&self, word: Word<'_>) -> &'a str {
        self.line[word.end()..self.end].trim_start()
    }

    /// Returns the line with a text in place of the words from `first` to `last`.
    pub(super) fn replaced(&self, first: Word<'_>, last: Word<'_>, text: &str) -> String {
        format!("{}{text}{}", &self.line[self.start..first.offset], &self.line[last.end()..self.end])
    }

    /// Returns the words from `first` to `last`, for an error message.
    pub(super) fn excerpt(&self, first: Word<'_>, last: Word<'_>) -> String {
        excerpt(&self.line[first.offset..last.end()])
    }
}

/// Removes the bullet or the number that a line has if it is copied from a slide: `-`, `3.`, `(3)` or `Step 3:`.
fn without_bullet(line: &str) -> &str {
    let line = line.trim_start_matches(|c: char| c.is_whitespace() || "-*•(".contains(c));
    let number = match line.split_at_checked("step".len()) {
        Some((word, rest)) if word.eq_ignore_ascii_case("step") => rest.trim_start(),
        _ => line,
    };

    let after = number.trim_start_matches(|c: char| c.is_ascii_digit());
    match after.strip_prefix(['.', ')', ':']) {
        Some(rest) if after.len() < number.len() => rest,
        _ => line,
    }
}

impl LineError {
    pub(super) fn new(offset: usize, message: impl Into<String>) -> Self {
        Self { offset, message: message.into(), hints: Vec::new(), repairs: Vec::new(), example: None }
    }

    pub(super) fn with_hint(self, hint: impl Into<String>) -> Self {
        self.with_hints([hint.into()])
    }

    pub(super) fn with_hints(mut self, hints: impl IntoIterator<Item = String>) -> Self {
        self.hints.extend(hints);
        self
    }

    /// Returns the message, with `first_hint` before its own hints.
    pub(super) fn diagnostic(&self, first_hint: Option<String>) -> Diagnostic {
        Diagnostic::new(&self.message).with_hints(first_hint).with_hints(self.hints.clone())
    }

    /// Adds an example of the line's form, which is shown unless the error has a hint.
    pub(super) fn with_example(self, example: &'static str) -> Self {
        Self { example: Some(example), ..self }
    }

    pub(super) fn with_repairs(mut self, repairs: impl IntoIterator<Item = String>) -> Self {
        self.repairs.extend(repairs);
        self
    }
}
