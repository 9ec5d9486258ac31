//! Detects fields that change the meaning of a write, such as an expected version, `if_absent` or a time to
//! live.
//!
//! Ignoring such a field would check a conditional write as an unconditional one, and a store that violates
//! the condition would pass. Readers reject these fields unless they can check them or the user lists them in
//! `--names ignore=FIELD`.

use anachron_syntax::error::{RawError, quoted};
use anachron_vocabulary::Value;

use super::aliases::normalize_name;
use super::naming::option;
use super::verb::Verb;

/// The way in which a field may change the meaning of a write.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Condition {
    /// The write requires a version, or reports the version that it created.
    Version,
    /// The write requires a value, or reports the value that it replaced.
    Value,
    /// The write has some other precondition, for example that the key is present or absent.
    Other,
    /// The written value expires.
    Expiry,
}

impl Condition {
    /// Classifies a field by its name.
    pub(super) fn from_name(name: &str) -> Option<Self> {
        const PREFIXES: [&str; 8] = ["expected", "expect", "if", "previous", "prev", "old", "base", "mod"];
        let name = normalize_name(name);
        let stem = PREFIXES.iter().find_map(|prefix| name.strip_prefix(prefix));
        Some(match (stem.unwrap_or(&name), stem.is_some()) {
            (
                "version" | "ver" | "revision" | "rev" | "etag" | "cas" | "casid" | "casunique"
                | "resourceversion",
                _,
            )
            | ("match" | "generation" | "generationmatch" | "modifyindex" | "index", true) => Self::Version,
            ("" | "value" | "val" | "equal" | "equals" | "eq", true) if name != "mod" && name != "base" => {
                Self::Value
            }
            ("compare", false) => Self::Value,
            (
                "absent" | "present" | "exist" | "exists" | "notexist" | "notexists" | "missing"
                | "nonematch",
                true,
            )
            | (
                "nx"
                | "xx"
                | "cond"
                | "condition"
                | "conditional"
                | "precondition"
                | "onlyif"
                | "conditionexpression"
                | "createonly"
                | "overwrite"
                | "replace"
                | "where"
                | "require"
                | "requires"
                | "fence"
                | "fencingtoken",
                false,
            ) => Self::Other,
            (
                "ttl" | "ttlms" | "ttlseconds" | "expire" | "expires" | "expiry" | "expiresat" | "expiresin",
                false,
            ) => Self::Expiry,
            _ => return None,
        })
    }

    /// Returns whether a field of this kind with this value changes the meaning of `verb`.
    pub(super) fn affects(self, verb: Verb, value: &Value) -> bool {
        let is_unset = match value {
            Value::Null => true,
            Value::Literal(text) => &**text == "false",
            Value::Text(text) => text.is_empty() || text.eq_ignore_ascii_case("false"),
            Value::Integer(number) => *number == 0 && matches!(self, Self::Other | Self::Expiry),
            Value::List(_) => false,
        };
        !is_unset
            && match verb {
                _ if verb.takes_conditions() => true,
                Verb::MultiWrite => true,
                Verb::CompareAndSet => self != Self::Value,
                Verb::WriteIfVersion => self != Self::Version,
                Verb::Transaction | Verb::Add | Verb::Remove | Verb::Send => self != Self::Expiry,
                _ => (verb.adds_elements() || verb.sign().is_some()) && self != Self::Expiry,
            }
    }

    /// Returns the error for the field `name` at `at`. `can_rename` is whether the format supports
    /// `--names if-version=FIELD`.
    #[cold]
    pub(super) fn reject(self, name: &str, at: usize, verb: Verb, can_rename: bool) -> RawError {
        let hint = match (self, verb) {
            (Self::Version, Verb::Write) => {
                let counted = if can_rename {
                    format!("pass {}", option("if-version", name))
                } else {
                    "record the write as `put-if-version [value version]`".to_owned()
                };
                format!(
                    "if the write requires this version, and versions count each key's writes from 0, {counted}; \
                     if it requires an opaque tag, pass {}",
                    option("if-match", name)
                )
            }
            (Self::Value, _) if verb.takes_conditions() => format!(
                "if the `{verb}` requires this value, pass {}; if it returned this value, \
                 pass {}",
                option("if-value", name),
                option("previous", name)
            ),
            (Self::Other, Verb::Write) => {
                "record a conditional write as a `cas` or a `put-if-absent`".to_owned()
            }
            (Self::Expiry, _) => "no model supports values that expire".to_owned(),
            _ => format!("no model supports this condition on `{verb}`"),
        };
        RawError::expected(at, format!("an unconditional `{verb}`"))
            .found(format!("the field {}, which may change its meaning", quoted(name)))
            .note(format!(
                "{hint}; if the field does not affect the operation, pass {}",
                option("ignore", name)
            ))
    }
}
