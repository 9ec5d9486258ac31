//! The parsed rules of a mapping.

use std::fmt;

use super::Convention;
use crate::details::ROLES;
use crate::verb::{ResultShape, Verb};

/// The fields that readers can rename: those of an operation, those that only Jepsen's events have, and
/// `if-version`.
pub(super) const FIELDS: [&str; 16] = [
    "client", "key", "f", "arg", "ret", "call", "return", "outcome", "event", "process", "type", "value",
    "time", "index", "error", IF_VERSION,
];

/// The other names that a rule can have on its left side, besides [`ROLES`].
pub(super) const OTHER_TARGETS: [&str; 11] = [
    "expected",
    "new",
    "id",
    "duration",
    "revision",
    "operations",
    NAMESPACE,
    UNSET,
    IGNORE,
    AS_NUMBER,
    AS_TEXT,
];

/// The field that holds the version which a conditional write requires.
pub(crate) const IF_VERSION: &str = "if-version";

/// A field such as `table`, which names the object together with the key.
pub(crate) const NAMESPACE: &str = "namespace";

/// Declares that a field does not affect the meaning of an operation.
pub(super) const IGNORE: &str = "ignore";

/// Declares that a field's zero value stands for `null`.
pub(super) const UNSET: &str = "zero-is-unset";

/// Declares that the keys in a column of a table are numbers, so that `1` equals `1.0`.
pub(crate) const AS_NUMBER: &str = "as-number";

/// Declares that the keys in a column of a table are text.
pub(crate) const AS_TEXT: &str = "as-text";

/// Declares that some records are not operations.
pub(super) const SKIP: &str = "skip";

pub(super) enum Statement {
    Rule(Rule),
    Table(Vec<Word>),
    Flag(FlagRule),
    Convention(Convention),
    /// The results that mean that a lookup found no value.
    NoValues(Vec<String>),
}

/// The name on the left of a [`FlagRule`].
pub(super) const FALSE_MEANS: &str = "false-means";

/// `[KIND.]false-means = MEANING`, which applies to an inferred boolean such as `ok`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct FlagRule {
    pub(crate) verb: Option<Verb>,
    pub(crate) meaning: FalseMeans,
}

/// What a response means if a boolean such as `ok` is false.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum FalseMeans {
    /// The operation may or may not have taken effect.
    Unknown,
    /// The lookup found no value.
    Absent,
    /// The operation returned `false`.
    Result,
    /// The operation does not set the boolean.
    Nothing,
}

impl FalseMeans {
    pub(crate) const ALL: [Self; 4] = [Self::Unknown, Self::Absent, Self::Result, Self::Nothing];

    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Unknown => "unknown",
            Self::Absent => "absent",
            Self::Result => "result",
            Self::Nothing => "nothing",
        }
    }

    /// Returns whether an operation can have a boolean with this meaning.
    pub(crate) fn suits(self, verb: Verb) -> bool {
        let returns_boolean = matches!(verb.result_shape(), ResultShape::Bool | ResultShape::OptionalBool);
        match self {
            Self::Unknown => true,
            Self::Absent => verb.is_lookup(),
            Self::Result => returns_boolean || verb == Verb::Delete,
            Self::Nothing => verb.result_shape() != ResultShape::Bool,
        }
    }
}

impl fmt::Display for FlagRule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let kind = self.verb.map_or_else(String::new, |verb| format!("{verb}."));
        write!(f, "{kind}{FALSE_MEANS}={}", self.meaning.name())
    }
}

/// An entry of the table of operations, or of that of outcomes and event types.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Word {
    pub(super) is_outcome: bool,
    pub(super) meaning: String,
    pub(super) value: String,
}

impl Word {
    pub(super) fn conflicts_with(&self, other: &Self) -> bool {
        self.is_outcome == other.is_outcome && self.value == other.value
    }
}

/// `[KIND.]TARGET = SOURCE [or SOURCE]… [if TEST [and TEST]…]`
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Rule {
    /// The rule as it was written.
    pub(super) text: String,
    /// The line of the mapping, if it has several.
    pub(super) line: Option<usize>,
    pub(super) kind: Option<String>,
    pub(super) target: &'static str,
    pub(super) part: Part,
    pub(super) sources: Vec<Source>,
    pub(super) tests: Vec<Test>,
}

/// The part of a target that a rule sets. The default is the entire target.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub(super) struct Part {
    /// Whether the rule applies to each element of the target, and its paths start at that element.
    pub(super) is_each: bool,
    pub(super) step: Option<Step>,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Step {
    Position(usize),
    Name(String),
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Source {
    Path(String),
    /// JSON text.
    Constant(String),
}

/// Whether a field has one of `values` or, if there are none, any value other than a zero value.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Test {
    pub(super) path: String,
    pub(super) values: Vec<String>,
    pub(super) is_negated: bool,
}

impl Rule {
    /// Returns whether the rule applies to every record.
    pub(super) fn is_general(&self) -> bool {
        self.kind.is_none() && self.tests.is_empty() && self.part == Part::default()
    }

    pub(super) fn is_role(&self) -> bool {
        ROLES.iter().any(|(name, _)| *name == self.target)
    }

    /// Returns the rule's path if readers can apply the rule without a translation.
    pub(super) fn renames(&self) -> Option<&str> {
        let path = match &*self.sources {
            [] => "",
            [Source::Path(path)] => path,
            _ => return None,
        };
        let has_position = path.match_indices('[').any(|(at, _)| position(&path[at..]).is_some());
        let is_supported = match self.target {
            AS_NUMBER | AS_TEXT => true,
            _ if has_position || path.split('.').any(|name| name == "*") => false,
            "event" => path.is_empty(),
            IGNORE => true,
            target => self.is_role() || FIELDS.contains(&target) && !path.contains('.'),
        };
        (is_supported && self.is_general()).then_some(path)
    }

    /// Returns whether both rules always set the same thing.
    pub(super) fn conflicts_with(&self, other: &Self) -> bool {
        (&self.kind, self.target, &self.part) == (&other.kind, other.target, &other.part)
            && self.tests.is_empty()
            && other.tests.is_empty()
            && !self.is_role()
            && !matches!(self.target, IGNORE | UNSET | NAMESPACE)
    }

    pub(super) fn left_side(&self) -> &str {
        self.text.split('=').next().unwrap_or_default().trim()
    }

    pub(super) fn source_paths(&self) -> impl Iterator<Item = &str> {
        self.sources
            .iter()
            .filter_map(|source| if let Source::Path(path) = source { Some(&**path) } else { None })
    }

    pub(super) fn paths(&self) -> impl Iterator<Item = &str> {
        self.source_paths().chain(self.tests.iter().map(|test| &*test.path))
    }
}

/// Splits a leading `[N]` off a path.
pub(super) fn position(path: &str) -> Option<(usize, &str)> {
    let (digits, rest) = path.strip_prefix('[')?.split_once(']')?;
    Some((digits.parse().ok()?, rest))
}

/// Returns whether the field at `path` is nested in the one at `outer`.
pub(crate) fn is_inside(path: &str, outer: &str) -> bool {
    path.strip_prefix(outer).is_some_and(|rest| rest.starts_with(['.', '[']))
}
