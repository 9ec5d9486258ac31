//! Applies a mapping by rewriting each record with the standard names.
//!
//! ```text
//! f = cmd[0], key = cmd[1], write.arg = cmd[2]
//! {"cmd":["SET","x",7],"start":0,"end":5}    becomes    {"start":0,"end":5,"f":"SET","arg":7,"key":"x"}
//! ```
//!
//! The fields that no rule reads stay in the record, so the readers infer, check and report them as in any other file.
//! Records are translated one at a time, and only pending calls are remembered, so streams are translated too.

mod events;
mod record;
mod tree;
mod write;

use anachron_syntax::edn::Pool;
use anachron_syntax::error::{ParseResult, RawError};
use anachron_syntax::node::{Data, Node, Row};
use anachron_syntax::timestamp::time_text;
use events::{Events, Header, standard_kind};
use record::{Found, NameCache, Record};
use tree::{Mark, Tree};
use write::Built;

use super::rule::{AS_NUMBER, AS_TEXT, FIELDS, IGNORE, NAMESPACE, Part, Rule, SKIP, Step, UNSET};
use super::{Naming, Original, names_option, quote_path};
use crate::Note;
use crate::ignored::add_ignored;
use crate::json_fields::Field;
use crate::pairing::EventType;
use crate::source::Visit;
use crate::values::ResultField;

/// Translates the records of one file, in order.
#[derive(Debug)]
pub(crate) struct Translator {
    naming: Naming,
    /// The rules that readers do not apply themselves, in the order that [`Record`] needs.
    rules: Vec<Rule>,
    /// The fields that are declared for every record.
    general: Vec<&'static str>,
    names: NameCache,
    events: Events,
    skipped: usize,
    /// The paths of the values that were dropped without being read.
    ignored: Vec<String>,
}

impl Translator {
    pub(crate) fn new(naming: &Naming) -> Self {
        let is_renamed =
            |role: &str| naming.rules.iter().all(|rule| rule.target != role || rule.renames().is_some());
        let stays = |rule: &&Rule| {
            rule.is_role() && is_renamed(rule.target)
                || matches!(rule.target, IGNORE | AS_NUMBER | AS_TEXT) && rule.renames().is_some()
        };
        let mut rules: Vec<Rule> = naming.rules.iter().filter(|rule| !stays(rule)).cloned().collect();
        for index in 0..rules.len() {
            let rule = &mut rules[index];
            rule.kind = rule.kind.as_deref().map(|kind| standard_kind(naming, kind));
            if rule.target == "process" {
                rule.target = "client";
            } else if rule.target == "revision" {
                // The events that a watch returns have revisions too.
                let part = Part { is_each: true, step: Some(Step::Name("revision".to_owned())) };
                let of_events = Rule { target: "ret", part, ..rule.clone() };
                rules.push(of_events);
            }
        }
        anachron_sorted::by(&mut rules, |a, b| {
            let key =
                |rule: &Rule| (rule.target, rule.part.clone(), rule.tests.is_empty(), rule.kind.is_none());
            key(a).cmp(&key(b))
        });
        let general = rules
            .iter()
            .filter(|rule| rule.is_general() && FIELDS.contains(&rule.target))
            .map(|rule| rule.target)
            .collect();
        Self {
            naming: naming.clone(),
            rules,
            general,
            names: NameCache::default(),
            events: Events::default(),
            skipped: 0,
            ignored: Vec::new(),
        }
    }

    /// Returns the mapping with which to read the translated records.
    pub(crate) fn reader_naming(&self) -> Naming {
        let mut fields: Vec<(&'static str, String)> = Vec::new();
        let mut original = Original::default();
        for rule in &self.rules {
            match rule.target {
                "client" if self.events.is_jepsen && rule.is_general() => {
                    fields.push(("process", "client".to_owned()));
                }
                "outcome" | "arg" | "ret" | "call" | "return" if self.events.is_jepsen => {}
                target
                    if self.general.contains(&target)
                        && rule.sources.is_empty()
                        && !self.rules.iter().any(|other| other.target == target && !other.is_general())
                        && !matches!(target, "client" | "time") =>
                {
                    fields.push((target, String::new()));
                }
                target if self.general.contains(&target) || rule.is_role() || target == super::IF_VERSION => {
                    fields.push((target, target.to_owned()));
                }
                _ => {}
            }
            if !self.rules.iter().any(|other| other.target == rule.target && other.is_general()) {
                original.partial.push(rule.target);
            }
            if !matches!(rule.target, IGNORE | UNSET) {
                original.paths.extend(rule.source_paths().map(str::to_owned));
            }
            original
                .result_kinds
                .extend((rule.target == "ret" && rule.tests.is_empty()).then(|| rule.kind.clone()));
            if rule.target == "outcome" && original.outcome_path.is_empty() {
                original.outcome_path.extend(rule.source_paths().next());
            }
        }
        // The rules that stay with the readers follow their fields to the standard names.
        for (name, path) in &self.naming.fields {
            if !FIELDS.contains(name)
                && (*name == IGNORE || self.rules.iter().all(|rule| rule.target != *name))
            {
                let moved = self.rules.iter().filter(|rule| {
                    matches!(rule.target, "arg" | "ret" | "value")
                        && rule.source_paths().any(|source| source == path)
                });
                fields
                    .extend(moved.map(|rule| (*name, rule.target.to_owned())).chain([(*name, path.clone())]));
            }
        }
        let results = self.rules.iter().filter(|rule| matches!(rule.target, "ret" | "value" | UNSET));
        let has_flag = results.clone().any(|rule| {
            rule.target == UNSET || !rule.tests.is_empty() && rule.source_paths().next().is_none()
        });
        original.result_field = results
            .flat_map(Rule::source_paths)
            .next()
            .map(|path| ResultField { path: path.to_owned(), has_flag });
        Naming { rules: Vec::new(), fields, original: Some(Box::new(original)), ..self.naming.clone() }
    }

    /// Returns whether a record has been a call or a return.
    pub(crate) fn has_events(&self) -> bool {
        self.events.is_jepsen || self.events.is_positional.is_some()
    }

    /// Returns whether the times of events are their positions in the file.
    pub(crate) fn is_positional(&self) -> bool {
        self.events.is_positional == Some(true)
    }

    /// Sets the current line of a stream.
    pub(crate) fn set_line(&mut self, line: usize) {
        self.events.pending.line = Some(line);
    }

    /// Passes the translation of a record to `visit`, unless the mapping skips it.
    pub(crate) fn translate(&mut self, row: &mut Row<'_>, visit: Visit<'_>) -> ParseResult<()> {
        if row.get("event").and_then(Node::text) == Some("fault") {
            return visit(row);
        }
        let mut root = row.take();
        let tree = Tree::new(&mut root)?;
        let rules = &*self.rules;
        let mut record = Record {
            tree,
            rules,
            names: &mut self.names,
            kind: String::new(),
            request: None,
            dropped: Vec::new(),
            is_call: None,
            declared: Vec::new(),
        };
        // Only the rules for one kind of operation must wait until the kind is known.
        if prepare(&mut record, false)? {
            self.skipped += 1;
            return Ok(());
        }
        let Header { event, fields } = self.events.header(&self.naming, &mut record)?;
        record.is_call = event.map(|event| event == EventType::Invoke);
        if prepare(&mut record, true)? {
            self.skipped += 1;
            return Ok(());
        }
        let mut built: Vec<(&str, Built<'_>)> = fields
            .into_iter()
            .map(|(name, found)| (name, Built::Value(record.convert(name, found))))
            .collect();
        for group in rules.chunk_by(|a, b| a.target == b.target) {
            let target = group[0].target;
            let is_in_call = matches!(target, "key" | "arg") || target.starts_with("if-");
            let is_in_return =
                !is_in_call && (matches!(target, "ret" | "outcome" | "revision") || group[0].is_role());
            match (target, record.is_call) {
                (
                    "f" | "client" | "type" | "id" | "event" | "operations" | "duration" | NAMESPACE | IGNORE
                    | UNSET | SKIP,
                    _,
                )
                | ("call" | "return" | "time", Some(_)) => {}
                (_, Some(is_call)) if if is_call { is_in_return } else { is_in_call } => {
                    record.mark_paths(
                        0,
                        group.iter().filter(|rule| !rule.part.is_each).flat_map(Rule::paths),
                        Mark::Seen,
                    )?;
                }
                _ => {
                    let name = if self.events.is_jepsen && matches!(target, "arg" | "ret") {
                        "value"
                    } else {
                        target
                    };
                    let value =
                        record.build(group)?.filter(|_| built.iter().all(|(taken, _)| *taken != name));
                    built.extend(value.map(|value| match value {
                        Built::Value(found) => (name, Built::Value(record.convert(target, found))),
                        other => (name, other),
                    }));
                }
            }
        }
        qualify_key(&mut record, &mut built)?;
        let stated = match event.filter(|_| !self.events.is_jepsen) {
            Some(EventType::Fail) => Some(("outcome", Found::text("fail"))),
            Some(EventType::Info) => Some(("outcome", Found::text("unknown"))),
            _ => end_time(&mut record)?.map(|end| ("return", Found::constant(end))),
        };
        let missing = stated.filter(|(name, _)| built.iter().all(|(taken, _)| taken != name));
        built.extend(missing.map(|(name, found)| (name, Built::Value(found))));
        let mut members = Vec::with_capacity(2 * built.len());
        record.write(&built, &self.general, &mut self.ignored, &mut members);
        let mut translated =
            Row { members, is_list: false, steps: Vec::new(), pool: Pool::default(), ..*row };
        visit(&mut translated)?;
        row.resume_at = translated.resume_at;
        Ok(())
    }

    /// Adds what the translation left out to a reader's notes.
    pub(crate) fn add_notes(&self, notes: &mut Vec<Note>) {
        let ignored: Vec<String> =
            self.ignored.iter().filter(|path| !self.naming.ignores(path)).cloned().collect();
        add_ignored(notes, (!ignored.is_empty()).then_some(Note::NotRead(ignored)));
        notes.extend(
            (self.skipped > 0)
                .then_some(Note::LeftOut { count: self.skipped, what: "records that the mapping skips" }),
        );
    }
}

/// Applies the rules that unset or ignore fields, and returns whether a rule skips the record.
fn prepare(record: &mut Record<'_>, has_kind: bool) -> ParseResult<bool> {
    let (rules, mut is_skipped) = (record.rules, false);
    for rule in rules
        .iter()
        .rev()
        .filter(|rule| matches!(rule.target, IGNORE | UNSET | SKIP) && rule.kind.is_some() == has_kind)
    {
        if !record.applies(0, rule)? {
            continue;
        }
        is_skipped |= rule.target == SKIP;
        for path in rule.source_paths() {
            match record.tree.find(0, path)? {
                Some(node) if rule.target == IGNORE => record.tree.mark(node, Mark::Used),
                Some(node) => record.tree.nodes[node].is_unset = record.tree.is_zero(node),
                None => {}
            }
        }
    }
    Ok(is_skipped)
}

/// Puts the record's namespaces before its key, as in `users/7`.
fn qualify_key<'a>(record: &mut Record<'a>, built: &mut Vec<(&str, Built<'a>)>) -> ParseResult<()> {
    let mut parts = Vec::new();
    for rule in record.rules.iter().filter(|rule| rule.target == NAMESPACE) {
        parts.extend(record.evaluate(0, [rule].into_iter())?);
    }
    if parts.is_empty() {
        return Ok(());
    }

    let key = match built.extract_if(.., |(name, _)| *name == "key").next() {
        Some((_, Built::Value(key))) => Some(key),
        _ => record.infer_key(),
    };
    if key.is_none() && record.is_call != Some(false) {
        let nested = (1..record.tree.nodes.len()).find(|&node| {
            record.tree.nodes[node].mark != Mark::Used
                && record.name(node).ranks[Field::Key as usize].is_some()
        });
        let rules = nested.map_or("key=value[0],value=value[1]".to_owned(), |node| {
            format!("key={}", quote_path(&record.tree.path(0, node)))
        });
        return Err(RawError::expected(record.at(&parts[0]), "a key beside the namespace").note(format!(
            "declare it, as in {}; if this field is the whole key, write `key=` for `namespace=`",
            names_option(&rules)
        )));
    }
    record.take(key.as_ref());
    let escape = |part| record.word(&record.convert("key", part)).replace('\\', "\\\\").replace('/', "\\/");
    let name = parts.into_iter().chain(key).map(escape).collect::<Vec<_>>().join("/");
    built.extend((record.is_call != Some(false)).then(|| ("key", Built::Value(Found::text(name)))));
    Ok(())
}

/// Returns the sum of the call time and the declared duration.
fn end_time(record: &mut Record<'_>) -> ParseResult<Option<Data<'static>>> {
    const SCALE: i128 = 1_000_000_000;
    let Some(duration) = record.get("duration")? else { return Ok(None) };
    if record.value(&duration).is_null() {
        return Ok(Some(Data::Null));
    }
    let mut sum = 0;
    for found in record.time(Field::Call)?.into_iter().chain([duration]) {
        let at = record.at(&found);
        let text = time_text(record.value(&found));
        let text = if text.contains(['e', 'E']) {
            text.parse::<f64>().map_or(text, |number| number.to_string().into())
        } else {
            text
        };
        let (whole, fraction) = text.split_once('.').unwrap_or((&text, ""));
        let parts = whole.parse::<u64>().ok().zip(format!("{fraction:0<9.9}").parse::<u32>().ok());
        let (whole, fraction) = parts.ok_or_else(|| {
            RawError::expected(at, "a call time and a duration as non-negative numbers in one unit")
        })?;
        sum += i128::from(whole) * SCALE + i128::from(fraction);
    }
    Ok(Some(Data::Number(format!("{}.{:09}", sum / SCALE, sum % SCALE).into())))
}
