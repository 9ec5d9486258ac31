//! Compares a figure's files with those recorded in the artefact.
//!
//! Files from the same release must be identical, except for wall-clock times, layout and colours in the standard
//! output of `check` and `run`. Wording and layout change between releases, so a figure from another release is compared by its
//! exit code and its data: its JSON, CSV and `.dat` files must hold the same values, to which a later release may add. Its text,
//! plots and HTML reports are not compared. If its text differs and it has no data, the figure counts as not compared.

use std::path::Path;

use anachron_loader::Number;

use super::command::Run;
use super::sandbox::read_inside;
use super::{Artefact, Error, Figure, checksum, results};

/// The differences between a rerun figure and the recorded one.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Differences {
    /// A description of each difference in the results. It is empty if the figure was reproduced or not compared.
    pub results: Vec<String>,
    /// The reason why the results could not be compared, if there is one.
    pub not_compared: Option<String>,
    /// The files that differ from those of another release, but have the same results. Text, plots and HTML reports are assumed
    /// to have the results of the data.
    pub reformatted: Vec<String>,
    /// The command's standard error, if it failed.
    pub error: Option<String>,
}

/// What a file of a figure holds.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Content {
    /// A plot or an HTML report.
    Picture,
    /// Values with this delimiter.
    Table(u8),
    Json,
    /// Anything else, whose wording may change.
    Text,
}

impl Content {
    fn of(name: &str, bytes: &[u8]) -> Self {
        match Path::new(name).extension().unwrap_or_default().to_ascii_lowercase().to_str() {
            Some("svg" | "pdf" | "png" | "html") => Self::Picture,
            Some("csv") => Self::Table(b','),
            Some("dat") => Self::Table(b'\t'),
            _ if str::from_utf8(bytes).ok().and_then(results::parse).is_some() => Self::Json,
            _ => Self::Text,
        }
    }

    fn is_data(self) -> bool {
        matches!(self, Self::Table(_) | Self::Json)
    }
}

impl Differences {
    pub(super) fn find(
        artefact: &Artefact,
        figure: &Figure,
        run: &Run<'_>,
        sandbox: &Path,
    ) -> Result<Self, Error> {
        let mut differences = Self { error: run.stderr.clone(), ..Self::default() };
        if run.code != figure.code && (run.has_recorded_code || run.stderr.is_some()) {
            differences.results.push(format!("expected exit code {}, found {}", figure.code, run.code));
        } else if run.stderr.is_some() {
            differences
                .results
                .push(format!("the command failed with exit code {}, also when it was recorded", run.code));
        }

        let mut has_data = false;
        let mut has_other_text = false;
        for name in run.files.keys() {
            let Some(sum) = figure.files.get(name) else {
                differences.results.push(format!("{name} is new"));
                continue;
            };
            let new = read_inside(sandbox, name)?;
            if checksum::matches(sum, &new) {
                has_data |= Content::of(name, &new).is_data();
                continue;
            }
            let old = read_inside(&artefact.directory, name).ok();
            let content = Content::of(name, old.as_deref().unwrap_or(&new));
            has_data |= content.is_data();
            let texts =
                old.as_deref().and_then(|old| str::from_utf8(old).ok()).zip(str::from_utf8(&new).ok());
            // Compare with the recorded file only if it still matches its checksum in the manifest.
            let intact = texts.filter(|(old, _)| checksum::matches(sum, old.as_bytes()));
            let is_stdout = *name == run.stdout_file;
            if is_stdout && intact.is_some_and(|(old, new)| differs_only_in_timings(run.subcommand, old, new))
            {
                continue;
            }
            // A sweep file names its build, and one release can have several.
            let is_sweep_file = intact.is_some_and(|(old, _)| old.starts_with(r#"{"v":1,"kind":"header","#));
            if (is_sweep_file || !artefact.is_from_this_release())
                && has_same_results(content, run.subcommand, intact)
            {
                has_other_text |= content == Content::Text;
                differences.reformatted.push(name.clone());
            } else {
                let location = texts.and_then(|(old, new)| first_difference(old, new));
                differences.results.push(format!("{name} differs{}", location.unwrap_or_default()));
            }
        }
        let missing = figure.files.keys().filter(|name| !run.files.contains_key(*name));
        differences.results.extend(missing.map(|name| format!("{name} is missing")));

        if differences.results.is_empty() && has_other_text && !has_data {
            differences.reformatted.clear();
            differences.not_compared =
                Some("its results are only in text, which differs between releases".to_owned());
        }
        Ok(differences)
    }
}

/// Returns whether a regenerated file may have the same results as the one that another release recorded. `texts` holds the
/// recorded and the regenerated text, if both are available.
fn has_same_results(content: Content, subcommand: &str, texts: Option<(&str, &str)>) -> bool {
    let Some((old, new)) = texts else { return content == Content::Picture };
    match content {
        Content::Picture | Content::Text => true,
        Content::Table(delimiter) => has_recorded_values(old, new, delimiter),
        Content::Json if subcommand == "catalogue" => results::has_recorded_expectations(old, new),
        Content::Json => results::is_same_json(old, new) == Some(true),
    }
}

/// Returns whether a data file holds what was recorded. It may have further columns, other confidence intervals and, if it
/// belongs to a plot, further lines.
fn has_recorded_values(recorded: &str, reproduced: &str, delimiter: u8) -> bool {
    let [mut old, new] = [recorded, reproduced].map(|text| table_values(text, delimiter));
    // Releases differ in their notices, which are counted in the last column of a sweep's summaries.
    if old.first().and_then(|names| names.last()).is_some_and(|name| name == "notices") {
        for row in &mut old {
            row.pop();
        }
    }
    let (Some(old_names), Some(new_names)) = (old.first(), new.first()) else { return old == new };
    let mut columns: Vec<usize> = Vec::new();
    for name in old_names {
        let unused =
            (0..new_names.len()).find(|index| new_names[*index] == *name && !columns.contains(index));
        let Some(index) = unused else { return false };
        columns.push(index);
    }
    let is_of_plot = delimiter == b'\t' || old_names.first().is_some_and(|name| name == "measure");
    let is_bound: Vec<bool> = old_names.iter().map(|name| super::migrate::is_interval_bound(name)).collect();

    let select = |row: &Vec<String>| columns.iter().filter_map(|&index| row.get(index).cloned()).collect();
    let mut new: Vec<Vec<String>> = new.iter().map(select).collect();
    for row in old.iter_mut().chain(&mut new) {
        row.iter_mut().zip(&is_bound).filter(|(_, is_bound)| **is_bound).for_each(|(cell, _)| cell.clear());
    }
    // A plot's further lines follow the others.
    if is_of_plot {
        new.truncate(old.len());
    }
    anachron_sorted::ascending(&mut old);
    anachron_sorted::ascending(&mut new);
    old == new
}

/// Returns the rows of a data file in a form that all releases share: with each ratio or duration as a number, and without
/// the prefix of a metric's column.
fn table_values(text: &str, delimiter: u8) -> Vec<Vec<String>> {
    // An integer may be a seed that a float cannot hold.
    let as_number =
        |cell: &str| Number::parse(cell.trim_start_matches('\'')).filter(|_| cell.parse::<u64>().is_err());
    let value = |cell: &str| match as_number(cell) {
        Some(number) => number.value.to_string(),
        None => cell.strip_prefix("metric.").unwrap_or(cell).to_owned(),
    };
    let mut reader = csv::ReaderBuilder::new();
    reader.delimiter(delimiter).quoting(delimiter == b',').has_headers(false).flexible(true);
    reader
        .from_reader(text.as_bytes())
        .records()
        .flatten()
        .map(|row| row.iter().map(value).collect())
        .collect()
}

/// Describes the first line that differs by more than wall-clock times and layout, as a suffix for "FILE differs". Extra
/// lines at the end of the longer text are ignored.
fn first_difference(old: &str, new: &str) -> Option<String> {
    let is_different =
        |((old, new), _): &((&str, &str), u64)| old != new && !differs_only_in_timings("check", old, new);
    let ((old, new), number) = old.lines().zip(new.lines()).zip(1..).find(is_different)?;
    let common = old.chars().zip(new.chars()).take_while(|(left, right)| left == right).count();
    Some(format!(
        " in line {number}:\n      was  {}\n      is   {}",
        excerpt(old, common),
        excerpt(new, common)
    ))
}

/// Returns the part of a line that fits a terminal, and includes the character at `position`.
fn excerpt(line: &str, position: usize) -> String {
    const WIDTH: usize = 80;
    let skipped = if position < WIDTH { 0 } else { position - WIDTH / 2 };
    let part: String = line.chars().skip(skipped).take(WIDTH).collect();
    if skipped == 0 { part } else { format!("…{part}") }
}

/// Returns whether two outputs are equal apart from wall-clock times and layout (see [`without_timings`]). Always false
/// for subcommands other than `check` and `run`.
fn differs_only_in_timings(subcommand: &str, old: &str, new: &str) -> bool {
    matches!(subcommand, "check" | "run") && without_timings(old) == without_timings(new)
}

/// Returns the words of an output, omitting its wall-clock times. The width of a time affects padding and line breaks, so
/// whitespace, colours and the separators of a footer are omitted too. Times from the history or the simulation remain.
fn without_timings(text: &str) -> Vec<&str> {
    const UNITS: [&str; 6] = ["µs", "us", "ms", "s", "min", "h"];
    let mut tokens: Vec<&str> = Vec::new();
    for line in text.lines() {
        if let Some((before, rest)) = line.split_once("\"check_ms\":") {
            tokens.extend([before, rest.trim_start_matches(|c| !matches!(c, ',' | '}'))]);
            continue;
        }
        // With several files, `check` prints a line such as `✓ linearizable  a.jsonl  5 operations  1.2 ms` for each.
        let is_file_row = line.contains("linearizable  ") || line.contains("undecided  ");
        let mut words = uncolored_words(line).filter(|word| !matches!(*word, "·" | "-" | "|")).peekable();
        while let Some(word) = words.next() {
            let is_timing = match tokens[..] {
                [.., "checking", "took"] | [.., "computed", "in"] => true,
                [.., "operation" | "operations"] => is_file_row,
                _ => false,
            };
            if !(is_timing
                && word.parse::<f64>().is_ok()
                && words.next_if(|unit| UNITS.contains(unit)).is_some())
            {
                tokens.push(word);
            }
        }
    }
    tokens
}

/// Splits a line at whitespace and at ANSI colour codes.
fn uncolored_words(line: &str) -> impl Iterator<Item = &str> {
    let mut spans = line.split('\u{1b}');
    let first = spans.next();
    let rest = spans.map(|span| span.split_once('m').map_or(span, |(_, text)| text));
    first.into_iter().chain(rest).flat_map(str::split_whitespace)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn data_files_may_only_gain_values() {
        let plot = "measure,variant,value\nm,\"a,b\",1\n";
        let runs = "variant,seed\na,1\n";
        for (old, new, is_same) in [
            (plot, "measure,variant,value,share\nm,\"a,b\",1,\nm.cdf,a,2,1\n", true),
            (plot, "measure,variant,value,share\nm,\"a,b\",2,\nm.cdf,a,2,1\n", false),
            (plot, "measure,variant\nm,\"a,b\"\n", false),
            (plot, "measure,variant,value\n", false),
            ("variant,notices\na,1\n", "variant,notices\na,2\n", true),
            ("rate,rate_low\n0.5,0.2\n", "rate,rate_low\n0.5,0.1\n", true),
            ("rate,rate_low\n0.5,0.2\n", "rate,rate_low\n0.4,0.2\n", false),
            (runs, "variant,added,seed\na,0,1\n", true),
            (runs, "variant,seed\na,1\na,2\n", false),
        ] {
            assert_eq!(has_recorded_values(old, new, b','), is_same, "{new}");
        }
    }

    #[test]
    fn only_wall_clock_times_are_ignored() {
        let recorded = "✓ linearizable      a.jsonl      5 operations     1.2 ms\n\
                        op3 B reads X=5 60.0–62.0 ms; it took 2.0 ms\n\
                        2 files · checking took 3.4 ms\n\
                        computed in 7.0 ms · anachron 0.1.0\n\
                        {\"verdict\":\"linearizable\",\"check_ms\":0.25,\"operations\":5}\n";
        for (from, to, is_same) in [
            ("    1.2 ms", "950 µs", true),
            (" · checking took 3.4 ms", "\nchecking took 1 min 5 s", true),
            ("7.0 ms", "1.1 s", true),
            ("3.4 ms", "3.5 ms\u{1b}[0m", true),
            ("0.25", "1e-3", true),
            ("62.0", "63.0", false),
            ("it took 2.0", "it took 3.0", false),
            ("5 operations", "6 operations", false),
            ("✓", "✗", false),
            (":5}", ":6}", false),
        ] {
            let reproduced = recorded.replace(from, to);
            assert_ne!(reproduced, recorded);
            assert_eq!(differs_only_in_timings("check", recorded, &reproduced), is_same, "{to}");
        }
        assert!(!differs_only_in_timings("sweep", "computed in 1 ms", "computed in 2 ms"));
    }
}
