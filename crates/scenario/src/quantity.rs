//! Parses quantities such as `"25ms"`, `"-1.5s"`, `"1/100"` and `"3/2"` into exact integer representations.

use std::fmt;
use std::marker::PhantomData;
use std::str::FromStr;

use anachron_vocabulary::{Diagnostic, Ratio, VirtualDuration};
use serde::de::{self, Deserialize, Deserializer, Visitor};

use crate::json::excerpt;
use crate::json::union::{Union, deserialize_unions};

/// A non-negative duration: `"25ms"`, `"1.5s"`, `"200us"`, `"10ns"`, `"2min"`, `"3h"`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct DurationText(pub(crate) VirtualDuration);

/// A signed duration, stored in nanoseconds: `"-25ms"`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct SignedDurationText(pub(crate) i64);

/// A probability: `"1/100"`, `"0.01"`, `0.01`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct RatioText(pub(crate) Ratio);

/// A positive number as an exact fraction, for the shape of a distribution: `"3/2"`, `"1.5"`, `"2"`.
///
/// Invariant: neither part is zero.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Fraction {
    numerator: u32,
    denominator: u32,
}

impl Fraction {
    /// Returns the value in millionths, rounded to the nearest integer.
    pub(crate) fn millionths(self) -> u64 {
        let (numerator, denominator) = (u64::from(self.numerator), u64::from(self.denominator));
        (numerator * 1_000_000 + denominator / 2) / denominator
    }

    /// Returns the numerator.
    pub fn numerator(self) -> u32 {
        self.numerator
    }

    /// Returns the denominator.
    pub fn denominator(self) -> u32 {
        self.denominator
    }

    /// Returns the value as an `f64`. IEEE 754 division gives the same result on every platform.
    pub fn as_f64(self) -> f64 {
        f64::from(self.numerator) / f64::from(self.denominator)
    }
}

impl fmt::Display for Fraction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.numerator, self.denominator)
    }
}

/// The units and their lengths in nanoseconds. The first matching suffix wins, so `s` must come after `ns`,
/// `us` and `ms`.
const UNITS: [(&str, u64); 7] = [
    ("ns", 1),
    ("us", 1_000),
    ("µs", 1_000),
    ("ms", 1_000_000),
    ("min", 60_000_000_000),
    ("h", 3_600_000_000_000),
    ("s", 1_000_000_000),
];

const EXPECTED_DURATION: &str = "a duration such as \"25ms\", \"1.5s\", \"200us\" or \"10ns\"";

/// Parses an unsigned duration exactly.
fn parse_nanos(text: &str) -> Result<u64, String> {
    let Some((number, unit_nanos)) =
        UNITS.iter().find_map(|&(unit, scale)| text.strip_suffix(unit).map(|number| (number, scale)))
    else {
        let problem = if text.ends_with(char::is_alphabetic) { "no known unit" } else { "no unit" };
        return Err(format!("duration `{}` has {problem} (ns, us, ms, s, min or h)", excerpt(text)));
    };
    let (integer, decimals) = number.split_once('.').unwrap_or((number, "0"));
    let is_digits = |part: &str| !part.is_empty() && part.bytes().all(|b| b.is_ascii_digit());
    if !is_digits(integer) || !is_digits(decimals) {
        return Err(format!("expected {EXPECTED_DURATION}, found `{}`", excerpt(text)));
    }
    let too_long = || format!("duration `{}` is longer than the maximum of 292 years", excerpt(text));
    let decimals = decimals.trim_end_matches('0');
    let scaled = |part: &str, unit_nanos: u64| -> Option<u64> {
        part.parse::<u64>().ok()?.checked_mul(unit_nanos).filter(|&n| n <= i64::MAX.unsigned_abs())
    };
    let mut total = scaled(integer, unit_nanos).ok_or_else(too_long)?;
    if !decimals.is_empty() {
        let places = u32::try_from(decimals.len()).unwrap_or(u32::MAX);
        let too_precise = || format!("duration `{}` is finer than the resolution of 1ns", excerpt(text));
        let divisor = 10_u64.checked_pow(places).ok_or_else(too_precise)?;
        let product =
            u128::from(decimals.parse::<u64>().map_err(|_| too_precise())?) * u128::from(unit_nanos);
        if product % u128::from(divisor) != 0 {
            return Err(too_precise());
        }
        let fractional_nanos = u64::try_from(product / u128::from(divisor)).map_err(|_| too_long())?;
        total = total
            .checked_add(fractional_nanos)
            .filter(|&n| n <= i64::MAX.unsigned_abs())
            .ok_or_else(too_long)?;
    }
    Ok(total)
}

impl FromStr for DurationText {
    type Err = String;
    fn from_str(text: &str) -> Result<Self, String> {
        if text.starts_with('-') {
            return Err(format!("duration `{}` must not be negative", excerpt(text)));
        }
        parse_nanos(text).map(|n| Self(VirtualDuration(n)))
    }
}

/// Parses a duration in the notation of scenario files: `25ms`, `1.5s`, `200us`, `10ns`. Strategy options use
/// the same notation.
///
/// # Errors
/// Returns a message if the text is malformed, negative, out of range or finer than 1 ns.
pub fn parse_duration(text: &str) -> Result<VirtualDuration, String> {
    text.parse::<DurationText>().map(|duration| duration.0)
}

impl FromStr for SignedDurationText {
    type Err = String;
    fn from_str(text: &str) -> Result<Self, String> {
        let (negative, unsigned) = match text.strip_prefix('-') {
            Some(rest) => (true, rest),
            None => (false, text.strip_prefix('+').unwrap_or(text)),
        };
        let n = i64::try_from(parse_nanos(unsigned)?)
            .map_err(|_| format!("duration `{}` is out of range", excerpt(text)))?;
        Ok(Self(if negative { -n } else { n }))
    }
}

impl FromStr for RatioText {
    type Err = anachron_vocabulary::RatioError;
    fn from_str(text: &str) -> Result<Self, Self::Err> {
        text.parse().map(Self)
    }
}

impl FromStr for Fraction {
    type Err = String;
    fn from_str(text: &str) -> Result<Self, String> {
        let invalid =
            || format!("expected a positive number such as \"3/2\" or \"1.5\", found `{}`", excerpt(text));
        let parse_digits = |part: &str| -> Result<u32, String> {
            if part.is_empty() || !part.bytes().all(|b| b.is_ascii_digit()) {
                return Err(invalid());
            }
            part.parse().map_err(|_| invalid())
        };
        let (numerator, denominator) = if let Some((numerator, denominator)) = text.split_once('/') {
            (parse_digits(numerator)?, parse_digits(denominator)?)
        } else if let Some((integer, decimals)) = text.split_once('.') {
            parse_digits(integer)?;
            parse_digits(decimals)?;
            let places = u32::try_from(decimals.len()).map_err(|_| invalid())?;
            let denominator = 10_u32.checked_pow(places).ok_or_else(invalid)?;
            (parse_digits(&format!("{integer}{decimals}"))?, denominator)
        } else {
            (parse_digits(text)?, 1)
        };
        if numerator == 0 || denominator == 0 {
            return Err(invalid());
        }
        Ok(Self { numerator, denominator })
    }
}

deserialize_unions!(DurationText, SignedDurationText);

impl Union for DurationText {
    const EXPECTED: &'static str = EXPECTED_DURATION;

    fn from_text<E: de::Error>(text: &str) -> Result<Self, E> {
        text.parse().map_err(E::custom)
    }
}

impl Union for SignedDurationText {
    const EXPECTED: &'static str = "a signed duration such as \"25ms\" or \"-25ms\"";

    fn from_text<E: de::Error>(text: &str) -> Result<Self, E> {
        text.parse().map_err(E::custom)
    }
}

impl<'de> Deserialize<'de> for RatioText {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        number_or_string(deserializer, "a probability such as 0.01 or \"1/100\"")
    }
}

impl<'de> Deserialize<'de> for Fraction {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        number_or_string(deserializer, "a positive number such as 1.5 or \"3/2\"")
    }
}

/// Parses a quantity from a string, or from the decimal form of a JSON number.
pub(crate) fn number_or_string<'de, T: FromStr<Err: Into<Diagnostic>>, D: Deserializer<'de>>(
    deserializer: D,
    expected: &'static str,
) -> Result<T, D::Error> {
    struct NumberVisitor<T>(&'static str, PhantomData<T>);

    impl<T: FromStr<Err: Into<Diagnostic>>> Visitor<'_> for NumberVisitor<T> {
        type Value = T;

        fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            f.write_str(self.0)
        }

        fn visit_str<E: de::Error>(self, text: &str) -> Result<T, E> {
            text.parse().map_err(crate::json::reject)
        }

        fn visit_i64<E: de::Error>(self, number: i64) -> Result<T, E> {
            self.visit_str(&number.to_string())
        }

        fn visit_f64<E: de::Error>(self, number: f64) -> Result<T, E> {
            // A computed number, such as 0.1 + 0.2, can have more digits than a fraction holds.
            let rounded = || format!("{number:.6}").parse().ok().filter(|_| (1e-6..).contains(&number));
            self.visit_str(&number.to_string()).or_else(|error| rounded().ok_or(error))
        }
    }

    deserializer.deserialize_any(NumberVisitor(expected, PhantomData))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_are_exact_to_the_nanosecond() {
        let parse = |text: &str| text.parse::<DurationText>().map(|d| d.0.0);
        assert_eq!(parse("25ms"), Ok(25_000_000));
        assert_eq!(parse("1.5s"), Ok(1_500_000_000));
        assert_eq!(parse("200us"), Ok(200_000));
        assert_eq!(parse("0.5µs"), Ok(500));
        assert_eq!(parse("10ns"), Ok(10));
        assert_eq!(parse("2min"), Ok(120_000_000_000));
        assert_eq!(parse("1.5h"), Ok(5_400_000_000_000));
        assert_eq!(parse("0s"), Ok(0));
        assert_eq!(parse("0.000000001s"), Ok(1));
        assert_eq!(parse("9223372036.854775807s"), Ok(i64::MAX.unsigned_abs()));
    }

    #[test]
    fn rejects_invalid_durations() {
        let reason = |text: &str| text.parse::<DurationText>().expect_err(text);
        for text in
            ["", "25", "ms", "1.ms", ".5ms", "1e3ms", "NaNs", "infs", "25 ms", "+1s", "0x1s", "1.2.3s", "٣s"]
        {
            assert!(reason(text).contains("duration"), "{text}: {}", reason(text));
        }
        assert!(reason("-5ms").contains("negative"));
        assert!(reason("0.5ns").contains("finer"));
        assert!(reason("0.00000000000000000000000001s").contains("finer"));
        assert!(reason("99999999999999999999s").contains("longer"));
        assert!(reason("9223372036.854775808s").contains("longer"));
        assert_eq!("-25ms".parse::<SignedDurationText>(), Ok(SignedDurationText(-25_000_000)));
        assert!("--25ms".parse::<SignedDurationText>().is_err());
    }

    #[test]
    fn parses_fractions_without_reducing() {
        let parse = |text: &str| text.parse::<Fraction>().map(|f| (f.numerator, f.denominator));
        assert_eq!(parse("3/2"), Ok((3, 2)));
        assert_eq!(parse("1.5"), Ok((15, 10)));
        assert_eq!(parse("2"), Ok((2, 1)));
        for text in ["0", "0/1", "1/0", "-1", "1.", "", "1e3", "0.0", "1/2/3", "99999999999", "0.00000000001"]
        {
            assert!(parse(text).is_err(), "{text}");
        }
    }
}
