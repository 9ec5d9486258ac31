//! The fields of a fault in a file, given to the description that asks for them.
//!
//! `anachron_world` knows which fields each kind of fault has; here they are found, read and checked, and what nobody
//! has asked for is a mistake.

use anachron_vocabulary::{Endpoint, NodeId, Ratio, VirtualDuration};
use anachron_world::{Distribution, Fields, UnsyncedTail};
use serde::de::DeserializeOwned;

use super::check::Check;
use super::cluster::{NO_LINK, any_link};
use super::latency;
use super::names::{Names, each};
use crate::json::{self, Kind, Node};
use crate::path::Path;
use crate::quantity::{DurationText, RatioText, SignedDurationText};
use crate::written::{self, LatencyText, Word};

/// One value of the file, read field by field.
pub(crate) struct Object<'a, 'c> {
    pub(crate) check: &'a mut Check<'c>,
    names: &'a Names,
    path: Path,
    node: &'c Node,
    asked: Vec<&'static str>,
    /// The field that says when the fault ends, if there is one in the fault itself.
    end: Option<&'static str>,
}

impl<'a, 'c> Object<'a, 'c> {
    pub(crate) fn new(check: &'a mut Check<'c>, names: &'a Names, path: Path, node: &'c Node) -> Self {
        Self { check, names, path, node, asked: Vec::new(), end: None }
    }

    /// The value of a field as this type, if it is there and is one.
    pub(crate) fn optional<T: DeserializeOwned>(&mut self, field: &'static str) -> Option<T> {
        self.asked.push(field);
        let node = self.node.field(field)?;
        decoded(self.check, &self.path.field(field), node)
    }

    /// The value of a field, unread, if it is there.
    pub(crate) fn unread(&mut self, field: &'static str) -> Option<&'c Node> {
        self.asked.push(field);
        self.node.field(field)
    }

    /// As [`optional`](Self::optional), for a field that has to be there.
    pub(crate) fn required<T: DeserializeOwned>(&mut self, field: &'static str) -> Option<T> {
        self.expected(field)?;
        self.optional(field)
    }

    /// The value of a field that has to be there, unread.
    pub(crate) fn expected(&mut self, field: &'static str) -> Option<&'c Node> {
        let found = self.unread(field);
        if found.is_none() {
            self.check.form(&self.path, format!("missing field `{field}`"));
        }
        found
    }

    /// A duration above zero.
    pub(crate) fn positive(&mut self, field: &'static str) -> VirtualDuration {
        let Some(DurationText(duration)) = self.required(field) else { return VirtualDuration::nanos(1) };
        self.check.positive(&self.path.field(field), duration);
        duration
    }

    /// Refuses the fields that nobody asked for. Returns the one that says when the fault ends, if it has one.
    pub(crate) fn finish(self) -> Option<&'static str> {
        let Kind::Object(members) = &self.node.kind else { return self.end };
        if self.asked.is_empty() {
            return self.end; // The value was asked for as a whole.
        }
        let mut known = self.asked;
        known.sort_unstable();
        known.dedup();
        for member in members.iter().filter(|member| !known.contains(&&*member.key)) {
            self.check.unknown_field(&self.path, member, &known);
        }
        self.end
    }

    fn ends_of(&mut self, field: &'static str) -> Vec<Endpoint> {
        let Some(names) = self.required::<written::Names>(field) else { return Vec::new() };
        let path = self.path.field(field);
        self.names.endpoints(self.check, &path, each(&path, &names))
    }
}

/// A value as this type; what is wrong with its form is noted.
pub(crate) fn decoded<T: DeserializeOwned>(check: &mut Check<'_>, path: &Path, node: &Node) -> Option<T> {
    json::decode(node).map_err(|error| check.misread(path, error)).ok()
}

impl Fields for Object<'_, '_> {
    fn duration(&mut self, field: &'static str) -> VirtualDuration {
        self.positive(field)
    }

    fn step(&mut self, field: &'static str) -> i64 {
        let Some(SignedDurationText(step)) = self.required(field) else { return 1 };
        if step == 0 {
            self.wrong(field, "a clock step must not be zero");
        }
        step
    }

    fn probability(&mut self, field: &'static str) -> Ratio {
        self.required(field).map_or(Ratio::ONE, |RatioText(ratio)| ratio)
    }

    fn number(&mut self, field: &'static str, least: i32, most: i32) -> i32 {
        let Some(number) = self.required(field) else { return most };
        self.check.between(&self.path.field(field), number, least, most);
        number
    }

    fn distribution(&mut self, field: &'static str) -> Distribution {
        let Some(LatencyText(distribution)) = self.required(field) else { return Distribution::ZERO };
        latency::check(self.check, &self.path.field(field), &distribution);
        distribution
    }

    fn word(&mut self, field: &'static str) -> String {
        let word: String = self.required(field).unwrap_or_default();
        self.check.not_blank(&self.path.field(field), &word);
        word
    }

    fn flag(&mut self, field: &'static str) -> bool {
        self.optional(field).unwrap_or(false)
    }

    fn unsynced(&mut self) -> Option<UnsyncedTail> {
        self.optional("unsynced").map(|Word(unsynced)| unsynced)
    }

    fn ends(&mut self, field: &'static str) {
        self.asked.push(field);
        self.end = Some(field);
    }

    fn nodes(&mut self) -> Vec<NodeId> {
        let (path, names) = if matches!(self.node.kind, Kind::Object(_)) {
            (self.path.field("nodes"), self.required("nodes"))
        } else {
            (self.path.clone(), decoded(self.check, &self.path, self.node))
        };
        names.map_or_else(Vec::new, |names| self.names.nodes(self.check, &path, &names))
    }

    fn links(&mut self) -> Vec<(Vec<Endpoint>, Vec<Endpoint>)> {
        let (from, to) = (self.ends_of("from"), self.ends_of("to"));
        if !any_link(&from, &to) && !from.is_empty() && !to.is_empty() {
            self.check.error(&self.path, NO_LINK);
        }
        let mut links = vec![(from.clone(), to.clone())];
        if self.flag("both_ways") {
            links.push((to, from));
        }
        links
    }

    fn groups(&mut self) -> Vec<Vec<Endpoint>> {
        let Some(written) = decoded::<Vec<Vec<String>>>(self.check, &self.path, self.node) else {
            return Vec::new();
        };
        if written.len() < 2 {
            let message = "a partition requires at least two groups";
            self.check.form(&self.path, message);
        }
        let mut groups: Vec<Vec<Endpoint>> = Vec::new();
        for (index, names) in written.iter().enumerate() {
            let path = self.path.index(index);
            let named = names.iter().enumerate().map(|(place, name)| (path.index(place), &**name));
            let mut group = self.names.endpoints(self.check, &path, named);
            let members = group.len();
            group.retain(|member| !groups.iter().any(|earlier| earlier.contains(member)));
            if group.len() < members {
                self.check.error(&path, "this group overlaps an earlier group of the partition");
            }
            groups.push(group);
        }
        groups
    }

    fn endpoints(&mut self) -> Vec<Endpoint> {
        let Some(names) = decoded(self.check, &self.path, self.node) else { return Vec::new() };
        self.names.endpoints(self.check, &self.path, each(&self.path, &names))
    }

    fn wrong(&mut self, field: &'static str, message: &str) {
        if field.is_empty() {
            self.check.error(&self.path, message);
        } else {
            self.check.form(&self.path.field(field), message);
        }
    }
}
