//! Computes what is known about a run beyond its record, most of it by repeating the run.
//!
//! Each part is computed when an output first needs it, and is then kept in the run's [`Cache`]. The renderers get only the
//! results, so JSON does not pay for the search for nearby failures, and an HTML report reuses the replays of the text.

use std::sync::{Arc, OnceLock};

use anachron_analysis::investigation::investigate;
use anachron_analysis::{ScenarioRun, tested_cause};
use anachron_experiment::assess::{Evidence, Kind};
use anachron_experiment::{Coverage, CoverageWarning, Experiment};
use anachron_history_check::check::Model;
use anachron_history_check::check::analysis::{Isolation, IsolationOptions};
use anachron_report::script::{StepAccount, add_findings};
use anachron_report::{Cause, Failure, Style};
use anachron_run_output::{
    Analysis, Background, Body, BrokenGuarantee, Comparison, Failures, ScriptRun, TimedRun, WeakerMode,
    unsuccessful_operations,
};
use anachron_scenario::{Script, Variant};
use anachron_trace::Investigation;
use anachron_vocabulary::OperationId;

use super::advice::MAX_STEPS;
use super::coverage::coverage_notes;
use super::failure::{explained_failure, leading_failure, weaker_mode, with_evidence};
use super::nearby::Neighbourhood;
use super::notes::{failover_note, is_own_scenario, notes};
use super::promise::broken_promise;
use super::{Layout, Report, Runner, Severity, account, census};
use crate::simulation::Run;

/// The parts of a run's analysis that have been computed so far.
#[derive(Default)]
pub(super) struct Cache {
    cause: OnceLock<Option<Cause>>,
    /// A cause is worded while its replays run, so the other character set needs its own.
    ascii_cause: OnceLock<Option<Cause>>,
    investigation: OnceLock<Arc<Investigation>>,
    isolation: OnceLock<Option<Isolation>>,
    unkept_promise: OnceLock<Option<String>>,
    original: OnceLock<Option<OriginalRun>>,
    /// The coverage after a replay without each injected bug.
    coverage_of_bugs: OnceLock<Coverage>,
    /// The coverage after a replay without each injected bug and each option.
    coverage_of_options: OnceLock<Coverage>,
    pub(super) neighbourhood: OnceLock<Neighbourhood>,
    pub(super) broken_guarantee: OnceLock<Option<Failure>>,
    pub(super) lost_writes: OnceLock<Option<Vec<OperationId>>>,
    pub(super) converges_with_repair: OnceLock<bool>,
}

/// The run of a script under its own strategy.
struct OriginalRun {
    variant: Variant,
    experiment: Experiment,
    run: Run,
}

/// Returns the parts of the analysis that the text shows in this layout.
pub(super) fn for_text<'r>(report: &'r Report<'_>, layout: Layout, style: Style) -> Analysis<'r> {
    let cause = cause(report, style);
    let mut leading = leading_failure(report);
    let add_evidence = |failure| with_evidence(report, failure, layout.verbose);

    let mut traced = None;
    let body = if let Some(script) = &report.experiment().simulation_settings().script {
        if layout.verbose {
            traced = leading.clone().map(add_evidence);
        }
        Body::Script(script_run(report, script, style))
    } else {
        if leading.is_none() && !layout.walkthrough {
            traced = explained_failure(report, layout.verbose).map(add_evidence);
        }
        leading = leading.map(add_evidence);
        Body::Timed(timed_run(report, leading.is_some(), layout, style))
    };

    let names_levels = leading.is_none()
        && report.experiment().options.model == Model::Transactions
        && !report.run.is_linearizable();
    Analysis {
        cause,
        leading_failure: leading,
        traced_failure: traced,
        failures: failures(report),
        lost_writes: census::lost_write_sentence(report, style),
        anomalies: layout.verbose.then(|| census::anomaly_names(report)).flatten().unwrap_or_default(),
        unkept_promise: unkept_promise(report),
        isolation: if names_levels { isolation(report) } else { None },
        background: layout.verbose.then(|| Background {
            lesson: report.source().scenario.lesson.as_deref().unwrap_or_default(),
            setup: report.setup(style),
            outcome: report.scenario_run().outcome(style),
        }),
        truncation: account::truncation_note(report),
        body,
    }
}

fn timed_run(report: &Report<'_>, has_leading_failure: bool, layout: Layout, style: Style) -> TimedRun {
    // That no edit fails says little once the strategy is known not to promise a pass.
    let counts_passes = !layout.brief || unkept_promise(report).is_none();
    let nearby = if layout.nearby { report.nearby_text(counts_passes, style) } else { String::new() };

    let notes = notes(report, style);
    let is_stall =
        has_leading_failure && report.violated_invariants().next().is_none() && report.run.is_linearizable();
    let is_explained_stall = is_stall && !notes.is_empty() && failover_note(report).is_some();

    let is_pass = !has_leading_failure && report.status() == Severity::Pass;
    TimedRun {
        nearby,
        notes,
        is_explained_stall,
        exercised: is_pass.then(|| coverage(report, false).summary()),
        coverage_notes: coverage_notes(report),
        unsuccessful: unsuccessful(report, layout.verbose, style),
    }
}

/// Describes the promotions and scripted operations that did not succeed in a linearizable run. A warning about operations takes
/// the place of this.
fn unsuccessful(report: &Report<'_>, is_verbose: bool, style: Style) -> Vec<String> {
    let scenario = &report.source().scenario;
    if !report.run.is_linearizable()
        || scenario.option_checks().is_some()
        || !is_verbose && report.warnings().iter().any(CoverageWarning::is_about_operations)
    {
        return Vec::new();
    }
    let mut clauses = Vec::new();
    if report.is_scripted() && !scenario.operator_for(report.variant()).is_empty() {
        clauses = report.report_input().describe_lost_elections(style);
    }
    clauses.extend(unsuccessful_operations(&report.recorded(), &|_| true, style));
    clauses
}

fn script_run<'r>(report: &'r Report<'_>, script: &'r Script, style: Style) -> ScriptRun<'r> {
    let comparison = original_run(report).map(|OriginalRun { variant, experiment, run }| {
        let ours = report.scenario_run();
        let theirs = ScenarioRun {
            variant,
            options: &experiment.options,
            trial: &run.trial,
            events: run.trace(),
            explanation: run.explanation(),
            ..ours
        };
        Comparison {
            strategy: &report.variant().strategy,
            steps: ours.step_accounts(report.experiment(), script, style),
            original_strategy: &variant.strategy,
            original_steps: theirs.step_accounts(experiment, script, style),
        }
    });
    let is_pass = report.status() == Severity::Pass;
    ScriptRun {
        script,
        steps: step_accounts(report, script, style),
        doubtful_steps: if is_pass { report.coverage.warned_steps() } else { Vec::new() },
        comparison,
    }
}

/// Describes each step, and marks what the script states about it.
pub(super) fn step_accounts(report: &Report<'_>, script: &Script, style: Style) -> Vec<StepAccount> {
    let mut accounts = report.scenario_run().step_accounts(report.experiment(), script, style);
    let (findings, false_statements) = (report.coverage.step_findings(), report.coverage.false_statements());
    add_findings(&mut accounts, script, findings, &false_statements, report.traced_interval, style);
    accounts
}

/// Runs a script under its own strategy, unless that is the reported run or either run is incomplete.
fn original_run<'r>(report: &'r Report<'_>) -> Option<&'r OriginalRun> {
    let simulate = || {
        let source = report.source();
        if report.variant().strategy == source.first_strategy || !has_all_steps(report) {
            return None;
        }

        let variant = Variant { strategy: source.first_strategy.clone(), ..report.variant().clone() };
        let runner =
            Runner::with_experiment(source, &variant, source.prepare(&source.scenario, &variant).ok()?);
        let original =
            runner.seed(report.run.trial.seed).limits(report.runner.limits).run(report.interrupt).ok()?;
        has_all_steps(&original).then(|| OriginalRun {
            variant: original.variant().clone(),
            experiment: original.runner.experiment,
            run: original.run,
        })
    };
    report.cache.original.get_or_init(simulate).as_ref()
}

/// Returns whether every step has run, and is in the trace.
fn has_all_steps(report: &Report<'_>) -> bool {
    report.traced_interval.is_none() && report.stopped_after_steps().is_none()
}

fn failures(report: &Report<'_>) -> Failures {
    let result = &report.run.trial;
    let weaker_mode = weaker_mode(report).map(|mode| {
        let guarantee = mode.promise.label();
        let violation = result.assessment.find(Kind::Consistency).map(|finding| {
            // A promise of the configuration, unlike the level of its mode, is among the run's failures.
            let is_promise = result.failures().iter().any(|failure| failure.name() == finding.rule);
            BrokenGuarantee {
                title: if is_promise { finding.rule } else { guarantee },
                text: finding.text.clone(),
            }
        });
        WeakerMode { name: mode.name, guarantee, violation }
    });
    Failures {
        descriptions: failure_descriptions(report),
        unrequired: unrequired_failures(report),
        is_outage_undeclared: !report.unanswered.is_told,
        excused: result.assessment.excused(),
        weaker_mode,
    }
}

/// Describes the violated invariants and the other failures of the run. A script's violation names its step instead of a time.
fn failure_descriptions(report: &Report<'_>) -> Vec<String> {
    let result = &report.run.trial;
    let Some(script) = &report.experiment().simulation_settings().script else {
        return report.report_input().run_failures.to_vec();
    };

    let violations = result.invariant_violations().map(|violation| {
        let number = script.steps.partition_point(|step| step.at <= violation.at);
        violation.describe(&format!("in step {number}"))
    });
    let others = result.failures().iter().filter(|finding| !finding.is_violation());
    violations.chain(others.map(|finding| finding.text.clone())).collect()
}

/// Describes what went wrong after healing without being a finding, because the scenario does not require it.
pub(super) fn unrequired_failures(report: &Report<'_>) -> Vec<&'static str> {
    let mut failures = Vec::new();
    if let Some(state) =
        report.run.trial.run.rest.as_ref().filter(|_| report.run.trial.assessment.excused().is_empty())
    {
        if !state.converged && !report.run.trial.assessment.has(&Evidence::Diverged) {
            failures.push("the replicas did not converge after all faults healed");
        }
        if !state.progressed && !report.run.trial.assessment.has(&Evidence::Stuck) {
            failures.push("a new request did not complete after all faults healed");
        }
    }
    failures
}

/// Returns the cause of the violation, if there is one, as replays have tested it. A node program is too slow to replay.
pub(super) fn cause<'r>(report: &'r Report<'_>, style: Style) -> Option<&'r Cause> {
    let derive = || {
        let can_replay = report.source().program.is_none();
        // The lines of a cause are neither wrapped nor coloured.
        let style = Style { ascii: style.ascii, ..Style::default() };
        tested_cause(&report.scenario_run(), &report.report_input(), report.experiment(), can_replay, style)
    };
    let cached = if style.ascii { &report.cache.ascii_cause } else { &report.cache.cause };
    cached.get_or_init(derive).as_ref()
}

/// Repeats the run for its evidence and the replicas' calls. A node program is too slow to repeat.
pub(super) fn investigation<'r>(report: &'r Report<'_>) -> &'r Arc<Investigation> {
    report.cache.investigation.get_or_init(|| {
        let traced = report.traced_interval;
        if report.source().program.is_some() {
            return Arc::new(Investigation { traced, ..Investigation::default() });
        }
        investigate(&report.scenario_run(), report.experiment(), traced, report.interrupt)
    })
}

/// Returns what the run has exercised. Unless the run is long, this repeats it without each injected bug and, with
/// `includes_options`, without each option, to see whether that has changed it.
pub(super) fn coverage<'r>(report: &'r Report<'_>, includes_options: bool) -> &'r Coverage {
    let Cache { coverage_of_bugs, coverage_of_options, .. } = &report.cache;
    let cached = if includes_options { coverage_of_options } else { coverage_of_bugs };
    cached.get_or_init(|| {
        let mut coverage = report.coverage.clone();
        let result = &report.run.trial;
        if result.run.statistics.steps <= MAX_STEPS {
            coverage.run_controls(report.variant(), includes_options, &|control| {
                super::differs(report.source(), control, result, report.interrupt)
            });
        }
        coverage
    })
}

/// Returns a sentence if the history of the user's own scenario passes, although its strategy does not promise that.
pub(super) fn unkept_promise<'r>(report: &'r Report<'_>) -> Option<&'r str> {
    if !report.recorded().has_passing_verdict() || !is_own_scenario(report) {
        return None;
    }
    report.cache.unkept_promise.get_or_init(|| broken_promise(report)).as_deref()
}

/// Classifies a history of transactions by isolation level.
pub(super) fn isolation<'r>(report: &'r Report<'_>) -> Option<&'r Isolation> {
    let check = || {
        let history = Some(report.run.history()).filter(|history| !history.is_vacuous())?;
        let isolation_options =
            IsolationOptions { expected: None, all_levels: report.runner.all_levels, needs_verdict: false };
        let checked = Isolation::check(
            history,
            &report.experiment().options,
            isolation_options,
            &report.deadline,
            drop,
        );
        Some(checked.ok()?.1)
    };
    report.cache.isolation.get_or_init(check).as_ref()
}
