//! Caption templates, such as `C reads {C#1}`.
//!
//! Captions are written before the scenario runs, so anything that depends on the strategy or the seed is a
//! [`Placeholder`].

use crate::{ClientId, NodeId, VirtualTime};

/// A segment of a caption template.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum CaptionSegment {
    /// Literal text.
    Text(String),
    /// A placeholder that is filled in from the run.
    Blank(Placeholder),
}

/// A value in a caption that is filled in from the run.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Placeholder {
    /// A property of a client's operation.
    Operation {
        /// The client.
        client: ClientId,
        /// The operation's position among that client's operations, starting at 1.
        number: usize,
        /// The property to insert.
        fact: OperationFact,
    },
    /// The values that a node stores at a given time, for all keys.
    Holds {
        /// The node.
        node: NodeId,
        /// The time.
        at: VirtualTime,
    },
    /// The leader at a given time. If there are several, the one with the highest term.
    Leader {
        /// The time.
        at: VirtualTime,
    },
}

/// A property of an operation that a caption can refer to.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum OperationFact {
    /// The result: the value that a read returned, or whether a write was acknowledged.
    Answer,
    /// The time of the response.
    When,
    /// The latency.
    Took,
    /// The node that responded.
    By,
    /// The timestamp or version vector of the value written. Only a write has one.
    Stamp,
}

impl OperationFact {
    /// The keyword that selects each property in a placeholder. [`Answer`](Self::Answer) has none, because it
    /// is the default.
    pub const WORDS: [(&'static str, Self); 4] =
        [("when", Self::When), ("took", Self::Took), ("by", Self::By), ("stamp", Self::Stamp)];
}
