//! The strategy by name: what a scenario file may say to it.

use anachron_experiment::strategy::{
    Configured, OptionDoc, OptionError, Options, Strategy, StrategyEntry, WeakeningDoc,
};
use anachron_vocabulary::VirtualDuration;

use crate::primary_backup::{Config, PrimaryBackup, Reads};

/// Every strategy that this program can run.
pub(crate) static STRATEGIES: [StrategyEntry; 1] = [StrategyEntry {
    name: "primary-backup",
    family: "primary-backup",
    summary: "the primary orders writes and the backup acknowledges them",
    options: &[
        OptionDoc {
            name: "reads",
            values: "\"backup\" or \"any\"",
            default: "backup",
            meaning: "whether reads are served only by the backup or by either node",
        },
        OptionDoc {
            name: "resend_interval",
            values: "a duration",
            default: "50ms",
            meaning: "how long the primary waits before it resends unacknowledged writes",
        },
    ],
    // What the campaign and the tables of Anachron's own strategies are made of.
    modes: &[],
    weakenings,
    configure,
}];

const ANSWERS_TOO_SOON: &str = "pb-answer-at-primary";
const READS_BEFORE_SYNC: &str = "pb-read-before-sync";

fn weakenings() -> Vec<WeakeningDoc> {
    vec![
        WeakeningDoc {
            name: ANSWERS_TOO_SOON,
            summary: "The primary acknowledges a write without waiting for the backup.",
            source: "Alsberg and Day 1976, section 4, on one-host resiliency",
        },
        WeakeningDoc {
            name: READS_BEFORE_SYNC,
            summary: "A read returns a write that has not been synced to disk.",
            source: "this example",
        },
    ]
}

fn configure(options: &Options<'_>) -> Result<Box<dyn Strategy>, OptionError> {
    if options.nodes() != 2 {
        return Err(options.wrong("name", "primary-backup replication requires exactly two nodes"));
    }
    let weak = |name: &str| options.weakenings().any(|on| on == name);
    Ok(Box::new(Configured::<PrimaryBackup>(Config {
        reads: options.choice("reads", &[("backup", Reads::Backup), ("any", Reads::Any)], Reads::Backup)?,
        resend_interval: options.duration("resend_interval", VirtualDuration::millis(50))?,
        initial: options.initial_values(),
        answers_too_soon: weak(ANSWERS_TOO_SOON),
        reads_before_sync: weak(READS_BEFORE_SYNC),
    })))
}
