//! Implements [`Fields`] for a fault in a scenario file.
//!
//! `anachron_environment` defines which fields each type of fault has and requests them one by one. This module
//! decodes and validates them, and rejects any field that was not requested.

use anachron_environment::{Distribution, Fields, UnsyncedTail};
use anachron_vocabulary::{Diagnostic, Endpoint, NodeId, Ratio, VirtualDuration};
use serde::de::DeserializeOwned;

use super::cluster::{any_link, no_link};
use super::context::Context;
use super::latency;
use super::names::{Names, REST, with_paths};
use crate::json::{self, Kind, Node};
use crate::path::Path;
use crate::quantity::{DurationText, RatioText, SignedDurationText};
use crate::raw::{self, Keyword, LatencyText};

/// Reads a JSON value field by field.
pub(crate) struct FieldReader<'a, 'c> {
    pub(crate) cx: &'a mut Context<'c>,
    names: &'a Names,
    path: Path,
    node: &'c Node,
    requested: Vec<&'static str>,
    /// The name of the field that holds the fault's end time, if this type of fault has one.
    end_field: Option<&'static str>,
}

impl<'a, 'c> FieldReader<'a, 'c> {
    pub(crate) fn new(cx: &'a mut Context<'c>, names: &'a Names, path: Path, node: &'c Node) -> Self {
        Self { cx, names, path, node, requested: Vec::new(), end_field: None }
    }

    /// Decodes a field. Returns `None` if it is absent or invalid.
    pub(crate) fn optional<T: DeserializeOwned>(&mut self, field: &'static str) -> Option<T> {
        let node = self.optional_node(field)?;
        try_decode(self.cx, &self.path.field(field), node)
    }

    /// Returns a field without decoding it.
    pub(crate) fn optional_node(&mut self, field: &'static str) -> Option<&'c Node> {
        self.requested.push(field);
        self.node.field(field)
    }

    /// Like [`optional`](Self::optional), but records an error if the field is absent.
    pub(crate) fn required<T: DeserializeOwned>(&mut self, field: &'static str) -> Option<T> {
        self.required_node(field)?;
        self.optional(field)
    }

    /// Returns a field without decoding it, and records an error if it is absent.
    pub(crate) fn required_node(&mut self, field: &'static str) -> Option<&'c Node> {
        let node = self.optional_node(field);
        if node.is_none() {
            self.cx.schema_error(&self.path, format!("missing field `{field}`"));
        }
        node
    }

    /// Reports the fields that were never requested. Returns the name of the end-time field, if any.
    pub(crate) fn finish(self) -> Option<&'static str> {
        let Kind::Object(members) = &self.node.kind else { return self.end_field };
        if self.requested.is_empty() {
            return self.end_field; // The value was decoded as a whole, not by field.
        }
        let mut known = self.requested;
        anachron_sorted::ascending(&mut known);
        known.dedup();
        for member in members.iter().filter(|member| !known.contains(&&*member.key)) {
            self.cx.unknown_field(&self.path, member, &known);
        }
        self.end_field
    }

    /// Decodes the names in the `nodes` field, or in the value itself.
    fn target_names(&mut self) -> (Path, Option<raw::Names>) {
        if matches!(self.node.kind, Kind::Object(_)) {
            (self.path.field("nodes"), self.required("nodes"))
        } else {
            (self.path.clone(), try_decode(self.cx, &self.path, self.node))
        }
    }

    fn endpoints_in(&mut self, field: &'static str) -> Vec<Endpoint> {
        let Some(names) = self.required::<raw::Names>(field) else { return Vec::new() };
        let path = self.path.field(field);
        self.names.endpoints(self.cx, &path, with_paths(&path, &names))
    }
}

/// Makes a partition's group consist of the nodes that are in no other group, in order, followed by its clients.
pub(crate) fn fill_with_rest(
    groups: &mut [Vec<Endpoint>],
    index: usize,
    nodes: impl IntoIterator<Item = NodeId>,
) {
    groups[index].retain(|member| matches!(member, Endpoint::Client(_)));
    let taken = groups.concat();
    groups[index].splice(0..0, nodes.into_iter().map(Endpoint::Node).filter(|node| !taken.contains(node)));
}

/// Decodes a value, or records the error and returns `None`.
pub(crate) fn try_decode<T: DeserializeOwned>(cx: &mut Context<'_>, path: &Path, node: &Node) -> Option<T> {
    json::decode(node).map_err(|error| cx.decode_error(path, error)).ok()
}

impl Fields for FieldReader<'_, '_> {
    fn duration(&mut self, field: &'static str) -> VirtualDuration {
        let Some(DurationText(duration)) = self.required(field) else { return VirtualDuration::nanos(1) };
        self.cx.check_positive(&self.path.field(field), duration);
        duration
    }

    fn step(&mut self, field: &'static str) -> i64 {
        let Some(SignedDurationText(step)) = self.required(field) else { return 1 };
        if step == 0 {
            self.wrong(field, "a clock step must not be zero".into());
        }
        step
    }

    fn probability(&mut self, field: &'static str) -> Ratio {
        self.required(field).map_or(Ratio::ONE, |RatioText(ratio)| ratio)
    }

    fn number(&mut self, field: &'static str, min: i32, max: i32) -> i32 {
        let Some(number) = self.required(field) else { return max };
        self.cx.check_range(&self.path.field(field), number, min, max);
        number
    }

    fn distribution(&mut self, field: &'static str) -> Distribution {
        let Some(LatencyText(distribution)) = self.required(field) else { return Distribution::ZERO };
        latency::validate(self.cx, &self.path.field(field), &distribution);
        distribution
    }

    fn word(&mut self, field: &'static str) -> String {
        let word: String = self.required(field).unwrap_or_default();
        self.cx.check_not_blank(&self.path.field(field), &word);
        word
    }

    fn flag(&mut self, field: &'static str) -> bool {
        self.optional(field).unwrap_or(false)
    }

    fn unsynced(&mut self) -> Option<UnsyncedTail> {
        self.optional("unsynced").map(|Keyword(unsynced)| unsynced)
    }

    fn ends(&mut self, field: &'static str) {
        self.requested.push(field);
        self.end_field = Some(field);
    }

    fn nodes(&mut self) -> Vec<NodeId> {
        let (path, names) = self.target_names();
        names.map_or_else(Vec::new, |names| self.names.nodes(self.cx, &path, &names))
    }

    fn all_nodes(&self) -> Vec<NodeId> {
        self.names.all_nodes()
    }

    fn processes(&mut self) -> Vec<Endpoint> {
        let (path, Some(names)) = self.target_names() else { return Vec::new() };
        let clients: Vec<Endpoint> =
            names.names.iter().flat_map(|name| self.names.only_clients(name)).copied().collect();
        if clients.is_empty() {
            return self.names.nodes(self.cx, &path, &names).into_iter().map(Endpoint::Node).collect();
        }
        let mut targets = self.names.endpoints(self.cx, &path, with_paths(&path, &names));
        // A region stands for its nodes, as it does without clients in the list.
        targets.retain(|target| matches!(target, Endpoint::Node(_)) || clients.contains(target));
        targets
    }

    fn links(&mut self) -> Vec<(Vec<Endpoint>, Vec<Endpoint>)> {
        let (from, to) = (self.endpoints_in("from"), self.endpoints_in("to"));
        if !any_link(&from, &to) && !from.is_empty() && !to.is_empty() {
            self.cx.error(&self.path, no_link());
        }
        let mut links = vec![(from.clone(), to.clone())];
        if self.flag("both_ways") {
            links.push((to, from));
        }
        links
    }

    fn groups(&mut self) -> Vec<Vec<Endpoint>> {
        let Some(raw) = try_decode::<Vec<Vec<String>>>(self.cx, &self.path, self.node) else {
            return Vec::new();
        };
        if raw.len() < 2 {
            let message = "a partition requires at least two groups";
            self.cx.schema_error(&self.path, message);
        }
        let mut groups: Vec<Vec<Endpoint>> = Vec::new();
        let is_rest = |name: &str| name == REST && !self.names.contains(REST);
        for (index, names) in raw.iter().enumerate() {
            let path = self.path.index(index);
            let named = names.iter().enumerate().map(|(position, name)| (path.index(position), &**name));
            let mut group = match &names[..] {
                [name] if is_rest(name) => Vec::new(),
                _ => self.names.endpoints(self.cx, &path, named.filter(|(_, name)| !is_rest(name))),
            };
            let listed_count = group.len();
            group.retain(|member| !groups.iter().any(|earlier| earlier.contains(member)));
            if group.len() < listed_count {
                self.cx.error(&path, "this group overlaps an earlier group of the partition");
            }
            groups.push(group);
        }
        let mut with_rest = (0..raw.len()).filter(|&index| raw[index].iter().any(|name| is_rest(name)));
        if let Some(index) = with_rest.next() {
            fill_with_rest(&mut groups, index, self.names.all_nodes());
            if groups[index].is_empty() {
                self.cx.error(
                    &self.path.index(index),
                    "`rest` is empty, because every node is in another group",
                );
            }
        }
        if let Some(index) = with_rest.next() {
            self.cx.error(&self.path.index(index), "only one group of a partition can contain `rest`");
        }
        groups
    }

    fn endpoints(&mut self) -> Vec<Endpoint> {
        let Some(names) = try_decode(self.cx, &self.path, self.node) else { return Vec::new() };
        self.names.endpoints(self.cx, &self.path, with_paths(&self.path, &names))
    }

    fn wrong(&mut self, field: &'static str, message: Diagnostic) {
        if field.is_empty() {
            self.cx.error(&self.path, message);
        } else {
            self.cx.schema_error(&self.path.field(field), message);
        }
    }
}
