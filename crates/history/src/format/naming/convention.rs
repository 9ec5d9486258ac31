//! The rules of a mapping that say how the entire file records time or outcomes, such as `order = time`.

use std::fmt;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(in crate::format) enum Convention {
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
}

impl Convention {
    pub(super) const ALL: [Self; 6] = [
        Self::FileOrder,
        Self::TimeOrder,
        Self::DecimalPoint,
        Self::DecimalComma,
        Self::BlankIsOk,
        Self::BlankIsUnknown,
    ];

    /// Returns the left side of the rule. Conventions with the same name exclude each other.
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::FileOrder | Self::TimeOrder => "order",
            Self::DecimalPoint | Self::DecimalComma => "decimal-mark",
            Self::BlankIsOk | Self::BlankIsUnknown => "blank-outcome",
        }
    }

    fn value(self) -> &'static str {
        match self {
            Self::FileOrder => "file",
            Self::TimeOrder => "time",
            Self::DecimalPoint => "point",
            Self::DecimalComma => "comma",
            Self::BlankIsOk => "ok",
            Self::BlankIsUnknown => "unknown",
        }
    }

    pub(super) fn parse(name: &str, value: &str) -> Result<Self, String> {
        let choices = Self::ALL.into_iter().filter(|choice| choice.name() == name);
        choices.clone().find(|choice| choice.value() == value).ok_or_else(|| {
            let values: Vec<&str> = choices.map(Self::value).collect();
            format!("invalid value `{value}` for `{name}`\nhint: use `{}`", values.join("` or `"))
        })
    }
}

impl fmt::Display for Convention {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}={}", self.name(), self.value())
    }
}
