//! The `--chaos` flag, shared by `run`, `sweep`, `shrink` and `campaign`.

use anachron::runs::Fingerprint;
use anachron::scenarios::{CHAOS_VERSION, Error, Source};
use anachron::strategy::Generator;
use clap::Args;

/// The value of `--chaos` without a version.
const CURRENT: &str = "current";

/// Whether the seed draws the scenario.
#[derive(Args, Debug, Default)]
pub(crate) struct ChaosArg {
    /// Draw everything that you do not name from the seed
    ///
    /// That includes the delays, faults, workload, retries, membership and strategy options. Each run is also checked against
    /// everything that its configuration promises. Without a version, the flag means version 3, also in later releases.
    #[arg(long, value_name = "VERSION", num_args = 0..=1, require_equals = true, default_missing_value = CURRENT, value_parser = parse_version)]
    chaos: Option<Version>,
    /// The fingerprint of the run that is replayed.
    #[arg(skip)]
    replayed: Option<Fingerprint>,
}

#[derive(Clone, Copy, Debug)]
enum Version {
    /// That of a saved sweep, or else 3.
    Any,
    Numbered(u32),
}

fn parse_version(text: &str) -> Result<Version, String> {
    match text.parse() {
        _ if text == CURRENT => Ok(Version::Any),
        Ok(number) if Generator::of_chaos_version(number).is_some() => Ok(Version::Numbered(number)),
        _ => Err(format!(
            "this build has only versions 1 to {CHAOS_VERSION}; replay a run with the release that found it"
        )),
    }
}

impl ChaosArg {
    /// Returns the flag of a saved sweep, which is unset without a version.
    pub(crate) fn of_version(version: Option<u32>) -> Self {
        Self { chaos: version.map(Version::Numbered), replayed: None }
    }

    /// Returns the flag of a command that has this `--expect-run`.
    pub(crate) fn replaying(&self, replayed: Option<Fingerprint>) -> Self {
        Self { chaos: self.chaos, replayed }
    }

    pub(crate) fn is_set(&self) -> bool {
        self.chaos.is_some()
    }

    /// Returns the version that the flag names, if it names one.
    pub(crate) fn version(&self) -> Option<u32> {
        match self.chaos? {
            Version::Any => None,
            Version::Numbered(number) => Some(number),
        }
    }

    /// Returns the generator, if the flag is set. Without a version, that is the one of a `saved` chaos campaign.
    pub(crate) fn generator(&self, saved: Option<Generator>) -> Option<Generator> {
        match self.chaos? {
            Version::Any => saved.filter(|generator| generator.is_chaos()).or(Some(Generator::Chaos)),
            Version::Numbered(number) => Generator::of_chaos_version(number),
        }
    }

    /// Makes a scenario draw with the version that the flag names, if it names one.
    pub(crate) fn pin(&self, source: &mut Source) -> Result<(), Error> {
        self.version().map_or(Ok(()), |number| source.set_chaos_version(number))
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
        match self.replayed {
            Some(run) => source.with_chaos_of_run(variant, seed, run),
            None => source.with_chaos(variant, seed),
        }
    }
}
