//! Finds the argument of an operation in the fields of a record: `"f":"cas","arg":[1,2]`.

use std::collections::BTreeSet;
use std::sync::Arc;

use anachron_syntax::error::{ParseResult, RawError, quoted};
use anachron_syntax::node::{Node, Row};
use anachron_vocabulary::{Operation, Value};

use super::aliases::ranks;
use super::conditions::Condition;
use super::dialect::Dialect;
use super::json_fields::{Field, Fields};
use super::naming::{candidates, names_option};
use super::operands;
use super::verb::{ArgumentShape, Verb};

/// Builds the operation that `fields` describe.
#[inline]
pub(super) fn parse_operation(
    row: &Row<'_>,
    verb: Verb,
    fields: &Fields<'_>,
    dialect: &mut Dialect,
) -> ParseResult<Operation> {
    let arg = fields.at(Field::Arg);
    let argument = || {
        arg.ok_or_else(|| {
            let advice = candidates::for_argument(row, fields, verb, dialect.naming()).unwrap_or_else(|| {
                let example = names_option(&match verb {
                    Verb::CompareAndSet => "cas.expected=FIELD or null,cas.new=FIELD".to_owned(),
                    _ => format!("{verb}.arg=FIELD or 0"),
                });
                format!("name the field and the value that it has if omitted, as in {example}")
            });
            row.missing("arg", &format!(" for `{verb}`")).note(advice)
        })
    };
    let at = arg.map_or(row.end, |arg| arg.at);
    Ok(match verb.argument_shape() {
        ArgumentShape::Ignored if verb != Verb::Acquire => verb.nullary_operation(),
        ArgumentShape::Value => verb.unary_operation(argument()?.value()?),
        ArgumentShape::Steps => {
            let steps = argument()?;
            Operation::Transaction(dialect.step_reader.steps_of(steps)?)
        }
        ArgumentShape::Names => Operation::MultiRead(
            parse_registers(argument()?, false)?.into_iter().map(|(name, _)| name).collect(),
        ),
        ArgumentShape::Assignments => Operation::MultiWrite(parse_registers(argument()?, true)?.into()),
        ArgumentShape::Pair => {
            let parts =
                match (verb, fields.versions[0], fields.at(Field::Expected).zip(fields.at(Field::New))) {
                    (Verb::WriteIfVersion, Some(version), _) => Some((version, argument()?)),
                    (Verb::CompareAndSet, _, Some(parts)) => Some(parts),
                    _ => find_named_pair(argument()?)?,
                };
            let operation = match parts {
                Some((expected, new)) => {
                    Operation::CompareAndSet { expected: expected.value()?, new: new.value()? }
                }
                None => operands::operation(verb, argument()?.value()?, at)?,
            };
            if verb == Verb::WriteIfVersion
                && !matches!(operation, Operation::CompareAndSet { expected: Value::Integer(_), .. })
            {
                let at = fields.versions[0].map_or(at, |version| version.at);
                return Err(RawError::expected(at, "a value and an integer version, such as `[\"a\",0]`"));
            }
            operation
        }
        _ => operands::operation(verb, arg.map_or(Ok(Value::Null), Node::value)?, at)?,
    })
}

/// Parses the registers of a multi-read, or those of a multi-write with their new values.
fn parse_registers(argument: &Node<'_>, has_values: bool) -> ParseResult<Vec<(Arc<str>, Value)>> {
    let expected = if has_values {
        "an object of register names and values, such as `{\"x\":1,\"y\":2}`"
    } else {
        "a non-empty array of register names"
    };
    let mut argument = argument.clone();
    argument.open(1)?;
    if argument.is_map() != has_values || argument.children().is_empty() {
        return Err(RawError::expected(argument.at, expected));
    }
    let mut seen = BTreeSet::new();
    let registers = argument.children().iter().map(|item| {
        match if has_values { Some(&*item.name) } else { item.text() } {
            Some(name) if seen.insert(name) => Ok((name.into(), item.value()?)),
            Some(_) => Err(RawError::expected(item.name_at, "unique register names")),
            None => Err(RawError::expected(item.at, expected)),
        }
    });
    registers.collect()
}

/// Finds the expected and the new value in an object such as `{"old":1,"new":2}`.
pub(super) fn find_named_pair<'r>(
    argument: &'r Node<'r>,
) -> ParseResult<Option<(&'r Node<'r>, &'r Node<'r>)>> {
    let (mut expected, mut new) = (None, None);
    for member in argument.children() {
        let ranks = ranks(&member.name).unwrap_or_default();
        if ranks[Field::Expected as usize].is_some() {
            expected = Some(member);
        } else if ranks[Field::New as usize].is_some() {
            new = Some(member);
        } else if let Some(condition) = Condition::from_name(&member.name)
            && condition.affects(Verb::CompareAndSet, &member.value()?)
        {
            return Err(RawError::expected(member.at, "only the expected value and the new value")
                .found(format!("the condition {}", quoted(&member.name))));
        }
    }
    Ok(expected.zip(new))
}
