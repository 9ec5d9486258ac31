//! Answers the questions that a textbook asks of a history: is it linearizable, sequentially consistent, causal or PRAM?
//!
//! | History | Verdict on | Decided by |
//! |---|---|---|
//! | Textbook notation with real time | Linearizability | The pipeline; the weaker levels are added |
//! | Textbook notation without times | Sequential consistency, or the expected level | This module |
//! | Recorded reads and writes without times | The same | Both |
//!
//! The reader turns the last kind into single-step transactions, in whose terms its JSON and its certificates are defined. That report is
//! kept, and only reworded. If a level that only registers define, such as PRAM, has another verdict for them, that one is reported.

mod reads_from;
mod wording;

use anachron_budget::check::unchecked;
use anachron_checker::levels::{Evidence, Level, State, follows_from, keeps_process_order};
use anachron_checker::{Budget, CheckOptions, GuaranteeResult, HistoryVerdict, Limit, partition};
use anachron_formats::{Clock, Notation, Parsed};
use anachron_history::{Names, Record};
use anachron_report::notice::Notice;
use anachron_vocabulary::{Diagnostic, Key, Operation, Outcome, Reply, Step};

use super::analysis::Deadline;
use super::pipeline::Task;
use super::{
    Checker, Error, Guarantee, History, IsolationLevel, Model, Report, Setting, Value, Verdict, VerdictKind,
};

/// The size of the largest history that gets answers which the caller did not request.
const MAX_OPERATIONS: usize = 1_000;

/// The limit on the search for such an answer.
const MAX_CONFIGURATIONS: u64 = 100_000;

const USUAL_LEVELS: [Level; 3] = [Level::Sequential, Level::CausalMemory, Level::Pram];

/// The results for some levels that depend only on program order, strongest first.
pub(super) struct Answers {
    /// The level on which the verdict is, unless the history has real time.
    pub(super) required: Option<Level>,
    pub(super) levels: Vec<(Level, GuaranteeResult)>,
}

impl Answers {
    pub(super) fn get(&self, level: Level) -> Option<&GuaranteeResult> {
        self.levels.iter().find(|(other, _)| *other == level).map(|(_, result)| result)
    }
}

/// A normalized history, and what is known about its linearizability.
#[derive(Clone, Copy)]
struct Question<'a> {
    history: &'a History,
    options: &'a CheckOptions,
    verdict: &'a HistoryVerdict,
    deadline: &'a Deadline<'a>,
    /// The limit on the search for each requested answer.
    configurations: u64,
}

impl Question<'_> {
    fn check(self, level: Level, configurations: u64) -> Result<GuaranteeResult, Error> {
        let mut stop = || self.deadline.has_passed();
        let mut budget =
            Budget::with_stop(&mut stop).memory(self.deadline.memory()).configurations(configurations);
        Ok(Guarantee::from(level).check(self.history, self.options, Some(self.verdict), &mut budget)?)
    }

    fn answer(self, level: Level, configurations: u64) -> Result<GuaranteeResult, Error> {
        let mut result = self.check(level, configurations)?;
        if result.state == State::NotDefined {
            return Ok(reads_from::try_all(self, level)?.unwrap_or(result));
        }
        wording::explain(&mut result, level, self.history);
        if level == Level::Sequential && matches!(result.level_evidence, Some(Evidence::Cycle { .. })) {
            wording::explain_disagreement(&mut result, self.history);
        }
        Ok(result)
    }

    fn answer_all(self, required: Option<Level>, all_levels: bool) -> Result<Answers, Error> {
        let is_small = self.history.records.len() <= MAX_OPERATIONS;
        let mut answers = Answers { required, levels: Vec::new() };
        // The required level goes first, so that no other can use up its time.
        let mut required_result =
            required.map(|level| self.answer(level, self.configurations)).transpose()?;
        // Sequential consistency is defined for repeated values too, and implies the other levels.
        let needs_sequential =
            required_result.as_ref().is_some_and(|result| result.state == State::NotDefined);
        for level in Level::ALL.into_iter().filter(|&level| !needs_real_time(level)) {
            let known = if required == Some(level) { required_result.take() } else { None };
            let is_requested = all_levels || needs_sequential && level == Level::Sequential;
            let is_wanted = is_requested || is_small && USUAL_LEVELS.contains(&level);
            if known.is_none() && !(is_wanted && Guarantee::from(level).applies_to(self.options.model)) {
                continue;
            }
            let result = match (answers.get(Level::Sequential), known) {
                (Some(sequential), _) if sequential.state == State::Holds => sequential.clone(),
                (_, Some(known)) => known,
                (_, None) => {
                    self.answer(level, if is_requested { self.configurations } else { MAX_CONFIGURATIONS })?
                }
            };
            answers.levels.push((level, result));
        }
        Ok(answers)
    }
}

fn needs_real_time(level: Level) -> bool {
    matches!(
        level,
        Level::Linearizable | Level::Regular | Level::Safe | Level::KAtomicity | Level::DeltaAtomicity
    )
}

/// Returns the error for a `subject` that a history without times cannot have.
pub(super) fn missing_times(subject: &str) -> Error {
    Error::Guarantee(
        Diagnostic::new(format!("{subject} needs real time, but the history has only each process's order"))
            .with_hint(
                "give every operation its start and \
         end, as in `W(x)1 @0-5`, or in the fields `call` and `return`",
            ),
    )
}

impl Task {
    /// Decides a level for a history in textbook notation, whose values may repeat.
    pub(super) fn textbook_answer(
        &self,
        guarantee: Guarantee,
        verdict: &HistoryVerdict,
    ) -> Option<GuaranteeResult> {
        let level = guarantee.consistency_level().filter(|&level| !needs_real_time(level))?;
        if self.parsed.facts.notation != Notation::Textbook {
            return None;
        }
        let Self { parsed, options, deadline, .. } = self;
        let question =
            Question { history: &parsed.history, options, verdict, deadline, configurations: u64::MAX };
        reads_from::try_all(question, level).ok()?.filter(|result| result.state != State::NotDefined)
    }
}

impl Checker {
    /// Returns the checker that a textbook means, if that differs: its `causal` is causal memory.
    pub(super) fn in_textbook_terms(&self, parsed: &Parsed) -> Option<Self> {
        let is_causal = self.guarantee?.isolation_level() == Some(IsolationLevel::CAUSAL);
        let is_transaction = |record: &Record| matches!(record.operation, Operation::Transaction(_));
        (is_causal
            && parsed.facts.notation == Notation::Textbook
            && !parsed.history.records.iter().any(is_transaction))
        .then(|| self.clone().expect(Guarantee::from(Level::CausalMemory)))
    }

    /// Returns the guarantee that a history without times must have.
    fn guarantee_without_times(&self) -> Guarantee {
        self.guarantee
            .filter(|&guarantee| guarantee != Guarantee::LINEARIZABLE)
            .unwrap_or(Level::Sequential.into())
    }

    /// Returns whether the expected level is defined only for registers, so that transactions can merely approximate it.
    fn expects_register_level(&self) -> bool {
        self.guarantee.is_some_and(|guarantee| guarantee.isolation_level().is_none())
    }

    /// Undoes the reader's conversion of reads and writes to transactions, unless the settings ask about transactions. If they
    /// apply to both forms, leaves `parsed` as it is and returns the other form.
    pub(super) fn restore_registers(&self, parsed: &mut Parsed) -> Option<Parsed> {
        self.guarantee_without_times().consistency_level()?;
        let suits_transactions = self.model.is_none()
            && self.guarantee.is_none_or(|guarantee| guarantee.applies_to(Model::Transactions));
        if parsed.facts.clock != Clock::SingleSteps
            || !matches!(self.model, None | Some(Model::Register | Model::CasRegister | Model::KeyValue))
            || suits_transactions
                && !self.expects_register_level()
                && parsed.history.records.len() > MAX_OPERATIONS
        {
            return None;
        }
        let registers = to_registers(parsed.clone())?;
        if suits_transactions {
            return Some(registers);
        }
        *parsed = registers;
        None
    }

    /// Checks a normalized history that has [`Clock::ProgramOrder`], and searches at most `configurations` for each level.
    pub(super) fn check_without_times(
        &self,
        parsed: Parsed,
        options: CheckOptions,
        notes: Vec<Notice>,
        configurations: u64,
    ) -> Result<Report, Error> {
        let guarantee = self.guarantee_without_times();
        let title = guarantee.title(options.model);
        if options.model == Model::Transactions {
            let model = self.syntax.quote(Setting::Model, "");
            return Err(Error::Model(
                Diagnostic::new("transactions in textbook notation need intervals")
                    .with_hint(format!("omit {model}")),
            ));
        }
        if options.any_initial {
            let [any, zero] = ["any", "0"].map(|value| self.syntax.quote(Setting::Initial, value));
            return Err(Error::InvalidInitial(
                Diagnostic::new(format!("{any} needs real time"))
                    .with_hint(format!("pass the initial value, for example {zero}")),
            ));
        }
        let level = guarantee.consistency_level().filter(|&level| !needs_real_time(level));
        let level = level.ok_or_else(|| missing_times(&format!("`{guarantee}`")))?;
        let deadline = Deadline::start(self.limits, self.interrupt);
        // Equal timestamps make all operations concurrent, so a linearization would prove nothing.
        let verdict = unchecked(&parsed.history, &options, Limit::Stopped)?;
        let question = Question {
            history: &parsed.history,
            options: &options,
            verdict: &verdict,
            deadline: &deadline,
            configurations,
        };
        let answers = question.answer_all(Some(level), self.all_levels)?;
        if let Some(result) = answers.get(level).filter(|result| result.state == State::NotDefined) {
            return Err(Error::Guarantee(
                Diagnostic::new(format!(
                    "{title} is not defined for the history: {}",
                    result.evidence.join(" ")
                ))
                .with_hint("use only reads, and writes of unique values"),
            ));
        }
        let checker = self.clone().expect(guarantee);
        let task = Task { checker, parsed, options, deadline, is_excerpt: false };
        Ok(Report::without_times(task, verdict, answers, notes))
    }

    /// Adds the textbook's answers to a report of the pipeline. `registers` comes from [`Self::restore_registers`].
    pub(super) fn add_answers(&self, mut report: Report, registers: Option<Parsed>) -> Result<Report, Error> {
        let checker = self.after(report.elapsed());
        if let Some(mut registers) = registers {
            let guarantee = self.guarantee_without_times();
            // For single operations, the causal consistency of transactions is causal convergence.
            let is_causal = guarantee.isolation_level() == Some(IsolationLevel::CAUSAL);
            if is_causal {
                let text = format!(
                    "for a recorded history without times, `causal` means causal convergence; for the textbooks' definition, pass {}",
                    self.syntax.quote(Setting::Level, Guarantee::from(Level::CausalMemory).name())
                );
                report.notes.push(Notice::note("level-definition", text));
            }
            let checker = checker
                .expect(if is_causal { Level::CausalConvergence.into() } else { guarantee })
                .model(Model::Register);
            let is_decisive = self.expects_register_level();
            let other = checker.prepare_keys(&mut registers).and_then(|options| {
                let configurations = if is_decisive { u64::MAX } else { MAX_CONFIGURATIONS };
                checker.check_without_times(registers, options, report.notes.clone(), configurations)
            });
            // Causal transactions need not be PRAM, so only sequential consistency can stand in for a missing answer.
            let is_unproven = is_decisive
                && report.verdict() == Verdict::Pass
                && report.checked_kind() != VerdictKind::Linearizable;
            if is_unproven && matches!(other, Err(Error::Guarantee(_))) {
                return other;
            }
            // Another error means that only transactions support these settings.
            if let Ok(other) = other
                && (is_decisive || other.verdict() != Verdict::Undecided)
            {
                if other.verdict() == report.verdict() {
                    report.answers = other.answers;
                } else if is_decisive {
                    return Ok(other);
                } else {
                    let state = if other.verdict() == Verdict::Pass { "holds" } else { "is violated" };
                    let text = format!(
                        "`{guarantee}` is checked as it is defined for transactions; with {}, it {state}",
                        self.syntax.quote(Setting::Model, Model::Register.name())
                    );
                    report.notes.push(Notice::note("level-definition", text));
                }
            }
        } else if let Some((options, verdict)) = report.textbook_verdict() {
            let history = report.history();
            let deadline = &Deadline::start(checker.limits, self.interrupt);
            if verdict.kind() == VerdictKind::Linearizable
                && !follows_from(Level::Sequential, history, verdict)
                && {
                    let objects = partition(history, options)?;
                    deadline.with_remaining(|budget| keeps_process_order(history, &objects, budget))
                        != State::Holds
                }
            {
                return Err(Error::Unchecked(
                    Diagnostic::new("a process starts an operation at the time at which its previous one ends, so the two would count as \
                     concurrent").with_hint("leave a gap between each process's intervals, as in `W(x)1 @0-4 R(x)1 @5-9`"),
                ));
            }
            if !self.all_levels && !options.any_initial {
                let question =
                    Question { history, options, verdict, deadline, configurations: MAX_CONFIGURATIONS };
                report.answers = Some(question.answer_all(None, false)?);
            }
        }
        Ok(report)
    }
}

/// Rewrites transactions as operations on registers, or returns `None` if one is not a single read or write.
fn to_registers(mut parsed: Parsed) -> Option<Parsed> {
    let mut keys = Names::default();
    for record in &mut parsed.history.records {
        let Operation::Transaction(steps) = &record.operation else { return None };
        let [step] = &**steps else { return None };
        record.key = Key(keys.intern(step.register()));
        record.operation = match step {
            Step::Read(_) => Operation::Read,
            Step::Write(_, value) => Operation::Write(value.clone()),
            Step::Append(..) => return None,
        };
        if let Outcome::Ok(Reply::Value(Value::List(results))) = &record.outcome {
            let is_read = record.operation == Operation::Read;
            record.outcome =
                Outcome::Ok(if is_read { Reply::Value(results.first()?.clone()) } else { Reply::Done });
        }
    }
    parsed.history.keys = keys;
    parsed.facts.clock = Clock::ProgramOrder;
    Some(parsed)
}
