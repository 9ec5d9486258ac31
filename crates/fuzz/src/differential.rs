//! Differential tests of the checker against brute force, covering verdicts, certificates, explanations and
//! consistency levels.

use anachron_checker::explain::{Subject, explain};
use anachron_checker::levels::{Level, State, classify};
use anachron_checker::proof::{verify_counterexample, verify_linearization};
use anachron_checker::{Budget, CheckOptions, Model, Object, Verdict, VerdictKind, check};
use anachron_history::Record;
use anachron_report::certificate::Certificate;

use crate::brute_force::is_linearizable;
use crate::small_history::SmallHistory;

/// The maximum number of operations in a history. At this size, brute force can still check thousands of
/// histories per second.
const MAX_OPERATIONS: usize = 7;

/// Asserts that the verdict matches brute force, that its certificate verifies before and after
/// serialization, and that the claims in the explanation of a violation hold.
pub(crate) fn checker(bytes: &[u8]) {
    let SmallHistory { model, initial, history } = SmallHistory::new(&Model::ALL, MAX_OPERATIONS, bytes);
    let options = CheckOptions::new(model).initial(initial.clone());
    let verdict = check(&history, &options).expect("the model supports the operations");
    let oracle = is_linearizable(&Object { model, initial: initial.clone() }, &history);
    let expected = if oracle { VerdictKind::Linearizable } else { VerdictKind::NotLinearizable };
    assert_eq!(verdict.kind(), expected, "{model}: {history:#?}");
    for result in &verdict.parts {
        let verified = match &result.verdict {
            Verdict::Linearizable(order) => verify_linearization(&history, &options, result.key, order),
            Verdict::NotLinearizable(counterexample) => {
                let subject = Subject::new(&history, result.key, model, initial.clone());
                let explanation =
                    explain(&subject, counterexample).expect("every violation has an explanation");
                assert!(explanation.holds(&subject), "{model}: {explanation}");
                verify_counterexample(&history, &options, result.key, counterexample)
            }
            Verdict::Undecided(_) => panic!("{model}: a history this small must be decided"),
        };
        assert_eq!(verified, Ok(()), "{model}: {history:#?}");
    }
    let mut serialized = Vec::new();
    let certificate = Certificate::new(&history, &options, &verdict);
    certificate.write(&mut serialized).expect("writing to a Vec cannot fail");
    let parsed = Certificate::read(&serialized).expect("a freshly written certificate parses");
    assert_eq!(parsed.verify_partial(&history).expect("the certificate matches the history").open, None);
}

/// Asserts that no consistency level holds while a level that it implies is violated, and that the result for
/// linearizability matches brute force.
pub(crate) fn levels(bytes: &[u8]) {
    use Level::{
        CausalConvergence, CausalMemory, DeltaAtomicity, FourSessionGuaranteesOneOrderEach,
        FourSessionGuaranteesOneOrderForAll, KAtomicity, Linearizable, MonotonicReads, MonotonicWrites, Pram,
        ReadYourWrites, Regular, Safe, Sequential, WeakCausal, WritesFollowReads,
    };
    const MODELS: [Model; 5] =
        [Model::Register, Model::CasRegister, Model::KeyValue, Model::MultiRegister, Model::Queue];
    let SmallHistory { model, initial, history } = SmallHistory::new(&MODELS, MAX_OPERATIONS, bytes);
    let options = CheckOptions::new(model).initial(initial.clone());
    let results =
        classify(&history, &options, &mut Budget::default()).expect("the model supports the operations");
    let oracle = is_linearizable(&Object { model, initial }, &history);
    assert_eq!(results.state(Linearizable) == State::Holds, oracle, "{model}: {history:#?}");
    let implications = [
        (Sequential, &[CausalMemory, CausalConvergence][..]),
        (CausalMemory, &[Pram, FourSessionGuaranteesOneOrderEach]),
        (CausalConvergence, &[FourSessionGuaranteesOneOrderForAll]),
        (FourSessionGuaranteesOneOrderForAll, &[FourSessionGuaranteesOneOrderEach]),
        (
            FourSessionGuaranteesOneOrderEach,
            &[WeakCausal, ReadYourWrites, MonotonicReads, MonotonicWrites, WritesFollowReads],
        ),
        (Pram, &[ReadYourWrites, MonotonicReads, MonotonicWrites]),
        (Linearizable, &[Regular, KAtomicity, DeltaAtomicity]),
        (Regular, &[Safe]),
        (KAtomicity, &[Linearizable]),
        (DeltaAtomicity, &[Linearizable]),
    ];
    // Linearizability implies sequential consistency only if real-time order includes each client's program
    // order. That is not the case if one of a client's operations is called at the instant that another
    // returns.
    let overlap_in_client = |a: &Record, b: &Record| a.client == b.client && !a.precedes(b) && !b.precedes(a);
    let records = &history.records;
    let has_overlap =
        records.iter().enumerate().any(|(n, a)| records[..n].iter().any(|b| overlap_in_client(a, b)));
    let linearizable_implies = (Linearizable, &[Sequential][..]);
    for (strong, weaker) in implications.into_iter().chain((!has_overlap).then_some(linearizable_implies)) {
        for &weak in weaker {
            let is_inconsistent =
                results.state(strong) == State::Holds && results.state(weak) == State::Violated;
            assert!(!is_inconsistent, "{model}: {strong:?} without {weak:?}: {history:#?}");
        }
    }
}
