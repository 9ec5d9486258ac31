//! A property that a run can violate, with the explanation that `anachron explain` prints.

/// A named property and its explanation.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Rule {
    /// The stable name, which scenario files and JSON output use.
    pub name: &'static str,
    /// A statement of the property.
    pub says: &'static str,
    /// Where the property comes from: a paper, or the declaration that turns its check on.
    pub source: &'static str,
}
