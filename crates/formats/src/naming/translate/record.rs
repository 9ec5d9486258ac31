//! Evaluates rules on one record.

use std::borrow::Cow;

use anachron_sorted::SortedMap;
use anachron_syntax::error::ParseResult;
use anachron_syntax::node::{Data, Node};

use super::super::rule::{Part, Rule, Source, Test};
use super::tree::{Mark, Tree};
use crate::aliases::{Ranks, ranks, timestamp_rank};
use crate::details::MAX_NAMES;
use crate::dialect::{Scope, may_hold_request};
use crate::events::type_rank;
use crate::json_fields::Field;
use crate::verb::{ArgumentShape, ResultShape, Verb};

/// The value that a rule yields.
#[derive(Clone, Debug)]
pub(super) enum Found<'a> {
    Node(usize),
    /// A value that is not in the record.
    Constant(Node<'a>),
}

impl<'a> Found<'a> {
    pub(super) fn constant(data: Data<'a>) -> Self {
        Self::Constant(Node::new(0, data))
    }

    pub(super) fn text(text: impl Into<Cow<'a, str>>) -> Self {
        Self::constant(Data::Text(text.into()))
    }
}

/// What the readers would infer from a field's name.
#[derive(Clone, Copy, Debug)]
pub(super) struct Name {
    pub(super) ranks: Ranks,
    pub(super) time: Option<usize>,
    pub(super) event_type: Option<usize>,
    pub(super) scope: Option<Scope>,
}

/// The classified names of a file.
#[derive(Default, Debug)]
pub(super) struct NameCache(SortedMap<String, Name>);

impl NameCache {
    pub(super) fn get(&mut self, name: &str) -> Name {
        self.0.get(name).copied().unwrap_or_else(|| {
            let ranks = ranks(name).unwrap_or_default();
            let info = Name {
                ranks,
                time: timestamp_rank(name),
                event_type: type_rank(name),
                scope: Scope::for_object(name),
            };
            if self.0.len() < MAX_NAMES {
                self.0.insert(name.to_owned(), info);
            }
            info
        })
    }
}

/// A record that is being translated.
pub(super) struct Record<'a> {
    pub(super) tree: Tree<'a>,
    /// The rules, grouped by target and part, and within a group in order of precedence.
    pub(super) rules: &'a [Rule],
    pub(super) names: &'a mut NameCache,
    /// The standard name of the operation, once it is known.
    pub(super) kind: String,
    /// The object in which the operation's name was found, if no rule declares it.
    pub(super) request: Option<usize>,
    /// The elements of lists that were replaced, so that the members which no rule reads are lost.
    pub(super) dropped: Vec<usize>,
    /// Whether the record is a call or a return, if it is an event.
    pub(super) is_call: Option<bool>,
    /// The standard fields that the rules account for, once they have been evaluated.
    pub(super) declared: Vec<&'static str>,
}

impl<'a> Record<'a> {
    pub(super) fn name(&mut self, node: usize) -> Name {
        self.names.get(self.tree.name(node))
    }

    pub(super) fn value<'f>(&self, found: &'f Found<'a>) -> &'f Node<'a> {
        match found {
            Found::Node(node) => self.tree.value(*node),
            Found::Constant(value) => value,
        }
    }

    /// Returns the offset that errors in a value point to.
    pub(super) fn at(&self, found: &Found<'a>) -> usize {
        self.tree.at(if let Found::Node(node) = found { *node } else { 0 })
    }

    pub(super) fn word(&self, found: &Found<'a>) -> Cow<'a, str> {
        match found {
            Found::Node(node) => self.tree.word(*node),
            Found::Constant(value) => value.word().into_owned().into(),
        }
    }

    pub(super) fn has_rule(&self, target: &str) -> bool {
        self.rules.iter().any(|rule| rule.target == target)
    }

    /// Returns the member of the record that ranks best, among those that no rule has used.
    pub(super) fn infer<R: Ord>(
        &mut self,
        parent: usize,
        mut rank: impl FnMut(Name, &Tree<'a>, usize) -> Option<R>,
    ) -> Option<usize> {
        let Self { tree, names, .. } = self;
        let free = tree.children(parent).filter(|&node| tree.nodes[node].mark != Mark::Used);
        free.filter_map(|node| Some((rank(names.get(tree.name(node)), tree, node)?, node)))
            .min()
            .map(|(_, node)| node)
    }

    /// Returns whether a reader may take a node for a standard field that the record needs and that no rule provides.
    pub(super) fn is_inferable(&mut self, node: usize) -> bool {
        let (name, parent) = (self.name(node), self.tree.nodes[node].parent);
        let is_known = |object: Name| object.scope.is_some() || may_hold_request(&object.ranks);
        let is_visible = parent == 0 || self.tree.nodes[parent].parent == 0 && is_known(self.name(parent));
        let verb = || Verb::from_name(&self.kind).filter(|verb| *verb != Verb::Transfer);
        // Readers check what an update returns, unless the field is also that of an argument.
        let is_result = name.ranks[Field::Arg as usize].is_none() && !self.tree.is_zero(node);
        let has_value = self.declared.contains(&"value");
        let is_needed = |field: Field| match field {
            Field::Arg => {
                !has_value
                    && self.is_call != Some(false)
                    && verb().is_none_or(|verb| verb.argument_shape() != ArgumentShape::Ignored)
            }
            Field::Ret => {
                !has_value
                    && self.is_call != Some(true)
                    && (is_result || verb().is_none_or(|verb| verb.result_shape() != ResultShape::Ack))
            }
            Field::Key => self.is_call != Some(false),
            // A flag that a rule tests in reads may be the result of a compare-and-set.
            Field::Outcome => {
                self.tree.nodes[node].mark == Mark::Named
                    && verb().is_some_and(|verb| verb.result_shape() == ResultShape::Bool)
            }
            Field::Expected | Field::New => false,
            // A condition may test the field that names the operation, for example.
            _ => self.tree.nodes[node].mark != Mark::Named,
        };
        let is_open = |field: &Field| {
            name.ranks[*field as usize].is_some()
                && !self.declared.contains(&field.name())
                && is_needed(*field)
        };
        // A rule for the results of one kind of operation does not account for the errors of the others.
        let is_error = self.tree.only_member(node).is_some_and(|member| self.tree.name(member) == "Err");
        is_visible && (is_error || Field::ALL.iter().any(is_open))
    }

    /// Finds the node that a rule reads. If Go has omitted it and left its object empty, that object is accounted for.
    fn find_source(&mut self, root: usize, path: &str) -> ParseResult<Option<usize>> {
        let node = self.tree.find(root, path)?;
        for (end, _) in path.rmatch_indices('.').filter(|_| node.is_none()) {
            if let Some(object) =
                self.tree.find(root, &path[..end])?.filter(|&object| self.tree.is_zero(object))
            {
                self.tree.mark(object, Mark::Named);
            }
        }
        Ok(node)
    }

    fn holds(&mut self, root: usize, test: &Test) -> ParseResult<bool> {
        let Some(node) = self.tree.find(root, &test.path)? else {
            return Ok(test.values.iter().any(|value| value == "null") != test.is_negated);
        };
        let (word, is_zero) = (self.tree.word(node), self.tree.is_zero(node));
        // A list also matches the way in which messages quote it, whatever spaces the file has.
        let list = if self.tree.is_array(node) { self.tree.value(node).value().ok() } else { None };
        let is_listed = test.values.iter().any(|value| *value == word)
            || list.is_some_and(|list| test.values.contains(&list.to_string()));
        let matches = if test.values.is_empty() { !is_zero } else { is_listed };
        // A value that the test does not account for, such as a third error code, remains for the reader.
        if !is_zero && self.tree.value(node).is_container() {
            if !self.is_inferable(node) {
                self.tree.mark(node, Mark::Opened);
            }
        } else if matches || is_zero || test.is_negated || word == "true" {
            self.tree.mark(node, Mark::Seen);
        }
        Ok(matches != test.is_negated)
    }

    /// Returns whether a rule applies to the record, or to its element `root`.
    pub(super) fn applies(&mut self, root: usize, rule: &Rule) -> ParseResult<bool> {
        if rule.kind.as_ref().is_some_and(|kind| *kind != self.kind) {
            self.mark_paths(root, rule.tests.iter().map(|test| &*test.path), Mark::Named)?;
            return Ok(false);
        }
        rule.tests.iter().try_fold(true, |all, test| Ok(self.holds(root, test)? && all))
    }

    pub(super) fn mark_paths<'p>(
        &mut self,
        root: usize,
        paths: impl Iterator<Item = &'p str>,
        mark: Mark,
    ) -> ParseResult<()> {
        for path in paths {
            if let Some(node) = self.find_source(root, path)? {
                self.tree.mark(node, mark);
            }
        }
        Ok(())
    }

    /// Evaluates the rules for an entire target.
    pub(super) fn get(&mut self, target: &str) -> ParseResult<Option<Found<'a>>> {
        let rules = self.rules;
        self.evaluate(0, rules.iter().filter(|rule| rule.target == target && rule.part == Part::default()))
    }

    /// Returns the value of the first of `rules` that applies, with paths that start at `root`.
    pub(super) fn evaluate(
        &mut self,
        root: usize,
        rules: impl Iterator<Item = &'a Rule>,
    ) -> ParseResult<Option<Found<'a>>> {
        let mut result = None;
        for rule in rules {
            if !self.applies(root, rule)? {
                self.mark_paths(root, rule.source_paths(), Mark::Named)?;
            } else if result.is_none() {
                // A conditional rule that finds nothing leaves the decision to the next one.
                result = Some(self.first_source(root, rule)?)
                    .filter(|found| found.is_some() || rule.tests.is_empty());
            } else {
                self.first_source(root, rule)?;
            }
        }
        Ok(result.flatten())
    }

    /// Returns the first source of a rule that is not `null`, or else `null` if any is present.
    fn first_source(&mut self, root: usize, rule: &'a Rule) -> ParseResult<Option<Found<'a>>> {
        let mut result =
            (rule.sources.is_empty() && !rule.is_general()).then_some(Found::constant(Data::Null));
        for source in &rule.sources {
            let is_open = result.as_ref().is_none_or(|found| self.value(found).is_null());
            let found = match source {
                Source::Constant(text) => {
                    Found::Constant(Node::from_json(0, text).expect("a constant is JSON"))
                }
                Source::Path(path) => {
                    let Some(node) = self.find_source(root, path)? else { continue };
                    let is_tag = matches!(rule.target, "f" | "outcome" | "event" | "type")
                        && self.tree.only_member(node).is_some();
                    self.tree.mark(
                        node,
                        if is_tag {
                            Mark::Opened
                        } else if is_open {
                            Mark::Used
                        } else {
                            Mark::Named
                        },
                    );
                    Found::Node(node)
                }
            };
            if is_open {
                result = Some(found);
            }
        }
        Ok(result)
    }
}
