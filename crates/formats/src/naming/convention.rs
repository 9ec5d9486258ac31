//! The rules of a mapping that say how the entire file records times, outcomes or values, such as `order = time`.

use std::fmt;

use anachron_vocabulary::Diagnostic;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Convention {
    /// Events happened in the order of their lines.
    FileOrder,
    /// Events happened in the order of their times.
    TimeOrder,
    /// In a table, `1.500` is one and a half.
    DecimalPoint,
    /// In a table, `1,500` is one and a half.
    DecimalComma,
    /// An operation whose response lacks what the file's successes have, such as `"ok":true`, has completed too.
    BlankIsOk,
    /// Such an operation has an unknown outcome.
    BlankIsUnknown,
    /// The value `"5"` is the number 5.
    DigitsAreNumbers,
    /// The value `"5"` differs from 5.
    DigitsAreText,
}

/// Each convention with the two sides of its rule, in the order of the variants.
const RULES: [(Convention, &str, &str); 8] = [
    (Convention::FileOrder, "order", "file"),
    (Convention::TimeOrder, "order", "time"),
    (Convention::DecimalPoint, "decimal-mark", "point"),
    (Convention::DecimalComma, "decimal-mark", "comma"),
    (Convention::BlankIsOk, "blank-outcome", "ok"),
    (Convention::BlankIsUnknown, "blank-outcome", "unknown"),
    (Convention::DigitsAreNumbers, "digits", "number"),
    (Convention::DigitsAreText, "digits", "text"),
];

impl Convention {
    pub(super) fn is_name(text: &str) -> bool {
        RULES.iter().any(|(_, name, _)| *name == text)
    }

    /// Returns the left side of the rule. Conventions with the same name exclude each other.
    pub(super) fn name(self) -> &'static str {
        RULES[self as usize].1
    }

    pub(super) fn parse(name: &str, value: &str) -> Result<Self, Diagnostic> {
        let choices = RULES.into_iter().filter(|(_, left, _)| *left == name);
        choices.clone().find(|(.., right)| *right == value).map(|(choice, ..)| choice).ok_or_else(|| {
            let values: Vec<&str> = choices.map(|(.., right)| right).collect();
            Diagnostic::new(format!("invalid value `{value}` for `{name}`"))
                .with_hint(format!("use `{}`", values.join("` or `")))
        })
    }
}

impl fmt::Display for Convention {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}={}", self.name(), RULES[*self as usize].2)
    }
}
