//! Expressions over the fields of an operation or an event: `took > 50ms and region = tokyo`.
//!
//! Each has a kind that is known before any run, so that a slip is told at once. A word that is no field is a text, and so is any
//! word that a text is compared with. An expression over a field that an item doesn't have has no value.

use anachron_scenario::{nearest, parse_duration};

/// What a value is.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Kind {
    Truth,
    Time,
    Number,
    Text,
}

impl Kind {
    fn name(self) -> &'static str {
        match self {
            Self::Truth => "a boolean",
            Self::Time => "a time",
            Self::Number => "a number",
            Self::Text => "a string",
        }
    }
}

/// A field that expressions can name.
pub(super) type Field = (&'static str, Kind);

/// A value of a field, or of an expression. Times are in nanoseconds.
#[derive(Clone, PartialEq, PartialOrd, Debug)]
pub(super) enum Value<'r> {
    Truth(bool),
    Time(i64),
    Number(i64),
    Text(&'r str),
}

/// Something that can be worked out of the fields of an item.
#[derive(Clone, PartialEq, Debug)]
pub(super) enum Expression {
    Field(usize),
    Time(i64),
    Number(i64),
    Text(String),
    Not(Box<Expression>),
    Two(Operator, Box<Expression>, Box<Expression>),
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Operator {
    Or,
    And,
    Equal,
    Unequal,
    Less,
    AtMost,
    More,
    AtLeast,
    Plus,
    Minus,
}

/// What binds least comes first.
const OPERATORS: [&[(&str, Operator)]; 4] = [
    &[("or", Operator::Or)],
    &[("and", Operator::And)],
    &[
        ("=", Operator::Equal),
        ("==", Operator::Equal),
        ("!=", Operator::Unequal),
        ("<", Operator::Less),
        ("<=", Operator::AtMost),
        (">", Operator::More),
        (">=", Operator::AtLeast),
    ],
    &[("+", Operator::Plus), ("-", Operator::Minus)],
];

impl Expression {
    /// Its value for an item with these fields; nothing if it needs one that is not there.
    pub(super) fn value<'r>(&'r self, fields: &[Option<Value<'r>>]) -> Option<Value<'r>> {
        Some(match self {
            Self::Field(place) => fields[*place].clone()?,
            Self::Time(time) => Value::Time(*time),
            Self::Number(number) => Value::Number(*number),
            Self::Text(text) => Value::Text(text),
            Self::Not(rest) => Value::Truth(!rest.holds(fields)),
            Self::Two(Operator::Or, one, other) => Value::Truth(one.holds(fields) || other.holds(fields)),
            Self::Two(Operator::And, one, other) => Value::Truth(one.holds(fields) && other.holds(fields)),
            Self::Two(operator, one, other) => {
                let (one, other) = (one.value(fields)?, other.value(fields)?);
                match operator {
                    Operator::Equal => Value::Truth(one == other),
                    Operator::Unequal => Value::Truth(one != other),
                    Operator::Less => Value::Truth(one < other),
                    Operator::AtMost => Value::Truth(one <= other),
                    Operator::More => Value::Truth(one > other),
                    Operator::AtLeast => Value::Truth(one >= other),
                    _ => sum(*operator, one, other)?,
                }
            }
        })
    }

    /// True if it says so.
    pub(super) fn holds<'r>(&'r self, fields: &[Option<Value<'r>>]) -> bool {
        self.value(fields) == Some(Value::Truth(true))
    }
}

fn sum<'r>(operator: Operator, one: Value<'r>, other: Value<'r>) -> Option<Value<'r>> {
    let sum = |one: i64, other: i64| {
        if operator == Operator::Plus { one.saturating_add(other) } else { one.saturating_sub(other) }
    };
    match (one, other) {
        (Value::Time(one), Value::Time(other)) => Some(Value::Time(sum(one, other))),
        (Value::Number(one), Value::Number(other)) => Some(Value::Number(sum(one, other))),
        _ => None,
    }
}

/// The words and signs of a text. What stands in quotes is a word that is no field.
pub(super) fn tokens(text: &str) -> Result<Vec<String>, String> {
    let mut tokens = Vec::new();
    let mut rest = text.trim_start();
    while let Some(first) = rest.chars().next() {
        let length = match first {
            '\'' | '"' => rest[1..].find(first).map(|end| end + 2).ok_or("unterminated string")?,
            '(' | ')' | '+' => 1,
            '=' | '!' | '<' | '>' => 1 + usize::from(rest[1..].starts_with('=')),
            _ => rest.find(|c: char| c.is_whitespace() || "()=!<>'\"".contains(c)).unwrap_or(rest.len()),
        };
        tokens.push(rest[..length].to_owned());
        rest = rest[length..].trim_start();
    }
    Ok(tokens)
}

/// Reads expressions out of tokens.
pub(super) struct Parser<'t> {
    pub tokens: &'t [String],
    pub fields: &'t [Field],
}

impl Parser<'_> {
    /// The next token, if it is this word.
    pub(super) fn takes(&mut self, word: &str) -> bool {
        let is_next = self.tokens.first().is_some_and(|token| token == word);
        if is_next {
            self.tokens = &self.tokens[1..];
        }
        is_next
    }

    /// The longest expression that begins here, and what it is.
    pub(super) fn expression(&mut self) -> Result<(Expression, Kind), String> {
        self.level(0)
    }

    /// A condition.
    pub(super) fn condition(&mut self) -> Result<Expression, String> {
        let (expression, kind) = self.expression()?;
        if kind == Kind::Truth {
            Ok(expression)
        } else {
            Err(format!("expected a condition, found {}", kind.name()))
        }
    }

    fn level(&mut self, level: usize) -> Result<(Expression, Kind), String> {
        let Some(operators) = OPERATORS.get(level) else { return self.one() };
        let mut found = self.level(level + 1)?;
        while let Some((sign, operator)) = operators.iter().find(|(sign, _)| self.takes(sign)) {
            let is_same = matches!(operator, Operator::Equal | Operator::Unequal);
            let (other, kind) =
                if is_same && found.1 == Kind::Text { self.text()? } else { self.level(level + 1)? };
            let is_logic = level < 2;
            let fits = found.1 == kind && (kind == Kind::Truth || !is_logic);
            let can_add = level < 3 || matches!(kind, Kind::Time | Kind::Number);
            if !fits || !can_add {
                return Err(self.misfit(sign, &found, &(other, kind)));
            }
            let result = if level < 3 { Kind::Truth } else { kind };
            found = (Expression::Two(*operator, Box::new(found.0), Box::new(other)), result);
        }
        Ok(found)
    }

    fn misfit(&self, sign: &str, one: &(Expression, Kind), other: &(Expression, Kind)) -> String {
        let word = [one, other].into_iter().find_map(|(found, _)| match found {
            Expression::Text(word) => Some(word),
            _ => None,
        });
        let names = self.fields.iter().map(|(name, _)| *name);
        let near = word.and_then(|word| nearest(word, names));
        let near = near.map_or(String::new(), |near| format!("\nhint: did you mean `{near}`?"));
        format!("cannot apply `{sign}` to {} and {}{near}", one.1.name(), other.1.name())
    }

    /// A word as it is, though a field may have the same name: in `what = role`, a kind of event is meant.
    fn text(&mut self) -> Result<(Expression, Kind), String> {
        let before = std::mem::take(&mut self.fields);
        let found = self.one();
        self.fields = before;
        let (found, kind) = found?;
        let wrong = || {
            format!(
                "cannot compare a string with {}\nhint: quote the value to compare it as a string",
                kind.name()
            )
        };
        if kind == Kind::Text { Ok((found, kind)) } else { Err(wrong()) }
    }

    fn one(&mut self) -> Result<(Expression, Kind), String> {
        if self.takes("not") {
            let (rest, kind) = self.level(2)?;
            let wrong = || format!("cannot apply `not` to {}", kind.name());
            return if kind == Kind::Truth {
                Ok((Expression::Not(Box::new(rest)), kind))
            } else {
                Err(wrong())
            };
        }
        if self.takes("(") {
            let found = self.expression()?;
            return if self.takes(")") { Ok(found) } else { Err("unclosed parenthesis".to_owned()) };
        }
        let (token, rest) = self.tokens.split_first().ok_or("unexpected end of expression")?;
        let is_sign = OPERATORS.iter().flat_map(|level| level.iter()).any(|(sign, _)| sign == token);
        if is_sign || ["of", "where", ")", "!"].contains(&token.as_str()) {
            return Err(format!("expected a field or a value, found `{token}`"));
        }
        self.tokens = rest;
        if let Some(place) = self.fields.iter().position(|(name, _)| name == token) {
            return Ok((Expression::Field(place), self.fields[place].1));
        }
        if let Ok(number) = token.parse() {
            return Ok((Expression::Number(number), Kind::Number));
        }
        if let Ok(time) = parse_duration(token) {
            return Ok((Expression::Time(i64::try_from(time.0).unwrap_or(i64::MAX)), Kind::Time));
        }
        Ok((Expression::Text(token.trim_matches(['\'', '"']).to_owned()), Kind::Text))
    }
}
