//! Decides the meaning of inferred fields from the evidence of an entire file.
//!
//! Each rule compares the usual meaning of a field with one other. It settles the field if the file rules out the usual
//! meaning, does nothing if the file rules out the other, and otherwise leaves an [`Ambiguity`]. No rule depends on
//! whether the history would pass.

mod blank;

use anachron_history::{History, Record};
use anachron_sorted::SortedSet;
use anachron_syntax::error::quoted;
use anachron_vocabulary::Value;

use super::{Guesses, Meaning, Sign, names_stored_value};
use crate::aliases::parse_outcome_word;
use crate::ambiguity::{Ambiguities, Ambiguity, Effect, Interpretation};
use crate::json_fields::ReportedOutcome;
use crate::naming::{FalseMeans, FlagRule, Naming, quote_path, quote_value};
use crate::source::Source;
use crate::verb::{ResultShape, Verb};
use crate::zeros::stores_zero;

/// How strongly a file supports the unusual meaning of a field.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Support {
    Possible,
    Likely,
    Certain,
}

/// The evidence, and the decisions so far.
struct Decider<'a> {
    guesses: &'a Guesses,
    naming: &'a Naming,
    /// The operations as they were read, or `None` for a stream, which keeps the usual meanings.
    history: Option<&'a History>,
    decisions: Ambiguities,
}

impl Guesses {
    /// Weighs the evidence. `history` has the operations as they were read, unless they came from a stream.
    pub(crate) fn decide(&self, history: Option<&History>, naming: &Naming) -> Ambiguities {
        let mut decider = Decider { guesses: self, naming, history, decisions: Ambiguities::default() };
        let updates_leave_flag_unset = decider.support_for_unset_flag();
        for (&(verb, sign), path) in &self.signs {
            match (sign, verb.result_shape()) {
                (Sign::FlagIsFalse, _) if verb.is_lookup() => {
                    decider.flag_of_lookup(verb, path, updates_leave_flag_unset);
                }
                (Sign::FlagIsFalse, ResultShape::Bool) => decider.flag_of_condition(verb, path),
                (Sign::FlagIsFalse, _) => decider.flag_of_update(verb, path, updates_leave_flag_unset),
                (Sign::KnownFlagIsFalse, _) if verb.is_lookup() => decider.flag_of_known_lookup(verb, path),
                (Sign::FlagIsTrue, _) if is_update(verb) && !is_plain_update(verb) => {
                    decider.true_flag_of_update(verb, path, updates_leave_flag_unset);
                }
                (Sign::Zero, ResultShape::Bool) => decider.zero_of_condition(verb, path),
                (Sign::Zero, _) => decider.zero_of_update(verb, path),
                _ => {}
            }
        }
        decider.blank_responses();
        decider.stored_words();
        decider.response_time();
        decider.decisions.open.extend(self.times.ambiguities(history));
        decider.decisions
    }

    /// Returns an interpretation that may avoid the error which ended the reading of `source`.
    pub(crate) fn explain_error(&self, source: Source<'_>) -> Option<Interpretation> {
        if self.words.seen.is_empty() || self.words.has_value {
            return None;
        }
        // Without a separate status, a word such as `timeout` may still be an outcome, which `decide` reports.
        let is_value =
            |word: &String| self.words.has_status || parse_outcome_word(word) == Some(ReportedOutcome::Ok);
        let words: Vec<String> = Self::written_words(source).into_iter().filter(is_value).collect();
        (!words.is_empty())
            .then(|| self.words_as(&words, "ret").with(words.into_iter().map(Meaning::StoredWord)))
    }

    /// Describes the words of lookups as their `ret` or as their `outcome`.
    fn words_as(&self, words: &[String], target: &str) -> Interpretation {
        let path = quote_path(&self.words.path);
        let values = words.iter().map(|word| quote_value(word)).collect::<Vec<_>>().join(" or ");
        let rules =
            self.words.verbs.iter().map(|verb| format!("{verb}.{target}={path} if {path} is {values}"));
        let meaning = if target == "ret" { "a stored value" } else { "an outcome" };
        Interpretation::new(
            format!("{} in {} is {meaning}", quoted(&words[0]), quoted(&self.words.path)),
            rules.collect::<Vec<_>>().join(","),
        )
    }
}

/// Describes a meaning of the flag at `path`.
fn describe_flag(verb: Verb, path: &str, meaning: FalseMeans) -> Interpretation {
    let path = quoted(path);
    let premise = match meaning {
        FalseMeans::Unknown => format!("{path} is the outcome of `{verb}`"),
        FalseMeans::Absent => format!("{path} says whether `{verb}` found a value"),
        FalseMeans::Result => format!("{path} is the result of `{verb}`"),
        FalseMeans::Nothing => format!("`{verb}` leaves {path} unset"),
    };
    Interpretation::new(premise, FlagRule { verb: Some(verb), meaning }.to_string())
}

fn as_result(verb: Verb, path: &str) -> Interpretation {
    let premise = format!("{} is the result of `{verb}`", quoted(path));
    Interpretation::new(premise, format!("{verb}.ret={}", quote_path(path)))
}

/// Returns whether an operation needs neither a value nor a boolean as its result.
fn is_update(verb: Verb) -> bool {
    !matches!(verb.result_shape(), ResultShape::Value | ResultShape::Values | ResultShape::Bool)
}

/// Returns whether an update has no boolean to report, unlike a delete.
fn is_plain_update(verb: Verb) -> bool {
    is_update(verb) && !FalseMeans::Result.suits(verb)
}

/// Returns whether a field is a member of a response object, all of which Go writes whether or not they were set.
fn is_nested(path: &str) -> bool {
    path.contains('.')
}

impl Decider<'_> {
    /// Records that a field may have the `unusual` interpretation, whose `effect` is relative to the `usual` one.
    fn add(&mut self, path: &str, [usual, unusual]: [Interpretation; 2], effect: Effect, support: Support) {
        let ambiguity = Ambiguity { field: path.to_owned(), assumed: usual, other: unusual, effect };
        match if self.history.is_some() { support } else { Support::Possible } {
            Support::Possible => self.decisions.open.push(ambiguity),
            Support::Likely => self.decisions.open.push(ambiguity.reversed()),
            Support::Certain => self.decisions.settled.push(ambiguity.other),
        }
    }

    /// Like [`Self::add`], for the flag. A mapping may have declared its meaning.
    fn add_flag(&mut self, verb: Verb, path: &str, [usual, unusual]: [FalseMeans; 2], support: Support) {
        let effect = match (usual, unusual) {
            (FalseMeans::Unknown, _) => Effect::Stricter,
            (_, FalseMeans::Unknown) => Effect::Weaker,
            _ => Effect::Either,
        };
        if self.naming.false_means(verb).is_none() {
            let unusual = describe_flag(verb, path, unusual).with([Meaning::Flag(verb, unusual)]);
            self.add(path, [describe_flag(verb, path, usual), unusual], effect, support);
        }
    }

    fn has(&self, verb: Verb, sign: Sign) -> bool {
        self.guesses.sign(verb, sign).is_some()
    }

    /// Iterates over the kinds of operation that have shown a sign.
    fn verbs_with(&self, wanted: Sign) -> impl Iterator<Item = Verb> {
        self.guesses.signs.keys().filter(move |(_, sign)| *sign == wanted).map(|&(verb, _)| verb)
    }

    fn records(&self) -> impl Iterator<Item = &Record> {
        self.history.iter().flat_map(|history| &history.records)
    }

    /// Returns whether the history has more than one operation of these kinds.
    fn has_several(&self, verbs: impl Iterator<Item = Verb>) -> bool {
        let names: Vec<String> = verbs.map(|verb| verb.to_string()).collect();
        let mut records =
            self.records().filter(|record| names.iter().any(|name| record.operation.name() == name));
        records.nth(1).is_some()
    }

    fn stores_zero(&self) -> bool {
        self.records().any(|record| stores_zero(&record.operation))
    }

    /// Returns whether a lookup has had a true flag without finding a value.
    fn is_flag_true_for_nothing(&self, verb: Verb) -> bool {
        self.has(verb, Sign::NothingBesideTrue) || self.has(verb, Sign::ZeroBesideTrue) && !self.stores_zero()
    }

    /// Weighs whether updates never set the flag, rather than all timing out.
    fn support_for_unset_flag(&self) -> Support {
        let Some(first) = self.verbs_with(Sign::FlagIsFalse).find(|&verb| is_update(verb)) else {
            return Support::Possible;
        };
        let is_outcome = |verb: Verb| is_plain_update(verb) || self.is_flag_true_for_nothing(verb);
        if self.verbs_with(Sign::FlagIsTrue).any(is_outcome) {
            return Support::Possible;
        }

        let is_never_true = |&verb: &Verb| is_update(verb) && !self.has(verb, Sign::FlagIsTrue);
        let is_repeated = self.has_several(self.verbs_with(Sign::FlagIsFalse).filter(is_never_true));
        // If nothing has succeeded and no lookup has a value, the system may just have been down.
        let has_responses =
            self.verbs_with(Sign::FlagIsTrue).chain(self.verbs_with(Sign::ValueBesideFalse)).next().is_some();
        // The flag is never certain to be unset, because all those updates may have timed out.
        let is_in_response = self.guesses.sign(first, Sign::FlagIsFalse).is_some_and(is_nested);
        if has_responses && is_repeated && is_in_response { Support::Likely } else { Support::Possible }
    }

    fn flag_of_update(&mut self, verb: Verb, path: &str, updates_leave_flag_unset: Support) {
        // An acquire that lacks the flag was denied, or may have been.
        if matches!(verb, Verb::Acquire | Verb::AcquireAs | Verb::AcquirePermits) {
            return;
        }
        if !self.has(verb, Sign::FlagIsTrue) {
            self.add_flag(verb, path, [FalseMeans::Unknown, FalseMeans::Nothing], updates_leave_flag_unset);
        } else if FalseMeans::Result.suits(verb) {
            self.add_flag(verb, path, [FalseMeans::Unknown, FalseMeans::Result], updates_leave_flag_unset);
        }
    }

    fn flag_of_lookup(&mut self, verb: Verb, path: &str, updates_leave_flag_unset: Support) {
        let (unusual, support) =
            match (self.has(verb, Sign::ValueBesideFalse), self.has(verb, Sign::FlagIsTrue)) {
                (true, true) => return,
                (true, false) => {
                    let support = if is_nested(path) { Support::Likely } else { Support::Possible };
                    (FalseMeans::Nothing, support.max(updates_leave_flag_unset))
                }
                (false, _) if self.is_flag_true_for_nothing(verb) => return,
                // Even if updates do not set the flag, lookups may report their errors in it.
                (false, _) => (FalseMeans::Absent, updates_leave_flag_unset),
            };
        self.add_flag(verb, path, [FalseMeans::Unknown, unusual], support);
    }

    /// Handles a lookup whose outcome is known, so that its flag matters only in telling a stored zero from no value.
    fn flag_of_known_lookup(&mut self, verb: Verb, path: &str) {
        let has_only_zeros = self.has(verb, Sign::Zero) && !self.has(verb, Sign::NonZero);
        let may_say_found = self.has(verb, Sign::FlagIsTrue) || has_only_zeros;
        if may_say_found && !self.has(verb, Sign::NothingBesideTrue) && self.stores_zero() {
            self.add_flag(verb, path, [FalseMeans::Nothing, FalseMeans::Absent], Support::Possible);
        }
    }

    /// Handles the flag of an operation that returns a boolean, which usually is that boolean.
    fn flag_of_condition(&mut self, verb: Verb, path: &str) {
        let reports_timeouts = |other: Verb| {
            self.has(other, Sign::FlagIsTrue)
                && (other.result_shape() == ResultShape::Ack || self.is_flag_true_for_nothing(other))
        };
        let support = if self.has(verb, Sign::DenialBesideTrue) {
            Support::Certain
        } else if self.has(verb, Sign::AnswerField)
            || self.verbs_with(Sign::FlagIsFalse).any(reports_timeouts)
        {
            Support::Possible
        } else {
            return;
        };
        self.add_flag(verb, path, [FalseMeans::Result, FalseMeans::Unknown], support);
    }

    /// Handles a flag that is true in every delete, for example. It is no mere acknowledgement if writes never set it.
    fn true_flag_of_update(&mut self, verb: Verb, path: &str, updates_leave_flag_unset: Support) {
        let is_unset = |other: Verb| is_plain_update(other) && !self.has(other, Sign::FlagIsTrue);
        if !self.has(verb, Sign::FlagIsFalse) && self.verbs_with(Sign::FlagIsFalse).any(is_unset) {
            self.add_flag(verb, path, [FalseMeans::Unknown, FalseMeans::Result], updates_leave_flag_unset);
        }
    }

    /// Handles a 0 beside the flag of an operation that returns a boolean.
    fn zero_of_condition(&mut self, verb: Verb, path: &str) {
        let (result, unset) = (as_result(verb, path), Interpretation::unset(verb, path));
        match (names_stored_value(path), self.has(verb, Sign::NonZero)) {
            (true, true) => {
                let result = result.with([Meaning::ZeroIsFalse(verb)]);
                self.decisions.settled.push(result);
            }
            (false, false) if self.guesses.has_zero_filled_result => {
                // If the flag is sometimes false and the number is never 1, only the flag tells the results apart.
                let support =
                    if self.has(verb, Sign::FlagIsFalse) { Support::Likely } else { Support::Possible };
                self.add(path, [result, unset.with([Meaning::ZeroIsUnset(verb)])], Effect::Either, support);
            }
            _ => {}
        }
    }

    /// Handles an update such as an increment, whose result is optional.
    fn zero_of_update(&mut self, verb: Verb, path: &str) {
        let is_used = self.verbs_with(Sign::NonZero).any(|other| other.result_shape() == verb.result_shape());
        let support = match verb.result_shape() {
            _ if is_used || verb.always_returns_count() => return,
            ResultShape::OptionalInteger | ResultShape::OptionalBool | ResultShape::Lock
                if names_stored_value(path) && is_nested(path) =>
            {
                Support::Certain
            }
            // A broken counter may also return nothing but zeros.
            ResultShape::OptionalInteger => Support::Possible,
            _ => return,
        };
        let unusual = Interpretation::unset(verb, path).with([Meaning::ZeroIsUnset(verb)]);
        self.add(path, [as_result(verb, path), unusual], Effect::Weaker, support);
    }

    /// Handles the words for outcomes that lookups have had in a field such as `result`, if the history also stores them.
    fn stored_words(&mut self) {
        let Guesses { words, .. } = self.guesses;
        if words.seen.is_empty() || words.has_value {
            return;
        }
        let mut stored: SortedSet<&String> = SortedSet::new();
        for value in self.records().flat_map(|record| record.operation.arguments()) {
            if let Value::Text(text) = value {
                stored.extend(words.seen.iter().find(|word| ***word == *text));
            }
        }
        // A stream has not kept its arguments, and `ok` beside `null` is too common to doubt without them.
        if self.history.is_none() {
            stored.extend(
                words.seen.iter().filter(|word| parse_outcome_word(word) != Some(ReportedOutcome::Ok)),
            );
        }

        let stored: Vec<String> = stored.into_iter().cloned().collect();
        if !stored.is_empty() {
            let usual = self.guesses.words_as(&stored, "outcome");
            let unusual =
                self.guesses.words_as(&stored, "ret").with(stored.into_iter().map(Meaning::StoredWord));
            let support = if words.has_status { Support::Certain } else { Support::Possible };
            self.add(&words.path, [usual, unusual], Effect::Either, support);
        }
    }

    /// Takes back a field such as `response` as the return time, if other operations have that time in another field.
    fn response_time(&mut self) {
        if let (Some(path), true) = (&self.guesses.response_time, self.guesses.has_return_time) {
            let premise = format!("{} is not the return time", quoted(path));
            self.decisions
                .settled
                .push(Interpretation::new(premise, String::new()).with([Meaning::ResponseIsNoTime]));
        }
    }
}
