//! The guarantees that a test can require of a history, and their names.
//!
//! ```
//! use anachron_checker::levels::State;
//! use anachron_checker::{Budget, CheckOptions, Guarantee, Model};
//!
//! // B reads 0 after A's write of 1 has returned, which only real-time order forbids.
//! let lines = r#"{"client": "A", "operation": "write", "argument": 1, "call": 0, "return": 10}
//!                {"client": "B", "operation": "read", "result": 0, "call": 20, "return": 30}"#;
//! let history = anachron_formats::parse(lines.as_bytes(), None)?.history;
//! let options = CheckOptions::new(Model::Register).initial(0.into());
//! for (name, state) in [("regular", State::Violated), ("causal", State::Holds)] {
//!     let guarantee = Guarantee::from_name(name).unwrap();
//!     assert_eq!(guarantee.check(&history, &options, None, &mut Budget::default())?.state, state);
//! }
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

mod check;
mod delivery;
mod eventual;

use std::fmt;

pub use check::GuaranteeResult;

use crate::Model;
use crate::levels::Level;
use crate::transactions::IsolationLevel;

/// The consistency levels that need no parameter, apart from linearizability.
const LEVELS: [(&str, Level); 13] = [
    ("sequential", Level::Sequential),
    ("causal-memory", Level::CausalMemory),
    ("causal-convergence", Level::CausalConvergence),
    ("weak-causal", Level::WeakCausal),
    ("pram", Level::Pram),
    ("read-your-writes", Level::ReadYourWrites),
    ("monotonic-reads", Level::MonotonicReads),
    ("monotonic-writes", Level::MonotonicWrites),
    ("writes-follow-reads", Level::WritesFollowReads),
    ("four-session-guarantees-one-order-each", Level::FourSessionGuaranteesOneOrderEach),
    ("four-session-guarantees-one-order-for-all", Level::FourSessionGuaranteesOneOrderForAll),
    ("regular", Level::Regular),
    ("safe", Level::Safe),
];

/// A property that a history must have: linearizability, a weaker consistency level, an isolation level,
/// at-least-once delivery, or the eventual consistency of sets.
///
/// A name can have one meaning for transactions and another for other objects. For example, `causal` is
/// [`IsolationLevel::CAUSAL`] or [`Level::WeakCausal`]. `Display` prints a name that [`from_name`](Self::from_name) accepts.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Guarantee {
    name: &'static str,
    property: Option<Property>,
    /// The meaning for transactions, which takes precedence over `property`.
    isolation: Option<IsolationLevel>,
}

/// A guarantee other than an isolation level.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Property {
    Level(Level),
    /// Each read returns one of this many latest writes.
    KAtomic(u64),
    AtLeastOnce,
    Eventual,
}

impl Guarantee {
    /// Linearizability, which for transactions is strict serializability.
    pub const LINEARIZABLE: Self = Self {
        name: "linearizable",
        property: Some(Property::Level(Level::Linearizable)),
        isolation: Some(IsolationLevel::STRICT_SERIALIZABLE),
    };

    /// A queue may repeat, reorder and delay messages, but neither invents one nor loses one that it has acknowledged.
    pub const AT_LEAST_ONCE: Self =
        Self { name: "at-least-once", property: Some(Property::AtLeastOnce), isolation: None };

    /// A grow-only set may show elements late, but neither invents one nor lacks in its last read one that was acknowledged or read.
    pub const EVENTUAL: Self = Self { name: "eventual", property: Some(Property::Eventual), isolation: None };

    /// Looks up a guarantee by any name that [`Level::from_name`] or [`IsolationLevel::from_name`] accepts, except those of the
    /// staleness bounds. The other names are `at-least-once`, `eventual`, and `2-atomic`, `3-atomic` and so on.
    ///
    /// Ignores case and a leading colon, and accepts spaces or underscores for hyphens.
    pub fn from_name(name: &str) -> Option<Self> {
        let name = name.trim_start_matches(':').to_ascii_lowercase().replace([' ', '_'], "-");
        if let Some(k) = name.strip_suffix("-atomic").and_then(|k| k.parse().ok()).filter(|&k| k > 0) {
            return Some(Self { name: "k-atomic", property: Some(Property::KAtomic(k)), isolation: None });
        }
        let isolation = IsolationLevel::from_name(&name);
        let levels = LEVELS.into_iter().map(|(_, level)| Self { isolation, ..level.into() });
        let mut named = [Self::LINEARIZABLE, Self::AT_LEAST_ONCE, Self::EVENTUAL].into_iter().chain(levels);
        named.find(|guarantee| guarantee.name == name).or_else(|| {
            let property = Some(Property::Level(Level::WeakCausal));
            let property = property.filter(|_| isolation == Some(IsolationLevel::CAUSAL));
            Some(Self { property, ..isolation?.into() })
        })
    }

    /// Returns the usual guarantees, for lists of names.
    pub fn standard() -> impl Iterator<Item = Self> {
        let isolation = IsolationLevel::STANDARD.iter().map(|level| level.name());
        let levels =
            LEVELS.into_iter().map(|(name, _)| name).chain(["2-atomic", "at-least-once", "eventual"]);
        ["linearizable"].into_iter().chain(levels).chain(isolation).filter_map(Self::from_name)
    }

    /// Returns the canonical name without a parameter, such as `causal-memory` or `k-atomic`.
    pub fn name(self) -> &'static str {
        self.name
    }

    /// Returns the name used in sentences about objects of a model, such as `causal memory (CM)`.
    pub fn title(self, model: Model) -> &'static str {
        match (self.property, self.isolation) {
            (_, Some(level)) if model == Model::Transactions => level.title(),
            (None, level) => level.map_or(self.name, IsolationLevel::title),
            (Some(Property::Level(level)), _) => level.title(),
            (Some(Property::KAtomic(_)), _) => Level::KAtomicity.title(),
            (Some(Property::AtLeastOnce), _) => "at-least-once delivery",
            (Some(Property::Eventual), _) => "eventual consistency",
        }
    }

    /// Returns the isolation level that the guarantee is for transactions, if it is one.
    pub fn isolation_level(self) -> Option<IsolationLevel> {
        self.isolation
    }

    /// Returns the consistency level that the guarantee is for other objects, if it is one.
    pub fn consistency_level(self) -> Option<Level> {
        if let Some(Property::Level(level)) = self.property { Some(level) } else { None }
    }

    /// Returns whether the guarantee is defined for objects of a model.
    pub fn applies_to(self, model: Model) -> bool {
        match self.property {
            _ if model == Model::Transactions
                && (self.isolation.is_some() || self.is_session_guarantee()) =>
            {
                true
            }
            None => false,
            Some(Property::AtLeastOnce) => model == Model::Queue,
            Some(Property::Eventual) => matches!(model, Model::Set | Model::Multiset),
            Some(Property::Level(Level::Linearizable | Level::Sequential)) => true,
            Some(_) => matches!(model, Model::Register | Model::CasRegister | Model::KeyValue),
        }
    }

    /// Returns the models to which the guarantee [applies](Self::applies_to).
    pub fn models(self) -> impl Iterator<Item = Model> {
        Model::ALL.into_iter().filter(move |&model| self.applies_to(model))
    }

    /// Returns whether this is PRAM or a single session guarantee, which causal consistency of transactions implies.
    fn is_session_guarantee(self) -> bool {
        use Level::{MonotonicReads, MonotonicWrites, Pram, ReadYourWrites, WritesFollowReads};
        matches!(
            self.consistency_level(),
            Some(Pram | ReadYourWrites | MonotonicReads | MonotonicWrites | WritesFollowReads)
        )
    }
}

impl From<IsolationLevel> for Guarantee {
    fn from(level: IsolationLevel) -> Self {
        Self { name: level.name(), property: None, isolation: Some(level) }
    }
}

/// k-atomicity and Δ-atomicity hold if k = 1 and Δ = 0, so both become linearizability.
impl From<Level> for Guarantee {
    fn from(level: Level) -> Self {
        let named = LEVELS.into_iter().find(|&(_, other)| other == level);
        named.map_or(Self::LINEARIZABLE, |(name, level)| Self {
            name,
            property: Some(Property::Level(level)),
            isolation: None,
        })
    }
}

impl fmt::Display for Guarantee {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.property {
            Some(Property::KAtomic(k)) => write!(f, "{k}-atomic"),
            _ => f.write_str(self.name),
        }
    }
}
