//! Decides the meaning of inferred fields from the evidence of an entire file.
//!
//! Each rule compares the usual meaning of a field with one other. It settles the field if the file rules out the usual
//! meaning, does nothing if the file rules out the other, and otherwise leaves an [`Ambiguity`]. No rule depends on
//! which meaning is more likely, or on whether the history would pass.

mod blank;

use anachron_history::{History, Record};
use anachron_sorted::SortedSet;
use anachron_syntax::error::quoted;
use anachron_vocabulary::Value;

use super::{Guesses, Sign, is_zero, names_stored_value};
use crate::aliases::{parse_outcome_word, ranks};
use crate::ambiguity::{Ambiguities, Ambiguity, Effect, Interpretation};
use crate::json_fields::{Field, ReportedOutcome};
use crate::naming::{FalseMeans, FlagRule, Naming, quote_path, quote_value};
use crate::source::Source;
use crate::values::stored_value;
use crate::verb::{ResultShape, Verb};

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
        for (&(verb, sign), path) in &self.signs {
            match (sign, verb.result_shape()) {
                (Sign::FlagIsFalse, _) if verb.is_lookup() => decider.flag_of_lookup(verb, path),
                (Sign::FlagIsFalse, ResultShape::Bool) => decider.flag_of_condition(verb, path),
                (Sign::FlagIsFalse, _) => decider.flag_of_update(verb, path),
                (Sign::KnownFlagIsFalse, _) if verb.is_lookup() => decider.flag_of_known_lookup(verb, path),
                (Sign::FlagIsTrue, _) if is_update(verb) && !is_plain_update(verb) => {
                    decider.true_flag_of_update(verb, path);
                }
                (Sign::NumberAsAnswer, _) => decider.number_of_cas(path),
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
        (!words.is_empty()).then(|| self.words_as(&words, "ret"))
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

fn names_result(path: &str) -> bool {
    ranks(path).is_some_and(|ranks| ranks[Field::Ret as usize].is_some())
}

/// Returns whether a field is a member of a response object, all of which Go writes whether or not they were set.
fn is_nested(path: &str) -> bool {
    path.contains('.')
}

impl Decider<'_> {
    /// Records that a field has the `unusual` interpretation if that `is_certain`, and otherwise that it may have it. The `effect`
    /// is relative to the `usual` one.
    fn add(&mut self, path: &str, [usual, unusual]: [Interpretation; 2], effect: Effect, is_certain: bool) {
        if is_certain && self.history.is_some() {
            self.decisions.settled.push(unusual);
        } else {
            self.decisions.open.push(Ambiguity {
                field: path.to_owned(),
                assumed: usual,
                other: unusual,
                effect,
            });
        }
    }

    /// Like [`Self::add`], for the flag. A mapping may have declared its meaning.
    fn add_flag(&mut self, verb: Verb, path: &str, [usual, unusual]: [FalseMeans; 2], is_certain: bool) {
        let effect = match (usual, unusual) {
            (FalseMeans::Unknown, _) => Effect::Stricter,
            (_, FalseMeans::Unknown) => Effect::Weaker,
            _ => Effect::Either,
        };
        if self.naming.false_means(verb).is_none() {
            self.add(
                path,
                [usual, unusual].map(|meaning| describe_flag(verb, path, meaning)),
                effect,
                is_certain,
            );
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

    fn stores_zero(&self) -> bool {
        self.records().filter_map(|record| stored_value(&record.operation)).any(is_zero)
    }

    /// Returns whether a lookup has had a true flag without finding a value.
    fn is_flag_true_for_nothing(&self, verb: Verb) -> bool {
        self.has(verb, Sign::NothingBesideTrue) || self.has(verb, Sign::ZeroBesideTrue) && !self.stores_zero()
    }

    fn flag_of_update(&mut self, verb: Verb, path: &str) {
        // An acquire that lacks the flag was denied, or may have been.
        if matches!(verb, Verb::Acquire | Verb::AcquireAs | Verb::AcquirePermits) {
            return;
        }
        // A bounded queue answers `false` if it is full.
        if verb.adds_elements() && names_result(path) && !self.naming.tests(path) {
            let readings = [("an unknown outcome", "unknown"), ("that the element was rejected", "fail")];
            let describe = |(meaning, outcome)| {
                let rule = format!("{verb}.{outcome} if {} is false", quote_path(path));
                Interpretation::new(format!("`false` in {} means {meaning}", quoted(path)), rule)
            };
            self.add(path, readings.map(describe), Effect::Stricter, false);
        }
        if !self.has(verb, Sign::FlagIsTrue) {
            self.add_flag(verb, path, [FalseMeans::Unknown, FalseMeans::Nothing], false);
        } else if FalseMeans::Result.suits(verb) {
            self.add_flag(verb, path, [FalseMeans::Unknown, FalseMeans::Result], false);
        }
    }

    fn flag_of_lookup(&mut self, verb: Verb, path: &str) {
        if !self.has(verb, Sign::ValueBesideFalse) && !self.is_flag_true_for_nothing(verb) {
            self.add_flag(verb, path, [FalseMeans::Unknown, FalseMeans::Absent], false);
        } else if !self.has(verb, Sign::FlagIsTrue) {
            // A response that has a value did not time out.
            self.add_flag(verb, path, [FalseMeans::Unknown, FalseMeans::Nothing], is_nested(path));
        }
    }

    /// Handles a lookup whose outcome is known, so that its flag matters only in telling a stored zero from no value.
    fn flag_of_known_lookup(&mut self, verb: Verb, path: &str) {
        let has_only_zeros = self.has(verb, Sign::Zero) && !self.has(verb, Sign::NonZero);
        let may_say_found = self.has(verb, Sign::FlagIsTrue) || has_only_zeros;
        let has_zero_argument =
            || self.records().flat_map(|record| record.operation.arguments()).any(|value| is_zero(&value));
        if may_say_found && !self.has(verb, Sign::NothingBesideTrue) && has_zero_argument() {
            self.add_flag(verb, path, [FalseMeans::Nothing, FalseMeans::Absent], false);
        }
    }

    /// Handles the flag of an operation that returns a boolean, which usually is that boolean.
    fn flag_of_condition(&mut self, verb: Verb, path: &str) {
        let is_outcome =
            |other: Verb| other.result_shape() == ResultShape::Ack || self.is_flag_true_for_nothing(other);
        let is_certain = self.has(verb, Sign::DenialBesideTrue);
        if is_certain
            || self.has(verb, Sign::AnswerField)
            || self.verbs_with(Sign::FlagIsTrue).any(is_outcome)
        {
            self.add_flag(verb, path, [FalseMeans::Result, FalseMeans::Unknown], is_certain);
        }
    }

    /// Handles a flag that is true in every delete, for example. It is no mere acknowledgement if writes never set it.
    fn true_flag_of_update(&mut self, verb: Verb, path: &str) {
        let is_unset = |other: Verb| is_plain_update(other) && !self.has(other, Sign::FlagIsTrue);
        if !self.has(verb, Sign::FlagIsFalse) && self.verbs_with(Sign::FlagIsFalse).any(is_unset) {
            self.add_flag(verb, path, [FalseMeans::Unknown, FalseMeans::Result], false);
        }
    }

    /// Handles a 0 beside the flag of an operation that returns a boolean.
    fn zero_of_condition(&mut self, verb: Verb, path: &str) {
        let (result, unset) = (as_result(verb, path), Interpretation::unset(verb, path));
        match (names_stored_value(path), self.has(verb, Sign::NonZero)) {
            (true, true) => self.decisions.settled.push(result),
            (false, false) if self.guesses.has_zero_filled_result => {
                self.add(path, [result, unset], Effect::Either, false);
            }
            _ => {}
        }
    }

    /// Handles the results 0 and 1 of a compare-and-set, which may also be the values that it found.
    fn number_of_cas(&mut self, path: &str) {
        let values = || self.records().flat_map(|record| record.operation.arguments());
        let is_bit = |value: Value| matches!(value, Value::Integer(0 | 1));
        if values().any(is_bit) {
            let effect = if values().all(is_bit) { Effect::Either } else { Effect::Disruptive };
            let premise = format!("{} is the value that `cas` found", quoted(path));
            let previous = Interpretation::new(premise, format!("cas.previous={}", quote_path(path)));
            self.add(path, [as_result(Verb::CompareAndSet, path), previous], effect, false);
        }
    }

    /// Handles an update such as an increment, whose result is optional.
    fn zero_of_update(&mut self, verb: Verb, path: &str) {
        let is_used = self.verbs_with(Sign::NonZero).any(|other| other.result_shape() == verb.result_shape());
        let is_certain = match verb.result_shape() {
            _ if is_used || verb.always_returns_count() => return,
            ResultShape::OptionalInteger | ResultShape::OptionalBool | ResultShape::Lock
                if names_stored_value(path) && is_nested(path) =>
            {
                true
            }
            // A broken counter may also return nothing but zeros.
            ResultShape::OptionalInteger => false,
            _ => return,
        };
        self.add(
            path,
            [as_result(verb, path), Interpretation::unset(verb, path)],
            Effect::Weaker,
            is_certain,
        );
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
            let readings = ["outcome", "ret"].map(|target| self.guesses.words_as(&stored, target));
            self.add(&words.path, readings, Effect::Either, words.has_status);
        }
    }

    /// Takes back a field such as `response` as the return time, if other operations have that time in another field.
    fn response_time(&mut self) {
        if let (Some(path), Some(other)) = (&self.guesses.response_time, &self.guesses.return_time) {
            let premise = format!("{} is not the return time", quoted(path));
            self.decisions
                .settled
                .push(Interpretation::new(premise, format!("return={}", quote_path(other))));
        }
    }
}
