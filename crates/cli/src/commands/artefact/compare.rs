//! Compares a figure's files with those recorded in the artefact.
//!
//! Files from the same release must be identical. Wording and layout change between releases, so files from another release
//! are compared by their results instead: see [`Comparison::has_same_results`].

use std::path::Path;

use super::figure::{Files, checksum};
use super::sandbox::read_inside;

/// The recorded and the reproduced files of one figure.
pub(super) struct Comparison<'a> {
    pub artefact: &'a Path,
    pub recorded: &'a Files,
    pub sandbox: &'a Path,
    pub reproduced: &'a Files,
    /// The file that holds the command's standard output.
    pub stdout: &'a str,
    /// The version that created the artefact, if it is another release.
    pub other_release: Option<&'a str>,
}

/// The result of a [`Comparison`].
#[derive(Default)]
pub(super) struct Differences {
    /// A description of each difference in the results.
    pub results: Vec<String>,
    /// The files that another release presents differently.
    pub presentation: Vec<String>,
}

impl Comparison<'_> {
    pub(super) fn differences(&self) -> Differences {
        let mut found = Differences::default();
        for (name, sum) in self.reproduced {
            match self.recorded.get(name) {
                None => found.results.push(format!("{name} is new")),
                Some(recorded) if recorded == sum => {}
                Some(_) if self.has_same_results(name) => found.presentation.push(name.clone()),
                Some(_) => found.results.push(format!("{name} differs{}", self.first_difference(name))),
            }
        }
        let missing = self.recorded.keys().filter(|name| !self.reproduced.contains_key(*name));
        found.results.extend(missing.map(|name| format!("{name} is missing")));
        found
    }

    /// Returns whether a changed file from another release still agrees with the artefact.
    ///
    /// Every figure is decided by numbers: those in its data files or, if it has none, those that it prints. Plots and HTML
    /// reports only present them.
    fn has_same_results(&self, name: &str) -> bool {
        let Some(version) = self.other_release else { return false };
        let has_data = self.recorded.keys().any(|name| has_extension(name, &["csv", "dat", "jsonl"]));
        if name == self.stdout && has_data || has_extension(name, &["svg", "pdf", "png", "html"]) {
            return true;
        }
        self.texts(name).is_some_and(|(recorded, reproduced)| {
            checksum(recorded.as_bytes()) == self.recorded[name]
                && numbers(&recorded, version).eq(numbers(&reproduced, env!("CARGO_PKG_VERSION")))
        })
    }

    /// Returns the recorded and the reproduced content of a text file.
    fn texts(&self, name: &str) -> Option<(String, String)> {
        let read = |root| String::from_utf8(read_inside(root, name).ok()?).ok();
        read(self.artefact).zip(read(self.sandbox))
    }

    /// Describes the first line that differs, or returns an empty string if there is none to show.
    fn first_difference(&self, name: &str) -> String {
        let Some((recorded, reproduced)) = self.texts(name) else { return String::new() };
        let cut = |line: &str| -> String { line.chars().take(80).collect() };
        let mut lines = recorded.lines().zip(reproduced.lines()).zip(1..);
        lines.find(|((old, new), _)| old != new).map_or(String::new(), |((old, new), line)| {
            format!(" in line {line}:\n      was  {}\n      is   {}", cut(old), cut(new))
        })
    }
}

fn has_extension(name: &str, extensions: &[&str]) -> bool {
    let extension = Path::new(name).extension().unwrap_or_default();
    extensions.iter().any(|known| extension.eq_ignore_ascii_case(known))
}

/// Returns the words of a text that are numbers or fingerprints, except for the version of Anachron.
fn numbers<'a>(text: &'a str, version: &'a str) -> impl Iterator<Item = &'a str> {
    let words = text.split(|c: char| !c.is_ascii_alphanumeric() && !".-".contains(c));
    words.map(|word| word.trim_end_matches('.')).filter(move |word| {
        let is_fingerprint = word.len() == 32 && word.bytes().all(|byte| byte.is_ascii_hexdigit());
        let is_number = word.trim_start_matches('-').starts_with(|c: char| c.is_ascii_digit());
        (is_number || is_fingerprint) && *word != version
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_ignore_wording_but_keep_signs_and_order() {
        let found: Vec<_> = numbers("op1 took -1.5 ms (2–3), anachron 0.1.0; seed 7.", "0.1.0").collect();
        assert_eq!(found, ["-1.5", "2", "3", "7"]);
    }
}
