//! Reads a client's operation, such as `writes X=5`, into the form that it has in a scenario's `clients`.

use anachron_environment::OperationKind;
use anachron_vocabulary::Value;
use serde_json::{Value as Json, json};

use super::keys::{self, Access, KeyUse, Keys, Place};
use super::words::{LineError, Word, Words, quote};

/// The words that may follow an operation whose key is left out.
const CLAUSES: [&str; 6] = ["at", "on", "via", "from", "reaching", "without"];

/// The words that are not keys if a node is the subject, as in `n2 increments term`.
pub(super) const PROTOCOL_STATE: [&str; 5] = ["clock", "term", "log", "vote", "timer"];

/// A verb of a client.
pub(super) struct Verb {
    /// The spellings. The first is the documented one.
    pub(super) names: &'static [&'static str],
    pub(super) kind: OperationKind,
    pub(super) example: &'static str,
}

const fn verb(names: &'static [&'static str], kind: OperationKind, example: &'static str) -> Verb {
    Verb { names, kind, example }
}

const DECREMENTS: &[&str] = &["decrements", "decrement"];

pub(super) const VERBS: [Verb; 17] = [
    verb(
        &["writes", "write", "sets", "set", "puts", "put", "updates", "proposes"],
        OperationKind::Write,
        "A writes X=5",
    ),
    verb(&["reads", "read", "gets", "get"], OperationKind::Read, "A reads X"),
    verb(&["changes", "change", "cas"], OperationKind::CompareAndSet, "A changes X from 1 to 2"),
    verb(&["deletes", "delete"], OperationKind::Delete, "A deletes X"),
    verb(&["appends", "append"], OperationKind::Append, "A appends 5 to X"),
    verb(&["increments", "increment"], OperationKind::Increment, "A increments X by 2"),
    verb(DECREMENTS, OperationKind::Increment, "A decrements X by 2"),
    verb(&["acquires", "acquire", "locks"], OperationKind::Acquire, "A acquires L"),
    verb(&["releases", "release", "unlocks"], OperationKind::Release, "A releases L"),
    verb(&["enqueues", "enqueue"], OperationKind::Enqueue, "A enqueues 5 to Q"),
    verb(&["dequeues", "dequeue"], OperationKind::Dequeue, "A dequeues from Q"),
    verb(&["adds", "add"], OperationKind::Add, "A adds milk to cart"),
    verb(&["removes", "remove"], OperationKind::Remove, "A removes milk from cart"),
    verb(&["checks", "check", "contains"], OperationKind::Contains, "A checks milk in cart"),
    verb(&["claims", "claim"], OperationKind::Claim, "A claims leader=A"),
    verb(&["resigns", "resign"], OperationKind::Resign, "A resigns leader=A"),
    verb(&["transacts", "txn"], OperationKind::Transaction, "A transacts read X, write Y=1"),
];

pub(super) fn verb_of(word: Word<'_>) -> Option<&'static Verb> {
    VERBS.iter().find(|verb| word.is_any(verb.names))
}

/// An operation as its line has it. Its keys are resolved once all lines are known.
pub(super) struct Operation<'l> {
    pub(super) verb: &'static Verb,
    /// The verb as it was typed.
    word: Word<'l>,
    /// The key, if the line names one. A transaction has one for each of its steps.
    pub(super) keys: Vec<KeyUse<'l>>,
    /// The arguments. A transaction has one for each of its steps, which is `None` for a read.
    values: Vec<Option<Json>>,
    /// The words that are values.
    literals: Vec<Word<'l>>,
}

impl<'l> Operation<'l> {
    /// Reads the words after a verb, up to the clauses.
    pub(super) fn read(
        verb: &'static Verb,
        word: Word<'l>,
        words: &mut Words<'l>,
    ) -> Result<Self, LineError> {
        let mut operation = Self { verb, word, keys: Vec::new(), values: Vec::new(), literals: Vec::new() };
        match verb.kind {
            OperationKind::Read
            | OperationKind::Delete
            | OperationKind::Acquire
            | OperationKind::Release
            | OperationKind::Lock
            | OperationKind::Dequeue => operation.read_lone_key(words)?,
            OperationKind::Increment => operation.read_increment(words)?,
            OperationKind::CompareAndSet => operation.read_change(words)?,
            OperationKind::Transaction => operation.read_transaction(words)?,
            _ => operation.read_key_and_value(words)?,
        }
        Ok(operation)
    }

    fn add_key(&mut self, word: Word<'l>, place: Place, has_article: bool) {
        use OperationKind::{Contains, Delete, Dequeue, Read, Release, Remove, Resign};
        let access = match self.verb.kind {
            Read | Delete | Release | Dequeue | Remove | Contains | Resign => Access::Uses,
            // A transaction may read a key only to conflict with others, so its reads count as updates.
            _ => Access::Updates,
        };
        self.keys.push(KeyUse { word, access, place, has_article });
    }

    fn read_key(&mut self, words: &mut Words<'l>, place: Place) -> Result<(), LineError> {
        let has_article = words.accept("the");
        let word =
            if place == Place::BeforeEquals { words.argument("a key")? } else { words.key("a key")? };
        self.add_key(word, place, has_article);
        Ok(())
    }

    /// Reads a value that does not follow `=`.
    fn read_bare_value(&mut self, words: &mut Words<'l>, what: &str) -> Result<(), LineError> {
        let word = words.name(what)?;
        self.add_bare_value(word)
    }

    fn add_bare_value(&mut self, word: Word<'l>) -> Result<(), LineError> {
        if word.is("value") {
            return Err(word.error("the step does not say which value that is"));
        }
        self.literals.push(word);
        self.values.push(Some(word.value()));
        Ok(())
    }

    fn read_assigned_value(&mut self, words: &mut Words<'l>) -> Result<(), LineError> {
        self.literals.extend(words.peek(0));
        self.values.push(Some(words.value()?));
        Ok(())
    }

    /// Reads `X`, `key X`, `the lock L` or `from Q`.
    fn read_lone_key(&mut self, words: &mut Words<'l>) -> Result<(), LineError> {
        let has_preposition =
            self.verb.kind == OperationKind::Dequeue && words.peek(1).is_some() && words.accept("from");
        if !has_preposition && lacks_key(words) {
            return Ok(());
        }

        let has_article = words.accept("the");
        if words.peek(1).is_some_and(|next| !next.is_reserved() && !next.is_symbol()) {
            words.accept_any(&["lock", "key"]);
        }
        // Without the pronoun, the step is about the script's only key.
        let pronoun = words.peek(0).filter(|word| word.is_any(&["it", "again"]));
        let repair = pronoun.map(|word| words.replaced(word, word, ""));
        let word = words.key("a key").map_err(|error| error.with_repairs(repair))?;
        self.add_key(
            word,
            if has_preposition { Place::AfterPreposition } else { Place::AfterVerb },
            has_article,
        );
        Ok(())
    }

    /// Reads `X by 2`, of which either part may be left out.
    fn read_increment(&mut self, words: &mut Words<'l>) -> Result<(), LineError> {
        if !lacks_key(words) && !words.is_next("by") {
            self.read_key(words, Place::AfterVerb)?;
        }
        let amount: Option<i64> = if words.accept("by") { words.number() } else { Some(1) };
        self.values.push(Some(amount.ok_or_else(|| words.expected("an integer"))?.into()));
        Ok(())
    }

    /// Reads `X from 1 to 2`, or `X 1 2`.
    fn read_change(&mut self, words: &mut Words<'l>) -> Result<(), LineError> {
        if !words.is_next("from") {
            self.read_key(words, Place::AfterVerb)?;
        }
        if let (Some(to), [key]) = (words.peek(0).filter(|word| word.is("to")), &self.keys[..]) {
            let write = words.replaced(self.word, to, &format!("writes {}=", key.word.typed));
            let message = format!("`{}` needs the value that it expects, after `from`", self.word.excerpt());
            let swapped = match words.rest() {
                [_, new, from, old, ..] if from.is("from") => {
                    Some(words.replaced(to, *old, &format!("from {} to {}", old.typed, new.typed)))
                }
                _ => None,
            };
            return Err(to.error(message).with_repairs(swapped.into_iter().chain([write])));
        }
        words.accept("from");
        self.read_bare_value(words, "the expected value")?;
        words.accept("to");
        self.read_bare_value(words, "the new value")
    }

    /// Reads `KEY=VALUE`, `KEY VALUE`, `VALUE to KEY`, `sets KEY to VALUE` or only a value.
    fn read_key_and_value(&mut self, words: &mut Words<'l>) -> Result<(), LineError> {
        let has_article = !words.peek(1).is_some_and(|next| next.is("=")) && words.accept("the");
        if words.peek(1).is_some_and(|next| next.is("=")) {
            let word = words.argument("a key")?;
            self.add_key(word, Place::BeforeEquals, has_article);
            words.take();
            return self.read_assigned_value(words);
        }

        let is_number = |word: Word<'_>| word.value().is_number();
        let what = "a key and a value";
        let has_value = words.peek(1).is_some_and(|next| is_number(next) || next.is("to"));
        let first = if has_value { words.key(what)? } else { words.name(what)? };
        let is_write = self.verb.kind == OperationKind::Write;
        let starts_with_key = self.word.is_any(&["sets", "set", "updates"])
            || is_write && !is_number(first) && words.peek(1).is_some_and(is_number);
        if starts_with_key && words.accept("to") {
            self.add_key(first, Place::AfterVerb, has_article);
            return if words.is_next("[") {
                self.read_assigned_value(words)
            } else {
                self.read_bare_value(words, "a value")
            };
        }
        if let Some(from) = words.peek(0).filter(|word| is_write && !is_number(first) && word.is("from")) {
            let message = format!("`{}` overwrites any value, so it has no `from`", self.word.excerpt());
            return Err(from.error(message).with_repairs([words.replaced(self.word, self.word, "changes")]));
        }

        let takes_away = matches!(self.verb.kind, OperationKind::Remove | OperationKind::Resign);
        if words.accept_any(if takes_away { &["from", "in"] } else { &["to", "in", "into"] }) {
            self.add_bare_value(first)?;
            if self.verb.kind == OperationKind::Add
                && words.peek(2).is_some_and(|key| !key.is_reserved() && !key.is_symbol())
            {
                words.accept_phrase("the set");
            }
            return self.read_key(words, Place::AfterPreposition);
        }

        // `adds milk, eggs` has two values rather than a key.
        let has_value = words.peek(0).is_some_and(|next| is_number(next) || is_write && !next.is_symbol());
        if !is_number(first) && has_value && !lacks_key(words) {
            self.add_key(first, Place::AfterVerb, has_article);
            return self.read_bare_value(words, "`=` and a value");
        }
        if is_write && !is_number(first) {
            return Err(words.expected("`=` and a value"));
        }
        self.add_bare_value(first)
    }

    /// Reads `read X, write Y=1`.
    fn read_transaction(&mut self, words: &mut Words<'l>) -> Result<(), LineError> {
        loop {
            let has_conjunction = !self.keys.is_empty() && (words.accept("and") | words.accept("then"));
            if words.accept_any(&["read", "reads"]) {
                self.read_key(words, Place::AfterVerb)?;
                self.values.push(None);
            } else if words.accept_any(&["write", "writes"]) {
                self.read_key(words, Place::BeforeEquals)?;
                words.require("=")?;
                self.read_assigned_value(words)?;
            } else if self.keys.is_empty() || has_conjunction {
                return Err(words.expected("`read` or `write`"));
            } else {
                return Ok(());
            }
        }
    }

    /// Refuses what only the other lines show to be a mistake. `is_at_node` says whether the caller has the name of a node.
    fn check(&self, keys: &Keys, words: &Words<'_>, is_at_node: bool) -> Result<(), LineError> {
        // `n2 gets partitioned` is not a read.
        if let [key] = self.keys[..]
            && self.word.is_any(&["gets", "get"])
            && key.word.quoted().is_none()
            && !keys.is_updated(key.word.text)
            && (is_at_node || key.word.text.ends_with("ed"))
        {
            let name = key.word.excerpt();
            let message = format!("`{}` reads a key, and no line writes `{name}`", self.word.excerpt());
            return Err(key
                .word
                .error(message)
                .with_hints(keys.hint(&name))
                .with_repairs([words.replaced(self.word, self.word, "is")]));
        }

        if let [key] = self.keys[..]
            && is_at_node
            && key.word.is_any(&PROTOCOL_STATE)
            && !keys.is_explicit(key.word.text)
        {
            let name = key.word.excerpt();
            return Err(key
                .word
                .error(format!("the strategy keeps a node's {name}, and no operation accesses it"))
                .with_hint(format!("if it is the name of a key, write it in quotes: `\"{name}\"`")));
        }

        for &word in self.literals.iter().filter(|word| word.quoted().is_none() && !word.value().is_number())
        {
            let mut operands = word.text.split(['+', '-', '*', '/', '?', '!']);
            let is_key = |operand: &str| keys.find(operand).is_some();
            let is_expression = operands.clone().count() > 1
                && operands
                    .clone()
                    .all(|operand| is_key(operand) || operand.bytes().all(|byte| byte.is_ascii_digit()))
                && (operands.any(is_key) || word.text.contains(['+', '*', '?', '!']));
            // In `writes X to disk` and `checks cart`, the key stands where the value belongs.
            let writes_to = self.verb.kind == OperationKind::Write
                && self.keys.iter().any(|key| key.place == Place::AfterPreposition);
            let is_misplaced_key = (writes_to || self.keys.is_empty()) && is_key(word.text);
            // In `writes Y=X`, the value could be that of another key.
            let is_copy = matches!(self.verb.kind, OperationKind::Write | OperationKind::Transaction)
                && keys.find(word.text) == Some(word.text);
            if is_expression || is_misplaced_key || is_copy {
                let text = word.excerpt();
                return Err(word
                    .error(format!("a value is a constant, but `{text}` would be stored as text"))
                    .with_hint(format!("give the value, or write it in quotes: `\"{text}\"`")));
            }
        }
        Ok(())
    }

    /// Returns the `f`, `key` and `arg` of the operation, and its echo.
    pub(super) fn resolve(
        &self,
        keys: &Keys,
        words: &Words<'_>,
        nodes: &[String],
        is_at_node: bool,
    ) -> Result<(Json, String), LineError> {
        self.check(keys, words, is_at_node)?;
        let names = self.keys.iter().map(|&key| keys.resolve(key, words, nodes));
        let names: Vec<&str> = names.collect::<Result<_, _>>()?;
        let mut operation = json!({"f": self.verb.kind.name()});

        if self.verb.kind == OperationKind::Transaction {
            let mut steps = Vec::new();
            let mut texts = Vec::new();
            for ((name, &key), value) in names.into_iter().zip(&self.keys).zip(&self.values) {
                if let Some(value) = value {
                    steps.push(json!(["w", name, value]));
                    texts.push(format!("write {}", assignment(name, value, keys)));
                } else {
                    steps.push(json!(["r", name]));
                    texts.push(format!("read {}", keys::echo(name, Some(key), nodes)));
                }
            }
            operation["arg"] = steps.into();
            return Ok((operation, format!("transacts {}", texts.join(", "))));
        }

        let name = if let Some(&name) = names.first() { Some(name) } else { keys.implied(self.word)? };
        if let Some(name) = name {
            operation["key"] = name.into();
        }
        let values: Vec<&Json> = self.values.iter().flatten().collect();
        match values[..] {
            [] => {}
            [amount] if self.verb.names == DECREMENTS => {
                operation["arg"] = amount.as_i64().map(i64::saturating_neg).into();
            }
            [value] => operation["arg"] = value.clone(),
            _ => operation["arg"] = json!(values),
        }
        Ok((operation, self.echo(name, &values, keys, nodes)))
    }

    fn echo(&self, name: Option<&str>, values: &[&Json], keys: &Keys, nodes: &[String]) -> String {
        use OperationKind::{Add, Claim, Contains, Dequeue, Increment, Remove, Resign, Write};
        let key = name.map(|name| keys::echo(name, self.keys.first().copied(), nodes));
        let key_after =
            |preposition: &str| key.as_ref().map(|key| format!("{preposition} {key}")).unwrap_or_default();

        let arguments = match (self.verb.kind, values, name) {
            (Write | Claim | Resign, [value], Some(name)) => format!(" {}", assignment(name, value, keys)),
            (Dequeue, ..) => key_after(" from"),
            (Increment, [amount], _) => format!("{} by {amount}", key_after("")),
            // Adding a number could be taken for an increment.
            (Add, [value], _) if value.is_number() => format!(" {value}{}", key_after(" to the set")),
            (Remove, [value], _) => format!(" {}{}", echo_value(value), key_after(" from")),
            (Contains, [value], _) => format!(" {}{}", echo_value(value), key_after(" in")),
            (_, [value], _) => format!(" {}{}", echo_value(value), key_after(" to")),
            (_, [expected, new], _) => {
                format!("{} from {} to {}", key_after(""), echo_value(expected), echo_value(new))
            }
            _ => key_after(""),
        };
        format!("{}{arguments}", self.verb.names[0])
    }
}

/// Returns whether an operation ends before the next word, although a key could come there.
fn lacks_key(words: &Words<'_>) -> bool {
    words.peek(0).is_none_or(|next| next.is_any(&CLAUSES)) || words.is_at_outcome()
}

fn assignment(key: &str, value: &Json, keys: &Keys) -> String {
    let key = if Word::new(key).is_plain() { key.to_owned() } else { quote(key) };
    match value.as_str().filter(|&text| keys.find(text) == Some(text)) {
        Some(text) => format!("{key}={}", quote(text)),
        None => format!("{key}={}", echo_value(value)),
    }
}

/// Formats a value so that it is read as the same value in any place.
fn echo_value(value: &Json) -> String {
    match value {
        Json::Null => "nothing".to_owned(),
        Json::String(text) => {
            let word = Word::new(text);
            let is_bare =
                word.is_plain() && word.value() == *value && !word.is("value") && !text.contains('-');
            if is_bare { text.clone() } else { quote(text) }
        }
        number => number.to_string(),
    }
}

/// Formats a value for a line of a script. Returns `None` if no line can have it.
pub fn script_value(value: &Value) -> Option<String> {
    match value {
        Value::Null => Some(echo_value(&Json::Null)),
        Value::Integer(number) => Some(number.to_string()),
        Value::Text(text) => Some(echo_value(&Json::from(&**text))),
        Value::List(items) => {
            let items: Option<Vec<String>> = items.iter().map(script_value).collect();
            Some(format!("[{}]", items?.join(", ")))
        }
        Value::Literal(_) => None,
    }
}
