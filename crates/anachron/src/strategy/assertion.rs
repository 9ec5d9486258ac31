//! Turns a campaign's first failure into a test failure, with a shrunk counterexample and a replay command.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use anachron_analysis::{ScenarioRun, investigation, node_names, views};
use anachron_experiment::assess::{AssessedRun, Assessment, Assessor, Recording, Requirements};
use anachron_experiment::catalogue::{declare_failure, declare_idle_parts};
use anachron_experiment::shrink::{Settings, Shrinker, Shrunk};
use anachron_experiment::{Experiment, RunResult};
use anachron_files::write_numbered;
use anachron_history_check::assertion::{report_path, save_report};
use anachron_page::Page;
use anachron_report::number::count;
use anachron_report::{Cause, FailureTrace, ReportInput, Style, Window, timeline};
use anachron_scenario::{Against, Checks};
use anachron_sweep::in_tests::{replay_command, replayed_generator, replayed_seed, with_watchdog};
use anachron_trace::{MAX_EVENTS, TraceLimits};

use super::campaign::Plan;
use super::{Campaign, Failure, FailureKind, Findings, Generator, Scenario};

// The limits on shrinking. Tests are usually unoptimized, and a timely result matters more than a minimal one.
const MAX_SHRINK_RUNS: u64 = 8_000;
const MAX_SHRINK_TIME: Duration = Duration::from_secs(30);

impl Campaign {
    /// Runs the seeds in order, using all cores, and fails the test at the first run that does not pass.
    ///
    /// Unless the run is undecided or nondeterministic, it is shrunk for up to 30 seconds, and its HTML report and scenario are
    /// saved in `$ANACHRON_REPORT_DIR`, or by default in `target/anachron`.
    ///
    /// If the environment variable `ANACHRON_SEED` is set, only that seed is run, and a replica's panic is also passed to the
    /// panic hook, so that `RUST_BACKTRACE=1` shows its backtrace. Unless the campaign has a [`generator`](Self::generator) or
    /// `ANACHRON_GENERATOR` names one, as in the printed replay command, that seed is run with every generator.
    ///
    /// If every run passes, the [coverage](Findings::coverage) is printed to standard error, where `cargo test -- --show-output`
    /// shows it.
    ///
    /// # Panics
    /// Panics with a replay command and any counterexample if a run fails or is undecided. Also panics if the campaign tests nothing,
    /// because the range of seeds is empty, the settings or `ANACHRON_SEED` are invalid, no operation ever succeeds, or every run is
    /// outside the fault model. These are the cases in which `anachron campaign` does not exit with 0.
    #[track_caller]
    pub fn assert(&self) {
        match self.try_assert() {
            Ok(findings) => eprint!("{findings}"),
            Err(message) => panic!("{message}"),
        }
    }

    fn try_assert(&self) -> Result<Findings, String> {
        let replayed = replayed_seed()?;
        let chosen = self.generator.or(replayed_generator()?.filter(|_| replayed.is_some()));
        let findings = self.try_assert_with(chosen.unwrap_or_default(), replayed)?;
        if replayed.is_some() && chosen.is_none() {
            for (_, other) in Generator::NAMED.into_iter().filter(|(_, other)| *other != Generator::default())
            {
                let _ = self.try_assert_with(other, replayed)?;
            }
        }
        match findings.reason_untested() {
            Some(reason) => {
                Err(format!("{reason} in {}, so nothing was tested", count(findings.runs, "run")))
            }
            None => Ok(findings),
        }
    }

    fn try_assert_with(&self, generator: Generator, replayed: Option<u64>) -> Result<Findings, String> {
        let plan = self.plan(generator).map_err(|error| error.to_string())?;
        let seeds = replayed.map_or(plan.seeds.clone(), |seed| seed..seed + 1);
        let findings = self.run_seeds(&plan, seeds, true);
        let Some(failure) = findings.failures.first() else {
            return Ok(findings);
        };
        if replayed.is_some() && failure.kind == FailureKind::Panic {
            let environment = plan.runner.case(failure.seed).experiment.environment(failure.seed);
            // Rerun only so that the panic hook prints the panic. Its message is already in `failure`.
            let _ = catch_unwind(AssertUnwindSafe(|| self.replica.simulate_unguarded(&environment)));
        }
        let replay = replay_command(generator, failure.seed);
        let mut sections = vec![format!("campaign failed at {failure}")];
        match failure.kind {
            // Skip the explanation, because rerunning this seed would produce different events.
            FailureKind::Nondeterminism => sections.push(format!("Replay: {replay}")),
            FailureKind::Undecided => sections
                .push(format!("hint: raise `time_limit`, or use a smaller scenario\nReplay: {replay}")),
            _ => sections.extend(self.explain(&plan, failure, &replay)),
        }
        Err(sections
            .iter()
            .map(|section| section.trim_end())
            .filter(|section| !section.is_empty())
            .collect::<Vec<_>>()
            .join("\n\n"))
    }

    /// Shrinks a failure, saves its report and scenario, and returns the sections of text that describe it.
    fn explain(&self, plan: &Plan<'_>, failure: &Failure, replay: &str) -> Vec<String> {
        let case = plan.runner.case(failure.seed);
        let (original_experiment, original) = (&case.experiment, &case.scenario);
        let requirements = self.requirements(plan, &case);
        let shrunk = self.shrink(original, failure.seed, &requirements);
        let (experiment, scenario, seed, summary) = match &shrunk {
            Some((experiment, shrunk @ Shrunk { scenario, before, .. })) => {
                let summary =
                    format!("Shrunk from {before}\n         to {}:\n{}", shrunk.size_text(), scenario.setup);
                (experiment, scenario, scenario.variants[0].seed, summary)
            }
            None => (original_experiment, original, failure.seed, "The run was not shrunk.".to_owned()),
        };
        let never_interrupted = AtomicBool::new(false);
        let assessor = Assessor {
            // A shrunk safety violation may leave the nodes no time to recover.
            requirements: matches!(failure.kind, FailureKind::Liveness | FailureKind::Divergence)
                .then_some(requirements),
            recording: Recording::Trace(TraceLimits {
                events: MAX_EVENTS,
                bytes: usize::MAX,
                in_words: true,
            }),
            ..Assessor::new(experiment, self.limits, &never_interrupted)
        };
        let AssessedRun { result, observed, .. } = assessor.run(experiment, seed);
        // A weaker guarantee may allow the history not to be linearizable, which is then not the failure.
        let is_consistent =
            matches!(failure.kind, FailureKind::Invariant | FailureKind::Liveness | FailureKind::Divergence);
        let explanation = experiment.explain(&result).filter(|_| !is_consistent);
        let nodes = node_names(&scenario.cluster);
        let run = ScenarioRun {
            scenario,
            variant: &scenario.variants[0],
            options: &experiment.options,
            trial: &result,
            events: &observed.trace.events,
            explanation: explanation.as_ref(),
            original: None,
        };
        // The browser build of the simulator does not contain this replica, so the report cannot rerun the scenario.
        let mut view = views::view(&run, &nodes, run.unanswered().clients, replay.to_owned());
        let mut coverage = views::coverage(&run);
        let failure = run.failure().filter(|failure| explanation.is_none() || failure.time().is_some());
        let failure = failure
            .or_else(|| investigation::counterexample(&run))
            .map(|failure| investigation::with_evidence(&run, failure, experiment));
        coverage.failure.clone_from(&failure);
        if is_consistent {
            view.ruling = coverage.failure.as_ref().map(Into::into);
        }
        let page = Page { title: scenario.title.clone(), views: vec![view], open: 0, source: None };
        let files = [
            save_report(|file| page.write(&[coverage], file)),
            save_scenario(&self.saved_case(scenario, seed, &result.assessment)),
            format!("Replay: {replay}"),
        ];
        let input = run.report_input(&nodes);
        let style = Style::default();
        let failure = failure.map(|failure| (FailureTrace::new(&input, &failure, style), failure));
        if let Some((trace, failure)) = failure.as_ref().filter(|_| explanation.is_none()) {
            let others = result.failures().iter().map(ToString::to_string);
            let others = others.filter(|line| !failure.is_quoted_in(line)).collect::<Vec<_>>().join("\n");
            let (headline, diagram) =
                (failure.verdict_text(style) + &others, trace.timeline(&input, false, style));
            return vec![
                summary,
                headline,
                diagram,
                trace.cause_text(style),
                trace.states_text(style),
                files.join("\n"),
            ];
        }
        let steps = failure.map(|(trace, _)| trace.cause_text(style)).unwrap_or_default();
        let has_successful_operations = !result.run.history.is_vacuous();
        let diagram = if has_successful_operations {
            timeline(&input.timeline_input(Window::Auto, style))
        } else {
            String::new()
        };
        let mut brief_cause = Cause::default();
        if explanation.is_some() {
            brief_cause.lines = input.brief_cause(style);
        }
        vec![
            summary,
            diagram,
            evidence(&input, &result, style),
            brief_cause.text(style),
            steps,
            files.join("\n"),
        ]
    }

    /// Returns the scenario of a failed run as it is saved, with its seed, its checks and its failure.
    fn saved_case(&self, scenario: &Scenario, seed: u64, assessment: &Assessment) -> Scenario {
        let mut case = scenario.clone();
        case.variants[0].seed = seed;

        let mut checks = scenario.checks.clone().unwrap_or_else(|| Checks::of_expect(false));
        if checks.against() != Against::Expect {
            // In a table of strategies, the default mode has the name of its strategy.
            checks.mode.clone_from(&self.name);
        }
        case.checks = Some(checks);
        declare_failure(&mut case, 0, assessment);
        let prepare = &|scenario: &_, variant: &_| self.prepare(scenario, variant);
        declare_idle_parts(prepare, &mut case, self.limits, "The failing run had it.");
        case
    }

    /// Returns a smaller scenario with the same kind of failure, if one can be found.
    fn shrink(
        &self,
        scenario: &Scenario,
        seed: u64,
        requirements: &Requirements,
    ) -> Option<(Experiment, Shrunk)> {
        let settings = Settings { limits: self.limits, most_runs: MAX_SHRINK_RUNS, ..Settings::default() };
        let prepare = &|scenario: &_, variant: &_| self.prepare(scenario, variant);
        let variant = &scenario.variants[0];
        let timed_out = &AtomicBool::new(false);
        let shrinker =
            Shrinker { prepare, is_slow: false, settings, interrupted: timed_out, observe: &|_, _| {} };
        let work = || shrinker.shrink_case(scenario, variant, seed, Some(*requirements));
        let shrunk = with_watchdog(timed_out, &AtomicBool::new(false), MAX_SHRINK_TIME, work).ok()?;
        Some((self.prepare(&shrunk.scenario, &shrunk.scenario.variants[0]).ok()?, shrunk))
    }
}

/// Returns the run's counterexample and its other failures as text.
fn evidence(input: &ReportInput<'_>, result: &RunResult, style: Style) -> String {
    let mut lines = Vec::new();
    lines.extend(input.violation_text(&input.sentences(), &[], style));
    lines.extend(result.failures().iter().map(ToString::to_string));
    lines.join("\n")
}

/// Writes the scenario next to the report, and returns a line with its path or the error.
fn save_scenario(scenario: &Scenario) -> String {
    let save = || -> Result<_, Box<dyn std::error::Error>> {
        let json = scenario.to_json()?;
        Ok(write_numbered(&report_path()?.with_extension("json"), |_| Ok(json.clone()))?)
    };
    match save() {
        Ok(path) => format!("Scenario: {}", path.display()),
        Err(error) => format!("cannot write the scenario: {error}"),
    }
}
