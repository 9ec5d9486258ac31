//! Withdraws the defaults of flags that would defeat a later choice, whether the user makes it or a seed.
//!
//! | The choice | The default that gives way |
//! |-|-|
//! | A think time | The rate of arrivals, which would replace it |
//! | A rate | The number of streams, which suits only the default rate |
//! | What to do after a timeout | The retries, with which clients would persist anyway |
//! | A backoff | Its growth and its limit |
//! | A latency, a jitter or regions | The occasional slow message |
//! | `--chaos` | All of these, the simulator's settings and pipelining |
//!
//! A field that the user has set is never withdrawn.

use std::borrow::Cow;

use anachron_scenario::{Change, Document};
use anachron_strategies::Purpose;
use serde_json::{Map, Value as Json};

use crate::chaos::Named;
use crate::{Error, Source};

/// The fields of `cluster.network` that determine the delay between nodes.
const DELAYS: [&str; 3] = ["latency", "jitter", "round_trips"];

/// The document of a scenario that flags have built, while its defaults are withdrawn.
struct Defaults<'a> {
    source: &'a Source,
    fields: Json,
}

impl<'a> Defaults<'a> {
    fn of(source: &'a Source) -> Self {
        Self { source, fields: source.document.fields().clone() }
    }

    /// Returns the object at a path, in which `clients` stands for the only group of clients.
    fn object(&mut self, path: &str) -> Option<&mut Map<String, Json>> {
        let mut value = &mut self.fields;
        for name in path.split('.') {
            value = value.get_mut(name)?;
            if value.is_array() {
                value = value.get_mut(0)?;
            }
        }
        value.as_object_mut()
    }

    /// Removes a field unless the user has set it, and returns its value.
    fn withdraw(&mut self, parent: &str, name: &str) -> Option<Json> {
        if self.source.named.includes(&format!("{parent}.{name}")) {
            return None;
        }
        self.object(parent)?.shift_remove(name)
    }

    /// Makes each client call as many operations as would have arrived, one at a time.
    #[allow(clippy::cast_possible_truncation, clippy::cast_precision_loss, clippy::cast_sign_loss)] // an estimate
    fn withdraw_rate(&mut self) {
        let Some(rate) = self.withdraw("clients.workload", "rate").and_then(|rate| rate.as_f64()) else {
            return;
        };
        self.withdraw("clients", "streams");

        let arrivals = (rate * self.source.scenario.duration.0 as f64 / 1e9).round().max(1.0) as u64;
        if let Some(workload) = self.object("clients.workload") {
            workload.entry("operations").or_insert(arrivals.into());
        }
    }

    fn withdraw_retries(&mut self) {
        for field in ["deadline", "attempts", "backoff_multiplier", "max_backoff"] {
            self.withdraw("clients.retry", field);
        }
    }

    fn withdraw_pipelining(&mut self) {
        let Source { scenario, strategies, .. } = self.source;
        for (index, variant) in scenario.variants.iter().enumerate() {
            let entry = strategies.iter().find(|entry| entry.name == variant.strategy.name);
            if let Some(option) = entry.and_then(|entry| entry.declared().option_for(Purpose::Pipelining))
                && !self.source.names_option(option)
                && let Some(Json::Object(options)) =
                    self.fields.pointer_mut(&format!("/variants/{index}/strategy/options"))
            {
                options.shift_remove(option);
            }
        }
    }
}

/// Withdraws the defaults that would defeat `changes`, which the caller must then apply.
pub(crate) fn give_way(source: &mut Source, changes: &[Change]) {
    if !source.is_from_flags() || changes.is_empty() {
        return;
    }
    let chosen = Named::of_changes(changes);
    let mut defaults = Defaults::of(source);

    if chosen.includes("clients.workload.think_time") {
        defaults.withdraw_rate();
    }
    if chosen.includes("clients.workload.rate") {
        defaults.withdraw("clients", "streams");
    }
    if chosen.includes("clients.retry.after_timeout") {
        defaults.withdraw_retries();
    }
    if chosen.includes("clients.retry.backoff") {
        defaults.withdraw("clients.retry", "backoff_multiplier");
        defaults.withdraw("clients.retry", "max_backoff");
    }
    if DELAYS.iter().any(|field| chosen.includes(&format!("cluster.network.{field}"))) {
        defaults.withdraw("cluster.network", "latency");
    }

    let fields = defaults.fields;
    if fields != *source.document.fields() {
        source.set_document(Document::from_json(fields), None);
    }
}

/// Returns the scenario around which `--chaos` draws its own clients, delays and options.
///
/// # Errors
/// Fails if the user's changes need one of the defaults.
pub(crate) fn without_defaults_of_flags(source: &Source) -> Result<Cow<'_, Source>, Error> {
    if !source.is_from_flags() {
        return Ok(Cow::Borrowed(source));
    }
    let mut defaults = Defaults::of(source);
    defaults.withdraw_rate();
    defaults.withdraw_retries();
    defaults.withdraw("cluster.network", "latency");
    for setting in ["standard_clients", "end_loss"] {
        defaults.withdraw("simulation", setting);
    }
    defaults.withdraw_pipelining();

    let mut bare = source.clone();
    bare.set_document(Document::from_json(defaults.fields), None);
    bare.with_changes(&[], &[]).map(Cow::Owned)
}
