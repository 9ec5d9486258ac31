//! Reads the captions that a scenario specifies for the walkthrough of a variant.
//!
//! ```json
//! "walkthrough": {
//!   "fingerprint": "abdb44f34aed0817f9e0b499315c5b2b",
//!   "steps": [{ "event": "B returns 5", "from": "60ms", "caption": "B reads 5 from n2." }]
//! }
//! ```
//!
//! Captions describe a single run, so they apply only if the fingerprint matches.

use anachron_page::{Captions, Signal};
use anachron_report::walkthrough::NamedStep;
use anachron_scenario::parse_duration;
use anachron_trace::Fingerprint;
use anachron_vocabulary::VirtualTime;
use serde::Deserialize;

#[derive(Deserialize)]
struct ScenarioFile {
    #[serde(default)]
    variants: Vec<Variant>,
}

#[derive(Deserialize)]
struct Variant {
    name: String,
    walkthrough: Option<Walkthrough>,
}

#[derive(Deserialize)]
struct Walkthrough {
    fingerprint: String,
    steps: Vec<Step>,
}

#[derive(Deserialize)]
struct Step {
    event: String,
    from: Option<String>,
    caption: String,
    signal: Option<RawSignal>,
}

#[derive(Deserialize)]
struct RawSignal {
    from: String,
    label: String,
}

/// Returns the captions for a run of `variant`, or `None` if the scenario file has none for that run.
///
/// Parsing the scenario has already reported any malformed field, with its location.
pub(super) fn read_captions(
    fields: &serde_json::Value,
    variant: &str,
    fingerprint: Fingerprint,
) -> Option<Captions> {
    let file = ScenarioFile::deserialize(fields).ok()?;
    let walkthrough = file.variants.into_iter().find(|entry| entry.name == variant)?.walkthrough?;
    if walkthrough.fingerprint.parse() != Ok(fingerprint) {
        return None;
    }
    let mut captions = Captions::default();
    for (index, Step { event, from, caption, signal }) in walkthrough.steps.into_iter().enumerate() {
        let from = from.map_or(Ok(0), |from| parse_duration(&from).map(|duration| duration.0)).ok()?;
        captions.steps.push(NamedStep::new(event, VirtualTime(from), caption));
        captions.signals.extend(signal.map(|RawSignal { from, label }| Signal { step: index, from, label }));
    }
    Some(captions)
}
