//! What the clients do and what they may observe: the model, the number of keys and the expected guarantee.
//!
//! Under the weaker guarantees for registers, a Python client's `cas` and `delete` are not called. Each connection is then a
//! session, so after an error, the client continues under a new ID. For `at-least-once`, a Python client keeps polling an empty
//! queue for 30 seconds while messages are missing.
//!
//! A `run` client that prints only an empty line is treated as having `history = false` if some assertion is reached. Its
//! timestamps may be in seconds, milliseconds, microseconds or nanoseconds. With a resolution of a millisecond or better, the
//! report shows the server that handled each operation. A history with other timestamps is still checked.

use std::path::PathBuf;

use anachron_checker::{Guarantee, Model};
use anachron_vocabulary::{Diagnostic, Value};
use serde::Deserialize;
use toml::Spanned;

use super::errors::{Diagnostics, choose};

const MAX_KEYS: u32 = 10_000;

/// The default number of keys if the file sets `initial`.
const PRELOADED_KEYS: u32 = 3;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct RawClients {
    pub(super) python: Option<Spanned<String>>,
    pub(super) run: Option<String>,
    pub(super) test: Option<Spanned<String>>,
    pub(super) root: Option<Spanned<PathBuf>>,
    pub(super) count: Option<Spanned<u16>>,
    pub(super) rate: Option<Spanned<f64>>,
    model: Option<Spanned<String>>,
    initial: Option<Spanned<toml::Value>>,
    expect: Option<Spanned<String>>,
    keys: Option<Spanned<u32>>,
    history: Option<Spanned<bool>>,
}

/// A value of `initial`.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub(crate) enum Initial {
    /// Every object starts with this value.
    Value(Value),
    /// The value is unknown.
    Any,
}

fn resolve_initial(value: &toml::Value) -> Result<Initial, Diagnostic> {
    match value {
        toml::Value::String(text) if text == "any" => Ok(Initial::Any),
        toml::Value::String(text) => Ok(Initial::Value(text.as_str().into())),
        &toml::Value::Integer(number) => Ok(Initial::Value(Value::Integer(number))),
        _ => Err("expected an integer, a string or \"any\"".into()),
    }
}

/// A value of `model`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub(crate) enum ClientModel {
    /// Objects of one data type.
    Object(Model),
    /// Transfers between accounts.
    Bank,
    /// Registers, and streams of their changes.
    Watch,
}

impl ClientModel {
    fn all() -> impl Iterator<Item = Self> {
        Model::ALL.iter().copied().map(Self::Object).chain([Self::Bank, Self::Watch])
    }

    /// Returns the model that a cluster file calls `name`.
    pub(crate) fn from_name(name: &str) -> Option<Self> {
        Self::all().find(|model| model.name() == name)
    }

    fn name(self) -> &'static str {
        match self {
            Self::Object(model) => model.name(),
            Self::Bank => "bank",
            Self::Watch => "watch",
        }
    }
}

/// A value of `expect` other than `linearizable`.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub(crate) struct Expectation {
    /// The name as it was written.
    pub name: String,
    /// The guarantee that the name stands for.
    pub guarantee: Guarantee,
}

impl Expectation {
    /// Fails if the name is unknown, or if the guarantee is not defined for a known `model`.
    fn new(name: &str, model: Option<ClientModel>) -> Result<Option<Self>, Diagnostic> {
        let Some(guarantee) = Guarantee::from_name(name) else {
            let names: Vec<String> = Guarantee::standard().map(|guarantee| guarantee.to_string()).collect();
            return choose("level", name, names.iter().map(|name| (name.as_str(), None)));
        };
        if guarantee == Guarantee::LINEARIZABLE {
            return Ok(None);
        }
        let expectation = Self { name: name.to_owned(), guarantee };
        model.map(|model| expectation.validate(model)).transpose()?;
        Ok(Some(expectation))
    }

    fn model_names(&self, separator: &str) -> String {
        self.guarantee.models().map(Model::name).collect::<Vec<_>>().join(separator)
    }

    /// Checks that the guarantee is defined for `model`.
    ///
    /// # Errors
    /// Returns a message that lists the models for which it is.
    pub(crate) fn validate(&self, model: ClientModel) -> Result<(), Diagnostic> {
        if self.guarantee.models().any(|other| ClientModel::Object(other) == model) {
            return Ok(());
        }
        Err(Diagnostic::new(format!(
            "`expect = \"{}\"` does not apply to the `{}` model",
            self.name,
            model.name()
        ))
        .with_hint(format!("it applies to: {}", self.model_names(", "))))
    }
}

/// The fields of `[clients]` that describe the workload.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub(crate) struct Workload {
    /// The model, unless it is to be inferred.
    pub model: Option<ClientModel>,
    /// The guarantee to check, unless that is linearizability.
    pub expectation: Option<Expectation>,
    /// The initial value, unless it is the default of the model.
    pub initial: Option<Initial>,
    keys: Option<u32>,
    /// Whether the client's standard output is a history.
    pub has_history: bool,
    /// Whether the client is an ordinary test, whose exit code is its verdict.
    pub is_test: bool,
}

impl Workload {
    pub(super) fn resolve(clients: &RawClients, errors: &mut Diagnostics<'_>) -> Self {
        let models = ClientModel::all().map(|model| (model.name(), model));
        let model = errors.convert(clients.model.as_ref(), |name| choose("model", name, models));
        let expectation = errors.convert(clients.expect.as_ref(), |name| Expectation::new(name, model));
        let minimum = if model == Some(ClientModel::Bank) { 2 } else { 1 };
        let keys = errors.convert(clients.keys.as_ref(), |&keys| {
            let is_valid = (minimum..=MAX_KEYS).contains(&keys);
            is_valid
                .then_some(keys)
                .ok_or(format!("the number of keys must be between {minimum} and {MAX_KEYS}").into())
        });
        // Keys with a known initial value have been created in advance, so the client must not use others.
        let is_preloaded = clients.initial.is_some() && model != Some(ClientModel::Bank);
        let keys = keys.or(is_preloaded.then_some(PRELOADED_KEYS));
        let without_history =
            clients.history.as_ref().filter(|history| !history.get_ref()).map(Spanned::span);
        if let Some(span) = without_history.clone()
            && (clients.python.is_some()
                || model.is_some()
                || clients.expect.is_some()
                || clients.initial.is_some())
        {
            errors.add(
                span,
                Diagnostic::new(
                    "`history = false` cannot be used with `python`, `model`, `initial` or `expect`",
                )
                .with_hint("remove it"),
            );
        }
        let needs_history = model.is_some()
            || clients.expect.is_some()
            || clients.initial.is_some()
            || clients.history.is_some();
        if let Some(test) = clients.test.as_ref().filter(|_| needs_history) {
            errors.add(
                test.span(),
                Diagnostic::new(
                    "a `test` prints no history, so `model`, `initial`, `expect` and `history` do not apply",
                )
                .with_hint("remove them, or use `run`"),
            );
        }
        let initial = errors.convert(clients.initial.as_ref(), resolve_initial);
        Self {
            model,
            expectation: expectation.flatten(),
            initial,
            keys,
            has_history: without_history.is_none() && clients.test.is_none(),
            is_test: clients.test.is_some(),
        }
    }

    pub(super) fn set_guarantee(&mut self, guarantee: Guarantee) -> Result<(), Diagnostic> {
        if !self.has_history {
            return Err(
                "a guarantee cannot be checked, because the file sets `test` or `history = false`".into()
            );
        }
        self.expectation = Expectation::new(&guarantee.to_string(), self.model)?;
        Ok(())
    }

    /// Returns the environment variables that describe the workload to the client.
    pub(super) fn variables(&self) -> impl Iterator<Item = (&'static str, String)> {
        let expectation = self.expectation.as_ref();
        [
            ("ANACHRON_MODEL", self.model.map(|model| model.name().to_owned())),
            ("ANACHRON_KEYS", self.keys.map(|keys| keys.to_string())),
            ("ANACHRON_EXPECT", expectation.map(|expectation| expectation.name.clone())),
            ("ANACHRON_EXPECT_MODELS", expectation.map(|expectation| expectation.model_names(" "))),
        ]
        .into_iter()
        .filter_map(|(name, value)| Some((name, value?)))
    }
}
