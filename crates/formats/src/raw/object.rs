//! Decodes JSON objects so that no field can be overlooked: a field that the decoder leaves is an error.

use anachron_syntax::error::{ParseResult, RawError, quoted};
use anachron_syntax::node::{Data, Node};
use anachron_vocabulary::Value;

use super::RawOperation;
use crate::Naming;
use crate::aliases::{
    OutcomeHint, names_failure, normalize_name, parse_outcome_hint, parse_outcome_word, ranks,
};
use crate::json_fields::{Field, ReportedOutcome};
use crate::naming::{names_option, option, quote_path};
use crate::verb::{ArgumentShape, Verb};

/// Returns whether a field with this name describes how an operation was run or logged, rather than what it did.
pub fn is_metadata(name: &str) -> bool {
    const NAMES: &str = "id uuid requestid reqid opid msgid traceid spanid correlationid node nodeid server serverid \
                         host hostname endpoint replica member memberid region zone thread threadid pid worker \
                         attempt attempts retries time timestamp ts comment note phase test run seed model term trace span";
    let name = normalize_name(name);
    NAMES.as_bytes().split(|&byte| byte == b' ').any(|known| known == name.as_bytes())
        || ["latency", "duration", "elapsed"].iter().any(|prefix| name.starts_with(prefix))
}

/// Returns whether `null` in a field with this name says that a key was absent, rather than that the field is unused.
pub fn null_means_absent(name: &str) -> bool {
    let name = normalize_name(name);
    ["prev", "old", "prior", "expect", "ifvalue"].iter().any(|prefix| name.starts_with(prefix))
}

/// Returns what a built-in model would take one of an operation's other fields for, and the option that declares it.
pub fn declaration_hint(
    operation: &RawOperation,
    name: &str,
    value: &Value,
) -> Option<(&'static str, String)> {
    let ranks = ranks(name).filter(|_| *value != Value::Null)?;
    let is_strong = |field: Field| ranks[field as usize].is_some_and(|rank| !rank.is_weak);
    let hint = ranks[Field::Outcome as usize]
        .map(|_| parse_outcome_hint(name, &Node::from_value(0, value), parse_outcome_word));
    // A name such as `val` fits both an argument and a result.
    let needs_argument =
        Verb::from_alias(&operation.f).is_some_and(|verb| verb.argument_shape() != ArgumentShape::Ignored);
    let may_be_argument = is_strong(Field::Arg) && operation.arg == Value::Null && *value != operation.ret;
    Some(match hint {
        Some(OutcomeHint::Outcome(outcome)) if outcome != ReportedOutcome::Ok => (
            "outcome",
            if names_failure(name) {
                names_option(&format!("unknown if {}", quote_path(name)))
            } else {
                option("outcome", name)
            },
        ),
        _ if is_strong(Field::Key) && operation.key == Value::Null => ("key", option("key", name)),
        _ if is_strong(Field::Ret)
            && operation.ret == Value::Null
            && *value != operation.arg
            && !(may_be_argument && needs_argument) =>
        {
            ("result", option(&format!("{}.ret", operation.f), name))
        }
        _ if may_be_argument => ("argument", option(&format!("{}.arg", operation.f), name)),
        _ => return None,
    })
}

/// The fields of an object that have not been decoded yet. A field that is `null` counts as missing.
pub(crate) struct Object<'a> {
    /// The offset of the object.
    pub(crate) at: usize,
    members: Vec<Node<'a>>,
    /// The fields that the user ignores, or `None` if the object has already been validated.
    names: Option<&'a Naming>,
    /// Whether the object lacks a revision, which an unknown integer field may therefore hold.
    pub(crate) lacks_revision: bool,
}

impl<'a> Object<'a> {
    /// Decodes an object or `null`.
    pub(crate) fn read<T>(
        node: Node<'a>,
        names: Option<&'a Naming>,
        decode: impl FnOnce(&mut Self) -> ParseResult<T>,
    ) -> ParseResult<T> {
        let mut object = Self::open(node, names)?;
        let decoded = decode(&mut object)?;
        object.reject_unread()?;
        Ok(decoded)
    }

    fn open(mut node: Node<'a>, names: Option<&'a Naming>) -> ParseResult<Self> {
        node.open(1)?;
        let mut members = match node.data {
            Data::Null => Vec::new(),
            Data::Map(members) => members,
            _ => return Err(invalid(&node, "an object")),
        };
        anachron_sorted::by(&mut members, |left, right| left.name.cmp(&right.name));
        if let Some(pair) = members.windows(2).find(|pair| pair[0].name == pair[1].name) {
            return Err(RawError::expected(pair[1].at, "unique field names"));
        }
        Ok(Self { at: node.at, members, names, lacks_revision: false })
    }

    fn reject_unread(mut self) -> ParseResult<()> {
        self.members.retain(|value| !value.is_null() || null_means_absent(&value.name));
        match self
            .members
            .iter()
            .find(|Node { name, .. }| self.names.is_some_and(|names| !names.ignores(name)))
        {
            None => Ok(()),
            Some(value @ Node { name, .. }) => {
                let option = |role: &str| option(role, name);
                let ignore =
                    format!("if this field is neither a condition nor a result, pass {}", option("ignore"));
                let may_be_revision = self.lacks_revision && value.is_number();
                Err(RawError::expected(value.at, "only fields that the model checks")
                    .found(format!("the field {}", quoted(name)))
                    .note(if may_be_revision {
                        format!("if it is the revision, pass {}; {ignore}", option("revision"))
                    } else {
                        ignore
                    }))
            }
        }
    }

    pub(crate) fn skip_metadata(&mut self) {
        self.members.retain(|Node { name, .. }| !is_metadata(name));
    }

    /// Removes a field. As in Go, its name is case-insensitive.
    pub(crate) fn take(&mut self, name: &str) -> Option<Node<'a>> {
        let index = self.members.iter().position(|member| member.name.eq_ignore_ascii_case(name))?;
        Some(self.members.remove(index)).filter(|value| !value.is_null())
    }

    /// Returns an error at the start of the object.
    pub(crate) fn expected(&self, expected: &str) -> RawError {
        RawError::expected(self.at, expected)
    }

    pub(crate) fn value(&mut self, name: &str) -> ParseResult<Value> {
        self.take(name).map_or(Ok(Value::Null), |node| node.value())
    }

    pub(crate) fn text(&mut self, name: &str) -> ParseResult<String> {
        let Some(node) = self.take(name) else { return Ok(String::new()) };
        node.text().map(String::from).ok_or_else(|| invalid(&node, "a string"))
    }

    pub(crate) fn optional_integer(&mut self, name: &str) -> ParseResult<Option<i64>> {
        self.take(name).map(|node| node.integer().ok_or_else(|| invalid(&node, "an integer"))).transpose()
    }

    pub(crate) fn integer(&mut self, name: &str) -> ParseResult<i64> {
        self.optional_integer(name).map(Option::unwrap_or_default)
    }

    pub(crate) fn boolean(&mut self, name: &str) -> ParseResult<bool> {
        self.take(name)
            .map_or(Ok(false), |node| node.flag().ok_or_else(|| invalid(&node, "`true` or `false`")))
    }

    pub(crate) fn object<T>(
        &mut self,
        name: &str,
        decode: impl FnOnce(&mut Self) -> ParseResult<T>,
    ) -> ParseResult<Option<T>> {
        self.take(name).map(|node| Self::read(node, self.names, decode)).transpose()
    }

    pub(crate) fn list<T>(
        &mut self,
        name: &str,
        mut decode: impl FnMut(&mut Self) -> ParseResult<T>,
    ) -> ParseResult<Vec<T>> {
        self.elements(name)?.into_iter().map(|node| Self::read(node, self.names, &mut decode)).collect()
    }

    pub(crate) fn elements(&mut self, name: &str) -> ParseResult<Vec<Node<'a>>> {
        let Some(mut node) = self.take(name) else { return Ok(Vec::new()) };
        node.open(1)?;
        if let Data::List(elements) = node.data { Ok(elements) } else { Err(invalid(&node, "an array")) }
    }
}

fn invalid(node: &Node<'_>, expected: &str) -> RawError {
    RawError::expected(node.at, expected).found(quoted(&super::to_json(&node.value().unwrap_or_default())))
}
