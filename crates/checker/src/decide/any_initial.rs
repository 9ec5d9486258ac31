//! Checks an object whose initial value is unknown.
//!
//! ```text
//! read → 50, cas 50→51, read → 51      linearizable with initial value 50
//! ```
//!
//! Each candidate value is tried, starting with the most likely. The verifier enumerates the candidates
//! (`proof/initial_values.rs`), so a certificate cannot omit any.

use crate::proof::{initial_candidates, verify_with_effort};
use crate::{
    Algorithm, Budget, CheckOptions, Counterexample, FoundInitial, Limit, Subhistory, SubhistoryVerdict,
    Verdict,
};

/// The verifier's work limit for testing a counterexample against another initial value.
const REUSE_EFFORT: usize = 10_000;

/// Checks the subhistory with each candidate initial value until one makes it linearizable. The verdict is
/// undecided if the candidates cannot be enumerated.
pub(crate) fn check(subhistory: &Subhistory<'_>, budget: &mut Budget<'_>) -> SubhistoryVerdict {
    let object = subhistory.records();
    let options = CheckOptions::new(subhistory.model);
    let values = initial_candidates(&object, &options);
    let undecided = Verdict::without_progress(subhistory.ids.len(), Limit::Configurations);
    let mut overall = subhistory.conclude(undecided, Algorithm::Zones, 0);
    let Some(values) = values else { return overall };
    let mut counterexamples: Vec<(_, Counterexample)> = Vec::new();
    let mut is_undecided = false;
    for (attempt, value) in values.into_iter().enumerate() {
        if attempt > 0 && budget.stopped() {
            // An untried value may still explain the history.
            if !is_undecided && let Verdict::Undecided(progress) = &mut overall.verdict {
                progress.limit = Limit::Stopped;
            }
            return overall;
        }
        // A violation late in a long history usually holds for every initial value.
        if subhistory.ids.len() >= super::LARGE_OBJECT
            && let Some((_, known)) = counterexamples.last()
            && verify_with_effort(&object, &options.clone().initial(value.clone()), known, REUSE_EFFORT)
                .is_ok()
        {
            counterexamples
                .push((value, Counterexample { minimal: false, longest_order: Vec::new(), ..known.clone() }));
            continue;
        }
        let candidate = Subhistory { any_initial: false, initial: value.clone(), ..subhistory.clone() };
        let result = candidate.check(budget);
        overall.road = overall.road.max(result.road);
        overall.configurations += result.configurations;
        match result.verdict {
            Verdict::Linearizable(_) => {
                let initial = Some(FoundInitial { value, others: Vec::new() });
                return SubhistoryVerdict { initial, verdict: result.verdict, ..overall };
            }
            Verdict::NotLinearizable(counterexample) => counterexamples.push((value, counterexample)),
            Verdict::Undecided(_) => {
                overall.verdict = result.verdict;
                is_undecided = true;
            }
        }
    }
    if !is_undecided && !counterexamples.is_empty() {
        // The violation is certain only once every candidate has been ruled out, so report the candidate that
        // is ruled out latest in the history.
        let certain_at =
            |(_, counterexample): &(_, Counterexample)| counterexample.certain_at(subhistory.history);
        let last = (0..counterexamples.len()).rev().max_by_key(|&index| certain_at(&counterexamples[index]));
        let (value, counterexample) = counterexamples.remove(last.expect("the list is not empty"));
        overall.verdict = Verdict::NotLinearizable(counterexample);
        overall.initial = Some(FoundInitial { value, others: counterexamples });
    }
    overall
}

#[cfg(test)]
mod tests {
    use anachron_vocabulary::Value;

    use crate::oracle::oracle;
    use crate::proof::verify;
    use crate::testing::{TestRng, format_history, random_history};
    use crate::{Budget, CheckOptions, Model, VerdictKind, partition};

    /// Returns the initial values to try by brute force.
    fn all_values(model: Model) -> Vec<Value> {
        let numbers = (-12..=12).map(Value::Integer);
        let elements = || [Value::Null].into_iter().chain((0..=3).map(Value::Integer));
        match model {
            Model::Counter => numbers.collect(),
            // Zero is excluded: a semaphore that starts with no permits has no upper limit.
            Model::Semaphore => (1..=12).map(Value::Integer).collect(),
            Model::KeyValue => {
                let letters = ["a", "b", "ab", "c"];
                let mut texts: Vec<String> = vec![String::new()];
                for start in 0..texts.len() + 20 {
                    let longer = letters.map(|letter| format!("{}{letter}", texts[start]));
                    texts.extend(longer);
                }
                texts
                    .iter()
                    .map(|text| Value::from(text.as_str()))
                    .chain(elements())
                    .chain(["?????".into()])
                    .collect()
            }
            Model::List => {
                let mut lists: Vec<Vec<Value>> = vec![Vec::new()];
                for start in 0..31 {
                    let longer = elements().map(|element| [lists[start].clone(), vec![element]].concat());
                    lists.extend(longer.collect::<Vec<_>>());
                }
                lists.into_iter().map(|list| list.into_iter().collect()).collect()
            }
            _ => elements().chain(numbers).chain([Value::from("?????")]).collect(),
        }
    }

    mod slow {
        use super::*;

        /// Compares each verdict with a brute-force search over initial values, and verifies its certificate.
        #[test]
        fn any_initial_agrees_with_brute_force() {
            let mut rng = TestRng::new(50);
            for model in [
                Model::Register,
                Model::CasRegister,
                Model::KeyValue,
                Model::List,
                Model::Counter,
                Model::Semaphore,
            ] {
                let mut counts = [0, 0];
                for _ in 0..1_000 {
                    let history = random_history(model, &mut rng);
                    let options = CheckOptions::new(model).any_initial();
                    let subhistory =
                        partition(&history, &options).expect("operations match the model").remove(0);
                    let result = subhistory.check(&mut Budget::default());
                    assert_eq!(
                        verify(&history, &options, &result),
                        Ok(()),
                        "{result:?}\n{}",
                        format_history(&history)
                    );
                    let linearizable_from =
                        |value: Value| oracle(&history, &CheckOptions::new(model).initial(value));
                    let expected = match &result.initial {
                        Some(initial) if result.verdict.kind() == VerdictKind::Linearizable => {
                            linearizable_from(initial.value.clone())
                        }
                        _ => all_values(model).into_iter().any(linearizable_from),
                    };
                    assert_eq!(
                        result.verdict.kind() == VerdictKind::Linearizable,
                        expected,
                        "{model}: {result:?}\n{}",
                        format_history(&history)
                    );
                    counts[usize::from(expected)] += 1;
                }
                assert!(counts.iter().all(|&count| count > 50), "{model}: {counts:?}");
            }
        }
    }
}
