//! Tests the verifier's rule for [`Start::WithOthers`] against brute force.

use std::collections::BTreeSet;

use anachron_checker::proof::verify_counterexample;
use anachron_checker::testing::{self, TestRng, format_history};
use anachron_checker::{
    CheckOptions, Counterexample, CounterexampleOperation, Model, OperationForm, Specification as _, Start,
};
use anachron_history::History;
use anachron_vocabulary::{Operation, Outcome};

/// Returns whether some linearization contains every operation in the bit set `required`, and any subset of the others.
fn can_linearize(history: &History, options: &CheckOptions, required: u32) -> bool {
    let (object, records) = (options.object(), &history.records);
    let members = |set: u32| (0..records.len()).filter(move |index| set >> index & 1 == 1);
    let mut seen = BTreeSet::new();
    let mut stack = vec![(0_u32, object.initial())];
    while let Some((linearized, state)) = stack.pop() {
        if linearized & required == required {
            return true;
        }
        if !seen.insert((linearized, state.clone())) {
            continue;
        }
        for index in members(!linearized) {
            let record = &records[index];
            let reply = match &record.outcome {
                Outcome::Ok(reply) => Some(reply),
                Outcome::Unknown => None,
                Outcome::Failed => continue,
            };
            let is_late = members(linearized).any(|other| record.precedes(&records[other]));
            let is_early = members(required & !linearized).any(|other| records[other].precedes(record));
            if !is_late && !is_early {
                let next = object.step(&state, &record.operation, reply);
                stack.extend(next.map(|next| (linearized | 1 << index, next)));
            }
        }
    }
    false
}

#[test]
fn accepted_counterexamples_have_no_linearization() {
    use Model::{CasRegister, Counter, KeyValue, LeaderRegister, Mutex, Register};
    let mut rng = TestRng::new(6);
    for model in [Register, CasRegister, KeyValue, LeaderRegister, Mutex, Counter] {
        let options = CheckOptions::new(model).initial(testing::initial(model));
        let mut accepted = 0;
        for _ in 0..6_000 {
            let mut history = testing::random_history(model, &mut rng);
            history.records.truncate(8);
            let (mut operations, mut required) = (Vec::new(), 0);
            for (id, record) in history.iter() {
                let kept = rng.choose(&[
                    OperationForm::AsItWas,
                    OperationForm::AsItWas,
                    OperationForm::AsWrite,
                    OperationForm::AsUnknown,
                ]);
                let kept = if record.end.is_none() { OperationForm::AsUnknown } else { kept };
                if model == Counter && !record.operation.is_read() && record.returned().is_some() {
                    // An increment keeps its outcome, even if it is omitted.
                    required |= 1 << id.index();
                }
                if rng.permille(500) {
                    operations.push(CounterexampleOperation { id, kept });
                    required |= u32::from(kept != OperationForm::AsUnknown) << id.index();
                }
            }
            let is_append = |id| matches!(history.record(id).operation, Operation::Append(_));
            if operations.len() == 2 && operations.iter().filter(|entry| is_append(entry.id)).count() == 1 {
                // So does an append, if characters are counted.
                for (id, record) in history.iter() {
                    required |= u32::from(is_append(id) && record.returned().is_some()) << id.index();
                }
            }
            let counterexample =
                Counterexample { operations, start: Start::WithOthers, ..Counterexample::default() };
            if verify_counterexample(&history, &options, history.records[0].key, &counterexample).is_ok() {
                assert!(
                    !can_linearize(&history, &options, required),
                    "{model} {counterexample:?}\n{}",
                    format_history(&history)
                );
                accepted += 1;
            }
        }
        assert!(accepted > 100, "{model}: only {accepted} accepted");
    }
}
