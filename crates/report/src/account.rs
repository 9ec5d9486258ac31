//! What is told of a run, made once: the terminal, JSON Lines and the page write this value, each in its form.
//!
//! ```text
//! Telling ─▶ Account ─▶ terminal, JSON Lines, page
//! ```

use anachron_checker::Decision;
use anachron_vocabulary::Outcome;

use crate::clash::Tone;
use crate::moments::{Moments, moments};
use crate::text::{cut, value};
use crate::{CauseLine, Style, Telling};

/// Longer values are cut in the picture, and so in the headline.
const LONGEST_VALUE: usize = 200;

/// A piece of a sentence, with what it stands for.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Part {
    /// The words.
    pub text: String,
    /// What they are to a violation.
    pub tone: Tone,
}

impl Part {
    /// Words that stand for nothing in particular.
    pub fn plain(text: impl Into<String>) -> Self {
        Self { text: text.into(), tone: Tone::Plain }
    }
}

/// The words of a sentence without what they stand for.
pub fn words(parts: &[Part]) -> String {
    parts.iter().map(|part| part.text.as_str()).collect()
}

/// The two halves of a sentence, without the words between them.
pub(crate) fn split(parts: &[Part], between: &str) -> Option<[Vec<Part>; 2]> {
    let (place, (before, after)) =
        parts.iter().enumerate().find_map(|(place, part)| Some((place, part.text.split_once(between)?)))?;
    let half = |text: &str| Part { text: text.to_owned(), ..parts[place].clone() };
    let one = parts[..place].iter().cloned().chain([half(before)]);
    let other = [half(after)].into_iter().chain(parts[place + 1..].iter().cloned());
    Some([one.collect(), other.collect()])
}

/// Everything that is told of a run or a check.
#[derive(Clone, Debug)]
pub struct Account {
    /// What happened, in one line.
    pub headline: Vec<Part>,
    /// The run step by step. Empty without a trace.
    pub moments: Moments,
    /// What the servers were doing.
    pub causes: Vec<CauseLine>,
    /// Why no order works.
    pub proof: Vec<String>,
    /// How many answers are wrong, and from when to when, if there is more than one.
    pub extent: Option<String>,
}

impl Account {
    pub(crate) fn new(telling: &Telling<'_>, style: Style) -> Self {
        let headline = headline(telling, style);
        Self {
            moments: moments(telling, &headline, style),
            headline,
            causes: telling.cause(style),
            proof: telling.sentences(),
            extent: telling.extent(style),
        }
    }
}

/// The headline, with the values in the tones that the picture gives them.
fn headline(telling: &Telling<'_>, style: Style) -> Vec<Part> {
    let observed = telling.history.records.iter().any(|record| matches!(record.outcome, Outcome::Ok(_)));
    let plain = |text: &str| vec![Part::plain(text)];
    match (telling.judgement.decision(), telling.explanation) {
        _ if !observed => plain("No operation succeeded"),
        (Decision::Linearizable, _) => plain("The history is linearizable"),
        (Decision::Undecided, _) => plain("Undecided: the history may or may not be linearizable"),
        (Decision::NotLinearizable, None) => plain("The history is not linearizable"),
        (Decision::NotLinearizable, Some(explanation)) => {
            let clash = telling.clash();
            let show = |of| cut(&value(of, style), LONGEST_VALUE, style);
            let values = [(clash.got, Tone::Got), (clash.due, clash.due_tone())];
            let values = values.map(|(value, tone)| (value.map(show).unwrap_or_default(), tone));
            violation(&explanation.headline, &values)
        }
    }
}

/// A violation without the name of its kind: `C read X=5 after X=10 had been written`.
fn violation(whole: &str, values: &[(String, Tone); 2]) -> Vec<Part> {
    let said = whole.split_once(": ").map_or(whole, |(_title, summary)| summary);
    let said = said
        .strip_prefix("client ")
        .filter(|rest| !rest.starts_with(|c: char| c.is_ascii_digit()))
        .unwrap_or(said);
    let mut marks: Vec<(usize, usize, Tone)> = Vec::new();
    for (value, tone) in values {
        marks.extend(places(said, value).into_iter().map(|from| (from, from + value.len(), *tone)));
    }
    anachron_sorted::by_key(&mut marks, |&(from, ..)| from);
    let mut parts = Vec::new();
    let mut reached = 0;
    for (from, to, tone) in marks {
        if from < reached {
            continue;
        }
        parts.push(Part::plain(&said[reached..from]));
        parts.push(Part { text: said[from..to].to_owned(), tone });
        reached = to;
    }
    parts.push(Part::plain(&said[reached..]));
    parts.retain(|part| !part.text.is_empty());
    if let Some(first) = parts.first_mut() {
        first.text = capital(&first.text);
    }
    parts
}

/// A sentence begins with a capital letter; a name of a client keeps its own.
pub(crate) fn capital(said: &str) -> String {
    let word = said.split(' ').next().unwrap_or_default();
    let is_word = word.len() > 1 && word.chars().all(|c| c.is_ascii_lowercase());
    let mut letters = said.chars();
    match letters.next().filter(|_| is_word) {
        Some(first) => first.to_uppercase().chain(letters).collect(),
        None => said.to_owned(),
    }
}

/// Where a value stands in a sentence as a word of its own; only behind `=` if it stands there at all.
fn places(said: &str, value: &str) -> Vec<usize> {
    let is_word = |from: usize| {
        let (before, after) = (said[..from].chars().next_back(), said[from + value.len()..].chars().next());
        let inner = |c: Option<char>| c.is_some_and(char::is_alphanumeric);
        !inner(before) && !inner(after)
    };
    if value.is_empty() {
        return Vec::new();
    }
    let all: Vec<usize> =
        said.match_indices(value).map(|(from, _)| from).filter(|&from| is_word(from)).collect();
    let named: Vec<usize> = all.iter().copied().filter(|&from| said[..from].ends_with('=')).collect();
    if named.is_empty() { all } else { named }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_value_is_found_as_a_word() {
        let said = "C read X=5 after X=15 had been written";
        assert_eq!((places(said, "5"), places(said, "15"), places(said, "1")), (vec![9], vec![19], vec![]));
        assert_eq!(places("x would hold b2 before a3 and a3 before b2", "a3"), [23, 30]);
    }

    #[test]
    fn only_words_get_a_capital() {
        assert_eq!(capital("client 3 read x=1"), "Client 3 read x=1");
        assert_eq!(capital("c3 read x=1"), "c3 read x=1");
    }
}
