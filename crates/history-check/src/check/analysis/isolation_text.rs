//! Renders the isolation levels of a history.
//!
//! ```text
//! ✗ serializability is violated: write skew (G2-item)
//!   c1 wrote y=1 and c2 wrote x=1, and neither saw what the other wrote.
//! ✓ snapshot isolation holds
//! ```
//!
//! Many databases guarantee less than strict serializability, so the summary names the weakest levels that are
//! violated and the strongest that hold.

use anachron_checker::Limit;
use anachron_checker::explain::Explanation;
use anachron_checker::levels::State;
use anachron_checker::transactions::{IsolationCounterexample, IsolationLevel};
use anachron_report::levels::{LevelRow, format_levels};
use anachron_report::number::{count, thousands};
use anachron_report::text::paragraph;
use anachron_report::{Style, jsonl};

use super::{Isolation, Wording, level_status};
use crate::check::{Setting, Verdict};

impl Isolation {
    /// Renders the result for the expected level. Returns `None` if no level is expected.
    pub(crate) fn format_expected_level(&self, wording: Wording) -> Option<String> {
        let (level, style) = (self.expected?, wording.style);
        let mut text = match self.find_counterexample(level) {
            Some((counterexample, _)) if counterexample.level() == level => {
                self.format_violation(counterexample, style)
            }
            Some((counterexample, _)) => {
                let weaker = counterexample.level().title();
                status_line(
                    State::Violated,
                    &format!("{} is violated, because it implies {weaker}", level.title()),
                    style,
                )
            }
            None => self.format_status(level, wording),
        };
        if level == IsolationLevel::REPEATABLE_READ
            && self.verdict(level) == Verdict::Violation
            && self.verdict(IsolationLevel::SNAPSHOT_ISOLATION) == Verdict::Pass
        {
            let setting = wording.syntax.quote(Setting::Level, IsolationLevel::SNAPSHOT_ISOLATION.name());
            let hint = format!("PostgreSQL's REPEATABLE READ is snapshot isolation; use {setting} for it.");
            text += &paragraph("  hint: ", &hint, style);
        }
        Some(text)
    }

    /// Renders the expected level, the weakest violated levels, the strongest levels that hold, and the undecided levels.
    pub fn summary(&self, wording: Wording) -> String {
        let style = wording.style;
        let mut text = self.format_expected_level(wording).unwrap_or_default();
        let is_other = |level: &IsolationLevel| Some(*level) != self.expected;
        for (counterexample, _) in
            self.explained.iter().filter(|(counterexample, _)| is_other(&counterexample.level()))
        {
            text += &self.format_violation(counterexample, style);
        }
        let drop_real_time = |level| match level {
            IsolationLevel::STRICT_SERIALIZABLE if !self.has_timestamps => {
                IsolationLevel::SESSION_SERIALIZABLE
            }
            IsolationLevel::STRONG_SNAPSHOT_ISOLATION if !self.has_timestamps => {
                IsolationLevel::SESSION_SNAPSHOT_ISOLATION
            }
            level => level,
        };
        let strongest = self.results.strongest().into_iter().map(drop_real_time);
        let strongest = strongest.filter(|&level| {
            self.expected
                .is_none_or(|expected| self.verdict(expected) != Verdict::Pass || !expected.implies(level))
        });
        let undecided =
            IsolationLevel::STANDARD.iter().copied().filter(|&level| self.results.limit(level).is_some());
        strongest
            .chain(undecided)
            .filter(is_other)
            .for_each(|level| text += &self.format_status(level, wording));
        let is_unchecked = |&level: &IsolationLevel| {
            self.verdict(level) == Verdict::Undecided && self.results.limit(level).is_none()
        };
        if IsolationLevel::STANDARD.iter().any(is_unchecked) {
            let setting = wording.syntax.quote(Setting::AllLevels, "");
            text += &paragraph(
                "  ",
                &format!("Other levels were not checked; {setting} checks all of them."),
                style,
            );
        }
        text
    }

    /// Renders the numbered steps of each distinct counterexample. Returns `None` if there are no counterexamples.
    pub(crate) fn counterexamples(&self, style: Style) -> Option<String> {
        let render = |(counterexample, explanation): &(IsolationCounterexample, Explanation)| {
            let size = thousands(counterexample.transactions().len() as u64);
            let (level, total) =
                (counterexample.level().title(), count(self.transactions as u64, "transaction"));
            let steps = explanation.sentences.iter().zip(1..);
            let steps =
                steps.map(|(sentence, number)| paragraph(&format!("  {number}. "), &sentence.text, style));
            paragraph("", &format!("Counterexample ({size} of {total}, violates {level}):"), style)
                + &steps.collect::<String>()
        };
        let distinct = self.explained.iter().filter(|(counterexample, _)| !self.is_repeated(counterexample));
        (!self.explained.is_empty()).then(|| distinct.map(render).collect::<Vec<_>>().join("\n"))
    }

    /// Renders a table with one row per level.
    pub fn table(&self, wording: Wording) -> String {
        let titles: Vec<_> = self.levels().map(|level| (level, level.name().replace('-', " "))).collect();
        let rows = titles.iter().map(|(level, title)| {
            let summary = match self.find_counterexample(*level) {
                Some((counterexample, _)) => counterexample.name(),
                None => self.undecided_reason(*level, wording).unwrap_or_default(),
            };
            LevelRow {
                title,
                standing: level_status(self.results.state_of(*level)),
                said: summary,
                evidence: Vec::new(),
            }
        });
        format!("Isolation levels:\n{}", format_levels(&rows.collect::<Vec<_>>(), wording.style))
    }

    /// Returns one JSON record per level. `file` identifies the history.
    pub fn json_lines(&self, file: &str, wording: Wording) -> Vec<String> {
        let record = |level: IsolationLevel| {
            let explained = self.find_counterexample(level);
            jsonl::level(&jsonl::LevelRecord {
                file,
                level: level.name(),
                state: self.results.state_of(level).name(),
                least: None,
                evidence: explained.map(|(counterexample, _)| counterexample.kind().name()),
                text: explained
                    .map(|(_, explanation)| explanation.headline.clone())
                    .or_else(|| self.undecided_reason(level, wording)),
                operations: explained.map_or(&[], |(counterexample, _)| counterexample.transactions()),
                orders: Vec::new(),
            })
        };
        self.levels().map(record).collect()
    }

    fn levels(&self) -> impl Iterator<Item = IsolationLevel> {
        let extra = self.expected.filter(|level| !IsolationLevel::STANDARD.contains(level));
        IsolationLevel::STANDARD.iter().copied().chain(extra)
    }

    fn find_counterexample(&self, level: IsolationLevel) -> Option<&(IsolationCounterexample, Explanation)> {
        self.explained.iter().find(|(counterexample, _)| level.implies(counterexample.level()))
    }

    fn format_violation(&self, counterexample: &IsolationCounterexample, style: Style) -> String {
        let level = counterexample.level();
        let summary = self.find_counterexample(level).map_or("", |(_, explanation)| explanation.summary());
        let (verdict, name) = (format!("{} is violated:", level.title()), counterexample.name());
        let mut title = status_line(State::Violated, &format!("{verdict} {name}"), style);
        // A line break inside the name would hide it from a search.
        if title.lines().count() > 1 {
            title = status_line(State::Violated, &verdict, style) + &paragraph("  ", &name, style);
        }
        if self.is_repeated(counterexample) {
            title
        } else {
            title + &paragraph("  ", &format!("{summary}."), style)
        }
    }

    /// Returns whether an earlier counterexample, for another level, has the same transactions and the same
    /// kind of anomaly.
    fn is_repeated(&self, counterexample: &IsolationCounterexample) -> bool {
        let mut earlier =
            self.explained.iter().map(|(other, _)| other).take_while(|&other| other != counterexample);
        earlier.any(|other| {
            (other.transactions(), other.kind()) == (counterexample.transactions(), counterexample.kind())
        })
    }

    /// Formats a level that is not violated.
    fn format_status(&self, level: IsolationLevel, wording: Wording) -> String {
        let style = wording.style;
        match self.undecided_reason(level, wording) {
            None => status_line(State::Holds, &format!("{} holds", level.title()), style),
            Some(reason) => {
                status_line(State::Undecided, &format!("{} is undecided: {reason}", level.title()), style)
            }
        }
    }

    /// Returns why a level is undecided, or `None` if it is decided.
    fn undecided_reason(&self, level: IsolationLevel, wording: Wording) -> Option<String> {
        if self.verdict(level) != Verdict::Undecided {
            return None;
        }
        let quote = |setting, value| wording.syntax.quote(setting, value);
        Some(
            match (self.results.limit(level).or(self.is_partial.then_some(Limit::Stopped)), level.bounds()) {
                (Some(Limit::Stopped), _) if wording.interrupted => "the check was interrupted".to_owned(),
                (Some(Limit::Stopped), _) => {
                    format!("time ran out; try a larger {}", quote(Setting::Budget, ""))
                }
                (Some(Limit::Memory), _) => {
                    format!("memory ran out; try a larger {}", quote(Setting::Memory, ""))
                }
                (Some(Limit::Configurations), _) if self.expected == Some(level) => {
                    "too many reads have several possible writers; write each value once per key".to_owned()
                }
                (Some(Limit::Configurations), _) => {
                    format!("a bounded search did not decide it; try {}", quote(Setting::Level, level.name()))
                }
                (None, Some((weaker, stronger))) => format!(
                    "it lies between {}, which holds, and {}, which is violated, and has no exact check",
                    weaker.title(),
                    stronger.title()
                ),
                (None, None) => "it was not checked".to_owned(),
            },
        )
    }
}

fn status_line(state: State, text: &str, style: Style) -> String {
    let sign = match (state, style.ascii) {
        (State::Holds, false) => "✓ ",
        (State::Holds, true) => "OK ",
        (State::Violated, false) => "✗ ",
        (State::Violated, true) => "X ",
        (State::Undecided | State::NotDefined, _) => "? ",
    };
    paragraph(sign, text, style)
}
