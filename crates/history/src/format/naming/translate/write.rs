//! Writes a translated record: the fields that the rules yield, and those that they have left.

use super::super::rule::{Rule, Step};
use super::output::Output;
use super::record::{Found, Record};
use super::tree::Mark;
use crate::format::canonical::quote;
use crate::format::details::MAX_NAMES;
use crate::format::error::ParseResult;
use crate::format::json::Json;
use crate::format::keys::key_name;

/// The value of a translated field.
pub(super) enum Built<'a> {
    Value(Found<'a>),
    /// An array or object of declared parts. An element that is rebuilt as an object keeps the other members of the node.
    Parts(Vec<(&'a Step, Found<'a>)>, Option<usize>),
    List(Vec<Self>),
}

/// Adds a path to a bounded list of ignored fields.
fn note_ignored(ignored: &mut Vec<String>, path: String) {
    if ignored.len() < MAX_NAMES && !ignored.contains(&path) {
        ignored.push(path);
    }
}

impl<'a> Record<'a> {
    /// Evaluates all the rules of one target.
    pub(super) fn build(&mut self, rules: &'a [Rule]) -> ParseResult<Option<Built<'a>>> {
        let (outer, each) = rules.split_at(rules.partition_point(|rule| !rule.part.is_each));
        let built = self.build_at(0, outer)?;
        let list = match &built {
            Some(Built::Value(Found::Node(node))) => Some(*node),
            None if outer.is_empty() => self.tree.find(0, rules[0].target)?,
            _ => None,
        };
        let is_for_kind = each.iter().any(|rule| rule.kind.as_ref().is_none_or(|kind| *kind == self.kind));
        let Some(list) = list.filter(|&list| is_for_kind && self.tree.is_array(list)) else {
            return Ok(built);
        };
        self.tree.mark(list, Mark::Used);
        let mut elements = Vec::new();
        for element in self.tree.children(list).collect::<Vec<_>>() {
            let is_container = self.tree.source(element).starts_with(['{', '[']);
            elements.push(match self.build_at(element, each)?.filter(|_| is_container) {
                None => Built::Value(Found::Node(element)),
                Some(Built::Parts(parts, _)) if matches!(parts[0].0, Step::Name(_)) => {
                    Built::Parts(parts, Some(element))
                }
                Some(other) => {
                    self.dropped.push(element);
                    other
                }
            });
        }
        Ok(Some(Built::List(elements)))
    }

    fn build_at(&mut self, root: usize, rules: &'a [Rule]) -> ParseResult<Option<Built<'a>>> {
        let (mut whole, mut parts) = (None, Vec::new());
        for group in rules.chunk_by(|a, b| a.part == b.part) {
            match (&group[0].part.step, self.evaluate(root, group.iter())?) {
                (None, found) => whole = found,
                (Some(step), found) => parts.extend(found.map(|found| (step, found))),
            }
        }
        Ok(if parts.is_empty() { whole.map(Built::Value) } else { Some(Built::Parts(parts, None)) })
    }

    /// Converts a value to what the readers expect in the field `target`.
    pub(super) fn convert(&self, target: &str, found: Found<'a>) -> Found<'a> {
        let Found::Node(node) = found else { return found };
        let string = |text: &str| {
            let mut json = String::new();
            quote(text, &mut json);
            Found::Constant(json.into())
        };
        let source = self.tree.source(node);
        match target {
            _ if !source.starts_with(['{', '[']) => found,
            "f" | "outcome" | "type" if self.tree.only_member(node).is_some() => {
                string(&self.tree.word(node))
            }
            "key" | "client" => {
                let value = Json::new(source, 0).value();
                value.map_or(found, |value| string(&key_name(&value)))
            }
            // Rust's `Duration` and `SystemTime`, and the `Timestamp` of Protocol Buffers.
            "call" | "return" | "time" | "duration" => {
                let part = |prefix: &str| {
                    let mut members = self.tree.children(node);
                    members
                        .find(|&member| self.tree.nodes[member].name.starts_with(prefix))
                        .map(|member| self.tree.word(member))
                };
                let (seconds, nanoseconds) = (part("sec"), part("nano"));
                let parse = |text: Option<&str>| text.unwrap_or("0").parse::<u64>().ok();
                match parse(seconds.as_deref()).zip(parse(nanoseconds.as_deref())) {
                    Some((whole, fraction @ ..1_000_000_000)) if seconds.or(nanoseconds).is_some() => {
                        Found::Constant(format!("{whole}.{fraction:09}").into())
                    }
                    _ => found,
                }
            }
            _ => found,
        }
    }

    /// Returns the offset that errors in a value point to.
    fn offset(&self, built: &Built<'a>) -> usize {
        self.tree.nodes[if let Built::Value(Found::Node(node)) = built { *node } else { 0 }].at
    }

    fn write_found(&self, found: &Found<'a>, out: &mut Output) {
        match found {
            Found::Node(node) => {
                out.push(
                    self.tree.nodes[*node].at,
                    self.tree.source(*node),
                    !self.tree.nodes[*node].is_unset,
                );
            }
            Found::Constant(text) => out.push(self.tree.nodes[0].at, text, false),
        }
    }

    fn write_built(&mut self, built: &Built<'a>, ignored: &mut Vec<String>, out: &mut Output) {
        let at = self.tree.nodes[0].at;
        match built {
            Built::Value(found) => self.write_found(found, out),
            Built::List(elements) => {
                out.push(at, "[", false);
                for element in elements {
                    out.start_member(at, None);
                    self.write_built(element, ignored, out);
                }
                out.push(at, "]", false);
            }
            Built::Parts(parts, _) if let Some((Step::Position(last), _)) = parts.last() => {
                out.push(at, "[", false);
                for position in 0..=*last {
                    out.start_member(at, None);
                    let part = parts.iter().find(|(step, _)| **step == Step::Position(position));
                    self.write_found(part.map_or(&Found::Constant("null".into()), |(_, found)| found), out);
                }
                out.push(at, "]", false);
            }
            Built::Parts(parts, element) => {
                let name = |step: &Step| match step {
                    Step::Name(name) => name.clone(),
                    Step::Position(position) => position.to_string(),
                };
                let names: Vec<String> = parts.iter().map(|(step, _)| name(step)).collect();
                out.push(at, "{", false);
                if let Some(element) = *element {
                    self.write_rest(
                        element,
                        element,
                        &|name| names.iter().any(|taken| taken == name),
                        ignored,
                        out,
                    );
                }
                for (name, (_, found)) in names.iter().zip(parts) {
                    out.start_member(at, Some(name));
                    self.write_found(found, out);
                }
                out.push(at, "}", false);
            }
        }
    }

    /// Writes the record as one line. `reserved` lists the names that readers would mistake for declared fields.
    pub(super) fn write(
        &mut self,
        fields: &[(&'static str, Built<'a>)],
        reserved: &[&'static str],
        ignored: &mut Vec<String>,
        out: &mut Output,
    ) {
        out.push(self.tree.nodes[0].at, "{", true);
        self.declared = fields.iter().map(|(name, _)| *name).chain(reserved.iter().copied()).collect();
        let is_taken =
            |name: &str| reserved.contains(&name) || fields.iter().any(|(taken, _)| *taken == name);
        self.write_rest(0, 0, &is_taken, ignored, out);
        for (name, built) in fields {
            out.start_member(self.offset(built), Some(name));
            self.write_built(built, ignored, out);
        }
        out.push(self.tree.nodes[0].end - 1, "}", false);
        out.text.push('\n');
        for element in std::mem::take(&mut self.dropped) {
            let unread = |&member: &usize| {
                self.tree.nodes[member].mark == Mark::Unread && !self.tree.is_opened(member)
            };
            for member in self.tree.children(element).filter(unread) {
                note_ignored(
                    ignored,
                    format!(
                        "{}.{}",
                        self.tree.path(0, self.tree.nodes[element].parent),
                        self.tree.path(element, member)
                    ),
                );
            }
        }
    }

    /// Writes the members of `node` that the rules have left, as members of the object that stands for `root`.
    fn write_rest(
        &mut self,
        root: usize,
        node: usize,
        is_taken: &dyn Fn(&str) -> bool,
        ignored: &mut Vec<String>,
        out: &mut Output,
    ) {
        for child in self.tree.children(node).collect::<Vec<_>>() {
            let mark = self.tree.nodes[child].mark;
            if mark == Mark::Used {
                continue;
            }
            let name = if node == root && !self.tree.is_array(node) {
                self.tree.nodes[child].name.clone()
            } else {
                self.tree.path(root, child).into()
            };
            let is_standard =
                root == 0 && matches!(&*name, "arg" | "ret") && !is_taken(&name) && mark == Mark::Unread;
            if self.tree.is_opened(child) && !is_standard {
                self.write_opened(root, child, &name, is_taken, ignored, out);
            } else if is_taken(&name) || matches!(mark, Mark::Named | Mark::Seen) && !self.is_inferable(child)
            {
                if mark != Mark::Seen && !self.tree.is_zero(child) {
                    note_ignored(ignored, self.tree.path(0, child));
                }
            } else {
                out.start_member(self.tree.nodes[child].name_at, Some(&name));
                self.write_found(&Found::Node(child), out);
            }
        }
    }

    /// Writes what remains of an array or object from which the rules have taken something.
    fn write_opened(
        &mut self,
        root: usize,
        node: usize,
        name: &str,
        is_taken: &dyn Fn(&str) -> bool,
        ignored: &mut Vec<String>,
        out: &mut Output,
    ) {
        let info = self.name(node);
        // The remains must not pass for the field that the container's name suggests, so they are named by their paths.
        let is_alias = info.scope.is_none() && info.ranks.iter().any(Option::is_some);
        let is_in_element = root != 0 && self.tree.is_array(self.tree.nodes[root].parent);
        if is_alias
            || is_in_element
            || self.tree.is_array(node)
            || is_taken(name)
            || self.tree.nodes[node].parent != root
        {
            return self.write_rest(root, node, is_taken, ignored, out);
        }
        let (at, start) = (self.tree.nodes[node].at, out.checkpoint());
        out.start_member(self.tree.nodes[node].name_at, Some(name));
        out.push(at, "{", true);
        self.write_rest(node, node, &|_| false, ignored, out);
        if out.text.ends_with('{') { out.restore(start) } else { out.push(at, "}", false) }
    }
}
