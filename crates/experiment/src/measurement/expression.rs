//! Expressions over the fields of an operation or an event: `took > 50ms and region = tokyo`.
//!
//! Expressions are type-checked when they are parsed, so errors are reported before any run. A word that is
//! not a keyword, a field name, a boolean, a number or a duration is a string literal. So is a field name or
//! boolean on the right of `=` or `!=`, if the left side is a string. A comparison, sum or difference has no
//! value if it refers to a field that the operation or event lacks. `not`, `and` and `or` treat a missing
//! value as false.

use anachron_scenario::{nearest, parse_duration};
use anachron_vocabulary::Diagnostic;

/// The longest expression. This bounds the recursion of parsing, evaluating and dropping one.
const MAX_TOKENS: usize = 1_000;

/// The type of a value.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Kind {
    Bool,
    Time,
    Number,
    Text,
}

impl Kind {
    fn name(self) -> &'static str {
        match self {
            Self::Bool => "a boolean",
            Self::Time => "a time",
            Self::Number => "a number",
            Self::Text => "a string",
        }
    }
}

/// The name and type of a field.
pub(crate) type Field = (&'static str, Kind);

/// The value of a field or expression. Times are in nanoseconds.
#[derive(Clone, PartialEq, PartialOrd, Debug)]
pub(crate) enum Value<'r> {
    Bool(bool),
    Time(i64),
    Number(i64),
    Text(&'r str),
}

/// A parsed expression.
#[derive(Clone, PartialEq, Debug)]
pub(crate) enum Expression {
    Field(usize),
    Bool(bool),
    Time(i64),
    Number(i64),
    Text(String),
    Not(Box<Expression>),
    Binary(Operator, Box<Expression>, Box<Expression>),
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Operator {
    Or,
    And,
    Equal,
    NotEqual,
    Less,
    LessOrEqual,
    Greater,
    GreaterOrEqual,
    Plus,
    Minus,
}

/// The binary operators, from lowest to highest precedence.
const OPERATORS: [&[(&str, Operator)]; 4] = [
    &[("or", Operator::Or)],
    &[("and", Operator::And)],
    &[
        ("=", Operator::Equal),
        ("==", Operator::Equal),
        ("!=", Operator::NotEqual),
        ("<", Operator::Less),
        ("<=", Operator::LessOrEqual),
        (">", Operator::Greater),
        (">=", Operator::GreaterOrEqual),
    ],
    &[("+", Operator::Plus), ("-", Operator::Minus)],
];

impl Expression {
    /// Evaluates the expression over the fields of one operation or event. Returns `None` if a required field
    /// is missing.
    pub(crate) fn evaluate<'r>(&'r self, fields: &[Option<Value<'r>>]) -> Option<Value<'r>> {
        Some(match self {
            Self::Field(index) => fields[*index].clone()?,
            Self::Bool(flag) => Value::Bool(*flag),
            Self::Time(time) => Value::Time(*time),
            Self::Number(number) => Value::Number(*number),
            Self::Text(text) => Value::Text(text),
            Self::Not(operand) => Value::Bool(!operand.holds(fields)),
            Self::Binary(Operator::Or, left, right) => Value::Bool(left.holds(fields) || right.holds(fields)),
            Self::Binary(Operator::And, left, right) => {
                Value::Bool(left.holds(fields) && right.holds(fields))
            }
            Self::Binary(operator, left, right) => {
                let (left, right) = (left.evaluate(fields)?, right.evaluate(fields)?);
                match operator {
                    Operator::Equal => Value::Bool(left == right),
                    Operator::NotEqual => Value::Bool(left != right),
                    Operator::Less => Value::Bool(left < right),
                    Operator::LessOrEqual => Value::Bool(left <= right),
                    Operator::Greater => Value::Bool(left > right),
                    Operator::GreaterOrEqual => Value::Bool(left >= right),
                    _ => add_or_subtract(*operator, left, right)?,
                }
            }
        })
    }

    /// Returns whether the expression evaluates to true.
    pub(crate) fn holds<'r>(&'r self, fields: &[Option<Value<'r>>]) -> bool {
        self.evaluate(fields) == Some(Value::Bool(true))
    }
}

fn add_or_subtract<'r>(operator: Operator, left: Value<'r>, right: Value<'r>) -> Option<Value<'r>> {
    let apply = |left: i64, right: i64| {
        if operator == Operator::Plus { left.saturating_add(right) } else { left.saturating_sub(right) }
    };
    match (left, right) {
        (Value::Time(left), Value::Time(right)) => Some(Value::Time(apply(left, right))),
        (Value::Number(left), Value::Number(right)) => Some(Value::Number(apply(left, right))),
        _ => None,
    }
}

/// Splits `text` into words, operators and quoted strings. Strings keep their quotes, so they never match a
/// field name.
pub(crate) fn tokenize(text: &str) -> Result<Vec<String>, String> {
    let mut tokens = Vec::new();
    let mut rest = text.trim_start();
    while let Some(first) = rest.chars().next() {
        let length = match first {
            '\'' | '"' => rest[1..].find(first).map(|end| end + 2).ok_or("unterminated string")?,
            '(' | ')' | '+' => 1,
            '=' | '!' | '<' | '>' => 1 + usize::from(rest[1..].starts_with('=')),
            _ => rest.find(|c: char| c.is_whitespace() || "()+=!<>'\"".contains(c)).unwrap_or(rest.len()),
        };
        if tokens.len() == MAX_TOKENS {
            return Err(format!(
                "the expression exceeds the limit of {MAX_TOKENS} words, operators and parentheses"
            ));
        }
        tokens.push(rest[..length].to_owned());
        rest = rest[length..].trim_start();
    }
    Ok(tokens)
}

/// A recursive-descent parser for expressions.
pub(crate) struct Parser<'t> {
    pub tokens: &'t [String],
    pub fields: &'t [Field],
}

impl Parser<'_> {
    /// Consumes the next token if it equals `word`, and returns whether it did.
    pub(crate) fn eat(&mut self, word: &str) -> bool {
        let is_next = self.tokens.first().is_some_and(|token| token == word);
        if is_next {
            self.tokens = &self.tokens[1..];
        }
        is_next
    }

    /// Parses the longest possible expression and returns it with its type.
    pub(crate) fn expression(&mut self) -> Result<(Expression, Kind), Diagnostic> {
        self.binary(0)
    }

    /// Parses a boolean expression.
    pub(crate) fn condition(&mut self) -> Result<Expression, Diagnostic> {
        let (expression, kind) = self.expression()?;
        if kind == Kind::Bool {
            Ok(expression)
        } else {
            Err(format!("expected a condition, found {}", kind.name()).into())
        }
    }

    fn binary(&mut self, precedence: usize) -> Result<(Expression, Kind), Diagnostic> {
        let Some(operators) = OPERATORS.get(precedence) else { return self.primary() };
        let mut left = self.binary(precedence + 1)?;
        while let Some((symbol, operator)) = operators.iter().find(|(symbol, _)| self.eat(symbol)) {
            let is_equality = matches!(operator, Operator::Equal | Operator::NotEqual);
            let (right, kind) = if is_equality && left.1 == Kind::Text {
                self.string_literal()?
            } else {
                self.binary(precedence + 1)?
            };
            let is_logical = precedence < 2;
            let types_match = left.1 == kind && (kind == Kind::Bool || !is_logical);
            let supports_operator = precedence < 3 || matches!(kind, Kind::Time | Kind::Number);
            if !types_match || !supports_operator {
                return Err(self.type_error(symbol, &left, &(right, kind)));
            }
            let result_kind = if precedence < 3 { Kind::Bool } else { kind };
            left = (Expression::Binary(*operator, Box::new(left.0), Box::new(right)), result_kind);
        }
        Ok(left)
    }

    fn type_error(&self, symbol: &str, left: &(Expression, Kind), right: &(Expression, Kind)) -> Diagnostic {
        let word = [left, right].into_iter().find_map(|(expression, _)| match expression {
            Expression::Text(word) => Some(word),
            _ => None,
        });
        let names = self.fields.iter().map(|(name, _)| *name);
        let suggestion = word.and_then(|word| nearest(word, names));
        let hint = suggestion.map(|hint| format!("did you mean `{hint}`?"));
        Diagnostic::new(format!("cannot apply `{symbol}` to {} and {}", left.1.name(), right.1.name()))
            .with_hints(hint)
    }

    /// Parses a string literal, even if a field has the same name. In `what = role`, `role` is an event kind.
    fn string_literal(&mut self) -> Result<(Expression, Kind), Diagnostic> {
        let saved_fields = std::mem::take(&mut self.fields);
        let parsed = self.primary();
        self.fields = saved_fields;
        let (expression, kind) = parsed?;
        if let Expression::Bool(flag) = expression {
            return Ok((Expression::Text(flag.to_string()), Kind::Text));
        }
        let error = || {
            Diagnostic::new(format!("cannot compare a string with {}", kind.name()))
                .with_hint("quote the value to compare it as a string")
        };
        if kind == Kind::Text { Ok((expression, kind)) } else { Err(error()) }
    }

    fn primary(&mut self) -> Result<(Expression, Kind), Diagnostic> {
        if self.eat("not") {
            let (operand, kind) = self.binary(2)?;
            let error = || format!("cannot apply `not` to {}", kind.name());
            return if kind == Kind::Bool {
                Ok((Expression::Not(Box::new(operand)), kind))
            } else {
                Err(error().into())
            };
        }
        if self.eat("(") {
            let inner = self.expression()?;
            return if self.eat(")") { Ok(inner) } else { Err("unclosed parenthesis".into()) };
        }
        let (token, rest) = self.tokens.split_first().ok_or("unexpected end of expression")?;
        let is_operator = OPERATORS.iter().flat_map(|level| level.iter()).any(|(symbol, _)| symbol == token);
        if is_operator || ["of", "where", ")", "!"].contains(&token.as_str()) {
            return Err(format!("expected a field or a value, found `{token}`").into());
        }
        self.tokens = rest;
        if let Some(index) = self.fields.iter().position(|(name, _)| name == token) {
            return Ok((Expression::Field(index), self.fields[index].1));
        }
        if let Ok(flag) = token.parse() {
            return Ok((Expression::Bool(flag), Kind::Bool));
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
