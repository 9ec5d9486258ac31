//! Checks transactions against isolation levels, and prints the result.
//!
//! ```text
//! ✗ serializability is violated: write skew (G2-item)
//!   c1 wrote y=1 and c2 wrote x=1, and neither saw what the other wrote.
//! ✓ snapshot isolation holds
//! ```
//!
//! Many databases guarantee less than strict serializability, so the summary names the weakest levels that are
//! violated and the strongest that hold.

use anachron_checker::explain::{AnomalyKind, Explanation, explain_counterexample};
use anachron_checker::levels::State;
use anachron_checker::transactions::{Counterexample, Grades, IsolationChecker, IsolationLevel};
use anachron_checker::{CheckOptions, Judgement, Limit, Model, combine, partition};
use anachron_experiment::judge::Limits;
use anachron_history::History;
use anachron_report::ladder::{Rung, Standing, ladder};
use anachron_report::number::{count, thousands};
use anachron_report::{Style, jsonl};

use super::deadline::Deadline;
use super::{Met, paragraph};
use crate::exit::Failure;
use crate::interrupt::interrupted;
use crate::output::Output;

/// Up to this many transactions, classifying all levels takes no noticeable time, so it is always done.
const SMALL_HISTORY: usize = 2_000;

/// What the user wants to know about a history.
#[derive(Clone, Copy)]
pub(super) struct Request {
    /// The level that must hold.
    pub(super) expected: Option<IsolationLevel>,
    /// Whether to spend the budget on every standard level.
    pub(super) all_levels: bool,
    /// Whether the output includes the verdict on strict serializability, even if another level is expected.
    pub(super) needs_verdict: bool,
}

/// The isolation levels of a history.
pub(super) struct Isolation {
    grades: Grades,
    expected: Option<IsolationLevel>,
    /// The counterexample for the expected level comes first.
    explained: Vec<(Counterexample, Explanation)>,
    transactions: usize,
    has_clock: bool,
    /// Whether this is a snapshot of a check that has not finished.
    is_partial: bool,
}

impl Isolation {
    /// Checks a history. Returns `None` if it does not consist of transactions whose levels are defined.
    ///
    /// The verdict is absent if the request does not need it and no violation implies it. `publish` receives partial results,
    /// in case the check is abandoned.
    pub(super) fn check(
        history: &History,
        options: &CheckOptions,
        request: Request,
        deadline: &Deadline,
        publish: impl Fn(Self),
    ) -> Option<(Option<Judgement>, Self)> {
        let Request { expected, all_levels, needs_verdict } = request;
        let partial = |grades: &Grades| Self {
            is_partial: true,
            ..Self::new(history, options, grades.clone(), expected)
        };
        if options.model == Model::Transactions && expected.is_some() {
            publish(partial(&Grades::default()));
        }
        let mut checker = checker(history, options)?;
        let is_complete =
            expected.is_none() || all_levels || needs_verdict || history.records.len() <= SMALL_HISTORY;
        let verdict = deadline.with_remaining(|budget| {
            let is_violated = expected.is_some_and(|level| checker.decide(level, budget) == State::Violated);
            if expected.is_some() {
                publish(partial(checker.grades()));
            }
            checker.survey(
                expected.filter(|_| !is_complete).unwrap_or(IsolationLevel::STRICT_SERIALIZABLE),
                budget,
            );
            if all_levels {
                checker.decide_all(IsolationLevel::STANDARD, budget);
            }
            if !is_complete && !is_violated {
                return Some(None);
            }
            let [part] = &partition(history, options).ok()?[..] else { return None };
            Some(Some(combine(vec![checker.part_verdict(part, budget)])))
        })?;
        Some((verdict, Self::new(history, options, checker.grades().clone(), expected)))
    }

    fn new(
        history: &History,
        options: &CheckOptions,
        grades: Grades,
        expected: Option<IsolationLevel>,
    ) -> Self {
        let explain = |one: &Counterexample| (one.clone(), explain_counterexample(history, options, one));
        let mut explained: Vec<_> = grades.counterexamples().map(explain).collect();
        explained.sort_by_key(|(one, _)| expected.is_some_and(|level| !level.implies(one.level())));
        let first = history.records.first().map(|one| one.call);
        let has_clock = history
            .records
            .iter()
            .any(|one| Some(one.call) != first || one.end.is_some() && one.end != first);
        Self {
            grades,
            expected,
            explained,
            transactions: history.records.len(),
            has_clock,
            is_partial: false,
        }
    }

    /// Decides one level, and explains its violation. Returns `None` if the levels are not defined.
    pub(super) fn decide(
        history: &History,
        options: &CheckOptions,
        level: IsolationLevel,
        limits: Limits,
    ) -> Option<(State, Option<Explanation>)> {
        let mut checker = checker(history, options)?;
        let state = Deadline::start(limits).with_remaining(|budget| {
            let state = checker.decide(level, budget);
            checker.survey(level, budget);
            state
        });
        let counterexample = checker.grades().counterexample(level);
        Some((state, counterexample.map(|one| explain_counterexample(history, options, one))))
    }

    /// Returns why the levels of a history of transactions are not defined.
    pub(super) fn why_undefined(history: &History, options: &CheckOptions) -> Option<String> {
        let reason = IsolationChecker::new(history, options).err()?;
        Some(format!("The levels below strict serializability are undecided: {reason}."))
    }

    /// Returns the explanation of the first counterexample.
    pub(super) fn explanation(&self) -> Option<Explanation> {
        self.explained.first().map(|(_, explanation)| explanation.clone())
    }

    /// Returns whether a different initial value or model could plausibly explain the violation.
    pub(super) fn deserves_hints(&self) -> bool {
        self.transactions <= SMALL_HISTORY
            || self.explained.iter().any(|(one, _)| one.kind() == AnomalyKind::Phantom)
    }

    /// Returns whether a level holds.
    pub(super) fn met(&self, level: IsolationLevel) -> Met {
        match self.grades.state_of(level) {
            State::Holds => Met::Yes,
            State::Violated => Met::No,
            State::Undecided | State::NotDefined => Met::NotDecided,
        }
    }

    /// Returns the result for the expected level, if there is one.
    pub(super) fn expectation(&self, style: Style) -> Option<String> {
        let level = self.expected?;
        let mut text = match self.explained(level) {
            Some((counterexample, _)) if counterexample.level() == level => {
                self.violation(counterexample, style)
            }
            Some((counterexample, _)) => {
                let weaker = counterexample.level().title();
                line(
                    State::Violated,
                    &format!("{} is violated, because it implies {weaker}", level.title()),
                    style,
                )
            }
            None => self.status(level, style),
        };
        if level == IsolationLevel::REPEATABLE_READ
            && self.met(level) == Met::No
            && self.met(IsolationLevel::SNAPSHOT_ISOLATION) == Met::Yes
        {
            let hint = "PostgreSQL's REPEATABLE READ is snapshot isolation; use `--expect snapshot-isolation` for it.";
            text += &paragraph("  hint: ", hint, style);
        }
        Some(text)
    }

    /// Returns the expected level, the weakest violated levels, the strongest that hold, and the undecided ones.
    pub(super) fn summary(&self, style: Style) -> String {
        let mut text = self.expectation(style).unwrap_or_default();
        let is_other = |level: &IsolationLevel| Some(*level) != self.expected;
        for (counterexample, _) in self.explained.iter().filter(|(one, _)| is_other(&one.level())) {
            text += &self.violation(counterexample, style);
        }
        let without_clock = |level| match level {
            IsolationLevel::STRICT_SERIALIZABLE if !self.has_clock => IsolationLevel::SESSION_SERIALIZABLE,
            IsolationLevel::STRONG_SNAPSHOT_ISOLATION if !self.has_clock => {
                IsolationLevel::SESSION_SNAPSHOT_ISOLATION
            }
            level => level,
        };
        let strongest = self.grades.strongest().into_iter().map(without_clock);
        let strongest = strongest.filter(|&level| {
            self.expected.is_none_or(|one| self.met(one) != Met::Yes || !one.implies(level))
        });
        let undecided =
            IsolationLevel::STANDARD.iter().copied().filter(|&level| self.grades.limit(level).is_some());
        strongest.chain(undecided).filter(is_other).for_each(|level| text += &self.status(level, style));
        let is_unchecked = |&level: &IsolationLevel| {
            self.met(level) == Met::NotDecided && self.grades.limit(level).is_none()
        };
        if IsolationLevel::STANDARD.iter().any(is_unchecked) {
            text += &paragraph("  ", "Other levels were not checked; `--levels` checks all of them.", style);
        }
        text
    }

    /// Returns the numbered steps of each counterexample.
    pub(super) fn proofs(&self, style: Style) -> Option<String> {
        let proof = |(counterexample, explanation): &(Counterexample, Explanation)| {
            let size = thousands(counterexample.transactions().len() as u64);
            let (level, all) =
                (counterexample.level().title(), count(self.transactions as u64, "transaction"));
            let steps = explanation.sentences.iter().zip(1..);
            let steps =
                steps.map(|(sentence, number)| paragraph(&format!("  {number}. "), &sentence.text, style));
            paragraph("", &format!("Counterexample to {level} ({size} of {all}):"), style)
                + &steps.collect::<String>()
        };
        let distinct = self.explained.iter().filter(|(one, _)| !self.is_repeated(one));
        (!self.explained.is_empty()).then(|| distinct.map(proof).collect::<Vec<_>>().join("\n"))
    }

    /// Returns one row per level.
    pub(super) fn table(&self, style: Style) -> String {
        let titles: Vec<_> = self.levels().map(|level| (level, level.name().replace('-', " "))).collect();
        let rows = titles.iter().map(|(level, title)| {
            let said = match self.explained(*level) {
                Some((counterexample, _)) => counterexample.name(),
                None => self.reason(*level).unwrap_or_default(),
            };
            Rung { title, standing: standing(self.grades.state_of(*level)), said, evidence: Vec::new() }
        });
        format!("Isolation levels:\n{}", ladder(&rows.collect::<Vec<_>>(), style))
    }

    /// Writes one JSON object per level.
    pub(super) fn objects(&self, file: &str, output: &mut Output) -> Result<(), Failure> {
        for level in self.levels() {
            let explained = self.explained(level);
            output.object(|| {
                jsonl::level(&jsonl::LevelGrade {
                    file,
                    level: level.name(),
                    state: self.grades.state_of(level).name(),
                    least: None,
                    evidence: explained.map(|(counterexample, _)| counterexample.kind().name()),
                    text: explained.map(|(_, one)| one.headline.clone()).or_else(|| self.reason(level)),
                    operations: explained.map_or(&[], |(counterexample, _)| counterexample.transactions()),
                    orders: Vec::new(),
                })
            })?;
        }
        Ok(())
    }

    fn levels(&self) -> impl Iterator<Item = IsolationLevel> {
        let extra = self.expected.filter(|level| !IsolationLevel::STANDARD.contains(level));
        IsolationLevel::STANDARD.iter().copied().chain(extra)
    }

    fn explained(&self, level: IsolationLevel) -> Option<&(Counterexample, Explanation)> {
        self.explained.iter().find(|(counterexample, _)| level.implies(counterexample.level()))
    }

    fn violation(&self, counterexample: &Counterexample, style: Style) -> String {
        let level = counterexample.level();
        let headline = self.explained(level).map_or("", |(_, explanation)| &explanation.headline);
        let summary = headline.split_once(": ").map_or(headline, |(_, summary)| summary);
        let (verdict, name) = (format!("{} is violated:", level.title()), counterexample.name());
        let mut title = line(State::Violated, &format!("{verdict} {name}"), style);
        // A line break inside the name would hide it from a search.
        if title.lines().count() > 1 {
            title = line(State::Violated, &verdict, style) + &paragraph("  ", &name, style);
        }
        if self.is_repeated(counterexample) {
            title
        } else {
            title + &paragraph("  ", &format!("{summary}."), style)
        }
    }

    /// Returns whether an earlier counterexample, for another level, has the same transactions.
    fn is_repeated(&self, counterexample: &Counterexample) -> bool {
        let mut earlier = self.explained.iter().map(|(one, _)| one).take_while(|&one| one != counterexample);
        earlier.any(|one| {
            (one.transactions(), one.kind()) == (counterexample.transactions(), counterexample.kind())
        })
    }

    /// Formats a level that is not violated.
    fn status(&self, level: IsolationLevel, style: Style) -> String {
        match self.reason(level) {
            None => line(State::Holds, &format!("{} holds", level.title()), style),
            Some(reason) => {
                line(State::Undecided, &format!("{} is undecided: {reason}", level.title()), style)
            }
        }
    }

    /// Returns why a level is undecided, or `None` if it is decided.
    fn reason(&self, level: IsolationLevel) -> Option<String> {
        if self.met(level) != Met::NotDecided {
            return None;
        }
        Some(match (self.grades.limit(level).or(self.is_partial.then_some(Limit::Stopped)), level.bounds()) {
            (Some(Limit::Stopped), _) if interrupted() => "the check was interrupted".to_owned(),
            (Some(Limit::Stopped), _) => "time ran out; try a larger `--budget`".to_owned(),
            (Some(Limit::Memory), _) => "memory ran out; try a larger `--memory`".to_owned(),
            (Some(Limit::Configurations), _) if self.expected == Some(level) => {
                "too many reads have several possible writers; write each value once per key".to_owned()
            }
            (Some(Limit::Configurations), _) => {
                format!("a short search did not settle it; try `--expect {level}`")
            }
            (None, Some((weaker, stronger))) => format!(
                "it lies between {}, which holds, and {}, which is violated, and has no check of its own",
                weaker.title(),
                stronger.title()
            ),
            (None, None) => "it was not checked".to_owned(),
        })
    }
}

fn checker<'h>(history: &'h History, options: &'h CheckOptions) -> Option<IsolationChecker<'h>> {
    let checker =
        (options.model == Model::Transactions).then(|| IsolationChecker::new(history, options))?.ok()?;
    (checker.grades().state_of(IsolationLevel::READ_UNCOMMITTED) != State::NotDefined).then_some(checker)
}

fn standing(state: State) -> Standing {
    match state {
        State::Holds => Standing::Holds,
        State::Violated => Standing::Broken,
        State::Undecided => Standing::Undecided,
        State::NotDefined => Standing::NotDefined,
    }
}

fn line(state: State, text: &str, style: Style) -> String {
    let sign = match (state, style.ascii) {
        (State::Holds, false) => "✓ ",
        (State::Holds, true) => "OK ",
        (State::Violated, false) => "✗ ",
        (State::Violated, true) => "X ",
        (State::Undecided | State::NotDefined, _) => "? ",
    };
    paragraph(sign, text, style)
}
