//! What the clients do and what they may observe: the model, the number of keys and the expected guarantee.

use toml::Spanned;

use super::file::{Diagnostics, RawClients, choose};
use crate::check::{Guarantee, Model};

const MAX_KEYS: u32 = 10_000;

/// The default number of keys if the file sets `initial`.
const PRELOADED_KEYS: u32 = 3;

/// A value of `model`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum ClientModel {
    Object(Model),
    Bank,
    Watch,
}

impl ClientModel {
    fn all() -> impl Iterator<Item = Self> {
        Model::ALL.iter().copied().map(Self::Object).chain([Self::Bank, Self::Watch])
    }

    pub(super) fn from_name(name: &str) -> Option<Self> {
        Self::all().find(|model| model.name() == name)
    }

    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Object(model) => model.name(),
            Self::Bank => "bank",
            Self::Watch => "watch",
        }
    }
}

/// A value of `expect` other than `linearizable`.
#[derive(Clone, Debug)]
pub(super) struct Expectation {
    /// The name as it was written.
    pub(super) name: String,
    pub(super) guarantee: Guarantee,
}

impl Expectation {
    /// Fails if the name is unknown, or if the guarantee is not defined for a known `model`.
    fn new(name: &str, model: Option<ClientModel>) -> Result<Option<Self>, String> {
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

    /// Fails unless the guarantee is defined for `model`.
    pub(super) fn validate(&self, model: ClientModel) -> Result<(), String> {
        if self.guarantee.models().any(|other| ClientModel::Object(other) == model) {
            return Ok(());
        }
        Err(format!(
            "`expect = \"{}\"` does not apply to the `{}` model\nhint: it applies to: {}",
            self.name,
            model.name(),
            self.model_names(", ")
        ))
    }
}

/// The fields of `[clients]` that describe the workload.
#[derive(Clone, Debug)]
pub(super) struct Workload {
    pub(super) model: Option<ClientModel>,
    pub(super) expectation: Option<Expectation>,
    keys: Option<u32>,
    /// Whether the client's standard output is a history.
    pub(super) has_history: bool,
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
                .ok_or(format!("the number of keys must be between {minimum} and {MAX_KEYS}"))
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
            errors.add(span, "`history = false` cannot be used with `python`, `model`, `initial` or `expect`\nhint: remove it");
        }
        Self { model, expectation: expectation.flatten(), keys, has_history: without_history.is_none() }
    }

    pub(super) fn set_guarantee(&mut self, guarantee: Guarantee) -> Result<(), String> {
        if !self.has_history {
            return Err("a guarantee cannot be checked, because the file sets `history = false`".to_owned());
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
