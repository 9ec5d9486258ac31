//! Reads what a script states about its run: the outcome of a step, and `expect` lines about the state after one or about the whole run.

use anachron_environment::OperationKind;
use anachron_environment::script::{
    Claim, Expectation, Script, StepAction, StepOutcome, StoredVersion, VersionClock,
};
use anachron_vocabulary::{Endpoint, Value};
use serde_json::Value as Json;

use super::compile::Compiler;
use super::sentence::is_about_state;
use super::words::{LineError, Word, Words, quote};
use crate::ExpectedLevel;
use crate::suggest::join_or;

const OPERATION_OUTCOMES: [&str; 4] = ["returns VALUE", "is acknowledged", "is refused", "stays open"];

/// The outcomes without a value, in the words with which the output describes them.
const OUTCOMES: [(&str, StepOutcome); 8] = [
    ("acknowledged", StepOutcome::Acknowledged),
    ("granted", StepOutcome::Acknowledged),
    ("refused", StepOutcome::Refused),
    ("stays open", StepOutcome::Open),
    ("elected", StepOutcome::Elected),
    ("not elected", StepOutcome::NotElected),
    ("has no effect", StepOutcome::NoEffect),
    ("cannot happen", StepOutcome::NoEffect),
];

const FORMS: &str = "a script can expect `n2 leads`, `n2 is down`, `X=4 at n2`, `log n2 1 1 4`, `B returns 5`, `Election Safety violated`, `sequential`, or a verdict such as `stale-read`";

/// The outcomes that an `expect` line can give the step above it under another strategy. An operation has `A stays open` instead.
const OTHER_OUTCOMES: [(&str, StepOutcome); 3] = [
    ("no effect", StepOutcome::NoEffect),
    ("elected", StepOutcome::Elected),
    ("not elected", StepOutcome::NotElected),
];

/// Returns the claim about the whole run that the words after `expect` make, with its text, unless that is a verdict.
pub(super) fn run_claim(claim: &[Word<'_>]) -> Option<(String, Claim)> {
    let join = |words: &[Word<'_>]| {
        words.iter().map(|word| word.quoted().unwrap_or(word.text)).collect::<Vec<_>>().join(" ")
    };
    let (name, last) = match claim {
        [name @ .., verb, last] if verb.is("is") => (name, last),
        [name @ .., last] => (name, last),
        [] => return None,
    };
    let is_value = name.iter().any(|word| word.is_any(&["returns", "="]));
    if last.is("violated") && !name.is_empty() && !is_value {
        let typed: Vec<&str> = name.iter().map(|word| word.typed).collect();
        return Some((format!("{} violated", typed.join(" ")), Claim::Violated(join(name))));
    }
    let level = ExpectedLevel::find(&join(claim))?.name();
    Some((level.replace('_', "-"), Claim::Guarantee(level)))
}

/// Orders the statements of a complete script by step. A step's outcome comes first, and the claims about the whole run come last.
pub(super) fn sort(script: &mut Script) {
    for expectation in script.expectations.iter_mut().filter(|expectation| expectation.is_about_run()) {
        expectation.step = script.steps.len();
    }
    anachron_sorted::by_key(&mut script.expectations, |expectation| {
        (expectation.step, expectation.is_about_run(), !expectation.is_outcome(), expectation.line)
    });
}

/// Returns the outcomes that a script may state for a step.
fn outcomes_of(action: &StepAction) -> Vec<&'static str> {
    match action {
        StepAction::Call(_) => OPERATION_OUTCOMES.to_vec(),
        StepAction::Retry(_) => [&OPERATION_OUTCOMES[..], &["has no effect"]].concat(),
        StepAction::Promote(_) | StepAction::Timeout(_) => {
            vec!["is elected", "is not elected", "has no effect"]
        }
        StepAction::Deliver(_)
        | StepAction::Drop(_)
        | StepAction::Duplicate(_)
        | StepAction::Sync(_)
        | StepAction::Fire(..)
        | StepAction::Fault => vec!["has no effect"],
        StepAction::Wait(_) | StepAction::Show => Vec::new(),
    }
}

/// Reads an outcome, which must be one of `allowed`.
fn read_outcome(words: &mut Words<'_>, allowed: &[&str]) -> Result<StepOutcome, LineError> {
    let error = words.expected(&format!("an outcome ({})", join_or(allowed.iter().copied())));
    let outcome = if words.accept("returns") {
        if let [key, equals, ..] = *words.rest()
            && equals.is("=")
        {
            let error = key.error("a result is only a value, without its key");
            return Err(error.with_repairs([words.replaced(key, equals, "")]));
        }
        StepOutcome::Returns(read_value(words)?)
    } else {
        words.accept("is");
        let Some((_, outcome)) = OUTCOMES.into_iter().find(|(phrase, _)| words.accept_phrase(phrase)) else {
            return Err(error);
        };
        outcome
    };

    let form = if matches!(outcome, StepOutcome::Returns(_)) {
        OPERATION_OUTCOMES[0].to_owned()
    } else {
        outcome.to_string()
    };
    if allowed.contains(&&*form) { Ok(outcome) } else { Err(error) }
}

/// Reads a value, or a list of values in brackets.
fn read_value(words: &mut Words<'_>) -> Result<Value, LineError> {
    if !words.accept("[") {
        return Ok(to_value(&words.argument("a value")?.value()));
    }
    let items: Value =
        std::iter::from_fn(|| words.take_unless(&[])).map(|word| to_value(&word.value())).collect();
    words.require("]")?;
    Ok(items)
}

fn to_value(json: &Json) -> Value {
    match json {
        Json::String(text) => Value::Text(text.as_str().into()),
        other => other.as_i64().map_or(Value::Null, Value::Integer),
    }
}

/// Reads any number of integers, which may be in brackets.
fn read_numbers(words: &mut Words<'_>) -> Result<Vec<u64>, LineError> {
    let has_brackets = words.accept("[");
    let numbers = std::iter::from_fn(|| words.number()).collect();
    if has_brackets {
        words.require("]")?;
    }
    Ok(numbers)
}

impl Compiler<'_> {
    /// Adds a statement about the script's own strategy, or about the `alternative` at an index.
    fn add_expectation(&mut self, alternative: Option<usize>, text: String, claim: Claim) {
        let (step, is_alternative) = (self.script.steps.len(), alternative.is_some());
        let expectation = Expectation { step, line: self.line, text, claim, is_alternative };
        match alternative {
            Some(index) => self.alternatives[index].expectations.push(expectation),
            None => self.script.expectations.push(expectation),
        }
    }

    /// Reads an outcome, which must be one of `allowed`, and returns it with its echo.
    fn read_echoed_outcome(
        &self,
        words: &mut Words<'_>,
        allowed: &[&str],
    ) -> Result<(String, StepOutcome), LineError> {
        let has_word = |synonym| words.rest().iter().any(|word| word.is(synonym)) && !self.is_canonical;
        let (is_granted, is_impossible) = (has_word("granted"), has_word("cannot"));
        let outcome = read_outcome(words, allowed)?;
        let echo = match &outcome {
            StepOutcome::Returns(Value::List(items)) if !self.script.has_ordered_lists => {
                StepOutcome::Returns(Value::List(self.in_echo_order(items.to_vec()).into())).to_string()
            }
            StepOutcome::Acknowledged if is_granted => "is granted".to_owned(),
            StepOutcome::NoEffect if is_impossible => "cannot happen".to_owned(),
            other => other.to_string(),
        };
        Ok((echo, outcome))
    }

    /// Reads the outcome of the step that has just been added, if its line has one.
    pub(super) fn read_step_outcome(&mut self, words: &mut Words<'_>) -> Result<(), LineError> {
        let Some(first) = words.peek(0) else { return Ok(()) };
        let allowed = outcomes_of(&self.script.steps[self.script.steps.len() - 1].action);
        if allowed.is_empty() {
            return Err(first
                .error("this step has no outcome; state one in an `expect` line after it")
                .with_hint(FORMS));
        }
        let (echo, outcome) = self.read_echoed_outcome(words, &allowed)?;
        self.add_expectation(None, echo, Claim::Outcome(outcome));
        words.finish()
    }

    /// Reads the rest of an `expect` line, unless it has the verdict of the script's own strategy.
    pub(super) fn read_expectation(&mut self, words: &mut Words<'_>) -> Result<(), LineError> {
        let alternative = self.read_alternative(words)?;
        if let Some((text, claim)) = run_claim(words.rest()) {
            self.add_expectation(alternative, text, claim);
            return Ok(());
        }
        if let Some(index) = alternative {
            if let Some((text, outcome)) = self.read_other_outcome(words)? {
                self.add_expectation(alternative, text, Claim::Outcome(outcome));
                return words.finish();
            }
            if !is_about_state(words.rest()) {
                return self.read_verdict(index, words);
            }
        }

        let (text, claim) = if words.peek(1).is_some_and(|next| next.is("=")) {
            self.read_stored(words)?
        } else if words.accept("log") {
            let node = self.read_node(words)?;
            let terms = if words.accept("empty") { Vec::new() } else { read_numbers(words)? };
            let name = &self.nodes[node.index()];
            let text = terms.iter().fold(format!("log {name}"), |text, term| format!("{text} {term}"));
            (if terms.is_empty() { text + " empty" } else { text }, Claim::Log(node, terms))
        } else if words.accept_phrase("nobody leads") {
            ("nobody leads".to_owned(), Claim::Leader(None))
        } else {
            self.read_claim_with_subject(words)?
        };
        words.finish()?;
        self.add_expectation(alternative, text, claim);
        Ok(())
    }

    /// Reads one of [`OTHER_OUTCOMES`] and its text, if it comes next.
    fn read_other_outcome(&self, words: &mut Words<'_>) -> Result<Option<(String, StepOutcome)>, LineError> {
        let first = words.rest()[0];
        let Some((text, outcome)) =
            OTHER_OUTCOMES.into_iter().find(|(phrase, _)| words.accept_phrase(phrase))
        else {
            return Ok(None);
        };
        let allowed = self.script.steps.last().map(|step| outcomes_of(&step.action)).unwrap_or_default();
        if !allowed.contains(&&*outcome.to_string()) {
            return Err(first
                .error(format!("`{text}` is no outcome of the step above"))
                .with_hint("for an operation, name its client, as in `expect A stays open under raft`"));
        }
        Ok(Some((text.to_owned(), outcome)))
    }

    /// Reads `n2 leads`, `n2 is down`, or a client and the outcome of its latest operation.
    fn read_claim_with_subject(&self, words: &mut Words<'_>) -> Result<(String, Claim), LineError> {
        let name = self.read_name(words, false)?;
        if words.accept("leads") {
            let node = self.node(name.word)?;
            return Ok((format!("{} leads", self.nodes[node.index()]), Claim::Leader(Some(node))));
        }

        if words.accept_phrase("is down") {
            let node = self.node(name.word)?;
            return Ok((format!("{} is down", self.nodes[node.index()]), Claim::Down(node)));
        }

        let is_about_node = words.rest().iter().any(|word| word.is_any(&["leader", "=", "stores", "has"]));
        let client = self.find_client(name.word).filter(|_| !is_about_node);
        let Some(client) = client.filter(|client| !self.clients[client.index()].operations.is_empty()) else {
            let subject = name.word.typed;
            let repair = match words.peek(0) {
                Some(verb) if verb.is_any(&["stores", "has"]) => {
                    Some(format!("expect {} at {subject}", words.after(verb)))
                }
                _ => words.phrase_at(0, "is leader").map(|_| format!("expect {subject} leads")),
            };
            let message = "expected `leads` or `is down` after a node, or an outcome after a client that has called an operation";
            return Err(name.word.error(message).with_hint(FORMS).with_repairs(repair));
        };
        let (echo, outcome) = self.read_echoed_outcome(words, &OPERATION_OUTCOMES)?;
        let text = format!("{} {echo}", self.echo_endpoints(&[Endpoint::Client(client)]));
        Ok((text, Claim::Operation(client, outcome)))
    }

    /// Reads `X=4 [3, 1] at A`, with any siblings joined by `and`.
    fn read_stored(&self, words: &mut Words<'_>) -> Result<(String, Claim), LineError> {
        let first = words.argument("a key")?;
        let key = self.stored_key(first)?;
        let mut versions = Vec::new();
        loop {
            words.require("=")?;
            versions.push(StoredVersion { value: read_value(words)?, clock: self.read_clock(words)? });
            if !words.accept("and") {
                break;
            }
            let sibling = words.argument("a key")?;
            if self.stored_key(sibling)? != key {
                return Err(sibling
                    .error("`and` joins the siblings of one key")
                    .with_hint("give each key an `expect` line of its own"));
            }
        }

        let repair =
            words.peek(0).is_none().then(|| format!("expect {} {} at all", first.typed, words.after(first)));
        if !words.accept_any(&["at", "on"]) {
            return Err(words.expected("`at` and the nodes that store the value").with_repairs(repair));
        }
        let error = words.expected("a node");
        let nodes = self.read_reached_nodes(words)?;
        if nodes.is_empty() {
            return Err(error);
        }

        let name = if Word::new(key).is_plain() { key.to_owned() } else { quote(key) };
        let texts =
            self.in_echo_order(versions.iter().map(|version| version.format(&name, self.nodes)).collect());
        let text = format!("{} at {}", texts.join(" and "), self.echo_nodes(&nodes));
        Ok((text, Claim::Stored { nodes, key: key.to_owned(), versions, initial: self.initial_value(key) }))
    }

    fn stored_key(&self, word: Word<'_>) -> Result<&str, LineError> {
        if self
            .declared_kinds
            .iter()
            .any(|kind| matches!(kind, OperationKind::Transaction | OperationKind::Acquire))
        {
            return Err(word
                .error("a script of locks or transactions cannot state what a node stores")
                .with_hint("state the outcome of an operation"));
        }
        self.keys.find(word.quoted().unwrap_or(word.text)).ok_or_else(|| {
            word.error(format!("`{}` is a key that no step names", word.excerpt()))
                .with_hints(self.keys.hint(""))
        })
    }

    fn initial_value(&self, key: &str) -> Value {
        let given = self.initial.as_ref().map(|initial| &initial.value);
        match given.and_then(|given| if given.is_object() { given.get(key) } else { Some(given) }) {
            Some(value) => to_value(value),
            None if self.declared_kinds.contains(&OperationKind::Increment) => Value::Integer(0),
            None => Value::Null,
        }
    }

    /// Reads `[3, 1]` or `2@B`, if either comes next.
    fn read_clock(&self, words: &mut Words<'_>) -> Result<Option<VersionClock>, LineError> {
        let Some(word) = words.peek(0) else { return Ok(None) };
        if word.is("[") {
            let counts = read_numbers(words)?;
            if counts.len() != self.nodes.len() {
                return Err(
                    word.error(format!("expected a count for each of the {} nodes", self.nodes.len()))
                );
            }
            return Ok(Some(VersionClock::Vector(counts)));
        }

        let Some((counter, node)) = word.text.split_once('@') else { return Ok(None) };
        let counter = counter.parse().map_err(|_| words.expected("a timestamp such as `2@n1`"))?;
        words.take();
        Ok(Some(VersionClock::Timestamp(counter, self.node(Word { text: node, typed: node, ..word })?)))
    }
}
