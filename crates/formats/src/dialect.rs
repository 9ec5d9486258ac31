//! Recognizes the fields of an operation under non-standard names.
//!
//! ```json
//! {"clientId":0,"op":"write","object":"x","value":1,"start":120,"end":180,"status":"ok"}
//! ```
//!
//! A non-standard field is used in place of a missing standard field if its name is a known alias and its
//! value has a suitable type. The line is rejected, with an error that names the field, if the field looks
//! like one that affects the verdict (the key, argument, result or outcome) but contradicts it or cannot be
//! parsed as one. Conditions and additional results are passed to [`Details`]. Other unused
//! fields are ignored and listed by [`Dialect::notes`].
//!
//! Arguments and results may be nested in `Input` and `Output` objects, as in Porcupine's operations
//! serialized by Go:
//! `{"ClientId":0,"Input":{"Op":"put","Key":"a","Value":"1"},"Call":10,"Output":{"Value":""},"Return":20}`.
//!
//! Field names that the user specifies in a [`Naming`] take precedence.
//!
//! Each distinct name is classified once per file.

mod evidence;
mod remaining;
mod resolve;
mod roles;

use anachron_history::Names;
use anachron_syntax::error::{ParseResult, RawError};
use anachron_syntax::node::Node;
use anachron_syntax::timestamp::TimeFormat;

use super::ReadOptions;
use super::aliases::{
    Ranks, is_call_or_return, is_operation_field, means_not_found, normalize_name, parse_outcome_word, ranks,
};
use super::details::{self, Details, MAX_NAMES, Role, Side, Survey};
use super::error_texts::ErrorTexts;
use super::guesses::Guesses;
use super::ignored::add_ignored;
use super::json_fields::{Field, Fields, ReportedOutcome};
use super::json_lines::omitted::Omissions;
use super::json_steps::StepReader;
use super::naming::{Inferred, Naming};
use super::note::Note;
use super::second_results::SecondResults;
use super::values::ResultField;
use super::verb::Verb;

/// The field that names the server that responded.
const NODE: &str = "node";

/// The object that contains a field: the line itself, or its nested request or response.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(super) enum Scope {
    #[default]
    Line,
    Input,
    Output,
}

impl Scope {
    /// Returns the scope of a nested object with this name.
    pub(super) fn for_object(name: &str) -> Option<Self> {
        Some(match &*normalize_name(name) {
            "input" | "request" | "req" | "args" | "arguments" | "params" => Self::Input,
            "output" | "response" | "resp" | "result" | "reply" => Self::Output,
            _ => return None,
        })
    }

    fn side(self) -> Side {
        match self {
            Self::Line => Side::Line,
            Self::Input => Side::Request,
            Self::Output => Side::Response,
        }
    }

    /// Returns whether `field` may appear in this scope.
    fn allows(self, field: Field) -> bool {
        match self {
            Self::Line => true,
            Self::Input => {
                !matches!(field, Field::Client | Field::Ret | Field::Outcome | Field::Call | Field::Return)
            }
            Self::Output => matches!(field, Field::Ret | Field::Outcome),
        }
    }
}

/// Returns whether an object with such a name, as `op` or `payload`, is the request if nothing else names the operation.
pub(super) fn may_hold_request(ranks: &Ranks) -> bool {
    ranks[Field::F as usize].is_some() || ranks[Field::Arg as usize].is_some_and(|rank| rank.is_weak)
}

/// The cached classification of a non-standard field name.
#[derive(Debug, Default)]
#[allow(clippy::struct_excessive_bools)] // the flags are independent
struct NameInfo {
    /// The scope in which the name first appeared.
    scope: Scope,
    /// How well the name matches each standard field, or `None` if it matches none.
    ranks: Option<Ranks>,
    /// The scope of the field's members, if the name denotes a nested request or response object.
    nested_scope: Option<Scope>,
    /// The kind of version that the field holds, if any.
    version: Option<Version>,
    /// The condition or result that the field holds, if it is not mapped to a standard field.
    role: Option<Role>,
    /// Whether the field may be a condition or a result even if its value is a scalar.
    is_relevant: bool,
    /// Whether the field's values are examined, in case they contradict its name.
    is_surveyed: bool,
    /// Whether the name is typical of metadata.
    is_typical: bool,
    /// Whether the name is that of a time, which leaves only booleans to examine, as in `"completed":false`.
    is_time: bool,
    /// The number of values that have been examined.
    surveyed: usize,
    /// The standard field that the name was mapped to, for reporting in a note.
    mapped_to: Option<Field>,
    /// Whether the field has held a result, whatever it has held since.
    has_held_result: bool,
    was_ignored: bool,
    /// Whether the field has held the argument of an operation that takes none.
    has_lost_argument: bool,
    /// Whether the field has reported the success of a read whose value was in another field.
    has_held_status: bool,
    /// The first value that was taken from the field as the value of a read.
    first_result: Option<String>,
    /// Whether the field has had an integer that was not taken as the key, because its name has other meanings.
    has_skipped_key: bool,
}

/// The role of a field that holds a key's version. The discriminant is an index into `Fields::versions`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Version {
    /// The version that a put expects to replace.
    Expected,
    /// The version that a read returned.
    Returned,
}

impl Version {
    fn classify(scope: Scope, name: &str) -> Option<Self> {
        match (&*normalize_name(name), scope) {
            ("expectedversion" | "ifversion" | "ifmatch" | "oldversion", Scope::Line | Scope::Input) => {
                Some(Self::Expected)
            }
            ("version" | "ver", Scope::Input) => Some(Self::Expected),
            ("version" | "ver", Scope::Line | Scope::Output) => Some(Self::Returned),
            _ => None,
        }
    }
}

/// A non-standard field of a line that may be an alias of a standard field, a version, a condition or a
/// nested object.
#[derive(Clone, Copy, Debug)]
pub(super) struct ExtraField<'r> {
    /// The index of the field's name in `Dialect::names`.
    name: u32,
    node: &'r Node<'r>,
    is_used: bool,
}

/// Whether operations have call and return times.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(super) enum Timing {
    /// Every operation must have times, because an earlier one did or because the input is a stream.
    #[default]
    Required,
    /// No operation has been read yet. The first one determines whether times are required.
    Undetermined,
    /// No operation has times.
    Clockless,
}

/// The field names and conventions of a file, inferred as it is read.
#[derive(Default, Debug)]
#[allow(clippy::struct_excessive_bools)] // the flags are independent
pub(super) struct Dialect {
    pub(super) naming: Naming,
    /// The non-standard field names seen so far. Nested names are stored as paths, such as `Input.Key`.
    names: Names,
    name_info: Vec<NameInfo>,
    /// The format of the file's timestamps.
    pub(super) time_format: TimeFormat,
    /// Whether a time did not fit in 64 bits with the decimal places of that format.
    pub(super) has_time_overflow: bool,
    pub(super) timing: Timing,
    /// Advice on the fields that may hold the times, if the first operation has none.
    pub(super) time_advice: Option<String>,
    pub(super) step_reader: StepReader,
    /// Whether transactions have their results in their steps instead of in `ret`, or `None` before the first
    /// transaction that reads. Inferred only for histories without timestamps.
    pub(super) has_inline_results: Option<bool>,
    /// Whether any line has had a nested request object, as Porcupine's operations do.
    pub(super) is_porcupine: bool,
    /// Whether any line declared that timestamps are in nanoseconds.
    pub(super) is_in_nanoseconds: bool,
    /// Whether operations name their clients, or `None` before the first operation.
    pub(super) has_clients: Option<bool>,
    /// The number of lines that are not operations.
    pub(super) annotation_count: usize,
    pub(super) guesses: Guesses,
    pub(super) errors: ErrorTexts,
    /// Whether any put specified an expected version.
    pub(super) has_versions: bool,
    pub(super) second_results: SecondResults,
    /// Whether an acquire has returned a field named `token`.
    pub(super) has_tokens: bool,
    /// The name of the current line's result, if it is an alias.
    result_name: Option<u32>,
    /// The conditions and additional results of the current line.
    pub(super) details: Details,
    /// Whether the reader takes `details` after each line. Otherwise, a line that has any is an error.
    pub(super) takes_details: bool,
    pub(super) survey: Survey,
    pub(super) inferred: Inferred,
    /// The standard names that the file uses for something else.
    replaced: Vec<&'static str>,
    /// Whether a status of zero is taken as it stands.
    keeps_zeros: bool,
    /// Whether the mapping took fields out of a nested request object.
    had_nested_input: bool,
    /// Whether an operation has had `{}` as its argument, so that it may be a stored value.
    pub(super) stores_empty_maps: bool,
    /// Whether an update has had a list or a map as its argument, which may include its key.
    pub(super) has_compound_arguments: bool,
    /// The name of a field that has held a result beside a zero-filled argument. It then holds the results, even empty ones.
    output_name: Option<u32>,
    /// Whether `arg` has held the argument of an operation that takes none.
    has_lost_argument: bool,
    /// Whether a field such as `swapped` has held the boolean result of an operation.
    pub(super) has_answer_field: bool,
    /// Set if the current line lacks its boolean result. Holds an error unless another field implies the result.
    pub(super) omitted_answer: Option<ParseResult<()>>,
    pub(super) omissions: Omissions,
    /// The advice on the first operation that has no field for its return time, once there has been one.
    #[allow(clippy::option_option)] // the advice is computed once, and there may be none
    pub(super) return_advice: Option<Option<String>>,
    /// Whether the survey has examined a field of the current line.
    pub(super) had_unfamiliar_fields: bool,
    /// The aliases on the current line, and the fields that they stand for.
    pub(super) aliases: Vec<(u32, Field)>,
}

impl Dialect {
    pub(super) fn new(options: &ReadOptions) -> Self {
        let naming = options.names.clone();
        let is_in_request = |path: &String| {
            path.split_once('.').is_some_and(|(name, _)| Scope::for_object(name) == Some(Scope::Input))
        };
        let had_nested_input = naming.moved_paths().iter().any(is_in_request);
        Self { naming, had_nested_input, keeps_zeros: options.keeps_zeros, ..Self::default() }
    }

    pub(super) fn naming(&self) -> &Naming {
        &self.naming
    }

    /// Returns whether the user specified any names.
    pub(super) fn has_naming(&self) -> bool {
        self.naming.renames()
    }

    /// Returns whether the lines so far have only standard names, and there is no mapping.
    pub(super) fn is_native(&self) -> bool {
        self.naming.is_empty() && self.name_info.iter().all(|info| info.mapped_to.is_none())
    }

    /// Returns the field of the results of lookups, unless it is the native one.
    pub(super) fn result_field(&self) -> Option<ResultField> {
        let inferred = self.names.iter().zip(&self.name_info).find(|(_, info)| info.has_held_result);
        let field = self.naming.result_field().or(inferred.map(|(name, _)| ResultField::new(name)))?;
        Some(ResultField { has_flag: field.has_flag || self.guesses.has_found_field, ..field })
    }

    /// Returns whether a result of 0 or `""` means "no value" if nothing writes it.
    pub(super) fn infers_zeros(&self) -> bool {
        self.guesses.has_zero_lookup && !self.guesses.has_found_zero
    }

    /// Records a field with a non-standard name. Returns the field if it needs to be resolved, or `None` if
    /// it can be ignored.
    #[inline]
    pub(super) fn record_field<'r>(
        &mut self,
        node: &'r Node<'r>,
        fields: &mut Fields<'r>,
    ) -> Option<ExtraField<'r>> {
        if node.name == NODE {
            fields.server = Some(node);
        }
        self.record_field_in(Scope::Line, &node.name, node, fields)
    }

    fn record_field_in<'r>(
        &mut self,
        scope: Scope,
        path: &str,
        node: &'r Node<'r>,
        fields: &mut Fields<'r>,
    ) -> Option<ExtraField<'r>> {
        let name = &*node.name;
        let id = self.names.intern(path);
        if id as usize == self.name_info.len() {
            let ranks = ranks(name).and_then(|mut ranks| {
                for field in Field::ALL {
                    ranks[field as usize] = ranks[field as usize].filter(|_| scope.allows(field));
                }
                ranks.iter().any(Option::is_some).then_some(ranks)
            });
            let nested_scope = if scope == Scope::Line { Scope::for_object(name) } else { None };
            let is_ignored = self.naming.ignores(path);
            let may_be_key =
                ranks.and_then(|ranks| ranks[Field::Key as usize]).is_some_and(|rank| rank.is_weak);
            let has_role = self.naming.role(path).is_some();
            let version = Version::classify(scope, name).filter(|_| !is_ignored && !has_role);
            let is_relevant = details::is_relevant(path, scope.side(), &self.naming);
            self.name_info.push(NameInfo {
                scope,
                ranks,
                nested_scope,
                version,
                role: Role::classify(path, scope.side(), &self.naming),
                is_relevant,
                is_surveyed: !is_relevant
                    && !is_ignored
                    && self.name_info.len() < MAX_NAMES
                    && !self.naming.is_standard_field(path)
                    && (scope == Scope::Output && ranks.is_none() || may_be_key || !is_operation_field(name)),
                is_typical: !details::is_unfamiliar(path, scope.side()),
                is_time: !is_ignored && !self.naming.is_standard_field(path) && is_call_or_return(name),
                ..NameInfo::default()
            });
        }
        let info = &mut self.name_info[id as usize];

        if info.is_relevant
            || info.is_surveyed
            || node.is_container()
            || info.is_time && node.flag().is_some()
        {
            fields.remaining.push(ExtraField { name: id, node, is_used: false });
        }
        if info.version.is_some() {
            info.was_ignored = true;
        } else if info.ranks.is_none() && info.nested_scope.is_none() {
            info.was_ignored = true;
            return None;
        }
        Some(ExtraField { name: id, node, is_used: false })
    }

    fn map_name(&mut self, name: u32, field: Field) {
        self.name_info[name as usize].mapped_to = Some(field);
        self.name_info[name as usize].has_held_result |= field == Field::Ret;
        self.aliases.push((name, field));
    }

    /// Records that another line has used the [`aliases`](Self::aliases) of an earlier one.
    #[inline]
    pub(super) fn repeat_aliases(&mut self, aliases: &[(u32, Field)]) {
        for &(name, field) in aliases {
            self.name_info[name as usize].mapped_to = Some(field);
        }
    }

    /// Returns whether a field with this name has been recorded as a non-standard one.
    pub(super) fn knows_name(&self, name: &str) -> bool {
        self.names.find(name).is_some()
    }

    /// Returns whether the member with this name has stated the outcome of the current line.
    pub(super) fn has_stated_outcome(&self, name: &str) -> bool {
        let is_named = |id: u32| self.names.name(id).rsplit('.').next() == Some(name);
        self.aliases.iter().any(|&(id, field)| field == Field::Outcome && is_named(id))
    }

    /// Returns whether a number or a string in this field of a line no longer has any effect.
    pub(super) fn is_metadata(&self, name: &str) -> bool {
        self.names.find(name).map(|id| &self.name_info[id as usize]).is_some_and(|info| {
            info.ranks.is_none()
                && info.nested_scope.is_none()
                && info.version.is_none()
                && !info.is_relevant
                && !info.is_surveyed
        })
    }

    /// Returns what earlier lines have taught that changes how the fields of later ones are resolved.
    pub(super) fn conventions(&self) -> (Option<u32>, bool) {
        (self.output_name, self.stores_empty_maps)
    }

    /// Rejects a field that was left out although the lines so far suggest that it is a condition or a result.
    pub(super) fn require_metadata(&self) -> ParseResult<()> {
        self.survey.require_metadata()?;
        self.second_results.require_unambiguous(false)
    }

    /// Returns notes about the file, such as which fields were mapped or ignored.
    pub(super) fn notes(&self) -> Vec<Note> {
        let names_where = |predicate: fn(&NameInfo) -> bool| {
            self.names.iter().zip(&self.name_info).filter(move |(_, info)| predicate(info))
        };
        let mapped: Vec<_> = names_where(|info| info.mapped_to.is_some())
            .filter_map(|(name, info)| Some((name.to_owned(), info.mapped_to?.name())))
            .collect();
        let unused =
            names_where(|info| info.was_ignored && info.mapped_to.is_none() || info.has_lost_argument)
                // `node` is used in reports, so it does not count as ignored.
                .filter(|(name, info)| *name != NODE && !(self.has_versions && info.version.is_some()))
                .map(|(name, _)| name);
        let unused =
            unused.chain(self.has_lost_argument.then_some("arg")).chain(self.replaced.iter().copied());
        let mut notes: Vec<Note> = Vec::new();
        notes.extend((!mapped.is_empty()).then_some(Note::Understood(mapped)));
        notes.extend(self.survey.ledger.note(unused, &self.naming));
        add_ignored(&mut notes, self.second_results.note());
        notes.extend(self.errors.note());
        notes.extend((self.has_clients == Some(false)).then_some(Note::NoClients));
        notes.extend((self.annotation_count > 0).then_some(Note::Remarks(self.annotation_count)));
        notes
    }

    /// Returns the operation that a value names, if it is a known one.
    #[inline]
    pub(super) fn read_verb(&self, node: &Node<'_>) -> ParseResult<Option<Verb>> {
        match node.text() {
            Some(name) => Ok(Verb::from_alias(self.naming.operation(name))),
            // A number or boolean can name an operation only through a user mapping such as `read=0`.
            None if self.has_naming() && (node.is_number() || node.flag().is_some()) => {
                Ok(Verb::from_alias(self.naming.operation(&node.word())))
            }
            None if node.is_number() => Err(Verb::unknown_code_error(node.at)),
            None => Err(RawError::expected(node.at, "an operation name as a string")),
        }
    }

    /// Returns the outcome that a word denotes, after applying the user's mappings.
    pub(super) fn outcome(&self, name: &str) -> Option<ReportedOutcome> {
        parse_outcome_word(self.naming.outcome(name))
    }

    pub(super) fn other_outcome(&mut self, word: &str) -> Option<ReportedOutcome> {
        self.inferred.other_outcome(&self.naming, word)
    }

    /// Returns whether the outcome word `name`, such as `ErrNoKey`, means that `verb` found no value.
    pub(super) fn is_not_found(&self, name: &str, verb: Verb) -> bool {
        verb.is_lookup() && means_not_found(self.naming.outcome(name))
    }
}
