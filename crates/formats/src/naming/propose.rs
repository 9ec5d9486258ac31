//! Writes down the mapping that the readers inferred for a file.
//!
//! Inference may depend on context that a rule cannot express. Each rule is therefore tested: it is printed as a rule only if
//! the file still yields the same history, and otherwise as a comment, which leaves that field to inference. If the
//! file is ambiguous, no rule for arguments, results or outcomes is printed, because it could state one reading as a fact.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use anachron_history::Successes;
use anachron_vocabulary::Value;

use super::Naming;
use super::syntax::{names_option, quote_path, quote_value};
use crate::aliases::parse_outcome_word;
use crate::details::is_zero_value;
use crate::json_fields::ReportedOutcome;
use crate::note::quote_list;
use crate::raw::raw_model;
use crate::verb::Verb;
use crate::{Note, ParseError, Parsed, ReadOptions, read};

/// The number of rules, and of words, that are remembered.
const MAX_RULES: usize = 256;

/// The rules that a reader has inferred.
#[derive(Clone, Default, Debug)]
pub(crate) struct Inferred {
    rules: Vec<Guess>,
    /// The words that a rule such as `unknown = *` has matched.
    others: Vec<String>,
    /// What the operations with each of those words returned.
    evidence: BTreeMap<String, Evidence>,
}

/// A sign of whether a word means failure. The greatest over all of its operations counts.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Evidence {
    /// A read has the result 0, which Go also writes after an error.
    Zero,
    /// An update has the word too, as is usual for an error.
    Update,
    Result,
}

/// The kind of operation that a rule is for, its form, and the path or word that it names.
type Guess = (Option<Verb>, Form, String);

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Form {
    /// The standard field with this name was found at the path.
    Field(&'static str),
    /// The word was taken for this operation.
    Operation(Verb),
    /// The first text holds if the field at the path passes the test in the second.
    Condition(&'static str, &'static str),
}

impl Inferred {
    pub(crate) fn add(&mut self, verb: Option<Verb>, form: Form, name: &str) {
        if self.rules.len() < MAX_RULES
            && !self.rules.iter().any(|rule| rule.0 == verb && rule.2 == name && rule.1 == form)
        {
            self.rules.push((verb, form, name.to_owned()));
        }
    }

    /// Returns the path at which a standard field was found.
    pub(crate) fn path_of(&self, field: &'static str) -> Option<&str> {
        self.rules.iter().find(|(_, form, _)| *form == Form::Field(field)).map(|(.., path)| &**path)
    }

    /// Returns the outcome that the mapping gives to all words without another meaning, and records that `word` is one.
    pub(crate) fn other_outcome(&mut self, naming: &Naming, word: &str) -> Option<ReportedOutcome> {
        let outcome = naming.other_outcome()?;
        if self.others.len() < MAX_RULES && !self.others.iter().any(|other| other == word) {
            self.others.push(word.to_owned());
        }
        Some(outcome)
    }

    /// Records an operation that did not count as successful because its outcome was `word`. An update has no `result`.
    pub(crate) fn discard(&mut self, word: &str, result: Option<&Value>) {
        let evidence = match result {
            _ if !self.others.iter().any(|other| other == word) => return,
            None => Evidence::Update,
            Some(Value::Integer(0)) => Evidence::Zero,
            // A read that really failed has nothing to return, or describes its error.
            Some(value) if is_zero_value(value) => return,
            Some(Value::Text(text)) if **text == *word || parse_outcome_word(text).is_some() => return,
            Some(_) => Evidence::Result,
        };
        let known = self.evidence.entry(word.to_owned()).or_insert(evidence);
        *known = evidence.max(*known);
    }

    /// Returns a problem and a hint if one of the words that `*` matched may mean success.
    pub(crate) fn discarded_reads(&self, successes: impl FnOnce() -> Successes) -> Option<(String, String)> {
        self.others.first()?;
        let suspects = self.evidence.iter().filter(|(_, evidence)| **evidence != Evidence::Update);
        let suspects: Vec<String> = suspects.map(|(word, _)| word.clone()).collect();
        let words = if suspects.is_empty() { &self.others } else { &suspects };
        let evidence = match successes().failed_observer() {
            Some(name) => format!("no `{name}` succeeded"),
            None if suspects.is_empty() => return None,
            None => "some results were discarded".to_owned(),
        };
        let values: Vec<String> = words.iter().map(|word| quote_value(word)).collect();
        let hint = format!(
            "if a word means success, map it as in {}; otherwise pass {}",
            names_option(&format!("ok={}", values[0])),
            names_option(&format!("unknown={}", values.join(" or ")))
        );
        Some((format!("{evidence}, and `*` in the mapping matched {}", quote_list(words)), hint))
    }

    pub(crate) fn operation_words(&self) -> impl Iterator<Item = (&str, &str)> {
        self.rules.iter().filter_map(|(_, form, word)| {
            if let Form::Operation(verb) = form { Some((verb.name(), &**word)) } else { None }
        })
    }

    pub(crate) fn note(&self) -> Option<Note> {
        (!self.others.is_empty()).then(|| Note::OtherOutcomes(self.others.clone()))
    }

    /// Returns each rule as a line of a mapping. For a file that `is_ambiguous`, only those that hold in every reading.
    pub(crate) fn rules(&self, is_ambiguous: bool) -> Vec<String> {
        let mut rules: Vec<(String, Vec<String>)> = Vec::new();
        for (verb, form, name) in &self.rules {
            let is_certain = matches!(
                form,
                Form::Operation(_) | Form::Field("client" | "process" | "key" | "f" | "call" | "return")
            );
            if is_ambiguous && !is_certain {
                continue;
            }
            let kind = verb.map_or_else(String::new, |verb| format!("{verb}."));
            let (left, right) = match form {
                Form::Field(target) => (format!("{kind}{target} = "), quote_path(name)),
                Form::Operation(verb) if verb.to_string() == *name => continue,
                Form::Operation(verb) => (format!("{verb} = "), quote_value(name)),
                Form::Condition(rule, test) => {
                    (format!("{kind}{rule} if {}{test}", quote_path(name)), String::new())
                }
            };
            match rules.iter_mut().find(|(known, _)| *known == left) {
                Some((_, alternatives)) => alternatives.push(right),
                None => rules.push((left, vec![right])),
            }
        }
        rules.into_iter().map(|(left, right)| left + &right.join(" or ") + "\n").collect()
    }
}

fn undeclared(parsed: &Parsed) -> impl Iterator<Item = &String> {
    parsed.notes.iter().flat_map(Note::unread_fields)
}

/// Returns whether two readings of a file have the same verdict under any settings.
fn is_equivalent(a: &Parsed, b: &Parsed) -> bool {
    a.history.records == b.history.records
        && a.history.keys.iter().eq(b.history.keys.iter())
        && a.initial_hint == b.initial_hint
        && a.facts == b.facts
}

/// Returns the text of a mapping that reads a file as `options` do, and declares every ignored field.
///
/// `unread` lists the fields that a custom model does not read.
///
/// # Errors
/// If the file cannot be read with `options`.
pub fn propose_mapping(bytes: &[u8], options: &ReadOptions, unread: &[String]) -> Result<String, ParseError> {
    let options = ReadOptions { strict: false, ..options.clone() };
    let reading = read(bytes, &ReadOptions { rejects_unmatched_rules: true, ..options.clone() })?;
    let rules = reading.inferred_rules();
    let choices = reading.ambiguities.choices();
    let original = &reading.parsed;
    let declared = options.names.to_string();
    let read_with = |added: &str| {
        let names =
            Naming { model_words: options.names.model_words, ..format!("{declared}{added}\n").parse().ok()? };
        let reread = read(bytes, &ReadOptions { names, ..options.clone() }).ok()?;
        (reread.ambiguities.choices() == choices && is_equivalent(original, &reread.parsed))
            .then_some(reread.parsed)
    };

    let mut paths: Vec<&String> = undeclared(original).collect();
    paths.extend(unread.iter().filter(|path| !undeclared(original).any(|known| known == *path)));
    let mut ignored = String::new();
    let mut comments = String::new();
    for path in &paths {
        // The other reading of an ambiguous field may need a field that this one ignores.
        let rule = format!("ignore = {}\n", quote_path(path));
        if choices.is_empty() || read_with(&format!("{ignored}{rule}")).is_some() {
            ignored += &rule;
        } else {
            comments = comments + "# " + &rule;
        }
    }

    // Raw operations include their ignored fields, so declaring those would make the histories differ.
    let is_raw = raw_model(&original.history).is_some();
    let holds = |inferred: &str| {
        read_with(&format!("{inferred}{}", if is_raw { "" } else { &ignored }))
            .is_some_and(|reread| undeclared(&reread).all(|path| paths.contains(&path)))
    };
    let mut accepted = rules.concat();
    if !holds(&accepted) {
        accepted.clear();
        for rule in &rules {
            if holds(&format!("{accepted}{rule}")) {
                accepted += rule;
            } else {
                comments = comments + "# " + rule;
            }
        }
    }
    for note in original
        .notes
        .iter()
        .filter(|note| matches!(note, Note::ResultsAs { .. } | Note::Empty(_) | Note::OneAndZero))
    {
        writeln!(comments, "# {note}").expect("writing to a String cannot fail");
    }
    let sections = [
        ("Declared", declared),
        ("Inferred", accepted),
        ("Ambiguous: if the readings give different verdicts, uncomment one rule of each pair", choices),
        ("Left to inference", comments),
        ("Not checked", ignored),
    ];
    let sections: Vec<String> = sections
        .iter()
        .filter(|(_, text)| !text.is_empty())
        .map(|(title, text)| format!("# {title}\n{text}"))
        .collect();
    Ok(if sections.is_empty() {
        "# The file has only standard names, and needs no mapping.\n".to_owned()
    } else {
        sections.join("\n")
    })
}
