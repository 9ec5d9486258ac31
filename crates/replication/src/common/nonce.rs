//! Nonces that are unique across a node's restarts, without relying on a disk or a clock.
//!
//! ```
//! use anachron_node::Random;
//! use anachron_replication::common::Nonces;
//!
//! let mut nonces = Nonces::new(&mut Random::new(1, 0));
//! let first = nonces.fresh();
//! assert!(first < nonces.fresh());
//! // After a restart, a response to the old request cannot match a new request.
//! let mut nonces = Nonces::new(&mut Random::new(1, 1));
//! assert_ne!(first, nonces.fresh());
//! ```
//!
//! Nodes use nonces to identify requests, attempts and disks. A node that reused an ID could match a delayed
//! response to a new request. For example, a response from before a crash could confirm a read, or an earlier
//! attempt's compare-and-set could grant a lock.
//!
//! Each incarnation starts at a number sampled from the node's random stream and counts up. Nonces increase
//! within an incarnation, but are unordered across incarnations.
//!
//! The alternatives have drawbacks:
//! - *An in-memory counter* is reset by a crash.
//! - *A clock* may not advance across a restart, or may be reset at each boot.
//! - *A boot counter on disk* costs a sync before each incarnation's first message. It is reset when the disk
//!   is lost, and a diskless node would need a disk just for this.
//!
//! Two incarnations that each use `m` nonces collide with a probability of about `m / 2^61`.

use std::fmt;

use anachron_node::Random;
use anachron_vocabulary::Value;

/// A number used once (Needham and Schroeder, *Using Encryption for Authentication in Large Networks of Computers*, CACM 1978).
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Nonce(u64);

impl Nonce {
    /// Returns the nonce as an integer below 2^63.
    pub const fn number(self) -> u64 {
        self.0
    }
}

/// Formats as the last four hexadecimal digits (`~3fa0`), which is usually enough to distinguish the nonces
/// in a trace.
impl fmt::Debug for Nonce {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "~{:04x}", self.0 & 0xFFFF)
    }
}

impl From<Nonce> for i64 {
    fn from(nonce: Nonce) -> Self {
        Self::try_from(nonce.0).expect("a nonce has 63 bits")
    }
}

impl From<Nonce> for Value {
    fn from(nonce: Nonce) -> Self {
        Self::Integer(nonce.into())
    }
}

/// The nonce generator of one incarnation of a node.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Nonces {
    last: u64,
}

impl Nonces {
    /// Creates a generator at boot from the node's random stream.
    pub fn new(random: &mut Random) -> Self {
        // Start with 62 random bits, so that counting up never overflows 63 bits.
        Self { last: random.bits() >> 2 }
    }

    /// Returns the next nonce. It is unique within this incarnation, and almost certainly across restarts.
    pub fn fresh(&mut self) -> Nonce {
        self.last += 1;
        Nonce(self.last)
    }
}
