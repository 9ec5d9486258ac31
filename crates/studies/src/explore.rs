//! Bounded model checking of a scenario.

use std::time::Instant;

use anachron_experiment::explore::{self, Outcome, Progress, Start, Violation};
use anachron_loader::Source;
use anachron_report::number::count;
use anachron_scenario::Variant;
use anachron_studies_output::explore::{self as output, Exploration};

use super::{ClockModel, Error, Evaluator, Event, ExploreSettings};

impl Evaluator<'_> {
    /// Explores every interleaving of a variant's operations, messages, timeouts and crashes, within the bounds in `settings`.
    ///
    /// The evaluator's time and memory limits apply to the entire search.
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
        source.refuse_steps("`explore`", "it chooses the order of events itself")?;
        source.experiment(variant)?;
        let (scenario, start) = (&source.scenario, Instant::now());
        let should_continue = &mut |Progress { states, depth, bytes }| {
            self.emit(Event::Message(&format!(
                "{}, {}",
                count(states as u64, "state"),
                count(depth as u64, "step")
            )));
            let has_time = self.limits.time.is_none_or(|limit| start.elapsed() < limit);
            has_time && bytes < self.limits.memory && !self.is_interrupted()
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
            self.task(&format!("exploring {}", scenario.id), None, search).map_err(|error| {
                Error::NotExplorable { scenario: source.name.clone(), reason: error.to_string() }
            })?;

        let summary = summarize(&search, &scope, self.is_interrupted());
        let scope = output::Scope {
            timeouts: search.timeouts,
            crashes: settings.crashes,
            has_shared_clocks: search.clocks == ClockModel::Shared,
            links_keep_order: settings.links_keep_order,
            only_clients: settings.only_clients,
            is_elected: origin == Start::Elected,
            unchecked_invariants: scope.unchecked_invariants(),
            ignored: scope.ignored,
            clock_offsets: scope.clock_offsets,
        };
        Ok(Exploration::new(scenario, variant, scope, summary, search.story))
    }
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
