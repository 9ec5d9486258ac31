//! Tracks which fields of a scenario the user has named, and lets a seed draw the others.

use std::collections::BTreeSet;
use std::sync::{Arc, OnceLock};

use anachron_environment::Workload;
use anachron_experiment::campaign::{Generator, Runner, with_stated_checks};
use anachron_report::{Style, text};
use anachron_scenario::{Change, Document, Variant};
use anachron_sorted::SortedMap;
use anachron_vocabulary::Diagnostic;
use serde_json::Value as Json;

use super::{Error, Flags, Source, without_defaults_of_flags, without_operator_of_flags};

/// A generator that a command or a file names, but that this build does not have. Its seeds are refused, because any other
/// generator would give them other runs.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("{}", self.diagnostic())]
pub struct MissingGenerator {
    description: String,
    /// Whether [`Self::LAST_RELEASE`] has it.
    is_removed: bool,
}

impl MissingGenerator {
    /// The last release that has the generators which have been removed.
    pub const LAST_RELEASE: &str = "2eaee26b";

    const REMOVED: [&str; 2] = ["chaos1", "chaos2"];

    /// Returns the generator with a [name](Generator::name).
    ///
    /// # Errors
    /// Fails if this build does not have it.
    pub fn find(name: &str) -> Result<Generator, Self> {
        Generator::from_name(name).ok_or_else(|| Self::named(name))
    }

    /// Returns the generator that a file [records](Generator::stored_name).
    ///
    /// # Errors
    /// Fails if this build does not draw the same runs.
    pub fn find_stored(name: &str) -> Result<Generator, Self> {
        Generator::from_stored_name(name).ok_or_else(|| match Generator::from_name(name) {
            Some(_) => Self::earlier_chaos(),
            None => Self::named(name),
        })
    }

    /// Describes what `--chaos` was in [`Self::LAST_RELEASE`].
    pub fn earlier_chaos() -> Self {
        Self { description: "the earlier generator of `--chaos=3`".to_owned(), is_removed: true }
    }

    /// Returns the removed generator of a case such as `chaos1-abd-3`, or of its bare name.
    pub fn of_case(id: &str) -> Option<Self> {
        let name = id.split('-').next()?;
        Self::REMOVED.contains(&name).then(|| Self::named(name))
    }

    /// Returns what `Display` prints, with its hint apart.
    pub fn diagnostic(&self) -> Diagnostic {
        Diagnostic::new(format!("this build does not have {}", self.description)).with_hint(self.hint())
    }

    fn named(name: &str) -> Self {
        let option = text::sanitize(&Generator::option_for(name), Style::default());
        Self { description: format!("the generator `{option}`"), is_removed: Self::REMOVED.contains(&name) }
    }

    /// Returns a noun phrase for the generator.
    pub fn description(&self) -> &str {
        &self.description
    }

    /// Returns how its runs can be replayed.
    pub fn hint(&self) -> String {
        if self.is_removed {
            format!(
                "use release {}, whose `shrink` also saves a failure as a scenario that this build runs",
                Self::LAST_RELEASE
            )
        } else {
            "replay a run with the release that found it".to_owned()
        }
    }
}

/// The fields that flags and overrides have named.
#[derive(Clone, Default)]
pub(super) struct Named {
    pub(super) paths: BTreeSet<String>,
    /// Whether flags generated the document, so that its other fields are only defaults.
    pub(super) ignores_document: bool,
    /// The fields of the document, which would otherwise be listed once per variant.
    in_document: Arc<OnceLock<PathsByVariant>>,
}

/// The paths of a file's fields, by the selector of their variant. Those that apply to every variant have an empty one.
type PathsByVariant = SortedMap<String, Vec<String>>;

fn paths_in(document: &Document) -> PathsByVariant {
    let mut named = Named::default();
    for (name, value) in document.fields().as_object().into_iter().flatten() {
        named.add_value(name.clone(), value);
    }
    let selector = |path: &str| Some(path.strip_prefix("variants.")?.split_once('.')?.0.to_owned());
    SortedMap::grouped(named.paths.into_iter().map(|path| (selector(&path).unwrap_or_default(), path)))
}

impl Named {
    pub(super) fn only_flags(flags: &Flags) -> Self {
        let mut named = Self { ignores_document: true, ..Self::default() };
        named.add_flags(flags);
        named
    }

    pub(super) fn of_changes(changes: &[Change]) -> Self {
        let mut named = Self::default();
        for change in changes {
            named.add_change(change);
        }
        named
    }

    /// Returns whether a field, or a part of it, is named for any client or variant. Its path has no selector, as in `clients.retry`.
    pub(super) fn includes(&self, field: &str) -> bool {
        self.paths.iter().any(|path| match path.splitn(3, '.').collect::<Vec<_>>()[..] {
            ["variants", _, rest] => is_within(rest, field),
            ["clients", _, rest] => is_within(&format!("clients.{rest}"), field),
            _ => is_within(path, field),
        })
    }

    pub(super) fn forget_document(&mut self) {
        self.in_document = Arc::default();
    }

    pub(super) fn add_flags(&mut self, flags: &Flags) {
        self.paths
            .extend(flags.fields().into_iter().filter_map(|(_, path, value)| value.map(|_| path.to_owned())));
        // The seed already draws from all the faults that a strategy tolerates.
        if flags.faults.iter().any(|name| name != "all") {
            self.paths.insert("fault_plan".to_owned());
        }
        for request in super::flags::fault_requests(&flags.faults) {
            if request.sizes.iter().any(|size| size.is_length()) {
                self.paths.insert(request.path() + ".lasting");
            }
        }
    }

    pub(super) fn add_change(&mut self, change: &Change) {
        self.add_value(change.path.replace('[', ".").replace(']', ""), &change.value);
    }

    fn add_value(&mut self, path: String, value: &Json) {
        for (name, field) in value.as_object().into_iter().flatten() {
            self.add_value(format!("{path}.{name}"), field);
        }
        for (index, item) in
            value.as_array().into_iter().flatten().enumerate().filter(|(_, item)| item.is_object())
        {
            self.add_value(format!("{path}.{index}"), item);
        }
        if !value.is_object() {
            self.paths.insert(path);
        }
    }
}

pub(super) fn is_within(path: &str, field: &str) -> bool {
    path.strip_prefix(field).is_some_and(|rest| rest.is_empty() || rest.starts_with('.'))
}

/// Returns the generator of a variant's runs under `--chaos`.
///
/// # Errors
/// Fails if the variant is invalid, or if its scenario cannot have drawn faults.
pub fn chaos_runner(source: &Source, variant: &Variant) -> Result<Runner<'static>, Error> {
    source.refuse_steps("`--chaos`", "it draws its own clients and faults")?;
    source.experiment(variant)?;
    let entry = source
        .strategies
        .iter()
        .find(|entry| entry.name == variant.strategy.name)
        .ok_or_else(|| Error::Flag(format!("unknown strategy `{}`", variant.strategy.name).into()))?;
    // The seed draws the clients, the delays and the operator's commands.
    let bare = without_defaults_of_flags(source)?;
    let bare = without_operator_of_flags(&bare);
    let variant = if source.is_from_flags() { bare.variant(Some(&variant.name))? } else { variant };
    Runner::around(entry, &bare.scenario, variant, named_paths(source, variant)).map_err(|error| {
        Error::Flag(
            error.diagnostic().within(format_args!("`--chaos` cannot run `{}` on this cluster", entry.name)),
        )
    })
}

/// Returns the named fields that apply to a variant, without the selectors of variants and clients.
pub(super) fn named_paths(source: &Source, variant: &Variant) -> Vec<String> {
    let index = source.variant_index(variant).to_string();
    let mut named = source.named.paths.clone();
    if !source.named.ignores_document {
        let in_document = source.named.in_document.get_or_init(|| paths_in(&source.document));
        for selector in ["", &index, &variant.name] {
            named.extend(in_document.get(selector).into_iter().flatten().cloned());
        }
    }
    let paths = named.iter().filter_map(|path| match path.splitn(3, '.').collect::<Vec<_>>()[..] {
        ["variants", selector, rest] => {
            ["*", &index, &variant.name].contains(&selector).then(|| rest.to_owned())
        }
        ["clients", _, rest] => Some(format!("clients.{rest}")),
        _ => {
            let mut segments: Vec<&str> = path.split('.').collect();
            anachron_scenario::migrate::rename_path(&mut segments);
            Some(segments.join("."))
        }
    });
    paths.collect()
}

/// Lists what every seed has in common although the user has not named it. Returns `None` unless the workload is random.
pub fn held_fixed(source: &Source) -> Option<String> {
    let scenario = &source.scenario;
    let is_random = scenario.clients.iter().any(|client| matches!(client.workload, Workload::Generated(_)));
    let against = with_stated_checks(None, scenario, &scenario.variants[0]).checked_against();
    if !is_random || against != anachron_scenario::Against::Expect {
        return None;
    }
    let named = named_paths(source, &scenario.variants[0]);
    let parts = [
        ("cluster.network.latency", "delays"),
        ("fault", "kinds of fault"),
        ("clients.workload", "workload"),
        ("clients.retry", "retries"),
    ];
    let unnamed = parts.into_iter().filter(|(field, _)| !named.iter().any(|path| path.starts_with(field)));
    Some(unnamed.map(|(_, part)| part).chain(["strategy options"]).collect::<Vec<_>>().join(", "))
}

/// Lists the named settings that can take a strategy outside its assumptions.
pub fn named_assumptions(source: &Source) -> Vec<&'static str> {
    let named: Vec<String> =
        source.scenario.variants.iter().flat_map(|variant| named_paths(source, variant)).collect();
    let parts = [
        ("cluster.network", "network"),
        ("cluster.disk", "disks"),
        ("cluster.clock", "clocks"),
        ("fault", "faults"),
        ("operator", "operator"),
        ("recovery", "recovery"),
        ("strategy.options", "strategy options"),
    ];
    parts
        .into_iter()
        .filter(|(field, _)| named.iter().any(|path| path.starts_with(field)))
        .map(|(_, part)| part)
        .collect()
}

/// Returns the error for a seed whose drawn scenario is invalid.
pub fn undrawable(seed: u64, error: Diagnostic) -> Error {
    Error::Flag(
        error
            .within(format_args!("`--chaos` drew an invalid scenario for seed {seed}"))
            .with_hint("set the field yourself, so that it is not drawn"),
    )
}
