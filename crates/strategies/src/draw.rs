//! Draws a strategy's options from a seed.
//!
//! An option's row gives its [`Range`]. Options are drawn one at a time, and a value is kept only if the
//! configuration is still valid and still makes the [`Promises`] that the run checks.

use anachron_scenario::{Change, Scenario, Variant};
use serde_json::Value as Json;

use super::Options;
use super::description::Description;
use super::option_row::OptionRow;
use super::prerequisites::{Inactive, Subject};
use super::promises::Promises;
use crate::rng::Rng;

/// The probability that an option is drawn. Otherwise it keeps the mode's value.
const DRAW_PERCENT: u64 = 50;

/// The probability that an optional feature is turned off when it is drawn.
const UNSET_PERCENT: u64 = 25;

/// The values that a seed may give an option.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub enum Range {
    /// One of these, written as for `--set`.
    OneOf(&'static [&'static str]),
    /// A log-uniform number between two bounds.
    Number(u64, u64),
    /// A log-uniform duration between two numbers of milliseconds.
    Millis(u64, u64),
    /// The pair of durations of a randomized timeout, whose minimum is between two numbers of milliseconds.
    Timeout(u64, u64),
    /// Any node.
    Node,
    /// A number from one to the size of the cluster.
    NodeCount,
    /// A value in the range, or none.
    Optional(&'static Range),
    /// No value.
    Unset,
}

/// The guarantees that drawn options must preserve.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Preserve {
    /// The mode's consistency guarantee, for a run that does not heal.
    Safety,
    /// Also progress and convergence.
    Liveness,
}

impl Preserve {
    fn allows(self, before: Promises, after: Promises) -> bool {
        let keeps = |promise: fn(Promises) -> bool| promise(after) || !promise(before);
        let is_safe = keeps(|it| it.linearizable) && keeps(|it| it.ordered_updates) && keeps(|it| it.causal);
        let is_live =
            keeps(|it| it.catches_up) && keeps(|it| it.stable_leader) && keeps(|it| it.tolerates_minority);
        is_safe && (is_live || self == Self::Safety)
    }
}

impl Range {
    /// Returns a value, or `None` to leave the option unset.
    pub(super) fn sample(&self, nodes: &[String], rng: &mut Rng) -> Option<Json> {
        let duration = |nanos: u64| Json::from(format!("{}ms", nanos.div_ceil(1_000_000)));
        Some(match *self {
            Self::OneOf(values) => Change::new("", rng.pick(values)).value,
            Self::Number(low, high) => rng.log_uniform(low, high).into(),
            Self::Millis(low, high) => duration(rng.millis(low, high).0),
            Self::Timeout(low, high) => {
                let min = rng.millis(low, high).0;
                let max_percent = rng.log_uniform(140, 200);
                Json::Array(vec![duration(min), duration(min / 100 * max_percent)])
            }
            Self::Node => rng.pick(nodes).into(),
            Self::NodeCount => (rng.index(nodes.len()) + 1).into(),
            Self::Unset => return None,
            Self::Optional(_) if rng.percent(UNSET_PERCENT) => return None,
            Self::Optional(range) => return range.sample(nodes, rng),
        })
    }
}

/// Draws the options of a scenario's only variant as this version of `--chaos` does, except those named in `fixed`.
///
/// The scenario must already have its clients and faults, because they decide which options can act.
pub fn draw_options(
    description: &'static Description,
    version: u32,
    scenario: &mut Scenario,
    fixed: &[String],
    preserve: Preserve,
    rng: &mut Rng,
) {
    let (mut variant, baseline) = Baseline::new(description, scenario, preserve);
    for &OptionRow { name, draw, .. } in draw_order(description.options, None) {
        // An option that this version does not know must not use up a random number.
        let Some(draw) = draw.filter(|draw| draw.since <= version) else { continue };

        // Sampling comes first, so that fixing one option does not change the others.
        let value = draw.range.sample(&scenario.cluster.nodes, rng);
        if !rng.percent(DRAW_PERCENT) || fixed.iter().any(|option| option == name) {
            continue;
        }
        let previous = replace(&mut variant, name, value);
        if !baseline.accepts(Subject { description, scenario, variant: &variant }) {
            replace(&mut variant, name, previous);
        }
    }
    scenario.variants[0].strategy.options = variant.strategy.options;
}

/// Returns the rows that are drawn after `previous`, each followed by those that are drawn after it.
pub fn draw_order(rows: &'static [OptionRow], previous: Option<&str>) -> Vec<&'static OptionRow> {
    let mut order = Vec::new();
    for row in rows.iter().filter(|row| row.drawn_after == previous) {
        order.push(row);
        order.extend(draw_order(rows, Some(row.name)));
    }
    order
}

/// The configuration with which drawn options are compared.
pub(super) struct Baseline {
    promises: Promises,
    inactive: Vec<Inactive>,
    preserve: Preserve,
}

impl Baseline {
    /// Returns a copy of a scenario's only variant in which to try options, and its baseline.
    pub(super) fn new(
        description: &'static Description,
        scenario: &Scenario,
        preserve: Preserve,
    ) -> (Variant, Self) {
        // A run with an injected bug must have the same options as its twin without it.
        let mut variant = scenario.variants[0].clone();
        variant.strategy.weakenings.clear();
        let original = Subject { description, scenario, variant: &variant };
        let baseline =
            Self { promises: original.promises(), inactive: original.inactive_settings(), preserve };
        (variant, baseline)
    }

    /// Returns whether a configuration is valid, keeps the promises, and has no new option that cannot act.
    pub(super) fn accepts(&self, drawn: Subject<'_>) -> bool {
        is_valid(drawn)
            && self.preserve.allows(self.promises, drawn.promises())
            && drawn
                .inactive_settings()
                .iter()
                .all(|new| self.inactive.iter().any(|old| old.name == new.name))
    }
}

/// Sets or removes an option, and returns its previous value.
pub(super) fn replace(variant: &mut Variant, name: &str, value: Option<Json>) -> Option<Json> {
    match value {
        Some(value) => variant.strategy.options.insert(name.to_owned(), value),
        None => variant.strategy.options.remove(name),
    }
}

fn is_valid(subject: Subject<'_>) -> bool {
    let entry = &subject.description.entry;
    Options::new(entry, subject.scenario, &subject.variant.strategy)
        .and_then(|options| entry.configure.call(&options))
        .is_ok()
}
