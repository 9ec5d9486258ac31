//! The `--chaos` flag, shared by `run`, `sweep`, `shrink` and `campaign`.

use anachron::scenarios::{Error, MissingGenerator, Source};
use anachron::strategy::Generator;
use clap::Args;

/// Whether the seed draws the scenario.
#[derive(Args, Debug, Default)]
pub(crate) struct ChaosArg {
    /// Draw everything that you do not name from the seed
    ///
    /// That includes the delays, faults, workload, retries, membership and strategy options. Each run is also checked against
    /// everything that its configuration promises. `--chaos=3` means the same.
    #[arg(long, value_name = "VERSION", num_args = 0..=1, require_equals = true, default_missing_value = "3", value_parser = parse_version)]
    chaos: Option<Generator>,
}

fn parse_version(text: &str) -> Result<Generator, MissingGenerator> {
    MissingGenerator::find(&format!("chaos{text}"))
}

impl ChaosArg {
    pub(crate) const SET: Self = Self { chaos: Some(Generator::Chaos) };

    pub(crate) fn new(is_set: bool) -> Self {
        Self { chaos: is_set.then_some(Generator::Chaos) }
    }

    pub(crate) fn is_set(&self) -> bool {
        self.chaos.is_some()
    }

    /// Returns the generator, if the flag is set.
    pub(crate) fn generator(&self) -> Option<Generator> {
        self.chaos
    }

    /// Returns the scenario of a single run.
    pub(crate) fn apply(
        &self,
        source: Source,
        variant: Option<&str>,
        seed: Option<u64>,
    ) -> Result<Source, Error> {
        if !self.is_set() {
            return Ok(source);
        }
        let variant = source.variant(variant)?;
        let seed = seed.unwrap_or(variant.seed);
        source.with_chaos(variant, seed)
    }
}
