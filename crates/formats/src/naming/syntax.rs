//! Parses the statements of a mapping.
//!
//! ```text
//! [KIND.]FIELD = SOURCE [or SOURCE]… [if TESTS]     SOURCE is a path or a JSON constant
//! WORD = VALUE [or VALUE]…                          WORD is an operation or an outcome
//! not-found = ERROR [or ERROR]…                     `*` in an ERROR matches any text
//! no-value = [RESULT [or RESULT]…]                  likewise
//! [KIND.]false-means = MEANING
//! CONVENTION = VALUE                                such as `order = time`
//! [KIND.]WORD if TESTS                              or `skip`
//! TESTS: TEST [and TEST]…                           TEST: [not] PATH, or PATH is [not] VALUE [or VALUE]…
//! ```
//!
//! Paths and values may contain spaces. Backticks quote a path, and double quotes a value.

use anachron_syntax::canonical::quote;
use anachron_syntax::json::Json;
use anachron_vocabulary::Diagnostic;

use super::rule::{
    FALSE_MEANS, FIELDS, FalseMeans, FlagRule, IGNORE, OTHER_TARGETS, Part, Rule, SKIP, Source, Statement,
    Step, Test, UNSET, Word, position,
};
use super::suggest::nearest;
use super::{Convention, NO_VALUE, NOT_FOUND};
use crate::details::ROLES;
use crate::verb::Verb;

/// The values of `outcome` and `type`.
const OUTCOMES: [&str; 5] = ["ok", "fail", "unknown", "info", "invoke"];

/// The number of positions that a rule can fill, which bounds the size of a translated record.
const MAX_POSITIONS: usize = 64;

fn targets() -> impl Iterator<Item = &'static str> {
    FIELDS.into_iter().chain(OTHER_TARGETS).chain(ROLES.map(|(role, _)| role))
}

fn is_operation(name: &str) -> bool {
    Verb::from_name(name).is_some() || matches!(name, "watch" | "watch-next")
}

/// Returns the first offset outside quotes at which `matches` accepts the text before and the text after it.
fn find_unquoted(text: &str, matches: impl Fn(&str, &str) -> bool) -> Option<usize> {
    let (mut open, mut is_escaped) = (None, false);
    for (at, c) in text.char_indices() {
        let (before, after) = text.split_at(at);
        match open {
            Some(_) if is_escaped => is_escaped = false,
            Some('"') if c == '\\' => is_escaped = true,
            Some(quote) => open = (c != quote).then_some(quote),
            None if matches(before, after) => return Some(at),
            None if matches!(c, '"' | '`') && (at == 0 || before.ends_with([' ', '\t', '=', ','])) => {
                open = Some(c);
            }
            None => {}
        }
    }
    None
}

/// Splits at the first separator outside quotes. A keyword must stand between spaces.
fn split_once<'a>(text: &'a str, separator: &str) -> Option<(&'a str, &'a str)> {
    let is_keyword = separator.starts_with(char::is_alphabetic);
    let at = find_unquoted(text, |before, after| {
        after.strip_prefix(separator).is_some_and(|rest| {
            !is_keyword || before.ends_with([' ', '\t']) && (rest.is_empty() || rest.starts_with([' ', '\t']))
        })
    })?;
    Some((text[..at].trim(), text[at + separator.len()..].trim()))
}

fn split<'a>(mut text: &'a str, separator: &str) -> Vec<&'a str> {
    let mut parts = Vec::new();
    while let Some((first, rest)) = split_once(text, separator) {
        parts.push(first);
        text = rest;
    }
    parts.push(text.trim());
    parts
}

/// Returns the statements of one line.
pub(crate) fn statements(line: &str, has_comments: bool) -> impl Iterator<Item = &str> {
    let is_comment = |before: &str, after: &str| {
        has_comments && after.starts_with('#') && (before.is_empty() || before.ends_with([' ', '\t']))
    };
    let line = &line[..find_unquoted(line, is_comment).unwrap_or(line.len())];
    split(line, ",").into_iter().filter(|statement| !statement.is_empty())
}

/// Parses one statement, or returns an error message with a hint.
pub(super) fn parse(text: &str, line: Option<usize>) -> Result<Statement, Diagnostic> {
    // The left side has no spaces, so a path on the right may be called `if`.
    let (head, condition) = split_once(text, "if")
        .filter(|(head, _)| !head.ends_with('='))
        .map_or((text, None), |(head, tests)| (head, Some(tests)));
    let tests = condition
        .map_or(Ok(Vec::new()), |tests| split(tests, "and").into_iter().map(parse_test).collect())?;
    let mut rule = Rule {
        text: text.to_owned(),
        line,
        kind: None,
        target: SKIP,
        part: Part::default(),
        sources: Vec::new(),
        tests,
    };
    match (split_once(head, "="), condition) {
        (Some((left, right)), None)
            if OUTCOMES.contains(&left) || is_operation(left) || left == NOT_FOUND =>
        {
            return parse_table(left, right);
        }
        (Some((NO_VALUE, right)), None) => {
            let values = split(right, "or").into_iter().filter(|_| !right.is_empty());
            return values.map(parse_value).collect::<Result<_, _>>().map(Statement::NoValues);
        }
        (Some((left, right)), None) if is_flag_rule(left) => {
            return parse_flag_rule(left, right).map(Statement::Flag);
        }
        (Some((left, right)), None) if Convention::is_name(left) => {
            return Convention::parse(left, right).map(Statement::Convention);
        }
        (Some((left, right)), Some(_)) if OUTCOMES.contains(&left) || is_operation(left) => {
            return Err(Diagnostic::new(format!("a table cannot have a condition: `{text}`"))
                .with_hint(format!("write `{left} if FIELD is {right}`")));
        }
        (Some((left, right)), Some(_))
            if is_flag_rule(left) || Convention::is_name(left) || left == NO_VALUE =>
        {
            let name = left.rsplit('.').next().unwrap_or(left);
            return Err(Diagnostic::new(format!("`{name}` cannot have a condition"))
                .with_hint(format!("write `{left} = {right}`")));
        }
        (Some((left, right)), _) => {
            parse_target(left, right, &mut rule)?;
            rule.sources = parse_sources(right, &rule)?;
        }
        (None, Some(_)) => {
            let (kind, word) =
                head.rsplit_once('.').map_or((None, head), |(kind, word)| (Some(kind.to_owned()), word));
            rule.target = match word {
                SKIP => SKIP,
                "invoke" => "event",
                _ if OUTCOMES.contains(&word) => "outcome",
                _ if is_operation(word) => "f",
                _ => return Err(unknown_name(word, "")),
            };
            (rule.kind, rule.sources) = (kind, vec![Source::Constant(format!("\"{word}\""))]);
        }
        (None, None) => {
            return Err(format!(
                "invalid mapping `{text}`: expected `KNOWN=NAME` (Anachron's name, then the file's), such as `f=op` or `write=SetValue`"
            ).into());
        }
    }
    if rule.kind.is_some()
        && matches!(rule.target, "f" | "event" | "type" | "client" | "process" | "id" | "operations")
    {
        return Err(Diagnostic::new(format!("`{}` cannot depend on the kind of operation", rule.target))
            .with_hint("test a field instead, as in `if op is put`"));
    }
    Ok(Statement::Rule(rule))
}

fn parse_flag_rule(left: &str, right: &str) -> Result<FlagRule, Diagnostic> {
    let verb = match left.rsplit_once('.') {
        Some((kind, _)) => Some(Verb::from_alias(kind).ok_or_else(|| unknown_name(kind, right))?),
        None => None,
    };
    let suitable = FalseMeans::ALL.into_iter().filter(|meaning| verb.is_none_or(|verb| meaning.suits(verb)));
    let Some(meaning) = suitable.clone().find(|meaning| meaning.name() == right) else {
        let names: Vec<&str> = suitable.map(FalseMeans::name).collect();
        return Err(Diagnostic::new(format!("invalid meaning `{right}` for `{left}`"))
            .with_hint(format!("use `{}`", names.join("` or `"))));
    };
    Ok(FlagRule { verb, meaning })
}

fn parse_table(meaning: &str, values: &str) -> Result<Statement, Diagnostic> {
    if values.is_empty() {
        return Err(Diagnostic::new(format!("missing name after `{meaning}=`"))
            .with_hint(format!("add the file's word or number for `{meaning}`")));
    }
    let is_outcome = OUTCOMES.contains(&meaning) || meaning == NOT_FOUND;
    let word = |text: &str| {
        if text == "*" && (!is_outcome || matches!(meaning, "invoke" | NOT_FOUND)) {
            return Err(Diagnostic::new("`*` can stand only for an outcome")
                .with_hint(format!("list the values, as in `{meaning} = a or b`")));
        }
        let value = parse_value(text)?;
        // If the file's word is itself a known counter operation with the same sign, keep its meaning. For example,
        // `increment=add-and-get` maps to `add-and-get`, which is more specific. Likewise, `write=putIfAbsent` does not
        // discard the condition.
        let specific = Verb::from_name(meaning).zip(Verb::from_alias(&value)).filter(|(standard, custom)| {
            *standard == Verb::Write && matches!(custom, Verb::PutIfAbsent | Verb::GetAndSet)
                || !standard.always_returns_count()
                    && standard.sign().is_some()
                    && standard.sign() == custom.sign()
        });
        let meaning = specific.map_or_else(|| meaning.to_owned(), |(_, custom)| custom.to_string());
        Ok(Word { is_outcome, meaning, value })
    };
    split(values, "or").into_iter().map(word).collect::<Result<_, _>>().map(Statement::Table)
}

/// Sets the kind, target and part of `rule`.
fn parse_target(left: &str, right: &str, rule: &mut Rule) -> Result<(), Diagnostic> {
    fn first_name(text: &str) -> (&str, &str) {
        text.split_at(text.find(['.', '[']).unwrap_or(text.len()))
    }
    let (mut name, mut rest) = first_name(left);
    if let Some(after) = rest.strip_prefix('.').filter(|_| !matches!(name, "arg" | "ret" | "value")) {
        rule.kind = Some(name.to_owned());
        (name, rest) = first_name(after);
    }
    rule.target = targets().find(|target| *target == name).ok_or_else(|| unknown_name(name, right))?;
    if !rest.is_empty() && !matches!(name, "arg" | "ret" | "value") {
        return Err(Diagnostic::new(format!(
            "invalid name `{left}`: only `arg`, `ret` and `value` have parts"
        ))
        .with_hint(format!("write `{name} = FIELD`")));
    }
    let (is_each, rest) = rest.strip_prefix("[]").map_or((false, rest), |rest| (true, rest));
    let step = match (name, position(rest), rest.strip_prefix('.')) {
        ("expected" | "new", ..) => {
            rule.target = "arg";
            Some(Step::Position(usize::from(name == "new")))
        }
        _ if rest.is_empty() => None,
        (_, Some((index @ ..MAX_POSITIONS, "")), _) => Some(Step::Position(index)),
        (.., Some(member)) if !member.is_empty() && !member.contains(['.', '[']) => {
            Some(Step::Name(member.to_owned()))
        }
        _ => {
            return Err(Diagnostic::new(format!("invalid name `{left}`")).with_hint(format!("the parts of `{name}` are written `{name}.NAME`, `{name}[0]`, `{name}[].NAME` or `{name}[][0]`")));
        }
    };
    rule.part = Part { is_each, step };
    Ok(())
}

fn unknown_name(name: &str, right: &str) -> Diagnostic {
    let words = || OUTCOMES.into_iter().chain([SKIP, FALSE_MEANS]).chain(Verb::names());
    let hint = match nearest(name, targets().chain(words())) {
        Some(known) if known == name && known == SKIP => "write `skip if FIELD is VALUE`".to_owned(),
        Some(known) if known == name && right.is_empty() => format!("write `{name} = FIELD if …`"),
        Some(known) if known == name => {
            format!("a table applies to every kind of operation; write `{name} if FIELD is {right}`")
        }
        Some(known) => format!("did you mean `{known}`?"),
        None if targets().chain(words()).any(|known| known == right) => {
            format!("put Anachron's name on the left: `{right} = {name}`")
        }
        None => format!(
            "use an operation such as `write`, an outcome such as `ok`, or one of the fields {}",
            targets().collect::<Vec<_>>().join(", ")
        ),
    };
    Diagnostic::new(format!("unknown field, operation or outcome `{name}`")).with_hint(hint)
}

fn parse_sources(text: &str, rule: &Rule) -> Result<Vec<Source>, Diagnostic> {
    if text.is_empty() {
        return Ok(Vec::new());
    }
    let is_list = matches!(rule.target, IGNORE | UNSET);
    let parts = split(text, if is_list { "and" } else { "or" });
    // A rule that only renames a field has no use for a constant, so `ret=0` reads the field called `0`.
    let is_name = is_list || rule.target == "operations" || parts.len() == 1 && rule.is_general();
    let source = |part: &str| match part {
        _ if part.starts_with('"') && !is_list => {
            parse_value(part).map(|_| Source::Constant(part.to_owned()))
        }
        "[]" | "{}" if !is_name => Ok(Source::Constant(part.to_owned())),
        _ if !is_name && is_scalar(part) => Ok(Source::Constant(part.to_owned())),
        _ if is_list && split_once(part, "or").is_some() => {
            Err(Diagnostic::new(format!("invalid list `{text}`")).with_hint("join the fields with `and`"))
        }
        _ => parse_path(part).map(Source::Path),
    };
    parts.into_iter().map(source).collect()
}

/// Returns whether `text` is a JSON number, boolean or `null`.
fn is_scalar(text: &str) -> bool {
    let mut json = Json::new(text, 0);
    !text.starts_with(['[', '{']) && json.skip().is_ok() && json.peek().is_none()
}

fn parse_test(text: &str) -> Result<Test, Diagnostic> {
    fn negation(text: &str) -> (bool, &str) {
        text.strip_prefix("not ").map_or((false, text), |rest| (true, rest.trim()))
    }
    if let Some((path, values)) = split_once(text, "is") {
        let (is_negated, values) = negation(values);
        let values = split(values, "or").into_iter().map(parse_value).collect::<Result<_, _>>()?;
        return Ok(Test { path: parse_path(path)?, values, is_negated });
    }
    if let Some((path, value)) = split_once(text, "=") {
        let verb = if path.ends_with('!') { "is not" } else { "is" };
        let (path, value) = (path.trim_end_matches(['!', ' ']), value.trim_start_matches(['=', ' ']));
        return Err(Diagnostic::new(format!("invalid condition `{text}`"))
            .with_hint(format!("write `{path} {verb} {value}`")));
    }
    if split_once(text, "or").is_some() {
        return Err(
            Diagnostic::new(format!("invalid condition `{text}`")).with_hint("write one rule for each field")
        );
    }
    let (is_negated, path) = negation(text);
    Ok(Test { path: parse_path(path)?, values: Vec::new(), is_negated })
}

fn missing_operand() -> Diagnostic {
    Diagnostic::new("missing field or value")
        .with_hint("`or`, `and`, `if` and `is` must each be followed by one")
}

fn unclosed_quote(text: &str) -> Diagnostic {
    Diagnostic::new(format!("unclosed quote, or text after the quote, in {text}"))
        .with_hint("quote an entire value as \"…\", and an entire path as `…`")
}

fn parse_path(text: &str) -> Result<String, Diagnostic> {
    match text.strip_prefix('`') {
        Some(rest) => rest.strip_suffix('`').map(str::to_owned).ok_or_else(|| unclosed_quote(text)),
        None if text.is_empty() => Err(missing_operand()),
        None if text.starts_with('"') => {
            Err(Diagnostic::new(format!("expected a field, found the constant {text}"))
                .with_hint("quote the name of a field with backticks"))
        }
        None if text.contains("[]") => Err(Diagnostic::new(format!("invalid path `{text}`"))
            .with_hint("give a position such as `[0]`, or map each element with `ret[] = FIELD`")),
        None => Ok(text.to_owned()),
    }
}

fn parse_value(text: &str) -> Result<String, Diagnostic> {
    let mut json = Json::new(text, 0);
    match json.peek() {
        None => Err(missing_operand()),
        Some(b'"') => json
            .string("a string")
            .ok()
            .filter(|_| json.peek().is_none())
            .map(String::from)
            .ok_or_else(|| unclosed_quote(text)),
        Some(_) => Ok(text.to_owned()),
    }
}

fn is_bare(text: &str) -> bool {
    !text.is_empty()
        && text.chars().all(|c| c.is_alphanumeric() || "_-.*/?[]@$:".contains(c))
        && !text.contains("[]")
        && !matches!(text, "or" | "and" | "if" | "is" | "not")
}

/// Formats a value so that it is parsed back unchanged.
pub(crate) fn quote_value(value: &str) -> String {
    let mut text = String::new();
    if is_bare(value) {
        text.push_str(value);
    } else {
        quote(value, &mut text);
    }
    text
}

/// Formats a path so that it is parsed back unchanged.
pub(crate) fn quote_path(path: &str) -> String {
    if is_bare(path) && !is_scalar(path) { path.to_owned() } else { format!("`{path}`") }
}

/// Formats rules as an option in backticks, which is safe to paste into a shell.
pub fn names_option(rules: &str) -> String {
    format!("`--names {}`", anachron_history::shell::quote(rules.as_ref(), false))
}

/// Formats the option that maps `target` to the field at `path`.
pub fn option(target: &str, path: &str) -> String {
    names_option(&format!("{target}={}", quote_path(path)))
}

fn is_flag_rule(left: &str) -> bool {
    left.rsplit('.').next() == Some(FALSE_MEANS)
}

/// Returns the advice to map `path` to `target` if the field has this `meaning`, such as "is the key".
pub(crate) fn advise(meaning: &str, target: &str, path: &str) -> String {
    format!("if it {meaning}, pass {}", option(target, path))
}

/// Returns the advice to map `path` to `target` if the field has this `meaning`, and otherwise to ignore it.
pub(crate) fn advise_or_ignore(meaning: &str, target: &str, path: &str) -> String {
    format!("{}; otherwise pass {}", advise(meaning, target, path), option(IGNORE, path))
}
