//! Interprets the flag, such as `ok`, and the zeros of one response.

use anachron_syntax::node::{Node, Row};
use anachron_syntax::timestamp::is_time;

use super::aliases::{normalize_name, parse_outcome_word, strip_time_suffixes};
use super::details::{Flag, Role, boolean};
use super::dialect::Dialect;
use super::guesses::is_zero;
use super::json_fields::{Field, Fields, ReportedOutcome};
use super::naming::FalseMeans;
use super::verb::{ResultShape, Verb};

/// What the fields of a response say about its outcome.
#[derive(Clone, Copy)]
pub(super) struct Reported<'r> {
    pub(super) stated: Option<ReportedOutcome>,
    pub(super) result: Option<&'r Node<'r>>,
    /// Whether the key or element existed.
    pub(super) found: Option<bool>,
    /// The boolean result, if the flag decides it.
    pub(super) answer: Option<bool>,
}

impl<'r> Reported<'r> {
    /// Gives each field its usual meaning.
    #[inline]
    pub(super) fn new(fields: &Fields<'r>, stated: Option<ReportedOutcome>) -> Self {
        Self { stated, result: fields.at(Field::Ret), found: fields.found, answer: None }
    }

    /// Records the response as evidence, and gives its inferred fields the meanings that the mapping declares.
    #[inline(never)]
    pub(super) fn revise(&mut self, verb: Verb, fields: &Fields<'_>, dialect: &mut Dialect) {
        let result = self.result.and_then(|node| node.value().ok());
        let has_zero = dialect.has_inferred_result() && result.as_ref().is_some_and(is_zero);
        dialect.observe(verb, fields, self.stated, result);

        // In `"ok":false,"result":"timeout"`, the flag is not the result `false`.
        if self.stated == Some(ReportedOutcome::NotOk)
            && self.result_as_outcome() == Some(ReportedOutcome::Unknown)
        {
            self.stated = Some(ReportedOutcome::Error);
        }
        if has_zero {
            self.revise_zero(verb, fields, dialect);
        }
        let Some(meaning) = dialect.naming().false_means(verb) else {
            return;
        };
        match fields.flag {
            // Another field reports an error.
            _ if self.stated > Some(ReportedOutcome::NotOk) => {}
            Some(flag) if meaning == FalseMeans::Result => self.take_flag_as_result(verb, flag, dialect),
            Some(_) if meaning != FalseMeans::Unknown && dialect.details.reports_error() => {}
            Some(flag) if !flag.is_true => self.revise_false(meaning),
            None if fields.is_response_empty && meaning == FalseMeans::Unknown => self.revise_false(meaning),
            _ => {}
        }
    }

    fn result_as_outcome(&self) -> Option<ReportedOutcome> {
        parse_outcome_word(self.result?.text()?)
    }

    /// Disregards a result of 0 if another field has the operation's boolean result.
    fn revise_zero(&mut self, verb: Verb, fields: &Fields<'_>, dialect: &Dialect) {
        if dialect.details.answer(verb).is_some() {
            self.result = None;
        } else if dialect.guesses.is_unset_beside_flag(verb, dialect.result_path()) {
            self.answer = fields.flag.map(|flag| flag.is_true);
        }
    }

    fn take_flag_as_result(&mut self, verb: Verb, flag: SuccessFlag, dialect: &mut Dialect) {
        if verb == Verb::Delete {
            let path = dialect.path(flag.name).to_owned();
            dialect.details.push(&path, Role::Flag(Flag::Existed), boolean(flag.is_true), flag.at);
            self.stated = None;
        } else if verb.result_shape() == ResultShape::OptionalBool {
            self.answer = Some(flag.is_true);
            self.stated = None;
        }
    }

    fn revise_false(&mut self, meaning: FalseMeans) {
        match meaning {
            FalseMeans::Unknown => self.stated = Some(ReportedOutcome::Error),
            // The result describes an error.
            FalseMeans::Absent if self.result_as_outcome().is_some() => {}
            FalseMeans::Absent => {
                self.found = Some(false);
                self.stated = None;
            }
            FalseMeans::Nothing => self.stated = None,
            FalseMeans::Result => {}
        }
    }
}

/// An inferred boolean such as `ok`, which usually says whether the operation succeeded.
#[derive(Clone, Copy)]
pub(super) struct SuccessFlag {
    /// The index of the field's name in the dialect.
    pub(super) name: u32,
    pub(super) at: usize,
    pub(super) is_true: bool,
}

/// Returns a member such as `response` or `responded_at` if it has a time or `null`.
pub(super) fn response_time<'r>(row: &'r Row<'r>) -> Option<&'r Node<'r>> {
    const NAMES: [&str; 6] = ["response", "responded", "resp", "returned", "reply", "replied"];
    row.members.iter().find(|member| {
        member.name.starts_with(['r', 'R'])
            && NAMES.contains(&strip_time_suffixes(&normalize_name(&member.name)))
            && (is_time(member) || member.is_null())
    })
}
