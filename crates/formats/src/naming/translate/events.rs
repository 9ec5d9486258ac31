//! Classifies records as calls or returns, and determines their kind of operation.

use std::collections::{BTreeMap, BTreeSet};

use anachron_syntax::error::{ParseResult, RawError, quoted};
use anachron_syntax::node::Data;
use anachron_syntax::timestamp::is_time;

use super::super::Naming;
use super::super::rule::Source;
use super::record::{Found, Record};
use super::tree::Mark;
use crate::details::MAX_NAMES;
use crate::dialect::{Scope, may_hold_request};
use crate::json_fields::Field;
use crate::pairer::{Caller, Pairer};
use crate::pairing::EventType;
use crate::verb::Verb;

/// An operation whose return has not been read.
#[derive(Debug)]
pub(super) struct Pending {
    kind: String,
    f: Option<String>,
    client: Option<String>,
}

/// The state that a file's records share.
#[derive(Default, Debug)]
pub(super) struct Events {
    /// Whether the records are Jepsen's events, whose reader interprets their types, times and values.
    pub(super) is_jepsen: bool,
    /// Whether events have no times, so that their positions stand for them. `None` before the first event.
    pub(super) is_positional: Option<bool>,
    count: i64,
    /// The pending operations by ID or, if there are no IDs, by client.
    pub(super) pending: Pairer<Pending>,
    /// The clients that have a pending operation with an ID.
    busy: BTreeSet<String>,
    /// The standard name of each of the file's operations.
    kinds: BTreeMap<String, String>,
}

/// The fields that identify a record.
pub(super) struct Header<'a> {
    /// The type of the event, or `None` for an entire operation.
    pub(super) event: Option<EventType>,
    pub(super) fields: Vec<(&'static str, Found<'a>)>,
}

/// Returns the name by which rules refer to an operation.
pub(super) fn standard_kind(naming: &Naming, word: &str) -> String {
    let name = naming.operation(word);
    Verb::from_alias(name).map_or_else(|| name.to_owned(), |verb| verb.to_string())
}

fn event_type(naming: &Naming, word: &str) -> Option<EventType> {
    EventType::from_alias(naming.outcome(word).trim_start_matches(':'))
}

impl<'a> Record<'a> {
    /// Returns a declared time or, if it has no rule, the member that is named like it.
    pub(super) fn time(&mut self, field: Field) -> ParseResult<Option<Found<'a>>> {
        if self.has_rule(field.name()) {
            return self.get(field.name());
        }
        Ok(self
            .infer(0, |name, tree, node| name.ranks[field as usize].filter(|_| is_time(tree.value(node))))
            .map(Found::Node))
    }

    /// Returns the member that may be an object with the request.
    fn infer_request(&mut self) -> Option<usize> {
        self.infer(0, |name, tree, node| {
            let is_named = name.scope == Some(Scope::Input);
            (tree.value(node).is_map() && (is_named || may_hold_request(&name.ranks))).then_some(!is_named)
        })
    }

    /// Returns the member that is named like the key, in the record or in its request.
    pub(super) fn infer_key(&mut self) -> Option<Found<'a>> {
        let mut parents = [Some(0), self.infer_request()].into_iter().flatten();
        parents
            .find_map(|parent| self.infer(parent, |name, _, _| name.ranks[Field::Key as usize]))
            .map(Found::Node)
    }

    /// Marks a node that was inferred rather than declared.
    pub(super) fn take(&mut self, found: Option<&Found<'a>>) {
        if let Some(&Found::Node(node)) = found.filter(|found| !self.value(found).is_map()) {
            self.tree.mark(node, Mark::Used);
        }
    }
}

impl Events {
    /// Reads the operation, the client and the type of a record, and sets its kind.
    pub(super) fn header<'a>(&mut self, naming: &Naming, record: &mut Record<'a>) -> ParseResult<Header<'a>> {
        let (f, client, id) = (record.get("f")?, record.get("client")?, record.get("id")?);
        let mut fields: Vec<_> = [("f", &f), ("client", &client), ("type", &record.get("type")?)]
            .into_iter()
            .filter_map(|(name, found)| Some((name, found.clone()?)))
            .collect();
        let f = if record.has_rule("f") { f } else { self.infer_operation(naming, record) };
        if let Some(f) = &f {
            record.kind = self.kind(naming, &record.word(f));
        }
        let Some((event, is_native)) = self.event(naming, record, &mut fields)? else {
            return Ok(Header { event: None, fields });
        };
        let client = if record.has_rule("client") {
            client
        } else {
            record.infer(0, |name, _, _| name.ranks[Field::Client as usize]).map(Found::Node)
        };
        let key = id
            .as_ref()
            .or(client.as_ref())
            .map(|found| record.value(found).word().into_owned())
            .unwrap_or_default();
        if is_native && !self.pending.is_pending(&key) && has_both_times(record)? {
            return Ok(Header { event: None, fields });
        }
        let text =
            |found: &Found<'a>, target| record.word(&record.convert(target, found.clone())).into_owned();
        let at = record.tree.at(0);
        let paired_client = if event == EventType::Invoke {
            // A client that has moved on without a return continues under another name.
            let client = id.as_ref().map(|id| match &client {
                Some(client) if self.busy.insert(text(client, "client")) => text(client, "client"),
                _ => format!(
                    "{}#{}",
                    client.as_ref().map(|client| record.word(client)).unwrap_or_default(),
                    record.word(id)
                ),
            });
            let pending = Pending {
                kind: record.kind.clone(),
                f: f.as_ref().map(|f| text(f, "f")),
                client: client.clone(),
            };
            let result = self.pending.call(Caller::Id(&key), at, pending);
            // Without IDs, the reader reports errors, once it has ordered the events.
            if id.is_some() {
                result?;
            }
            client
        } else {
            match self.pending.complete(Caller::Id(&key), at) {
                Ok(pending) => {
                    record.kind = pending.kind;
                    if f.is_none() {
                        fields.extend(pending.f.map(|f| ("f", Found::text(f))));
                    }
                    pending.client.inspect(|client| _ = self.busy.remove(client))
                }
                Err(error) if id.is_some() => return Err(error),
                Err(_) => None,
            }
        };
        if let Some(paired) = paired_client {
            record.take(client.as_ref());
            fields.retain(|(name, _)| *name != "client");
            fields.push(("client", Found::text(paired)));
        }
        self.add_time(record, event == EventType::Invoke, is_native, &mut fields)?;
        Ok(Header { event: Some(event), fields })
    }

    fn kind(&mut self, naming: &Naming, word: &str) -> String {
        self.kinds.get(word).cloned().unwrap_or_else(|| {
            let kind = standard_kind(naming, word);
            if self.kinds.len() < MAX_NAMES {
                self.kinds.insert(word.to_owned(), kind.clone());
            }
            kind
        })
    }

    /// Finds the member that names the operation, in the record or in its request.
    fn infer_operation<'a>(&mut self, naming: &Naming, record: &mut Record<'a>) -> Option<Found<'a>> {
        let request = record.infer_request();
        let rules = record.rules;
        let node = [Some(0), request].into_iter().flatten().find_map(|parent| {
            record.infer(parent, |name, tree, node| {
                let is_request = Some(node) == request && tree.only_member(node).is_none();
                let rank = name.ranks[Field::F as usize].filter(|_| !is_request)?;
                let kind = self.kind(naming, &tree.word(node));
                let is_known = Verb::from_name(&kind).is_some()
                    || rules.iter().any(|rule| rule.kind.as_ref() == Some(&kind));
                (is_known || !rank.is_weak).then_some((!is_known, rank))
            })
        });
        record.request = node.map(|node| record.tree.nodes[node].parent);
        node.map(Found::Node)
    }

    /// Returns the type of an event, and whether it is to become one of the native format.
    fn event<'a>(
        &mut self,
        naming: &Naming,
        record: &mut Record<'a>,
        fields: &mut Vec<(&'static str, Found<'a>)>,
    ) -> ParseResult<Option<(EventType, bool)>> {
        let rules = || record.rules.iter().filter(|rule| rule.target == "event");
        let is_declared = rules().next().is_some();
        // After `invoke if …`, every other record is a return.
        let default = (is_declared && rules().all(|rule| matches!(&*rule.sources, [Source::Constant(_)])))
            .then_some(Found::text("ok"));
        let found = if is_declared {
            record.get("event")?.or(default)
        } else {
            record
                .tree
                .find(0, "event")?
                .filter(|&node| matches!(&*record.tree.word(node), "call" | "return"))
                .map(Found::Node)
        };
        if let Some(found) = found {
            let word = record.word(&found);
            let Some(event) = event_type(naming, &word) else {
                if word == "fault" || has_both_times(record)? {
                    fields.push(("event", found));
                    return Ok(None);
                }
                let at = record.at(&found);
                return Err(RawError::expected(at, "a call or a return").found(quoted(&word)).note(format!(
                    "add the rule `invoke = {word}` if it is a call, `ok = {word}` if it is a return, or else `skip if FIELD is {word}`"
                )));
            };
            record.take(Some(&found));
            return Ok(Some((event, true)));
        }
        let declared = fields.iter().find(|(name, _)| *name == "type").map(|(_, found)| found.clone());
        let found = declared.or_else(|| {
            record
                .infer(0, |name, tree, node| {
                    name.event_type.filter(|_| event_type(naming, &tree.word(node)).is_some())
                })
                .map(Found::Node)
        });
        let event = found.and_then(|found| event_type(naming, &record.word(&found)));
        self.is_jepsen =
            self.is_jepsen || event == Some(EventType::Invoke) && !is_declared && !has_both_times(record)?;
        Ok(event.filter(|_| self.is_jepsen).map(|event| (event, false)))
    }

    /// Adds the time of an event and, for the native format, its type.
    fn add_time<'a>(
        &mut self,
        record: &mut Record<'a>,
        is_call: bool,
        is_native: bool,
        fields: &mut Vec<(&'static str, Found<'a>)>,
    ) -> ParseResult<()> {
        let (field, other) = if is_call { (Field::Call, "return") } else { (Field::Return, "call") };
        record.get(other)?;
        let shared = record.get("time")?;
        if !is_native {
            fields.extend(record.get(field.name())?.or(shared).map(|time| ("time", time)));
            return Ok(());
        }
        let mut time = if record.has_rule("time") {
            record.get(field.name())?.or(shared)
        } else {
            record.time(field)?
        };
        if time.is_none() && !record.has_rule("time") && !record.has_rule(field.name()) {
            time = record
                .infer(0, |name, tree, node| name.time.filter(|_| is_time(tree.value(node))))
                .map(Found::Node);
        }
        let is_declared = record
            .rules
            .iter()
            .any(|rule| matches!(rule.target, "time" | "call") && !rule.sources.is_empty());
        if *self.is_positional.get_or_insert(time.is_none() && !is_declared) {
            time = Some(Found::constant(Data::Integer(self.count)));
        } else if !is_call {
            // A return may repeat the time of its call.
            let repeated = record.time(Field::Call)?;
            record.take(repeated.as_ref());
        }
        self.count += 1;
        record.take(time.as_ref());
        fields.push(("event", Found::text(field.name())));
        fields.extend(time.map(|time| (field.name(), time)));
        Ok(())
    }
}

/// Returns whether a record has a call time and a separate return time, which make it an entire operation.
fn has_both_times(record: &mut Record<'_>) -> ParseResult<bool> {
    let (call, end) = (record.time(Field::Call)?, record.time(Field::Return)?);
    Ok(
        matches!((call, end), (Some(Found::Node(call)), Some(Found::Node(end))) if call != end && !record.tree.is_zero(end)),
    )
}
