//! The strategy's name, options, guarantees and injectable bugs.

use anachron::strategy::description::{
    DataType, Description, FeatureDraw, OptionRow, Promises, Range, Subject, ValueType, needs, option_docs,
};
use anachron::strategy::{BugDoc, Configured, Model, OptionError, Options, Strategy, StrategyEntry};

use crate::{Config, PrimaryBackup, Reads};

/// The table entry for the `primary-backup` strategy.
pub const ENTRY: StrategyEntry = StrategyEntry {
    summary: "the primary orders writes and the backup acknowledges them",
    options: option_docs!(OPTIONS),
    weakenings: || vec![REPLY_AT_PRIMARY, READ_BEFORE_SYNC],
    ..StrategyEntry::new("primary-backup", |options| DESCRIPTION.configure(options, configure))
};

const OPTIONS: &[OptionRow] = &[
    OptionRow::new(
        "reads",
        ValueType::Choice(&["backup", "any"]),
        "whether reads are served only by the backup or by either node",
    )
    .default("backup"),
    OptionRow::new("resend_interval", ValueType::Duration, "how long the primary waits before it resends")
        .default("50ms")
        .drawn_since(1, Range::Millis(20, 50)),
];

static DESCRIPTION: Description = Description::new(ENTRY, OPTIONS, promises)
    .prerequisites(&[&[(&["reads=any", "pb-read-before-sync"], &[needs::READ])]])
    .features(&[FeatureDraw::new(
        "fast resends with a restart",
        &[("resend_interval", Range::Millis(5, 15))],
        &[needs::LOST_MEMORY],
    )])
    .data_type(|_| DataType::Registers)
    .omitted_models(&[Model::KeyValue]);

fn promises(subject: Subject<'_>) -> Promises {
    let mut promises = Promises::state_machine(subject.is("reads", "backup"));
    // A write needs both nodes.
    promises.tolerates_minority = false;
    promises
}

const REPLY_AT_PRIMARY: BugDoc = BugDoc {
    name: "pb-answer-at-primary",
    summary: "The primary acknowledges a write without waiting for the backup.",
    source: "Alsberg and Day 1976, section 4, on one-host resiliency",
};

const READ_BEFORE_SYNC: BugDoc = BugDoc {
    name: "pb-read-before-sync",
    summary: "A read returns a write that has not been synced to disk.",
    source: "this example",
};

fn configure(options: &Options<'_>) -> Result<Box<dyn Strategy>, OptionError> {
    if options.nodes() != 2 {
        return Err(options.error("name", "primary-backup replication requires exactly two nodes"));
    }
    let is_injected = |bug: BugDoc| options.injected_bugs().any(|name| name == bug.name);
    Ok(Box::new(Configured::<PrimaryBackup>(Config {
        reads: options.select("reads", &[("backup", Reads::Backup), ("any", Reads::Any)])?,
        resend_interval: options.value("resend_interval")?,
        initial: options.initial_values(),
        reply_at_primary: is_injected(REPLY_AT_PRIMARY),
        read_before_sync: is_injected(READ_BEFORE_SYNC),
    })))
}
