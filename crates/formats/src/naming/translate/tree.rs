//! One record as a tree, whose nodes remember what a mapping has done with them.

use std::borrow::Cow;

use anachron_syntax::error::{ParseResult, RawError};
use anachron_syntax::node::{Data, Node};
use anachron_syntax::timestamp::GO_ZERO_TIME;

use super::super::rule::position;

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

pub(super) struct Entry<'a> {
    pub(super) value: &'a Node<'a>,
    pub(super) parent: usize,
    /// The index after the node's last descendant.
    next: usize,
    pub(super) mark: Mark,
    /// Whether the value is a zero that stands for `null`.
    pub(super) is_unset: bool,
}

/// The nodes of a record in preorder. The root has index 0.
pub(super) struct Tree<'a> {
    pub(super) nodes: Vec<Entry<'a>>,
}

impl<'a> Tree<'a> {
    pub(super) fn new(root: &'a mut Node<'_>) -> ParseResult<Self> {
        root.open(MAX_DEPTH)?;
        let mut tree = Self { nodes: Vec::with_capacity(16) };
        tree.push(root, 0);
        Ok(tree)
    }

    fn push(&mut self, value: &'a Node<'a>, parent: usize) {
        let index = self.nodes.len();
        self.nodes.push(Entry { value, parent, next: index, mark: Mark::Unread, is_unset: false });
        value.children().iter().for_each(|child| self.push(child, index));
        self.nodes[index].next = self.nodes.len();
    }

    pub(super) fn children(&self, node: usize) -> impl Iterator<Item = usize> + use<'_, 'a> {
        let is_child = move |child: &usize| *child < self.nodes[node].next;
        std::iter::successors(Some(node + 1).filter(is_child), move |&child| {
            Some(self.nodes[child].next).filter(is_child)
        })
    }

    pub(super) fn value(&self, node: usize) -> &'a Node<'a> {
        static NULL: Node<'_> =
            Node { name: Cow::Borrowed(""), name_at: 0, at: 0, source: "null", data: Data::Null };
        if self.nodes[node].is_unset { &NULL } else { self.nodes[node].value }
    }

    pub(super) fn name(&self, node: usize) -> &'a str {
        &self.nodes[node].value.name
    }

    pub(super) fn at(&self, node: usize) -> usize {
        self.nodes[node].value.at
    }

    pub(super) fn is_array(&self, node: usize) -> bool {
        self.value(node).is_list()
    }

    /// Returns the member of an object that has exactly one.
    pub(super) fn only_member(&self, node: usize) -> Option<usize> {
        let first = self.children(node).next().filter(|_| !self.is_array(node))?;
        (self.nodes[first].next == self.nodes[node].next).then_some(first)
    }

    /// Returns the text of a string, the name of a tagged enumeration's variant, or else the JSON text.
    pub(super) fn word(&self, node: usize) -> Cow<'a, str> {
        self.only_member(node).map_or_else(|| self.value(node).word(), |member| self.name(member).into())
    }

    /// Returns whether Go would write this value for a field that was not set.
    pub(super) fn is_zero(&self, node: usize) -> bool {
        match &self.value(node).data {
            Data::Null | Data::Bool(false) | Data::Integer(0) => true,
            Data::Number(text) => text == "0.0",
            Data::Text(text) => text.is_empty() || text == GO_ZERO_TIME,
            Data::Map(children) | Data::List(children) => children.is_empty(),
            _ => false,
        }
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
                let rest = path.strip_prefix(self.name(child));
                match (rest.filter(|rest| rest.is_empty() || rest.starts_with(['.', '['])), step) {
                    (Some(rest), Some((_, other))) if rest.len() == other.len() => {
                        return Err(RawError::expected(
                            self.nodes[child].value.name_at,
                            "unique field names",
                        )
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
        let Entry { value: Node { name, .. }, parent, .. } = self.nodes[node];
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
