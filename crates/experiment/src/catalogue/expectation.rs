//! One run against what was expected of it.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Instant;

use anachron_checker::explain::AnomalyKind;
use anachron_checker::levels::{Grades, Level, Measure, State, grade_judged};
use anachron_checker::proof::{Flaw, Verifier};
use anachron_checker::{Budget, Decision};
use anachron_scenario::{Bounds, Completes, ExpectedLevel, ExpectedVerdict, Quantity};
use anachron_vocabulary::VirtualDuration;

use super::{Case, Missed, OBSERVED};
use crate::Trial;
use crate::judge::Limits;
use crate::measure::{Measures, Sums, Unit};
use crate::soundness::{completed, silent_since};
use crate::watch::Breach;

/// What of a run is not as expected, the levels aside. Empty if all is.
pub(super) fn missed(case: &Case<'_>, trial: &Trial) -> Vec<Missed> {
    let expect = &case.variant.expect;
    let mut notebook = Notebook { trial, missed: Vec::new() };
    if trial.run.step_limit_reached {
        notebook.miss("verdict", "a run that terminates", "a run that reached its step limit");
    }
    let wanted = match expect.verdict {
        ExpectedVerdict::Linearizable => Decision::Linearizable,
        ExpectedVerdict::NotLinearizable => Decision::NotLinearizable,
    };
    let decision = trial.decision();
    let kind = case.experiment.explain(trial).map(|explanation| explanation.kind);
    let kind_name = kind.map_or("none", AnomalyKind::name);
    // Of a range, a seed may be one in which the faults leave nothing to see.
    if trial.seed == case.variant.seed && trial.run.history.observes_nothing() {
        notebook.miss(OBSERVED, "at least one successful operation", "none");
    } else if decision != wanted {
        let found = kind.map_or(decision.name().to_owned(), |kind| format!("{}: {kind}", decision.name()));
        notebook.note("verdict", wanted.name(), found, decision == Decision::Undecided);
    } else if let Some(wanted) = expect.kind.as_ref().filter(|wanted| *wanted != kind_name) {
        notebook.miss("kind", wanted.as_str(), kind_name);
    }
    // A weakening breaks the invariant that it is about.
    let is_sound =
        expect.verdict == ExpectedVerdict::Linearizable && case.variant.strategy.weakenings.is_empty();
    let is_expected = |breach: &&Breach| expect.breaks.iter().any(|name| name == breach.invariant);
    if let Some(breach) = trial.broken().find(|breach| !is_expected(breach)).filter(|_| is_sound) {
        notebook.miss("invariants", "no invariant violations", breach.to_string());
    }
    if let Some(name) =
        expect.breaks.iter().find(|name| trial.broken().all(|breach| breach.invariant != name.as_str()))
    {
        notebook.miss("breaks", format!("a violation of the invariant `{name}`"), "no such violation");
    }
    if expect.falls_silent == Some(true) && silent_since(&trial.run, case.experiment.world.duration).is_none()
    {
        notebook.miss("falls_silent", "the cluster to stop responding", "responses until the end of the run");
    }
    for available in &expect.available {
        let found = completed(&trial.run.history, available);
        if found.is_none_or(|(completed, called)| !fits(available.completes, completed, called)) {
            let wanted = format!(
                "{} of the operations called at or after {} to complete by {}",
                available.completes.name(),
                available.from,
                available.by
            );
            let found = found.map_or("no operations in that interval".to_owned(), |(completed, called)| {
                format!("{completed} of {called}")
            });
            notebook.miss("available", wanted, found);
        }
    }
    if !expect.measures.is_empty() {
        let mut sums = Sums::default();
        let wanted: Vec<String> = expect.measures.iter().map(|bounds| bounds.measure.clone()).collect();
        sums.add(&Measures::with_groups(&case.experiment, trial, &wanted));
        for bounds in &expect.measures {
            if let Some((wanted, found)) = out_of_bounds(bounds, &sums) {
                notebook.miss("measures", wanted, found);
            }
        }
    }
    let rest = trial.run.rest.as_ref();
    let answer = |yes: Option<bool>, words: [&str; 2]| match yes {
        Some(yes) => words[usize::from(!yes)].to_owned(),
        None => "no result, because `afterwards.heal` is false".to_owned(),
    };
    let converges = ["replicas converge after healing", "replicas diverge after healing"];
    let progresses = ["requests succeed after healing", "some requests fail after healing"];
    let all_answered = rest.map(|rest| rest.progressed && trial.run.asked.locked_out.is_empty());
    for (field, wanted, found, words) in [
        ("converges", expect.converges, rest.map(|rest| rest.converged), converges),
        ("progresses", expect.progresses, all_answered, progresses),
    ] {
        if wanted.is_some() && wanted != found {
            notebook.miss(field, answer(wanted, words), answer(found, words));
        }
    }
    notebook.missed
}

/// What only the variant's own seed is asked: the certificate, the levels.
pub(super) fn missed_by_proof(
    case: &Case<'_>,
    trial: &Trial,
    limits: Limits,
    interrupted: &AtomicBool,
) -> Vec<Missed> {
    let expect = &case.variant.expect;
    let options = &case.experiment.options;
    let mut notebook = Notebook { trial, missed: Vec::new() };
    let verifier = Verifier::new(&trial.run.history);
    for part in &trial.judgement.parts {
        match verifier.verify(options, part) {
            // The verdict itself tells of what was not decided.
            Ok(()) | Err(Flaw::Undecided) => {}
            Err(flaw) => {
                let undecided = flaw == Flaw::TooBig;
                notebook.note("certificate", "a valid certificate", flaw.to_string(), undecided);
            }
        }
    }
    if expect.holds.is_none() && expect.k_atomicity.is_none() {
        return notebook.missed;
    }
    let grades = grades(case, trial, limits, interrupted);
    if let Some(wanted) = &expect.holds {
        let known = || ExpectedLevel::NAMES.iter().filter_map(|name| Level::from_name(name));
        let wanted = |level: Level| wanted.iter().any(|wanted| wanted.name() == level.name());
        let wrong = |level: &Level| (grades.state(*level) == State::Holds) != wanted(*level);
        let undecided = known().any(|level| grades.state(level) == State::Undecided);
        if undecided || known().any(|level| wrong(&level)) {
            let names = |levels: Vec<Level>| {
                if levels.is_empty() {
                    "none".to_owned()
                } else {
                    levels.into_iter().map(Level::name).collect::<Vec<_>>().join(", ")
                }
            };
            let open = names(known().filter(|&level| grades.state(level) == State::Undecided).collect());
            let holding = names(known().filter(|&level| grades.state(level) == State::Holds).collect());
            let found = if undecided { format!("{holding}; undecided: {open}") } else { holding };
            notebook.note("holds", names(known().filter(|&level| wanted(level)).collect()), found, undecided);
        }
    }
    if let Some(wanted) = expect.k_atomicity {
        let found = match &grades.k_atomicity {
            Measure::Least { value, .. } => value.to_string(),
            Measure::Never(_) => "not k-atomic for any k".to_owned(),
            Measure::NotDefined(why) => why.to_string(),
            Measure::Undecided { at_least, .. } => format!("at least {at_least}"),
        };
        if found != wanted.to_string() {
            let undecided = matches!(grades.k_atomicity, Measure::Undecided { .. });
            notebook.note("k_atomicity", wanted.to_string(), found, undecided);
        }
    }
    notebook.missed
}

/// What was wanted of a measure and what was found, if that is not within its bounds.
fn out_of_bounds(bounds: &Bounds, sums: &Sums) -> Option<(String, String)> {
    let shown = |quantity: Quantity| match quantity {
        Quantity::Time(length) => length.to_string(),
        Quantity::Millionths(number) => plain(number).to_string(),
    };
    let Bounds { measure, least, most } = bounds;
    let words = [("at least", least), ("at most", most)];
    let wanted: Vec<String> =
        words.iter().filter_map(|(word, bound)| Some(format!("{word} {}", shown((**bound)?)))).collect();
    let wanted = format!("{measure} {}", wanted.join(" and "));
    let Some(found) =
        sums.statistics(std::slice::from_ref(measure)).into_iter().find(|one| one.name == *measure)
    else {
        return Some((wanted, "no samples".to_owned()));
    };
    let value = found.estimate.value;
    #[allow(clippy::cast_precision_loss, clippy::cast_possible_truncation, clippy::cast_sign_loss)]
    // for people
    let (number, said): (fn(Quantity) -> Option<f64>, String) = if found.unit == Unit::Time {
        let time =
            |quantity| if let Quantity::Time(length) = quantity { Some(length.0 as f64) } else { None };
        (time, VirtualDuration(value as u64).to_string())
    } else {
        let number =
            |quantity| if let Quantity::Millionths(number) = quantity { Some(plain(number)) } else { None };
        (number, value.to_string())
    };
    let is_kept = |bound: Option<Quantity>, holds: fn(f64, f64) -> bool| {
        bound.is_none_or(|bound| number(bound).is_some_and(|bound| holds(value, bound)))
    };
    let is_within =
        is_kept(*least, |value, bound| value >= bound) && is_kept(*most, |value, bound| value <= bound);
    (!is_within).then_some((wanted, said))
}

#[allow(clippy::cast_precision_loss)] // below 2^50
fn plain(millionths: u64) -> f64 {
    millionths as f64 / 1e6
}

/// How far the history of a run is from linearizable, level by level.
pub(super) fn grades(case: &Case<'_>, trial: &Trial, limits: Limits, interrupted: &AtomicBool) -> Grades {
    let deadline = limits.time.map(|time| Instant::now() + time);
    let mut stop =
        || interrupted.load(Ordering::Relaxed) || deadline.is_some_and(|deadline| Instant::now() >= deadline);
    let mut budget = Budget::with_stop(&mut stop).memory(limits.memory);
    let judgement = trial.judgement.clone();
    grade_judged(&trial.run.history, &case.experiment.options, judgement, &mut budget, &mut |_| {})
        .expect("the model judged it just now")
}

fn fits(wanted: Completes, completed: usize, called: usize) -> bool {
    match wanted {
        Completes::None => completed == 0,
        Completes::Some => completed > 0,
        Completes::All => completed == called,
    }
}

/// Collects what is missed, each with the run that shows it.
struct Notebook<'t> {
    trial: &'t Trial,
    missed: Vec<Missed>,
}

impl Notebook<'_> {
    fn miss(&mut self, field: &'static str, expected: impl Into<String>, found: impl Into<String>) {
        self.note(field, expected, found, false);
    }

    fn note(
        &mut self,
        field: &'static str,
        expected: impl Into<String>,
        found: impl Into<String>,
        undecided: bool,
    ) {
        self.missed.push(Missed {
            field,
            expected: expected.into(),
            found: found.into(),
            undecided,
            seed: self.trial.seed,
            fingerprint: self.trial.run.fingerprint,
        });
    }
}
