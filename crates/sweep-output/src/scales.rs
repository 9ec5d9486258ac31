//! Decides which varied parameters are numbers: `1ms,5ms` and `3,5` are, but `1ms,5` is not.

use std::sync::OnceLock;

use anachron_scenario::Number;
use anachron_sorted::SortedMap;
use serde_json::Value as Json;

use crate::header::Header;
use crate::records::unquoted;
use crate::varied_faults::VariedSize;

/// How the values of a parameter become numbers.
#[derive(Clone, Copy, Debug)]
enum Scale {
    /// They are all durations, or all plain numbers.
    Direct,
    /// They are lists of faults that differ in one size.
    Size(VariedSize),
}

/// The scale of each numeric parameter of a [`Header`]. That depends on every row, so it is found once.
#[derive(Debug, Default)]
pub struct Scales(OnceLock<SortedMap<String, Scale>>);

/// A copy of a header may get other rows.
impl Clone for Scales {
    fn clone(&self) -> Self {
        Self::default()
    }
}

impl PartialEq for Scales {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl Header {
    /// Returns a parameter's value as a number, if the parameter is numeric.
    pub(crate) fn parameter_number(&self, path: &str, value: &Json) -> Option<Number> {
        match self.scale(path)? {
            Scale::Direct => parse(value),
            Scale::Size(size) => Number::parse(&size.value(value)?),
        }
    }

    /// Returns the one size in which the rows differ, if `path` stands for `--faults`.
    pub(crate) fn varied_size(&self, path: &str) -> Option<VariedSize> {
        if let Scale::Size(size) = self.scale(path)? { Some(size) } else { None }
    }

    fn scale(&self, path: &str) -> Option<Scale> {
        let find_all =
            || self.parameters().filter_map(|path| Some((path.to_owned(), find(self, path)?))).collect();
        self.scales.0.get_or_init(find_all).get(path).copied()
    }
}

fn find(header: &Header, path: &str) -> Option<Scale> {
    let mut units = header.cases.iter().map(|case| Some(parse(&case.parameters[path])?.is_duration));
    let is_alike = units.next().flatten().is_some_and(|first| units.all(|unit| unit == Some(first)));
    VariedSize::find(header, path).map(Scale::Size).or(is_alike.then_some(Scale::Direct))
}

fn parse(value: &Json) -> Option<Number> {
    Number::parse(&unquoted(value.get("constant").unwrap_or(value)))
}
