//! Parses timestamps. A file may mix integers and decimals, but not numbers and dates.
//!
//! | Format | Example | Parsed as |
//! |---|---|---|
//! | integer | `120`, `1.2e2` | the integer |
//! | decimal | `1700000000.25` | a fixed-point integer with 9, 6, 3 or 0 decimal places, as 64 bits allow |
//! | date | `"2024-05-01T12:00:00.25Z"` | nanoseconds since the Unix epoch |
//!
//! Further decimal places are truncated. This never reverses the order of two timestamps; at worst they
//! become equal, which makes their operations concurrent.

use std::borrow::Cow;

use super::error::{ParseResult, RawError};
use super::json::Json;
use super::node::{Data, Node};
use super::template::{Captures, Slot};

/// What Go writes for a `time.Time` that was never set.
pub const GO_ZERO_TIME: &str = "0001-01-01T00:00:00Z";

const NANOS_PER_SECOND: i64 = 1_000_000_000;

/// The format of a file's timestamps.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
#[allow(missing_docs)] // the names document the variants
pub enum TimeFormat {
    /// No timestamp has been read yet.
    #[default]
    Unknown,
    Integers,
    /// Fixed-point numbers with this many decimal places.
    Decimals(u32),
    Dates,
}

impl TimeFormat {
    /// Reads a timestamp. `expected` describes it in error messages.
    ///
    /// The first decimal after a series of integers changes the format. The caller must then multiply all
    /// earlier timestamps by [`Self::scale`].
    #[inline]
    pub fn read(&mut self, node: &Node<'_>, expected: &'static str) -> ParseResult<i64> {
        if *self == Self::Integers
            && let Data::Integer(number) = node.data
        {
            return Ok(number);
        }
        self.read_slow(node, expected)
    }

    /// Reads a timestamp from the hole of a template, unless it is invalid or would change the format.
    #[inline]
    pub fn read_capture(self, captures: &Captures<'_>, slot: Slot) -> Option<i64> {
        if self == Self::Integers
            && let Some(number) = captures.natural(slot)
        {
            return Some(number);
        }
        self.read_formatted_capture(captures, slot)
    }

    #[inline(never)]
    fn read_formatted_capture(self, captures: &Captures<'_>, slot: Slot) -> Option<i64> {
        let word = captures.word(slot);
        match self {
            Self::Dates => parse_date(word),
            Self::Decimals(decimals) if let Some(time) = parse_fixed_point(word.as_bytes(), decimals) => {
                Some(time)
            }
            mut format => format.read_slow(&captures.node(slot), "a time").ok().filter(|_| format == self),
        }
    }

    /// Returns the fixed-point scale factor, or 1 if timestamps are not decimals.
    #[inline]
    pub fn scale(self) -> i64 {
        if let Self::Decimals(decimals) = self { 10_i64.pow(decimals) } else { 1 }
    }

    fn read_slow(&mut self, node: &Node<'_>, expected: &'static str) -> ParseResult<i64> {
        let invalid = || RawError::expected(node.at, expected);
        let time = time_text(node);
        // Some writers quote numbers, for example when they convert a table to JSON.
        if !node.is_number() && !is_number(&time) {
            let time = parse_date(&time).ok_or_else(invalid)?;
            if !matches!(self, Self::Unknown | Self::Dates) {
                return Err(invalid().note("earlier timestamps are numbers; use one format throughout"));
            }
            *self = Self::Dates;
            return Ok(time);
        }
        if *self == Self::Dates {
            return Err(invalid().note("earlier timestamps are dates; use one format throughout"));
        }
        let number = Decimal::new(&time).ok_or_else(invalid)?;
        let overflow_note = if self.scale() == 1 {
            "the number does not fit in 64 bits"
        } else {
            "the number does not fit in 64 bits at the precision used for earlier timestamps"
        };
        let overflow = || invalid().note(overflow_note);
        if *self == Self::Unknown {
            *self = Self::Integers;
        }
        if *self == Self::Integers && number.has_fraction() {
            let decimals = [9, 6, 3, 0].into_iter().find(|&decimals| number.scaled(decimals).is_some());
            *self = Self::Decimals(decimals.ok_or_else(overflow)?);
        }
        let decimals = if let Self::Decimals(decimals) = *self { decimals } else { 0 };
        number.scaled(decimals).ok_or_else(overflow)
    }
}

/// Returns a time as it is written, or in seconds if it is Rust's `{"secs":1,"nanos":5}` or the like of Protocol Buffers.
pub fn time_text<'a>(node: &'a Node<'_>) -> Cow<'a, str> {
    let part = |prefix| node.children().iter().find(|member| member.name.starts_with(prefix));
    let (seconds, nanoseconds) = (part("sec"), part("nano"));
    let parse =
        |member: Option<&Node<'_>>| member.map_or(Some(0), |member| member.word().parse::<u64>().ok());
    match parse(seconds).zip(parse(nanoseconds)) {
        Some((whole, fraction @ ..1_000_000_000)) if seconds.or(nanoseconds).is_some() => {
            format!("{whole}.{fraction:09}").into()
        }
        _ => node.word(),
    }
}

/// Returns whether a value is a timestamp: a date, a number that may be quoted, or an object of seconds.
#[inline]
pub fn is_time(node: &Node<'_>) -> bool {
    node.is_number()
        || node.is_map() && is_number(&time_text(node))
        || node.text().is_some_and(|text| is_number(text) || parse_date(text).is_some())
}

/// Returns whether a value that is out of the range of timestamps stands for "never", as infinity and Go's zero time do.
#[inline]
pub fn is_never(node: &Node<'_>) -> bool {
    /// Just below JavaScript's greatest integer.
    const HUGE: f64 = 9e15;
    let word = node.word();
    ["0001-01-01", "9999-12-31"].iter().any(|date| word.starts_with(date))
        || word.parse().is_ok_and(|time: f64| time > HUGE)
}

fn is_number(text: &str) -> bool {
    let mut json = Json::new(text, 0);
    json.number().is_ok() && json.peek().is_none()
}

/// The components of a decimal number in scientific notation.
struct Decimal<'a> {
    is_negative: bool,
    integer: &'a str,
    fraction: &'a str,
    exponent: i64,
}

impl<'a> Decimal<'a> {
    fn new(text: &'a str) -> Option<Self> {
        let (mantissa, exponent) = text.split_once(['e', 'E']).unwrap_or((text, "0"));
        let (integer, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
        let digits = integer.strip_prefix('-');
        let exponent = exponent.parse().ok().filter(|exponent: &i64| exponent.unsigned_abs() < 1_000)?;
        Some(Self { is_negative: digits.is_some(), integer: digits.unwrap_or(integer), fraction, exponent })
    }

    /// Returns the digits, and the number of them that precede the decimal point.
    fn digits(&self) -> (impl Iterator<Item = u8> + '_, i64) {
        let digits = self.integer.bytes().chain(self.fraction.bytes()).map(|digit| digit - b'0');
        (digits, self.exponent + i64::try_from(self.integer.len()).unwrap_or(i64::MAX / 2))
    }

    fn has_fraction(&self) -> bool {
        let (digits, point) = self.digits();
        digits.zip(0_i64..).any(|(digit, index)| index >= point && digit > 0)
    }

    /// Returns the number times 10^`decimals`, truncated towards zero, or `None` on overflow.
    fn scaled(&self, decimals: u32) -> Option<i64> {
        let (digits, point) = self.digits();
        let digit_count = point + i64::from(decimals);
        let mut number = 0_i64;
        let mut digits = digits.chain(std::iter::repeat(0));
        for _ in 0..digit_count {
            let digit = i64::from(digits.next()?);
            let digit = if self.is_negative { -digit } else { digit };
            number = number.checked_mul(10)?.checked_add(digit)?;
        }
        Some(number)
    }
}

/// Returns the value of digits, or `None` if they overflow or there is another byte.
#[inline]
fn parse_digits(digits: &[u8]) -> Option<i64> {
    digits.iter().try_fold(0_i64, |number, &byte| {
        byte.is_ascii_digit().then(|| number.checked_mul(10)?.checked_add((byte - b'0').into()))?
    })
}

/// Returns the digits after a decimal point as a number with this many decimal places.
#[inline]
fn parse_fraction(digits: &[u8], decimals: u32) -> Option<i64> {
    let (kept, dropped) = digits.split_at(digits.len().min(decimals as usize));
    let scale = 10_i64.pow(decimals - u32::try_from(kept.len()).ok()?);
    dropped.iter().all(u8::is_ascii_digit).then_some(parse_digits(kept)? * scale)
}

/// Parses the usual form of a decimal, such as `12.5`, as a number with this many decimal places.
fn parse_fixed_point(text: &[u8], decimals: u32) -> Option<i64> {
    let (whole, fraction) = text.split_at(text.iter().position(|&byte| byte == b'.')?);
    if matches!(whole, [] | [b'0', _, ..]) || fraction.len() == 1 {
        return None;
    }
    parse_digits(whole)?
        .checked_mul(10_i64.pow(decimals))?
        .checked_add(parse_fraction(&fraction[1..], decimals)?)
}

/// Parses an RFC 3339 date and time as nanoseconds since the Unix epoch. The offset defaults to UTC.
fn parse_date(text: &str) -> Option<i64> {
    let head: &[u8; 19] = text.as_bytes().first_chunk()?;
    if [head[4], head[7], head[13], head[16]] != *b"--::" || !matches!(head[10], b'T' | b't' | b' ' | b'_') {
        return None;
    }
    let pair = |at: usize| {
        let [tens, ones] = [head[at].wrapping_sub(b'0'), head[at + 1].wrapping_sub(b'0')];
        (tens < 10 && ones < 10).then(|| i64::from(tens * 10 + ones))
    };
    let (year, month, day) = (pair(0)? * 100 + pair(2)?, pair(5)?, pair(8)?);
    let (hour, minute, second) = (pair(11)?, pair(14)?, pair(17)?);
    if !(1..=12).contains(&month) || !(1..=31).contains(&day) || hour > 24 || minute > 59 || second > 60 {
        return None;
    }
    let days = days_since_epoch(year, month, day);
    let is_in_month = day <= 28 || days < days_since_epoch(year + month / 12, month % 12 + 1, 1);
    // Hour 24 is valid only with zero minutes and seconds.
    if !is_in_month || hour == 24 && (minute, second) != (0, 0) {
        return None;
    }
    let (fraction, zone) = match &text.as_bytes()[head.len()..] {
        [b'.' | b',', rest @ ..] => {
            rest.split_at(rest.iter().take_while(|byte| byte.is_ascii_digit()).count())
        }
        rest => (&[][..], rest),
    };
    let offset = if zone == b"Z" { 0 } else { parse_offset(&text[text.len() - zone.len()..])? };
    let seconds = days * 86_400 + hour * 3_600 + (minute - offset) * 60 + second;
    seconds.checked_mul(NANOS_PER_SECOND)?.checked_add(parse_fraction(fraction, 9)?)
}

/// Formats an RFC 3339 date as Clojure prints it: in UTC, with three decimal places, or nine if it needs more.
pub(super) fn canonical_instant(text: &str) -> Option<String> {
    let time = parse_date(text)?;
    let (seconds, nanos) = (time.div_euclid(NANOS_PER_SECOND), time.rem_euclid(NANOS_PER_SECOND));
    let (days, second) = (seconds.div_euclid(86_400), seconds.rem_euclid(86_400));
    let year = (0..=1971 + days / 365).rfind(|&year| days_since_epoch(year, 1, 1) <= days)?;
    let month = (1..=12).rfind(|&month| days_since_epoch(year, month, 1) <= days)?;
    let day = days - days_since_epoch(year, month, 1) + 1;

    let fraction = format!("{nanos:09}");
    let fraction = fraction.strip_suffix("000000").unwrap_or(&fraction);
    let clock = format!("{:02}:{:02}:{:02}", second / 3_600, second / 60 % 60, second % 60);
    Some(format!("{year}-{month:02}-{day:02}T{clock}.{fraction}-00:00"))
}

/// Parses a time zone as its offset in minutes.
fn parse_offset(zone: &str) -> Option<i64> {
    let (sign, digits) = match zone.trim_start().as_bytes() {
        b"" | b"Z" | b"z" | b"UTC" => return Some(0),
        [b'-', digits @ ..] => (-1, digits),
        [b'+', digits @ ..] => (1, digits),
        _ => return None,
    };
    let (hours, minutes) = digits.split_at_checked(2)?;
    let minutes = Some(minutes.strip_prefix(b":").unwrap_or(minutes)).filter(|minutes| minutes.len() == 2)?;
    Some(sign * (parse_digits(hours)? * 60 + parse_digits(minutes)?))
}

/// Returns the number of days from 1970-01-01 to a Gregorian date. The formula starts each year in March, so
/// that a leap day comes last.
fn days_since_epoch(year: i64, month: i64, day: i64) -> i64 {
    let year = if month <= 2 { year - 1 } else { year };
    let day_of_year = (153 * ((month + 9) % 12) + 2) / 5 + day - 1;
    year * 365 + year.div_euclid(4) - year.div_euclid(100) + year.div_euclid(400) + day_of_year - 719_468
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(format: &mut TimeFormat, text: &str) -> Option<i64> {
        format.read(&Node::from_json(0, text).expect("JSON"), "a time").ok()
    }

    #[test]
    fn parses_integers_and_scales_decimals() {
        let mut format = TimeFormat::default();
        assert_eq!(
            ["7", "-3", "1.0", "1.65E12"].map(|text| read(&mut format, text)),
            [7, -3, 1, 1_650_000_000_000].map(Some)
        );
        assert_eq!((format, format.scale()), (TimeFormat::Integers, 1));
        assert_eq!(read(&mut format, "\"120\""), Some(120), "a number in quotes");
        assert_eq!(read(&mut format, "99999999999999999999"), None);
        assert_eq!(read(&mut format, "1700000000.1234567"), Some(1_700_000_000_123_456_700));
        assert_eq!(format.scale(), 1_000_000_000, "earlier timestamps must be rescaled");
        assert_eq!(read(&mut format, "2"), Some(2_000_000_000));
        assert_eq!(read(&mut format, "-0.0000000019"), Some(-1));

        let mut milliseconds = TimeFormat::default();
        assert_eq!(read(&mut milliseconds, "1700000000000.25"), Some(1_700_000_000_000_250_000));
        assert_eq!(milliseconds, TimeFormat::Decimals(6));
    }

    #[test]
    fn parses_dates_as_nanoseconds() {
        let mut format = TimeFormat::default();
        for (text, expected) in [
            ("\"1970-01-01T00:00:00Z\"", 0),
            ("\"2000-02-29T12:00:00.5+01:30\"", 951_820_200_500_000_000),
            ("\"2024-05-01 12:00:00.123456789\"", 1_714_564_800_123_456_789),
            ("\"1969-12-31T23:59:59Z\"", -NANOS_PER_SECOND),
        ] {
            assert_eq!(read(&mut format, text), Some(expected), "{text}");
        }
        assert_eq!(read(&mut format, "5"), None, "dates and numbers cannot be mixed");
        for text in [
            "later",
            "2024-13-01T00:00:00Z",
            "2023-02-29T00:00:00Z",
            "2024-04-31T00:00:00Z",
            "2024-05-01T24:30:00Z",
            "2024-05-01",
            "2024-05-01T12:00:00Q",
            "2024-05-01T12:00:00+1",
            "é",
        ] {
            assert!(!is_number(text) && parse_date(text).is_none(), "{text}");
        }
    }

    #[test]
    fn rejects_extreme_exponents() {
        for text in ["1e-9223372036854775808", "1e9223372036854775807"] {
            assert_eq!(read(&mut TimeFormat::default(), text), None, "{text}");
        }
    }
}
