//! What the test and the command line know about the strategy: its name, its options and its promises.

use anachron::strategy::description::{
    Description, OptionRow, Promises, Purpose, Range, Situation, Subject, ValueType, option_docs,
};
use anachron::strategy::{Configured, Mode, OptionError, Options, RequiredLinks, Strategy, StrategyEntry};

use super::replica::{Config, Store};

pub(crate) const ENTRY: StrategyEntry = StrategyEntry {
    options: option_docs!(OPTIONS),
    // A protocol with failover sets `goes_on` to `RequiredLinks::Majority`.
    modes: &[Mode { name: "my-strategy", goes_on: Some(RequiredLinks::All), ..Mode::BASE }],
    ..StrategyEntry::new("my-strategy", |options| DESCRIPTION.configure(options, configure))
};

/// `--set strategy.options.poll_interval=10ms` sets this option, and a search draws it from the range.
const OPTIONS: &[OptionRow] =
    &[OptionRow::new("poll_interval", ValueType::Duration, "the time between polls")
        .default("50ms")
        .drawn_since(1, Range::Millis(10, 50))
        .purpose(Purpose::Heartbeat)];

/// A search says so if none of its runs reaches one of the situations.
pub(crate) static DESCRIPTION: Description =
    Description::new(ENTRY, OPTIONS, promises).situations(&[Situation::UNSYNCED_RESTART]);

/// Returns what a search checks. With failover, use `with_elections(subject.nodes(), true)` instead of the assignment.
/// Pass `false` if a node with faulty links can disrupt the leader.
fn promises(_subject: Subject<'_>) -> Promises {
    let mut promises = Promises::state_machine(true);
    promises.tolerates_minority = false;
    promises
}

fn configure(options: &Options<'_>) -> Result<Box<dyn Strategy>, OptionError> {
    let config = Config { poll_interval: options.value("poll_interval")?, initial: options.initial_values() };
    Ok(Box::new(Configured::<Store>(config)))
}
