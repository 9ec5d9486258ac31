//! Splits a flat JSON Lines record into the fields that [`CompactReader`](super::CompactReader) understands.

use std::borrow::Cow;

use anachron_syntax::json::Json;

use super::{Fields, Scalar};

impl<'a> Fields<'a> {
    /// Parses the object at the start of `text`, and returns it with the remaining text, which starts at the
    /// line break.
    ///
    /// Returns `None` for malformed JSON, an empty object, an unknown or duplicate field, a value that is not
    /// a [`Scalar`], a string with escapes, or further text on the line.
    #[inline]
    pub(crate) fn parse(text: &'a str) -> Option<(Self, &'a str)> {
        let mut json = Json::new(text, 0);
        json.token("{").then_some(())?;
        let mut fields = Self { is_versioned: json.token("\"v\":1,"), ..Self::default() };
        loop {
            json.skip_space();
            // Comparing with each name is faster than scanning for the end of a string first.
            let field = match () {
                () if json.token("\"client\"") => &mut fields.client,
                () if json.token("\"key\"") => &mut fields.key,
                () if json.token("\"f\"") => &mut fields.f,
                () if json.token("\"arg\"") => &mut fields.arg,
                () if json.token("\"ret\"") => &mut fields.ret,
                () if json.token("\"call\"") => &mut fields.call,
                () if json.token("\"return\"") => &mut fields.returned,
                () if json.token("\"outcome\"") => &mut fields.outcome,
                () if json.token("\"time_unit\"") => &mut fields.time_unit,
                () => return None,
            };
            json.skip_space();
            json.token(":").then_some(())?;
            json.skip_space();
            if field.replace(scalar(&mut json)?).is_some() {
                return None;
            }
            json.skip_space();
            if !json.token(",") {
                break;
            }
        }
        json.token("}").then_some(())?;
        json.skip_space();
        matches!(json.peek(), None | Some(b'\n')).then(|| (fields, &text[json.at..]))
    }
}

#[inline]
fn scalar<'a>(json: &mut Json<'a>) -> Option<Scalar<'a>> {
    match json.peek()? {
        b'"' => match json.string("a string").ok()? {
            Cow::Borrowed(text) => Some(Scalar::Text(text)),
            Cow::Owned(_) => None,
        },
        b'n' => json.token("null").then_some(Scalar::Null),
        // `str::parse` rejects fractions and exponents, which can change the time unit of the entire file.
        _ => json.short_integer().or_else(|| json.number().ok()?.text.parse().ok()).map(Scalar::Integer),
    }
}
