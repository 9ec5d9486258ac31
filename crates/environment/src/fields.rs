//! The fields of a fault in a scenario file. [`Fields`] reads them, and [`Field`] holds a value to write.

use anachron_vocabulary::{Diagnostic, Endpoint, NodeId, Ratio, VirtualDuration};

use crate::{Distribution, UnsyncedTail};

/// A reader for the fields of one fault in a scenario file.
///
/// If a field is missing or invalid, the reader records an error and returns a placeholder value.
pub trait Fields {
    /// Reads a positive duration.
    fn duration(&mut self, field: &'static str) -> VirtualDuration;
    /// Reads a nonzero, signed clock step in nanoseconds.
    fn step(&mut self, field: &'static str) -> i64;
    /// Reads a probability.
    fn probability(&mut self, field: &'static str) -> Ratio;
    /// Reads an integer between `min` and `max`.
    fn number(&mut self, field: &'static str, min: i32, max: i32) -> i32;
    /// Reads a distribution of durations.
    fn distribution(&mut self, field: &'static str) -> Distribution;
    /// Reads a strategy-specific name, which is not validated here. The default implementation returns an
    /// empty string.
    fn word(&mut self, field: &'static str) -> String {
        let _ = field;
        String::new()
    }
    /// Reads a boolean, which defaults to `false`.
    fn flag(&mut self, field: &'static str) -> bool;
    /// Reads the optional `unsynced` field.
    fn unsynced(&mut self) -> Option<UnsyncedTail>;
    /// Declares that this field, instead of `until`, specifies when the fault ends.
    fn ends(&mut self, field: &'static str);
    /// Reads the target nodes from the `nodes` field, or from the fault's value if that lists them directly.
    fn nodes(&mut self) -> Vec<NodeId>;
    /// Returns every node of the cluster. The default implementation returns none.
    fn all_nodes(&self) -> Vec<NodeId> {
        Vec::new()
    }
    /// Like [`nodes`](Self::nodes), but also accepts clients. The default implementation does not.
    fn processes(&mut self) -> Vec<Endpoint> {
        self.nodes().into_iter().map(Endpoint::Node).collect()
    }
    /// Reads the fault's value, which has no named fields, as a list of nodes and clients.
    fn endpoints(&mut self) -> Vec<Endpoint>;
    /// Reads the fault's value, which has no named fields, as groups of nodes and clients.
    fn groups(&mut self) -> Vec<Vec<Endpoint>>;
    /// Reads senders and receivers from `from` and `to`. If the `both_ways` field is true, also returns the
    /// opposite direction.
    fn links(&mut self) -> Vec<(Vec<Endpoint>, Vec<Endpoint>)>;
    /// Records an error in a field, or in the fault's targets if `field` is empty.
    fn wrong(&mut self, field: &'static str, problem: Diagnostic);
}

/// The value of one of a fault's fields, other than its targets.
#[derive(Clone, Copy, PartialEq, Debug)]
pub enum Field<'a> {
    /// Read by [`Fields::duration`].
    Duration(VirtualDuration),
    /// Read by [`Fields::step`].
    Step(i64),
    /// Read by [`Fields::probability`].
    Probability(Ratio),
    /// Read by [`Fields::number`].
    Number(i64),
    /// Read by [`Fields::distribution`].
    Distribution(&'a Distribution),
    /// Read by [`Fields::word`].
    Word(&'a str),
    /// Read by [`Fields::flag`]. Omitted if `false`.
    Flag(bool),
    /// Read by [`Fields::unsynced`]. Omitted if `None`.
    Unsynced(Option<UnsyncedTail>),
}
