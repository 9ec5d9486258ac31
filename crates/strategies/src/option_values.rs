//! Reads an option with the type and the default that its [`OptionRow`] declares.

use anachron_vocabulary::VirtualDuration;

use super::option_row::{OptionRow, ValueType};
use super::{OptionError, Options};

/// A type that [`Options::value`] can return.
pub trait OptionValue: Sized {
    /// Returns `None` if the option has another type, or lacks a value that this type needs.
    fn read(options: &Options<'_>, row: &OptionRow) -> Result<Option<Self>, OptionError>;
}

impl Options<'_> {
    /// Returns the value or the default of an option, within [`Description::configure`](super::Description::configure).
    ///
    /// `T` is `bool`, `usize`, a duration or a pair of durations. It is `Option<usize>` for a number without a default.
    ///
    /// # Errors
    /// Fails if the value is invalid, or if the description has no such option with a default of this type.
    pub fn value<T: OptionValue>(&self, name: &'static str) -> Result<T, OptionError> {
        let Some(row) = self.rows.iter().find(|row| row.name == name) else {
            return Err(self.undeclared(name));
        };
        T::read(self, row)?.ok_or_else(|| self.undeclared(name))
    }

    /// Like [`value`](Self::value), for a choice. `meanings` has a result for each of its names.
    ///
    /// # Errors
    /// Fails if the value is not one of the names, or if the description has no such option with a default.
    pub fn select<T: Copy>(&self, name: &'static str, meanings: &[(&str, T)]) -> Result<T, OptionError> {
        match meanings.first() {
            Some(&(_, unused)) if self.values().contains_key(name) => self.choice(name, meanings, unused),
            _ => Err(self.undeclared(name)),
        }
    }

    fn undeclared(&self, name: &str) -> OptionError {
        self.error(name, "the strategy reads this option with a type or a default that its description lacks")
    }
}

impl OptionValue for bool {
    fn read(options: &Options<'_>, row: &OptionRow) -> Result<Option<Self>, OptionError> {
        let has_value = row.value_type == ValueType::Flag && row.default.is_some();
        has_value.then(|| options.flag(row.name, false)).transpose()
    }
}

impl OptionValue for VirtualDuration {
    fn read(options: &Options<'_>, row: &OptionRow) -> Result<Option<Self>, OptionError> {
        let has_value = row.value_type == ValueType::Duration && row.default.is_some();
        has_value.then(|| options.duration(row.name, Self::ZERO)).transpose()
    }
}

impl OptionValue for (VirtualDuration, VirtualDuration) {
    fn read(options: &Options<'_>, row: &OptionRow) -> Result<Option<Self>, OptionError> {
        let has_value = row.value_type == ValueType::DurationRange && row.default.is_some();
        has_value.then(|| options.duration_range(row.name, Self::default())).transpose()
    }
}

impl OptionValue for Option<usize> {
    fn read(options: &Options<'_>, row: &OptionRow) -> Result<Option<Self>, OptionError> {
        let range = match row.value_type {
            ValueType::Number(min, max) => min..=max,
            ValueType::NodeCount => 1..=options.nodes(),
            _ => return Ok(None),
        };
        options.number(row.name, range).map(Some)
    }
}

impl OptionValue for usize {
    fn read(options: &Options<'_>, row: &OptionRow) -> Result<Option<Self>, OptionError> {
        Ok(Option::<Self>::read(options, row)?.flatten())
    }
}
