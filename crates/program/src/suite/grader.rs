//! Runs the cases of a suite.
//!
//! The first failing run of each case is saved in the store. The result files are written even in these situations:
//!
//! | Situation | Effect |
//! |---|---|
//! | The program is missing or cannot start | Every case fails |
//! | A node exits, or computes for too long without blocking | The case fails |
//! | A node computes for too long before it responds to `init` | The case and all remaining cases fail |
//! | A case exceeds `--timeout`, which defaults to two minutes of real time | The case fails, and no HTML report is written |
//! | Anachron is interrupted | The remaining cases fail, and the exit code is 130 |

use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use anachron_files::display_path;
use anachron_history_check::check::Limits;
use anachron_history_check::check::analysis::Wording;
use anachron_program_output::Verdict;
use anachron_report::number::format_elapsed;
use anachron_report::text::{paragraph, sanitize};
use anachron_report::{Style, verdict};
use anachron_run::Severity;
use anachron_sweep::in_tests::with_watchdog;
use anachron_vocabulary::Diagnostic;

use super::grades::{Failure, Grade, Grades};
use super::{Case, Suite, SuiteError};
use crate::runtime::{IDLE_INVARIANT, NO_VIRTUAL_TIME_HINT};
use crate::{Error, Program, TestRun};

/// The settings for grading programs with a [`Suite`].
#[derive(Clone)]
#[must_use]
pub struct Grader<'s> {
    suite: &'s Suite,
    first_seed: u64,
    limits: Limits,
    timeout: Duration,
    wording: Wording,
    executable: String,
    /// The directory for failed runs, and the URL at which it is published.
    store: Option<(PathBuf, Option<String>)>,
}

impl<'s> Grader<'s> {
    /// Creates a grader that starts each case at seed 0, allows it two minutes, and saves no runs.
    pub fn new(suite: &'s Suite) -> Self {
        Self {
            suite,
            first_seed: 0,
            limits: Limits::default(),
            timeout: Duration::from_mins(2),
            wording: Wording::default(),
            executable: "anachron".to_owned(),
            store: None,
        }
    }

    /// Sets the first seed of each case.
    pub fn first_seed(self, first_seed: u64) -> Self {
        Self { first_seed, ..self }
    }

    /// Sets the limits for checking each history, and the number of seeds that run in parallel.
    pub fn limits(self, limits: Limits) -> Self {
        Self { limits, ..self }
    }

    /// Sets the wall-clock time limit per case, excluding the time to explain a failure. A case that exceeds it fails.
    pub fn timeout(self, timeout: Duration) -> Self {
        Self { timeout, ..self }
    }

    /// Sets the width and the character set of explanations. Colours are disabled, because the text is also saved to files.
    pub fn wording(self, wording: Wording) -> Self {
        Self { wording: Wording { style: Style { colour: false, ..wording.style }, ..wording }, ..self }
    }

    /// Sets the first word of replay commands. The default is `anachron`.
    pub fn executable(self, executable: impl Into<String>) -> Self {
        Self { executable: executable.into(), ..self }
    }

    /// [Saves](TestRun::save) each failed run in `directory`. Links to reports start with `url`, or else with the directory.
    pub fn store(self, directory: &Path, url: Option<&str>) -> Self {
        Self { store: Some((directory.to_owned(), url.map(str::to_owned))), ..self }
    }

    /// Runs every case. `program` is the result of [`Program::new`]: if it is an error, every case fails with it.
    ///
    /// After an interrupt, the remaining cases fail without running.
    ///
    /// # Errors
    /// Fails if a case cannot run because the suite is invalid or this machine does not support virtual time.
    pub fn run(
        &self,
        program: Result<Program, Error>,
        interrupt: &AtomicBool,
    ) -> Result<Grades<'s>, SuiteError> {
        let mut grading = self.start(program, interrupt);
        while grading.next_name().is_some() {
            grading.run_next()?;
        }
        Ok(grading.finish())
    }

    /// Like [`run`](Self::run), but lets the caller run one case at a time.
    pub fn start<'g>(
        &'g self,
        program: Result<Program, Error>,
        interrupt: &'g AtomicBool,
    ) -> Grading<'g, 's> {
        let program = program.map_err(|error| start_failure(&error));
        Grading { grader: self, program, interrupt, grades: Vec::new(), unchecked_states: None }
    }

    /// Describes a run that did not pass, and saves it if a store is configured.
    fn explain_and_save(&self, case: &Case, run: &TestRun<'_>) -> Result<Failure, Error> {
        let style = self.wording.style;
        if was_killed(run) {
            // Skip the second run, which would spin for just as long and show nothing new.
            run.second.get_or_init(|| None);
        }
        let mut summary = run.text(self.wording)?;
        // A node that crashes or violates the protocol is the likely cause of any other failure, so the summary then
        // keeps the entire text.
        let has_protocol_error = run.protocol_errors().next().is_some();
        let length = if has_protocol_error { summary.len() } else { verdict::split(&summary).0.len() };
        let evidence = summary.split_off(length);
        let hint = match run.verdict {
            // The case's hints describe the mistake that it aims at, and these runs have evidence of another.
            _ if has_protocol_error || run.has_uncaught_exception() || run.state_violation.is_some() => None,
            Verdict::Incorrect(_) | Verdict::ConsistencyViolation(_) => case.hint.as_ref(),
            _ if run.lacks_progress() => case.liveness_hint.as_ref().or(case.hint.as_ref()),
            _ if run.status() == Severity::Failure => case.hint.as_ref(),
            _ => None,
        };
        let generator =
            run.test.implicit_generator().map(|generator| format!("--generator {} ", generator.name()));
        let selection = format!("{}--seed {}", generator.unwrap_or_default(), run.seed());
        let replay = self.replay_command(case, &run.test.program, &selection, style);
        let mut failure = Failure {
            message: run.failure_message(),
            summary,
            evidence,
            hint: hint.cloned().or_else(|| run.invariant_hint()),
            is_hint_a_guess: hint.is_some() && case.test.scenario.is_none(),
            has_protocol_error,
            seed: Some(run.seed()),
            ..Failure::default()
        };
        if let Some((store, url)) = &self.store {
            match run.save(store, replay.clone()) {
                Ok(directory) => failure.report = Some(report_link(&directory, store, url.as_deref())),
                Err(error) => {
                    failure.warning = Some(format!("the report of `{}` was not saved: {error}", case.name));
                }
            }
        }
        Ok(Failure { replay: Some(replay), ..failure })
    }

    fn replay_command(&self, case: &Case, program: &Program, seeds: &str, style: Style) -> String {
        let [bin, arguments] = program.command_line(style);
        format!("{} test{} {seeds}{bin}{arguments}", self.executable, case.options)
    }
}

/// The grading of one program, in progress.
#[must_use]
pub struct Grading<'g, 's> {
    grader: &'g Grader<'s>,
    /// The program, or the reason why the remaining cases fail without running.
    program: Result<Program, Diagnostic>,
    interrupt: &'g AtomicBool,
    grades: Vec<Grade<'s>>,
    /// The first reason why a passing run's reported states could not be checked.
    unchecked_states: Option<String>,
}

impl<'s> Grading<'_, 's> {
    /// Returns the name of the next case, or `None` if every case has a grade.
    pub fn next_name(&self) -> Option<&'s str> {
        self.grader.suite.cases.get(self.grades.len()).map(|case| &*case.name)
    }

    /// Runs the next case.
    ///
    /// # Errors
    /// Fails as [`Grader::run`] does.
    ///
    /// # Panics
    /// Panics if there is no [next case](Self::next_name).
    pub fn run_next(&mut self) -> Result<&Grade<'s>, SuiteError> {
        let (suite, index) = (self.grader.suite, self.grades.len());
        let case = &suite.cases[index];
        let has_warned = self.unchecked_states.is_some();
        let failure = match self.program.clone() {
            Ok(program) => self.run_case(case, program)?,
            Err(reason) => Some(self.failure(reason)),
        };
        let unchecked_states = self.unchecked_states.clone().filter(|_| !has_warned);
        self.grades.push(Grade { suite, case, failure, unchecked_states });
        Ok(&self.grades[index])
    }

    /// Returns the grades so far. Cases that have not run yet fail.
    pub fn grades(&self) -> Grades<'s> {
        let suite = self.grader.suite;
        let remaining = suite.cases[self.grades.len()..].iter();
        let failed = remaining.map(|case| Grade {
            suite,
            case,
            failure: Some(self.failure(INTERRUPTED)),
            unchecked_states: None,
        });
        Grades { suite, grades: self.grades.iter().cloned().chain(failed).collect() }
    }

    /// Returns the grades. Cases that have not run yet fail.
    pub fn finish(self) -> Grades<'s> {
        self.grades()
    }

    /// Runs the seeds of a case, and returns the first failure.
    fn run_case(&mut self, case: &Case, program: Program) -> Result<Option<Failure>, SuiteError> {
        let (grader, interrupt) = (self.grader, self.interrupt);
        let mut test = case.test.clone().limits(grader.limits);
        test.program = program;
        let first = grader.first_seed.min(u64::MAX - case.seeds);
        let seeds = first..first + case.seeds;
        let stop = AtomicBool::new(interrupt.load(Ordering::Relaxed));
        let run = with_watchdog(&stop, interrupt, grader.timeout, || {
            test.run_until_failure(seeds.clone(), &stop, &|| {})
        });
        let result = run.and_then(|(run, _)| {
            if run.status() == Severity::Pass {
                self.unchecked_states = self.unchecked_states.take().or(run.unchecked_logs.clone());
                return Ok(None);
            }
            // Skip the remaining cases, each of which would also hang until the supervisor kills the node.
            if was_killed(&run) && run.shared_state.is_aborted() {
                self.program =
                    Err(format!("Not run: the program hangs at startup, as `{}` shows.", case.name).into());
            }
            // The timeout may have expired after the last seed ended.
            stop.store(false, Ordering::Relaxed);
            with_watchdog(&stop, interrupt, Duration::MAX, || grader.explain_and_save(case, &run)).map(Some)
        });
        let reason = match result {
            Ok(failure) => return Ok(failure),
            Err(Error::Interrupted) if interrupt.load(Ordering::Relaxed) => INTERRUPTED.into(),
            Err(Error::Interrupted) => {
                let reason = format!(
                    "The case was stopped after {} of real time. Look for a busy loop, a very short timer, or messages that keep growing.",
                    format_elapsed(grader.timeout)
                );
                let seeds = format!("--seeds {}..{}", seeds.start, seeds.end);
                let replay = grader.replay_command(case, &test.program, &seeds, grader.wording.style);
                return Ok(Some(Failure { replay: Some(replay), ..self.failure(reason) }));
            }
            Err(Error::Unsupported { mut reason, .. }) => {
                // A suite cannot run in real time.
                reason.hints.retain(|hint| hint != NO_VIRTUAL_TIME_HINT);
                return Err(SuiteError::Unsupported(reason.to_string()));
            }
            Err(error @ Error::Start { .. }) => start_failure(&error),
            Err(error) => {
                let file = display_path(&grader.suite.path);
                return Err(SuiteError::Invalid(vec![format!(
                    "{file}: cannot run the case `{}`: {error}",
                    case.name
                )]));
            }
        };
        Ok(Some(self.failure(reason)))
    }

    /// Returns a failure that has no run to show.
    fn failure(&self, reason: impl Into<Diagnostic>) -> Failure {
        let style = self.grader.wording.style;
        let Diagnostic { message, hints } = reason.into();
        let summary = paragraph(&format!("{} ", style.verdict(false)), &message, style);
        Failure {
            message: sanitize(&message, style),
            summary,
            hint: hints
                .split_first()
                .map(|(first, others)| Diagnostic::new(first).with_hints(others.to_vec()).to_string()),
            ..Failure::default()
        }
    }
}

const INTERRUPTED: &str = "Grading was interrupted before this case finished.";

fn start_failure(error: &Error) -> Diagnostic {
    error.diagnostic().within("The program did not start")
}

/// Returns whether the supervisor killed a node for never becoming idle, as in a busy loop.
fn was_killed(run: &TestRun<'_>) -> bool {
    run.violations.iter().any(|violation| violation.invariant == IDLE_INVARIANT)
}

/// Returns the path or URL of the report of the run that was saved in `directory`.
fn report_link(directory: &Path, store: &Path, url: Option<&str>) -> String {
    let report = directory.join("report.html");
    match (url, report.strip_prefix(store)) {
        (Some(url), Ok(relative)) => format!("{}/{}", url.trim_end_matches('/'), relative.display()),
        _ => report.display().to_string(),
    }
}
