//! How messages refer to the settings of a check.

use super::Model;

/// A setting that a message may advise changing.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Setting {
    /// [`Checker::model`](super::Checker::model).
    Model,
    /// [`Checker::initial`](super::Checker::initial), or [`Checker::any_initial`](super::Checker::any_initial) if the
    /// value is `any`.
    Initial,
    /// [`Checker::level`](super::Checker::level).
    Level,
    /// [`Checker::all_levels`](super::Checker::all_levels).
    AllLevels,
    /// [`Checker::budget`](super::Checker::budget).
    Budget,
    /// [`Checker::memory`](super::Checker::memory).
    Memory,
    /// [`Checker::failed_cas`](super::Checker::failed_cas).
    FailedCas,
    /// [`Checker::certify`](super::Checker::certify).
    Certify,
    /// The number of lines by which an operation in a [`stream`](crate::stream) may be out of order.
    Lag,
    /// Lifts the command's limits on the work that follows the verdict. The library has none by default.
    Exhaustive,
}

impl Setting {
    /// Returns the option of `anachron check`.
    #[doc(hidden)] // internal, but `anachron` re-exports the type
    pub fn flag(self) -> &'static str {
        match self {
            Self::Model => "--model",
            Self::Initial => "--initial",
            Self::Level => "--expect",
            Self::AllLevels => "--levels",
            Self::Budget => "--budget",
            Self::Memory => "--memory",
            Self::FailedCas => "--failed-cas",
            Self::Certify => "--certificate",
            Self::Lag => "--lag",
            Self::Exhaustive => "--exhaustive",
        }
    }
}

/// The spelling of settings in hints and errors.
///
/// By default, a message names the [`Checker`](super::Checker) method, such as `.initial(0)`. A program with its own
/// options can substitute their names.
#[derive(Clone, Copy, Debug)]
pub struct Syntax(fn(Setting, &str) -> String);

impl Syntax {
    /// Creates a syntax that formats settings with `spell`. The function's second argument is the suggested value, a
    /// placeholder in capitals, or an empty string.
    pub const fn new(spell: fn(Setting, &str) -> String) -> Self {
        Self(spell)
    }

    pub(crate) fn spell(self, setting: Setting, value: &str) -> String {
        self.0(setting, value)
    }

    /// Spells a setting in backticks.
    pub(crate) fn quote(self, setting: Setting, value: &str) -> String {
        format!("`{}`", self.spell(setting, value))
    }
}

impl Default for Syntax {
    fn default() -> Self {
        Self(method_call)
    }
}

fn method_call(setting: Setting, value: &str) -> String {
    match (setting, value) {
        (Setting::Model, name) => Model::from_name(name)
            .map_or(".model(..)".to_owned(), |model| format!(".model(Model::{model:?})")),
        (Setting::Initial, "any") => ".any_initial()".to_owned(),
        (Setting::Initial, "") => ".initial(..)".to_owned(),
        (Setting::Initial, "[]") => ".initial(Value::List([].into()))".to_owned(),
        (Setting::Initial, value) => format!(".initial({value})"),
        (Setting::Level, "eventual") => ".expect(Guarantee::EVENTUAL)".to_owned(),
        (Setting::Level, name) => {
            format!(".level(IsolationLevel::{})", name.to_uppercase().replace('-', "_"))
        }
        (Setting::AllLevels, _) => ".all_levels(true)".to_owned(),
        (Setting::Budget, "") => ".budget(..)".to_owned(),
        (Setting::Budget, time) => format!(".budget(Duration::from_mins({}))", time.trim_end_matches("min")),
        (Setting::Certify, _) => ".certify(true)".to_owned(),
        (Setting::Lag, _) => ".lag(..)".to_owned(),
        (Setting::Exhaustive, _) => ".pace(Pace::Exhaustive)".to_owned(),
        (Setting::Memory, _) => ".memory(..)".to_owned(),
        (Setting::FailedCas, _) => ".failed_cas(FailedCas::Observed)".to_owned(),
    }
}
