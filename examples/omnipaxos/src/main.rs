//! Runs a fault-injection campaign and prints its failures by cause, or shrinks the failure of one seed.

use std::time::Duration;

use anachron::strategy::{Generator, campaign};
use omnipaxos_example::{Config, Kv};

#[allow(clippy::disallowed_methods)] // The determinism lints apply to the replicas, not to this driver.
fn main() -> Result<(), Box<dyn std::error::Error>> {
    let mut arguments: Vec<String> = std::env::args().skip(1).collect();
    let is_chaos = arguments.pop_if(|last| last == "--chaos").is_some();
    let campaign = campaign::<Kv>(Config::default());
    let campaign = campaign.generator(if is_chaos { Generator::Chaos } else { Generator::Full });
    match arguments.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        ["search", seconds] => print!("{}", campaign.time(Duration::from_secs(seconds.parse()?)).run()?),
        ["seeds", count] => print!("{}", campaign.seeds(0..count.parse()?).run()?),
        ["shrink", seed] => campaign.seeds(seed.parse().map(|seed| seed..seed + 1)?).assert(),
        _ => {
            return Err(
                "usage: omnipaxos-example (search SECONDS | seeds COUNT | shrink SEED) [--chaos]".into()
            );
        }
    }
    Ok(())
}
