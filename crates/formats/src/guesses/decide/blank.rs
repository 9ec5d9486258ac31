//! Finds the responses that lack what the file's successes have.
//!
//! ```text
//! {"op":"put","ok":true}        {"op":"put"}                 Go omits `false`
//! {"op":"put","error":null}     {"op":"put","error":""}      Python's `str(TimeoutError())` is empty
//! ```
//!
//! On its own, each record on the right is a success. Beside the one on the left, it has probably timed out.
//!
//! The [`Look`] of a response is what its fields say about the outcome: `Success` for `"ok":true`, `EmptyError` for
//! `"error":""`, and `Silent` if they are omitted or `null`. A response with one of the last two looks is *blank*.
//!
//! [`Support`] is the strength of the evidence that blank responses are timeouts. If it is `Possible`, they are read as
//! successes, and if it is `Likely`, as timeouts. In both cases the other reading remains as an ambiguity. Only a mapping
//! makes it `Certain`.

use anachron_syntax::error::quoted;

use super::{Decider, Support, is_plain_update};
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
        let mut strongest = None;
        for &(verb, sign) in self.guesses.signs.keys() {
            let is_explained =
                matches!(self.naming.false_means(verb), Some(FalseMeans::Absent | FalseMeans::Nothing));
            if let Sign::Look(look @ (Look::Silent | Look::EmptyError)) = sign
                && self.guesses.may_be_timeout(verb, look)
                && (is_declared || !is_explained)
                && let Some(evidence) = self.compare_with_successes(verb, look)
            {
                meanings.push(Meaning::Unanswered(verb, look));
                strongest = strongest.max(Some(evidence));
            }
        }
        let Some((support, path)) = strongest.filter(|_| !self.naming.declares(Convention::BlankIsOk)) else {
            return;
        };

        let interpretation = |meaning: &str, rule: Convention| {
            Interpretation::new(format!("a blank {} means {meaning}", quoted(path)), rule.to_string())
        };
        let usual = interpretation("that the operation completed", Convention::BlankIsOk);
        let unusual = interpretation("an unknown outcome", Convention::BlankIsUnknown).with(meanings);
        self.add(
            path,
            [usual, unusual],
            Effect::Weaker,
            if is_declared { Support::Certain } else { support },
        );
    }

    /// Weighs whether the responses with this look are timeouts, and returns the field in which successes differ from them.
    fn compare_with_successes(&self, verb: Verb, look: Look) -> Option<(Support, &'a str)> {
        let guesses = self.guesses;
        if look == Look::EmptyError && self.verbs_with(Sign::Look(Look::Silent)).next().is_some() {
            // A put with `"error":""` is likely a timeout beside a put with `"error":null`. Beside such a get, it is
            // only possibly one, because another kind of operation may simply have other fields.
            let support =
                if self.has(verb, Sign::Look(Look::Silent)) { Support::Likely } else { Support::Possible };
            return Some((support, guesses.sign(verb, Sign::Look(look))?));
        }

        // An omitted flag may also be the `false` of a lookup that found nothing, or of a condition that did not hold.
        let may_be_answer = !is_plain_update(verb)
            && self.has(verb, Sign::FlagIsTrue)
            && !self.has(verb, Sign::FlagIsFalse)
            && !self.is_flag_true_for_nothing(verb);
        if !may_be_answer && let Some(path) = guesses.sign(verb, Sign::Look(Look::Success)) {
            // A put without `ok`, beside a put with `"ok":true`.
            return Some((Support::Likely, path));
        }

        // A get without `ok`, beside a put with `"ok":true`. If no update states its success, nothing is lacking.
        let update = self.verbs_with(Sign::Look(Look::Success)).find(|&other| is_plain_update(other))?;
        Some((Support::Possible, guesses.sign(update, Sign::Look(Look::Success))?))
    }
}
