//! Bounded model checking of a scenario.

use anachron_budget::clock::Instant;
use anachron_experiment::assess::{Assessor, Finding, Kind, Severity};
use anachron_experiment::explore::{self, ExploreError, Outcome, Progress, Start, Violation};
use anachron_loader::Source;
use anachron_report::number::count;
use anachron_run::{Runner, ScriptError, WrittenScript};
use anachron_scenario::Variant;
use anachron_studies_output::explore::{self as output, Exploration};

use super::{ClockModel, Error, Evaluator, Event, ExploreSettings};

/// The number of states in which a shorter path is sought if the scenario's own run fails.
const MAX_STATES_AFTER_FAILURE: usize = 2_000_000;

impl Evaluator<'_> {
    /// Explores every interleaving of a variant's operations, messages, timeouts and crashes, within the bounds in `settings`.
    ///
    /// The evaluator's time and memory limits apply to the entire search. The scenario first runs as it is written, and a
    /// failure of that run is never missed. A script's operations, promotions, timeouts and restarts are tried in every other order.
    ///
    /// # Errors
    /// Fails if the variant is invalid or has a random or transactional workload, or if its strategy does not support model
    /// checking.
    pub fn explore<'s>(
        &self,
        source: &'s Source,
        variant: &'s Variant,
        settings: ExploreSettings,
    ) -> Result<Exploration<'s>, Error> {
        self.explore_from(source, variant, settings, Start::Boot)
    }

    /// Like [`explore`](Self::explore), but starts from a cluster that has elected a leader without faults. The timers of that
    /// election do not count towards the bound.
    ///
    /// # Errors
    /// Also fails if the nodes elect no leader.
    pub fn explore_elected<'s>(
        &self,
        source: &'s Source,
        variant: &'s Variant,
        settings: ExploreSettings,
    ) -> Result<Exploration<'s>, Error> {
        self.explore_from(source, variant, settings, Start::Elected)
    }

    fn explore_from<'s>(
        &self,
        source: &'s Source,
        variant: &'s Variant,
        settings: ExploreSettings,
        origin: Start,
    ) -> Result<Exploration<'s>, Error> {
        let runner = Runner::new(source, variant)?;
        let own_failure = match self.failure_of_own_run(source, variant, settings)? {
            Some(exploration) if source.scenario.has_steps() => return Ok(exploration),
            other => other,
        };
        // A timed run may be long, so a brief search looks for a shorter path.
        let max_states = if own_failure.is_some() { MAX_STATES_AFTER_FAILURE } else { usize::MAX };
        let (scenario, start) = (&source.scenario, Instant::now());
        let should_continue = &mut |Progress { states, depth, bytes }| {
            self.emit(Event::Message(&format!(
                "{}, {}",
                count(states as u64, "state"),
                count(depth as u64, "step")
            )));
            let has_time = self.limits.time.is_none_or(|limit| start.elapsed() < limit);
            has_time && states < max_states && bytes < self.limits.memory && !self.is_interrupted()
        };
        let search = || {
            explore::explore_with_scope(
                source.strategies,
                scenario,
                variant,
                (settings, origin),
                should_continue,
            )
        };
        let (search, scope) =
            self.task(&format!("exploring {}", scenario.id), None, search).map_err(|error| match error {
                ExploreError::Step { line: Some(line), .. } => {
                    let errors = vec![source.locate_line(line, error.to_string())];
                    anachron_loader::Error::Invalid { name: source.name.clone(), errors }.into()
                }
                _ => Error::NotExplorable { scenario: source.name.clone(), reason: error.to_string() },
            })?;

        if let Some(exploration) =
            own_failure.filter(|_| !matches!(search.report.outcome, Outcome::Wrong(..)))
        {
            return Ok(exploration);
        }

        let mut summary = summarize(&search, &scope, self.is_interrupted());
        let script = match summary.outcome {
            output::Outcome::Wrong { invariant, .. } => {
                let offsets = scope.clock_offsets.last().cloned().unwrap_or_default();
                let anomaly = summary.anomaly.filter(|_| invariant.is_none());
                Some(runner.write_path(&search.events, offsets, (invariant, anomaly), self.interrupted))
            }
            _ => None,
        };
        if let Some(Ok(WrittenScript { anomaly: Some(anomaly), .. })) = script
            && summary.failure.is_none()
            && matches!(summary.outcome, output::Outcome::Wrong { invariant: None, .. })
        {
            (summary.anomaly, summary.failure) = (Some(anomaly), Some(anomaly.title().to_lowercase()));
        }
        let scope = output::Scope {
            timeouts: search.timeouts,
            crashes: settings.crashes,
            has_shared_clocks: search.clocks == ClockModel::Shared,
            links_keep_order: settings.links_keep_order
                || scenario.has_steps() && scenario.cluster.network.between_nodes.fifo,
            only_clients: settings.only_clients,
            is_own_run: false,
            is_elected: origin == Start::Elected && !scenario.has_steps(),
            unchecked_invariants: scope.unchecked_invariants(),
            steps: scope.script.map(|steps| output::Steps {
                promotions: steps.promotions,
                elections: steps.elections,
                restarts: steps.restarts,
                rerouted: steps.rerouted,
                irreplaceable_leader: steps.irreplaceable_leader,
                observes_nothing: steps.observes_nothing,
            }),
            ignored: scope.ignored,
            clock_offsets: scope.clock_offsets,
        };
        Ok(with_script(Exploration::new(scenario, variant, scope, summary, search.story), script))
    }

    /// Runs a scenario as it is written, and returns the result if that fails.
    fn failure_of_own_run<'s>(
        &self,
        source: &'s Source,
        variant: &'s Variant,
        settings: ExploreSettings,
    ) -> Result<Option<Exploration<'s>>, Error> {
        let scenario = &source.scenario;
        let experiment = source.experiment(variant)?;
        let run = Assessor::new(&experiment, self.limits, self.interrupted).run(&experiment, variant.seed);
        let assessment = &run.result.assessment;
        let anomaly = if assessment.find(Kind::Consistency).is_some() { run.anomaly } else { None };
        let is_other_failure =
            |finding: &&Finding| finding.kind.severity() == Severity::Failure && !settings.only_clients;
        let other = assessment.findings().iter().find(is_other_failure).filter(|_| anomaly.is_none());
        let has_false_statement = !run.observed.account.false_statements().is_empty();
        if anomaly.is_none() && other.is_none() && !has_false_statement {
            return Ok(None);
        }

        let script = scenario.script();
        let steps = script.as_ref().map(|script| &script.steps[..]).unwrap_or_default();
        let other_text = match other {
            Some(finding) if finding.kind == Kind::Invariant => None,
            Some(finding) => Some(finding.label()),
            None => Some("false statement".to_owned()),
        };
        let search = output::Search {
            outcome: output::Outcome::Wrong {
                length: steps.len(),
                invariant: other.map(|finding| finding.rule),
            },
            answered: true,
            operations: run.result.run.history.records.len(),
            path: steps.iter().map(|step| step.text.clone()).collect(),
            anomaly,
            failure: anomaly.map(|kind| kind.title().to_lowercase()).or(other_text),
            ..output::Search::default()
        };
        let scope = output::Scope {
            only_clients: settings.only_clients,
            is_own_run: true,
            steps: scenario.has_steps().then(output::Steps::default),
            ..output::Scope::default()
        };
        if !scenario.has_steps() {
            let own = scenario.with_only_variant(variant.clone());
            return Ok(Some(Exploration::new(scenario, variant, scope, search, Some(own))));
        }
        if anomaly.is_none() && other.is_none() {
            let mut exploration = Exploration::new(scenario, variant, scope, search, None);
            exploration.script = Some(Err("`run` already shows the false statement in this one".to_owned()));
            return Ok(Some(exploration));
        }
        let written = Runner::with_experiment(source, variant, experiment).write_own_run(self.interrupted);
        Ok(Some(with_script(Exploration::new(scenario, variant, scope, search, None), Some(written))))
    }
}

fn with_script(
    mut exploration: Exploration<'_>,
    script: Option<Result<WrittenScript, ScriptError>>,
) -> Exploration<'_> {
    exploration.script =
        script.map(|script| script.map(|script| script.lines).map_err(|error| error.to_string()));
    exploration
}

fn summarize(search: &explore::Exploration, scope: &explore::Scope, was_interrupted: bool) -> output::Search {
    let report = &search.report;
    let outcome = match &report.outcome {
        Outcome::Sound => output::Outcome::Sound,
        Outcome::Stopped => output::Outcome::Stopped,
        Outcome::Wrong(path, Violation::Answers) => {
            output::Outcome::Wrong { length: path.len(), invariant: None }
        }
        Outcome::Wrong(path, Violation::Invariant { name, .. }) => {
            output::Outcome::Wrong { length: path.len(), invariant: Some(name) }
        }
    };
    let failure = search.failure.map(|failure| match &search.story {
        Some(counterexample) => failure.describe_for(counterexample),
        None => failure.to_string(),
    });
    output::Search {
        outcome,
        was_interrupted,
        answered: report.answered,
        operations: search.operations,
        incomplete: scope.incomplete.clone(),
        path: search.steps.clone(),
        anomaly: search.failure.and_then(|failure| failure.anomaly),
        failure,
        states: report.progress.states,
        depth: report.progress.depth,
        ends: report.reached.ends,
        steps: report.steps,
        node_states: report.reached.nodes,
        messages: report.nodes.messages,
    }
}
