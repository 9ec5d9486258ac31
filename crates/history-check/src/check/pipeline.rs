//! Runs the phases of a check within its budget: the verdict, then its explanation, hints and weaker levels.
//!
//! Every algorithm polls the [`Deadline`], but a single step can still be slow on an extreme input. The phases therefore run
//! on their own thread and publish their findings as they go. If the thread overruns the deadline, the report contains
//! the findings published so far.

use std::sync::mpsc::{self, RecvTimeoutError};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread;

use anachron_budget::check::{Minimize, check_keeping_objects, unchecked};
use anachron_checker::explain::{Explanation, explain_first_among};
use anachron_checker::levels::{LevelResults, State};
use anachron_checker::{Budget, CheckOptions, GuaranteeResult, HistoryVerdict, Limit, Objects, partition};
use anachron_formats::{Format, Notation, Parsed, Workload};
use anachron_report::notice::Notice;
use anachron_vocabulary::Diagnostic;

use super::analysis::{
    Deadline, Isolation, IsolationOptions, Verification, check_levels_within, check_levels_without_search,
    verify_objects,
};
use super::client_order::{self, ClientOrder};
use super::hints::{Assumptions, Hints};
use super::input::is_trivial;
use super::report::Conclusion;
use super::{
    Checker, Detail, Error, Guarantee, History, Input, IsolationLevel, Model, Pace, Phase, Report, Verdict,
    VerdictKind, caveats, readings,
};

/// The stack size of the checking thread. Some searches recurse, so it matches that of a main thread on Linux and macOS.
const STACK_BYTES: usize = 8 << 20;

/// Up to this many operations, checking the levels without a search takes no noticeable time.
const SMALL_HISTORY: usize = 200;

/// The steps that a [brief](Pace::Brief) check may spend on counting anomalies: a constant, plus one for this many steps
/// of the verdict.
const MIN_COUNTING_STEPS: u64 = 4_000;
const VERDICT_STEPS_PER_COUNTING_STEP: u64 = 8;
/// If an object is undecided, the count cannot be complete, and gets only this share.
const VERDICT_STEPS_PER_PARTIAL_COUNTING_STEP: u64 = 64;

/// The steps that it may spend on the search for a weaker level: a constant, plus this many for each step of the verdict.
const MIN_LEVEL_STEPS: u64 = 100_000;
const LEVEL_STEPS_PER_VERDICT_STEP: u64 = 20;

/// The steps that it may spend on testing whether updates were retried: a constant, plus this many for each step of the verdict.
const MIN_RETRY_STEPS: u64 = 10_000;
const RETRY_STEPS_PER_VERDICT_STEP: u64 = 4;

/// The limits of [`Task::easy_pass`].
const MAX_EASY_OPERATIONS: usize = 2_000;
const EASY_STEPS_PER_OPERATION: u64 = 16;

/// A normalized history and the settings to check it with.
pub(super) struct Task {
    pub(super) checker: Checker,
    pub(super) parsed: Parsed,
    pub(super) options: CheckOptions,
    pub(super) deadline: Deadline<'static>,
    /// Whether the history is only a part of the input.
    pub(super) is_excerpt: bool,
}

/// The results of the phases that have finished.
#[derive(Default)]
pub(super) struct Findings {
    /// The verdict on linearizability, once it is known. It remains `None` if only an isolation level was checked and the
    /// result implies nothing about strict serializability.
    pub(super) verdict: Option<Arc<HistoryVerdict>>,
    pub(super) isolation: Option<Arc<Isolation>>,
    /// The reason that isolation levels are not defined for these transactions.
    pub(super) isolation_undefined: Option<String>,
    /// The result for [`Task::guarantee`].
    pub(super) guarantee: Option<GuaranteeResult>,
    pub(super) verification: Option<Verification>,
    /// What the order of the clients does to a pass. It is `None` until that is known.
    client_order: Option<ClientOrder>,
    /// The caveat on compare-and-sets that failed without a reason.
    pub(super) failed_cas: Option<Notice>,
    pub(super) explanation: Option<Explanation>,
    /// Whether the anomaly was identified in time.
    pub(super) is_classified: bool,
    pub(super) hints: Vec<String>,
    pub(super) levels: Option<LevelResults>,
    /// Whether the levels are left for [`Report::finish_levels`].
    pub(super) are_levels_deferred: bool,
    /// The phase in progress after the verdict. Completes the phrase "time ran out while".
    phase: Option<&'static str>,
}

/// [`Findings`] shared with the checking thread.
#[derive(Default)]
struct Shared(Mutex<Findings>);

impl Shared {
    fn lock(&self) -> MutexGuard<'_, Findings> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Records the start of a phase, which the report names if time runs out.
    fn begin(&self, phase: &'static str) {
        self.lock().phase = Some(phase);
    }
}

/// Checks a normalized history until the phases finish or overrun the budget.
pub(super) fn run(
    checker: Checker,
    parsed: Parsed,
    options: CheckOptions,
    mut notes: Vec<Notice>,
    is_excerpt: bool,
) -> Result<Report, Error> {
    let deadline = Deadline::supervised(checker.limits, checker.interrupt, &parsed.history);
    let task = Arc::new(Task { checker, parsed, options, deadline, is_excerpt });
    let shared = Arc::new(Shared::default());
    let easy_pass = task.easy_pass();
    if easy_pass.is_none() {
        task.checker.notify_phase(Phase::Verdict);
    }
    let result = if easy_pass.is_some() || is_trivial(&task.parsed.history) {
        Some(task.run_phases(&shared, easy_pass))
    } else {
        supervise(&task.deadline, {
            let (task, shared) = (Arc::clone(&task), Arc::clone(&shared));
            move || task.run_phases(&shared, None)
        })
    };
    let mut findings = std::mem::take(&mut *shared.lock());
    match (result, findings.phase) {
        (Some(result), _) => result?,
        (None, Some(phase)) => task.deadline.record_timeout(phase),
        (None, None) if findings.isolation.is_some() && !task.isolation_options().needs_verdict => {}
        (None, None) => {
            findings.verdict =
                Some(Arc::new(unchecked(&task.parsed.history, &task.options, Limit::Stopped)?));
        }
    }
    if task.guarantee().is_some() {
        findings.guarantee.get_or_insert(GuaranteeResult::undecided(Limit::Stopped));
    }

    let (history, checker) = (&task.parsed.history, task.checker.after(task.deadline.elapsed()));
    let has_passed =
        findings.verdict.as_ref().is_some_and(|verdict| verdict.kind() == VerdictKind::Linearizable);
    let conclusion = match findings.client_order.take() {
        Some(ClientOrder::ViolatedBy(client)) => {
            let name = history.client_name(client);
            let text = format!(
                "client {name} has operations with equal timestamps, which are moved apart to show their order"
            );
            notes.push(Notice::note("equal-timestamps", text));
            let mut parsed = task.parsed.clone();
            client_order::separate(&mut parsed, client);
            return Ok(run(checker, parsed, task.options.clone(), notes, is_excerpt)?.with_finer_times());
        }
        Some(ClientOrder::Violated(key)) => {
            Some(Conclusion::client_order(Verdict::Violation, history.key_name(key)))
        }
        Some(ClientOrder::Undecided(key)) => {
            Some(Conclusion::client_order(Verdict::Undecided, history.key_name(key)))
        }
        None if has_passed && task.needs_client_order() && client_order::may_be_hidden(&task.parsed) => {
            Some(Conclusion::client_order(Verdict::Undecided, ""))
        }
        Some(ClientOrder::Kept(_)) | None => None,
    };
    notes.extend(task.deadline.note(task.checker.syntax).map(|text| Notice::note("out-of-time", text)));
    Ok(Report::new(task, findings, notes).concluded(conclusion))
}

impl Checker {
    /// Checks a history of custom operations with `decide`, which returns the verdict and explains a violation.
    pub(crate) fn check_custom(
        &self,
        history: History,
        decide: impl Fn(&History, &mut Budget<'_>) -> (HistoryVerdict, Option<Explanation>),
    ) -> Result<Report, Error> {
        let parsed = Input::new(history)?.0.parsed;
        if parsed.history.is_vacuous() {
            return Ok(Report::empty(self, parsed));
        }
        let deadline = Deadline::start(self.limits, self.interrupt);
        let result = deadline.with_remaining(|budget| decide(&parsed.history, budget));
        let recheck = |finer| Some(deadline.with_remaining(|budget| decide(&finer, budget)).0.kind());
        let conclusion = client_order::check_custom(&parsed.history, &result.0, recheck);
        Ok(self.custom_report(parsed, deadline, result, Vec::new()).concluded(conclusion))
    }

    /// Creates the report on a history of custom operations.
    pub(super) fn custom_report(
        &self,
        parsed: Parsed,
        deadline: Deadline<'static>,
        (verdict, explanation): (HistoryVerdict, Option<Explanation>),
        notes: Vec<Notice>,
    ) -> Report {
        let findings = Findings {
            verdict: Some(Arc::new(verdict)),
            explanation,
            is_classified: true,
            ..Findings::default()
        };
        // The model is a placeholder: `Task` requires one, but it is never applied to custom operations.
        let options = CheckOptions::new(Model::Register);
        let task = Task { checker: self.clone(), parsed, options, deadline, is_excerpt: false };
        Report::new(Arc::new(task), findings, notes)
    }
}

impl Task {
    /// Returns the expected guarantee if it is an isolation level of transactions.
    pub(super) fn isolation_level(&self) -> Option<IsolationLevel> {
        self.checker.guarantee?.isolation_level().filter(|_| self.options.model == Model::Transactions)
    }

    /// Returns the expected guarantee, unless it is linearizability or an isolation level.
    pub(super) fn guarantee(&self) -> Option<Guarantee> {
        let is_other =
            |guarantee: &_| *guarantee != Guarantee::LINEARIZABLE && self.isolation_level().is_none();
        self.checker.guarantee.filter(is_other)
    }

    fn check_guarantee(
        &self,
        guarantee: Guarantee,
        verdict: &HistoryVerdict,
    ) -> Result<GuaranteeResult, Error> {
        let Self { parsed, options, deadline, .. } = self;
        let result = deadline
            .with_remaining(|budget| guarantee.check(&parsed.history, options, Some(verdict), budget))?;
        if result.state != State::NotDefined {
            return Ok(result);
        }
        if let Some(answer) = self.textbook_answer(guarantee, verdict) {
            return Ok(answer);
        }
        let (title, reason) = (guarantee.title(options.model), result.evidence.join(" "));
        Err(Error::Guarantee(
            Diagnostic::new(format!("{title} is not defined for the history: {reason}"))
                .with_hint("use only reads, and writes of unique values"),
        ))
    }

    fn isolation_options(&self) -> IsolationOptions {
        let Checker { all_levels, certify, verify, detail, .. } = self.checker;
        IsolationOptions {
            expected: self.isolation_level(),
            all_levels,
            needs_verdict: certify || verify || detail >= Detail::Verdict,
        }
    }

    /// Passes a short history of registers in a list of files, if that takes few steps. Starting the threads that supervise a
    /// check and show its progress would take longer.
    fn easy_pass(&self) -> Option<HistoryVerdict> {
        let Self { checker, parsed, options, deadline, .. } = self;
        let needs_only_verdict =
            checker.pace == Pace::Brief && checker.guarantee.is_none() && !checker.all_levels;
        let is_register =
            matches!(options.model, Model::Register | Model::CasRegister) && !options.any_initial;
        if !needs_only_verdict || !is_register || parsed.history.records.len() > MAX_EASY_OPERATIONS {
            return None;
        }

        let mut parts = Vec::new();
        for object in partition(&parsed.history, options).ok()? {
            let part = deadline.with_remaining(|budget| {
                budget.configurations = EASY_STEPS_PER_OPERATION * object.len() as u64;
                object.check_without_evidence(budget)
            });
            if part.verdict.kind() != VerdictKind::Linearizable {
                return None;
            }
            parts.push(part);
        }
        Some(HistoryVerdict { parts })
    }

    fn minimize(&self) -> Minimize {
        match (self.is_brief(), self.checker.all_levels) {
            _ if self.checker.pace == Pace::Exhaustive => Minimize::EveryOfAll,
            (false, _) => Minimize::Every,
            (true, true) => Minimize::Earliest,
            (true, false) => Minimize::EarliestOfFew,
        }
    }

    /// Runs the phases in the order of their importance. Each publishes its result in `findings` when it ends.
    fn run_phases(&self, findings: &Shared, easy_pass: Option<HistoryVerdict>) -> Result<(), Error> {
        let mut violated = None;
        let Some(verdict) = self.decide(findings, easy_pass, &mut violated)? else { return Ok(()) };
        let Some(verdict) = self.keep_client_order(findings, verdict) else { return Ok(()) };
        self.decide_guarantee(findings, &verdict)?;
        findings.begin("checking the failed compare-and-sets");
        let caveat =
            caveats::failed_cas(&self.parsed, &self.options, &verdict, &self.deadline, self.checker.syntax);
        findings.lock().failed_cas = caveat;
        let explanation = self.explain(findings, &verdict, violated.as_ref());
        // The verifier cannot be stopped, so it must not hold up the explanation.
        self.verify(findings, &verdict)?;
        // A count and a hint are claims about the entire input.
        if let Some(explanation) = explanation.filter(|_| !self.is_excerpt) {
            self.count_anomalies(findings, &verdict, violated.as_ref(), explanation);
            self.find_hints(findings, &verdict);
        }
        self.decide_levels(findings, &verdict);
        Ok(())
    }

    /// Returns the verdict on linearizability, or `None` if only an isolation level had to be decided. Sets `violated` if it has split the history.
    fn decide<'h>(
        &'h self,
        findings: &Shared,
        easy_pass: Option<HistoryVerdict>,
        violated: &mut Option<Objects<'h>>,
    ) -> Result<Option<Arc<HistoryVerdict>>, Error> {
        let Self { checker, parsed, options, deadline, .. } = self;
        let history = &parsed.history;
        let limits = deadline.verdict_limits(checker.all_levels || self.guarantee().is_some());
        let publish = |partial| findings.lock().isolation = Some(Arc::new(partial));
        let (verdict, isolation, isolation_undefined) =
            match Isolation::check(history, options, self.isolation_options(), deadline, publish) {
                Ok((verdict, isolation)) => (verdict, Some(Arc::new(isolation)), None),
                Err(reason) if easy_pass.is_some() => (easy_pass, None, reason),
                Err(reason) => {
                    let (verdict, objects) =
                        check_keeping_objects(history, options, limits, checker.interrupt, self.minimize())?;
                    *violated = Some(objects);
                    (Some(verdict), None, reason)
                }
            };

        let verdict = verdict.map(Arc::new);
        let phase = verdict.as_ref().map(|_| "explaining the verdict");
        *findings.lock() = Findings {
            verdict: verdict.clone(),
            isolation,
            isolation_undefined,
            phase,
            ..Findings::default()
        };
        checker.notify_phase(Phase::Explanation);
        Ok(verdict.inspect(|verdict| deadline.record_minimization_timeout(history, verdict, limits)))
    }

    fn decide_guarantee(&self, findings: &Shared, verdict: &HistoryVerdict) -> Result<(), Error> {
        let Some(guarantee) = self.guarantee() else { return Ok(()) };
        findings.begin("checking the expected guarantee");
        let result = self.check_guarantee(guarantee, verdict)?;
        findings.lock().guarantee = Some(result);
        Ok(())
    }

    /// Returns whether the verdict depends on the order of a client's operations with equal timestamps. The checks of
    /// transactions and of weaker guarantees keep that order themselves.
    fn needs_client_order(&self) -> bool {
        self.options.model != Model::Transactions && self.guarantee().is_none()
    }

    /// Returns the verdict, unless it is a pass that does not survive the order of the clients.
    fn keep_client_order(
        &self,
        findings: &Shared,
        verdict: Arc<HistoryVerdict>,
    ) -> Option<Arc<HistoryVerdict>> {
        if verdict.kind() != VerdictKind::Linearizable || !self.needs_client_order() {
            return Some(verdict);
        }
        let mut order = client_order::check(&self.parsed, &self.options, &verdict, &self.deadline);
        let kept = if let ClientOrder::Kept(better) = &mut order {
            Some(better.take().map_or(verdict, Arc::new))
        } else {
            None
        };
        let mut findings = findings.lock();
        findings.client_order = Some(order);
        findings.verdict.clone_from(&kept);
        kept
    }

    fn explain(
        &self,
        findings: &Shared,
        verdict: &HistoryVerdict,
        violated: Option<&Objects<'_>>,
    ) -> Option<Explanation> {
        let (history, isolation) = (&self.parsed.history, findings.lock().isolation.clone());
        findings.begin("explaining the violation");
        let (explanation, is_unclassified) = self.deadline.explain(|budget| {
            let known = isolation.as_deref().and_then(Isolation::explanation);
            // Looking for a better argument repeats the search, and a large counterexample would not yield one.
            let is_large =
                verdict.violation().is_some_and(|(_, found)| found.operations.len() > SMALL_HISTORY);
            let known = known.filter(|explanation| is_large || explanation.names_anomaly()).cloned();
            let objects = violated.map_or(&[][..], |objects| &objects.parts);
            known.or_else(|| explain_first_among(history, objects, &self.options, verdict, budget))
        });
        let has_ids = self.parsed.facts.workload == Workload::UniqueIds;
        let explanation = explanation
            .map(|found| if has_ids { readings::explain_duplicate_id(history, found) } else { found });

        findings.lock().explanation.clone_from(&explanation);
        findings.lock().is_classified = !is_unclassified;
        explanation
    }

    fn verify(&self, findings: &Shared, verdict: &HistoryVerdict) -> Result<(), Error> {
        if self.checker.verify {
            findings.begin("verifying the certificates");
            let verification = verify_objects(&self.parsed.history, &self.options, verdict, &self.deadline)?;
            findings.lock().verification = Some(verification);
        }
        Ok(())
    }

    fn count_anomalies(
        &self,
        findings: &Shared,
        verdict: &HistoryVerdict,
        violated: Option<&Objects<'_>>,
        explanation: Explanation,
    ) {
        let Self { checker, parsed, options, deadline, .. } = self;
        if findings.lock().isolation.is_none() || checker.detail >= Detail::Full {
            findings.begin("counting the anomalous results");
            let steps = self.counting_steps(verdict);
            let explanation =
                deadline.add_extent(explanation, &parsed.history, violated, options, verdict, steps);
            findings.lock().explanation = Some(explanation);
        }
    }

    fn find_hints(&self, findings: &Shared, verdict: &HistoryVerdict) {
        // Any setting that explains a duplicate ID hides the one bug that such a workload can find.
        if verdict.kind() == VerdictKind::NotLinearizable
            && self.parsed.facts.workload != Workload::UniqueIds
            && findings.lock().isolation.as_deref().is_none_or(Isolation::should_look_for_hints)
        {
            findings.begin("looking for hints");
            let hints = self.hints(verdict);
            findings.lock().hints = hints;
        }
    }

    fn decide_levels(&self, findings: &Shared, verdict: &HistoryVerdict) {
        // Transactions have isolation levels instead.
        if !self.checker.all_levels || self.options.model == Model::Transactions {
            return;
        }
        findings.begin("checking the weaker levels");
        if self.parsed.history.records.len() <= SMALL_HISTORY {
            // If the search is abandoned, each level still has a result and a reason.
            let levels = check_levels_without_search(&self.parsed.history, &self.options, verdict);
            findings.lock().levels = Some(levels);
        } else if self.checker.pace == Pace::VerdictFirst {
            findings.lock().are_levels_deferred = true;
            return;
        }
        let levels = self.check_levels(verdict);
        findings.lock().levels = Some(levels);
    }

    /// Returns whether the work after the verdict is limited in steps. A guarantee may use every object's counterexample.
    fn is_brief(&self) -> bool {
        matches!(self.checker.pace, Pace::Brief | Pace::VerdictFirst) && self.guarantee().is_none()
    }

    /// Returns the work that the verdict took: one step for each operation and each configuration.
    fn verdict_steps(&self, verdict: &HistoryVerdict) -> u64 {
        self.parsed.history.records.len() as u64 + verdict.configurations()
    }

    fn counting_steps(&self, verdict: &HistoryVerdict) -> Option<u64> {
        let is_partial = verdict.parts.iter().any(|part| part.verdict.kind() == VerdictKind::Undecided);
        match self.checker.pace {
            Pace::Exhaustive => None,
            Pace::Full => Some(u64::MAX),
            _ if is_partial => Some(self.verdict_steps(verdict) / VERDICT_STEPS_PER_PARTIAL_COUNTING_STEP),
            _ => Some(MIN_COUNTING_STEPS + self.verdict_steps(verdict) / VERDICT_STEPS_PER_COUNTING_STEP),
        }
    }

    fn retry_steps(&self, verdict: &HistoryVerdict) -> u64 {
        if matches!(self.checker.pace, Pace::Exhaustive | Pace::Full) {
            return u64::MAX;
        }
        MIN_RETRY_STEPS + self.verdict_steps(verdict) * RETRY_STEPS_PER_VERDICT_STEP
    }

    fn check_levels(&self, verdict: &HistoryVerdict) -> LevelResults {
        let Self { checker, parsed, options, deadline, .. } = self;
        let steps = if self.is_brief() {
            MIN_LEVEL_STEPS + self.verdict_steps(verdict) * LEVEL_STEPS_PER_VERDICT_STEP
        } else {
            u64::MAX
        };
        check_levels_within(&parsed.history, options, verdict, deadline, steps, |level| {
            checker.notify_phase(Phase::Level(level));
        })
    }

    /// Checks the levels that were deferred. Returns `None` if that overruns the budget.
    pub(super) fn check_deferred_levels(
        self: &Arc<Self>,
        verdict: &Arc<HistoryVerdict>,
    ) -> Option<LevelResults> {
        let (task, verdict) = (Arc::clone(self), Arc::clone(verdict));
        supervise(&self.deadline, move || task.check_levels(&verdict))
    }

    fn hints(&self, verdict: &HistoryVerdict) -> Vec<String> {
        let Self { checker, parsed, options, deadline, .. } = self;
        let assumed = Assumptions {
            model: checker.model.is_none(),
            // A bank history's initial total is inferred from its reads. If no total was found, every read
            // showed a negative balance, which no initial value can explain.
            initial: checker.initial.is_none()
                && parsed.initial_hint.is_none()
                && parsed.facts.workload != Workload::Bank,
        };
        let checks = deadline.optional_checks("looking for hints");
        let is_exercise = parsed.facts.notation == Notation::Textbook;
        let hints = Hints {
            history: &parsed.history,
            options,
            verdict,
            assumed,
            is_exercise,
            is_jepsen: parsed.format != Format::JsonLines,
            checks,
            retry_steps: self.retry_steps(verdict).into(),
            syntax: checker.syntax,
        };
        hints.find()
    }
}

/// Runs `work` on another thread. Returns `None` if it overruns the deadline, and leaves the thread to stop by itself.
/// If no thread can be spawned, runs `work` to completion on the current thread.
fn supervise<T: Send + 'static>(
    deadline: &Deadline<'_>,
    work: impl Fn() -> T + Clone + Send + 'static,
) -> Option<T> {
    let (sender, receiver) = mpsc::channel();
    let task = work.clone();
    let Ok(thread) = thread::Builder::new().stack_size(STACK_BYTES).spawn(move || drop(sender.send(task())))
    else {
        return Some(work());
    };
    deadline
        .wait_timeouts()
        .find_map(|wait| match receiver.recv_timeout(wait) {
            Ok(result) => Some(Some(result)),
            Err(RecvTimeoutError::Timeout) => None,
            Err(RecvTimeoutError::Disconnected) => Some(None),
        })?
        .or_else(|| std::panic::resume_unwind(thread.join().expect_err("only a panic prevents a result")))
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicBool, Ordering};
    use std::time::Duration;

    use super::*;
    use crate::check::Limits;

    fn deadline(time: Duration) -> Deadline<'static> {
        static INTERRUPT: AtomicBool = AtomicBool::new(false);
        Deadline::supervised(
            Limits { time: Some(time), ..Limits::default() },
            &INTERRUPT,
            &History::default(),
        )
    }

    #[test]
    fn work_that_never_polls_is_abandoned() {
        static RELEASED: AtomicBool = AtomicBool::new(false);
        let spin = || {
            while !RELEASED.load(Ordering::Relaxed) {
                std::hint::spin_loop();
            }
        };
        assert_eq!(supervise(&deadline(Duration::from_millis(1)), spin), None);
        RELEASED.store(true, Ordering::Relaxed);
    }

    #[test]
    fn results_and_panics_reach_the_caller() {
        assert_eq!(supervise(&deadline(Duration::MAX), || 7), Some(7));
        let panicked = std::panic::catch_unwind(|| {
            supervise::<()>(&deadline(Duration::from_hours(1)), || panic!("a bug"))
        });
        assert!(panicked.is_err());
    }
}
