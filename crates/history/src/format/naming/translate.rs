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
mod output;
mod record;
mod tree;
mod write;

use std::borrow::Cow;

use super::rule::{FIELDS, IGNORE, Part, Rule, SKIP, Step, UNSET};
use super::{Naming, Original};
use crate::format::details::MAX_NAMES;
use crate::format::error::{ParseResult, RawError, count_newlines};
use crate::format::ignored::{WRAPPER, add_ignored};
use crate::format::json::Json;
use crate::format::json_fields::Field;
use crate::format::json_objects::{Layout, first, for_each_record, unwrap_history, wrapper_fields};
use crate::format::pairing::EventType;
use crate::format::raw::edn_to_lines;
use crate::format::{Format, Note, ReadOptions, contains_events, porcupine_events};
use events::{Events, Header, standard_kind};
pub(in crate::format) use output::Output;
use record::{Found, NameCache, Record};
use tree::{Mark, Tree};
use write::Built;

/// Translates the records of one file, in order.
#[derive(Debug)]
pub(in crate::format) struct Translator {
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
    /// Returns a translator if the mapping needs one for operations in JSON.
    pub(in crate::format) fn if_needed(naming: &Naming) -> Option<Self> {
        naming.needs_translation().then(|| Self::new(naming))
    }

    fn new(naming: &Naming) -> Self {
        let is_renamed =
            |role: &str| naming.rules.iter().all(|rule| rule.target != role || rule.renames().is_some());
        let stays = |rule: &&Rule| {
            rule.is_role() && is_renamed(rule.target) || rule.target == IGNORE && rule.renames().is_some()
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
    pub(in crate::format) fn reader_naming(&self) -> Naming {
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
        Naming {
            rules: Vec::new(),
            words: self.naming.words.clone(),
            fields,
            original: Some(Box::new(original)),
        }
    }

    /// Consumes a record and appends its translation, unless the mapping skips it.
    pub(in crate::format) fn translate<'a>(
        &mut self,
        text: &'a str,
        json: &mut Json<'a>,
        out: &mut Output,
    ) -> ParseResult<()> {
        let tree = Tree::read(text, json)?;
        if tree.find(0, "event")?.is_some_and(|node| tree.source(node) == "\"fault\"") {
            out.push(tree.nodes[0].at, tree.source(0), true);
            out.text.push('\n');
            return Ok(());
        }
        let rules = &*self.rules;
        let mut record = Record {
            tree,
            rules,
            names: &mut self.names,
            kind: String::new(),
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
                    "f" | "client" | "type" | "id" | "event" | "operations" | "duration" | IGNORE | UNSET
                    | SKIP,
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
        let stated = match event.filter(|_| !self.events.is_jepsen) {
            Some(EventType::Fail) => Some(("outcome", "\"fail\"".into())),
            Some(EventType::Info) => Some(("outcome", "\"unknown\"".into())),
            _ => end_time(&mut record)?.map(|end| ("return", end.into())),
        };
        let missing =
            stated.filter(|(name, _): &(_, Cow<'_, str>)| built.iter().all(|(taken, _)| taken != name));
        built.extend(missing.map(|(name, text)| (name, Built::Value(Found::Constant(text)))));
        record.write(&built, &self.general, &mut self.ignored, out);
        Ok(())
    }

    /// Adds what the translation left out to a reader's notes.
    pub(in crate::format) fn add_notes(&self, notes: &mut Vec<Note>) {
        let ignored: Vec<String> =
            self.ignored.iter().filter(|path| !self.naming.ignores(path)).cloned().collect();
        add_ignored(notes, (!ignored.is_empty()).then_some(Note::NotRead(ignored)));
        notes.extend(
            (self.skipped > 0)
                .then_some(Note::LeftOut { count: self.skipped, what: "records that the mapping skips" }),
        );
    }

    /// Translates all the records of a JSON file. Returns whether the last one was truncated.
    fn translate_file(&mut self, text: &str, out: &mut Output) -> ParseResult<bool> {
        let (layout, text, others) = find_records(text, &self.naming)?;
        self.ignored.extend(others.iter().map(|name| format!("{WRAPPER}{name}")));
        for_each_record(&text, layout, self.naming.is_positional(), |json| self.translate(&text, json, out))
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

/// Returns the sum of the call time and the declared duration, as JSON text.
fn end_time(record: &mut Record<'_>) -> ParseResult<Option<String>> {
    const SCALE: i128 = 1_000_000_000;
    let Some(duration) = record.get("duration")? else { return Ok(None) };
    if record.source(&duration) == "null" {
        return Ok(Some("null".to_owned()));
    }
    let mut sum = 0;
    for found in record.time(Field::Call)?.into_iter().chain([duration]) {
        let at = record.tree.nodes[if let Found::Node(node) = found { node } else { 0 }].at;
        let text = record.source(&record.convert("duration", found));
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
    Ok(Some(format!("{}.{:09}", sum / SCALE, sum % SCALE)))
}

/// Returns the layout of a JSON file's records, their text at its original offsets, and the fields that stand beside them.
fn find_records<'a>(text: &'a str, naming: &Naming) -> ParseResult<(Layout, Cow<'a, str>, Vec<String>)> {
    let is_one_array =
        text.trim_start().strip_prefix('[').is_some_and(|rest| rest.trim_start().starts_with(['[', '{']));
    if naming.is_positional() && !is_one_array && text.trim_start().starts_with('[') {
        return Ok((Layout::Lines, text.into(), Vec::new()));
    }
    let Some(path) =
        naming.rules.iter().filter(|rule| rule.target == "operations").flat_map(Rule::source_paths).next()
    else {
        let (layout, text) = Layout::detect(text);
        let Some(array) = unwrap_history(&text, layout) else { return Ok((layout, text, Vec::new())) };
        let others = wrapper_fields(&text, layout, &array);
        return Ok((Layout::Array, array.into(), others));
    };
    let text = text.replace('\n', "\r");
    let mut json = Json::new(&text, text.len() - text.trim_start().len());
    let tree = Tree::read(&text, &mut json)?;
    if !text[json.at..].trim().is_empty() {
        return Err(RawError::expected(
            text.len() - text[json.at..].trim_start().len(),
            "the end of the file after the object that holds the operations",
        ));
    }
    let array = tree.find(0, path)?.filter(|&node| tree.is_array(node));
    let array = array.ok_or_else(|| {
        RawError::expected(tree.nodes[0].at, format!("an array of operations in `{path}`")).found("none")
    })?;
    let chain = std::iter::successors(Some(array), |&node| Some(tree.nodes[node].parent))
        .take_while(|&node| node != 0);
    let siblings =
        chain.flat_map(|node| tree.children(tree.nodes[node].parent).filter(move |&other| other != node));
    let others = siblings.take(MAX_NAMES).map(|node| tree.path(0, node)).collect();
    Ok((Layout::Array, (" ".repeat(tree.nodes[array].at) + tree.source(array)).into(), others))
}

/// Calls `visit` with the word at `path` in each record of a JSON file that has one.
pub(super) fn for_each_word(
    text: &str,
    naming: &Naming,
    path: &str,
    mut visit: impl FnMut(&str),
) -> ParseResult<()> {
    let (layout, text, _) = find_records(text, naming)?;
    let visit_record = |json: &mut _| {
        let tree = Tree::read(&text, json)?;
        tree.find(0, path)?.into_iter().for_each(|node| visit(&tree.word(node)));
        Ok(())
    };
    for_each_record(&text, layout, naming.is_positional(), visit_record).map(drop)
}

/// A file that has been translated to JSON Lines.
pub(in crate::format) struct Translation<'a> {
    pub(in crate::format) text: String,
    /// The options with which to read `text`.
    pub(in crate::format) options: ReadOptions,
    /// The original, or its conversion from EDN with the offset of each line and of its map.
    json: Cow<'a, str>,
    edn_offsets: Vec<(usize, usize)>,
    translator: Translator,
    truncated_line: Option<usize>,
}

impl<'a> Translation<'a> {
    /// Translates a file, or returns `None` if its reader can apply the mapping.
    pub(in crate::format) fn of(
        format: Format,
        text: &'a str,
        options: &ReadOptions,
    ) -> ParseResult<Option<Self>> {
        let naming = &options.names;
        if !naming.needs_translation() && !naming.has_operation_fields() {
            return Ok(None);
        }
        let (json, edn_offsets) = match format {
            Format::JepsenLog if naming.needs_translation() => {
                return Err(RawError::expected(
                    0,
                    "JSON, EDN or a table, because the mapping refers to fields",
                )
                .found("a Jepsen log")
                .note("check the test's `history.edn`"));
            }
            Format::JepsenLog => return Ok(None),
            Format::Edn => edn_to_lines(text).map(|(lines, offsets)| (lines.into(), offsets))?,
            Format::JsonLines => {
                let (layout, records, _) = find_records(text, naming)?;
                // Rules refer to the `Input` and `Output` that Porcupine's events are converted to.
                let is_porcupine = first(&records, layout)
                    .is_some_and(|json| porcupine_events::is_event(&json))
                    && !options.raw
                    && naming.rules.iter().all(|rule| rule.target != "event");
                if is_porcupine || !naming.needs_translation() && !contains_events(&records, layout, options)
                {
                    return Ok(None);
                }
                (Cow::Borrowed(text), Vec::new())
            }
        };
        let (mut translator, mut out) = (Translator::new(naming), Output::default());
        let truncated =
            translator.translate_file(&json, &mut out).map_err(|error| locate_in_edn(&edn_offsets, error))?;
        let truncated_line = truncated.then(|| count_newlines(text.trim_end()) + 1);
        let options = ReadOptions { names: translator.reader_naming(), ..options.clone() };
        Ok(Some(Self { text: out.text, options, json, edn_offsets, translator, truncated_line }))
    }

    /// Returns whether the times of events are their positions in the file.
    pub(in crate::format) fn is_positional(&self) -> bool {
        self.translator.events.is_positional == Some(true)
    }

    /// Adds what the translation left out to a reader's notes.
    pub(in crate::format) fn add_notes(&self, notes: &mut Vec<Note>) {
        self.translator.add_notes(notes);
        notes.extend(self.truncated_line.map(|line| Note::LastLineCut { line }));
    }

    /// Converts an error in the translation to one in the file.
    #[cold]
    pub(in crate::format) fn locate(&self, error: RawError) -> RawError {
        // Translating again spares a file without errors the memory for the offsets.
        let mut out = Output::traced();
        let _ = Translator::new(&self.translator.naming).translate_file(&self.json, &mut out);
        let error = if self.edn_offsets.is_empty() { error } else { error.describe_in(&self.text) };
        locate_in_edn(&self.edn_offsets, out.locate(error))
    }
}

fn locate_in_edn(offsets: &[(usize, usize)], error: RawError) -> RawError {
    error.map_offsets(|at| {
        offsets[..offsets.partition_point(|&(line, _)| line <= at)].last().map_or(at, |&(_, map)| map)
    })
}
