//! Converts any JSON value to canonical text, which is identical for equal values.

use std::borrow::Cow;

use super::super::canonical::{self, Entry, NESTING_LIMIT};
use super::super::error::{ParseResult, RawError};
use super::{Json, Number};

impl Json<'_> {
    /// Reads a value and appends its canonical text to `out`, if given.
    pub(super) fn canonicalize(&mut self, out: Option<&mut String>, depth: usize) -> ParseResult<()> {
        let at = self.at;
        match self.peek() {
            Some(b'"') => {
                let text = self.string("a string")?;
                if let Some(out) = out {
                    canonical::quote(&text, out);
                }
                Ok(())
            }
            Some(b'-' | b'0'..=b'9') => {
                let number = self.number()?;
                if let Some(out) = out {
                    out.push_str(&number_text(&number, at)?);
                }
                Ok(())
            }
            Some(b'[' | b'{') if depth == NESTING_LIMIT => {
                Err(RawError::expected(at, format!("at most {NESTING_LIMIT} levels of nesting")))
            }
            Some(b'[') => self.array(out, depth),
            Some(b'{') => self.object(out, depth),
            _ => {
                let word = ["null", "true", "false"].into_iter().find(|word| self.token(word));
                canonical::emit(out, word.ok_or_else(|| RawError::expected(at, "a value"))?);
                Ok(())
            }
        }
    }

    fn array(&mut self, out: Option<&mut String>, depth: usize) -> ParseResult<()> {
        let Some(out) = out else { return self.elements("`[`", |json| json.canonicalize(None, depth + 1)) };
        out.push('[');
        self.elements("`[`", |json| {
            out.extend((!out.ends_with('[')).then_some(','));
            json.canonicalize(Some(out), depth + 1)
        })?;
        out.push(']');
        Ok(())
    }

    fn object(&mut self, out: Option<&mut String>, depth: usize) -> ParseResult<()> {
        let Some(out) = out else { return self.members(|_, _, json| json.canonicalize(None, depth + 1)) };
        out.push('{');
        let mut entries = Vec::new();
        self.members(|at, name, json| {
            out.extend((!entries.is_empty()).then_some(','));
            let start = out.len();
            canonical::quote(&name, out);
            let key = start..out.len();
            out.push(':');
            json.canonicalize(Some(out), depth + 1)?;
            entries.push(Entry { key, end: out.len(), at });
            Ok(())
        })?;
        canonical::sort_entries(out, &mut entries, ",").map_err(|at| {
            RawError::expected(at, "unique field names").note("this field appears more than once")
        })?;
        out.push('}');
        Ok(())
    }
}

/// Returns the canonical text of a number.
pub(super) fn number_text<'a>(number: &Number<'a>, at: usize) -> ParseResult<Cow<'a, str>> {
    if number.is_integer {
        // Without a fraction or exponent, only zero has two spellings: `0` and `-0`.
        return Ok(Cow::Borrowed(if number.text == "-0" { "0" } else { number.text }));
    }
    match number.text.parse::<f64>() {
        Ok(value) if value.is_finite() => {
            Ok(Cow::Owned(expand_integer(number.text).unwrap_or_else(|| canonical::format_float(value))))
        }
        _ => Err(RawError::expected(at, "a number within the range of a 64-bit float")),
    }
}

/// Converts a number with a fraction or exponent to integer digits, if it is an integer: `12.50e1` becomes
/// `125`.
fn expand_integer(text: &str) -> Option<String> {
    /// An upper bound on the number of trailing zeros of an integer in the range of `f64`.
    const MAX_ZEROS: usize = 400;
    let (mantissa, exponent) = text.split_once(['e', 'E']).unwrap_or((text, "0"));
    let (integer_part, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
    let (sign, integer_part) =
        integer_part.strip_prefix('-').map_or(("", integer_part), |integer_part| ("-", integer_part));
    let digits = format!("{integer_part}{fraction}");
    let digits = digits.trim_start_matches('0');
    let significant = digits.trim_end_matches('0');
    if significant.is_empty() {
        return Some("0".to_owned());
    }
    // Count the zeros that follow the significant digits once the exponent is applied. A negative count means
    // that the number is not an integer.
    let exponent: i64 = exponent.parse().ok()?;
    let dropped = digits.len() - significant.len();
    let zeros = exponent.checked_add(i64::try_from(dropped).ok()? - i64::try_from(fraction.len()).ok()?)?;
    let zeros = usize::try_from(zeros).ok().filter(|&zeros| zeros <= MAX_ZEROS)?;
    Some(format!("{sign}{significant}{}", "0".repeat(zeros)))
}

#[cfg(test)]
mod tests {
    use super::expand_integer;

    #[test]
    fn extreme_exponent_does_not_overflow() {
        assert_eq!(expand_integer("1.5e-9223372036854775808"), None);
        assert_eq!(expand_integer("12.50e1").as_deref(), Some("125"));
    }
}
