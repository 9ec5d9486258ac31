//! One JSON record as a tree, whose nodes remember what a mapping has done with them.

use std::borrow::Cow;

use super::super::rule::position;
use crate::format::error::{ParseResult, RawError};
use crate::format::json::Json;
use crate::format::json_fields::read_members_with;

/// Paths cannot reach values that are nested more deeply.
const MAX_DEPTH: usize = 32;

/// What the rules have done with a node. A later variant takes precedence.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Mark {
    Unread,
    /// The name of its only member was read, as that of a tagged enumeration.
    Opened,
    /// A rule reads it in other records.
    Named,
    /// A rule tests it, or reads it in the operation's other event.
    Seen,
    Used,
}

pub(super) struct Node<'a> {
    /// The member's name, which is empty for an element of an array.
    pub(super) name: Cow<'a, str>,
    pub(super) name_at: usize,
    pub(super) at: usize,
    pub(super) end: usize,
    pub(super) parent: usize,
    /// The index after the node's last descendant.
    next: usize,
    pub(super) mark: Mark,
    /// Whether the value is a zero that stands for `null`.
    pub(super) is_unset: bool,
}

/// The nodes of a record in preorder. The root has index 0.
pub(super) struct Tree<'a> {
    pub(super) text: &'a str,
    pub(super) nodes: Vec<Node<'a>>,
}

impl<'a> Tree<'a> {
    /// Consumes a value.
    pub(super) fn read(text: &'a str, json: &mut Json<'a>) -> ParseResult<Self> {
        let mut tree = Self { text, nodes: Vec::with_capacity(16) };
        tree.push(json, (json.at, "".into()), 0, 0)?;
        Ok(tree)
    }

    fn push(
        &mut self,
        json: &mut Json<'a>,
        (name_at, name): (usize, Cow<'a, str>),
        parent: usize,
        depth: usize,
    ) -> ParseResult<()> {
        let (index, at) = (self.nodes.len(), json.at);
        self.nodes.push(Node {
            name,
            name_at,
            at,
            end: at,
            parent,
            next: index,
            mark: Mark::Unread,
            is_unset: false,
        });
        match json.peek().filter(|_| depth < MAX_DEPTH) {
            Some(b'{') => read_members_with(
                json,
                |json| json.string("a quoted field name"),
                |name_at, name, json| self.push(json, (name_at, name), index, depth + 1),
            )?,
            Some(b'[') => {
                json.elements("`[`", |json| self.push(json, (json.at, "".into()), index, depth + 1))?;
            }
            _ => json.skip()?,
        }
        (self.nodes[index].end, self.nodes[index].next) = (json.at, self.nodes.len());
        Ok(())
    }

    pub(super) fn children(&self, node: usize) -> impl Iterator<Item = usize> + use<'_, 'a> {
        let is_child = move |child: &usize| *child < self.nodes[node].next;
        std::iter::successors(Some(node + 1).filter(is_child), move |&child| {
            Some(self.nodes[child].next).filter(is_child)
        })
    }

    /// Returns the JSON text of a node.
    pub(super) fn source(&self, node: usize) -> &'a str {
        let Node { at, end, is_unset, .. } = self.nodes[node];
        if is_unset { "null" } else { &self.text[at..end] }
    }

    pub(super) fn is_array(&self, node: usize) -> bool {
        self.source(node).starts_with('[')
    }

    /// Returns the member of an object that has exactly one.
    pub(super) fn only_member(&self, node: usize) -> Option<usize> {
        let first = self.children(node).next().filter(|_| !self.is_array(node))?;
        (self.nodes[first].next == self.nodes[node].next).then_some(first)
    }

    /// Returns the text of a string, the name of a tagged enumeration's variant, or else the JSON text.
    pub(super) fn word(&self, node: usize) -> Cow<'a, str> {
        self.only_member(node)
            .map_or_else(|| unquote(self.source(node)), |member| self.nodes[member].name.clone())
    }

    /// Returns whether Go would write this value for a field that was not set.
    pub(super) fn is_zero(&self, node: usize) -> bool {
        let source = self.source(node);
        matches!(source, "null" | "false" | "0" | "0.0" | "\"\"" | "\"0001-01-01T00:00:00Z\"")
            || source.starts_with(['[', '{']) && source[1..].trim().len() == 1
    }

    /// Returns whether the rules have touched anything inside a node.
    pub(super) fn is_opened(&self, node: usize) -> bool {
        let mut descendants = self.nodes[node + 1..self.nodes[node].next].iter();
        match self.nodes[node].mark {
            Mark::Opened => true,
            // The other event accounts for the entire value.
            Mark::Seen => descendants.any(|node| node.mark == Mark::Used),
            _ => descendants.any(|node| node.mark != Mark::Unread || node.is_unset),
        }
    }

    pub(super) fn mark(&mut self, node: usize, mark: Mark) {
        self.nodes[node].mark = self.nodes[node].mark.max(mark);
    }

    /// Returns the node at `path` below `node`. A member whose name is the entire path takes precedence.
    pub(super) fn find(&self, node: usize, path: &str) -> ParseResult<Option<usize>> {
        let step = if self.is_array(node) {
            position(path).and_then(|(index, rest)| Some((self.children(node).nth(index)?, rest)))
        } else {
            let mut step: Option<(usize, &str)> = None;
            for child in self.children(node) {
                let rest = path.strip_prefix(&*self.nodes[child].name);
                match (rest.filter(|rest| rest.is_empty() || rest.starts_with(['.', '['])), step) {
                    (Some(rest), Some((_, other))) if rest.len() == other.len() => {
                        return Err(RawError::expected(self.nodes[child].name_at, "unique field names")
                            .note("this field appears more than once"));
                    }
                    (Some(rest), _) if step.is_none_or(|(_, other)| rest.len() < other.len()) => {
                        step = Some((child, rest));
                    }
                    _ => {}
                }
            }
            step.or_else(|| self.only_member(node).zip(path.strip_prefix('*')))
        };
        match step {
            None => Ok(None),
            Some((child, "")) => Ok(Some(child)),
            Some((child, rest)) => self.find(child, rest.strip_prefix('.').unwrap_or(rest)),
        }
    }

    /// Returns the path from `root` to one of its descendants.
    pub(super) fn path(&self, root: usize, node: usize) -> String {
        let Node { ref name, parent, .. } = self.nodes[node];
        let prefix = if parent == root { String::new() } else { self.path(root, parent) };
        if self.is_array(parent) {
            format!("{prefix}[{}]", self.children(parent).take_while(|&child| child != node).count())
        } else if prefix.is_empty() {
            name.to_string()
        } else {
            format!("{prefix}.{name}")
        }
    }
}

/// Returns the content of a JSON string, or any other JSON text unchanged.
pub(super) fn unquote(source: &str) -> Cow<'_, str> {
    if source.starts_with('"') {
        Json::new(source, 0).string("a string").unwrap_or_default()
    } else {
        source.into()
    }
}
