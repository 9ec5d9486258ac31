//! "Did you mean …?" hints for error messages.

use anachron_vocabulary::Diagnostic;

use crate::json::excerpt;

/// Returns the candidate that is most similar to a mistyped word, ignoring case and the choice of `-`, `_` or a space.
///
/// Returns `None` if the word is longer than 64 characters, or if the edit distance to every candidate exceeds
/// a third of the word's length. A two-character word such as `n4` therefore allows no edits: `n1` and `n2`
/// would be equally good guesses.
pub fn nearest<'a>(word: &str, candidates: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    let normalize = |word: &str| word.to_lowercase().replace(['_', ' '], "-");
    let word = normalize(word);
    let length = word.chars().count();
    if length > 64 {
        return None;
    }
    candidates
        .into_iter()
        .map(|candidate| (normalize(candidate), candidate))
        // The distance is at least the difference in length, which is much cheaper to compute.
        .filter(|(normalized, _)| normalized.chars().count().abs_diff(length) <= length / 3)
        .map(|(normalized, candidate)| (strsim::osa_distance(&word, &normalized), candidate))
        .filter(|&(distance, _)| distance <= length / 3)
        .min_by_key(|&(distance, _)| distance)
        .map(|(_, candidate)| candidate)
}

/// Returns the candidate of which `name` is a likely misspelling. Failing that, returns the first candidate that contains
/// `name`, provided that `name` is longer than three bytes.
pub fn closest<'a>(name: &str, candidates: &[&'a str]) -> Option<&'a str> {
    let containing =
        || candidates.iter().copied().find(|candidate| name.len() > 3 && candidate.contains(name));
    nearest(name, candidates.iter().copied()).or_else(containing)
}

/// Returns a "did you mean" hint, if a candidate is close to `name`.
pub fn did_you_mean(name: &str, candidates: &[impl AsRef<str>]) -> Option<String> {
    let candidates: Vec<&str> = candidates.iter().map(AsRef::as_ref).collect();
    closest(name, &candidates).map(|suggestion| format!("did you mean `{suggestion}`?"))
}

/// Formats alternatives as `` `a`, `b` or `c` ``.
pub(crate) fn join_or<'a>(words: impl IntoIterator<Item = &'a str>) -> String {
    join(words, "or")
}

/// Quotes and lists words, with a conjunction before the last.
pub(crate) fn join<'a>(words: impl IntoIterator<Item = &'a str>, conjunction: &str) -> String {
    let mut quoted: Vec<String> = words.into_iter().map(|word| format!("`{word}`")).collect();
    match (quoted.pop(), quoted.is_empty()) {
        (None, _) => "nothing".into(),
        (Some(last), true) => last,
        (Some(last), false) => format!("{} {conjunction} {last}", quoted.join(", ")),
    }
}

/// Names the candidate that is similar to a word, if one is.
pub(crate) fn similar_hint<'a>(word: &str, candidates: impl IntoIterator<Item = &'a str>) -> Option<String> {
    nearest(word, candidates).map(|near| format!("did you mean `{near}`?"))
}

/// Names the candidate that is similar to a word, or else all of them if there are only a few.
pub(crate) fn choice_hint<'a>(
    word: &str,
    candidates: impl Iterator<Item = &'a str> + Clone,
) -> Option<String> {
    let are_few = (1..=9).contains(&candidates.clone().count());
    similar_hint(word, candidates.clone())
        .or_else(|| are_few.then(|| format!("expected {}", join_or(candidates))))
}

/// Describes a field that is not one of `known`.
pub(crate) fn unknown_field(name: &str, known: &[&str]) -> Diagnostic {
    let similar = match name {
        "log" | "logs" => {
            Some("a run starts from given logs if its `steps` have lines such as `log n1 1 1 2`".to_owned())
        }
        _ => similar_hint(name, known.iter().copied()),
    };
    Diagnostic::new(format!("unknown field `{}`", excerpt(name)))
        .with_hints(similar)
        .with_hint(format!("valid fields are {}", join(known.iter().copied(), "and")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn matches_typos_but_not_unrelated_words() {
        let words = ["latency", "duplicate", "drop", "same_request_id"];
        assert_eq!(nearest("latnecy", words), Some("latency"));
        assert_eq!(nearest("Drop", words), Some("drop"));
        assert_eq!(nearest("same-request-id", words), Some("same_request_id"));
        assert_eq!(nearest("banana", words), None);
        assert_eq!(nearest("n4", ["n1", "n2"]), None);
        assert_eq!(nearest("N1", ["n1", "n2"]), Some("n1"));
        assert_eq!(nearest(&"x".repeat(1_000_000), words), None);
    }
}
