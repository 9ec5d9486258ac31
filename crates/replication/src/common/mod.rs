//! Building blocks shared by several strategies.

mod consensus_log;
mod content;
mod disk_id;
mod dotted;
mod encoding;
mod execution;
mod extended;
mod failure_detector;
mod hybrid_clock;
mod injected_bugs;
mod lamport;
mod last_writer_wins;
mod nested;
mod nonce;
mod pending_requests;
mod quorum;
mod read_policy;
mod registers;
mod sessions;
mod settings;
mod siblings;
mod store;
mod timestamps;
mod vectors;
mod version_vector;
mod versions;
pub(crate) mod votes;
pub(crate) mod waits;
mod wall_clock;

pub use consensus_log::{ConsensusLog, MessageId, Submission};
pub use content::Content;
pub use disk_id::DiskId;
pub use dotted::Dotted;
pub use encoding::Encoder;
pub use execution::execute;
pub use extended::{Extended, ExtendedTimer, Extensible};
pub use failure_detector::FailureDetector;
pub use hybrid_clock::{HybridClock, HybridTimestamp};
pub(crate) use injected_bugs::injected_bugs;
pub use lamport::{LamportClock, LamportTimestamp, ReceiveRule};
pub use last_writer_wins::{LastWriterWins, Timestamped};
pub(crate) use nested::delegate;
pub use nested::nested;
pub use nonce::{Nonce, Nonces};
pub use pending_requests::{PendingRequest, PendingRequests};
pub use quorum::{Quorum, majority};
pub(crate) use read_policy::changed_set;
pub use read_policy::{ReadPolicy, elements};
pub use registers::{Registers, StorePolicy};
pub use sessions::{RequestStatus, Sessions};
pub(crate) use settings::Settings;
pub use siblings::{CausalClock, Siblings};
pub use store::Store;
pub use timestamps::{Timestamp, TimestampClock};
pub use vectors::{DottedVersions, VectorVersions, Vectors};
pub use version_vector::{Actor, Causality, Dot, VersionVector};
pub(crate) use versions::audited;
pub use versions::{Actors, VersionOrder, Versioning, VersioningParams, Versions, Write};
pub use wall_clock::{WallClock, WallTimestamp};

/// Returns a 64-bit hash of a value. It is not cryptographic, and is platform-independent except for slices of integers.
pub fn digest<T: std::hash::Hash + ?Sized>(value: &T) -> u64 {
    anachron_node::digest(value)
}
