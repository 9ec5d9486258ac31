//! Tests that a check stopped at any poll of its callback ends promptly and reports nothing false.

use anachron_checker::explain::{Subject, explain_first, explain_first_within};
use anachron_checker::levels::{Level, State, classify};
use anachron_checker::proof::{Flaw, verify};
use anachron_checker::testing::{Shape, initial, inject_violation, linearizable};
use anachron_checker::{
    Budget, CheckOptions, Model, VerdictKind, check, check_within, extent_of, extent_within,
};
use anachron_history::History;

/// Polls that may follow the first request to stop, as the phases of a check unwind.
const POLLS_AFTER_STOP: usize = 120;

/// Runs `work` with a callback that requests a stop after `limit` polls. Returns the result and the number of
/// polls.
fn stop_at<T>(limit: usize, work: impl FnOnce(&mut Budget<'_>) -> T) -> (T, usize) {
    let mut polls = 0;
    let mut stop = || {
        polls += 1;
        polls > limit
    };
    let result = work(&mut Budget::with_stop(&mut stop));
    assert!(polls.saturating_sub(limit) <= POLLS_AFTER_STOP, "{polls} polls for a limit of {limit}");
    (result, polls)
}

/// Runs `work` to completion, then returns its results when stopped at exponentially spaced polls.
fn stopped_results<T>(work: impl Fn(&mut Budget<'_>) -> T) -> Vec<T> {
    let (_, polls) = stop_at(usize::MAX, &work);
    let limits = std::iter::successors(Some(0), |limit| Some(limit * 3 / 2 + 1));
    limits.take_while(|&limit| limit < polls).map(|limit| stop_at(limit, &work).0).collect()
}

fn generate(model: Model, operations: usize, values: u64, seed: u64) -> (History, CheckOptions) {
    let shape = Shape { model, operations, concurrency: 2, values, keys: 1, unknown_permille: 30, seed };
    let mut history = linearizable(&shape);
    inject_violation(&mut history, seed);
    (history, CheckOptions::new(model).initial(initial(model)))
}

fn violations() -> impl Iterator<Item = (History, CheckOptions)> {
    let models = Model::ALL.into_iter().filter(|&model| model != Model::Transactions);
    let cases = models.flat_map(|model| (1..=2).map(move |seed| generate(model, 30, 3, seed)));
    cases.filter(|(history, options)| check(history, options).unwrap().kind() == VerdictKind::NotLinearizable)
}

#[test]
fn a_stopped_check_is_undecided_or_has_a_valid_counterexample() {
    let mut violations_found = 0;
    for (history, options) in violations() {
        for verdict in stopped_results(|budget| check_within(&history, &options, budget).unwrap()) {
            assert_ne!(verdict.kind(), VerdictKind::Linearizable, "{}", options.model);
            if let Some((result, _)) = verdict.violation() {
                violations_found += 1;
                let verified = verify(&history, &options, result);
                assert!(matches!(verified, Ok(()) | Err(Flaw::TooBig)), "{}: {verified:?}", options.model);
            }
        }
    }
    assert!(violations_found > 100, "{violations_found}");
}

#[test]
fn a_stopped_explanation_states_only_true_facts() {
    let mut shortened = 0;
    for (history, options) in violations() {
        let verdict = check(&history, &options).unwrap();
        let full = explain_first(&history, &options, &verdict);
        let subject = Subject::new(&history, verdict.parts[0].key, options.model, initial(options.model));
        for explanation in
            stopped_results(|budget| explain_first_within(&history, &options, &verdict, budget))
        {
            shortened += usize::from(explanation != full);
            assert!(explanation.expect("a violation is explained").holds(&subject), "{}", options.model);
        }
    }
    assert!(shortened > 20, "{shortened}");
}

#[test]
fn a_stopped_extent_is_a_lower_bound() {
    let mut checked = 0;
    for (history, options) in violations() {
        let verdict = check(&history, &options).unwrap();
        let Some(full) = extent_of(&history, &options, &verdict) else { continue };
        checked += 1;
        let extents = stopped_results(|budget| extent_within(&history, &options, &verdict, budget));
        assert_eq!(extents[0], None);
        for extent in extents.into_iter().flatten() {
            assert!(extent == full || !extent.complete && extent.wrong <= full.wrong, "{extent:?} {full:?}");
        }
    }
    assert!(checked > 0, "only {checked} cases were checked");
}

#[test]
fn a_stopped_search_for_an_initial_value_is_not_a_violation() {
    let lines = r#"{"client": 0, "operation": "cas", "argument": [7, 1], "result": false, "call": 0, "return": 1}
                   {"client": 0, "operation": "cas", "argument": [8, 1], "result": false, "call": 2, "return": 3}
                   {"client": 0, "operation": "read", "result": 9, "call": 4, "return": 9}
                   {"client": 1, "operation": "write", "argument": 9, "call": 5, "return": 6}
                   {"client": 2, "operation": "read", "result": 5, "call": 5, "return": 9}"#;
    let history = anachron_formats::parse(lines.as_bytes(), None).unwrap().history;
    let options = CheckOptions::new(Model::CasRegister).any_initial();
    assert_eq!(check(&history, &options).unwrap().kind(), VerdictKind::Linearizable);
    let results = stopped_results(|budget| check_within(&history, &options, budget).unwrap().kind());
    assert!(
        results.contains(&VerdictKind::Undecided) && !results.contains(&VerdictKind::NotLinearizable),
        "{results:?}"
    );
}

#[test]
fn a_stopped_level_is_undecided_or_correct() {
    let (history, options) = generate(Model::Register, 60, 0, 1);
    let full = classify(&history, &options, &mut Budget::default()).unwrap();
    let mut undecided = 0;
    for results in stopped_results(|budget| classify(&history, &options, budget).unwrap()) {
        for level in Level::ALL {
            let state = results.state(level);
            undecided += usize::from(state == State::Undecided);
            assert!(state == State::Undecided || state == full.state(level), "{level}: {state}");
        }
    }
    assert!(undecided > 0);
}

#[test]
fn repeated_elements_take_few_minimization_steps() {
    for (model, insert, remove, wrong_result) in
        [(Model::Queue, "enqueue", "dequeue", 1), (Model::Stack, "push", "pop", 0)]
    {
        let rounds =
            (0..100).flat_map(|round| [(insert, "argument", round % 3), (remove, "result", round % 3)]);
        let ending = [(insert, "argument", 0), (insert, "argument", 1), (remove, "result", wrong_result)];
        let line = |(time, (name, field, value)): (usize, (&str, &str, i32))| {
            format!(
                r#"{{"client": 0, "operation": "{name}", "{field}": {value}, "call": {}, "return": {}}}"#,
                2 * time,
                2 * time + 1
            )
        };
        let lines: Vec<String> = rounds.chain(ending).enumerate().map(line).collect();
        let history = anachron_formats::parse(lines.join("\n").as_bytes(), None).unwrap().history;
        let options = CheckOptions::new(model);
        let (verdict, polls) =
            stop_at(usize::MAX, |budget| check_within(&history, &options, budget).unwrap());
        assert_eq!(verdict.kind(), VerdictKind::NotLinearizable);
        assert_eq!(verify(&history, &options, &verdict.parts[0]), Ok(()));
        assert!(polls < 1_000, "{model}: {polls} polls");
    }
}
