//! Finds the responses that lack what the file's successes have.
//!
//! ```text
//! {"op":"put","ok":true}        {"op":"put"}                 Go omits `false`
//! {"op":"put","error":null}     {"op":"put","error":""}      Python's `str(TimeoutError())` is empty
//! ```
//!
//! On its own, each record on the right is a success. Beside the one on the left, it may have timed out.
//!
//! The [`Look`] of a response is what its fields say about the outcome: `Success` for `"ok":true`, `EmptyError` for
//! `"error":""`, and `Silent` if they are omitted or `null`. A response with one of the last two looks is *blank*.

use anachron_syntax::error::quoted;

use super::{Decider, is_plain_update};
use crate::ambiguity::{Effect, Interpretation};
use crate::guesses::{Look, Meaning, Sign};
use crate::naming::{Convention, FalseMeans};
use crate::verb::Verb;

impl<'a> Decider<'a> {
    /// Adds one ambiguity for the blank responses to all kinds of operation. Any mixture of timeouts and successes among
    /// them lies between its two readings.
    pub(super) fn blank_responses(&mut self) {
        let is_declared = self.naming.declares(Convention::BlankIsUnknown);
        let mut meanings = Vec::new();
        let mut field = None;
        for &(verb, sign) in self.guesses.signs.keys() {
            let is_explained =
                matches!(self.naming.false_means(verb), Some(FalseMeans::Absent | FalseMeans::Nothing));
            if let Sign::Look(look @ (Look::Silent | Look::EmptyError)) = sign
                && self.guesses.may_be_timeout(verb, look)
                && (is_declared || !is_explained)
                && let Some(path) = self.compare_with_successes(verb, look)
            {
                meanings.push(Meaning::Unanswered(verb, look));
                field = field.max(Some(path));
            }
        }
        let Some(path) = field.filter(|_| !self.naming.declares(Convention::BlankIsOk)) else {
            return;
        };

        let interpretation = |meaning: &str, rule: Convention| {
            Interpretation::new(format!("a blank {} means {meaning}", quoted(path)), rule.to_string())
        };
        let usual = interpretation("that the operation completed", Convention::BlankIsOk);
        let unusual = interpretation("an unknown outcome", Convention::BlankIsUnknown).with(meanings);
        self.add(path, [usual, unusual], Effect::Weaker, is_declared);
    }

    /// Returns the field in which successes differ from the responses with this look, if there is one.
    fn compare_with_successes(&self, verb: Verb, look: Look) -> Option<&'a str> {
        let guesses = self.guesses;
        if look == Look::EmptyError && self.verbs_with(Sign::Look(Look::Silent)).next().is_some() {
            return guesses.sign(verb, Sign::Look(look));
        }

        // An omitted flag may also be the `false` of a lookup that found nothing, or of a condition that did not hold.
        let may_be_answer = !is_plain_update(verb)
            && self.has(verb, Sign::FlagIsTrue)
            && !self.has(verb, Sign::FlagIsFalse)
            && !self.is_flag_true_for_nothing(verb);
        // A put without `ok` lacks what a put with `"ok":true` has, and so does a get without it.
        let mut successes = self.verbs_with(Sign::Look(Look::Success));
        let other = successes.find(|&other| is_plain_update(other) || other == verb && !may_be_answer)?;
        guesses.sign(other, Sign::Look(Look::Success))
    }
}
