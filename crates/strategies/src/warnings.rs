//! Warnings about options that are valid but probably unintended.

use anachron_scenario::parse_duration;
use anachron_vocabulary::VirtualDuration;
use serde_json::Value as Json;

use super::{Declared, Purpose, StrategyEntry, find};

/// Returns a warning if a strategy's options probably do not have the intended effect.
///
/// This detects a heartbeat interval that is not shorter than the minimum election or view change timeout.
#[expect(clippy::disallowed_methods)] // the caller has no table
pub fn option_warning(spec: &anachron_scenario::Strategy) -> Option<String> {
    find(&spec.name)?.option_warning(spec)
}

impl StrategyEntry {
    /// Returns both ends of the range that an option or its default gives. They are equal for a single duration.
    pub(super) fn duration_range(
        &self,
        spec: &anachron_scenario::Strategy,
        name: &str,
    ) -> Option<(VirtualDuration, VirtualDuration)> {
        let doc = self.options.iter().find(|option| option.name == name)?;
        let default = || serde_json::from_str(doc.default).unwrap_or_else(|_| Json::from(doc.default));
        let value = spec.options.get(name).cloned().unwrap_or_else(default);
        let end = |index: usize| parse_duration(value.get(index).unwrap_or(&value).as_str()?).ok();
        end(0).zip(end(1))
    }

    /// Like [`option_warning`], for a strategy in any table.
    pub fn option_warning(&self, spec: &anachron_scenario::Strategy) -> Option<String> {
        // A strategy without options need not be configured to find its description.
        if self.options.is_empty() {
            return None;
        }
        self.declared().option_warning(self, spec)
    }
}

impl Declared {
    pub(super) fn option_warning(
        self,
        entry: &StrategyEntry,
        spec: &anachron_scenario::Strategy,
    ) -> Option<String> {
        let shortest = |purpose| {
            let name = self.option_for(purpose)?;
            Some((name, entry.duration_range(spec, name)?.0))
        };
        let (heartbeat_option, heartbeat) = shortest(Purpose::Heartbeat)?;
        let (timeout_option, timeout) =
            shortest(Purpose::ElectionTimeout).or_else(|| shortest(Purpose::ViewChangeTimeout))?;

        (heartbeat >= timeout).then(|| {
            format!(
                "{}: `{heartbeat_option}` ({heartbeat}) is not shorter than `{timeout_option}` ({timeout}), so nodes may \
                 try to replace a healthy leader",
                spec.name
            )
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn warning_for(name: &str, options: &str) -> Option<String> {
        let options = serde_json::from_str(options).expect("the options are valid JSON");
        option_warning(&anachron_scenario::Strategy {
            name: name.to_owned(),
            options,
            weakenings: Vec::new(),
        })
    }

    #[test]
    fn warns_about_slow_heartbeats() {
        for (name, options, should_warn) in [
            ("raft", r#"{"heartbeat_interval": "500ms"}"#, true),
            ("raft", r#"{"heartbeat_interval": "500ms", "election_timeout": ["600ms", "700ms"]}"#, false),
            ("raft", r#"{"election_timeout": "20ms"}"#, true),
            ("raft", "{}", false),
            ("viewstamped", r#"{"heartbeat_interval": "150ms"}"#, true),
            ("multi-paxos", r#"{"election_timeout": ["10ms", "500ms"]}"#, true),
            ("abd", "{}", false),
        ] {
            assert_eq!(warning_for(name, options).is_some(), should_warn, "{name} {options}");
        }
    }
}
