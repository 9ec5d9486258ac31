//! The sentence for the step that shows the anomaly.
//!
//! ```text
//! B read 5 after 10 had been written.
//! But the history implies that milk was not in cart.
//! ```
//!
//! The first example is the explanation's headline, which is used if it is short enough. The second describes
//! a state that the checker inferred, which may differ from what the nodes store.

use anachron_checker::explain::{AnomalyKind, Fact};
use anachron_vocabulary::{Operation, OperationId, Outcome, Reply, Value};

use super::word_count;
use crate::Span;
use crate::content::{capitalize_word, plain_text, split_spans};
use crate::contradiction::{Tone, facts};
use crate::walkthrough::{MAX_SENTENCE_WORDS, Narrator};

fn is_short(spans: &[Span]) -> bool {
    word_count(&plain_text(spans)) <= MAX_SENTENCE_WORDS
}

/// Concatenates pairs of plain text and headline spans.
fn concat_spans(pieces: &[(&str, &[Span])]) -> Vec<Span> {
    let spans =
        pieces.iter().flat_map(|(text, spans)| [Span::plain(*text)].into_iter().chain(spans.to_vec()));
    spans.filter(|span| !span.text.is_empty()).collect()
}

impl Narrator<'_> {
    pub(super) fn anomaly(&self) -> Vec<Span> {
        let input = self.input;
        if let Some(sentence) = self.read_of_failed_write() {
            return sentence;
        }
        let headline = self.headline_sentence();
        let contradiction = input.contradiction();
        let subject = contradiction.wrong.or_else(|| contradiction.numbered.last().copied());
        let client = |id: OperationId| self.phrases.client(input.history.record(id).client);
        let is_transaction =
            |id: OperationId| matches!(input.history.record(id).operation, Operation::Transaction(_));
        let kind = input.explanation.map(|explanation| explanation.kind);
        let inferred = match kind {
            _ if subject.is_none_or(is_transaction) => None,
            Some(AnomalyKind::FlipFlop) => subject.and_then(|id| self.reverted_value(id)),
            Some(AnomalyKind::FalseRefusal | AnomalyKind::DoubleWinner) => subject
                .and_then(|id| self.anomalous_compare_and_set(id))
                .or_else(|| inferred_state(&headline)),
            Some(AnomalyKind::ImpossibleValue) => self.counter_too_high(subject),
            _ => inferred_state(&headline),
        };
        if let Some(sentence) = inferred.filter(|sentence| is_short(sentence)) {
            return sentence;
        }
        if is_short(&headline) {
            return headline;
        }
        // In a cycle, no single transaction is the anomalous one.
        let title = kind.map_or("Violation", AnomalyKind::title);
        if let (None, [first, second]) = (contradiction.wrong, contradiction.numbered) {
            let (first, second) = (client(*first), client(*second));
            return vec![Span::plain(format!(
                "{title}: the transactions of {first} and {second} cannot be serialized."
            ))];
        }
        // The main clause of a long headline still states the result.
        let result = main_and_contrast(&headline)
            .map(|[main_clause, _]| concat_spans(&[("", &main_clause), (".", &[])]));
        if let Some(result) = result.filter(|result| is_short(result)) {
            return result;
        }
        vec![Span::plain(match subject {
            Some(id) => {
                format!("{title}: {}'s result contradicts the rest of the history.", client(id))
            }
            None => format!("{title}: these results contradict each other."),
        })]
    }

    /// Describes a value that reappeared after it had been overwritten.
    fn reverted_value(&self, id: OperationId) -> Option<Vec<Span>> {
        let input = self.input;
        let (value, middle) = facts(input).find_map(|(_, fact)| match fact {
            Fact::BackAndForth { value, middle, .. } => Some((value, middle)),
            _ => None,
        })?;
        let object = self.phrases.object(input.history.record(id).key, "register");
        let from = middle.as_ref().map(|middle| format!(" from {}", self.phrases.value(middle)));
        Some(vec![
            Span::plain(format!("In this history, {object} reverts{} to ", from.unwrap_or_default())),
            Span { text: self.phrases.value(value), tone: Tone::Got },
            Span::plain(" without another write."),
        ])
    }

    /// Describes a compare-and-set that failed or succeeded when it should not have.
    fn anomalous_compare_and_set(&self, id: OperationId) -> Option<Vec<Span>> {
        let record = self.trace.history.record(id);
        let Operation::CompareAndSet { expected, .. } = &record.operation else { return None };
        let client = self.phrases.client(record.client);
        let (object, expected) = (self.phrases.object(record.key, "register"), self.phrases.value(expected));
        let sentence = if record.outcome == Outcome::Ok(Reply::Answer(false)) {
            format!(
                "{client}'s compare-and-set failed, but no other write explains why {object} was not {expected}."
            )
        } else {
            format!(
                "{client}'s compare-and-set also succeeded, but nothing had set {object} back to {expected}."
            )
        };
        Some(vec![Span::plain(capitalize_word(&sentence))])
    }

    /// Returns the headline as a sentence, omitting the key if the walkthrough covers only one.
    fn headline_sentence(&self) -> Vec<Span> {
        let input = self.input;
        let numbered = input.contradiction().numbered;
        let key = numbered.first().map(|&id| input.history.key_name(input.history.record(id).key));
        let mut spans = self.headline.to_vec();
        // Keep a numeric key: it is printed as `key[3]=5`.
        let is_name = |key: &&str| !key.chars().all(|c| c.is_ascii_digit());
        if let Some(key) = key.filter(is_name).filter(|_| !self.phrases.multiple_keys) {
            let name = format!("{key}=");
            for index in 1..spans.len() {
                let is_value = spans[index].tone != Tone::Plain;
                let before = &mut spans[index - 1].text;
                if is_value && before.ends_with(&name) {
                    before.truncate(before.len() - name.len());
                }
            }
        }
        spans.push(Span::plain("."));
        spans
    }

    /// Describes a read of a value that only a failed write could have stored. Saying that the value was
    /// never written would hide that write.
    fn read_of_failed_write(&self) -> Option<Vec<Span>> {
        let input = self.input;
        let (contradiction, history) = (input.contradiction(), input.history);
        let (read, result) = (history.record(contradiction.wrong?), contradiction.got?);
        input.explanation.filter(|explanation| explanation.kind == AnomalyKind::Phantom)?;
        let (id, failed) = history.iter().find(|(id, record)| {
            record.outcome == Outcome::Failed
                && record.key == read.key
                && self.trace.written(*id) == Some(result)
        })?;
        let is_read_after_write = read.operation == Operation::Read && history.record(id).call <= read.call;
        let (client, writer) = (self.phrases.client(read.client), self.phrases.client(failed.client));
        is_read_after_write.then(|| {
            vec![
                Span::plain(format!("{client} read ")),
                Span { text: self.phrases.keyed_value(read.key, result), tone: Tone::Got },
                Span::plain(format!(", but {writer}'s write of that value had failed.")),
            ]
        })
    }

    /// Describes a counter value that exceeds the sum of all increments called before it was returned.
    fn counter_too_high(&self, id: Option<OperationId>) -> Option<Vec<Span>> {
        let history = self.trace.history;
        let record = history.record(id?);
        let Outcome::Ok(Reply::Value(Value::Integer(result))) = record.outcome else { return None };
        let increment = |other: &anachron_history::Record| match other.operation {
            Operation::Increment(amount) if other.key == record.key && Some(other.call) <= record.end => {
                Some(amount)
            }
            _ => None,
        };
        let maximum = max_total(history.records.iter().filter_map(increment));
        let sentence = format!(
            "{} received {result}, more than the sum of all increments called by then.",
            self.phrases.client(record.client)
        );
        (i128::from(result) > maximum).then(|| vec![Span::plain(sentence)])
    }
}

/// Returns the largest sum of any subset of `amounts`.
fn max_total(amounts: impl IntoIterator<Item = i64>) -> i128 {
    amounts.into_iter().map(|amount| i128::from(amount.max(0))).sum()
}

/// Splits a headline into what a client observed and the fact that contradicts it.
fn main_and_contrast(headline: &[Span]) -> Option<[Vec<Span>; 2]> {
    [", though ", ", although ", ", even though "]
        .into_iter()
        .find_map(|separator| split_spans(headline, separator))
}

/// Rewrites the contrasting clause of a headline as "But the history implies that …". The checker inferred
/// this state, so it may differ from what the nodes store.
fn inferred_state(headline: &[Span]) -> Option<Vec<Span>> {
    main_and_contrast(headline).map(|[_, state]| concat_spans(&[("But the history implies that ", &state)]))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn total_of_increments_does_not_overflow() {
        assert_eq!(max_total([i64::MAX, -1, i64::MAX]), 2 * i128::from(i64::MAX));
    }
}
