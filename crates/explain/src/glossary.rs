//! Looks up terms in the tables of `docs/course/glossary.md`.
//!
//! ```text
//! | quorum | A set of nodes … | [3](3-multi-leader-and-leaderless.md#quorums), `lamport-1-5-1` |
//! ```
//!
//! The cells are the term and its synonyms, the definition, and an optional chapter and example scenario. A definition may
//! have emphasis and code spans, but no other markup.

const GLOSSARY: &str = include_str!(concat!(env!("ANACHRON_EMBEDDED"), "/docs/course/glossary.md"));

/// Deprecated terms, which can be looked up but are not listed, and their replacements.
const ALIASES: &[(&str, &str)] = &[
    ("at rest", "quiescence"),
    ("core", "counterexample"),
    ("counter", "Lamport clock"),
    ("cure", "fix"),
    ("database leadership", "leader election"),
    ("judge", "checker"),
    ("one vote a term", "one vote per term"),
    ("order", "linearization"),
    ("several leaders", "multi-leader replication"),
    ("stamp", "timestamp"),
    ("story", "scenario"),
    ("time-out", "timeout"),
    ("weakening", "injected bug"),
];

/// One row of the glossary.
pub(super) struct Entry {
    /// The term, followed by its synonyms.
    pub terms: Vec<&'static str>,
    pub meaning: String,
    /// The number of the chapter that introduces the term, and a link to it.
    pub chapter: Option<(&'static str, &'static str)>,
    /// The ID of a scenario that demonstrates the term.
    pub scenario: Option<&'static str>,
}

fn entries() -> impl Iterator<Item = Entry> {
    GLOSSARY.lines().filter_map(|line| {
        let mut cells = line.strip_prefix("| ")?.strip_suffix(" |")?.split(" | ");
        let (terms, meaning, see) = (cells.next()?, cells.next()?, cells.next()?);
        if terms == "Term" {
            return None;
        }
        let link = see.split_once('[').and_then(|(_, rest)| rest.split_once(']'));
        let chapter =
            link.and_then(|(number, rest)| Some((number, rest.strip_prefix('(')?.split_once(')')?.0)));
        Some(Entry {
            terms: terms.split(", ").collect(),
            meaning: strip_markup(meaning),
            chapter,
            scenario: see.split('`').nth(1),
        })
    })
}

/// Returns the main term of every entry.
pub(super) fn terms() -> impl Iterator<Item = &'static str> {
    entries().filter_map(|entry| entry.terms.first().copied())
}

/// Normalizes a term: lowercase, with spaces in place of hyphens and underscores.
pub(super) fn normalize(word: &str) -> String {
    word.to_lowercase().replace(['-', '_'], " ")
}

/// Finds the entry for a term or deprecated alias, ignoring case, hyphens and a plural `s`.
pub(super) fn find(word: &str) -> Option<Entry> {
    let name = normalize(word);
    let singular = name.strip_suffix('s').unwrap_or(&name);
    let is_match = |term: &str| normalize(term) == name || normalize(term) == singular;
    let replacement = ALIASES.iter().find(|(alias, _)| is_match(alias)).map(|&(_, term)| term);
    entries().find(|entry| entry.terms.iter().any(|&term| is_match(term) || replacement == Some(term)))
}

/// Removes the marks of emphasis and of code spans.
fn strip_markup(markdown: &str) -> String {
    let mut text = String::new();
    for (index, part) in markdown.split('`').enumerate() {
        let is_code = index % 2 == 1;
        text.extend(part.chars().filter(|&c| is_code || c != '*'));
    }
    text
}

#[cfg(test)]
mod tests {
    use anachron_loader::{CATALOGUE, built_in};

    use super::*;

    #[test]
    fn lookup_ignores_case_separators_and_plurals() {
        let main_term = |word: &str| find(word).map(|entry| entry.terms[0]);
        assert_eq!(main_term("Quorums"), Some("quorum"));
        assert_eq!(main_term("version_vector"), Some("version vector"));
        assert_eq!(main_term("linearizability"), Some("linearizability"));
        assert_eq!(main_term("zebra"), None);
    }

    #[test]
    fn every_term_of_version_0_1_is_found() {
        for term in include_str!("../tests/data/glossary-terms-0.1.txt").lines() {
            assert!(find(term).is_some(), "{term} not found");
        }
    }

    #[test]
    fn standard_textbook_terms_are_defined() {
        let terms = "hot standby, catch-up recovery, replication lag, trigger-based replication, log sequence number, \
                     operational transformation, strict quorum, hinted handoff, Merkle tree, gossip, version vectors, \
                     strong eventual consistency, crash-stop, crash-recovery, asynchronous model, dirty reads, phantoms, \
                     cursor stability, explicit locking, shared lock, next-key locking, stored procedure, BASE, \
                     recency guarantee, one-copy serializability, uniqueness constraint, sequence number, causal broadcast, \
                     in-doubt transaction, heuristic decision, 3PC, Zab, Viewstamped Replication, membership service, \
                     eventual consistency, FLP, liveness, TrueTime";
        for term in terms.split(", ") {
            assert!(find(term).is_some(), "{term} not found");
        }
    }

    #[test]
    fn deprecated_aliases_resolve_but_are_not_listed() {
        for &(alias, term) in ALIASES {
            let entry = find(alias).unwrap_or_else(|| panic!("{alias} not found"));
            assert_eq!(entry.terms[0], term);
            assert!(!entry.terms.contains(&alias), "{alias} is listed");
        }
    }

    #[test]
    fn no_term_shadows_another_term_or_a_scenario() {
        for entry in entries() {
            for term in &entry.terms {
                assert_eq!(find(term).map(|other| other.terms[0]), Some(entry.terms[0]), "{term}");
            }
        }
        for scenario in CATALOGUE {
            assert!(find(scenario.id).is_none(), "a term shadows the scenario {}", scenario.id);
        }
    }

    #[test]
    fn example_scenarios_exist() {
        let examples: Vec<&str> = entries().filter_map(|entry| entry.scenario).collect();
        assert!(examples.len() > 20, "{examples:?}");
        for id in examples {
            assert!(built_in(id).is_some(), "scenario {id} not found");
        }
    }

    /// Returns a heading's anchor as GitHub computes it.
    fn anchor(heading: &str) -> String {
        heading
            .replace(|c: char| !c.is_alphanumeric() && !" -_".contains(c), "")
            .to_lowercase()
            .replace(' ', "-")
    }

    /// Returns the section that a link points to, or the entire page if the link has no anchor.
    fn linked_section(link: &str) -> String {
        let (file, heading) = link.split_once('#').unwrap_or((link, ""));
        let path = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs/course").join(file);
        let page = std::fs::read_to_string(path).unwrap_or_else(|error| panic!("{link}: {error}"));
        if heading.is_empty() {
            return page;
        }
        let from_heading = page.lines().skip_while(|line| {
            !line.starts_with('#') || anchor(line.trim_start_matches('#').trim()) != heading
        });
        let section: Vec<&str> = from_heading
            .enumerate()
            .take_while(|(index, line)| *index == 0 || !line.starts_with("## "))
            .map(|(_, line)| line)
            .collect();
        section.join("\n")
    }

    #[test]
    fn every_term_appears_in_its_linked_section() {
        let normalize_text = |text: &str| {
            normalize(text).replace(['*', '`'], "").split_whitespace().collect::<Vec<_>>().join(" ")
        };
        for entry in entries() {
            let Some((_, link)) = entry.chapter else { continue };
            let section = normalize_text(&linked_section(link));
            assert!(
                entry.terms.iter().any(|word| section.contains(&normalize_text(word))),
                "{:?} is not in {link}",
                entry.terms
            );
        }
    }

    #[test]
    fn strip_markup_keeps_only_text() {
        assert_eq!(strip_markup("see the *list*, `x[1]` and `*.json`"), "see the list, x[1] and *.json");
    }

    #[test]
    fn definitions_have_only_the_markup_that_is_stripped() {
        for meaning in GLOSSARY.lines().filter_map(|line| line.strip_prefix("| ")?.split(" | ").nth(1)) {
            let prose: String = meaning.split('`').step_by(2).collect();
            assert!(!prose.contains(['[', '<', '&', '_', '\\']) && !prose.contains(" * "), "{meaning}");
        }
    }
}
