//! What the servers were doing, told from the trace.
//!
//! Why it exists: the proof says *that* no order works, or which one does, from what clients saw. People also ask why the
//! servers did such a thing. For a wrong answer the chain is found by walking backwards from it ([`violation`]); for a
//! correct run it says what was refused ([`cure`]).
//!
//! What it promises: every line is a fact of the trace with its time, at most [`MOST_LINES`] of them. That the facts
//! *caused* the outcome is not proved, so the chain is always labelled as a story.
//!
//! Everything is read from typed data: who sent what to whom, about which operation, carrying which value, and what nodes
//! held. Texts that strategies write are not used.

mod cure;
mod journeys;
mod late;
mod log;
mod teller;
mod violation;

use anachron_checker::Decision;
use anachron_vocabulary::{NodeId, OperationId, VirtualTime};

use crate::timeline::Picture;
pub(crate) use journeys::{Fate, Journey, Journeys};

/// The chain has no more lines than this.
pub const MOST_LINES: usize = 6;

/// A brief chain has no more lines than this.
const BRIEF_LINES: usize = 4;

/// How much a chain says.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Detail {
    /// Omits what the timeline already shows: faults, roles and what each numbered operation does.
    Brief,
    Full,
}

/// One fact of the trace.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct CauseLine {
    /// When it happened, in true time.
    pub at: VirtualTime,
    /// What happened.
    pub text: String,
}

/// How much a fact helps to understand; the most helpful ones are kept.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Weight {
    Answer,
    Acknowledgement,
    /// What a node did not answer, or turned down.
    Refusal,
    Messages,
    /// A request that was carried out more than once.
    Repetition,
    /// A value from an operation that nobody ever heard of again.
    Unheard,
    Leadership,
    Dropped,
    Crash,
    Fault,
    /// An answer that came by way of another node.
    Detour,
    Aside,
}

/// What the chain is built from: the operations that explain a wrong answer, and the nodes that dealt with them.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Involved {
    /// The operation that can't be placed.
    pub wrong: OperationId,
    /// The node that answered it.
    pub node: NodeId,
    /// The operation that it should have known of, and the node that acknowledged that.
    pub missed: Option<(OperationId, NodeId)>,
    /// The operation whose value it returned, and the node that took that.
    pub origin: Option<(OperationId, NodeId)>,
}

/// Which operations and nodes explain the picture's wrong answer. Nothing if the trace does not show who gave it.
pub fn involved(picture: &Picture<'_>) -> Option<Involved> {
    violation::Found::new(picture, &Journeys::new(picture.events)).map(|found| found.involved())
}

/// The chain that ends in the picture's wrong operation, in order of time. Empty if the trace does not show who
/// answered it.
pub fn cause(picture: &Picture<'_>) -> Vec<CauseLine> {
    violation::chain(picture, Detail::Full)
}

/// Returns the cause of a violation, or the requests that a linearizable run rejected or delayed, in order of time.
pub(crate) fn chain(picture: &Picture<'_>, decision: Decision, detail: Detail) -> Vec<CauseLine> {
    match decision {
        Decision::NotLinearizable => violation::chain(picture, detail),
        Decision::Linearizable => cure::chain(picture, detail),
        Decision::Undecided => Vec::new(),
    }
}
