//! What the clients do and what they may observe: the model, the number of keys and the expected guarantee.

use toml::Spanned;

use super::file::{Diagnostics, RawClients, choose};
use crate::check::{ConsistencyLevel, IsolationLevel, Model};

const MAX_KEYS: u32 = 10_000;

const AT_LEAST_ONCE: &str = "at-least-once";

/// The levels that a register can be required to have. Of the causal levels, `causal` is the weakest.
const REGISTER_LEVELS: [(&str, ConsistencyLevel); 11] = [
    ("sequential", ConsistencyLevel::Sequential),
    ("causal", ConsistencyLevel::WeakCausal),
    ("causal-memory", ConsistencyLevel::CausalMemory),
    ("causal-convergence", ConsistencyLevel::CausalConvergence),
    ("pram", ConsistencyLevel::Pram),
    ("read-your-writes", ConsistencyLevel::ReadYourWrites),
    ("monotonic-reads", ConsistencyLevel::MonotonicReads),
    ("monotonic-writes", ConsistencyLevel::MonotonicWrites),
    ("writes-follow-reads", ConsistencyLevel::WritesFollowReads),
    ("regular", ConsistencyLevel::Regular),
    ("safe", ConsistencyLevel::Safe),
];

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

/// A value of `expect` other than `linearizable`. Its meaning can depend on the model.
#[derive(Clone, Debug)]
pub(super) struct Expectation {
    pub(super) name: String,
    /// The meaning for transactions.
    pub(super) isolation: Option<IsolationLevel>,
    /// The meaning for registers.
    pub(super) consistency: Option<ConsistencyLevel>,
}

impl Expectation {
    fn parse(name: &str) -> Result<Option<Self>, String> {
        if name == "linearizable" {
            return Ok(None);
        }
        let consistency = REGISTER_LEVELS.iter().find(|(known, _)| *known == name).map(|&(_, level)| level);
        let expectation =
            Self { name: name.to_owned(), isolation: IsolationLevel::from_name(name), consistency };
        if !expectation.models().is_empty() {
            return Ok(Some(expectation));
        }
        let isolation = IsolationLevel::STANDARD.iter().map(|level| level.name());
        let others = REGISTER_LEVELS
            .iter()
            .map(|&(name, _)| name)
            .filter(|name| !isolation.clone().any(|other| other == *name));
        let names = ["linearizable", AT_LEAST_ONCE].into_iter().chain(isolation.clone()).chain(others);
        choose("level", name, names.map(|name| (name, None)))
    }

    /// Returns the models for which the guarantee is defined.
    fn models(&self) -> Vec<Model> {
        let registers = self.consistency.map(|_| [Model::Register, Model::CasRegister, Model::KeyValue]);
        let others = [
            self.isolation.map(|_| Model::Transactions),
            (self.name == AT_LEAST_ONCE).then_some(Model::Queue),
        ];
        registers.into_iter().flatten().chain(others.into_iter().flatten()).collect()
    }

    fn model_names(&self, separator: &str) -> String {
        self.models().iter().map(|model| model.name()).collect::<Vec<_>>().join(separator)
    }

    /// Fails unless the guarantee is defined for `model`.
    pub(super) fn validate(&self, model: ClientModel) -> Result<(), String> {
        if self.models().into_iter().any(|other| ClientModel::Object(other) == model) {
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
        let expectation = errors.convert(clients.expect.as_ref(), |name| {
            let expectation = Expectation::parse(name)?;
            expectation
                .as_ref()
                .zip(model)
                .map(|(expectation, model)| expectation.validate(model))
                .transpose()?;
            Ok(expectation)
        });
        let minimum = if model == Some(ClientModel::Bank) { 2 } else { 1 };
        let keys = errors.convert(clients.keys.as_ref(), |&keys| {
            let is_valid = (minimum..=MAX_KEYS).contains(&keys);
            is_valid
                .then_some(keys)
                .ok_or(format!("the number of keys must be between {minimum} and {MAX_KEYS}"))
        });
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
