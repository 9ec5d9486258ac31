//! Compares a figure's files with those recorded in the artefact.
//!
//! Files from the same release must be identical. Wording and layout change between releases, so files from another release
//! are compared by their results instead: see [`super::results`].

use std::path::Path;

use super::figure::{Files, checksum};
use super::results;
use super::sandbox::read_inside;

/// The recorded and the reproduced files of one figure.
pub(super) struct Comparison<'a> {
    pub artefact: &'a Path,
    pub recorded: &'a Files,
    pub sandbox: &'a Path,
    pub reproduced: &'a Files,
    /// The file that holds the command's standard output.
    pub stdout: &'a str,
    /// The subcommand that wrote the files.
    pub subcommand: &'a str,
    /// Whether the artefact was created with this version and text format.
    pub is_same_release: bool,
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
    /// Plots and HTML reports only present results that the command also prints, so they are not compared.
    fn has_same_results(&self, name: &str) -> bool {
        if self.is_same_release || has_extension(name, &["csv", "dat"]) {
            return false;
        }
        if has_extension(name, &["svg", "pdf", "png", "html"]) {
            return true;
        }
        let Some((recorded, reproduced)) = self.texts(name) else { return false };
        if checksum(recorded.as_bytes()) != self.recorded[name] {
            return false;
        }
        results::is_same_json(&recorded, &reproduced).unwrap_or_else(|| {
            let extract = |text: &str| {
                if name == self.stdout {
                    results::printed(self.subcommand, text)
                } else {
                    results::reported(text)
                }
            };
            let recorded = extract(&recorded);
            // `shrink --out` prints no results. Anywhere else, finding none means that the format is unknown.
            (!recorded.is_empty() || self.subcommand == "shrink") && recorded == extract(&reproduced)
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
