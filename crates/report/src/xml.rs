//! Text and attributes that are safe to write to an XML document.
//!
//! `quick-xml` escapes markup, but XML 1.0 cannot represent most control characters at all, even as
//! character references. They are replaced with a visible escape such as `\u{1}`.

use std::borrow::Cow;

use quick_xml::events::BytesText;
use quick_xml::events::attributes::Attribute;

/// Returns a text node.
pub(crate) fn text(content: &str) -> BytesText<'static> {
    BytesText::new(&escape_forbidden(content)).into_owned()
}

/// Returns an element's attributes.
pub(crate) fn attributes<'a>(pairs: &'a [(&'a str, &'a str)]) -> impl Iterator<Item = Attribute<'a>> {
    pairs.iter().map(|&(name, value)| Attribute::from((name, escape_forbidden(value))))
}

fn escape_forbidden(content: &str) -> Cow<'_, str> {
    if !content.contains(is_forbidden) {
        return content.into();
    }
    let escape = |c: char| if is_forbidden(c) { c.escape_unicode().to_string() } else { c.to_string() };
    content.chars().map(escape).collect::<String>().into()
}

/// Returns whether `c` is U+FFFE, U+FFFF or a control character other than a tab, line feed or carriage return.
/// XML 1.0 forbids or discourages all of these except U+0085 (section 2.2).
fn is_forbidden(c: char) -> bool {
    c.is_control() && !matches!(c, '\t' | '\n' | '\r') || matches!(c, '\u{fffe}' | '\u{ffff}')
}
