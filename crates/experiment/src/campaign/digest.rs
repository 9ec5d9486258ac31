//! Hashes the fingerprints of a campaign's runs.

use anachron_trace::{Fingerprint, FingerprintHasher};

/// A hash of the fingerprints of some runs, in seed order.
#[derive(Clone, Debug, Default)]
pub struct Digest(FingerprintHasher);

impl Digest {
    /// Adds the next run. One that a panic has aborted has no fingerprint.
    pub fn add(&mut self, fingerprint: Option<Fingerprint>) {
        let bytes = fingerprint.map_or(0, |fingerprint| fingerprint.0).to_be_bytes();
        for half in [&bytes[..8], &bytes[8..]] {
            self.0.word(u64::from_be_bytes(half.try_into().expect("eight bytes")));
        }
    }

    /// Returns the hash of the runs so far.
    pub fn fingerprint(&self) -> Fingerprint {
        self.0.fingerprint()
    }
}
