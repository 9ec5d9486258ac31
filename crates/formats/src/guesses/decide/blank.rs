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

use anachron_history::History;
use anachron_syntax::error::quoted;

use super::{Decider, is_plain_update};
use crate::ambiguity::{Ambiguities, Effect, Interpretation};
use crate::guesses::{Guesses, Look, Sign};
use crate::naming::{Convention, FalseMeans, Naming};
use crate::verb::Verb;

impl Guesses {
    /// Returns the responses that are blank, if the mapping declares that they have an unknown outcome.
    pub(crate) fn declared_blanks(&self, history: &History, naming: &Naming) -> Vec<(Verb, Look)> {
        let decider =
            Decider { guesses: self, naming, history: Some(history), decisions: Ambiguities::default() };
        let blanks = decider.blanks().filter(|_| naming.declares(Convention::BlankIsUnknown));
        blanks.map(|(blank, _)| blank).collect()
    }
}

impl<'a> Decider<'a> {
    /// Adds one ambiguity for the blank responses to all kinds of operation. Any mixture of timeouts and successes among
    /// them lies between its two readings.
    pub(super) fn blank_responses(&mut self) {
        // A stream may have had blank responses before its first success.
        let is_settled = self.naming.declares(Convention::BlankIsOk)
            || self.naming.declares(Convention::BlankIsUnknown) && self.history.is_some();
        let Some(path) = self.blanks().map(|(_, path)| path).max().filter(|_| !is_settled) else { return };

        let readings = [
            ("that the operation completed", Convention::BlankIsOk),
            ("an unknown outcome", Convention::BlankIsUnknown),
        ];
        let describe = |(meaning, rule): (&str, Convention)| {
            Interpretation::new(format!("a blank {} means {meaning}", quoted(path)), rule.to_string())
        };
        self.add(path, readings.map(describe), Effect::Weaker, false);
    }

    /// Iterates over the kinds of blank response, each with the field in which successes differ from it.
    fn blanks(&self) -> impl Iterator<Item = ((Verb, Look), &'a str)> {
        self.guesses.signs.keys().filter_map(|&(verb, sign)| {
            let Sign::Look(look @ (Look::Silent | Look::EmptyError)) = sign else { return None };
            let is_explained =
                matches!(self.naming.false_means(verb), Some(FalseMeans::Absent | FalseMeans::Nothing))
                    && !self.naming.declares(Convention::BlankIsUnknown);
            let path = self.compare_with_successes(verb, look)?;
            (self.guesses.may_be_timeout(verb, look) && !is_explained).then_some(((verb, look), path))
        })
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
