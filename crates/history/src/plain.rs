//! Reads native JSON Lines in their usual form, in a tenth of the time and memory: for histories too long to be kept.
//!
//! ```
//! use anachron_history::{PlainEffect, PlainReader};
//!
//! let mut reader = PlainReader::default();
//! let line = br#"{"client":0,"key":"x","f":"write","arg":1,"ret":null,"call":120,"return":180}"#;
//! let read = reader.read(line).expect("a plain line");
//! assert_eq!((read[0].call, read[0].returned), (120, Some(180)));
//! assert!(matches!(read[0].effect, PlainEffect::Write(_)));
//! ```
//!
//! A line is *plain* if it has the names of [`format`](mod@crate::format), one value or none, and nothing that needs a second
//! thought. All other lines are left to [`parse`](crate::parse()), which also says what is wrong with them. A line that is plain
//! means the same to both.

use anachron_vocabulary::Value;

use crate::Names;

/// What an operation did, by its answer. Equal values have equal numbers.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum PlainEffect {
    /// `write`
    Write(u64),
    /// `read`
    Read(u64),
    /// `enqueue`
    Enqueue(u64),
    /// `dequeue`
    Dequeue(u64),
    /// `dequeue` that answered `null`
    FoundEmpty,
    /// Certainly nothing, or nothing that another operation could see.
    Nothing,
}

impl PlainEffect {
    /// The number of the value that it is about.
    fn value(self) -> Option<u64> {
        match self {
            Self::Write(value) | Self::Read(value) | Self::Enqueue(value) | Self::Dequeue(value) => {
                Some(value)
            }
            Self::FoundEmpty | Self::Nothing => None,
        }
    }
}

/// An operation in a few numbers.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Plain {
    /// The number of the object: by first appearance.
    pub key: u32,
    /// What it did.
    pub effect: PlainEffect,
    /// When it was called.
    pub call: i64,
    /// When it returned; `None` if its outcome is unknown.
    pub returned: Option<i64>,
}

/// Reads plain lines, and counts what they tell.
#[derive(Debug, Default)]
pub struct PlainReader {
    keys: Names,
    clients: Names,
    texts: Names,
    /// Of each client's latest operation: its call, its end, and when it returned.
    latest: Vec<(i64, Option<i64>, i64)>,
    operations: u64,
    unknown: u64,
    is_answered: bool,
    read: Vec<Plain>,
    /// The failed operations in `read`, by index, with the value that each tried to write.
    failed: Vec<(usize, u64)>,
}

/// A value that stands in a line.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Literal<'a> {
    Null,
    Integer(i64),
    Text(&'a str),
}

/// The fields of a line.
#[derive(Default)]
struct Fields<'a> {
    client: Option<Literal<'a>>,
    key: Option<Literal<'a>>,
    f: Option<Literal<'a>>,
    arg: Option<Literal<'a>>,
    ret: Option<Literal<'a>>,
    call: Option<Literal<'a>>,
    returned: Option<Literal<'a>>,
    outcome: Option<Literal<'a>>,
    time_unit: Option<Literal<'a>>,
    /// The line begins with the version of the format.
    is_versioned: bool,
}

impl PlainReader {
    /// Reads whole lines. Nothing if one is not plain, or can't be told from a mistake.
    pub fn read(&mut self, lines: &[u8]) -> Option<&[Plain]> {
        let mut left = std::str::from_utf8(lines).ok()?;
        self.read.clear();
        self.failed.clear();
        loop {
            left = left.trim_ascii_start();
            if left.is_empty() {
                return Some(&self.read);
            }
            let (fields, rest) = fields(left)?;
            let plain = self.plain(&fields)?;
            self.read.push(plain);
            left = rest;
        }
    }

    /// Reads complete lines and appends to `found` those that mention one of `values` on `key`, including failed writes.
    ///
    /// Returns `None` if a line is not plain.
    pub fn find(&mut self, lines: &[u8], key: u32, values: &[u64], found: &mut Vec<u8>) -> Option<()> {
        self.read(lines)?;
        let is_blank = |line: &&[u8]| line.trim_ascii().is_empty();
        let each = lines.split(|&byte| byte == b'\n').filter(|line| !is_blank(line));
        let mut failed = self.failed.iter().peekable();
        for (index, (line, plain)) in each.zip(&self.read).enumerate() {
            let attempted = failed.next_if(|(at, _)| *at == index).map(|&(_, value)| value);
            if plain.key == key
                && plain.effect.value().or(attempted).is_some_and(|value| values.contains(&value))
            {
                found.extend_from_slice(line);
                found.push(b'\n');
            }
        }
        Some(())
    }

    /// True if some operation has an answer.
    pub fn is_answered(&self) -> bool {
        self.is_answered
    }

    /// How many operations were read.
    pub fn operations(&self) -> u64 {
        self.operations
    }

    /// How many of them are of unknown outcome.
    pub fn unknown(&self) -> u64 {
        self.unknown
    }

    /// The names of the clients.
    pub fn clients(&self) -> &Names {
        &self.clients
    }

    /// The names of the objects.
    pub fn keys(&self) -> &Names {
        &self.keys
    }

    /// How many names it remembers: of clients, objects and texts.
    pub fn names(&self) -> usize {
        self.clients.len() + self.keys.len() + self.texts.len()
    }

    /// The number of a value, if plain lines can have it.
    pub fn number(&mut self, value: &Value) -> Option<u64> {
        self.value(match value {
            Value::Null => Literal::Null,
            Value::Integer(number) => Literal::Integer(*number),
            Value::Text(text) => Literal::Text(text),
            Value::Literal(_) | Value::List(_) => return None,
        })
    }

    fn plain(&mut self, fields: &Fields<'_>) -> Option<Plain> {
        let client = name(&mut self.clients, fields.client?)?;
        let key = fields.key.filter(|key| *key != Literal::Null).unwrap_or(Literal::Text(""));
        let key = name(&mut self.keys, key)?;
        let Literal::Integer(call) = fields.call? else { return None };
        let end = match fields.returned? {
            Literal::Integer(end) if end >= call => Some(end),
            Literal::Null => None,
            _ => return None,
        };
        let (has_failed, returned) = match fields.outcome {
            None => (false, end),
            Some(Literal::Text("unknown")) => (false, None),
            Some(Literal::Text("fail")) => (true, end),
            _ => return None,
        };
        if fields.is_versioned && fields.arg.is_none() && fields.ret.is_none() {
            // Then `v` may be a value.
            return None;
        }
        let (arg, ret) = (fields.arg.unwrap_or(Literal::Null), fields.ret.unwrap_or(Literal::Null));
        let Literal::Text(f) = fields.f? else { return None };
        let effect = match f {
            "write" if ret == Literal::Null => PlainEffect::Write(self.value(arg)?),
            "enqueue" if ret == Literal::Null && arg != Literal::Null => {
                PlainEffect::Enqueue(self.value(arg)?)
            }
            "read" if arg == Literal::Null && fields.ret.is_some() => match returned {
                Some(_) => PlainEffect::Read(self.value(ret)?),
                None => PlainEffect::Nothing,
            },
            "dequeue" if arg == Literal::Null && fields.ret.is_some() => match ret {
                Literal::Null => PlainEffect::FoundEmpty,
                element => PlainEffect::Dequeue(self.value(element)?),
            },
            _ => return None,
        };
        self.is_next_of(client, call, end, returned)?;
        self.operations += 1;
        self.unknown += u64::from(returned.is_none() && !has_failed);
        if has_failed && let PlainEffect::Write(value) | PlainEffect::Enqueue(value) = effect {
            self.failed.push((self.read.len(), value));
        }
        let effect = if has_failed { PlainEffect::Nothing } else { effect };
        self.is_answered |= returned.is_some() && effect != PlainEffect::Nothing;
        Some(Plain { key, effect, call, returned })
    }

    /// Nothing if the client's operations overlap, or don't come in their order.
    fn is_next_of(&mut self, client: u32, call: i64, end: Option<i64>, returned: Option<i64>) -> Option<()> {
        let client = client as usize;
        if client == self.latest.len() {
            self.latest.push((i64::MIN, None, i64::MIN));
        }
        let latest = &mut self.latest[client];
        let fits = (latest.0, latest.1) <= (call, end) && latest.2 <= call;
        *latest = (call, end, returned.unwrap_or(i64::MIN));
        fits.then_some(())
    }

    /// A number of its own for each value.
    fn value(&mut self, literal: Literal<'_>) -> Option<u64> {
        match literal {
            Literal::Null => Some(0),
            Literal::Integer(number) => {
                // Twice the number, and the sign.
                let folded = (number << 1) ^ (number >> 63);
                (number.unsigned_abs() < 1 << 60).then(|| folded.cast_unsigned() << 2 | 1)
            }
            Literal::Text(text) => Some(u64::from(self.texts.number(text)) << 2 | 2),
        }
    }
}

/// The number of a name; `7` and `"7"` are the same.
fn name(names: &mut Names, literal: Literal<'_>) -> Option<u32> {
    match literal {
        Literal::Text(text) => Some(names.number(text)),
        Literal::Null => None,
        Literal::Integer(number) => {
            let mut digits = [0; 20];
            Some(names.number(written(number, &mut digits)?))
        }
    }
}

/// The digits of a number that is not negative.
fn written(number: i64, digits: &mut [u8; 20]) -> Option<&str> {
    let mut left = u64::try_from(number).ok()?;
    let mut start = digits.len();
    loop {
        start -= 1;
        digits[start] = b'0' + u8::try_from(left % 10).ok()?;
        left /= 10;
        if left == 0 {
            return std::str::from_utf8(&digits[start..]).ok();
        }
    }
}

/// The fields of the object that a text begins with, and what stands behind its line.
fn fields(text: &str) -> Option<(Fields<'_>, &str)> {
    let text = text.strip_prefix('{')?;
    let versioned = text.strip_prefix("\"v\":1,");
    let mut fields = Fields { is_versioned: versioned.is_some(), ..Fields::default() };
    let mut left = versioned.unwrap_or(text);
    loop {
        let (name, rest) = string(skip_space(left))?;
        let (value, rest) = literal(skip_space(skip_space(rest).strip_prefix(':')?))?;
        let field = match name {
            "client" => &mut fields.client,
            "key" => &mut fields.key,
            "f" => &mut fields.f,
            "arg" => &mut fields.arg,
            "ret" => &mut fields.ret,
            "call" => &mut fields.call,
            "return" => &mut fields.returned,
            "outcome" => &mut fields.outcome,
            "time_unit" => &mut fields.time_unit,
            _ => return None,
        };
        if field.replace(value).is_some() {
            return None;
        }
        left = skip_space(rest);
        match left.as_bytes().first()? {
            b',' => left = &left[1..],
            b'}' => break,
            _ => return None,
        }
    }
    let rest = skip_space(&left[1..]);
    (rest.is_empty() || rest.starts_with('\n')).then_some((fields, rest))
}

fn skip_space(text: &str) -> &str {
    if text.as_bytes().first().is_some_and(|&byte| byte <= b' ') {
        text.trim_start_matches([' ', '\t', '\r'])
    } else {
        text
    }
}

/// The string that a text begins with, if it has no escapes, and the rest.
#[inline]
fn string(text: &str) -> Option<(&str, &str)> {
    let text = text.strip_prefix('"')?;
    let end = text.bytes().position(|byte| byte == b'"' || byte == b'\\' || byte < b' ')?;
    (text.as_bytes()[end] == b'"').then(|| (&text[..end], &text[end + 1..]))
}

/// The value that a text begins with, and the rest.
#[inline]
fn literal(text: &str) -> Option<(Literal<'_>, &str)> {
    match text.as_bytes().first()? {
        b'"' => string(text).map(|(text, rest)| (Literal::Text(text), rest)),
        b'n' => text.strip_prefix("null").map(|rest| (Literal::Null, rest)),
        b'-' => {
            let (number, rest) = digits(&text[1..])?;
            Some((Literal::Integer(-number), rest))
        }
        _ => digits(text).map(|(number, rest)| (Literal::Integer(number), rest)),
    }
}

/// The whole number that a text begins with, if it fits 64 bits.
#[inline]
fn digits(text: &str) -> Option<(i64, &str)> {
    let mut number = 0_i64;
    let mut length = 0;
    for byte in text.bytes() {
        let digit = byte.wrapping_sub(b'0');
        if digit > 9 {
            break;
        }
        number = if length < 18 {
            number * 10 + i64::from(digit)
        } else {
            // Nanoseconds since 1970 have 19 digits.
            number.checked_mul(10)?.checked_add(i64::from(digit))?
        };
        length += 1;
    }
    let has_leading_zero = length > 1 && text.starts_with('0');
    let goes_on = matches!(text.as_bytes().get(length), Some(b'.' | b'e' | b'E'));
    (length > 0 && !has_leading_zero && !goes_on).then(|| (number, &text[length..]))
}
