//! Selects some of the rows of a sweep's results, or compares them with another baseline.

use anachron_findings::metrics::Pairs;
use anachron_scenario::{Change, Number};
use anachron_vocabulary::Diagnostic;
use serde_json::Value as Json;

use super::criterion::Severities;
use super::header::last_segment;
use super::records::unquoted;
use super::{Criterion, Error, Results, Row};

/// The maximum number of rows in an error message.
const MAX_LISTED_ROWS: usize = 12;

/// A condition on the rows of a sweep.
enum Selector<'a> {
    /// A variant, or the label of a single row.
    Name(&'a str),
    /// A value of the varied field at this path.
    Value(&'a str, Json),
}

impl Selector<'_> {
    /// Returns the path of the field that the condition is about, unless it is about the variant.
    fn path(&self) -> Option<&str> {
        if let Self::Value(path, _) = self { Some(path) } else { None }
    }

    fn matches(&self, row: Row<'_>) -> bool {
        match self {
            Self::Name(name) => row.variant() == *name || row.label() == *name,
            Self::Value(path, value) => is_same_value(&row.parameters()[*path], value),
        }
    }
}

/// Returns whether two values are the same text or the same number, as `5%` and `0.05` are.
fn is_same_value(own: &Json, other: &Json) -> bool {
    let number =
        |value| Number::parse(&unquoted(value)).map(|number| (number.value.to_bits(), number.is_duration));
    unquoted(own) == unquoted(other) || number(own).is_some_and(|own| Some(own) == number(other))
}

impl Results {
    /// Returns a copy with only some rows, and with another [baseline](Self::baseline). An empty list changes nothing.
    ///
    /// A selector is a variant, the label of a row, or `PATH=VALUE`. A row is kept if it has one of the selected variants, and one
    /// of the selected values of each field.
    ///
    /// # Errors
    /// Fails if the sweep lacks one of the variants or values, or if the selected rows lack the baseline.
    pub fn select(&self, selectors: &[String], baseline: &[String]) -> Result<Self, Error> {
        let selectors = selectors.iter().map(|text| self.selector(text)).collect::<Result<Vec<_>, _>>()?;
        let is_selected = |row: &Row<'_>| {
            selectors.iter().all(|selector| {
                selectors.iter().any(|other| other.path() == selector.path() && other.matches(*row))
            })
        };
        let kept: Vec<usize> = self.rows().filter(is_selected).map(|row| row.index).collect();
        if kept.is_empty() {
            return Err(Error::Syntax("no row of the sweep has all the selected values".into()));
        }
        self.keeping_rows(&kept, baseline)
    }

    fn selector<'a>(&'a self, text: &'a str) -> Result<Selector<'a>, Error> {
        if self.rows().any(|row| Selector::Name(text).matches(row)) {
            return Ok(Selector::Name(text));
        }
        let Some((name, value)) = text.split_once('=') else {
            return Err(Error::UnknownVariant {
                scenario: self.scenario().to_owned(),
                name: text.to_owned(),
                available: self.variants().into_iter().map(str::to_owned).collect(),
            });
        };

        let case = &self.header.cases[0];
        let is_named =
            |path: &&str| *path == name || last_segment(path) == name && case.short_path(path) == name;
        let selector = self
            .header
            .parameters()
            .find(is_named)
            .map(|path| Selector::Value(path, Change::new(path, value).value));
        selector.filter(|selector| self.rows().any(|row| selector.matches(row))).ok_or_else(|| {
            let labels: Vec<String> = self.rows().take(MAX_LISTED_ROWS).map(Row::label).collect();
            Error::Syntax(
                Diagnostic::new(format!("no row of the sweep has `{}`", text.escape_debug())).with_hint(
                    format!(
                        "its {}rows are `{}`",
                        if self.rows().len() > labels.len() { "first " } else { "" },
                        labels.join("`, `")
                    ),
                ),
            )
        })
    }

    /// Returns a copy with the rows at the `kept` indices.
    pub fn keeping_rows(&self, kept: &[usize], baseline: &[String]) -> Result<Self, Error> {
        let mut results = self.clone();
        results.header.cases = pick(&self.header.cases, kept);
        results.header.faults = pick(&self.header.faults, kept);
        results.progress.tallies = pick(&self.progress.tallies, kept);
        if let Some(replay) = &mut results.header.replay {
            replay.keep_rows(kept);
        }
        if let Some(map) = &mut results.seed_map {
            map.keep_rows(kept);
        }
        results.set_replay_commands(self.rows_of_commands.iter().zip(&self.replay_commands).filter_map(
            |(row, command)| Some((kept.iter().position(|index| index == row)?, command.clone())),
        ));

        if !baseline.is_empty() {
            results.header.baseline = baseline.to_vec();
        } else if results.header.baselines().is_err() {
            // The variant or the value that was the baseline is not among the selected ones.
            let is_kept = |part: &&String| results.selector(part).is_ok();
            results.header.baseline = self.header.baseline.iter().filter(is_kept).cloned().collect();
        }
        results.baselines = results.header.baselines()?;

        // The totals pair each row with its original baseline only.
        let is_paired = |(&row, &baseline): (&usize, &usize)| {
            kept[baseline] == self.baselines[row] || kept[baseline] == row
        };
        let has_same_pairs = kept.iter().zip(&results.baselines).all(is_paired);
        results.header.is_unpaired |= !has_same_pairs && !self.header.metrics.is_empty();
        for (index, tally) in results.progress.tallies.iter_mut().enumerate() {
            if !has_same_pairs || results.baselines[index] == index {
                tally.pairs = Pairs::default();
            }
        }
        Ok(results)
    }

    /// Assesses a chaos sweep by another criterion. Its totals count both the anomalies and the broken guarantees, so they suffice.
    #[doc(hidden)] // only for `anachron-sweep`
    pub fn set_criterion(&mut self, criterion: Criterion) {
        if self.header.criterion != criterion {
            self.header.state_criterion(criterion);
            for tally in &mut self.progress.tallies {
                tally.severities = Severities::of_totals(tally, &self.header);
            }
        }
    }

    /// Sets the replay commands, each with the index of its row.
    pub fn set_replay_commands(&mut self, commands: impl Iterator<Item = (usize, String)>) {
        (self.rows_of_commands, self.replay_commands) = commands.unzip();
    }
}

/// Returns the items at the `kept` indices.
pub(super) fn pick<T: Clone>(items: &[T], kept: &[usize]) -> Vec<T> {
    kept.iter().filter_map(|&index| items.get(index).cloned()).collect()
}
