//! The raw form of variants.

use std::collections::BTreeMap;
use std::str::FromStr;

use serde::Deserialize;
use serde::de::Deserializer;

use super::{Names, NodeChoice, Scalar};
use crate::json::excerpt;
use crate::quantity::{DurationText, RatioText, number_or_string};
use crate::{Completes, ExpectedLevel, ExpectedVerdict, Fraction, Occurs, Quantity, Strategy};

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Variant {
    pub(crate) name: String,
    pub(crate) title: Option<String>,
    pub(crate) result: Option<String>,
    pub(crate) strategy: Strategy,
    #[serde(default)]
    pub(crate) client_nodes: BTreeMap<String, NodeChoice>,
    pub(crate) operator: Option<Vec<OperatorAction>>,
    pub(crate) seed: Option<u64>,
    pub(crate) expect: Option<Expect>,
    #[allow(dead_code)]
    walkthrough: Option<Walkthrough>,
}

/// Captions for the HTML report. They do not affect a run, so `anachron-analysis` reads them from the file's text.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
#[allow(dead_code)] // Only validated here.
struct Walkthrough {
    fingerprint: String,
    steps: Vec<WalkthroughStep>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
#[allow(dead_code)]
struct WalkthroughStep {
    event: String,
    from: Option<DurationText>,
    caption: String,
    signal: Option<Signal>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
#[allow(dead_code)]
struct Signal {
    from: String,
    label: String,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct OperatorAction {
    pub(crate) at: DurationText,
    pub(crate) send_to: Option<String>,
    pub(crate) promote: Option<String>,
    pub(crate) transfer: Option<String>,
    pub(crate) add_learner: Option<String>,
    pub(crate) add_voter: Option<String>,
    pub(crate) remove: Option<String>,
    pub(crate) voters: Option<Names>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Expect {
    pub(crate) verdict: ExpectedVerdict,
    pub(crate) anomaly: Option<String>,
    pub(crate) holds: Option<Vec<ExpectedLevel>>,
    pub(crate) k_atomicity: Option<u64>,
    pub(crate) converges: Option<bool>,
    pub(crate) progresses: Option<bool>,
    pub(crate) stalls: Option<bool>,
    #[serde(default)]
    pub(crate) retains: Vec<Scalar>,
    #[serde(default)]
    pub(crate) violates: Vec<String>,
    #[serde(default)]
    pub(crate) available: Vec<Available>,
    pub(crate) seeds: Option<Seeds>,
    #[serde(default)]
    pub(crate) metrics: BTreeMap<String, Bounds>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Seeds {
    pub(crate) from: u64,
    pub(crate) to: u64,
    #[serde(default)]
    pub(crate) occurs: Occurs,
    #[serde(default)]
    pub(crate) metrics: BTreeMap<String, Bounds>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Bounds {
    pub(crate) min: Option<QuantityText>,
    pub(crate) max: Option<QuantityText>,
}

/// A bound on a metric, written as a duration or a number: `"20ms"`, `"5%"`, `"1/100"`, `"0.01"` or `"3"`.
pub(crate) struct QuantityText(pub(crate) Quantity);

/// Parses a number with up to six decimal places. A serialized bound may have too many digits for a [`Fraction`].
fn parse_millionths(text: &str) -> Option<u64> {
    let (integer, decimals) = text.split_once('.')?;
    let is_digits = |part: &str| !part.is_empty() && part.bytes().all(|byte| byte.is_ascii_digit());
    if !is_digits(integer) || !is_digits(decimals) || decimals.len() > 6 {
        return None;
    }
    format!("{integer}{decimals:0<6}").parse().ok()
}

/// Parses a percentage with up to four decimal places, and returns it in millionths.
fn parse_percentage(text: &str) -> Option<u64> {
    let number = text.strip_suffix('%')?;
    let point = if number.contains('.') { "" } else { ".0" };
    parse_millionths(&format!("{number}{point}"))
        .filter(|scaled| scaled % 100 == 0)
        .map(|scaled| scaled / 100)
}

impl<'de> Deserialize<'de> for QuantityText {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        number_or_string(deserializer, "a duration or a number such as \"20ms\", 3, \"5%\" or \"1/100\"")
    }
}

impl FromStr for QuantityText {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let quantity = if let Ok(duration) = text.parse::<DurationText>() {
            Some(Quantity::Time(duration.0))
        } else if let Ok(number) = text.parse::<Fraction>() {
            Some(Quantity::Millionths(number.millionths()))
        } else if let Some(millionths) = parse_millionths(text).or_else(|| parse_percentage(text)) {
            Some(Quantity::Millionths(millionths))
        } else {
            text.parse::<RatioText>().ok().filter(|ratio| ratio.0.is_zero()).map(|_| Quantity::Millionths(0))
        };
        let invalid = || {
            format!(
                "expected a duration or a number such as \"20ms\", \"3\", \"5%\" or \"1/100\", found `{}`",
                excerpt(text)
            )
        };
        quantity.map(Self).ok_or_else(invalid)
    }
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Available {
    pub(crate) clients: Option<Names>,
    pub(crate) from: Option<DurationText>,
    pub(crate) by: Option<DurationText>,
    pub(crate) completes: Completes,
}
