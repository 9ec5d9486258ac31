//! Reports what a drawn run shows without failing: the checks that its strategy does not claim, and a broken fault model.

use std::sync::atomic::AtomicBool;

use anachron_findings::coverage::{Coverage, FaultClasses, OPTION_EFFECTS, SearchNote};
use anachron_scenario::{Check, Checks};
use anachron_sim::{Environment, Run};
use anachron_strategies::description::Situation;
use anachron_trace::NoopObserver;

use super::{Promised, background};
use crate::assess::states::FAILOVER_STATES;
use crate::assess::{Assessment, Evidence, Kind};
use crate::requirements::{FAULT_MODEL, Review, incomplete_after_healing, with_longer_deadlines};
use crate::{Experiment, RunResult};

impl Review {
    /// Adds the notes on a run and its search to its coverage.
    pub(crate) fn add_notes(
        &self,
        experiment: &Experiment,
        environment: &Environment,
        result: &RunResult,
        coverage: &mut Coverage,
    ) {
        for note in self.notes.iter() {
            coverage.add_note(note);
        }
        coverage.merge_agenda(self.agenda.as_ref());
        // Only the author of a custom replica can give the checks more to look at.
        let declared = experiment.strategy.declared();
        if declared.built_in_name().is_some() || declared.is_program {
            coverage.idle_hooks = None;
        }
        // Nobody misses a failover in a strategy that is not meant to have any.
        if declared.protocol.is_some() && !declared.situation_names().contains(&Situation::LEADER_CHANGE.name)
        {
            let missed: Vec<&str> =
                coverage.unreached().filter(|state| FAILOVER_STATES.contains(state)).collect();
            coverage.omit_states(&missed);
        }
        // The notes of a program's search already say which faults it omits, and why.
        if self.is_drawn && !declared.is_program {
            let faults = environment.faults.iter().map(|scheduled| &scheduled.fault);
            coverage.fault_classes = Some(FaultClasses::of(faults));
        }

        // A single run of a case within the fault model reports the step limit only as a failure.
        let is_outside = self.checks.as_ref().is_some_and(|checks| checks.outside_fault_model.is_some());
        if result.run.step_limit_reached && (experiment.requirements.is_none() || self.is_drawn || is_outside)
        {
            coverage.add_note(&SearchNote::cut_short().about_seed(environment.seed));
        }
        let Some(checks) = &self.checks else { return };

        if let Some(reason) = &checks.outside_fault_model {
            let text = format!("outside the fault model, so no guarantee applies: {reason}");
            let note = SearchNote::new(FAULT_MODEL, &text, "name milder faults, or leave them to the seed");
            let note = if self.accepts_excess { note } else { note.into_warning() };
            coverage.add_note(&note.about_seed(environment.seed));

            let findings = result.failures.iter().cloned().chain(result.verdict_finding(None));
            let excused: Assessment = findings.filter(|finding| finding.kind != Kind::Panic).collect();
            if let Some(finding) = excused.cause() {
                let text = format!("observed outside the fault model: {}", finding.text);
                let note = SearchNote::observation(
                    &format!("excused {}", finding.rule),
                    &text,
                    "the faults may explain it",
                );
                coverage.add_note(&note.about_seed(environment.seed));
            }
        }

        // An option that does nothing breaks no guarantee, and a drill or a rule covers only a few.
        let entry = experiment.entry.as_ref().or(declared.protocol.map(|description| &description.entry));
        if self.is_drawn && !declared.is_program && entry.is_some_and(|entry| !entry.options.is_empty()) {
            let text = "not checked: whether each option has the effect that its help describes";
            coverage.add_note(&SearchNote::new(OPTION_EFFECTS, text, ""));
        }
        for note in background::unchecked_notes(declared, environment) {
            coverage.add_note(&note);
        }

        let run = &result.run;
        let is_stalled = run.rest.as_ref().is_some_and(|state| !state.progressed)
            || result.failures.iter().any(|failure| matches!(failure.evidence, Some(Evidence::LockedOut(_))))
            || checks.require.contains(&Check::Probes) && !incomplete_after_healing(&run.history).is_empty();
        if self.may_stall && is_stalled {
            let text =
                "observed, but not promised by these options: operations stall after the faults have ended";
            let note =
                SearchNote::observation("stall", text, "to require progress, use the options of a mode");
            coverage.add_note(&note.about_seed(environment.seed));
        }

        for &check in &checks.observe {
            let Some((name, seen)) = observe(check, checks, experiment, environment, run) else { continue };

            // As for a check that is claimed, a slow recovery is not a stall. Running a program again would take too long.
            if matches!(check, Check::Probes | Check::Completion) && !declared.is_program {
                let time_scale = checks.time_scale.unwrap_or(1);
                let longer = with_longer_deadlines(environment.clone(), checks.faults_end(), time_scale);
                let rerun = experiment.strategy.simulate(&longer, &mut NoopObserver, &AtomicBool::new(false));
                let is_complete = !rerun.step_limit_reached && rerun.rest.is_some() == run.rest.is_some();
                if is_complete && observe(check, checks, experiment, &longer, &rerun).is_none() {
                    continue;
                }
            }
            let text = format!("observed, but not claimed by the strategy: {seen}");
            let note = SearchNote::observation(name, &text, "unless that is by design, it is a bug");
            coverage.add_note(&note.about_seed(environment.seed));
        }
    }
}

/// Returns the name of a check that a run does not pass, and what it has seen.
fn observe(
    check: Check,
    checks: &Checks,
    experiment: &Experiment,
    environment: &Environment,
    run: &Run,
) -> Option<(&'static str, String)> {
    if check == Check::Probes {
        let is_stalled = !incomplete_after_healing(&run.history).is_empty();
        return is_stalled.then(|| ("probes", "a healthy majority serves no requests".to_owned()));
    }
    let promised = Promised::only(&[check], checks);
    let finding = promised.check_deadlines(experiment, environment, run, checks.faults_end()).pop()?;
    Some((finding.rule, finding.text))
}
