//! User-specified names for a file's fields and operations, for files in which they cannot be inferred.
//!
//! In each pair, Anachron's name is on the left and the file's is on the right. For example,
//! `f=op,arg=input.value,write=SetValue` means that the operation name is in the field `op`, the argument is
//! in the field `value` of `input`, and a write is called `SetValue`. An empty right side (`outcome=`) means
//! that the file has no such field, even if one looks like it.

use std::borrow::Cow;
use std::str::FromStr;

use super::details::{ROLES, Role};
use super::verb::Verb;

/// The fields that can be mapped: those of an operation, those that only Jepsen's events have, and
/// `if-version`.
const FIELDS: [&str; 16] = [
    "client", "key", "f", "arg", "ret", "call", "return", "outcome", "event", "process", "type", "value",
    "time", "index", "error", IF_VERSION,
];

/// The field that holds the version which a conditional write requires.
pub(super) const IF_VERSION: &str = "if-version";

/// The name in `ignore=FIELD`, which declares that a field does not affect the meaning of an operation. It
/// may be given several times.
const IGNORE: &str = "ignore";

/// The values of `outcome` and `type`.
const OUTCOMES: [&str; 5] = ["ok", "fail", "unknown", "info", "invoke"];

/// A mapping between standard names and the names that a file uses.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Naming {
    /// Pairs of a standard field, or [`IGNORE`], and a dotted path in the file.
    fields: Vec<(&'static str, String)>,
    /// Pairs of a standard operation or outcome and the file's word for it.
    words: Vec<(String, String)>,
}

impl Naming {
    /// Returns whether there are no mappings.
    pub fn is_empty(&self) -> bool {
        self.fields.is_empty() && self.words.is_empty()
    }

    /// Returns the dotted path of a standard field, if it is mapped. An empty path means that the file has no
    /// such field.
    pub(super) fn field(&self, standard: &str) -> Option<&str> {
        self.fields.iter().find(|(name, _)| *name == standard).map(|(_, path)| &**path)
    }

    /// Returns whether the user asked to ignore the field at this path.
    pub(super) fn ignores(&self, path: &str) -> bool {
        let covers = |ignored: &str| {
            path.strip_prefix(ignored).is_some_and(|rest| rest.is_empty() || rest.starts_with('.'))
        };
        self.fields.iter().any(|(name, ignored)| *name == IGNORE && covers(ignored))
    }

    /// Returns the role that the user assigned to the field at this path.
    pub(super) fn role(&self, path: &str) -> Option<Role> {
        let mut mappings = self.fields.iter().filter(|(_, mapped)| mapped == path);
        mappings.find_map(|(name, _)| ROLES.iter().find(|(other, _)| other == name)).map(|(_, role)| *role)
    }

    /// Returns whether the user mapped a standard field to this path.
    pub(super) fn is_standard_field(&self, path: &str) -> bool {
        self.fields.iter().any(|(name, mapped)| mapped == path && FIELDS.contains(name))
    }

    /// Returns whether a mapped field is nested in the object at `path`.
    pub(super) fn has_field_under(&self, path: &str) -> bool {
        self.fields
            .iter()
            .any(|(_, mapped)| mapped.strip_prefix(path).is_some_and(|rest| rest.starts_with('.')))
    }

    /// Returns the standard name for one of the file's operations or outcomes, or `word` itself if it is not
    /// mapped.
    pub(super) fn translate<'a>(&'a self, word: &'a str) -> &'a str {
        self.words.iter().find(|(_, name)| name == word).map_or(word, |(standard, _)| standard)
    }

    /// Like [`Self::translate`], but the result does not borrow from `self`.
    pub(super) fn translate_cow<'a>(&self, word: Cow<'a, str>) -> Cow<'a, str> {
        match self.words.iter().find(|(_, name)| *name == *word) {
            Some((standard, _)) => Cow::Owned(standard.clone()),
            None => word,
        }
    }
}

/// An error in the text of a [`Naming`].
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("{0}")]
pub struct NamingError(String);

impl FromStr for Naming {
    type Err = NamingError;

    fn from_str(text: &str) -> Result<Self, NamingError> {
        let mut naming = Self::default();
        for pair in text.split(',').map(str::trim).filter(|pair| !pair.is_empty()) {
            let Some((standard, custom)) = pair.split_once('=') else {
                return Err(NamingError(format!(
                    "invalid mapping `{pair}`: expected `KNOWN=NAME` (Anachron's name, then the file's), such as `f=op` or `write=SetValue`"
                )));
            };
            let (standard, custom) = (standard.trim(), custom.trim());
            if standard == IGNORE {
                naming.fields.push((IGNORE, custom.to_owned()));
            } else if let Some((role, _)) = ROLES.into_iter().find(|(role, _)| *role == standard) {
                naming.fields.push((role, custom.to_owned()));
            } else if let Some(field) = FIELDS.into_iter().find(|field| *field == standard) {
                if naming.field(field).is_some() {
                    return Err(NamingError(format!("field `{field}` is mapped more than once")));
                }
                naming.fields.push((field, custom.to_owned()));
            } else if OUTCOMES.contains(&standard) || Verb::from_name(standard).is_some() {
                if custom.is_empty() {
                    return Err(NamingError(format!("missing name after `{standard}=`")));
                }
                if let Some((other, _)) = naming.words.iter().find(|(_, name)| name == custom) {
                    return Err(NamingError(format!(
                        "`{custom}` is mapped to both `{other}` and `{standard}`"
                    )));
                }
                // If the file's word is itself a known counter operation with the same sign, keep its
                // meaning. For example, `increment=add-and-get` maps to `add-and-get`, which is more
                // specific. Likewise, `write=putIfAbsent` does not discard the condition.
                let specific =
                    Verb::from_name(standard).zip(Verb::from_alias(custom)).filter(|(standard, custom)| {
                        *standard == Verb::Write && matches!(custom, Verb::PutIfAbsent | Verb::GetAndSet)
                            || !standard.always_returns_count()
                                && standard.sign().is_some()
                                && standard.sign() == custom.sign()
                    });
                let standard = specific.map_or_else(|| standard.to_owned(), |(_, custom)| custom.to_string());
                naming.words.push((standard, custom.to_owned()));
            } else {
                return Err(NamingError(format!(
                    "unknown field, operation or outcome `{standard}`\nhint: use an operation such as `write`, \
                     an outcome such as `ok`, or one of the fields {}",
                    [&FIELDS[..], &ROLES.map(|(role, _)| role)].concat().join(", ")
                )));
            }
        }
        Ok(naming)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_field_paths_and_operation_names() {
        let naming: Naming =
            "f=op, arg=input.value,write=SetValue,write=Put,ok=200,outcome=".parse().expect("valid mappings");
        assert_eq!((naming.field("f"), naming.field("arg")), (Some("op"), Some("input.value")));
        assert_eq!((naming.field("outcome"), naming.field("key")), (Some(""), None));
        assert_eq!(
            (naming.translate("SetValue"), naming.translate("Put"), naming.translate("read")),
            ("write", "write", "read")
        );
        assert!("".parse::<Naming>().expect("an empty mapping is valid").is_empty());
    }

    #[test]
    fn rejects_invalid_mappings() {
        for (text, expected) in [
            ("op", "expected `KNOWN=NAME`"),
            ("operation=op", "unknown field, operation or outcome `operation`"),
            ("f=a,f=b", "`f` is mapped more than once"),
            ("write=", "missing name after `write=`"),
            ("write=set,read=set", "`set` is mapped to both `write` and `read`"),
        ] {
            let error = text.parse::<Naming>().expect_err(text).to_string();
            assert!(error.contains(expected), "{error}");
        }
    }
}
