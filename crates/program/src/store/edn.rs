//! Writes EDN, the notation of Jepsen's result files.

use std::fmt::{self, Write as _};

use anachron_vocabulary::Value;

/// An EDN value. The alternate format, `{:#}`, prints each map entry with a keyword key on its own line.
#[derive(Clone, Debug)]
pub(super) enum Edn {
    /// A number or a boolean, printed verbatim.
    Atom(String),
    Keyword(&'static str),
    Value(Value),
    Vector(Vec<Edn>),
    Map(Vec<(Edn, Edn)>),
}

/// Builds a map whose keys are keywords.
macro_rules! map {
    ($($key:literal => $value:expr),* $(,)?) => {
        Edn::Map(vec![$((Edn::Keyword($key), Edn::from($value))),*])
    };
}
pub(super) use map;

impl Edn {
    pub(super) const NIL: Self = Self::Value(Value::Null);

    pub(super) fn vector<T: Into<Self>>(items: impl IntoIterator<Item = T>) -> Self {
        Self::Vector(items.into_iter().map(Into::into).collect())
    }

    /// Appends the entries of `other`. Both values must be maps.
    pub(super) fn merge(self, other: Self) -> Self {
        let (Self::Map(mut entries), Self::Map(more)) = (self, other) else { unreachable!("both are maps") };
        entries.extend(more);
        Self::Map(entries)
    }

    fn write(&self, f: &mut fmt::Formatter<'_>, column: usize) -> fmt::Result {
        match self {
            Self::Atom(text) => f.write_str(text),
            Self::Keyword(name) => write!(f, ":{name}"),
            Self::Value(value) => write_value(value, f),
            Self::Vector(items) => write_vector(items, f, |item, f| write!(f, "{item}")),
            Self::Map(entries) => {
                f.write_char('{')?;
                for (index, (key, value)) in entries.iter().enumerate() {
                    match key {
                        _ if index == 0 => {}
                        Self::Keyword(_) if f.alternate() => write!(f, ",\n{:1$}", "", column + 1)?,
                        _ => f.write_str(", ")?,
                    }
                    write!(f, "{key} ")?;
                    let key_width = if let Self::Keyword(name) = key { name.len() + 1 } else { 0 };
                    value.write(f, column + key_width + 2)?;
                }
                f.write_char('}')
            }
        }
    }
}

impl fmt::Display for Edn {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.write(f, 0)
    }
}

fn write_vector<T>(
    items: &[T],
    f: &mut fmt::Formatter<'_>,
    write_item: impl Fn(&T, &mut fmt::Formatter<'_>) -> fmt::Result,
) -> fmt::Result {
    f.write_char('[')?;
    for (index, item) in items.iter().enumerate() {
        if index > 0 {
            f.write_char(' ')?;
        }
        write_item(item, f)?;
    }
    f.write_char(']')
}

fn write_value(value: &Value, f: &mut fmt::Formatter<'_>) -> fmt::Result {
    match value {
        Value::Null => f.write_str("nil"),
        Value::Integer(number) => fmt::Display::fmt(number, f),
        Value::Text(text) => write_string(text, f),
        // A node's literals are JSON. Numbers and booleans are also valid EDN, but objects are not.
        Value::Literal(json) if json.starts_with('{') => write_string(json, f),
        Value::Literal(json) => f.write_str(json),
        Value::List(values) => write_vector(values, f, write_value),
    }
}

fn write_string(text: &str, f: &mut fmt::Formatter<'_>) -> fmt::Result {
    f.write_char('"')?;
    for c in text.chars() {
        match c {
            '"' | '\\' => write!(f, "\\{c}")?,
            '\n' => f.write_str("\\n")?,
            c if c.is_control() => write!(f, "\\u{:04x}", u32::from(c))?,
            c => f.write_char(c)?,
        }
    }
    f.write_char('"')
}

macro_rules! impl_from_atom {
    ($($type:ty),*) => {$(
        impl From<$type> for Edn {
            fn from(atom: $type) -> Self {
                // Unlike `Display`, `Debug` keeps the decimal point of a whole `f32`.
                Self::Atom(format!("{atom:?}"))
            }
        }
    )*};
}
impl_from_atom!(bool, i64, u64, usize, f32);

impl From<&Value> for Edn {
    fn from(value: &Value) -> Self {
        Self::Value(value.clone())
    }
}

impl From<&str> for Edn {
    fn from(text: &str) -> Self {
        Self::Value(text.into())
    }
}

impl<T: Into<Self>> From<Option<T>> for Edn {
    fn from(value: Option<T>) -> Self {
        value.map_or(Self::NIL, Into::into)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn aligns_nested_maps() {
        let edn = map! { "net" => map! { "count" => 3_u64, "ratio" => 2_f32 }, "valid?" => true };
        assert_eq!(format!("{edn}"), "{:net {:count 3, :ratio 2.0}, :valid? true}");
        assert_eq!(format!("{edn:#}"), "{:net {:count 3,\n       :ratio 2.0},\n :valid? true}");
    }

    #[test]
    fn escapes_values_from_nodes() {
        let values = ["a\"\\\n\u{1b}".into(), Value::Literal(r#"{"a":1}"#.into()), Value::Null];
        assert_eq!(Edn::vector(&values).to_string(), r#"["a\"\\\n\u001b" "{\"a\":1}" nil]"#);
    }
}
