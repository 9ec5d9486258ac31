//! Analyses one history within `--budget`: the verdict, then its explanation, hints and weaker levels.
//!
//! Every algorithm polls the [`Deadline`], but a single step can still be slow on an extreme input. The analysis therefore runs on
//! its own thread and publishes its findings after each phase. If it overruns, the caller reports what has been published.

use std::sync::mpsc::{self, RecvTimeoutError};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread;

use anachron_checker::explain::{AnomalyKind, Explanation, explain_first_within};
use anachron_checker::levels::Grades;
use anachron_checker::{
    CheckOptions, Decision, Judgement, Limit, Method, Model, PartVerdict, Verdict, WrongOperation, combine,
    partition,
};
use anachron_experiment::judge::judge;
use anachron_history::Parsed;
use anachron_report::Style;

use super::{equal_timestamps, taken};
use crate::commands::deadline::Deadline;
use crate::commands::hints::{Assumed, Refuted};
use crate::commands::isolation::{Isolation, Request};
use crate::commands::levels::grade;
use crate::commands::proof::recheck;
use crate::exit::Failure;
use crate::interrupt::INTERRUPTED;
use crate::progress::Progress;

/// The stack size of a main thread on Linux and macOS. Some searches recurse.
const STACK_BYTES: usize = 8 << 20;

/// A history, and what to find out about it.
pub(super) struct Analysis {
    /// The file name, for messages.
    pub(super) name: String,
    pub(super) parsed: Arc<Parsed>,
    pub(super) options: CheckOptions,
    pub(super) deadline: Arc<Deadline>,
    pub(super) request: Request,
    pub(super) verify: bool,
    /// Whether the output shows the number of anomalous results even for transactions.
    pub(super) shows_extent: bool,
    /// What the user left unspecified, or `None` if the history is only an excerpt of the input. Hints and the extent of a
    /// violation are claims about the entire input.
    pub(super) assumed: Option<Assumed>,
    pub(super) style: Style,
}

/// The results of the phases that have finished.
#[derive(Default)]
pub(super) struct Findings {
    /// Absent if only an isolation level was requested and it settles nothing about strict serializability.
    pub(super) verdict: Option<Arc<Judgement>>,
    pub(super) isolation: Option<Arc<Isolation>>,
    /// How the verdict depends on the interpretation of the input.
    pub(super) caveats: Vec<String>,
    pub(super) explanation: Option<Explanation>,
    /// Whether the anomaly was identified in time.
    pub(super) is_named: bool,
    pub(super) hints: Vec<String>,
    pub(super) grades: Option<Grades>,
    /// The phase in progress after the verdict. Completes the phrase "time ran out while".
    phase: Option<&'static str>,
    /// Shown until there is a verdict.
    progress: Option<Progress>,
}

/// Why an analysis failed.
pub(super) enum Error {
    /// The model does not support an operation.
    Unsupported(WrongOperation),
    /// The verifier rejected a certificate.
    Rejected(Failure),
}

/// [`Findings`] shared with the analysis thread.
struct Shared(Mutex<Findings>);

impl Shared {
    fn lock(&self) -> MutexGuard<'_, Findings> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Analysis {
    /// Runs the analysis until it finishes or overruns its deadline.
    pub(super) fn run(self) -> Result<Findings, Error> {
        let progress = Some(Progress::start(&format!("checking {}", self.name), self.style));
        let findings = Arc::new(Shared(Mutex::new(Findings { progress, ..Findings::default() })));
        let analysis = Arc::new(self);
        let (task, published) = (Arc::clone(&analysis), Arc::clone(&findings));
        let result = supervise(&analysis.deadline, move || task.phases(&published));
        let mut findings = std::mem::take(&mut *findings.lock());
        findings.progress = None;
        match (result, findings.phase) {
            (Some(result), _) => result?,
            (None, Some(phase)) => analysis.deadline.record(phase),
            (None, None) if findings.isolation.is_some() && !analysis.request.needs_verdict => {}
            (None, None) => findings.verdict = Some(Arc::new(analysis.undecided()?)),
        }
        Ok(findings)
    }

    fn phases(&self, findings: &Shared) -> Result<(), Error> {
        let (history, options, deadline) = (&self.parsed.history, &self.options, &*self.deadline);
        let limits = deadline.verdict_limits(self.request.all_levels);
        let publish = |partial| findings.lock().isolation = Some(Arc::new(partial));
        let (verdict, isolation) = match Isolation::check(history, options, self.request, deadline, publish) {
            Some((verdict, isolation)) => (verdict, Some(Arc::new(isolation))),
            None => (Some(judge(history, options, limits, &INTERRUPTED).map_err(Error::Unsupported)?), None),
        };
        let verdict = verdict.map(Arc::new);
        let begin = |phase| findings.lock().phase = Some(phase);
        let phase = verdict.as_ref().map(|_| "explaining the verdict");
        *findings.lock() =
            Findings { verdict: verdict.clone(), isolation: isolation.clone(), phase, ..Findings::default() };
        let Some(verdict) = verdict else { return Ok(()) };
        deadline.record_minimization(history, &verdict, limits);
        if self.verify {
            begin("verifying the certificates");
            recheck(&self.name, history, options, &verdict, deadline).map_err(Error::Rejected)?;
        }

        begin("checking how the verdict depends on the input's interpretation");
        let failed_cas = taken::failed_cas(&self.parsed, options, &verdict, deadline);
        let reordering = equal_timestamps::note(history, options, &verdict, deadline);
        findings.lock().caveats.extend(failed_cas.into_iter().chain(reordering));

        begin("explaining the violation");
        let (explanation, is_unnamed) = deadline.explain(|budget| {
            let known = isolation.as_deref().and_then(Isolation::explanation);
            let known = known.filter(|one| one.kind != AnomalyKind::NoOrder);
            known.or_else(|| explain_first_within(history, options, &verdict, budget))
        });
        findings.lock().explanation.clone_from(&explanation);
        findings.lock().is_named = !is_unnamed;
        if let (Some(explanation), Some(assumed)) = (explanation, self.assumed) {
            if isolation.is_none() || self.shows_extent {
                begin("counting the anomalous results");
                let explanation = deadline.add_extent(explanation, history, options, &verdict);
                findings.lock().explanation = Some(explanation);
            }
            if verdict.decision() == Decision::NotLinearizable
                && isolation.as_deref().is_none_or(Isolation::deserves_hints)
            {
                begin("looking for hints");
                let checks = deadline.optional_checks("looking for hints");
                let hints = Refuted { history, options, judgement: &verdict, assumed, checks }.hints();
                findings.lock().hints = hints;
            }
        }

        // Transactions have isolation levels instead.
        if self.request.all_levels && options.model != Model::Transactions {
            begin("checking the weaker levels, which are therefore undecided");
            let grades = grade(&self.name, history, options, &verdict, deadline, self.style);
            findings.lock().grades = Some(grades);
        }
        Ok(())
    }

    /// Returns the verdict of a check that did not finish.
    fn undecided(&self) -> Result<Judgement, Error> {
        let parts = partition(&self.parsed.history, &self.options).map_err(Error::Unsupported)?;
        let verdicts = parts.iter().map(|part| {
            let (required, limit) = (part.len(), Limit::Stopped);
            let progress =
                anachron_checker::Progress { longest_order: Vec::new(), placed: 0, required, limit };
            PartVerdict {
                key: part.key(),
                operations: part.len(),
                verdict: Verdict::Undecided(progress),
                road: Method::Search,
                configurations: 0,
                initial: None,
            }
        });
        Ok(combine(verdicts.collect()))
    }
}

/// Runs `work` on another thread. Returns `None` if it overruns the deadline, and leaves the thread to stop by itself.
fn supervise<T: Send + 'static>(
    deadline: &Deadline,
    work: impl Fn() -> T + Clone + Send + 'static,
) -> Option<T> {
    let (sender, receiver) = mpsc::channel();
    let task = work.clone();
    let Ok(thread) = thread::Builder::new().stack_size(STACK_BYTES).spawn(move || drop(sender.send(task())))
    else {
        return Some(work());
    };
    deadline
        .waits()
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

    use anachron_experiment::judge::Limits;

    use super::*;

    fn deadline(time: Duration) -> Deadline {
        Deadline::start(Limits { time: Some(time), ..Limits::default() })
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
        assert_eq!(supervise(&deadline(Duration::from_hours(1)), || 7), Some(7));
        let panicked = std::panic::catch_unwind(|| {
            supervise::<()>(&deadline(Duration::from_hours(1)), || panic!("a bug"))
        });
        assert!(panicked.is_err());
    }
}
