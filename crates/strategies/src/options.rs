//! Parses and validates a strategy's options from a scenario's JSON.

use std::sync::PoisonError;

use anachron_scenario::{Scenario, nearest, parse_duration};
use anachron_vocabulary::{Diagnostic, Initial, NodeId, Value, VirtualDuration};
use serde_json::Value as Json;

use super::StrategyEntry;
use super::option_row::OptionRow;
use super::signature::{OptionType, ParsedOptions};

/// The documentation of one option of a strategy.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct OptionDoc {
    /// The name.
    pub name: &'static str,
    /// A description of the valid values, such as `"leader" or "any"` or `a duration`.
    pub values: &'static str,
    /// The default value.
    pub default: &'static str,
    /// A description of the option.
    pub meaning: &'static str,
}

/// An error in a strategy's options.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("{option}: {diagnostic}")]
pub struct OptionError {
    /// The name of the option, or a field of the variant's `strategy`: `name`, `weakenings` or `options`.
    pub option: String,
    /// A description of the problem and of what was expected.
    pub diagnostic: Diagnostic,
}

impl OptionError {
    /// Returns what `Display` prints, with its hints apart.
    pub fn diagnostic(&self) -> Diagnostic {
        self.diagnostic.clone().within(&self.option)
    }

    /// Returns the path to the invalid field, relative to the variant's `strategy`.
    pub fn fields(&self) -> Vec<&str> {
        match self.option.as_str() {
            "name" | "injected_bugs" | "options" => vec![&self.option],
            option => vec!["options", option],
        }
    }
}

/// Returns a hint that suggests the candidate closest to `name` or, failing that, one that starts with
/// `name`. Returns `None` if there is nothing to suggest.
pub fn did_you_mean<'a>(name: &str, mut candidates: impl Iterator<Item = &'a str> + Clone) -> Option<String> {
    nearest(name, candidates.clone())
        .or_else(|| candidates.find(|candidate| name.len() >= 3 && candidate.starts_with(name)))
        .map(|suggestion| format!("did you mean `{suggestion}`?"))
}

/// Returns the hints for `name`, which is not among a strategy's `valid` options or bugs.
fn name_hints(entry: &StrategyEntry, name: &str, valid: &[&str]) -> Vec<String> {
    let choices = if valid.is_empty() {
        "remove it; this strategy has none".to_owned()
    } else if super::is_built_in(entry.name) {
        format!("run `anachron list --strategies {}` to see them all", entry.name)
    } else {
        // `anachron list` does not know about custom strategies.
        format!("valid names are {}", valid.join(", "))
    };
    did_you_mean(name, valid.iter().copied()).into_iter().chain([choices]).collect()
}

/// The strategy options of one variant. Each accessor takes the option's name and includes it in any error.
pub struct Options<'s> {
    pub(super) entry: &'s StrategyEntry,
    pub(super) scenario: &'s Scenario,
    pub(super) spec: &'s anachron_scenario::Strategy,
    /// The rows of the description that is being configured, whose defaults `spec` includes.
    pub(super) rows: &'static [OptionRow],
    /// Receives the type of each option that is parsed.
    pub(super) parsed: Option<&'s ParsedOptions>,
}

impl<'s> Options<'s> {
    /// Validates the names of the options and injected bugs in `spec`.
    ///
    /// # Errors
    /// Fails if `spec` names an option or bug that the strategy does not have.
    pub fn new(
        entry: &'s StrategyEntry,
        scenario: &'s Scenario,
        spec: &'s anachron_scenario::Strategy,
    ) -> Result<Self, OptionError> {
        let is_known = |name: &str| entry.options.iter().any(|option| option.name == name);
        if let Some(option) = spec.options.keys().find(|name| !is_known(name)) {
            let options: Vec<&str> = entry.options.iter().map(|option| option.name).collect();
            let hints = name_hints(entry, option, &options);
            let diagnostic =
                Diagnostic::new(format!("strategy `{}` has no option named `{option}`", entry.name))
                    .with_hints(hints);
            return Err(OptionError { option: option.clone(), diagnostic });
        }
        let bugs = entry.injectable_bugs();
        if let Some(unknown) = spec.weakenings.iter().find(|name| bugs.iter().all(|bug| bug.name != *name)) {
            let names: Vec<&str> = bugs.iter().map(|bug| bug.name).collect();
            let hints = name_hints(entry, unknown, &names);
            let diagnostic =
                Diagnostic::new(format!("strategy `{}` has no injectable bug named `{unknown}`", entry.name))
                    .with_hints(hints);
            return Err(OptionError { option: "injected_bugs".to_owned(), diagnostic });
        }
        Ok(Self { entry, scenario, spec, rows: &[], parsed: None })
    }

    pub(super) fn recording(self, parsed: &'s ParsedOptions) -> Self {
        Self { parsed: Some(parsed), ..self }
    }

    /// Returns the table entry of the strategy that is being configured.
    pub fn entry(&self) -> &'s StrategyEntry {
        self.entry
    }

    /// Returns the scenario.
    pub fn scenario(&self) -> &'s Scenario {
        self.scenario
    }

    /// Returns the default initial value of an object. [`initial_values`](Self::initial_values) includes the
    /// per-object overrides.
    ///
    /// For the `fencing-lock` model, it is the token that precedes the first grant.
    pub fn initial(&self) -> Value {
        // In a saved history, the tokens 0 and 1 could be read as booleans. Kleppmann's example starts at 33.
        if self.scenario.model == anachron_scenario::Model::FencingLock {
            Value::Integer(32)
        } else {
            self.scenario.initial.clone()
        }
    }

    /// Returns the initial value of every object.
    pub fn initial_values(&self) -> Initial {
        Initial { usual: self.initial(), own: self.scenario.initial_by_key.clone() }
    }

    /// Returns the names of the objects, indexed by key.
    pub fn keys(&self) -> &'s [String] {
        &self.scenario.keys
    }

    /// Returns the number of nodes in the cluster.
    pub fn nodes(&self) -> usize {
        self.scenario.cluster.nodes.len()
    }

    /// Returns the names of the bugs to inject. They have already been validated against the strategy.
    pub fn injected_bugs(&self) -> impl Iterator<Item = &'s str> {
        self.spec.weakenings.iter().map(String::as_str)
    }

    /// Returns the options as the variant gives them.
    pub fn values(&self) -> &'s serde_json::Map<String, Json> {
        &self.spec.options
    }

    fn get(&self, name: &'static str, option_type: &dyn Fn() -> OptionType) -> Option<&'s Json> {
        if let Some(parsed) = self.parsed {
            parsed.lock().unwrap_or_else(PoisonError::into_inner).push((name, option_type()));
        }
        debug_assert!(
            self.entry.options.iter().any(|option| option.name == name),
            "`{name}` is not documented as an option of {}",
            self.entry.name
        );
        self.spec.options.get(name)
    }

    /// Returns whether an option has this string as its value.
    pub fn is(&self, name: &'static str, value: &str) -> bool {
        self.spec.options.get(name).is_some_and(|json| json == value)
    }

    /// Creates an error for the option `name`, from a [`Diagnostic`] or from text.
    ///
    /// In the text of a custom strategy, a line that starts with `hint: ` is a hint.
    pub fn error(&self, name: &str, problem: impl Into<Diagnostic>) -> OptionError {
        let mut diagnostic = problem.into();
        if diagnostic.hints.is_empty() && !super::is_built_in(self.entry.name) {
            let mut parts = diagnostic.message.split("\nhint: ").map(str::to_owned);
            diagnostic = Diagnostic::new(parts.next().unwrap_or_default()).with_hints(parts);
        }
        OptionError { option: name.to_owned(), diagnostic }
    }

    fn unexpected(&self, name: &'static str, actual: &Json, expected: &str) -> OptionError {
        self.error(name, format!("expected {expected}, found {actual}"))
    }

    /// Parses a duration, or returns `default` if the option is not set.
    ///
    /// # Errors
    /// Fails if the value is not a duration.
    pub fn duration(
        &self,
        name: &'static str,
        default: VirtualDuration,
    ) -> Result<VirtualDuration, OptionError> {
        Ok(self.optional_duration(name)?.unwrap_or(default))
    }

    /// Parses a duration, or returns `None` if the option is not set.
    ///
    /// # Errors
    /// Fails if the value is not a duration.
    pub fn optional_duration(&self, name: &'static str) -> Result<Option<VirtualDuration>, OptionError> {
        self.get(name, &|| OptionType::Duration).map(|json| self.parse_duration_value(name, json)).transpose()
    }

    fn parse_duration_value(&self, name: &'static str, json: &Json) -> Result<VirtualDuration, OptionError> {
        let Json::String(text) = json else {
            return Err(self.unexpected(name, json, "a duration such as \"25ms\""));
        };
        parse_duration(text).map_err(|message| self.error(name, message))
    }

    /// Parses a range such as `["150ms", "300ms"]`, or returns `default` if the option is not set. A single
    /// duration is used as both bounds.
    ///
    /// # Errors
    /// Fails if the value is not a duration or a pair of durations, or if the lower bound exceeds the upper
    /// bound.
    pub fn duration_range(
        &self,
        name: &'static str,
        default: (VirtualDuration, VirtualDuration),
    ) -> Result<(VirtualDuration, VirtualDuration), OptionError> {
        match self.get(name, &|| OptionType::DurationRange) {
            None => Ok(default),
            Some(Json::Array(pair)) if pair.len() == 2 => {
                let range =
                    (self.parse_duration_value(name, &pair[0])?, self.parse_duration_value(name, &pair[1])?);
                if range.0 > range.1 {
                    return Err(self.error(
                        name,
                        format!(
                            "invalid range: the lower bound {} exceeds the upper bound {}",
                            range.0, range.1
                        ),
                    ));
                }
                Ok(range)
            }
            Some(json @ Json::String(_)) => {
                let duration = self.parse_duration_value(name, json)?;
                Ok((duration, duration))
            }
            Some(json) => {
                Err(self.unexpected(name, json, "a pair of durations such as [\"150ms\", \"300ms\"]"))
            }
        }
    }

    /// Parses one of the given strings, or returns `default` if the option is not set.
    ///
    /// # Errors
    /// Fails if the value is not one of `choices`.
    pub fn choice<T: Copy>(
        &self,
        name: &'static str,
        choices: &[(&str, T)],
        default: T,
    ) -> Result<T, OptionError> {
        let option_type = || OptionType::Choice(choices.iter().map(|&(label, _)| label.to_owned()).collect());
        let Some(json) = self.get(name, &option_type) else { return Ok(default) };
        let found = json.as_str().and_then(|text| choices.iter().find(|(label, _)| *label == text));
        found.map(|(_, value)| *value).ok_or_else(|| {
            let labels: Vec<String> = choices.iter().map(|(label, _)| format!("\"{label}\"")).collect();
            self.unexpected(name, json, &format!("one of {}", labels.join(", ")))
        })
    }

    /// Parses a boolean, or returns `default` if the option is not set.
    ///
    /// # Errors
    /// Fails if the value is not a boolean.
    pub fn flag(&self, name: &'static str, default: bool) -> Result<bool, OptionError> {
        let Some(json) = self.get(name, &|| OptionType::Flag) else { return Ok(default) };
        json.as_bool().ok_or_else(|| self.unexpected(name, json, "true or false"))
    }

    /// Parses an integer, or returns `None` if the option is not set.
    ///
    /// # Errors
    /// Fails if the value is not an integer in `range`.
    pub fn number(
        &self,
        name: &'static str,
        range: std::ops::RangeInclusive<usize>,
    ) -> Result<Option<usize>, OptionError> {
        let Some(json) = self.get(name, &|| OptionType::Number(range.clone())) else { return Ok(None) };
        let parsed = json.as_u64().and_then(|number| usize::try_from(number).ok());
        match parsed {
            Some(number) if range.contains(&number) => Ok(Some(number)),
            _ => {
                let expected = format!("an integer from {} to {}", range.start(), range.end());
                Err(self.unexpected(name, json, &expected))
            }
        }
    }

    /// Parses a number of nodes, or `"quorum"` or `"all"` of `replicas`. Returns `None` if the option is not set.
    ///
    /// # Errors
    /// Fails if the value is none of these.
    pub fn quorum(&self, name: &'static str, replicas: usize) -> Result<Option<usize>, OptionError> {
        match self.get(name, &|| OptionType::Quorum) {
            Some(json) if json == "quorum" => Ok(Some(replicas / 2 + 1)),
            Some(json) if json == "all" => Ok(Some(replicas)),
            Some(json) if !json.is_number() => {
                Err(self.unexpected(name, json, "a number, \"quorum\" or \"all\""))
            }
            _ => self.number(name, 1..=self.nodes()),
        }
    }

    /// Parses a node name, or returns `None` if the option is not set.
    ///
    /// # Errors
    /// Fails if the value is not the name of a node in the cluster.
    pub fn node(&self, name: &'static str) -> Result<Option<NodeId>, OptionError> {
        let Some(json) = self.get(name, &|| OptionType::Node) else { return Ok(None) };
        let names = &self.scenario.cluster.nodes;
        let index = json.as_str().and_then(|text| names.iter().position(|node| node == text));
        let id = index.map(NodeId::from_index);
        id.map(Some)
            .ok_or_else(|| self.unexpected(name, json, &format!("a node name ({})", names.join(", "))))
    }

    /// Parses a list of node names. Returns an empty list if the option is not set.
    ///
    /// # Errors
    /// Fails if the value is not a list of nodes in the cluster.
    pub fn node_list(&self, name: &'static str) -> Result<Vec<NodeId>, OptionError> {
        let Some(json) = self.get(name, &|| OptionType::Nodes) else { return Ok(Vec::new()) };
        let Json::Array(list) = json else {
            return Err(self.unexpected(name, json, "a list of nodes such as [\"n1\", \"n2\"]"));
        };
        let names = &self.scenario.cluster.nodes;
        list.iter()
            .map(|item| {
                let index = item.as_str().and_then(|text| names.iter().position(|node| node == text));
                index.map(NodeId::from_index).ok_or_else(|| {
                    self.unexpected(name, item, &format!("a node name ({})", names.join(", ")))
                })
            })
            .collect()
    }
}
