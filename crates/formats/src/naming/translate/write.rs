//! Builds a translated record: the fields that the rules yield, and those that they have left.

use anachron_syntax::error::ParseResult;
use anachron_syntax::node::{Data, Node};

use super::super::rule::{Rule, Step};
use super::record::{Found, Record};
use super::tree::Mark;
use crate::ignored::note_ignored;
use crate::keys::key_name;

/// The value of a translated field.
pub(super) enum Built<'a> {
    Value(Found<'a>),
    /// An array or object of declared parts. An element that is rebuilt as an object keeps the other members of the node.
    Parts(Vec<(&'a Step, Found<'a>)>, Option<usize>),
    List(Vec<Self>),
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
            let is_container = self.tree.value(element).is_container();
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
        let value = self.tree.value(node);
        match target {
            _ if !value.is_container() => found,
            "f" | "outcome" | "type" if self.tree.only_member(node).is_some() => {
                Found::text(self.tree.word(node))
            }
            "key" | "client" => value.value().map_or(found, |value| Found::text(key_name(&value))),
            _ => found,
        }
    }

    fn to_node(&self, found: &Found<'a>) -> Node<'a> {
        let value = self.value(found);
        Node { source: value.source, ..Node::new(self.at(found), value.data.clone()) }
    }

    fn assemble(&mut self, built: &Built<'a>, ignored: &mut Vec<String>) -> Node<'a> {
        let at = self.tree.at(0);
        let data = match built {
            Built::Value(found) => return self.to_node(found),
            Built::List(elements) => {
                Data::List(elements.iter().map(|element| self.assemble(element, ignored)).collect())
            }
            Built::Parts(parts, _) if let Some((Step::Position(last), _)) = parts.last() => {
                let element = |position| {
                    let part = parts.iter().find(|(step, _)| **step == Step::Position(position));
                    part.map_or(Node::new(at, Data::Null), |(_, found)| self.to_node(found))
                };
                Data::List((0..=*last).map(element).collect())
            }
            Built::Parts(parts, element) => {
                let name = |step: &Step| match step {
                    Step::Name(name) => name.clone(),
                    Step::Position(position) => position.to_string(),
                };
                let mut members = Vec::new();
                if let Some(element) = *element {
                    let is_taken = |other: &str| parts.iter().any(|(step, _)| name(step) == other);
                    self.write_rest(element, element, &is_taken, ignored, &mut members);
                }
                members.extend(parts.iter().map(|(step, found)| self.to_node(found).named(name(step))));
                Data::Map(members)
            }
        };
        Node::new(at, data)
    }

    /// Appends the record's members to `out`. `reserved` lists the names that readers would mistake for declared fields.
    pub(super) fn write(
        &mut self,
        fields: &[(&'static str, Built<'a>)],
        reserved: &[&'static str],
        ignored: &mut Vec<String>,
        out: &mut Vec<Node<'a>>,
    ) {
        self.declared = fields.iter().map(|(name, _)| *name).chain(reserved.iter().copied()).collect();
        let is_taken =
            |name: &str| reserved.contains(&name) || fields.iter().any(|(taken, _)| *taken == name);
        self.write_rest(0, 0, &is_taken, ignored, out);
        out.extend(fields.iter().map(|(name, built)| self.assemble(built, ignored).named(*name)));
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
        out: &mut Vec<Node<'a>>,
    ) {
        for child in self.tree.children(node).collect::<Vec<_>>() {
            let mark = self.tree.nodes[child].mark;
            if mark == Mark::Used {
                continue;
            }
            let name = if node == root && !self.tree.is_array(node) {
                self.tree.nodes[child].value.name.clone()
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
                let name_at = self.tree.nodes[child].value.name_at;
                out.push(Node { name, name_at, ..self.to_node(&Found::Node(child)) });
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
        out: &mut Vec<Node<'a>>,
    ) {
        let info = self.name(node);
        // The remains must not pass for the field that the container's name suggests, so they are named by their paths.
        // Only a request stays whole, for the reader to find the operation in it.
        let is_request = self.request == Some(node) && !self.declared.contains(&"f");
        let is_alias = !is_request && info.scope.is_none() && info.ranks.iter().any(Option::is_some);
        let is_in_element = root != 0 && self.tree.is_array(self.tree.nodes[root].parent);
        if is_alias
            || is_in_element
            || self.tree.is_array(node)
            || is_taken(name)
            || self.tree.nodes[node].parent != root
        {
            return self.write_rest(root, node, is_taken, ignored, out);
        }
        let mut members = Vec::new();
        self.write_rest(node, node, &|_| false, ignored, &mut members);
        if !members.is_empty() {
            out.push(Node::new(self.tree.at(node), Data::Map(members)).named(name.to_owned()));
        }
    }
}
