//! Decides an object whose initial value is not known.
//!
//! ```text
//! read → 50, cas 50→51, read → 51      linearizable: it held 50 at first
//! ```
//!
//! Each value that may matter is tried, the one that was found first before the others. The verifier lists them
//! (`proof/initials.rs`), so that a proof leaves none out.

use crate::proof::{Records, initials};
use crate::{Budget, CheckOptions, Core, FoundInitial, Limit, Method, Part, PartVerdict, Progress, Verdict};

/// Tries one initial value after another.
pub(crate) fn check(part: &Part<'_>, budget: &mut Budget<'_>) -> PartVerdict {
    let values = initials(&Records::of(part.history, part.key), &CheckOptions::new(part.model));
    let mut whole = PartVerdict {
        key: part.key,
        operations: part.len(),
        verdict: Verdict::Undecided(Progress {
            longest_order: Vec::new(),
            placed: 0,
            required: part.ids.len(),
            limit: Limit::Configurations,
        }),
        road: Method::Zones,
        configurations: 0,
        initial: None,
    };
    let Some(values) = values else { return whole };
    let mut cores: Vec<(_, Core)> = Vec::new();
    let mut is_open = false;
    for (tried, value) in values.into_iter().enumerate() {
        if tried > 0 && budget.stopped() {
            // An untried value may still explain the history.
            if !is_open && let Verdict::Undecided(progress) = &mut whole.verdict {
                progress.limit = Limit::Stopped;
            }
            return whole;
        }
        let from = Part { any_initial: false, initial: value.clone(), ..part.clone() };
        let found = from.check(budget);
        whole.road = whole.road.max(found.road);
        whole.configurations += found.configurations;
        match found.verdict {
            Verdict::Linearizable(_) => {
                let initial = Some(FoundInitial { value, others: Vec::new() });
                return PartVerdict { initial, verdict: found.verdict, ..whole };
            }
            Verdict::NotLinearizable(core) => cores.push((value, core)),
            Verdict::Undecided(_) => {
                whole.verdict = found.verdict;
                is_open = true;
            }
        }
    }
    if !is_open && !cores.is_empty() {
        // What the others explain least is certain only when the last of them fails.
        let certain_at = |(_, core): &(_, Core)| core.certain_at(part.history);
        let last = (0..cores.len()).rev().max_by_key(|&index| certain_at(&cores[index]));
        let (value, core) = cores.remove(last.expect("there is one"));
        whole.verdict = Verdict::NotLinearizable(core);
        whole.initial = Some(FoundInitial { value, others: cores });
    }
    whole
}

#[cfg(test)]
mod tests {
    use anachron_vocabulary::Value;

    use crate::oracle::oracle;
    use crate::proof::verify;
    use crate::testing::{Dice, scramble, table};
    use crate::{Budget, CheckOptions, Decision, Model, partition};

    /// Every initial value that is small enough to be tried by brute force.
    fn all_values(model: Model) -> Vec<Value> {
        let numbers = (-12..=12).map(Value::Integer);
        let elements = || [Value::Null].into_iter().chain((0..=3).map(Value::Integer));
        match model {
            Model::Counter => numbers.collect(),
            // Without any permit, they would be made.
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

    /// Linearizable exactly if brute force finds an order from some value; and each answer has its proof.
    #[test]
    fn any_initial_value_agrees_with_brute_force_from_each() {
        let mut dice = Dice::new(50);
        for model in [
            Model::Register,
            Model::CasRegister,
            Model::KeyValue,
            Model::List,
            Model::Counter,
            Model::Semaphore,
        ] {
            let mut answers = [0, 0];
            for _ in 0..1_000 {
                let history = scramble(model, &mut dice);
                let options = CheckOptions::new(model).any_initial();
                let part = partition(&history, &options).expect("the model's operations").remove(0);
                let found = part.check(&mut Budget::default());
                assert_eq!(verify(&history, &options, &found), Ok(()), "{found:?}\n{}", table(&history));
                let from = |value: Value| oracle(&history, &CheckOptions::new(model).initial(value));
                let explained = match &found.initial {
                    Some(initial) if found.verdict.decision() == Decision::Linearizable => {
                        from(initial.value.clone())
                    }
                    _ => all_values(model).into_iter().any(from),
                };
                assert_eq!(
                    found.verdict.decision() == Decision::Linearizable,
                    explained,
                    "{model}: {found:?}\n{}",
                    table(&history)
                );
                answers[usize::from(explained)] += 1;
            }
            assert!(answers.iter().all(|&times| times > 50), "{model}: {answers:?}");
        }
    }
}
