//! Reads the content of a template's holes.
//!
//! Numbers and strings are scanned eight bytes at a time. Their lengths vary, so a loop over single bytes would end in a
//! mispredicted branch for most of them.

/// The texts that fit a hole.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
pub(super) enum Class {
    /// An integer without a sign.
    #[default]
    Natural,
    NonZero,
    /// Like `NonZero`, but followed by `.0`, as pandas writes an integer in a column that has a gap.
    WholeDecimal,
    /// Digits with a decimal point between them.
    Decimal,
    /// Any digits, whose value does not matter.
    Digits,
    /// A cell of a table that may be a date and a time, with this byte between them.
    Date(u8),
    /// The inside of a string that is not empty and has no escapes.
    Text,
    /// A cell of a table that can only be a string.
    Word,
    /// What may be an EDN vector: the text up to the last `]` before a comma, a `}` or a control character.
    Vector,
}

impl Class {
    /// Returns the length of the content at the start of `bytes`, and its value if it is an integer.
    #[inline(always)]
    #[allow(clippy::inline_always)] // the call costs as much as a short number
    pub(super) fn read(self, bytes: &[u8]) -> Option<(usize, i64)> {
        match self {
            Self::Natural | Self::NonZero if let Some((length, number)) = natural(bytes) => {
                (number != 0 || self == Self::Natural).then_some((length, number))
            }
            _ => self.read_other(bytes),
        }
    }

    /// Like [`Self::read`], if the bytes do not start with an integer without a sign. Inlining this would slow those down.
    #[inline(never)]
    fn read_other(self, bytes: &[u8]) -> Option<(usize, i64)> {
        let length = match self {
            Self::Natural => return None,
            Self::NonZero => {
                let (length, number) = natural(bytes.strip_prefix(b"-")?)?;
                return (number != 0).then_some((1 + length, -number));
            }
            Self::WholeDecimal => return whole_decimal(bytes),
            Self::Vector => vector_length(bytes)?,
            Self::Decimal => decimal_length(bytes)?,
            Self::Digits => count_digits(bytes),
            Self::Date(separator) => date_length(bytes, separator)?,
            Self::Word => word_length(bytes)?,
            Self::Text => length_before(bytes, *b"\"\\"),
        };
        (length > 0).then_some((length, 0))
    }
}

/// The length of a date without its time.
pub(super) const DATE_BYTES: usize = "2024-05-01".len();

/// A word with 1 in each byte.
const ONES: u64 = u64::MAX / 0xff;

/// Returns the first eight bytes, padded with zeros. The first byte is the least significant.
#[inline]
fn first_word(bytes: &[u8]) -> u64 {
    bytes.first_chunk().map_or_else(|| u64::from_le_bytes(padded(bytes)), |&chunk| u64::from_le_bytes(chunk))
}

/// Pads at most `N` bytes with zeros.
#[cold]
#[inline(never)]
pub(super) fn padded<const N: usize>(bytes: &[u8]) -> [u8; N] {
    let mut chunk = [0; N];
    chunk[..bytes.len()].copy_from_slice(bytes);
    chunk
}

/// Returns the number of bytes before the first whose highest bit is set.
#[inline]
fn unmarked_bytes(marks: u64) -> usize {
    (marks & (0x80 * ONES)).trailing_zeros() as usize / 8
}

/// Returns the number and the value of the digits at the start of a word.
#[inline]
fn leading_digits(word: u64) -> (usize, u64) {
    let digits = word ^ (u64::from(b'0') * ONES);
    let count = unmarked_bytes(digits.wrapping_add((0x80 - 10) * ONES) | digits);
    if count == 0 {
        return (0, 0);
    }

    // After adding leading zeros, each step joins adjacent groups of digits.
    let digits = digits << (64 - 8 * count);
    let pairs = (digits * 10 + (digits >> 8)) & 0x00ff_00ff_00ff_00ff;
    let fours = (pairs * 100 + (pairs >> 16)) & 0x0000_ffff_0000_ffff;
    (count, (fours * 10_000 + (fours >> 32)) & 0xffff_ffff)
}

/// Whether a byte would make a number part of a longer word.
const CONTINUES_NUMBER: [bool; 256] = {
    let mut table = [false; 256];
    let mut byte = 0;
    while byte < u8::MAX {
        table[byte as usize] = byte.is_ascii_alphanumeric() || byte == b'-' || byte == b'.';
        byte += 1;
    }
    table
};

/// Returns the length and the value of an integer without a sign, a leading zero or a fraction.
#[inline(always)]
#[allow(clippy::inline_always)] // see `Class::read`
fn natural(bytes: &[u8]) -> Option<(usize, i64)> {
    const POWERS: [u64; 9] = [1, 10, 100, 1_000, 10_000, 100_000, 1_000_000, 10_000_000, 100_000_000];
    // Three words hold any `i64`, and one more byte shows where it ends.
    let bytes: &[u8; 25] = match bytes.first_chunk() {
        Some(chunk) => chunk,
        None => &padded(bytes),
    };
    let digits_at = |at: usize| leading_digits(first_word(&bytes[at..]));
    let (mut length, mut number) = digits_at(0);
    if length == 8 {
        let (count, digits) = digits_at(8);
        (length, number) = (8 + count, number * POWERS[count] + digits);
        if count == 8 {
            let (count, digits) = digits_at(16);
            (length, number) = (16 + count, number.checked_mul(POWERS[count])?.checked_add(digits)?);
        }
    }
    if length == 0 || CONTINUES_NUMBER[usize::from(bytes[length])] || bytes[0] == b'0' && length > 1 {
        return None;
    }
    Some((length, i64::try_from(number).ok()?))
}

/// Returns the number of bytes before the first control character or one of `stops`.
#[inline]
fn length_before(bytes: &[u8], stops: [u8; 2]) -> usize {
    // A borrow can also mark a later byte, but only the first mark counts.
    let mark_below = |word: u64, limit: u8| word.wrapping_sub(u64::from(limit) * ONES) & !word;
    let mark_equal = |word: u64, byte: u8| mark_below(word ^ (u64::from(byte) * ONES), 1);
    let mut length = 0;
    loop {
        let word = first_word(&bytes[length..]);
        let count =
            unmarked_bytes(mark_equal(word, stops[0]) | mark_equal(word, stops[1]) | mark_below(word, b' '));
        length += count;
        if count < 8 {
            return length;
        }
    }
}

#[inline(never)]
fn whole_decimal(bytes: &[u8]) -> Option<(usize, i64)> {
    let sign = usize::from(bytes.first() == Some(&b'-'));
    let (whole, rest) = bytes.split_at(sign + count_digits(&bytes[sign..]));
    let is_complete = !rest.strip_prefix(b".0")?.first().is_some_and(u8::is_ascii_alphanumeric);
    let (length, number) = Class::NonZero.read(whole)?;
    is_complete.then_some((length + ".0".len(), number))
}

fn vector_length(bytes: &[u8]) -> Option<usize> {
    let last = bytes[..length_before(bytes, *b",}")].iter().rposition(|&byte| byte == b']')?;
    bytes.starts_with(b"[[").then_some(last + 1)
}

#[inline]
fn count_digits(bytes: &[u8]) -> usize {
    bytes.iter().take_while(|byte| byte.is_ascii_digit()).count()
}

fn date_length(bytes: &[u8], separator: u8) -> Option<usize> {
    let (date, time) = bytes.split_at_checked(DATE_BYTES)?;
    let is_part = |byte: &u8| matches!(byte, b'0'..=b':' | b'+' | b'-' | b'.' | b'Z');
    let length = time.strip_prefix(&[separator])?.iter().position(|byte| !is_part(byte))?;
    date.iter().all(is_part).then_some(DATE_BYTES + 1 + length)
}

fn decimal_length(bytes: &[u8]) -> Option<usize> {
    let whole = count_digits(bytes);
    let fraction = count_digits(bytes[whole..].strip_prefix(b".")?);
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
                // JSON has no numbers with a leading zero.
                || matches!(word, [b'0', b'0'..=b'9', ..])
        }
        word => word.first().is_some_and(u8::is_ascii_alphabetic),
    };
    is_string.then_some(length)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn integers_match_the_standard_parser(digits in "[0-9]{0,21}", rest in "([,:/é}].{0,9})?") {
            let expected = digits.parse::<i64>().ok().filter(|number| number.to_string() == digits);
            let read = Class::Natural.read(format!("{digits}{rest}").as_bytes());
            prop_assert_eq!(read, expected.map(|number| (digits.len(), number)));
        }

        #[test]
        fn a_string_ends_at_its_first_special_byte(bytes: Vec<u8>) {
            let expected = bytes.iter().take_while(|byte| !matches!(byte, b'"' | b'\\' | ..b' ')).count();
            prop_assert_eq!(Class::Text.read(&bytes).map_or(0, |(length, _)| length), expected);
        }
    }
}
