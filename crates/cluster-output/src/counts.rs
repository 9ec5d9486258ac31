//! The names of the counts in a [`Coverage`](crate::Coverage), which are stored in sweep files.

/// The prefix for the faults of one kind.
pub const FAULT: &str = "fault:";
/// The prefix for the successful operations of one kind.
pub const OPERATION: &str = "operation:";
/// The prefix for the runs that declare an assertion.
pub const ASSERTION: &str = "assertion:";
/// The prefix for the runs that reach an assertion.
pub const REACHED: &str = "reached:";
/// The prefix for the occurrences of a known failure.
pub const KNOWN: &str = "known:";
/// The runs that have any known failure.
pub const KNOWN_RUNS: &str = "runs-with-known-failures";
/// The faults that were due only after the test had ended.
pub const MISSED: &str = "missed-faults";
/// The runs whose faults found no leader to target.
pub const LEADERLESS: &str = "runs-without-leader";
/// The crashes that undid unsynced data.
pub const UNSYNCED: &str = "unsynced-crashes";
/// The attempts to corrupt a file.
pub const CORRUPTIONS: &str = "corruptions";
/// The corruptions that damaged a file.
pub const DAMAGES: &str = "damaged-files";
/// The assertion records that could not be read in full.
pub const MALFORMED: &str = "malformed-records";
/// The name of a power loss, after [`FAULT`].
pub const POWER_LOSS: &str = "power-loss";
