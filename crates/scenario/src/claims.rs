//! Machine-checkable claims about which variants fix a scenario's anomaly and which faults cause it.

use anachron_vocabulary::Diagnostic;
use serde::Deserialize;

use crate::json::{self, excerpt};
use crate::path::Path;
use crate::suggest::choice_hint;
use crate::{Document, Scenario, ScenarioError};

/// The variants that a scenario presents as fixes, and the faults that it presents as causes.
///
/// Claims summarize the scenario's descriptive text and do not affect a run. They are not part of a
/// [`Scenario`], and parsing does not validate the names in them, so a scenario still runs when a fault or a
/// variant is removed from it.
///
/// ```
/// let document = anachron_scenario::Document::from_json(serde_json::json!({"claims": {"fixes": ["raft"]}}));
/// let claims = document.claims().unwrap();
/// assert_eq!(claims.fixes, ["raft"]);
/// assert!(claims.causes.is_empty());
/// ```
#[derive(Clone, PartialEq, Eq, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct Claims {
    /// The names of the variants that are linearizable in every run of the scenario's operations.
    #[serde(default)]
    pub fixes: Vec<String>,
    /// The labels of the faults without which the first variant's anomaly does not occur.
    #[serde(default)]
    pub causes: Vec<String>,
}

/// Returns an error for each claim in `document` that names no variant or fault of its `scenario`.
pub(crate) fn find_unknown_names(document: &Document, scenario: &Scenario) -> Vec<ScenarioError> {
    let Some(claims) = document.claims() else { return Vec::new() };
    let variants: Vec<&str> = scenario.variants.iter().map(|variant| &*variant.name).collect();
    let faults: Vec<&str> = scenario.faults.iter().map(|fault| &*fault.label).collect();

    let mut unknown = Vec::new();
    for (field, names, known, problem) in [
        ("fixes", claims.fixes, variants, "no variant has the name"),
        ("causes", claims.causes, faults, "no fault has the label"),
    ] {
        for (index, name) in names.iter().enumerate().filter(|(_, name)| !known.contains(&name.as_str())) {
            let path = Path::default().field("claims").field(field).index(index);
            let hint = choice_hint(name, known.iter().copied());
            unknown.push((path, Diagnostic::new(format!("{problem} `{}`", excerpt(name))).with_hints(hint)));
        }
    }
    if unknown.is_empty() {
        return Vec::new();
    }

    let text = document.text();
    let Ok(tree) = json::parse(text) else { return Vec::new() };
    let locate = |(path, message)| {
        let (offset, path) = tree.locate(&path);
        ScenarioError::at(text, offset, &path, message)
    };
    unknown.into_iter().map(locate).collect()
}
