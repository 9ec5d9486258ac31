//! Explains a lookup that lacks its result. `JSON.stringify` omits `undefined`, and Go may omit a zero value.

use anachron_syntax::error::{RawError, quoted};
use anachron_syntax::node::Row;
use anachron_vocabulary::{Outcome, Reply, Value};

use crate::ReadOptions;
use crate::ambiguity::Interpretation;
use crate::dialect::{Dialect, Timing};
use crate::guesses::Meaning;
use crate::json_fields::Fields;
use crate::json_operation::{Calls, Line, parse_fields, parse_line};
use crate::naming::{candidates, names_option, quote_path};
use crate::source::Source;
use crate::verb::Verb;

fn new_dialect(options: &ReadOptions) -> Dialect {
    let mut dialect = Dialect::new(options);
    dialect.timing = Timing::Undetermined;
    dialect
}

/// Returns the path at which an operation of this kind has a result, and whether that path was inferred.
fn find_result(source: Source<'_>, verb: Verb, options: &ReadOptions) -> Option<(String, bool)> {
    let (mut dialect, mut calls) = (new_dialect(options), Calls::default());
    source.find_map(|row| {
        let (Line::Operation { invocation, response: Some(response), .. }
        | Line::Return { invocation, response, .. }) = parse_line(row, 0, &mut dialect, &mut calls).ok()?
        else {
            return None;
        };
        let has_value = matches!(response.outcome, Outcome::Ok(Reply::Value(value)) if value != Value::Null);
        let is_inferred = dialect.has_inferred_result();
        // A mapping may have renamed the field.
        (invocation.verb == verb && has_value && (source.mapping.is_none() || is_inferred))
            .then(|| (dialect.result_path().to_owned(), is_inferred))
    })
}

/// Explains a lookup without a result as one that found nothing, if another of its kind has a result.
#[cold]
pub(super) fn explain(source: Source<'_>, verb: Verb, options: &ReadOptions) -> Option<Interpretation> {
    let (path, is_inferred) = find_result(source, verb, options)?;
    let rule = format!("{verb}.ret={} or null", quote_path(&path));
    let premise = format!("a `{verb}` without {} found no value", quoted(&path));
    // A standard or declared field is required. A response object that found nothing would be empty.
    let is_optional = is_inferred && !path.contains('.');
    Some(Interpretation::new(premise, rule).with(is_optional.then_some(Meaning::OmittedIsAbsent)))
}

/// Returns what `examine` finds in the first lookup of this kind that lacks its result.
fn find_in_omitted(
    source: Source<'_>,
    verb: Verb,
    options: &ReadOptions,
    examine: impl Fn(&Row<'_>, &Fields<'_>) -> Option<String>,
) -> Option<String> {
    let (mut dialect, mut calls) = (new_dialect(options), Calls::default());
    source.find_map(|row| {
        let mut fields = Fields::default();
        fields.locate(row, &mut dialect).ok()?;
        parse_fields(row, &fields, 0, &mut dialect, &mut calls).err()?;
        dialect.omitted_value.take().or(dialect.omitted_zero.take()).filter(|omitted| *omitted == verb)?;
        examine(row, &fields)
    })
}

/// Gives the `error` for a missing result the advice that the entire file supports.
#[cold]
pub(super) fn add_advice(
    error: RawError,
    dialect: &Dialect,
    source: Source<'_>,
    options: &ReadOptions,
) -> RawError {
    let Some(verb) = dialect.omitted_value.or(dialect.omitted_zero) else { return error };
    let path = find_result(source, verb, options).map(|(path, _)| quote_path(&path) + " or ");
    if path.is_none() && dialect.naming().declares_result(verb) {
        return error;
    }

    let mut advice = Vec::new();
    if path.is_none() {
        advice.extend(find_in_omitted(source, verb, options, |row, fields| {
            candidates::for_result(row, fields, verb, false)
        }));
    }
    let premise = if path.is_some() {
        "the operation found no value".to_owned()
    } else {
        format!("no `{verb}` found a value")
    };
    let rule = format!("{verb}.ret={}", path.unwrap_or_default());
    if dialect.omitted_zero.is_none() {
        advice.push(format!("if {premise}, pass {}", names_option(&format!("{rule}null"))));
    }
    if let Some(flag) = find_in_omitted(source, verb, options, candidates::true_flag) {
        advice.extend(["0", "\"\""].map(|zero| {
            let rules = format!("{rule}{zero},{verb}.ret=null if not {}", quote_path(&flag));
            format!("if the file omits a stored {zero}, pass {}", names_option(&rules))
        }));
    }
    if advice.is_empty() { error } else { error.note(advice.join("; ")) }
}
