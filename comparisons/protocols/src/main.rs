//! Searches for each bug of four protocols that are not built in, and prints the seed that finds it.

mod bpaxos;
mod caspaxos;
mod primary_backup;
mod store;
mod zab;

use std::error::Error;
use std::ops::Range;

use anachron::strategy::{
    Campaign, Declared, Failure, Generator, Mode, Quorums, Replica, VirtualDuration, campaign,
};

const USAGE: &str = "usage: protocol-benchmarks [--undeclared] chaos TIMEOUT_MS SEEDS \
                     [original | blind | unseen] [PROTOCOL [BUG | none]]";

/// The flag that withholds the optional declarations of every protocol.
const UNDECLARED: &str = "--undeclared";

/// The name that selects a protocol without a bug.
const NO_BUG: &str = "none";

/// The names of the sets of bugs.
const SETS: [&str; 3] = ["original", "blind", "unseen"];

/// The number of seeds that run before the search for a bug may stop.
const BATCH: u64 = 20;

/// The settings of every protocol.
#[derive(Clone, Copy)]
pub struct Config {
    bug: &'static str,
    timeout: VirtualDuration,
    /// Whether the protocol declares its liveness checks and implements the optional hooks of the safety checks.
    is_declared: bool,
}

impl Config {
    fn has(&self, bug: &str) -> bool {
        self.bug == bug
    }

    /// Returns a share of the timeout, from which all timers are derived.
    fn percent(&self, percent: u64) -> VirtualDuration {
        VirtualDuration(self.timeout.0 / 100 * percent)
    }

    /// Returns the declaration that `size` nodes take part in each read and each update.
    fn quorums(&self, size: usize) -> Quorums {
        if self.is_declared { Quorums::NONE.with_read(size).with_durable(size) } else { Quorums::NONE }
    }
}

struct Protocol {
    name: &'static str,
    /// The bugs of each of the `SETS`.
    bugs: [&'static [&'static str]; SETS.len()],
    campaign: fn(Config) -> Campaign,
}

const PROTOCOLS: [Protocol; 4] = [
    Protocol {
        name: "zab",
        bugs: [zab::BUGS, zab::BLIND_BUGS, zab::UNSEEN_BUGS],
        campaign: |config| declare::<zab::Zab>(config, zab::MODE, zab::DECLARED),
    },
    Protocol {
        name: "caspaxos",
        bugs: [caspaxos::BUGS, caspaxos::BLIND_BUGS, caspaxos::UNSEEN_BUGS],
        campaign: |config| declare::<caspaxos::CasPaxos>(config, caspaxos::MODE, caspaxos::DECLARED),
    },
    Protocol {
        name: "primary-backup",
        bugs: [primary_backup::BUGS, primary_backup::BLIND_BUGS, primary_backup::UNSEEN_BUGS],
        campaign: |config| {
            declare::<primary_backup::PrimaryBackup>(config, primary_backup::MODE, primary_backup::DECLARED)
        },
    },
    Protocol {
        name: "bpaxos",
        bugs: [&[], &[], bpaxos::UNSEEN_BUGS],
        campaign: |config| declare::<bpaxos::BPaxos>(config, bpaxos::MODE, bpaxos::DECLARED),
    },
];

fn declare<R: Replica<Config = Config> + 'static>(
    config: Config,
    mode: Mode,
    declared: Declared,
) -> Campaign {
    let campaign = campaign::<R>(config).mode(mode);
    if config.is_declared { campaign.declare(declared) } else { campaign }
}

struct Search {
    generator: Generator,
    timeout: VirtualDuration,
    seeds: u64,
    is_declared: bool,
}

impl Search {
    fn failures(
        &self,
        protocol: &Protocol,
        bug: &'static str,
        seeds: Range<u64>,
    ) -> Result<Vec<Failure>, Box<dyn Error>> {
        let campaign =
            (protocol.campaign)(Config { bug, timeout: self.timeout, is_declared: self.is_declared });
        Ok(campaign.generator(self.generator).seeds(seeds).run()?.failures)
    }

    /// Returns the first failure with a bug whose seed passes without the bug.
    fn find(&self, protocol: &Protocol, bug: &'static str) -> Result<Option<Failure>, Box<dyn Error>> {
        let mut start = 0;
        while start < self.seeds {
            let end = (2 * start + BATCH).min(self.seeds);
            for failure in self.failures(protocol, bug, start..end)? {
                if self.failures(protocol, NO_BUG, failure.seed..failure.seed + 1)?.is_empty() {
                    return Ok(Some(failure));
                }
            }
            start = end;
        }
        Ok(None)
    }
}

fn main() -> Result<(), Box<dyn Error>> {
    let (flags, arguments): (Vec<String>, Vec<String>) =
        std::env::args().skip(1).partition(|argument| argument == UNDECLARED);
    let [generator, timeout, seeds, filters @ ..] = &arguments[..] else { return Err(USAGE.into()) };
    let generator = Generator::from_name(generator).filter(|generator| generator.is_chaos());
    let search = Search {
        generator: generator.ok_or(USAGE)?,
        timeout: VirtualDuration::millis(timeout.parse()?),
        seeds: seeds.parse()?,
        is_declared: flags.is_empty(),
    };
    let (sets, filters) = match SETS.iter().position(|set| filters.first().is_some_and(|first| first == set))
    {
        Some(set) => (set..set + 1, &filters[1..]),
        None => (0..SETS.len(), filters),
    };
    let is_selected = |index: usize, name: &str| filters.get(index).is_none_or(|filter| filter == name);

    let mut found = [0; SETS.len()];
    let mut total = [0; SETS.len()];
    for protocol in PROTOCOLS.iter().filter(|protocol| is_selected(0, protocol.name)) {
        if filters.get(1).is_some_and(|bug| bug == NO_BUG) {
            let false_alarms = search.failures(protocol, NO_BUG, 0..search.seeds)?;
            println!("{} without a bug: {} failures", protocol.name, false_alarms.len());
            for failure in false_alarms.iter().take(5) {
                println!("  {failure}");
            }
            return Ok(());
        }

        for set in sets.clone() {
            for &bug in protocol.bugs[set].iter().filter(|bug| is_selected(1, bug)) {
                let failure = search.find(protocol, bug)?;
                total[set] += 1;
                found[set] += usize::from(failure.is_some());
                let result = failure.map_or("missed".to_owned(), |failure| {
                    format!("seed {}, {:?}", failure.seed, failure.kind)
                });
                println!("{} {bug}: {result}", protocol.name);
            }
        }
    }
    for set in sets {
        println!("Found {} of {} {} bugs", found[set], total[set], SETS[set]);
    }
    Ok(())
}
