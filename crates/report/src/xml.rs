//! Writes an XML document to a string.
//!
//! `quick-xml` escapes markup, but XML 1.0 cannot represent most control characters at all, even as
//! character references. They are replaced with a visible escape such as `\u{1}`.

use std::borrow::Cow;

use quick_xml::Writer;
use quick_xml::events::{BytesEnd, BytesStart, BytesText, Event};

/// The names and values of an element's attributes.
pub(crate) type Attributes<'a> = &'a [(&'a str, &'a str)];

/// An XML document under construction.
pub(crate) struct Document(Writer<Vec<u8>>);

impl Document {
    /// Creates a document in which each level is indented by `indent` spaces.
    pub(crate) fn new(indent: usize) -> Self {
        Self(Writer::new_with_indent(Vec::new(), b' ', indent))
    }

    /// Opens an element, which [`end`](Self::end) must close.
    pub(crate) fn begin(&mut self, name: &str, attributes: Attributes<'_>) {
        self.write(Event::Start(tag(name, attributes)));
    }

    pub(crate) fn end(&mut self, name: &str) {
        self.write(Event::End(BytesEnd::new(name)));
    }

    pub(crate) fn empty(&mut self, name: &str, attributes: Attributes<'_>) {
        self.write(Event::Empty(tag(name, attributes)));
    }

    /// Writes an element that contains only text.
    pub(crate) fn text(&mut self, name: &str, attributes: Attributes<'_>, content: &str) {
        self.begin(name, attributes);
        self.write(Event::Text(BytesText::new(&escape_forbidden(content))));
        self.end(name);
    }

    /// Returns the document's text, which ends with a line feed.
    pub(crate) fn finish(self) -> String {
        String::from_utf8(self.0.into_inner()).expect("the document is UTF-8") + "\n"
    }

    fn write(&mut self, event: Event<'_>) {
        self.0.write_event(event).expect("writing to a Vec cannot fail");
    }
}

fn tag<'a>(name: &'a str, attributes: Attributes<'_>) -> BytesStart<'a> {
    let escaped = attributes.iter().map(|&(name, value)| (name, escape_forbidden(value)));
    BytesStart::new(name).with_attributes(escaped)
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
