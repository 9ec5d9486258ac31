//! The raw form of a latency: `"2ms"`, or an object that names a distribution.

use anachron_environment::Distribution;
use serde::Deserialize;
use serde::de::{self, MapAccess};

use super::unions::{expect_end, only_key};
use crate::Fraction;
use crate::json::union::{Union, deserialize_unions};
use crate::quantity::DurationText;

/// A distribution, deserialized from a string or an object.
#[derive(Clone, PartialEq, Debug)]
pub(crate) struct LatencyText(pub(crate) Distribution);

#[derive(Deserialize)]
#[serde(rename_all = "kebab-case")]
enum Kind {
    Constant,
    Uniform,
    Exponential,
    LogNormal,
    Pareto,
    Empirical,
    Mixture,
    Shifted,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Uniform {
    low: DurationText,
    high: DurationText,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Exponential {
    mean: DurationText,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct LogNormal {
    median: DurationText,
    sigma: Fraction,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Pareto {
    minimum: DurationText,
    shape: Fraction,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct MixtureComponent {
    weight: u32,
    latency: LatencyText,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Shifted {
    by: DurationText,
    latency: LatencyText,
}

deserialize_unions!(LatencyText);

impl Union for LatencyText {
    const EXPECTED: &'static str = "a duration such as \"2ms\", or a distribution such as {\"uniform\": {\"low\": \"1ms\", \"high\": \"3ms\"}}";

    fn from_text<E: de::Error>(text: &str) -> Result<Self, E> {
        DurationText::from_text(text).map(|duration| Self(Distribution::Constant(duration.0)))
    }

    fn from_object<'de, A: MapAccess<'de>>(mut map: A) -> Result<Self, A::Error> {
        let latency = match only_key(&mut map)? {
            Kind::Constant => Distribution::Constant(map.next_value::<DurationText>()?.0),
            Kind::Uniform => {
                let Uniform { low, high } = map.next_value()?;
                Distribution::Uniform { low: low.0, high: high.0 }
            }
            Kind::Exponential => Distribution::Exponential { mean: map.next_value::<Exponential>()?.mean.0 },
            Kind::LogNormal => {
                let LogNormal { median, sigma } = map.next_value()?;
                Distribution::LogNormal { median: median.0, sigma: sigma.as_f64() }
            }
            Kind::Pareto => {
                let Pareto { minimum, shape } = map.next_value()?;
                Distribution::Pareto { minimum: minimum.0, shape: shape.as_f64() }
            }
            Kind::Empirical => {
                let values: Vec<DurationText> = map.next_value()?;
                Distribution::Empirical(values.into_iter().map(|value| value.0).collect())
            }
            Kind::Mixture => {
                let parts: Vec<MixtureComponent> = map.next_value()?;
                Distribution::Mixture(parts.into_iter().map(|part| (part.weight, part.latency.0)).collect())
            }
            Kind::Shifted => {
                let Shifted { by, latency } = map.next_value()?;
                Distribution::Shifted { by: by.0, rest: Box::new(latency.0) }
            }
        };
        expect_end(&mut map)?;
        Ok(Self(latency))
    }
}
