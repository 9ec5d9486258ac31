//! Overrides a field of a scenario, identified by its path.
//!
//! ```
//! use anachron_scenario::Change;
//! use serde_json::json;
//!
//! let change = |path: &str, value: &str| {
//!     let mut scenario = json!({"cluster": {"nodes": 3}, "clients": [{"name": "A", "timeout": "1s"}]});
//!     Change::new(path, value).apply(&mut scenario).unwrap();
//!     scenario
//! };
//! assert_eq!(change("cluster.network.latency", "5ms")["cluster"]["network"], json!({"latency": "5ms"}));
//! assert_eq!(change("clients.A.timeout", "2s")["clients"][0]["timeout"], "2s");
//! assert_eq!(change("clients[0].timeout", "2s")["clients"][0]["timeout"], "2s");
//! assert_eq!(change("clients.*.timeout", "2s")["clients"][0]["timeout"], "2s");
//! ```
//!
//! Missing fields are created. In a fault plan, `every` and `uptime` replace each other, and a path into a distribution replaces
//! any other distribution. The result is not validated; use [`Document::resolve`](crate::Document::resolve)
//! for that.

use std::fmt;

use anachron_vocabulary::Diagnostic;
use serde_json::{Map, Value as Json};

use crate::canonical::{canonical_form, canonicalize_path};
use crate::json::excerpt;
use crate::suggest::join_or;

/// An assignment of a value to a scenario field.
#[derive(Clone, PartialEq, Debug)]
pub struct Change {
    /// The path of the field, in the notation of error messages: `clients[0].timeout`.
    ///
    /// An array element is selected by its index or its `name`, and `*` selects every element. A leading
    /// `strategy`, `seed` or `expect` applies to every variant. The path can also be the name of one of the
    /// scenario's groups of settings, in which case `value` names the setting. An object at the index after the
    /// last element is appended.
    pub path: String,
    /// The new value.
    pub value: Json,
}

impl Change {
    /// Creates a change. `value` is parsed as JSON, or used as a string if it is not valid JSON.
    pub fn new(path: &str, value: &str) -> Self {
        let value = serde_json::from_str(value).unwrap_or_else(|_| Json::String(value.to_owned()));
        Self { path: path.to_owned(), value }
    }

    /// Applies the change to a scenario in JSON form, converting the scenario to canonical form first.
    ///
    /// # Errors
    /// Returns a message if the path or setting cannot be resolved.
    pub fn apply(&self, scenario: &mut Json) -> Result<(), Diagnostic> {
        let group = scenario.get("settings").and_then(|groups| groups.get(&self.path)).cloned();
        let Some(Json::Object(settings)) = group else { return self.set_field(scenario) };
        let chosen = self.value.as_str().and_then(|name| settings.get(name)).and_then(Json::as_object);
        let Some(changes) = chosen else {
            let known = join_or(settings.keys().map(String::as_str));
            return Err(Diagnostic::new(format!("unknown setting {} for `{}`", self.value, self.path))
                .with_hint(format!("expected {known}")));
        };
        changes.iter().try_for_each(|(path, value)| {
            Self { path: path.clone(), value: value.clone() }.set_field(scenario)
        })
    }

    /// Returns whether this sets one field of `scenario`, to a value that cannot be or contain a shorthand or an earlier name.
    pub(crate) fn keeps_canonical_form(&self, scenario: &Json) -> bool {
        let is_scalar = !self.value.is_object() && !self.value.is_array();
        let section = self.path.split(['.', '[']).next().unwrap_or_default();
        let is_plain = matches!(section, "cluster" | "duration" | "fault_plan" | "model" | "recovery")
            || section == "clients" && is_scalar;
        is_plain && scenario["settings"][&self.path].is_null()
    }

    fn set_field(&self, scenario: &mut Json) -> Result<(), Diagnostic> {
        if let Some(canonical) = canonical_form(scenario) {
            *scenario = canonical;
        }
        self.apply_to_canonical(scenario)
    }

    /// Sets a field of a scenario that is already in canonical form.
    ///
    /// # Errors
    /// Returns a message if the path cannot be resolved.
    pub fn apply_to_canonical(&self, scenario: &mut Json) -> Result<(), Diagnostic> {
        let dotted = self.path.replace('[', ".").replace(']', "");
        let mut segments: Vec<&str> = dotted.split('.').collect();
        if segments.iter().any(|segment| segment.is_empty()) {
            return Err(Diagnostic::new(format!("invalid path `{}`", excerpt(&self.path)))
                .with_hint("separate field names with dots, as in `cluster.network.latency`"));
        }
        canonicalize_path(&mut segments);
        remove_alternative(scenario, &segments);
        set(scenario, &segments, &self.value)
    }
}

/// Formats the change as `cluster.network.latency=5ms`.
impl fmt::Display for Change {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.value {
            // Omit the quotes unless the string would then parse as another JSON value.
            Json::String(text) if serde_json::from_str::<Json>(text).is_err() => {
                write!(f, "{}={text}", self.path)
            }
            value => write!(f, "{}={value}", self.path),
        }
    }
}

/// Removes the field of a random fault that a change at this path replaces: the other way to state its interval, or another form of
/// one of its times.
fn remove_alternative(scenario: &mut Json, segments: &[&str]) {
    let ["fault_plan", group, kind, field @ ("every" | "uptime" | "lasting"), rest @ ..] = segments else {
        return;
    };
    let entry = ["fault_plan", group, kind].iter().try_fold(scenario, |parent, name| parent.get_mut(name));
    let Some(Json::Object(entry)) = entry else { return };

    let is_other_interval = |name: &str| matches!((*field, name), ("every", "uptime") | ("uptime", "every"));
    let is_other_form = |time: &Json| rest.first().is_some_and(|form| time.get(form).is_none());
    entry.retain(|name, time| !(is_other_interval(name) || name == field && is_other_form(time)));
}

fn set(target: &mut Json, segments: &[&str], value: &Json) -> Result<(), Diagnostic> {
    let Some((&segment, rest)) = segments.split_first() else {
        *target = value.clone();
        return Ok(());
    };
    match target {
        Json::Object(fields) => {
            // Create missing intermediate fields as empty objects.
            let field = fields.entry(segment).or_insert_with(|| Json::Object(Map::new()));
            set(field, rest, value)
        }
        Json::Array(items) if segment == "*" => items.iter_mut().try_for_each(|item| set(item, rest, value)),
        Json::Array(items) if rest.is_empty() && value.is_object() && segment.parse() == Ok(items.len()) => {
            items.push(value.clone());
            Ok(())
        }
        Json::Array(items) => {
            let has_name = |item: &Json| item.get("name").and_then(Json::as_str) == Some(segment);
            let index = items.iter().position(has_name).or_else(|| segment.parse().ok());
            if let Some(item) = index.and_then(|index| items.get_mut(index)) {
                return set(item, rest, value);
            }
            let names: Vec<&str> = items.iter().filter_map(|item| item.get("name")?.as_str()).collect();
            let hint = match (names.is_empty(), items.len()) {
                (false, _) => format!("expected {}, or `*` for all", join_or(names)),
                (true, 0) => "the array is empty".to_owned(),
                (true, length) => format!("expected an index below {length}, or `*` for all"),
            };
            Err(Diagnostic::new(format!("array element `{}` not found", excerpt(segment))).with_hint(hint))
        }
        other => Err(format!("cannot set field `{}`: {other} is not an object", excerpt(segment)).into()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SCENARIO: &str = r#"{"cluster":{"latency":"1ms"},"variants":[{"name":"a","strategy":{"name":"raft"}},{"name":"b","strategy":{"name":"abd"}}]}"#;

    fn changed(path: &str, value: &str) -> Result<String, String> {
        applied(SCENARIO, path, value)
    }

    fn applied(scenario: &str, path: &str, value: &str) -> Result<String, String> {
        let mut file: Json = serde_json::from_str(scenario).expect("JSON");
        Change::new(path, value).apply(&mut file).map_err(|error| error.to_string())?;
        Ok(file.to_string())
    }

    #[test]
    fn value_is_json_or_unquoted_string() {
        assert!(changed("cluster.nodes", "5").is_ok_and(|text| text.contains(r#""nodes":5"#)));
        let uniform = r#"{"uniform":{"low":"1ms","high":"2ms"}}"#;
        assert!(changed("cluster.latency", uniform).is_ok_and(|text| text.contains(uniform)));
        for assignment in ["x=5ms", "x=5", "x=\"5\"", "x=[1,2]"] {
            let (path, value) = assignment.split_once('=').expect("a path and a value");
            assert_eq!(Change::new(path, value).to_string(), assignment);
        }
    }

    #[test]
    fn strategy_path_applies_to_every_variant() {
        let all = changed("strategy.options.n", "2").expect("both have a strategy");
        assert_eq!(all.matches(r#""options":{"n":2}"#).count(), 2);
        let only_b = changed("variants.b.strategy.options.n", "2").expect("there is a variant b");
        assert!(only_b.contains(r#""abd","options":{"n":2}"#) && only_b.matches("options").count() == 1);
    }

    #[test]
    fn named_setting_changes_all_its_fields() {
        let scenario = r#"{"a":1,"b":2,"settings":{"pace":{"slow":{"a":10,"b":20},"fast":{"a":0}}}}"#;
        let with = |value: &str| applied(scenario, "pace", value);
        assert!(with("slow").is_ok_and(|text| text.starts_with(r#"{"a":10,"b":20,"#)));
        assert!(with("fast").is_ok_and(|text| text.starts_with(r#"{"a":0,"b":2,"#)));
        let message = "unknown setting \"odd\" for `pace`\nhint: expected `slow` or `fast`";
        assert_eq!(with("odd"), Err(message.to_owned()));
    }

    #[test]
    fn a_time_of_a_random_fault_replaces_its_alternative() {
        let plan = |entry: &str| format!(r#"{{"fault_plan":{{"kinds":{{"crash":{{{entry}}}}}}}}}"#);
        for (before, path, after) in [
            (r#""every":"1s""#, "uptime", r#""uptime":"2s""#),
            (r#""uptime":"1s""#, "every", r#""every":"2s""#),
            (r#""every":"1s""#, "lasting", r#""every":"1s","lasting":"2s""#),
            (r#""lasting":"1s""#, "lasting.constant", r#""lasting":{"constant":"2s"}"#),
            (
                r#""lasting":{"constant":"1s"}"#,
                "lasting.exponential.mean",
                r#""lasting":{"exponential":{"mean":"2s"}}"#,
            ),
            (
                r#""every":{"uniform":{"low":"1s"}}"#,
                "every.uniform.high",
                r#""every":{"uniform":{"low":"1s","high":"2s"}}"#,
            ),
        ] {
            assert_eq!(
                applied(&plan(before), &format!("fault_plan.kinds.crash.{path}"), "2s"),
                Ok(plan(after))
            );
        }
    }

    #[test]
    fn rejects_invalid_paths() {
        for (path, message) in [
            ("variants.c.seed", "array element `c` not found\nhint: expected `a` or `b`, or `*` for all"),
            ("variants.9.seed", "array element `9` not found\nhint: expected `a` or `b`, or `*` for all"),
            ("cluster.latency.mean", "cannot set field `mean`: \"1ms\" is not an object"),
            (
                "cluster..nodes",
                "invalid path `cluster..nodes`\nhint: separate field names with dots, as in `cluster.network.latency`",
            ),
            ("", "invalid path ``\nhint: separate field names with dots, as in `cluster.network.latency`"),
        ] {
            assert_eq!(changed(path, "1"), Err(message.to_owned()));
        }
    }
}
