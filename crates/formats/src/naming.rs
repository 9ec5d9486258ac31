//! Mappings, which declare how a file records its operations. See `docs/history-formats.md`.
//!
//! ```text
//! f = input.op                      a field, at a path
//! read = 0, cas = 2                 a table from the file's values to operations or outcomes
//! cas.ret = output.swapped or false a field of one kind of operation, with a default
//! unknown if output.timed_out       a condition
//! ```
//!
//! The readers themselves apply the tables and the rules that only rename a field. For any other rule,
//! [`translate`] first rewrites each record with the standard names, so that every reader supports every rule.

pub(super) mod candidates;
mod convention;
mod propose;
mod rule;
mod suggest;
mod syntax;
pub(super) mod translate;

use std::borrow::Cow;
use std::fmt;
use std::str::FromStr;

use anachron_vocabulary::{Diagnostic, Value};
pub(super) use convention::Convention;
pub use propose::propose_mapping;
pub(super) use propose::{Form, Inferred};
pub(super) use rule::{AS_NUMBER, AS_TEXT, FalseMeans, FlagRule, IF_VERSION, NAMESPACE, is_inside};
use rule::{FIELDS, IGNORE, Rule, Source, Statement, Word};
pub(super) use suggest::{suggest_process, unmatched_rule};
pub(super) use syntax::{advise, advise_or_ignore, quote_path, quote_value, statements};
pub use syntax::{names_option, option};

use super::aliases::parse_outcome_word;
use super::details::{ROLES, Role};
use super::json_fields::ReportedOutcome;
use super::keys::key_name;
use super::values::ResultField;
use super::verb::Verb;

/// The name of the table of errors with which a lookup reports that it found no value.
pub(super) const NOT_FOUND: &str = "not-found";

/// The name of the table of results with which it does so.
pub(super) const NO_VALUE: &str = "no-value";

/// A mapping from a file's fields and values to those of a history.
///
/// ```
/// use anachron_formats::ReadOptions;
/// use anachron_formats::parse_with;
///
/// let mut options = ReadOptions::default();
/// options.names = "f = cmd[0], key = cmd[1], write.arg = cmd[2]".parse()?;
/// let parsed = parse_with(br#"{"cmd":["SET","x",7],"start":0,"end":5}"#, &options)?;
/// assert_eq!(parsed.history.keys.name(0), "x");
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
///
/// Rules are separated by commas or line breaks. `Display` prints one rule per line.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Naming {
    rules: Vec<Rule>,
    words: Vec<Word>,
    flags: Vec<FlagRule>,
    conventions: Vec<Convention>,
    no_values: Option<Vec<String>>,
    /// Pairs of a standard operation and the words, separated by spaces, that the named model takes for it.
    pub(super) model_words: &'static [(&'static str, &'static str)],
    /// The rules that readers apply: a standard field, a role or [`IGNORE`], and a dotted path in the file.
    fields: Vec<(&'static str, String)>,
    /// What readers need to know about the original records, if they read a translation.
    original: Option<Box<Original>>,
}

/// The properties of a mapping that its translated records do not show.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
struct Original {
    /// The fields that are declared for only some records.
    partial: Vec<&'static str>,
    /// Every path that the mapping reads.
    paths: Vec<String>,
    outcome_path: String,
    result_field: Option<ResultField>,
    /// For each rule that always sets the result, the kind of operation that it is limited to.
    result_kinds: Vec<Option<String>>,
}

impl Naming {
    /// Returns whether there are no mappings.
    pub fn is_empty(&self) -> bool {
        !self.renames() && self.flags.is_empty() && self.conventions.is_empty() && self.no_values.is_none()
    }

    /// Returns whether any rule is about a field or a word. The others leave the fast paths of readers open.
    pub(super) fn renames(&self) -> bool {
        !self.rules.is_empty() || !self.fields.is_empty() || !self.words.is_empty() || self.original.is_some()
    }

    /// Returns whether the rules only ignore fields of some kinds of operation, so that a record's values do not affect its translation.
    pub(super) fn only_ignores(&self) -> bool {
        let ignores = |rule: &Rule| rule.target == IGNORE && rule.kind.is_some() && rule.tests.is_empty();
        self.words.is_empty() && self.rules.iter().all(ignores)
    }

    /// Returns the path from which a rule takes this target.
    pub(super) fn source_of(&self, target: &str) -> Option<&str> {
        self.rules.iter().filter(|rule| rule.target == target).flat_map(Rule::source_paths).next()
    }

    /// Returns whether a rule has a condition on the field at `path`.
    pub(super) fn tests(&self, path: &str) -> bool {
        self.rules.iter().flat_map(|rule| &rule.tests).any(|test| test.path == path)
    }

    /// Parses the contents of a mapping file, in any encoding that a history may have.
    ///
    /// # Errors
    /// Returns the first invalid rule, with its line.
    pub fn from_file_contents(bytes: &[u8]) -> Result<Self, NamingError> {
        let decoded = anachron_syntax::encoding::decode_file(bytes)
            .map_err(|error| NamingError(error.to_string().into()))?;
        format!("{}\n", decoded.text.replace("\r\n", "\n").replace('\r', "\n")).parse()
    }

    /// Adds the rules of `other`, which replace any that they contradict.
    #[must_use]
    pub fn merge(mut self, other: &Self) -> Self {
        self.rules.retain(|rule| !other.rules.iter().any(|new| new.conflicts_with(rule)));
        self.words.retain(|word| !other.words.iter().any(|new| new.conflicts_with(word)));
        self.flags.retain(|flag| !other.flags.iter().any(|new| new.verb == flag.verb));
        self.conventions.retain(|old| !other.conventions.iter().any(|new| new.name() == old.name()));
        self.conventions.extend_from_slice(&other.conventions);
        self.flags.extend_from_slice(&other.flags);
        self.no_values = other.no_values.clone().or(self.no_values);
        self.rules.extend_from_slice(&other.rules);
        self.words.extend_from_slice(&other.words);
        self.with_fields()
    }

    fn with_fields(mut self) -> Self {
        self.fields =
            self.rules.iter().filter_map(|rule| Some((rule.target, rule.renames()?.to_owned()))).collect();
        self
    }

    /// Returns the dotted path of a standard field, if it is mapped. An empty path means that the file has no
    /// such field.
    pub(super) fn field(&self, standard: &str) -> Option<&str> {
        self.fields.iter().find(|(name, _)| *name == standard).map(|(_, path)| &**path)
    }

    /// Returns whether a standard field is declared in those records that have it under its standard name.
    pub(super) fn is_partial(&self, standard: &str) -> bool {
        self.original.as_ref().is_some_and(|original| original.partial.contains(&standard))
    }

    /// Returns whether a rule says where this kind of operation has its result.
    pub(super) fn declares_result(&self, verb: Verb) -> bool {
        let mut kinds = self.original.iter().flat_map(|original| &original.result_kinds);
        self.field("ret").is_some_and(|path| !path.is_empty())
            || self.is_partial("ret")
                && kinds.any(|kind| kind.as_ref().is_none_or(|kind| *kind == verb.to_string()))
    }

    /// Returns what a false value in an inferred boolean such as `ok` is declared to mean.
    pub(super) fn false_means(&self, verb: Verb) -> Option<FalseMeans> {
        let rules = self
            .flags
            .iter()
            .filter(|rule| rule.verb.is_none_or(|kind| kind == verb) && rule.meaning.suits(verb));
        rules.max_by_key(|rule| rule.verb).map(|rule| rule.meaning)
    }

    pub(super) fn declares(&self, convention: Convention) -> bool {
        self.conventions.contains(&convention)
    }

    /// Returns whether a translation has put declared outcomes in the field `outcome`.
    pub(super) fn declares_outcome(&self) -> bool {
        self.original.as_ref().is_some_and(|original| !original.outcome_path.is_empty())
            || self.is_partial("outcome")
    }

    /// Returns the path at which the file has its declared outcome.
    pub(super) fn outcome_path(&self) -> &str {
        self.original
            .as_ref()
            .map_or(self.field("outcome").unwrap_or_default(), |original| &original.outcome_path)
    }

    /// Returns whether the user asked to ignore the field at this path.
    pub(super) fn ignores(&self, path: &str) -> bool {
        self.fields
            .iter()
            .any(|(name, ignored)| *name == IGNORE && (path == ignored || is_inside(path, ignored)))
    }

    /// Returns the paths that are declared as ignored.
    pub(super) fn ignored(&self) -> Vec<String> {
        let mut paths: Vec<String> = Vec::new();
        for path in self.rules.iter().filter(|rule| rule.target == IGNORE).flat_map(Rule::source_paths) {
            paths.extend((!paths.iter().any(|known| known == path)).then(|| path.to_owned()));
        }
        paths
    }

    /// Returns the role that the user assigned to the field at this path.
    pub(super) fn role(&self, path: &str) -> Option<Role> {
        let mut mappings = self.fields.iter().filter(|(_, mapped)| mapped == path);
        mappings.find_map(|(name, _)| ROLES.iter().find(|(other, _)| other == name)).map(|(_, role)| *role)
    }

    /// Returns whether the user mapped a standard field to this path.
    pub(super) fn is_standard_field(&self, path: &str) -> bool {
        self.fields.iter().any(|(name, mapped)| mapped == path && FIELDS.contains(name))
    }

    /// Returns whether a mapped or ignored field is nested in the object at `path`.
    pub(super) fn has_field_under(&self, path: &str) -> bool {
        self.fields.iter().any(|(_, mapped)| is_inside(mapped, path))
    }

    /// Returns the paths that a translation has moved to standard fields.
    pub(super) fn moved_paths(&self) -> &[String] {
        self.original.as_ref().map_or(&[], |original| &original.paths)
    }

    /// Returns whether a rule reads `name` as the first step of a path.
    pub(super) fn reads(&self, name: &str) -> bool {
        self.rules.iter().flat_map(Rule::paths).any(|path| path == name || is_inside(path, name))
    }

    /// Iterates over the targets of the rules that take their value from the field `name`.
    pub(super) fn targets_of(&self, name: &str) -> impl Iterator<Item = &'static str> {
        self.rules
            .iter()
            .filter(move |rule| rule.source_paths().any(|path| path == name))
            .map(|rule| rule.target)
    }

    /// Returns whether the rules refer to the fields of a record by position, as in `[0]`.
    pub(super) fn is_positional(&self) -> bool {
        self.rules
            .iter()
            .filter(|rule| !rule.part.is_each)
            .flat_map(Rule::paths)
            .any(|path| rule::position(path).is_some())
    }

    /// Returns the declared path of the array of operations.
    pub(super) fn operations_path(&self) -> Option<&str> {
        self.source_of("operations")
    }

    /// Returns whether a rule says which records are calls.
    pub(super) fn declares_events(&self) -> bool {
        self.rules.iter().any(|rule| rule.target == "event")
    }

    fn look_up(&self, is_outcome: bool, value: &str) -> Option<&str> {
        let word = self.words.iter().find(|word| word.is_outcome == is_outcome && word.value == value);
        word.map(|word| &*word.meaning)
    }

    /// Returns the standard name for one of the file's operations, or `word` itself if it is not mapped.
    pub(super) fn operation<'a>(&'a self, word: &'a str) -> &'a str {
        self.standard_operation(word).unwrap_or(word)
    }

    fn standard_operation(&self, word: &str) -> Option<&str> {
        let has_word = |words: &str| words.split(' ').any(|known| known.eq_ignore_ascii_case(word));
        self.look_up(false, word)
            .or_else(|| Some(self.model_words.iter().find(|(_, words)| has_word(words))?.0))
    }

    pub(super) fn operation_words(&self) -> impl Iterator<Item = (&str, &str)> {
        self.words.iter().filter(|word| !word.is_outcome).map(|word| (&*word.meaning, &*word.value))
    }

    /// Like [`Self::operation`], but the result does not borrow from `self`.
    pub(super) fn operation_cow<'a>(&self, word: Cow<'a, str>) -> Cow<'a, str> {
        self.standard_operation(&word).map_or(word, |standard| Cow::Owned(standard.to_owned()))
    }

    /// Returns the standard name for one of the file's outcomes or event types, or `word` itself if it is not mapped.
    pub(super) fn outcome<'a>(&'a self, word: &'a str) -> &'a str {
        // The readers take this word for a lookup that found nothing, and for an error of any other operation.
        if self.is_not_found(word) { "ErrNotFound" } else { self.look_up(true, word).unwrap_or(word) }
    }

    /// Returns whether an error is declared to mean that a lookup found no value.
    pub(super) fn is_not_found(&self, error: &str) -> bool {
        self.words.iter().any(|word| word.meaning == NOT_FOUND && matches_pattern(&word.value, error))
    }

    /// Returns whether the result of a lookup is declared to mean that it found no value. A result may repeat an error's words.
    pub(super) fn is_no_value(&self, result: &Value) -> bool {
        let text = key_name(result);
        let matches =
            |pattern: &String| *pattern == text || pattern != "*" && matches_pattern(pattern, &text);
        self.no_values.iter().flatten().any(matches)
            || text.contains(char::is_alphabetic) && self.is_not_found(&text)
    }

    pub(super) fn declares_no_values(&self) -> bool {
        self.no_values.is_some()
    }

    /// Returns whether any rule may replace the values of operations.
    pub(super) fn changes_values(&self) -> bool {
        self.declares_no_values()
            || self.declares(Convention::DigitsAreNumbers)
            || self.words.iter().any(|word| word.meaning == NOT_FOUND)
    }

    /// Returns the declared field of results, unless it is the native `ret`.
    pub(super) fn result_field(&self) -> Option<ResultField> {
        let field = match &self.original {
            Some(original) => original.result_field.clone(),
            None => self.field("ret").map(ResultField::new),
        };
        field.filter(|field| !matches!(&*field.path, "" | "ret"))
    }

    /// Returns the outcome for the values that have no other meaning, as in `unknown = *`.
    pub(super) fn other_outcome(&self) -> Option<ReportedOutcome> {
        self.look_up(true, "*").and_then(parse_outcome_word)
    }

    fn add(&mut self, statement: Statement) -> Result<(), Diagnostic> {
        match statement {
            Statement::Rule(rule) if self.rules.iter().any(|other| other.conflicts_with(&rule)) => {
                return Err(Diagnostic::new(format!(
                    "field `{}` is mapped more than once",
                    rule.left_side()
                ))
                .with_hint(format!(
                    "list the alternatives in one rule, as in `{} = a or b`",
                    rule.left_side()
                )));
            }
            // Readers can ignore single fields without a translation.
            Statement::Rule(rule) if rule.target == IGNORE && rule.is_general() && rule.sources.len() > 1 => {
                self.rules.extend(rule.source_paths().map(|path| Rule {
                    text: format!("{IGNORE} = {}", quote_path(path)),
                    sources: vec![Source::Path(path.to_owned())],
                    ..rule.clone()
                }));
            }
            Statement::Rule(rule) => self.rules.push(rule),
            Statement::NoValues(values) => self.no_values.get_or_insert_default().extend(values),
            Statement::Flag(rule) => {
                if let Some(other) = self.flags.iter().find(|other| other.verb == rule.verb) {
                    return Err(Diagnostic::new(format!("`{rule}` repeats `{other}`"))
                        .with_hint("remove one of the rules"));
                }
                self.flags.push(rule);
            }
            Statement::Convention(rule) => {
                if let Some(other) = self.conventions.iter().find(|other| other.name() == rule.name()) {
                    return Err(Diagnostic::new(format!("`{rule}` repeats `{other}`"))
                        .with_hint("remove one of the rules"));
                }
                self.conventions.push(rule);
            }
            Statement::Table(words) => words.into_iter().try_for_each(|word| {
                if let Some(other) = self.words.iter().find(|other| other.conflicts_with(&word)) {
                    return Err(Diagnostic::new(format!(
                        "`{}` is mapped to both `{}` and `{}`",
                        word.value, other.meaning, word.meaning
                    ))
                    .with_hint("remove one of the rules"));
                }
                self.words.push(word);
                Ok(())
            })?,
        }
        Ok(())
    }

    /// Returns whether a rule can turn one of the file's operations into a watch.
    #[doc(hidden)] // internal, but `anachron` re-exports the type
    pub fn names_watches(&self) -> bool {
        let is_watch = |name: &str| matches!(name, "watch" | "watch-next");
        let mut sources = self.rules.iter().flat_map(|rule| &rule.sources);
        self.words.iter().any(|word| is_watch(&word.meaning))
            || sources
                .any(|source| matches!(source, Source::Constant(json) if is_watch(json.trim_matches('"'))))
    }

    /// Returns whether only a translation can apply the rules.
    pub(crate) fn needs_translation(&self) -> bool {
        self.rules.iter().any(|rule| rule.renames().is_none() && rule.target != "operations")
    }

    /// Returns whether a rule names a field that Jepsen's events do not have.
    pub(super) fn has_operation_fields(&self) -> bool {
        let is_set = |rule: &&Rule| matches!(rule.sources.first(), Some(Source::Path(_)));
        let targets = ["client", "arg", "ret", "call", "return", "outcome"];
        self.rules.iter().filter(is_set).any(|rule| targets.contains(&rule.target))
    }
}

/// Returns whether `text` equals a pattern in which `*` stands for any characters.
fn matches_pattern(pattern: &str, text: &str) -> bool {
    let Some((start, rest)) = pattern.split_once('*') else { return pattern == text };
    let (middle, end) = rest.rsplit_once('*').unwrap_or(("", rest));
    let inner = text.strip_prefix(start).and_then(|text| text.strip_suffix(end));
    inner
        .and_then(|inner| middle.split('*').try_fold(inner, |rest, part| Some(rest.split_once(part)?.1)))
        .is_some()
}

impl fmt::Display for Naming {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.rules.iter().try_for_each(|rule| writeln!(f, "{}", rule.text))?;
        self.conventions.iter().try_for_each(|rule| writeln!(f, "{rule}"))?;
        self.flags.iter().try_for_each(|rule| writeln!(f, "{rule}"))?;
        if let Some(values) = &self.no_values {
            let values: Vec<String> = values.iter().map(|value| quote_value(value)).collect();
            writeln!(f, "{NO_VALUE}={}", values.join(" or "))?;
        }
        self.words
            .iter()
            .try_for_each(|word| writeln!(f, "{} = {}", word.meaning, syntax::quote_value(&word.value)))
    }
}

/// An error in the text of a [`Naming`].
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("{0}")]
pub struct NamingError(Diagnostic);

impl FromStr for Naming {
    type Err = NamingError;

    /// Parses rules. If the text has a line break, it may have comments, and errors name their line.
    fn from_str(text: &str) -> Result<Self, NamingError> {
        let (mut naming, is_file) = (Self::default(), text.contains('\n'));
        for (number, line) in (1..).zip(text.trim_start_matches('\u{feff}').lines()) {
            let number = is_file.then_some(number);
            for statement in syntax::statements(line, is_file) {
                syntax::parse(statement, number).and_then(|statement| naming.add(statement)).map_err(
                    |problem| match number {
                        Some(number) => NamingError(problem.within(format_args!("line {number}"))),
                        None => NamingError(problem),
                    },
                )?;
            }
        }
        Ok(naming.with_fields())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_rule_that_yields_a_watch_names_watches() {
        let names_watches = |text: &str| text.parse::<Naming>().expect(text).names_watches();
        assert!(names_watches("watch = subscribe") && names_watches("watch-next = poll"));
        assert!(names_watches(r#"f = "watch" if events"#));
        assert!(!names_watches("call = stopwatch") && !names_watches("read = watcher"));
    }

    #[test]
    fn parses_field_paths_and_operation_names() {
        let naming: Naming = "f=op, arg=Start Value,write=SetValue,write=Put,read=0,ok=0,outcome="
            .parse()
            .expect("valid mappings");
        assert_eq!((naming.field("f"), naming.field("arg")), (Some("op"), Some("Start Value")));
        assert_eq!((naming.field("outcome"), naming.field("key")), (Some(""), None));
        assert_eq!(
            ["SetValue", "Put", "read", "0"].map(|word| naming.operation(word)),
            ["write", "write", "read", "read"]
        );
        assert_eq!(naming.outcome("0"), "ok");
        assert!(!naming.needs_translation());
        assert!("".parse::<Naming>().expect("an empty mapping is valid").is_empty());
    }

    #[test]
    fn later_mappings_replace_the_rules_that_they_contradict() {
        let parse = |text: &str| text.parse::<Naming>().expect(text);
        let merged = parse("key=a, ignore=x, fail=7 or \"no, never\" # why\n")
            .merge(&parse("key=b,ignore=y,unknown=7"));
        assert_eq!(merged.to_string(), "ignore=x\nkey=b\nignore=y\nfail = \"no, never\"\nunknown = 7\n");
        assert_eq!(parse(&merged.to_string()).to_string(), merged.to_string());
    }

    #[test]
    fn rejects_invalid_mappings() {
        for (text, expected) in [
            ("op", "expected `KNOWN=NAME`"),
            ("operation=op", "unknown field, operation or outcome `operation`"),
            ("f=a,f=b", "`f` is mapped more than once"),
            ("write=", "missing name after `write=`"),
            ("write=set,read=set", "`set` is mapped to both `write` and `read`"),
            (
                "# a comment\n\nclinet = c",
                "line 3: unknown field, operation or outcome `clinet`\nhint: did you mean `client`?",
            ),
            ("cas.expectd = old", "did you mean `expected`?"),
            ("path = key", "hint: put Anachron's name on the left: `key = path`"),
            ("ret = a or", "missing field or value"),
            ("ret = \"a", "unclosed quote"),
            ("ret = a[]", "`ret[] = FIELD`"),
            ("unknown if", "missing field or value"),
            ("unknown if code = 4", "`code is 4`"),
            ("read.f = op", "cannot depend on the kind"),
            ("key[] = a", "only `arg`, `ret` and `value`"),
            ("fail = 4 if x", "`fail if FIELD is 4`"),
            ("order = index", "use `file` or `time`"),
            ("order = file, order = time", "repeats `order=file`"),
            ("read = *", "only for an outcome"),
            ("ignore = \"a\"", "backticks"),
        ] {
            let error = text.parse::<Naming>().expect_err(text).to_string();
            assert!(error.contains(expected), "{text}: {error}");
        }
    }
}
